#!/usr/bin/env python3
"""The build refuses to leave out a part silently, and shows its progress in a log."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(os.environ["TROUPE_SOURCE_DIR"])


class Parts(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def configure(self, *options):
        """An empty variable stands for a search that has found nothing."""
        done = subprocess.run(["cmake", "-G", "Ninja", "-S", ROOT, "-B", self.folder, *options],
                              capture_output=True, text=True)
        return done.returncode, " ".join(done.stderr.split())

    def test_a_missing_dependency_is_an_error_unless_its_part_is_switched_off(self):
        off = []
        for part, variable, package in (("RAFT", "TROUPE_GO", "Go 1.27"),
                                        ("DASHBOARD", "TROUPE_NPM", "Node.js 26"),
                                        ("JQ", "JQ_LIBRARY", "the Debian package libjq-dev")):
            code, errors = self.configure(*off, f"-D{variable}:FILEPATH=")
            self.assertNotEqual(0, code)
            self.assertIn(f"TROUPE_{part} needs {package},", errors)
            self.assertIn(f"-DTROUPE_{part}=OFF", errors)
            off.append(f"-DTROUPE_{part}=OFF")
        self.assertEqual((0, ""), self.configure(*off))
        subprocess.run(["ninja", "-C", self.folder, "troupe_version_text"], check=True,
                       capture_output=True)
        self.assertIn("switched off: cluster dashboard",
                      (self.folder / "cli" / "version.cpp").read_text())

    def test_the_dashboard_is_not_left_out_when_npm_fails(self):
        (self.folder / "scripts").mkdir()
        shutil.copy(ROOT / "scripts" / "dashboard.py", self.folder / "scripts")
        shutil.copytree(ROOT / "admin" / "dashboard", self.folder / "admin" / "dashboard",
                        ignore=shutil.ignore_patterns("node_modules"))
        npm = self.folder / "npm"
        npm.write_text("#!/bin/sh\necho 'no registry'; exit 1\n")
        npm.chmod(0o755)
        done = subprocess.run(
            [sys.executable, "scripts/dashboard.py", "bundle", "out"], cwd=self.folder,
            env={**os.environ, "PATH": str(self.folder)}, capture_output=True, text=True)
        self.assertEqual(1, done.returncode)
        self.assertIn("no registry", done.stderr)
        self.assertIn("-DTROUPE_DASHBOARD=OFF", done.stderr)


class Progress(unittest.TestCase):
    def test_errors_pass_at_once_and_progress_comes_while_ninja_is_silent(self):
        with subprocess.Popen([sys.executable, ROOT / "scripts" / "progress.py", "0.05"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True) as process:
            process.stdin.write("[1/9] Building a.o\n[2/9] Building b.o\nb.cpp:1: error\n")
            process.stdin.flush()
            lines = iter(process.stdout.readline, "")
            self.assertEqual("b.cpp:1: error\n",
                             next(line for line in lines if not line.startswith("dev: ")))
            next(lines)  # This one may have been composed before the input came.
            self.assertRegex(next(lines), r"^dev: building for 0:\d\d, 2 of 9 steps are done$")
            process.communicate()
        self.assertEqual(0, process.returncode)


if __name__ == "__main__":
    unittest.main()

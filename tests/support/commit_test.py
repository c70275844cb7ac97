#!/usr/bin/env python3
"""Which changes of a checkout mark its reports as modified."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

from tests.support.commit import describe_commit


@unittest.skipUnless(shutil.which("git"), "needs git")
class CommitTest(unittest.TestCase):
    def git(self, *words: str) -> str:
        return subprocess.check_output(
            ["git", "-C", self.root, "-c", "user.name=test", "-c", "user.email=test@example.com",
             "-c", "commit.gpgsign=false", *words], text=True).strip()

    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "docs/reference").mkdir(parents=True)
        self.reports = [self.root / "docs/reference" / name
                        for name in ("benchmarks.md", "fault-report.md", "soak-disk.svg")]
        for file in (*self.reports, self.root / "main.cpp"):
            file.write_text("old")
        self.git("init", "-q")
        self.git("add", ".")
        self.git("commit", "-q", "-m", "first")
        self.commit = self.git("rev-parse", "--short=8", "HEAD")

    def test_a_report_written_earlier_is_no_modification(self) -> None:
        for file in self.reports:
            file.write_text("new")
        self.assertEqual(describe_commit(self.root), self.commit)

    def test_changed_code_is_a_modification(self) -> None:
        (self.root / "main.cpp").write_text("new")
        self.assertEqual(describe_commit(self.root), f"{self.commit}-modified")


if __name__ == "__main__":
    unittest.main()

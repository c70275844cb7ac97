#!/usr/bin/env python3
"""The same checks for each package, installed in a temporary root (see machine.py)."""

import pathlib
import re
import shutil
import sys
import tempfile
import unittest
import urllib.request

from tests.packaging import machine
from tests.packaging.debian import make_package, run
from tests.packaging.service import Service
from tests.support.broker import PROGRAM
from tests.support.client import Client
from tests.support.paths import ROOT
from tests.support.waiting import PATIENCE

#: A small site in the place of the manual's, which site_test.py builds.
SITE = {"index.html": "<h1>Troupe</h1>", "assets/sections.js": "[]"}


class Smoke(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = pathlib.Path(cls.enterClassContext(
            tempfile.TemporaryDirectory(prefix="troupe-test-")))
        machine.separate()
        cls.site = cls.folder / "site"
        for name, text in SITE.items():
            (cls.site / name).parent.mkdir(parents=True, exist_ok=True)
            (cls.site / name).write_text(text)
        cls.archive = pathlib.Path(run(
            sys.executable, "-m", "scripts.portable_archive", PROGRAM, cls.folder, "--for-tests",
            "--site", cls.site).stdout.strip())

    def setUp(self) -> None:
        self.on = machine.Machine()
        self.addCleanup(self.on.close)

    def check_service(self) -> None:
        def get(path: str) -> str:
            with urllib.request.urlopen("http://127.0.0.1:18083" + path, timeout=PATIENCE) as got:
                return str(got.read().decode())

        with Service(self.on):
            with Client(1883).connect("till") as till:
                till.subscribe("sign", 1)
                self.on.run("troupe", "ctl", "publish", "sign", "--payload", "open")
                self.assertEqual([("sign", b"open")], till.take(1))
            self.assertIn("troupe_", get("/metrics"))
            self.assertEqual(SITE["index.html"], get("/manual/"))
            self.assertEqual(SITE["assets/sections.js"], get("/manual/assets/sections.js"))

    def test_the_debian_package(self) -> None:
        self.on.dpkg("--install", make_package(
            self.folder, "0.1.0", "CPACK_TROUPE_FOR_TESTS=ON",
            f"CPACK_INSTALLED_DIRECTORIES={self.site};/usr/share/doc/troupe/html"))
        self.check_service()

    def test_the_rpm(self) -> None:
        made = run(sys.executable, "-m", "scripts.rpm_package", self.archive, self.folder)
        shutil.copy(made.stdout.strip(), self.on.path("/package.rpm"))
        self.on.run("rpm", "--install", "--nodeps", "/package.rpm")
        self.check_service()

    def test_the_archive_with_the_commands_of_the_manual(self) -> None:
        page = (ROOT / "docs/operating/operations.md").read_text()
        commands, = re.findall(r"```sh\n(tar -xf .*?)systemctl enable", page, re.DOTALL)
        shutil.copy(self.archive, self.on.root)
        self.on.run("sh", "-ec", commands.replace("troupe-VERSION-linux-x86_64",
                                                  self.archive.name.removesuffix(".tar.gz")))
        # `Service` reads the unit where the packages have it.
        shutil.move(self.on.path("/etc/systemd/system/troupe.service"),
                    self.on.path("/lib/systemd/system/troupe.service"))
        self.check_service()


if __name__ == "__main__":
    unittest.main(verbosity=2)

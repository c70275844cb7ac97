#!/usr/bin/env python3
"""The package and the archive take the manual's site, in the way that `./dev package` gives it."""

import os
import pathlib
import sys
import tarfile
import tempfile
import unittest

from tests.packaging.debian import run
from tests.support.broker import PROGRAM
from tests.support.paths import ROOT

PLACE = "share/doc/troupe/html"


def files_in(folder):
    return {str(x.relative_to(folder)) for x in folder.rglob("*") if x.is_file()}


class Site(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(
            tempfile.TemporaryDirectory(prefix="troupe-test-")))
        cls.site = cls.folder / "site"
        run(sys.executable, "-m", "scripts.manual_site", cls.site, cwd=ROOT, umask=0o077)
        assert "index.html" in files_in(cls.site)

    def test_the_package_has_it_and_lintian_finds_nothing(self):
        run(os.environ["TROUPE_CPACK"], "--config",
            pathlib.Path(os.environ["TROUPE_BUILD_DIR"], "CPackConfig.cmake"), "-G", "DEB",
            "-B", self.folder / "deb", "-D", "CPACK_TROUPE_FOR_TESTS=ON",
            "-D", f"CPACK_INSTALLED_DIRECTORIES={self.site};/usr/{PLACE}")
        package, = self.folder.glob("deb/*.deb")
        run("dpkg-deb", "-x", package, self.folder / "root")
        self.assertEqual(files_in(self.site), files_in(self.folder / "root/usr" / PLACE))
        answer = run("lintian", "--allow-root", "--fail-on", "error,warning", package, check=False)
        self.assertEqual((0, ""), (answer.returncode, answer.stdout))

    def test_the_archive_has_it_and_its_sbom_names_mermaid(self):
        packed = run(sys.executable, "-m", "scripts.portable_archive", PROGRAM, self.folder,
                     "--for-tests", "--site", self.site)
        with tarfile.open(packed.stdout.strip()) as archive:
            names = [x.name for x in archive if x.isfile()]
            sbom, = (archive.extractfile(x).read() for x in names if x.endswith("sbom.cdx.json"))
        self.assertEqual(files_in(self.site),
                         {x.partition(f"/{PLACE}/")[2] for x in names if f"/{PLACE}/" in x})
        self.assertIn(b"mermaid", sbom)


if __name__ == "__main__":
    unittest.main()

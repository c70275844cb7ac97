#!/usr/bin/env python3
"""The build against OpenSSL 4 never mixes the two libraries, and makes the package troupe-sm."""

import os
import pathlib
import re
import shutil
import tempfile
import unittest

from tests.packaging import machine
from tests.packaging.debian import make_package, run
from tests.support.broker import PROGRAM
from tests.support.national import needs_sm_build


@needs_sm_build
class PrivateOpenSsl(unittest.TestCase):
    def test_no_source_was_compiled_with_the_headers_of_the_system(self) -> None:
        headers = run("ninja", "-C", os.environ["TROUPE_BUILD_DIR"], "-t", "deps").stdout
        self.assertIn("openssl/ssl.h", headers)
        self.assertEqual([], [x.split(":")[0] for x in headers.split("\n\n")
                              if re.search(r"/usr/include/(\S+/)?openssl/", x)])

    def test_the_program_calls_only_the_private_library(self) -> None:
        symbols = run("readelf", "--dyn-syms", "--wide", PROGRAM).stdout
        self.assertEqual({"4"}, set(re.findall(r"@OPENSSL_(\d+)", symbols)))
        # These functions use paths of the machine that built the library.
        self.assertEqual([], re.findall(r"\w+_default_(?:cert|verify|paths)\w*", symbols))


@needs_sm_build
class Package(unittest.TestCase):
    folder: pathlib.Path
    package: pathlib.Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.package = make_package(cls.folder, "0.1.0")

    def test_it_replaces_troupe_and_brings_its_libraries(self) -> None:
        def field(name: str) -> str:
            return str(run("dpkg-deb", "-f", self.package, name).stdout.strip())

        self.assertEqual(["troupe-sm", "troupe", "troupe"],
                         [field(x) for x in ("Package", "Conflicts", "Replaces")])
        self.assertIn("troupe", field("Provides").split(", "))
        root = self.folder / "root"
        run("dpkg-deb", "-x", self.package, root)
        program = root / "usr/bin/troupe"
        loaded = dict(re.findall(r"(lib\w+\.so\.4) => (\S+)", run("ldd", program).stdout))
        for name in ("libssl.so.4", "libcrypto.so.4"):
            self.assertTrue((root / "usr/lib/troupe" / name).samefile(loaded[name]), name)
        self.assertRegex(run(program, "--version").stdout, r"tls: OpenSSL 4\.\d+\.\d+, private")
        self.assertIn("OpenSSL", (root / "usr/share/doc/troupe-sm/copyright").read_text())

    def test_lintian_finds_nothing(self) -> None:
        answer = run("lintian", "--allow-root", "--fail-on", "error,warning", self.package,
                     check=False)
        self.assertEqual((0, ""), (answer.returncode, answer.stdout))

    def default_variant(self) -> pathlib.Path:
        """A package `troupe` with the same scripts and settings, and a placeholder as program."""
        root = self.folder / "default"
        run("dpkg-deb", "-R", self.package, root)
        for folder in ("usr/lib/troupe", "usr/share"):
            shutil.rmtree(root / folder)
        (root / "DEBIAN/md5sums").unlink()
        (root / "usr/bin/troupe").write_text("#!/bin/sh\necho default\n")
        (root / "DEBIAN/control").write_text(
            "Package: troupe\nVersion: 0.1.0\nArchitecture: all\n"
            "Maintainer: Tests <tests@troupe.invalid>\nDescription: the default variant\n")
        run("dpkg-deb", "-b", root, self.folder / "troupe.deb")
        return self.folder / "troupe.deb"

    def test_each_variant_takes_over_the_data_and_the_settings_of_the_other(self) -> None:
        machine.separate()
        on = machine.Machine()
        self.addCleanup(on.close)
        kept = [on.path(x) for x in ("/etc/troupe/troupe.toml", "/var/lib/troupe/data")]

        def check(program_says: str) -> None:
            self.assertIn(program_says, on.run("troupe", "--version").stdout)
            self.assertEqual(["# kept\n"] * 2, [x.read_text() for x in kept])
            self.assertEqual("enabled\n",
                             on.run("systemctl", "--root=/", "is-enabled", "troupe").stdout)

        default = self.default_variant()
        on.dpkg("-i", default)
        for file in kept:
            file.write_text("# kept\n")
        on.dpkg("-i", self.package)
        on.dpkg("-P", "troupe")
        check("private")
        on.dpkg("-r", "troupe-sm")  # apt-get does this by itself
        on.dpkg("-i", default)
        on.dpkg("-P", "troupe-sm")
        check("default")


if __name__ == "__main__":
    unittest.main(verbosity=2)

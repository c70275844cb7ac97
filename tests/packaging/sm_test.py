#!/usr/bin/env python3
"""The build against OpenSSL 4 never mixes the two libraries, and makes the package troupe-sm."""

import os
import pathlib
import re
import tempfile
import unittest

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

    def test_the_package_replaces_troupe_and_brings_its_libraries(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        package = make_package(folder, "0.1.0")

        def field(name: str) -> str:
            return str(run("dpkg-deb", "-f", package, name).stdout.strip())

        self.assertEqual(["troupe-sm", "troupe", "troupe"],
                         [field(x) for x in ("Package", "Conflicts", "Replaces")])
        self.assertIn("troupe", field("Provides").split(", "))
        root = folder / "root"
        run("dpkg-deb", "-x", package, root)
        program = root / "usr/bin/troupe"
        loaded = dict(re.findall(r"(lib\w+\.so\.4) => (\S+)", run("ldd", program).stdout))
        for name in ("libssl.so.4", "libcrypto.so.4"):
            self.assertTrue((root / "usr/lib/troupe" / name).samefile(loaded[name]), name)
        self.assertRegex(run(program, "--version").stdout, r"tls: OpenSSL 4\.\d+\.\d+, private")
        self.assertIn("OpenSSL", (root / "usr/share/doc/troupe-sm/copyright").read_text())


if __name__ == "__main__":
    unittest.main(verbosity=2)

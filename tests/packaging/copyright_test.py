#!/usr/bin/env python3
"""packaging/copyright names the libraries that are compiled into the package."""

import email
import fnmatch
import json
import os
import pathlib
import re
import shutil
import subprocess
import unittest

SOURCE = pathlib.Path(os.environ["TROUPE_SOURCE_DIR"])
PARAGRAPHS = [email.message_from_string(text) for text in
              (SOURCE / "packaging/copyright").read_text().split("\n\n")]
# "*" is Troupe's own paragraph, which would match every library.
PATTERNS = [pattern for paragraph in PARAGRAPHS
            for pattern in paragraph.get("Files", "").split() if pattern != "*"]


def unnamed(folders):
    """The folders that no paragraph covers."""
    return [folder for folder in folders
            if not any(fnmatch.fnmatchcase(folder + "/", x) for x in PATTERNS)]


class Copyright(unittest.TestCase):
    def test_it_names_every_go_package_of_the_raft_core(self):
        if not shutil.which("go"):
            self.skipTest("install Go")
        listed = subprocess.run(
            ["go", "list", "-deps", "-f",
             "{{if .DepOnly}}{{.Standard}} {{.ImportPath}}{{end}}",
             *sorted(SOURCE.glob("cluster/raft/*.go"))],
            env={**os.environ, "CGO_ENABLED": "1"}, cwd=SOURCE / "cluster/raft",
            stdout=subprocess.PIPE, text=True, check=True).stdout
        roots = {"true": "usr/share/go-VERSION/src", "false": "go/pkg/mod"}
        folders = [f"{roots[standard]}/{package}"
                   for standard, package in map(str.split, listed.splitlines())]
        self.assertIn("go/pkg/mod/go.etcd.io/raft/v3", folders)
        self.assertIn("usr/share/go-VERSION/src/runtime", folders)
        self.assertEqual([], unnamed(folders))

    def test_it_names_every_npm_library_of_the_dashboard(self):
        lock = json.loads((SOURCE / "admin/dashboard/package-lock.json").read_text())
        folders = [f"admin/dashboard/{path}" for path, package in lock["packages"].items()
                   if path and not package.get("dev")]
        self.assertTrue(folders)
        self.assertEqual([], unnamed(folders))

    def test_an_unknown_library_is_reported(self):
        folders = ["admin/dashboard/node_modules/preact-router",
                   "go/pkg/mod/go.etcd.io/bbolt"]
        self.assertEqual(folders, unnamed(folders))

    def test_every_library_has_a_holder_and_a_license_text(self):
        self.assertIn("copyright-format/1.0", PARAGRAPHS[0]["Format"])
        used, with_text = set(), set()
        for paragraph in PARAGRAPHS[1:]:
            self.assertEqual("", paragraph.get_payload(), "a line is no field")
            name, _, text = paragraph["License"].partition("\n")
            if "Files" in paragraph:
                self.assertTrue(paragraph["Copyright"], paragraph["Files"])
                used.update(re.split(r",? (?:and|or) ", name))
            elif text:
                with_text.add(name)
        self.assertEqual(used, with_text)


if __name__ == "__main__":
    unittest.main()

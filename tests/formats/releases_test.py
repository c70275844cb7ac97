#!/usr/bin/env python3
"""Two programs with different data formats never have the same version number."""

import hashlib
import re
import unittest

from tests.support.paths import ROOT
from tests.support.versions import NEW, PROGRAM_VERSION

#: The cluster version and the digest of the schemas of each version of the program. A row
#: may change only until its version is released.
FORMATS = {
    "0.9.0": (10, "f56ce7ba1028ba60"),
    "0.10.0": (11, "3c9bfebf1f286c7d"),
    "0.11.0": (12, "ac0a094ef3ec5584"),
    "0.12.0": (13, "7c5d5534740925e3"),
}
FOLDERS = ("actors", "admin/operations", "cluster", "shard")


def digest_of(schemas):
    """Comments and white space do not count."""
    words = [re.sub(r"#.*", "", text).split() for text in schemas]
    return hashlib.sha256(repr(sorted(words)).encode()).hexdigest()[:16]


def text_of(path):
    return (ROOT / path).read_text(encoding="utf-8")


class ReleasesTest(unittest.TestCase):
    def test_the_format_is_that_of_the_programs_version(self):
        schemas = [text_of(x) for folder in FOLDERS for x in (ROOT / folder).rglob("*.capnp")]
        self.assertGreater(len(schemas), 10)
        self.assertEqual(
            FORMATS.get(PROGRAM_VERSION), (NEW, digest_of(schemas)),
            f"The format is not that of {PROGRAM_VERSION}. If that version has been released, "
            "raise the version in CMakeLists.txt and the cluster version, and add a row to "
            "FORMATS. Otherwise, update its row.")

    def test_other_schemas_have_another_cluster_version(self):
        digests = {}
        for version, (cluster_version, digest) in FORMATS.items():
            self.assertEqual(digest, digests.setdefault(cluster_version, digest), version)

    def test_a_field_changes_the_digest_and_a_comment_does_not(self):
        schema = "struct A {\n  a @0 :Bool;\n}\n"
        self.assertEqual(digest_of([schema]), digest_of([schema.replace(";", "; # why")]))
        self.assertNotEqual(digest_of([schema]), digest_of([schema.replace("}", "b @1 :Text;}")]))

    def test_the_page_of_versions_names_one_release_for_each_cluster_version(self):
        rows = re.findall(r"^\| (\d+) \| (\d+\.\d+\.\d+)", text_of("docs/formats/versions.md"),
                          re.MULTILINE)
        self.assertEqual(NEW, int(rows[-1][0]))
        self.assertEqual(len(rows), len({release for _, release in rows}))
        for cluster_version, release in rows[5:]:
            self.assertEqual(int(cluster_version), FORMATS[release][0])

    def test_the_changelog_and_the_chart_have_the_programs_version(self):
        self.assertEqual(PROGRAM_VERSION, re.search(r"^## (.*)", text_of("CHANGELOG.md"),
                                                    re.MULTILINE)[1])
        chart = text_of("packaging/kubernetes/chart/Chart.yaml").splitlines()
        self.assertIn(f"version: {PROGRAM_VERSION}", chart)
        self.assertIn(f'appVersion: "{PROGRAM_VERSION}"', chart)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""`./dev test` selects tests, names only their targets, and skips nothing silently."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from scripts.testing.catalog import Test
from scripts.testing.selection import affected_by
from tests.support.paths import ROOT

# The name, tier, needs and wants of each test. The need seaweedfs cannot be had.
TESTS = (("shard_qos2", "quick", "shard_test", ""), ("crash", "quick", "troupe", ""),
         ("s3", "standard", "s3_tool,seaweedfs", ""), ("partly", "standard", "", "seaweedfs"),
         ("slow", "long", "slow_test", ""))


class Runner(unittest.TestCase):
    def setUp(self):
        self.build = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.build / "CTestTestfile.cmake").write_text("".join(
            f'add_test({name} /bin/sh -c "touch {name}.ran && ! test -e {name}.fails")\n'
            f'set_tests_properties({name} PROPERTIES LABELS {tier} ENVIRONMENT '
            f'"TROUPE_TEST_NEEDS={needs};TROUPE_TEST_WANTS={wants}")\n'
            for name, tier, needs, wants in TESTS))

    def step(self, name, *words, ci=""):
        return subprocess.run(
            [sys.executable, "-m", "scripts.testing", name, self.build / "plan", *words],
            env={**os.environ, "CI": ci, "TROUPE_SEAWEEDFS_DIR": str(self.build),
                 "TROUPE_SKIPPED_FILE": str(self.build / "skipped")},
            capture_output=True, text=True)

    def check(self, words, targets, tests, code=0):
        planned = self.step("plan", *words.split())
        self.assertEqual((0, targets), (planned.returncode, planned.stdout.strip()), planned.stderr)
        ended = self.step("run")
        marks = sorted(self.build.glob("*.ran"))
        self.assertEqual((code, tests.split()), (ended.returncode, [x.stem for x in marks]))
        for mark in marks:
            mark.unlink()
        return ended.stdout

    def test_the_basic_tests_and_the_rest_share_no_test(self):
        self.assertIn("4 tests were left out", self.check("basic", "troupe", "crash"))
        self.check("rest", "shard_test", "partly shard_qos2")

    def test_options_of_ctest_select_among_all_tiers_unless_a_tier_is_named(self):
        self.check("basic -R ^s[hl]", "shard_test slow_test", "shard_qos2 slow")
        self.check("quick -R ^s[hl]", "shard_test", "shard_qos2")
        self.check("quick -E crash", "shard_test", "shard_qos2")
        self.assertIn("slow", self.check("basic -N -L long", "", ""))

    def test_a_missing_need_skips_its_tests_and_is_named(self):
        summary = self.check("basic -L standard", "", "partly")
        self.assertIn("The need seaweedfs cannot be had: TROUPE_SEAWEEDFS_DIR names", summary)
        self.assertIn("Skipped tests (1): s3", summary)
        self.assertIn("Tests that run in part (1): partly", summary)
        self.assertTrue((self.build / "skipped").exists())

    def test_a_missing_need_is_a_failure_in_ci(self):
        for name, code in (("s3", 1), ("partly", 1), ("crash", 0)):
            self.assertEqual(code, self.step("plan", "any", "-R", name, ci="1").returncode)

    def test_a_failure_is_remembered_until_the_test_passes(self):
        (self.build / "slow.fails").touch()
        self.check("basic -R slow", "slow_test", "slow", code=8)
        self.check("basic", "troupe", "crash")
        (self.build / "slow.fails").unlink()
        self.check("basic --rerun-failed", "slow_test", "slow")
        self.assertIn("no test matches", self.step("plan", "basic", "--rerun-failed").stderr)

    def test_a_wrong_selection_is_refused(self):
        for words, reason in (("basic -R typo", "no test matches"), ("basic -R", "needs a value"),
                              ("basic -Rslow", "put a space"), ("changed typo", "name a commit"),
                              ("basic -R s3", "none of the selected tests can run")):
            refused = self.step("plan", *words.split())
            self.assertEqual(1, refused.returncode)
            self.assertIn(reason, refused.stderr)


class Changes(unittest.TestCase):
    TESTS = [Test("shard_qos2", "tests/shard", ["quick"]),
             Test("admin_ctl", "tests/admin", ["standard"]),
             Test("admin_other", "tests/admin", ["standard"],
                  command=["python3", str(ROOT / "tests/admin/other_test.py")]),
             Test("admin_dashboard_texts", "tests/admin/dashboard", ["quick"])]

    def test_a_file_selects_the_nearest_folder_that_has_tests(self):
        for file, names in (("shard/state/new.cpp", ["shard_qos2"]), ("shard/README.md", []),
                            ("admin/api/calls/new.cpp", ["admin_ctl"]),
                            ("admin/dashboard/main.tsx", ["admin_dashboard_texts"]),
                            ("tests/admin/other_test.py", ["admin_ctl", "admin_other"])):
            self.assertEqual(names, [x.name for x in affected_by([file], self.TESTS)], file)


if __name__ == "__main__":
    unittest.main()

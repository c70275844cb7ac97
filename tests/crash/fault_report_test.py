#!/usr/bin/env python3
"""A short run of the fault report against real nodes."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

from tests.crash.round_result import RoundResult


class FaultReportTest(unittest.TestCase):
    def setUp(self) -> None:
        self.out = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "out"

    def report(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [sys.executable, "-m", "tests.crash.fault_report", "run", "--clusters", "3",
             "--rounds", "1", "--seed", "7", "--rate", "500", "--out", self.out, *words],
            capture_output=True, text=True, check=False)

    def test_a_round_counts_its_faults_and_messages(self) -> None:
        done = self.report("--kind", "restore", "--kind", "recovery", "--kind", "drain",
                           "--kind", "split")
        self.assertEqual(0, done.returncode, (self.out / "round-7/log.txt").read_text())
        result = RoundResult.load(self.out / "round-7/result.json")
        self.assertEqual({"restore": 1, "recovery": 1, "drain": 2, "split": 1}, result.injected)
        # With this seed, only the drains follow the split.
        self.assertEqual({"1": 3, "16": 2}, result.by_shards)
        self.assertGreater(result.acknowledged, 2_000)
        self.assertIn("| Failed rounds | 0 of 1 |", (self.out / "fault-report.md").read_text())

    def test_a_failed_round_is_reported_and_leaves_its_logs(self) -> None:
        done = self.report("--kind", "kill", "--set", "no.such_setting=1")
        self.assertEqual(1, done.returncode)
        self.assertIn("| Failed rounds | 1 of 1 |", done.stdout)
        self.assertIn("--seed 7 --clusters 3", (self.out / "round-7/log.txt").read_text())
        self.assertIn("no.such_setting", "".join(
            x.read_text() for x in self.out.glob("round-7/node-*.log")))

    def test_an_unknown_kind_is_refused_before_anything_runs(self) -> None:
        done = self.report("--kind", "flood")
        self.assertEqual(2, done.returncode)
        self.assertIn("'flood'", done.stderr)
        self.assertFalse(self.out.exists())


if __name__ == "__main__":
    unittest.main()

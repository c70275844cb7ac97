#!/usr/bin/env python3
"""A run of 300 devices, which has each fault once."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

from tests.soak.plan import USUAL_FAULTS


class Rehearsal(unittest.TestCase):
    def test_each_fault_happens_and_each_message_arrives(self) -> None:
        output = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "output"
        code = subprocess.call([sys.executable, "-m", "tests.soak", "0.5", "--devices", "300",
                                "--rate", "100", "--seed", "1", "--output", str(output)])
        logs = "".join(f"\n{x.parent.name}:\n{x.read_text(errors='replace')[-3000:]}"
                       for x in sorted(output.glob("nodes/*/err")))
        self.assertEqual(0, code, logs)
        page = (output / "soak-report.md").read_text()
        print(page)
        for fault in USUAL_FAULTS:
            self.assertIn(f"| `{fault}` | 1 |", page)
        for work in ("Rollouts completed", "Shadows compared", "Flood messages acknowledged",
                     "Hooked readings acknowledged",
                     "Readings that a broken backend never acknowledged"):
            self.assertRegex(page, rf"\| {work} \| [1-9]")
        for invariant in ("I13", "I14", "I15", "I16"):
            self.assertRegex(page, rf"\| {invariant} \| [\w ]+ \| [1-9][\d,]* \| 0 \|")
        self.assertIn("to the consumer", (output / "soak-latency.svg").read_text())
        self.assertNotIn("not judged", page)
        self.assertEqual(5, len(list(output.glob("*.svg"))))


if __name__ == "__main__":
    unittest.main()

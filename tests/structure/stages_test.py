#!/usr/bin/env python3
"""`./dev test all` continues at the first stage that the sources have not passed."""

import os
import pathlib
import subprocess
import tempfile
import unittest

from tests.support.paths import ROOT

STAGES = """set -euo pipefail; source "$1"
work() { echo "$1"; [[ skip$1 != "$FAILS" ]] || touch "$TROUPE_SKIPPED_FILE"
         [[ $1 != "$FAILS" ]]; }
for name in a b c; do resumable_stage "$name" work "$name"; done"""


class Stages(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["git", "init", "-q"], cwd=self.folder, check=True)
        (self.folder / ".gitignore").write_text("build/\n")

    def stages_run(self, fails="", ci=""):
        return subprocess.run(["bash", "-c", STAGES, "-", ROOT / "scripts/stages.sh"],
                              cwd=self.folder, env={**os.environ, "CI": ci, "FAILS": fails},
                              stdout=subprocess.PIPE, text=True).stdout.replace("\n", "")

    def test_a_run_continues_at_the_stage_that_failed(self):
        self.assertEqual("ab", self.stages_run(fails="b"))
        self.assertEqual("bc", self.stages_run())

    def test_a_changed_source_repeats_the_stages_but_a_document_does_not(self):
        for file, text, stages in (("a.cpp", "1", "abc"), ("a.md", "1", ""), ("a.cpp", "2", "abc")):
            (self.folder / file).write_text(text)
            self.assertEqual(stages, self.stages_run())

    def test_a_stage_that_has_skipped_tests_runs_again(self):
        self.assertEqual("abc", self.stages_run(fails="skipb"))
        self.assertEqual("b", self.stages_run())

    def test_ci_neither_writes_nor_reads_the_records(self):
        for ci in ("1", "", "1"):
            self.assertEqual("abc", self.stages_run(ci=ci))


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""The exit code of `./dev bench` for planted results.

usage: verdict_test.py PATH/TO/bench/scripts [unittest arguments]
"""

import contextlib
import io
import itertools
import math
import pathlib
import random
import sys
import unittest
from typing import Any
from unittest import mock

sys.path.insert(0, sys.argv.pop(1))
import bench  # noqa: E402
from bench_published import SECTIONS  # noqa: E402
from bench_rows import Figure, Result, Row  # noqa: E402
from bench_verdict import Verdict, against_baseline, faults  # noqa: E402

RELEASE = pathlib.Path("release/troupe")


def figure(**more: Any) -> Figure:
    return Figure("figure", lambda result: result["x"], ratio=False, **more)


RATE, COST = figure(), figure(higher_is_better=False)


class RunTest(unittest.TestCase):
    def run_bench(self, shown: Figure, new: list[Any], old: list[Any], *options: str,
                  **declared: Any) -> int:
        """Each list repeats, and holds values of the figure, whole results or exceptions."""
        planted = {"n": itertools.cycle(new), "o": itertools.cycle(old)}
        self.turns = ""

        def measure(_: Row, programs: dict[str, Any], __: list[str]) -> Result:
            self.turns += "o" if programs["troupe"] == RELEASE else "n"
            x = next(planted[self.turns[-1]])
            if isinstance(x, Exception):
                raise x
            return x if isinstance(x, dict) else {"x": x, "ok": True}

        row = Row("row", "", "", (shown,), brokers=("troupe",), measure=measure, **declared)
        self.said = io.StringIO()
        built = mock.Mock(returncode=0, stdout=f"{RELEASE}\n")
        with mock.patch.multiple(bench, known_rows=lambda *_: [row], describe_machine=lambda _: {},
                                 find_programs=lambda *_: {"troupe": "new"}), \
                mock.patch("subprocess.run", return_value=built) as self.build, \
                mock.patch("sys.argv", ["bench", "http", "--only", "row", *options]), \
                contextlib.redirect_stdout(self.said), contextlib.redirect_stderr(self.said):
            return bench.main()

    def test_a_regression_is_confirmed_in_turn_and_fails(self) -> None:
        for shown, new in ((RATE, [80, 85]), (COST, [120, 115])):
            self.assertEqual(self.run_bench(shown, new, [98, 102]), 1)
            self.assertEqual(self.turns, "noonnoonno")
            self.assertIn("row: FAILED: regression: figure", self.said.getvalue())
        self.assertEqual(self.build.call_args.args[0][1:], ["program", bench.LAST_RELEASE])

    def test_gains_small_changes_and_outliers_pass_without_extra_rounds(self) -> None:
        for shown, new, old in ((RATE, [200], [100]), (COST, [50], [100]), (COST, [109], [100]),
                                (COST, [900, 900, 100], [100]), (COST, [150], [100, 100, 160]),
                                (figure(higher_is_better=False, noise=4), [3], [0]),
                                (figure(compared=False), [1], [100])):
            self.assertEqual((self.run_bench(shown, new, old), self.turns), (0, "noonno"))

    def test_an_extra_round_clears_a_disturbed_row_but_stays_out_of_its_median(self) -> None:
        self.assertEqual(self.run_bench(COST, [300, 100], [100], "--rounds", "1"), 0)
        self.assertIn("| 3.00x | 300 | ok |", self.said.getvalue())

    def test_an_unconfirmed_suspicion_is_only_reported(self) -> None:
        for option in ("--no-confirm", "--quick"):
            self.assertEqual(self.run_bench(COST, [300], [100], option), 0)
            self.assertIn("row: suspect", self.said.getvalue())

    def test_a_brief_run_has_the_same_verdict(self) -> None:
        self.assertEqual((self.run_bench(COST, [1], [1], "--brief"), self.turns), (0, "nonn"))
        self.assertEqual(self.run_bench(COST, [2], [1], "--brief"), 1)

    def test_a_row_that_the_release_cannot_run_passes_only_if_it_says_so(self) -> None:
        for old in (bench.RunFailed("no such setting"), {"ok": True}, {"x": 1, "ok": False}):
            self.assertEqual(self.run_bench(COST, [100], [old]), 1)
            self.assertIn("row: FAILED: not compared", self.said.getvalue())
            self.assertEqual(self.run_bench(COST, [100], [old], baseline_may_fail=True), 0)
            self.assertIn("row: not compared", self.said.getvalue())

    def test_one_failure_of_the_release_hides_no_regression(self) -> None:
        for first in (bench.RunFailed("port in use"), {"x": 1, "ok": False}):
            old = [first, *[100] * 9]
            self.assertEqual((self.run_bench(COST, [100], old, once=True), self.turns), (0, "noo"))
            self.assertEqual(self.run_bench(COST, [200], old, "--brief"), 1)
            self.assertIn("row: FAILED: regression", self.said.getvalue())

    def test_a_fault_fails_even_if_the_release_has_it_too(self) -> None:
        for shown, both in ((COST, [1, {"x": 1, "ok": False}]), (COST, [bench.RunFailed("ended")]),
                            (figure(higher_is_better=False, limit=0), [0, 1, 0]),
                            (figure(limit=0.8), [0.7]), (figure(limit=0.8), [1, math.nan])):
            self.assertEqual(self.run_bench(shown, both, both), 1, both)

    def test_a_figure_is_judged_only_once_it_has_settled(self) -> None:
        for seconds, code in ((2, 0), (4, 1)):
            rounds = [{"x": 0.6, "ok": True, "elapsed_s": seconds}]
            self.assertEqual(self.run_bench(figure(limit=0.8, settles_s=3), rounds, rounds), code)

    def test_a_limit_needs_no_baseline(self) -> None:
        shown = figure(limit=0.6, optional=True)
        for value, code in ((0.6, 0), (math.nan, 0), (0.5, 1)):
            self.assertEqual(self.run_bench(shown, [value], [], "--without", "old"), code)
            self.build.assert_not_called()


class FiguresTest(unittest.TestCase):
    def test_equal_programs_on_a_noisy_machine_hardly_ever_differ(self) -> None:
        chance = random.Random(1)
        found = [against_baseline(COST, *([chance.lognormvariate(0, 0.2) for _ in range(5)]
                                          for _ in range(2))) for _ in range(5000)]
        self.assertLessEqual(found.count(Verdict.REGRESSION), 5)

    def test_the_losses_of_a_running_broker_fail_only_a_run_without_troupe(self) -> None:
        row, theirs = Row("", "", "", ()), {"running": [{"ok": False}]}
        self.assertTrue(faults(row, {"rounds": theirs}))
        self.assertFalse(faults(row, {"rounds": {**theirs, "troupe": [{"ok": True}]}}))

    def test_more_is_better_for_rates_and_less_for_times_and_sizes(self) -> None:
        for row in (row for section in SECTIONS.values() for row in section.rows()):
            for x in (x for x in row.figures if x.compared):
                self.assertNotRegex(x.title, r"\b(us|µs|ms|seconds|Mi?B|bytes|latency|rows)\b"
                                    if x.higher_is_better else r"per \S*second", row.name)


if __name__ == "__main__":
    unittest.main()

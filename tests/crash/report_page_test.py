#!/usr/bin/env python3
"""The fault report adds up its rounds, and hides no failure."""

import dataclasses
import re
import unittest
from typing import Any

from tests.crash.catalog import FAULT_KINDS, settings_for
from tests.crash.fault_report import SETTINGS, default_kinds
from tests.crash.report_page import Incompatible, render
from tests.crash.report_round import make_schedule
from tests.crash.round_result import Plan, RoundResult

PLAN = Plan("0123abcd", "2 cores, AMD EPYC", "2026-01-01", 10, 3, 4_000,
            [*SETTINGS, *settings_for(default_kinds())], default_kinds(), "first")


def result(**plan: Any) -> RoundResult:
    return RoundResult(dataclasses.replace(PLAN, **plan), injected={"kill": 2}, acknowledged=600,
                       judged=700, longest_pauses={"kill": 0.5})


class ReportPageTest(unittest.TestCase):
    def test_rounds_of_several_runs_are_added_up(self) -> None:
        slow = result(nodes=5, run="second")
        slow.longest_pauses["kill"] = 2.04
        page = render([result(), result(seed=11), slow])
        for text in ("| Faults | 6 |", "| Acknowledged messages | 1,800 |", "| 0 of 3 |",
                     "| `kill -9` | 4 | 2 | 2.0 |", "10–11 (3 nodes); 10 (5 nodes)", "0123abcd"):
            self.assertIn(text, page)
        self.assertNotIn("Failures", page)

    def test_a_round_that_is_given_twice_counts_once(self) -> None:
        self.assertIn("| Faults | 2 |", render([result(), result()]))

    def test_a_failure_is_shown_with_its_seed(self) -> None:
        failed = dataclasses.replace(result(seed=11), lost=3, doubled=2, out_of_order=1,
                                     failures={"I1": 3})
        page = render([result(), failed])
        for text in ("| Lost | 3 |", "| Doubled at QoS 2 | 2 |", "| Out of order | 1 |",
                     "| Failed rounds | 1 of 2 |", "`I1` failed with seeds 11."):
            self.assertIn(text, page)

    def test_a_fault_that_was_not_injected_is_not_counted(self) -> None:
        page = render([dataclasses.replace(result(), not_injected={"drain": 4})])
        for text in ("| Faults | 2 |", "| Drain | 0 | - |", "not counted: 4."):
            self.assertIn(text, page)

    def test_other_commits_and_settings_are_refused(self) -> None:
        for other in (result(seed=11, commit="89abcdef"),
                      result(seed=11, settings=[*PLAN.settings, "shards.count=4"])):
            with self.assertRaises(Incompatible):
                render([result(), other])

    def test_a_run_of_selected_kinds_fits_into_the_report(self) -> None:
        selected = result(seed=11, kinds=["kill"], settings=SETTINGS)
        self.assertIn("| Faults | 4 |", render([result(), selected]))

    def test_another_rate_and_selected_kinds_are_stated(self) -> None:
        page = render([result(), result(seed=11, rate=500), result(seed=12, kinds=["kill"])])
        self.assertIn("- Seeds 11 ran with `--rate 500`.", page)
        self.assertIn("- Seeds 12 ran with `--kind` for each of `kill`.", page)
        self.assertEqual(page.count("ran with"), 2)

    def test_a_cluster_with_edge_nodes_has_its_own_column_and_kinds(self) -> None:
        placed = dataclasses.replace(result(seed=11, nodes=5, edges=2), injected={"zone_lost": 3},
                                     live_deliveries=1_200)
        page = render([result(nodes=5), placed])
        for text in ("| Fault | 5 nodes | 5+2 nodes |", "| Zone lost | - | 3 |", "11 (5+2 nodes)",
                     "| Two of five killed | 0 | - |", "transient subscribers | 1,200 |"):
            self.assertIn(text, page)

    def test_faults_are_added_up_by_the_number_of_shards(self) -> None:
        page = render(dataclasses.replace(x, by_shards=by_shards) for x, by_shards in (
            (result(), {"16": 5, "1": 2}), (result(seed=11), {"1": 1, "4": 6}),
            (result(seed=12, nodes=5, edges=2), {"16": 7})))
        self.assertIn("| Faults by shard count | 3 nodes | 5+2 nodes |\n|---|--:|--:|\n"
                      "| 1 | 3 | 0 |\n| 4 | 6 | 0 |\n| 16 | 5 | 7 |\n", page)

    def test_the_page_has_at_most_580_words(self) -> None:
        rounds = [result(seed=1_000 * cluster + i, nodes=nodes, edges=edges)
                  for cluster, (nodes, edges) in enumerate(((3, 0), (3, 0), (5, 0), (5, 2)))
                  for i in range(4)]
        for each in rounds:
            each.longest_pauses = dict.fromkeys(FAULT_KINDS, 1.0)
            each.not_injected = {"drain": 1}
            each.by_shards = {"1": 1, "16": 1}
        self.assertLessEqual(len(re.findall(r"\S*\w\S*", render(rounds))), 580)

    def test_the_seed_decides_a_schedule_that_has_every_kind(self) -> None:
        plan = dataclasses.replace(PLAN, nodes=5)
        schedule = make_schedule(plan)
        placed = make_schedule(dataclasses.replace(plan, edges=2))
        self.assertEqual(set(default_kinds()), {x.name for x in schedule + placed})
        self.assertEqual(schedule, make_schedule(plan))
        self.assertNotEqual(schedule, make_schedule(dataclasses.replace(plan, seed=11)))


if __name__ == "__main__":
    unittest.main()

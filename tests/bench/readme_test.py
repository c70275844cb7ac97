#!/usr/bin/env python3
"""The way of the headline figures from the results to the READMEs.

usage: readme_test.py PATH/TO/bench/scripts [unittest arguments]
"""

import collections
import re
import sys
import unittest

from tests.support.paths import ROOT

sys.path.insert(0, sys.argv.pop(1))
from bench_page import render  # noqa: E402
from bench_published import SECTIONS  # noqa: E402
from bench_readme import PAGE, READMES, NotMeasured, filled  # noqa: E402
from bench_rows import Result  # noqa: E402


def result(x: int) -> Result:
    latency = {"p50": 1000 * x, "p99": 10_000 * x}
    return collections.defaultdict(
        lambda: x, latency_us=latency, probe_latency_us=latency, peak_resident_bytes=[x],
        broker={"cpu_us_per_operation": x}, each=collections.defaultdict(int))


def page(peers: bool = True, without: str = "", flood_seconds: int = 60, **failures: object) -> str:
    values = {"troupe": 1, "rabbitmq": 2, "running": 3}
    machine = {"rounds": 4, "seconds": 12, "seconds of a flood": flood_seconds}
    names = {"peer": "EMQX 4", "rabbitmq": "RabbitMQ 4"} if peers else {}
    text = ""
    for section in (SECTIONS["traffic"], SECTIONS["disks"]):
        rows = {row.name: {"rounds": {x: [result(values[x])] for x in row.brokers
                                      if peers or x == "troupe"}, **failures}
                for row in section.rows() if row.name != without}
        text += "\n" + render(section, {"machine": machine, "rows": rows, **names})
    return text


class ReadmeTest(unittest.TestCase):
    texts = [(ROOT / name).read_text() for name in READMES]

    def test_each_broker_has_its_column_in_the_only_table(self) -> None:
        for language, text in enumerate(self.texts):
            new = filled(text, page(), language)
            self.assertIn("| Troupe | RabbitMQ 4 | EMQX 4 |\n", new)
            self.assertRegex(new, r"\| 1 \| 2 \| 3 \|\n.*p99.*\| 10 \| 20 \| 30 \|\n")
            self.assertIn("| 10 | - | 30 |\n", new)
            self.assertRegex(new, r"4 ms.*\| 1 \| 2 \| - \|\n")
            self.assertEqual(filled(new, page(), language), new)
            for each in (text, new):
                self.assertLessEqual(len(re.findall(r"(?m)^\|", each)), 2 + 8)

    def test_the_rounds_and_the_shortest_load_are_those_of_the_page(self) -> None:
        for language, text in enumerate(self.texts):
            for flood_seconds, shortest in ((60, 12), (7, 7)):
                self.assertRegex(filled(text, page(flood_seconds=flood_seconds), language),
                                 f" 4 (rounds|轮).* {shortest} (s|秒)")

    def test_peers_are_optional(self) -> None:
        new = filled(self.texts[0], page(peers=False), 0)
        self.assertIn("| Load and measure | Troupe |\n| --- | --- |\n", new)
        self.assertNotIn("quorum queues", new)

    def test_a_peer_that_failed_a_round_has_no_median(self) -> None:
        self.assertIn("| 1 | 2 | - |\n", filled(self.texts[0], page(failures=["it ended"]), 0))

    def test_an_incomplete_page_is_refused(self) -> None:
        for incomplete in (page(without="few-steady"), page(without="sync4-few-paced"), ""):
            with self.assertRaises(NotMeasured):
                filled(self.texts[0], incomplete, 0)

    def test_the_readmes_agree_with_the_page(self) -> None:
        for language, text in enumerate(self.texts):
            self.assertEqual(filled(text, (ROOT / PAGE).read_text(), language), text,
                             "run ./dev bench readme")


if __name__ == "__main__":
    unittest.main()

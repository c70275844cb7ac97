#!/usr/bin/env python3
"""What bench/scripts/bench.py, bench_report.py and bench_page.py make of results.

usage: report_test.py PATH/TO/bench/scripts [unittest arguments]
"""

import math
import pathlib
import sys
import tempfile
import tomllib
import unittest

sys.path.insert(0, sys.argv.pop(1))
import bench  # noqa: E402
import bench_brokers  # noqa: E402
import bench_doors_rows  # noqa: E402
import bench_page  # noqa: E402
import bench_published  # noqa: E402
import bench_report  # noqa: E402
from broker_metrics import quantile  # noqa: E402


def result(per_cpu=0.0, p99=0.0, connections=0, ok=True):
    return {"broker": {"deliveries_per_cpu_s": per_cpu, "cores": 0.5,
                       "cpu_us_per_delivery": 1e6 / per_cpu if per_cpu else 0,
                       "bytes_per_connection": 2000},
            "latency_us": {"p50": p99 / 2, "p99": p99},
            "generator": {"cpu_ns_per_delivery": 50}, "deliveries_per_s": 1000,
            "options": {"connections": connections}, "lost": 0,
            "out_of_order": 0, "ok": ok}


def found(**rounds):
    return {"when": "2000-01-01", "rounds": rounds}


def row(name):
    return next(each for each in bench.rows() if each.name == name)


class SummaryTest(unittest.TestCase):
    def line(self, name, results, figure=0):
        return bench_report.summary([row(name)], {name: results})[2 + figure]

    def check(self, name, troupe, mosquitto, measured, verdict, figure=0):
        line = self.line(name, found(troupe=troupe, mosquitto=mosquitto),
                         figure)
        self.assertTrue(line.endswith(f"| {measured} | {verdict} |"), line)

    def test_a_ratio_is_of_medians(self):
        troupe = [result(x) for x in (2600, 9000, 100)]
        mosquitto = [result(x) for x in (100, 1, 900)]
        self.check("pairs-64-q0", troupe, mosquitto, "26.0x", "-")

    def test_the_baseline_gives_a_ratio_and_a_verdict(self):
        line = self.line("shared", found(troupe=[result(50)] * 5, old=[result(100)] * 5,
                                         mosquitto=[result(10)]))
        self.assertTrue(line.endswith("| 0.50x | 5.00x | **regression** |"), line)

    def test_memory_is_absolute(self):
        self.check("idle", [result()], [result()], "2,000", "-")

    def test_connections_with_a_loss_are_not_held(self):
        bad = found(troupe=[result(connections=100_000, ok=False)])
        self.assertTrue(self.line("idle-100k", bad).endswith("| 0 | - |"))
        good = found(troupe=[result(connections=100_000)])
        self.assertTrue(self.line("idle-100k", good).endswith("| 100,000 | - |"))

    def test_without_a_broker_there_is_no_ratio(self):
        for rounds in ({"troupe": [result(1)]}, {"mosquitto": [result(1)]}):
            line = self.line("shared", found(**rounds))
            self.assertTrue(line.endswith("| - | - |"), line)


class DurableTest(unittest.TestCase):
    def line(self, name, result, figure=0):
        rows = [each for each in bench.durable_rows() if each.name == name]
        return bench_report.summary(rows, {name: found(troupe=[result])})[2 + figure]

    def test_a_part_of_bare_rocksdb(self):
        some = {**result(5), "bare": {"messages_per_s": 1500,
                                      "messages_per_write": 7}}
        line = self.line("durable-acks", some, 1)
        self.assertTrue(line.endswith("| 0.67x | - |"), line)
        line = self.line("durable-acks", some, 2)
        self.assertTrue(line.endswith("| - | - | 7 | - |"), line)

    def test_a_part_of_the_transient_figure(self):
        line = self.line("durable-pairs", {**result(5), "beside": result(10)})
        self.assertTrue(line.endswith("| 0.50x | - |"), line)

    def test_latency_over_that_of_one_write(self):
        line = self.line("durable-latency", {**result(5, p99=280),
                                             "bare": {"p50_us": 100}})
        self.assertTrue(line.endswith("| 1.40x | - |"), line)

    def test_what_cannot_be_is_doubtful(self):
        line = self.line("durable-latency", {
            **result(5, p99=28), "bare": {"p50_us": 100, "plausible": False}})
        self.assertTrue(line.endswith("| 0.14x | doubtful |"), line)

    def test_growth_is_of_the_readings_within(self):
        seen = bench.MetricsHistory(0)
        seen.samples = [(float(i), {"x": 10.0 * i if i < 5 else 1000.0})
                        for i in range(7)]
        self.assertEqual(seen.growth(1.5, 4.5), {"x": 10.0})
        self.assertEqual(seen.growth(1.5, 2.5), {})


class DoorsTest(unittest.TestCase):
    def line(self, name, figure=0, **results):
        rows = [each for each in bench.door_rows() if each.name == name]
        rounds = {which: [{**one, "which": which}]
                  for which, one in results.items()}
        return bench_report.summary(rows, {name: found(**rounds)})[2 + figure]

    def test_a_resumed_handshake_is_compared_with_three(self):
        results = {"troupe": {**result(10_000), "beside": result(4_000)},
                   "mosquitto": {**result(5_000), "beside": result(2_500)}}
        for figure, end in ((0, "| 0.25x | - |"),
                            (1, "| - | - | 0.50x | - |"),
                            (2, "| - | - | 0.40x | - |")):
            line = self.line("tls-resumed", figure, **results)
            self.assertTrue(line.endswith(end), line)

    def test_a_storm_is_measured_by_its_handshakes(self):
        # 15,000 handshakes of 200 us on 0.4 of a core take 7.5 seconds.
        storm = {**result(5_000, connections=15_000), "elapsed_s": 9,
                 "calm_cores": 0.1,
                 "beside": result(5_000),
                 "paced": {"latency_us": {"p99": 20_500}, "hop_p99_s": 0.0304}}
        for figure, end in ((0, "| 1.20x | - |"),
                            (1, "| 20.5 | - |"),
                            (2, "| 30.4 | - |"),
                            (3, "| - | - | 9.0 | - |")):
            line = self.line("tls-storm", figure, troupe=storm)
            self.assertTrue(line.endswith(end), line)

    def test_a_quantile_is_spread_evenly_in_its_bucket(self):
        page = {f'hop_bucket{{hop="whole",le="{end}"}}': count for end, count
                in (("0.001", 80), ("0.01", 90), ("0.05", 110), ("+Inf", 110))}
        page['hop_bucket{hop="turn",le="0.001"}'] = 7
        for part, expected in ((0.5, 0.0006875), (0.9, 0.028), (1, 0.05)):
            self.assertAlmostEqual(
                quantile(page, "hop_bucket", 'hop="whole"', part), expected)
        self.assertTrue(math.isnan(
            quantile({}, "hop_bucket", 'hop="whole"', 0.5)))
        page['hop_bucket{hop="whole",le="+Inf"}'] = 1000  # longer than any
        self.assertEqual(quantile(page, "hop_bucket", 'hop="whole"', 0.5),
                         0.05)

    def test_options_change_the_storm(self):
        storm = next(row for row in bench.door_rows("tls", True)
                     if row.name == "tls-storm")
        for each in (storm.command, storm.beside, storm.quick_beside):
            self.assertIn("--resume", each)
        self.assertIn("--tls", storm.meanwhile)

    def test_the_door_is_that_of_the_load(self):
        for load, door in (("pairs --qos 1", "tcp"), ("idle --tls", "ssl"),
                           ("pairs --ws", "ws"), ("pairs --ws --tls", "wss")):
            self.assertEqual(bench_brokers.door_of(load), door)

    def test_the_rules_are_as_many_as_the_row_says(self):
        rules = bench_doors_rows.troupe_acl()
        self.assertEqual(rules.count("[[rule]]"), bench_doors_rows.ACL_RULES)
        self.assertEqual(tomllib.loads(rules)["rule"],
                         bench_doors_rows.acl_rules())
        with tempfile.TemporaryDirectory() as name:
            settings = bench_doors_rows.acl_guard("troupe", pathlib.Path(name))
            self.assertEqual(settings, (f"auth.acl.file={name}/acl",))
            self.assertEqual((pathlib.Path(name) / "acl").read_text(), rules)


class DocumentTest(unittest.TestCase):
    def render(self, name, rows):
        stored = {"machine": {"Troupe": "abc1234"}, "rows": rows}
        return bench_page.render(bench_published.SECTIONS[name], stored)

    def test_raw_rounds_of_a_run_join_those_of_other_sections_and_rows(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for section, name, only in (("durable", "a", []), (None, "b", []), (None, "c", []),
                                    ("durable", "d", ["d"])):
            bench.store_rounds(bench.options_with(output=folder, only=only), section,
                               {"rows": {name: found()}})
        self.assertEqual([list(bench_report.kept_rows(folder, x)) for x in ("durable", None)],
                         [["a", "d"], ["c"]])

    def test_a_row_has_both_results_and_their_ratio_but_no_target(self):
        text = self.render(None, {"fan-in": found(troupe=[result(512_345)],
                                                  mosquitto=[result(300_000)])})
        self.assertIn("| 512,000 | 300,000 | 1.71 |\n", text)
        self.assertNotRegex(text, r"\b(must|aim|reached|below)\b")

    def test_the_chart_shows_the_headline_rows_that_have_a_ratio(self):
        text = self.render(None, {
            "pairs-64-q0": found(troupe=[result(1200)], mosquitto=[result(100)]),
            "fan-in": found(troupe=[result(5)], mosquitto=[result(2)]),
            "fan-out-q1": found(troupe=[result(5)])})
        self.assertIn('x-axis ["QoS 0", "Fan-in"]\n  y-axis "Ratio" 0 --> 15\n  bar [12, 2.5]',
                      text)
        self.assertNotIn("mermaid", self.render(None, {}))

    def test_another_broker_is_shown_under_its_name(self):
        stored = {"machine": {}, "peer": "Broker 1.2",
                  "rows": {"fan-in": found(troupe=[result(300)], other=[result(200)])}}
        text = bench_page.render(bench_published.SECTIONS["other"], stored)
        self.assertIn("| Troupe | Broker 1.2 | Ratio |\n", text)
        self.assertIn("| 300 | 200 | 1.5 |\n", text)

    def test_a_loss_is_named_whichever_broker_has_it(self):
        for which in ("troupe", "mosquitto"):
            rounds = {"troupe": [result(1)], "mosquitto": [result(1)], which: [result(1, ok=False)]}
            text = self.render(None, {"fan-in": found(**rounds)})
            self.assertIn(f"\n- {which.capitalize()} did not serve every message", text)
            self.assertEqual(text.count("did not"), 1)

    def test_mosquitto_is_named_in_a_run_without_rabbitmq(self):
        programs = {"folder": None, "realtime": False, "rabbitmq": None, "mosquitto": "true"}
        self.assertIn("Mosquitto", bench.describe_machine(programs))

    def test_the_committed_page_has_the_published_texts_and_lines(self):
        page = (bench.ROOT / "docs/reference/benchmarks.md").read_text()
        for name, section in bench_published.SECTIONS.items():
            text = page.partition(f"\n## {section.heading}\n")[2].partition("\n## ")[0]
            if name == bench.OTHER and not text:
                continue
            keys = [[line.load, line.measure] for line in section.lines]
            self.assertEqual(len(set(map(tuple, keys))), len(keys), section.heading)
            self.assertIn(section.text, text)
            self.assertEqual([x[2:].split(" | ")[:2] for x in text.splitlines() if x[:2] == "| "],
                             [["Load", "Measure"], *keys])


if __name__ == "__main__":
    unittest.main()

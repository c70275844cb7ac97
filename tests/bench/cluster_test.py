#!/usr/bin/env python3
"""What `./dev bench cluster` measures with, on brokers whose faults are known, and
what it makes of the results.

usage: cluster_test.py PATH/TO/bench/scripts [unittest arguments]
"""

import os
import pathlib
import signal
import socket
import sys
import tempfile
import time
import unittest

from tests.bench.mosquitto import Mosquitto
from tests.support.tiers import long_tier

sys.path.insert(0, sys.argv.pop(1))
import bench_clients  # noqa: E402
import bench_cluster  # noqa: E402
import bench_cluster_rows  # noqa: E402
import bench_endurance  # noqa: E402
import bench_fleet  # noqa: E402
import bench_probe  # noqa: E402
import bench_report  # noqa: E402
import bench_scaling  # noqa: E402
from bench_brokers import RunFailed  # noqa: E402
from bench_nodes import Wire, run_all  # noqa: E402


class ClientsTest(unittest.TestCase):
    def setUp(self):
        self.brokers = [Mosquitto("allow_anonymous true") for _ in range(2)]
        for x in self.brokers:
            self.addCleanup(x.close)
        self.ports = [x.port for x in self.brokers]

    def test_the_probe_waits_as_long_as_its_broker_stands_still(self) -> None:
        def stand_still() -> None:
            self.brokers[0].process.send_signal(signal.SIGSTOP)
            time.sleep(1.5)
            self.brokers[0].process.send_signal(signal.SIGCONT)

        for wait_s in bench_probe.longest_waits(self.ports[0], stand_still):
            self.assertGreater(wait_s, 0.5)

    def test_hops_and_takeovers(self):
        port = self.ports[0]
        for found in (bench_clients.hops(port, port, 20),
                      bench_clients.takeovers([port], 20)):
            self.assertEqual(len(found), 20)
            self.assertTrue(all(0 < x < 5 for x in found), found)

    def test_publishers_leave_a_broker_that_has_ended(self):
        with bench_clients.Publishers(self.ports, 6) as them:
            them.run(0.3)
            self.brokers[0].process.kill()
            found = them.longest_pauses(1)
        self.assertEqual(len(found), 6)
        self.assertLess(max(found), 0.9)
        self.assertEqual({x.port for x in them.all}, {1})

    def test_publishers_see_how_long_a_broker_has_stood_still(self):
        process = self.brokers[1].process
        with bench_clients.Publishers(self.ports, 6) as them:
            them.run(0.3)
            process.send_signal(signal.SIGSTOP)
            try:
                found = them.longest_pauses(0.5)
            finally:
                process.send_signal(signal.SIGCONT)
            waited = them.longest_pauses(0.5)
        for pauses in (found, waited):
            self.assertTrue(all(x > 0.4 for x in pauses[1::2]), pauses)
            self.assertTrue(all(x < 0.4 for x in pauses[::2]), pauses)

    def test_a_refusal_is_no_figure(self):
        refusing = Mosquitto("allow_anonymous false")
        self.addCleanup(refusing.close)
        with self.assertRaises(RunFailed):
            bench_clients.connect(refusing.port, "x")


class WireTest(unittest.TestCase):
    def test_it_is_silent_once_it_is_cut(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            wire = Wire(server.getsockname()[1])
            self.addCleanup(wire.close)
            with socket.create_connection(("127.0.0.1", wire.port)) as near:
                far, _ = server.accept()
                with far:
                    for x in (near, far):
                        x.settimeout(0.2)
                    near.sendall(b"there")
                    self.assertEqual(far.recv(9), b"there")
                    far.sendall(b"back")
                    self.assertEqual(near.recv(9), b"back")
                    wire.whole.clear()
                    near.sendall(b"lost")
                    with self.assertRaises(TimeoutError):
                        far.recv(9)
                    wire.whole.set()
                    self.assertEqual(far.recv(9), b"lost")


def load(per_second, p50=100.0, cpu=5.0):
    return {"deliveries_per_s": per_second, "latency_us": {"p50": p50},
            "broker": {"cpu_us_per_delivery": cpu}, "ok": True}


class FiguresTest(unittest.TestCase):
    def lines(self, name, result):
        rows = [x for x in bench_cluster_rows.cluster_rows() if x.name == name]
        found = {name: {"rounds": {"troupe": [result]}}}
        return bench_report.summary(rows, found)[2:]

    def check(self, name, result, *ends):
        lines = self.lines(name, result)
        for line, end in zip(lines, ends):
            self.assertTrue(line.endswith(f"| {end} |"), line)

    def test_ratios_are_those_of_the_same_run(self):
        result = {**load(100_000), "messages_per_entry": 40,
                  "engine": {"messages_per_s": 160_000},
                  "single": load(400_000), "rabbitmq": load(5_000)}
        self.check("cluster-acks", result, "100,000 | -", "0.25x | -",
                   "0.62x | -", "20.0x | -")
        result["rabbitmq"] = {"trouble": "it does not start"}
        self.check("cluster-acks", result, "100,000 | -", "0.25x | -",
                   "0.62x | -", "- | -")

    def test_pauses_are_of_those_who_waited(self):
        found = bench_cluster.summed_up([[0.02] * 9 + [0.5, 0.7, 0.9], [0.03]])
        self.assertEqual(found["pause_s"], {"p50": 0.7, "max": 0.9,
                                            "waited": 3, "publishers": 13})
        self.assertTrue(found["ok"])
        self.check("cluster-kill", found, "0.70 | -", "0.90 | -")
        never = bench_cluster.summed_up([[0.02, bench_cluster.WATCH_S + 1]])
        self.assertFalse(never["ok"])
        self.check("cluster-kill", never, "13.00 | -")

    def test_a_scaling_figure_is_the_median_of_the_rounds_ratios(self) -> None:
        turns = [{"three": {"cpu_us": three}, "six": {"cpu_us": six}}
                 for three, six in ((100, 50), (200, 30), (40, 36))]
        self.assertEqual(bench_scaling.median_of("six", "cpu_us")({"turns": turns}), 36)
        self.assertEqual(bench_scaling.ratio_of("six", "three", "cpu_us")({"turns": turns}), 0.5)

    def test_a_node_that_receives_copies_and_forwards_none_is_noticed(self) -> None:
        def node(received: int, sent: int) -> dict[str, float]:
            return {bench_scaling.RECEIVED: received, bench_scaling.SENT: sent}
        leader, follower = node(100_000, 100_000), node(200, 200)
        self.assertEqual(bench_scaling.bystander_bytes([leader, follower], 1000), 0.2)
        self.assertEqual(
            bench_scaling.bystander_bytes([leader, follower, node(90_000, 300)], 1000), 90)

    def test_a_leak_of_one_node_shows_among_compactions(self) -> None:
        def growth(leak: float) -> float:
            saw = [min(10 * i, 100 + 10 * (i % 11)) for i in range(100)]
            found = bench_endurance.summed_up(
                [[{"log": x}, {"log": x + leak * i}] for i, x in enumerate(saw)])
            return bench_endurance.growth(found["log"])
        self.assertEqual(growth(0), 1)
        self.assertGreater(growth(1), 1.15)

    def test_a_long_load_ends_when_what_watches_it_fails(self) -> None:
        def watch() -> None:
            raise RunFailed("a node has ended")
        began = time.monotonic()
        with self.assertRaises(RunFailed):
            run_all([["sleep", "60"]], 120, watch)
        self.assertLess(time.monotonic() - began, 30)

    def test_the_load_is_shared_by_three_generators(self):
        self.assertEqual(
            bench_cluster.third("durable --publishers 100 --inflight 20"),
            "durable --publishers 34 --inflight 20")

    def test_generators_side_by_side_are_one(self):
        parts = [{"deliveries": 100 * i, "deliveries_per_s": 10.0 * i,
                  "broker": {"cpu_s": 0.001 * i, "cores": 0.1},
                  "latency_us": {"p50": i, "p99": i, "max": i}, "ok": i != 2}
                 for i in (1, 2, 3)]
        found = bench_cluster.merged(parts)
        self.assertEqual(found["deliveries_per_s"], 60)
        self.assertAlmostEqual(found["broker"]["cpu_us_per_delivery"], 10)
        self.assertEqual(found["latency_us"]["p50"], 2)
        self.assertFalse(found["ok"])


@unittest.skipUnless(os.environ.get("TROUPE_PROGRAM"), "without a broker")
class NodesTest(unittest.TestCase):
    @long_tier
    def test_three_nodes_are_timed(self):
        with tempfile.TemporaryDirectory(prefix="troupe-test-") as name:
            programs = {"troupe": pathlib.Path(os.environ["TROUPE_PROGRAM"]),
                        "folder": pathlib.Path(name), "quick": True}
            timeouts = 'node_timeout = "4s"\nelection_timeout = "500ms"\n'
            with bench_cluster.running(programs, settings=timeouts, wires=True) as nodes:
                ports = nodes.ports
                self.assertEqual(
                    len(bench_clients.hops(ports[0], ports[1], 20)), 20)
                self.assertEqual(
                    len(bench_clients.takeovers(ports, 9)), 9)
                bench_clients.keep_everything(ports[0], "bench/pause/#")
                with bench_clients.Publishers(ports[:2], 16) as them:
                    them.run(1)
                    nodes.cut_off(nodes.all[2].name)
                    found = them.longest_pauses(10)
                    # Whoever had to wait is served again.
                    self.assertLess(max(time.monotonic() - x.acked_at
                                        for x in them.all), 5, found)
                nodes.check()

    @long_tier
    def test_a_small_fleet_resumes_its_sessions_on_edge_nodes(self) -> None:
        program = pathlib.Path(os.environ["TROUPE_PROGRAM"])
        with tempfile.TemporaryDirectory(prefix="troupe-test-") as name:
            programs = {"troupe": program, "bench": program.with_name("troupe-bench"),
                        "folder": pathlib.Path(name), "quick": True, "fleet_rates": (1000, 3000)}
            found = bench_fleet.measure_fleet(bench_fleet.fleet_rows()[0], programs,
                                              ["--warmup", "1", "--duration", "3"])
        self.assertTrue(found["ok"], found)
        self.assertGreater(found["lower"]["log_bytes"], bench_fleet.PAYLOAD_BYTES)
        cost = found["return"]
        self.assertTrue(cost["compaction_us"] < cost["storing_us"] < cost["all_us"], cost)
        self.assertGreater(cost["payment_ms"], 0)
        self.assertAlmostEqual(found["lower"]["deliveries_per_s"], 100, delta=40)
        self.assertAlmostEqual(found["higher"]["deliveries_per_s"], 300, delta=120)
        self.assertGreater(found["peak"]["deliveries_per_s"], 450)

    @long_tier
    def test_every_operation_beside_the_probe_succeeds(self) -> None:
        found = self.measure_fleet_row("waits")
        self.assertTrue(found["ok"], found)

    @long_tier
    def test_the_time_of_a_command_and_a_return_is_divided_among_the_threads(self) -> None:
        found = self.measure_fleet_row("threads")
        for cost in (found["command"], found["return"]):
            self.assertTrue(0 < cost["busiest_us"] < cost["all_us"], cost)
            self.assertGreater(cost["by_name"]["state reader"], 0)

    def measure_fleet_row(self, name: str) -> dict:
        row, = (x for x in bench_fleet.fleet_rows() if x.name == name)
        program = pathlib.Path(os.environ["TROUPE_PROGRAM"])
        with tempfile.TemporaryDirectory(prefix="troupe-test-") as folder:
            return row.measure(row, {"troupe": program, "bench": program.with_name("troupe-bench"),
                                     "folder": pathlib.Path(folder), "sessions": 2_000,
                                     "nodes": 3}, [])


if __name__ == "__main__":
    unittest.main()

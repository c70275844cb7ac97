#!/usr/bin/env python3
"""Runs the loads of a fleet against Mosquitto and faulty brokers, and checks their figures.

usage: traffic_test.py PATH/TO/bench/scripts PATH/TO/troupe-bench [unittest arguments]
"""

import json
import math
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock

from scripts.free_ports import free_port
from tests.bench.faulty_broker import FaultyBroker
from tests.bench.mosquitto import Mosquitto
from tests.support.paths import ROOT

SCRIPTS, GENERATOR = pathlib.Path(sys.argv.pop(1)), pathlib.Path(sys.argv.pop(1))
sys.path.insert(0, str(SCRIPTS))
import bench_sizing  # noqa: E402
from bench_nodes import delay_line  # noqa: E402
from bench_rows import RUNNING  # noqa: E402
from bench_traffic import Target, Testbed, growth, measure_arrivals  # noqa: E402
from bench_traffic_rows import FLOOD_FIGURES, traffic_rows  # noqa: E402

SHORT = "--warmup 0 --duration 0.3"


def generate(load, *ports):
    done = subprocess.run([GENERATOR, *load.split(), "--json", "--ports",
                           ",".join(map(str, ports))], capture_output=True, text=True, timeout=120)
    assert done.returncode in (0, 1), done.stderr
    found = json.loads(done.stdout)
    assert found["ok"] == (done.returncode == 0), found
    return found


def bench(*arguments):
    return subprocess.run([sys.executable, SCRIPTS / "bench.py", "--bin", GENERATOR.parent,
                           *map(str, arguments)], capture_output=True, text=True, timeout=120)


class MosquittoTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.second_port = free_port()
        cls.broker = Mosquitto("allow_anonymous true", f"listener {cls.second_port} 127.0.0.1",
                               ports=[cls.second_port])
        cls.addClassCleanup(cls.broker.close)
        cls.ports = cls.broker.port, cls.second_port

    def test_every_message_of_a_paced_load_arrives(self):
        for load in ("uplink -n 7", "uplink -n 7 --qos 0", "uplink -n 7 --qos 2 --version 5",
                     "uplink -n 2 --payload 200000 --keep-alive 60", "commands -n 9",
                     "commands -n 9 --exact --version 5", "uplink -n 7 --members-away"):
            with self.subTest(load):
                found = generate(f"{load} --rate 100 {SHORT} --drain 30", *self.ports)
                self.assertTrue(found["ok"], found)
                self.assertEqual(found["whole_run"]["delivered"], 30)

    def test_each_rate_of_the_input_gets_a_window(self):
        done = subprocess.run(
            [GENERATOR, *f"idle -n 7 --qos 1 --settle 0 --rates-on-input {SHORT}".split(),
             "--port", str(self.broker.port)],
            input="100\n500\n500 0.1\nfast\n", capture_output=True, text=True, timeout=120)
        windows = [json.loads(line.partition(": window ")[2])
                   for line in done.stderr.splitlines() if ": window " in line]
        self.assertEqual([(x["latency_us"]["count"], x["lost"]) for x in windows],
                         [(30, 0), (150, 0), (50, 0)])
        self.assertIn("not fast", done.stderr)

    def test_a_session_that_was_not_kept_is_missed(self):
        devices = "arrive -n 5 --settle 0 --client-prefix returning"
        for options, absent in (("--keep", 0), ("--returning --shift 1", 0), ("--returning", 5)):
            found = generate(f"{devices} {options}", *self.ports)
            self.assertEqual((found["sessions_absent"], found["ok"]), (absent, not absent))
            self.assertEqual(found["latency_us"]["count"], 5)

    def test_a_running_broker_is_measured_and_gets_a_column(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        done = bench("--ports", ",".join(map(str, self.ports)), "--pids", self.broker.process.pid,
                     "--without", "troupe", "--other-name", "Broker 1.2", "--quick",
                     "--only", "arrive-again", "--output", folder)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("| load | figure | Troupe | Broker 1.2 |", done.stdout)
        self.assertRegex(done.stdout, r"\| return to another node \| CPU [^|]* \| - \| [1-9]")
        self.assertEqual([x.name for x in folder.iterdir()], ["benchmarks.json"])

    def test_bad_options_are_refused(self):
        port, pid = ["--ports", self.broker.port], ["--pids", self.broker.process.pid]
        for arguments, message in (
                (port, "must be given together"),
                (["--ports", "1883,x", *pid], "--ports must be numbers from 1 to 65535"),
                (["--ports", free_port(), *pid], "nothing listens on that port"),
                ([*port, "--pids", 1 << 30], "there is no such process"),
                ([*port, "--pids", "7,7"], "names a number twice"),
                (["durable", *port, *pid], "--ports runs only the rows of traffic"),
                (["--flood-seconds", 0], "--flood-seconds must be above 0"),
                (["fleet", "--fleet-rates", 500, 100], "--fleet-rates must be two rising")):
            with self.subTest(arguments):
                done = bench(*arguments)
                self.assertEqual(done.returncode, 2)
                self.assertIn(message, done.stderr)


class FaultsTest(unittest.TestCase):
    def run_with(self, fault, load="--rate 100"):
        with FaultyBroker(fault, suback_qos=0) as broker:
            return generate(f"uplink -n 1 --members 1 --qos 0 --keep --drain 2 {SHORT} {load}",
                            broker.port)

    def test_a_lost_and_a_doubled_message_do_not_cancel_out(self):
        found = self.run_with(lambda n, packet: [packet] * {3: 0, 5: 2}.get(n, 1))
        self.assertEqual((found["lost"] > 0, found["duplicates"], found["ok"]), (True, 1, False))

    def test_a_closed_loop_waits_for_deliveries(self):
        found = self.run_with(lambda n, packet: [], "--undelivered 4")
        self.assertEqual((found["whole_run"]["published"], found["lost"]), (4, 4))


class DelayLineTest(unittest.TestCase):
    def test_each_direction_takes_half_of_the_round_trip_and_the_end_follows_the_bytes(self):
        server = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        port, = self.enterContext(delay_line({"bench": GENERATOR, "realtime": False}, 40_000,
                                             [server.getsockname()[1]]))
        near = self.enterContext(socket.create_connection(("127.0.0.1", port)))
        far = self.enterContext(server.accept()[0])
        for sender, receiver in ((near, far), (far, near)):
            began = time.monotonic()
            sender.sendall(b"x")
            self.assertEqual(receiver.recv(1), b"x")
            self.assertGreaterEqual(time.monotonic() - began, 0.02)
        data = bytes(range(251)) * 12_000
        near.sendall(data)
        near.close()
        self.assertTrue(far.recv(len(data) + 1, socket.MSG_WAITALL) == data)


class TestbedTest(unittest.TestCase):
    def test_a_load_waits_for_the_other_broker_even_if_one_of_its_nodes_has_ended(self):
        idle, busy, ended = 1, 2, 3
        readings = [0, 1, 1, 2, 2, 2]

        def cpu_seconds(pid):
            if pid == ended:
                raise FileNotFoundError
            return readings.pop(0) if pid == busy else 0

        bed = Testbed({"bench": GENERATOR, RUNNING: Target((), (ended, busy))}, 1, 1)
        target = Target((), (idle,))
        bed.deployments["troupe"] = mock.Mock(target=target)
        with mock.patch.multiple("bench_traffic", cpu_seconds=cpu_seconds,
                                 run_load=lambda *_: {"unread": len(readings)}):
            self.assertEqual(bed.run(target, ["arrive"]), {"unread": 0})

    def test_devices_arrive_for_the_whole_duration_and_the_median_wave_counts(self):
        bed = mock.MagicMock()
        bed.run.side_effect = [{"elapsed_s": 4, "broker": {"cpu_us_per_operation": x}, "ok": x < 9}
                               for x in (9, 1, 5, 2)]
        found = measure_arrivals(traffic_rows()[0], {"testbed": bed, "broker": "", "quick": False},
                                 ["--warmup", "2.5", "--duration", "10"])
        self.assertEqual((found["broker"]["cpu_us_per_operation"], found["ok"]), (5, False))
        self.assertEqual(len({x.args[1][-1] for x in bed.run.call_args_list}), 3)


class FiguresTest(unittest.TestCase):
    def test_a_counter_grows_across_a_restart_and_is_unknown_without_metrics(self):
        self.assertEqual(growth([{"x": 5}, {"x": 9}], [{"x": 7}, {"x": 3}], "x"), 5)
        self.assertTrue(math.isnan(growth([{"x": 5}], [], "x")))

    def test_a_starved_consumer_and_a_probe_without_an_answer_break_their_limits(self):
        found = {"disconnects": 0, "elections": 0, "feed_gaps": 0, "lost": 0,
                 "peak_resident_bytes": [2e8, 5e9], "acknowledged_per_s": 129_000,
                 "operations_per_s": 144, "steady_per_s": 20_000,
                 "probe_latency_us": {"count": 0, "p99": 0}}
        self.assertEqual(
            [x.title for x in FLOOD_FIGURES if not x.is_within_limit(x.read(found))],
            ["peak memory of a node, MB", "deliveries per acknowledgement",
             "deliveries relative to the steady rate", "p99 PUBACK of a probe, ms"])


class SizingTest(unittest.TestCase):
    COSTS = {"lower_deliveries_per_s": 1000, "lower_storing_us": 700, "lower_edge_us": 140,
             "higher_deliveries_per_s": 10_000, "higher_storing_us": 140, "higher_edge_us": 71,
             "peak_busiest_us": 35,
             "storing_disk_mb": 1200, "return_us": 500, "returns_per_s": 2000,
             "tcp_bytes": 2000, "tls_bytes": 17_000, "filter_bytes": 40, "tls_us": 700,
             "storing_mb": 500, "storing_connection_bytes": 500, "edge_mb": 150,
             "edge_connection_bytes": 5000, "message_log_bytes": 400}

    def test_the_table_follows_from_the_costs(self):
        text = bench_sizing.render_sizing(self.COSTS)
        for line in ("| Devices | 100,000 | 500,000 | 2,000,000 | 20,000,000 |",
                     "| Storing node: memory, GB | 1.4 | 5.7 | 8.9 | 4.5 |",
                     "| Storing node: disk for devices, GB | 0.06 | 0.3 | 0.6 | 4 |",
                     "| Storing node: cores | 0.68 | 1.4 | 2.2 | 9.2 |",
                     "| Storing node: log writes, MB/s | 0.73 | 3.7 | 7.3 | 49 |",
                     "| Edge node: memory, GB | - | - | - | 21 |",
                     "| Edge node: cores | - | - | - | 2 |",
                     "core-seconds of all nodes | 120 | 600 | 2,400 | 24,000 |",
                     "seconds with 8 cores per node | 5 | 25 | 50 | 100 |",
                     "| 4 cores, 8 GB | 4 cores, 16 GB | 4 cores, 32 GB | 16 cores, 32 GB |",
                     "without TLS | 50 | 250 | 1,000 | 10,000 |",
                     "argon2id: further seconds | 2,200 | 11,000 | 18,000 | 47,000 |"):
            self.assertIn(line, text)

    def test_one_shard_is_planned_for_as_many_devices_as_its_leader_serves(self):
        for busiest_us, shards, limit in ((35, "1 | 16", "20,000 messages a second, or 1,000,000"),
                                          (14, "1 | 1", "50,000 messages a second, or 2,000,000")):
            text = bench_sizing.render_sizing({**self.COSTS, "peak_busiest_us": busiest_us})
            self.assertIn(f"| Shards | 1 | {shards} | 64 |", text)
            self.assertIn(f"One shard serves {limit} of these devices.", text)

    def test_the_page_for_planning_has_the_published_limits_of_one_shard(self):
        docs = ROOT / "docs"
        rate, devices = re.search(r"One shard serves (\S+) messages a second, or (\S+) of",
                                  (docs / "reference/benchmarks.md").read_text()).groups()
        for page in ("cluster.md", "cluster.zh-CN.md"):
            self.assertRegex((docs / "operating" / page).read_text(), f" {devices} .* {rate} ")


if __name__ == "__main__":
    unittest.main()

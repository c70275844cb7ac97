#!/usr/bin/env python3
"""Runs `./dev bench --other` with Debian's Mosquitto as the other broker.

usage: other_test.py PATH/TO/bench/scripts [unittest arguments]
The environment variable TROUPE_PROGRAM names the broker, beside which troupe-bench lies.
"""

import getpass
import json
import os
import pathlib
import shlex
import socket
import subprocess
import sys
import tempfile
import unittest

from scripts.free_ports import free_port
from tests.bench.mosquitto import MOSQUITTO

SCRIPTS = pathlib.Path(sys.argv.pop(1))
sys.path.insert(0, str(SCRIPTS))
import bench_brokers  # noqa: E402
import bench_other  # noqa: E402
import bench_rows  # noqa: E402

TROUPE = pathlib.Path(os.environ["TROUPE_PROGRAM"])


def bench(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, str(SCRIPTS / "bench.py"), "--bin", str(TROUPE.parent), *arguments],
        capture_output=True, text=True, timeout=120)


class OtherBrokerTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.port = free_port()
        config = self.folder / "a broker.conf"
        config.write_text(f"user {getpass.getuser()}\nallow_anonymous true\nlog_dest none\n"
                          f"listener {self.port} 127.0.0.1\n")
        self.command = shlex.join([str(MOSQUITTO), "-c", str(config)])
        self.options = ["--other", self.command, "--other-port", str(self.port)]

    def test_both_brokers_are_measured_and_compared(self) -> None:
        output = self.folder / "output"
        done = bench(*self.options, "--quick", "--rounds", "1", "--only", "pairs-64-q1",
                     "--output", str(output))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("| load | figure | Troupe | mosquitto | Troupe / mosquitto |", done.stdout)
        self.assertEqual([file.name for file in output.iterdir()], ["comparison.json"])
        stored = json.loads((output / "comparison.json").read_text())
        self.assertEqual(stored["machine"]["other broker"], self.command)
        rounds = stored["rows"]["pairs-64-q1"]["rounds"]
        ours, theirs = (bench_rows.per_cpu(rounds[name][0]) for name in ("troupe", "other"))
        ratio = float(done.stdout.splitlines()[-1].split("|")[-2].strip(" x"))
        self.assertAlmostEqual(ratio, ours / theirs, delta=0.051)

    def test_each_broker_runs_on_the_same_single_core(self) -> None:
        other = bench_other.other_broker(self.command, self.port)
        row = bench_other.rows_beside_other(bench_rows.rows())[0]
        programs = {"troupe": TROUPE, "other": other, "folder": None, "certs": None}
        for which in row.brokers:
            with self.subTest(which), bench_brokers.broker(which, row, programs) as (_, pid):
                self.assertEqual(os.sched_getaffinity(pid), {other.broker_core})
        if len(os.sched_getaffinity(0)) > 1:
            self.assertNotIn(other.broker_core, other.generator_cores)

    def test_a_port_in_use_is_refused(self) -> None:
        with socket.create_server(("127.0.0.1", self.port)):
            done = bench(*self.options)
        self.assertEqual(done.returncode, 2)
        self.assertIn(f"port {self.port} of --other-port is not free", done.stderr)

    def test_closed_connections_of_the_last_round_do_not_occupy_the_port(self) -> None:
        with socket.socket() as server:  # without SO_REUSEADDR
            server.bind(("127.0.0.1", self.port))
            server.listen()
            with socket.create_connection(("127.0.0.1", self.port)) as client:
                server.accept()[0].close()
                self.assertEqual(client.recv(1), b"")
        self.assertIsNone(bench_other.other_broker(self.command, self.port).port_problem())

    def test_a_broker_that_exits_is_reported_with_its_output(self) -> None:
        done = bench("--other", "sh -c 'echo $((6 * 7)) problems; exit 1'",
                     "--other-port", str(self.port), "--without", "troupe", "--only", "connect")
        self.assertEqual(done.returncode, 1)
        self.assertIn("did not start:\n42 problems", done.stderr)

    def test_bad_options_are_refused(self) -> None:
        port = ["--other-port", str(self.port)]
        for arguments, message in (
                (["--other", self.command], "must be given together"),
                (port, "must be given together"),
                (["--other", self.command, "--other-port", "70000"], "from 1 to 65535"),
                ([*self.options, "--other-tls-port", "0"], "--other-tls-port must be from 1"),
                ([*self.options, "--seconds", "0"], "--seconds must be above 0"),
                ([*self.options, "--old", str(self.folder)], "not an executable program"),
                (["--other", "", *port], "--other is empty"),
                (["--other", "broker 'open", *port], "not a valid command line"),
                (["--other", str(self.folder / "none"), *port], "not an executable program"),
                (["durable", *self.options], "--other runs only the main rows")):
            with self.subTest(arguments):
                done = bench(*arguments)
                self.assertEqual(done.returncode, 2)
                self.assertIn(message, done.stderr)


if __name__ == "__main__":
    unittest.main()

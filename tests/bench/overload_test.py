#!/usr/bin/env python3
"""Floods slow their publishers down, and leave all other clients alone.

usage: overload_test.py PATH/TO/bench/scripts [unittest arguments]
The environment variable TROUPE_PROGRAM names the broker, beside which troupe-bench lies.
"""

import dataclasses
import os
import pathlib
import sys
import tempfile
import unittest

from tests.support.broker import PROGRAM, Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.tiers import long_tier

sys.path.insert(0, sys.argv.pop(1))
from bench_rows import TROUPE  # noqa: E402
from bench_traffic import Target, Testbed, growth, run_load  # noqa: E402
from bench_traffic_rows import traffic_rows  # noqa: E402
from broker_metrics import MetricsHistory, read_series  # noqa: E402

GENERATOR = pathlib.Path(PROGRAM).with_name("troupe-bench")
IS_SANITIZED = os.environ.get("TROUPE_TEST_SANITIZED") == "1"
SMALL_BUDGET = "overload.max_inflight_bytes=2MB"
SLOWED = "troupe_publishers_slowed_total"
WAITING = "troupe_publishers_waiting"
ALARM = 'troupe_alarm_active{name="publishers_slowed"}'
with_raft = unittest.skipUnless(os.environ.get("TROUPE_TEST_RAFT") == "1", "needs TROUPE_RAFT")


class ShortFloods:
    """What holds on a machine of any speed."""

    def flood(self, load):
        target = Target(*(tuple(getattr(x, name) for x in self.nodes)
                          for name in ("port", "pid", "http_port")))
        before = target.metrics()
        found = run_load(GENERATOR, target, [
            "uplink", *load.split(), "--idle", "30", "--probes", "3", "--warmup", "0",
            "--duration", "1", "--drain", "60", "--timeout", "60"])
        self.assertTrue(found["ok"], found)
        self.assertEqual(found["whole_run"]["delivered"], found["whole_run"]["published"])
        self.assertGreater(growth(before, target.metrics(), SLOWED), 0)
        return found

    def test_a_flood_of_small_messages_is_slowed_and_loses_nothing(self):
        self.flood("--devices 600")

    def test_a_flood_of_pictures_is_slowed_and_takes_little_memory(self):
        before = [x.resident() for x in self.nodes]
        found = self.flood("--devices 100 --payload 200000")  # 400 MB may be in flight.
        # A fast machine also fills the caches of both databases with acknowledged pictures.
        cached = 2 * 200_000 * found["acknowledged_per_s"] * found["elapsed_s"]
        for idle, peak in zip(before, found["peak_resident_bytes"]):
            self.assertTrue(IS_SANITIZED or peak - idle < 200e6 + cached, found)

    def test_messages_for_an_absent_and_a_stuck_consumer_wait_on_disk(self):
        first, last = self.nodes[0].port, self.nodes[-1].port
        with Client(last).connect("absent", clean=False, expiry=600) as absent:
            absent.subscribe("$share/absent/waiting/#", 1)
        sent = [(f"waiting/{i}", bytes([i]) * 200_000) for i in range(50)]  # five budgets
        with Client(last).connect("stuck", clean=False, keep_alive=0, expiry=600) as stuck, \
                Client(first).connect("camera", keep_alive=0) as camera:
            stuck.subscribe("$share/stuck/waiting/#", 1)
            for topic, payload in sent:
                self.assertEqual(camera.publish_acked(topic, payload), 0)
            self.assertTrue(set(stuck.take(len(sent))) == set(sent))
        with Client(first).connect("absent", clean=False, expiry=600) as absent:
            self.assertTrue(set(absent.take(len(sent))) == set(sent))


class ShortOnOneNodeTest(ShortFloods, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = [cls.enterClassContext(Broker(SMALL_BUDGET, http=True))]


@long_tier  # On a loaded machine, a starved node misses a part of a feed.
@with_raft
class ShortOnThreeNodesTest(ShortFloods, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(
            Cluster(SMALL_BUDGET, TOLERATE_SLOW_DISKS, TOLERATE_STALLS, http=True)).nodes


class FullFloods:
    """The loads and targets of `./dev bench traffic`, with default settings."""

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        cls.programs = {TROUPE: pathlib.Path(PROGRAM), "bench": GENERATOR, "broker": TROUPE,
                        "folder": pathlib.Path(folder), "certs": None, "quick": False}
        cls.bed = cls.enterClassContext(Testbed(cls.programs, cls.node_count, 60))
        cls.programs["testbed"] = cls.bed
        cls.rows = {x.name: x for x in traffic_rows()}

    def measure(self, name, seconds, options=""):
        row = self.rows[name]
        row = dataclasses.replace(row, command=f"{row.command} {options}".strip())
        self.bed.flood_seconds = seconds
        found = row.measure(row, self.programs, ["--warmup", "2", "--duration", str(seconds)])
        print(name, options, {x.title: round(x.read(found), 2) for x in row.figures}, flush=True)
        self.assertTrue(found["ok"], found)
        return found

    def check_floods(self, kind):
        self.measure(f"steady-{kind}", 8)
        port = self.bed.deployments[TROUPE].target.metrics_ports[0]
        with MetricsHistory(port, 2, read_series) as seen:
            found = self.measure(f"flood-{kind}", 60)
        for series in (WAITING, ALARM):
            with self.subTest(series):
                self.assertTrue(any(page.get(series) for _, page in seen.samples))
        for figure in self.rows[f"flood-{kind}"].figures:
            with self.subTest(figure.title):
                self.assertTrue(figure.is_within_limit(figure.read(found)), found)
        tenfold = self.measure(f"tenfold-{kind}", 20)
        self.assertLess(max(tenfold["peak_resident_bytes"]), 1e9)
        self.assertEqual((tenfold["elections"], tenfold["feed_gaps"]), (0, 0))

    def test_a_flood_of_small_messages_meets_its_targets(self):
        self.check_floods("uplink")

    def test_a_flood_of_pictures_meets_its_targets(self):
        self.check_floods("pictures")

    def test_slow_or_absent_consumers_do_not_slow_publishers(self):
        usual = self.measure("flood-uplink", 5)["acknowledged_per_s"]
        for option in ("--members-away", "--member-pause 0.5"):
            with self.subTest(option):
                found = self.measure("flood-uplink", 5, option)
                self.assertGreater(found["acknowledged_per_s"], 0.7 * usual)


@long_tier
class FullOnOneNodeTest(FullFloods, unittest.TestCase):
    node_count = 1


@long_tier
@with_raft
class FullOnThreeNodesTest(FullFloods, unittest.TestCase):
    node_count = 3


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Thousands of sessions have expired during a stop, and nobody waits for their removal."""

import pathlib
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import Cluster
from tests.support.disk_faults import CLOCK_AHEAD_S, DiskFaults
from tests.support.packets import SUBACK, subscribe_packet
from tests.support.tiers import long_tier
from tests.support.waiting import wait_until

SESSIONS = 4_000
EXPIRY_S = 3_600
SETTINGS = ("durability.max_clock_jump=infinity",)
#: Each of the 32 steps takes three commits and a rest, so all take about ten seconds.
SYNC_MS = 40


def leave_session(port, number):
    with Client(port).connect(f"atm-{number}", expiry=EXPIRY_S) as client:
        filters = [f"cmd/{number}/#", f"config/{number}", "all"]
        client.send_data(b"".join(subscribe_packet(5, x, 1, i + 1) for i, x in enumerate(filters)))
        for _ in filters:
            client.expect(SUBACK)
        client.send(0xE0)
        assert client.receive() is None


def leave_sessions(port):
    with ThreadPoolExecutor(32) as pool:
        list(pool.map(lambda number: leave_session(port, number), range(SESSIONS - 1)))
    leave_session(port, SESSIONS - 1)  # It expires last.


class MassExpiryTest(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.faults = DiskFaults(self.home / "faults")
        self.addCleanup(self.faults.close)

    def let_sessions_expire(self):
        self.faults.set(CLOCK_AHEAD_S, 2 * EXPIRY_S)
        self.faults.delay_syncs(SYNC_MS)

    def check_that_nobody_waits(self, node):
        def sessions():
            return node.metric("troupe_sessions_offline_count")

        wait_until(sessions, "the node was ready only after all sessions had been removed")
        with Client(node.port).connect(f"atm-{SESSIONS - 1}", clean=False, expiry=60) as last:
            self.assertFalse(last.session_present)
            last.subscribe("late", 1)
            self.assertEqual(0, last.publish_acked("$delayed/1/late", b"punctual"))
            self.assertEqual([("late", b"punctual")], last.take(1))
            self.assertGreater(sessions(), 0, "the delayed message waited for the expiries")
            self.faults.heal()
            wait_until(lambda: sessions() == 0, "expired sessions remain")

    def test_on_a_single_node(self):
        def start():
            return Broker(*SETTINGS, data_dir=self.home / "data", http=True, env=self.faults.env)

        with start() as broker:
            leave_sessions(broker.port)
        self.let_sessions_expire()
        with start() as broker:
            self.check_that_nobody_waits(broker)

    @long_tier
    def test_in_a_cluster(self):
        with Cluster(*SETTINGS, http=True) as cluster:
            leave_sessions(cluster.nodes[0].port)
            for node in cluster.nodes:
                node.end()
            self.let_sessions_expire()
            for node in cluster.nodes:
                node.start(env=self.faults.env)
            for node in cluster.nodes:
                node.wait_until_ready()
            self.check_that_nobody_waits(cluster.nodes[1])
            verified = cluster.nodes[0].ctl("cluster", "verify")
            self.assertEqual(0, verified.returncode, verified.stdout + verified.stderr)


if __name__ == "__main__":
    unittest.main()

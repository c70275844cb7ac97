#!/usr/bin/env python3
"""A node is killed or paused in the middle of a drain, under QoS 2 traffic.

usage: drain_faults_test.py [TEST...]
"""

import signal
import unittest
from typing import Any

from tests.support.cluster import Cluster
from tests.support.fleet import Fleet
from tests.support.waiting import eventually

CLIENTS = 150


class InterruptedDrains(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster("cluster.drain_wait=0s"))
        self.a, self.b, self.c = self.cluster.nodes
        self.fleet = self.enterContext(Fleet([self.cluster.port], CLIENTS, CLIENTS))
        # At this rate, the drain lasts until the test raises it.
        self.a.ask("cluster", "drain", "--rate", "1")
        eventually(lambda: self.drain_status()["moved"] >= 2)

    def drain_status(self) -> Any:
        return next(x for x in self.a.ask("cluster", "progress")["nodes"] if x["node"] == "a")

    def finish_drain(self) -> None:
        self.a.ask("cluster", "drain", "--rate", "100")
        eventually(lambda: self.drain_status()["state"] == "drained", self.cluster.log)

    def check_recovery(self) -> None:
        eventually(lambda: self.drain_status()["safe_to_stop"], self.cluster.log)
        self.fleet.wait_until_connected()
        self.fleet.finish()

    def test_the_draining_node_is_killed_and_serves_again_after_its_restart(self) -> None:
        self.a.ask("cluster", "drain", "--rate", "20")
        self.a.kill()
        self.a.restart()
        self.assertEqual("idle", self.drain_status()["state"])
        self.fleet.wait_until_connected()
        self.fleet.finish()

    def test_a_drain_ends_although_a_receiving_node_is_killed(self) -> None:
        self.b.kill()
        self.finish_drain()
        self.assertFalse(self.drain_status()["safe_to_stop"])
        self.b.restart()
        self.check_recovery()

    def test_a_drain_ends_although_a_receiving_node_is_paused(self) -> None:
        self.b.process.send_signal(signal.SIGSTOP)
        self.finish_drain()
        self.b.process.send_signal(signal.SIGCONT)
        self.check_recovery()


if __name__ == "__main__":
    unittest.main(verbosity=2)

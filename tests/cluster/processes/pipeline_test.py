#!/usr/bin/env python3
"""Over a slow link, a node has several entries of a shard in flight."""

import statistics
import threading
import time
import unittest

from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS
from tests.support.faulty_cluster import FaultyCluster
from tests.support.packets import PUBACK, publish_packet

DELAY = 0.1  # in each direction


class Pipeline(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(FaultyCluster(
            TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "shards.count=1", "shards.batch_interval=0ms",
            edges=1, proxied="d"))
        edge = self.cluster.edges[0]
        self.ledger = self.enterContext(Client(edge.port)).connect("ledger", False, expiry=600)
        self.ledger.subscribe("payments", 1)
        self.atm = self.enterContext(Client(edge.port)).connect("atm")
        self.atm.publish_acked("payments", b"0")
        self.cluster.set_line(edge, delay=DELAY)

    def pay(self, numbers, meanwhile=lambda number: None):
        """Returns the seconds until each PUBACK."""
        sent = []

        def send():
            for number in numbers:
                sent.append(time.monotonic())
                self.atm.send_data(publish_packet(5, "payments", b"%d" % number, 1, number))
                meanwhile(number)
                time.sleep(DELAY / 2)
        sender = threading.Thread(target=send)
        sender.start()
        self.addCleanup(sender.join)
        took = []
        for i in range(len(numbers)):
            self.atm.expect(PUBACK)
            took.append(time.monotonic() - sent[i])
        return took

    def test_payments_wait_for_one_round_trip_and_keep_their_order_under_a_new_leader(self):
        took = self.pay(range(1, 31))
        # With one entry at a time, a message waits half a round trip for the one before it.
        self.assertLess(statistics.median(took), min(took) + DELAY / 2, took)
        leader = self.cluster.node(self.cluster.leaders()[0])
        self.pay(range(31, 51), lambda number: number == 40 and leader.kill())
        self.assertEqual(list(range(51)), [int(x[1]) for x in self.ledger.take(51)])

    def test_a_delayed_message_is_published_while_the_shard_is_never_idle(self):
        leader = self.cluster.node(self.cluster.leaders()[0])
        for faults in self.cluster.faults.values():
            faults.delay_syncs(int(DELAY * 1000))
        self.atm = self.enterContext(Client(leader.port)).connect("local")
        self.atm.publish_acked("$delayed/1/payments", b"late")
        self.pay(range(1, 61))
        self.assertLess(self.ledger.take(62).index(("payments", b"late")), 55)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""From its first live message on, a durable subscription has no gap."""

import unittest

from tests.support.backlogs import durable
from tests.support.broker import SIXTEEN_SHARDS
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.first_messages import (NO_RETAINED, has_gap, mixed_qos, numbers_after_subscribe,
                                          some_retained)

DEVICES = 16


class OneShard(unittest.TestCase):
    settings = ()

    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(
            Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, *cls.settings, edges=1)).nodes

    def check(self, name, send, options=1, before=lambda device, topic: None):
        """Each pair of nodes has a publisher and a subscriber."""
        gaps = []
        for i in range(DEVICES):
            # A node logs all topics that differ from many stored ones only in digits.
            topic = f"{name}/{chr(ord('a') + i)}"
            with Client(self.nodes[i // 4].port).connect("") as backend, \
                    durable(self.nodes[i % 4].port, topic) as device:
                before(device, topic)
                got = numbers_after_subscribe(backend, device, topic, send, options)
            gaps += [got] * has_gap(got)
        self.assertEqual([], gaps, f"{len(gaps)} of {DEVICES}")

    def test_with_qos_0_and_1_on_one_topic(self):
        self.check("mixed", mixed_qos)

    def test_with_retained_and_plain_messages(self):
        self.check("retained", some_retained)

    def test_without_retained_messages_for_the_filter(self):
        self.check("unwanted", some_retained, 1 | NO_RETAINED)

    def test_a_subscription_that_is_raised_from_qos_0_goes_on(self):
        self.check("raised", mixed_qos, before=lambda device, topic: device.subscribe(topic, 0))

    def test_an_older_filter_of_the_topic_goes_on(self):
        with self.subTest(qos=1):
            self.check("older", some_retained, before=lambda x, topic: x.subscribe(f"{topic}/#", 1))
        with self.subTest(qos=0):
            self.check("lower", some_retained, before=lambda x, topic: x.subscribe(f"{topic}/#", 0))


class SixteenShards(OneShard):
    settings = (SIXTEEN_SHARDS,)


if __name__ == "__main__":
    unittest.main()

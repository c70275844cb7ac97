#!/usr/bin/env python3
"""The packets of a connection take effect in the order in which they were sent."""

import socket
import struct
import unittest

from tests.support.broker import SIXTEEN_SHARDS
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.packets import PUBLISH, SUBACK, publish_packet, read_publish, subscribe_packet

DURABLE = {"clean": False, "expiry": 3600}
DEVICES = 12


class PacketOrder(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(
            Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, SIXTEEN_SHARDS, edges=1)).nodes

    def connect(self, number, name, **more):
        port = self.nodes[number % len(self.nodes)].port
        return self.enterContext(Client(port)).connect(name, **more)

    def check_first_message(self, device, topic, payload):
        """A marker follows the SUBACK, so a lost message fails the test at once."""
        kind, first, body = device.receive()
        while kind not in (PUBLISH, SUBACK):
            kind, first, body = device.receive()
        device.send_data(publish_packet(5, topic, b"marker", 1, 3))
        while kind != PUBLISH:
            kind, first, body = device.receive()
        self.assertEqual(payload, read_publish(5, first, body).payload, topic)

    def check_requests(self, name, pattern):
        backend = self.connect(0, "")
        backend.subscribe(f"ask/{name}", 1)
        for number in range(DEVICES):
            device, topic = self.connect(number, f"{name}{number}", **DURABLE), f"{name}/{number}"
            device.send_data(subscribe_packet(5, pattern % topic, 1, 1)
                             + publish_packet(5, f"ask/{name}", topic.encode()))
            self.assertEqual([(f"ask/{name}", topic.encode())], backend.take(1))
            self.assertLess(backend.publish_acked(topic, b"answer"), 0x80)
            self.check_first_message(device, topic, b"answer")

    def test_a_device_that_subscribes_and_asks_at_once_gets_the_answer(self):
        self.check_requests("exact", "%s")

    def test_the_answer_also_finds_a_wildcard_filter(self):
        self.check_requests("wild", "%s/#")

    def test_the_answer_also_finds_a_shared_subscription(self):
        self.check_requests("shared", "$share/g/%s")

    def test_a_client_gets_its_own_message_behind_its_subscribe(self):
        for number in range(DEVICES):
            device, topic = self.connect(number, f"own{number}", **DURABLE), f"own/{number}"
            device.send_data(subscribe_packet(5, topic, 1, 1)
                             + publish_packet(5, topic, b"own", 1, 2))
            self.check_first_message(device, topic, b"own")

    def test_packets_that_wait_survive_a_reset_of_the_connection(self):
        watcher = self.connect(0, "")
        watcher.subscribe("last/#", 1)
        for number in range(DEVICES):
            device = self.connect(number, f"gone{number}", will="last/will", **DURABLE)
            device.send_data(subscribe_packet(5, f"gone/{number}", 1, 1)
                             + publish_packet(5, "last/words", b"bye", 1, 2) + b"\xe0\0")
            device.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            device.socket.close()
            self.assertEqual([("last/words", b"bye")], watcher.take(1))


if __name__ == "__main__":
    unittest.main()

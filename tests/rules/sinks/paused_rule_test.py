"""A rule on a paused node does not republish old messages after its successor's newer ones."""

import time
import unittest

from tests.rules.sinks.queue_source import device
from tests.rules.sinks.rules_case import republish
from tests.rules.sinks.sink import Operator
from tests.rules.sinks.source_suite import paused
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.packets import publish_packet

DOORS = [f"in/{n}" for n in range(16)]


class PausedRule(unittest.TestCase):
    def test_each_topic_ends_with_its_newest_message(self) -> None:
        cluster = self.enterContext(
            Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "shards.count=4", edges=1, http=True))
        cluster.wait_until_placed()
        edge, = cluster.edges
        Operator(edge).expect(201, "POST", "/rules", {
            "sql": 'SELECT * FROM "in/#"',
            "actions": [republish("out/${topic}", payload="${payload}")]})
        reader = self.enterContext(device(edge.port, "reader", "out/#"))
        backend = self.enterContext(Client(edge.port)).connect("backend", keep_alive=0)
        newest: dict[str, bytes] = {}

        def send(command: bytes) -> None:
            backend.send_data(b"".join(publish_packet(5, door, command, 1, n + 1)
                                       for n, door in enumerate(DOORS)))

        def deliver(command: bytes) -> None:
            send(command)
            arrived: set[str] = set()
            while len(arrived) < len(DOORS):
                (topic, payload), = reader.take(1)
                if payload == command:
                    arrived.add(topic)
                if b"lock" in payload:
                    newest[topic] = payload

        for turn, node in enumerate(2 * cluster.storing):
            for _ in range(20):  # The pause is to meet the rule at work.
                time.sleep(0.002)
                send(b"unlock")
            with paused(node):
                deliver(b"lock %d" % turn)
            with Client(node.port).connect("witness") as witness:
                for door in DOORS:
                    witness.publish_acked(f"out/{door}", b"awake")
            deliver(b"marker %d" % turn)
            self.assertEqual({b"lock %d" % turn}, set(newest.values()))


if __name__ == "__main__":
    unittest.main()

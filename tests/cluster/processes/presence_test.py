#!/usr/bin/env python3
"""What subscribers learn about the clients of other nodes, and of a killed node.

usage: presence_test.py [TEST...]
"""

import json
import unittest

from tests.cluster.processes.cluster_case import ClusterCase
from tests.support.broker import SIXTEEN_SHARDS
from tests.support.client import Client
from tests.support.cluster import TOLERATE_STALLS
from tests.support.packets import CONNACK, Will, connect_packet, publish_packet

DEVICES = [f"device{i}" for i in range(60)]


class Wills(ClusterCase):
    # Wills travel to the shards of their topics. Without the second setting, the two
    # surviving nodes refuse new clients if one of them stalls for five seconds.
    settings = (SIXTEEN_SHARDS, TOLERATE_STALLS)

    def test_old_wills_come_before_the_messages_of_new_connections(self) -> None:
        watcher = self.client(0, "watcher")
        watcher.subscribe("state/+")
        for name in DEVICES:
            self.client(2, name, will=Will(f"state/{name}", "offline", qos=1))
        sockets = [self.enterContext(Client(self.ports[i % 2])) for i in range(len(DEVICES))]
        self.nodes[2].kill()
        for name, device in zip(DEVICES, sockets):
            device.send_data(connect_packet(5, name)
                             + publish_packet(5, f"state/{name}", b"online", 1, retain=True))
        for device in sockets:
            self.assertEqual(device.expect(CONNACK)[1], 0)
        last = dict(watcher.take(2 * len(DEVICES)))
        self.assertEqual([topic for topic, state in last.items() if state != b"online"], [])


class Presence(ClusterCase):
    settings = (SIXTEEN_SHARDS,)  # Events travel to the shards of their topics.

    def test_client_events_of_all_nodes_arrive_once(self) -> None:
        watcher = self.client(0, "watcher")
        watcher.socket.settimeout(40)  # A killed node is declared dead after ten seconds.
        watcher.subscribe("$SYS/brokers/c/clients/#")

        def events(count: int) -> dict[str, dict[str, object]]:
            return {topic: json.loads(payload) for topic, payload in watcher.take(count)}

        def topics(event: str) -> set[str]:
            return {f"$SYS/brokers/c/clients/{name}/{event}" for name in DEVICES}

        for name in DEVICES:
            self.client(2, name, user="shop")
        self.assertEqual(set(events(len(DEVICES))), topics("connected"))
        self.nodes[2].kill()
        lost = events(len(DEVICES))
        self.assertEqual(set(lost), topics("disconnected"))
        for topic, event in lost.items():
            self.assertEqual((event["clientid"], event["username"], event["reason"]),
                             (topic.split("/")[4], "shop", "node_down"))
        # The node's restart ends its previous incarnation once more, in every shard.
        self.cluster.start(self.nodes[2])
        for name in DEVICES:
            self.client(2, name, user="shop")
        self.assertEqual(set(events(len(DEVICES))), topics("connected"))

    def test_the_events_of_a_client_that_moves_between_nodes_are_in_order(self) -> None:
        watcher = self.client(0, "watcher")
        watcher.subscribe("$SYS/brokers/+/clients/mover/+")
        moves = 60
        for i in range(moves):
            with Client(self.ports[i % 3]).connect("mover") as mover:
                mover.send(0xE0)
                self.assertIsNone(mover.receive())
        self.assertEqual([topic for topic, _ in watcher.take(2 * moves)],
                         [f"$SYS/brokers/{'abc'[i % 3]}/clients/mover/{event}"
                          for i in range(moves) for event in ("connected", "disconnected")])

    def test_a_shared_subscription_to_one_client_event_gets_it(self) -> None:
        watcher = self.client(0, "watcher")
        topics = [f"$SYS/brokers/a/clients/{name}/connected" for name in DEVICES[:8]]
        for topic in topics:
            watcher.subscribe(f"$share/monitors/{topic}")
        for name in DEVICES[:8]:
            self.client(0, name)
        self.assertCountEqual([topic for topic, _ in watcher.take(len(topics))], topics)


if __name__ == "__main__":
    unittest.main(verbosity=2)

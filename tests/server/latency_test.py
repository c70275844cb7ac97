#!/usr/bin/env python3
"""Operators see the latency and the backlog that clients have."""

import struct
import time
import unittest

from tests.server.faults_case import WithFaults
from tests.support.api import Api, administrator
from tests.support.client import Client
from tests.support.cluster import Cluster
from tests.support.packets import PUBACK, publish_packet
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

SMALL_QUEUE = "mqtt.max_mqueue_len=16"
PAUSE_US = 500_000


def recent(broker):
    return {x["hop"]: x["recent"] for x in broker.ask("hops")
            if "node" not in x or x["node"] == broker.name}


def publish(client, count, topic="queue", payload=b"x", properties=b""):
    """Sends bursts of QoS 1 messages, and waits for their acknowledgements."""
    for first in range(0, count, 20):
        burst = range(first, min(count, first + 20))
        client.send_data(b"".join(
            publish_packet(5, topic, payload, 1, identifier=i + 1, properties=properties)
            for i in burst))
        for _ in burst:
            client.expect(PUBACK)


def take_late(test, broker, subscriber, count):
    """Lets the messages wait, and checks that the broker has measured that."""
    time.sleep(2 * PAUSE_US / 1e6)
    subscriber.take(count)
    subscriber.ping()
    hops = recent(broker)
    for hop in ("whole", "queue"):
        test.assertEqual(count, hops[hop]["count"], hop)
        test.assertGreater(hops[hop]["p50_us"], PAUSE_US, hop)


class OneNode(WithFaults):
    def slow_subscriber(self, topic="queue"):
        made = self.client("slow", expiry=600, receive_maximum=1)
        made.subscribe(topic, 1)
        return made

    def shown(self):
        return self.broker.ask("clients", "show", "slow")

    def test_a_backlog_is_counted_and_is_the_slowest_stage(self):
        self.start(SMALL_QUEUE)
        subscriber = self.slow_subscriber()
        publish(self.client("publisher"), 1_200)
        eventually(lambda: self.shown()["mqueue_len"] == 1_199, self.shown, 10)
        self.assertIn(" 16+ ", self.broker.ctl("clients", "list").stdout)
        take_late(self, self.broker, subscriber, 1_200)
        self.assertIn("The slowest stage is queue.", self.broker.ctl("hops").stdout)
        page = self.broker.get("/metrics")
        self.assertIn('troupe_hop_slowest{hop="queue"} 1\n', page)
        self.assertRegex(page, 'troupe_hop_recent_seconds{hop="whole",percentile="99"} [1-9]')
        for hop in ("acknowledged", "gate", "proposal", "replication"):
            self.assertIn(f'troupe_hop_seconds_count{{hop="{hop}"}} 1200\n', page)
        self.assertEqual(0, self.shown()["mqueue_len"])

    @long_tier
    def test_the_wait_for_a_full_member_counts(self):
        self.start(SMALL_QUEUE, "storage.sweep_interval=1s", "storage.flush_interval=100ms")
        subscriber = self.slow_subscriber("$share/workers/queue")
        publish(self.client("publisher"), 100)
        eventually(lambda: self.shown().get("shared_backlog", 0) > 80, self.shown, 20)
        take_late(self, self.broker, subscriber, 100)

    def test_a_slow_disk_is_named_and_the_gate_is_part_of_a_puback(self):
        self.start("overload.max_inflight_bytes=1MB")
        self.away("away", 600)
        publisher = self.client("publisher")
        self.set_sync_delay(0.1)
        recent(self.broker)  # The fast syncs do not count in the mean of the slow ones.
        publish(publisher, 1)
        self.assertIn("The slowest stage is sync.", self.broker.ctl("hops").stdout)
        publish(publisher, 3, payload=bytes(300_000))
        publisher.ping()
        hops = recent(self.broker)
        self.assertGreater(hops["gate"]["max_us"], 20_000)
        self.assertGreater(hops["acknowledged"]["max_us"], hops["gate"]["max_us"] + 90_000)

    @long_tier
    def test_time_offline_is_no_latency_and_counting_drops_nothing(self):
        self.start()
        self.away("slow", 600)
        publisher = self.client("publisher")
        publish(publisher, 1, properties=struct.pack(">BI", 2, 1))  # expires after a second
        publish(publisher, 1)
        eventually(lambda: self.shown()["mqueue_len"] == 1)
        self.assertEqual(0, self.broker.metric("troupe_delivery_dropped_expired"))
        began = time.monotonic()
        subscriber = self.client("slow", expiry=600)
        subscriber.take(1)
        subscriber.ping()
        whole = recent(self.broker)["whole"]
        self.assertEqual(1, whole["count"])
        self.assertLess(whole["mean_us"], (time.monotonic() - began) * 1e6)


class ThreeNodes(unittest.TestCase):
    @long_tier
    def test_an_edge_node_measures_the_messages_of_another_node(self):
        cluster = self.enterContext(Cluster(SMALL_QUEUE, "shards.count=2", edges=1, http=True))
        first, edge = cluster.nodes[0], cluster.nodes[-1]
        subscriber = self.enterContext(Client(edge.port))
        subscriber.connect("slow", expiry=600, receive_maximum=1).subscribe("queue", 1)
        publish(self.enterContext(Client(first.port)).connect("publisher"), 100)
        eventually(lambda: first.ask("clients", "show", "slow")["mqueue_len"] == 99, patience=20)
        take_late(self, edge, subscriber, 100)
        for hop in ("acknowledged", "proposal", "replication"):
            self.assertEqual(100, recent(first)[hop]["count"], hop)
        api = self.enterContext(Api(first, administrator(first)))
        eventually(lambda: any(x.get("slowest_stage") == "queue" and x["whole_us"] > PAUSE_US
                               for x in api.get("/monitor")), patience=30)


if __name__ == "__main__":
    unittest.main()

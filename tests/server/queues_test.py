#!/usr/bin/env python3
"""No default limit drops a QoS 1 message from a living session or group. The queues are bounded
for the whole node instead, at the expense of those who hold the most."""

import unittest

from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import Cluster
from tests.support.packets import DISCONNECT, PUBACK, PUBLISH, publish_packet
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

KB = 1 << 10
QUOTA_EXCEEDED = 0x97
SMALL_NODE = "overload.node_bytes=4MB"


def publish(client, topic, numbers, size=8):
    """Each payload begins with its number. Returns when all are acknowledged."""
    batch = max(1, min(100, 256 * KB // size))
    for at in range(0, len(numbers), batch):
        part = numbers[at:at + batch]
        client.send_data(b"".join(
            publish_packet(5, topic, (b"%8d" % n).ljust(size), 1, 1 + i)
            for i, n in enumerate(part)))
        for _ in part:
            assert client.expect(PUBACK)[2:3] < b"\x80"


def take(client, count):
    return [int(payload[:8]) for _, payload in client.take(count)]


def reason_of_end(client):
    while (got := client.receive()) and got[0] == PUBLISH:
        pass
    return got[2][0] if got and got[0] == DISCONNECT else None


class Queues(unittest.TestCase):
    def start(self, *settings):
        self.broker = self.enterContext(Broker(*settings, http=True))
        self.publisher = self.connect("publisher")

    def connect(self, name, port=None, **more):
        return self.enterContext(Client(port or self.broker.port)).connect(name, **more)

    def subscriber(self, name, topic, **more):
        """It acknowledges nothing until the test takes its messages."""
        client = self.connect(name, **more)
        client.subscribe(topic, 1)
        return client

    def dropped(self):
        return self.broker.metric("troupe_delivery_dropped_queue_full")

    def ended(self):
        return self.broker.metric("troupe_overload_sessions_ended")


class Defaults(Queues):
    def test_a_clean_session_gets_all_of_a_burst(self):
        self.start()
        slow = self.subscriber("slow", "t")
        publish(self.publisher, "t", range(5_000))
        self.assertEqual(0, self.dropped())
        self.assertEqual(list(range(5_000)), take(slow, 5_000))

    def test_a_clean_session_gets_all_pieces_of_a_file(self):
        self.start()
        screen = self.subscriber("screen", "file", receive_maximum=1)
        publish(self.publisher, "file", range(120), 256 * KB)
        self.assertEqual(0, self.dropped())
        self.assertEqual(list(range(120)), take(screen, 120))

    @long_tier
    def test_a_clean_session_on_a_cluster_gets_all_of_a_burst(self):
        first, second, _ = self.enterContext(Cluster(http=True)).nodes
        slow = self.subscriber("slow", "t", port=second.port)
        publish(self.connect("publisher", first.port), "t", range(2_000))
        self.assertEqual(0, second.metric("troupe_delivery_dropped_queue_full"))
        self.assertEqual(list(range(2_000)), take(slow, 2_000))

    def test_a_group_of_clean_sessions_gets_all_of_a_burst(self):
        self.start()
        leaving, staying = (self.subscriber(x, "$share/g/t") for x in ("leaving", "staying"))
        publish(self.publisher, "t", range(5_000))
        self.assertEqual(0, self.dropped())
        leaving.socket.close()  # Its messages go to a member that is full already.
        self.assertEqual(list(range(5_000)), sorted(take(staying, 5_000)))

    def test_a_member_of_a_hashing_group_gets_all_of_its_topic_in_order(self):
        self.start("mqtt.shared_subscription_strategy=hash_topic")
        member = self.subscriber("member", "$share/g/t")
        publish(self.publisher, "t", range(11_000))
        self.assertEqual(0, self.dropped())
        self.assertEqual(list(range(11_000)), take(member, 11_000))

    def test_qos_0_is_bounded_unless_the_limit_is_infinity(self):
        for settings, kept in (((), 1_000), (("mqtt.max_mqueue_len=infinity",), 1_501)):
            self.start(*settings)
            self.subscriber("slow", "t", receive_maximum=1)
            publish(self.publisher, "t", range(2))  # The second one stops the queue.
            for _ in range(1_500):
                self.publisher.publish("t")
            self.publisher.flush()
            eventually(lambda kept=kept: kept == self.broker.ask(
                "clients", "show", "slow")["mqueue_len"] == 1_501 - self.broker.metric(
                    "troupe_delivery_dropped_qos0_msg"))

    def test_an_explicit_limit_still_drops_the_oldest(self):
        for setting, size, kept in (("mqtt.max_mqueue_len=1000", 8, 1_000),
                                    ("mqtt.max_mqueue_bytes=100KB", 16 * KB, 7)):
            self.start(setting)
            slow = self.subscriber("slow", "t", receive_maximum=1)
            publish(self.publisher, "t", range(1_200), size)
            eventually(lambda kept=kept: self.dropped() == 1_199 - kept)
            self.assertEqual([0, *range(1_200 - kept, 1_200)], take(slow, 1 + kept))

    def test_an_explicit_length_brings_no_limit_of_bytes(self):
        self.start("mqtt.max_mqueue_len=1000")
        screen = self.subscriber("screen", "file", receive_maximum=1)
        publish(self.publisher, "file", range(80), 256 * KB)
        self.assertEqual(0, self.dropped())
        self.assertEqual(list(range(80)), take(screen, 80))


class NodeBound(Queues):
    def test_the_largest_holder_is_ended_loudly_and_a_smaller_one_loses_nothing(self):
        for enabled in ("true", "false"):
            self.start(SMALL_NODE, "node.reactors=2", f"overload.enable={enabled}")
            behind = [self.subscriber(f"behind{i}", "other", receive_maximum=1) for i in range(4)]
            hung = self.subscriber("hung", "t", receive_maximum=1)
            publish(self.publisher, "other", range(1_200), KB)
            publish(self.publisher, "t", range(400), 8 * KB)
            self.assertEqual(QUOTA_EXCEEDED, reason_of_end(hung))
            eventually(lambda: any("overload.session_ended" in x and "hung" in x
                                   for x in self.broker.log().splitlines()))
            eventually(lambda: "queues_full" in [x["name"] for x in self.broker.ask("alarms")])
            for client in behind:
                self.assertEqual(list(range(1_200)), take(client, 1_200))
            self.assertEqual((1, 0), (self.ended(), self.dropped()))
            eventually(lambda: self.broker.metric("troupe_waiting_queue_bytes") == 0)

    def test_100_hung_subscribers_stop_no_publisher(self):
        self.start(SMALL_NODE, "node.reactors=2", "mqtt.max_mqueue_len=infinity")
        hung = [self.subscriber(f"hung{i}", "t", receive_maximum=1) for i in range(100)]
        quick = self.subscriber("quick", "other")
        other = self.connect("other")
        for at in range(0, 5_000, 50):
            publish(self.publisher, "t", range(at, at + 50), KB)
            publish(other, "other", [at], KB)
            self.assertEqual([at], take(quick, 1))
            self.assertEqual(0, self.broker.metric("troupe_overload_slowed"))
        self.assertEqual({QUOTA_EXCEEDED}, {reason_of_end(x) for x in hung})
        self.assertEqual(100, self.ended())
        self.connect("late")

    def test_a_burst_to_a_fleet_ends_nobody(self):
        self.start("overload.node_bytes=1MB")
        fleet = [self.subscriber(f"device{i}", "all", receive_maximum=1) for i in range(100)]
        publish(self.publisher, "all", range(300), KB)
        self.assertEqual(list(range(300)), take(fleet[0], 300))
        self.assertEqual((0, 0), (self.ended(), self.broker.metric("troupe_overload_level")))

    def test_hung_durable_sessions_leave_their_messages_on_the_disk(self):
        for enabled in ("true", "false"):
            self.start(SMALL_NODE, f"overload.enable={enabled}")
            hung = [self.subscriber(f"hung{i}", f"t{i}", expiry=600, receive_maximum=1)
                    for i in range(2)]
            for i in range(2):
                publish(self.publisher, f"t{i}", range(300), 16 * KB)
            self.assertLess(self.broker.metric("troupe_waiting_queue_bytes"), 4_096 * KB)
            for client in hung:
                self.assertEqual(list(range(300)), take(client, 300))
            self.assertEqual(0, self.ended())

    def test_a_durable_session_that_is_disconnected_for_memory_keeps_all(self):
        self.start(SMALL_NODE)
        names = [f"hung{i}" for i in range(6)]
        hung = [self.subscriber(x, x, expiry=600, receive_maximum=1) for x in names]
        for name in names:
            publish(self.publisher, name, range(3), 900 * KB)
        eventually(self.ended)
        for client in hung:
            client.socket.close()
        eventually(lambda: self.broker.metric("troupe_waiting_queue_bytes") == 0)
        for name in names:
            self.assertEqual([0, 1, 2], take(self.connect(name, clean=False, expiry=600), 3))


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""A shared group keeps the order of each topic while its members are slow or full."""

import collections
import concurrent.futures
import select
import signal
import time
import unittest

from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.packets import PUBACK, acknowledgement, publish_packet, read_publish
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, eventually

COUNT = 6_000
HASHED = ("hash_topic", "hash_clientid", "sticky")


def publish(port, count, topics, padding=0):
    with Client(port).connect("publisher") as publisher:
        for first in range(0, count, 50):
            publisher.send_data(b"".join(
                publish_packet(5, f"t/{i % topics}", b"%d" % i + b" " * padding, 1, i % 50 + 1)
                for i in range(first, first + 50)))
            for _ in range(50):
                publisher.expect(PUBACK)


def consume(members, count):
    """The last member reads only while the others have nothing. Returns each one's messages."""
    got = {x: [] for x in members}
    for _ in range(count):
        timeout = 0 if any(x.input for x in members) else PATIENCE
        ready = select.select([x.socket for x in members], [], [], timeout)[0]
        member = next((x for x in members if x.input or x.socket in ready), None)
        assert member, f"only {[len(x) for x in got.values()]} of {count} messages have arrived"
        (topic, payload), = member.take(1)
        got[member].append((topic, int(payload)))
    return list(got.values())


def work(members, seconds, count):
    """Each member needs its `seconds` for a message. Returns each one's messages."""
    got = {x: [] for x in members}
    busy = {}  # when a member has finished, and the packet identifier
    last_progress = time.monotonic()
    while sum(map(len, got.values())) < count:
        now = time.monotonic()
        assert now < last_progress + PATIENCE, [len(x) for x in got.values()]
        for member, needed in zip(members, seconds):
            if member in busy and now >= busy[member][0]:
                member.send_data(acknowledgement(PUBACK, busy.pop(member)[1]))
            if member in busy:
                continue
            if member.input or select.select([member.socket], [], [], 0)[0]:
                _, first, body = member.receive()
                message = read_publish(member.version, first, body)
                got[member].append((message.topic, int(message.payload)))
                busy[member] = (now + needed, message.identifier)
                last_progress = now
        time.sleep(0.001)
    return list(got.values())


class Order(unittest.TestCase):
    def join(self, node, name, expiry=600):
        member = self.enterContext(Client(node.port)).connect(name, clean=False, expiry=expiry)
        if not member.session_present:
            member.subscribe("$share/g/t/+", 1)
        return member

    def check(self, got, count, keeps_member=False, recalled=0):
        self.assertEqual(len({x for one in got for x in one}), count)
        owners = collections.Counter()
        late = 0
        for messages in got:
            newest = {}
            for topic, number in messages:
                late += number < newest.get(topic, 0)
                newest[topic] = max(number, newest.get(topic, 0))
            owners.update(newest.keys())
        self.assertLessEqual(late, recalled, "messages came after a newer one of their topic")
        if keeps_member:
            self.assertEqual(set(owners.values()), {1}, "a topic went to several members")

    def run_group(self, nodes, strategy, expiry=600):
        members = [self.join(x, f"member-{i}", expiry) for i, x in enumerate(nodes)]
        publish(nodes[0].port, COUNT, 12)
        got = consume(members, COUNT)
        # Without a hash, what a silent member's node gives back comes after newer messages.
        recalled = sum(x.metric("troupe_delivery_shared_recalled") for x in set(nodes))
        self.check(got, COUNT, strategy in HASHED, 0 if strategy in HASHED else recalled)
        # No message was passed on by a member.
        self.assertEqual({x.metric("troupe_messages_shared_redelivered") for x in nodes}, {0})

    def test_one_node(self):
        for reactors, strategy, expiry in (
                (1, "round_robin", 600), (3, "round_robin", 600), (1, "hash_clientid", 600),
                (3, "hash_topic", 600), (3, "hash_topic", 0), (3, "sticky", 0)):
            with self.subTest(reactors=reactors, strategy=strategy, expiry=expiry), Broker(
                    f"node.reactors={reactors}", f"mqtt.shared_subscription_strategy={strategy}",
                    http=True) as broker:
                self.run_group([broker] * 2, strategy, expiry)

    def cluster(self, *settings, **shape):
        return self.enterContext(Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "shards.count=4",
                                         "node.reactors=2", *settings, http=True, **shape))

    def test_a_cluster(self):
        a, b, _ = self.cluster().nodes
        self.run_group([a, b, b], "round_robin")

    @long_tier
    def test_a_topic_stays_with_its_member_on_an_edge_node(self):
        cluster = self.cluster("mqtt.shared_subscription_strategy=hash_topic", nodes=4, edges=1)
        self.run_group([cluster.nodes[0], *cluster.edges * 2], "hash_topic")

    def test_a_paused_node_gets_nothing_for_a_member_that_has_moved(self):
        # The node's death would bring the messages back.
        cluster = self.cluster("mqtt.shared_subscription_strategy=hash_topic",
                               "cluster.node_timeout=3m", nodes=4, edges=1)
        home, edge = cluster.nodes[0], cluster.edges[0]
        self.join(edge, "member")
        edge.process.send_signal(signal.SIGSTOP)
        self.addCleanup(edge.process.send_signal, signal.SIGCONT)
        moved = self.join(home, "member")
        self.assertTrue(moved.session_present)
        publish(home.port, 200, 12)
        self.check(consume([moved], 200), 200)

    def run_unequal_members(self, nodes):
        members = [self.join(x, f"member-{i}") for i, x in enumerate(nodes[1:])]
        # The members have to acknowledge meanwhile, however long the publisher needs.
        with concurrent.futures.ThreadPoolExecutor() as pool:
            publisher = pool.submit(publish, nodes[0].port, 600, 3)
            quick, slow = work(members, (0.002, 0.05), 600)
            publisher.result()
        self.check([quick, slow], 600)
        self.assertGreater(len(quick), 2 * len(slow))
        self.assertEqual({x.metric("troupe_delivery_shared_recalled") for x in nodes}, {0})

    def test_a_quick_and_a_slow_member_on_one_node(self):
        with Broker(http=True) as broker:
            self.run_unequal_members([broker] * 3)

    def test_a_quick_and_a_slow_member_on_three_nodes(self):
        self.run_unequal_members(
            self.enterContext(Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, http=True)).nodes)

    def test_a_slow_member_keeps_what_waits_for_its_small_window(self):
        self.run_unequal_members(self.cluster("mqtt.max_inflight=2").nodes)

    def run_backlog(self, node):
        with self.join(node, "member"):
            publish(node.port, 3_000, 2, padding=4_000)
        eventually(lambda: [x["leased"] for x in node.ask("groups", "list")] == [0])
        self.check(consume([self.join(node, "member")], 3_000), 3_000)

    def test_a_full_member_returns_to_a_backlog_on_disk(self):
        with Broker("node.reactors=2", "storage.flush_interval=100ms", "storage.tail=0MB") as node:
            self.run_backlog(node)

    @long_tier
    def test_a_full_member_returns_to_a_backlog_in_a_cluster(self):
        self.run_backlog(self.cluster("storage.flush_interval=100ms", "storage.tail=0MB").nodes[1])


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""A message that keeps ending its receiver's connections becomes a dead letter, and no other."""

import concurrent.futures
import contextlib
import re
import socket
import threading
import time
import unittest

from tests.support.broker import SIXTEEN_SHARDS, Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.packets import (PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, acknowledgement,
                                   publish_packet, read_publish, subscribe_packet)
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

ODD_TOPIC = "plant/sensor-7\r\n"
INNOCENT = [b"%d" % i for i in range(40)]


class Receiver:
    """Reconnects for ever. It hangs up at a poison message, and then loses the acknowledgements
    of the messages that arrived with it."""

    def __init__(self, port, name, topic, qos, expiry=600, lifetime=None):
        """@param lifetime  if set, it hangs up after so many seconds, and acknowledges nothing."""
        self.port, self.name, self.topic, self.qos = port, name, topic, qos
        self.expiry, self.lifetime = expiry, lifetime
        self.is_fixed = False
        self.is_down = False  # It hangs up at every message.
        self.handled = []
        self.connections = 0
        self.stopping = threading.Event()

    def run(self):
        while not self.stopping.wait(0.05):
            with Client(self.port).connect(self.name, clean=False, expiry=self.expiry) as client:
                if not client.session_present:
                    client.send_data(subscribe_packet(5, self.topic, self.qos, 1))
                self.serve(client)

    def serve(self, client):
        began, batch = time.monotonic(), []
        client.socket.settimeout(0.05)
        if client.session_present:
            self.connections += 1
        while not self.stopping.is_set():
            if self.lifetime and time.monotonic() > began + self.lifetime:
                return
            try:
                kind, first, body = client.receive()
            except socket.timeout:
                while batch and not self.lifetime:
                    message = batch.pop(0)
                    client.send_data(acknowledgement(PUBACK if message.qos == 1 else PUBREC,
                                                     message.identifier))
                    if message.payload != b"tick":
                        self.handled.append(message.payload)
                continue
            if kind == PUBREL:
                client.send_data(acknowledgement(PUBCOMP, int.from_bytes(body[:2], "big")))
            elif kind == PUBLISH:
                batch.append(read_publish(5, first, body))
                if self.is_down or (batch[-1].payload == b"poison" and not self.is_fixed):
                    return
            else:  # SUBACK
                self.connections += 1


class Ticker:
    """Publishes the other messages that a receiver has to take between its failures."""

    def __init__(self, port, *topics):
        self.port, self.topics = port, topics
        self.connections = 0
        self.stopping = threading.Event()

    def run(self):
        with Client(self.port).connect("ticker") as client:
            self.connections = 1
            while not self.stopping.wait(0.4):
                for topic in self.topics:
                    client.publish_acked(topic, b"tick")


@contextlib.contextmanager
def running(*receivers):
    with concurrent.futures.ThreadPoolExecutor(len(receivers)) as pool:
        results = [pool.submit(x.run) for x in receivers]
        try:
            eventually(lambda: all(x.connections for x in receivers))
            yield
        finally:
            for x in receivers:
                x.stopping.set()
            for x in results:
                x.result()


def publish(node, topic, *payloads):
    with Client(node.port).connect("publisher") as publisher:
        for number, payload in enumerate(payloads, 1):
            publisher.send_data(publish_packet(5, topic, payload, 2, number))
        for _ in payloads:
            publisher.expect(PUBREC)


def letters(node):
    return {x["queue"]: x["count"] for x in node.ask_whole("dead-letters", "list")["data"]}


def failing(node):
    return {x["name"].partition(":")[2] for x in node.ask("alarms")
            if x["name"].startswith("receiver_failing:")}


def command_for(node, receiver):
    """The words of the command that the receiver's alarm gives, once it is raised."""
    def find():
        return [re.search("`troupe ctl (.*)`", x["message"])[1].split()
                for x in node.ask("alarms") if x["name"] == f"receiver_failing:{receiver}"]
    eventually(find)
    return find()[0]


class Order(unittest.TestCase):
    def after_a_bad_line(self, node, topic):
        """Four connections end at their first message. @returns what the fifth one gets first"""
        def connect():
            return Client(node.port).connect("door", clean=False, expiry=600)

        with connect() as door:
            door.subscribe(topic, 1)
            for name, command in (("first", "unlock"), ("second", "lock")):
                with Client(node.port).connect(name) as backend:
                    backend.publish_acked("door" if "share" in topic else command, command.encode())
            door.expect(PUBLISH)
        for _ in range(3):
            with connect() as door:
                door.expect(PUBLISH)
        with connect() as door:
            return read_publish(5, *door.receive()[1:]).payload

    def test_a_bad_line_turns_no_commands_around(self):
        with Broker() as broker:
            self.assertEqual(self.after_a_bad_line(broker, "+"), b"unlock")

    def test_a_bad_line_keeps_the_order_of_a_groups_topic(self):
        with Broker("mqtt.shared_subscription_strategy=hash_topic") as broker:
            self.assertEqual(self.after_a_bad_line(broker, "$share/g/door"), b"unlock")

    def story(self, node, other):
        """Messages that need a command, and others that become dead letters by themselves."""
        own = [Receiver(node.port, f"own-{qos}", "plant/+", qos) for qos in (1, 2)]
        member = Receiver(node.port, "member", "$share/g/plant/1", 1)
        odd = Receiver(node.port, "odd", "odd/#", 1)
        once = Receiver(node.port, "once", "$share/h/plant/+", 2)
        with running(*own, member, odd, once, Ticker(other.port, "plant/tick", "odd/tick")):
            publish(other, "plant/1", *INNOCENT[:5], b"poison", *INNOCENT[5:])
            publish(other, "odd/" + ODD_TOPIC, b"poison")
            eventually(lambda: letters(other) == {"sessions": 2}, lambda: letters(other))
            blocked = (*own, member)
            eventually(lambda: all(x.handled == INNOCENT[:5] for x in blocked))
            for name in ("own-1", "own-2", member.topic):
                command = command_for(node, name)
                self.assertIn("plant/1", other.ctl(*command).stdout)
                eventually(lambda: name not in failing(node))
                self.assertIn("no receiver is failing", other.ctl(*command).stderr)
            eventually(lambda: all(x.handled == INNOCENT for x in (*blocked, once)),
                       lambda: [x.handled for x in (*blocked, once)])
            eventually(lambda: letters(other) == {"sessions": 4, "group:g": 1})
            shown = other.ask_whole("dead-letters", "show", "sessions")["data"]
            self.assertEqual({x["payload"] for x in shown}, {"poison"})

    def test_a_plain_message_keeps_its_place_until_one_command(self):
        with Broker("node.reactors=2") as broker:
            self.story(broker, broker)

    @long_tier
    def test_the_command_works_on_any_node(self):
        with Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS) as cluster:
            self.story(*cluster.nodes[:2])


class Outage(unittest.TestCase):
    def story(self, node, other):
        """Each kind of receiver has one topic, an odd one, or several."""
        topics = {"one": ["one/1"], "odd": ["odd/💶", "odd/1"], "many": ["many/1", "many/2"]}
        receivers = {}
        for kind in topics:
            for qos in (1, 2):
                receivers[f"{kind}-{qos}"] = Receiver(node.port, f"{kind}-{qos}", f"{kind}/#", qos)
            group = f"$share/books/{kind}/#"
            receivers[group] = Receiver(node.port, f"member-{kind}", group, 1)
        everyone = receivers.values()
        with running(*everyone):
            for x in everyone:
                x.is_down = True
            for kind in topics:
                for number, topic in enumerate(topics[kind]):
                    publish(other, topic, *(b"%d %s" % (number, x) for x in INNOCENT))
            eventually(lambda: all(x.connections > 8 for x in everyone))
            eventually(lambda: failing(node) == set(receivers), lambda: failing(node))
            for x in everyone:
                x.is_down = False
            for x in everyone:
                count = len(topics[x.topic.split("/")[-2]])
                eventually(lambda: len(x.handled) >= count * len(INNOCENT),
                           lambda: (x.name, x.handled, letters(other)))
                by_topic = sorted(x.handled, key=lambda payload: payload[0])
                self.assertEqual(
                    by_topic, [b"%d %s" % (i, y) for i in range(count) for y in INNOCENT], x.name)
            self.assertEqual(letters(other), {})
            eventually(lambda: not failing(node), lambda: failing(node))

    def test_one_node(self):
        with Broker("node.reactors=2") as broker:
            self.story(broker, broker)

    @long_tier
    def test_three_nodes(self):
        with Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS) as cluster:
            self.story(*cluster.nodes[:2])


class Poison(unittest.TestCase):
    def story(self, node, other):
        """The receivers connect to `node`, and the operator uses `other`."""
        own = [Receiver(node.port, f"own-{qos}", "plant/+", qos) for qos in (1, 2)]
        odd = Receiver(node.port, "odd", "$share/odd/odd/#", 1)
        group = [Receiver(node.port, f"member-{i}", "$share/g/plant/+", 1, expiry=600 * i)
                 for i in range(2)]
        once = Receiver(node.port, "once", "$share/h/plant/+", 2)
        flaky = [Receiver(node.port, "flaky", "fine", 1, lifetime=0.2),
                 Receiver(node.port, "restarting", "$share/r/fine", 1, lifetime=0.7)]
        healthy = Receiver(node.port, "healthy", "plant/+", 1)
        healthy.is_fixed = True
        everyone = [*own, odd, *group, once, *flaky, healthy]
        with running(*everyone, Ticker(other.port, "plant/tick", "odd/tick")):
            publish(other, "fine", *INNOCENT)
            publish(other, "plant/1", *INNOCENT[:5])
            publish(other, ODD_TOPIC, b"poison")
            publish(other, "plant/1", *INNOCENT[5:])
            publish(other, "odd/" + ODD_TOPIC, *[b"poison"] * 50)
            expected = {"sessions": 3, "group:g": 1, "group:odd": 50}
            eventually(lambda: all(x.handled == INNOCENT for x in (*own, once)),
                       lambda: [x.handled for x in (*own, once)])
            eventually(lambda: letters(other) == expected, lambda: letters(other))
            eventually(lambda: {*group[0].handled, *group[1].handled} == set(INNOCENT))
            eventually(lambda: "dead_letters:sessions" in other.ctl("alarms").stdout)
            shown = other.ask_whole("dead-letters", "show", "sessions")["data"]
            self.assertEqual({(x["payload"], x["reason"].split()[-1]) for x in shown},
                             {("poison", x.name) for x in (*own, once)})

            eventually(lambda: all(x.connections > 10 for x in flaky))
            for x in everyone:
                x.is_fixed, x.lifetime = True, None
            eventually(lambda: all(set(x.handled) == set(INNOCENT) for x in flaky))
            self.assertEqual(letters(other), expected)

            once.stopping.set()
            eventually(lambda: not any(x["clientid"] == "once" and x["connected"]
                                       for x in node.ask("clients", "list")))
            for queue in expected:
                other.ctl("dead-letters", "replay", queue)
            eventually(lambda: all(x.handled == [*INNOCENT, b"poison"] for x in own))
            eventually(lambda: b"poison" in group[0].handled + group[1].handled)
            eventually(lambda: len(odd.handled) == 50)
            eventually(lambda: letters(other) == {})  # also that of the client that is away
            publish(other, "plant/1", b"marker")
            eventually(lambda: b"marker" in healthy.handled)
            self.assertEqual(healthy.handled.count(b"poison"), 1)

    def test_one_node(self):
        with Broker("node.reactors=2") as broker:
            self.story(broker, broker)

    @long_tier
    def test_receivers_on_an_edge_node(self):
        with Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "shards.count=4",
                     nodes=4, edges=1) as cluster:
            self.story(cluster.edges[0], cluster.storing[0])

    @long_tier
    def test_witnesses_from_far_behind_arrive_once(self):
        with Broker("mqtt.max_awaiting_rel=1000") as broker:
            receivers = [Receiver(broker.port, f"own-{qos}", "plant/+", qos) for qos in (1, 2)]
            ahead, behind = [b"a%d" % i for i in range(200)], [b"b%d" % i for i in range(5)]
            with running(*receivers):
                publish(broker, ODD_TOPIC, b"poison", *ahead)
                publish(broker, "plant/2", *behind)
                for x in receivers:
                    eventually(lambda: len(x.handled) >= 205, lambda: x.handled)
                    passed = x.handled.index(ahead[0])
                    self.assertIn(passed, (3, 4))
                    self.assertEqual(x.handled, behind[:passed] + ahead + behind[passed:])
            self.assertEqual(letters(broker), {"sessions": 2})

    def groups_find_witnesses(self, nodes):
        """One member has a long run of the poison's topic, and three leave each other nothing."""
        node = nodes[0]
        alone = Receiver(node.port, "alone", "$share/long/long/+", 1)
        three = [Receiver(nodes[i % len(nodes)].port, f"member-{i}", "$share/idle/idle/+", 1)
                 for i in range(3)]
        run = [b"%d" % i for i in range(200)]
        with running(alone, *three, Ticker(node.port, "long/tick", "idle/tick", "idle/tock")):
            with Client(node.port).connect("publisher") as publisher:
                publisher.publish_acked("idle/1", b"poison")
                publisher.send_data(b"".join(publish_packet(5, "long/1", x, 1, number)
                                             for number, x in enumerate([b"poison", *run], 1)))
                eventually(lambda: letters(node) == {"group:long": 1, "group:idle": 1},
                           lambda: letters(node))
            eventually(lambda: alone.handled == run, lambda: alone.handled)

    @long_tier
    def test_members_get_witnesses_beyond_their_prefetch(self):
        for shards in (1, 16):
            with Broker(f"shards.count={shards}") as broker:
                self.groups_find_witnesses([broker])
        with Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, SIXTEEN_SHARDS) as cluster:
            self.groups_find_witnesses(cluster.nodes)

    @long_tier
    def test_the_setting_turns_it_off(self):
        with Broker("durable.set_poison_aside=false") as broker:
            receiver = Receiver(broker.port, "own", "t/+", 1)
            with running(receiver):
                publish(broker, "t/1", b"poison")
                publish(broker, "t/2", *INNOCENT)
                eventually(lambda: receiver.connections > 20 and failing(broker) == {"own"})
                self.assertEqual(receiver.handled, [])
                self.assertEqual(letters(broker), {})
                broker.ctl(*command_for(broker, "own"))
                eventually(lambda: receiver.handled == INNOCENT, lambda: receiver.handled)


if __name__ == "__main__":
    unittest.main()

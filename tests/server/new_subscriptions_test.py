#!/usr/bin/env python3
"""A new subscription gets all retained messages, and then live ones without a gap."""

import collections
import signal
import unittest

from tests.support.backlogs import durable, leave_session
from tests.support.bank_fleet import publish_each
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.first_messages import has_gap, mixed_qos, numbers_after_subscribe
from tests.support.packets import (PUBACK, PUBLISH, SUBACK, acknowledgement, publish_packet,
                                   read_publish, subscribe_packet)
from tests.support.waiting import wait_until

TOPICS = [f"state/{i:04}" for i in range(3_000)]  # three full queues
END = "state/end"


def read(client, count=None):
    """Acknowledges so many messages, or all up to the topic END, which it does not return."""
    got = []
    while len(got) != count:
        kind, first, body = client.receive()
        if kind == SUBACK:
            continue
        assert kind == PUBLISH, f"type {kind} after {len(got)} messages"
        message = read_publish(5, first, body)
        if message.qos:
            client.send_data(acknowledgement(PUBACK, message.identifier))
        if message.topic == END:
            break
        got.append(message)
    return got


def histories(messages):
    """Counts the topics by what they have got, without repetitions."""
    by_topic = collections.defaultdict(dict)
    for x in messages:
        by_topic[x.topic][x.payload] = None
    return collections.Counter(b" ".join(x) for x in by_topic.values())


class Case(unittest.TestCase):
    def start(self, *settings, **more):
        self.broker = self.enterContext(Broker(*settings, http=True, **more))

    def crash(self):
        self.broker.end(signal.SIGKILL)
        self.start(data_dir=self.broker.data_dir)

    def client(self, name="", **options):
        return self.enterContext(Client(self.broker.port)).connect(name, **options)

    def device(self, name="device", **options):
        return self.enterContext(durable(self.broker.port, name, **options))


class FirstMessage(Case):
    def test_a_queue_that_fills_during_the_commit_leaves_no_gap(self):
        self.start("mqtt.max_mqueue_len=5")
        backend, count = self.client(), 30
        for name in "abcdefgh":
            device = self.device(name, receive_maximum=1)
            device.send_data(subscribe_packet(5, name, 1))
            for first in range(0, 10 * count, count):
                backend.send_data(b"".join(publish_packet(5, name, b"%d" % i, 1, i + 1)
                                           for i in range(first, first + count)))
                for _ in range(count):
                    backend.expect(PUBACK)
            got, is_granted = [], False
            while not got or got[-1] != 10 * count:
                kind, first, body = device.receive()
                if kind == PUBLISH:
                    message = read_publish(5, first, body)
                    device.send_data(acknowledgement(PUBACK, message.identifier))
                    got.append(int(message.payload))
                elif not is_granted:
                    is_granted = True
                    backend.publish_acked(name, b"%d" % (10 * count))
            self.assertFalse(has_gap(got), got)

    def test_qos_0_and_1_on_one_topic_leave_no_gap(self):
        self.start()
        for name in "abcdefgh":
            got = numbers_after_subscribe(self.client(), self.device(name), name, mixed_qos)
            self.assertFalse(has_gap(got), got)


class RetainedMessages(Case):
    def subscribe(self, connect, *settings):
        """Returns a client whose search has stopped at a full queue."""
        self.start(*settings)
        publish_each(self.broker.port, TOPICS, b"old", retain=True)
        client = connect(receive_maximum=20)
        client.subscribe("state/+", 1)
        return client

    def rest(self, client):
        publish_each(self.broker.port, [END], b"")
        return read(client)

    def check_each_old_value_precedes_the_new_one(self, connect):
        client = self.subscribe(connect)
        publish_each(self.broker.port, TOPICS, b"new")
        got = self.rest(client)
        self.assertEqual({b"old new": len(TOPICS)}, histories(got))
        self.assertEqual(2 * len(TOPICS), len(got))

    def test_a_transient_session_gets_each_old_value_before_the_new_one(self):
        self.check_each_old_value_precedes_the_new_one(self.client)

    def test_a_durable_session_gets_each_old_value_before_the_new_one(self):
        self.check_each_old_value_precedes_the_new_one(self.device)

    def test_a_crash_withholds_no_old_value_and_brings_none_late(self):
        device = self.subscribe(self.device)
        publish_each(self.broker.port, TOPICS[1::2], b"new")
        backend = self.client()
        for topic in TOPICS[::2]:
            backend.publish(topic, b"fleeting")
        backend.flush()
        got = read(device, 2_000)
        self.crash()
        got += self.rest(self.device())
        found = histories(got)
        self.assertEqual(len(TOPICS) // 2, found[b"old new"], found)
        self.assertEqual(len(TOPICS) // 2, found[b"old"] + found[b"old fleeting"], found)

    def check_a_newer_retained_message_comes_once(self, connect, interrupt=lambda client: client):
        client = self.subscribe(connect)
        publish_each(self.broker.port, reversed(TOPICS), b"new", retain=True)
        got = [x for x in self.rest(interrupt(client)) if x.payload == b"new"]
        self.assertEqual(TOPICS[::-1], [x.topic for x in got])

    def test_a_newer_retained_message_comes_once_to_a_transient_session(self):
        self.check_a_newer_retained_message_comes_once(self.client)

    def test_a_newer_retained_message_comes_once_to_a_durable_session(self):
        self.check_a_newer_retained_message_comes_once(self.device)

    def test_a_newer_retained_message_comes_once_after_a_crash(self):
        self.check_a_newer_retained_message_comes_once(
            self.device, lambda _: self.crash() or self.device())

    def check_a_client_that_keeps_up_loses_nothing(self, qos, *settings):
        client = self.subscribe(self.client, *settings)
        backend, got = self.client(), []
        for first in range(0, 2_000, 20):
            backend.send_data(b"".join(publish_packet(5, topic, b"new", qos, qos and 1 + i)
                                       for i, topic in enumerate(TOPICS[first:first + 20])))
            for _ in range(20 * qos):
                backend.expect(PUBACK)
            backend.flush()
            got += read(client, 25)
        got += self.rest(client)
        self.assertEqual({b"old new": 2_000, b"old": 1_000}, histories(got))

    def test_the_wait_drops_no_qos_0_message_of_a_client_that_keeps_up(self):
        self.check_a_client_that_keeps_up_loses_nothing(0)

    def test_the_wait_does_not_count_against_an_explicit_limit(self):
        self.check_a_client_that_keeps_up_loses_nothing(1, "mqtt.max_mqueue_len=100")

    def test_an_explicit_limit_bounds_what_waits_for_a_hung_client(self):
        client = self.subscribe(lambda **x: self.client("hung", **x), "mqtt.max_mqueue_len=100")
        # Until its window is full, the client is not slow, and any number may wait.
        wait_until(lambda: self.broker.ask("clients", "show", "hung")["mqueue_len"])
        publish_each(self.broker.port, TOPICS, b"new")
        self.assertLess(self.broker.ask("clients", "show", "hung")["mqueue_len"], 300)
        found = histories(self.rest(client))
        self.assertEqual(len(TOPICS), found[b"old"] + found[b"old new"], found)

    def test_a_search_and_a_long_backlog_do_not_wait_for_each_other(self):
        self.start()
        leave_session(self.broker.port, "device", "state/+")
        self.broker.wait_until_empty()
        publish_each(self.broker.port, TOPICS * 2, b"stored")
        publish_each(self.broker.port, TOPICS[:1], b"retained", retain=True)
        device = self.device(receive_maximum=20)
        device.send_data(subscribe_packet(5, "state/+", 1))
        wait_until(lambda: self.broker.metric("troupe_client_subscribe") == 2, "no SUBSCRIBE")
        publish_each(self.broker.port, TOPICS[:1], b"new")
        got = self.rest(device)
        self.assertEqual(TOPICS * 2, [x.topic for x in got if x.payload == b"stored"])
        of_first = [(x.payload, x.retain) for x in got if x.topic == TOPICS[0]]
        self.assertEqual([b"stored"] * 2 + [b"retained"] * 2 + [b"new"], [x for x, _ in of_first])
        self.assertEqual(1, sum(is_retained for _, is_retained in of_first))


if __name__ == "__main__":
    unittest.main()

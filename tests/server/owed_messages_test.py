#!/usr/bin/env python3
"""What a durable session gets after a crash, a takeover or a broken connection."""

import contextlib
import signal
import unittest

from tests.support.backlogs import durable, leave_session
from tests.support.broker import SIXTEEN_SHARDS, Broker
from tests.support.client import Client
from tests.support.packets import (PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, acknowledgement,
                                   publish_packet, read_publish)
from tests.support.waiting import wait_until


def receive(client):
    kind, first, body = client.receive()
    assert kind == PUBLISH, f"type {kind}"
    return read_publish(5, first, body)


def complete(client, message):
    """Nothing else may be on its way during a QoS 2 exchange."""
    client.send_data(acknowledgement(PUBACK if message.qos == 1 else PUBREC, message.identifier))
    if message.qos == 2:
        client.expect(PUBREL)
        client.send_data(acknowledgement(PUBCOMP, message.identifier))


def read_until(client, is_last, skips=lambda message: False):
    """Returns the messages up to the last one, and acknowledges those that it does not skip."""
    got, unreleased = [], set()
    while unreleased or not (got and is_last(got)):
        kind, first, body = client.receive()
        if kind == PUBREL:
            unreleased.discard(identifier := body[0] << 8 | body[1])
            client.send_data(acknowledgement(PUBCOMP, identifier))
            continue
        got.append(message := read_publish(5, first, body))
        if message.qos and not skips(message):
            client.send_data(
                acknowledgement(PUBACK if message.qos == 1 else PUBREC, message.identifier))
            unreleased |= {message.identifier} if message.qos == 2 else set()
    return got


class Case(unittest.TestCase):
    def start(self, *settings):
        self.settings = ("storage.sweep_interval=1s", SIXTEEN_SHARDS, *settings)
        self.stack = contextlib.ExitStack()
        self.addCleanup(self.stack.close)
        self.broker = self.stack.enter_context(Broker(*self.settings))

    def crash(self):
        self.broker.end(signal.SIGKILL)
        self.broker = self.stack.enter_context(
            Broker(*self.settings, data_dir=self.broker.data_dir))

    def device(self, **options):
        return self.stack.enter_context(durable(self.broker.port, "device", **options))

    def publish(self, messages, qos=1, retain=False):
        """Waits for the acknowledgements of the pairs of topic and payload."""
        with Client(self.broker.port).connect("backend") as backend:
            for first in range(0, len(messages), 25):
                window = list(enumerate(messages[first:first + 25], 1))
                backend.send_data(b"".join(publish_packet(5, *x, qos, i, retain)
                                           for i, x in window))
                for _ in window:
                    backend.expect(PUBACK if qos == 1 else PUBREC)
                for i, _ in window if qos == 2 else ():
                    backend.send_data(acknowledgement(PUBREL, i))
                    backend.expect(PUBCOMP)

    def rest(self, device, topic):
        """All that comes before a new message."""
        self.publish([(topic, b"end")])
        return read_until(device, lambda got: got[-1].payload == b"end")[:-1]


class SkippedAcknowledgements(Case):
    def check_only_open_messages_stay(self, qos, count, skipped):
        self.start()
        with self.device() as device:
            device.subscribe("data/#", qos)
        self.publish([(f"data/{i % 7}", b"%d" % i) for i in range(count)], qos)
        wait_until(lambda: self.broker.ask("backlog"), "nothing is stored")
        got = read_until(self.device(), lambda got: len(got) == count,
                         lambda x: int(x.payload) in skipped)
        still_open = [(x.payload, x.identifier, True) for x in got if int(x.payload) in skipped]
        wait_until(lambda: not self.broker.ask("backlog"), "acknowledged messages stay stored")
        for interrupt in (self.crash, lambda: None, self.crash):  # A takeover is between them.
            interrupt()
            device = self.device()
            again = [receive(device) for _ in skipped]
            self.assertEqual(still_open, [(x.payload, x.identifier, x.dup) for x in again])
        self.assertEqual([], self.rest(device, "data/0"))

    def test_one_open_message_keeps_and_repeats_only_itself(self):
        self.check_only_open_messages_stay(1, 2_001, {0})

    def test_open_qos_2_messages_keep_and_repeat_only_themselves(self):
        self.check_only_open_messages_stay(2, 200, {0, 1, 90, 150})

    def test_a_client_may_skip_all_the_time(self):
        self.check_only_open_messages_stay(1, 2_000, set(range(0, 2_000, 80)))

    def test_a_message_in_flight_outlives_its_subscription_and_a_crash(self):
        self.start()
        device = self.device()
        device.subscribe("data", 1)
        self.publish([("data", b"open")])
        sent = receive(device)
        device.send(0xA2, b"\0\2\0\0\4data")
        device.expect(11)
        self.crash()
        again = receive(self.device())
        self.assertEqual((b"open", sent.identifier), (again.payload, again.identifier))


class MixedQos(Case):
    def setUp(self):
        self.start()
        self.first = self.device()
        self.first.subscribe("door/#", 2)

    def test_a_completed_message_is_not_repeated_behind_a_newer_one(self):
        for lock in ("door/7", "door/7/lock") * 2:
            for topic, payload, qos in (("door/7", b"unlock", 1), (lock, b"lock", 2)):
                self.publish([(topic, payload)], qos)
                complete(self.first, receive(self.first))
            self.crash()
            self.first = self.device()
            self.assertEqual([], [x for x in self.rest(self.first, "door/7")
                                  if x.payload != b"end"])

    def test_a_qos_2_message_waits_for_no_puback(self):
        self.publish([("door/7", b"unlock")])
        self.publish([("door/7", b"lock")], 2)
        self.publish([("door/8", b"other")], 2)
        self.assertEqual([b"unlock", b"lock", b"other"],
                         [receive(self.first).payload for _ in range(3)])

    def test_messages_that_were_in_flight_together_are_not_repeated_once_completed(self):
        for _ in range(3):
            self.publish([("door/7", b"unlock")])
            self.publish([("door/7", b"lock")], 2)
            for message in [receive(self.first) for _ in range(2)]:
                complete(self.first, message)
            self.crash()
            self.first = self.device()
            self.assertEqual([], [x for x in self.rest(self.first, "door/7")
                                  if x.payload != b"end"])

    def test_a_client_that_acknowledges_nothing_gets_both_again_in_order(self):
        for payload, qos in ((b"unlock", 1), (b"lock", 2)) * 5:
            self.publish([("door/7", payload)], qos)
        sent = [receive(self.first) for _ in range(10)]
        self.crash()
        device = self.device()
        again = [receive(device) for _ in sent]
        self.assertEqual([(x.payload, x.identifier, True) for x in sent],
                         [(x.payload, x.identifier, x.dup) for x in again])

    def test_a_repeated_pubrec_does_not_release_a_message_before_its_repetition(self):
        self.publish([("door/7", b"a"), ("door/7", b"b")], 2)
        sent = [receive(self.first) for _ in range(2)]
        device = self.device(receive_maximum=1)
        self.assertEqual(b"a", receive(device).payload)
        device.send_data(acknowledgement(PUBREC, sent[1].identifier))
        device.flush()  # It fails if a PUBREL comes.


class RetainedMessages(Case):
    COUNT = 300

    def subscribe(self, qos):
        """Returns a device that has a few of the retained messages, and acknowledges none."""
        self.start("mqtt.max_mqueue_len=40")
        self.publish([(f"state/{i}", b"old") for i in range(self.COUNT)], qos, retain=True)
        device = self.device(receive_maximum=4)
        device.subscribe("state/+", qos)
        return device

    def check_all_come_once(self, device, before=()):
        got = read_until(device, lambda got: len(got) + len(before) >= self.COUNT)
        got += self.rest(device, "state/0")
        self.assertEqual(sorted(f"state/{i}" for i in range(self.COUNT)),
                         sorted(x.topic for x in (*before, *got)))
        self.assertTrue(all(x.retain for x in got))

    def test_they_continue_after_a_broken_connection(self):
        with self.subscribe(1) as device:
            receive(device)
        self.check_all_come_once(self.device())

    def test_they_continue_after_a_takeover(self):
        receive(self.subscribe(2))
        self.check_all_come_once(self.device())

    def test_they_continue_after_a_crash_just_behind_the_suback(self):
        self.subscribe(1)
        self.crash()
        self.check_all_come_once(self.device())

    def test_a_crash_repeats_none_at_qos_2(self):
        seen = set()

        def is_beyond_100(message):
            seen.add(message.topic)
            return len(seen) > 100

        got = read_until(self.subscribe(2), lambda got: len(got) == 104, is_beyond_100)
        self.crash()
        self.check_all_come_once(self.device(), got[:100])

    def test_held_live_messages_follow_their_retained_ones(self):
        self.check_live_messages_follow(unsubscribes=False)

    def test_held_live_messages_in_the_record_follow_them_too(self):
        self.check_live_messages_follow(unsubscribes=True)

    def check_live_messages_follow(self, unsubscribes):
        device = self.subscribe(1)
        for _ in range(4):
            receive(device)
        device.subscribe("+/other", 1)
        self.publish([(f"state/{i}", b"new") for i in range(0, self.COUNT, 30)])
        if unsubscribes:  # The record then keeps the live messages, which a shard might lack.
            device.send(0xA2, b"\0\2\0\0\7+/other")
            device.expect(11)
        device.socket.close()
        got = read_until(self.device(), lambda got: len(got) == self.COUNT + 10)
        for i in range(self.COUNT):
            self.assertEqual([b"old"] if i % 30 else [b"old", b"new"],
                             [x.payload for x in got if x.topic == f"state/{i}"])

    def check_no_old_value_follows(self, interrupt):
        """More live messages come than the queue has room for, and wait in their shards."""
        device = self.subscribe(1)
        changed = [f"state/{i}" for i in range(0, self.COUNT, 3)]
        self.publish([(topic, b"new") for topic in changed])
        got = read_until(device, lambda got: len(got) == 150)
        device = interrupt(device)
        expected = {(f"state/{i}", b"old") for i in range(self.COUNT)}
        missing = expected.union((x, b"new") for x in changed) - {(x.topic, x.payload) for x in got}
        got += read_until(device, lambda more: missing <= {(x.topic, x.payload) for x in more})
        got += self.rest(device, "state/end")
        last = {x.topic: x.payload for x in got}
        self.assertEqual(sorted(changed), sorted(x for x in last if last[x] == b"new"))

    def test_no_old_value_follows_a_message_that_has_waited(self):
        self.check_no_old_value_follows(lambda device: device)

    def test_no_old_value_follows_it_after_a_takeover(self):
        self.check_no_old_value_follows(lambda _: self.device())

    def test_no_old_value_follows_it_after_a_crash(self):
        self.check_no_old_value_follows(lambda _: self.crash() or self.device())

    def test_one_from_the_time_offline_comes_once(self):
        self.subscribe(2).socket.close()
        self.broker.wait_until_empty()
        self.publish([("state/zzz", b"new")], 2, retain=True)
        device = self.device()
        got = read_until(device, lambda got: len(got) > self.COUNT) + self.rest(device, "state/0")
        self.assertEqual(1, sum(x.payload == b"new" for x in got))
        self.assertEqual(self.COUNT + 1, len(got))

    def test_an_unsubscribe_ends_them(self):
        device = self.subscribe(1)
        for _ in range(4):
            receive(device)
        device.send(0xA2, b"\0\2\0\0\7state/+")
        device.expect(11)
        device.subscribe("end", 1)
        self.crash()
        self.assertLess(len(self.rest(self.device(), "end")), 50)

    def test_a_smaller_queue_loses_none_that_waited(self):
        self.start()
        self.publish([(f"state/{i}", b"old") for i in range(self.COUNT)], retain=True)
        leave_session(self.broker.port, "device", "other")
        device = self.device(receive_maximum=1)
        device.subscribe("state/+", 1)
        wait_until(lambda: self.broker.ask("clients", "show", "device")["mqueue_len"] > 100,
                   "no retained messages are queued")
        self.broker.end()
        self.settings += ("mqtt.max_mqueue_len=10",)
        self.crash()
        self.check_all_come_once(self.device())


if __name__ == "__main__":
    unittest.main()

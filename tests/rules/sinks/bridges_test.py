"""MQTT sources and actions together, and sources whose broker forwards invalid packets."""

import contextlib
import queue
import socket
import struct
import time
import unittest

from tests.rules.sinks.rules_case import RulesCase, republish
from tests.rules.sinks.sink import Operator
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.packets import (PUBACK, PUBLISH, Message, packet, publish_packet, read_publish,
                                   string)
from tests.support.targets.network import Network
from tests.support.targets.target import Json
from tests.support.targets.threaded_server import ThreadedServer
from tests.support.waiting import PATIENCE, eventually

NAMED = {"type": "mqtt", "name": "b"}


def connect(operator: Operator, port: int | None, **settings: object) -> None:
    operator.expect(201, "POST", "/connectors",
                    {**NAMED, "server": f"127.0.0.1:{port}", **settings})


def forward(operator: Operator, of: str, topic: str = "${topic}") -> None:
    operator.expect(201, "POST", "/actions", {
        **NAMED, "connector": "b", "parameters": {"topic": topic, "payload": "${payload}"}})
    operator.expect(201, "POST", "/rules",
                    {"id": "up", "sql": f'SELECT * FROM "{of}"', "actions": ["mqtt:b"]})


class BridgeCase(RulesCase):
    def source(self, topic: str, **parameters: object) -> None:
        self.expect(201, "POST", "/sources", {
            **NAMED, "connector": "b", "parameters": {"topic": topic, **parameters}})

    def wait_for_source(self) -> None:
        path = "/sources/mqtt:b"
        eventually(lambda: bool(self.expect(200, "GET", path)["status"] == "connected"))

    def wait_until_handled(self, count: int) -> Json:
        """By the action. A loop goes beyond `count`, which the caller sees in the result."""
        def metrics() -> Json:
            return dict(self.expect(200, "GET", "/actions/mqtt:b/metrics")["metrics"])
        eventually(lambda: int((x := metrics())["success"] + x.get("skipped", 0)) >= count, metrics)
        return metrics()


class Loops(BridgeCase):
    def setUp(self) -> None:
        super().setUp()
        self.remote = Operator(Broker(http=True))
        self.addCleanup(self.remote.close)

    def there(self, name: str) -> Client:
        made: Client = self.enterContext(Client(self.remote.broker.port))
        made.connect(name)
        return made

    def bridge(self, version: str, to: str = "${topic}", **parameters: object) -> None:
        connect(self.operator, self.remote.broker.port, proto_ver=version)
        forward(self.operator, "t/#", to)
        self.source("t/#", **parameters)
        self.wait_for_source()

    def expect_no_echo(self) -> None:
        reader = self.there("reader")
        reader.subscribe("t/#", 1)
        self.there("device").publish_acked("t/a", b"down")
        self.assertEqual(self.wait_until_handled(1)["success"], 0)
        self.client("device").publish_acked("t/a", b"up")
        self.assertEqual([payload for _, payload in reader.take(2)], [b"down", b"up"])

    def test_what_a_source_brings_in_is_not_sent_back(self) -> None:
        self.bridge("v5")
        self.expect_no_echo()

    def test_topics_do_not_grow_in_a_loop_with_mqtt_3(self) -> None:
        self.bridge("v4", "t/${topic}")
        self.expect_no_echo()
        metrics = self.wait_until_handled(3)
        self.assertEqual((metrics["success"], metrics["skipped"]), (1, 2))

    def test_a_message_is_not_sent_back_after_a_rule_has_republished_it(self) -> None:
        self.rule('SELECT * FROM "$bridges/mqtt:b"',
                  actions=[republish("${topic}", payload="${payload}")])
        self.bridge("v4", local={"topic": ""})
        self.expect_no_echo()

    def test_a_reply_to_another_topic_of_the_same_broker_is_sent(self) -> None:
        self.bridge("v5", "t/replies")
        reader = self.there("reader")
        reader.subscribe("t/replies", 1)
        self.there("device").publish_acked("t/requests", b"ping")
        self.assertEqual(reader.take(1), [("t/replies", b"ping")])

    def test_a_source_knows_what_was_sent_before_a_restart(self) -> None:
        """As it has to when it runs on another node than the action."""
        self.bridge("v5")
        self.expect(204, "PUT", "/sources/mqtt:b/enable/false")
        self.client("device").publish_acked("t/a", b"up")
        self.wait_until_handled(1)
        self.there("device").publish_acked("t/a", b"down")
        self.restart()
        reader = self.reader("t/#")
        self.expect(204, "PUT", "/sources/mqtt:b/enable/true")
        self.assertEqual(reader.take(1), [("t/a", b"down")])

    def test_two_brokers_that_forward_to_each_other_do_not_loop(self) -> None:
        for one, other in ((self.operator, self.remote), (self.remote, self.operator)):
            connect(one, other.broker.port)
            forward(one, "t/#")
        self.client("device").publish_acked("t/a", b"once")
        metrics = self.wait_until_handled(2)
        self.assertEqual((metrics["success"], metrics.get("skipped")), (1, 1))

    def test_republishing_to_the_topic_of_the_source_delivers_only_what_differs(self) -> None:
        self.rule("SELECT topic, CASE payload WHEN 'raw' THEN 'cooked' ELSE payload END AS payload "
                  'FROM "$bridges/mqtt:b"', actions=[republish("${topic}", payload="${payload}")])
        connect(self.operator, self.remote.broker.port)
        self.source("t/#")
        self.wait_for_source()
        reader, device = self.reader("t/#"), self.there("device")
        for payload in (b"same", b"raw"):
            device.publish_acked("t/a", payload)
        self.assertCountEqual([payload for _, payload in reader.take(3)],
                              [b"same", b"raw", b"cooked"])


class Properties(BridgeCase):
    KEPT = (b"\x01\x01\x03" + string("text/plain") + b"\x08" + string("reply/7") + b"\x09"
            + string(b"\0\xff") + b"\x26" + string("k") + string("1") + b"\x26" + string("k")
            + string("2"))

    def setUp(self) -> None:
        super().setUp()
        self.remote = self.enterContext(Broker())
        self.there = self.enterContext(Client(self.remote.port))
        self.there.connect("reader", clean=False, expiry=3600).subscribe("t/#", 1)
        connect(self.operator, self.remote.port)

    def publish(self, payload: bytes, properties: bytes) -> None:
        sender = self.client("backend")
        sender.send_data(publish_packet(5, "t/a", payload, 1, properties=properties))
        sender.expect(PUBACK)

    def next_message(self) -> Message:
        return read_publish(5, *self.there.receive()[1:])

    def test_an_action_keeps_the_properties_and_replaces_the_marks_of_other_actions(self) -> None:
        forward(self.operator, "t/#")
        self.publish(b"unlock", self.KEPT + b"\x26" + string("troupe-id") + string("earlier"))
        properties = self.next_message().properties
        self.assertEqual(properties[:len(self.KEPT)], self.KEPT)
        self.assertEqual(properties.count(b"troupe-id"), 1)
        self.assertNotIn(b"earlier", properties)

    def test_a_message_that_expires_while_it_waits_is_not_sent(self) -> None:
        forward(self.operator, "t/#")
        self.remote.end()
        self.publish(b"unlock", b"\x02\0\0\0\1")
        self.publish(b"lock", b"\x02\0\0\x0e\x10")
        expired_at = time.monotonic() + 1.1
        eventually(lambda: time.monotonic() > expired_at)
        again = self.enterContext(Broker(f"listeners.tcp.default.bind=127.0.0.1:{self.remote.port}",
                                         data_dir=self.remote.data_dir))
        metrics = self.wait_until_handled(2)
        self.there = self.enterContext(Client(again.port)).connect("reader", clean=False)
        message = self.next_message()
        self.assertEqual((message.payload, message.properties[0]), (b"lock", 2))
        self.assertIn(int.from_bytes(message.properties[1:5], "big"), range(3000, 3600))
        self.assertEqual((metrics["success"], metrics["skipped"]), (1, 1))

    def test_a_payload_that_a_rule_has_made_binary_is_not_marked_as_text(self) -> None:
        self.expect(201, "POST", "/actions", {
            **NAMED, "connector": "b", "parameters": {"topic": "t/a", "payload": "${bytes}"}})
        self.rule('SELECT hexstr2bin(payload) AS bytes FROM "t/#"', actions=["mqtt:b"])
        self.publish(b"ff00", self.KEPT)
        message = self.next_message()
        self.assertEqual(message.payload, b"\xff\0")
        self.assertTrue(message.properties.startswith(self.KEPT[2:]))

    def test_an_event_does_not_take_the_properties_of_its_message(self) -> None:
        forward(self.operator, "$events/message/dropped", "t/dropped")
        self.publish(b"unlock", b"\x02\0\0\x0e\x10" + self.KEPT)
        self.assertTrue(self.next_message().properties.startswith(b"\x26" + string("troupe-id")))


class Order(BridgeCase):
    """The action has no setting, and its line takes 20 ms."""

    def setUp(self) -> None:
        super().setUp()
        remote = self.enterContext(Broker())
        self.there = self.enterContext(Client(remote.port))
        self.there.connect("reader", clean=False, expiry=3600).subscribe("t/#", 1)
        self.line = self.enterContext(contextlib.closing(Network()))
        self.line.lead_to(remote.port)
        connect(self.operator, self.line.port)
        forward(self.operator, "t/#")

    def send(self, topics: list[str]) -> None:
        sender = self.client("backend")
        sender.send_data(b"".join(
            publish_packet(5, x, b"", 1, n) for n, x in enumerate(topics, 1)))
        for _ in topics:
            sender.expect(PUBACK)

    def test_a_backlog_keeps_its_order_across_topics(self) -> None:
        topics = [f"t/{n}/{x}" for n in range(1000) for x in ("unlock", "lock")]
        self.expect(204, "PUT", "/actions/mqtt:b/enable/false")
        self.send(topics)
        with self.line.delayed(0.02):
            self.expect(204, "PUT", "/actions/mqtt:b/enable/true")
            arrived = [topic for topic, _ in self.there.take(len(topics))]
        self.assertEqual(sum(a != b for a, b in zip(topics, arrived)), 0)

    def test_a_whole_batch_is_in_flight_before_the_first_answer(self) -> None:
        unanswered: list[bytes] = []

        def never_acknowledge(line: socket.socket) -> None:
            peer = Client.__new__(Client)
            peer.socket, peer.input = line, bytearray()
            while received := peer.receive():
                if received[0] == PUBLISH:
                    unanswered.append(received[2])
                line.sendall({0x10: packet(0x20, b"\0\0\0"),
                              0xC0: packet(0xD0, b"")}.get(received[1], b""))

        def are_all_in_flight() -> bool:
            # Filling ends after 20 ms, so a pause makes a shorter batch, which would stay forever.
            if 0 < self.expect(200, "GET", "/actions/mqtt:b/metrics")["metrics"]["inflight"] < 500:
                self.expect(204, "PUT", "/actions/mqtt:b/enable/false")
                self.expect(204, "PUT", "/actions/mqtt:b/enable/true")
            return len(set(unanswered)) == 500

        self.expect(204, "PUT", "/actions/mqtt:b/enable/false")
        self.send(["t/same"] * 500)
        with self.line.diverted(never_acknowledge):
            self.expect(204, "PUT", "/actions/mqtt:b/enable/true")
            eventually(are_all_in_flight, lambda: len(set(unanswered)))

    def test_no_later_topic_goes_first_after_a_short_outage(self) -> None:
        for failures in (1, 2, 3, 4):
            self.expect(204, "PUT", "/actions/mqtt:b/metrics/reset")
            with self.line.diverted(lambda line: line.close()):
                self.send(["t/unlock"])
                self.wait_for_retries(1)
                self.send(["t/lock"])
                self.wait_for_retries(failures)
            self.assertEqual([topic for topic, _ in self.there.take(2)], ["t/unlock", "t/lock"])
            self.wait_until_handled(2)

    def wait_for_retries(self, count: int) -> None:
        eventually(lambda: bool(
            self.expect(200, "GET", "/actions/mqtt:b/metrics")["metrics"]["retried"] >= count))

    def test_an_action_keeps_the_workers_that_it_names(self) -> None:
        self.expect(200, "PUT", "/actions/mqtt:b", {
            "connector": "b", "parameters": {"topic": "${topic}"},
            "resource_opts": {"worker_pool_size": 4}})
        self.restart()
        shown = self.expect(200, "GET", "/actions/mqtt:b")
        self.assertEqual(shown["resource_opts"]["worker_pool_size"], 4)


class InvalidPackets(BridgeCase):
    def setUp(self) -> None:
        super().setUp()
        self.packets = b""
        self.acknowledged: queue.SimpleQueue[int] = queue.SimpleQueue()
        connect(self.operator, self.enterContext(ThreadedServer(self.serve)).port)

    def serve(self, line: socket.socket) -> None:
        """A broker that answers a SUBSCRIBE with `self.packets`."""
        peer = Client.__new__(Client)
        peer.socket, peer.input = line, bytearray()
        while received := peer.receive():
            kind, first_byte, body = received
            if kind == PUBACK:
                self.acknowledged.put(int.from_bytes(body[:2], "big"))
            answers = {0x10: packet(0x20, b"\0\0\0"), 0xC0: packet(0xD0, b""),
                       0x82: packet(0x90, b"\0\1\0\1") + self.packets}
            line.sendall(answers.get(first_byte, b""))

    def offer(self, identifier: int, topic: bytes, properties: bytes) -> None:
        self.packets += packet(0x32, struct.pack(">H", len(topic)) + topic + struct.pack(
            ">HB", identifier, len(properties)) + properties + b"payload")

    def test_a_message_arrives_without_its_invalid_property(self) -> None:
        kept = b"\x03" + string("text/plain")
        invalid = [b"\x08" + string("reply/#") + kept, b"\x08\0\0" + kept, b"\x01\x02" + kept,
                   b"\x26\0\1\xff\0\1v" + kept, kept + kept, b"\x23\0\1" + kept,
                   b"\x18\0\0\0\1" + kept, kept + b"\x7f", kept + b"\x09\0\x20"]
        for identifier, properties in enumerate(invalid, 1):
            self.offer(identifier, b"t", properties)
        reader = self.reader("t")
        self.source("t")
        for identifier in range(1, len(invalid) + 1):
            self.assertEqual(self.acknowledged.get(timeout=PATIENCE), identifier)
            self.assertEqual(reader.receive()[2][5:], bytes([len(kept)]) + kept + b"payload")
        eventually(lambda: "removed an invalid Response Topic" in self.broker.log())

    def test_an_invalid_topic_name_does_not_hold_up_the_next_message(self) -> None:
        for identifier, topic in enumerate((b"t/+", b"t/\xff", b"", b"t/good"), 1):
            self.offer(identifier, topic, b"")
        reader = self.reader("t/#")
        self.source("t/#")
        self.assertEqual(reader.take(1), [("t/good", b"payload")])
        self.counted({"received": 4, "failed": 3}, "/sources/mqtt:b")
        letters = self.expect(200, "GET", "/dead_letters/source:mqtt:b")["data"]
        self.assertEqual(["Topic Name" in x["reason"] for x in letters], [True] * 3)
        report = self.expect(200, "POST", "/dead_letters/source:mqtt:b/replay", {})
        self.assertEqual((report["replayed"], report["failed"]), (0, 3))

    def test_a_message_without_a_local_topic_or_a_rule_is_a_dead_letter(self) -> None:
        for identifier, topic in enumerate((b"$odd", b"t"), 1):
            self.offer(identifier, topic, b"")
        reader = self.reader("t")
        self.source("#")
        self.assertEqual(reader.take(1), [("t", b"payload")])
        letter, = self.expect(200, "GET", "/dead_letters/source:mqtt:b")["data"]
        self.assertIn("no rule reads it, and its topic '$odd'", letter["reason"])

    def test_a_source_of_dollar_topics_acknowledges_nothing_without_a_rule(self) -> None:
        self.offer(1, b"$odd", b"")
        self.source("$odd")
        eventually(lambda: "no enabled rule" in str(self.expect(200, "GET", "/sources/mqtt:b")))
        self.assertTrue(self.acknowledged.empty())

    def test_a_source_that_cannot_go_on_raises_an_alarm_until_it_does(self) -> None:
        self.offer(0, b"t", b"")
        self.source("t")
        eventually(lambda: "source_stopped:mqtt:b" in self.alarms(), self.alarms, 20)
        self.packets = b""
        self.offer(1, b"t", b"")
        eventually(lambda: "source_stopped:mqtt:b" not in self.alarms(), self.alarms)


if __name__ == "__main__":
    unittest.main()

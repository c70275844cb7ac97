#!/usr/bin/env python3
"""A lenient listener keeps every guarantee and limit. tests/support/firmware.py has the list."""

import signal
import struct
import unittest

from tests.server.access_case import Access
from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.packets import (AUTH, CONNACK, PINGRESP, PUBACK, PUBCOMP, PUBREC, PUBREL,
                                   SUBACK, Will, acknowledgement, connect_packet, packet,
                                   publish_packet, read_packet, string, subscribe_packet)

LENIENT = "[listeners.tcp.default]\nlenient = true\n"


def padded(whole: bytes) -> bytes:
    """The packet with four bytes of Remaining Length."""
    first, body, _ = read_packet(whole) or (0, b"", 0)
    return bytes([first, *(len(body) >> x & 127 | 128 for x in (0, 7, 14)), 0]) + body


class Lenient(Access):
    def test_a_deviation_grants_no_right(self) -> None:
        self.start("allow_anonymous = true\n" + LENIENT)
        self.client(user=None, version=4, code=4)
        for user in (b"alice\0", b"alice\xa0"):
            self.client(user=user, version=4, code=4)
        self.client("owned", clean=False, version=4)
        self.client("owned", "bob", "builder", clean=False, version=4, code=2)
        other = self.client("a")
        device = self.client(b"a\xa0")
        device.send_data(subscribe_packet(5, "own/a/#", identifier=0))
        self.assertEqual(b"\0\0\0\x87", device.expect(SUBACK))
        device.send_data(padded(publish_packet(5, "own/a/x", b"", 1, 0)))
        self.assertEqual(b"\0\0\x87", device.expect(PUBACK)[:3])
        other.ping()

    def test_repaired_properties_of_a_login_replace_no_proof(self) -> None:
        self.start(LENIENT)
        method, data = b"\x15" + string("SCRAM-SHA-256"), b"\x16" + string("n,,n=bob,r=abcdefgh")
        for password, code in (("builder", 0), ("wrong", 0x86)):
            with Client(self.broker.port) as device:  # EMQX 5 accepts data without a method.
                device.send_data(connect_packet(5, "a", properties=data, user="bob",
                                                password=password))
                self.assertEqual(code, device.expect(CONNACK)[1])
        with Client(self.broker.port) as device:
            device.send_data(connect_packet(5, "b", properties=method + data))
            device.expect(AUTH)
            device.send(AUTH << 4, b"\x18" + device.properties(method + method + data))
            self.assertEqual(0x87, device.expect(CONNACK)[1])
        self.assertEqual(3, self.metric("lenient_invalid_property"))

    def test_a_will_loses_its_retain_flag_while_retained_messages_are_off(self) -> None:
        self.start(LENIENT, "mqtt.retain_available=false")
        observer = self.client("observer")
        observer.subscribe("all/will")
        self.client("device", will=Will("all/will", "gone", retain=True)).socket.close()
        self.assertEqual([("all/will", b"gone")], observer.take(1))
        self.assertEqual(1, self.metric("lenient_will_flags"))

    def test_a_denied_will_stays_dropped_when_its_topic_is_allowed_later(self) -> None:
        self.start(LENIENT)
        self.client("device", will=Will("none/will", "will", 1))
        self.rules.write_text('no_match = "allow"\n')
        self.broker.reload()
        observer = self.client("observer")
        observer.subscribe("none/#", 1)
        self.client("device").publish_acked("none/will", b"marker")
        self.assertEqual([("none/will", b"marker")], observer.take(1))
        self.assertIn("will.denied", self.broker.log())

    def test_the_client_shows_each_deviation_once_and_keeps_its_mode(self) -> None:
        self.start(LENIENT)
        self.client("correct")
        device = self.client(b"a%\xa0", version=4)
        self.broker.reload(self.text.replace("lenient = true", "lenient = false"))
        for _ in range(2):
            device.send(0xC1)
            device.expect(PINGRESP)
        expected = {"invalid_text": 1, "header_flags": 2}
        self.assertEqual(expected, self.broker.ask("clients", "show", "a%25%A0")["deviations"])
        self.assertIn("header_flags", self.broker.ctl("clients", "show", "a%25%A0").stdout)
        with Api(self.broker, administrator(self.broker)) as api:
            self.assertEqual({"correct": {}, "a%25%A0": expected},
                             {x["clientid"]: x["deviations"] for x in api.get("/clients")["data"]})
            self.assertEqual(expected, api.get("/clients/a%2525%25A0")["deviations"])
        self.assertEqual(2, self.metric("lenient_header_flags"))
        self.client(b"b\xa0", code=0x81)

    def test_subscribers_get_only_correct_packets(self) -> None:
        self.start(LENIENT)
        device, receiver = self.client("device"), self.client("receiver")
        receiver.subscribe("all/t")
        stream = self.enterContext(receiver.socket.makefile("rb"))
        for size in (1, 2_000, 500_000):  # Large packets are otherwise forwarded as they came.
            correct = publish_packet(5, "all/t", b"x" * size, properties=b"\3\0\1b")
            for sent in (padded(correct), b"\x38" + correct[1:], publish_packet(
                    5, "all/t", b"x" * size, properties=b"\3\0\1a\x0b\1\3\0\1b\1\2")):
                device.send_data(sent)
                self.assertTrue(correct == stream.read(len(correct)), sent[:30])

    def test_a_long_subscribe_is_repaired_and_counted_once(self) -> None:
        self.start(LENIENT)
        device = self.client(version=4)
        filters = b"".join(string(f"all/{i}") + b"\xfd" for i in range(50_000))
        device.send_data(padded(packet(0x80, b"\0\0" + filters + b"\xff")))
        self.assertTrue(b"\0\0" + b"\1" * 50_000 == device.expect(SUBACK))
        device.publish("all/49999", b"x")
        self.assertEqual([("all/49999", b"x")], device.take(1))
        for kind in ("header_flags", "padded_length", "packet_id_zero", "option_bits",
                     "trailing_bytes"):
            self.assertEqual(1, self.metric("lenient_" + kind), kind)

    def test_a_deviating_ping_passes_a_packet_that_waits(self) -> None:
        self.start(LENIENT + 'messages_rate = "1/1h"\n')
        device = self.client(version=4)
        device.send_data(padded(publish_packet(4, "all/t", b"")) * 4 + padded(b"\xc1\0"))
        device.expect(PINGRESP)
        self.assertLess(self.metric("messages_received"), 4)

    def test_limits_hold(self) -> None:
        self.start(LENIENT + 'max_packet_size = "100KB"\n')
        self.client(b"\xa0" * 30_000, code=0x81)
        device = self.client()
        device.send_data(padded(publish_packet(5, "all/t", b"x" * 200_000))[:5])
        self.ended(device, 0x95)
        device = self.client()
        for alias in range(101, 119):  # 17 of these topics fit into mqtt.max_topic_alias_bytes.
            device.flush()
            device.send_data(publish_packet(5, "all/" + "t" * 60_000, b"",
                                            properties=struct.pack(">BH", 0x23, alias)))
        self.ended(device, 0x94)

    def test_qos_2_with_the_identifier_0_arrives_once_across_restarts(self) -> None:
        for step, ending in enumerate((signal.SIGKILL, signal.SIGTERM, signal.SIGTERM)):
            with Broker("listeners.tcp.default.lenient=true",
                        data_dir=self.directory / "data") as broker:
                receiver = self.enterContext(Client(broker.port, 4))
                if step == 0:
                    receiver.connect("receiver", clean=False).subscribe("t", 1)
                device = self.enterContext(Client(broker.port, 4)).connect("device", clean=False)
                device.send_data(publish_packet(4, "t", b"first", 2, 0, dup=step != 0))
                self.assertEqual(b"\0\0", device.expect(PUBREC))
                if step == 2:
                    device.send_data(acknowledgement(PUBREL, 0))
                    self.assertEqual(b"\0\0", device.expect(PUBCOMP))
                    device.send_data(publish_packet(4, "t", b"second", 2, 0))
                    self.assertEqual([("t", b"first"), ("t", b"second")],
                                     receiver.connect("receiver", clean=False).take(2))
                broker.end(ending)

    def test_a_puback_ends_qos_2_for_a_durable_session(self) -> None:
        self.start(LENIENT)
        self.client("device", clean=False, version=4).subscribe("all/t", 2)
        publisher = self.client("publisher")
        for number in (1, 2):
            device = self.client("device", clean=False, version=4)
            publisher.send_data(publish_packet(5, "all/t", b"%d" % number, 2, number))
            self.assertEqual([("all/t", b"%d" % number)], device.take(1))
            device.flush()


if __name__ == "__main__":
    unittest.main()

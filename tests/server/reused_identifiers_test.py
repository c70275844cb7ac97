#!/usr/bin/env python3
"""A till uses the Packet Identifier of an unfinished QoS 2 message for its next payment."""

import signal
import struct
import tempfile
import unittest
from typing import Any

from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.packets import PUBCOMP, PUBREC, PUBREL, acknowledgement, publish_packet, string
from tests.support.tiers import long_tier

DURABLE: dict[str, Any] = {"clean": False, "expiry": 3_600}
#: Sixteen topics lie in more than one of the four shards.
TOPICS = [f"pay/{i}" for i in range(16)]
SHARDS = "shards.count=4"


def alias(number: int) -> bytes:
    return struct.pack(">BH", 0x23, number)


def expiry(seconds: int) -> bytes:
    return struct.pack(">BI", 0x02, seconds)


class ReusedIdentifiers(unittest.TestCase):
    def till(self, node: Any, version: int = 5, **login: Any) -> Any:
        return self.enterContext(Client(node.port, version)).connect("till", **(login or DURABLE))

    def pay(self, till: Any, topic: str, payload: bytes, **more: Any) -> None:
        """Sends a PUBLISH with the identifier 1, and no PUBREL."""
        till.send_data(publish_packet(till.version, topic, payload, 2, 1, **more))
        self.assertIn(till.expect(PUBREC), (b"\0\1", b"\0\1\0"))

    def open_ledger(self, node: Any) -> None:
        with Client(node.port).connect("ledger", **DURABLE) as ledger:
            ledger.subscribe("pay/#", 1)

    def assert_ledger(self, node: Any, till: Any, payloads: list[bytes]) -> None:
        """Finishes the open exchange. The ledger has exactly these payloads, in any order."""
        till.send_data(acknowledgement(PUBREL, 1))
        self.assertIn(till.expect(PUBCOMP), (b"\0\1", b"\0\1\0"))
        for topic in TOPICS:
            till.publish_acked(topic, b"end")
        taken: list[bytes] = []
        with Client(node.port).connect("ledger", **DURABLE) as ledger:
            while taken.count(b"end") < len(TOPICS):
                taken.append(ledger.take(1)[0][1])
        self.assertEqual(sorted(payloads), sorted(x for x in taken if x != b"end"))

    def start(self, *settings: str, **more: Any) -> Any:
        return self.enterContext(Broker(*settings, **more))

    def test_a_payment_after_a_reboot_arrives_and_the_log_says_why(self) -> None:
        for version in 4, 5:
            with self.subTest(version=version), Broker() as broker:
                self.open_ledger(broker)
                for payload in b"first", b"second", b"first":
                    till = self.till(broker, version)
                    self.pay(till, "pay/0", payload)
                self.assert_ledger(broker, till, [b"first", b"second", b"first"])
                self.assertIn("publish.identifier_reused", broker.log())

    def test_it_arrives_on_the_same_connection_of_any_session(self) -> None:
        for login in DURABLE, {"clean": True}:
            with self.subTest(**login), Broker() as broker:
                self.open_ledger(broker)
                till = self.till(broker, **login)
                till.send_data(b"".join(publish_packet(5, "pay/0", x, 2, 1)
                                        for x in (b"1", b"2", b"2")))
                for _ in range(3):
                    till.expect(PUBREC)
                self.pay(till, "pay/0", b"2", properties=b"\x09" + string("correlation"))
                self.assert_ledger(broker, till, [b"1", b"2", b"2"])

    def test_it_arrives_in_another_shard_and_after_a_restart(self) -> None:
        data = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        broker = self.start(SHARDS, data_dir=data)
        self.open_ledger(broker)
        for number, topic in enumerate(TOPICS):
            self.pay(self.till(broker), topic, b"same")
            if number in (5, 10):
                broker.end(signal.SIGKILL if number == 5 else signal.SIGTERM)
                broker = self.start(SHARDS, data_dir=data)
                self.pay(self.till(broker), topic, b"same", dup=True)
        # The first shard has forgotten the identifier.
        self.pay(till := self.till(broker), TOPICS[0], b"same")
        self.assert_ledger(broker, till, [b"same"] * (len(TOPICS) + 1))

    def test_a_retransmission_arrives_once_whatever_its_alias_expiry_or_version(self) -> None:
        broker = self.start()
        self.open_ledger(broker)
        kind, note = b"\x03" + string("json"), b"\x26" + string("till") + string("7")
        till = self.till(broker)
        till.send_data(publish_packet(5, "pay/0", b"alias", properties=alias(1), qos=1))
        till.receive()
        self.pay(till, "", b"once", properties=kind + alias(1) + note + expiry(900))
        self.pay(till, "", b"once", properties=kind + note + alias(1))
        self.pay(self.till(broker), "pay/0", b"once", dup=True,
                 properties=expiry(800) + note + alias(2) + kind)
        self.pay(till := self.till(broker, 4), "pay/0", b"once", dup=True)
        self.assert_ledger(broker, till, [b"alias", b"once"])
        self.assertNotIn("publish.identifier_reused", broker.log())

    def test_the_topic_of_an_alias_counts_and_not_its_number(self) -> None:
        broker = self.start()
        self.open_ledger(broker)
        till = self.till(broker)
        for topic in "pay/0", "pay/1":
            till.send_data(publish_packet(5, topic, b"alias", properties=alias(1), qos=1))
            till.receive()
            self.pay(till, "", b"same", properties=alias(1))
        self.assert_ledger(broker, till, [b"alias", b"same"] * 2)

    def test_the_topic_counts_as_it_was_before_a_rewrite(self) -> None:
        data = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        for target in TOPICS[:3]:  # The rule changes between the attempts.
            broker = self.start(
                SHARDS, 'rewrite.rules=[{ action = "publish", source_topic = "old/#", '
                f're = "^old/.*$", dest_topic = "{target}" }}]', data_dir=data)
            if target == TOPICS[0]:
                self.open_ledger(broker)
            self.pay(till := self.till(broker), "old/a", b"same")
            if target != TOPICS[2]:
                broker.end(signal.SIGKILL)
        self.pay(till, "old/b", b"same")
        self.assert_ledger(broker, till, [b"same"] * 2)

    @long_tier
    def test_it_arrives_at_another_node_also_after_a_crash(self) -> None:
        cluster = self.enterContext(Cluster(SHARDS, TOLERATE_SLOW_DISKS, TOLERATE_STALLS))
        a, b, c = cluster.nodes
        self.open_ledger(b)
        for number, topic in enumerate(TOPICS):
            for step in 0, 1:  # The second one is a retransmission.
                self.pay(self.till(cluster.nodes[(number + step) % 3]), topic, b"%d" % number)
        self.pay(self.till(a), "pay/0", b"before")
        a.kill()
        self.pay(self.till(b), "pay/0", b"before", dup=True)
        self.pay(till := self.till(c), "pay/1", b"after")
        self.assert_ledger(c, till, [*(b"%d" % i for i in range(len(TOPICS))), b"before", b"after"])


if __name__ == "__main__":
    unittest.main()

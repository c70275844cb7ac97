#!/usr/bin/env python3
"""The fast client finds what a dishonest broker does to its messages."""

import asyncio
import collections
import struct
import unittest
from collections.abc import Callable

from tests.crash.volume_client import Stream, VolumeClient
from tests.support.packets import (CONNACK, CONNECT, PINGREQ, PINGRESP, PUBACK, PUBCOMP, PUBLISH,
                                   PUBREC, PUBREL, SUBACK, SUBSCRIBE, Message, acknowledgement,
                                   packet, publish_packet, read_packet, read_publish)
from tests.support.waiting import PATIENCE

STREAMS, STREAMS_OF_QOS_2 = 8, 2
# Given the payloads of a topic so far, returns those to deliver for the last one.
Forgery = Callable[[list[bytes]], list[bytes]]


def at_tenth(forge: Forgery) -> Forgery:
    return lambda seen: forge(seen) if len(seen) == 10 else seen[-1:]


class MockBroker:
    """Keeps sessions in memory, and delivers what its forgery says."""

    def __init__(self, forgery: Forgery) -> None:
        self.forgery = forgery
        self.forgets_sessions = False
        self.cuts_publishers = False  # once each, instead of acknowledging message 10
        self.sessions: dict[bytes, asyncio.StreamWriter] = {}
        self.seen: dict[str, list[bytes]] = collections.defaultdict(list)
        self.repetitions: list[Message] = []
        self.unconfirmed: dict[bytes, dict[int, bytes]] = collections.defaultdict(dict)
        self.packet_ids: collections.Counter[bytes] = collections.Counter()

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        data, client = b"", b""
        try:
            while more := await reader.read(1 << 16):
                data, at = data + more, 0
                while not writer.is_closing() and (whole := read_packet(data, at)):
                    first_byte, body, at = whole
                    if first_byte >> 4 == CONNECT:
                        client = body[body.index(b"volume-"):]
                    self.handle(client, first_byte, body, writer)
                data = data[at:]
        except ConnectionError:
            pass
        writer.close()

    def handle(self, client: bytes, first_byte: int, body: bytes,
               writer: asyncio.StreamWriter) -> None:
        kind, packet_id = first_byte >> 4, int.from_bytes(body[:2], "big")
        if kind == CONNECT:
            present = client in self.sessions and not self.forgets_sessions
            self.sessions[client] = writer
            writer.write(packet(CONNACK << 4, bytes([present, 0, 0]))
                         + b"".join(self.unconfirmed[client].values()))
        elif kind == SUBSCRIBE:
            writer.write(packet(SUBACK << 4, body[:2] + b"\0" + body[-1:]))
        elif kind == PUBLISH:
            self.publish(read_publish(5, first_byte, body), writer)
        elif kind == PUBREC:
            self.unconfirmed[client][packet_id] = acknowledgement(PUBREL, packet_id)
            writer.write(acknowledgement(PUBREL, packet_id))
        elif kind in (PUBACK, PUBCOMP):
            self.unconfirmed[client].pop(packet_id, None)
        elif kind == PUBREL:
            writer.write(acknowledgement(PUBCOMP, packet_id))
        elif kind == PINGREQ:
            writer.write(packet(PINGRESP << 4, b""))

    def publish(self, message: Message, writer: asyncio.StreamWriter) -> None:
        seen = self.seen[message.topic]
        if struct.unpack_from("Q", message.payload)[0] <= len(seen):
            self.repetitions.append(message)
        else:
            seen.append(message.payload)
            for payload in self.forgery(seen):
                self.deliver(message, payload)
            if self.cuts_publishers and len(seen) == 10:
                writer.close()
                return
        writer.write(acknowledgement(PUBACK if message.qos == 1 else PUBREC, message.identifier))

    def deliver(self, message: Message, payload: bytes) -> None:
        client = b"volume-subscriber" + message.topic[-1].encode()
        self.packet_ids[client] += 1
        packet_id = self.packet_ids[client] % 65_535 + 1
        data = publish_packet(5, message.topic, payload, message.qos, packet_id)
        self.unconfirmed[client][packet_id] = data
        if not self.sessions[client].is_closing():
            self.sessions[client].write(data)


class VolumeTest(unittest.IsolatedAsyncioTestCase):
    async def play(self, broker: MockBroker, stall_ms: int = 30_000) -> list[Stream]:
        server = await asyncio.start_server(broker.serve, "127.0.0.1", 0)
        self.addCleanup(server.close)
        client = VolumeClient([server.sockets[0].getsockname()[1]], 1, 8, 30_000, stall_ms)
        self.addCleanup(client.close)
        async with asyncio.timeout(PATIENCE):
            while sum(len(x) > 11 for x in broker.seen.values()) < STREAMS:
                await asyncio.sleep(0.02)
        return await asyncio.to_thread(client.finish)

    def check(self, streams: list[Stream], lost: int = 0, doubled: int = 0, out_of_order: int = 0,
              text: str = "") -> None:
        self.assertEqual((lost, doubled, out_of_order), (
            sum(x["lost"] for x in streams), sum(x["doubled"] for x in streams),
            sum(x["out_of_order"] for x in streams)))
        violations = "\n".join(text for x in streams for text in x["violations"])
        self.assertIn(text, violations)
        self.assertEqual(bool(text), bool(violations), violations)

    async def test_an_honest_broker_passes_and_every_message_is_counted(self) -> None:
        broker = MockBroker(lambda seen: seen[-1:])
        streams = await self.play(broker)
        self.check(streams)
        self.assertEqual(sum(map(len, broker.seen.values())),
                         sum(x["acknowledged"] for x in streams))

    async def test_a_lost_message_is_found(self) -> None:
        streams = await self.play(MockBroker(at_tenth(lambda seen: [])), stall_ms=2_000)
        self.check(streams, lost=STREAMS, text="messages 10 to 10 were acknowledged and never")

    async def test_a_duplicate_is_an_error_only_at_qos_2(self) -> None:
        streams = await self.play(MockBroker(at_tenth(lambda seen: [seen[-1], seen[2]])))
        self.check(streams, doubled=STREAMS_OF_QOS_2, text="message 3 arrived twice at QoS 2")

    async def test_a_wrong_order_is_found(self) -> None:
        def swap(seen: list[bytes]) -> list[bytes]:
            if len(seen) == 10:
                return []
            return [seen[10], seen[9]] if len(seen) == 11 else seen[-1:]
        self.check(await self.play(MockBroker(swap)), out_of_order=STREAMS,
                   text="message 10 arrived after message 11")

    async def test_a_damaged_payload_is_found(self) -> None:
        broker = MockBroker(at_tenth(lambda seen: [seen[-1][:-8] + bytes(8), seen[-1]]))
        self.check(await self.play(broker), text="the payload of message 10 is damaged")

    async def test_mqtt5_4_4_0_1_a_publisher_resends_with_dup_after_a_reconnect(self) -> None:
        broker = MockBroker(lambda seen: seen[-1:])
        broker.cuts_publishers = True
        self.check(await self.play(broker))
        self.assertGreaterEqual(len(broker.repetitions), STREAMS)
        self.assertTrue(all(x.dup for x in broker.repetitions))

    async def test_a_forgotten_session_is_found(self) -> None:
        broker = MockBroker(lambda seen: seen[-1:])
        broker.cuts_publishers = broker.forgets_sessions = True
        self.check(await self.play(broker), text="Session Present is 0")


if __name__ == "__main__":
    unittest.main()

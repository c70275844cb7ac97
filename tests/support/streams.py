"""Fills streams, and reads them over MQTT and HTTP."""

import dataclasses
import struct
import urllib.parse
from collections.abc import Iterable
from typing import Any

from tests.support.packets import (PAIR, PUBACK, acknowledgement, publish_packet, read_publish,
                                   string)

#: The limit of a stream that fits onto every test machine.
SMALL = {"limits": {"max_shard_message_bytes": "1MB"}}


@dataclasses.dataclass
class Reading:
    topic: str
    payload: bytes
    qos: int
    properties: dict[str, str]


def user_property(name: str, value: object) -> bytes:
    return bytes([PAIR]) + string(name) + string(str(value))


def starting_at(offset: object) -> bytes:
    """The properties of a SUBSCRIBE."""
    return user_property("stream-offset", offset)


def user_properties(encoded: bytes) -> dict[str, str]:
    texts, at = [], 0
    while at < len(encoded):
        assert encoded[at] == PAIR, f"the property {encoded[at]:#x}"
        at += 1
        for _ in range(2):
            size = struct.unpack_from(">H", encoded, at)[0]
            texts.append(encoded[at + 2:at + 2 + size].decode())
            at += 2 + size
    return dict(zip(texts[::2], texts[1::2]))


def receive(client: Any, count: int, acknowledges: bool = True) -> list[Reading]:
    readings: list[Reading] = []
    for _ in range(count):
        packet = client.receive()
        assert packet, f"the connection ended after {len(readings)} of {count} messages"
        message = read_publish(client.version, packet[1], packet[2])
        if message.qos and acknowledges:
            client.send_data(acknowledgement(PUBACK, message.identifier))
        readings.append(Reading(message.topic, message.payload, message.qos,
                                user_properties(message.properties)))
    return readings


def publish_all(client: Any, messages: Iterable[tuple[str, bytes]], window: int = 20) -> None:
    """Publishes at QoS 1, and returns when all messages are acknowledged as stored."""
    packets = [publish_packet(client.version, topic, payload, 1, i % window + 1)
               for i, (topic, payload) in enumerate(messages)]
    for start in range(0, len(packets), window):
        batch = packets[start:start + window]
        client.send_data(b"".join(batch))
        for _ in batch:
            assert client.expect(PUBACK)[2:3] in (b"", b"\0")


def messages_path(name: str, **query: object) -> str:
    return f"/stream/{name}/messages?{urllib.parse.urlencode(query)}"


def replay(api: Any, name: str, **query: object) -> list[Any]:
    """All selected messages, page by page."""
    rows = []
    while True:
        page = api.get(messages_path(name, **query))
        rows += page["data"]
        if not page["meta"]["hasnext"]:
            return rows
        query["cursor"] = page["meta"]["cursor"]

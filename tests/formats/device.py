"""A client that lasts, and what it is owed when it comes back."""

import struct
from dataclasses import dataclass, field

from tests.support.client import Client
from tests.support.packets import (CONNACK, PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL,
                                   SESSION_EXPIRY, SUBACK, Will, acknowledgement, connect_packet,
                                   publish_packet, read_publish, subscribe_packet)

FOREVER = 0xFFFFFFFF  # Session Expiry Interval
EXPIRY, IDENTIFIER, USER_PROPERTY = 0x02, 0x0B, 0x26

SUBSCRIBES = 0xFFFF  # Packet Identifier


@dataclass
class Message:
    """As a subscriber gets it."""
    topic: str
    payload: str
    qos: int = 1
    retain: bool = False
    properties: str = ""  # hexadecimal, without the Message Expiry Interval
    # Of one that was sent before: its Packet Identifier, and DUP is set.
    sent_as: int = 0


@dataclass
class Publication:
    """Of QoS 2, of which the client has PUBREC and no PUBCOMP."""
    identifier: int
    topic: str
    payload: str


@dataclass
class Owed:
    """What a client finds when it comes back."""
    client_id: str
    version: int = 5
    messages: list[Message] = field(default_factory=list)
    releases: list[int] = field(default_factory=list)  # PUBREL comes again
    unfinished: list[Publication] = field(default_factory=list)


def without_expiry(properties: bytes) -> bytes:
    """@param properties  of a PUBLISH, of the kinds that are used here."""
    kept, at = b"", 0
    while at < len(properties):
        kind, begin = properties[at], at
        if kind == EXPIRY:
            at += 5
            continue
        if kind == USER_PROPERTY:
            for _ in range(2):
                at += 2 + struct.unpack_from(">H", properties, at + 1)[0]
            at += 1
        else:
            assert kind == IDENTIFIER and properties[at + 1] < 128
            at += 2
        kept += properties[begin:at]
    return kept


class Device(Client):
    """A client with a session that outlives its connection."""

    def enter(self, client_id: str, expiry: int = FOREVER,
              will: Will | None = None) -> "Device":
        lasting = struct.pack(">BI", SESSION_EXPIRY, expiry)
        self.send_data(connect_packet(self.version, client_id, False, 0, lasting, will))
        # Packet Identifiers whose PUBREL or SUBACK is to come.
        self.open: list[int] = []
        self.owed = Owed(client_id, self.version)
        answer = self.expect(CONNACK)
        assert answer[1] == 0, f"{client_id}: CONNACK {answer[1]:#x}"
        self.session_present = bool(answer[0])
        return self

    def say(self, topic: str, payload: str, qos: int = 1, retain: bool = False,
            properties: bytes = b"", identifier: int = 1, dup: bool = False,
            complete: bool = True) -> None:
        """Publishes, and waits for what acknowledges it.

        @param complete  false: a message of QoS 2 stops at its PUBREC.
        """
        self.send_data(publish_packet(self.version, topic, payload.encode(), qos,
                                      identifier, retain, dup, properties))
        if qos == 1:
            self.taken(self.expect(PUBACK))
        elif qos == 2:
            self.taken(self.expect(PUBREC))
            if complete:
                self.release(identifier)

    def release(self, identifier: int) -> None:
        self.send(PUBREL << 4 | 2, struct.pack(">H", identifier))
        self.taken(self.expect(PUBCOMP))

    @staticmethod
    def taken(answer: bytes) -> None:
        assert len(answer) == 2 or answer[2] < 0x80, f"refused: {answer[2]:#x}"

    def begin_to_subscribe(self, topic_filter: str) -> None:
        """Messages may come before the SUBACK."""
        self.open.append(SUBSCRIBES)
        self.send_data(subscribe_packet(self.version, topic_filter, 1, SUBSCRIBES))

    def next_message(self) -> tuple[Message, int]:
        """@returns it with its Packet Identifier; nothing is acknowledged."""
        got = self.receive()
        assert got and got[0] == PUBLISH, f"{got} instead of a PUBLISH"
        return self.read_message(got[1], got[2])

    def read_message(self, first: int, body: bytes) -> tuple[Message, int]:
        got = read_publish(self.version, first, body)
        return Message(got.topic, got.payload.decode(), got.qos, got.retain,
                       without_expiry(got.properties).hex(),
                       got.identifier if got.dup else 0), got.identifier

    def answer(self, kind: int, identifier: int) -> None:
        self.send_data(acknowledgement(kind, identifier))

    def next_event(self) -> Message | int | None:
        """The next message, or the Packet Identifier of one whose PUBREL comes
        again, acknowledged; None for what only completes something."""
        got = self.receive()
        assert got, "the broker has closed the connection"
        kind, first, body = got
        if kind == PUBREL:
            identifier = struct.unpack_from(">H", body)[0]
            self.answer(PUBCOMP, identifier)
            if identifier not in self.open:
                return identifier
            self.open.remove(identifier)
            return None
        if kind == SUBACK:
            assert body[-1] < 0x80, f"SUBACK {body[-1]:#x}"
            self.open.remove(SUBSCRIBES)
            return None
        assert kind == PUBLISH, f"type {kind}"
        message, identifier = self.read_message(first, body)
        if message.qos == 1:
            self.answer(PUBACK, identifier)
        elif message.qos == 2:
            self.answer(PUBREC, identifier)
            self.open.append(identifier)
        return message

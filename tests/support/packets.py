"""MQTT packets as bytes, for all clients in Python. It shares no code with the broker."""

import dataclasses
import struct

CONNECT, CONNACK, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP = range(1, 8)
SUBSCRIBE, SUBACK, UNSUBSCRIBE, UNSUBACK = 8, 9, 10, 11
PINGREQ, PINGRESP, DISCONNECT, AUTH = 12, 13, 14, 15

# Properties of a CONNACK by the form of their value.
BYTES = {0x24, 0x25, 0x28, 0x29, 0x2A}
SHORTS = {0x13, 0x21, 0x22}
LONGS = {0x11, 0x27}
STRINGS = {0x12, 0x1A, 0x1C, 0x1F, 0x15, 0x16}
PAIR = 0x26
SESSION_EXPIRY, WILL_DELAY, RECEIVE_MAXIMUM = 0x11, 0x18, 0x21


@dataclasses.dataclass(slots=True)
class Message:
    """A PUBLISH that was received."""
    topic: str
    payload: bytes
    qos: int
    dup: bool
    retain: bool
    identifier: int = 0
    properties: bytes = b""  # encoded, without their length


@dataclasses.dataclass
class Will:
    topic: str
    payload: str
    qos: int = 0
    delay: int = 0  # seconds
    retain: bool = False


def variable(value: int) -> bytes:
    out = bytearray()
    while True:
        value, digit = divmod(value, 128)
        out.append(digit | (128 if value else 0))
        if not value:
            return bytes(out)


def packet(first_byte: int, body: bytes) -> bytes:
    return bytes([first_byte]) + variable(len(body)) + body


def string(value: str | bytes) -> bytes:
    data = value.encode() if isinstance(value, str) else value
    return struct.pack(">H", len(data)) + data


def read_variable(data: bytes | bytearray, at: int) -> tuple[int, int]:
    value = shift = 0
    while True:
        digit = data[at]
        at += 1
        value |= (digit & 127) << shift
        if digit < 128:
            return value, at
        shift += 7


def numbers_of(data: bytes, at: int) -> dict[int, int]:
    """The numeric properties that begin with their length at `at`."""
    length, at = read_variable(data, at)
    end = at + length
    found: dict[int, int] = {}
    while at < end:
        name = data[at]
        at += 1
        if name in BYTES:
            found[name], at = data[at], at + 1
        elif name in SHORTS:
            found[name], at = struct.unpack_from(">H", data, at)[0], at + 2
        elif name in LONGS:
            found[name], at = struct.unpack_from(">I", data, at)[0], at + 4
        elif name in STRINGS or name == PAIR:
            for _ in range(2 if name == PAIR else 1):
                at += 2 + struct.unpack_from(">H", data, at)[0]
        else:
            raise ValueError(f"property {name:#04x}")
    return found


def property_list(version: int, properties: bytes = b"") -> bytes:
    """Encoded properties behind their length; only MQTT 5 has them."""
    return variable(len(properties)) + properties if version == 5 else b""


def connect_packet(version: int, client_id: str | bytes, clean: bool = True, keep_alive: int = 0,
                   properties: bytes = b"", will: Will | None = None,
                   user: str | bytes | None = None, password: str | bytes | None = None) -> bytes:
    flags = 2 * clean | 0x80 * (user is not None) | 0x40 * (password is not None)
    payload = string(client_id)
    if will:
        flags |= 4 | will.qos << 3 | will.retain << 5
        delay = struct.pack(">BI", WILL_DELAY, will.delay) if will.delay else b""
        payload += property_list(version, delay) + string(will.topic) + string(will.payload)
    payload += b"".join(string(x) for x in (user, password) if x is not None)
    return packet(CONNECT << 4, string("MQTT") + struct.pack(">BBH", version, flags, keep_alive)
                  + property_list(version, properties) + payload)


def publish_packet(version: int, topic: str | bytes, payload: bytes, qos: int = 0,
                   identifier: int = 1, retain: bool = False, dup: bool = False,
                   properties: bytes = b"") -> bytes:
    return packet(PUBLISH << 4 | dup << 3 | qos << 1 | retain,
                  string(topic) + (struct.pack(">H", identifier) if qos else b"")
                  + property_list(version, properties) + payload)


def subscribe_packet(version: int, topic_filter: str | bytes, options: int = 0,
                     identifier: int = 1, properties: bytes = b"") -> bytes:
    return packet(SUBSCRIBE << 4 | 2, struct.pack(">H", identifier)
                  + property_list(version, properties) + string(topic_filter) + bytes([options]))


def acknowledgement(kind: int, identifier: int) -> bytes:
    """PUBACK, PUBREC, PUBREL or PUBCOMP without a Reason Code."""
    return struct.pack(">BBH", kind << 4 | 2 * (kind == PUBREL), 2, identifier)


def read_packet(data: bytes | bytearray, at: int = 0) -> tuple[int, bytes, int] | None:
    """@returns first byte, body and end of the packet at `at`; None if it is not whole yet."""
    try:
        length, begin = read_variable(data, at + 1)
    except IndexError:
        return None
    end = begin + length
    return (data[at], bytes(memoryview(data)[begin:end]), end) if end <= len(data) else None


def read_publish(version: int, first_byte: int, body: bytes) -> Message:
    assert first_byte >> 4 == PUBLISH, f"type {first_byte >> 4} instead of PUBLISH"
    qos, identifier, properties = first_byte >> 1 & 3, 0, b""
    at = 2 + (body[0] << 8 | body[1])
    topic = body[2:at].decode()
    if qos:
        identifier, at = body[at] << 8 | body[at + 1], at + 2
    if version == 5:
        length, at = read_variable(body, at)
        properties, at = body[at:at + length], at + length
    return Message(topic, body[at:], qos, bool(first_byte & 8), bool(first_byte & 1), identifier,
                   properties)

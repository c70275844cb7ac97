"""Plays faulty firmware against a broker on loopback, and records what it answers.

usage: python3 -m tests.support.firmware PORT "EMQX 4.4.19"

This rewrites the expected values in firmware.json. The broker needs EMQX's default settings:
anonymous access, no strict_mode, and an ACL that denies only `firmware/denied/#`:

    {deny, all, publish, ["firmware/denied/#"]}.
    {allow, all}.
"""

import contextlib
import dataclasses
import json
import pathlib
import sys
import uuid
from collections.abc import Callable

from tests.support.client import Client
from tests.support.packets import (CONNACK, DISCONNECT, PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL,
                                   SUBACK, UNSUBACK, Will, acknowledgement, connect_packet, packet,
                                   publish_packet, read_publish, string, subscribe_packet)

EXPECTED = pathlib.Path(__file__).with_suffix(".json")
ACL_CONF = '{deny, all, publish, ["firmware/denied/#"]}.\n{allow, all}.\n'
ANSWERS = {PUBACK: "PUBACK", PUBREC: "PUBREC", PUBREL: "PUBREL", PUBCOMP: "PUBCOMP",
           UNSUBACK: "UNSUBACK"}


class Ended(Exception):
    """The broker has refused the device, or has closed its connection."""


class Device(contextlib.ExitStack):
    """The connections of one case. `seen` has their packets, without what MQTT leaves open."""

    def __init__(self, port: int, version: int) -> None:
        super().__init__()
        self.port, self.version = port, version
        self.name = uuid.uuid4().hex[:20]
        self.seen: list[str] = []
        self.client = self.open()

    def open(self) -> Client:
        client: Client = self.enter_context(Client(self.port, self.version))
        return client

    def send(self, data: bytes, answers: int = 1) -> None:
        with contextlib.suppress(ConnectionError):
            self.client.send_data(data)
        self.seen += sorted(self.read(self.client) for _ in range(answers))

    def read(self, client: Client) -> str:
        kind, first, body = client.receive() or (DISCONNECT, 0, b"")
        if kind == DISCONNECT or kind == CONNACK and body[1] != 0:
            raise Ended
        if kind == CONNACK:
            return "CONNACK resumed" if body[0] else "CONNACK"
        if kind == PUBLISH:
            message = read_publish(self.version, first, body)
            return f"PUBLISH {message.topic} {message.payload.decode()}"
        identifier = int.from_bytes(body[:2], "big")
        if kind == SUBACK:
            return f"SUBACK {identifier} {body[3 if self.version == 5 else 2:].hex()}"
        has_failed = kind != UNSUBACK and body[2:3] >= b"\x80"
        return f"{ANSWERS.get(kind, 'PINGRESP')} {identifier}" + " failed" * has_failed

    def probe(self) -> None:
        """Shows that the connection still works. Unlike a ping, this passes no packet."""
        self.send(subscribe_packet(self.version, "firmware/probe", identifier=99))


Script = Callable[[Device], None]


@dataclasses.dataclass
class Case:
    deviation: str  # the kind that Troupe counts; empty if there is none
    version: int
    script: Script
    packets: bytes = b""  # what it sends, if the packets alone decide the result


def connects(deviation: str, data: str | bytes, version: int = 4) -> Case:
    raw = bytes.fromhex(data) if isinstance(data, str) else data

    def script(device: Device) -> None:
        device.send(raw)
        device.probe()
    return Case(deviation, version, script, raw)


def sends(deviation: str, *steps: tuple[str | bytes, int], version: int = 4) -> Case:
    """A device that has subscribed to `t` sends packets, and awaits so many answers to each."""
    raw = [(bytes.fromhex(x) if isinstance(x, str) else x, answers) for x, answers in steps]

    def script(device: Device) -> None:
        device.client.connect(device.name).subscribe("t")
        for data, answers in raw:
            device.send(data, answers)
        device.probe()
    return Case(deviation, version, script, b"".join(data for data, _ in raw))


def publishes_with(deviation: str, properties: str) -> Case:
    data = publish_packet(5, "t", b"x", properties=bytes.fromhex(properties))
    return sends(deviation, (data, 1), version=5)


def leaves(deviation: str, topic: str, last: str, version: int = 4, is_heard: bool = False) -> Case:
    """A device with a Will ends with `last`. An observer records the Will or a later marker."""
    def script(device: Device) -> None:
        observer = device.open().connect("o" + device.name)
        observer.subscribe("firmware/#")
        device.send(connect_packet(version, device.name, will=Will(topic, "will")))
        device.send(bytes.fromhex(last), 0)
        while device.client.receive():
            pass
        if not is_heard:
            device.open().connect(device.name).publish("firmware/will", b"marker")
        device.seen.append(device.read(observer))
    return Case(deviation, version, script)


def acknowledges(qos: int, kind: int) -> Case:
    """With a Receive Maximum of 1, the second message shows that the first one is settled."""
    def script(device: Device) -> None:
        device.client.connect(device.name, receive_maximum=1).subscribe("t", qos)
        publisher = device.open().connect("p" + device.name)
        publisher.send_data(publish_packet(5, "t", b"first", qos, 1))
        _, first, body = device.client.receive()
        identifier = read_publish(5, first, body).identifier
        device.send(acknowledgement(kind, identifier), 1 if kind == PUBREC else 0)
        if kind == PUBREC:
            device.send(acknowledgement(PUBCOMP, identifier), 0)
        publisher.send_data(publish_packet(5, "t", b"second", qos, 2))
        device.seen.append(device.read(device.client))
    return Case("ack_type", 5, script)


def signs_its_user_name(device: Device) -> None:
    for user in ("box;1900000001", "box;1900000002"):
        device.client = device.open()
        device.send(connect_packet(4, device.name, clean=False, user=user, password="x"))


MQTT = "00044d515454"
CASES = {
    "long_client_id_in_3_1": connects("long_client_id", packet(
        0x10, string("MQIsdp") + b"\3\2\0\x3c" + string("0123456789abcdef01234567")), 3),
    "will_qos_without_will": connects("will_flags", f"100d {MQTT} 04 0a 003c 000161"),
    "will_retain_without_will": connects("will_flags", f"100e {MQTT} 05 22 003c 00 000162", 5),
    "password_without_user": connects("lone_password", f"1010 {MQTT} 04 42 003c 000163 000178"),
    "stray_byte_in_client_id": connects("invalid_text", f"100e {MQTT} 04 02 003c 000261a0"),
    "nul_in_client_id": connects("invalid_text", connect_packet(4, b"d\0")),
    "gbk_user_name": connects("invalid_text", connect_packet(4, "e", user=b"\xc9\xe8\xb1\xb8")),
    "connect_with_qos_1": connects("header_flags", f"120d {MQTT} 04 02 003c 000166"),
    "connect_with_padded_length": connects("padded_length", f"108d00 {MQTT} 04 02 003c 000167"),
    "bridge_bit_in_5": connects("protocol_level", f"100e {MQTT} 85 02 003c 00 000168", 5),
    "will_delay_in_connect": connects(
        "invalid_property", connect_packet(5, "i", properties=b"\x18\0\0\0\1"), 5),
    "will_below_sys": connects("denied_will", connect_packet(4, "j", will=Will("$SYS/j", ""))),
    "will_on_a_denied_topic": leaves("denied_will", "firmware/denied/a", "20020000"),
    "signed_user_name": Case("", 4, signs_its_user_name),

    "subscribe_with_id_0": sends("packet_id_zero", ("8206 0000 000175 01", 1),
                                 ("3004 000175 78", 1)),
    "subscribe_with_dup": sends("header_flags", ("8a06 0001 000174 01", 1)),
    "subscribe_with_qos_0": sends("header_flags", ("8006 0001 000174 01", 1)),
    "subscribe_with_reserved_bits": sends("option_bits", ("8206 0001 000175 c5", 1),
                                          ("3004 000175 78", 1)),
    "subscribe_with_trailing_byte": sends("trailing_bytes", ("8207 0001 000175 01 00", 1)),
    "retain_handling_3": sends("option_bits", (subscribe_packet(5, "u", 0x31), 1), version=5),
    "shared_with_no_local": sends("option_bits", (subscribe_packet(5, "$share/g/v", 5), 1),
                                  version=5),
    "padded_subscription_id": sends("padded_length", ("820a 0001 03 0b8100 000175 01", 1),
                                    version=5),
    "unsubscribe_with_id_0": sends("packet_id_zero", ("a205 0000 000174", 1)),
    "unsubscribe_with_qos_0": sends("header_flags", ("a005 0001 000174", 1)),
    "unsubscribe_with_options": sends("trailing_bytes", ("a206 0001 000174 00", 1)),

    "qos_0_with_dup": sends("header_flags", ("3804 000174 78", 1)),
    "qos_1_with_id_0": sends("packet_id_zero", ("3206 000174 0000 78", 2)),
    "qos_2_with_id_0": sends("packet_id_zero", ("3406 000174 0000 78", 2), ("6202 0000", 1)),
    "pubrel_with_qos_0": sends("header_flags", ("3406 000174 0001 78", 2), ("6002 0001", 1)),
    "publish_with_padded_length": sends("padded_length", ("3084808000 000174 78", 1)),
    "padded_property_length": sends("padded_length", ("3006 000174 8000 78", 1), version=5),
    "missing_property_length": sends("invalid_property", ("3003 000174", 1), version=5),
    "repeated_property": publishes_with("invalid_property", "03000161 03000162"),
    "subscription_id_in_publish": publishes_with("invalid_property", "0b01"),
    "payload_format_2": publishes_with("invalid_property", "0102"),
    "nul_in_user_property": publishes_with("invalid_property", "26 000161 00026200"),
    "topic_alias_1000": sends("topic_alias", ("3008 000174 03 2303e8 78", 1),
                              ("3007 0000 03 2303e8 79", 1), version=5),

    "puback_with_qos_1": sends("header_flags", ("4202 0007", 0)),
    "puback_with_id_0": sends("packet_id_zero", ("4002 0000", 0)),
    "puback_with_unknown_reason": sends("unknown_reason", ("4003 0007 01", 0), version=5),
    "puback_for_qos_2": acknowledges(2, PUBACK),
    "pubrec_for_qos_1": acknowledges(1, PUBREC),
    "ping_with_flags": sends("header_flags", ("c200", 1)),
    "disconnect_with_flags": leaves("header_flags", "firmware/will", "e200"),
    "disconnect_with_server_reason": leaves("unknown_reason", "firmware/will", "e0018b", 5, True),

    "reserved_connect_flag": connects("", f"100d {MQTT} 04 03 003c 00016b"),
    "byte_behind_connect": connects("", f"100e {MQTT} 04 02 003c 00016c 00"),
    "missing_password": connects("", f"1010 {MQTT} 04 c2 003c 00016d 000175"),
    "name_of_another_version": connects("", f"100d {MQTT} 03 02 003c 00016e"),
    "durable_without_client_id": connects("", connect_packet(4, "", clean=False)),
    "empty_will_topic": connects("", connect_packet(4, "o", will=Will("", ""))),
    "receive_maximum_0": connects("", connect_packet(5, "p", properties=b"\x21\0\0"), 5),
    "second_connect": sends("", (connect_packet(4, "q"), 1)),
    "publish_with_qos_3": sends("", ("3606 000174 0001 78", 1)),
    "wildcard_in_topic": sends("", ("3206 000123 0001 78", 1)),
    "nul_in_topic": sends("", ("3207 00027400 0001 78", 1)),
    "stray_byte_in_filter": sends("", ("8207 0001 000274a0 01", 1)),
    "subscribe_without_options": sends("", ("8205 0001 000174", 1)),
    "subscription_with_qos_3": sends("", ("8206 0001 000174 03", 1)),
    "topic_alias_0": publishes_with("", "230000"),
    "unknown_property": publishes_with("", "7f00"),
    "ping_with_a_body": sends("", ("c00100", 1)),
}


def play(case: Case, port: int) -> list[str]:
    with Device(port, case.version) as device:
        try:
            case.script(device)
        except Ended:
            device.seen.append("closed")
        except TimeoutError:
            device.seen.append("no answer")
    return device.seen


def write_expected(source: str, results: dict[str, list[str]]) -> None:
    rows = ",\n".join(f' "{name}": {json.dumps(seen)}' for name, seen in results.items())
    EXPECTED.write_text(f'{{"source": {json.dumps(source)}, "cases": {{\n{rows}\n}}}}\n')


if __name__ == "__main__":
    if len(sys.argv) != 3 or not sys.argv[1].isdigit():
        sys.exit(__doc__)
    write_expected(sys.argv[2], {name: play(x, int(sys.argv[1])) for name, x in CASES.items()})

"""Sessions that are left behind, and messages that expire meanwhile."""

import struct
from typing import Any

from tests.support.client import Client
from tests.support.packets import DISCONNECT, PUBACK, publish_packet

HOUR, DAY = 3_600, 86_400
MQTT_3 = 4


def hang_up(client: Client) -> None:
    """Returns when the broker has handled all that the client has sent."""
    client.send(DISCONNECT << 4)
    while client.receive():
        pass


def leave(port: int, name: str, topic_filter: str, version: int = MQTT_3, **how: Any) -> None:
    with Client(port, version).connect(name, clean=False, **how) as client:
        client.subscribe(topic_filter, 1)
        hang_up(client)


def publish_expiring(client: Client, topic: str, payload: bytes, expiry_s: int,
                     retain: bool = False) -> None:
    client.send_data(publish_packet(5, topic, payload, 1, retain=retain,
                                    properties=struct.pack(">BI", 2, expiry_s)))
    assert client.expect(PUBACK)[2:3] in (b"", b"\0", b"\x10")


def alarm_names(node: Any) -> set[str]:
    return {x["name"] for x in node.ask("alarms")}


def dead_letter_counts(node: Any) -> dict[str, int]:
    return {x["queue"]: x["count"] for x in node.ask("dead-letters", "list")["data"]}

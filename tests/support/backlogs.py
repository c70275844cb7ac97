"""Builds and drains backlogs, for the tests of quotas and full disks."""

import collections
import os
from typing import Any

from tests.support.client import Client
from tests.support.packets import PUBACK, PUBLISH, acknowledgement, publish_packet, read_publish
from tests.support.waiting import eventually

MEGABYTE = 1 << 20
QUOTA_EXCEEDED = 0x97
#: With the default `storage.full_space` of 256 MB, this much free space is a full disk.
FULL = 230 * MEGABYTE


def durable(port: int, name: str, **options: Any) -> Client:
    client: Client = Client(port).connect(name, clean=False, expiry=3600, **options)
    return client


def leave_session(port: int, name: str, topic_filter: str) -> None:
    with durable(port, name) as client:
        client.subscribe(topic_filter, 1)


def fill(client: Client, prefix: str, count: int, size: int = 100_000) -> int:
    """Publishes incompressible messages to all shards, and returns their number."""
    for first in range(0, count, 20):
        window = range(first, min(count, first + 20))
        client.send_data(b"".join(publish_packet(5, f"{prefix}/{i}", os.urandom(size), 1, i + 1)
                                  for i in window))
        for _ in window:
            code = client.expect(PUBACK)[2:3]
            assert code in (b"", b"\0"), f"the Reason Code {code.hex()} after {first} messages"
    return count


def publish_until_refused(client: Client, topic: str) -> int:
    """Returns the number of small messages that were still accepted."""
    codes = []

    def is_refused() -> bool:
        codes.append(client.publish_acked(topic, b"probe"))
        return bool(codes[-1] == QUOTA_EXCEEDED)

    eventually(is_refused, "no message is refused", 30)
    return codes.count(0)


def backlog_alarms(node: Any) -> dict[str, bool]:
    """Tells for each receiver with an alarm whether it is over its quota."""
    return {x["name"].partition(":")[2]: "Because it exceeds" in x["message"]
            for x in node.ask("alarms") if x["name"].startswith("backlog_large:")}


class Backend:
    """Acknowledges a reading only after its reply was accepted."""

    def __init__(self, client: Client) -> None:
        self.client = client
        self.waiting: collections.deque[int] = collections.deque()

    def read(self) -> int | None:
        """Reads one packet, and returns the Reason Code if it is a PUBACK."""
        kind, first, body = self.client.receive()
        if kind != PUBLISH:
            assert kind == PUBACK, f"type {kind}"
            return int(body[2]) if len(body) > 2 else 0
        self.waiting.append(read_publish(5, first, body).identifier)
        return None

    def reply(self, payload: bytes = b"done") -> bool:
        while not self.waiting:
            self.read()
        self.client.send_data(publish_packet(5, "replies/1", payload, 1))
        while (code := self.read()) is None:
            pass
        return code < 0x80

    def acknowledge(self) -> None:
        self.client.send_data(acknowledgement(PUBACK, self.waiting.popleft()))

    def finish(self, count: int) -> None:
        for done in range(count):
            eventually(self.reply, f"it finished {done} of {count} readings", 15)
            self.acknowledge()

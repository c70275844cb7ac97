"""A bank's fleet, for tests and benchmarks.

Each device has a registry entry, a retained status, and a durable session with three subscriptions
and a Will. The Will has a long delay, so that it stays stored while the device is away.
"""

import itertools
import os
import resource
import socket
import struct
import subprocess
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from tests.support.client import Client
from tests.support.packets import (CONNACK, PUBACK, SESSION_EXPIRY, SUBACK, Will, connect_packet,
                                   publish_packet, subscribe_packet)

SECRET = "7f3a9c0d51e24b86"
WEEK_S = 7 * 86_400
#: Every device subscribes to this topic.
NOTICES = "notice/all"
BATCH = 500
#: `multiply` copies the first so many devices.
REAL_DEVICES = 1_000


def device_name(number: int) -> str:
    return f"atm-{number:08}"


def status_topic(name: str) -> str:
    return f"site/{name}/state"


def command_topic(name: str) -> str:
    return f"cmd/{name}"


def batches(items: Iterable[str], size: int = BATCH) -> Iterator[list[str]]:
    remaining = iter(items)
    while batch := list(itertools.islice(remaining, size)):
        yield batch


def device_connect(name: str, expiry_s: int = WEEK_S) -> bytes:
    return connect_packet(5, name, False, 0, struct.pack(">BI", SESSION_EXPIRY, expiry_s),
                          Will(f"site/{name}/lost", "lost", 1, WEEK_S), name, SECRET)


def lose_line(client: Client) -> None:
    """Resets the connection, so that the Will is stored and no port stays in TIME_WAIT."""
    client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    client.socket.close()


def register(api: Any, names: Iterable[str]) -> None:
    if api.ask("GET", "/device_kinds/atm")[0] == 404:
        api.post("/device_kinds", {"name": "atm"}, 201)
    for batch in batches(names, 10_000):
        rows = "".join(f"{name},atm,east/outlet-{i % 10},{SECRET}\n"
                       for i, name in enumerate(batch))
        report = api.post("/devices/import", f"name,kind,group,secret\n{rows}".encode())
        assert (report["state"], report["failed"]) == ("done", 0), report


def multiply(program: str | os.PathLike[str], size: int, data_dirs: Iterable[object]) -> None:
    """Makes `size` devices of the real ones, in the data of stopped nodes.

    @param program  bench/fleet's multiply_fleet"""
    assert size % REAL_DEVICES == 0, f"{size} devices are no multiple of {REAL_DEVICES}"
    prefix = device_name(0)[:-len(str(REAL_DEVICES - 1))]
    ended = subprocess.run([program, prefix, str(size // REAL_DEVICES), *map(str, data_dirs)],
                           capture_output=True, text=True)
    assert ended.returncode == 0, f"{program} has ended with {ended.returncode}: {ended.stderr}"


def publish_each(port: int, topics: Iterable[str], payload: bytes, retain: bool = False) -> None:
    """Returns when all messages are acknowledged."""
    with Client(port).connect("") as client:
        for batch in batches(topics):
            client.send_data(b"".join(publish_packet(5, topic, payload, 1, i, retain)
                                      for i, topic in enumerate(batch, start=1)))
            for _ in batch:
                assert client.expect(PUBACK)[2:3] < b"\x80", "a message is refused"


class Devices:
    """The open connections of registered devices."""

    def __init__(self) -> None:
        hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
        self.connections: dict[str, Client] = {}

    def install(self, port: int, names: Iterable[str], expiry_s: int = WEEK_S) -> None:
        """Each device connects for the first time, subscribes, and publishes its status."""
        for batch in batches(names):
            for name in batch:
                client = self.connections[name] = Client(port)
                filters = (command_topic(name), f"config/{name}/#", NOTICES)
                client.send_data(device_connect(name, expiry_s) + b"".join(
                    subscribe_packet(5, x, 1, i) for i, x in enumerate(filters, start=1))
                    + publish_packet(5, status_topic(name), b"in service", 1, 4, retain=True))
            for name in batch:
                client = self.connections[name]
                assert client.expect(CONNACK)[1] == 0, f"{name} is refused"
                answers = [client.receive() for _ in range(4)]
                assert sorted(x[0] for x in answers if x and x[2][-1] < 0x80) \
                    == [PUBACK, SUBACK, SUBACK, SUBACK], f"{name} has received {answers}"

    def store(self, port: int, names: Iterable[str], expiry_s: int = WEEK_S) -> None:
        """Installs the devices, and leaves them offline."""
        for batch in batches(names):
            self.install(port, batch, expiry_s)
            self.disconnect(batch)

    def resume(self, port: int, names: Iterable[str], source: str = "") -> None:
        for batch in batches(names):
            for name in batch:
                self.connections[name] = Client(port, source=source)
                self.connections[name].send_data(device_connect(name))
            for name in batch:
                answer = self.connections[name].expect(CONNACK)
                assert answer[:2] == b"\1\0", f"{name} has not resumed its session: {answer!r}"

    def disconnect(self, names: Sequence[str]) -> None:
        for name in names:
            lose_line(self.connections.pop(name))

    def close(self) -> None:
        self.disconnect(list(self.connections))

"""Measures what a receipt adds to a command, in CPU time and in memory."""

import contextlib
import selectors
import socket
import threading
import time
import typing
from collections.abc import Iterator, Sequence

from bench_brokers import RunFailed
from bench_cluster import Programs
from bench_devices import DEADLINE_S, Operator, await_condition, data_folder, names, serve
from bench_memory import SOON, memory_at_rest
from bench_nodes import cpu_seconds, running
from bench_rows import Result, Row
from broker_metrics import read_metrics
from tests.support.api import Api
from tests.support.packets import (PUBACK, acknowledgement, connect_packet, read_packet,
                                   read_publish, subscribe_packet)

CONNACK_AND_SUBACK_BYTES = 9
CALLERS = 8
BATCH = 250
# The last cursors, reports and rows are written within this time.
SETTLE_S = 7


def command(name: str, with_receipt: bool) -> dict[str, object]:
    fields: dict[str, object] = {"topic": f"cmd/{name}", "payload": "x" * 100, "qos": 1}
    return {**fields, "receipt_for": name} if with_receipt else fields


@contextlib.contextmanager
def subscribed(ports: Sequence[int], devices: Sequence[str]) -> Iterator[list[socket.socket]]:
    """Connects durable sessions that subscribe to their commands."""
    with contextlib.ExitStack() as stack:
        connections = []
        for i, name in enumerate(devices):
            connection = stack.enter_context(
                socket.create_connection(("127.0.0.1", ports[i % len(ports)]), DEADLINE_S))
            connection.sendall(connect_packet(4, name, clean=False)
                               + subscribe_packet(4, f"cmd/{name}", 1))
            connections.append(connection)
        for connection in connections:
            answers = b""
            while len(answers) < CONNACK_AND_SUBACK_BYTES and (more := connection.recv(64)):
                answers += more
            if len(answers) != CONNACK_AND_SUBACK_BYTES or answers[-1] != 1:
                raise RunFailed(f"a device could not subscribe: {answers.hex()}")
        yield connections


def acknowledge(connections: Sequence[socket.socket], count: int) -> None:
    """Returns when these devices have acknowledged so many messages together."""
    with selectors.DefaultSelector() as selector:
        for connection in connections:
            selector.register(connection, selectors.EVENT_READ, (connection, bytearray()))
        while count > 0:
            ready = selector.select(60)
            if not ready:
                raise RunFailed(f"{count} commands have not arrived")
            for key, _ in ready:
                connection, unread = key.data
                received = connection.recv(65_536)
                if not received:
                    raise RunFailed("the broker has disconnected a device")
                unread += received
                while whole := read_packet(unread):
                    first, body, end = whole
                    del unread[:end]
                    identifier = read_publish(4, first, body).identifier
                    connection.sendall(acknowledgement(PUBACK, identifier))
                    count -= 1


def send_commands(node: typing.Any, key: str, devices: Sequence[str], with_receipt: bool) -> None:
    with Api(node, key) as api:
        for name in devices:
            api.post("/publish", command(name, with_receipt))


def compare_cpu(programs: Programs, nodes: Sequence[typing.Any], ports: Sequence[int]) -> Result:
    """Each command is a request of its own, to the connected devices in turn."""
    devices = list(names(100 if programs["quick"] else 500))
    targets = devices * (5 if programs["quick"] else 100)
    key = Operator(programs, nodes[0]).key
    for node in nodes:
        with Api(node, key) as api:
            await_condition(lambda: api.ask("GET", "/whoami")[0] == 200, "the key's activation")
    result: Result = {}
    with subscribed(ports, devices) as connections:
        for name, with_receipt in (("plain_us", False), ("receipt_us", True)):
            before = sum(cpu_seconds(x.pid) for x in nodes)
            callers = [threading.Thread(target=send_commands, args=(
                nodes[i % len(nodes)], key, targets[i::CALLERS], with_receipt))
                for i in range(CALLERS)]
            for caller in callers:
                caller.start()
            acknowledge(connections, len(targets))
            for caller in callers:
                caller.join()
            time.sleep(2 if programs["quick"] else SETTLE_S)
            result[name] = (sum(cpu_seconds(x.pid) for x in nodes) - before) / len(targets) * 1e6
        await_condition(lambda: len(targets) <= sum(
            read_metrics(x.http_port)["troupe_devices_receipts_acknowledged"] for x in nodes),
            "the acknowledgement of all receipts")
    return {**result, "ok": True}


def measure_one_node(_: Row, programs: Programs, __: list[str]) -> Result:
    with data_folder(programs) as folder, serve(programs, folder, "allow_anonymous=true") as broker:
        return compare_cpu(programs, [broker], [broker.port])


def measure_cluster(_: Row, programs: Programs, __: list[str]) -> Result:
    with running(programs) as nodes:
        return compare_cpu(programs, nodes.all, nodes.ports)


def measure_absent(_: Row, programs: Programs, __: list[str]) -> Result:
    """Each offline session first gets a command without a receipt, and then one with it."""
    devices = list(names(1_000 if programs["quick"] else 200_000))
    batches = [devices[i:i + BATCH] for i in range(0, len(devices), BATCH)]
    own = []
    with data_folder(programs) as folder, \
            serve(programs, folder, "allow_anonymous=true", *SOON) as broker:
        operator = Operator(programs, broker)
        for batch in batches:
            with subscribed([broker.port], batch) as connections:
                for connection in connections:  # The broker closes first, which saves ports.
                    connection.sendall(b"\xe0\0")
                for connection in connections:
                    connection.recv(1)
        for with_receipt in (False, True):
            for batch in batches:
                operator.call("POST", "/publish/bulk", [command(x, with_receipt) for x in batch])
            own.append(memory_at_rest(programs, folder, broker)["own"])
        waiting = operator.call("GET", f"/receipts?clientid={devices[0]}&state=waiting")["data"]
    return {"bytes_each": max(0.0, own[1] - own[0]) / len(devices), "ok": len(waiting) == 1}

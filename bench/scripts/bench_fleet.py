"""`./dev bench fleet`: millions of stored sessions, some of which are connected to edge nodes."""

import contextlib
import dataclasses
import pathlib
import shlex
import statistics
import time
import typing

from bench_brokers import RunFailed
from bench_cluster import Programs, generators
from bench_durable_rows import absolute
from bench_nodes import Nodes, prepared, resident
from bench_rows import TROUPE, Figure, Result, Row
from bench_scaling import CpuClock, counters, growth_since
from bench_storm import Generator
from broker_metrics import read_metrics
from scripts.cluster import Node

PAYLOAD_BYTES = 256
MESSAGE_INTERVAL_S = 60  # of each connected device
SOURCES = "--source 127.0.0.2-127.0.0.41"
# The nodes and generators share one machine, and starve each other while all devices connect.
SETTINGS = 'node_timeout = "60s"\nelection_timeout = "3s"\n'
SETTLE_S = 5


@dataclasses.dataclass(frozen=True)
class Size:
    sessions: int
    connections: int
    edges: int  # Each needs a limit of 20,000 open files.
    seconds: float  # of messages

    def per_edge(self, count: int) -> int:
        return -(-count // self.edges)


FULL, QUICK = Size(2_000_000, 200_000, 11, 15), Size(10_000, 2_000, 2, 3)


@contextlib.contextmanager
def timed(seconds: dict[str, float], step: str) -> typing.Iterator[None]:
    began = time.monotonic()
    yield
    seconds[step] = time.monotonic() - began
    print(f"  fleet: {step}: {seconds[step]:.0f} s", flush=True)


def store_sessions(size: Size, nodes: Nodes, programs: Programs) -> int:
    """Fills the first node as a single node, which is far quicker than through three replicas."""
    load = (f"sessions --sessions {size.per_edge(size.sessions)} --connecting 2000 --settle 0 "
            f"--timeout 120 {SOURCES}")
    with nodes.first_alone("node.reactors=2", "node.shutdown_timeout=2m") as first:
        for i in range(size.edges):
            generators(load, [first.mqtt_port], [first.pid], programs, [], topics=f"fleet{i}-",
                       same_clients=True)
        deadline = time.monotonic() + 60  # The gauge follows the shards with a delay.
        while True:
            stored = round(read_metrics(first.http_port)["troupe_sessions_count"])
            if stored >= size.sessions or time.monotonic() > deadline:
                return stored
            time.sleep(0.2)


def devices(size: Size, index: int, edge: Node, programs: Programs) -> Generator:
    """Resumes sessions of `store_sessions`. Each device sends to another one on the same edge."""
    count = size.per_edge(size.connections)
    rate = count / programs["message_interval"]
    load = (f"idle --durable --connections {count} --qos 1 --payload {PAYLOAD_BYTES} "
            f"--rate {rate} --client-prefix fleet{index}-0 "
            f"--topic-prefix fleet{index}-0/ --connecting 300 --timeout 120 --drain 30 "
            f"--settle 0 --warmup 0 --duration 3600 --until-input-ends {SOURCES}")
    return Generator([str(programs["bench"]), *shlex.split(load), "--json",
                      "--port", str(edge.mqtt_port)])


def await_devices(load: Generator, edge: Node) -> None:
    try:
        load.await_line("measuring")
    except RunFailed as error:
        # A SUBSCRIBE is counted once its routes are set, so this tells which step did not finish.
        metrics = read_metrics(edge.http_port)
        raise RunFailed(
            f"{error}\nIts edge node has counted "
            f"{metrics['troupe_packets_subscribe_received']:.0f} SUBSCRIBE packets and "
            f"{metrics['troupe_packets_suback_sent']:.0f} SUBACK packets.") from None


def mean_resident(nodes: list[Node]) -> float:
    return statistics.mean(resident(x.pid) for x in nodes)


def mean_heap_beyond_caches(nodes: list[Node]) -> float:
    return statistics.mean(x["process_heap_bytes"] - x["troupe_storage_cache_bytes"]
                           for x in counters(nodes))


def directory_bytes(node: Node) -> int:
    total = 0
    for file in pathlib.Path(node.data_dir).rglob("*"):
        with contextlib.suppress(FileNotFoundError):  # A compaction has removed it.
            total += file.stat().st_size
    return total


def exchange_messages(size: Size, nodes: Nodes, storing: Result, edge: Result) -> float:
    """Adds the costs of a message to the figures of both roles, and returns the message rate."""
    before = counters(nodes.edges), counters(nodes.storing)
    clocks = CpuClock(nodes.storing), CpuClock(nodes.edges)
    began = time.monotonic()
    time.sleep(size.seconds)
    messages = sum(x["troupe_messages_received"] for x in growth_since(before[0], nodes.edges))
    if not messages:
        raise RunFailed(f"the edge nodes received no message in {size.seconds} s")
    seconds = time.monotonic() - began
    storing["cpu_us_per_message"], edge["cpu_us_per_message"] = (x.us_per(messages) for x in clocks)
    storing["log_bytes_per_message"] = statistics.mean(
        x["troupe_storage_log_bytes_total"] for x in growth_since(before[1], nodes.storing)
    ) / messages
    return messages / seconds


def measure_fleet(_: Row, programs: Programs, __: list[str]) -> Result:
    size = QUICK if programs["quick"] else FULL
    seconds: dict[str, float] = {}
    with prepared(programs, settings=SETTINGS, edges=size.edges) as nodes, \
            contextlib.ExitStack() as stack:
        with timed(seconds, "store"):
            sessions = store_sessions(size, nodes, programs)
        with timed(seconds, "join"):
            nodes.start()
            nodes.wait_for_spread()
        heap = mean_heap_beyond_caches(nodes.storing)
        storing: Result = {"idle_bytes": mean_resident(nodes.storing),
                           "disk_bytes": statistics.mean(map(directory_bytes, nodes.storing))}
        edge = {"idle_bytes": mean_resident(nodes.edges)}
        with timed(seconds, "connect"):
            loads = [stack.enter_context(devices(size, i, x, programs))
                     for i, x in enumerate(nodes.edges)]
            for load, node in zip(loads, nodes.edges):
                await_devices(load, node)
        time.sleep(SETTLE_S)
        rate = exchange_messages(size, nodes, storing, edge)
        on_edges = counters(nodes.edges)
        connections = sum(x["troupe_connections_count"] for x in on_edges)
        resumed = sum(x["troupe_session_resumed"] for x in on_edges)
        storing["resident_bytes"] = mean_resident(nodes.storing)
        storing["bytes_per_connection"] = max(
            0.0, mean_heap_beyond_caches(nodes.storing) - heap) / max(1, connections)
        edge["resident_bytes"] = mean_resident(nodes.edges)
        edge["disk_bytes"] = statistics.mean(map(directory_bytes, nodes.edges))
        edge["bytes_per_connection"] = (
            (edge["resident_bytes"] - edge["idle_bytes"]) * size.edges / max(1, connections))
        with timed(seconds, "disconnect"):
            parts = [load.finish() for load in loads]
        nodes.check()
    return {"sessions": sessions, "connections": connections, "resumed": resumed,
            "messages_per_s": rate, "lost": sum(x["lost"] for x in parts), "seconds": seconds,
            "storing": storing, "edge": edge, "parts": parts,
            "ok": all(x["ok"] for x in parts) and sessions >= size.sessions
            and min(connections, resumed) >= size.connections}


def fleet_rows() -> list[Row]:
    def figure(title: str, group: str, key: str, unit: float = 1) -> Figure:
        return absolute(title, lambda result: result[group][key] / unit)

    figures = (
        absolute("stored sessions", lambda r: r["sessions"], FULL.sessions, FULL.sessions),
        absolute("connections", lambda r: r["connections"], FULL.connections, FULL.connections),
        absolute("messages per second", lambda r: r["messages_per_s"]),
        absolute("messages lost", lambda r: r["lost"], 0, 0, higher_is_better=False),
        figure("s until the single node has become the cluster", "seconds", "join"),
        figure("s until all devices are connected", "seconds", "connect"),
        figure("storing node: resident MB", "storing", "resident_bytes", 1e6),
        figure("storing node: MB on disk", "storing", "disk_bytes", 1e6),
        figure("storing node: bytes per connection", "storing", "bytes_per_connection"),
        figure("storing node: log bytes per message", "storing", "log_bytes_per_message"),
        figure("all storing nodes: CPU per message, us", "storing", "cpu_us_per_message"),
        figure("edge node: resident MB", "edge", "resident_bytes", 1e6),
        figure("edge node: MB on disk", "edge", "disk_bytes", 1e6),
        figure("edge node: bytes per connection", "edge", "bytes_per_connection"),
        figure("all edge nodes: CPU per message, us", "edge", "cpu_us_per_message"))
    return [Row("fleet", "3 storing nodes, devices on edge nodes", "", figures, brokers=(TROUPE,),
                measure=measure_fleet, once=True)]

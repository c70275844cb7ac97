"""`./dev bench fleet`: the bank's millions of devices, some of which are on edge nodes."""

import contextlib
import dataclasses
import json
import math
import pathlib
import shlex
import statistics
import time
import typing

from bench_bank import await_replicas, store_fleet
from bench_brokers import RunFailed
from bench_cluster import Programs
from bench_durable_rows import absolute
from bench_nodes import Nodes, prepared, resident
from bench_rows import TROUPE, Figure, Result, Row
from bench_scaling import CpuClock, counters, growth_since
from bench_storm import Generator
from bench_threads import threads_row
from bench_waits import waits_row
from broker_metrics import read_metrics
from scripts.cluster import Node
from tests.support.bank_fleet import SECRET

PAYLOAD_BYTES = 256
RATES = (1_000, 3_300)  # messages a second of all devices
SOURCES = "--source 127.0.0.2-127.0.0.41"
# The nodes and generators share one machine, and starve each other while all devices connect.
SETTINGS = 'node_timeout = "60s"\nelection_timeout = "3s"\n'
STEP_DEADLINE_S = 600
QUIET_S, QUIET_BYTES = 3, 30_000  # A log is quiet if it grows by less in that time.
EDGES_MAX, CONNECTIONS_PER_EDGE = 13, 18_500
FAULTS = ("lost", "out_of_order", "disconnects")  # The generators count them from their start.
STEP_FIGURES = {"offered_per_s": "messages offered per second",
                "deliveries_per_s": "deliveries per second",
                "p50_ms": "median latency, ms",
                "p99_ms": "p99 latency on the slowest edge, ms",
                "storing_us": "CPU of all storing nodes per message, µs",
                "edge_us": "CPU of all edge nodes per message, µs"}


@dataclasses.dataclass(frozen=True)
class Size:
    sessions: int
    connections: int
    edges: int  # Each needs a limit of 20,000 open files.
    rate_share: float

    def per_edge(self, count: int) -> int:
        return -(-count // self.edges)

    def with_sessions(self, sessions: int) -> "Size":
        connections = sessions // 10
        edges = min(EDGES_MAX, max(2, math.ceil(connections / CONNECTIONS_PER_EDGE)))
        return Size(sessions, min(connections, edges * CONNECTIONS_PER_EDGE), edges,
                    self.rate_share)


FULL, QUICK = Size(2_000_000, 200_000, 11, 1), Size(10_000, 2_000, 2, 0.1)


@contextlib.contextmanager
def timed(seconds: dict[str, float], step: str) -> typing.Iterator[None]:
    began = time.monotonic()
    yield
    seconds[step] = time.monotonic() - began
    print(f"  fleet: {step}: {seconds[step]:.0f} s", flush=True)


def device_prefix(edge: int) -> str:
    return f"fleet{edge}-0"


def exchange_topic(name: str) -> str:
    """The topic that `troupe-bench idle` gives to the client with this name."""
    prefix, _, number = name.rsplit("-", 2)
    return f"{prefix}/idle/{number}"


def devices(size: Size, index: int, edge: Node, programs: Programs, times: list[str]) -> Generator:
    """Resumes stored sessions. Each device sends to another one on the same edge."""
    count = size.per_edge(size.connections)
    load = (f"idle --durable --will --connections {count} --qos 1 --payload {PAYLOAD_BYTES} "
            f"--rates-on-input --client-prefix {device_prefix(index)} "
            f"--topic-prefix {device_prefix(index)}/ --username device --password {SECRET} "
            f"--connecting 300 --timeout 120 --drain 30 --settle 0 {SOURCES}")
    return Generator([str(programs["bench"]), *shlex.split(load), *times, "--json",
                      "--port", str(edge.mqtt_port)])


def await_devices(load: Generator, edge: Node) -> None:
    try:
        load.await_line("ready 0", STEP_DEADLINE_S)
    except RunFailed as error:
        # A SUBSCRIBE is counted once its routes are set, so this tells which step did not finish.
        metrics = read_metrics(edge.http_port)
        raise RunFailed(
            f"{error}\nIts edge node has counted "
            f"{metrics['troupe_packets_subscribe_received']:.0f} SUBSCRIBE packets and "
            f"{metrics['troupe_packets_suback_sent']:.0f} SUBACK packets.") from None


def await_quiet_logs(nodes: list[Node]) -> None:
    """A connect has records that follow its CONNACK, and they must not count for the messages."""
    deadline = time.monotonic() + STEP_DEADLINE_S
    while time.monotonic() < deadline:
        before = counters(nodes)
        time.sleep(QUIET_S)
        if all(x["troupe_storage_log_bytes_total"] < QUIET_BYTES
               for x in growth_since(before, nodes)):
            return
    raise RunFailed(f"the logs still grow {STEP_DEADLINE_S} s after the devices have connected")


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


def window_of(load: Generator, number: int) -> Result:
    """Waits until the messages of that window have arrived."""
    load.await_line(f"ready {number}", STEP_DEADLINE_S)
    window: Result = json.loads(load.said.rpartition(b"troupe-bench: window ")[2].splitlines()[0])
    return window


def exchange_messages(nodes: Nodes, loads: list[Generator], number: int, rate: float,
                      times: list[str]) -> Result:
    """Offers `rate` messages a second, in the generators' window with that number."""
    warmup, duration = (float(times[times.index(x) + 1]) for x in ("--warmup", "--duration"))
    before = counters(nodes.storing)
    for load in loads:
        load.begin(str(rate / len(loads)))
    time.sleep(warmup)
    clocks = CpuClock(nodes.storing), CpuClock(nodes.edges)
    began = time.monotonic()
    time.sleep(duration)
    storing_us, edge_us = (x.us_per(1) / (time.monotonic() - began) for x in clocks)  # a second
    windows = [window_of(load, number) for load in loads]
    delivered = sum(x["deliveries_per_s"] for x in windows)
    latencies = [x["latency_us"] for x in windows if x["latency_us"]["count"]]
    logged = [x["troupe_storage_log_bytes_total"] for x in growth_since(before, nodes.storing)]
    if not all(logged):
        raise RunFailed("a storing node has logged none of the messages")
    step = {"offered_per_s": rate, "deliveries_per_s": delivered,
            "p50_ms": statistics.median([x["p50"] for x in latencies] or [math.nan]) / 1e3,
            "p99_ms": max((x["p99"] for x in latencies), default=math.nan) / 1e3,
            "storing_us": storing_us / (delivered or math.nan),
            "edge_us": edge_us / (delivered or math.nan),
            "log_bytes": statistics.mean(logged) / (rate * (warmup + duration)),
            **{key: sum(x[key] for x in windows) for key in FAULTS}}
    print("  fleet: " + ", ".join(f"{key} {x:.1f}" for key, x in step.items()), flush=True)
    return step


def measure_fleet(_: Row, programs: Programs, times: list[str]) -> Result:
    size = QUICK if programs["quick"] else FULL
    if programs.get("sessions"):
        size = size.with_sessions(programs["sessions"])
    names = [f"{device_prefix(edge)}-0-{i}" for edge in range(size.edges)
             for i in range(size.per_edge(size.sessions))]
    seconds: dict[str, float] = {}
    with prepared(programs, settings=SETTINGS, edges=size.edges) as nodes, \
            contextlib.ExitStack() as stack:
        with timed(seconds, "store"):
            sessions = store_fleet(nodes, names, exchange_topic)
        with timed(seconds, "join"):
            nodes.start()
            await_replicas(nodes)
        heap = mean_heap_beyond_caches(nodes.storing)
        storing: Result = {"idle_bytes": mean_resident(nodes.storing),
                           "disk_bytes": statistics.mean(map(directory_bytes, nodes.storing))}
        edge = {"idle_bytes": mean_resident(nodes.edges)}
        with timed(seconds, "connect"):
            loads = [stack.enter_context(devices(size, i, x, programs, times))
                     for i, x in enumerate(nodes.edges)]
            for load, node in zip(loads, nodes.edges):
                await_devices(load, node)
        with timed(seconds, "settle"):
            await_quiet_logs(nodes.storing)
        lower, higher = (rate * size.rate_share for rate in programs["fleet_rates"])
        steps = {"lower": exchange_messages(nodes, loads, 1, lower, times)}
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
        last = steps["higher"] = exchange_messages(nodes, loads, 2, higher, times)
        nodes.check()
        nodes.close()  # The nodes would otherwise commit the end of every connection.
    return {"sessions": sessions, "connections": connections, "resumed": resumed,
            "seconds": seconds, "storing": storing, "edge": edge, **steps,
            "ok": not any(last[key] for key in FAULTS) and sessions >= size.sessions
            and min(connections, resumed) >= size.connections}


def fleet_rows() -> list[Row]:
    def figure(title: str, group: str, key: str, unit: float = 1) -> Figure:
        return absolute(title, lambda result: result[group][key] / unit,
                        higher_is_better=key.endswith("_per_s"))

    figures = (
        absolute("stored sessions", lambda r: r["sessions"]),
        absolute("connections", lambda r: r["connections"]),
        absolute("clients disconnected", lambda r: r["higher"]["disconnects"], limit=0,
                 higher_is_better=False),
        absolute("messages lost", lambda r: r["higher"]["lost"], limit=0, higher_is_better=False),
        figure("s until the single node has become the cluster", "seconds", "join"),
        figure("s until all devices are connected", "seconds", "connect"),
        figure("storing node: resident MB", "storing", "resident_bytes", 1e6),
        figure("storing node: MB on disk", "storing", "disk_bytes", 1e6),
        figure("storing node: bytes per connection", "storing", "bytes_per_connection"),
        figure("storing node: log bytes per message", "lower", "log_bytes"),
        figure("edge node: resident MB", "edge", "resident_bytes", 1e6),
        figure("edge node: MB on disk", "edge", "disk_bytes", 1e6),
        figure("edge node: bytes per connection", "edge", "bytes_per_connection"),
        *(figure(f"{step} rate: {title}", step, key)
          for step in ("lower", "higher") for key, title in STEP_FIGURES.items()))
    return [Row("fleet", "3 storing nodes, devices on edge nodes", "", figures, brokers=(TROUPE,),
                measure=measure_fleet, once=True, baseline_may_fail=True),
            waits_row(), threads_row()]

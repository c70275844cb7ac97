"""`./dev bench fleet`: the bank's millions of devices, some of which are on edge nodes."""

import contextlib
import dataclasses
import json
import math
import os
import pathlib
import shlex
import statistics
import time
from collections.abc import Callable

from bench_bank import as_run_failure, leader_and_followers, store_fleet, timed
from bench_brokers import RunFailed
from bench_cluster import Programs
from bench_durable_rows import absolute
from bench_nodes import Nodes, prepared, resident
from bench_probe import longest_waits
from bench_rows import TROUPE, Figure, Result, Row
from bench_scaling import CpuClock, counters, growth_since
from bench_storm import Generator
from bench_threads import thread_seconds, threads_row
from bench_waits import waits_row
from broker_metrics import read_metrics
from scripts.cluster import Node
from tests.support.bank_fleet import SECRET, command_topic, device_name, publish_each

PAYLOAD_BYTES = 256
RATES = (1_000, 3_300)  # messages a second of all devices
SECONDS, WARMUP_MAX_S = 180, 5  # of each rate
PEAK_RATE_MAX, PEAK_SECONDS = 36_700, 20  # The rate is the bank's messages and commands.
WAITING_COMMANDS = 1_000  # for offline devices, while the others exchange messages
SOURCES = "--source 127.0.0.2-127.0.0.41"
# The nodes and generators share one machine, and starve each other while all devices connect.
SETTINGS = 'node_timeout = "60s"\nelection_timeout = "3s"\n'
STEP_DEADLINE_S = 600
QUIET_S, QUIET_BYTES = 3, 30_000  # A log is quiet if it grows by less in that time.
QUIET_COMPACTION_S = 0.05  # of CPU, in the same time
EDGES_MAX, CONNECTIONS_PER_EDGE = 13, 18_500
FAULTS = ("lost", "out_of_order", "disconnects")  # The generators count them from their start.
STEP_FIGURES = {"offered_per_s": "messages offered per second",
                "deliveries_per_s": "deliveries per second",
                "p50_ms": "median latency, ms",
                "p99_ms": "p99 latency on the slowest edge, ms",
                "storing_us": "CPU of all storing nodes per message, µs",
                "edge_us": "CPU of all edge nodes per message, µs",
                "busiest_us": "CPU of the leader's busiest thread per message, µs"}
PEAK_FIGURES = ("deliveries_per_s", "busiest_us")

RETURN_FIGURES = {"all_us": "CPU of all nodes per device, µs",
                  "storing_us": "CPU of all storing nodes per device, µs",
                  "compaction_us": "CPU of all compactions per device, µs",
                  "log_bytes": "log bytes of a storing node per device",
                  "payment_ms": "longest wait of a payment, ms"}


@dataclasses.dataclass(frozen=True)
class Size:
    sessions: int
    connections: int
    edges: int  # Each needs a limit of 20,000 open files.
    rate_share: float

    def per_edge(self, count: int) -> int:
        return -(-count // self.edges)

    @property
    def step(self) -> int:
        """One of so many devices connects."""
        return self.sessions // self.connections

    def on_edge(self, index: int) -> range:
        """The numbers of the devices that connect to that edge node."""
        return range(index * self.step, self.connections * self.step, self.edges * self.step)

    def with_sessions(self, sessions: int) -> "Size":
        connections = sessions // 10
        edges = min(EDGES_MAX, max(2, math.ceil(connections / CONNECTIONS_PER_EDGE)))
        return Size(sessions, min(connections, edges * CONNECTIONS_PER_EDGE), edges,
                    self.rate_share)


FULL, QUICK = Size(2_000_000, 200_000, 11, 1), Size(10_000, 2_000, 2, 0.1)


def devices(numbers: range, edge: Node, programs: Programs, times: list[str]) -> Generator:
    """Resumes stored sessions from new addresses. Each device sends to another one on its edge."""
    load = (f"idle --durable --will --connections {len(numbers)} --first {numbers.start} "
            f"--stride {numbers.step} --client-prefix atm --topic-prefix {command_topic('')} "
            f"--qos 1 --payload {PAYLOAD_BYTES} --rates-on-input --username device "
            f"--password {SECRET} --connecting 300 --timeout 120 --drain 30 --settle 0 {SOURCES}")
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


def compaction_seconds(nodes: list[Node]) -> float:
    """The CPU time of RocksDB's threads, which flush and compact."""
    return sum(seconds for x in nodes for (_, name), seconds in thread_seconds(x.pid).items()
               if name.startswith("rocksdb"))


def await_quiet(nodes: list[Node]) -> None:
    """Records and compactions follow a CONNACK. They count for the connect, not for messages."""
    deadline = time.monotonic() + STEP_DEADLINE_S
    while time.monotonic() < deadline:
        before, compacted_s = counters(nodes), compaction_seconds(nodes)
        time.sleep(QUIET_S)
        if compaction_seconds(nodes) - compacted_s < QUIET_COMPACTION_S and all(
                x["troupe_storage_log_bytes_total"] < QUIET_BYTES
                for x in growth_since(before, nodes)):
            return
    raise RunFailed(f"the nodes still log or compact after {STEP_DEADLINE_S} s without a load")


def let_devices_return(nodes: Nodes, size: Size, start: Callable[[int, Node], Generator],
                       seconds: dict[str, float]) -> tuple[list[Generator], Result]:
    """Connects the devices beside a till, and returns their generators and the cost of a device.

    The cost includes the till's payments, and what idle nodes need until the compactions end."""
    loads: list[Generator] = []

    def connect() -> None:
        with timed(seconds, "connect"):
            loads.extend(start(i, x) for i, x in enumerate(nodes.edges))
            for load, node in zip(loads, nodes.edges):
                await_devices(load, node)

    follower = leader_and_followers(nodes)[1]
    before, compacted_s = counters(nodes.storing), compaction_seconds(nodes.storing)
    everyone, storing = CpuClock(nodes.all), CpuClock(nodes.storing)
    payment_s, _ = longest_waits(follower.mqtt_port, connect)
    with timed(seconds, "settle"):
        await_quiet(nodes.storing)
    logged = [x["troupe_storage_log_bytes_total"] for x in growth_since(before, nodes.storing)]
    compacted_s = compaction_seconds(nodes.storing) - compacted_s
    cost = {"payment_ms": 1e3 * payment_s, "all_us": everyone.us_per(size.connections),
            "storing_us": storing.us_per(size.connections),
            "compaction_us": 1e6 * compacted_s / size.connections,
            "log_bytes": statistics.mean(logged) / size.connections}
    print("  fleet: return: " + describe(cost), flush=True)
    return loads, cost


def store_backlog(nodes: Nodes, size: Size) -> None:
    """Sends commands to devices that stay offline, so that each sweep has work."""
    offline = range(1, size.sessions, size.step)
    waiting = offline[::max(1, len(offline) // WAITING_COMMANDS)]
    with as_run_failure():
        publish_each(nodes.storing[0].mqtt_port, (command_topic(device_name(x)) for x in waiting),
                     bytes(PAYLOAD_BYTES))


def describe(figures: Result) -> str:
    return ", ".join(f"{key} {x:.1f}" for key, x in figures.items())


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
                      times: list[str], seconds_max: float = math.inf) -> Result:
    """Offers `rate` messages a second, in the generators' window with that number."""
    warmup, duration = (float(times[times.index(x) + 1]) for x in ("--warmup", "--duration"))
    duration = min(duration, seconds_max)
    leader = leader_and_followers(nodes)[0]
    before = counters(nodes.storing)
    for load in loads:
        load.begin(f"{rate / len(loads)} {duration}")
    time.sleep(warmup)
    clocks = CpuClock(nodes.storing), CpuClock(nodes.edges)
    began, threads = time.monotonic(), thread_seconds(leader.pid)
    time.sleep(duration)
    busiest_us = 1e6 / duration * max(seconds - threads.get(thread, 0)
                                      for thread, seconds in thread_seconds(leader.pid).items())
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
            "busiest_us": busiest_us / (delivered or math.nan),
            "log_bytes": statistics.mean(logged) / (rate * (warmup + duration)),
            **{key: sum(x[key] for x in windows) for key in FAULTS}}
    print("  fleet: " + describe(step), flush=True)
    return step


def peak_rate(step: Result) -> float:
    """Twice what would fill the machine at that step's cost, because larger batches cost less."""
    cost_us: float = step["storing_us"] + step["edge_us"]
    return min(PEAK_RATE_MAX, 2e6 * (os.process_cpu_count() or 1) / cost_us)


def measure_fleet(_: Row, programs: Programs, times: list[str]) -> Result:
    size = QUICK if programs["quick"] else FULL
    if programs.get("sessions"):
        size = size.with_sessions(programs["sessions"])
    seconds: dict[str, float] = {}
    print(f"  fleet: {programs[TROUPE]}, {size.sessions:,} devices", flush=True)
    with prepared(programs, settings=SETTINGS, edges=size.edges) as nodes, \
            contextlib.ExitStack() as stack:
        store_fleet(nodes, programs, size.sessions)
        with timed(seconds, "start"):
            nodes.start()
        await_quiet(nodes.storing)
        sessions = round(max(x["troupe_sessions_count"] for x in counters(nodes.storing)))
        heap = mean_heap_beyond_caches(nodes.storing)
        storing: Result = {"idle_bytes": mean_resident(nodes.storing),
                           "disk_bytes": statistics.mean(map(directory_bytes, nodes.storing))}
        edge = {"idle_bytes": mean_resident(nodes.edges)}
        loads, returned = let_devices_return(nodes, size, lambda i, x: stack.enter_context(
            devices(size.on_edge(i), x, programs, times)), seconds)
        store_backlog(nodes, size)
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
        steps["higher"] = exchange_messages(nodes, loads, 2, higher, times)
        storing["final_disk_bytes"] = statistics.mean(map(directory_bytes, nodes.storing))
        storing["final_resident_bytes"] = mean_resident(nodes.storing)
        last = steps["peak"] = exchange_messages(nodes, loads, 3, peak_rate(steps["higher"]), times,
                                                 PEAK_SECONDS)
        nodes.check()
        nodes.close()  # The nodes would otherwise commit the end of every connection.
    return {"sessions": sessions, "connections": connections, "resumed": resumed,
            "seconds": seconds, "storing": storing, "edge": edge, "return": returned, **steps,
            "ok": not any(last[key] for key in FAULTS) and sessions >= size.sessions
            and min(connections, resumed) >= size.connections}


def fleet_rows() -> list[Row]:
    def figure(title: str, group: str, key: str, unit: float = 1) -> Figure:
        return absolute(title, lambda result: result[group][key] / unit,
                        higher_is_better=key.endswith("_per_s"))

    figures = (
        absolute("stored sessions", lambda r: r["sessions"]),
        absolute("connections", lambda r: r["connections"]),
        absolute("clients disconnected", lambda r: r["peak"]["disconnects"], limit=0,
                 higher_is_better=False),
        absolute("messages lost", lambda r: r["peak"]["lost"], limit=0, higher_is_better=False),
        figure("s until the nodes have started", "seconds", "start"),
        figure("s until all devices are connected", "seconds", "connect"),
        figure("storing node: resident MB", "storing", "resident_bytes", 1e6),
        figure("storing node: MB on disk", "storing", "disk_bytes", 1e6),
        figure("storing node: bytes per connection", "storing", "bytes_per_connection"),
        figure("storing node: log bytes per message", "lower", "log_bytes"),
        figure("edge node: resident MB", "edge", "resident_bytes", 1e6),
        figure("edge node: MB on disk", "edge", "disk_bytes", 1e6),
        figure("edge node: bytes per connection", "edge", "bytes_per_connection"),
        *(figure(f"{step} rate: {title}", step, key)
          for step in ("lower", "higher") for key, title in STEP_FIGURES.items()),
        *(figure(f"return: {title}", "return", key) for key, title in RETURN_FIGURES.items()),
        *(figure(f"peak: {STEP_FIGURES[key]}", "peak", key) for key in PEAK_FIGURES),
        figure("storing node: MB on disk in the end", "storing", "final_disk_bytes", 1e6),
        figure("storing node: resident MB in the end", "storing", "final_resident_bytes", 1e6))
    return [Row("fleet", "3 storing nodes, devices on edge nodes", "", figures, brokers=(TROUPE,),
                measure=measure_fleet, baseline_may_fail=True),
            waits_row(), threads_row()]

"""Runs the loads of a fleet on fresh Troupe nodes, or on a broker that already runs."""

import contextlib
import dataclasses
import json
import math
import os
import pathlib
import shlex
import socket
import subprocess
import tempfile
import threading
import time
import typing
import uuid
from unittest import mock

from bench_brokers import RunFailed, broker, free_port
from bench_nodes import Nodes, cpu_seconds, delay_line, prepared, resident
from bench_rabbitmq import check_replication, rabbitmq
from bench_rows import OLD, RABBITMQ, RUNNING, TROUPE, Result, Row
from bench_storm import DEADLINE_S, Generator
from broker_metrics import read_metrics
from tests.support.disk_faults import DiskFaults

SOURCES = "127.0.0.2-127.0.0.9"
# A flood is ended when the nodes have this share of the machine's memory.
MEMORY_SHARE_MAX = 0.6
QUIET_CORES = 0.15
QUIET_WAIT_MAX_S = 15
PER_OPERATION = {"entries": "troupe_storage_log_entries_total",
                 "syncs": "troupe_storage_log_groups_total",
                 "log_bytes": "troupe_storage_log_bytes_total",
                 "link_bytes": "troupe_cluster_link_sent_bytes_total"}
INCIDENTS = {"elections": "troupe_cluster_elections_total",
             "transfers": "troupe_cluster_transfers_total",
             "feed_gaps": "troupe_cluster_feed_gaps"}

Metrics = list[dict[str, float]]  # by node


@dataclasses.dataclass(frozen=True)
class Target:
    """The nodes of a broker on this machine. Only Troupe has `metrics_ports`."""

    ports: tuple[int, ...]
    pids: tuple[int, ...]
    metrics_ports: tuple[int, ...] = ()

    def metrics(self) -> Metrics:
        """Empty if a node does not answer, because a partial sum would mislead."""
        try:
            return [read_metrics(port) for port in self.metrics_ports]
        except OSError:
            return []


def total_cpu_seconds(pids: typing.Iterable[int]) -> float:
    total = 0.0
    for pid in pids:
        with contextlib.suppress(OSError):  # A flood may have ended the other broker.
            total += cpu_seconds(pid)
    return total


def numbers(option: str, text: str | None, most: int) -> tuple[int, ...]:
    words = text.split(",") if text is not None else []
    if not all(x.isascii() and x.isdigit() and 1 <= int(x) <= most for x in words):
        raise ValueError(f"{option} must be numbers from 1 to {most} with commas between them, "
                         f"not {text!r}")
    if len(set(map(int, words))) < len(words):
        raise ValueError(f"{option} names a number twice: {text}")
    return tuple(map(int, words))


def running_broker(ports: str | None, pids: str | None, metrics_ports: str | None) -> Target:
    """Checks the options. Raises ValueError with a message for the user."""
    if ports is None or pids is None:
        raise ValueError("--ports and --pids must be given together")
    target = Target(numbers("--ports", ports, 65535), numbers("--pids", pids, 1 << 30),
                    numbers("--metrics-ports", metrics_ports, 65535))
    for pid in target.pids:
        if not os.path.exists(f"/proc/{pid}/stat"):
            raise ValueError(f"--pids names {pid}, but there is no such process")
    for port in target.ports:
        with socket.socket() as probe:
            probe.settimeout(5)
            if probe.connect_ex(("127.0.0.1", port)) != 0:
                raise ValueError(f"--ports names {port}, but nothing listens on that port of "
                                 "127.0.0.1; start the broker first")
    if target.metrics_ports and not target.metrics():
        raise ValueError(f"--metrics-ports names {metrics_ports}, but not all of them serve "
                         "/metrics; give the HTTP ports of Troupe's nodes")
    return target


def growth(first: Metrics, last: Metrics, name: str) -> float:
    """Of a counter on all nodes, or nan without metrics. A restart resets a counter."""
    if not first or not last:
        return math.nan
    pairs = [(a.get(name, 0.0), b.get(name, 0.0)) for a, b in zip(first, last)]
    return sum(after - before if after >= before else after for before, after in pairs)


class MemoryWatch:
    """Finds each node's peak of resident memory, and ends a load that endangers the machine."""

    def __init__(self, pids: typing.Sequence[int], load: subprocess.Popen[bytes]):
        self.pids, self.load = pids, load
        self.peaks = [0] * len(pids)
        self.limit = MEMORY_SHARE_MAX * os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGESIZE")
        self.done = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def __enter__(self) -> "MemoryWatch":
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.done.set()
        self.thread.join()
        if sum(self.peaks) > self.limit:
            raise RunFailed("the load was ended, because the nodes reached "
                            + ", ".join(f"{x / 1e6:,.0f} MB" for x in self.peaks))

    def run(self) -> None:
        while sum(self.peaks) <= self.limit:
            with contextlib.suppress(OSError):  # The clients of a node that has ended tell of it.
                self.peaks = [max(x, resident(pid)) for x, pid in zip(self.peaks, self.pids)]
            if self.done.wait(0.1):
                return
        self.load.kill()


def run_load(generator: os.PathLike[str] | str, target: Target, load: list[str]) -> Result:
    """Runs troupe-bench, and adds what the metrics and the kernel say about the nodes."""
    command = [str(generator), *load, "--json", "--source", SOURCES,
               "--ports", ",".join(map(str, target.ports)),
               "--pids", ",".join(map(str, target.pids))]
    arrives = load[0] == "arrive"
    before = target.metrics()
    with Generator(command) as run, MemoryWatch(target.pids, run.process) as memory:
        run.await_line("measuring")
        first = before if arrives else target.metrics()
        run.await_line("measured", DEADLINE_S * 2)
        last = target.metrics()
        out, said = run.process.communicate(timeout=DEADLINE_S)
        run.said += said
        if run.process.returncode not in (0, 1):
            raise run.failed(f"ended with {run.process.returncode}")
    after = target.metrics()
    result: Result = json.loads(out)
    # The metrics are read a little later than the window's ends, so they need their own count.
    count = result["operations"] if arrives else growth(first, last, "troupe_messages_received")
    result["each"] = {key: growth(first, last, name) / count if count else math.nan
                      for key, name in PER_OPERATION.items()}
    result.update({key: growth(before, after, name) for key, name in INCIDENTS.items()})
    result["peak_resident_bytes"] = memory.peaks
    return result


class Deployment(contextlib.ExitStack):
    """The nodes of one Troupe program."""

    def __init__(self, programs: dict[str, typing.Any], row: Row, count: int):
        super().__init__()
        self.stored_devices: dict[str, str] = {}  # client prefixes, by load
        self.unbalanced: Nodes | None = None
        self.preload: dict[str, str] = {}  # for the environment of the nodes
        try:
            if row.sync_delay_ms:
                self.slow_down_disks(row.sync_delay_ms)
            self.target = self.start(programs, row, count)
        except BaseException:
            self.close()
            raise

    def slow_down_disks(self, delay_ms: int) -> None:
        """Before the start, because Troupe remembers its quickest commit for 20 seconds."""
        if not os.path.exists(os.environ.get("TROUPE_TEST_FAULTS_LIBRARY", "")):
            raise RunFailed("TROUPE_TEST_FAULTS_LIBRARY does not name the library that slows "
                            "the disks; run ./dev bench disks")
        folder = self.enter_context(tempfile.TemporaryDirectory(prefix="troupe-bench-"))
        disks = self.enter_context(contextlib.closing(DiskFaults(pathlib.Path(folder) / "faults")))
        disks.delay_syncs(delay_ms)
        self.preload = disks.env

    def start(self, programs: dict[str, typing.Any], row: Row, count: int) -> Target:
        if count == 1:
            http = free_port()
            ports, pid = self.enter_context(broker(TROUPE, row, programs, http))
            return Target((ports["tcp"],), (pid,), (http,))
        sections: dict[str, str] = {}
        for section, line in (x.split(".", 1) for x in row.settings):
            sections[section] = sections.get(section, f"[{section}]\n") + line + "\n"
        settings = "".join(sections.values())
        nodes = self.enter_context(prepared(programs, count, settings))
        if row.round_trip_us:
            nodes.reroute_links(self.enter_context(
                delay_line(programs, row.round_trip_us, [x.cluster_port for x in nodes.all])))
        with mock.patch.dict(os.environ, self.preload):
            nodes.start()
        self.unbalanced = nodes
        return Target(tuple(nodes.ports), tuple(nodes.pids), tuple(x.http_port for x in nodes.all))

    def await_balance(self) -> None:
        if self.unbalanced:
            self.unbalanced.wait_for_spread()
            self.unbalanced = None


class RabbitDeployment(Deployment):
    """As many nodes of RabbitMQ."""

    def start(self, programs: dict[str, typing.Any], row: Row, count: int) -> Target:
        folder = self.enter_context(
            tempfile.TemporaryDirectory(prefix="troupe-bench-", dir=programs["folder"]))
        members = self.enter_context(
            rabbitmq(pathlib.Path(folder), count, prefix=programs[RABBITMQ], preload=self.preload))
        check_replication(members)
        return Target(tuple(x.mqtt_port for x in members), tuple(x.pid for x in members))


class Testbed(contextlib.AbstractContextManager):
    """Keeps Troupe's nodes running from row to row, since 16 shards balance for half a minute."""

    def __init__(self, programs: dict[str, typing.Any], nodes: int, flood_seconds: float):
        self.programs, self.nodes, self.flood_seconds = programs, nodes, flood_seconds
        self.deployments: dict[str, Deployment] = {}  # by broker
        self.shape: tuple[object, ...] = ()  # of all deployments
        self.steady_rates: dict[tuple[str, int, str], float] = {}  # by broker, nodes and load

    def __exit__(self, *_: object) -> None:
        self.discard_nodes(*self.deployments)

    def discard_nodes(self, *brokers: str) -> None:
        with contextlib.ExitStack() as stack:
            for which in self.deployments.keys() & brokers:
                stack.push(self.deployments.pop(which))

    def stored_devices(self, which: str) -> dict[str, str]:
        return self.deployments[which].stored_devices if which in self.deployments else {}

    def start_nodes(self, which: str, row: Row, count: int) -> None:
        if which not in self.deployments:
            self.deployments[which] = (
                RabbitDeployment(self.programs, row, count) if which == RABBITMQ
                else Deployment({**self.programs, TROUPE: self.programs[which]}, row, count))

    def deploy(self, which: str, row: Row) -> None:
        """Starts both programs before it waits, so that they balance at the same time."""
        count = row.nodes or self.nodes
        shape = count, row.settings, row.round_trip_us, row.sync_delay_ms
        if shape != self.shape:
            self.discard_nodes(*self.deployments)
            self.shape = shape
            if row.baseline and self.programs.get(OLD):
                with contextlib.suppress(RunFailed):  # Its own turn reports that.
                    self.start_nodes(OLD, row, count)
        self.start_nodes(which, row, count)
        self.deployments[which].await_balance()

    @contextlib.contextmanager
    def target(self, which: str, row: Row) -> typing.Iterator[Target]:
        if RABBITMQ not in row.brokers:
            self.discard_nodes(RABBITMQ)
        if which == RUNNING:
            yield self.programs[RUNNING]
            return
        try:
            self.deploy(which, row)
            yield self.deployments[which].target
        except BaseException:
            self.discard_nodes(which)
            raise

    def await_quiet(self) -> None:
        """Lets all brokers finish the work of earlier loads, because they share the cores."""
        targets = [x.target for x in self.deployments.values()]
        cores = QUIET_CORES * max(1, len(targets))
        if self.programs.get(RUNNING):
            targets.append(self.programs[RUNNING])
        pids = [pid for target in targets for pid in target.pids]
        deadline = time.monotonic() + QUIET_WAIT_MAX_S
        while time.monotonic() < deadline:
            before = total_cpu_seconds(pids)
            time.sleep(0.3)
            if total_cpu_seconds(pids) - before < 0.3 * cores:
                return

    def run(self, target: Target, load: list[str]) -> Result:
        self.await_quiet()
        # Troupe's nodes are thrown away, so ending their sessions would only take time.
        is_troupe = target.metrics_ports and target is not self.programs.get(RUNNING)
        keep = ["--keep"] if is_troupe and "--keep" not in load else []
        return run_load(self.programs["bench"], target, [*load, *keep])

    def words(self, row: Row) -> list[str]:
        return shlex.split((self.programs["quick"] and row.quick) or row.command)


def measure_messages(row: Row, programs: dict[str, typing.Any], times: list[str]) -> Result:
    bed, which = programs["testbed"], programs["broker"]
    with bed.target(which, row) as target:
        result: Result = bed.run(target, [*bed.words(row), *times])
        bed.steady_rates[which, len(target.ports), row.command] = result["operations_per_s"]
    return result


def measure_flood(row: Row, programs: dict[str, typing.Any], _: list[str]) -> Result:
    """`row.beside` is the steady load, whose rate is known if its row has run before."""
    bed, which = programs["testbed"], programs["broker"]
    with bed.target(which, row) as target:
        result: Result = bed.run(target, [*bed.words(row), "--warmup", "0",
                                          "--duration", str(bed.flood_seconds)])
        steady = bed.steady_rates.get((which, len(target.ports), row.beside), math.nan)
        if not result["ok"]:
            bed.discard_nodes(which)
    return {**result, "steady_per_s": steady}


def measure_arrivals(row: Row, programs: dict[str, typing.Any], times: list[str]) -> Result:
    """New devices connect in waves for as long as a continuous load. The median wave counts."""
    bed = programs["testbed"]
    waves: list[Result] = []
    with bed.target(programs["broker"], row) as target:
        while sum(x["elapsed_s"] for x in waves) < float(times[-1]):
            prefix = f"bench-{uuid.uuid4().hex[:8]}"
            waves.append(bed.run(target, [*bed.words(row), "--client-prefix", prefix]))
            bed.stored_devices(programs["broker"])[row.command] = prefix
            if programs["quick"]:
                break
    waves.sort(key=lambda x: x["broker"]["cpu_us_per_operation"])
    return {**waves[len(waves) // 2], "ok": all(x["ok"] for x in waves)}


def measure_returns(row: Row, programs: dict[str, typing.Any], _: list[str]) -> Result:
    """The devices of `row.command` connect once, and then to the next node."""
    bed = programs["testbed"]
    with bed.target(programs["broker"], row) as target:
        stored = bed.stored_devices(programs["broker"]).pop(row.command, None)
        load = [*bed.words(row), "--client-prefix", stored or f"bench-{uuid.uuid4().hex[:8]}"]
        if not stored:
            bed.run(target, [*load, "--keep", "--settle", "0"])
        result: Result = bed.run(target, [*load, "--returning", "--shift", "1"])
    return result

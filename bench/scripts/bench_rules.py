"""The measurements of `./dev bench rules`. Each returns what a row of
`bench_rules_rows.py` reads its figures from."""

import contextlib
import json
import pathlib
import statistics
import struct
import subprocess
import time
import typing

from bench_brokers import RunFailed
from bench_http import LOAD_DEADLINE_S, Door, Programs, open_door
from bench_memory import metrics_of
from bench_rows import Result, Row
from bench_rules_targets import PAYLOAD, Counter, Target, kafka, postgresql, web_service
from tests.support.client import Client
from tests.support.packets import PUBACK, packet, string

TARGETS: dict[str, typing.Callable[[Programs], typing.ContextManager[Target]]] = {
    "kafka": kafka, "postgresql": postgresql, "http": web_service}
PUBLISHERS, IN_FLIGHT = 10, 500
NS_IN = {"ns": 1, "us": 1e3, "ms": 1e6, "s": 1e9}


def json_of(*command: object) -> Result:
    words = [str(x) for x in command]
    done = subprocess.run(words, capture_output=True, text=True, timeout=LOAD_DEADLINE_S)
    if done.returncode != 0:
        raise RunFailed(f"{' '.join(words)} ended with {done.returncode}:\n{done.stderr}")
    return json.loads(done.stdout)


def publish(port: int, count: int) -> None:
    """JSON, which troupe-bench does not send, at QoS 1 to 500 topics. The packets
    are made once, so this takes next to nothing from the broker."""
    numbers = [struct.pack(">H", n + 1) for n in range(IN_FLIGHT)]
    window = b"".join(packet(0x32, string(f"bench/{n}") + number + PAYLOAD.encode())
                      for n, number in enumerate(numbers))
    with contextlib.ExitStack() as cleanup:
        lines = [cleanup.enter_context(Client(port, version=4)).connect(f"p{n}").socket
                 for n in range(PUBLISHERS)]
        answers = [cleanup.enter_context(x.makefile("rb")) for x in lines]
        for turn in range(count // IN_FLIGHT + PUBLISHERS):
            if turn >= PUBLISHERS:
                first_bytes = answers[turn % PUBLISHERS].read(4 * IN_FLIGHT)[::4]
                if first_bytes.count(PUBACK << 4) != IN_FLIGHT:
                    raise RunFailed("the broker does not acknowledge all messages")
            if turn < count // IN_FLIGHT:
                lines[turn % PUBLISHERS].sendall(window)


class Sink:
    """A rule that gives a target all below `bench/`."""

    def __init__(self, door: Door, target: Target) -> None:
        self.door = door
        self.id = f"{target.type}:bench"
        named = {"type": target.type, "name": "bench"}
        door.ask("POST", "connectors", {**named, **target.connector})
        door.ask("POST", "actions", {**named, "connector": "bench", **target.action})
        door.ask("POST", "rules", {"id": "bench", "actions": [self.id],
                                   "sql": 'SELECT timestamp, topic, payload FROM "bench/#"'})

    def enable(self, on: bool) -> None:
        self.door.ask("PUT", f"actions/{self.id}/enable/{json.dumps(on)}")

    def wait_for(self, count: int) -> None:
        """Until the target has acknowledged so many in all."""
        until = time.monotonic() + LOAD_DEADLINE_S
        while (now := self.door.get(f"actions/{self.id}/metrics")["metrics"])["success"] < count:
            if time.monotonic() > until:
                raise RunFailed(f"the target does not get {count} messages: {now}")
            time.sleep(0.02)


def counts_of(row: Row, programs: Programs) -> tuple[int, int]:
    """Of the messages that warm up, and of those that are measured."""
    return row.quick_counts if programs["quick"] else row.counts


def measure_evaluator(row: Row, programs: Programs, _: list[str]) -> Result:
    found = json_of(programs["sql_bench"], "--benchmark_format=json",
                    f"--benchmark_filter={row.command}")
    return {"ok": True, **{x["name"]: 1e9 / (x["cpu_time"] * NS_IN[x["time_unit"]])
                           for x in found["benchmarks"]}}


def in_turns(row: Row, programs: Programs, door: Door, port: int,
             read: typing.Callable[[Result], float]) -> Result:
    """The row's load on this broker and on one without rules. Many short turns,
    since the machine drifts by more than the difference that is looked for."""
    found: dict[str, list[float]] = {"with": [], "without": []}
    with open_door(row, programs) as (plain, plain_port):
        brokers = [("with", door.pid, port), ("without", plain.pid, plain_port)]
        for _ in range(1 if programs["quick"] else 41):
            brokers.reverse()
            for name, pid, to in brokers:
                found[name].append(read(json_of(
                    programs["bench"], *row.command.split(), "--topic-prefix", "bench/",
                    "--port", to, "--pid", pid, "--json", "--warmup", 0.1, "--duration", 0.25)))
    return {"ok": True, **found,
            "ratio": statistics.median(a / b for a, b in zip(found["with"], found["without"]))}


def measure_unmatched(row: Row, programs: Programs, _: list[str]) -> Result:
    with open_door(row, programs) as (door, port):
        for n in range(100):
            door.ask("POST", "rules", {
                "id": f"r{n}", "sql": f'SELECT payload.temp AS t FROM "plant/{n}/#" WHERE t > 30',
                "actions": [{"function": "republish", "args": {"topic": f"alarms/{n}"}}]})
        return in_turns(row, programs, door, port, lambda r: r["deliveries_per_s"])


def measure_unvalidated(row: Row, programs: Programs, _: list[str]) -> Result:
    with open_door(row, programs) as (door, port):
        for n in range(100):
            door.ask("POST", "schema_validations", {
                "name": f"v{n}", "topics": [f"plant/{n}/#"],
                "checks": [{"type": "sql", "sql": "SELECT * WHERE payload.temp < 90"}]})
        return in_turns(row, programs, door, port, lambda r: r["deliveries_per_s"])


def measure_latency(row: Row, programs: Programs, _: list[str]) -> Result:
    with kafka(programs) as target, open_door(row, programs) as (door, port):
        Sink(door, target)
        found = in_turns(row, programs, door, port, lambda r: r["latency_us"]["p50"])
        return {**found, "ok": target.count() > 0}


def measure_sink(row: Row, programs: Programs, _: list[str]) -> Result:
    """From the first PUBLISH to the target's last acknowledgement; then as many
    messages again, which have waited."""
    warm, count = counts_of(row, programs)
    with TARGETS[row.command](programs) as target:
        with open_door(row, programs) as (door, port):
            sink = Sink(door, target)
            publish(port, warm)
            sink.wait_for(warm)
            began = time.monotonic()
            publish(port, count)
            sink.wait_for(warm + count)
            through = count / (time.monotonic() - began)
            sink.enable(False)
            publish(port, count)
            began = time.monotonic()
            sink.enable(True)
            sink.wait_for(warm + 2 * count)
            backlog = count / (time.monotonic() - began)
        return {"ok": target.count() == warm + 2 * count, "through": through, "backlog": backlog,
                "alone": target.alone and target.alone(count)}


def memory_of(door: Door, programs: Programs) -> dict[str, float]:
    """In MB: the most that was resident, and the heap beyond the databases' caches."""
    process = pathlib.Path(f"/proc/{door.pid}")
    peak_kb = int((process / "status").read_text().split("VmHWM:")[1].split()[0])
    now = metrics_of(programs, (process / "cwd").resolve())
    return {"peak": peak_kb * 1024 / 1e6,
            "own": (now["process_heap_bytes"] - now["troupe_storage_cache_bytes"]) / 1e6}


def measure_outage(row: Row, programs: Programs, _: list[str]) -> Result:
    warm, count = counts_of(row, programs)
    service = Counter()
    with web_service(programs, service) as target, open_door(row, programs) as (door, port):
        sink = Sink(door, target)
        publish(port, warm)
        sink.wait_for(warm)
        before = memory_of(door, programs)
        service.away = True
        publish(port, count)
        away = memory_of(door, programs)
        service.away = False
        door.ask("POST", f"connectors/{sink.id}/start")
        sink.wait_for(warm + count)
        return {"ok": target.count() == warm + count, "before": before, "away": away,
                "back": memory_of(door, programs)}

"""The measurements of `./dev bench cluster`. Each returns what a row of
`bench_cluster_rows.py` reads its figures from."""

import contextlib
import json
import os
import pathlib
import re
import shlex
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import typing

from bench_brokers import RunFailed, broker
from bench_clients import (Publishers, connect, hops, keep_everything,
                           takeovers)
from bench_nodes import (Nodes, cpu_seconds, resident, resume, run_all,
                         running)
from bench_rabbitmq import rabbitmq
from bench_rows import TROUPE, Result, Row
from broker_metrics import read_metrics

Programs = dict[str, typing.Any]

ACKS = "durable --publishers 100 --inflight 20 --payload 64"
LATENCY = "durable --publishers 1 --inflight 1 --payload 64"
LOAD_DEADLINE_S = 600
NO_QUEUE_LIMIT = "\n[mqtt]\nmax_mqueue_len = \"infinity\"\n" \
    "max_mqueue_bytes = \"infinity\"\n"
ENGINE_S = 3
PAUSE_TOPICS = "bench/pause/#"
PUBLISHERS = 48  # whose topics are in nearly all of 16 shards
WATCH_S = 12  # after a fault
# A publisher whose shard is not concerned waits for a slow disk at most.
WAITED_S = 0.1
LAST_RELEASES_S = 0.5  # until the log has the end of the last connections
RETURNING = 128  # clients, so that each of 16 shards has some of them


# ---- loads ------------------------------------------------------------------

def generators(command: str, ports: list[int], pids: list[int],
               programs: Programs, times: list[str], topics: str = "bench",
               meanwhile: typing.Callable[[], None] | None = None,
               same_clients: bool = False,
               subscriber_ports: typing.Sequence[int] = ()) -> Result:
    """One for each node at the same time, as one result.

    @param topics        how all of them begin.
    @param same_clients  each call uses the same Client Identifiers.
    @param subscriber_ports  of each generator of `pairs`, if they differ from `ports`.
    """
    words = [[str(programs["bench"]), *shlex.split(command), *times, "--json",
              "--port", str(port), "--pid", str(pid),
              "--topic-prefix", f"{topics}{i}/",
              *(["--client-prefix", f"{topics}{i}"] if same_clients else []),
              *(["--subscriber-port", str(subscriber_ports[i])] if subscriber_ports else [])]
             for i, (port, pid) in enumerate(zip(ports, pids))]
    found = []
    for done in run_all(words, LOAD_DEADLINE_S, meanwhile):
        if done.returncode not in (0, 1):
            raise RunFailed(f"{shlex.join(done.args)} ended with "
                            f"{done.returncode}:\n{done.stderr}")
        found.append(json.loads(done.stdout))
    return merged(found)


def merged(found: list[Result]) -> Result:
    """Of generators that ran side by side. Percentiles are the middle one's."""
    deliveries = sum(x["deliveries"] for x in found)
    cpu = sum(x["broker"]["cpu_s"] for x in found)
    return {
        "deliveries": deliveries,
        "deliveries_per_s": sum(x["deliveries_per_s"] for x in found),
        "broker": {"cpu_s": cpu,
                   "cores": sum(x["broker"]["cores"] for x in found),
                   "cpu_us_per_delivery": 1e6 * cpu / max(1, deliveries)},
        "latency_us": {name: statistics.median(x["latency_us"][name]
                                               for x in found)
                       for name in ("p50", "p99", "max")},
        "parts": found, "ok": all(x["ok"] for x in found)}


def third(command: str) -> str:
    """The same load with a third of the publishers, rounded up."""
    return re.sub(r"--publishers (\d+)",
                  lambda x: f"--publishers {(int(x[1]) + 2) // 3}", command)


def single(row: Row, programs: Programs, times: list[str]) -> Result:
    """The load on a node that is alone."""
    command = row.quick if programs["quick"] and row.quick else row.command
    with broker(TROUPE, row, programs) as (ports, pid):
        return generators(command, [ports["tcp"]], [pid], programs, times)


def of_rabbitmq(command: str, programs: Programs, times: list[str]) -> Result:
    """It takes a minute to start, so it has all its loads then, and the other
    rows find theirs. What is wrong with it is told, and no reason to give up the
    rest."""
    if not programs.get("rabbitmq"):
        return {"trouble": "left out"}
    found = programs.setdefault("of_rabbitmq", {})
    if command in found:
        return found.pop(command)
    try:
        with tempfile.TemporaryDirectory(prefix="troupe-bench-",
                                         dir=programs["folder"]) as name, \
                rabbitmq(pathlib.Path(name)) as members:
            for load, nodes in ((ACKS, 3), (LATENCY, 1)):
                found[load] = generators(
                    third(load), [x.mqtt_port for x in members[:nodes]],
                    [x.pid for x in members], programs, times)
        return found.pop(command)
    except (RunFailed, OSError, subprocess.TimeoutExpired) as error:
        print(f"bench: RabbitMQ: {error}", file=sys.stderr)
        return {"trouble": str(error)}


def entries(nodes: Nodes) -> float:
    """That the shards have applied, which is the same on every node."""
    return read_metrics(nodes.all[0].http_port)["troupe_shard_entries"]


def measure_acks(row: Row, programs: Programs, times: list[str]) -> Result:
    """The publishers are spread over the nodes."""
    load = third(row.command)
    with running(programs, settings=NO_QUEUE_LIMIT) as nodes:
        before = entries(nodes)
        found = generators(load, nodes.ports, nodes.pids, programs, times)
        messages = sum(x["whole_run"]["published"] for x in found["parts"])
        each = messages / max(1.0, entries(nodes) - before)
        nodes.check()
    return {**found, "messages_per_entry": each,
            "engine": run_engine(programs, each),
            "single": single(row, programs, times),
            "rabbitmq": of_rabbitmq(row.command, programs, times)}


def run_engine(programs: Programs, messages: float) -> Result:
    """The replicated log alone, with entries as large as the broker's."""
    command = [str(programs["quorum"]), "--seconds", str(ENGINE_S),
               "--messages", str(max(1, round(messages))),
               "--dir", str(programs["folder"])]
    done = subprocess.run(command, capture_output=True, text=True,
                          timeout=LOAD_DEADLINE_S)
    if done.returncode != 0:
        raise RunFailed(f"{shlex.join(command)} ended with "
                        f"{done.returncode}:\n{done.stderr}")
    return json.loads(done.stdout)


def measure_latency(row: Row, programs: Programs, times: list[str]) -> Result:
    """At each node in turn, as the shard of the topic is led by one of them."""
    with running(programs, settings=NO_QUEUE_LIMIT) as nodes:
        found = merged([generators(row.command, [port], [pid], programs, times)
                        for port, pid in zip(nodes.ports, nodes.pids)])
        nodes.check()
    return {**found, "single": single(row, programs, times),
            "rabbitmq": of_rabbitmq(row.command, programs, times)}


def measure_connects(row: Row, programs: Programs, _: list[str]) -> Result:
    load = row.quick if programs["quick"] else row.command
    with running(programs) as nodes:
        found = counted_connects(load, nodes, programs)
    return {**found, "apart": apart(load, row, programs)}


def counted_connects(load: str, nodes: Nodes, programs: Programs,
                     shift: int = 0) -> Result:
    """Runs a `connect` load, and counts the log entries that it causes.

    @param shift  each client connects that many nodes further on.
    """
    ports, pids = (x[shift:] + x[:shift] for x in (nodes.ports, nodes.pids))
    before = entries(nodes)
    found = generators(load, ports, pids, programs, [], same_clients=True)
    time.sleep(LAST_RELEASES_S)
    nodes.check()
    return {**found, "entries_per_connect":
            (entries(nodes) - before) / max(1, found["deliveries"])}


def measure_reconnects(row: Row, programs: Programs, _: list[str]) -> Result:
    """Durable sessions are created, and each is resumed on another node."""
    load = row.quick if programs["quick"] else row.command
    with running(programs) as nodes:
        created = counted_connects(load, nodes, programs)
        found = counted_connects(load, nodes, programs, shift=1)
        resumed = sum(read_metrics(x.http_port)["troupe_session_resumed"]
                      for x in nodes.all)
    return {**found, "ok": created["ok"] and found["ok"]
            and resumed >= found["deliveries"]}


def apart(load: str, row: Row, programs: Programs) -> Result:
    """The load on three nodes that are each alone: what the machine leaves for
    a cluster, whose nodes and generators have the same sockets to serve."""
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(broker(TROUPE, row, programs))
                 for _ in range(3)]
        found = generators(load, [ports["tcp"] for ports, _ in nodes],
                           [pid for _, pid in nodes], programs, [])
    return found


# ---- faults -----------------------------------------------------------------

def pauses(ports: list[int], fault: typing.Callable[[], None]) -> list[float]:
    """What publishers at these ports wait for their next PUBACK, those that
    have to wait at all."""
    with Publishers(ports, PUBLISHERS) as all_of_them:
        all_of_them.run(3)
        fault()
        return all_of_them.longest_pauses(WATCH_S)


def summed_up(found: list[list[float]]) -> Result:
    """One list for each node that had the fault."""
    everybody = [x for each in found for x in each]
    waited = [x for x in everybody if x > WAITED_S]
    return {"pause_s": {"p50": statistics.median(waited or everybody),
                        "max": max(everybody), "waited": len(waited),
                        "publishers": len(everybody)},
            "pauses_s": [[round(x, 4) for x in sorted(each)] for each in found],
            "ok": max(everybody) < WATCH_S}


def measure_kill(_: Row, programs: Programs, __: list[str]) -> Result:
    """Each node in turn, so that each shard loses its leader once or more.
    Publishers are on all of them."""
    found = []
    with running(programs, settings=NO_QUEUE_LIMIT) as nodes:
        keep_everything(nodes.ports[0], PAUSE_TOPICS)
        for victim in list(nodes.all):
            found.append(pauses(nodes.ports,
                                lambda: os.kill(victim.pid, signal.SIGKILL)))
            nodes.restart(victim.name)
            time.sleep(3)
    return summed_up(found)


def others(nodes: Nodes, victim: int) -> list[int]:
    return [port for i, port in enumerate(nodes.ports) if i != victim]


def measure_stop(_: Row, programs: Programs, __: list[str]) -> Result:
    """Each node in turn; publishers are on the others, as those of a process
    that hangs wait for as long as they like."""
    found = []
    for victim in range(1 if programs["quick"] else 3):
        with running(programs, settings=NO_QUEUE_LIMIT) as nodes:
            keep_everything(nodes.ports[0], PAUSE_TOPICS)
            pid = nodes.pids[victim]
            try:
                found.append(pauses(others(nodes, victim),
                                    lambda: os.kill(pid, signal.SIGSTOP)))
            finally:
                resume(pid)
    return summed_up(found)


def measure_cut(_: Row, programs: Programs, __: list[str]) -> Result:
    """Likewise, with a node that nobody reaches and that reaches nobody."""
    found = []
    for victim in range(1 if programs["quick"] else 3):
        with running(programs, settings=NO_QUEUE_LIMIT, wires=True) as nodes:
            keep_everything(nodes.ports[0], PAUSE_TOPICS)
            name = nodes.all[victim].name
            found.append(pauses(others(nodes, victim),
                                lambda: nodes.cut_off(name)))
    return summed_up(found)


def measure_return(row: Row, programs: Programs, _: list[str]) -> Result:
    """A node is killed, is away under load, and comes back under the same."""
    away, back = (6, 3) if programs["quick"] else (60, 10)

    def load(nodes: Nodes, seconds: float) -> Result:
        return generators(row.command, nodes.ports[:2], nodes.pids[:2],
                          programs, ["--warmup", "1", "--duration",
                                     str(seconds)])
    with running(programs, settings=NO_QUEUE_LIMIT) as nodes:
        last = nodes.all[2]
        last.signal(signal.SIGKILL)
        calm = load(nodes, away)
        with contextlib.ExitStack() as stack:
            beside = stack.enter_context(in_background(
                lambda: load(nodes, back)))
            time.sleep(1)
            began = time.monotonic()
            nodes.restart(last.name)
            ready = time.monotonic() - began
            # Its own replica has to have these claims before it answers.
            for i in range(RETURNING):
                connect(nodes.ports[2], f"bench-return-{i}")[0].close()
            caught_up = time.monotonic() - began
            busy = beside()
        nodes.check()
    return {**busy, "calm": calm, "ready_s": ready, "caught_up_s": caught_up,
            "ok": calm["ok"] and busy["ok"]}


@contextlib.contextmanager
def in_background(work: typing.Callable[[], Result]
                  ) -> typing.Iterator[typing.Callable[[], Result]]:
    from concurrent.futures import ThreadPoolExecutor
    with ThreadPoolExecutor(1) as one:
        yield one.submit(work).result


# ---- single steps -----------------------------------------------------------

def quantiles(seconds: list[float]) -> dict[str, float]:
    """In microseconds."""
    all_of_them = sorted(seconds)
    return {name: 1e6 * all_of_them[int(part * (len(all_of_them) - 1))]
            for name, part in (("p50", 0.5), ("p99", 0.99))}


def measure_steps(row: Row, programs: Programs, _: list[str]) -> Result:
    """A client that moves to another node, and messages to another node."""
    moves, messages = (30, 200) if programs["quick"] else (300, 4000)
    with running(programs) as nodes:
        a, b, c = nodes.ports
        found = {"takeover_us": quantiles(takeovers([a, b, c], moves)),
                 "hop_us": quantiles([x for source, target in
                                      ((a, b), (b, c), (c, a)) for x in
                                      hops(source, target, messages // 3)])}
        nodes.check()
    with broker(TROUPE, row, programs) as (ports, _pid):
        port = ports["tcp"]
        alone = {"takeover_us": quantiles(takeovers([port], moves)),
                 "hop_us": quantiles(hops(port, port, messages))}
    return {**found, "single": alone, "ok": True}


def measure_idle(row: Row, programs: Programs, _: list[str]) -> Result:
    """CPU in percent of a core, and memory, of the middle one of the nodes."""
    seconds = 3 if programs["quick"] else 60  # so that $SYS is in it, once

    def watch(pids: list[int]) -> Result:
        time.sleep(1)
        before = [cpu_seconds(x) for x in pids]
        time.sleep(seconds)
        used = [cpu_seconds(x) - y for x, y in zip(pids, before)]
        return {"cpu_percent": 100 * statistics.median(used) / seconds,
                "resident": statistics.median(map(resident, pids))}
    count = f"shards.count={row.command}"
    with running(programs,
                 settings=f"\n[shards]\ncount = {row.command}\n") as nodes:
        found = watch(nodes.pids)
        nodes.check()
    with broker(TROUPE, row_with(row, count), programs) as (_ports, pid):
        return {**found, "single": watch([pid]), "ok": True}


def row_with(row: Row, setting: str) -> Row:
    return Row(row.name, row.title, row.command, row.figures,
               settings=(*row.settings, setting))

"""Three nodes under load for long: whether memory, disk and log stay flat."""

import os
import sys
import time

from bench_cluster import NO_QUEUE_LIMIT, Programs, generators
from bench_nodes import Nodes, resident, running
from bench_rows import Result, Row
from broker_metrics import read_metrics

# Beside the clients that stay. Each burst has identifiers and topics of its own,
# so what is kept of a client or a topic that has gone adds up. Durable sessions
# stay, 180 each minute.
BURSTS = ("pairs --pairs 30 --payload 256 --qos 1 --durable",
          "pairs --pairs 30 --payload 64 --qos 2 --durable --version 5",
          "shared --publishers 20 --members 10 --payload 64 --qos 1",
          "pairs --pairs 30 --payload 256 --qos 0",
          "connect --connections 1500 --concurrency 50")
BURST_S = 2
BETWEEN_BURSTS_S = 12  # from the beginning of one to that of the next
QUARTERS = 4

Sizes = dict[str, float]  # of one node at one time


def sizes(nodes: Nodes) -> list[Sizes]:
    nodes.check()
    found = []
    for x in nodes.all:
        page = read_metrics(x.http_port)
        found.append({"memory": resident(x.pid) / 1e6,
                      "log": page["troupe_storage_log_disk_bytes"] / 1e6,
                      "state": page["troupe_storage_state_disk_bytes"] / 1e6,
                      "files": len(os.listdir(f"/proc/{x.pid}/fd"))})
    return found


def by_quarter(values: list[float]) -> list[float]:
    """The greatest, since sizes rise and fall with each flush and compaction."""
    ends = [len(values) * i // QUARTERS for i in range(QUARTERS + 1)]
    return [round(max(values[begin:end]), 1)
            for begin, end in zip(ends, ends[1:])]


def summed_up(samples: list[list[Sizes]]) -> Result:
    """For each size the quarters of each node, and the greatest of all."""
    found = {}
    for name in samples[0][0]:
        each = [[x[name] for x in of_node] for of_node in zip(*samples)]
        found[name] = {"quarters": list(map(by_quarter, each)),
                       "greatest": max(map(max, each))}
    return found


def growth(size: Result) -> float:
    """On the node with most of it. In the first quarter logs and caches fill."""
    return max(x[-1] / x[1] for x in size["quarters"])


def burst(number: int, nodes: Nodes, programs: Programs) -> Result:
    load = BURSTS[number % len(BURSTS)]
    times = ([] if load.startswith("connect") else
             ["--warmup", "0", "--duration", str(BURST_S), "--drain", "30"])
    found = generators(load, nodes.ports, nodes.pids, programs, times,
                       topics=f"burst{number}/")
    if not found["ok"]:
        print(f"bench: {load}: {found['parts']}", file=sys.stderr)
    return found


def measure_endurance(row: Row, programs: Programs, _: list[str]) -> Result:
    seconds = max(60 * programs["minutes"], len(BURSTS) * BETWEEN_BURSTS_S)
    loads: list[Result] = []
    samples: list[list[Sizes]] = []

    def watch() -> None:
        last = time.monotonic() + seconds
        while time.monotonic() < last or len(samples) < QUARTERS:
            end = time.monotonic() + BETWEEN_BURSTS_S
            loads.append(burst(len(loads), nodes, programs))
            time.sleep(max(0, end - time.monotonic()))
            samples.append(sizes(nodes))
            if len(samples) % len(BURSTS) == 0:
                print("   ", *(f"{name} {[round(x[name]) for x in samples[-1]]}"
                               for name in samples[-1][0]), flush=True)

    with running(programs, settings=NO_QUEUE_LIMIT) as nodes:
        loads.append(generators(
            row.command, nodes.ports, nodes.pids, programs,
            ["--warmup", "0", "--duration", str(seconds)], meanwhile=watch))
    return {**summed_up(samples), "minutes": seconds / 60,
            "deliveries": sum(x["deliveries"] for x in loads),
            "ok": all(x["ok"] for x in loads)}

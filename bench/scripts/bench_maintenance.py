"""Measures a drain and backups of a cluster under load, for `./dev bench cluster`."""

import json
import os
import shlex
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from bench_brokers import RunFailed
from bench_clients import Publishers, keep_everything
from bench_cluster import (LOAD_DEADLINE_S, NO_QUEUE_LIMIT, PAUSE_TOPICS, PUBLISHERS, WATCH_S,
                           Programs)
from bench_nodes import Nodes, running
from bench_rows import Result, Row
from scripts.cluster import Node
from tests.support.client import Client
from tests.support.fleet import Fleet
from tests.support.waiting import LATE_NODE, LATE_NODE_ATTEMPTS

DRAIN_MESSAGES_PER_S = 400
STORED_PAYLOAD_BYTES = 100_000
BETWEEN_BACKUPS_S = 0.5


def ctl(programs: Programs, node: Node, *words: str) -> Result:
    """Runs `troupe ctl`, and repeats it if another node replies late."""
    command = [str(programs["troupe"]), "ctl", "--data-dir", node.data_dir, "--json", *words]
    for _ in range(LATE_NODE_ATTEMPTS):
        done = subprocess.run(command, capture_output=True, text=True, timeout=LOAD_DEADLINE_S)
        if done.returncode == 0:
            answer: Result = json.loads(done.stdout)
            return answer
        if not LATE_NODE.search(done.stderr):
            break
    raise RunFailed(f"{shlex.join(command)} ended with {done.returncode}:\n"
                    f"{done.stdout}{done.stderr}")


def drain(programs: Programs, node: Node, fleet: Fleet) -> Result:
    """Drains the node that has all clients of the fleet, and checks their messages."""
    began = time.monotonic()
    status = ctl(programs, node, "cluster", "drain", "--wait")
    fleet.wait_until_connected()
    reconnected = time.monotonic() - began
    problem = ""
    try:
        fleet.finish()
    except AssertionError as error:
        problem = str(error)
    if status["moved"] < len(fleet.devices):
        problem += f" The drain moved {status['moved']} of {len(fleet.devices)} clients."
    if not fleet.in_flight_at_disconnect:
        problem += " No message was in flight at a disconnect."
    if problem:
        print(f"bench: drain: {problem.strip()}", file=sys.stderr)
    return {"drain_s": status["seconds"], "reconnected_s": reconnected, "moved": status["moved"],
            "sent": fleet.sent, "in_flight": fleet.in_flight_at_disconnect,
            "lost": fleet.sent - len(fleet.received), "duplicates": fleet.duplicates,
            "ok": not problem}


def measure_drain(row: Row, programs: Programs, _: list[str]) -> Result:
    """All clients begin on the first node, and reconnect to the other two."""
    clients = int(row.quick if programs["quick"] else row.command)
    with running(programs) as nodes:
        first, *others = nodes.ports
        try:
            with Fleet([first], clients, DRAIN_MESSAGES_PER_S, reconnect_ports=others) as fleet:
                found = drain(programs, nodes.all[0], fleet)
        except AssertionError as error:  # The clients did not subscribe or reconnect in time.
            nodes.check()
            raise RunFailed(str(error)) from None
        nodes.check()
    return found


def store_messages(port: int, megabytes: int) -> None:
    """Queues incompressible messages for an offline session, so that a backup has data to copy."""
    keep_everything(port, PAUSE_TOPICS)
    with Client(port).connect("bench-filler") as filler:
        for i in range(megabytes * 1_000_000 // STORED_PAYLOAD_BYTES):
            reason = filler.publish_acked(PAUSE_TOPICS.replace("#", f"stored/{i}"),
                                          os.urandom(STORED_PAYLOAD_BYTES))
            if reason != 0:
                raise RunFailed(f"the reason code for stored message {i} is {reason}")


def take_backups(programs: Programs, nodes: Nodes) -> list[int]:
    """Returns the pause in milliseconds that each backup reports."""
    pauses = []
    for i, node in enumerate(nodes.all * (1 if programs["quick"] else 3)):
        pauses.append(ctl(programs, node, "backup", str(nodes.folder / f"backup-{i}"))["pause_ms"])
        time.sleep(BETWEEN_BACKUPS_S)
    return pauses


def measure_backup(row: Row, programs: Programs, _: list[str]) -> Result:
    """Each node in turn takes backups, while clients publish on all nodes."""
    with running(programs, settings=NO_QUEUE_LIMIT) as nodes:
        store_messages(nodes.ports[0], int(row.quick if programs["quick"] else row.command))
        with Publishers(nodes.ports, PUBLISHERS) as publishers, ThreadPoolExecutor(1) as thread:
            publishers.run(3)
            backups = thread.submit(take_backups, programs, nodes)
            longest = 0.0
            while not backups.done():
                longest = max(longest, *publishers.longest_pauses(BETWEEN_BACKUPS_S))
        nodes.check()
        pauses = backups.result()
    return {"pause_ms": {"p50": statistics.median(pauses), "max": max(pauses)},
            "pauses_ms": pauses, "longest_wait_ms": 1000 * longest, "ok": longest < WATCH_S}

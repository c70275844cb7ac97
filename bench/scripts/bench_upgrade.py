"""Measures a rolling upgrade and its roll-back under load, for `./dev bench cluster`."""

import pathlib
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from bench_brokers import RunFailed
from bench_clients import Publishers, keep_everything
from bench_cluster import NO_QUEUE_LIMIT, PAUSE_TOPICS, PUBLISHERS, WATCH_S, Programs, others
from bench_maintenance import ctl
from bench_nodes import Nodes, running
from bench_rows import TROUPE, Result, Row
from scripts.cluster import Node
from tests.support.fleet import Fleet
from tests.support.versions import OLD

# The cluster begins at the previous version, even if the previous program knows a later one.
SETTINGS = f'drain_wait = "0s"\nmax_version = {OLD}\n' + NO_QUEUE_LIMIT
DEVICES = 60
MESSAGES_PER_S = 60
DRAIN_DEADLINE_S = 60
WATCH_STEP_S = 0.25


def replace(programs: Programs, nodes: Nodes, node: Node, program: pathlib.Path) -> None:
    """A drain fails until the node that was restarted before has caught up."""
    deadline = time.monotonic() + DRAIN_DEADLINE_S
    while True:
        try:
            ctl(programs, node, "cluster", "drain", "--wait")
            break
        except RunFailed:
            if time.monotonic() > deadline:
                raise
            time.sleep(WATCH_STEP_S)
    nodes.restart(node.name, program)


def longest_pause(programs: Programs, nodes: Nodes, index: int, program: pathlib.Path) -> float:
    """The longest wait for a PUBACK on the other nodes while one node gets another program."""
    with Publishers(others(nodes, index), PUBLISHERS) as publishers, \
            ThreadPoolExecutor(1) as thread:
        publishers.run(2 * WATCH_STEP_S)
        replaced = thread.submit(replace, programs, nodes, nodes.all[index], program)
        longest = 0.0
        while not replaced.done():
            longest = max(longest, *publishers.longest_pauses(WATCH_STEP_S))
        replaced.result()
        return max(longest, *publishers.longest_pauses(2 * WATCH_STEP_S))


def measure_upgrade(_: Row, programs: Programs, __: list[str]) -> Result:
    """In each round, every node is upgraded, and then every node is rolled back."""
    previous = {**programs, TROUPE: programs["previous"]}
    with running(previous, settings=SETTINGS) as nodes:
        keep_everything(nodes.ports[0], PAUSE_TOPICS)
        try:
            with Fleet(nodes.ports, DEVICES, MESSAGES_PER_S) as fleet:
                pauses = [max(longest_pause(programs, nodes, index, program)
                              for program in (programs[TROUPE], previous[TROUPE])
                              for index in range(len(nodes.all)))
                          for _ in range(programs["turns"])]
                fleet.wait_until_connected()
                problem = problem_of(fleet)
        except AssertionError as error:  # The clients did not subscribe or reconnect in time.
            nodes.check()
            raise RunFailed(str(error)) from None
        nodes.check()
    return {"pause_s": statistics.median(pauses), "pauses_s": pauses, "sent": fleet.sent,
            "lost": fleet.sent - len(fleet.received), "ok": not problem and max(pauses) < WATCH_S}


def problem_of(fleet: Fleet) -> str:
    try:
        fleet.finish()
    except AssertionError as error:
        print(f"bench: upgrade: {error}", file=sys.stderr)
        return str(error)
    return ""

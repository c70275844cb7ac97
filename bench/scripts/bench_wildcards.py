"""What absent devices with a wildcard filter cost: memory, and other messages' CPU time."""

import pathlib
import statistics
import tempfile
import typing

from bench_brokers import wait_for_port
from bench_memory import SOON, memory_at_rest
from bench_rows import Result, Row, cpu_each
from bench_start import Troupe

ROUNDS = 5
# The filters are fleet/session/N/#, and the topics fleet/pair/N. With the same
# first level, a topic is looked up among the filters.
PREFIX = "--topic-prefix fleet/"
PAIRS = f"pairs --pairs 50 --payload 64 --qos 0 --client-prefix pair {PREFIX}"


def measure_wildcards(row: Row, programs: dict[str, typing.Any], times: list[str]) -> Result:
    """Fills one broker, and runs the same load on it and on an empty one in turn."""
    count = (row.quick_counts if programs["quick"] else row.counts)[1]
    with tempfile.TemporaryDirectory(prefix="troupe-bench-", dir=programs["folder"]) as name:
        folders = [pathlib.Path(name) / x for x in ("full", "empty")]
        for folder in folders:
            folder.mkdir()
        with Troupe(row, programs, folders[0], SOON) as full, \
                Troupe(row, programs, folders[1], SOON) as empty:
            for broker in (full, empty):
                wait_for_port(broker.port, broker.process, broker.log)
            before = memory_at_rest(programs, folders[0], full)
            result = full.run(programs, f"{row.command} {count} {PREFIX}")
            after = memory_at_rest(programs, folders[0], full)
            load = " ".join([PAIRS, *times])
            ratios = [cpu_each(full.run(programs, load)) / cpu_each(empty.run(programs, load))
                      for _ in range(ROUNDS)]
    return {**result, "cpu_of_empty": statistics.median(ratios),
            "at_rest": {"few": before, "many": after,
                        "own_bytes_each": (after["own"] - before["own"]) / count}}

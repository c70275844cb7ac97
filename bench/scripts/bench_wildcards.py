"""What absent devices with a wildcard filter cost: memory, and other messages' CPU time."""

import pathlib
import statistics
import tempfile
import typing

from bench_brokers import wait_for_port
from bench_memory import SOON, memory_at_rest
from bench_rows import Result, Row, cpu_each
from bench_start import Troupe

# Many short rounds cancel the machine's drift better than a few long ones.
ROUNDS, QUICK_ROUNDS = 15, 5
# The filters are fleet/few/session/N/# and fleet/many/session/N/#, and the topics are
# fleet/other/pair/N. With the same first level and depth, a topic is looked up among the filters.
PAIRS = ("pairs --pairs 50 --payload 64 --qos 0 --client-prefix pair --topic-prefix fleet/other/ "
         "--warmup 0.1 --duration 0.5")


def measure_wildcards(row: Row, programs: dict[str, typing.Any], _: list[str]) -> Result:
    """Fills one broker, and runs the same load on it and on an empty one in turn.

    The first few filters fill what each shard keeps in memory regardless of their number.
    """
    few, many = row.quick_counts if programs["quick"] else row.counts
    with tempfile.TemporaryDirectory(prefix="troupe-bench-", dir=programs["folder"]) as name:
        folders = [pathlib.Path(name) / x for x in ("full", "empty")]
        for folder in folders:
            folder.mkdir()
        with Troupe(row, programs, folders[0], SOON) as full, \
                Troupe(row, programs, folders[1], SOON) as empty:
            for broker in (full, empty):
                wait_for_port(broker.port, broker.process, broker.log)
            memory = {}
            for step, count in (("few", few), ("many", many - few)):
                result = full.run(programs, f"{row.command} {count} --topic-prefix fleet/{step}/")
                print(f"  {row.name}: {count:,} sessions in {result['set_up']['elapsed_s']:.0f} s",
                      flush=True)
                memory[step] = memory_at_rest(programs, folders[0], full)
            ratios = [cpu_each(full.run(programs, PAIRS)) / cpu_each(empty.run(programs, PAIRS))
                      for _ in range(QUICK_ROUNDS if programs["quick"] else ROUNDS)]
    each = (memory["many"]["own"] - memory["few"]["own"]) / (many - few)
    return {**result, "cpu_of_empty": statistics.median(ratios), "cpu_ratios": ratios,
            "at_rest": {**memory, "own_bytes_each": each}}

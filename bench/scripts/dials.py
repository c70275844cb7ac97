#!/usr/bin/env python3
"""Runs one load against several values of each tuning setting, and writes docs/reference/tuning.md.

It needs an idle machine and a checkout without changes. --quick and --only do not, and only print.
"""

import argparse
import dataclasses
import pathlib
import sys

sys.dont_write_bytecode = True
import bench  # noqa: E402
from bench_machine import require_commit, require_idle  # noqa: E402
from bench_page import facts, machine_line  # noqa: E402
from bench_report import Stored, medians, rounded  # noqa: E402
from bench_rows import TROUPE, Figure, Row  # noqa: E402
from bench_traffic import measure_arrivals, measure_messages  # noqa: E402
from bench_traffic_rows import ARRIVE, UPLINK, latency, value  # noqa: E402
from tests.support.paths import ROOT  # noqa: E402

PAGE = "docs/reference/tuning.md"
INTRODUCTION = """\
# Tuning settings

The defaults suit most loads. Before you change one of these [settings](configuration.md), see what
it gains and costs. Each table runs one load with several values, and shows the median of the
rounds. The nodes and the load generator share one machine. `./dev bench dials` writes this page.

The settings of `[actors]` are hot, except for `read_buffer` and `wheel_tick`. You can
[change them for all nodes](../operating/configure.md#change-a-setting-for-all-nodes) under your own
load, for example with `troupe ctl config set actors.flush message`. The other settings on this page
need a restart, and the number of shards and the topic keys apply only to new data."""


@dataclasses.dataclass(frozen=True)
class Dial:
    setting: str
    values: tuple[str, ...]  # as in --set for one node, and as in TOML for three
    advice: str
    load: str
    figures: tuple[Figure, ...]
    nodes: int = 3
    beside: tuple[str, ...] = ()  # further settings
    relative: bool = False  # The benchmarks have the figures of this load.

    def rows(self) -> list[Row]:
        measure = (None if self.nodes == 1 else
                   measure_arrivals if self.load == ARRIVE else measure_messages)
        return [Row(f"{self.setting}={x}", f"{self.setting}={x}", self.load, self.figures,
                    brokers=(TROUPE,), baseline=False, nodes=self.nodes, measure=measure,
                    settings=(f"{self.setting}={x}", *self.beside)) for x in self.values]


RATE = value("deliveries per second", "deliveries_per_s", higher_is_better=True)
DELIVERY_CPU = value("CPU per delivery, µs", "broker", "cpu_us_per_delivery", digits=3)
MESSAGE_CPU = value("CPU of all nodes per message, µs", "broker", "cpu_us_per_operation")
LATENCY = latency("latency", "latency_us", "p50")
PACED = f"{UPLINK} --rate 5000"

# Single nodes come first, because a cluster keeps running until the next one starts.
DIALS = (
    Dial("node.reactors", ("1", "2"),
         "More reactors use more cores, but messages must then cross threads. A single shard's\n"
         "reactor takes no new TCP clients while it is 70% busy and the others have room.\n"
         "The load generator needs a core too, so a machine with two cores limits this table.",
         "fan-out --qos 0", (RATE, value("busy cores", "broker", "cores", digits=2), DELIVERY_CPU),
         nodes=1),
    Dial("actors.flush", ("turn", "message"),
         "Writing once per event loop iteration (`turn`) saves system calls.",
         "pairs --qos 0", (RATE, DELIVERY_CPU), nodes=1, relative=True),
    Dial("durability.ack", ('"quorum-fsync"', '"quorum-memory"'),
         "`quorum-memory` does not wait for the disks, so a power failure can lose acknowledged\n"
         "messages. The slower your disks are, the more it gains.",
         "uplink --devices 48 --undelivered 1", (latency("PUBACK", "puback_latency_us", "p50"),
                                                 MESSAGE_CPU)),
    Dial("shards.batch_interval", ('"0s"', '"4ms"', '"20ms"'),
         "A node gathers the QoS 0 messages of a fleet for this long, and other requests while\n"
         "commits are slow. They share packets and disk writes, but arrive later.",
         f"{PACED} --qos 0", (MESSAGE_CPU, LATENCY)),
    Dial("shards.count", ("1", "16"),
         "Several shards can use more reactors and storing nodes, but each has smaller batches.\n"
         "[Choose their number](../operating/cluster.md#plan-it) before the first start.",
         PACED, (MESSAGE_CPU, value("log entries per message", "each", "entries", digits=2),
                 LATENCY), relative=True),
    Dial("shards.topic_keys", ("[]", '["cmd/+"]'),
         "Every shard stores a filter such as `cmd/{id}/#`, unless a\n"
         "[topic key](../concepts/shards.md#topic-keys) confines it to one.",
         ARRIVE, (value("CPU of all nodes per device, µs", "broker", "cpu_us_per_operation"),
                  value("log bytes per device", "each", "log_bytes")),
         beside=("shards.count=16",)))


def render_dial(dial: Dial, results: dict[str, dict]) -> str:
    titles = [x.title for x in dial.figures]
    found = [[medians(x, results[row.name]).get(TROUPE) for x in dial.figures]
             for row in dial.rows()]
    if dial.relative:
        titles = [x.partition(",")[0] + ", relative" for x in titles]
        found = [[x / first if x is not None and first else None
                  for x, first in zip(figures, found[0])] for figures in found]
    table = [["value", *titles], *([text.strip('"'), *map(rounded, figures)]
                                   for text, figures in zip(dial.values, found))]
    head, *lines = ("| " + " | ".join(cells) + " |" for cells in table)
    where = ("one node" if dial.nodes == 1 else "three nodes") + "".join(
        f" with `{x}`" for x in dial.beside)
    return "\n".join([f"## `{dial.setting}`", "", dial.advice, "",
                      f"Load: `troupe-bench {dial.load}` on {where}.", "",
                      head, "|---" * len(table[0]) + "|", *lines])


def render_page(commit: str, stored: Stored) -> str:
    run = f"{machine_line(commit, [stored])}; {facts(stored['machine'], ('rounds', 'seconds'))}"
    return "\n\n".join([INTRODUCTION, run, *(render_dial(x, stored["rows"]) for x in DIALS)]) + "\n"


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev bench dials", description=__doc__)
    parser.add_argument("--bin", type=pathlib.Path, metavar="DIR",
                        default=ROOT / "build/release/bin",
                        help="where troupe and troupe-bench are")
    parser.add_argument("--seconds", type=float, metavar="S", help="of a load: 5, with --quick 2")
    parser.add_argument("--only", default="", metavar="SETTING", help="or the beginning of several")
    parser.add_argument("--quick", action="store_true", help="one short round instead of three")
    args = parser.parse_args()
    options = bench.options_with(bin=args.bin, quick=args.quick, seconds=args.seconds,
                                 rounds=1 if args.quick else 3)
    try:
        bench.check_options(options)
    except ValueError as error:
        parser.error(str(error))
    options.seconds = args.seconds or (2 if args.quick else 5)
    chosen = [row for x in DIALS if x.setting.startswith(args.only) for row in x.rows()]
    if not chosen:
        parser.error(f"no setting begins with {args.only}; there are "
                     + ", ".join(x.setting for x in DIALS))
    commit = None if args.quick or args.only else require_commit(ROOT)
    busy_cores = require_idle() if commit else 0
    stored, passed = bench.run_section(options, "traffic", chosen, None, None)
    if commit and passed:
        (ROOT / PAGE).write_text(render_page(commit, {**stored, "busy_cores": busy_cores}))
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Injects faults into several clusters side by side, and writes the fault report.

Each cluster plays rounds with new seeds until the time is over. The exit code is 1 if a round
failed, and 2 for wrong arguments.
"""

import argparse
import asyncio
import contextlib
import datetime
import itertools
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import uuid

from tests.crash import overload_troubles, report_page, volume_client
from tests.crash.catalog import DEFAULT_RATE, FAULT_KINDS, settings_for
from tests.crash.cluster_nodes import FAULTS_LIBRARY, Shape, in_memory
from tests.crash.round_result import Plan, RoundResult
from tests.support.broker import PROGRAM
from tests.support.commit import describe_commit

ROOT = pathlib.Path(__file__).resolve().parents[2]
MANUAL_PAGE = "docs/reference/fault-report.md"
# Large windows fill the log entries. All timeouts have their defaults.
SETTINGS = ["mqtt.max_inflight=250", "mqtt.max_awaiting_rel=250"]
CLUSTERS = "3,5,5+2"
SEEDS_PER_CLUSTER = 1_000
ROUND_MIN = 45.0  # seconds; with less time left, no further round begins
OVERTIME = 300.0  # seconds after the end at which a round is killed


def describe_machine() -> str:
    model = re.search(r"^model name\s*: (.*)$", pathlib.Path("/proc/cpuinfo").read_text(), re.M)
    return f"{len(os.sched_getaffinity(0))} cores" + (f", {model[1]}" if model else "")


class Run:
    def __init__(self, args: argparse.Namespace) -> None:
        self.args = args
        self.commit = describe_commit()
        self.identifier = uuid.uuid4().hex
        self.until = time.monotonic() + 60 * args.minutes

    async def play_all(self) -> None:
        task = asyncio.current_task()
        assert task is not None
        for number in (signal.SIGINT, signal.SIGTERM):
            asyncio.get_running_loop().add_signal_handler(number, task.cancel)
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.gather(*(
                self.play_rounds(shape, self.args.seed + i * SEEDS_PER_CLUSTER)
                for i, shape in enumerate(self.args.clusters)))

    async def play_rounds(self, shape: Shape, first_seed: int) -> None:
        for seed in itertools.islice(itertools.count(first_seed), self.args.rounds):
            await self.play_round(Plan(
                self.commit, describe_machine(), datetime.date.today().isoformat(), seed,
                shape.storing, self.args.rate,
                [*SETTINGS, *settings_for(self.args.kinds), *self.args.settings],
                self.args.kinds, self.identifier, shape.edges))
            if self.until - time.monotonic() < ROUND_MIN:
                return

    async def play_round(self, plan: Plan) -> None:
        folder = self.args.out / f"round-{plan.seed}"
        folder.mkdir()
        file = folder / "result.json"
        # This result stays if the round crashes, hangs or is interrupted.
        RoundResult(plan, failures={"unfinished": 1}).save(file)
        data = pathlib.Path(tempfile.mkdtemp(prefix="troupe-fault-report-", dir=in_memory()))
        left = self.until - time.monotonic()
        with open(folder / "log.txt", "w") as log:
            print("repeat with:", self.repeat_command(plan), file=log, flush=True)
            child = await asyncio.create_subprocess_exec(
                sys.executable, "-m", "tests.crash.report_round", file, data, str(left),
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        try:
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(child.wait(), left + OVERTIME)
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(child.pid, signal.SIGKILL)
            self.clean_up(RoundResult.load(file), data, folder)

    def clean_up(self, result: RoundResult, data: pathlib.Path, folder: pathlib.Path) -> None:
        if self.args.keep:
            shutil.copytree(data, folder / "data", ignore=shutil.ignore_patterns("*.sock"))
        if result.failures or self.args.keep:
            for log in data.glob("*/err"):
                shutil.copy(log, folder / f"node-{log.parent.name}.log")
        shutil.rmtree(data, ignore_errors=True)
        verdict = (f"FAILED ({', '.join(result.failures)}), see {folder}/log.txt"
                   if result.failures else "passed")
        print(f"seed {result.plan.seed}, {result.plan.shape} nodes: "
              f"{sum(result.injected.values())} faults and {result.acknowledged:,} messages in "
              f"{result.seconds:.0f} s: {verdict}", flush=True)

    def repeat_command(self, plan: Plan) -> str:
        kinds = [] if plan.kinds == default_kinds() else plan.kinds
        return " ".join((f"./dev chaos report --seed {plan.seed} --clusters {plan.shape} "
                         f"--rounds 1 --rate {plan.rate}", *(f"--kind {x}" for x in kinds),
                         *(f"--set {x}" for x in self.args.settings)))


def default_kinds() -> list[str]:
    return [name for name, kind in FAULT_KINDS.items() if kind.per_round]


def write_report(folders: list[pathlib.Path], pages: list[pathlib.Path]) -> int:
    results = []
    for folder in folders:
        files = sorted(folder.glob("round-*/result.json"))
        if not files:
            raise report_page.Incompatible(f"{folder} has no round-*/result.json")
        for file in files:
            try:
                results.append(RoundResult.load(file))
            except (ValueError, TypeError, KeyError) as error:
                raise report_page.Incompatible(f"{file} is damaged: {error}") from None
    text = report_page.render(results)
    print(f"\n{text}")
    for page in pages:
        page.write_text(text)
        print(f"The report is in {page}.")
    return int(any(x.failures for x in results))


def positive(text: str) -> int:
    if not text.isdigit() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"{text!r} is not a positive whole number")
    return int(text)


def cluster_shapes(text: str) -> list[Shape]:
    if not all(re.fullmatch(r"[357]|[3-7]\+[1-4]", x) for x in text.split(",")):
        raise argparse.ArgumentTypeError(
            f"{text!r} is not a list such as 3,5,5+2: a cluster has 3, 5 or 7 nodes, or 3 to 7 "
            "storing nodes plus 1 to 4 edge nodes")
    return [Shape.parse(x) for x in text.split(",")]


def setting(text: str) -> str:
    key, separator, value = text.partition("=")
    if not separator or key == "cluster.node_timeout" and not re.fullmatch(r"\d+m?s", value):
        raise argparse.ArgumentTypeError(
            f"{text!r} is not KEY=VALUE, with cluster.node_timeout in s or ms")
    return text


def parse(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev chaos", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    run = commands.add_parser("run", prog="./dev chaos report", description=__doc__)
    run.add_argument("minutes", nargs="?", type=positive, default=10,
                     help="how long faults are injected (10)")
    run.add_argument("--clusters", type=cluster_shapes, default=CLUSTERS, metavar="N[+E],...",
                     help=f"the clusters that run side by side ({CLUSTERS}); N+E has N storing "
                          "nodes in three zones, three replicas of each shard, and E edge nodes")
    run.add_argument("--kind", dest="kinds", action="append", choices=FAULT_KINDS, metavar="KIND",
                     help="inject only this kind; may be repeated: " + ", ".join(FAULT_KINDS))
    run.add_argument("--seed", type=positive, default=random.randrange(1, 900) * 10_000,
                     help=f"the first seed; each cluster starts {SEEDS_PER_CLUSTER} higher")
    run.add_argument("--rounds", type=positive, default=SEEDS_PER_CLUSTER,
                     help="the greatest number of rounds of each cluster")
    run.add_argument("--rate", type=positive, default=DEFAULT_RATE,
                     help=f"messages per second of each cluster's fast client ({DEFAULT_RATE})")
    run.add_argument("--set", dest="settings", type=setting, action="append", default=[],
                     metavar="KEY=VALUE", help="a setting of all nodes")
    run.add_argument("--out", type=pathlib.Path, metavar="DIR",
                     default=ROOT / "build/chaos" / time.strftime("%Y%m%d-%H%M%S"),
                     help="a new directory for the results (build/chaos/DATE-TIME)")
    run.add_argument("--keep", action="store_true", help="keep all data directories and logs")
    run.add_argument("--check", action="store_true", help=argparse.SUPPRESS)
    combine = commands.add_parser("combine", description="Makes one report of several runs.")
    combine.add_argument("folders", nargs="+", type=pathlib.Path, metavar="DIR")
    for command in (run, combine):
        command.add_argument("--page", type=pathlib.Path, metavar="FILE",
                             help=f"also write the report to this file, such as {MANUAL_PAGE}")
    args = parser.parse_args(words)
    if args.page and not args.page.parent.is_dir():
        parser.error(f"--page: there is no directory {args.page.parent}")
    if args.command == "run":
        args.kinds = list(dict.fromkeys(args.kinds or default_kinds()))
        args.rounds = min(args.rounds, SEEDS_PER_CLUSTER)
        for shape in args.clusters:
            if not any(FAULT_KINDS[x].fits(shape) for x in args.kinds):
                run.error(f"no chosen kind fits a cluster of {shape} nodes; change --clusters")
        if args.out.exists():
            run.error(f"--out: {args.out} exists already; name a new directory")
    return args


def main(words: list[str]) -> int:
    args = parse(words)
    pages = [args.page] if args.page else []
    try:
        if args.command == "combine":
            return write_report(args.folders, pages)
        if args.check:
            return 0
        for needed in (shutil.which(PROGRAM) or PROGRAM, str(volume_client.PROGRAM),
                       str(overload_troubles.GENERATOR),
                       FAULTS_LIBRARY or "TROUPE_TEST_FAULTS_LIBRARY"):
            if not os.path.isfile(needed):
                raise FileNotFoundError(f"{needed} is missing; ./dev chaos report builds it")
        args.out.mkdir(parents=True)
        print(f"The results and schedules are written to {args.out}.", flush=True)
        asyncio.run(Run(args).play_all())
        return write_report([args.out], [args.out / "fault-report.md", *pages])
    except (report_page.Incompatible, OSError) as error:
        print(f"chaos: {error}", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

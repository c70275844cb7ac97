#!/usr/bin/env python3
"""Kills nodes of a cluster under load, or troubles them otherwise, and compares
what clients of all nodes saw with what was acknowledged to them.

usage: cluster_crash_test.py [--kills N] [--nodes N] [--seed S] [--keep]
                             [--trouble NAME ...] [--set KEY=VALUE ...]
                             [--chaos]

The exit code is 1 if a promise was broken. Seeds are as in crash_test.py. With
--chaos there are all troubles and the kills among them, again and again.
"""

import argparse
import asyncio
import os
import pathlib
import random
import shutil
import sys
import tempfile
import time

from tests.crash.cluster_nodes import ProxiedCluster
from tests.crash.history import History
from tests.crash.load import Faults, Ordeal, killing, run, tell
from tests.crash.troubles import OF_FIVE, TROUBLES, Scene
from tests.support import processes

# Clients go elsewhere when they have waited so long, and it is a failure if the
# test has not troubled their node. Tests beside this one take their time, too.
PATIENCE = 10.0
SUBSCRIBERS = 60  # three brokers and the links between them need time as well


def troubling(cluster: ProxiedCluster, kills: int,
              names: list[str]) -> Ordeal:
    """These troubles, each at least once, with kills between them."""
    async def ordeal(faults: Faults) -> None:
        scene = Scene(cluster, faults)
        every = {**TROUBLES, **OF_FIVE}
        plan = [*names, *["kill"] * kills]
        scene.random.shuffle(plan)
        await processes.carry_out((), cluster.members, faults)
        for name in plan:
            await scene.sleep(scene.random.uniform(0.3, 3))
            print(f"{scene.history.now():8.3f} {name}", flush=True)
            scene.history.counts[f"trouble {name}"] += 1
            await every[name](scene)
        await scene.sleep(2)
    return ordeal


async def play_in(cluster: ProxiedCluster, history: History,
                  args: argparse.Namespace) -> None:
    try:
        ordeal = troubling(cluster, args.kills, args.trouble) \
            if args.trouble else \
            killing(cluster.members, args.kills, 2, down=1)
        await run(history, cluster.members, ordeal, PATIENCE,
                  judges=args.kills >= 10, subscribers=SUBSCRIBERS)
    finally:
        cluster.close()


def in_memory() -> str | None:
    """Where files need no disk, whose speed other tests change: a kill leaves
    the system what it was given."""
    folder = "/dev/shm"
    enough = os.path.isdir(folder) and os.access(folder, os.W_OK) \
        and shutil.disk_usage(folder).free > 4 << 30
    return folder if enough else None


def play(args: argparse.Namespace) -> bool:
    """@returns whether the cluster kept its promises."""
    history = History(args.seed)
    directory = pathlib.Path(tempfile.mkdtemp(prefix="troupe-cluster-crash-",
                                              dir=in_memory()))
    print(f"TROUPE_TEST_SEED={args.seed}", flush=True)
    try:
        asyncio.run(play_in(ProxiedCluster(args.nodes, directory, args.settings),
                            history, args))
    finally:
        if args.keep:
            print(f"data and logs are in {directory}")
        else:
            shutil.rmtree(directory, ignore_errors=True)
    return tell(history)


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--kills", type=int, default=10)
    parser.add_argument("--nodes", type=int, default=3, choices=range(1, 8),
                        metavar="N")
    parser.add_argument("--seed", type=int, default=int(
        os.environ.get("TROUPE_TEST_SEED") or random.SystemRandom()
        .getrandbits(32)))
    parser.add_argument("--trouble", action="append", default=[],
                        choices=[*TROUBLES, *OF_FIVE],
                        help="instead of kills and short stops alone")
    parser.add_argument("--set", dest="settings", action="append", default=[],
                        metavar="KEY=VALUE", help="settings of all nodes")
    parser.add_argument("--keep", action="store_true",
                        help="leave the data directories and the logs")
    parser.add_argument("--chaos", action="store_true",
                        help="all troubles, again with other seeds until "
                        "TROUPE_CHAOS_SECONDS have passed")
    args = parser.parse_args(words)
    if args.chaos:
        args.trouble = list(TROUBLES)
    until = time.monotonic() + float(
        os.environ.get("TROUPE_CHAOS_SECONDS") or 0)
    while play(args):
        if not args.chaos or time.monotonic() >= until:
            return 0
        args.seed += 1
    return 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

#!/usr/bin/env python3
"""Kills nodes of a cluster under load, or troubles them otherwise, and compares
what clients of all nodes saw with what was acknowledged to them.

usage: cluster_crash_test.py [--kills N] [--nodes N[+E]] [--seed S] [--keep]
                             [--trouble NAME ...] [--set KEY=VALUE ...]
                             [--chaos]

The exit code is 1 if a promise was broken. Seeds are as in crash_test.py. With
--chaos there are many troubles and the kills among them, again and again.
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

from tests.crash.catalog import FAULT_KINDS, settings_for
from tests.crash.cluster_nodes import ProxiedCluster, Shape, in_memory
from tests.crash.history import History
from tests.crash.load import Faults, Ordeal, Workload, killing, run, tell
from tests.crash.scene import NotInjected, Scene, repairing

# Seconds within which a node without a fault answers. Tests beside this one take their time, too.
PATIENCE = 10.0
WORKLOAD = Workload(subscribers=60)  # three brokers and their links need time as well
# The fault report has the other kinds.
CHAOS = ["kill", "pause", "minute_away", "cut", "short_cut", "deaf", "mute", "torn_pair",
         "half_open", "slow", "stalls", "resets", "empty_disk", "old_disk", "damaged_disk",
         "clocks", "short_pause", "starved", "pause_at_restart", "overlap", "uplink_flood",
         "picture_flood", "reconnect_storm", "nearly_full_disk", "frozen_clock",
         "two_damaged_disks", "latent_damage"]


def troubling(cluster: ProxiedCluster, kills: int,
              names: list[str]) -> Ordeal:
    """These troubles, each at least once, with kills between them."""
    async def ordeal(faults: Faults) -> None:
        scene = Scene(cluster, faults)
        plan = [*names, *["kill"] * kills]
        scene.random.shuffle(plan)
        await scene.start_cluster()
        for name in plan:
            await scene.sleep(scene.random.uniform(0.3, 3))
            print(f"{scene.history.now():8.3f} {name}", flush=True)
            try:
                await FAULT_KINDS[name].inject(scene)
                scene.history.counts[f"trouble {name}"] += 1
            except NotInjected as reason:
                scene.history.violated("test", f"{name} was not injected: {reason}")
        await scene.sleep(2)
    return ordeal


async def play_in(cluster: ProxiedCluster, history: History,
                  args: argparse.Namespace) -> None:
    async def kills_alone(faults: Faults) -> None:
        await Scene(cluster, faults).start_cluster()
        await killing(cluster.members, args.kills, 2, down=1)(faults)

    try:
        ordeal = troubling(cluster, args.kills, args.trouble) if args.trouble else kills_alone
        await run(history, cluster.members, ordeal, PATIENCE,
                  judges=args.kills >= 10, workload=WORKLOAD, repair=repairing(cluster))
    finally:
        cluster.close()


def play(args: argparse.Namespace) -> bool:
    """@returns whether the cluster kept its promises."""
    history = History(args.seed)
    directory = pathlib.Path(tempfile.mkdtemp(prefix="troupe-cluster-crash-",
                                              dir=in_memory()))
    print(f"TROUPE_TEST_SEED={args.seed}", flush=True)
    try:
        settings = [*settings_for(args.trouble), *args.settings]
        asyncio.run(play_in(ProxiedCluster(args.nodes, directory, settings), history, args))
    finally:
        if args.keep:
            print(f"data and logs are in {directory}")
        else:
            shutil.rmtree(directory, ignore_errors=True)
    return tell(history)


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--kills", type=int, default=10)
    parser.add_argument("--nodes", type=Shape.parse, default="3", metavar="N[+E]",
                        help="N nodes with all shards, or N storing nodes in three zones "
                        "and E edge nodes")
    parser.add_argument("--seed", type=int, default=int(
        os.environ.get("TROUPE_TEST_SEED") or random.SystemRandom()
        .getrandbits(32)))
    parser.add_argument("--trouble", action="append", default=[],
                        choices=[x.name for x in FAULT_KINDS.values() if not x.rolls_back],
                        help="instead of kills and short stops alone")
    parser.add_argument("--set", dest="settings", action="append", default=[],
                        metavar="KEY=VALUE", help="settings of all nodes")
    parser.add_argument("--keep", action="store_true",
                        help="leave the data directories and the logs")
    parser.add_argument("--chaos", action="store_true",
                        help="many troubles, again with other seeds until "
                        "TROUPE_CHAOS_SECONDS have passed")
    args = parser.parse_args(words)
    if args.chaos:
        args.trouble = CHAOS
    for name in args.trouble:
        if not FAULT_KINDS[name].fits(args.nodes):
            parser.error(f"--trouble {name} does not fit a cluster of {args.nodes} nodes")
    until = time.monotonic() + float(
        os.environ.get("TROUPE_CHAOS_SECONDS") or 0)
    while play(args):
        if not args.chaos or time.monotonic() >= until:
            return 0
        args.seed += 1
    return 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

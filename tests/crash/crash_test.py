#!/usr/bin/env python3
"""Kills a broker at random moments under load, again and again, and compares
what its clients saw with what it acknowledged to them.

usage: crash_test.py [--kills N] [--seed S] [--broker PATH] [--seconds S]
                     [--addresses N] [--set KEY=VALUE ...] [--keep] [--chaos]

The exit code is 1 if the broker broke a promise. The seed, which the variable
TROUPE_TEST_SEED can give as well, decides what clients do and when the broker
dies; the moments themselves differ from run to run.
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

from tests.crash.history import History
from tests.crash.load import killing, run, tell
from tests.crash.node import Node
from tests.support import broker as server

ENOUGH = 10  # seconds under load, in which there is something of every kind


def play(args: argparse.Namespace) -> bool:
    """One broker with its lives. @returns whether it kept its promises."""
    history = History(args.seed)
    directory = pathlib.Path(tempfile.mkdtemp(prefix="troupe-crash-"))
    print(f"TROUPE_TEST_SEED={args.seed}", flush=True)
    node = Node("broker", tuple("abcdefgh"[:args.addresses]), directory,
                args.settings)
    try:
        asyncio.run(run(history, [node],
                        killing([node], args.kills, args.seconds),
                        judges=args.kills * args.seconds >= ENOUGH))
    finally:
        if args.keep:
            print(f"the data directory is in {directory}")
        else:
            shutil.rmtree(directory, ignore_errors=True)
    return tell(history)


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--kills", type=int, default=5)
    parser.add_argument("--seed", type=int, default=int(
        os.environ.get("TROUPE_TEST_SEED") or random.SystemRandom()
        .getrandbits(32)))
    parser.add_argument("--broker", default=server.PROGRAM)
    parser.add_argument("--seconds", type=float, default=2.0,
                        help="longest life under load")
    parser.add_argument("--addresses", type=int, default=3,
                        choices=range(1, 9), metavar="N",
                        help="at which clients find the broker")
    parser.add_argument("--set", dest="settings", action="append", default=[],
                        metavar="KEY=VALUE", help="settings of the broker")
    parser.add_argument("--keep", action="store_true",
                        help="leave the data directory and the logs")
    parser.add_argument("--chaos", action="store_true",
                        help="again, with another seed and directory, until "
                        "TROUPE_CHAOS_SECONDS have passed")
    args = parser.parse_args(words)
    server.PROGRAM = args.broker
    seconds = float(os.environ.get("TROUPE_CHAOS_SECONDS") or 0)
    until = time.monotonic() + seconds if args.chaos else 0
    while play(args):
        if time.monotonic() >= until:
            return 0
        args.seed += 1
    return 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

#!/usr/bin/env python3
"""Runs a range of simulator seeds, goes on after failures, and lists the failed seeds.

Each seed has a process of its own, so a failed assertion or a hang ends only that seed.
"""

import argparse
import os
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

CASE = "cluster_test/promises_are_kept_with_any_mix_of_faults"
VIOLATION = re.compile(r"^(?!chaos)(?:[ID]\d+|[a-z]+): .*|Assertion .*", re.MULTILINE)
# The simulator models syncs itself, so its files need no disk.
SCRATCH = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None


def passes(seed: int, options: argparse.Namespace) -> bool:
    """Runs one seed. If it fails, prints the first violation and keeps the events."""
    with tempfile.TemporaryDirectory(prefix="troupe-hunt-", dir=SCRATCH) as directory:
        try:
            run = subprocess.run(
                [options.program.resolve(), "--color_output=no", f"--run_test={options.case}"],
                env={**os.environ, "TROUPE_TEST_SEED": str(seed), "TMPDIR": directory},
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=options.timeout)
            if run.returncode == 0:
                return True
            output = run.stdout.decode(errors="replace")
        except subprocess.TimeoutExpired:
            output = f"live: the run has not ended within {options.timeout} s\n"
    options.reports.mkdir(parents=True, exist_ok=True)
    (options.reports / f"{seed}.txt").write_text(output)
    found = VIOLATION.search(output)
    print(f"seed {seed}: {found.group() if found else output[-300:].strip()}", flush=True)
    return False


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("count", type=int, help="the number of seeds")
    parser.add_argument("--program", type=Path, help="the simulator",
                        default="build/release/bin/simulator_cluster_test")
    parser.add_argument("--case", default=CASE, help="the test case, with its suite")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="seeds at a time")
    parser.add_argument("--timeout", type=int, default=300, help="seconds for one seed")
    parser.add_argument("--reports", type=Path, default="build/hunt",
                        help="the directory for the events of failed seeds")
    options = parser.parse_args()
    if not options.program.is_file():
        parser.error(f"{options.program} does not exist: build it, or give --program")
    seeds = range(options.first, options.first + options.count)
    with ThreadPoolExecutor(options.jobs) as pool:
        results = pool.map(lambda seed: passes(seed, options), seeds)
        failed = [seed for seed, passed in zip(seeds, results) if not passed]
    used = os.times()
    print(f"{len(seeds)} seeds in {used.children_user + used.children_system:.0f} s of CPU time, "
          f"{len(failed)} failed:", *failed or ["none"])
    if failed:
        print(f"Their events are in {options.reports}, each with the command that repeats it.")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())

"""The machine and the checkout of a measurement, and what a published one demands of them."""

import os
import pathlib
import platform
import subprocess
import time

from bench_readme import READMES
from scripts.translations import RECORD
from tests.support.commit import REPORTS

BUSY_CORES_MAX = 0.2
SAMPLE_S = 3
SAMPLES_MAX = 10  # A build or the last section may still be writing to the disk.


def describe_hardware(folder: pathlib.Path | None) -> dict[str, str]:
    """`folder` is where the brokers keep their data, if that matters."""
    model = platform.processor()
    for line in pathlib.Path("/proc/cpuinfo").read_text().splitlines():
        if line.startswith("model name"):
            model = line.split(":", 1)[1].strip()
            break
    found = {"CPU": model, "cores": str(os.cpu_count()), "kernel": platform.release()}
    if folder:
        found["file system"] = subprocess.run(["stat", "--file-system", "--format=%T", folder],
                                              capture_output=True, text=True).stdout.strip()
    return found


def busy_cores() -> float:
    """Samples the cores that work or wait for a disk. The load average would lag by minutes."""
    def ticks() -> list[int]:
        return [int(x) for x in pathlib.Path("/proc/stat").read_text().split()[1:9]]
    before = ticks()
    time.sleep(SAMPLE_S)
    spent = [last - first for first, last in zip(before, ticks())]
    return (os.cpu_count() or 1) * (1 - spent[3] / sum(spent))


def require_idle() -> float:
    """Returns the busy cores of an idle machine, or ends the program."""
    for _ in range(SAMPLES_MAX):
        if (cores := busy_cores()) <= BUSY_CORES_MAX:
            return cores
    raise SystemExit(f"bench: the machine is busy: other work uses {cores:.2f} cores, and "
                     f"published figures allow {BUSY_CORES_MAX}; stop that work, and run the "
                     "command again")


def require_commit(root: pathlib.Path) -> str:
    """Returns the commit, or ends the program if more than generated figures has changed."""
    def git(*words: str) -> str:
        done = subprocess.run(["git", "-C", root, *words], capture_output=True, text=True)
        if done.returncode != 0:
            raise SystemExit(f"bench: published figures need a commit: {done.stderr.strip()}")
        return done.stdout.rstrip()
    generated = (*READMES, RECORD, *(f"docs/reference/{name}" for name in REPORTS))
    if changed := git("status", "--porcelain", "--untracked-files=no", "--", ".",
                      *(f":!{name}" for name in generated)):
        raise SystemExit("bench: published figures name their commit, so commit or stash these "
                         f"changes first:\n{changed}")
    return git("rev-parse", "--short=8", "HEAD")

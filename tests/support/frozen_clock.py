"""Pauses a process as a hypervisor pauses a virtual machine: its monotonic clock stands still."""

import contextlib
import os
import pathlib
import signal
import time
from collections.abc import Iterator

from tests.support.disk_faults import FROZEN_NS, DiskFaults
from tests.support.waiting import wait_until


def is_stopped(pid: int) -> bool:
    try:
        return all(x.read_text().rpartition(") ")[2][0] in "TZ"
                   for x in pathlib.Path(f"/proc/{pid}/task").glob("*/stat"))
    except (FileNotFoundError, ProcessLookupError):  # A thread has just ended.
        return False


@contextlib.contextmanager
def frozen(pid: int, faults: DiskFaults) -> Iterator[None]:
    """The process must have been started with `faults.env`, and no other one.

    Its wall clock is right again afterwards, unless the test also sets CLOCK_AHEAD_S.
    """
    os.kill(pid, signal.SIGSTOP)
    try:
        # Counting any earlier would turn the clock back for a thread that still runs.
        wait_until(lambda: is_stopped(pid), "the process does not stop", interval=0.001)
        began = time.monotonic_ns()
        yield
        faults.set(FROZEN_NS, faults.get(FROZEN_NS) + time.monotonic_ns() - began)
    finally:
        os.kill(pid, signal.SIGCONT)

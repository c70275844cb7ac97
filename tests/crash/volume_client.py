"""Runs `crash_volume`, the fast client in volume/, and reads its verdict."""

import contextlib
import json
import os
import pathlib
import subprocess
from collections.abc import Iterable
from typing import TypedDict

PROGRAM = pathlib.Path(os.environ.get("TROUPE_BUILD_DIR", "build/release")) / "bin/crash_volume"


class Stream(TypedDict):
    """The messages of one publisher to one durable subscriber."""
    qos: int
    acknowledged: int
    refused: int
    lost: int
    doubled: int
    repeated: int
    out_of_order: int
    connections: int
    pauses: list[tuple[float, float]]  # the beginning on `time.monotonic`, and the length
    violations: list[str]


class VolumeClient:
    def __init__(self, ports: Iterable[int], seed: int, rate: int, timeout_ms: int = 1_500,
                 stall_ms: int = 20_000) -> None:
        """@param rate  messages per second
        @param timeout_ms  a client leaves a node that is silent for this long
        @param stall_ms  at the end, a stream fails if nothing moves for this long
        """
        self.process = subprocess.Popen(
            [PROGRAM, *map(str, (seed, rate, timeout_ms, stall_ms, *ports))],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)

    def burst(self) -> None:
        """Makes every idle publisher send at once."""
        assert self.process.stdin is not None
        with contextlib.suppress(BrokenPipeError):  # `finish` reports the exit code.
            self.process.stdin.write(b"b")

    def finish(self) -> list[Stream]:
        """Stops publishing, and blocks until all messages have arrived or are overdue."""
        output, _ = self.process.communicate()
        if self.process.returncode != 0:
            raise RuntimeError(f"crash_volume ended with the code {self.process.returncode}")
        streams: list[Stream] = json.loads(output)
        return streams

    def close(self) -> None:
        self.process.kill()
        self.process.wait()

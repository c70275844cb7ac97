"""The progress lines and the findings of a run."""

import collections
import contextlib
import time
from typing import TextIO

EXAMPLES_PER_CHECK = 10


class Journal:
    """A violation is the broker's fault. A doubt says why the run proves less than it should."""

    def __init__(self, *files: TextIO) -> None:
        self.files = files
        self.began = time.monotonic()
        self.violations: collections.Counter[str] = collections.Counter()  # by check
        self.examples: list[str] = []
        self.doubts: list[str] = []
        self.is_interrupted = False

    def now(self) -> float:
        return time.monotonic() - self.began

    def stamped(self, text: str) -> str:
        minutes, seconds = divmod(round(self.now(), 1), 60)
        return f"{minutes:3.0f}:{seconds:04.1f} {text}"

    def note(self, text: str) -> None:
        for file in self.files:
            with contextlib.suppress(BrokenPipeError):  # Ctrl-C also ends the reader of a pipe.
                print(self.stamped(text), file=file, flush=True)

    def violation(self, check: str, text: str, count: int = 1) -> None:
        if self.is_interrupted:  # Ctrl-C reaches the nodes and HAProxy too.
            return
        if self.violations[check] < EXAMPLES_PER_CHECK or count > 1:
            self.examples.append(self.stamped(f"{check}: {text}"))
            self.note(f"VIOLATION {check}: {text}")
        self.violations[check] += count

    def doubt(self, text: str) -> None:
        if text not in self.doubts:
            self.doubts.append(text)
            self.note(f"DOUBT {text}")

    @property
    def verdict(self) -> str:
        if self.violations:
            return "failed"
        if self.is_interrupted:
            return "interrupted"
        return "inconclusive" if self.doubts else "passed"

"""The background tasks of the driver, and how it waits."""

import asyncio
import math
from collections.abc import Callable, Coroutine
from typing import Any

from tests.crash.load import end_all
from tests.soak.journal import Journal

POLL_S = 0.25
#: Seconds without any progress after which a wait ends. A sink's backoff is at most 30 s.
STANDSTILL_S = 90


class Tasks:
    """The first exception of any task or callback ends the run."""

    def __init__(self, journal: Journal) -> None:
        self.journal = journal
        self.running: set[asyncio.Task[None]] = set()
        loop = asyncio.get_running_loop()
        self.outcome: asyncio.Future[None] = loop.create_future()
        loop.set_exception_handler(self.on_loop_error)

    def on_loop_error(self, _: object, context: dict[str, Any]) -> None:
        """asyncio closes a connection whose callback fails, which would look like a drop."""
        error = context.get("exception")
        if error is None or isinstance(error, OSError):
            self.journal.note(f"asyncio: {context['message']}: {error!r}")
        else:
            self.fail(error)

    def fail(self, error: BaseException) -> None:
        if not self.outcome.done():
            self.outcome.set_exception(error)

    def succeed(self) -> None:
        if not self.outcome.done():
            self.outcome.set_result(None)

    def spawn(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        task = asyncio.create_task(work)
        self.running.add(task)
        task.add_done_callback(self.on_done)
        return task

    def on_done(self, task: asyncio.Task[None]) -> None:
        self.running.discard(task)
        if not task.cancelled() and (error := task.exception()):
            self.fail(error)

    async def close(self) -> None:
        while self.running:  # A client that still receives may start another task.
            await end_all(list(self.running))


async def count_down(journal: Journal, what: str, remaining: Callable[[], int]) -> int:
    """Waits for as long as the number falls, and returns what is left.

    It counts polls instead of seconds, so a slow driver does not use the time up.
    """
    least, idle_polls, polls = math.inf, 0, 0
    while (left := remaining()) and idle_polls < STANDSTILL_S / POLL_S:
        idle_polls = 0 if left < least else idle_polls + 1
        least = min(least, left)
        polls += 1
        if polls % 20 == 0:
            journal.note(f"waiting for {left:,} {what}")
        await asyncio.sleep(POLL_S)
    return left

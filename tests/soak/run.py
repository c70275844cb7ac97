"""Starts a run, ends all its processes whatever happens, and leaves the findings."""

import asyncio
import contextlib
import pathlib
import shutil
import signal
import tempfile
import traceback
from collections.abc import Callable

from tests.soak.day import Day
from tests.soak.installation import Installation
from tests.soak.record import Record
from tests.support import processes


def abort_setup() -> None:
    raise KeyboardInterrupt


class Run:
    """@param keeps  whether the data of the nodes and the targets stays afterwards"""

    def __init__(self, record: Record, scratch: pathlib.Path, output: pathlib.Path,
                 keeps: bool) -> None:
        self.record = record
        self.journal = record.journal
        self.scratch = pathlib.Path(tempfile.mkdtemp(prefix="troupe-soak-", dir=scratch))
        self.scratch.chmod(0o711)  # PostgreSQL does not run as root.
        self.logs = output / "nodes"
        self.logs.mkdir()
        self.keeps = keeps
        self.stop: Callable[[], object] | None = abort_setup

    def on_signal(self, *_: object) -> None:
        """Only the first signal counts, and none during the cleanup."""
        stop, self.stop = self.stop, None
        if stop:
            self.journal.is_interrupted = True
            stop()

    async def work(self, installation: Installation) -> None:
        task, loop = asyncio.current_task(), asyncio.get_running_loop()
        assert task is not None
        cancel = task.cancel
        self.stop = lambda: loop.call_soon_threadsafe(cancel)
        await Day(installation, self.record).run()

    def play(self) -> None:
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, self.on_signal)
        # The processes end first, because the loop waits for threads that may wait for them.
        with asyncio.Runner() as runner, contextlib.ExitStack() as cleanup:
            try:
                installation = Installation(self.record.plan, self.scratch, self.logs,
                                            self.journal, cleanup)
                runner.run(self.work(installation))
            except (KeyboardInterrupt, asyncio.CancelledError):
                self.journal.note("interrupted")
            except processes.Failed as error:
                self.journal.violation("unfinished", str(error))
            except Exception:
                self.journal.doubt("The driver, or a server other than the nodes, has failed:\n"
                                   + traceback.format_exc())
            finally:
                self.stop = None
                self.journal.note("ending all processes")

    def remove_data(self) -> None:
        if self.keeps:
            self.journal.note(f"the data stays in {self.scratch}")
        else:
            shutil.rmtree(self.scratch, ignore_errors=True)

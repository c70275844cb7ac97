#!/usr/bin/env python3
"""Processes are killed, stopped and started again as planned."""

import asyncio
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
import unittest

from tests.support.processes import (KILL, STOP, Failed, Fault, Observer, Process, carry_out,
                                     make_plan, sleep)

# Counts on, ten times a second.
PROGRAM = """
import time, sys
for i in range(600):
    print(i, flush=True)
    time.sleep(float(sys.argv[1]))
"""


class Counter(Process):
    def __init__(self, name: str, folder: str, pause: float = 0.1) -> None:
        super().__init__(name)
        self.out = pathlib.Path(folder) / name
        self.pause = pause

    def launch(self) -> subprocess.Popen[bytes]:
        with open(self.out, "wb") as out:
            return subprocess.Popen(
                [sys.executable, "-c", PROGRAM, str(self.pause)], stdout=out)

    def is_ready(self) -> bool:
        return self.out.stat().st_size > 0

    def last_words(self) -> str:
        return self.out.read_text()


class Notes(Observer):
    def __init__(self) -> None:
        self.events: list[str] = []

    async def before(self, fault: Fault) -> None:
        self.events.append(f"before {fault.what}")

    def begins(self, process: Process, fault: Fault) -> None:
        self.events.append(f"{fault.what} {process.name}")

    def ended(self, process: Process, fault: Fault) -> None:
        self.events.append(f"{process.name} again")

    def ready(self, process: Process) -> None:
        self.events.append(f"{process.name} {process.life}")


class ProcessesTest(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.processes = [Counter(x, folder.name) for x in "ab"]
        for x in self.processes:
            self.addCleanup(x.end, signal.SIGKILL)

    async def test_a_plan_is_carried_out(self) -> None:
        notes = Notes()
        await carry_out([Fault("a", KILL, 0, 0.1), Fault("b", STOP, 0, 0.1),
                         Fault("a", KILL, 0, 0), Fault("a", KILL, 0, 0, True)],
                        self.processes, notes)
        self.assertEqual({"a 1", "b 1"}, set(notes.events[:2]))
        self.assertEqual(["before kill", "kill a", "a again", "a 2",
                          "before stop", "stop b", "b again",
                          "before kill", "kill a", "a again",
                          "kill a", "a again", "a 4"], notes.events[2:])

    async def test_a_stopped_process_does_nothing(self) -> None:
        one = self.processes[0]
        await carry_out([], [one], Observer())
        one.stop()
        said = one.last_words()
        await sleep([one], 0.3)
        self.assertEqual(said, one.last_words())
        one.go_on()
        while one.last_words() == said:
            await asyncio.sleep(0.01)

    async def test_one_that_ends_by_itself_is_a_failure(self) -> None:
        self.processes[1].pause = 0
        with self.assertRaisesRegex(Failed, "^b ended by itself, exit code 0"):
            await carry_out([Fault("a", STOP, 30, 0)], self.processes,
                            Observer())

    def test_a_seed_decides_and_each_process_is_hit(self) -> None:
        def plan(seed: int) -> list[Fault]:
            return make_plan(random.Random(seed), "abc", 20, 2, down=1)

        self.assertEqual(plan(1), plan(1))
        self.assertNotEqual(plan(1), plan(2))
        for seed in range(20):
            kills = [x for x in plan(seed) if x.what == KILL]
            self.assertEqual(20, len(kills))
            self.assertEqual(set("abc"), {x.process for x in kills})


if __name__ == "__main__":
    unittest.main()

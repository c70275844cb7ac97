"""Named processes that a test kills, stops and starts again, as a seed has it.

A test says how its processes are started (`Process`) and what it does when one
goes and comes (`Observer`). `make_plan` decides the faults, one at a time;
`carry_out` brings them about while the others go on.
"""

import abc
import asyncio
import dataclasses
import os
import random
import signal
import subprocess
import time
from collections.abc import Callable, Sequence

KILL, STOP = "kill", "stop"  # SIGKILL and a new start; SIGSTOP and SIGCONT

START_PATIENCE = 60.0


class Failed(Exception):
    """A process ended by itself, or does not become ready."""


class Process(abc.ABC):
    """The lives of one program under one name."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.life = 0  # how often it was started
        self.child: subprocess.Popen[bytes] | None = None
        self.serves = False  # `Observer.ready` was told

    @abc.abstractmethod
    def launch(self) -> subprocess.Popen[bytes]:
        """Starts it, on the data that it had before."""

    @abc.abstractmethod
    def is_ready(self) -> bool:
        """Whether it has come so far that it serves."""

    def last_words(self) -> str:
        """What it wrote, for a failure."""
        return ""

    def start(self) -> None:
        self.life += 1
        self.child = self.launch()

    def send(self, number: signal.Signals) -> None:
        self.check()
        if self.child is not None:
            self.child.send_signal(number)

    def kill(self) -> None:
        self.send(signal.SIGKILL)
        self.end()

    def stop(self) -> None:
        """It is still there, and does nothing."""
        self.send(signal.SIGSTOP)
        if self.child is not None:
            os.waitid(os.P_PID, self.child.pid,
                      os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def go_on(self) -> None:
        self.send(signal.SIGCONT)

    def end(self, number: signal.Signals | None = None) -> int | None:
        """@returns the exit code; None if it did not run."""
        child, self.child, self.serves = self.child, None, False
        if child is None:
            return None
        if number is not None and child.poll() is None:
            child.send_signal(signal.SIGCONT)
            child.send_signal(number)
        try:
            return child.wait(START_PATIENCE)
        except subprocess.TimeoutExpired:
            child.kill()
            child.wait()
            raise

    def check(self) -> None:
        """It ends when the test ends it and not before."""
        if self.child is not None and self.child.poll() is not None:
            raise Failed(f"{self.name} ended by itself, exit code "
                         f"{self.child.returncode}\n" + self.last_words())


@dataclasses.dataclass(frozen=True)
class Fault:
    process: str
    what: str  # KILL or STOP
    after: float  # seconds after the one before, with all processes ready
    lasts: float  # seconds until it is started again, or goes on
    starting: bool = False  # it comes while the process still starts


class Observer:
    async def before(self, fault: Fault) -> None:
        """A fault is to come, with all processes ready."""

    def begins(self, process: Process, fault: Fault) -> None:
        """The very next thing is the signal."""

    def ended(self, process: Process, fault: Fault) -> None:
        """It goes on after STOP, or was started again after KILL."""

    def ready(self, process: Process) -> None:
        """Once in each life that comes so far."""


def make_plan(pick: random.Random, names: Sequence[str], kills: int,
              longest: float, down: float = 0.0, stops: float = 0.3,
              stopped: float = 0.5) -> list[Fault]:
    """The processes have their turns, so that each is hit.

    @param longest  seconds between two kills, at most
    @param down     seconds that a killed process stays away, at most
    @param stops    how likely one is stopped between two kills
    @param stopped  seconds that this lasts, at most
    """
    plan: list[Fault] = []
    turns: list[str] = []

    def add(what: str, after: float, lasts: float) -> str:
        if not turns:
            turns.extend(pick.sample(names, len(names)))
        plan.append(Fault(turns.pop(), what, after, lasts))
        return plan[-1].process

    while kills > 0:
        load = pick.uniform(min(0.3, longest), longest)
        if pick.random() < stops:
            before = pick.uniform(0, load)
            lasts = pick.uniform(0, stopped)
            add(STOP, before, lasts)
            load = max(0.0, load - before - lasts)
        name = add(KILL, load, pick.uniform(0, down))
        kills -= 1
        if kills and pick.random() < 0.2:
            plan.append(Fault(name, KILL, pick.uniform(0, 0.3), 0, True))
            kills -= 1
    return plan


async def sleep(processes: Sequence[Process], seconds: float) -> None:
    """Raises Failed when one of them ends meanwhile."""
    until = time.monotonic() + seconds
    while True:
        for x in processes:
            x.check()
        left = until - time.monotonic()
        if left <= 0:
            return
        await asyncio.sleep(min(left, 0.1))


async def starve(process: Process, seconds: float, pick: random.Random,
                 note: Callable[[str], None]) -> None:
    """The process gets only a small share of the time, as on an overloaded host."""
    share, period = pick.choice((0.01, 0.03, 0.1)), pick.choice((0.1, 0.3, 0.8))
    note(f"{process.name} runs for {share:.0%} of every {period} s")
    until = time.monotonic() + seconds
    while time.monotonic() < until:
        process.stop()
        await asyncio.sleep(period * (1 - share))
        process.go_on()
        await asyncio.sleep(period * share)


async def until_ready(processes: Sequence[Process],
                      observer: Observer) -> None:
    until = time.monotonic() + START_PATIENCE
    while waiting := [x for x in processes if not x.serves]:
        for x in waiting:
            x.check()
            if x.is_ready():
                x.serves = True
                observer.ready(x)
            elif time.monotonic() > until:
                raise Failed(f"{x.name} is not ready after {START_PATIENCE} s\n"
                             + x.last_words())
        await asyncio.sleep(0.01)


async def carry_out(plan: Sequence[Fault], processes: Sequence[Process],
                    observer: Observer) -> None:
    """Starts those that do not run. In the end all are ready."""
    by_name = {x.name: x for x in processes}
    for x in processes:
        if x.child is None:
            x.start()
    for fault in plan:
        process = by_name[fault.process]
        if not fault.starting:
            await until_ready(processes, observer)
        await sleep(processes, fault.after)
        if not fault.starting:
            await observer.before(fault)
        process.check()
        observer.begins(process, fault)
        if fault.what == KILL:
            process.kill()
        else:
            process.stop()
        await sleep(processes, fault.lasts)
        if fault.what == KILL:
            process.start()
        else:
            process.go_on()
        observer.ended(process, fault)
    await until_ready(processes, observer)

"""What devices and their operator saw of shadows and jobs, and the checks of that record.

The promises are those of docs/concepts/invariants.md: an accepted shadow change is never
lost (D1), a version never repeats (D2), and an execution is created once (D3).
"""

import bisect
import collections
import dataclasses
import itertools
from collections.abc import Iterable
from typing import Any

from tests.crash.history import FOREVER, History

Document = dict[str, Any]

#: A writer uses its keys in turn, so a lost change stays visible for this many further ones.
KEYS = 16
#: The time at which a notification was asked for, which orders it after nothing.
UNASKED = -FOREVER
#: The shadow that is also deleted. Only its versions are checked.
SCRATCH = "scratch"
JUDGED = ("shadow versions", "shadow states", "executions")


@dataclasses.dataclass(frozen=True)
class Write:
    """One change. Each section of a shadow has one writer, which counts from 1."""
    section: str
    number: int

    @property
    def key(self) -> str:
        return f"k{self.number % KEYS}"

    def request(self) -> Document:
        return {"state": {self.section: {self.key: self.number}}}

    def is_in(self, state: Document) -> bool:
        return bool(state.get(self.section, {}).get(self.key, 0) >= self.number)


@dataclasses.dataclass(frozen=True)
class ShadowAnswer:
    asked: float
    received: float
    version: int  # 0: there is no such shadow
    write: Write | None = None  # of an accepted update
    state: Document | None = None  # of a read or of `update/documents`


@dataclasses.dataclass(frozen=True)
class ExecutionAnswer:
    asked: float
    received: float
    number: int
    version: int
    queued_at: int | None = None


@dataclasses.dataclass
class ShadowRecord:
    answers: list[ShadowAnswer] = dataclasses.field(default_factory=list)
    #: The updates that were accepted or have a PUBACK, with the time of that.
    confirmed: list[tuple[float, Write]] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class ExecutionRecord:
    answers: list[ExecutionAnswer] = dataclasses.field(default_factory=list)
    #: The execution numbers for which the device has sent FAILED.
    failed: set[int] = dataclasses.field(default_factory=set)


class Floor:
    """The highest value that anybody had received before a given time."""

    def __init__(self, received: Iterable[tuple[float, tuple[int, ...]]]) -> None:
        ordered = sorted(received)
        self.times = [time for time, _ in ordered]
        self.highest: list[tuple[int, ...]] = list(
            itertools.accumulate((value for _, value in ordered), max))

    def before(self, time: float) -> tuple[int, ...]:
        count = bisect.bisect_left(self.times, time)
        return self.highest[count - 1] if count else (0,)


def first_lost(writes: Iterable[tuple[float, Write]],
               states: Iterable[tuple[float, Document]]) -> tuple[Write, Document] | None:
    """Finds a state that lacks a write with the same or an earlier position."""
    waiting = collections.deque(sorted(writes, key=lambda x: x[0]))
    newest: dict[tuple[str, str], Write] = {}
    for position, state in sorted(states, key=lambda x: x[0]):
        while waiting and waiting[0][0] <= position:
            write = waiting.popleft()[1]
            place = write.section, write.key
            newest[place] = max(newest.get(place, write), write, key=lambda x: x.number)
        for write in newest.values():
            if not write.is_in(state):
                return write, state
    return None


class DeviceHistory:
    """Its times and violations are those of `history`."""

    def __init__(self, history: History) -> None:
        self.history = history
        #: By device, and by the name of the shadow, which is empty for the classic one.
        self.shadows: dict[tuple[str, str], ShadowRecord] = collections.defaultdict(ShadowRecord)
        #: By device and job.
        self.executions: dict[tuple[str, str], ExecutionRecord] = \
            collections.defaultdict(ExecutionRecord)

    def acknowledged(self, device: str, shadow: str, write: Write) -> None:
        self.shadows[device, shadow].confirmed.append((self.history.now(), write))

    def updated(self, device: str, shadow: str, asked: float, write: Write, version: int) -> None:
        self.acknowledged(device, shadow, write)
        self.shadows[device, shadow].answers.append(
            ShadowAnswer(asked, self.history.now(), version, write=write))

    def read(self, device: str, shadow: str, asked: float, version: int,
             state: Document | None = None) -> None:
        if state is not None:
            state = {x: state.get(x, {}) for x in ("desired", "reported")}
        self.shadows[device, shadow].answers.append(
            ShadowAnswer(asked, self.history.now(), version, state=state))

    def saw_execution(self, device: str, job: str, asked: float, number: int, version: int,
                      queued_at: int | None = None) -> None:
        self.executions[device, job].answers.append(
            ExecutionAnswer(asked, self.history.now(), number, version, queued_at))

    def check(self) -> None:
        for (device, shadow), record in self.shadows.items():
            subject = f"the shadow '{shadow}' of {device}"
            self.check_versions(subject, record.answers)
            if shadow != SCRATCH:
                self.check_states(subject, record)
        for (device, job), execution in self.executions.items():
            self.check_execution(f"the job {job} on {device}", execution)
        for kind in JUDGED:
            if not self.history.judged[kind]:
                self.history.violated("nothing judged", f"there were no {kind}")

    def check_versions(self, subject: str, answers: list[ShadowAnswer]) -> None:
        floor = Floor((x.received, (x.version,)) for x in answers)
        writes: dict[int, Write] = {}
        states: dict[int, Document] = {}
        for x in answers:
            self.history.judged["shadow versions"] += 1
            known, = floor.before(x.asked)
            where = f"{subject}, asked at {x.asked:.3f}"
            if x.write is None and x.version < known:
                self.history.violated("D1", f"{where}: version {x.version} follows {known}")
            if x.write is not None and x.version <= known:
                self.history.violated("D2", f"{where}: an update got the version {x.version}, "
                                            f"but there was a version {known} before")
            elif x.write is not None and writes.setdefault(x.version, x.write) != x.write:
                self.history.violated("D2", f"{where}: {x.write} and {writes[x.version]} both "
                                            f"have the version {x.version}")
            if x.state is not None and states.setdefault(x.version, x.state) != x.state:
                self.history.violated("D2", f"{where}: version {x.version} is both {x.state} "
                                            f"and {states[x.version]}")

    def check_states(self, subject: str, record: ShadowRecord) -> None:
        states = [(x, x.state) for x in record.answers if x.state is not None]
        self.history.judged["shadow states"] += len(states)
        by_time = first_lost(record.confirmed, ((x.asked, state) for x, state in states))
        by_version = first_lost(((x.version, x.write) for x in record.answers if x.write),
                                ((x.version, state) for x, state in states))
        if lost := by_time or by_version:
            self.history.violated("D1", f"{subject}: the later state {lost[1]} lacks {lost[0]}")

    def check_execution(self, subject: str, record: ExecutionRecord) -> None:
        self.history.judged["executions"] += 1
        floor = Floor((x.received, (x.number, x.version)) for x in record.answers)
        queued: dict[int, int] = {}
        for x in record.answers:
            where = f"{subject}, asked at {x.asked:.3f}: execution {x.number}"
            if (x.number, x.version) < floor.before(x.asked):
                self.history.violated("D3", f"{where} with version {x.version} follows "
                                            f"{floor.before(x.asked)}")
            if x.number > 1 and x.number - 1 not in record.failed:
                self.history.violated("D3", f"{where} follows one that has not failed")
            if x.queued_at is not None and queued.setdefault(x.number, x.queued_at) != x.queued_at:
                self.history.violated("D3", f"{where} was queued at {queued[x.number]} and at "
                                            f"{x.queued_at}")

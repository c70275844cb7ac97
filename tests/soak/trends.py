"""Decides whether memory, open files, disk and latency are flat in the second half of a run."""

import dataclasses
import math
import statistics
from collections.abc import Collection, Sequence

from tests.soak.journal import Journal

SAMPLES_MIN = 5  # in each of the last two quarters
FLAT, RISING = "flat", "rising"


@dataclasses.dataclass(frozen=True)
class Measure:
    """It may rise by `share` or by `slack`, whichever is more."""
    key: str
    title: str
    share: float
    slack: float
    restart_resets_it: bool = False


# The slacks of memory and disk cover the phase of RocksDB's memtables and compactions.
MEMORY = Measure("memory", "Resident memory, MB", 0.1, 32, restart_resets_it=True)
FILES = Measure("files", "Open files besides the clients' sockets", 0.1, 32, restart_resets_it=True)
DISK = Measure("disk", "Data directory, MB", 0.1, 128)
#: This part of the data directory also has a ceiling.
LOG = Measure("log", "Raft log on the disk, MB", 0, 0)
#: The logs keep up to 1 GB, and the segment files may take twice as much. The database that gets
#: the entries of deleted segments comes on top, with up to eight new sorted files of 64 MB.
LOG_MB_MAX = 2_700
LATENCY = Measure("latency", "p99 latency of troupe-bench, ms", 0.25, 30)
WITH_TRENDS = (MEMORY, FILES, DISK, LATENCY)
MEASURES = (MEMORY, FILES, DISK, LOG, LATENCY)


@dataclasses.dataclass
class Sample:
    at_s: float  # since the load began
    is_calm: bool  # There was no fault since the previous sample.
    values: dict[Measure, dict[str, float]]  # by the node, or by the kind of latency


@dataclasses.dataclass(frozen=True)
class Trend:
    """The medians of the third and the last quarter."""
    measure: Measure
    series: str
    earlier: float
    later: float

    @property
    def allowed(self) -> float:
        return max(self.measure.slack, self.measure.share * self.earlier)

    @property
    def verdict(self) -> str:
        return RISING if self.later - self.earlier > self.allowed else FLAT


def p99(values: list[float]) -> float:
    return sorted(values)[math.ceil(0.99 * len(values)) - 1]


def medians(samples: Sequence[Sample], seconds: float, measure: Measure,
            series: str) -> tuple[float, float] | None:
    earlier, later = ([x.values[measure][series] for x in samples
                       if quarter < 4 * x.at_s / seconds <= quarter + 1
                       and series in x.values[measure]] for quarter in (2, 3))
    if min(len(earlier), len(later)) < SAMPLES_MIN:
        return None
    return statistics.median(earlier), statistics.median(later)


def series_of(samples: Sequence[Sample], measure: Measure) -> list[str]:
    return sorted({name for x in samples for name in x.values[measure]})


def find_trends(samples: Sequence[Sample], seconds: float,
                restarted: Collection[str]) -> list[Trend]:
    """@param restarted  the nodes whose process has not run through the second half"""
    trends = []
    for measure in WITH_TRENDS:
        for series in series_of(samples, measure):
            if measure.restart_resets_it and series in restarted:
                continue
            if found := medians(samples, seconds, measure, series):
                trends.append(Trend(measure, series, *found))
    return trends


def largest_log(samples: Sequence[Sample]) -> float:
    return max((size for x in samples for size in x.values[LOG].values()), default=0)


def judge_log(samples: Sequence[Sample], journal: Journal) -> None:
    if (size := largest_log(samples)) > LOG_MB_MAX:
        journal.violation("not flat", f"a Raft log took {size:,.0f} MB of disk, and may take "
                                      f"{LOG_MB_MAX:,}")


def judge_trends(trends: Sequence[Trend], journal: Journal) -> None:
    for measure in WITH_TRENDS:
        if not any(x.measure == measure for x in trends):
            journal.doubt(f"{measure.title}: the second half has too few calm samples.")
    for x in trends:
        if x.verdict == RISING:
            journal.violation("not flat", f"{x.measure.title} ({x.series}) went from "
                              f"{x.earlier:,.0f} to {x.later:,.0f}, and may rise by "
                              f"{x.allowed:,.0f}")

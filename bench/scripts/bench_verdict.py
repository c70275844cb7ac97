"""Decides whether the rounds of a row break a limit, or are worse than those of the baseline.

A figure has regressed if Troupe's best round is clearly worse than the baseline's worst. Noise
widens both ranges, so it can hide a regression, but hardly invents one. Further rounds cannot
narrow the ranges, so a figure that has passed needs no more of them.
"""

import enum
import math
import statistics
import typing

from bench_rows import OLD, RABBITMQ, RUNNING, TROUPE, Figure, Result, Row

MARGIN = 0.1
# By chance, one of two equal programs has the five worst of ten rounds once in 252 times.
ROUNDS_MIN = 5
# The brokers that may fail a row, and the keys of their failures in its result.
FAILURES = {RUNNING: "failures", OLD: "failures_of_old", RABBITMQ: "failures_of_rabbitmq"}
NOT_COMPARED = "not compared, because the baseline had no clean round"

Found = dict[str, typing.Any]  # the rounds of a row


class Verdict(enum.Enum):
    NONE = "-"
    PASSED = "ok"
    SUSPECT = "suspect"
    REGRESSION = "**regression**"
    BEYOND_LIMIT = "**beyond the limit**"


def rounds_of(found: Found, which: str) -> list[Result]:
    return [x for key in ("rounds", "extra_rounds") for x in found.get(key, {}).get(which, [])]


def lacks_baseline(found: Found) -> bool:
    return OLD in found["rounds"] and not any(x["ok"] for x in rounds_of(found, OLD))


def known(values: typing.Iterable[float]) -> list[float]:
    return [x for x in values if not math.isnan(x)]


def against_limit(figure: Figure, values: list[float]) -> Verdict:
    """What must never happen counts in every round. Other limits apply to the median."""
    if len(known(values)) < len(values) and not figure.optional:
        return Verdict.BEYOND_LIMIT
    if not (values := known(values)):
        return Verdict.NONE
    value = max(values) if figure.limit == 0 else statistics.median(values)
    return Verdict.PASSED if figure.is_within_limit(value) else Verdict.BEYOND_LIMIT


def against_baseline(figure: Figure, new: list[float], old: list[float]) -> Verdict:
    if not new or not old:
        return Verdict.NONE
    worst_old = min(old) if figure.higher_is_better else max(old)
    gap = worst_old - max(new) if figure.higher_is_better else min(new) - worst_old
    if gap <= max(MARGIN * abs(worst_old), figure.noise):
        return Verdict.PASSED
    return Verdict.REGRESSION if min(len(new), len(old)) >= ROUNDS_MIN else Verdict.SUSPECT


def verdict(figure: Figure, found: Found) -> Verdict:
    new = [figure.read(x) for x in rounds_of(found, TROUPE)
           if not figure.settles_s or x["elapsed_s"] >= figure.settles_s]
    if figure.limit is not None:
        return against_limit(figure, new)
    if not figure.compared:
        return Verdict.NONE
    # A baseline that drops messages or clients has not done the same work.
    old = [figure.read(x) for x in rounds_of(found, OLD) if x["ok"]]
    return against_baseline(figure, known(new), known(old))


def figures_with(wanted: Verdict, row: Row, found: Found) -> list[str]:
    return [x.title for x in row.figures if verdict(x, found) is wanted]


def faults(row: Row, found: Found) -> list[str]:
    """The reasons for which the row fails the run."""
    judged = [x for x in found["rounds"] if x not in FAILURES or TROUPE not in found["rounds"]]
    return [*(f"a round of {which} was not clean" for which in judged
              if not all(x["ok"] for x in rounds_of(found, which))),
            *([NOT_COMPARED] if lacks_baseline(found) and not row.baseline_may_fail else []),
            *(f"beyond the limit: {x}" for x in figures_with(Verdict.BEYOND_LIMIT, row, found)),
            *(f"regression: {x}" for x in figures_with(Verdict.REGRESSION, row, found))]

"""Turns the results of rounds into the manual's fault report."""

import collections
import textwrap
from collections.abc import Iterable, Sequence

from tests.crash.catalog import DEFAULT_RATE, FAULT_KINDS
from tests.crash.cluster_nodes import Shape
from tests.crash.round_result import RoundResult

METHOD = """\
A checker judges each acknowledged message, and
[invariants](../concepts/invariants.md) I1–I9 and I11–I16. A restore must keep
everything acknowledged before its backup; a recovery, everything that the survivor had delivered.
A pause is a publisher's wait for an acknowledgement. Publishers leave a silent node after 1.5 s.
A transient subscriber must get every message while it stays connected."""

SHAPES = """\
A cluster of N+E nodes has N storing nodes in three zones, three replicas of each shard, and E edge
nodes. In the others, every node has every shard."""

NOT_TESTED = """\
Power loss and real disks (data is in memory where possible), separate machines, large fleets or
backlogs, client TLS, rules, sources, devices, sites and upgrades."""


class Incompatible(Exception):
    """The results do not belong in one report."""


def ranges(numbers: Iterable[int]) -> str:
    runs: list[list[int]] = []
    for number in sorted(set(numbers)):
        if runs and runs[-1][-1] == number - 1:
            runs[-1].append(number)
        else:
            runs.append([number])
    return ", ".join(f"{x[0]}–{x[-1]}" if len(x) > 1 else str(x[0]) for x in runs)


def common_settings(rounds: Sequence[RoundResult]) -> dict[str, str]:
    """Raises Incompatible unless all rounds ran one commit with one configuration."""
    commits = sorted({x.plan.commit for x in rounds})
    if len(commits) != 1:
        raise Incompatible("a report needs results of exactly one commit, but found: "
                           + (", ".join(commits) or "no results"))
    for_kinds = {x for kind in FAULT_KINDS.values() for x in kind.settings}
    configurations = {tuple(x for x in each.plan.settings if x not in for_kinds)
                      for each in rounds}
    if len(configurations) != 1:
        raise Incompatible("the results have different settings: "
                           + "; ".join(" ".join(x) for x in sorted(configurations)))
    return dict(x.split("=", 1) for each in rounds for x in each.plan.settings
                if "{certificates}" not in x)


def table(header: Sequence[str], rows: Iterable[Sequence[object]]) -> str:
    lines = ["| " + " | ".join(map(str, row)) + " |" for row in (header, *rows)]
    return "\n".join([lines[0], "|---" + "|--:" * (len(header) - 1) + "|", *lines[1:]])


def longest_pause(rounds: Sequence[RoundResult], kind: str | None = None) -> str:
    pauses = [seconds for x in rounds for name, seconds in x.longest_pauses.items()
              if kind in (None, name)]
    return f"{max(pauses):.1f}" if pauses else "-"


def totals(rounds: Sequence[RoundResult]) -> str:
    return table(("Total", "Result"), (
        ("Faults", f"{sum(sum(x.injected.values()) for x in rounds):,}"),
        ("Acknowledged messages", f"{sum(x.acknowledged for x in rounds):,}"),
        ("Operations judged", f"{sum(x.judged for x in rounds):,}"),
        ("Deliveries to transient subscribers", f"{sum(x.live_deliveries for x in rounds):,}"),
        ("Lost", f"{sum(x.lost for x in rounds):,}"),
        ("Overdue", f"{sum(x.overdue for x in rounds):,}"),
        ("Doubled at QoS 2", f"{sum(x.doubled for x in rounds):,}"),
        ("Out of order", f"{sum(x.out_of_order for x in rounds):,}"),
        ("Longest pause, s", longest_pause(rounds)),
        ("Wrongly refused or disconnected", f"{sum(x.turned_away for x in rounds):,}"),
        ("Failed rounds", f"{sum(bool(x.failures) for x in rounds)} of {len(rounds)}")))


def failures(rounds: Sequence[RoundResult]) -> list[str]:
    seeds = collections.defaultdict(list)
    for each in rounds:
        for check in each.failures:
            seeds[check].append(each.plan.seed)
    lines = [f"- `{check}` failed with seeds {ranges(seeds[check])}." for check in sorted(seeds)]
    return ["## Failures", "\n".join(lines)] if lines else []


def faults(rounds: Sequence[RoundResult], shapes: Sequence[Shape]) -> str:
    """A kind that was chosen and never injected has a row of zeros."""
    chosen = {name for x in rounds for name in (*x.plan.kinds, *x.injected)}
    return table(("Fault", *(f"{shape} nodes" for shape in shapes), "Longest pause, s"), (
        (kind.title,
         *(sum(x.injected.get(name, 0) for x in rounds if x.plan.shape == shape)
           if kind.fits(shape) else "-" for shape in shapes),
         longest_pause(rounds, name))
        for name, kind in FAULT_KINDS.items() if name in chosen))


def faults_by_shards(rounds: Sequence[RoundResult], shapes: Sequence[Shape]) -> str:
    return table(("Faults by shard count", *(f"{shape} nodes" for shape in shapes)), (
        (count, *(sum(x.by_shards.get(count, 0) for x in rounds if x.plan.shape == shape)
                  for shape in shapes))
        for count in sorted({count for x in rounds for count in x.by_shards}, key=int)))


def paragraph(text: str) -> str:
    return textwrap.fill(text, 100, break_long_words=False, break_on_hyphens=False)


def extra_arguments(rounds: Sequence[RoundResult]) -> list[str]:
    """Says which rounds had another rate or only selected kinds."""
    usual_kinds = {name for name, kind in FAULT_KINDS.items() if kind.per_round}
    seeds = collections.defaultdict(list)
    for plan in (x.plan for x in rounds):
        words = [f"`--rate {plan.rate}`"] if plan.rate != DEFAULT_RATE else []
        if set(plan.kinds) != usual_kinds:
            words.append("`--kind` for each of " + ", ".join(f"`{x}`" for x in plan.kinds))
        if words:
            seeds[" and ".join(words)].append(plan.seed)
    return [f"- Seeds {ranges(numbers)} ran with {words}." for words, numbers in seeds.items()]


def render(results: Iterable[RoundResult]) -> str:
    rounds = list({(x.plan.run, x.plan.seed): x for x in results}.values())
    settings = ", ".join(f"`{key}={value}`" for key, value in common_settings(rounds).items())
    plans = [x.plan for x in rounds]
    shapes = sorted({x.shape for x in plans}, key=lambda x: (x.edges, x.storing))
    seeds = "; ".join(f"{ranges(x.seed for x in plans if x.shape == shape)} ({shape} nodes)"
                      for shape in shapes)
    missed = sum(sum(x.not_injected.values()) for x in rounds)
    return "\n\n".join((
        "# Fault report",
        paragraph("`./dev chaos` generates this page by injecting faults into clusters under "
                  f"load. It tested commit {plans[0].commit} on {max(x.date for x in plans)} "
                  f"({'; '.join(sorted({x.machine for x in plans}))})."),
        totals(rounds), *failures(rounds), METHOD,
        "## Faults", *([SHAPES] if shapes[-1].is_placed else []),
        faults_by_shards(rounds, shapes), faults(rounds, shapes),
        *([f"Attempts without effect are not counted: {missed}."] if missed else []),
        "## Repeat it",
        paragraph("Run `./dev chaos report 15`. Add `--seed SEED --clusters NODES --rounds 1` to "
                  "repeat [one round's](../../tests/crash/README.md#the-fault-report) schedule."),
        "\n".join(map(paragraph, (f"- Seeds: {seeds}", *extra_arguments(rounds),
                                  f"- Settings: {settings}"))),
        "## Not tested", NOT_TESTED)) + "\n"

"""The report of a run: one page of Markdown, with a chart for each measure."""

import pathlib
from collections.abc import Iterable

from tests.soak import chart
from tests.soak.generator import LATENCY_RATE
from tests.soak.health import CAUSES
from tests.soak.order import JUDGED
from tests.soak.plan import HOOKED_TENANTS, TENANTS, TRENDS_MINUTES_MIN
from tests.soak.record import Record
from tests.soak.trends import LOG_MB_MAX, MEASURES, Measure, largest_log

PAGE = "soak-report.md"


def chart_name(measure: Measure) -> str:
    return f"soak-{measure.key}.svg"


def table(head: Iterable[str], rows: Iterable[Iterable[object]]) -> str:
    def line(cells: Iterable[object]) -> str:
        return "| " + " | ".join(f"{x:,}" if isinstance(x, int) else str(x) for x in cells) + " |"
    names = list(head)
    return "\n".join([line(names), "|---" * len(names) + "|", *map(line, rows)])


def findings(record: Record) -> list[str]:
    journal = record.journal
    parts: list[str] = []
    if journal.violations:
        parts += ["## Violations", table(("Check", "Violations"), journal.violations.items()),
                  "\n".join(["```text", *journal.examples, "```"])]
    if journal.doubts:
        parts += ["## What the run cannot tell", "\n".join(["```text", *journal.doubts, "```"])]
    return parts


def messages(record: Record) -> list[str]:
    rows = [(f"{x.name.capitalize()}s", x.acknowledged, name, x.arrived[name], x.repeated[name],
             "not judged" if x.lost is None else x.lost[name])
            for x in record.ledgers for name in x.destinations]
    return ["## Messages",
            table(("Kind", "Acknowledged", "Destination", "Arrived", "Further copies", "Lost"),
                  rows),
            "The table and the topic may have a further copy only for each time that a device has "
            "sent a QoS 1 reading again. The other destinations may get a QoS 1 delivery twice.",
            table(("Other work", "Count"), sorted(record.counts.items()))]


def invariants(record: Record) -> list[str]:
    history, found = record.order.history, record.journal.violations
    rows = [(name, kind.capitalize(), history.judged[kind]) for name, kind in JUDGED.items()]
    rows.append(("I16", "Waits for an acknowledgement", record.progress.judged))
    calm, disturbed = (f"{seconds:.1f} s of the allowed {limit:g} s"
                       for limit, seconds in record.progress.longest.items())
    return ["## Order and progress",
            table(("Invariant", "Checked", "Count", "Violations"),
                  ((*x, found[x[0]]) for x in rows)),
            f"With a healthy node and a healthy shard, the longest wait took {calm} in the calm "
            f"periods, and {disturbed} beside a fault. A broken hook server excuses only the "
            "waits of hooked devices, and a broken backend excuses none."]


def faults(record: Record) -> list[str]:
    health = record.health
    return ["## Faults",
            table(("Fault", "Injected"), ((f"`{x}`", record.injected[x])
                                          for x in record.plan.faults)),
            "Each connection that a node or HAProxy has closed counts for its node.",
            table(("Node", *(f"Dropped {x}" for x in CAUSES)),
                  ((node, *(health.drops[node, x] for x in CAUSES))
                   for node in sorted(health.clients)))]


def resources(record: Record) -> list[str]:
    if not record.samples:
        return []
    parts = ["## Resources and latency",
             "The grey periods have faults. In the calm periods, the compiled load generator "
             f"`troupe-bench` adds {LATENCY_RATE} messages a second at QoS 1, over plain TCP to "
             "all nodes. Their latency runs from a message's scheduled time to its "
             "acknowledgement, and to its arrival at a durable shared group. The driver of the "
             f"bank's devices was at most {record.longest_lag_s:.2f} s late.",
             *(f"![{x.title}]({chart_name(x)})" for x in MEASURES),
             "A Raft log keeps recent entries for nodes that lag. The largest took "
             f"{largest_log(record.samples):,.0f} MB, and the limit is {LOG_MB_MAX:,} MB."]
    if record.trends:
        is_judged = record.plan.judges_trends
        parts += [
            ("The table has the medians of the calm periods." if is_judged else
             f"A run of less than {TRENDS_MINUTES_MIN} minutes is too short for this table to "
             "count.") + " It has the memory and the open files only of the nodes that had no "
            "fault in the second half, because a restart hides a leak.",
            table(("Measure", "Of", "Third quarter", "Last quarter", "Allowed rise", "Trend"),
                  ((x.measure.title, x.series, round(x.earlier), round(x.later), round(x.allowed),
                    x.verdict) for x in record.trends))]
    return parts


def render(record: Record, origin: str) -> str:
    """@param origin  names the commit, the machine and the day"""
    plan = record.plan
    return "\n\n".join([
        f"# Soak test: {record.load_s / 60:.0f} minutes with {plan.devices:,} devices",
        "Features that work alone can fail where they meet. In this run, "
        f"{plan.devices:,} registered devices of {TENANTS} tenants connect with TLS through "
        "HAProxy to three storing nodes and the edge node d, which have one shard, encrypted disks "
        "and the default timeouts. They send readings, receive commands, keep shadows and install "
        f"firmware. The readings of {HOOKED_TENANTS} tenants pass a hook server, and backends "
        "consume all readings as a shared group. Meanwhile, nodes and targets fail, and the "
        "backends and the hook server are redeployed, scaled and broken. Everything runs on one "
        "machine.",
        table(("Run", ""), (("Verdict", f"**{record.journal.verdict}**"),
                            ("Minutes under load", f"{record.load_s / 60:.1f}"),
                            ("Readings per second",
                             round(record.readings.acknowledged / max(record.load_s, 1))),
                            ("Command", f"`{plan.command()}`"), ("Measured", origin))),
        *findings(record), *messages(record), *invariants(record), *faults(record),
        *resources(record)]) + "\n"


def write(record: Record, origin: str, folder: pathlib.Path) -> pathlib.Path:
    """@returns the page"""
    if record.samples:
        for x in MEASURES:
            (folder / chart_name(x)).write_text(chart.draw(x, record.samples, record.episodes))
    (folder / PAGE).write_text(render(record, origin))
    return folder / PAGE

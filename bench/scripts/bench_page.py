"""Writes docs/reference/benchmarks.md from the results of `./dev bench`."""

import dataclasses
import re

import bench_sizing
from bench_published import INTRODUCTION, METHOD, SECTIONS, Line, Section
from bench_report import Stored, medians, rounded
from bench_rows import RABBITMQ, TROUPE
from bench_verdict import FAILURES

MACHINE_FACTS = ("CPU", "cores", "kernel", "file system", "real-time class", "build")
SECTION_FACTS = ("Mosquitto", "rounds", "seconds", "seconds of a flood")


def table_line(section: Section, line: Line, troupe: float | None, peer: float | None) -> str:
    cells = [line.load, line.measure, rounded(troupe)]
    if section.peer:
        ratio = troupe / peer if troupe is not None and peer else None
        cells += [rounded(peer), rounded(ratio)]
    return "| " + " | ".join(cells) + " |"


def measured_line(section: Section, line: Line, results: dict[str, dict],
                  has_rabbitmq: bool) -> str:
    row = next(each for each in section.rows() if each.name == line.row)
    result = results.get(line.row, {"rounds": {}})
    found = {which: value for which, value in medians(row.figures[line.figure], result).items()
             if FAILURES.get(which) not in result}  # A median needs all of its rounds.
    rabbitmq = found.pop(RABBITMQ, None)
    troupe, peer = found.pop(TROUPE, None), next(iter(found.values()), None)
    return table_line(section, line, troupe, peer) + f" {rounded(rabbitmq)} |" * has_rabbitmq


def facts(machine: dict[str, str], keys: tuple[str, ...]) -> str:
    return "; ".join(f"{key}: {machine[key]}" for key in keys
                     if machine.get(key, "not here") != "not here")


def machine_line(commit: str, measured: list[Stored]) -> str:
    """Describes sections that ran on the same machine."""
    dates = sorted({x["machine"]["date"] for x in measured})
    return (f"- Commit {commit}; {facts(measured[0]['machine'], MACHINE_FACTS)}; "
            f"date: {', '.join(dates)}; "
            f"load before: at most {max(x['busy_cores'] for x in measured):.2f} cores")


def chart(section: Section, table: list[str]) -> list[str]:
    """Draws the ratios of the headline rows."""
    ratios = {line.chart_label: text.strip("| ").split(" | ")[4].replace(",", "")
              for line, text in zip(section.lines, table) if line.chart_label}
    ratios = {label: ratio for label, ratio in ratios.items() if ratio != "-"}
    if not ratios:
        return []
    labels = ", ".join(f'"{label}"' for label in ratios)
    top = 5 * (int(max(map(float, ratios.values()))) // 5 + 1)
    return ["```mermaid", "xychart-beta",
            f'  title "Deliveries per CPU-second ({section.peer} = 1)"',
            f"  x-axis [{labels}]", f'  y-axis "Ratio" 0 --> {top}',
            f"  bar [{', '.join(ratios.values())}]", "```", ""]


def section_text(section: Section, table: list[str], notes: list[str], rabbitmq: str) -> str:
    columns = ["Load", "Measure", "Troupe", *([section.peer, "Ratio"] if section.peer else []),
               *([rabbitmq] if rabbitmq else [])]
    return "\n".join([f"## {section.heading}", "", section.text, "", *chart(section, table),
                      "| " + " | ".join(columns) + " |", "|---" * len(columns) + "|",
                      *table, "", *notes])


def deviations(section: Section, results: dict[str, dict]) -> list[str]:
    """Names each broker that failed a load, or lost a message or a client in it."""
    notes = []
    for row in (x for x in section.rows() if x.name in results):
        found = results[row.name]
        for which, rounds in found["rounds"].items():
            name = {TROUPE: "Troupe", RABBITMQ: "RabbitMQ"}.get(which, section.peer)
            if FAILURES.get(which) in found:
                notes.append(f'- {name} did not complete the load "{row.title}".')
            elif not all(x["ok"] for x in rounds):
                notes.append(f'- {name} did not serve every message and client of "{row.title}".')
    return notes


def render(section: Section, stored: Stored, keys: tuple[str, ...] = SECTION_FACTS) -> str:
    section = dataclasses.replace(section, peer=stored.get("peer", section.peer))
    rabbitmq = stored.get(RABBITMQ, "")
    table = [measured_line(section, x, stored["rows"], bool(rabbitmq)) for x in section.lines]
    notes = [f"- Run with {facts(stored['machine'], keys)}",
             *deviations(section, stored["rows"])]
    return section_text(section, table, notes, rabbitmq)


def render_page(commit: str, measured: dict[str | None, Stored]) -> str:
    """The sizing table is left out if a figure that it needs is unknown."""
    texts = {section.heading: render(section, measured[name])
             for name, section in SECTIONS.items() if name in measured}
    costs = bench_sizing.measured_costs(texts)
    return "\n\n".join([INTRODUCTION, METHOD, machine_line(commit, list(measured.values())),
                        *texts.values(),
                        *([bench_sizing.render_sizing(costs)] if costs else [])]) + "\n"


def with_section(page: str, name: str | None, stored: Stored) -> str:
    """Replaces one section, which then names its own commit and machine, and the sizing table."""
    head, *rest = re.split(r"\n\n(?=## )", page.removesuffix("\n"))
    texts = {text.partition("\n")[0].removeprefix("## "): text for text in rest}
    texts[SECTIONS[name].heading] = render(SECTIONS[name], stored,
                                           ("Troupe", *MACHINE_FACTS, "date", *SECTION_FACTS))
    texts.pop(bench_sizing.HEADING, None)
    costs = bench_sizing.measured_costs(texts)
    return "\n\n".join([head, *texts.values(),
                        *([bench_sizing.render_sizing(costs)] if costs else [])]) + "\n"

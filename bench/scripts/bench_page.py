"""Writes docs/reference/benchmarks.md from the results of `./dev bench`."""

import dataclasses
import pathlib
import re

import bench_sizing
from bench_published import INTRODUCTION, SECTIONS, Line, Section
from bench_report import medians, rounded, write_rounds
from bench_rows import OLD, RABBITMQ, RUNNING, TROUPE
from bench_verdict import FAILURES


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
    found = medians(row.figures[line.figure], result)
    found.pop(OLD, None)
    rabbitmq = found.pop(RABBITMQ, None)
    troupe, peer = found.pop(TROUPE, None), next(iter(found.values()), None)
    if troupe is not None and line.ratio_figure is not None:
        ratio = medians(row.figures[line.ratio_figure], result).get(TROUPE)
        peer = troupe / ratio if ratio else None
    return table_line(section, line, troupe, peer) + f" {rounded(rabbitmq)} |" * has_rabbitmq


def machine_line(machine: dict[str, str]) -> str:
    facts = "; ".join(f"{key}: {value}" for key, value in machine.items()
                      if key != "Troupe" and value != "not here")
    return f"- Commit {machine.get('Troupe', '-')}; {facts}"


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


def reason(trouble: str) -> str:
    """The first line without an absolute path, which would name the measuring machine."""
    lines = (x for x in trouble.splitlines() if x and not re.search(r"(^|[\s'\"])/", x))
    return next(lines, "it did not complete a load")


def deviations(section: Section, results: dict[str, dict]) -> list[str]:
    """Names a peer that failed, and each load that ran with other options than usual."""
    notes = sorted({"- RabbitMQ: " + reason(result["rabbitmq"]["trouble"])
                    for found in results.values() for result in found["rounds"].get(TROUPE, [])
                    if "trouble" in result.get("rabbitmq", {})})
    for row in section.rows():
        found = results.get(row.name, {"rounds": {}})
        for which, name in ((RUNNING, section.peer), (RABBITMQ, "RabbitMQ")):
            if FAILURES[which] in found:
                notes.append(f'- {name} did not complete the load "{row.title}".')
            elif not all(x["ok"] for x in found["rounds"].get(which, [])):
                notes.append(f'- {name} did not serve every message and client of "{row.title}".')
        notes += [f"- {row.name} ran with the {field} `troupe-bench {value}`"
                  for field, value in results.get(row.name, {}).get("as", {}).items()
                  if value != getattr(row, field)]
    return notes


def render(section: Section, stored: dict) -> str:
    section = dataclasses.replace(section, peer=stored.get("peer", section.peer))
    rabbitmq = stored.get(RABBITMQ, "")
    table = [measured_line(section, x, stored["rows"], bool(rabbitmq)) for x in section.lines]
    notes = [machine_line(stored["machine"]), *deviations(section, stored["rows"])]
    return section_text(section, table, notes, rabbitmq)


def write_document(target: pathlib.Path, stored: dict, name: str | None,
                   raw_folder: pathlib.Path | None = None) -> None:
    """Replaces the whole section `name` of benchmarks.md in `target`, so it has one commit.

    The other sections are copied from the document, not rendered from raw rounds:
    a fresh clone has none, and those of an old build may be out of date.
    The raw rounds go to `raw_folder`, which defaults to `target`. The sizing
    table is calculated again if the document has all the figures that it needs.
    """
    write_rounds(raw_folder or target, stored, name)
    file = target / "benchmarks.md"
    _, *parts = re.split(r"(?m)^(?=## )", file.read_text() if file.exists() else "")
    texts = {part.splitlines()[0].removeprefix("## "): part.strip() for part in parts}
    section = SECTIONS[name]
    texts[section.heading] = render(section, stored)
    if costs := bench_sizing.measured_costs(texts):
        texts[bench_sizing.HEADING] = bench_sizing.render_sizing(costs)
    headings = [*(each.heading for each in SECTIONS.values()), bench_sizing.HEADING]
    ordered = [texts[heading] for heading in headings if heading in texts]
    target.mkdir(parents=True, exist_ok=True)
    file.write_text("\n\n".join([INTRODUCTION, *ordered]) + "\n")

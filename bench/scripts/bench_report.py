"""Summarizes a run of `./dev bench` for developers, and stores its raw rounds.

The summary has every figure with its verdict. bench_page.py writes the page for users.
"""

import json
import math
import pathlib
import statistics
import typing

from bench_other import OTHER
from bench_rows import MOSQUITTO, OLD, TROUPE, Figure, Row
from bench_verdict import verdict

# Beside the main one, which is None.
SECTIONS = (OTHER, "traffic", "disks", "durable", "doors", "cluster", "fleet", "http", "rules",
            "access", "devices")

Stored = dict[str, typing.Any]  # a section: its machine, its peers and the rounds of its rows


def medians(figure: Figure, found: dict) -> dict[str, float]:
    """By broker; without those that have nothing to say about it."""
    out = {}
    for which, results in found["rounds"].items():
        values = [x for x in map(figure.read, results) if not math.isnan(x)]
        if values:
            out[which] = statistics.median(values)
    return out


def doubtful(found: dict | None) -> bool:
    """Whether the disk was another one, so to speak, for what a round is
    compared with."""
    return any(not result.get("bare", {}).get("plausible", True)
               for results in (found or {"rounds": {}})["rounds"].values()
               for result in results)


def number(x: float) -> str:
    if math.isnan(x):
        return "-"
    return f"{x:,.0f}" if x >= 1000 else f"{x:,.4g}"


def rounded(value: float | None, digits: int = 3) -> str:
    if value is None:
        return "-"
    value = float(f"{value:.{digits}g}")
    return f"{value:,.0f}" if value >= 100 else f"{value:g}"


def absolute(figure: Figure, found: dict[str, float], which: str) -> str:
    """One broker's median, unless the column `measured` has it."""
    if which == TROUPE and not figure.ratio:
        return ""
    value = found.get(which, math.nan)
    return number(value) + (
        f" {figure.unit}" if figure.unit and not math.isnan(value) else "")


def summary(chosen: list[Row], results: dict[str, dict]) -> list[str]:
    """The table for the terminal. What both brokers did is shown where there are
    two; all rounds are in benchmarks.json."""
    both = any(MOSQUITTO in row.brokers for row in chosen)
    columns = (TROUPE, MOSQUITTO) if both else ()
    lines = ["| load | figure |"
             + "".join(f" {which.capitalize()} |" for which in columns)
             + " limit | of the baseline | measured | verdict |",
             "|---" * (6 + len(columns)) + "|"]
    for row in chosen:
        for figure in row.figures:
            found = (medians(figure, results[row.name])
                     if row.name in results else {})
            value = figure.measured(found)
            word = verdict(figure, results.get(row.name, {"rounds": {}})).value
            if figure.multiple and doubtful(results.get(row.name)):
                word = "doubtful"
            change = (f"{found[TROUPE] / found[OLD]:.2f}x"
                      if TROUPE in found and found.get(OLD) else "-")
            cells = [row.title, figure.title,
                     *(absolute(figure, found, which) for which in columns),
                     figure.show(figure.limit), change, figure.show(value), word]
            lines.append("| " + " | ".join(cells) + " |")
    return lines


def comparison(chosen: list[Row], results: dict[str, dict], name: str,
               which: str = OTHER) -> list[str]:
    """The table for `--other` and `--ports`."""
    lines = [f"| load | figure | Troupe | {name} | Troupe / {name} |", "|---" * 5 + "|"]
    for row in chosen:
        for figure in row.figures:
            found = medians(figure, results[row.name]) if row.name in results else {}
            ours, theirs = found.get(TROUPE, math.nan), found.get(which, math.nan)
            ratio = ours / theirs if theirs else math.nan
            cells = [row.title, figure.title + (f", {figure.unit}" if figure.unit else ""),
                     number(ours), number(theirs), "-" if math.isnan(ratio) else f"{ratio:.2f}x"]
            lines.append("| " + " | ".join(cells) + " |")
    return lines


def write_rounds(folder: pathlib.Path, stored: dict, section: str | None) -> None:
    """Puts the raw rounds beside those of the other sections."""
    file = folder / "benchmarks.json"
    old = json.loads(file.read_text()) if file.exists() else {}
    if section:
        whole = {**old, section: stored}
    else:
        whole = {**stored, **{name: old[name] for name in SECTIONS
                              if name in old}}
    folder.mkdir(parents=True, exist_ok=True)
    file.write_text(json.dumps(whole, indent=1) + "\n")


def kept_rows(folder: pathlib.Path, section: str | None) -> dict[str, dict]:
    """The raw rounds of the last run, by row."""
    file = folder / "benchmarks.json"
    old = json.loads(file.read_text()) if file.exists() else {}
    return (old.get(section, {}) if section else old).get("rows", {})

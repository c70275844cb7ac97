"""Makes the document out of what `./dev bench` has measured."""

import dataclasses
import json
import math
import pathlib
import re
import shlex
import statistics
from collections.abc import Iterable

from bench_brokers import REALTIME
from bench_cluster_rows import cluster_rows
from bench_doors_rows import ACL_RULES, door_rows
from bench_durable_rows import durable_rows
from bench_http_rows import http_rows
from bench_rows import MOSQUITTO, TROUPE, Figure, Row, rows
from bench_rules_rows import rules_rows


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


def absolute(figure: Figure, found: dict[str, float], which: str) -> str:
    """One broker's median, unless the column `measured` has it."""
    if which == TROUPE and not figure.ratio:
        return ""
    value = found.get(which, math.nan)
    return number(value) + (
        f" {figure.unit}" if figure.unit and not math.isnan(value) else "")


def summary(chosen: list[Row], results: dict[str, dict]) -> list[str]:
    """The table of a section. What both brokers did is shown where there are
    two; all rounds are in benchmarks.json."""
    both = any(MOSQUITTO in row.brokers for row in chosen)
    columns = (TROUPE, MOSQUITTO) if both else ()
    lines = ["| load | figure |"
             + "".join(f" {which.capitalize()} |" for which in columns)
             + " must | aim | measured | reached |",
             "|---" * (6 + len(columns)) + "|"]
    for row in chosen:
        for figure in row.figures:
            found = (medians(figure, results[row.name])
                     if row.name in results else {})
            value = figure.measured(found)
            verdict = figure.verdict(value)
            if figure.multiple and doubtful(results.get(row.name)):
                verdict = "doubtful"
            cells = [row.title, figure.title,
                     *(absolute(figure, found, which) for which in columns),
                     figure.show(figure.must), figure.show(figure.aim),
                     figure.show(value), verdict]
            lines.append("| " + " | ".join(cells) + " |")
    return lines


def machine_lines(machine: dict[str, str]) -> list[str]:
    return ["| machine | |", "|---|---|",
            *(f"| {key} | {value} |" for key, value in machine.items())]


def command_line(row: Row, command: str) -> str:
    settings = " ".join(f"--set {each}" for each in row.settings)
    if settings:
        settings = f", Troupe with `{settings}`"
    beside = f"; before it `troupe-bench {row.beside}`" if row.beside else ""
    if row.meanwhile:
        beside += f"; meanwhile `troupe-bench {row.meanwhile}`"
    return f"- {row.name}: `troupe-bench {command}`{settings}{beside}"


def render_durable(stored: dict) -> list[str]:
    return ["", "## Durable", "",
            "Written by `./dev bench durable`: what Troupe keeps on disk, with",
            "fsync. Mosquitto has nothing to compare: it acknowledges what a",
            "power failure takes away. `bare RocksDB` is `commit_bench`, run",
            "right after the broker on the same disk: one synced write after",
            "the other, with as many entries and bytes in each as a write of",
            "the broker's log had. Where that is slower than the broker's own",
            "writes three times in a row, the machine was not quiet, and the",
            "ratio is doubtful. Each round has a fresh data directory; after",
            "a load the subscribers that were away return and read everything,",
            "so that what was acknowledged is seen to be there.", "",
            *machine_lines(stored["machine"]), "",
            *summary(durable_rows(), stored["rows"]), "",
            "### Commands of the durable rows", "",
            "As above; where there is a measuring window, with "
            f"`{stored['times']}`.", "",
            *(command_line(row, row.command or "` and `troupe-bench ".join(
                row.fill)) for row in durable_rows())]


def render_doors(stored: dict) -> list[str]:
    shown = [dataclasses.replace(row, **stored["rows"].get(
        row.name, {}).get("as", {})) for row in door_rows()]
    return ["", "## Doors", "",
            "Written by `./dev bench doors`: what TLS, WebSocket and access",
            "rules cost. Certificates are ECDSA P-256, TLS is 1.3. Where a row",
            "has a load before it, the figure is a part of that one, measured",
            "just before on another fresh broker. Each resumed handshake was",
            "seen to be one. In `tls-storm` all clients are cut off and come",
            "back at once, the generator under `nice 19`, while another one",
            f"under `{shlex.join(REALTIME)}` paces messages; the time is that",
            "until all are served, divided by clients x broker CPU per",
            "connection in the load before / cores that the broker got for",
            "them, which is what it used in that time without what it used for",
            "the paced messages just before. The hop histogram's p99 is that",
            "of the same messages from when the broker has read them until",
            "the socket has taken them, while the storm lasts: without what",
            "waits in sockets. `acl-pairs` has",
            f"{ACL_RULES:,} rules (`bench/scripts/bench_doors_rows.py`).", "",
            *machine_lines(stored["machine"]), "",
            *summary(shown, stored["rows"]), "",
            "### Commands of the doors' rows", "",
            "As above; where there is a measuring window, with "
            f"`{stored['times']}`.", "",
            *(command_line(row, row.command) for row in shown)]


def render_cluster(stored: dict) -> list[str]:
    trouble = sorted({result["rabbitmq"]["trouble"].splitlines()[0]
                      for found in stored["rows"].values()
                      for result in found["rounds"].get(TROUPE, [])
                      if "trouble" in result.get("rabbitmq", {})})
    return ["", "## Cluster", "",
            "Written by `./dev bench cluster`: three nodes on one machine, which",
            "share its cores and its disk with each other and with the clients.",
            "The node that is alone, and RabbitMQ as a cluster of three with",
            "quorum queues, have the same load in the same run. Clients are",
            "spread over the nodes. The engine alone is `quorum_bench`: the",
            "replicated log of three nodes with TLS and fsync, entries as large",
            "as the broker's, and nothing around it. After a fault each of",
            "48 publishers with one message in flight is watched: what counts is",
            "the longest time without a PUBACK; those who waited are those with",
            "more than 0.1 s. Who loses its connection goes to the next node.",
            "Loads begin when the leaders are spread. The last load runs only",
            "with `--only cluster-endurance`.", "",
            *machine_lines(stored["machine"]), "",
            *summary(cluster_rows(), stored["rows"]), "",
            *(f"RabbitMQ: {each}" for each in trouble), *([""] if trouble else []),
            "### Loads of the cluster's rows", "",
            "As above, one generator for each node; where there is a measuring "
            f"window, with `{stored['times']}`.", "",
            *(command_line(row, row.command) for row in cluster_rows()
              if " " in row.command)]


def render_http(stored: dict) -> list[str]:
    return ["", "## HTTP", "",
            "Written by `./dev bench http`: requests over connections that stay,",
            "with a subscriber that acknowledges what is published. RabbitMQ's",
            "management API has the same load. Ten dashboards are ten clients",
            "that ask what the page with the clients asks, as often. Their figure",
            "is the median of 25 pairs of a calm and a busy second.", "",
            *machine_lines(stored["machine"]), "",
            *summary(http_rows(), stored["rows"]), "",
            "### Loads of the HTTP rows", "",
            "Of `http_load`, or of `troupe-bench` where it is one of its "
            "commands.", "",
            *(f"- {row.name}: `{row.command}`" for row in http_rows())]


def render_rules(stored: dict) -> list[str]:
    return ["", "## Rules", "",
            "Written by `./dev bench rules`. Publishers, broker and target share",
            "the machine. A sink gets 1,000,000 messages with 256 B of JSON,",
            "published at QoS 1 to 500 topics: the time is from the first PUBLISH",
            "to the target's last acknowledgement. A backlog is as many that have",
            "waited. PostgreSQL syncs its commits; `COPY` alone is one statement",
            "with such rows. Memory is compared with that after 1,000,000",
            "messages which the target took. The mock of Kafka has TCP_NODELAY,",
            "as Kafka has.", "",
            *machine_lines(stored["machine"]), "",
            *summary(rules_rows(), stored["rows"]), "",
            "### Loads of the rules' rows", "",
            "41 turns of 0.25 s each, with rules and without; the figure is",
            "the median of their ratios.", "",
            *(command_line(row, row.command) for row in rules_rows()
              if " " in row.command)]


SECTIONS = {"durable": render_durable, "doors": render_doors,
            "cluster": render_cluster, "http": render_http,
            "rules": render_rules}


def render(stored: dict) -> str:
    machine, results = stored["machine"], stored["rows"]
    text = ["# Benchmarks", "",
            "Written by `./dev bench`; not edited by hand. Troupe and Debian's",
            "Mosquitto run the same loads on the same machine in turn. The",
            "columns with their names have the median of all rounds. `measured`",
            "is Troupe's median over Mosquitto's, or Troupe's alone where both",
            "are not compared. For latency, CPU and memory less is better.",
            "`must` and `aim` are what the figure is to reach.",
            "`bench/README.md` says how the generator measures.", "",
            *machine_lines(machine)]
    text += ["", *summary(rows(), results), "", "## Commands", "",
             "Each runs with `--json --port PORT --pid PID` and, where there is",
             f"a measuring window, `{stored['times']}`. Mosquitto has its",
             "defaults, but `max_queued_messages 0` (nothing is dropped) and",
             "`log_dest none`. Paced rows run both brokers under "
             f"`{shlex.join(REALTIME)}`;",
             "there, a broker whose thread the kernel wakes on another core",
             "than the generator's pays for an interrupt between processors",
             "with each message, three times what the message itself costs.",
             "A run leaves its raw rounds in `build/bench/benchmarks.json`.", ""]
    text += [command_line(row, row.command) for row in rows()]
    return "\n".join(text) + "\n"


def split_document(text: str) -> dict[str | None, str]:
    """The text of each section. The main section has the key None."""
    headings = "|".join(SECTIONS)
    main, *others = re.split(rf"(?im)^(?=## (?:{headings})$)", text)
    return {None: main, **{each.split()[1].lower(): each for each in others}}


def with_old_rows(new: str, old: str, kept: Iterable[Row]) -> str:
    """The new text of a section, with the old table lines and commands of the
    rows that were not measured again."""
    lines, old_lines = new.splitlines(), old.splitlines()
    for row in kept:
        for start in (f"- {row.name}: ", *(f"| {row.title} | {figure.title} |"
                                           for figure in row.figures)):
            before = [line for line in old_lines if line.startswith(start)]
            if before:
                lines = [before[0] if line.startswith(start) else line
                         for line in lines]
    return "\n".join(lines)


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


def write_document(target: pathlib.Path, stored: dict, section: str | None,
                   raw_folder: pathlib.Path | None = None,
                   kept: Iterable[Row] = ()) -> None:
    """Replaces one section of benchmarks.md in `target`, except its `kept` rows.

    Everything else is copied from the document, not rendered from raw rounds:
    a fresh clone has none, and those of an old build may be out of date.
    The raw rounds go to `raw_folder`, which defaults to `target`.
    """
    write_rounds(raw_folder or target, stored, section)
    file = target / "benchmarks.md"
    texts = split_document(file.read_text() if file.exists()
                           else render({**stored, "rows": {}}))
    new = "\n".join(SECTIONS[section](stored)) if section else render(stored)
    texts[section] = with_old_rows(new, texts.get(section, ""), kept)
    target.mkdir(parents=True, exist_ok=True)
    file.write_text("\n\n".join(texts[name].strip() for name in (None, *SECTIONS)
                                if name in texts) + "\n")


def kept_rows(folder: pathlib.Path, section: str | None) -> dict[str, dict]:
    """The raw rounds of the last run, by row."""
    file = folder / "benchmarks.json"
    old = json.loads(file.read_text()) if file.exists() else {}
    return (old.get(section, {}) if section else old).get("rows", {})

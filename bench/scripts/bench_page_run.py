#!/usr/bin/env python3
"""Measures the published rows, and writes docs/reference/benchmarks.md and the READMEs' table.

It needs an idle machine and a checkout without changes. Each finished section is kept, so that
the same command continues after an interruption. A later run with --ports or --other measures
only the section of that broker. With --fleet-from, nothing is measured.
"""

import argparse
import hashlib
import json
import pathlib
import sys
import time

sys.dont_write_bytecode = True
import bench  # noqa: E402
from bench_fleet import FULL  # noqa: E402
from bench_machine import describe_hardware, require_commit, require_idle  # noqa: E402
from bench_other import OTHER, OtherBroker  # noqa: E402
from bench_page import render_page, with_section  # noqa: E402
from bench_published import SECTIONS  # noqa: E402
from bench_readme import PAGE, write_readmes  # noqa: E402
from bench_report import Stored  # noqa: E402
from bench_rows import OLD, RABBITMQ, TROUPE, Row  # noqa: E402
from bench_traffic import Target  # noqa: E402
from bench_verdict import faults  # noqa: E402
from tests.support.paths import ROOT  # noqa: E402


def results_folder(commit: str, args: argparse.Namespace) -> pathlib.Path:
    """Another program or machine gets another folder, so that a page never mixes them."""
    program = args.bin / TROUPE
    if not program.is_file():
        raise SystemExit(f"{program} is missing; run ./dev build")
    digest = hashlib.sha256(program.read_bytes())
    digest.update(repr(describe_hardware(args.bin)).encode())
    return ROOT / "build/bench/page" / f"{commit}-{digest.hexdigest()[:8]}"


def missing_rows(name: str | None, stored: Stored) -> list[Row]:
    section = SECTIONS[name]
    return [x for x in section.published(section.rows()) if x.name not in stored.get("rows", {})]


def complete_section(args: argparse.Namespace, name: str | None, file: pathlib.Path,
                     other: OtherBroker | None, running: Target | None) -> Stored:
    """Measures the rows that `file` lacks, which are all of them beside a new peer."""
    stored: Stored = json.loads(file.read_text()) if file.exists() else {}
    if (other or running) and stored.get("peer") != args.other_name:
        stored = {}
    if not (chosen := missing_rows(name, stored)) or name == OTHER and not other:
        return stored
    section = SECTIONS[name]
    busy_cores = 0.0 if args.quick else require_idle()
    print(f"bench: measuring {file.stem}", flush=True)
    began = time.monotonic()
    options = bench.options_with(**vars(args), rounds=1 if args.quick else section.rounds)
    options.seconds = options.flood_seconds = None if args.quick else section.seconds
    # The other sections would start Debian's RabbitMQ, whose figures are not published.
    options.without = [OLD, *(args.without if name in bench.ON_TESTBED else [RABBITMQ])]
    new, _ = bench.run_section(options, name, chosen, other, running)
    stored = {**stored, **new, "rows": {**stored.get("rows", {}), **new["rows"]},
              "busy_cores": max(busy_cores, stored.get("busy_cores", 0))}
    file.parent.mkdir(parents=True, exist_ok=True)
    file.with_suffix(".new").write_text(json.dumps(stored, indent=1) + "\n")
    file.with_suffix(".new").replace(file)
    print(f"bench: {file.stem} took {(time.monotonic() - began) / 60:.1f} minutes and is kept in "
          f"{file}" + "; you can stop the broker of --ports now" * bool(running), flush=True)
    return stored


def publish_fleet(file: pathlib.Path) -> None:
    """Takes the fleet's section from the raw rounds of `./dev bench fleet`."""
    try:
        stored: Stored = json.loads(file.read_text()).get("fleet", {})
    except (OSError, ValueError) as error:
        raise SystemExit(f"bench: {file} cannot be read: {error}") from None
    rounds = stored.get("rows", {}).get("fleet", {}).get("rounds", {}).get(TROUPE)
    if not rounds or any(x["sessions"] // 1_000 != FULL.sessions // 1_000 for x in rounds):
        raise SystemExit(f"bench: {file} has no run of the row fleet with {FULL.sessions:,} "
                         "devices, on which the sizing table is based")
    stored["rows"] = {"fleet": {"rounds": {TROUPE: rounds}}}  # The page has no baseline.
    page = ROOT / PAGE
    page.write_text(with_section(page.read_text(), "fleet", stored))
    print(f"bench: wrote {page}")


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="./dev bench page", description=__doc__)
    bench.add_shared_options(parser)
    parser.add_argument("--without", action="append", default=[], choices=[RABBITMQ],
                        help="leave RabbitMQ out")
    parser.add_argument("--quick", action="store_true",
                        help="a rehearsal with one short round, on any machine and checkout; its "
                        "page stays in build/bench/page/")
    parser.add_argument("--fleet-from", type=pathlib.Path, metavar="FILE",
                        help="rewrite only the fleet's section and the sizing table, from the "
                        "benchmarks.json of `./dev bench fleet`")
    return parser


def main() -> int:
    parser = make_parser()
    args = parser.parse_args()
    if args.fleet_from:
        publish_fleet(args.fleet_from)
        return 0
    try:
        other, running = bench.check_options(bench.options_with(**vars(args)))
    except ValueError as error:
        parser.error(str(error))
    if (other or running) and not args.other_name:
        parser.error("the page names each broker; add --other-name 'NAME VERSION'")
    commit = "rehearsal" if args.quick else require_commit(ROOT)
    folder = results_folder(commit, args)
    measured = {name: stored for name in SECTIONS if (stored := complete_section(
        args, name, folder / f"{name or 'single'}.json", other if name == OTHER else None,
        running if name == "traffic" else None))}
    if failed := [x.name for name, stored in measured.items() for x in missing_rows(name, stored)]:
        raise SystemExit("bench: the page is unchanged, because these rows have failed: "
                         f"{', '.join(failed)}; the same command measures only those again")
    page = folder / "benchmarks.md" if args.quick else ROOT / PAGE
    page.write_text(render_page(commit, measured))
    if not args.quick:
        write_readmes(ROOT)
    print(f"bench: wrote {page}")
    # A row with a fault is published, because repeating it until it passes would hide the fault.
    found = [f"bench: {row.name}: FAILED: {fault}" for name, stored in measured.items()
             for row in SECTIONS[name].rows() if row.name in stored["rows"]
             for fault in faults(row, stored["rows"][row.name])]
    for line in found:
        print(line, file=sys.stderr)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())

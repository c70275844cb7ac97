"""Runs a simulated bank with all features together, while nodes, targets and its programs fail.

It follows every acknowledged message, and writes a report. The exit code is 0 if the run has
passed, 1 if it has failed, 2 for wrong arguments, 3 if it is inconclusive, and 130 after Ctrl-C.
"""

import argparse
import datetime
import os
import pathlib
import random
import resource
import shutil
import subprocess
import sys
import time

from tests.crash.fault_report import describe_machine, positive
from tests.crash.overload_troubles import GENERATOR
from tests.soak import report
from tests.soak.journal import Journal
from tests.soak.plan import (FAULTS, OTHER_WORK_RATE_MAX, TENANTS, TRENDS_MINUTES_MIN, USUAL_FAULTS,
                             Plan)
from tests.soak.record import Record
from tests.support.broker import PROGRAM
from tests.support.commit import describe_commit
from tests.support.haproxy import HAPROXY
from tests.support.paths import ROOT
from tests.support.targets.daemon import is_open_to_others

EXIT_CODES = {"passed": 0, "failed": 1, "inconclusive": 3, "interrupted": 130}
MANUAL = "docs/reference"
SPARE_FILES = 1_000
FREE_GB_MIN = 10
BUILT_FAULTS_LIBRARY = ROOT / "build/release/tests/support/libserver_faults.so"


def minutes(text: str) -> float:
    try:
        if 0 < float(text) <= 7 * 24 * 60:
            return float(text)
    except ValueError:
        pass
    raise argparse.ArgumentTypeError(f"{text!r} is not a number of minutes, such as 1.5 or 120")


def scratch_problem(folder: pathlib.Path) -> str:
    if not folder.is_dir() or not os.access(folder, os.W_OK):
        return "is no directory that you may write to"
    kind = subprocess.check_output(["stat", "-f", "-c", "%T", folder], text=True).strip()
    if kind in ("tmpfs", "ramfs"):
        return f"is in memory ({kind}), and the run needs a real disk"
    if shutil.disk_usage(folder).free < FREE_GB_MIN << 30:
        return f"has less than {FREE_GB_MIN} GB free"
    if os.geteuid() == 0 and not is_open_to_others(folder):
        return "cannot be reached by the user nobody, as which PostgreSQL runs"
    return ""


def parse(words: list[str]) -> argparse.Namespace:
    usual = Plan()
    parser = argparse.ArgumentParser(prog="./dev soak", description=__doc__, allow_abbrev=False)
    parser.add_argument("minutes", nargs="?", type=minutes, default=usual.minutes,
                        help=f"how long the load lasts ({usual.minutes:g}), but at least until "
                             f"each fault has happened once; from {TRENDS_MINUTES_MIN} on, "
                             "resources and latency have to be flat in the second half")
    parser.add_argument("--devices", type=positive, default=usual.devices, metavar="N",
                        help=f"of all {TENANTS} tenants together ({usual.devices})")
    parser.add_argument("--rate", type=positive, default=usual.rate, metavar="N",
                        help=f"readings per second of all devices ({usual.rate}); commands and "
                             f"shadow updates are in proportion up to {OTHER_WORK_RATE_MAX}")
    parser.add_argument("--seed", type=positive, default=random.randrange(1, 100_000), metavar="N",
                        help="decides the order of the faults and their nodes (random)")
    parser.add_argument("--fault", dest="faults", action="append", choices=FAULTS, metavar="NAME",
                        help="inject only this fault; may be repeated: " + ", ".join(FAULTS)
                             + " (all but stop_kafka)")
    parser.add_argument("--output", type=pathlib.Path, metavar="DIR",
                        default=ROOT / "build/soak" / time.strftime("%Y%m%d-%H%M%S"),
                        help="a new directory for the report and the logs (build/soak/DATE-TIME)")
    parser.add_argument("--publish", action="store_true",
                        help=f"also write the report to {MANUAL}/{report.PAGE}")
    parser.add_argument("--scratch", type=pathlib.Path, default="/var/tmp", metavar="DIR",
                        help="where the data is during the run, on a real disk (/var/tmp)")
    parser.add_argument("--keep", action="store_true", help="keep that data afterwards")
    parser.add_argument("--check", action="store_true", help=argparse.SUPPRESS)
    args = parser.parse_args(words)
    args.output, args.scratch = args.output.resolve(), args.scratch.resolve()
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if args.devices < TENANTS:
        parser.error(f"--devices has to be at least {TENANTS}, one for each tenant")
    if args.output.exists():
        parser.error(f"--output: {args.output} exists already; name a new directory")
    if problem := scratch_problem(args.scratch):
        parser.error(f"--scratch: {args.scratch} {problem}; name another directory")
    # HAProxy takes two files for each client, of which it has at most 8,000.
    if (needed := max(args.devices, 2 * min(args.devices, 8_000)) + 2 * SPARE_FILES) > files:
        parser.error(f"{args.devices} devices need {needed} open files, and the limit is {files}: "
                     "lower --devices, or raise ulimit -Hn")
    return args


def missing_program() -> str:
    library = os.environ.setdefault("TROUPE_TEST_FAULTS_LIBRARY", str(BUILT_FAULTS_LIBRARY))
    found = {"troupe": shutil.which(PROGRAM), "troupe-bench": GENERATOR.is_file(),
             "grpcio": (ROOT / "build/python/grpc").is_dir(),
             "haproxy": HAPROXY, "java": shutil.which("java"), library: os.path.isfile(library),
             "PostgreSQL": any(pathlib.Path("/usr/lib/postgresql").glob("*/bin/postgres"))}
    return next((name for name, is_there in found.items() if not is_there), "")


def main(words: list[str]) -> int:
    args = parse(words)
    if args.check:
        return 0
    if name := missing_program():
        print(f"soak: {name} is missing; ./dev soak builds and installs what it needs",
              file=sys.stderr)
        return 2
    from tests.soak.run import Run  # This import fails without PostgreSQL, which --help must not.
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    plan = Plan(args.minutes, args.devices, args.rate, args.seed,
                tuple(x for x in FAULTS if x in (args.faults or USUAL_FAULTS)))
    origin = f"commit {describe_commit()}, {describe_machine()}, {datetime.date.today()}"
    args.output.mkdir(parents=True)
    with open(args.output / "log.txt", "w") as log:
        journal = Journal(sys.stdout, log)
        journal.note(f"{plan.command()}, begun at {time.strftime('%H:%M:%S %Z')}; the logs are in "
                     f"{args.output}")
        record = Record(plan, journal)
        run = Run(record, args.scratch, args.output, args.keep)
        try:
            run.play()
        finally:
            pages = [report.write(record, origin, folder)
                     for folder in [args.output] + [ROOT / MANUAL] * args.publish]
            run.remove_data()
        found = "".join(f", {check}: {count:,}" for check, count in journal.violations.items())
        journal.note(f"{journal.verdict.upper()}{found}; see {' and '.join(map(str, pages))}")
    return EXIT_CODES[journal.verdict]


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

#!/usr/bin/env python3
"""Measures Troupe, alone or beside another broker, and prints what it measured.

Each row of the table is a load of troupe-bench. It runs several rounds; in a
round each broker gets a process of its own, one after the other, and the order
changes from round to round. What counts is the median of the rounds.

A run writes its raw rounds to build/bench/benchmarks.json; bench_page_run.py writes the page.
With --only or --quick, the results are only printed, unless --output names a
folder for them. Without a section, a run measures `traffic`, the load of a fleet, and then
`single`, one node beside Debian's Mosquitto. `disks` runs a fleet's load on slow disks,
`durable` the rows about
what Troupe keeps on disk instead, `doors` those about TLS, WebSocket and access
rules, `cluster` those about several nodes, `fleet` the largest cluster,
`http` those about the HTTP API,
`rules` those about rules and sinks, `access` those about back ends, tenants and
national cryptography, `devices` those about the registry, shadows and jobs.
With --other, a broker that the user has built takes Mosquitto's place.
With --ports and --pids, a running broker or cluster gets the load of a fleet too.
The last release gets each load in turn, and bench_verdict.py decides whether the run fails.
"""

import argparse
import contextlib
import dataclasses
import datetime
import json
import os
import pathlib
import shlex
import shutil
import subprocess
import sys
import tempfile
import typing

sys.dont_write_bytecode = True
from bench_access_rows import access_rows  # noqa: E402
from bench_bank import SESSIONS  # noqa: E402
from bench_brokers import (REALTIME, RunFailed, broker,  # noqa: E402
                           door_of, free_port)
from bench_cluster_rows import cluster_rows  # noqa: E402
from bench_devices_rows import devices_rows  # noqa: E402
from bench_doors_rows import door_rows  # noqa: E402
from bench_durable_rows import durable_rows  # noqa: E402
from bench_fleet import RATES, SECONDS, WARMUP_MAX_S, fleet_rows  # noqa: E402
from bench_http_rows import http_rows  # noqa: E402
from bench_machine import describe_hardware  # noqa: E402
from bench_other import OTHER, OtherBroker, other_broker, rows_beside_other  # noqa: E402
from bench_published import SECTIONS  # noqa: E402
from bench_rabbitmq import CURRENT, installed, version  # noqa: E402
from bench_readme import HEADLINES  # noqa: E402
from bench_report import Stored, comparison, kept_rows, summary, write_rounds  # noqa: E402
from bench_rows import MOSQUITTO, OLD, RABBITMQ, RUNNING, TROUPE, Result, Row, rows  # noqa: E402
from bench_rules_rows import rules_rows  # noqa: E402
from bench_memory import measure_memory  # noqa: E402
from bench_start import measure_start  # noqa: E402
from bench_storm import measure_storm  # noqa: E402
from bench_traffic import Target, Testbed, running_broker  # noqa: E402
from bench_traffic_rows import disk_rows, traffic_rows  # noqa: E402
from bench_verdict import (FAILURES, NOT_COMPARED, Verdict, faults,  # noqa: E402
                           figures_with, lacks_baseline)
from bench_waits import STEPS  # noqa: E402
from broker_metrics import MetricsHistory  # noqa: E402
from scripts.make_certs import CertificateError, make_certificates  # noqa: E402
from scripts.testing.fetchers import Unavailable  # noqa: E402
from tests.support.bank_fleet import REAL_DEVICES  # noqa: E402
from tests.support.commit import describe_commit  # noqa: E402

LAST_RELEASE = "0d77e6ea"
ROOT = pathlib.Path(__file__).resolve().parents[2]
RAW_ROUNDS = ROOT / "build/bench"
RUN_DEADLINE_S = 600
IDLE_LOAD = 0.5
BARE_S = 3
# RocksDB alone cannot be slower than the same writes in the broker: then the
# disk or the machine has changed between the two.
BARE_SLOWER_MAX = 1.25
BARE_TRIES = 3
ROUNDS_MAX = 8  # of a suspect row, since only clean rounds of the baseline count
ON_TESTBED = ("traffic", "disks")
ON_DISK = (*ON_TESTBED, "durable", "cluster", "fleet", "http", "rules", "access", "devices")


# ---- runs -------------------------------------------------------------------

def run_load(load: str, row: Row, programs: dict[str, typing.Any],
             times: list[str], which: str, http: int | None = None) -> Result:
    with broker(which, row, programs, http) as (ports, pid):
        command = [str(programs["bench"]), *shlex.split(load), "--json",
                   "--port", str(ports[door_of(load)]), "--pid", str(pid)]
        if row.timed:
            command += times
        elif row.lasts:
            command += ["--duration", str(60 * programs["minutes"])]
        if programs.get(OTHER):
            command = programs[OTHER].pin_generator(command)
        history: contextlib.AbstractContextManager[MetricsHistory | None]
        history = contextlib.nullcontext()
        if http:
            history = MetricsHistory(http)
        with history as seen:
            done = subprocess.run(command, stdout=subprocess.PIPE,
                                  stderr=subprocess.PIPE, text=True,
                                  timeout=RUN_DEADLINE_S
                                  + 120 * programs["minutes"])
    # 1 says that messages were lost, which the result says too.
    if done.returncode not in (0, 1):
        raise RunFailed(f"{shlex.join(command)} ended with "
                        f"{done.returncode}:\n{done.stderr}")
    result = json.loads(done.stdout)
    if seen and "disk" in result:
        result["log"] = seen.difference(result["disk"]["from_s"],
                                        result["disk"]["quiet_s"])
    elif seen:
        result["log"] = seen.growth(result["from_s"],
                                    result["from_s"] + result["elapsed_s"])
    return result


def run_bare(result: Result, programs: dict[str, typing.Any]) -> Result:
    """RocksDB alone, with batches as large as those of the broker's log."""
    log = {name: result["log"].get(f"troupe_storage_log_{name}_total", 0)
           for name in ("groups", "entries", "bytes", "write_seconds")}
    if not all(log.values()):
        raise RunFailed("the broker wrote nothing to its log")
    command = [str(programs["commit"]), "--seconds", str(BARE_S),
               "--dir", str(programs["folder"]),
               "--entries", str(max(1, round(log["entries"] / log["groups"]))),
               "--bytes", str(max(1, round(log["bytes"] / log["entries"])))]
    done = subprocess.run(command, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True,
                          timeout=RUN_DEADLINE_S)
    if done.returncode != 0:
        raise RunFailed(f"{shlex.join(command)} ended with "
                        f"{done.returncode}:\n{done.stderr}")
    bare = json.loads(done.stdout)
    each = result["deliveries_per_s"] / log["groups"]
    own_us = 1e6 * log["write_seconds"] / log["groups"]
    return {**bare, "messages_per_write": each,
            "messages_per_s": bare["writes_per_s"] * each,
            "broker_write_us": own_us,
            "plausible": 1e6 / bare["writes_per_s"] < own_us * BARE_SLOWER_MAX}


def measure(which: str, row: Row, programs: dict[str, typing.Any],
            times: list[str]) -> Result:
    if which == OLD and "testbed" not in programs:  # A testbed has nodes of both programs.
        which, programs = TROUPE, {**programs, TROUPE: programs[OLD], RABBITMQ: None}
    if row.measure:
        programs["broker"] = which
        return row.measure(row, programs, times)
    if row.fill:
        return measure_start(row, programs)
    if row.counts != (0, 0):
        return measure_memory(row, programs)

    def load(command: str, row: Row = row) -> Result:
        return run_load(command, row, programs, times, which,
                        free_port() if row.bare or row.lasts else None)
    quick = programs["quick"] and row.quick
    beside = load((quick and row.quick_beside) or row.beside,
                  dataclasses.replace(row, guard=None)) if row.beside else None
    if row.meanwhile:
        return {**measure_storm(which, row, programs), "beside": beside,
                "which": which}
    for _ in range(BARE_TRIES):
        result = load(row.quick if quick else row.command)
        if not row.bare:
            break
        result["bare"] = run_bare(result, programs)
        if result["bare"]["plausible"]:
            break
    for each in filter(None, (result, beside)):
        each["log"] = {name: value
                       for name, value in each.pop("log", {}).items()
                       if name.startswith("troupe_storage_")}
    if beside:
        result["beside"] = beside
        result["which"] = which
        result["ok"] = result["ok"] and beside["ok"]
    return result


def describe_round(row: Row, result: Result) -> str:
    text = ", ".join(f"{x.title} {x.read(result):{',.4g' if x.multiple else ',.1f'}}"
                     for x in row.figures)
    if not result["ok"]:
        text += "  NOT CLEAN"
    if not result.get("bare", {}).get("plausible", True):
        text += "  DOUBTFUL: RocksDB alone was slower"
    return text


def run_row(row: Row, programs, times: list[str], rounds: int) -> dict:
    """All rounds of a row; results by broker, and when."""
    brokers = [each for each in row.brokers if programs.get(each)]
    if programs["brief"] and RUNNING in brokers and all(x.row != row.name for x in HEADLINES):
        brokers.remove(RUNNING)
    if row.baseline and programs[OLD] and TROUPE in brokers:
        brokers.insert(1, OLD)
    found: dict[str, typing.Any] = {"rounds": {each: [] for each in brokers}}

    def run_round(turn: int, order: list[str], key: str) -> None:
        for which in order if turn % 2 == 0 else reversed(order):
            try:
                result = measure(which, row, programs, times)
                print(f"  {row.name} {turn + 1} {which}: {describe_round(row, result)}", flush=True)
            except Exception as error:  # A release may lack any setting, route or metric.
                if which not in FAILURES or not programs[TROUPE]:
                    raise
                # Troupe's result is kept, also if the other broker has collapsed.
                found.setdefault(FAILURES[which], []).append(str(error))
                print(f"bench: {row.name} failed on the {which} broker: {error}", file=sys.stderr)
                continue
            found.setdefault(key, {}).setdefault(which, []).append(result)

    def is_suspect() -> bool:
        return bool(figures_with(Verdict.SUSPECT, row, found))

    rounds = 1 if row.once else rounds
    for turn in range(rounds):
        run_round(turn, brokers, "rounds")
        if turn == 0 and lacks_baseline(found) and not row.baseline_may_fail:
            run_round(turn, [OLD], "rounds")
        is_settled = programs["brief"] and not is_suspect() and not lacks_baseline(found)
        if OLD in brokers and (not found["rounds"][OLD] or is_settled):
            brokers.remove(OLD)
    # These rounds end at a good result, so they would flatter the published medians.
    for turn in range(rounds, ROUNDS_MAX):
        if programs["confirm"] and is_suspect():
            run_round(turn, [TROUPE, OLD], "extra_rounds")
    # What --storm-... have made of the row.
    asked = {"as": {"command": row.command, "beside": row.beside,
                    "meanwhile": row.meanwhile}} if row.meanwhile else {}
    return {"when": datetime.date.today().isoformat(), **asked, **found}


# ---- the machine ------------------------------------------------------------

def first_line(command: list[str], word: str) -> str:
    with contextlib.suppress(OSError):
        out = subprocess.run(command, capture_output=True, text=True).stdout
        for line in out.splitlines():
            if word in line:
                return line.strip()
    return "not here"


def describe_machine(programs) -> dict[str, str]:
    return {**describe_hardware(programs["folder"]),
            "date": datetime.date.today().isoformat(),
            "Troupe": describe_commit() if programs.get(TROUPE) else "not here",
            **({} if "testbed" in programs else
               {"RabbitMQ": version() if programs["rabbitmq"] else "not here"}
               if "rabbitmq" in programs and not programs[MOSQUITTO] else
               {"Mosquitto": first_line([programs[MOSQUITTO] or "false", "-h"],
                                        "mosquitto version")}),
            "load before": f"{os.getloadavg()[0]:.2f}",
            "real-time class": "yes" if programs["realtime"] else "not allowed"}


# ---- the command line -------------------------------------------------------

def find_programs(folder: pathlib.Path, without: list[str],
                  what: str | None) -> dict:
    programs: dict[str, typing.Any] = {
        "bench": folder / "troupe-bench", TROUPE: folder / "troupe",
        "commit": folder / "commit_bench" if what == "durable" else None,
        "quorum": folder / "quorum_bench" if what == "cluster" else None,
        "http_load": folder / "http_load" if what == "http" else None,
        "sql_bench": folder / "sql_bench" if what == "rules" else None,
        # For data: durable figures are those of the build's disk.
        "folder": folder if what in ON_DISK else None,
        MOSQUITTO: shutil.which("mosquitto", path=os.environ["PATH"]
                                + os.pathsep + "/usr/sbin")}
    for name in without:
        programs[name] = None
    if what in ("cluster", "http"):
        programs["rabbitmq"] = "rabbitmq" not in without and installed()
        if not programs["rabbitmq"]:
            print("bench: without RabbitMQ", file=sys.stderr)
    for name in ("bench", TROUPE, "commit", "quorum", "http_load", "sql_bench"):
        if programs[name] and not programs[name].exists():
            raise SystemExit(f"{programs[name]} is missing; run ./dev build")
    if not programs[MOSQUITTO] and MOSQUITTO not in without:
        raise SystemExit("mosquitto is not installed; "
                         "use --without mosquitto, or apt-get install it")
    programs["realtime"] = shutil.which("chrt") is not None and subprocess.run(
        [*REALTIME, "true"], capture_output=True).returncode == 0
    return programs


def find_baseline(args: argparse.Namespace, chosen: list[Row]) -> pathlib.Path | None:
    if {OLD, TROUPE} & set(args.without) or not any(row.baseline for row in chosen):
        return None
    if args.old:
        return args.old.resolve()
    done = subprocess.run([ROOT / "dev", "program", LAST_RELEASE], stdout=subprocess.PIPE,
                          text=True)
    if done.returncode != 0:
        raise SystemExit(f"bench: the last release, {LAST_RELEASE}, cannot be built; name its "
                         "program with --old, or leave it out with --without old")
    return pathlib.Path(done.stdout.strip())


def find_rabbitmq(args: argparse.Namespace, chosen: list[Row]) -> pathlib.Path | None:
    if {RABBITMQ, TROUPE} & set(args.without) or not any(RABBITMQ in x.brokers for x in chosen):
        return None
    try:
        CURRENT.fetch()
    except Unavailable as error:
        print(f"bench: without RabbitMQ: {error}", file=sys.stderr)
        return None
    return CURRENT.folder()


@contextlib.contextmanager
def certificates(chosen: list[Row]):
    """A folder of them while the rows run; None if no row has a use."""
    if not any(row.doors for row in chosen):
        yield None
        return
    with tempfile.TemporaryDirectory(prefix="troupe-bench-") as name:
        try:
            make_certificates(pathlib.Path(name))
        except (CertificateError, OSError) as error:
            raise SystemExit(f"bench: no certificates: {error}") from None
        yield pathlib.Path(name)


def is_asked_for(row: Row, only: list[str]) -> bool:
    if row.on_demand:
        return row.name in only
    return not only or any(map(row.name.startswith, only))


def add_shared_options(parser: argparse.ArgumentParser) -> None:
    """Adds the options that `./dev bench page` has too."""
    parser.add_argument("--ports", metavar="PORT,...",
                        help="the MQTT ports on 127.0.0.1 of a running broker or cluster, "
                        "which gets the rows of traffic beside Troupe")
    parser.add_argument("--pids", metavar="PID,...",
                        help="the process ids of its nodes, whose CPU time and memory count")
    parser.add_argument("--metrics-ports", metavar="PORT,...",
                        help="its HTTP ports if it is Troupe, for elections and log writes")
    parser.add_argument("--other", metavar="COMMAND",
                        help="the command line of another broker, to measure in place "
                        "of Mosquitto; each broker is pinned to one core")
    parser.add_argument("--other-port", type=int, metavar="PORT",
                        help="the port of 127.0.0.1 on which that broker accepts MQTT")
    parser.add_argument("--other-tls-port", type=int, metavar="PORT",
                        help="its port for TLS, which adds the rows with TLS")
    parser.add_argument("--other-name", metavar="NAME",
                        help="the name and version of the broker of --other or --ports, which "
                        "heads its column")
    parser.add_argument("--fleet-rates", type=int, nargs=2, metavar="N", default=RATES,
                        help=f"messages a second of fleet, in turn: {RATES[0]} {RATES[1]}; "
                        "--quick sends a tenth")
    parser.add_argument("--bin", type=pathlib.Path, metavar="DIR",
                        default=ROOT / "build/release/bin",
                        help="where troupe and troupe-bench are")


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="./dev bench", description=__doc__.split("\n\n")[0],
        epilog="rows of traffic: " + " ".join(row.name for row in traffic_rows())
        + "; disks: " + " ".join(row.name for row in disk_rows())
        + "; single: " + " ".join(row.name for row in rows())
        + "; durable: " + " ".join(row.name for row in durable_rows())
        + "; doors: " + " ".join(row.name for row in door_rows())
        + "; cluster: " + " ".join(row.name for row in cluster_rows())
        + "; fleet: " + " ".join(row.name for row in fleet_rows())
        + "; http: " + " ".join(row.name for row in http_rows())
        + "; rules: " + " ".join(row.name for row in rules_rows())
        + "; access: " + " ".join(row.name for row in access_rows())
        + "; devices: " + " ".join(row.name for row in devices_rows()))
    parser.add_argument("what", nargs="?",
                        choices=["traffic", "single", "disks", "durable", "doors", "cluster",
                                 "fleet", "http", "rules", "access", "devices"],
                        help="the load of a fleet and a single node in memory, which both run "
                        "by default, or the rows about slow disks, "
                        "about what is kept on disk, about TLS, "
                        "WebSocket and access rules, about several nodes, "
                        "about the largest cluster, "
                        "about the HTTP API, about rules and sinks, about back ends, "
                        "tenants and national cryptography, or about device management")
    parser.add_argument("--quick", action="store_true",
                        help="two short rounds; writes nothing")
    parser.add_argument("--only", action="append", metavar="NAME", default=[],
                        help="a row, or the beginning of several")
    parser.add_argument("--published", action="store_true",
                        help="only the rows that the benchmark page shows")
    parser.add_argument("--seconds", type=float, metavar="S",
                        help="of a continuous load, after a quarter as long a warm-up: "
                        "8, with --quick 2; of access 2, with --quick 1; of each rate of fleet "
                        f"{SECONDS}, after at most {WARMUP_MAX_S}")
    parser.add_argument("--flood-seconds", type=float, metavar="S",
                        help="of each flood of traffic: 60, with --quick 2")
    parser.add_argument("--nodes", type=int, choices=[1, 3], default=3,
                        help="of Troupe for traffic, and for the row threads of fleet: 3")
    parser.add_argument("--sessions", type=int, metavar="N",
                        help="of fleet: 2000000; of its rows waits and threads, which run only if "
                        f"--only names them: {SESSIONS}; with --quick 10000")
    parser.add_argument("--beside", action="append", metavar="WORD", default=[],
                        help="of waits: only the operations whose titles have this word, "
                        "such as job")
    parser.add_argument("--no-data-check", action="store_true",
                        help="of fleet: leave out `troupe data check` of the multiplied devices")
    parser.add_argument("--minutes", type=float, metavar="N",
                        help="of durable-broadcast: 1, with --quick 0.1; its "
                        "whole figure is that of 10. Of cluster-endurance, "
                        "which runs only if --only names it: 60")
    parser.add_argument("--storm-paced", choices=["tcp", "tls"],
                        default="tcp", help="of tls-storm: how those come in "
                        "who are there meanwhile")
    parser.add_argument("--storm-resumed", action="store_true",
                        help="of tls-storm: the clients resume their sessions")
    parser.add_argument("--rounds", type=int, help="5, with --quick 2, of "
                        "traffic, disks, cluster, rules and devices 1, of http, access and "
                        "cluster-scale 3")
    parser.add_argument("--without", action="append", default=[],
                        choices=[TROUPE, MOSQUITTO, RABBITMQ, OLD],
                        help="leave a broker out; old is the baseline")
    parser.add_argument("--no-confirm", action="store_true",
                        help="add no rounds to a row that looks worse than the baseline")
    parser.add_argument("--brief", action="store_true",
                        help="the baseline leaves a row once a regression is ruled out, and the "
                        "broker of --ports gets only the rows of the README")
    parser.add_argument("--program", type=pathlib.Path, metavar="PROGRAM",
                        help="the troupe to measure, in place of the one in --bin")
    parser.add_argument("--old", type=pathlib.Path, metavar="PROGRAM",
                        help=f"the baseline, in place of the last release ({LAST_RELEASE})")
    parser.add_argument("--previous", type=pathlib.Path, metavar="PROGRAM",
                        help="a troupe of the previous cluster version, from which "
                        "cluster-scale-upgrade starts")
    parser.add_argument("--sm", type=pathlib.Path, metavar="DIR",
                        help="where troupe and troupe-bench of a build against OpenSSL 4 are, "
                        "for the rows access-tls")
    add_shared_options(parser)
    parser.add_argument("--output", type=pathlib.Path, metavar="DIR",
                        help="for benchmarks.json instead of build/bench/; with --other, "
                        "for comparison.json")
    return parser


def options_with(**changes: typing.Any) -> argparse.Namespace:
    """The default options with these changes, for the commands that write a page."""
    return argparse.Namespace(**{**vars(make_parser().parse_args([])), **changes})


def check_options(args: argparse.Namespace) -> tuple[OtherBroker | None, Target | None]:
    """Returns the brokers of --other and --ports. Raises ValueError with a message for the user."""
    for option, seconds in (("--seconds", args.seconds), ("--flood-seconds", args.flood_seconds)):
        if seconds is not None and not 0 < seconds <= 300:
            raise ValueError(f"{option} must be above 0 and at most 300, not {seconds:g}")
    if not 10 <= args.fleet_rates[0] < args.fleet_rates[1] <= 1_000_000:
        raise ValueError("--fleet-rates must be two rising numbers from 10 to 1000000")
    if args.sessions is not None and not 2_000 <= args.sessions <= 20_000_000:
        raise ValueError(f"--sessions must be from 2000 to 20000000, not {args.sessions}")
    if (args.sessions or 0) % REAL_DEVICES != 0:
        raise ValueError(f"--sessions must be a multiple of {REAL_DEVICES}, not {args.sessions}")
    for word in args.beside:
        if not any(word in x.title for x in STEPS):
            raise ValueError(f"--beside {word} matches no operation of waits")
    for option, program in (("--program", args.program), ("--old", args.old),
                            ("--previous", args.previous),
                            ("--sm", args.sm and args.sm / "troupe")):
        if program and not (program.is_file() and os.access(program, os.X_OK)):
            raise ValueError(f"{option} names {program}, which is not an executable program")
    has_other = any(x is not None for x in (args.other, args.other_port, args.other_tls_port))
    if any(x is not None for x in (args.ports, args.pids, args.metrics_ports)):
        if has_other or args.what not in (None, "traffic"):
            raise ValueError("--ports runs only the rows of traffic; leave out "
                             + ("--other" if has_other else f"`{args.what}`"))
        return None, running_broker(args.ports, args.pids, args.metrics_ports)
    if not has_other and args.other_name is None:
        return None, None
    if args.what not in (None, "single"):
        raise ValueError(f"--other runs only the main rows; leave out `{args.what}`")
    return other_broker(args.other, args.other_port, args.other_tls_port), None


def known_rows(args: argparse.Namespace, section: str | None,
               other: OtherBroker | None) -> list[Row]:
    if other:
        known = rows_beside_other(rows() + (door_rows() if other.tls_port else []))
    elif section == "doors":
        known = door_rows(args.storm_paced, args.storm_resumed)
    else:
        known = SECTIONS[section].rows()
    return SECTIONS[section].published(known) if args.published else known


def report_verdicts(chosen: list[Row], results: dict[str, dict]) -> bool:
    """Prints what needs attention. Returns whether all rows have passed."""
    passed = True
    for row in (x for x in chosen if x.name in results):
        found = results[row.name]
        notes = [f"FAILED: {x}" for x in faults(row, found)]
        passed = passed and not notes
        notes += [f"suspect, with too few rounds to tell: {x}"
                  for x in figures_with(Verdict.SUSPECT, row, found)]
        if lacks_baseline(found) and row.baseline_may_fail:
            notes.append(NOT_COMPARED)
        for note in notes:
            print(f"bench: {row.name}: {note}", file=sys.stderr)
    return passed


def run_section(args: argparse.Namespace, section: str | None, chosen: list[Row],
                other: OtherBroker | None, running: Target | None) -> tuple[Stored, bool]:
    """Measures and prints the rows. Returns the results, and whether all rows have passed."""
    without = args.without + ([MOSQUITTO] if section in ON_DISK or other else [])
    programs = find_programs(args.bin.resolve(), without, section)
    if args.program and programs[TROUPE]:
        programs[TROUPE] = args.program.resolve()
    programs["beside"], programs["data_check"] = args.beside, not args.no_data_check
    programs[OTHER], programs[RUNNING] = other, running
    programs["quick"] = args.quick
    programs["minutes"] = args.minutes or (
        0.1 if args.quick else 60 if section == "cluster" else 1)
    programs["fleet_rates"] = args.fleet_rates
    programs["sessions"], programs["nodes"] = args.sessions, args.nodes
    programs[OLD] = find_baseline(args, chosen)
    programs["brief"], programs["confirm"] = args.brief, not (args.quick or args.no_confirm)
    programs["previous"] = args.previous and args.previous.resolve()
    programs["sm"] = args.sm and args.sm.resolve()
    # The rounds of a row that keeps its clusters running.
    programs["turns"] = args.rounds or (1 if args.quick else 3)
    short, usual_seconds = (1, 2) if section == "access" else (2, 8)
    usual_seconds = SECONDS if section == "fleet" else usual_seconds
    seconds = args.seconds or (short if args.quick else usual_seconds)
    warmup = min(seconds / 4, WARMUP_MAX_S) if section == "fleet" else seconds / 4
    times = ["--warmup", f"{warmup:g}", "--duration", f"{seconds:g}"]
    testbed = Testbed(programs, args.nodes, args.flood_seconds or (2 if args.quick else 60))
    if section in ON_TESTBED:
        programs["testbed"] = testbed
        programs[RABBITMQ] = find_rabbitmq(args, chosen)
    stored: Stored = {"machine": describe_machine(programs), "times": shlex.join(times), "rows": {}}
    usual = {"traffic": 1, "disks": 1, "cluster": 1, "fleet": 1, "http": 3, "rules": 1,
             "access": 3, "devices": 1}.get(section or "", 5)
    rounds = args.rounds or min(usual, 2 if args.quick else usual)
    stored["machine"]["rounds"] = str(rounds)
    stored["machine"]["seconds"] = f"{seconds:g}"
    if section == "traffic":
        stored["machine"]["seconds of a flood"] = f"{testbed.flood_seconds:g}"
        stored["machine"]["nodes"] = str(args.nodes)
    if args.program:
        stored["machine"]["Troupe"] = first_line([programs[TROUPE] or "false", "--version"], "")
    elif args.bin.resolve() == ROOT / "build/package/bin":
        stored["machine"]["build"] = "package, optimized with a profile"
    failed = False
    with certificates(chosen) as programs["certs"], testbed:
        for row in chosen:
            if not any(programs.get(each) for each in row.brokers):
                continue
            if row.needs and not programs[row.needs]:
                print(f"bench: {row.name} is left out without --{row.needs}", file=sys.stderr)
                continue
            try:
                stored["rows"][row.name] = run_row(row, programs, times,
                                                   rounds)
            except (RunFailed, subprocess.TimeoutExpired) as error:
                failed = True
                print(f"bench: {row.name} failed: {error}", file=sys.stderr)
    if other:
        print("\n".join(comparison(chosen, stored["rows"], other.name)))
        stored["peer"] = args.other_name or other.name
        stored["machine"]["other broker"] = shlex.join(other.command)
    else:
        if programs[TROUPE] or not running:
            print("\n".join(summary(chosen, stored["rows"])))
        if programs[OLD]:
            print("\n".join(comparison([row for row in chosen if row.baseline],
                                       stored["rows"], "Old", OLD)))
        if section in ON_TESTBED and programs[RABBITMQ]:
            stored[RABBITMQ] = f"RabbitMQ {CURRENT.version}"
            print("\n".join(comparison([row for row in chosen if RABBITMQ in row.brokers],
                                       stored["rows"], stored[RABBITMQ], RABBITMQ)))
        if running:
            stored["peer"] = args.other_name or "Running broker"
            print("\n".join(comparison([row for row in chosen if RUNNING in row.brokers],
                                       stored["rows"], stored["peer"], RUNNING)))
    return stored, report_verdicts(chosen, stored["rows"]) and not failed


def store_rounds(args: argparse.Namespace, section: str | None, stored: Stored) -> None:
    folder = args.output or RAW_ROUNDS
    if section == OTHER:
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "comparison.json").write_text(json.dumps(stored, indent=1) + "\n")
    elif args.output or not (args.quick or args.only):
        kept = kept_rows(folder, section) if args.only else {}
        write_rounds(folder, {**stored, "rows": {**kept, **stored["rows"]}}, section)


def main() -> int:
    parser = make_parser()
    args = parser.parse_args()
    try:
        other, running = check_options(args)
    except ValueError as error:
        parser.error(str(error))
    sections: list[str | None] = (
        [OTHER] if other else ["traffic"] if running else [None] if args.what == "single"
        else [args.what] if args.what else [None] if TROUPE in args.without else ["traffic", None])
    known = {section: known_rows(args, section, other) for section in sections}
    chosen = {section: [row for row in each if is_asked_for(row, args.only)]
              for section, each in known.items()}
    if not any(chosen.values()):
        parser.error(f"no row is called {args.only[0]}; there are "
                     + ", ".join(row.name for each in known.values() for row in each))
    if os.getloadavg()[0] > IDLE_LOAD:
        print(f"bench: the machine is busy (load {os.getloadavg()[0]:.1f}); "
              "the numbers will say so", file=sys.stderr)
    clean = []
    for section in filter(chosen.get, chosen):
        stored, passed = run_section(args, section, chosen[section], other, running)
        store_rounds(args, section, stored)
        clean.append(passed)
    return 0 if all(clean) else 1


if __name__ == "__main__":
    sys.exit(main())

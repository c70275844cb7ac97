#!/usr/bin/env python3
"""`./dev bench page` and `./dev bench dials` in a checkout of their own, with planted results.

usage: page_test.py PATH/TO/bench/scripts [unittest arguments]
The environment variable TROUPE_PROGRAM names the broker, beside which troupe-bench lies.
"""

import contextlib
import io
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
from typing import Any
from unittest import mock

from scripts import translations
from tests.support.broker import PROGRAM
from tests.support.paths import ROOT

sys.path.insert(0, sys.argv.pop(1))
import bench  # noqa: E402
import bench_machine  # noqa: E402
import bench_page_run  # noqa: E402
import dials  # noqa: E402
from bench_published import SECTIONS  # noqa: E402
from bench_readme import HEADLINES, PAGE, READMES  # noqa: E402
from bench_rows import Row  # noqa: E402

PUBLISHED = {line.row for name, x in SECTIONS.items() if name != "other" for line in x.lines}


def rows_of(*sections: str | None) -> set[str]:
    return {line.row for x in sections for line in SECTIONS[x].lines}


@unittest.skipUnless(shutil.which("git"), "needs git")
class Checkout(unittest.TestCase):
    def git(self, *words: str) -> str:
        return subprocess.check_output(
            ["git", "-C", self.root, "-c", "user.name=test", "-c", "user.email=test@example.com",
             "-c", "commit.gpgsign=false", *words], text=True).strip()

    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("docs/reference", "bin"):
            (self.root / name).mkdir(parents=True)
        for name in (*READMES, PAGE, dials.PAGE, translations.RECORD):
            shutil.copy(ROOT / name, self.root / name)
        translations.record_as_current(self.root, [READMES[1]])
        (self.root / "main.cpp").write_text("old")
        self.git("init", "-q")
        self.git("add", ".")
        self.git("commit", "-q", "-m", "first")
        (self.root / "bin/troupe").write_text("a program")
        self.troubles: dict[str, BaseException] = {}  # by row
        self.lossy = ""
        self.busy_cores = self.enterContext(
            mock.patch("bench_machine.busy_cores", return_value=0.05))
        for module in (bench_page_run, dials):
            self.enterContext(mock.patch.object(module, "ROOT", self.root))
        for module in ("bench_page", "bench_report", "dials"):
            self.enterContext(mock.patch(f"{module}.medians", lambda _, found: dict.fromkeys(
                found["rounds"], 7.0)))
        self.enterContext(mock.patch("bench_verdict.figures_with", return_value=[]))
        self.enterContext(mock.patch.multiple(
            bench, measure=self.measure, describe_round=lambda *_: "", figures_with=lambda *_: [],
            summary=lambda *_: [], find_rabbitmq=lambda *_: None,
            certificates=lambda _: contextlib.nullcontext(),
            find_programs=lambda folder, *_: {"troupe": "troupe", "mosquitto": None,
                                              "folder": folder, "realtime": False}))

    def measure(self, which: str, row: Row, programs: dict[str, Any], times: list[str]) -> Any:
        if row.name in self.troubles:
            raise self.troubles.pop(row.name)
        seconds = programs["testbed"].flood_seconds if "flood" in row.name else float(times[-1])
        self.loads.setdefault(row.name, []).append((which, seconds))
        return {"ok": row.name != self.lossy}

    def run_command(self, *options: str, module: Any = bench_page_run) -> int:
        self.loads: dict[str, list[tuple[str, float]]] = {}  # the brokers and seconds, by row
        with mock.patch("sys.argv", ["bench", "--bin", str(self.root / "bin"), *options]), \
                contextlib.redirect_stdout(io.StringIO()), \
                contextlib.redirect_stderr(io.StringIO()):
            return int(module.main())

    def changed(self) -> set[str]:
        return set(self.git("diff", "--name-only").split())


class PageTest(Checkout):
    def test_one_run_writes_the_page_and_the_readmes_from_one_commit(self) -> None:
        self.assertEqual(self.run_command(), 0)
        self.assertEqual(set(self.loads), PUBLISHED)
        page = (self.root / PAGE).read_text()
        self.assertEqual(re.findall(r"Commit (\w+)", page),
                         [self.git("rev-parse", "--short=8", "HEAD")])
        self.assertIn("load before: at most 0.05 cores\n\n## The load of a fleet\n", page)
        self.assertIn("\n## Sizing\n", page)
        self.assertEqual(self.changed(), {*READMES, PAGE, translations.RECORD})
        self.assertEqual(translations.outdated(self.root), [])

    def test_the_rows_of_the_readme_get_what_the_readme_says(self) -> None:
        self.run_command()
        for headline in HEADLINES:
            seconds = 10 if headline.section == "traffic" else 5
            self.assertEqual(self.loads[headline.row], [("troupe", seconds)] * 3)
        self.assertRegex((self.root / READMES[0]).read_text(), "least 3 rounds.* at least 5 s")

    def test_an_outdated_translation_stays_outdated(self) -> None:
        with (self.root / READMES[0]).open("a") as file:
            file.write("A new sentence.\n")
        self.run_command()
        self.assertEqual(translations.outdated(self.root), [READMES[1]])

    def test_an_interrupted_run_continues_with_the_missing_sections(self) -> None:
        self.troubles["rules-kafka"] = KeyboardInterrupt()
        with self.assertRaises(KeyboardInterrupt):
            self.run_command()
        self.assertEqual(self.changed(), set())
        self.assertEqual(self.run_command(), 0)
        self.assertEqual(set(self.loads), rows_of("rules", "access", "devices"))

    def test_a_failed_row_keeps_the_old_page_and_alone_runs_again(self) -> None:
        self.troubles["cluster-cut"] = bench.RunFailed("a node has ended")
        with self.assertRaisesRegex(SystemExit, "these rows have failed: cluster-cut;"):
            self.run_command()
        self.assertEqual(self.changed(), set())
        self.assertEqual((self.run_command(), set(self.loads)), (0, {"cluster-cut"}))

    def test_a_loss_is_published_and_is_not_measured_away(self) -> None:
        self.lossy = "flood-uplink"
        self.assertEqual(self.run_command(), 1)
        self.assertEqual((self.run_command(), self.loads), (1, {}))
        self.assertIn("- Troupe did not serve every message", (self.root / PAGE).read_text())

    def test_another_commit_program_or_machine_begins_anew(self) -> None:
        self.run_command()
        for change in (lambda: self.git("commit", "-q", "-a", "-m", "second"),
                       lambda: (self.root / "bin/troupe").write_text("another program"),
                       lambda: self.enterContext(mock.patch("platform.release", lambda: "other"))):
            change()
            self.run_command()
            self.assertEqual(set(self.loads), PUBLISHED)

    def test_a_peer_that_is_added_later_repeats_only_its_section(self) -> None:
        self.run_command()
        server = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        peer = ("--ports", str(server.getsockname()[1]), "--pids", str(os.getpid()))
        with self.assertRaises(SystemExit):
            self.run_command(*peer)
        self.run_command(*peer, "--other-name", "EMQX 1.2")
        self.assertEqual(set(self.loads), rows_of("traffic"))
        self.assertEqual((self.run_command(), self.loads), (0, {}))
        self.assertIn("| Troupe | EMQX 1.2 |", (self.root / READMES[1]).read_text())

    def test_a_changed_checkout_and_a_busy_machine_are_refused(self) -> None:
        for module in (bench_page_run, dials):
            (self.root / "main.cpp").write_text("new")
            with self.assertRaisesRegex(SystemExit, "commit or stash these changes.*\n M main.cpp"):
                self.run_command(module=module)
            (self.root / "main.cpp").write_text("old")
            self.busy_cores.return_value = 0.9
            with self.assertRaisesRegex(SystemExit, "busy: other work uses 0.90 cores"):
                self.run_command(module=module)
            self.assertEqual((self.loads, self.changed()), ({}, set()))

    def test_a_machine_that_becomes_busy_ends_the_run_before_the_next_section(self) -> None:
        self.busy_cores.side_effect = [1.5, 0.1, *[1] * bench_machine.SAMPLES_MAX]
        with self.assertRaisesRegex(SystemExit, "busy"):
            self.run_command()
        self.assertEqual(set(self.loads), rows_of("traffic"))

    def test_a_run_of_the_whole_fleet_replaces_only_its_section_and_the_sizing(self) -> None:
        def publish(sessions: int) -> int:
            rounds = {"troupe": [{"ok": True, "sessions": sessions}], "old": [{"ok": False}]}
            file = self.root / "benchmarks.json"
            file.write_text(json.dumps({"fleet": {"machine": {"Troupe": "1234abcd", "rounds": "1"},
                                                  "rows": {"fleet": {"rounds": rounds}}}}))
            return self.run_command("--fleet-from", str(file))

        def sections() -> set[str]:
            return set((self.root / PAGE).read_text().split("\n## "))

        before = sections()
        with self.assertRaisesRegex(SystemExit, "no run of the row fleet with 2,000,000 devices"):
            publish(200_000)
        self.assertEqual((publish(2_000_000), self.loads), (0, {}))
        fleet, sizing = sorted(sections() - before)
        self.assertRegex(fleet, r"(?s)^Fleet.* 7 \|\n\n- Run with Troupe: 1234abcd; rounds: 1\n$")
        self.assertRegex(sizing, "^Sizing\n")
        self.assertEqual(len(sections()), len(before))

    def test_a_rehearsal_runs_anywhere_and_never_reaches_the_manual(self) -> None:
        self.busy_cores.return_value = 2
        self.assertEqual((self.run_command("--quick"), self.changed()), (0, set()))
        self.busy_cores.return_value = 0
        self.run_command()
        self.assertEqual(set(self.loads), PUBLISHED)


class DialsTest(Checkout):
    def test_only_a_whole_clean_run_writes_the_page(self) -> None:
        for options in (["--quick"], ["--only", "shards"]):
            self.assertEqual((self.run_command(*options, module=dials), self.changed()), (0, set()))
        self.lossy = "shards.count=16"
        self.assertEqual((self.run_command(module=dials), self.changed()), (1, set()))
        self.lossy = ""
        self.assertEqual((self.run_command(module=dials), self.changed()), (0, {dials.PAGE}))
        self.assertIn("| [] | 7 | 7 |\n", page := (self.root / dials.PAGE).read_text())
        self.assertIn("| 1 | 1 | 1 | 1 |\n| 16 |", page)  # The benchmarks have that load.

    def test_each_setting_exists_and_its_default_is_among_the_values(self) -> None:
        reference = (ROOT / "docs/reference/configuration.md").read_text()
        for dial in dials.DIALS:
            section, key = dial.setting.split(".")
            default = re.findall(rf"(?s)## `\[{section}\]`.*?\n\| `{key}` \| `(.*?)`", reference)[0]
            values = [x.strip('"') for x in dial.values]
            self.assertIn(default.strip('"'), (*values, "0"))  # With 0, the broker chooses.


class BrokerTest(unittest.TestCase):
    def test_a_single_node_takes_each_value_and_gives_its_figures(self) -> None:
        for dial in (x for x in dials.DIALS if x.nodes == 1):
            done = subprocess.run(
                [sys.executable, dials.__file__, "--bin", pathlib.Path(PROGRAM).parent, "--quick",
                 "--seconds", "0.2", "--only", dial.setting], capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(done.stdout.count("troupe: deliveries per second"), len(dial.values))


class MachineTest(unittest.TestCase):
    def test_work_and_waiting_for_a_disk_count_as_busy(self) -> None:
        readings = ["cpu 5 5 5 5 5 5 5 5 0 0\ncpu0", "cpu 15 5 10 80 15 5 5 5 0 0\ncpu0"]
        with mock.patch("pathlib.Path.read_text", side_effect=readings), \
                mock.patch("time.sleep"), mock.patch("os.cpu_count", return_value=4):
            self.assertEqual(bench_machine.busy_cores(), 1)


if __name__ == "__main__":
    unittest.main()

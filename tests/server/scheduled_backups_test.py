#!/usr/bin/env python3
"""Scheduled backups of a single node into a folder, with a clock that the test moves."""

import os
import pathlib
import shutil
import tempfile
import unittest

from tests.support.api import Api, administrator
from tests.support.broker import ConfiguredBroker, troupe
from tests.support.disk_faults import DiskFaults
from tests.support.schedules import (alarm_names, kept_names, move_clock, schedule_section,
                                     wait_for_failure, wait_for_success)
from tests.support.waiting import eventually

EXIT_CONFIGURATION = 3


class ScheduleCase(unittest.TestCase):
    def setUp(self) -> None:
        self.scratch = pathlib.Path(
            self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))
        self.folder = self.scratch / "backups"
        self.faults = DiskFaults(self.scratch / "faults")
        self.addCleanup(self.faults.close)

    def start(self, text: str, data_dir: pathlib.Path | None = None) -> ConfiguredBroker:
        return self.enterContext(ConfiguredBroker(
            text, f"storage.backup_dir={self.folder}", "shards.count=2", http=True,
            env=self.faults.env, data_dir=data_dir))

    def restore(self, backup: str, name: str, *options: str) -> pathlib.Path:
        answer = troupe("restore", backup, "--data-dir", self.scratch / name, *options,
                        env=self.faults.env)
        self.assertEqual(0, answer.returncode, answer)
        return self.scratch / name


class Schedule(ScheduleCase):
    def test_runs_follow_the_clock_and_only_a_success_deletes(self) -> None:
        broker = self.start("")
        self.assertEqual("off", broker.ask("backups", "schedule")["state"])
        broker.ask("backups", "start", "--name", "scheduled-by-hand")
        eventually(lambda: broker.ask("backups", "list")[0]["state"] == "done", broker.log)
        broker.reload(schedule_section(keep=2))
        status = wait_for_success(broker)
        for days in (1, 5):
            move_clock(self.faults, days)
            status = wait_for_success(broker, status)
        self.assertEqual(2, len(status["backups"]))
        expected = ["scheduled-by-hand", *kept_names(status)]
        self.assertCountEqual(expected, os.listdir(self.folder))
        self.assertIn(status["backups"][0]["backup"], broker.ctl("backups", "schedule").stdout)
        with Api(broker, administrator(broker)) as api:
            self.assertEqual(status, api.get("/backup_schedule"))

        self.faults.report_free(400 << 20)
        move_clock(self.faults, 3)
        failed = wait_for_failure(broker)
        self.assertIn("no room", failed["error"])
        self.assertTrue(failed["overdue"])
        eventually(lambda: alarm_names(broker) == {"backup_failed", "backup_overdue"}, broker.log)
        self.assertGreater(broker.metric("troupe_backup_schedule_failures"), 0)
        self.assertCountEqual(expected, os.listdir(self.folder))

        self.faults.heal()
        broker.reload()
        status = wait_for_success(broker, status)
        eventually(lambda: not alarm_names(broker), broker.log)
        move_clock(self.faults, -9)
        status = wait_for_success(broker, status)
        self.assertCountEqual(["scheduled-by-hand", *kept_names(status)], os.listdir(self.folder))
        # One was made by hand, one at the start, and one for each move of the clock.
        self.assertEqual(6, broker.metric('troupe_backups_total{result="succeeded"}'))
        self.assertEqual(2, broker.metric("troupe_backup_schedule_kept"))
        self.assertEqual(86_400, broker.metric("troupe_backup_schedule_interval_seconds"))

        newest, older = kept_names(status)
        broker.ask("backups", "delete", older)
        self.assertEqual([newest], kept_names(broker.ask("backups", "schedule")))
        shutil.rmtree(self.folder / newest)
        broker.ask("backups", "delete", newest)
        self.assertEqual(1, len(wait_for_success(broker, status)["backups"]))

    def test_other_brokers_in_the_same_folder_delete_no_backup_of_the_original(self) -> None:
        original = self.start(schedule_section(keep=2))
        status = wait_for_success(original)
        move_clock(self.faults, 1)
        status = wait_for_success(original, status)
        original.end()
        newest = status["backups"][0]["backup"]

        others = [self.start(schedule_section(1, "1s"), data_dir)
                  for data_dir in (None, self.restore(newest, "restored"))]
        for other in others:
            first = wait_for_success(other)
            wait_for_success(other, first)
            other.end()
            self.assertFalse(os.path.exists(first["backups"][0]["backup"]))

        # Without a restore, the copy takes the backup that it came from for its unfinished run.
        shutil.copytree(newest, self.scratch / "copy")
        copy = self.start("", self.scratch / "copy")
        eventually(lambda: "was not recorded as a success" in copy.log(), copy.log)

        drill = self.start(schedule_section(1, "1s"), self.restore(newest, "drill", "--drill"))
        blocked = drill.ask("backups", "schedule")
        self.assertEqual(("blocked", []), (blocked["state"], blocked["backups"]))
        self.assertIn("--drill", blocked["error"])
        self.assertLessEqual(set(kept_names(status)), set(os.listdir(self.folder)))

    def test_wrong_settings_are_refused_with_the_reason(self) -> None:
        for reason, settings in (
                ("02:30+08:00", ["backup.schedule=02:30"]),
                ("backup.keep", ["backup.keep=0"]),
                ("storage.enable", ["backup.schedule=6h", "storage.enable=false"]),
                ("url: is missing", ["backup.schedule=6h", "backup.s3.bucket=backups"])):
            answer = troupe("config", "check", *(f"--set={x}" for x in settings))
            self.assertEqual(EXIT_CONFIGURATION, answer.returncode, answer)
            self.assertIn(reason, answer.stderr)


if __name__ == "__main__":
    unittest.main()

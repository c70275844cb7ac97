#!/usr/bin/env python3
"""Scheduled backups of a single node into S3-compatible storage, and their restore."""

import hashlib
import json
import os
import pathlib
import random
import tempfile
import unittest

from tests.support.broker import Broker, ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.disk_faults import DiskFaults
from tests.support.paths import ROOT
from tests.support.schedules import (alarm_names, kept_names, move_clock, schedule_section,
                                     wait_for_failure, wait_for_success)
from tests.support.targets.seaweedfs import (BUCKET, SECRET, Bucket, UploadGate, s3_section,
                                             seaweedfs)
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

EXIT_USAGE, EXIT_CONFIGURATION, EXIT_UNAVAILABLE, EXIT_STORAGE = 2, 3, 4, 5
KEYS = ROOT / "tests" / "support" / "keys" / "aes.keys"
# A backup takes this file along, and needs two parts for it.
LARGE_NAME, LARGE = "audit-old.jsonl", random.Random(1).randbytes(65 << 20)


def decrypt_large_file(restored: pathlib.Path) -> bytes:
    """Leaves the whole directory plain."""
    done = troupe("encryption", "convert", "--decrypt", "-d", restored, "--key-file", KEYS)
    assert done.returncode == 0, done
    return (restored / LARGE_NAME).read_bytes()


class Uploads(unittest.TestCase):
    bucket: Bucket

    @classmethod
    def setUpClass(cls) -> None:
        cls.bucket = cls.enterClassContext(seaweedfs())

    def setUp(self) -> None:
        self.scratch = pathlib.Path(
            self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))
        self.data_dir = self.scratch / "data"
        self.prefix = f"site/{self.scratch.name}"
        self.faults = DiskFaults(self.scratch / "faults")
        self.addCleanup(self.faults.close)

    def start(self, text: str) -> ConfiguredBroker:
        return self.enterContext(ConfiguredBroker(
            text, f"storage.encryption_key_file={KEYS}", "shards.count=2", http=True,
            env=self.faults.env, data_dir=self.data_dir))

    def configuration(self, secret: str = SECRET, port: int = 0) -> str:
        return schedule_section(keep=1) + s3_section(port or self.bucket.port, self.prefix, secret)

    def restore(self, address: str, code: int, *texts: str, secret: str = SECRET,
                has_key: bool = True, target: str = "restored") -> pathlib.Path:
        file, directory = self.scratch / "restore.toml", self.scratch / target
        file.write_text(s3_section(self.bucket.port, "", secret))
        answer = troupe("restore", address, "--config", file, "--data-dir", directory,
                        *(("--key-file", KEYS) if has_key else ()))
        self.assertEqual(code, answer.returncode, answer)
        for text in texts:
            self.assertIn(text, answer.stdout + answer.stderr)
        self.assertFalse((directory / "backup.download").exists())
        return directory

    def assert_only_kept_backups_exist(self, names: list[str]) -> None:
        self.assertCountEqual(names, self.bucket.folders(self.prefix))
        self.assertEqual(set(), self.bucket.unfinished_uploads(self.prefix))
        self.assertEqual([], os.listdir(self.data_dir / "backups"))

    def test_a_backup_is_uploaded_pruned_and_restored_and_bad_input_is_refused(self) -> None:
        broker = self.start("")
        with Client(broker.port).connect("meter") as meter:
            self.assertLess(meter.publish_acked("state", b"on", retain=True), 0x80)
        (self.data_dir / LARGE_NAME).write_bytes(LARGE)
        broker.reload(self.configuration())
        first = wait_for_success(broker)
        self.assert_only_kept_backups_exist(kept_names(first))
        restored = self.restore(first["backups"][0]["backup"], 0, "sound", target="good")
        self.assertTrue(decrypt_large_file(restored) == LARGE)
        with Broker("shards.count=2",
                    data_dir=restored) as copy, Client(copy.port).connect("reader") as reader:
            reader.subscribe("state")
            self.assertEqual([("state", b"on")], reader.take(1))

        (self.data_dir / LARGE_NAME).unlink()
        broker.reload(self.configuration("a-wrong-secret"))
        move_clock(self.faults, 1)
        self.assertRegex(wait_for_failure(broker)["error"], "HTTP 403.*secret_access_key")
        eventually(lambda: "backup_failed" in alarm_names(broker), broker.log)
        self.assert_only_kept_backups_exist(kept_names(first))

        broker.reload(self.configuration())
        second = wait_for_success(broker, first)
        self.assert_only_kept_backups_exist(kept_names(second))
        for secret in (SECRET, "a-wrong-secret"):
            self.assertNotIn(secret, broker.log())
        self.assertIn("is not on a node",
                      broker.ctl("backups", "delete", kept_names(second)[0]).stderr)
        self.check_refused_restores(second["backups"][0]["backup"])

    def check_refused_restores(self, address: str) -> None:
        folder = address.removeprefix(f"s3://{BUCKET}/")
        manifest = json.loads(self.bucket.ask("GET", f"{folder}/backup.json"))
        self.assertEqual({f"{folder}/{x}" for x in (*manifest["files"], "backup.json")},
                         self.bucket.keys(folder))
        name = max(manifest["files"], key=lambda x: manifest["files"][x]["bytes"])
        key = f"{folder}/{name}"
        content = self.bucket.ask("GET", key)
        self.assertEqual(manifest["files"][name]["sha256"], hashlib.sha256(content).hexdigest())

        self.restore(address, EXIT_UNAVAILABLE, "HTTP 403", secret="a-wrong-secret")
        self.restore(address, EXIT_CONFIGURATION, "secret_access_key: is missing", secret="")
        self.restore(address, EXIT_STORAGE, f"needs the key {manifest['keys'][0]}", has_key=False)
        self.restore(address, EXIT_UNAVAILABLE, "has data already", target="good")
        self.restore(f"s3://{BUCKET}/{self.prefix}", EXIT_USAGE, f"{address}\n", target="good")
        self.restore(f"{address}-none", EXIT_UNAVAILABLE, "no complete backup", target="good")
        self.restore(f"s3://{BUCKET}/../other", EXIT_USAGE, "not a valid address")
        for reason, damaged in (("checksum", bytes([content[0] ^ 1]) + content[1:]),
                                ("does not have its", content[:-1])):
            self.bucket.ask("PUT", key, damaged)
            self.restore(address, EXIT_STORAGE, key, reason)
        self.bucket.ask("DELETE", key)
        self.restore(address, EXIT_STORAGE, key, "is missing")
        manifest["files"]["../outside"] = manifest["files"]["format"]
        for reason, text in (("outside the backup", json.dumps(manifest)), ("damaged", "{")):
            self.bucket.ask("PUT", f"{folder}/backup.json", text.encode())
            self.restore(address, EXIT_STORAGE, reason)
        self.bucket.ask("DELETE", f"{folder}/backup.json")
        directory = self.restore(address, EXIT_UNAVAILABLE, "upload did not finish")
        self.assertEqual(["troupe.lock"], os.listdir(directory))

    def test_wrong_settings_are_refused_with_the_reason(self) -> None:
        file = self.scratch / "troupe.toml"
        file.write_text(self.configuration())
        allowed = "backup.allow_unencrypted=true"
        self.assertEqual(0, troupe("config", "check", "-c", file, "--set", allowed).returncode)
        for reason, setting in (
                ("allow_unencrypted = true", "backup.allow_unencrypted=false"),
                ("must begin with http", "backup.s3.url=127.0.0.1"),
                ("must end after the host", "backup.s3.url=http://127.0.0.1/backups"),
                ("path_style: must be true", "backup.s3.path_style=false"),
                ("backup.s3.bucket", "backup.s3.bucket=s3://backups"),
                ("backup.s3.prefix", "backup.s3.prefix=a//b"),
                ("cannot read", f"backup.s3.secret_access_key=file://{self.scratch}/none")):
            answer = troupe("config", "check", "-c", file, "--set", setting)
            self.assertEqual(EXIT_CONFIGURATION, answer.returncode, answer)
            self.assertIn(reason, answer.stderr)

    @long_tier
    def test_a_cut_upload_loses_nothing_and_a_hanging_one_delays_no_shutdown(self) -> None:
        gate = UploadGate(self.bucket.port)
        self.enterContext(gate)
        broker = self.start(self.configuration(port=gate.port))
        first = wait_for_success(broker)
        recorded = broker.metric("troupe_backup_last_success_timestamp_seconds")
        (self.data_dir / LARGE_NAME).write_bytes(LARGE)
        gate.cuts_left = 1000
        move_clock(self.faults, 1)
        failed = wait_for_failure(broker)
        self.assertRegex(failed["error"], f"PUT s3://.*{LARGE_NAME} failed")
        self.assertEqual(kept_names(first), kept_names(failed))
        self.assertEqual(recorded, broker.metric("troupe_backup_last_success_timestamp_seconds"))

        gate.is_open.clear()
        gate.cuts_left = 0
        broker.reload()
        eventually(lambda: gate.held, broker.log)
        hanging = broker.ask("backups", "schedule")["running"]["name"]
        self.assertEqual({f"{self.prefix}/{hanging}/{LARGE_NAME}"},
                         self.bucket.unfinished_uploads(self.prefix))
        self.assertNotIn(f"{self.prefix}/{hanging}/backup.json", self.bucket.keys(self.prefix))
        with Client(broker.port).connect("meter") as meter:
            self.assertLess(meter.publish_acked("state", b"on", retain=True), 0x80)
        self.assertEqual(0, broker.end(), broker.log())
        self.restore(first["backups"][0]["backup"], 0, "sound", target="first")

        # A part that is cut once is sent again.
        direct = UploadGate(self.bucket.port)
        self.enterContext(direct)
        direct.cuts_left = 1
        broker = self.start(self.configuration(port=direct.port))
        second = wait_for_success(broker, first)
        self.assertEqual(0, direct.cuts_left)
        self.assertEqual(0, broker.metric('troupe_backups_total{result="failed"}'))
        self.assert_only_kept_backups_exist(kept_names(second))
        restored = self.restore(second["backups"][0]["backup"], 0, "sound")
        self.assertTrue(decrypt_large_file(restored) == LARGE)


if __name__ == "__main__":
    unittest.main()

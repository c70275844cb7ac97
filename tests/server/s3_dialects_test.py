"""Scheduled backups into storage that differs from Amazon's, or that a gateway answers for."""

import pathlib
import tempfile
import unittest
from collections.abc import Callable

from tests.support.broker import ConfiguredBroker, troupe
from tests.support.disk_faults import DiskFaults
from tests.support.schedules import (Status, kept_names, move_clock, schedule_section,
                                     wait_for_status, wait_for_success)
from tests.support.targets.s3_stand_in import Request, Response, S3StandIn, refusal
from tests.support.targets.seaweedfs import BUCKET, s3_section
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

PAGE = Response(b"<html><body>Please sign in</body></html>", has_etag=False)


class Dialects(unittest.TestCase):
    def setUp(self) -> None:
        self.scratch = pathlib.Path(
            self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))
        self.bucket = self.enterContext(S3StandIn())
        self.section = s3_section(self.bucket.port, "plant")

    def start(self) -> Status:
        self.faults = DiskFaults(self.scratch / "faults")
        self.addCleanup(self.faults.close)
        self.broker = self.enterContext(ConfiguredBroker(
            schedule_section(keep=1) + self.section, "backup.allow_unencrypted=true",
            "shards.count=1", env=self.faults.env, data_dir=self.scratch / "data"))
        return wait_for_success(self.broker)

    def next_run(self, before: Status) -> Status:
        move_clock(self.faults, 1)
        return wait_for_status(
            self.broker, lambda x: x["failures"] or kept_names(x) != kept_names(before))

    def restore(self, address: str) -> str:
        file = self.scratch / "restore.toml"
        file.write_text(self.section)
        answer = troupe("restore", address, "--config", file, "--data-dir", self.scratch / "copy")
        return str(answer.stdout + answer.stderr)

    def keeps_the_old_backup(self, gateway: Callable[[Request], Response | None],
                             reason: str) -> None:
        first = self.start()
        self.bucket.gateway = gateway
        status = self.next_run(first)
        self.assertEqual(kept_names(first), kept_names(status))
        self.assertIn(reason, status["error"])
        eventually(lambda: self.bucket.backups() == set(kept_names(first)), self.broker.log)
        self.assertIn("sound", self.restore(first["backups"][0]["backup"]))

    @long_tier
    def test_a_page_in_place_of_an_upload_deletes_no_backup(self) -> None:
        self.keeps_the_old_backup(lambda x: PAGE if x.method == "PUT" else None, "gateway")

    def test_a_changed_upload_deletes_no_backup(self) -> None:
        def change(request: Request) -> None:
            if request.key.endswith("/format"):
                request.body = request.body.upper()

        self.keeps_the_old_backup(change, "format does not match its checksum")

    @long_tier
    def test_a_dropped_manifest_deletes_no_backup(self) -> None:
        self.keeps_the_old_backup(
            lambda x: Response() if x.method == "PUT" and x.key.endswith("backup.json") else None,
            "backup.json is missing")

    @long_tier
    def test_a_page_in_place_of_a_deletion_leaves_the_backup_pending(self) -> None:
        first = self.start()
        self.bucket.gateway = lambda x: PAGE if x.method == "DELETE" else None
        self.next_run(first)
        status = wait_for_status(self.broker, lambda x: (
            not x["pending_deletions"] or "still exists" in self.broker.log()))
        self.assertTrue(status["pending_deletions"])

    @long_tier
    def test_a_verified_backup_stays_if_the_fences_cannot_be_listed(self) -> None:
        def refuse(request: Request) -> Response | None:
            manifests = sum(x.endswith("backup.json") for x in self.bucket.objects)
            is_last_check = manifests == 2 and request.query.get("prefix") == "plant/fence-"
            return refusal(403, "AccessDenied") if is_last_check else None

        first = self.start()
        self.bucket.gateway = refuse
        self.assertEqual(kept_names(first), kept_names(self.next_run(first)))
        wait_for_status(self.broker, lambda x: not x["pending_deletions"])
        new, = self.bucket.backups() - set(kept_names(first))
        self.assertIn("sound", self.restore(f"s3://{BUCKET}/plant/{new}"))

    def test_backups_are_listed_by_marker(self) -> None:
        self.bucket.pages_by_marker = True
        self.bucket.objects = {f"plant/{n}/backup.json": b"{}" for n in range(8)}
        listing = "".join(f"s3://{BUCKET}/plant/{n}\n" for n in reversed(range(8)))
        self.assertIn(listing, self.restore(f"s3://{BUCKET}/plant"))
        self.bucket.gateway = lambda x: (
            refusal(501, "NotImplemented") if "list-type" in x.query else None)
        self.assertIn(listing, self.restore(f"s3://{BUCKET}/plant"))

    def test_a_refused_addressing_style_is_named(self) -> None:
        for code in ("SecondLevelDomainForbidden", "PathStyleDomainForbidden"):
            self.bucket.gateway = lambda _: refusal(403, code)
            self.assertIn("path_style = false", self.restore(f"s3://{BUCKET}"))

    @long_tier
    def test_abandoned_uploads_are_aborted_although_nothing_can_be_deleted(self) -> None:
        def refuse(request: Request) -> Response | None:
            if "partNumber" in request.query:
                self.bucket.uploads["of-a-repeated-request"] = request.key, {}
                return refusal(403, "QuotaExceeded")
            is_deletion = request.method == "DELETE" and not request.query
            return refusal(409, "FileImmutable") if is_deletion else None

        self.bucket.gateway = refuse
        second = self.next_run(self.start())
        (self.scratch / "data" / "audit-old.jsonl").write_bytes(bytes(65 << 20))
        self.assertIn("QuotaExceeded", self.next_run(second)["error"])
        eventually(lambda: not self.bucket.uploads, self.broker.log, 20)
        self.assertIn("retention policy", self.broker.log())

        self.bucket.gateway = lambda _: None
        self.broker.reload()
        self.assertCountEqual(kept_names(wait_for_success(self.broker, second)),
                              self.bucket.backups())
        self.assertFalse([x for x in self.bucket.objects if x.endswith(".uploading")])


if __name__ == "__main__":
    unittest.main()

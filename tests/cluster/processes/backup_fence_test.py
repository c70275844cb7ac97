"""After a promotion, the old site returns before the line does, and reaches the backups."""

import json
import unittest
from collections.abc import Callable

from tests.support.broker import troupe
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Node
from tests.support.schedules import (kept_names, schedule_section, wait_for_status,
                                     wait_for_success)
from tests.support.sites import Sites
from tests.support.targets.s3_stand_in import S3StandIn
from tests.support.targets.seaweedfs import BUCKET, s3_section


class OldSite(unittest.TestCase):
    def setUp(self) -> None:
        self.sites = self.enterContext(Sites(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "shards.count=2",
                                             "node.reactors=1", "backup.allow_unencrypted=true",
                                             standby=1))

    def returns_in_vain(self, section: str, stored: Callable[[], set[str]]) -> tuple[str, str]:
        """Returns the names of the backups of east and of west."""
        cluster, east = self.sites.cluster, self.sites.east
        plain = {x.name: x.configuration.read_text() for x in cluster.nodes}

        def configure(node: Node, schedule: str = "") -> None:
            node.configuration.write_text(
                f"{plain[node.name]}\n{schedule_section(1, schedule)}{section}")

        for node in cluster.nodes:
            configure(node)
            node.ask("reload")
        before, = kept_names(wait_for_success(east[0]))
        promoted = self.sites.lose_east()
        after, = kept_names(wait_for_success(promoted))
        promoted.kill()  # Only the place of the backups can tell east.
        for node in east:
            configure(node, "1s")
        cluster.start(*east)
        status = wait_for_status(
            east[0], lambda x: "fence" in (x.get("error") or "") or kept_names(x) != [before])
        self.assertEqual({before, after}, stored())
        self.assertIn("has replaced this cluster", status["error"])
        return before, after

    def test_it_changes_nothing_in_the_bucket_and_its_backups_are_listed_last(self) -> None:
        bucket = self.enterContext(S3StandIn())
        section = s3_section(bucket.port, "bank")
        before, after = self.returns_in_vain(section, bucket.backups)
        old, new = (json.loads(bucket.objects[f"bank/{x}/backup.json"]) for x in (before, after))
        self.assertEqual(("east", "west", 1),
                         (old["site"], new["site"], (new["generation"] - old["generation"]) % 256))

        late = "scheduled-29990101-000000-00000000"
        with bucket.lock:
            bucket.objects[f"bank/{late}/backup.json"] = json.dumps(old).encode()
        file = self.sites.cluster.directory / "restore.toml"
        file.write_text(section)
        answer = troupe("restore", f"s3://{BUCKET}/bank", "--config", file)
        self.assertEqual([f"s3://{BUCKET}/bank/{x}" for x in (after, late, before)],
                         answer.stdout.split())
        self.assertRegex(answer.stderr, r"site west, generation \d+\n  site east, .* superseded")

    def test_it_changes_nothing_in_a_shared_folder(self) -> None:
        folder = self.sites.cluster.directory / "shared"
        folder.mkdir()
        self.sites.cluster.end()
        for node in self.sites.cluster.nodes:
            node.settings.append(f"storage.backup_dir={folder}")
        self.sites.cluster.start()
        self.returns_in_vain("", lambda: {x.name for x in folder.glob("scheduled-*")})


if __name__ == "__main__":
    unittest.main()

"""Scheduled backups of three real nodes into their own folders, while the leader changes."""

import json
import unittest

from tests.support.broker import troupe
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.schedules import wait_for_status
from tests.support.waiting import eventually


class Schedule(unittest.TestCase):
    def test_the_next_leader_continues_and_each_node_deletes_its_old_backups(self) -> None:
        cluster = self.enterContext(Cluster(
            "backup.schedule=3s", "backup.keep=1", "shards.count=2", TOLERATE_SLOW_DISKS,
            TOLERATE_STALLS))
        watcher = cluster.nodes[-1]
        status = wait_for_status(watcher, lambda x: x["backups"])
        first = cluster.node(status["backups"][0]["node"])
        eventually(lambda: watcher.ctl("cluster", "transfer", first.name).returncode == 0,
                   cluster.log)
        wait_for_status(watcher, lambda x: x["backups"][0]["node"] != first.name)
        eventually(lambda: not list((first.data_dir / "backups").iterdir()), cluster.log)
        cluster.end()

        manifests = {x.parent: json.loads(x.read_text()) for node in cluster.nodes
                     for x in node.data_dir.glob("backups/*/backup.json")}
        newest = max(manifests, key=lambda x: manifests[x]["finished_ms"])
        answer = troupe("restore", newest, "--data-dir", cluster.directory / "restored")
        self.assertEqual(0, answer.returncode, answer)


if __name__ == "__main__":
    unittest.main()

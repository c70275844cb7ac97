"""Scheduled backups of three real nodes into their own folders, while the leader changes."""

import json
import unittest

from tests.support.broker import troupe
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.schedules import schedule_section, wait_for_status
from tests.support.waiting import eventually


class Schedule(unittest.TestCase):
    def test_the_next_leader_continues_and_each_node_deletes_its_old_backups(self) -> None:
        cluster = self.enterContext(Cluster(
            "shards.count=2", TOLERATE_SLOW_DISKS, TOLERATE_STALLS, start=False))
        unscheduled = {x.name: x.configuration.read_text() for x in cluster.nodes}
        for node in cluster.nodes:
            node.configuration.write_text(f"{unscheduled[node.name]}\n{schedule_section(1, '3s')}")
        cluster.start()
        watcher = cluster.nodes[-1]
        status = wait_for_status(watcher, lambda x: x["backups"])
        first = cluster.node(status["backups"][0]["node"])
        eventually(lambda: watcher.ctl("cluster", "transfer", first.name).returncode == 0,
                   cluster.log)
        wait_for_status(watcher, lambda x: x["backups"][0]["node"] != first.name)
        eventually(lambda: not list((first.data_dir / "backups").iterdir()), cluster.log)

        # Only a node that does not lead shard 0 keeps its schedule.
        leader = wait_for_status(watcher, lambda x: x["backups"])["backups"][0]["node"]
        stand_in = next(x for x in cluster.nodes if x.name not in (leader, first.name))
        for node in cluster.nodes:
            if node is not stand_in:
                node.configuration.write_text(unscheduled[node.name])
                node.ask("reload")
        wait_for_status(watcher, lambda x: x["backups"][0]["node"] == stand_in.name)
        cluster.end()

        manifests = {x.parent: json.loads(x.read_text()) for node in cluster.nodes
                     for x in node.data_dir.glob("backups/*/backup.json")}
        newest = max(manifests, key=lambda x: manifests[x]["finished_ms"])
        answer = troupe("restore", newest, "--data-dir", cluster.directory / "restored")
        self.assertEqual(0, answer.returncode, answer)


if __name__ == "__main__":
    unittest.main()

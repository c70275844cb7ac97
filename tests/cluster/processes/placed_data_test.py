"""Backup, verification, data check and recovery where no node has every shard."""

import shutil
import subprocess
import unittest
from typing import Any

from tests.support.api import Api, administrator
from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.disk_faults import DiskFaults
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

SHARDS = 4
NAMES = 40  # Every shard has some of the topics and sessions.
EXIT_STORAGE = 5


def durable(port: int, name: str) -> Client:
    return Client(port).connect(name, clean=False, expiry=3600)


class PlacedData(unittest.TestCase):
    def start(self, nodes: int, edges: int = 0) -> None:
        self.cluster = self.enterContext(Cluster(
            f"shards.count={SHARDS}", TOLERATE_SLOW_DISKS, TOLERATE_STALLS,
            nodes=nodes, edges=edges, http=True))
        self.placed = self.cluster.wait_until_placed()
        port = self.cluster.nodes[-1].port
        for i in range(NAMES):
            with durable(port, f"device-{i}") as device:
                device.subscribe(f"commands/{i}/#", 1)
        with Client(port).connect("writer") as writer:
            for i in range(NAMES):
                self.assertEqual(0, writer.publish_acked(f"commands/{i}/x", b"queued"))
                writer.publish_acked(f"state/{i}", b"on", retain=True)

    def ended(self, answer: "subprocess.CompletedProcess[str]", code: int, *texts: str) -> None:
        output = answer.stdout + answer.stderr
        self.assertEqual(code, answer.returncode, output)
        for text in texts:
            self.assertIn(text, output)

    def shards_of(self, node: Node) -> list[int]:
        return [shard for shard, names in self.placed.items() if node.name in names]

    def assert_has_everything(self, port: int) -> None:
        for i in range(NAMES):
            with durable(port, f"device-{i}") as device:
                self.assertEqual([(f"commands/{i}/x", b"queued")], device.take(1))
        with Client(port).connect("reader") as reader:
            reader.subscribe("state/#")
            self.assertEqual({(f"state/{i}", b"on") for i in range(NAMES)},
                             set(reader.take(NAMES)))

    def verify(self, node: Node) -> None:
        eventually(lambda: node.ctl("cluster", "verify").returncode == 0,
                   lambda: node.ctl("cluster", "verify", "--last").stdout)

    def recover(self, node: Node, *words: object) -> "subprocess.CompletedProcess[str]":
        return troupe("ctl", "--data-dir", node.data_dir, "--config", node.configuration,
                      "cluster", "recover", *words, env={"TROUPE_SHARDS__COUNT": str(SHARDS)})

    def test_a_backup_on_an_edge_node_is_restored_whole(self) -> None:
        self.start(nodes=4, edges=1)
        edge, = self.cluster.edges
        backup, restored = self.cluster.directory / "backup", self.cluster.directory / "restored"
        eventually(lambda: edge.ctl("backup", backup).returncode == 0, edge.log)
        self.verify(edge)
        self.cluster.end()

        partial = min(self.cluster.storing, key=lambda node: len(self.shards_of(node)))
        self.ended(troupe("data", "check", "--data-dir", partial.data_dir), 0,
                   f"{len(self.shards_of(partial))} of {SHARDS} shards is sound")
        self.ended(troupe("data", "check", "--data-dir", edge.data_dir), 0, "no replica of any")
        self.ended(self.recover(edge), 1, "on a storing node")

        self.ended(troupe("restore", backup, "--data-dir", restored), 0, "sound")
        with Broker(f"shards.count={SHARDS}", data_dir=restored) as single:
            self.assert_has_everything(single.port)

    @long_tier
    def test_a_backup_outlasts_a_dead_source_and_its_shards_are_placed_anew(self) -> None:
        self.start(nodes=4, edges=1)
        founder, backup = self.cluster.nodes[0], self.cluster.directory / "backup"
        edge, = self.cluster.edges
        disk = DiskFaults(self.cluster.directory / "faults")
        self.addCleanup(disk.close)
        edge.restart(env=disk.env)
        source = self.cluster.node(self.cluster.leaders()[1])
        with Api(edge, administrator(edge)) as api:
            def current() -> Any:
                return api.get(f"/backups?node={edge.name}")["data"][0]

            disk.delay_syncs(400)  # The backup syncs each of its dozen files.
            api.post("/backups", {"name": "one"}, 202)
            eventually(lambda: current()["phase"] == "copying")
            source.kill()
            disk.heal()
            eventually(lambda: current()["state"] != "running")
            made = current()
        self.assertGreater(made["attempts"], 1, made)
        self.assertEqual("done", made["state"], made)
        shutil.move(made["backup"], backup)
        self.cluster.end()
        for node in self.cluster.nodes:
            shutil.rmtree(node.data_dir)
        self.ended(troupe("restore", backup, "--data-dir", founder.data_dir), 0, "sound")
        self.cluster.start()
        self.assertEqual({3}, {len(x) for x in self.cluster.wait_until_placed().values()})
        self.assert_has_everything(self.cluster.edges[0].port)

    @long_tier
    def test_a_recovery_gathers_the_shards_of_several_nodes(self) -> None:
        self.start(nodes=5)
        self.verify(self.cluster.nodes[0])  # Every replica has everything now.
        for node in self.cluster.nodes:
            node.kill()
        survivor, loner, *others = sorted(self.cluster.nodes,
                                          key=lambda node: len(self.shards_of(node)))
        lacking = min(set(self.placed) - set(self.shards_of(survivor)))
        self.ended(self.recover(survivor, "--accept-loss"), EXIT_STORAGE, "nothing was changed",
                   f"shard {lacking}, which is missing; it was placed on "
                   + ", ".join(sorted(self.placed[lacking])), "--from")
        self.ended(self.recover(survivor, "--from", survivor.data_dir), EXIT_STORAGE, "itself")

        # Any three of five nodes have every shard.
        donors = ("--from", others[0].data_dir, "--from", others[1].data_dir)
        self.ended(self.recover(survivor, *donors), 1, "Nothing was changed")
        self.ended(self.recover(survivor, *donors, "--accept-loss"), 0, "whole cluster")
        self.ended(troupe("data", "check", "--data-dir", survivor.data_dir), 0,
                   f"the data of {SHARDS} shards is sound")
        self.cluster.start(survivor)
        self.assert_has_everything(survivor.port)
        self.assertEqual(0, survivor.end())

        self.ended(self.recover(loner, "--accept-loss", "--accept-missing-shards"), 0, "missing")
        self.ended(troupe("data", "check", "--data-dir", loner.data_dir), 0,
                   f"the data of {SHARDS} shards is sound")
        self.cluster.start(loner)
        resumed = 0
        with Client(loner.port).connect("writer") as writer:
            for i in range(NAMES):
                with durable(loner.port, f"device-{i}") as device:
                    if not device.session_present:
                        continue
                    resumed += 1
                    writer.publish_acked(f"commands/{i}/x", b"new")
                    while device.take(1) != [(f"commands/{i}/x", b"new")]:
                        pass
        self.assertTrue(0 < resumed < NAMES, resumed)


if __name__ == "__main__":
    unittest.main(verbosity=2)

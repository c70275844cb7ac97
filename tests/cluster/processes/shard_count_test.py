#!/usr/bin/env python3
"""How many shards and which topic keys a node gets if its settings name none."""

import shutil
import unittest

from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.tiers import long_tier
from tests.support.versions import AS_OLD, PREVIOUS_PROGRAM, previous_settings
from tests.support.waiting import eventually

#: Without the released program, this one is held at its version.
AS_RELEASED = previous_settings()


def layout_of(node):
    shown = node.ask("cluster", "split")
    return shown["shards"], shown["topic_keys"]


class Case(unittest.TestCase):
    def lay_out(self, **shape):
        cluster = self.enterContext(Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, start=False,
                                            **shape))
        self.addCleanup(lambda: [x.kill() for x in filter(Node.runs, cluster.nodes)])
        return cluster

    def check_delivery(self, sender, receiver):
        with Client(receiver.port).connect("device", clean=False, expiry=60) as device, \
                Client(sender.port).connect("backend") as backend:
            device.subscribe("cmd/7/#", 1)
            self.assertEqual(0, backend.publish_acked("cmd/7/lock", b"now"))
            self.assertEqual([("cmd/7/lock", b"now")], device.take(1))
        Client(receiver.port).connect("device").socket.close()


class SingleNode(Case):
    def test_new_data_gets_one_shard(self):
        self.assertEqual((1, []), layout_of(self.enterContext(Broker())))

    def test_data_and_backups_keep_their_shards_and_keys(self):
        first = self.enterContext(Broker("shards.count=4", "shards.topic_keys=cmd/+"))
        first.ask("backup", first.directory / "backup")
        first.end()
        restored = troupe("restore", first.directory / "backup", "--data-dir",
                          first.directory / "restored")
        self.assertEqual(0, restored.returncode, restored.stderr)
        self.assertNotIn("needs shards.topic_keys", restored.stdout)
        for data_dir in (first.data_dir, first.directory / "restored"):
            with Broker(data_dir=data_dir) as again:
                self.assertEqual((4, ["cmd/+"]), layout_of(again))
                self.assertEqual([], again.ask("reload")["waiting"])
        with Broker("shards.count=1", data_dir=first.data_dir, wait=False) as refused:
            self.assertEqual(5, eventually(refused.process.poll, refused.log))
            self.assertIn("remove that setting, or set shards.count = 4", refused.log())


class Founding(Case):
    def test_three_nodes_get_one_shard_and_a_fourth_one_gets_the_advice_to_split(self):
        cluster = self.lay_out()
        cluster.start()
        self.assertEqual([(1, [])] * 3, [layout_of(x) for x in cluster.nodes])
        self.assertEqual([], cluster.status()["warnings"])
        fourth = cluster.add()
        self.assertEqual((1, []), layout_of(fourth))
        self.check_delivery(cluster.nodes[0], fourth)
        eventually(lambda: "troupe ctl cluster split" in fourth.ctl("cluster", "status").stdout,
                   cluster.status)

    def test_more_storing_nodes_than_replicas_get_one_shard_too(self):
        cluster = self.lay_out(nodes=4)
        cluster.start()
        self.assertEqual([(1, [])] * 4, [layout_of(x) for x in cluster.nodes])

    @long_tier
    def test_the_nodes_of_another_site_take_the_same_shards(self):
        cluster = self.lay_out(nodes=6, site="east")
        for node in cluster.nodes[3:]:
            node.settings.append("cluster.site=west")
        cluster.start()
        self.assertEqual([(1, [])] * 6, [layout_of(x) for x in cluster.nodes])

    @long_tier
    def test_edge_nodes_and_new_disks_take_what_one_of_the_first_nodes_has_set(self):
        cluster = self.lay_out(edges=1)
        a, b, c, edge = cluster.nodes
        b.settings += ["shards.count=2", "shards.topic_keys=cmd/+"]
        cluster.start()
        for node in (a, edge):
            node.kill()
            shutil.rmtree(node.data_dir)
            cluster.start(node)
        self.assertEqual([(2, ["cmd/+"])] * 4, [layout_of(x) for x in cluster.nodes])
        self.check_delivery(a, edge)

    def test_no_cluster_is_founded_for_nodes_that_contradict_each_other(self):
        a, b, c = self.lay_out().nodes
        b.start("shards.count=2")
        c.start("shards.count=4")
        a.start()
        self.assertNotEqual(0, eventually(a.process.poll, a.log))
        self.assertIn('shards.count is 2 on node 2 "b" and 4 on node 3 "c"', a.log())
        self.assertFalse((a.data_dir / "log.db").exists())


@long_tier
class TwoReleases(Case):
    def found(self, released, *settings):
        """@param released  the names of the nodes that run the released program"""
        cluster = self.lay_out()
        for node in cluster.nodes:
            if node.name in released:
                node.start(*AS_RELEASED, program=PREVIOUS_PROGRAM)
            else:
                node.start(*settings)
        for node in cluster.nodes:
            node.wait_until_ready()
        self.assertEqual(1, len(cluster.wait_until_placed()))
        self.check_delivery(cluster.nodes[0], cluster.nodes[2])
        return cluster

    def test_a_released_node_founds_the_cluster(self):
        self.found("a")

    def test_a_new_node_founds_it_with_a_released_one_and_they_upgrade(self):
        cluster = self.found("c")
        cluster.nodes[2].restart()
        eventually(lambda: cluster.nodes[0].ctl("cluster", "finalize").returncode == 0)
        self.assertEqual([(1, [])] * 3, [layout_of(x) for x in cluster.nodes])

    def test_a_released_node_joins_a_cluster_that_has_kept_the_way_back_open(self):
        cluster = self.found("", AS_OLD)
        fourth = cluster.add(start=False)
        cluster.join(fourth)
        fourth.start(*AS_RELEASED, program=PREVIOUS_PROGRAM)
        fourth.wait_until_ready()
        self.check_delivery(fourth, cluster.nodes[0])


if __name__ == "__main__":
    unittest.main(verbosity=2)

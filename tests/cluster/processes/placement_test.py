#!/usr/bin/env python3
"""The commands, routes and refusals that concern the placement of replicas."""

import unittest

from tests.support.api import Api, administrator
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.tiers import long_tier
from tests.support.versions import PREVIOUS_PROGRAM, needs_old_data
from tests.support.waiting import eventually

SETTINGS = ("shards.count=4", "cluster.drain_wait=0s", TOLERATE_SLOW_DISKS, TOLERATE_STALLS)


def sizes(replicas: dict[int, set[str]]) -> list[int]:
    return [len(replicas[shard]) for shard in sorted(replicas)]


class Placement(unittest.TestCase):
    def refused(self, node: Node, text: str, *words: str) -> None:
        answer = node.ctl("cluster", *words)
        self.assertNotEqual(0, answer.returncode, answer.stdout)
        self.assertIn(text, answer.stderr)

    def test_an_operator_reduces_the_replicas_and_bad_numbers_are_refused(self) -> None:
        cluster = self.enterContext(Cluster(*SETTINGS, nodes=4, zones="x", replicas=0, http=True))
        a, b = cluster.nodes[:2]
        self.assertEqual([4] * 4, sizes(cluster.wait_until_placed()))
        with Client(a.port).connect("writer") as writer:
            self.assertLess(writer.publish_acked("kept", b"still here", retain=True), 0x80)

        self.refused(a, "an even number", "replicas", "4")
        self.refused(a, "5 replicas need 5 storing nodes", "replicas", "5")
        self.refused(a, "choose 3, 5, 7 or all", "replicas", "many")
        api = self.enterContext(Api(b, administrator(b)))
        api.put("/cluster/replicas", {"replicas": 2}, 400)
        api.put("/cluster/replicas", {"replicas": 5}, 409)
        api.put("/cluster/replicas", {}, 400)

        self.refused(a, "no storing node is in the zone y; choose among x", "leader-zones", "x;y")
        self.refused(a, "cluster status shows the current rank", "leader-zones")
        for zones in ("x,x", "x;", "x" * 5_000, None):
            api.put("/cluster/leader_zones", {"zones": zones}, 400)
        self.assertEqual("x", api.put("/cluster/leader_zones", {"zones": "x"})["leader_zones"])
        self.assertEqual([("x", False)], [(x["zone"], x["survives_loss"])
                                          for x in api.get("/cluster")["status"]["zones"]])
        self.assertIn("no, 4 shards need it", a.ctl("cluster", "status").stdout)
        self.assertIn("over all zones", b.ctl("cluster", "leader-zones", "none").stdout)
        self.assertEqual("", api.get("/cluster/placement")["leader_zones"])

        self.assertIn("gets 3 replicas", a.ctl("cluster", "replicas", "3").stdout)
        eventually(lambda: sizes(cluster.wait_until_placed()) == [3] * 4)
        eventually(lambda: api.get("/cluster/placement")["settled"])
        shown = api.get("/cluster/placement")
        self.assertEqual([(3, "x")] * 4, [(x["replicas"], x["zone"]) for x in shown["nodes"]])
        self.assertEqual(["one_zone"], [x["name"] for x in shown["warnings"]])
        self.assertIn("warning: all storing nodes are in the zone x",
                      a.ctl("cluster", "shards").stdout)
        for node in cluster.nodes:
            eventually(lambda: "its replica is deleted" in node.log())
            self.assertIn("still here", node.ctl("retained", "show", "kept").stdout)

    @long_tier
    def test_a_lost_node_is_replaced_and_a_needed_one_cannot_be_removed(self) -> None:
        cluster = self.enterContext(Cluster(*SETTINGS, "cluster.replace_after=15s", nodes=6,
                                            zones="xyz", http=True))
        placed = cluster.wait_until_placed()
        self.assertEqual([5, 3, 3, 3], sizes(placed))
        first, second, third = (cluster.node(name) for name in sorted(placed[1]))
        first.kill()
        second.kill()
        eventually(lambda: sum(not x["up"] for x in cluster.status()["nodes"]) == 2)
        self.refused(cluster.running_member(), "no majority is running", "remove", first.name)
        self.assertIn("shards_under_replicated", [x["name"] for x in cluster.status()["problems"]])
        second.restart()
        eventually(lambda: all(first.name not in x for x in cluster.replicas().values()))
        self.assertEqual([5, 3, 3, 3], sizes(cluster.wait_until_placed()))
        eventually(lambda: third.metric("troupe_cluster_shards_under_replicated") == 0)
        first.restart()
        eventually(lambda: any(first.name in x for x in cluster.wait_until_placed().values()))

    @long_tier
    @needs_old_data
    def test_an_upgraded_cluster_keeps_all_replicas_until_it_is_told_otherwise(self) -> None:
        cluster = self.enterContext(Cluster(*SETTINGS, nodes=4, start=False))
        for node in cluster.nodes:
            node.start("cluster.max_version=5", program=PREVIOUS_PROGRAM)
        for node in cluster.nodes:
            node.wait_until_ready()
        a = cluster.nodes[0]
        for node in cluster.nodes:
            node.end()
        cluster.start()
        self.assertEqual([4] * 4, sizes(cluster.wait_until_placed()))
        self.assertEqual(0, a.ctl("cluster", "replicas", "3").returncode)
        eventually(lambda: sizes(cluster.wait_until_placed()) == [3] * 4)


if __name__ == "__main__":
    unittest.main(verbosity=2)

#!/usr/bin/env python3
"""Edge nodes: entering, serving, failing and leaving, and what is refused."""

import shutil
import signal
import tempfile
import unittest
from typing import Any

from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, eventually

SETTINGS = ("shards.count=4", TOLERATE_SLOW_DISKS, TOLERATE_STALLS)


def nodes_seen_by(node: Node) -> dict[str, Any]:
    return {x["node"]: x for x in node.ask("cluster", "status")["nodes"]}


def clients_seen_by(node: Node) -> set[str]:
    return {x["clientid"] for x in node.ask("clients", "list")}


class Edges(unittest.TestCase):
    def assert_refused(self, node: Node, reason: str, *settings: str) -> None:
        node.start(*settings)
        self.assertNotEqual(0, node.process.wait(PATIENCE))
        self.assertIn(reason, node.last_words())

    def test_edges_enter_serve_and_leave(self) -> None:
        cluster = self.enterContext(Cluster(*SETTINGS, edges=2))
        a, _, _, d, e = cluster.nodes
        roles = {"a": "storage", "b": "storage", "c": "storage", "d": "edge", "e": "edge"}
        for node in (a, d):
            eventually(lambda: {name: x["role"] for name, x in nodes_seen_by(node).items()
                                if x["up"]} == roles, lambda: nodes_seen_by(node))
        self.assertEqual([{"a", "b", "c"}] * 4, list(cluster.wait_until_placed().values()))

        meter = self.enterContext(Client(d.port)).connect("meter", clean=False, expiry=3_600)
        meter.subscribe("plant/#", 1)
        writer = self.enterContext(Client(e.port)).connect("writer")
        self.assertEqual(0, writer.publish_acked("plant/1", b"live"))
        self.assertEqual([("plant/1", b"live")], meter.take(1))
        eventually(lambda: clients_seen_by(d) >= {"meter", "writer"})

        d.kill()
        shutil.rmtree(d.data_dir)
        self.assertEqual(0, writer.publish_acked("plant/1", b"stored"))
        d.restart()
        with Client(d.port).connect("meter", clean=False, expiry=3_600) as meter:
            self.assertTrue(meter.session_present)
            while meter.take(1) != [("plant/1", b"stored")]:
                pass  # The acknowledgement of the first message may have died with the node.

        self.assertEqual(0, d.end())
        self.assert_refused(d, "set cluster.role as it was", "cluster.role=storage",
                            f"cluster.nodes=[1 a {a.address}, 4 d {d.address}]")
        shutil.rmtree(d.data_dir)
        self.assert_refused(d, "cannot enter with the number 5", "cluster.number=5")
        cluster.remove(d)
        cluster.remove(e)
        self.assertEqual(0, e.process.returncode)
        self.assertEqual({"a", "b", "c"}, set(nodes_seen_by(a)))

    def test_settings_that_cannot_work_are_refused(self) -> None:
        cluster = self.enterContext(Cluster(nodes=1, edges=1, start=False))
        a, b = cluster.nodes
        self.assert_refused(a, "cannot found a cluster", "cluster.role=edge")
        self.assert_refused(b, "needs storing nodes", "cluster.nodes=[]")
        self.assert_refused(b, "give this edge node a number", "cluster.number=0")
        self.assert_refused(b, "is the number of", "cluster.number=1")
        with tempfile.TemporaryDirectory() as directory:
            alone = troupe("serve", "--data-dir", directory, "--set", "cluster.role=edge")
            self.assertIn("an edge node needs a cluster", alone.stderr)
            single = Broker(directory=directory, data_dir=b.data_dir)
            self.assertEqual(0, single.end())
        self.assert_refused(b, "holds the data of a single node")

    @long_tier
    def test_edges_alone_form_no_cluster(self) -> None:
        cluster = self.enterContext(Cluster(*SETTINGS, nodes=1, edges=2, start=False))
        _, b, c = cluster.nodes
        b.start()
        self.assert_refused(c, "are both edge nodes", f"cluster.nodes=[2 b {b.address}]")

    @long_tier
    def test_clients_of_an_edge_outlast_a_killed_and_a_paused_leader(self) -> None:
        cluster = self.enterContext(Cluster(*SETTINGS, edges=1))
        edge, = cluster.edges
        reader = self.enterContext(Client(edge.port)).connect("reader")
        reader.subscribe("t/+", 1)
        writer = self.enterContext(Client(edge.port)).connect("writer")
        topics = [f"t/{i}" for i in range(20)]
        for fault in (signal.SIGKILL, signal.SIGSTOP):
            cluster.wait_until_placed()
            leader = cluster.node(cluster.leaders()[0])
            leader.process.send_signal(fault)
            for topic in topics:
                self.assertEqual(0, writer.publish_acked(topic, retain=True))
            self.assertCountEqual(topics, [topic for topic, _ in reader.take(len(topics))])
            leader.end(signal.SIGKILL)
            leader.restart()

    @long_tier
    def test_an_edge_finds_the_cluster_without_its_configured_node(self) -> None:
        cluster = self.enterContext(Cluster(*SETTINGS, edges=1, start=False))
        a, _, _, d = cluster.nodes
        only_a = f"cluster.nodes=[1 a {a.address}]"
        cluster.start(*cluster.storing)
        d.start(only_a)
        d.wait_until_ready()
        self.assertEqual((0, 0), (d.end(), a.end()))
        d.start(only_a)
        d.wait_until_ready()
        with Client(d.port).connect("writer") as writer:
            self.assertIn(writer.publish_acked("t", b"x", retain=True), (0, 0x10))


if __name__ == "__main__":
    unittest.main(verbosity=2)

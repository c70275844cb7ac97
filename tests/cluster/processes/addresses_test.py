#!/usr/bin/env python3
"""Storing nodes whose addresses are wrong or change, as edge nodes see them."""

import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

from scripts.free_ports import free_port
from tests.support.broker import PROGRAM, Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.dns import SERVICE, Dns, own_address
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, eventually

SETTINGS = ("shards.count=4", "cluster.drain_wait=0s", TOLERATE_SLOW_DISKS, TOLERATE_STALLS)
EDGE = "troupe-edge-0"


def seen_by(node: Broker) -> dict:
    return {x["node"]: x for x in node.ask("cluster", "status")["nodes"]}


def wait_for_link(node: Broker, peer: str) -> None:
    eventually(lambda: all(x["up"] for x in seen_by(node)[peer]["links"].values()),
               lambda: seen_by(node)[peer]["links"], PATIENCE)


def publish_through(node: Broker) -> None:
    with Client(node.port) as reader, Client(node.port) as writer:
        reader.connect("reader", expiry=60).subscribe("plant/#", 1)
        assert writer.connect("writer").publish_acked("plant/1", b"x") == 0
        assert reader.take(1) == [("plant/1", b"x")]


class ConfiguredAddresses(unittest.TestCase):
    def wait_until_listed(self, cluster: Cluster, node: Node, address: str) -> None:
        a = cluster.nodes[0]
        eventually(lambda: seen_by(a)[node.name]["address"] == address,
                   lambda: f"{node.name} is listed at {seen_by(a)[node.name]['address']}", PATIENCE)

    def test_a_mistyped_join_is_corrected_and_a_member_can_move(self) -> None:
        cluster = self.enterContext(Cluster(*SETTINGS, nodes=2))
        a = cluster.nodes[0]
        c = cluster.add(start=False)
        a.ask("cluster", "join", c.number, c.name, f"127.0.0.1:{free_port()}")
        cluster.start(c)
        self.wait_until_listed(cluster, c, c.address)
        self.assertIn("changes its address in the member list", c.log())

        edge = cluster.add(edge=True)
        self.assertNotIn(c.address, edge.configuration.read_text())
        wait_for_link(edge, c.name)
        publish_through(edge)

        moved = f"{own_address()}:7000"
        refusal = a.ctl("cluster", "join", c.number, c.name, moved)
        self.assertNotEqual(0, refusal.returncode)
        self.assertIn(f"start that node with {moved} in its own entry", refusal.stderr)
        self.assertEqual(0, c.end())
        c.configuration.write_text(c.configuration.read_text().replace(c.address, moved))
        cluster.start(c)
        self.wait_until_listed(cluster, c, moved)
        wait_for_link(edge, c.name)

    @long_tier
    def test_a_mistyped_port_in_the_configuration_is_not_listed(self) -> None:
        cluster = self.enterContext(Cluster(*SETTINGS))
        a, _, c = cluster.nodes
        self.assertEqual(0, c.end())
        c.configuration.write_text(c.configuration.read_text().replace(
            f"c {c.address}", f"c 127.0.0.1:{free_port()}"))
        cluster.start(c)
        eventually(lambda: "because cluster.bind has the listed port" in c.log(), c.log, PATIENCE)
        self.assertEqual(c.address, seen_by(a)["c"]["address"])


class DiscoveredAddresses(unittest.TestCase):
    """Three storing nodes and an edge node, with a DNS server that knows only what it is told."""

    def setUp(self) -> None:
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-")))
        self.ports = {"troupe-0": 7000, "troupe-1": 7001, "troupe-2": 7002, EDGE: 7003}
        made = troupe("certs", self.home / "certs", "--node", *self.ports)
        self.assertEqual(made.returncode, 0, made.stderr)
        self.dns = Dns()
        self.addCleanup(self.dns.close)
        for name in list(self.ports)[:3]:
            self.dns.add_node(name, own_address(), self.ports[name])
        self.nodes = {name: self.start(name, own_address()) for name in self.ports}
        for node in self.nodes.values():
            node.wait_until_ready()
        self.edge = self.nodes[EDGE]

    def start(self, name: str, host: str) -> Broker:
        certs = self.home / "certs"
        node = Broker(*SETTINGS, f"node.name={name}", "cluster.enable=true",
                      f"cluster.role={'edge' if name == EDGE else 'storage'}",
                      f"cluster.bind={host}:{self.ports[name]}",
                      f"cluster.discovery={SERVICE}",
                      f"cluster.discovery_server={self.dns.address}",
                      f"cluster.cacertfile={certs}/ca.pem",
                      f"cluster.certfile={certs}/{name}.pem",
                      f"cluster.keyfile={certs}/{name}.key",
                      data_dir=self.home / name, wait=False)
        self.addCleanup(node.close)
        return node

    def move(self, name: str) -> None:
        """Restarts a node at another address, as a new pod would be. The DNS keeps the old one."""
        self.assertEqual(0, self.nodes[name].end())
        self.nodes[name] = self.start(name, own_address(1))
        self.nodes[name].wait_until_ready()

    def drain_status(self) -> dict:
        rows = self.nodes["troupe-1"].ask("cluster", "progress")["nodes"]
        return next(x for x in rows if x["node"] == "troupe-1")

    def drain_while_the_edge_lacks_a_node(self) -> subprocess.Popen:
        """Returns the command of the Kubernetes example, while it waits."""
        self.move("troupe-2")
        node = self.nodes["troupe-1"]
        eventually(lambda: all(x["up"] for x in seen_by(node).values()), node.log)
        drain = self.enterContext(subprocess.Popen(
            [PROGRAM, "ctl", "--data-dir", node.data_dir, "cluster", "drain", "--wait",
             "--timeout", "270"], stdout=subprocess.PIPE, text=True))
        self.addCleanup(drain.kill)
        expected = f"edge node {EDGE} does not reach troupe-2"
        eventually(lambda: expected in self.drain_status()["text"] or drain.poll() is not None)
        self.assertIn(expected, self.drain_status()["text"])
        return drain

    def assert_ends_safely(self, drain: subprocess.Popen) -> None:
        printed, _ = drain.communicate(timeout=PATIENCE)
        self.assertEqual(0, drain.returncode, printed)
        self.assertIn("can be stopped safely", printed)

    def test_an_edge_node_follows_a_storing_node_that_moves(self) -> None:
        self.move("troupe-2")
        self.dns.move_node("troupe-2", own_address(1))
        wait_for_link(self.edge, "troupe-2")
        publish_through(self.edge)
        # A start without the DNS needs the new address.
        saved = self.edge.data_dir / "nodes"
        eventually(lambda: f"troupe-2 {own_address(1)}:7002" in saved.read_text(), saved.read_text)
        other = self.nodes["troupe-0"]
        eventually(lambda: seen_by(other)["troupe-2"]["address"] == f"{own_address(1)}:7002",
                   lambda: seen_by(other)["troupe-2"], PATIENCE)

    @long_tier
    def test_an_edge_node_without_data_finds_nodes_that_move_while_it_waits(self) -> None:
        self.assertEqual(0, self.edge.end())
        shutil.rmtree(self.edge.data_dir)
        storing = list(self.ports)[:3]
        for name in storing:
            self.dns.move_node(name, own_address(1))  # where nobody listens
        edge = self.start(EDGE, own_address())
        eventually(lambda: "waits until a storing node admits it" in edge.log(), edge.log)
        for name in storing:
            self.dns.move_node(name, own_address())
        edge.wait_until_ready()
        publish_through(edge)

    @long_tier
    def test_a_drain_waits_until_the_edge_node_reaches_the_other_nodes(self) -> None:
        drain = self.drain_while_the_edge_lacks_a_node()
        # Any other obstacle ends a drain after 15 s, and --wait after 3 s more.
        eventually(lambda: self.drain_status()["seconds"] > 20 or drain.poll() is not None)
        self.assertIsNone(drain.poll())
        self.assertFalse(self.drain_status()["safe_to_stop"])
        publish_through(self.edge)

        self.dns.move_node("troupe-2", own_address(1))
        self.assert_ends_safely(drain)
        self.assertTrue(all(x["up"] for x in seen_by(self.edge)["troupe-2"]["links"].values()))
        self.assertEqual(0, self.nodes["troupe-1"].end())
        publish_through(self.edge)

    @long_tier
    def test_a_drain_does_not_wait_for_a_dead_edge_node(self) -> None:
        drain = self.drain_while_the_edge_lacks_a_node()
        self.edge.end(signal.SIGKILL)
        self.assert_ends_safely(drain)


if __name__ == "__main__":
    unittest.main(verbosity=2)

#!/usr/bin/env python3
"""Nodes raise data from before the oldest cluster version by themselves, before they serve."""

import contextlib
import pathlib
import signal
import socket
import tarfile
import tempfile
import threading
import unittest
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from tests.formats.cluster_case import DATA, ClusterCase
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import Cluster, Node
from tests.support.tiers import long_tier
from tests.support.versions import NEW, OLD, format_of
from tests.support.waiting import PATIENCE, eventually, wait_until

OLDEST, NEWEST = DATA / "eae8998.tar.xz", DATA / "a72dc158.tar.xz"
EXIT_UNAVAILABLE, EXIT_STORAGE = 4, 5


def databases_of(node: Node) -> dict[pathlib.Path, bytes]:
    return {x: x.read_bytes() for x in node.data_dir.glob("*.db/**/*") if x.is_file()}


def version_at_first_connack(node: Node, has_ended: threading.Event) -> int:
    """Connects again and again, also to processes that are killed."""
    while not has_ended.wait(0.002):
        with contextlib.suppress(OSError, AssertionError), Client(node.mqtt_port) as client:
            client.connect(f"early-{node.name}")
            return int(node.ask("cluster", "version")["version"])
    return 0


class Clusters(ClusterCase):
    @contextlib.contextmanager
    def no_early_connack(self, cluster: Cluster) -> Iterator[None]:
        """Every node must serve at the end of the block."""
        has_ended = threading.Event()
        with ThreadPoolExecutor(len(cluster.nodes)) as pool:
            try:
                versions = [pool.submit(version_at_first_connack, x, has_ended)
                            for x in cluster.nodes]
                yield
                self.assertEqual([OLD] * 3, [x.result(PATIENCE) for x in versions])
            finally:
                has_ended.set()

    def check_that_it_waits_alone(self, node: Node) -> None:
        before = format_of(node.data_dir), databases_of(node)
        self.assertTrue(before[1])
        node.start()
        words = f"serves once a majority of the nodes runs this program and has raised the data " \
                f"to version {OLD}"
        eventually(lambda: words in node.log(), node.log)
        answer = node.ctl("status")
        self.assertEqual(EXIT_UNAVAILABLE, answer.returncode)
        self.assertIn(words, answer.stderr)
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", node.mqtt_port)).close()
        self.assertEqual(before, (format_of(node.data_dir), databases_of(node)))

    def raise_without_one_node(self, archive: pathlib.Path, absent: str) -> None:
        with self.unpacked(archive) as (cluster, owed):
            late = cluster.node(absent)
            first, second = (x for x in cluster.nodes if x is not late)
            with self.no_early_connack(cluster):
                self.check_that_it_waits_alone(first)
                cluster.start(second)
                first.wait_until_ready()
                self.assertEqual(OLD, first.ask("cluster", "version")["version"])
                self.assertLess(format_of(late.data_dir), OLD)
                cluster.start(late)
            self.check_all(cluster, owed)

    def raise_with_kills(self, archive: pathlib.Path) -> None:
        def kill(*nodes: Node) -> None:
            for node in nodes:
                node.process.send_signal(signal.SIGKILL)
            for node in nodes:
                node.end(signal.SIGKILL)
                node.start()

        def until_a_node_has_a_quorum() -> Node:
            """That node is about to take its first step."""
            found: Node = wait_until(
                lambda: next((x for x in nodes if "the cluster has a quorum" in x.log()), None),
                cluster.log, interval=0.002)
            return found

        with self.unpacked(archive) as (cluster, owed):
            nodes = cluster.nodes
            with self.no_early_connack(cluster):
                for node in nodes:
                    node.start()
                wait_until(lambda: any(format_of(x.data_dir) == OLD for x in nodes),
                           cluster.log, interval=0.002)
                kill(*nodes)
                until_a_node_has_a_quorum()
                kill(*nodes)
                kill(until_a_node_has_a_quorum())
                for node in nodes:
                    node.wait_until_ready()
            self.check_all(cluster, owed)

    def test_the_newest_data_is_raised_while_a_node_is_absent(self) -> None:
        self.raise_without_one_node(NEWEST, "c")

    @long_tier
    def test_the_oldest_data_is_raised_while_a_node_is_absent(self) -> None:
        self.raise_without_one_node(OLDEST, "a")

    @long_tier
    def test_the_newest_data_is_raised_while_nodes_are_killed(self) -> None:
        self.raise_with_kills(NEWEST)

    @long_tier
    def test_the_oldest_data_is_raised_while_nodes_are_killed(self) -> None:
        self.raise_with_kills(OLDEST)

    @long_tier
    def test_an_empty_disk_joins_while_the_others_raise_their_data(self) -> None:
        with self.unpacked(NEWEST, lost="c") as (cluster, owed):
            cluster.start()
            cluster.wait_until_placed()
            self.check_all(cluster, owed)

    @long_tier
    def test_a_recovered_node_raises_its_data_alone(self) -> None:
        with self.unpacked(NEWEST) as (cluster, _):
            node = cluster.node("a")
            answer = node.ctl("--config", node.configuration, "cluster", "recover", "--accept-loss")
            self.assertEqual(0, answer.returncode, answer.stderr)
            cluster.start(node)
            self.assertEqual(OLD, node.ask("cluster", "version")["version"])
            self.assertTrue(self.connect(node.mqtt_port, "reader").session_present)


class SingleNode(unittest.TestCase):
    def start_without_a_writable_format(self, fixture: str) -> Broker:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))
        with tarfile.open(DATA.parent / "data" / f"{fixture}.tar.xz") as packed:
            packed.extractall(folder)
        (folder / "data/format.new").mkdir()
        return self.enterContext(Broker(data_dir=folder / "data", wait=False))

    def test_it_does_not_start_if_it_cannot_reach_the_oldest_version(self) -> None:
        broker = self.start_without_a_writable_format("90518e39")
        self.assertEqual(EXIT_STORAGE, broker.process.wait(PATIENCE), broker.log())
        for words in (f"cannot serve before its data has cluster version {OLD}",
                      "format cannot be written"):
            self.assertIn(words, broker.log())
        self.assertNotIn("listening", broker.out.read_text())
        (broker.data_dir / "format.new").rmdir()
        with Broker(data_dir=broker.data_dir) as repaired:
            self.assertEqual(NEW, repaired.ask("cluster", "version")["version"])

    def test_it_serves_at_the_oldest_version_if_it_cannot_reach_the_newest_one(self) -> None:
        broker = self.start_without_a_writable_format("5ee94be4")
        broker.wait_until_ready()
        self.assertEqual(OLD, broker.ask("cluster", "version")["version"])
        self.assertIn("tries again at its next start", broker.log())


if __name__ == "__main__":
    unittest.main()

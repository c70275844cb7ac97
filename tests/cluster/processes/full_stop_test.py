#!/usr/bin/env python3
"""Real programs of earlier releases run a cluster that is too old for a rolling upgrade.

TROUPE_PREVIOUS_PROGRAM names the last release, and TROUPE_EARLIER_PROGRAM the one before it.
Without the latter, the last release is held at the version of that one.
"""

import os
import signal
import unittest
import urllib.error
import urllib.request

from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.versions import NEW, OLD, PREVIOUS_PROGRAM, format_of, needs_old_data
from tests.support.waiting import PATIENCE, eventually

EARLIER_PROGRAM = os.environ.get("TROUPE_EARLIER_PROGRAM")
SETTINGS = ("shards.count=4", "cluster.drain_wait=0s", TOLERATE_SLOW_DISKS, TOLERATE_STALLS)
BOTH_WAYS = ("run all nodes with 0.11 and without cluster.max_version, and run troupe ctl "
             "cluster finalize", "or stop all nodes")
HELD_BACK = (f"cluster.max_version={OLD - 1}",)
EXIT_STORAGE = 5


class Cases:
    program: str | None
    old_settings: tuple[str, ...]

    def begin(self, **shape) -> Cluster:
        self.cluster = self.enterContext(Cluster(*SETTINGS, http=True, start=False, **shape))
        self.sent: list[tuple[str, bytes]] = []
        self.start_old(*self.cluster.nodes)
        with Client(self.cluster.nodes[0].port).connect("keeper", False, expiry=3600) as keeper:
            keeper.subscribe("kept", 1)
        return self.cluster

    def start_old(self, *nodes: Node) -> None:
        for node in nodes:
            node.start(*self.old_settings, program=self.program)
        for node in nodes:
            node.wait_until_ready()
        eventually(lambda: all(format_of(x.data_dir) == OLD - 1 for x in nodes))

    def publish(self, *nodes: Node) -> None:
        for node in nodes:
            with Client(node.port).connect("writer") as writer:
                for _ in range(20):
                    self.sent.append(("kept", b"%d" % len(self.sent)))
                    self.assertEqual(0, writer.publish_acked(*self.sent[-1]))

    def check_messages(self, broker: Broker) -> None:
        with Client(broker.port).connect("keeper", False, expiry=3600) as keeper:
            self.assertEqual(self.sent, keeper.take(len(self.sent)))

    def upgrade_in_vain(self, *nodes: Node) -> None:
        for node in nodes:
            node.end()
            node.start()
        for node in nodes:
            eventually(lambda: all(x in node.log() for x in BOTH_WAYS), node.log)
            url = next(x for x in node.settings if x.startswith("http.bind=")).partition("=")[2]
            with self.assertRaises(urllib.error.HTTPError) as refusal:
                urllib.request.urlopen(f"http://{url}/ready", timeout=PATIENCE)
            with refusal.exception as answer:
                self.assertEqual(503, answer.code)
                text = answer.read().decode()
            for words in BOTH_WAYS:
                self.assertIn(words, text)

    def roll_back(self, *nodes: Node) -> None:
        for node in nodes:
            self.assertFalse(node.is_ready())
            node.end()
            self.assertEqual(OLD - 1, format_of(node.data_dir))
        self.start_old(*nodes)

    def upgrade_all(self) -> None:
        nodes = self.cluster.nodes
        for node in nodes:
            node.process.send_signal(signal.SIGKILL)
        for node in nodes:
            node.end(signal.SIGKILL)
        self.cluster.start()
        for node in nodes:
            self.assertEqual(OLD, node.ask("cluster", "version")["version"])
            self.assertEqual(OLD, format_of(node.data_dir))
        eventually(lambda: nodes[0].ctl("cluster", "verify").returncode == 0)

    def test_one_upgraded_node_explains_its_refusal_and_a_full_stop_loses_nothing(self) -> None:
        a, b, c, edge = self.begin(edges=1).nodes
        self.publish(a, b, c, edge)
        self.upgrade_in_vain(c, edge)
        self.publish(a, b)
        self.roll_back(c, edge)
        self.publish(c, edge)
        self.upgrade_all()
        self.publish(edge)
        self.check_messages(c)

        eventually(lambda: a.ctl("cluster", "finalize").returncode == 0)
        c.end()
        c.start(*self.old_settings, program=self.program)
        self.assertEqual(EXIT_STORAGE, c.process.wait(PATIENCE), c.log())

    def begin_with_sites(self) -> tuple[list[Node], list[Node]]:
        east = list(self.begin(site="east").nodes)
        self.publish(*east)
        west = [self.cluster.add(site="west", start=False) for _ in range(3)]
        for node in west:
            self.cluster.join(node)
        self.start_old(*west)
        eventually(lambda: all((x.data_dir / "RECOVERY_POINT").exists() for x in west))
        return east, west

    def test_a_standby_node_that_waits_with_old_data_can_be_promoted(self) -> None:
        _, (node, *_) = self.begin_with_sites()
        self.cluster.end()
        node.start()
        eventually(lambda: node.ctl("site", "promote", "--accept-loss").returncode == 0, node.log)
        node.wait_until_ready()
        self.assertEqual(OLD, node.ask("cluster", "version")["version"])
        self.check_messages(node)

    def test_an_upgraded_standby_site_can_go_back(self) -> None:
        east, west = self.begin_with_sites()
        self.upgrade_in_vain(*west)
        eventually(lambda: all("connected to no other node" not in x.ctl("status").stderr
                               for x in west))
        self.publish(*east)
        self.roll_back(*west)
        self.upgrade_all()
        self.check_messages(east[0])

    def test_a_backup_starts_as_a_single_node_and_as_a_cluster(self) -> None:
        a = self.begin().nodes[0]
        self.publish(a)
        backup, alone = (self.cluster.directory / x for x in ("backup", "alone"))
        eventually(lambda: a.ctl("backup", backup).returncode == 0)
        self.cluster.end()
        restored = self.enterContext(Cluster(*SETTINGS, start=False))
        for directory in (alone, restored.nodes[0].data_dir):
            answer = troupe("restore", backup, "--data-dir", directory)
            self.assertEqual(0, answer.returncode, answer.stderr)
        restored.start()
        for broker in (self.enterContext(Broker(data_dir=alone)), restored.nodes[-1]):
            self.assertEqual(NEW, broker.ask("cluster", "version")["version"])
            self.check_messages(broker)


@unittest.skipUnless(EARLIER_PROGRAM or PREVIOUS_PROGRAM, "set TROUPE_EARLIER_PROGRAM to 0.10.0")
class EarlierRelease(Cases, unittest.TestCase):
    program = EARLIER_PROGRAM or PREVIOUS_PROGRAM
    old_settings = () if EARLIER_PROGRAM else HELD_BACK


@needs_old_data
class NeverFinalized(Cases, unittest.TestCase):
    """The old nodes offer the oldest version of the new program, but have not made it active."""

    program = PREVIOUS_PROGRAM

    def begin(self, **shape) -> Cluster:
        self.old_settings = HELD_BACK
        cluster = super().begin(**shape)
        cluster.end()
        self.old_settings = ()
        self.start_old(*cluster.nodes)
        return cluster


if __name__ == "__main__":
    unittest.main(verbosity=2)

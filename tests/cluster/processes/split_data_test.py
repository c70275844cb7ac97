#!/usr/bin/env python3
"""Stored data passes a split: with kills at each stage, in backups, and at a standby site."""

import collections
import pathlib
import subprocess
import tempfile
import time
import unittest

from tests.support.broker import PROGRAM, Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.disaster import kill_running
from tests.support.disk_faults import DiskFaults
from tests.support.sites import Sites
from tests.support.streams import publish_all
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, eventually

SHARDS = 5
SPLIT = ("cluster", "split", str(SHARDS), "--topic-key", "cmd/+", "--yes")
DURABLE = {"clean": False, "expiry": 3_600}
DEVICES = range(8)
TOPICS = [f"cmd/{device}/{verb}" for device in DEVICES for verb in ("open", "close")]
#: What shows that a node has reached each stage.
STAGES = {
    "switched": lambda node: "holds its clients' requests back" in node.log(),
    "dividing": lambda node: (node.data_dir / "state.new" / "split").exists(),
    "divided": lambda node: "are divided into" in node.log(),
    "noted": lambda node: "split" in (node.data_dir / "format").read_text(),
    "open": lambda node: "uses the shards of the split" in node.log(),
}


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def slow_disk(self):
        disk = DiskFaults(self.folder / "faults")
        self.addCleanup(disk.close)
        return disk

    def store(self, node):
        """Leaves sessions, a group and retained messages, all with a backlog."""
        self.sent = []
        filters = {f"device-{x}": f"cmd/{x}/#" for x in DEVICES}
        for name, wanted in {**filters, "all": "cmd/#", "member": "$share/g/cmd/#"}.items():
            with Client(node.port).connect(name, **DURABLE) as client:
                client.subscribe(wanted, 1)
                client.send(0xE0)
                self.assertIsNone(client.receive())
        with Client(node.port).connect("publisher") as client:
            for device in DEVICES:
                client.publish_acked(f"state/{device}", b"%d" % device, retain=True)
        self.publish(node)

    def publish(self, node):
        batch = [(topic, b"%d" % (len(self.sent) + i)) for i, topic in enumerate(TOPICS * 3)]
        with Client(node.port).connect("publisher") as client:
            publish_all(client, batch)
        self.sent += batch

    def expect_all(self, node):
        """Each device's messages arrive once and in order, with some from after the split."""
        def by_device(messages):
            found = collections.defaultdict(list)
            for topic, payload in messages:
                found[topic.split("/")[1]].append(int(payload))
            return found

        self.publish(node)
        for name in (*(f"device-{x}" for x in DEVICES), "all", "member"):
            device = name.partition("-")[2]
            wanted = [x for x in self.sent if device in ("", x[0].split("/")[1])]
            with Client(node.port).connect(name, **DURABLE) as client:
                self.assertTrue(client.session_present, name)
                self.assertEqual(by_device(wanted), by_device(client.take(len(wanted))), name)
        with Client(node.port).connect("reader") as client:
            client.subscribe("state/#", 1)
            self.assertEqual([(f"state/{x}", b"%d" % x) for x in DEVICES],
                             sorted(client.take(len(DEVICES))))

    def wait_until_split(self, *nodes):
        for node in nodes:
            eventually(lambda: '"state":"split"' in node.ctl("--json", "cluster", "split").stdout,
                       node.log)
            self.assertEqual(SHARDS, node.ask("cluster", "split")["shards"])

    def split(self, node):
        """A loaded machine can make a node look absent for a moment."""
        eventually(lambda: node.ctl(*SPLIT).returncode == 0, node.log)

    def split_until(self, operator, node, stage):
        """Returns as soon as `node` has reached the stage."""
        asking, end = None, time.monotonic() + 2 * PATIENCE
        while not (STAGES[stage](node) or STAGES["open"](node)):
            self.assertLess(time.monotonic(), end, node.log())
            if asking is None or asking.poll():
                asking = self.enterContext(subprocess.Popen(
                    [PROGRAM, "ctl", "--data-dir", operator.data_dir, *SPLIT],
                    stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
                self.addCleanup(asking.kill)
            time.sleep(0.002)

    def expect_sound(self, directory):
        checked = troupe("data", "check", "--data-dir", directory)
        self.assertEqual(0, checked.returncode, checked.stdout + checked.stderr)

    def restored(self, backup):
        self.expect_sound(backup)
        target = backup.with_suffix(".restored")
        answer = troupe("restore", backup, "--data-dir", target)
        self.assertEqual(0, answer.returncode, answer.stdout + answer.stderr)
        return self.enterContext(Broker("shards.count=1", data_dir=target))

    def back_up(self, node, name):
        eventually(lambda: node.ctl("backup", self.folder / name).returncode == 0, node.log)
        return self.folder / name, list(self.sent)

    def check_backups(self, node):
        """The earlier backup has one shard and can be split, and the later one has all."""
        self.store(node)
        before = self.back_up(node, "before")
        self.split(node)
        self.wait_until_split(node)
        self.publish(node)
        after = self.back_up(node, "after")
        self.expect_all(node)
        for backup, self.sent in (before, after):
            copy = self.restored(backup)
            if backup.name == "before":
                self.assertEqual("unsplit", copy.ask("cluster", "split")["state"])
                self.split(copy)
            self.wait_until_split(copy)
            self.expect_all(copy)
            copy.end()
            self.expect_sound(copy.data_dir)


class SingleNode(Case):
    def test_backups_from_before_and_after_are_restored(self):
        self.check_backups(self.enterContext(Broker()))

    def test_a_kill_at_each_stage_leaves_a_split_that_the_next_start_completes(self):
        disk = self.slow_disk()
        for stage in STAGES:
            with self.subTest(stage), Broker("node.reactors=2", env=disk.env) as node:
                self.store(node)
                disk.delay_syncs(10)
                self.split_until(node, node, stage)
                node.process.kill()
                node.end()
                disk.heal()
                self.expect_sound(node.data_dir)
                with Broker(data_dir=node.data_dir) as again:
                    self.wait_until_split(again)
                    self.expect_all(again)
                self.expect_sound(node.data_dir)

    def test_a_backup_during_the_split_is_refused(self):
        disk = self.slow_disk()
        node = self.enterContext(Broker(env=disk.env))
        disk.delay_syncs(500)
        self.split_until(node, node, "switched")
        disk.hang()
        refused = node.ctl("backup", self.folder / "during")
        disk.heal()
        self.assertIn("is being split", refused.stderr)
        self.assertFalse((self.folder / "during").exists())


class ThreeNodes(Case):
    def begin(self, *settings, **more):
        cluster = self.enterContext(Cluster(TOLERATE_SLOW_DISKS, *settings, **more))
        self.addCleanup(kill_running, cluster.nodes)
        return cluster

    def expect_equal_replicas(self, cluster):
        self.assertEqual([3] * SHARDS, [len(x) for x in cluster.wait_until_placed().values()])
        node = cluster.nodes[0]
        eventually(lambda: node.ctl("cluster", "verify").returncode == 0,
                   lambda: node.ctl("cluster", "verify").stdout)

    def test_the_replicas_agree_and_backups_are_restored(self):
        """An edge node has nothing to divide, so it asks the leader while that divides."""
        cluster = self.begin(TOLERATE_STALLS, "node.reactors=2", edges=1)
        self.check_backups(cluster.nodes[1])
        self.expect_equal_replicas(cluster)

    @long_tier
    def test_the_leader_or_a_follower_is_killed_at_each_stage(self):
        disk = self.slow_disk()
        for number, stage in enumerate([*STAGES] * 2):
            with self.subTest(stage, number=number):
                cluster = self.begin(TOLERATE_STALLS, start=False)
                for node in cluster.nodes:
                    node.start(env=disk.env)
                for node in cluster.nodes:
                    node.wait_until_ready()
                leader = cluster.node(eventually(cluster.leaders)[0])
                operator, follower = (x for x in cluster.nodes if x is not leader)
                victim = follower if number % 2 else leader
                self.store(operator)
                disk.delay_syncs(30)
                self.split_until(operator, victim, stage)
                victim.kill()
                disk.heal()
                self.expect_sound(victim.data_dir)
                cluster.start(victim)
                self.wait_until_split(*cluster.nodes)
                self.expect_all(victim)
                self.expect_equal_replicas(cluster)
                cluster.end()

    @long_tier
    def test_nodes_that_have_missed_the_cut_follow_it_by_log_or_snapshot(self):
        for megabytes in (0, 300):
            with self.subTest(megabytes=megabytes):
                cluster = self.begin(edges=1, http=True)
                first, second, away, edge = cluster.nodes
                self.store(edge)
                disk = self.slow_disk()
                away.restart(disk.env)
                eventually(lambda: first.ctl(*SPLIT[:-1]).returncode == 0, first.log)
                disk.hang()  # It never applies the cut.
                self.split_until(first, edge, "switched")
                away.kill()
                edge.kill()
                disk.heal()
                self.wait_until_split(first, second)
                if megabytes:  # Only a dead node gets a snapshot of a log that still exists.
                    eventually(lambda: any("node 3 is declared dead" in x.log().partition(
                        "split.switch")[2] for x in (first, second)))
                with Client(first.port).connect("filler") as client:
                    for i in range(2 * megabytes):
                        client.publish_acked(f"filler/{i % 20}", bytes(500_000), retain=True)
                cluster.start(away, edge)
                self.wait_until_split(away, edge)
                self.expect_equal_replicas(cluster)
                self.assertEqual(not megabytes, STAGES["divided"](away), away.log())
                first.kill()
                self.expect_all(edge)
                cluster.end()

    @long_tier
    def test_a_node_that_has_stopped_at_any_stage_is_recovered(self):
        disk = self.slow_disk()
        for stage in STAGES:
            with self.subTest(stage):
                cluster = self.begin(TOLERATE_STALLS)
                node = cluster.nodes[1]
                node.restart(disk.env)
                self.store(node)
                disk.delay_syncs(30)
                self.split_until(cluster.nodes[0], node, stage)
                node.kill()
                kill_running(cluster.nodes)
                disk.heal()
                answer = node.ctl("--config", node.configuration, "cluster", "recover",
                                  "--accept-loss")
                self.assertEqual(0, answer.returncode, answer.stdout + answer.stderr)
                cluster.start(node)
                if node.ask("cluster", "split")["state"] == "unsplit":  # Its log lacks the request.
                    self.split(node)
                self.wait_until_split(node)
                self.expect_all(node)
                node.end()
                self.expect_sound(node.data_dir)


class StandbySite(Case):
    @long_tier
    def test_it_follows_the_split_and_is_promoted(self):
        sites = self.enterContext(Sites(TOLERATE_SLOW_DISKS, standby=1))
        self.addCleanup(kill_running, sites.cluster.nodes)
        self.store(sites.east[0])
        self.split(sites.east[1])
        self.wait_until_split(*sites.cluster.nodes)
        self.publish(sites.east[2])
        sites.wait_until_current()
        promoted = sites.lose_east()
        self.wait_until_split(promoted)
        self.expect_all(promoted)
        promoted.end()
        self.expect_sound(promoted.data_dir)


if __name__ == "__main__":
    unittest.main(verbosity=2)

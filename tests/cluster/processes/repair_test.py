#!/usr/bin/env python3
"""Nodes with damaged files repair themselves from their peers, or wait and say what they lack."""

import shutil
import unittest

from tests.support import damage
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.disk_faults import BARELY_FREE_BYTES, DiskFaults
from tests.support.paths import ROOT
from tests.support.sites import Sites
from tests.support.tiers import long_tier
from tests.support.versions import AS_OLD, PREVIOUS_PROGRAM, needs_old_data
from tests.support.waiting import PATIENCE, eventually

EXIT_STORAGE = 5
NO_SUBSCRIBERS = 0x10
#: A new leader counts a node that it has not heard from as a subscriber (ADR 27).
ACCEPTED = (0, NO_SUBSCRIBERS)
PICTURE = bytes(range(256)) * 400
PAYMENTS = {(f"pay/{number}", b"payment %03d;" % number) for number in range(200)}
NO_FLUSH = "storage.flush_interval=10m"
QUICK_PASS = "storage.verify_rate=256MB"
KEYS = ROOT / "tests/support/keys"


def alarm_of(node):
    answer = node.ctl("--json", "alarms")  # It fails while the node restarts.
    return '"disk_damaged"' in answer.stdout and answer.stdout


def starts_of(node):
    return node.out.read_text().count("ready\n")


def largest_table(node):
    return max((node.data_dir / "state.db").glob("*.sst"), key=lambda x: x.stat().st_size)


class RepairCase(unittest.TestCase):
    def begin(self, *settings, **more):
        self.cluster = self.enterContext(
            Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, *settings, **more))
        self.open_ledger(self.cluster.nodes[0])
        return self.cluster.nodes

    def open_ledger(self, node):
        with Client(node.port) as ledger:
            ledger.connect("ledger", clean=False, expiry=3600).subscribe("pay/#", 1)

    def pay(self, node):
        with Client(node.port).connect("till") as till:
            for topic, payload in sorted(PAYMENTS, key=lambda x: x[1]):
                self.assertEqual(0, till.publish_acked(topic, payload))

    def check_payments(self, node):
        with Client(node.port).connect("ledger", clean=False, expiry=3600) as ledger:
            self.assertEqual(PAYMENTS, set(ledger.take(len(PAYMENTS))))

    def check_repaired(self, node, *databases):
        """Only these databases were set aside."""
        alarm = eventually(lambda: alarm_of(node), node.log)
        self.assertIn(str(node.data_dir), alarm)
        self.assertRegex(alarm, r'"device": ?"\S+"')
        folder = damage.set_aside(node.data_dir)[-1]
        self.assertEqual(set(databases), {x.name for x in folder.glob("*.db")})
        return folder

    def check_replicas_are_equal(self, node):
        eventually(lambda: node.ctl("cluster", "verify").returncode == 0, self.cluster.log)


class AtTheStart(RepairCase):
    def test_two_nodes_with_different_damage_serve_with_a_third_that_is_behind(self):
        a, b, c = self.begin(NO_FLUSH)
        c.kill()
        self.pay(a)
        a.kill()
        b.kill()
        damage.flip_entry(a.data_dir, b"payment 050;")
        damage.flip_entry(b.data_dir, b"payment 150;")
        self.cluster.start()
        self.check_payments(c)
        self.check_repaired(b, "log.db")
        shutil.rmtree(self.check_repaired(a, "log.db"))
        eventually(lambda: not alarm_of(a))

    def test_a_zeroed_last_block_waits_for_the_node_that_has_it(self):
        a, b, c = self.begin(NO_FLUSH)
        c.kill()
        self.pay(a)
        a.kill()
        b.kill()
        damage.zero_last_block(a.data_dir)
        a.start()
        c.start()
        eventually(lambda: a.is_ready() or "connected to c" in a.log(), a.log)
        self.assertFalse(a.is_ready())
        self.assertRegex(a.log(), r"shard \d+ lacks the entries from \d+ to \d+")
        self.assertTrue(alarm_of(a))
        self.cluster.start(b)
        a.wait_until_ready()
        self.check_payments(a)

    @long_tier
    def test_one_node_is_repaired_while_the_others_serve(self):
        a, b, c = self.begin(NO_FLUSH)
        self.pay(a)
        with Client(b.port).connect("bystander") as bystander:
            for spoil, databases in (
                    (lambda: damage.flip_entry(a.data_dir, b"payment 100;"), ["log.db"]),
                    (lambda: damage.flip_manifest(a.data_dir / "state.db"), ["log.db", "state.db"]),
                    (lambda: shutil.rmtree(a.data_dir / "log.db"), ["log.db", "state.db"])):
                a.kill()
                spoil()
                self.cluster.start(a)
                self.check_repaired(a, *databases)
                self.assertIn(bystander.publish_acked("state", b"up", True), ACCEPTED)
        self.check_replicas_are_equal(a)
        self.check_payments(a)
        eventually(lambda: len(list(a.data_dir.glob("set-aside-*/log.db"))) == 1)

    @long_tier
    def test_an_entry_that_no_node_has_is_named_and_nothing_is_served(self):
        a, b, c = self.begin(NO_FLUSH)
        c.kill()
        self.pay(a)
        for node in (a, b):
            node.kill()
        for node in (a, b):
            damage.flip_entry(node.data_dir, b"payment 100;")
        for node in (a, b, c):
            node.start()
        for node in (a, b):
            # The line is repeated after many election timeouts.
            eventually(lambda: node.log().count("getting ready with the other nodes") > 1
                       and node.log().count("lacks the entries from") > 2, node.log)
        self.assertFalse(any(x.is_ready() for x in (a, b, c)))
        self.cluster.end()
        recover = ("--config", a.configuration, "cluster", "recover")
        preview = a.ctl(*recover)
        self.assertRegex(preview.stdout, r"shard 0 lacks the entries from \d+", preview.stderr)
        self.assertEqual(0, a.ctl(*recover, "--accept-loss").returncode)
        self.cluster.start(a)

    @long_tier
    def test_sixteen_encrypted_shards_are_repaired_but_not_with_a_wrong_key(self):
        a, b, c = self.begin("shards.count=16", f"storage.encryption_key_file={KEYS}/aes.keys")
        c.kill()
        self.pay(a)
        a.kill()
        b.kill()
        damage.flip(min((a.data_dir / "log.db").glob("*.segment")), 2_000)
        damage.flip_manifest(b.data_dir / "state.db")
        b.start(f"storage.encryption_key_file={KEYS}/sm4.keys")
        self.assertEqual(EXIT_STORAGE, b.process.wait(PATIENCE))
        self.assertIn("wrong encryption key", b.log())
        self.assertEqual([], [*b.data_dir.glob("set-aside-*"), *b.data_dir.glob("damage")])
        self.cluster.start()
        self.check_repaired(b, "log.db", "state.db")
        self.check_replicas_are_equal(a)
        self.check_payments(b)
        for file in self.cluster.directory.rglob("*.db/*"):
            self.assertNotIn(b"pay/", file.read_bytes() if file.exists() else b"", file)

    @long_tier
    @needs_old_data
    def test_a_cluster_of_version_10_is_raised_although_a_log_is_damaged(self):
        self.cluster = self.enterContext(
            Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, NO_FLUSH, start=False))
        a = self.cluster.nodes[0]
        for node in self.cluster.nodes:
            node.start("cluster.max_version=10", program=PREVIOUS_PROGRAM)
        for node in self.cluster.nodes:
            node.wait_until_ready()
        self.open_ledger(a)
        self.pay(a)
        for node in self.cluster.nodes:
            node.kill()
        damage.zero_last_block(a.data_dir)
        self.cluster.start()
        self.check_repaired(a, "log.db")
        self.check_replicas_are_equal(a)
        self.check_payments(a)

    @long_tier
    def test_a_repaired_node_can_be_rolled_back(self):
        a, b, c = self.begin(AS_OLD, NO_FLUSH)
        c.end()
        c.start(program=PREVIOUS_PROGRAM)
        c.wait_until_ready()
        self.pay(a)
        a.kill()
        damage.zero_last_block(a.data_dir)
        self.cluster.start(a)
        self.check_repaired(a, "log.db")
        for program in (PREVIOUS_PROGRAM, None):
            a.end()
            a.start(program=program)
            a.wait_until_ready()
        self.assertEqual(1, len(damage.set_aside(a.data_dir)))
        self.check_payments(a)

    @long_tier
    def test_damaged_data_gives_way_on_a_disk_that_is_getting_full(self):
        a, b, c = self.begin()
        self.pay(a)
        a.kill()
        damage.flip_manifest(a.data_dir / "state.db")
        disk = DiskFaults(a.directory / "faults")
        self.addCleanup(disk.close)
        disk.report_free(BARELY_FREE_BYTES)
        a.start(env=disk.env)
        a.wait_until_ready()
        eventually(lambda: not any(a.data_dir.glob("set-aside-*/*.db")), a.log)
        self.check_repaired(a)
        self.check_payments(a)

    @long_tier
    def test_a_standby_node_becomes_current_again(self):
        sites = self.enterContext(Sites(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, standby=1))
        self.cluster, standby = sites.cluster, sites.west[0]
        self.open_ledger(sites.east[0])
        self.pay(sites.east[0])
        standby.kill()
        damage.flip_manifest(standby.data_dir / "state.db")
        self.cluster.start(standby)
        self.check_repaired(standby, "log.db", "state.db")
        sites.wait_until_current()
        self.check_replicas_are_equal(sites.east[0])


@long_tier
class WhileRunning(RepairCase):
    def test_the_background_pass_repairs_only_when_the_others_are_a_majority(self):
        a, b, c = self.begin(QUICK_PASS)
        self.pay(a)
        a.restart()  # A start moves the rows into files.
        c.kill()
        eventually(lambda: "node_missing:c" in a.ctl("alarms").stdout)
        damage.flip(largest_table(a), 500)
        eventually(lambda: "node c does not serve" in (alarm_of(a) or ""), a.log)
        with Client(a.port).connect("till") as till:
            self.assertIn(till.publish_acked("state", b"up", retain=True), ACCEPTED)
        self.cluster.start(c)
        eventually(lambda: starts_of(a) == 2, a.log)
        self.check_repaired(a, "log.db", "state.db")
        self.check_payments(a)

    def test_a_read_for_a_client_finds_damage(self):
        a, b, c = self.begin("storage.verify_rate=0B", "shards.count=1")
        with Client(a.port).connect("camera") as camera:
            self.assertEqual(NO_SUBSCRIBERS, camera.publish_acked("picture", PICTURE, True))
        self.cluster.end()
        self.cluster.start()
        leader = self.cluster.node(eventually(lambda: self.cluster.leaders().get(0)))
        for file in (leader.data_dir / "state.db").glob("*.blob"):
            damage.flip(file, file.stat().st_size // 2)
        with Client(leader.port).connect("viewer") as viewer:
            viewer.subscribe("picture", 1)
            self.assertTrue(viewer.take(1)[0][1] == PICTURE)  # Another replica has read it.
        eventually(lambda: starts_of(leader) == 2, leader.log)
        self.check_repaired(leader, "log.db", "state.db")

    def test_a_disk_that_keeps_damaging_data_ends_its_node(self):
        a, b, c = self.begin(QUICK_PASS, "cluster.drain_wait=0s")
        self.pay(b)
        for repairs in range(6):
            eventually(lambda: starts_of(a) == repairs + 1, a.log)
            damage.flip(damage.segments_of(a.data_dir)[-1], 30)
        self.assertEqual(EXIT_STORAGE, a.process.wait(PATIENCE))
        self.assertIn("Replace the disk", a.log())
        self.check_payments(b)


class WithoutPeers(RepairCase):
    def test_a_single_node_raises_the_alarm_and_then_refuses_to_start(self):
        with Broker(QUICK_PASS) as broker:
            damage.flip_manifest(broker.data_dir / "state.db")
            self.assertIn("no peers", eventually(lambda: alarm_of(broker), broker.log))
            broker.end()
            again = Broker(directory=broker.directory, wait=False)
            self.assertEqual(EXIT_STORAGE, again.process.wait(PATIENCE))
            self.assertIn("restore", again.log())
            self.assertEqual([], list(broker.data_dir.glob("set-aside-*")))

    @long_tier
    def test_a_cluster_of_one_node_refuses_to_start(self):
        a, = self.begin(nodes=1)
        self.pay(a)
        a.kill()
        damage.flip_entry(a.data_dir, b"payment 100;")
        a.start()
        self.assertEqual(EXIT_STORAGE, a.process.wait(PATIENCE))
        self.assertIn("restore a backup", a.log())
        self.assertEqual([], list(a.data_dir.glob("set-aside-*")))


if __name__ == "__main__":
    unittest.main()

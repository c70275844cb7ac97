#!/usr/bin/env python3
"""A running node gives up a damaged state only for a whole copy, and after a drain."""

import pathlib
import shutil
import subprocess
import unittest
from typing import Any

from tests.support import damage
from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.paths import ROOT
from tests.support.sites import Sites
from tests.support.versions import AS_OLD, PREVIOUS_PROGRAM
from tests.support.waiting import PATIENCE, eventually

EXIT_STORAGE = 5
DISCONNECT, USE_ANOTHER_SERVER = 14, 0x9C
PICTURES = [(f"picture/{number}", damage.picture(number)) for number in range(3)]
SETTINGS = (TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "cluster.drain_wait=0s")
QUICK_PASS, NO_PASS = "storage.verify_rate=64MB", "storage.verify_rate=0B"


def alarm_of(node: Node) -> str:
    answer: str = node.ctl("--json", "alarms").stdout  # It fails while the node restarts.
    return answer if '"disk_damaged"' in answer else ""


def starts_of(node: Node) -> int:
    return str(node.out.read_text()).count("ready\n")


def states_set_aside(*nodes: Node) -> list[pathlib.Path]:
    return [x for node in nodes for x in node.data_dir.glob("set-aside-*/state.db")]


def store(node: Broker, *messages: tuple[str, bytes], retain: bool = True) -> None:
    with Client(node.port).connect("camera") as camera:
        for topic, payload in messages:
            assert camera.publish_acked(topic, payload, retain) in (0, 0x10)


def retained(node: Broker, topic_filter: str, count: int) -> Any:
    with Client(node.port).connect("viewer") as viewer:
        viewer.subscribe(topic_filter, 1)
        return viewer.take(count)


class DamageCase(unittest.TestCase):
    def begin(self, *settings: str, **more: Any) -> list[Node]:
        """The cluster has the pictures in its files, and a session that is owed a payment."""
        self.cluster = self.enterContext(Cluster(*SETTINGS, *settings, **more))
        first = self.cluster.nodes[0]
        with Client(first.port).connect("ledger", clean=False, expiry=3600) as ledger:
            ledger.subscribe("pay/#", 1)
        store(first, *PICTURES)
        self.check_replicas_are_equal()
        self.cluster.end()
        self.cluster.start()
        store(first, ("pay/1", b"payment"), retain=False)
        return self.cluster.nodes

    def damage_pictures(self, *nodes: Node) -> None:
        """Each node loses another one."""
        for node, (_, payload) in zip(nodes, PICTURES):
            damage.flip_stored(node.data_dir, payload)

    def check_replicas_are_equal(self) -> None:
        first = self.cluster.nodes[0]
        eventually(lambda: first.ctl("cluster", "verify").returncode == 0, self.cluster.log)

    def check_payment(self, node: Node) -> None:
        with Client(node.port).connect("ledger", clean=False, expiry=3600) as ledger:
            self.assertEqual([("pay/1", b"payment")], ledger.take(1))

    def wait_for_repair(self, node: Node) -> None:
        eventually(lambda: starts_of(node) == 2, self.cluster.log)

    def wait_for_obstacle(self, node: Node, words: str) -> None:
        eventually(lambda: words in alarm_of(node), lambda: alarm_of(node) + self.cluster.log())


class WithAWholeCopy(DamageCase):
    def test_a_node_drains_first_and_publishes_no_will(self) -> None:
        a, b, _ = self.begin(QUICK_PASS)
        with Client(b.port).connect("watcher") as watcher:
            watcher.subscribe("news/#", 1)
            with Client(a.port).connect("till", will="news/will") as till:
                self.damage_pictures(a)
                self.assertEqual(USE_ANOTHER_SERVER, till.expect(DISCONNECT)[0])
            with Client(b.port).connect("till"):
                self.wait_for_repair(a)
                self.check_replicas_are_equal()
                store(a, ("news/marker", b""), retain=False)
                self.assertEqual([("news/marker", b"")], watcher.take(1))
        self.assertEqual(PICTURES, retained(a, "picture/#", 3))

    def test_two_nodes_take_turns(self) -> None:
        a, b, c = self.begin(QUICK_PASS)
        self.damage_pictures(a, b)

        def are_repaired() -> bool:
            lacks = [any(x.data_dir.glob("set-aside-*/missing")) for x in (a, b, a)]
            self.assertFalse(all(lacks), self.cluster.log())
            return starts_of(a) == starts_of(b) == 2
        eventually(are_repaired, self.cluster.log, 4 * PATIENCE)
        self.check_replicas_are_equal()
        self.assertEqual(2, len(states_set_aside(a, b, c)))
        self.check_payment(a)

    def test_a_node_that_cannot_apply_an_entry_is_repaired(self) -> None:
        self.begin(NO_PASS)
        leader = self.cluster.node(eventually(lambda: self.cluster.leaders().get(0)))
        self.damage_pictures(leader)
        store(leader, ("picture/0", b"new"))  # Its client stays connected.
        self.wait_for_repair(leader)
        self.assertEqual([("picture/0", b"new")], retained(leader, "picture/0", 1))

    def test_an_operator_s_drain_is_not_ended_by_a_repair(self) -> None:
        a, _, _ = self.begin(QUICK_PASS)
        eventually(lambda: a.ctl("cluster", "drain", "a", "--wait").returncode == 0)
        self.damage_pictures(a)
        self.wait_for_obstacle(a, "node a is draining")
        self.assertEqual(0, a.ctl("cluster", "drain", "a", "--cancel").returncode)
        self.wait_for_repair(a)

    def test_nodes_of_the_last_release_verify_their_copies(self) -> None:
        a, b, c = self.begin(QUICK_PASS, AS_OLD)
        for node in (b, c):
            node.end()
            node.start(program=PREVIOUS_PROGRAM)
            node.wait_until_ready()
        self.damage_pictures(a)
        self.wait_for_repair(a)
        self.check_replicas_are_equal()

    def test_an_edge_node_drains_and_needs_no_copy(self) -> None:
        edge = self.begin(QUICK_PASS, edges=1)[-1]
        with Client(edge.port).connect("till") as till:
            damage.flip_manifest(edge.data_dir / "state.db")
            self.assertEqual(USE_ANOTHER_SERVER, till.expect(DISCONNECT)[0])
        self.wait_for_repair(edge)
        self.check_payment(edge)

    def test_a_standby_node_is_repaired_from_the_active_site(self) -> None:
        sites = self.enterContext(Sites(*SETTINGS, QUICK_PASS, standby=1))
        self.cluster, standby = sites.cluster, sites.west[0]
        damage.flip_manifest(standby.data_dir / "state.db")
        self.wait_for_repair(standby)
        sites.wait_until_current()


class WithoutAWholeCopy(DamageCase):
    def set_aside_and_bring_back(self, node: Node) -> None:
        """Requests a repair as release 0.10.0 does, and undoes it as the manual says."""
        (node.data_dir / "damage").write_text("1\na checksum is wrong\n")
        node.start()
        folder, = eventually(lambda: damage.set_aside(node.data_dir), node.log)
        node.end()
        for name in ("log.db", "state.db"):
            shutil.rmtree(node.data_dir / name, ignore_errors=True)
            (folder / name).rename(node.data_dir / name)
        shutil.rmtree(folder)

    def test_all_serve_and_a_salvage_loses_one_picture(self) -> None:
        a, b, c = nodes = self.begin(QUICK_PASS)
        self.damage_pictures(*nodes)
        for node in nodes:
            self.wait_for_obstacle(node, "no other node has shown a whole copy")
        for picture in PICTURES:
            self.assertEqual([picture], retained(a, picture[0], 1))
        self.assertEqual(PICTURES, retained(b, "picture/#", 3))
        self.assertEqual([1, 1, 1], [starts_of(x) for x in nodes])
        self.assertEqual([], states_set_aside(*nodes))

        self.cluster.end()
        exported = troupe("data", "export", "--data-dir", a.data_dir)
        self.assertEqual(EXIT_STORAGE, exported.returncode)
        self.assertIn("picture/2", exported.stdout)
        self.set_aside_and_bring_back(b)
        salvage = ("data", "salvage", "--config", b.configuration)
        preview = troupe(*salvage)
        self.assertEqual(1, preview.returncode, preview.stderr)
        self.assertIn('after "picture/0" up to "picture/1"', preview.stdout)
        self.assertFalse((b.data_dir / "state.damaged").exists())
        self.assertEqual(0, troupe(*salvage, "--accept-loss").returncode)
        b.start()  # It must not rejoin with other rows than its peers have.
        self.assertEqual(EXIT_STORAGE, b.process.wait(PATIENCE))
        recovered = b.ctl("--config", b.configuration, "cluster", "recover", "--accept-loss")
        self.assertEqual(0, recovered.returncode, recovered.stderr)
        self.cluster.start(b)
        for node in (a, c):
            shutil.rmtree(node.data_dir)
            self.cluster.join(node)
            self.cluster.start(node)
        self.check_replicas_are_equal()
        self.assertEqual(PICTURES[::2], retained(a, "picture/#", 2))
        self.check_payment(c)

    def test_neither_a_write_nor_a_start_gives_up_a_state(self) -> None:
        a, b, c = self.begin(NO_PASS)
        self.damage_pictures(a, b, c)
        store(b, ("picture/0", b"new"))  # Node a needs the old row to apply this.
        self.wait_for_obstacle(a, "no other node has shown a whole copy")
        a.restart()
        c.kill()
        damage.zero_last_block(c.data_dir)
        self.cluster.start(c)
        self.assertEqual([("picture/0", b"new")], retained(a, "picture/0", 1))
        self.check_payment(a)
        self.assertEqual([], states_set_aside(a, b, c))

    def test_a_node_is_ready_while_its_refill_lasts(self) -> None:
        a, b, c = self.begin(NO_PASS, http=True)
        self.damage_pictures(b, c)  # Neither can finish a snapshot.
        a.end()
        shutil.rmtree(a.data_dir)
        self.cluster.start(a)
        a.get("/ready")  # Another status than 200 raises an error.
        self.check_payment(a)
        self.wait_for_obstacle(b, "node a is being refilled")
        self.assertEqual([], states_set_aside(b, c))
        self.damage_pictures(b)  # This undoes the damage.
        self.wait_for_repair(c)
        self.check_replicas_are_equal()


class OnASingleNode(unittest.TestCase):
    def begin(self, *settings: str) -> Broker:
        """A session is owed the pictures, which are retained too."""
        first = self.enterContext(Broker(*settings))
        with Client(first.port).connect("a ledger " * 8, clean=False, expiry=3600) as ledger:
            ledger.subscribe("picture/#", 1)
        store(first, *PICTURES)
        first.end()
        Broker(*settings, directory=first.directory).end()
        return first

    def salvage(self, broker: Broker, *words: object) -> "subprocess.CompletedProcess[str]":
        return troupe("data", "salvage", "--data-dir", broker.data_dir, "--accept-loss", *words)

    def test_a_read_ends_the_broker_and_a_salvage_keeps_the_other_messages(self) -> None:
        first = self.begin()
        damage.flip_stored(first.data_dir, PICTURES[1][1])
        broker = Broker(directory=first.directory)
        with Client(broker.port).connect("viewer") as viewer:
            self.assertRaises((AssertionError, OSError),
                              lambda: (viewer.subscribe("picture/1"), viewer.take(1)))
        self.assertEqual(EXIT_STORAGE, broker.process.wait(PATIENCE))
        done = self.salvage(first)
        self.assertEqual(0, done.returncode, done.stderr)
        self.assertIn('up to "picture/1"', done.stdout)
        self.assertRegex(done.stdout, 'the backlog rows .* of filter "picture/#"')
        self.assertFalse((first.data_dir / "state.new").exists())
        self.assertEqual(0, troupe("data", "salvage", "--data-dir", first.data_dir).returncode)
        checked = troupe("data", "check", "--data-dir", first.data_dir)
        self.assertEqual(0, checked.returncode, checked.stdout)
        broker = self.enterContext(Broker(directory=first.directory))
        self.assertEqual(PICTURES[::2], retained(broker, "picture/+", 2))
        store(broker, ("picture/marker", b"end"), retain=False)
        with Client(broker.port).connect("a ledger " * 8, clean=False, expiry=3600) as ledger:
            while (message := ledger.take(1)[0])[0] != "picture/marker":
                self.assertIn(message, PICTURES[::2])

    def test_a_salvage_refuses_to_lose_a_session(self) -> None:
        broker = self.begin()
        for table in (broker.data_dir / "state.db").glob("*.sst"):
            if b"a ledger" in table.read_bytes():
                damage.flip(table, 10)
        refused = self.salvage(broker)
        self.assertEqual(EXIT_STORAGE, refused.returncode)
        self.assertIn("more than messages would be lost", refused.stderr)
        self.assertFalse((broker.data_dir / "state.damaged").exists())

    def test_a_salvage_keeps_encrypted_data_encrypted(self) -> None:
        keys = ROOT / "tests/support/keys/aes.keys"
        first = self.begin(f"storage.encryption_key_file={keys}")
        for file in (first.data_dir / "state.db").glob("*.blob"):
            damage.flip(file, file.stat().st_size // 2)
        self.assertIn('up to "picture/1"', self.salvage(first, "--key-file", keys).stdout)
        for file in (first.data_dir / "state.db").iterdir():
            self.assertNotIn(b"picture", file.read_bytes(), file)
        with Broker(f"storage.encryption_key_file={keys}", directory=first.directory) as broker:
            self.assertEqual(PICTURES[::2], retained(broker, "picture/#", 2))


if __name__ == "__main__":
    unittest.main()

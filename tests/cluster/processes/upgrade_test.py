#!/usr/bin/env python3
"""Rolling upgrade, roll-back and finalization with real processes.

A node is old if cluster.max_version holds it at the previous cluster version. With
TROUPE_PREVIOUS_PROGRAM, that program is the old one in `FullStop` and `LastRelease`.
tests/crash/rolling_upgrade_test.py has the upgrade under load.
"""

import shutil
import unittest
from typing import Any

from tests.support.access_service import ACCEPTED, login_code
from tests.support.api import Api, administrator, log_in
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.devices import Device, Registry, thing_topic
from tests.support.tenants import OPEN_HEAD_OFFICE, USERS
from tests.support.tiers import long_tier
from tests.support.versions import (AS_OLD, NEW, OLD, PREVIOUS_PROGRAM, format_of, needs_old_data,
                                    previous_settings)
from tests.support.waiting import PATIENCE, eventually

EXIT_CONFIGURATION, EXIT_STORAGE = 3, 5
DOCUMENT = {"operation": "restart"}
DURABLE = {"clean": False, "expiry": 3_600}
SETTINGS = ("shards.count=4", "allow_anonymous=true", "cluster.drain_wait=0s",
            TOLERATE_SLOW_DISKS, TOLERATE_STALLS)
#: Calls that need the newest version, and their status once it is active.
GATED = (("/streams", {"name": "all", "topic_filter": "all/#",
                       "limits": {"max_shard_message_bytes": "infinity"}}, 200),
         ("/connectors", {"type": "http", "name": "crm", "url": "http://127.0.0.1:1",
                          "enable": False, "oauth2": {"enable": False}}, 201),
         ("/authentication",
          {"mechanism": "password_based", "backend": "http", "url": "http://127.0.0.1:1",
           "enable": False, "oauth2": {"enable": False}}, 200),
         ("/authentication",
          {"mechanism": "jwt", "algorithm": "hmac-based", "secret": "of the tokens",
           "name_claim": "sub", "audience": "mqtt"}, 200))


class UpgradeCase(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(
            Cluster(*SETTINGS, OPEN_HEAD_OFFICE, http=True, start=False))
        self.nodes = self.a, self.b, self.c = self.cluster.nodes
        for node in self.nodes:
            self.start_old(node)
        for node in self.nodes:
            node.wait_until_ready()

    def start_old(self, node: Node) -> None:
        node.start(AS_OLD)

    def roll_back(self, node: Node) -> None:
        node.end()
        self.start_old(node)
        node.wait_until_ready()

    def wait_for_state(self, node: Node, state: str) -> Any:
        """Returns the status once all nodes answer, and it has that state."""
        def reached() -> Any:
            status = node.ask("cluster", "version")
            complete = all(x["answered"] for x in status["nodes"])
            return complete and status["state"] == state and status
        return eventually(reached, lambda: node.ask("cluster", "version"))

    def finalize(self, node: Node) -> None:
        """It is repeated, because a loaded machine may delay the reply of a node."""
        eventually(lambda: node.ctl("cluster", "finalize").returncode == 0,
                   lambda: node.ctl("cluster", "finalize").stderr)

    def check_refusal(self, node: Node, words: str, *command: str) -> None:
        def is_refused() -> bool:
            answer = node.ctl("cluster", *command)
            self.assertNotEqual(0, answer.returncode, answer.stdout)
            return words in answer.stderr
        eventually(is_refused, lambda: node.ctl("cluster", *command).stderr)


class Finalization(UpgradeCase):
    def test_nodes_go_back_until_all_are_new_and_the_upgrade_is_finalized(self) -> None:
        with Client(self.a.port).connect("writer") as writer:
            self.assertIn(writer.publish_acked("kept", b"old", retain=True), (0, 0x10))
        original = format_of(self.a.data_dir)
        self.a.restart()
        self.b.restart()
        self.assertTrue(self.wait_for_state(self.c, "blocked")["can_roll_back"])
        self.check_refusal(self.a, f"node c offers only version {OLD}", "finalize")
        self.roll_back(self.b)
        self.check_refusal(self.a, f"node b offers only version {OLD}", "finalize")
        self.b.restart()

        api = self.enterContext(Api(self.a, administrator(self.a)))
        self.assertIn("troupe ctl cluster finalize", api.post(*GATED[0][:2], 409)["message"])
        self.c.end()
        self.check_refusal(self.a, "node c does not answer", "finalize")
        self.assertIn("node c does not answer",
                      api.post("/cluster/finalize", None, 409)["message"])
        self.assertEqual([original] * 3, [format_of(x.data_dir) for x in self.nodes])

        self.c.restart()
        self.assertEqual(NEW, self.wait_for_state(self.a, "ready")["target"])
        self.finalize(self.b)
        self.assertEqual([NEW] * 3, [format_of(x.data_dir) for x in self.nodes])
        self.assertEqual(NEW, self.wait_for_state(self.a, "current")["version"])
        self.assertEqual(NEW, api.get("/cluster/version")["version"])
        self.assertEqual(NEW, self.a.metric("troupe_cluster_version"))
        self.assertTrue(api.post("/cluster/finalize")["done"])
        api.post(*GATED[0])
        eventually(lambda: self.a.ctl("cluster", "verify").returncode == 0)
        with Client(self.c.port).connect("reader") as reader:
            reader.subscribe("kept")
            self.assertEqual([("kept", b"old")], reader.take(1))

        self.c.end()
        self.start_old(self.c)
        self.assertEqual(EXIT_STORAGE, self.c.process.wait(PATIENCE))
        self.assertIn(f"has data of cluster version {NEW}", self.c.log())

    @long_tier
    def test_a_new_disk_gets_the_version_of_the_cluster(self) -> None:
        def replace_disk() -> None:
            eventually(lambda: "voters 3\n" in (self.a.data_dir / "format").read_text())
            self.c.end()
            shutil.rmtree(self.c.data_dir)

        replace_disk()
        self.c.restart()
        self.assertEqual(format_of(self.a.data_dir), format_of(self.c.data_dir))
        self.roll_back(self.c)
        for node in self.nodes:
            node.restart()
        self.finalize(self.a)

        replace_disk()
        self.start_old(self.c)
        eventually(lambda: "cannot be rolled back" in self.c.log(), self.c.log)
        self.assertFalse(self.c.is_ready())
        self.c.restart()
        eventually(lambda: format_of(self.c.data_dir) == NEW)
        eventually(lambda: self.c.ctl("cluster", "verify").returncode == 0)


@long_tier
@needs_old_data
class FullStop(UpgradeCase):
    """The data is from before the placement. Up to three nodes have every shard in any case."""

    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(*SETTINGS, nodes=4, start=False))
        self.nodes = self.cluster.nodes
        for node in self.nodes:
            self.start_old(node)
        for node in self.nodes:
            node.wait_until_ready()

    def start_old(self, node: Node) -> None:
        node.start(*previous_settings(5), program=PREVIOUS_PROGRAM)

    def test_the_data_opens_whole_and_every_node_keeps_every_shard(self) -> None:
        a, *_, d = self.nodes
        messages = [(f"kept/{i}", b"%d" % i) for i in range(40)]
        with Client(a.port).connect("keeper", clean=False, expiry=3600) as keeper:
            keeper.subscribe("kept/#", 1)
        with Client(d.port).connect("writer") as writer:
            for topic, payload in messages:
                self.assertEqual(0, writer.publish_acked(topic, payload, retain=True))
        self.assertEqual(0, self.cluster.end())

        self.cluster.start()
        self.assertEqual([set("abcd")] * 4, list(self.cluster.wait_until_placed().values()))
        self.assertEqual(0, self.cluster.status()["placement"]["replicas"])
        eventually(lambda: a.ctl("cluster", "verify").returncode == 0)
        self.assertEqual(0, a.ctl("cluster", "replicas", 3).returncode)
        eventually(lambda: all(len(x) == 3 for x in self.cluster.wait_until_placed().values()))
        with Client(d.port).connect("keeper", clean=False, expiry=3600) as keeper:
            self.assertEqual(sorted(messages), sorted(keeper.take(len(messages))))
        with Client(a.port).connect("reader") as reader:
            reader.subscribe("kept/#")
            self.assertEqual(sorted(messages), sorted(reader.take(len(messages))))

        d.end()
        self.start_old(d)
        self.assertEqual(EXIT_STORAGE, d.process.wait(PATIENCE), d.log())


@long_tier
class LastRelease(UpgradeCase):
    """The cluster begins at the newest version of the last release."""

    #: Exact filters, of which most belong to another shard than their device.
    ANSWERS = ("shadow/update/accepted", "shadow/update/documents", "shadow/update/delta",
               "shadow/get/accepted", "jobs/notify", "jobs/notify-next")

    def setUp(self) -> None:
        super().setUp()
        self.key = administrator(self.a)
        self.sent: list[tuple[str, bytes]] = []

    def start_old(self, node: Node) -> None:
        node.start(*previous_settings(), program=PREVIOUS_PROGRAM)

    def device(self, node: Node, name: str) -> Client:
        eventually(lambda: login_code(node.port, "atm", "its password") == ACCEPTED)
        return Client(node.port).connect(name, clean=False, expiry=3600, user="atm",
                                         password="its password")

    def publish_on_each_node(self, step: str) -> None:
        """The session `writer` moves between the programs. Their replicas must then be equal."""
        for node in self.nodes:
            with self.device(node, "writer") as writer:
                self.sent.append((f"kept/{step}/{node.name}", step.encode()))
                self.assertEqual(0, writer.publish_acked(*self.sent[-1], retain=True))
        eventually(lambda: self.b.ctl("cluster", "verify").returncode == 0,
                   lambda: self.b.ctl("cluster", "verify").stdout)

    def use_thing_topics(self) -> None:
        """`atm-1` will be registered after the upgrade, and `legacy` will not."""
        with Api(self.a, self.key) as api:
            api.post(USERS, {"user_id": "atm-1", "password": "its password"}, 201)
        eventually(lambda: login_code(self.b.port, "atm-1", "its password") == ACCEPTED)
        with Device(self.b.port, "atm-1").log_in("its password", False, **DURABLE) as atm:
            for suffix in ("log", *self.ANSWERS):
                atm.subscribe(thing_topic("atm-1", suffix), 1)
        with self.device(self.c, "legacy") as legacy:
            for suffix in ("shadow/update", *self.ANSWERS):
                legacy.subscribe(thing_topic("legacy", suffix), 1)
        with self.device(self.a, "writer") as writer:
            self.assertEqual(0, writer.publish_acked(thing_topic("atm-1", "log"), b"stored"))
        self.publish_to_legacy(self.a, b"before", retain=True)

    def publish_to_legacy(self, node: Node, payload: bytes, retain: bool = False) -> None:
        with self.device(node, "writer") as writer:
            for suffix in ("shadow/update", *self.ANSWERS):
                self.assertEqual(
                    0, writer.publish_acked(thing_topic("legacy", suffix), payload, retain))

    def check_thing_topics(self) -> None:
        """A device's old session gets answers, and unregistered names are ordinary topics."""
        api = self.enterContext(Api(self.c, self.key))
        secret = Registry(api).device("atm-1")
        with Device(self.c.port, "atm-1").log_in(secret, False, **DURABLE) as atm:
            self.assertTrue(atm.session_present)
            atm.accepted("shadow/update", {"state": {"desired": {"volume": 3}}})
            self.assertEqual({"volume": 3}, atm.next_on("shadow/update/delta")["state"])
            self.assertEqual(1, atm.next_on("shadow/update/documents")["current"]["version"])
            self.assertEqual(1, atm.accepted("shadow/get")["version"])
            api.post("/jobs", {"id": "fw", "target": {"devices": ["atm-1"]},
                               "document": DOCUMENT}, 201)
            self.assertEqual("fw", atm.next_on("jobs/notify-next")["execution"]["jobId"])
            self.assertEqual(1, len(atm.next_on("jobs/notify")["jobs"]["QUEUED"]))
            while (thing_topic("atm-1", "log"), b"stored") not in atm.inbox:
                atm.read_next()

        self.publish_to_legacy(self.c, b"after")
        topics = [thing_topic("legacy", x) for x in ("shadow/update", *self.ANSWERS)]
        with self.device(self.b, "legacy") as legacy:
            received = legacy.take(2 * len(topics))
        for topic in topics:
            self.assertEqual([b"before", b"after"], [x for name, x in received if name == topic])
        with self.device(self.c, "reader") as reader:
            reader.subscribe(thing_topic("legacy", "#"))
            self.assertCountEqual([(x, b"before") for x in topics], reader.take(len(topics)))

    def test_it_is_upgraded_node_by_node_and_new_features_wait_for_finalize(self) -> None:
        password = {"username": "ann", "password": "a long password 7"}
        with Api(self.a, self.key) as api:
            api.post(USERS, {"user_id": "atm", "password": "its password"}, 201)
        with log_in(self.a) as root:
            root.post("/users", {**password, "role": "viewer"})
        with self.device(self.c, "keeper") as keeper:
            keeper.subscribe("kept/#", 1)
        self.publish_on_each_node("old")
        self.use_thing_topics()
        if PREVIOUS_PROGRAM:  # The new program does not have this setting.
            self.a.ask("config", "set", "durable.reorder_for_poison", "true")
        self.a.ask("config", "set", "mqtt.max_inflight", "77")

        self.a.restart()
        self.assertNotIn("not in force", self.a.log())
        changes = self.a.ctl("config", "changes").stdout
        self.assertRegex(changes, r"max_inflight +77")
        self.assertNotIn("reorder_for_poison", changes)
        with log_in(self.a, "of-the-new-program") as root:
            for path, body, _ in GATED:
                self.assertIn("finalize", root.post(path, body, 409)["message"])
            root.post(USERS, {"user_id": "later", "password": "another"}, 201)
        eventually(lambda: login_code(self.b.port, "later", "another") == ACCEPTED)
        self.check_refusal(self.a, f"offers only version {OLD}", "finalize")
        self.publish_on_each_node("mixed")
        self.roll_back(self.a)
        self.publish_on_each_node("rolled-back")

        for node in self.nodes:
            node.restart()
        self.assertEqual(OLD, self.wait_for_state(self.a, "ready")["version"])
        self.finalize(self.b)
        self.assertEqual(NEW, self.wait_for_state(self.c, "current")["version"])
        self.publish_on_each_node("new")
        with Api(self.c) as anyone, Api(self.c, self.key) as api:
            anyone.post("/login", password)
            self.assertEqual({"atm", "atm-1", "later"},
                             {x["user_id"] for x in api.get(USERS)["data"]})
        self.check_thing_topics()
        with log_in(self.c, "after-the-upgrade") as root:
            for path, body, status in GATED:
                root.post(path, body, status)
        with self.device(self.a, "keeper") as keeper:
            self.assertEqual(sorted(self.sent), sorted(keeper.take(len(self.sent))))

        self.c.end()
        self.start_old(self.c)
        self.assertEqual(EXIT_STORAGE, self.c.process.wait(PATIENCE), self.c.log())


class SingleNode(unittest.TestCase):
    def test_it_takes_the_newest_version_unless_it_is_held_back(self) -> None:
        held = self.enterContext(Broker(AS_OLD))
        self.assertEqual(OLD, held.ask("cluster", "version")["version"])
        for command in ("finalize", "verify"):
            self.assertIn("not in a cluster", held.ctl("cluster", command).stderr)
        self.assertEqual(0, held.end())
        self.assertLess(format_of(held.data_dir), NEW)
        upgraded = self.enterContext(Broker(data_dir=held.data_dir))
        self.assertEqual(NEW, upgraded.ask("cluster", "version")["version"])
        self.assertEqual(NEW, format_of(held.data_dir))

    def check_start_is_refused(self, broker: Broker, code: int, words: str) -> None:
        self.enterContext(broker)
        self.assertEqual(code, broker.process.wait(PATIENCE))
        self.assertIn(words, broker.log())

    def test_data_and_settings_of_unsupported_versions_are_refused(self) -> None:
        stopped = self.enterContext(Broker("shards.count=1"))
        stopped.end()
        for version, words in ((NEW + 1, "or a newer one"), (4, "no release has written")):
            (stopped.data_dir / "format").write_text(f"troupe-data {version}\nshards 1\n")
            self.check_start_is_refused(
                Broker("shards.count=1", data_dir=stopped.data_dir, wait=False),
                EXIT_STORAGE, words)
        for version in (OLD - 1, NEW + 1):
            self.check_start_is_refused(Broker(f"cluster.max_version={version}", wait=False),
                                        EXIT_CONFIGURATION, f"supports {OLD} to {NEW}")


if __name__ == "__main__":
    unittest.main(verbosity=2)

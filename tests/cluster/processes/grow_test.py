#!/usr/bin/env python3
"""Nodes that come, go, and come back with less than they had.

usage: grow_test.py [TEST...]
"""

import json
import re
import shutil
import time
import unittest

from tests.cluster.processes.counting import Publisher, wait_for_acks
from tests.support.api import Api
from tests.support.broker import troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, Cluster, Node
from tests.support.tiers import long_tier
from tests.support.waiting import eventually, wait_until


class Nodes(unittest.TestCase):
    """Up to four nodes, none of which is started."""

    configuration = ""  # is added to each node's file

    def setUp(self):
        self.cluster = self.enterContext(Cluster(
            TOLERATE_SLOW_DISKS, "cluster.drain_wait=0s", nodes=4, http=True, start=False))
        self.nodes = self.cluster.nodes
        for x in self.nodes:
            x.configuration.write_text(x.configuration.read_text() + self.configuration)
        for x in self.nodes[:3]:
            self.edit(x, self.nodes[:3])
        self.a, self.b, self.c, self.d = self.nodes
        self.ports = [x.mqtt_port for x in self.nodes]

    def tearDown(self):
        for x in filter(Node.runs, self.nodes):
            x.kill()

    def edit(self, node, known):
        """Has it know these nodes, in that order."""
        listed = json.dumps([f"{self.nodes.index(x) + 1} {x.name} {x.address}" for x in known])
        node.configuration.write_text(re.sub(
            r"(?m)^nodes = .*", f"nodes = {listed}", node.configuration.read_text()))

    def start_alone(self, node):
        node.start("cluster.enable=false")
        node.wait_until_ready()

    def end(self, node):
        self.assertEqual(node.end(), 0, node.log()[-2000:])

    def refused(self, node, *parts):
        """It ends by itself, and says these."""
        node.start()
        wait_until(lambda: not node.runs(), f"{node.name} goes on")
        for x in parts:
            self.assertIn(x, node.log())

    def ctl(self, node, *words):
        return troupe("ctl", "--data-dir", node.data_dir, *words, timeout=60)

    def asked(self, node, *words):
        answer = self.ctl(node, *words)
        self.assertEqual(answer.returncode, 0, answer.stderr)
        return answer.stdout

    def status(self, node):
        return json.loads(self.asked(node, "--json", "cluster", "status"))

    def keep(self, port):
        with Client(port) as client:
            client.connect("keeper", clean=False, expiry=3600)
            client.subscribe("count/#", 1)

    def check_kept(self, port, publishers):
        """The session gets all that was acknowledged."""
        wanted = {payload for x in publishers for payload in x.acked}
        self.assertGreater(len(wanted), 100)
        with Client(port) as client:
            client.connect("keeper", clean=False, expiry=3600)
            self.assertTrue(client.session_present)
            while wanted:
                wanted.discard(client.take(1)[0][1])


class Growth(Nodes):
    def test_a_node_with_data_becomes_three_under_load(self):
        self.start_alone(self.a)
        self.keep(self.a.mqtt_port)
        publishers = [Publisher(f"p{i}", self.ports[:1]) for i in range(3)]
        for x in publishers:
            x.start()
        wait_for_acks(publishers, 100)
        self.a.kill()
        self.cluster.start(self.a)
        for x in publishers:
            x.ports = self.ports[:3]
        self.cluster.start(self.b, self.c)
        wait_for_acks(publishers, 100)
        self.a.kill()  # the others have it all
        wait_for_acks(publishers, 20, "the others do not go on")
        for x in publishers:
            x.end()
        self.check_kept(self.b.mqtt_port, publishers)

    @long_tier
    def test_a_crash_at_any_moment_of_the_change_is_mended(self):
        self.start_alone(self.a)
        self.keep(self.a.mqtt_port)
        publisher = Publisher("p", self.ports[:1])
        publisher.start()
        wait_until(lambda: len(publisher.acked) > 200, "nothing is published")
        publisher.end()
        self.a.kill()
        for delay in (0.01, 0.03, 0.06, 0.1, 0.15, 0.2, 0.3, 0.4, 0.6):
            self.a.start()
            time.sleep(delay)  # the moment of the crash
            self.a.kill()
        self.cluster.start(self.a, self.b, self.c)
        self.a.kill()
        self.check_kept(self.c.mqtt_port, [publisher])

    def test_only_one_node_brings_its_data(self):
        for x in (self.a, self.b):
            self.start_alone(x)
            self.end(x)
        self.refused(self.b, "Only the first node in cluster.nodes", "that is a",
                     "empty directory")
        self.start_alone(self.b)  # it has lost nothing
        self.end(self.b)
        self.edit(self.b, [self.b, self.a, self.c])  # against all advice
        self.cluster.start(self.a, self.b)
        wait_until(lambda: "two different clusters" in
                   self.a.log() + self.b.log(),
                   "nobody notices")


class Running(Nodes):
    """Three nodes under load."""

    def setUp(self):
        super().setUp()
        self.cluster.start(self.a, self.b, self.c)
        self.keep(self.a.mqtt_port)
        self.publisher = Publisher("p", self.ports[:3])
        self.publisher.start()
        wait_until(lambda: len(self.publisher.acked) > 200,
                   "nothing is published")


class Replacement(Running):
    @long_tier
    def test_a_node_whose_disk_is_lost_comes_back_by_itself(self):
        for lost, next_one in ((self.b, self.c), (self.a, self.b)):
            lost.kill()
            shutil.rmtree(lost.data_dir)
            self.cluster.start(lost)
            before = len(self.publisher.acked)
            next_one.kill()  # the replaced one counts again
            wait_until(lambda n=before: len(self.publisher.acked) > n + 50,
                       "two nodes do not go on")
            self.cluster.start(next_one)
        self.publisher.end()
        self.check_kept(self.a.mqtt_port, [self.publisher])

    def test_an_old_copy_of_a_directory_is_never_believed(self):
        data = self.c.data_dir
        self.end(self.c)
        shutil.copytree(data, data.parent / "copy")
        self.cluster.start(self.c)
        self.end(self.c)
        self.cluster.start(self.c)
        self.end(self.c)
        shutil.rmtree(data)
        shutil.copytree(data.parent / "copy", data)
        self.refused(self.c, "an old copy of its data directory",
                     "empty data directory")
        shutil.rmtree(data)
        self.cluster.start(self.c)
        self.publisher.end()
        self.check_kept(self.c.mqtt_port, [self.publisher])


class Members(Running):
    # With a fourth node, replicas move one at a time.
    configuration = "[shards]\ncount = 4\n"

    def test_a_node_joins_and_another_one_leaves(self):
        answer = self.ctl(self.a, "cluster", "join", 3, "d", "127.0.0.1:1")
        self.assertEqual(answer.returncode, 1)
        self.assertIn("node c has the number 3", answer.stderr)
        answer = self.ctl(self.a, "cluster", "join", 4, "d", "nowhere")
        self.assertEqual(answer.returncode, 2)
        self.assertIn("does not describe a node", answer.stderr)
        self.edit(self.d, [self.a, self.b, self.c, self.d])
        self.d.start()
        wait_until(lambda: "troupe ctl cluster join" in self.d.log(),
                   "a stranger is not told what to do")
        self.asked(self.b, "cluster", "join", 4, "d", self.d.address)
        self.d.wait_until_ready()
        answer = self.ctl(self.a, "cluster", "remove", "x")
        self.assertEqual(answer.returncode, 1)
        self.assertIn("its nodes are a, b, c, d", answer.stderr)
        # The command waits for only 20 s, and the removal goes on without it.
        eventually(lambda: "is removed" in self.ctl(self.b, "cluster", "remove", "a").stdout,
                   self.b.log)
        wait_until(lambda: not self.a.runs(), "a goes on")
        self.assertIn("was removed from cluster", self.a.log())
        self.publisher.ports = self.ports[1:]
        self.refused(self.a, "was removed from cluster")
        before = len(self.publisher.acked)
        self.b.kill()
        wait_until(lambda: len(self.publisher.acked) > before + 50,
                   "c and d do not go on")
        answer = self.ctl(self.c, "cluster", "remove", "d")
        self.assertEqual(answer.returncode, 1)
        self.assertIn("there would be no majority", answer.stderr)
        self.publisher.end()
        self.check_kept(self.d.mqtt_port, [self.publisher])

    def test_a_node_joins_and_leaves_over_http(self):
        self.publisher.end()
        key = self.asked(self.a, "api-key", "create", "k").strip()
        invite = f"/cluster/d/invite?address={self.d.address}"
        with Api(self.a, key) as api:
            api.put("/cluster/d/invite", None, 400)
            self.assertIn("node c has the number 3",
                          api.put(invite + "&number=3", None, 400)["message"])
            api.put(invite)
        self.edit(self.d, self.nodes)
        self.cluster.start(self.d)
        with Api(self.a, key) as api:
            self.assertEqual(list("abcd"), [
                x["core_node"] for x in api.get("/cluster/topology")])
            api.delete("/cluster/x/force_leave", 404)
            self.assertIn(api.ask("DELETE", "/cluster/b/force_leave")[0], (202, 204))
            wait_until(lambda: api.get("/cluster")["nodes"] == list("acd"), "b stays")

    def leaders(self):
        return {x["leader"] for x in self.status(self.a)["shards"]}

    @long_tier
    def test_a_node_hands_over_before_it_is_stopped(self):
        answer = self.ctl(self.a, "cluster", "transfer", "x")
        self.assertEqual(answer.returncode, 1)
        self.assertIn("there is no node x", answer.stderr)
        wait_until(lambda: "b" in self.leaders(), "b leads nothing")
        self.assertIn("it can be stopped",
                      self.asked(self.a, "cluster", "transfer", "b"))
        # Nobody gives it anything back. A decision against a transfer leaves no trace to wait
        # for, so this watches for longer than the 5 s after which leaders are balanced.
        end_of_watch = time.monotonic() + 7
        eventually(lambda: "b" in self.leaders() or time.monotonic() > end_of_watch)
        self.assertGreater(time.monotonic(), end_of_watch, "b leads again")
        self.assertNotIn("b", self.leaders())
        self.end(self.b)
        self.cluster.start(self.b)
        wait_until(lambda: "b" in self.leaders(),
                   "b leads nothing though it has started again")

    @long_tier
    def test_one_node_goes_on_when_the_others_are_lost(self):
        answer = self.ctl(self.a, "--config", self.a.configuration,
                          "cluster", "recover")
        self.assertEqual(answer.returncode, 1)
        self.assertIn("is used by process", answer.stderr)
        answer = self.ctl(self.a, "cluster", "recover")
        self.assertEqual(answer.returncode, 1)
        self.assertIn("pass its configuration file with --config", answer.stderr)
        self.publisher.end()
        with Client(self.a.port).connect("marker") as client:
            client.subscribe("count/p", 1)
            with Client(self.a.port).connect("writer") as writer:
                self.assertEqual(writer.publish_acked("count/p", b"marker"), 0)
            while client.take(1) != [("count/p", b"marker")]:
                pass
        # An operator's read waits until the node's replica has all earlier messages.
        self.assertEqual(self.ctl(self.a, "retained", "show", "count/p").returncode, 1)
        for x in (self.a, self.b, self.c):
            x.kill()
        words = ("--config", self.a.configuration, "cluster", "recover")
        answer = self.ctl(self.a, *words)
        self.assertEqual(answer.returncode, 1, answer.stderr)
        self.assertIn("Nothing was changed", answer.stdout)
        self.asked(self.a, *words, "--accept-loss")
        self.cluster.start(self.a)
        self.b.start()  # it was not lost after all
        wait_until(lambda: "cluster_superseded" in self.b.log(), "b is not refused")
        self.b.kill()
        shutil.rmtree(self.b.data_dir)
        self.asked(self.a, "cluster", "join", 2, "b", self.b.address)
        self.cluster.start(self.b)
        self.check_kept(self.b.mqtt_port, [self.publisher])


class WrongDirectory(Nodes):
    def test_recovery_makes_no_directory(self):
        words = ("--config", self.a.configuration, "cluster",
                 "recover", "--accept-loss")
        missing, empty = self.a.directory / "missing", self.a.directory / "empty"
        empty.mkdir()
        for at, why in ((missing, "No such file or directory"),
                        (empty, "is not a data directory")):
            answer = troupe("ctl", "--data-dir", at, *words)
            self.assertNotEqual(answer.returncode, 0)
            self.assertIn(f"{at} ", answer.stderr)
            self.assertIn(why, answer.stderr)
        self.assertFalse(missing.exists())
        self.assertEqual([], list(empty.iterdir()))


if __name__ == "__main__":
    unittest.main(verbosity=2)

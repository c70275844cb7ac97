#!/usr/bin/env python3
"""Nodes that come, go, and come back with less than they had.

usage: grow_test.py [TEST...]
"""

import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

HERE = pathlib.Path(__file__).parent
ROOT = HERE.parent.parent
sys.path[:0] = [str(HERE.parent / "server"), str(ROOT / "scripts")]
import cluster  # noqa: E402
from api import Api  # noqa: E402
from broker import PATIENCE, Client, troupe, wait_until  # noqa: E402
from cluster_test import Publisher  # noqa: E402

ALONE = ("--set", "cluster.enable=false")


class Nodes(unittest.TestCase):
    """Up to four nodes, none of which is started."""

    listed = 3  # of them are in `cluster.nodes`

    def setUp(self):
        home = tempfile.TemporaryDirectory(prefix="troupe-grow-")
        self.addCleanup(home.cleanup)
        at = pathlib.Path(home.name) / "cluster"
        self.nodes = cluster.create(at, 4)
        cluster.prepare(at, self.nodes)
        self.processes = {}  # the last one of each node, by its name
        self.addCleanup(self.kill_all)
        for x in self.nodes[:self.listed]:
            self.edit(x, self.nodes[:self.listed])
        self.a, self.b, self.c, self.d = self.nodes
        self.ports = [x.mqtt_port for x in self.nodes]

    def kill_all(self):
        for x in self.processes.values():
            x.kill()
        for x in self.processes.values():
            x.wait()

    @staticmethod
    def edit(node, known):
        """Has it know these nodes, in that order."""
        file = node.folder / "troupe.toml"
        names = "abcd"
        listed = json.dumps([f"{names.index(x.name) + 1} {x.name} "
                             f"127.0.0.1:{x.cluster_port}" for x in known])
        lines = [f"nodes = {listed}" if x.startswith("nodes = ") else x
                 for x in file.read_text().split("\n")]
        file.write_text("\n".join(lines))

    def start(self, *nodes, words=(), waits=True):
        for x in nodes:
            with open(x.folder / "out", "wb") as out, \
                    open(x.folder / "log", "ab") as log:
                self.processes[x.name] = subprocess.Popen(
                    [cluster.PROGRAM, "serve", "--config",
                     str(x.folder / "troupe.toml"), *words],
                    stdin=subprocess.DEVNULL, stdout=out, stderr=log)
        if waits:
            for x in nodes:
                cluster.wait(lambda x=x: self.is_ready(x),
                             f"node {x.name} is not ready")

    def is_ready(self, node):
        code = self.processes[node.name].poll()
        self.assertIsNone(code, f"node {node.name} has ended with code {code}:"
                          f"\n{self.log_of(node)[-2000:]}")
        return "ready\n" in (node.folder / "out").read_text()

    def runs(self, node):
        return self.processes[node.name].poll() is None

    def end(self, node):
        self.processes[node.name].terminate()
        self.assertEqual(self.processes[node.name].wait(PATIENCE), 0,
                         self.log_of(node)[-2000:])

    def kill(self, node):
        """As a crash would: it has to be running."""
        self.assertTrue(self.runs(node), self.log_of(node)[-2000:])
        self.processes[node.name].kill()
        self.processes[node.name].wait()

    @staticmethod
    def log_of(node):
        return (node.folder / "log").read_text()

    def refused(self, node, *parts, words=()):
        """It ends by itself, and says these."""
        self.start(node, words=words, waits=False)
        wait_until(lambda: not self.runs(node), f"{node.name} goes on")
        for x in parts:
            self.assertIn(x, self.log_of(node))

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
        self.start(self.a, words=ALONE)
        self.keep(self.a.mqtt_port)
        publishers = [Publisher(f"p{i}", self.ports[:1]) for i in range(3)]
        for x in publishers:
            x.start()
        time.sleep(1)
        self.kill(self.a)
        self.start(self.a)
        for x in publishers:
            x.ports = self.ports[:3]
        self.start(self.b, self.c)
        time.sleep(1)
        before = [len(x.acked) for x in publishers]
        self.kill(self.a)  # the others have it all
        wait_until(lambda: all(len(x.acked) > n + 20
                               for x, n in zip(publishers, before)),
                   "the others do not go on")
        for x in publishers:
            x.end()
        self.check_kept(self.b.mqtt_port, publishers)

    def test_a_crash_at_any_moment_of_the_change_is_mended(self):
        self.start(self.a, words=ALONE)
        self.keep(self.a.mqtt_port)
        publisher = Publisher("p", self.ports[:1])
        publisher.start()
        wait_until(lambda: len(publisher.acked) > 200, "nothing is published")
        publisher.end()
        self.kill(self.a)
        for delay in (0.01, 0.03, 0.06, 0.1, 0.15, 0.2, 0.3, 0.4, 0.6):
            self.start(self.a, waits=False)
            time.sleep(delay)
            self.kill(self.a)
        self.start(self.a, self.b, self.c)
        self.kill(self.a)
        self.check_kept(self.c.mqtt_port, [publisher])

    def test_only_one_node_brings_its_data(self):
        for x in (self.a, self.b):
            self.start(x, words=ALONE)
            self.end(x)
        self.refused(self.b, "Only the first one of cluster.nodes", "that is a",
                     "empty directory")
        self.start(self.b, words=ALONE)  # it has lost nothing
        self.end(self.b)
        self.edit(self.b, [self.b, self.a, self.c])  # against all advice
        self.start(self.a, self.b)
        wait_until(lambda: "two clusters that began apart" in
                   self.log_of(self.a) + self.log_of(self.b),
                   "nobody notices")


class Running(Nodes):
    """Three nodes under load."""

    def setUp(self):
        super().setUp()
        self.start(self.a, self.b, self.c)
        self.keep(self.a.mqtt_port)
        self.publisher = Publisher("p", self.ports[:3])
        self.publisher.start()
        wait_until(lambda: len(self.publisher.acked) > 200,
                   "nothing is published")


class Replacement(Running):
    def test_a_node_whose_disk_is_lost_comes_back_by_itself(self):
        for lost, next_one in ((self.b, self.c), (self.a, self.b)):
            self.kill(lost)
            shutil.rmtree(lost.data_dir)
            self.start(lost)
            before = len(self.publisher.acked)
            self.kill(next_one)  # the replaced one counts again
            wait_until(lambda n=before: len(self.publisher.acked) > n + 50,
                       "two nodes do not go on")
            self.start(next_one)
        self.publisher.end()
        self.check_kept(self.a.mqtt_port, [self.publisher])

    def test_an_old_copy_of_a_directory_is_never_believed(self):
        data = pathlib.Path(self.c.data_dir)
        self.end(self.c)
        shutil.copytree(data, data.parent / "copy")
        self.start(self.c)
        self.end(self.c)
        self.start(self.c)
        self.end(self.c)
        shutil.rmtree(data)
        shutil.copytree(data.parent / "copy", data)
        self.refused(self.c, "an old copy of its data directory",
                     "empty data directory")
        shutil.rmtree(data)
        self.start(self.c)
        self.publisher.end()
        self.check_kept(self.c.mqtt_port, [self.publisher])


class Members(Running):
    def test_a_node_joins_and_another_one_leaves(self):
        answer = self.ctl(self.a, "cluster", "join", 3, "d", "127.0.0.1:1")
        self.assertEqual(answer.returncode, 1)
        self.assertIn("node c has the number 3", answer.stderr)
        answer = self.ctl(self.a, "cluster", "join", 4, "d", "nowhere")
        self.assertEqual(answer.returncode, 2)
        self.assertIn("is no node", answer.stderr)
        self.edit(self.d, [self.a, self.b, self.c, self.d])
        self.start(self.d, waits=False)
        wait_until(lambda: "troupe ctl cluster join" in self.log_of(self.d),
                   "a stranger is not told what to do")
        self.asked(self.b, "cluster", "join", 4, "d",
                   f"127.0.0.1:{self.d.cluster_port}")
        wait_until(lambda: self.is_ready(self.d), "it is not ready")
        answer = self.ctl(self.a, "cluster", "remove", "x")
        self.assertEqual(answer.returncode, 1)
        self.assertIn("its nodes are a, b, c, d", answer.stderr)
        self.assertIn("is removed", self.asked(self.b, "cluster", "remove", "a"))
        wait_until(lambda: not self.runs(self.a), "a goes on")
        self.assertIn("was removed from cluster", self.log_of(self.a))
        self.publisher.ports = self.ports[1:]
        self.refused(self.a, "was removed from cluster")
        before = len(self.publisher.acked)
        self.kill(self.b)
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
        invite = f"/cluster/d/invite?address=127.0.0.1:{self.d.cluster_port}"
        with Api(self.a, key) as api:
            api.put("/cluster/d/invite", None, 400)
            self.assertIn("node c has the number 3",
                          api.put(invite + "&number=3", None, 400)["message"])
            api.put(invite)
        self.edit(self.d, self.nodes)
        self.start(self.d)
        with Api(self.a, key) as api:
            self.assertEqual(list("abcd"), [
                x["core_node"] for x in api.get("/cluster/topology")])
            api.delete("/cluster/x/force_leave", 404)
            self.assertIn(api.ask("DELETE", "/cluster/b/force_leave")[0], (202, 204))
            wait_until(lambda: api.get("/cluster")["nodes"] == list("acd"), "b stays")

    def leaders(self):
        return {x["leader"] for x in self.status(self.a)["shards"]}

    def test_a_node_hands_over_before_it_is_stopped(self):
        answer = self.ctl(self.a, "cluster", "transfer", "x")
        self.assertEqual(answer.returncode, 1)
        self.assertIn("there is no node x", answer.stderr)
        wait_until(lambda: "b" in self.leaders(), "b leads nothing")
        self.assertIn("it can be stopped",
                      self.asked(self.a, "cluster", "transfer", "b"))
        self.assertNotIn("b", self.leaders())
        time.sleep(7)  # nobody gives it anything back
        self.assertNotIn("b", self.leaders())
        self.end(self.b)
        self.start(self.b)
        wait_until(lambda: "b" in self.leaders(),
                   "b leads nothing though it has started again")

    def test_one_node_goes_on_when_the_others_are_lost(self):
        answer = self.ctl(self.a, "--config", self.a.folder / "troupe.toml",
                          "cluster", "recover")
        self.assertEqual(answer.returncode, 1)
        self.assertIn("is used by process", answer.stderr)
        answer = self.ctl(self.a, "cluster", "recover")
        self.assertEqual(answer.returncode, 1)
        self.assertIn("name its configuration with --config", answer.stderr)
        self.publisher.end()
        time.sleep(1)
        for x in (self.a, self.b, self.c):
            self.kill(x)
        words = ("--config", self.a.folder / "troupe.toml", "cluster", "recover")
        answer = self.ctl(self.a, *words)
        self.assertEqual(answer.returncode, 1, answer.stderr)
        self.assertIn("Nothing was changed", answer.stdout)
        self.asked(self.a, *words, "--accept-loss")
        self.start(self.a)
        self.start(self.b, waits=False)  # it was not lost after all
        wait_until(lambda: "two clusters that began apart" in
                   self.log_of(self.b), "b is not refused")
        self.kill(self.b)
        shutil.rmtree(self.b.data_dir)
        self.asked(self.a, "cluster", "join", 2, "b",
                   f"127.0.0.1:{self.b.cluster_port}")
        self.start(self.b)
        self.check_kept(self.b.mqtt_port, [self.publisher])


class WrongDirectory(Nodes):
    def test_recovery_makes_no_directory(self):
        words = ("--config", self.a.folder / "troupe.toml", "cluster",
                 "recover", "--accept-loss")
        missing, empty = self.a.folder / "missing", self.a.folder / "empty"
        empty.mkdir()
        for at, why in ((missing, "No such file or directory"),
                        (empty, "is no data directory")):
            answer = troupe("ctl", "--data-dir", at, *words)
            self.assertNotEqual(answer.returncode, 0)
            self.assertIn(f"{at} ", answer.stderr)
            self.assertIn(why, answer.stderr)
        self.assertFalse(missing.exists())
        self.assertEqual([], list(empty.iterdir()))


if __name__ == "__main__":
    unittest.main(verbosity=2)

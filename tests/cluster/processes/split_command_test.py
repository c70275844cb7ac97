#!/usr/bin/env python3
"""The command, the routes, the refusals and the alarm of a split."""

import os
import pathlib
import pty
import shutil
import subprocess
import tempfile
import unittest

from tests.support.api import Api, administrator, log_in
from tests.support.audit import entries
from tests.support.broker import PROGRAM, Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.disk_faults import NEARLY_FULL_BYTES, DiskFaults
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, eventually


def state_of(node):
    shown = node.ask("cluster", "split")
    return shown["state"], shown["shards"], shown["topic_keys"]


class Case(unittest.TestCase):
    def refused(self, node, code, text, *words):
        answer = node.ctl("cluster", "split", *words)
        self.assertEqual(code, answer.returncode, answer.stdout + answer.stderr)
        self.assertIn(text, answer.stderr)

    def preview(self, node, *words, typed=None):
        """Runs the command at a terminal if something is typed."""
        keyboard, terminal = pty.openpty()
        for descriptor in (keyboard, terminal):
            self.addCleanup(os.close, descriptor)
        os.write(keyboard, typed or b"")
        return subprocess.run(
            [PROGRAM, "ctl", "--data-dir", node.data_dir, "cluster", "split", *words], text=True,
            stdin=terminal if typed else subprocess.DEVNULL, capture_output=True, timeout=PATIENCE)


class SingleNode(Case):
    def test_the_command_previews_asks_and_splits_once(self):
        node = self.enterContext(Broker("shards.count=1", "shards.topic_keys=old/+", http=True))
        words = ("4", "--topic-key", "cmd/+", "--topic-key", "a,b/+")
        self.assertIn("4 shards with the topic keys old/+", self.preview(node, "4").stdout)
        shown = self.preview(node, *words).stdout
        for part in ("cmd/+ a,b/+", "cannot be undone", "topics without a common key", "--yes"):
            self.assertIn(part, shown)
        self.assertEqual(1, self.preview(node, *words, typed=b"\n").returncode)
        self.assertEqual(("unsplit", 1, ["old/+"]), state_of(node))

        done = self.preview(node, *words, typed=b"yes\n")
        self.assertEqual(0, done.returncode, done.stderr)
        self.assertEqual(("split", 4, ["cmd/+", "a,b/+"]), state_of(node))
        self.refused(node, 1, "was split into 4 shards", "8", "--yes")
        with Api(node, administrator(node)) as api:
            eventually(lambda: [x["status"] for x in entries(api)
                                if x["path"] == "cluster split"] == [400, 200])

        # The settings with which the data began do not keep the node from starting.
        node.end()
        with Broker("shards.count=1", "shards.topic_keys=old/+", data_dir=node.data_dir) as again:
            self.assertEqual(("split", 4, ["cmd/+", "a,b/+"]), state_of(again))
            self.assertIn("overrides shards.count and shards.topic_keys", again.log())
        with Broker("shards.count=8", data_dir=node.data_dir, wait=False) as other:
            self.assertEqual(5, eventually(other.process.poll, other.log))
            self.assertIn("was split into 4 shards", other.log())

    def test_only_an_administrator_splits_over_the_api_and_has_to_confirm(self):
        node = self.enterContext(Broker(http=True))
        api = self.enterContext(log_in(node))
        request = {"shards": 2, "topic_keys": ["cmd/+"]}
        with log_in(node, "guest", "viewer") as viewer:
            self.assertEqual("unsplit", viewer.get("/cluster/split")["state"])
            viewer.post("/cluster/split", {**request, "confirm": True}, 403)
        for change in ({}, {"confirm": False}, {"confirm": True, "shards": 1},
                       {"confirm": True, "shards": 65_538},
                       {"confirm": True, "topic_keys": ["cmd/#"]},
                       {"confirm": True, "topic_keys": "cmd/+"}):
            api.post("/cluster/split", {**request, **change}, 400)
        self.assertEqual(2, len(api.post("/cluster/split/preview", request)["loses_order"]))
        self.assertEqual(("unsplit", 1, []), state_of(node))
        api.post("/cluster/split", {**request, "confirm": True}, 202)
        eventually(lambda: state_of(node) == ("split", 2, ["cmd/+"]), node.log)
        api.post("/cluster/split/preview", request, 409)
        eventually(lambda: [x for x in entries(api) if x["path"] == "/cluster/split"
                            and x["status"] == 202 and "root" in x["who"]], lambda: entries(api))

    def test_each_refusal_gives_its_reason(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        disk = DiskFaults(folder / "faults")
        self.addCleanup(disk.close)
        node = self.enterContext(Broker("storage.flush_interval=100ms", env=disk.env))
        for text, words in (("choose 2 to 256", ("1",)), ("choose 2 to 256", ("257",)),
                            ("not a number of shards", ("many",)), ("name the number", ()),
                            ('the pattern "cmd/#"', ("4", "--topic-key", "cmd/#"))):
            self.refused(node, 2, text, *words, "--yes")
        disk.report_free(NEARLY_FULL_BYTES)
        eventually(lambda: "storage.low_space" in self.preview(node, "4").stderr)
        self.refused(node, 1, "of disk space", "4", "--yes")
        self.assertEqual(("unsplit", 1, []), state_of(node))
        for text, *settings in (("the data has 2 shards", "shards.count=2"),
                                ("keeps no data", "storage.enable=false")):
            with Broker(*settings) as other:
                self.refused(other, 1, text, "4", "--yes")

    def test_a_busy_shard_raises_an_alarm_until_it_is_split(self):
        node = self.enterContext(Broker("node.reactors=2", "alarms.shard_busy=0",
                                        "alarms.shard_busy_for=1s"))
        client = self.enterContext(Client(node.port)).connect("sensor")

        def is_advised():
            for number in range(100):
                client.publish_acked(f"state/{number}", b"x", retain=True)
            return any(x["name"] == "shard_busy" for x in node.ask("alarms"))

        eventually(is_advised)
        self.assertEqual("unsplit", state_of(node)[0])
        node.ask("cluster", "split", "2", "--yes")
        eventually(lambda: not is_advised())


class ThreeNodes(Case):
    def setUp(self):
        self.cluster = self.enterContext(
            Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "shards.count=1", edges=1))
        self.addCleanup(lambda: [x.kill() for x in filter(Node.runs, self.cluster.nodes)])

    def split(self, node):
        """A loaded machine can make a node look absent for a moment."""
        eventually(lambda: node.ctl("cluster", "split", "4", "--topic-key", "cmd/+", "--yes")
                   .returncode == 0, lambda: self.preview(node, "4").stderr)

    def test_it_needs_every_node_and_later_nodes_take_its_shards(self):
        a, b, c, edge = self.cluster.nodes
        c.kill()
        self.refused(a, 1, "node c is missing", "4", "--yes")
        self.cluster.start(c)
        self.split(edge)
        self.assertEqual(4, len(self.cluster.wait_until_placed()))
        self.cluster.add()  # The leader has seen one shard, and now moves the replicas of four.
        self.assertIn("e", set().union(*self.cluster.wait_until_placed().values()))
        for node in (b, edge):
            node.kill()
            shutil.rmtree(node.data_dir)
            self.cluster.start(node)
        self.assertEqual([("split", 4, ["cmd/+"])] * 5, [state_of(x) for x in self.cluster.nodes])

    @long_tier
    def test_the_status_shows_the_split_until_the_node_has_divided_its_data(self):
        leader = self.cluster.node(eventually(self.cluster.leaders)[0])
        slow = next(x for x in self.cluster.storing if x is not leader)
        disk = DiskFaults(slow.directory / "faults")
        self.addCleanup(disk.close)
        slow.restart(disk.env)
        eventually(lambda: self.preview(leader, "4").returncode == 0)
        disk.hang()
        self.split(leader)
        eventually(lambda: "! acknowledgements pause for the split into 4 shards"
                   in slow.ctl("cluster", "status").stdout, slow.log)
        disk.heal()
        eventually(lambda: state_of(slow)[0] == "split", slow.log)
        self.assertNotIn("the split into", slow.ctl("cluster", "status").stdout)


if __name__ == "__main__":
    unittest.main(verbosity=2)

#!/usr/bin/env python3
"""Three real processes that serve as one broker, as `./dev cluster` starts them.

usage: cluster_test.py [TEST...]
"""

import contextlib
import pathlib
import shutil
import tempfile
import unittest

from tests.cluster.processes.cluster_case import ClusterCase
from tests.cluster.processes.counting import Publisher, wait_for_acks
from tests.support.broker import troupe
from tests.support.client import Client
from tests.support.waiting import PATIENCE


class ThreeProcesses(ClusterCase):
    def test_a_message_from_each_node_reaches_all(self):
        with contextlib.ExitStack() as stack:
            def client(port, name):
                return stack.enter_context(Client(port)).connect(name)
            readers = [client(port, f"reader{i}")
                       for i, port in enumerate(self.ports)]
            for x in readers:
                x.subscribe("plant/#", 1)
            for i, port in enumerate(self.ports):
                code = client(port, f"writer{i}").publish_acked(
                    f"plant/{i}", b"%d" % i)
                self.assertEqual(code, 0)
            for x in readers:
                self.assertEqual(sorted(x.take(3)),
                                 [(f"plant/{i}", b"%d" % i) for i in range(3)])

    def test_a_session_is_found_on_another_node(self):
        with Client(self.ports[0]) as client:
            client.connect("mover", clean=False, expiry=600)
            client.subscribe("mail/mover", 1)
        with Client(self.ports[1]) as other:
            other.connect("sender")
            self.assertEqual(other.publish_acked("mail/mover", b"kept"), 0)
        with Client(self.ports[2]) as client:
            client.connect("mover", clean=False, expiry=600)
            self.assertTrue(client.session_present)
            self.assertEqual(client.take(1), [("mail/mover", b"kept")])

    def test_nothing_acknowledged_is_lost_when_each_node_is_killed(self):
        with Client(self.ports[0]) as client:
            client.connect("keeper", clean=False, expiry=3600)
            client.subscribe("count/#", 1)
        publishers = [Publisher(f"p{i}", self.ports[i:] + self.ports[:i])
                      for i in range(3)]
        for x in publishers:
            x.start()
        for node in self.nodes:
            wait_for_acks(publishers, 100)
            node.kill()
            wait_for_acks(publishers, 20, f"the others do not go on without {node.name}")
            node.restart()
        wait_for_acks(publishers, 100)
        for x in publishers:
            x.end()
        wanted = {payload for x in publishers for payload in x.acked}
        print(f"{len(wanted)} messages acknowledged; longest wait "
              f"{max(x.longest for x in publishers):.2f} s", flush=True)
        with Client(self.ports[1]) as client:
            client.connect("keeper", clean=False, expiry=3600)
            self.assertTrue(client.session_present)
            while wanted:
                wanted.discard(client.take(1)[0][1])

    def test_a_copied_directory_is_refused(self):
        node = self.nodes[2]
        data = node.data_dir
        node.kill()
        shutil.copytree(data, data.parent / "copy",
                        ignore=shutil.ignore_patterns("*.sock"))
        node.restart()
        answer = troupe(
            "serve", "--config", data.parent / "troupe.toml", "--data-dir",
            data.parent / "copy", "--set",
            "listeners.tcp.default.bind=127.0.0.1:0", "--set",
            "http.enable=false", "--set", "cluster.bind=127.0.0.1:0",
            timeout=PATIENCE)
        self.assertEqual(answer.returncode, 1, answer.stderr)
        self.assertIn("the broker exits immediately", answer.stderr)
        with Client(node.port) as client:
            client.connect("after")  # the node itself goes on


class Refusals(unittest.TestCase):
    """What a start says about a wrong configuration or directory."""

    def setUp(self):
        home = tempfile.TemporaryDirectory(prefix="troupe-cluster-")
        self.addCleanup(home.cleanup)
        self.home = pathlib.Path(home.name)
        made = troupe("certs", self.home, "--node", "a", "--client", "c")
        self.assertEqual(made.returncode, 0, made.stderr)

    def words(self, **changes):
        settings = {
            "node.name": "a", "cluster.enable": "true",
            "cluster.nodes": "1 a 127.0.0.1:1",
            "cluster.cacertfile": self.home / "ca.pem",
            "cluster.certfile": self.home / "a.pem",
            "cluster.keyfile": self.home / "a.key",
            "cluster.bind": "127.0.0.1:0", "http.enable": "false",
            "listeners.tcp.default.bind": "127.0.0.1:0",
            **{k.replace("__", "."): v for k, v in changes.items()}}
        return [w for k, v in settings.items() for w in ("--set", f"{k}={v}")]

    def refused(self, *parts, command=("config", "check"), **changes):
        answer = troupe(*command, *self.words(**changes))
        self.assertNotEqual(answer.returncode, 0)
        for x in parts:
            self.assertIn(x, answer.stderr)

    def test_a_sound_configuration_passes(self):
        answer = troupe("config", "check", *self.words())
        self.assertEqual(answer.returncode, 0, answer.stderr)

    def test_settings_name_what_is_wrong(self):
        self.refused("cluster.nodes", "is missing", cluster__nodes="")
        self.refused("cluster.nodes", "does not describe a node", cluster__nodes="a b:1")
        self.refused("same number, name or address",
                     cluster__nodes="1 a h:1,1 b h:2")
        self.refused("cluster.nodes", "name of this node",
                     cluster__nodes="1 b h:1")
        self.refused("cluster.number", "is not in cluster.nodes",
                     cluster__number=7)
        self.refused("cluster.certfile", "is missing", cluster__certfile="")
        self.refused("storage.enable", storage__enable="false")

    def test_a_client_s_certificate_is_none_for_a_node(self):
        self.refused("c.pem", cluster__certfile=self.home / "c.pem",
                     cluster__keyfile=self.home / "c.key")

    def test_data_of_a_node_that_was_alone(self):
        data = self.home / "data"
        (data / "log.db").mkdir(parents=True)
        (data / "format").write_text("troupe-data 1\nshards 16\n")
        self.refused("data of a single node", "cluster.enable = false", "put a first",
                     command=("serve", "--data-dir", data),
                     cluster__nodes="2 b 127.0.0.1:2,1 a 127.0.0.1:1")


if __name__ == "__main__":
    unittest.main(verbosity=2)

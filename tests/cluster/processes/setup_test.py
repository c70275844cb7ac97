#!/usr/bin/env python3
"""Nodes run from the unchanged folders of `troupe setup`, after these were moved."""

import collections
import pathlib
import re
import shlex
import shutil
import socket
import subprocess
import tempfile
import unittest

from scripts.free_ports import are_free, free_port, reserve
from tests.cli.import_case import Probe, emqx4_export
from tests.cli.import_users_test import row, user
from tests.support.broker import PROGRAM, Broker, _die_with_parent, troupe
from tests.support.client import Client
from tests.support.packets import PUBACK, publish_packet
from tests.support.tiers import long_tier
from tests.support.waiting import eventually, wait_until


def first_of_free_ports(count):
    while True:
        first = free_port()
        rest = range(first + 1, first + count)
        if all(map(reserve, rest)) and are_free(rest):
            return first


def has_ipv6():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


class FolderNode(Broker):
    """Started with nothing but its configuration file."""

    def __init__(self, folder, working_directory):
        self.directory, self.working_directory = folder, working_directory
        self.out, self.err = folder / "out", folder / "err"
        with open(self.out, "wb") as out, open(self.err, "wb") as err:
            self.process = subprocess.Popen(
                [PROGRAM, "serve", "--config", folder / "troupe.toml"], cwd=working_directory,
                stdin=subprocess.DEVNULL, stdout=out, stderr=err, preexec_fn=_die_with_parent)

    def ctl(self, *words):
        return troupe("ctl", "--config", self.directory / "troupe.toml", *words)


class Setup(unittest.TestCase):
    def setUp(self):
        home = tempfile.TemporaryDirectory(prefix="troupe-setup-")
        self.addCleanup(home.cleanup)
        self.home = pathlib.Path(home.name)
        self.plant = self.home / "plant"
        self.ports = ("--mqtt-port", first_of_free_ports(6), "--http-port", first_of_free_ports(6))

    def setup(self, command, *words):
        answer = troupe("setup", command, self.plant, *words)
        self.assertEqual(0, answer.returncode, answer.stderr)
        return answer.stdout

    def start(self, *names):
        nodes = []
        for name in names:
            folder = (self.plant / name).rename(self.home / f"machine {name}")
            nodes.append(FolderNode(folder, folder if name == "b" else "/"))
            self.addCleanup(nodes[-1].close)
        for node in nodes:
            node.wait_until_ready()
        return nodes

    def wait_for_status(self, node, text):
        eventually(lambda: text in node.ctl("cluster", "status").stdout,
                   lambda: node.ctl("cluster", "status").stdout + node.log())

    def check_delivery(self, source, target):
        with Client(target.port) as subscriber, Client(source.port) as publisher:
            subscriber.connect("subscriber").subscribe("orders/4", options=1, code=1)
            self.assertEqual(0, publisher.connect("publisher").publish_acked("orders/4", b"tea"))
            self.assertEqual([("orders/4", b"tea")], subscriber.take(1))

    def reload_with(self, node, folder, *files):
        for name in files:
            shutil.copy(self.plant / folder / name, node.directory)
        answer = node.ctl("reload")
        self.assertEqual(0, answer.returncode, answer.stdout + answer.stderr)

    def test_three_folders_become_a_cluster_that_grows_later(self):
        third = "[::1]" if has_ipv6() else "127.0.0.1"
        self.setup("create", f"a=127.0.0.1:{free_port()}", f"b=localhost:{free_port()}",
                   f"c={third}:{free_port()}", "--edge", "door", *self.ports)
        a, b, c, door = self.start("a", "b", "c", "door")
        self.wait_for_status(a, "every shard has a leader and a majority")
        self.check_delivery(b, c)
        self.check_delivery(door, a)
        self.assertTrue((a.directory / "data/troupe.lock").exists())

        printed = self.setup("add", f"d={third}:{free_port()}", "--edge", "gate", *self.ports)
        join, = re.findall(r"^  troupe ctl --config \S+ (.*)$", printed, re.M)
        joined = b.ctl_with_retries(*shlex.split(join))
        self.assertEqual(0, joined.returncode, joined.stderr)
        d, gate = self.start("d", "gate")
        self.check_delivery(d, a)
        self.check_delivery(c, gate)
        self.assertEqual(
            {**dict.fromkeys("abcd", "storage"), "door": "edge", "gate": "edge"},
            {x["node"]: x["role"] for x in a.ask("cluster", "status")["nodes"]})

    def check_doors_end_up_locked(self, layout, *options):
        self.setup("create", *(f"{x}=127.0.0.1:{free_port()}" for x in "abcde"), *self.ports,
                   *options)
        a, *_, e = self.start(*"abcde")
        self.wait_for_status(a, "every shard has a leader and a majority")
        shown = e.ask("cluster", "split")
        with Client(e.port) as doors, Client(a.port) as backend:
            doors.connect("doors", clean=False, expiry=60).subscribe("cmd/#", 1)
            backend.connect("backend")
            for door in range(200):
                backend.send_data(b"".join(
                    publish_packet(5, f"cmd/{door}/{order}", b"", 1, identifier=number)
                    for number, order in enumerate(("unlock", "lock"), 1)))
                for _ in range(2):
                    backend.expect(PUBACK)
            states = dict(topic.split("/")[1:] for topic, _ in doors.take(400))
        self.assertEqual({"lock": 200}, collections.Counter(states.values()))
        self.assertEqual(layout, (shown["shards"], shown["topic_keys"]))

    @long_tier
    def test_five_nodes_keep_the_order_across_topics(self):
        self.check_doors_end_up_locked((1, []))

    @long_tier
    def test_five_nodes_get_the_shards_and_keys_that_create_names(self):
        self.check_doors_end_up_locked((4, ["cmd/+"]), "--shards", "4", "--topic-key", "cmd/+")

    def test_folders_with_an_import_of_emqx_4_become_a_cluster(self):
        self.setup("create", *(f"{x}=127.0.0.1:{free_port()}" for x in "abc"), *self.ports)
        (self.home / "export.json").write_text(emqx4_export(
            auth_mnesia=[user("atm")], acl_mnesia=[row("atm", "up/#")],
            apps=[{"id": "shop", "secret": "a-long-secret", "name": "shop", "status": True,
                   "expired": "undefined"}]))
        for name in "abc":
            (self.home / "emqx.conf").write_text(
                "node.name = emqx@127.0.0.1\ncluster.name = emqxcl\nallow_anonymous = false\n"
                "acl_nomatch = deny\nauth.mnesia.password_hash = sha256\n"
                f"listener.tcp.external = 127.0.0.1:{free_port()}\n")
            subprocess.run([PROGRAM, "import", "emqx", "emqx.conf", "export.json", "--output",
                            f"plant/{name}", "--replace"],
                           cwd=self.home, check=True, stdout=subprocess.DEVNULL)
            self.assertNotIn("plant", (self.plant / name / "troupe.toml").read_text())
        nodes = self.start(*"abc")
        self.wait_for_status(nodes[0], "3 of 3 nodes; every")
        for node in nodes:
            with Probe(node.port) as device:
                self.assertTrue(device.logs_in("atm", "atm", "right"))
                self.assertEqual([True, False], [device.may_publish(x) for x in ("up/1", "down")])

    @long_tier
    def test_a_revoked_node_returns_with_a_renewed_certificate(self):
        self.setup("create", *(f"{x}=127.0.0.1:{free_port()}" for x in "abc"), *self.ports)
        a, b, c = self.start(*"abc")
        self.wait_for_status(a, "3 of 3 nodes; every")
        self.setup("revoke", "c")
        for node in (a, b):
            self.reload_with(node, "ca", "crl.pem")
            wait_until(lambda: "certificate revoked" in node.log(), node.log)
        self.setup("renew", "c")
        self.reload_with(c, "c.renewed", "node.key", "node.pem", "crl.pem")
        self.wait_for_status(a, "3 of 3 nodes; every")
        self.wait_for_status(c, "3 of 3 nodes; every")
        self.check_delivery(a, c)


if __name__ == "__main__":
    unittest.main(verbosity=2)

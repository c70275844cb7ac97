#!/usr/bin/env python3
"""HAProxy before three nodes, as packaging/haproxy.cfg has it."""

import os
import pathlib
import signal
import tempfile
import time
import unittest

from tests.support.client import TlsClient
from tests.support.cluster import TOLERATE_STALLS, Cluster
from tests.support.haproxy import Haproxy
from tests.support.tls_files import TlsFiles
from tests.support.waiting import PATIENCE


class Balancer(unittest.TestCase):
    def setUp(self):
        home = tempfile.TemporaryDirectory(prefix="troupe-balancer-")
        self.addCleanup(home.cleanup)
        self.home = pathlib.Path(home.name)
        self.files = TlsFiles(self.home)
        self.cluster = Cluster(
            *self.files.settings("ssl.balancer"),
            "listeners.ssl.balancer.proxy_protocol=true",
            "allow_anonymous=true", TOLERATE_STALLS, http=True)
        self.addCleanup(self.cluster.close)
        self.port = self.enterContext(Haproxy(self.cluster, "ssl:balancer")).port

    def client(self, name):
        made = TlsClient(self.port, self.files.ca)
        self.addCleanup(made.socket.close)
        return made.connect(name)

    def clients_of(self, node):
        """A row that names a node may be another one's."""
        name = "abc"[self.cluster.nodes.index(node)]
        return {x["clientid"]: x for x in node.ask("clients", "list")
                if x.get("node", name) == name}

    def test_clients_are_spread_and_known_by_their_addresses(self):
        clients = {f"c{i}": self.client(f"c{i}") for i in range(6)}
        on = [self.clients_of(x) for x in self.cluster.nodes]
        for each in on:
            self.assertTrue(each.keys() & clients.keys(), on)
        for each in on:
            for name in each.keys() & clients.keys():
                its = each[name]
                self.assertEqual(clients[name].name,
                                 f"{its['ip_address']}:{its['port']}")

    def test_a_node_that_hangs_is_left_out(self):
        clients = {f"c{i}": self.client(f"c{i}") for i in range(6)}
        node = self.cluster.nodes[0]
        there = clients.keys() & self.clients_of(node).keys()
        self.assertTrue(there)
        os.kill(node.pid, signal.SIGSTOP)
        self.addCleanup(os.kill, node.pid, signal.SIGCONT)
        begin = time.monotonic()
        for name in there:  # the balancer ends what it has with that node
            self.assertIsNone(clients[name].receive())
        self.assertLess(time.monotonic() - begin, PATIENCE / 2)
        for i in range(6):
            self.client(f"later{i}").ping()

    def test_a_node_that_is_killed_costs_no_connection_attempt(self):
        self.cluster.nodes[0].kill()
        for i in range(12):
            self.client(f"later{i}").ping()


if __name__ == "__main__":
    unittest.main(verbosity=2)

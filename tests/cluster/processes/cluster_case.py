"""A test case with three real nodes, which it names by their index."""

import json
import unittest
import urllib.error
import urllib.request

from tests.support.api import Api, administrator
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, Cluster
from tests.support.waiting import PATIENCE, eventually

SUMMARY = "3 of 3 nodes; every shard has a leader and a majority"


class ClusterCase(unittest.TestCase):
    settings = ()

    def setUp(self):
        self.cluster = self.enterContext(Cluster(TOLERATE_SLOW_DISKS, *self.settings, http=True))
        self.nodes = self.cluster.nodes
        self.ports = [x.port for x in self.nodes]
        eventually(lambda: self.ask(0, "cluster", "status")["summary"] == SUMMARY)

    def ctl(self, at, *words):
        return self.nodes[at].ctl(*words)

    def ask(self, at, *words, code=0):
        node = self.nodes[at]
        answer = (node.ctl_with_retries if code == 0 else node.ctl)(*words, "--json")
        self.assertEqual(answer.returncode, code, answer.stderr)
        return json.loads(answer.stdout)

    def client(self, at, name, **how):
        made = Client(self.ports[at]).connect(name, **how)
        self.addCleanup(made.socket.close)
        return made

    def page(self, at, path):
        url = f"http://127.0.0.1:{self.nodes[at].http_port}{path}"
        try:
            with urllib.request.urlopen(url, timeout=PATIENCE) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as e:
            return e.code, e.read().decode()

    def apis(self):
        """The HTTP API of each node, as soon as its replica has the new key."""
        key = administrator(self.nodes[0])
        apis = [self.enterContext(Api(x, key)) for x in self.nodes]
        for api in apis:
            eventually(lambda: api.ask("GET", "/clients")[0] == 200)
        return apis

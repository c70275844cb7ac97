"""The base class of the tests that break links between nodes."""

import unittest

from tests.support.client import Client
from tests.support.cluster import Cluster, Node
from tests.support.mesh_process import MeshProcess


def route_through(mesh: MeshProcess, nodes: list[Node]) -> None:
    """Rewrites the configuration files, so that the nodes reach each other through the proxies."""
    for node in nodes:
        mesh.listens(node.name, int(node.address.rpartition(":")[2]))
        text = node.configuration.read_text()
        for other in nodes:
            if other is not node:
                text = text.replace(f'{other.name} {other.address}"',
                                    f'{other.name} 127.0.0.1:{mesh.port(node.name, other.name)}"')
        node.configuration.write_text(text)


class BehindProxies(unittest.TestCase):
    """Three nodes, each of which reaches each other one through a proxy."""

    settings: tuple[str, ...] = ("cluster.node_timeout=60s",)

    def setUp(self) -> None:
        self.mesh = MeshProcess("abc")
        self.addCleanup(self.mesh.close)
        self.cluster = self.enterContext(Cluster(*self.settings, start=False))
        self.addCleanup(self.kill_all)
        self.a, self.b, self.c = self.nodes = self.cluster.nodes
        route_through(self.mesh, self.nodes)
        self.cluster.start()

    def address(self, source: Node, target: Node) -> str:
        return f"127.0.0.1:{self.mesh.port(source.name, target.name)}"

    def kill_all(self) -> None:
        for node in filter(Node.runs, self.nodes):
            node.kill()

    def reject(self, node: Node) -> None:
        """Resets the node's links and refuses new ones, as a firewall does."""
        for method in ("refuse", "reset"):
            for proxy in self.mesh.proxies_of(node.name):
                proxy.call(method)

    def allow(self, source: Node, target: Node) -> None:
        for proxy in self.mesh.proxies():
            if proxy.path == (source.name, target.name):
                proxy.call("start")

    def client(self, node: Node, name: str, **how: object) -> Client:
        client = self.enterContext(Client(node.mqtt_port))
        client.connect(name, **how)
        return client

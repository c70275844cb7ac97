"""The base class of the tests that hold a cluster with default settings to its promises.

With TROUPE_PREVIOUS_PROGRAM, that program founds the cluster. It is then upgraded node by node
and finalized before each case.
"""

import contextlib
import os
import signal
import unittest
from collections.abc import Iterator
from typing import Any

from tests.cluster.processes.proxied_case import route_through
from tests.support.client import Client
from tests.support.cluster import Cluster, Node
from tests.support.mesh_process import MeshProcess
from tests.support.versions import NEW, PREVIOUS_PROGRAM
from tests.support.waiting import eventually

#: Arguments of `PromiseCase.client` for a session that outlasts its connection by an hour.
DURABLE: dict[str, Any] = {"clean": False, "expiry": 3_600}


class PromiseCase(unittest.TestCase):
    """Each case gets the storing nodes `a`, `b` and `c` and the node `edge`, with HTTP."""

    #: Only what the case cannot do without, such as a listener or an ACL source.
    settings: tuple[str, ...] = ()
    #: Whether the nodes reach each other through the proxies of `mesh`.
    proxied = False

    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(*self.settings, edges=1, http=True, start=False))
        self.a, self.b, self.c, self.edge = self.nodes = self.cluster.nodes
        if self.proxied:
            self.mesh = MeshProcess([node.name for node in self.nodes])
            self.addCleanup(self.mesh.close)
            route_through(self.mesh, self.nodes)
        self.addCleanup(self.kill_all)
        self.prepare()
        for node in self.nodes:
            node.start(env=self.environment(node), program=PREVIOUS_PROGRAM)
        for node in self.nodes:
            node.wait_until_ready()
        self.cluster.wait_until_placed()
        if PREVIOUS_PROGRAM:
            self.upgrade()

    def prepare(self) -> None:
        """Runs before the first start. A subclass may change the nodes' files and settings."""

    def environment(self, node: Node) -> dict[str, str]:
        """Returns additional environment variables for the processes that `setUp` starts."""
        return {}

    def upgrade(self) -> None:
        for node in self.nodes:
            node.restart(self.environment(node))
            self.cluster.wait_until_placed()
        eventually(lambda: self.a.ctl("cluster", "finalize").returncode == 0,
                   lambda: self.a.ctl("cluster", "finalize").stderr)
        for node in self.nodes:
            eventually(lambda: node.ask("cluster", "version")["version"] == NEW, node.log)
        eventually(lambda: self.a.ask("cluster", "version")["state"] == "current", self.a.log)

    def kill_all(self) -> None:
        for node in filter(Node.runs, self.nodes):
            node.kill()

    def client(self, node: Node, name: str, version: int = 5, **how: Any) -> Client:
        """Connects a client that is closed with the case. `how` is for `Client.connect`."""
        client: Client = self.enterContext(Client(node.mqtt_port, version))
        client.connect(name, **how)
        return client

    @contextlib.contextmanager
    def paused(self, node: Node) -> Iterator[None]:
        """Stops the node's process. The kernel still accepts connections and data for it."""
        node.process.send_signal(signal.SIGSTOP)
        try:
            os.waitid(os.P_PID, node.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
            yield
        finally:
            node.process.send_signal(signal.SIGCONT)

    def cut(self, one: Node, other: Node) -> None:
        """Silently drops all data between two nodes until `heal`. It needs `proxied`."""
        for way in self.mesh.ways(one.name, other.name) + self.mesh.ways(other.name, one.name):
            way.call("swallow")

    def heal(self) -> None:
        for proxy in self.mesh.proxies():
            proxy.call("heal")

"""A cluster in which a test impairs the disk, the line or the clock of single nodes."""

import contextlib
import re
from typing import Any

from tests.support.cluster import Cluster, Node
from tests.support.disk_faults import NEARLY_FULL_BYTES, DiskFaults
from tests.support.frozen_clock import frozen
from tests.support.mesh_process import MeshProcess


class FaultyCluster(Cluster):
    """Takes the arguments of `Cluster`. Restart a node with `start`, which loads its faults.

    @param proxied  the names of the nodes for `set_line`; other links have no proxy
    """

    def __init__(self, *settings: str, proxied: str = "", start: bool = True, **more: Any) -> None:
        super().__init__(*settings, start=False, **more)
        self.proxied = proxied
        self.faults = {x.name: DiskFaults(x.directory / "faults") for x in self.nodes}
        self.mesh = MeshProcess([x.name for x in self.nodes])
        try:
            for node in self.nodes:
                self.route_through_proxies(node)
            if start:
                self.start()
        except BaseException:
            self.close()
            raise

    def route_through_proxies(self, node: Node) -> None:
        self.mesh.listens(node.name, int(node.address.rpartition(":")[2]))
        text = node.configuration.read_text()
        for peer in self.storing:
            if peer is not node and (node.name in self.proxied or peer.name in self.proxied):
                text = re.sub(rf"{re.escape(peer.address)}\b",
                              f"127.0.0.1:{self.mesh.port(node.name, peer.name)}", text)
        node.configuration.write_text(text)

    def start(self, *nodes: Node) -> None:
        for x in nodes or self.nodes:
            x.start(env=self.faults[x.name].env)
        for x in nodes or self.nodes:
            x.wait_until_ready()

    def set_line(self, node: Node, bits_a_second: float = 0, delay: float = 0) -> None:
        """All links of the node share this rate, and take `delay` seconds, in each direction.

        The defaults lift both limits.
        """
        assert node.name in self.proxied, f"node {node.name} is not among `proxied`"
        self.mesh.set_line(node.name, bits_a_second / 8, delay)

    def nearly_fill_disk(self, node: Node, free_bytes: int = NEARLY_FULL_BYTES) -> None:
        self.faults[node.name].report_free(free_bytes)

    def frozen(self, node: Node) -> contextlib.AbstractContextManager[None]:
        """Inside the `with` block, the node is paused and its monotonic clock stands still."""
        return frozen(node.pid, self.faults[node.name])

    def __enter__(self) -> "FaultyCluster":
        return self

    def close(self) -> None:
        try:
            for name in self.proxied:
                self.mesh.set_line(name)
            super().close()
        finally:
            self.mesh.close()
            for x in self.faults.values():
                x.close()

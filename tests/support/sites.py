"""A cluster with the active site east and the standby site west."""

import http.client
import json
import re
import time
from collections.abc import Sequence
from typing import Any

from tests.support.cluster import Cluster, Node
from tests.support.mesh_process import MeshProcess, Part
from tests.support.waiting import PATIENCE, eventually

Status = dict[str, Any]
#: A standby node with a smaller lag counts as current.
CURRENT_MS = 5_000


class Sites:
    """The nodes a, b and c are in east, and the next ones in west. All have HTTP.

    The constructor returns when west is current.

    @param standby  the number of nodes in west
    @param proxied  The sites reach each other through proxies, for `cut`, `heal` and `delay`.
    """

    def __init__(self, *settings: str, standby: int = 3, proxied: bool = False) -> None:
        self.mesh: MeshProcess | None = None
        self.cluster = Cluster(*settings, site="east", http=True)
        try:
            self.east = list(self.cluster.nodes)
            self.west = [self.cluster.add(site="west", start=False) for _ in range(standby)]
            for node in self.west:
                self.cluster.join(node)
            if proxied:
                self.mesh = MeshProcess([x.name for x in self.cluster.nodes])
                self.cluster.end()  # A node reads cluster.nodes only when it starts.
            for node in self.cluster.nodes:
                self.write_node_list(node)
            if proxied:
                self.cluster.start(*self.east)
            if self.west:
                self.cluster.start(*self.west)
                self.wait_until_current()
        except BaseException:
            self.close()
            raise

    def write_node_list(self, node: Node) -> None:
        def address_of(other: Node) -> str:
            if self.mesh is None or other.site == node.site:
                return other.address
            return f"127.0.0.1:{self.mesh.port(node.name, other.name)}"

        if self.mesh is not None:
            self.mesh.listens(node.name, int(node.address.rpartition(":")[2]))
        entries = json.dumps([f"{x.number} {x.name} {address_of(x)}" for x in self.cluster.storing])
        node.configuration.write_text(
            re.sub(r"(?m)^nodes = .*", f"nodes = {entries}", node.configuration.read_text()))

    def status(self, node: Node | None = None) -> Status:
        """The JSON of `site status`, which is empty while the node does not answer."""
        answer = (node or self.cluster.running_member()).ctl("--json", "site", "status")
        status: Status = json.loads(answer.stdout) if answer.returncode == 0 else {}
        return status

    def wait_until_current(self, node: Node | None = None) -> Status:
        """Waits until the node sees no switchover, and only current nodes in the standby site."""
        def current() -> Status:
            status = self.status(node)
            rows = [x for x in status.get("nodes", ())
                    if x["site"] == status["standby_site"] and x["role"] != "edge"]
            is_current = all(x["up"] and x["lag_ms"] is not None and x["lag_ms"] < CURRENT_MS
                             for x in rows)
            return status if rows and is_current and status["switch"] is None else {}

        return eventually(current, lambda: self.report(node))

    def wait_until_serving(self, nodes: Sequence[Node]) -> None:
        """Waits until exactly these nodes ask load balancers for clients."""
        eventually(lambda: all(self.is_open(x) == (x in nodes) for x in self.cluster.nodes),
                   self.report)

    def lose_east(self) -> Node:
        """Kills east once the only node of west has everything, and promotes that node."""
        assert len(self.west) == 1, "another node may have a newer copy: use Disaster.newest_of"
        node, called = self.west[0], time.monotonic()

        def has_everything() -> bool:
            asked = time.monotonic()
            return any(x["node"] == node.name and x["lag_ms"] is not None
                       and asked - x["lag_ms"] / 1000 > called
                       for x in self.status(node).get("nodes", ()))

        eventually(has_everything, self.report)
        for lost in self.east:
            lost.kill()
        eventually(lambda: not node.ctl("site", "promote", "--accept-loss").returncode, node.log)
        eventually(lambda: self.is_open(node), node.log)
        return node

    def report(self, node: Node | None = None) -> str:
        return f"{self.status(node)}\n{self.cluster.log()}"

    @staticmethod
    def readiness(node: Node) -> int:
        """The HTTP status of /ready, or 0 while the node does not answer."""
        port = node.port_of("http") if node.runs() else None
        if port is None:
            return 0
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)
        try:
            connection.request("GET", "/ready")
            return connection.getresponse().status
        except (OSError, http.client.HTTPException):
            return 0
        finally:
            connection.close()

    def is_open(self, node: Node) -> bool:
        return self.readiness(node) == 200

    def proxies(self) -> list[Part]:
        """Those between the sites."""
        assert self.mesh is not None, "this needs proxied=True"
        site_of = {x.name: x.site for x in self.east + self.west}
        return [x for x in self.mesh.proxies() if site_of[x.path[0]] != site_of[x.path[1]]]

    def cut(self) -> None:
        """Resets the links between the sites, and refuses new ones."""
        for method in ("refuse", "reset"):
            for proxy in self.proxies():
                proxy.call(method)

    def heal(self) -> None:
        for proxy in self.proxies():
            proxy.call("start")

    def delay(self, round_trip: float) -> None:
        """Sets the seconds of a round trip between the sites."""
        for proxy in self.proxies():
            for way in proxy.mesh.ways(proxy.path[0], proxy.path[1]):
                way.call("set_delay", round_trip / 2)

    def close(self) -> None:
        try:
            self.cluster.close()
        finally:
            if self.mesh is not None:
                self.mesh.close()

    def __enter__(self) -> "Sites":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

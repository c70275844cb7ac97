"""Real processes that are one broker, with the files that `./dev cluster` makes.

A test starts, kills and asks single nodes, or takes the whole cluster for one `Broker`:
`serving` gives either, as TROUPE_TEST_NODES says, so tests need not know.
"""

import asyncio
import itertools
import json
import os
import pathlib
import signal
import tempfile
import threading
from collections.abc import Callable, Sequence
from typing import Any

from scripts import cluster as local
from tests.support import placement
from tests.support.broker import CRASH_CODES, Broker
from tests.support.fault_proxy import FaultProxy
from tests.support.guards import require
from tests.support.waiting import PATIENCE, eventually

#: With this setting, the disk of a loaded machine raises no alarm and moves no leader.
TOLERATE_SLOW_DISKS = "cluster.slow_disk_threshold=1m"
#: With this setting, a node that stalls for some seconds keeps its lease and its clients.
#: It is for tests that do not wait until a killed node is declared dead.
TOLERATE_STALLS = "cluster.node_timeout=60s"


class Balancer(FaultProxy):
    """Each connection goes to the next node, so two clients that talk to each
    other are on different ones, and so is one that comes back."""

    def __init__(self, ports: list[int]) -> None:
        super().__init__()
        self.turns = itertools.cycle(ports)

    def next_target(self) -> tuple[str, int]:
        return "127.0.0.1", next(self.turns)


def lay_out(directory: pathlib.Path, count: int, edges: int = 0, zones: Sequence[str] = (),
            replicas: int | None = None, site: str = "") -> list[local.Node]:
    """Chooses names and ports, and writes certificates and configuration files."""
    require("cluster")
    layouts = local.create(directory, count, edges, zones, replicas, site)
    local.prepare(directory, layouts)
    return layouts


class Node(Broker):
    """A node with the same ports and directories in all its incarnations.

    The methods of `Broker` are about the latest process, and work once one was started.
    """

    def __init__(self, layout: local.Node, settings: Sequence[str], http: bool) -> None:
        self.name = layout.name
        self.number = layout.number
        self.zone = layout.zone
        self.site = layout.site
        self.is_edge = layout.is_edge
        self.directory = layout.folder
        self.data_dir = pathlib.Path(layout.data_dir)
        self.configuration = layout.folder / "troupe.toml"
        self.address = layout.address  # for the other nodes
        self.mqtt_port = layout.mqtt_port
        self.settings = [f"listeners.tcp.default.bind=127.0.0.1:{layout.mqtt_port}",
                         f"http.bind=127.0.0.1:{layout.http_port}", *settings]
        self.http = http
        self.started = False

    def start(self, *settings: str, env: dict[str, str] | None = None,
              program: str | None = None, before: Callable[[], None] | None = None) -> None:
        """Starts a process with a new log; `wait_until_ready` waits for it."""
        super().__init__(*self.settings, *settings, directory=self.directory,
                         data_dir=self.data_dir, http=self.http, env=env, wait=False,
                         words=("--config", str(self.configuration)), program=program,
                         before=before)
        self.started = True

    def runs(self) -> bool:
        return self.started and self.process.poll() is None

    def kill(self) -> None:
        """As a crash would: the node has to be running."""
        assert self.runs(), f"node {self.name} has ended:\n{self.log()[-2000:]}"
        self.end(signal.SIGKILL)

    def restart(self, env: dict[str, str] | None = None) -> None:
        """Shuts the node down if it runs, and returns when it serves again."""
        self.end()
        self.start(env=env)
        self.wait_until_ready()


class Cluster:
    """Nodes with the names a, b, c, ..., and the part of `Broker` that tests of clients use.

    @param nodes     the number of storing nodes; the edge nodes get the next names
    @param zones     are given to the storing nodes in turn
    @param replicas  cluster.replicas
    @param site      cluster.site of these nodes
    """

    def __init__(self, *settings: str, nodes: int = 3, edges: int = 0, zones: Sequence[str] = (),
                 replicas: int | None = None, http: bool = False, start: bool = True,
                 site: str = "") -> None:
        self.scratch = tempfile.TemporaryDirectory(prefix="troupe-test-")
        self.directory = pathlib.Path(self.scratch.name)
        self.settings = settings
        self.http = http
        self.nodes = [Node(x, settings, http)
                      for x in lay_out(self.directory, nodes, edges, zones, replicas, site)]
        self.balancers: dict[str, Balancer] = {}
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever)
        self.thread.start()
        try:
            if start:
                self.start()
        except BaseException:
            self.close()
            raise

    def start(self, *nodes: Node) -> None:
        """Starts these nodes, or else all, and returns when they serve."""
        for x in nodes or self.nodes:
            x.start()
        for x in nodes or self.nodes:
            x.wait_until_ready()

    @property
    def storing(self) -> list[Node]:
        return [x for x in self.nodes if not x.is_edge]

    @property
    def edges(self) -> list[Node]:
        return [x for x in self.nodes if x.is_edge]

    def node(self, name: str) -> Node:
        return next(x for x in self.nodes if x.name == name)

    def running_member(self, but: Node | None = None) -> Node:
        return next(x for x in self.storing if x is not but and x.runs() and x.is_ready())

    def add(self, zone: str = "", edge: bool = False, start: bool = True, site: str = "") -> Node:
        """Adds a node to the running cluster. With `start=False`, only its files are made."""
        layout, = local.extend(self.directory, int(not edge), int(edge), [zone], site)
        node = Node(layout, self.settings, self.http)
        self.nodes.append(node)
        if start:
            self.join(node)
            self.start(node)
        return node

    def join(self, node: Node) -> None:
        """Makes a storing node a member. An edge node enters by itself."""
        if node.is_edge:
            return
        words = ("cluster", "join", node.number, node.name, node.address,
                 *(("--site", node.site) if node.site else ()))
        eventually(lambda: local.has_joined(self.running_member(node).ctl(*words)),
                   lambda: self.running_member(node).ctl(*words).stderr)
        layouts = local.load(self.directory)
        local.find(layouts, node.name).must_join = False
        local.save(self.directory, layouts)

    def remove(self, node: Node) -> None:
        """Returns when the node is no member, and its process has ended by itself."""
        answers = []

        def is_gone() -> bool:
            listed = placement.members(self.status(but=node))
            if node.name in listed:
                answers.append(self.running_member(node).ctl("cluster", "remove", node.name))
            return bool(listed) and node.name not in listed

        eventually(is_gone, lambda: answers[-1:])
        eventually(lambda: not node.runs(), node.log)
        self.nodes.remove(node)
        local.save(self.directory, [x for x in local.load(self.directory) if x.name != node.name])

    def status(self, but: Node | None = None) -> placement.Status:
        answer = self.running_member(but).ctl("--json", "cluster", "status")
        status: placement.Status = json.loads(answer.stdout or "{}")
        return status

    def replicas(self) -> dict[int, set[str]]:
        """The names of each shard's voters."""
        return placement.voters(self.status())

    def leaders(self) -> dict[int, str]:
        return placement.leaders(self.status())

    def wait_until_placed(self) -> dict[int, set[str]]:
        """Waits until no move is running or due, and returns the names of each shard's voters."""
        def placed() -> dict[int, set[str]]:
            status = self.status()
            knows_all = {x.name for x in self.storing if x.runs()} <= placement.members(status)
            return placement.voters(status) if knows_all and placement.is_settled(status) else {}

        return eventually(placed, self.status)

    @property
    def port(self) -> int | None:
        return self.port_of("tcp:default")

    def port_of(self, listener: str) -> int | None:
        """Of a balancer before that listener of all nodes."""
        ports: list[int] = [x.port_of(listener) for x in self.nodes]
        if None in ports:
            return None
        if listener not in self.balancers:
            made = self.balancers[listener] = Balancer(ports)
            asyncio.run_coroutine_threadsafe(made.start(), self.loop).result()
        return self.balancers[listener].port

    def ask(self, *words: str) -> list[Any]:
        """The rows of all nodes."""
        return [row for x in self.nodes for row in x.ask(*words)]

    def log(self) -> str:
        return "\n".join(f"node {i + 1}:\n{x.log()[-4000:]}"
                         for i, x in enumerate(self.nodes))

    def end(self) -> int:
        """@returns 0, or the exit code of a node that has another one"""
        for x in self.nodes:  # all at once: the last ones are no majority
            if x.runs():
                x.process.send_signal(signal.SIGCONT)  # a test may have stopped it
                x.process.terminate()
        codes: list[int] = [x.process.wait(PATIENCE) for x in self.nodes if x.started]
        assert CRASH_CODES.isdisjoint(codes), f"a node has crashed ({codes}):\n{self.log()}"
        for x in self.nodes:
            if x.started:
                x.check_for_undefined_behaviour()
        return max(codes, key=abs, default=0)

    def close(self) -> None:
        async def end() -> None:
            for x in self.balancers.values():
                x.close()
        try:
            asyncio.run_coroutine_threadsafe(end(), self.loop).result()
            self.loop.call_soon_threadsafe(self.loop.stop)
            self.thread.join()
            self.loop.close()
            self.end()
        finally:
            for x in self.nodes:
                if x.runs():
                    x.end(signal.SIGKILL)
            self.scratch.cleanup()

    def __enter__(self) -> "Cluster":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def serving(*settings: str) -> Any:
    """@returns a `Broker`, or a `Cluster` of TROUPE_TEST_NODES"""
    nodes = int(os.environ.get("TROUPE_TEST_NODES", "1"))
    return Cluster(*settings, nodes=nodes) if nodes > 1 else Broker(*settings)

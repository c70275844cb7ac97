"""Real processes that are one broker, with the files that `./dev cluster` makes.

A test starts, kills and asks single nodes, or takes the whole cluster for one `Broker`:
`serving` gives either, as TROUPE_TEST_NODES says, so tests need not know.
"""

import asyncio
import itertools
import os
import pathlib
import signal
import tempfile
import threading
from collections.abc import Sequence
from typing import Any

from scripts import cluster as local
from tests.support.broker import Broker
from tests.support.fault_proxy import FaultProxy
from tests.support.waiting import PATIENCE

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


def lay_out(directory: pathlib.Path, count: int) -> list[local.Node]:
    """Chooses names and ports, and writes certificates and configuration files."""
    layouts = local.create(directory, count)
    local.prepare(directory, layouts)
    return layouts


class Node(Broker):
    """A node with the same ports and directories in all its incarnations.

    The methods of `Broker` are about the latest process, and work once one was started.
    """

    def __init__(self, layout: local.Node, settings: Sequence[str], http: bool) -> None:
        self.name = layout.name
        self.directory = layout.folder
        self.data_dir = pathlib.Path(layout.data_dir)
        self.configuration = layout.folder / "troupe.toml"
        self.address = f"127.0.0.1:{layout.cluster_port}"  # for the other nodes
        self.mqtt_port = layout.mqtt_port
        self.settings = [f"listeners.tcp.default.bind=127.0.0.1:{layout.mqtt_port}",
                         f"http.bind=127.0.0.1:{layout.http_port}", *settings]
        self.http = http
        self.started = False

    def start(self, *settings: str, env: dict[str, str] | None = None) -> None:
        """Starts a process with a new log; `wait_until_ready` waits for it."""
        super().__init__(*self.settings, *settings, directory=self.directory,
                         data_dir=self.data_dir, http=self.http, env=env, wait=False,
                         words=("--config", str(self.configuration)))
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
    """Nodes with the names a, b, c, ..., and the part of `Broker` that tests of clients use."""

    def __init__(self, *settings: str, nodes: int = 3, http: bool = False,
                 start: bool = True) -> None:
        self.scratch = tempfile.TemporaryDirectory(prefix="troupe-test-")
        self.directory = pathlib.Path(self.scratch.name)
        self.nodes = [Node(x, settings, http) for x in lay_out(self.directory, nodes)]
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

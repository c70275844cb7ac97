"""Several processes that are one broker, with a proxy between every two."""

import asyncio
import dataclasses
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
from collections.abc import Sequence

from scripts import cluster as local
from tests.crash.node import Node
from tests.support.cluster import lay_out
from tests.support.disk_faults import CLOCK_AHEAD_S, DiskFaults
from tests.support.fault_proxy import FaultProxy
from tests.support.mesh_process import MeshProcess

# Loaded into each node, it moves the wall clock and makes the disk slow or full.
FAULTS_LIBRARY = os.environ.get("TROUPE_TEST_FAULTS_LIBRARY", "")


ZONES = ("x", "y", "z")


@dataclasses.dataclass(frozen=True)
class Shape:
    """The nodes of a cluster.

    With edge nodes, the storing nodes are in three zones, and each shard has three replicas.
    Without them, every node has every shard.
    """
    storing: int
    edges: int = 0
    spares: int = 0  # storing nodes that a test may let join

    @property
    def is_placed(self) -> bool:
        return self.edges > 0

    def __str__(self) -> str:
        return f"{self.storing}+{self.edges}" if self.edges else str(self.storing)

    @staticmethod
    def parse(text: str) -> "Shape":
        """Reads `5` or `5+2`. Raises ValueError."""
        storing, plus, edges = text.partition("+")
        shape = Shape(int(storing), int(edges) if plus else 0)
        if not 1 <= shape.storing <= 7 or not bool(plus) <= shape.edges <= 4:
            raise ValueError(text)
        return shape


def in_memory() -> str | None:
    """Where files need no disk, whose speed other tests change: a kill leaves
    the system what it was given."""
    folder = "/dev/shm"
    enough = os.path.isdir(folder) and os.access(folder, os.W_OK) \
        and shutil.disk_usage(folder).free > 4 << 30
    return folder if enough else None


def listens(port: int) -> bool:
    """Whether anybody does there; asking by connecting would be a stranger's
    visit."""
    wanted = f"0100007F:{port:04X}"
    with open("/proc/net/tcp") as lines:
        return any(words[1] == wanted and words[3] == "0A"
                   for words in map(str.split, lines))


class Member(Node):
    """A node of a cluster. It has the same ports in all its lives."""

    def __init__(self, cluster: "ProxiedCluster", layout: local.Node) -> None:
        name = layout.name
        super().__init__(name, (name,), cluster.directory, [])
        self.cluster = cluster
        self.number = layout.number
        self.zone = layout.zone
        self.is_edge = layout.is_edge
        self.is_leaving = False  # It was removed, and exits by itself.
        self.own_settings: tuple[str, ...] = ()
        self.configuration = layout.folder / "troupe.toml"
        self.words = ("--config", str(self.configuration))
        # Keep the ports while nobody listens there.
        self.keepers = [FaultProxy.bound(0), FaultProxy.bound(0)]
        self.mqtt_port, self.cluster_port = (
            int(x.getsockname()[1]) for x in self.keepers)
        self.opening: asyncio.Task[None] | None = None
        self.disk: DiskFaults | None = None
        if FAULTS_LIBRARY:
            self.disk = DiskFaults(cluster.directory / f"{name}-faults")
            self.environment = self.disk.env

    def binds(self, address: str) -> str:
        return f"127.0.0.1:{self.mqtt_port}"

    def set_clock(self, ahead_s: int) -> None:
        """How wrong its wall clock is, from now on."""
        if self.disk is not None:
            self.disk.set(CLOCK_AHEAD_S, ahead_s)

    def has_faults_library(self) -> bool:
        """Whether the running process has loaded the library and mapped its control file."""
        return self.child is not None and f"{self.name}-faults" in pathlib.Path(
            f"/proc/{self.child.pid}/maps").read_text()

    def check(self) -> None:
        if not self.is_leaving:
            super().check()

    def own_restarts(self) -> int:
        """How often the running process has restarted itself."""
        output: str = self.broker.out.read_text()
        return max(0, output.count("ready\n") - 1)

    def launch(self) -> subprocess.Popen[bytes]:
        mesh = self.cluster.mesh
        nodes = json.dumps([
            f"{x.number} {x.name} 127.0.0.1:"
            f"{self.cluster_port if x is self else mesh.port(self.name, x.name)}"
            for x in self.cluster.storing])
        # The list is in the file because `cluster recover` reads it too.
        self.configuration.write_text(re.sub(
            r"(?m)^nodes = .*", f"nodes = {nodes}", self.configuration.read_text()))
        self.settings = [f"cluster.bind=127.0.0.1:{self.cluster_port}",
                         *self.cluster.settings, *self.own_settings]
        child = super().launch()
        self.opening = asyncio.ensure_future(self.open_ways())
        return child

    async def open_ways(self) -> None:
        """As soon as it awaits the others they reach it."""
        while not listens(self.cluster_port):
            await asyncio.sleep(0.01)
        for x in self.cluster.mesh.proxies_to(self.name):
            x.call("start")

    def end(self, number: signal.Signals | None = None) -> int | None:
        """Then it is dead to the others as well: they are refused."""
        if self.opening is not None:
            self.opening.cancel()
            self.opening = None
        for x in self.cluster.mesh.proxies_to(self.name):
            x.call("refuse")
        return super().end(number)

    def close(self) -> None:
        for x in self.keepers:
            x.close()
        if self.disk is not None:
            self.disk.close()


class ProxiedCluster:
    """Its nodes are named a, b, c, ... and know each other by the proxies."""

    def __init__(self, shape: Shape, directory: pathlib.Path,
                 settings: Sequence[str] = ()) -> None:
        self.directory = directory
        self.certificates = directory / "cluster" / "certs"
        self.settings = [x.format(certificates=self.certificates) for x in settings]
        if shape.is_placed and shape.storing > 3:  # One shard would leave nodes without a replica.
            self.settings.insert(0, "shards.count=16")
        self.shape = shape
        storing = shape.storing + shape.spares
        layouts = lay_out(directory / "cluster", storing, shape.edges,
                          zones=ZONES if shape.is_placed else (),
                          replicas=0 if storing > 3 and not shape.is_placed else None)
        self.mesh = MeshProcess([x.name for x in layouts])
        self.all = [Member(self, x) for x in layouts]
        self.members = self.all[:shape.storing] + self.all[storing:]
        for x in self.all:
            self.mesh.listens(x.name, x.cluster_port)

    @property
    def storing(self) -> list[Member]:
        return [x for x in self.members if not x.is_edge]

    @property
    def edges(self) -> list[Member]:
        return [x for x in self.members if x.is_edge]

    def named(self, name: str) -> Member:
        return next(x for x in self.all if x.name == name)

    def others(self, than: Member) -> list[Member]:
        return [x for x in self.members if x is not than]

    def close(self) -> None:
        """When its processes have ended."""
        self.mesh.close()
        for x in self.all:
            x.close()

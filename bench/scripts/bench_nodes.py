"""Troupe's nodes for `./dev bench cluster`, and what is between them."""

import contextlib
import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import threading
import time
import typing

from scripts import cluster
from bench_brokers import RunFailed
from broker_metrics import read_metrics

# What a node does to come up is over after so long.
SETTLE_S = 3
SPREAD_DEADLINE_S = 180


def cpu_seconds(pid: int) -> float:
    """User and system time of a process, with all its threads."""
    words = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2]
    ticks = words.split()
    return (int(ticks[11]) + int(ticks[12])) / os.sysconf("SC_CLK_TCK")


def resident(pid: int) -> int:
    """Bytes."""
    words = pathlib.Path(f"/proc/{pid}/statm").read_text().split()
    return int(words[1]) * os.sysconf("SC_PAGESIZE")


class Wire:
    """A port that leads to another one, until it is cut: then everything
    stands still, as TCP sees a network that has gone, and nobody is told."""

    def __init__(self, target: int):
        self.target = target
        self.whole = threading.Event()
        self.whole.set()
        self.server = socket.create_server(("127.0.0.1", 0))
        self.port = self.server.getsockname()[1]
        self.sockets: list[socket.socket] = []
        self.start(self.accept)

    @staticmethod
    def start(call: typing.Callable[..., None], *args: typing.Any) -> None:
        threading.Thread(target=call, args=args, daemon=True).start()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                near = self.server.accept()[0]
                self.sockets.append(near)
                self.start(self.join, near)

    def join(self, near: socket.socket) -> None:
        self.whole.wait()
        try:
            far = socket.create_connection(("127.0.0.1", self.target), 3)
        except OSError:
            near.close()
            return
        self.sockets.append(far)
        try:
            far.settimeout(None)
            for x in (near, far):
                x.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        except OSError:  # `close` was faster
            far.close()
            return
        self.start(self.carry, near, far)
        self.start(self.carry, far, near)

    def carry(self, source: socket.socket, sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                self.whole.wait()
                sink.sendall(data)
        for x in (source, sink):
            with contextlib.suppress(OSError):
                x.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        for x in (self.server, *self.sockets):
            with contextlib.suppress(OSError):
                x.shutdown(socket.SHUT_RDWR)
            x.close()
        self.whole.set()


class Nodes:
    """A cluster whose data is gone in the end."""

    def __init__(self, folder: pathlib.Path, count: int, settings: str,
                 wires: bool):
        self.folder = folder / "cluster"
        self.all = cluster.create(self.folder, count)
        cluster.prepare(self.folder, self.all)
        self.wires: dict[tuple[str, str], Wire] = {}
        for x in self.all:
            file = x.folder / "troupe.toml"
            config = file.read_text() + settings
            for peer in self.all if wires else ():
                if peer is not x:
                    wire = Wire(peer.cluster_port)
                    self.wires[x.name, peer.name] = wire
                    config = config.replace(f":{peer.cluster_port}\"",
                                            f":{wire.port}\"")
            file.write_text(config)

    def start(self) -> None:
        try:
            self.all = cluster.start(self.folder, len(self.all))
        except cluster.Failed as error:
            raise RunFailed(str(error)) from None

    def wait_for_spread(self) -> None:
        """The first node begins as the leader of all shards, which is cheaper
        than what it comes to."""
        end = time.monotonic() + SPREAD_DEADLINE_S
        while True:
            led = [read_metrics(x.http_port)["troupe_cluster_leaders"]
                   for x in self.all]
            if 0 < max(led) <= min(led) + 1:
                return
            if time.monotonic() > end:
                raise RunFailed(f"the nodes go on leading {led} shards")
            time.sleep(0.5)

    def restart(self, name: str) -> None:
        try:
            self.all = cluster.restart(self.folder, name)
        except cluster.Failed as error:
            raise RunFailed(str(error)) from None

    def cut_off(self, name: str) -> None:
        """From all others, both ways."""
        for ends, wire in self.wires.items():
            if name in ends:
                wire.whole.clear()

    def close(self) -> None:
        cluster.end(self.all, signal.SIGKILL)
        for wire in self.wires.values():
            wire.close()

    def check(self) -> None:
        """@throws RunFailed  one of them has ended."""
        for x in self.all:
            if not x.pid:
                log = (x.folder / "log").read_text(errors="replace")
                raise RunFailed(f"node {x.name} has ended:\n{log[-2000:]}")

    @property
    def ports(self) -> list[int]:
        return [x.mqtt_port for x in self.all]

    @property
    def pids(self) -> list[int]:
        return [x.pid for x in self.all]


@contextlib.contextmanager
def running(programs: dict[str, typing.Any], count: int = 3, settings: str = "",
            wires: bool = False) -> typing.Iterator[Nodes]:
    """Fresh nodes that serve.

    @param settings  more of the configuration, as TOML.
    @param wires     between the nodes, to be cut.
    """
    cluster.PROGRAM = str(programs["troupe"])
    with tempfile.TemporaryDirectory(prefix="troupe-bench-",
                                     dir=programs["folder"]) as name:
        nodes = Nodes(pathlib.Path(name), count, settings, wires)
        try:
            nodes.start()
            if not programs["quick"]:
                nodes.wait_for_spread()
            time.sleep(SETTLE_S)
            yield nodes
        finally:
            nodes.close()


def resume(pid: int) -> None:
    """Lets a stopped process go on, so that it can end."""
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal.SIGCONT)


def run_all(commands: list[list[str]], seconds: float,
            meanwhile: typing.Callable[[], None] | None = None
            ) -> list[subprocess.CompletedProcess[str]]:
    """At the same time. They have `seconds` after `meanwhile`, and are ended if
    that fails."""
    started = [subprocess.Popen(x, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE, text=True)
               for x in commands]
    done = []
    try:
        if meanwhile:
            meanwhile()
        for x in started:
            out, error = x.communicate(timeout=seconds)
            done.append(subprocess.CompletedProcess(x.args, x.returncode, out,
                                                    error))
    finally:
        for x in started:
            if x.poll() is None:
                x.kill()
                x.wait()
    return done

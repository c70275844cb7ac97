"""Troupe's nodes for `./dev bench cluster`, and what is between them."""

import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import tempfile
import threading
import time
import typing

from scripts import cluster
from bench_brokers import REALTIME, RunFailed, free_port
from broker_metrics import read_metrics

# What a node does to come up is over after so long.
SETTLE_S = 3
SPREAD_DEADLINE_S = 180
# A node leads only shards that it stores, so the counts may stop short of being even.
SPREAD_STANDSTILL_S = 15

# X25519 is set because the cost of a handshake would follow the machine's configuration.
# The timeouts are long because a thousand handshakes wait for the same cores.
TLS_LISTENER = """
[mqtt]
idle_timeout = "2m"
[listeners.ssl.default]
bind = "127.0.0.1:{port}"
[listeners.ssl.default.ssl_options]
handshake_timeout = "2m"
certfile = "{certs}/server.pem"
keyfile = "{certs}/server.key"
groups = "X25519"
"""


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


@contextlib.contextmanager
def delay_line(programs: dict[str, typing.Any], round_trip_us: int,
               ports: list[int]) -> typing.Iterator[list[int]]:
    """Yields a port for each of `ports` that leads there with a delay."""
    program = programs["bench"].with_name("delay_line")
    if not program.exists():
        raise RunFailed(f"{program} is missing; run ./dev build")
    command = [*(REALTIME if programs["realtime"] else []), str(program),
               *map(str, (round_trip_us // 2, *ports))]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout
        lines = [process.stdout.readline() for _ in ports]
        if not all(lines):
            raise RunFailed(f"{program} has ended with {process.wait()}")
        yield [int(line) for line in lines]


@contextlib.contextmanager
def using(program: pathlib.Path) -> typing.Iterator[None]:
    """Selects the program that scripts/cluster.py runs, since clusters of two builds coexist."""
    cluster.PROGRAM = str(program)
    try:
        yield
    except cluster.Failed as error:
        raise RunFailed(str(error)) from None


class Nodes:
    """A cluster whose data is gone in the end."""

    def __init__(self, folder: pathlib.Path, program: pathlib.Path, count: int, edges: int,
                 settings: str, wires: bool):
        self.folder = folder / "cluster"
        self.program = program
        with using(program):
            self.all = cluster.create(self.folder, count, edges)
            cluster.prepare(self.folder, self.all)
        self.tls_ports: dict[str, int] = {}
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

    def reroute_links(self, ports: list[int]) -> None:
        """Before the start: its peers reach each node at its port in `ports`."""
        for x in self.all:
            file = x.folder / "troupe.toml"
            config = file.read_text()
            for peer, port in zip(self.all, ports):
                if peer is not x:
                    config = config.replace(f':{peer.cluster_port}"', f':{port}"')
            file.write_text(config)

    def add_tls_listeners(self, certs: pathlib.Path) -> None:
        for x in self.all:
            self.tls_ports[x.name] = free_port()
            with (x.folder / "troupe.toml").open("a") as file:
                file.write(TLS_LISTENER.format(port=self.tls_ports[x.name], certs=certs))

    @contextlib.contextmanager
    def first_alone(self, *settings: str) -> typing.Iterator[cluster.Node]:
        """Runs the first node as a single node. The cluster later begins with its data."""
        first = self.all[0]
        command = [str(self.program), "serve", "--config", str(first.folder / "troupe.toml")]
        for setting in ("cluster.enable=false", *settings):
            command += ["--set", setting]
        with (first.folder / "log").open("ab") as log, \
                subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                 stderr=log, text=True) as process:
            try:
                assert process.stdout
                if not any(line.endswith("ready\n") for line in process.stdout):
                    raise RunFailed(f"the single node does not start:\n{first.last_words()}")
                yield first
                process.terminate()
                if process.wait() != 0:
                    raise RunFailed(f"the single node has failed:\n{first.last_words()}")
            finally:
                process.kill()

    def start(self) -> None:
        with using(self.program):
            self.all = cluster.start(self.folder, None)

    def is_placed(self) -> bool:
        if len(self.storing) <= 3:
            return True
        with using(self.program):
            answer = self.all[0].ctl("--json", "cluster", "status")
        return bool(answer.stdout and json.loads(answer.stdout)["placement"]["settled"])

    def wait_for_spread(self) -> None:
        """The first node begins as the leader of all shards, which is cheaper
        than what it comes to."""
        end = time.monotonic() + SPREAD_DEADLINE_S
        before: list[float] = []
        changed_at = time.monotonic()
        while True:
            led = [read_metrics(x.http_port)["troupe_cluster_leaders"]
                   for x in self.storing]
            is_placed = self.is_placed()
            if led != before or not is_placed:
                before, changed_at = led, time.monotonic()
            stands_still = time.monotonic() - changed_at > SPREAD_STANDSTILL_S
            if is_placed and 0 < max(led) <= min(led) + (2 if stands_still else 1):
                return
            if time.monotonic() > end:
                raise RunFailed(f"the nodes go on leading {led} shards")
            time.sleep(0.5)

    def restart(self, name: str, program: pathlib.Path | None = None) -> None:
        with using(program or self.program):
            self.all = cluster.restart(self.folder, name)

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

    def last_warnings(self) -> str:
        """For the message of a failure, because the logs are removed with the data."""
        lines = []
        for x in self.all:
            log = x.folder / "log"
            text = log.read_text(errors="replace") if log.exists() else ""
            lines += [f"node {x.name}: {line}" for line in text.splitlines()
                      if re.search(r"(?i)\b(warning|error|critical)\b", line)][-5:]
        return "\n".join(lines)

    @property
    def storing(self) -> list[cluster.Node]:
        return cluster.storing(self.all)

    @property
    def edges(self) -> list[cluster.Node]:
        return [x for x in self.all if x.is_edge]

    @property
    def ports(self) -> list[int]:
        return [x.mqtt_port for x in self.all]

    @property
    def pids(self) -> list[int]:
        return [x.pid for x in self.all]


@contextlib.contextmanager
def prepared(programs: dict[str, typing.Any], count: int = 3, settings: str = "",
             wires: bool = False, edges: int = 0) -> typing.Iterator[Nodes]:
    """The files of `count` storing nodes and of the edge nodes. No node is started."""
    with tempfile.TemporaryDirectory(prefix="troupe-bench-",
                                     dir=programs["folder"]) as name:
        nodes = Nodes(pathlib.Path(name), programs["troupe"], count, edges, settings, wires)
        try:
            yield nodes
        except RunFailed as error:
            raise RunFailed(f"{error}\n{nodes.last_warnings()}") from None
        finally:
            nodes.close()


@contextlib.contextmanager
def running(programs: dict[str, typing.Any], count: int = 3, settings: str = "",
            wires: bool = False) -> typing.Iterator[Nodes]:
    """Fresh nodes that serve.

    @param settings  more of the configuration, as TOML.
    @param wires     between the nodes, to be cut.
    """
    with prepared(programs, count, settings, wires) as nodes:
        nodes.start()
        if not programs["quick"]:
            nodes.wait_for_spread()
        time.sleep(SETTLE_S)
        yield nodes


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

"""Debian's RabbitMQ: a cluster of three for `./dev bench cluster`, one node with
its management API for `./dev bench http`. `./dev bench traffic` uses a current
version from conda-forge, which speaks MQTT natively.

Nothing of the installed service is used or touched: ports, names, cookie and
data are those of a run, and everything listens on loopback.
"""

import contextlib
import json
import os
import pathlib
import secrets
import shutil
import signal
import subprocess
import time
import typing

from bench_brokers import RunFailed
from scripts.free_ports import free_ports
from scripts.testing.fetchers import CondaServer
from tests.support.client import Client

SCRIPTS = pathlib.Path("/usr/lib/rabbitmq/bin")
CURRENT = CondaServer("rabbitmq-server", "4.2.5", "rabbitmq-server", "TROUPE_RABBITMQ_DIR")
START_DEADLINE_S = 180
STOP_DEADLINE_S = 30

# A quorum queue for each durable session is what Troupe is compared with: an
# acknowledged message is on the disks of a majority. Guests may come in without
# a password, as they may with the others.
CONFIGURATION = """\
listeners.tcp.default = 127.0.0.1:{amqp}
mqtt.listeners.tcp.default = 127.0.0.1:{mqtt}
mqtt.allow_anonymous = true
mqtt.durable_queue_type = quorum
cluster_formation.peer_discovery_backend = classic_config
{nodes}
log.file.level = warning
"""

MANAGEMENT = """\
management.tcp.ip = 127.0.0.1
management.tcp.port = {http}
"""
MANAGER = "guest:guest"  # who may use the management API from this machine


def installed() -> bool:
    return (SCRIPTS / "rabbitmq-server").exists() and bool(shutil.which("epmd"))


def version() -> str:
    done = subprocess.run(
        ["dpkg-query", "-W", "-f", "${Version}", "rabbitmq-server"],
        capture_output=True, text=True)
    return f"rabbitmq-server {done.stdout}" if done.stdout else "not here"


def search_path(prefix: pathlib.Path | None) -> str:
    return (f"{prefix}/bin{os.pathsep}" if prefix else "") + os.environ["PATH"]


class Member:
    """A node: a shell that waits for the Erlang machine."""

    def __init__(self, folder: pathlib.Path, number: int, nodes: list[str],
                 ports: list[int], epmd: int, cookie: str, managed: bool,
                 prefix: pathlib.Path | None, preload: dict[str, str]):
        self.scripts = prefix / "lib/rabbitmq/sbin" if prefix else SCRIPTS
        self.name, self.mqtt_port = nodes[number], ports[1]
        self.http_port = ports[3]
        self.folder = folder / str(number)
        self.folder.mkdir()
        file = self.folder / ".erlang.cookie"
        file.write_text(cookie)
        file.chmod(0o400)
        (self.folder / "rabbitmq.conf").write_text(CONFIGURATION.format(
            amqp=ports[0], mqtt=ports[1], nodes="\n".join(
                f"cluster_formation.classic_config.nodes.{i} = {name}"
                for i, name in enumerate(nodes, start=1)))
            + (MANAGEMENT.format(http=self.http_port) if managed else ""))
        (self.folder / "plugins").write_text(
            f"[rabbitmq_mqtt{',rabbitmq_management' * managed}].\n")
        (self.folder / "env").write_text("")
        self.environment = {
            "PATH": search_path(prefix), "HOME": str(self.folder),
            "LANG": "C.UTF-8", "ERL_EPMD_PORT": str(epmd),
            "ERL_EPMD_ADDRESS": "127.0.0.1",
            "RABBITMQ_NODENAME": self.name,
            "RABBITMQ_DIST_PORT": str(ports[2]),
            "RABBITMQ_CONF_ENV_FILE": str(self.folder / "env"),
            "RABBITMQ_CONFIG_FILE": str(self.folder / "rabbitmq"),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(self.folder / "plugins"),
            "RABBITMQ_MNESIA_BASE": str(self.folder / "data"),
            "RABBITMQ_LOG_BASE": str(self.folder / "log"),
            "RABBITMQ_PID_FILE": str(self.folder / "pid"),
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS":
                "-kernel inet_dist_use_interface {127,0,0,1}"}
        self.out = self.folder / "out"
        with self.out.open("wb") as out:
            self.process = subprocess.Popen(
                [self.scripts / "rabbitmq-server"], env={**self.environment, **preload},
                stdin=subprocess.DEVNULL, stdout=out, stderr=out,
                cwd=self.folder, start_new_session=True)

    @property
    def pid(self) -> int:
        """Of the Erlang machine."""
        own = self.process.pid
        words = pathlib.Path(f"/proc/{own}/task/{own}/children").read_text()
        return int(words.split()[0])

    def ask(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [self.scripts / "rabbitmqctl", "--node", self.name, *words],
            env=self.environment, capture_output=True, text=True,
            timeout=START_DEADLINE_S)

    def end(self) -> None:
        """The machine first, so that its shell takes note of that."""
        with contextlib.suppress(OSError, IndexError):
            os.kill(self.pid, signal.SIGKILL)
            self.process.wait(STOP_DEADLINE_S)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait(STOP_DEADLINE_S)


@contextlib.contextmanager
def rabbitmq(folder: pathlib.Path, count: int = 3, managed: bool = False,
             prefix: pathlib.Path | None = None,
             preload: dict[str, str] | None = None) -> typing.Iterator[list[Member]]:
    """Nodes that have found each other.

    @param managed  with the management API.
    @param prefix   of an installation from conda-forge, in place of Debian's.
    @param preload  more of the environment, for the nodes only.
    @throws RunFailed  with what they say.
    """
    ports = free_ports(1 + 4 * count)
    names = [f"bench{i}-{ports[0]}@localhost" for i in range(count)]
    cookie = secrets.token_hex(16)
    directory = subprocess.Popen(
        ["epmd", "-port", str(ports[0]), "-address", "127.0.0.1"],
        env={"PATH": search_path(prefix)},
        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL)
    members: list[Member] = []
    try:
        for i in range(count):
            members.append(Member(folder, i, names, ports[1 + 4 * i:5 + 4 * i],
                                  ports[0], cookie, managed, prefix, preload or {}))
        await_cluster(members)
        yield members
    finally:
        for x in members:
            x.end()
        directory.terminate()
        directory.wait(STOP_DEADLINE_S)


def check_replication(members: list[Member]) -> None:
    """Raises RunFailed unless a durable session gets a quorum queue with a replica on each node."""
    with Client(members[0].mqtt_port, version=4) as client:
        client.connect("replicated", clean=False)
        client.subscribe("replicated", 1)
    said = members[0].ask("list_queues", "type", "online", "--formatter", "json")
    queues = json.loads(said.stdout) if said.returncode == 0 else []
    if [(x["type"], len(x["online"])) for x in queues] != [("quorum", len(members))]:
        raise RunFailed(f"RabbitMQ does not replicate a session:\n{said.stdout}{said.stderr}")


def await_cluster(members: list[Member]) -> None:
    until = time.monotonic() + START_DEADLINE_S
    while True:
        ended = [x for x in members if x.process.poll() is not None]
        if ended or time.monotonic() > until:
            x = (ended or members)[0]
            raise RunFailed(f"RabbitMQ's node {x.name} does not start:\n"
                            + x.out.read_text(errors="replace")[-2000:])
        if all("completed with" in x.out.read_text(errors="replace")
               for x in members):
            break
        time.sleep(0.2)
    said = members[0].ask("cluster_status", "--formatter", "json")
    if not all(said.stdout.count(x.name) for x in members):
        raise RunFailed("RabbitMQ's nodes have not found each other:\n"
                        + (said.stdout + said.stderr)[-2000:])

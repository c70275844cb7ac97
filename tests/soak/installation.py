"""The processes of the bank: four nodes, HAProxy, PostgreSQL, Kafka and the hook servers."""

import contextlib
import functools
import pathlib
import signal
import sys

from scripts import cluster as local
from scripts.free_ports import free_port, free_ports
from tests.crash.node import Node
from tests.soak.journal import Journal
from tests.soak.plan import INSTANCES_MAX, Plan, Schedule
from tests.support import processes
from tests.support.authority import Authority
from tests.support.broker import troupe
from tests.support.cluster import lay_out
from tests.support.disk_faults import DiskFaults
from tests.support.haproxy import HAPROXY, Haproxy
from tests.support.java import JavaDaemon
from tests.support.paths import ROOT
from tests.support.targets.daemon import Daemon, listens
from tests.support.targets.kafka_cluster import KafkaCluster
from tests.support.targets.postgres import Postgres

LISTENER = "ssl:balancer"
#: HAProxy needs two file descriptors for each client, and a process may be limited to 20,000.
CLIENTS_PER_BALANCER = 8_000
#: Of the stream, the receipts and the jobs. The disk levels off after this time.
RETENTION = "10m"
#: Some machines prefer P-384, whose handshakes would take most of the CPU time of two cores.
KEY_EXCHANGE = "X25519"
SETTINGS = (
    "http.enable=true", "devices.sole_authenticator=true", "devices.files.enable=true",
    "listeners.tcp.local.namespace=@head-office", "listeners.ssl.balancer.proxy_protocol=true",
    f"listeners.ssl.balancer.ssl_options.groups={KEY_EXCHANGE}",
    # One connection reads all readings, and 32 for each round trip would not keep up.
    "listeners.ssl.balancer.max_inflight=512",
    f"devices.receipt_retention={RETENTION}", f"devices.job_retention={RETENTION}",
    "storage.cache=64MB")  # A larger cache would still be filling up in the second half.
#: A killed Kafka reads its open segments again, which must not take longer as the run goes on.
KAFKA_SETTINGS = {"log.segment.bytes": 8 << 20, "offsets.topic.segment.bytes": 2 << 20,
                  "transaction.state.log.segment.bytes": 2 << 20}
#: Seconds between two health checks of a hook server.
HOOK_CHECK_S = 0.25
#: It balances single calls, so a new instance gets its share of them at once.
HOOK_PROXY = f"""global
  maxconn 500
  nbthread 1
listen hooks
  mode http
  timeout connect 3s
  timeout client 1h
  timeout server 1h
  option redispatch 1
  default-server proto h2 check inter {1_000 * HOOK_CHECK_S:.0f} fall 2 rise 1
"""


class Server(Node):
    """A node with the same ports in all its incarnations.

    Probes and floods use its plain listener, and all other clients come through HAProxy.
    """

    def __init__(self, layout: local.Node, logs: pathlib.Path) -> None:
        super().__init__(layout.name, ("local",), logs, list(SETTINGS))
        self.layout = layout
        self.is_edge = layout.is_edge
        self.mqtt_port = layout.mqtt_port
        self.http_port = layout.http_port
        self.tls_port, self.files_port = free_ports(2)
        self.words = ("--config", str(layout.folder / "troupe.toml"))
        self.settings += [f"listeners.ssl.balancer.bind=127.0.0.1:{self.tls_port}",
                          f"devices.files.bind=127.0.0.1:{self.files_port}"]

    @property
    def data(self) -> pathlib.Path:
        return pathlib.Path(self.layout.data_dir)

    def binds(self, address: str) -> str:
        return f"127.0.0.1:{self.mqtt_port}"

    def port_of(self, listener: str) -> int:
        return {LISTENER: self.tls_port}[listener]

    def starts(self) -> int:
        """How often the running process has become ready. It restarts itself in place."""
        output: str = self.broker.out.read_text()
        return output.count("ready\n")


class Installation:
    """Starts everything on the main thread, with which the processes would die.

    @param scratch  takes all data
    @param logs     gets a folder for each incarnation of a node
    @param cleanup  ends the processes
    """

    def __init__(self, plan: Plan, scratch: pathlib.Path, logs: pathlib.Path, journal: Journal,
                 cleanup: contextlib.ExitStack) -> None:
        self.scratch = scratch
        self.logs = logs
        self.cleanup = cleanup
        self.nodes = [Server(x, logs) for x in lay_out(scratch / "cluster", 3, edges=1)]
        self.schedule = Schedule(plan, [x.name for x in self.nodes if not x.is_edge],
                                 self.nodes[-1].name)
        self.spared = self.node(self.schedule.spared)
        self.key_file = scratch / "data.keys"
        self.authority = Authority(scratch / "authority")
        self.balancers: list[Haproxy] = []
        self.hook_servers: list[Daemon] = []
        self.daemons: list[Daemon] = []  # the hook servers and their proxy
        self.disks = {x: DiskFaults(scratch / f"{x}-faults") for x in self.schedule.victims}
        for name, disk in self.disks.items():
            cleanup.callback(disk.close)
            self.node(name).environment = disk.env
        self.start_nodes()
        journal.note(f"the nodes are starting, and {self.spared.name} will have no fault")
        (scratch / "postgres").mkdir()
        self.postgres = Postgres(scratch / "postgres", cleanup)
        self.postgres.start()
        journal.note("PostgreSQL is ready")
        self.kafka = cleanup.enter_context(KafkaCluster(scratch, settings=KAFKA_SETTINGS))
        journal.note("Kafka is ready")

    def node(self, name: str) -> Server:
        return next(x for x in self.nodes if x.name == name)

    def start_nodes(self) -> None:
        made = troupe("encryption", "create-key", self.key_file)
        assert made.returncode == 0, made.stderr
        for x in self.nodes:
            # The common name tells a client which node HAProxy has chosen.
            certificate, key = self.authority.sign(f"node-{x.name}", f"/CN={x.name}", "server")
            x.settings += [f"listeners.ssl.balancer.ssl_options.certfile={certificate}",
                           f"listeners.ssl.balancer.ssl_options.keyfile={key}",
                           f"storage.encryption_key_file={self.key_file}",
                           f"devices.files.public_url=http://127.0.0.1:{self.spared.files_port}"]
            self.cleanup.callback(x.end, signal.SIGKILL)
            x.start()

    def start_balancers(self, clients: int) -> None:
        count = -(-clients // CLIENTS_PER_BALANCER)
        self.balancers = [self.cleanup.enter_context(
            Haproxy(self, LISTENER, clients // count + 500)) for _ in range(count)]

    def start_hook_proxy(self, filters: list[str]) -> str:
        """Also prepares the hook servers behind it, without starting them. @returns its URL"""
        port, ports = free_port(), free_ports(INSTANCES_MAX)
        self.hook_servers = [
            self.daemon([sys.executable, "-Bm", "tests.soak.hook_server", x, *filters], x)
            for x in ports]
        settings = self.scratch / "hooks.cfg"
        settings.write_text(f"{HOOK_PROXY}  bind 127.0.0.1:{port} proto h2\n"
                            + "".join(f"  server s{x} 127.0.0.1:{x}\n" for x in ports))
        self.daemon([HAPROXY, "-db", "-f", settings], port).start()
        return f"http://127.0.0.1:{port}"

    def daemon(self, command: list[object], port: int) -> Daemon:
        (folder := self.logs / "hooks").mkdir(exist_ok=True)
        made = JavaDaemon(command, folder, functools.partial(listens, port),
                          {"PYTHONPATH": f"{ROOT}:{ROOT}/build/python"})
        self.cleanup.callback(made.end, signal.SIGKILL)
        self.daemons.append(made)
        return made

    def check(self) -> None:
        """Raises Failed if a node has ended by itself, and ChildProcessError for other servers."""
        for node in self.nodes:
            node.check()
        try:
            for server in (self.postgres.server, self.kafka.nodes[0], *self.daemons):
                server.check()
        except processes.Failed as error:
            raise ChildProcessError(str(error)) from None
        for x in self.balancers:
            if x.process.poll() is not None:
                raise ChildProcessError(f"HAProxy has ended:\n{x.log()[-2000:]}")

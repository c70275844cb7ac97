"""Redis servers that fail over: with Sentinel, and as a cluster."""

import contextlib
import json
import pathlib
from typing import Any

from scripts.free_ports import free_ports
from tests.support.targets.daemon import Daemon, hand_over, listens, run
from tests.support.targets.target import Json
from tests.support.waiting import eventually

PASSWORD = "of-the-administrator"
SENTINEL_PASSWORD = "of-the-sentinel"


class RedisSet:
    """Each primary has one replica. The user `broker` has only the rights that the manual names."""

    def __init__(self, folder: pathlib.Path, cleanup: contextlib.ExitStack) -> None:
        hand_over(folder)
        self.folder = folder
        self.cleanup = cleanup
        self.servers: dict[int, Daemon] = {}  # by port

    def settings(self) -> Json:
        """Those of a back end, and the parameters of a connector."""
        raise NotImplementedError

    def primary_of(self, key: str) -> int:
        raise NotImplementedError

    def promote(self, replica: int) -> None:
        """Begins a fail-over while the primary is alive."""
        raise NotImplementedError

    def launch(self, port: int, configuration: str, *more: str) -> None:
        folder = self.folder / str(port)
        folder.mkdir()
        (folder / "redis.conf").write_text(f"bind 127.0.0.1\nport {port}\n{configuration}")
        self.servers[port] = self.cleanup.enter_context(
            Daemon(["redis-server", "redis.conf", *more], folder, lambda: listens(port)))

    def start_server(self, port: int, configuration: str) -> None:
        self.launch(port, f"""save ""
repl-diskless-sync-delay 0
requirepass {PASSWORD}
masterauth {PASSWORD}
user broker on >s3cret ~* +@hash +rpush +@transaction +cluster|slots +asking
{configuration}
""")

    def cli(self, port: int, *words: object, password: str = PASSWORD) -> str:
        return run(["redis-cli", "-h", "127.0.0.1", "-p", port, "-e", *words], self.folder,
                   env={"REDISCLI_AUTH": password})

    def call(self, port: int, *words: object) -> Any:
        return json.loads(self.cli(port, "--json", *words))

    def on_key(self, command: str, key: str, *words: object) -> Any:
        return self.call(self.primary_of(key), command, key, *words)

    def replica_of(self, primary: int) -> int:
        """Waits until it has all that the primary has now."""
        written = self.call(primary, "ROLE")[1]
        return int(eventually(lambda: [
            port for _, port, offset in self.call(primary, "ROLE")[2]
            if int(offset) >= max(1, written)])[0])

    def crash(self, port: int) -> None:
        server = self.servers.pop(port)
        server.end(server.ended_by)


class RedisSentinel(RedisSet):
    """The first of the configured Sentinels is down."""

    def __init__(self, folder: pathlib.Path, cleanup: contextlib.ExitStack) -> None:
        super().__init__(folder, cleanup)
        primary, replica, self.sentinel, self.absent = free_ports(4)
        self.start_server(primary, "")
        self.start_server(replica, f"replicaof 127.0.0.1 {primary}")
        self.call(primary, "SET", "replicated", 1)
        self.replica_of(primary)
        self.launch(self.sentinel, f"""requirepass {SENTINEL_PASSWORD}
sentinel monitor main 127.0.0.1 {primary} 1
sentinel auth-pass main {PASSWORD}
sentinel down-after-milliseconds main 3000
sentinel failover-timeout main 10000
""", "--sentinel")
        eventually(lambda: "master-link-status\nok" in self.ask_sentinel("replicas"))

    def ask_sentinel(self, question: str) -> str:
        return self.cli(self.sentinel, "SENTINEL", question, "main", password=SENTINEL_PASSWORD)

    def settings(self) -> Json:
        return {"redis_type": "sentinel", "sentinel": "main",
                "servers": f"127.0.0.1:{self.absent}, 127.0.0.1:{self.sentinel}",
                "sentinel_password": SENTINEL_PASSWORD, "username": "broker", "password": "s3cret"}

    def primary_of(self, key: str) -> int:
        return int(self.ask_sentinel("get-master-addr-by-name").split()[1])

    def promote(self, replica: int) -> None:
        self.ask_sentinel("failover")


class RedisCluster(RedisSet):
    """Three primaries. Only that of the key `seed` is configured."""

    def __init__(self, folder: pathlib.Path, cleanup: contextlib.ExitStack) -> None:
        super().__init__(folder, cleanup)
        ports = free_ports(12)
        nodes, buses = ports[:6], ports[6:]
        for port, bus in zip(nodes, buses):
            self.start_server(port, f"cluster-enabled yes\ncluster-port {bus}\n"
                                    "cluster-node-timeout 3000\ncluster-replica-validity-factor 0\n"
                                    "repl-ping-replica-period 1")
        self.ids = {port: self.cli(port, "CLUSTER", "MYID").strip() for port in nodes}
        for port, first, last in zip(nodes, (0, 5000, 10000), (4999, 9999, 16383)):
            self.cli(port, "CLUSTER", "ADDSLOTSRANGE", first, last)
        for port, bus in zip(nodes[1:], buses[1:]):
            self.cli(nodes[0], "CLUSTER", "MEET", "127.0.0.1", port, bus)
        for primary, replica in zip(nodes[:3], nodes[3:]):
            eventually(lambda: self.ids[primary] in self.cli(replica, "CLUSTER", "NODES"))
            self.cli(replica, "CLUSTER", "REPLICATE", self.ids[primary])
        for port in nodes:
            eventually(lambda: self.cli(port, "CLUSTER", "NODES").count("slave") == 3
                       and "cluster_state:ok" in self.cli(port, "CLUSTER", "INFO"))
        self.seed = self.primary_of("seed")

    def settings(self) -> Json:
        return {"redis_type": "cluster", "servers": f"127.0.0.1:{self.seed}",
                "username": "broker", "password": "s3cret"}

    def slot_of(self, key: str) -> int:
        return int(self.call(min(self.servers), "CLUSTER", "KEYSLOT", key))

    def primary_of(self, key: str) -> int:
        slot = self.slot_of(key)
        return next(int(x[2][1]) for x in self.call(min(self.servers), "CLUSTER", "SLOTS")
                    if x[0] <= slot <= x[1])

    def promote(self, replica: int) -> None:
        self.cli(replica, "CLUSTER", "FAILOVER")

    def begin_migration(self, key: str) -> int:
        """Moves the key, and leaves its slot half migrated. @returns the key's new server"""
        slot, source = self.slot_of(key), self.primary_of(key)
        target = next(x for x in self.servers
                      if x != source and self.call(x, "ROLE")[0] == "master")
        self.cli(target, "CLUSTER", "SETSLOT", slot, "IMPORTING", self.ids[source])
        self.cli(source, "CLUSTER", "SETSLOT", slot, "MIGRATING", self.ids[target])
        self.cli(source, "MIGRATE", "127.0.0.1", target, key, 0, 60000, "AUTH", PASSWORD)
        return target

    def end_migration(self, key: str, target: int) -> None:
        for port in (target, self.primary_of(key)):
            self.cli(port, "CLUSTER", "SETSLOT", self.slot_of(key), "NODE", self.ids[target])
        eventually(lambda: self.primary_of(key) == target)

"""Gives nodes the bank's fleet, which tests/support/bank_fleet.py describes."""

import contextlib
import pathlib
import time
import typing

from bench_brokers import RunFailed
from bench_cluster import Programs
from bench_nodes import Nodes, using
from broker_metrics import read_metrics
from scripts import cluster
from tests.support import placement
from tests.support.api import Api
from tests.support.bank_fleet import Devices, command_topic, register

SESSIONS, QUICK_SESSIONS = 100_000, 10_000
COPY_DEADLINE_S = 3_600


def device_names(programs: Programs) -> list[str]:
    count = programs.get("sessions") or (QUICK_SESSIONS if programs["quick"] else SESSIONS)
    return [f"atm-{i:08}" for i in range(count)]


@contextlib.contextmanager
def as_run_failure() -> typing.Iterator[None]:
    """The clients of the tests raise these errors when a broker refuses them or does not answer."""
    try:
        yield
    except (AssertionError, OSError) as error:
        raise RunFailed(repr(error)) from error


def key_file(nodes: Nodes) -> pathlib.Path:
    return nodes.folder / "api-key"


def api_of(nodes: Nodes, node: cluster.Node) -> Api:
    """Uses the key that `store_fleet` has created."""
    return Api(node, key_file(nodes).read_text())


def store_fleet(nodes: Nodes, names: list[str],
                commands: typing.Callable[[str], str] = command_topic) -> int:
    """Fills the first node as a single node, which is far quicker than through three replicas.

    @returns the number of sessions that the node counts"""
    with nodes.first_alone("node.reactors=2", "node.shutdown_timeout=2m") as first, \
            as_run_failure():
        with using(nodes.program):
            key_file(nodes).write_text(first.ctl("api-key", "create", "bench").stdout.strip())
        with api_of(nodes, first) as api:
            register(api, names)
        with contextlib.closing(Devices(commands)) as devices:
            devices.store(first.mqtt_port, names)
        deadline = time.monotonic() + 60  # The gauge follows the shards with a delay.
        while True:
            stored = round(read_metrics(first.http_port)["troupe_sessions_count"])
            if stored >= len(names) or time.monotonic() > deadline:
                return stored
            time.sleep(0.2)


def await_replicas(nodes: Nodes) -> None:
    """Until the other nodes have copied the fleet, the first one acknowledges alone."""
    deadline = time.monotonic() + COPY_DEADLINE_S
    with using(nodes.program):
        while len(placement.voters(cluster.status(nodes.all)).get(0, ())) < len(nodes.storing):
            if time.monotonic() > deadline:
                raise RunFailed(f"the nodes have not copied the fleet in {COPY_DEADLINE_S} s")
            time.sleep(0.5)


def leader_and_followers(nodes: Nodes) -> list[cluster.Node]:
    """The storing nodes, beginning with the leader of the only shard."""
    leaders: dict[int, str] = {}

    def has_leader() -> bool:
        leaders.update(placement.leaders(cluster.status(nodes.all)))
        return bool(leaders)

    with using(nodes.program):
        cluster.wait(has_leader, "the shard has no leader", interval=0.2)
    return sorted(nodes.storing, key=lambda x: x.name != leaders[0])

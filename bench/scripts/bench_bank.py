"""Gives nodes the bank's fleet, which tests/support/bank_fleet.py describes."""

import contextlib
import pathlib
import subprocess
import time
import typing

from bench_brokers import RunFailed
from bench_cluster import Programs
from bench_nodes import Nodes, using
from scripts import cluster
from tests.support import placement
from tests.support.api import Api
from tests.support.bank_fleet import REAL_DEVICES, Devices, device_name, multiply, register
from tests.support.waiting import wait_until

SESSIONS, QUICK_SESSIONS = 100_000, 10_000
COPY_DEADLINE_S = 300


def device_names(programs: Programs) -> list[str]:
    count = programs.get("sessions") or (QUICK_SESSIONS if programs["quick"] else SESSIONS)
    return [device_name(i) for i in range(count)]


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


@contextlib.contextmanager
def timed(seconds: dict[str, float], step: str) -> typing.Iterator[None]:
    began = time.monotonic()
    yield
    seconds[step] = time.monotonic() - began
    print(f"  fleet: {step}: {seconds[step]:.0f} s", flush=True)


def store_real_devices(nodes: Nodes) -> None:
    """Fills the first node as a single node, so that all replicas begin with the same rows."""
    names = [device_name(i) for i in range(REAL_DEVICES)]
    with nodes.first_alone() as first:
        with using(nodes.program):
            key_file(nodes).write_text(first.ctl("api-key", "create", "bench").stdout.strip())
        with api_of(nodes, first) as api, contextlib.closing(Devices()) as devices:
            register(api, names)
            devices.store(first.mqtt_port, names)
            wait_until(lambda: api.get("/device_counts")["counts"]["offline"] == len(names),
                       "the devices do not go offline")


def store_fleet(nodes: Nodes, programs: Programs, size: int, alone: bool = False) -> None:
    """Gives each storing node the fleet, or only the first one. No node runs afterwards."""
    tool = programs["bench"].with_name("multiply_fleet")
    if not tool.exists():
        raise RunFailed(f"{tool} is missing; run ./dev build")
    replicas = nodes.all[:1] if alone else nodes.storing
    seconds: dict[str, float] = {}
    with as_run_failure(), using(nodes.program):
        with timed(seconds, "store"):
            store_real_devices(nodes)
            if not alone:
                cluster.launch(nodes.folder, nodes.all, replicas)
                await_replicas(nodes)
                cluster.end(replicas)
        with timed(seconds, "multiply"):
            multiply(tool, size, (x.data_dir for x in replicas))
        if programs.get("data_check", True):
            with timed(seconds, "data check"):
                ended = subprocess.run([nodes.program, "data", "check", "--data-dir",
                                        replicas[-1].data_dir], capture_output=True, text=True)
            assert ended.returncode == 0, f"the fleet is damaged: {ended.stdout}{ended.stderr}"


def await_replicas(nodes: Nodes) -> None:
    """Until the other nodes have copied the fleet, the first one acknowledges alone."""
    deadline = time.monotonic() + COPY_DEADLINE_S
    with using(nodes.program):
        while len(placement.voters(cluster.status(nodes.all)).get(0, ())) < len(nodes.storing):
            if time.monotonic() > deadline:
                raise RunFailed(f"the nodes have not copied the fleet in {COPY_DEADLINE_S} s")
            time.sleep(0.2)


def leader_and_followers(nodes: Nodes) -> list[cluster.Node]:
    """The storing nodes, beginning with the leader of the only shard."""
    leaders: dict[int, str] = {}

    def has_leader() -> bool:
        leaders.update(placement.leaders(cluster.status(nodes.all)))
        return bool(leaders)

    with using(nodes.program):
        cluster.wait(has_leader, "the shard has no leader", interval=0.2)
    return sorted(nodes.storing, key=lambda x: x.name != leaders[0])

"""The files and processes of a cluster on this machine.

`./dev cluster` (cluster_command.py), the tests and the benchmarks use it. The nodes go on when
the program that started them has ended. They keep their ports, and have certificates that are
made for them. One directory has everything.
"""

import dataclasses
import fcntl
import json
import os
import pathlib
import re
import shutil
import signal
import string
import subprocess
import time
from collections.abc import Callable, Iterable, Sequence
from types import FrameType
from typing import Any

from scripts.free_ports import are_free, free_ports

ROOT = pathlib.Path(__file__).resolve().parent.parent
HOME = ROOT / "build" / "cluster"
PROGRAM = os.environ.get("TROUPE_PROGRAM",
                         str(ROOT / "build" / "release" / "bin" / "troupe"))
NAMES = string.ascii_lowercase
NODES_MAX = 16
PATIENCE = 120.0  # seconds until a node is ready, or has ended
STATE = "cluster.json"
EXIT_NOT_YET = 4  # of a command that has stopped waiting, while the cluster goes on
# Of the first node's MQTT, HTTP and links; the next ones follow.
WELL_KNOWN = (18831, 18084, 17883)

CONFIGURATION = """\
[node]
name = "{name}"
data_dir = "{data_dir}"

[listeners.tcp.default]
bind = "127.0.0.1:{mqtt_port}"

[http]
bind = "127.0.0.1:{http_port}"

[cluster]
enable = true
name = "local"
bind = "127.0.0.1:{cluster_port}"
nodes = {nodes}
cacertfile = "{certs}/ca.pem"
certfile = "{certs}/{name}.pem"
keyfile = "{certs}/{name}.key"
{optional}"""


class Failed(Exception):
    """What to tell the user."""


@dataclasses.dataclass
class Node:
    name: str
    mqtt_port: int
    http_port: int
    cluster_port: int
    data_dir: str
    is_edge: bool = False
    zone: str = ""
    site: str = ""
    replicas: int | None = None  # cluster.replicas, if it is not the default
    must_join: bool = False  # It stores, and the running cluster does not know it yet.

    @property
    def number(self) -> int:
        return NAMES.index(self.name) + 1

    @property
    def address(self) -> str:
        """For the other nodes."""
        return f"127.0.0.1:{self.cluster_port}"

    @property
    def join_command(self) -> list[str]:
        return ["cluster", "join", str(self.number), self.name, self.address,
                *(["--site", self.site] if self.site else [])]

    @property
    def folder(self) -> pathlib.Path:
        return pathlib.Path(self.data_dir).parent

    @property
    def pid(self) -> int:
        """Of its process; 0 if it does not run. The node itself has written it,
        so it is right whatever became of the program that started it."""
        try:
            text = (pathlib.Path(self.data_dir) / "troupe.lock").read_text()
            pid = int(text)
            stat = pathlib.Path(f"/proc/{pid}/stat").read_text()
            words = pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()
        except (OSError, ValueError):
            return 0
        lives = (stat.rpartition(")")[2].split()[0] != "Z"
                 and str(self.folder).encode() in words)
        return pid if lives else 0

    def start(self) -> subprocess.Popen[bytes]:
        """@returns its process, also while its pid is not known elsewhere."""
        with open(self.folder / "out", "wb") as out, \
                open(self.folder / "log", "ab") as log:
            child = subprocess.Popen(
                [PROGRAM, "serve", "--config", str(self.folder / "troupe.toml")],
                stdin=subprocess.DEVNULL, stdout=out, stderr=log,
                start_new_session=True)
        try:
            wait(lambda: self.pid or child.poll() is not None,
                 f"node {self.name} does not begin")
        except BaseException:
            child.kill()  # nobody else knows it
            raise
        return child

    def is_ready(self) -> bool:
        if "ready\n" in (self.folder / "out").read_text():
            return True
        if not self.pid:
            raise Failed(f"node {self.name} does not start:\n{self.last_words()}")
        return False

    def ctl(self, *words: object) -> subprocess.CompletedProcess[str]:
        return subprocess.run([PROGRAM, "ctl", "--data-dir", self.data_dir, *map(str, words)],
                              capture_output=True, text=True, check=False)

    def last_words(self) -> str:
        return (self.folder / "log").read_text()[-2000:]

    def signal(self, number: signal.Signals) -> None:
        if pid := self.pid:
            os.kill(pid, number)
            os.kill(pid, signal.SIGCONT)  # it may have been stopped


interruptions: list[int] = []  # signals that came, until `wait` heeds them


def interrupt(number: int, frame: FrameType | None) -> None:
    """A process that is being started has to be known before it is given up, so
    only `wait` breaks off; or the second signal does."""
    interruptions.append(number)
    if len(interruptions) > 1:
        raise KeyboardInterrupt


def wait(until: Callable[[], object], otherwise: str, interval: float = 0.02) -> None:
    end = time.monotonic() + PATIENCE
    while not until():
        if interruptions:
            interruptions.clear()
            raise KeyboardInterrupt
        if time.monotonic() > end:
            raise Failed(f"{otherwise}, after {PATIENCE:.0f} s")
        time.sleep(interval)


def wait_until_ready(nodes: Iterable[Node]) -> None:
    for x in nodes:
        wait(x.is_ready, f"node {x.name} is not ready: see {x.folder}/log")


def end(nodes: list[Node], how: signal.Signals = signal.SIGTERM) -> None:
    """All at once: the last ones have nobody to agree with."""
    for x in nodes:
        x.signal(how)
    for x in nodes:
        wait(lambda x=x: not x.pid,  # type: ignore[misc]
             f"node {x.name} does not end: see {x.folder}/log")


def choose_ports(names: Sequence[str], well_known: bool) -> list[tuple[int, int, int]]:
    if well_known:
        a, b, c = WELL_KNOWN
        known = [(a + i, b + i, c + i) for i in map(NAMES.index, names)]
        if are_free(port for each in known for port in each):
            return known
    ports = free_ports(3 * len(names))
    return [(ports[i], ports[i + 1], ports[i + 2])
            for i in range(0, len(ports), 3)]


def load(at: pathlib.Path) -> list[Node]:
    try:
        text = (at / STATE).read_text()
    except (FileNotFoundError, NotADirectoryError):
        raise Failed(f"there is no cluster in {at}: ./dev cluster starts one"
                     ) from None
    return [Node(**x) for x in json.loads(text)]


def save(at: pathlib.Path, nodes: list[Node]) -> None:
    at.mkdir(parents=True, exist_ok=True)
    replace_file(at / STATE, json.dumps([dataclasses.asdict(x) for x in nodes]))


def replace_file(file: pathlib.Path, text: str) -> None:
    """A command may be killed at any moment, and must not leave half a file."""
    fresh = file.with_name(file.name + ".new")
    fresh.write_text(text)
    fresh.replace(file)


def find(nodes: list[Node], name: str) -> Node:
    for x in nodes:
        if x.name == name:
            return x
    raise Failed(f"there is no node {name}: " + ", ".join(x.name for x in nodes))


def storing(nodes: Iterable[Node]) -> list[Node]:
    return [x for x in nodes if not x.is_edge]


def plan_nodes(at: pathlib.Path, present: list[Node], count: int, edges: int,
               zones: Sequence[str], site: str) -> list[Node]:
    """The storing nodes get the zones in turn. The name of a removed node is not used again."""
    taken = {x.name for x in present} | {x.stem for x in at.glob("certs/*.pem")}
    names = [x for x in NAMES if x not in taken][:count + edges]
    if len(present) + count + edges > NODES_MAX:
        raise Failed(f"a cluster on one machine has at most {NODES_MAX} nodes")
    if len(names) < count + edges:
        raise Failed("the names a to z are used up: stop the cluster, and start a new one")
    return [Node(name, *ports, str(at / name / "data"), is_edge=i >= count,
                 zone=zones[i % len(zones)] if zones and i < count else "", site=site)
            for i, (name, ports) in enumerate(zip(names, choose_ports(names, at == HOME)))]


def create(at: pathlib.Path, count: int, edges: int = 0, zones: Sequence[str] = (),
           replicas: int | None = None, site: str = "") -> list[Node]:
    """Decides everything, and writes it down at once: a start that is broken off
    is taken up by the next one."""
    if at.exists() and (not at.is_dir() or any(at.iterdir())):
        raise Failed(f"{at} has other files: name an empty directory, or one "
                     "that does not exist")
    nodes = plan_nodes(at, [], count, edges, zones, site)
    for x in storing(nodes):
        x.replicas = replicas
    save(at, nodes)
    return nodes


def extend(at: pathlib.Path, count: int, edges: int = 0, zones: Sequence[str] = (),
           site: str = "") -> list[Node]:
    """Makes the files of further nodes. Without `zones`, the site's smallest zones are filled up.
    Without `site`, the nodes are in that of the first node.

    @returns the new nodes, which are not started.
    """
    nodes = load(at)
    if site and not nodes[0].site:
        raise Failed("the cluster has no site yet: stop it, and start one with --site")
    site = site or nodes[0].site
    new = plan_nodes(at, nodes, count, edges, zones, site)
    used = [x.zone for x in nodes if x.zone and x.site == site]
    for x in storing(new):
        x.must_join, x.replicas = True, storing(nodes)[0].replicas
        if used and not zones:
            x.zone = min(used, key=used.count)
            used.append(x.zone)
    save(at, nodes + new)
    prepare(at, nodes + new)
    return new


def make_certificates(certs: pathlib.Path, nodes: list[Node], lock: int) -> None:
    """@param lock  is inherited by `troupe certs`, which can outlive a killed command"""
    fcntl.flock(lock, fcntl.LOCK_EX)
    missing = [x.name for x in nodes if not (certs / f"{x.name}.pem").exists()]
    if not missing:
        return
    target = certs if certs.exists() else certs.with_suffix(".new")
    if target != certs:
        shutil.rmtree(target, ignore_errors=True)
    for name in missing:
        (target / f"{name}.key").unlink(missing_ok=True)  # of a command that was killed
    made = subprocess.run([PROGRAM, "certs", str(target),
                           *(word for name in missing for word in ("--node", name))],
                          capture_output=True, text=True, check=False, pass_fds=[lock])
    if made.returncode != 0:
        raise Failed(made.stderr.strip())
    target.rename(certs)


def node_list(node: Node, nodes: list[Node]) -> str:
    """The value of cluster.nodes for that node."""
    return json.dumps([f"{x.number} {x.name} {x.address}" for x in storing(nodes)
                       if not x.must_join or x.name == node.name])


def prepare(at: pathlib.Path, nodes: list[Node]) -> None:
    """Makes the files that are not there yet."""
    certs = at / "certs"
    lock = os.open(at, os.O_DIRECTORY)
    try:
        make_certificates(certs, nodes, lock)
    finally:
        os.close(lock)
    for x in nodes:
        x.folder.mkdir(exist_ok=True)
        file = x.folder / "troupe.toml"
        # Defaults are left out, so that an earlier release can read the file too.
        optional = {"role": "edge" if x.is_edge else None,
                    "number": x.number if x.is_edge else None,
                    "zone": x.zone or None, "site": x.site or None, "replicas": x.replicas}
        if not file.exists():
            replace_file(file, CONFIGURATION.format(
                **dataclasses.asdict(x), certs=certs, nodes=node_list(x, nodes),
                optional="".join(f"{key} = {json.dumps(value)}\n"
                                 for key, value in optional.items() if value is not None)))


def update_node_lists(nodes: list[Node]) -> None:
    """A node that starts has to find a present member in its cluster.nodes."""
    for x in nodes:
        file = x.folder / "troupe.toml"
        replace_file(file, re.sub(r"(?m)^nodes = .*", f"nodes = {node_list(x, nodes)}",
                                  file.read_text()))


def running_member(nodes: list[Node], but: str = "") -> Node:
    """A node that takes an operator's commands."""
    for x in storing(nodes):
        if x.pid and not x.must_join and x.name != but:
            return x
    raise Failed(f"no {'other ' if but else ''}storing node runs: "
                 "./dev cluster start starts all nodes")


def has_joined(answer: subprocess.CompletedProcess[str]) -> bool:
    """An earlier `cluster join` may have taken effect without an answer."""
    return answer.returncode == 0 or "is already a member" in answer.stderr


def join(at: pathlib.Path, nodes: list[Node], node: Node) -> None:
    answer = running_member(nodes).ctl(*node.join_command)
    if not has_joined(answer):
        raise Failed(f"node {node.name} cannot join: {answer.stderr.strip()}\n"
                     "./dev cluster start tries again")
    node.must_join = False
    save(at, nodes)
    update_node_lists(nodes)


def launch(at: pathlib.Path, nodes: list[Node], chosen: list[Node]) -> None:
    """Starts those of the chosen nodes that do not run, and lets new ones join."""
    started = []
    try:
        members = [x for x in chosen if not x.must_join]
        for x in members:
            if not x.pid:
                started.append(x.start())
        wait_until_ready(members)
    except BaseException:
        for child in started:
            child.kill()
            child.wait()
        raise
    # A failure from here on leaves the cluster running.
    for x in chosen:
        if x.must_join:
            join(at, nodes, x)
            x.start()
    wait_until_ready(chosen)


def start(at: pathlib.Path, count: int | None, edges: int | None = None,
          zones: Sequence[str] = (), replicas: int | None = None, site: str = "") -> list[Node]:
    """Those that run already go on."""
    if (at / STATE).exists():
        nodes = load(at)
        stores = storing(nodes)
        for wanted, present, what in (
                (count, len(stores), "{} storing nodes"),
                (edges, len(nodes) - len(stores), "{} edge nodes"),
                (set(zones[:len(stores)]) or None, {x.zone for x in stores}, "other zones"),
                (site or None, stores[0].site, "another site"),
                (replicas, 3 if stores[0].replicas is None else stores[0].replicas,
                 "another number of replicas")):
            if wanted not in (None, present):
                raise Failed(f"the cluster in {at} has {what.format(present)}: stop it first, "
                             "or name another --dir")
    else:
        nodes = create(at, count or 3, edges or 0, zones, replicas, site)
    prepare(at, nodes)
    launch(at, nodes, nodes)
    return nodes


def add(at: pathlib.Path, count: int, edges: int = 0, zones: Sequence[str] = (),
        site: str = "") -> list[Node]:
    """Adds nodes to a running cluster. Shards may still be moving when this returns."""
    running_member(load(at))
    names = [x.name for x in extend(at, count, edges, zones, site)]
    nodes = load(at)
    launch(at, nodes, [find(nodes, x) for x in names])
    return nodes


def status(nodes: list[Node], but: str = "") -> dict[str, Any]:
    """The JSON of `cluster status`, which is empty while the node does not answer."""
    parsed: dict[str, Any] = json.loads(
        running_member(nodes, but).ctl("--json", "cluster", "status").stdout or "{}")
    return parsed


def remove(at: pathlib.Path, name: str) -> list[Node]:
    """Returns when the node's replicas have moved and its process has ended."""
    nodes = load(at)
    node = find(nodes, name)

    def is_gone() -> bool:
        listed = status(nodes, but=name).get("nodes")
        return listed is not None and all(x["node"] != name for x in listed)

    if not is_gone():
        answer = running_member(nodes, but=name).ctl("cluster", "remove", name)
        if answer.returncode not in (0, EXIT_NOT_YET):
            raise Failed(answer.stderr.strip())
        wait(is_gone, f"node {name} is still a member: see ./dev cluster ctl cluster shards",
             interval=0.5)
    end([node])
    nodes.remove(node)
    save(at, nodes)
    update_node_lists(nodes)
    shutil.rmtree(node.folder, ignore_errors=True)
    return nodes


def restart(at: pathlib.Path, name: str) -> list[Node]:
    nodes = load(at)
    node = find(nodes, name)
    peers = [x for x in storing(nodes) if x.site == node.site] or storing(nodes)
    running = sum(1 for x in peers if x.pid or x is node)
    if 2 * running <= len(peers):
        raise Failed(f"with node {name}, {running} of {len(peers)} storing nodes would "
                     "run, which is no majority: ./dev cluster start starts all")
    end([node])
    launch(at, nodes, [node])
    return nodes


def stop(at: pathlib.Path, keep: bool) -> None:
    nodes = load(at)
    end(nodes)
    if not keep:
        for x in nodes:
            shutil.rmtree(x.folder, ignore_errors=True)
        for name in ("certs", "certs.new"):
            shutil.rmtree(at / name, ignore_errors=True)
        (at / STATE).unlink()
        if not any(at.iterdir()):
            at.rmdir()

#!/usr/bin/env python3
"""A cluster of Troupe on this machine, for trying and for programs.

usage: cluster.py [start] [--nodes N] [--dir DIR] [--json]
       cluster.py restart NAME [--dir DIR] [--json]
       cluster.py stop [--keep] [--dir DIR]

The nodes go on when this has ended. They keep their ports, and have certificates
that are made for them. DIR has everything; `stop` removes it.
"""

import argparse
import dataclasses
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterable
from types import FrameType

from scripts.free_ports import are_free, free_ports

ROOT = pathlib.Path(__file__).resolve().parent.parent
HOME = ROOT / "build" / "cluster"
PROGRAM = os.environ.get("TROUPE_PROGRAM",
                         str(ROOT / "build" / "release" / "bin" / "troupe"))
NAMES = "abcdefg"
PATIENCE = 120.0  # seconds until a node is ready, or has ended
STATE = "cluster.json"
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
"""


class Failed(Exception):
    """What to tell the user."""


@dataclasses.dataclass
class Node:
    name: str
    mqtt_port: int
    http_port: int
    cluster_port: int
    data_dir: str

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


def wait(until: Callable[[], object], otherwise: str) -> None:
    end = time.monotonic() + PATIENCE
    while not until():
        if interruptions:
            interruptions.clear()
            raise KeyboardInterrupt
        if time.monotonic() > end:
            raise Failed(f"{otherwise}, after {PATIENCE:.0f} s")
        time.sleep(0.02)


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


def choose_ports(count: int, well_known: bool) -> list[tuple[int, int, int]]:
    if well_known:
        a, b, c = WELL_KNOWN
        known = [(a + i, b + i, c + i) for i in range(count)]
        if are_free(port for each in known for port in each):
            return known
    ports = free_ports(3 * count)
    return [(ports[i], ports[i + 1], ports[i + 2])
            for i in range(0, len(ports), 3)]


def load(at: pathlib.Path) -> list[Node]:
    try:
        text = (at / STATE).read_text()
    except (FileNotFoundError, NotADirectoryError):
        raise Failed(f"there is no cluster in {at}: ./dev cluster starts one"
                     ) from None
    return [Node(**x) for x in json.loads(text)]


def create(at: pathlib.Path, count: int) -> list[Node]:
    """Decides everything, and writes it down at once: a start that is broken off
    is taken up by the next one."""
    if at.exists() and (not at.is_dir() or any(at.iterdir())):
        raise Failed(f"{at} has other files: name an empty directory, or one "
                     "that does not exist")
    nodes = [Node(name, *ports, str(at / name / "data")) for name, ports
             in zip(NAMES, choose_ports(count, well_known=at == HOME))]
    at.mkdir(parents=True, exist_ok=True)
    fresh = at / (STATE + ".new")
    fresh.write_text(json.dumps([dataclasses.asdict(x) for x in nodes]))
    fresh.replace(at / STATE)
    return nodes


def prepare(at: pathlib.Path, nodes: list[Node]) -> None:
    """Makes the files that are not there yet."""
    certs = at / "certs"
    if not certs.exists():
        fresh = at / "certs.new"
        shutil.rmtree(fresh, ignore_errors=True)
        words = [PROGRAM, "certs", str(fresh)]
        for x in nodes:
            words += ["--node", x.name]
        made = subprocess.run(words, capture_output=True, text=True, check=False)
        if made.returncode != 0:
            raise Failed(made.stderr.strip())
        fresh.rename(certs)
    listed = json.dumps([f"{i} {x.name} 127.0.0.1:{x.cluster_port}"
                         for i, x in enumerate(nodes, start=1)])
    for x in nodes:
        x.folder.mkdir(exist_ok=True)
        file = x.folder / "troupe.toml"
        if not file.exists():
            fresh = file.with_suffix(".new")  # a start may be killed here
            fresh.write_text(CONFIGURATION.format(
                **dataclasses.asdict(x), certs=certs, nodes=listed))
            fresh.replace(file)


def start(at: pathlib.Path, count: int | None) -> list[Node]:
    """Those that run already go on."""
    if (at / STATE).exists():
        nodes = load(at)
        if count not in (None, len(nodes)):
            raise Failed(f"the cluster in {at} has {len(nodes)} nodes: stop it "
                         "first, or name another --dir")
    else:
        nodes = create(at, count or 3)
    prepare(at, nodes)
    started = []
    try:
        for x in nodes:
            if not x.pid:
                started.append(x.start())
        wait_until_ready(nodes)
    except BaseException:
        for child in started:
            child.kill()
            child.wait()
        raise
    return nodes


def restart(at: pathlib.Path, name: str) -> list[Node]:
    nodes = load(at)
    found = [x for x in nodes if x.name == name]
    if not found:
        raise Failed(f"there is no node {name}: "
                     + ", ".join(x.name for x in nodes))
    others = sum(1 for x in nodes if x.pid and x.name != name)
    if 2 * (others + 1) <= len(nodes):
        raise Failed(f"with node {name} {others + 1} of {len(nodes)} nodes would "
                     "run, which is no majority: ./dev cluster start starts all")
    end(found)
    found[0].start()
    wait_until_ready(found)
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


def describe(nodes: list[Node], at: pathlib.Path) -> str:
    a, b, c = nodes[0], nodes[len(nodes) // 2], nodes[-1]
    lines = [f"{len(nodes)} nodes serve as one broker:", ""]
    lines += [f"  {x.name}  MQTT 127.0.0.1:{x.mqtt_port}  "
              f"HTTP 127.0.0.1:{x.http_port}  process {x.pid or 'ended'}  "
              f"{x.folder}/log" for x in nodes]
    where = "" if at == HOME else f" --dir {at}"
    lines += ["", "Try next, in two terminals:", "",
              f"  mosquitto_sub -V 5 -p {a.mqtt_port} -q 1 -t 'plant/#' -v",
              f"  mosquitto_pub -V 5 -p {c.mqtt_port} -q 1 "
              "-t plant/7/temperature -m 21.5"]
    if len(nodes) > 2:
        session = "-V 5 -i till-5 -c -x 3600 -q 1 -t orders/5"
        lines += ["", f"Kill node {a.name} while messages flow, and count them on "
                  f"node {c.name}:", "",
                  f"  mosquitto_sub -p {a.mqtt_port} {session} -E",
                  f"  seq 20000 | mosquitto_pub -V 5 -p {b.mqtt_port} -q 1 "
                  "-t orders/5 -l &",
                  f"  sleep 0.5; kill -9 {a.pid}; wait",
                  f"  mosquitto_sub -p {c.mqtt_port} {session} -C 20000 "
                  "| sort -u | wc -l"]
    lines += ["", "Then:", "", f"  ./dev cluster restart {a.name}{where}",
              f"  ./dev cluster stop{where}", ""]
    return "\n".join(lines)


def parse(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="./dev cluster", description=__doc__.split("\n\n")[0],
        epilog="The nodes go on when this has ended. `start` starts again those "
        "that have ended, and `stop` removes their data.")
    parser.add_argument("what", nargs="?", default="start",
                        choices=("start", "restart", "stop"))
    parser.add_argument("name", nargs="?", help="of the node to restart")
    parser.add_argument("--nodes", type=int, metavar="N",
                        choices=range(1, len(NAMES) + 1),
                        help=f"start: how many (3), up to {len(NAMES)}")
    parser.add_argument("--dir", type=pathlib.Path, metavar="DIR", default=HOME,
                        help="where everything is (build/cluster)")
    parser.add_argument("--json", action="store_true",
                        help="print name, pid, mqtt_port, http_port and "
                        "data_dir of each node")
    parser.add_argument("--keep", action="store_true",
                        help="stop: leave DIR, for another start")
    parser.add_argument("--check", action="store_true", help=argparse.SUPPRESS)
    args = parser.parse_args(words)
    if args.what == "restart" and args.name is None:
        parser.error("restart takes the name of a node, such as a")
    if args.what != "restart" and args.name is not None:
        parser.error(f"{args.what} takes no name: it is for all nodes")
    if args.nodes is not None and args.what != "start":
        parser.error(f"{args.what} takes no --nodes")
    if args.keep and args.what != "stop":
        parser.error(f"{args.what} takes no --keep")
    return args


def carry_out(args: argparse.Namespace) -> None:
    at = args.dir.resolve()
    if args.what == "stop":
        stop(at, args.keep)
        return
    if not pathlib.Path(PROGRAM).exists():
        raise Failed(f"there is no {PROGRAM}: ./dev build makes it")
    nodes = (start(at, args.nodes) if args.what == "start"
             else restart(at, args.name))
    if args.json:
        print(json.dumps([{"name": x.name, "pid": x.pid,
                           "mqtt_port": x.mqtt_port, "http_port": x.http_port,
                           "data_dir": x.data_dir} for x in nodes]))
    else:
        print(describe(nodes, at))


def main(words: list[str]) -> int:
    args = parse(words)
    if args.check:  # of the words alone, before anything is built for them
        return 0
    signal.signal(signal.SIGINT, interrupt)
    signal.signal(signal.SIGTERM, interrupt)
    try:
        carry_out(args)
    except (Failed, OSError) as e:
        print(f"cluster: {e}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("cluster: interrupted", file=sys.stderr)
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

#!/usr/bin/env python3
"""A cluster of Troupe on this machine, for trying and for programs."""

import argparse
import json
import os
import pathlib
import re
import signal
import sys

from scripts import cluster
from scripts.cluster import HOME, NODES_MAX, Failed, Node

USAGE = """\
./dev cluster [start] [--nodes N] [--edges N] [--zones A,B,...] [--replicas N] [--site NAME]
       ./dev cluster add [--nodes N] [--edges N] [--zones A,B,...] [--site NAME]
       ./dev cluster remove NAME
       ./dev cluster restart NAME
       ./dev cluster ctl ARGS
       ./dev cluster stop [--keep]"""

EPILOG = """The nodes go on when this has ended. `start` starts again those that have ended.
`add` and `remove` change a running cluster, and wait until the shards have moved. `ctl` runs
`troupe ctl` on a node. `stop` removes all data."""

# The commands that take an option.
COMMANDS_OF = {"nodes": ("start", "add"), "edges": ("start", "add"), "zones": ("start", "add"),
               "site": ("start", "add"), "replicas": ("start",), "keep": ("stop",)}


def zone_list(text: str) -> list[str]:
    if not re.fullmatch(r"[\w.-]{1,63}(,[\w.-]{1,63})*", text, re.ASCII):
        raise argparse.ArgumentTypeError(f"{text!r} is not a list of names, such as x,y,z")
    return text.split(",")


def site_name(text: str) -> str:
    if not re.fullmatch(r"[\w.-]{1,63}", text, re.ASCII):
        raise argparse.ArgumentTypeError(f"{text!r} is not a name, such as east")
    return text


def parse(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev cluster", usage=USAGE, description=__doc__,
                                     epilog=EPILOG)
    parser.add_argument("what", nargs="?", default="start",
                        choices=("start", "add", "remove", "restart", "ctl", "stop"))
    parser.add_argument("name", nargs="?", help="the node to remove or restart")
    parser.add_argument("--nodes", type=int, metavar="N", choices=range(1, NODES_MAX + 1),
                        help="how many storing nodes (start: 3; add: 1, or none with --edges)")
    parser.add_argument("--edges", type=int, metavar="N", choices=range(NODES_MAX),
                        help="how many edge nodes, which have clients and no data")
    parser.add_argument("--zones", type=zone_list, metavar="A,B,...",
                        help="the zones that the storing nodes get in turn (add: the smallest)")
    parser.add_argument("--site", type=site_name, metavar="NAME",
                        help="the site of the nodes; add: another site is the standby")
    parser.add_argument("--replicas", type=int, choices=(0, 3, 5, 7),
                        help="how many nodes store each shard (3); 0 means all")
    parser.add_argument("--dir", type=pathlib.Path, metavar="DIR", default=HOME,
                        help="where everything is (build/cluster)")
    parser.add_argument("--json", action="store_true",
                        help="print name, role, zone, site, pid, mqtt_port, http_port and "
                        "data_dir of each node")
    parser.add_argument("--keep", action="store_true", default=None,
                        help="stop: leave DIR, for another start")
    parser.add_argument("--check", action="store_true", help=argparse.SUPPRESS)
    ctl_words: list[str] = []
    if "ctl" in words and not {"-h", "--help"} & set(words):
        # All that follows belongs to `troupe ctl`, except --dir.
        words, ctl_words = words[:words.index("ctl") + 1], words[words.index("ctl") + 1:]
        if "--dir" in ctl_words:
            at = ctl_words.index("--dir")
            words += ctl_words[at:at + 2]
            del ctl_words[at:at + 2]
    args = parser.parse_args(words)
    args.ctl_words = ctl_words
    if args.what == "ctl" and not ctl_words:
        parser.error("ctl takes a command, such as: cluster status")
    if args.what in ("restart", "remove") and args.name is None:
        parser.error(f"{args.what} takes the name of a node, such as a")
    if args.what not in ("restart", "remove") and args.name is not None:
        parser.error(f"{args.what} takes no name")
    for option, commands in COMMANDS_OF.items():
        if getattr(args, option) is not None and args.what not in commands:
            parser.error(f"{args.what} takes no --{option}")
    return args


def list_nodes(nodes: list[Node]) -> list[str]:
    roles = ["edge" if x.is_edge else f"zone {x.zone}" if x.zone else "storage" for x in nodes]
    roles = [f"{role}, site {x.site}" if x.site else role for x, role in zip(nodes, roles)]
    width = max(map(len, roles))
    return [f"{len(nodes)} nodes serve as one broker:", "",
            *(f"  {x.name}  {role:{width}}  MQTT 127.0.0.1:{x.mqtt_port}  "
              f"HTTP 127.0.0.1:{x.http_port}  process {x.pid or 'ended'}  "
              f"{x.folder}/log" for x, role in zip(nodes, roles))]


def suggest(nodes: list[Node], at: pathlib.Path) -> list[str]:
    a, b, c = nodes[0], nodes[len(nodes) // 2], nodes[-1]
    where = "" if at == HOME else f" --dir {at}"
    lines = ["", "Try next, in two terminals:", "",
             f"  mosquitto_sub -V 5 -p {a.mqtt_port} -q 1 -t 'plant/#' -v",
             f"  mosquitto_pub -V 5 -p {c.mqtt_port} -q 1 "
             "-t plant/7/temperature -m 21.5"]
    if len(cluster.storing(nodes)) > 2:
        session = "-V 5 -i till-5 -c -x 3600 -q 1 -t orders/5"
        lines += ["", f"Kill node {a.name} while messages flow, and count them on "
                  f"node {c.name}:", "",
                  f"  mosquitto_sub -p {a.mqtt_port} {session} -E",
                  f"  seq 20000 | mosquitto_pub -V 5 -p {b.mqtt_port} -q 1 "
                  "-t orders/5 -l &",
                  f"  sleep 0.5; kill -9 {a.pid}; wait",
                  f"  mosquitto_sub -p {c.mqtt_port} {session} -C 20000 "
                  "| sort -u | wc -l"]
    return [*lines, "", "Then:", "", f"  ./dev cluster restart {a.name}{where}",
            f"  ./dev cluster add --nodes 3 --edges 2{where}",
            f"  ./dev cluster stop{where}", ""]


def wait_until_placed(nodes: list[Node]) -> None:
    """Prints the progress. Moves wait for a node that is down, so then this does not."""
    shown, settled = "", False

    def has_changed() -> bool:
        nonlocal shown, settled
        status = cluster.status(nodes)
        placement = status.get("placement")
        settled = not all(x.pid for x in nodes) or bool(
            placement and placement["settled"]
            and all(one["follows"] for x in status["shards"] for one in x["replicas"]))
        if not placement or placement["text"] == shown or len(cluster.storing(nodes)) <= 3:
            return settled
        shown = placement["text"]
        print(shown, file=sys.stderr, flush=True)
        return True

    while not settled:
        cluster.wait(has_changed, "the shards do not move: see ./dev cluster ctl cluster shards",
                     interval=0.5)


def carry_out(args: argparse.Namespace) -> None:
    at = args.dir.resolve()
    if args.what == "stop":
        cluster.stop(at, bool(args.keep))
        return
    if not pathlib.Path(cluster.PROGRAM).exists():
        raise Failed(f"there is no {cluster.PROGRAM}: ./dev build makes it")
    if args.what == "ctl":
        data_dir = cluster.running_member(cluster.load(at)).data_dir
        os.execv(cluster.PROGRAM, [cluster.PROGRAM, "ctl", "--data-dir", data_dir, *args.ctl_words])
    elif args.what == "start":
        nodes = cluster.start(at, args.nodes, args.edges, args.zones or (), args.replicas,
                              args.site or "")
        if len(cluster.storing(nodes)) > 1:
            wait_until_placed(nodes)
    elif args.what == "add":
        nodes = cluster.add(at, args.nodes or int(not args.edges), args.edges or 0,
                            args.zones or (), args.site or "")
        wait_until_placed(nodes)
    elif args.what == "remove":
        nodes = cluster.remove(at, args.name)
    else:
        nodes = cluster.restart(at, args.name)
    if args.json:
        print(json.dumps([{"name": x.name, "role": "edge" if x.is_edge else "storage",
                           "zone": x.zone, "site": x.site, "pid": x.pid, "mqtt_port": x.mqtt_port,
                           "http_port": x.http_port, "data_dir": x.data_dir} for x in nodes]))
    else:
        suggestions = suggest(nodes, at) if args.what in ("start", "restart") else []
        print("\n".join(list_nodes(nodes) + suggestions))


def main(words: list[str]) -> int:
    args = parse(words)
    if args.check:  # of the words alone, before anything is built for them
        return 0
    signal.signal(signal.SIGINT, cluster.interrupt)
    signal.signal(signal.SIGTERM, cluster.interrupt)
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

#!/usr/bin/env python3
"""Makes the data directories of three nodes that are killed under load, and a record of
what their clients are owed: the file that `cluster_fixture_test.py` opens.

    PYTHONPATH=. TROUPE_PROGRAM=troupe \\
        tests/formats/cluster_fixture.py tests/formats/cluster_data/NAME.tar.xz

Node a flushes its rows often, and the others never do. The program that opens the fixture
therefore applies entries on b and c that the program that made it has applied on a.
"""

import contextlib
import itertools
import json
import pathlib
import shutil
import signal
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from tests.formats import access_records, device_records, history_records
from tests.formats.device import Device
from tests.formats.fixture import pack
from tests.support.cluster import Cluster, Node
from tests.support.packets import Will
from tests.support.waiting import wait_until

SETTINGS = ("shards.count=4", "storage.reserve=0", *access_records.SETTINGS)
MAKING = (*SETTINGS, "sys_topics.sys_msg_interval=disabled",
          "sys_topics.sys_heartbeat_interval=disabled")
CLIENTS_PER_NODE = 8
MESSAGES_PER_NODE = 150


def start(node: Node) -> None:
    node.start(f"storage.flush_interval={'100ms' if node.name == 'a' else '10m'}")


def connect_with_wills(node: Node, prefix: str) -> list[Device]:
    names = [f"{prefix}-{node.name}{i}" for i in range(CLIENTS_PER_NODE)]
    return [Device(node.mqtt_port).enter(x, will=Will(f"will/{x}", x, 1)) for x in names]


def publish_until_killed(node: Node, acknowledged: dict[str, int]) -> None:
    topic = f"load/{node.name}"
    with Device(node.mqtt_port) as writer:
        writer.enter(f"writer-{node.name}", 0)
        with contextlib.suppress(AssertionError, OSError):
            for number in itertools.count():
                writer.say(topic, str(number))
                acknowledged[topic] = number + 1


def run_until_killed(cluster: Cluster) -> dict[str, Any]:
    """@returns what the test has to know."""
    for node in cluster.nodes:
        start(node)
    for node in cluster.nodes:
        node.wait_until_ready()
    devices = device_records.create(cluster.nodes[0])
    history = history_records.create(cluster.nodes[0], devices["key"])
    access = access_records.create(cluster.nodes[0])
    with Device(cluster.nodes[0].mqtt_port).enter("reader") as reader:
        reader.subscribe("load/+", 1)
        reader.subscribe("will/+", 1)
    clients = [x for node in cluster.nodes for x in connect_with_wills(node, "early")]
    # The logs get the end of a node while the other nodes own sessions.
    last = cluster.nodes[-1]
    last.kill()
    start(last)
    last.wait_until_ready()
    clients += [x for node in cluster.nodes for x in connect_with_wills(node, "late")]
    acknowledged = {f"load/{node.name}": 0 for node in cluster.nodes}
    with ThreadPoolExecutor(len(cluster.nodes)) as pool:
        for node in cluster.nodes:
            pool.submit(publish_until_killed, node, acknowledged)
        try:
            wait_until(lambda: min(acknowledged.values()) >= MESSAGES_PER_NODE,
                       "the publishers make no progress")
        finally:
            for node in cluster.nodes:
                node.process.send_signal(signal.SIGKILL)
    for client in clients:
        client.socket.close()
    return {"settings": SETTINGS, "acknowledged": acknowledged, "access": access,
            "devices": devices, "history": history,
            "wills": [x.owed.client_id for x in clients]}


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="troupe-fixture-") as name, \
            Cluster(*MAKING, http=True, start=False) as cluster:
        folder = pathlib.Path(name)
        owed = run_until_killed(cluster)
        for node in cluster.nodes:
            node.process.wait()
            shutil.copytree(node.data_dir, folder / "data" / node.name,
                            ignore=shutil.ignore_patterns("troupe.sock"))
        (folder / "owed.json").write_text(json.dumps(owed, indent=1))
        pack(folder, pathlib.Path(sys.argv[1]))


if __name__ == "__main__":
    main()

"""Unpacks the data of three nodes of a release, and checks what their clients are owed."""

import collections
import contextlib
import json
import pathlib
import shutil
import tarfile
import unittest
from collections.abc import Iterator
from typing import Any

from tests.formats import access_records, device_records, history_records
from tests.formats.device import Device, Message
from tests.support.broker import troupe
from tests.support.cluster import TOLERATE_STALLS, Cluster
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.versions import OLD, format_of
from tests.support.waiting import eventually

DATA = pathlib.Path(__file__).parent / "cluster_data"


class ClusterCase(unittest.TestCase):
    @contextlib.contextmanager
    def unpacked(self, archive: pathlib.Path,
                 lost: str = "") -> Iterator[tuple[Cluster, dict[str, Any]]]:
        """The nodes are not started.

        @param lost  the name of a node that gets an empty disk
        """
        with tarfile.open(archive) as packed:
            file = packed.extractfile("owed.json")
            assert file is not None
            owed = json.load(file)
            with Cluster(*owed["settings"], "storage.flush_interval=100ms", TOLERATE_STALLS,
                         "durability.max_clock_jump=10m",  # Most of the downtime is skipped.
                         OPEN_HEAD_OFFICE, http=True, start=False) as cluster:
                packed.extractall(cluster.directory)
                for node in cluster.nodes:
                    if node.name != lost:
                        shutil.copytree(cluster.directory / "data" / node.name, node.data_dir,
                                        dirs_exist_ok=True)
                yield cluster, owed

    def check_all(self, cluster: Cluster, owed: dict[str, Any]) -> None:
        """All nodes must be ready. They are killed in the end."""
        access = owed.get("access", {})  # since cluster version 7
        history = owed.get("history", {})  # since cluster version 9
        self.check_sessions(cluster, owed["wills"], sum(
            x.get("offline_sessions", 0) for x in (access, history)))
        if history:
            history_records.check(cluster.nodes[-1], history)
        if access:
            access_records.check(cluster.nodes, access)
        if "devices" in owed:  # since cluster version 8
            device_records.check(cluster.nodes[-1], owed["devices"])
        self.check_messages(cluster, owed["acknowledged"], owed["wills"])
        self.check_finalization(cluster)
        self.check_data(cluster)

    def connect(self, port: int, client_id: str) -> Device:
        client = Device(port)
        self.addCleanup(client.socket.close)
        return client.enter(client_id)

    def check_sessions(self, cluster: Cluster, client_ids: list[str], others: int) -> None:
        """Every replica has released the former owners, and kept their sessions."""
        offline = len(client_ids) + others + 1  # with the reader
        eventually(lambda: all(node.ask("status")["sessions_offline"] == offline
                               for node in cluster.nodes),
                   "a replica still has owners from before the upgrade")
        for i, client_id in enumerate(client_ids):
            port = cluster.nodes[i % len(cluster.nodes)].mqtt_port
            self.assertTrue(self.connect(port, client_id).session_present, client_id)

    def check_messages(self, cluster: Cluster, acknowledged: dict[str, int],
                       client_ids: list[str]) -> None:
        """The reader gets every acknowledged message in order, and every Will once."""
        node = cluster.nodes[-1]
        wills = [f"will/{x}" for x in client_ids]
        reader = self.connect(node.mqtt_port, "reader")
        payloads: dict[str, list[str]] = collections.defaultdict(list)
        unfinished = {*acknowledged, *wills}

        def read() -> None:
            message = reader.next_event()
            assert isinstance(message, Message), message
            if message.payload == "end":
                unfinished.remove(message.topic)
            else:
                payloads[message.topic].append(message.payload)

        # A Will travels to the shard of its topic, so an earlier marker could overtake it.
        while not all(payloads[topic] for topic in wills):
            read()
        writer = self.connect(node.mqtt_port, "writer")
        for topic in (*acknowledged, *wills):
            writer.say(topic, "end")
        while unfinished:
            read()
        for topic, client_id in zip(wills, client_ids):
            self.assertEqual([client_id], payloads[topic])
        for topic, count in acknowledged.items():
            # One more message was in flight when the nodes were killed.
            self.assertIn(len(payloads[topic]), (count, count + 1))
            self.assertEqual([str(i) for i in range(len(payloads[topic]))], payloads[topic])

    def check_finalization(self, cluster: Cluster) -> None:
        """Replicas are equal, whichever program has applied the old entries."""
        for node in cluster.nodes:  # The last release can still open the data.
            self.assertEqual(OLD, node.ask("cluster", "version")["version"])
            self.assertEqual(OLD, format_of(node.data_dir))
        node = cluster.nodes[0]

        def is_verified() -> bool:
            answer = node.ctl("cluster", "verify")
            self.assertNotEqual(1, answer.returncode, answer.stdout + answer.stderr)
            return bool(answer.returncode == 0)

        eventually(is_verified)
        eventually(lambda: node.ctl("cluster", "finalize").returncode == 0)
        eventually(is_verified)

    def check_data(self, cluster: Cluster) -> None:
        """The nodes are killed while they own sessions, so that these rows are checked too."""
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            answer = troupe("data", "check", "--data-dir", node.data_dir)
            self.assertEqual(0, answer.returncode, answer.stdout + answer.stderr)

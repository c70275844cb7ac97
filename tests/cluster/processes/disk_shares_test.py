#!/usr/bin/env python3
"""Quotas hold for publishers on an edge node, for users in shards stored elsewhere, and for
tenants."""

import tempfile
import unittest
from unittest import mock

from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.small_disk import Disk, isolate_mounts
from tests.support.tenants import listeners_of, tenant_metric
from tests.support.waiting import eventually

QUOTA_EXCEEDED = 0x97
#: The disk always counts as low, and a user may fill about 10 MB of it.
SETTINGS = (TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "shards.count=4", "storage.low_space=2000MB",
            "storage.full_space=1MB", "storage.flush_interval=200ms", "storage.tail=0MB",
            "storage.sweep_interval=1s", "durable.client_share=1", "durable.user_share=0.01")


def setUpModule() -> None:
    isolate_mounts()


def leave_session(node: Node, name: str, topic: str, user: str | None = None) -> None:
    with Client(node.port).connect(name, expiry=3600, user=user) as device:
        device.subscribe(topic, 1)


def names_by_shard(node: Node, publisher: Client) -> dict[int, str]:
    """A client id and a topic with the same text have the same shard."""
    names = [f"name-{i}" for i in range(16)]
    for name in names:
        leave_session(node, name, name)
        publisher.publish_acked(name, b"x")

    def backlogs() -> dict[int, str]:
        found = {x["shard"]: x["clientid"] for x in node.ask("backlog")}
        return found if len(found) == 4 else {}

    return eventually(backlogs)


class Shares(unittest.TestCase):
    def test_a_user_over_its_share_is_refused_on_an_edge_node(self) -> None:
        disk = Disk(1_200)
        self.addCleanup(disk.close)
        with mock.patch.object(tempfile, "tempdir", disk.at):
            cluster = self.enterContext(Cluster(*SETTINGS, nodes=4, edges=1))
        placed = cluster.wait_until_placed()
        edge, = cluster.edges
        publisher = self.enterContext(Client(edge.port)).connect("publisher")
        names = names_by_shard(edge, publisher)

        # The leader of the topic's shard does not store the session.
        of_topic, of_session = next(
            (shard, other) for shard, leader in cluster.leaders().items()
            for other, voters in placed.items() if leader not in voters)
        for shard in (of_topic, of_session):
            Client(edge.port).connect(names[shard]).socket.close()  # Clean Start ends the session
        leave_session(edge, names[of_session], names[of_topic], user="bank")
        for _ in range(150):
            publisher.publish_acked(names[of_topic], bytes(100_000))
        eventually(lambda: publisher.publish_acked(names[of_topic], b"x") == QUOTA_EXCEEDED)
        self.assertEqual(0, publisher.publish_acked(
            names[min(set(names) - {of_topic, of_session})], b"x"))

    def test_a_tenant_over_its_share_is_refused_on_every_node(self) -> None:
        disk = Disk(1_200)
        self.addCleanup(disk.close)
        with mock.patch.object(tempfile, "tempdir", disk.at):
            cluster = self.enterContext(Cluster(
                *SETTINGS, "storage.low_space=2MB", "retainer.max_retained_messages=20",
                *listeners_of("north", "south"), edges=1, http=True))
        cluster.wait_until_placed()
        edge, = cluster.edges
        for name in ("north", "south"):
            edge.ask("tenant", "create", name)
        eventually(lambda: all(tenant_metric(x, "sessions", "south") == 0 for x in cluster.nodes))

        def client(node: Node, tenant: str) -> Client:
            made: Client = self.enterContext(Client(node.port_of(f"tcp:{tenant}")))
            return made.connect(f"{tenant}-{node.name}")

        north = [client(node, "north") for node in cluster.nodes]
        south = client(edge, "south")
        codes = [north[-1].publish_acked(f"state/{i}", b"x", retain=True) for i in range(12)]
        self.assertEqual([0x10] * 10 + [QUOTA_EXCEEDED] * 2, codes)
        eventually(lambda: all(tenant_metric(x, "retained_messages", "north") == 10
                               for x in cluster.nodes))
        for one in north:
            self.assertEqual(QUOTA_EXCEEDED, one.publish_acked("more", b"x", retain=True))
            self.assertEqual(0x10, one.publish_acked("state/0", b"y", retain=True))
        self.assertEqual(0x10, south.publish_acked("state/0", b"x", retain=True))

        leave_session(edge, "ledger", "+/payments")  # of the head office
        for _ in range(150):
            self.assertEqual(0, north[-1].publish_acked("payments", bytes(100_000)))
        edge.ask("tenant", "set", "north", "--storage-percent", "1")
        for one in north:
            eventually(lambda: one.publish_acked("payments", b"x") == QUOTA_EXCEEDED)
        self.assertEqual(0, south.publish_acked("payments", b"x"))
        eventually(lambda: edge.ask("tenant", "show", "north")["disk_share_reached"] == 3)
        edge.ask("tenant", "set", "north", "--storage-percent", "default")
        eventually(lambda: north[-1].publish_acked("payments", b"x") == 0)


if __name__ == "__main__":
    unittest.main()

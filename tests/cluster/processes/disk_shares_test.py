#!/usr/bin/env python3
"""Disk quotas hold for publishers on an edge node, and for users in shards stored elsewhere."""

import tempfile
import unittest
from unittest import mock

from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.small_disk import Disk, isolate_mounts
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


if __name__ == "__main__":
    unittest.main()

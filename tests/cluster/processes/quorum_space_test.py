#!/usr/bin/env python3
"""Quotas follow the space of a quorum, backlogs drain, and their space returns."""

import pathlib
import time
import unittest

from tests.support.backlogs import (FULL, MEGABYTE, Backend, backlog_alarms, durable, fill,
                                    leave_session, publish_until_refused)
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.disk_faults import DiskFaults
from tests.support.small_disk import Disk, isolate_mounts
from tests.support.tenants import listeners_of
from tests.support.waiting import eventually


def setUpModule() -> None:
    isolate_mounts()


class QuorumSpace(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(
            TOLERATE_SLOW_DISKS, TOLERATE_STALLS, *listeners_of("north"), "shards.count=4",
            edges=1, http=True, start=False))
        self.edge, = self.cluster.edges
        self.disks, self.faults = {}, {}
        for node in self.cluster.nodes:
            self.disks[node] = Disk(4_000)
            self.addCleanup(self.disks[node].close)
            self.faults[node] = DiskFaults(node.directory / "faults")
            self.addCleanup(self.faults[node].close)
            node.data_dir = pathlib.Path(self.disks[node].at) / "data"
            node.start(env=self.faults[node].env)
            self.addCleanup(node.kill)
        for node in self.cluster.nodes:
            node.wait_until_ready()
        self.cluster.wait_until_placed()

    def till(self, port: int) -> Client:
        client: Client = self.enterContext(Client(port)).connect(f"till-{port}")
        return client

    def is_suspended(self, node: Node) -> bool:
        return any(x["disk"]["suspended"] for x in node.ask_whole("cluster", "status")["nodes"]
                   if x["node"] == node.name)

    def test_one_nearly_full_disk_refuses_nothing_and_two_lose_nothing(self) -> None:
        a, b, _ = self.cluster.storing
        a.ask("stream", "create", "all", "pay/#")
        leave_session(a.mqtt_port, "ledger", "pay/#")
        tills = [self.till(node.mqtt_port) for node in self.cluster.nodes]
        count = fill(tills[0], "pay", 300)
        self.faults[a].report_free(300 * MEGABYTE)
        eventually(lambda: backlog_alarms(a) or "storage.share" in a.log())
        count += sum(fill(till, "pay", 30, size=10) for till in tills)
        self.assertEqual(0, sum(node.metric("troupe_delivery_dropped_over_share")
                                for node in self.cluster.nodes))
        self.assertEqual({"ledger": False}, backlog_alarms(a))

        self.faults[b].report_free(300 * MEGABYTE)
        count += sum(publish_until_refused(till, "pay/0") for till in tills)
        with durable(self.edge.mqtt_port, "ledger") as ledger:
            ledger.take(count)
            eventually(lambda: bool(tills[-1].publish_acked("pay/0", b"x") == 0))

    def test_a_backend_on_an_edge_node_drains_a_full_tenant(self) -> None:
        self.edge.ask("tenant", "create", "north", "--storage-percent", "1")
        port = self.edge.port_of("tcp:north")
        leave_session(port, "backend", "$share/g/readings/#")
        leave_session(port, "device", "replies/#")
        till = self.till(port)
        count = fill(till, "readings", 100)
        for node in self.cluster.storing:
            self.faults[node].report_free(500 * MEGABYTE)
        earlier = publish_until_refused(till, "replies/1")
        with durable(port, "backend") as backend:
            Backend(backend).finish(count)
        with durable(port, "device") as device:
            self.assertEqual(count, device.take(earlier + count).count(("replies/1", b"done")))

    def fill_disks(self, nodes: list[Node]) -> int:
        """Returns the size of a backlog without which the disks are no longer full."""
        leave_session(self.edge.mqtt_port, "backend", "readings/#")
        leave_session(self.edge.mqtt_port, "device", "replies/#")
        count = fill(self.till(self.edge.mqtt_port), "readings", 200, size=750_000)
        full_since = time.monotonic()

        def stay_full() -> bool:
            """A full node trims its log and flushes its tables. This takes that space away."""
            nonlocal full_since
            for node in nodes:
                if self.disks[node].free() > FULL + 20 * MEGABYTE:
                    self.disks[node].leave_free(FULL + 15 * MEGABYTE)
                    full_since = time.monotonic()
                elif (node.metric("troupe_storage_disk_level") < 2
                      or node.metric("troupe_storage_log_disk_bytes") >= 30 * MEGABYTE):
                    full_since = time.monotonic()
            return time.monotonic() - full_since > 5

        eventually(stay_full, "a log stays large, or a node does not notice its full disk", 60)
        return count

    def wait_for_space(self) -> None:
        eventually(lambda: all(x.metric("troupe_storage_disk_level") < 2
                               and not self.is_suspended(x) for x in self.cluster.storing),
                   lambda: [x.free() // MEGABYTE for x in self.disks.values()], 60)
        till = self.till(self.edge.mqtt_port)
        eventually(lambda: bool(till.publish_acked("readings/0", b"x") == 0))

    def test_space_returns_when_all_disks_are_full(self) -> None:
        count = self.fill_disks(self.cluster.storing)
        publish_until_refused(self.till(self.edge.mqtt_port), "replies/1")
        with durable(self.edge.mqtt_port, "backend") as backend:
            Backend(backend).finish(count)
        self.wait_for_space()

    def test_space_returns_on_a_node_that_has_suspended_its_replicas(self) -> None:
        node = self.cluster.storing[-1]
        count = self.fill_disks([node])
        eventually(lambda: self.is_suspended(node))
        with durable(self.edge.mqtt_port, "backend") as backend:
            backend.take(count)
        self.wait_for_space()


if __name__ == "__main__":
    unittest.main()

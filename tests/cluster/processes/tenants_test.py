#!/usr/bin/env python3
"""Tenants in a cluster with an edge node: while a storing node is dead, and after a restore."""

import shutil
import unittest
from typing import Any

from tests.support.api import Api
from tests.support.api_access import api_with_key
from tests.support.broker import troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.packets import CONNACK, connect_packet
from tests.support.tenants import (IDENTIFIER_NOT_VALID, NOT_AUTHORIZED, QUOTA_EXCEEDED,
                                   disconnect_reason, listeners_of, tenant_metric)
from tests.support.waiting import eventually

DURABLE = {"clean": False, "expiry": 3_600}


class Tenants(unittest.TestCase):
    def client(self, node: Node, tenant: str, client_id: str, **options: Any) -> Any:
        return self.enterContext(Client(node.port_of(f"tcp:{tenant}"))).connect(
            client_id, **options)

    def wait_for_sessions(self, nodes: list[Node], tenant: str, count: int | None) -> None:
        def counts() -> list[int | None]:
            return [tenant_metric(node, "sessions", tenant) for node in nodes]
        eventually(lambda: counts() == [count] * len(nodes), counts)

    def test_limits_isolation_and_deletion_hold_on_every_node(self) -> None:
        cluster = self.enterContext(Cluster("shards.count=4", TOLERATE_SLOW_DISKS,
                                            *listeners_of("x", "y"), edges=1, http=True))
        a, b, c, edge = cluster.nodes
        cluster.wait_until_placed()
        edge.ask("tenant", "create", "x", "--max-sessions", "3")
        a.ask("tenant", "create", "y")
        for tenant in "xy":
            self.wait_for_sessions(cluster.nodes, tenant, 0)

        with self.client(a, "x", "stored", **DURABLE) as stored:
            stored.subscribe("#", 1)
        self.client(b, "x", "moving")
        self.client(c, "x", "doomed")
        other = self.client(b, "y", "other")
        other.subscribe("#", 1)
        self.wait_for_sessions(cluster.nodes, "x", 3)
        self.wait_for_sessions(cluster.nodes, "y", 1)
        for node in (a, edge):
            self.client(node, "x", "new", code=QUOTA_EXCEEDED)
            for client_id in ("stored", "moving"):
                self.client(node, "y", client_id, code=IDENTIFIER_NOT_VALID)
        moving = self.client(edge, "x", "moving")  # A takeover needs no room.
        self.assertEqual(0, moving.publish_acked("state", b"1", retain=True))
        self.wait_for_sessions(cluster.nodes, "x", 3)

        key = self.enterContext(api_with_key(edge, "x", "--role", "ns:x::administrator"))
        eventually(lambda: sorted(x["clientid"] for x in key.get("/clients")["data"])
                   == ["doomed", "moving", "stored"])
        key.get("/clients/other", 404)
        key.delete("/clients/other", 404)
        self.assertEqual(["#"], [x["topic"] for x in key.get("/subscriptions")["data"]])
        self.assertEqual(["state"], [
            x["topic"] for x in key.get("/clients/stored/mqueue_messages")["data"]])
        eventually(lambda: key.get("/mt/ns/x/metrics")["connections"] == 2)

        c.kill()  # Its session ends, which makes room for another one.
        running = [a, b, edge]
        self.wait_for_sessions(running, "x", 2)

        def is_accepted() -> bool:
            client = self.enterContext(Client(a.port_of("tcp:x")))
            client.send_data(connect_packet(5, "new"))
            return bool(client.expect(CONNACK)[1] == 0)
        eventually(is_accepted)
        self.wait_for_sessions(running, "x", 3)
        self.client(edge, "x", "newer", code=QUOTA_EXCEEDED)
        self.assertEqual(["c"], key.get("/mt/ns/x/metrics")["missing"])

        b.ask("tenant", "delete", "x")
        self.assertEqual(0x98, disconnect_reason(moving))
        self.assertEqual([], a.ask("retained", "list"))
        c.restart()
        self.wait_for_sessions(cluster.nodes, "x", None)
        self.client(c, "x", "new", code=NOT_AUTHORIZED)
        self.assertFalse(self.client(edge, "y", "stored", **DURABLE).session_present)
        self.client(a, "y", "writer").publish_acked("end", b"2")
        self.assertEqual([("end", b"2")], other.take(1))

    def test_a_restored_backup_has_the_tenants_with_their_sessions_and_keys(self) -> None:
        cluster = self.enterContext(Cluster(
            "shards.count=4", TOLERATE_SLOW_DISKS, TOLERATE_STALLS, *listeners_of("x", "y"),
            edges=1, http=True))
        a, b, c, edge = cluster.nodes
        cluster.wait_until_placed()
        a.ask("tenant", "create", "x", "--max-sessions", "2")
        a.ask("tenant", "create", "y", "--max-sessions", "5")
        with api_with_key(a, "x", "--role", "ns:x::administrator") as key:
            headers = key.headers
        for tenant in "xy":
            self.wait_for_sessions(cluster.nodes, tenant, 0)
        burst = [self.enterContext(Client(edge.port_of("tcp:y"))) for _ in range(40)]
        for number, client in enumerate(burst):
            client.send_data(connect_packet(5, f"y-{number}", keep_alive=0))
        self.assertIn([x.expect(CONNACK)[1] for x in burst].count(0), range(1, 6))

        # Neither member acknowledges the message, and each group has to keep it.
        self.client(b, "x", "stored", **DURABLE).subscribe("$share/g/work", 1)
        self.client(c, "default", "office", **DURABLE).subscribe("$share/g/x/work", 1)
        self.assertEqual(0, self.client(edge, "x", "transient").publish_acked("work", b"1", True))
        backup = cluster.directory / "backup"
        eventually(lambda: edge.ctl("backup", backup).returncode == 0, edge.log)
        cluster.end()
        for node in cluster.nodes:
            shutil.rmtree(node.data_dir, ignore_errors=True)
        restored = troupe("restore", backup, "--data-dir", a.data_dir)
        self.assertEqual(0, restored.returncode, restored.stderr)

        def check(nodes: list[Node]) -> None:
            self.wait_for_sessions(nodes, "x", 1)  # The transient sessions have ended.
            self.wait_for_sessions(nodes, "y", 0)
            self.client(nodes[-1], "y", "stored", code=IDENTIFIER_NOT_VALID)
            reader = self.client(nodes[-1], "x", "reader")
            self.client(nodes[-1], "x", "third", code=QUOTA_EXCEEDED)
            reader.subscribe("#")
            self.assertEqual([("work", b"1")], reader.take(1))
            with Api(nodes[-1]) as api:
                api.headers = headers
                self.assertEqual(["reader", "stored"],
                                 sorted(x["clientid"] for x in api.get("/clients")["data"]))

        a.start("cluster.enable=false")
        a.wait_until_ready()
        check([a])
        a.end()
        cluster.start(a)
        cluster.start(b, c, edge)
        check(cluster.nodes)
        self.assertEqual([("work", b"1")], self.client(edge, "x", "stored", **DURABLE).take(1))
        self.assertEqual([("x/work", b"1")], self.client(b, "default", "office", **DURABLE).take(1))


if __name__ == "__main__":
    unittest.main()

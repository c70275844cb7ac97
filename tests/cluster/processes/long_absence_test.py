#!/usr/bin/env python3
"""Idle sessions, withheld messages and streams without a limit, in a cluster with an edge node."""

import unittest

from tests.cluster.processes.promise_case import PromiseCase
from tests.support.absences import (DAY, HOUR, MQTT_3, alarm_names, dead_letter_counts, leave,
                                    publish_expiring)
from tests.support.backlogs import MEGABYTE, QUOTA_EXCEEDED, fill
from tests.support.client import Client
from tests.support.cluster import Node
from tests.support.disk_faults import BARELY_FREE_BYTES, CLOCK_AHEAD_S, DiskFaults
from tests.support.tenants import listeners_of, tenant_metric
from tests.support.waiting import eventually


class LongAbsence(PromiseCase):
    settings = (*listeners_of("north"), "durable.client_share=0.01", "storage.flush_interval=100ms")

    def prepare(self) -> None:
        self.faults = DiskFaults(self.a.directory / "faults")

    def environment(self, node: Node) -> dict[str, str]:
        return self.faults.env

    def restart_at(self, ahead_s: int) -> None:
        self.cluster.end()
        self.faults.set(CLOCK_AHEAD_S, ahead_s)
        for node in self.nodes:
            node.start(env=self.faults.env)
        for node in self.nodes:
            node.wait_until_ready()

    def reclaimed(self) -> int:
        return sum(int(x["value"]) for node in self.nodes
                   for x in node.ask("metrics", "--filter", "troupe_session_reclaimed"))

    def test_an_expired_command_is_withheld_on_the_edge_node(self) -> None:
        leave(self.edge.mqtt_port, "door", "cmd")
        office = self.client(self.b, "office")
        publish_expiring(office, "cmd", b"unlock", 2 * DAY)
        office.publish_acked("cmd", b"lock")
        self.restart_at(7 * DAY)
        door = self.client(self.edge, "door", MQTT_3, clean=False)
        self.assertEqual([("cmd", b"lock")], door.take(1))
        eventually(lambda: dead_letter_counts(self.a) == {"sessions": 1})

    def test_a_login_on_the_edge_node_gets_the_place_of_an_idle_session(self) -> None:
        self.a.ask("tenant", "create", "north", "--max-sessions", "2")
        for name in ("old-1", "old-2"):
            leave(self.a.port_of("tcp:north"), name, "cmd")
        self.restart_at(14 * HOUR)
        north = self.edge.port_of("tcp:north")

        def wait_until_counted() -> None:
            eventually(lambda: tenant_metric(self.edge, "sessions", "north") == 2)

        wait_until_counted()
        leave(north, "new-1", "cmd")
        wait_until_counted()
        self.enterContext(Client(north)).connect("new-2")
        eventually(lambda: self.reclaimed() == 2)
        wait_until_counted()
        self.enterContext(Client(north)).connect("new-3", code=QUOTA_EXCEEDED)

    def test_a_low_disk_ends_an_abandoned_session_and_then_cuts_a_stream(self) -> None:
        leave(self.edge.mqtt_port, "debug", "#")
        self.a.ask("stream", "create", "all", "pay/#")
        fill(self.client(self.b, "till"), "pay", 200)
        self.restart_at(14 * HOUR)
        till = self.client(self.edge, "till")
        self.faults.report_free(900 * MEGABYTE)

        def is_reclaimed() -> bool:
            self.assertEqual(0, till.publish_acked("pay/0", b"probe"))
            return self.reclaimed() == 1

        eventually(is_reclaimed)
        self.assertGreater(self.a.ask("stream", "list")[0]["bytes"], 20_000_000)
        self.faults.report_free(BARELY_FREE_BYTES)
        eventually(lambda: any("streams_cut" in alarm_names(x) for x in self.nodes), patience=60)
        self.assertIn(self.a.ask("stream", "list")[0]["bytes"], range(16_000_000, 19_000_000))


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Wrong clocks expire neither a session nor its messages.

usage: promise_clocks_test.py [TEST...]
"""

import time
import unittest

from tests.cluster.processes.promise_case import DURABLE, PromiseCase
from tests.support.cluster import Node
from tests.support.disk_faults import CLOCK_AHEAD_S, DiskFaults
from tests.support.waiting import eventually

HOUR = 3_600
DISAGREEMENT = "no majority of the nodes agrees on the time"


class ClockCase(PromiseCase):
    def prepare(self) -> None:
        self.faults = {x.name: DiskFaults(x.directory / "faults") for x in self.nodes}

    def environment(self, node: Node) -> dict[str, str]:
        return self.faults[node.name].env

    def set_clock(self, node: Node, ahead_s: int) -> None:
        self.faults[node.name].set(CLOCK_AHEAD_S, ahead_s)

    def start(self, *nodes: Node) -> None:
        for node in nodes:
            node.start(env=self.environment(node))

    def store_order(self) -> None:
        with self.client(self.edge, "till", **DURABLE) as till:
            till.subscribe("orders", 1)
        self.assertEqual(self.client(self.b, "shop").publish_acked("orders", b"1"), 0)

    def has_order(self) -> bool:
        for node in filter(Node.runs, self.nodes):
            node.wait_until_ready()
        till = self.client(self.edge, "till", **DURABLE)
        return bool(till.session_present and till.take(1) == [("orders", b"1")])

    def wait_for_saved_lag(self) -> None:
        eventually(lambda: all((x.data_dir / "clock_lag").exists() for x in self.cluster.storing))


class Restart(ClockCase):
    def start_two_that_disagree(self) -> None:
        self.store_order()
        self.cluster.end()
        self.set_clock(self.a, 8 * HOUR)
        self.set_clock(self.edge, 8 * HOUR)  # An edge node has no vote.
        self.start(self.a, self.edge, self.b)
        eventually(lambda: DISAGREEMENT in self.b.log() or self.b.is_ready(), self.b.log)

    def test_two_right_clocks_outvote_the_one_that_started_first(self) -> None:
        self.start_two_that_disagree()
        self.start(self.c)
        self.assertTrue(self.has_order())
        self.assertIn("ahead of the cluster's time", self.a.log())

    def test_two_nodes_wait_with_an_alarm_until_the_clock_is_set(self) -> None:
        self.start_two_that_disagree()
        self.assertFalse(self.b.is_ready())
        eventually(lambda: "clocks_disagree" in self.b.ctl("--json", "alarms").stdout)
        self.set_clock(self.a, 0)
        self.assertTrue(self.has_order())

    def test_an_operator_can_start_without_counting_the_downtime(self) -> None:
        self.start_two_that_disagree()
        self.a.end()
        self.a.start("durability.max_clock_jump=0s", env=self.environment(self.a))
        self.assertTrue(self.has_order())

    def test_downtime_counts_although_one_clock_is_behind(self) -> None:
        self.store_order()
        self.cluster.end()
        for node in (self.b, self.c):
            self.set_clock(node, 2 * HOUR)
        self.start(*self.nodes)
        self.assertFalse(self.has_order())

    def test_a_jump_of_running_clocks_is_no_downtime_at_the_next_start(self) -> None:
        self.store_order()
        for node in self.nodes:
            self.set_clock(node, 8 * HOUR)
        self.wait_for_saved_lag()
        self.cluster.end()
        self.start(*self.nodes)
        self.assertTrue(self.has_order())


class Bans(ClockCase):
    def test_one_clock_that_jumps_lifts_no_ban_on_the_other_nodes(self) -> None:
        self.b.ask("ban", "add", "clientid", "thief", "--for", "1h")
        self.set_clock(self.edge, 8 * HOUR)
        time.sleep(65)  # Each node deletes expired bans once a minute, without a sign.
        self.assertEqual([x["who"] for x in self.b.ask("ban", "list")], ["thief"])


class LateFounder(ClockCase):
    def prepare(self) -> None:
        super().prepare()
        for node in (self.b, self.c, self.edge):  # The certificates are not valid in the past.
            self.set_clock(node, 8 * HOUR)

    def test_the_lag_of_the_founders_clock_is_no_downtime(self) -> None:
        self.store_order()
        self.wait_for_saved_lag()
        self.cluster.end()
        self.start(*self.nodes)
        self.assertTrue(self.has_order())


if __name__ == "__main__":
    unittest.main()

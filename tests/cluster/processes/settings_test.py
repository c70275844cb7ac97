#!/usr/bin/env python3
"""Nodes compare their settings when they meet.

usage: settings_test.py [TEST...]
"""

import unittest

from tests.support.cluster import Cluster, Node
from tests.support.waiting import eventually, wait_until


class Settings(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(start=False))
        self.a, self.b, self.c = self.cluster.nodes

    def tearDown(self) -> None:
        for node in filter(Node.runs, self.cluster.nodes):
            node.kill()

    def status_of(self, node: Node) -> str:
        answer = node.ctl("cluster", "status")
        return str(answer.stdout + answer.stderr)

    def expect_refusal(self, setting: str, usual: str, other: str) -> None:
        """Starts node c with the other value. Both sides have to log both values."""
        self.c.start(setting + "=" + other.strip('"'))
        parts = (f"{setting} is ", f'{usual} on node 1 "a"', f'{other} on node 3 "c"')
        for node in (self.a, self.c):
            wait_until(lambda: self.c.is_ready() or any(
                all(x in line for x in parts) for line in node.log().splitlines()), node.log)
            self.assertFalse(self.c.is_ready())
        eventually(lambda: parts[0] in self.status_of(self.c), lambda: self.status_of(self.c))
        self.c.kill()

    def test_a_cluster_is_founded_only_with_equal_settings(self) -> None:
        self.a.start()
        self.b.start()
        self.expect_refusal("shards.count", "16", "8")
        self.assertFalse(self.a.is_ready())
        self.cluster.start(self.c)  # the refused shards.count does not bind its directory

    def test_a_node_with_other_settings_cannot_join_or_restart(self) -> None:
        self.a.start("cluster.enable=false")
        self.a.wait_until_ready()
        self.a.end()
        self.cluster.start(self.a, self.b)
        self.expect_refusal("shards.count", "16", "8")
        self.cluster.start(self.c)
        self.c.kill()
        self.expect_refusal("cluster.node_timeout", '"10s"', '"20s"')

    def test_a_weaker_acknowledgement_is_refused(self) -> None:
        self.a.start()
        self.expect_refusal("durability.ack", '"quorum-fsync"', '"quorum-memory"')

    def test_an_unwise_difference_is_a_warning_until_a_reload_ends_it(self) -> None:
        usual = self.c.configuration.read_text()
        self.c.configuration.write_text(usual + "\n[mqtt]\nmax_inflight = 7\n")
        self.cluster.start()
        warning = "on all nodes: mqtt.max_inflight is 32 on this node and 7 on node c\n"
        wait_until(lambda: warning in self.a.log(), self.a.log, patience=20)
        self.c.configuration.write_text(usual)
        self.c.ask("reload")
        wait_until(lambda: "settings of node c match" in self.a.log(), self.a.log)
        self.assertEqual(self.a.log().count("settings differ"), 1, self.a.log())


if __name__ == "__main__":
    unittest.main(verbosity=2)

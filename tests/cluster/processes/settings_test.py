#!/usr/bin/env python3
"""Nodes compare their settings when they meet.

usage: settings_test.py [TEST...]
"""

import unittest

from scripts.free_ports import free_port
from tests.support.broker import SIXTEEN_SHARDS
from tests.support.cluster import TOLERATE_STALLS, Cluster, Node
from tests.support.tiers import long_tier
from tests.support.versions import NEW, PREVIOUS_PROGRAM, previous_settings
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
        self.a.start(SIXTEEN_SHARDS)
        self.b.start()
        self.expect_refusal("shards.count", "16", "8")
        self.assertFalse(self.a.is_ready())
        self.cluster.start(self.c)  # the refused shards.count does not bind its directory

    def test_a_node_with_other_settings_cannot_join_or_restart(self) -> None:
        self.a.start("cluster.enable=false", SIXTEEN_SHARDS)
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


class Files(unittest.TestCase):
    HOOK = '[[exhook.servers]]\nname = "cipher"\nurl = "http://127.0.0.1:%d"\nenable = false\n'
    LOGIN = ('[[authentication]]\nmechanism = "password_based"\nbackend = "http"\n'
             'method = "post"\nurl = "http://127.0.0.1:1/"\nenable = false\n'
             'headers = {authorization = "%s"}\n')
    RULE = '[rule_engine.rules.hot]\nsql = \'SELECT * FROM "%s"\'\n'
    VALIDATION = ('[schema_validation.validations.v]\ntopics = ["%s"]\nstrategy = "all_pass"\n'
                  'failure_action = "drop"\nchecks = [{type = "sql", sql = "SELECT 1 AS a"}]\n')
    # The previous release has other defaults for these, which is worth a warning.
    EQUAL = ("auth.explicit_head_office=false", "durable.dead_letter_max_bytes=1GB",
             "mqtt.max_mqueue_bytes=16MB", "mqtt.max_mqueue_len=1000",
             "mqtt.session_expiry_interval=2h", "retainer.max_payload_size=1MB")
    ACL = '[[rule]]\npermission = "allow"\ntopics = ["%s"]\n'

    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(TOLERATE_STALLS, "shards.count=2", edges=1,
                                                 start=False))
        self.usual = {x.name: x.configuration.read_text() for x in self.cluster.nodes}
        self.a, self.b, self.c, self.edge = self.cluster.nodes
        for node in self.cluster.nodes:
            node.settings.append(f"auth.acl.file={node.directory / 'acl.toml'}")

    def tearDown(self) -> None:
        for node in filter(Node.runs, self.cluster.nodes):
            node.kill()

    def write(self, node: Node, more: str = "", secret: str = "s3cret", topic: str = "a",
              acl_topic: str = "a") -> None:
        text = self.LOGIN % secret + more
        if not node.is_edge:
            text += self.RULE % topic + self.VALIDATION % topic
        for file, content in ((node.configuration, self.usual[node.name] + "\n" + text),
                              (node.directory / "acl.toml", self.ACL % acl_topic)):
            file.write_text(content.replace("\n", " # of b\r\n") if node is self.b else content)

    def expect(self, node: Node, nodes_by_subject: dict[str, str]) -> None:
        def blamed() -> dict[str, str]:
            return {x["details"]["subject"]: x["details"]["nodes"] for x in node.ask("alarms")
                    if x["name"].startswith("config_differs:")}
        eventually(lambda: blamed() == nodes_by_subject, blamed)

    def test_alarms_name_the_nodes_that_differ_until_they_are_reloaded(self) -> None:
        self.write(self.a, more=self.HOOK % free_port())
        self.write(self.b)
        self.write(self.c, topic="other", secret="s3cret too")
        self.write(self.edge, acl_topic="other")
        self.cluster.start()
        for node in (self.b, self.edge):
            self.expect(node, {"exhook.servers": "a", "authentication": "c", "rule_engine": "c",
                               "schema_validation": "c", "auth.acl.file": self.edge.name})
            self.assertNotIn("s3cret", str(node.ask("alarms")) + node.log())
        for node in (self.a, self.c, self.edge):
            self.write(node)
            node.ask("reload")
        for node in self.cluster.nodes:
            self.expect(node, {})

    @long_tier
    def test_a_node_of_the_previous_release_is_not_blamed(self) -> None:
        for node in self.cluster.nodes:
            self.write(node, more=self.HOOK % free_port() if node is self.a else "")
            node.start(*previous_settings(NEW - 1), *self.EQUAL,
                       program=PREVIOUS_PROGRAM if node is self.c else None)
        for node in self.cluster.nodes:
            node.wait_until_ready()
        self.expect(self.edge, {"exhook.servers": "a"})
        self.assertNotIn("settings differ", self.c.log() + self.edge.log())


if __name__ == "__main__":
    unittest.main(verbosity=2)

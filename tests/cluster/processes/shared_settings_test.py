"""A change of a setting reaches every node of a cluster, or none."""

import unittest
from typing import Any

from tests.support.api_access import api_with_key
from tests.support.broker import troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.tiers import long_tier
from tests.support.versions import NEW, PREVIOUS_PROGRAM, previous_settings
from tests.support.waiting import eventually, wait_until

NO_WILDCARDS = 0xA2


class SharedSettings(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(
            Cluster(TOLERATE_STALLS, TOLERATE_SLOW_DISKS, http=True, start=False))
        self.a, self.b, self.c = self.cluster.nodes

    def tearDown(self) -> None:
        for node in filter(Node.runs, self.cluster.nodes):
            node.kill()

    def api_of(self, node: Node) -> Any:
        return self.enterContext(api_with_key(node, "key-" + node.name))

    def expect_suback(self, node: Node, code: int) -> None:
        with Client(node.port) as client:
            client.connect("probe-" + node.name).subscribe("a/#", code=code)

    def test_a_change_reaches_a_node_that_is_down_and_one_that_comes_later(self) -> None:
        self.cluster.start()
        self.c.end()
        said = self.a.ask("config", "set", "mqtt.wildcard_subscription", "false")
        self.assertEqual(["c"], said["missing"])
        self.expect_suback(self.b, NO_WILDCARDS)
        self.cluster.start(self.c)
        self.expect_suback(self.c, NO_WILDCARDS)
        edge = self.cluster.add(edge=True)
        self.expect_suback(edge, NO_WILDCARDS)
        api = self.api_of(edge)
        self.assertEqual([], api.post("/configs_reset/mqtt")["missing"])
        for node in self.cluster.nodes:
            self.expect_suback(node, 0)
        self.assertEqual([False, True],
                         [x["after"] for x in api.get("/configs_changed")["recent"]])

    @long_tier
    def test_a_joining_node_has_a_change_and_a_stopped_node_resets_it(self) -> None:
        self.cluster.start()
        self.a.ask("config", "set", "mqtt.wildcard_subscription", "false")
        self.expect_suback(self.cluster.add(), NO_WILDCARDS)
        self.cluster.end()
        done = troupe("config", "reset", "--data-dir", self.b.data_dir, "all")
        self.assertEqual(0, done.returncode, done.stderr)
        self.cluster.start()
        for node in self.cluster.nodes:
            wait_until(lambda: not node.ask("config", "changes"), node.log)
            self.expect_suback(node, 0)

    @long_tier
    def test_a_value_that_conflicts_with_one_nodes_file_changes_no_node(self) -> None:
        for node in self.cluster.nodes:
            node.settings.append("allow_anonymous=true")
        self.c.settings += ["listeners.tcp.lb.bind=127.0.0.1:0",
                            "listeners.tcp.lb.proxy_protocol=true", "mqtt.max_inflight=7"]
        self.cluster.start()
        api = self.api_of(self.a)
        said = api.put("/configs/allow_anonymous", False, 400)["message"]
        self.assertIn("node c: listeners.tcp.lb.bind", said)
        changed = api.get("/configs_changed")
        self.assertEqual(({}, []), (changed["sections"], changed["recent"]))

        wait_until(lambda: "mqtt.max_inflight is 32 on this node" in self.a.log(), self.a.log)
        self.a.ask("config", "set", "mqtt.max_inflight", "32")
        self.assertEqual(32, api.get("/configs/mqtt?node=c")["max_inflight"])
        wait_until(lambda: "settings of node c match" in self.a.log(), self.a.log)

        self.b.kill()
        self.c.kill()
        api.put("/configs/mqtt", {"max_inflight": 9}, 503)
        self.assertEqual(32, api.get("/configs/mqtt")["max_inflight"])

    @long_tier
    def test_a_node_of_the_previous_release_takes_the_changes_too(self) -> None:
        for node in self.cluster.nodes:
            node.start(*previous_settings(NEW - 1),
                       program=PREVIOUS_PROGRAM if node is self.c else None)
        for node in self.cluster.nodes:
            node.wait_until_ready()
        api = self.api_of(self.a)
        api.put("/configs/mqtt", {"max_inflight": 5})
        api.put("/configs/retainer", {"max_payload_size": "4KB"})
        eventually(lambda: api.get("/configs/retainer?node=c")["max_payload_size"] == "4KB")
        self.assertEqual(5, api.get("/configs/mqtt?node=c")["max_inflight"])
        self.assertEqual([[]] * 3, [x["problems"] for x in api.get("/configs_changed")["nodes"]])


if __name__ == "__main__":
    unittest.main()

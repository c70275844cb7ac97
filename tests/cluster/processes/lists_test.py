#!/usr/bin/env python3
"""Pages of subscriptions and topic filters on every node, also before an upgrade is finalized.

With TROUPE_PREVIOUS_PROGRAM, that program is the old node in `BeforeFinalization`.
"""

import unittest

from tests.support.api import Api, administrator
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.disk_faults import DiskFaults
from tests.support.subscribers import Subscribers, subscriptions_in
from tests.support.versions import PREVIOUS_PROGRAM, previous_settings
from tests.support.waiting import eventually

SETTINGS = (TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "shards.count=2", "cluster.drain_wait=0s",
            "storage.flush_interval=200ms")


class ListCase(unittest.TestCase):
    def fill(self, cluster: Cluster) -> None:
        self.key = administrator(cluster.nodes[0])
        self.fleet = self.enterContext(Subscribers())
        for i in range(14):
            self.fleet.add(cluster.nodes[0].port, f"c{i:02}-away",
                           {"all/#": 1, **{f"cmd/{k}/{i}": 1 for k in range(499)}})
        for i, node in enumerate(cluster.nodes * 2):
            self.fleet.add(node.port, f"c{i:02}-here", connected=True, filters={
                "all/#": 1, f"a/{i}": 1, "b": 1, "cmd/0/0": 0, "$share/g/work": 1})
        eventually(lambda: cluster.nodes[0].metric("troupe_sessions_offline_count") == 14)

    def api_of(self, node: Node) -> Api:
        api: Api = self.enterContext(Api(node, self.key))
        eventually(lambda: api.ask("GET", "/whoami")[0] == 200)
        return api

    def check(self, node: Node) -> None:
        api = self.api_of(node)
        self.fleet.check_subscriptions(self, api, 2_501)
        self.fleet.check_subscriptions(self, api, 3, "share_group=g", topic="$share/g/work")
        self.fleet.check_subscriptions(self, api, 3, "qos=0", qos=0)
        self.fleet.check_topics(self, api, 2_501)
        self.assertEqual({"b"}, {x["node"] for x in api.get("/topics?node=b")["data"]})
        found = api.get("/topics/all%2F%23")
        self.assertEqual(self.fleet.topics()["all/#"], tuple(
            sum(x[name] for x in found) for name in ("subscribers", "subscribers_offline")))
        # These pages end between the rows that several nodes have of one filter.
        first, cursor = [], ""
        for _ in range(12):
            page = api.get(f"/topics?limit=2&cursor={cursor}")
            first += page["data"]
            cursor = page["meta"]["cursor"]
        self.assertEqual(api.get("/topics?limit=24")["data"], first)


class Finalized(ListCase):
    def check_walk_through_a_load_balancer(self, cluster: Cluster) -> None:
        apis = [self.api_of(node) for node in cluster.nodes]
        for limit, step in ((1, 1), (1, 3), (3, 1)):
            rows, cursor = [], ""
            for turn in range(30 // limit):
                page = apis[turn * step % 4].get(f"/topics?limit={limit}&cursor={cursor}")
                rows += page["data"]
                cursor = page["meta"]["cursor"]
            shared = [x for x in rows if x["topic"] == "all/#"]
            self.assertEqual(sorted(x.name for x in cluster.nodes),
                             sorted(x["node"] for x in shared))
            self.assertEqual(8, sum(x["subscribers"] for x in shared))
            self.assertEqual(1, sum(x["subscribers_offline"] != 0 for x in shared))

    def test_every_node_lists_all_subscriptions_and_filters(self) -> None:
        cluster = self.enterContext(Cluster(*SETTINGS, edges=1, http=True))
        self.fill(cluster)
        for node in (cluster.nodes[1], *cluster.edges):
            self.check(node)
            self.assertTrue(self.api_of(node).get("/topics")["meta"]["count_estimated"])
        self.check_walk_through_a_load_balancer(cluster)
        for i in range(8):
            self.fleet.add(cluster.nodes[i % 4].port, f"wide-{i}", connected=True,
                           filters={f"w/{k}": 0 for k in range(500)})
        self.assertEqual(sorted(self.fleet.all), subscriptions_in(
            cluster.edges[0].ask("subscriptions", "--limit", "50000")))

    def test_a_node_with_many_clients_finds_one_through_its_shard(self) -> None:
        cluster = self.enterContext(Cluster(*SETTINGS, edges=1, http=True, start=False))
        edge, = cluster.edges
        disks = DiskFaults(edge.directory / "faults")
        self.addCleanup(disks.close)
        for node in cluster.nodes:
            node.start(env=disks.env)
        for node in cluster.nodes:
            node.wait_until_ready()
        self.key = administrator(edge)
        fleet = self.enterContext(Subscribers())
        for i in range(2_100):
            fleet.add(edge.port, f"c{i}", {f"t/{i}": 0}, connected=True, durable=i % 2 == 0)
        fleet.add(cluster.nodes[0].port, "elsewhere", {"t": 0}, connected=True)
        for api in map(self.api_of, (edge, cluster.nodes[0])):
            for name, node in (("c0", edge.name), ("c2099", edge.name), ("elsewhere", "a")):
                shown = api.get(f"/clients/{name}")
                self.assertEqual((node, 1), (shown["node"], len(shown["subscriptions"])))
            api.get("/clients/nobody", 404)
        api.delete("/clients/c1")
        api.get("/clients/c1", 404)

        # A new transient session has its CONNACK before the shard has its row.
        disks.delay_syncs(2_000)
        self.enterContext(Client(edge.port)).connect("early")
        self.assertEqual(edge.name, self.api_of(edge).get("/clients/early")["node"])
        disks.heal()


class BeforeFinalization(ListCase):
    def test_nodes_of_the_last_release_take_part_in_the_lists(self) -> None:
        cluster = self.enterContext(Cluster(*SETTINGS, http=True, start=False))
        new, old, other = cluster.nodes
        for node in (new, other):
            node.start()
        old.start(*previous_settings(), program=PREVIOUS_PROGRAM)
        for node in cluster.nodes:
            node.wait_until_ready()
        self.fill(cluster)
        self.check(new)
        self.assertEqual(len(self.fleet.all),
                         self.api_of(old).get("/subscriptions?limit=10000")["meta"]["count"])
        self.assertEqual(len(self.fleet.all), len(new.ask("subscriptions", "--limit", "50000")))


if __name__ == "__main__":
    unittest.main()

"""The audit log and login locks on three real nodes."""

import json
import shutil
import time
import unittest

from tests.cluster.processes.cluster_case import ClusterCase
from tests.support.api import Api, administrator
from tests.support.audit import entries
from tests.support.tiers import long_tier
from tests.support.waiting import eventually


class Audit(ClusterCase):
    def test_entries_survive_the_loss_of_a_disk_and_an_unlock_reaches_every_node(self) -> None:
        apis = self.apis()
        self.ask(0, "user", "create", "ann")
        eventually(lambda: self.ask(2, "user", "list"))
        guess = {"username": "ann", "password": "a guess"}
        self.assertEqual([401] * 5 + [429],
                         [apis[2].ask("POST", "/login", guess)[0] for _ in range(6)])
        self.ask(0, "user", "unlock", "ann")
        eventually(lambda: apis[2].ask("POST", "/login", guess)[0] == 401)

        def ban_is_audited() -> bool:
            """A response waits for the replication of its audit entry, but only for a second."""
            began = time.monotonic()
            apis[2].post("/banned", {"as": "clientid", "who": f"thief-{began}"})
            return time.monotonic() - began < 1

        eventually(ban_is_audited)
        self.nodes[2].kill()
        shutil.rmtree(self.nodes[2].data_dir)
        for api in apis[:2]:
            eventually(lambda: {("change", "/banned"), ("login_failed", "/login")} == {
                (x["kind"], x["path"]) for x in api.get("/audit?node=c")["data"]}, patience=30)

    @long_tier
    def test_a_shutdown_replicates_the_last_entries_and_counts(self) -> None:
        reader = self.apis()[0]
        with Api(self.nodes[2], "wrong:key") as stranger:
            for _ in range(3):
                stranger.get("/banned", 401)
        self.assertEqual(0, self.nodes[2].end())
        eventually(lambda: 3 == sum(
            x["count"] for x in entries(reader, "kind=unauthorized&path=/banned")))

    @long_tier
    def test_a_node_without_a_quorum_answers_and_stores_its_entries_later_once(self) -> None:
        apis = self.apis()
        for node in self.nodes[1:]:
            node.kill()
        for _ in range(2):
            self.ask(0, "reload")
        eventually(lambda: apis[0].ask("GET", "/audit")[0] == 200)
        made = entries(apis[0], "method=ctl", limit=1)
        self.assertEqual(["reload", "reload", "api-key create"], [x["path"] for x in made])
        self.assertEqual(made[2:], apis[0].get("/audit?method=ctl&limit=2&page=2")["data"])
        self.nodes[0].kill()
        self.cluster.start(*self.nodes)
        eventually(lambda: [x["id"] for x in made] == [
            x["id"] for x in self.ask(1, "audit", "list", "--kind", "change")["data"]])
        self.ask(2, "audit", "verify")
        self.ask(2, "cluster", "verify")

    @long_tier
    def test_an_edge_node_without_a_quorum_lists_the_latest_entries_of_all_nodes(self) -> None:
        first, storing = self.nodes[0], list(self.nodes)
        key = administrator(first)
        first.kill()
        at = "2020-01-01T00:00:00.000Z"
        (first.data_dir / "audit-login.jsonl").write_text("".join(json.dumps(
            {"id": f"{at}-{1_000_000_001 + i}-0123abcd", "at": at, "kind": "login", "who": "old",
             "from": "192.0.2.1", "method": "POST", "path": "/login", "status": 200}) + "\n"
            for i in range(2_005)))
        self.cluster.start(first)
        eventually(lambda: self.ask(1, "audit", "list", "--who", "old")["meta"]["count"] == 2_005)
        edge = self.cluster.add(edge=True)
        api = self.enterContext(Api(edge, key))
        eventually(lambda: edge.ask("audit", "status")["cached"] == 2_001)
        self.ask(1, "reload")
        eventually(lambda: api.get("/audit/status")["cached"] == 2_002)
        self.assertNotIn("partial", api.get("/audit")["meta"])
        known = entries(api)[:2_002]

        for node in storing:
            node.kill()
        self.assertEqual(
            {"data": known[:1],
             "meta": {"page": 1, "limit": 100, "count": 1, "hasnext": False, "partial": True}},
            api.get("/audit?node=b"))
        edge.ask("reload")
        own, *others = entries(api, limit=1_500)
        self.assertEqual((edge.name, "reload", known), (own["node"], own["path"], others))
        self.assertEqual(known[1:3], api.get("/audit?limit=2&page=2")["data"])
        self.assertIn("only the latest entries", edge.ctl("audit", "list").stdout)


if __name__ == "__main__":
    unittest.main()

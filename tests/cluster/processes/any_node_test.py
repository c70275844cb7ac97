#!/usr/bin/env python3
"""The API, ctl and rules on an edge node, and on a node that lacks some shards.

usage: any_node_test.py [TEST...]
"""

import base64
import json
import re
import time
import unittest
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from tests.support.api import Api, administrator, log_in
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.openapi import differences
from tests.support.targets.threaded_server import Answer, Request, web_server
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.tiers import IS_LONG, long_tier
from tests.support.waiting import PATIENCE, eventually

SETTINGS = (TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "shards.count=4", "cluster.drain_wait=0s",
            "storage.flush_interval=200ms", "storage.sweep_interval=1s")
DEVICES = [f"atm-{i:02}" for i in range(12)]
ACTION = "http:web"
#: These routes never end, or describe an object that the test does not create.
NOT_WALKED = re.compile(r"/stream$|^/schema_.*\{|/rules/(clients|users)/\{|^/authenti.*\{"
                        r"|^/(device|job|file).*\{")


class Fleet(unittest.TestCase):
    """Offline sessions, retained and delayed messages, a group, and a rule with an HTTP sink."""

    def start(self, nodes: int) -> None:
        self.taken: list[str] = []
        self.refuses = True
        self.server = self.enterContext(web_server(self.answer))
        self.cluster = self.enterContext(
            Cluster(*SETTINGS, OPEN_HEAD_OFFICE, nodes=nodes, edges=1, http=True))
        self.placed = self.cluster.wait_until_placed()
        self.edge, = self.cluster.edges
        self.key = administrator(self.edge)
        self.sent = 0
        api = self.api_of(self.edge)
        named = {"type": "http", "name": "web"}
        api.post("/connectors", {**named, "url": f"http://127.0.0.1:{self.server.port}"}, 201)
        api.post("/actions", {**named, "connector": "web", "parameters": {"body": "${item}"}}, 201)
        api.post("/rules", {"id": "r", "sql": 'SELECT payload AS item FROM "up/#"',
                            "actions": [ACTION]}, 201)
        self.edge.ask("groups", "create", "jobs", "jobs/#")
        self.publisher = self.client(self.edge, "publisher")
        self.publisher.subscribe("replies")
        for name in DEVICES:
            self.leave_session(name)
            for topic, retain in ((f"cmd/{name}", False), (f"state/{name}", True),
                                  (f"$delayed/3600/later/{name}", False)):
                self.assertLess(self.publisher.publish_acked(topic, name.encode(), retain), 0x80)

    def answer(self, request: Request) -> Answer:
        if request.body == b"bad" and self.refuses:
            return 400, "refused"
        self.taken.append(request.body.decode())
        return 204, ""

    def api_of(self, node: Node) -> Api:
        api: Api = self.enterContext(Api(node, self.key))
        eventually(lambda: api.ask("GET", "/whoami")[0] == 200)
        return api

    def client(self, node: Node, name: str, **how: Any) -> Client:
        made: Client = self.enterContext(Client(node.port)).connect(name, **how)
        return made

    def leave_session(self, name: str) -> None:
        device = self.client(self.edge, name, clean=False, expiry=3600)
        device.subscribe(f"cmd/{name}", 1)
        device.send(0xE0)
        self.assertIsNone(device.receive())

    def send_readings(self, count: int = 1) -> None:
        for _ in range(count):
            self.sent += 1
            self.assertEqual(0, self.publisher.publish_acked(
                f"up/{self.sent % 16}", f"reading {self.sent}".encode()))

    def all_readings_arrive(self) -> None:
        wanted = {f"reading {i + 1}" for i in range(self.sent)}
        eventually(lambda: wanted <= set(self.taken), lambda: wanted - set(self.taken))

    def offline(self, api: Api) -> list[str]:
        names: list[str] = []
        cursor = ""
        while True:
            page = api.get(f"/clients_v2?conn_state=disconnected&limit=5{cursor}")
            names += [x["clientid"] for x in page["data"]]
            if "cursor" not in page["meta"]:
                return sorted(names)
            cursor = f"&cursor={page['meta']['cursor']}"

    def check_totals(self, node: Node) -> None:
        def totals() -> list[float]:
            return [node.metric(f"troupe_{x}_count")
                    for x in ("retained", "delayed", "sessions_offline")]
        eventually(lambda: totals() == [len(DEVICES)] * 3, totals)


class Placed(Fleet):
    @unittest.skipIf(IS_LONG, "belongs to the tier standard")
    def test_every_node_shows_and_changes_the_same_data(self) -> None:
        self.start(nodes=4)
        lacking = next(x for x in self.cluster.storing
                       if any(x.name not in voters for voters in self.placed.values()))
        self.create_other_objects()
        for node in (self.edge, lacking):
            with self.subTest(node=node.name):
                api = self.api_of(node)
                self.check_totals(node)
                self.check_api(api)
                self.check_ctl(node)
                self.walk_routes(node, api)
                self.change_data(node, api)
        self.all_readings_arrive()
        api = self.api_of(self.edge)
        eventually(lambda: api.get("/rules/r/metrics")["metrics"]["actions.success"] >= self.sent)
        self.check_rules(api)
        self.check_drain(api)

    def create_other_objects(self) -> None:
        api = self.api_of(self.edge)
        named = {"type": "mqtt", "name": "in"}
        api.post("/connectors", {**named, "server": f"127.0.0.1:{self.edge.port}",
                                 "enable": False}, 201)
        api.post("/sources", {**named, "connector": "in", "parameters": {"topic": "far/#"}}, 201)
        api.post("/trace", {"name": "t", "type": "clientid", "clientid": "publisher"})
        api.post("/exhooks", {"name": "h", "url": f"http://127.0.0.1:{self.edge.port}",
                              "enable": False})
        api.post("/mt/ns/branch", status=204)
        api.post("/streams", {"name": "s", "topic_filter": "up/#",
                              "limits": {"max_shard_message_bytes": "1MB"}})
        self.receipt = api.ask("POST", "/publish", {"topic": "cmd/absent", "payload": "", "qos": 1,
                                                    "receipt_for": "absent"})[1]["id"]
        self.assertEqual(0, self.publisher.publish_acked("up/bad", b"bad"))
        eventually(lambda: api.get("/dead_letters")["data"])

    def check_api(self, api: Api) -> None:
        first = DEVICES[0]
        self.assertEqual(DEVICES, self.offline(api))
        pages = [api.get(f"/clients?limit=7&page={i}") for i in (1, 2)]
        self.assertEqual(len(DEVICES) + 1, pages[0]["meta"]["count"])
        self.assertEqual([*DEVICES, "publisher"],
                         sorted(x["clientid"] for page in pages for x in page["data"]))
        self.assertEqual(DEVICES[10:], sorted(
            x["clientid"] for x in api.get("/clients?like_clientid=atm-1")["data"]))
        shown = api.get(f"/clients/{first}")
        self.assertEqual((False, 1, [f"cmd/{first}"]), (
            shown["connected"], shown["mqueue_len"], [x["topic"] for x in shown["subscriptions"]]))
        self.assertEqual(self.edge.name, api.get("/clients/publisher")["node"])
        api.get("/clients/nobody", 404)
        waiting, = api.get(f"/clients/{first}/mqueue_messages?payload=plain")["data"]
        self.assertEqual(first, waiting["payload"])
        filters = [*(f"cmd/{x}" for x in DEVICES), "replies"]
        for path in ("/subscriptions", "/topics"):
            self.assertEqual(filters, sorted(x["topic"] for x in api.get(path)["data"]))
        for path, root in (("/mqtt/retainer/messages", "state"),
                           ("/mqtt/delayed/messages", "later")):
            self.assertEqual([f"{root}/{x}" for x in DEVICES],
                             sorted(x["topic"] for x in api.get(path)["data"]))
        group, = api.get("/groups")["data"]
        self.assertEqual(("jobs", "jobs/#", True),
                         (group["group"], group["topic"], group["declared"]))
        self.assertEqual(len(DEVICES) + 1, api.get("/sessions_count"))
        stats = api.get("/stats?aggregate=true")
        self.assertEqual([len(DEVICES)] * 2, [stats["retained.count"], stats["delayed.count"]])
        self.assertEqual({x.name: "replicant" if x.is_edge else "core" for x in self.cluster.nodes},
                         {x["node"]: x["role"] for x in api.get("/nodes")})

    def check_ctl(self, node: Node) -> None:
        status = node.ask("status")
        self.assertEqual([len(DEVICES)] * 3,
                         [status[x] for x in ("retained", "delayed", "sessions_offline")])
        self.assertEqual(["publisher"], [x["clientid"] for x in node.ask("clients", "list")])
        self.assertFalse(node.ask("clients", "show", DEVICES[1])["connected"])
        for words in (("subscriptions",), ("topics",)):
            self.assertEqual(len(DEVICES) + 1, len(node.ask(*words)))
        self.assertEqual(len(DEVICES), len(node.ask("retained", "list")))
        self.assertEqual(["$share/jobs/jobs/#"], [x["group"] for x in node.ask("groups", "list")])
        self.assertIn("refused", str(node.ask("dead-letters", "show", ACTION)))
        self.assertIn("running", str(node.ask("rules", "list")))
        eventually(lambda: set(DEVICES) <= {x["clientid"] for x in node.ask("backlog")})

    def walk_routes(self, node: Node, api: Api) -> None:
        delayed = api.get("/mqtt/delayed/messages")["data"][0]
        values = {"clientid": DEVICES[0], "node": self.edge.name, "msgid": delayed["msgid"],
                  "queue": ACTION, "section": "mqtt", "type": "built_in_database", "ns": "branch"}
        by_root = {"actions": ACTION, "bridges": ACTION, "connectors": ACTION, "rules": "r",
                   "sources": "mqtt:in", "listeners": "tcp:default", "api_key": "tests",
                   "trace": "t", "topics": "replies", "mqtt": f"state%2F{DEVICES[0]}",
                   "stream": "s", "receipts": self.receipt, "exhooks": "h"}
        queries = {"/receipts": "?clientid=absent", "/fleet/search": "?text=atm",
                   "/authorization/sources/built_in_database/rows": "?type=username"}
        person = self.enterContext(log_in(node, f"admin-{node.name}"))
        document = api.get("/openapi.json")
        paths = [path for path, methods in document["paths"].items() if "get" in methods]
        self.assertGreater(len(paths), 80)
        failed: dict[str, Any] = {}
        for path in (x for x in paths if not NOT_WALKED.search(x)):
            target = re.sub(r"\{(\w+)\}",
                            lambda x: values.get(x[1]) or by_root[path.split("/")[1]], path)
            target += queries.get(path, "")
            self.send_readings()
            request = urllib.request.Request(
                f"http://127.0.0.1:{node.http_port}/api/v5{target}", headers=person.headers)
            try:
                with urllib.request.urlopen(request, timeout=PATIENCE) as response:
                    is_json = response.headers.get_content_type() == "application/json"
                    if is_json and (wrong := differences(document, f"GET {path}",
                                                         json.load(response))):
                        failed[target] = wrong
            except urllib.error.HTTPError as error:
                failed[target] = (error.code, error.read())
        self.maxDiff = None
        self.assertEqual(409, failed.pop("/sites/promotion")[0], "this cluster has no sites")
        self.assertEqual({}, failed)

    def change_data(self, node: Node, api: Api) -> None:
        """Leaves the data as it was."""
        self.leave_session("extra")
        # The edge node defers the release, and the lookup waits a second for it.
        began = time.monotonic()
        self.assertTrue(api.ask("GET", "/clients/extra")[0] != 404 or time.monotonic() > began + 1)
        eventually(lambda: api.ask("GET", "/clients/extra")[0] == 200)
        api.delete("/clients/extra")
        api.get("/clients/extra", 404)

        retained = {"topic": "extra", "payload": "kept", "qos": 1, "retain": True}
        self.assertIn(api.ask("POST", "/publish", retained)[0], (200, 202))
        kept = node.ask("retained", "show", "extra")
        self.assertEqual(b"kept", base64.b64decode(kept["payload"]))
        api.delete("/mqtt/retainer/message/extra")
        api.get("/mqtt/retainer/message/extra", 404)

        for _ in range(3):
            node.ask("publish", "$delayed/10000/extra", "--qos", "1", "--payload", "x")
        last = api.get("/mqtt/delayed/messages")["data"][-1]
        api.delete(f"/mqtt/delayed/messages/{node.name}/{last['msgid']}")
        self.assertEqual(len(DEVICES) + 2, api.get("/mqtt/delayed/messages")["meta"]["count"])
        api.delete("/mqtt/delayed/messages/extra")

        node.ask("groups", "create", "more", "more/#")
        self.assertEqual(2, len(api.get("/groups")["data"]))
        node.ask("groups", "delete", "more", "more/#")

        api.post("/banned", {"as": "clientid", "who": "intruder"})
        self.client(node, "intruder", code=0x8A)
        api.delete("/banned/clientid/intruder")
        self.check_totals(node)

    def check_rules(self, api: Api) -> None:
        self.assertEqual({"qos": 1}, api.post("/rule_test", {
            "sql": 'SELECT qos FROM "t"', "context": {"topic": "t", "qos": 1}}))
        self.refuses = False
        self.assertEqual(1, self.edge.ask("dead-letters", "replay", ACTION)["replayed"])
        self.assertIn("bad", self.taken)
        api.put("/rules/r", {"sql": 'SELECT clientid AS item FROM "$events/client/connected"'})
        self.client(self.edge, "newcomer")
        eventually(lambda: "newcomer" in self.taken, lambda: self.taken[-5:])

        self.publisher.publish_acked("jobs/1", b"work")
        job, = eventually(lambda: api.post(
            "/groups/jobs/fetch", {"topic": "jobs/#", "wait": 1})["data"])
        self.assertEqual("work", job["payload"])
        api.post("/groups/jobs/ack", {"ids": [job["id"]]})

    def check_drain(self, api: Api) -> None:
        """The storing nodes have no clients, and must not count as receivers."""
        self.assertIn("balanced already", self.edge.ask("cluster", "rebalance")["text"])
        api.post(f"/cluster/{self.edge.name}/drain", {})
        eventually(lambda: api.get(f"/cluster/{self.edge.name}/drain")["safe_to_stop"])
        self.assertEqual(0x9C, self.publisher.expect(14)[0])


class Changes(Fleet):
    @long_tier
    def test_sinks_and_answers_follow_the_shards_and_a_lost_shard_is_named(self) -> None:
        self.start(nodes=3)
        api = self.api_of(self.edge)

        def is_settled_with_right_answers() -> bool:
            self.send_readings(4)
            self.assertEqual(DEVICES, self.offline(api))
            return bool(self.cluster.status()["placement"]["settled"])

        for _ in range(2):
            self.cluster.add()
            eventually(is_settled_with_right_answers)
        placed = self.cluster.wait_until_placed()
        self.send_readings(32)
        self.all_readings_arrive()
        for node in self.cluster.nodes:
            self.check_totals(node)

        # Shard 0 has five replicas, and keeps its majority.
        for name in sorted(placed[1])[:2]:
            self.cluster.node(name).kill()
        # Each request waits five seconds for a leader.
        apis = [self.api_of(self.edge) for _ in range(3)]
        with ThreadPoolExecutor(4) as callers:
            paths = ("/clients?conn_state=disconnected", "/groups", "/mqtt/delayed/messages")
            refusals = callers.map(lambda one, path: one.get(path, 503), apis, paths)
            backlog = callers.submit(self.edge.ctl, "backlog")
            page = api.get("/clients")
        for refusal in refusals:
            self.assertRegex(refusal["message"], r"shard \d is unavailable")
        self.assertEqual(["publisher"], [x["clientid"] for x in page["data"]])
        self.assertIn("is unavailable", json.dumps(page["meta"]["missing"]))
        self.assertEqual(4, backlog.result().returncode)
        self.assertGreater(self.edge.metric("troupe_shard_queries_failed"), 0)
        self.check_totals(self.edge)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""A split keeps streams, IDs and cursors, holds up no healthy receiver, and says what it does."""

import collections
import functools
import http.client
import random
import unittest
import urllib.parse
from collections.abc import Callable
from typing import Any

from tests.support.api import Api, administrator, log_in
from tests.support.branches import ACTION, Branches
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.devices import Registry
from tests.support.streams import messages_path, publish_all, receive, replay, starting_at
from tests.support.targets.threaded_server import web_server
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, eventually

SETTINGS = ("allow_anonymous=true", "mqtt.shared_subscription_strategy=hash_topic",
            "devices.files.enable=true", "devices.files.bind=127.0.0.1:0")
SPLIT = ("cluster", "split", "16")
DURABLE = {"clean": False, "expiry": 3_600}
MEGABYTE = 1 << 20
DELAYED = "/mqtt/delayed/messages"
USERS = "/authentication/password_based:built_in_database/users"
ACL_RULES = "/authorization/sources/built_in_database/rules/clients"
NAMES = [f"atm-{i:02}" for i in range(30)]
#: The lists with cursors, and a field that tells their rows apart.
LISTS = {"/clients_v2": "clientid", "/subscriptions": "clientid", "/topics": "topic",
         "/mqtt/retainer/messages": "topic", DELAYED: "msgid", "/groups": "group",
         "/devices": "name", "/jobs/reboot/executions": "device", "/banned": "who",
         "/receipts?clientid=away-atm-00": "id", "/stream/all/messages": "topic",
         "/jobs/reboot/roster": "name", "/devices/atm-00/jobs": "job_id", USERS: "user_id",
         ACL_RULES: "clientid"}


class Case(unittest.TestCase):
    maxDiff = None

    def start(self) -> Any:
        return self.enterContext(Broker(*SETTINGS, http=True))

    def setUp(self) -> None:
        self.node = self.start()
        self.api = self.enterContext(Api(self.node, administrator(self.node)))
        eventually(lambda: self.api.ask("GET", "/clients")[0] == 200)

    def client(self, name: str, *filters: str, **how: Any) -> Client:
        made: Client = self.enterContext(Client(self.node.port)).connect(name, **how)
        for one in filters:
            made.subscribe(one, 1)
        return made

    def leave(self, name: str, *filters: str) -> None:
        client = self.client(name, *filters, **DURABLE)
        client.send(0xE0)
        self.assertIsNone(client.receive())

    def split(self) -> None:
        """A loaded machine can make a node look absent for a moment."""
        eventually(lambda: self.node.ctl(*SPLIT, "--yes").returncode == 0,
                   lambda: self.node.ctl(*SPLIT).stderr)

    def expect_refusal(self, *parts: str) -> None:
        def refusal() -> str:
            answer = self.node.ctl(*SPLIT, "--yes")
            self.assertNotEqual(0, answer.returncode, answer.stdout)
            return str(answer.stderr)

        eventually(lambda: (text := refusal()) and all(x in text for x in parts), refusal)
        self.assertEqual("unsplit", self.node.ask("cluster", "split")["state"])


class OneNode(Case):
    def test_a_stream_keeps_its_entries_and_its_room(self) -> None:
        self.api.post("/streams", {"name": "all", "topic_filter": "t/#",
                                   "limits": {"max_shard_message_bytes": "2MB"}})
        publisher = self.client("publisher")
        sent: dict[str, list[int]] = collections.defaultdict(list)

        def publish(topics: list[str]) -> None:
            for topic in topics:
                sent[topic].append(len(sent[topic]))
                publish_all(publisher, [(topic, b"%1000d" % sent[topic][-1])])

        def replayed() -> dict[str, list[int]]:
            found = collections.defaultdict(list)
            for row in replay(self.api, "all"):
                found[row["topic"]].append(int(row["payload"]))
            return found

        publish(["t/1"] * 1_000)
        self.split()
        publish(["t/1"] * 600)
        self.assertEqual(sent, replayed())
        self.assertEqual(2 * MEGABYTE, self.api.get("/stream/all")["max_bytes"])

        # The oldest entries of all shards go first, whether one topic is busy or many are.
        for topics in (["t/1"] * 600, [f"t/{i % 50}" for i in range(1_000)]):
            publish(topics)
            size = eventually(lambda: (x := self.api.get("/stream/all")["bytes"]) <= 2 * MEGABYTE
                              and x, lambda: self.api.get("/stream/all"))
            self.assertGreater(size, 1.9 * MEGABYTE)
            found = replayed()
            self.assertEqual({x: y[-len(found[x]):] for x, y in sent.items()}, found)
        self.assertEqual([20] * 49, [len(y) for x, y in found.items() if x != "t/1"])
        self.assertFalse(self.api.get(messages_path("all", limit=10_000))["meta"]["gap"])
        reader = self.client("reader")
        reader.subscribe("$stream/all", 1, starting_at("earliest"))
        readings = receive(reader, sum(map(len, found.values())))
        self.assertEqual([], [x for x in readings if "gap" in x.properties])

    def test_parked_records_refuse_the_split_until_they_are_delivered(self) -> None:
        service, publisher = Branches(), self.client("publisher")
        service.create(self.api, self.enterContext(web_server(service.answer)).port)
        service.park_north(publisher)
        self.expect_refusal(f"parked records of the action {ACTION}", f"rules skip {ACTION}")
        service.send(publisher, "south", 200)
        service.await_all("south")
        service.statuses["north"] = 200
        service.await_all("north")
        self.split()
        service.park_north(publisher)

    def test_a_hung_member_of_a_hashing_group_refuses_the_split_until_it_is_kicked(self) -> None:
        self.client("hung", "$share/books/t/#", **DURABLE)
        publisher = self.client("publisher")
        before, after = ([(f"t/{i}", x) for i in range(20)] for x in (b"before", b"after"))
        publish_all(publisher, before)
        self.expect_refusal("member hung of $share/books/t/#", "clients kick hung")
        self.node.ask("clients", "kick", "hung")
        healthy = self.client("healthy", "$share/books/t/#")
        self.assertCountEqual(before, healthy.take(len(before)))
        self.split()
        publish_all(publisher, after)
        self.assertCountEqual(after, healthy.take(len(after)))

    def test_delayed_messages_are_cancelled_by_their_earlier_ids(self) -> None:
        def listed() -> dict[str, str]:
            return {x["msgid"]: x["topic"] for x in self.api.get(DELAYED)["data"]}

        publisher = self.client("publisher")
        commands = [(f"$delayed/3600/cmd/{i}", b"open") for i in range(12)]
        publish_all(publisher, commands)
        before = listed()
        self.split()
        self.assertEqual(before, listed())
        publish_all(publisher, commands)
        after = {x: y for x, y in listed().items() if x not in before}
        self.assertEqual(12, len(after))
        for ids, rest in ((before, after), (after, {})):
            for msgid, topic in ids.items():
                self.assertEqual(topic, self.api.get(f"{DELAYED}/any/{msgid}")["topic"])
                self.api.delete(f"{DELAYED}/any/{msgid}")
                self.api.delete(f"{DELAYED}/any/{msgid}", 404)
            self.assertEqual(rest, listed())

    def test_a_repeated_publish_gets_its_first_id(self) -> None:
        def publish(key: str) -> list[tuple[str, bool]]:
            _, rows, _ = self.api.ask("POST", "/publish/bulk", [
                {"topic": f"cmd/{i}", "payload": key, "qos": 1, "receipt_for": "atm"}
                for i in range(12)], {"Idempotency-Key": key})
            return [(x["id"], x.get("repeated", False)) for x in rows]

        self.leave("atm", "cmd/#")
        command = ("publish", "cmd/ctl", "--payload", "open", "--qos", "1", "--receipt-for", "atm",
                   "--idempotency-key", "ctl")
        ids = {"before": publish("before")}
        of_ctl = self.node.ask(*command)["id"]
        self.split()
        ids["after"] = publish("after")
        self.assertEqual(of_ctl, self.node.ask(*command)["id"])
        for key, first in ids.items():
            self.assertEqual([(x, True) for x, _ in first], publish(key))
        self.client("atm", **DURABLE).take(25)
        for receipt, _ in ids["before"] + ids["after"]:
            eventually(lambda: self.api.get(f"/receipts/{receipt}")["state"] == "acknowledged")

    def test_earlier_leases_are_extended_returned_and_acknowledged(self) -> None:
        def fetch() -> list[Any]:
            return list(self.api.post("/groups/web/fetch",
                                      {"topic": "t/1", "lease": 600, "wait": 1})["data"])

        self.node.ask("groups", "create", "web", "t/1")
        publish_all(self.client("publisher"), [("t/1", b"first"), ("t/1", b"second")])
        rows: list[Any] = []
        eventually(lambda: rows.extend(fetch()) or len(rows) == 2)
        first, second = (x["id"] for x in rows)
        self.split()
        for verb, body in (("extend", {"ids": [first, second], "lease": 600}),
                           ("ack", {"ids": [first]}), ("return", {"ids": [second]})):
            self.assertEqual([], self.api.post(f"/groups/web/{verb}", body)["unknown"])
        self.assertEqual(["second"], [x["payload"] for x in eventually(fetch)])

    def test_a_device_downloads_its_file_and_finishes_its_earlier_execution(self) -> None:
        image = random.Random(1).randbytes(600_000)
        self.api.put("/files/firmware", image, 201)
        registry = Registry(self.api)
        registry.device("atm")
        self.api.post("/jobs", {"id": "update", "target": {"devices": ["atm"]},
                                "document": {"url": "${file:firmware}"}}, 201)
        device = self.enterContext(registry.connect(self.node.port, "atm"))
        execution = eventually(lambda: device.request("jobs/start-next")[1].get("execution"))
        self.split()
        url = urllib.parse.urlsplit(execution["jobDocument"]["url"])
        files = http.client.HTTPConnection("127.0.0.1", self.node.port_of("files"), PATIENCE)
        self.addCleanup(files.close)
        files.request("GET", url._replace(scheme="", netloc="").geturl())
        self.assertTrue(files.getresponse().read() == image)
        device.accepted("jobs/update/update", {"status": "SUCCEEDED",
                                               "expectedVersion": execution["versionNumber"]})

    def test_a_large_job_stays_canceled_and_a_returning_device_hears_of_it(self) -> None:
        registry = Registry(self.api)
        registry.device("atm")
        self.api.post("/devices/import",
                      ("name,kind\n" + "".join(f"atm-{i},atm\n" for i in range(600))).encode())
        self.api.post("/jobs", {"id": "fw", "target": {"kind": "atm"}, "document": {}}, 201)
        eventually(lambda: self.api.get("/jobs/fw")["counts"]["queued"] == 601)
        registry.connect(self.node.port, "atm", **DURABLE).socket.close()
        registry.wait_for_status("atm", "offline")
        self.api.post("/jobs/fw/cancel")
        self.split()
        eventually(lambda: self.api.ask("GET", "/jobs/fw/executions")[0] == 200)
        self.assertEqual(601, self.api.get("/jobs/fw")["counts"]["canceled"])
        self.assertEqual(["CANCELED"] * 601, [
            x["status"] for x in self.api.get("/jobs/fw/executions?limit=1000")["data"]])
        device = self.enterContext(registry.connect(self.node.port, "atm", **DURABLE))
        self.assertNotIn("execution", device.next_on("jobs/notify-next"))

    def page(self, path: str, cursor: str) -> Any:
        query = urllib.parse.urlencode({"limit": 7, **({"cursor": cursor} if cursor else {})})
        return self.api.get(path + ("&" if "?" in path else "?") + query)

    def rest(self, path: str, field: str, cursor: str) -> list[str]:
        rows = []
        while True:
            page = self.page(path, cursor)
            rows += [x[field] for x in page["data"]]
            if not page["meta"]["hasnext"]:
                return rows
            cursor = page["meta"]["cursor"]

    def fill_lists(self) -> None:
        self.api.post("/streams", {"name": "all", "topic_filter": "state/#"})
        registry = Registry(self.api)
        for name in NAMES:
            registry.device(name)
            self.leave(f"away-{name}", f"cmd/{name}")
            self.node.ask("groups", "create", name, "paid/#")
            self.api.post("/banned", {"as": "clientid", "who": f"bad-{name}"})
            self.api.post("/publish", {"topic": f"cmd/{NAMES[0]}", "payload": name, "qos": 1,
                                       "receipt_for": f"away-{NAMES[0]}"})
            self.api.post(USERS, {"user_id": f"user-{name}", "password": "secret"}, 201)
            self.api.post(ACL_RULES, [{"clientid": name, "rules": []}], 204)
        for name in NAMES[1:]:
            self.api.post("/jobs", {"id": name, "target": {"devices": NAMES[:1]}, "document": {}},
                          201)
        # The limit below would also stop these jobs.
        eventually(lambda: len(self.api.get(f"/devices/{NAMES[0]}/jobs")["data"]) == len(NAMES) - 1)
        with log_in(self.node, "ann") as ann, log_in(self.node, "bob") as bob:
            ann.put("/job_approval", {"max_devices": 1})
            ann.post("/jobs", {"id": "reboot", "target": {"kind": "atm"}, "document": {}}, 201)
            code = eventually(lambda: bob.get("/jobs/reboot")["approval"].get("code"))
            bob.post("/jobs/reboot/approve", {"code": code})
        for prefix in ("", "$delayed/3600/"):  # Many delayed ones are due at the same time.
            self.api.post("/publish/bulk", [
                {"topic": f"{prefix}state/{x}", "payload": x, "qos": 1, "retain": True}
                for x in NAMES])

    def test_each_list_continues_behind_its_earlier_cursor(self) -> None:
        self.fill_lists()
        readers: dict[str, Callable[[], Any]] = {}
        for path, field in LISTS.items():
            eventually(lambda: self.api.ask("GET", path)[0] == 200, path)
            eventually(lambda: len(self.rest(path, field, "")) == len(NAMES),
                       lambda: f"{path}: {self.rest(path, field, '')}")
            readers[path] = functools.partial(self.rest, path, field,
                                              self.page(path, "")["meta"]["cursor"])
        readers["audit"] = functools.partial(self.page, "/audit", eventually(
            lambda: self.page("/audit", "")["meta"].get("cursor")))
        readers["queue"] = functools.partial(
            self.api.get, f"/clients/away-{NAMES[0]}/mqueue_messages?position=7")

        def read(name: str) -> Any:
            got = readers[name]()
            return [x["payload"] for x in got["data"]] if name == "queue" else \
                got["data"] if name == "audit" else got

        before = {name: read(name) for name in readers}
        self.split()
        for name, rows in before.items():
            with self.subTest(name):
                self.assertEqual(7 if name == "audit" else len(NAMES) - 7, len(rows))
                self.assertEqual(rows, read(name))

    def test_the_preview_counts_what_is_affected_and_names_what_changes(self) -> None:
        def preview() -> Any:
            return self.api.ask("POST", "/cluster/split/preview", {"shards": 16})[1]

        self.assertNotIn("stream", str(eventually(lambda: preview().get("changes"))))
        self.api.post("/streams", {"name": "all", "topic_filter": "t/#"})
        self.node.ask("groups", "create", "books", "t/#")
        Registry(self.api).device("atm")
        self.leave("away", "t/#")
        publisher = self.client("publisher")
        for i in range(3):
            publisher.publish_acked(f"state/{i}", b"on", retain=True)
        publisher.publish_acked("$delayed/3600/cmd", b"open")
        wanted = {"sessions": 2, "retained_messages": 3, "delayed_messages": 1, "devices": 1,
                  "streams": 1, "groups": 1, "actions": 0}
        eventually(lambda: preview().get("affected") == wanted, preview)
        shown = eventually(lambda: self.node.ctl(*SPLIT).stdout)
        for part in ("for about 1 s", "- retained messages: 3", "size limit applies to all shards",
                     "gets its backlog before", "room for 250000"):
            self.assertIn(part, shown)


@long_tier
class ThroughAnEdgeNode(OneNode):
    def start(self) -> Any:
        cluster = self.enterContext(
            Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, *SETTINGS, edges=1, http=True))
        self.addCleanup(lambda: [x.kill() for x in filter(Node.runs, cluster.nodes)])
        return cluster.edges[0]


if __name__ == "__main__":
    unittest.main(verbosity=2)

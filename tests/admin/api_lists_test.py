#!/usr/bin/env python3
"""A page of a list costs about what it shows, and pages together are the whole list."""

import contextlib
import pathlib
import re
import socket
import unittest
from typing import Any

from tests.support.api import Api, administrator, get_at_once
from tests.support.api_access import api_with_key
from tests.support.broker import IS_SANITIZED, Broker
from tests.support.client import Client
from tests.support.subscribers import Subscribers, pages, rows, subscriptions_in
from tests.support.tenants import USERS, listeners_of
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

MB = 1 << 20


class ListCase(unittest.TestCase):
    def start(self, *settings: str) -> None:
        self.broker = self.enterContext(Broker("allow_anonymous=true", *settings, http=True))
        self.key = administrator(self.broker)
        self.api = self.enterContext(Api(self.broker, self.key))
        self.fleet = self.enterContext(Subscribers())

    def add(self, name: str, filters: dict[str, int], **how: bool) -> None:
        self.fleet.add(self.broker.port, name, filters, **how)

    def wait_for_releases(self) -> None:
        offline = {x.clientid for x in self.fleet.all if not x.connected}
        eventually(lambda: self.broker.metric("troupe_sessions_offline_count") == len(offline))

    def v4(self, path: str) -> Any:
        with Api(self.broker, self.key) as api:
            api.base = "/api/v4"
            return api.get(path)


class SmallFleet(ListCase):
    def setUp(self) -> None:
        self.start("shards.count=3", *listeners_of("north"))
        for i in range(24):
            self.add(f"atm-{i * 7 % 24}", {f"cmd/{i}": 1, "news/#": i % 2, "$share/g/work": 1},
                     connected=i % 3 != 0, durable=i % 3 != 1)
        self.wait_for_releases()

    def test_subscriptions_are_filtered_before_they_are_cut(self) -> None:
        check = self.fleet.check_subscriptions
        check(self, self.api, 7)
        check(self, self.api, 5, "share_group=g", topic="$share/g/work")
        check(self, self.api, 5, "match_topic=news/a&qos=0", topic="news/#", qos=0)
        check(self, self.api, 1, "topic=cmd/3", topic="cmd/3")
        check(self, self.api, 2, "clientid=atm-0", clientid="atm-0")
        check(self, self.api, 9, "durable=false", durable=False)
        self.assertNotIn("count_estimated", self.api.get("/subscriptions?limit=1")["meta"])

    def test_a_connected_durable_session_is_durable(self) -> None:
        self.fleet.check_subscriptions(self, self.api, 100, "durable=true", durable=True)
        for name, durable in (("atm-14", True), ("atm-7", False), ("atm-0", True)):
            self.assertEqual([durable] * 3, [
                x["durable"] for x in self.api.get(f"/clients/{name}/subscriptions")], name)

    def test_topics_are_counted_exactly(self) -> None:
        self.fleet.check_topics(self, self.api, 4)
        page = self.api.get("/topics?limit=4")
        self.assertEqual(26, page["meta"]["count"])
        self.assertNotIn("estimated", str(page))

    def test_a_tenant_pages_through_its_own_rows(self) -> None:
        self.api.post("/mt/ns/north", None, 204)
        with Subscribers() as north:
            for i in range(6):
                north.add(self.broker.port_of("tcp:north"), f"n{i}",
                          {f"own/{i}": 1, "$share/g/work": 1}, connected=i < 3)
            with api_with_key(self.broker, "north", "--role", "ns:north::viewer") as api:
                eventually(lambda: len(api.get("/subscriptions")["data"]) == 12)
                north.check_subscriptions(self, api, 5)
                north.check_subscriptions(self, api, 2, "share_group=g", topic="$share/g/work")
                north.check_topics(self, api, 2)

    def test_commands_continue_at_a_cursor(self) -> None:
        for words in (("subscriptions",), ("topics",), ("clients", "list")):
            first = self.broker.ask_whole(*words, "--limit", "5", "--cursor", "first")
            rest = self.broker.ask(*words, "--cursor", first["meta"]["cursor"])
            self.assertEqual(
                *([(x.get("clientid"), x.get("topic")) for x in found]
                  for found in (self.broker.ask(*words), first["data"] + rest)))
            self.assertEqual(2, self.broker.ctl(*words, "--cursor", "!").returncode)


class OtherLists(ListCase):
    def test_cursors_and_page_numbers_give_the_same_rows(self) -> None:
        self.start("shards.count=3")
        acl = "/authorization/sources/built_in_database/rules/clients"
        names = [f"n{i * 5 % 11:02}" for i in range(11)]
        with Client(self.broker.port).connect("sender") as sender:
            for name in names:
                sender.publish_acked(f"$delayed/3600/{name}", b"x")
        for name in names:
            self.api.post("/banned", {"as": "clientid", "who": name})
            self.broker.ask("groups", "create", name, "work")
        self.api.post(acl, [{"clientid": name, "rules": [
            {"topic": "t", "permission": "allow", "action": "all"}]} for name in names], 204)
        self.api.post(USERS.replace("/users", "/import_users") + "?type=plain",
                      [{"user_id": name, "password": "secret"} for name in names], 204)
        for path, field, expected in (
                ("/banned?", "who", names), ("/banned?like_clientid=n0&", "who", names[:2]
                                             + names[3:]),
                (acl + "?", "clientid", names), (USERS + "?", "user_id", names),
                ("/groups?", "group", names), ("/mqtt/delayed/messages?", "topic", names)):
            found = pages(self.api, path + "limit=4")
            self.assertEqual(sorted(expected),
                             sorted(row[field] for page in found for row in page["data"]), path)
            for number, page in enumerate(found, start=1):
                numbered = self.api.get(f"{path}limit=4&page={number}")
                self.assertEqual([x[field] for x in page["data"]],
                                 [x[field] for x in numbered["data"]], path)
                self.assertEqual(len(expected), numbered["meta"]["count"], path)
            self.assertEqual([], self.api.get(f"{path}page=1000000000")["data"])
            self.api.get(f"{path}cursor=!", 400)
            self.api.get(f"{path}cursor=61&page=2", 400)
        self.api.get("/mqtt/delayed/messages?cursor=" + "ff" * 26, 400)


class LargeFleet(ListCase):
    def fill(self, sessions: int, qos: int = 1) -> None:
        for i in range(sessions):
            self.add(f"atm-{i:03}", {f"cmd/{k}/{i}" + "/#" * (k % 2): qos for k in range(500)})
        self.wait_for_releases()

    def check_memory(self, path: str, callers: int, limit: int) -> None:
        """The broker's memory rises by less than `limit` bytes while it answers."""
        process = pathlib.Path(f"/proc/{self.broker.pid}")
        (process / "clear_refs").write_text("5")  # resets the peak
        before: int = self.broker.resident()
        self.assertEqual([200] * callers, get_at_once(self.broker, self.key, path, callers))
        peak = re.search(r"VmHWM:\s*(\d+)", (process / "status").read_text())
        assert peak
        if not IS_SANITIZED:
            self.assertLess(int(peak[1]) * 1024 - before, limit, path)

    def test_pages_of_sessions_with_500_subscriptions_take_little_memory(self) -> None:
        self.start()
        self.fill(200)
        for path in ("/subscriptions?limit=20", "/topics?limit=20", "/topics/cmd%2F0%2F7",
                     "/subscriptions?match_topic=cmd/0/199", "/subscriptions?limit=20&page=300"):
            self.check_memory(path, 5, 40 * MB)
        self.check_memory("/subscriptions?limit=10000&page=3", 12, 120 * MB)
        for path in ("/subscriptions", "/topics"):
            meta = self.api.get(path)["meta"]
            self.assertTrue(meta["count_estimated"])
            self.assertAlmostEqual(100_000, meta["count"], delta=5_000)
        self.assertEqual(-1, self.v4("/subscriptions?_limit=5")["meta"]["count"])
        self.assertEqual([f"atm-{i:03}" for i in range(200)], [
            x["clientid"] for x in self.v4("/subscriptions?_match_topic=cmd/498/%2B")["data"]])

    @long_tier
    def test_a_page_examines_few_stored_rows(self) -> None:
        self.start("storage.flush_interval=100ms")
        for i in range(2_000):
            self.add(f"atm-{i:04}", {f"cmd/{i}/{k}": 1 for k in range(20)})
        self.wait_for_releases()
        examined = r'troupe_storage_rows_examined_total\{path="beside"\}'
        for path, most in (("/subscriptions?limit=10", 500), ("/topics?limit=10", 3_000)):
            costs = []
            for _ in range(3):  # A sweep may run meanwhile.
                before = self.broker.metric(examined)
                self.assertEqual(10, len(self.api.get(path)["data"]))
                costs.append(self.broker.metric(examined) - before)
            self.assertLess(min(costs), most, path)

    @long_tier
    def test_no_row_is_lost_between_memory_and_disk(self) -> None:
        self.start("shards.count=2", "storage.flush_interval=100ms")
        self.api.post("/connectors", {"type": "http", "name": "web", "enable": False,
                                      "url": "http://127.0.0.1:9"}, 201)
        self.api.post("/actions", {"type": "http", "name": "web", "connector": "web",
                                   "parameters": {}}, 201)
        self.api.post("/rules", {"id": "r", "sql": 'SELECT * FROM "up/#", "cmd/0/1"',
                                 "actions": ["http:web"]}, 201)
        self.broker.ask("groups", "create", "idle", "jobs")
        self.fill(26)
        self.add("member", {"$share/g/work": 1, "cmd/0/0": 1, "quiet": 0}, connected=True)
        self.add("zz", {"$share/g/work": 1, "cmd/0/0": 2})
        self.api.delete("/clients/atm-025")
        self.fleet.all = [x for x in self.fleet.all if x.clientid != "atm-025"]
        self.wait_for_releases()
        self.fleet.check_subscriptions(self, self.api, 3_333)
        self.fleet.check_subscriptions(self, self.api, 1, "share_group=g", topic="$share/g/work")
        self.fleet.check_topics(self, self.api, 3_333)
        self.assertTrue(self.api.get("/topics")["data"][0]["estimated"])
        whole = self.broker.ask_whole("subscriptions", "--limit", "1000000")
        self.assertEqual(sorted(self.fleet.all), subscriptions_in(whole["data"]))
        self.assertEqual({"limit": 1_000_000, "hasnext": False, "count": len(self.fleet.all)},
                         whole["meta"])
        self.assertEqual(len(self.fleet.all),
                         len(self.v4("/subscriptions?_limit=20000")["data"]))

    def test_filters_of_offline_devices_with_qos_0_are_listed(self) -> None:
        self.start()
        self.fill(14, qos=0)
        self.fleet.check_topics(self, self.api, 3_000)

    @long_tier
    def test_very_long_filters_do_not_make_a_huge_page(self) -> None:
        self.start()
        for i in range(8):
            self.add(f"c{i}", {f"{k:03}/" + "x" * 3_000: 0 for k in range(300)}, connected=True)
        self.assertEqual(sorted(self.fleet.all),
                         subscriptions_in(rows(self.api, "/subscriptions?limit=2000")))
        for i in range(8, 20):
            self.add(f"c{i}", {f"{k:03}/" + "x" * 3_000: 0 for k in range(300)}, connected=True)
        self.assertIn("smaller limit", self.api.get("/subscriptions?limit=10000", 400)["message"])

    def test_answers_that_nobody_reads_are_limited(self) -> None:
        self.start()
        for i in range(10):
            self.add(f"c{i}", {f"{k:03}/" + "x" * 3_000: 0 for k in range(300)}, connected=True)
        for base in ("/api/v5/subscriptions?limit=10000", "/api/v4/subscriptions"):
            with contextlib.ExitStack() as stack:
                statuses: list[int] = []
                while len(statuses) < 20 and 503 not in statuses:
                    api = stack.enter_context(Api(self.broker, self.key))
                    api.connection.connect()
                    api.connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65_536)
                    api.connection.request("GET", base, headers=api.headers)
                    statuses.append(stack.enter_context(api.connection.getresponse()).status)
                self.assertEqual((200, 503), (statuses[0], statuses[-1]), base)
                self.assertEqual(5, len(self.api.get("/subscriptions?limit=5")["data"]))
            eventually(lambda: self.api.ask("GET", "/subscriptions?limit=10000")[0] == 200)


if __name__ == "__main__":
    unittest.main()

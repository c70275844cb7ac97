"""Login locks, and what the audit log keeps of logins, refusals and consumption."""

import base64
import json
import unittest
from typing import Any

from tests.support.api import Api, administrator, log_in
from tests.support.api_access import api_with_key, response_of
from tests.support.broker import Broker
from tests.support.waiting import eventually

PASSWORD = "the right password"


class AuditCase(unittest.TestCase):
    def start(self, *settings: str) -> None:
        self.broker = self.enterContext(Broker("node.name=here", *settings, http=True))
        self.root = self.enterContext(log_in(self.broker))
        self.anonymous = self.enterContext(Api(self.broker))

    def try_login(self, name: str, password: str, forwarded_for: str = "") -> int:
        status: int = self.anonymous.ask(
            "POST", "/login", {"username": name, "password": password},
            {"X-Forwarded-For": forwarded_for} if forwarded_for else {})[0]
        return status

    def entries(self, query: str, *fields: str) -> list[tuple[Any, ...]]:
        return [tuple(row.get(field) for field in fields)
                for row in self.root.get(f"/audit?{query}")["data"]]


class Logins(AuditCase):
    def test_wrong_passwords_lock_only_their_name_until_it_is_unlocked(self) -> None:
        self.start()
        for name in ("ann", "bob"):
            self.root.post("/users", {"username": name, "password": PASSWORD})
        for unlock in (lambda: self.broker.ask("user", "unlock", "ann"),
                       lambda: self.root.post("/users/ann/unlock", status=204)):
            self.assertEqual([401] * 5, [self.try_login("ann", "a guess") for _ in range(5)])
            self.assertEqual(429, self.try_login("ann", PASSWORD))
            self.assertEqual(200, self.try_login("bob", PASSWORD))
            unlock()
            self.assertEqual(200, self.try_login("ann", PASSWORD))
        self.root.post("/users/nobody/unlock", status=404)
        for words, code in ((("--address", "192.0.2.7"), 0), (("--address", "x"), 2), ((), 2)):
            self.assertEqual(code, self.broker.ctl("user", "unlock", *words).returncode, words)

    def test_logins_with_a_correct_key_lock_nothing(self) -> None:
        self.start()
        name, secret = administrator(self.broker).split(":")
        for _ in range(6):
            answer = self.anonymous.post("/login", {"username": name, "password": secret}, 401)
            self.assertEqual("API_KEY_NOT_ALLOW", answer["code"])
        self.assertEqual([], self.entries("kind=login_failed"))

    def test_the_forwarded_address_counts_only_from_a_trusted_proxy(self) -> None:
        for settings, client in ((("http.trusted_proxies=127.0.0.1,10.0.0.0/8",), "192.0.2.7"),
                                 ((), "127.0.0.1")):
            self.start(*settings)
            self.try_login("ann", "a guess", "198.51.100.1, 192.0.2.7:4711, 10.1.1.1")
            self.assertEqual([(client,)], self.entries("kind=login_failed", "from"))


class Entries(AuditCase):
    def test_logins_refusals_and_consumption_are_listed_and_filtered(self) -> None:
        self.start()
        consumer = self.enterContext(api_with_key(self.broker, "worker", "--role", "consumer"))
        self.try_login("ann", "a guess")
        self.anonymous.get("/clients", 401)
        consumer.delete("/banned", 403)
        consumer.post("/groups/jobs/fetch", {"topic": "jobs/#"})
        consumer.post("/groups/jobs/fetch", {"topic": "a/#/b"}, 400)
        with response_of(self.root, "GET", "/messages/stream?topic=$share/g/t"):
            pass
        fields = ("kind", "who", "method", "path", "status")
        self.assertEqual([("consume", "user root", "GET", "/messages/stream", 200),
                          ("consume", "key worker", "POST", "/groups/jobs/fetch", 400),
                          ("consume", "key worker", "POST", "/groups/jobs/fetch", 200),
                          ("forbidden", "key worker", "DELETE", "/banned", 403),
                          ("unauthorized", "somebody", "GET", "/clients", 401),
                          ("login_failed", "user ann", "POST", "/login", 401)],
                         self.entries("limit=6", *fields))
        self.assertEqual([("login", "user root", "POST", "/login", 200)],
                         self.entries("kind=login", *fields))
        self.assertEqual([("$share/g/t",), ("jobs/#",)],
                         self.entries("kind=consume&status=200", "detail"))
        for query, count in (("who=worker&method=POST", 2), ("path=/groups/", 2),
                             ("kind=login&kind=login_failed", 2), ("from=192.0.2.1", 0),
                             ("node=other", 0), ("node=here&kind=login", 1),
                             ("until=2020-01-01T00:00:00Z", 0), ("since=2999-01-01T00:00:00Z", 0),
                             ("since=2020-01-01T00:00:00Z&kind=consume&limit=1&page=2", 3)):
            self.assertEqual(count, self.root.get(f"/audit?{query}")["meta"]["count"], query)
        self.root.get("/audit?since=yesterday", 400)
        self.assertNotIn("a guess", json.dumps(self.root.get("/audit")))

    def test_a_program_cannot_displace_what_a_person_has_done(self) -> None:
        self.start("api_key.rate_limit=infinity")
        self.broker.ask("audit", "set", "--frequent-size", "1MB")
        backend = self.enterContext(api_with_key(self.broker, "cash", "--role", "publisher"))
        command = {"topic": "doors/front", "payload": "", "qos": 1, "receipt_for": "door"}
        self.root.post("/publish", command, 202)
        self.broker.ask("publish", "doors/back", "--qos", "1")
        backend.post("/publish/bulk", [{**command, "topic": "till"}] * 3000, 202)
        # The chain begins with its first stored entry, for which a request waits only a second.
        eventually(lambda: any(x["name"] == "command" and x["entries"] < 3000
                               for x in self.root.get("/audit/verify")["chains"]),
                   lambda: self.root.get("/audit/verify"))
        self.assertEqual([("doors/front", "change")],
                         self.entries("kind=command&who=user+root", "detail", "chain"))
        self.assertEqual([("doors/back", "change")],
                         self.entries("kind=command&method=ctl", "detail", "chain"))

    def test_a_failed_change_has_its_object_and_values_but_no_secret(self) -> None:
        self.start()
        self.root.post("/banned", {"as": "peerhost", "who": "no address"}, 400)
        self.root.post("/connectors", {
            "type": "none", "name": "shop", "password": "hush", "headers": {"x-shop": "hush"},
            "url": "http://ann:hush@127.0.0.1/hush", "pasword": "hush", "sasl": {"tokn": "hush"},
            "ssl": {"keyfile": "-----BEGIN PRIVATE KEY-----hush"}}, 400)
        self.root.put("/configs/devices.renewal.token", "hush", 400)
        self.root.put("/configs/mqtt.max_inflight", -7, 400)
        self.root.delete("/authorization/sources/built_in_database/rows?type=username&topic=a", 400)
        rows, limit, _, connector, ban = self.root.get("/audit?status=400")["data"]
        self.assertEqual({"as": "peerhost", "who": "no address"}, ban["after"])
        self.assertEqual("shop", connector["after"]["name"])
        self.assertEqual({"mqtt.max_inflight": -7}, limit["after"])
        self.assertEqual({"type": "username", "topic": "a"}, rows["query"])
        self.assertNotIn("hush", json.dumps(self.root.get("/audit")))

    def test_a_flood_of_refusals_is_counted_in_few_entries(self) -> None:
        self.start("http.trusted_proxies=127.0.0.1")
        kept = self.entries("", "id")
        wrong_key = "Basic " + base64.b64encode(b"a secret in the wrong place:x").decode()
        for i in range(2500):
            self.anonymous.ask("GET", f"/clients/{i}", headers={
                "Authorization": wrong_key, "X-Forwarded-For": f"10.0.{i // 250}.{i % 250}"})
        self.assertEqual(kept, self.entries("kind=change&kind=login", "id"))
        self.assertEqual(0, self.broker.end())
        with Broker(http=True, data_dir=self.broker.data_dir) as again, \
                Api(again, administrator(again)) as api:
            rows = api.get("/audit?kind=unauthorized&limit=1000")["data"]
        self.assertLess(len(rows), 110)
        self.assertEqual(2500, sum(row["count"] for row in rows))
        self.assertNotIn("a secret", json.dumps(rows))

    def test_the_file_of_an_earlier_release_is_listed_once(self) -> None:
        self.start()
        self.assertEqual(0, self.broker.end())
        (self.broker.data_dir / "audit.jsonl").write_text(json.dumps(
            {"at": "2020-01-01T00:00:00.000Z", "who": "key old", "from": "192.0.2.1", "status": 204,
             "method": "DELETE", "path": "/banned", "before": None, "after": None}) + '\n{"at":"20')
        for name in ("first", "second"):
            with Broker(http=True, data_dir=self.broker.data_dir) as again, \
                    Api(again, administrator(again, name)) as api:
                self.assertEqual(["change"], [x["kind"] for x in api.get("/audit?who=old")["data"]])
        lines = (self.broker.data_dir / "audit.jsonl").read_text().splitlines()
        self.assertEqual(["api-key create"] * 2, [json.loads(x)["path"] for x in lines[2:]])


if __name__ == "__main__":
    unittest.main()

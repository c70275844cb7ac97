"""The rights of viewers, publishers and consumers, and requests from other sites."""

import json
import pathlib
import tempfile
import unittest
from typing import Any

from tests.support.api import Api, log_in
from tests.support.api_access import api_with_key, response_of
from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.waiting import wait_until


class RightsCase(unittest.TestCase):
    settings: tuple[str, ...] = ()
    broker: Any
    root: Any
    keys = 0

    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(Broker(*cls.settings, http=True))
        cls.root = cls.enterClassContext(log_in(cls.broker))

    def key(self, role: str, *options: str) -> Any:
        type(self).keys += 1
        return self.enterContext(
            api_with_key(self.broker, f"key {self.keys}", "--role", role, *options))

    def fill_group(self, group: str) -> None:
        self.assertEqual(0, self.broker.ctl("groups", "create", group, f"{group}/#").returncode)
        self.root.post("/publish", {"topic": f"{group}/1", "payload": "due", "qos": 1})

    def fetch(self, api: Any, group: str) -> list[str]:
        """@returns the id of the message of `fill_group`, in a list"""
        taken = api.post(f"/groups/{group}/fetch", {"topic": f"{group}/#", "wait": 20})["data"]
        self.assertEqual(["due"], [x["payload"] for x in taken])
        return [x["id"] for x in taken]

    def status(self, api: Any, path: str) -> int:
        with response_of(api, "GET", path) as response:
            return response.status


class Viewers(RightsCase):
    def test_a_viewer_cannot_drain_a_shared_group(self) -> None:
        self.fill_group("billing")
        self.assertEqual(403, self.status(
            self.key("viewer"), "/messages/stream?topic=$share/billing/billing/%23"))
        viewer = self.key("viewer", "--scopes", "default,payloads")
        for prefix in ("$share/billing", "$queue", "$exclusive"):
            self.assertEqual(
                403, self.status(viewer, f"/messages/stream?topic={prefix}/billing/%23"), prefix)
        self.assertEqual(200, self.status(viewer, "/messages/stream?topic=billing/%23"))
        self.fetch(self.root, "billing")

    def test_a_viewer_lists_queued_messages_without_their_payloads(self) -> None:
        with Client(self.broker.port).connect("away", clean=False, expiry=600) as client:
            client.subscribe("mail", options=1)
        wait_until(lambda: not self.root.get("/clients/away")["connected"])
        self.root.post("/publish", {"topic": "mail", "payload": "private", "qos": 1})
        viewer = self.key("viewer")
        row, = viewer.get("/clients/away/mqueue_messages")["data"]
        self.assertEqual("mail", row["topic"])
        self.assertNotIn("payload", row)
        viewer.get("/clients/away/mqueue_messages?payload=plain", 403)

    def test_a_user_sees_payloads_while_they_have_the_scope(self) -> None:
        self.root.post("/publish", {"topic": "kept", "payload": "x", "retain": True, "qos": 1}, 202)
        user = self.enterContext(log_in(self.broker, "eve", "viewer"))
        user.get("/mqtt/retainer/message/kept", 403)
        self.root.put("/users/eve", {"scopes": ["system"]}, 400)
        self.assertEqual(["payloads"],
                         self.root.put("/users/eve", {"scopes": ["payloads"]})["scopes"])
        self.assertEqual({"kind": "user", "name": "eve", "role": "viewer", "namespace": None,
                          "payloads": True}, user.get("/whoami"))
        with response_of(user, "GET", "/messages/stream?topic=kept") as stream:
            self.assertEqual("kept", json.loads(stream.readline())["topic"])
            self.root.put("/users/eve", {"scopes": []})
            self.assertEqual(b"", stream.fp.read().strip(), "the open stream has to end")

    def test_a_key_learns_its_own_scopes(self) -> None:
        self.assertEqual(["devices", "monitoring"], sorted(
            self.key("viewer", "--scopes", "monitoring,devices").get("/whoami")["scopes"]))
        self.assertNotIn("scopes", self.key("viewer").get("/whoami"))

    def test_a_viewer_sees_neither_keys_nor_failed_payloads_of_a_rule(self) -> None:
        self.root.post("/rules", {"id": "signs", "actions": [{"function": "console"}], "sql": (
            "SELECT 'k3y' AS k, hmac('sha256', k, payload) AS mac, int(payload) AS n "
            'FROM "sign/#" WHERE qos = "s3cret" OR qos = 1 -- was 0ld')}, 201)
        self.root.post("/publish", {"topic": "sign/1", "payload": "private", "qos": 1})
        wait_until(lambda: self.root.get("/rules/signs/metrics")["last_failure"])
        viewer = self.key("viewer")
        shown = json.dumps([viewer.get(path)
                            for path in ("/rules", "/rules/signs", "/rules/signs/metrics")])
        for secret in ("k3y", "s3cret", "0ld", "private"):
            self.assertNotIn(secret, shown)
        self.assertIn('FROM "sign/#"', viewer.get("/rules/signs")["sql"])
        self.assertIn("'k3y'", self.root.get("/rules/signs")["sql"])


class PublishersAndConsumers(RightsCase):
    def test_a_new_publisher_key_consumes_only_with_the_scope(self) -> None:
        self.fill_group("orders")
        publisher = self.key("publisher")
        self.assertIn("role consumer",
                      publisher.post("/groups/mine/fetch", {"topic": "#"}, 403)["message"])
        publisher.post("/groups/orders/ack", {"ids": ["x"]}, 403)
        self.assertNotIn("mine", [x["group"] for x in self.root.get("/groups")["data"]])
        self.fetch(self.key("publisher", "--scopes", "publish,consume"), "orders")

    def test_a_lease_is_settled_only_in_its_group_and_by_its_whole_id(self) -> None:
        self.fill_group("theirs")
        lease, = self.fetch(self.root, "theirs")
        self.assertEqual([lease], self.root.post("/groups/mine/ack", {"ids": [lease]})["unknown"])
        instance, number, suffix = lease.split("-")
        guesses = [f"{instance}-{number}", f"{instance}-{number}-{'0' * 16}{suffix[16:]}"]
        self.assertCountEqual(
            guesses, self.root.post("/groups/theirs/ack", {"ids": guesses})["unknown"])
        self.assertEqual([], self.root.post("/groups/theirs/ack", {"ids": [lease]})["unknown"])

    def test_a_consumer_is_kept_to_its_groups_and_topics(self) -> None:
        self.fill_group("jobs")
        consumer = self.key("consumer", "--groups", "jobs", "--topics", "jobs/#,logs/+")
        for group, topic in (("other", "jobs/#"), ("jobs", "#"), ("jobs", "logs/#"),
                             ("jobs", "+/1")):
            consumer.post(f"/groups/{group}/fetch", {"topic": topic}, 403)
        consumer.post("/groups/other/ack", {"ids": ["x"]}, 403)
        leases = self.fetch(consumer, "jobs")
        self.assertEqual([], consumer.post("/groups/jobs/ack", {"ids": leases})["unknown"])

    def test_a_publisher_is_kept_to_its_topics(self) -> None:
        publisher = self.key("publisher", "--topics", "shop/+/set")
        with Client(self.broker.port).connect("watcher") as watcher:
            watcher.subscribe("#")
            for topic in ("bank/1/set", "shop/1/set/x", "$delayed/1/bank/1/set"):
                publisher.post("/publish", {"topic": topic, "payload": ""}, 403)
                publisher.post("/clients/watcher/request", {"topic": topic, "payload": ""}, 403)
            publisher.post("/publish/bulk", [{"topic": topic, "payload": "refused"}
                                             for topic in ("shop/1/set", "bank/1/set")], 403)
            publisher.post("/publish", {"topic": "shop/1/set", "payload": "allowed"})
            self.assertEqual([("shop/1/set", b"allowed")], watcher.take(1))
        self.assertIn(publisher.ask("POST", "/publish", {
            "topic": "$delayed/600/shop/1/set", "payload": ""})[0], (200, 202))

    def test_a_response_topic_reads_nothing_beyond_the_key(self) -> None:
        def ask(api: Any, response_topic: str, status: int) -> None:
            # 404 means that the request was allowed: the device is not connected.
            api.post("/clients/atm/request", {"topic": "cmd/atm", "payload": "",
                                              "response_topic": response_topic}, status)
        publisher = self.key("publisher")
        ask(publisher, "payments/1", 403)
        ask(publisher, "cmd/atm/response", 404)
        bound = self.key("publisher", "--scopes", "publish,any_response_topic",
                         "--topics", "cmd/#,answers/#")
        ask(bound, "payments/1", 403)
        ask(bound, "answers/atm", 404)
        for topic in ("$share/billing/payments/1", "payments/#"):
            ask(self.root, topic, 400)

    def test_bindings_are_validated_listed_and_changed(self) -> None:
        for wrong in ({"role": "viewer", "topics": ["a"]}, {"groups": ["g"]},
                      {"role": "consumer", "topics": ["a/#/b"]},
                      {"role": "consumer", "topics": ["$share/g/a"]},
                      {"role": "consumer", "groups": ["a/b"]}):
            self.root.post("/api_key", {"name": "bound", **wrong}, 400)
        self.assertEqual(2, self.broker.ctl("api-key", "create", "bound", "--role", "consumer",
                                            "--topics", ",").returncode)
        self.root.post("/api_key", {"name": "bound", "role": "consumer", "topics": ["a,b/#"],
                                    "groups": ["night"], "scopes": ["consume"]})
        self.assertRegex(self.broker.ctl("api-key", "list").stdout, "bound.*consume.*a,b/#.*night")
        self.root.put("/api_key/bound", {"role": "administrator"}, 400)
        changed = self.root.put("/api_key/bound", {"groups": []})
        self.assertEqual((["a,b/#"], None), (changed["topics"], changed.get("groups")))


class KeyFile(unittest.TestCase):
    def test_a_line_may_end_with_blanks_and_bind_its_key(self) -> None:
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "keys"
        file.write_text("shop:secret-of-the-shop:publisher \nold:s2\t\n"
                        "jobs:s3:consumer:groups=jobs:topics=dev/aa:bb/#\n")
        with Broker(f"api_key.bootstrap_file={file}", http=True) as broker:
            with Api(broker, "shop:secret-of-the-shop") as shop:
                shop.post("/publish", {"topic": "t", "payload": ""}, 202)
                shop.post("/groups/g/fetch", {"topic": "#"}, 403)
            with Api(broker, "old:s2") as old:
                old.get("/clients")
            with Api(broker, "jobs:s3") as jobs:
                jobs.post("/groups/jobs/fetch", {"topic": "dev/aa:bb/+"})
                jobs.post("/groups/jobs/fetch", {"topic": "dev/#"}, 403)


class OtherSites(RightsCase):
    settings = ("http.allowed_origins=https://ops.example",)

    def test_a_form_of_another_site_changes_nothing(self) -> None:
        api = self.key("administrator")
        for headers in ({"Origin": "http://other.example"}, {"Origin": "null"},
                        {"Origin": "http://127.0.0.1:1"}, {"Sec-Fetch-Site": "cross-site"},
                        {"Sec-Fetch-Site": "same-site"}):
            for method, path in (("POST", "/listeners/tcp:default/stop"), ("GET", "/clients"),
                                 ("POST", "/login")):
                status, answer, _ = api.ask(method, path, headers=headers)
                self.assertEqual(403, status, (headers, path))
                self.assertEqual("CROSS_SITE_REQUEST", answer["code"])
        self.assertTrue(api.get("/listeners/tcp:default")["status"]["running"])

    def test_a_link_on_another_site_consumes_nothing_over_plain_http(self) -> None:
        status, answer, _ = self.key("administrator").ask(
            "GET", "/messages/stream?topic=$share/billing/t", headers={"User-Agent": "Mozilla/5.0"})
        self.assertEqual((403, "CROSS_SITE_REQUEST"), (status, answer["code"]))

    def test_curl_the_dashboard_and_allowed_origins_are_served(self) -> None:
        api = self.key("publisher")
        message = {"topic": "t", "payload": ""}
        behind_proxy = {"Origin": "http://mqtt.example"}
        for headers in ({"Content-Type": "application/x-www-form-urlencoded"},
                        {"Origin": f"http://127.0.0.1:{self.broker.http_port}"},
                        {**behind_proxy, "Sec-Fetch-Site": "same-origin"},
                        {**behind_proxy, "X-Forwarded-Host": "mqtt.example"},
                        {"Origin": "https://ops.example", "Sec-Fetch-Site": "cross-site"}):
            self.assertEqual(202, api.ask("POST", "/publish", message, headers)[0], headers)
        self.assertEqual(202, self.root.ask("POST", "/publish", message, behind_proxy)[0])
        self.assertEqual(401, api.ask("POST", "/login", {"username": "x", "password": "y"},
                                      {**behind_proxy, "Content-Type": "application/json"})[0])

    def test_invalid_origins_and_proxies_are_refused(self) -> None:
        for setting in ("http.allowed_origins=ops.example", "http.trusted_proxies=10.0.0.0/33"):
            checked = troupe("config", "check", "--set", setting)
            self.assertNotEqual(0, checked.returncode)
            self.assertIn(setting.split("=")[1], checked.stdout + checked.stderr)


if __name__ == "__main__":
    unittest.main()

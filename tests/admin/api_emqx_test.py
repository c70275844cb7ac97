"""Calls and habits of programs that were written for EMQX."""

import base64
import json
import signal
import socket
import tempfile
import unittest
from collections.abc import Iterator
from typing import Any
from urllib.parse import quote

from tests.support.api import Api, administrator, log_in
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.waiting import eventually


class WithBroker(unittest.TestCase):
    settings: tuple[str, ...] = ()
    broker: Broker
    api: Api

    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(Broker(*cls.settings, http=True))
        cls.api = cls.enterClassContext(Api(cls.broker, administrator(cls.broker)))


def lists_in(schema: dict[str, Any], path: tuple[str | int, ...] = ()
             ) -> Iterator[tuple[tuple[str | int, ...], dict[str, Any]]]:
    """Every place in a request that can hold several items, with its schema."""
    # True stands for further settings, whose names are fixed.
    is_map = schema.get("additionalProperties", True) is not True
    if schema.get("type") in (None, "array") or is_map:
        yield path, schema
    if "items" in schema:
        yield from lists_in(schema["items"], (*path, 0))
    for name, field in schema.get("properties", {}).items():
        yield from lists_in(field, (*path, name))


class Input(WithBroker):
    def test_neighbouring_types_are_converted_and_null_is_dropped(self) -> None:
        with Client(self.broker.port).connect("reader") as reader:
            self.api.post("/clients/reader/subscribe", {"topic": "t", "qos": "1", "nl": None})
            self.api.post("/publish?unknown=1", {
                "topic": "t", "payload": 21.5, "qos": "1", "retain": "true", "clientid": None,
                "properties": {"message_expiry_interval": "60", "user_properties": {"n": 7}}})
            self.assertEqual([("t", b"21.5")], reader.take(1))
        self.assertEqual(1, self.api.get("/mqtt/retainer/message/t")["qos"])

    def test_settings_are_converted_too(self) -> None:
        made = self.api.post("/listeners", {
            "type": "tcp", "name": "texts", "bind": "127.0.0.1:0", "max_connections": "7",
            "enable": "false", "mountpoint": None, "tcp_options": {"backlog": None}})
        self.assertEqual((7, False), (made["max_connections"], made["enable"]))

    def test_unknown_parameters_are_ignored_unless_everything_would_be_deleted(self) -> None:
        self.assertEqual(1, self.api.get("/clients?_page=1&sort=x&page=")["meta"]["page"])
        self.api.post("/banned", {"as": "clientid", "who": "kept"})
        self.assertIn("no parameter who", self.api.delete("/banned?who=other", 400)["message"])
        self.api.expect(204, "DELETE", "/banned/clientid/kept?reason=x", {})

    def test_every_list_in_a_request_has_a_limit_that_is_enforced(self) -> None:
        api = self.enterContext(log_in(self.broker))
        refused = set()
        for path, methods in api.get("/openapi.json")["paths"].items():
            for method, call in methods.items():
                for x in call.get("parameters", ()):
                    self.assertEqual(x["schema"].get("type") == "array", "maxItems" in x["schema"])
                body = call.get("requestBody", {}).get("content", {}).get("application/json")
                for place, schema in lists_in(body["schema"]) if body else ():
                    value: Any = (
                        [0] * (schema["maxItems"] + 1) if "additionalProperties" not in schema
                        else {str(i): "" for i in range(schema["maxProperties"] + 1)})
                    for step in reversed(place):
                        value = [value] if step == 0 else {step: value}
                    answer = api.expect(400, method.upper(),
                                        path.replace("{", "").replace("}", ""), value)
                    self.assertIn("and the limit is", answer["message"], (path, place))
                    refused.add(path)
        self.assertLessEqual({"/clients/kickout/bulk", "/publish/bulk", "/groups/{group}/ack",
                              "/connectors"}, refused)
        api.post("/clients/kickout/bulk", ["x"] * 1001, 400)


class Reading(WithBroker):
    settings = ("mqtt.max_inflight=17", "https.ssl_options.password=hunter2")

    def test_the_status_needs_no_key(self) -> None:
        self.assertEqual(self.broker.get("/status"), self.broker.get("/api/v5/status"))
        self.assertEqual("running",
                         json.loads(self.broker.get("/api/v5/status?format=json"))["app_status"])

    def test_the_configuration_is_shown_without_secrets(self) -> None:
        everything = self.api.get("/configs")
        self.assertEqual(17, everything["mqtt"]["max_inflight"])
        self.assertEqual("127.0.0.1:0", everything["listeners"]["tcp"]["default"]["bind"])
        self.assertEqual("******", everything["https"]["ssl_options"]["password"])
        node = self.api.get("/nodes")[0]["node"]
        self.assertEqual({"mqtt": everything["mqtt"]},
                         self.api.get(f"/configs?key=mqtt&node={node}"))
        self.assertEqual(everything["log"], self.api.get("/configs/log"))
        self.assertEqual(everything["mqtt"], self.api.get("/configs/global_zone")["mqtt"])
        self.assertIn("mqtt", self.api.get("/configs?key=mqt", 404)["message"])
        self.api.get("/configs?node=nobody", 404)

    def test_memory_is_text_only_on_request(self) -> None:
        total = self.api.get("/nodes")[0]["memory_total"]
        self.assertIsInstance(total, int)
        with Broker("http.emqx_memory_format=true", http=True) as broker, \
                Api(broker, administrator(broker)) as api:
            listed = api.get("/nodes")[0]
            for node in (listed, api.get(f"/nodes/{listed['node']}")):
                self.assertRegex(node["memory_used"], r"^\d+\.\d\d[MG]$")
                self.assertIn(node["memory_total"],
                              (f"{total / 2**30:.2f}G", f"{total / 2**20:.2f}M"))

    def test_a_cursor_misses_nobody_while_clients_leave(self) -> None:
        clients = {f"walk-{i}": self.enterContext(Client(self.broker.port).connect(f"walk-{i}"))
                   for i in range(9)}
        away = [f"walk-away-{i}" for i in range(40)]
        for name in away:
            Client(self.broker.port).connect(name, clean=False, expiry=600).socket.close()
        eventually(lambda: 40 == len(self.api.get(
            "/clients?like_clientid=walk&conn_state=disconnected")["data"]))
        seen: list[str] = []
        cursor = ""
        while True:
            page = self.api.get(f"/clients_v2?like_clientid=walk&limit=4&fields=clientid{cursor}")
            self.assertEqual(len(page["data"]), page["meta"]["count"])
            for row in page["data"]:
                self.assertEqual(["clientid"], list(row))
                seen.append(row["clientid"])
            self.assertEqual(page["meta"]["hasnext"], "cursor" in page["meta"])
            if not page["meta"]["hasnext"]:
                break
            self.assertEqual(4, len(page["data"]))
            self.api.delete(f"/clients/{seen[-1]}")  # An offset would now skip one.
            cursor = "&cursor=" + page["meta"]["cursor"]
        self.assertEqual(sorted([*clients, *away]), sorted(seen))
        for wrong in ("x", "e30", base64.urlsafe_b64encode(b"[1,2]").decode()):
            self.assertIn("cursor", self.api.get(f"/clients_v2?cursor={wrong}", 400)["message"])


class Exporter(WithBroker):
    """The requests of emqx-exporter, and the types that it decodes."""

    def test_it_reads_bridges_and_rules(self) -> None:
        target = self.enterContext(socket.socket())
        target.bind(("127.0.0.1", 0))  # It does not listen, so messages wait.
        self.api.post("/connectors", {"type": "http", "name": "down", "url":
                                      f"http://127.0.0.1:{target.getsockname()[1]}"}, 201)
        self.api.post("/actions", {"type": "http", "name": "hook", "connector": "down",
                                   "enable": "true", "parameters": {}}, 201)
        self.api.post("/rules", {"id": "r", "sql": 'SELECT * FROM "r"',
                                 "actions": ["http:hook"]}, 201)
        self.api.post("/publish", {"topic": "r", "payload": "x", "qos": 1})
        (bridge,) = self.api.get("/bridges")
        self.assertEqual(("http", "hook"), (bridge["type"], bridge["name"]))
        self.assertIn(bridge["status"], ("connecting", "disconnected"))
        self.assertEqual("down", self.api.get("/bridges/http:hook")["connector"])

        def metrics() -> Any:
            return self.api.get("/bridges/http:hook/metrics")["metrics"]
        eventually(lambda: metrics()["queuing"] + metrics()["inflight"] > 0, metrics)
        for name in ("queuing", "failed", "dropped"):
            self.assertIsInstance(metrics()[name], int)
        self.assertIsInstance(metrics()["rate_last5m"], (int, float))
        self.api.get("/bridges/http:none/metrics", 404)
        (node,) = self.api.get("/rules/r/metrics")["node_metrics"]
        for name in ("matched", "passed", "failed", "failed.exception", "failed.no_result",
                     "actions.total", "actions.success", "actions.failed"):
            self.assertIsInstance(node["metrics"][name], int)
        for name in ("matched.rate", "matched.rate.last5m", "matched.rate.max"):
            self.assertIsInstance(node["metrics"][name], (int, float))

    def test_it_reads_the_status_of_authentication_and_authorization(self) -> None:
        users = "/authentication/password_based:built_in_database"
        self.api.post(users + "/users", {"user_id": "u", "password": "right"}, 201)
        self.api.post("/authorization/sources/built_in_database/rules/all", {"rules": [
            {"topic": "no", "permission": "deny", "action": "all"},
            {"topic": "yes/#", "permission": "allow", "action": "all"}]}, 204)
        with Client(self.broker.port) as client:
            client.connect("a", user="u", password="wrong", code=0x86)
        with Client(self.broker.port).connect("a", user="u", password="right") as client:
            client.subscribe("no", code=0x87)
            client.subscribe("yes/1")
            client.subscribe("yes/2")
        statuses = [f"/authentication/{x['id']}/status" for x in self.api.get("/authentication")]
        statuses += [f"/authorization/sources/{x['type']}/status"
                     for x in self.api.get("/authorization/sources")["sources"]]
        counted = [node["metrics"] for x in statuses for node in self.api.get(x)["node_metrics"]]
        for metrics in counted:
            for name in ("rate", "rate_max", "rate_last5m"):
                self.assertIsInstance(metrics.pop(name), (int, float))
        self.assertEqual([{"total": 2, "success": 1, "failed": 1},
                          {"total": 3, "allow": 2, "deny": 1}], counted)
        self.assertEqual("connected", self.api.get(users + "/status")["status"])
        self.api.get("/authentication/jwt/status", 404)
        self.api.get("/authorization/sources/file/status", 404)


class Delayed(unittest.TestCase):
    MESSAGES = "/mqtt/delayed/messages"

    def test_messages_are_listed_and_deleted_also_after_a_restart(self) -> None:
        data = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        with Broker(data_dir=data, http=True) as broker:
            key = administrator(broker)
            with Api(broker, key) as api:
                api.post("/publish/bulk", [
                    {"topic": f"$delayed/{3600 + 10 * i}/d/{i % 3}", "payload": str(i), "qos": 1}
                    for i in range(300)])
                ids = [x["msgid"] for x in api.get(self.MESSAGES + "?limit=1000")["data"]]
        with Broker(data_dir=data, http=True) as broker, Api(broker, key) as api:
            page = api.get(self.MESSAGES + "?page=2&limit=140")
            self.assertEqual((300, True), (page["meta"]["count"], page["meta"]["hasnext"]))
            self.assertEqual(ids[140:280], [x["msgid"] for x in page["data"]])
            self.assertEqual([3600 + 10 * i for i in range(140, 280)],
                             [x["delayed_interval"] // 10 * 10 for x in page["data"]])
            one = f"{self.MESSAGES}/{page['data'][0]['node']}/{ids[7]}"
            self.assertEqual(("d/1", "Nw=="), (api.get(one)["topic"], api.get(one)["payload"]))
            api.delete(one)
            self.assertEqual("MESSAGE_ID_NOT_FOUND", api.delete(one, 404)["code"])
            api.get(one[:-1] + "x", 400)
            api.delete(f"{self.MESSAGES}/{quote('d/0', safe='')}")
            api.delete(f"{self.MESSAGES}/{quote('d/0', safe='')}", 404)
            api.delete(f"{self.MESSAGES}/{quote('d/#', safe='')}", 400)
            broker.end(signal.SIGKILL)
        with Broker(data_dir=data, http=True) as broker, Api(broker, key) as api:
            page = api.get(self.MESSAGES + "?limit=1000")
            self.assertEqual([x for i, x in enumerate(ids) if i % 3 and i != 7],
                             [x["msgid"] for x in page["data"]])
            self.assertEqual(199, page["meta"]["count"])
            self.assertEqual({"enable": True, "max_delayed_messages": 199},
                             api.put("/mqtt/delayed", {"max_delayed_messages": 199}))
            another = {"topic": "$delayed/60/d", "payload": "", "qos": 1}
            api.post("/publish", another, 503)
            api.post("/configs_reset/delayed")
            api.post("/publish", another)


if __name__ == "__main__":
    unittest.main()

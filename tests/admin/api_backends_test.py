#!/usr/bin/env python3
"""Authenticators and ACL sources in the configuration file and over the HTTP API."""

import json
import pathlib
import tempfile
import unittest
from typing import Any

from scripts.free_ports import free_port
from tests.support.access_service import (ACCEPTED, NOT_AUTHORIZED, TOKEN, UNAVAILABLE,
                                          WRONG_PASSWORD, AccessService, login_code)
from tests.support.api import Api, administrator
from tests.support.broker import Broker, ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.tenants import ANY_CLAIMS
from tests.support.waiting import eventually

BUILT_IN = "password_based:built_in_database"
HTTP = "/authentication/password_based:http"
SOURCES = "/authorization/sources"
JWT = {"mechanism": "jwt", "algorithm": "hmac-based", "secret": "s3cret-of-the-tokens",
       **ANY_CLAIMS}
PASSWORD = "from the service"


def table(name: str, settings: dict[str, Any]) -> str:
    def toml(value: Any) -> str:
        if isinstance(value, dict):
            return "{" + ", ".join(f"{k} = {toml(v)}" for k, v in value.items()) + "}"
        return json.dumps(value)
    return f"[[{name}]]\n" + "".join(f"{k} = {toml(v)}\n" for k, v in settings.items())


class WithService(unittest.TestCase):
    def setUp(self) -> None:
        self.service = self.enterContext(AccessService())
        self.folder = pathlib.Path(self.enterContext(
            tempfile.TemporaryDirectory(prefix="troupe-test-")))

    def use(self, broker: Broker) -> None:
        self.broker = self.enterContext(broker)
        self.api = self.enterContext(Api(broker, administrator(broker)))

    def log_in(self, password: str = PASSWORD, user: str = "ann") -> int:
        return login_code(self.broker.port, user, password)

    def order(self) -> list[str]:
        return [x["id"] for x in self.api.get("/authentication")[:-2]]

    def connected(self) -> Client:
        return self.enterContext(Client(self.broker.port)).connect(
            "c", user="ann", password=PASSWORD)


class OverTheApi(WithService):
    def setUp(self) -> None:
        super().setUp()
        self.use(Broker(http=True))

    def test_the_first_link_that_knows_the_user_decides(self) -> None:
        self.api.post(f"/authentication/{BUILT_IN}/users",
                      {"user_id": "ann", "password": "built in"}, 201)
        self.api.post("/authentication", self.service.authenticator())
        self.assertEqual("ALREADY_EXISTS", self.api.post(
            "/authentication", self.service.authenticator(), 400)["code"])
        self.assertEqual((ACCEPTED, WRONG_PASSWORD), (self.log_in("built in"), self.log_in()))
        self.api.put(f"{HTTP}/position/before:{BUILT_IN}", status=204)
        self.assertEqual(["password_based:http", BUILT_IN], self.order())
        self.assertEqual(ACCEPTED, self.log_in())
        self.assertNotEqual(ACCEPTED, self.log_in("built in"))
        status = self.api.get(HTTP + "/status")
        self.assertEqual((2, 1, 1), tuple(
            status["metrics"][x] for x in ("total", "success", "failed")))
        self.assertEqual("connected", status["status"])
        self.assertRegex(self.broker.ctl("backends", "list").stdout,
                         r"authentication +password_based:http +connected +1 +1 ")
        self.api.put(f"{HTTP}/position/sideways", status=400)
        self.api.put(f"{HTTP}/position/after:jwt", status=404)
        self.api.put(f"/authentication/{BUILT_IN}", {}, 409)
        self.api.delete(HTTP)
        self.api.get(HTTP, 404)
        self.assertEqual(ACCEPTED, self.log_in("built in"))

    def test_disabling_a_back_end_opens_nothing(self) -> None:
        self.api.post(SOURCES, {**self.service.source(), "enable": False}, 204)
        self.connected().subscribe("ann/a", code=NOT_AUTHORIZED)
        self.api.post("/authentication", {**self.service.authenticator(), "enable": False})
        self.assertEqual("disabled", self.api.get(HTTP + "/status")["status"])
        self.assertEqual(WRONG_PASSWORD, self.log_in())
        self.assertEqual(NOT_AUTHORIZED, login_code(self.broker.port, None, None))

    def test_no_answer_log_line_or_audit_entry_has_a_secret(self) -> None:
        answers = [self.api.post("/authentication", x)
                   for x in (self.service.authenticator(), JWT)]
        self.api.post(SOURCES, self.service.source(), 204)
        self.api.post(SOURCES + "/test", self.service.source(), 204)
        self.api.put(SOURCES + "/http", self.service.source(), 204)
        answers += [self.api.get(x) for x in (
            "/authentication", "/authentication/jwt", SOURCES, SOURCES + "/http")]
        audit = self.api.get("/audit?kind=change")
        self.assertIn(self.service.url + "/acl", json.dumps(audit))
        for secret in (TOKEN, JWT["secret"]):
            self.assertNotIn(secret, json.dumps([answers, audit]) + self.broker.log())

    def test_a_stored_secret_is_kept_only_for_the_same_address(self) -> None:
        shown = self.api.post("/authentication", self.service.authenticator())
        self.api.put(HTTP, {**shown, "pool_size": 2}, 204)
        self.assertEqual(ACCEPTED, self.log_in())
        self.api.post("/authentication/test", shown, 204)
        self.api.put(HTTP, {**shown, "ssl": {"verify": "verify_none"}}, 400)
        other = self.enterContext(AccessService())
        moved = {**shown, "url": other.url + "/login"}
        self.assertIn("address", self.api.put(HTTP, moved, 400)["message"])
        self.assertIn("address", self.api.post("/authentication/test", moved, 400)["message"])

    def test_bad_definitions_are_refused_and_a_test_stores_nothing(self) -> None:
        good = self.service.authenticator()
        for change, word in (({"backend": "mongodb"}, "mongodb"), ({"uri": "x"}, "uri"),
                             ({"precondition": "true"}, "precondition")):
            self.assertIn(word, self.api.post(
                "/authentication", {**good, **change}, 400)["message"])
        self.api.post("/authentication", [], 400)
        self.api.post("/authentication/test", good, 204)
        self.assertEqual("TEST_FAILED", self.api.post("/authentication/test", {
            **good, "url": f"http://127.0.0.1:{free_port()}/"}, 400)["code"])
        self.assertEqual([BUILT_IN], self.order())

    def test_a_cache_reset_reaches_logins_and_connected_clients(self) -> None:
        self.api.post("/authentication", self.service.authenticator())
        self.api.post(SOURCES, self.service.source(), 204)
        client = self.connected()
        self.assertLess(client.publish_acked("ann/a"), 0x80)
        self.service.denied_topics.add("ann/a")
        self.service.passwords["ann"] = "changed"
        self.assertLess(client.publish_acked("ann/a"), 0x80)
        self.api.post("/authorization/node_cache/reset", status=204)
        self.assertEqual(NOT_AUTHORIZED, client.publish_acked("ann/a"))
        self.api.post("/authentication/node_cache/reset", status=204)
        self.assertNotEqual(ACCEPTED, self.log_in())

    def test_a_source_makes_no_match_deny_unless_it_is_set(self) -> None:
        settings = "/authorization/settings"
        self.assertEqual("allow", self.api.get(settings)["no_match"])
        self.api.post(SOURCES, self.service.source(), 204)
        client = self.connected()
        self.assertEqual(NOT_AUTHORIZED, client.publish_acked("other"))
        self.api.put(settings, {**self.api.get(settings), "no_match": "allow"})
        self.assertLess(client.publish_acked("other"), 0x80)
        self.assertEqual("deny", self.api.put(settings, {"no_match": "auto"})["no_match"])
        self.api.put(settings, {"no_match": "deny", "deny_action": "close"}, 400)
        self.api.post(SOURCES + "/built_in_database/rules/all", {"rules": [
            {"topic": "ann/a", "permission": "deny", "action": "all"}]}, 204)
        self.assertEqual(NOT_AUTHORIZED, client.publish_acked("ann/a"))
        self.api.post(SOURCES + "/http/move", {"position": "front"}, 204)
        self.assertLess(client.publish_acked("ann/a"), 0x80)

    def test_a_failing_back_end_raises_an_alarm_until_it_is_deleted(self) -> None:
        def alarms() -> list[str]:
            return [x["name"] for x in self.api.get("/alarms?activated=true")["data"]]

        name = "backend_failing:authentication:password_based:http"
        self.api.post("/authentication", {
            **self.service.authenticator(), "url": f"http://127.0.0.1:{free_port()}/"})
        self.assertEqual(UNAVAILABLE, self.log_in())
        eventually(lambda: name in alarms())
        labels = '{kind="authentication",id="password_based:http"}'
        self.assertEqual((0, 1), (self.broker.metric("troupe_backend_up" + labels),
                                  self.broker.metric("troupe_backend_failed" + labels)))
        self.assertEqual(1, len(self.api.get(HTTP + "/status")["node_error"]))
        self.api.delete(HTTP)
        eventually(lambda: name not in alarms())

    def test_a_restored_definition_without_its_file_refuses_logins(self) -> None:
        secret = self.folder / "secret"
        secret.write_text("s3cret-in-a-file")
        self.api.post("/authentication", {**JWT, "secret": f"file://{secret}"})
        self.api.post("/authentication", self.service.authenticator())
        self.assertEqual(0, self.broker.ctl("backup", self.folder / "copy").returncode)
        restored = troupe("restore", self.folder / "copy", "--data-dir", self.folder / "data")
        self.assertEqual(0, restored.returncode, restored.stderr)
        secret.unlink()
        self.broker = self.enterContext(Broker(data_dir=self.folder / "data"))
        self.assertEqual(UNAVAILABLE, self.log_in())
        secret.write_text("s3cret-in-a-file")
        self.assertEqual(0, self.broker.ctl("reload").returncode)
        self.assertEqual(ACCEPTED, self.log_in())


class InTheFile(WithService):
    def test_the_file_defines_and_orders_links_at_each_reload(self) -> None:
        http = table("authentication", self.service.authenticator())
        jwt = table("authentication", JWT)
        broker = ConfiguredBroker(http + jwt, http=True)
        self.use(broker)
        self.assertEqual([BUILT_IN, "password_based:http", "jwt"], self.order())
        self.assertEqual(ACCEPTED, self.log_in())
        self.api.delete(HTTP, 409)
        self.api.put(HTTP, self.service.authenticator(), 409)
        self.api.put("/authentication/jwt/position/front", status=409)
        self.api.put(f"/authentication/{BUILT_IN}/position/rear", status=204)
        self.assertIn("troupe.toml:1: authentication: ", broker.reload(
            table("authentication", {**JWT, "algorithm": "none"}), good=False))
        broker.reload(jwt + http)
        self.assertEqual(["jwt", "password_based:http", BUILT_IN], self.order())
        # The unchanged back end has kept its counters.
        self.assertEqual(1, self.api.get(HTTP + "/status")["metrics"]["success"])
        self.assertNotIn(TOKEN, json.dumps(self.api.get("/configs_changed"))
                         + broker.ctl("config", "show").stdout + broker.log())
        broker.reload(jwt)
        self.assertEqual(WRONG_PASSWORD, self.log_in())

    def test_config_check_names_each_bad_table(self) -> None:
        file = self.folder / "troupe.toml"
        public = 'listeners.tcp.default.bind = "0.0.0.0:1883"\n'
        jwt = table("authentication", JWT)
        for text, problem in (
                (jwt, ""), ("authentication = []\n", "no client could authenticate"),
                (jwt + jwt, "troupe.toml:8: authentication: jwt is there twice"),
                (jwt[1:].replace("]]", "]"), "write [[authentication]]"),
                (jwt + table("authorization.sources", {"type": "http"}), "url: is missing")):
            file.write_text(public + text)
            checked = troupe("config", "check", "--config", file)
            self.assertEqual(bool(problem), bool(checked.returncode), checked.stderr)
            self.assertIn(problem, checked.stderr)
            self.assertNotIn(JWT["secret"], checked.stdout + checked.stderr)


if __name__ == "__main__":
    unittest.main()

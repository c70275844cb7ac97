#!/usr/bin/env python3
"""Hook servers from the API, the file and the import."""

import pathlib
import tempfile
import tomllib
import unittest
from typing import Any

from scripts.free_ports import free_port
from tests.auth.hooks.provider import (NOT_AUTHORIZED, PUBLISH_HOOK, STOP, HookCase, Provider,
                                       await_status, grpc)
from tests.support.api import Api, administrator, log_in
from tests.support.broker import Broker, ConfiguredBroker, troupe
from tests.support.tls_files import TlsFiles


class Definitions(HookCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(
            ConfiguredBroker("", "node.own_file_tables=true", http=True))
        cls.api = cls.enterClassContext(Api(cls.broker, administrator(cls.broker)))

    def relayed(self) -> bytes:
        reader = self.subscriber("in")
        self.client().publish("in", b"a")
        return reader.take(1)[0][1]

    def test_bad_settings_and_wrong_addresses_are_refused(self) -> None:
        unused = f"http://127.0.0.1:{free_port()}"
        for wrong in ({"name": "../a"}, {"url": "127.0.0.1"}, {"url": unused + "/path"},
                      {"failed_action": "allow"}, {"request_timeout": 0}, {"topics": []}):
            answer = self.api.post("/exhooks", {"name": "a", "url": unused, **wrong}, 400)
            self.assertIn(next(iter(wrong)), answer["message"])
        unknown_hook = self.enterContext(Provider("message.unknown"))
        unknown_version = self.enterContext(Provider(version=9))
        for url in (unused, f"http://127.0.0.1:{self.broker.http_port}", unknown_hook.url,
                    unknown_version.url):
            answer = self.api.post("/exhooks", {"name": "a", "url": url}, 400)
            self.assertEqual("TEST_FAILED", answer["code"])
        self.assertEqual([], self.api.get("/exhooks"))

    def test_only_an_administrator_disables_a_server(self) -> None:
        server = self.attach(Provider(PUBLISH_HOOK), pool_size=8, auto_reconnect="60s")
        self.api.post("/exhooks", {"name": "main", "url": server.url}, 400)
        with log_in(self.broker, "guest", "viewer") as viewer:
            disabled = {**viewer.get("/exhooks/main"), "enable": False}
            viewer.put("/exhooks/main", disabled, 403)
        self.assertEqual(b"A", self.relayed())
        self.assertEqual("disabled", self.api.put("/exhooks/main", disabled)["status"])
        self.assertEqual(b"a", self.relayed())

    def test_a_reload_adds_and_removes_a_server(self) -> None:
        server = self.enterContext(Provider(PUBLISH_HOOK))
        self.assertIn("is there twice", self.broker.reload(2 * server.table(), good=False))
        self.assertIn("exhook.servers.main", self.broker.reload(server.table()))
        self.assertEqual(b"A", self.relayed())
        self.api.delete("/exhooks/main", 409)
        self.broker.reload("")
        self.assertEqual(b"a", self.relayed())

    def test_a_login_hook_ends_the_free_access_to_loopback_listeners(self) -> None:
        earlier = self.client()
        self.attach(Provider(PUBLISH_HOOK), "cipher")
        earlier.ping()
        server = self.attach(Provider("client.authenticate"), failed_action="ignore")
        self.client(user="unknown", password="any", code=NOT_AUTHORIZED)
        self.assertFalse(server.first("client.authenticate").result)
        server.stop()
        self.client(code=NOT_AUTHORIZED)

    def test_tls_verifies_the_server(self) -> None:
        files = TlsFiles(self.broker.directory / "tls")
        server = self.attach(Provider(PUBLISH_HOOK, credentials=grpc.ssl_server_credentials(
            [(files.key.read_bytes(), files.certificate.read_bytes())])),
            ssl={"cacertfile": str(files.ca)})
        self.assertEqual(b"A", self.relayed())
        answer = self.api.post("/exhooks", {"name": "untrusted", "url": server.url}, 400)
        self.assertIn("certificate", answer["message"])


class Imports(HookCase):
    ACL = '{deny, all, subscribe, ["filed"]}.\n'

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.made = self.folder / "out" / "troupe.toml"

    def provider(self, version: int) -> Provider:
        server = Provider("client.authenticate", "client.authorize", PUBLISH_HOOK, version=version)
        server.answers["client.authorize"] = lambda _: {"type": STOP, "bool_result": True}
        server.answers["client.authenticate"] = lambda x: {
            "type": STOP, "bool_result": x.clientinfo.password == "right"}
        return self.enterContext(server)

    def bring(self, files: dict[str, str]) -> dict[str, Any]:
        for name, text in files.items():
            (self.folder / name).write_text(text)
        done = troupe("import", "emqx", *(self.folder / x for x in files),
                      "--output", self.made.parent)
        self.assertTrue(self.made.exists(), done)
        return tomllib.loads(self.made.read_text())

    def emqx_4(self, url: str, plugins: str = "", more: str = "") -> dict[str, Any]:
        return self.bring({
            "emqx.conf": "allow_anonymous = false\nacl_nomatch = deny\n"
                         f"listener.tcp.default = 127.0.0.1:{free_port()}\n",
            "emqx_exhook.conf": f"exhook.server.main.url = {url}\n{more}",
            "loaded_plugins": plugins + "{emqx_exhook, true}.\n", "acl.conf": self.ACL})

    def emqx_5(self, url: str, more: str = "") -> dict[str, Any]:
        others = "".join(f"listeners.{x}.default.enable = false\n" for x in ("ssl", "ws", "wss"))
        return self.bring({"acl.conf": self.ACL, "emqx.conf": (
            f'listeners.tcp.default.bind = "127.0.0.1:{free_port()}"\n{others}{more}\n'
            f'exhook.servers = [{{name = main, url = "{url}", auto_reconnect = 60s, pool_size = 8, '
            "ssl {enable = false}, socket_options {nodelay = true}}]\n")})

    def check_broker(self, code_of_filed: int) -> None:
        self.broker = self.enterContext(Broker(words=("--config", str(self.made))))
        await_status(self.broker)
        self.client(user="ann", password="wrong", code=NOT_AUTHORIZED)
        client = self.subscriber("in", user="ann", password="right")
        client.subscribe("filed", code=code_of_filed)
        client.publish("in", b"a")
        self.assertEqual([("in", b"A")], client.take(1))

    def test_the_server_of_emqx_4_decides_before_the_acl_file(self) -> None:
        made = self.emqx_4(self.provider(1).url, more="exhook.request_timeout = 7s\n")
        self.assertEqual("7s", made["exhook"]["servers"][0]["request_timeout"])
        self.check_broker(0)

    def test_the_server_of_emqx_5_decides_after_the_acl_file(self) -> None:
        self.emqx_5(self.provider(2).url)
        self.check_broker(NOT_AUTHORIZED)

    def assert_closed(self, made: dict[str, Any]) -> None:
        self.assertIs(False, made["listeners"]["tcp"]["default"]["enable"])

    def test_a_server_that_cannot_be_carried_over_closes_the_listeners(self) -> None:
        self.assert_closed(self.emqx_5("no address"))

    def test_a_server_cannot_admit_whom_a_missing_plugin_would_refuse(self) -> None:
        self.assert_closed(self.emqx_4(self.provider(1).url, "{emqx_auth_mongo, true}.\n"))

    def test_a_server_cannot_admit_whom_missing_users_would_refuse(self) -> None:
        self.assert_closed(self.emqx_5(
            self.provider(2).url,
            "authentication = [{mechanism = password_based, backend = built_in_database}]"))


if __name__ == "__main__":
    unittest.main()

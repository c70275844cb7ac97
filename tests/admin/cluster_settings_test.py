"""Every hot setting is changed over the API or with `troupe ctl`, and reset."""

import json
import pathlib
import re
import signal
import socket
import unittest
from typing import Any

from tests.support.api import Api, administrator, log_in
from tests.support.api_access import api_with_key
from tests.support.broker import Broker, ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.packets import publish_packet
from tests.support.tls_files import TlsFiles
from tests.support.waiting import eventually

FILE = """[mqtt]
max_inflight = 17
[backup.s3]
secret_access_key = "hush-s3"
[listeners.ws.web]
bind = "127.0.0.1:0"
"""
REWRITE = {"action": "publish", "source_topic": "old/#", "re": "^old/(.+)$", "dest_topic": "new/$1"}
#: Valid values for the settings whose type and range do not give one.
SAMPLES: dict[str, Any] = {
    "mqtt.client_attrs_init": [{"expression": "username", "set_as_attr": "owner"}],
    "mqtt.response_information": "replies/",
    "auth.users.hashed_with": "sha256-prefix",
    "auto_subscribe.topics": [{"topic": "down/${clientid}", "qos": "1"}],
    "rewrite.rules": [REWRITE],
    "actors.match_cache_entries": 16,
    "dashboard.token_expired_time": "5m",
    "backup.schedule": "02:30+08:00",
    "devices.renewal.certificate_path": "data.certificate",
    "bind": "127.0.0.2:0", "versions": ["5.0"], "mountpoint": "site/", "zone": "z",
    "namespace": "@head-office", "keepalive": "240,30,5", "mqtt_path": "/m",
    "supported_subprotocols": ["mqtt"], "check_origins": ["https://a.example"],
    "trusted_proxies": ["127.0.0.1"], "proxy_address_header": "x-real-ip",
    "proxy_port_header": "x-real-port", "ciphers": "ECDHE+AESGCM", "groups": "X25519",
    "ciphersuites": "TLS_AES_128_GCM_SHA256", "mode": "0600",
}
#: These need a server of their own, or another build of OpenSSL.
UNTRIED = ("crl.urls", "ocsp.responder_url", "ssl_options.national")
#: The sections with hot settings that stay in the file although they name no file.
KEPT = {"https.ssl_options": "lockout", "dashboard.sso.ldap": "lockout", "backup.s3": "secret",
        "dashboard.sso.oidc": "lockout", "move": "secret", "devices.renewal": "secret"}


def other_value(row: dict[str, Any]) -> Any:
    for name in (row["key"], row["key"].split(".")[-1]):
        if name in SAMPLES:
            return SAMPLES[name]
    if row["type"] == "boolean":
        return row["value"] is not True
    if row["type"] == "choice":
        return next(x for x in row["choices"] if x != row["value"])
    if row["type"].startswith("rate"):
        return "7/s" if row["type"] == "rate" else "7MB/s"
    assert row["type"] in ("integer", "number", "duration", "size"), f"no sample for {row['key']}"
    ends = [json.loads(x) if row["type"] in ("integer", "number") else x
            for x in (row["max"], row["min"])]
    return next(x for x in ends if x != row["value"])


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.broker: Any = ConfiguredBroker(FILE, "mqtt.max_topic_levels=20", http=True,
                                            env={"TROUPE_MQTT__MAX_TOPIC_ALIAS": "9"})
        self.file = self.broker.configuration
        self.key = administrator(self.broker)
        self.enter()

    def enter(self) -> None:
        self.addCleanup(self.broker.close)
        self.api = self.enterContext(Api(self.broker, self.key))

    def start_again(self) -> None:
        self.broker = Broker(directory=self.broker.directory, http=True,
                             words=("--config", str(self.file)))
        self.enter()

    def rows(self) -> dict[str, Any]:
        return {x["key"]: x for x in self.api.get("/configs_schema")["settings"]}

    def changes(self) -> Any:
        return self.api.get("/configs_changed")["sections"]

    def client(self, name: str = "c", **more: Any) -> Any:
        return self.enterContext(Client(self.broker.port)).connect(name, **more)


class EverySetting(Case):
    def add_listeners(self) -> None:
        tls = TlsFiles(self.broker.directory / "tls")
        self.broker.reload("allow_anonymous = true\n" + FILE + f"""
[listeners.unix.local]
bind = "mqtt.sock"
[listeners.ssl.safe]
bind = "127.0.0.1:0"
ssl_options = {{certfile = "{tls.certificate}", keyfile = "{tls.key}", cacertfile = "{tls.ca}", \
verify = "verify_peer"}}
""")

    def test_each_changeable_setting_is_changed_and_reset(self) -> None:
        self.add_listeners()
        before = self.api.get("/configs")
        tried = set()
        for key, row in self.rows().items():
            name = re.sub(r"^listeners\.\w+\.\w+", "listeners", key)
            if row["locked"] or name in tried or key.endswith(UNTRIED):
                continue
            if re.match(r"listeners\.(tcp|ws|unix)\..*ssl_options", key):
                continue  # They need the PROXY protocol; the TLS listener has them too.
            tried.add(name)
            with self.subTest(key):
                value = other_value(row)
                self.assertEqual(value, self.api.put(f"/configs/{key}", value))
                self.assertEqual({}, self.api.post(f"/configs_reset/{key}")["sections"])
        self.assertGreater(len(tried), 170)
        self.assertEqual(before, self.api.get("/configs"))

    def test_files_commands_secrets_and_restarts_stay_in_the_file(self) -> None:
        self.add_listeners()
        for key, row in self.rows().items():
            with self.subTest(key):
                names_file = re.search(r"(file|_dir|command|socket|\.root)$", key) or (
                    row["type"] == "string" and re.search(r"file://|^(Path|File|PEM)", row["help"]))
                if names_file or row["secret"] or not row["hot"]:
                    self.assertTrue(row["locked"])
                elif row["locked"] and key != "listeners.unix.local.bind":
                    self.assertEqual(KEPT.get(row["section"]), row["locked"])
                if row["locked"]:
                    said = self.api.put(f"/configs/{key}", row["value"], 400)["message"]
                    self.assertIn("in the configuration file", said)
        self.assertEqual({}, self.changes())

    def test_all_that_was_shown_can_be_sent_back(self) -> None:
        self.add_listeners()
        for section in (*self.api.get("/configs"), "global_zone", "auth.acl"):
            if section == "imported_rules_file":  # It is a single setting of the file.
                continue
            shown = self.api.get(f"/configs/{section}")
            self.assertEqual(shown, self.api.put(f"/configs/{section}", shown))
        self.api.post("/configs_reset/allow_anonymous")
        self.assertEqual({}, self.changes())
        zone = self.api.get("/configs/global_zone")
        zone["mqtt"] |= {"max_inflight": 5, "max_packet_size": 1 << 20, "idle_timeout": "15000ms"}
        self.api.put("/configs/global_zone", zone)
        self.assertEqual({"mqtt": {"is": "changed", "values": {"max_inflight": 5}}}, self.changes())


class Effects(Case):
    def test_limits_rewrites_and_subscriptions_apply_and_outlast_a_crash(self) -> None:
        self.api.put("/configs/mqtt", {"wildcard_subscription": False})
        self.api.put("/mqtt/topic_rewrite", [REWRITE])
        self.api.put("/configs/auto_subscribe", {"topics": [{"topic": "new/x", "qos": 1}]})
        for _ in range(2):
            reader = self.client()
            reader.subscribe("#", code=0xA2)
            self.api.post("/publish", {"topic": "old/x", "payload": "p", "qos": 1})
            self.assertEqual([("new/x", b"p")], reader.take(1))
            self.broker.end(signal.SIGKILL)
            self.start_again()
        self.api.post("/configs_reset/mqtt?conf_path=wildcard_subscription")
        self.client().subscribe("#")
        self.assertEqual({"rewrite", "auto_subscribe"}, set(self.changes()))

    def test_the_tuning_of_the_actors_is_hot(self) -> None:
        reader, writer = self.client("reader"), self.client("writer")
        reader.subscribe("t")

        def growth(name: str, retain: bool = False) -> int:
            def value() -> int:
                return sum(int(x["value"]) for x in self.broker.ask("metrics", "--filter", name))
            before = value()
            writer.send_data(publish_packet(5, "t", b"x", retain=retain) * 2000)
            reader.take(2000)
            writer.flush()
            return value() - before

        for key, value, metric in (("match_cache_entries", 0, "index.cache.misses"),
                                   ("flush", "message", "reactor.writes")):
            with self.subTest(key):
                self.assertLess(growth(metric), 1000)
                self.api.put("/configs/actors", {key: value})
                self.assertGreaterEqual(growth(metric), 2000)
                self.api.post("/configs_reset/actors")
                self.assertLess(growth(metric), 1000)
        self.assertEqual(0, growth("reactor.credit.stalls", retain=True))
        self.api.put("/configs/actors", {"credit": 1, "sockets_per_turn": 1, "read_budget": "1KB",
                                         "bytes_per_turn": "1KB", "idle_buffer_release": "100ms"})
        self.assertGreater(growth("reactor.credit.stalls", retain=True), 0)

    def test_a_change_of_the_login_applies_and_reads_no_edited_file(self) -> None:
        acl = self.broker.directory / "acl.toml"
        acl.write_text('[[rule]]\npermission = "allow"\ntopics = ["a"]\n')
        self.broker.reload(FILE + f'[auth.acl]\nfile = "{acl}"\n')
        acl.write_text("half an edit")
        self.broker.ask("log", "level", "debug")
        self.api.put("/configs/auth", {"acl": {"deny_action": "disconnect"}})
        client = self.client()
        client.subscribe("a")
        client.publish("b")
        self.assertEqual(14, client.receive()[0])
        self.assertEqual("debug", self.broker.ask("log", "level")["level"])

    def test_each_value_has_its_origin_and_a_reload_names_what_is_overridden(self) -> None:
        keys = ("mqtt.max_inflight", "mqtt.max_topic_levels", "mqtt.max_topic_alias",
                "mqtt.upgrade_qos")
        rows = self.rows()
        self.assertEqual(["file", "command_line", "environment", "default"],
                         [rows[x]["origin"] for x in keys])
        self.assertEqual(f"{self.file}:2", rows[keys[0]]["where"])
        self.api.put("/configs/mqtt", {"max_inflight": 3, "max_topic_levels": 3,
                                       "max_topic_alias": 3})
        said = self.broker.reload(FILE.replace("17", "18\nupgrade_qos = true"))
        self.assertIn("mqtt.max_inflight: differs from the configuration file, whose 18", said)
        rows = self.rows()
        self.assertEqual([("cluster", 3, 18), ("cluster", 3, 20), ("cluster", 3, 9),
                          ("file", True, None)],
                         [(rows[x]["origin"], rows[x]["value"], rows[x].get("configured"))
                          for x in keys])
        self.api.post("/configs_reset/mqtt.max_inflight")
        recent = self.api.get("/configs_changed")["recent"]
        self.assertEqual([("reload", keys[3], False, True), ("cluster", keys[0], 3, 18)],
                         [(x["source"], x["key"], x["before"], x["after"]) for x in recent[-2:]])


class Commands(Case):
    def test_ctl_sets_lists_and_resets(self) -> None:
        said = self.broker.ctl("config", "set", "mqtt.max_inflight", "64").stdout
        self.assertRegex(said, r"mqtt.max_inflight +17 +64")
        for text in ('[{topic = "a", qos = 1}]', '[{"topic": "b", "qos": 1}]'):
            self.broker.ask("config", "set", "auto_subscribe.topics", text)
        self.assertEqual([{"topic": "b", "qos": "1"}],
                         self.api.get("/configs/auto_subscribe")["topics"])
        self.assertRegex(self.broker.ctl("config", "changes").stdout, r"max_inflight +64 +17")
        for words, problem in ((("set", "mqtt.max_inflght", "1"), "did you mean max_inflight"),
                               (("set", "mqtt.max_inflight", "0"), "out of range"),
                               (("set", "backup.s3.secret_access_key", "hush-new"), "secret"),
                               (("reset", "mqtt.max_inflght"), "did you mean mqtt.max_inflight")):
            refused = self.broker.ctl("config", *words)
            self.assertEqual(2, refused.returncode)
            self.assertIn(problem, refused.stderr)
        self.assertNotIn("hush", str(self.api.get("/audit")) + self.broker.log())
        self.broker.ask("config", "reset", "all")
        self.assertEqual([], self.broker.ask("config", "changes"))

    def test_a_change_names_the_listeners_that_override_it(self) -> None:
        self.broker.reload(FILE + "max_inflight = 32\n")
        warning = "listeners.ws.web.max_inflight = 32 overrides mqtt.max_inflight"
        self.api.put("/configs/mqtt", {"max_inflight": 63})
        self.assertIn(warning, self.broker.log())
        said = self.broker.ctl("config", "set", "mqtt.max_inflight", "64").stdout
        self.assertIn("warning: " + warning, said)
        self.assertNotIn("listeners.tcp", said)
        self.broker.ask("config", "set", "listeners.ws.web.max_inflight", "inherit")
        self.assertNotIn("warning", self.broker.ctl("config", "reset", "mqtt").stdout)

    def test_a_stopped_broker_is_reset_once(self) -> None:
        self.api.put("/configs/mqtt", {"max_inflight": 3, "max_qos_allowed": 1})
        reset = ("config", "reset", "--data-dir", self.broker.data_dir)
        self.assertIn("troupe ctl config reset", troupe(*reset, "mqtt").stderr)
        self.broker.end()
        self.assertEqual(2, troupe(*reset, "mqt").returncode)
        self.assertEqual(0, troupe(*reset, "mqtt.max_inflight").returncode)
        self.start_again()
        self.assertEqual({"max_qos_allowed": 1}, self.changes()["mqtt"]["values"])
        entry = eventually(lambda: [x for x in self.api.get("/audit")["data"]
                                    if x["path"] == "config reset"])[0]
        self.assertEqual({"mqtt.max_inflight": 17}, entry["after"])
        self.api.put("/configs/mqtt", {"max_inflight": 4})
        self.broker.end()
        self.start_again()
        self.assertEqual(4, self.api.get("/configs/mqtt")["max_inflight"])

    def test_a_backup_has_the_changes(self) -> None:
        self.api.put("/configs/actors", {"credit": 999})
        backup, folder = self.broker.directory / "backup", self.broker.directory / "restored"
        self.broker.ask("backup", backup)
        self.assertEqual(0, troupe("restore", backup, "--data-dir", folder).returncode)
        with Broker(data_dir=folder) as restored:
            self.assertEqual([999], [x["value"] for x in restored.ask("config", "changes")])


class Refusals(Case):
    def test_an_invalid_or_dangerous_value_changes_nothing(self) -> None:
        before = self.api.get("/configs")
        cases: list[tuple[str, Any, str]] = [
            ("mqtt", {"max_inflight": 5, "max_qos_allowed": 3}, "mqtt.max_qos_allowed: 3 is out"),
            ("mqtt", {"max_inflght": 5}, "did you mean"),
            ("mqtt", [1], "has to be an object"),
            ("mqtt.max_inflight", {"a": 1}, "expected an integer"),
            ("rewrite", {"rules": [{**REWRITE, "re": "("}]}, "rewrite.rules: entry 1"),
            ("auto_subscribe", {"topics": [{"topic": "a/#/b"}]}, "entry 1"),
            ("backup", {"schedule": "soon"}, "backup.schedule"),
            ("backup", {"s3": {"url": "http://127.0.0.1:1"}}, "has one"),
            ("backup.s3", {"secret_access_key": "hush-s3"}, "is a secret"),
            ("listeners", {"tcp": {"new": {"bind": "127.0.0.1:0"}}}, "no such listener"),
            ("listeners.tcp.default", {"bind": f"127.0.0.1:{self.broker.http_port}"},
             "cannot listen"),
            ("http", {"bind": "127.0.0.1:1"}, "restart"),
            ("api_key", {"rate_limit": "1/h"}, "restart"),
            ("https", {"ssl_options": {"verify": "verify_peer"}}, "lock operators out"),
            ("dashboard", {"sso": {"ldap": {"roles": ["viewer=*"]}}}, "lock operators out"),
            ("dashboard", {"password_expired_time": "1s"}, "lock operators out"),
            ("dashboard", {"token_expired_time": "1s"}, "lock operators out"),
            ("overload", {"memory_limit": "32MB", "memory_high": 0.1}, "refuse all clients"),
            ("actors", {"match_cache_entries": 10_000_000}, "memory of all nodes")]
        for section, body, words in cases:
            with self.subTest(body):
                self.assertIn(words, self.api.put(f"/configs/{section}", body, 400)["message"])
        self.api.put("/configs/mqt", {}, 404)
        self.assertEqual(({}, before), (self.changes(), self.api.get("/configs")))

    def test_no_match_is_refused_while_its_own_route_overrides_it(self) -> None:
        self.api.put("/authorization/settings", {"no_match": "allow"})
        said = self.api.put("/configs/authorization", {"no_match": "deny"}, 400)["message"]
        self.assertIn("PUT /authorization/settings", said)
        self.api.put("/authorization/settings", {"no_match": "auto"})
        self.api.put("/configs/authorization", {"no_match": "deny"})
        self.client().subscribe("a", code=0x87)

    def test_no_listener_takes_the_socket_of_ctl(self) -> None:
        path = pathlib.Path(self.broker.data_dir) / "troupe.sock"
        self.api.post("/listeners", {"type": "unix", "name": "x", "bind": str(path)}, 400)
        self.assertEqual([], self.broker.ask("config", "changes"))

    def test_only_an_administrator_of_the_head_office_changes_settings(self) -> None:
        self.api.post("/mt/ns/branch", status=204)
        self.api.put("/configs/mqtt", {"max_inflight": 3})
        callers = [log_in(self.broker, x, x) for x in ("viewer", "auditor")]
        callers += [api_with_key(self.broker, f"key{i}", *x) for i, x in enumerate((
            ("--role", "publisher"), ("--scopes", "connections"),
            ("--role", "ns:branch::administrator")))]
        for caller in map(self.enterContext, callers):
            caller.put("/configs/mqtt", {"max_inflight": 4}, 403)
            caller.put("/mqtt/topic_rewrite", [REWRITE], 403)
            caller.post("/configs_reset/mqtt", None, 403)
        self.assertEqual({"mqtt": {"is": "changed", "values": {"max_inflight": 3}}}, self.changes())
        self.assertNotIn("hush", str(callers[0].get("/configs_schema")))
        callers[-1].get("/configs_schema", 403)

    def test_the_audit_log_has_the_old_and_the_new_value(self) -> None:
        key = "dashboard.password_expired_time"
        self.api.put("/configs/dashboard",
                     self.api.get("/configs/dashboard") | {"password_expired_time": "90d"})
        self.broker.ask("config", "set", key, "30d")
        self.api.post("/configs_reset/dashboard")
        entries = self.api.get("/audit")["data"][:3]
        self.assertEqual([("30d", "0s"), ("90d", "30d"), ("0s", "90d")],
                         [(x["before"][key], x["after"][key]) for x in entries])

    def test_a_node_that_cannot_apply_a_change_serves_no_client(self) -> None:
        self.broker.reload("allow_anonymous = true\n" + FILE)
        self.api.put("/configs/allow_anonymous", False)
        self.broker.end()
        self.file.write_text("allow_anonymous = true\n" + FILE + "proxy_protocol = true\n")
        self.start_again()
        self.assertEqual([], [x for x in self.broker.ask("listeners", "list") if x["running"]])
        self.assertIn("settings_not_applied", [x["name"] for x in self.broker.ask("alarms")])
        self.assertIn("cluster-wide settings", self.broker.readiness()[1])
        self.broker.ask("config", "reset", "allow_anonymous")
        self.assertEqual(200, self.broker.readiness()[0])
        self.assertNotIn("settings_not_applied", [x["name"] for x in self.broker.ask("alarms")])
        for listener in self.broker.ask("listeners", "list"):
            socket.create_connection(("127.0.0.1", listener["address"].split(":")[1])).close()


if __name__ == "__main__":
    unittest.main()

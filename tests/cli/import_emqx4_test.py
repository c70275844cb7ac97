#!/usr/bin/env python3
"""`troupe import emqx` with the files of EMQX 4, and the broker that runs with the result."""

import base64
import datetime
import hashlib
import hmac
import json
import pathlib
import unittest
import urllib.parse
from typing import Any

from tests.auth.backends.service import Request, Service, login, response
from tests.cli.import_case import EXIT_CONFIGURATION, InFolder, Probe, emqx4_export as export
from tests.support.api import Api, administrator
from tests.support.broker import Broker, ConfiguredBroker
from tests.support.cluster import Cluster
from tests.support.packets import DISCONNECT, PUBACK, PUBLISH
from tests.support.tiers import long_tier
from tests.support.waiting import wait_until

BAD_LOGIN, NOT_AUTHORIZED, UNAVAILABLE, BANNED = 0x86, 0x87, 0x88, 0x8A
MAIN = """## 总行
cluster.name = bank
node.name = emqx@10.0.0.7
log.to = file
allow_anonymous = true
acl_nomatch = allow
acl_file = etc/acl.conf
flapping_detect_policy = 20, 2m, 10m
mqtt.max_packet_size = 256KB
mqtt.strict_mode = false
include etc/zones.conf
listener.tcp.external = 0.0.0.0:1883
listener.tcp.external.acceptors = 8
listener.tcp.external.max_conn_rate = 1000
listener.tcp.external.zone = external
listener.tcp.external.access.1 = allow all
listener.tcp.external.send_timeout_close = on
\tlistener.tcp.internal=127.0.0.1:11883\t
listener.tcp.internal.zone = internal
## listener.ssl.external = 8883
listener.ssl.external.keyfile = etc/certs/key.pem
listener.ws.external = :::8083
listener.ws.external.mqtt_path = /mqtt
listener.ws.external.zone = external
plugins.etc_dir = etc/plugins/
plugins.loaded_file = data/loaded_plugins
"""
ZONES = """mqtt.max_packet_size = 256KB
zone.external.enable_acl = on
zone.external.max_subscriptions = 0
zone.external.keepalive_backoff = 1
zone.external.session_expiry_interval = 7d
zone.external.force_gc_policy = 1000|1MB
zone.external.rate_limit.conn_messages_in = 500,10s
zone.internal.allow_anonymous = true
zone.internal.bypass_auth_plugins = true
zone.internal.enable_acl = off
zone.internal.max_inflight = 128
"""
ACL = """%% Tills
{allow, {user, "watcher"}, subscribe, ["#"]}.
{deny, {user, all}, pubsub, ["closed/%c", "part/x%c"]}.
{allow, all, publish, ["own/%u", "lobby"]}.
{deny, all, publish, ["lobby", "+/vault"]}.
{deny, all, subscribe, ["+/brokers/#", {eq, "#"}]}.
{allow, all}.
"""
MYSQL = """auth.mysql.server = 127.0.0.1:3306
auth.mysql.username =broker
auth.mysql.password = 0123#4
auth.mysql.password_hash = salt,md5
auth.mysql.auth_query = select password, salt from logins where name = '%u' and note like '%used'
auth.mysql.acl_query = select ok, ip, name, client, access, topic from rights where ip = '%a'
"""
REDIS = """auth.redis.type = sentinel
auth.redis.server = 127.0.0.1:26379,127.0.0.1:26380
auth.redis.sentinel = bank
auth.redis.password_hash = pbkdf2,sha256,1000,20
auth.redis.auth_cmd = HMGET user:%u password salt
auth.redis.acl_cmd = HGETALL acl:%u
"""
ALL_LISTENERS = {"tcp:default", "tcp:internal", "ws:default"}


def http_plugin(url: str) -> str:
    """The login has the names of release 4.4, and the other requests those of 4.2."""
    return f"""auth.http.auth_req.url = {url}/login
auth.http.auth_req.headers.content_type = application/json
auth.http.auth_req.params = user=%u,password=%P,site=${{x}}
auth.http.super_req = {url}/super
auth.http.super_req.content_type = x-www-form-urlencoded
auth.http.super_req.params = user=%u
auth.http.acl_req = {url}/acl
auth.http.acl_req.method = get
auth.http.acl_req.params = user=%u,access=%A,topic=%t
auth.http.request.timeout = 10m
auth.http.request.retry_times = 3
"""


def old_service(request: Request) -> bytes:
    url = urllib.parse.urlsplit(request.target)
    if url.path == "/super":
        return response(200 if request.body == b"user=boss" else 403)
    if url.path == "/acl":
        asked = dict(urllib.parse.parse_qsl(url.query))
        status = {("2", "cash"): 403, ("2", "empty"): 204, ("2", "closed/ann"): 200}.get(
            (asked.get("access", ""), asked.get("topic", "")))
        return response(status) if status else response(200, b"ignore", "text/plain")
    fields = json.loads(request.body)
    if fields["user"] == fields["password"] == "undefined":
        return response(200)
    if fields["site"] != "${x}" or fields["password"] != "right":
        return response(401)
    return {"stranger": response(200, b"ignore"), "empty": response(204), "down": response(503),
            "mounted": response(200, {"mountpoint": "east/"}),
            }.get(fields["user"], response(200, {"result": "deny", "is_superuser": True}))


def token(secret: bytes, claims: dict[str, Any]) -> str:
    def encoded(data: bytes) -> bytes:
        return base64.urlsafe_b64encode(data).rstrip(b"=")
    signed = encoded(b'{"alg":"HS256"}') + b"." + encoded(json.dumps(claims).encode())
    return (signed + b"." + encoded(hmac.digest(secret, signed, "sha256"))).decode()


def stored_user(name: str, kind: str = "username", password: bytes = b"right") -> dict[str, str]:
    salt = b"\x00\xff\n:"
    stored = salt + hashlib.sha256(salt + password).hexdigest().encode()
    return {"login": name, "type": kind, "password": base64.b64encode(stored).decode()}


class Installation(InFolder):
    def install(self, more: str = "", **plugins: str) -> pathlib.Path:
        """Writes the folders of EMQX, as an editor on a Chinese Windows saves them."""
        self.write("data/loaded_plugins", "{emqx_recon, true}.\nemqx_retainer.\n"
                   "{emqx_exhook, true}.\n{emqx_exhook, false}.\n"
                   + "".join(f"{{emqx_{name},true}}.\n" for name in plugins))
        for name, text in plugins.items():
            self.write(f"etc/plugins/emqx_{name}.conf", text)
        self.write("etc/zones.conf", ZONES + "".join(
            x for x in more.splitlines(True) if x.startswith("zone.")))
        self.write("etc/acl.conf", ACL)
        return self.write("etc/emqx.conf", (MAIN + more).replace("\n", "\r\n").encode("gbk"))

    def imported(self, *files: pathlib.Path) -> str:
        return self.bring("emqx", *files, more=("--replace", "--encoding", "gb18030"))

    def chains(self) -> tuple[list[str], list[str]]:
        got = self.settings()
        return ([x.get("backend", x["mechanism"]) for x in got.get("authentication", [])],
                [x["type"] for x in got.get("authorization", {}).get("sources", [])])

    def client(self, port: int | None, name: str, password: str = "right") -> Probe:
        probe = self.enterContext(Probe(port))
        self.assertTrue(probe.logs_in(name, name, password), name)
        return probe

    def assert_denies_everything(self) -> None:
        self.assertEqual({"no_match": "deny"}, self.rules())


class Conversion(Installation):
    def test_listeners_get_the_limits_of_their_zones(self) -> None:
        said = self.imported(self.install("zone.external.mountpoint = site/%u/x%c/\n"))
        self.assertNotIn("max_subscriptions", said)
        got = self.settings()
        self.assertEqual({"tcp:default": "0.0.0.0:1883", "tcp:internal": "127.0.0.1:11883",
                          "ws:default": "[::]:8083"}, self.open_listeners())
        self.assertEqual({"bind": "0.0.0.0:1883", "zone": "external", "max_conn_rate": "1000/s",
                          "messages_rate": "500/10s", "mountpoint": "site/${username}/x%c/",
                          "lenient": True, "max_connections": 1024},
                         got["listeners"]["tcp"]["default"])
        self.assertEqual({"bind": "127.0.0.1:11883", "zone": "internal", "max_inflight": 128,
                          "enable_authn": False, "enable_authz": False, "lenient": True,
                          "max_connections": 1024},
                         got["listeners"]["tcp"]["internal"])
        self.assertEqual({"max_packet_size": "256KB", "keepalive_multiplier": 2,
                          "retry_interval": "30s", "offline_qos0": True,
                          "copy_per_subscription": "all",
                          "session_expiry_interval": "7d", "session_owner_check": False},
                         got["mqtt"])
        self.assertNotIn("flapping_detect", got)
        self.assertTrue(got["allow_anonymous"])

    def test_a_listener_does_not_repeat_a_global_value(self) -> None:
        self.imported(self.install(
            "zone.external.max_inflight = 32\nzone.external.max_packet_size = 256KB\n"
            "mqtt.max_qos_allowed = 1\nzone.external.max_qos_allowed = 2\n"))
        own = self.settings()["listeners"]["tcp"]["default"]
        self.assertEqual([None, None, 2], [
            own.get(x) for x in ("max_inflight", "max_packet_size", "max_qos_allowed")])

    def test_the_flapping_policy_comes_with_its_detection(self) -> None:
        self.imported(self.install("zone.external.enable_flapping_detect = on\n"))
        self.assertEqual({"enable": True, "max_count": 20, "window_time": "2m", "ban_time": "10m"},
                         self.settings()["flapping_detect"])

    def test_plugins_keep_their_order_and_acl_conf_comes_last(self) -> None:
        self.imported(self.install(auth_mysql=MYSQL, auth_redis=REDIS))
        self.assertEqual((["mysql", "redis"], ["mysql", "redis", "file"]), self.chains())
        mysql, redis = self.settings()["authentication"]
        self.assertEqual("0123#4", mysql["password"])
        self.assertEqual({"name": "md5", "salt_position": "prefix"},
                         mysql["password_hash_algorithm"])
        self.assertTrue(mysql["query"].endswith("name = ${username} and note like '%used'"))
        self.assertEqual({"name": "pbkdf2", "mac_fun": "sha256", "iterations": 1000,
                          "dk_length": 20}, redis["password_hash_algorithm"])
        self.imported(self.install("auth_order = redis\nacl_order = file, emqx_acl_redis\n",
                                   auth_mysql=MYSQL, auth_redis=REDIS))
        self.assertEqual((["redis", "mysql"], ["redis", "mysql", "file"]), self.chains())

    def test_the_file_of_one_plugin_is_enough_but_several_need_their_list(self) -> None:
        mysql = self.write("emqx_auth_mysql.conf", MYSQL)
        self.imported(mysql)
        self.assertEqual((["mysql"], ["mysql", "file"]), self.chains())
        self.assertEqual({"tcp:default"}, set(self.open_listeners()))
        self.assertIn("loaded_plugins", self.imported(mysql, self.write("redis.conf", REDIS)))
        self.assertEqual(([], []), self.chains())

    def test_a_malformed_file_is_named_and_nothing_is_written(self) -> None:
        for name, text, place in (("etc/zones.conf", "\nsecret word\n", "zones.conf:2"),
                                  ("data/loaded_plugins", "{a, maybe}.", "loaded_plugins:1"),
                                  ("data/loaded_plugins", "", "loaded_plugins: the file is empty")):
            main = self.install()
            self.write(name, text)
            said = self.bring("emqx", main, code=EXIT_CONFIGURATION, more=("--encoding=gb18030",))
            self.assertIn(place, said)
            self.assertNotIn("secret", said)
            self.assertFalse(self.made.exists())


class NothingOpens(Installation):
    def test_a_restriction_without_a_counterpart_closes_its_listeners(self) -> None:
        for line, still_open in {
                "listener.tcp.external.access.2 = deny 10.0.0.0/8": {"tcp:internal", "ws:default"},
                "listener.ws.external.gate = on": {"tcp:default", "tcp:internal"},
                "zone.external.use_username_as_clientid = true": {"tcp:internal"},
                "zone.internal.allow_anonymous = false": {"tcp:default", "ws:default"},
                "zone.external.gate = on": set(), "special_auth_module = gate": set(),
                "include etc/absent.conf": set(), "module.rewrite.pub.rule.1 = a ^a$ b": set(),
                "mqtt.max_packet_size = 1MB": set(),
                "listener.ws.external.proxy_address_header = V:a": {"tcp:default", "tcp:internal"},
                "listener.ws.external.check_origin_enable = true": {"tcp:default", "tcp:internal"},
                "zone.external.allow_anonymous = false_quick_deny": ALL_LISTENERS,
                "zone.unused.gate = on": ALL_LISTENERS}.items():
            with self.subTest(line):
                self.imported(self.install(line + "\n"))
                self.assertEqual(still_open, set(self.open_listeners()))
        self.assertIn("emqx_lua_hook", self.imported(self.install(lua_hook="")))
        self.assertEqual({}, self.open_listeners())
        bans = self.write("data.json", export(blacklist=[{"who": {"site": "x"}, "until": 9e9}]))
        self.imported(self.install(), bans)
        self.assertEqual({}, self.open_listeners())

    def test_false_quick_deny_closes_the_listeners_that_ask_a_back_end(self) -> None:
        said = self.imported(self.install("zone.external.allow_anonymous = false_quick_deny\n",
                                          auth_jwt="auth.jwt.secret = own\n"))
        self.assertIn("without a user name", said)
        self.assertEqual({"tcp:internal"}, set(self.open_listeners()))

    def test_code_and_settings_that_the_import_cannot_read_close_the_listeners(self) -> None:
        for name, text in (("data/loaded_modules", "{emqx_mod_gate, true}.\n"),
                           ("data/loaded_plugins", "{emqx_modules, true}.\n"),
                           ("etc/plugins/emqx_auth_mysql.config", "[].\n")):
            main = self.install(auth_mysql=MYSQL)
            file = self.write(name, text)
            self.imported(main)
            self.assertEqual({}, self.open_listeners(), name)
            file.unlink()

    def test_a_listener_gets_no_right_from_another_zone(self) -> None:
        main = self.install("listener.tcp.plain = 127.0.0.1:1884\nzone.default.enable_acl = off\n"
                            "zone.external.exclusive_subscription = true\n")
        self.imported(main)
        got = self.settings()
        self.assertEqual({"bind": "127.0.0.1:1884", "lenient": True, "max_connections": 1024},
                         got["listeners"]["tcp"]["plain"])
        self.assertFalse(got["mqtt"]["exclusive_subscription"] or got["delayed"]["enable"])

    def test_acl_conf_alone_is_known_by_its_action_pubsub(self) -> None:
        self.imported(self.write("acl.conf", '{deny, {client, all}, pubsub, ["#"]}.\n'))
        self.assertEqual([{"permission": "deny", "all_topics": True}], self.rules()["rule"])

    def test_both_chains_end_at_a_plugin_that_is_not_carried_over(self) -> None:
        for plugin in ({"auth_mongo": "auth.mongo.type = single\n"}, {"auth_pgsql": "## moved\n"},
                       {"auth_redis": REDIS + "auth.redis.gate = on\n"}):
            with self.subTest(plugin):
                said = self.imported(self.install(**plugin, auth_mysql=MYSQL))
                self.assertIn("emqx_auth_mysql is left out", said)
                self.assertEqual(([], []), self.chains())
                self.assertFalse(self.settings()["allow_anonymous"])
                self.assert_denies_everything()

    def test_a_missing_file_admits_nobody(self) -> None:
        main = self.install()
        (self.folder / "etc/acl.conf").unlink()
        self.imported(main)
        self.assert_denies_everything()
        self.install("modules.loaded_file = data/loaded_modules\n")
        self.assertIn("loaded_modules", self.imported(main))
        self.assert_denies_everything()
        self.install()
        (self.folder / "data/loaded_plugins").unlink()
        self.assertIn("loaded_plugins", self.imported(main, self.write("mysql.conf", MYSQL)))
        self.assertEqual(([], []), self.chains())
        self.assert_denies_everything()
        with self.serving() as broker:
            self.assertEqual(NOT_AUTHORIZED, login(broker.port, None, None))
            self.assertEqual(BAD_LOGIN, login(broker.port, "ann", "right"))

    def test_the_stricter_zone_and_an_unloaded_acl_module_count(self) -> None:
        main = self.install("listener.ws.external.zone = web\nzone.web.acl_nomatch = deny\n"
                            "zone.web.allow_anonymous = false\n", auth_mysql=MYSQL)
        self.write("data/loaded_modules", "{emqx_mod_acl_internal, false}.\n")
        self.imported(main)
        self.assertFalse(self.settings()["allow_anonymous"])
        self.assert_denies_everything()

    def test_a_login_by_client_id_ends_anonymous_access(self) -> None:
        self.imported(self.install(auth_mysql=MYSQL))
        self.assertTrue(self.settings()["allow_anonymous"])
        self.imported(self.install(auth_mysql=MYSQL.replace("'%u'", "'%c'")))
        self.assertFalse(self.settings()["allow_anonymous"])

    def test_published_secrets_are_left_out(self) -> None:
        said = self.imported(self.install(
            auth_jwt="auth.jwt.secret = emqxsecret\n",
            management="management.default_application.id = admin\n"
                       "management.default_application.secret = public\n"), self.write(
            "a.json", export(apps=[{"id": "admin", "secret": "public", "status": True}])))
        self.assertIn("published default", said)
        self.assertEqual([], self.chains()[0])
        self.assertNotIn("api_key", self.settings())

    def test_the_strictest_zone_counts_and_an_application_needs_the_export(self) -> None:
        said = self.imported(self.install(
            "zone.internal.max_topic_levels = 5\nzone.external.max_topic_levels = 0\n"
            "zone.external.quota.conn_messages_routing = 5,1s\n"
            "zone.internal.enable_flapping_detect = on\n",
            management="management.default_application.id = erp\n"
                       "management.default_application.secret = s3cret\n"))
        got = self.settings()
        self.assertEqual(5, got["mqtt"]["max_topic_levels"])
        self.assertTrue(got["flapping_detect"]["enable"])
        self.assertNotIn("api_key", got)
        self.assertIn("banned clients can connect", said)
        self.assertIn("quota.conn_messages_routing", said)

    def test_a_token_does_not_overtake_an_earlier_acl(self) -> None:
        plugins = {"auth_mysql": MYSQL, "auth_jwt": "auth.jwt.secret = own\n"}
        self.assertIn("acl_order = jwt", self.imported(self.install(**plugins)))
        self.assertEqual(["mysql"], self.chains()[0])
        self.imported(self.install("acl_order = jwt\n", **plugins))
        self.assertEqual(["mysql", "jwt"], self.chains()[0])

    def test_the_chain_ends_after_built_in_users_that_are_not_all_known(self) -> None:
        main = self.install(auth_mnesia="auth.user.1.username = ann\nauth.user.1.password = a#1\n",
                            auth_mysql=MYSQL)
        self.assertIn("emqx_ctl data export", self.imported(main))
        self.assertEqual((["built_in_database"], []), self.chains())
        self.assertFalse((self.made / "imported-users").exists())
        self.assert_denies_everything()
        self.imported(main, self.write("a.json", export(auth_mnesia=[stored_user("ann")])))
        self.assertEqual((["built_in_database", "mysql"], ["built_in_database", "mysql", "file"]),
                         self.chains())
        self.assertFalse(self.settings()["auth"]["users"]["scram"])
        self.imported(main, self.write("a.json", export(auth_mnesia=[stored_user("")])))
        self.assertEqual(["built_in_database"], self.chains()[0])
        self.assertFalse(self.settings()["allow_anonymous"])


class Running(Installation):
    def test_the_status_of_an_old_service_decides_before_acl_conf(self) -> None:
        service = self.enterContext(Service(old_service))
        self.imported(self.install(auth_http=http_plugin(service.url), management=""), self.write(
            "a.json", export(apps=[{"id": "erp", "secret": "s3cret", "status": True}])))
        with self.serving("auth.timeout=2m", http=True) as broker, Api(broker, "erp:s3cret") as api:
            api.get("/clients")
            self.assertEqual(BAD_LOGIN, login(broker.port, "ann", "wrong"))
            for user, code in {"stranger": BAD_LOGIN, "empty": BAD_LOGIN,
                               "mounted": NOT_AUTHORIZED}.items():
                self.assertEqual(code, login(broker.port, user, "right"), user)
            self.assertEqual(0, login(broker.port_of("tcp:internal"), "ann", "wrong"))
            ann, bob = self.client(broker.port, "ann"), self.client(broker.port, "bob")
            for topic, allowed in {"cash": False, "empty": False, "closed/ann": True,
                                   "other": True}.items():
                self.assertEqual(allowed, ann.may_publish(topic), topic)
            self.assertFalse(bob.may_publish("closed/bob"))
            self.assertTrue(bob.may_publish("part/xbob"))
            self.assertTrue(bob.may_subscribe("cash"))
            self.assertFalse(bob.may_subscribe("$SYS/brokers/#"))
            self.assertTrue(self.client(broker.port, "watcher").may_subscribe("$SYS/brokers/#"))
            self.assertEqual([True, False], [bob.may_publish(x) for x in ("lobby", "$x/vault")])
            self.assertFalse(self.client(broker.port, "$ann").may_publish("closed/ann"))
            nameless = self.enterContext(Probe(broker.port))
            self.assertTrue(nameless.logs_in("nameless", None, None))
            self.assertEqual([False, True], [nameless.may_publish(x) for x in ("lobby", "other")])
            self.assertTrue(self.client(broker.port, "boss").may_publish("cash"))
            self.assertEqual(UNAVAILABLE, login(broker.port, "down", "right"))

    def test_the_dialect_works_over_the_api_and_hides_its_secrets(self) -> None:
        service = self.enterContext(Service(old_service))
        path = "/authentication/password_based:http"
        definition: dict[str, Any] = {
            "mechanism": "password_based", "backend": "http", "url": service.url + "/login",
            "body": {"user": "${username}", "password": "${password}", "site": "${$}{x}"},
            "request_timeout": "10m", "mountpoint_attribute": "home",
            "super_req": {"url": service.url + "/super?key=hush", "body": {"token": "hush"},
                          "headers": {"authorization": "hush"}}}
        with ConfiguredBroker("", "listeners.tcp.default.mountpoint=${client_attrs.home}",
                              "auth.timeout=2m", http=True) as broker, \
                Api(broker, administrator(broker)) as api:
            self.assertIn("needs dialect", str(api.post("/authentication", definition, 400)))
            api.post("/authentication", {**definition, "dialect": "emqx4"})
            shown = api.get(path)
            self.assertNotIn("hush", json.dumps(shown))
            self.assertIn(api.ask("PUT", path, shown)[0], (200, 204))
            wait_until(lambda: login(broker.port, "mounted", "wrong") == BAD_LOGIN)
            ann = self.client(broker.port, "ann")
            ann.subscribe("#")
            self.assertEqual(3, repr(service.requests[-1]).count("hush"))
            self.client(broker.port, "mounted").publish("cash")
            self.assertIn(b"east/cash", ann.expect(PUBLISH))
            shown["super_req"]["url"] = shown["super_req"]["url"].replace("127.0.0.1", "localhost")
            api.put(path, shown, 400)

    def test_a_token_gives_only_the_rights_that_it_gave(self) -> None:
        self.imported(self.install(auth_jwt="auth.jwt.secret = own\nauth.jwt.verify_claims = on\n"
                                            "auth.jwt.verify_claims.sub = %u\n"))
        with self.serving() as broker:
            self.assertEqual(NOT_AUTHORIZED, login(broker.port, "bob", token(b"own", {"sub": "x"})))
            ann = self.client(broker.port, "ann", token(b"own", {
                "sub": "ann", "is_superuser": True, "acl": {"pub": ["up/%u"], "note": "x"}}))
            self.assertEqual([True, False, False], [ann.may_publish("up/ann"),
                                                    ann.may_publish("up/bob"),
                                                    ann.may_subscribe("up/ann")])

    def test_a_token_that_emqx_4_refuses_reaches_no_later_plugin(self) -> None:
        service = self.enterContext(Service(lambda _: response(200)))
        self.imported(self.install(
            auth_jwt="auth.jwt.secret = own\nauth.jwt.from = username\n"
                     "auth.jwt.verify_claims = on\nauth.jwt.verify_claims.site = 7\n",
            auth_http=f"auth.http.auth_req.url = {service.url}\nauth.http.timeout = 10m\n"
                      "auth.http.auth_req.params = user=%u\n"))
        claims = {"sub": "watcher", "site": "7"}
        with self.serving("auth.timeout=2m") as broker:
            self.assertEqual(0, login(broker.port, "no.token", "x"))
            self.assertEqual(BAD_LOGIN, login(broker.port, token(b"other", claims), "x"))
            for changed in ({"iat": 9e9}, {"nbf": 1e12}, {"exp": None}, {"site": 7}):
                self.assertEqual(NOT_AUTHORIZED,
                                 login(broker.port, token(b"own", claims | changed), "x"), changed)
            holder = self.enterContext(Probe(broker.port))
            self.assertTrue(holder.logs_in("holder", token(b"own", claims), None))
            self.assertFalse(holder.may_subscribe("$SYS/brokers/#"))

    def test_the_export_brings_users_acl_rules_and_applications(self) -> None:
        def rule(kind: str, topic: str, access: str, age: int) -> dict[str, object]:
            return {"type": kind, "type_value": "ann", "topic": topic, "action": "pub",
                    "access": access, "created_at": 1000 - age}
        data = self.write("emqx-export.json", export(
            auth_mnesia=[stored_user("ann")],
            acl_mnesia=[rule("all", "a/#", "deny", 0), rule("username", "a/%u/#", "allow", 2),
                        rule("username", "a/ann/new", "deny", 1),
                        rule("clientid", "a/ann/id", "deny", 3)],
            apps=[{"id": name, "secret": "s3cret", "status": status, "expired": "undefined"}
                  for name, status in (("erp", True), ("off", False))]))
        self.imported(data, self.install(auth_mnesia="auth.mnesia.password_hash = sha256\n",
                                         management=""))
        self.assertEqual(["erp"], [json.loads(x)["api_key"] for x in self.imported_users("key")])
        with self.serving() as broker:
            self.assertEqual(BAD_LOGIN, login(broker.port, "ann", "wrong"))
            ann = self.client(broker.port, "ann")
            self.assertEqual(["a/ann/x", "b"], [x for x in ("a/ann/x", "a/ann/new", "a/ann/id",
                                                            "a/x", "b") if ann.may_publish(x)])

    def test_web_hooks_have_the_bodies_of_emqx_4(self) -> None:
        service = self.enterContext(Service(lambda _: response(200)))
        hooks = {"client.connected": None, "client.disconnected": None, "message.publish": "up/#",
                 "message.delivered": None, "message.acked": "up/+", "session.unsubscribed": None,
                 "client.connack": None, "client.connect": None, "client.subscribe": "up/#",
                 "client.unsubscribe": None, "session.subscribed": None, "session.terminated": None}
        said = self.imported(self.install(web_hook="".join(
            f"web.hook.rule.{name}.1 = " + json.dumps({"action": "on_" + name.replace(".", "_"),
                                                       **({"topic": x} if x else {})}) + "\n"
            for name, x in hooks.items())
            + f"web.hook.url = {service.url}/hook?t=1\nweb.hook.headers.X_Site = east\n"))
        self.assertNotIn(".1 is left out", said)
        with self.serving() as broker:
            with Probe(broker.port) as till:
                till.connect("7", keep_alive=600)
                till.subscribe("up/1", options=1, code=1)
                till.publish("other")
                till.send(PUBLISH << 4 | 2, b"\0\4up/1\0\1\0" + b'{"t": 1}')
                till.send(PUBACK << 4, till.answer(PUBLISH)[6:8])
                till.send(0xA2, b"\0\2\0\0\4up/1")
                wait_until(lambda: len(service.requests) >= 10, broker.log)
                shown = broker.ask("clients", "show", "7")["connected_at"]
                till.send(0xE0)
                wait_until(lambda: len(service.requests) >= 12, broker.log)
        self.assertEqual({("POST", "/hook?t=1", "east", "application/json")},
                         {(x.method, x.target, x.headers["x-site"], x.headers["content-type"])
                          for x in service.requests})
        bodies = {x.pop("action"): x for x in (json.loads(x.body) for x in service.requests)}
        connected_at = bodies["client_connected"]["connected_at"]
        self.assertEqual(connected_at, bodies["client_disconnected"]["connected_at"])
        self.assertEqual(connected_at // 1000, datetime.datetime.fromisoformat(shown).timestamp())
        for body in bodies.values():
            self.assertEqual("emqx@10.0.0.7", body.pop("node"))
            for name in body.keys() & {"ts", "connected_at", "disconnected_at"}:
                body[name] = body[name] > 1e12
        client = {"clientid": "7", "username": None}
        message = {"from_client_id": "7", "from_username": None, "topic": "up/1", "qos": 1,
                   "retain": False, "payload": '{"t": 1}', "ts": True}
        connect = {**client, "ipaddress": "127.0.0.1", "keepalive": 600, "proto_ver": 5}
        options = {"qos": 1, "nl": 0, "rap": 0, "rh": 0}
        self.assertEqual({
            "client_connect": connect, "client_connack": {**connect, "conn_ack": "success"},
            "client_connected": {**connect, "connected_at": True},
            "client_subscribe": {**client, "topic": "up/1", "opts": options},
            "session_subscribed": {**client, "topic": "up/1", "opts": {**options, "is_new": True}},
            "client_unsubscribe": {**client, "topic": "up/1", "opts": {}},
            "session_terminated": {**client, "reason": "normal"},
            "client_disconnected": {**client, "reason": "normal", "connected_at": True,
                                    "disconnected_at": True},
            "session_unsubscribed": {**client, "topic": "up/1"}, "message_publish": message,
            "message_delivered": {**client, **message}, "message_acked": {**client, **message},
        }, bodies)

    @long_tier
    def test_a_web_hook_hears_of_a_session_that_expires(self) -> None:
        service = self.enterContext(Service(lambda _: response(200)))
        self.imported(self.install(web_hook=(
            f"web.hook.url = {service.url}\n"
            'web.hook.rule.session.terminated.1 = {"action": "on_session_terminated"}\n')))
        with self.serving() as broker:
            with Probe(broker.port) as till:
                till.connect("7", expiry=1, user="ann")
            wait_until(lambda: service.requests, broker.log)
        body, = (json.loads(x.body) for x in service.requests)
        self.assertEqual(("ann", "expired"), (body["username"], body["reason"]))

    @long_tier
    def test_no_anonymous_client_logs_in_while_mysql_is_down(self) -> None:
        down = self.enterContext(Service(old_service, listen=False))
        self.imported(self.install(auth_mysql=MYSQL.replace("3306", str(down.server.server_port))))
        self.assertTrue(self.settings()["allow_anonymous"])
        with self.serving() as broker:
            self.assertEqual(UNAVAILABLE, login(broker.port, None, None))

    @long_tier
    def test_the_acl_decides_about_the_will_of_an_exempt_client(self) -> None:
        boss = stored_user("boss") | {"is_superuser": True}
        self.imported(self.install(auth_mnesia=""),
                      self.write("a.json", export(auth_mnesia=[boss])))
        with self.serving() as broker:
            reader = self.client(broker.port, "boss")
            reader.subscribe("#")
            for port in (broker.port, broker.port_of("tcp:internal")):
                for will in ("a/vault", "open"):
                    with Probe(port) as exempt:
                        exempt.connect("x", user="boss", password="right", will=will)
                        exempt.publish("a/vault", b"own")
                        self.assertEqual([("a/vault", b"own")], reader.take(1))
                self.assertEqual([("open", b"")], reader.take(1))

    @long_tier
    def test_the_acl_sees_the_delay_in_the_will_of_an_exempt_client(self) -> None:
        main = self.install()
        self.write("etc/acl.conf", '{deny, all, publish, ["$delayed/+/a"]}.\n{allow, all}.\n')
        self.imported(
            main, self.write("loaded_modules", "emqx_mod_acl_internal. emqx_mod_delayed.\n"))
        with self.serving() as broker:
            port = broker.port_of("tcp:internal")
            reader = self.client(port, "reader")
            reader.subscribe("#")
            for will in ("$delayed/1/a", "$delayed/2/b"):
                with Probe(port) as exempt:
                    exempt.connect(will[-1], will=will)
            self.assertEqual([("b", b"")], reader.take(1))


class Exports(Installation):
    USERS = [stored_user("ann"), stored_user("atm-1", "clientid", b"own")]

    def test_the_export_alone_brings_client_ids_and_bans(self) -> None:
        said = self.imported(self.write("a.json", export(auth_mnesia=self.USERS, blacklist=[
            {"who": {"clientid": "stolen"}, "at": 1, "until": 9e9},
            {"who": {"peerhost": list(b"192.0.2.7")}, "until": "undefined"},
            {"who": {"username": "ann"}, "until": 5}])))
        self.assertIn("acl_nomatch is not set", said)
        with self.serving() as broker:
            for (user, password, client_id), code in {
                    ("any", "own", "atm-1"): 0, (None, "own", "atm-1"): 0,
                    ("ann", "own", "atm-1"): NOT_AUTHORIZED, ("ann", "right", "atm-1"): 0,
                    ("ann", "x", "atm-1"): BAD_LOGIN, (None, None, "atm-1"): BAD_LOGIN,
                    ("atm-1", "own", "atm-2"): BAD_LOGIN,
                    ("ann", "right", "stolen"): BANNED}.items():
                self.assertEqual(code, login(broker.port, user, password, client_id), user)
            self.assertCountEqual(["stolen", "192.0.2.7"],
                                  [x["who"] for x in broker.ask("ban", "list")])

    @long_tier
    def test_a_plain_password_has_its_salt_twice(self) -> None:
        ann = stored_user("ann") | {"password": base64.b64encode(b"saltsaltright").decode()}
        self.imported(self.install(auth_mnesia="auth.mnesia.password_hash = plain\n"),
                      self.write("a.json", export(auth_mnesia=[ann])))
        with self.serving() as broker:
            self.assertEqual([0, BAD_LOGIN],
                             [login(broker.port, "ann", x) for x in ("right", "saltright")])

    @long_tier
    def test_a_client_id_is_locked_and_revoked_whatever_its_user_name_is(self) -> None:
        self.imported(self.write("a.json", export(
            auth_mnesia=[stored_user(x, "clientid") for x in ("atm-1", "atm-2")])))
        # Earlier imports wrote such a file.
        file = self.write("clientids", "".join(x + "\n" for x in self.imported_users("clientid")))
        with ConfiguredBroker("", f"auth.users.clientid_file={file}",
                              "auth.guard.max_failures=2") as broker, Probe(broker.port) as atm:
            self.assertEqual([BAD_LOGIN, BAD_LOGIN, BANNED],
                             [login(broker.port, x, x, "atm-1") for x in "abc"])
            atm.connect("atm-2", user="a", password="right")
            broker.reload()
            self.assertTrue(atm.may_publish("t"))
            file.write_text("# no users\n")
            broker.reload()
            self.assertEqual(NOT_AUTHORIZED, atm.expect(DISCONNECT)[0])

    @long_tier
    def test_emqx_5_has_client_ids_and_a_file_of_bans_too(self) -> None:
        self.write("bans.csv", "as,who,until\nusername,eve,\n")
        self.imported(self.write("users.csv", "user_id,password\natm-1,own\n"), self.write(
            "emqx.conf", "banned.bootstrap_file = bans.csv\nauthentication { user_id_type = "
                         "clientid, mechanism = password_based, backend = built_in_database }\n"))
        with self.serving() as broker:
            self.assertEqual([0, BANNED],
                             [login(broker.port, x, "own", "atm-1") for x in ("ann", "eve")])

    @long_tier
    def test_a_lifted_ban_of_the_file_does_not_return(self) -> None:
        setting = "auth.bans_file=" + str(self.write("bans", "".join(
            json.dumps({"as": "clientid", "who": x}) + "\n" for x in "ab")))

        def codes(port: int) -> list[int]:
            return [login(port, None, None, x) for x in "ab"]
        with Broker(setting, data_dir=self.folder / "data") as broker:
            broker.ask("ban", "delete", "clientid", "a")
        with Broker(setting, data_dir=self.folder / "data") as broker:
            self.assertEqual([0, BANNED], codes(broker.port))
        with Cluster(setting) as cluster:
            for node in cluster.nodes:
                self.assertEqual([BANNED, BANNED], codes(node.port))
            node.ask("ban", "delete", "clientid", "a")
            node.kill()
            node.restart()
            wait_until(lambda: codes(node.port) == [0, BANNED], cluster.log)

    @long_tier
    def test_the_first_plugin_of_release_4_0_that_knows_a_client_decides(self) -> None:
        ann, atm = ({x["type"]: x["login"], "password": x["password"]} for x in self.USERS)
        damaged = {"clientid": "atm-2", "password": "\ufffd" * 4 + "0" * 64}
        data = self.write("a.json", export(version="4.0.13", auth_username=[ann],
                                           auth_clientid=[atm, damaged]))
        # The password of a client ID does not give the name of a built-in user.
        for plugins, codes in (
                (("auth_clientid", "auth_username"), [NOT_AUTHORIZED, BAD_LOGIN, BAD_LOGIN]),
                (("auth_username", "auth_clientid"), [BAD_LOGIN, 0, 0])):
            said = self.imported(self.install(**dict.fromkeys(plugins, "")), data)
            self.assertIn("1 of the users", said)
            with self.serving() as broker:
                self.assertEqual(codes, [login(broker.port, "ann", *x) for x in (
                    ("own", "atm-1"), ("right", "atm-1"), ("right", "atm-2"))])
                self.assertEqual(0, login(broker.port, "other", "own", "atm-1"))

    def test_release_4_2_has_unsalted_hashes_and_its_oldest_acl_rule_decides(self) -> None:
        digest = hashlib.sha256(b"right").hexdigest()
        self.imported(self.install(auth_mnesia="auth.mnesia.as = username\n"), self.write(
            "a.json", export(version="4.2", auth_mnesia=[
                {"login": "ann", "password": digest, "is_superuser": False},
                {"login": "boss", "password": base64.b64encode(digest.encode()).decode(),
                 "is_superuser": True},
            ], acl_mnesia=[{"login": who, "topic": topic, "action": "pub", "allow": allow}
                           for who, topic, allow in (("ann", "a/+", False), ("ann", "a/%u", True),
                                                     ("ann", "a/1", True), ("$all", "#", False))])))
        with self.serving() as broker:
            self.assertEqual(BAD_LOGIN, login(broker.port, "ann", "wrong"))
            ann = self.client(broker.port, "ann")
            self.assertEqual(["a/1"], [x for x in ("a/1", "a/ann", "b") if ann.may_publish(x)])
            self.assertTrue(self.client(broker.port, "boss").may_publish("b"))


if __name__ == "__main__":
    unittest.main()

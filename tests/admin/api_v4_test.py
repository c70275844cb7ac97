#!/usr/bin/env python3
"""/api/v4, as programs for EMQX 4 use it."""

import base64
import calendar
import json
import pathlib
import re
import tempfile
import time
import unittest
import urllib.request

from tests.support.api import Api, administrator, log_in
from tests.support.api_access import api_with_key
from tests.support.broker import Broker, ConfiguredBroker
from tests.support.client import Client
from tests.support.cluster import Cluster
from tests.support.packets import SUBACK, read_publish, string
from tests.support.tenants import disconnect_reason, listeners_of
from tests.support.threads import threads_of
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, eventually

MANUAL = pathlib.Path(__file__).parents[2] / "docs/reference/api-v4.md"
OK = {"code": 0}
NOTHING = {"code": 0, "data": []}


class OldApi(Api):
    base = "/api/v4"

    def __init__(self, broker, like=None):
        """@param like  the `Api` whose credentials it sends"""
        super().__init__(broker)
        self.headers = dict(like.headers) if like else {}

    def column(self, path, field="clientid"):
        return sorted(row[field] for row in self.get(path)["data"])

    def codes(self, path, items):
        answer = self.post(path, items)
        assert answer["code"] == 0, answer
        return [row["code"] for row in answer["data"]]


class Case(unittest.TestCase):
    def connect(self, name, *filters, port=None, version=5, **more):
        client = self.enterContext(Client(port or self.broker.port, version))
        client.connect(name, **more)
        for each in filters:
            client.subscribe(each, 1)
        return client

    def with_key(self, name, *options):
        """@returns the current and the old API with one new key"""
        current = self.enterContext(api_with_key(self.broker, name, *options))
        return current, self.enterContext(OldApi(self.broker, current))

    def assert_nothing_more(self, client, api, topic):
        self.assertEqual(OK, api.post("/mqtt/publish", {"topic": topic, "payload": "the end"}))
        self.assertEqual([(topic, b"the end")], client.take(1))


class OneNode(Case):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(Broker(
            "node.name=here", "allow_anonymous=true", "shards.count=4",
            *listeners_of("own", "rival"), http=True, env={"TZ": "CST-8"}))
        cls.key = administrator(cls.broker)

    def setUp(self):
        self.current = self.enterContext(Api(self.broker, self.key))
        eventually(lambda: self.current.ask("GET", "/whoami")[0] == 200)
        self.api = self.enterContext(OldApi(self.broker, self.current))

    def test_payloads_are_text_base64_or_any_json(self):
        screen = self.connect("screen", "show/#")
        for fields, payload in (
                ('"payload":"x","qos":1,"clientid":"backend","unknown":1', b"x"),
                ('"payload":{"on": true, "t": 21.5, "s": "\\u4e2d"}',
                 '{"on":true,"t":21.5,"s":"中"}'.encode()),
                ('"payload":[1, 2]', b"[1,2]"), ('"payload":7', b"7"), ('"qos":2', b""),
                ('"payload":"AP8A\\r\\n/w==","encoding":"base64"', b"\0\xff\0\xff")):
            self.assertEqual(
                OK, self.api.post("/mqtt/publish", f'{{"topic":"show/1",{fields}}}'.encode()))
            self.assertEqual([("show/1", payload)], screen.take(1))
        self.assertEqual(OK, self.api.post("//mqtt/publish/?topic=show%2F2&payload=a+b"))
        self.assertEqual([("show/2", b"a b")], screen.take(1))
        self.assertEqual(OK, self.api.post("/mqtt/publish", {"topic": "unheard", "payload": "x"}))
        marked = b'\xef\xbb\xbf{"topic":"show/4","payload":[1.5]}'
        self.assertEqual(OK, self.api.post("/mqtt/publish", marked))
        self.assertEqual([("show/4", b"[1.5]")], screen.take(1))
        large = "x" * 100_000
        self.assertEqual(OK, self.api.post("/mqtt/publish", {"topic": "show/3", "payload": large}))
        self.assertEqual([("show/3", large.encode())], screen.take(1))

    def test_a_message_has_several_topics_properties_and_ids(self):
        reader = self.connect("reader", "many/#")
        answer = self.api.post("/mqtt/publish", {
            "topics": "many/a,many/#,many/b,unheard,", "payload": "x", "return": True})
        self.assertEqual((0, 3), (answer["code"], len(set(answer["data"]["msgids"]))))
        self.assertIn("many/#", answer["message"])
        self.assertCountEqual([("many/a", b"x"), ("many/b", b"x")], reader.take(2))
        answer = self.api.post("/mqtt/publish", {
            "topic": "many/c", "payload": "kept", "qos": 1, "retain": True, "return": True,
            "user_properties": {"outer": 1},
            "properties": {"content_type": "text/x", "user_properties": {"inner": "v"},
                           "subscription_identifier": 3}})
        self.assertRegex(answer["data"]["msgid"], r"^[0-9A-Fa-f]{32}$")
        message = read_publish(5, *reader.receive()[1:])
        for part in (b"text/x", b"outer\0\x011", b"inner\0\x01v"):
            self.assertIn(part, message.properties)
        self.assertEqual(1, self.current.get("/mqtt/retainer/message/many%2Fc")["qos"])

    def test_a_batch_publishes_its_valid_items_in_order(self):
        reader = self.connect("batch-reader", "batch")
        items = [{"topic": "batch", "payload": {"n": n}, "qos": 1} for n in range(9)]
        items[1]["qos"] = 3
        items[4]["topic"] = "batch/+"
        items[5] = "no object"
        items[7].update(payload="?", encoding="base64")
        self.assertEqual([0, 108, 0, 0, 115, 108, 0, 108, 0],
                         self.api.codes("/mqtt/publish_batch", items))
        self.assertEqual([0, 2, 3, 6, 8], [json.loads(x)["n"] for _, x in reader.take(5)])
        self.assert_nothing_more(reader, self.api, "batch")
        self.assertEqual(NOTHING, self.api.post("/mqtt/publish_batch", []))
        self.assertEqual({"code": 0, "data": [{"topic": f"u/{n},v", "code": 0}
                                              for n in range(1000)]},
                         self.api.post("/mqtt/publish_batch",
                                       [{"topics": f"u/{n},v"} for n in range(1000)]))

    def test_an_idempotency_key_publishes_each_message_once(self):
        def publish(key, body):
            path = "/mqtt/publish_batch" if isinstance(body, list) else "/mqtt/publish"
            status, answer, _ = self.api.ask("POST", path, body, {"Idempotency-Key": key})
            self.assertEqual(200, status, answer)
            return [row["code"] for row in answer.get("data", [answer])]

        reader = self.connect("once-reader", "once")
        single, twin = ({"topic": "once", "payload": x, "qos": 1} for x in ("single", "twin"))
        self.assertEqual([108] * 3, publish("b", [twin, {**twin, "qos": 3}, twin]))
        for _ in range(2):
            self.assertEqual([0], publish("a", single))
            self.assertEqual([0, 115, 0], publish("b", [twin, {"topic": "+"}, twin]))
        self.assertEqual([108], publish("a", twin))
        self.assertEqual([108], publish("", single))
        self.assertEqual([b"single", b"twin", b"twin"], [x for _, x in reader.take(3)])
        self.assert_nothing_more(reader, self.api, "once")

    def test_subscriptions_are_made_listed_and_ended(self):
        till = self.connect("till/1 é")
        me = {"clientid": "till/1 é"}
        path = "/subscriptions/till%2F1%20%C3%A9"
        self.assertEqual(OK, self.api.post("/mqtt/subscribe", {**me, "topics": "s/a,s/+/b",
                                                               "qos": 1}))
        self.assertEqual([0, 112, 115, 116, 108], self.api.codes("/mqtt/subscribe_batch", [
            {**me, "topic": "$share/g/s/a"}, {"clientid": "nobody", "topic": "s"},
            {**me, "topic": "s/#/x"}, {**me, "topic": "s", "qos": 3}, {"topic": "s"}]))
        self.assertIn({**me, "node": "here", "topic": "s/a", "qos": 1}, self.api.get(path)["data"])
        for target, topics in (
                (path, ["$share/g/s/a", "s/+/b", "s/a"]),
                ("/nodes/here" + path, ["$share/g/s/a", "s/+/b", "s/a"]),
                ("/nodes/other" + path, []), ("/subscriptions/nobody", []),
                ("/subscriptions?topic=s/a", ["$share/g/s/a", "s/a"]),
                ("/subscriptions?topic=s/x/b", []),
                ("/subscriptions?topic=s/%2B/b", ["s/+/b"]),
                ("/subscriptions?share=g", ["$share/g/s/a"]),
                ("/subscriptions?clientid=nobody", []),
                ("/nodes/here/subscriptions?_match_topic=s/%23&qos=1", ["s/+/b", "s/a"]),
                ("/routes/s%2F%2B%2Fb", ["s/+/b"]), ("/routes/none", [])):
            self.assertEqual(topics, self.api.column(target, "topic"), target)
        self.assertIn({"topic": "s/+/b", "node": "here"}, self.api.get("/routes")["data"])
        self.assertEqual(OK, self.api.post("/mqtt/unsubscribe", {**me, "topic": "s/a"}))
        self.assertEqual([0, 0, 112, 115], self.api.codes("/mqtt/unsubscribe_batch", [
            {**me, "topic": "$share/g/s/a"}, {**me, "topic": "never"},
            {"clientid": "nobody", "topic": "s"}, me]))
        self.assertEqual(["s/+/b"], self.api.column(path, "topic"))
        self.assert_nothing_more(till, self.api, "s/x/b")

    def test_clients_are_found_filtered_paged_and_kicked(self):
        first = self.connect("atm-1", "atm/1", user="atms", keep_alive=77)
        self.connect("atm-2", user="atms", version=4)
        self.connect("atm-3", clean=False, expiry=600).socket.close()
        eventually(lambda: self.api.column("/clients/atm-3", "connected") == [False])
        [row] = self.api.get("/clients/atm-1")["data"]
        self.assertLessEqual(
            {"clientid": "atm-1", "username": "atms", "connected": True, "node": "here",
             "ip_address": "127.0.0.1", "proto_ver": 5, "keepalive": 77, "inflight": 0,
             "subscriptions_cnt": 1, "mountpoint": "undefined"}.items(), row.items())
        local = calendar.timegm(time.strptime(row["connected_at"], "%Y-%m-%d %H:%M:%S"))
        self.assertAlmostEqual(time.time() + 8 * 3600, local, delta=600)
        self.assertEqual(row.keys(), self.api.get("/clients?clientid=atm-1")["data"][0].keys())
        self.assertEqual(NOTHING, self.api.get("/clients/nobody"))
        self.assertEqual(NOTHING, self.api.get("/clients/username/nobody"))
        atms = "/clients?_like_clientid=atm-&"
        for target, numbers in (
                ("/clients/username/atms", "12"), ("/nodes/here/clients/username/atms", "12"),
                ("/nodes/here/clients/atm-2", "2"), ("/nodes/other/clients/atm-2", ""),
                ("/nodes/here" + atms, "12"), (atms + "unknown=1", "123"),
                (atms + "conn_state=disconnected", "3"), (atms + "proto_ver=4", "2"),
                (atms + "_like_username=tm", "12"), (atms + "proto_name=MQIsdp", ""),
                (atms + "proto_name=MQTT", "12"), (atms + "ip_address=192.0.2.1", ""),
                (atms + "_gte_connected_at=1000000000", "12"),
                (atms + "_lte_connected_at=1000000000", "")):
            self.assertEqual([f"atm-{n}" for n in numbers], self.api.column(target), target)
        pages = [self.api.get(f"/clients?username=atms&_limit=1&_page={n}") for n in (1, 2)]
        self.assertEqual([{"page": n, "limit": 1, "count": 2, "hasnext": n == 1} for n in (1, 2)],
                         [page["meta"] for page in pages])
        self.assertEqual({"atm-1", "atm-2"}, {page["data"][0]["clientid"] for page in pages})
        self.assertEqual(10_000, self.api.get("/clients/")["meta"]["limit"])
        for name in ("atm-1", "atm-3", "nobody"):
            self.assertEqual(OK, self.api.delete(f"/clients/{name}", 200))
        self.assertGreaterEqual(disconnect_reason(first), 0x80)
        eventually(lambda: self.api.column(atms) == ["atm-2"])
        [entry] = [x for x in self.current.get("/audit?kind=change&limit=1000")["data"]
                   if x["path"] == "/clients/atm-1"]
        self.assertEqual(("key tests", "DELETE", "127.0.0.1"),
                         (entry["who"], entry["method"], entry["from"]))

    def test_a_large_page_is_complete(self):
        self.connect("wide")
        filters = [f"wide/{n:03}/" + "x" * 1000 for n in range(80)]
        self.current.post("/clients/wide/subscribe/bulk", [{"topic": x} for x in filters])
        self.assertEqual(filters, self.api.column("/subscriptions?clientid=wide", "topic"))

    def test_a_ban_lasts_five_minutes_unless_it_is_renewed(self):
        ban = {"as": "clientid", "who": "thief/1", "reason": "stolen"}
        made = self.api.post("/banned", ban)["data"]
        self.assertAlmostEqual(300, made["until"] - made["at"], delta=60)
        self.assertEqual(0, self.api.post("/banned", {**ban, "until": 4_000_000_000})["code"])
        self.assertEqual(108, self.api.post("/banned", {**ban, "until": 1})["code"])
        self.assertEqual([4_000_000_000], self.api.column("/banned", "until"))
        self.connect("thief/1", code=0x8A)
        for _ in range(2):
            self.assertEqual(OK, self.api.delete("/banned/clientid/thief%2F1", 200))
        self.connect("thief/1")

    def test_nodes_and_their_counters_have_the_old_form(self):
        self.connect("counted")
        for node in (self.api.get("/nodes")["data"][0], self.api.get("/nodes/here")["data"]):
            self.assertEqual(("here", "Running"), (node["node"], node["node_status"]))
            self.assertRegex(node["uptime"], r"^(\d+ minutes, )?\d+ seconds$")
            self.assertRegex(node["load1"], r"^\d+\.\d\d$")
            self.assertRegex(node["memory_total"], r"^\d+\.\d\d[MG]$")
        self.assertEqual(["Troupe"], self.api.column("/brokers", "sysdescr"))
        self.assertEqual(node["version"], self.api.get("/brokers/here")["data"]["version"])
        for part, name in (("stats", "channels.count"), ("metrics", "client.connected")):
            [row] = self.api.get(f"/{part}")["data"]
            self.assertEqual({"node", part}, row.keys())
            self.assertIn(name, row[part])
            eventually(lambda: self.api.get(f"/nodes/here/{part}")["data"][name] > 0)
        self.assertIn("session.takeovered", row["metrics"])
        self.assertEqual(102, self.api.get("/nodes/other")["code"])

    def test_bad_input_gets_a_code_and_a_reason(self):
        for path, body, status, code, words in (
                ("/mqtt/publish", b"{", 400, 108, "not valid JSON"),
                ("/mqtt/publish", b"[" * 1000, 400, 108, "not valid JSON"),
                ("/mqtt/publish", b'{"topic":"a",}', 400, 108, "at byte 13"),
                ("/mqtt/publish", {"topic": "a", "paylod": "x"}, 200, 108, '"paylod"'),
                ("/mqtt/publish", [], 200, 108, "an object"),
                ("/mqtt/publish_batch", {}, 200, 108, "an array"),
                ("/mqtt/publish", {}, 200, 115, "missing"),
                ("/mqtt/publish", {"topic": "a/#"}, 200, 115, "a/#"),
                ("/mqtt/publish", {"topic": "$delayed/x/t"}, 200, 115, "topic"),
                ("/mqtt/publish", {"topics": ["a"]}, 200, 108, "commas"),
                ("/mqtt/publish", {"topic": "a", "qos": 3}, 200, 108, "qos"),
                ("/mqtt/publish", {"topic": "a", "clientid": 1}, 200, 108, "clientid"),
                ("/mqtt/publish", {"topic": "a", "properties": {"x": 1}}, 200, 108, "properties.x"),
                ("/mqtt/publish", {"topic": "a", "user_properties": 1}, 200, 108, "an object"),
                ("/mqtt/publish", {"topic": "a", "payload": 1234, "encoding": "base64"},
                 200, 108, "a string"),
                ("/mqtt/publish", {"topics": "a," * 10_001}, 200, 108, "10000"),
                ("/mqtt/publish", {"topics": "a," * 9000, "payload": "x" * 2000},
                 200, 108, "16 MB"),
                ("/mqtt/subscribe_batch", [{}] * 1001, 200, 108, "1000"),
                ("/mqtt/subscribe", {"clientid": "", "topic": "a"}, 200, 108, "clientid"),
                ("/mqtt/subscribe", {"clientid": "x" * 9000, "topic": "a"}, 200, 108, "clientid"),
                ("/mqtt/subscribe", {"clientid": "a/../b?c", "topic": "a"}, 200, 112, "a/../b?c"),
                ("/banned", {"who": "x"}, 200, 107, "as and who"),
                ("/banned", {"as": "color", "who": "x"}, 200, 108, "clientid"),
                ("/clients?_limit=0", None, 200, 108, "_limit"),
                ("/clients?_page=x", None, 200, 108, "_page"),
                ("/clients?proto_ver=x", None, 200, 108, "proto_ver"),
                ("/clients?_gte_mqueue_len=5", None, 200, 108, "_gte_mqueue_len"),
                ("/clients/%zz", None, 400, 108, "percent-encoded"),
                ("/clients?username=%ff", None, 400, 108, "percent-encoded")):
            with self.subTest(path=path, words=words):
                answer = self.api.expect(status, "GET" if body is None else "POST", path, body)
                self.assertEqual(code, answer["code"], answer)
                self.assertIn(words, answer["message"])

    def test_a_route_that_troupe_lacks_names_one_that_it_has(self):
        paths = self.current.get("/openapi.json")["paths"]
        for path in ("/acl-cache", "/clients/c/acl_cache", "/actions", "/apps",
                     "/nodes/here/alarms/activated", "/auth",
                     "/change_pwd/u", "/data/export", "/listeners", "/modules",
                     "/nodes/here/plugins", "/clients/c/quota", "/clients/c/ratelimit",
                     "/resource_status/r", "/resource_types", "/resources/r", "/rule_events",
                     "/rules/r", "/sasl", "/slow_subscriptions", "/trace", "/users", "/other"):
            answer = self.api.get(path, 404)
            self.assertEqual(102, answer["code"])
            named = re.search(r"/api/v5([^ ,]+)", answer["message"])[1]
            self.assertIn(named.replace("password_based:built_in_database", "{id}"), paths)
            self.assertEqual(path == "/other", named == "/openapi.json", path)
        self.api.delete("/clients/", 404)

    def routes(self):
        """@returns the method, a path and a harmless body for each route"""
        rows = self.api.get("")["data"]
        return [(row["method"], re.sub(r"{\w+}", "absent", row["path"]),
                 None if row["method"] != "POST" else [] if "_batch" in row["path"] else {})
                for row in rows]

    def test_the_manual_lists_every_route(self):
        for row in self.api.get("/")["data"]:
            self.assertIn(f"`{row['method']} {row['path']}`", MANUAL.read_text())

    def test_each_role_and_scope_has_only_its_routes(self):
        for name, options, allowed in (
                ("viewer", ("--role", "viewer"), "GET "),
                ("publisher", ("--role", "publisher"), "POST /mqtt/publish|GET /$"),
                ("consumer", ("--role", "consumer"), "GET /$"),
                ("monitor", ("--scopes", "monitoring"),
                 "GET /(stats|metrics|emqx_prometheus|monitor/.*|)$")):
            _, api = self.with_key(name, *options)
            for method, path, body in self.routes():
                status, answer, _ = api.ask(method, path, body)
                self.assertEqual(200 if re.match(allowed, f"{method} {path}") else 403, status,
                                 (name, method, path, answer))
        eventually(lambda: any(
            (x["who"], x["path"][:8]) == ("key viewer", "/api/v4/")
            for x in self.current.get("/audit?kind=forbidden&limit=1000")["data"]))

    def test_strangers_and_other_sites_reach_no_route(self):
        stranger = self.enterContext(OldApi(self.broker))
        wrong = "Basic " + base64.b64encode(b"admin:public").decode()
        for method, path, body in self.routes():
            for headers in ({}, {"Authorization": wrong}):
                status, _, sent = stranger.ask(method, path, body, headers)
                self.assertEqual((401, "Basic"), (status, sent["WWW-Authenticate"][:5]), path)
            self.assertEqual(
                403, self.api.ask(method, path, body, {"Origin": "https://other.example"})[0])

    def test_a_bound_key_publishes_only_to_its_topics(self):
        reader = self.connect("bound-reader", "bound/#")
        _, api = self.with_key("bound", "--role", "publisher", "--topics", "bound/a")
        for body in ({"topic": "bound/b"}, {"topic": "bound/a,bound/b"},
                     {"topics": "bound/a,$delayed/1/bound/b"}):
            self.assertEqual(102, api.post("/mqtt/publish", body, 403)["code"])
            api.post("/mqtt/publish_batch", [{"topic": "bound/a"}, body], 403)
        api.post("/mqtt/publish?topic=bound/b", {"topic": "bound/a"}, 403)
        self.assert_nothing_more(reader, api, "bound/a")

    def test_a_tenant_sees_and_reaches_only_its_own(self):
        with log_in(self.broker) as root:
            for name in ("own", "rival"):
                root.post(f"/mt/ns/{name}", status=204)
        _, api = self.with_key("own-key", "--role", "ns:own::administrator")
        own, rival = (
            self.connect(f"{x}-1", "t", user="shared", port=self.broker.port_of(f"tcp:{x}"))
            for x in ("own", "rival"))
        office = self.connect("office-1", "t", user="shared")
        for prefix in ("", "/nodes/here"):
            for path in ("/clients", "/clients?namespace=rival", "/clients/username/shared",
                         "/clients/own-1", "/subscriptions", "/subscriptions?_match_topic=%23",
                         "/subscriptions?topic=t", "/subscriptions/own-1"):
                self.assertEqual(["own-1"], api.column(prefix + path), path)
            for other in ("rival-1", "office-1"):
                for path in ("/clients/", "/clients?clientid=", "/subscriptions/",
                             "/subscriptions?clientid="):
                    self.assertEqual([], api.column(prefix + path + other), path)
        self.assertEqual(1, api.get("/clients")["meta"]["count"])
        for path in ("/routes", "/routes/t", "/subscriptions"):
            self.assertEqual(["t"], api.column(path, "topic"))
        self.assertEqual(NOTHING, api.get("/routes/rival%2Ft"))
        for other in ("rival-1", "office-1"):
            for path in ("/mqtt/subscribe", "/mqtt/unsubscribe"):
                item = {"clientid": other, "topic": "t"}
                self.assertEqual(112, api.post(path, item)["code"])
                self.assertEqual([112], api.codes(path + "_batch", [item]))
            self.assertEqual(OK, api.delete(f"/clients/{other}", 200))
        for method, path, body in self.routes():
            is_open = re.search("^/$|mqtt|clients|subscriptions|routes|^/auth_", path)
            self.assertEqual(200 if is_open else 403, api.ask(method, path, body)[0], path)
        self.assertEqual(OK, api.post("/mqtt/publish", {"topics": "t,rival/t", "payload": "own"}))
        self.assertEqual([0], api.codes("/mqtt/publish_batch", [{"topic": "t", "payload": "own"}]))
        self.assertEqual([("t", b"own")] * 2, own.take(2))
        self.assert_nothing_more(office, self.api, "t")
        self.api.post("/mqtt/publish", {"topic": "rival/t", "payload": "the end"})
        self.assertEqual([("t", b"the end")], rival.take(1))


class OwnBrokers(Case):
    def test_an_old_app_answers_the_challenge_and_shares_its_rate_limit(self):
        apps = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "apps.txt"
        apps.write_text("819e5db182cf:public\n")
        self.broker = self.enterContext(Broker(
            f"api_key.bootstrap_file={apps}", "api_key.rate_limit=5/10h",
            "http.client_list_rate_limit=1/10h", http=True))
        url = f"http://127.0.0.1:{self.broker.http_port}/api/v4"
        passwords = urllib.request.HTTPPasswordMgrWithDefaultRealm()
        passwords.add_password(None, url, "819e5db182cf", "public")
        program = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                              urllib.request.HTTPBasicAuthHandler(passwords))
        with program.open(url + "/mqtt/publish", b'{"topics":"a,b"}', PATIENCE) as answer:
            self.assertEqual(OK, json.load(answer))
        current = self.enterContext(Api(self.broker, "819e5db182cf:public"))
        api = self.enterContext(OldApi(self.broker, current))
        current.get("/clients")
        self.assertIn("client_list_rate_limit", api.get("/clients", 429)["message"])
        status, answer, headers = api.ask(
            "POST", "/mqtt/subscribe_batch", [{"clientid": "nobody", "topic": "t"}] * 4)
        self.assertEqual((429, [112, 112, 102, 102]), (status, [x["code"] for x in answer["data"]]))
        self.assertGreater(int(headers["Retry-After"]), 0)
        self.assertIn("api_key.rate_limit", api.get("/nodes", 429)["message"])
        current.get("/nodes", 429)

    def test_the_setting_switches_it_off_and_on(self):
        self.broker = self.enterContext(ConfiguredBroker("[http]\napi_v4 = false\n", http=True))
        api = self.enterContext(OldApi(self.broker))
        self.assertIn("http.api_v4", api.get("/nodes", 404)["message"])
        self.broker.reload("")
        self.assertEqual(0, api.get("/nodes")["code"])  # Without any key, local programs may read.
        self.assertEqual(401, api.ask("GET", "/nodes", headers={"X-Forwarded-For": "192.0.2.1"})[0])
        api.post("/mqtt/publish", {"topic": "t"}, 401)
        current, api = self.with_key("all")
        self.broker.reload("[http]\napi_v4 = false\n")
        api.post("/mqtt/publish", {"topic": "t"}, 404)
        current.get("/nodes")


class Cost(Case):
    def test_a_filter_costs_the_same_however_many_the_client_has(self):
        self.broker = self.enterContext(Broker("node.reactors=1", http=True))
        _, api = self.with_key("all")
        reactor = threads_of(self.broker.pid)["reactor-0"]
        cpu_time = pathlib.Path(f"/proc/{self.broker.pid}/task/{reactor}/schedstat")
        client = self.connect("many")
        items = [{"clientid": "many", "topic": f"new/{i}"} for i in range(500)]

        def cost():
            before = int(cpu_time.read_text().split()[0])
            for path in ("/mqtt/subscribe_batch", "/mqtt/unsubscribe_batch"):
                self.assertEqual([0] * len(items), api.codes(path, items))
            return int(cpu_time.read_text().split()[0]) - before

        alone = cost()
        client.send(0x82, b"\0\1\0" + b"".join(string(f"old/{i}") + b"\0" for i in range(30_000)))
        self.assertEqual({0}, set(client.expect(SUBACK)[3:]))
        self.assertLess(cost(), 4 * alone)


@long_tier
class WithEdgeNodes(Case):
    def test_any_node_answers_for_the_whole_cluster(self):
        cluster = self.enterContext(Cluster("shards.count=4", edges=1, http=True))
        first, edge = cluster.nodes[0], cluster.nodes[-1]
        key = administrator(first)
        for asked, holder in ((edge, first), (first, edge)):
            current = self.enterContext(Api(asked, key))
            eventually(lambda: current.ask("GET", "/nodes")[0] == 200)
            api = self.enterContext(OldApi(asked, current))
            name = f"on-{holder.name}"
            client = self.connect(name, port=holder.port, user=name)
            self.assertEqual(OK, api.post("/mqtt/subscribe", {"clientid": name, "topic": name}))
            self.assert_nothing_more(client, api, name)
            for path in (f"/clients/{name}", f"/clients/username/{name}", f"/subscriptions/{name}",
                         f"/nodes/{holder.name}/clients?clientid={name}"):
                eventually(lambda: api.column(path, "node") == [holder.name], path)
            self.assertEqual(NOTHING, api.get(f"/nodes/{asked.name}/clients/{name}"))
            eventually(lambda: api.column("/stats", "node") == [x.name for x in cluster.nodes])
            self.assertEqual(OK, api.delete(f"/clients/{name}", 200))
            self.assertGreaterEqual(disconnect_reason(client), 0x80)
        edge.kill()
        eventually(lambda: api.column("/nodes", "node_status") == ["Running"] * 3 + ["Stopped"])
        self.assertEqual(edge.name, api.ask("GET", "/stats")[2]["Troupe-Missing-Nodes"])


if __name__ == "__main__":
    unittest.main()

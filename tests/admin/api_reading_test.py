"""What programs written for EMQX look at and do over HTTP."""

import datetime
import http.client
import io
import json
import os
import resource
import time
import unittest
import urllib.parse
import zipfile

from tests.support.api import Api, administrator
from tests.support.api_access import response_of
from tests.support.broker import SIXTEEN_SHARDS, Broker
from tests.support.client import Client
from tests.support.openapi import differences
from tests.support.waiting import wait_until


class Reading(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Broker("log.rate_limit=infinity", SIXTEEN_SHARDS, http=True)
        cls.api = Api(cls.broker, administrator(cls.broker))
        cls.document = cls.api.get("/openapi.json")

    @classmethod
    def tearDownClass(cls):
        cls.api.connection.close()
        cls.broker.close()

    def get(self, path, status=200, template=None):
        """Likewise, and compares the answer with the document."""
        answer = self.api.get(path, status)
        name = template or path.split("?")[0]
        self.assertEqual([], differences(self.document, f"GET {name}", answer, status))
        return answer

    def bytes_of(self, path):
        self.api.connection.request("GET", "/api/v5" + path,
                                    headers=self.api.headers)
        answer = self.api.connection.getresponse()
        self.assertEqual(200, answer.status)
        return answer.read()

    def clients(self, *names, **more):
        made = []
        for name in names:
            made.append(Client(self.broker.port).connect(name, **more))
            self.addCleanup(made[-1].socket.close)
        return made

    def tearDown(self):
        def names():  # those of the program itself have subscriptions
            return {x["clientid"] for path in ("/clients", "/subscriptions")
                    for x in self.api.get(path + "?limit=10000")["data"]}
        for x in names():
            self.api.ask("DELETE", "/clients/" + x.replace("/", "%2F"))
        wait_until(lambda: not names(), "clients do not go")

    def test_kinds_checks_and_back_ends_are_as_the_document_says(self):
        for name, more in (("plain", {}), ("enrolling", {"enroll": True, "missing_after": "1h"})):
            self.api.post("/device_kinds", {"name": name, **more}, 201)
            self.addCleanup(self.api.delete, f"/device_kinds/{name}")
        self.assertEqual(2, len(self.get("/device_kinds")["data"]))
        checked = self.api.post("/rule_check", {"sql": 'SELECT * FROM "t/#"'})
        self.assertEqual([], differences(self.document, "POST /rule_check", checked))
        self.get("/authentication/password_based:built_in_database/status",
                 template="/authentication/{id}/status")

    def test_pages_of_clients(self):
        self.clients(*(f"c-{i}" for i in range(25)), user="fleet")
        self.clients("other")
        seen = []
        for page in (1, 2, 3):
            got = self.get(f"/clients?page={page}&limit=10")
            self.assertEqual((page, 10, 26, page < 3),
                             tuple(got["meta"][x] for x in
                                   ("page", "limit", "count", "hasnext")))
            seen += [x["clientid"] for x in got["data"]]
        self.assertEqual(26, len(set(seen)))
        like = self.get("/clients?like_clientid=c-1&limit=5")
        self.assertEqual(5, len(like["data"]))
        self.assertNotIn("count", like["meta"])
        self.assertTrue(like["meta"]["hasnext"])
        two = self.get("/clients?clientid=c-3&clientid=other&clientid=no")
        self.assertEqual({"c-3", "other"},
                         {x["clientid"] for x in two["data"]})
        self.assertEqual(25, self.get("/clients?username=fleet")
                         ["meta"]["count"])
        self.assertEqual([{"clientid": "c-3"}], self.api.get(
            "/clients?clientid=c-3&fields=clientid")["data"])
        self.assertEqual([], self.get("/clients?ip_address=192.0.2.1")["data"])
        self.assertEqual([], self.get("/clients?proto_ver=4")["data"])
        self.assertEqual(26, self.get("/clients?gte_connected_at="
                                      "2020-01-01T00:00:00Z")["meta"]["count"])

    def test_sessions_that_are_away(self):
        away, = self.clients("away/1", clean=False, expiry=600)
        away.subscribe("t/#", options=1)
        away.socket.close()
        wait_until(lambda: not self.api.get("/clients/away%2F1")["connected"],
                   "it does not go")
        self.clients("here")
        both = self.get("/clients")
        self.assertEqual(["here", "away/1"],
                         [x["clientid"] for x in both["data"]])
        self.assertEqual(2, both["meta"]["count"])
        gone = self.get("/clients?conn_state=disconnected")
        self.assertEqual(["away/1"], [x["clientid"] for x in gone["data"]])
        row, = self.get("/clients/away%2F1/subscriptions",
                        template="/clients/{clientid}/subscriptions")
        self.assertEqual(("t/#", 1, True),
                         (row["topic"], row["qos"], row["durable"]))
        for i in range(12):  # topics of several shards, at times that differ
            self.api.post("/publish", {"topic": f"t/{i}", "payload": str(i),
                                       "qos": 1})
            time.sleep(0.003)
        waiting = self.get(
            "/clients/away%2F1/mqueue_messages?payload=plain&position=2&limit=9",
            template="/clients/{clientid}/mqueue_messages")
        self.assertEqual(list(range(2, 11)),
                         [int(x["payload"]) for x in waiting["data"]])
        self.assertAlmostEqual(time.time(),
                               waiting["data"][0]["publish_at"] / 1e3, delta=120)
        back, = self.clients("away/1", clean=False, expiry=600)
        self.assertEqual(12, len(set(back.take(12))))  # looking takes none
        self.api.delete("/clients/away%2F1")
        self.api.get("/clients/away%2F1", 404)

    def test_sessions_that_are_away_are_filtered_and_counted(self):
        for x in (*self.clients("a", "b", "c", user="fleet", clean=False, expiry=6000),
                  *self.clients("d", user="other", clean=False, expiry=6000)):
            x.socket.close()
        wait_until(lambda: len(self.get("/clients?conn_state=disconnected")["data"]) == 4,
                   "they do not go")
        for query in ("clientid=a&clientid=b&clientid=c&clientid=a", "username=fleet"):
            got = self.get(f"/clients?{query}&limit=1")
            self.assertEqual((3, True), (got["meta"]["count"], got["meta"]["hasnext"]))
        self.assertEqual([], self.get("/clients?clientid=a&username=other")["data"])
        row, = self.get("/clients?like_username=oth")["data"]
        self.assertEqual(("d", "other"), (row["clientid"], row["username"]))
        left = datetime.datetime.fromisoformat(row["disconnected_at"])
        self.assertAlmostEqual(time.time(), left.timestamp(), delta=120)

    def test_a_loop_over_pages_of_clients_is_refused_beyond_the_rate_limit(self):
        with Broker("http.client_list_rate_limit=3/1h", http=True) as broker, \
                Api(broker, administrator(broker, "loop")) as loop, \
                Api(broker, administrator(broker, "other")) as other:
            for page in (1, 1, 2):
                loop.get(f"/clients?page={page}")
            began = time.monotonic()
            status, answer, headers = loop.ask("GET", "/clients")
            self.assertGreaterEqual(time.monotonic() - began, 0.1)
            self.assertEqual((429, "TOO_MANY_REQUESTS"), (status, answer["code"]))
            self.assertIn("http.client_list_rate_limit", answer["message"])
            self.assertIn(int(headers["Retry-After"]), range(1_000, 1_201))
            loop.get("/clients?clientid=a")
            loop.get("/subscriptions")
            other.get("/clients")
            paths = other.get("/openapi.json")["paths"]
            self.assertIn("429", paths["/clients"]["get"]["responses"])

    def test_the_monitor_takes_a_sample_every_ten_seconds(self):
        samples = wait_until(lambda: self.api.get("/monitor?latest=60"), "no sample", 15)
        self.assertEqual(0, samples[0]["time_stamp"] % 10_000)

    def test_a_script_gets_many_pages_of_clients_by_default(self):
        for page in range(1, 501):
            self.api.get(f"/clients?page={page}")

    def test_a_row_has_nothing_of_the_one_before(self):
        users = {"first": "a long name of a user", "2": None, "third": "u"}
        for name, user in users.items():
            self.clients(name, user=user)
        self.assertEqual(users, {x["clientid"]: x["username"]
                                 for x in self.get("/clients")["data"]})

    def test_a_client_is_shown_and_kicked(self):
        client, = self.clients("c:1")
        shown = self.get("/clients/c%3A1", template="/clients/{clientid}")
        self.assertEqual(("c:1", "127.0.0.1", True),
                         (shown["clientid"], shown["ip_address"],
                          shown["connected"]))
        self.assertEqual("c:1", self.api.get("/clients/c:1")["clientid"])
        self.api.delete("/clients/c%3A1")
        self.assertEqual(14, (client.receive() or [0])[0])
        for path in ("/clients/c%3A1", "/clients/c%3A1/subscriptions"):
            self.assertEqual("CLIENTID_NOT_FOUND",
                             self.api.get(path, 404)["code"])
        self.clients("k1", "k2", "k3")
        self.api.post("/clients/kickout/bulk", ["k1", "k2", "no"], 204)
        self.assertEqual(["k3"], [x["clientid"] for x in
                                  self.api.get("/clients")["data"]])

    def test_subscriptions_and_topics(self):
        one, two = self.clients("one", "two")
        one.subscribe("a/+", options=1)
        two.subscribe("$share/g/a/b")
        all_of_them = self.get("/subscriptions")
        self.assertEqual({"a/+", "$share/g/a/b"},
                         {x["topic"] for x in all_of_them["data"]})
        for query, count in (("match_topic=a/b", 2), ("qos=1", 1),
                             ("clientid=two", 1), ("share_group=g", 1),
                             ("topic=a/%2B", 1), ("clientid=no", 0)):
            self.assertEqual(count, len(self.get("/subscriptions?" + query)
                                        ["data"]), query)
        self.assertEqual(2, self.get("/topics")["meta"]["count"])
        row, = self.get("/topics/a%2F%2B", template="/topics/{topic}")
        self.assertEqual("a/+", row["topic"])
        self.assertEqual("TOPIC_NOT_FOUND",
                         self.api.get("/topics/none", 404)["code"])
        group, = self.get("/groups")["data"]
        self.assertEqual(("g", "a/b", 1),
                         (group["group"], group["topic"], group["consumers"]))

    def test_subscriptions_are_made_and_ended_for_a_client(self):
        client, = self.clients("far")
        made = self.api.post("/clients/far/subscribe",
                             {"topic": "for/it", "qos": 1})
        self.assertEqual(("far", "for/it", 1),
                         (made["clientid"], made["topic"], made["qos"]))
        self.api.post("/publish", {"topic": "for/it", "payload": "x"})
        self.assertEqual([("for/it", b"x")], client.take(1))
        self.api.post("/clients/far/unsubscribe", {"topic": "for/it"}, 204)
        self.api.post("/clients/far/unsubscribe", {"topic": "for/it"}, 400)
        self.api.post("/publish", {"topic": "for/it", "payload": "x"}, 202)
        self.api.post("/clients/far/subscribe/bulk",
                      [{"topic": "a"}, {"topic": "b"}])
        self.assertEqual(2, len(self.api.get("/clients/far/subscriptions")))
        self.api.post("/clients/far/subscribe", {"topic": "a/#/b"}, 400)
        self.assertEqual("CLIENTID_NOT_FOUND", self.api.post(
            "/clients/no/subscribe", {"topic": "a"}, 404)["code"])
        client.ping()  # nothing else was sent to it

    def test_streams_go_on_until_the_program_leaves(self):
        def stream(path):
            made = http.client.HTTPConnection(
                "127.0.0.1", self.broker.http_port, timeout=60)
            self.addCleanup(made.close)
            made.request("GET", "/api/v5" + path, headers=self.api.headers)
            answer = made.getresponse()
            self.assertEqual(200, answer.status)
            return answer
        messages = stream("/messages/stream?topic=seen/%23&qos=1")
        log = stream("/log/stream")
        wait_until(lambda: self.api.get("/topics")["data"], "no subscription")
        for i in range(3):
            self.api.post("/publish", {"topic": f"seen/{i}", "qos": 1,
                                       "payload": "é"})
        for i in range(3):
            line = json.loads(messages.readline())
            self.assertEqual((f"seen/{i}", "w6k="),
                             (line["topic"], line["payload"]))
        self.clients("noisy")
        while "noisy" not in (line := log.readline().decode()):
            pass
        self.assertEqual({"time", "level", "cause", "text"},
                         set(json.loads(line)) & {"time", "level", "cause",
                                                  "text"})
        self.api.get("/messages/stream?topic=a/%23/b", 400)

    def test_a_stream_carries_a_large_message_and_ends_with_its_client(self):
        with Broker(http=True) as broker, Api(broker, administrator(broker)) as api:
            api.post("/publish", {"topic": "large", "payload": "x" * 900_000, "retain": True,
                                  "qos": 1}, 202)
            with response_of(api, "GET", "/messages/stream?topic=large") as stream:
                self.assertEqual(1_200_000, len(json.loads(stream.readline())["payload"]))
                client, = api.get("/clients?like_clientid=%24http%2Fstream")["data"]
                api.delete("/clients/" + urllib.parse.quote(client["clientid"], safe=""))
                self.assertRaises(http.client.IncompleteRead, stream.read)

    def test_a_broker_stops_while_its_log_is_followed(self):
        # glibc then overwrites freed memory, so that its use is a crash.
        with Broker(http=True, env={"MALLOC_PERTURB_": "165"}) as broker:
            follower = http.client.HTTPConnection("127.0.0.1", broker.http_port, timeout=60)
            self.addCleanup(follower.close)
            api = self.enterContext(Api(broker, administrator(broker)))
            follower.request("GET", "/api/v5/log/stream", headers=api.headers)
            self.assertIn("cause", json.loads(follower.getresponse().readline()))
            self.assertEqual(0, broker.end())

    def test_retained_messages(self):
        for i in range(5):
            self.api.post("/publish", {"topic": f"r/{i}", "payload": "x",
                                       "retain": True}, 202)
        page = self.get("/mqtt/retainer/messages?topic=r/%23&limit=3")
        self.assertEqual(3, len(page["data"]))
        self.assertTrue(page["meta"]["hasnext"])
        page = self.get("/mqtt/retainer/messages?topic=r/%23&limit=3&page=2")
        self.assertEqual((2, False), (len(page["data"]),
                                      page["meta"]["hasnext"]))
        shown = self.get("/mqtt/retainer/message/r%2F1",
                         template="/mqtt/retainer/message/{topic}")
        self.assertEqual("eA==", shown["payload"])
        for i in range(5):
            self.api.delete(f"/mqtt/retainer/message/r%2F{i}")
        self.api.delete("/mqtt/retainer/message/r%2F1", 404)
        for i in range(50):
            self.api.post("/publish", {"topic": f"r/{i}", "payload": "x",
                                       "retain": True}, 202)
        self.api.delete("/mqtt/retainer/messages")
        self.assertEqual([], self.get("/mqtt/retainer/messages")["data"])

    def test_settings_are_shown(self):
        shown = self.get("/mqtt/retainer")
        self.assertEqual((True, "256MB"),
                         (shown["enable"], shown["max_payload_size"]))
        self.assertEqual({}, self.get("/configs_changed")["sections"])
        self.assertEqual("tcp", self.get("/listeners_status")[0]["type"])

    def test_who_decides_about_clients(self):
        self.assertEqual("password_based:built_in_database",
                         self.get("/authentication")[0]["id"])
        self.assertEqual(["built_in_database"], [
            x["type"] for x in self.get("/authorization/sources")["sources"]])
        self.clients("a")
        self.api.delete("/authorization/cache")
        self.api.delete("/clients/a/authorization/cache")
        self.assertEqual("CLIENTID_NOT_FOUND", self.api.delete(
            "/clients/no/authorization/cache", 404)["code"])

    def test_metrics_for_prometheus_are_text_or_json(self):
        self.clients("a")
        self.api.connection.request("GET", "/api/v5/prometheus/stats",
                                    headers=self.api.headers)
        answer = self.api.connection.getresponse()
        text = answer.read().decode()
        self.assertTrue(answer.headers["Content-Type"].startswith("text/plain"))
        self.assertTrue("\ntroupe_connections_count 1\n" in text)
        status, numbers, _ = self.api.ask(
            "GET", "/prometheus/stats?mode=node",
            headers={"Accept": "application/json"})
        self.assertEqual((200, 1), (status, numbers["troupe_connections_count"]))
        self.api.get("/prometheus/stats?mode=some", 400)
        auth = self.bytes_of("/prometheus/auth?mode=all_nodes_unaggregated")
        self.assertIn(b'\ntroupe_authentication_failure{node="', auth)
        self.assertNotIn(b"troupe_connections_count", auth)
        self.assertIn(b"\ntroupe_messages_validation_failed 0\n",
                      self.bytes_of("/prometheus/schema_validation"))
        self.assertEqual(b"", self.bytes_of("/prometheus/message_transformation"))

    def test_data_rules_answer_as_the_document_says(self):
        other = self.enterContext(Broker())
        named = {"type": "mqtt", "name": "m"}
        user = {**named, "connector": "m", "parameters": {"topic": "t"}}
        for kind, name, body in (
                ("/connectors", "mqtt:m", {**named, "server": f"127.0.0.1:{other.port}"}),
                ("/actions", "mqtt:m", user), ("/sources", "mqtt:m", user),
                ("/rules", "r", {"id": "r", "sql": 'SELECT * FROM "ruled"',
                                 "actions": ["mqtt:m", {"function": "console"}]})):
            self.api.post(kind, body, 201)
            self.addCleanup(self.api.delete, f"{kind}/{name}")
            for path, calls in self.document["paths"].items():
                if path.startswith(kind[:-1]) and "get" in calls:
                    self.get(path.replace("{id}", name), template=path)
        page = self.bytes_of("/prometheus/data_integration")
        self.assertIn(b"\ntroupe_rule_matched{", page)
        self.assertNotIn(b"troupe_connections_count", page)

    def test_schemas_answer_as_the_document_says(self):
        self.api.post("/schema_registry", {"name": "s", "type": "json", "source": "{}"}, 201)
        self.addCleanup(self.api.delete, "/schema_registry/s")
        self.assertEqual([self.get("/schema_registry/s", template="/schema_registry/{id}")],
                         self.get("/schema_registry"))
        self.assertEqual({}, self.get("/schema_registry_external"))

    def test_balancers_ask_without_a_key(self):
        with Api(self.broker) as anybody:
            anybody.get("/load_rebalance/availability_check")

    def test_deleting_a_group_that_is_not_declared_fails(self):
        self.api.post("/groups/h", {"topic": "w/#"}, 204)
        self.api.delete("/groups/typo?topic=w/%23", 404)
        self.assertIn("%23", self.api.delete("/groups/h?topic=w/", 404)["message"])
        self.api.delete("/groups/h?topic=w/%23")
        self.api.delete("/groups/h?topic=w/%23", 404)

    def test_parts_of_the_program_are_no_clients(self):
        """Such as who takes messages for programs without an MQTT client."""
        self.clients("a")
        self.api.post("/groups/g/fetch", {"topic": "t"})
        self.addCleanup(self.broker.ctl, "groups", "delete", "g", "t")
        wait_until(lambda: self.get("/subscriptions?share_group=g")["data"],
                   "nobody consumes")
        row, = self.get("/subscriptions?share_group=g")["data"]
        clients = self.get("/clients")
        self.assertEqual((["a"], 1), ([x["clientid"] for x in clients["data"]],
                                      clients["meta"]["count"]))
        self.assertEqual(1, len(self.broker.ask("clients", "list")))
        self.assertEqual(1, self.get("/sessions_count"))
        self.assertEqual(1, self.get("/monitor_current")["live_connections"])
        name = row["clientid"].replace("/", "%2F")
        self.assertTrue(self.api.get("/clients/" + name)["connected"])

    def test_bans(self):
        made = self.api.post("/banned", {"as": "clientid", "who": "a/b",
                                         "reason": "<b>", "until": 4102444800})
        self.assertEqual("2100-01-01T00:00:00Z", made["until"])
        self.assertEqual("ALREADY_EXISTS", self.api.post(
            "/banned", {"as": "clientid", "who": "a/b"}, 400)["code"])
        self.api.post("/banned", {"as": "peerhost", "who": "192.0.2.1",
                                  "until": "infinity"})
        self.assertEqual(2, self.get("/banned")["meta"]["count"])
        self.assertEqual(1, self.get("/banned?like_clientid=a/")
                         ["meta"]["count"])
        self.api.delete("/banned/clientid/a%2Fb")
        self.api.delete("/banned/clientid/a%2Fb", 404)
        self.api.delete("/banned")
        self.assertEqual([], self.get("/banned")["data"])
        self.api.post("/banned", {"as": "me", "who": "x"}, 400)

    def test_listeners(self):
        row, = self.get("/listeners")
        self.assertEqual(("tcp:default", True),
                         (row["id"], row["status"]["running"]))
        self.api.post("/listeners/tcp:default/stop")
        self.assertFalse(self.get("/listeners/tcp:default",
                                  template="/listeners/{id}")
                         ["status"]["running"])
        self.api.post("/listeners/tcp:default/start")
        self.broker.port = int(self.broker.ask("listeners", "list")[0]
                               ["address"].split(":")[1])
        self.assertEqual("BAD_LISTENER_ID", self.api.post(
            "/listeners/tcp:no/start", None, 404)["code"])

    def test_nodes_and_figures(self):
        self.clients("a")
        node, = self.get("/nodes")
        self.assertEqual(("running", 1), (node["node_status"],
                                          node["live_connections"]))
        self.get(f"/nodes/{node['node']}", template="/nodes/{node}")
        self.api.get("/nodes/no", 404)
        disk = os.statvfs(self.broker.data_dir)
        self.assertEqual(disk.f_blocks * disk.f_frsize, node["disk_total"])
        self.assertTrue(0 < node["disk_free"] <= node["disk_total"], node)
        self.assertEqual([], self.get(f"/nodes/{node['node']}/links",
                                      template="/nodes/{node}/links"))
        self.api.get("/nodes/no/links", 404)
        rates = self.get(f"/monitor_current/nodes/{node['node']}",
                         template="/monitor_current/nodes/{node}")
        self.assertEqual(1, rates["live_connections"])
        self.api.get("/monitor_current/nodes/no", 404)
        metrics, = self.get("/metrics")
        self.assertGreaterEqual(metrics["packets.connect.received"], 1)
        self.assertEqual(1, self.get("/stats?aggregate=true")
                         ["live_connections.count"])
        self.assertEqual(1, self.get("/monitor_current")["live_connections"])
        self.assertEqual(1, self.get("/sessions_count"))
        self.get("/monitor?latest=60")
        self.assertEqual([node["node"]], self.get("/cluster")["nodes"])
        self.assertEqual(node["node"],
                         self.get("/cluster/topology")[0]["core_node"])
        self.assertIn("not in a cluster", self.api.put("/cluster/b@127.0.0.1/invite",
                                                       None, 400)["message"])
        self.api.delete("/clients/a")
        self.assertGreaterEqual(self.get("/stats")[0]["live_connections.max"], 1)
        self.assertEqual([], self.get("/alarms?activated=true")["data"])

    def test_a_trace(self):
        self.api.post("/trace", {"name": "t1", "type": "clientid",
                                 "clientid": "traced"})
        self.api.post("/trace", {"name": "t1", "type": "clientid",
                                 "clientid": "traced"}, 409)
        self.clients("traced")
        got = []
        wait_until(lambda: got.append(self.get("/trace/t1/log",
                                               template="/trace/{name}/log"))
                   or got[-1]["items"], "nothing is traced")
        json.loads(got[-1]["items"].splitlines()[0])
        self.assertEqual("running", self.get("/trace")[0]["status"])
        self.api.put("/trace/t1/stop")
        file, = self.get("/trace/t1/log_detail",
                         template="/trace/{name}/log_detail")
        archive = zipfile.ZipFile(io.BytesIO(self.bytes_of("/trace/t1/download")))
        lines = archive.read(f"{file['node']}-t1.log").decode()
        self.assertTrue(lines.startswith(got[-1]["items"]))
        self.assertGreaterEqual(file["size"], len(got[-1]["items"]))
        self.api.delete("/trace/t1")
        self.api.get("/trace/t1/log_detail", 404)
        for name in ("t2", "t3"):
            self.api.post("/trace", {"name": name, "type": "topic",
                                     "topic": name})
        self.assertEqual(["t2", "t3"], [x["topic"] for x in self.get("/trace")])
        self.api.delete("/trace")
        self.assertEqual([], self.get("/trace"))

    def test_clients_in_trouble(self):
        slow, = self.clients("slow", receive_maximum=1)
        slow.subscribe("busy", options=1)
        self.assertEqual([], self.get("/troubles")["data"])
        self.api.post("/publish/bulk", [
            {"topic": "busy", "payload": "x", "qos": 1}] * 300)
        wait_until(lambda: self.get("/troubles")["data"],
                   "nobody is in trouble")
        waiting = self.get("/clients/slow/mqueue_messages?limit=10&payload="
                           "plain",
                           template="/clients/{clientid}/mqueue_messages")
        self.assertEqual(["x"] * 10, [x["payload"] for x in waiting["data"]])
        self.assertEqual(10, waiting["meta"]["position"])
        sent = self.get("/clients/slow/inflight_messages",
                        template="/clients/{clientid}/inflight_messages")
        self.assertEqual(["eA=="], [x["payload"] for x in sent["data"]])
        row, = self.get("/troubles")["data"]
        self.assertEqual(("slow", "backlog"),
                         (row["clientid"], row["reasons"][0]["kind"]))


class Troubles(unittest.TestCase):
    def setUp(self):
        self.broker = self.enterContext(Broker(
            "log.level=error", "slow_subs.enable=true",
            "slow_subs.threshold=100ms", http=True))
        self.api = self.enterContext(Api(self.broker, administrator(self.broker)))

    def test_a_refused_client_is_listed_until_it_gets_in(self):
        self.api.post("/authentication/password_based:built_in_database/users",
                      {"user_id": "ann", "password": "right"}, 201)
        for _ in range(2):
            with Client(self.broker.port) as client:
                client.connect("till", user="ann", password="wrong", code=0x86)
        row, = self.api.get("/troubles")["data"]
        reason, = row["reasons"]
        self.assertEqual(("till", "ann", "127.0.0.1", "login", 2),
                         (row["clientid"], row["username"], row["ip_address"],
                          reason["kind"], reason["value"]))
        with Client(self.broker.port) as client:
            client.connect("till", user="ann", password="right")
            wait_until(lambda: not self.api.get("/troubles")["data"], "it stays")

    def test_publications_over_http_show_slow_subscribers(self):
        with Client(self.broker.port).connect("late") as client:
            client.subscribe("t", 1)
            self.api.post("/publish", {"topic": "t", "payload": "", "qos": 1})
            time.sleep(0.2)
            client.take(1)
            client.ping()
            row, = self.api.get("/troubles")["data"]
            self.assertEqual("slow", row["reasons"][0]["kind"])


class AlarmsTest(unittest.TestCase):
    def test_they_are_ended_and_forgotten(self):
        def few_files():
            resource.setrlimit(resource.RLIMIT_NOFILE, (400, 400))
        with Broker("alarms.files_high=0.1", http=True,
                    before=few_files) as broker, \
                Api(broker, administrator(broker)) as api:
            wait_until(lambda: api.get("/alarms")["data"], "there is no alarm")
            name = api.get("/alarms")["data"][0]["name"]
            api.post("/alarms/force_deactivate", {"name": "no"}, 404)
            api.post("/alarms/force_deactivate", {"name": name}, 204)
            over = api.get("/alarms?activated=false")["data"]
            self.assertEqual(name, over[0]["name"])
            self.assertIsNotNone(over[0]["deactivate_at"])
            api.delete("/alarms")
            self.assertEqual([], api.get("/alarms?activated=false")["data"])


if __name__ == "__main__":
    unittest.main()

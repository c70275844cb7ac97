"""During a move, /api/v4 reaches the clients and the users of both brokers."""

import re
import unittest
import urllib.parse
import uuid

from tests.support.api import Api, administrator
from tests.support.audit import entries
from tests.support.broker_pair import ApiV4, OtherBroker, linked_broker
from tests.support.client import Client
from tests.support.packets import DISCONNECT
from tests.support.waiting import eventually

BANNED = 0x8A
FAR = "far/7 +#?&%柜员机"
FAR_IN_URL = urllib.parse.quote(FAR, safe="")


class ForwardingCase(unittest.TestCase):
    is_troupe = False

    def setUp(self):
        # With its own short Keep Alive, the link's idle publisher gets a new client ID at each
        # health check, which shifts the pages of a list.
        self.other = self.enterContext(OtherBroker("allow_anonymous=true", "node.name=old",
                                                   "mqtt.server_keepalive=600",
                                                   is_troupe=self.is_troupe))
        self.broker = self.enterContext(
            linked_broker(self.other, "allow_anonymous=true"))
        self.key = administrator(self.broker)
        self.api = self.enterContext(ApiV4(self.broker, self.key))
        self.near = self.enterContext(Client(self.broker.port)).connect("near", user="atm")
        self.far = self.enterContext(Client(self.other.port)).connect(FAR, user="atm")

    def column(self, path, name="clientid", api=None):
        return [row[name] for row in (api or self.api).data(path)]

    def key_with(self, *options):
        made = self.broker.ctl("api-key", "create", "limited", *options)
        self.assertEqual(made.returncode, 0, made.stderr)
        api = self.enterContext(ApiV4(self.broker, made.stdout.strip()))
        eventually(lambda: api.ask("GET", "/")[0] != 401)
        return api


class Clients(ForwardingCase):
    def test_a_lookup_finds_a_client_on_either_broker(self):
        self.far.subscribe("cmd/far", 1)
        self.assertEqual(self.column("/clients/near"), ["near"])
        self.assertEqual(self.column("/clients/" + FAR_IN_URL), [FAR])
        self.assertEqual(self.column("/clients?clientid=" + FAR_IN_URL), [FAR])
        self.assertEqual(self.column("/clients/nobody"), [])
        self.assertEqual(self.column("/clients/username/atm"), ["near", FAR])
        self.assertEqual(self.column("/subscriptions/" + FAR_IN_URL, "topic"), ["cmd/far"])

    def test_a_kick_ends_the_sessions_on_both_brokers(self):
        twin = self.enterContext(Client(self.other.port)).connect("near")
        for name, client in (("near", self.near), (FAR_IN_URL, self.far)):
            self.assertEqual(self.api.delete("/clients/" + name, 200), {"code": 0})
            self.assertEqual((client.receive() or [DISCONNECT])[0], DISCONNECT)
        self.assertEqual((twin.receive() or [DISCONNECT])[0], DISCONNECT)
        with Api(self.broker, self.key) as api:
            eventually(lambda: [x for x in entries(api)
                                if "/api/v4/clients/far" in str(x)])

    def test_subscriptions_are_made_and_removed_on_the_broker_of_the_client(self):
        self.assertEqual(self.api.post("/mqtt/subscribe", {"clientid": FAR, "topic": "a"}),
                         {"code": 0})
        items = [{"clientid": name, "topic": "b"} for name in ("nobody", "near", FAR)] + [7]
        rows = self.api.post("/mqtt/subscribe_batch", items)["data"]
        self.assertEqual([row["code"] for row in rows], [112, 0, 0, 108])
        topics = "/subscriptions/" + FAR_IN_URL
        eventually(lambda: sorted(self.column(topics, "topic")) == ["a", "b"])
        self.api.post("/mqtt/unsubscribe", {"clientid": FAR, "topic": "a"})
        self.api.post("/mqtt/unsubscribe_batch", items)
        eventually(lambda: self.column(topics) == [])

    def test_the_key_of_a_tenant_never_reaches_the_other_broker(self):
        with Api(self.broker, self.key) as head_office:
            head_office.post("/mt/ns/north", status=204)
        api = self.key_with("--role", "ns:north::administrator")
        self.assertEqual(self.column("/clients/" + FAR_IN_URL, api=api), [])
        self.assertEqual(self.column("/clients/username/atm", api=api), [])
        self.assertEqual(api.post("/mqtt/subscribe", {"clientid": FAR, "topic": "#"})["code"], 112)
        api.delete("/clients/" + FAR_IN_URL, 200)
        self.far.ping()

    def test_a_viewer_looks_up_but_does_not_kick(self):
        api = self.key_with("--role", "viewer")
        self.assertEqual(self.column("/clients/" + FAR_IN_URL, api=api), [FAR])
        api.delete("/clients/" + FAR_IN_URL, 403)
        self.far.ping()


class Lists(ForwardingCase):
    def pages(self, path, limit):
        """Reads a list page by page. @returns its rows, and the count of the first page."""
        rows, metas = [], []
        while not metas or metas[-1]["hasnext"]:
            self.assertEqual(len(rows), len(metas) * limit)
            page = self.api.get(f"{path}_limit={limit}&_page={len(metas) + 1}")
            self.assertTrue(page["data"], page)
            rows += page["data"]
            metas.append(page["meta"])
        self.assertEqual(self.api.data(f"{path}_limit={limit}&_page={len(metas) + 1}"), [])
        return rows, metas[0]["count"]

    def test_pages_of_any_size_have_the_rows_of_both_brokers_once(self):
        names = [f"till-{i}" for i in range(11)]
        for i, name in enumerate(names):
            port = self.broker.port if i < 4 else self.other.port
            self.enterContext(Client(port)).connect(name).subscribe(f"tills/{name}", 1)
        with self.other.api() as there:
            eventually(lambda: len(there.data("/clients?_like_clientid=till-")) == 7)
            # The link's publisher connects independently of its source.
            eventually(lambda: len(there.data("/clients?_like_clientid=troupe-move-")) >= 2)
        for limit in (1, 2, 3, 4, 5, 11, 100):
            for path, key in (("/clients?", "clientid"), ("/subscriptions?", "clientid"),
                              ("/clients?_like_clientid=till-&", "clientid"),
                              ("/subscriptions?_match_topic=tills/%23&", "clientid"),
                              ("/routes?", "topic")):
                rows, count = self.pages(path, limit)
                self.assertIn(count, (-1, len(rows)), path)
                found = [x[key].removeprefix("tills/") for x in rows
                         if "till-" in x[key] or path.endswith("&")]
                self.assertEqual(sorted(found), sorted(names), (path, limit))
        self.assertEqual(self.column("/routes/tills%2Ftill-9", "topic"), ["tills/till-9"])

    def test_nodes_and_their_counters_are_those_of_both_brokers(self):
        with self.other.api() as there:
            others = sorted(self.column("/nodes", "node", there))
        near, far = self.column("/clients/username/atm", "node")
        for path in ("/nodes", "/brokers", "/stats", "/metrics"):
            first, *rest = self.column(path, "node")
            self.assertEqual((first, sorted(rest)), (near, others))
        self.assertEqual(self.api.data("/nodes/" + far)["node_status"], "Running")
        self.assertIn("connections.count", self.api.data(f"/nodes/{far}/stats"))
        for node, found in ((near, ["near"]), (far, [FAR])):
            self.assertEqual(self.column(f"/nodes/{node}/clients?username=atm"), found)
            self.assertEqual(self.column(f"/nodes/{node}/clients/username/atm"), found)
        self.assertEqual(self.column(f"/nodes/{far}/clients/{FAR_IN_URL}"), [FAR])
        self.assertEqual(self.column(f"/nodes/{far}/clients/near"), [])
        self.assertEqual(self.column(f"/nodes/{near}/clients/{FAR_IN_URL}"), [])
        self.assertEqual(self.api.get("/nodes/nowhere")["code"], 102)

    def test_a_ban_holds_on_both_brokers_and_is_listed_once(self):
        names = [f"stolen-{uuid.uuid4().hex}" for _ in range(3)]
        for name in names[:2]:
            self.assertEqual(self.api.post("/banned", {"as": "clientid", "who": name})["code"], 0)
        with self.other.api() as there:
            there.post("/banned", {"as": "clientid", "who": names[2], "reason": "only there"})
        for port in (self.broker.port, self.other.port):
            self.enterContext(Client(port)).connect(names[0], code=BANNED)
        rows, count = self.pages("/banned?", 2)
        self.assertEqual((sorted(x["who"] for x in rows), count), (sorted(names), 3))
        for name in names:
            self.assertEqual(self.api.delete("/banned/clientid/" + name, 200), {"code": 0})
            for port in (self.broker.port, self.other.port):
                self.enterContext(Client(port)).connect(name)


class Accounts(ForwardingCase):
    def setUp(self):
        super().setUp()
        self.there = self.enterContext(self.other.api())
        self.name = "atm-" + uuid.uuid4().hex

    def on_both(self, path):
        return [api.data(path) for api in (self.api, self.there)]

    def test_a_user_is_created_changed_and_deleted_on_both_brokers(self):
        for kind in ("username", "clientid"):
            user, path = {kind: self.name, "password": "first"}, f"/auth_{kind}/{self.name}"
            self.assertEqual(self.api.post("/auth_" + kind, user), {"code": 0})
            self.assertEqual([x[kind] for x in self.on_both(path)], [self.name] * 2)
            self.assertEqual(self.api.post("/auth_" + kind, user), {"message": "existed"})
            self.assertEqual(self.api.post("/auth_" + kind, {kind: "x"}), {"message": "password"})
            self.assertEqual(self.api.put(path, {"password": "second"}), {"code": 0})
            with Client(self.other.port) as device:
                device.connect(self.name, user=self.name, password="second")
            self.assertEqual(self.api.delete(path, 200), {"code": 0})
            self.assertEqual(self.on_both(path), [{}, {}])

    def test_a_change_that_only_the_other_broker_refuses_is_an_error(self):
        users = [{"username": self.name + x, "password": "first"} for x in "abc"]
        self.there.post("/auth_username", users[:2])
        self.assertIn("existed", self.api.post("/auth_username", users[0])["message"])
        results = self.api.post("/auth_username", users[1:])["data"]
        self.assertIn("the other broker: {error,existed}", results[self.name + "b"])
        self.assertEqual(results[self.name + "c"], "ok")

    def test_an_acl_row_that_is_refused_here_is_not_forwarded(self):
        row = {"topic": self.name + "/a", "action": "pub", "access": "allow"}
        rows = self.api.post("/acl", [{**row, "usrname": "x"}, {**row, "username": self.name}])
        self.assertEqual([x["result"] for x in rows["data"]], ["ok", "{error,login}"])
        self.assertNotIn(row["topic"], self.column("/acl/$all", "topic", self.there))
        path = "/acl/username/" + self.name
        self.assertEqual([len(x) for x in self.on_both(path)], [1, 1])
        self.api.delete(f"{path}/topic/{self.name}%2Fa", 200)
        self.assertEqual(self.on_both(path), [[], []])


class Outages(ForwardingCase):
    is_troupe = True

    def test_a_broker_that_does_not_answer_is_not_taken_for_one_without_the_client(self):
        self.other.kill()
        self.assertIn("does not answer", self.api.get("/clients/" + FAR_IN_URL, 503)["message"])
        self.api.delete("/clients/" + FAR_IN_URL, 503)
        rows = self.api.post("/mqtt/subscribe_batch", [
            {"clientid": name, "topic": "b"} for name in ("near", FAR)], 503)["data"]
        self.assertEqual([row["code"] for row in rows], [0, 102])
        self.assertEqual(self.column("/clients/near"), ["near"])

    def test_only_the_listed_routes_succeed_without_the_other_broker(self):
        routes = self.api.data("/")
        self.other.kill()
        body = {"clientid": "nobody", "username": "nobody", "password": "secret", "topic": "a",
                "payload": "", "as": "clientid", "who": "nobody", "action": "pub",
                "access": "allow"}
        answered = set()
        for method, path in ((x["method"], x["path"]) for x in routes):
            target = re.sub(r"\{\w+\}", "nobody", path.replace("{as}", "clientid"))
            sent = {k: v for k, v in body.items() if (path, k) != ("/acl", "clientid")}
            sent = [sent] if path.endswith("_batch") else sent
            if self.api.ask(method, target, sent if method in ("POST", "PUT") else None)[0] != 503:
                answered.add(f"{method} {path}")
        self.assertEqual(
            {x for x in answered if not x.startswith(("GET /auth_", "GET /acl/"))},
            {"POST /mqtt/publish", "POST /mqtt/publish_batch", "GET /emqx_prometheus", "GET /"})

    def test_repeating_a_change_completes_it_on_the_other_broker(self):
        user = {"username": "new", "password": "first"}
        self.other.kill()
        self.assertIn("has handled", self.api.post("/auth_username", user, 503)["message"])
        self.other.restart()
        self.assertEqual(self.api.post("/auth_username", user), {"message": "existed"})
        with self.other.api() as there:
            self.assertEqual(there.data("/auth_username/new"), {"username": "new"})

    def test_a_request_does_not_return_from_a_broker_that_has_a_link_too(self):
        self.other.settings += (f"move.server=127.0.0.1:{self.broker.port}", "move.topics=x",
                                f"move.api=http://127.0.0.1:{self.broker.http_port}",
                                f"move.api_key={self.key}")
        self.other.restart()
        with self.other.api() as there:
            self.assertEqual(self.column("/clients/username/atm", api=there), ["near"])
        self.assertEqual(self.column("/clients/username/atm"), ["near"])
        self.assertEqual(self.column("/clients/nobody"), [])


if __name__ == "__main__":
    unittest.main()

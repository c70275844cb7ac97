#!/usr/bin/env python3
"""EMQX 4's routes for passwords and ACL rows, and the hashes of new passwords."""

import concurrent.futures
import unittest
import urllib.parse

from tests.auth.backends.service import login
from tests.cli.import_case import Probe
from tests.support.api import Api, administrator, log_in
from tests.support.api_access import api_with_key
from tests.support.broker import Broker, ConfiguredBroker
from tests.support.client import Client
from tests.support.packets import CONNACK, connect_packet
from tests.support.waiting import eventually

OK = {"code": 0}
BAD_LOGIN = 0x86
USERS = "/authentication/password_based:built_in_database/users"
RULES = "/authorization/sources/built_in_database/rules/users"


def old_api(broker, like):
    api = Api(broker)
    api.base, api.headers = "/api/v4", dict(like.headers)
    return api


def data(value):
    return {"code": 0, "data": value}


class Routes(unittest.TestCase):
    """The answers are those of EMQX 4.4.19, without `created_at`."""

    def setUp(self):
        self.broker = self.enterContext(Broker(
            "auth.users.hash_algorithm=sha256", "authorization.no_match=deny",
            "api_key.rate_limit=infinity", http=True))
        self.current = self.enterContext(api_with_key(self.broker, "tests"))
        self.api = self.enterContext(old_api(self.broker, self.current))

    def test_passwords_of_user_names_and_client_ids(self):
        name = "a/b 乙%"
        for kind in ("username", "clientid"):
            def code(password):
                names = (name, "c") if kind == "username" else ("any", name)
                return login(self.broker.port, names[0], password, names[1])
            path = f"/auth_{kind}"
            own = f"{path}/{urllib.parse.quote(name, safe='')}"
            self.assertEqual(OK, self.api.post(path, {kind: name, "password": "hush-1"}))
            self.assertEqual([0, BAD_LOGIN], [code("hush-1"), code("wrong")])
            for body, word in (({kind: name, "password": "p"}, "existed"),
                               ({kind: "x"}, "password"), ({"password": "p"}, "login")):
                self.assertEqual({"message": word}, self.api.post(path, body))
            self.assertEqual(data({name: "{error,existed}", "b": "ok", "c": "{error,password}"}),
                             self.api.post(path, [{kind: name, "password": "p"},
                                                  {kind: "b", "password": "p"}, {kind: "c"}]))
            self.assertEqual(
                {**data([{kind: "b"}]),
                 "meta": {"page": 2, "limit": 1, "hasnext": False, "count": 2}},
                self.api.get(f"{path}?_page=2&_limit=1"))
            for query, found in ((f"{kind}=b", ["b"]), (f"_like_{kind}=b", [name, "b"])):
                self.assertEqual(found, [x[kind] for x in self.api.get(f"{path}?{query}")["data"]])
            self.assertEqual(data({kind: name}), self.api.get(own))
            self.assertEqual(OK, self.api.put(own, {"password": "hush-2"}))
            self.assertEqual([BAD_LOGIN, 0], [code("hush-1"), code("hush-2")])
            for _ in range(2):
                self.assertEqual(OK, self.api.delete(own, 200))
            self.assertEqual(BAD_LOGIN, code("hush-2"))
            self.assertEqual(data({}), self.api.get(own))
            self.assertEqual({"message": "noexisted"}, self.api.put(own, {"password": "p"}))
        eventually(lambda: {"POST", "PUT", "DELETE"} <= {
            x["method"] for x in self.current.get("/audit")["data"] if "/users" in x["path"]})
        self.assertIn("'user_id_type': 'clientid'", str(self.current.get("/audit")))
        self.assertNotIn("hush", str(self.current.get("/audit")))

    def test_the_newest_acl_row_decides(self):
        def row(topic, action, access):
            return {"username": "ann", "topic": topic, "action": action, "access": access}

        def allowed():
            with Probe(self.broker.port) as ann:
                self.assertTrue(ann.logs_in("c", "ann", "p"))
                return [x for x in ("t/ann/a", "t/ann/b", "all") if ann.may_publish(x)]
        self.api.post("/auth_username", {"username": "ann", "password": "p"})
        first = row("t/%u/#", "pubsub", "allow")
        self.assertEqual(data({**first, "result": "ok"}), self.api.post("/acl", first))
        everybody = {"topic": "all", "action": "pub", "access": "allow"}
        batch = [row("t/ann/b", "pub", "deny"), everybody, row("x", "pub", "maybe")]
        self.assertEqual(data([{**batch[2], "result": "{error,access}"},
                               {**everybody, "all": "$all", "result": "ok"},
                               {**batch[0], "result": "ok"}]), self.api.post("/acl", batch))
        self.assertEqual(["t/ann/a", "all"], allowed())
        rows = [batch[0], row("t/%u/#", "sub", "allow"), row("t/%u/#", "pub", "allow")]
        self.assertEqual(data(rows), self.api.get("/acl/username/ann"))
        page = self.api.get("/acl/username")
        self.assertEqual((rows, 50, 3), (page["data"], *map(page["meta"].get, ("limit", "count"))))
        for query, found in (("_page=2&_limit=2", rows[2:]), ("access=deny", rows[:1]),
                             ("topic=t/%25u/%23&action=sub", rows[1:2]), ("username=an", []),
                             ("_like_username=an", rows)):
            self.assertEqual(found, self.api.get(f"/acl/username?{query}")["data"], query)
        self.assertEqual([{**everybody, "all": "$all"}], self.api.get("/acl/$all")["data"])
        self.assertEqual(data([]), self.api.get("/acl/clientid/ann"))
        self.api.post("/acl", row("t/%u/#", "pub", "deny"))
        self.assertEqual([row("t/%u/#", "pub", "deny"), *rows[:2]],
                         self.api.get("/acl/username/ann")["data"])
        for path in ("/acl/username/ann/topic/t%2F%25u%2F%23", "/acl/$all/topic/all") * 2:
            self.assertEqual(OK, self.api.delete(path, 200))
        self.assertEqual(data(rows[:1]), self.api.get("/acl/username/ann"))
        self.assertEqual([], allowed())
        audit = [x for x in self.current.get("/audit")["data"] if x["path"].endswith("/rows")]
        self.assertIn({"type": "username", "name": "ann", "topic": "t/${username}/#"},
                      [x["before"] for x in audit])
        self.assertIn("t/ann/b", str([x["after"] for x in audit]))

    def test_a_wrong_row_allows_nothing(self):
        good = {"topic": "t", "action": "pub", "access": "allow"}
        for change in ({"user_name": "ann"}, {"username": None}, {"username": ""},
                       {"username": "a", "clientid": "a"}, {"topic": "a/#/b"},
                       {"topic": "${clientid}"}, {"action": "all"}, {"username": "a" * 401}):
            self.assertNotEqual(0, self.api.post("/acl", good | change).get("code"), change)
        for kind in ("$all", "username", "clientid"):
            self.assertEqual([], self.api.get(f"/acl/{kind}")["data"])

    def test_a_null_name_is_not_all_clients(self):
        source = "/authorization/sources/built_in_database"
        rule = {"topic": "t", "action": "all", "permission": "allow"}
        for kind in ("username", "clientid"):
            self.current.post(f"{source}/rows", [{kind: None, **rule}], 400)
        self.assertEqual([], self.current.get(f"{source}/rules/all")["rules"])

    def test_concurrent_rows_of_one_user_are_all_kept(self):
        def add(worker):
            with old_api(self.broker, self.current) as api:
                for i in range(10):
                    self.assertEqual(0, api.post("/acl", {
                        "username": "ann", "topic": f"{worker}/{i}", "action": "pub",
                        "access": "deny"})["code"])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(add, range(4)))
        self.assertEqual(40, len(self.current.get(f"{RULES}/ann")["rules"]))

    def test_a_tenant_has_only_its_own_user_names(self):
        with log_in(self.broker) as root:
            root.post("/mt/ns/own", status=204)
        for kind in ("username", "clientid"):
            self.api.post(f"/auth_{kind}", {kind: "office", "password": "p"})
        key = self.enterContext(api_with_key(self.broker, "k", "--role", "ns:own::administrator"))
        own = self.enterContext(old_api(self.broker, key))
        self.assertEqual(OK, own.post("/auth_username", {"username": "ann", "password": "p"}))
        self.assertEqual("own", self.current.get(f"{USERS}/ann")["namespace"])
        own.post("/auth_clientid", {"clientid": "c", "password": "p"}, 403)
        own.post("/acl", {"topic": "#", "action": "pubsub", "access": "allow"}, 403)
        own.get("/acl/username", 403)
        for kind, visible in (("username", [{"username": "ann"}]), ("clientid", [])):
            path = f"/auth_{kind}"
            page = own.get(path)
            self.assertEqual((visible, len(visible)), (page["data"], page["meta"]["count"]))
            self.assertEqual([], own.get(f"{path}?{kind}=office")["data"])
            self.assertEqual({"message": "noexisted"}, own.put(f"{path}/office", {"password": "x"}))
            own.delete(f"{path}/office", 200)
            self.assertEqual(data({kind: "office"}), self.api.get(f"{path}/office"))


class Hashes(unittest.TestCase):
    def test_each_algorithm_is_stored_and_earlier_passwords_stay_valid(self):
        stored = {"argon2id": "$argon2id$", "plain": "$sha256$", "md5": "$md5$", "sha": "$sha1$",
                  "sha256": "$sha256$", "sha512": "$sha512$", "bcrypt": "$2b$05$",
                  "pbkdf2": "$pbkdf2-sha256$1234$"}
        text = "[auth.users]\nbcrypt_cost = 5\npbkdf2_iterations = 1234\n"
        with ConfiguredBroker(text, http=True) as broker, \
                Api(broker, administrator(broker)) as api:
            for name in stored:
                if name != "argon2id":  # the default
                    broker.reload(f'{text}hash_algorithm = "{name}"\n')
                api.post(USERS, {"user_id": f"of-{name}", "password": "right"}, 201)
            # The log is not compressed, and nothing has trimmed it yet.
            written = b"".join(x.read_bytes() for x in broker.data_dir.rglob("*.log"))
            for name, start in stored.items():
                self.assertTrue(f"of-{name}:{start}".encode() in written, name)
                self.assertEqual([0, BAD_LOGIN],
                                 [login(broker.port, f"of-{name}", x) for x in ("right", "wrong")])

    def storm(self, algorithm):
        """@returns the codes of logins that all arrive at once, and the broker"""
        broker = self.enterContext(Broker(f"auth.users.hash_algorithm={algorithm}",
                                          "auth.users.hash_queue=1", http=True))
        names = [f"atm-{i}" for i in range(12)]
        with Api(broker, administrator(broker)) as api:
            api.post(USERS.replace("/users", "/import_users"), (
                "user_id,password\n" + "".join(f"{x},right\n" for x in names)).encode(), 204)
        clients = [self.enterContext(Client(broker.port)) for _ in names]
        for client, name in zip(clients, names):
            client.send_data(connect_packet(5, name, user=name, password="right"))
        return {client.expect(CONNACK)[1] for client in clients}, broker

    def test_a_quick_hash_needs_no_queue(self):
        self.assertEqual({0}, self.storm("sha256")[0])

    def test_an_alarm_names_the_remedy_when_logins_queue(self):
        codes, broker = self.storm("argon2id")
        self.assertIn(0x89, codes)
        eventually(lambda: any(x["name"] == "password_hashing_slow"
                               and "auth.users.hash_algorithm" in x["message"]
                               for x in broker.ask("alarms")))


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Users and rules over the HTTP API, as programs written for EMQX make them."""

import os
import pathlib
import tempfile
import unittest

from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.client import Client

USERS = "/authentication/password_based:built_in_database/users"
RULES = "/authorization/sources/built_in_database/rules"
BAD_LOGIN, NOT_AUTHORIZED = 0x86, 0x87
ALL = {"action": "all", "qos": [0, 1, 2], "retain": "all"}


class Accounts(unittest.TestCase):
    def start(self, *settings, **more):
        broker = Broker(*settings, http=True, **more)
        self.addCleanup(broker.close)
        self.api = Api(broker, administrator(broker, f"tests {broker.pid}"))
        self.addCleanup(self.api.connection.close)
        return broker

    def connect(self, broker, name, **more):
        client = Client(broker.port)
        self.addCleanup(client.__exit__, None, None, None)
        return client.connect(name, **more)

    def login(self, broker, name, password, code=0):
        return self.connect(broker, name, user=name, password=password,
                            code=code)

    def is_closed(self, client):
        """Told why, and then gone."""
        return client.receive()[0] == 14

    def test_a_user_logs_in_as_soon_as_it_is_made(self):
        broker = self.start()
        made = self.api.post(USERS, {"user_id": "ann", "password": "one"}, 201)
        self.assertEqual({"user_id": "ann", "is_superuser": False}, made)
        client = self.login(broker, "ann", "one")
        self.login(broker, "ann", "two", BAD_LOGIN)
        self.login(broker, "bob", "one", BAD_LOGIN)
        encoded = USERS.replace(":", "%3A")
        self.api.put(encoded + "/ann", {"password": "two",
                                        "is_superuser": True})
        self.assertTrue(self.is_closed(client))
        self.assertTrue(self.api.get(encoded + "/ann")["is_superuser"])
        client = self.login(broker, "ann", "two")
        self.api.delete(USERS + "/ann")
        self.assertTrue(self.is_closed(client))

    def test_deleting_the_last_user_lets_nobody_in(self):
        broker = self.start()
        self.api.post(USERS, {"user_id": "ann", "password": "one"}, 201)
        self.api.delete(USERS + "/ann")
        self.assertEqual(0, broker.ctl("reload").returncode)
        for restarts in (True, False):
            self.login(broker, "ann", "wrong", BAD_LOGIN)
            self.connect(broker, "anonymous", code=NOT_AUTHORIZED)
            if restarts:
                broker.end()
                broker = self.start(data_dir=broker.data_dir)

    def test_deleting_the_empty_authenticator_turns_logins_off(self):
        broker = self.start()
        authenticator = USERS.removesuffix("/users")
        self.api.post(USERS, {"user_id": "ann", "password": "one"}, 201)
        self.assertIn("1 user", self.api.delete(authenticator, 409)["message"])
        self.api.delete(USERS + "/ann")
        self.api.delete("/authentication/jwt", 404)
        self.api.delete(authenticator)
        anonymous = self.connect(broker, "anonymous")
        self.api.post(USERS, {"user_id": "bob", "password": "two"}, 201)
        self.assertTrue(self.is_closed(anonymous))
        self.api.delete(USERS + "/bob")
        self.connect(broker, "anonymous", code=NOT_AUTHORIZED)

    def test_others_stay_connected_while_users_are_made(self):
        broker = self.start()
        self.api.post(USERS, {"user_id": "ann", "password": "one"}, 201)
        client = self.login(broker, "ann", "one")
        for i in range(5):
            self.api.post(USERS, {"user_id": f"u{i}", "password": "x"}, 201)
            self.login(broker, f"u{i}", "x")
        client.ping()

    def test_a_reload_changes_nothing_about_them(self):
        broker = self.start()
        self.api.post(USERS, {"user_id": "ann", "password": "one"}, 201)
        self.api.post(RULES + "/all", {"rules": [
            {"topic": "a", "permission": "deny", "action": "all"}]}, 204)
        client = self.login(broker, "ann", "one")
        self.assertEqual(0, broker.ctl("reload").returncode)
        client.subscribe("a", code=NOT_AUTHORIZED)
        self.login(broker, "ann2", "one", BAD_LOGIN)
        client.ping()

    def test_codes_pages_and_filters_are_emqxs(self):
        self.start()
        for name in ("a:b/c", "anna", "bob"):
            self.api.post(USERS, {"user_id": name, "password": "x",
                                  "is_superuser": name == "bob"}, 201)
        self.assertEqual("ALREADY_EXISTS", self.api.post(
            USERS, {"user_id": "bob", "password": "y"}, 409)["code"])
        page = self.api.get(USERS + "?page=2&limit=2")
        self.assertEqual({"page": 2, "limit": 2, "count": 3,
                          "hasnext": False}, page["meta"])
        self.assertEqual(["bob"], [x["user_id"] for x in page["data"]])
        self.assertEqual(["anna"], [x["user_id"] for x in self.api.get(
            USERS + "?like_user_id=nn")["data"]])
        self.assertEqual(["bob"], [x["user_id"] for x in self.api.get(
            USERS + "?is_superuser=true")["data"]])
        self.api.delete(USERS + "/a%3Ab%2Fc")
        for method in (self.api.get, self.api.delete):
            self.assertEqual("NOT_FOUND", method(USERS + "/none", 404)["code"])
        self.api.get("/authentication/jwt/users", 404)
        for body in ({"user_id": "x"}, {"user_id": "", "password": "x"},
                     {"user_id": "x", "password": ""},
                     {"user_id": "x" * 5000, "password": "x"}):
            self.api.post(USERS, body, 400)

    def test_the_encoding_of_a_file_of_users_is_marked_or_named(self):
        self.start()
        target = USERS.replace("/users", "/import_users")
        chinese = "user_id,password\n安,one\n".encode("gb18030")
        self.assertRegex(self.api.post(target, chinese, 400)["message"],
                         r"^line 2 is not valid UTF-8; .*\?encoding=gb18030$")
        self.api.post(target + "?encoding=gb18030", chinese, 204)
        self.api.post(target, "user_id,password\n博,two\n".encode("utf-16"), 204)
        self.assertLessEqual({"安", "博"}, {x["user_id"] for x in self.api.get(USERS)["data"]})

    def test_users_come_from_a_file_all_or_none(self):
        broker = self.start()
        target = USERS.replace("/users", "/import_users")
        csv = b"user_id,password,is_superuser\r\nann,one,false\r\nbob,two,true"
        form = (b'--x\r\nContent-Disposition: form-data; name="filename"; '
                b'filename="u.csv"\r\nContent-Type: text/csv\r\n\r\n'
                + csv + b"\r\n--x--\r\n")
        headers = {"Content-Type": "multipart/form-data; boundary=x"}
        status, answer, _ = self.api.ask("POST", target + "?type=plain",
                                         form.replace(b"two", b""), headers)
        self.assertEqual((400, True), (status, ":3: " in answer["message"]))
        self.api.get(USERS + "/ann", 404)
        status, answer, _ = self.api.ask("POST", target + "?type=plain", form,
                                         headers)
        self.assertEqual((204, None), (status, answer))
        self.login(broker, "ann", "one")
        self.login(broker, "bob", "two")
        self.assertTrue(self.api.get(USERS + "/bob")["is_superuser"])
        self.assertEqual(400, self.api.ask("POST", target, b"")[0])

    def test_the_file_is_looked_at_first_and_left_alone(self):
        folder = tempfile.TemporaryDirectory(prefix="troupe-test-")
        self.addCleanup(folder.cleanup)
        file = pathlib.Path(folder.name, "users")
        made = os.spawnlp(os.P_WAIT, os.environ["TROUPE_PROGRAM"], "troupe",
                          "passwd", "add", str(file), "ann", "--password-file",
                          "/proc/sys/kernel/ostype")  # "Linux"
        self.assertEqual(0, made)
        broker = self.start(f"auth.users.file={file}")
        self.login(broker, "ann", "Linux")
        self.api.post(USERS, {"user_id": "bob", "password": "x"}, 201)
        self.login(broker, "bob", "x")
        for answer in (
                self.api.post(USERS, {"user_id": "ann", "password": "x"}, 409),
                self.api.put(USERS + "/ann", {"password": "x"}, 409),
                self.api.delete(USERS + "/ann", 409)):
            self.assertIn(str(file), answer["message"])
        self.assertEqual([str(file), None], [
            x.get("file") for x in self.api.get(USERS)["data"]])

    def test_both_outlive_a_restart(self):
        broker = self.start()
        self.api.post(USERS, {"user_id": "ann", "password": "one"}, 201)
        self.api.post(RULES + "/users", [{"username": "ann", "rules": [
            {"topic": "a", "permission": "deny", "action": "all"}]}], 204)
        broker.end()
        again = self.start(data_dir=broker.data_dir)
        client = self.login(again, "ann", "one")
        client.subscribe("a", code=NOT_AUTHORIZED)
        client.subscribe("b")
        self.login(again, "ann", "two", BAD_LOGIN)

    def test_rules_count_at_once_also_for_subscriptions_that_are_there(self):
        broker = self.start("allow_anonymous=true")
        one, two = (self.connect(broker, x) for x in ("one", "two"))
        for client in (one, two):
            client.subscribe("secret/a")
        rule = {"topic": "secret/#", "permission": "deny", "action": "all"}
        self.api.post(RULES + "/clients",
                      [{"clientid": "one", "rules": [rule]}], 204)
        self.assertTrue(self.is_closed(one))
        two.ping()
        self.assertEqual({"clientid": "one", "rules": [{**ALL, **rule}]},
                         self.api.get(RULES + "/clients/one"))
        self.api.delete(RULES + "/clients/one")
        self.connect(broker, "one").subscribe("secret/a")
        self.api.post(RULES + "/all", {"rules": [rule]}, 204)
        self.assertTrue(self.is_closed(two))
        self.assertEqual([{**ALL, **rule}],
                         self.api.get(RULES + "/all")["rules"])
        self.api.delete(RULES + "/all")
        self.assertEqual([], self.api.get(RULES + "/all")["rules"])

    def test_post_takes_an_array_and_put_one(self):
        self.start()
        rules = [{"topic": "a", "permission": "allow", "action": "publish"}]
        one = {"username": "a:b", "rules": rules}
        self.api.post(RULES + "/users", one, 400)
        self.api.post(RULES + "/users", [one], 204)
        self.assertEqual("ALREADY_EXISTS", self.api.post(
            RULES + "/users", [{**one, "username": "c"}, one], 409)["code"])
        self.api.get(RULES + "/users/c", 404)  # all or none
        self.api.put(RULES + "/users/a%3Ab", [one], 400)
        self.api.put(RULES + "/users/a%3Ab", {**one, "rules": []}, 204)
        self.assertEqual([], self.api.get(RULES + "/users/a:b")["rules"])
        self.api.put(RULES + "/users/new", {**one, "username": "new"}, 204)
        self.assertEqual(2, self.api.get(RULES + "/users")["meta"]["count"])
        wrong = {**one, "username": "x",
                 "rules": [*rules, {**rules[0], "topic": "a/#/b"}]}
        self.assertIn("x, rule 2: topic", self.api.post(
            RULES + "/users", [wrong], 400)["message"])

    def test_a_stale_change_of_rules_is_refused(self):
        self.start()
        a, b = ({"topic": x, "permission": "allow", **ALL} for x in "ab")
        for method, path, name in (("PUT", "/users/u", {"username": "u"}), ("POST", "/all", {})):
            for status, expected, rules in ((204, [], [a]), (409, [], [b]), (204, [a], [a, b]),
                                            (409, [a], []), (204, [a, b], []), (204, [], [b]),
                                            (204, [b], [])):
                self.api.expect(status, method, RULES + path,
                                {**name, "rules": rules, "expected": expected})
        self.api.get(RULES + "/users/u", 404)

    def test_rules_of_the_file_come_first(self):
        folder = tempfile.TemporaryDirectory(prefix="troupe-test-")
        self.addCleanup(folder.cleanup)
        file = pathlib.Path(folder.name, "acl.toml")
        file.write_text('rule = [{permission = "allow", topics = ["a"]}, '
                        '{permission = "deny", topics = ["b"]}]')
        broker = self.start(f"auth.acl.file={file}")
        self.api.post(RULES + "/all", {"rules": [
            {"topic": x, "permission": y, "action": "all"}
            for x, y in (("a", "deny"), ("b", "allow"), ("c", "allow"))]}, 204)
        client = self.connect(broker, "x")
        for topic, code in (("a", None), ("b", NOT_AUTHORIZED), ("c", None),
                            ("d", NOT_AUTHORIZED)):
            client.subscribe(topic, code=code)
        self.api.delete(RULES + "/all")  # the last entry: no_match still denies
        self.assertTrue(self.is_closed(client))
        self.connect(broker, "x").subscribe("c", code=NOT_AUTHORIZED)


if __name__ == "__main__":
    unittest.main()

"""People who log in over HTTP, and what is noted of changes."""

import unittest

from tests.support.api import Api, administrator, log_in
from tests.support.broker import Broker
from tests.support.client import Client


class People(unittest.TestCase):
    def setUp(self):
        self.broker = Broker(http=True)
        self.addCleanup(self.broker.close)

    def api(self, **more):
        made = Api(self.broker, **more)
        self.addCleanup(made.connection.close)
        return made

    def log_in(self, *words, **more):
        made = log_in(self.broker, *words, **more)
        self.addCleanup(made.connection.close)
        return made

    def test_there_is_no_default_password(self):
        api = self.api()
        for name, password in (("admin", "public"), ("admin", ""),
                               ("root", "nobody has this password")):
            answer = api.post("/login", {"username": name,
                                         "password": password}, 401)
            self.assertEqual("BAD_USERNAME_OR_PWD", answer["code"])

    def test_a_user_is_made_logs_in_and_out(self):
        root = self.log_in()
        made = root.post("/users", {"username": "eve", "role": "viewer",
                                    "password": "long enough",
                                    "description": "looks"})
        self.assertEqual({"username": "eve", "role": "viewer",
                          "description": "looks", "backend": "local", "mfa": "none"}, made)
        root.post("/users", {"username": "eve", "password": "x" * 9}, 400)
        root.post("/users", {"username": "bob", "password": "short"}, 400)
        token = self.api().post("/login", {"username": "eve",
                                           "password": "long enough"})
        self.assertEqual("viewer", token["role"])
        eve = self.api(token=token["token"])
        eve.get("/clients")
        eve.get("/users", 403)
        eve.delete("/clients/x", 403)
        eve.post("/logout", {"username": "eve"}, 204)
        self.assertEqual("BAD_TOKEN", eve.get("/clients", 401)["code"])
        self.assertEqual(["eve", "root"],
                         [x["username"] for x in root.get("/users")])

    def test_a_new_password_ends_what_was_logged_in(self):
        root = self.log_in()
        other = self.log_in("other")
        root.put("/users/other", {"password": "another one"})
        other.get("/clients", 401)
        root.delete("/users/root", 400)
        root.delete("/users/other")
        root.delete("/users/other", 404)

    def test_forged_tokens_are_refused(self):
        good = self.log_in().headers["Authorization"][7:]
        parts = good.split(".")
        longer = parts[:2] + [str(int(parts[2]) + 10 ** 9)] + parts[3:]
        for bad in ("", "x", good[:-1], good + "0", ".".join(longer),
                    ".".join(["61"] + parts[1:]), "." * 5):
            status, _, _ = self.api().ask(
                "GET", "/clients", headers={"Authorization": "Bearer " + bad})
            self.assertEqual(401, status, bad)

    def test_a_token_from_a_later_state_of_the_cluster_is_to_be_tried_again(self):
        parts = self.log_in().headers["Authorization"].split(".")
        self.assertGreater(int(parts[4]), 0)
        parts[4] = str(int(parts[4]) + 10 ** 9)
        status, _, headers = self.api().ask(
            "GET", "/clients", headers={"Authorization": ".".join(parts)})
        self.assertEqual((503, "1"), (status, headers["Retry-After"]))

    def test_who_guesses_has_to_wait(self):
        self.log_in()
        api = self.api()
        wrong = {"username": "root", "password": "a guess"}
        codes = [api.ask("POST", "/login", wrong)[0] for _ in range(7)]
        self.assertEqual([401] * 5 + [429] * 2, codes)
        self.assertNotIn("a guess", self.broker.log())

    def test_changes_are_noted_and_secrets_are_not(self):
        root = self.log_in()
        made = root.post("/api_key", {"name": "shop", "role": "viewer"})
        root.put("/api_key/shop", {"role": "publisher"})
        root.delete("/api_key/shop")
        root.delete("/clients/nobody", 404)
        rows = root.get("/audit?kind=change")["data"]
        self.assertEqual(
            [("DELETE", "/clients/nobody", 404), ("DELETE", "/api_key/shop",
                                                  204),
             ("PUT", "/api_key/shop", 200), ("POST", "/api_key", 200),
             ("ctl", "user create", 200)],
            [(x["method"], x["path"], x["status"]) for x in rows])
        change = rows[2]
        self.assertEqual(("viewer", "publisher", "user root", "127.0.0.1"),
                         (change["before"]["role"], change["after"]["role"],
                          change["who"], change["from"]))
        self.assertIsNone(rows[1]["after"])
        file = (self.broker.data_dir / "audit.jsonl").read_text()
        self.assertNotIn(made["api_secret"], file)
        self.assertEqual(0, self.broker.end())
        with Broker(http=True, data_dir=self.broker.data_dir) as again:
            with Api(again, administrator(again)) as api:
                self.assertEqual(6, len(api.get("/audit?kind=change")["data"]))

    def test_a_change_without_an_answer_is_noted_with_what_was_given(self):
        root = self.log_in()
        rules = [{"username": "u", "rules": [
            {"topic": "a", "permission": "allow", "action": "all"}]}]
        root.post("/authorization/sources/built_in_database/rules/users", rules, 204)
        self.assertEqual(rules, root.get("/audit")["data"][0]["after"])

    def test_a_viewer_changes_their_own_password_and_no_other(self):
        root = self.log_in()
        for name in ("bo", "cy"):
            root.post("/users", {"username": name, "password": "a secret of old", "role": "viewer"})
        with Api(self.broker) as api:
            token = api.post("/login", {"username": "bo", "password": "a secret of old"})["token"]
        with Api(self.broker, token=token) as api:
            for name, status in (("cy", 403), ("bo", 204)):
                api.post(f"/users/{name}/change_pwd",
                         {"old_pwd": "a secret of old", "new_pwd": "a secret of today"}, status)
        self.assertNotIn("a secret", (self.broker.data_dir / "audit.jsonl").read_text())

    def test_a_long_text_does_not_hide_a_change(self):
        root = self.log_in()
        root.post("/rules", {"sql": f"SELECT 'x{'温' * 2000}' AS a FROM \"t\""}, 201)
        self.assertEqual("/rules", root.get("/audit")["data"][0]["path"])


class WithoutKey(unittest.TestCase):
    def test_reading_is_free_until_somebody_is_known(self):
        with Broker(http=True) as broker, Api(broker) as api:
            with Client(broker.port).connect("a"):
                self.assertEqual(1, api.get("/clients")["meta"]["count"])
                for headers in ({"Host": "evil.example"},
                                {"X-Forwarded-For": "192.0.2.1"}):
                    self.assertEqual(401, api.ask("GET", "/clients",
                                                  headers=headers)[0])
                api.delete("/clients/a", 401)
                log_in(broker).connection.close()
                api.get("/clients", 401)


if __name__ == "__main__":
    unittest.main()

"""The HTTP API's own matters: keys, roles, bad input, its document."""

import json
import re
import socket
import time
import unittest

from tests.support.api import Api, administrator, log_in
from tests.support.broker import Broker, ConfiguredBroker
from tests.support.waiting import wait_until


class Keys(unittest.TestCase):
    def setUp(self):
        self.broker = Broker("log.format=json", http=True)
        self.addCleanup(self.broker.close)

    def api(self, key=None, **more):
        made = Api(self.broker, key, **more)
        self.addCleanup(made.connection.close)
        return made

    def create(self, *words):
        made = self.broker.ctl("api-key", "create", *words)
        self.assertEqual(0, made.returncode, made.stderr)
        return made.stdout.strip()

    def test_a_key_is_made_used_changed_and_deleted(self):
        key = self.create("first")
        self.assertTrue(re.fullmatch(r"[0-9a-f]{16}:[0-9a-f]{48}", key), key)
        answer = self.api(key).get("/api_key", 401)
        self.assertEqual("API_KEY_NOT_ALLOW", answer["code"])
        api = log_in(self.broker)
        self.addCleanup(api.connection.close)
        late = api.post("/api_key", {"name": "late", "expired_at": "2020-01-01T00:00:00Z"}, 400)
        self.assertIn("has to be in the future", late["message"])
        made = api.post("/api_key", {"name": "shop", "role": "viewer",
                                     "desc": "till", "enable": True,
                                     "expired_at": "2099-01-01T00:00:00Z"})
        shop = self.api(f"{made['api_key']}:{made['api_secret']}")
        self.assertEqual("UNAUTHORIZED_ROLE",
                         shop.delete("/clients/x", 403)["code"])
        self.assertEqual({"first", "shop"},
                         {x["name"] for x in api.get("/api_key")})
        for row in api.get("/api_key"):
            self.assertNotIn("api_secret", row)
        self.assertEqual("2099-01-01T00:00:00Z",
                         api.get("/api_key/shop")["expired_at"])
        changed = api.put("/api_key/shop", {"role": "administrator"})
        self.assertEqual(("administrator", "till"),
                         (changed["role"], changed["desc"]))
        wait_until(lambda: shop.ask("DELETE", "/clients/x")[0] == 404,
                   "the new role is not in force")
        api.put("/api_key/shop", {"enable": False})
        wait_until(lambda: shop.ask("GET", "/clients")[0] == 401,
                   "the key is not off")
        api.delete("/api_key/shop")
        self.assertEqual("NOT_FOUND",
                         api.get("/api_key/shop", 404)["code"])
        api.delete("/api_key/shop", 404)
        self.assertEqual("BAD_REQUEST",
                         api.post("/api_key", {"name": "first"}, 400)["code"])

    def test_without_a_key_this_machine_may_read_and_no_more(self):
        api = self.api()
        self.assertEqual(200, api.ask("GET", "/openapi.json")[0])
        status, answer, headers = api.ask("POST", "/api_key", {"name": "x"})
        self.assertEqual(401, status)
        self.assertIn("troupe ctl api-key create", answer["message"])
        self.assertIn("Basic", headers["WWW-Authenticate"])

    def test_wrong_keys_are_refused(self):
        key = self.create("first")
        name, secret = key.split(":")
        for bad in (f"{name}:{secret}x", f"{name}:", f":{secret}", "x:y",
                    f"first:{secret}", f"{secret}:{name}"):
            status, answer, _ = self.api(bad).ask("GET", "/clients")
            self.assertEqual((401, "BAD_API_KEY_OR_SECRET"),
                             (status, answer["code"]), bad)
        for header in ("Basic", "Basic ###", "Digest x", "Bearer x", "x"):
            status, answer, _ = self.api().ask(
                "GET", "/api_key", headers={"Authorization": header})
            self.assertEqual(401, status, header)
        self.assertEqual(401, self.api().ask("GET", "/clients")[0])

    def test_a_key_ends_and_outlives_a_restart(self):
        first = self.create("first")
        soon = time.strftime("%Y-%m-%dT%H:%M:%SZ",
                             time.gmtime(time.time() + 3))
        brief = self.create("brief", "--expires", soon)
        self.assertEqual(200, self.api(brief).ask("GET", "/clients")[0])
        wait_until(lambda: self.api(brief).ask("GET", "/clients")[0] == 401,
                   "it does not end")
        self.assertEqual(0, self.broker.end())
        again = Broker(http=True, data_dir=self.broker.data_dir)
        self.addCleanup(again.close)
        with Api(again, first) as api:
            api.get("/clients")

    def test_ctl_lists_and_deletes_keys(self):
        key = self.create("first", "--role", "publisher", "--note", "till")
        row, = self.broker.ask("api-key", "list")
        self.assertEqual(("first", "publisher", "till", key.split(":")[0]),
                         (row["name"], row["role"], row["desc"],
                          row["api_key"]))
        self.assertNotIn(key.split(":")[1], self.broker.log())
        self.assertEqual(2, self.broker.ctl("api-key", "create", "first")
                         .returncode)
        self.assertEqual(2, self.broker.ctl("api-key", "create", "x",
                                            "--role", "root").returncode)
        self.assertEqual(0, self.broker.ctl("api-key", "delete", "first")
                         .returncode)
        self.assertEqual([], self.broker.ask("api-key", "list"))


class Scopes(unittest.TestCase):
    def test_a_key_is_kept_to_its_scopes(self):
        with Broker(http=True) as broker, log_in(broker) as person:
            for wrong in (["everything"], "publish", [1]):
                person.post("/api_key", {"name": "k", "scopes": wrong}, 400)
            made = person.post("/api_key", {"name": "k", "scopes": ["monitoring"]})
            self.assertEqual(["monitoring"], made["scopes"])
            with Api(broker, f"{made['api_key']}:{made['api_secret']}") as api:
                api.get("/stats")
                self.assertIn("monitoring", [
                    x["name"] for x in api.get("/api_key_scopes")["scopes"]])
                person.put("/api_key/k", {"desc": "scopes stay"})
                self.assertIn("connections", api.get("/clients", 403)["message"])
                api.post("/publish", {"topic": "t", "payload": ""}, 403)
                person.put("/api_key/k", {"scopes": []})
                api.get("/stats", 403)
                person.put("/api_key/k", {"scopes": "unset"})
                api.get("/clients")


class KeyFile(unittest.TestCase):
    def test_keys_of_a_file_are_read_again_and_stay_as_they_are(self):
        with ConfiguredBroker(None, "api_key.rate_limit=1000/s",
                              http=True) as broker:
            file = broker.directory / "keys"
            file.write_bytes(b"\xef\xbb\xbfshop:s1\r\neye:s2:viewer\r\n")
            broker.reload(f"api_key.bootstrap_file = \"{file}\"")
            with Api(broker, "shop:s1") as api, Api(broker, "eye:s2") as eye:
                wait_until(lambda: api.ask("GET", "/clients")[0] == 200,
                           "the file is not in force")
                eye.delete("/clients/x", 403)
                with log_in(broker) as person:
                    answer = person.delete("/api_key/eye", 409)
                    self.assertIn(str(file), answer["message"])
                file.write_text("shop:s1\nx")
                self.assertIn("keys:2: expected key:secret",
                              broker.reload(good=False))
                eye.delete("/clients/x", 403)
                file.write_text("shop:s1\n")
                broker.reload()
                wait_until(lambda: eye.ask("GET", "/clients")[0] == 401,
                           "the key is still taken")


class Requests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Broker("api_key.rate_limit=20/10s", http=True)
        cls.key = administrator(cls.broker)

    @classmethod
    def tearDownClass(cls):
        cls.broker.close()

    def raw(self, data):
        """What comes until the other side closes."""
        address = ("127.0.0.1", self.broker.http_port)
        with socket.create_connection(address, 60) as to:
            to.sendall(data)
            got = b""
            while more := to.recv(65536):
                got += more
        return got.decode()

    def test_bad_input_names_the_field_and_what_was_expected(self):
        with log_in(self.broker, "input") as api:
            for body, said in (
                    ({"name": []}, "name has to be a text, not an array"),
                    ({"name": "x", "rôle": "viewer"},
                     "there is no field rôle; there are: name, role"),
                    ({"name": "x", "role": "<b>"},
                     "the role has to be administrator, viewer, auditor, publisher or consumer"),
                    ([], "the body has to be an object, not an array"),
                    (b"{", "the body is not valid JSON")):
                answer = api.post("/api_key", body, 400)
                self.assertEqual("BAD_REQUEST", answer["code"])
                self.assertIn(said, answer["message"])
            for path in ("/api_key/%00", "/api_key/%FF", "/api_key/%2"):
                self.assertIn("percent-encoded", api.get(path, 400)["message"])
            self.assertEqual("API_NOT_EXIST",
                             api.get("/../api_key", 404)["code"])
            api.get("/api_key/..%2F..%2Fetc", 404)
            status, answer, headers = api.ask("PUT", "/api_key")
            self.assertEqual((405, "GET, POST"), (status, headers["Allow"]))

    def test_a_key_that_asks_too_often_waits(self):
        with Api(self.broker, administrator(self.broker, "busy")) as api:
            codes = [api.ask("GET", "/clients")[0] for _ in range(25)]
            self.assertEqual([200] * 20, codes[:20])
            self.assertIn(429, codes)
            status, answer, headers = api.ask("GET", "/clients")
            if status == 429:
                self.assertEqual("TOO_MANY_REQUESTS", answer["code"])
                self.assertGreaterEqual(int(headers["Retry-After"]), 1)

    def test_large_bodies_are_refused_before_they_come(self):
        head = (b"POST /api/v5/api_key HTTP/1.1\r\nHost: x\r\n"
                b"Content-Length: 10000000\r\n")
        self.assertTrue(self.raw(head + b"\r\n").startswith("HTTP/1.1 401 "))
        with log_in(self.broker, "large") as api:
            key = api.headers["Authorization"].encode()
            head += b"Authorization: " + key + b"\r\n"
            header, said = self.raw(head + b"\r\n").split("\r\n\r\n")
            self.assertTrue(header.startswith("HTTP/1.1 413 "))
            self.assertIn("http.max_body_size", json.loads(said)["message"])
            # As curl asks before it sends a large one.
            body = json.dumps({"name": "x" * 300_000}).encode()
            status, answer, _ = api.ask("POST", "/api_key", body,
                                        {"Expect": "100-continue"})
            self.assertEqual(400, status)
            self.assertIn("name has to have from 1 to 256 bytes",
                          answer["message"])

    def test_the_document_describes_each_call(self):
        with Api(self.broker) as api:
            document = api.get("/openapi.json")
        self.assertEqual("3.0.3", document["openapi"])
        self.assertIn("/api_key/{name}", document["paths"])
        text = json.dumps(document)
        for name in re.findall(r'"#/([^"]+)"', text):
            at = document
            for part in name.split("/"):
                at = at[part]

    def test_many_requests_on_one_connection(self):
        with Api(self.broker) as api:
            for _ in range(500):
                self.assertEqual(200, api.ask("GET", "/openapi.json")[0])


if __name__ == "__main__":
    unittest.main()

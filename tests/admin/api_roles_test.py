"""Every route of the OpenAPI document with every role: its status, what it reveals and changes."""

import base64
import re
import unittest
import urllib.parse
from collections.abc import Iterator
from typing import Any, NamedTuple

from tests.support.api import Api, log_in
from tests.support.api_access import api_with_key, response_of
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.waiting import wait_until

#: The name of one object of each sort, so that a route's placeholders name something real.
NAME = "subject"
TOPIC = f"{NAME}/1"
PAYLOAD = b"confidential payload!"
SQL_KEY = "key-in-the-sql"
AUTHENTICATOR = "password_based:built_in_database"
ACL = "/authorization/sources/built_in_database/rules"

#: The values of `x-access` that each caller may use, beside `anybody`.
ALLOWED = {
    "anonymous": set(),
    "viewer key": {"authenticated", "read"},
    "viewer user": {"authenticated", "read"},
    "payload viewer key": {"authenticated", "read", "payloads"},
    "publisher key": {"authenticated", "publish"},
    "consumer key": {"authenticated", "consume"},
    "auditor key": {"authenticated", "audit"},
    "auditor user": {"authenticated", "audit"},
    "administrator key": {"authenticated", "read", "payloads", "publish", "consume", "change",
                          "audit"},
    "administrator user": {"authenticated", "read", "payloads", "publish", "consume", "change",
                           "audit", "people"},
}
#: The only routes besides GET that need no right to change, publish or consume.
SESSION_ROUTES = {"/login", "/sso/login/ldap", "/sso/login/oidc", "/sso/oidc/finish", "/logout"}


class Request(NamedTuple):
    method: str
    template: str
    target: str
    body: Any
    access: str


def example_of(schema: dict[str, Any], name: str = "") -> Any:
    """The smallest value that the schema accepts, naming the objects of the test."""
    if "enum" in schema:
        return schema["enum"][0]
    kind = schema.get("type")
    if kind == "array":
        return [example_of(schema["items"], name)]
    if kind == "object":
        # A message at QoS 0 would leave no trace in a queue.
        return {field: 1 if field == "qos" else example_of(its_schema, field)
                for field, its_schema in schema.get("properties", {}).items()
                if field in schema.get("required", []) or (field == "qos" and name == "")}
    if kind in ("integer", "number"):
        return schema.get("minimum", 1)
    return True if kind == "boolean" else TOPIC if name == "topic" else NAME


def placeholder_of(template: str, name: str, delayed_id: str) -> str:
    if name == "id" and template.startswith("/authentication"):
        return AUTHENTICATOR
    if name == "id" and template.startswith("/listeners"):
        return "tcp:default"
    return {"topic": TOPIC, "node": "here", "as": "clientid", "queue": "group:failing",
            "msgid": delayed_id}.get(name, NAME)


def requests_of(document: dict[str, Any], delayed_id: str) -> Iterator[Request]:
    for template, operations in document["paths"].items():
        path = re.sub(r"\{(\w+)\}", lambda found: urllib.parse.quote(
            placeholder_of(template, found[1], delayed_id), safe=":"), template)
        for method, operation in operations.items():
            query = {x["name"]: example_of(x["schema"], x["name"])
                     for x in operation.get("parameters", [])
                     if x["in"] == "query" and x["required"]}
            content = operation.get("requestBody", {}).get("content", {})
            body = (example_of(content["application/json"]["schema"])
                    if "application/json" in content else None)
            target = path + ("?" + urllib.parse.urlencode(query) if query else "")
            yield Request(method.upper(), template, target, body, operation["x-access"])


def shows_payload(text: bytes) -> bool:
    return any(form in text
               for form in (PAYLOAD, base64.b64encode(PAYLOAD), PAYLOAD.hex().encode()))


class EveryRoute(unittest.TestCase):
    def setUp(self) -> None:
        self.broker = self.enterContext(Broker("node.name=here", "allow_anonymous=true", http=True))
        self.root = self.enterContext(log_in(self.broker))
        self.create_objects()
        delayed, = self.root.get("/mqtt/delayed/messages")["data"]
        self.requests = list(requests_of(self.root.get("/openapi.json"), delayed["msgid"]))

    def create_objects(self) -> None:
        root = self.root
        with Client(self.broker.port).connect(NAME, clean=False, expiry=3600) as client:
            client.subscribe(f"{NAME}/#", options=1)
        wait_until(lambda: not root.get(f"/clients/{NAME}")["connected"])
        for group in (NAME, "failing"):
            self.broker.ask("groups", "create", group, f"{NAME}/#")
        root.post("/rules", {"id": NAME, "actions": [{"function": "console"}], "sql": (
            f"SELECT payload, hmac('sha256', '{SQL_KEY}', payload) AS mac FROM \"{NAME}/#\"")}, 201)
        root.post("/trace", {"name": NAME, "type": "topic", "topic": f"{NAME}/#",
                             "payload_encode": "text"})
        root.post("/publish", {"topic": TOPIC, "payload": PAYLOAD.decode(), "qos": 1,
                               "retain": True})
        root.ask("POST", "/publish", {"topic": f"$delayed/3600/{TOPIC}", "qos": 1,
                                      "payload": PAYLOAD.decode()})
        failed, = root.post("/groups/failing/fetch", {
            "topic": f"{NAME}/#", "wait": 30, "max_deliveries": 1})["data"]
        root.post("/groups/failing/return", {"ids": [failed["id"]]})
        wait_until(lambda: root.ask("GET", "/dead_letters/group:failing")[1].get("data"))
        root.post("/banned", {"as": "username", "who": NAME})
        root.post("/api_key", {"name": NAME, "role": "viewer"})
        root.post("/users", {"username": NAME, "password": "long enough"})
        root.post(f"/authentication/{AUTHENTICATOR}/users",
                  {"user_id": NAME, "password": "long enough"}, 201)
        root.post(f"{ACL}/users", [{"username": NAME, "rules": [
            {"topic": "a", "permission": "allow", "action": "all"}]}], 204)
        wait_until(lambda: "rule.console" in self.broker.log())

    def state(self) -> dict[str, Any]:
        """Everything that the test created, and the number of changes that were audited."""
        def pick(path: str, *fields: str) -> list[Any]:
            answer = self.root.get(path)
            rows = answer["data"] if isinstance(answer, dict) else answer
            return [[row[field] for field in fields] for row in rows]
        return {
            "changes": self.root.get("/audit?kind=change")["meta"]["count"],
            "queue": pick(f"/clients/{NAME}/mqueue_messages", "topic", "payload"),
            "subscriptions": pick(f"/clients/{NAME}/subscriptions", "topic"),
            "groups": [x for x in pick("/groups", "group", "topic", "consumers")
                       if x[0] != "failing"],  # its HTTP consumer leaves when it is idle
            "dead letters": pick("/dead_letters/group:failing", "id"),
            "delayed": pick("/mqtt/delayed/messages", "msgid"),
            "retained": pick("/mqtt/retainer/messages", "topic", "publish_at"),
            "rules": pick("/rules", "id", "sql", "enable"),
            "traces": pick("/trace", "name", "status"),
            "bans": pick("/banned", "who"),
            "listeners": pick("/listeners", "id", "status"),
            "keys": self.root.get("/api_key"),
            "users": self.root.get("/users"),
            "accounts": self.root.get(f"/authentication/{AUTHENTICATOR}/users"),
            "acl": self.root.get(f"{ACL}/users"),
            "settings": self.root.get("/configs_changed"),
        }

    def caller(self, who: str) -> Any:
        role = who.split()[-2] if " " in who else ""
        if who == "anonymous":
            return self.enterContext(Api(self.broker))
        if who.endswith("user"):
            return self.enterContext(log_in(self.broker, who, role))
        scopes = ("--scopes", "default,payloads") if who.startswith("payload") else ()
        return self.enterContext(api_with_key(self.broker, who, "--role", role, *scopes))

    def send(self, api: Any, request: Request) -> tuple[int, bytes]:
        with response_of(api, request.method, request.target, request.body) as response:
            if response.headers["Content-Type"] != "application/x-ndjson":
                return response.status, response.read()
            # The first message is the retained one, and the log repeats its latest lines.
            last = b'"topic"' if request.template == "/messages/stream" else b"rule.console"
            text = b""
            while last not in text:
                line = response.readline()
                self.assertTrue(line, request)
                text += line
            return response.status, text

    def walk(self, who: str, api: Any, requests: list[Request]) -> dict[str, bytes]:
        """Checks the status of each request. @returns the answers by route"""
        answers = {}
        for request in requests:
            status, text = self.send(api, request)
            answers[f"{request.method} {request.template}"] = text
            context = (who, request, status, text[:300])
            if request.access == "anybody" or request.access in ALLOWED[who]:
                self.assertNotIn(status, (500,) if request.template == "/login"
                                 else (401, 403, 500), context)
            else:
                needs_login = who == "anonymous" or (
                    request.access == "people" and who.endswith("key"))
                self.assertEqual(401 if needs_login else 403, status, context)
        return answers

    def test_only_administrators_change_anything_or_see_keys(self) -> None:
        self.assertGreater(len(self.requests), 150)
        for request in self.requests:
            if request.method != "GET" and request.template not in SESSION_ROUTES:
                self.assertIn(request.access, ("publish", "consume", "change", "people"), request)
        callers = {who: self.caller(who) for who in ALLOWED}
        before = self.state()
        for who, api in callers.items():
            # What a caller is allowed to change is left to the next test.
            answers = self.walk(who, api, [
                x for x in self.requests if x.template not in SESSION_ROUTES
                and (x.method == "GET" or x.access not in ALLOWED[who])])
            self.assertEqual(before, self.state(), who)
            with_payload = {route for route, text in answers.items() if shows_payload(text)}
            if "payloads" in ALLOWED[who]:
                self.assertLessEqual({"GET /messages/stream", "GET /log/stream",
                                      "GET /mqtt/retainer/message/{topic}",
                                      "GET /dead_letters/{queue}",
                                      "GET /mqtt/delayed/messages/{node}/{msgid}",
                                      "GET /clients/{clientid}/mqueue_messages"}, with_payload, who)
            else:
                self.assertEqual(set(), with_payload, who)
            with_key = [route for route, text in answers.items() if SQL_KEY.encode() in text]
            self.assertEqual(who.startswith("administrator"), bool(with_key), (who, with_key))
        kept = self.root.post(f"/groups/{NAME}/fetch", {"topic": f"{NAME}/#", "wait": 30})["data"]
        self.assertEqual([PAYLOAD.decode()], [x["payload"] for x in kept])

    def test_each_role_may_make_its_own_changes(self) -> None:
        for who, changed in (("consumer key", "groups"), ("publisher key", "queue")):
            api = self.caller(who)
            before = self.state()
            self.walk(who, api, [
                x for x in self.requests if x.method != "GET" and x.access in ALLOWED[who]])
            wait_until(lambda: self.state()[changed] != before[changed], who)
            after = self.state()
            for part in before.keys() - {"groups", changed}:
                self.assertEqual(before[part], after[part], (who, part))
        who = "administrator user"
        changes = [x for x in self.requests
                   if x.method != "GET" and x.template not in SESSION_ROUTES]
        self.walk(who, self.caller(who), changes)
        audited = {(x["method"], x["path"]) for x in self.root.get(
            "/audit?kind=change&limit=1000&who=administrator+user")["data"]}
        for request in changes:  # a request with a body may have been refused as invalid
            if request.method == "DELETE" and "?" not in request.target:
                self.assertIn((request.method, request.target), audited)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Plants a marker in every setting, header, URL, body, payload and name, and looks for them.

The settings come from their declarations, and the routes from the OpenAPI document, so a new one
is covered as it is."""

import base64
import contextlib
import http.client
import itertools
import json
import pathlib
import re
import tempfile
import unittest
import urllib.parse
from collections.abc import Iterator
from typing import Any

from tests.support.api import Api, log_in
from tests.support.api_access import api_with_key
from tests.support.broker import ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.declarations import SYNTAXES, Json, Planter, backend_ids
from tests.support.paths import ROOT
from tests.support.targets.threaded_server import Request, web_server
from tests.support.waiting import PATIENCE, eventually

#: Nobody sees a SECRET again. Administrators see a REQUEST, which is the path of a URL, the value
#: of a header, or a body. A PAYLOAD needs the right to payloads, and a NAME any right to read.
SECRET, REQUEST, PAYLOAD, NAME = "mksecret", "mkrequest", "mkpayload", "mkname"
#: The options of each weak key, and the markers that it may see.
KEYS = {
    "viewer": (("--role", "viewer"), {NAME}),
    "viewer-of-payloads": (("--role", "viewer", "--scopes", "default,payloads"), {NAME, PAYLOAD}),
    "auditor": (("--role", "auditor"), {NAME}),
    "publisher": (("--role", "publisher"), set()),
    "consumer": (("--role", "consumer"), set()),
}
#: The only templates that viewers see. They say where a record goes, or where a user is found.
DESTINATIONS = {"topic", "topics", "exchange", "routing_key", "qos", "retain", "base_dn", "filter",
                "cmd", "super_cmd", "verify_claims"}
PAGES = ("/", "/status", "/status?format=json", "/ready", "/metrics")
LAST_LINE = "end-of-the-log"


def echo(request: Request) -> tuple[int, str]:
    """The first level of the path is the status."""
    status = request.target.split("/")[1]
    own = [x for name, x in request.headers.items() if name.startswith("x-")]
    return (int(status) if status.isdigit() else 400,
            f"{request.body.decode(errors='replace')} {request.target} {own}")


def markers_in(text: str, *sorts: str) -> set[str]:
    """Payloads also count in Base64 and in hexadecimal."""
    found = set(re.findall(rf"(?:{'|'.join(sorts)})\w*", text))
    if PAYLOAD in sorts:
        forms = (base64.b64encode(PAYLOAD.encode()).decode(), PAYLOAD.encode().hex())
        found |= {x for x in forms if x in text}
    return found


class Markers(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        server = self.enterContext(web_server(echo))
        self.address = f"127.0.0.1:{server.port}"
        self.ids = {NAME, "here", "clientid", "tcp:default", "devices", "devices.renewal"}
        self.broker = self.enterContext(ConfiguredBroker(
            "", "node.name=here", "api_key.rate_limit=infinity", "log.level=debug", http=True))
        self.root = self.enterContext(log_in(self.broker, NAME))
        self.planter = Planter(self.root, self.address)

    def url(self, label: str, status: int = 400) -> str:
        return f"http://{self.address}/{status}/{REQUEST}_{label}"

    def candidates(self, field: Json) -> list[Any]:
        label, kind = re.sub(r"\W", "_", field["name"]), field["type"]
        if field["choices"] or kind in ("integer", "boolean", "duration"):
            return []
        if kind == "secret":
            return [f"id:{SECRET}_{label}_long_enough_for_a_signature"]
        if kind == "text":  # An address takes one of the first three, so no name is resolved.
            url = self.url(label)
            return [f"{url}?q={REQUEST}_query", url, self.address, f"{NAME}_{label}"]
        word = f"{NAME if field['name'].split('.')[-1] in DESTINATIONS else REQUEST}_{label}"
        if kind == "text_template":
            return [*(x.format(word) for x in SYNTAXES[:3]), word,
                    *(x.format(word) for x in SYNTAXES[3:])]
        if kind == "texts":
            return [["LPUSH", "a", word], [word]]
        return [{"x-plain": word}, [{"kafka_ext_header_key": "a", "kafka_ext_header_value": word}],
                [{"measurement": "a", "data_type": "text", "value": word}]]

    def plant_in_definitions(self) -> None:
        off = {"enable": False}

        def plain(fields: list[Json]) -> Json:
            """Without TLS, the names of its files can be any text."""
            has_oauth2 = any(x["name"] == "oauth2.enable" for x in fields)
            return {**off, "ssl": {**off}} | ({"oauth2": {"ssl": {**off}}} if has_oauth2 else {})

        for kind in self.root.get("/connector_types"):
            named = {"type": kind["type"], "name": NAME}
            self.ids.add(self.planter.id_of(named))
            self.planter.create("/connectors", named | plain(kind["connector_settings"]),
                                kind["connector_settings"], self.candidates)
            for path in "action", "source":
                if fields := kind[f"{path}_parameters"]:
                    self.planter.create(f"/{path}s", {**named, **off, "connector": NAME}, fields,
                                        self.candidates, "parameters.")
        for path, ids, fields in backend_ids(self.root):
            self.ids.add(self.planter.id_of(ids))
            self.planter.create(path, ids | plain(fields), fields, self.candidates)
        self.root.post("/schema_registry_external", {
            "name": NAME, "type": "confluent", "url": self.url("registry"),
            "auth": {"mechanism": "basic", "username": NAME, "password": SECRET}}, 201)
        self.root.post("/exhooks", {"name": NAME, "url": f"http://{self.address}", **off})
        self.assertLess(20 * len(self.planter.left_out), len(self.planter.taken),
                        self.planter.left_out)

    def plant_in_configuration(self) -> None:
        """Fills each empty text that names no file, unless `config check` objects."""
        choices: dict[str, list[Any]] = {}
        for x in self.root.get("/configs_schema")["settings"]:
            key, label = x["key"], re.sub(r"\W", "_", x["key"])
            if x["value"] not in ("", []) or re.search("(file|dir|root|command|socket)s?$", key):
                continue
            is_request = key.endswith(("headers", "body"))
            word = f"{REQUEST if is_request else SECRET if x['secret'] else NAME}_{label}"
            texts = ([f"X-Plain: {word}"] if is_request else [word] if x["secret"]
                     else [self.url(label), self.address, word])
            choices[key] = texts if x["value"] == "" else [[text] for text in texts]
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "troupe.toml"
        accepted = ""
        for key, values in choices.items():
            for value in values:
                file.write_text(f"{accepted}{key} = {json.dumps(value)}\n")
                if troupe("config", "check", "--config", file).returncode == 0:
                    accepted = file.read_text()
                    break
        for expected in "renewal_url", "renewal_headers", "renewal_body", "ldap_password":
            self.assertIn(expected, accepted)
        self.broker.reload(accepted)

    def plant_in_traffic(self) -> None:
        """A service repeats each request in its error, and a rule's SQL fails on the payload."""
        for status in 400, 404, 503:
            name = f"{NAME}{status}"
            self.ids |= {name, f"http:{name}"}
            self.root.post("/connectors", {
                "type": "http", "name": name, "url": self.url("live", status),
                "headers": {"x-plain": f"{REQUEST}_shared"}}, 201)
            self.root.post("/actions", {"type": "http", "name": name, "connector": name,
                                        "parameters": {
                                            "path": f"/{REQUEST}_path",
                                            "headers": {"x-own": f"{REQUEST}_own"},
                                            "body": f"${{payload}} {REQUEST}_body"}}, 201)
            self.root.post("/rules", {"id": name, "actions": [f"http:{name}"],
                                      "sql": f"SELECT *, '{REQUEST}' AS k FROM \"{NAME}\""}, 201)
        self.root.post("/rules", {
            "id": NAME, "sql": f'SELECT int(payload) AS n FROM "{NAME}"',
            "actions": [{"function": "republish", "args": {
                "topic": f"{NAME}/out", "payload": f"{REQUEST}_republished"}}]}, 201)
        self.root.post("/authentication/password_based:built_in_database/users",
                       {"user_id": NAME, "password": f"{SECRET}_of_a_client"}, 201)
        self.root.post("/banned", {"as": "clientid", "who": f"{NAME}_banned"})
        self.root.post("/streams", {"name": NAME, "topic_filter": NAME})
        self.root.post("/schema_validations", {
            "name": NAME, "topics": [NAME], "strategy": "all_pass", "failure_action": "ignore",
            "log_failure": {"level": "warning"},
            "checks": [{"type": "sql", "sql": f"SELECT * WHERE int(payload) = '{REQUEST}'"}]}, 201)
        self.root.post("/trace", {"name": NAME, "type": "topic", "topic": NAME})
        self.broker.ask("groups", "create", NAME, NAME)
        device = self.enterContext(Client(self.broker.port)).connect(
            NAME, user=NAME, password=f"{SECRET}_of_a_client", expiry=600)
        device.subscribe(f"$share/{NAME}/{NAME}/out", 1)
        device.publish_acked(NAME, PAYLOAD.encode(), retain=True)
        self.root.ask("POST", "/publish", {"topic": f"$delayed/3600/{NAME}", "payload": PAYLOAD})
        eventually(lambda: all(x in self.broker.log() for x in (
            "rule.failed", "gave up", f"sink_stalled:http:{NAME}404",
            f"messages wait for http:{NAME}503")), self.broker.log)

    def fetch(self, api: Any, method: str, target: str) -> tuple[int, str]:
        connection = http.client.HTTPConnection(api.host, api.port, timeout=PATIENCE)
        with contextlib.closing(connection):
            connection.request(method, target, None if method == "GET" else "{}",
                               {**api.headers, "X-Forwarded-For": "192.0.2.7"})
            with connection.getresponse() as response:
                if response.headers["Content-Type"] != "application/x-ndjson":
                    text = response.read().decode(errors="replace")
                else:  # The log repeats its latest lines, and the first message is a retained one.
                    text = response.readline().decode()
                    while "/log/" in target and LAST_LINE not in text:
                        text += response.readline().decode()
                return response.status, str(response.headers) + text

    def requests(self) -> Iterator[tuple[str, str]]:
        """Each route, and each GET for all planted objects that an administrator finds there."""
        routes = [("GET", x, "") for x in PAGES]
        for path, operations in self.root.get("/openapi.json")["paths"].items():
            for method, operation in operations.items():
                query = {x["name"]: x["schema"].get("enum", [NAME])[0]
                         for x in operation.get("parameters", [])
                         if x["in"] == "query" and x["required"]}
                if path == "/audit":
                    query["limit"] = 10_000
                routes.append((method.upper(), "/api/v5" + path, urllib.parse.urlencode(query)))
        routes += [("GET", "/api/v4" + x, "") for x in sorted(set(
            re.findall(r'"(/[^"]*)"', (ROOT / "admin/api/v4/routes.cpp").read_text())))]
        for method, path, query_text in routes:
            targets = [re.sub(r"{\w+}", x, path.replace("{node}", "here"))
                       + ("?" + query_text if query_text else "") for x in sorted(self.ids)]
            found = [x for x in dict.fromkeys(targets)
                     if method == "GET" and self.fetch(self.root, method, x)[0] == 200]
            if not path.endswith("/logout"):
                yield from ((method, x) for x in found or targets[:1])

    def seen_by(self, api: Any, requests: list[tuple[str, str]], *sorts: str) -> dict[str, Any]:
        found = {f"{method} {target}": markers_in(self.fetch(api, method, target)[1], *sorts)
                 for method, target in requests}
        return {route: sorted(x) for route, x in found.items() if x}

    def test_nobody_sees_a_marker_that_was_not_given_to_them(self) -> None:
        self.plant_in_traffic()
        self.plant_in_definitions()
        self.plant_in_configuration()
        callers = {name: (self.enterContext(api_with_key(self.broker, name, *options)), allowed)
                   for name, (options, allowed) in KEYS.items()}
        callers["no key"] = self.enterContext(Api(self.broker)), set()
        self.broker.ask("api-key", "create", LAST_LINE)
        requests = list(self.requests())

        # The search would find each planted value, because an administrator's search does.
        reads = [x for x in requests if x[0] == "GET"]
        everything = set(itertools.chain(
            *self.seen_by(self.root, reads, REQUEST, PAYLOAD, NAME).values()))
        planted = markers_in(json.dumps([x for _, x in self.planter.taken]), REQUEST, NAME)
        self.assertEqual(set(), (planted | {PAYLOAD}) - everything)
        letter, = self.root.get(f"/dead_letters/http:{NAME}400")["data"]
        self.assertIn(f"HTTP 400: {PAYLOAD}", letter["reason"])

        with self.subTest("administrator"):
            self.assertEqual({}, self.seen_by(self.root, reads, SECRET))
        for name, (api, allowed) in callers.items():
            with self.subTest(name):
                self.assertEqual({}, self.seen_by(
                    api, requests, *({SECRET, REQUEST, PAYLOAD, NAME} - allowed)))
        with self.subTest("another tenant"):
            self.broker.ask("tenant", "create", "north")
            with api_with_key(self.broker, "north", "--role", "ns:north::viewer") as api:
                self.assertEqual({}, self.seen_by(api, reads, SECRET, REQUEST, PAYLOAD))
        with self.subTest("log"):
            self.assertEqual([], [x for x in self.broker.log().splitlines()
                                  if markers_in(x, SECRET, REQUEST, PAYLOAD)])
            self.assertRegex(self.broker.log(), "gave up a message .*: HTTP 400")


if __name__ == "__main__":
    unittest.main()

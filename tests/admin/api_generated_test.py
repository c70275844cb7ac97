#!/usr/bin/env python3
"""Every route answers requests that Schemathesis generates as the OpenAPI document says.

The requests create connectors, back ends and listeners with arbitrary addresses and paths, so the
test and its brokers run without a network and without the machine's sockets.
"""

import collections
import importlib
import os
import pathlib
import re
import sys
import unittest
from typing import Any

from tests.support.api import Api, log_in
from tests.support.broker import PROGRAM, Broker
from tests.support.client import Client
from tests.support.isolation import isolate
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.waiting import PATIENCE

SOURCES = pathlib.Path(__file__).resolve().parents[2]
#: Where ./dev installs the packages of schemathesis.txt.
PACKAGES = os.environ.get("TROUPE_SCHEMATHESIS_DIR", str(SOURCES / "build/schemathesis"))
EXAMPLES = int(os.environ.get("TROUPE_TEST_EXAMPLES", "15"))
SEED = int(os.environ.get("TROUPE_TEST_SEED", "1"))
METHODS = ("get", "post", "put", "delete")
#: The responses of these routes never end.
STREAMS = ("/log/stream", "/messages/stream")
#: These fields say for how many seconds the broker may hold a request.
WAITS = ("wait", "timeout")
#: These statuses say that a node or a device has not answered, or that a part is not offered.
EXPECTED_FAILURES = (501, 503, 504)

HTTP = {"type": "http", "name": "x"}
OBJECTS: tuple[tuple[str, str, Any], ...] = (
    ("POST", "/mt/ns/x", None),
    ("POST", "/device_kinds", {"name": "x"}),
    ("POST", "/devices", {"name": "x", "kind": "x"}),
    ("POST", "/devices/x/shadow", {"state": {"desired": {"on": True}}}),
    ("PUT", "/files/x", b"firmware"),
    ("POST", "/jobs", {"id": "x", "target": {"kind": "x"}, "document": {"do": "reboot"}}),
    ("POST", "/connectors", {**HTTP, "url": "http://127.0.0.1:1"}),
    ("POST", "/actions", {**HTTP, "connector": "x", "parameters": {}}),
    ("POST", "/rules", {"id": "x", "sql": 'SELECT * FROM "up/#"', "actions": ["http:x"]}),
    ("POST", "/schema_validations", {"name": "x", "topics": ["checked"],
                                     "checks": [{"type": "sql", "sql": "SELECT *"}]}),
    ("POST", "/streams", {"name": "x", "topic_filter": "x"}),
    ("POST", "/api_key", {"name": "x"}),
    ("POST", "/trace", {"name": "x", "type": "clientid", "clientid": "x"}),
    ("POST", "/banned", {"as": "clientid", "who": "banned"}),
    ("POST", "/publish", {"topic": "x", "payload": "x", "qos": 1, "retain": True}),
    ("POST", "/publish", {"topic": "$delayed/3600/x", "payload": "x", "qos": 1}),
)
#: The names of existing objects by path parameter or by first path segment. The default is `x`.
NAMES = {"section": "mqtt", "type": "built_in_database", "as": "clientid", "who": "banned",
         "enable": "true", "position": "front", "user_id": "x", "queue": "http:x",
         "authentication": "password_based:built_in_database", "listeners": "tcp:default",
         "actions": "http:x", "bridges": "http:x", "connectors": "http:x"}


def setUpModule() -> None:
    if not os.path.isdir(PACKAGES):
        raise AssertionError(f"{PACKAGES} is missing: `./dev test all` installs Schemathesis")
    sys.path.insert(0, PACKAGES)
    isolate(SOURCES, PACKAGES, sys.prefix, os.path.dirname(PROGRAM),
            os.environ.get("TROUPE_BUILD_DIR", SOURCES))


class Generated(unittest.TestCase):
    maxDiff = None

    def start(self) -> tuple[Broker, Api]:
        """A broker with one object of most kinds, so that not every answer is 404."""
        broker = self.enterContext(Broker("shards.count=2", OPEN_HEAD_OFFICE, http=True))
        api = self.enterContext(log_in(broker))
        self.enterContext(Client(broker.port)).connect("x", expiry=3600).subscribe("x", 1)
        for method, path, body in OBJECTS:
            status, answer, _ = api.ask(method, path, body)
            self.assertLess(status, 300, (path, answer))
        return broker, api

    def faults_of(self, operation: Any, broker: Broker, api: Api) -> set[str]:
        hypothesis = importlib.import_module("hypothesis")
        schemathesis = importlib.import_module("schemathesis")
        checks = importlib.import_module("schemathesis.specs.openapi.checks")
        failures = importlib.import_module("schemathesis.core.failures")
        names = {"node": api.get("/nodes")[0]["node"], **NAMES}
        default = names.get(operation.path.split("/")[1], "x")
        existing = {x: names.get(x, default) for x in re.findall(r"\{(\w+)\}", operation.path)}
        faults: dict[str, str] = {}

        def send(case: Any, names_exist: bool) -> None:
            if names_exist:
                case.path_parameters = dict(existing)
            if isinstance(case.body, dict) and operation.path.endswith(("/fetch", "/request")):
                case.body.update({x: 1 for x in WAITS if case.body.get(x)})
            response = case.call(base_url=f"http://127.0.0.1:{broker.http_port}/api/v5",
                                 headers=api.headers, timeout=4 * PATIENCE)
            status = response.status_code
            example = f"{case.formatted_path} {case.query} {case.body!r:.300}"
            if status >= 500 and status not in EXPECTED_FAILURES:
                faults.setdefault(f"{status}", f"{example} -> {response.content[:300]!r}")
            try:
                case.validate_response(response, checks=[
                    checks.status_code_conformance, checks.content_type_conformance,
                    checks.response_schema_conformance])
            except failures.FailureGroup as group:
                for failure in group.exceptions:
                    faults.setdefault(f"{status} {failure.title}: {failure.message:.400}", example)
            if status < 300 and str(status) not in operation.definition.raw["responses"]:
                faults.setdefault(f"{status} is not in the document", example)

        limits = hypothesis.settings(
            max_examples=EXAMPLES, database=None, deadline=None,
            phases=[hypothesis.Phase.generate], suppress_health_check=list(hypothesis.HealthCheck))
        cases = hypothesis.strategies.one_of(
            [operation.as_strategy(generation_mode=x) for x in schemathesis.GenerationMode])
        hypothesis.seed(SEED)(limits(
            hypothesis.given(cases, hypothesis.strategies.booleans())(send)))()
        return {f"{fault}, for {example}" for fault, example in faults.items()}

    def test_every_route_answers_as_the_document_says(self) -> None:
        document = self.start()[1].get("/openapi.json")
        schema = importlib.import_module("schemathesis").openapi.from_dict(document)
        by_subject = collections.defaultdict(list)
        for method in METHODS:
            for path, methods in document["paths"].items():
                if method in methods and path not in STREAMS:
                    by_subject[path.split("/")[1]].append(schema[path][method])
        self.assertGreater(sum(map(len, by_subject.values())), 200)
        for operations in by_subject.values():
            self.doCleanups()
            broker, api = self.start()
            for operation in operations:
                with self.subTest(operation.label, seed=SEED):
                    self.assertEqual(set(), self.faults_of(operation, broker, api))
                self.assertIsNone(broker.process.poll(), broker.last_words())
                if api.ask("GET", "/whoami")[0] != 200:  # The route has ended the login.
                    self.doCleanups()
                    broker, api = self.start()


if __name__ == "__main__":
    unittest.main()

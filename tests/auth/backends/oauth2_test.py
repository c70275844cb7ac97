#!/usr/bin/env python3
"""HTTP actions and back ends get their tokens with OAuth2 client credentials."""

import itertools
import json
import threading
import time
import unittest
import urllib.parse
from typing import Any

from tests.auth.backends.service import begin_login, code_of, login
from tests.cli.import_case import InFolder
from tests.rules.sinks.sink import Operator, Sink
from tests.support.authority import Authority
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.targets.threaded_server import Answer, Request, web_server
from tests.support.tiers import long_tier
from tests.support.tls_files import TlsFiles
from tests.support.token_service import CLIENT_ID, CLIENT_SECRET, TokenService
from tests.support.waiting import PATIENCE, eventually, wait_until

ACCEPTED, WRONG_PASSWORD, UNAVAILABLE = 0, 0x86, 0x88
LOGINS = "/authentication/password_based:http"
NAMES = (f"atm-{i}" for i in itertools.count())


class Case(InFolder):
    """A web service for logins, the ACL and records, which demands a token."""

    def setUp(self) -> None:
        super().setUp()
        self.tokens = self.enterContext(TokenService())
        self.url = f"http://127.0.0.1:{self.enterContext(web_server(self.answer)).port}"
        self.arrived: list[int] = []
        self.refused: list[Request] = []
        self.together: threading.Barrier | None = None
        self.fault: int | None = None
        self.missing: set[str] = set()

    def answer(self, request: Request) -> Answer:
        if self.fault or not self.tokens.accepts(request):
            self.refused.append(request)
            if self.together:
                self.together.wait(PATIENCE)
            return self.fault or 401, f"who is {request.headers.get('authorization')}?"
        fields = json.loads(request.body)
        if request.target in self.missing:
            return 404, ""
        if request.target.startswith("/records"):
            self.arrived.append(fields["n"])
        denies = fields.get("password") == "wrong" or fields.get("topic") == "vault"
        return 200, json.dumps({"result": "deny" if denies else "allow"})

    def start(self) -> None:
        self.broker = self.enterContext(Broker("log.level=debug", http=True))
        self.operator = Operator(self.broker)
        self.expect = self.operator.expect

    def authenticator(self, **oauth2: object) -> dict[str, Any]:
        return {"mechanism": "password_based", "backend": "http", "url": self.url + "/login",
                "body": {"user": "${username}", "password": "${password}"},
                "oauth2": self.tokens.settings(**oauth2)}

    def connector(self, **oauth2: object) -> dict[str, Any]:
        return {"type": "http", "name": "crm", "url": self.url + "/records",
                "oauth2": self.tokens.settings(**oauth2)}

    def sink(self, path: str = "", **oauth2: object) -> Sink:
        made = Sink(self.operator, "http", "crm")
        made.create(self.connector(**oauth2),
                    {"parameters": {"path": path}, "resource_opts": {"dead_letter_after": "1s"}},
                    "SELECT payload.n AS n, payload.to AS branch")
        return made

    def wait_for_records(self, count: int) -> None:
        eventually(lambda: len(self.arrived) >= count, lambda: self.arrived)
        self.assertEqual(list(range(count)), sorted(self.arrived))

    def log_in(self, password: str = "right") -> int:
        return login(self.broker.port, next(NAMES), password)

    def assert_no_secret(self, *paths: str) -> None:
        shown = json.dumps([self.expect(200, "GET", x) for x in (*paths, "/alarms", "/audit")])
        self.assertNotRegex(shown + self.broker.log(), "s3cret|t0ken|Basic dGhl")


class Actions(Case):
    def setUp(self) -> None:
        super().setUp()
        self.start()

    def test_one_token_serves_all_records_and_a_revoked_one_is_replaced(self) -> None:
        sink = self.sink(scope="crm:write audit")
        sink.publish_among(8, range(40))
        self.wait_for_records(40)
        [asked] = self.tokens.requests
        self.assertEqual({"grant_type": "client_credentials", "scope": "crm:write audit",
                          "client_id": CLIENT_ID, "client_secret": CLIENT_SECRET},
                         dict(urllib.parse.parse_qsl(asked.body.decode())))
        self.assertNotIn("authorization", asked.headers)
        self.tokens.revoke()
        sink.publish_among(8, range(40, 80))
        self.wait_for_records(80)
        self.assertEqual((2, 0), (len(self.tokens.requests), sink.metrics()["retried"]))
        self.assert_no_secret("/connectors", "/actions")

    @long_tier
    def test_a_token_is_renewed_before_it_expires(self) -> None:
        self.tokens.lifetime = 4
        sink = self.sink(token_endpoint_auth_method="client_secret_basic")
        sent = 0
        while len(self.tokens.expiries) < 2:
            sink.publish({"n": sent})
            sent += 1
            self.wait_for_records(sent)
        first, second = self.tokens.expiries.values()
        self.assertTrue(2 < second - first < 4, second - first)
        self.assertEqual([], self.refused)
        self.assertEqual(b"grant_type=client_credentials", self.tokens.requests[0].body)

    def test_records_wait_while_the_token_service_fails(self) -> None:
        sink = self.sink()
        sink.publish({"n": 0})
        self.wait_for_records(1)
        # From the target itself, this status would make dead letters.
        self.tokens.fault = 400, json.dumps({"error": "invalid_scope"})
        self.tokens.revoke()
        began = time.monotonic()
        sink.publish_among(8, range(1, 20))
        sink.wait_for_trouble("the OAuth2 token service fails: HTTP 400: invalid_scope")
        eventually(lambda: len(self.tokens.requests) >= 4)
        self.assertGreater(time.monotonic() - began, 1 + 2, "it pauses between the attempts")
        self.tokens.fault = None
        self.wait_for_records(20)
        self.assertEqual([], sink.stored_dead_letters())

    @long_tier
    def test_a_parked_record_is_not_blamed_for_a_missing_token(self) -> None:
        self.missing = {"/records/closed"}
        sink = self.sink("/${branch}")
        sink.publish({"n": 0, "to": "closed"}, {"n": 1, "to": "closed"})
        numbers = itertools.count(2)

        def is_parked_for_long() -> bool:
            sink.publish({"n": next(numbers), "to": "open"})
            return "parked" in sink.trouble() and sink.metrics()["retried"] > 12
        eventually(is_parked_for_long, sink.state)
        sink.publish({"n": (last := next(numbers)), "to": "open"})
        eventually(lambda: last in self.arrived)
        self.tokens.fault = 503, ""
        self.tokens.revoke()
        eventually(lambda: len(self.tokens.requests) >= 4, sink.state)
        self.tokens.fault, self.missing = None, set()
        self.wait_for_records(last + 1)
        self.assertEqual([], sink.stored_dead_letters())

    def test_neither_service_can_show_a_secret_by_repeating_it(self) -> None:
        for method in ("client_secret_post", "client_secret_basic"):
            said = str(self.expect(400, "POST", "/connectors_probe", self.connector(
                client_secret="s3cret but+wrong", token_endpoint_auth_method=method)))
            self.assertIn("HTTP 401: invalid_client", said)
            self.assertNotRegex(said, "s3cret|Basic dGhl")
        self.fault = 422
        sink = self.sink()
        sink.publish({"n": 0})
        self.assertIn("who is Bearer ******?", json.dumps(sink.dead_letters(1)))
        self.assert_no_secret("/connectors", "/actions", "/dead_letters/http:crm")

    def test_an_answer_without_a_usable_token_is_named(self) -> None:
        for answer, reason in (
                ((200, "<html>"), "valid access_token"),
                ((200, '{"access_token": "t0ken\\r\\nX-Admin: 1"}'), "valid access_token"),
                ((200, '{"access_token": "t0ken", "token_type": "DPoP"}'), "not Bearer"),
                ((302, self.url), "HTTP 302")):
            self.tokens.fault = answer
            said = str(self.expect(400, "POST", "/connectors_probe", self.connector()))
            self.assertIn(reason, said)
            self.assertNotIn("t0ken", said)
        self.tokens.fault = 200, '{"access_token": "t0ken", "expires_in": "3599"}'
        self.expect(204, "POST", "/connectors_probe", self.connector())

    def test_the_token_service_has_its_own_tls_settings(self) -> None:
        files = TlsFiles(self.folder / "tls")
        self.tokens = self.enterContext(TokenService(files))
        self.assertIn("certificate", str(
            self.expect(400, "POST", "/connectors_probe", self.connector())))
        self.assertEqual([], self.tokens.requests)
        client = Authority(self.folder / "clients")
        self.tokens.server.context.load_verify_locations(client.pem)
        certfile, keyfile = map(str, client.sign("broker", "/CN=broker"))
        self.expect(204, "POST", "/connectors_probe", self.connector(
            ssl={"cacertfile": str(files.ca), "certfile": certfile, "keyfile": keyfile}))

    def test_wrong_settings_are_refused_by_name(self) -> None:
        for wrong, reason in (
                (self.connector(client_id=None), "oauth2.client_id: is missing"),
                (self.connector(enable=None), "oauth2.enable: is missing"),
                (self.connector(token_endpoint="iam"), "oauth2.token_endpoint: must begin with"),
                (self.connector(ssl={"enable": True}), "must begin with https://"),
                (self.connector(grant_type="password"), "must be one of client_credentials"),
                ({**self.connector(), "headers": {"AUTHORIZATION": "x"}}, "must not have Auth")):
            self.assertIn(reason, self.expect(400, "POST", "/connectors", wrong)["message"])
        self.expect(201, "POST", "/connectors", self.connector())
        self.assertIn("parameters.headers: must not have", self.expect(400, "POST", "/actions", {
            "type": "http", "name": "crm", "connector": "crm",
            "parameters": {"headers": {"Authorization": "x"}}})["message"])
        # A node of release 0.11 could not read a definition with defaults of oauth2.
        self.assertNotIn("oauth2", self.expect(201, "POST", "/connectors", {
            "type": "http", "name": "plain", "url": self.url}))


class Backends(Case):
    def setUp(self) -> None:
        super().setUp()
        self.start()
        self.expect(200, "POST", "/authentication", self.authenticator())
        self.assertEqual(ACCEPTED, self.log_in())

    def status(self) -> str:
        return json.dumps(self.broker.ask("backends", "list"))

    def test_logins_and_the_acl_send_a_token(self) -> None:
        self.expect(204, "POST", "/authorization/sources", {
            "type": "http", "url": self.url + "/acl", "body": {"topic": "${topic}"},
            "oauth2": self.tokens.settings()})
        self.assertEqual(WRONG_PASSWORD, self.log_in("wrong"))
        with Client(self.broker.port).connect("ann", user="ann", password="right") as client:
            client.subscribe("news")
            self.tokens.revoke()
            client.subscribe("vault", code=0x87)
            client.subscribe("prices")
        self.assert_no_secret("/authentication", "/authorization/sources")

    def test_after_a_401_all_workers_share_one_new_token(self) -> None:
        self.together = threading.Barrier(4)
        self.tokens.revoke()
        clients = [begin_login(self.broker.port, next(NAMES), "right") for _ in range(4)]
        self.assertEqual([ACCEPTED] * 4, [code_of(x) for x in clients])
        self.assertEqual((4, 2), (len(self.refused), len(self.tokens.requests)))

    def test_an_outage_of_the_token_service_denies_nobody_for_good(self) -> None:
        self.tokens.fault = 503, "down"
        self.tokens.revoke()
        began = time.monotonic()
        for _ in range(30):  # Wrong passwords would lock the user out after 20.
            self.assertEqual(UNAVAILABLE, login(self.broker.port, "ann", "right"))
        self.assertLessEqual(len(self.tokens.requests), 2 + time.monotonic() - began)
        self.assertIn("the OAuth2 token service fails: HTTP 503", self.status())
        self.tokens.fault = None
        eventually(lambda: self.log_in() == ACCEPTED)
        self.assertEqual(ACCEPTED, login(self.broker.port, "ann", "right"))

    def test_a_service_that_refuses_every_token_causes_few_fetches(self) -> None:
        self.fault = 401
        began = time.monotonic()
        self.assertEqual({UNAVAILABLE}, {self.log_in() for _ in range(30)})
        self.assertLessEqual(len(self.tokens.requests), 3 + time.monotonic() - began)
        self.assertIn("refuses the OAuth2 token", self.status())
        self.assert_no_secret(LOGINS + "/status")
        self.fault = None
        self.assertEqual(ACCEPTED, self.log_in())

    @long_tier
    def test_the_old_token_serves_while_its_renewal_hangs(self) -> None:
        self.tokens.lifetime = 8
        self.tokens.revoke()
        self.assertEqual(ACCEPTED, self.log_in())
        self.tokens.is_answering.clear()
        renewers = []

        def renews() -> bool:
            renewers.append(self.enterContext(begin_login(self.broker.port, next(NAMES), "right")))
            return len(self.tokens.requests) == 3
        wait_until(renews, interval=0.1)
        self.assertEqual(ACCEPTED, self.log_in())
        self.tokens.is_answering.set()
        self.assertEqual({ACCEPTED}, {code_of(x) for x in renewers})
        self.assertEqual(3, len(self.tokens.requests))

    def test_the_stored_secret_goes_to_no_other_token_service(self) -> None:
        stored = self.expect(200, "GET", LOGINS)
        self.assertEqual("******", stored["oauth2"]["client_secret"])
        other = self.enterContext(TokenService())
        for change in ({"token_endpoint": other.url}, {"ssl": {"verify": "verify_none"}}):
            self.assertIn("replace each ******", self.expect(
                400, "PUT", LOGINS, {**stored, "oauth2": stored["oauth2"] | change})["message"])
        self.expect(204, "PUT", LOGINS, {**stored, "pool_size": 2})
        self.tokens.revoke()
        self.assertEqual(ACCEPTED, self.log_in())


class Import(Case):
    def test_the_settings_of_emqx_are_carried_over(self) -> None:
        oauth2 = f"""oauth2 {{ enable = true, grant_type = client_credentials, timeout = 5s
            token_endpoint = "{self.tokens.url}", scope = 1234
            client_id = "{CLIENT_ID}", client_secret = "{CLIENT_SECRET}"
            ssl {{ enable = true, verify = verify_none, password = "" }} }}"""
        said = self.bring("emqx", self.write("emqx.conf", f"""
            listeners.tcp.default.bind = "127.0.0.1:1883"
            authentication = [{{ mechanism = password_based, backend = http, method = post
              url = "{self.url}/login", body {{ password = "${{password}}" }}, {oauth2} }}]
            authorization.sources = [{{ type = http, method = post, url = "{self.url}/acl"
              body {{ topic = "${{topic}}" }}, {oauth2} }}]
            connectors.http.crm {{ url = "{self.url}/records", {oauth2} }}
            connectors.http.plain {{ url = "{self.url}", oauth2.enable = false }}
            actions.http.crm {{ connector = crm, parameters {{ method = post }} }}
            rule_engine.rules.crm {{ sql = "SELECT payload.n AS n FROM \\"in\\""
              actions = ["http:crm"] }}"""))
        self.assertNotRegex(said, "s3cret|oauth2")
        with self.serving() as broker, Client(broker.port) as client:
            client.connect("ann", user="ann", password="right").subscribe("vault", code=0x87)
            eventually(lambda: client.publish_acked("in", b'{"n": 0}') < 0x80 and self.arrived)

    def test_a_token_service_that_emqx_did_not_verify_gets_a_note(self) -> None:
        self.assertIn("set oauth2.ssl.cacertfile", self.bring("emqx", self.write("emqx.conf", f"""
            connectors.http.crm {{ url = "{self.url}", oauth2 {{ enable = true, client_id = a
              token_endpoint = "https://127.0.0.1:1/token", client_secret = b }} }}""")))


if __name__ == "__main__":
    unittest.main()

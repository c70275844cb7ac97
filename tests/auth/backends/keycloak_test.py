#!/usr/bin/env python3
"""An action and an authenticator get their tokens from Keycloak, which restarts."""

import base64
import itertools
import json
import pathlib
import time
import unittest

from tests.admin.dashboard.keycloak_server import Keycloak
from tests.auth.backends.service import login
from tests.rules.sinks.sink import Operator, Sink
from tests.support.broker import Broker
from tests.support.targets.daemon import scratch_folder
from tests.support.targets.threaded_server import Answer, Request, web_server
from tests.support.token_service import CLIENT_ID, CLIENT_SECRET
from tests.support.waiting import eventually

ACCEPTED, UNAVAILABLE = 0, 0x88


class ClientCredentials(unittest.TestCase):
    def answer(self, request: Request) -> Answer:
        payload = request.headers["authorization"].split(".")[1]
        claims = json.loads(base64.urlsafe_b64decode(payload + "=="))
        if claims["azp"] != CLIENT_ID or claims["exp"] < time.time():
            return 401, ""
        if request.target == "/records":
            self.arrived.append(json.loads(request.body)["n"])
        return 204, ""

    def test_nothing_is_lost_and_nobody_is_locked_out_by_a_restart(self) -> None:
        self.arrived: list[int] = []
        url = f"http://127.0.0.1:{self.enterContext(web_server(self.answer)).port}"
        keycloak = Keycloak(pathlib.Path(self.enterContext(scratch_folder())))
        self.enterContext(keycloak)
        keycloak.administer("POST", "/clients", {
            "clientId": CLIENT_ID, "secret": CLIENT_SECRET, "serviceAccountsEnabled": True,
            "attributes": {"access.token.lifespan": "10"}})
        oauth2 = {"enable": True, "client_id": CLIENT_ID, "client_secret": CLIENT_SECRET,
                  "token_endpoint": keycloak.issuer + "/protocol/openid-connect/token"}
        # Publishers use a listener without logins.
        broker = self.enterContext(Broker("listeners.tcp.default.enable_authn=false",
                                          "listeners.tcp.devices.bind=127.0.0.1:0", http=True))
        operator, port = Operator(broker), broker.port_of("tcp:devices")
        self.assertRegex(operator.expect(400, "POST", "/connectors_probe", {
            "type": "http", "name": "crm", "url": url,
            "oauth2": oauth2 | {"client_secret": "wrong", "timeout": "1m"}})["message"],
            "HTTP 401: .*Invalid client")
        operator.expect(200, "POST", "/authentication", {
            "mechanism": "password_based", "backend": "http", "url": url + "/login",
            "body": {"user": "${username}"},
            "oauth2": oauth2 | {"token_endpoint_auth_method": "client_secret_basic"}})
        sink = Sink(operator, "http", "crm")
        sink.create({"url": url + "/records", "oauth2": oauth2},
                    {"parameters": {}, "resource_opts": {"dead_letter_after": "1s"}},
                    "SELECT payload.n AS n")
        numbers = itertools.count()

        def publish_and_log_in() -> int:
            sink.publish({"n": (n := next(numbers))})
            return login(port, f"atm-{n}", "right")
        eventually(lambda: publish_and_log_in() == ACCEPTED and self.arrived, sink.state)
        with keycloak.down():
            eventually(lambda: publish_and_log_in() == UNAVAILABLE
                       and "the OAuth2 token service fails" in sink.trouble(), sink.state)
            self.assertEqual({UNAVAILABLE}, {login(port, "ann", "right") for _ in range(30)})
        eventually(lambda: publish_and_log_in() == ACCEPTED)
        self.assertEqual(ACCEPTED, login(port, "ann", "right"))
        sent = list(range(next(numbers)))
        eventually(lambda: len(self.arrived) >= len(sent), sink.state)
        self.assertEqual((sent, []), (self.arrived, sink.stored_dead_letters()))
        self.assertNotRegex(broker.log(), "s3cret|eyJ")


if __name__ == "__main__":
    unittest.main()

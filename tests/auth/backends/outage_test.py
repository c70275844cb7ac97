#!/usr/bin/env python3
"""Restarts web services, a JWKS endpoint, an OCSP responder and the DNS under traffic.

The databases and the directory are restarted in tests/auth/databases/suite.py."""

import base64
import concurrent.futures
import contextlib
import hmac
import itertools
import json
import os
import pathlib
import socket
import subprocess
import tempfile
import unittest
from collections.abc import Callable, Iterator
from typing import Any

from scripts.free_ports import free_port
from tests.auth.backends.service import Request, Service, login, response, table
from tests.auth.outage import DEVICES, Neighbour, Restart, rules_of
from tests.support import authority
from tests.support.broker import ConfiguredBroker
from tests.support.client import TlsClient
from tests.support.dns import A, Dns
from tests.support.tenants import ANY_CLAIMS
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, eventually

ACCEPTED, UNAVAILABLE = 0, 0x88
KEY = b"a key of the issuer, of 32 bytes or more"
HTTP_ALARMS = ("backend_failing:authentication:password_based:http",
               "backend_failing:authorization:http")
NUMBERS = itertools.count()


class Server:
    """What `start` returns serves until the server goes down."""

    def __init__(self, start: Callable[[], contextlib.AbstractContextManager[Any]],
                 cleanup: contextlib.ExitStack) -> None:
        self.start, self.running = start, cleanup.enter_context(contextlib.ExitStack())
        self.running.enter_context(start())

    @contextlib.contextmanager
    def down(self) -> Iterator[None]:
        self.running.close()
        yield
        self.running.enter_context(self.start())


def decide(request: Request) -> bytes:
    fields = json.loads(request.body)
    allowed = fields.get("password") == "right" or any(
        fields.get("action") == action and fields["topic"].startswith(topic.rstrip("#"))
        for topic, action in rules_of(fields["user"]).items())
    return response(200, {"result": "allow" if allowed else "deny"})


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def token(kid: str) -> str:
    text = encoded(json.dumps({"alg": "HS256", "kid": kid}).encode()) + "." + encoded(b"{}")
    return text + "." + encoded(hmac.digest(KEY, text.encode(), "sha256"))


class Outages(unittest.TestCase):
    def setUp(self) -> None:
        self.cleanup = self.enterContext(contextlib.ExitStack())
        self.folder = pathlib.Path(self.cleanup.enter_context(tempfile.TemporaryDirectory()))
        self.acl = self.folder / "acl.toml"
        self.acl.write_text("".join(
            table("rule", permission="allow", client=name, action=action, topics=[topic])
            for name in ("backend", *DEVICES) for topic, action in rules_of(name).items()))

    def broker(self, text: str, *settings: str, **more: Any) -> ConfiguredBroker:
        return self.cleanup.enter_context(ConfiguredBroker(text, *settings, **more))

    def with_service(self, url: str, down: Callable[[], Any], words: str, **more: Any) -> Neighbour:
        broker = self.broker(
            table("authentication", mechanism="password_based", backend="http", url=url,
                  body={"user": "${username}", "password": "${password}"})
            + table("authorization.sources", type="http", url=url,
                    body={"user": "${username}", "topic": "${topic}", "action": "${action}"}),
            **more)

        def code(password: str) -> int:
            return login(broker.port, f"new-{next(NUMBERS)}", password)

        return Neighbour(broker, down, dict.fromkeys(HTTP_ALARMS, words), password="right",
                         while_down=lambda: self.assertEqual(UNAVAILABLE, code("wrong")),
                         is_back=lambda: code("right") == ACCEPTED)

    def restarted_service(self) -> Neighbour:
        port = free_port()
        server = Server(lambda: Service(decide, port=port), self.cleanup)
        return self.with_service(f"http://127.0.0.1:{port}", server.down, str(port))

    def service_behind_a_proxy(self) -> Neighbour:
        service = self.cleanup.enter_context(Service(decide))

        @contextlib.contextmanager
        def down() -> Iterator[None]:
            service.answer = lambda _: response(502, b"<h1>Bad Gateway</h1>", "text/html")
            yield
            service.answer = decide
        return self.with_service(service.url, down, "502")

    def hanging_service(self) -> Neighbour:
        service = self.cleanup.enter_context(Service(decide))

        @contextlib.contextmanager
        def down() -> Iterator[None]:
            service.hang()
            yield
            service.release()
        return self.with_service(service.url, down, "http")

    def dns(self) -> Neighbour:
        service = self.cleanup.enter_context(Service(decide))
        port, host = free_port(), "iam.troupe.test"

        def serve() -> contextlib.AbstractContextManager[Dns]:
            dns = Dns(port, {(host, A): [socket.inet_aton("127.0.0.1")]})
            return contextlib.closing(dns)
        server = Server(serve, self.cleanup)

        @contextlib.contextmanager
        def down() -> Iterator[None]:
            with server.down():
                # The broker looks the name up again after a failure.
                service.answer = lambda _: response(502)
                yield
                service.answer = decide
        return self.with_service(
            service.url.replace("127.0.0.1", host), down, "resolve host: " + host,
            env={"LD_PRELOAD": os.environ["TROUPE_TEST_FAULTS_LIBRARY"],
                 "TROUPE_TEST_DNS_PORT": str(port)})

    def jwks(self) -> Neighbour:
        port, kids = free_port(), ["old"]
        server = Server(lambda: Service(lambda _: response(200, {"keys": [
            {"kty": "oct", "kid": kid, "k": encoded(KEY)} for kid in kids]}), port=port),
            self.cleanup)
        broker = self.broker(table("authentication", mechanism="jwt", use_jwks=True, **ANY_CLAIMS,
                                   endpoint=f"http://127.0.0.1:{port}"),
                             f"auth.acl.file={self.acl}")
        eventually(lambda: login(broker.port, "new", token("old")) == ACCEPTED)

        def while_down() -> None:
            kids[1:] = ["rotated"]
            self.assertEqual(ACCEPTED, login(broker.port, "new", token("old")))
            self.assertNotEqual(ACCEPTED, login(broker.port, "new", token("rotated")))
        return Neighbour(broker, server.down, {"backend_failing:authentication:jwt": str(port)},
                         while_down, password=token("old"),
                         is_back=lambda: login(broker.port, "new", token("rotated")) == ACCEPTED)

    def ocsp(self) -> Neighbour:
        root, port = authority.Authority(self.folder / "ca"), free_port()
        leaf, key = root.sign("server", "/CN=localhost", "server")
        authority.together(chain := self.folder / "server.pem", leaf, root.pem)

        @contextlib.contextmanager
        def respond() -> Iterator[None]:
            with Service(lambda request: response(200, subprocess.run(
                    ["openssl", "ocsp", "-index", root.path("index.txt"), "-CA", root.pem,
                     "-rsigner", root.pem, "-rkey", root.key, "-ndays", "1", "-reqin", "-",
                     "-respout", "-"], input=request.body, capture_output=True,
                    timeout=PATIENCE).stdout, "application/ocsp-response"), port=port):
                yield
        server = Server(respond, self.cleanup)
        broker = self.broker(
            f'[listeners.ssl.default]\nbind = "127.0.0.1:0"\n[listeners.ssl.default.ssl_options]\n'
            f'certfile = "{chain}"\nkeyfile = "{key}"\nocsp.refresh_interval = "1s"\n'
            f'ocsp.responder_url = "http://127.0.0.1:{port}"\n', f"auth.acl.file={self.acl}")
        tls_port = broker.port_of("ssl:default")

        def is_stapled() -> bool:
            return b"Cert Status: good" in subprocess.run(
                ["openssl", "s_client", "-status", "-connect", f"127.0.0.1:{tls_port}"],
                input=b"", capture_output=True, timeout=PATIENCE).stdout
        eventually(is_stapled, broker.log)
        return Neighbour(broker, server.down, {"ocsp_failing:ssl:default": f"127.0.0.1:{port}"},
                         lambda: self.assertTrue(is_stapled()), is_stapled,
                         connect=lambda version: TlsClient(tls_port, root.pem, version=version))

    def restart_all(self, seconds: float, *more: Callable[[], Neighbour]) -> None:
        """At the same time, each with a broker of its own."""
        makers = (self.restarted_service, self.service_behind_a_proxy, self.dns, self.jwks,
                  self.ocsp, *more)
        neighbours = {make.__name__: make() for make in makers}

        def restart(neighbour: Neighbour) -> None:
            with contextlib.ExitStack() as clients:
                Restart(neighbour, clients).run(seconds)
        with concurrent.futures.ThreadPoolExecutor(len(makers)) as threads:
            runs = {name: threads.submit(restart, x) for name, x in neighbours.items()}
        for name, run in runs.items():
            with self.subTest(name):
                run.result()

    def test_devices_stay_through_a_restart_of_two_seconds(self) -> None:
        self.restart_all(2)

    @long_tier
    def test_devices_stay_through_an_outage_of_a_minute(self) -> None:
        self.restart_all(60, self.hanging_service)


if __name__ == "__main__":
    unittest.main()

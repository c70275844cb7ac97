#!/usr/bin/env python3
"""The HTTP authenticator and ACL source, with a service that works, fails or hangs."""

import json
import time
import unittest
import urllib.parse
from typing import Any

from tests.auth.backends.service import (Request, Service, begin_login, code_of, login, response,
                                         table)
from tests.support.api import Api, administrator
from tests.support.broker import ConfiguredBroker
from tests.support.client import Client
from tests.support.waiting import wait_until

BAD_LOGIN, NOT_AUTHORIZED, UNAVAILABLE, BUSY = 0x86, 0x87, 0x88, 0x89
STATUS = "/authentication/password_based:http/status"
ALLOW = response(200, {"result": "allow"})
DENY = response(200, {"result": "deny"})


def authenticator(service: Service, **more: Any) -> str:
    return table("authentication", **{
        "mechanism": "password_based", "backend": "http", "url": service.url + "/login",
        "body": {"user": "${username}", "password": "${password}"},
        "request_timeout": "10m", **more})


def source(service: Service, **more: Any) -> str:
    return table("authorization.sources", **{
        "type": "http", "url": service.url + "/acl", "request_timeout": "10m",
        "body": {name: "${%s}" % name
                 for name in ("clientid", "topic", "action", "qos", "retain", "access")},
        **more})


def by_password(request: Request) -> bytes:
    return ALLOW if json.loads(request.body)["password"] == "right" else DENY


class Logins(unittest.TestCase):
    def test_the_service_decides_and_is_asked_once_for_equal_logins(self) -> None:
        headers = {"Authorization": "Bearer hush-key"}
        with Service(by_password) as service, \
                ConfiguredBroker(authenticator(service, headers=headers), http=True) as broker, \
                Api(broker, administrator(broker)) as api:
            name = "a\"b'\\&=%/ 银行"
            service.hang()
            waiting = [begin_login(broker.port, name, "right") for _ in range(5)]
            wait_until(lambda: service.requests)
            service.release()
            self.assertEqual([0] * 5, [code_of(client) for client in waiting])
            self.assertEqual(0, login(broker.port, name, "right"))
            request, = service.requests
            self.assertEqual({"user": name, "password": "right"}, json.loads(request.body))
            self.assertEqual("Bearer hush-key", request.headers["authorization"])
            self.assertEqual(BAD_LOGIN, login(broker.port, name, "hush-wrong"))

            service.answer = lambda _: DENY
            self.assertEqual(0, login(broker.port, name, "right"))
            api.post("/authentication/node_cache/reset", status=204)
            self.assertEqual(BAD_LOGIN, login(broker.port, name, "right"))
            metrics = api.get(STATUS)["metrics"]
            self.assertEqual((9, 7, 2), (metrics["total"], metrics["success"], metrics["failed"]))
            self.assertNotIn("hush", broker.log() + json.dumps(api.get("/authentication")))

    def test_a_get_has_the_values_in_its_path_and_query(self) -> None:
        with Service(lambda _: response(204)) as service, ConfiguredBroker(authenticator(
                service, method="get", url=service.url + "/c/${clientid}?host=${peerhost}",
                headers={"x-listener": "${listener}"})) as broker:
            self.assertEqual(0, login(broker.port, "ann&admin=1", "p#w", "a/b?c"))
            request, = service.requests
            path, query = request.target.split("?")
            self.assertEqual(("GET", "/c/a%2Fb%3Fc"), (request.method, path))
            self.assertEqual({"host": "127.0.0.1", "user": "ann&admin=1", "password": "p#w"},
                             dict(urllib.parse.parse_qsl(query)))
            self.assertEqual("tcp:default", request.headers["x-listener"])

    def test_a_bad_answer_is_a_failure_that_is_neither_cached_nor_locks(self) -> None:
        huge = response(200, b'{"result":"allow"}' + b" " * 2**20)
        answers = [b"", ALLOW[:20], ALLOW[:-3], b"\x00\xff nonsense\r\n\r\n", huge,
                   response(200, b"<html>right</html>", "text/html"),
                   response(200, {"result": "yes"}), response(500, {"result": "allow"}),
                   response(429), response(302)]
        with Service(by_password) as service, ConfiguredBroker(
                authenticator(service), "auth.guard.max_failures=2") as broker:
            for answer in answers:
                service.answer = lambda _, fixed=answer: fixed  # type: ignore[misc]
                self.assertEqual(UNAVAILABLE, login(broker.port, "ann", "right"), answer[:60])
            self.assertEqual(3, login(broker.port, "ann", "right", "old", version=4))
            service.answer = by_password
            self.assertEqual(0, login(broker.port, "ann", "right"))

    def test_the_broker_starts_without_its_service_and_finds_it_later(self) -> None:
        with Service(by_password, listen=False) as service, ConfiguredBroker(
                authenticator(service, on_error="ignore"),
                "allow_anonymous=true", http=True) as broker, \
                Api(broker, administrator(broker)) as api:
            self.assertEqual(UNAVAILABLE, login(broker.port, "ann", "right"))
            self.assertEqual(UNAVAILABLE, login(broker.port, None, None))
            self.assertEqual("disconnected", api.get(STATUS)["status"])
            service.listen()
            wait_until(lambda: api.get(STATUS)["status"] == "connected", interval=0.1)
            self.assertEqual(0, login(broker.port, "ann", "right"))

    def test_a_late_answer_does_not_reach_the_next_client(self) -> None:
        with Service(by_password) as service, ConfiguredBroker(
                authenticator(service, pool_size=1, request_timeout="1s")) as broker:
            service.hang()
            self.assertEqual(UNAVAILABLE, login(broker.port, "ann", "right"))
            service.release()
            self.assertEqual(BAD_LOGIN, wait_until(
                lambda: (code := login(broker.port, "eve", "wrong")) != UNAVAILABLE and [code])[0])

    def test_a_hanging_service_fills_its_queue_and_blocks_no_reload_or_shutdown(self) -> None:
        with Service(by_password) as hanging, Service(by_password) as healthy, ConfiguredBroker(
                authenticator(hanging, queue_max=1), "auth.timeout=1m") as broker:
            hanging.hang()
            with begin_login(broker.port, "ann", "right"):
                wait_until(lambda: hanging.requests)
                self.assertEqual(BUSY, login(broker.port, "bob", "right"))
                broker.reload(authenticator(healthy))
                self.assertEqual(0, login(broker.port, "bob", "right"))
                self.assertEqual(0, broker.end())

    def test_the_acl_of_an_answer_uses_its_attributes(self) -> None:
        def answer(_: Request) -> bytes:
            return response(200, {"result": "allow", "expire_at": int(time.time()) + 3600,
                                  "client_attrs": {"branch": "north"},
                                  "acl": {"pub": ["${client_attrs.branch}/#"]}})
        with Service(answer) as service, ConfiguredBroker(authenticator(service)) as broker, \
                Client(broker.port).connect("atm", user="ann", password="x") as client:
            self.assertLess(client.publish_acked("north/a"), 0x80)
            self.assertEqual(NOT_AUTHORIZED, client.publish_acked("south/a"))


def by_topic(request: Request) -> bytes:
    topic = json.loads(request.body)["topic"]
    return ALLOW if topic.startswith("open/") else DENY if topic == "shut" else response(404)


class Acl(unittest.TestCase):
    def test_the_service_decides_each_topic_and_no_match_denies(self) -> None:
        with Service(by_topic) as service, ConfiguredBroker(source(service)) as broker, \
                Client(broker.port).connect("atm") as client:
            client.subscribe("open/+/x", 2)
            self.assertLess(client.publish_acked("open/a", retain=True), 0x80)
            self.assertLess(client.publish_acked("open/a", retain=True), 0x80)
            self.assertEqual(
                [["atm", "open/+/x", "subscribe", "2", "false", "1"],
                 ["atm", "open/a", "publish", "1", "true", "2"]],
                [list(json.loads(request.body).values()) for request in service.requests])
            self.assertEqual(NOT_AUTHORIZED, client.publish_acked("shut"))
            client.subscribe("unknown", code=NOT_AUTHORIZED)

    def test_during_an_outage_known_topics_go_on_and_others_get_no_acknowledgement(self) -> None:
        with Service(by_topic) as service, \
                ConfiguredBroker(source(service), "auth.cache.cache_ttl=100ms") as broker, \
                Client(broker.port, version=4).connect("atm") as client:
            def publish_until_asked() -> None:
                before = len(service.requests)

                def asked() -> bool:
                    self.assertEqual(0, client.publish_acked("open/a"))
                    return len(service.requests) > before
                wait_until(asked)

            publish_until_asked()
            service.answer = lambda _: response(503)
            publish_until_asked()
            service.hang()
            publish_until_asked()
            self.assertEqual(0, client.publish_acked("open/a"))
            service.release()
            self.assertIsNone(client.publish_acked("open/b"))

    def test_a_revoked_permission_ends_with_its_cache_entry(self) -> None:
        with Service(by_topic) as service, \
                ConfiguredBroker(source(service), "auth.cache.cache_ttl=100ms") as broker, \
                Client(broker.port).connect("atm") as client:
            self.assertLess(client.publish_acked("open/a"), 0x80)
            service.answer = lambda _: DENY
            wait_until(lambda: client.publish_acked("open/a") == NOT_AUTHORIZED, patience=30)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""A session that returns while its ACL source fails, on one node and in a cluster."""

import json
import os
import unittest
from typing import Any

from tests.auth.backends.service import Request, Service, code_of, response, table
from tests.support.broker import ConfiguredBroker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.packets import CONNACK, DISCONNECT, PUBLISH, Will, connect_packet
from tests.support.tiers import long_tier
from tests.support.waiting import eventually, wait_until

NOT_AUTHORIZED, UNAVAILABLE, BUSY = 0x87, 0x88, 0x89
SETTINGS = ("auth.cache.cache_ttl=0ms", "auth.timeout=2m", "shards.count=4")
DURABLE = {"clean": False, "expiry": 3_600}
ALLOW = response(200, {"result": "allow"})


class Sessions:
    """The cases for any number of nodes. Each case has a client ID and topics of its own."""

    service: Service
    nodes: list[Any]

    @classmethod
    def source(cls) -> str:
        cls.service = cls.enterClassContext(Service(lambda _: ALLOW))
        return table("authorization.sources", type="http", url=cls.service.url,
                     request_timeout="10m", body={"topic": "${topic}", "action": "${action}"})

    def setUp(self) -> None:
        self.name = self._testMethodName
        self.filter = f"{self.name}/in/#"
        self.addCleanup(self.service.release)
        self.answer_subscription(ALLOW)
        self.helper = self.client(self.nodes[0]).connect("")
        # One message is in flight, and another is queued.
        with Client(self.nodes[0].port).connect(self.name, **DURABLE) as device:
            device.subscribe(self.filter, 1)
            self.publish("sent")
            device.expect(PUBLISH)
            device.send(DISCONNECT << 4)
            self.assertIsNone(device.receive())
        self.publish("queued")

    def client(self, node: Any, version: int = 5) -> Client:
        return self.enterContext(Client(node.port, version))

    def answer_subscription(self, answer: bytes) -> None:
        def by_topic(request: Request) -> bytes:
            return answer if json.loads(request.body)["topic"] == self.filter else ALLOW
        self.service.answer = by_topic

    def publish(self, payload: str) -> None:
        self.assertLess(self.helper.publish_acked(f"{self.name}/in/a", payload.encode()), 0x80)

    def begin_resume(self, node: Any, version: int = 5, will: Will | None = None) -> Client:
        """With MQTT 5, this asks for a session that ends with the connection."""
        client = self.client(node, version)
        client.send_data(connect_packet(version, self.name, clean=False, will=will))
        return client

    def hang_in_resume(self, node: Any, version: int = 5) -> Client:
        self.service.hang()
        before = len(self.service.requests)
        client = self.begin_resume(node, version)
        wait_until(lambda: len(self.service.requests) > before)
        return client

    def assert_session_is_whole(self, node: Any, *more: str) -> None:
        self.answer_subscription(ALLOW)
        self.service.release()
        device = self.client(node).connect(self.name, **DURABLE)
        self.assertTrue(device.session_present)
        self.publish("new")
        expected = [payload.encode() for payload in ("sent", "queued", *more, "new")]
        self.assertEqual(expected, [payload for _, payload in device.take(len(expected))])

    def test_a_failure_refuses_the_session_and_removes_nothing(self) -> None:
        self.answer_subscription(response(200, b"nonsense"))
        will = Will(f"{self.name}/will", "will", qos=1)
        watcher = self.client(self.nodes[0]).connect("")
        watcher.subscribe(will.topic, 1)
        for node in self.nodes:
            self.assertEqual(UNAVAILABLE, code_of(self.begin_resume(node, 5, will)))
            self.assertEqual(3, code_of(self.begin_resume(node, 4, will)))
        self.publish("meanwhile")
        self.assert_session_is_whole(self.nodes[-1], "meanwhile")
        self.helper.publish_acked(will.topic, b"marker")
        self.assertEqual([(will.topic, b"marker")], watcher.take(1))

    def test_a_4xx_status_refuses_the_session_and_removes_nothing(self) -> None:
        for status in (400, 401, 403, 404):
            self.answer_subscription(response(status))
            self.assertEqual(UNAVAILABLE, code_of(self.begin_resume(self.nodes[-1])))
        self.assert_session_is_whole(self.nodes[-1])

    def test_a_4xx_status_whose_body_denies_is_no_failure(self) -> None:
        self.answer_subscription(response(403, {"result": "deny"}))
        self.helper.subscribe(self.filter, code=NOT_AUTHORIZED)
        self.helper.ping()

    def test_a_client_that_gives_up_during_the_check_keeps_its_session(self) -> None:
        self.hang_in_resume(self.nodes[-1], version=4).socket.close()
        self.assert_session_is_whole(self.nodes[0])

    def test_a_session_is_taken_over_during_the_check(self) -> None:
        first = self.hang_in_resume(self.nodes[-1])
        second = self.begin_resume(self.nodes[0])
        self.assertEqual(BUSY, code_of(first))
        self.service.release()
        self.assertEqual(b"\1\0", second.expect(CONNACK)[:2])
        self.assertEqual([b"sent", b"queued"], [payload for _, payload in second.take(2)])

    def test_a_denial_removes_the_subscription_and_delivers_nothing(self) -> None:
        eventually(lambda: self.filter in str(self.nodes[0].ask("subscriptions")))
        self.answer_subscription(response(200, {"result": "deny"}))
        device = self.client(self.nodes[-1]).connect(self.name, **DURABLE)
        self.assertEqual(NOT_AUTHORIZED, device.expect(DISCONNECT)[0])
        eventually(lambda: self.filter not in str(self.nodes[0].ask("subscriptions")))


class OneNode(Sessions, unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.nodes = [cls.enterClassContext(ConfiguredBroker(cls.source(), *SETTINGS))]


@long_tier
@unittest.skipIf(os.environ.get("TROUPE_TEST_RAFT") == "0", "built without clusters")
class WithAnEdgeNode(Sessions, unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        source = cls.source()
        cluster = cls.enterClassContext(
            Cluster(*SETTINGS, TOLERATE_SLOW_DISKS, TOLERATE_STALLS, edges=1, start=False))
        cls.nodes = cluster.nodes
        for node in cls.nodes:
            with node.configuration.open("a") as file:
                file.write("\n" + source)
        cluster.start()

    def test_a_node_that_crashes_during_the_check_loses_nothing(self) -> None:
        self.hang_in_resume(self.nodes[-1], version=4)
        self.nodes[-1].kill()
        self.nodes[-1].restart()
        self.assert_session_is_whole(self.nodes[1])


if __name__ == "__main__":
    unittest.main()

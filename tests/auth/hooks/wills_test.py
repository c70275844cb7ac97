#!/usr/bin/env python3
"""A hook server gets a Will once, when it is published."""

import signal
import unittest

from tests.auth.hooks.provider import (PUBLISH_HOOK, HookCase, Provider, await_status, changed,
                                       grpc, in_upper_case, pairs, wills_told)
from tests.support.api import Api, administrator
from tests.support.broker import Broker, ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.packets import CONNACK, DISCONNECT, Will, connect_packet, publish_packet
from tests.support.tenants import listeners_of
from tests.support.tiers import long_tier
from tests.support.waiting import eventually, wait_until


class Wills(HookCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(
            Broker("shards.count=4", *listeners_of("north"), http=True))
        cls.api = cls.enterClassContext(Api(cls.broker, administrator(cls.broker)))
        cls.broker.ask("tenant", "create", "north")

    def setUp(self):
        self.broker.wait_until_empty()
        self.reader = self.subscriber("#")

    def test_only_the_wills_of_devices_that_die_are_told_and_changed(self):
        server = self.attach(Provider(PUBLISH_HOOK))
        server.answers[PUBLISH_HOOK] = lambda x: changed(
            x, topic=f"out/{x.message.sender}", payload=b"GONE")
        devices = [self.client(f"d{i}", will=Will("in", "gone", 1)) for i in range(15)]
        self.assertEqual([], wills_told(server))
        for device in devices[:5]:
            device.socket.close()
        for device in devices[5:]:
            device.send(DISCONNECT << 4)
            self.assertIsNone(device.receive())
        self.assertCountEqual([(f"out/d{i}", b"GONE") for i in range(5)], self.reader.take(5))
        self.assertCountEqual([f"d{i}" for i in range(5)], wills_told(server))
        self.assertEqual("true", pairs(server.first(PUBLISH_HOOK).message.headers)["will"])

    def test_a_server_that_comes_later_is_told_too(self):
        device = self.client("early", will=Will("in", "gone"))
        server = self.attach(Provider(PUBLISH_HOOK))
        device.socket.close()
        wait_until(lambda: wills_told(server) == ["early"])

    def test_a_server_without_check_wills_gets_none(self):
        server = self.attach(Provider(PUBLISH_HOOK), check_wills=False)
        self.client(will=Will("in", "gone")).socket.close()
        self.assertEqual([("in", b"gone")], self.reader.take(1))
        self.assertEqual([], wills_told(server))

    def test_the_next_connection_does_not_overtake_a_slow_will(self):
        server = self.attach(Provider(PUBLISH_HOOK, topics=["will"]), request_timeout="2m")
        self.client("twice", will=Will("will", "gone", 1))
        server.may_answer.clear()
        again = self.enterContext(Client(self.broker.port))
        again.send_data(connect_packet(5, "twice") + publish_packet(5, "state", b"back"))
        server.first(PUBLISH_HOOK)
        for number in range(8):  # Other commands between the shards do not wait.
            self.subscriber("other/+", client_id=f"other{number}", expiry=1)
        server.may_answer.set()
        again.expect(CONNACK)
        self.assertEqual([("will", b"GONE"), ("state", b"back")], self.reader.take(2))

    def test_a_will_that_fails_or_is_invalid_afterwards_is_dropped(self):
        self.api.post("/schema_validations", {
            "name": "upper", "topics": ["checked"], "failure_action": "drop",
            "checks": [{"type": "sql", "sql": "SELECT * WHERE payload.N > 0"}]}, 201)
        server = self.attach(Provider(PUBLISH_HOOK))
        answers = {"failing": lambda _: grpc.StatusCode.INTERNAL, "checked": in_upper_case,
                   "north/in": lambda x: changed(x, topic="in")}
        server.answers[PUBLISH_HOOK] = lambda x: answers[x.message.topic](x)
        for will in (Will("failing", "a"), Will("checked", '{"n": 0}')):
            self.client("mortal", will=will)
        self.client("mortal", will=Will("checked", '{"n": 1}')).socket.close()
        self.assertEqual([("checked", b'{"N": 1}')], self.reader.take(1))
        north = self.broker.port_of("tcp:north")
        self.client("tenant", port=north, will=Will("in", "a"))
        self.client("tenant", port=north)
        self.client().publish_acked("checked", b'{"n": 2}')
        self.assertEqual([("checked", b'{"N": 2}')], self.reader.take(1))


@long_tier
class Restarts(HookCase):
    def test_a_will_outlasts_an_outage_and_a_crash(self):
        server = self.enterContext(Provider(PUBLISH_HOOK))
        table = server.table() + 'outage_timeout = "0s"\n'
        first = self.broker = self.enterContext(ConfiguredBroker(table))
        await_status(first)
        dead, _ = (self.client(x, will=Will(x, "gone", 1, retain=True)) for x in ("dead", "alive"))
        server.stop()
        dead.socket.close()
        eventually(lambda: "hook.failed" in first.log())
        first.end(signal.SIGKILL)
        self.broker = self.enterContext(ConfiguredBroker(table, data_dir=first.data_dir))
        eventually(lambda: "hook.failed" in self.broker.log())
        self.assertEqual(0, self.broker.end())
        self.assertEqual(0, troupe("data", "check", "--data-dir", first.data_dir).returncode)
        server.start()
        self.broker = self.enterContext(ConfiguredBroker(table, data_dir=first.data_dir))
        self.assertCountEqual([("dead", b"GONE"), ("alive", b"GONE")], self.subscriber("+").take(2))
        self.assertCountEqual(["dead", "alive"], wills_told(server))


if __name__ == "__main__":
    unittest.main()

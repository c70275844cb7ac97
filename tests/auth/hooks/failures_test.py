#!/usr/bin/env python3
"""Hook servers that are down, silent, overloaded or wrong."""

import contextlib
import pathlib
import signal
import tempfile
import unittest

from tests.auth.hooks.provider import (DURABLE, NOT_AUTHORIZED, PUBLISH_HOOK, STOP, SUCCESSES,
                                       UNAVAILABLE, HookCase, Provider, await_status, changed, grpc,
                                       in_upper_case)
from tests.support.api import Api, administrator
from tests.support.broker import IS_SANITIZED, Broker, ConfiguredBroker
from tests.support.client import Client
from tests.support.packets import CONNACK, DISCONNECT, PUBACK, Will, connect_packet, publish_packet
from tests.support.waiting import eventually, wait_until

BAD_ANSWERS = [
    b"\xff\xff\xff", b"\x22\x7f\x00", b"\x20\x01", {"type": 7},
    {"type": STOP, "bool_result": True}, grpc.StatusCode.INTERNAL, grpc.StatusCode.UNIMPLEMENTED,
    *({"message": {"topic": "in/1", **x}} for x in (
        {"topic": ""}, {"topic": "in/#"}, {"topic": "in/\0"}, {"topic": "$SYS/a"},
        {"topic": "$aws/certificates/create-from-csr/json/accepted"},
        {"topic": "$aws/certificates/create-from-csr/json/rejected"},
        {"topic": 200 * "a/"}, {"qos": 3}, {"payload": bytes(1_100_000)},
        {"payload": bytes(3_000_000)}, {"headers": [{"name": "allow_publish", "value": "no"}]}))]


class Failures(HookCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(
            Broker("shards.count=1", "mqtt.max_packet_size=1MB", "allow_anonymous=true", http=True))
        cls.api = cls.enterClassContext(Api(cls.broker, administrator(cls.broker)))

    def test_an_outage_stops_only_hooked_topics_and_raises_the_alarm(self) -> None:
        server = self.attach(Provider(PUBLISH_HOOK, topics=["in/#"]), outage_timeout=0)
        self.api.post("/rules", {"id": "copy", "sql": 'SELECT * FROM "plain"', "actions": [{
            "function": "republish",
            "args": {"topic": "in/copy", "qos": 1, "payload": "${payload}"}}]}, 201)
        self.addCleanup(self.api.delete, "/rules/copy")
        reader = self.subscriber("#")
        server.stop()
        eventually(self.has_alarm)
        for version in (4, 5):
            self.assertIsNone(self.client(version=version).publish_acked("in/1", b"lost"))
        self.api.post("/publish", {"topic": "in/1", "payload": "lost", "qos": 1}, 503)
        client = self.client()
        client.publish("in/1", b"lost")
        self.assertEqual(0, client.publish_acked("plain", b"a"))
        self.assertEqual([("plain", b"a")], reader.take(1))
        self.assertEqual(0, self.broker.metric('troupe_backend_up{kind="exhook",id="main"}'))
        server.start()
        self.assertEqual([("in/copy", b"A")], reader.take(1))
        eventually(lambda: not self.has_alarm())

    def test_a_failure_spares_the_unhooked_messages_of_the_same_request(self) -> None:
        server = self.attach(Provider(PUBLISH_HOOK, topics=["in/#"]))
        server.answers[PUBLISH_HOOK] = lambda _: grpc.StatusCode.INTERNAL
        reader = self.subscriber("#")
        results = self.api.post("/publish/bulk", [
            {"topic": x, "payload": "a", "qos": 1} for x in ("in/1", "plain", "in/1")], 503)
        self.assertEqual([False, True, False], ["id" in x for x in results])
        self.assertEqual([("plain", b"a")], reader.take(1))
        # One message has been tried on up to five connections, and the other on none.
        self.assertEqual(1, len({x.message.id for x in server.requests(PUBLISH_HOOK)}))
        self.assertLessEqual(len(server.requests(PUBLISH_HOOK)), 5)
        self.assertIn("100% 错误", self.api.get("/exhooks/main")["status_reason"])

    def test_a_malformed_answer_is_a_failure(self) -> None:
        server = self.attach(Provider(PUBLISH_HOOK, "client.disconnected"))
        reader = self.subscriber("#")
        for number, answer in enumerate(BAD_ANSWERS):
            server.answers[PUBLISH_HOOK] = lambda _, x=answer: x
            self.assertIsNone(self.client().publish_acked("in/1", b"lost"), number)
        eventually(self.has_alarm)
        server.answers[PUBLISH_HOOK] = in_upper_case
        self.client().publish_acked("in/1", b"a")
        self.assertEqual([("in/1", b"A")], reader.take(1))
        self.assertEqual(len(BAD_ANSWERS), self.api.get("/exhooks/main")["metrics"]["failed"])

    def test_a_silent_server_times_out_and_ignore_lets_the_message_pass(self) -> None:
        server = self.attach(Provider(PUBLISH_HOOK), request_timeout="1s", outage_timeout="1s")
        reader = self.subscriber("#")
        server.may_answer.clear()
        self.assertIsNone(self.client().publish_acked("in/1", b"lost"))
        self.api.put("/exhooks/main", {**self.api.get("/exhooks/main"), "failed_action": "ignore"})
        self.assertEqual(0, self.client().publish_acked("in/1", b"a"))
        self.assertEqual([("in/1", b"a")], reader.take(1))

    def test_memory_is_bounded_while_the_server_hangs(self) -> None:
        server = self.attach(Provider(PUBLISH_HOOK, "client.subscribe", topics=["in/#"]),
                             request_timeout="2m", queue_max=2)
        server.may_answer.clear()
        before = self.broker.resident()
        for flood in (self.client(), self.client()):
            flood.socket.settimeout(1)
            with contextlib.suppress(TimeoutError):
                for _ in range(3_000):
                    flood.publish("in/1", bytes(100_000))
        wait_until(lambda: len(server.requests(PUBLISH_HOOK)) == 2)
        other = self.client()
        for i in range(50):
            other.subscribe(f"other/{i}")
        self.assertIn(other.publish_acked("plain"), SUCCESSES)
        counters = self.api.get("/exhooks/main")["metrics"]
        self.assertEqual((4, 48), (counters["queued"], counters["failed"]))
        self.assertTrue(IS_SANITIZED or self.broker.resident() < before + 50e6)
        for row in self.api.get("/clients")["data"]:
            self.api.ask("DELETE", f"/clients/{row['clientid']}")

    def test_a_server_that_renews_its_connections_fails_no_call(self) -> None:
        server = self.attach(Provider(PUBLISH_HOOK, options=[("grpc.max_connection_age_ms", 300)]))
        clients = [self.client() for _ in range(8)]

        def has_reconnected() -> bool:
            for client in clients:
                client.send_data(publish_packet(5, "in/1", b"a", 1))
            for client in clients:
                client.expect(PUBACK)
            return len(server.requests("provider.loaded")) >= 40
        wait_until(has_reconnected, interval=0)

    def test_a_restarted_server_can_ask_for_other_hooks(self) -> None:
        server = self.attach(Provider(PUBLISH_HOOK, topics=["old"]))
        server.stop()
        server.topics = ["new"]
        server.start()
        eventually(lambda: self.api.get("/exhooks/main/hooks")[0]["params"]["topics"] == ["new"])
        reader = self.subscriber("new")
        self.client().publish("new", b"a")
        self.assertEqual([("new", b"A")], reader.take(1))

    def test_the_expiry_of_an_offline_session_is_reported(self) -> None:
        server = self.attach(Provider("session.terminated"))
        self.client("brief", expiry=1).send(DISCONNECT << 4)
        wait_until(lambda: ("brief", "expired") in [
            (x.clientinfo.clientid, x.reason) for x in server.requests("session.terminated")])

    def test_a_takeover_waits_for_the_hooked_message(self) -> None:
        server = self.attach(Provider(PUBLISH_HOOK, topics=["in/#"]))
        reader, old = self.subscriber("in/#"), self.client("moving", **DURABLE)
        old.send_data(b"".join(publish_packet(5, "in/1", b"%d" % i, 1, i + 1) for i in range(20)))
        server.first(PUBLISH_HOOK)
        self.client("moving", **DURABLE).publish_acked("in/1", b"20")
        self.assertEqual(list(range(21)), [int(x) for _, x in reader.take(21)])


class Admission(HookCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_the_acl_decides_about_a_moved_will_by_its_original_topic(self) -> None:
        server = self.enterContext(Provider(PUBLISH_HOOK))
        server.answers[PUBLISH_HOOK] = lambda x: changed(x, topic="site/out")
        rules = self.folder / "acl.toml"

        def allow(*topics: str) -> None:
            rules.write_text('no_match = "deny"\n[[rule]]\npermission = "allow"\n'
                             'action = "subscribe"\ntopics = ["out"]\n'
                             f'[[rule]]\npermission = "allow"\ntopics = {list(topics)}\n')
        allow("in")
        self.broker = self.enterContext(ConfiguredBroker(
            server.table(), f"auth.acl.file={rules}", "listeners.tcp.default.mountpoint=site/"))
        await_status(self.broker)
        reader = self.subscriber("out")
        self.client(will=Will("in", "gone")).socket.close()
        self.assertEqual([("out", b"gone")], reader.take(1))
        with self.client(will=Will("in", "revoked")):
            allow("out")
            self.broker.reload()
        wait_until(lambda: "will.denied" in self.broker.log())
        self.client().publish_acked("out", b"end")
        self.assertEqual([("out", b"end")], reader.take(1))

    def test_a_login_before_the_first_answer_gets_no_free_access_past_a_login_hook(self) -> None:
        for hook, echoes, code in (("client.authenticate", False, NOT_AUTHORIZED),
                                   ("client.authenticate", True, NOT_AUTHORIZED),
                                   (PUBLISH_HOOK, False, 0)):
            with self.subTest(hook=hook, echoes=echoes), Provider(hook) as server:
                server.may_load.clear()
                if echoes:
                    server.answers[hook] = lambda x: {"type": STOP, "bool_result": x.result}
                table = server.table() + 'request_timeout = "2m"\n'
                with ConfiguredBroker(table, http=True) as broker, Client(broker.port) as client:
                    client.send_data(connect_packet(5, "early"))
                    wait_until(lambda: broker.metric("troupe_packets_received") == 1)
                    server.may_load.set()
                    self.assertEqual(code, client.expect(CONNACK)[1])


class Restarts(HookCase):
    def test_the_changed_message_and_the_hooks_survive_a_crash_during_an_outage(self) -> None:
        server = self.enterContext(Provider(PUBLISH_HOOK, topics=["in/#"]))
        first = self.broker = self.enterContext(ConfiguredBroker(server.table()))
        await_status(first)
        absent = self.subscriber("in/#", client_id="absent", **DURABLE)
        absent.send(DISCONNECT << 4)
        self.assertIsNone(absent.receive())
        self.assertEqual(0, self.client().publish_acked("in/1", b"a", retain=True))
        first.end(signal.SIGKILL)
        server.stop()
        self.broker = self.enterContext(ConfiguredBroker(server.table(), data_dir=first.data_dir))
        for notice in ("there are no users", "there are no ACL rules"):
            self.assertIn(notice, self.broker.log())
        self.assertEqual([("in/1", b"A")], self.client("absent", **DURABLE).take(1))
        self.assertEqual([("in/1", b"A")], self.subscriber("in/1").take(1))
        self.assertIn(self.client().publish_acked("plain"), SUCCESSES)
        device = self.client()
        device.send_data(publish_packet(5, "in/1", b"b", 1))
        device.ping()
        server.start()
        device.expect(PUBACK)
        self.assertEqual(b"b", server.requests(PUBLISH_HOOK)[-1].message.payload)

    def test_a_reload_unloads_a_server_that_the_broker_has_started_with(self) -> None:
        server = self.enterContext(Provider("client.authenticate", "client.authorize"))
        self.broker = self.enterContext(ConfiguredBroker(server.table(), "allow_anonymous=true"))
        self.subscriber("a")
        self.broker.reload("")
        server.first("provider.unloaded")

    def test_logins_need_the_first_answer_and_the_server_hears_of_the_shutdown(self) -> None:
        server = self.enterContext(Provider("client.disconnected"))
        server.stop()
        self.broker = self.enterContext(ConfiguredBroker(server.table()))
        self.client(code=UNAVAILABLE)
        server.start()
        await_status(self.broker)
        self.client("last")
        self.assertEqual(0, self.broker.end())
        self.assertEqual(["client.disconnected", "provider.unloaded"],
                         [name for name, _ in server.calls[-2:]])


if __name__ == "__main__":
    unittest.main()

"""Events of a running broker, as rules read them."""

import signal
import unittest

from tests.rules.sinks.rules_case import RulesCase
from tests.support.broker import troupe
from tests.support.client import Client
from tests.support.packets import string
from tests.support.targets.target import Json

UNSUBACK = 11


class Events(RulesCase):
    def listen(self, events: str) -> Client:
        reader = self.reader()
        self.rule(f"SELECT * FROM \"{events}\" WHERE clientid = 'atm-3'")
        return reader

    def hear(self, reader: Client, *wanted: Json) -> None:
        got = self.outputs(reader, len(wanted))
        self.assertEqual([{key: x.get(key) for key in y} for x, y in zip(got, wanted)],
                         list(wanted))
        for x in got:
            missing = {key for key, value in x.items() if value == "undefined"}
            self.assertLessEqual(missing, {"username", "from_username", "mountpoint"})

    def test_the_life_of_a_client_in_its_order(self) -> None:
        reader = self.listen("$events/#")
        device = self.client("atm-3", user="bj", keep_alive=300)
        device.ping()
        device.subscribe("cmd", 1 | 4)  # No Local
        self.client("center").publish_acked("cmd", b"open")
        device.take(1)
        device.publish_acked("cmd", b"own")
        device.publish_acked("void", b"lost")
        device.send(0xA2, b"\0\1\0" + string("cmd"))
        device.expect(UNSUBACK)
        device.send(0xE0, b"\0" + device.properties(b"\x26" + string("k") + string("v")))
        self.hear(
            reader,
            {"event": "client.check_authn_complete", "reason_code": "success"},
            {"event": "client.connack", "reason_code": "success", "proto_ver": 5},
            {"event": "client.connected", "username": "bj", "peername": device.name,
             "sockname": f"127.0.0.1:{self.broker.port}"},
            {"event": "client.ping", "keepalive": 300},
            {"event": "session.subscribed", "topic": "cmd", "qos": 1},
            {"event": "message.delivered", "from_clientid": "center", "payload": "open"},
            {"event": "message.acked", "topic": "cmd", "qos": 1},
            {"event": "delivery.dropped", "reason": "no_local", "payload": "own"},
            {"event": "message.dropped", "reason": "no_subscribers", "payload": "lost"},
            {"event": "session.unsubscribed", "topic": "cmd", "qos": 1},
            {"event": "client.disconnected", "reason": "normal", "disconn_props": {
                "User-Property": {"k": "v"}, "User-Property-Pairs": [{"key": "k", "value": "v"}]}})

    def test_decisions_about_access(self) -> None:
        folder = self.broker.directory
        (folder / "password").write_text("the right one")
        troupe("passwd", "add", folder / "users", "bj", "--password-file", folder / "password")
        (folder / "acl.toml").write_text('rule = [{ permission = "allow", topics = ["out"] }]')
        self.restart(signal.SIGTERM, f"auth.users.file={folder}/users",
                     f"auth.acl.file={folder}/acl.toml", "allow_anonymous=true")
        reader = self.listen("$events/auth/+")
        self.client("atm-3", user="bj", password="a wrong one", code=0x86)
        self.hear(reader, {"reason_code": "bad_username_or_password", "username": "bj"})
        self.client("atm-3", user="bj", password="the right one").publish_acked("secret")
        self.hear(reader, {"reason_code": "success", "is_anonymous": False},
                  {"action": "publish", "topic": "secret", "result": "deny"})

    def test_a_large_message_for_many_does_not_fill_the_memory(self) -> None:
        self.rule('SELECT qos FROM "$events/message/delivered"', actions=[])
        self.restart(signal.SIGTERM, "node.reactors=1")
        for i in range(100):
            self.client(f"c{i}").subscribe("firmware")
        self.client("a").publish_acked("firmware", bytes(1_000_000))
        self.counted({"matched": 68, "actions.discarded": 32})

    def test_alarms(self) -> None:
        reader = self.reader()
        self.rule("SELECT * FROM \"$events/sys/+\" WHERE name = 'sink_stalled:http:x'")
        self.rule('SELECT * FROM "t"', id="stalled", actions=["http:x"])
        self.expect(204, "DELETE", "/rules/stalled")
        self.hear(reader, {"event": "alarm.activated", "details": {"action": "http:x"}},
                  {"event": "alarm.deactivated"})

    def test_row_33_events_are_apart_from_topics(self) -> None:
        spy = self.reader("$events/#")
        self.rule('SELECT * FROM "#"', id="all", actions=[])
        reader = self.listen("$events/client_connected")
        self.client("atm-3", keep_alive=100).publish_acked("$events/client/connected", b"forged")
        self.client("atm-3", keep_alive=200)
        self.hear(reader, {"keepalive": 100}, {"keepalive": 200})
        self.assertEqual(spy.take(1)[0][1], b"forged")
        spy.ping()
        self.counted({"matched": 2}, "/rules/all")  # those on `out`

    def test_those_of_an_orderly_stop_come_after_the_next_start(self) -> None:
        self.listen("$events/client/disconnected")
        self.client("atm-3")
        self.restart(signal.SIGTERM)
        reader = self.client("reader of out", clean=False, expiry=3600)
        self.hear(reader, {"reason": "server_shutting_down"})


if __name__ == "__main__":
    unittest.main()

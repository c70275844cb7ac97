"""Rules of a running broker: what they read, what they publish, what they refuse."""

import json
import os
import re
import signal
import struct
import time
import unittest

from tests.rules.sinks.rules_case import RulesCase, republish
from tests.support.api import Api
from tests.support.packets import PUBACK, PUBLISH, string
from tests.support.paths import ROOT
from tests.support.targets.target import Json
from tests.support.waiting import eventually

MANUAL = ROOT / "docs" / "concepts" / "rules.md"


class Messages(RulesCase):
    def test_the_ten_recipes_of_the_manual(self) -> None:
        recipes = re.findall(r"```sql\n(.*?)```", MANUAL.read_text(), re.S)
        self.assertEqual(len(recipes), 6)
        reader = self.reader()
        for sql in recipes:
            self.assertEqual(self.rule(sql)["warnings"], [])
            with self.client("atm-3") as device:
                for topic, payload in re.findall(r"^-- > (\S+) (.*)$", sql, re.M):
                    device.publish_acked(topic, payload.encode())
            wanted = [json.loads(x) for x in re.findall(r"^-- < (.*)$", sql, re.M)]
            self.assertEqual(self.outputs(reader, len(wanted)), wanted, sql)
            self.expect(204, "DELETE", "/rules/r")

    def test_a_message_has_all_its_columns(self) -> None:
        reader = self.reader()
        device = self.client("atm-3", user="bj")
        self.rule('SELECT * FROM "t/#", "t/+"')
        properties = b"\x26" + string("fw") + string("2.1") + b"\x03" + string("text/plain")
        for _ in range(2):
            device.send(0x33, string("t/a") + b"\0\1" + device.properties(properties) + b"x")
            device.expect(PUBACK)
        got, second = self.outputs(reader, 2)
        self.assertRegex(got["id"], "^[0-9a-f]{32}$")
        self.assertNotEqual(got.pop("id"), second["id"])
        self.assertAlmostEqual(got["timestamp"] / 1000, time.time(), delta=60)
        self.assertEqual(got.pop("timestamp"), got.pop("publish_received_at"))
        self.assertEqual(got.pop("node"), self.expect(200, "GET", "/nodes")[0]["node"])
        self.assertEqual(got, {
            "clientid": "atm-3", "username": "bj", "topic": "t/a", "qos": 1, "payload": "x",
            "peerhost": "127.0.0.1", "peername": device.name, "event": "message.publish",
            "flags": {"retain": True, "dup": False}, "client_attrs": {},
            "metadata": {"rule_id": "r"},
            "pub_props": {"Content-Type": "text/plain", "User-Property": {"fw": "2.1"},
                          "User-Property-Pairs": [{"key": "fw", "value": "2.1"}]}})

    def test_the_timestamp_follows_a_jump_of_the_wall_clock(self) -> None:
        clock = self.broker.directory / "clock"
        clock.write_bytes(bytes(24))
        self.restart(env={"LD_PRELOAD": os.environ["TROUPE_TEST_FAULTS_LIBRARY"],
                          "TROUPE_TEST_FAULTS": str(clock)})
        reader = self.reader()
        self.rule('SELECT timestamp FROM "t", "$events/client/connected"')
        with open(clock, "r+b") as file:
            file.write(struct.pack("q", 3600))
        self.client("a").publish_acked("t")
        for got in self.outputs(reader, 2):
            self.assertAlmostEqual(got["timestamp"] / 1000, time.time() + 3600, delta=60)

    def test_every_way_of_publishing_names_its_publisher(self) -> None:
        reader = self.reader()
        dying = self.client("dying", will="t/will")  # before there is a rule
        self.rule('SELECT topic, clientid FROM "t/#"')
        dying.socket.close()
        self.client("quick").publish("t/qos0")
        self.client("late").publish_acked("$delayed/1/t/delayed")
        self.expect(200, "POST", "/publish", {"topic": "t/http", "payload": "", "qos": 1})
        self.assertEqual({x["topic"]: x["clientid"] for x in self.outputs(reader, 4)}, {
            "t/will": "dying", "t/qos0": "quick", "t/delayed": "late", "t/http": "http_api"})

    def test_republish_sets_properties(self) -> None:
        reader = self.reader()
        self.rule('SELECT payload.u AS user_properties, clientid FROM "t"', actions=[republish(
            "out", qos=0, payload="x", mqtt_properties={"Response-Topic": "to/${clientid}"})])
        self.client("a").publish_acked("t", b'{"u":{"k":7}}')
        properties = b"\x08" + string("to/a") + b"\x26" + string("k") + string("7")
        self.assertEqual(reader.expect(PUBLISH),
                         string("out") + reader.properties(properties) + b"x")

    def test_rules_that_feed_each_other_come_to_an_end(self) -> None:
        self.rule('SELECT qos FROM "a"', actions=[republish("b")])
        self.rule('SELECT qos FROM "b"', actions=[republish("a")], id="back")
        self.client("a").publish_acked("a")
        self.counted({"matched": 2, "actions.success": 1, "actions.failed": 1})
        self.counted({"matched": 1}, "/rules/back")

    def test_a_message_goes_through_four_rules_at_most(self) -> None:
        dead = self.reader("$dead/#")
        for i in range(5):
            self.rule(f'SELECT qos FROM "{i}"', id=f"r{i}", actions=[republish(str(i + 1))])
        self.client("a").publish_acked("0")
        self.assertEqual(self.outputs(dead, 1)[0]["rule"], "r4")

    def test_only_what_found_no_room_is_published_again(self) -> None:
        self.restart(signal.SIGTERM, "delayed.max_delayed_messages=1")
        reader = self.reader()
        self.rule('FOREACH payload DO item FROM "t"', actions=[republish("${item}")])
        topics = ["$delayed/1/out", "$delayed/2/out", "out"]
        self.client("a").publish_acked("t", json.dumps(topics).encode())
        self.assertCountEqual([x["item"] for x in self.outputs(reader, 3)], topics)

    def test_an_output_that_makes_no_message_is_a_dead_letter(self) -> None:
        reader, dead = self.reader("out/#"), self.reader("$dead/#")
        self.rule('SELECT payload FROM "t"', actions=[republish("out/${payload}")])
        device = self.client("a")
        for payload in (b"#", b"\xfe", b"fine"):
            device.publish_acked("t", payload)
        self.assertEqual(reader.take(1)[0][0], "out/fine")
        self.assertEqual(
            [(x["rule"], x["payload"], x["payload_encoding"]) for x in self.outputs(dead, 2)],
            [("r", "#", "plain"), ("r", "/g==", "base64")])

    def test_a_message_counts_once_however_many_actions_there_are(self) -> None:
        self.rule('SELECT payload.n AS n FROM "t" WHERE n > 1',
                  actions=["http:missing", republish("out"), {"function": "console"}])
        device = self.client("a")
        for payload in (b'{"n":1}', b'{"n":2}', b"no JSON"):
            device.publish_acked("t", payload)
            device.publish("t", payload)
        self.counted({"matched": 6, "passed": 2, "failed": 4, "failed.exception": 2,
                      "failed.no_result": 2, "actions.total": 4, "actions.success": 4})
        self.assertIn("JSON", self.expect(200, "GET", "/rules/r/metrics")["last_failure"])
        self.assertIn('troupe_rule_matched{id="r"} 6', self.broker.get("/metrics"))
        self.assertRegex(self.broker.ctl("rules", "list").stdout, r"rule +r +running +6 +2")
        self.assertIn("waiting and lag are per node", self.broker.ctl("rules", "list").stdout)
        eventually(lambda: "rule.console" in self.broker.log(), self.broker.log)
        self.expect(204, "PUT", "/rules/r/metrics/reset")
        self.counted({"matched": 0, "actions.success": 0})

    def test_an_endless_rule_is_stopped_and_named_and_others_go_on(self) -> None:
        reader, other = self.reader(), self.reader("other")
        self.rule("SELECT jq('def f: f; f', payload) AS x FROM \"t\"")
        self.rule('SELECT payload FROM "t"', id="other", actions=[republish("other")])
        device = self.client("a")
        for payload in (b"1", b"2"):
            device.publish_acked("t", payload)
        self.assertEqual(self.outputs(other, 2), [{"payload": "1"}, {"payload": "2"}])
        eventually(lambda: "rule_stopped:r" in self.alarms(), self.broker.log)
        self.assertIn("jq", self.expect(200, "GET", "/rules/r")["stopped"])
        mended = self.expect(200, "PUT", "/rules/r", {"sql": 'SELECT payload FROM "t"'})
        self.assertIsNone(mended["stopped"])
        self.assertEqual(self.outputs(reader, 1), [{"payload": "2"}])
        self.assertNotIn("rule_stopped:r", self.alarms())


class Calls(RulesCase):
    def test_mistakes_are_refused_with_their_place(self) -> None:
        good = 'SELECT * FROM "t"'
        wrong: list[tuple[str, Json, str]] = [
            ("/rules", {"sql": 'SELECT\nuper(topic) FROM "t"'}, "line 2"),
            ("/rules", {"sql": 'SELECT * FROM "$events/nope"'}, "$events/client/connected"),
            ("/rules", {"sql": 'SELECT * FROM "$share/g/t"'}, "prefix"),
            ("/rules", {}, "sql"),
            ("/rules", {"sql": good, "id": "a/b"}, "id: must"),
            ("/rules", {"sql": good, "actions": [7]}, "actions[0]"),
            ("/rules", {"sql": good, "actions": [republish("${a}/#")]}, "args.topic"),
            ("/rules", {"sql": good, "actions": [republish("$SYS/x")]}, "args.topic"),
            ("/rules", {"sql": good, "actions": [republish("a", qos=3)]}, "args.qos"),
            ("/connectors", {"type": "ftp", "name": "x"}, "mqtt"),
            ("/connectors", {"type": "mqtt", "name": "x", "sever": "h"}, "sever"),
            ("/actions", {"type": "mqtt", "name": "x", "connector": "y",
                          "parameters": {"topic": "t"}}, "no mqtt:y")]
        for path, body, said in wrong:
            self.assertIn(said, self.expect(400, "POST", path, body)["message"])
        self.assertEqual(self.broker.ask("rules", "list"), [])

    def test_rules_are_listed_changed_in_part_and_deleted(self) -> None:
        made = self.rule('SELECT qos FROM "a/+" WHERE payload.x != undefined', name="first")
        self.assertEqual(len(made["warnings"]), 1)
        self.expect(400, "POST", "/rules", {"id": "r", "sql": made["sql"]})
        self.expect(200, "PUT", "/rules/r", made)
        other = self.rule('SELECT qos FROM "b"', id="other", actions=["http:x"])
        self.assertEqual(other["action_details"][0]["status"], "not_found")
        self.assertEqual(self.expect(200, "PUT", "/rules/r", {"enable": False})["name"], "first")
        for query, found in [("limit=9", ["other", "r"]), ("enable=false", ["r"]),
                             ("match_from=a/1", ["r"]), ("like_id=th", ["other"]),
                             ("like_from=a/", ["r"]), ("action=http:x", ["other"])]:
            rows = self.expect(200, "GET", f"/rules?{query}")["data"]
            self.assertEqual([x["id"] for x in rows], found, query)
        self.expect(204, "DELETE", "/rules/other")
        self.expect(404, "GET", "/rules/other")
        for topic in ("a/1", "b"):  # nothing is held any more
            self.assertEqual(self.client(topic).publish_acked(topic), 0x10)

    def test_sql_is_tried_on_each_kind_of_input(self) -> None:
        for kind in self.expect(200, "GET", "/rule_events"):
            context = {"event_type": kind["event_type"], **kind["test_columns"]}
            got = self.expect(200, "POST", "/rule_test",
                              {"sql": kind["sql_example"], "context": context})
            self.assertEqual(set(got), set(kind["columns"]) - {"mountpoint"})
            self.expect(412, "POST", "/rule_test", {"sql": 'SELECT * FROM "x"', "context": context})
        sql = 'FOREACH payload.a AS x DO x FROM "t"'
        self.assertEqual(self.expect(200, "POST", "/rule_test", {
            "sql": sql, "context": {"payload": '{"a":[1.5]}'}}), [{"x": 1.5}])
        self.expect(400, "POST", "/rule_test", {"sql": sql, "context": {"payload": "no JSON"}})

    def test_only_administrators_make_connectors_and_nobody_sees_secrets(self) -> None:
        body = {"type": "mqtt", "name": "self", "server": f"127.0.0.1:{self.broker.port}",
                "username": "u", "password": "hush-hush"}
        key = self.broker.ctl("api-key", "create", "v", "--role", "viewer").stdout.strip()
        with Api(self.broker, key) as viewer:
            for path in ("/connectors", "/connectors_probe", "/actions", "/rules", "/rule_test"):
                viewer.post(path, body, 403)
        made = self.expect(201, "POST", "/connectors", body)
        self.assertEqual(made["password"], "******")
        self.expect(200, "PUT", "/connectors/mqtt:self", made)
        seen = [self.expect(200, "GET", path) for path in ("/connectors", "/audit")]
        self.assertNotIn("hush-hush", json.dumps(seen) + self.broker.log())


if __name__ == "__main__":
    unittest.main()

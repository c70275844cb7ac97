"""The store of dead letters, as an operator uses it."""

import json
import os
import signal
import unittest
from typing import Any

from tests.rules.sinks.rules_case import RulesCase, republish
from tests.rules.sinks.sink import Operator
from tests.support.api import Api
from tests.support.cluster import Cluster
from tests.support.targets.target import Json
from tests.support.targets.threaded_server import Answer, Request, web_server
from tests.support.waiting import eventually

ACTION = "http:web"
QUEUE = f"/dead_letters/{ACTION}"
SQL_QUEUE = f"/dead_letters/sql:{ACTION}"


class Case(RulesCase):
    """A rule sends each item of a list to a web service, which refuses the items in `bad`."""

    def setUp(self) -> None:
        super().setUp()
        self.bad: dict[Any, int] = {}  # the status for each item
        self.taken: list[Any] = []
        self.server = self.enterContext(web_server(self.answer))

    def answer(self, request: Request) -> Answer:
        item = json.loads(request.body)["item"]
        if status := self.bad.get(item):
            return status, f"no {item}"
        self.taken.append(item)
        return 204, ""

    def create(self, **action: object) -> None:
        named = {"type": "http", "name": "web"}
        self.expect(201, "POST", "/connectors",
                    {**named, "url": f"http://127.0.0.1:{self.server.port}"})
        self.expect(201, "POST", "/actions", {
            **named, "connector": "web", "parameters": {"body": '{"item": ${item}}'}, **action})
        self.rule('FOREACH payload DO item FROM "t/#"', actions=[ACTION])

    def publish(self, *lists: list[Any], topic: str = "t/1") -> None:
        client = self.client("device")
        for items in lists:
            self.assertLess(client.publish_acked(topic, json.dumps(items).encode()), 0x80)

    def letters(self, count: int) -> list[Json]:
        def queues() -> dict[str, int]:
            rows = self.expect(200, "GET", "/dead_letters")["data"]
            return {x["queue"]: x["count"] for x in rows}
        eventually(lambda: queues() == ({ACTION: count} if count else {}), queues)
        return list(self.expect(200, "GET", QUEUE)["data"])

    def takes(self, *items: Any) -> None:
        eventually(lambda: self.taken == list(items), lambda: self.taken)

    def has_alarms(self, *names: str) -> None:
        def ours() -> set[str]:
            return {x for x in self.alarms() if x.startswith(("dead_letters", "sink_stalled"))}
        eventually(lambda: ours() == set(names), ours)

    def trouble(self, saying: str) -> None:
        def reason() -> str:
            return str(self.expect(200, "GET", f"/actions/{ACTION}").get("status_reason"))
        eventually(lambda: saying in reason(), reason)


class OneNode(Case):
    def test_a_dead_letter_outlives_a_crash_and_only_its_output_is_replayed(self) -> None:
        self.create()
        self.bad = {2: 400}
        self.publish([1, 2, 3])
        self.takes(1, 3)
        letter, = self.letters(1)
        self.assertLessEqual({"rule": "r", "topic": "t/1", "clientid": "device", "item": 2,
                              "qos": 1, "payload": "[1, 2, 3]"}.items(), letter.items())
        self.assertIn("no 2", letter["reason"])

        self.restart()
        self.publish([4])
        eventually(lambda: 4 in self.taken, lambda: self.taken)
        self.assertEqual(self.expect(200, "GET", QUEUE)["data"][0], letter)
        self.has_alarms(f"dead_letters:{ACTION}")
        self.assertGreaterEqual(self.broker.metric(f'troupe_dead_letters{{queue="{ACTION}"}}'), 1)

        # The crash may have stored the letter twice, but it is sent once.
        self.bad, self.taken = {}, []
        self.assertEqual(self.broker.ask("dead-letters", "replay", ACTION)["replayed"], 1)
        self.assertEqual(self.taken, [2])
        self.assertEqual(self.letters(0), [])
        self.has_alarms()

    def test_a_letter_that_fails_again_is_kept_with_its_new_reason(self) -> None:
        self.create()
        self.bad = {1: 400, 3: 400}
        self.publish([1], [2], [3])
        self.letters(2)
        self.bad = {1: 422}
        done = self.broker.ctl("dead-letters", "replay", ACTION)
        self.assertEqual(done.returncode, 1)
        self.assertIn("replayed: 1\nFailed again and still stored: 1\n", done.stdout)
        self.assertEqual(self.taken, [2, 3])
        self.assertIn("422", self.letters(1)[0]["reason"])

        self.expect(204, "DELETE", "/rules/r")
        self.assertIn("deleted", self.expect(200, "POST", f"{QUEUE}/replay")["last_error"])
        self.assertIn("deleted", self.letters(1)[0]["reason"])
        self.bad = {}
        self.rule('FOREACH payload DO item * 10 AS item FROM "t/#"', actions=[ACTION])
        self.assertEqual(self.expect(200, "POST", f"{QUEUE}/replay")["replayed"], 1)
        self.assertEqual(self.taken, [2, 3, 10])

    def test_a_purge_up_to_the_newest_id_spares_later_letters(self) -> None:
        self.create()
        self.bad = {1: 400, 2: 400}
        self.publish([1])
        self.letters(1)
        queue, = self.expect(200, "GET", "/dead_letters")["data"]
        self.publish([2])
        self.letters(2)
        self.expect(200, "DELETE", f"{QUEUE}?up_to={queue['newest_id']}")
        self.assertEqual("[2]", self.letters(1)[0]["payload"])

    def test_a_replay_to_a_target_that_is_down_changes_nothing(self) -> None:
        self.create()
        self.bad = {1: 400}
        self.publish([1])
        before = self.letters(1)
        with web_server(self.answer) as gone:
            self.expect(200, "PUT", f"/connectors/{ACTION}",
                        {"url": f"http://127.0.0.1:{gone.port}"})
        self.expect(503, "POST", f"{QUEUE}/replay")
        self.assertEqual(self.letters(1), before)

    def test_letters_are_paged_and_purged_by_id(self) -> None:
        self.rule('SELECT payload FROM "t/#"', actions=[republish("out/${payload}")])
        client = self.client("device")
        for n in range(5):
            client.publish_acked("t/1", b"\xff%d" % n)
        self.counted({"actions.failed": 5})
        path = "/dead_letters/republish"
        eventually(lambda: [x["count"] for x in self.broker.ask("dead-letters", "list")["data"]]
                   == [5], self.broker.log)
        first = self.expect(200, "GET", f"{path}?limit=2")
        rest = self.expect(200, "GET", f"{path}?after={first['meta']['cursor']}")
        self.assertEqual([(len(x["data"]), x["meta"]["hasnext"]) for x in (first, rest)],
                         [(2, True), (3, False)])
        self.assertEqual((first["data"][0]["payload"], first["data"][0]["payload_encoding"]),
                         ("/zA=", "base64"))
        self.assertEqual(self.expect(200, "GET", f"{path}?after={1 << 60}")["data"], [])
        self.assertIn("--after", self.broker.ctl("dead-letters", "show", "republish",
                                                 "--limit", "1").stdout)
        self.assertIn("republish", self.broker.ctl("dead-letters", "list").stdout)

        self.assertEqual(self.expect(200, "DELETE", f"{path}?up_to={first['meta']['cursor']}"),
                         {"purged": 2})
        self.restart()
        self.assertEqual(self.broker.ask("dead-letters", "show", "republish"), rest["data"])
        self.assertEqual(self.broker.ask("dead-letters", "purge", "republish"), {"purged": 3})
        self.expect(404, "GET", "/dead_letters/republis")
        self.expect(400, "DELETE", f"{path}?up_to=all")

    def test_a_viewer_sees_no_payload_and_changes_nothing(self) -> None:
        self.create()
        self.bad = {"pin": 400}
        self.publish(["pin"])
        self.letters(1)
        key = self.broker.ctl("api-key", "create", "v", "--role", "viewer").stdout.strip()
        with Api(self.broker, key) as viewer:
            page = viewer.get(QUEUE)
            self.assertEqual(len(page["data"]), 1)
            self.assertNotIn("pin", json.dumps(page))
            viewer.delete(QUEUE, 403)
            viewer.post(f"{QUEUE}/replay", None, 403)

    def test_a_viewer_sees_no_record_in_the_error_of_a_stalled_action(self) -> None:
        self.create()
        self.bad = {f"pin-{n}": 400 for n in range(3)}
        self.publish(*[[x] for x in self.bad])
        self.trouble("no pin-2")
        self.has_alarms(f"dead_letters:{ACTION}", f"sink_stalled:{ACTION}")
        key = self.broker.ctl("api-key", "create", "v", "--role", "viewer").stdout.strip()
        with Api(self.broker, key) as viewer:
            for path in ("/actions", "/rules/r", "/bridges", "/alarms?activated=true"):
                self.assertNotIn("pin-", json.dumps(viewer.get(path)), path)
            self.assertIn("rejected 3", viewer.get(f"/actions/{ACTION}")["status_reason"])

    def test_a_purge_leaves_no_payload_in_the_audit_log(self) -> None:
        self.create()
        self.bad = {"pin-1": 400}
        self.publish(["pin-1"])
        self.letters(1)
        self.expect(200, "DELETE", QUEUE)
        purge, = eventually(lambda: list(self.expect(
            200, "GET", "/audit?kind=change&path=dead_letters")["data"]))
        self.assertEqual((purge["before"], purge["after"]), (None, {"purged": 1}))

    def test_an_action_waits_while_the_store_is_full(self) -> None:
        self.restart(signal.SIGTERM, "durable.dead_letter_max_bytes=1KB")
        self.create()
        large = ["a" * 1024, "b" * 1024]
        self.bad = dict.fromkeys(large, 400)
        self.publish([large[0]], [1], [large[1]], [2])
        self.trouble("durable.dead_letter_max_bytes")
        self.has_alarms(f"dead_letters:{ACTION}", "dead_letters_full", f"sink_stalled:{ACTION}")
        self.assertEqual(self.taken, [1])
        self.assertEqual(self.expect(200, "DELETE", QUEUE), {"purged": 1})
        self.takes(1, 2)
        self.assertEqual(json.loads(self.letters(1)[0]["payload"]), [large[1]])

    def test_a_message_on_which_the_sql_fails_is_replayed_with_corrected_sql(self) -> None:
        dead = self.reader("$dead/#")
        self.create()
        self.expect(200, "PUT", "/rules/r", {"sql": 'SELECT 6 div payload.n AS item FROM "t/#"'})
        device = self.client("device")
        for payload in (b'{"m": 0}', b'{"m": 7}', b'{"m": 0}', b'{"n": 2}'):
            device.publish_acked("t/1", payload)
        self.takes(3)
        self.assertEqual(len(self.expect(200, "GET", SQL_QUEUE)["data"]), 3)
        self.assertEqual(self.outputs(dead, 3)[1]["payload"], '{"m": 7}')
        self.has_alarms(f"dead_letters:sql:{ACTION}")
        self.restart(signal.SIGTERM)
        self.assertEqual(self.expect(200, "POST", f"{SQL_QUEUE}/replay")["failed"], 3)
        self.expect(200, "PUT", "/rules/r",
                    {"sql": 'SELECT payload.m AS item FROM "t/#" WHERE item > 0'})
        self.assertEqual(self.expect(200, "POST", f"{SQL_QUEUE}/replay")["replayed"], 3)
        self.takes(3, 7)
        self.has_alarms()

    def test_a_faulty_device_leaves_room_for_other_dead_letters(self) -> None:
        self.restart(signal.SIGTERM, "durable.dead_letter_max_bytes=64KB")
        self.create()
        self.expect(200, "PUT", "/rules/r", {"sql": 'SELECT payload.n AS item FROM "t/#"'})
        self.bad = {1: 400}
        faulty, other = self.client("faulty"), self.client("other")
        for _ in range(100):
            faulty.publish_acked("t/1", b"?" * 1_000)
        for payload in (b"!" * 1_000, b'{"n": 1}', b'{"n": 2}'):
            other.publish_acked("t/1", payload)
        self.takes(2)
        stored = [x["payload"][0] for x in self.expect(200, "GET", SQL_QUEUE)["data"]]
        self.assertRegex("".join(stored), r"^\?{5,16}!$")
        self.has_alarms(f"dead_letters:{ACTION}", f"dead_letters:sql:{ACTION}")
        eventually(lambda: "sql_failures_skipped" in self.alarms(), self.alarms)
        eventually(lambda: bool(
            self.broker.metric("troupe_dead_letters_skipped") == 101 - len(stored)))
        self.expect(200, "DELETE", SQL_QUEUE)
        faulty.publish_acked("t/1", b"?" * 8_000)
        eventually(lambda: bool(self.expect(200, "GET", SQL_QUEUE)["data"]))

    def test_sql_that_fails_on_events_about_its_dead_letters_does_not_loop(self) -> None:
        reader = self.reader()
        self.rule('SELECT 6 div payload.n AS n FROM "$events/message/dropped"')
        device = self.client("device")
        device.publish_acked("nobody", b"{}")
        for _ in range(10):
            device.publish_acked("nobody", b'{"n": 2}')
            self.assertEqual(self.outputs(reader, 1), [{"n": 3}])
        self.assertLessEqual(len(self.expect(200, "GET", "/dead_letters/sql:republish")["data"]), 2)

    def test_an_action_may_only_publish_its_dead_letters(self) -> None:
        dead = self.reader("$dead/#")
        self.create(store_dead_letters=False)
        self.bad = {1: 400}
        self.publish([1])
        self.assertEqual(self.outputs(dead, 1)[0]["payload"], "[1]")
        self.expect(404, "GET", QUEUE)

    def test_sparse_traffic_waits_for_a_target_that_rejects_everything(self) -> None:
        self.create()
        self.bad = dict.fromkeys(range(1, 6), 400)
        for n in (1, 2):
            self.publish([n])
            self.letters(n)
        self.publish([3], [4], [5])
        self.trouble("3 different messages in a row")
        self.has_alarms(f"dead_letters:{ACTION}", f"sink_stalled:{ACTION}")
        self.bad = {}
        self.takes(3, 4, 5)
        self.expect(200, "POST", f"{QUEUE}/replay")
        self.takes(3, 4, 5, 1, 2)

    def test_an_operator_skips_the_record_that_blocks_a_topic(self) -> None:
        self.create()
        self.expect(409, "POST", f"/actions/{ACTION}/skip")
        self.expect(404, "POST", "/actions/http:none/skip")
        self.bad = {1: 500, 2: 500, 3: 500}
        self.publish([1], [2], [3], [4])
        self.trouble("no 1")
        self.assertEqual(self.expect(200, "POST", f"/actions/{ACTION}/skip")["skipped"], 1)
        self.trouble("no 2")
        self.assertIn("dead letters: 2\n",
                      self.broker.ctl("rules", "skip", ACTION, "--count", "9").stdout)
        self.takes(4)
        self.assertRegex(self.letters(3)[0]["reason"], "skipped by an operator.*no 1")

    def test_an_operator_skips_a_message_that_waits_for_its_schema(self) -> None:
        registry = self.enterContext(web_server(lambda _: (503, "the registry is down")))
        self.expect(201, "POST", "/schema_registry_external",
                    {"name": "far", "url": f"http://127.0.0.1:{registry.port}"})
        reader = self.reader()
        self.rule("""SELECT CASE WHEN payload = '[1]' THEN avro_decode('far', payload, 1)
                     ELSE payload END AS x FROM "t/#" """)
        self.publish([1], [2])
        eventually(lambda: not self.broker.ctl("rules", "skip", "republish").returncode,
                   self.broker.log)
        self.assertEqual(self.outputs(reader, 1), [{"x": "[2]"}])
        letter, = self.broker.ask("dead-letters", "show", "republish")
        self.assertEqual(letter["payload"], "[1]")

    def test_thousands_of_letters_are_replayed_from_the_disk_in_their_order(self) -> None:
        sql = 'FOREACH payload DO item, \'{}\' AS place FROM "t/#"'
        self.rule(sql.format("#"), actions=[republish("${place}")])
        self.publish(*(list(range(n, n + 50)) for n in range(0, 2_000, 50)))
        eventually(lambda: [x["count"] for x in self.broker.ask("dead-letters", "list")["data"]]
                   == [2_000], self.broker.log)
        self.restart(signal.SIGTERM)
        reader = self.reader()
        self.expect(200, "PUT", "/rules/r", {"sql": sql.format("out")})
        self.assertEqual(self.broker.ask("dead-letters", "replay", "republish")["replayed"], 2_000)
        self.assertEqual([x["item"] for x in self.outputs(reader, 2_000)], list(range(2_000)))


@unittest.skipIf(os.environ.get("TROUPE_TEST_RAFT") == "0", "built without clusters")
class ThreeNodes(Case):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster("node.reactors=1", http=True))
        self.operator = Operator(self.cluster.nodes[0])
        self.expect = self.operator.expect
        self.bad, self.taken = {}, []
        self.server = self.enterContext(web_server(self.answer))

    def test_any_node_skips_and_replays_what_a_killed_node_had(self) -> None:
        self.create()
        self.bad = {1: 500}
        self.publish([1], [2])

        def blocked() -> list[Any]:
            return [node for node in self.cluster.nodes for x in node.ask("rules", "list")
                    if "no 1" in x["reason"]]
        sender = eventually(blocked, self.cluster.log)[0]
        first, second = (x for x in self.cluster.nodes if x is not sender)
        self.assertEqual(first.ask("rules", "skip", ACTION)["skipped"], 1)
        self.takes(2)
        self.bad = {}
        sender.kill()
        eventually(lambda: second.ctl("dead-letters", "replay", ACTION).returncode == 0
                   and 1 in self.taken, self.cluster.log)
        eventually(lambda: not first.ask("dead-letters", "list")["data"], self.cluster.log)


if __name__ == "__main__":
    unittest.main()

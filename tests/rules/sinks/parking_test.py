"""What operators can do while the records for one path of a web service are parked."""

import collections
import json
import unittest

from tests.rules.sinks.rules_case import RulesCase, republish
from tests.rules.sinks.sink import Sink
from tests.support.broker import Broker, troupe
from tests.support.targets.target import Json
from tests.support.targets.threaded_server import Answer, Request, web_server
from tests.support.waiting import eventually


def action(path: str, body: str = "${payload}") -> Json:
    return {"connector": "web", "parameters": {"path": path, "body": body}}


class WebCase(RulesCase):
    def setUp(self) -> None:
        super().setUp()
        self.arrived: dict[str, list[int]] = collections.defaultdict(list)
        self.sent: dict[str, list[int]] = collections.defaultdict(list)
        self.tries: collections.Counter[str] = collections.Counter()
        self.broken = {"/b": 404, "/c": 503}
        server = self.enterContext(web_server(self.answer))
        self.sink = Sink(self.operator, "http", "web")
        self.sink.create({"url": f"http://127.0.0.1:{server.port}"}, action("/${branch}"),
                         "SELECT payload, payload.branch AS branch")
        self.device = self.client("device")

    def answer(self, request: Request) -> Answer:
        self.tries[request.target] += 1
        if request.target == "/a":
            self.tries_before_a = self.tries["/c"]
        if request.target not in self.broken:
            self.arrived[request.target[1:]].append(json.loads(request.body)["n"])
        return self.broken.get(request.target, 200), ""

    def send(self, branches: str, topic: str = "") -> None:
        for branch in branches:
            self.sent[branch].append(n := sum(map(len, self.sent.values())))
            self.device.publish_acked(f"sinks/web/{topic or branch}",
                                      json.dumps({"n": n, "branch": branch}).encode())

    def expect_all(self, branch: str, at: str = "") -> None:
        eventually(lambda: self.sent[branch][-1] in self.arrived[at or branch], self.sink.state)
        self.assertEqual(self.sent[branch], self.arrived[at or branch])


class Placeholders(WebCase):
    def test_a_placeholder_that_the_rule_cannot_fill_gets_a_warning(self) -> None:
        self.assertEqual([], self.expect(200, "GET", "/rules/web")["warnings"])
        changed = self.expect(200, "PUT", "/actions/http:web",
                              action("/${branch}", "[${celcius}, ${payload.x}, ${.}]"))
        warning, = changed["warnings"]
        self.assertIn("http:web uses ${celcius}, but the rule web selects no such field", warning)
        self.assertEqual([warning], self.expect(200, "GET", "/rules/web")["warnings"])
        self.expect(200, "PUT", "/actions/http:web", changed)
        for n, (sql, count) in enumerate((("SELECT *", 1), ("SELECT *, 1 AS x", 0),
                                          ("FOREACH payload.all AS x", 0),
                                          ("FOREACH payload.all AS x DO x AS y", 2))):
            made = self.rule(f'{sql} FROM "t"', id=f"r{n}", actions=[republish("${clientid}/${x}")])
            self.assertEqual(count, len(made["warnings"]), made)


class Parked(WebCase):
    def park(self) -> None:
        self.send("bbb")

        def is_parked() -> bool:
            self.send("a")
            return "parked" in self.sink.trouble()
        eventually(is_parked, self.sink.state)
        self.expect_all("a")

    def test_the_action_stays_connected(self) -> None:
        self.park()
        self.assertEqual("connected", self.expect(200, "GET", "/actions/http:web")["status"])

    def test_the_export_has_the_parked_messages_as_they_were_published(self) -> None:
        self.park()
        self.assertEqual(0, self.broker.end())
        exported = troupe("data", "export", "--data-dir", self.broker.directory / "data")
        self.assertEqual(0, exported.returncode, exported.stderr)
        self.assertEqual(
            [("sinks/web/b", json.dumps({"n": n, "branch": "b"})) for n in self.sent["b"]],
            [(x["topic"], x["payload"]) for x in map(json.loads, exported.stdout.splitlines())
             if x.get("copy_for", "").startswith("$parked/")])

    def test_503_makes_a_dead_letter_of_the_first_record_while_others_arrive(self) -> None:
        self.expect(200, "PUT", "/actions/http:web",
                    {**action("/${branch}"), "resource_opts": {"dead_letter_after": "2s"}})
        self.send("ccc")

        def letters() -> list[Json]:
            self.send("a")
            return self.sink.stored_dead_letters()
        letter, = eventually(letters, self.sink.state)
        self.assertEqual(self.sent["c"].pop(0), json.loads(letter["payload"])["n"])
        self.broken.clear()
        self.expect_all("c")

    def test_a_corrected_action_sends_the_parked_records_before_new_ones(self) -> None:
        self.park()
        self.send("b" * 50)
        self.expect(200, "PUT", "/actions/http:web", action("/new-${branch}"))
        self.send("bb")
        self.expect_all("b", "new-b")

    def test_the_rule_cannot_be_disabled_until_they_are_delivered_or_skipped(self) -> None:
        self.park()
        self.assertEqual(3, self.sink.metrics()["queuing"])
        self.expect(409, "PUT", "/rules/web", {"enable": False})
        self.broker.ask("rules", "skip", "http:web", "--count", "2")
        self.assertEqual([self.sent["b"].pop(0), self.sent["b"].pop(0)],
                         [json.loads(x["payload"])["n"] for x in self.sink.stored_dead_letters()])
        self.broken.clear()
        self.expect_all("b")
        self.expect(200, "PUT", "/rules/web", {"enable": False})

    def test_destinations_of_one_topic_recover_one_by_one_across_a_restart(self) -> None:
        self.broken["/c"] = 403
        self.send("bca" * 20, "same")
        self.expect_all("a")
        del self.broken["/c"]
        self.expect_all("c")
        self.assertEqual(0, self.broker.end())
        checked = troupe("data", "check", "--data-dir", self.broker.directory / "data")
        self.assertEqual(0, checked.returncode, checked.stdout + checked.stderr)
        self.operator.broker = Broker(directory=self.broker.directory, http=True)
        self.broken.clear()
        self.expect_all("b")
        self.expect_all("c")

    def test_qos_0_messages_for_a_path_that_is_down_are_parked_too(self) -> None:
        def is_parked() -> bool:
            self.sent["c"].append(n := len(self.sent["c"]))
            self.device.publish("sinks/web/c", json.dumps({"n": n, "branch": "c"}).encode())
            self.send("a")
            return "parked" in self.sink.trouble()
        eventually(is_parked, self.sink.state)
        self.broken.clear()
        self.expect_all("c")


class OneWorker(WebCase):
    """No other worker shows that the target works, as on a node that leads few busy shards."""

    def start(self) -> Broker:
        return Broker("shards.count=1", http=True)

    def test_a_healthy_destination_does_not_wait_for_the_next_retry(self) -> None:
        self.send("cb" * 5)
        eventually(lambda: self.tries["/c"] >= 7, self.sink.state)  # A pause of seconds follows.
        tries = self.tries["/c"]
        self.send("a")
        self.expect_all("a")
        self.assertEqual(tries, self.tries_before_a)
        self.send("aaaa")
        self.expect_all("a")
        eventually(lambda: "action.parks" in self.broker.log(), self.sink.state)
        self.broken.clear()
        self.expect_all("b")
        self.expect_all("c")


if __name__ == "__main__":
    unittest.main()

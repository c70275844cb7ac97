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
        self.broken = {"/b": 404, "/c": 503}
        server = self.enterContext(web_server(self.answer))
        self.sink = Sink(self.operator, "http", "web")
        self.sink.create({"url": f"http://127.0.0.1:{server.port}"}, action("/${branch}"),
                         "SELECT payload, payload.branch AS branch")
        self.device = self.client("device")

    def answer(self, request: Request) -> Answer:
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


if __name__ == "__main__":
    unittest.main()

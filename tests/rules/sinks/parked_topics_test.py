"""A web service answers 500 to one record, and only that record's topic waits."""

import collections
import json
import os
import signal
import unittest

from tests.rules.sinks.rules_case import RulesCase
from tests.rules.sinks.sink import Operator, Sink
from tests.support.cluster import Cluster
from tests.support.targets.threaded_server import Answer, Request, web_server
from tests.support.waiting import eventually

ATMS = range(100)
OTHERS = ATMS[1:]


class WebCase(RulesCase):
    """The service fails each request that has a record of `bad`."""

    def create(self, path: str = "/readings", **options: object) -> None:
        self.arrived: dict[int, list[int]] = collections.defaultdict(list)
        self.sent: dict[int, list[int]] = collections.defaultdict(list)
        self.bad = {(0, 0)}  # an ATM, and the number of its reading
        self.is_down = False
        self.failures = 0
        server = self.enterContext(web_server(self.answer))
        self.sink = Sink(self.operator, "http", "web")
        self.sink.create({"url": f"http://127.0.0.1:{server.port}"},
                         {"parameters": {"path": path, "body": "${payload}"},
                          "resource_opts": {"dead_letter_after": "1h", **options}},
                         "SELECT payload, payload.atm mod 2 AS branch")

    def answer(self, request: Request) -> Answer:
        body = json.loads(request.body)
        readings = [(x["atm"], x["n"]) for x in (body if isinstance(body, list) else [body])]
        if self.is_down or self.bad.intersection(readings):
            self.failures += 1
            return 500, "NullPointerException"
        for atm, n in readings:
            self.arrived[atm].append(n)
        return 200, ""

    def send(self, atms: range | list[int]) -> None:
        with self.client("gateway") as gateway:
            for atm in atms:
                self.sent[atm].append(n := len(self.sent[atm]))
                gateway.publish_acked(f"sinks/web/{atm}", json.dumps({"atm": atm, "n": n}).encode())

    def expect_all(self, atms: range | list[int], may_repeat: bool = False) -> None:
        eventually(lambda: all(self.sent[x][-1] in self.arrived[x] for x in atms), self.sink.state)
        for atm in atms:
            arrived = self.arrived[atm]
            self.assertEqual(self.sent[atm], [*dict.fromkeys(arrived)] if may_repeat else arrived)

    def park(self) -> None:
        for _ in range(2):
            self.send(ATMS)
        self.expect_all(OTHERS)
        self.sink.wait_for_trouble("failing topic are parked")
        self.assertEqual([], self.arrived[0])

    def go_on_and_recover(self, may_repeat: bool = False) -> None:
        self.send(ATMS)
        self.expect_all(OTHERS, may_repeat)
        self.assertEqual([], self.arrived[0])
        self.bad.clear()
        self.send(ATMS)
        self.expect_all(ATMS, may_repeat)
        self.assertEqual([], self.sink.stored_dead_letters())
        eventually(lambda: not self.sink.trouble(), self.sink.state)

    def expect_no_parking_during(self, failures: int) -> None:
        eventually(lambda: self.failures >= failures, self.sink.state)
        self.assertNotIn("action.parks", self.broker.log())
        self.bad.clear()
        self.is_down = False
        self.expect_all(ATMS)
        self.assertNotIn("action.parks", self.broker.log())
        self.assertEqual([], self.sink.stored_dead_letters())


class OneNode(WebCase):
    def test_the_other_topics_go_on_also_after_a_crash(self) -> None:
        self.create()
        self.park()
        self.restart()
        self.go_on_and_recover(may_repeat=True)

    def test_the_other_topics_of_a_batch_go_on(self) -> None:
        self.create(batch_size=50, batch_time="200ms")
        self.park()
        self.go_on_and_recover()

    def test_the_other_topics_of_its_destination_go_on(self) -> None:
        self.create("/${branch}")
        self.park()
        self.go_on_and_recover()

    def test_the_other_topics_pass_several_failing_ones_and_a_backlog(self) -> None:
        self.create()
        self.bad = {(atm, 0) for atm in range(5)}
        self.send([0] * 1_200 + [*ATMS, *ATMS])
        self.expect_all(ATMS[5:])
        self.assertEqual([], [n for atm in range(5) for n in self.arrived[atm]])
        self.bad.clear()
        self.expect_all(ATMS)

    def test_the_record_becomes_a_dead_letter_in_silence_and_its_topic_goes_on(self) -> None:
        self.create(dead_letter_after="2s")
        self.send([0, 0, *OTHERS])
        letter, = eventually(self.sink.stored_dead_letters, self.sink.state)
        self.assertEqual({"atm": 0, "n": self.sent[0].pop(0)}, json.loads(letter["payload"]))
        self.assertIn("action.parks", self.broker.log())
        self.expect_all(ATMS)

    def test_an_outage_parks_nothing_and_loses_nothing(self) -> None:
        self.create(dead_letter_after="200ms")
        self.is_down = True
        self.send(ATMS)
        self.expect_no_parking_during(18)

    def test_an_outage_makes_no_dead_letter_of_a_parked_record(self) -> None:
        self.create(dead_letter_after="4s")
        self.send([0, *ATMS[:10]])
        self.expect_all(ATMS[1:10])
        self.sink.wait_for_trouble("parked")
        self.is_down = True
        self.send(ATMS)
        eventually(lambda: self.sink.metrics()["lag_seconds"] >= 5, self.sink.state)
        self.bad.clear()
        self.is_down = False
        self.expect_all(ATMS)
        self.assertEqual([], self.sink.stored_dead_letters())

    def test_a_single_worker_keeps_the_order_of_all_topics(self) -> None:
        self.create(worker_pool_size=1)
        self.send(ATMS)
        eventually(lambda: self.failures >= 4, self.sink.state)
        self.assertEqual({}, self.arrived)
        self.expect_no_parking_during(4)


@unittest.skipIf(os.environ.get("TROUPE_TEST_RAFT") == "0", "built without clusters")
class ThreeNodes(WebCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster("node.reactors=1", http=True))
        self.operator = Operator(self.cluster.nodes[0])

    def test_the_next_leader_keeps_the_topic_parked(self) -> None:
        self.create()
        leader = self.operator.broker = self.cluster.node(self.cluster.leaders()[0])
        self.park()
        self.operator.broker = self.cluster.running_member(but=leader)
        leader.end(signal.SIGKILL)
        eventually(lambda: self.cluster.status()["shards"][0]["leader"] not in
                   (leader.name, None, ""))
        self.go_on_and_recover(may_repeat=True)


if __name__ == "__main__":
    unittest.main()

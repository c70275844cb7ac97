"""Each figure of an action's backlog is the stored one, whenever the node has started."""

import json
import re
import signal
import unittest

from tests.rules.sinks.rules_case import RulesCase
from tests.rules.sinks.sink import Sink
from tests.support.packets import PUBACK, publish_packet
from tests.support.targets.threaded_server import Answer, Request, web_server
from tests.support.waiting import eventually

WAITING = 20_000


class Backlog(RulesCase):
    def setUp(self) -> None:
        super().setUp()
        self.room = self.taken = 0  # The service fails when it has taken that many records.
        server = self.enterContext(web_server(self.answer))
        self.sink = Sink(self.operator, "http", "web")
        self.sink.create({"url": f"http://127.0.0.1:{server.port}"},
                         {"parameters": {"path": "/", "body": "${payload}"},
                          "resource_opts": {"batch_size": 500, "worker_pool_size": 1,
                                            "dead_letter_after": "1h"}}, "SELECT payload")

    def answer(self, request: Request) -> Answer:
        if self.taken >= self.room:
            return 503, ""
        body = json.loads(request.body)
        self.taken += len(body) if isinstance(body, list) else 1
        return 200, ""

    def publish(self, count: int) -> None:
        with self.client("gateway") as gateway:
            for _ in range(count // 20):
                gateway.send_data(b"".join(
                    publish_packet(5, "sinks/web/1", b"{}", 1, n + 1) for n in range(20)))
                for _ in range(20):
                    gateway.expect(PUBACK)

    def expect_waiting(self, count: int) -> None:
        def figures() -> tuple[float, float, float]:
            metrics = self.sink.metrics()
            page = self.broker.get("/metrics")
            scraped = re.findall(r"^troupe_action_(?:queuing|inflight)\S* (\S+)$", page, re.M)
            home = self.expect(200, "GET", "/fleet/backlogs")["actions"]
            return (metrics["queuing"] + metrics["inflight"], sum(map(float, scraped)),
                    sum(x["waiting"] for x in home))
        eventually(lambda: figures() == (count, count, count), figures)

    def test_a_backlog_is_counted_after_a_restart_and_until_it_is_sent(self) -> None:
        self.publish(WAITING)
        self.expect_waiting(WAITING)
        self.restart(signal.SIGTERM)
        self.expect_waiting(WAITING)
        self.publish(100)
        self.expect_waiting(WAITING + 100)
        self.sink.enable("false")
        self.restart()
        self.expect_waiting(WAITING + 100)
        self.room = 7_000
        self.sink.enable("true")
        eventually(lambda: self.taken >= self.room, self.sink.state)
        self.expect_waiting(WAITING + 100 - self.taken)
        self.room = 2 * WAITING
        self.sink.enable("false")  # This ends the backoff.
        self.sink.enable("true")
        self.expect_waiting(0)
        self.assertEqual(WAITING + 100, self.taken)


if __name__ == "__main__":
    unittest.main()

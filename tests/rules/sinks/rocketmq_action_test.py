"""Sinks into RocketMQ, judged by its Java client."""

import collections
import json
import unittest

from tests.rules.sinks import suite
from tests.rules.sinks.publisher import TOPICS, Publisher
from tests.rules.sinks.sink import Sink
from tests.support.targets.rocketmq import QUEUES, RocketMq
from tests.support.targets.rocketmq_servers import NAME_SERVER, isolate_for_rocketmq
from tests.support.waiting import eventually


def setUpModule() -> None:
    isolate_for_rocketmq()


class Tests(suite.Suite):
    target_class = RocketMq
    target: RocketMq

    def stalls(self, sink: Sink, saying: str) -> None:
        sink.publish({"n": 0, "text": ""})
        sink.wait_for_alarm(saying)

    def test_messages_have_ids_and_the_queue_of_their_topic(self) -> None:
        with self.flow("with_ids", {"key": "${topic}"}):
            pass
        messages = self.target.messages("with_ids")
        self.assertEqual(len({(x["properties"]["KEYS"], x["queue"]) for x in messages}), TOPICS)
        self.assertEqual(len({x["queue"] for x in messages}), QUEUES)
        self.assertEqual(len({x["properties"]["troupe-id"] for x in messages}),
                         len({x["body"] for x in messages}))

    def test_a_key_selects_the_queue_that_java_selects(self) -> None:
        self.target.create("by_key", 7)
        keys = [f"cash-box-{n}" for n in range(20)]
        parameters = {"topic": "by_key", "key": "${text}", "strategy": "key_dispatch"}
        with self.sink("by_key", parameters) as sink:
            sink.publish(*({"n": 0, "text": x} for x in keys))
            eventually(lambda: sink.metrics()["success"] == len(keys), sink.state)
        self.target.send("by_key", *({"key": x, "body": "from Java"} for x in keys))
        placed = {(x["properties"]["KEYS"], x["queue"]) for x in self.target.messages("by_key")}
        self.assertEqual(sorted(key for key, _ in placed), sorted(keys))

    def test_a_wrong_secret_is_named(self) -> None:
        with self.sink("secret", self.target.prepare("secret"),
                       self.target.refused_connector()) as sink:
            self.stalls(sink, "check signature failed")

    def test_missing_keys_are_named(self) -> None:
        self.assertIn("check access_key", self.refusal_of({"servers": NAME_SERVER}))

    def test_a_missing_right_is_named(self) -> None:
        with self.sink("right", self.target.prepare("right")) as sink:
            with self.target.wrong("right"):
                self.stalls(sink, "has no permission to access Topic:right")
            eventually(lambda: self.target.arrived("right"), sink.state)

    def test_a_missing_topic_is_named_and_not_created(self) -> None:
        with self.sink("absent", {"topic": "absent", "template": "${payload}"}) as sink:
            self.stalls(sink, "topic 'absent' is on no broker")
            self.assertIn("error", self.target.client.attempt("queues", topic="absent"))
            self.target.create("absent")
            eventually(lambda: self.target.arrived("absent"), sink.state)

    def test_a_message_that_is_too_large_is_named_in_its_dead_letter(self) -> None:
        for place, limit in (("large_here", 50_000), ("large_there", 4_000_000)):
            connector = {**self.target.connector(), "max_message_bytes": limit}
            with self.flow(place, connector=connector) as (sink, publisher):
                self.rejects(sink, publisher, self.target.rejected_text(place))
                self.assertIn("too large", sink.stored_dead_letters()[0]["reason"])
                eventually(lambda: f"dead_letters:{sink.id}" in sink.alarms(), sink.state)

    def test_a_backlog_is_sent_in_requests_that_the_broker_takes(self) -> None:
        connector = {**self.target.connector(), "max_message_bytes": 100_000}
        with self.sink("backlog", self.target.prepare("backlog"), connector) as sink:
            with self.target.wrong("backlog"):
                sink.publish(*({"n": n, "text": "x" * 30_000} for n in range(30)))
            eventually(lambda: sink.metrics()["success"] == 30, sink.state)
        self.assertEqual([x.n for x in self.target.arrived("backlog")], list(range(30)))

    def test_the_second_name_server_is_asked_if_the_first_is_down(self) -> None:
        connector = {**self.target.connector(), "servers": f"127.0.0.1:1;{NAME_SERVER}"}
        with self.flow("second_names", connector=connector):
            pass

    def test_messages_flow_while_the_name_server_is_down(self) -> None:
        with self.flow("names_down") as (sink, _):
            with self.target.name_server.down():
                sink.wait_for("success", 3 * TOPICS)

    def test_the_healthy_master_takes_over_from_one_that_lacks_its_replica(self) -> None:
        other, _ = self.enterContext(self.target.other_broker("c"))
        self.target.create("lame", 2, other)

        def demand_replicas(count: int) -> None:
            self.target.ask("configure", broker=other.address, settings={
                "brokerRole": "SYNC_MASTER", "totalReplicas": "2", "inSyncReplicas": str(count),
                "slaveTimeout": "200"})

        def stored_there() -> int:
            return sum(x["queue"].startswith("c:") for x in self.target.messages("lame"))
        demand_replicas(2)
        with (self.sink("lame", {"topic": "lame", "template": "${payload}"}) as sink,
              Publisher(self.operator.broker.port, "lame") as publisher):
            publisher.go_on(10)
            owed = set(publisher.acknowledged)
            eventually(lambda: owed <= {
                json.loads(x["body"])["n"] for x in self.target.messages("lame")
                if x["queue"].startswith("a:")}, sink.state)
            copies = collections.Counter(x.n for x in self.target.arrived("lame"))
            self.assertLessEqual(max(copies.values()), 2)
            before = stored_there()
            demand_replicas(1)
            eventually(lambda: stored_there() > before + TOPICS, sink.state)

    def test_requests_name_their_broker_for_a_proxy(self) -> None:
        with self.flow("named"):
            self.target.network.lose_answer_to(b'"bname":"a"')

    def test_a_healthy_broker_gets_no_repeats_while_another_is_unreachable(self) -> None:
        other, network = self.enterContext(self.target.other_broker("b"))
        self.target.create("half_down", 2, other)
        with self.sink("half_down", {"topic": "half_down", "template": "${payload}"}) as sink:
            with network.diverted(lambda line: line.close()):
                with Publisher(self.operator.broker.port, sink.place) as publisher:
                    publisher.go_on()
                eventually(lambda: sink.metrics()["success"], sink.state)
                sink.wait_for("retried")
            eventually(lambda: sink.metrics()["success"] == len(publisher.texts), sink.state)
        messages = self.target.messages("half_down")
        self.assertEqual(sorted(json.loads(x["body"])["n"] for x in messages),
                         list(range(len(publisher.texts))))
        self.assertEqual({x["queue"] for x in messages}, {"a:0", "a:1", "b:0", "b:1"})


if __name__ == "__main__":
    unittest.main()

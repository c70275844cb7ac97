"""Kafka actions with the oldest broker that they support, and with malformed answers."""

import unittest

from tests.rules.sinks.sink import Operator, Sink
from tests.support.broker import Broker
from tests.support.targets.old_kafka import (
    LOGIN, METADATA, NEWEST, PRODUCE, SASL_HANDSHAKE, OldKafka)
from tests.support.waiting import eventually


class Tests(unittest.TestCase):
    def setUp(self) -> None:
        self.kafka = self.enterContext(OldKafka().running())
        self.sink = Sink(Operator(self.enterContext(Broker(http=True))), "kafka_producer", "old")
        self.connector: dict[str, object] = {"bootstrap_hosts": f"127.0.0.1:{self.kafka.port}"}
        self.sent = 0

    def start(self, **parameters: object) -> None:
        self.sink.create(self.connector, {"parameters": {
            "topic": "old", "message": {"value": "${payload}"}, **parameters}}, "SELECT *")

    def deliver(self) -> None:
        self.sink.publish({"n": self.sent})
        self.sent += 1
        eventually(lambda: self.sink.metrics()["success"] >= self.sent, self.sink.state, 60)

    def cut_next_answers(self, keys: set[int]) -> None:
        """Removes each kind of request from `keys` when its answer has been cut."""
        def cut(key: int, body: bytes) -> bytes:
            size = len(body) // 2 if key in keys else len(body)
            keys.discard(key)
            return body[:size]
        self.kafka.damage = cut

    def test_an_old_broker_takes_a_password_and_an_action_with_zstd(self) -> None:
        self.connector["authentication"] = LOGIN
        self.start(compression="zstd")
        self.deliver()
        self.assertEqual([0], self.kafka.numbers)

    def test_an_old_broker_refuses_a_password_by_closing_the_connection(self) -> None:
        self.connector["authentication"] = {**LOGIN, "password": "mistyped"}
        self.start()
        self.sink.wait_for_trouble("SASL authentication error")

    def test_a_commit_that_shows_late_is_no_loss(self) -> None:
        self.connector["resource_opts"] = {"health_check_interval": "1h"}
        self.start(exactly_once=True)
        for _ in range(5):
            self.deliver()
        self.assertEqual(list(range(5)), self.kafka.numbers)
        self.assertEqual(0, self.sink.metrics()["retried"])

    def test_a_repeated_batch_that_kafka_recognizes_is_stored_once(self) -> None:
        self.cut_next_answers({PRODUCE})
        self.start()
        self.deliver()
        self.assertEqual([0], self.kafka.numbers)

    def test_a_truncated_answer_to_each_request_only_causes_a_retry(self) -> None:
        self.cut_next_answers(keys := set(NEWEST) - {SASL_HANDSHAKE})
        self.start(exactly_once=True)
        self.deliver()
        self.assertEqual((set(), [0]), (keys, self.kafka.numbers))

    def test_a_malformed_list_of_brokers_keeps_the_bootstrap_hosts(self) -> None:
        broken = self.enterContext(OldKafka().running())
        broken.damage = lambda key, body: body[:10] if key == METADATA else body
        self.connector["bootstrap_hosts"] = f"127.0.0.1:{broken.port},127.0.0.1:{self.kafka.port}"
        self.start()
        self.deliver()
        self.assertEqual([0], self.kafka.numbers)


if __name__ == "__main__":
    unittest.main()

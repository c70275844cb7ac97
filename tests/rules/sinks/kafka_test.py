"""Sinks into librdkafka's mock cluster."""

import unittest

from tests.rules.sinks import suite
from tests.rules.sinks.publisher import TOPICS
from tests.support.targets.kafka import UNKNOWN_TOPIC, Kafka
from tests.support.waiting import eventually


class Tests(suite.Suite):
    target_class = Kafka
    target: Kafka

    def test_messages_have_ids_and_the_partition_of_their_topic(self) -> None:
        header = {"kafka_ext_header_key": "from", "kafka_ext_header_value": "${topic}"}
        with self.flow("with_headers", {"kafka_ext_headers": [header], "compression": "gzip"}):
            pass
        messages = self.target.mock.messages("with_headers")
        self.assertEqual(len({(x.headers[b"from"], x.partition) for x in messages}), TOPICS)
        self.assertEqual({x.partition for x in messages}, {0, 1, 2, 3})
        self.assertEqual(len({x.headers[b"troupe-id"] for x in messages}),
                         len({x.value for x in messages}))

    def test_a_key_chooses_the_partition_if_it_is_to(self) -> None:
        message = {"key": "k", "value": "${payload}", "timestamp": 17}
        with self.flow("by_key", {"message": message, "partition_strategy": "key_dispatch"}):
            pass
        (_, time, key), = {x[:3] for x in self.target.mock.messages("by_key")}
        self.assertEqual((time, key), (17, b"k"))

    def test_copies_do_not_pile_up_while_a_batch_is_tried_again(self) -> None:
        with self.sink("retried", self.target.prepare("retried")) as sink:
            with self.target.full(sink.place):
                sink.publish({"n": 0, "text": ""})
                sink.wait_for("retried", 2)
            eventually(lambda: sink.metrics()["success"], sink.state)
        # The try during which the fault ended may have been given up too.
        self.assertIn(len(self.target.arrived(sink.place)), (1, 2))

    def test_a_probe_says_that_it_is_the_password(self) -> None:
        self.assertIn("SASL authentication error", self.refusal_of(self.target.refused_connector()))

    def test_a_message_that_is_too_large_is_a_dead_letter(self) -> None:
        with self.flow("too_large") as (sink, publisher):
            self.rejects(sink, publisher, "x" * 100_000)

    def test_a_topic_that_is_not_there_is_named(self) -> None:
        parameters = self.target.prepare("absent")
        self.target.mock.ask("error", "absent", UNKNOWN_TOPIC)
        with self.sink("absent", parameters) as sink:
            sink.publish({"n": 0, "text": ""})
            sink.wait_for_trouble("topic 'absent': Broker: Unknown topic")
            self.target.mock.ask("error", "absent", 0)
            eventually(lambda: self.target.arrived(sink.place), sink.state)


if __name__ == "__main__":
    unittest.main()

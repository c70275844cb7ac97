"""Sinks into librdkafka's mock cluster."""

import contextlib
import ctypes
import json
import os
import unittest

from tests.rules.sinks import suite
from tests.rules.sinks.publisher import TOPICS, Publisher
from tests.support.targets.kafka import UNKNOWN_TOPIC, Kafka
from tests.support.targets.kafka_mock import KafkaMock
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

    def own_cluster(self, brokers: int, topic: str) -> KafkaMock:
        mock = KafkaMock(os.environ["TROUPE_KAFKA_MOCK"], brokers)
        self.enterContext(contextlib.closing(mock)).ask("create", topic)
        return mock

    def test_healthy_partitions_get_no_repeats_while_a_broker_is_down(self) -> None:
        mock = self.own_cluster(2, "half_down")
        mock.ask("lead", "half_down", 2)
        mock.ask("down", 2)
        parameters = {"topic": "half_down", "message": {"value": "${payload}"}}
        with self.sink("half_down", parameters,
                       {"bootstrap_hosts": mock.address, "request_timeout": "2s"}) as sink:
            with Publisher(self.operator.broker.port, sink.place) as publisher:
                publisher.go_on()
            sink.wait_for("retried")
            mock.ask("up", 2)
            eventually(lambda: sink.metrics()["success"] == len(publisher.texts), sink.state)
        self.assertEqual(sorted(json.loads(x.value)["n"] for x in mock.messages("half_down")),
                         list(range(len(publisher.texts))))

    def test_messages_are_sent_when_metadata_takes_over_a_second(self) -> None:
        mock = self.own_cluster(1, "far")
        mock.ask("delay", 1, 1100)
        with self.sink("far", {"topic": "far"}, {"bootstrap_hosts": mock.address}) as sink:
            sink.publish({"n": 0})
            eventually(lambda: sink.metrics()["success"], sink.state, 40)

    def test_a_refused_scram_login_names_a_library_that_kafka_4_refuses(self) -> None:
        connector = self.target.refused_connector()
        connector["authentication"]["mechanism"] = "scram_sha_256"
        is_old = ctypes.CDLL("librdkafka.so.1").rd_kafka_version() < 0x02060100
        reason = self.refusal_of(connector)
        self.assertEqual("Install librdkafka 2.6.1 or later" in reason, is_old, reason)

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

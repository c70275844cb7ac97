"""The tests that Kafka's actions share, with and without `exactly_once`."""

import json

from tests.rules.sinks import suite
from tests.rules.sinks.publisher import TOPICS, Publisher
from tests.support.targets.kafka import Kafka
from tests.support.targets.target import Json
from tests.support.waiting import eventually


class Suite(suite.Suite):
    target: Kafka

    def stalls_with(self, place: str, connector: Json, saying: str) -> None:
        """The message arrives when the connector is corrected."""
        with self.sink(place, self.target.prepare(place), connector) as sink:
            sink.publish({"n": 0, "text": ""})
            sink.wait_for_alarm(saying)
            self.operator.expect(200, "PUT", f"/connectors/{sink.id}", self.target.connector())
            eventually(lambda: self.target.arrived(place), sink.state)

    def test_messages_have_ids_and_the_partition_of_their_topic(self) -> None:
        header = {"kafka_ext_header_key": "from", "kafka_ext_header_value": "${topic}"}
        with self.flow("with_headers", {"kafka_ext_headers": [header]}):
            pass
        records = self.target.tool.records("with_headers")
        self.assertEqual(len({(x.header("from"), x.partition) for x in records}), TOPICS)
        self.assertEqual({x.partition for x in records}, {0, 1, 2, 3})
        self.assertEqual(len({x.header("troupe-id") for x in records}),
                         len({x.value for x in records}))

    def test_a_key_chooses_the_partition_that_the_java_client_does(self) -> None:
        message = {"key": "${topic}", "value": "${payload}", "timestamp": 17}
        with self.flow("by_key", {"message": message, "partition_strategy": "key_dispatch"}):
            pass
        tool = self.target.tool
        ours = {x.key: x for x in tool.records("by_key")}
        tool.create("by_java")
        tool.produce("by_java", *(x._replace(partition=None) for x in ours.values()))
        self.assertEqual({x.key: (x.partition, x.time) for x in ours.values()},
                         {x.key: (x.partition, 17) for x in tool.records("by_java")})

    def test_kafka_reads_each_compression(self) -> None:
        for name in ("gzip", "snappy", "lz4", "zstd"):
            with self.subTest(name), self.flow(f"with_{name}", {"compression": name}):
                pass

    def test_a_wrong_password_is_named_and_loses_nothing(self) -> None:
        self.stalls_with("wrong_password", self.target.refused_connector(),
                         "Invalid username or password")

    def test_a_missing_right_is_named_and_loses_nothing(self) -> None:
        with self.flow("forbidden") as (sink, _), self.target.wrong(sink.place):
            sink.wait_for_alarm("Topic authorization failed")

    def test_a_missing_topic_is_named_and_loses_nothing(self) -> None:
        parameters = self.target.prepare("absent")
        self.target.tool.delete("absent")
        with self.sink("absent", parameters) as sink:
            sink.publish({"n": 0, "text": ""})
            sink.wait_for_alarm("topic 'absent': Broker: Unknown topic")
            self.target.prepare("absent")
            eventually(lambda: self.target.arrived(sink.place), sink.state)

    def test_a_record_for_a_missing_topic_does_not_block_the_others(self) -> None:
        topic = {"topic": "${place}"}
        if self.target.exactly_once:
            topic["cursor_topic"] = "one_lost"
        with self.sink("one_lost", {**self.target.prepare("one_lost"), **topic},
                       fields="SELECT payload, CASE WHEN payload.text = 'astray' THEN 'nowhere' "
                              "ELSE 'one_lost' END AS place",
                       resource_opts={"dead_letter_after": "500ms"}) as sink:
            with Publisher(self.operator.broker.port, sink.place) as publisher:
                sink.wait_for("success", TOPICS)
                self.rejects(sink, publisher, "astray")
                publisher.go_on()
            self.compare(sink, publisher)

    def test_a_record_that_is_too_large_is_named_and_becomes_a_dead_letter(self) -> None:
        for place, text, reason in (
                ("above_connector", "x" * 100_000, "more than max_message_bytes"),
                ("above_topic", self.target.rejected_text(""), "Message size too large")):
            with self.subTest(place), self.flow(place) as (sink, publisher):
                self.rejects(sink, publisher, text)
                self.assertIn(reason, sink.stored_dead_letters()[0]["reason"])
                self.assertIn(reason, json.dumps(
                    self.operator.expect(200, "GET", f"/rules/{place}/metrics")))
                eventually(lambda: f"dead_letters:{sink.id}" in sink.alarms(), sink.state)

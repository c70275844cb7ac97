"""Sinks into Apache Kafka, without transactions."""

import os
import unittest

from tests.rules.sinks import kafka
from tests.support.broker import PROGRAM
from tests.support.targets.kafka import OLD_LIBRARY, Kafka, has_private_library
from tests.support.waiting import eventually


class Tests(kafka.Suite):
    target_class = Kafka

    def test_messages_are_sent_when_metadata_takes_over_a_second(self) -> None:
        connector = {**self.target.connector(), "request_timeout": "30s"}
        parameters = self.target.prepare("far")
        with self.target.network.delayed(1.1), self.sink("far", parameters, connector) as sink:
            sink.publish({"n": 0})
            eventually(lambda: sink.metrics()["success"], sink.state)

    def test_scram_works_with_any_librdkafka(self) -> None:
        if os.environ.get("CI") and not os.environ.get("LD_LIBRARY_PATH"):
            self.assertTrue(has_private_library(PROGRAM), "CI must test the packages' library")
        for name in ("scram_sha_256", "scram_sha_512"):
            connector = self.target.scram_connector(name)
            for only_of_producers in ("request_timeout", "max_message_bytes"):
                del connector[only_of_producers]
            if not has_private_library(PROGRAM):
                self.assertIn(OLD_LIBRARY, self.refusal_of({**connector, "type": "kafka_consumer"}))
            with self.flow(name, connector=connector):
                pass
            connector["authentication"]["password"] += "?"
            reason = self.refusal_of(connector)
            self.assertIn("SASL authentication error", reason)
            self.assertNotIn(OLD_LIBRARY, reason)


if __name__ == "__main__":
    unittest.main()

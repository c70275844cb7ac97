"""librdkafka's mock cluster as the target of a sink."""

import contextlib
import json
import os
import pathlib
from collections.abc import Iterator

from tests.support.targets.kafka_mock import INVALID_RECORD, POISON, KafkaMock, front
from tests.support.targets.target import PASSWORD, WRONG_PASSWORD, Arrival, Fault, Json, Target
from tests.support.targets.threaded_server import ThreadedServer

UNKNOWN_TOPIC, NOT_ENOUGH_REPLICAS, TOPIC_AUTHORIZATION_FAILED = 3, 19, 29


class Kafka(Target):
    type = "kafka_producer"
    last_request = b"reading-"

    def start(self) -> None:
        keep = self.cleanup.enter_context
        self.mock = keep(contextlib.closing(KafkaMock(os.environ["TROUPE_KAFKA_MOCK"])))
        port = self.mock.port
        self.secure = keep(ThreadedServer(lambda x: front(x, port, x.getsockname()[1]), self.tls))
        self.network.lead_to(keep(ThreadedServer(lambda x: front(x, port, self.network.port))).port)

    def connector(self, password: str = PASSWORD) -> Json:
        return {"bootstrap_hosts": self.network.address, "request_timeout": "4s",
                "max_message_bytes": 100_000,
                "authentication": {"username": "writer", "password": password}}

    def refused_connector(self) -> Json:
        return {**self.connector(WRONG_PASSWORD), "connect_timeout": "30s"}

    def tls_connector(self, ca: pathlib.Path) -> Json:
        return {**self.connector(), "bootstrap_hosts": f"127.0.0.1:{self.secure.port}",
                "connect_timeout": "30s", **self.mutual_tls(ca)}

    def prepare(self, place: str) -> Json:
        self.mock.ask("create", place)
        return {"topic": place, "message": {"value": "${payload}"}}

    def arrived(self, place: str) -> list[Arrival]:
        return [Arrival(**json.loads(x.value)) for x in self.mock.messages(place)]

    @contextlib.contextmanager
    def refusing(self, code: int) -> Iterator[None]:
        self.mock.ask("refuse", code, 100_000)
        try:
            yield
        finally:
            self.mock.ask("refuse", 0, 0)

    def down(self, place: str) -> Fault:
        return self.network.diverted(lambda line: line.close())

    def full(self, place: str) -> Fault:
        return self.refusing(NOT_ENOUGH_REPLICAS)

    def wrong(self, place: str) -> Fault:
        return self.refusing(TOPIC_AUTHORIZATION_FAILED)

    def rejecting(self, place: str) -> Fault:
        return self.refusing(INVALID_RECORD)

    def rejected_text(self, place: str) -> str:
        return POISON

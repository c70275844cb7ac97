"""Apache Kafka as the target of a sink."""

import contextlib
import json
import pathlib
import re
import subprocess
import unittest
from collections.abc import Iterator

from tests.support.targets.kafka_cluster import USER, KafkaCluster
from tests.support.targets.target import PASSWORD, WRONG_PASSWORD, Arrival, Fault, Json, Target

TOPIC_BYTES_MAX = 60_000
OLD_LIBRARY = "Install librdkafka 2.6.1 or later"


def has_private_library(program: str | pathlib.Path) -> bool:
    """Whether the program loads the packages' librdkafka, and not Debian's."""
    listed = subprocess.check_output(["ldd", program], text=True)
    return bool(re.search(r"/lib/troupe/librdkafka\.so\.1 ", listed))


def arrivals(cluster: KafkaCluster, topic: str) -> list[Arrival]:
    """As a read_committed consumer gets them."""
    return [Arrival(**json.loads(x.value or b"")) for x in cluster.tool.records(topic)]


class Kafka(Target):
    has_destinations = True
    type = "kafka_producer"
    last_request = b"reading-"

    def start(self) -> None:
        self.cluster = self.cleanup.enter_context(KafkaCluster(
            self.folder, tls=self.tls, proxy_ports=[self.network.port]))
        self.tool = self.cluster.tool
        self.network.lead_to(self.cluster.ports["sasl"][0])

    def connector(self, password: str = PASSWORD) -> Json:
        return {"bootstrap_hosts": self.network.address, "connect_timeout": "30s",
                "request_timeout": "8s", "max_message_bytes": 100_000,
                "authentication": {"username": USER, "password": password}}

    def refused_connector(self) -> Json:
        return self.connector(WRONG_PASSWORD)

    def tls_connector(self, ca: pathlib.Path) -> Json:
        return {**self.connector(), "bootstrap_hosts": self.cluster.address("tls"),
                **self.mutual_tls(ca)}

    def scram_connector(self, mechanism: str = "scram_sha_512") -> Json:
        """With TLS."""
        connector = self.tls_connector(self.tls.ca)
        connector["authentication"]["mechanism"] = mechanism
        return connector

    def prepare(self, place: str) -> Json:
        self.tool.create(place, settings={"max.message.bytes": str(TOPIC_BYTES_MAX)})
        return {"topic": place, "message": {"value": "${payload}"},
                **({"exactly_once": True} if self.exactly_once else {})}

    def prepare_branches(self, place: str) -> Json:
        return {**super().prepare_branches(place), "cursor_topic": f"{place}_a"}

    @contextlib.contextmanager
    def without_branch_b(self, place: str) -> Iterator[None]:
        self.tool.delete(f"{place}_b")
        yield
        self.prepare(f"{place}_b")

    def arrived(self, place: str) -> list[Arrival]:
        return arrivals(self.cluster, place)

    def down(self, place: str) -> Fault:
        return self.cluster.nodes[0].down()

    def full(self, place: str) -> Fault:
        raise unittest.SkipTest("a single broker always has enough replicas: see kafka_faults")

    def wrong(self, place: str) -> Fault:
        return self.tool.forbidden("topic", place)

    def rejecting(self, place: str) -> Fault:
        # The marker that ends a transaction has 78 bytes, and Kafka never retries a refused one.
        return self.tool.configured(place, {"max.message.bytes": "100"})

    def rejected_text(self, place: str) -> str:
        return "x" * (TOPIC_BYTES_MAX + 1)


class TransactionalKafka(Kafka):
    exactly_once = True
    last_request = b"\x00\x1a\x00\x01"  # EndTxn, version 1

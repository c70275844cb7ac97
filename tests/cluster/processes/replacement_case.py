"""A test case with three real nodes under load, whose disks and files are replaced."""

import re
import shutil
import unittest

from tests.cluster.processes.counting import Publisher, wait_for_acks
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node


class ReplacementCase(unittest.TestCase):
    settings: tuple[str, ...] = (TOLERATE_SLOW_DISKS, TOLERATE_STALLS)

    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster("log.rate_limit=infinity", *self.settings))
        self.a, self.b, self.c = self.nodes = self.cluster.nodes
        with Client(self.a.mqtt_port) as client:
            client.connect("keeper", clean=False, expiry=3600)
            client.subscribe("count/#", 1)
        self.publisher = Publisher("p", [self.a.mqtt_port])
        self.publisher.start()
        self.addCleanup(self.publisher.end)
        wait_for_acks([self.publisher], 10)

    def start_number(self, node: Node) -> int:
        return int(re.findall(r"of the cluster local, start (\d+)", node.log())[-1])

    def connected_client(self, node: Node) -> Client:
        """Its CONNACK also shows that the node's start is in the replicated state."""
        client = Client(node.mqtt_port)
        self.addCleanup(client.socket.close)
        client.connect(f"on-{node.name}")
        return client

    def replace_disk(self, node: Node) -> None:
        node.end()
        shutil.rmtree(node.data_dir)
        self.cluster.start(node)

    def check_quiet(self) -> None:
        for node in self.nodes:
            self.assertNotRegex(node.log(), "copied|old copy|run twice")
            # A slow start is reported on both sides, with the reason for each missing link.
            self.assertNotRegex(re.sub("(getting ready |alarm: node_missing).*", "", node.log()),
                                "earlier starts")

    def check_nothing_is_lost(self, node: Node) -> None:
        wait_for_acks([self.publisher], 10)
        self.publisher.end()
        missing = set(self.publisher.acked)
        with Client(node.mqtt_port) as client:
            client.connect("keeper", clean=False, expiry=3600)
            self.assertTrue(client.session_present)
            while missing:
                missing.discard(client.take(1)[0][1])

"""A Kafka source in a cluster loses nothing when nodes or Kafka fail, or a tenant is full."""

import contextlib
import itertools
import pathlib
import signal
import tempfile
import threading
import unittest
from unittest import mock

from tests.rules.sinks.kafka_source import KafkaSource
from tests.rules.sinks.queue_source import device, first_arrivals
from tests.rules.sinks.sink import Operator
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.small_disk import Disk, isolate_mounts
from tests.support.targets.kafka_cluster import KafkaCluster
from tests.support.targets.kafka_tool import KafkaTool, Record
from tests.support.tenants import listeners_of
from tests.support.waiting import eventually

FAULTS = 30
KEYS = 8
NO_MOUNTS = ""


def setUpModule() -> None:
    global NO_MOUNTS
    try:
        isolate_mounts()
    except OSError as why:
        NO_MOUNTS = str(why)


class Backend(threading.Thread):
    """Writes numbered commands while it is entered."""

    def __init__(self, tool: KafkaTool, topic: str) -> None:
        super().__init__(daemon=True)
        self.tool = tool
        self.topic = topic
        self.count = 0  # of those that Kafka has acknowledged
        self.ending = threading.Event()
        self.error: Exception | None = None

    def run(self) -> None:
        try:
            while not self.ending.wait(0.05):
                numbers = range(self.count, self.count + 2 * KEYS)
                self.tool.produce(self.topic, *(Record(b"%d" % n, b"%d" % (n % KEYS))
                                                for n in numbers))
                self.count = numbers.stop
        except Exception as error:
            self.error = error

    def __enter__(self) -> "Backend":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.ending.set()
        self.join()
        assert not self.error, self.error


class Faults(unittest.TestCase):
    backend: Backend

    def setUp(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        self.kafka = self.enterContext(KafkaCluster(pathlib.Path(folder)))
        self.kafka.tool.create("cmd", 4)

    def start(self, *settings: str) -> None:
        self.cluster = self.enterContext(
            Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, *settings, edges=1, http=True))
        self.cluster.wait_until_placed()
        self.edge, = self.cluster.edges
        self.source = KafkaSource(Operator(self.edge), self.kafka, "cmd")

    def kill_the_node(self) -> None:
        node = self.source.running_node(self.cluster)
        node.kill()
        self.source.running_node(self.cluster, but=node)
        node.restart()

    def pause_the_node(self) -> None:
        node = self.source.running_node(self.cluster)
        node.process.send_signal(signal.SIGSTOP)
        try:
            self.source.running_node(self.cluster, but=node)
        finally:
            node.process.send_signal(signal.SIGCONT)

    def kill_kafka(self) -> None:
        with self.kafka.nodes[0].down():
            self.source.wait_until_disconnected()

    def pause_kafka(self) -> None:
        self.kafka.nodes[0].stop()
        try:
            self.source.wait_until_disconnected()
        finally:
            self.kafka.nodes[0].go_on()

    def remove_the_quorum(self) -> None:
        """The source's node holds records that it cannot store, and dies with them."""
        node = self.source.running_node(self.cluster)
        with contextlib.ExitStack() as resuming:
            for other in self.cluster.storing:
                if other is not node:
                    other.process.send_signal(signal.SIGSTOP)
                    resuming.callback(other.process.send_signal, signal.SIGCONT)
            goal = self.backend.count + 20 * KEYS
            eventually(lambda: self.backend.count >= goal, lambda: self.backend.error)
            node.kill()
        node.restart()

    def wait_until_commands_flow(self) -> None:
        goal = self.backend.count + 4 * KEYS
        eventually(lambda: sum(self.source.offsets().values()) >= goal,
                   lambda: f"{self.backend.error} {self.cluster.log()}")
        self.source.wait_until_connected()

    def test_thirty_kills_and_pauses_lose_nothing_and_keep_the_order(self) -> None:
        self.start()
        device(self.edge.port, "device", "cmd/#").socket.close()
        self.source.create(self.source.connector(request_timeout="5s"))
        self.source.wait_until_connected()
        faults = itertools.cycle([self.kill_the_node, self.pause_kafka, self.pause_the_node,
                                  self.remove_the_quorum, self.kill_kafka])
        with Backend(self.kafka.tool, "cmd") as self.backend:
            for fault in itertools.islice(faults, FAULTS):
                self.wait_until_commands_flow()
                fault()
            self.wait_until_commands_flow()
        sent = [b"%d" % n for n in range(self.backend.count)]
        with device(self.edge.port, "device", "cmd/#") as returned:
            arrived = first_arrivals(returned, sent)
        for key in range(KEYS):
            self.assertTrue(arrived[f"cmd/{key}"] == sent[key::KEYS], f"key {key} is out of order")
        print(f"\nsource | {FAULTS} faults | {len(sent)} sent | none lost")

    def test_a_full_tenant_does_not_hold_up_the_others(self) -> None:
        if NO_MOUNTS:
            self.skipTest(NO_MOUNTS)
        disk = Disk(1_200)
        self.addCleanup(disk.close)
        with mock.patch.object(tempfile, "tempdir", disk.at):
            self.start("shards.count=4", "storage.low_space=2MB", "storage.full_space=1MB",
                       "storage.flush_interval=200ms", "storage.tail=0MB",
                       "storage.sweep_interval=1s", *listeners_of("north", "south"))
        for tenant in ("north", "south"):
            self.edge.ask("tenant", "create", tenant)
            device(self.edge.port_of(f"tcp:{tenant}"), tenant, "cmd").socket.close()
        self.source.create(local={"topic": "${key}/cmd"})
        self.source.wait_until_connected()
        tool = self.kafka.tool
        tool.produce("cmd", Record(bytes(100_000), b"north", partition=0), times=150)
        eventually(lambda: self.source.offsets()[0] == 150, self.source.state)
        self.edge.ask("tenant", "set", "north", "--storage-percent", "1")
        eventually(lambda: int(self.edge.ask("tenant", "show", "north")["disk_share_reached"]) == 3)

        def is_refused() -> bool:  # The shard's leader learns of the share a moment later.
            offset, = tool.produce("cmd", Record(b"refused", b"north", partition=0))
            eventually(lambda: self.source.offsets()[0] > offset, self.source.state)
            return self.source.metrics()["failed"] > 0
        eventually(is_refused, self.source.state)
        tool.produce("cmd", Record(b"passes", b"south", partition=0))
        with device(self.edge.port_of("tcp:south"), "south", "cmd") as south:
            self.assertEqual([("cmd", b"passes")], south.take(1))
        self.source.wait_for_alarm("dead_letters", "share of the disk", in_alarm=False)


if __name__ == "__main__":
    unittest.main()

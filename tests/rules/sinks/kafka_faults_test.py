"""Sinks into three Kafka brokers, while nodes of either side are killed or paused."""

import contextlib
import os
import pathlib
import random
import signal
import unittest
from collections.abc import Iterator

from tests.rules.sinks.publisher import Publisher
from tests.rules.sinks.sink import Operator, Sink
from tests.rules.sinks.tally import Tally
from tests.support.broker import Broker
from tests.support.cluster import TOLERATE_SLOW_DISKS, Cluster, Node
from tests.support.java import JavaDaemon
from tests.support.targets.daemon import scratch_folder
from tests.support.targets.kafka import Kafka, arrivals
from tests.support.targets.kafka_cluster import KafkaCluster
from tests.support.waiting import eventually

FAULTS = 30


class Flow:
    """A publisher, and the sink that takes its messages to a topic of the same name."""

    def __init__(self, operator: Operator, kafka: KafkaCluster, port: int | None, name: str,
                 exactly_once: bool) -> None:
        self.kafka = kafka
        self.exactly_once = exactly_once
        self.sink = Sink(operator, Kafka.type, name)
        self.sink.create(
            {"bootstrap_hosts": kafka.address(), "request_timeout": "8s"},
            {"parameters": {"topic": name, "message": {"value": "${payload}"},
                            "exactly_once": exactly_once}}, Kafka.fields)
        self.publisher = Publisher(port, name)

    def wait_for_the_acknowledged(self) -> Tally:
        tally = Tally(self.publisher.texts, set(self.publisher.acknowledged), [])

        def is_complete() -> bool:
            tally.arrivals = arrivals(self.kafka, self.sink.place)
            return not tally.missing()
        eventually(is_complete, lambda: f"{self.sink.place} lacks {tally.missing()[:20]}", 240)
        return tally


class Tests(unittest.TestCase):
    kafka: KafkaCluster

    @classmethod
    def setUpClass(cls) -> None:
        folder = pathlib.Path(cls.enterClassContext(scratch_folder()))
        cls.kafka = cls.enterClassContext(KafkaCluster(folder, brokers=3))

    @contextlib.contextmanager
    def flows(self, name: str, replicas: int = 3,
              settings: dict[str, str] | None = None) -> Iterator[list[Flow]]:
        """One without and one with `exactly_once`, through the edge node of a new cluster."""
        self.cluster = self.enterContext(
            Cluster("node.reactors=1", "shards.count=4", TOLERATE_SLOW_DISKS, edges=1, http=True))
        operator = Operator(self.cluster.storing[0])
        flows = []
        with contextlib.ExitStack() as publishers:
            for topic, exactly_once in ((name, False), (f"{name}_once", True)):
                self.kafka.tool.create(topic, 3, settings, replicas)
                flows.append(Flow(operator, self.kafka, self.cluster.edges[0].mqtt_port,
                                  topic, exactly_once))
                publishers.enter_context(flows[-1].publisher).go_on()
                flows[-1].wait_for_the_acknowledged()
            try:
                yield flows
            except AssertionError:
                print(self.cluster.log())
                raise
            for flow in flows:
                flow.publisher.go_on()  # Whatever comes twice does so before these.
        for flow in flows:
            tally = flow.wait_for_the_acknowledged()
            print(f"| {flow.sink.place} | {len(tally.owed)} sent | {tally.doubled()} doubled |")
            self.assertEqual([], tally.violations(flow.exactly_once, True))

    def leader_of(self, flow: Flow, pick: random.Random) -> JavaDaemon:
        leaders = eventually(lambda: [x for x in self.kafka.tool.leaders(flow.sink.place)
                                      if x >= 0])
        return self.kafka.nodes[pick.choice(leaders)]

    @contextlib.contextmanager
    def troupe_fault(self, node: Node, kills: bool) -> Iterator[None]:
        print("kill" if kills else "pause", node.name, flush=True)
        node.process.send_signal(signal.SIGKILL if kills else signal.SIGSTOP)
        yield
        if kills:
            node.process.wait()
            self.cluster.start(node)
        else:
            node.process.send_signal(signal.SIGCONT)
        eventually(lambda: not node.ctl("status").returncode, node.log)

    def test_kills_and_pauses_lose_nothing_and_exactly_once_repeats_nothing(self) -> None:
        seed = int(os.environ.get("TROUPE_TEST_SEED", random.randrange(1 << 32)))
        print(f"TROUPE_TEST_SEED={seed}", flush=True)
        pick = random.Random(seed)
        with self.flows("faults") as flows:
            def go_on(rounds: int = 3) -> None:
                for flow in flows:
                    flow.publisher.go_on(rounds)

            def catch_up() -> None:
                for flow in flows:
                    flow.wait_for_the_acknowledged()

            for number in range(FAULTS):
                kills = number % 4 < 2
                go_on()
                if number % 2 == 0:
                    node = pick.choice(self.cluster.nodes)
                    with self.troupe_fault(node, kills):
                        if not node.is_edge:
                            go_on()
                        catch_up()  # New leaders have written, so a paused one is fenced.
                elif kills:
                    with self.leader_of(pick.choice(flows), pick).down():
                        go_on()
                        catch_up()
                else:
                    leader = self.leader_of(pick.choice(flows), pick)
                    leader.stop()
                    go_on(pick.randrange(3, 40))  # The longest outlast a request's timeout.
                    leader.go_on()

    def test_messages_wait_for_a_topic_that_lacks_replicas(self) -> None:
        with self.flows("lacking", settings={"min.insync.replicas": "3"}) as flows:
            with self.kafka.nodes[2].down():
                for flow in flows:
                    flow.sink.wait_for_trouble()
                    flow.publisher.go_on()

    def test_healthy_partitions_get_no_repeats_while_a_broker_is_down(self) -> None:
        """One node of Troupe, because a new leader of a shard would repeat what waits there."""
        broker = self.enterContext(Broker(http=True))
        tool = self.kafka.tool
        tool.create("half_down", 3, {"min.insync.replicas": "1"}, replicas=1)
        leaders = eventually(lambda: tool.leaders("half_down"))
        with self.kafka.nodes[leaders[0]].down():
            eventually(lambda: -1 in tool.leaders("half_down"))
            flow = Flow(Operator(broker), self.kafka, broker.port, "half_down", False)
            with flow.publisher:
                flow.publisher.go_on()
            flow.sink.wait_for_trouble("parked")
            eventually(lambda: flow.sink.metrics()["inflight"] == 0, flow.sink.state)
        self.assertEqual([], flow.wait_for_the_acknowledged().violations(False, True))
        # A request to the returning broker can time out after its records were written.
        healthy = [x.value for x in tool.records("half_down")
                   if x.partition is not None and leaders[x.partition] != leaders[0]]
        self.assertTrue(healthy)
        self.assertEqual(len(set(healthy)), len(healthy))


if __name__ == "__main__":
    unittest.main()

"""Commands that RocketMQ's Java client sends reach devices and rules."""

import json
import pathlib
import signal
import unittest

from tests.rules.sinks.queue_source import QueueSource, device, first_arrivals
from tests.rules.sinks.sink import Operator
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.targets.rocketmq import RocketMq, running_rocketmq
from tests.support.targets.rocketmq_servers import isolate_for_rocketmq
from tests.support.targets.target import Json
from tests.support.waiting import eventually


def setUpModule() -> None:
    isolate_for_rocketmq()


class Tests(unittest.TestCase):
    """Each test has a topic of its own, and the key K selects the MQTT topic TOPIC/K."""

    rocket: RocketMq

    @classmethod
    def setUpClass(cls) -> None:
        cls.rocket = cls.enterClassContext(running_rocketmq())

    def setUp(self) -> None:
        self.broker = self.enterContext(Broker(http=True))
        self.operator = Operator(self.broker)

    def tearDown(self) -> None:
        self.assertEqual(self.broker.end(), 0, self.broker.log()[-3000:])

    def start(self, topic: str, connector: Json | None = None,
              **parameters: object) -> tuple[QueueSource, Client]:
        receiver = self.enterContext(device(self.broker.port, "device", f"{topic}/#"))
        source = QueueSource(self.operator, "rocketmq", topic)
        source.create({"type": "rocketmq", "name": topic, **(connector or self.rocket.connector())},
                      **parameters)
        return source, receiver

    def send(self, topic: str, *bodies: str, key: str = "0") -> None:
        self.rocket.send(topic, *({"key": key, "body": x} for x in bodies))

    def assert_next(self, receiver: Client, *bodies: str) -> None:
        self.assertEqual([x.decode() for _, x in receiver.take(len(bodies))], list(bodies))

    def wait_for_commits(self, source: QueueSource, count: int) -> None:
        eventually(lambda: self.rocket.number("committed", topic=source.name,
                                              group=f"troupe-{source.name}") == count, source.state)

    def test_a_new_group_skips_old_messages_and_misses_none_while_it_is_off(self) -> None:
        self.rocket.create("latest")
        self.send("latest", "old")
        source, receiver = self.start("latest")
        source.wait_until_connected()
        source.enable(False)
        self.send("latest", "while off")
        source.enable(True)
        self.assert_next(receiver, "while off")
        self.wait_for_commits(source, 2)

    def test_earliest_reads_a_backlog_in_order_and_the_lag_ends(self) -> None:
        self.rocket.create("backlog")
        bodies = [str(n) for n in range(200)]
        self.send("backlog", *bodies)
        source, receiver = self.start("backlog", offset_reset_policy="earliest")
        self.assert_next(receiver, *bodies)
        eventually(lambda: (source.metrics()["received"], source.metrics()["queuing"]) == (200, 0),
                   source.metrics)

    def test_the_lag_counts_what_waits_in_rocketmq(self) -> None:
        self.rocket.create("lag")
        self.send("lag", *map(str, range(320)))
        with self.rocket.network.delayed(1.0):
            source, _ = self.start("lag", offset_reset_policy="earliest")
            eventually(lambda: 0 < source.metrics().get("queuing", 0) < 320, source.metrics)

    def test_every_compression_is_read_through_tls(self) -> None:
        self.rocket.create("packed")
        source, receiver = self.start("packed", self.rocket.tls_connector(self.rocket.tls.ca))
        source.wait_until_connected()
        for name in ("ZLIB", "LZ4", "ZSTD"):
            self.rocket.send("packed", {"key": "0", "body": name * 50_000}, compression=name)
            self.assert_next(receiver, name * 50_000)

    def test_a_rule_gets_the_columns(self) -> None:
        self.rocket.create("columns")
        source, receiver = self.start("columns", local={"topic": ""})
        self.operator.expect(201, "POST", "/rules", {
            "sql": "SELECT topic, key, tag, value, headers.site AS site, headers.WAIT AS wait, "
                   'broker, queue, offset FROM "$bridges/rocketmq:columns"',
            "actions": [{"function": "republish",
                         "args": {"topic": "columns/out", "payload": "${.}", "qos": 1}}]})
        source.wait_until_connected()
        self.rocket.send("columns", {"key": "1", "tag": "urgent", "body": "open",
                                     "properties": {"site": "北京"}})
        (_, payload), = receiver.take(1)
        columns = json.loads(payload)
        self.assertNotEqual(columns.pop("wait", None), "true")
        self.assertEqual(columns, {"topic": "columns", "key": "1", "tag": "urgent", "value": "open",
                                   "site": "北京", "broker": "a", "queue": 1, "offset": 0})

    def test_a_queue_that_is_added_is_read_from_its_start(self) -> None:
        self.rocket.create("grown", 1)
        source, receiver = self.start("grown")
        source.wait_until_connected()
        source.enable(False)
        self.rocket.create("grown", 2)
        self.send("grown", "in the new queue", key="1")
        self.assertEqual([x["queue"] for x in self.rocket.messages("grown")], ["a:1"])
        source.enable(True)
        self.assert_next(receiver, "in the new queue")

    def test_a_wrong_secret_is_named(self) -> None:
        self.rocket.create("secret")
        source, _ = self.start("secret", self.rocket.refused_connector())
        source.wait_for_alarm("source_stopped", "check signature failed")
        self.assertNotIn("s3cret", source.state())

    def test_a_missing_topic_is_named(self) -> None:
        source, receiver = self.start("absent")
        source.wait_for_alarm("source_stopped", "topic 'absent' is on no broker")
        self.rocket.create("absent")
        source.wait_until_connected()
        self.send("absent", "now")
        self.assert_next(receiver, "now")

    def test_a_missing_right_is_named(self) -> None:
        self.rocket.create("right")
        with self.rocket.denying("Group:troupe-right"):
            source, receiver = self.start("right", offset_reset_policy="earliest")
            source.wait_for_alarm("source_stopped", "no permission to access Group:troupe-right")
            self.send("right", "waited")
        self.assert_next(receiver, "waited")

    def test_bad_messages_are_dead_letters_and_block_no_others(self) -> None:
        self.rocket.create("bad", 1)
        source, receiver = self.start("bad", local={"topic": "bad/${key}",
                                                    "max_payload_bytes": 1000})
        source.wait_until_connected()
        for key, body, saying in (("a+b", "x", "without + and #"), ("0", "x" * 2000, "too large"),
                                  ("0", "x" * (17 << 20), "its body has more than")):
            self.send("bad", body, key=key)
            self.send("bad", "good")
            self.assert_next(receiver, "good")
            source.wait_for_alarm("dead_letters", saying, in_alarm=False)
        self.assertEqual(len(source.dead_letters()), 3)
        report = self.operator.expect(200, "POST", f"/dead_letters/source:{source.id}/replay")
        self.assertEqual((report["replayed"], report["failed"]), (1, 2))
        self.assert_next(receiver, "x" * 2000)

    def test_offsets_that_retention_has_passed_are_named(self) -> None:
        self.rocket.create("expired", 1)
        source, receiver = self.start("expired")
        source.wait_until_connected()
        source.enable(False)
        self.send("expired", "1", "2", "3")
        self.rocket.expire_all("expired", 3)
        self.send("expired", "kept")
        source.enable(True)
        self.assert_next(receiver, "kept")
        source.wait_for_alarm("source_gap", "retention has deleted 3 records")

    def test_a_broker_that_forgets_the_first_commit_loses_nothing(self) -> None:
        self.rocket.create("forgotten")
        source, receiver = self.start("forgotten")
        source.wait_until_connected()
        self.rocket.broker.kill()
        # The broker saves its offsets every five seconds, so it may have saved these.
        for saved in pathlib.Path(self.rocket.disk.at).glob("config/consumerOffset.json*"):
            saved.unlink()
        self.broker.process.send_signal(signal.SIGSTOP)
        try:
            self.rocket.broker.serve()
            self.rocket.create("forgotten")
            self.send("forgotten", "after")
        finally:
            self.broker.process.send_signal(signal.SIGCONT)
        self.assert_next(receiver, "after")

    def test_an_unreachable_broker_is_named_while_the_other_is_read(self) -> None:
        other, network = self.enterContext(self.rocket.other_broker("b"))
        self.rocket.create("two", 1, other)
        self.send("two", "on b", key="1")
        with network.diverted(lambda line: line.close()):
            source, receiver = self.start("two", offset_reset_policy="earliest")
            self.send("two", "on a", key="0")
            self.assert_next(receiver, "on a")
            eventually(lambda: network.address in (source.shown().get("status_reason") or ""),
                       source.state)
        first_arrivals(receiver, [b"on b"])
        source.wait_until_connected()

    def test_one_broker_that_keeps_refusing_pulls_raises_an_alarm(self) -> None:
        other, _ = self.enterContext(self.rocket.other_broker("c"))
        self.rocket.create("refused", 1, other)
        source, receiver = self.start("refused")
        source.wait_until_connected()
        source.enable(False)
        self.rocket.ask("allow_pulls", broker=other.address, group="troupe-refused", allowed=False)
        self.send("refused", "on c", key="1")
        self.send("refused", "on a", key="0")
        source.enable(True)
        self.assert_next(receiver, "on a")
        source.wait_for_alarm("source_stopped", "subscription group no permission")
        self.rocket.ask("allow_pulls", broker=other.address, group="troupe-refused", allowed=True)
        self.assert_next(receiver, "on c")
        source.wait_until_connected()


if __name__ == "__main__":
    unittest.main()

"""Commands from Apache Kafka reach devices and rules, and each bad input is named."""

import base64
import pathlib
import signal
import tempfile
import unittest

from tests.rules.sinks.kafka_source import KafkaSource
from tests.rules.sinks.queue_source import device, first_arrivals
from tests.rules.sinks.rules_case import RulesCase
from tests.support.broker import IS_SANITIZED, ConfiguredBroker
from tests.support.packets import read_publish
from tests.support.targets.kafka_cluster import USER, KafkaCluster
from tests.support.targets.kafka_tool import KafkaTool, Record
from tests.support.targets.target import PASSWORD, WRONG_PASSWORD, Json
from tests.support.tenants import listeners_of
from tests.support.tiers import long_tier
from tests.support.waiting import eventually


class Commands(RulesCase):
    kafka: KafkaCluster
    tool: KafkaTool

    @classmethod
    def setUpClass(cls) -> None:
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        cls.kafka = cls.enterClassContext(KafkaCluster(pathlib.Path(folder)))
        cls.tool = cls.kafka.tool

    def source(self, name: str, partitions: int = 1) -> KafkaSource:
        """With a topic unless `partitions` is 0, and a device `self.device` for all keys."""
        if partitions:
            self.tool.create(name, partitions)
        self.device = self.enterContext(device(self.broker.port, "device", f"{name}/#"))
        return KafkaSource(self.operator, self.kafka, name)

    def login(self, source: KafkaSource, password: str = PASSWORD, listener: str = "sasl",
              **more: object) -> Json:
        return source.connector(bootstrap_hosts=self.kafka.address(listener), authentication={
            "mechanism": "plain", "username": USER, "password": password}, **more)

    def send(self, source: KafkaSource, *values: bytes, partition: int = 0,
             end: str = "none") -> None:
        self.tool.produce(source.name, *(Record(x, b"a", partition=partition) for x in values),
                          end=end)

    def receives(self, *values: bytes) -> None:
        self.assertEqual(list(values), [payload for _, payload in self.device.take(len(values))])

    def test_commands_reach_a_device_and_a_rule_and_wait_while_the_broker_is_down(self) -> None:
        source = self.source("cmd", 2)
        self.send(source, b"from before the source")
        rows = self.reader()
        self.rule('SELECT *, value.act AS what FROM "$bridges/kafka_consumer:cmd"')
        source.create(self.login(source))
        source.wait_until_connected()
        eventually(lambda: source.offsets() == {0: 1, 1: 0}, source.offsets)

        self.tool.produce("cmd", Record(b'{"act":"open"}', b"atm-7", [("id", b"c-1")], 1, 1_000))
        _, first, body = self.device.receive()
        message = read_publish(5, first, body)
        self.assertEqual(("cmd/atm-7", b'{"act":"open"}', 1),
                         (message.topic, message.payload, message.qos))
        self.assertEqual(b"\x26\0\2id\0\3c-1", message.properties)
        row, = self.outputs(rows, 1)
        expected = {"event": "$bridges/kafka_consumer:cmd", "topic": "cmd", "key": "atm-7",
                    "value": '{"act":"open"}', "headers": {"id": "c-1"}, "partition": 1,
                    "offset": 0, "ts": 1_000, "ts_type": "create", "what": "open"}
        self.assertEqual(expected, {name: row.get(name) for name in expected})
        eventually(lambda: source.offsets() == {0: 1, 1: 1}, source.offsets)
        self.counted({"received": 1, "queuing": 0, "lag_seconds": 0}, source.path)

        self.broker.end(signal.SIGKILL)
        numbers = [b"%d" % n for n in range(50)]
        self.send(source, *numbers)
        self.restart(signal.SIGKILL)
        with device(self.broker.port, "device", "cmd/#") as returned:
            self.assertEqual({"cmd/a": numbers}, first_arrivals(returned, numbers))

    @long_tier
    def test_a_source_in_the_file_serves_each_tenant_below_its_prefix(self) -> None:
        self.tool.create("branches", 1)
        broker = self.enterContext(ConfiguredBroker(f"""
            [connectors.kafka_consumer.bus]
            bootstrap_hosts = "{self.kafka.address()}"
            [sources.kafka_consumer.branches]
            connector = "bus"
            parameters.topic = "branches"
            parameters.offset_reset_policy = "earliest"
            parameters.local.topic = "${{headers.tenant}}/cmd/${{value.device}}"
            """, *listeners_of("north", "south")))
        devices = {}
        for tenant in ("north", "south"):
            broker.ask("tenant", "create", tenant)
            devices[tenant] = self.enterContext(
                device(broker.port_of(f"tcp:{tenant}"), tenant, "#"))
        self.tool.produce("branches", *(
            Record(b'{"device":%d}' % n, headers=[("tenant", tenant.encode())])
            for n, tenant in enumerate(devices)))
        self.assertEqual([("cmd/0", b'{"device":0}')], devices["north"].take(1))
        self.assertEqual([("cmd/1", b'{"device":1}')], devices["south"].take(1))

    @long_tier
    def test_rules_get_any_bytes_and_base64_encodes_them(self) -> None:
        source = self.source("binary")
        data = bytes(range(256))
        self.tool.produce("binary", Record(data, b"\xff"), Record(None, None))
        rows = self.reader()
        self.rule('SELECT key, base64_encode(value) AS v FROM "$bridges/kafka_consumer:binary"')
        source.create(local={}, offset_reset_policy="earliest", key_encoding_mode="base64")
        self.assertEqual([{"key": "/w==", "v": base64.b64encode(data).decode()},
                          {"key": None, "v": ""}], self.outputs(rows, 2))
        encoded = KafkaSource(self.operator, self.kafka, "encoded")
        encoded.create(topic="binary", local={"topic": "binary/all"},
                       offset_reset_policy="earliest", value_encoding_mode="base64")
        self.receives(base64.b64encode(data), b"")

    @long_tier
    def test_aborted_records_are_skipped_and_markers_are_no_lag(self) -> None:
        source = self.source("transactions")
        source.create()
        source.wait_until_connected()
        self.send(source, b"aborted", end="abort")
        self.send(source, b"committed", end="commit")
        self.receives(b"committed")
        eventually(lambda: source.offsets() == {0: 4}, source.offsets)
        self.counted({"received": 1, "queuing": 0}, source.path)

    @long_tier
    def test_each_compression_is_read(self) -> None:
        source = self.source("compressed")
        source.create()
        source.wait_until_connected()
        for codec in ("gzip", "snappy", "lz4", "zstd"):
            self.tool.configure("compressed", {"compression.type": codec})
            self.send(source, codec.encode() * 100)
            self.receives(codec.encode() * 100)

    @long_tier
    def test_a_new_partition_is_read_from_its_beginning(self) -> None:
        source = self.source("growing")
        source.create()
        source.wait_until_connected()

        def add_partition(number: int, value: bytes) -> None:
            self.tool.ask("grow", topic="growing", partitions=number + 1)
            eventually(lambda: self.tool.leaders("growing") == [0] * (number + 1))
            self.send(source, value, partition=number)
        add_partition(1, b"while it runs")
        self.receives(b"while it runs")
        eventually(lambda: source.offsets() == {0: 0, 1: 1}, source.offsets)
        source.enable(False)
        add_partition(2, b"while it is off")
        source.enable(True)
        self.receives(b"while it is off")

    @long_tier
    def test_a_wrong_password_is_named_and_the_right_one_works_over_tls(self) -> None:
        source = self.source("password")
        self.send(source, b"waited")
        source.create(self.login(source, WRONG_PASSWORD), offset_reset_policy="earliest")
        source.wait_for_alarm("source_stopped", "Authentication failed")
        self.assertNotIn(WRONG_PASSWORD, source.state())
        files = self.kafka.tls
        self.expect(200, "PUT", f"/connectors/{source.id}", self.login(source, listener="tls", ssl={
            "enable": True, "cacertfile": str(files.ca), "certfile": str(files.ca),
            "keyfile": str(files.directory / "ca.key")}))
        source.wait_until_connected()
        self.receives(b"waited")
        eventually(lambda: not source.alarms(), source.state)

    @long_tier
    def test_a_mechanism_that_the_listener_lacks_is_named(self) -> None:
        source = self.source("mechanism")
        source.create(self.login(source, listener="plain"))
        source.wait_for_alarm("source_stopped", "mechanism")

    @long_tier
    def test_a_missing_topic_is_named_and_its_first_records_are_not_skipped(self) -> None:
        source = self.source("missing", 0)
        source.create()
        for value in (b"first", b"first again"):
            source.wait_for_alarm("source_stopped", "'missing': Broker: Unknown topic")
            self.broker.process.send_signal(signal.SIGSTOP)
            try:
                self.tool.create("missing", 1)
                self.send(source, value)
            finally:
                self.broker.process.send_signal(signal.SIGCONT)
            self.receives(value)
            eventually(lambda: "source_stopped" not in source.alarms(), source.state)
            self.tool.delete("missing")

    @long_tier
    def test_a_missing_right_is_named_at_the_start_and_later(self) -> None:
        source = self.source("rights")
        source.create(self.login(source))
        source.wait_until_connected()
        for count, kind, name in ((0, "topic", "rights"), (1, "group", "troupe-rights")):
            eventually(lambda: source.offsets() == {0: count}, source.offsets)
            with self.tool.forbidden(kind, name):
                source.wait_for_alarm("source_stopped", f"{kind.title()} authorization failed")
                self.send(source, kind.encode())
                source.enable(False)
                eventually(lambda: not source.alarms(), source.state)
                source.enable(True)
                source.wait_for_alarm("source_stopped", f"{kind.title()} authorization failed")
            self.receives(kind.encode())
            eventually(lambda: not source.alarms(), source.state)

    @long_tier
    def test_a_source_waits_for_the_members_of_its_group_and_continues_after_them(self) -> None:
        source = self.source("shared")
        self.send(source, b"done by the other consumer", b"left over")
        self.tool.commit("old", "shared", 0, 1)
        self.tool.ask("join", group="old", topic="shared")
        source.create(group_id="old")
        source.wait_for_alarm("source_stopped", "has members")
        self.assertEqual(0, source.metrics()["received"])
        self.tool.ask("leave", group="old")
        self.receives(b"left over")

    @long_tier
    def test_bad_records_become_dead_letters_and_the_others_pass(self) -> None:
        source = self.source("bad")
        source.create()
        source.wait_until_connected()
        self.tool.configure("bad", {"max.message.bytes": "4000000"})
        keys = [None, b"", b"a/#", b"\xff", b"a\0", b"k" * 70_000]
        large = b"x" * 3_000_000
        self.tool.produce("bad", *(Record(b"%d" % n, key) for n, key in enumerate(keys)),
                          Record(large, b"a"), Record(b"good", b"a"))
        self.receives(b"good")
        source.wait_for_alarm("dead_letters", "too large", in_alarm=False)
        self.assertEqual("connected", source.shown()["status"])
        reasons = [x["reason"] for x in source.dead_letters()]
        self.assertEqual(7, len(reasons))
        for n, words in enumerate(["has no ${key}"] * 2 + ["must be a topic name"] * 4
                                  + ["has 3000000 bytes"]):
            self.assertIn(f"partition 0, offset {n} ", reasons[n])
            self.assertIn(words, reasons[n])
        self.expect(200, "POST", f"/dead_letters/source:{source.id}/replay")
        self.receives(large)
        self.assertEqual(6, len(source.dead_letters()))
        self.expect(200, "DELETE", f"/dead_letters/source:{source.id}")
        eventually(lambda: not source.shown().get("status_reason"), source.state)

    @long_tier
    def test_offsets_that_retention_has_passed_raise_an_alarm_until_it_is_reset(self) -> None:
        source = self.source("retention", 2)
        source.create()
        source.wait_until_connected()
        source.enable(False)
        self.send(source, b"0", b"1", b"2", b"3")
        self.tool.truncate("retention", 0, 3)
        self.send(source, b"other", partition=1)
        source.enable(True)
        self.assertCountEqual([b"3", b"other"], [x for _, x in self.device.take(2)])
        source.wait_for_alarm("source_gap", "partition 0: retention has deleted 3 records")
        source.wait_until_connected()
        self.expect(204, "PUT", f"{source.path}/metrics/reset")
        eventually(lambda: not source.alarms(), source.state)

    @long_tier
    def test_an_outage_shows_in_the_status_and_does_not_delay_a_change(self) -> None:
        source = self.source("outage")
        source.create()
        source.wait_until_connected()
        with self.kafka.nodes[0].down():
            source.wait_until_disconnected()
            source.enable(False)
            source.enable(True)
        self.send(source, b"afterwards")
        self.receives(b"afterwards")

    @long_tier
    def test_memory_stays_bounded_while_three_million_records_wait(self) -> None:
        self.tool.create("backlog", 8)
        records = [Record(b"x" * 100, b"%d" % n) for n in range(1_000)]
        self.tool.produce("backlog", *records, times=3_000)
        source = KafkaSource(self.operator, self.kafka, "backlog")
        before = self.broker.resident()
        source.create(offset_reset_policy="earliest")
        peak = {"bytes": 0.0, "queuing": 0.0}

        def has_read_all() -> bool:
            metrics = source.metrics()
            peak["bytes"] = max(peak["bytes"], self.broker.resident() - before)
            peak["queuing"] = max(peak["queuing"], metrics.get("queuing", 0))
            return metrics["received"] >= 3_000_000 and metrics["queuing"] == 0
        eventually(has_read_all, source.state, 600)
        print(f"\nsource | 3 million records | {peak['bytes'] / 1e6:.0f} MB more")
        self.assertGreater(peak["queuing"], 2_000_000)
        self.assertTrue(IS_SANITIZED or peak["bytes"] < 100e6, peak)

    def test_wrong_definitions_are_refused(self) -> None:
        named = {"type": "kafka_consumer", "name": "a"}
        self.expect(201, "POST", "/connectors", {**named, "enable": False,
                                                 "bootstrap_hosts": self.kafka.address()})
        for path, parameters, words in (
                ("/actions", {}, "has no actions"),
                ("/sources", {"topic": "a b"}, "parameters.topic"),
                ("/sources", {"topic": "a", "local": {"topic": "${payload}"}}, "not a column")):
            refusal = self.expect(400, "POST", path,
                                  {**named, "connector": "a", "parameters": parameters})
            self.assertIn(words, refusal["message"])
        self.assertNotIn("kafka_consumer", self.expect(200, "GET", "/action_types"))
        self.assertIn("kafka_consumer", self.expect(200, "GET", "/source_types"))


if __name__ == "__main__":
    unittest.main()

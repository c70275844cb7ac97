"""The shared suite of sources, with each real server. Run one class in a process."""

import contextlib
import json
import os
import pathlib
import shutil
import socket
import struct
import tempfile
import threading
import unittest
from collections.abc import Callable, Iterator

from tests.rules.sinks import source_suite
from tests.rules.sinks.source_suite import numbered, paused, read_until
from tests.support.backlogs import MEGABYTE, publish_until_refused
from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.disk_faults import DiskFaults
from tests.support.targets.kafka_cluster import USER, KafkaCluster
from tests.support.targets.kafka_tool import Record
from tests.support.targets.rocketmq import RocketMq, running_rocketmq
from tests.support.targets.rocketmq_servers import isolate_for_rocketmq
from tests.support.targets.target import PASSWORD, Json
from tests.support.waiting import eventually


class FromMqtt(source_suite.AnySource):
    kind = "mqtt"

    def create_topic(self) -> None:
        self.other = self.enterContext(Broker())
        self.backend = self.enterContext(Client(self.other.port)).connect("backend", keep_alive=0)

    def create_source(self, **parameters: object) -> None:
        self.source.create(
            {"type": self.kind, "name": self.name, "server": f"127.0.0.1:{self.other.port}"},
            topic=f"{self.name}/#", **{"local": {}, **parameters})

    def send(self, *commands: str, key: str = "a") -> None:
        for command in commands:
            self.assertEqual(0, self.backend.publish_acked(f"{self.name}/{key}", command.encode()))

    def start_with_disk(self, *settings: str) -> DiskFaults:
        disk = self.enterContext(contextlib.closing(DiskFaults(self.folder / "faults")))
        self.env = disk.env
        self.start(*settings)
        return disk

    def hold(self, count: int) -> DiskFaults:
        """Holds messages of 300 KB for a device that has 3 MB, and a quota of 2.5 MB."""
        disk = self.start_with_disk("durable.client_share=0.01",
                                    "durable.dead_letter_max_bytes=256MB")
        disk.report_free(900 * MEGABYTE)
        self.connect_source()
        self.leave(self.device())
        with Client(self.broker.port).connect("filler") as filler:
            for _ in range(10):
                filler.publish_acked(f"{self.name}/a", os.urandom(300_000))
            disk.report_free(490 * MEGABYTE)
            publish_until_refused(filler, f"{self.name}/a")
        self.send(*numbered("x" * 300_000, count))
        eventually(lambda: self.source.metrics()["received"] == count, self.source.state)
        return disk

    def backlog_alarms(self, receiver: str) -> list[Json]:
        return [x for x in self.broker.ask("alarms")
                if x["name"].startswith(f"backlog_large:{receiver}")]

    def test_a_source_waits_until_the_shards_keep_messages_for_its_new_rule(self) -> None:
        """The shards get a rule's subscriptions one commit after a node has learnt of the rule."""
        disk = self.start_with_disk()
        door = self.device()
        self.create_source(local={"topic": ""})
        eventually(lambda: "create a rule" in (self.source.shown().get("status_reason") or ""),
                   self.source.state)
        for turn in range(8):
            self.send(*numbered("early", 50))
            disk.delay_syncs(20 * (turn % 2))
            self.source.operator.expect(201, "POST", "/rules", {
                "id": "r", "sql": f'SELECT payload FROM "$bridges/{self.source.id}"',
                "actions": [{"function": "republish",
                             "args": {"topic": f"{self.name}/a", "qos": 1}}]})
            disk.heal()
            self.assertEqual(numbered("early", 50), self.received(door))
            self.source.operator.expect(204, "DELETE", "/rules/r")

    def test_room_for_one_message_does_not_release_all_held_ones(self) -> None:
        self.hold(35).report_free(545 * MEGABYTE)

        def bytes_over_quota() -> int:
            return sum(int(x["details"]["stored_bytes"]) for x in self.backlog_alarms("a")
                       if x["details"]["over_quota"] == "true")
        eventually(lambda: bytes_over_quota() > 3_200_000, self.source.state)
        self.assertLess(bytes_over_quota(), 5_000_000)

    def test_the_alarm_and_the_export_show_held_messages_as_undelivered(self) -> None:
        self.hold(10)
        alarm, = eventually(lambda: self.backlog_alarms("(dead letters of held:"))
        self.assertNotRegex(alarm["message"], "refused|delete|purge")
        self.assertEqual(0, self.broker.end())
        exported = troupe("data", "export", "--data-dir", self.folder / "data")
        self.assertEqual(
            [(f"{self.name}/a", f" {n}", f"$bridges/{self.source.id}") for n in range(10)],
            [(x["topic"], x["payload"][300_000:], x.get("clientid"))
             for x in map(json.loads, exported.stdout.splitlines())
             if x.get("copy_for") == f"$dead/held:{self.source.id}"])

    @contextlib.contextmanager
    def overtaking_on(self, disk: DiskFaults) -> Iterator[None]:
        """The full disk refuses a retained `unlock`, but not the `lock` behind it."""
        door = self.enterContext(Client(self.broker.port)).connect("door", keep_alive=0)
        door.subscribe(f"{self.name}/a", 1)
        disk.report_free(100 * MEGABYTE)
        eventually(lambda: bool(self.broker.metric("troupe_storage_disk_level") == 2))
        yield
        eventually(lambda: bool(self.broker.metric("troupe_messages_publish_refused") >= 3))
        disk.report_free(900 * MEGABYTE)
        self.assertIn(read_until(door, "unlock"), ([], ["lock"]))
        self.assertEqual([], read_until(door, "lock"))

    def test_a_topic_ends_with_its_newest_command_after_a_full_disk(self) -> None:
        disk = self.start_with_disk()
        self.connect_source()
        with self.overtaking_on(disk), paused(self.broker):
            self.backend.publish_acked(f"{self.name}/a", b"unlock", retain=True)
            self.send("lock")

    def test_a_republished_topic_ends_with_its_newest_command_after_a_full_disk(self) -> None:
        disk = self.start_with_disk()
        self.source.operator.expect(201, "POST", "/rules", {
            "id": "split", "sql": 'FOREACH payload.all FROM "commands"',
            "actions": [{"function": "republish", "args": {
                "topic": f"{self.name}/a", "qos": 1, "retain": "${item.keep}",
                "payload": "${item.text}"}}]})
        sender = self.enterContext(Client(self.broker.port)).connect("sender")
        with self.overtaking_on(disk):
            sender.publish("commands", b'{"all": [{"text": "unlock", "keep": true},'
                                       b' {"text": "lock", "keep": false}]}')

    def test_a_lost_session_is_a_gap(self) -> None:
        self.start()
        self.connect_source()
        with self.killed():
            port = self.other.port
            self.other.end()
            self.enterContext(Broker(f"listeners.tcp.default.bind=127.0.0.1:{port}"))
        self.source.wait_for_alarm("source_gap", "session")


class FromKafka(source_suite.LogSource):
    kind = "kafka_consumer"
    kafka: KafkaCluster

    @classmethod
    def setUpClass(cls) -> None:
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        cls.kafka = cls.enterClassContext(KafkaCluster(pathlib.Path(folder)))

    def create_topic(self) -> None:
        self.kafka.tool.create(self.name, 1)

    def create_source(self, **parameters: object) -> None:
        self.source.create({
            "type": self.kind, "name": self.name, "bootstrap_hosts": self.kafka.address("sasl"),
            "authentication": {"mechanism": "plain", "username": USER, "password": PASSWORD}},
            **parameters)

    def send(self, *commands: str, key: str = "a") -> None:
        self.kafka.tool.produce(self.name, *(Record(x.encode(), key.encode()) for x in commands))

    def note_log(self) -> Callable[[], None]:
        segment, = self.kafka.folder.glob(f"0/data/{self.name}-0/*.log")
        size = segment.stat().st_size

        def cut_power() -> None:
            with self.kafka.nodes[0].down():
                os.truncate(segment, size)
        return cut_power

    def unreachable(self) -> contextlib.AbstractContextManager[object]:
        return self.kafka.tool.forbidden("topic", self.name)

    def rewind_group(self, offset: int) -> None:
        self.kafka.tool.commit(f"troupe-{self.name}", self.name, 0, offset)

    def test_a_topic_that_is_created_again_is_read_whole(self) -> None:
        self.start()
        self.connect_source()
        door = self.device()
        self.deliver(door, numbered("old", 19))
        for is_killed, count in ((False, 30), (True, 40)):
            self.leave(door)
            self.received(self.device("b"), "b")
            with self.killed() if is_killed else paused(self.broker):
                self.kafka.tool.delete(self.name)
                self.create_topic()
                self.send(*numbered("new", count))
            door = self.device()
            self.assertEqual(numbered("new", count), self.received(door))
            self.source.wait_for_alarm("source_gap", self.name)


def answer_as_version_4(line: socket.socket, address: str) -> None:
    """Passes frames on, but answers the offset 0 where the broker says that there is none."""
    host, port = address.split(":")
    with socket.create_connection((host, int(port))) as server, server.makefile("rb") as answers:
        def pass_requests() -> None:
            with contextlib.suppress(OSError):
                while data := line.recv(65_536):
                    server.sendall(data)
            with contextlib.suppress(OSError):
                server.shutdown(socket.SHUT_RDWR)
        threading.Thread(target=pass_requests, daemon=True).start()
        while sizes := answers.read(8):
            size, header_size = struct.unpack(">II", sizes)
            header = json.loads(answers.read(header_size))
            header["version"] = 401
            body = answers.read(size - 4 - header_size)
            if header["code"] == 22:
                header.update(code=0, extFields={"offset": "0"})
            text = json.dumps(header).encode()
            line.sendall(struct.pack(">II", 4 + len(text) + len(body), len(text)) + text + body)


class FromRocketMq(source_suite.LogSource):
    kind = "rocketmq"
    rocket: RocketMq

    @classmethod
    def setUpClass(cls) -> None:
        isolate_for_rocketmq()
        cls.rocket = cls.enterClassContext(running_rocketmq())

    def create_topic(self) -> None:
        self.rocket.create(self.name, 1)

    def create_source(self, **parameters: object) -> None:
        self.source.create({"type": self.kind, "name": self.name, **self.rocket.connector()},
                           **parameters)

    def send(self, *commands: str, key: str = "a") -> None:
        self.rocket.send(self.name, *({"key": key, "body": x} for x in commands))

    def note_log(self) -> Callable[[], None]:
        store = pathlib.Path(self.rocket.disk.at)
        files = {x: x.read_bytes() for x in store.glob("commitlog/*")}

        def cut_power() -> None:
            with self.rocket.broker.down():
                shutil.rmtree(store / "consumequeue")  # The broker builds them from its log.
                for file in (*store.glob("commitlog/*"), *store.glob("checkpoint")):
                    file.unlink()
                for file, content in files.items():
                    file.write_bytes(content)
            self.create_topic()
        return cut_power

    def unreachable(self) -> contextlib.AbstractContextManager[object]:
        return self.rocket.denying(f"Group:troupe-{self.name}")

    def rewind_group(self, offset: int) -> None:
        self.rocket.ask("commit", topic=self.name, group=f"troupe-{self.name}", offset=offset)

    def test_latest_skips_old_commands_on_version_4(self) -> None:
        self.send("old")
        self.start()
        door = self.device()
        with self.rocket.network.diverted(
                lambda line: answer_as_version_4(line, self.rocket.broker.address)):
            self.connect_source()
            self.create_topic()  # It waits until the Java client has reconnected.
            self.assertEqual([], self.received(door))


if __name__ == "__main__":
    unittest.main()

"""What every kind of source has to withstand. source_kinds_test.py has the kinds."""

import contextlib
import os
import pathlib
import shutil
import signal
import tempfile
import unittest
from collections.abc import Callable, Iterator

from tests.rules.sinks.queue_source import QueueSource, device
from tests.rules.sinks.sink import Operator
from tests.support.backlogs import MEGABYTE, publish_until_refused
from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.disk_faults import DiskFaults
from tests.support.waiting import eventually


@contextlib.contextmanager
def paused(broker: Broker) -> Iterator[None]:
    broker.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        broker.process.send_signal(signal.SIGCONT)


def numbered(prefix: str, count: int) -> list[str]:
    return [f"{prefix} {n}" for n in range(count)]


def read_until(client: Client, last: str) -> list[str]:
    """Returns the commands before `last`."""
    return list(iter(lambda: str(client.take(1)[0][1], "utf-8"), last))


class AnySource(unittest.TestCase):
    """Each test has its own topic `name`, whose key K leads to the MQTT topic NAME/K."""

    kind: str
    maxDiff = None

    def create_topic(self) -> None:
        """With one partition."""

    def create_source(self, **parameters: object) -> None:
        raise NotImplementedError

    def send(self, *commands: str, key: str = "a") -> None:
        raise NotImplementedError

    def setUp(self) -> None:
        self.name = "t" + os.urandom(4).hex()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.env: dict[str, str] | None = None
        self.create_topic()

    def start_broker(self, *settings: str) -> None:
        self.broker = self.enterContext(Broker(
            "storage.flush_interval=100ms", "storage.sweep_interval=1s", *settings, http=True,
            env=self.env, data_dir=self.folder / "data"))

    def start(self, *settings: str) -> None:
        self.start_broker(*settings)
        self.source = QueueSource(Operator(self.broker), self.kind, self.name)

    @contextlib.contextmanager
    def killed(self) -> Iterator[None]:
        self.broker.end(signal.SIGKILL)
        yield
        self.start_broker()
        self.source.operator.broker = self.broker

    def connect_source(self) -> None:
        self.create_source()
        self.source.wait_until_connected()

    def device(self, key: str = "a") -> Client:
        client: Client = self.enterContext(device(self.broker.port, key, f"{self.name}/{key}"))
        return client

    def received(self, client: Client, key: str = "a") -> list[str]:
        """Everything up to a marker that passes through the source."""
        marker = os.urandom(4).hex()
        self.send(marker, key=key)
        return read_until(client, marker)

    def leave(self, client: Client) -> None:
        client.send(0xE0)
        while client.receive():
            pass

    def start_in_cluster(self) -> Cluster:
        cluster = self.enterContext(
            Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "shards.count=4", edges=1, http=True))
        cluster.wait_until_placed()
        self.broker, = cluster.edges
        self.source = QueueSource(Operator(self.broker), self.kind, self.name)
        self.connect_source()
        return cluster

    def test_a_source_without_a_local_topic_or_a_rule_does_not_read(self) -> None:
        def wait_until_it_says_why() -> None:
            eventually(lambda: f'create a rule FROM "$bridges/{self.source.id}"'
                       in (self.source.shown().get("status_reason") or ""), self.source.state)

        self.start()
        door = self.device()
        self.create_source(local={"topic": ""})
        wait_until_it_says_why()
        self.send(*numbered("early", 50))
        self.assertEqual(0, self.source.metrics()["received"])
        expect = self.source.operator.expect
        expect(201, "POST", "/rules", {
            "id": "r", "sql": f'SELECT coalesce(value, payload) AS payload '
                              f'FROM "$bridges/{self.source.id}"',
            "actions": [{"function": "republish", "args": {"topic": f"{self.name}/a", "qos": 1}}]})
        self.assertEqual(numbered("early", 50), self.received(door))

        expect(200, "PUT", "/rules/r", {"enable": False})
        wait_until_it_says_why()
        self.send("meanwhile")
        self.leave(door)
        with self.killed():
            pass
        wait_until_it_says_why()
        expect(200, "PUT", "/rules/r", {"enable": True})
        self.assertEqual(["meanwhile"], self.received(self.device())[-1:])
        self.source.wait_until_connected()

    def test_a_paused_node_does_not_publish_after_its_successor(self) -> None:
        cluster = self.start_in_cluster()
        door = self.device()
        for _ in range(3):
            self.received(door)
            node = self.source.running_node(cluster)
            with paused(node):
                self.send("unlock")
                read_until(door, "unlock")
                self.send("lock")
                read_until(door, "lock")
                self.received(door)  # Now the successor has acknowledged both commands.
            # This follows what the node's source has proposed to the topic's shard.
            with Client(node.port).connect("witness") as witness:
                witness.publish_acked(f"{self.name}/a", b"awake")
            self.assertNotIn("unlock", self.received(door))

    def start_with_full_devices(self, keys: str, *settings: str) -> dict[str, int]:
        """Returns how many messages each of these offline devices has at its quota."""
        disk = self.enterContext(contextlib.closing(DiskFaults(self.folder / "faults")))
        disk.report_free(900 * MEGABYTE)
        self.env = disk.env
        self.start(*settings)
        self.connect_source()
        with Client(self.broker.port).connect("filler") as filler:
            for key in keys:
                self.leave(self.device(key))
                for _ in range(40):
                    filler.publish_acked(f"{self.name}/{key}", os.urandom(100_000))
            disk.report_free(257 * MEGABYTE)
            return {x: 40 + publish_until_refused(filler, f"{self.name}/{x}") for x in keys}

    def test_a_device_at_its_quota_holds_up_only_its_own_commands(self) -> None:
        stored = self.start_with_full_devices("ab")
        healthy = self.device("c")
        commands = numbered("held", 5)
        for command in commands:
            for key in "abc":
                self.send(command, key=key)
        self.assertEqual(commands, self.received(healthy, "c"))
        self.source.wait_for_alarm("dead_letters", "at its quota")
        self.assertEqual("connected", self.source.shown()["status"])
        self.source.operator.expect(409, "POST", f"/dead_letters/held:{self.source.id}/replay")

        second = self.device("b")
        second.take(stored["b"])
        self.assertEqual(commands, self.received(second, "b"))
        self.leave(second)
        self.received(healthy, "c")
        with self.killed():
            pass
        first = self.device("a")
        first.take(stored["a"])
        self.assertEqual(commands[:-1], read_until(first, commands[-1]))
        self.assertFalse(set(commands) & set(self.received(self.device("b"), "b")))
        eventually(lambda: not self.source.alarms(), self.source.state)

    def test_a_source_that_can_hold_no_more_names_the_quota_and_loses_nothing(self) -> None:
        stored = self.start_with_full_devices("a", "durable.dead_letter_max_bytes=1MB")
        large = numbered("x" * 50_000, 6)
        self.send(*large)
        eventually(lambda: self.source.metrics()["received"] == len(large), self.source.state)
        self.send("waits")
        eventually(lambda: "quarter" in self.source.shown()["status_reason"], self.source.state)
        returned = self.device()
        returned.take(stored["a"])
        self.assertTrue(self.received(returned) == [*large, "waits"])


class LogSource(AnySource):
    """For the sources that read a log by offsets."""

    def note_log(self) -> Callable[[], None]:
        """Returns a power cut, which loses the records that are sent from now on."""
        raise NotImplementedError

    def unreachable(self) -> contextlib.AbstractContextManager[object]:
        """Meanwhile, the source cannot read, but `send` works."""
        raise NotImplementedError

    def rewind_group(self, offset: int) -> None:
        raise NotImplementedError

    def deliver(self, client: Client, commands: list[str]) -> None:
        self.send(*commands)
        self.assertEqual(commands, self.received(client))

    def test_after_a_power_cut_no_new_command_is_skipped_and_no_old_one_repeats(self) -> None:
        self.start()
        self.connect_source()
        door = self.device()
        self.deliver(door, numbered("old", 100))
        for is_killed, count in ((False, 30), (False, 1), (True, 30)):
            cut_power = self.note_log()
            self.deliver(door, numbered("lost", 2))
            self.leave(door)
            # The position before this marker is stored when the marker arrives.
            self.received(self.device("b"), "b")
            with self.killed() if is_killed else paused(self.broker):
                cut_power()
                self.send(*numbered("new", count))
            door = self.device()
            self.assertEqual("new 0", door.take(1)[0][1].decode())
            self.assertEqual(numbered("new", count)[1:], self.received(door))
            self.source.wait_for_alarm("source_gap", "has lost records")
            self.source.operator.expect(204, "PUT", f"{self.source.path}/metrics/reset")

    def test_a_failover_and_a_power_cut_together_skip_and_repeat_nothing(self) -> None:
        cluster = self.start_in_cluster()
        door = self.device()
        self.deliver(door, numbered("old", 10))
        cut_power = self.note_log()
        self.deliver(door, numbered("lost", 2))
        self.received(self.device("b"), "b")
        self.source.running_node(cluster).kill()
        cut_power()
        self.send(*numbered("new", 30))
        self.assertEqual(numbered("new", 30), self.received(door))

    def test_a_restored_source_follows_its_group_and_not_its_old_position(self) -> None:
        self.start()
        self.connect_source()
        self.received(self.device("b"), "b")
        backup = self.folder / "backup"
        self.assertEqual(0, self.broker.ctl("backup", str(backup)).returncode)
        self.deliver(self.device(), ["after the backup"])
        self.received(self.device("b"), "b")
        with self.killed():
            data = self.folder / "data"
            shutil.rmtree(data)
            self.assertEqual(0, troupe("restore", backup, "--data-dir", data).returncode)
            self.send("meanwhile")
        door = self.device()
        self.source.operator.expect(204, "POST", f"{self.source.path}/start")
        self.assertEqual(["meanwhile"], self.received(door))

    def test_latest_begins_at_the_first_start_although_the_server_was_away(self) -> None:
        self.send("old")
        self.start()
        self.leave(self.device())
        with self.unreachable():
            self.create_source()
            eventually(lambda: self.source.shown().get("status_reason"), self.source.state)
            self.send(*numbered("meanwhile", 70))
            with self.killed():
                pass
        self.source.wait_until_connected()
        self.assertEqual(numbered("meanwhile", 70), self.received(self.device()))
        self.assertNotIn("source_gap", self.source.alarms())

    def test_an_operator_can_rewind_a_disabled_source(self) -> None:
        self.start()
        self.connect_source()
        door = self.device()
        self.deliver(door, ["0", "1", "2"])
        self.source.enable(False)
        self.rewind_group(1)
        self.source.enable(True)
        self.assertEqual(["1", "2"], self.received(door)[:2])
        self.assertEqual({}, self.source.alarms())

"""What every target with cursors has to do when it goes back in time."""

import contextlib
import datetime
import json
import pathlib
import re
import signal
import time
import unittest
from collections.abc import Callable, Iterable

from tests.rules.sinks.sink import Operator, Sink
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS
from tests.support.sites import Sites
from tests.support.targets.daemon import scratch_folder
from tests.support.targets.database import Database
from tests.support.targets.target import Target
from tests.support.waiting import eventually

SETTINGS = ("shards.count=4", "storage.sweep_interval=1s")
TOPICS = 10


class Suite(unittest.TestCase):
    target_class: type[Target]
    target: Target

    @classmethod
    def setUpClass(cls) -> None:
        cleanup = cls.enterClassContext(contextlib.ExitStack())
        cls.target = cls.target_class(pathlib.Path(cleanup.enter_context(scratch_folder())),
                                      cleanup)
        cls.target.start()

    def snapshot(self) -> Callable[[], None]:
        """Returns a function that takes the records and the cursors back to this moment."""
        raise NotImplementedError

    def arrived(self) -> list[int]:
        return [x.n for x in self.target.arrived(self.sink.place)]

    def start(self, place: str, keep: str = "", node: Broker | None = None,
              interval: str = "200ms") -> None:
        self.operator = Operator(node or Broker(*SETTINGS, http=True))
        if node is None:
            self.addCleanup(self.operator.close)
        self.sink = Sink(self.operator, self.target.type, place)
        self.action = {"connector": place, "parameters": self.target.prepare(place)}
        self.sink.create(
            {**self.target.connector(), "resource_opts": {"health_check_interval": interval}},
            {**self.action, "resource_opts": {"keep_delivered": keep} if keep else {}},
            self.target.fields)
        self.operator.expect(200, "PUT", f"/rules/{place}", {
            "sql": f'{self.target.fields} FROM "sinks/{place}/#" WHERE payload.n >= 0',
            "actions": [self.sink.id]})

    def keep(self, duration: str) -> None:
        self.operator.expect(200, "PUT", f"/actions/{self.sink.id}",
                             {**self.action, "resource_opts": {"keep_delivered": duration}})

    def publish(self, numbers: Iterable[int]) -> None:
        with Client(self.operator.broker.port).connect("meter") as meter:
            for n in numbers:
                self.assertLess(meter.publish_acked(
                    f"sinks/{self.sink.place}/{n % TOPICS}",
                    json.dumps({"n": n, "text": ""}).encode()), 0x80)

    def deliver(self, numbers: range) -> None:
        self.publish(numbers)
        eventually(lambda: set(numbers) <= set(self.arrived()), self.sink.state)

    def expect(self, *numbers: int) -> None:
        """Each has arrived once, and in the order of its topic."""
        eventually(lambda: set(numbers) <= set(self.arrived()),
                   lambda: f"{self.arrived()} {self.sink.state()}", 30)
        expected = sorted(numbers, key=lambda n: n % TOPICS)
        arrived = sorted(self.arrived(), key=lambda n: n % TOPICS)
        self.assertEqual(expected, arrived)

    def stop(self) -> None:
        self.assertEqual(0, self.operator.broker.end())

    def resume(self) -> None:
        self.operator.broker = Broker(*SETTINGS, directory=self.operator.broker.directory,
                                      http=True)

    def alarm(self) -> str:
        return self.sink.alarms().get(f"target_lost_data:{self.sink.id}", "")

    def wait_for_alarm(self, saying: str) -> str:
        return eventually(lambda: text if saying in (text := self.alarm()) else "",
                          lambda: f"{self.alarm()!r} {self.sink.state()}", 20)

    def stored_messages(self) -> int:
        return sum(x["messages"] for x in self.operator.broker.ask("backlog"))

    def test_a_loss_is_named_after_a_restart_until_an_operator_clears_it(self) -> None:
        self.start("named")
        began = time.time()
        self.deliver(range(10))
        go_back, lost_from = self.snapshot(), time.time()
        self.deliver(range(10, 30))
        self.stop()
        go_back()
        self.resume()
        text = self.wait_for_alarm("are not sent again")
        first, last = (datetime.datetime.fromisoformat(x).timestamp()
                       for x in re.findall(r"\d{4}-\S+", text))
        self.assertTrue(began - 1 <= first <= lost_from <= last <= time.time() + 1, text)
        self.deliver(range(30, 40))
        self.operator.broker.end(signal.SIGKILL)
        self.resume()
        self.wait_for_alarm("between")
        for value in ("false", "true"):
            self.operator.expect(204, "PUT", f"/connectors/{self.sink.id}/enable/{value}")
        self.deliver(range(40, 50))
        self.expect(*range(10), *range(30, 50))
        eventually(lambda: not self.alarm(), self.alarm, 20)

    def test_kept_messages_are_sent_again_before_newer_ones(self) -> None:
        self.start("kept", "1h", interval="1h")
        self.deliver(range(10))
        go_back = self.snapshot()
        self.deliver(range(10, 60))
        go_back()
        self.publish(range(60, 70))
        self.expect(*range(70))
        self.wait_for_alarm("All of these messages were kept")
        self.sink.remove()  # Kept messages do not count as waiting.

    def test_the_alarm_names_what_was_lost_before_the_action_kept_messages(self) -> None:
        self.start("partly")
        self.deliver(range(10))
        go_back = self.snapshot()
        self.deliver(range(10, 20))
        self.keep("1h")
        self.deliver(range(20, 30))
        self.stop()
        go_back()
        self.resume()
        self.expect(*range(10), *range(20, 30))
        self.wait_for_alarm("Recover those received between")

    def test_messages_without_an_output_are_no_loss(self) -> None:
        self.start("filtered")
        self.deliver(range(10))
        self.publish(range(-10, 0))
        eventually(lambda: self.stored_messages() == 0, self.sink.state)
        self.stop()
        self.resume()
        self.deliver(range(10, 20))
        self.stop()  # A start raises the stored alarms at once.
        self.resume()
        self.assertEqual("", self.alarm())

    def test_kept_messages_are_released_after_their_time(self) -> None:
        self.start("released", "1h")
        self.deliver(range(20))
        self.stop()
        self.resume()
        eventually(lambda: self.stored_messages() == 20, self.stored_messages)
        self.keep("1s")
        eventually(lambda: self.stored_messages() == 0, self.stored_messages)


class DatabaseSuite(Suite):
    target: Database

    def snapshot(self) -> Callable[[], None]:
        place, last = self.sink.place, max(self.arrived())
        self.target.sql(f"CREATE TABLE {place}_cursors AS SELECT * FROM troupe_cursors")

        def go_back() -> None:
            columns = ", ".join(
                f"{x} = COALESCE((SELECT {x} FROM {place}_cursors c WHERE c.sink = "
                "troupe_cursors.sink AND c.shard = troupe_cursors.shard), 0)"
                for x in ("sequence", "item", "received_ms"))
            self.target.sql(f"BEGIN; DELETE FROM {place} WHERE n > {last};"
                            f"UPDATE troupe_cursors SET {columns} WHERE shard >= 0; COMMIT")

        return go_back

    def test_an_idle_action_sends_several_pages_again_after_each_loss(self) -> None:
        self.start("twice", "1h")
        self.operator.expect(200, "PUT", f"/actions/{self.sink.id}", {
            **self.action, "resource_opts": {"keep_delivered": "1h", "batch_size": 300}})
        self.deliver(range(1))
        go_back, numbers = self.snapshot(), range(TOPICS, 1_200 * TOPICS, TOPICS)
        self.deliver(numbers)
        for _ in range(2):
            go_back()
            self.expect(0, *numbers)

    def test_a_replaced_connector_notices_a_loss(self) -> None:
        self.start("held")
        self.deliver(range(10))
        go_back = self.snapshot()
        self.deliver(range(10, 20))
        eventually(lambda: self.stored_messages() == 0, self.sink.state)
        self.operator.expect(204, "PUT", f"/connectors/{self.sink.id}/enable/false")
        go_back()
        self.operator.expect(204, "PUT", f"/connectors/{self.sink.id}/enable/true")
        self.wait_for_alarm("received between")

    def test_a_target_without_cursors_cannot_keep_messages(self) -> None:
        self.start("refused")
        refusal = self.operator.expect(400, "POST", "/actions", {
            "type": "mqtt", "name": "bridge", "connector": "bridge", "parameters": {"topic": "t"},
            "resource_opts": {"keep_delivered": "1h"}})
        self.assertIn("cannot tell what it has lost", refusal["message"])

    def fail_over_with_the_city(self, place: str, keep: str) -> None:
        sites = self.enterContext(
            Sites(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, *SETTINGS, "node.reactors=1", standby=1))
        self.start(place, keep, sites.east[0])
        self.deliver(range(10))
        go_back = self.snapshot()
        self.deliver(range(10, 210))
        enable = f"/actions/{self.sink.id}/enable"
        self.operator.expect(204, "PUT", f"{enable}/false")  # Only west sees the replica.
        self.operator.broker = sites.lose_east()
        go_back()
        self.operator.expect(204, "PUT", f"{enable}/true")

    def test_a_promoted_site_names_what_the_replica_lacks(self) -> None:
        self.fail_over_with_the_city("city", "")
        self.wait_for_alarm("received between")

    def test_a_promoted_site_sends_again_what_the_replica_lacks(self) -> None:
        self.fail_over_with_the_city("city_kept", "1h")
        self.publish(range(210, 220))
        self.expect(*range(220))
        self.wait_for_alarm("All of these messages were kept")

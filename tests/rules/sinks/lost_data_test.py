"""A target goes back in time: the alarm names the period, and kept messages are sent again.

usage: lost_data_test.py [CLASS | CLASS.TEST ...]
"""

import json
import unittest
from collections.abc import Callable

from tests.rules.sinks import lost_data
from tests.support.targets.kafka import TransactionalKafka
from tests.support.targets.mysql import mysql_or_mariadb
from tests.support.targets.postgres import Postgres
from tests.support.waiting import eventually


class InPostgres(lost_data.DatabaseSuite):
    target_class = Postgres


class InMysql(lost_data.DatabaseSuite):
    target_class = mysql_or_mariadb()


class InKafka(lost_data.Suite):
    """The cursors really go back. Kafka cannot cut a log's end, so `arrived` hides the records."""

    target_class = TransactionalKafka
    target: TransactionalKafka

    def setUp(self) -> None:
        self.lost: set[tuple[int | None, int | None]] = set()

    def records(self) -> dict[tuple[int | None, int | None], int]:
        return {(x.partition, x.offset): json.loads(x.value or b"")["n"]
                for x in self.target.tool.records(self.sink.place)}

    def arrived(self) -> list[int]:
        return [n for at, n in self.records().items() if at not in self.lost]

    def snapshot(self) -> Callable[[], None]:
        tool, place = self.target.tool, self.sink.place
        before = set(self.records())

        def complete_cursors() -> dict[str, str]:
            """A commit can reach the records before the offsets."""
            found = {group: text for group in tool.groups()
                     for (topic, _), (_, text) in tool.offsets(group).items() if topic == place}
            return found if sum(int(x.split()[0]) for x in found.values()) >= len(before) else {}

        cursors = eventually(complete_cursors, self.sink.state)

        def go_back() -> None:
            self.lost = set(self.records()) - before
            for group, text in cursors.items():
                tool.commit(group, place, 0, 0, text)

        return go_back

    def test_a_return_to_a_former_topic_is_no_loss(self) -> None:
        self.start("there", "1h")
        self.deliver(range(10))
        self.operator.expect(200, "PUT", f"/actions/{self.sink.id}", {
            **self.action, "parameters": self.target.prepare("elsewhere"),
            "resource_opts": {"keep_delivered": "1h"}})
        self.publish(range(10, 20))
        eventually(lambda: len(self.target.arrived("elsewhere")) == 10, self.sink.state)
        self.keep("1h")  # This restores the first topic.
        self.deliver(range(20, 30))
        self.expect(*range(10), *range(20, 30))
        self.assertEqual("", self.alarm())


if __name__ == "__main__":
    unittest.main()

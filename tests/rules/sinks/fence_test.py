"""After `cluster recover`, exactly-once targets stop the old cluster, and no other one.

usage: fence_test.py [CLASS | CLASS.TEST ...]
"""

import unittest

from tests.rules.sinks import fence
from tests.rules.sinks.sink import Sink
from tests.support.targets.database import Database
from tests.support.targets.kafka import TransactionalKafka
from tests.support.targets.mysql import mysql_or_mariadb
from tests.support.targets.postgres import Postgres
from tests.support.targets.target import Target
from tests.support.waiting import eventually

# As the manual of every release has it.
CURSOR_TABLE = """
CREATE TABLE troupe_cursors (sink CHAR(16), shard INTEGER, sequence BIGINT NOT NULL,
  item BIGINT NOT NULL, received_ms BIGINT NOT NULL, PRIMARY KEY (sink, shard));
"""


class InPostgres(fence.Suite):
    """Troupe's user has only SELECT, INSERT and UPDATE."""

    target_class: type[Target] = Postgres
    target: Database
    least_rights = """
        REVOKE pg_read_all_data, pg_write_all_data FROM plain;
        REVOKE CREATE ON SCHEMA public FROM plain;
        ALTER DEFAULT PRIVILEGES GRANT SELECT, INSERT, UPDATE ON TABLES TO plain;
        ALTER DEFAULT PRIVILEGES GRANT USAGE ON SEQUENCES TO plain;"""
    #: A request in the middle of a batch of the place `held` with the text `held back`.
    within_batch = b"COPY held"

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.target.sql(cls.least_rights + CURSOR_TABLE)

    def fences(self, place: str) -> set[str]:
        return {" ".join(row) for row in self.target.sql(
            "SELECT sequence, item, received_ms FROM troupe_cursors WHERE shard = -1")}

    def damage_fences(self, place: str) -> None:
        """Without the checksum, this would mostly be the next generation."""
        self.target.sql("UPDATE troupe_cursors SET item = item + 1048576 WHERE shard = -1")

    def test_an_open_batch_does_not_hold_back_the_others(self) -> None:
        cluster = self.new_cluster(1)
        cluster.start()
        patient = {"request_timeout": "10m"}
        held = self.new_sink(cluster.nodes[0], "held", connector=patient)
        free = Sink(held.operator, self.target.type, "free")
        free.create({**self.target.connector(), **patient},
                    {"parameters": self.target.prepare("free")}, self.target.fields)
        fence.send(free, 1)
        self.expect(free, 1)
        network = self.target.network
        self.addCleanup(network.heal)
        lost = network.proxy.back.swallowed
        network.call(lambda: network.proxy.swallow_answers_to(self.within_batch))
        held.publish({"n": 1, "text": "held back"})
        eventually(lambda: network.proxy.back.swallowed > lost, held.state)
        fence.send(free, 2)
        self.expect(free, 1, 2)
        self.assertEqual(self.arrived(held), [])
        network.heal()
        self.expect(held, 1)


class InMysql(InPostgres):
    target_class = mysql_or_mariadb()
    least_rights = """
        REVOKE ALL ON plant.* FROM plain;
        GRANT SELECT, INSERT, UPDATE ON plant.* TO plain;"""
    within_batch = b"held back"


class InKafka(fence.Suite):
    target_class = TransactionalKafka
    target: TransactionalKafka

    def fences_by_group(self, place: str) -> dict[str, str]:
        tool = self.target.tool
        return {group: offset[1] for group in tool.groups() if group.startswith("troupe-fence-")
                if (offset := tool.offsets(group).get((place, 0)))}

    def fences(self, place: str) -> set[str]:
        return set(self.fences_by_group(place).values())

    def damage_fences(self, place: str) -> None:
        """As a reset of the offsets does."""
        for group in eventually(lambda: self.fences_by_group(place), "Kafka has no fence"):
            self.target.tool.commit(group, place, 0, 0)


if __name__ == "__main__":
    unittest.main()

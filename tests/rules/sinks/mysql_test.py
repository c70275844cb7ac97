"""Sinks into MariaDB."""

import contextlib
import unittest
from collections.abc import Iterator

from scripts.free_ports import free_port
from tests.rules.sinks import database
from tests.support.targets.daemon import Daemon, hand_over, run
from tests.support.targets.database import Database
from tests.support.targets.target import PASSWORD, Fault
from tests.support.waiting import eventually

PACKET_MAX = 1 << 18
SET_UP = f"""
SET sql_mode = NO_BACKSLASH_ESCAPES;
CREATE DATABASE plant CHARACTER SET utf8mb4;
GRANT ALL ON plant.* TO plain IDENTIFIED BY "{PASSWORD}";
GRANT ALL ON plant.* TO secure IDENTIFIED BY "{PASSWORD}" REQUIRE SSL;
"""


class Mariadb(Database):
    type = "mysql"
    last_request = b"COMMIT"
    bytes_type = "BLOB"
    hostile_texts = [*Database.hostile_texts, "before\0after"]

    def start(self) -> None:
        self.port = free_port()
        common = ["--no-defaults", f"--datadir={self.folder}/data", f"--tmpdir={self.folder}",
                  "--skip-name-resolve", "--innodb-log-file-size=16M"]
        hand_over(self.folder)
        run(["mariadb-install-db", *common, "--skip-test-db",
             "--auth-root-authentication-method=normal"], self.folder)
        command = ["mariadbd", *common, "--bind-address=127.0.0.1", f"--port={self.port}",
                   "--socket=socket", f"--max-allowed-packet={PACKET_MAX}",
                   f"--ssl-cert={self.tls.certificate}", f"--ssl-key={self.tls.key}"]
        self.server = self.cleanup.enter_context(
            Daemon(command, self.folder, lambda: self.sql("SELECT 1", "mysql")))
        self.sql(SET_UP, "mysql")
        self.network.lead_to(self.port)

    def sql(self, statements: str, name: str = "plant") -> list[list[str]]:
        text = run(["mariadb", "--no-defaults", "--skip-ssl", "-BN", "-uroot", "-h127.0.0.1",
                    f"-P{self.port}", name], self.folder, statements)
        return [x.split("\t") for x in text.splitlines()]

    def hex_of(self, column: str, is_text: bool = True) -> str:
        return f"LOWER(HEX({column}))"

    def rejecting(self, place: str) -> Fault:
        """The table lacks the partition for its next rows."""
        return self.between(
            f"ALTER TABLE {place} PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (1000000));"
            f"ALTER TABLE {place} AUTO_INCREMENT = 1000000",
            f"ALTER TABLE {place} ADD PARTITION (PARTITION b VALUES LESS THAN MAXVALUE)")

    @contextlib.contextmanager
    def failing(self, place: str) -> Iterator[str]:
        """Error 4040: JSON is nested too deeply."""
        with self.between(f"ALTER TABLE {place} ADD head TEXT AS "
                          "(IF(t LIKE '[[%', JSON_EXTRACT(t, '$[0]'), NULL)) STORED",
                          f"ALTER TABLE {place} DROP head"):
            yield "[" * 40 + "]" * 40

    def full(self, place: str) -> Fault:
        """It has no quotas, so a trigger raises the error of a full disk."""
        return self.between(
            f"CREATE TRIGGER f BEFORE INSERT ON {place} FOR EACH ROW SIGNAL SQLSTATE 'HY000' "
            "SET MYSQL_ERRNO = 1114, MESSAGE_TEXT = 'The table is full'", "DROP TRIGGER f")


class Tests(database.Suite):
    target_class = Mariadb

    def test_a_row_that_is_too_large_for_the_server_is_a_dead_letter(self) -> None:
        with self.flow("too_large") as (sink, publisher):
            self.rejects(sink, publisher, "x" * PACKET_MAX)

    def test_a_table_without_transactions_is_refused_with_the_remedy(self) -> None:
        self.target.sql("CREATE TABLE aged (n INT) ENGINE = MyISAM")
        with self.sink("aged", {"sql": "INSERT INTO `aged` VALUES (${n})"}) as sink:
            sink.publish({"n": 1})
            reason = sink.wait_for_trouble("ALTER TABLE")
            self.target.sql(reason[reason.index("ALTER TABLE"):])
            self.expect_rows(sink, "SELECT n FROM aged", [["1"]])

    def test_numbers_are_calculated_as_numbers(self) -> None:
        self.target.sql("CREATE TABLE sums (ms DATETIME(3), us DATETIME(6), total DECIMAL(20, 2))")
        statement = ("INSERT INTO sums VALUES (FROM_UNIXTIME(${ms} / 1000), "
                     "FROM_UNIXTIME(${us} / 1000000), 12345678901234567.01 + ${amount})")
        with self.sink("sums", {"sql": statement},
                       fields="SELECT payload.ms AS ms, payload.us AS us, 0.1 AS amount") as sink:
            sink.publish(*({"ms": 1700000000000 + i, "us": 1700000000123450 + i} for i in range(9)))
            eventually(lambda: sink.metrics()["success"] == 9, sink.state)
        self.assertEqual(
            self.target.sql("SELECT MICROSECOND(ms), MICROSECOND(us), total FROM sums"),
            [[str(1000 * i), str(123450 + i), "12345678901234567.11"] for i in range(9)])

    def test_the_number_0_does_not_match_every_name(self) -> None:
        self.target.sql("CREATE TABLE names (t TEXT); INSERT INTO names VALUES ('a'), ('0')")
        with self.sink("names", {"sql": "DELETE FROM names WHERE t = ${n}"}) as sink:
            sink.publish({"n": 0})
            eventually(lambda: sink.metrics()["success"], sink.state)
        self.assertEqual(self.target.sql("SELECT t FROM names"), [["a"]])

    def test_a_lenient_sql_mode_does_not_change_values(self) -> None:
        self.enterContext(self.target.between("SET GLOBAL sql_mode = 'EMPTY_STRING_IS_NULL'",
                                              "SET GLOBAL sql_mode = DEFAULT"))
        for place, verb in (("lenient", "INSERT"), ("ignoring", "INSERT IGNORE")):
            self.target.sql(f"CREATE TABLE {place} (n SMALLINT, t TEXT)")
            statement = f"{verb} INTO {place} VALUES (${{n}}, ${{text}})"
            with self.sink(place, {"sql": statement}) as to:
                to.publish({"n": 100000, "text": ""}, {"n": 7, "text": ""})
                self.expect_one_row(to, f"SELECT t, n FROM {place}", ["", "7"])
                self.assertIn("Out of range", to.dead_letters(1)[0]["reason"])

    def test_a_procedure_may_answer_with_rows(self) -> None:
        self.target.sql("DELIMITER //\nCREATE PROCEDURE note(a BIGINT, b TEXT) BEGIN SELECT a; "
                        "INSERT INTO by_procedure (n, t) VALUES (a, b); END//")
        self.writes_exactly_once("by_procedure", "CALL note(${n}, ${text})")


if __name__ == "__main__":
    unittest.main()

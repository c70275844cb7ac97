"""Sinks into MariaDB, MySQL or OceanBase."""

import unittest

from tests.rules.sinks import database
from tests.support.targets.mariadb import PACKET_MAX, Mariadb
from tests.support.targets.mysql import mysql_or_mariadb
from tests.support.targets.oceanbase import OceanBase, isolate_with_mac_address
from tests.support.waiting import eventually


def setUpModule() -> None:
    if Tests.target_class is OceanBase:
        isolate_with_mac_address()


class Tests(database.Suite):
    target_class = mysql_or_mariadb()
    if target_class is OceanBase:  # It does not quote the value.
        rejection = "Incorrect integer value"

    def test_a_row_that_is_too_large_for_the_server_is_a_dead_letter(self) -> None:
        with self.flow("too_large") as (sink, publisher):
            self.rejects(sink, publisher, "x" * PACKET_MAX)

    def test_oceanbases_requests_to_retry_make_no_dead_letter(self) -> None:
        with self.sink("retried", self.target.prepare("retried")) as sink:
            for number, text in ((4036, "Need retry"),
                                 (4038, "The observer or zone is not the master"),
                                 (4039, "Request has killed by sql throttle")):
                with self.target.between(
                        "CREATE TRIGGER f BEFORE INSERT ON retried FOR EACH ROW SIGNAL SQLSTATE "
                        f"'HY000' SET MYSQL_ERRNO = {number}, MESSAGE_TEXT = '{text}'",
                        "DROP TRIGGER f"):
                    sink.publish({"n": number, "text": ""})
                    sink.wait_for("retried", 4)
                    self.assertEqual([], sink.stored_dead_letters())
                self.expect_rows(sink, f"SELECT count(*) FROM retried WHERE n = {number}", [["1"]])

    def test_a_table_without_transactions_is_refused_with_the_remedy(self) -> None:
        if self.target_class is OceanBase:
            self.skipTest("all its tables have transactions")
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
        mode = "EMPTY_STRING_IS_NULL" if self.target_class is Mariadb else ""
        self.enterContext(self.target.between(f"SET GLOBAL sql_mode = '{mode}'",
                                              "SET GLOBAL sql_mode = DEFAULT"))
        for place, verb in (("lenient", "INSERT"), ("ignoring", "INSERT IGNORE")):
            self.target.sql(f"CREATE TABLE {place} (n SMALLINT, t VARCHAR(2))")
            unfit, reason = {"n": 100000, "text": ""}, "Out of range"
            if self.target_class is OceanBase and place == "ignoring":
                # It clamps a number without a warning, as the manual says.
                unfit, reason = {"n": 1, "text": "long"}, "truncated"
            statement = f"{verb} INTO {place} VALUES (${{n}}, ${{text}})"
            with self.sink(place, {"sql": statement}) as to:
                to.publish(unfit, {"n": 7, "text": ""})
                self.expect_one_row(to, f"SELECT t, n FROM {place}", ["", "7"])
                self.assertIn(reason, to.dead_letters(1)[0]["reason"])

    def test_a_procedure_may_answer_with_rows(self) -> None:
        self.target.sql("DELIMITER //\nCREATE PROCEDURE note(a BIGINT, b TEXT) BEGIN SELECT a; "
                        "INSERT INTO by_procedure (n, t) VALUES (a, b); END//")
        self.writes_exactly_once("by_procedure", "CALL note(${n}, ${text})")


if __name__ == "__main__":
    unittest.main()

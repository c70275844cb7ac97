"""Sinks into PostgreSQL."""

import unittest

from tests.rules.sinks import database
from tests.support.targets.postgres import Postgres


class Tests(database.Suite):
    target_class = Postgres

    def test_a_plain_insert_goes_by_copy_unless_the_table_forbids_it(self) -> None:
        self.target.sql("CREATE TABLE ways (n INT, way TEXT DEFAULT current_query())")
        query = "SELECT split_part(way, ' ', 1) FROM ways ORDER BY n"
        with self.sink("ways", {"sql": "INSERT INTO ways (n) VALUES (${n})"}) as sink:
            sink.publish({"n": 1})
            self.expect_rows(sink, query, [["COPY"]])
            self.target.sql("CREATE POLICY everybody ON ways USING (true);"
                            "ALTER TABLE ways ENABLE ROW LEVEL SECURITY")
            sink.publish({"n": 2})
            self.expect_rows(sink, query, [["COPY"], ["INSERT"]])

    def test_a_view_takes_rows(self) -> None:
        self.target.sql("CREATE TABLE behind (n INT); CREATE VIEW front AS TABLE behind")
        with self.sink("front", {"sql": "INSERT INTO front (n) VALUES (${n})"}) as sink:
            sink.publish({"n": 1})
            self.expect_rows(sink, "TABLE behind", [["1"]])

    def test_a_text_is_not_cut_at_a_zero_byte(self) -> None:
        by_insert = {"sql": "INSERT INTO zero_by_insert (n, t) SELECT ${n}, ${text}"}
        for place, parameters in (("zero_by_copy", None), ("zero_by_insert", by_insert)):
            with self.flow(place, parameters) as (sink, publisher):
                self.rejects(sink, publisher, "before\0after")

    def test_a_user_who_cannot_make_the_cursor_table_is_told_the_statement(self) -> None:
        connector = {**self.target.connector(), "username": "modest", "cursor_table": "by_hand"}
        with self.sink("modest", self.target.prepare("modest"), connector) as sink:
            sink.publish({"n": 1})
            reason = sink.wait_for_trouble("CREATE TABLE")
            self.target.sql(reason[reason.index("CREATE TABLE"):])
            self.expect_rows(sink, "SELECT n FROM modest", [["1"]])


if __name__ == "__main__":
    unittest.main()

"""Sinks into PostgreSQL."""

import pathlib
import signal
import unittest

import database
from daemon import Daemon, hand_over, run
from free_ports import free_port
from target import PASSWORD, Fault

PROGRAMS = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin/postgres")).parent
ACCESS = """
host all postgres 127.0.0.1/32 trust
hostnossl all plain,modest 127.0.0.1/32 scram-sha-256
hostssl all secure 127.0.0.1/32 scram-sha-256
"""
SET_UP = f"""
CREATE DATABASE plant;
\\connect plant
CREATE USER plain PASSWORD $${PASSWORD}$$;
CREATE USER secure PASSWORD $${PASSWORD}$$;
CREATE USER modest PASSWORD $${PASSWORD}$$;
GRANT pg_read_all_data, pg_write_all_data TO plain, secure, modest;
GRANT CREATE ON SCHEMA public TO plain, secure;
CREATE FUNCTION no_room() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE disk_full; END $$;
"""


class Postgres(database.Database):
    type = "pgsql"
    last_request = b"c\0\0\0\4"  # CopyDone
    bytes_type = "BYTEA"

    def start(self) -> None:
        self.port = free_port()
        data = self.folder / "data"
        hand_over(self.folder)
        run([PROGRAMS / "initdb", "--no-sync", "-U", "postgres", "-E", "UTF8", data], self.folder)
        (data / "pg_hba.conf").write_text(ACCESS)
        command = [PROGRAMS / "postgres", "-D", data, "-h", "127.0.0.1", "-p", self.port, "-k", "",
                   "--fsync=off", "--dynamic_shared_memory_type=mmap", "--ssl=on",
                   f"--ssl_cert_file={self.tls.certificate}", f"--ssl_key_file={self.tls.key}"]
        # SIGQUIT is a crash to it, but one that ends its children too.
        self.server = self.cleanup.enter_context(Daemon(
            command, self.folder, lambda: self.sql("SELECT 1", "postgres"),
            ended_by=signal.SIGQUIT))
        self.sql(SET_UP, "postgres")
        self.network.lead_to(self.port)

    def sql(self, statements: str, name: str = "plant") -> list[list[str]]:
        text = run([PROGRAMS / "psql", "-XqAt", "-F\t", "-Pnull=NULL", "-vON_ERROR_STOP=1",
                    f"postgresql://postgres@127.0.0.1:{self.port}/{name}?sslmode=disable"],
                   self.folder, statements)
        return [x.split("\t") for x in text.splitlines()]

    def hex_of(self, column: str, is_text: bool = True) -> str:
        return f"encode({f'textsend({column})' if is_text else column}, 'hex')"

    def full(self, place: str) -> Fault:
        """It has no quotas, so a trigger raises the error of a full disk."""
        return self.between(
            f"CREATE TRIGGER f BEFORE INSERT ON {place} FOR EACH ROW EXECUTE FUNCTION no_room()",
            f"DROP TRIGGER f ON {place}")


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

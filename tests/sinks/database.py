"""What the tests of PostgreSQL and MariaDB share."""

import abc
import contextlib
import pathlib
from collections.abc import Iterator

import suite
from daemon import Daemon
from sink import Sink, eventually
from target import PASSWORD, WRONG_PASSWORD, Arrival, Fault, Json, Target, trusting

CLIENT_HELLO = b"\x16\x03\x01"  # how TLS begins


class Database(Target):
    """It has the users `plain` and `secure`; the second gets in only through TLS."""

    exactly_once = True
    server: Daemon
    bytes_type: str

    @abc.abstractmethod
    def sql(self, statements: str) -> list[list[str]]:
        """As the administrator. @returns the rows"""

    @abc.abstractmethod
    def hex_of(self, column: str, is_text: bool = True) -> str:
        """An expression."""

    def connector(self) -> Json:
        return {"server": self.network.address, "database": "plant", "username": "plain",
                "password": PASSWORD}

    def tls_connector(self, ca: pathlib.Path) -> Json:
        return {**self.connector(), "username": "secure", **trusting(ca)}

    def refused_connector(self) -> Json:
        return {**self.connector(), "password": WRONG_PASSWORD}

    def prepare(self, place: str) -> Json:
        # No key on `n`: it would hide doubles.
        self.sql(f"CREATE TABLE {place} (id SERIAL, n BIGINT, t TEXT CHECK (t <> 'poison'))")
        return {"sql": f"INSERT INTO {place} (n, t) VALUES (${{n}}, ${{text}})"}

    def arrived(self, place: str) -> list[Arrival]:
        rows = self.sql(f"SELECT n, {self.hex_of('t')} FROM {place} ORDER BY id")
        return [Arrival(int(n), bytes.fromhex(text).decode()) for n, text in rows]

    def down(self, place: str) -> Fault:
        return self.server.down()

    def wrong(self, place: str) -> Fault:
        return self.between(f"ALTER TABLE {place} RENAME TO elsewhere",
                            f"ALTER TABLE elsewhere RENAME TO {place}")

    def rejected_text(self, place: str) -> str:
        return "poison"

    @contextlib.contextmanager
    def between(self, breaking: str, mending: str) -> Iterator[None]:
        self.sql(breaking)
        try:
            yield
        finally:
            self.sql(mending)


class Suite(suite.Suite):
    target: Database

    def expect_rows(self, sink: Sink, query: str, rows: list[list[str]]) -> None:
        eventually(lambda: self.target.sql(query) == rows,
                   lambda: f"{self.target.sql(query)} {sink.state()}")

    def writes_exactly_once(self, place: str, statement: str) -> None:
        with self.flow(place, {"sql": statement}) as (sink, publisher):
            self.target.network.lose_answer_to(b"COMMIT")
            for text in self.target.hostile_texts:
                publisher.say(text)
            self.rejects(sink, publisher, "poison")

    def test_an_insert_with_expressions_writes_exactly_once(self) -> None:
        self.writes_exactly_once(
            "many_rows", "INSERT INTO many_rows (n, t) VALUES (${n} + 0, '${text}'); -- it's fine")

    def test_any_other_statement_writes_exactly_once(self) -> None:
        self.writes_exactly_once("row_by_row", "INSERT INTO row_by_row (n, t) SELECT ${n}, ${text}")

    def test_each_output_of_a_message_is_written_and_what_is_missing_is_null(self) -> None:
        self.target.sql("CREATE TABLE cells (id INT, ok BOOLEAN, v FLOAT, t TEXT)")
        statement = "INSERT INTO cells (id, ok, v, t) VALUES (${c.id}, ${c.ok}, ${c.v}, ${c.t})"
        with self.sink("cells", {"sql": statement}, fields="FOREACH payload.all AS c DO c") as sink:
            sink.publish({"all": [{"id": 1, "ok": True, "v": 2.5, "t": {"a": [1]}},
                                  {"id": 2, "ok": False, "v": None}]})
            self.expect_rows(sink, "SELECT CASE WHEN ok THEN id END, v, t FROM cells ORDER BY id",
                             [["1", "2.5", '{"a":[1]}'], ["NULL", "NULL", "NULL"]])

    def test_any_bytes_fit_into_a_column_of_bytes(self) -> None:
        every = bytes(range(256))
        for place, values in (("bytes_1", "VALUES (${payload})"), ("bytes_2", "SELECT ${payload}")):
            self.target.sql(f"CREATE TABLE {place} (b {self.target.bytes_type})")
            with self.sink(place, {"sql": f"INSERT INTO {place} (b) {values}"},
                           fields="SELECT payload") as sink:
                sink.publish(every)
                self.expect_rows(sink, f"SELECT {self.target.hex_of('b', False)} FROM {place}",
                                 [[every.hex()]])

    def test_bytes_that_are_no_text_are_a_dead_letter(self) -> None:
        with self.sink("no_text", self.target.prepare("no_text"),
                       fields="SELECT 1 AS n, payload AS text") as sink:
            sink.publish(b"\xff\xfe", b"good")
            sink.dead_letters(1)
            self.expect_rows(sink, "SELECT t FROM no_text", [["good"]])

    def test_an_idle_action_tells_that_its_table_is_missing(self) -> None:
        with self.sink("idle", self.target.prepare("idle")) as sink:
            with self.target.wrong("idle"):
                sink.wait_for_trouble("exist")
            eventually(lambda: not sink.trouble(), sink.state)

    def test_cursors_are_kept_in_the_table_that_is_named(self) -> None:
        connector = {**self.target.connector(), "cursor_table": "how_far"}
        with self.sink("named", self.target.prepare("named"), connector) as sink:
            sink.publish({"n": 1})
            self.expect_rows(sink, "SELECT n FROM named", [["1"]])
            self.expect_rows(sink, "SELECT count(*) FROM how_far WHERE sequence > 0", [["1"]])

    def test_an_encrypted_connection_that_falls_silent_is_given_up(self) -> None:
        connector = {**self.target.tls_connector(self.target.tls.ca), "request_timeout": "2s"}
        with self.flow("timed_out", connector=connector) as (sink, _):
            with self.target.silent(sink.place):
                sink.wait_for_trouble("in time")

    def test_a_handshake_that_gets_no_answer_is_given_up(self) -> None:
        connector = {**self.target.tls_connector(self.target.tls.ca), "connect_timeout": "500ms"}
        network = self.target.network
        self.addCleanup(network.heal)
        network.call(lambda: network.proxy.swallow_answers_to(CLIENT_HELLO))
        self.assertIn("in time", self.refusal_of(connector))

"""Sinks into PostgreSQL."""

import contextlib
import pathlib
import shutil
import signal
import socket
import threading
import unittest
from collections.abc import Iterator

from scripts.free_ports import free_port
from tests.rules.sinks import database
from tests.rules.sinks.sink import Operator
from tests.support.broker import Broker
from tests.support.targets.daemon import Daemon, run, scratch_folder
from tests.support.targets.postgres import PROGRAMS, Postgres
from tests.support.targets.threaded_server import ThreadedServer
from tests.support.waiting import eventually


def relay_as_version_11(client: socket.socket, port: int) -> None:
    """Renames tcp_user_timeout, so that the server does not know that setting."""
    def answer() -> None:
        with contextlib.suppress(ConnectionError):
            while data := server.recv(1 << 16):
                client.sendall(data)

    with socket.create_connection(("127.0.0.1", port)) as server:
        answering = threading.Thread(target=answer, daemon=True)
        answering.start()
        while data := client.recv(1 << 16):
            server.sendall(data.replace(b"tcp_user_timeout", b"tcp_user_unknown"))
        server.shutdown(socket.SHUT_RDWR)
        answering.join()


class Tests(database.Suite):
    target_class = Postgres
    target: Postgres

    def test_the_primary_is_found_and_commits_lost_in_a_fail_over_raise_an_alarm(self) -> None:
        folder, port = pathlib.Path(self.enterContext(scratch_folder())), free_port()

        def on_standby(statement: str) -> str:
            return run([PROGRAMS / "psql", "-XqAt", "-c", statement,
                        f"postgresql://postgres@127.0.0.1:{port}/plant"], folder).strip()

        parameters = self.target.prepare("fail_over")
        with self.target.server.down():
            shutil.copytree(self.target.folder / "data", folder / "data")
        (folder / "data/standby.signal").touch()
        self.enterContext(Daemon(
            [PROGRAMS / "postgres", "-D", "data", "-h", "127.0.0.1", "-p", port, "-k", "",
             "--fsync=off", "--dynamic_shared_memory_type=mmap"],
            folder, lambda: on_standby("SELECT 1"), ended_by=signal.SIGQUIT))
        connector = {**self.target.connector(), "server": f"127.0.0.1:{port}"}
        self.assertIn("read-only", self.refusal_of(connector))
        connector["server"] += f", {self.target.network.address}"
        with self.sink("fail_over", parameters, connector) as sink:
            sink.publish({"n": 1})
            self.expect_rows(sink, "SELECT n FROM fail_over", [["1"]])
            eventually(lambda: sink.metrics()["success"], sink.state)
            with self.target.server.down():
                on_standby("SELECT pg_promote()")
                sink.publish({"n": 2})
                eventually(lambda: on_standby("SELECT n FROM fail_over") == "2", sink.state)
                alarm, = eventually(lambda: [x for x in self.operator.broker.ask("alarms")
                                             if x["name"] == f"target_lost_data:{sink.id}"])
        self.assertRegex(alarm["message"], r"received up to \d{4}-")

    def test_other_slots_are_written_once_while_a_row_fails_without_blame(self) -> None:
        @contextlib.contextmanager
        def failing(place: str) -> Iterator[str]:
            with self.target.between(
                    f"CREATE TRIGGER f BEFORE INSERT ON {place} FOR EACH ROW "
                    "WHEN (NEW.t = 'large') EXECUTE FUNCTION no_room()",
                    f"DROP TRIGGER f ON {place}"):
                yield "large"
        self.lets_others_pass("slots_pass", failing, is_owed=True)

    def test_a_server_without_tcp_user_timeout_takes_rows(self) -> None:
        with ThreadedServer(lambda line: relay_as_version_11(line, self.target.port)) as old:
            connector = {**self.target.connector(), "server": f"127.0.0.1:{old.port}"}
            with self.sink("version_11", self.target.prepare("version_11"), connector) as sink:
                sink.publish({"n": 1})
                eventually(lambda: sink.metrics()["success"] or sink.trouble(), sink.state)
                self.assertEqual(sink.trouble(), "")

    def test_a_row_that_a_policy_forbids_is_a_dead_letter(self) -> None:
        parameters = self.target.prepare("policed")
        self.target.sql("CREATE POLICY small ON policed USING (n < 10);"
                        "ALTER TABLE policed ENABLE ROW LEVEL SECURITY")
        with self.sink("policed", parameters) as sink:
            sink.publish({"n": 10}, {"n": 1})
            eventually(lambda: sink.metrics()["success"], sink.state, 20)
            self.assertIn("row-level security", sink.dead_letters(1)[0]["reason"])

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
        self.target.sql("CREATE TABLE beneath (n INT); CREATE VIEW front AS TABLE beneath")
        with self.sink("front", {"sql": "INSERT INTO front (n) VALUES (${n})"}) as sink:
            sink.publish({"n": 1})
            self.expect_rows(sink, "TABLE beneath", [["1"]])

    def test_one_shard_has_a_transaction_for_each_worker(self) -> None:
        self.target.sql("CREATE TABLE spans (n INT, began TIMESTAMPTZ, ended TIMESTAMPTZ)")
        statement = "INSERT INTO spans SELECT ${n}, now(), clock_timestamp() FROM pg_sleep(0.02)"
        most = ("SELECT max((SELECT count(DISTINCT b.began) FROM spans b "
                "WHERE a.ended BETWEEN b.began AND b.ended)) FROM spans a")
        with self.sink("spans", {"sql": statement}, resource_opts={"batch_size": 10}) as sink:
            for end in range(100, 1100, 100):  # On a busy machine, a worker can start late.
                sink.enable("false")
                sink.publish_among(32, range(end - 100, end))
                sink.enable("true")
                self.expect_rows(sink, "SELECT count(*), count(DISTINCT n) FROM spans",
                                 [[str(end)] * 2])
                if self.target.sql(most) == [["4"]]:
                    break
            self.assertEqual(self.target.sql(most), [["4"]])

    def test_a_split_under_load_keeps_each_row_once_and_in_order(self) -> None:
        operator = Operator(Broker(http=True))
        self.addCleanup(operator.close)
        with self.flow("split", operator=operator, resource_opts={"batch_size": 20}) as (
                sink, publisher):
            with self.target.wrong(sink.place):
                publisher.go_on()
                sink.wait_for_trouble()
                answer = operator.broker.ctl("cluster", "split", "4", "--yes")
                self.assertEqual(answer.returncode, 0, answer.stderr)
                publisher.go_on()
            sink.wait_for("success", 10)
        self.assertEqual([x for x in sink.alarms() if "lost_data" in x], [])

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

"""What the tests of PostgreSQL and MariaDB share."""

import json
import signal
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from tests.rules.sinks import suite
from tests.rules.sinks.publisher import topic_of
from tests.rules.sinks.sink import Operator, Sink
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.targets.database import CLIENT_HELLO, Database
from tests.support.waiting import eventually


class Suite(suite.Suite):
    target: Database
    #: A part of the server's error for the text `card-4111` in an integer column.
    rejection = "card-4111"

    def expect_rows(self, sink: Sink, query: str, rows: list[list[str]]) -> None:
        eventually(lambda: self.target.sql(query) == rows,
                   lambda: f"{self.target.sql(query)} {sink.state()}")

    def expect_one_row(self, sink: Sink, query: str, row: list[str]) -> None:
        self.assertEqual(eventually(lambda: self.target.sql(query), sink.state), [row])

    def writes_exactly_once(self, place: str, statement: str) -> None:
        with self.flow(place, {"sql": statement}) as (sink, publisher):
            self.target.network.lose_answer_to(b"COMMIT")
            for text in self.target.hostile_texts:
                publisher.say(text)
            self.rejects(sink, publisher, "poison")

    def test_the_log_has_the_code_of_a_rejection_and_the_dead_letter_its_value(self) -> None:
        with self.flow("quoted_value") as (sink, _), Client(sink.operator.broker.port) as device:
            device.connect("till").publish_acked(topic_of(sink.place, 0),
                                                 b'{"n": "card-4111", "text": ""}')
            letter, = sink.dead_letters(1)
            self.assertIn(self.rejection, letter["reason"])
            log = sink.operator.broker.log()
            self.assertNotIn(self.rejection, log)
            self.assertRegex(log, r"quoted_value gave up .*: (SQLSTATE|error|warning) \w+")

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

    def test_long_numbers_keep_their_digits(self) -> None:
        self.target.sql("CREATE TABLE sims (t TEXT, n DECIMAL(30), d DECIMAL(18, 2), temp FLOAT)")
        statement = ("INSERT INTO sims (t, n, d, temp) "
                     "VALUES (${payload.sim}, ${payload.sim}, ${payload.sum}, ${payload.temp})")
        with self.sink("sims", {"sql": statement}, fields="SELECT *") as sink:
            sink.publish(b'{"sim":89860012345678901234,"sum":99999999999999.99,"temp":21.5}')
            self.expect_one_row(sink, "SELECT * FROM sims", [
                "89860012345678901234", "89860012345678901234", "99999999999999.99", "21.5"])

    def test_malformed_json_is_a_dead_letter_and_no_row_of_nulls(self) -> None:
        self.target.sql("CREATE TABLE malformed (temp FLOAT)")
        statement = "INSERT INTO malformed (temp) VALUES (${payload.temp})"
        with self.sink("malformed", {"sql": statement}, fields="SELECT *") as sink:
            sink.publish(b'{"temp":20.5,"humidity":NaN}', {"temp": 21.5})
            self.expect_one_row(sink, "SELECT temp FROM malformed", ["21.5"])
            self.assertIn("${payload.temp}", sink.dead_letters(1)[0]["reason"])

    def test_a_cursor_that_has_gone_back_raises_an_alarm_also_after_a_change(self) -> None:
        def alarms() -> list[str]:
            return [x["name"] for x in self.operator.broker.ask("alarms") if "behind" in x["name"]]

        with self.sink("behind", self.target.prepare("behind")) as sink:
            path = f"/connectors/{sink.id}"
            for n in (1, 2):
                sink.publish({"n": n})
                eventually(lambda: sink.metrics()["success"] == n, sink.state)
            self.operator.expect(204, "PUT", f"{path}/enable/false")
            self.assertEqual(alarms(), [])
            self.target.sql("UPDATE troupe_cursors SET sequence = sequence - 1 WHERE sequence > 0")
            self.operator.expect(204, "PUT", f"{path}/enable/true")
            sink.publish({"n": 3})
            eventually(lambda: alarms() == [f"target_lost_data:{sink.id}"], sink.state, 20)
            self.expect_rows(sink, "SELECT max(n) FROM behind", [["3"]])
            self.operator.expect(204, "PUT", f"{path}/enable/false")
            eventually(lambda: not alarms(), alarms)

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

    def test_a_replay_whose_answer_is_lost_writes_its_dead_letter_once(self) -> None:
        self.target.prepare("replayed")
        statement = "INSERT INTO replayed (n, t) VALUES (${n} + 0, ${text})"
        network = self.target.network
        with self.sink("replayed", {"sql": statement}) as sink, ThreadPoolExecutor() as threads:
            with self.target.rejecting("replayed"):
                sink.publish({"n": 1, "text": ""})
                sink.dead_letters(1)
            lost = network.proxy.back.swallowed
            network.call(lambda: network.proxy.swallow_answers_to(b"COMMIT"))
            replay = threads.submit(sink.replay)
            eventually(lambda: network.proxy.back.swallowed > lost, sink.state)
            network.heal()
            self.assertEqual(replay.result()["replayed"], 1)
            self.assertEqual(self.target.sql("SELECT n FROM replayed"), [["1"]])

    def test_a_restarted_action_does_not_send_what_became_a_dead_letter(self) -> None:
        with self.sink("restarted", self.target.prepare("restarted")) as sink:
            with self.target.rejecting("restarted"):
                sink.publish(*({"n": n, "text": ""} for n in range(1, 6)))
                sink.wait_for_trouble("rejected 3")
                self.operator.expect(204, "PUT", f"/actions/{sink.id}/enable/false")
            self.operator.expect(204, "PUT", f"/actions/{sink.id}/enable/true")
            query = "SELECT n FROM restarted ORDER BY n"
            self.expect_rows(sink, query, [["3"], ["4"], ["5"]])
            self.assertEqual(sink.replay()["replayed"], 2)
            self.assertEqual(self.target.sql(query), [[str(n)] for n in range(1, 6)])

    def test_a_crash_during_a_replay_keeps_the_letter_that_failed_again(self) -> None:
        self.target.prepare("crashed")
        statement = "INSERT INTO crashed (n, t) VALUES (${n} + 0, ${text})"
        network = self.target.network
        with self.sink("crashed", {"sql": statement}) as sink, ThreadPoolExecutor() as threads:
            with self.target.rejecting("crashed"):
                sink.publish({"n": 1, "text": self.target.rejected_text("crashed")},
                             {"n": 2, "text": ""})
                sink.dead_letters(2)
            lost = network.proxy.back.swallowed
            network.call(lambda: network.proxy.swallow_answers_to(b"COMMIT"))
            threads.submit(sink.replay)
            eventually(lambda: network.proxy.back.swallowed > lost, sink.state)
            self.operator.broker.end(signal.SIGKILL)
            network.heal()
            self.operator.broker = Broker(directory=self.operator.broker.directory, http=True)
            sink.replay()
            self.assertEqual(self.target.sql("SELECT n FROM crashed"), [["2"]])
            self.assertEqual(len(sink.stored_dead_letters()), 1)

    def test_a_crash_between_the_commits_of_workers_doubles_nothing_with_other_workers(
            self) -> None:
        def numbers() -> list[int]:
            return [x.n for x in self.target.arrived("workers")]

        statement = self.target.prepare("workers")
        network = self.target.network
        self.addCleanup(network.heal)
        with self.sink("workers", statement, resource_opts={"batch_size": 5}) as sink:
            sink.publish_among(32, range(1))
            self.expect_rows(sink, "SELECT n FROM workers", [["0"]])
            for end, workers in ((100, 1), (200, 3)):
                sink.enable("false")
                written = len(numbers())
                sink.publish_among(32, range(written, end))
                network.call(lambda: network.proxy.swallow_answers_to(self.target.last_request))
                self.change_workers(sink, statement, 4)
                eventually(lambda: len(numbers()) > written, sink.state)
                sink.operator.broker.end(signal.SIGKILL)
                network.heal()
                self.operator.broker = Broker(directory=self.operator.broker.directory, http=True)
                self.change_workers(sink, statement, workers)
                eventually(lambda: len(set(numbers())) == end, sink.state)
                self.assertEqual(sorted(numbers(), key=lambda n: int(n) % 32),
                                 sorted(range(end), key=lambda n: int(n) % 32))
            self.assertNotIn(f"target_lost_data:{sink.id}", sink.alarms())

    def passes_a_failing_row(self, sink: Sink, held: set[int], restart: Callable[[], None]) -> None:
        """The row 0 fails without blame. Of 96 topics, only those in `held` wait for it."""
        def expect(end: int, without: set[int]) -> None:
            wanted = [n for n in range(end) if n % 96 not in without]
            eventually(lambda: {x.n for x in self.target.arrived(sink.place)} >= set(wanted),
                       sink.state)
            arrived = [x.n for x in self.target.arrived(sink.place)]
            self.assertEqual(wanted, sorted(arrived))
            for group in ([0, 1], [2, 3]) if len(held) > 1 else ([0], [1]):
                in_order = [n for n in arrived if n % 96 in group]
                self.assertEqual(sorted(in_order), in_order)

        def publish(numbers: range) -> None:
            with Client(sink.operator.broker.port).connect("gateway") as client:
                for n in numbers:
                    client.publish_acked(f"sinks/{sink.place}/{n % 96 // 2}/{n % 2}",
                                         json.dumps({"n": n, "text": ""}).encode())

        with self.target.between(*self.target.trigger_that_fails_row_0(sink.place)):
            publish(range(192))
            expect(192, held)
            restart()
            publish(range(192, 288))
            expect(288, held)
        expect(288, set())
        self.assertEqual([], sink.stored_dead_letters())

    def passes_a_failing_row_with(self, place: str, held: set[int], *settings: str) -> None:
        def restart() -> None:
            operator.broker.end(signal.SIGKILL)
            operator.broker = Broker(*settings, directory=operator.broker.directory, http=True)

        operator = Operator(Broker(*settings, http=True))
        self.addCleanup(operator.close)
        with self.sink(place, self.target.prepare(place), operator=operator,
                       resource_opts={"dead_letter_after": "1h"}) as sink:
            self.passes_a_failing_row(sink, held, restart)

    def test_only_the_topic_of_a_failing_row_waits_also_after_a_crash(self) -> None:
        self.passes_a_failing_row_with("passed", {0})

    def test_only_the_topic_key_of_a_failing_row_waits_also_after_a_crash(self) -> None:
        self.passes_a_failing_row_with("keyed", {0, 1}, "shards.topic_keys=sinks/keyed/+")

    def change_workers(self, sink: Sink, parameters: dict[str, str], count: int) -> None:
        sink.operator.expect(200, "PUT", f"/actions/{sink.id}", {
            "connector": sink.place, "parameters": parameters, "enable": True,
            "resource_opts": {"batch_size": 5, "worker_pool_size": count}})

    def test_restored_copies_neither_repeat_nor_displace_rows(self) -> None:
        def enable(which: Sink, value: str) -> None:
            which.operator.expect(204, "PUT", f"/actions/{which.id}/enable/{value}")

        def expect(*numbers: int) -> None:
            self.expect_rows(sink, "SELECT n FROM copied ORDER BY n", [[str(n)] for n in numbers])

        with self.sink("copied", self.target.prepare("copied")) as sink:
            enable(sink, "false")
            sink.publish({"n": 1})
            child = self.restored_copy(sink)
            child.publish({"n": 2})
            grandchild = self.restored_copy(child)
            sink.publish({"n": 3}, {"n": 4})  # They are later than 2, and 3 has its sequence.
            enable(sink, "true")
            expect(1, 3, 4)
            enable(sink, "false")
            sink.publish({"n": 5})
            enable(child, "true")
            expect(1, 2, 3, 4)
            grandchild.publish({"n": 6}, {"n": 7})  # Their sequences pass that of 5.
            enable(grandchild, "true")
            expect(1, 2, 3, 4, 6, 7)
            enable(sink, "true")
            expect(1, 2, 3, 4, 5, 6, 7)

    def test_a_restored_copy_does_not_displace_a_replayed_dead_letter(self) -> None:
        with self.sink("letters", self.target.prepare("letters")) as sink:
            with self.target.rejecting("letters"):
                sink.publish({"n": 1, "text": ""})
                eventually(sink.stored_dead_letters, sink.state)
                child = self.restored_copy(sink)
                for n, which in ((2, child), (3, sink)):
                    which.publish({"n": n, "text": ""})
                    eventually(lambda: which.metrics()["failed"] >= n - 1
                               and not which.metrics()["queuing"], which.state)
            sink.replay()
            child.replay()
            self.expect_rows(sink, "SELECT DISTINCT n FROM letters ORDER BY n",
                             [["1"], ["2"], ["3"]])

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

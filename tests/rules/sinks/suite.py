"""What every sink has to stand. A test file derives from `suite.Suite` and names its target."""

import contextlib
import copy
import json
import os
import pathlib
import signal
import tempfile
import unittest
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager

from tests.rules.sinks.publisher import TOPICS, Publisher, topic_of
from tests.rules.sinks.sink import Operator, Sink
from tests.rules.sinks.tally import Tally
from tests.support.broker import SIXTEEN_SHARDS, Broker, troupe
from tests.support.cluster import Cluster
from tests.support.targets.daemon import scratch_folder
from tests.support.targets.target import Fault, Json, Target
from tests.support.tiers import IS_LONG
from tests.support.tls_files import TlsFiles
from tests.support.waiting import eventually

ROW = "| {:<14} | {:<18} | {:>6} | {:>7} | {:>7} |"


class Suite(unittest.TestCase):
    target_class: type[Target]
    target: Target
    operator: Operator
    table: list[str]
    replayed: dict[str, set[int]] = {}  # by place: these may arrive out of order

    @classmethod
    def setUpClass(cls) -> None:
        cleanup = cls.enterClassContext(contextlib.ExitStack())
        folder = pathlib.Path(cleanup.enter_context(scratch_folder()))
        cls.target = cls.target_class(folder, cleanup)
        cls.target.start()
        cls.operator = Operator(Broker(http=True))
        cleanup.callback(cls.operator.close)
        cls.table = [ROW.format("target", "fault", "sent", "arrived", "doubled")]

    @classmethod
    def tearDownClass(cls) -> None:
        print("", *cls.table, sep="\n", flush=True)
        assert cls.operator.broker.end() == 0, cls.operator.broker.log()[-3000:]

    @contextlib.contextmanager
    def sink(self, place: str, parameters: Json, connector: Json | None = None,
             operator: Operator | None = None, fields: str = "",
             resource_opts: Json | None = None) -> Iterator[Sink]:
        sink = Sink(operator or self.operator, self.target.type, place)
        sink.create(connector or self.target.connector(),
                    {"parameters": parameters,
                     "resource_opts": {**self.target.resource_opts, **(resource_opts or {})}},
                    fields or self.target.fields)
        try:
            yield sink
        finally:
            sink.remove()

    @contextlib.contextmanager
    def flow(self, place: str, parameters: Json | None = None, connector: Json | None = None,
             operator: Operator | None = None,
             resource_opts: Json | None = None) -> Iterator[tuple[Sink, Publisher]]:
        """Messages flow before, while and after it is entered; then all must have arrived."""
        parameters = {**self.target.prepare(place), **(parameters or {})}
        with self.sink(place, parameters, connector, operator,
                       resource_opts=resource_opts) as sink:
            with Publisher(sink.operator.broker.port, place) as publisher:
                sink.wait_for("success", TOPICS)
                yield sink, publisher
                # Whatever comes twice does so before these.
                publisher.go_on()
            self.compare(sink, publisher)

    def compare(self, sink: Sink, publisher: Publisher) -> None:
        target = self.target
        tally = Tally(publisher.texts, set(publisher.acknowledged), [],
                      self.replayed.pop(sink.place, set()))

        def is_complete() -> bool:
            tally.arrivals = target.arrived(sink.place)
            return not tally.missing()
        eventually(is_complete, lambda: f"{len(tally.missing())} of {len(tally.owed)} are "
                                        f"missing, first {tally.missing()[:20]}: {sink.state()}")
        arrived = tally.owed & {x.n for x in tally.arrivals}
        self.table.append(ROW.format(target.type, sink.place.replace("_", " "), len(tally.owed),
                                     len(arrived), tally.doubled()))
        self.assertEqual(tally.violations(target.exactly_once, target.keeps_order), [])

    def stands_still_during(self, place: str, fault: Callable[[str], Fault]) -> None:
        with self.flow(place) as (sink, publisher):
            with fault(place):
                publisher.go_on()
                sink.wait_for_trouble()
                publisher.go_on()
            eventually(lambda: not sink.trouble(), sink.state)

    def rejects(self, sink: Sink, publisher: Publisher, text: str) -> None:
        n = publisher.say(text)
        publisher.acknowledged.remove(n)
        letter, = sink.dead_letters(1)
        self.assertEqual((letter["rule"], letter["action"], letter["topic"]),
                         (sink.place, sink.id, topic_of(sink.place, n)))
        self.assertEqual(json.loads(letter["payload"]), {"n": n, "text": text})
        self.assertTrue(letter["reason"])
        stored = eventually(sink.stored_dead_letters, sink.state)
        self.assertEqual([x["payload"] for x in stored], [letter["payload"]])
        if not text.isdigit():  # Times and ports have any digits.
            self.assertNotIn(text[:40], sink.operator.broker.log())

    def loses_nothing_during(self, place: str, fault: Callable[[str], Fault],
                             parameters: Json | None = None, connector: Json | None = None) -> None:
        """The fault rejects every record. The few that are given up first arrive by a replay."""
        with self.flow(place, parameters, connector) as (sink, publisher):
            with fault(place):
                publisher.go_on()
                sink.wait_for_trouble()
                publisher.go_on(10)
            eventually(lambda: not sink.trouble(), sink.state)
            sink.wait_for("success", TOPICS)
            given_up = {json.loads(x["payload"])["n"] for x in sink.stored_dead_letters()}
            self.assertLess(len(given_up), 8, "the action has not stopped")
            if given_up:
                self.assertEqual(sink.replay()["replayed"], len(given_up))
            self.replayed[place] = given_up

    def isolates(self, place: str, fault: Callable[[str], AbstractContextManager[str]]) -> None:
        with self.flow(place, resource_opts={"dead_letter_after": "500ms"}) as (sink, publisher):
            with fault(place) as text:
                sink.wait_for("success", TOPICS)
                self.rejects(sink, publisher, text)

    def lets_others_pass(self, place: str, fault: Callable[[str], AbstractContextManager[str]],
                         is_owed: bool) -> None:
        """A target with cursors holds up the topics of the record's slot too.

        @param is_owed  whether the failing record has to arrive after the fault
        """
        target = self.target

        def missing() -> set[int]:
            return owed - {x.n for x in target.arrived(place)}

        with self.flow(place, resource_opts={"dead_letter_after": "1h"}) as (sink, publisher):
            with fault(place) as text:
                failing = publisher.say(text)
                publisher.go_on(10)
                owed = set(publisher.acknowledged)
                eventually(lambda: len({n % TOPICS for n in missing()} - {failing % TOPICS})
                           <= (TOPICS // 4 if target.exactly_once else 0), sink.state)
            if not is_owed:
                publisher.acknowledged.remove(failing)

    def refusal_of(self, connector: Json) -> str:
        answer = self.operator.expect(400, "POST", "/connectors_probe", {
            "type": self.target.type, "name": "probe", **connector})
        self.assertEqual(answer["code"], "TEST_FAILED", answer)
        return str(answer["message"])

    def restart_broker(self, publisher: Publisher, by: signal.Signals) -> int:
        """@returns the exit code of the one that ended"""
        publisher.port = None
        code: int = self.operator.broker.end(by)
        self.operator.broker = Broker(directory=self.operator.broker.directory, http=True)
        publisher.port = self.operator.broker.port
        return code

    def backup_of(self, sink: Sink) -> str:
        backup = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")) + "/backup"
        sink.operator.broker.ask("backup", backup)
        return backup

    def restored_copy(self, sink: Sink, backup: str = "", **more: object) -> Sink:
        """Restores a backup of the sink's broker, and runs it beside that broker."""
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        done = troupe("restore", backup or self.backup_of(sink), "--data-dir", f"{folder}/data")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("Actions send the messages that waited", done.stdout)
        operator = copy.copy(sink.operator)
        operator.broker = self.enterContext(Broker(directory=folder, http=True, **more))
        return Sink(operator, self.target.type, sink.place)

    def test_copies_of_one_backup_write_each_waiting_record_once(self) -> None:
        if not self.target.exactly_once:
            self.skipTest("the target stores no cursors")
        with self.sink("twice", self.target.prepare("twice")) as sink:
            sink.enable("false")
            sink.publish(*({"n": n, "text": ""} for n in range(100)))
            backup = self.backup_of(sink)
            for n in (100, 101):
                restored = self.restored_copy(sink, backup)
                restored.enable("true")
                eventually(lambda: restored.metrics()["success"] == 100, restored.state)
                restored.publish({"n": n, "text": ""})
                eventually(lambda: n in (x.n for x in self.target.arrived("twice")), restored.state)
                self.assertEqual([x.n for x in self.target.arrived("twice")], list(range(n + 1)))
                self.assertNotIn(f"target_lost_data:{sink.id}", restored.alarms())

    def test_all_arrives(self) -> None:
        with self.flow("no_fault") as (_, publisher):
            publisher.go_on()

    def test_messages_wait_for_a_target_that_is_down(self) -> None:
        self.stands_still_during("target_down", self.target.down)

    def test_messages_wait_for_a_target_that_is_full(self) -> None:
        self.stands_still_during("target_full", self.target.full)

    def test_messages_wait_until_a_wrong_place_is_mended(self) -> None:
        self.stands_still_during("wrong_place", self.target.wrong)

    def test_a_slow_target_gets_all(self) -> None:
        with self.flow("target_slow") as (sink, _), self.target.slow(sink.place):
            sink.wait_for("success", 10 * TOPICS)

    def test_a_batch_whose_answer_is_lost_arrives(self) -> None:
        with self.flow("connection_cut") as (sink, _):
            for _round in range(3):
                self.target.cut(sink.place)
                sink.wait_for("success", TOPICS)

    def test_only_the_rejected_message_is_a_dead_letter(self) -> None:
        with self.flow("one_rejected") as (sink, publisher):
            self.rejects(sink, publisher, self.target.rejected_text(sink.place))

    def test_messages_wait_for_a_target_that_rejects_everything_for_a_while(self) -> None:
        self.loses_nothing_during("rejects_everything", self.target.rejecting)

    def test_a_record_that_always_fails_does_not_block_the_others(self) -> None:
        self.isolates("one_always_fails", self.target.failing)

    def test_other_topics_go_on_while_a_record_is_retried(self) -> None:
        """Some targets can only reject a record, or only fail it in another place."""
        self.lets_others_pass("others_pass", self.target.failing, is_owed=False)

    def test_a_killed_broker_goes_on_where_it_was(self) -> None:
        with self.flow("broker_killed") as (sink, publisher):
            # So that messages wait, and others are under way.
            with self.target.slow(sink.place):
                publisher.go_on()
                self.restart_broker(publisher, signal.SIGKILL)
            sink.wait_for("success", TOPICS)
            self.restart_broker(publisher, signal.SIGKILL)

    def test_the_broker_ends_while_the_target_is_silent(self) -> None:
        with self.flow("target_silent") as (sink, publisher), self.target.silent(sink.place):
            publisher.go_on()
            self.assertEqual(self.restart_broker(publisher, signal.SIGTERM), 0)

    @unittest.skipIf(os.environ.get("TROUPE_TEST_RAFT") == "0", "built without clusters")
    def test_other_nodes_go_on_for_a_killed_leader(self) -> None:
        with Cluster("node.reactors=1", http=True) as cluster:
            nodes = dict(zip("abc", cluster.nodes))
            operator = Operator(nodes["a"])
            with self.flow("leader_killed", operator=operator) as (sink, publisher):
                leaders = [x["leader"] for x in nodes["a"].ask("cluster", "status")["shards"]]
                victim = nodes.pop(max(nodes, key=leaders.count))
                operator.broker = nodes[min(nodes)]
                publisher.port = operator.broker.port
                with self.target.slow(sink.place):
                    publisher.go_on()
                    victim.end(signal.SIGKILL)

    @contextlib.contextmanager
    def one_branch_failing(self, place: str, operator: Operator) -> Iterator[Publisher]:
        """The even topics arrive before and after it is entered, and the odd ones at the end."""
        target = self.target

        def expect(branch: str) -> None:
            tally = Tally(publisher.texts,
                          {n for n in list(publisher.acknowledged) if "ab"[n % 2] == branch}, [])

            def is_complete() -> bool:
                tally.arrivals = target.arrived(f"{place}_{branch}")
                return not tally.missing()
            eventually(is_complete, lambda: f"branch {branch} lacks {len(tally.missing())} of "
                                            f"{len(tally.owed)}: {sink.state()}")
            self.assertEqual([], tally.violations(target.exactly_once, target.keeps_order))

        fields = target.fields + ", CASE payload.n mod 2 WHEN 0 THEN 'a' ELSE 'b' END AS branch"
        with self.sink(place, target.prepare_branches(place), None, operator, fields) as sink:
            with contextlib.ExitStack() as publishing:
                with target.without_branch_b(place):
                    publisher = publishing.enter_context(Publisher(operator.broker.port, place))
                    publisher.go_on(10)
                    expect("a")
                    sink.wait_for_trouble("parked")
                    yield publisher
                    publisher.go_on()
                    expect("a")
                publisher.go_on()
                expect("b")
                publisher.go_on()
            expect("a")
            expect("b")
            self.assertEqual([], sink.stored_dead_letters())
            eventually(lambda: not sink.trouble(), sink.state)

    def skip_without_destinations(self, *standard_types: str) -> None:
        if not self.target.has_destinations:
            self.skipTest("no placeholder can choose the place")
        if not IS_LONG and self.target.type not in standard_types:
            self.skipTest("a case of the tier long")

    def test_one_bad_destination_holds_up_only_itself_across_a_crash(self) -> None:
        self.skip_without_destinations("http")
        with self.one_branch_failing("branches", self.operator) as publisher:
            self.restart_broker(publisher, signal.SIGKILL)

    @unittest.skipIf(os.environ.get("TROUPE_TEST_RAFT") == "0", "built without clusters")
    def test_one_bad_destination_holds_up_only_itself_across_a_paused_leader(self) -> None:
        self.skip_without_destinations()
        with Cluster("node.reactors=1", SIXTEEN_SHARDS, http=True) as cluster:
            nodes = dict(zip("abc", cluster.nodes))
            operator = Operator(nodes["a"])
            with self.one_branch_failing("paused", operator) as publisher:
                def leaders() -> list[str]:
                    return [x["leader"] for x in nodes["a"].ask("cluster", "status")["shards"]]
                victim = eventually(lambda: [x for x in leaders() if x in ("b", "c")])[0]
                nodes[victim].process.send_signal(signal.SIGSTOP)
                try:
                    publisher.go_on(10)
                finally:
                    nodes[victim].process.send_signal(signal.SIGCONT)

    def test_hostile_text_stays_text(self) -> None:
        with self.flow("hostile_text") as (_, publisher):
            for text in self.target.hostile_texts:
                publisher.say(text)

    def test_all_arrives_through_tls(self) -> None:
        connector = self.target.tls_connector(self.target.tls.ca)
        with self.flow("through_tls", connector=connector) as (_, publisher):
            publisher.go_on()

    def test_a_certificate_of_another_authority_is_refused(self) -> None:
        other = TlsFiles(self.target.folder / "other")
        self.assertRegex(self.refusal_of(self.target.tls_connector(other.ca)), "(?i)certificate")

    def test_wrong_credentials_are_refused_and_not_shown(self) -> None:
        reason = self.refusal_of(self.target.refused_connector())
        if self.target.type in ("pgsql", "mysql", "rabbitmq", "kafka_producer", "iotdb",
                                "tdengine"):
            self.assertIn("account is not locked", reason)
        self.assertNotIn("s3cret", reason + self.operator.broker.log())

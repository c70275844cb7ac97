#!/usr/bin/env python3
"""The checkers of the soak test find planted faults, and the report shows them."""

import asyncio
import contextlib
import io
import json
import math
import pathlib
import signal
import tempfile
import time
import unittest
import xml.etree.ElementTree
from collections.abc import Callable
from unittest import mock

from tests.crash.history import payload_of
from tests.soak import report
from tests.soak.__main__ import parse
from tests.soak.clients import UNHOOKED, Backend
from tests.soak.faults import Faults
from tests.soak.generator import FAILURE_KEYS
from tests.soak.health import FAULTY, HEALTHY, REBALANCED, DriverClock
from tests.soak.journal import Journal
from tests.soak.office import plan_backend
from tests.soak.plan import INSTANCES, INSTANCES_MAX, USUAL_FAULTS, Plan, Schedule
from tests.soak.progress import HOOK_SERVER
from tests.soak.record import DEVICE, GROUP, RECEIPT, STREAM, TABLE, TOPIC, Record
from tests.soak.sampler import Sampler
from tests.soak.services import Service
from tests.soak.targets import RESTART_ADVICE, STALLED_S, Topic
from tests.soak.trends import (DISK, FILES, LATENCY, LOG, MEASURES, MEMORY, Measure, Sample,
                               find_trends, judge_log, judge_trends, p99)
from tests.support.packets import Message
from tests.support.session_client import SERVER_BUSY, USE_ANOTHER_SERVER

Curve = Callable[[int], float]  # of the second


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.journal = Journal()
        self.now = 100.0
        self.enterContext(mock.patch.object(self.journal, "now", self.tick))
        self.record = Record(Plan(), self.journal)
        self.readings = self.record.readings

    def tick(self) -> float:
        self.now += 0.001
        return self.now

    def expect(self, violations: dict[str, int]) -> None:
        self.assertEqual(violations, dict(self.journal.violations), self.journal.examples)

    def deliver(self, but: str = "") -> int:
        number = self.readings.send("atm", 0)
        self.readings.acknowledge(number)
        for where in self.readings.destinations.keys() - {but}:
            self.readings.arrive(where, number, "atm")
        return number


class Messages(Case):
    def test_a_message_that_has_arrived_everywhere_is_forgotten(self) -> None:
        for _ in range(1_000):
            self.deliver()
        self.readings.close()
        self.assertEqual("passed", self.journal.verdict)
        left = self.readings
        self.assertEqual((0, 0, 3), (len(left.open), len(left.excused_copies), len(left.latest)))

    def test_a_loss_is_found_at_each_destination(self) -> None:
        for where in (GROUP, STREAM, TABLE, TOPIC):
            self.deliver(but=where)
            self.deliver()
        self.assertEqual(4, self.readings.outstanding())
        self.assertIn(GROUP, self.readings.overdue(sent_before=1))
        self.assertEqual("", self.readings.overdue(sent_before=0))
        self.assertIn(STREAM, self.readings.overdue(sent_before=1, but=GROUP))
        self.readings.close()
        self.expect({"lost": 4})
        self.assertEqual({GROUP: 1, STREAM: 1, TABLE: 1, TOPIC: 1}, self.readings.lost)

    def test_a_message_without_an_acknowledgement_is_unanswered_and_not_lost(self) -> None:
        self.readings.send("atm", 0)
        self.readings.close()
        self.expect({"unanswered": 1})

    def test_a_late_duplicate_is_found_only_where_delivery_is_exactly_once(self) -> None:
        first = self.deliver()
        self.deliver()
        for where in (GROUP, STREAM, TABLE, TOPIC):
            self.readings.arrive(where, first, "atm")
        self.expect({"duplicated": 2})

    def test_a_resend_excuses_one_copy_of_that_message(self) -> None:
        resent, other = self.deliver(), self.deliver()
        self.readings.resend(resent)
        for where in (TABLE, TOPIC):
            self.readings.arrive(where, resent, "atm")
        self.expect({})
        for number in (resent, other):
            self.readings.arrive(TABLE, number, "atm")
        self.expect({"duplicated": 2})

    def test_an_overtaken_row_is_found_and_a_group_keeps_no_order(self) -> None:
        late = {x: self.deliver(but=x) for x in (GROUP, TABLE)}
        self.deliver()
        for where, number in late.items():
            self.readings.arrive(where, number, "atm")
        self.expect({"reordered": 1})

    def test_a_message_that_was_never_sent_or_is_for_another_device_is_found(self) -> None:
        number = self.deliver(but=TABLE)
        self.readings.arrive(TABLE, number + 1, "atm")
        self.readings.arrive(TABLE, number, "screen")
        self.expect({"foreign": 2})
        self.assertEqual(1, self.readings.outstanding())

    def test_a_receipt_before_its_command_and_a_repeated_qos_2_command_are_found(self) -> None:
        commands = self.record.commands
        number = commands.send("atm", 0)
        commands.arrive(RECEIPT, number, "atm")
        for may_repeat in (False, True, False):
            commands.arrive(DEVICE, number, "atm", may_repeat)
        self.expect({"premature": 1, "duplicated": 1})

    def test_a_run_without_messages_does_not_pass(self) -> None:
        self.readings.close()
        self.assertEqual("inconclusive", self.journal.verdict)


class Orders(Case):
    def play(self, swapped: str = "") -> None:
        """Each subscriber gets two messages at node a, and one gets them in the wrong order."""
        history = self.record.order.history
        for name, share, levels in (("auditor", "", "xy"), ("worker", "crew", "xx"),
                                    ("twin", "", "xx")):
            history.member(name, True)
            history.connecting(name, False, "a")
            history.connected(name, False)
            history.asks(name, f"{name}/+")
            history.granted(name, f"{name}/+", 1, share)
            messages = []
            for topic in (history.topic(f"{name}/{x}", "p", 1) for x in levels):
                history.accepted(topic.name, number := history.sent(topic.name))
                topic.publications[0].is_superseded = name == "twin"
                messages.append(Message(topic.name, payload_of("p", topic.name, number), 1,
                                        False, False))
            for message in messages[::-1] if name == swapped else messages:
                history.received(name, message)
        self.record.order.judge()

    def test_the_right_order_passes(self) -> None:
        self.play()
        self.assertEqual("passed", self.journal.verdict)

    def test_a_run_without_deliveries_does_not_pass(self) -> None:
        self.record.order.judge()
        self.assertEqual(3, len(self.journal.doubts))

    def test_a_swap_of_topics_is_found_even_on_a_faulty_node(self) -> None:
        self.record.order.history.fault("starve", ["a"])
        self.play("auditor")
        self.expect({"I13": 1})

    def test_a_swap_in_a_group_is_found_and_reported(self) -> None:
        self.play("worker")
        self.expect({"I14": 1})
        self.assertIn("| I14 | Deliveries to unchanged groups | 2 | 1 |",
                      report.render(self.record, "here"))

    def test_a_message_behind_one_of_its_connections_successor_is_found(self) -> None:
        self.play("twin")
        self.expect({"I15": 1})


class Waits(Case):
    def test_a_calm_period_allows_three_seconds_and_an_episode_ten(self) -> None:
        for self.record.progress.calm_since, limit in ((0, 3), (math.inf, 10)):
            self.journal.violations.clear()
            for seconds in (limit + 5, limit - 0.1, limit + 0.1):
                self.record.progress.waited("atm", "a", seconds)
            self.expect({"I16": 2})

    def test_a_fault_stops_only_the_clock_of_its_node_and_only_while_it_lasts(self) -> None:
        progress = self.record.progress
        progress.excuses.fault("kill", ["a"])
        self.now += 20
        progress.excuses.healed(["a"])
        progress.waited("atm", "a", 21)
        self.expect({})
        progress.waited("atm", "b", 21)
        self.now += 3
        progress.waited("atm", "a", 24)
        self.expect({"I16": 2})

    def test_a_broken_hook_server_excuses_only_hooked_devices_and_only_meanwhile(self) -> None:
        progress = self.record.progress
        progress.excuses.fault("broken hook server", [HOOK_SERVER])
        self.now += 20
        progress.excuses.healed([HOOK_SERVER])
        progress.waited("atm", "a", 21, is_hooked=True)
        self.expect({})
        progress.waited("screen", "a", 21)
        self.now += 3
        progress.waited("atm", "a", 24, is_hooked=True)
        self.expect({"I16": 2})

    def test_a_lag_of_the_driver_excuses_only_its_own_length(self) -> None:
        progress = self.record.progress
        progress.waited("atm", "a", 6, lag_s=4)
        progress.driver_lagged(4)
        progress.waited("atm", "a", 6)
        self.expect({})
        progress.waited("atm", "a", 8)
        self.expect({"I16": 1})


class Recorder(Service[int]):
    """Writes down each start, graceful stop, freeze and kill, with its slot."""

    def __init__(self) -> None:
        super().__init__(list(range(INSTANCES_MAX)))
        self.steps: list[str] = []

    async def start(self, slot: int) -> None:
        self.steps.append(f"+{slot}")

    async def stop(self, slot: int, is_graceful: bool) -> None:
        self.steps.append(f"{'-' if is_graceful else 'kill'}{slot}")

    def freeze(self, slot: int) -> None:
        self.steps.append(f"freeze{slot}")


class Services(Case):
    def receive(self, text: str, is_hung: bool = False) -> Backend:
        backend = Backend(mock.Mock(record=self.record), plan_backend("backend-1"))
        backend.is_hung = is_hung
        payload = json.dumps({"n": self.deliver(but=GROUP), "text": text}).encode()
        backend.on_message(Message("north/readings/atm", payload, 1, False, False))
        return backend

    def test_a_reading_that_only_a_hung_backend_has_received_is_lost(self) -> None:
        self.assertFalse(self.receive("atm").client.skips_next)
        self.assertTrue(self.receive("atm", is_hung=True).client.skips_next)
        self.readings.close()
        self.expect({"lost": 1})

    def test_a_reading_that_has_missed_the_hook_is_found(self) -> None:
        self.receive(UNHOOKED)
        self.expect({"hook": 1})

    def test_each_fault_does_what_its_name_says(self) -> None:
        self.enterContext(mock.patch("tests.soak.services.HANG_BEFORE_CRASH_S", 0))
        for action, steps in (("redeploy", "+3 -0 +4 -1 +5 -2"),
                              ("scale", "+3 +4 +5 -0 -1 -2 -3 -4 +0 +1"),
                              ("hang", "freeze0 kill0 +3"),
                              ("crash", "freeze0 freeze1 freeze2 kill0 kill1 kill2 +3 +4 +5")):
            service = Recorder()
            asyncio.run(service.resize(INSTANCES))
            asyncio.run(getattr(service, action)(0))
            self.assertEqual(steps, " ".join(service.steps[INSTANCES:]))


class Reactions(Case):
    def test_a_missing_and_a_lasting_alarm_of_a_full_disk_are_found(self) -> None:
        office, node = mock.AsyncMock(), mock.Mock()
        office.ask.return_value = [{"name": "node_disk_full:a"}]
        faults = Faults(mock.Mock(record=self.record), office, mock.Mock(), mock.Mock(), {})
        for node.name, is_raised, found in (("a", True, 0), ("b", True, 1), ("a", False, 2)):
            asyncio.run(faults.expect_disk_alarm(node, is_raised, -1))
            self.assertEqual(found, self.journal.violations["reaction"])

    def test_kafka_is_restarted_once_after_a_kill_and_only_if_the_action_asks(self) -> None:
        office, installation = mock.AsyncMock(), mock.MagicMock()
        topic = Topic(self.record, installation)
        topic.stopped_by = signal.SIGKILL
        self.readings.send("atm", time.monotonic() - STALLED_S - 1)
        for reason, starts in (("timed out", 0), (RESTART_ADVICE, 1), (RESTART_ADVICE, 1)):
            office.call.return_value = {"status_reason": reason}
            asyncio.run(topic.repair(office))
            self.assertEqual(starts, installation.kafka.nodes[0].start.call_count)


class Drops(Case):
    def test_a_fault_excuses_only_its_own_node_and_only_while_it_lasts(self) -> None:
        health = self.record.health
        health.faulty.add("a")
        health.dropped("a", "atm", None)
        health.dropped("b", "atm", USE_ANOTHER_SERVER)
        health.faulty.clear()
        health.dropped("a", "atm", None)
        self.expect({"dropped": 2})
        self.assertEqual({("a", FAULTY): 1, ("a", HEALTHY): 1, ("b", HEALTHY): 1}, health.drops)

    def test_a_rebalance_excuses_only_the_clients_that_it_has_moved(self) -> None:
        health = self.record.health
        health.begin_rebalance()
        for reason in (USE_ANOTHER_SERVER, None, None, SERVER_BUSY):
            health.dropped("a", "atm", reason)
        health.dropped("b", "atm", None)
        health.end_rebalance({"a": 2, "b": 0})
        self.expect({"dropped": 3})
        self.assertEqual({("a", REBALANCED): 2, ("a", HEALTHY): 2, ("b", HEALTHY): 1},
                         +health.drops)

    def test_a_drop_after_a_stall_of_the_driver_neither_fails_nor_passes(self) -> None:
        clock = DriverClock(0)
        clock.tick(2, 0.02)
        self.assertFalse(clock.has_stalled(3))
        self.assertTrue(clock.has_stalled(20))
        clock.tick(20, 0.02)
        self.record.health.dropped("a", "atm", None, clock.has_stalled(21))
        self.assertEqual("inconclusive", self.journal.verdict)
        for now in range(21, 60):
            clock.tick(now, 1)
        self.assertFalse(clock.has_stalled(60))


def two_hours(measure: Measure, curve: Curve) -> list[Sample]:
    """The other measures are constant."""
    return [Sample(at, True, {x: {"a": curve(at) if x == measure else 100.0} for x in MEASURES})
            for at in range(10, 7_201, 10)]


class Trends(Case):
    def verdict(self, samples: list[Sample], *restarted: str) -> str:
        journal = Journal()
        judge_trends(find_trends(samples, 7_200, restarted), journal)
        judge_log(samples, journal)
        return journal.verdict

    def test_a_steady_rise_of_each_measure_is_found(self) -> None:
        for measure, start, per_hour in ((MEMORY, 400, 150), (FILES, 150, 100), (DISK, 600, 400),
                                         (LATENCY, 20, 100)):
            with self.subTest(measure.key):
                self.assertEqual("failed", self.verdict(
                    two_hours(measure, lambda at: start + per_hour * at / 3_600)))

    def test_a_warm_up_and_compactions_are_flat(self) -> None:
        self.assertEqual("passed", self.verdict(
            two_hours(DISK, lambda at: min(at, 3_000) / 5 + at % 700 / 4)))

    def test_a_log_above_its_ceiling_is_found(self) -> None:
        self.assertEqual("passed", self.verdict(two_hours(LOG, lambda at: 400 + at % 2_400 / 3)))
        self.assertEqual("failed", self.verdict(two_hours(LOG, lambda at: 200 + at / 2)))

    def test_a_restarted_node_proves_nothing_about_memory(self) -> None:
        self.assertEqual("inconclusive", self.verdict(two_hours(MEMORY, lambda _: 400), "a"))

    def test_too_few_samples_do_not_pass(self) -> None:
        self.assertEqual("inconclusive", self.verdict(two_hours(MEMORY, lambda _: 400)[::100]))

    def measure_latency(self, p99_us: Curve, lost: int = 0) -> None:
        """The generator reports these figures in a calm period every five minutes."""
        loads = self.enterContext(mock.patch("tests.soak.generator.overload_troubles",
                                             mock.AsyncMock(generator_at=mock.MagicMock())))
        self.record.samples = two_hours(LATENCY, lambda _: 0)
        for x in self.record.samples:
            x.values[LATENCY].clear()
        sampler = Sampler(mock.Mock(record=self.record), mock.MagicMock())
        for at in range(0, 7_200, 300):
            sampler.began = time.monotonic() - at
            loads.result_of.return_value = {
                **dict.fromkeys(FAILURE_KEYS, 0), "lost": lost, "ok": not lost,
                "puback_latency_us": {"count": 1_000, "p99": 9_000},
                "latency_us": {"count": 1_000, "p99": p99_us(at)}}
            asyncio.run(sampler.sample_latency())
        judge_trends(find_trends(self.record.samples, 7_200, ()), self.journal)

    def test_the_generators_latency_passes_within_its_limit(self) -> None:
        self.measure_latency(lambda at: 39_000 if at >= 5_400 else 10_000)
        self.assertEqual("passed", self.journal.verdict)

    def test_the_generators_latency_fails_beyond_its_limit(self) -> None:
        self.measure_latency(lambda at: 41_000 if at >= 5_400 else 10_000)
        self.expect({"not flat": 1})
        self.assertIn("(to the consumer) went from 10 to 41", self.journal.examples[0])

    def test_a_loss_of_the_generator_fails(self) -> None:
        self.measure_latency(lambda _: 10_000, lost=1)
        self.assertEqual(["paced load"], list(self.journal.violations))

    def test_p99_is_the_value_below_the_worst_hundredth(self) -> None:
        self.assertEqual((198, 7), (p99([float(x) for x in range(200, 0, -1)]), p99([7])))


class Rounds(unittest.TestCase):
    def test_a_round_has_each_fault_once_and_spares_what_is_measured(self) -> None:
        for seed in range(20):
            schedule = Schedule(Plan(seed=seed), ["a", "b", "c"], "d")
            for elapsed_s, spared in ((0, {schedule.spared}), (1_800, {schedule.spared, "d"})):
                episodes = schedule.next_round(elapsed_s)
                self.assertCountEqual(
                    [x for x in USUAL_FAULTS if x != "full_disk" or elapsed_s == 0],
                    [fault for x in episodes for fault
                     in (x.node_fault, x.side_fault, *x.service_faults) if fault])
                self.assertNotIn(("full_disk", "d"), [(x.node_fault, x.node) for x in episodes])
                self.assertEqual(set("abcd") - spared, {x.node for x in episodes if x.node})

    def test_only_the_chosen_faults_happen(self) -> None:
        episode, = Schedule(Plan(faults=("backup",)), ["a", "b", "c"], "d").next_round(0)
        self.assertEqual(("", "backup", ()),
                         (episode.node_fault, episode.side_fault, episode.service_faults))

    def test_a_run_goes_on_after_its_only_fault(self) -> None:
        schedule = Schedule(Plan(faults=("full_disk",)), ["a", "b", "c"], "d")
        self.assertEqual(["full_disk", ""], [schedule.next_round(x)[0].node_fault for x in (0, 90)])


class Report(Case):
    def setUp(self) -> None:
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_it_shows_a_loss_and_draws_each_measure(self) -> None:
        self.deliver(but=TOPIC)
        self.readings.close()
        self.record.samples = two_hours(MEMORY, lambda at: at / 10)
        self.record.trends = find_trends(self.record.samples, 7_200, ())
        self.record.episodes = [(40, 70)]
        self.record.load_s = 3_670
        page = report.write(self.record, "here", self.folder).read_text()
        for text in ("# Soak test: 61 minutes with 10,000 devices\n", "**failed**",
                     "| Readings | 1 | Kafka topic | 0 | 0 | 1 |",
                     "| Resident memory, MB | a | 450 | 630 | 45 | rising |"):
            self.assertIn(text, page)
        for measure in MEASURES:
            self.assertIn(f"]({report.chart_name(measure)})", page)
            drawing = xml.etree.ElementTree.parse(self.folder / report.chart_name(measure))
            self.assertEqual({720}, {len(x.attrib["points"].split())
                                     for x in drawing.findall("{*}polyline")})

    def test_an_interrupted_run_claims_nothing_and_blames_nobody(self) -> None:
        self.journal.is_interrupted = True
        self.record.health.dropped("a", "atm", None)
        page = report.write(self.record, "here", self.folder).read_text()
        self.assertIn("**interrupted**", page)
        self.assertIn("| not judged |", page)

    def test_wrong_arguments_and_a_disk_in_memory_are_refused(self) -> None:
        self.enterContext(mock.patch("subprocess.check_output", return_value="tmpfs\n"))
        for words, said in ((["0"], "not a number of minutes"), (["nan"], "not a number"),
                            (["--fault", "fire"], "'fire'"), (["--devices", "36"], "at least 37"),
                            (["--output", str(self.folder)], "exists already"),
                            (["--scratch", str(self.folder)], "needs a real disk")):
            with contextlib.redirect_stderr(io.StringIO()) as errors, self.assertRaises(SystemExit):
                parse(words)
            self.assertIn(said, errors.getvalue())


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""The checks of the crash test find what they are there to find, and its
clients keep to the standard."""

import asyncio
import random
import socket
import struct
import unittest
import unittest.mock
from time import sleep

from tests.crash import checker, steady
from tests.crash.checker import Checker, describe_wait
from tests.crash.history import FROZEN_CLOCK, LATE, THIN_LINE, History, WillSet, matches, payload_of
from tests.crash.roles import Subscriber, Wills
from tests.crash.world import World
from tests.support.packets import PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, Message, packet, string
from tests.support.session_client import Client, Observer


class Recorded(History):
    """A history on a clock of its own: each event takes a millisecond."""

    def __init__(self) -> None:
        self.time = 0.0
        super().__init__(seed=1, clock=self.tick)
        self.topic("t/1", "p", 1)
        self.topic("t/2", "p", 2)

    def tick(self) -> float:
        self.time += 0.001
        return self.time

    def connect(self, name: str, present: bool = False,
                clean_start: bool = False, durable: bool = True,
                address: str = "a") -> None:
        self.member(name, durable)
        self.connecting(name, clean_start, address)
        self.connected(name, present)

    def move(self, name: str, address: str, how: str = "lost") -> None:
        self.closed(name, how)
        self.connect(name, present=True, address=address)

    def subscriber(self, name: str, topic_filter: str, qos: int,
                   share: str = "", durable: bool = True) -> None:
        self.connect(name, durable=durable)
        self.asks(name, topic_filter)
        self.granted(name, topic_filter, qos, share)

    def publish(self, topic: str, count: int = 1,
                accepted: bool = True) -> None:
        for _ in range(count):
            number = self.sent(topic)
            if accepted:
                self.accepted(topic, number)

    def deliver(self, name: str, topic: str, *numbers: int, qos: int = 1,
                dup: bool = False, retain: bool = False) -> None:
        for x in numbers:
            self.received(name, Message(topic, payload_of("p", topic, x), qos,
                                        dup, retain))

    def crash(self, *names: str) -> None:
        self.fault("kill")
        for x in names:
            self.closed(x, "killed")
        self.healed()


class HistoryTest(unittest.TestCase):
    def setUp(self) -> None:
        self.history = Recorded()

    def found(self, *kinds: str) -> dict[str, int]:
        return {k: len(v)
                for k, v in Checker(self.history).check(kinds).items()}

    def test_nothing_is_found_where_nothing_is_wrong(self) -> None:
        h = self.history
        h.subscriber("s", "t/#", 2)
        for topic in ("t/1", "t/1", "t/2", "t/1", "t/2"):
            h.publish(topic)
        h.deliver("s", "t/1", 1, 2)
        h.deliver("s", "t/2", 1, qos=2)
        h.crash("s")
        h.connect("s", present=True)
        h.deliver("s", "t/1", 1, 2, 3, dup=True)  # QoS 1 may come again
        h.deliver("s", "t/2", 2, qos=2)
        self.assertEqual({}, self.found())
        self.assertEqual("", h.report())

    def test_a_lost_message_is_found(self) -> None:
        h = self.history
        h.subscriber("s", "t/+", 1)
        h.publish("t/1", 3)
        h.deliver("s", "t/1", 1, 3)
        self.assertEqual({"I1": 1}, self.found())
        self.assertIn("s: t/1 number 2 of p", h.report())
        self.assertIn("TROUPE_TEST_SEED=1", h.report())

    def test_what_was_not_acknowledged_may_be_lost(self) -> None:
        h = self.history
        h.subscriber("s", "t/1", 1)
        h.publish("t/1", accepted=False)
        self.assertEqual({}, self.found())

    def test_what_was_sent_before_the_suback_may_be_missed(self) -> None:
        h = self.history
        h.publish("t/1")
        h.subscriber("s", "t/1", 1)
        self.assertEqual({}, self.found())

    def test_a_gap_after_a_message_from_before_the_suback_is_found(self) -> None:
        for durable, invariant in ((True, "I1"), (False, "I6")):
            for numbers, expected in (((1, 3), {invariant: 1}), ((2, 3), {}), ((3,), {})):
                h = self.history = Recorded()
                h.connect("s", durable=durable)
                h.asks("s", "t/1")
                h.publish("t/1", 2)
                h.granted("s", "t/1", 1)
                h.publish("t/1")
                h.deliver("s", "t/1", *numbers)
                self.assertEqual(expected, self.found())

    def test_what_an_unsubscription_follows_may_be_missed(self) -> None:
        h = self.history
        h.subscriber("s", "t/1", 1)
        h.publish("t/1")
        h.withdraws("s", "t/1")
        self.assertEqual({}, self.found())

    def test_a_duplicate_of_qos_2_is_found_also_after_a_reconnect(self) -> None:
        h = self.history
        h.subscriber("s", "t/2", 2)
        h.publish("t/2")
        h.deliver("s", "t/2", 1, qos=2)
        h.crash("s")
        h.connect("s", present=True)
        h.deliver("s", "t/2", 1, qos=2)
        self.assertEqual({"I2": 1}, self.found())

    def test_a_duplicate_of_qos_1_without_a_reason_is_found(self) -> None:
        h = self.history
        h.subscriber("s", "t/1", 1)
        h.publish("t/1")
        h.deliver("s", "t/1", 1, 1)
        self.assertEqual({"I2": 1}, self.found())

    def test_a_publication_that_was_sent_again_may_come_again(self) -> None:
        h = self.history
        h.subscriber("s", "t/1", 1)
        h.publish("t/1")
        h.resent("t/1", 1)
        h.deliver("s", "t/1", 1, 1)
        self.assertEqual({}, self.found())

    def swap_two_topics(self, fault: str = "", at: str = "", is_offline: bool = False,
                        is_pipelined: bool = False, sharded_since: float = 0) -> dict[str, int]:
        h = self.history = Recorded()
        h.is_cluster, h.sharded_since = True, sharded_since
        h.subscriber("s", "t/+", 1)
        if fault:
            h.fault(fault, at)
        if is_offline:
            h.closed("s", "disconnected")
        h.publish("t/1", accepted=not is_pipelined)
        h.publish("t/2")
        if is_offline:
            h.connect("s", present=True)
        h.deliver("s", "t/2", 1)
        h.deliver("s", "t/1", 1)
        return self.found()

    def test_an_acknowledged_message_behind_another_topic_is_found(self) -> None:
        self.assertEqual({"I13": 1}, self.swap_two_topics())
        self.assertEqual({}, self.swap_two_topics(is_pipelined=True))

    def test_a_late_node_excuses_only_the_order_of_its_own_live_messages(self) -> None:
        self.assertEqual({}, self.swap_two_topics("stop", "a"))
        self.assertEqual({"I13": 1}, self.swap_two_topics("stop", "b"))
        self.assertEqual({"I13": 1}, self.swap_two_topics("stop", "a", is_offline=True))
        self.assertEqual({}, self.swap_two_topics(FROZEN_CLOCK, "b", is_offline=True))

    def test_one_shard_has_no_excuse(self) -> None:
        for fault in ("stop", FROZEN_CLOCK):
            self.assertEqual({"I13": 1}, self.swap_two_topics(fault, "a", sharded_since=3600))

    def test_a_group_keeps_the_order_while_its_members_stay(self) -> None:
        for one_leaves in (False, True):
            h = self.history = Recorded()
            for name in "mn":
                h.subscriber(name, "t/1", 1, "crew")
            h.publish("t/1", 2)
            h.deliver("m", "t/1", 2)
            if one_leaves:
                h.closed("n", "died")
            h.deliver("m", "t/1", 1)
            self.assertEqual({} if one_leaves else {"I14": 1}, self.found())

    def reverse_in_a_group(self, addresses: str) -> None:
        """The first member gets 100 messages in reverse order, seconds after they were sent."""
        h = self.history = Recorded()
        h.is_cluster = True
        for i, address in enumerate(addresses):
            h.connect(f"m{i}", address=address)
            h.asks(f"m{i}", "t/1")
            h.granted(f"m{i}", "t/1", 1, "crew")
        h.time = 10
        h.publish("t/1", 100)
        h.time = 12
        h.deliver("m0", "t/1", *range(100, 0, -1))
        h.time = 20

    def test_only_a_recall_from_another_member_excuses_100_reversed_messages(self) -> None:
        for addresses, after_recall in (("a", {"I14": 99}), ("aa", {})):
            self.reverse_in_a_group(addresses)
            self.assertEqual({"I14": 99}, self.found())
            self.history.violations.clear()
            self.history.recalls.note("a", 13, 13, 1000)
            self.assertEqual(after_recall, self.found())

    def test_each_recall_excuses_one_message_that_was_on_its_way(self) -> None:
        for node, readings, late in (("b", (), 99),
                                     ("b", ((13, 99),), 0),
                                     ("b", ((11, 30), (13, 40)), 59),
                                     ("b", ((9, 500), (13, 40)), 59),  # after a restart
                                     ("b", ((9, 99), (13, 99)), 99),
                                     ("b", ((13, 0), (15, 99)), 99),
                                     ("c", ((13, 99),), 99)):
            self.reverse_in_a_group("ab")
            for time, count in readings:
                self.history.recalls.note(node, time, time, count)
            self.assertEqual(late, self.found().get("I14", 0), (node, readings))

    def test_a_kill_excuses_only_what_its_node_could_not_report(self) -> None:
        for was_read in (False, True):
            self.reverse_in_a_group("ab")
            if was_read:
                self.history.recalls.note("b", 13, 13, 0)
            self.history.fault("kill", "b")
            self.assertEqual({"I14": 99} if was_read else {}, self.found())

    def test_a_member_leaves_with_its_disconnect_packet(self) -> None:
        h = self.history
        for name in "mn":
            h.subscriber(name, "t/1", 1, "crew")
        h.publish("t/1", 2)
        h.says_goodbye("n")
        h.deliver("m", "t/1", 2)
        h.deliver("m", "t/1", 1)
        h.time += 1
        h.closed("n", "disconnected")
        self.assertEqual({}, self.found())

    def test_a_late_message_of_a_superseded_connection_is_found(self) -> None:
        h = self.history
        h.subscriber("s", "t/1", 1)
        h.publish("t/1", 2, accepted=False)
        h.topics["t/1"].publications[0].is_superseded = True
        h.deliver("s", "t/1", 2, 1)
        self.assertEqual({"I15": 1}, self.found())

    def test_a_thin_line_may_hold_up_only_its_own_clients(self) -> None:
        h = self.history
        h.fault(THIN_LINE, "d")
        h.time += 5
        for address in "ad":
            h.connect(f"till-{address}", address=address)
            h.waited(f"till-{address}", "PUBLISH", 4)
        self.assertEqual({"I16": 1}, self.found())
        self.assertIn("till-a", h.report())

    def test_a_wrong_order_is_found(self) -> None:
        h = self.history
        h.subscriber("s", "t/1", 1)
        h.publish("t/1", 3)
        h.deliver("s", "t/1", 1, 3, 2)
        self.assertEqual({"I3": 1}, self.found())

    def test_what_is_sent_again_may_be_new_to_a_late_subscriber(self) -> None:
        for late, wanted in ((True, {}), (False, {"I3": 1})):
            self.history = h = Recorded()
            if not late:
                h.subscriber("s", "t/1", 1)
            h.publish("t/1", accepted=False)
            if late:  # an earlier session does not count
                h.subscriber("s", "t/1", 1, durable=False)
                h.closed("s", "lost")
            h.time += 1
            h.topics["t/1"].publications[0].sent = h.now()
            if late:
                h.subscriber("s", "t/1", 1, durable=False)
            h.publish("t/1")
            h.deliver("s", "t/1", 2)
            h.resent("t/1", 1)
            h.deliver("s", "t/1", 1)
            self.assertEqual(wanted, self.found())

    def test_a_wrong_session_present_is_found(self) -> None:
        h = self.history
        h.subscriber("s", "t/1", 1)
        h.crash("s")
        h.connect("s", present=False)
        self.assertEqual({"session": 1}, self.found())
        h.connect("s", present=True, clean_start=True)
        self.assertEqual({"session": 2}, self.found())

    def test_what_was_never_sent_or_asked_for_is_found(self) -> None:
        h = self.history
        h.subscriber("s", "t/1", 1)
        h.publish("t/2")
        h.deliver("s", "t/1", 7)
        h.deliver("s", "t/2", 1)
        h.received("s", Message("t/1", b"00000000 p t/1 1 ", 1, False, False))
        self.assertEqual({"payload": 2, "I6": 1}, self.found())

    def test_a_message_that_no_member_of_a_group_got_is_found(self) -> None:
        h = self.history
        h.subscriber("a", "t/1", 1, share="g")
        h.subscriber("b", "t/1", 1, share="g")
        h.publish("t/1", 3)
        h.deliver("a", "t/1", 1, 2)
        h.deliver("b", "t/1", 2)  # QoS 1: allowed
        self.assertEqual({"I9": 1}, self.found())

    def test_a_qos_2_message_for_two_members_is_found(self) -> None:
        h = self.history
        h.subscriber("a", "t/2", 2, share="g")
        h.subscriber("b", "t/2", 2, share="g")
        h.publish("t/2")
        h.deliver("a", "t/2", 1, qos=2)
        h.deliver("b", "t/2", 1, qos=2)
        self.assertEqual({"I9": 1}, self.found())

    def test_an_old_retained_message_is_found(self) -> None:
        h = self.history
        h.publish("t/1", 3)
        h.retained_read("r", "t/1", h.now(), [3], True)
        h.retained_read("r", "t/1", h.now(), [], False)  # it was cut off
        self.assertEqual({}, self.found())
        h.retained_read("r", "t/1", h.now(), [2], True)
        h.retained_read("r", "t/1", h.now(), [], True)
        self.assertEqual({"I8": 2}, self.found())

    def will(self, delay: int = 0, goodbye: bool = False,
             back: float | None = None) -> Recorded:
        h = self.history
        x: WillSet = h.will_set("w", 1, delay, "a")
        x.certain = True
        h.time += 5
        if goodbye:
            x.goodbye = h.now()
        x.ended = h.now()
        if back is not None:
            x.back = x.back_for_sure = h.now() + back
        return h

    def test_a_will_that_did_not_come_is_found(self) -> None:
        self.will().time += 10
        self.assertEqual({"I7": 1}, self.found())

    def test_a_later_fault_does_not_excuse_a_will(self) -> None:
        for pause, wanted in ((1, {}), (2 * LATE, {"I7": 1})):
            self.history = Recorded()
            h = self.will(delay=1)
            h.time += pause
            h.fault("kill")
            h.time += 1
            h.healed()
            h.time += LATE
            self.assertEqual(wanted, self.found())

    def test_a_will_that_came_is_well(self) -> None:
        self.will(delay=1).will_came("w", 1)
        self.history.time += 10
        self.assertEqual({}, self.found())

    def test_a_will_that_came_twice_is_found(self) -> None:
        self.will().will_came("w", 1)
        self.history.will_came("w", 1)
        self.assertEqual({"I7": 1}, self.found())

    def test_a_will_after_a_goodbye_is_found(self) -> None:
        self.will(goodbye=True).will_came("w", 1)
        self.assertEqual({"I7": 1}, self.found())

    def test_no_fault_of_another_node_excuses_it(self) -> None:
        self.history.fault("link reset", ["b"])
        self.will(goodbye=True, back=0.1).will_came("w", 1)
        self.assertEqual({"I7": 1}, self.found())

    def test_a_pause_of_its_node_excuses_it_only_beyond_the_timeout(self) -> None:
        for seconds, wanted in ((1, {"I7": 1}), (checker.OWNER_TIMEOUT, {})):
            self.history = h = Recorded()
            h.fault("stop", ["a"], mild=True)
            self.will(goodbye=True, back=0.1).time += seconds
            h.will_came("w", 1)
            self.assertEqual(wanted, self.found())

    def test_a_will_of_a_client_that_was_back_is_found(self) -> None:
        self.will(delay=2, back=0.1).will_came("w", 1)
        self.assertEqual({"I7": 1}, self.found())

    def test_a_will_is_due_from_the_failure_of_its_own_node(self) -> None:
        early = {"I7": 1}
        for node, mild, delay, wanted in (("a", False, 2, {}), ("a", False, 9, early),
                                          ("a", True, 2, early), ("b", False, 2, early)):
            self.history = Recorded()
            self.history.fault("stop", [node], mild=mild)
            self.will(delay=delay, back=0.1).will_came("w", 1)
            self.assertEqual(wanted, self.found())

    def test_a_live_client_that_misses_a_message_is_found(self) -> None:
        h = self.history
        h.subscriber("s", "t/1", 1, durable=False)
        h.publish("t/1")
        h.time += 10
        self.assertEqual({"I6": 1}, self.found())

    def test_a_fault_elsewhere_delays_a_message_and_loses_none(self) -> None:
        for pause, wanted in ((LATE / 2, {}), (2 * LATE, {"I6": 1})):
            self.history = h = Recorded()
            h.connect("p", address="a")
            h.subscriber("s", "t/1", 1, durable=False)
            h.publish("t/1")
            h.time += 1
            h.fault("kill", ["b"])
            h.time += 10
            h.healed(["b"])
            h.time += pause
            h.closed("s", "disconnected")
            self.assertEqual(wanted, self.found())

    def test_the_death_of_the_acknowledging_node_excuses_no_loss_elsewhere(self) -> None:
        h = self.history
        h.connect("p", address="b")
        h.subscriber("s", "t/1", 1, durable=False)
        h.publish("t/1")
        h.fault("kill", ["b"])
        h.healed(["b"])
        h.time += 2 * LATE
        self.assertEqual({"I6": 1}, self.found())

    def steady_stream(self, *delivered: int) -> Recorded:
        h = Recorded()
        h.connect("p", address="b")
        h.subscriber("steady-subscriber", "steady/#", 2, durable=False)
        for qos in (1, 2):
            h.topic(f"steady/{qos}", "p", qos)
            h.publish(f"steady/{qos}", 2)
            h.deliver("steady-subscriber", f"steady/{qos}", *delivered, qos=qos)
        return h

    def test_a_steady_client_has_to_stay_connected_and_to_get_the_last_message(self) -> None:
        for delivered, how, violations in (((1, 2), "disconnected", 0), ((1,), "disconnected", 2),
                                           ((1, 2), "lost", 1)):
            h = self.steady_stream(*delivered)
            h.fault("kill")
            h.closed("steady-subscriber", how)
            steady.check_uninterrupted(h)
            self.assertEqual(violations, len(h.violations["steady"]))

    def test_a_late_delivery_is_a_pause_unless_its_node_is_left_out(self) -> None:
        h = self.steady_stream(1)
        h.time += 5
        h.deliver("steady-subscriber", "steady/1", 2)
        self.assertAlmostEqual(5, max(steady.waits(h, 0, 1)), 1)
        self.assertAlmostEqual(0, max(steady.waits(h, 0, 1, without="a")), 1)

    def test_no_fault_excuses_a_gap_at_a_live_client(self) -> None:
        h = self.history
        h.subscriber("s", "t/1", 1, durable=False)
        h.fault("cut")
        h.publish("t/1", 4)
        h.deliver("s", "t/1", 1, 3)
        self.assertEqual({"I6": 1}, self.found())

    def test_a_rollback_excuses_only_what_came_after_its_cut(self) -> None:
        for delivered, wanted in (((1, 2), {}), ((1, 2, 3), {}), ((1,), {"I1": 1}),
                                  ((1, 2, 3, 3), {"I2": 1}), ((2, 1), {"I3": 1})):
            self.history = h = Recorded()
            h.subscriber("s", "t/2", 2)
            h.publish("t/2", 2)
            cut = h.now()
            h.publish("t/2", 2)
            h.roll_back(lambda _, p: p.accepted < cut, cut)
            h.deliver("s", "t/2", *delivered, qos=2)
            self.assertEqual(wanted, self.found())

    def test_a_rollback_keeps_the_subscriptions_before_its_cut(self) -> None:
        h = self.history
        h.subscriber("early", "t/1", 1)
        cut = h.now()
        h.subscriber("late", "t/1", 1)
        h.roll_back(lambda _, p: True, cut)
        h.publish("t/1")
        self.assertEqual({"I1": 1}, self.found())
        self.assertIn("early", h.violations["I1"][0])

    def test_what_went_wrong_is_counted(self) -> None:
        h = self.history
        h.subscriber("s", "t/+", 2)
        h.publish("t/1", 3)
        h.publish("t/2", 1)
        h.deliver("s", "t/1", 3, 1)
        h.deliver("s", "t/2", 1, 1, qos=2)
        self.found()
        self.assertEqual({"lost": 1, "doubled at QoS 2": 1, "out of order": 1},
                         dict(h.wrong))

    def test_an_undrained_run_fails_and_calls_only_gaps_lost(self) -> None:
        for delivered, wanted, wrong in (((1,), {"undrained": 1}, (0, 5)),
                                         ((2,), {"undrained": 1, "I1": 1}, (1, 4))):
            self.history = h = Recorded()
            h.subscriber("s", "t/1", 1)
            h.subscriber("member", "t/1", 1, share="g")
            h.publish("t/1", 3)
            h.deliver("s", "t/1", *delivered)
            self.will().time += 10
            h.undrained = "a node does not start"
            self.assertEqual(wanted, self.found())
            self.assertEqual(wrong, (h.wrong[checker.LOST], h.wrong[checker.OVERDUE]))

    def test_qos_0_may_be_lost_but_not_repeated_or_reordered(self) -> None:
        for qos in (0, 1, 2):
            for after_resume, wanted in ((4, {}), (2, {"I2": 1}), (1, {"I3": 1})):
                self.history = h = Recorded()
                h.topic("tick", "p", qos)
                h.subscriber("s", "tick", 0)
                h.publish("tick", 5, accepted=qos > 0)
                h.deliver("s", "tick", 2, qos=0)
                h.move("s", "b")
                h.deliver("s", "tick", after_resume, qos=0)
                self.assertEqual(wanted, self.found("deliveries of QoS 0"))

    def test_only_faults_of_its_own_node_stop_the_clock_of_a_request(self) -> None:
        for address, afterwards, wanted in (("a", 29, {}), ("a", 31, {"I12": 1}),
                                            ("b", 0, {"I12": 1})):
            self.history = h = Recorded()
            h.connect("s")
            h.fault("stop", [address])
            h.fault("cut", [address])  # The time of overlapping faults counts once.
            h.time += 40
            h.healed([address])
            h.time += afterwards
            h.waited("s", "SUBSCRIBE", 40 + afterwards)
            self.assertEqual(wanted, self.found("requests"))

    def test_a_healthy_node_neither_disconnects_nor_refuses(self) -> None:
        both = {"disconnected": 1, "refused": 1}
        for address, afterwards, wanted in (("a", 0, {}), ("a", 3, both), ("b", 0, both)):
            self.history = h = Recorded()
            h.connect("s")
            h.fault("cut", [address])
            h.healed([address])
            h.time += afterwards
            h.rejected("s", "DISCONNECT 0x89")
            h.closed("s", "lost")
            h.rejected("s", "CONNACK 0x88")
            self.assertEqual(wanted, self.found())

    def test_an_unanswered_connect_explains_one_refusal(self) -> None:
        h = self.history
        h.connect("s")
        h.closed("s", "disconnected")
        h.connecting("s", False, "b")
        for _ in range(3):
            h.connecting("s", False, "a")
            h.not_admitted("s", "CONNACK 0x89", is_busy=True)
        self.assertEqual({"refused": 2}, self.found())

    def test_an_unanswered_connect_explains_no_refusal_by_the_same_node(self) -> None:
        h = self.history
        h.connect("s")
        h.closed("s", "disconnected")
        for _ in range(2):
            h.connecting("s", False, "a")
        h.not_admitted("s", "CONNACK 0x89", is_busy=True)
        self.assertEqual({"refused": 1}, self.found())

    def test_a_mild_fault_ends_only_transient_subscribers_above_qos_0(self) -> None:
        h = self.history
        h.subscriber("transient", "t/1", 1, durable=False)
        h.subscriber("qos0", "t/1", 0, durable=False)
        h.subscriber("durable", "t/1", 1)
        h.connect("idle", durable=False)
        h.fault("stop", ["a"], mild=True)
        for name in h.members:
            h.rejected(name, "DISCONNECT 0x89")
        self.assertEqual({"disconnected": 3}, self.found())
        self.assertNotIn("transient", h.report())

    # ---- several addresses --------------------------------------------------

    def test_nothing_is_wrong_with_one_broker_at_two_addresses(self) -> None:
        h = self.history
        h.connect("p", address="b")
        h.subscriber("s", "t/#", 2)
        for topic in ("t/1", "t/1", "t/2", "t/1", "t/2"):
            h.publish(topic)
        h.deliver("s", "t/1", 1, 2)
        h.deliver("s", "t/2", 1, qos=2)
        h.move("s", "b", "taken over")
        h.answered("s", 1)  # in that moment
        h.deliver("s", "t/1", 2, 3, dup=True)
        h.deliver("s", "t/2", 2, qos=2)
        h.connect("r", durable=False)
        h.retained_read("r", "t/1", h.now(), [3], True)
        kinds = ("publishes of QoS 1", "publishes of QoS 2", "takeovers",
                 "deliveries of QoS 1", "deliveries of QoS 2",
                 *checker.KINDS_ELSEWHERE)
        self.assertEqual({}, self.found(*kinds))
        self.assertEqual([3, 2, 1, 4, 2, 1, 1, 1, 1],
                         [h.judged[x] for x in kinds])

    def test_a_message_that_a_change_of_address_lost_is_found(self) -> None:
        h = self.history
        h.subscriber("s", "t/1", 1)
        h.publish("t/1", 3)
        h.deliver("s", "t/1", 1)
        h.move("s", "b")
        h.deliver("s", "t/1", 3)
        self.assertEqual({"I1": 1}, self.found())
        self.assertIn("in connection 2 at b", h.report())

    def test_a_duplicate_of_qos_2_at_another_address_is_found(self) -> None:
        h = self.history
        h.subscriber("s", "t/2", 2)
        h.publish("t/2")
        h.deliver("s", "t/2", 1, qos=2)
        h.move("s", "b")
        h.deliver("s", "t/2", 1, qos=2, dup=True)
        self.assertEqual({"I2": 1}, self.found())

    def test_a_wrong_order_after_a_change_of_address_is_found(self) -> None:
        h = self.history
        h.subscriber("s", "t/1", 1)
        h.publish("t/1", 3)
        h.deliver("s", "t/1", 1, 3)
        h.move("s", "b")
        h.deliver("s", "t/1", 2, 3)
        self.assertEqual({"I3": 1}, self.found())

    def test_an_old_retained_message_at_another_address_is_found(self) -> None:
        h = self.history
        h.connect("p", address="a")
        h.publish("t/1", 3)
        h.connect("r", durable=False, address="b")
        h.retained_read("r", "t/1", h.now(), [2], True)
        self.assertEqual({"I8": 1}, self.found(
            "retained reads at another address than the publisher's"))
        self.assertIn("r at b: t/1", h.report())

    def test_a_session_that_is_unknown_elsewhere_is_found(self) -> None:
        h = self.history
        h.connect("s")
        h.closed("s", "disconnected")
        h.connect("s", present=False, address="b")
        self.assertEqual({"session": 1}, self.found())
        self.assertIn("Session Present at b is 0", h.report())

    def test_a_session_that_was_ended_at_another_address_is_found(self) -> None:
        h = self.history
        h.connect("s")
        h.closed("s", "disconnected")
        h.connect("s", present=True, clean_start=True, address="b")
        self.assertEqual({"session": 1}, self.found())

    def test_a_client_that_is_connected_at_two_addresses_is_found(self) -> None:
        h = self.history
        h.connect("s")
        h.move("s", "b", "taken over")
        h.time += checker.TAKEOVER
        h.answered("s", 1)
        self.assertEqual({"I5": 1}, self.found())
        self.assertIn("s: connection 1 at a was still served", h.report())

    def test_a_fault_explains_only_what_happens_at_its_address(self) -> None:
        for address, wanted in (("a", {}), ("b", {"I7": 1})):
            self.history = h = Recorded()
            self.will(goodbye=True).will_came("w", 1)
            h.faults.clear()
            h.fault("kill", [address])
            h.faults[0].began = h.wills["w", 1].goodbye
            h.healed([address])
            h.time += 2 * LATE
            self.assertEqual(wanted, self.found())

    def test_a_run_in_which_nothing_happened_is_no_success(self) -> None:
        self.assertEqual({"nothing judged": len(checker.KINDS)},
                         self.found(*checker.KINDS))

    def test_the_longest_wait_for_an_acknowledgement_is_named(self) -> None:
        h = self.history
        self.assertIn("no publisher waited", describe_wait(h))
        h.connect("p")
        h.publish("t/1", 3)
        h.sent("t/2")
        h.time += 7
        h.move("p", "b")
        h.accepted("t/2", 1)
        h.publish("t/1")
        self.assertRegex(describe_wait(h), "^p waited longest .*: 7.0.. s for "
                         "t/2 number 1, sent .* at a in .* at b; faults: none")
        h.sent("t/1")
        h.time += 8  # and it still waits
        self.assertIn(" s for t/1 number 5, sent", describe_wait(h))

    def test_filters_match_topics(self) -> None:
        for topic_filter, topic, wanted in (
                ("a/b", "a/b", True), ("a/+", "a/b", True), ("a/#", "a", True),
                ("#", "a/b", True), ("+/b", "a/b", True), ("a/+", "a", False),
                ("a", "a/b", False), ("a/+/c", "a/b/d", False)):
            self.assertEqual(wanted, matches(topic_filter, topic))


class Wire:
    """A connection that goes nowhere."""

    def __init__(self) -> None:
        self.transport = self
        self.written = b""

    def write(self, data: bytes) -> None:
        self.written += data

    def take(self) -> bytes:
        written, self.written = self.written, b""
        return written


class Notes(Observer):
    def __init__(self) -> None:
        self.messages: list[bytes] = []
        self.violations: list[str] = []

    def on_message(self, message: Message) -> None:
        self.messages.append(message.payload)

    def on_violation(self, invariant: str, text: str) -> None:
        self.violations.append(invariant)


class ClientTest(unittest.TestCase):
    def setUp(self) -> None:
        self.notes = Notes()
        self.client = Client("c", self.notes, expiry=60)
        self.wire = self.connect()

    def connect(self) -> Wire:
        """As `Client.connect` does, with Session Present."""
        self.client.connections += 1
        wire = Wire()
        self.client.link = wire  # type: ignore[assignment]
        self.client.connected = True
        self.client.output, self.client.delayed = [], []
        self.client.open = {}
        self.client.resume()
        self.client.read(b"")
        return wire

    def publish(self, identifier: int, payload: bytes = b"x", qos: int = 2,
                dup: bool = False) -> None:
        self.client.read(packet(
            PUBLISH << 4 | qos << 1 | dup << 3, string("t")
            + struct.pack(">HB", identifier, 0) + payload))

    def ack(self, kind: int, identifier: int) -> None:
        self.client.read(struct.pack(">BBH", kind << 4, 2, identifier))

    def test_qos_2_comes_once_over_connections(self) -> None:
        self.publish(1)
        self.connect()
        self.publish(1, dup=True)
        self.client.read(b"\x62\2\0\1")
        self.publish(1)
        self.assertEqual([b"x", b"x"], self.notes.messages)
        self.assertEqual([], self.notes.violations)

    def test_an_identifier_in_use_is_reported(self) -> None:
        self.publish(1)
        self.connect()
        self.publish(1, b"y")
        self.publish(1, b"y", qos=1)
        self.assertIn("I4", self.notes.violations)
        self.assertEqual([b"x", b"y"], self.notes.messages)

    def test_a_message_that_comes_again_without_dup_is_reported(self) -> None:
        self.publish(1)
        self.connect()
        self.publish(1)
        self.assertEqual(["I4"], self.notes.violations)

    def test_pubrel_without_pubrec_is_reported(self) -> None:
        self.client.read(b"\x62\2\0\7")
        self.assertEqual(["I4"], self.notes.violations)

    def test_more_than_receive_maximum_is_reported(self) -> None:
        self.client.receive_maximum = 2
        for i in (1, 2, 3):
            self.publish(i)
        self.assertEqual(["protocol"], self.notes.violations)

    def test_acknowledgements_of_nothing_are_reported(self) -> None:
        self.client.publish("t", b"x", 2)
        self.ack(PUBACK, 1)
        self.ack(PUBREC, 2)
        self.assertEqual(["protocol"] * 2, self.notes.violations)

    def test_each_request_stays_open_until_its_own_answer(self) -> None:
        for qos in (1, 2, 1, 0):
            self.client.publish("t", b"x", qos)
        self.ack(PUBREC, 2)
        self.ack(PUBACK, 3)
        self.publish(7)
        self.assertEqual({(PUBACK, 1), (PUBCOMP, 2), (PUBREL, 7)}, set(self.client.asked))

    def test_mqtt_3_1_1_has_no_properties_and_reason_codes(self) -> None:
        self.client.version = 4
        self.client.publish("t", b"x", 0)
        self.client.read(b"\x34\6\0\1t\0\7y" + b"\x62\2\0\7" * 2)
        self.assertEqual([b"y"], self.notes.messages)
        self.assertEqual(b"\x30\4\0\1tx\x50\2\0\7" + b"\x70\2\0\7" * 2, self.wire.take())

    def test_what_is_unfinished_is_sent_again_in_its_order(self) -> None:
        for qos in (1, 2, 1, 2):
            self.client.publish("t", b"x", qos)
        self.ack(PUBREC, 2)
        first = self.wire.take()
        again = self.connect().take()
        self.assertEqual(b"\x62\2\0\2", first[-4:])  # PUBREL
        size = (len(first) - 4) // 4
        wanted = b"\x62\2\0\2"
        for i in (0, 2, 3):
            sent = first[i * size:(i + 1) * size]
            wanted += bytes([sent[0] | 8]) + sent[1:]
        self.assertEqual(wanted, again)
        self.assertEqual(PUBREL, again[0] >> 4)


class Server:
    """Accepts every client, and keeps every connection if it is `rude`."""

    def __init__(self, rude: bool = False) -> None:
        self.rude = rude
        self.flags: list[int] = []  # of each CONNECT
        self.writers: list[asyncio.StreamWriter] = []

    async def start(self) -> int:
        self.server = await asyncio.start_server(self.serve, "127.0.0.1", 0)
        port: int = self.server.sockets[0].getsockname()[1]
        return port

    async def serve(self, reader: asyncio.StreamReader,
                    writer: asyncio.StreamWriter) -> None:
        self.writers.append(writer)
        self.flags.append((await reader.read(100))[9])
        self.answer(writer)
        while await reader.read(100):
            if self.rude:
                writer.write(b"\xd0\0")  # PINGRESP
        writer.close()

    def answer(self, writer: asyncio.StreamWriter) -> None:
        writer.write(packet(0x20, bytes([self.flags[-1] == 0, 0, 0])))

    async def close(self) -> None:
        self.server.close()
        for x in self.writers:
            x.close()
            try:
                await x.wait_closed()
            except ConnectionError:
                pass


class Silent(Server):
    """Does not answer at all."""

    def answer(self, writer: asyncio.StreamWriter) -> None:
        pass


class Unavailable(Server):
    """Cannot serve now."""

    def answer(self, writer: asyncio.StreamWriter) -> None:
        writer.write(packet(0x20, b"\0\x88\0"))


class Forgetful(Server):
    """Does not answer the first CONNECT."""

    def answer(self, writer: asyncio.StreamWriter) -> None:
        if len(self.flags) == 1:
            writer.close()
        else:
            super().answer(writer)


class RoleTest(unittest.IsolatedAsyncioTestCase):
    async def serve(self, server: Server) -> int:
        self.addAsyncCleanup(server.close)
        return await server.start()

    def world(self, **ports: int) -> World:
        made = World(History(), random.Random(1), ("a", "b"))
        made.opened(ports)
        return made

    async def test_a_clean_start_that_was_not_answered_is_repeated(
            self) -> None:
        server = Forgetful()
        port = await self.serve(server)
        role = Subscriber(self.world(a=port, b=port), "s", [])
        for clean_start in (True, False, False):
            await role.come(clean_start)
            await role.leave(politely=False)
        self.assertEqual([2, 2, 0], server.flags)

    async def test_a_client_that_is_refused_goes_elsewhere(self) -> None:
        port = await self.serve(Server())
        deaf = socket.socket()  # it has a port and does not listen
        self.addCleanup(deaf.close)
        deaf.bind(("127.0.0.1", 0))
        for world in (self.world(b=port),
                      self.world(a=deaf.getsockname()[1], b=port)):
            role = Subscriber(world, "s", [])
            role.wanders = 0
            self.assertEqual("a", role.address.name)
            self.assertFalse(await role.come())
            self.assertTrue(await role.come())
            self.assertEqual("b", role.address.name)
            await role.leave(politely=False)

    async def test_only_a_node_in_trouble_may_refuse(self) -> None:
        for known, wanted in ((True, []), (False, ["refused"])):
            world = self.world(a=await self.serve(Unavailable()))
            if known:
                world.history.fault("cut", ["a"])
            role = Subscriber(world, "s", [])
            role.address, role.wanders = world.addresses[0], 0
            self.assertFalse(await role.come(clean_start=True))
            self.assertEqual(wanted, list(Checker(world.history).check()))

    async def test_who_gets_no_answer_goes_elsewhere(self) -> None:
        port = await self.serve(Silent())
        for known, wanted in ((True, []), (False, ["I12"])):
            world = self.world(a=port, b=await self.serve(Server()))
            if known:  # the test itself is why
                world.history.fault("stop", ["a"])
            role = Subscriber(world, "s", [])
            role.wanders = 0
            role.timeout = world.history.patience = 0.3
            self.assertFalse(await role.come(clean_start=True))
            self.assertEqual(wanted, list(Checker(world.history).check()))
            role.timeout = 30.0
            self.assertTrue(await role.come())
            self.assertEqual("b", role.address.name)
            await role.leave(politely=False)

    async def test_a_connection_that_the_server_ends_is_noticed(self) -> None:
        server = Server()
        port = await self.serve(server)
        for last_packet, wanted in ((b"", "disconnected"), (b"\xe0\1\x89", "disconnected"),
                                    (b"\xe0\1\x8e", "protocol")):
            world = self.world(a=port, b=port)
            role = Subscriber(world, "s", [])
            await role.come(clean_start=True)
            server.writers[-1].write(last_packet)
            server.writers[-1].close()
            await role.client.ended
            self.assertEqual([wanted], list(Checker(world.history).check()))

    async def test_clients_of_each_role_begin_at_every_address(self) -> None:
        world = self.world()
        for kind in (Wills, Subscriber, Wills):
            roles = [Wills(world, f"Wills{i}", False, 0) if kind is Wills
                     else Subscriber(world, f"Subscriber{i}", [], False)
                     for i in range(4)]
            self.assertEqual(["a", "b", "a", "b"],
                             [x.address.name for x in roles])

    async def take_over(self, rude: bool, stall: float = 0) -> dict[str, list[str]]:
        """From a server that may go on to serve the old connection."""
        old = Server(rude)
        world = self.world(a=await self.serve(old),
                           b=await self.serve(Server()))
        role = Subscriber(world, "s", [])
        role.wanders = 0
        await role.come(clean_start=True)
        role.slip()
        role.address = world.addresses[1]
        await role.come()
        if not rude:
            old.writers[0].write(b"\xe0\x01\x8e")  # DISCONNECT
            old.writers[0].close()
        sleep(stall)
        await asyncio.sleep(0.8)
        await role.leave(politely=False)
        with unittest.mock.patch.object(checker, "TAKEOVER", 0.3):
            return Checker(world.history).check(
                ["takeovers from another address"])

    async def test_a_connection_that_outlives_its_takeover_is_noticed(
            self) -> None:
        self.assertEqual({}, await self.take_over(rude=False))
        self.assertEqual(["I5"], list(await self.take_over(rude=True)))

    async def test_a_stalled_test_does_not_blame_the_server_for_a_late_takeover(self) -> None:
        self.assertEqual({}, await self.take_over(rude=False, stall=0.6))
        self.assertEqual(["I5"], list(await self.take_over(rude=True, stall=0.6)))


if __name__ == "__main__":
    unittest.main()

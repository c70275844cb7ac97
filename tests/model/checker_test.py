#!/usr/bin/env python3
"""The checker rejects forged histories, and accepts their lawful neighbours."""

import itertools
import unittest
from typing import Any

from tests.model.checker import Checker, Promises
from tests.model.history import (NEVER, Connect, Delivery, History, Publish, Session, Subscribe,
                                 Unsubscribe)
from tests.model.programs import Program


class ForgedHistoryTest(unittest.TestCase):
    """Each event takes a second. A request that is not awaited is answered much later."""

    def setUp(self) -> None:
        self.now = itertools.count().__next__
        self.history = History()
        self.connections: dict[Session, Connect] = {}
        self.device = self.session("device", "cmd/+")

    def times(self, awaited: bool) -> dict[str, Any]:
        return {"sent": self.now(), "answered": self.now() + 100 * (not awaited)}

    def session(self, name: str, topic_filter: str, is_member: bool = False) -> Session:
        session = Session(name, is_member, is_drained=True)
        self.history.sessions.append(session)
        self.connect(session)
        self.change(session, Subscribe, topic_filter)
        return session

    def connect(self, session: Session) -> None:
        self.connections[session] = Connect(client=session.client, **self.times(True))

    def change(self, session: Session, kind: type[Subscribe] | type[Unsubscribe],
               topic_filter: str, awaited: bool = True) -> None:
        session.changes.append(kind(topic_filter, client=session.client, **self.times(awaited)))
        self.history.requests.append(session.changes[-1])

    def send(self, topic: str, awaited: bool = True, client: str = "backend",
             **more: Any) -> Publish:
        message = Publish(len(self.history.requests), topic, client=client, **self.times(awaited),
                          **more)
        self.history.requests.append(message)
        return message

    def deliver(self, session: Session, *messages: Publish) -> None:
        session.deliveries += [Delivery(x, self.now(), self.connections[session], x.qos, x.retain)
                               for x in messages]

    def verdict(self, *received: Publish, **promises: Any) -> set[str]:
        """The invariants that are violated if the device goes on to receive these messages."""
        before = list(self.device.deliveries)
        self.deliver(self.device, *received)
        found = {x.invariant for x in Checker(self.history, Promises(**promises)).violations()}
        self.device.deliveries = before
        return found

    def test_an_acknowledged_message_must_arrive(self) -> None:
        first, second = self.send("cmd/a"), self.send("cmd/a")
        self.assertFalse(self.verdict(first, second))
        self.assertEqual({"model"}, self.verdict(first))
        self.assertEqual({"model"}, self.verdict(second))
        first.answered = NEVER
        self.assertFalse(self.verdict(second))

    def test_a_refused_message_needs_a_reason_and_must_not_arrive(self) -> None:
        message = self.send("cmd/a", is_refused=True)
        self.assertEqual({"refused"}, self.verdict())
        self.assertFalse(self.verdict(may_refuse=True))
        self.assertEqual({"model"}, self.verdict(message, may_refuse=True))

    def test_an_unsubscribe_may_discard_only_the_last_messages(self) -> None:
        first, second = self.send("cmd/a"), self.send("cmd/a")
        self.change(self.device, Unsubscribe, "cmd/+")
        self.assertFalse(self.verdict(first))
        self.assertEqual({"model"}, self.verdict(second))
        self.assertEqual({"model"}, self.verdict(first, second, self.send("cmd/a")))

    def test_a_subscription_begins_at_one_moment(self) -> None:
        self.change(self.device, Subscribe, "news", awaited=False)
        first, second = self.send("news"), self.send("news")
        self.assertFalse(self.verdict() | self.verdict(second) | self.verdict(first, second))
        self.assertEqual({"model"}, self.verdict(first))

    def test_qos_0_leaves_no_gap_after_the_first_message(self) -> None:
        self.change(self.device, Subscribe, "news", awaited=False)
        zero, one, again, last = (self.send("news", qos=x) for x in (0, 1, 0, 1))
        zero.answered = again.answered = NEVER
        self.assertFalse(self.verdict(zero, one, again, last) | self.verdict(again, last))
        self.assertEqual({"model"}, self.verdict(zero, again, last))
        self.assertEqual({"model"}, self.verdict(one, last))
        self.assertEqual({"model"}, self.verdict(zero, again, one, last))
        self.assertFalse(self.verdict(one, last, has_waived_order=lambda: True))

    def test_a_resumed_session_gets_qos_0_at_most_once_and_in_order(self) -> None:
        first, stored, second = (self.send("cmd/a", qos=x) for x in (0, 1, 0))
        first.answered = second.answered = NEVER
        self.device.was_resumed = True
        self.assertFalse(self.verdict(stored) | self.verdict(second, stored))
        self.assertEqual({"I3"}, self.verdict(second, first, stored))
        self.assertEqual({"I2"}, self.verdict(first, first, stored))

    def test_a_question_behind_a_subscribe_gets_its_answer(self) -> None:
        service = self.session("service", "ask")
        self.change(self.device, Subscribe, "answer", awaited=False)
        self.deliver(service, self.send("ask", awaited=False, client="device"))
        self.assertFalse(self.verdict(self.send("answer", client="service")))
        self.assertEqual({"model"}, self.verdict())

    def test_a_new_subscription_gets_the_last_retained_message(self) -> None:
        old, new = self.send("state", retain=True), self.send("state", retain=True)
        self.change(self.device, Subscribe, "state")
        self.assertFalse(self.verdict(new))
        self.assertEqual({"model"}, self.verdict(old))
        self.assertEqual({"model"}, self.verdict())
        self.assertFalse(self.verdict(self.send("state", retain=True)))

    def test_acknowledged_messages_keep_their_order_across_topics(self) -> None:
        unlock, lock = self.send("cmd/unlock"), self.send("cmd/lock", client="other")
        self.assertEqual({"I13"}, self.verdict(lock, unlock))
        self.assertFalse(self.verdict(lock, unlock, stale_clocks=[(lock.sent, NEVER)]))
        self.assertFalse(self.verdict(lock, unlock, has_waived_order=lambda: True))
        self.connect(self.device)  # They come from a backlog.
        self.assertEqual({"I13"}, self.verdict(lock, unlock, has_waived_order=lambda: True))

    def test_a_late_node_is_judged_by_the_connection_of_the_overtaking_message(self) -> None:
        unlock, lock = self.send("cmd/unlock"), self.send("cmd/lock")
        old = self.connections[self.device]
        self.history.requests.append(old)
        self.connect(self.device)
        new = self.connections[self.device]
        self.connect(self.device)
        third = self.connections[self.device]
        old.connection, new.connection, third.connection = 1, 2, 3
        for on, dup, old.closed, expected in ((old, False, new.sent, set()),
                                              (new, True, new.sent, set()),
                                              (new, False, new.sent, {"I13"}),
                                              (new, True, unlock.sent, set()),
                                              (third, True, unlock.sent, {"I13"})):
            self.device.deliveries = [Delivery(lock, self.now(), on, dup=dup)]
            self.assertEqual(expected, self.verdict(unlock, has_waived_order=lambda: True))
            self.assertEqual({"I13"}, self.verdict(unlock))
            self.assertEqual({"I3"}, self.verdict(unlock, has_waived_order=lambda: True,
                                                  sharded_since=lambda: NEVER))

    def test_pipelined_messages_are_ordered_within_a_topic_or_a_key(self) -> None:
        first, other, second = (self.send(f"cmd/{x}", awaited=False) for x in "aba")
        self.assertFalse(self.verdict(other, first, second))
        self.assertEqual({"I3"}, self.verdict(other, first, second, key_of=lambda _: "cmd"))
        self.assertEqual({"I3"}, self.verdict(other, first, second, sharded_since=lambda: NEVER))
        self.assertIn("I3", self.verdict(second, first, other))

    def test_a_superseded_connection_never_follows_its_successor(self) -> None:
        new, old = (self.send("cmd/a", awaited=False, connection=x) for x in (2, 1))
        self.assertFalse(self.verdict(old, new))
        self.assertIn("I15", self.verdict(new, old))

    def test_a_superseded_connection_gets_no_acknowledgement(self) -> None:
        self.history.requests.append(Connect(client="backend", connection=2, **self.times(True)))
        message = self.send("other")
        self.assertEqual({"I15"}, self.verdict())
        message.answered = NEVER
        self.assertFalse(self.verdict())

    def test_only_a_reconnect_repeats_a_message_and_only_at_qos_1(self) -> None:
        one, two = self.send("cmd/a"), self.send("cmd/b", qos=2)
        self.deliver(self.device, one, two)
        self.assertEqual({"I2"}, self.verdict(one))
        self.connect(self.device)
        self.assertFalse(self.verdict(one))
        self.assertEqual({"I2"}, self.verdict(two))

    def test_a_group_gets_each_message_once_and_a_hashed_topic_at_one_member(self) -> None:
        m, n = (self.session(x, "jobs", is_member=True) for x in "mn")
        first, second = self.send("jobs"), self.send("jobs")
        self.deliver(m, first)
        self.assertEqual({"I9"}, self.verdict())
        self.deliver(n, second)
        self.assertFalse(self.verdict())
        self.assertEqual({"I14"}, self.verdict(hashes_topics=True))
        self.deliver(m, second)
        self.assertEqual({"I9"}, self.verdict())

    def test_a_member_gets_a_topic_in_order_until_the_group_changes(self) -> None:
        member = self.session("member", "jobs", is_member=True)
        first, second = self.send("jobs"), self.send("jobs")
        self.deliver(member, second, first)
        self.assertEqual({"I14"}, self.verdict())
        self.history.group_changed = second.sent
        self.assertFalse(self.verdict())
        self.assertEqual({"I14"}, self.verdict(hashes_topics=True))

    def test_only_a_counted_recall_from_another_member_excuses_a_late_message(self) -> None:
        member = self.session("member", "jobs", is_member=True)
        first, second = self.send("jobs"), self.send("jobs")
        self.deliver(member, second, first)
        self.assertEqual({"I14"}, self.verdict(has_recalled=lambda: True))
        self.session("other", "jobs", is_member=True)
        self.assertEqual({"I14"}, self.verdict())
        self.assertFalse(self.verdict(has_recalled=lambda: True))

    def test_a_late_answer_is_found_and_described(self) -> None:
        self.send("other", awaited=False)
        violation, = Checker(self.history, Promises(answer_within=3)).violations()
        self.assertRegex(self.history.describe(violation),
                         r"^I16: .*\n.* backend sends #1 \(other.*\n.* is acknowledged$")

    def test_a_seed_gives_the_same_program_again(self) -> None:
        self.assertEqual(Program(7).steps, Program(7).steps)
        self.assertNotEqual(Program(7).steps, Program(8).steps)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""The watch of a group rejects forged histories, and accepts their lawful neighbours."""

import unittest

from tests.crash.group_watch import GroupWatch, Seat


class GroupWatchTest(unittest.TestCase):
    def begin(self, hashes_topics: bool) -> None:
        self.watch = GroupWatch(hashes_topics)
        self.watch.is_owed = True
        self.hung, self.idle = (self.watch.connected(x, window=1) for x in ("hung", "idle"))
        for seat in self.watch.seats:
            self.watch.subscribed(seat, True)
        self.watch.steady_from = 0

    def send(self, topic: str, to: Seat | None = None, is_accepted: bool = True) -> None:
        number = self.watch.sent(topic)
        self.watch.answered(number, is_accepted)
        if to:
            self.watch.received(to, number)
        if to is self.idle:
            self.watch.acknowledged(to, number)

    def test_a_full_member_holds_only_what_it_has_received(self) -> None:
        self.begin(hashes_topics=False)
        self.send("a", self.hung)
        self.assertFalse(self.watch.waits_beside_idle_member())
        self.send("a")
        self.assertIn("1 messages wait", self.watch.waits_beside_idle_member())
        self.watch.subscribed(self.idle, False)
        self.assertFalse(self.watch.waits_beside_idle_member())

    def test_a_hung_member_stops_only_its_own_topics(self) -> None:
        self.begin(hashes_topics=True)
        self.send("b", self.idle)
        for to in (self.hung, None, None, None):
            self.send("a", to)
        self.assertFalse(self.watch.waits_beside_idle_member())
        self.send("b")
        self.assertIn("idle has b", self.watch.waits_beside_idle_member())

    def test_a_topic_moves_only_when_its_messages_are_finished(self) -> None:
        self.begin(hashes_topics=True)
        self.send("a", self.hung)
        self.send("b", self.idle)
        self.assertFalse(self.watch.reordered())
        self.send("a", self.idle)
        self.assertTrue(self.watch.reordered())

    def test_returned_messages_come_first(self) -> None:
        for order, is_wrong in (((0, 1), False), ((1, 0), True)):
            self.begin(hashes_topics=True)
            self.send("a", self.hung)
            self.send("a")
            self.watch.closed(self.hung)
            for number in order:
                self.watch.received(self.idle, number)
            self.assertEqual(is_wrong, bool(self.watch.reordered()))

    def test_only_an_accepted_message_is_owed_until_it_is_acknowledged(self) -> None:
        self.begin(hashes_topics=False)
        self.send("a", is_accepted=False)
        self.send("a", self.idle)
        self.send("a", self.hung)
        self.watch.closed(self.hung)
        self.assertEqual([2], self.watch.backlog())


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""What has expired during a long stop is withheld, and a wrong clock deletes nothing."""

import struct
import unittest

from tests.server.room_case import PLENTY, RoomCase
from tests.support.absences import DAY, dead_letter_counts, hang_up, leave, publish_expiring
from tests.support.backlogs import FULL, fill, publish_until_refused
from tests.support.disk_faults import BARELY_FREE_BYTES, CLOCK_AHEAD_S
from tests.support.packets import read_publish
from tests.support.waiting import eventually

WEEK, YEAR = 7 * DAY, 365 * DAY
LASTING = {"clean": False, "expiry": 30 * DAY}


class Case(RoomCase):
    def queue_unlock(self, topic_filter="cmd", count=1):
        self.start()
        leave(self.port, "door", topic_filter, 5, expiry=30 * DAY)
        office = self.client("office")
        for _ in range(count):
            publish_expiring(office, "cmd", b"unlock", 2 * DAY)

    def before_marker(self, client):
        """Returns the payloads that the client gets before a new message."""
        publish_expiring(self.client("marker"), "cmd", b"marker", 600)
        return list(iter(lambda: client.take(1)[0][1], b"marker"))

    def retained(self):
        client = self.client("fresh")
        client.subscribe("cmd", 1)
        return self.before_marker(client)

    def expect_letters(self, counts):
        eventually(lambda: dead_letter_counts(self.broker) == counts,
                   lambda: dead_letter_counts(self.broker))


class AfterAWeek(Case):
    def test_a_queued_message_is_withheld_and_the_others_arrive_in_order(self):
        self.queue_unlock(count=1_500)
        office = self.client("office")
        office.publish_acked("cmd", b"lock")
        publish_expiring(office, "cmd", b"lasts", 30 * DAY)
        self.restart_at(WEEK)
        door = self.client("door", **LASTING)
        self.assertEqual([("cmd", b"lock")], door.take(1))
        lasts = read_publish(5, *door.receive()[1:])
        self.assertEqual(b"lasts", lasts.payload)
        self.assertAlmostEqual(23 * DAY, struct.unpack(">BI", lasts.properties)[1], delta=600)
        self.assertEqual([], self.before_marker(door))
        self.expect_letters({"sessions": 1_500})

    def test_it_stays_withheld_after_a_further_start(self):
        self.start()
        publish_expiring(self.client("office"), "cmd", b"unlock", 5 * DAY, retain=True)
        self.restart_at(WEEK)
        self.assertEqual([], self.retained())
        self.restart_at(WEEK)
        self.assertEqual([], self.retained())
        self.assertEqual({}, dead_letter_counts(self.broker))

    def test_the_message_of_a_group_is_withheld(self):
        self.queue_unlock("$share/doors/cmd")
        self.restart_at(WEEK)
        self.assertEqual([], self.before_marker(self.client("door", **LASTING)))
        self.expect_letters({"group:doors": 1})

    def test_a_delayed_message_is_withheld_whenever_it_is_due(self):
        self.start()
        leave(self.port, "door", "cmd", 5, expiry=30 * DAY)
        office = self.client("office")
        publish_expiring(office, "$delayed/600/cmd", b"in the stop", 2 * DAY)
        publish_expiring(office, f"$delayed/{DAY + 4}/cmd", b"after the start", 2 * DAY)
        publish_expiring(office, f"$delayed/{DAY + 5}/cmd", b"lasts", 30 * DAY)
        self.restart_at(WEEK)
        self.assertEqual([("cmd", b"lasts")], self.client("door", **LASTING).take(1))

    def test_a_rule_does_not_republish_it(self):
        self.add_rule('SELECT * FROM "orders"', "cmd")
        self.start("durable.reply_reserve=0", "storage.flush_interval=100ms")
        leave(self.port, "door", "cmd", 5, expiry=30 * DAY)
        # The action waits for this receiver, which is over its quota and expires in the stop.
        leave(self.port, "archive", "cmd/#", 5, expiry=DAY // 2)
        office = self.client("office")
        fill(office, "cmd", 40)
        self.disk.report_free(BARELY_FREE_BYTES)
        publish_until_refused(office, "cmd/0")
        publish_expiring(office, "orders", b"unlock", 2 * DAY)
        office.publish_acked("orders", b"lock")
        self.restart_at(WEEK)
        self.disk.report_free(PLENTY)
        self.assertEqual([("cmd", b"lock")], self.client("door", **LASTING).take(1))
        self.expect_letters({"republish": 1})

    def test_a_full_disk_keeps_no_receiver_waiting(self):
        self.queue_unlock()
        self.client("office").publish_acked("cmd", b"lock")
        self.disk.report_free(FULL // 4)
        self.restart_at(WEEK)
        self.assertEqual([("cmd", b"lock")], self.client("door", **LASTING).take(1))


class WrongClock(Case):
    def test_everything_arrives_after_the_clock_was_set(self):
        self.queue_unlock()
        publish_expiring(self.client("office"), "cmd", b"kept", 2 * DAY, retain=True)
        self.restart_at(YEAR, "storage.sweep_interval=1s")
        self.assertEqual([], self.retained())
        self.restart_at(0)
        self.assertEqual([b"kept"], self.retained())
        door = self.client("door", **LASTING)
        self.assertEqual([b"unlock", b"kept"], [payload for _, payload in door.take(2)])

    def test_further_starts_with_that_clock_expire_nothing(self):
        self.queue_unlock()
        for _ in range(3):
            self.restart_at(YEAR)
        self.restart_at(0)
        self.assertEqual([b"unlock"], self.before_marker(self.client("door", **LASTING)))

    def test_setting_the_clock_needs_no_restart(self):
        self.start()
        publish_expiring(self.client("office"), "cmd", b"kept", 2 * DAY, retain=True)
        self.restart_at(YEAR)
        self.assertEqual([], self.retained())
        self.disk.set(CLOCK_AHEAD_S, 0)
        eventually(lambda: self.retained() == [b"kept"])

    def test_what_a_receiver_has_passed_can_be_replayed(self):
        self.queue_unlock()
        self.restart_at(YEAR)
        door = self.client("door", **LASTING)
        self.assertEqual([], self.before_marker(door))
        hang_up(door)
        self.restart_at(0)
        door = self.client("door", **LASTING)
        self.assertEqual([], self.before_marker(door))
        self.broker.ask("dead-letters", "replay", "sessions")
        self.assertEqual([("cmd", b"unlock")], door.take(1))

    def test_an_operator_can_say_that_no_time_has_passed(self):
        self.queue_unlock()
        self.restart_at(YEAR, "durability.max_clock_jump=0s")
        self.assertEqual([b"unlock"], self.before_marker(self.client("door", **LASTING)))


if __name__ == "__main__":
    unittest.main(verbosity=2)

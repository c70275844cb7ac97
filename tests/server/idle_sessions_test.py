#!/usr/bin/env python3
"""An MQTT 3 session does not expire, and gives way only when others need its room."""

import unittest

from tests.server.room_case import RoomCase
from tests.support.absences import DAY, HOUR, MQTT_3, alarm_names, hang_up, leave
from tests.support.backlogs import FULL, MEGABYTE, QUOTA_EXCEEDED, fill, publish_until_refused
from tests.support.disk_faults import NEARLY_FULL_BYTES
from tests.support.tenants import listeners_of
from tests.support.waiting import eventually

NIGHT = 14 * HOUR
SERVER_UNAVAILABLE = 3
#: The disk is low, but far from full. With the settings below, 12 MB exceed a client's share.
LOW = 900 * MEGABYTE
SMALL_SHARE = ("durable.client_share=0.01", "storage.flush_interval=100ms")


class Case(RoomCase):
    def is_kept(self, name, port=None, version=MQTT_3):
        client = self.client(name, version, port, clean=False, expiry=DAY)
        hang_up(client)
        return client.session_present

    def reclaimed(self):
        return self.broker.metric("troupe_session_reclaimed")

    def publish_until_reclaimed(self, till, topic, count):
        def is_done():
            self.assertIn(till.publish_acked(topic, b"probe"), (0, 0x10))
            return self.reclaimed() == count
        eventually(is_done, self.broker.log)

    def expect_noise(self, name):
        eventually(lambda: "sessions_reclaimed" in alarm_names(self.broker))
        eventually(lambda: any("session.reclaimed" in x and name in x
                               for x in self.broker.log().splitlines()), self.broker.log)


class EnoughRoom(Case):
    def test_the_commands_and_the_subscription_outlast_a_night(self):
        self.start()
        leave(self.port, "door", "cmd/door")
        self.client("office").publish_acked("cmd/door", b"lock")
        self.restart_at(NIGHT)
        self.assertEqual(0, self.client("office").publish_acked("cmd/door", b"open"))
        door = self.client("door", MQTT_3, clean=False)
        self.assertTrue(door.session_present)
        self.assertEqual([b"lock", b"open"], [payload for _, payload in door.take(2)])

    def test_an_interval_that_was_set_holds_and_stays_with_its_session(self):
        self.start("mqtt.session_expiry_interval=2h")
        leave(self.port, "door", "cmd/door")
        self.restart_at(NIGHT, "log.level=info")
        self.assertFalse(self.is_kept("door"))
        self.assertEqual(0, self.reclaimed())


class LowDisk(Case):
    def test_an_abandoned_wildcard_stops_no_publisher_and_costs_no_neighbour(self):
        self.start(*SMALL_SHARE)
        leave(self.port, "debug", "#")
        leave(self.port, "door", "cmd/door")
        till = self.client("till")
        till.publish_acked("cmd/door", b"lock")
        fill(till, "pay", 120)
        self.restart_at(NIGHT)
        self.disk.report_free(LOW)
        self.publish_until_reclaimed(self.client("till"), "pay/0", 1)
        self.expect_noise("debug")
        self.assertFalse(self.is_kept("debug"))
        self.assertEqual([("cmd/door", b"lock")], self.client("door", MQTT_3, clean=False).take(1))

    def test_a_fleet_of_random_ids_and_a_group_give_way_too(self):
        self.start(*SMALL_SHARE)
        for i in range(200):
            leave(self.port, f"random-{i}", "all/#")
        leave(self.port, "worker", "$share/books/all/#")
        leave(self.port, "door", "cmd/door")
        fill(self.client("till"), "all", 120)
        self.restart_at(NIGHT)
        self.disk.report_free(LOW)
        self.publish_until_reclaimed(self.client("till"), "all/0", 201)
        self.assertTrue(self.is_kept("door"))

    def test_a_recent_session_and_an_interval_that_was_asked_for_are_kept(self):
        self.start(*SMALL_SHARE, "listeners.tcp.fixed.bind=127.0.0.1:0",
                   "listeners.tcp.fixed.session_expiry_interval=4294967293s")
        leave(self.port, "five", "pay/+", 5, expiry=0xFFFF_FFFD)
        leave(self.broker.port_of("tcp:fixed"), "fixed", "+/+")
        self.restart_at(NIGHT)
        leave(self.port, "recent", "pay/#")
        self.restart_at(NIGHT + HOUR)
        till = self.client("till")
        fill(till, "pay", 120)
        self.disk.report_free(NEARLY_FULL_BYTES)
        publish_until_refused(till, "pay/0")
        self.assertEqual([True] * 3, [self.is_kept(x) for x in ("five", "fixed", "recent")])
        self.assertEqual(0, self.reclaimed())

    def test_a_full_disk_ends_the_idle_sessions_that_hold_little(self):
        self.start()
        leave(self.port, "old", "cmd/old")
        self.restart_at(NIGHT)
        leave(self.port, "recent", "cmd/recent")
        self.disk.report_free(FULL)
        eventually(lambda: self.reclaimed() == 1, self.broker.log)
        self.assertTrue(self.is_kept("recent"))


class Tenants(Case):
    def start_branches(self, *limits):
        self.start(*listeners_of("north", "south"), "storage.flush_interval=100ms",
                   "storage.sweep_interval=1s")
        for name in ("north", "south"):
            self.broker.ask("tenant", "create", name, *limits)

    def port_of(self, tenant):
        return self.broker.port_of(f"tcp:{tenant}")

    def test_random_ids_lock_no_branch_out_and_the_oldest_go_first(self):
        self.start_branches("--max-sessions", "3")
        leave(self.port_of("south"), "other", "cmd")
        for hours, name in enumerate(("z-first", "a-second", "m-third"), 1):
            leave(self.port_of("north"), name, "cmd")
            self.restart_at(hours * HOUR if hours < 3 else NIGHT)
        north = self.port_of("north")
        self.assertEqual(0, self.reclaimed())  # Nobody has needed a place yet.
        leave(north, "new-1", "cmd")
        self.client("new-2", port=north)
        self.assertEqual(2, self.reclaimed())
        self.expect_noise("z-first")
        self.assertTrue(self.is_kept("m-third", north))
        self.assertTrue(self.is_kept("other", self.port_of("south")))
        # No session of the branch is idle any more, so its limit holds.
        self.client("new-3", MQTT_3, north, clean=False, code=SERVER_UNAVAILABLE)
        self.client("new-4", port=north, code=QUOTA_EXCEEDED)
        self.assertEqual(2, self.reclaimed())

    def test_an_abandoned_wildcard_gives_way_before_its_tenant_is_refused(self):
        self.start_branches("--storage-percent", "1")
        leave(self.port_of("north"), "debug", "#")
        leave(self.port_of("south"), "other", "#")
        fill(self.client("till-south", port=self.port_of("south")), "pay", 10)
        self.restart_at(NIGHT)
        till = self.client("till", port=self.port_of("north"))
        fill(till, "pay", 102)  # It needs its subscriber to the end, so the share shrinks later.
        self.disk.report_free(1_280 * MEGABYTE)  # The share is 10.8 MB.
        self.publish_until_reclaimed(till, "pay/0", 1)
        self.assertTrue(self.is_kept("other", self.port_of("south")))


if __name__ == "__main__":
    unittest.main(verbosity=2)

#!/usr/bin/env python3
"""By default, only a low disk limits dead letters and streams."""

import os
import unittest

from tests.server.room_case import RoomCase
from tests.support.absences import alarm_names, dead_letter_counts
from tests.support.backlogs import MEGABYTE, fill
from tests.support.disk_faults import BARELY_FREE_BYTES
from tests.support.tenants import listeners_of
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

SQL_QUEUE = "sql:republish"


class DeadLetters(RoomCase):
    def setUp(self):
        super().setUp()
        self.add_rule('SELECT 6 div payload.n AS n, payload FROM "cam/#"', "out")
        self.start()
        self.camera = self.client("camera")

    def skipped(self):
        return self.broker.metric("troupe_dead_letters_skipped")

    @long_tier
    def test_a_mistake_in_the_sql_loses_none_of_440_pictures(self):
        fill(self.camera, "cam", 440, 950_000)
        eventually(lambda: dead_letter_counts(self.broker).get(SQL_QUEUE, 0) + self.skipped()
                   == 440, self.broker.log, 120)
        self.assertEqual(0, self.skipped())

    def test_on_a_low_disk_a_bad_device_stops_neither_the_rule_nor_its_dead_letters(self):
        fill(self.camera, "cam", 60)
        eventually(lambda: dead_letter_counts(self.broker) == {SQL_QUEUE: 60})
        self.disk.report_free(BARELY_FREE_BYTES)
        eventually(lambda: "disk_low" in alarm_names(self.broker))
        reader = self.client("reader")
        reader.subscribe("out", 1)
        fill(self.camera, "cam", 10)
        self.assertEqual(0, self.client("good").publish_acked("cam/good", b'{"n": 2}'))
        self.assertEqual([("out", b'{"n": 2}')], reader.take(1))
        eventually(lambda: self.skipped() == 10)
        eventually(lambda: "sql_failures_skipped" in alarm_names(self.broker))
        self.assertNotIn("dead_letters_full", alarm_names(self.broker))
        self.assertEqual({SQL_QUEUE: 60}, dead_letter_counts(self.broker))


class Streams(RoomCase):
    def create(self, name, *options):
        return self.broker.ask("stream", "create", name, f"{name}/#", *options)

    def sizes(self):
        return {x["name"]: x["messages"] for x in self.broker.ask("stream", "list")}

    def test_a_stream_keeps_its_retention_while_the_disk_has_room(self):
        self.disk.report_free(400 * MEGABYTE)
        self.start("storage.low_space=300MB")  # An eighth of the room is 18 MB.
        made = self.create("plant")
        fill(self.client("meter"), "plant", 300)
        self.assertEqual({"plant": 300}, self.sizes())
        self.assertEqual(("infinity", 0),
                         (made["limits"]["max_shard_message_bytes"], made["max_bytes"]))

    def test_a_limit_can_be_set_within_the_share_and_lifted(self):
        self.start()
        self.create("plant")
        refused = self.broker.ctl("stream", "set", "plant", "--max-shard-bytes", "9999GB")
        self.assertIn("durable.stream_share", refused.stderr)
        meter = self.client("meter")
        self.broker.ask("stream", "set", "plant", "--max-shard-bytes", "1MB")
        fill(meter, "plant", 30)
        self.assertEqual({"plant": 10}, self.sizes())
        self.broker.ask("stream", "set", "plant", "--max-shard-bytes", "infinity")
        fill(meter, "plant", 30)
        self.assertEqual({"plant": 40}, self.sizes())

    def test_a_low_disk_cuts_the_largest_stream_a_little_and_loudly(self):
        self.start()
        self.create("video")
        self.create("alarms")
        self.create("reserved", "--max-shard-bytes", "64MB")
        meter = self.client("meter")
        for name, count in (("alarms", 30), ("reserved", 250), ("video", 200)):
            fill(meter, name, count)
        self.disk.report_free(BARELY_FREE_BYTES)
        eventually(lambda: "streams_cut" in alarm_names(self.broker), self.broker.log)
        self.assertEqual(0, meter.publish_acked("video/0", os.urandom(100_000)))
        left = self.sizes()
        self.assertEqual((30, 250), (left["alarms"], left["reserved"]))
        self.assertIn(left["video"], range(160, 180))
        self.assertIn("the stream video has lost its oldest messages", self.broker.log())

    def test_a_tenant_stays_within_its_share(self):
        self.disk.report_free(1_280 * MEGABYTE)
        self.start(*listeners_of("north"))
        self.broker.ask("tenant", "create", "north", "--storage-percent", "1")  # about 5 MB
        self.create("own", "--namespace", "north")
        self.broker.ask("stream", "create", "office", "north/own/#")
        fill(self.client("meter", port=self.broker.port_of("tcp:north")), "own", 100)
        eventually(lambda: self.sizes()["own"] in range(35, 56), self.sizes)
        self.assertEqual(100, self.sizes()["office"])


if __name__ == "__main__":
    unittest.main(verbosity=2)

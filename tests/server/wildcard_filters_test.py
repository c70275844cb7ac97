#!/usr/bin/env python3
"""Durable filters such as `cmd/{id}/#` stay on disk while their devices are away."""

import unittest

from tests.server.limits_case import Limits, receive_messages
from tests.support.waiting import wait_until

SHARDS = 2
RESIDENT_PER_SHARD = 256
DEVICES = 6
FILTERS_PER_DEVICE = 100


class WildcardFiltersTest(Limits):
    def wait_until_rows_leave_memory(self) -> None:
        wait_until(lambda: self.broker.metric("troupe_storage_resident_rows")
                   <= SHARDS * RESIDENT_PER_SHARD, "the filters stay in memory", 60)

    def test_a_filter_on_disk_keeps_messages_before_and_after_a_crash(self) -> None:
        self.start(f"shards.count={SHARDS}", "storage.flush_interval=100ms",
                   "storage.sweep_interval=1h", http=True)
        for device in range(DEVICES):
            with self.client(f"device-{device}") as client:
                for number in range(FILTERS_PER_DEVICE):
                    client.subscribe(f"cmd/{device}-{number}/#", 1)
        self.wait_until_rows_leave_memory()
        self.assertGreater(self.broker.metric("troupe_storage_wildcard_filter_bytes"), 0)

        def publish_to_all(number: int) -> None:
            with self.client("backend") as backend:
                for device in range(DEVICES):
                    backend.publish_acked(f"cmd/{device}-{number}/set/power", b"on")
                backend.publish_acked("cmd/unknown/set/power", b"on")

        publish_to_all(7)
        self.restart()
        publish_to_all(8)
        for device in range(DEVICES):
            with self.back(f"device-{device}") as client:
                self.assertEqual([f"cmd/{device}-{number}/set/power" for number in (7, 8)],
                                 sorted(x.topic for x in receive_messages(client, 2)))
                self.silent(client)


if __name__ == "__main__":
    unittest.main()

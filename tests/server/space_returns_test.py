#!/usr/bin/env python3
"""A disk that is really full takes messages again within a minute of their deletion."""

import pathlib
import signal
import unittest

from tests.support.backlogs import FULL, MEGABYTE, durable, fill, leave_session
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.small_disk import Disk, isolate_mounts
from tests.support.tiers import IS_LONG, long_tier
from tests.support.waiting import eventually


def setUpModule():
    isolate_mounts()


class SpaceReturns(unittest.TestCase):
    def setUp(self):
        self.disk = Disk(4_000)
        self.addCleanup(self.disk.close)
        self.start()
        leave_session(self.broker.port, "ledger", "pay/#")

    def start(self):
        self.broker = self.enterContext(Broker(
            *(() if IS_LONG else ("storage.flush_interval=100ms",)), http=True,
            data_dir=pathlib.Path(self.disk.at) / "data"))
        self.till = self.enterContext(Client(self.broker.port)).connect("till")

    def make_full(self):
        """After a restart, the messages are in sorted files."""
        self.broker.end()
        self.start()
        self.disk.leave_free(FULL)
        eventually(lambda: self.broker.metric("troupe_storage_disk_level") == 2)

    def drain(self, name, count):
        with durable(self.broker.port, name) as client:
            for _ in range(count):
                client.take(1)
            client.ping()

    def wait_for_space(self, state_megabytes):
        def state_bytes():
            try:
                return sum(x.stat().st_size for x in (self.broker.data_dir / "state.db").iterdir())
            except FileNotFoundError:
                return float("inf")

        eventually(lambda: self.broker.metric("troupe_storage_disk_level") < 2
                   and state_bytes() < state_megabytes * MEGABYTE,
                   lambda: f"{self.disk.free()} bytes free, {state_bytes()} of state", 60)
        self.assertEqual(0, self.till.publish_acked("pay/1", b"x"))

    def test_after_the_backlog_was_delivered(self):
        count = fill(self.till, "pay", 900)
        self.make_full()
        self.drain("ledger", count)
        self.wait_for_space(15)

    @long_tier
    def test_after_a_crash(self):
        count = fill(self.till, "pay", 900)
        self.make_full()
        self.drain("ledger", count)
        self.till.socket.close()
        self.broker.wait_until_empty()
        self.broker.end(signal.SIGKILL)
        self.start()
        self.wait_for_space(15)

    @long_tier
    def test_when_a_backlog_larger_than_the_free_space_stays_in_the_same_files(self):
        leave_session(self.broker.port, "archive", "pictures/#")
        for _ in range(75):
            fill(self.till, "pay", 20)
            fill(self.till, "pictures", 40)
        self.make_full()
        self.drain("ledger", 1_500)
        self.wait_for_space(400)
        self.drain("archive", 3_000)

    @long_tier
    def test_after_a_stream_was_deleted(self):
        self.broker.ask("stream", "create", "all", "readings/#", "--max-shard-bytes", "256MB")
        fill(self.till, "readings", 900)
        self.make_full()
        self.broker.ask("stream", "delete", "all")
        self.wait_for_space(15)


if __name__ == "__main__":
    unittest.main()

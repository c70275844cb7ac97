#!/usr/bin/env python3
"""Messages that nothing stores need neither the log nor a disk.

usage: unlogged_test.py [TEST...]
"""

import unittest

from tests.cluster.processes.disk_case import MEGABYTE, QUOTA_EXCEEDED, TOPICS, DiskCase
from tests.support.api import Api, administrator
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS
from tests.support.disk_faults import SLOW_SYNCS

NO_MATCHING_SUBSCRIBERS = 0x10


class Unlogged(DiskCase):
    def exchange(self, publisher: Client, listener: Client) -> None:
        for topic in TOPICS:
            publisher.publish("live/" + topic, b"0")
            self.assertEqual(publisher.publish_acked("live/" + topic, b"1"), 0)
            self.assertEqual([x for _, x in listener.take(2)], [b"0", b"1"])

    def entries(self) -> float:
        return self.a.metric("troupe_shard_entries")

    def test_transient_messages_need_no_log_entry_and_no_disk(self) -> None:
        a, b, c = self.cluster.nodes
        # On a loaded machine, a node could otherwise count as distant.
        self.start(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "shards.count=4", "cluster.order_wait=10s")
        publisher, listener = self.client(b, "publisher"), self.client(c, "listener")
        api = self.enterContext(Api(a, administrator(a)))
        self.wait_for(lambda: publisher.publish_acked("live/x") == NO_MATCHING_SUBSCRIBERS)
        message = {"topic": "live/x", "payload": "x"}
        self.wait_for(lambda: api.ask("POST", "/publish", message)[0] == 202)
        listener.subscribe("live/#", 1)
        api.post("/publish", message)
        self.assertEqual(listener.take(1), [("live/x", b"x")])

        # An election does need the disks, so the balancing of leaders has to be over.
        self.wait_for(lambda: set(self.leaders(a)) == {"a", "b", "c"})

        # The connects and the elections write entries for a moment.
        def writes_no_entry() -> bool:
            before = self.entries()
            self.exchange(publisher, listener)
            return self.entries() == before
        self.wait_for(writes_no_entry)

        # With a sync for each acknowledgement, there would be 48 for each of two replicas.
        def slow_syncs() -> int:
            return sum(x.get(SLOW_SYNCS) for x in self.disks.values())
        for disk in self.disks.values():
            disk.delay_syncs(500)
        self.exchange(publisher, listener)
        self.assertLess(slow_syncs(), len(TOPICS))

        for disk in self.disks.values():
            disk.heal()
            disk.report_free(MEGABYTE)
        self.wait_for(lambda: publisher.publish_acked(TOPICS[0]) == QUOTA_EXCEEDED)
        self.exchange(publisher, listener)


if __name__ == "__main__":
    unittest.main(verbosity=2)

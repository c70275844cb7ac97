#!/usr/bin/env python3
"""One node's full disk costs no acknowledged message while the other nodes have space."""

import unittest

from tests.cluster.processes.promise_case import DURABLE, PromiseCase
from tests.support.cluster import Node
from tests.support.disk_faults import DiskFaults
from tests.support.waiting import wait_until


class FullDisk(PromiseCase):
    # The backlog counts towards a quota only once it is flushed and swept.
    settings = ("storage.flush_interval=200ms", "storage.tail=0MB", "storage.sweep_interval=1s")

    def prepare(self) -> None:
        self.disk = DiskFaults(self.cluster.directory / "faults")
        self.addCleanup(self.disk.close)

    def environment(self, node: Node) -> dict[str, str]:
        return self.disk.env if node is self.b else {}

    def test_it_puts_no_offline_session_over_its_quota(self) -> None:
        with self.client(self.a, "archive", **DURABLE) as archive:
            archive.subscribe("orders/#", 1)
        publisher, accepted = self.client(self.b, "publisher"), []

        def publish(payload: bytes) -> None:
            # A retained message is acknowledged even if its only subscriber is over its quota.
            if publisher.publish_acked("orders/1", payload, retain=True) in (0, 0x10):
                accepted.append(payload)

        def publish_until_suspended() -> bool:
            publish(b"%d" % len(accepted))
            return "suspend" in self.b.log()

        publish(bytes(1_000))
        wait_until(lambda: self.b.ask("backlog"), interval=0.5)
        self.disk.report_free(1 << 20)
        wait_until(publish_until_suspended, self.b.log)
        archive, received = self.client(self.a, "archive", **DURABLE), set()
        self.assertEqual(0, self.client(self.a, "last").publish_acked("orders/1", b"end", True))
        while b"end" not in received:
            received.add(archive.take(1)[0][1])
        lost = set(accepted) - received
        self.assertEqual(0, len(lost), f"of {len(accepted)} acknowledged messages are lost")


if __name__ == "__main__":
    unittest.main(verbosity=2)

#!/usr/bin/env python3
"""A member's start or shutdown fails, and the other nodes go on.

usage: start_stop_test.py [TEST...]
"""

import signal
import unittest

from tests.cluster.processes.counting import Publisher, wait_for_acks
from tests.cluster.processes.disk_case import MEGABYTE, DiskCase
from tests.support.waiting import PATIENCE

EXIT_UNAVAILABLE, EXIT_STORAGE = 4, 5


class Starts(DiskCase):
    def test_a_start_that_fails_after_joining_exits_with_its_reason(self) -> None:
        self.start()
        self.client(self.a, "keeper", clean=False, expiry=3600).subscribe("count/#", 1)
        publisher = Publisher("publisher", [self.b.port])
        publisher.start()
        self.addCleanup(publisher.join, PATIENCE)
        self.addCleanup(publisher.stopping.set)
        self.c.end()
        # Listeners are opened last, when the peers already send to this node's replicas.
        occupied = self.c.directory / "occupied"
        occupied.write_text("not a socket")
        for _ in range(10):
            wait_for_acks([publisher], 10)
            # glibc overwrites freed memory, so that using it ends the process.
            self.c.start(f"listeners.unix.default.bind={occupied}", env={"MALLOC_PERTURB_": "165"})
            self.assertEqual(EXIT_UNAVAILABLE, self.c.process.wait(PATIENCE), self.c.log())
            self.assertIn("the cluster has a quorum", self.c.log())
            self.assertIn("troupe: listener unix:default", self.c.log(), self.c.log())

    def test_a_member_that_starts_on_a_full_disk_withdraws(self) -> None:
        a, b, c = self.cluster.nodes
        self.start()
        c.kill()
        publisher = self.client(b, "publisher")
        self.publish(publisher)
        self.disks[c].report_free(MEGABYTE)
        c.start(env=self.disks[c].env)
        self.publish(publisher)
        self.wait_for(lambda: self.disk_of(c, b).get("suspended"))
        self.assertIn("node_disk_full:c", self.wait_for(lambda: self.alarms(b)))
        self.wait_until_others_lead(c, b)
        self.publish(publisher)
        self.check_delivery(a)

    def test_a_member_whose_writes_fail_during_its_start_delays_nobody(self) -> None:
        _, b, c = self.cluster.nodes
        self.start()
        c.kill()
        publisher = self.client(b, "publisher")
        self.publish(publisher)
        disk = self.disks[c]
        disk.delay_syncs(500)  # The start then needs seconds to catch up.
        c.start(env=disk.env)
        self.wait_for(lambda: "getting ready" in c.log())
        disk.fail_writes()
        self.wait_for(lambda: "restarts itself when" in c.log())
        self.assertFalse(c.is_ready())
        self.publish(publisher)
        self.wait_until_others_lead(c, b)
        disk.heal()
        c.wait_until_ready()
        self.check_delivery(c)


class Shutdowns(DiskCase):
    def test_a_node_whose_write_fails_during_its_shutdown_does_not_restart(self) -> None:
        self.start()
        node, disk = self.c, self.disks[self.c]
        self.publish(self.client(node, "publisher", clean=False, expiry=3600))
        # The shutdown waits three seconds for the others to commit the session's release.
        for other in (self.a, self.b):
            other.process.send_signal(signal.SIGSTOP)
        node.process.terminate()
        self.wait_for(lambda: "server_shutting_down" in node.log())
        disk.fail_writes()
        for other in (self.a, self.b):
            other.process.send_signal(signal.SIGCONT)
        self.wait_for(lambda: "No acknowledged message is lost" in node.log() or not node.runs())
        disk.heal()
        self.wait_for(lambda: not node.runs() or "this node restarts\n" in node.log())
        self.assertEqual(EXIT_STORAGE, node.process.poll(), node.log())


if __name__ == "__main__":
    unittest.main(verbosity=2)

"""The pause that clients see during backups, and a target that fills up while it is written."""

import os
import pathlib
import statistics
import unittest

from tests.cluster.processes.counting import Publisher, wait_for_acks
from tests.support.broker import troupe
from tests.support.client import Client
from tests.support.cluster import Cluster
from tests.support.small_disk import Disk, isolate_mounts


def setUpModule() -> None:
    isolate_mounts()


class Backups(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster())
        self.node = self.cluster.nodes[0]
        with Client(self.node.port).connect("keeper", clean=False, expiry=3600) as keeper:
            keeper.subscribe("count/#", 1)
            keeper.subscribe("large/#", 1)
        with Client(self.node.port).connect("filler") as filler:
            for i in range(200):
                self.assertEqual(0, filler.publish_acked(f"large/{i}", os.urandom(100_000)))

    def test_clients_wait_less_than_a_second(self) -> None:
        publishers = [Publisher(f"p{x.name}{i}", [x.port])
                      for x in self.cluster.nodes for i in range(2)]
        for x in publishers:
            x.start()
            self.addCleanup(x.end)
        wait_for_acks(publishers, 50)
        for x in publishers:
            x.longest = 0.0
        backups = []
        for i, node in enumerate(self.cluster.nodes * 3):
            backups.append(node.ask("backup", self.cluster.directory / str(i)))
            wait_for_acks(publishers, 10)
        longest = max(x.longest for x in publishers)
        for x in publishers:
            x.end()
        pauses = [x["pause_ms"] for x in backups]
        print(f"pause: median {statistics.median(pauses)} ms, longest {max(pauses)} ms; "
              f"longest wait for a PUBACK: {longest * 1000:.0f} ms")
        self.assertGreater(max(pauses), 0)
        self.assertLess(longest, 1.0)
        restored = troupe("restore", backups[-1]["backup"], "--data-dir",
                          self.cluster.directory / "new")
        self.assertEqual(0, restored.returncode, restored.stdout + restored.stderr)

    def test_a_full_disk_leaves_nothing_of_a_backup_or_a_restore(self) -> None:
        disk = Disk(12)  # The backup needs 20 MB.
        self.addCleanup(disk.close)
        small = pathlib.Path(disk.at)
        refused = self.node.ctl("backup", small / "backup")
        self.assertEqual(4, refused.returncode, refused.stderr)
        self.assertRegex(refused.stderr, "No space left|no room")
        self.assertEqual([], os.listdir(small))

        backup = self.node.ask("backup", self.cluster.directory / "backup")["backup"]
        refused = troupe("restore", backup, "--data-dir", small / "new")
        self.assertNotEqual(0, refused.returncode)
        self.assertIn("No space left", refused.stderr)
        self.assertEqual(["troupe.lock"], os.listdir(small / "new"))


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""A node on an old copy of its disk makes the cluster lose what an intact node still has."""

import json
import shutil
import signal
import unittest

from tests.support.broker import troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.waiting import eventually

COMMANDS = {f"cmd/{number}" for number in range(200)}
SHARDS = "shards.count=4"


def has_alarm(node):
    return "history_conflict" in {alarm["name"] for alarm in node.ask("alarms")}


class RolledBack(unittest.TestCase):
    def test_the_intact_node_keeps_its_messages_for_export_and_raises_an_alarm(self):
        cluster = self.enterContext(Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, SHARDS))
        intact, absent, copied = cluster.nodes
        with Client(intact.port) as device:
            device.connect("device", clean=False, expiry=3600).subscribe("cmd/#", 1)
        copied.process.send_signal(signal.SIGSTOP)
        copy = shutil.copytree(copied.data_dir, copied.directory / "copy",
                               ignore=shutil.ignore_patterns("*.sock", "reserve"))
        copied.process.send_signal(signal.SIGCONT)
        absent.kill()
        with Client(intact.port) as backend:
            backend.connect("backend")
            for topic in COMMANDS:
                self.assertEqual(0, backend.publish_acked(topic))
        intact.kill()
        copied.kill()
        shutil.rmtree(copied.data_dir)
        copy.rename(copied.data_dir)
        cluster.start(absent, copied)
        cluster.start(intact)

        eventually(lambda: has_alarm(intact), cluster.log)
        folder, = cluster.directory.rglob("set-aside-*")
        export = troupe("data", "export", "--data-dir", str(folder))
        self.assertEqual(0, export.returncode, export.stderr)
        self.assertLessEqual(COMMANDS, {json.loads(x)["topic"] for x in export.stdout.splitlines()})
        intact.restart()
        self.assertTrue(has_alarm(intact))
        shutil.rmtree(folder)
        eventually(lambda: not has_alarm(intact))


if __name__ == "__main__":
    unittest.main()

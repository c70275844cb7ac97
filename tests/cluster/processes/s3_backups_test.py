"""An upload of three real nodes with different keys, while its leader dies or changes."""

import os
import random
import unittest

from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.schedules import (kept_names, schedule_section, wait_for_status,
                                     wait_for_success)
from tests.support.targets.seaweedfs import UploadGate, s3_section, seaweedfs
from tests.support.waiting import eventually

EXIT_STORAGE = 5
PREFIX = "cluster"
# Together they need two parts.
PAYLOADS = [random.Random(i).randbytes(900_000) for i in range(80)]


class Uploads(unittest.TestCase):
    def test_a_dead_leaders_upload_is_aborted_and_a_former_leader_finishes_its_own(self) -> None:
        bucket = self.enterContext(seaweedfs())
        gate = UploadGate(bucket.port)
        self.enterContext(gate)
        cluster = self.enterContext(Cluster("shards.count=2", TOLERATE_SLOW_DISKS,
                                            TOLERATE_STALLS, start=False))
        keys = {node.name: cluster.directory / f"{node.name}.keys" for node in cluster.nodes}
        for node in cluster.nodes:
            self.assertEqual(0, troupe("encryption", "create-key", keys[node.name]).returncode)
            node.settings.append(f"storage.encryption_key_file={keys[node.name]}")
        cluster.start()
        with Client(cluster.nodes[0].port).connect("camera") as camera:
            for i, payload in enumerate(PAYLOADS):
                self.assertLess(camera.publish_acked(f"image/{i}", payload, retain=True), 0x80)

        gate.is_open.clear()
        sections = "\n" + schedule_section(keep=1) + s3_section(gate.port, PREFIX)
        for node in cluster.nodes:
            node.configuration.write_text(node.configuration.read_text() + sections)
            node.ask("reload")
        eventually(lambda: gate.held == 1, cluster.log)
        lost = wait_for_status(cluster.nodes[0], lambda x: x["running"])["running"]
        self.assertEqual({f"{PREFIX}/{lost['name']}/retained.rows.gz"},
                         bucket.unfinished_uploads(PREFIX))
        dead = cluster.node(lost["node"])
        dead.kill()

        eventually(lambda: gate.held >= 2, cluster.log)
        status = wait_for_status(cluster.running_member(), lambda x: x["running"])
        self.assertGreater(status["failures"], 0)
        run = status["running"]
        cluster.start(dead)
        eventually(lambda: dead.ctl("cluster", "transfer", run["node"]).returncode == 0
                   and cluster.leaders().get(0) not in (None, run["node"]), cluster.log)
        gate.is_open.set()
        status = wait_for_success(dead)
        self.assertEqual([run["name"]], kept_names(status))
        self.assertEqual({run["name"]}, bucket.folders(PREFIX))
        self.assertEqual(set(), bucket.unfinished_uploads(PREFIX))
        for node in cluster.nodes:
            self.assertEqual([], list(node.data_dir.glob("backups/*")))
        cluster.end()

        file, restored = cluster.directory / "restore.toml", cluster.directory / "restored"
        file.write_text(s3_section(bucket.port, PREFIX))
        restore = ("restore", run["backup"], "--config", file, "--data-dir", restored)
        answer = troupe(*restore, "--key-file", keys[dead.name])
        self.assertEqual(EXIT_STORAGE, answer.returncode, answer)
        self.assertIn(f"of node {run['node']}", answer.stderr)
        self.assertEqual(["troupe.lock"], os.listdir(restored))
        both = cluster.directory / "both.keys"
        both.write_text(keys[run["node"]].read_text() + keys[dead.name].read_text())
        answer = troupe(*restore, "--key-file", both)
        self.assertEqual(0, answer.returncode, answer)
        # The restored directory needs only the last key of the file.
        with (Broker(f"storage.encryption_key_file={keys[dead.name]}", "shards.count=2",
                     data_dir=restored) as broker,
              Client(broker.port).connect("reader") as reader):
            reader.subscribe("image/79")
            self.assertTrue(reader.take(1) == [("image/79", PAYLOADS[79])])


if __name__ == "__main__":
    unittest.main()

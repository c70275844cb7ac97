#!/usr/bin/env python3
"""Devices, jobs, files and streams after a recovery in which one shard lags, and after a restore.

Node c stops early. The recovered node a then loses one replica, and takes that of node c.
"""

import json
import os
import shutil
import subprocess
import time
import unittest
from typing import Any

from tests.support.api import Api, administrator
from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.devices import Registry
from tests.support.packets import Will
from tests.support.streams import messages_path, publish_all, replay
from tests.support.waiting import eventually

SETTINGS = ("shards.count=4", "storage.flush_interval=100ms", "allow_anonymous=true")
DEVICES = 24  # Each shard has some of them.
DURABLE: dict[str, Any] = {"clean": False, "expiry": 3_600}


def create_stream(node: Broker, name: str) -> None:
    node.ask("stream", "create", name, f"{name}/#", "--max-shard-bytes", "1MB")


def publish(node: Broker, stream: str, numbers: range) -> None:
    with Client(node.port).connect("writer") as writer:
        publish_all(writer, [(f"{stream}/{i % 20}", b"%d" % i) for i in numbers])


def numbers_in(api: Api, stream: str, **query: object) -> list[int]:
    return sorted(int(x["payload"]) for x in replay(api, stream, **query))


def last_cursor(api: Api, stream: str) -> str:
    meta = api.get(messages_path(stream))["meta"]
    while meta["hasnext"]:
        meta = api.get(messages_path(stream, cursor=meta["cursor"]))["meta"]
    return str(meta["cursor"])


def wait_until_queued(api: Api, job: str, count: int) -> None:
    eventually(lambda: api.get(f"/jobs/{job}")["counts"]["queued"] == count,
               lambda: api.get(f"/jobs/{job}"))


def run_job(api: Api, job: str, kind: str) -> None:
    api.post("/jobs", {"id": job, "target": {"kind": kind}, "document": {}}, 201)
    wait_until_queued(api, job, DEVICES)


class UnevenRecovery(unittest.TestCase):
    cluster: Cluster
    node: Node
    key: str
    cursor: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(
            Cluster(*SETTINGS, TOLERATE_SLOW_DISKS, TOLERATE_STALLS, http=True))
        a, b, c = cls.cluster.nodes
        cls.node = a
        cls.cluster.wait_until_placed()
        cls.key = administrator(a)
        with Api(a, cls.key) as api, Client(a.port) as lost:
            registry = Registry(api)
            for i in range(DEVICES):
                registry.device(f"atm-{i}")
            run_job(api, "early", "atm")
            api.put("/files/early", b"firmware", 201)
            create_stream(a, "early")
            publish(a, "early", range(40))
            with Client(a.port).connect("watcher", **DURABLE) as watcher:
                watcher.subscribe("will", 1)
            lost.connect("lost", keep_alive=0, will=Will("will", "gone", qos=1))
            eventually(lambda: a.ctl("cluster", "verify").returncode == 0, cls.cluster.log)
            c.end()

            publish(a, "early", range(40, 80))  # Each shard has a leader again.
            for i in range(DEVICES):
                registry.device(f"screen-{i}", kind="screen", group="west/outlet-1")
            run_job(api, "late", "screen")
            api.put("/files/late", bytes(1 << 20), 201)  # Each shard has one part.
            create_stream(a, "late")
            cls.cursor = last_cursor(api, "early")
            a.kill()
            b.kill()
        shutil.copytree(a.data_dir, cls.cluster.directory / "left",
                        ignore=shutil.ignore_patterns("*.sock"))

    def setUp(self) -> None:
        self.node.end()
        shutil.rmtree(self.node.data_dir)
        shutil.copytree(self.cluster.directory / "left", self.node.data_dir)

    def run_program(self, *words: object) -> str:
        done = troupe(*words, env={"TROUPE_SHARDS__COUNT": "4"})
        self.assertEqual(0, done.returncode, done.stdout + done.stderr)
        return str(done.stdout)

    def check_data(self) -> str:
        return self.run_program("data", "check", "--data-dir", self.node.data_dir)

    def recover(self, lagging_shard: int, *words: str) -> tuple[str, Api]:
        """Starts the recovered node. @returns the command's output, and the node's API"""
        node = self.node
        subprocess.run([os.environ["TROUPE_EDIT_SHARDS"], "erase", node.data_dir,
                        str(lagging_shard)], check=True)
        output = self.run_program(
            "ctl", "--data-dir", node.data_dir, "--config", node.configuration, "cluster",
            "recover", "--from", self.cluster.nodes[2].data_dir, "--accept-loss", *words)
        print(output, flush=True)
        self.assertNotIn("disagree", self.check_data())
        self.cluster.start(node)
        api = self.enterContext(Api(node, self.key))
        eventually(lambda: api.ask("GET", "/stream/early")[0] == 200, node.log)
        return output, api

    def assert_old_cursor_gets_new_messages(self, api: Api) -> None:
        publish(self.node, "early", range(80, 120))
        self.assertEqual(list(range(80, 120)), numbers_in(api, "early", cursor=self.cursor))

    def test_the_metadata_lags(self) -> None:
        output, api = self.recover(0, "--will-hold", "10m")
        self.assertRegex(output, r"executions without a job that were canceled: \d+ \(late\)")
        self.assertIn("changed or deleted: 3 (late)", output)
        self.assertIn("parts without a firmware file that were erased: 3", output)
        self.assertIn("until their clients return: 1.", output)

        devices = api.get("/devices")["data"]
        screens = [x["name"] for x in devices if x["kind"] == "screen"]
        self.assertTrue(screens)
        self.assertEqual(screens, [x["name"] for x in devices if not x["enabled"]])
        self.assertIn(f"were disabled: {len(screens)} ", output)
        self.assertEqual([], api.get(f"/devices/{screens[0]}/jobs")["data"])
        self.assertEqual("paused", api.get("/jobs/early")["status"])
        for path in ("/jobs/late", "/files/late", "/stream/late"):
            api.get(path, 404)
        run_job(api, "late", "atm")  # The shards have had later revisions of this ID.
        self.assert_old_cursor_gets_new_messages(api)

        with Client(self.node.port).connect("writer") as writer:
            writer.publish_acked("will", b"marker")
        with Client(self.node.port).connect("watcher", **DURABLE) as watcher:
            self.assertEqual([("will", b"marker")], watcher.take(1))
        self.assertEqual(0, self.node.end())
        self.check_data()

    def test_another_shard_lags(self) -> None:
        output, api = self.recover(1)
        self.assertIn("firmware files that were discarded: 1 (late)", output)
        self.assertIn("copies of kinds that were replaced: 1 (screen)", output)
        self.assertIn("Jobs that were paused: 2.", output)
        self.assertEqual(["early"], [x["name"] for x in api.get("/files")["data"]])
        api.put("/files/late", bytes(1 << 20), 201)

        screens = [x for x in api.get("/devices")["data"] if x["kind"] == "screen"]
        self.assertTrue(0 < len(screens) < DEVICES and all(x["enabled"] for x in screens), screens)
        self.assertEqual(200, api.ask("POST", "/jobs/late/resume")[0])
        wait_until_queued(api, "late", len(screens))
        publish(self.node, "late", range(40))
        self.assertEqual(list(range(40)), numbers_in(api, "late"))
        self.assert_old_cursor_gets_new_messages(api)

        with Client(self.node.port).connect("watcher", **DURABLE) as watcher:
            self.assertEqual([("will", b"gone")], watcher.take(1))
        self.assertEqual(0, self.node.end())
        self.check_data()

    def test_the_messages_of_a_killed_node_are_exported_once(self) -> None:
        output = self.run_program("data", "export", "--data-dir", self.node.data_dir)
        rows = [json.loads(line) for line in output.splitlines()]
        self.assertEqual(list(range(80)), sorted(
            int(x["payload"]) for x in rows if x["topic"].startswith("early/")))


class Restore(unittest.TestCase):
    def test_a_cursor_from_after_the_backup_skips_no_new_message(self) -> None:
        old = self.enterContext(Broker(*SETTINGS, http=True))
        key = administrator(old)
        backup, restored = old.directory / "backup", old.directory / "restored"
        create_stream(old, "plant")
        publish(old, "plant", range(40))
        old.ask("backup", backup)
        time.sleep(5)  # The restored broker does not count this time, so the cursor is ahead.
        publish(old, "plant", range(40, 80))
        with Api(old, key) as api:
            cursor = last_cursor(api, "plant")
        done = troupe("restore", backup, "--data-dir", restored)
        self.assertEqual(0, done.returncode, done.stdout + done.stderr)

        new = self.enterContext(
            Broker(*SETTINGS, "durability.max_clock_jump=0s", data_dir=restored, http=True))
        publish(new, "plant", range(80, 120))
        with Api(new, key) as api:
            self.assertEqual(list(range(80, 120)), numbers_in(api, "plant", cursor=cursor))
            self.assertEqual([], numbers_in(api, "plant", cursor=last_cursor(api, "plant")))


if __name__ == "__main__":
    unittest.main(verbosity=2)

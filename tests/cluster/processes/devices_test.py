#!/usr/bin/env python3
"""Devices in a cluster with placed shards and an edge node: with dead nodes, and after a restore.

tests/crash/devices_test.py checks the same promises under load.
"""

import hashlib
import shutil
import unittest
from typing import Any

from tests.support.api import Api, administrator
from tests.support.api_access import api_with_key, response_of
from tests.support.broker import troupe
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.devices import Device, Registry, thing_topic
from tests.support.packets import DISCONNECT
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

DURABLE = {"clean": False, "expiry": 3_600}
NAMES = [f"atm-{i}" for i in range(8)]  # They spread over the shards.
NOT_AUTHORIZED = 0x87
FIRMWARE = b"".join(hashlib.sha256(b"%d" % i).digest() for i in range(30_000))  # four parts


class DeviceCluster(unittest.TestCase):
    def start(self, *settings: str, nodes: int = 3, **kind: Any) -> None:
        self.cluster = self.enterContext(Cluster(
            "shards.count=4", TOLERATE_SLOW_DISKS, *settings, nodes=nodes, edges=1, http=True))
        self.edge, = self.cluster.edges
        self.cluster.wait_until_placed()
        self.key = administrator(self.edge)
        self.api = self.api_of(self.edge)
        self.registry = Registry(self.api)
        self.registry.kind("atm", **kind)
        for i, name in enumerate(NAMES):
            self.registry.device(name, group=f"east/outlet-{i % 2}")
        for node in self.cluster.storing:  # A node that has a later key has the groups too.
            self.enterContext(api_with_key(node, f"of-{node.name}"))

    def api_of(self, node: Node) -> Any:
        api = self.enterContext(Api(node, self.key))
        eventually(lambda: api.ask("GET", "/device_counts")[0] == 200)
        return api

    def connect(self, node: Node, name: str, **options: Any) -> Device:
        device: Device = self.enterContext(
            self.registry.connect(node.port, name, keep_alive=0, **options))
        return device

    def wait_for(self, path: str, **wanted: int) -> None:
        """Waits until the `counts` of that object have these values."""
        def counts() -> Any:
            status, answer, _ = self.api.ask("GET", path)
            return {x: answer["counts"][x] for x in wanted} if status == 200 else answer
        eventually(lambda: counts() == wanted, counts)

    def start_job(self, **fields: Any) -> None:
        self.api.post("/jobs", {"id": "fw", "target": {"kind": "atm"}, "document": {"n": 1},
                                **fields}, 201)
        self.wait_for("/jobs/fw", total=len(NAMES), queued=len(NAMES))

    def finish_job(self, device: Device) -> None:
        execution = device.accepted("jobs/start-next")["execution"]
        self.assertEqual(("fw", 1, 2), tuple(
            execution[x] for x in ("jobId", "executionNumber", "versionNumber")))
        device.accepted("jobs/fw/update", {"status": "SUCCEEDED"})

    def verify(self) -> None:
        def is_complete() -> bool:
            answer = self.edge.ctl("cluster", "verify")
            self.assertNotEqual(1, answer.returncode, answer.stdout + answer.stderr)
            return bool(answer.returncode == 0)
        eventually(is_complete)


class PlacedShards(DeviceCluster):
    def test_an_edge_node_serves_devices_while_a_storing_node_is_dead(self) -> None:
        self.start(TOLERATE_STALLS, nodes=4)
        devices = [self.connect(self.edge, name, subscribe=False) for name in NAMES]
        for device in devices:  # Exact filters mostly belong to another shard than the answers.
            for suffix in ("shadow/update/accepted", "shadow/update/delta", "jobs/notify-next",
                           "jobs/start-next/accepted", "jobs/fw/update/accepted"):
                device.subscribe(thing_topic(device.thing, suffix), 1)
            device.subscribe("$share/g/" + thing_topic(device.thing, "shadow/get/accepted"), 1)
        self.start_job()
        for device in devices:
            self.assertEqual("fw", device.next_on("jobs/notify-next")["execution"]["jobId"])
            self.assertEqual(
                1, device.accepted("shadow/update", {"state": {"reported": {"n": 1}}})["version"])
        self.wait_for("/device_counts", total=len(NAMES), online=len(NAMES))

        # This node has run the job so far.
        dead = self.cluster.node(eventually(lambda: self.cluster.leaders().get(0)))
        dead.kill()
        for device in devices:
            answer = device.accepted("shadow/update", {"state": {"desired": {"n": 2}}})
            self.assertEqual(2, answer["version"])
            self.assertEqual({"n": 2}, device.next_on("shadow/update/delta")["state"])
            self.assertEqual(2, device.accepted("shadow/get")["version"])
            self.finish_job(device)
        self.wait_for("/jobs/fw", total=len(NAMES), succeeded=len(NAMES))
        eventually(lambda: self.api.get("/jobs/fw")["status"] == "completed")

        other = self.api_of(self.cluster.running_member())
        other.put(f"/devices/{NAMES[0]}", {"enabled": False})
        other.put(f"/devices/{NAMES[1]}", {"group": "east/outlet-0"})
        other.delete(f"/devices/{NAMES[2]}")
        for device in devices[:3]:
            while (last := device.receive()) and last[0] != DISCONNECT:
                pass
            self.assertEqual(NOT_AUTHORIZED, last and last[2][0], device.thing)
        self.wait_for("/device_counts", total=len(NAMES) - 1, online=len(NAMES) - 3, offline=2)
        dead.restart()
        self.verify()


@long_tier
class LostNodes(DeviceCluster):
    def test_the_devices_of_dead_nodes_are_offline_unless_they_have_moved(self) -> None:
        self.start()
        a, _, c, edge = self.cluster.nodes
        self.api = self.registry.api = self.api_of(a)
        for i, name in enumerate(NAMES):
            self.connect(c if i % 2 else edge, name)
        self.wait_for("/device_counts", online=len(NAMES))
        c.kill()
        edge.kill()
        for name in NAMES[:4]:
            self.connect(a, name)
        for name in NAMES[4:]:
            device = self.registry.wait_for_status(name, "offline")
            self.assertEqual("node_down", device["disconnect_reason"])
        self.wait_for("/device_counts", online=4, offline=len(NAMES) - 4)
        self.assertEqual(NAMES[:4], sorted(
            x["name"] for x in self.api.get("/devices?status=online")["data"]))

    def test_timeouts_and_missing_devices_are_noticed_after_all_nodes_were_killed(self) -> None:
        self.start(TOLERATE_STALLS, missing_after="10s")
        self.start_job(timeout="10s")
        for name in NAMES:
            device = self.connect(self.edge, name)
            device.accepted("jobs/start-next")
            device.socket.close()
        self.wait_for("/device_counts", offline=len(NAMES))
        for node in self.cluster.storing:
            node.kill()
        self.cluster.start(*self.cluster.storing)
        self.api = self.api_of(self.cluster.storing[0])
        self.wait_for("/jobs/fw", total=len(NAMES), timed_out=len(NAMES))
        self.wait_for("/device_counts", offline=len(NAMES), missing=len(NAMES))
        self.verify()

    def test_a_large_cancellation_outlasts_its_leader_and_a_restore(self) -> None:
        self.start(TOLERATE_STALLS)
        total = len(NAMES) + 2_400
        rows = "".join(f"away-{i},atm\n" for i in range(total - len(NAMES)))
        self.api.post("/devices/import", f"name,kind\n{rows}".encode())
        devices = [self.connect(self.edge, name) for name in NAMES]
        self.api.post("/jobs", {"id": "fw", "target": {"kind": "atm"}, "document": {}}, 201)
        self.wait_for("/jobs/fw", queued=total)
        self.wait_for("/device_counts", online=len(NAMES))
        for device in devices:
            self.assertIn("execution", device.next_on("jobs/notify-next"))
        leader = self.cluster.node(eventually(lambda: self.cluster.leaders().get(0)))
        self.api.post("/jobs/fw/cancel")
        leader.kill()
        for device in devices:
            self.assertNotIn("execution", device.next_on("jobs/notify-next"))
        leader.restart()
        self.verify()
        backup = self.cluster.directory / "backup"
        eventually(lambda: self.edge.ctl("backup", backup).returncode == 0, self.edge.log)
        self.cluster.end()

        shutil.rmtree(leader.data_dir)
        restored = troupe("restore", backup, "--data-dir", leader.data_dir)
        self.assertEqual(0, restored.returncode, restored.stderr)
        leader.start("cluster.enable=false")
        leader.wait_until_ready()
        self.api = self.api_of(leader)
        self.wait_for("/jobs/fw", queued=0, canceled=total)
        self.assertEqual(["CANCELED"] * total, [
            x["status"] for x in self.api.get("/jobs/fw/executions?limit=10000")["data"]])

    def test_a_restored_backup_has_devices_shadows_jobs_and_files(self) -> None:
        self.start(TOLERATE_STALLS)
        a, b, c, edge = self.cluster.nodes
        self.api.put("/files/firmware", FIRMWARE, 201)
        self.start_job()
        for i, name in enumerate(NAMES):
            device = self.connect(self.cluster.nodes[i % 4], name, **DURABLE)
            device.accepted("shadow/update", {"state": {"reported": {"n": i}}})
            if i == 0:
                self.finish_job(device)
        self.wait_for("/device_counts", online=len(NAMES))
        backup = self.cluster.directory / "backup"
        eventually(lambda: edge.ctl("backup", backup).returncode == 0, edge.log)
        self.cluster.end()

        def restore() -> None:
            for node in self.cluster.nodes:
                shutil.rmtree(node.data_dir, ignore_errors=True)
            restored = troupe("restore", backup, "--data-dir", a.data_dir)
            self.assertEqual(0, restored.returncode, restored.stderr)

        def check(node: Node) -> None:
            self.api = self.api_of(node)
            self.wait_for("/device_counts", total=len(NAMES), online=0, offline=len(NAMES))
            self.wait_for("/jobs/fw", total=len(NAMES), succeeded=1)
            with response_of(self.api, "GET", "/files/firmware/download") as response:
                self.assertTrue(response.read() == FIRMWARE, "the file has changed")
            for i, name in enumerate(NAMES):
                device = self.connect(node, name, **DURABLE)
                self.assertTrue(device.session_present)
                shadow = device.accepted("shadow/get")
                self.assertEqual((1, {"reported": {"n": i}}), (shadow["version"], shadow["state"]))
            self.wait_for("/device_counts", online=len(NAMES))

        restore()
        a.start("cluster.enable=false")
        a.wait_until_ready()
        check(a)
        a.end()
        restore()
        self.cluster.start(a)
        self.cluster.start(b, c, edge)
        check(edge)
        self.verify()


if __name__ == "__main__":
    unittest.main(verbosity=2)

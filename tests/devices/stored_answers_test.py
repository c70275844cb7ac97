#!/usr/bin/env python3
"""Durable subscriptions to the answers of devices, across crashes.

The device's shard publishes an answer, and an exact filter mostly belongs to another shard.
"""

import json
import signal
import unittest
from typing import Any

from tests.support.api import Api, administrator
from tests.support.broker import Broker, troupe
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.devices import Device, Registry, thing_topic
from tests.support.packets import DISCONNECT, UNSUBACK, UNSUBSCRIBE, string
from tests.support.tiers import long_tier
from tests.support.versions import PREVIOUS_PROGRAM, needs_old_data
from tests.support.waiting import eventually

SHARDS = "shards.count=4"
DURABLE = {"clean": False, "expiry": 3_600}
NAMES = [f"atm-{i}" for i in range(4)]
ACCEPTED, DELTA, DOCUMENTS = (f"shadow/update/{x}" for x in ("accepted", "delta", "documents"))


class StoredAnswers(unittest.TestCase):
    def register(self, broker: Broker) -> None:
        self.key = administrator(broker)
        self.registry = Registry(self.enterContext(Api(broker, self.key)))
        for name in NAMES:
            self.registry.device(name)

    def use_api_of(self, broker: Broker) -> None:
        api = self.registry.api = self.enterContext(Api(broker, self.key))
        eventually(lambda: api.ask("GET", "/device_counts")[0] == 200)

    def connect(self, broker: Broker, name: str) -> Device:
        device: Device = self.enterContext(
            self.registry.connect(broker.port, name, subscribe=False, keep_alive=0, **DURABLE))
        return device

    def disconnect(self, device: Device) -> None:
        device.send(DISCONNECT << 4)
        self.assertIsNone(device.receive())

    def update_all(self) -> None:
        for name in NAMES:
            self.registry.api.post(f"/devices/{name}/shadow", {"state": {"desired": {"n": 1}}})

    def fetch(self, name: str, **options: Any) -> list[int]:
        """Returns the versions that an HTTP consumer gets."""
        messages = self.registry.api.post(
            f"/groups/{name}/fetch", {"topic": thing_topic(name, DOCUMENTS), **options})["data"]
        return [json.loads(x["payload"])["current"]["version"] for x in messages]

    def subscribe_all(self, broker: Broker) -> None:
        for name in NAMES:
            device = self.connect(broker, name)
            device.subscribe(thing_topic(name, DELTA), 1)
            device.subscribe("$share/g/" + thing_topic(name, ACCEPTED), 1)
            device.subscribe(thing_topic(name, DOCUMENTS), 1)
            device.send(UNSUBSCRIBE << 4 | 2, b"\0\1\0" + string(thing_topic(name, DOCUMENTS)))
            device.expect(UNSUBACK)
            self.disconnect(device)
            self.assertEqual([], self.fetch(name))

    def assert_all_receive(self, broker: Broker, versions: list[int]) -> None:
        for name in NAMES:
            device = self.connect(broker, name)
            self.assertTrue(device.session_present)
            for suffix in (DELTA, ACCEPTED):
                self.assertEqual(versions, [device.next_on(suffix)["version"] for _ in versions])
            self.assertEqual([], device.inbox)
            self.disconnect(device)
            fetched: list[int] = []
            while len(fetched) < len(versions):
                page = self.fetch(name, wait=30, lease=3_600)
                self.assertTrue(page, f"the consumer of {name} has only {fetched}")
                fetched += page
            self.assertEqual(versions, fetched)

    def assert_data_is_sound(self, broker: Broker) -> None:
        checked = troupe("data", "check", "--data-dir", broker.data_dir)
        self.assertEqual(0, checked.returncode, checked.stdout + checked.stderr)

    def test_a_single_node_keeps_them_when_it_is_killed(self) -> None:
        first = self.enterContext(Broker(SHARDS, http=True))
        self.register(first)
        self.subscribe_all(first)
        self.update_all()
        first.end(signal.SIGKILL)
        second = self.enterContext(Broker(SHARDS, data_dir=first.data_dir, http=True))
        self.use_api_of(second)
        self.update_all()
        self.assert_all_receive(second, [1, 2])
        self.assertEqual(0, second.end())
        self.assert_data_is_sound(second)

    @needs_old_data
    def test_a_dotted_name_gets_them_for_a_subscription_from_before_version_9(self) -> None:
        names = [f"atm.{i}@east" for i in range(4)]
        old = self.enterContext(
            Broker(SHARDS, "cluster.max_version=8", http=True, program=PREVIOUS_PROGRAM))
        self.register(old)
        for name in names:
            with Device(old.port, name).log_in("any", subscribe=False, **DURABLE) as client:
                client.subscribe(thing_topic(name, DELTA), 1)
        self.assertEqual(0, old.end())

        new = self.enterContext(Broker(SHARDS, data_dir=old.data_dir, http=True))
        self.use_api_of(new)
        for name in names:
            self.registry.device(name)
            self.registry.api.post(f"/devices/{name}/shadow", {"state": {"desired": {"n": 1}}})
            device = self.connect(new, name)
            self.assertEqual({"n": 1}, device.next_on(DELTA)["state"])
            self.disconnect(device)
        self.assertEqual(0, new.end())
        self.assert_data_is_sound(new)

    @long_tier
    def test_a_recovered_node_keeps_them_and_releases_the_devices_of_lost_nodes(self) -> None:
        cluster = self.enterContext(
            Cluster(SHARDS, TOLERATE_SLOW_DISKS, TOLERATE_STALLS, http=True))
        survivor, lost, _ = cluster.nodes
        self.register(survivor)
        self.registry.device("stranded")
        self.subscribe_all(lost)
        self.connect(lost, "stranded")
        self.registry.wait_for_status("stranded", "online")
        self.update_all()
        eventually(lambda: survivor.ctl("cluster", "verify").returncode == 0)
        for node in cluster.nodes:
            node.kill()
        recovered = troupe("ctl", "--data-dir", survivor.data_dir, "--config",
                           survivor.configuration, "cluster", "recover", "--accept-loss",
                           env={"TROUPE_SHARDS__COUNT": "4"})
        self.assertEqual(0, recovered.returncode, recovered.stdout + recovered.stderr)
        self.assert_data_is_sound(survivor)
        cluster.start(survivor)
        self.use_api_of(survivor)
        self.update_all()
        self.assert_all_receive(survivor, [1, 2])
        self.assertEqual("node_down",
                         self.registry.wait_for_status("stranded", "offline")["disconnect_reason"])


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""The presence of devices, and the events about them that rules get."""

import json
import signal
import unittest
from typing import Any

from tests.support.api import Api, administrator
from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.devices import Registry
from tests.support.packets import DISCONNECT
from tests.support.tiers import long_tier
from tests.support.waiting import eventually, wait_until

SETTINGS = ("allow_anonymous=true", "shards.count=4")


class Presence(unittest.TestCase):
    def setUp(self) -> None:
        self.broker = self.enterContext(Broker(*SETTINGS, http=True))
        self.key = administrator(self.broker)
        self.api = self.enterContext(Api(self.broker, self.key))
        self.registry = Registry(self.api)

    def connect(self, name: str) -> Any:
        return self.enterContext(self.registry.connect(self.broker.port, name, subscribe=False))

    def restart(self, number: signal.Signals) -> None:
        self.broker.end(number)
        self.broker = self.enterContext(
            Broker(*SETTINGS, directory=self.broker.directory, http=True))
        self.api = self.registry.api = self.enterContext(Api(self.broker, self.key))

    def wait_for_counts(self, **wanted: int) -> None:
        def counts() -> dict[str, int]:
            found = self.api.get("/device_counts")["counts"]
            return {key: found[key] for key in wanted}
        wait_until(lambda: counts() == wanted, counts, interval=0.05)

    def follow(self, rule: str, events: str) -> Any:
        """Returns a client to which a new rule republishes these events."""
        reader = self.enterContext(Client(self.broker.port)).connect(f"reader-{rule}")
        reader.subscribe(rule, 1)
        self.api.post("/rules", {"id": rule, "sql": f"SELECT * FROM {events}", "actions": [
            {"function": "republish", "args": {"topic": rule, "payload": "", "qos": 1}}]}, 201)
        return reader

    def test_a_device_is_online_until_its_last_connection_ends(self) -> None:
        for name in ("atm-1", "atm-2", "atm-3"):
            self.registry.device(name)
        self.assertEqual("never", self.registry.show("atm-1")["status"])
        self.enterContext(Client(self.broker.port)).connect("no-device")
        for _ in range(20):  # Each connection takes the session over.
            last = self.connect("atm-1")
        # Changes keep their order, so this one shows that the earlier ones are proposed.
        self.connect("atm-2").socket.close()
        closed = self.registry.wait_for_status("atm-2", "offline")
        self.assertEqual("tcp_closed", closed["disconnect_reason"])
        online = self.registry.wait_for_status("atm-1", "online")
        self.assertEqual("127.0.0.1", online["address"])
        self.wait_for_counts(total=3, online=1, offline=1, never=1)

        last.send(DISCONNECT << 4)
        wait_until(lambda: self.registry.show("atm-1")["disconnect_reason"] == "normal")
        offline = self.registry.show("atm-1")
        self.assertEqual("offline", offline["status"])
        self.assertLessEqual(offline["connected_at"], offline["disconnected_at"])

    def test_a_disabled_device_becomes_offline(self) -> None:
        self.registry.device("atm-1")
        self.connect("atm-1")
        self.registry.wait_for_status("atm-1", "online")
        self.api.put("/devices/atm-1", {"enabled": False})
        self.wait_for_counts(online=0, offline=1, disabled=1)

    def test_no_device_stays_online_when_the_broker_ends(self) -> None:
        self.registry.device("atm-1")
        self.registry.device("atm-2")
        for number, reason in ((signal.SIGTERM, "server_shutting_down"),
                               (signal.SIGKILL, "node_down")):
            self.connect("atm-1")
            self.connect("atm-2")
            self.wait_for_counts(online=2)
            self.restart(number)
            self.connect("atm-2")  # It may return before the lost devices are released.
            offline = self.registry.wait_for_status("atm-1", "offline")
            self.assertEqual(reason, offline["disconnect_reason"])
            self.wait_for_counts(online=1, offline=1)

    def test_rules_get_each_event_of_a_device_once_and_in_order(self) -> None:
        reader = self.follow("all", '"$events/device/#"')
        others = self.follow("others", '"$events/device_missing"')
        self.registry.kind("atm", missing_after="1s")
        self.registry.device("atm-1", attributes={"floor": "2"})

        def take(event: str, **columns: Any) -> dict[str, Any]:
            found: dict[str, Any] = json.loads(reader.take(1)[0][1])
            wanted = {"event": f"device.{event}", "clientid": "atm-1", "name": "atm-1",
                      "kind": "atm", "group": "east/outlet-1", "attributes": {"floor": "2"},
                      "group_id": self.registry.group("east/outlet-1"), **columns}
            self.assertEqual(wanted, {key: found[key] for key in wanted})
            return found

        take("changed", change="created", status="never", connected_at=None)
        device = self.connect("atm-1")
        take("online", status="online", address="127.0.0.1")
        device.socket.close()
        offline = take("offline", status="offline", reason="tcp_closed")
        take("missing", disconnected_at=offline["disconnected_at"])
        self.assertEqual("device.missing", json.loads(others.take(1)[0][1])["event"])
        self.wait_for_counts(offline=1, missing=1)
        for status in ("missing", "offline"):
            found, = self.api.get(f"/devices?status={status}")["data"]
            self.assertTrue(found["missing"])

        self.connect("atm-1")
        take("online")
        self.wait_for_counts(online=1, missing=0)
        self.api.put("/devices/atm-1", {"attributes": {"floor": "3"}})
        take("changed", change="updated", attributes={"floor": "3"}, version=2)
        self.api.delete("/devices/atm-1")
        take("changed", change="deleted", attributes={"floor": "3"})

    def test_a_disabled_device_is_not_missing_until_it_is_enabled_again(self) -> None:
        self.registry.kind("atm", missing_after="1s")
        for name in ("online", "away", "marker"):
            self.registry.device(name)
        self.connect("away").socket.close()
        self.wait_for_counts(missing=1)
        self.connect("online")
        self.wait_for_counts(online=1)
        for name in ("online", "away"):
            self.api.put(f"/devices/{name}", {"enabled": False})
        self.wait_for_counts(offline=2, missing=0)
        self.connect("marker").socket.close()
        eventually(lambda: self.registry.show("marker")["missing"])
        self.wait_for_counts(offline=3, missing=1)
        self.api.put("/devices/away", {"enabled": True})
        self.wait_for_counts(missing=2)

    def test_only_a_filter_that_names_devices_selects_their_events(self) -> None:
        context = {"event_type": "device_online"}
        for events, status in (("$events/#", 412), ("$events/device/+", 200)):
            self.api.post("/rule_test", {"sql": f'SELECT * FROM "{events}"', "context": context},
                          status)


@long_tier
class InCluster(unittest.TestCase):
    def test_presence_follows_moves_a_dead_node_and_a_recovery(self) -> None:
        cluster = self.enterContext(Cluster("shards.count=4", TOLERATE_SLOW_DISKS, http=True))
        a, b, c = cluster.nodes
        key = administrator(a)
        registry = Registry(self.enterContext(Api(a, key)))
        names = [f"atm-{i}" for i in range(12)]
        for name in names:
            registry.device(name)

        def connect(node: Any, chosen: list[str]) -> None:
            for name in chosen:
                self.enterContext(registry.connect(node.mqtt_port, name, subscribe=False))

        def wait_until_online(wanted: list[str]) -> None:
            """Also expects that the other devices were lost with their node."""
            def observe() -> Any:
                list_status, page, _ = registry.api.ask("GET", "/devices")
                counts_status, tree, _ = registry.api.ask("GET", "/device_counts")
                if (list_status, counts_status) != (200, 200):
                    return page, tree
                return tree["counts"]["online"], {
                    x["name"]: "online" if x["status"] == "online" else x["disconnect_reason"]
                    for x in page["data"]}
            states = {name: "online" if name in wanted else "node_down" for name in names}
            eventually(lambda: observe() == (len(wanted), states), observe)

        for node in (a, b, c):
            connect(node, names)
        wait_until_online(names)
        connect(a, names[:4])
        c.kill()
        connect(b, names[4:8])  # They return before their node is declared dead.
        wait_until_online(names[:8])

        b.kill()
        a.kill()
        recovered = troupe("ctl", "--data-dir", a.data_dir, "--config", a.configuration, "cluster",
                           "recover", "--accept-loss", env={"TROUPE_SHARDS__COUNT": "4"})
        self.assertEqual(0, recovered.returncode, recovered.stderr)
        cluster.start(a)
        registry.api = self.enterContext(Api(a, key))
        wait_until_online([])
        connect(a, names[::2])
        wait_until_online(names[::2])

    def test_no_device_stays_online_in_a_cluster_that_is_founded_from_a_backup(self) -> None:
        settings = ("shards.count=4", TOLERATE_SLOW_DISKS, TOLERATE_STALLS)
        cluster = self.enterContext(Cluster(*settings, http=True, start=False))
        backup = cluster.directory / "backup"
        with Cluster(*settings, http=True) as old:
            key = administrator(old.nodes[0])
            registry = Registry(self.enterContext(Api(old.nodes[0], key)))
            registry.device("atm-1")
            self.enterContext(registry.connect(old.nodes[1].mqtt_port, "atm-1", subscribe=False))
            registry.wait_for_status("atm-1", "online")
            old.nodes[0].ask("backup", backup)

        first = cluster.nodes[0]
        restored = troupe("restore", backup, "--data-dir", first.data_dir)
        self.assertEqual(0, restored.returncode, restored.stderr)
        cluster.start()
        registry.api = self.enterContext(Api(first, key))

        def wait_for(field: str, value: str) -> None:
            def show() -> Any:
                return registry.api.ask("GET", "/devices/atm-1")[1]
            eventually(lambda: show().get(field) == value, show)

        wait_for("disconnect_reason", "node_down")
        self.enterContext(registry.connect(first.mqtt_port, "atm-1", subscribe=False))
        wait_for("status", "online")


if __name__ == "__main__":
    unittest.main()

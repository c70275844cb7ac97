#!/usr/bin/env python3
"""MQTT.js and Paho with their defaults outlast the restarts of their node without any help.

Each client knows the address of one node. `./dev test` installs MQTT.js into build/mqttjs.
"""

import os
import pathlib
import subprocess
import threading
import unittest

from paho.mqtt import client as paho
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from tests.support.api import Api, administrator
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, Cluster
from tests.support.presence import STORED_EVENTS, PresenceTables
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

HERE = pathlib.Path(__file__).resolve().parent
MODULES = HERE.parents[1] / "build" / "mqttjs" / "node_modules"


class MqttJs:
    def __init__(self, port, version, name):
        self.name, self.lines = name, []
        self.process = subprocess.Popen(
            ["node", HERE / "mqttjs" / "device.js", str(port), str(version), name],
            stdout=subprocess.PIPE, text=True, env={**os.environ, "NODE_PATH": str(MODULES)})
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            self.lines.append(line.strip())

    def close(self):
        self.process.kill()
        self.reader.join()
        self.process.communicate()


class Paho:
    def __init__(self, port, version, name):
        self.name, self.lines = name, []
        lasting = Properties(PacketTypes.CONNECT)
        lasting.SessionExpiryInterval = 3_600
        is_v5 = version == 5
        self.client = paho.Client(paho.CallbackAPIVersion.VERSION2, name, protocol=version,
                                  clean_session=None if is_v5 else False)
        self.client.on_connect = self.on_connect
        self.client.on_subscribe = lambda *_: self.lines.append("subscribed")
        self.client.on_message = lambda _, __, x: self.lines.append(f"message {x.payload.decode()}")
        self.client.connect("127.0.0.1", port, properties=lasting if is_v5 else None)
        self.client.loop_start()

    def on_connect(self, client, *_):
        if "subscribed" not in self.lines:
            client.subscribe(f"cmd/{self.name}", 1)

    def close(self):
        self.client.disconnect()
        self.client.loop_stop()


class Restarts(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(
            Cluster(TOLERATE_SLOW_DISKS, STORED_EVENTS, "cluster.drain_wait=0s", http=True))
        self.devices = []

    def add_devices(self, node):
        for library in (MqttJs, Paho):
            for version in (4, 5):
                device = library(node.mqtt_port, version,
                                 f"{library.__name__}{version}-{node.name}")
                self.addCleanup(device.close)
                self.devices.append(device)
        eventually(lambda: all("subscribed" in x.lines for x in self.devices), self.report)

    def report(self):
        return {x.name: x.lines for x in self.devices}

    def send_command(self, text):
        with Client(self.cluster.running_member().mqtt_port).connect("office") as office:
            for device in self.devices:
                self.assertEqual(0, office.publish_acked(f"cmd/{device.name}", text.encode()))

    def expect_command(self, text):
        eventually(lambda: all(f"message {text}" in x.lines for x in self.devices), self.report,
                   patience=150)  # Paho doubles its pause up to two minutes.

    def restart_as_systemd_does(self, node):
        eventually(lambda: not node.ctl("cluster", "drain", "--wait").returncode, node.log)
        eventually(lambda: node.metric("troupe_drain_refused") >= 4, self.report)
        self.assertEqual(0, node.end())
        self.send_command(f"{node.name} is stopped")
        self.cluster.start(node)
        self.expect_command(f"{node.name} is stopped")

    def test_clients_return_to_a_node_that_was_drained_and_restarted(self):
        node = self.cluster.nodes[1]
        self.add_devices(node)
        self.restart_as_systemd_does(node)

    @long_tier
    def test_clients_return_to_a_node_that_has_had_no_quorum(self):
        node, *others = self.cluster.nodes
        self.add_devices(node)
        for other in others:
            other.end()
        eventually(lambda: node.metric("troupe_packets_connack_error") >= 4, self.report)
        self.cluster.start(*others)
        self.send_command("the quorum is back")
        self.expect_command("the quorum is back")

    @long_tier
    def test_a_fleet_and_its_presence_table_need_no_operator(self):
        nodes = self.cluster.nodes
        with Api(nodes[0], administrator(nodes[0])) as api:
            tables = self.enterContext(PresenceTables(api, nodes[0].mqtt_port))
        for node in nodes:
            self.add_devices(node)
        everybody = {x.name for x in self.devices}

        def expect_online(names):
            tables.expect(self.cluster.running_member().mqtt_port, everybody, names)

        def crash(node, meanwhile):
            node.kill()
            expect_online({x for x in everybody if not x.endswith(f"-{node.name}")})
            self.send_command(f"{node.name} has crashed")
            meanwhile()
            self.cluster.start(node)
            self.expect_command(f"{node.name} has crashed")
            expect_online(everybody)

        for node in nodes:
            self.restart_as_systemd_does(node)
            expect_online(everybody)
        crash(nodes[0], lambda: None)
        crash(nodes[1], lambda: self.damage_log(nodes[1], b"b is stopped"))
        self.assertTrue(any(nodes[1].data_dir.glob("set-aside-*")), "the damage was not found")

    def damage_log(self, node, text):
        """Flips a bit in each copy of a message that the node has stored."""
        files = [x for x in node.data_dir.rglob("*") if x.is_file() and text in x.read_bytes()]
        self.assertTrue(files)
        for file in files:
            file.write_bytes(file.read_bytes().replace(text, bytes([text[0] ^ 1]) + text[1:]))


if __name__ == "__main__":
    unittest.main(verbosity=2)

#!/usr/bin/env python3
"""Mosquitto bridges to the broker with its default settings.

usage: mosquitto_bridge_test.py [TEST...]
"""

import pathlib
import unittest

from tests.support.client import Client
from tests.support.cluster import serving
from tests.support.targets.daemon import Daemon, scratch_folder

NOT_AUTHORIZED = 0x87
CONFIGURATION = """listener 0 {socket}
allow_anonymous true
connection up
address 127.0.0.1:{port}
topic outlet/# out 1
"""


class MosquittoBridge(unittest.TestCase):
    def setUp(self) -> None:
        self.broker = self.enterContext(serving())
        self.watcher = self.enterContext(Client(self.broker.port)).connect("watcher")
        self.watcher.socket.settimeout(20)

    def test_the_bridge_forwards_messages_and_reports_its_state(self) -> None:
        self.watcher.subscribe("$SYS/broker/connection/+/state", 1)
        self.watcher.subscribe("outlet/#", 1)
        folder = pathlib.Path(self.enterContext(scratch_folder()))
        socket = folder / "mqtt.sock"
        (folder / "conf").write_text(CONFIGURATION.format(socket=socket, port=self.broker.port))
        with Daemon(["mosquitto", "-c", "conf"], folder, socket.exists):
            [(state, payload)] = self.watcher.take(1)
            self.assertEqual(payload, b"1")
            with Client(socket) as device:
                device.connect("device").publish_acked("outlet/7", b"paid")
            self.assertEqual(self.watcher.take(1), [("outlet/7", b"paid")])
        self.assertEqual(self.watcher.take(1), [(state, b"0")])

    def test_a_client_cannot_forge_other_system_topics(self) -> None:
        for topic in ("$SYS/broker/connection/other/state", "$SYS/broker/uptime",
                      "$SYS/brokers/troupe/clients/forger/connected"):
            with self.subTest(topic), Client(self.broker.port) as client, \
                    Client(self.broker.port) as with_will:
                client.connect("forger")
                self.assertEqual(client.publish_acked(topic, b"1"), NOT_AUTHORIZED)
                with_will.connect("forger", will=topic, code=NOT_AUTHORIZED)


if __name__ == "__main__":
    unittest.main(verbosity=2)

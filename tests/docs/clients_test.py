#!/usr/bin/env python3
"""Runs a client example of the manual through a late start, a broker crash and a lost session.

usage: clients_test.py COMMAND ...    (the host and the port are appended)
       clients_test.py FILE.java
"""

import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

from scripts.free_ports import free_port
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.java import JavaProject
from tests.support.waiting import PATIENCE, wait_until

COMMAND = sys.argv[1:]
if COMMAND[0].endswith(".java"):
    CLASS_PATH = ":".join(map(str, JavaProject("tests/docs/java").libraries))
    COMMAND = ["java", "-cp", CLASS_PATH, *COMMAND]
STATUS = "plant/sensor-1/status"
CONNACK_OF_A_NEW_SESSION = b"\x20\x03\x00\x00\x00"
SUBSCRIBE = 0x82


class Example(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(
            self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))
        self.port = free_port()
        self.output = self.folder / "output"

    def start_broker(self, data: str, port: int) -> Broker:
        return self.enterContext(Broker(f"listeners.tcp.default.bind=127.0.0.1:{port}",
                                        data_dir=self.folder / data))

    def start_device_with_a_failed_first_connection(self) -> None:
        with socket.create_server(("127.0.0.1", self.port)) as listener, \
                open(self.output, "wb") as output:
            self.device = subprocess.Popen([*COMMAND, "127.0.0.1", str(self.port)], stdout=output)
            self.addCleanup(self.device.wait)
            self.addCleanup(self.device.kill)
            listener.settimeout(PATIENCE)
            with listener.accept()[0] as connection:
                connection.recv(1024)

    def wait_for_status(self, broker: Broker, status: bytes) -> None:
        with Client(broker.port) as watcher:
            watcher.connect("watcher").subscribe(STATUS)
            while watcher.take(1) != [(STATUS, status)]:
                pass

    def send(self, broker: Broker, command: str) -> None:
        with Client(broker.port) as backend:
            backend.connect("backend").publish_acked("plant/sensor-1/command", command.encode())

    def wait_for_command(self, command: str) -> None:
        wait_until(lambda: command in self.output.read_text().splitlines(),
                   f"the device does not print {command!r}")

    def test_it_says_online_only_after_it_has_subscribed(self) -> None:
        with socket.create_server(("127.0.0.1", self.port)) as listener:
            device = subprocess.Popen([*COMMAND, "127.0.0.1", str(self.port)])
            self.addCleanup(device.wait)
            self.addCleanup(device.kill)
            listener.settimeout(PATIENCE)
            # The first connection ends without an answer to the status.
            for _ in range(2):
                with listener.accept()[0] as connection, connection.makefile("rb") as stream:
                    connection.settimeout(PATIENCE)
                    stream.read(stream.read(2)[1])
                    connection.sendall(CONNACK_OF_A_NEW_SESSION)
                    first_byte, size = stream.read(2)
                    self.assertEqual(SUBSCRIBE, first_byte)
                    connection.sendall(b"\x90\x04" + stream.read(size)[:2] + b"\x00\x01")
                    self.assertTrue(stream.read(stream.read(2)[1]).endswith(b"online"))

    def test_it_reconnects_and_misses_no_command(self) -> None:
        self.start_device_with_a_failed_first_connection()
        broker = self.start_broker("data", self.port)
        self.wait_for_status(broker, b"online")
        self.send(broker, "while connected")
        self.wait_for_command("while connected")

        # On another port, the broker has the session while the device cannot reach it.
        broker.end(signal.SIGKILL)
        broker = self.start_broker("data", 0)
        self.wait_for_status(broker, b"offline")
        self.send(broker, "while offline")
        broker.end()
        broker = self.start_broker("data", self.port)
        self.wait_for_command("while offline")

        broker.end()
        broker = self.start_broker("empty", self.port)
        self.wait_for_status(broker, b"online")
        self.send(broker, "in a new session")
        self.wait_for_command("in a new session")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])

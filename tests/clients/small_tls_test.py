#!/usr/bin/env python3
"""The TLS stacks of small devices, which ask for short records (RFC 6066, section 4)."""

import http.client
import pathlib
import random
import socket
import ssl
import subprocess
import tempfile
import unittest

from tests.server.websocket import WebSocket
from tests.support import authority
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.guards import require
from tests.support.packets import DISCONNECT
from tests.support.waiting import PATIENCE

SOURCES = pathlib.Path(__file__).parent / "small_tls"


class ShortRecords:
    """The cases for each stack, which runs as a relay between the test and the broker."""

    need = ""
    libraries = ()
    record_sizes = (512, 1_024, 4_096)

    @classmethod
    def setUpClass(cls):
        cls.folder = authority.make(
            cls.enterClassContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))
        (cls.folder / "ca.der").write_bytes(
            ssl.PEM_cert_to_DER_cert((cls.folder / "ca.pem").read_text()))
        require(cls.need)
        if cls.libraries:
            subprocess.run(["cc", SOURCES / f"{cls.need}.c", "-o", cls.folder / "relay",
                            *cls.libraries], check=True)
        settings = ["listeners.tcp.default.enable=true", "https.enable=true"]
        for section in ("listeners.ssl.small", "listeners.wss.small", "https"):
            settings += [f"{section}.bind=127.0.0.1:0",
                         f"{section}.ssl_options.certfile={cls.folder}/server.pem",
                         f"{section}.ssl_options.keyfile={cls.folder}/server.key"]
        cls.broker = cls.enterClassContext(Broker(*settings, http=True))

    def start_relay(self, port, record_size, end):
        with socket.create_connection(("127.0.0.1", port)) as server:
            return subprocess.Popen(
                [self.folder / "relay", str(server.fileno()), str(record_size),
                 self.folder / "ca.der"], stdin=end, stdout=end, pass_fds=[server.fileno()])

    def tunnel(self, listener, record_size=1_024):
        """Returns a socket whose bytes reach the listener through the stack."""
        near, far = socket.socketpair()
        with far:
            relay = self.enterContext(
                self.start_relay(self.broker.port_of(listener), record_size, far))
        self.addCleanup(relay.kill)
        near.settimeout(PATIENCE)
        return self.enterContext(near)

    def device(self, record_size=1_024):
        client = Client(self.broker.port)
        client.socket.close()
        client.socket = self.tunnel("ssl:small", record_size)
        return client

    def backend(self):
        return self.enterContext(Client(self.broker.port)).connect("backend")

    def check_payloads(self, device):
        backend = self.backend()
        device.connect("device").subscribe("down", 1)
        backend.subscribe("up")
        for size in (1, 1_024, 16_385, 40_000, 600_000):
            payload = random.Random(size).randbytes(size)
            self.assertEqual(0, backend.publish_acked("down", payload))
            self.assertTrue(device.take(1) == [("down", payload)], f"{size} bytes are damaged")
            device.publish("up", payload)
            self.assertTrue(backend.take(1) == [("up", payload)], f"{size} bytes are damaged")

    def test_payloads_arrive_whole_in_both_directions(self):
        for record_size in self.record_sizes:
            with self.subTest(record_size=record_size):
                self.check_payloads(self.device(record_size))

    def test_payloads_arrive_whole_through_websocket(self):
        device = WebSocket(None, on=self.tunnel("wss:small"))
        self.check_payloads(device.open())

    def test_commands_that_have_waited_arrive_whole(self):
        session = {"client_id": "sleeper", "clean": False, "expiry": 600}
        with Client(self.broker.port).connect(**session) as sleeper:
            sleeper.subscribe("cmd", 1)
            sleeper.send(DISCONNECT << 4)
            self.assertIsNone(sleeper.receive())
        backend = self.backend()
        commands = [("cmd", random.Random(i).randbytes(720)) for i in range(30)]
        for command in commands:
            self.assertEqual(0, backend.publish_acked(*command))
        self.assertTrue(self.device().connect(**session).take(30) == commands, "damaged")

    def test_an_https_response_arrives_whole(self):
        def body_from(connection):
            connection.sendall(b"GET /api/v5/openapi.json HTTP/1.1\r\nHost: localhost\r\n\r\n")
            with http.client.HTTPResponse(connection) as response:
                response.begin()
                return response.read()

        with socket.create_connection(("127.0.0.1", self.broker.port_of("http")),
                                      PATIENCE) as plain:
            expected = body_from(plain)
        self.assertGreater(len(expected), 100_000)
        self.assertTrue(body_from(self.tunnel("https")) == expected, "damaged")


class MbedTls(ShortRecords, unittest.TestCase):
    need = "mbedtls"
    libraries = ("-lmbedtls", "-lmbedx509", "-lmbedcrypto")
    record_sizes = (1_024, 2_048, 4_096)  # It needs the server's certificate in one record.


class BearSsl(ShortRecords, unittest.TestCase):
    need = "bearssl"
    libraries = ("-lbearssl",)


class OpenSslWithTls13(ShortRecords, unittest.TestCase):
    """Debian's small stacks speak only TLS 1.2."""

    need = "openssl"

    def start_relay(self, port, record_size, end):
        return subprocess.Popen(
            ["openssl", "s_client", "-quiet", "-tls1_3", "-maxfraglen", str(record_size),
             "-connect", f"127.0.0.1:{port}"], stdin=end, stdout=end, stderr=subprocess.DEVNULL)


if __name__ == "__main__":
    unittest.main()

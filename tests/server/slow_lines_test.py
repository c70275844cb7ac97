#!/usr/bin/env python3
"""A connection stays open while its peer's TCP acknowledges bytes, however few."""

import http.client
import random
import socket
import tempfile
import time
import unittest

from tests.support.api import Api, administrator
from tests.support.authority import make
from tests.support.broker import Broker
from tests.support.client import Client, tls_context
from tests.support.observer import Observer
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, wait_until

FIRMWARE = random.Random(1).randbytes(500_000)


def small_socket(port: int) -> socket.socket:
    """Has the TCP window of a microcontroller, about 2,880 bytes."""
    made = socket.socket()
    made.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 2_880)
    made.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1_440)
    made.settimeout(PATIENCE)
    made.connect(("127.0.0.1", port))
    return made


def read_slowly(connection: socket.socket, bytes_per_s: int, seconds: int) -> bytes:
    got = bytearray()
    for _ in range(10 * seconds):
        got += connection.recv(bytes_per_s // 10)
        time.sleep(0.1)
    return bytes(got)


class Devices(unittest.TestCase):
    def start(self, *options: str) -> None:
        self.broker = self.enterContext(
            Broker(*("listeners.tcp.default.tcp_options." + x for x in options)))

    def download(self, connection: socket.socket | None = None,
                 payload: bytes = FIRMWARE) -> Client:
        """Returns a device to which the payload is on its way."""
        self.watcher = self.enterContext(Observer(self.broker.port, "watcher"))
        self.watcher.subscribe("gone")
        device = self.enterContext(Client(self.broker.port))
        device.socket.close()
        device.socket = connection or small_socket(self.broker.port)
        device.connect("device", keep_alive=0, will="gone").subscribe("firmware", 1)
        with Client(self.broker.port).connect("backend") as backend:
            self.assertEqual(0, backend.publish_acked("firmware", payload))
        return device

    def check_arrival(self, device: Client, payload: bytes = FIRMWARE) -> None:
        self.assertTrue(device.take(1) == [("firmware", payload)], "the payload is damaged")
        device.ping()

    def test_a_slow_reader_finishes_its_download(self) -> None:
        self.start("send_timeout=4s", "keepalive=2,2,2")
        device = self.download()
        device.input += read_slowly(device.socket, 2_500, 14)
        self.check_arrival(device)

    @long_tier
    def test_with_the_defaults_a_device_may_read_1500_bytes_a_second(self) -> None:
        self.start()
        device = self.download()
        device.input += read_slowly(device.socket, 1_500, 50)
        self.check_arrival(device)

    @long_tier
    def test_a_slow_reader_finishes_its_download_through_tls(self) -> None:
        certs = make(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))
        self.broker = self.enterContext(Broker(
            "listeners.tcp.default.enable=true", *("listeners.ssl.slow." + x for x in (
                "bind=127.0.0.1:0", "tcp_options.send_timeout=5s",
                f"ssl_options.certfile={certs}/server.pem",
                f"ssl_options.keyfile={certs}/server.key"))))
        device = self.download(tls_context(certs / "ca.pem").wrap_socket(
            small_socket(self.broker.port_of("ssl:slow")), server_hostname="localhost"))
        device.input += read_slowly(device.socket, 5_000, 15)  # 16 KB at a time
        self.check_arrival(device)

    def test_a_client_that_stops_reading_is_closed(self) -> None:
        self.start("send_timeout=1s")
        read_slowly(self.download().socket, 5_000, 1)
        self.assertEqual("gone", self.watcher.message().topic)
        wait_until(lambda: "the client does not read" in self.broker.log())

    def test_tcp_keepalive_spares_a_live_device_whose_window_is_closed(self) -> None:
        self.start("keepalive=1,1,2")
        payload = FIRMWARE[:10_000]  # The kernel takes all of it, so no write blocks.
        device = self.download(payload=payload)
        time.sleep(7)  # It writes its flash memory for twice the time of the probes.
        self.check_arrival(device, payload)


@long_tier
class Http(unittest.TestCase):
    def test_a_slow_reader_gets_a_large_response(self) -> None:
        broker = self.enterContext(Broker(http=True))
        connection = self.enterContext(small_socket(broker.port_of("http")))
        connection.sendall(b"GET /api/v5/openapi.json HTTP/1.1\r\nHost: localhost\r\n"
                           b"Connection: close\r\n\r\n")
        got = read_slowly(connection, 1_500, 35)
        while more := connection.recv(1 << 20):
            got += more
        head, _, body = got.partition(b"\r\n\r\n")
        self.assertGreater(len(body), 50_000)
        self.assertIn(f"Content-Length: {len(body)}\r\n", head.decode() + "\r\n")

    def test_a_client_that_reads_nothing_of_a_response_is_closed(self) -> None:
        broker = self.enterContext(Broker(http=True))
        connection = self.enterContext(small_socket(broker.port_of("http")))
        connection.sendall(b"GET /api/v5/openapi.json HTTP/1.1\r\nHost: localhost\r\n\r\n")

        def is_reset() -> bool:
            try:
                connection.send(b" ")
            except ConnectionError:
                return True
            return False
        wait_until(is_reset, interval=0.5)

    def test_a_slow_upload_finishes(self) -> None:
        broker = self.enterContext(
            Broker("devices.files.enable=true", "devices.files.bind=127.0.0.1:0", http=True))
        api = self.enterContext(Api(broker, administrator(broker)))
        wait_until(lambda: api.ask("GET", "/files")[0] == 200)

        def parts():
            for at in range(0, 70 * 1_500, 1_500):
                yield FIRMWARE[at:at + 1_500]
                time.sleep(1)
        connection = http.client.HTTPConnection("127.0.0.1", api.port, timeout=PATIENCE)
        self.addCleanup(connection.close)
        connection.request("PUT", "/api/v5/files/slow", parts(),
                           {"Authorization": api.headers["Authorization"]})
        self.assertEqual(201, connection.getresponse().status)


if __name__ == "__main__":
    unittest.main()

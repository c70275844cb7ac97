#!/usr/bin/env python3
"""HTTP over TLS: whom it takes, and what it tells the others."""

import http.client
import pathlib
import shutil
import socket
import ssl
import tempfile
import unittest

from tests.support import authority
from tests.support.api import Api, administrator
from tests.support.broker import ConfiguredBroker
from tests.support.client import tls_context
from tests.support.waiting import wait_until

SETTINGS = """
[https]
enable = true
bind = "127.0.0.1:0"
[https.ssl_options]
certfile = "{certs}/server.pem"
keyfile = "{certs}/server.key"
"""
MUTUAL = SETTINGS + """
cacertfile = "{certs}/ca.pem"
verify = "verify_peer"
fail_if_no_peer_cert = true
"""


class HttpsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.made = pathlib.Path(tempfile.mkdtemp(prefix="troupe-certs-"))
        cls.addClassCleanup(shutil.rmtree, cls.made, ignore_errors=True)
        authority.make(cls.made / "good", "--client", "erp")
        authority.make(cls.made / "other")

    def setUp(self):
        self.certs = pathlib.Path(tempfile.mkdtemp(prefix="troupe-certs-"))
        self.addCleanup(shutil.rmtree, self.certs, ignore_errors=True)
        shutil.copytree(self.made / "good", self.certs, dirs_exist_ok=True)

    def start(self, text=SETTINGS, **more):
        self.broker = ConfiguredBroker(text.format(certs=self.certs), **more)
        self.addCleanup(self.broker.close)
        self.port = self.broker.port_of("https")

    def connection(self, ca=None, identity=None):
        context = tls_context(ca or self.certs / "ca.pem", identity)
        made = http.client.HTTPSConnection("localhost", self.port, timeout=60,
                                           context=context)
        self.addCleanup(made.close)
        return made

    def ask(self, by, path="/status", body=None, headers=None):
        by.request("POST" if body else "GET", path, body, headers or {})
        answer = by.getresponse()
        return answer.status, answer.read()

    def certificate(self):
        """That the listener shows now."""
        with socket.create_connection(("127.0.0.1", self.port), 60) as plain:
            context = tls_context(self.certs / "ca.pem")
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
            with context.wrap_socket(plain) as tls:
                return tls.getpeercert(True)

    def test_requests_and_long_answers_on_one_connection(self):
        self.start()
        by = self.connection()
        for _ in range(3):
            self.assertEqual(self.ask(by)[0], 200)
        status, document = self.ask(by, "/api/v5/openapi.json")
        self.assertEqual(status, 200)
        self.assertGreater(len(document), 64 * 1024)
        socket_then = by.sock
        # Longer than a record, and than what is read at once.
        credentials = Api(self.broker, administrator(self.broker)).headers
        status, answer = self.ask(by, "/api/v5/publish", b"x" * 100_000, credentials)
        self.assertEqual(status, 400, answer)
        self.assertEqual(self.ask(by)[0], 200)
        self.assertIs(by.sock, socket_then)

    def test_a_slow_reader_gets_all_of_it(self):
        self.start()
        with socket.socket() as plain:
            plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            plain.connect(("127.0.0.1", self.port))
            with tls_context(self.certs / "ca.pem").wrap_socket(
                    plain, server_hostname="localhost") as tls:
                ask = b"GET /api/v5/openapi.json HTTP/1.1\r\nHost: a\r\n"
                tls.sendall((ask + b"\r\n") * 19
                            + ask + b"Connection: close\r\n\r\n")
                got = b""
                while part := tls.recv(65536):
                    got += part
        self.assertEqual(got.count(b"HTTP/1.1 200 OK\r\n"), 20)
        self.assertEqual(got.count(b'"openapi"'), 20)

    def test_it_stands_alone(self):
        """Without the listener that has no TLS."""
        self.start()
        self.assertIsNone(self.broker.http_port)
        self.assertEqual(self.ask(self.connection(), "/metrics")[0], 200)
        listeners = self.broker.ask("status")["listeners"]
        self.assertIn("https", [x["id"] for x in listeners])

    def test_a_client_that_trusts_others_is_in_the_log(self):
        self.start()
        with self.assertRaises(ssl.SSLCertVerificationError):
            self.connection(self.made / "other" / "ca.pem").request("GET", "/")
        wait_until(lambda: "handshake.failed" in self.broker.log(),
                   self.broker.log)
        line = [x for x in self.broker.log_objects()
                if x.get("cause") == "handshake.failed"][-1]
        self.assertIn("unknown ca", str(line))
        self.assertIn("127.0.0.1", str(line))
        self.assertIn("https", str(line))

    def test_programs_show_certificates_where_they_have_to(self):
        self.start(MUTUAL)
        good = self.certs / "erp.pem", self.certs / "erp.key"
        self.assertEqual(self.ask(self.connection(identity=good))[0], 200)
        other = authority.Authority(self.certs / "strangers")
        for identity in None, other.sign("erp", "/CN=erp"):
            with self.assertRaises((ssl.SSLError, ConnectionError,
                                    http.client.RemoteDisconnected)):
                self.ask(self.connection(identity=identity))
        wait_until(lambda: "unable to get local issuer" in self.broker.log()
                   and "did not return a certificate" in self.broker.log(),
                   self.broker.log)

    def test_a_reload_brings_the_new_certificate(self):
        self.start()
        there = self.connection()
        self.assertEqual(self.ask(there)[0], 200)
        before = self.certificate()
        for name in "server.pem", "server.key", "ca.pem":
            shutil.copy(self.made / "other" / name, self.certs / name)
        self.broker.reload()
        wait_until(lambda: self.certificate() != before, "the old one is shown")
        self.assertEqual(self.ask(self.connection())[0], 200)
        self.assertEqual(self.ask(there)[0], 200)
        # What is wrong changes nothing, and is named.
        (self.certs / "server.key").write_text("no key")
        log = self.broker.reload(good=False)
        self.assertIn("https.ssl_options: ", log)
        self.assertIn("server.key", log)
        self.assertEqual(self.ask(self.connection())[0], 200)

    def test_a_certificate_that_ends_soon_is_an_alarm(self):
        self.start(SETTINGS + "[alarms]\ncertificate_expiry = \"87600h\"\n")
        wait_until(lambda: f"certificate:{self.certs}/server.pem" in [
            x["name"] for x in self.broker.ask("alarms")], "there is no alarm")

    def test_http_without_tls_is_told_what_to_do(self):
        self.start()
        plain = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        self.addCleanup(plain.close)
        status, text = self.ask(plain)
        self.assertEqual(status, 400)
        self.assertIn(b"https://", text)

    def test_it_does_not_start_without_a_certificate(self):
        for text, said in (
                ("[https]\nenable = true\n", "https.ssl_options.certfile"),
                (SETTINGS.replace("server.key", "nothing.key"),
                 "https.ssl_options: ")):
            with self.assertRaisesRegex(AssertionError, said):
                self.start(text)


if __name__ == "__main__":
    unittest.main()

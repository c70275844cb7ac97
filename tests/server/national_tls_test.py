#!/usr/bin/env python3
"""SM2 certificates in every build, and TLS with SM2, SM3 and SM4 in a build against OpenSSL 4."""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest

from tests.support.api import Api, administrator
from tests.support.broker import PROGRAM, Broker, ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.national import NATIONAL, SM_OPENSSL, PipedClient, needs_sm_build
from tests.support.targets.threaded_server import web_server
from tests.support.tls_files import TlsFiles
from tests.support.waiting import PATIENCE, wait_until

EXIT_USAGE, EXIT_CONFIGURATION = 2, 3
BAD_LOGIN = 0x86
IDENTIFIER = "distid:1234567812345678"


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.sm2, self.ecdsa = self.folder / "sm2", self.folder / "ecdsa"
        self.certs(self.sm2, "--sm2", "--client", "atm-1")
        self.certs(self.ecdsa, "--client", "atm-1")

    def certs(self, *words: object) -> None:
        answer = troupe("certs", *words)
        self.assertEqual(0, answer.returncode, answer.stderr)

    def listener(self, certs: pathlib.Path, more: str = "national = true\n",
                 kind: str = "ssl") -> str:
        return (f'[listeners.{kind}.default]\nbind = "127.0.0.1:0"\n'
                f'[listeners.{kind}.default.ssl_options]\n'
                f'certfile = "{certs}/server.pem"\nkeyfile = "{certs}/server.key"\n{more}')

    def check_refusal(self, configuration: str, *words: str) -> None:
        file = self.folder / "troupe.toml"
        file.write_text(configuration)
        answer = troupe("config", "check", "--config", file, "--data-dir", self.folder / "data")
        self.assertEqual(EXIT_CONFIGURATION, answer.returncode, answer.stdout)
        for each in words:
            self.assertIn(each, answer.stdout + answer.stderr)


class Sm2Certificates(Case):
    def openssl(self, *words: object) -> "subprocess.CompletedProcess[str]":
        return subprocess.run(["openssl", *map(str, words)], capture_output=True, text=True,
                              cwd=self.sm2, timeout=PATIENCE)

    def test_they_are_signed_with_the_standard_identifier(self) -> None:
        for name in ("server.pem", "atm-1.pem"):
            text = self.openssl("x509", "-in", name, "-noout", "-text").stdout
            self.assertIn("SM2-with-SM3", text)
            self.assertIn("ASN1 OID: SM2", text)
            verify = ("verify", "-CAfile", "ca.pem", "-vfyopt")
            self.assertEqual(0, self.openssl(*verify, IDENTIFIER, name).returncode)
            self.assertNotEqual(0, self.openssl(*verify, "distid:another", name).returncode)

    def test_later_commands_follow_the_algorithm_of_the_authority(self) -> None:
        self.certs(self.sm2, "--client", "atm-2", "--revoke", "atm-1")
        self.certs(self.sm2, "--revoke", "atm-2")
        self.assertIn("ASN1 OID: SM2", self.openssl("x509", "-in", "atm-2.pem", "-text").stdout)
        revoked = self.openssl("crl", "-in", "crl.pem", "-noout", "-text").stdout
        self.assertEqual(2, revoked.count("Serial Number"))

    def test_files_of_another_authority_are_refused(self) -> None:
        other = self.folder / "other"
        self.certs(other, "--sm2", "--client", "foreign")
        (other / "foreign.pem").rename(self.sm2 / "foreign.pem")
        self.assertIn("was not signed by this CA",
                      troupe("certs", self.sm2, "--revoke", "foreign").stderr)
        (other / "crl.pem").rename(self.sm2 / "crl.pem")
        self.assertIn("belongs to another CA", troupe("certs", self.sm2, "--client", "x").stderr)

    def test_algorithms_are_not_mixed(self) -> None:
        for words, reason in (((self.ecdsa, "--sm2", "--client", "x"), "has no SM2 key"),
                              ((self.sm2, "--node", "x"), "links between nodes"),
                              ((self.folder / "new", "--sm2", "--node", "x"), "links between")):
            answer = troupe("certs", *words)
            self.assertEqual(EXIT_USAGE, answer.returncode)
            self.assertIn(reason, answer.stderr)
            self.assertFalse((words[0] / "x.pem").exists())

    def test_settings_that_contradict_national_are_refused(self) -> None:
        settings = {"max_version": "tlsv1.2", "ciphers": "HIGH", "groups": "X25519",
                    "ciphersuites": "TLS_AES_128_GCM_SHA256", "psk_file": "keys"}
        lines = "".join(f'{key} = "{value}"\n' for key, value in settings.items())
        self.check_refusal(self.listener(self.sm2, "national = true\n" + lines),
                           "cannot be combined with national", *(f".{x}" for x in settings))

    @unittest.skipIf(SM_OPENSSL, "this build has OpenSSL 4")
    def test_a_build_without_sm_tls_names_the_package(self) -> None:
        for kind in ("ssl", "wss"):
            self.check_refusal(self.listener(self.sm2, kind=kind), "national = true", "troupe-sm")
        self.check_refusal(self.listener(self.sm2, ""), "SM2 certificate", "troupe-sm")


@needs_sm_build
class NationalListener(Case):
    def start(self, more: str = "", **others: object) -> None:
        """The listener trusts both authorities, so that only `national` refuses the other one."""
        for name in ("ca.pem", "crl.pem"):
            (self.folder / name).write_text((self.sm2 / name).read_text()
                                            + (self.ecdsa / name).read_text())
        self.broker = self.enterContext(ConfiguredBroker(self.listener(self.sm2, f"""
national = true
cacertfile = "{self.folder}/ca.pem"
crlfile = "{self.folder}/crl.pem"
verify = "verify_peer"
fail_if_no_peer_cert = true
{more}"""), http=True, **others))
        self.port = self.broker.port_of("ssl:default")

    def device(self, *options: object, identity: pathlib.Path | None = None) -> PipedClient:
        identity = identity or self.sm2 / "atm-1"
        client = PipedClient(self.port, "-CAfile", self.sm2 / "ca.pem", "-cert", f"{identity}.pem",
                             "-key", f"{identity}.key", *(options or NATIONAL))
        self.addCleanup(client.close)
        return client

    def check_is_refused(self, client: PipedClient, reason: str) -> None:
        self.assertIsNone(client.receive())
        wait_until(lambda: reason in self.broker.log(), self.broker.log)

    def test_a_device_logs_in_with_its_certificate_and_gets_messages(self) -> None:
        self.start("[auth.certificate]\nenable = true\n")
        for suite in ("TLS_SM4_GCM_SM3", "TLS_SM4_CCM_SM3"):
            device = self.device(*NATIONAL, "-ciphersuites", suite).connect("device")
            device.subscribe("cash", 1)
            device.publish("cash", b"x" * 100_000)
            self.assertEqual([("cash", b"x" * 100_000)], device.take(1))
            for fact in ("TLSv1.3", suite, "SM2", "Verification: OK"):
                self.assertIn(fact, device.report())
            self.assertEqual(["atm-1"], [x["username"] for x in self.broker.ask("clients", "list")])

    def test_every_other_algorithm_is_refused(self) -> None:
        self.start()
        for options, reason in ((("-tls1_2",), "unsupported protocol"),
                                ((*NATIONAL, "-ciphersuites", "TLS_AES_128_GCM_SHA256"),
                                 "no shared cipher"),
                                (("-ciphersuites", "TLS_SM4_GCM_SM3", "-groups", "X25519"),
                                 "no suitable key share")):
            with self.subTest(reason):
                self.check_is_refused(self.device(*options), reason)
        self.check_is_refused(self.device(identity=self.ecdsa / "atm-1"),
                              "did not return a certificate")

    def test_an_sm2_key_that_another_kind_of_authority_has_certified_is_refused(self) -> None:
        def openssl(*words: object) -> None:
            subprocess.run([SM_OPENSSL, *map(str, words)], check=True, capture_output=True,
                           cwd=self.ecdsa, timeout=PATIENCE)

        openssl("genpkey", "-algorithm", "SM2", "-out", "mixed.key")
        openssl("pkey", "-in", "mixed.key", "-pubout", "-out", "mixed.pub")
        openssl("x509", "-new", "-subj", "/CN=mixed", "-force_pubkey", "mixed.pub",
                "-CA", "ca.pem", "-CAkey", "ca.key", "-out", "mixed.pem")
        self.start()
        self.check_is_refused(self.device(identity=self.ecdsa / "mixed"), "CN=mixed")

    def test_a_revoked_certificate_is_refused(self) -> None:
        self.certs(self.sm2, "--revoke", "atm-1")
        self.start()
        self.check_is_refused(self.device(), "certificate revoked")

    def test_the_server_needs_an_sm2_certificate(self) -> None:
        self.check_refusal(self.listener(self.ecdsa), "server.pem", "has no SM2 certificate")

    def storm(self, clients: int, *options: str,
              listener: str = "ssl:default") -> "subprocess.Popen[str]":
        process = self.enterContext(subprocess.Popen(
            [pathlib.Path(PROGRAM).with_name("troupe-bench"), "storm", "--clients", str(clients),
             "--port", str(self.broker.port_of(listener)), "--json", "--timeout", "120",
             "--tls", "--national", "--ca", self.sm2 / "ca.pem", "--cert", self.sm2 / "atm-1.pem",
             "--key", self.sm2 / "atm-1.key", *options], stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        return process

    def test_a_reconnect_storm_is_served_while_a_connected_client_goes_on(self) -> None:
        self.start("[overload]\nmax_handshakes = 16\n")
        connected = self.enterContext(Client(self.broker.port)).connect("connected")
        storm = self.storm(300)
        while storm.poll() is None:
            connected.ping()
            try:
                storm.wait(0.05)
            except subprocess.TimeoutExpired:
                pass
        result = json.loads(storm.communicate()[0])
        self.assertEqual((True, 300), (result["ok"], result["deliveries"]))
        self.assertEqual(0, self.broker.metric("troupe_connections_handshake_failed"))

    def test_websocket_clients_resume_their_sessions(self) -> None:
        self.start(self.listener(self.sm2, kind="wss"))
        storm = self.storm(5, "--ws", "--resume", listener="wss:default")
        result = json.loads(storm.communicate(timeout=PATIENCE)[0])
        self.assertEqual((True, 5), (result["ok"], result["tls"]["resumed"]))

    def test_a_back_end_is_asked_through_the_openssl_of_the_system(self) -> None:
        """libcurl uses the system's library, while the listener uses the private one."""
        tls = TlsFiles(self.folder / "service")
        service = self.enterContext(web_server(
            lambda request: (204 if b"right" in request.body else 404, ""), tls))
        self.start(f"""[[authentication]]
mechanism = "password_based"
backend = "http"
method = "post"
url = "https://127.0.0.1:{service.port}/"
body = {{ password = "${{password}}" }}
ssl = {{ cacertfile = "{tls.ca}", certfile = "{tls.ca}", keyfile = "{tls.directory}/ca.key" }}
""")
        self.device().connect("device", user="atm", password="right").ping()
        self.device().connect("other", user="atm", password="wrong", code=BAD_LOGIN)

    def test_connectors_trust_the_authorities_of_the_system(self) -> None:
        """The private library has other default paths, which must not be used."""
        target = self.enterContext(ConfiguredBroker(self.listener(self.ecdsa, "")))
        for authority, status in ((self.ecdsa, 204), (self.sm2, 400)):
            with Broker(http=True, env={"SSL_CERT_FILE": f"{authority}/ca.pem"}) as broker, \
                    Api(broker, administrator(broker)) as api:
                api.post("/connectors_probe", {
                    "type": "mqtt", "name": "probe", "ssl": {"enable": True},
                    "server": f"127.0.0.1:{target.port_of('ssl:default')}"}, status)

    def test_no_configuration_file_of_openssl_is_loaded(self) -> None:
        """OPENSSL_CONF takes the place of the compiled-in path; this file would end all TLS."""
        file = self.folder / "openssl.cnf"
        file.write_text("openssl_conf = a\n[a]\nalg_section = b\n[b]\n"
                        "default_properties = fips=yes\n")
        environment = {"OPENSSL_CONF": str(file)}
        self.assertNotEqual(0, subprocess.run([SM_OPENSSL, "dgst", "-sm3", file],
                                              env={**os.environ, **environment},
                                              capture_output=True).returncode)
        self.start(env=environment)
        self.device().connect("device").ping()


if __name__ == "__main__":
    unittest.main(verbosity=2)

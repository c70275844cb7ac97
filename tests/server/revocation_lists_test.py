#!/usr/bin/env python3
"""Revocation lists are listed, raise alarms before they expire, and are refreshed from URLs."""

import pathlib
import socket
import ssl
import tempfile
import unittest

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding

from tests.server.crl_server import ListServer
from tests.support.api import Api, administrator
from tests.support.broker import Broker, troupe
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.device_pki import Ca, TlsDevice
from tests.support.tenants import disconnect_reason
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, eventually

NOT_AUTHORIZED = 0x87
OFTEN = {"crl.refresh_interval": "1s"}


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ca = Ca(self.folder)

    def start(self, *settings, **more):
        self.broker = self.enterContext(Broker(*settings, data_dir=self.folder / "data", **more))

    def lists(self):
        return [x for x in self.broker.ask("certificates") if x["kind"] == "crl"]

    def alarms(self):
        return {x["name"]: x["message"] for x in self.broker.ask("alarms")
                if x["name"].startswith("crl")}

    def wait_for_alarm(self, name, words):
        eventually(lambda: words in self.alarms().get(name, ""), self.alarms)

    def open(self, name, context, **more):
        return self.enterContext(
            TlsDevice(self.broker.port_of("ssl:default"), name, context, **more))

    def log_in(self, name):
        return self.open(name, self.ca.context(self.ca.issue(f"CN={name}"))).connect(name)

    def expect_refusal(self, context, **more):
        with self.assertRaises((ssl.SSLError, ConnectionError)):
            self.open("refused", context, **more).socket.recv(1)


class FromFiles(Case):
    def test_a_list_of_72_hours_has_an_alarm_on_its_last_day_and_after_it(self):
        file = self.folder / "crl.pem"
        file.write_text(self.ca.crl(age_days=2.1, days=3))
        settings = self.ca.listener(crlfile=file)
        self.start(*settings)
        self.wait_for_alarm(f"crl:{file}", f"CN=Device CA from {file} expires in 21 hours")
        row, = self.lists()
        self.assertEqual(["listener ssl:default", str(file), 0, True],
                         [row[x] for x in ("used_by", "file", "days_left", "expires_soon")])
        self.assertRegex(self.broker.ctl("certificates").stdout, r"ssl:default +crl +CN=Device CA")
        self.log_in("in-time")

        file.write_text(self.ca.crl(age_days=4, days=3))
        self.broker.ask("reload")
        self.wait_for_alarm(f"crl:{file}", "has expired, so new connections")
        self.expect_refusal(self.ca.context(self.ca.issue("CN=late")))
        checked = troupe("config", "check", *(x for one in settings for x in ("--set", one)))
        self.assertIn("the revocation list of CN=Device CA has expired", checked.stdout)

        # The superseded list in the same file does not count.
        file.write_text(self.ca.crl(age_days=1.9, days=3) + file.read_text())
        self.broker.ask("reload")
        eventually(lambda: not self.alarms(), self.alarms)
        self.log_in("again")


class FromUrls(Case):
    def setUp(self):
        super().setUp()
        self.server = self.enterContext(ListServer(self.ca.crl(age_days=1, days=3)))
        self.settings = self.ca.listener(**{"crl.urls": self.server.url}, **OFTEN)

    def test_a_download_revokes_and_leaves_the_tickets_of_others_valid(self):
        self.start(*self.settings)
        self.assertEqual([self.server.url], [x["file"] for x in eventually(self.lists)])
        stolen = self.ca.issue("CN=stolen")
        contexts = [self.ca.context(x) for x in (stolen, self.ca.issue("CN=other"))]
        devices = [self.open(x, y).connect(x) for x, y in zip(("stolen", "other"), contexts)]
        tickets = [x.tls.session for x in devices]
        newer = self.ca.crl(stolen, age_days=0.5, days=3)
        self.server.answer = x509.load_pem_x509_crl(newer.encode()).public_bytes(Encoding.DER)
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(devices[0]))
        self.expect_refusal(contexts[0], session=tickets[0])
        devices[1].ping()
        self.assertTrue(
            self.open("other", contexts[1], session=tickets[1]).connect("other").tls.session_reused)

        self.server.answer = older = self.ca.crl(age_days=0.9, days=3)
        eventually(lambda: self.server.served.count(older) >= 2)
        self.expect_refusal(contexts[0])
        self.assertEqual({}, self.alarms())

        self.server.answer = 503
        self.broker.end()
        self.start(*self.settings)
        self.log_in("after-a-restart")
        self.expect_refusal(contexts[0])

    def test_a_download_follows_redirects_but_not_for_ever(self):
        mirror = self.enterContext(ListServer(self.server.answer))
        self.server.answer = 404
        self.server.redirects = {"/crl": "/moved?to=%2F", "/moved?to=%2F": mirror.url + "#part"}
        self.start(*self.settings)
        eventually(lambda: self.lists() or self.alarms())
        self.assertEqual([self.server.url], [x["file"] for x in self.lists()], self.alarms())
        for target, words in (("/crl", "more than five times"),
                              (f"ftp://127.0.0.1:{mirror.server_port}/crl", "neither http")):
            self.server.redirects = {"/crl": target}
            self.wait_for_alarm("crl_download:ssl:default", words)
        self.log_in("innocent")

    def test_without_a_list_nobody_gets_in_and_a_bad_one_changes_nothing(self):
        good, self.server.answer = self.server.answer, 404
        self.start(*self.settings)
        self.wait_for_alarm("crl_download:ssl:default", f"{self.server.url}: HTTP 404")
        self.expect_refusal(self.ca.context(self.ca.issue("CN=early")))
        self.server.answer = good
        eventually(lambda: not self.alarms(), self.alarms)
        before = self.lists()
        for self.server.answer, words in (
                ("<html>", "no full revocation list"),
                (Ca(self.folder).crl(age_days=0), "not signed by a CA in cacertfile"),
                (self.ca.crl(age_days=-1), "is not valid before"),
                (self.ca.crl(age_days=0.5, days=0.1), "has expired")):
            self.wait_for_alarm("crl_download:ssl:default", words)
            self.log_in("innocent")
        self.assertEqual(before, self.lists())

    @long_tier
    def test_a_download_replaces_an_expired_file_and_warns_if_the_ca_stops_issuing(self):
        file = self.folder / "crl.pem"
        file.write_text(self.ca.crl(age_days=9, days=3))
        self.server.answer = self.ca.crl(age_days=2.7, days=3)
        self.start(*self.settings, f"listeners.ssl.default.ssl_options.crlfile={file}")
        self.wait_for_alarm(f"crl:{self.server.url}", "expires in 7 hours")
        self.log_in("in-time")
        # Vault issues the next list when twelve hours are left.
        self.server.answer = self.ca.crl(age_days=2.5, days=3)
        eventually(lambda: not self.alarms(), self.alarms)

    @long_tier
    def test_https_resumes_no_session_whose_intermediate_ca_was_revoked(self):
        middle = Ca(self.folder, "CN=Branch", self.ca)
        trusted = self.folder / "both.pem"
        trusted.write_text(self.ca.own.pem + middle.own.pem)
        self.server.answer = self.ca.crl() + middle.crl()
        options = self.ca.listener(**{"crl.urls": self.server.url}, **OFTEN, cacertfile=trusted)
        self.start("https.enable=true", "https.bind=127.0.0.1:0",
                   *(x.replace("listeners.ssl.default", "https") for x in options[1:]))
        eventually(lambda: len(self.lists()) == 2)
        context = self.ca.context(middle.issue("CN=program"))

        def get(session=None):
            plain = socket.create_connection(("127.0.0.1", self.broker.port_of("https")), PATIENCE)
            with context.wrap_socket(plain, server_hostname="localhost", session=session) as link:
                link.sendall(b"GET /status HTTP/1.1\r\nHost: localhost\r\n\r\n")
                self.assertTrue(link.recv(100).startswith(b"HTTP/1.1 200"))
                self.assertEqual(session is not None, link.session_reused)
                return link.session
        ticket, before = get(get()), self.lists()
        self.server.answer = self.ca.crl(middle.own, age_days=0.5) + middle.crl()
        eventually(lambda: self.lists() != before)
        self.assertRaises((ssl.SSLError, ConnectionError), get, ticket)

    @long_tier
    def test_what_one_node_downloads_revokes_on_all(self):
        file = self.folder / "crl.pem"
        file.write_text(self.ca.crl(age_days=9))
        cluster = self.enterContext(Cluster(
            "shards.count=1", TOLERATE_SLOW_DISKS, TOLERATE_STALLS, *self.ca.listener(
                crlfile=file, **{"crl.urls": self.server.url, "crl.refresh_interval": "1h"})))
        self.broker = cluster.nodes[1]
        eventually(lambda: len(self.server.served) >= 3)
        stolen = self.ca.issue("CN=stolen")
        device = self.open("stolen", self.ca.context(stolen)).connect("stolen")
        self.server.answer = self.ca.crl(stolen, age_days=0.5)
        cluster.nodes[0].ask("reload")
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(device))

    @long_tier
    def test_a_new_node_is_not_ready_without_the_list_that_its_peers_have(self):
        good, self.server.answer = self.server.answer, 503
        cluster = self.enterContext(Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, *self.settings,
                                            nodes=1, edges=1, http=True))
        running = list(cluster.nodes)
        # No node is better than another, and clients without certificates need them.
        eventually(lambda: all(x.readiness()[0] == 200 for x in running))
        self.server.answer = good
        for self.broker in running:
            eventually(self.lists)
        self.server.answer = 503
        self.broker = edge = cluster.add(edge=True)
        self.assertEqual(503, edge.readiness()[0])
        eventually(lambda: "it lacks a valid revocation list for the listener ssl:default"
                   in edge.readiness()[1], edge.readiness)
        self.assertEqual([200, 200], [x.readiness()[0] for x in running])
        self.server.answer = good
        eventually(lambda: edge.readiness()[0] == 200, edge.readiness)
        self.log_in("in-service")

        self.server.answer = 503
        self.wait_for_alarm("crl_download:ssl:default", "HTTP 503")
        self.assertEqual(200, edge.readiness()[0])
        edge.restart()  # It has its copy.
        self.assertEqual(200, edge.readiness()[0])

    @long_tier
    def test_the_api_stores_urls(self):
        self.broker = self.enterContext(Broker(*self.ca.listener(), http=True))
        with Api(self.broker, administrator(self.broker)) as api:
            api.put("/listeners/ssl:default", {"ssl_options": {"crl": {"urls": [self.server.url]}}})
        eventually(lambda: len(self.lists()) == 1)

    def test_wrong_settings_are_named(self):
        for more, words in (({"crl.urls": "ldap://127.0.0.1/crl"}, "crl.urls: must begin with"),
                            ({"crl.urls": self.server.url, "verify": "verify_none"},
                             "crl.urls: needs verify")):
            checked = troupe("config", "check",
                             *(x for one in self.ca.listener(**more) for x in ("--set", one)))
            self.assertNotEqual(0, checked.returncode)
            self.assertIn(words, checked.stderr)


if __name__ == "__main__":
    unittest.main()

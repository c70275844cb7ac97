#!/usr/bin/env python3
"""Every certificate and CA in use is listed, and raises an alarm before it expires."""

import json
import os
import pathlib
import shutil
import tempfile
import unittest

from tests.support.api import Api, administrator
from tests.support.authority import Authority, together
from tests.support.broker import Broker, troupe
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.tls_files import TlsFiles, openssl
from tests.support.waiting import wait_until


class CertificatesCase(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(
            self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))

    def wait_for_alarms(self, broker, *files):
        """Returns the messages by file, once exactly these files have an alarm."""
        found = {}

        def matches():
            found.clear()
            found.update({x["name"].removeprefix("certificate:"): x["message"]
                          for x in broker.ask("alarms") if x["name"].startswith("certificate:")})
            return set(found) == set(map(str, files))
        wait_until(matches, lambda: str(found))
        return found


class SingleNode(CertificatesCase):
    def listed(self, broker):
        return [(x["used_by"], x["kind"], x["subject"]) for x in broker.ask("certificates")]

    def test_issuers_and_cas_of_a_listener_count_like_its_own_certificate(self):
        authority = Authority(self.folder, "Root")  # valid for 30 days
        own, key = authority.sign("own", "/CN=own", "server", "20200101000000Z", "99991231235959Z")
        old, _ = authority.sign("old", "/CN=old", "authority", "20200101000000Z", "20210101000000Z")
        chain = together(self.folder / "chain.pem", own, authority.pem)
        tls = "listeners.ssl.a.ssl_options."
        settings = ("listeners.ssl.a.bind=127.0.0.1:0", f"{tls}certfile={chain}",
                    f"{tls}keyfile={key}", f"{tls}cacertfile={old}", f"{tls}verify=verify_peer")
        broker = self.enterContext(Broker(*settings))
        self.assertEqual([("listener ssl:a", "ca", "CN=old"),
                          ("listener ssl:a", "issuer", "CN=Root"),
                          ("listener ssl:a", "certificate", "CN=own")], self.listed(broker))
        expired, issuer, lasting = broker.ask("certificates")
        self.assertLess(expired["days_left"], 0)
        self.assertIn(issuer["days_left"], (29, 30))
        self.assertEqual("9999-12-31T23:59:59Z", lasting["not_after"])
        self.assertIn('"2200-01-01T00:00:00Z"', json.dumps(broker.ask("listeners", "list")))
        self.assertRegex(broker.ctl("certificates").stdout,
                         r"2021-01-01T00:00:00Z +-\d+ +listener ssl:a +ca +CN=old")
        messages = self.wait_for_alarms(broker, chain, old)
        self.assertIn(f"CN=Root in {chain} expires in 29 days", messages[str(chain)])
        self.assertIn(f"CN=old in {old} has expired", messages[str(old)])
        checked = troupe("config", "check", *(x for one in settings for x in ("--set", one)))
        self.assertIn(f"{old}: the certificate of CN=old has expired", checked.stdout)

    def test_connectors_and_back_ends_are_listed_while_they_exist(self):
        files = TlsFiles(self.folder)  # valid for 2 days
        broker = self.enterContext(Broker(http=True))
        api = self.enterContext(Api(broker, administrator(broker)))
        self.assertEqual([], api.get("/certificates")["data"])
        connector = {"type": "mqtt", "name": "own", "server": f"127.0.0.1:{broker.port}",
                     "ssl": {"enable": True, "certfile": str(files.certificate),
                             "keyfile": str(files.key), "verify": "verify_none"}}
        api.post("/connectors", connector, 201)
        self.assertEqual([("connector mqtt:own", "certificate", "CN=localhost")],
                         self.listed(broker))
        self.wait_for_alarms(broker, files.certificate)
        api.delete("/connectors/mqtt:own")
        self.wait_for_alarms(broker)

        status, answer, _ = api.ask("POST", "/authorization/sources", {
            "type": "http", "method": "post", "url": f"https://127.0.0.1:{broker.port}/acl",
            "ssl": {"cacertfile": str(files.ca)}})
        if status == 400 and "built without" in str(answer):
            self.skipTest("this build has no HTTP back end")
        self.assertLess(status, 300, answer)
        self.wait_for_alarms(broker, files.ca)
        self.assertEqual([("authorization http", "ca", "CN=Test CA")], self.listed(broker))
        api.delete("/authorization/sources/http")
        self.wait_for_alarms(broker)


@unittest.skipUnless(os.environ.get("TROUPE_TEST_RAFT") == "1", "the build has no cluster")
class NodeCertificates(CertificatesCase):
    def test_the_alarm_lasts_until_a_reload_and_a_drain_warns_of_an_expired_certificate(self):
        cluster = self.enterContext(Cluster(
            "shards.count=1", "cluster.drain_wait=0s", TOLERATE_SLOW_DISKS, TOLERATE_STALLS,
            http=True, start=False))
        a, b, _ = cluster.nodes
        certs = cluster.directory / "certs"
        own, lasting = certs / "b.pem", shutil.copy(certs / "b.pem", self.folder)

        def reissue(days):
            openssl("x509", "-x509toreq", "-in", lasting, "-key", "b.key", "-out", "b.csr",
                    "-copy_extensions", "copy", directory=certs)
            openssl("x509", "-req", "-in", "b.csr", "-CA", "ca.pem", "-CAkey", "ca.key",
                    "-copy_extensions", "copy", "-days", days, "-out", own, directory=certs)

        def drain():
            status = a.ask("cluster", "drain", "b")
            return status["restart_problems"], status["text"]

        reissue(3)
        cluster.start()
        message = self.wait_for_alarms(b, own)[str(own)]
        self.assertIn("expires in 2 days; without a valid one, this node cannot start", message)
        self.wait_for_alarms(a)
        with Api(a, administrator(a)) as api:
            rows = api.get("/certificates")["data"]
        self.assertEqual(["b", str(own), 2], [rows[0][x] for x in ("node", "file", "days_left")])
        self.assertCountEqual(
            [(x, "cluster", kind) for x in "abc" for kind in ("certificate", "ca")],
            [(x["node"], x["used_by"], x["kind"]) for x in rows])

        reissue(-1)
        (problem,), text = drain()
        self.assertRegex(problem, "b.pem: would be refused .* has expired")
        self.assertIn("warning: it could not start again: " + problem, text)
        self.assertIn("could not start again", a.ctl("cluster", "drain", "b", "--wait").stdout)
        wait_until(lambda: "this node could not start again" in b.log(), b.log)

        shutil.copy(lasting, own)
        configuration = b.configuration.read_text()
        b.configuration.write_text("mistyped = 1\n" + configuration)
        self.assertIn("troupe.toml:1: mistyped", drain()[1])
        b.configuration.write_text(configuration)
        self.assertEqual([], drain()[0])

        self.assertEqual(2, b.ask("certificates")[0]["days_left"], "the old one is still in use")
        self.assertEqual(0, b.ctl("reload").returncode)
        self.wait_for_alarms(b)


if __name__ == "__main__":
    unittest.main()

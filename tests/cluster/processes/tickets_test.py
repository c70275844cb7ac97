#!/usr/bin/env python3
"""The nodes of a cluster resume each other's TLS sessions, and show the keys to nobody."""

import base64
import contextlib
import gzip
import pathlib
import re
import ssl
import subprocess
import tempfile
import unittest

from tests.server.crl_server import ListServer
from tests.support.api import log_in
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.device_pki import Ca, TlsDevice
from tests.support.sites import Sites
from tests.support.tiers import long_tier
from tests.support.versions import AS_OLD, PREVIOUS_PROGRAM
from tests.support.waiting import PATIENCE, eventually

CALM = (TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "allow_anonymous=true")


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ca = Ca(self.folder)
        self.identity = self.ca.issue("CN=atm")
        self.context = self.ca.context(self.identity)

    def start(self, *settings, **more):
        self.cluster = self.enterContext(
            Cluster(*CALM, *(settings or self.ca.listener()), http=True, **more))
        return self.cluster.nodes

    def ticket_of(self, node, context=None):
        with TlsDevice(node.port_of("ssl:default"), "atm", context or self.context) as device:
            return device.connect("atm").tls.session

    def resumes(self, node, ticket, context=None, listener="ssl:default"):
        """The broker refuses a bad certificate in a full handshake, which is no resumption."""
        with contextlib.suppress(ssl.SSLError, ConnectionError), TlsDevice(
                node.port_of(listener), "atm", context or self.context, ticket) as device:
            return device.tls.session_reused
        return False

    def shared_ticket(self, issuer, nodes, context=None):
        """Returns a ticket that all these nodes accept. A node that enters may renew the keys."""
        def accepted():
            ticket = self.ticket_of(issuer, context)
            return all(self.resumes(x, ticket, context) for x in nodes) and ticket
        return eventually(accepted, "the ticket is not accepted")


class Sharing(Case):
    def test_the_devices_of_a_dead_node_resume_on_the_others(self):
        nodes = self.start(edges=2)
        old = self.ca.context(self.identity)
        old.maximum_version = ssl.TLSVersion.TLSv1_2
        dead = nodes[0], nodes[-1]
        tickets = [(self.shared_ticket(x, nodes, y), y) for x in dead for y in (self.context, old)]
        for node in dead:
            node.kill()
        for node in nodes[1:-1]:
            for ticket, context in tickets:
                self.assertTrue(self.resumes(node, ticket, context))
        nodes[0].restart()
        eventually(lambda: self.resumes(nodes[0], *tickets[0]))

    @long_tier
    def test_a_ticket_gives_nothing_with_other_trust_or_a_bad_certificate(self):
        lists = self.folder / "crl.pem"
        lists.write_text(self.ca.crl())
        settings = self.ca.listener(crlfile=lists)
        a, b, c = self.start(*settings, *(x.replace(".default.", ".other.") for x in settings))
        ticket = self.shared_ticket(a, (b, c))
        self.assertFalse(self.resumes(b, ticket, listener="ssl:other"))

        brief = self.ca.context(self.ca.issue("CN=brief", days=5 / 86_400))
        expiring = self.ticket_of(a, brief)
        eventually(lambda: not self.resumes(b, expiring, brief))
        self.assertTrue(self.resumes(b, ticket))

        lists.write_text(self.ca.crl(self.identity, age_days=0.5))
        b.ask("reload")
        self.assertFalse(self.resumes(b, ticket))

    @long_tier
    def test_no_file_log_or_answer_has_a_key(self):
        nodes = self.start()
        self.shared_ticket(nodes[0], nodes)
        shown = subprocess.run(
            ["openssl", "s_client", "-tls1_2", "-cert", self.identity.file, "-key",
             self.identity.key_file, "-connect", f"127.0.0.1:{nodes[0].port_of('ssl:default')}"],
            input="", capture_output=True, text=True, timeout=PATIENCE).stdout
        # A ticket begins with its key's name, which the nodes keep and send with the key.
        name = bytes.fromhex(
            re.search(r"session ticket:\s+0000 - (.{47})", shown)[1].replace("-", " "))
        nodes[1].ask("backup", self.folder / "backup")
        with log_in(nodes[1]) as api:
            seen = [repr(api.get(x)).encode() for x in ("/listeners", "/nodes", "/configs")]
        seen.append(nodes[1].get("/metrics").encode())
        self.cluster.end()
        files = [x for y in (self.folder, self.cluster.directory) for x in y.rglob("*")]
        seen += [x.read_bytes() for x in files if x.is_file()]
        seen += [gzip.decompress(x) for x in seen if x.startswith(b"\x1f\x8b\x08")]
        for form in (name, name.hex().encode(), base64.b64encode(name[:15])):
            self.assertFalse(any(form in x for x in seen))


@long_tier
class Changes(Case):
    def test_a_removal_ends_all_tickets_and_a_new_member_ends_none(self):
        *staying, edge = self.start(edges=1)
        ticket = self.shared_ticket(staying[0], self.cluster.nodes)
        staying.append(self.cluster.add(edge=True))
        eventually(lambda: self.resumes(staying[-1], ticket))
        self.cluster.remove(edge)
        eventually(lambda: not any(self.resumes(x, ticket) for x in staying))
        self.shared_ticket(staying[0], staying)
        self.assertFalse(any(self.resumes(x, ticket) for x in staying))

    def test_a_node_without_a_revocation_list_resumes_nobody(self):
        server = self.enterContext(ListServer(self.ca.crl()))
        a, b, c = self.start(
            *self.ca.listener(**{"crl.urls": server.url, "crl.refresh_interval": "1s"}),
            *(x.replace(".default.", ".other.") for x in self.ca.listener()))
        eventually(lambda: any(x["kind"] == "crl" for x in a.ask("certificates")))
        ticket = self.shared_ticket(a, (b, c))
        with TlsDevice(a.port_of("ssl:other"), "atm", self.context) as device:
            marker = device.connect("atm").tls.session
        server.answer = 503
        b.end()
        for copy in (b.data_dir / "crls").iterdir():
            copy.unlink()
        b.restart()
        eventually(lambda: self.resumes(b, marker, listener="ssl:other"))
        self.assertFalse(self.resumes(b, ticket))
        server.answer = self.ca.crl()
        eventually(lambda: self.resumes(b, ticket))

    def test_keys_are_shared_only_after_the_upgrade(self):
        a, b, c = nodes = self.start(start=False)
        a.start(AS_OLD, program=PREVIOUS_PROGRAM)
        b.start(AS_OLD)
        c.start(AS_OLD)
        for node in nodes:
            node.wait_until_ready()
        self.cluster.wait_until_placed()
        ticket = self.ticket_of(b)
        self.assertEqual([False, True, False], [self.resumes(x, ticket) for x in nodes])
        for node in nodes:
            node.restart()
            self.cluster.wait_until_placed()
        eventually(lambda: a.ctl("cluster", "finalize").returncode == 0)
        self.shared_ticket(b, nodes)

    def test_devices_resume_in_the_other_site_after_a_switchover(self):
        sites = self.enterContext(Sites(*CALM, *self.ca.listener()))
        ticket = self.shared_ticket(sites.east[0], sites.east)
        eventually(lambda: sites.east[0].ctl("site", "switch", "west").returncode == 0)
        sites.wait_until_serving(sites.west)
        eventually(lambda: all(self.resumes(x, ticket) for x in sites.west))


if __name__ == "__main__":
    unittest.main()

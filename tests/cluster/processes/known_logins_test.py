#!/usr/bin/env python3
"""A new login costs the cluster a few bytes, and lockouts spare it on every node."""

import unittest

from tests.auth.backends.service import code_of
from tests.server.access_case import Access
from tests.support.api import log_in
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.device_pki import Ca, TlsDevice
from tests.support.devices import Registry
from tests.support.packets import connect_packet
from tests.support.tiers import long_tier
from tests.support.versions import AS_OLD, PREVIOUS_PROGRAM
from tests.support.waiting import eventually

BANNED = 0x8A
USER, PASSWORD = "alice", "in wonderland"


def begin(node, client_id, user=USER, password=PASSWORD, source=""):
    client = Client(node.port, source=source)
    client.send_data(connect_packet(5, client_id, user=user, password=password))
    return client


def lock_out(node, client_id="guesser", user=USER, source=""):
    assert BANNED in [code_of(begin(node, client_id, user, f"guess {i}", source))
                      for i in range(25)]


class KnownLogins(Access):
    def cluster(self, *settings, **more):
        return self.enterContext(Cluster(f"auth.users.file={self.users}", TOLERATE_SLOW_DISKS,
                                         TOLERATE_STALLS, *settings, http=True, **more))

    def test_edge_nodes_and_restarted_ones_spare_a_login_of_another_node(self):
        a, b, c, edge = self.cluster(edges=1).nodes
        screens = [f"screen-{i}" for i in range(20)]
        self.assertEqual({0}, {code_of(begin(a, x)) for x in screens})
        lock_out(b)
        # A node on which the user logs in before the lock arrives would not apply the lock.
        eventually(lambda: code_of(begin(edge, "new screen", password="one guess")) == BANNED)
        self.assertEqual(BANNED, code_of(begin(edge, "new screen")))
        eventually(lambda: {code_of(begin(b, x)) for x in screens} == {0})
        a.kill()
        edge.restart()
        c.restart()
        for node in edge, c:
            lock_out(node)
            self.assertEqual({0}, {code_of(begin(node, x)) for x in screens})

    def test_a_device_is_spared_at_its_last_address_and_at_earlier_ones(self):
        ca = Ca(self.directory)
        a, b, c = self.cluster(*ca.listener()).nodes
        registry = Registry(self.enterContext(log_in(a)))
        secret = registry.device("atm-1")
        with begin(a, "atm-1", None, secret, "127.0.0.2"):
            registry.wait_for_status("atm-1", "online")
        registry.wait_for_status("atm-1", "offline")
        # A login with a certificate leaves no mark, so only the row has this address.
        identity = ca.issue("CN=atm-1")
        registry.api.post("/devices/atm-1/credentials", {"fingerprint": identity.fingerprint}, 201)
        with TlsDevice(a.port_of("ssl:default"), "atm-1", ca.context(identity)) as device:
            device.connect("atm-1")
            registry.wait_for_status("atm-1", "online")
        for source, code in ("127.0.0.1", 0), ("127.0.0.4", BANNED), ("127.0.0.2", 0):
            # A known client has one guess during a lock, so it is not refused before that.
            codes = [code_of(begin(b, "atm-1", None, f"guess {i}", source)) for i in range(20)]
            self.assertNotIn(BANNED, codes)
            self.assertEqual(code, code_of(begin(b, "atm-1", None, secret, source)), source)

    @long_tier
    def test_the_other_nodes_get_only_the_marks_of_a_new_login(self):
        cluster = self.cluster(edges=1)
        leader = cluster.node(eventually(cluster.leaders)[0])  # Its own feed is not sent.
        logins, mark_bytes = 2_000, 12

        def sent_to_each_node():
            return leader.metric("troupe_cluster_feed_bytes_sent") / (len(cluster.nodes) - 1)

        before = sent_to_each_node()
        for start in range(0, logins, 100):
            clients = [begin(leader, f"screen-{i}") for i in range(start, start + 100)]
            self.assertEqual({0}, {code_of(x) for x in clients})
        # The marks have arrived when a lockout on the edge node spares a sample of the logins.
        edge, = cluster.edges
        lock_out(edge)
        for i in range(0, logins, 100):
            eventually(lambda: code_of(begin(edge, f"screen-{i}")) == 0)
        self.assertLess((sent_to_each_node() - before) / logins, 4 * mark_bytes)

    @long_tier
    def test_logins_from_before_the_upgrade_stay_known(self):
        cluster = self.cluster(start=False)
        a, b, c = cluster.nodes
        a.start(AS_OLD, program=PREVIOUS_PROGRAM)
        b.start(AS_OLD)
        c.start(AS_OLD)
        for node in cluster.nodes:
            node.wait_until_ready()
        self.assertEqual(0, code_of(begin(b, "early")))
        lock_out(a)
        eventually(lambda: code_of(begin(a, "early")) == 0)
        for node in cluster.nodes:
            cluster.wait_until_placed()
            node.restart()
        eventually(lambda: a.ctl("cluster", "finalize").returncode == 0)
        lock_out(c)
        self.assertEqual(0, code_of(begin(c, "early")))


if __name__ == "__main__":
    unittest.main()

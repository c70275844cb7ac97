#!/usr/bin/env python3
"""A new node is not ready while it lacks the keys of a JWKS that its peers have."""

import unittest

from scripts.free_ports import free_port
from tests.auth.backends.service import Service, response
from tests.support.api import Api, administrator
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.tenants import ANY_CLAIMS
from tests.support.waiting import eventually

KEYS = {"keys": [{"kty": "oct", "kid": "a", "k": 44 * "A"}]}


class Readiness(unittest.TestCase):
    def test_only_the_new_node_is_unready_during_an_outage_of_the_issuer(self) -> None:
        cluster = self.enterContext(
            Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, nodes=1, http=True))
        running, = cluster.nodes
        api = self.enterContext(Api(running, administrator(running)))
        port = free_port()

        def status() -> str:
            return str(running.ask("backends", "list")[0]["status"])

        with Service(lambda _: response(200, KEYS), port=port):
            api.post("/authentication", {"mechanism": "jwt", "use_jwks": True, **ANY_CLAIMS,
                                         "endpoint": f"http://127.0.0.1:{port}",
                                         "refresh_interval": 1})
            eventually(lambda: status() == "connected", status)
        eventually(lambda: status() == "disconnected", status)
        edge = cluster.add(edge=True)
        eventually(lambda: "lacks the back end authentication:jwt" in edge.readiness()[1],
                   edge.readiness)
        self.assertEqual((503, 200), (edge.readiness()[0], running.readiness()[0]))
        with Service(lambda _: response(200, KEYS), port=port):
            eventually(lambda: edge.readiness()[0] == 200, edge.readiness)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Back ends that are defined over the API while a node of the cluster is dead."""

import unittest

from tests.support.access_service import ACCEPTED, NOT_AUTHORIZED, AccessService, login_code
from tests.support.api import Api, administrator
from tests.support.client import Client
from tests.support.cluster import Cluster
from tests.support.waiting import eventually

HTTP = "/authentication/password_based:http"
PASSWORD = "from the service"


class Backends(unittest.TestCase):
    def test_nodes_that_start_later_serve_with_the_whole_chain(self) -> None:
        service = self.enterContext(AccessService())
        cluster = self.enterContext(Cluster(http=True))
        first, second, third = cluster.nodes
        api = self.enterContext(Api(first, administrator(first)))
        third.kill()
        # After a 503 the definition may have been committed, and exists at the next attempt.
        for path, body in (("/authorization/sources", service.source()),
                           ("/authentication", service.authenticator())):
            eventually(lambda: api.ask("POST", path, body)[0] in (200, 204, 400))
        eventually(lambda: login_code(second.port, "ann", "wrong") in (0x86, NOT_AUTHORIZED))
        status, answer, headers = api.ask("GET", HTTP + "/status")
        self.assertEqual(200, status)
        self.assertNotIn(third.name, [x["node"] for x in answer["node_status"]])
        self.assertIn(third.name, headers["Troupe-Missing-Nodes"])

        cluster.start(third)
        for node in (third, cluster.add(edge=True)):
            self.assertNotEqual(ACCEPTED, login_code(node.port, None, None))
            eventually(lambda: login_code(node.port, "ann", PASSWORD) == ACCEPTED)
            with Client(node.port).connect("c", user="ann", password=PASSWORD) as client:
                client.subscribe("other", code=NOT_AUTHORIZED)
                client.subscribe("ann/a")
        eventually(lambda: len(api.get(HTTP + "/status")["node_status"]) == 4)
        self.assertGreaterEqual(api.get(HTTP + "/status")["metrics"]["success"], 4)

        service.passwords["ann"] = "changed"
        eventually(lambda: "Troupe-Missing-Nodes" not in api.ask(
            "POST", "/authentication/node_cache/reset")[2])
        for node in cluster.nodes:
            self.assertNotEqual(ACCEPTED, login_code(node.port, "ann", PASSWORD))


if __name__ == "__main__":
    unittest.main()

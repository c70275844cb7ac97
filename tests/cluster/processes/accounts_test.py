#!/usr/bin/env python3
"""Users and rules that were made over the API of one node of three."""

import hashlib
import unittest

from tests.auth.backends.service import login
from tests.support.api import Api, administrator
from tests.support.client import Client
from tests.support.cluster import Cluster
from tests.support.versions import PREVIOUS_PROGRAM, previous_settings
from tests.support.waiting import wait_until

USERS = "/authentication/password_based:built_in_database/users"
RULES = "/authorization/sources/built_in_database/rules"
DISCONNECT = 14


class Accounts(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = Cluster(http=True)
        self.addCleanup(self.cluster.close)
        first = self.cluster.nodes[0]
        self.api = Api(first, administrator(first))
        self.addCleanup(self.api.connection.close)

    def connect(self, at: int, name: str) -> Client:
        """As soon as that node knows the user."""
        made: list[Client] = []

        def known() -> bool:
            client = Client(self.cluster.nodes[at].port)
            self.addCleanup(client.__exit__, None, None, None)
            try:
                made.append(client.connect(name, user=name, password="x"))
            except AssertionError:
                return False
            return True

        wait_until(known, f"node {at} does not know {name}")
        return made[0]

    def test_they_count_on_all_nodes(self) -> None:
        for name in ("ann", "bob", "eve"):
            self.api.post(USERS, {"user_id": name, "password": "x"}, 201)
        clients = [self.connect(at, name)
                   for at, name in enumerate(("ann", "bob", "eve"))]
        clients[2].subscribe("secret")
        self.api.delete(USERS + "/bob")
        self.assertEqual(DISCONNECT, clients[1].receive()[0])
        self.api.post(RULES + "/users", [{"username": "eve", "rules": [
            {"topic": "secret", "permission": "deny", "action": "all"}]}], 204)
        self.assertEqual(DISCONNECT, clients[2].receive()[0])
        clients[0].ping()

    def test_no_node_lets_clients_in_after_the_last_user_is_deleted(self) -> None:
        for name in ("ann", "bob"):
            self.api.post(USERS, {"user_id": name, "password": "x"}, 201)
        client = self.connect(1, "ann")
        self.cluster.nodes[2].kill()
        for name in ("bob", "ann"):
            wait_until(lambda: self.api.ask("DELETE", f"{USERS}/{name}")[0] in (204, 404),
                       f"{name} is not deleted")
        self.assertEqual(DISCONNECT, client.receive()[0])
        self.cluster.start(self.cluster.nodes[2])
        for node in self.cluster.nodes:
            with Client(node.port) as anonymous, Client(node.port) as named:
                anonymous.connect("anonymous", code=0x87)
                named.connect("ann", user="ann", password="wrong", code=0x86)


class BeforeFinalizing(unittest.TestCase):
    def test_a_node_of_version_11_gets_all_users_and_nothing_that_it_cannot_read(self) -> None:
        cluster = self.enterContext(Cluster(edges=1, http=True, start=False))
        edge = cluster.edges[0]
        for node in cluster.storing:
            node.start("cluster.max_version=11", "auth.users.hash_algorithm=md5")
        for node in cluster.storing:
            node.wait_until_ready()
        api = self.enterContext(Api(cluster.nodes[0], administrator(cluster.nodes[0])))
        for query in ("", "?user_id_type=clientid"):
            refusal = api.post(USERS + query, {"user_id": "ann", "password": "x"}, 409)
            self.assertIn("client IDs" if query else "MD5", refusal["message"])
        digest = hashlib.sha256(b"xsalt").hexdigest()
        rows = "".join(f"u{i},{digest},salt\n" for i in range(500))
        api.post(USERS.replace("/users", "/import_users"),
                 f"user_id,password_hash,salt\n{rows}".encode(), 204)
        edge.start(*previous_settings(11), program=PREVIOUS_PROGRAM)
        edge.wait_until_ready()
        self.assertEqual([0, 0, 0x86], [login(edge.port, x, "x") for x in ("u0", "u499", "ann")])


if __name__ == "__main__":
    unittest.main()

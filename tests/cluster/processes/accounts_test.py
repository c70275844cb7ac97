#!/usr/bin/env python3
"""Users and rules that were made over the API of one node of three."""

import signal
import unittest

from tests.support.api import Api, administrator, log_in
from tests.support.client import Client
from tests.support.cluster import Cluster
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

    def test_a_node_that_lags_does_not_call_a_new_token_invalid(self) -> None:
        late = self.cluster.node("c" if self.cluster.leaders()[0] != "c" else "b")
        for number in range(6):
            late.process.send_signal(signal.SIGSTOP)
            try:
                with log_in(self.cluster.nodes[0], f"user{number}") as fresh:
                    api = self.enterContext(Api(late))
                    api.connection.request("GET", api.base + "/whoami", headers=fresh.headers)
            finally:
                late.process.send_signal(signal.SIGCONT)
            with api.connection.getresponse() as answer:
                self.assertIn(answer.status, (200, 503), answer.read())
            with Api(late) as again:
                wait_until(lambda: again.ask("GET", "/whoami", headers=fresh.headers)[0] == 200,
                           "the node does not accept the token")


if __name__ == "__main__":
    unittest.main()

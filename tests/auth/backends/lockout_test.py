#!/usr/bin/env python3
"""Lockouts after wrong passwords, with a back end that ignores the case of user names."""

import itertools
import json
import os
import pathlib
import tempfile
import threading
import time
import unittest

from tests.auth.backends.service import (Request, Service, begin_login, code_of, login, response,
                                         table)
from tests.support.broker import ConfiguredBroker, troupe
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.tiers import check_time_limit, long_tier
from tests.support.waiting import eventually, wait_until

BAD_LOGIN, BANNED = 0x86, 0x8A
SETTINGS = ("auth.guard.max_failures=3", "auth.timeout=2m")
GUESSES = (f"wrong {number}" for number in itertools.count())  # A repeated one would not count.


def by_password(request: Request) -> bytes:
    is_right = json.loads(request.body)["password"] == "right"
    return response(200, {"result": "allow" if is_right else "deny"})


class Lockouts(unittest.TestCase):
    def setUp(self) -> None:
        self.service = self.enterContext(Service(by_password))
        self.backend = table(
            "authentication", mechanism="password_based", backend="http", url=self.service.url,
            body={"user": "${username}", "password": "${password}"}, request_timeout="10m")

    def lock(self, port: int, *names: str) -> None:
        for name in names:
            self.assertEqual(BAD_LOGIN, login(port, name, next(GUESSES)), name)

    def test_all_spellings_share_one_lockout_which_any_spelling_lifts(self) -> None:
        broker = self.enterContext(ConfiguredBroker(self.backend, *SETTINGS))
        self.assertEqual(0, login(broker.port, "Atm", "right", "known"))
        self.lock(broker.port, "ATM", "aTm", " atm ")
        asked = len(self.service.requests)
        for name in "atm", "atM", "ATM  ":
            self.assertEqual(BANNED, login(broker.port, name, "right"), name)
        self.assertEqual(asked, len(self.service.requests))
        self.assertEqual(0, login(broker.port, "Atm", "right", "known"))
        self.assertEqual(0, login(broker.port, "atm2", "right"))
        broker.ask("ban", "unlock", "127.0.0.1", "--user", "AtM")
        self.assertEqual(0, login(broker.port, "atm", "right"))

    def test_a_guess_that_was_under_way_learns_nothing_after_the_lockout(self) -> None:
        broker = self.enterContext(ConfiguredBroker(self.backend, *SETTINGS))
        released = threading.Event()
        self.addCleanup(released.set)

        def hold_the_right_one(request: Request) -> bytes:
            if b"right" in request.body:
                released.wait()
            return by_password(request)

        self.service.answer = hold_the_right_one
        waiting = begin_login(broker.port, "atm", "right")
        wait_until(lambda: self.service.requests)
        self.lock(broker.port, "atm", "atm", "atm")
        released.set()
        self.assertEqual(BANNED, code_of(waiting))

    def test_a_cached_refusal_does_not_count_again_and_soon_ends(self) -> None:
        results = {"atm": "deny", "till": "ignore"}
        self.service.answer = lambda request: response(
            200, {"result": results.get(json.loads(request.body)["user"], "allow")})
        broker = self.enterContext(ConfiguredBroker(self.backend, "auth.timeout=2m"))
        for name in results:
            self.assertEqual({BAD_LOGIN}, {login(broker.port, name, "right") for _ in range(25)})
        results.clear()
        began = time.monotonic()
        for name in "atm", "till":
            wait_until(lambda: login(broker.port, name, "right") == 0, interval=0.2)
        check_time_limit(began, 10)

    def test_one_password_counts_once_for_each_account_that_the_back_end_is_asked_for(self) -> None:
        by_client_id = self.backend.replace("${username}", "${clientid}")
        for backend, last in ((self.backend, BAD_LOGIN), (by_client_id, BANNED)):
            with ConfiguredBroker(backend, *SETTINGS) as broker:
                self.assertEqual([BAD_LOGIN] * 3 + [last],
                                 [login(broker.port, "atm", "123456", f"c{i}") for i in range(4)])

    def test_built_in_users_keep_lockouts_of_their_own(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "password").write_text("built in")
        for name in "ann", "Ann":
            added = troupe("passwd", "add", folder / "users", name, "--password-file",
                           folder / "password", "--algorithm=pbkdf2-sha256", "--iterations=1000",
                           "--scram-iterations=4096")
            self.assertEqual(0, added.returncode, added.stderr)
        broker = self.enterContext(ConfiguredBroker(
            self.backend, *SETTINGS, f"auth.users.file={folder / 'users'}"))
        self.lock(broker.port, "ann", "ann")
        # The back end's user of this spelling must not reset the count of the built-in one.
        self.assertEqual(0, login(broker.port, "ANN", "right"))
        self.lock(broker.port, "ann", "ANN", "aNN", "anN")
        self.assertEqual(BANNED, login(broker.port, "ann", "built in"))
        self.assertEqual(BANNED, login(broker.port, "ANN", "right"))
        self.assertEqual(0, login(broker.port, "Ann", "built in"))

    @long_tier
    @unittest.skipIf(os.environ.get("TROUPE_TEST_RAFT") == "0", "built without clusters")
    def test_all_nodes_refuse_all_spellings_until_one_node_lifts_the_lockout(self) -> None:
        cluster = self.enterContext(
            Cluster(*SETTINGS, TOLERATE_SLOW_DISKS, TOLERATE_STALLS, start=False))
        for node in cluster.nodes:
            with node.configuration.open("a") as file:
                file.write("\n" + self.backend)
        cluster.start()
        first, _, last = cluster.nodes

        def codes(password: str, client_id: str = "") -> set[int]:
            user = client_id or "atM"
            return {login(node.port, user, password, client_id) for node in cluster.nodes}

        self.lock(first.port, "ATM", "aTm", "Atm")
        # A later ban shows when every node has heard of the lockout.
        first.ask("ban", "add", "clientid", "marker")
        eventually(lambda: codes("right", "marker") == {BANNED})
        self.assertEqual({BANNED}, codes("right"))
        last.ask("ban", "unlock", "127.0.0.1", "--user", "ATM")
        eventually(lambda: codes("right") == {0})


if __name__ == "__main__":
    unittest.main()

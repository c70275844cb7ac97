#!/usr/bin/env python3
"""Screens that share an address and a user name, beside a neighbour with wrong passwords."""

import signal
import unittest
from typing import Any

from tests.auth.backends.service import login
from tests.server.access_case import Access
from tests.support.api import log_in
from tests.support.broker import Broker
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

BAD_LOGIN, BANNED = 0x86, 0x8A
USER, PASSWORD = "alice", "in wonderland"
SCREENS = [f"screen-{i}" for i in range(30)]


def codes(node: Any, *client_ids: str) -> set[int]:
    return {login(node.port, USER, PASSWORD, x) for x in client_ids}


def guess(node: Any, count: int, first: int = 0) -> list[int]:
    return [login(node.port, USER, f"guess {i}", f"guesser-{i}")
            for i in range(first, first + count)]


def has_alarm(node: Any) -> bool:
    return 'troupe_alarm_active{name="wrong_passwords"} 1' in node.get("/metrics")


def wait_for_metadata(node: Any) -> None:
    """A node writes one record of logins at a time, and each change queues behind one of them."""
    with log_in(node) as api:
        for i in range(2 * len(SCREENS)):
            api.post("/api_key", {"name": f"key-{i}"})


class FleetLockout(Access):
    def serve(self) -> Any:
        return self.enterContext(Broker(f"auth.users.file={self.users}", http=True,
                                        data_dir=self.directory / "data"))

    def cluster(self) -> Any:
        return self.enterContext(Cluster(f"auth.users.file={self.users}", TOLERATE_SLOW_DISKS,
                                         TOLERATE_STALLS, http=True))

    def test_one_old_password_locks_nobody_out_however_often_it_comes(self) -> None:
        broker = self.serve()
        self.assertEqual({BAD_LOGIN}, {login(broker.port, USER, "the former one", f"stale-{i}")
                                       for i in range(250)})
        self.assertEqual({0}, codes(broker, "new screen"))
        self.assertNotIn("login.locked", broker.log())

    def test_real_guessing_is_stopped_and_raises_an_alarm_until_it_is_lifted(self) -> None:
        broker = self.serve()
        for i in range(20):  # Repetitions between the guesses gain nothing.
            self.assertEqual([BAD_LOGIN] * 2, guess(broker, 1) + guess(broker, 1, i))
        self.assertEqual([BANNED], guess(broker, 1, 20))
        self.assertEqual({BANNED}, codes(broker, "guesser-0"))
        eventually(lambda: has_alarm(broker))
        broker.ask("ban", "unlock", "127.0.0.1", "--user", USER)
        eventually(lambda: not has_alarm(broker))

    def test_a_restart_does_not_forget_who_has_logged_in(self) -> None:
        broker = self.serve()
        self.assertEqual({0}, codes(broker, *SCREENS))
        self.assertEqual(0, login(broker.port, "bob", "builder", "first name"))
        wait_for_metadata(broker)
        broker.end(signal.SIGKILL)
        broker = self.serve()
        self.assertEqual(BANNED, guess(broker, 21)[-1])
        for i in range(400):  # This locks the whole address, and uses up its attempts.
            login(broker.port, f"user-{i}", "guess")
        self.assertEqual(BANNED, login(broker.port, "one more", "guess"))
        self.assertEqual({0}, codes(broker, *SCREENS[1:]))
        self.assertEqual(0, login(broker.port, "bob", "builder", "second name"))
        self.assertEqual({BANNED}, codes(broker, "new screen"))
        # A known client ID gives a guesser one attempt.
        self.assertEqual([BAD_LOGIN, BANNED],
                         [login(broker.port, USER, x, SCREENS[0]) for x in "xy"])

    @long_tier
    def test_the_screens_of_a_dead_node_log_in_at_the_others_during_a_lockout(self) -> None:
        a, b, c = self.cluster().nodes
        self.assertEqual({0}, codes(a, *SCREENS))
        wait_for_metadata(a)
        a.kill()
        eventually(lambda: login(b.port, "bob", "builder", "probe") == 0)
        self.assertEqual(BANNED, guess(b, 21)[-1])
        for node in b, c:
            node.ask("ban", "add", "clientid", node.name)  # Now the node has the lock.
            self.assertEqual({BANNED}, codes(node, "guesser-0"))
            self.assertEqual({0}, codes(node, *SCREENS))
        eventually(lambda: has_alarm(b) and has_alarm(c))


if __name__ == "__main__":
    unittest.main()

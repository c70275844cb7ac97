#!/usr/bin/env python3
"""Whose a session is, and what its owner may still have of it."""

import unittest

from tests.server.access_case import Access
from tests.support.broker import ConfiguredBroker
from tests.support.packets import PUBLISH

TAKEN, TAKEN_BEFORE_5 = 0x85, 2
NOT_AUTHORIZED = 0x87
WAITS = ("news", b"for alice")
MOUNTED = """
[listeners.tcp.default]
mountpoint = "${username}/"
"""
ALL = """
[[rule]]
permission = "allow"
topics = ["#"]
"""
NOT_SECRET = """
[[rule]]
permission = "allow"
topics = ["open/#"]
"""


class SessionOwner(Access):
    def setUp(self):
        super().setUp()
        self.rules.write_text(ALL)

    def bob(self, client_id="device", **more):
        return self.client(client_id, "bob", "builder", **more)

    def leave_session(self, topic="news", **more):
        """Alice's, with a message that waits for her."""
        alice = self.client("device", clean=False, expiry=3600, **more)
        alice.subscribe(topic, 1)
        alice.socket.close()
        self.broker.wait_until_empty()
        with self.client("writer") as writer:
            writer.publish_acked(topic, b"for alice")
        return alice

    def refused(self):
        """Bob is not let in, whatever he says."""
        self.bob(clean=False, expiry=3600, code=TAKEN)
        self.bob(clean=True, code=TAKEN)
        self.bob(version=4, clean=True, code=TAKEN_BEFORE_5)
        self.bob(version=4, clean=False, code=TAKEN_BEFORE_5)


class AbsentTest(SessionOwner):
    def check_that_it_stays_hers(self):
        self.leave_session()
        self.refused()
        lines = [x for x in self.broker.log().split("\n")
                 if "connect.refused" in x]
        self.assertTrue(lines and "mqtt.session_owner_check" in lines[0],
                        self.broker.log())
        self.assertEqual(4, self.metric("client_refused_other_user"))
        alice = self.client("device", clean=False, expiry=3600)
        self.assertEqual([WAITS], alice.take(1))

    def test_another_user_neither_gets_nor_ends_it(self):
        self.start()
        self.check_that_it_stays_hers()

    def test_nor_behind_a_mountpoint(self):
        self.start(MOUNTED)
        self.check_that_it_stays_hers()

    def test_it_is_hers_after_a_crash(self):
        self.start()
        self.leave_session()
        self.broker.end(9)
        self.broker = ConfiguredBroker(
            self.text, http=True, data_dir=self.broker.data_dir)
        self.addCleanup(self.broker.close)
        self.refused()
        alice = self.client("device", clean=False, expiry=3600)
        self.assertEqual([WAITS], alice.take(1))

    def test_the_operator_frees_it(self):
        self.start()
        self.leave_session()
        self.broker.ask("clients", "disconnect", "device", "--discard")
        self.bob(clean=False, expiry=3600).ping()
        self.client("device", code=TAKEN)

    def test_names_may_change_if_the_operator_says_so(self):
        self.start("[mqtt]\nsession_owner_check = false\n")
        self.leave_session()
        bob = self.bob(clean=False, expiry=3600)
        self.assertEqual([WAITS], bob.take(1))

    def test_but_nobody_gets_topics_of_another_mountpoint(self):
        self.start("[mqtt]\nsession_owner_check = false\n" + MOUNTED)
        self.leave_session()
        bob = self.bob(clean=False, expiry=3600)
        self.assertFalse(bob.session_present)
        bob.ping()  # nothing comes before the answer


class LiveTest(SessionOwner):
    def test_a_connected_client_is_not_thrown_out(self):
        self.start()
        for expiry in 0, 3600:
            alice = self.client("device", clean=False, expiry=expiry)
            alice.subscribe("news", 1)
            self.refused()
            with self.client("writer") as writer:
                writer.publish_acked("news", b"for alice")
            self.assertEqual([WAITS], alice.take(1))
            again = self.client("device", clean=True)  # she herself may
            self.ended(alice, 0x8E)
            again.socket.close()
            self.broker.wait_until_empty()
        self.bob().ping()  # the session ended with its connection


class LostRightTest(SessionOwner):
    def test_what_was_in_flight_is_not_sent_again(self):
        self.start()
        alice = self.client("device", clean=False, expiry=3600)
        for topic in "open/1", "secret/1":
            alice.subscribe(topic, 2)
        with self.client("writer") as writer:
            for topic in "open/1", "secret/1":
                for text in b"first", b"second":
                    writer.publish_acked(topic, topic.encode() + b" " + text)
        for _ in range(4):
            self.assertEqual(PUBLISH, alice.receive()[0])
        # She has acknowledged nothing: all of it would be sent again.
        self.rules.write_text(NOT_SECRET)
        self.broker.reload()
        self.ended(alice, NOT_AUTHORIZED)
        alice = self.client("device", clean=False, expiry=3600)
        self.assertEqual([("open/1", b"open/1 first"),
                          ("open/1", b"open/1 second")], alice.take(2))
        alice.ping()
        self.assertEqual(2, self.metric("delivery_dropped_not_allowed"))


if __name__ == "__main__":
    unittest.main()

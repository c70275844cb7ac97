#!/usr/bin/env python3
"""Clients that go and come back at once, on a broker with many reactors."""

import struct
import unittest

from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.packets import DISCONNECT

ROUNDS = 300
REACTORS = {"TROUPE_NODE__REACTORS": "4"}


class Takeover(unittest.TestCase):
    """The old socket's last word holds, whoever reads it [MQTT-3.14.4-3]."""

    def test_a_will_is_not_published_after_disconnect(self) -> None:
        with Broker(env=REACTORS) as broker, Client(broker.port) as watch:
            watch.connect("watch")
            watch.subscribe("#")
            for _ in range(ROUNDS):
                with Client(broker.port) as before:
                    before.connect("c", will="will")
                    before.send(DISCONNECT << 4)
                with Client(broker.port) as after:
                    after.connect("c")
            watch.publish("end")
            self.assertEqual(watch.take(1)[0][0], "end")

    def test_a_session_ends_when_disconnect_says_so(self) -> None:
        at_once = b"\x00" + b"\x05\x11" + struct.pack(">I", 0)
        with Broker(env=REACTORS) as broker:
            for _ in range(ROUNDS):
                with Client(broker.port) as before:
                    before.connect("c", clean=False, expiry=60)
                    self.assertFalse(before.session_present)
                    before.send(DISCONNECT << 4, at_once)


if __name__ == "__main__":
    unittest.main()

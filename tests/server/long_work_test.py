#!/usr/bin/env python3
"""One client makes much work, and others of its reactor hardly notice."""

import itertools
import pathlib
import threading
import unittest

from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.packets import SUBACK, packet, string
from tests.support.threads import threads_of

UNSUBACK = 11
FILTERS = 100_000
LEVELS = 14  # and 16,384 filters that match one topic
MESSAGES = 10_000


class Witness(threading.Thread):
    """Another client, which asks all the time whether somebody is there."""

    def __init__(self, broker):
        super().__init__()
        tid = threads_of(broker.pid)["reactor-0"]
        self.used = pathlib.Path(f"/proc/{broker.pid}/task/{tid}/schedstat")
        self.client = Client(broker.port).connect("witness")
        self.longest = 0
        self.goes_on = True

    def processor_time(self):
        """Milliseconds that the reactor has had. What other processes take
        from it says nothing about it."""
        return int(self.used.read_text().split()[0]) / 1e6

    def run(self):
        while self.goes_on:
            before = self.processor_time()
            self.client.ping()
            self.longest = max(self.longest, self.processor_time() - before)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.goes_on = False
        self.join()
        self.client.socket.close()


class LongWorkTest(unittest.TestCase):
    def setUp(self):
        self.broker = Broker("node.reactors=1", "mqtt.max_packet_size=8MB")
        self.addCleanup(self.broker.close)

    def client(self, name, **how):
        made = Client(self.broker.port).connect(name, **how)
        self.addCleanup(made.socket.close)
        return made

    def others_wait_little(self, what, work):
        with Witness(self.broker) as witness:
            work()
        self.assertLess(witness.longest, 100, what)

    def ask(self, client, first_byte, filters, kind, options=b""):
        client.socket.sendall(packet(first_byte, b"\0\1\0" + b"".join(
            string(x) + options for x in filters)))
        answer = client.expect(kind)
        self.assertEqual({0}, set(answer[3:]))
        self.assertEqual(len(filters), len(answer) - 3)

    def test_many_filters_in_one_packet(self):
        client = self.client("many")
        for kind in ("$share/group/", "", "+/"):
            filters = [f"{kind}{i}" for i in range(FILTERS)]
            for work, arguments in (
                    ("SUBSCRIBE", (0x82, filters, SUBACK, b"\0")),
                    ("UNSUBSCRIBE", (0xA2, filters, UNSUBACK))):
                self.others_wait_little(
                    f"{work} {kind}", lambda: self.ask(client, *arguments))

    def test_many_publications_for_many_filters_of_one_client(self):
        client = self.client("many")
        filters = ["/".join(x) for x in itertools.product("a+", repeat=LEVELS)]
        self.ask(client, 0x82, filters, SUBACK, b"\0")
        publisher = self.client("publisher")
        topic = "/".join("a" * LEVELS)
        for name, retain in (("live", 0), ("retained", 1)):
            all_of_them = b"".join(
                packet(0x30 | retain, string(topic) + b"\0%d" % i)
                for i in range(MESSAGES))

            def work():
                publisher.socket.sendall(all_of_them)
                got = client.take(MESSAGES)
                self.assertEqual([b"%d" % i for i in range(MESSAGES)],
                                 [x[1] for x in got])
            self.others_wait_little(f"{name} publications", work)


if __name__ == "__main__":
    unittest.main()

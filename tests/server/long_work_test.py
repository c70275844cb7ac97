#!/usr/bin/env python3
"""One client makes much work, and others of its reactor hardly notice."""

import itertools
import pathlib
import threading
import unittest

from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.packets import PUBLISH, SUBACK, packet, read_publish, string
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

    def cost(self, work):
        """The reactor's CPU time for `work`, in milliseconds."""
        clock = Witness(self.broker)
        with clock.client:
            before = clock.processor_time()
            work()
            clock.client.ping()
            return clock.processor_time() - before

    def test_a_packet_is_decoded_once_however_many_parts_it_takes(self):
        client = self.client("many")
        identifier, padding = b"\x0b\7", b"\x26\0\0\0\0" * 1_200_000

        def cost_of(name, count, properties):
            body = b"\0\1" + client.properties(properties) + b"".join(
                string(f"{name}/{i}") + b"\0" for i in range(count))
            return self.cost(lambda: (client.send(0x82, body), client.expect(SUBACK)))

        apart = cost_of("a", 1, padding) + cost_of("b", FILTERS // 4, b"")
        self.assertLess(cost_of("c", FILTERS // 4, identifier + padding), 3 * apart)
        client.publish(f"c/{FILTERS // 4 - 1}")
        self.assertEqual(identifier, read_publish(5, 0x30, client.expect(PUBLISH)).properties)

    def test_a_limit_on_subscriptions_makes_shared_ones_no_dearer(self):
        filters = [f"$share/group/{i}" for i in range(FILTERS // 2)]
        client = self.client("many")
        unlimited = self.cost(lambda: self.ask(client, 0x82, filters, SUBACK, b"\0"))
        self.broker = self.enterContext(Broker("node.reactors=1", "mqtt.max_packet_size=8MB",
                                               f"mqtt.max_subscriptions={len(filters)}"))
        client = self.client("many")
        self.assertLess(self.cost(lambda: self.ask(client, 0x82, filters, SUBACK, b"\0")),
                        3 * unlimited)
        for _ in range(2):
            client.subscribe("$share/group/more", code=0x97)
            self.ask(client, 0xA2, filters[:1], UNSUBACK)
            client.subscribe(filters[0])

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

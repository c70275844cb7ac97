#!/usr/bin/env python3
"""A gap in a feed ends only the clients that may have missed something, and no request hangs."""

import concurrent.futures
import contextlib
import random
import threading
import time
import unittest
from collections.abc import Iterator

from tests.cluster.processes.promise_case import DURABLE, PromiseCase
from tests.support.api import Api, administrator
from tests.support.broker import SIXTEEN_SHARDS
from tests.support.client import Client
from tests.support.cluster import Node
from tests.support.devices import Registry
from tests.support.packets import (DISCONNECT, PUBACK, PUBLISH, SUBACK, acknowledgement,
                                   publish_packet, read_publish, subscribe_packet)
from tests.support.waiting import PATIENCE, eventually

NOT_AUTHORIZED, SERVER_BUSY, SESSION_TAKEN_OVER = 0x87, 0x89, 0x8E
TOPICS = 24  # They spread over the shards.
WINDOW_BYTES = 256 << 20  # A node keeps this much for the feeds of all its shards.


def gaps_of(node: Node) -> int:
    return int(node.log().count("this node has missed"))


class FeedCase(PromiseCase):
    settings: tuple[str, ...] = (SIXTEEN_SHARDS,)
    proxied = True

    def patient(self, node: Node, name: str, **how: object) -> Client:
        client = self.client(node, name, 5, keep_alive=0, **how)
        client.socket.settimeout(PATIENCE)
        return client

    @contextlib.contextmanager
    def links_reset(self, node: Node) -> Iterator[None]:
        for proxy in self.mesh.proxies_of(node.name):
            proxy.call("refuse")
            proxy.call("reset")
        yield
        self.heal()


class MissedCopies(FeedCase):
    @contextlib.contextmanager
    def served(self, node: Node) -> Iterator[None]:
        """Publishes on node a during the block, and then checks the clients of `node`."""
        watcher = self.patient(self.a, "watcher", **DURABLE)
        watcher.subscribe("wills", 1)
        idle = [self.patient(node, f"idle-{i}", will="wills") for i in range(8)]
        durable = self.patient(node, "durable", will="wills", **DURABLE)
        durable.subscribe("stored/#", 1)
        transient = self.patient(node, "transient")
        transient.subscribe("live/#", 1)
        publisher = self.patient(self.a, "publisher")
        is_over = threading.Event()

        def publish() -> int:
            rounds = 0
            # The subscribers read afterwards, and a transient one queues only 1,000 messages.
            while not is_over.wait(0.3) and rounds < 1_000 // TOPICS:
                for kind in ("live", "stored"):
                    for i in range(TOPICS):
                        publisher.send_data(
                            publish_packet(5, f"{kind}/{i}", b"%d" % rounds, 1, i + 1))
                    for _ in range(TOPICS):
                        self.assertIn(publisher.expect(PUBACK)[2:3], (b"", b"\0", b"\x10"))
                rounds += 1
            return rounds
        with concurrent.futures.ThreadPoolExecutor() as threads:
            published = threads.submit(publish)
            try:
                yield
                for client in idle:  # The SUBACK follows all that the feeds had to tell.
                    client.subscribe("quiet/#")
            finally:
                is_over.set()
        self.assertTrue(self.gets_all(durable, published.result()))
        self.gets_all(transient, published.result())
        publisher.publish_acked("wills", b"marker")
        self.assertEqual([("wills", b"marker")], watcher.take(1))

    def gets_all(self, client: Client, rounds: int) -> bool:
        """Returns false if the client is disconnected, and fails if it skips a message."""
        expected: dict[str, int] = {}
        for _ in range(rounds * TOPICS):
            kind, first, body = client.receive() or (DISCONNECT, 0, b"")
            if kind != PUBLISH:
                return False
            message = read_publish(5, first, body)
            self.assertEqual(expected.get(message.topic, 0), int(message.payload))
            expected[message.topic] = int(message.payload) + 1
            with contextlib.suppress(OSError):
                client.send_data(acknowledgement(PUBACK, message.identifier))
        return True

    def test_a_pause_beside_a_graceful_stop(self) -> None:
        eventually(lambda: list(self.cluster.leaders().values()).count(self.b.name) >= 3)
        with self.served(self.edge), self.paused(self.edge):
            time.sleep(3)
            self.b.process.terminate()
            time.sleep(2)
        self.assertGreater(gaps_of(self.edge), 0)
        self.b.process.wait(PATIENCE)

    def test_a_reset_of_the_links(self) -> None:
        with self.served(self.c), self.links_reset(self.c):
            time.sleep(3)

    def test_retransmissions_at_another_node(self) -> None:
        """Packet loss reaches a program as TCP's pauses, which double with each further loss."""
        draws = random.Random(1)
        ways = [way for other in (self.a, self.c, self.edge)
                for way in self.mesh.ways(self.b.name, other.name)]
        with self.served(self.edge):
            for pause_s in (0.2, 0.4, 1.6, 3.2) * 2:
                for way in draws.sample(ways, len(ways) * 2 // 3):
                    way.call("stall")
                time.sleep(pause_s)
                self.heal()

    def test_each_subscribe_is_answered_while_leaders_change(self) -> None:
        clients = [self.patient(self.edge, f"device-{i}", **DURABLE) for i in range(40)]
        self.b.process.terminate()
        for turn in range(10):
            for i, client in enumerate(clients):
                client.send_data(subscribe_packet(5, f"orders/{i}/{turn}", 1, 1))
            for client in clients:
                self.assertEqual(1, client.expect(SUBACK)[-1])
        self.b.process.wait(PATIENCE)


class HealthyNodes(FeedCase):
    """A change of leader costs a marked node its subscribers, so no healthy node has a mark."""

    proxied = False

    def marks(self) -> float:
        return float(self.c.metric("troupe_cluster_feed_behind_marks"))

    def burst(self, publisher: Client, size: int) -> None:
        for i in range(TOPICS):
            publisher.send_data(publish_packet(5, f"live/{i}", bytes(size), 1, i + 1))
        for _ in range(TOPICS):
            publisher.expect(PUBACK)

    @contextlib.contextmanager
    def served_after_a_pause(self, node: Node) -> Iterator[None]:
        """A subscriber of the recovered node has to get all bursts during the block."""
        eventually(lambda: list(self.cluster.leaders().values()).count(self.c.name) >= 3)
        publisher = self.patient(self.b, "publisher")
        idle = self.patient(node, "idle")
        self.patient(node, "subscriber").subscribe("live/#", 1)
        with self.paused(node):
            self.burst(publisher, 1)
            time.sleep(2)
        idle.subscribe("quiet/#")  # The feeds have caught up.
        time.sleep(1.5)  # The leaders see that the node stays prompt.
        subscriber = self.patient(node, "subscriber")
        subscriber.subscribe("live/#", 1)
        self.earlier_marks = self.marks()
        is_over = threading.Event()

        def exchange(size: int) -> None:
            self.burst(publisher, size)
            self.assertEqual(TOPICS, len(dict(subscriber.take(TOPICS))))

        def repeat() -> None:
            while not is_over.wait(0.02):
                exchange(40_000)
        with concurrent.futures.ThreadPoolExecutor() as threads:
            exchanged = threads.submit(repeat)
            try:
                yield
            finally:
                is_over.set()
        exchanged.result()
        exchange(1)

    def test_a_leader_dies_after_an_edge_node_has_recovered(self) -> None:
        with self.served_after_a_pause(self.edge):
            time.sleep(2)
            marks = self.marks()
            self.c.kill()
        self.assertEqual(self.earlier_marks, marks)

    def test_a_leader_is_starved_after_a_voter_has_recovered(self) -> None:
        with self.served_after_a_pause(self.a):
            time.sleep(1)
            for _ in range(12):
                with self.paused(self.c):
                    time.sleep(0.5)
                time.sleep(0.002)
            marks = self.marks()
            self.c.kill()
        self.assertEqual(self.earlier_marks, marks)


class MissedEntries(FeedCase):
    # The edge node has to outlast the time that it takes to overflow a window.
    settings = ("shards.count=1", "cluster.node_timeout=3m")

    def test_an_overflow_hides_no_message_takeover_or_revocation(self) -> None:
        api = self.enterContext(Api(self.a, administrator(self.a)))
        registry = Registry(api)
        for name in ("kept", "revoked"):
            registry.device(name)
        idle, moved, transient = (self.patient(self.edge, name, will="wills")
                                  for name in ("idle", "moved", "transient"))
        durable = self.patient(self.edge, "durable", **DURABLE)
        for client in (durable, transient):
            client.subscribe("orders", 1)
        kept, revoked = (
            self.patient(self.edge, name, user=name, password=registry.secrets[name], **DURABLE)
            for name in ("kept", "revoked"))
        with self.links_reset(self.edge):
            publisher = self.patient(self.a, "moved")
            self.assertEqual(0, publisher.publish_acked("orders", b"within"))
            api.put("/devices/revoked", {"enabled": False})
            for _ in range(WINDOW_BYTES // 900_000 + 10):
                publisher.publish_acked("filler", bytes(900_000), retain=True)
            time.sleep(3)  # A window keeps a burst for two seconds.
        self.assertEqual([("orders", b"within")], durable.take(1))
        self.assertEqual([SERVER_BUSY, SESSION_TAKEN_OVER, NOT_AUTHORIZED],
                         [client.expect(DISCONNECT)[0] for client in (transient, moved, revoked)])
        for client in (idle, kept):
            client.subscribe("quiet")


if __name__ == "__main__":
    unittest.main()

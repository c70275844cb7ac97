#!/usr/bin/env python3
"""A cluster carries the messages that it accepts without disturbing other clients, and refuses
larger ones at once. With TROUPE_PREVIOUS_PROGRAM, it also takes larger ones over from that."""

import concurrent.futures
import os
import re
import time
import unittest

from tests.support.api import Api, administrator
from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.packets import DISCONNECT, publish_packet
from tests.support.tiers import check_time_limit, long_tier
from tests.support.versions import OLD, PREVIOUS_PROGRAM, newest_version_of, previous_settings
from tests.support.waiting import eventually

MEGABYTE = 1 << 20
LARGEST = 8 * MEGABYTE
PACKET_TOO_LARGE = 0x95
DURABLE = {"clean": False, "expiry": 3_600}
TOO_LARGE = "is more than a cluster can carry without delaying other clients: choose 8MB or less"


def firmware(packet_size):
    """The payload with which a PUBLISH of QoS 1 to `firmware` has that size."""
    head = len(publish_packet(5, "firmware", bytes(packet_size), 1)) - packet_size
    return os.urandom(packet_size - head)


class Case(unittest.TestCase):
    def lay_out(self, *settings):
        self.cluster = self.enterContext(
            Cluster(TOLERATE_STALLS, TOLERATE_SLOW_DISKS, *settings, http=True, start=False))
        self.a, self.b, self.c = self.cluster.nodes

    def tearDown(self):
        for node in self.cluster.nodes:
            if node.runs():
                node.kill()

    def client(self, node, name, **more):
        return self.enterContext(Client(node.port)).connect(name, **more)

    def subscribe_and_leave(self, node, name, topic):
        with Client(node.port) as client:
            client.connect(name, **DURABLE).subscribe(topic, 1)

    def assert_takes(self, client, payload):
        self.assertTrue(client.take(1)[0][1] == payload, "another payload has arrived")

    def assert_limit_is_in_force(self, node):
        client = self.client(node, "too-large")
        client.send_data(publish_packet(5, "firmware", firmware(LARGEST + 1), 1)[:100])
        self.assertEqual(PACKET_TOO_LARGE, client.expect(DISCONNECT)[0])


class Traffic(Case):
    def setUp(self):
        self.lay_out("mqtt.max_packet_size=8MB", "http.max_body_size=16MB")
        self.cluster.start()

    def link_bytes(self):
        """The counters are updated at intervals, so this waits for the next update of each."""
        def sent(node):
            return sum(map(float, re.findall(r"^troupe_cluster_link_sent_bytes_total\S* (\S+)$",
                                             node.get("/metrics"), re.M)))
        earlier = {node: sent(node) for node in self.cluster.nodes}
        eventually(lambda: all(sent(node) > count for node, count in earlier.items()))
        return sum(map(sent, earlier))

    def test_the_largest_message_holds_up_and_disconnects_no_other_client(self):
        self.subscribe_and_leave(self.c, "screen", "firmware")
        books = self.client(self.c, "books", **DURABLE)
        books.subscribe("payments", 1)
        tills = [self.client(node, "till-" + node.name) for node in self.cluster.nodes]
        images = [firmware(LARGEST) for _ in self.cluster.nodes]
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            for node, image in zip(self.cluster.nodes, images):
                backend = self.client(node, "backend-" + node.name)
                upload = pool.submit(backend.publish_acked, "firmware", image)
                is_done = False
                while not is_done:
                    is_done = upload.done()
                    for till in tills:
                        began = time.monotonic()
                        self.assertEqual(0, till.publish_acked("payments", b"12.50"))
                        self.assert_takes(books, b"12.50")
                        check_time_limit(began, 2)
                self.assertEqual(0, upload.result())
        screen = self.client(self.b, "screen", **DURABLE)
        for image in images:
            self.assert_takes(screen, image)
        self.assert_limit_is_in_force(self.a)

    def test_a_payload_reaches_each_of_the_other_nodes_once(self):
        leader = self.cluster.node(eventually(lambda: self.cluster.leaders().get(0)))
        followers = [x for x in self.cluster.nodes if x is not leader]
        archives = [self.client(x, "archive-" + x.name, **DURABLE) for x in followers]
        for archive in archives:
            archive.subscribe("pictures", 1)
        camera = self.client(followers[0], "camera")
        count, size = 30, 200_000
        before = self.link_bytes()
        for _ in range(count):
            picture = os.urandom(size)
            self.assertEqual(0, camera.publish_acked("pictures", picture))
            for archive in archives:
                self.assert_takes(archive, picture)
        # A proposal, two appends and two feeds would be five.
        self.assertEqual(2, round((self.link_bytes() - before) / (count * size)))

    @long_tier
    def test_the_api_a_rule_and_a_source_publish_nothing_larger(self):
        api = self.enterContext(Api(self.a, administrator(self.a)))
        screen = self.client(self.b, "screen")
        screen.subscribe("firmware", 1)
        answer = api.post("/publish", {"topic": "firmware", "payload": "x" * LARGEST}, 400)
        self.assertIn("packet_too_large", str(answer))

        api.post("/rules", {"id": "twice", "sql": 'SELECT payload FROM "half"', "actions": [{
            "function": "republish",
            "args": {"topic": "firmware", "payload": "${payload}${payload}"}}]}, 201)
        backend = self.client(self.a, "backend")
        for payload in (b"x" * (LARGEST // 2 + 1), b"rule"):
            self.assertEqual(0, backend.publish_acked("half", payload))
        self.assert_takes(screen, b"rulerule")

        other = self.enterContext(Broker("mqtt.max_packet_size=16MB"))
        named = {"type": "mqtt", "name": "other"}
        api.post("/connectors", {**named, "server": f"127.0.0.1:{other.port}",
                                 "max_packet_size": 2 * LARGEST}, 201)
        api.post("/sources", {**named, "connector": "other",
                              "parameters": {"topic": "firmware", "qos": 1}}, 201)
        remote = self.client(other, "backend")
        eventually(lambda: remote.publish_acked("firmware", b"x" * (LARGEST + 1)) == 0)
        self.assertEqual(0, remote.publish_acked("firmware", b"source"))
        self.assert_takes(screen, b"source")

        def letters():
            return sorted((letter["reason"], letter["payload_bytes"])
                          for queue in api.get("/dead_letters")["data"]
                          for letter in api.get(f"/dead_letters/{queue['queue']}")["data"])
        eventually(lambda: len(letters()) == 2, letters)
        self.assertEqual(LARGEST + 1, letters()[0][1], "the source's message is kept whole")
        for (reason, _), size in zip(letters(), (LARGEST + 1, LARGEST + 2)):
            self.assertIn(f"has {size} bytes, but a cluster carries at most {LARGEST}", reason)


class Settings(Case):
    def setUp(self):
        self.lay_out()

    def test_only_a_single_node_may_have_a_larger_size_in_its_file(self):
        text = self.a.configuration.read_text()
        for section in ("mqtt", "listeners.ws.web"):
            def check(size, *words):
                self.a.configuration.write_text(
                    f'{text}\n[{section}]\nmax_packet_size = "{size}"\n')
                return troupe("config", "check", "--config", self.a.configuration, *words)
            refused = check("8193KB")
            self.assertNotEqual(0, refused.returncode)
            self.assertRegex(refused.stderr,
                             rf"toml:\d+: {section}.max_packet_size: 8193KB {TOO_LARGE}")
            self.assertEqual(0, check("8MB").returncode)
            self.assertEqual(0, check("256MB", "--set", "cluster.enable=false").returncode)

    def test_a_larger_size_is_refused_over_the_api(self):
        self.cluster.start()
        api = self.enterContext(Api(self.a, administrator(self.a)))
        listener = {"type": "tcp", "name": "big", "bind": "127.0.0.1:0", "max_packet_size": "9MB"}
        self.assertIn(f"listeners.tcp.big.max_packet_size: 9MB {TOO_LARGE}",
                      api.post("/listeners", listener, 400)["message"])
        for key in ("mqtt.max_packet_size", "listeners.tcp.default.max_packet_size"):
            self.assertIn(f"{key}: 9MB {TOO_LARGE}", self.b.ctl("config", "set", key, "9MB").stderr)
        self.assertEqual({}, api.get("/configs_changed")["sections"])

    def store_larger_setting_and_message(self):
        self.a.ask("config", "set", "mqtt.max_packet_size", "256MB")
        self.subscribe_and_leave(self.a, "screen", "firmware")
        image = firmware(LARGEST + 4 * MEGABYTE)
        self.assertEqual(0, self.client(self.a, "backend").publish_acked("firmware", image, True))
        return image

    def assert_taken_over(self, image):
        for node in self.cluster.nodes:
            eventually(lambda: f"mqtt.max_packet_size: 256MB {TOO_LARGE}" in node.log(), node.log)
            self.assert_limit_is_in_force(node)
        self.assert_takes(self.client(self.b, "screen", **DURABLE), image)
        newcomer = self.client(self.c, "newcomer")
        newcomer.subscribe("firmware", 1)
        self.assert_takes(newcomer, image)
        self.b.ask("config", "set", "mqtt.max_inflight", "7")

    @long_tier
    def test_a_single_nodes_larger_setting_is_lowered_and_its_message_arrives(self):
        self.a.start("cluster.enable=false")
        self.a.wait_until_ready()
        image = self.store_larger_setting_and_message()
        self.a.end()
        self.cluster.start(self.a)
        self.cluster.start(self.b, self.c)
        self.assert_taken_over(image)

    @long_tier
    @unittest.skipUnless(PREVIOUS_PROGRAM, "needs TROUPE_PREVIOUS_PROGRAM")
    def test_a_rolling_upgrade_lowers_a_stored_setting_and_its_message_arrives(self):
        if newest_version_of(PREVIOUS_PROGRAM) > 12:
            self.skipTest("the previous program has the limit too")
        for node in self.cluster.nodes:
            node.start(*previous_settings(OLD), "retainer.max_payload_size=256MB",
                       program=PREVIOUS_PROGRAM)
        for node in self.cluster.nodes:
            node.wait_until_ready()
        image = self.store_larger_setting_and_message()
        self.subscribe_and_leave(self.a, "archive", "pictures")
        for upgraded in self.cluster.nodes:
            upgraded.restart()
            archive = self.client(upgraded, "archive", **DURABLE)
            for node in self.cluster.nodes:
                picture = os.urandom(200_000)
                self.assertEqual(0, self.client(node, "camera").publish_acked("pictures", picture))
                self.assert_takes(archive, picture)
            archive.flush()
            archive.send(0xE0)
            self.assertIsNone(archive.receive())
        self.assert_taken_over(image)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Messages of different shards arrive in the order of their acceptance."""

import os
import select
import threading
import time
import unittest

from tests.support.broker import SIXTEEN_SHARDS, Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS
from tests.support.faulty_cluster import FaultyCluster
from tests.support.packets import (PUBACK, PUBLISH, Will, publish_packet, read_publish,
                                   subscribe_packet)
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

DURABLE = {"clean": False, "expiry": 3600}


class Clients(unittest.TestCase):
    def connect(self, number, name="", **more):
        port = self.nodes[number % len(self.nodes)].port
        return self.enterContext(Client(port)).connect(name, **more)

    def go_offline(self, name):
        device = self.connect(0, name, **DURABLE)
        device.subscribe(f"{name}/#", 1)
        device.send(0xE0)
        self.assertIsNone(device.receive())

    def publish_in_turn(self, name, numbers, nodes=range(4)):
        """Each message has another topic and node, and waits for the previous PUBACK."""
        backends = [self.connect(x) for x in nodes]
        for x in numbers:
            self.assertEqual(0, backends[x % len(backends)].publish_acked(f"{name}/{x}"))

    def expect(self, device, numbers):
        got = []
        while len(got) < len(numbers):
            kind, first, body = device.receive()
            if kind == PUBLISH:
                message = read_publish(5, first, body)
                device.send(0x40, message.identifier.to_bytes(2, "big"))
                got.append(int(message.topic.rpartition("/")[2]))
        self.assertEqual(list(numbers), got)


class Backlogs:
    def test_a_returning_device_gets_its_commands_in_order(self):
        self.go_offline("atm")
        self.publish_in_turn("atm", range(60))
        self.expect(self.connect(3, "atm", **DURABLE), range(60))

    def test_live_messages_follow_a_backlog_that_exceeds_the_queue(self):
        self.go_offline("ledger")
        backend = self.connect(1)
        for start in range(0, 6000, 30):
            backend.send_data(b"".join(publish_packet(5, f"ledger/{start + x}", b"", 1, x + 1)
                                       for x in range(30)))
            for _ in range(30):
                backend.expect(PUBACK)
        device = self.connect(2, "ledger", **DURABLE)
        self.expect(device, range(4000))
        self.publish_in_turn("ledger", range(6000, 6040))
        self.expect(device, range(4000, 6040))

    def test_a_search_for_retained_messages_keeps_the_order(self):
        for x in range(8):
            self.connect(0).publish_acked(f"other/{x}", b"kept", retain=True)
        self.go_offline("box")
        self.publish_in_turn("box", range(40))
        device = self.connect(1, "box", **DURABLE)
        device.send_data(subscribe_packet(5, "box/#", 1, 1))
        self.expect(device, range(40))

    def test_a_retained_message_follows_the_backlog_of_its_topic(self):
        self.go_offline("state")
        backend = self.connect(1)
        for _ in range(60):
            backend.send_data(b"".join(publish_packet(5, "state/door", b"old", 1, x + 1)
                                       for x in range(30)))
            for _ in range(30):
                backend.expect(PUBACK)
        backend.publish_acked("state/door", b"new", retain=True)
        device = self.connect(2, "state", receive_maximum=20, **DURABLE)
        first = [device.receive() for _ in range(20)]
        device.subscribe("state/#", 1)
        for _, flags, body in first:
            device.send(0x40, read_publish(5, flags, body).identifier.to_bytes(2, "big"))
        self.assertEqual(1780, [payload for _, payload in device.take(1782)].index(b"new"))

    def test_wills_and_delayed_messages_count_from_their_publication(self):
        self.go_offline("late")
        watcher = self.connect(0)
        watcher.subscribe("late/21", 1)
        watcher.subscribe("late/20", 1)
        leaver = self.connect(1, "leaver", will=Will("late/21", "", qos=1))
        self.connect(0).publish_acked("$delayed/2/late/20")
        self.publish_in_turn("late", range(3))
        watcher.take(1)
        leaver.socket.close()
        watcher.take(1)
        self.expect(self.connect(2, "late", **DURABLE), [0, 1, 2, 20, 21])


class OneNode(Backlogs, Clients):
    @classmethod
    def setUpClass(cls):
        cls.nodes = [cls.enterClassContext(Broker("node.reactors=3", SIXTEEN_SHARDS))]

    def test_a_restart_keeps_the_order_within_a_millisecond(self):
        first = self.enterContext(Broker(SIXTEEN_SHARDS))
        self.nodes = [first]
        self.go_offline("stored")
        self.publish_in_turn("stored", range(100))
        first.end()
        self.nodes = [self.enterContext(Broker(data_dir=first.data_dir))]
        self.expect(self.connect(0, "stored", **DURABLE), range(100))


class OneShard(Backlogs, Clients):
    @classmethod
    def setUpClass(cls):
        cls.nodes = [cls.enterClassContext(Broker("node.reactors=3"))]

    def test_a_connection_keeps_its_order_on_all_topics_without_waiting(self):
        self.go_offline("door")
        backend = self.connect(1)

        def publish(numbers):
            backend.send_data(b"".join(publish_packet(5, f"door/{x}", b"", 1, x + 1)
                                       for x in numbers))
            for _ in numbers:
                backend.expect(PUBACK)

        publish(range(30))
        device = self.connect(2, "door", **DURABLE)
        publish(range(30, 60))
        self.expect(device, range(60))


class FourNodes(Backlogs, Clients):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(FaultyCluster(
            TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "cluster.order_wait=10s", SIXTEEN_SHARDS,
            edges=1, proxied="d"))
        cls.nodes = cls.cluster.nodes
        cls.cluster.wait_until_placed()

    def test_live_messages_do_not_overtake_those_on_a_slow_link(self):
        device = self.connect(3, "live", **DURABLE)
        device.subscribe("live/#", 1)

        def leaders():
            led = [x["leader"] for x in self.nodes[0].ask_whole("cluster", "status")["shards"]]
            return [name for name in "abc" if 4 <= led.count(name) <= 12]

        for way in self.cluster.mesh.ways(eventually(leaders)[0], "d"):
            way.call("set_delay", 0.3)
            self.addCleanup(way.call, "set_delay", 0)
        self.publish_in_turn("live", range(16), range(3))
        self.expect(device, range(16))


@long_tier
class DistantSubscriber(Clients):
    def check(self, shards, qos):
        """Nothing stores these messages, so they skip the log until node d is found distant."""
        cluster = self.enterContext(FaultyCluster(
            TOLERATE_SLOW_DISKS, TOLERATE_STALLS, f"shards.count={shards}",
            "cluster.order_wait=3s", edges=1, proxied="d"))  # Node d must not count as late.
        self.nodes = cluster.nodes
        cluster.wait_until_placed()
        viewer, backend = self.connect(3, "viewer"), self.connect(0)
        viewer.subscribe("live/#", qos)
        cluster.set_line(self.nodes[3], delay=0.2)

        def is_acknowledged_before_its_delivery():
            self.assertEqual(0, backend.publish_acked("live/0", b"x"))
            is_early = not select.select([viewer.socket], [], [], 0)[0]
            self.assertEqual([("live/0", b"x")], viewer.take(1))
            return is_early

        eventually(lambda: all(is_acknowledged_before_its_delivery() for _ in range(5)))

    def test_one_shard_waits_for_no_distant_subscriber(self):
        self.check(1, qos=1)

    def test_sixteen_shards_wait_for_no_distant_viewer(self):
        self.check(16, qos=0)


@long_tier
class Faults(Clients):
    def setUp(self):
        self.cluster = self.enterContext(
            FaultyCluster(SIXTEEN_SHARDS, edges=1, proxied="d", http=True))
        self.nodes = self.cluster.nodes
        self.cluster.wait_until_placed()

    def test_a_node_whose_clock_stood_still_expires_no_fresh_command(self):
        for number in 2, 3:
            name = f"fresh{number}"
            self.go_offline(name)
            for _ in range(3):
                with self.cluster.frozen(self.nodes[number]):
                    time.sleep(4)
                time.sleep(2)
            self.publish_in_turn(name, range(20))
            backend = self.connect(number)
            for x in range(20, 70):
                backend.send_data(publish_packet(5, f"{name}/{x}", b"", 1, 1,
                                                 properties=b"\x02\0\0\0\x0a"))
                backend.expect(PUBACK)
            self.expect(self.connect(0, name, **DURABLE), range(70))

    def check_viewer_on_a_thin_line(self, **viewer_session):
        self.go_offline("pay")
        viewer = self.connect(3, "viewer", **viewer_session)
        viewer.subscribe("picture/#", 1)
        self.cluster.set_line(self.nodes[3], 5e6)
        end = time.monotonic() + 20
        waits = {"pay": [], "note": [], "picture": []}

        def publish(client, name, size, topics):
            while (began := time.monotonic()) < end:
                payload = os.urandom(size)  # A link would only refer to a repeated one.
                code = client.publish_acked(f"{name}/{len(waits[name]) % topics}", payload)
                self.assertLess(code, 0x80)
                waits[name].append(time.monotonic() - began)
                time.sleep(0.04)

        threads = [threading.Thread(target=publish, args=(self.connect(number), *what))
                   for number, what in ((0, ("picture", 200_000, 2)),
                                        (1, ("pay", 0, 64)), (0, ("note", 0, 64)))]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        for name, times in waits.items():
            held = sum(x for x in times if x > 0.2)
            print(f"{name}: {len(times)} messages, held {held:.2f} s, longest {max(times):.2f} s")
            self.assertLess(held, 4, name)
        eventually(lambda: any(x.metric("troupe_cluster_feed_order_waivers") for x in self.nodes))

    def test_a_durable_viewer_on_a_thin_line_holds_up_nobody(self):
        self.check_viewer_on_a_thin_line(**DURABLE)

    def test_a_transient_viewer_on_a_thin_line_holds_up_nobody(self):
        self.check_viewer_on_a_thin_line()


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Resends, QoS 0 for offline sessions, stored presence events and automatic subscriptions.

tests/cli/emqx_deliveries.py has their ordinary cases. These are about limits and failures.
"""

import json
import signal
import tempfile
import unittest

from tests.support.broker import Broker, ConfiguredBroker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.observer import Observer, subscribe_and_leave
from tests.support.packets import (CONNACK, PUBLISH, SUBACK, UNSUBACK, UNSUBSCRIBE, connect_packet,
                                   packet, publish_packet, string, subscribe_packet)
from tests.support.waiting import wait_until

OFFLINE = "mqtt.offline_qos0=true"
EVENTS = "sys_topics.sys_event_messages.qos=1"
AUTOMATIC = 'auto_subscribe.topics=[{ topic = "down/${clientid}", qos = 1 }]'


class Case(unittest.TestCase):
    def client(self, port: int | None, name: str, clean: bool = True) -> Observer:
        client = Observer(port, name, clean)
        self.enterContext(client)
        return client


class Resends(Case):
    def test_mqtt_5_gets_none_and_an_expired_message_frees_its_place(self) -> None:
        port = self.enterContext(Broker("mqtt.retry_interval=1s", "mqtt.max_inflight=1")).port
        old = self.client(port, "old")
        new, backend = (self.enterContext(Client(port).connect(x)) for x in ("new", "backend"))
        for device in (old, new):
            device.subscribe("t", 1)
        expires_in_3_s = b"\x02\0\0\0\3"
        backend.send_data(publish_packet(5, "t", b"stale", 1, 2, properties=expires_in_3_s))
        backend.publish_acked("t", b"next")
        self.assertEqual(b"stale", old.message().payload)
        while (message := old.message()).dup:
            pass
        self.assertEqual(b"next", message.payload)
        self.assertTrue(old.message().dup)
        new.expect(PUBLISH)
        new.ping()


class OfflineQos0(Case):
    def test_nothing_is_kept_by_default(self) -> None:
        with Broker() as broker:
            subscribe_and_leave(broker.port, "box", "t", 1)
            backend = self.client(broker.port, "backend")
            backend.publish("t", b"lost")
            backend.publish_acked("t", b"end")
            self.assertEqual(["end@1"], self.client(broker.port, "box", False).until("end"))

    def test_a_crash_keeps_a_long_backlog_and_repeats_nothing(self) -> None:
        data = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        with Broker(OFFLINE, data_dir=data) as broker:
            subscribe_and_leave(broker.port, "away", "t", 0)
            online, backend = self.client(broker.port, "on", False), self.client(broker.port, "b")
            online.subscribe("t", 1)
            backend.publish_acked("t", b"open")
            online.message()  # Without a PUBACK, its cursor stays before all that follows.
            for number in range(3000):
                backend.publish("t", b"%d" % number)
            sent = online.until("2999")
            self.assertEqual([f"{x}@0" for x in range(3000)], sent)
            broker.end(signal.SIGKILL)
        with Broker(OFFLINE, data_dir=data) as broker:
            self.client(broker.port, "b").publish_acked("t", b"end")
            self.assertEqual(["open@0", *sent, "end@0"],
                             self.client(broker.port, "away", False).until("end"))
            again = self.client(broker.port, "on", False).until("end")
            self.assertEqual([], [x for x in again if x.endswith("@0")])

    def test_messages_and_events_outlive_the_node_that_took_them(self) -> None:
        cluster = self.enterContext(Cluster(OFFLINE, EVENTS, AUTOMATIC, "shards.count=4",
                                            TOLERATE_SLOW_DISKS))
        cluster.wait_until_placed()
        lost, names = cluster.node(cluster.leaders()[0]), [f"box{x}" for x in range(8)]
        backend = self.client(lost.port, "backend")
        for name in names:
            subscribe_and_leave(lost.port, "w" + name, f"$SYS/brokers/+/clients/{name}/+", 1)
            with Observer(lost.port, "witness" + name) as witness:
                witness.subscribe(f"$SYS/brokers/+/clients/{name}/+", 1)
                Observer(lost.port, name, clean=False).leave()
                witness.take(2)
            backend.publish(f"down/{name}", b"kept")
            backend.publish_acked(f"down/{name}", b"end")
        lost.kill()
        port = cluster.running_member().port
        for name in names:
            watcher = self.client(port, "w" + name, False)
            self.assertEqual(["connected", "disconnected"],
                             [watcher.accept().topic.split("/")[-1] for _ in range(2)])
            self.assertEqual(["kept@0", "end@1"], self.client(port, name, False).until("end"))

    def test_others_with_the_same_filter_neither_get_them_twice_nor_keep_them(self) -> None:
        rule = """[rule_engine.rules.copy]
sql = 'SELECT payload FROM "t"'
actions = [{ function = "republish", args = { topic = "copy", qos = 0, payload = "${payload}" } }]
"""
        broker = self.enterContext(ConfiguredBroker(rule, "storage.sweep_interval=1s", http=True))
        earlier, backend = self.client(broker.port, "e", False), self.client(broker.port, "b")
        earlier.subscribe("t", 1)
        backend.subscribe("copy")
        broker.reload(rule + "[mqtt]\noffline_qos0 = true\n")
        subscribe_and_leave(broker.port, "box", "t", 0)
        for payload in "abc":
            backend.publish("t", payload.encode())
            for receiver in (earlier, backend):
                self.assertEqual([payload + "@0"], receiver.until(payload))
        wait_until(lambda: broker.metric("troupe_messages_stored_count") == 3)
        self.assertEqual(["a@0", "b@0", "c@0"], self.client(broker.port, "box", False).until("c"))
        wait_until(lambda: broker.metric("troupe_messages_stored_count") == 0)


class Presence(Case):
    def test_groups_and_filters_without_wildcards_get_missed_events(self) -> None:
        port = self.enterContext(Broker(EVENTS, "node.name=n")).port
        filters = ("$share/g/$SYS/brokers/+/clients/ID/+", "$SYS/brokers/n/clients/ID/connected")
        for number in range(8):  # Most topics are not in the shard of their client.
            name = f"box{number}"
            subscribe_and_leave(port, "w" + name, filters[number // 4].replace("ID", name), 1)
            witness = self.client(port, "witness" + name)
            witness.subscribe(f"$SYS/brokers/+/clients/{name}/+")
            self.client(port, name)
            event = witness.accept()
            self.assertEqual(event.payload, self.client(port, "w" + name, False).accept().payload)


class Automatic(Case):
    def test_a_client_cannot_widen_its_filter_or_leave_its_mountpoint(self) -> None:
        broker = self.enterContext(Broker(AUTOMATIC, "listeners.tcp.default.mountpoint=site/"))
        for name in ("#", "+", "box/1", "box"):
            self.client(broker.port, name)
        self.assertEqual(["site/down/box"],
                         [x["topic"] for x in broker.ask("subscriptions")])

    def test_a_wrong_entry_is_refused_with_its_reason(self) -> None:
        broker = self.enterContext(ConfiguredBroker(""))
        for entry, reason in {'qos = 1': "add a topic", 'topic = "a/#/b"': "not a valid",
                              'topic = "a", qos = 3': "0, 1 or 2", 'topic = "a", q = 1': "unknown",
                              'topic = "${id}"': "placeholder", 'topic = "$reply/#"': "reserved",
                              'topic = "$${clientid}/#"': "first level",
                              'topic = "a/%c"': "EMQX 4", 'topic = "%u/a"': "EMQX 4",
                              'topic = "$queue/a", nl = 1': "shared"}.items():
            self.assertRegex(broker.reload(f"auto_subscribe.topics = [{{ {entry} }}]", good=False),
                             "entry 1: .*" + reason)
        for line, hint in {'auto_subscribe.topics = ["a"]': "[{ topic = ",
                           'mqtt.client_attrs_init = ["a"]': "[{ expression = ",
                           "mqtt.strict_mode = false": "lenient = true"}.items():
            self.assertIn(hint, broker.reload(line, good=False))

    def test_a_resumed_subscription_keeps_its_higher_qos_and_its_backlog(self) -> None:
        port = self.enterContext(Broker(AUTOMATIC.replace("qos = 1", "qos = 0"))).port
        subscribe_and_leave(port, "box", "down/box", 1)
        backend = self.client(port, "backend")
        backend.publish_acked("down/box", b"kept")
        device = self.client(port, "box", False)
        backend.publish_acked("down/box", b"end")
        self.assertEqual(["kept@1", "end@1"], device.until("end"))

    def check_pipelined_requests(self, port: int | None) -> None:
        for number in range(8):
            name, subscribes = f"eager{number}", number < 4
            topic = f"down/{name}"
            request = (subscribe_packet(4, topic, 0) if subscribes
                       else packet(UNSUBSCRIBE << 4 | 2, b"\0\1" + string(topic)))
            device = self.enterContext(Client(port, version=4))
            device.send_data(connect_packet(4, name, number % 2 == 0) + request)
            device.expect(CONNACK)
            device.expect(SUBACK if subscribes else UNSUBACK)
            if not subscribes:
                device.subscribe(topic + "/#", 0)
            self.client(port, "to" + name).publish_acked(topic, b"a")
            self.assertEqual(PUBLISH << 4, device.receive()[1], f"{name} expects QoS 0")
            device.flush()

    def check_order(self, port: int | None) -> None:
        watcher, backend = self.client(port, "watcher", False), self.client(port, "backend")
        for number in range(10):
            name, clean = f"box{number}", number % 2 == 0
            watcher.subscribe(f"$SYS/brokers/+/clients/{name}/+", 1)
            device = self.enterContext(Client(port, version=4))
            device.send_data(connect_packet(4, name, clean))
            self.assertEqual(name, json.loads(watcher.accept().payload)["clientid"])
            backend.publish_acked(f"down/{name}", b"welcome")
            device.expect(CONNACK)
            self.assertEqual([(f"down/{name}", b"welcome")], device.take(1))
            successor = self.enterContext(Client(port, version=4))
            successor.send_data(connect_packet(4, name) + publish_packet(4, f"down/{name}", b"own"))
            successor.expect(CONNACK)
            self.assertEqual([(f"down/{name}", b"own")], successor.take(1))
            self.assertEqual(["disconnected", "connected"],
                             [watcher.accept().topic.split("/")[-1] for _ in range(2)])

    def test_they_precede_the_connected_event_and_the_first_publish(self) -> None:
        self.check_order(self.enterContext(Broker(AUTOMATIC, EVENTS)).port)

    def test_they_do_so_in_a_cluster(self) -> None:
        cluster = self.enterContext(Cluster(AUTOMATIC, EVENTS, "shards.count=4", TOLERATE_STALLS,
                                            TOLERATE_SLOW_DISKS, edges=1))
        cluster.wait_until_placed()
        self.check_order(cluster.port)
        self.check_pipelined_requests(cluster.port)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""What firmware for AWS IoT relies on, and the requests of Wills and rules."""

import json
import unittest

from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.devices import Device, Registry, thing_topic
from tests.support.packets import DISCONNECT, Will, publish_packet
from tests.support.tiers import long_tier
from tests.support.versions import PREVIOUS_PROGRAM, needs_old_data
from tests.support.waiting import eventually

SETTINGS = ("shards.count=4", "allow_anonymous=true")
GONE = json.dumps({"state": {"reported": {"connected": False}}})


class Firmware(unittest.TestCase):
    @classmethod
    def start(cls):
        cls.all_nodes = cls.broker = cls.enterClassContext(Broker(*SETTINGS, http=True))

    @classmethod
    def setUpClass(cls):
        cls.start()
        cls.api = cls.enterClassContext(Api(cls.broker, administrator(cls.broker)))
        cls.registry = Registry(cls.api)
        cls.registry.kind("atm")

    def connect(self, name, **options):
        if name not in self.registry.secrets:
            self.registry.device(name)
        return self.enterContext(
            self.registry.connect(self.broker.port, name, keep_alive=0, **options))

    def application(self, name, topic):
        client = self.enterContext(Device(self.broker.port, name))
        client.connect(name, keep_alive=0).subscribe(topic, 1)
        return client

    def queue_job(self, name):
        """Registers the device, and queues a job with its name."""
        self.registry.device(name)
        self.api.post("/jobs", {"id": name, "target": {"devices": [name]}, "document": {}}, 201)
        eventually(lambda: self.api.get(f"/jobs/{name}")["counts"]["queued"] == 1)

    def republish(self, rule, sql, topic, payload="${payload}"):
        self.api.post("/rules", {"id": rule, "sql": sql, "actions": [{
            "function": "republish", "args": {"topic": topic, "payload": payload, "qos": 1}}]}, 201)
        self.addCleanup(self.api.delete, f"/rules/{rule}?discard=true")

    def wait_for_shadow(self, name):
        eventually(lambda: self.api.ask("GET", f"/devices/{name}/shadow")[0] == 200)
        return self.api.get(f"/devices/{name}/shadow")

    def test_a_job_request_is_answered_without_a_subscription(self):
        for version in (4, 5):
            name = f"unsubscribed-{version}"
            self.queue_job(name)
            device = self.connect(name, version=version, subscribe=False, clean=False, expiry=60)
            device.subscribe(thing_topic(name, "jobs/notify-next"), 1)
            self.assertEqual(name, device.accepted("jobs/$next/get")["execution"]["jobId"])
            self.assertEqual("ResourceNotFound", device.rejected("jobs/other/get")["code"])
            device.send_request("shadow/get")  # A shadow's answer needs a subscription.
            device.publish(thing_topic(name, f"jobs/{name}/update"), b'{"status":"SUCCEEDED"}')
            device.next_on("jobs/notify-next")
            self.assertEqual([thing_topic(name, f"jobs/{name}/update/accepted")],
                             [topic for topic, _ in device.inbox])
            self.assertEqual([thing_topic(name, "jobs/notify-next")],
                             [x["topic"] for x in self.api.get(f"/clients/{name}/subscriptions")])

    def test_only_the_sender_gets_that_answer_and_only_once(self):
        hub = self.connect("hub")
        self.registry.device("sensor", gateway="hub")
        sensor = self.connect("sensor", subscribe=False)
        hub.accepted("jobs/get", thing="sensor")
        for device in (hub, sensor):  # The hub has a subscription for its own answers.
            for _ in range(2):
                device.accepted("jobs/get")
            self.assertEqual([], device.inbox)

    def test_zero_bytes_after_the_json_are_ignored(self):
        device = self.connect("in-c")
        self.assertEqual(1, device.accepted("shadow/update", GONE.encode() + b"\0")["version"])
        self.assertEqual(1, device.accepted("shadow/get", b"\0")["version"])
        device.accepted("jobs/get", b"{}" + bytes(200))
        self.assertEqual(400, device.rejected("shadow/update", GONE.encode() + b"\0x")["code"])

    def test_the_rate_limit_drops_neither_progress_nor_an_outcome(self):
        for status in ("SUCCEEDED", "FAILED", "REJECTED"):
            name = f"fast-{status}"
            self.queue_job(name)
            device, update = self.connect(name), f"jobs/{name}/update"
            device.send_data(
                publish_packet(5, thing_topic(name, update), b'{"status":"IN_PROGRESS"}') * 60)
            device.accepted(update, {"status": status})
            self.assertEqual([], [x for x, _ in device.inbox if x.endswith("/rejected")])
            self.assertEqual(status, self.api.get(f"/devices/{name}/jobs")["data"][0]["status"])

    def test_a_will_updates_the_shadow_unless_the_device_disconnects(self):
        will = Will(thing_topic("leaving", "shadow/update"), GONE + "\0", retain=True)
        spy = self.application("spy", thing_topic("+", "shadow/update"))
        with self.connect("leaving", will=will) as device:
            device.send(DISCONNECT << 4)
            self.assertIsNone(device.receive())
        self.connect("leaving", will=will).socket.close()
        shadow = self.wait_for_shadow("leaving")
        self.assertEqual((json.loads(GONE)["state"], 1), (shadow["state"], shadow["version"]))
        self.api.get("/mqtt/retainer/message/" + will.topic.replace("/", "%2F"), 404)
        spy.ping()  # It would fail if a message came first.

    def test_a_will_needs_the_right_to_the_request(self):
        self.registry.device("will-hub")
        self.registry.device("will-sensor", gateway="will-hub")
        topic = thing_topic("will-sensor", "shadow/update")
        self.connect("will-other", will=Will(topic, GONE), code=0x87)
        self.connect("will-hub", will=Will(f"$delayed/1/{topic}", GONE), code=0x87)
        self.enterContext(Device(self.broker.port, "x")).connect(
            "will-application", will=Will(topic, GONE), code=0x87)
        self.connect("will-hub", will=Will(topic, GONE)).socket.close()
        self.assertEqual(1, self.wait_for_shadow("will-sensor")["version"])

    def test_a_rule_republishes_to_a_shadow(self):
        self.republish("gone", 'SELECT * FROM "gone/+"', "$aws/things/${clientid}/shadow/update")
        device = self.connect("republished")
        device.publish_acked("gone/1", b"no JSON")
        self.assertEqual(400, device.next_on("shadow/update/rejected")["code"])
        eventually(lambda: "request of a rule was rejected" in self.all_nodes.log())
        self.connect("willing", will=Will("gone/2", GONE, qos=1)).socket.close()
        self.assertEqual(json.loads(GONE)["state"], self.wait_for_shadow("willing")["state"])

        topic = thing_topic("unregistered", "shadow/update")
        legacy = self.application("unregistered", topic)
        legacy.publish("gone/3", b"text")
        self.assertEqual([(topic, b"text")], legacy.take(1))

    def test_a_rule_reads_requests_that_subscribers_do_not_get(self):
        for rule, name in (("wildcard", "+"), ("exact", "read")):
            self.republish(rule, f'SELECT * FROM "$aws/things/{name}/shadow/update"',
                           f"seen/{rule}", "${clientid} ${qos} ${topic} ${payload}")
        seen = self.application("seen", "seen/+")
        device, other = self.connect("read"), self.connect("read-other")
        self.assertEqual(0x87, other.send_request("shadow/update", b"{}", thing="read"))
        device.rejected("shadow/get")
        device.accepted("shadow/update", GONE.encode())
        line = f"read 1 $aws/things/read/shadow/update {GONE}".encode()
        self.assertCountEqual([("seen/wildcard", line), ("seen/exact", line)], seen.take(2))
        device.next_on("shadow/update/documents")
        self.assertEqual([], device.inbox)

    def test_a_rule_that_feeds_a_shadow_from_itself_ends(self):
        self.republish("loop", 'SELECT * FROM "$aws/things/looped/shadow/update/documents"',
                       thing_topic("looped", "shadow/update"), GONE)
        self.connect("looped").accepted("shadow/update", GONE.encode())
        eventually(lambda: "would loop forever" in json.dumps(self.api.get("/rules/loop/metrics")))
        self.assertEqual(2, self.api.get("/devices/looped/shadow")["version"])


@needs_old_data
class Upgrade(unittest.TestCase):
    def test_a_stored_rule_of_cluster_version_8_reads_requests(self):
        will = Will(thing_topic("atm-1", "shadow/update"), GONE)
        old = self.enterContext(Broker("shards.count=2", "cluster.max_version=8", http=True,
                                       program=PREVIOUS_PROGRAM))
        registry = Registry(self.enterContext(Api(old, administrator(old))))
        registry.device("atm-1")
        registry.connect(old.port, "atm-1", will=will, code=0x87).socket.close()
        registry.api.post("/rules", {
            "id": "old", "sql": 'SELECT * FROM "$aws/things/+/shadow/update"',
            "actions": [{"function": "republish", "args": {"topic": "seen"}}]}, 201)
        old.end()
        new = self.enterContext(Broker("shards.count=2", data_dir=old.data_dir, http=True))
        device = self.enterContext(registry.connect(new.port, "atm-1", will=will))
        device.subscribe("seen")

        def is_seen():
            device.request("shadow/update", GONE.encode())
            return ("seen", GONE.encode()) in device.inbox
        eventually(is_seen)


@long_tier
class OnAnEdgeNode(Firmware):
    @classmethod
    def start(cls):
        cls.all_nodes = cls.enterClassContext(Cluster(
            *SETTINGS, TOLERATE_SLOW_DISKS, TOLERATE_STALLS, nodes=3, edges=1, http=True))
        cls.all_nodes.wait_until_placed()
        cls.broker, = cls.all_nodes.edges


if __name__ == "__main__":
    unittest.main()

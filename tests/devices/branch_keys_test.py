#!/usr/bin/env python3
"""A tenant's API key reaches its own devices and no others; its successor gets nothing."""

import base64
import concurrent.futures
import http.client
import json
import unittest
import urllib.parse

from tests.support.api import Api, administrator
from tests.support.api_access import api_with_key, response_of
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.devices import Registry, thing_topic
from tests.support.packets import PUBLISH, Will, publish_packet, read_publish, string
from tests.support.tenants import listeners_of, tenant_metric

RESPONSE_TOPIC = b"\x08"


def next_message(client):
    kind, first, body = client.receive()
    assert kind == PUBLISH, kind
    return read_publish(client.version, first, body)


def response_topic_of(message):
    """For a message whose first property is the Response Topic."""
    assert message.properties[:1] == RESPONSE_TOPIC, message
    return message.properties[3:3 + int.from_bytes(message.properties[1:3], "big")].decode()


def next_line(stream):
    while not (line := stream.readline().strip()):
        assert not stream.isclosed(), "the stream has ended"
    row = json.loads(line)
    return row["topic"], base64.b64decode(row["payload"])


class BranchKeys(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(Broker(
            "shards.count=4", "allow_anonymous=true", *listeners_of("north"), http=True))
        cls.office = cls.enterClassContext(Api(cls.broker, administrator(cls.broker)))
        cls.registry = Registry(cls.office)
        cls.registry.kind("atm", acl=[{"permission": "allow", "action": "all", "topic": "#"},
                                      {"permission": "allow", "action": "all",
                                       "topic": "$aws/things/${clientid}/#"}])
        cls.north, cls.south = (cls.create_tenant(x) for x in ("north", "south"))

    @classmethod
    def create_tenant(cls, name):
        cls.office.post(f"/mt/ns/{name}", status=204)
        cls.registry.groups.pop(name, None)
        cls.registry.group(name, namespace=name)
        return cls.enterClassContext(
            api_with_key(cls.broker, f"{name}-key", "--role", f"ns:{name}::administrator"))

    def device(self, name, tenant=None, **options):
        self.registry.device(name, group=tenant or "office")
        return self.enterContext(
            self.registry.connect(self.broker.port, name, keep_alive=0, **options))

    def stream(self, key, topic):
        path = "/messages/stream?qos=1&topic=" + urllib.parse.quote(topic, safe="")
        return self.enterContext(response_of(key, "GET", path))

    def fetch(self, key, topic, count, group="g"):
        """Fetches until it has so many messages."""
        rows = key.post(f"/groups/{group}/fetch", {"topic": topic})["data"]
        while len(rows) < count:
            more = key.post(f"/groups/{group}/fetch", {"topic": topic, "wait": 30})["data"]
            self.assertTrue(more, rows)
            rows += more
        return rows

    def test_a_key_publishes_only_to_its_own_devices(self):
        own, foreign = self.device("sent-n", "north"), self.device("sent-s", "south")
        office = self.device("sent-o")
        for device in (foreign, office):
            for suffix in ("cmd", "shadow/update"):
                status, _, _ = self.north.ask("POST", "/publish", {
                    "topic": thing_topic(device.thing, suffix), "payload": "{}", "qos": 1})
                self.assertIn(status, (200, 202))  # It is an ordinary topic below the prefix.
            self.office.post("/publish", {"topic": thing_topic(device.thing, "cmd"),
                                          "payload": '{"from": "office"}', "qos": 1})
            self.assertEqual({"from": "office"}, device.next_on("cmd"))
            self.office.get(f"/devices/{device.thing}/shadow", 404)
        command = {"topic": thing_topic("sent-n", "cmd"), "payload": '{"n": 1}', "qos": 1}
        self.north.post("/publish", command)
        self.north.post("/publish/bulk", [command])
        self.assertEqual([{"n": 1}] * 2, [own.next_on("cmd") for _ in range(2)])
        for suffix in ("shadow/update", "jobs/notify"):
            refusal = self.north.post(
                "/publish", {**command, "topic": thing_topic("sent-n", suffix)}, 400)
            self.assertIn("reserved", refusal["message"])
        self.assertEqual([thing_topic("sent-n", "#")],
                         [x["topic"] for x in self.north.get("/clients/sent-n/subscriptions")])

        self.north.post("/publish", {**command, "topic": "$delayed/3600/" + command["topic"]})
        delayed, = self.north.get("/mqtt/delayed/messages")["data"]
        self.assertEqual(command["topic"], delayed["topic"])
        self.assertEqual([], self.south.get("/mqtt/delayed/messages")["data"])
        path = "/mqtt/delayed/messages/" + urllib.parse.quote(command["topic"], safe="")
        self.south.delete(path, 404)
        self.north.delete(path)

    def test_a_key_follows_only_its_own_devices(self):
        devices = [self.device("seen-s", "south"), self.device("seen-o"),
                   self.device("seen-n", "north")]
        for device in devices:
            device.publish_acked(thing_topic(device.thing, "log"), b"kept", retain=True)
        streams = [self.stream(self.north, thing_topic(x, "log")) for x in ("seen-n", "+")]
        for stream in streams:
            self.assertEqual((thing_topic("seen-n", "log"), b"kept"), next_line(stream))
        for device in devices:
            device.publish_acked(thing_topic(device.thing, "log"), b"live")
        for stream in streams:  # The messages of two publishers have no order, so this one waits.
            self.assertEqual((thing_topic("seen-n", "log"), b"live"), next_line(stream))
        for device in devices:
            self.office.post("/publish", {"topic": thing_topic(device.thing, "log"),
                                          "payload": "office", "qos": 1})
        for stream in streams:
            self.assertEqual((thing_topic("seen-n", "log"), b"office"), next_line(stream))

        # The name of another tenant's device is an ordinary topic below the prefix.
        topic = thing_topic("seen-s", "log")
        self.north.post("/publish", {"topic": topic, "payload": "own", "qos": 1, "retain": True})
        stream = self.stream(self.north, topic)
        self.assertEqual((topic, b"own"), next_line(stream))
        devices[0].publish_acked(topic, b"foreign")
        self.north.post("/publish", {"topic": topic, "payload": "", "qos": 1, "retain": True})
        self.assertEqual((topic, b""), next_line(stream))

    def test_a_key_fetches_only_its_own_messages(self):
        own, foreign = self.device("got-n", "north"), self.device("got-s", "south")
        accepted = thing_topic("got-n", "shadow/update/accepted")
        for key in (self.north, self.south):
            for topic in ("#", accepted):
                self.assertEqual([], self.fetch(key, topic, 0))
        self.office.post("/publish", {"topic": "north", "payload": "office", "qos": 1})
        own.accepted("shadow/update", {"state": {}})
        for device in (foreign, own):
            device.publish_acked("cash", device.thing.encode())
        row, = self.fetch(self.north, "#", 1)
        self.assertEqual(("cash", "got-n"), (row["topic"], row["payload"]))
        self.assertEqual([accepted], [x["topic"] for x in self.fetch(self.north, accepted, 1)])
        self.assertEqual(["got-s"], [x["payload"] for x in self.fetch(self.south, "#", 1)])
        self.assertEqual([], self.fetch(self.south, accepted, 0))
        ids = {"ids": [row["id"]]}
        for action, body in (("extend", {**ids, "lease": 60}), ("return", ids), ("ack", ids)):
            self.assertEqual(ids["ids"], self.south.post(f"/groups/g/{action}", body)["unknown"])
            if action != "return":
                self.assertEqual([], self.north.post(f"/groups/g/{action}", body)["unknown"])
        refusal = self.north.post("/groups/g/fetch", {"topic": thing_topic("+", "log")}, 400)
        self.assertIn("wildcard", refusal["message"])

    def test_a_tenant_has_a_limited_number_of_groups(self):
        key = self.create_tenant("many")
        for number in range(100):
            self.fetch(key, f"t/{number}", 0)
        for group, topic in (("g", "other"), ("other", "t/0")):
            refusal = key.post(f"/groups/{group}/fetch", {"topic": topic}, 400)
            self.assertIn("100 declared groups", refusal["message"])
        self.fetch(key, "t/0", 0)
        self.fetch(self.south, "other", 0)

    def test_a_key_asks_only_its_own_devices(self):
        asking = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        for version in (4, 5):
            name = f"asked-{version}"
            device = self.device(name, "north", version=version, subscribe=False)
            for topic in (f"ask/{name}", thing_topic(name, "ask")):
                device.subscribe(topic)
                path, body = f"/clients/{name}/request", {"topic": topic, "payload": "?"}
                self.south.post(path, body, 404)
                answer = asking.submit(self.north.post, path, {**body, "timeout": 60})
                question = next_message(device)
                self.assertEqual(topic, question.topic)
                to = response_topic_of(question) if version == 5 else f"{topic}/response"
                device.publish(to, b"!")
                self.assertEqual((to, "!"), (answer.result()["topic"], answer.result()["payload"]))
        self.north.post(path, {"topic": thing_topic(name, "shadow/get"), "payload": ""}, 400)

        # A response topic of another tenant's device hears nothing of that device.
        foreign = self.device("asked-s", "south")
        to = thing_topic("asked-s", "log")
        answer = asking.submit(self.north.post, path, {**body, "response_topic": to, "timeout": 60})
        next_message(device)
        foreign.publish_acked(to, b"foreign")
        self.office.post("/publish", {"topic": f"north/{to}", "payload": "own"})
        self.assertEqual((to, "own"), (answer.result()["topic"], answer.result()["payload"]))

    def test_response_topics_get_and_lose_the_prefix(self):
        office = self.enterContext(Client(self.broker.port)).connect("rpc-office")
        branch = self.enterContext(Client(self.broker.port_of("tcp:north"))).connect("rpc-north")
        office.subscribe("north/rpc")
        branch.subscribe("rpc")

        def both_see(inside, outside):
            self.assertEqual((inside, outside), tuple(
                response_topic_of(next_message(x)) for x in (branch, office)))

        def send(client, topic, response_topic):
            client.send_data(publish_packet(5, topic, bytes(9_000), properties=(
                RESPONSE_TOPIC + string(response_topic) + b"\x09" + string("id"))))

        for inside, outside in (("re/1", "north/re/1"), ("north/1", "north/north/1"),
                                ("$reply/1", "$reply/1"), (thing_topic("x", "re"),) * 2):
            send(branch, "rpc", inside)
            both_see(inside, outside)
            send(office, "north/rpc", outside)
            both_see(inside, outside)
            self.north.post("/publish", {"topic": "rpc", "payload": "",
                                         "properties": {"response_topic": inside}})
            both_see(inside, outside)
        send(office, "north/rpc", "northern/1")
        both_see("northern/1", "northern/1")

        self.fetch(self.north, "rpc", 0, "rpc")
        self.office.post("/publish", {"topic": "north/rpc", "payload": "", "qos": 1,
                                      "properties": {"response_topic": "north/re/2"}})
        row, = self.fetch(self.north, "rpc", 1, "rpc")
        self.assertEqual("re/2", row["properties"]["response_topic"])

    def test_a_recreated_tenant_gets_nothing_of_its_predecessor(self):
        key = self.create_tenant("west")
        topics = {x: thing_topic("heir", x) for x in ("status", "will", "key", "office", "later")}
        device = self.device("heir", "west", subscribe=False,
                             will=Will(topics["will"], "old", retain=True))
        bystander = self.device("bystander", "south", subscribe=False)
        kept = thing_topic("bystander", "status")
        bystander.publish_acked(kept, b"kept", retain=True)
        groups = ("cash", thing_topic("heir", "#"))
        for topic in groups:
            self.fetch(key, topic, 0)
        for topic in (topics["status"], "$delayed/3600/" + topics["later"], "cash"):
            device.publish_acked(topic, b"old", retain=True)
        for api, name in ((key, "key"), (self.office, "office")):
            api.post("/publish", {"topic": topics[name], "payload": "old", "retain": True})
        report = key.post("/devices/import", b"name,kind\nold,none")
        stream = self.stream(key, "cash")
        self.assertEqual(("cash", b"old"), next_line(stream))

        self.broker.ask("tenant", "delete", "west")
        self.assertRaises(http.client.IncompleteRead, stream.read)  # It ends with the tenant.
        key = self.create_tenant("west")
        retained = self.office.get("/mqtt/retainer/messages?topic=$aws/things/%23")["data"]
        self.assertEqual([kept], [x["topic"] for x in retained
                                  if x["topic"] == kept or "/heir/" in x["topic"]])
        self.assertEqual([], key.get("/mqtt/delayed/messages")["data"])
        self.assertEqual([], key.get("/device_imports")["data"])
        key.get(f"/device_imports/{report['id']}", 404)
        self.office.get(f"/device_imports/{report['id']}")
        self.assertEqual(0, tenant_metric(self.broker, "messages_received", "west"))

        device = self.device("heir", "west", subscribe=False)
        for topic, published in zip(groups, ("cash", topics["status"])):
            self.assertEqual([], self.fetch(key, topic, 0))
            device.publish_acked(published, b"new")
            self.assertEqual(["new"], [x["payload"] for x in self.fetch(key, topic, 1)])


if __name__ == "__main__":
    unittest.main()

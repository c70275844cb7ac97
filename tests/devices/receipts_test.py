#!/usr/bin/env python3
"""Receipts of commands and idempotency keys, through the HTTP API and `troupe ctl`."""

import collections
import contextlib
import json
import signal
import struct
import time
import unittest

from tests.support.api import Api, administrator
from tests.support.api_access import api_with_key
from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, Cluster
from tests.support.devices import Registry
from tests.support.packets import (PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, UNSUBACK,
                                   UNSUBSCRIBE, acknowledgement, packet, read_publish, string)
from tests.support.tenants import listeners_of
from tests.support.tiers import long_tier
from tests.support.waiting import eventually, wait_until

SETTINGS = ("allow_anonymous=true", "shards.count=4")


def command(name, payload="open", **fields):
    return {"topic": f"cmd/{name}", "payload": payload, "qos": 1, "receipt_for": name, **fields}


def publish_with_key(api, key, body):
    path = "/publish/bulk" if isinstance(body, list) else "/publish"
    return api.ask("POST", path, body, {"Idempotency-Key": key})[:2]


def outcome(api, message_id):
    status, receipt, _ = api.ask("GET", f"/receipts/{message_id}")
    if status != 200:
        return f"status {status}"
    return " ".join(filter(None, (receipt["state"], receipt.get("reason"))))


def wait_for(api, message_id, wanted):
    eventually(lambda: outcome(api, message_id) == wanted, lambda: outcome(api, message_id))


def next_message(client):
    """Reads a PUBLISH without acknowledging it."""
    kind, first, body = client.receive()
    assert kind == PUBLISH, kind
    return read_publish(client.version, first, body)


class WithDevices(unittest.TestCase):
    def connect(self, port, name, qos=1, expiry=3_600, clean=False, client_id=None):
        """Connects a client that subscribes to the commands for `name`."""
        client = self.enterContext(Client(port)).connect(client_id or name, clean, 0, expiry=expiry)
        if not client.session_present:
            client.subscribe(f"cmd/{name}", qos)
        return client

    def take_until_marker(self, api, client, name):
        """The payloads that the client gets before a message that is published now."""
        api.post("/publish", {"topic": f"cmd/{name}", "payload": "marker", "qos": 1})
        return [x.decode() for x in iter(lambda: client.take(1)[0][1], b"marker")]

    def check_that_states_are_final(self, api, port):
        devices, ids, sent = {}, {}, {}
        for name, qos in (("slow", 1), ("unsubscribed", 1), ("dying", 1), ("dead", 1), ("two", 2)):
            devices[name] = self.connect(port, name, qos)
            ids[name] = api.post("/publish", command(
                name, qos=qos, properties={"message_expiry_interval": 2}))["id"]
            sent[name] = next_message(devices[name]).identifier
        devices["unsubscribed"].send_data(
            packet(UNSUBSCRIBE << 4 | 2, b"\0\1\0" + string("cmd/unsubscribed")))
        devices["unsubscribed"].expect(UNSUBACK)
        for name in ("dead", "two"):
            devices[name].socket.close()
        for name in ("dead", "two"):
            wait_for(api, ids[name], "expired message_expired")

        # The other commands are older, but their devices may still answer.
        for name in ("slow", "unsubscribed"):
            with self.subTest(name):
                self.assertEqual("waiting", outcome(api, ids[name]))
                devices[name].send_data(acknowledgement(PUBACK, sent[name]))
                wait_for(api, ids[name], "acknowledged")
        devices["dying"].socket.close()
        wait_for(api, ids["dying"], "expired message_expired")
        for name in ("dying", "dead", "two"):
            with self.subTest(name):
                device = self.connect(port, name)
                if name == "two":
                    device.expect(PUBREL)
                self.assertEqual([], self.take_until_marker(api, device, name))


class OneNode(WithDevices):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(Broker(*SETTINGS, *listeners_of("north"), http=True))
        cls.port = cls.broker.port_of("tcp:default")
        cls.key = administrator(cls.broker)

    def setUp(self):
        self.api = self.enterContext(Api(self.broker, self.key))

    def send(self, name, **fields):
        return self.api.post("/publish", command(name, **fields))["id"]

    def test_only_the_named_client_acknowledges_its_receipt(self):
        device = self.connect(self.port, "atm-1")
        watcher = self.connect(self.port, "atm-1", client_id="watcher")
        first, refused, last = (self.send("atm-1") for _ in range(3))
        watcher.take(3)
        messages = [next_message(device) for _ in range(3)]
        device.send(PUBACK << 4, struct.pack(">HB", messages[1].identifier, 0x80))
        device.send_data(acknowledgement(PUBACK, messages[2].identifier))
        wait_for(self.api, last, "acknowledged")
        self.assertEqual("discarded refused", outcome(self.api, refused))

        # The cursor passes a message in flight when its connection ends.
        device.socket.close()
        device = self.connect(self.port, "atm-1")
        again = next_message(device)
        marker = self.send("atm-1")
        device.take(1)
        wait_for(self.api, marker, "acknowledged")
        waiting = self.api.get(f"/receipts/{first}")
        self.assertEqual({"id": first, "clientid": "atm-1", "topic": "cmd/atm-1",
                          "sender": "key tests",
                          "state": "waiting", "created_at": waiting["created_at"]}, waiting)
        device.send_data(acknowledgement(PUBACK, again.identifier))
        wait_for(self.api, first, "acknowledged")
        self.assertLessEqual(waiting["created_at"],
                             self.api.get(f"/receipts/{first}")["finished_at"])

        page = self.api.get("/receipts?clientid=atm-1&limit=3")
        rest = self.api.get(f"/receipts?clientid=atm-1&cursor={page['meta']['cursor']}")
        self.assertEqual([marker, last, refused, first],
                         [x["id"] for x in page["data"] + rest["data"]])
        only = self.api.get("/receipts?clientid=atm-1&state=discarded")["data"]
        self.assertEqual([refused], [x["id"] for x in only])

    def test_a_final_state_is_final(self):
        self.check_that_states_are_final(self.api, self.port)

    def test_qos_2_and_transient_sessions_acknowledge_too(self):
        device = self.connect(self.port, "exact", qos=2)
        exact = self.send("exact", qos=2)
        identifier = next_message(device).identifier
        device.send_data(acknowledgement(PUBREC, identifier))
        device.expect(PUBREL)
        wait_for(self.api, exact, "acknowledged")
        device.send_data(acknowledgement(PUBCOMP, identifier))

        device = self.connect(self.port, "transient", expiry=0, clean=True)
        taken, left = self.send("transient"), self.send("transient")
        device.take(1)
        next_message(device)
        device.socket.close()
        wait_for(self.api, taken, "acknowledged")
        wait_for(self.api, left, "discarded session_ended")

    def test_rules_learn_why_a_command_did_not_arrive(self):
        reader = self.enterContext(Client(self.port)).connect("reader")
        reader.subscribe("outcomes", 1)
        self.api.post("/rules", {
            "id": "outcomes", "actions": [{"function": "republish", "args": {
                "topic": "outcomes", "payload": "", "qos": 1}}],
            "sql": """SELECT * FROM "$events/receipt/finished"
                      WHERE clientid = 'away' OR clientid = 'late'"""}, 201)
        self.addCleanup(self.api.delete, "/rules/outcomes")
        self.connect(self.port, "late").socket.close()
        away = self.connect(self.port, "away", expiry=1)
        expected = {
            self.send("late", properties={"message_expiry_interval": 0}):
                ("late", "cmd/late", "expired", "message_expired"),
            self.send("away"): ("away", "cmd/away", "discarded", "session_expired")}
        away.socket.close()
        events = [json.loads(payload) for _, payload in reader.take(2)]
        self.assertEqual(expected, {
            x["id"]: (x["clientid"], x["topic"], x["state"], x["reason"]) for x in events})
        for events_filter in ("$events/#", "$events/device/#"):
            self.api.post("/rule_test", {"sql": f'SELECT * FROM "{events_filter}"',
                                         "context": {"event_type": "receipt_finished"}}, 412)

    def test_a_key_publishes_each_message_of_a_request_once(self):
        device = self.connect(self.port, "once")
        plain = {"topic": "cmd/once", "payload": "plain", "qos": 1}
        bulk = [command("once", "twin"), command("once", "twin")]
        status, first = publish_with_key(self.api, "a", plain)
        self.assertEqual((200, ["id"]), (status, list(first)))
        self.assertEqual((200, {**first, "repeated": True}), publish_with_key(self.api, "a", plain))
        self.api.get(f"/receipts/{first['id']}", 404)
        status, refusal = publish_with_key(self.api, "a", {**plain, "payload": "other"})
        self.assertEqual(422, status)
        self.assertIn("another message", refusal["message"])
        _, results = publish_with_key(self.api, "b", bulk)
        self.assertEqual((200, [{**x, "repeated": True} for x in results]),
                         publish_with_key(self.api, "b", bulk))
        for _ in range(2):
            printed = self.broker.ask("publish", "cmd/once", "--payload", "ctl", "--qos", "1",
                                      "--receipt-for", "once", "--idempotency-key", "c")
        self.assertTrue(printed["repeated"])
        self.assertEqual(["plain", "twin", "twin", "ctl"],
                         self.take_until_marker(self.api, device, "once"))
        wait_for(self.api, printed["id"], "acknowledged")
        self.assertIn("state: acknowledged",
                      self.broker.ctl("receipt", "show", printed["id"]).stdout)
        self.assertEqual(3, self.broker.ctl("receipt", "list", "once").stdout.count("cmd/once"))

    def test_invalid_requests_are_refused_with_the_cause(self):
        for body, cause in ((command("x", qos=0), "QoS 1 or 2"),
                            (command("x", receipt_for=""), "client ID"),
                            (command("x", receipt_for="a\0b"), "client ID"),
                            (command("x", receipt_for="x" * 257), "client ID"),
                            (command("x", topic="$delayed/5/x"), "$delayed"),
                            (command("x", topic="x" * 1025), "1024 bytes")):
            self.assertIn(cause, self.api.post("/publish", body, 400)["message"])
        bulk = [command("x"), command("x", qos=0)]
        self.assertEqual(1, self.api.post("/publish/bulk", bulk, 400)["index"])
        for key in ("", "k" * 256, "schlüssel"):
            status, refusal = publish_with_key(self.api, key, command("x"))
            self.assertEqual(400, status, key)
            self.assertIn("idempotency key", refusal["message"])
        self.assertEqual([], self.api.get("/receipts?clientid=x")["data"])
        for path in ("/receipts", "/receipts?clientid=", "/receipts?clientid=x&state=lost",
                     "/receipts?clientid=x&cursor=zz", "/receipts/7"):
            self.api.get(path, 400)
        for missing in ("0" * 32, "F" * 32):
            self.api.get(f"/receipts/{missing}", 404)
        unmatched = self.api.post("/publish", command("nobody"), 202)
        self.assertEqual("nobody", self.api.get(f"/receipts/{unmatched['id']}")["clientid"])

    def test_tenants_and_bound_keys_see_only_their_own_receipts(self):
        def key_of(name, *options):
            return self.enterContext(api_with_key(self.broker, name, *options))

        self.api.post("/mt/ns/north", status=204)
        north = key_of("north", "--role", "ns:north::administrator")
        device = self.connect(self.broker.port_of("tcp:north"), "branch")
        _, own = publish_with_key(north, "same", command("branch", "own"))
        _, office = publish_with_key(self.api, "same",
                                     command("branch", "office", topic="north/cmd/branch"))
        self.assertEqual([b"own", b"office"], [payload for _, payload in device.take(2)])
        wait_for(north, own["id"], "acknowledged")
        north.get(f"/receipts/{office['id']}", 404)
        seen = north.get("/receipts?clientid=branch")["data"]
        self.assertEqual([(own["id"], "cmd/branch")], [(x["id"], x["topic"]) for x in seen])
        self.assertEqual(2, len(self.api.get("/receipts?clientid=branch")["data"]))

        for name, topics, status in (("inside", "north/#", 200), ("outside", "south/#", 404)):
            key_of(name, "--role", "publisher", "--topics", topics).get(
                f"/receipts/{office['id']}", status)
        self.api.delete("/mt/ns/north")
        left = self.api.get("/receipts?clientid=branch")["data"]
        self.assertEqual([office["id"]], [x["id"] for x in left])

    def test_the_owner_of_a_device_sees_only_the_state_of_the_head_offices_commands(self):
        def commands(api):
            return {x["details"]["receipt"]: x["subject"]
                    for x in api.get("/devices/atm-w1/events?event=command")["data"]}

        self.api.post("/mt/ns/west", status=204)
        west = self.enterContext(
            api_with_key(self.broker, "west", "--role", "ns:west::administrator"))
        registry = Registry(self.api)
        registry.group("west", namespace="west")
        registry.device("atm-w1", group="west")
        device = self.enterContext(registry.connect(self.port, "atm-w1", subscribe=False))
        device.subscribe("cmd/atm-w1", 1)
        own = west.post("/publish", command("atm-w1"))["id"]
        office = self.send("atm-w1", topic="west/cmd/atm-w1")
        self.api.post("/mt/ns/rival", status=204)
        rival = self.enterContext(
            api_with_key(self.broker, "rival", "--role", "ns:rival::administrator"))
        foreign = rival.post("/publish", command("atm-w1"), 202)["id"]
        listed = {x["id"]: x for x in west.get("/receipts?clientid=atm-w1")["data"]}
        self.assertEqual({own, office}, set(listed))
        self.assertEqual({"id": office, "clientid": "atm-w1", "topic": "", "state": "waiting",
                          "hidden": True, "created_at": listed[office]["created_at"]},
                         listed[office])
        self.assertEqual([foreign],
                         [x["id"] for x in rival.get("/receipts?clientid=atm-w1")["data"]])
        for _ in range(2):
            device.read_next()
        whole = dict.fromkeys((own, office), "west/cmd/atm-w1")
        eventually(lambda: commands(self.api) == whole, lambda: commands(self.api))
        self.assertEqual({own: "cmd/atm-w1", office: None}, commands(west))
        self.assertEqual("acknowledged", west.get(f"/receipts/{office}")["state"])
        self.assertIn("own tenant", west.get(f"/receipts/{foreign}", 404)["message"])
        rival.get(f"/receipts/{office}", 404)


class Limits(WithDevices):
    def test_keys_and_receipts_survive_a_kill_and_a_restore_and_have_a_quota(self):
        settings = ("allow_anonymous=true", "shards.count=1", "devices.max_receipts=2")
        broker = self.enterContext(Broker(*settings, http=True))
        key = administrator(broker)
        api = self.enterContext(Api(broker, key))
        self.connect(broker.port, "atm").socket.close()
        first, second = (publish_with_key(api, x, command("atm", x))[1] for x in "12")
        status, refusal = publish_with_key(api, "3", command("atm"))
        self.assertEqual((503, 0x97), (status, refusal["reason_code"]))
        self.assertIn("devices.max_receipts", refusal["message"])
        broker.end(signal.SIGKILL)

        broker = self.enterContext(Broker(*settings, directory=broker.directory, http=True))
        backup, restored = broker.directory / "backup", broker.directory / "restored"
        broker.ask("backup", backup)
        broker.end()
        for words in (("restore", backup), ("data", "check")):
            done = troupe(*words, "--data-dir", restored)
            self.assertEqual(0, done.returncode, done.stdout + done.stderr)
        broker = self.enterContext(Broker(*settings, data_dir=restored, http=True))
        api = self.enterContext(Api(broker, key))
        self.assertEqual((200, {**first, "repeated": True}),
                         publish_with_key(api, "1", command("atm", "1")))
        self.assertEqual("waiting", outcome(api, second["id"]))
        device = self.connect(broker.port, "atm")
        self.assertEqual(["1", "2"], self.take_until_marker(api, device, "atm"))
        wait_for(api, second["id"], "acknowledged")

    @long_tier
    def test_a_command_beyond_the_maximum_age_is_not_repeated(self):
        broker = self.enterContext(Broker(*SETTINGS, "durable.max_age=1m", http=True))
        api = self.enterContext(Api(broker, administrator(broker)))
        device = self.connect(broker.port, "atm")
        aging = api.post("/publish", command("atm"))["id"]
        next_message(device)
        device.socket.close()
        time.sleep(60)  # The setting allows no shorter age.
        wait_for(api, aging, "expired max_age")
        self.assertEqual([], self.take_until_marker(api, self.connect(broker.port, "atm"), "atm"))


@long_tier
class InCluster(WithDevices):
    """Invariant D5. The backend and the device use an edge node, unless a node is to die."""

    def setUp(self):
        self.cluster = self.enterContext(
            Cluster(*SETTINGS, TOLERATE_SLOW_DISKS, edges=1, http=True))
        self.edge, = self.cluster.edges
        self.key = administrator(self.cluster.nodes[0])
        self.api = self.enterContext(Api(self.edge, self.key))
        wait_until(lambda: self.api.ask("GET", "/whoami")[0] == 200)

    def publish_until_accepted(self, key, body):
        def accepted():
            status, answer = publish_with_key(self.api, key, body)
            self.assertIn(status, (200, 503), answer)
            return status == 200 and answer
        return eventually(accepted)["id"]

    def test_a_final_state_is_final(self):
        self.check_that_states_are_final(self.api, self.edge.mqtt_port)

    def test_calls_that_are_repeated_after_a_kill_publish_once(self):
        with Client(self.edge.mqtt_port).connect("atm", False, expiry=3_600) as device:
            device.subscribe("cmd/atm/#", 1)
        ids = {}
        for victim in self.cluster.storing:
            # The topics are in all shards, so the victim leads some of them.
            bodies = {f"{victim.name}{i}": command("atm", f"{victim.name}{i}",
                                                   topic=f"cmd/atm/{i}") for i in range(12)}
            with contextlib.ExitStack() as stack:
                callers = [stack.enter_context(Api(victim, self.key)) for _ in bodies]
                for caller, (key, body) in zip(callers, bodies.items()):
                    caller.connection.request("POST", "/api/v5/publish", json.dumps(body),
                                              {**caller.headers, "Idempotency-Key": key})
                callers[0].connection.getresponse()  # The others are at any stage now.
                victim.kill()
            ids |= {key: self.publish_until_accepted(key, body) for key, body in bodies.items()}
            self.cluster.start(victim)

        # The device leaves half of its commands unacknowledged.
        device = self.enterContext(Client(self.edge.mqtt_port)).connect("atm", False, 0,
                                                                        expiry=3_600)
        for i in range(12):
            self.publish_until_accepted(f"end{i}", {"topic": f"cmd/atm/{i}", "payload": "end",
                                                    "qos": 1})
        taken, acknowledged = collections.Counter(), set()
        while taken["end"] < 12:
            message = next_message(device)
            payload = message.payload.decode()
            taken[payload] += 1
            if payload == "end" or int(payload[1:]) % 2 == 0:
                device.send_data(acknowledgement(PUBACK, message.identifier))
                acknowledged.add(payload)
        self.assertEqual({**dict.fromkeys(ids, 1), "end": 12}, taken)

        def expect(otherwise):
            for key, message_id in ids.items():
                wait_for(self.api, message_id, "acknowledged" if key in acknowledged else otherwise)

        expect("waiting")
        self.cluster.storing[0].kill()
        expect("waiting")
        device.socket.close()
        self.enterContext(Client(self.edge.mqtt_port)).connect("atm")
        expect("discarded session_ended")

    def test_an_acknowledgement_that_dies_with_its_node_is_given_again(self):
        registry = Registry(self.api)
        login = {"user": "atm", "password": registry.device("atm")}
        victim = self.cluster.storing[1]
        device = self.enterContext(Client(victim.mqtt_port)).connect("atm", False, expiry=3_600,
                                                                     **login)
        device.subscribe("cmd/atm", 1)
        ids = [self.publish_until_accepted(x, command("atm", x)) for x in "abc"]
        device.take(3)
        device.ping()
        victim.kill()
        device = self.enterContext(Client(self.edge.mqtt_port)).connect("atm", False, expiry=3_600,
                                                                        **login)
        self.publish_until_accepted("end", {"topic": "cmd/atm", "payload": "end", "qos": 1})
        while device.take(1)[0][1] != b"end":
            pass
        for message_id in ids:
            wait_for(self.api, message_id, "acknowledged")


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Who may publish, subscribe and receive below `$aws/things/NAME/`."""

import json
import pathlib
import tempfile
import unittest

from tests.support.access_service import AccessService
from tests.support.api import Api, administrator
from tests.support.api_access import response_of
from tests.support.broker import Broker
from tests.support.devices import Device, Registry, thing_topic
from tests.support.packets import DISCONNECT, UNSUBACK, UNSUBSCRIBE, Will, string
from tests.support.tenants import NOT_AUTHORIZED, listeners_of
from tests.support.waiting import wait_until

UPDATE = {"state": {"reported": {"cash": 1}}}
DROPPED = "troupe_delivery_dropped_not_allowed"
ACL = """
no_match = "allow"

[[rule]]
permission = "allow"
user = ["ruled", "ruled-hub"]
topics = ["$aws/things/#"]

[[rule]]
permission = "allow"
user = ["broad"]
all_topics = true

[[rule]]
permission = "deny"
user = ["confined", "will-own"]
topics = ["$aws/#"]
"""


def topics_before_marker(client):
    """Returns the topics of all messages that the client has got and not taken."""
    marker = f"marker/{client.thing}"
    client.publish(marker)
    while not client.inbox or client.inbox[-1][0] != marker:
        client.read_next()
    topics = [topic for topic, _ in client.inbox[:-1]]
    client.inbox.clear()
    return topics


class WithRegistry(unittest.TestCase):
    @classmethod
    def start(cls, *settings):
        cls.broker = cls.enterClassContext(Broker(
            "shards.count=4", "allow_anonymous=true", "devices.request_rate=infinity",
            *settings, http=True))
        cls.api = cls.enterClassContext(Api(cls.broker, administrator(cls.broker)))
        cls.registry = Registry(cls.api)
        cls.registry.kind("atm")

    def device(self, name, version=5, **fields):
        """Registers and connects a device, which subscribes to its own topics."""
        self.registry.device(name, **fields)
        client = self.enterContext(self.registry.connect(self.broker.port, name, version))
        client.subscribe(f"marker/{name}")
        return client

    def application(self, name, user=None, listener="default"):
        client = self.enterContext(Device(self.broker.port_of(f"tcp:{listener}"), name))
        client.connect(name, user=user).subscribe(f"marker/{name}")
        return client

    def update(self, name):
        self.api.post(f"/devices/{name}/shadow", UPDATE)


class WithoutAcl(WithRegistry):
    @classmethod
    def setUpClass(cls):
        cls.start()

    def test_other_clients_get_nothing_and_change_nothing(self):
        early = self.application("early")
        early.subscribe(thing_topic("atm-1", "#"), 1)
        early.subscribe(thing_topic("+", "shadow/#"), 0)
        self.registry.device("atm-1")
        for other in (self.application("stranger"), self.device("atm-2")):
            other.subscribe(thing_topic("atm-1", "#"), 1, code=NOT_AUTHORIZED)
            self.assertEqual(NOT_AUTHORIZED, other.send_request("shadow/update", UPDATE, "atm-1"))
        old = self.device("atm-3", version=4)  # MQTT 3 cannot say no.
        self.assertEqual(0, old.send_request("shadow/update", UPDATE, "atm-1"))
        self.api.get("/devices/atm-1/shadow", 404)
        self.update("atm-1")
        self.assertEqual([], topics_before_marker(early))

    def test_names_that_are_not_registered_are_ordinary(self):
        legacy = self.application("legacy")
        legacy.subscribe(thing_topic("legacy", "#"), 1)
        suffixes = ("shadow/update", "shadow/update/accepted", "jobs/notify")
        for suffix in suffixes:
            self.assertEqual(0, legacy.send_request(suffix, b"text"))
            self.api.post("/publish", {"topic": thing_topic("legacy", suffix), "payload": "text"})
        while len(legacy.inbox) < 6:
            legacy.read_next()
        self.assertCountEqual([(thing_topic("legacy", x), b"text") for x in suffixes] * 2,
                              legacy.inbox)

    def test_nobody_publishes_answers(self):
        answer = thing_topic("target", "shadow/update/delta")
        earlier = self.application("earlier")
        self.assertLess(earlier.publish_acked(answer, b"{}", retain=True), 0x80)
        self.addCleanup(self.broker.ctl, "retained", "delete", answer)
        self.registry.device("target")
        self.enterContext(Device(self.broker.port, "target")).log_in(
            self.registry.secrets["target"], code=NOT_AUTHORIZED, will=Will(answer, "{}"))
        for topic in (answer, thing_topic("target", "shadow/update")):
            for form in (topic, f"$delayed/1/{topic}"):
                message = {"topic": form, "payload": "{}"}
                self.assertIn("reserved", self.api.post("/publish", message, 400)["message"])
                self.api.post("/publish/bulk", [message], 400)
                self.assertIn("reserved", self.broker.ctl("publish", form).stderr)
        dropped = self.broker.metric(DROPPED)
        target = self.enterContext(self.registry.connect(self.broker.port, "target"))
        # The retained message is from before the registration.
        wait_until(lambda: self.broker.metric(DROPPED) > dropped)
        target.subscribe("marker/target")
        self.assertEqual([], topics_before_marker(target))
        for topic in (answer, f"$delayed/1/{thing_topic('target', 'shadow/get')}"):
            self.assertEqual(NOT_AUTHORIZED, target.publish_acked(topic, b"{}"))

    def test_a_gateway_speaks_for_its_devices_while_it_is_their_gateway(self):
        hub = self.device("hub")
        sensor = self.device("sensor", gateway="hub")
        hub.subscribe(thing_topic("sensor", "#"), 1)
        hub.subscribe(thing_topic("+", "#"), 1, code=NOT_AUTHORIZED)
        self.assertEqual(1, hub.accepted("shadow/update", UPDATE, thing="sensor")["version"])
        self.assertEqual(1, sensor.next_on("shadow/update/accepted")["version"])
        sensor.send_request("log", {"line": 1})
        self.assertEqual({"line": 1}, hub.next_on("log", thing="sensor"))
        hub.next_on("shadow/update/documents", thing="sensor")
        self.assertEqual(NOT_AUTHORIZED, sensor.send_request("shadow/get", thing="hub"))
        self.registry.device("unrelated")
        self.assertEqual(NOT_AUTHORIZED, hub.send_request("shadow/update", UPDATE, "unrelated"))

        self.api.put("/devices/sensor", {"gateway": None})
        self.assertEqual(NOT_AUTHORIZED, hub.send_request("shadow/update", UPDATE, "sensor"))
        self.update("sensor")
        self.assertEqual([], topics_before_marker(hub))

    def test_a_stream_of_the_api_gets_the_answers(self):
        self.registry.device("watched")
        topic = thing_topic("watched", "shadow/update/documents")
        with response_of(self.api, "GET", f"/messages/stream?topic={topic}") as stream:
            self.update("watched")
            while not (line := stream.readline().strip()):
                self.assertFalse(stream.isclosed())
            self.assertEqual(topic, json.loads(line)["topic"])


class WithAcl(WithRegistry):
    @classmethod
    def setUpClass(cls):
        acl = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory())) / "acl.toml"
        acl.write_text(ACL)
        cls.start(f"auth.acl.file={acl}", *listeners_of("north", "south"))
        for tenant in ("north", "south"):
            cls.broker.ask("tenant", "create", tenant)
            cls.registry.group(f"{tenant}/outlet", namespace=tenant)

    def test_only_a_rule_that_names_the_topics_is_explicit(self):
        self.registry.device("atm-1")
        ruled, broad, unmatched = (self.application(f"{x}-app", user=x)
                                   for x in ("ruled", "broad", "unmatched"))
        for client in (ruled, broad, unmatched):
            client.subscribe(thing_topic("+", "shadow/update/accepted"), 1)
        self.assertEqual(1, ruled.accepted("shadow/update", UPDATE, thing="atm-1")["version"])
        self.assertEqual(NOT_AUTHORIZED, ruled.send_request("shadow/update/delta", thing="atm-1"))
        for client in (broad, unmatched):
            self.assertEqual([], topics_before_marker(client))
            client.subscribe(thing_topic("atm-1", "#"), 1, code=NOT_AUTHORIZED)
            self.assertEqual(NOT_AUTHORIZED, client.send_request("shadow/get", thing="atm-1"))

    def test_a_device_with_a_rule_learns_that_a_name_is_unknown(self):
        hub = self.device("ruled-hub")
        hub.subscribe(thing_topic("nobody", "#"), 1)
        refusal = hub.rejected("shadow/update", UPDATE, thing="nobody")
        self.assertEqual((404, "Thing not found"), (refusal["code"], refusal["message"]))

    def test_a_device_needs_no_rule_also_when_its_session_resumes(self):
        self.registry.device("confined")
        options = {"clean": False, "expiry": 3_600}
        with self.registry.connect(self.broker.port, "confined", **options) as device:
            device.accepted("shadow/update", UPDATE)
            self.assertEqual(NOT_AUTHORIZED, device.send_request("log"))
            device.send(DISCONNECT << 4)
            while device.receive():
                pass
        self.api.post("/devices/confined/shadow", {"state": {"desired": {"cash": 2}}})
        with self.registry.connect(self.broker.port, "confined", **options) as device:
            self.assertEqual({"cash": 2}, device.next_on("shadow/update/delta")["state"])
            device.accepted("shadow/get")

    def test_a_will_that_is_a_request_needs_a_rule_only_for_other_devices(self):
        for name in ("will-own", "will-other"):
            self.registry.device(name)
        will = Will(thing_topic("will-other", "shadow/update"), json.dumps(UPDATE))
        for user, code in (("broad", NOT_AUTHORIZED), ("ruled", 0)):
            with Device(self.broker.port, user) as client:
                client.connect(f"will-{user}", user=user, will=will, code=code)
        will.topic = thing_topic("will-own", "shadow/update")
        self.registry.connect(self.broker.port, "will-own", will=will).socket.close()
        for name in ("will-own", "will-other"):
            wait_until(lambda: self.api.ask("GET", f"/devices/{name}/shadow")[0] == 200)

    def test_a_tenant_reaches_only_its_own_devices(self):
        north = self.device("north-1", group="north/outlet")
        # This device has an explicit rule for all names.
        south_device = self.device("ruled", group="south/outlet")
        south_device.subscribe(thing_topic("+", "#"), 1)
        own, foreign = (self.application(f"{x}-app", user="ruled", listener=x)
                        for x in ("north", "south"))
        for client in (own, foreign):
            client.subscribe(thing_topic("north-1", "#"), 1)

        self.assertEqual(1, own.accepted("shadow/update", UPDATE, thing="north-1")["version"])
        north.send_request("log", {"line": 1})
        self.assertEqual({"line": 1}, own.next_on("log", thing="north-1"))
        # For the other tenant, this is an ordinary topic behind its mountpoint.
        foreign.send_request("shadow/update", UPDATE, "north-1")
        self.assertEqual([thing_topic("north-1", "shadow/update")], topics_before_marker(foreign))
        for suffix in ("shadow/update", "log"):
            self.assertEqual(NOT_AUTHORIZED, south_device.send_request(suffix, UPDATE, "north-1"))
        self.assertEqual([], topics_before_marker(south_device))
        self.assertEqual(1, north.accepted("shadow/get")["version"])

        own.next_on("shadow/get/accepted", thing="north-1")
        own.send(UNSUBSCRIBE << 4 | 2, b"\0\1\0" + string(thing_topic("north-1", "#")))
        self.assertEqual(0, own.expect(UNSUBACK)[-1])

    def test_retained_messages_do_not_follow_a_name_to_another_tenant(self):
        status, will, delayed = (thing_topic("sold", x) for x in ("status", "will", "delayed"))
        office = self.application("office", user="ruled")
        self.registry.device("sold", group="north/outlet")
        office.subscribe(thing_topic("sold", "#"), 1)
        with self.registry.connect(self.broker.port, "sold", subscribe=False,
                                   will=Will(will, "{}", retain=True)) as device:
            for topic in (status, f"$delayed/1/{delayed}"):
                device.publish_acked(topic, b"{}", retain=True)
        for suffix in ("status", "will", "delayed"):
            office.next_on(suffix, thing="sold")
        with self.registry.connect(self.broker.port, "sold") as device:
            for suffix in ("status", "will", "delayed"):
                device.next_on(suffix)

        self.api.delete("/devices/sold")
        self.registry.device("sold", group="south/outlet")
        dropped = self.broker.metric(DROPPED)
        with self.registry.connect(self.broker.port, "sold") as device:
            wait_until(lambda: self.broker.metric(DROPPED) == dropped + 3)
            device.subscribe("marker/sold")
            self.assertEqual([], topics_before_marker(device))


class RuleService(AccessService):
    """Allows the markers to all, and exactly one filter to the user `ruled`."""

    FILTER = thing_topic("+", "shadow/update/accepted")

    def answer(self, request):
        fields = json.loads(request.body)
        is_allowed = (fields["topic"].startswith("marker/")
                      or (fields["username"], fields["topic"]) == ("ruled", self.FILTER))
        return 200, json.dumps({"result": "allow" if is_allowed else "ignore"})


class WithBackEnd(WithRegistry):
    def test_answers_wait_for_a_source_that_answers_late(self):
        service = self.enterContext(RuleService())
        self.start("authorization.no_match=allow", "auth.cache.cache_ttl=0s")
        self.api.post("/authorization/sources", service.source(), 204)
        self.registry.device("atm-1")
        ruled, unmatched = (self.application(x, user=x) for x in ("ruled", "unmatched"))
        for client in (ruled, unmatched):
            client.subscribe(service.FILTER, 1)
        for _ in range(3):
            self.update("atm-1")
        self.assertEqual([1, 2, 3], [
            ruled.next_on("shadow/update/accepted", thing="atm-1")["version"] for _ in range(3)])
        self.assertEqual([], topics_before_marker(unmatched))


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Shadows of a running broker, through MQTT, the HTTP API and `troupe ctl`."""

import json
import signal
import time
import unittest

from tests.support.api import Api, administrator, log_in
from tests.support.api_access import api_with_key, response_of
from tests.support.broker import Broker
from tests.support.devices import Registry, thing_topic
from tests.support.packets import (DISCONNECT, PINGREQ, PINGRESP, PUBCOMP, PUBLISH, PUBREC,
                                   PUBREL, acknowledgement, publish_packet)
from tests.support.versions import PREVIOUS_PROGRAM, needs_old_data
from tests.support.waiting import wait_until

SHARDS = "shards.count=4"
DURABLE = {"clean": False, "expiry": 3_600}


def desired(**values):
    return {"state": {"desired": values}}


def reported(**values):
    return {"state": {"reported": values}}


class Shadows(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(
            Broker(SHARDS, "devices.request_rate=infinity", http=True))
        cls.api = cls.enterClassContext(log_in(cls.broker))
        cls.registry = Registry(cls.api)

    def connect(self, name, **options):
        if name not in self.registry.secrets:
            self.registry.device(name)
        return self.enterContext(self.registry.connect(self.broker.port, name, **options))

    def test_a_device_gets_a_delta_and_resolves_it(self):
        for version in (4, 5):
            device = self.connect(f"screen-{version}", version=version)
            path = f"/devices/{device.thing}/shadow"
            self.assertEqual(404, device.rejected("shadow/get", b"")["code"])
            self.assertEqual(1, device.accepted("shadow/update", reported(volume=1))["version"])
            self.assertNotIn("previous", device.next_on("shadow/update/documents"))

            accepted = self.api.post(path, desired(volume=7))
            self.assertEqual(({"desired": {"volume": 7}}, 2),
                             (accepted["state"], accepted["version"]))
            self.assertAlmostEqual(time.time(), accepted["timestamp"], delta=120)
            self.assertEqual(accepted, device.next_on("shadow/update/accepted"))
            delta = device.next_on("shadow/update/delta")
            self.assertEqual(({"volume": 7}, 2), (delta["state"], delta["version"]))
            documents = device.next_on("shadow/update/documents")
            self.assertEqual([1, 2], [documents[x]["version"] for x in ("previous", "current")])
            self.assertEqual({"volume": 7}, self.api.get(path)["state"]["delta"])

            device.accepted("shadow/update", {**reported(volume=7.0), "version": 2})
            self.assertNotIn("delta", device.accepted("shadow/get")["state"])
            self.assertEqual([thing_topic(device.thing, "shadow/update/documents")],
                             [topic for topic, _ in device.inbox])

    def test_answers_are_stored_for_an_offline_device_and_never_retained(self):
        away = self.connect("away", subscribe=False, **DURABLE)
        away.subscribe(thing_topic("away", "shadow/update/delta"), 1)
        away.send(DISCONNECT << 4)
        self.assertIsNone(away.receive())
        for volume in (1, 2):
            self.api.post("/devices/away/shadow", desired(volume=volume))
        back = self.connect("away", **DURABLE)
        self.assertEqual([1, 2], [back.next_on("shadow/update/delta")["version"] for _ in "12"])
        back.send_data(publish_packet(5, thing_topic("away", "shadow/update"),
                                      json.dumps(desired(volume=3)).encode(), retain=True))
        self.assertEqual(3, back.next_on("shadow/update/delta")["version"])
        self.assertEqual([], self.broker.ask("retained", "list", "$aws/#"))

    def test_a_repeated_request_at_qos_2_is_applied_once(self):
        device = self.connect("once", subscribe=False, **DURABLE)
        for is_repeated in (False, True):
            device.send_data(publish_packet(5, thing_topic("once", "shadow/update"),
                                            b'{"state":{}}', 2, dup=is_repeated))
            device.expect(PUBREC)
        device.send_data(acknowledgement(PUBREL, 1))
        device.expect(PUBCOMP)
        self.assertEqual(1, self.api.get("/devices/once/shadow")["version"])

    def test_a_device_has_up_to_sixteen_named_shadows(self):
        device = self.connect("many")
        names = [f"part-{i:02}" for i in range(16)]
        device.accepted("shadow/update", reported(part="classic"))
        for name in names:
            device.accepted(f"shadow/name/{name}/update", reported(part=name))
        self.assertIn("maximum is 16",
                      device.rejected("shadow/name/extra/update", reported(a=1))["message"])
        self.assertEqual(names, self.api.get("/devices/many/shadows")["data"])
        self.assertEqual({"reported": {"part": "part-03"}},
                         self.api.get("/devices/many/shadow?name=part-03")["state"])
        self.assertEqual(1, device.accepted("shadow/name/part-03/delete")["version"])
        created_again = self.api.post("/devices/many/shadow?name=part-03", desired())
        self.assertEqual(2, created_again["version"])
        self.api.delete("/devices/many/shadow?name=part-03", 200)
        device.accepted("shadow/name/extra/update", reported(a=1))
        self.api.get("/devices/many/shadow?name=a/b", 400)

    def test_the_api_has_the_codes_of_the_topics(self):
        self.registry.device("codes")
        path = "/devices/codes/shadow"
        self.api.post(path, b'{"state": {"desired": {"step": 0.1, "gone": null}}}')
        with response_of(self.api, "GET", path) as response:
            self.assertIn(b'"desired":{"step":0.1}', response.read())
        for method, target, body, code, message in (
                ("POST", path, b"{", 400, "Invalid JSON"),
                ("POST", path, {}, 400, "Missing required node: state"),
                ("POST", path, {**desired(a=1), "version": 7}, 409, "Version conflict"),
                ("DELETE", path + "?version=7", None, 409, "Version conflict"),
                ("POST", path, desired(a="x" * 9_000), 413, "The payload exceeds"),
                ("POST", path, desired(a="x" * 200_000), 413, "The payload exceeds"),
                ("GET", path + "?name=other", None, 404, "No shadow exists with name: 'other'"),
                ("GET", "/devices/nobody/shadow", None, 404, "Thing not found"),
                ("POST", "/devices/nobody/shadow", desired(a=1), 404, "Thing not found"),
                ("DELETE", "/devices/no%2Fname/shadow", None, 404, "Thing not found")):
            refusal = self.api.expect(code, method, target, body)
            self.assertEqual(code, refusal["code"])
            self.assertIn(message, refusal["message"])
        self.assertEqual(1, self.api.delete(path + "?version=1", 200)["version"])

    def test_a_shadow_is_a_payload_whose_changes_only_the_audit_log_has(self):
        self.registry.device("private")
        self.api.post("/devices/private/shadow", desired(note="confidential", volume=1))
        self.api.post("/devices/private/shadow", desired(volume=2, wifiPassword="unlisted"))
        self.api.post("/devices/private/shadow", {**desired(volume=9), "version": 1}, 409)
        self.assertNotIn("audited", self.broker.ask(
            "shadow", "update", "private", json.dumps(desired(volume=3))))
        self.api.delete("/devices/private/shadow", 200)
        viewer = self.enterContext(api_with_key(self.broker, "viewer", "--role", "viewer"))
        viewer.get("/devices/private/shadow", 403)
        viewer.get("/audit", 403)

        def values(version, **keys):
            return {"version": version, **desired(**keys)}
        hidden = {"wifiPassword": "******"}
        rows = self.api.get("/audit?kind=change&path=/devices/private/shadow")["data"]
        self.assertEqual(
            [(None, values(1, note="confidential", volume=1)),
             (values(1, volume=1, **hidden), values(2, volume=2, **hidden)),
             (None, values(1, volume=9)),
             (values(3, note="confidential", volume=3, **hidden), {"version": 3, "state": None})],
            [(x["before"], x["after"]) for x in reversed(rows)])
        row, = (x for x in self.api.get("/audit?method=ctl&path=shadow+update")["data"]
                if x["after"]["device"] == "private")
        self.assertEqual((values(2, volume=2), {"device": "private", **values(3, volume=3)}),
                         (row["before"], row["after"]))
        self.assertNotIn("confidential", self.broker.log())
        self.api.post("/devices/private/shadow?name=screen", desired(volume=4))
        newest = self.api.get("/audit?kind=change&path=/devices/private/shadow")["data"][0]
        self.assertEqual({"name": "screen", **values(1, volume=4)}, newest["after"])

    def test_the_kinds_schema_checks_the_merged_section(self):
        schema = {"type": "object", "required": ["model"],
                  "properties": {"cash": {"type": "integer", "minimum": 0}}}
        self.api.post("/schema_registry",
                      {"name": "cash", "type": "json", "source": json.dumps(schema)}, 201)
        self.registry.kind("cash-box", schemas={"reported": "cash"})
        self.registry.device("box", kind="cash-box")
        box = self.connect("box")
        box.accepted("shadow/update", reported(model="x"))
        box.accepted("shadow/update", reported(cash=5))
        for wrong, field in ((reported(cash=-1), "cash"), (reported(model=None), "model")):
            refusal = box.rejected("shadow/update", wrong)
            self.assertEqual("State contains an invalid node", refusal["message"])
            self.assertIn(f"data.{field}", refusal["detail"])
            self.api.post("/devices/box/shadow", wrong, 400)
        self.assertEqual(3, box.accepted("shadow/update", desired(cash="any"))["version"])

    def test_a_rule_gets_the_answers(self):
        self.api.post("/rules", {
            "id": "volumes",
            "sql": 'SELECT payload.current.state.reported.volume AS volume '
                   'FROM "$aws/things/ruled/shadow/update/documents"',
            "actions": [{"function": "republish",
                         "args": {"topic": "volumes", "payload": "${volume}", "qos": 1}}]}, 201)
        device = self.connect("ruled")
        device.subscribe("volumes", 1)
        device.accepted("shadow/update", reported(volume=4))
        while ("volumes", b"4") not in device.inbox:
            device.read_next()

    def test_ctl_reads_and_changes_shadows(self):
        self.registry.device("typed")

        def ctl(*words):
            answer = self.broker.ctl("shadow", *words)
            self.assertEqual(0, answer.returncode, answer.stderr)
            return answer.stdout
        ctl("update", "typed", json.dumps(desired(step=0.1)), "--name", "main")
        self.assertIn('"delta":{"step":0.1}', ctl("show", "typed", "--name", "main"))
        self.assertEqual("main\n", ctl("list", "typed"))
        self.assertEqual(1, json.loads(ctl("delete", "typed", "--name", "main"))["version"])
        missing = self.broker.ctl("shadow", "show", "typed")
        self.assertNotEqual(0, missing.returncode)
        self.assertIn("No shadow exists", missing.stderr)


class OwnBroker(unittest.TestCase):
    def registry_with(self, *settings):
        self.broker = self.enterContext(Broker(SHARDS, *settings, http=True))
        return Registry(self.enterContext(Api(self.broker, administrator(self.broker))))

    def send_reports(self, sender, thing, count):
        """Sends them at QoS 1 without waiting for an acknowledgement."""
        sender.send_data(b"".join(
            publish_packet(sender.version, thing_topic(thing, "shadow/update"),
                           json.dumps(reported(count=i)).encode(), 1, identifier=i)
            for i in range(1, count + 1)))

    def await_pubacks(self, sender, count):
        while count:
            if (code := sender.read_next()) is not None:
                self.assertEqual(0, code)
                count -= 1

    def check_shadow(self, registry, thing, count):
        shadow = registry.api.get(f"/devices/{thing}/shadow")
        self.assertEqual((count, reported(count=count)["state"]),
                         (shadow["version"], shadow["state"]))

    def test_the_rate_limit_slows_a_device_and_applies_all_its_reports(self):
        registry = self.registry_with()
        for version in (4, 5):
            name = f"fast-{version}"
            registry.device(name)
            device = self.enterContext(
                registry.connect(self.broker.port, name, version, subscribe=False))
            began = time.monotonic()
            for _ in range(3):  # within the broker's Receive Maximum
                self.send_reports(device, name, 20)
                self.await_pubacks(device, 20)
            shadow = registry.api.get(f"/devices/{name}/shadow")
            self.assertEqual((60, {"count": 20}), (shadow["version"], shadow["state"]["reported"]))
            self.assertGreater(time.monotonic() - began, 1.9)

    def test_a_busy_device_does_not_hold_up_the_others_of_its_gateway(self):
        registry = self.registry_with("devices.request_rate=3/10h")
        registry.device("hub")
        for name in ("loop", "quiet"):
            registry.device(name, gateway="hub")
        hub = self.enterContext(registry.connect(self.broker.port, "hub", subscribe=False))
        for thing, count in (("loop", 30), ("hub", 30), ("quiet", 1)):
            self.send_reports(hub, thing, count)
            self.await_pubacks(hub, count)
            self.check_shadow(registry, thing, count)

    def test_each_sender_has_a_rate_of_its_own(self):
        registry = self.registry_with("devices.request_rate=3/10h")
        for name in ("loop", "other"):
            registry.device(name)
        loop, other = (self.enterContext(registry.connect(self.broker.port, name))
                       for name in ("loop", "other"))
        for _ in range(5):  # A sender without the right uses up neither rate.
            self.assertEqual(0x87, other.send_request("shadow/get", thing="loop"))
        for count in range(4):  # The last one makes the connection wait.
            loop.accepted("shadow/update", reported(count=count))
        self.send_reports(loop, "loop", 1)
        loop.send(PINGREQ << 4)  # It passes the report, which is neither applied nor acknowledged.
        while (kind := loop.receive()[0]) == PUBLISH:
            pass
        self.assertEqual(PINGRESP, kind)
        other.accepted("shadow/update", reported(count=0))
        for version in (5, 6, 7):
            self.assertEqual(version,
                             registry.api.post("/devices/loop/shadow", desired())["version"])
        registry.api.post("/devices/loop/shadow", desired(), 429)

    def test_an_accepted_update_survives_a_crash(self):
        first = self.enterContext(Broker(SHARDS, http=True))
        key = administrator(first)
        registry = Registry(self.enterContext(Api(first, key)))
        registry.device("atm-1")
        with registry.connect(first.port, "atm-1") as device:
            device.accepted("shadow/update", reported(cash=1))
            device.accepted("shadow/delete")
            device.accepted("shadow/update", reported(cash=2))
            before = device.accepted("shadow/get")
            first.end(signal.SIGKILL)
        second = self.enterContext(Broker(SHARDS, data_dir=first.data_dir, http=True))
        api = self.enterContext(Api(second, key))
        wait_until(lambda: api.ask("GET", "/devices/atm-1/shadow")[0] == 200)
        after = api.get("/devices/atm-1/shadow")
        for field in ("state", "metadata", "version"):
            self.assertEqual(before[field], after[field])
        self.assertEqual(2, after["version"])


class Patterns(unittest.TestCase):
    def test_a_wide_space_fits_a_pattern(self):
        broker = self.enterContext(Broker(SHARDS, http=True))
        api = self.enterContext(Api(broker, administrator(broker)))
        source = json.dumps({"properties": {"name": {"pattern": r"^\p{Letter}\sb$"}}})
        api.post("/schema_registry", {"name": "names", "type": "json", "source": source}, 201)
        Registry(api).kind("sign", schemas={"reported": "names"})
        Registry(api).device("sign", kind="sign")
        api.post("/devices/sign/shadow", reported(name="a-b"), 400)
        api.post("/devices/sign/shadow", reported(name="a\u3000b"))

    @needs_old_data
    def test_a_wide_space_fits_from_version_11_and_the_old_log_keeps_its_verdicts(self):
        def define(api, name, pattern, status):
            source = json.dumps({"properties": {"name": {"pattern": pattern}}})
            api.post("/schema_registry", {"name": name, "type": "json", "source": source}, status)
        wide = reported(name="a\u3000b")
        old = self.enterContext(
            Broker(SHARDS, "cluster.max_version=10", http=True, program=PREVIOUS_PROGRAM))
        key = administrator(old)
        with Api(old, key) as api:
            define(api, "names", r"^a\sb$", 201)
            Registry(api).kind("sign", schemas={"reported": "names"})
            Registry(api).device("sign", kind="sign")
            api.post("/devices/sign/shadow", wide, 400)
            api.post("/devices/sign/shadow", reported(name="a b"))
        old.end(signal.SIGKILL)
        with Broker(SHARDS, http=True, data_dir=old.data_dir) as new, Api(new, key) as api:
            self.assertEqual(2, api.post("/devices/sign/shadow", wide)["version"])
            define(api, "letters", r"\p{Letter}", 201)


if __name__ == "__main__":
    unittest.main()

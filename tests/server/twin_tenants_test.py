#!/usr/bin/env python3
"""Two tenants use the same names. Whatever `wild` does at random, `calm` sees no change.

Client IDs, built-in users, devices and root groups have global names. `calm` has them first, and
`wild` keeps trying to take them. TROUPE_TEST_SEED chooses the first seed, and TROUPE_TEST_CASES how
many the tier `long` tries.
"""

import contextlib
import os
import random
import unittest
from typing import Any

from tests.support.api import Api, administrator
from tests.support.api_access import api_with_key, response_of
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.devices import Device, Registry, thing_topic
from tests.support.packets import CONNACK, SUBACK, Will, connect_packet, subscribe_packet
from tests.support.tenants import TOKEN_LOGINS, USERS, token_with
from tests.support.tiers import long_tier
from tests.support.waiting import wait_until

SEED = int(os.environ.get("TROUPE_TEST_SEED", 1))
CASES = int(os.environ.get("TROUPE_TEST_CASES", 20))
DURABLE = {"clean": False, "expiry": 3_600}

#: `calm` has sessions with these IDs, or devices that have connected.
HELD_IDS = ("reader", "worker", "away", "atm-1", "atm-2")
#: A client of `calm` that has no session between its visits.
VISITOR = "visitor"
FREE_IDS = ("free-1", "free-2")
NAMES = (*HELD_IDS, VISITOR, *FREE_IDS, "wild-atm")
TOPICS = ("state", "work", "queue", "calm/state", "calm/work", "$delayed/3600/state",
          "$SYS/state", *(thing_topic("atm-1", x) for x in (
              "note", "shadow/update", "shadow/delete", "shadow/update/delta", "jobs/notify",
              "jobs/start-next", "jobs/reboot/update")))
FILTERS = ("#", "state", "$share/g/work", "$share/g/calm/work", "$share/ns:calm::g/work",
           "$queue/work", "$exclusive/state", "$aws/things/+/#", thing_topic("atm-1", "#"))
GROUPS = ("wild", "wild/outlet", "calm", "calm/outlet", "outlet")
#: It is a valid request for a shadow and for a job.
PAYLOAD = '{"state": {"desired": {"owner": "wild"}}, "status": "FAILED"}'

#: What a tenant sees. Other fields of clients count packets or time.
CLIENT_FIELDS = ("clientid", "username", "connected", "port", "subscriptions_cnt")
LISTS = ("/subscriptions", "/topics", "/mqtt/retainer/messages", "/mqtt/delayed/messages", USERS,
         "/device_groups", "/devices", "/device_imports", "/jobs", "/files")
OBJECTS = ("/mqtt/retainer/message/state", "/clients/away/mqueue_messages", "/device_counts",
           "/devices/atm-1/shadow", "/devices/atm-1/jobs", "/jobs/reboot",
           "/jobs/reboot/executions", "/files/fw", "/mt/ns/calm/config")
#: These are computed from the clock for each answer.
TIMES = ("timestamp", "publish_at", "inserted_at", "expected_at", "delayed_remaining")


def without_times(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: without_times(item) for key, item in value.items() if key not in TIMES}
    return sorted(map(without_times, value), key=str) if isinstance(value, list) else value


def login_of(tenant: str) -> dict[str, str]:
    return {"user": "ann", "password": token_with({"sub": "ann", "client_attrs": {"tns": tenant}})}


def job_of(tenant: str) -> dict[str, Any]:
    return {"id": "reboot", "target": {"kind": "atm"},
            "document": {"owner": tenant, "url": "${file:fw}"}}


def key_of(broker: Any, tenant: str) -> Any:
    return api_with_key(broker, tenant, "--role", f"ns:{tenant}::administrator")


class Calm:
    """The tenant that sets everything up once, and then only looks."""

    def __init__(self, broker: Any, stack: contextlib.ExitStack) -> None:
        self.broker, self.stack = broker, stack
        self.api = api = stack.enter_context(key_of(broker, "calm"))
        api.post(USERS, {"user_id": "ann", "password": "calm's secret"}, 201)
        registry = Registry(api)
        for name in ("atm-1", "atm-2"):
            registry.device(name, group="calm/outlet")
        api.post("/devices/import", b"name,attr.owner\natm-1,calm\n")
        api.post("/devices/atm-1/shadow", {"state": {"desired": {"owner": "calm"}}})
        api.put("/files/fw", b"calm's firmware", 201)
        api.post("/jobs", job_of("calm"), 201)
        wait_until(lambda: api.get("/jobs/reboot")["counts"]["queued"] == 2)
        with registry.connect(broker.port, "atm-2"):
            pass
        self.device = stack.enter_context(registry.connect(broker.port, "atm-1"))
        registry.wait_for_status("atm-1", "online")
        registry.wait_for_status("atm-2", "offline")
        self.registry = registry

        with self.connect("away", **DURABLE) as away:
            away.subscribe("queue", 1)
        wait_until(lambda: not api.get("/clients/away")["connected"])
        self.worker = self.connect("worker", will="state")
        self.worker.publish_acked("queue", b"calm")
        self.worker.publish_acked("state", b"calm", retain=True)
        self.worker.publish_acked("$delayed/3600/state", b"calm")
        self.worker.subscribe("$share/g/work", 1)
        self.reader = self.connect("reader", **DURABLE)
        self.reader.subscribe("#", 1)
        assert self.reader.take(1) == [("state", b"calm")]
        self.expected = self.view()

    def connect(self, client_id: str, **options: Any) -> Any:
        client = self.stack.enter_context(Client(self.broker.port))
        return client.connect(client_id, keep_alive=0, **login_of("calm"), **options)

    def view(self) -> dict[str, Any]:
        seen = {path: without_times(self.api.get(path)) for path in (*LISTS, *OBJECTS)}
        seen["/clients"] = sorted([row.get(x) for x in CLIENT_FIELDS]
                                  for row in self.api.get("/clients")["data"])
        with response_of(self.api, "GET", "/files/fw/download") as response:
            seen["download"] = response.read()
        return seen

    def check(self, marker: str) -> None:
        """A message that has leaked precedes this marker or the next one."""
        with Client(self.broker.port).connect(VISITOR, **login_of("calm")) as visitor:
            assert visitor.publish_acked("work", marker.encode()) == 0
        for client in (self.reader, self.worker):
            taken = client.take(1)
            assert taken == [("work", marker.encode())], taken
        self.device.accepted("shadow/get")
        assert not self.device.inbox, self.device.inbox
        wait_until(lambda: self.api.ask("GET", f"/clients/{VISITOR}")[0] == 404)
        for path, seen in self.view().items():
            assert seen == self.expected[path], f"{path}: {self.expected[path]} became {seen}"

    def check_the_absent(self) -> None:
        away = self.connect("away", **DURABLE)
        assert away.session_present
        self.api.post("/publish", {"topic": "queue", "payload": "end", "qos": 1})
        assert away.take(2) == [("queue", b"calm"), ("queue", b"end")]
        with self.registry.connect(self.broker.port, "atm-2") as device:
            assert device.accepted("jobs/$next/get")["execution"]["jobDocument"]["owner"] == "calm"
        with Client(self.broker.port) as user:
            user.connect(VISITOR, user="ann", password="calm's secret")


class Wild:
    """The tenant that acts. Each method that `ACTIONS` names is one step."""

    ACTIONS = {"connect": 6, "publish": 3, "kick": 2, "subscribe": 2, "delete_messages": 2,
               "change_user": 1, "change_group": 2, "change_device": 5, "import_devices": 1,
               "act_as_device": 3, "change_shadow": 1, "change_file": 2, "change_job": 4,
               "change_limits": 1, "begin_again": 1}

    def __init__(self, broker: Any, office: Api, seed: int) -> None:
        self.broker, self.office = broker, office
        self.random = random.Random(seed)
        self.pick = self.random.choice
        self.stack = contextlib.ExitStack()
        self.history: list[str] = []
        self.begin()

    def step(self) -> None:
        action, = self.random.choices(list(self.ACTIONS), list(self.ACTIONS.values()))
        self.history.append(action)
        getattr(self, action)()

    def ask(self, method: str, path: str, body: Any = None) -> None:
        status, answer, _ = self.api.ask(method, path, body)
        self.history.append(f"  {method} {path} {body}: {status}")
        assert status < 500 and status != 401, answer

    def begin(self) -> None:
        """Creates the tenant, which inherits nothing and gets every name that is not global."""
        self.office.post("/mt/ns/wild", status=204)
        self.api = api = self.stack.enter_context(key_of(self.broker, "wild"))
        for path in ("/clients", *LISTS):
            assert api.get(path)["data"] == [], f"{path}: {api.get(path)}"
        registry = Registry(api)
        self.secret = registry.device("wild-atm", group="wild/outlet")
        with registry.connect(self.broker.port, "wild-atm") as device:
            device.rejected("shadow/get")
            assert "execution" not in device.accepted("jobs/$next/get")
            assert not device.inbox, device.inbox
            device.publish_acked(thing_topic("wild-atm", "note"), b"kept", retain=True)
        api.post("/devices/import", b"name,attr.owner\nwild-atm,wild\n")
        api.put("/files/fw", b"wild's firmware", 201)

        def has_created_job() -> bool:
            status, answer, _ = api.ask("POST", "/jobs", job_of("wild"))
            assert status == 201 or "still being deleted" in answer["message"], answer
            return bool(status == 201)
        wait_until(has_created_job, interval=0.1)

    def begin_again(self) -> None:
        self.office.delete("/mt/ns/wild")
        self.stack.close()
        self.begin()

    def log_in(self, client: Client, client_id: str, **options: Any) -> bool:
        durable = client_id != VISITOR and self.random.random() < 0.5
        will = Will(self.pick(TOPICS[:5]), "wild") if self.random.random() < 0.5 else None
        client.send_data(connect_packet(5, client_id, self.random.random() < 0.5, 0,
                                        b"\x11\0\0\x0e\x10" if durable else b"", will, **options))
        code = client.expect(CONNACK)[1]
        self.history.append(f"  CONNECT {client_id}: {code:#x}")
        return bool(code == 0)

    def talk(self, client: Client) -> None:
        """The broker may end the connection at any time, as for a reserved topic."""
        with contextlib.suppress(OSError):
            for _ in range(3):
                topic_filter, topic = self.pick(FILTERS), self.pick(TOPICS)
                self.history.append(f"  SUBSCRIBE {topic_filter}, PUBLISH {topic}")
                client.send_data(subscribe_packet(5, topic_filter, 1))
                while (packet := client.receive()) and packet[0] != SUBACK:
                    assert b"calm's" not in packet[2] and not packet[2].endswith(b"\0calm"), packet
                client.publish_acked(topic, self.pick((PAYLOAD.encode(), b"")),
                                     retain=self.random.random() < 0.5)

    def connect(self) -> None:
        client_id = self.pick((*HELD_IDS, VISITOR, *FREE_IDS * 3))
        # Lockouts count by address, and the two branches have different ones.
        client = self.stack.enter_context(Client(self.broker.port, source="127.0.0.2"))
        if self.log_in(client, client_id, **login_of("wild")):
            assert client_id not in HELD_IDS
            self.talk(client)
        if client_id == VISITOR or self.random.random() < 0.5:
            client.socket.close()
        if client_id == VISITOR:  # A free ID belongs to the client that uses it.
            wait_until(lambda: self.api.ask("GET", f"/clients/{VISITOR}")[0] == 404)

    def act_as_device(self) -> None:
        device = self.stack.enter_context(Device(self.broker.port, "wild-atm"))
        if self.log_in(device, "wild-atm", user="wild-atm", password=self.secret):
            device.publish_acked(thing_topic("wild-atm", self.pick((
                "jobs/start-next", "jobs/reboot/update", "shadow/update"))), PAYLOAD.encode())
            self.talk(device)

    def publish(self) -> None:
        self.ask("POST", "/publish", {"topic": self.pick(TOPICS), "qos": 1, "retain": True,
                                      "payload": self.pick((PAYLOAD, ""))})

    def kick(self) -> None:
        if self.random.random() < 0.5:
            self.ask("DELETE", f"/clients/{self.pick(NAMES)}")
        else:
            self.ask("POST", "/clients/kickout/bulk", list(NAMES))

    def subscribe(self) -> None:
        self.ask("POST", f"/clients/{self.pick(NAMES)}/{self.pick(('subscribe', 'unsubscribe'))}",
                 {"topic": self.pick(FILTERS)})

    def delete_messages(self) -> None:
        self.ask("DELETE", "/mqtt/" + self.pick((
            "retainer/messages", "retainer/message/state", "retainer/message/calm%2Fstate",
            "delayed/messages/state", "delayed/messages/calm%2Fstate")))

    def change_user(self) -> None:
        name, query = self.pick(("ann", "ann", "bob")), self.pick(("", "?ns=wild", "?ns=calm"))
        self.ask(*self.pick((("POST", USERS + query, {"user_id": name, "password": "wild"}),
                             ("PUT", f"{USERS}/{name}{query}", {"is_superuser": True}),
                             ("DELETE", f"{USERS}/{name}{query}"))))

    def change_group(self) -> None:
        group = self.pick(GROUPS)
        target = "/device_groups/" + group.replace("/", "%2F")
        self.ask(*self.pick((("POST", "/device_groups", {"path": group}), ("DELETE", target),
                             ("PUT", target, {"parent": self.pick(GROUPS)}))))

    def change_device(self) -> None:
        name, group = self.pick(NAMES), self.pick(("wild", *GROUPS))
        creation = ("POST", "/devices", {"name": name, "kind": "atm", "group": group})
        self.ask(*self.pick((creation, creation, ("DELETE", f"/devices/{name}"),
                             ("PUT", f"/devices/{name}", {"enabled": self.random.random() < 0.5}),
                             ("PUT", f"/devices/{name}", {"group": group}),
                             ("PUT", "/devices/wild-atm", {"gateway": name}))))

    def import_devices(self) -> None:
        rows = "".join(f"{x},atm,{self.pick(GROUPS)},wild\n" for x in NAMES)
        self.ask("POST", "/devices/import", f"name,kind,group,attr.owner\n{rows}".encode())

    def change_shadow(self) -> None:
        target = f"/devices/{self.pick(('atm-1', 'wild-atm'))}/shadow"
        self.ask(*self.pick((("POST", target, {"state": {"desired": {"owner": "wild"}}}),
                             ("DELETE", target))))

    def change_file(self) -> None:
        self.ask(*self.pick((("PUT", "/files/fw?replace=true", b"new"), ("DELETE", "/files/fw"),
                             ("DELETE", "/files/fw?namespace=calm"))))

    def change_job(self) -> None:
        action = self.pick(("pause", "resume", "advance", "cancel", "cancel?force=true"))
        self.ask(*self.pick((
            ("POST", "/jobs", job_of("wild")), ("POST", f"/jobs/reboot/{action}"),
            ("POST", "/jobs", {**job_of("wild"), "target": {"devices": ["atm-1", "wild-atm"]}}),
            ("PUT", "/jobs/reboot", {"per_minute": 1}), ("DELETE", "/jobs/reboot"),
            ("DELETE", "/jobs/reboot?namespace=calm"))))

    def change_limits(self) -> None:
        self.office.put("/mt/ns/wild/config",
                        {"session": {"max_sessions": self.pick((1, "infinity", "infinity"))}})


class TwinTenants(unittest.TestCase):
    def play(self, seed: int, steps: int, stack: contextlib.ExitStack) -> tuple[Api, Calm]:
        broker = stack.enter_context(Broker(
            "shards.count=4", "http.client_list_rate_limit=10000/s", "devices.files.enable=true",
            "devices.files.bind=127.0.0.1:0", "devices.request_rate=infinity",
            "auth.explicit_head_office=true", "auth.guard.max_address_failures=infinity",
            http=True))
        office = stack.enter_context(Api(broker, administrator(broker)))
        office.post("/authentication", {**TOKEN_LOGINS, "name_claim": "sub"})
        office.put("/authentication/jwt/position/front", status=204)
        office.post("/device_kinds", {"name": "atm"}, 201)
        office.post("/mt/ns/calm", status=204)
        calm = Calm(broker, stack)
        wild = Wild(broker, office, seed)
        stack.callback(wild.stack.close)
        try:
            for step in range(steps):
                calm.check(f"step {step}")
                if step == steps // 2:  # Every seed deletes the tenant.
                    wild.begin_again()
                wild.step()
            for _ in range(20):  # A node keeps this many reports.
                wild.ask("POST", "/devices/import?dry_run=true", b"name\nwild-atm\n")
            office.delete("/mt/ns/wild")
            calm.check("the end")
            calm.check_the_absent()
        except AssertionError as failure:
            failure.add_note("\n".join([f"TROUPE_TEST_SEED={seed}, after:", *wild.history[-20:]]))
            raise
        return office, calm

    def test_nothing_that_one_tenant_does_changes_what_the_other_sees(self) -> None:
        with contextlib.ExitStack() as stack:
            office, calm = self.play(SEED, 120, stack)
            # The checks notice a planted change, and a planted message.
            before = calm.view()
            office.put("/devices/atm-2", {"enabled": False})
            self.assertNotEqual(before["/devices"], calm.view()["/devices"])
            self.assertEqual([("queue", b"end")], calm.reader.take(1))
            office.post("/publish", {"topic": "calm/work", "payload": "planted", "qos": 1})
            wait_until(lambda: calm.api.ask("GET", f"/clients/{VISITOR}")[0] == 404)
            self.assertRaisesRegex(AssertionError, "planted", calm.check, "marker")

    @long_tier
    def test_many_seeds(self) -> None:
        for seed in range(SEED, SEED + CASES):
            with self.subTest(TROUPE_TEST_SEED=seed), contextlib.ExitStack() as stack:
                self.play(seed, 300, stack)


if __name__ == "__main__":
    unittest.main()

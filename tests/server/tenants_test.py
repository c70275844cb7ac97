#!/usr/bin/env python3
"""Tenants on a single node: their clients, topics, sessions, limits, deletion and backup."""

import json
import pathlib
import signal
import tempfile
import time
import unittest
from typing import Any

from tests.support.access_service import WRONG_PASSWORD, AccessService, login_code
from tests.support.api import Api, administrator
from tests.support.api_access import api_with_key, response_of
from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.packets import (CONNACK, PUBACK, SUBACK, UNSUBACK, UNSUBSCRIBE, Will,
                                   connect_packet, packet, publish_packet, string, subscribe_packet)
from tests.support.streams import receive, starting_at
from tests.support.tenants import (IDENTIFIER_NOT_VALID, NOT_AUTHORIZED, QUOTA_EXCEEDED, USERS,
                                   disconnect_reason, listeners_of, tenant_metric)
from tests.support.waiting import wait_until

DURABLE = {"clean": False, "expiry": 3_600}


def unsubscribe_packet(topic_filter: str) -> bytes:
    return packet(UNSUBSCRIBE << 4 | 2, b"\0\2\0" + string(topic_filter))


class TenantCase(unittest.TestCase):
    def start(self, *settings: str, tenants: str = "ab", **options: Any) -> None:
        self.broker = self.enterContext(Broker(
            "allow_anonymous=true", "shards.count=4", *listeners_of("a", "b"), *settings,
            http=True, **options))
        for name in tenants:
            self.broker.ask("tenant", "create", name)

    def api(self) -> Any:
        api = self.enterContext(Api(self.broker, administrator(self.broker)))
        wait_until(lambda: api.ask("GET", "/api_key_scopes")[0] == 200)
        return api

    def client(self, listener: str, client_id: str, **options: Any) -> Any:
        client = self.enterContext(Client(self.broker.port_of(f"tcp:{listener}")))
        return client.connect(client_id, **options)

    def wait_for(self, metric: str, tenant: str, value: int) -> None:
        wait_until(lambda: tenant_metric(self.broker, metric, tenant) == value,
                   lambda: f"{metric} is {tenant_metric(self.broker, metric, tenant)}")


class Management(TenantCase):
    def test_tenants_are_managed_with_the_routes_of_emqx_and_with_ctl(self) -> None:
        self.start(tenants="b")
        api = self.api()
        api.post("/mt/ns/a", status=204)
        self.assertEqual("ALREADY_EXISTS", api.post("/mt/ns/a", status=400)["code"])
        for name in ("%24SYS", "a%2Fb", "a%2B", "%23", "a:b", "-a", "x" * 65):
            api.post(f"/mt/ns/{name}", status=400)
        self.assertEqual(["a", "b"], api.get("/mt/managed_ns_list"))
        self.assertEqual(["b"], api.get("/mt/managed_ns_list?last_ns=a"))
        self.assertEqual(["a"], api.get("/mt/managed_ns_list?limit=1"))

        rates = {"messages": {"rate": "1000/s"}, "bytes": {"rate": "1MB/s"}}
        config = {"session": {"max_sessions": 5}, "limiter": {"tenant": rates},
                  "storage": {"percent": 30}}
        self.assertEqual(config, api.put("/mt/ns/a/config", config))
        for wrong in ({"session": {"max_sessions": -1}}, {"session": {"max_sessions": "many"}},
                      {"limiter": {"tenant": {"messages": {"rate": "fast"}}}},
                      {"limiter": {"tenant": {"packets": {"rate": "1/s"}}}},
                      {"limiter": {"tenant": 7}},
                      *({"storage": {"percent": x}} for x in (0, 101, 0.5, "", "infinity"))):
            api.put("/mt/ns/a/config", wrong, 400)
        self.assertEqual(config, api.get("/mt/ns/a/config"))
        api.put("/mt/ns/a/config", {"limiter": {"tenant": "disabled"}})
        self.broker.ask("tenant", "set", "b", "--messages-rate", "5/s")
        self.assertEqual([("a", 5, None), ("b", None, "5/s")], [
            (x["namespace"], x["max_sessions"], x["messages_rate"])
            for x in self.broker.ask("tenant", "list")])
        self.assertIn("max_sessions: 5\n", self.broker.ctl("tenant", "show", "a").stdout)
        for path in ("config", "client_count", "metrics"):
            api.get(f"/mt/ns/c/{path}", 404)
        api.put("/mt/ns/c/config", config, 404)
        api.delete("/mt/ns/c", 404)

    def test_a_listener_needs_a_valid_tenant_name(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            ended = troupe("serve", "--data-dir", directory, "--set",
                           "listeners.tcp.default.namespace=a/b")
        self.assertNotEqual(0, ended.returncode)
        self.assertIn("a tenant's name has", ended.stderr)

    def test_a_deleted_tenant_leaves_nothing_to_a_new_one_of_its_name(self) -> None:
        self.start()
        api = self.api()
        live, keys = {}, {}
        for name in "ab":
            api.post(USERS, {"user_id": name, "password": "secret", "namespace": name}, 201)
            self.broker.ask("user", "create", name, "--role", f"ns:{name}::viewer")
            keys[name] = self.enterContext(
                api_with_key(self.broker, name, "--role", f"ns:{name}::administrator"))
            with self.client(name, f"{name}-away", **DURABLE) as away:
                away.subscribe("#", 1)
            live[name] = self.client(name, f"{name}-live", **DURABLE)
            live[name].publish_acked("state", b"kept", retain=True)
            live[name].publish_acked("$delayed/3600/later", b"kept")
        self.client("default", "office").publish_acked("a", b"the head office's", retain=True)

        api.delete("/mt/ns/a")
        self.assertEqual(0x98, disconnect_reason(live["a"]))
        self.client("a", "late", code=NOT_AUTHORIZED)
        api.post("/mt/ns/a", status=204)
        wait_until(lambda: keys["a"].ask("GET", "/clients")[0] == 401)

        def column(path: str, key: str) -> list[str]:
            answer = api.get(path)
            return sorted(x[key] for x in (answer["data"] if "data" in answer else answer))
        self.assertEqual(["b-away", "b-live", "office"], column("/clients", "clientid"))
        self.assertEqual(["a", "b/state"], column("/mqtt/retainer/messages", "topic"))
        self.assertEqual(["b/later"], column("/mqtt/delayed/messages", "topic"))
        self.assertEqual(["b"], column(USERS, "user_id"))
        self.assertEqual(["b", "tests"], [x["name"] for x in self.broker.ask("api-key", "list")])
        self.assertEqual(["b"], [x["username"] for x in self.broker.ask("user", "list")])
        self.assertFalse(self.client("a", "a-away", **DURABLE).session_present)
        live["b"].ping()

    def test_tenants_and_their_counts_survive_a_crash_and_a_restore(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.start(data_dir=folder / "old")
        self.broker.ask("tenant", "set", "a", "--max-sessions", "1")
        meter = self.client("a", "meter", **DURABLE)
        meter.publish_acked("state", b"kept", retain=True)
        # With their prefixes, this filter and this group are too long for the log.
        meter.send_data(subscribe_packet(5, "t", 1) + unsubscribe_packet("t" * 65_535)
                        + unsubscribe_packet(f"$share/{'g' * 65_526}/t"))
        self.assertEqual({SUBACK, UNSUBACK}, {meter.receive()[0] for _ in range(3)})
        self.broker.ask("backup", folder / "copy")
        self.broker.end(signal.SIGKILL)
        restored = troupe("restore", folder / "copy", "--data-dir", folder / "new")
        self.assertEqual(0, restored.returncode, restored.stderr)
        for name in ("old", "new"):
            self.start(tenants="", data_dir=folder / name)
            self.client("a", "other", code=QUOTA_EXCEEDED)
            self.client("b", "meter", code=IDENTIFIER_NOT_VALID, **DURABLE)
            meter = self.client("a", "meter", **DURABLE)
            self.assertTrue(meter.session_present)
            meter.subscribe("state")
            self.assertEqual([("state", b"kept")], meter.take(1))
            self.broker.end()


class Isolation(TenantCase):
    def test_the_tenant_comes_from_the_user_or_the_listener(self) -> None:
        users = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "users"
        password = users.with_name("password")
        password.write_text("secret")
        for name, *options in (("filed", "--namespace", "b"), ("filed", "--replace"),
                               ("lost", "--namespace", "nowhere")):
            added = troupe("passwd", "add", users, name, "--password-file", password,
                           "--algorithm", "bcrypt", "--bcrypt-cost", "4", *options)
            self.assertEqual(0, added.returncode, added.stderr)
        self.start(f"auth.users.file={users}", "listeners.tcp.b.enable_authn=true",
                   *listeners_of("nowhere"))
        api = self.api()
        api.post(USERS, {"user_id": "ann", "password": "secret", "namespace": "c"}, 400)
        api.post(USERS, {"user_id": "ann", "password": "secret", "namespace": "a"}, 201)
        api.post(USERS.replace("users", "import_users"), b"user_id,password\nann,secret\n", 204)

        ann = self.client("default", "1", user="ann", password="secret")
        self.client("default", "2", user="filed", password="secret")
        self.client("b", "3")
        self.client("default", "4")
        self.client("a", "5", user="filed")  # This listener does not verify the name.
        self.assertEqual({"1": "a", "2": "b", "3": "b", "4": None, "5": "a"},
                         {x["clientid"]: x["namespace"] for x in api.get("/clients")["data"]})
        self.assertEqual(2, api.get("/clients?namespace=a")["meta"]["count"])
        self.client("b", "6", user="ann", password="secret", code=NOT_AUTHORIZED)
        self.client("default", "7", user="lost", password="secret", code=NOT_AUTHORIZED)
        self.client("nowhere", "8", code=NOT_AUTHORIZED)
        api.put(f"{USERS}/ann", {"namespace": "b"})
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(ann))

    def test_every_kind_of_topic_is_mounted(self) -> None:
        self.start()
        office = self.client("default", "office")
        office.subscribe("#")
        office.subscribe("$reply/#")
        readers = {name: self.client(name, f"{name}-reader") for name in "ab"}
        members = {name: self.client(name, f"{name}-member") for name in "ab"}
        for name in "ab":
            for topic_filter in ("#", "$SYS/#", "$reply/#", "$other/#"):
                readers[name].subscribe(topic_filter)
            members[name].subscribe("$share/group/work")
        writer = self.client("a", "writer", will=Will("will", "gone"))

        def check(topic: str, payload: bytes) -> None:
            self.assertEqual([(f"a/{topic}", payload)], office.take(1))
            self.assertEqual([(topic, payload)], readers["a"].take(1))
        for topic, retain in (("b/work", False), ("work", False), ("state", True),
                              ("$other/x", False)):
            writer.publish_acked(topic, b"1", retain)
            check(topic, b"1")
        self.assertEqual([("work", b"1")], members["a"].take(1))
        writer.publish_acked("$delayed/1/later", b"2")
        check("later", b"2")
        writer.publish_acked("$reply/answer", b"3")  # It reaches only the head office.
        self.assertEqual([("$reply/answer", b"3")], office.take(1))
        writer.socket.close()
        check("will", b"gone")

        # A filter `b/#` matches the first two, which are not below `b/`.
        for topic in ("b", "b/", "$reply/question", "a/end", "b/end", "b/work"):
            office.publish_acked(topic, b"4")
        self.assertEqual([("end", b"4")], readers["a"].take(1))
        self.assertEqual([("end", b"4"), ("work", b"4")], readers["b"].take(2))
        self.assertEqual([("work", b"4")], members["b"].take(1))
        members["b"].publish_acked("$reply/kept", b"5", retain=True)
        self.assertEqual(["a/state", "b/$reply/kept"],
                         sorted(x["topic"] for x in self.broker.ask("retained", "list")))

    def test_a_wildcard_does_not_match_the_tenants_dollar_topics(self) -> None:
        self.start()
        self.broker.ask("stream", "create", "all", "#", "--namespace", "a",
                        "--max-shard-bytes", "1MB")
        wildcards = {"live": ("#", {}), "level": ("+/x", {}), "kept": ("#", DURABLE),
                     "member": ("$share/live/#", {}), "stored": ("$share/stored/#", DURABLE)}
        readers = {name: self.client("a", name, **how) for name, (_, how) in wildcards.items()}
        for name, (topic_filter, _) in wildcards.items():
            readers[name].subscribe(topic_filter, 1)
        with self.client("a", "away", **DURABLE) as away:
            away.subscribe("#", 1)
        office = self.client("default", "office")
        office.subscribe("a/#", 1)
        both = self.client("a", "both")
        both.subscribe("#", 1)
        both.subscribe("$own/x", 0)

        writer = self.client("a", "writer")
        for topic in ("$own/x", "plain/x"):
            self.assertEqual(0, writer.publish_acked(topic, b"1", retain=True))
        readers["away"] = self.client("a", "away", **DURABLE)
        for name, topic_filter, properties in (("retained", "#", b""),
                                               ("stream", "$stream/all", starting_at("earliest"))):
            readers[name] = self.client("a", name)
            readers[name].subscribe(topic_filter, 1, properties)
        for name, reader in readers.items():
            self.assertEqual([("plain/x", b"1")], reader.take(1), name)
        writer.publish_acked("end/x", b"2")
        for name, reader in readers.items():
            self.assertEqual([("end/x", b"2")], reader.take(1), name)
        self.assertEqual(["a/$own/x", "a/plain/x"], [x for x, _ in office.take(2)])
        # Only the subscription that names the topic decides on its QoS.
        self.assertEqual([("$own/x", 0), ("plain/x", 1)],
                         [(x.topic, x.qos) for x in receive(both, 2)])
        self.assertEqual(0, self.broker.metric("troupe_delivery_dropped_not_allowed"))
        wait_until(lambda: not any(x["name"].startswith("$share") and x["messages"]
                                   for x in self.broker.ask("backlog")))

    def test_acl_rules_and_mountpoints_apply_below_the_prefix(self) -> None:
        rules = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "acl.toml"
        rules.write_text('[[rule]]\npermission = "allow"\ntopics = ["open/#"]\n')
        self.start(f"auth.acl.file={rules}", "listeners.tcp.b.mountpoint=floor/")
        api = self.api()
        api.post(USERS, {"user_id": "boss", "password": "secret", "is_superuser": True}, 201)
        api.post(USERS, {"user_id": "ann", "password": "secret", "is_superuser": True,
                         "namespace": "a"}, 201)
        office, ann = (self.client("default", x, user=x, password="secret")
                       for x in ("boss", "ann"))
        for superuser in (office, ann):
            superuser.subscribe("#")
        self.assertEqual(0, self.client("b", "b").publish_acked("open/1"))
        self.assertEqual([("b/floor/open/1", b"")], office.take(1))
        client = self.client("a", "a")
        client.subscribe("closed", code=NOT_AUTHORIZED)
        self.assertEqual(NOT_AUTHORIZED, client.publish_acked("a/open/2"))
        client.publish_acked("open/3")
        self.assertEqual([("open/3", b"")], ann.take(1))
        ann.publish_acked("b/closed")
        self.assertEqual([("a/open/3", b""), ("a/b/closed", b"")], office.take(2))

    def test_a_delayed_answer_or_a_will_does_not_bypass_the_acl(self) -> None:
        rules = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "acl.toml"
        rules.write_text('[[rule]]\npermission = "allow"\ntopics = ["open/#"]\n')
        self.start(f"auth.acl.file={rules}", "listeners.tcp.default.mountpoint=floor/")
        for listener in ("a", "default"):
            client = self.client(listener, listener)
            self.assertEqual(0, client.publish_acked("$delayed/1/open/command"))
            self.assertLess(client.publish_acked("$reply/command"), 0x80)
            # Mounted as `a/$reply/command`, both would match the tenant's filter `+/command`.
            self.assertEqual(NOT_AUTHORIZED, client.publish_acked("$delayed/1/$reply/command"))
            for topic in ("$reply/command", "$delayed/1/$reply/command"):
                self.client(listener, "dying", will=topic, code=NOT_AUTHORIZED)

    def test_a_tenant_takes_no_messages_from_a_group_of_the_head_office(self) -> None:
        self.start("mqtt.shared_subscription_strategy=round_robin_per_group")
        key = self.enterContext(api_with_key(self.broker, "a", "--role", "ns:a::administrator"))
        writer = self.client("default", "writer")
        payloads = [str(number).encode() for number in range(4)]

        def publish_and_check(office: Any, topic: str) -> None:
            for payload in payloads:
                writer.publish_acked(f"a/{topic}", payload)
            self.assertEqual([(f"a/{topic}", x) for x in payloads], office.take(len(payloads)))

        for topic, group, options in (("live", "$share/g", {}), ("queue", "$queue", {}),
                                      ("stored", "$share/g", DURABLE)):
            office = self.client("default", f"office-{topic}", **options)
            office.subscribe(f"{group}/a/{topic}", 1)
            members = [self.client("a", f"{topic}-{number}", **options) for number in range(2)]
            members[0].subscribe(f"{group}/{topic}", 1)
            key.post(f"/clients/{topic}-1/subscribe", {"topic": f"{group}/{topic}", "qos": 1})
            self.assertEqual([f"{group}/{topic}"] * 2,
                             [x["topic"] for x in key.get("/subscriptions")["data"]])
            publish_and_check(office, topic)
            # The tenant's members still share the messages among themselves.
            self.assertEqual(payloads, sorted(x for one in members for _, x in one.take(2)))
            members[0].send_data(unsubscribe_packet(f"{group}/{topic}"))
            self.assertEqual(0, members[0].expect(UNSUBACK)[-1])
            key.post(f"/clients/{topic}-1/unsubscribe", {"topic": f"{group}/{topic}"}, 204)

        with response_of(key, "GET", "/messages/stream?qos=1&topic=$share/g/stored") as stream:
            wait_until(lambda: any(x["topic"] == "$share/ns:a::g/a/stored"
                                   for x in self.broker.ask("topics")))
            publish_and_check(office, "stored")
            lines = (line for line in stream if line.strip())
            self.assertEqual(["stored"] * 4, [json.loads(next(lines))["topic"] for _ in payloads])

    def test_a_user_of_a_tenant_cannot_hide_the_user_of_a_back_end(self) -> None:
        self.start()
        service = self.enterContext(AccessService())
        api = self.api()
        key = self.enterContext(api_with_key(self.broker, "a", "--role", "ns:a::administrator"))
        link, ann = "/authentication/password_based:http", {"user_id": "ann", "password": "mine"}
        api.post("/authentication", service.authenticator())
        self.assertIn("behind all back ends", key.post(USERS, ann, 409)["message"])
        api.put(link, {**service.authenticator(), "enable": False}, 204)
        self.assertIn("behind all back ends", key.post(USERS, ann, 409)["message"])
        api.put(link, service.authenticator(), 204)
        key.post(USERS.replace("users", "import_users"), b"user_id,password\nann,mine\n", 403)

        api.put(f"{link}/position/front", status=204)
        for name in ("ann", "bob"):
            key.post(USERS, {**ann, "user_id": name}, 201)
        self.assertEqual(WRONG_PASSWORD, login_code(self.broker.port, "ann", "mine"))
        self.client("default", "ann", user="ann", password=service.passwords["ann"])
        self.client("default", "bob", user="bob", password="mine")
        self.assertEqual({"ann": None, "bob": "a"},
                         {x["clientid"]: x["namespace"] for x in api.get("/clients")["data"]})

    def test_a_user_of_a_tenant_cannot_capture_a_certificate(self) -> None:
        users = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "users"
        users.write_text("# no users\n")
        for must_exist, status in (("false", 409), ("true", 201)):
            self.start(f"auth.users.file={users}", "auth.certificate.enable=true",
                       f"auth.certificate.user_must_exist={must_exist}", tenants="a")
            with api_with_key(self.broker, "a", "--role", "ns:a::administrator") as key:
                key.post(USERS, {"user_id": "atm-7", "password": "secret"}, status)

    def test_a_topic_that_is_too_long_with_its_prefix_is_refused(self) -> None:
        self.start()
        longest = "t" * 65_535
        self.client("a", "will", will=Will(longest, ""), code=0x90)
        client = self.client("a", "writer")
        client.subscribe(longest, code=0x8F)
        client.subscribe("#")
        self.assertEqual(0x90, client.publish_acked(longest, b"1"))
        client.publish(longest[2:], b"2")
        self.assertEqual([(longest[2:], b"2")], client.take(1))

    def test_no_session_passes_between_tenants_even_without_the_owner_check(self) -> None:
        self.start("mqtt.session_owner_check=false", "listeners.tcp.default.mountpoint=a/")
        for number, (user, options) in enumerate(
                (user, options) for user in (None, "same") for options in ({}, DURABLE)):
            owner = self.client("a", f"id-{number}", user=user, **options)
            for listener in ("b", "default"):
                for clean in (True, False):
                    self.client(listener, f"id-{number}", user=user, clean=clean,
                                code=IDENTIFIER_NOT_VALID)
            owner.ping()
            owner.socket.close()
        self.wait_for("connections", "a", 0)
        self.client("b", "id-1", code=IDENTIFIER_NOT_VALID)
        self.assertTrue(self.client("a", "id-1", **DURABLE).session_present)
        self.client("default", "office")
        self.client("a", "office", code=IDENTIFIER_NOT_VALID)


class Limits(TenantCase):
    def test_max_sessions_counts_stored_sessions_and_allows_takeovers(self) -> None:
        self.start()
        self.client("a", "transient")
        self.client("a", "will", will="gone")
        self.client("a", "stored", **DURABLE).socket.close()
        self.broker.ask("tenant", "set", "a", "--max-sessions", "3")
        self.wait_for("connections", "a", 2)
        self.client("a", "new", code=QUOTA_EXCEEDED)
        self.client("a", "new", code=QUOTA_EXCEEDED, **DURABLE)
        self.enterContext(Client(self.broker.port_of("tcp:a"), 4)).connect("old", code=3)
        self.client("b", "new")
        self.assertEqual(3, tenant_metric(self.broker, "connections_refused", "a"))

        transient = self.client("a", "transient")
        self.client("a", "will")
        self.assertTrue(self.client("a", "stored", **DURABLE).session_present)
        self.assertFalse(self.client("a", "stored").session_present)
        self.wait_for("sessions", "a", 3)
        self.assertEqual({"count": 3}, self.api().get("/mt/ns/a/client_count"))
        transient.socket.close()
        self.wait_for("sessions", "a", 2)
        self.client("a", "next")

    def test_simultaneous_logins_do_not_exceed_max_sessions(self) -> None:
        self.start()
        self.broker.ask("tenant", "set", "a", "--max-sessions", "5")
        clients = [self.enterContext(Client(self.broker.port_of("tcp:a"), 4)) for _ in range(60)]
        for number, client in enumerate(clients):
            client.send_data(connect_packet(4, f"id-{number}", clean=False))
        accepted = [x.expect(CONNACK)[1] for x in clients].count(0)
        self.assertIn(accepted, range(1, 6))
        self.wait_for("sessions", "a", accepted)

    def test_a_rate_holds_back_only_the_publishers_of_its_tenant(self) -> None:
        self.start()
        key = self.enterContext(api_with_key(self.broker, "a", "--role", "ns:a::publisher"))
        for round_number, (option, rate) in enumerate((("--messages-rate", "1/1h"),
                                                       ("--bytes-rate", "100B/1h"))):
            self.broker.ask("tenant", "set", "a", option, rate)
            reader = self.client("a", "reader")
            reader.subscribe("t")
            self.client("a", "first").publish_acked("t", b"1" * 80)
            limited = tenant_metric(self.broker, "rate_limited", "a") or 0
            second = self.client("a", "second")  # A new connection gets no new tokens.
            second.send_data(publish_packet(5, "t", b"2" * 80, 1))
            self.wait_for("rate_limited", "a", limited + 1)
            status, _, headers = key.ask("POST", "/publish", {"topic": "t", "payload": "3"})
            self.assertEqual(429, status)
            self.assertGreater(int(headers["Retry-After"]), 60)

            self.assertEqual(0x10, self.client("b", "other").publish_acked("t", b"4" * 200))
            self.assertEqual([("t", b"1" * 80)], reader.take(1))
            reader.ping()  # Nothing else has come, and the reader does not wait.
            self.broker.ask("tenant", "set", "a", option, "infinity")
            second.expect(PUBACK)
            self.assertEqual([("t", b"2" * 80)], reader.take(1))
            for metric, each_round in (("messages_received", 2), ("messages_sent", 2),
                                       ("bytes_received", 160), ("bytes_sent", 160)):
                self.assertEqual(each_round * (round_number + 1),
                                 tenant_metric(self.broker, metric, "a"), metric)

    def test_publishers_share_a_rate_and_lose_nothing(self) -> None:
        self.start()
        reader = self.client("a", "reader")
        reader.subscribe("#")
        writers = [self.client("a", f"writer-{number}") for number in range(3)]
        began = time.monotonic()
        self.broker.ask("tenant", "set", "a", "--messages-rate", "10/100ms")
        for number, writer in enumerate(writers):
            writer.send_data(b"".join(publish_packet(5, str(number), bytes([i]))
                                      for i in range(20)))
        taken = reader.take(60)
        self.assertGreater(time.monotonic() - began, 0.45)  # A slow machine only takes longer.
        self.assertEqual([bytes([i]) for i in range(20)], [x for topic, x in taken if topic == "1"])


class Storage(TenantCase):
    def accepted(self, client: Any, prefix: str, count: int, retain: bool = False) -> int:
        """Publishes in one burst, so that all shards decide at the same time."""
        client.send_data(b"".join(
            publish_packet(5, f"{prefix}/{i}", b"x", 1, i + 1, retain=retain)
            for i in range(count)))
        codes = [client.expect(PUBACK)[2:3] for _ in range(count)]
        return count - codes.count(bytes([QUOTA_EXCEEDED]))

    def alarms(self) -> list[str]:
        return [x["name"] for x in self.broker.ask("alarms") if "tenant_storage" in x["name"]]

    def test_a_tenant_gets_half_of_the_retained_and_delayed_messages_that_are_left(self) -> None:
        limits = ("retainer.max_retained_messages=20", "delayed.max_delayed_messages=12")
        self.start(*limits)
        a, b = self.client("a", "a"), self.client("b", "b")
        self.assertEqual(10, self.accepted(a, "state", 30, retain=True))
        self.assertEqual(6, self.accepted(a, "$delayed/3600/later", 30))
        self.assertEqual(5, self.accepted(b, "state", 30, retain=True))
        self.assertEqual(3, self.accepted(b, "$delayed/3600/later", 30))
        self.assertEqual(15, self.broker.metric("troupe_retained_count"))
        wait_until(lambda: self.alarms() == ["tenant_storage:a", "tenant_storage:b"])
        shown = self.api().get("/mt/ns/a/metrics")
        self.assertEqual([50, 10, 6, 44], [shown[x] for x in (
            "storage_percent", "retained_messages", "delayed_messages", "storage_refused")])

        self.broker.end(signal.SIGKILL)
        self.start(*limits, tenants="", data_dir=self.broker.data_dir)
        self.wait_for("retained_messages", "a", 10)
        a = self.client("a", "a")
        self.assertEqual(QUOTA_EXCEEDED, a.publish_acked("more", b"x", retain=True))
        self.broker.ask("tenant", "set", "a", "--storage-percent", "80")
        self.assertEqual(2, self.accepted(a, "more", 30, retain=True))  # 12 of 15
        self.broker.ask("tenant", "delete", "a")
        wait_until(lambda: not self.alarms())

    def test_a_tenant_gets_half_of_the_room_for_files_that_is_left(self) -> None:
        self.start("devices.files.max_total_size=1MB")
        api = self.api()
        part = bytes(200_000)
        for name in ("one", "two"):
            api.put(f"/files/{name}?namespace=a", part, 201)
        status, refusal, _ = api.ask("PUT", "/files/three?namespace=a", part[:150_000])
        self.assertGreaterEqual(status, 400)
        self.assertIn("the tenant a would exceed its share of 512 KB", refusal["message"])
        api.connection.close()
        api.put("/files/two?namespace=a&replace=true", part, 201)
        api.put("/files/three?namespace=b", part, 201)
        self.assertEqual(400_000, api.get("/mt/ns/a/metrics")["file_bytes"])


if __name__ == "__main__":
    unittest.main()

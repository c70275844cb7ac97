#!/usr/bin/env python3
"""Topic rewrites, with their order relative to the ACL, the mountpoint and tenants."""

import json
import pathlib
import signal
import tempfile
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from tests.support.access_service import AccessService
from tests.support.api import Api, administrator
from tests.support.api_access import api_with_key
from tests.support.broker import Broker, ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.packets import (DISCONNECT, UNSUBACK, UNSUBSCRIBE, Will, packet, publish_packet,
                                   string)
from tests.support.tenants import NOT_AUTHORIZED, disconnect_reason, listeners_of
from tests.support.tiers import long_tier
from tests.support.versions import PREVIOUS_PROGRAM, needs_old_data
from tests.support.waiting import wait_until

INVALID_FILTER, INVALID_TOPIC = 0x8F, 0x90
DURABLE = {"clean": False, "expiry": 3_600}
MOVE = ("all", "old/#", "^old/(.+)$", "new/$1")
NEWER = ("all", "old/#", "^old/(.+)$", "newer/$1")
DEEPER = ("all", "a/#", "^a/(.+)$", "a/v2/$1")
LOSSY = ("all", "cut/#", "cut/[^/]+/(.+)", "rest/$1")  # Nothing can reverse it.
STRIP = ("all", "to/#", "^to/(.*)$", "$1")
OWN = ("all", "own/#", "^own/(.+)$", "${clientid}/$1")
KEYS = ("action", "source_topic", "re", "dest_topic")


def setting(*rules: tuple[str, ...]) -> str:
    return "rewrite.rules=[" + ", ".join(
        "{ " + ", ".join(f"{key} = {json.dumps(x)}" for key, x in zip(KEYS, rule)) + " }"
        for rule in rules) + "]"


def acl(*topics: str) -> str:
    return f'no_match = "deny"\n[[rule]]\npermission = "allow"\ntopics = {json.dumps(topics)}\n'


def unsubscribe(client: Client, topic_filter: str) -> int:
    client.send_data(packet(UNSUBSCRIBE << 4 | 2, b"\0\2\0" + string(topic_filter)))
    return int(client.expect(UNSUBACK)[-1])


def leave(client: Client) -> None:
    client.send(DISCONNECT << 4)
    while client.receive():
        pass


class Case(unittest.TestCase):
    broker: Any

    def client(self, name: str, listener: str = "default", version: int = 5,
               **options: Any) -> Any:
        client = self.enterContext(Client(self.broker.port_of("tcp:" + listener), version))
        return client.connect(name, **options)

    def reader(self, topic_filter: str = "#", listener: str = "default") -> Any:
        client = self.client("reader-" + listener, listener)
        client.subscribe(topic_filter, 1)
        return client

    def filters(self) -> list[str]:
        return sorted(x["topic"] for x in self.broker.ask("subscriptions"))

    def wait_for_filters(self, *wanted: str) -> None:
        wait_until(lambda: self.filters() == sorted(wanted), lambda: str(self.filters()))

    def store_session(self, name: str, *filters: str, **options: Any) -> None:
        box = self.client(name, **DURABLE, **options)
        for topic_filter in filters:
            box.subscribe(topic_filter, 1)
        leave(box)

    def acl_file(self, *topics: str) -> pathlib.Path:
        rules = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "acl.toml"
        rules.write_text(acl(*topics))
        return rules


class Packets(Case):
    def test_each_way_to_publish_is_rewritten(self) -> None:
        late = ("publish", "late/#", "^late/(.+)$", "$delayed/1/new/$1")
        self.broker = self.enterContext(Broker(setting(MOVE, late), http=True))
        reader, box = self.client("reader"), self.client("box", will=Will("old/will", "gone"))
        reader.subscribe("#", 0)
        box.publish("old/large", b"x" * 2_000)  # Such a packet is otherwise passed on as it is.
        for topic in ("old/alias", ""):
            box.send_data(publish_packet(5, topic, b"", properties=b"\x23\0\1"))
        box.publish("other")
        self.assertEqual(["new/large", "new/alias", "new/alias", "other"],
                         [topic for topic, _ in reader.take(4)])
        for topic in ("$delayed/1/old/a", "late/b"):
            self.assertEqual(0, box.publish_acked(topic))
        self.assertEqual([("new/a", b""), ("new/b", b"")], sorted(reader.take(2)))
        box.socket.close()
        self.assertEqual([("new/will", b"gone")], reader.take(1))
        api = self.enterContext(Api(self.broker, administrator(self.broker)))
        api.post("/publish", {"topic": "old/http", "payload": "kept", "qos": 1, "retain": True})
        self.assertEqual([("new/http", b"kept")], reader.take(1))
        self.assertEqual([("new/http", b"kept")], self.reader("old/http").take(1))
        self.assertEqual([dict(zip(KEYS, x)) for x in (MOVE, late)], api.get("/mqtt/topic_rewrite"))

    def test_unsubscribe_follows_subscribe_also_across_a_reload(self) -> None:
        self.broker = self.enterContext(ConfiguredBroker(""))
        box = self.client("box")
        box.subscribe("old/early")
        self.broker.reload(setting(MOVE))
        wait_until(lambda: box.subscribe("old/+") or "new/+" in self.filters())
        unsubscribe(box, "old/+")
        unsubscribe(box, "old/+")
        box.subscribe("old/#")
        box.subscribe("$share/g/old/s")
        self.assertEqual(["$share/g/new/s", "new/#", "old/early"], self.filters())
        self.assertEqual([0, 0, 0, 0x11], [unsubscribe(box, x) for x in (
            "old/#", "$share/g/old/s", "old/early", "old/#")])
        self.assertEqual([], self.filters())

    def test_a_bad_result_is_refused_and_logged(self) -> None:
        self.broker = self.enterContext(Broker(setting(STRIP, OWN), "log.rate_limit=infinity",
                                               http=True))
        reader = self.reader()
        for name in ("a/b", "+", "#", "$SYS"):
            box = self.client(name)
            self.assertEqual(INVALID_TOPIC, box.publish_acked("own/t"), name)
            box.subscribe("own/t", code=INVALID_FILTER)
        for topic in ("to/", "to/$SYS/x", "to/$aws/things/d/shadow/get", "to/$reply/x"):
            self.assertEqual(INVALID_TOPIC, box.publish_acked(topic), topic)
            box.subscribe(topic, code=INVALID_FILTER)
        self.client("will", will="to/", code=INVALID_TOPIC)
        with Client(self.broker.port, version=4) as old:
            self.assertIsNone(old.connect("old").publish_acked("to/"), "a PUBACK would be a lie")
        api = self.enterContext(Api(self.broker, administrator(self.broker)))
        why = 'the rewrite rule for "to/#" yields "$SYS/x", which is reserved'
        self.assertEqual(why, api.post("/publish", {"topic": "to/$SYS/x", "payload": ""},
                                       400)["message"])
        wait_until(lambda: "which is reserved" in self.broker.log())
        self.client("fine").publish("own/t")
        self.assertEqual([("fine/t", b"")], reader.take(1))

    def test_a_bad_rule_stops_a_start_and_a_reload(self) -> None:
        self.broker = self.enterContext(ConfiguredBroker(setting(MOVE)))
        self.assertRegex(self.broker.reload(setting(OWN, ("all", "a", "a(?!b)", "b")), good=False),
                         r"rewrite.rules: entry 2: .*RE2.*\(\?!")
        self.reader("old/t")
        self.assertEqual(["new/t"], self.filters())
        checked = troupe("config", "check", "--config", self.broker.configuration)
        self.assertNotEqual(0, checked.returncode)
        self.assertIn("entry 2", checked.stderr)

    @long_tier
    def test_a_subscription_is_in_force_on_all_nodes_at_its_suback(self) -> None:
        cluster = self.enterContext(Cluster(setting(MOVE), "shards.count=4", TOLERATE_STALLS,
                                            TOLERATE_SLOW_DISKS, edges=1))
        cluster.wait_until_placed()
        clients = [self.enterContext(Client(x.port)).connect(x.name) for x in cluster.nodes]
        for number in range(40):
            reader, writer = clients[number % 4], clients[(number + 1) % 4]
            reader.subscribe(f"old/{number}", 1)
            self.assertEqual(0, writer.publish_acked(f"old/{number}"))
            self.assertEqual([(f"new/{number}", b"")], reader.take(1))


class Prefixes(Case):
    def test_no_rule_crosses_the_border_of_a_tenant(self) -> None:
        self.broker = self.enterContext(Broker(
            setting(STRIP, OWN, ("publish", "a/#", "^a/(.+)$", "b/$1")), "allow_anonymous=true",
            *listeners_of("a", "b"), http=True))
        for name in "ab":
            self.broker.ask("tenant", "create", name)
        reader, box = self.reader(), self.client("b", "a", will="to/b/will")
        for topic in ("to/b/t", "own/t", "t"):
            box.publish(topic)
        box.subscribe("to/b/x")
        self.assertEqual(["#", "a/b/x"], self.filters())
        box.socket.close()
        self.assertEqual(["a/b/t", "a/b/t", "a/t", "a/b/will"], [x for x, _ in reader.take(4)])
        api = self.enterContext(api_with_key(self.broker, "a", "--role", "ns:a::administrator"))
        api.post("/publish", {"topic": "to/b/http", "payload": ""})
        self.assertEqual([("a/b/http", b"")], reader.take(1))
        office = self.client("a")
        for topic in ("own/t", "to/b/t", "a/t"):
            self.assertEqual(INVALID_TOPIC, office.publish_acked(topic), topic)
        office.subscribe("own/#", code=INVALID_FILTER)

    def test_a_rule_sees_the_mountpoint_of_a_publication_but_not_of_a_filter(self) -> None:
        self.broker = self.enterContext(Broker(
            setting(MOVE, ("publish", "site/up/#", "^site/up/(.+)$", "all/$1")),
            "allow_anonymous=true", *listeners_of("a"), "listeners.tcp.a.mountpoint=site/"))
        self.broker.ask("tenant", "create", "a")
        reader, box = self.reader(), self.client("box", "a", will="up/will")
        box.publish("old/t")
        box.publish("up/t")
        box.subscribe("old/x")
        self.assertEqual(["#", "a/site/new/x"], self.filters())
        box.socket.close()
        self.assertEqual(["a/site/old/t", "a/all/t", "a/all/will"], [x for x, _ in reader.take(3)])


class Senders(Case):
    """Each sender reaches a device of the head office and one of a branch."""

    def setUp(self) -> None:
        late = ("publish", "late/#", "^late/(.+)$", "$delayed/1/new/$1")
        self.broker = self.enterContext(Broker(
            setting(MOVE, STRIP, late, ("all", "a/up/#", "^a/up/(.+)$", "a/down/$1")),
            "allow_anonymous=true", *listeners_of("a"), http=True))
        self.broker.ask("tenant", "create", "a")
        self.api = self.enterContext(Api(self.broker, administrator(self.broker)))
        self.devices = {"": self.client("box", version=4), "a/": self.client("till", "a")}
        for device in self.devices.values():
            device.subscribe("old/cmd", 1)
            device.subscribe("other", 1)

    def check(self, send: Callable[[str], object]) -> None:
        for prefix, device in self.devices.items():
            for topic, arrives in (("old/cmd", "new/cmd"), ("other", "other"),
                                   ("new/cmd", "new/cmd"), ("late/cmd", "new/cmd")):
                send(prefix + topic)
                self.assertEqual([arrives], [x for x, _ in device.take(1)], prefix + topic)

    def test_a_client_of_the_head_office(self) -> None:
        self.check(self.client("office").publish_acked)

    def test_the_api(self) -> None:
        self.check(lambda topic: self.api.post("/publish", {"topic": topic, "payload": ""}))

    def test_ctl(self) -> None:
        self.check(lambda topic: self.broker.ask("publish", topic, "--qos", "1"))
        self.assertIn("which is reserved", self.broker.ctl("publish", "to/$SYS/x").stderr)

    def test_a_rule_and_its_dead_letter(self) -> None:
        self.api.post("/rules", {"id": "r", "sql": 'SELECT payload FROM "in"', "actions": [
            {"function": "republish", "args": {"topic": "${payload}", "qos": 1}}]}, 201)
        office = self.client("office")
        office.publish_acked("in", b"to/$SYS/x")
        self.check(lambda topic: office.publish_acked("in", topic.encode()))
        wait_until(lambda: "is reserved"
                   in self.broker.ctl("dead-letters", "show", "republish").stdout)

    def test_a_source(self) -> None:
        far = self.enterContext(Broker())
        named = {"type": "mqtt", "name": "far"}
        self.api.post("/connectors", {**named, "server": f"127.0.0.1:{far.port}"}, 201)
        self.api.post("/sources", {**named, "connector": "far", "parameters": {
            "topic": "#", "local": {"topic": "${topic}"}}}, 201)
        wait_until(lambda: far.ask("subscriptions"))
        self.check(self.enterContext(Client(far.port)).connect("office").publish_acked)

    def test_a_request_gets_the_answer_of_an_mqtt_3_device(self) -> None:
        self.devices["a/"] = self.client("till", "a", version=4)
        self.devices["a/"].subscribe("old/cmd", 1)
        branch = self.enterContext(api_with_key(self.broker, "a", "--role", "ns:a::administrator"))
        for api, name, topic, answer in ((self.api, "box", "old/cmd", "old/cmd/response"),
                                         (self.api, "box", "old/cmd", "new/cmd/response"),
                                         (self.api, "box", "other", "other/response"),
                                         (self.api, "till", "a/old/cmd", "old/cmd/response"),
                                         (branch, "till", "old/cmd", "old/cmd/response")):
            with ThreadPoolExecutor(1) as caller:
                asked = caller.submit(api.post, f"/clients/{name}/request",
                                      {"topic": topic, "payload": "", "timeout": 20})
                device = self.devices["" if name == "box" else "a/"]
                device.take(1)
                device.publish(answer, b"done")
                self.assertEqual("done", asked.result()["payload"])

    def test_the_head_office_follows_a_branch_and_no_other_prefix(self) -> None:
        office = self.client("office")
        for topic_filter in ("a/old/up", "b/old/up", "a/up/x"):
            office.subscribe(topic_filter, 1)
        self.devices["a/"].publish_acked("old/up")
        for topic in ("b/old/up", "a/up/x"):
            self.devices[""].publish_acked(topic)
        self.assertEqual(["a/new/up", "b/old/up", "a/down/x"], [x for x, _ in office.take(3)])

    def test_a_subscription_of_the_api_is_rewritten(self) -> None:
        for name in ("old/x", "new/x"):
            self.api.post("/clients/box/subscribe", {"topic": "old/x"})
            self.assertIn("new/x", self.filters())
            self.api.post("/clients/box/unsubscribe", {"topic": name}, 204)
            self.assertNotIn("new/x", self.filters())


class Changes(Case):
    def start(self, text: str = "", *settings: str) -> None:
        self.broker = self.enterContext(ConfiguredBroker(text, *settings))

    def send(self, topic: str, payload: bytes = b"") -> None:
        self.assertEqual(0, self.client("office").publish_acked(topic, payload))

    def test_a_session_follows_at_its_next_connect_and_keeps_its_backlog(self) -> None:
        self.start("", "mqtt.max_subscriptions=2")
        self.store_session("box", "old/cmd", "other")
        before = "old/cmd"
        for rules, after in (((MOVE,), "new/cmd"), ((NEWER,), "newer/cmd"), ((), "old/cmd")):
            office = self.client("office")
            for number in range(60):
                office.publish_acked("old/cmd", b"%d" % number)
            self.broker.reload(setting(*rules))
            leave(self.client("box", **DURABLE, receive_maximum=1))
            self.send("old/cmd", b"fresh")
            box = self.client("box", **DURABLE)
            self.assertEqual([*((before, b"%d" % x) for x in range(60)), (after, b"fresh")],
                             box.take(61))
            self.wait_for_filters(after, "other")
            self.send("other")
            self.assertEqual([("other", b"")], box.take(1))
            leave(box)
            before = after

    def test_a_former_subscription_stays_until_its_messages_are_acknowledged(self) -> None:
        self.start()
        for name in ("slow", "idle"):
            self.store_session(name, f"old/{name}")
        for _ in range(3):
            self.send("old/slow")
        self.broker.reload(setting(MOVE))
        slow = self.client("slow", **DURABLE, receive_maximum=1)
        self.client("idle", **DURABLE)
        self.wait_for_filters("new/idle", "new/slow", "old/slow")
        self.assertEqual([("old/slow", b"")] * 3, slow.take(3))
        self.wait_for_filters("new/idle", "new/slow")

    def test_a_rule_that_matches_its_own_result_applies_once(self) -> None:
        self.start(setting(DEEPER))
        self.store_session("box", "a/t")
        box = self.client("box", **DURABLE)
        self.assertEqual(["a/v2/t"], self.filters())
        self.assertEqual(0, unsubscribe(box, "a/t"))
        self.assertEqual([], self.filters())

    def test_the_sent_filters_outlast_a_crash_and_a_restart(self) -> None:
        data = self.enterContext(tempfile.TemporaryDirectory())
        with Broker(setting(MOVE), data_dir=data) as self.broker:
            self.store_session("box", "old/t", "$share/g/old/s")
            self.broker.end(signal.SIGKILL)
        with Broker(setting(MOVE), data_dir=data) as self.broker:
            self.assertEqual(["$share/g/new/s", "new/t"], self.filters())
            self.assertEqual(0, self.broker.end())
        with Broker(data_dir=data) as self.broker:
            self.client("box", **DURABLE)
            self.wait_for_filters("$share/g/new/s", "$share/g/old/s", "old/t")

    def test_two_filters_share_a_subscription_and_part_again(self) -> None:
        self.start(setting(MOVE))
        self.store_session("box", "new/t", "old/t")
        self.assertEqual(["new/t"], self.filters())
        self.broker.reload("")
        box = self.client("box", **DURABLE)
        for topic in ("old/t", "new/t"):
            self.send(topic)
            self.assertEqual([(topic, b"")], box.take(1))
        leave(box)
        self.broker.reload(setting(NEWER))
        self.client("box", **DURABLE)
        self.wait_for_filters("new/t", "newer/t")

    def test_a_member_joins_the_new_group_and_drains_the_old_one(self) -> None:
        self.start("", "allow_anonymous=true", "mqtt.exclusive_subscription=true",
                   *listeners_of("a"))
        self.broker.ask("tenant", "create", "a")
        self.store_session("box", "$share/g/old/t", "$exclusive/old/x", listener="a")
        self.send("a/old/t")
        self.broker.reload(setting(MOVE))
        box = self.client("box", "a", **DURABLE)
        self.assertEqual([("old/t", b"")], box.take(1))
        self.send("a/old/t")
        self.assertEqual([("new/t", b"")], box.take(1))
        self.wait_for_filters("$exclusive/a/new/x", "$share/ns:a::g/a/new/t",
                              "$share/ns:a::g/a/old/t")
        self.assertEqual(0, unsubscribe(box, "$share/g/old/t"))
        self.assertEqual(["$exclusive/a/new/x"], self.filters())

    def test_unsubscribe_finds_the_result_of_an_earlier_rule(self) -> None:
        self.start(setting(MOVE))
        box = self.client("box")
        box.subscribe("old/t")
        box.subscribe("old/stays")
        self.broker.reload(setting(NEWER))
        self.assertEqual(0, unsubscribe(box, "old/t"))
        self.assertEqual(["new/stays"], self.filters())

    def test_an_automatic_subscription_is_rewritten_and_needs_no_permission(self) -> None:
        self.start(setting(MOVE), 'auto_subscribe.topics=[{ topic = "old/${clientid}" }]',
                   f"auth.acl.file={self.acl_file('x')}")
        self.store_session("box")
        box = self.client("box", **DURABLE)
        self.broker.reload()
        box.subscribe("x")
        self.assertEqual(["new/box", "x"], self.filters())

    def test_a_reload_names_the_sessions_and_groups_that_it_has_not_reached(self) -> None:
        self.start("", "listeners.tcp.m.bind=127.0.0.1:0", "listeners.tcp.m.mountpoint=m/")
        self.store_session("away", "old/a")
        self.store_session("mounted", "old/m", listener="m")
        self.store_session("healthy", "new/a", "other")
        self.client("online").subscribe("old/b")
        for name, topic_filter in (("stale", "old/#"), ("fine", "new/#")):
            self.broker.ask("groups", "create", name, topic_filter)
        self.broker.configuration.write_text(setting(MOVE))
        sessions, groups = self.broker.ask("reload")["warnings"]
        self.assertIn("not reached: 3, such as online (old/b), away (old/a), mounted (old/m)",
                      sessions)
        self.assertIn("not reached: 1, such as stale (old/#)", groups)
        self.assertIn("away (old/a)", self.broker.log())
        self.assertEqual([], self.broker.ask("reload")["warnings"])

    def test_a_reload_that_reaches_everybody_has_no_warning(self) -> None:
        self.start(setting(MOVE, DEEPER))
        self.store_session("away", "old/a", "a/t")
        self.client("online").subscribe("a/t")
        self.broker.configuration.write_text(setting(MOVE, DEEPER, LOSSY))
        self.assertEqual([], self.broker.ask("reload")["warnings"])

    @needs_old_data
    def test_sessions_of_cluster_version_11_keep_working(self) -> None:
        data = self.enterContext(tempfile.TemporaryDirectory())
        sent = ("own/t", "a/t", "cut/x/t", "pre/t")
        rules = self.acl_file(*sent)
        guarded = f"auth.acl.file={rules}"
        with Broker(setting(OWN, DEEPER, LOSSY), guarded, "cluster.max_version=11", data_dir=data,
                    program=PREVIOUS_PROGRAM) as self.broker:
            self.store_session("box", *sent)
            for topic in sent[1:]:
                self.send(topic)
        added = ("all", "pre/#", "^pre/(.+)$", "mine/${clientid}/$1")
        self.broker = self.enterContext(ConfiguredBroker(setting(OWN, DEEPER, LOSSY, added),
                                                         guarded, data_dir=data))
        box = self.client("box", **DURABLE)
        self.assertEqual(["a/v2/t", "rest/t", "pre/t"], [x for x, _ in box.take(3)])
        self.wait_for_filters("box/t", "a/v2/t", "rest/t", "mine/box/t")
        box.subscribe("cut/x/t", 1)  # Only this tells what was sent.
        rules.write_text(acl("a/t", "pre/t"))
        self.broker.reload()
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(box))
        self.wait_for_filters("a/v2/t", "mine/box/t")

    @long_tier
    def test_a_session_follows_a_rule_on_another_node(self) -> None:
        self.broker = cluster = self.enterContext(Cluster(
            "shards.count=4", "mqtt.exclusive_subscription=true", TOLERATE_STALLS,
            TOLERATE_SLOW_DISKS))
        cluster.wait_until_placed()
        a, b, c = cluster.nodes
        with Client(a.port).connect("box", **DURABLE) as box:
            box.subscribe("old/+", 1)
            box.subscribe("$exclusive/old/x/y", 1)
            leave(box)
        office = self.enterContext(Client(c.port)).connect("office")
        self.assertEqual(0, office.publish_acked("old/early"))
        b.end()
        b.start(setting(MOVE))
        b.wait_until_ready()
        cluster.wait_until_placed()
        box = self.enterContext(Client(b.port)).connect("box", **DURABLE)
        for topic in ("new/late", "new/x/y"):
            self.assertEqual(0, office.publish_acked(topic))
        self.assertEqual(["new/late", "new/x/y", "old/early"], sorted(x for x, _ in box.take(3)))
        self.broker = b
        self.wait_for_filters("$exclusive/new/x/y", "new/+")


class Acl(Case):
    def check_session_outlives_its_connection(self, **login: str) -> Any:
        box = self.client("box", **DURABLE, **login)
        box.subscribe("ann/old/t", 1)
        box.subscribe("new/t", code=NOT_AUTHORIZED)
        leave(box)
        backend = self.client("backend", **login)
        self.assertEqual(NOT_AUTHORIZED, backend.publish_acked("new/t"))
        self.assertEqual(0, backend.publish_acked("ann/old/t", b"kept"))
        box = self.client("box", **DURABLE, **login)
        self.assertEqual([("new/t", b"kept")], box.take(1))
        return box

    def test_the_acl_decides_about_the_old_topic_also_later(self) -> None:
        rules = self.acl_file("ann/old/t")
        self.broker = self.enterContext(ConfiguredBroker(
            setting(("all", "ann/old/#", "^ann/old/(.+)$", "new/$1")), f"auth.acl.file={rules}"))
        box = self.check_session_outlives_its_connection()
        rules.write_text(acl("ann/old/t", "more"))
        self.broker.reload()
        self.client("dying", will=Will("ann/old/t", "will")).socket.close()
        self.assertEqual([("new/t", b"will")], box.take(1))
        rules.write_text(acl("more"))
        self.broker.reload()
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(box))
        wait_until(lambda: not self.filters())

    def test_so_does_a_back_end_that_answers_late(self) -> None:
        service = self.enterContext(AccessService())
        self.broker = self.enterContext(Broker(
            setting(("all", "ann/old/#", "^ann/old/(.+)$", "new/$1")), "auth.acl.cache_entries=0",
            "auth.cache.authorization=false", http=True))
        api = self.enterContext(Api(self.broker, administrator(self.broker)))
        api.post("/authorization/sources", service.source(), 204)
        wait_until(lambda: self.client("probe", user="ann").publish_acked("x") == NOT_AUTHORIZED)
        box = self.check_session_outlives_its_connection(user="ann")
        box.subscribe("new/t", 1, code=NOT_AUTHORIZED)
        self.assertEqual(["new/t"], self.filters())
        service.denied_topics.add("ann/old/t")
        api.put("/authorization/sources/http", {**service.source(), "pool_size": 2}, 204)
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(box))
        wait_until(lambda: not self.filters())

    def test_a_change_of_the_acl_reaches_the_results_of_each_rule(self) -> None:
        rules = self.acl_file("cut/#", "rest/#")
        self.broker = self.enterContext(ConfiguredBroker(setting(LOSSY), f"auth.acl.file={rules}"))
        self.store_session("away", "cut/x/away")
        self.store_session("direct", "rest/direct")
        self.store_session("healthy", "cut/y/healthy")
        self.store_session("twice", "cut/y/twice", "cut/x/twice")
        online = self.client("online")
        online.subscribe("$share/g/cut/x/online")
        rules.write_text(acl("cut/y/#"))
        self.broker.reload()
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(online))
        for name in ("away", "direct"):
            self.assertEqual(NOT_AUTHORIZED, disconnect_reason(self.client(name, **DURABLE)))
        for name in ("healthy", "twice"):
            self.client(name, **DURABLE).flush()
        self.wait_for_filters("rest/healthy", "rest/twice")

    def test_a_back_end_is_asked_before_a_subscription_moves(self) -> None:
        service = self.enterContext(AccessService())
        self.broker = self.enterContext(ConfiguredBroker(
            "", "auth.acl.sees_rewritten_filter=true", "auth.acl.cache_entries=0", http=True))
        api = self.enterContext(Api(self.broker, administrator(self.broker)))
        api.post("/authorization/sources", service.source(), 204)
        wait_until(lambda: self.client("probe", user="ann").publish_acked("x") == NOT_AUTHORIZED)
        self.store_session("box", "ann/old/secret", "ann/old/t", user="ann")
        service.denied_topics.add("ann/new/secret")
        self.broker.reload(setting(("all", "ann/old/#", "^ann/old/(.+)$", "ann/new/$1")))
        self.client("box", **DURABLE, user="ann")
        self.assertNotIn("ann/new/secret", self.filters())
        self.wait_for_filters("ann/new/t", "ann/old/secret")

    def test_a_setting_shows_the_acl_the_new_filter(self) -> None:
        rules = self.acl_file("new/t", "old/secret", "old/later", "newer/t", "new/later")
        self.broker = self.enterContext(ConfiguredBroker(
            setting(MOVE), f"auth.acl.file={rules}", "auth.acl.sees_rewritten_filter=true"))
        self.store_session("box", "old/t", "old/later")
        box = self.client("box", **DURABLE)
        box.subscribe("old/secret", code=NOT_AUTHORIZED)
        self.assertEqual(NOT_AUTHORIZED, box.publish_acked("old/t"))
        leave(box)
        self.broker.reload(setting(NEWER))
        self.client("box", **DURABLE)
        self.wait_for_filters("new/later", "newer/t")


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""`troupe import mosquitto` reads dynamic-security.json, and decides as the real plugin does."""

import base64
import contextlib
import getpass
import glob
import hashlib
import json
import os
import random
import shutil
import socket
import subprocess
import unittest

from scripts.free_ports import free_port
from tests.cli.import_case import EXIT_CONFIGURATION, InFolder, Probe
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

PLUGIN = next(iter(glob.glob("/usr/lib/*/mosquitto_dynamic_security.so")), "")
SEND, RECEIVE, PATTERN, LITERAL = ("publishClientSend", "publishClientReceive", "subscribePattern",
                                   "subscribeLiteral")
TOPICS = ["a", "a/x", "a/y", "b/x", "b/y"]
FILTERS = [*TOPICS, "#", "a/#", "b/#", "+/x", "a/+"]


def client(name, *roles, **more):
    salt = b"twelve bytes"
    digest = hashlib.pbkdf2_hmac("sha512", b"secret", salt, 101)
    return {"username": name, "roles": [{"rolename": x} for x in roles], "iterations": 101,
            "salt": base64.b64encode(salt).decode(), "password": base64.b64encode(digest).decode(),
            **more}


def role(name, *acls, **more):
    return {"rolename": name, **more, "acls": [
        {"acltype": kind, "topic": topic, "allow": allow, "priority": priority}
        for kind, topic, allow, priority in acls]}


def document(clients, roles, groups=(), defaults=(RECEIVE,), **more):
    return {"clients": clients, "roles": roles, "groups": list(groups), **more,
            "defaultACLAccess": {x: x in defaults for x in (SEND, RECEIVE, "subscribe")}}


def covers(topic_filter, topic):
    wanted, levels = topic_filter.split("/"), topic.split("/")
    if wanted[-1] == "#":
        wanted = wanted[:-1]
        levels = levels[:len(wanted)]
    return len(wanted) == len(levels) and all(x in ("+", y) for x, y in zip(wanted, levels))


class Case(InFolder):
    def take(self, content, more="", port=1883, code=0):
        file = self.write("dynamic-security.json",
                          content if isinstance(content, str) else json.dumps(content))
        return self.bring("mosquitto", self.write("mosquitto.conf", (
            f"user {getpass.getuser()}\nlistener {port} 127.0.0.1\n"
            f"plugin {PLUGIN or 'mosquitto_dynamic_security.so'}\n"
            f"plugin_opt_config_file {file}\n{more}")), code=code, more=("--replace",))

    def rights(self, port, name, topics=TOPICS, filters=FILTERS, client_id=""):
        """What it may publish and subscribe to; None if it cannot log in."""
        with Probe(port) as probe:
            # The session of the previous user may still hold that user's client ID.
            if not probe.logs_in(client_id or f"of-{name}", name, name and "secret"):
                return None
            return ({x for x in topics if probe.may_publish(x)},
                    {x for x in filters if probe.may_subscribe(x)})


@unittest.skipUnless(PLUGIN and shutil.which("mosquitto"), "install mosquitto")
class BesideMosquitto(Case):
    @contextlib.contextmanager
    def both(self, content, more=""):
        port = free_port()
        self.take(content, more, port)

        def listens():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        with subprocess.Popen(["mosquitto", "-c", self.folder / "mosquitto.conf"],
                              stderr=subprocess.DEVNULL) as mosquitto:
            try:
                eventually(listens)
                with self.serving() as broker:
                    yield port, broker.port
            finally:
                mosquitto.terminate()

    def test_users_roles_groups_and_priorities_decide_alike(self):
        content = document(
            [client("ann", "own"), client("bob"), client("off", "own", disabled=True),
             client("none"), client("both", "own", "guard"), {"username": "nopass"}],
            [role("own", (SEND, "a/#", True, 0), (SEND, "a/y", False, 5),
                  (PATTERN, "a/#", True, 0)),
             role("guard", (SEND, "a/x", False, 0)),
             role("read", (LITERAL, "b/#", True, 0), (SEND, "#", True, 0)),
             role("quiet", (SEND, "b/x", False, 0))],
            [{"groupname": "a", "roles": [{"rolename": "read"}],
              "clients": [{"username": "bob", "priority": 1}, {"username": "ann"}]},
             {"groupname": "b", "roles": [{"rolename": "quiet"}],
              "clients": [{"username": "bob", "priority": 2}]}], anonymousGroup="a")
        with self.both(content, "allow_anonymous true\n") as (theirs, ours):
            for name in ("ann", "bob", "off", "none", "both", "nopass", None):
                self.assertEqual(self.rights(theirs, name), self.rights(ours, name), name)
            self.assertEqual(({"a", "a/x", "a/y", "b/y"}, {"b/#"}), self.rights(ours, "bob"))

    def received(self, port, name, topic_filter):
        """The topics of the retained messages that a subscription brings."""
        with Probe(port).connect("c", user=name, password="secret") as probe:
            probe.subscribe(topic_filter)
            probe.send(0xC0)
            topics = set()
            while (packet := probe.receive())[0] != 13:
                topics.add(packet[2][2:2 + packet[2][1]].decode())
            return topics

    @long_tier
    def test_random_roles_publish_alike_and_never_read_more(self):
        seed = int(os.environ.get("TROUPE_TEST_SEED", 1))
        dice = random.Random(seed)
        subscriptions = 0
        for defaults in ((), (RECEIVE,), (SEND, RECEIVE, "subscribe")):
            roles = [role(f"r{i}", *((kind, topic, dice.random() < 0.7, priority)
                                     for kind in (SEND, RECEIVE, PATTERN, LITERAL)
                                     for priority, topic in enumerate(dice.sample(FILTERS, 2))))
                     for i in range(10)]
            clients = [client(f"u{i}", *dice.sample([x["rolename"] for x in roles], 2))
                       for i in range(12)]
            content = document([*clients, client("root", "root")],
                               [*roles, role("root", (SEND, "#", True, 0))], defaults=defaults)
            with self.both(content) as (theirs, ours):
                with Probe(theirs).connect("root", user="root", password="secret") as root:
                    for topic in TOPICS:
                        root.publish_acked(topic, b"x", retain=True)
                for name in (x["username"] for x in clients):
                    there, here = self.rights(theirs, name), self.rights(ours, name)
                    self.assertEqual(there[0], here[0], (seed, name))
                    self.assertLessEqual(here[1], there[1], (seed, name))
                    for one in here[1]:
                        subscriptions += 1
                        self.assertEqual({x for x in TOPICS if covers(one, x)},
                                         self.received(theirs, name, one), (seed, name, one))
        self.assertGreater(subscriptions, 50)


class Conversion(Case):
    def test_a_subscription_needs_the_right_to_receive(self):
        self.take(document([client("ann", "r")], [role(
            "r", (PATTERN, "#", True, 0), (RECEIVE, "a/#", True, 0), (RECEIVE, "+/x", True, 0),
            (RECEIVE, "a/y", False, 1))], defaults=()))
        with self.serving() as broker:
            self.assertEqual({"a", "a/x", "b/x", "+/x"}, self.rights(broker.port, "ann")[1])

    def test_a_user_with_a_client_id_has_rights_only_with_it(self):
        self.take(document([client("ann", clientid="till")], [], defaults=(SEND,)))
        with self.serving() as broker:
            for client_id, topics in (("till", set(TOPICS)), ("other", set())):
                self.assertEqual(topics, self.rights(broker.port, "ann", client_id=client_id)[0])

    def test_a_file_of_version_2_1_has_placeholders_and_encoded_passwords(self):
        ann = client("ann", "own", "plain")
        ann["encoded_password"] = f"$7$101${ann.pop('salt')}${ann.pop('password')}"
        content = document([ann], [
            role("own", (SEND, "%u/%c", True, 0), (PATTERN, "%u/#", True, 0)),
            role("plain", (PATTERN, "b/#", True, 0), (LITERAL, "a", True, 0),
                 allowwildcardsubs=False)])
        for more, expected in (({"changeIndex": 1}, ({"ann/c"}, {"ann/#", "a"})),
                               ({}, (set(), {"a"}))):
            self.take({**content, **more})
            with self.serving() as broker:
                self.assertEqual(expected, self.rights(broker.port, "ann", ["ann/c", "ann/d"],
                                                       ["ann/#", "b/#", "a"], client_id="c"))

    def test_the_file_can_be_imported_alone(self):
        file = self.write("security.json", json.dumps(document([client("ann")], [])))
        self.assertIn("1 user", self.bring("mosquitto", file))

    def test_what_cannot_be_combined_closes_the_listeners(self):
        content = document([client("ann")], [])
        for more in ("plugin other.so", "mount_point a/", "acl_file acl", "password_file users"):
            self.take(content, more)
            self.assertEqual({}, self.open_listeners(), more)

    def test_a_damaged_file_is_refused(self):
        self.assertRegex(self.take('{"clients": [', code=EXIT_CONFIGURATION),
                         r"dynamic-security\.json: this is no JSON object")


if __name__ == "__main__":
    unittest.main()

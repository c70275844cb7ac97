#!/usr/bin/env python3
"""`troupe ctl move check` and `move retained`, against a second Troupe or TROUPE_TEST_EMQX."""

import json
import pathlib
import struct
import tempfile
import unittest
import uuid

from tests.support.api import Api, administrator
from tests.support.broker import SIXTEEN_SHARDS, Broker
from tests.support.broker_pair import EMQX, OtherBroker, linked_broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.emqx_stand_ins import EmqxApi
from tests.support.packets import (PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, acknowledgement,
                                   publish_packet, read_publish, string)
from tests.support.targets.threaded_server import web_server
from tests.support.tenants import ANY_CLAIMS
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

ACL = """
no_match = "deny"

[[rule]]
permission = "allow"
action = "subscribe"
topics = ["cmd/${clientid}", "old/#"]

[[rule]]
permission = "allow"
action = "publish"
topics = ["readings/${clientid}"]
"""


class WithOtherBroker(unittest.TestCase):
    def setUp(self):
        self.other = self.enterContext(OtherBroker())
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def link(self, *settings, topics=("cmd/#",)):
        self.broker = self.enterContext(linked_broker(self.other, *settings, topics=topics))

    def client(self, broker, name, **more):
        return self.enterContext(Client(broker.port)).connect(name, **more)

    def move(self, *words, code=0):
        done = self.broker.ctl("--json", "move", *words)
        self.assertEqual(code, done.returncode, done)
        return json.loads(done.stdout)

    def audited(self, command):
        return [x for x in self.broker.ask("audit", "list") if x["path"] == command]


class Check(WithOtherBroker):
    def device(self, name, *filters, user=None):
        made = self.client(self.other, name, user=user or name, clean=False, expiry=600)
        for x in filters:
            made.subscribe(x, 1)
        return made

    def link_with_users(self, *names):
        (self.folder / "acl.toml").write_text(ACL)
        self.link(f"auth.acl.file={self.folder}/acl.toml")
        self.api = self.enterContext(Api(self.broker, administrator(self.broker)))
        for name in names:
            self.api.post("/authentication/password_based:built_in_database/users",
                          {"user_id": name, "password": "secret", "is_superuser": name == "root"},
                          201)

    def findings(self, *words, code):
        return {(x["kind"], x["name"], x["detail"])
                for x in self.move("check", *words, code=code)["data"]}

    def test_it_lists_what_would_fail_here_and_changes_nothing(self):
        self.link_with_users("good", "curious", "twice", "root")
        good = self.device("good", "cmd/good")
        self.device("stolen", "cmd/good", user="nobody\u4eec")
        self.device("curious", "$share/g/cmd/good", "old/news").socket.close()
        self.device("twice")
        self.device("root", "cmd/#")
        self.client(self.broker, "twice", user="twice", password="secret")
        for name, source in (("commands", "+/good"), ("readings", "readings/#")):
            self.api.post("/rules", {"id": name, "sql": f'SELECT * FROM "{source}"'}, 201)
        expected = {("user_missing", "stolen", "nobody\u4eec"),
                    ("subscription_refused", "curious", "cmd/good"),
                    ("not_linked", "curious", "old/news"),
                    ("on_both_sides", "twice", ""),
                    ("rule_here", "commands", "+/good")}
        self.assertEqual(expected, self.findings(code=1))
        self.assertTrue(self.audited("move check"))
        self.assertEqual(expected, self.findings("--page-size", "2", code=1))
        self.assertEqual({"rule_here"}, {x[0] for x in self.findings("--like", "good", code=0)})
        text = self.broker.ctl("move", "check").stdout
        self.assertIn("Error: Clients that cannot log in here: 1\n  stolen  nobody\u4eec\n", text)
        self.assertIn("Checked 5 clients and 5 subscriptions", text)
        good.ping()
        self.assertEqual(["twice"], [x["clientid"] for x in self.broker.ask("clients", "list")])

    def test_it_decides_about_a_subscription_as_a_resumed_session_does(self):
        emqx = EmqxApi(self.other)
        (self.folder / "acl.toml").write_text(ACL)
        self.broker = self.enterContext(Broker(
            *self.other.link_settings(
                ["site/#", "v2/#"],
                api=f"http://127.0.0.1:{self.enterContext(web_server(emqx.answer)).port}"),
            f"auth.acl.file={self.folder}/acl.toml",
            "listeners.tcp.site.bind=127.0.0.1:0", "listeners.tcp.site.mountpoint=site/",
            'auto_subscribe.topics=[{topic="v2/auto/${clientid}"}]',
            'rewrite.rules=[{action="subscribe",source_topic="old/#",re="^old/(.+)$",'
            'dest_topic="v2/new/$1"}]'))
        emqx.mountpoints["mounted"] = "site/"
        self.device("mounted", "site/cmd/mounted", "site/v2/auto/mounted", "site/cmd/other")
        self.device("plain", "v2/new/prices", "v2/auto/plain", "v2/auto/other")
        self.assertEqual({("subscription_refused", "mounted", "site/cmd/other"),
                          ("subscription_refused", "plain", "v2/auto/other")},
                         self.findings(code=1))

    def test_it_counts_all_findings_and_shows_the_first_ones(self):
        self.link_with_users("somebody")
        for n in range(7):
            self.device(f"atm-{n}")
        found = self.move("check", "--limit", "2", "--page-size", "3", code=1)
        self.assertEqual((7, {"user_missing": 7}, 2),
                         (found["clients"], found["counts"], len(found["data"])))

    def test_a_login_that_only_a_back_end_can_decide_is_not_called_missing(self):
        self.link_with_users("somebody")
        self.api.post("/authentication",
                      {"mechanism": "jwt", "algorithm": "hmac-based", "secret": "0123" * 8,
                       **ANY_CLAIMS})
        self.device("atm", "cmd/atm")
        found = self.move("check")
        self.assertEqual(({}, 1), (found["counts"], found["unchecked"]["logins"]))

    @unittest.skipUnless(EMQX, "only EMQX has an ACL cache, a limited queue and such rules")
    def test_it_reads_what_only_emqx_shows(self):
        self.other.link_port = self.other.port
        self.link_with_users("atm")
        atm = self.device("atm")
        for topic in ("readings/atm", "alarms/atm"):
            atm.publish_acked(topic)
        with self.other.api() as api:
            rule = api.post("/rules", {"rawsql": 'SELECT * FROM "cmd/+"',
                                       "actions": [{"name": "do_nothing", "params": {}}]})
            try:
                found = self.findings(code=1)
            finally:
                api.delete("/rules/" + rule["data"]["id"], 200)
        self.assertEqual({("publish_refused", "alarms/atm"), ("rule_there", "cmd/+"),
                          ("link_limited", "max_mqueue_len is 1000")},
                         {(kind, detail) for kind, _, detail in found})

    def test_it_fails_without_a_link_or_without_an_answer(self):
        (self.folder / "topics").write_text("a\n")
        with OtherBroker(is_troupe=True) as gone:
            settings = gone.link_settings()
        for given, text in (([], "set move.server"), (settings, "127.0.0.1")):
            with Broker(*given) as broker:
                for words in (["check"], ["retained", self.folder / "topics"]):
                    done = broker.ctl("move", *words)
                    self.assertNotEqual(0, done.returncode)
                    self.assertIn(text, done.stderr)
                    self.assertEqual("", done.stdout)


class Retained(WithOtherBroker):
    def setUp(self):
        super().setUp()
        self.prefix = f"cmd/{uuid.uuid4().hex}/"  # An EMQX keeps the messages of earlier runs.
        self.sender = self.client(self.other, "sender")

    def retain(self, *names):
        for name in names:
            self.sender.publish_acked(self.prefix + name, b"old", retain=True)
        return [self.prefix + x for x in names]

    def copy(self, content, *options, code=0):
        file = self.folder / "topics.txt"
        file.write_bytes(content if isinstance(content, bytes) else "\n".join(content).encode())
        return self.move("retained", file, *options, code=code)

    def retained_here(self, topic):
        with Client(self.broker.port).connect("") as reader:
            reader.subscribe(topic, 2)
            kind, first, body = reader.receive()
            self.assertEqual(PUBLISH, kind)
            return read_publish(5, first, body)

    def test_a_copy_keeps_its_qos_and_properties(self):
        properties = (b"\x03" + string("text/plain") + b"\x08" + string("reply")
                      + b"\x09" + string(b"\0\1") + b"\x26" + string("k") + string("v"))
        for qos in (0, 1, 2):
            self.sender.send_data(publish_packet(
                5, f"{self.prefix}{qos}", b"\xff\0", qos, retain=True,
                properties=struct.pack(">BI", 2, 600) + properties))
            if qos:
                self.sender.expect(PUBACK if qos == 1 else PUBREC)
        self.sender.send_data(acknowledgement(PUBREL, 1))
        self.sender.expect(PUBCOMP)
        self.link()
        self.assertEqual({"copied": 3}, self.copy([self.prefix + x for x in "012"])["counts"])
        for qos in (0, 1, 2):
            got = self.retained_here(f"{self.prefix}{qos}")
            self.assertEqual((b"\xff\0", qos, True), (got.payload, got.qos, got.retain))
            for part in (string("text/plain"), string("reply"), string(b"\0\1"), string("v")):
                self.assertIn(part, got.properties)
            shown = self.broker.ask("retained", "show", f"{self.prefix}{qos}")
            self.assertTrue(0 < shown["expires_in"] <= 600, shown)
        self.assertEqual(3, self.audited("move retained")[0]["after"]["copied"])

    def test_a_copy_replaces_no_value_and_reaches_no_subscriber(self):
        old, = self.retain("old")
        unlinked, newer = (self.prefix.replace("cmd", "state") + x for x in ("unlinked", "newer"))
        for topic in (unlinked, newer):
            self.sender.publish_acked(topic, b"old", retain=True)
        self.link()
        writer = self.client(self.broker, "writer")
        writer.publish_acked(newer, b"new", retain=True)
        watchers = [self.client(x, "watcher", clean=False, expiry=60)
                    for x in (self.broker, self.other)]
        for x in watchers:
            x.subscribe(f"+/{self.prefix[4:]}#", 0x21)  # without retained messages
        topics = [old, unlinked, newer, self.prefix + "absent", "$SYS/brokers"]
        self.assertEqual({"copied": 1, "not_linked": 1, "kept": 1, "absent": 1},
                         self.copy(topics)["counts"])
        self.assertEqual({"copied": 1, "not_linked": 1, "kept": 1, "absent": 1},
                         self.copy(topics)["counts"])
        self.assertEqual([b"old", b"new"], [self.retained_here(x).payload for x in (old, newer)])
        writer.publish_acked(self.prefix + "marker")
        for x in watchers:
            self.assertEqual([(self.prefix + "marker", b"")], x.take(1))

    def test_a_later_copy_replaces_or_deletes_an_earlier_one_but_no_value_of_our_own(self):
        topics = [self.prefix.replace("cmd", "door") + x for x in "abcde"]
        opens, goes, goes_unlisted, ours, ours_too = topics
        for topic in topics:
            self.sender.publish_acked(topic, b"closed", retain=True)
        self.link(SIXTEEN_SHARDS)
        self.copy(topics)
        writer = self.client(self.broker, "writer")
        for topic in (ours, ours_too):  # Even an equal value is newer.
            writer.publish_acked(topic, b"closed", retain=True)
        for topic in topics:
            self.sender.publish_acked(topic, b"open" if topic in (opens, ours) else b"", True)
        self.assertEqual({"not_linked": 1, "deleted": 2, "kept": 1, "absent": 1},
                         self.copy([x for x in topics if x != goes_unlisted])["counts"])
        self.assertEqual(sorted([opens, ours, ours_too]),
                         sorted(x["topic"] for x in self.broker.ask("retained", "list", "door/#")))
        self.assertEqual([b"open", b"closed", b"closed"],
                         [self.retained_here(x).payload for x in (opens, ours, ours_too)])

    def test_lists_come_as_people_save_them(self):
        names = self.retain("a,b", "\u4e0a\u6d77\u5206\u884c;\u4e00\u53f7", "c d")
        self.link()
        lines = "\r\n".join(names)
        table = "".join(f'7;"{x}"\r\n' for x in names)
        for content in (f"\ufeff{lines}\r\n\r\n".encode(), lines.encode("utf-16"),
                        "".join(f' "{x}" \r' for x in names).encode(),
                        f"sep=;\r\nsize; Topic \r\n{table};\r\n{table}".encode()):
            found = self.copy(content)
            self.assertEqual((3, []), (found["topics"], found["data"]), content)
        found = self.copy(lines.encode("gb18030"), "--encoding", "gb18030")
        self.assertEqual((3, []), (found["topics"], found["data"]))

    def test_a_wrong_list_is_refused_before_anything_is_copied(self):
        good, = self.retain("good")
        self.link()
        for text, why in ((f"{good}\n\ncmd/#\n", "line 3"), ("\n$SYS/brokers\n", "no topic"),
                          (f"size,topic\n1,{good}\n2\n", "line 3")):
            (self.folder / "list").write_text(text)
            done = self.broker.ctl("move", "retained", self.folder / "list")
            self.assertEqual(2, done.returncode, done)
            self.assertIn(why, done.stderr)
        self.assertEqual([], self.broker.ask("retained", "list", "cmd/#"))
        self.assertEqual({"absent": 1}, self.copy([good + "x"], code=1)["counts"])

    def test_messages_beyond_the_limit_are_reported(self):
        topics = self.retain("a", "b", "c")
        self.link("retainer.max_retained_messages=2")
        self.assertEqual({"copied": 2, "refused": 1}, self.copy(topics, code=1)["counts"])

    def test_more_topics_than_emqx_queues_are_copied_and_survive_a_crash(self):
        for n in range(1_200):
            self.sender.send_data(publish_packet(5, f"{self.prefix}{n}", b"old", 1, n + 1, True))
            if n % 20 == 19:
                for _ in range(20):
                    self.sender.expect(PUBACK)
        self.other.link_port = self.other.port
        self.link(SIXTEEN_SHARDS)
        found = self.copy([f"{self.prefix}{n}" for n in range(1_200)])
        self.assertEqual({"copied": 1_200}, found["counts"])
        self.broker.process.kill()
        self.broker.process.wait()
        with Broker(data_dir=self.broker.data_dir) as again:
            self.assertEqual(1_200, len(again.ask("retained", "list", "cmd/#", "--limit", "2000")))

    @long_tier
    def test_any_node_of_a_cluster_copies_and_checks(self):
        topics = self.retain(*"abcdef")
        with Cluster(*self.other.link_settings(), TOLERATE_SLOW_DISKS, TOLERATE_STALLS,
                     edges=1) as cluster:
            self.client(cluster.nodes[0], "sender")
            for n, self.broker in enumerate(cluster.nodes):
                counts = self.copy(topics[:n + 2])["counts"]
                self.assertEqual({"copied": n + 2}, counts)
                eventually(lambda: self.move("check")["counts"] == {"on_both_sides": 1})
            self.assertEqual(0, cluster.nodes[0].ctl("cluster", "verify").returncode)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Client attributes, and the API's report on why a client was accepted or refused."""

import json
import signal
import unittest

from tests.server.access_case import Access
from tests.support.api import Api, administrator
from tests.support.broker import Broker, troupe
from tests.support.packets import Will
from tests.support.waiting import wait_until

NOT_AUTHORIZED, BAD_LOGIN, BAD_IDENTIFIER = 0x87, 0x86, 0x85
INIT = """
[mqtt]
client_attrs_init = [
  { expression = "nth(2, tokens(clientid, '.'))", set_as_attr = "branch" },
  { expression = "concat(client_attrs.branch, '-', username)", set_as_attr = "desk" },
]
"""
ALLOW_ALL = 'no_match = "allow"\n'


class Case(Access):
    def api(self):
        return self.enterContext(Api(self.broker, administrator(self.broker)))

    def crash(self, configuration=None):
        self.broker.end(signal.SIGKILL)
        file = self.broker.directory / "troupe.toml"
        file.write_text(configuration or self.text)
        self.broker = Broker(directory=self.broker.directory, http=True,
                             words=("--config", str(file)))
        self.addCleanup(self.broker.close)


class Attributes(Case):
    def test_attributes_reach_acl_rules_and_the_api(self):
        self.rules.write_text(
            '[[rule]]\npermission = "allow"\ntopics = ["b/${client_attrs.branch}/#"]\n')
        self.start(INIT)
        api = self.api()
        api.post("/authorization/sources/built_in_database/rules/all", {"rules": [
            {"topic": "d/${client_attrs.desk}", "permission": "allow", "action": "all"}]}, 204)
        client = self.client("atm.bj")
        self.assertEqual({"branch": "bj", "desk": "bj-alice"},
                         api.get("/clients/atm.bj")["client_attrs"])
        self.assertLess(client.publish_acked("b/bj/x"), 0x80)
        wait_until(lambda: client.publish_acked("d/bj-alice") < 0x80, "the API's rule")
        self.assertEqual(NOT_AUTHORIZED, client.publish_acked("b/sh/x"))
        # A missing attribute, or one with a wildcard, allows nothing.
        for name in "plain", "atm.+":
            other = self.client(name)
            other.subscribe("b/+/x", code=NOT_AUTHORIZED)
            other.subscribe("b//x", code=NOT_AUTHORIZED)
        self.assertNotIn("branch", api.get("/clients/plain")["client_attrs"])

    def test_a_will_that_an_attribute_allows_is_published_until_the_acl_changes(self):
        rule = '[[rule]]\npermission = "allow"\naction = "{}"\ntopics = ["{}"]\n'
        reading = rule.format("subscribe", "w/#") + rule.format("publish", "w/marker")
        self.rules.write_text(reading + rule.format("publish", "w/${client_attrs.branch}"))
        self.start(INIT)
        reader = self.client("reader")
        reader.subscribe("w/#")
        first, second = (self.client(f"atm.{x}", will=f"w/{x}") for x in ("bj", "sh"))
        first.socket.close()
        self.assertEqual("w/bj", reader.take(1)[0][0])
        self.rules.write_text(reading)
        self.broker.reload()
        second.socket.close()
        wait_until(lambda: "will.denied" in self.broker.log(), "the denial of the Will")
        reader.publish("w/marker")
        self.assertEqual("w/marker", reader.take(1)[0][0])

    def test_attributes_reach_the_mountpoint(self):
        self.rules.write_text(ALLOW_ALL)
        self.start(INIT, "listeners.tcp.default.mountpoint=${client_attrs.branch}/")
        self.client("atm.bj")
        self.assertEqual("bj/", self.api().get("/clients/atm.bj")["mountpoint"])
        self.client("plain", code=BAD_IDENTIFIER)

    def test_attributes_reach_rules_for_messages_and_events(self):
        self.rules.write_text(ALLOW_ALL)
        self.start(INIT)
        reader = self.client("reader", clean=False, expiry=3600)
        reader.subscribe("out", 1)
        self.api().post("/rules", {
            "id": "r",
            "sql": 'SELECT event, client_attrs FROM "t", "$events/client_connected" '
                   "WHERE client_attrs.branch = 'bj'",
            "actions": [{"function": "republish",
                         "args": {"topic": "out", "qos": 1, "payload": ""}}]}, 201)
        self.client("atm.bj").publish_acked("t", b"x")
        outputs = [json.loads(payload) for _, payload in reader.take(2)]
        attributes = {"branch": "bj", "desk": "bj-alice"}
        self.assertEqual({"client.connected": attributes, "message.publish": attributes},
                         {x["event"]: x["client_attrs"] for x in outputs})

    def test_stored_messages_keep_their_attributes_after_a_crash(self):
        self.rules.write_text(ALLOW_ALL)
        self.start(INIT)
        self.client("reader", clean=False, expiry=3600).subscribe("out", 1)
        self.api().post("/rules", {
            "id": "r", "sql": 'SELECT topic, client_attrs FROM "stored/+"',
            "actions": [{"function": "republish",
                         "args": {"topic": "out", "qos": 1, "payload": ""}}]}, 201)
        atm = self.client("atm.bj", will=Will("stored/will", "", qos=1), expiry=3600)
        self.assertLess(atm.publish_acked("$delayed/2/stored/delayed"), 0x80)
        self.crash()
        reader = self.client("reader", clean=False, expiry=3600)
        missing = {"stored/will", "stored/delayed"}
        while missing:
            output = json.loads(reader.take(1)[0][1])
            self.assertEqual({"branch": "bj", "desk": "bj-alice"}, output["client_attrs"])
            missing.discard(output["topic"])

    def test_a_session_that_returns_after_a_crash_has_the_attributes_of_its_new_login(self):
        self.rules.write_text('[[rule]]\npermission = "allow"\n'
                              'topics = ["b/${client_attrs.branch}/#"]\n')
        self.start(INIT)
        with self.client("atm.bj", clean=False, expiry=3600) as atm:
            atm.subscribe("b/bj/#", 1)
        self.assertEqual(0, self.client("teller.bj").publish_acked("b/bj/x", b"kept"))
        self.crash()
        with self.client("atm.bj", clean=False, expiry=3600) as atm:
            self.assertEqual([("b/bj/x", b"kept")], atm.take(1))
            self.assertEqual("bj", self.api().get("/clients/atm.bj")["client_attrs"]["branch"])
        self.crash(self.text.replace("nth(2,", "nth(1,"))
        self.ended(self.client("atm.bj", clean=False, expiry=3600), NOT_AUTHORIZED)

    def test_invalid_entries_are_refused_with_their_number(self):
        file = self.directory / "troupe.toml"
        for entry, text in (
                ('expression = "clientid"', "needs exactly the keys"),
                ('expression = "clientid", set_as_attr = "a b"', "letters, digits"),
                ('expression = "clientid", set_as_attr = "tns"', "choose their tenant"),
                ("""expression = "jq('.', clientid)", set_as_attr = "a\"""", "calls jq"),
                ('expression = "nothing(1)", set_as_attr = "a"', "is invalid")):
            file.write_text(f"[mqtt]\nclient_attrs_init = [{{ {entry} }}]\n")
            answer = troupe("config", "check", "--config", file)
            self.assertNotEqual(0, answer.returncode, entry)
            self.assertIn("mqtt.client_attrs_init, entry 1", answer.stdout + answer.stderr)
            self.assertIn(text, answer.stdout + answer.stderr)


class Reasons(Case):
    def test_the_api_says_which_link_accepted_or_refused_a_client(self):
        self.start()
        api = self.api()
        self.assertEqual([], api.get("/clients/atm/refusals")["data"])
        for _ in range(2):
            self.client("atm", password="wrong", code=BAD_LOGIN)
        refusal, = api.get("/clients/atm/refusals")["data"]
        self.assertEqual(("file", "wrong password", "alice", 2), tuple(
            refusal[key] for key in ("authenticator", "reason", "username", "count")))
        self.client("atm")
        row = api.get("/clients/atm")
        self.assertEqual(("file", "password", None), tuple(
            row[key] for key in ("authenticator", "authentication_reason", "auth_expire_at")))

    def test_a_token_in_the_user_name_is_not_shown(self):
        self.start()
        self.client("atm", user="eyJhbGciOiJIUzI1NiJ9.e30.c2lnbmF0dXJl", code=BAD_LOGIN)
        refusal, = self.api().get("/clients/atm/refusals")["data"]
        self.assertEqual("******", refusal["username"])
        self.assertNotIn("c2lnbmF0dXJl", self.broker.log())


if __name__ == "__main__":
    unittest.main()

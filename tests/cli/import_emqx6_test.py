#!/usr/bin/env python3
"""`troupe import emqx` reads the exports of EMQX 5.9 to 6.3, and of a running broker."""

import hashlib
import pathlib
import unittest

from tests.cli.emqx5_export import archive, backup, item
from tests.cli.import_case import InFolder, Probe
from tests.support.api import Api, administrator

#: Written by Mnesia and erl_tar, with the script beside it.
REAL = pathlib.Path(__file__).with_name("emqx6_export.tar.gz")
USERS, BUILT_IN = "emqx_authn_mnesia", "{type = built_in_database}"
FILE = '{type = file, rules = "{allow, all, all, [\\"file\\"]}."}'
PREFIX = """mqtt.client_attrs_init = [
    {expression = "nth(2, tokens(username, '@'))", set_as_attr = tns}]\n"""
MOUNT = 'listeners.tcp.default {bind = "127.0.0.1:1883", mountpoint = "${client_attrs.tns}/"}\n'


def user(*key, password=b"secret"):
    return key, hashlib.sha256(b"S" + password).hexdigest().encode(), b"S", "false"


def users(*names):
    return backup(USERS, [user("mqtt:global", x) for x in names])


class Case(InFolder):
    def take(self, more="", sources=BUILT_IN, **tables):
        settings = ("authentication = [{mechanism = password_based, backend = built_in_database}]\n"
                    f"authorization {{no_match = deny, sources = [{sources}]}}\n{more}")
        return self.bring("emqx", self.write("export.tar.gz", archive(settings, **tables)),
                          more=("--replace",))

    def tenants(self):
        """Of the users, by their names."""
        return {x.split(":")[0]: x.partition("namespace=")[2].split(":")[0]
                for x in self.imported_users()}

    def allowed(self, broker, name, topics, client_id="c", password="secret", source=""):
        with Probe(broker.port, source=source) as probe:
            self.assertTrue(probe.logs_in(client_id, name, password), name)
            return " ".join(x for x in topics.split() if probe.may_publish(x))


class RealBackup(Case):
    def test_users_are_as_they_were_when_the_backup_began(self):
        said = self.bring("emqx", REAL)
        self.assertRegex(said, "atm@north is left out: the namespace north has a user of the same")
        self.assertRegex(said, "stray@north is left out: EMQX admits only the own users")
        self.assertRegex(said, "atm@a b is left out: .*a tenant's name")
        self.assertIn("own settings of the namespace north", said)
        self.assertIn('"^bot-"', (self.made / "imported-bans.jsonl").read_text())
        self.assertEqual({"office": "@head-office", "atm@south": "south", "atm@north": "north",
                          "till@north": "north"}, self.tenants())
        with self.serving() as broker:
            for name, password, gets_in in (("office", "global", True), ("office", "later", False),
                                            ("late", "later", False)):
                with Probe(broker.port) as probe:
                    self.assertEqual(gets_in, probe.logs_in("c", name, password), name)

    def test_namespaces_keep_their_topics_limits_and_rules(self):
        self.bring("emqx", REAL)
        with self.serving(http=True) as broker, Api(broker, administrator(broker)) as api:
            north = api.get("/mt/ns/north/config")
            self.assertEqual(7, north["session"]["max_sessions"])
            self.assertEqual({"messages": "1000/1000ms", "bytes": "1048576B/1000ms"},
                             {k: v["rate"] for k, v in north["limiter"]["tenant"].items()})
            for name in ("east", "south"):
                self.assertEqual(50, api.get(f"/mt/ns/{name}/config")["session"]["max_sessions"])
            office = self.enterContext(Probe(broker.port))
            office.connect("office", user="office", password="global").subscribe("+/atm/#")
            topics = "atm/cash atm/door kiosk news"
            for name, client_id, password, expected in (
                    ("atm@north", "a", "own", "atm/cash atm/door"),
                    ("till@north", "b", "own", "atm/door"),
                    ("till@north", "kiosk", "own", "atm/door kiosk")):
                self.assertEqual(expected, self.allowed(broker, name, topics, client_id, password))
            self.assertEqual("north/atm/cash", office.take(1)[0][0])
        # In the first broker, the session of north's kiosk could still hold the client ID.
        with self.serving() as broker:
            self.assertEqual("news", self.allowed(broker, "atm@south", topics, "kiosk", "global"))


class Conditions(Case):
    RULES = backup("emqx_acl", [
        (0, [("deny", "all", "all", b"door"), ("allow", "all", "all", b"news")]),
        ((1, b"atm"), [("allow", ("ipaddr", list(b"127.0.0.2/32")), "all", b"door"),
                       ("deny", ("and", [("ipaddr", list(b"127.0.0.2")),
                                         ("clientid", ("re", b"^x"))]),
                        "all", b"cash"),
                       ("allow", "all", "all", b"cash")]),
        ((1, b"till"), [("allow", "all", "all", b"door")]),
        ((2, b"kiosk"), [("deny", "all", b"door")])])

    def test_a_condition_holds_and_the_rules_keep_their_order(self):
        for sources in (BUILT_IN, f"{BUILT_IN}, {FILE}", f"{FILE}, {BUILT_IN}"):
            said = self.take(sources=sources, emqx_acl=self.RULES,
                             emqx_authn_mnesia=users(b"atm", b"till"))
            self.assertIn("are in acl.toml", said)
            self.assertIn('"username":"till"', (self.made / "imported-users").read_text())
            with self.subTest(sources), self.serving() as broker:
                for name, client_id, source, expected in (
                        ("atm", "c", "127.0.0.1", "cash news"),
                        ("atm", "x", "127.0.0.1", "cash news"),
                        ("atm", "c", "127.0.0.2", "door cash news"),
                        ("atm", "x", "127.0.0.2", "door news"),
                        ("atm", "kiosk", "127.0.0.2", "cash news"),
                        ("till", "t", "127.0.0.1", "door news")):
                    self.assertEqual(
                        expected + " file" * (FILE in sources),
                        self.allowed(broker, name, "door cash news file", client_id, source=source))

    def test_rules_without_a_condition_stay_in_the_database(self):
        self.take(emqx_acl=backup("emqx_acl", [((1, b"atm"), [("allow", "all", "all", b"a")])]))
        self.assertNotIn("rule", self.rules())
        self.assertIn('"topic":"a"', (self.made / "imported-users").read_text())

    def test_the_export_names_the_security_profile(self):
        source = '{type = file, rules = "{allow, {security_profile, legacy}}."}'
        for profile, has_rule in ((b"legacy", True), (b"hardened", False)):
            self.take(sources=source, meta=b"security_profile = " + profile)
            self.assertEqual(has_rule, "rule" in self.rules())


class Namespaces(Case):
    OWN = backup(USERS + "_ns", [(*user(b"north", "mqtt:global", b"till"), [])],
                 "user_id password_hash salt is_superuser extra")

    def test_a_mountpoint_with_the_namespace_becomes_the_tenant(self):
        said = self.take(PREFIX + MOUNT, emqx_authn_mnesia=users(b"atm@north", b"office"))
        self.assertEqual({"atm@north": "north", "office": ""}, self.tenants())
        self.assertFalse(self.settings()["listeners"]["tcp"]["default"]["mountpoint"])
        self.assertIn("1 global users have no tenant", said)
        with self.serving() as broker:
            for name, gets_in in (("atm@north", True), ("office", False)):
                with Probe(broker.port) as probe:
                    self.assertEqual(gets_in, probe.logs_in(name, name, "secret"))

    def test_namespaces_that_share_their_topics_become_no_tenants(self):
        said = self.take(PREFIX, emqx_authn_mnesia=users(b"atm@south"),
                         emqx_authn_mnesia_ns=self.OWN)
        self.assertIn("do not become tenants", said)
        self.assertEqual({"atm@south": "", "till": ""}, self.tenants())
        self.assertIn("tcp:default", self.open_listeners())

    def test_a_namespace_that_emqx_does_not_admit_has_no_users(self):
        for setting in ("allow_only_managed_namespaces = true", "deny_namespaces = [south]"):
            self.take(PREFIX + MOUNT + "multi_tenancy." + setting,
                      emqx_authn_mnesia=users(b"atm@north", b"atm@south"),
                      emqx_mt_config=backup("emqx_mt_config", [(b"north", [], [])],
                                            "key configs extra"))
            self.assertEqual({"atm@north": "north"}, self.tenants())

    def test_clients_whose_namespace_is_unknown_stay_out(self):
        by_client = PREFIX.replace("username", "clientid")
        for more in (by_client + MOUNT, "multi_tenancy.post_auth_tns_expression = username"):
            self.take(more, emqx_authn_mnesia=users(b"atm@north"))
            self.assertEqual({}, self.open_listeners(), more)
        self.assertIn("till is left out: its namespace north",
                      self.take(emqx_authn_mnesia_ns=self.OWN))


class AppendedRecords(Case):
    def test_the_last_record_of_a_key_counts(self):
        later = user("mqtt:global", b"b", password=b"later")
        deletion = item((USERS, ("mqtt:global", b"a")))
        table = users(b"a", b"b", b"c") + deletion + item((USERS, *later))
        self.assertNotIn("same name", self.take(emqx_authn_mnesia=table))
        self.assertEqual({"b", "c"}, set(self.tenants()))
        with self.serving() as broker:
            self.allowed(broker, "b", "", password="later")


if __name__ == "__main__":
    unittest.main()

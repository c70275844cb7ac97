"""Dashboard users who log in through a real OpenLDAP server."""

import json
import socket
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from tests.auth.databases.relay import Relay
from tests.support.api import Api, log_in
from tests.support.broker import ConfiguredBroker, troupe
from tests.support.operators import (PASSWORD, current_step, group_dn, ldap_section, login,
                                     person_dn, staff_directory, totp_code)
from tests.support.targets.slapd import Slapd, ldif
from tests.support.waiting import PATIENCE


class Directory(unittest.TestCase):
    directory: Slapd

    @classmethod
    def setUpClass(cls) -> None:
        cls.directory = cls.enterClassContext(staff_directory())

    def setUp(self) -> None:
        section = ldap_section(self.directory.port)
        self.broker = self.enterContext(ConfiguredBroker(section, http=True))
        self.root = self.enterContext(log_in(self.broker))

    def login(self, name: str, status: int = 200, **how: Any) -> Any:
        return login(self.broker, name, status, path="/sso/login/ldap", **how)

    def session(self, name: str) -> Any:
        return self.enterContext(Api(self.broker, token=self.login(name)["token"]))

    def change_member(self, change: str, group: str, name: str) -> None:
        self.directory.add(f"dn: {group_dn(group)}\nchangetype: modify\n{change}: member\n"
                           f"member: {person_dn(name)}\n")

    def test_the_first_matching_group_gives_the_role(self) -> None:
        self.assertIn("north", self.login("nina", 403)["message"])
        self.root.post("/mt/ns/north", status=204)
        by_search = {"group_filter": "(member=${dn})", "group_base_dn": Slapd.SUFFIX}
        with_tls = {"ssl.enable": True, "ssl.cacertfile": str(self.directory.tls.ca)}
        for section in (ldap_section(self.directory.port),
                        ldap_section(self.directory.port, **by_search),
                        ldap_section(self.directory.tls_port, **with_tls)):
            self.broker.reload(section)
            self.assertEqual(["administrator", "viewer", "ns:north::administrator"],
                             [self.login(x)["role"] for x in ("ann", "bob", "nina")])
            self.login("dora", 403)
        self.session("nina").get("/nodes", 403)
        self.broker.reload(ldap_section(self.directory.port, roles=["viewer=*"]))
        self.assertEqual("viewer", self.login("dora")["role"])

    def test_an_auditor_reads_the_log_and_changes_nothing(self) -> None:
        section = ldap_section(self.directory.port,
                               roles=[f"auditor={group_dn('auditors')}", "administrator=*"])
        self.broker.reload(section)
        bob = self.session("bob")
        self.assertTrue(bob.get("/audit?who=ldap:bob")["data"])
        bob.post("/banned", {"as": "clientid", "who": "x"}, 403)

    def test_a_group_counts_through_other_groups_and_in_any_spelling(self) -> None:
        team, unit, north = map(group_dn, ("team", "unit", "Ops\\, North"))
        self.directory.add(ldif(person_dn("eve"), {
            "objectClass": "inetOrgPerson", "uid": "eve", "cn": "eve", "sn": "staff",
            "userPassword": PASSWORD}))
        for dn, name, member in ((team, "team", person_dn("eve")), (unit, "unit", team),
                                 (north, "Ops, North", unit)):
            self.directory.add(
                ldif(dn, {"objectClass": "groupOfNames", "cn": name, "member": member}))
        self.directory.add(f"dn: {team}\nchangetype: modify\nadd: member\nmember: {north}\n")
        for search in ({}, {"group_filter": "member=${dn}", "group_base_dn": Slapd.SUFFIX}):
            for other, role in ((unit, "administrator"), ("*", "viewer"), (team, "viewer")):
                settings = {"roles": [f"administrator={north}", f"viewer={other}"], **search}
                self.broker.reload(ldap_section(self.directory.port, **settings))
                self.assertEqual(role, self.login("eve")["role"], settings)
            self.login("dora", 403)
            self.broker.reload(ldap_section(self.directory.port, nested_groups=False,
                                            roles=[f"administrator={north}"], **search))
            self.login("eve", 403)

    def test_an_outdated_password_of_the_broker_is_sent_once_until_a_reload(self) -> None:
        binds: list[None] = []
        with Relay(self.directory.port) as relay:
            relay.delays[b"outdated"] = lambda: binds.append(None)
            for expected in (1, 2):
                self.broker.reload(ldap_section(relay.port, password="outdated"))
                for _ in range(6):
                    self.login("ann", 503)
                self.assertEqual(expected, len(binds))

    def test_a_change_of_groups_applies_at_the_next_login_and_ends_earlier_ones(self) -> None:
        self.change_member("add", "operators", "dora")
        self.change_member("add", "auditors", "dora")
        first = self.session("dora")
        first.get("/users")
        self.change_member("delete", "operators", "dora")
        second = self.session("dora")
        first.get("/clients", 401)
        second.get("/users", 403)
        self.change_member("delete", "auditors", "dora")
        self.login("dora", 403)
        second.get("/clients", 401)

    def test_a_name_of_the_directory_does_not_take_over_a_local_user(self) -> None:
        self.root.post("/users", {"username": "bob", "password": "a local password",
                                  "role": "administrator"})
        bob = self.session("bob")
        self.assertEqual(("ldap:bob", "viewer"),
                         tuple(bob.get("/whoami")[x] for x in ("name", "role")))
        login(self.broker, "bob", 401)
        login(self.broker, "ldap:bob", 401)
        self.login("bob", 401, password="a local password")
        self.assertEqual("administrator",
                         login(self.broker, "bob", password="a local password")["role"])
        self.root.post("/users", {"username": "ldap:ann", "password": PASSWORD}, 400)
        for change in ({"password": "a local password"}, {"role": "administrator"}):
            self.root.put("/users/ldap:bob", change, 400)
        bob.post("/users/ldap:bob/change_pwd", {"old_pwd": PASSWORD, "new_pwd": "x" * 9}, 400)

    def test_names_stay_text_and_an_empty_password_is_wrong(self) -> None:
        for name in ("*", "an*", "ann)(uid=*", "ann\0", "${username}", "\\61nn", "", "a" * 3000):
            self.login(name, 401)
        self.login("ann", 401, password="")

    def test_all_spellings_of_a_name_share_one_lock_and_one_totp_secret(self) -> None:
        self.assertEqual("ldap:ann", self.login(" ANN")["username"])
        self.root.post("/users/ldap:ann/mfa", {"mechanism": "totp"}, 204)
        secret, step = self.login("ann", 401)["secret"], current_step()
        self.login("Ann", code=totp_code(secret, step))
        self.assertNotIn("secret", self.login("aNN ", 401))
        for spaces in range(5):
            self.login("ann" + " " * spaces, 401, password="a guess")
        self.login(" Ann", 429, code=totp_code(secret, step + 1))
        self.broker.ask("user", "unlock", "ldap:ann")
        self.login("ann", code=totp_code(secret, step + 1))

    def test_a_failing_directory_is_not_a_wrong_password(self) -> None:
        self.root.post("/users", {"username": "local", "password": PASSWORD})
        with self.directory.server.down():
            for _ in range(6):
                self.assertNotIn(str(self.directory.port), self.login("ann", 503)["message"])
            login(self.broker, "local")
        self.login("ann")
        for port, wrong in ((self.directory.port, {"password": "an outdated secret"}),
                            (self.directory.port, {"filter": "(|(uid=${username})(sn=staff))"}),
                            (self.directory.port, {"base_dn": "ou=peple," + Slapd.SUFFIX}),
                            (self.directory.port, {"username_attribute": "mail"}),
                            (self.directory.tls_port, {"ssl.enable": True})):
            self.broker.reload(ldap_section(port, **wrong))
            self.login("ann", 503)
        audit = self.root.get("/audit?limit=1000")["data"]
        self.assertIn(("user ldap:ann", 503, "the LDAP directory failed"),
                      [(x["who"], x["status"], x.get("detail")) for x in audit])
        self.assertIn("several entries", self.broker.log())
        shown = json.dumps([audit, self.broker.ask("user", "list")]) + self.broker.log()
        for secret in (PASSWORD, Slapd.PASSWORD, "an outdated secret"):
            self.assertNotIn(secret, shown)

    def test_local_users_log_in_while_the_directory_hangs(self) -> None:
        self.root.post("/users", {"username": "local", "password": PASSWORD})
        with socket.create_server(("127.0.0.1", 0)) as silent, ThreadPoolExecutor(4) as callers:
            silent.settimeout(PATIENCE)
            self.broker.reload(ldap_section(silent.getsockname()[1], query_timeout="1m"))
            waiting = [callers.submit(self.login, "ann", 503) for _ in range(4)]
            held = [self.enterContext(silent.accept()[0]) for _ in waiting]
            login(self.broker, "local")
            self.assertFalse(any(x.done() for x in waiting))
            for connection in held:
                connection.close()
            for caller in waiting:
                caller.result()
            self.broker.reload(ldap_section(silent.getsockname()[1], query_timeout="100ms"))
            self.login("ann", 503)

    def test_turning_the_directory_off_ends_the_logins_of_its_users(self) -> None:
        ann = self.session("ann")
        anybody = self.enterContext(Api(self.broker))
        self.assertEqual(["ldap"], anybody.get("/sso/running"))
        self.broker.reload("")
        self.assertEqual([], anybody.get("/sso/running"))
        ann.get("/clients", 401)
        self.login("ann", 404)

    def test_a_wrong_setting_is_named(self) -> None:
        file = self.broker.directory / "checked.toml"
        wrong: list[tuple[str, object]] = [
            ("server", ""), ("base_dn", "people"), ("filter", "(uid=ann)"),
            ("filter", "(uid=${username}"), ("group_filter", "(member=${user})"),
            ("roles", []), ("roles", ["root=cn=x"]), ("roles", ["viewer=auditors"])]
        for name, value in wrong:
            file.write_text(ldap_section(self.directory.port, **{name: value}))
            checked = troupe("config", "check", "--config", str(file))
            self.assertNotEqual(0, checked.returncode, name)
            self.assertIn(f"dashboard.sso.ldap.{name}", checked.stderr)


if __name__ == "__main__":
    unittest.main()

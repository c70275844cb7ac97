"""Dashboard users who log in through an OpenID provider that has each fault in turn."""

import base64
import json
import pathlib
import re
import socket
import tempfile
import time
import unittest
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from tests.support.api import Api, log_in
from tests.support.broker import ConfiguredBroker, troupe
from tests.support.devices import Registry
from tests.support.oidc_provider import DASHBOARD, SECRET, Provider, fields_of, jwk_of, new_key
from tests.support.operators import PASSWORD, ldap_section, login
from tests.support.tls_files import TlsFiles
from tests.support.waiting import PATIENCE, wait_until

ANN = {"sub": "17", "preferred_username": "ann", "groups": ["staff", "operators"]}


class WithProvider(unittest.TestCase):
    """Each test has its own provider, and therefore its own users."""

    broker: Any
    root: Api

    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(ConfiguredBroker("", http=True))
        cls.root = cls.enterClassContext(log_in(cls.broker))

    def setUp(self) -> None:
        self.provider = self.enterContext(Provider())
        self.anybody = self.enterContext(Api(self.broker))
        self.configure()

    def configure(self, **changed: object) -> None:
        self.broker.reload(self.provider.section(**changed))

    def login(self, status: int = 200, **claims: object) -> Any:
        return self.provider.log_in(self.broker, status, **{**ANN, **claims})

    def session(self, **claims: object) -> Api:
        return self.enterContext(Api(self.broker, token=self.login(**claims)["token"]))

    def fails(self, cause: str, **claims: object) -> None:
        """Only the log has the cause."""
        before = len(self.broker.log())
        self.assertNotIn(cause, self.login(503, **claims)["message"])
        wait_until(lambda: cause in self.broker.log()[before:], f"the log lacks {cause}")


class Roles(WithProvider):
    def test_the_first_matching_value_gives_the_role_and_nobody_has_one_by_default(self) -> None:
        users = self.root.get("/users")
        self.assertIn('no claim "groups"', self.login(403, groups=None)["message"])
        for groups in ([], ["Operators"], ["operators-2", "*"], [["operators"]], {"operators": 1}):
            self.assertIn('no value of your claim "groups"',
                          self.login(403, groups=groups)["message"])
        self.assertIn('tenant "north"', self.login(403, groups=["north"])["message"])
        self.assertEqual(users, self.root.get("/users"))
        self.root.post("/mt/ns/north", status=204)
        self.assertEqual(["administrator", "viewer", "auditor", "ns:north::administrator"],
                         [self.login(groups=x)["role"]
                          for x in (ANN["groups"], "staff", ["auditors"], ["north"])])
        self.session(groups=["north"]).get("/nodes", 403)
        auditor = self.session(groups=["auditors"])
        auditor.get("/audit")
        auditor.get("/clients", 403)
        self.configure(roles=["viewer=*"])
        self.assertEqual("viewer", self.login(groups=None)["role"])

    def test_a_claim_may_be_nested_have_dots_or_come_from_userinfo(self) -> None:
        url = "https://bank.example/roles"
        nested = {"resource_access": {"a.b": {"roles": ["staff"]}}}
        for path, claims in ((url, {url: ["staff"]}), ("resource_access.a.b.roles", nested)):
            self.configure(roles_claim=path)
            self.assertEqual("viewer", self.login(200, **claims)["role"])
        self.configure()
        self.provider.userinfo = {"groups": ["auditors"], "preferred_username": "Ann"}
        self.assertEqual("auditor", self.login(groups=None)["role"])
        answer = self.login(preferred_username=None)
        self.assertEqual(("administrator", "Ann"), (answer["role"], answer["display_name"]))
        self.provider.userinfo["sub"] = "18"
        self.fails("another sub", groups=None)

    def test_a_changed_or_lost_role_ends_the_earlier_logins(self) -> None:
        first = self.session()
        self.session(preferred_username="anna")
        self.assertEqual("anna", first.get("/whoami")["display_name"])
        second = self.session(groups=["staff"])
        first.get("/whoami", 401)
        self.login(403, groups=[])
        second.get("/whoami", 401)


class Persons(WithProvider):
    @classmethod
    def setUpClass(cls) -> None:
        """These tests count users and set rules, so they share no broker."""

    def setUp(self) -> None:
        self.broker = self.enterContext(ConfiguredBroker("", http=True))
        self.root = self.enterContext(log_in(self.broker))
        super().setUp()

    def test_a_name_takes_over_no_other_user(self) -> None:
        first = self.login(preferred_username="root", groups=["staff"])
        name = first["username"]
        self.assertRegex(name, "^oidc:[0-9a-f]{16}$")
        self.login(sub="root", preferred_username="root", groups=["staff"])
        self.assertEqual(name, self.login(groups=["staff"])["username"])
        self.assertEqual([("local", "administrator"), ("oidc", "viewer"), ("oidc", "viewer")],
                         sorted((x["backend"], x["role"]) for x in self.root.get("/users")))
        self.assertRegex(self.broker.ctl("user", "list").stdout, name + " .* ann")
        viewer = self.session(preferred_username="root", groups=["staff"])
        change = {"old_pwd": PASSWORD, "new_pwd": PASSWORD}
        viewer.post("/users/root/change_pwd", change, 403)
        viewer.post(f"/users/{name}/change_pwd", change, 400)
        for fields in ({"password": PASSWORD}, {"role": "administrator"}):
            self.root.put(f"/users/{name}", fields, 400)
        self.root.post(f"/users/{name}/mfa", {"mechanism": "totp"}, 400)
        self.root.post("/users", {"username": "oidc:0", "password": PASSWORD}, 400)
        for password in ("", "nobody has this password"):
            login(self.broker, name, 401, password=password)
        self.root.delete(f"/users/{name}")
        viewer.get("/whoami", 401)

    def create_job(self, by: Api) -> dict[str, str]:
        """@returns the body that approves it"""
        registry = Registry(self.root)
        for name in ("atm-1", "atm-2"):
            registry.device(name)
        self.root.put("/job_approval", {"max_devices": 1})
        by.post("/jobs", {"id": "fw", "target": {"group": "east"}, "document": {}}, 201)
        wait_until(lambda: self.root.get("/jobs/fw")["status"] == "awaiting_approval")
        return {"code": self.root.get("/jobs/fw")["approval"]["code"]}

    def test_a_renamed_person_is_no_second_approver_and_a_namesake_is_one(self) -> None:
        ann = self.session()
        key = ann.post("/api_key", {"name": "ci", "role": "administrator"})
        program = self.enterContext(Api(self.broker, f"{key['api_key']}:{key['api_secret']}"))
        wait_until(lambda: program.ask("GET", "/whoami")[0] == 200)
        approval = self.create_job(program)
        ann.put("/job_approval", {"max_devices": 5})
        self.root.delete("/users/" + ann.get("/whoami")["name"])
        renamed = self.session(preferred_username="bob")
        renamed.post("/jobs/fw/approve", approval, 403)
        self.assertEqual(1, renamed.put("/job_approval", {"max_devices": 5})["max_devices"])
        namesake = self.session(sub="18")
        namesake.post("/jobs/fw/approve", approval)
        self.assertEqual(5, namesake.put("/job_approval", {"max_devices": 5})["max_devices"])

    def test_beside_ldap_a_person_also_counts_as_the_directorys_user_of_that_name(self) -> None:
        if "ldap" not in troupe("--version").stdout.partition("switched off")[0]:
            self.skipTest("this build has no LDAP")
        unused = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.broker.reload(self.provider.section() + ldap_section(unused.getsockname()[1]))
        self.create_job(self.session(preferred_username="Ann"))
        self.assertIn("user ldap:ann", self.root.get("/jobs/fw")["approval"]["requested_by"])

    def test_the_provider_is_responsible_for_the_second_factor(self) -> None:
        self.broker.reload('[dashboard]\ndefault_mfa = "totp"\n' + self.provider.section())
        self.session().get("/clients")

    def test_the_audit_log_has_both_names_and_the_metrics_count_each_result(self) -> None:
        ann = self.session(preferred_username='ann "A"\n')
        name = ann.get("/whoami")["name"]
        ann.post("/banned", {"as": "clientid", "who": "x"})
        self.login(403, groups=None)
        self.login(503, aud="another client")
        audit = self.root.get("/audit?limit=100")["data"]
        entries = [(x["who"], x["path"], x["status"]) for x in audit]
        for expected in ((rf'user {name} ("ann \"A\"\u000a")', "/sso/oidc/finish", 200),
                         (rf'user {name} ("ann \"A\"\u000a")', "/banned", 200),
                         (f"user {name} (ann)", "/sso/oidc/finish", 403),
                         ("somebody", "/sso/oidc/finish", 503)):
            self.assertIn(expected, entries)
        self.assertEqual([403], [x["status"] for x in self.root.get("/audit?who=(ann)")["data"]])
        self.assertEqual([("accepted", "1"), ("refused", "1"), ("failed", "1")], re.findall(
            r'troupe_dashboard_logins_total\{kind="oidc",result="(\w+)"\} (\d+)',
            self.broker.get("/metrics")))
        shown = json.dumps([audit, self.root.get("/configs")]) + self.broker.log()
        self.assertEqual([], [x for x in (SECRET, *self.provider.issued) if x in shown])


class Flow(WithProvider):
    def test_only_the_browser_that_began_a_login_finishes_it_and_only_once(self) -> None:
        own, other = (self.provider.prepare(self.broker, ANN) for _ in range(2))
        for ticket in (other["ticket"], "", None):
            refusal = self.anybody.post("/sso/oidc/finish", {**own, "ticket": ticket}, 403)
            self.assertIn("not begun in this browser", refusal["message"])
        self.anybody.post("/sso/oidc/finish", own)
        self.assertIn("used already", self.anybody.post("/sso/oidc/finish", own, 403)["message"])
        # PKCE ties a code to its login.
        self.anybody.post("/sso/oidc/finish", {**own, "code": other["code"]}, 403)

    def test_another_issuer_has_other_persons_and_ends_the_logins(self) -> None:
        ann = self.session()
        name = ann.get("/whoami")["name"]
        other = self.enterContext(Provider())
        self.broker.reload(other.section())
        ann.get("/whoami", 401)
        self.assertNotEqual(name, other.log_in(self.broker, 200, **ANN)["username"])
        self.assertEqual(["oidc"], self.anybody.get("/sso/running"))
        self.configure(enable=False)
        ann.get("/whoami", 401)
        self.assertEqual([], self.anybody.get("/sso/running"))
        self.anybody.post("/sso/login/oidc", {}, 404)

    def test_a_broker_that_knows_nothing_of_a_login_finishes_it(self) -> None:
        other = self.enterContext(ConfiguredBroker(self.provider.section(), http=True))
        self.anybody.post("/sso/oidc/finish", self.provider.prepare(other, ANN))

    def test_the_callback_hands_the_providers_answer_to_the_dashboard(self) -> None:
        answer = {"state": "s", "code": "a&from=#/\r\nX: y"}
        query = urllib.parse.urlencode({**answer, "session_state": "1", "from": "x"})
        status, _, headers = self.anybody.ask("GET", "/sso/oidc/callback?" + query)
        page, _, passed = urllib.parse.urljoin(DASHBOARD + "/api/v5/sso/oidc/callback",
                                               headers["Location"]).partition("?")
        self.assertEqual((302, DASHBOARD + "/#/sso", answer), (status, page, fields_of(passed)))

    def test_a_refusal_of_the_provider_is_shown_and_locks_nobody(self) -> None:
        refused = {**self.provider.prepare(self.broker, ANN), "code": None,
                   "error": "access_denied", "error_description": "not assigned"}
        for _ in range(101):
            self.assertIn("'access_denied' 'not assigned'",
                          self.anybody.post("/sso/oidc/finish", refused, 403)["message"])
        self.enterContext(log_in(self.broker, "local"))

    def test_each_claim_of_the_id_token_is_checked(self) -> None:
        issuer, now = self.provider.issuer, int(time.time())
        wrong: list[tuple[str, dict[str, object]]] = [
            *(("its issuer is", {"iss": x})
              for x in (issuer + "/", issuer.upper(), issuer[:-1], None)),
            ("its aud lacks", {"aud": "troupe2"}), ("its aud lacks", {"aud": None}),
            ("its azp", {"aud": ["troupe", "erp"]}), ("its azp", {"azp": "erp"}),
            ("its nonce", {"nonce": "old"}), ("its nonce", {"nonce": None}),
            ("has expired", {"exp": now - 1}), ("no exp", {"exp": None}),
            ("not valid yet", {"nbf": now + 600}),
            *(("its sub", {"sub": x}) for x in (None, "", 17, "x" * 256))]
        for cause, claims in wrong:
            self.fails(cause, **claims)
        self.login(aud=["erp", "troupe"], azp="troupe")

    def test_the_issuer_of_the_discovery_document_has_to_equal_the_setting(self) -> None:
        self.configure(issuer=self.provider.issuer + "/")
        self.anybody.post("/sso/login/oidc", {}, 503)
        own = f'which is "127.0.0.1:{self.provider.server.port}/bank" over "http"'
        wait_until(lambda: any(own in x["text"] for x in self.broker.log_objects()))
        self.provider.metadata["issuer"] += "/"
        self.login()

    def test_keys_rotate_and_only_public_keys_for_signatures_count(self) -> None:
        self.login()
        old, new, for_encryption, shared = self.provider.signer, new_key(), new_key(), b"k" * 32
        self.provider.keys = [
            jwk_of(for_encryption, "2", "enc"), jwk_of(new, "2"),
            {"kty": "oct", "kid": "3", "k": base64.urlsafe_b64encode(shared).decode()}]
        self.provider.signer = {**old, "key": new, "headers": {"kid": "2"}}
        self.login()
        for cause, signer in (
                ("no key for signatures", old),
                ("no key for signatures", {**old, "key": for_encryption, "headers": {"kid": "2"}}),
                ("'HS256'", {"key": shared, "algorithm": "HS256", "headers": {"kid": "3"}}),
                ("'none'", {"key": None, "algorithm": "none"})):
            self.provider.signer = signer
            self.fails(cause)

    def test_the_secret_is_sent_as_the_provider_wants_it_and_never_logged(self) -> None:
        file = self.broker.directory / "secret"
        file.write_text(SECRET + "\n")
        post, basic = "client_secret_post", "client_secret_basic"
        cases: list[tuple[str, list[str], dict[str, object]]] = [
            ("basic", [], {"secret": f"file://{file}"}), ("post", ["private_key_jwt", post], {}),
            ("post", [basic, post], {"preferred_auth_methods": [post, basic]}),
            ("none", [basic], {"secret": ""})]
        for expected, supported, settings in cases:
            self.provider.metadata["token_endpoint_auth_methods_supported"] = supported
            self.configure(**settings)
            self.login()
            self.assertEqual(expected, self.provider.method)
        self.configure(secret="an outdated secret")
        self.fails("invalid_client")
        self.assertNotIn("an outdated secret", self.broker.log())

    def test_tls_is_verified_and_no_endpoint_may_drop_it(self) -> None:
        tls = TlsFiles(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.provider = self.enterContext(Provider(tls))
        own = {"ssl.certfile": str(tls.ca), "ssl.keyfile": str(tls.directory / "ca.key")}
        self.configure(**own)
        self.anybody.post("/sso/login/oidc", {}, 503)
        self.configure(**own, **{"ssl.cacertfile": str(tls.ca)})
        self.login()
        self.provider.metadata["jwks_uri"] = self.provider.issuer.replace("https", "http") + "/keys"
        self.fails("jwks_uri lacks the issuer's https://")


class Outages(WithProvider):
    def test_each_failing_endpoint_is_named_and_the_next_login_succeeds(self) -> None:
        for path, name in (("/token", "token_endpoint"), ("/keys", "jwks_uri"),
                           ("/userinfo", "userinfo_endpoint")):
            for fault in ((500, {"error": "server_error"}), (200, "<html>")):
                self.provider.faults = {path: fault}
                self.fails(name, preferred_username=None)
        self.provider.faults = {}
        self.login()
        self.provider.metadata["authorization_endpoint"] = "javascript:alert(1)"
        self.anybody.post("/sso/login/oidc", {}, 503)

    def test_a_provider_that_hangs_stops_no_start_and_no_local_user(self) -> None:
        def begin() -> None:
            with Api(broker) as api:
                api.post("/sso/login/oidc", {}, 503)

        with socket.create_server(("127.0.0.1", 0)) as silent, ThreadPoolExecutor(16) as callers:
            silent.settimeout(PATIENCE)
            issuer = f"http://127.0.0.1:{silent.getsockname()[1]}"
            broker = self.enterContext(ConfiguredBroker(
                self.provider.section(issuer=issuer, request_timeout="1m"), http=True))
            waiting = [callers.submit(begin) for _ in range(16)]
            held = [self.enterContext(silent.accept()[0]) for _ in waiting]
            self.enterContext(log_in(broker)).get("/clients")
            self.assertFalse(any(x.done() for x in waiting))
            for connection in held:
                connection.close()
            for caller in waiting:
                caller.result()
            broker.reload(self.provider.section(issuer=issuer, request_timeout="100ms"))
            begin()

    def test_a_wrong_setting_is_named(self) -> None:
        file = self.broker.directory / "checked.toml"
        wrong: list[tuple[str, object]] = [
            ("issuer", ""), ("issuer", self.provider.issuer + "?x"), ("clientid", ""),
            ("dashboard_addr", ""), ("dashboard_addr", DASHBOARD + "/#/"),
            ("secret", f"file://{file}.missing"), ("roles", []), ("roles", ["root=x"]),
            ("roles", ["viewer="]), ("preferred_auth_methods", ["private_key_jwt"])]
        for name, value in wrong:
            file.write_text(self.provider.section(**{name: value}))
            checked = troupe("config", "check", "--config", str(file))
            self.assertNotEqual(0, checked.returncode, name)
            self.assertIn(f"dashboard.sso.oidc.{name}", checked.stderr)


if __name__ == "__main__":
    unittest.main()

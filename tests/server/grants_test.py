#!/usr/bin/env python3
"""With the default settings, a client reaches only what was given to it."""

import pathlib
import re
import tempfile
import tomllib
import unittest
from typing import Any

from tests.server.websocket import WebSocket
from tests.support.access_service import AccessService
from tests.support.api import Api, administrator
from tests.support.broker import Broker, ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.devices import Registry
from tests.support.packets import CONNACK, connect_packet
from tests.support.tenants import (ANY_CLAIMS, NOT_AUTHORIZED, OPEN_HEAD_OFFICE, TOKEN_LOGINS,
                                   USERS, disconnect_reason, token_with)
from tests.support.waiting import eventually, wait_until

DOCS = pathlib.Path(__file__).parents[2] / "docs"
RULES = "/authorization/sources/built_in_database/rules"
DURABLE = {"clean": False, "expiry": 3_600}
GRANT = "@head-office"
BARE_TOKENS = {key: x for key, x in TOKEN_LOGINS.items() if key not in ANY_CLAIMS}


class Case(unittest.TestCase):
    def start(self, *settings: str, **options: Any) -> None:
        self.broker = self.enterContext(Broker(
            "auth.users.hash_algorithm=sha256", "auth.users.scram=false",
            "log.rate_limit=infinity", *settings, http=True, **options))
        self.key: Any = getattr(self, "key", None) or administrator(self.broker)
        self.api = self.enterContext(Api(self.broker, self.key))

    def restart(self, *settings: str) -> None:
        self.broker.end()
        self.start(*settings, data_dir=self.broker.data_dir)

    def folder(self) -> pathlib.Path:
        return pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))

    def add_users(self, *names: str, query: str = "", **fields: Any) -> None:
        for name in names:
            self.api.post(USERS + query, {"user_id": name, "password": name, **fields}, 201)

    def log_in(self, user: str | None, client_id: str = "", listener: str = "default",
               **options: Any) -> Any:
        """The password is the user's name, unless the options have one."""
        client = self.enterContext(Client(self.broker.port_of(f"tcp:{listener}")))
        return client.connect(client_id or user or "", user=user, **{"password": user, **options})

    def add_rule(self, user: str, permission: str, topic: str) -> None:
        self.api.post(f"{RULES}/users", [{"username": user, "rules": [
            {"topic": topic, "permission": permission, "action": "all"}]}], 204)

    def may_use(self, client: Any, topic: str) -> bool:
        is_allowed = client.publish_acked(topic) < 0x80
        client.subscribe(topic, code=None if is_allowed else NOT_AUTHORIZED)
        return bool(is_allowed)


class OwnRules(Case):
    def test_a_client_with_an_allow_rule_is_denied_the_rest(self) -> None:
        self.start()
        self.add_users("machine-7", "machine-9", "backend")
        self.add_rule("machine-7", "allow", "plant/7/#")
        rules = [{"topic": f"plant/9/{i}", "permission": "allow", "action": "all"}
                 for i in range(20)]  # A long list is stored in another way.
        self.api.post(f"{RULES}/clients", [{"clientid": "nine", "rules": rules}], 204)
        self.api.post(f"{RULES}/all", {"rules": [
            {"topic": "time", "permission": "allow", "action": "all"}]}, 204)
        for client, own in ((self.log_in("machine-7"), "plant/7/1"),
                            (self.log_in("machine-9", "nine"), "plant/9/1")):
            self.assertEqual([True, True, False],
                             [self.may_use(client, x) for x in (own, "time", "plant/8/door")])
        self.assertTrue(self.may_use(self.log_in("backend"), "plant/8/door"))
        self.log_in("machine-7", "other", will="plant/8/door", code=NOT_AUTHORIZED)

    def test_denials_alone_and_an_explicit_no_match_leave_the_rest_open(self) -> None:
        self.start()
        self.add_users("guest", "machine-7")
        self.add_rule("guest", "deny", "vault/#")
        self.add_rule("machine-7", "allow", "plant/7/#")
        guest = self.log_in("guest")
        self.assertEqual([False, True], [self.may_use(guest, x) for x in ("vault/a", "hall")])
        self.restart("authorization.no_match=allow")
        self.assertTrue(self.may_use(self.log_in("machine-7"), "plant/8/door"))
        acl = self.folder() / "acl.toml"
        acl.write_text('no_match = "allow"\n')  # as an import writes it
        self.restart(f"auth.acl.file={acl}")
        self.assertTrue(self.may_use(self.log_in("machine-7"), "plant/8/door"))


class HeadOffice(Case):
    def refused(self) -> str:
        return "".join(x["message"] for x in self.broker.ask("alarms")
                       if x["name"] == "head_office_refused")

    def add_loose_device(self) -> dict[str, Any]:
        Registry(self.api).kind("atm")
        made = self.api.post("/devices", {"name": "loose", "kind": "atm"}, 201)
        return {"password": made["secret"]}

    def test_old_data_starts_and_refuses_loudly_until_one_command_grants(self) -> None:
        self.start(OPEN_HEAD_OFFICE)
        self.broker.ask("tenant", "create", "north")
        self.add_users("app-1", "app-2", "till-1")
        self.add_users("app-3", namespace="north")
        secret = self.add_loose_device()
        with self.log_in("app-1", **DURABLE) as app:
            app.subscribe("north/#", 1)
        self.restart()
        self.assertEqual(0, self.log_in("app-3").publish_acked("cash", b"kept"))
        self.log_in("loose", code=NOT_AUTHORIZED, **secret)
        with Client(self.broker.port) as app:
            app.send_data(connect_packet(5, "app-1", True, 0, b"", None, "app-1", "app-1"))
            answer = app.expect(CONNACK)
        self.assertEqual(NOT_AUTHORIZED, answer[1])
        self.assertIn(b"troupe ctl tenant assign", answer)
        wait_until(lambda: "device loose, user app-1" in self.refused())

        self.assertEqual(2, self.broker.ask("tenant", "assign", GRANT, "--user", "app-*")
                         ["assigned"])
        self.assertEqual([("north/cash", b"kept")], self.log_in("app-1", **DURABLE).take(1))
        wait_until(lambda: self.refused().endswith(": device loose"))
        self.log_in("till-1", code=NOT_AUTHORIZED)
        self.broker.ask("tenant", "assign", "north", "--user", "nobody", "--user", "*")
        self.assertEqual([GRANT, GRANT, "north", "north"],
                         [x["namespace"] for x in self.api.get(USERS)["data"]])
        self.api.put("/devices/loose", {"group": Registry(self.api).group("hq", namespace=GRANT)})
        self.log_in("till-1")
        self.log_in("loose", **secret)
        wait_until(lambda: not self.refused())

    def test_the_first_tenant_shows_who_is_refused_and_disconnects_them(self) -> None:
        self.start()
        self.add_users("backend", "asleep")
        self.add_users("granted", namespace=GRANT)
        self.add_loose_device()
        Registry(self.api).device("atm-1")
        backend, granted = self.log_in("backend"), self.log_in("granted")
        preview = self.broker.ask("tenant", "create", "north", "--dry-run")
        self.assertEqual({"connections": 1, "mqtt_users": 2, "devices": 1},
                         {x["kind"]: x["count"] for x in preview["affected"]})
        self.assertEqual([], self.broker.ask("tenant", "list"))
        backend.ping()
        self.assertIn("user asleep, user backend\n",
                      self.broker.ctl("tenant", "create", "north").stdout)
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(backend))
        wait_until(lambda: self.refused().endswith(": user backend"))
        granted.ping()
        self.assertNotIn("refused", self.broker.ask("tenant", "create", "south"))

    def test_a_wrong_assignment_changes_nothing(self) -> None:
        self.start()
        self.add_users("ann")
        self.add_users("till", query="?user_id_type=clientid")
        self.broker.ask("tenant", "create", "north")
        for words in (("west", "--user", "*"), ("north",), ("north", "--client", "*"),
                      ("north", "--user", "bob")):
            self.assertNotEqual(0, self.broker.ctl("tenant", "assign", *words).returncode, words)
        self.broker.ask("tenant", "assign", GRANT, "--client", "*")
        self.log_in("fleet", "till", password="till")
        self.log_in("ann", code=NOT_AUTHORIZED)

    def test_one_command_assigns_the_users_of_a_file(self) -> None:
        file, password = self.folder() / "users", self.folder() / "password"
        password.write_text("secret")
        for user, more in (("a", ()), ("b", ()), ("c", ("--namespace", "north"))):
            troupe("passwd", "add", file, user, "--password-file", password, *more)
        self.assertIn("2 users", troupe("passwd", "assign", file, GRANT, "--user", "*").stdout)
        self.assertEqual(1, troupe("passwd", "assign", file, GRANT, "--user", "*").returncode)
        self.start(f"auth.users.file={file}")
        self.broker.ask("tenant", "create", "north")
        for user, tenant in (("a", None), ("b", None), ("c", "north")):
            self.log_in(user, password="secret")
            self.assertEqual(tenant, self.api.get(f"/clients/{user}").get("namespace"))


class Names(Case):
    def use_first(self, definition: dict[str, Any], name: str = "jwt") -> None:
        self.api.post("/authentication", definition)
        self.api.put(f"/authentication/{name}/position/front", status=204)

    def test_the_password_of_a_client_id_proves_no_user_name(self) -> None:
        self.start()
        self.add_users("backend", "twin")
        self.add_users("atm-1", "twin", query="?user_id_type=clientid")
        self.log_in("backend", "atm-1", password="atm-1", code=NOT_AUTHORIZED)
        wait_until(lambda: "belongs to a built-in user" in self.broker.log())
        self.log_in("twin")  # Both names have this password.
        shared = self.log_in("fleet", "atm-1", password="atm-1")
        self.add_users("fleet")
        self.add_rule("fleet", "allow", "#")
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(shared))

    def test_the_name_of_a_device_is_guarded_within_its_tenant(self) -> None:
        self.start()
        self.add_users("till", query="?user_id_type=clientid", namespace=GRANT)
        self.broker.ask("tenant", "create", "north")
        registry = Registry(self.api)
        for device, group, tenant in (("safe", "hq", GRANT), ("fleet", "north", "north")):
            registry.group(group, namespace=tenant)
            registry.device(device, group=group)
        self.log_in("safe", "till", password="till", code=NOT_AUTHORIZED)
        self.log_in("fleet", "till", password="till")

    def test_the_user_of_a_tenant_locks_out_no_fleet_of_another(self) -> None:
        self.start()
        self.use_first(TOKEN_LOGINS)
        for tenant in ("north", "south"):
            self.broker.ask("tenant", "create", tenant)
        self.add_users("fleet", namespace="north")
        self.add_users("backend", namespace=GRANT)
        for user, tenant, code in (("fleet", "south", 0), ("fleet", GRANT, 0),
                                   ("fleet", "north", NOT_AUTHORIZED),
                                   ("backend", "south", NOT_AUTHORIZED)):
            self.log_in(user, user + tenant, password=token_with({"tns": tenant}), code=code)

    def test_a_token_proves_only_the_name_that_it_has(self) -> None:
        self.start()
        self.add_users("backend")
        self.add_users("atm-1", query="?user_id_type=clientid")
        self.use_first(TOKEN_LOGINS)
        token = token_with({"sub": "atm-7", "aud": "mqtt"})
        self.log_in("backend", "atm-7", password=token, code=NOT_AUTHORIZED)
        self.log_in("fleet", "atm-1", password=token, code=NOT_AUTHORIZED)
        self.log_in("fleet", "atm-7", password=token)
        self.log_in("backend")

    def test_a_service_that_is_not_told_the_user_name_does_not_prove_it(self) -> None:
        self.start()
        self.add_users("backend")
        definition = self.enterContext(AccessService()).authenticator()
        definition["body"] = {"username": "${clientid}", "password": "${password}"}
        self.use_first(definition, "password_based:http")
        self.log_in("fleet", "ann", password="from the service")
        self.log_in("backend", "ann", password="from the service", code=NOT_AUTHORIZED)

    def test_a_new_jwt_back_end_names_its_claim_and_its_audience(self) -> None:
        self.start()
        for given, missing in (({}, "name_claim, audience:"), ({"audience": "a"}, "name_claim:"),
                               ({"verify_claims": {"sub": "${username}"}}, "audience:")):
            refusal = self.api.post("/authentication", {**BARE_TOKENS, **given}, 400)
            self.assertIn(missing + " must be given", refusal["message"])
        file = self.folder() / "troupe.toml"
        file.write_text("[[authentication]]\n"
                        + "".join(f'{key} = "{x}"\n' for key, x in BARE_TOKENS.items()))
        self.assertIn("name_claim, audience", troupe("config", "check", "--config", file).stderr)

        self.use_first({**BARE_TOKENS, "name_claim": "sub", "audience": "mqtt"})
        for user, claims in (("backend", {"sub": "atm-7", "aud": "mqtt"}),
                             ("atm-7", {"sub": "atm-7", "aud": "payroll"}),
                             ("atm-7", {"sub": "atm-7"}), ("atm-7", {"aud": "mqtt"})):
            self.log_in(user, password=token_with(claims), code=NOT_AUTHORIZED)
        for user in ("atm-7", None):
            self.log_in(user, "c", password=token_with({"sub": "atm-7", "aud": ["web", "mqtt"]}))
            self.assertEqual("atm-7", self.api.get("/clients/c")["username"])

    def test_any_is_visible_and_outlasts_a_change_that_does_not_know_it(self) -> None:
        self.start("cluster.max_version=12")
        self.api.post("/authentication", {**TOKEN_LOGINS, "audience": "mqtt"}, 409)
        self.api.post("/authentication", TOKEN_LOGINS)
        self.api.put("/authentication/jwt", {**BARE_TOKENS, "pool_size": 2}, 204)
        self.restart()
        self.assertLessEqual(ANY_CLAIMS.items(), self.api.get("/authentication/jwt").items())
        self.log_in("fleet", password=token_with({}))


class System(Case):
    #: A listener with the PROXY protocol or proxies is not local, although it is on loopback.
    REMOTE = ("listeners.ws.far.bind=127.0.0.1:0", "listeners.ws.open.bind=127.0.0.1:0",
              "listeners.ws.open.enable_authz=false",
              *(f'listeners.ws.{x}.websocket.trusted_proxies=192.0.2.1'
                for x in ("far", "open")), "allow_anonymous=true")
    EVENTS = "$SYS/brokers/+/clients/#"

    def remote(self, user: str, listener: str = "far", **options: Any) -> Any:
        client = self.enterContext(WebSocket(self.broker.port_of(f"ws:{listener}"))).open()
        return client.connect(user, user=user, password=user, **options)

    def test_sys_needs_a_local_client_a_superuser_or_a_rule(self) -> None:
        self.start(*self.REMOTE)
        self.add_users("device", "watch")
        self.add_users("root", is_superuser=True)
        device = self.remote("device")
        for topic in (self.EVENTS, "$SYS/#", f"$share/g/{self.EVENTS}", f"$queue/{self.EVENTS}"):
            device.subscribe(topic, code=NOT_AUTHORIZED)
        device.subscribe("#")
        wait_until(lambda: "$SYS needs a local client" in self.broker.log())
        self.add_rule("watch", "allow", "$SYS/#")
        for client in (self.remote("root"), self.remote("watch"), self.log_in("device", "local"),
                       self.remote("device", "open")):
            client.subscribe("$SYS/brokers/+/clients/new/connected")
            self.log_in("device", "new")
            self.assertIn(b'"new"', client.take(1)[0][1])

    def test_no_match_is_no_rule_but_a_rule_for_all_topics_is(self) -> None:
        acl = self.folder() / "acl.toml"
        acl.write_text('no_match = "allow"\n'
                       '[[rule]]\npermission = "allow"\nuser = "watch"\nall_topics = true\n')
        self.start(*self.REMOTE, f"auth.acl.file={acl}")
        self.add_users("device", "watch")
        self.remote("device").subscribe(self.EVENTS, code=NOT_AUTHORIZED)
        self.remote("watch").subscribe(self.EVENTS)

    def test_a_session_loses_only_its_subscription_to_sys(self) -> None:
        self.start(*self.REMOTE)
        self.add_users("app", "device")
        with self.log_in("app", **DURABLE) as app:
            app.subscribe("work", 1)
            app.subscribe("$SYS/brokers/+/clients/device/+", 1)
        eventually(lambda: not self.api.get("/clients/app")["connected"])
        device = self.log_in("device")
        device.publish_acked("work", b"kept")
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(self.remote("app", **DURABLE)))
        app = self.remote("app", **DURABLE)
        self.log_in("device").publish_acked("work", b"end")
        self.assertEqual([("work", b"kept"), ("work", b"end")], app.take(2))


class Pages(Case):
    def page(self, origin: str | None, listener: str = "web", **options: Any) -> Any:
        client = self.enterContext(WebSocket(self.broker.port_of(f"ws:{listener}")))
        return client.open(Origin=origin).connect("", **options)

    def test_a_foreign_page_is_not_a_local_client(self) -> None:
        self.start("listeners.ws.web.bind=127.0.0.1:0", "listeners.ws.desk.bind=127.0.0.1:0",
                   'listeners.ws.desk.websocket.check_origins=https://desk.example')
        for origin in ("https://site.example", "null", "http://localhost.site.example",
                       "http://127.0.0.1.site.example:8083", "http://broker"):
            with self.subTest(origin):
                self.page(origin, code=NOT_AUTHORIZED)
        wait_until(lambda: "websocket.check_origins" in self.broker.log())
        for origin in (None, "http://localhost:5173", "https://127.0.0.1", "http://[::1]:80",
                       "file://", "127.0.0.1:8083"):
            with self.subTest(origin):
                self.page(origin).subscribe("$SYS/#")
        self.page("https://desk.example", "desk").subscribe("$SYS/#")
        self.add_users("ann")
        page = self.page("https://site.example", user="ann", password="ann")
        page.subscribe("#")
        page.subscribe("$SYS/#", code=NOT_AUTHORIZED)


class Recipes(Case):
    """Each case takes its settings from the manual, and tries what they are to forbid."""

    def recipe(self, page: str, word: str) -> str:
        blocks = re.findall(r"```toml\n(.*?)```", (DOCS / page).read_text(), re.S)
        found: str = next(x for x in blocks if word in x)
        tomllib.loads(found)
        return found

    def test_the_acl_recipe_keeps_a_machine_out_of_the_topics_of_another(self) -> None:
        acl = self.folder() / "acl.toml"
        acl.write_text(self.recipe("operating/acl.md", "[[rule]]"))
        self.start(f"auth.acl.file={acl}")
        self.add_users("machine-7")
        client = self.log_in("machine-7", "machine-8")
        self.assertEqual([True, False],
                         [self.may_use(client, f"bank/machine-{x}/secret/pin") for x in (7, 8)])

    def test_the_automatic_subscription_brings_no_commands_of_another(self) -> None:
        self.broker = self.enterContext(ConfiguredBroker(
            self.recipe("reference/deliveries.md", "[auto_subscribe]"), http=True))
        self.api = self.enterContext(Api(self.broker, administrator(self.broker)))
        self.add_users("machine-7")
        client = self.log_in("machine-7", "machine-8")
        self.assertEqual(["down/machine-7"],
                         [x["topic"] for x in self.api.get("/clients/machine-8/subscriptions")])
        client.ping()


if __name__ == "__main__":
    unittest.main()

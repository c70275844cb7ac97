#!/usr/bin/env python3
"""A client never becomes the head office by accident, and a name locks no other tenant out."""

import pathlib
import tempfile
import unittest
from typing import Any

from tests.support.api import Api, administrator
from tests.support.api_access import api_with_key
from tests.support.authority import Authority
from tests.support.broker import Broker, ConfiguredBroker
from tests.support.client import Client, TlsClient
from tests.support.devices import Registry
from tests.support.tenants import (IDENTIFIER_NOT_VALID, NOT_AUTHORIZED, OPEN_HEAD_OFFICE,
                                   TOKEN_LOGINS, USERS, disconnect_reason, token_with)
from tests.support.waiting import wait_until

DURABLE = {"clean": False, "expiry": 3_600}
IMPORT = USERS.replace("users", "import_users")
WRONG_PASSWORD = 0x86
GRANT = "@head-office"


def token_of(tenant: Any) -> dict[str, str]:
    return {"user": "app", "password": token_with({"client_attrs": {"tns": tenant}})}


class SharedBroker(unittest.TestCase):
    """The cases share one broker, so each uses names of its own."""

    @classmethod
    def setUpClass(cls) -> None:
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        cls.authority = Authority(pathlib.Path(folder))
        certificate, key = cls.authority.sign("server", "/CN=localhost", "server")
        options = {"certfile": certificate, "keyfile": key, "cacertfile": cls.authority.pem,
                   "verify": "verify_peer"}
        cls.broker = cls.enterClassContext(Broker(
            "shards.count=2", "auth.certificate.enable=true", "auth.guard.max_failures=4",
            "listeners.ssl.default.bind=127.0.0.1:0", OPEN_HEAD_OFFICE,
            *(f"listeners.ssl.default.ssl_options.{x}={y}" for x, y in options.items()), http=True))
        cls.key = administrator(cls.broker)
        with Api(cls.broker, cls.key) as api:
            api.post("/authentication", TOKEN_LOGINS)
            api.put("/authentication/jwt/position/front", status=204)
            for name in ("north", "south"):
                api.post(f"/mt/ns/{name}", status=204)
                Registry(api).group(name, namespace=name)

    def setUp(self) -> None:
        self.api = self.enterContext(Api(self.broker, self.key))
        self.registry = Registry(self.api)

    def log_in(self, client_id: str, **options: Any) -> Any:
        return self.enterContext(Client(self.broker.port)).connect(client_id, **options)

    def show(self, identity: Any, client_id: str, code: int = 0) -> Any:
        client = TlsClient(self.broker.port_of("ssl:default"), self.authority.pem, identity)
        return self.enterContext(client).connect(client_id, code=code)

    def tenant_of(self, client_id: str) -> Any:
        return self.api.get(f"/clients/{client_id}")["namespace"]

    def test_the_certificate_of_a_deleted_device_is_refused_until_it_is_known_again(self) -> None:
        identity = self.authority.sign("atm", "/CN=atm-1")
        for _ in range(2):
            self.registry.device("atm-1", group="north", credential={"type": "certificate"})
            device = self.show(identity, "atm-1")
            self.assertEqual("north", self.tenant_of("atm-1"))
            self.api.delete("/devices/atm-1")
            self.assertEqual(NOT_AUTHORIZED, disconnect_reason(device))
            for client_id in ("atm-1", "another ID"):
                self.show(identity, client_id, NOT_AUTHORIZED)
        self.api.post(USERS, {"user_id": "atm-1", "password": "secret", "namespace": GRANT}, 201)
        self.show(identity, "atm-1")
        self.assertIsNone(self.tenant_of("atm-1"))

    def test_the_certificates_of_a_deleted_tenant_or_user_are_refused(self) -> None:
        self.api.post("/mt/ns/gone", status=204)
        self.registry.group("gone", namespace="gone")
        self.registry.device("gone-atm", group="gone", credential={"type": "certificate"})
        for name, tenant in (("gone-user", "gone"), ("left-user", "north")):
            self.api.post(USERS, {"user_id": name, "password": "secret", "namespace": tenant}, 201)
        self.api.delete(f"{USERS}/left-user")
        self.api.delete("/mt/ns/gone")
        for name in ("gone-atm", "gone-user", "left-user", "office-app"):
            self.show(self.authority.sign(name, f"/CN={name}"), name,
                      0 if name == "office-app" else NOT_AUTHORIZED)

    def test_a_token_whose_tenant_is_empty_or_null_is_refused(self) -> None:
        for blank in ("", None):
            self.log_in("token", code=NOT_AUTHORIZED, **token_of(blank))
            self.log_in("token", code=NOT_AUTHORIZED, user="app",
                        password=token_with({"tns": blank}))
        for number, (claims, tenant) in enumerate((
                ({"tns": "north"}, "north"), ({"client_attrs": {"tns": GRANT}}, None), ({}, None))):
            self.log_in(f"token-{number}", user="app", password=token_with(claims))
            self.assertEqual(tenant, self.tenant_of(f"token-{number}"))

    def test_the_parameter_ns_places_and_selects_users(self) -> None:
        ann = {"user_id": "ns-ann", "password": "secret"}
        for query in ("ns=", "ns=nowhere", "namespace=north", "NS=north", "tenant=north"):
            self.api.post(f"{USERS}?{query}", ann, 400)
        for other in ("south", ""):
            self.api.post(f"{USERS}?ns=north", {**ann, "namespace": other}, 400)
        self.assertEqual("north", self.api.post(f"{USERS}?ns=north", ann, 201)["namespace"])
        for method, body in (("GET", None), ("PUT", {"is_superuser": True}), ("DELETE", None)):
            self.api.expect(404, method, f"{USERS}/ns-ann?ns=south", body)
        self.api.delete(f"{USERS}/ns-ann?ns=north")

    def test_an_import_gives_each_user_the_tenant_that_was_meant(self) -> None:
        def tenants() -> dict[str, Any]:
            return {x["user_id"]: x.get("namespace")
                    for x in self.api.get(f"{USERS}?like_user_id=imported")["data"]}

        plain = b"user_id,password\nimported-1,secret\n"
        mixed = b"user_id,password,namespace\nimported-2,secret,south\nimported-3,secret,\n"
        self.api.post(f"{IMPORT}?ns=north", plain, 204)
        for query, users, said in (("ns=south", plain, "outside of south"),
                                   ("ns=north", mixed, "is not north"), ("", mixed, "has none")):
            self.assertIn(said, self.api.post(f"{IMPORT}?{query}", users, 400)["message"])
        self.assertEqual({"imported-1": "north"}, tenants())
        self.api.post(f"{IMPORT}?ns={GRANT}", mixed, 204)
        self.assertEqual({"imported-1": "north", "imported-2": "south", "imported-3": GRANT},
                         tenants())

    def test_a_parameter_that_would_narrow_a_call_is_never_ignored(self) -> None:
        message = {"topic": "narrow", "payload": "", "retain": False}
        for query in ("ns=north", "ns=", "dry_run=true", "node=other"):
            self.assertIn("there is no parameter",
                          self.api.post(f"/publish?{query}", message, 400)["message"])
        self.api.post("/authorization/sources/built_in_database/rules/users?ns=north",
                      [{"username": "ann", "rules": []}], 400)
        self.api.get("/clients?ns=north", 400)
        self.api.get("/clients?only_global=false&ns=&sort=name")
        with api_with_key(self.broker, "north", "--role", "ns:north::administrator") as key:
            key.get("/clients?ns=north")
            key.get("/clients?ns=south", 400)

    def test_a_registration_locks_out_no_client_of_another_tenant(self) -> None:
        with self.log_in("till", **token_of("south"), **DURABLE):
            pass
        for name in ("till", "kiosk"):
            self.registry.device(name, group="north")
        self.assertTrue(self.log_in("till", **token_of("south"), **DURABLE).session_present)
        self.enterContext(self.registry.connect(self.broker.port, "till",
                                                code=IDENTIFIER_NOT_VALID))
        for _ in range(6):  # These logins do not count as guesses at the device's secret.
            kiosk = self.log_in("kiosk", **token_of("south"))
        self.log_in("kiosk", code=WRONG_PASSWORD, **token_of("north"))
        self.log_in("kiosk", code=WRONG_PASSWORD, user="kiosk", password="wrong")
        kiosk.socket.close()
        wait_until(lambda: self.api.ask("GET", "/clients/kiosk")[0] == 404)

        # From its first login on, the device keeps its name.
        with self.registry.connect(self.broker.port, "kiosk"):
            pass
        self.registry.wait_for_status("kiosk", "offline")
        self.log_in("kiosk", code=WRONG_PASSWORD, **token_of("south"))

    def test_a_moved_user_starts_a_new_session_but_a_namesake_does_not(self) -> None:
        login = {"user": "mover", "password": "secret", **DURABLE}
        self.api.post(USERS, {"user_id": "mover", "password": "secret", "namespace": "north"}, 201)
        client = self.log_in("mover", **login)
        self.api.put("/authentication/jwt", {**TOKEN_LOGINS, "name_claim": "sub"}, 204)
        self.addCleanup(self.api.put, "/authentication/jwt", TOKEN_LOGINS, 204)
        self.log_in("mover", code=IDENTIFIER_NOT_VALID, user="mover",
                    password=token_with({"sub": "mover", "tns": "south"}))
        for tenant in ("south", GRANT, "north"):
            self.api.put(f"{USERS}/mover", {"namespace": tenant})
            self.assertEqual(NOT_AUTHORIZED, disconnect_reason(client))
            client = self.log_in("mover", **login)
            self.assertFalse(client.session_present)
            self.assertEqual(None if tenant == GRANT else tenant, self.tenant_of("mover"))


class Setting(unittest.TestCase):
    def test_an_alarm_lasts_until_head_office_status_needs_a_grant(self) -> None:
        broker = self.enterContext(ConfiguredBroker(
            "[auth]\nexplicit_head_office = false\n", "shards.count=1",
            "listeners.tcp.office.bind=127.0.0.1:0", f"listeners.tcp.office.namespace={GRANT}",
            http=True))

        def log_in(listener: str, client_id: str, **options: Any) -> Any:
            client = self.enterContext(Client(broker.port_of(f"tcp:{listener}")))
            return client.connect(client_id, **options)

        def has_alarm() -> bool:
            return "implicit_head_office" in str(broker.ask("alarms"))

        log_in("default", "early", user="ann", password="secret")
        broker.ask("tenant", "create", "north")
        # Without users, this node cannot know whose user that is.
        log_in("default", "late", user="ann", password="secret", code=NOT_AUTHORIZED)
        implicit, granted = log_in("default", "implicit"), log_in("office", "granted")
        wait_until(has_alarm)

        broker.reload("[auth]\nexplicit_head_office = true\n")
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(implicit))
        log_in("default", "implicit", code=NOT_AUTHORIZED)
        wait_until(lambda: not has_alarm())
        granted.subscribe("north/#")
        with Api(broker, administrator(broker)) as api:
            api.post("/publish", {"topic": "north/t", "payload": "seen", "qos": 1})
            self.assertEqual([("north/t", b"seen")], granted.take(1))

            # A group of the head office is a grant, so its root needs one.
            Registry(api).kind("atm")
            for fields in ({}, {"namespace": ""}):
                refusal = api.post("/device_groups", {"path": "new/a", **fields}, 400)
                self.assertIn(GRANT, refusal["message"])
            file = b"name,kind,group,secret,namespace\nn7,atm,new/b,7f3a9c0d51e24b86,\n"
            refusal, = api.post("/devices/import", file)["errors"]
            self.assertIn("auth.explicit_head_office", refusal["message"])
            api.post("/device_groups", {"path": "new/a", "namespace": GRANT}, 201)
            self.assertEqual(1, api.post("/devices/import", file)["created"])
        log_in("default", "n7", user="n7", password="7f3a9c0d51e24b86")


if __name__ == "__main__":
    unittest.main()

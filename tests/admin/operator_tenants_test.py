"""The API keys and dashboard users of tenants, and what a tenant's administrator may manage."""

import unittest

from tests.support.api import Api, log_in
from tests.support.api_access import api_with_key
from tests.support.broker import Broker
from tests.support.operators import PASSWORD, login
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.tiers import long_tier
from tests.support.waiting import wait_until

FOREIGN_ROLES = ("administrator", "viewer", "ns:south::viewer", "ns:nowhere::viewer")


class TenantAdministrator(unittest.TestCase):
    def setUp(self) -> None:
        self.broker = self.enterContext(Broker(OPEN_HEAD_OFFICE, http=True))
        self.root = self.enterContext(log_in(self.broker))
        for tenant in ("north", "south"):
            self.root.post(f"/mt/ns/{tenant}", status=204)
        self.nina = self.enterContext(log_in(self.broker, "nina", "ns:north::administrator"))

    def test_only_the_keys_of_the_own_tenant_exist(self) -> None:
        self.root.post("/api_key", {"name": "head"})
        self.root.post("/api_key", {"name": "south", "role": "ns:south::viewer"})
        self.assertEqual("ns:north::administrator",
                         self.nina.post("/api_key", {"name": "own"})["role"])
        self.assertEqual(["own"], [x["name"] for x in self.nina.get("/api_key")])
        before = self.root.get("/api_key")
        for name in ("head", "south", "missing"):
            self.nina.get(f"/api_key/{name}", 404)
            self.nina.put(f"/api_key/{name}", {"role": "ns:north::viewer"}, 404)
            self.nina.delete(f"/api_key/{name}", 404)
        self.nina.post("/api_key", {"name": "head"}, 400)
        for role in FOREIGN_ROLES + ("consumer",):
            self.nina.post("/api_key", {"name": "wider", "role": role}, 403)
            self.nina.put("/api_key/own", {"role": role}, 403)
        self.assertEqual(before, self.root.get("/api_key"))
        self.nina.put("/api_key/own", {"role": "ns:north::publisher"})
        self.assertEqual("ns:north::publisher", self.nina.get("/api_key/own")["role"])
        self.nina.delete("/api_key/own")

    def test_only_the_users_of_the_own_tenant_exist(self) -> None:
        for name, role in (("head", "viewer"), ("south", "ns:south::viewer")):
            self.root.post("/users", {"username": name, "password": PASSWORD, "role": role})
        self.assertEqual("ns:north::viewer", self.nina.post(
            "/users", {"username": "own", "password": PASSWORD})["role"])
        self.assertEqual(["nina", "own"], [x["username"] for x in self.nina.get("/users")])
        before = self.root.get("/users")
        for role in FOREIGN_ROLES:
            self.nina.post("/users", {"username": "x", "password": PASSWORD, "role": role}, 403)
            self.nina.put("/users/nina", {"role": role}, 403)
        for name in ("head", "south", "missing", "own"):
            done, empty = (200, 204) if name == "own" else (404, 404)
            self.nina.post(f"/users/{name}/change_pwd",
                           {"old_pwd": PASSWORD, "new_pwd": "another password"}, empty)
            self.nina.put(f"/users/{name}", {"password": "a third password"}, done)
            self.nina.post(f"/users/{name}/unlock", status=empty)
            self.nina.post(f"/users/{name}/confirm", {"code": "0"}, 409 if name == "own" else 404)
            self.nina.post(f"/users/{name}/mfa", {"mechanism": "totp"}, empty)
            self.nina.delete(f"/users/{name}/mfa", empty)
            self.nina.delete(f"/users/{name}", empty)
        self.assertEqual(["own"], [x["username"] for x in before
                                   if x not in self.root.get("/users")])
        for name in ("head", "south"):
            login(self.broker, name)

    def test_changes_are_audited_apart_from_those_of_the_head_office(self) -> None:
        changes = self.root.get("/audit?kind=change")["data"]
        self.nina.post("/api_key", {"name": "own"})
        self.assertEqual(changes, self.root.get("/audit?kind=change")["data"])
        entry, = self.root.get("/audit?kind=tenant_change")["data"]
        self.assertEqual(("user nina", "north", "/api_key", "******"),
                         (entry["who"], entry["namespace"], entry["path"],
                          entry["after"]["api_secret"]))
        self.assertIn(entry["id"], (self.broker.data_dir / "audit-tenant_change.jsonl").read_text())
        self.assertNotIn(entry["id"], (self.broker.data_dir / "audit.jsonl").read_text())

    @long_tier
    def test_the_number_of_keys_is_limited_for_each_tenant(self) -> None:
        for number in range(1000):
            self.nina.post("/api_key", {"name": f"key-{number}"})
        refusal = self.nina.post("/api_key", {"name": "one-more"}, 400)
        self.assertIn("at most 1000 API keys", refusal["message"])
        with log_in(self.broker, "sam", "ns:south::administrator") as sam:
            sam.post("/api_key", {"name": "one-more"})
        self.nina.delete("/api_key/key-0")
        self.nina.post("/api_key", {"name": "instead"})

    def test_each_role_of_a_tenant_logs_in_and_out(self) -> None:
        for role in ("administrator", "viewer", "publisher"):
            text = f"ns:north::{role}"
            user = self.enterContext(log_in(self.broker, role, text))
            key = self.enterContext(api_with_key(self.broker, role, "--role", text))
            for caller in (user, key):
                who = caller.get("/whoami")
                self.assertEqual((text, "north"), (who["role"], who["namespace"]))
            user.get("/users", 200 if role == "administrator" else 403)
            key.post("/api_key", {"name": "more"}, 401)
            user.post("/logout", {}, 204)
            user.get("/whoami", 401)

    def test_a_malformed_role_and_an_unknown_tenant_are_refused(self) -> None:
        for role in ("ns:nowhere::viewer", "ns:::viewer", "ns:north::consumer", "ns:north:viewer",
                     "ns:north::", "ns:north::ns:south::viewer"):
            self.root.post("/api_key", {"name": "k", "role": role}, 400)
            self.root.post("/users", {"username": "u", "password": PASSWORD, "role": role}, 400)

    def test_the_credentials_of_a_deleted_tenant_do_not_return_with_its_name(self) -> None:
        key = self.enterContext(api_with_key(self.broker, "k", "--role", "ns:north::viewer"))
        self.root.delete("/mt/ns/north")
        wait_until(lambda: self.root.ask("POST", "/mt/ns/north")[0] == 204)
        self.nina.get("/whoami", 401)
        wait_until(lambda: key.ask("GET", "/whoami")[0] == 401)

    def test_a_key_of_the_file_needs_its_tenant_and_is_hidden_from_it(self) -> None:
        file = self.broker.directory / "keys"
        file.write_text("till:secret:ns:north::viewer:connections\n")
        with (Broker(f"api_key.bootstrap_file={file}", http=True) as broker,
              log_in(broker) as root, Api(broker, "till:secret") as key):
            key.get("/clients", 401)
            root.post("/mt/ns/north", status=204)
            key.get("/clients")
            with log_in(broker, "nina", "ns:north::administrator") as nina:
                self.assertEqual([], nina.get("/api_key"))


if __name__ == "__main__":
    unittest.main()

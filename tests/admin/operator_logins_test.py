"""TOTP and the expiry of passwords, over the HTTP API."""

import base64
import json
import time
import unittest
from typing import Any

from tests.support.api import Api, administrator, log_in
from tests.support.broker import ConfiguredBroker
from tests.support.operators import PASSWORD, current_step, login, totp_code, wrong_code
from tests.support.waiting import eventually

TOTP = {"mechanism": "totp"}


class LoginCase(unittest.TestCase):
    def start(self, *settings: str) -> None:
        self.broker = self.enterContext(ConfiguredBroker("", *settings, http=True))
        self.root = self.enterContext(log_in(self.broker))
        self.key = self.enterContext(Api(self.broker, administrator(self.broker)))
        for name, role in (("ann", "administrator"), ("bob", "viewer")):
            self.root.post("/users", {"username": name, "password": PASSWORD, "role": role})

    def session(self, name: str, **how: Any) -> Any:
        return self.enterContext(Api(self.broker, token=login(self.broker, name, **how)["token"]))

    def audit(self) -> list[dict[str, Any]]:
        rows: list[dict[str, Any]] = self.key.get("/audit?limit=1000")["data"]
        return rows


class Totp(LoginCase):
    def enrol(self, name: str) -> tuple[str, int]:
        """@returns the secret, and the step whose code was used"""
        secret, step = login(self.broker, name, 401)["secret"], current_step()
        login(self.broker, name, code=totp_code(secret, step))
        return secret, step

    def mfa_of(self, name: str) -> str:
        return str(next(x["mfa"] for x in self.root.get("/users") if x["username"] == name))

    def test_a_single_user_enrols_and_each_code_counts_once(self) -> None:
        self.start()
        before = self.session("bob")
        self.broker.ask("user", "mfa", "bob", "require")
        before.get("/clients", 401)
        self.assertEqual("pending", self.mfa_of("bob"))
        login(self.broker, "ann")
        self.assertNotIn("secret", login(self.broker, "bob", 401, password="a guess"))

        replaced, offer = login(self.broker, "bob", 401), login(self.broker, "bob", 401)
        secret, step = offer["secret"], current_step()
        self.assertEqual(("BAD_MFA_TOKEN", "missing_mfa_token"), (offer["code"], offer["error"]))
        self.assertEqual(f"otpauth://totp/Troupe:bob?secret={secret}&issuer=Troupe", offer["uri"])
        login(self.broker, "bob", 401, code=totp_code(replaced["secret"], step))
        self.session("bob", code=totp_code(secret, step)).get("/clients")
        self.assertEqual("totp", self.mfa_of("bob"))
        before.get("/clients", 401)

        self.assertNotIn("secret", login(self.broker, "bob", 401))
        used = login(self.broker, "bob", 401, code=totp_code(secret, step))
        self.assertEqual("bad_mfa_token", used["error"])
        login(self.broker, "bob", 401, password="a guess", code=totp_code(secret, step + 1))
        login(self.broker, "bob", code=totp_code(secret, step + 1))

        self.assertLessEqual(
            {("login", "began to enrol for TOTP"), ("login", "as viewer, with a TOTP code"),
             ("login_failed", "wrong or used TOTP code")},
            {(x["kind"], x.get("detail")) for x in self.audit() if x["who"] == "user bob"})
        shown = json.dumps([self.audit(), self.root.get("/users")]) + self.broker.log()
        for hidden in (PASSWORD, secret, base64.b32decode(secret).hex()):
            self.assertNotIn(hidden, shown)

    def test_wrong_codes_lock_the_name_although_the_password_is_right(self) -> None:
        self.start()
        self.root.post("/users/bob/mfa", TOTP, 204)
        secret, step = self.enrol("bob")
        for _ in range(5):
            login(self.broker, "bob", 401)
            login(self.broker, "bob", 401, code=wrong_code(secret))
        login(self.broker, "bob", 429, code=totp_code(secret, step + 1))
        self.root.post("/users/bob/unlock", status=204)
        login(self.broker, "bob", code=totp_code(secret, step + 1))

    def test_an_administrator_and_ctl_reset_the_secret_and_a_viewer_cannot(self) -> None:
        self.start()
        self.root.post("/users/bob/mfa", TOTP, 204)
        for reset in (lambda: self.root.post("/users/bob/mfa", TOTP, 204),
                      lambda: self.broker.ask("user", "mfa", "bob", "reset")):
            secret, step = self.enrol("bob")
            bob = self.session("bob", code=totp_code(secret, step + 1))
            bob.delete("/users/bob/mfa", 403)
            reset()
            bob.get("/clients", 401)
            login(self.broker, "bob", 401, code=totp_code(secret, step))
        self.root.delete("/users/bob/mfa")
        login(self.broker, "bob")
        self.root.post("/users/nobody/mfa", TOTP, 404)
        self.assertEqual(2, self.broker.ctl("user", "mfa", "bob", "forget").returncode)
        self.assertLessEqual({("POST", "/users/bob/mfa"), ("DELETE", "/users/bob/mfa"),
                              ("ctl", "user mfa")},
                             {(x["method"], x["path"]) for x in self.audit()})

    def test_the_setting_requires_a_code_of_all_users_and_not_of_keys(self) -> None:
        self.start()
        self.broker.reload('[dashboard]\ndefault_mfa = "totp"\n')
        self.root.get("/clients", 401)
        self.key.get("/clients")
        self.broker.ask("user", "mfa", "ann", "disable")
        for name in ("ann", "bob"):
            self.enrol(name)


class PasswordExpiry(LoginCase):
    def test_an_expired_password_only_allows_changing_it(self) -> None:
        self.start()
        self.assertNotIn("password_expire_in_seconds", login(self.broker, "ann"))
        earlier = self.session("ann")
        self.broker.reload('[dashboard]\npassword_expired_time = "1ms"\n')
        self.assertEqual("PASSWORD_EXPIRED", earlier.get("/clients", 403)["code"])
        self.assertLessEqual(login(self.broker, "ann")["password_expire_in_seconds"], 0)
        ann = self.session("ann")
        change = {"old_pwd": PASSWORD, "new_pwd": "a newer password"}
        ann.put("/users/ann", {"password": PASSWORD}, 403)
        ann.post("/api_key", {"name": "way round"}, 403)
        ann.post("/users/bob/change_pwd", change, 403)
        ann.post("/users/ann/change_pwd", {**change, "new_pwd": PASSWORD}, 400)
        self.session("bob").post("/logout", {}, 204)

        self.broker.reload('[dashboard]\npassword_expired_time = "1h"\n')
        eventually(lambda: login(self.broker, "ann")["password_expire_in_seconds"] < 3599)
        self.broker.reload('[dashboard]\npassword_expired_time = "1ms"\n')
        changed_at = time.time()
        ann.post("/users/ann/change_pwd", change, 204)
        self.broker.reload('[dashboard]\npassword_expired_time = "1h"\n')
        renewed = login(self.broker, "ann", password=change["new_pwd"])
        self.assertGreaterEqual(renewed["password_expire_in_seconds"],
                                3599.9 - (time.time() - changed_at))
        self.enterContext(Api(self.broker, token=renewed["token"])).get("/clients")
        self.assertIn("as administrator, password expired",
                      [x.get("detail") for x in self.audit()])
        self.assertNotIn(change["new_pwd"], json.dumps(self.audit()))


if __name__ == "__main__":
    unittest.main()

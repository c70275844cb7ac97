#!/usr/bin/env python3
"""`troupe import emqx` with the dashboard's OpenID Connect."""

import json
import unittest

from tests.cli.import_case import InFolder
from tests.support.oidc_provider import DASHBOARD, SECRET, Provider

ROLES = 'role_expr = ".app.role"'


class Oidc(InFolder):
    def setUp(self) -> None:
        super().setUp()
        self.provider = self.enterContext(Provider())

    def import_with(self, more: str, output: str = "made") -> str:
        self.made = self.folder / output
        return self.bring("emqx", self.write("cluster.hocon", f"""
            dashboard.sso.oidc {{
              backend = oidc, enable = true, provider = generic, require_pkce = false
              issuer = "{self.provider.issuer}", clientid = troupe, secret = {json.dumps(SECRET)}
              dashboard_addr = "{DASHBOARD}", name_var = "${{email}}", scopes = [openid, email]
              preferred_auth_methods = [client_secret_post, client_secret_basic, none]
              client_jwks = none, fallback_methods = [RS256], session_expiry = 30s
              {more}
            }}"""))

    def test_users_log_in_with_the_registered_client_and_the_role_of_their_claim(self) -> None:
        self.assertNotIn(SECRET, self.import_with(ROLES))
        self.assertEqual(["openid", "email"], self.settings()["dashboard"]["sso"]["oidc"]["scopes"])
        with self.serving(http=True) as broker:
            answer = self.provider.log_in(broker, sub="1", email="a@b", app={"role": "viewer"})
            self.provider.log_in(broker, 403, sub="2")
        self.assertEqual(("viewer", "a@b", "post"),
                         (answer["role"], answer["display_name"], self.provider.method))

    def test_the_login_stays_off_if_it_would_admit_more_or_cannot_work(self) -> None:
        for number, (more, advice) in enumerate((
                ("", "set roles_claim and roles"),
                ('role_expr = ".groups | first"', "set roles_claim and roles"),
                (ROLES + ', namespace_expr = ".branch"', "set roles_claim and roles"),
                (ROLES + ", force_mfa = true", "second factor"),
                (ROLES + ", preferred_auth_methods = [private_key_jwt]", "client_secret_post"))):
            self.assertIn(advice, self.import_with(more, f"made-{number}"))
            written = self.settings()["dashboard"]["sso"]["oidc"]
            self.assertEqual((False, SECRET), (written["enable"], written["secret"]), more)


if __name__ == "__main__":
    unittest.main()

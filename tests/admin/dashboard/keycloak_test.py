#!/usr/bin/env python3
"""Single sign-on in the browser, with Keycloak and a cluster behind a proxy."""

import json
import pathlib
import unittest
from typing import Any

from tests.admin.dashboard.browser import Browser
from tests.admin.dashboard.keycloak_server import Keycloak
from tests.admin.dashboard.pages import MESSAGES, TEXTS
from tests.admin.dashboard.proxy import Proxy
from tests.support.api import Api, log_in
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.operators import PASSWORD
from tests.support.targets.daemon import scratch_folder
from tests.support.waiting import eventually

SECRET = "the client's secret: 100% + more"
#: What Keycloak's console creates for a mapper of the type Group Membership.
GROUPS_MAPPER = {
    "name": "groups", "protocol": "openid-connect",
    "protocolMapper": "oidc-group-membership-mapper",
    "config": {"claim.name": "groups", "full.path": "false", "id.token.claim": "true"}}
NO_CLAIM = "the provider has sent no claim {}, so you have no role"
PROVIDER_DOWN = "the OpenID provider cannot log you in now, and the broker's log says why"
NOT_BEGUN = "this login was not begun in this browser tab"


class SingleSignOn(unittest.TestCase):
    """Keycloak takes long to start, so one story has all steps."""

    def setUp(self) -> None:
        self.proxy = Proxy(0)
        self.addCleanup(self.proxy.close)
        self.keycloak = Keycloak(pathlib.Path(self.enterContext(scratch_folder())))
        settings = {"enable": "true", "issuer": self.keycloak.issuer, "clientid": "troupe",
                    "secret": SECRET, "dashboard_addr": self.proxy.address,
                    "roles": "administrator=operators,auditor=auditors,ns:north::viewer=north",
                    "request_timeout": "1m"}
        self.cluster = self.enterContext(Cluster(
            *(f"dashboard.sso.oidc.{name}={value}" for name, value in settings.items()),
            TOLERATE_SLOW_DISKS, TOLERATE_STALLS, http=True))
        self.a, self.b, self.c = self.cluster.nodes
        self.root: Api = log_in(self.c)
        self.addCleanup(self.root.connection.close)
        self.serve_from(self.a)
        self.browser = self.enterContext(Browser())

    def serve_from(self, node: Node) -> None:
        assert node.http_port
        self.proxy.behind = node.http_port

    def as_root(self, method: str, path: str, status: int = 200) -> Any:
        self.root.connection.close()  # The node closes an idle connection.
        return self.root.expect(status, method, path)

    def open_afresh(self, language: str = "en", address: str = "") -> None:
        """Opens the login page in a browser that neither Troupe nor Keycloak knows."""
        self.texts = TEXTS[language]
        self.browser.send("Network.clearBrowserCookies")
        self.browser.open(self.proxy.address + "ready")
        self.browser.run(f"localStorage.clear(), localStorage['troupe.language'] = '{language}'")
        self.browser.open(address or self.proxy.address)

    def press_button(self) -> None:
        self.browser.click(self.texts["login.sso"])

    def fill_keycloaks_form(self, name: str) -> None:
        self.browser.fill("#kc-form-login #username", name)
        self.browser.fill("#kc-form-login #password", PASSWORD)

    def log_in(self, name: str, language: str = "en", address: str = "") -> None:
        self.open_afresh(language, address)
        self.press_button()
        self.fill_keycloaks_form(name)
        self.browser.press("Enter")

    def expect_user(self, name: str, role: str) -> None:
        shown = json.dumps(f"{name} {self.texts['role.' + role]}")
        self.browser.wait_for("document.querySelector('.caller')?.textContent === " + shown)

    def test_operators_log_in_through_a_restart_of_keycloak_and_the_loss_of_nodes(self) -> None:
        self.a_provider_that_is_down_stops_only_its_own_users()
        self.enterContext(self.keycloak)
        self.keycloak.administer("POST", "/clients", {
            "id": "troupe", "clientId": "troupe", "secret": SECRET,
            "redirectUris": [self.proxy.address + "api/v5/sso/oidc/callback"],
            "attributes": {"pkce.code.challenge.method": "S256"}})
        self.a_client_without_a_mapper_gives_no_role()
        self.keycloak.administer("POST", "/clients/troupe/protocol-mappers/models", GROUPS_MAPPER)
        self.groups_give_roles()
        self.a_login_survives_the_loss_of_its_node()
        self.a_restart_and_a_new_key_keep_the_persons()

    def a_provider_that_is_down_stops_only_its_own_users(self) -> None:
        password = self.a.ctl("user", "create", "local", "--role", "administrator").stdout
        for language, text in (("zh", MESSAGES[PROVIDER_DOWN]), ("en", PROVIDER_DOWN)):
            self.open_afresh(language)
            self.press_button()
            self.browser.wait_for_text(text)
        self.browser.fill("input[name=username]", "local")
        self.browser.fill("input[name=password]", password.strip().split(": ")[1])
        self.browser.press("Enter")
        self.expect_user("local", "administrator")

    def a_client_without_a_mapper_gives_no_role(self) -> None:
        for language, text in (("en", NO_CLAIM), ("zh", MESSAGES[NO_CLAIM])):
            self.log_in("ann", language)
            self.browser.wait_for_text(text.format('"groups"'))
        self.browser.open("about:blank")
        self.browser.open(self.proxy.address + "api/v5/sso/oidc/callback?state=1&code=2")
        self.browser.wait_for_text(MESSAGES[NOT_BEGUN])

    def groups_give_roles(self) -> None:
        self.log_in("bob", "zh")
        self.expect_user("bob", "auditor")
        self.as_root("POST", "/mt/ns/north", 204)
        # She begins at a node's own address, and keeps her page on the way through the proxy's.
        self.log_in("nina", address=f"http://127.0.0.1:{self.b.http_port}/#/clients?node=b")
        self.expect_user("nina", "viewer")
        self.assertEqual(self.proxy.address + "#/clients?node=b", self.browser.run("location.href"))

    def a_login_survives_the_loss_of_its_node(self) -> None:
        self.open_afresh()
        self.press_button()
        self.fill_keycloaks_form("ann")
        self.a.kill()
        self.serve_from(self.b)
        # The first login stores the user, which needs a leader.
        eventually(lambda: self.b.ctl("user", "create", "probe").returncode == 0
                   or self.b.ctl("user", "delete", "probe").returncode == 0)
        self.browser.press("Enter")
        self.expect_user("ann", "administrator")
        self.cluster.start(self.a)

        # The node dies after the callback. The second try needs no password.
        self.browser.click(self.texts["login.leave"])
        self.browser.send("Fetch.enable", patterns=[{"urlPattern": "*/sso/oidc/finish"}])
        self.browser.run("window.isOldPage = true")
        self.press_button()
        self.browser.wait_for("!window.isOldPage && !!document.querySelector('header .brand')"
                              " && !document.querySelector('noscript')")  # All files are loaded.
        self.b.kill()
        self.browser.send("Fetch.disable")
        self.browser.wait_for_text(self.texts["error.unreachable"])
        self.serve_from(self.a)
        self.browser.open("about:blank")
        self.browser.open(self.proxy.address)
        self.press_button()
        self.expect_user("ann", "administrator")
        self.cluster.start(self.b)

    def a_restart_and_a_new_key_keep_the_persons(self) -> None:
        with self.keycloak.down():
            self.browser.open("about:blank")
            self.browser.open(self.proxy.address + "#/keys")
            self.browser.wait_for_text("nina")
        self.keycloak.administer("POST", "/components", {
            "name": "next", "providerId": "rsa-generated", "config": {"priority": ["200"]},
            "providerType": "org.keycloak.keys.KeyProvider"})
        self.log_in("ann")
        self.expect_user("ann", "administrator")
        users = [x for x in self.as_root("GET", "/users") if x["backend"] == "oidc"]
        self.assertCountEqual(
            [("id-of-ann", "administrator"), ("id-of-bob", "auditor"),
             ("id-of-nina", "ns:north::viewer")], [(x["subject"], x["role"]) for x in users])
        eventually(lambda: self.as_root("GET", "/audit?who=(bob)")["data"])


if __name__ == "__main__":
    unittest.main()

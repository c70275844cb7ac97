#!/usr/bin/env python3
"""Authenticators and ACL sources, as an operator manages them on the dashboard."""

from __future__ import annotations

import json

from scripts.free_ports import free_port
from tests.admin.dashboard.data_pages import FRONT, DataPages
from tests.admin.dashboard.pages import main
from tests.support.access_service import ACCEPTED, TOKEN, WRONG_PASSWORD, AccessService, login_code
from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.targets.threaded_server import web_server
from tests.support.token_service import TokenService
from tests.support.waiting import eventually

HTTP = "password_based:http"


class Backends(DataPages):
    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(Broker(http=True))
        cls.api = cls.enterClassContext(Api(cls.broker, administrator(cls.broker)))
        cls.open_dashboard(cls.broker)

    def create(self, type_id: str, definition: dict[str, object]) -> None:
        self.click("backend.add")
        self.choose(f"{FRONT} select", type_id)
        self.enter({"url": f"http://127.0.0.1:{free_port()}/",
                    **{x: json.dumps(definition[x]) for x in ("headers", "body")}})
        self.click("act.test", f"{FRONT} button")
        self.browser.wait_for(f"!!{self.element(FRONT + ' [role=alert]')}")
        self.enter({"url": definition["url"]})
        self.probe_and_save()
        self.read("main table", str(definition["url"]))

    def check_reasons_on_the_page_of_a_client(self) -> None:
        with Client(self.broker.port) as refused, Client(self.broker.port) as accepted:
            refused.connect("atm", user="ann", password="wrong", code=WRONG_PASSWORD)
            self.go("client/atm")
            self.read(".notice", f"by {HTTP}: ")
            accepted.connect("atm", user="ann", password="from the service")
            self.read("main", f"{HTTP} (")
        self.see("authentication", "authenticators.title", HTTP)

    def test_a_hook_server_shows_why_it_is_down(self) -> None:
        self.api.post("/exhooks", {"name": "cipher", "url": f"http://127.0.0.1:{free_port()}",
                                   "failed_action": "ignore"})
        self.addCleanup(self.api.delete, "/exhooks/cipher")
        self.see("hooks", "hooks.title", "cipher")
        self.read("main table", "Connection refused")
        self.read("main table", self.texts["hooks.unknown"])

    def test_an_authenticator_is_created_edited_moved_disabled_and_deleted(self) -> None:
        service = self.enterContext(AccessService())
        self.see("authentication", "authenticators.title", "built_in_database")
        self.create(HTTP, service.authenticator())
        self.click("act.edit", row=HTTP)
        self.enter({"pool_size": 3})
        self.assertNotIn(TOKEN, self.browser.run("document.body.innerHTML"))
        self.probe_and_save()
        self.assertEqual(3, self.api.get(f"/authentication/{HTTP}")["pool_size"])
        self.assertEqual(ACCEPTED, login_code(self.broker.port, "ann", "from the service"))
        self.counted("success", 1)
        self.check_reasons_on_the_page_of_a_client()
        self.do("backend.up", HTTP)
        self.assertEqual(HTTP, self.api.get("/authentication")[0]["id"])
        self.read("tbody tr:first-child", HTTP)
        self.do("act.disable", HTTP)
        self.read("main table", self.texts["backend.disabled"])
        self.do("act.delete", HTTP)
        self.gone(HTTP)

    def test_the_form_takes_oauth2_and_keeps_its_secret(self) -> None:
        service = self.enterContext(web_server(lambda _: (204, "")))
        tokens = self.enterContext(TokenService())
        self.see("authentication", "authenticators.title", "built_in_database")
        self.click("backend.add")
        self.choose(f"{FRONT} select", HTTP)
        self.enter({"url": f"http://127.0.0.1:{service.port}", "oauth2": tokens.settings()})
        self.probe_and_save()
        self.addCleanup(self.api.delete, f"/authentication/{HTTP}")
        self.click("act.edit", row=HTTP)
        self.enter({"oauth2.scope": "logins"})
        self.assertNotIn("s3cret", self.browser.run("document.body.innerHTML"))
        self.probe_and_save()
        self.assertTrue(any(b"scope=logins" in x.body for x in tokens.requests))

    def test_the_form_of_a_jwt_back_end_asks_for_its_claims(self) -> None:
        self.see("authentication", "authenticators.title", "built_in_database")
        self.click("backend.add")
        self.choose(f"{FRONT} select", "jwt")
        self.choose(f"{FRONT} select[name=algorithm]", "hmac-based")
        self.enter({"secret": "a secret of the tokens"})
        self.click("act.test", f"{FRONT} button")
        self.read(f"{FRONT} [role=alert]", "name_claim, audience")
        self.enter({"name_claim": "sub", "audience": "any"})
        self.probe_and_save()
        self.addCleanup(self.api.delete, "/authentication/jwt")
        made = self.api.get("/authentication/jwt")
        self.assertEqual(("sub", "any"), (made["name_claim"], made["audience"]))

    def test_a_source_and_no_match_are_set_in_chinese(self) -> None:
        service = self.enterContext(AccessService())
        self.language = "zh"
        self.setUp()
        self.see("authorization", "acl_sources.title", self.texts["backend.no_match_allows"])
        self.create("http", service.source())
        self.read("main", self.texts["backend.no_match_denies"])
        self.click("backend.no_match")
        self.choose(f"{FRONT} select", "allow")
        self.click("backend.no_match", "dialog button")
        eventually(lambda: bool(self.api.get("/authorization/settings")["no_match"] == "allow"))
        self.done()
        self.click("backend.clear_cache")
        self.read(".said", self.texts["backend.cache_cleared"])
        self.do("act.delete", "/acl")


if __name__ == "__main__":
    main()

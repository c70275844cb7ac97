#!/usr/bin/env python3
"""Logins in the browser: tabs, LDAP, TOTP, expired passwords, and the users of tenants."""

from __future__ import annotations

import subprocess

from tests.admin.dashboard.pages import FOLDER, TEXTS, Pages, main
from tests.support.api import log_in
from tests.support.broker import ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.operators import PASSWORD, ldap_section, login, staff_directory, wrong_code
from tests.support.tenants import OPEN_HEAD_OFFICE

ASKS_PASSWORD = "!!document.querySelector('input[name=username]')"
HAS_MENU = "!!document.querySelector('nav#menu')"


class LoginPages(Pages):
    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(ConfiguredBroker("", OPEN_HEAD_OFFICE, http=True))
        cls.api = cls.enterClassContext(log_in(cls.broker))
        cls.open_dashboard(cls.broker)

    def setUp(self) -> None:
        super().setUp()
        self.log_out()

    def log_out(self, language: str = "en") -> None:
        self.texts = TEXTS[language]
        self.browser.run("localStorage.clear()")
        self.browser.run(f"localStorage['troupe.language'] = '{language}'")
        self.browser.open("about:blank")
        self.browser.open(self.address)
        self.browser.wait_for(ASKS_PASSWORD)
        self.browser.complaints.clear()

    def add_user(self, name: str, role: str = "viewer") -> None:
        self.api.post("/users", {"username": name, "password": PASSWORD, "role": role})

    def send_password(self, name: str, password: str = PASSWORD) -> None:
        self.browser.fill("input[name=username]", name)
        self.browser.fill("input[name=password]", password)
        self.browser.press("Enter")


class Logins(LoginPages):
    def test_a_login_lasts_across_tabs_and_a_logout_ends_it_in_all(self) -> None:
        first = self.browser.tab
        second = self.browser.new_tab()
        self.addCleanup(self.browser.close_other_tabs)
        self.addCleanup(self.browser.use_tab, first)
        self.browser.open(self.address)
        self.browser.wait_for(ASKS_PASSWORD)
        self.send_password("ann", self.password)
        self.browser.wait_for(HAS_MENU)
        self.browser.new_tab()
        self.browser.open(self.address)
        self.browser.wait_for(HAS_MENU)
        self.browser.use_tab(first)
        self.browser.click(self.texts["login.leave"])
        self.browser.wait_for(ASKS_PASSWORD)
        self.browser.use_tab(second)
        self.browser.wait_for(ASKS_PASSWORD)

    def test_the_form_replaces_the_frame_when_the_texts_come_last(self) -> None:
        # The browser holds back the dictionaries until the interception ends.
        self.addCleanup(self.browser.send, "Fetch.disable")
        self.browser.send("Fetch.enable", patterns=[
            {"urlPattern": f"*/{x.name}"} for x in FOLDER.iterdir()
            if b'"menu.skip":' in x.read_bytes()])
        self.browser.open(self.address)
        self.browser.wait_for("performance.getEntriesByType('resource')"
                              ".some(x => x.name.endsWith('/api/v5/whoami'))")
        self.assertFalse(self.browser.run(ASKS_PASSWORD))
        self.browser.send("Fetch.disable")
        self.browser.wait_for(ASKS_PASSWORD)
        self.assertFalse(self.browser.run("!!document.querySelector('header')"))

    def test_a_user_enrols_for_totp_in_both_languages(self) -> None:
        for language in TEXTS:
            name = f"otto-{language}"
            self.add_user(name)
            self.log_out(language)
            self.send_password("ann", self.password)
            self.see("keys", "keys.title", name)
            self.do("mfa.require", name)
            self.browser.wait_for_text(self.texts["mfa.pending"])

            self.log_out(language)
            self.send_password(name)
            secret = self.browser.wait_for("document.querySelector('.secret')?.innerText")
            self.browser.wait_for("document.querySelector('.qr path')?.getBBox().width > 20")
            self.browser.fill("input[name=code]", wrong_code(secret))
            self.browser.press("Enter")
            self.browser.wait_for_text(self.texts["login.wrong_code"])
            code = subprocess.check_output(["oathtool", "--totp", "--base32", secret], text=True)
            self.browser.fill("input[name=code]", code.strip())
            self.browser.press("Enter")
            self.browser.wait_for(HAS_MENU)

            self.log_out(language)
            self.send_password(name)
            self.browser.focus("input[name=code]")
            self.assertNotIn(secret, self.browser.text())

    def test_an_expired_password_leads_to_its_change(self) -> None:
        self.add_user("eve")
        self.send_password("eve")
        self.browser.wait_for(HAS_MENU)
        self.addCleanup(self.broker.reload, "")
        self.broker.reload('[dashboard]\npassword_expired_time = "1ms"\n')
        self.go("clients")
        self.browser.wait_for_text(self.texts["password.expired"])
        self.browser.click(self.texts["act.cancel"])
        self.send_password("eve")
        self.browser.fill("input[name=old_pwd]", PASSWORD)
        self.browser.fill("input[name=new_pwd]", "a newer password")
        self.browser.fill("input[name=repeated]", "a typing error")
        self.browser.press("Enter")
        self.browser.wait_for_text(self.texts["password.differs"])
        self.browser.fill("input[name=repeated]", "a newer password")
        self.browser.press("Enter")
        self.browser.wait_for(ASKS_PASSWORD)
        self.broker.reload('[dashboard]\npassword_expired_time = "1d"\n')
        self.send_password("eve", "a newer password")
        self.browser.wait_for_text(self.texts["password.expires"].split("{")[0])

        self.browser.click(self.texts["password.title"])
        for field, text in (("old_pwd", "a newer password"), ("new_pwd", PASSWORD),
                            ("repeated", PASSWORD)):
            self.browser.fill(f"input[name={field}]", text)
        self.browser.press("Enter")
        self.browser.wait_for(ASKS_PASSWORD)
        login(self.broker, "eve")

    def test_the_form_offers_the_directory_and_local_users(self) -> None:
        if "ldap" not in troupe("--version").stdout.partition("switched off")[0]:
            self.skipTest("this build has no LDAP")
        directory = self.enterContext(staff_directory())
        self.addCleanup(self.broker.reload, "")
        self.broker.reload(ldap_section(directory.port))
        for backend, password, name in (("ldap", PASSWORD, "ldap:ann"),
                                        ("local", self.password, "ann")):
            self.log_out()
            self.browser.choose("select[name=backend]", backend)
            self.send_password("ann", password)
            self.browser.wait_for(f"document.querySelector('.caller b')?.innerText === '{name}'")


class Tenants(LoginPages):
    def submit(self, **fields: str) -> None:
        for name, text in fields.items():
            self.browser.fill(f"dialog input[name={name}]", text)
        self.browser.press("Enter")

    def test_the_head_office_creates_a_tenant_with_limits_a_key_and_a_user(self) -> None:
        self.send_password("ann", self.password)
        self.see("tenants", "tenants.title")
        self.browser.click(self.texts["tenant.add"])
        self.submit(name="south", max_sessions="20", messages="fast")
        self.browser.wait_for("!!document.querySelector('dialog [role=alert]')")
        self.submit(messages="100/s")
        self.done()
        self.browser.wait_for_text("0 / 20")
        self.browser.click(self.texts["tenant.limits"], "main button", "south")
        self.submit(max_sessions="30")
        self.browser.wait_for_text("0 / 30")
        self.assertEqual(
            "100/s", self.api.get("/mt/ns/south/config")["limiter"]["tenant"]["messages"]["rate"])

        self.see("keys", "keys.title", "ann")
        for label, fields in (("key.add", {"name": "till"}),
                              ("people.add", {"username": "sam", "password": PASSWORD})):
            self.browser.click(self.texts[label])
            self.browser.choose("select[name=namespace]", "south")
            self.submit(**fields)
            self.done()
        self.assertEqual("ns:south::viewer", self.api.get("/api_key/till")["role"])
        self.assertEqual("ns:south::viewer", login(self.broker, "sam")["role"])

        self.see("tenants", "tenants.title", "south")
        self.do("act.delete", "south")
        self.gone("south")

    def test_the_pages_of_a_tenants_user_meet_no_refusal(self) -> None:
        self.api.post("/mt/ns/north", status=204)
        self.api.post("/authentication/password_based:built_in_database/users",
                      {"user_id": "atm", "password": PASSWORD, "namespace": "north"}, 201)
        client = self.enterContext(Client(self.broker.port))
        client.connect("atm-1", user="atm", password=PASSWORD)
        client.subscribe("cash/#")
        reading = {"": ("home.title", ""),
                   "tenant": ("overview.title", "north"), "clients": ("clients.title", "atm-1"),
                   "topics": ("topics.title", "cash/#"), "retained": ("retained.title", ""),
                   "users": ("users.title", "atm"), "devices": ("devices.title", ""),
                   "device-kinds": ("kinds.title", ""), "jobs": ("jobs.title", ""),
                   "files": ("files.title", ""), "streams": ("streams.title", ""),
                   "groups": ("groups.title", ""), "delayed": ("delayed.title", "")}
        tool = {"tool": ("tool.title", "")}
        for role, language, pages in (
                ("administrator", "zh", {**reading, **tool, "keys": ("keys.title", "north")}),
                ("viewer", "en", reading), ("publisher", "en", tool)):
            self.add_user(role, f"ns:north::{role}")
            self.log_out(language)
            self.send_password(role)
            self.browser.wait_for(HAS_MENU)
            self.see("", "home.title" if "" in pages else "tool.title")
            self.assertEqual({f"#/{x}" for x in pages}, set(self.browser.run(
                "[...document.querySelectorAll('nav#menu section a')].map(x => x.hash)")))
            for page, (title, text) in pages.items():
                self.see(page, title, text)
            if "clients" in pages:
                for tab in ("", "queue", "flight", "trace"):
                    self.see(f"client/atm-1?tab={tab}", "clients.title", "127.0.0.1:")
            self.see("nodes", "error.no_page")
            self.assertEqual([], [x for x in self.browser.complaints if "status of 401" not in x])


if __name__ == "__main__":
    main()

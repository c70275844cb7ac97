#!/usr/bin/env python3
"""An operator manages hook servers, listeners and settings, and looks at certificates."""

from __future__ import annotations

import pathlib
import re
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

from scripts.free_ports import free_port
from tests.admin.dashboard.device_pages import DevicePages
from tests.admin.dashboard.pages import TEXTS, main
from tests.support.api import log_in
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.paths import ROOT
from tests.support.tls_files import TlsFiles


class System(DevicePages):
    tls: TlsFiles

    @classmethod
    def setUpClass(cls) -> None:
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        cls.tls = TlsFiles(pathlib.Path(folder))
        cls.broker = cls.enterClassContext(
            Broker("shards.count=2", "allow_anonymous=true", http=True))
        cls.api = cls.enterClassContext(log_in(cls.broker))
        cls.open_dashboard(cls.broker)

    def languages(self) -> Iterator[str]:
        for language in TEXTS:
            self.use_language(language)
            yield language

    def save(self, settings: dict[str, Any]) -> None:
        self.enter(settings)
        self.submit()
        self.reconnect_api()

    def expect_fields(self, names: list[str]) -> None:
        self.assertIn("url", names)
        self.browser.wait_for("!!document.querySelector('dialog [name]')")
        fields = self.browser.run(
            "[...document.querySelectorAll('dialog [name]')].map(x => x.name.split('.')[0])")
        self.assertEqual(set(), set(names) - set(fields))

    def test_the_menu_names_the_user_and_links_to_the_manual(self) -> None:
        for language in self.languages():
            self.expect("nav .caller", [f"ann {self.texts['role.administrator']}"])
            page = "README.zh-CN.html" if language == "zh" else "index.html"
            self.expect(f"nav a[href='manual/{page}']", [self.texts["menu.manual"]])

    def test_a_hook_server_is_added_edited_and_deleted(self) -> None:
        settings = (ROOT / "docs/reference/hooks.md").read_text().split("\n## Settings\n")[1]
        settings = settings.split("\n## ")[0]
        url = f"http://127.0.0.1:{free_port()}"
        for language in self.languages():
            self.see("hooks", "hooks.title")
            self.click("hooks.add")
            self.expect_fields(re.findall(r"^\| `(\w+)` \|", settings, re.M))
            # With deny, a server that does not answer would stop all clients.
            self.expect_refusal("启用" if language == "zh" else "enable",
                                name="cipher", url=url, request_timeout="1s")
            self.choose("dialog [name=failed_action]", "ignore")
            self.save({"queue_max": 77})
            self.expect_row("cipher", url)
            self.click("act.edit", row="cipher")
            self.save({"inflight_max": 9})
            stored = self.api.get("/exhooks/cipher")
            self.assertEqual(["ignore", 9, 77], [
                stored[x] for x in ("failed_action", "inflight_max", "queue_max")])
            self.do("act.delete", "cipher")
            self.read("main", self.texts["hooks.none"])

    def test_a_listener_is_added_edited_and_deleted(self) -> None:
        for _ in self.languages():
            port = free_port()
            self.see("listeners", "listeners.title")
            self.click("listener.add")
            self.expect_refusal("bind", name="branch", bind="no address")
            self.save({"bind": f"127.0.0.1:{port}", "max_connections": 5})
            self.expect_row("tcp:branch", self.texts["state.running"])
            with Client(port) as client:
                client.connect("atm")
            self.click("act.edit", row="tcp:branch")
            self.choose("dialog [name=retain_available]", "false")
            self.save({"max_connections": "infinity", "mountpoint": "7", "max_qos_allowed": 1,
                       "versions": "5.0\n3.1.1", "tcp_options": {"nodelay": False}})
            self.assertEqual(
                {"bind": f"127.0.0.1:{port}", "max_connections": "infinity", "mountpoint": "7",
                 "max_qos_allowed": 1, "retain_available": False, "versions": ["5.0", "3.1.1"],
                 "tcp_options.nodelay": False},
                self.api.get("/configs_changed")["sections"]["listeners.tcp.branch"]["values"])
            self.click("act.edit", row="tcp:branch")
            self.submit(mountpoint="")
            self.assertEqual("", self.api.get("/listeners/tcp:branch")["mountpoint"])
            self.do("act.delete", "tcp:branch")
            self.gone("tcp:branch")

    def test_the_certificates_of_a_new_tls_listener_are_listed(self) -> None:
        for _ in self.languages():
            self.see("certificates", "certificates.title", self.texts["certificates.none"])
            self.see("listeners", "listeners.title")
            self.click("listener.add")
            self.choose("dialog select", "ssl")
            self.choose("dialog [name='ssl_options.verify']", "verify_peer")
            self.save({"name": "atms", "bind": "127.0.0.1:0", "ssl_options": {
                "certfile": self.tls.certificate, "keyfile": self.tls.key,
                "cacertfile": self.tls.ca}})
            self.see("certificates", "certificates.title")
            self.expect_row("CN=localhost", "ssl:atms", str(self.tls.certificate),
                            self.texts["device_certificate.days_left"].format(n=1))
            self.expect_row("CN=Test CA", self.texts["certificates.kind.ca"])
            self.api.delete("/listeners/ssl:atms")
            self.go("listeners")

    def test_a_setting_is_found_changed_and_undone(self) -> None:
        for _ in self.languages():
            self.see("settings", "settings.title", "mqtt.max_packet_size")
            self.browser.fill("main [name=key]", "retainer.max_p")
            self.expect(".section b", ["retainer.max_payload_size"])
            self.click("settings.subject.topics", "[role=tab]")
            self.read(".section b", "delayed.enable")
            self.browser.fill("[name='retainer.max_payload_size']", "large")
            self.browser.fill("[name='retainer.max_retained_messages']", "50")
            self.browser.press("Enter")
            self.read("[data-key='retainer.max_payload_size'] [role=alert]", "large")
            self.assertEqual({}, self.api.get("/configs_changed")["sections"])
            self.browser.fill("[name='retainer.max_payload_size']", "2KB")
            self.browser.press("Enter")
            self.expect(".saving", [])
            self.choose("[name='delayed.enable']", "false")
            self.click("settings.save")
            self.expect(".saving", [])
            self.reconnect_api()
            self.assertFalse(self.api.get("/mqtt/delayed")["enable"])
            self.click("settings.subject.changed", "[role=tab]")
            self.expect_row("max_payload_size = 2KB", "max_retained_messages = 50")
            self.click("settings.undo", row="max_payload_size = 2KB")
            bound = self.texts["impact.is.at_most"].format(n=0)
            self.expect("dialog .impact li", [f"{self.texts['impact.of.settings']} 2",
                                              f"{self.texts['impact.of.connections']} {bound}"])
            self.click("act.cancel", "dialog button")
            self.done()
            for changed in ("max_payload_size = 2KB", "enable = false"):
                self.do("settings.undo", changed)
                self.gone(changed)
            self.assertEqual("256MB", self.api.get("/mqtt/retainer")["max_payload_size"])

    def test_lists_and_a_setting_outside_the_sections_are_edited(self) -> None:
        def change(key: str, edit: Callable[[], object]) -> Any:
            self.see(f"settings?key={key}", "settings.title", key)
            edit()
            self.click("settings.save")
            self.expect(".saving", [])
            self.reconnect_api()
            return next(x["value"] for x in self.api.get("/configs_schema")["settings"]
                        if x["key"] == key)

        def add_three() -> None:
            for number, topic in enumerate(("one", "<img src=x>", "three"), 1):
                self.click("settings.add_entry")
                self.browser.fill(f"[name='{topics}.{number}.topic']", topic)
            self.choose(f"[name='{topics}.3.qos']", "1")

        def move_the_last_and_remove_the_first() -> None:
            self.click("rule.up", ".entries li:nth-child(3) button")
            self.click("act.remove", ".entries li:first-child button")

        self.use_language("en")
        topics, versions = "auto_subscribe.topics", "listeners.tcp.default.versions"
        self.assertEqual(3, len(change(topics, add_three)))
        self.assertEqual([("three", "1"), ("<img src=x>", "0")], [
            (x["topic"], x["qos"]) for x in change(topics, move_the_last_and_remove_the_first)])
        self.assertEqual(["5.0", "3.1"], change(
            versions, lambda: self.browser.fill(f"[name='{versions}']", "5.0\n\n 3.1 \n")))
        self.assertIs(False, change(
            "allow_anonymous", lambda: self.choose("[name=allow_anonymous]", "false")))
        for key in (topics, versions, "allow_anonymous"):
            self.api.post(f"/configs_reset/{key}")


if __name__ == "__main__":
    main()

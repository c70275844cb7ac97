#!/usr/bin/env python3
"""An auditor searches and verifies the audit log."""

from __future__ import annotations

from tests.admin.dashboard.device_pages import DevicePages
from tests.admin.dashboard.pages import main
from tests.support.api import log_in
from tests.support.audit import send_commands
from tests.support.broker import Broker
from tests.support.devices import Registry


class AuditSearch(DevicePages):
    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(Broker("shards.count=2", http=True))
        cls.api = cls.enterClassContext(log_in(cls.broker))
        cls.open_dashboard(cls.broker)

    def test_a_command_is_found_by_device_user_and_time(self) -> None:
        self.reconnect_api()
        Registry(self.api).device("vault")
        with log_in(self.broker, "carol") as carol:
            carol.post("/publish", {"topic": "<b>open", "payload": "", "qos": 1,
                                    "receipt_for": "vault"}, 202)
        send_commands(self.api, range(200))
        for language in ("en", "zh"):
            self.use_language(language)
            self.see("device/vault?tab=commands", "devices.title", "user carol")
            self.assertNotIn("carol", self.see("audit", "audit.title", "cmd/atm-199"))
            self.browser.fill("main [name=device]", "vault")
            self.expect("main tbody .name", ["user carol", "user root"])
            self.browser.fill("main [name=who]", "carol")
            self.expect("main tbody .name", ["user carol"])
            self.expect_row(self.texts["audit.command"], "<b>open", "vault")
            self.browser.fill("main [name=until]", "1h")
            self.read("main", self.texts["filter.none"])
            self.click("audit.verify")
            self.read("main", self.texts["audit.verified"].removesuffix("{n}"))


if __name__ == "__main__":
    main()

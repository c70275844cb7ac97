#!/usr/bin/env python3
"""An operator follows the alarm about expiring certificates to a job that renews them."""

from __future__ import annotations

import pathlib
import tempfile

from tests.admin.dashboard.device_pages import DEVICE_LINKS, DevicePages
from tests.admin.dashboard.pages import main
from tests.support.api import log_in
from tests.support.broker import Broker
from tests.support.device_pki import Ca, TlsDevice
from tests.support.devices import Registry


class Certificates(DevicePages):
    @classmethod
    def setUpClass(cls) -> None:
        ca = Ca(pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory())))
        cls.broker = cls.enterClassContext(Broker(*ca.listener(), http=True))
        cls.api = cls.enterClassContext(log_in(cls.broker))
        registry = Registry(cls.api)
        for name, days in (("atm-1", 5.5), ("atm-2", 300)):
            identity = ca.issue(f"CN={name}", days)
            registry.device(name, credential={"fingerprint": identity.fingerprint})
            cls.enterClassContext(TlsDevice(cls.broker.port_of("ssl:default"), name,
                                            ca.context(identity))).connect(name)
            registry.wait_for_status(name, "online")
        cls.open_dashboard(cls.broker)

    def test_the_alarm_leads_to_the_devices_and_to_a_job(self) -> None:
        self.see("alarms", "alarms.title",
                 self.texts["alarm.device_certificates"].format(days=30, devices=1, expired=0))
        self.browser.click_element(self.element("a.remedy[href*=certificate_days_left]"))
        self.expect(DEVICE_LINKS, ["atm-1"])
        self.expect_row("atm-1", self.texts["device_certificate.days_left"].format(n=5))
        self.click("device_certificate.renew")
        self.count_target(1, id="renew", percentages="100")
        self.submit()
        self.reconnect_api()
        self.assertEqual({"operation": "renew-certificate"},
                         self.api.get("/jobs/renew")["document"])

    def test_an_import_counts_disconnections_and_leaves_a_pending_credential(self) -> None:
        self.see("device-import", "devices.title")
        self.choose_file("new.csv", b"name,certificate\natm-2," + b"ab" * 32 + b"\n")
        self.run_import(dry_run=False)
        self.expect_facts({"import.disconnected": "0"})
        self.browser.click_element(self.element("[name=replace_credentials]"))
        self.run_import(dry_run=True)
        self.expect_facts({"import.would_disconnect": "1"})
        self.see("device/atm-2?tab=credentials", "devices.title", self.texts["credential.pending"])
        self.expect_facts({"device_certificate.issuer": "CN=Device CA"})


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""The page of streams, and the readings on a device's page."""

from __future__ import annotations

import json

from tests.admin.dashboard.device_pages import DevicePages
from tests.admin.dashboard.fleet import MARKUP
from tests.admin.dashboard.pages import main
from tests.support.api import log_in
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.devices import Registry
from tests.support.streams import publish_all


class Streams(DevicePages):
    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(Broker("allow_anonymous=true", "shards.count=4",
                                                  http=True))
        cls.api = cls.enterClassContext(log_in(cls.broker))
        cls.open_dashboard(cls.broker)

    def test_a_new_stream_gives_a_device_its_table_and_charts(self) -> None:
        registry = Registry(self.api)
        registry.kind("atm")
        registry.device("atm-1")
        self.see("device/atm-1?tab=readings", "devices.title", self.texts["readings.no_stream"])
        self.see("streams", "streams.title", self.texts["streams.none"])
        self.click("stream.add")
        self.expect_refusal("not a topic filter", name="plant", topic_filter="plant/#/x")
        self.submit(topic_filter="plant/#", size="1MB")
        self.expect_row("plant", "plant/#")

        self.reconnect_api()
        self.api.post("/streams", {"name": "empty", "topic_filter": "nothing/#"})
        with registry.connect(self.broker.port, "atm-1") as device:
            publish_all(device, [
                ("plant/1", json.dumps({"cash": 90 - i, "room": {"celsius": 20.5},
                                        "note": MARKUP}).encode()) for i in range(3)])
        with Client(self.broker.port).connect("other") as other:
            publish_all(other, [("plant/2", b"17"), ("plant/3", b"\xff\x00")])

        for language in ("en", "zh"):
            self.use_language(language)
            text = self.see("device/atm-1?tab=readings", "devices.title", '"cash": 88')
            self.assertNotIn("plant/2", text)
            self.expect("main figcaption", ["cash", "room.celsius"])
            self.browser.wait_for("document.querySelectorAll('main figure canvas').length === 2")
            self.read("main tbody tr:first-child", '"cash": 88')
            self.see("streams/plant", "streams.title", "ff 00")
            self.expect_row("plant/2", "other", "17")
        self.browser.fill("main [name=topic]", "plant/2")
        self.gone("plant/1")
        self.expect("main figcaption", [self.texts["readings.value"]])

        self.click("act.edit")
        self.submit(retention="2h")
        self.expect_facts({"stream.retention": "2 小时"})
        self.do("act.delete")
        self.expect("main tbody a.name", ["empty"])


if __name__ == "__main__":
    main()

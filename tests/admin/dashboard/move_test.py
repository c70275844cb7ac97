#!/usr/bin/env python3
"""The home page's panel of a move."""

from __future__ import annotations

import pathlib
import tempfile

from tests.admin.dashboard.device_pages import DevicePages
from tests.admin.dashboard.pages import main
from tests.support.api import Api, administrator
from tests.support.broker_pair import OtherBroker, linked_broker
from tests.support.client import Client


class MovePanel(DevicePages):
    other: OtherBroker

    @classmethod
    def setUpClass(cls) -> None:
        cls.other = cls.enterClassContext(OtherBroker())
        cls.broker = cls.enterClassContext(linked_broker(cls.other, "move.username=troupe"))
        cls.api = cls.enterClassContext(Api(cls.broker, administrator(cls.broker)))
        cls.open_dashboard(cls.broker)

    def move(self, command: str, rows: list[str], code: int = 0) -> None:
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "list.csv"
        file.write_text("\n".join(["clientid,branch", *rows]))
        done = self.broker.ctl("move", command, file)
        self.assertEqual(code, done.returncode, done.stderr)

    def test_it_shows_the_devices_of_each_branch_on_both_sides(self) -> None:
        self.see("", "home.title", self.texts["move.none"])
        rows = [f"atm-{n},{'<img src=x>' if n < 3 else f'branch-{n}'}" for n in range(12)]
        for n in range(3):
            with Client(self.other.port).connect(f"atm-{n}", clean=False, expiry=600) as device:
                device.subscribe(f"cmd/atm-{n}", 1)
        self.enterContext(Client(self.other.port)).connect("clean")
        rows += ["clean,<img src=x>", "typo,<img src=x>"]
        self.move("status", rows)
        self.move("take", [*rows[:2], *rows[-2:]], code=1)
        self.browser.open(self.address)
        self.see("", "home.title", "2 of 14 listed devices are on Troupe.")
        first = "document.querySelector('.panel tbody tr')"
        cells = self.browser.run(f"[...{first}.cells].map(x => x.innerText.trim())")
        self.assertEqual(["<img src=x>", "2", "1", "1", "1"], cells[:5])
        self.browser.click("2 more")
        self.browser.wait_for(f"{first}.parentNode.rows.length === 10")
        self.addCleanup(self.use_language, "en")
        self.use_language("zh")
        self.see("", "home.title", "清单中的 14 台设备已有 2 台在 Troupe 上。")


if __name__ == "__main__":
    main()

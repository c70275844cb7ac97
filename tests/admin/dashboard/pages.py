"""What the tests of the pages share: a broker with a fleet, and an administrator's
browser before it."""

from __future__ import annotations

import json
import os
import pathlib
import re
import unittest
from typing import Any

from tests.admin.dashboard.browser import Browser
from tests.admin.dashboard.fleet import SETTINGS, Fleet, everybody
from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.paths import ROOT


class Text(str):
    """A text of the dictionaries, whose `format` knows plurals such as `{n:row|rows}`."""

    def format(self, *_: object, **values: object) -> str:
        return re.sub(r"\{(\w+):([^|}]+)\|([^}]+)\}",
                      lambda x: x[2 if str(values[x[1]]) == "1" else 3], self).format(**values)


#: The pages as the build made them.
FOLDER = pathlib.Path(os.environ.get("TROUPE_DASHBOARD_FOLDER", "build/dashboard"))
TEXTS = {name: json.loads((ROOT / f"admin/dashboard/texts/{name}.json").read_text(),
                          object_hook=lambda x: {key: Text(text) for key, text in x.items()})
         for name in ("en", "zh")}
#: The Chinese text of each pattern of the broker's messages.
MESSAGES = json.loads((ROOT / "admin/dashboard/texts/messages.zh.json").read_text())
#: What Chromium says of every answer that is no success, however expected.
REFUSED = "Failed to load resource: the server responded with a status of 4"
UNAVAILABLE = "Failed to load resource: the server responded with a status of 503"
WRONG = ("undefined", "NaN", "[object", "{n}", "{n:", "{id}", "{node}", "Invalid Date")


class Pages(unittest.TestCase):
    """The tests of a class share all of it, and leave it as they found it."""

    broker: Any
    api: Api
    fleet: Fleet
    browser: Browser
    address: str
    password: str
    texts = TEXTS["en"]
    #: In a cluster, a poll fails with 503 while another node stalls, and a later one succeeds.
    clustered = False

    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = Broker(*SETTINGS, http=True)
        cls.addClassCleanup(cls.broker.close)
        cls.look_at(cls.broker, [cls.broker.port])

    @classmethod
    def look_at(cls, node: Any, ports: list[Any]) -> None:
        cls.api = Api(node, administrator(node))
        cls.addClassCleanup(cls.api.connection.close)
        cls.fleet = everybody(cls.api, ports)
        cls.addClassCleanup(cls.fleet.close)
        cls.open_dashboard(node)

    @classmethod
    def open_dashboard(cls, node: Any) -> None:
        """Creates the administrator ann, and logs her in on the node's dashboard."""
        made = node.ctl("user", "create", "ann", "--role", "administrator")
        assert made.returncode == 0, made.stderr
        cls.password = made.stdout.strip().split(": ")[1]
        cls.browser = Browser()
        cls.addClassCleanup(cls.browser.close)
        cls.address = f"http://127.0.0.1:{node.http_port}/"
        cls.log_in()

    @classmethod
    def log_in(cls, name: str = "ann", password: str = "", address: str = "") -> None:
        cls.browser.open("about:blank")
        cls.browser.open(address or cls.address)
        cls.browser.fill("input[name=username]", name)
        cls.browser.fill("input[name=password]", password or cls.password)
        cls.browser.press("Enter")
        cls.browser.wait_for("!!document.querySelector('nav, [role=alert]')")

    def setUp(self) -> None:
        self.browser.complaints.clear()

    def tearDown(self) -> None:
        expected = (REFUSED, UNAVAILABLE) if self.clustered else (REFUSED,)
        complaints = [x for x in self.browser.complaints if not x.startswith(expected)]
        self.assertEqual([], complaints)
        # No text of a client has become a part of the page.
        self.assertFalse(self.browser.run("!!document.querySelector('img')"))
        self.assertNotEqual("taken", self.browser.run("document.title"))

    def go(self, page: str) -> None:
        """Waits until the previous page is gone. The new one may still be loading."""
        self.browser.run(f"location.hash = {json.dumps('#/' + page)}")
        self.browser.wait_for("!!document.querySelector('main#main, main.login')")

    def see(self, page: str, title: str, some: str = "") -> str:
        """Goes there and waits until it is complete. @returns its text"""
        self.go(page)
        self.browser.wait_for("(document.querySelector('h1')?.innerText ?? '')"
                              f".includes({json.dumps(self.texts[title])})")
        self.browser.wait_for_text(some)
        waiting = json.dumps(self.texts["wait"])
        self.browser.wait_for(f"!document.body.innerText.includes({waiting})")
        alert = "document.querySelector('[role=alert]')"
        if self.clustered:
            self.browser.wait_for(f"!{alert}")
        else:
            self.assertIsNone(self.browser.run(f"{alert}?.innerText"), page)
        text = self.browser.text()
        for wrong in WRONG:
            self.assertNotIn(wrong, text, page)
        return text

    def do(self, label: str, row: str = "") -> None:
        """What a button says, and the button of its dialog once more."""
        self.browser.click(self.texts[label], "main button", row)
        self.browser.click(self.texts[label], "dialog button")
        self.done()

    def gone(self, text: str) -> None:
        self.browser.wait_for("!document.querySelector('main').innerText"
                              f".includes({json.dumps(text)})")

    def done(self) -> None:
        self.browser.wait_for("!document.querySelector('dialog')")


def main() -> None:
    unittest.main()

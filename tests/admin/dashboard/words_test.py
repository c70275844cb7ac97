#!/usr/bin/env python3
"""The dashboard speaks to operators, offers each role what it can do, and fits a laptop."""

from __future__ import annotations

import json
import re
import socket

from tests.admin.dashboard.device_pages import FILE_LISTENER, DevicePages
from tests.admin.dashboard.fleet import BAD_LOGIN, USERS
from tests.admin.dashboard.pages import TEXTS, main
from tests.support.api import log_in
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.devices import Registry
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.waiting import eventually

FOR_PROGRAMS = r"PUT|POST|GET /|\?\w+=| --\w|troupe ctl|_invalid"
ENGLISH = r"[a-z]+ [a-z]+ [a-z]+"
PASSWORD = "a long password"
MENU = "[...document.querySelectorAll('nav#menu section a')].map(x => x.hash.slice(2))"


class OneBroker(DevicePages):
    registry: Registry

    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(
            Broker("allow_anonymous=true", OPEN_HEAD_OFFICE, *FILE_LISTENER, http=True))
        cls.api = cls.enterClassContext(log_in(cls.broker))
        cls.registry = Registry(cls.api)
        cls.open_dashboard(cls.broker)


class Words(OneBroker):
    deaf: str

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        held = cls.enterClassContext(socket.socket())
        held.bind(("127.0.0.1", 0))
        cls.deaf = f"127.0.0.1:{held.getsockname()[1]}"
        cls.api.post(USERS, {"user_id": "till", "password": "secret"}, 201)
        cls.api.post("/connectors", {"type": "mqtt", "name": "far", "server": cls.deaf}, 201)

    def expect_plain(self, selector: str) -> None:
        text = self.browser.wait_for(f"{self.element(selector)}?.innerText")
        self.assertNotRegex(text, FOR_PROGRAMS)
        if self.texts is TEXTS["zh"]:
            self.assertNotRegex(text, ENGLISH)

    def test_common_mistakes_are_explained_in_the_words_of_the_dashboard(self) -> None:
        self.registry.device("atm-1")
        for language in TEXTS:
            self.use_language(language)
            for page, button, fields in (
                    ("users", "user.add", {"user_id": "till", "password": "x"}),
                    ("keys", "people.add", {"username": "bob", "password": "short"}),
                    ("keys", "key.add", {"name": "ci", "scopes": "everything"}),
                    ("connectors", "connectors.add", {"name": "far", "server": self.deaf}),
                    ("connectors", "connectors.add", {"name": "near", "server": "a b:c"}),
                    ("listeners", "listener.add", {"name": "default", "bind": "127.0.0.1:0"}),
                    ("listeners", "listener.add", {"name": "A B", "bind": "127.0.0.1:0"}),
                    ("tenants", "tenant.add", {"name": "北方"}),
                    ("device/atm-1?tab=commands", "receipt.send", {"topic": "a/#"})):
                self.go(page)
                self.click(button)
                self.send_form(**fields)
                self.expect_plain("dialog [role=alert]")
                self.click("act.cancel", "dialog button")
            self.go("device-import")
            self.choose_file("devices.xlsx", b"PK\x03\x04 a workbook")
            self.click("import.dry_run")
            self.expect_plain("main [role=alert]")
            self.choose_file("devices.csv",
                             "name,kind,secret\natm-1,atm,another\n终端,atm,\n".encode())
            self.run_import(dry_run=True)
            self.read(".report .notice", self.texts["import.replace_credentials"])
            self.expect_plain(".report .notice")
            self.expect_row("终端")

    def test_a_refused_login_names_what_has_refused_it(self) -> None:
        with Client(self.broker.port) as client:
            client.connect("guess", user="till", password="wrong", code=BAD_LOGIN)
        self.see("client/guess", "clients.title", "by the MQTT users: wrong password")

    def test_a_paused_action_is_called_paused_and_one_message_is_one(self) -> None:
        self.api.post("/actions", {"type": "mqtt", "name": "out", "connector": "far",
                                   "enable": False, "parameters": {"topic": "out"}}, 201)
        self.api.post("/rules", {"id": "held", "sql": 'SELECT * FROM "t"',
                                 "actions": ["mqtt:out"]}, 201)
        self.see("data-rule/held", "data_rules.title", "The action mqtt:out is paused")
        self.read(".head .badge", "an action is paused")
        self.publish("t", "waits")
        self.read(".backlog", "At least 1 message is waiting")
        self.publish("t", "waits")
        self.read(".backlog", "At least 2 messages are waiting")
        self.click("act.remove")
        self.click("data_rule.save")
        self.expect_plain("dialog form")

    def test_a_key_is_valid_for_at_least_a_day(self) -> None:
        self.see("keys", "keys.title")
        self.click("key.add")
        for days in (0, -3):
            self.send_form(name="brief", days=days)
            self.assertEqual("days", self.browser.run("document.activeElement.name"))
        self.submit(days=1)
        self.assertEqual([False], [x["expired"] for x in self.api.get("/api_key")])

    def test_a_file_keeps_its_chinese_name(self) -> None:
        self.upload_file("固件 2.5.bin", b"firmware")
        self.expect_row("固件-2.5.bin")
        self.assertEqual("firmware", self.saved_by("file.download"))


class Roles(OneBroker):
    def become(self, name: str, password: str) -> list[str]:
        """@returns the pages of the menu, each of which has been opened"""
        self.browser.run("localStorage.clear()")
        self.log_in(name, password)
        self.browser.complaints.clear()
        menu: list[str] = self.browser.run(MENU)
        for page in menu:
            self.go(page)
            self.browser.wait_for("!!document.querySelector('main > :not(h1)') && !document"
                                  f".body.innerText.includes({json.dumps(self.texts['wait'])})")
            self.assertIsNone(self.browser.run(f"{self.element('[role=alert]')}?.innerText"), page)
        self.assertEqual([], [x for x in self.browser.complaints if re.search(" 40[13] ", x)], name)
        return menu

    def key(self, role: str, *options: str) -> list[str]:
        made = self.broker.ctl("api-key", "create", " ".join((role, *options)).replace("--", ""),
                               "--role", role, *options)
        return self.become(*made.stdout.strip().split(":"))

    def test_each_role_and_scope_is_offered_only_what_it_can_do(self) -> None:
        self.registry.device("atm-1")
        self.api.post("/users", {"username": "vera", "password": PASSWORD, "role": "viewer"})
        everything = set(self.browser.run(MENU))
        self.assertEqual({"keys", "audit", "tool"}, everything - set(self.become("vera", PASSWORD)))
        self.assertEqual(["tool"], self.key("publisher"))
        self.assertEqual([], self.key("consumer"))
        self.assertEqual(["audit"], self.key("auditor"))
        offered: set[str] = set()
        for scope in ("connections", "publish", "data_integration", "access_control", "devices",
                      "monitoring", "cluster_operations", "system", "audit"):
            offered.update(self.key("administrator", "--scopes", scope))
        self.assertEqual({"keys"}, everything - offered)
        self.reconnect_api()
        self.assertEqual([], self.api.get("/audit?kind=forbidden")["data"])

    def test_the_author_of_a_job_is_not_offered_its_approval(self) -> None:
        self.browser.run("localStorage.clear()")
        self.log_in()
        for name in ("till-1", "till-2"):
            self.registry.device(name, group="south")
        self.api.put("/job_approval", {"max_devices": 1})
        self.see("jobs", "jobs.title")
        self.click("job.add")
        self.count_target(2, id="mine", group="south", percentages="100", document="{}")
        self.submit()
        self.read("main", self.texts["approval.not_yours"])
        self.assertNotIn(self.texts["approval.approve"], self.browser.run(
            "[...document.querySelectorAll('main button')].map(x => x.innerText)"))


class Layout(OneBroker):
    def lines_of(self, text: str) -> int:
        """On how many lines the element of a table with this text stands."""
        return int(self.browser.wait_for(
            "(x => x && Math.round(x.getBoundingClientRect().height / parseFloat(getComputedStyle"
            "(x).lineHeight)))([...document.querySelectorAll('td :is(code, .name)')]"
            f".find(x => x.innerText === {json.dumps(text)}))"))

    def test_names_stay_on_one_line_beside_a_long_neighbour(self) -> None:
        group, topic = "settlement-of-east-china", "outlets/+/cashbox/+/paid"
        self.assertEqual(0, self.broker.ctl("groups", "create", group, topic).returncode)
        self.api.post("/streams", {"name": "notes", "topic_filter": "notes/#"})
        self.api.ask("POST", "/publish",
                     {"topic": "notes/outlet-17/door", "payload": "word " * 80, "qos": 1})
        self.see("groups", "groups.title")
        self.assertEqual((1, 1), (self.lines_of(group), self.lines_of(topic)))
        self.assertEqual(0, self.browser.run(
            f"(x => x.scrollWidth - x.clientWidth)({self.element('.table')})"))
        self.see("streams/notes", "streams.title")
        self.assertEqual(1, self.lines_of("notes/outlet-17/door"))

    def test_charts_show_every_number_with_its_time_and_all_its_digits(self) -> None:
        self.api.post("/streams", {"name": "meters", "topic_filter": "meters/#"})
        reading = {f"field_{n}": 1_234_567_890_123 + n for n in range(14)}
        self.api.ask("POST", "/publish",
                     {"topic": "meters/1", "payload": json.dumps(reading), "qos": 1})
        # Each label that is drawn, with its left edge.
        self.browser.run("""{
            const pen = CanvasRenderingContext2D.prototype, draw = pen.fillText;
            window.labels = [];
            pen.fillText = function (text, x, y) {
                labels.push([text, this.textAlign === 'right' && x - this.measureText(text).width]);
                draw.call(this, text, x, y);
            }; }""")
        self.see("streams/meters", "streams.title")
        self.browser.click(self.texts["readings.more_charts"].format(n=2))
        self.expect("main figcaption", list(reading))
        self.read(".u-legend", "1,234,567,890,136")
        labels = self.browser.wait_for("labels.length > 0 && labels")
        # Five minutes have a time of day on their axis, or at midnight one date.
        times = {text for text, left in labels if left is False}
        self.assertTrue(len(times) == 1 or any(":" in x for x in times), times)
        self.assertGreaterEqual(min(left for _, left in labels if left is not False), 0)

    def test_back_returns_to_the_page_of_the_list_where_a_path_ends_with_its_outlet(self) -> None:
        path = "east-china/jiangsu-province/nanjing-branch/outlet-0017"
        for n in range(51):
            self.registry.device(f"atm-{n:02}", group=path)
        self.see("devices", "devices.title")
        self.click("page.next")
        self.expect("main tbody a.name", ["atm-50"])
        self.browser.click("atm-50")
        self.read("h1", "atm-50")
        self.browser.run("history.back()")
        self.expect("main tbody a.name", ["atm-50"])
        self.assertTrue(self.browser.run(
            "(x => x.firstChild.getBoundingClientRect().right <= x.getBoundingClientRect().right"
            f" + 1)({self.element(f'''td [title='{path}']''')})"))

    def test_deleting_the_last_row_of_a_page_shows_the_page_before_it(self) -> None:
        for n in range(51):
            self.api.post("/banned", {"as": "clientid", "who": f"till-{n:02}"})
        self.see("bans?page=2", "bans.title")
        self.do("ban.lift")
        eventually(lambda: self.browser.run("document.querySelectorAll('tbody tr').length") == 50)


if __name__ == "__main__":
    main()

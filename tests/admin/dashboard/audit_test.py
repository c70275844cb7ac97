#!/usr/bin/env python3
"""An auditor searches, verifies and exports the audit log."""

from __future__ import annotations

import csv
import datetime
import io
import json
import pathlib
import re
import tempfile

from tests.admin.dashboard.device_pages import DevicePages
from tests.admin.dashboard.pages import TEXTS, main
from tests.support.api import log_in
from tests.support.audit import entries, send_commands
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.devices import Registry
from tests.support.help import commands
from tests.support.waiting import eventually

PASSWORD = "a long password"


def rows_of(text: str) -> list[dict[str, str]]:
    return list(csv.DictReader(io.StringIO(text.removeprefix("\ufeff"))))


def changing_commands() -> list[str]:
    """The commands of troupe ctl, without those that only read or need no broker."""
    reading = ("list show status counts export events jobs devices roster approval executions read"
               " shards progress version schedule subscriptions topics certificates metrics top"
               " hops slow alarms backlog diff changes preview recover").split()
    return [" ".join(x.words[1:]) for x in commands(("ctl",))
            if not x.below and x.words[-1] not in reading and x.words[1:] != ("audit", "verify")]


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
            self.go("audit?until=1h")
            self.read("main", self.texts["filter.none"])
            self.click("audit.verify")
            self.read("main", self.texts["audit.verified"].removesuffix("{n}"))

    def pick(self, name: str, moment: datetime.datetime) -> None:
        self.browser.wait_for(
            f"(x => x && (x.value = '{moment:%Y-%m-%dT%H:%M}',"
            " x.dispatchEvent(new Event('change'))))"
            f"({self.element(f'main [type=datetime-local][name={name}]')})")

    def test_the_picker_has_local_time_and_includes_the_last_minute(self) -> None:
        self.browser.send("Emulation.setTimezoneOverride", timezoneId="Asia/Shanghai")
        self.addCleanup(self.browser.send, "Emulation.setTimezoneOverride", timezoneId="")
        self.api.post("/banned", {"as": "clientid", "who": "timed"})
        entry, = entries(self.api, "device=timed")
        at = datetime.datetime.fromisoformat(entry["at"]) + datetime.timedelta(hours=8)
        minute = datetime.timedelta(minutes=1)
        self.see("audit?device=timed", "audit.title")
        for picked in (at + minute, at, at - minute):
            self.pick("since", picked)
            self.pick("until", picked)
            self.expect("main tbody .name", ["user root"] if picked == at else [])
        link = self.browser.run("location.href")
        self.browser.open("about:blank")
        self.browser.open(link)
        self.browser.wait_for(f"{self.element('main [name=until]')}?.value"
                              f" === '{at - minute:%Y-%m-%dT%H:%M}'")

    def test_a_row_says_what_was_done_to_which_object(self) -> None:
        registry = Registry(self.api)
        registry.device("atm:7", group="west/outlet-2")
        self.broker.ask("device", "disable", "atm:7")
        self.api.put(f"/device_groups/{registry.group('west/outlet-2')}", {"name": "outlet-3"})
        self.api.delete("/devices/atm%3A7")
        self.api.post("/clients/kickout/bulk", [f"till-{x}" for x in range(20)], 204)
        for language, rows in (
                ("en", ("Create device atm:7", "Disable device atm:7", "Delete device atm:7",
                        "Change device group west/outlet-3",
                        "End the session of client till-0, till-1, till-2, … (20 in all)")),
                ("zh", ("创建设备 atm:7", "停用设备 atm:7", "删除设备 atm:7"))):
            self.use_language(language)
            self.see("audit?kind=change", "audit.title")
            for row in rows:
                self.expect_row(row)

    def test_an_auditor_has_only_the_audit_log(self) -> None:
        self.see("keys", "keys.title")
        self.click("people.add")
        self.submit(username="ida", password=PASSWORD, role="auditor")
        self.addCleanup(self.log_in)
        self.addCleanup(self.browser.run, "localStorage.clear()")
        self.browser.run("localStorage.clear()")
        self.log_in("ida", PASSWORD)
        for language in TEXTS:
            self.use_language(language)
            self.see("", "audit.title", "user ida")
            self.expect("nav section a", [self.texts["audit.title"]])
            self.expect("nav .caller", [f"ida {self.texts['role.auditor']}"])
            self.click("audit.verify")
            self.read("main", self.texts["audit.verified"].removesuffix("{n}"))
            self.assertIn("user ida", self.saved_by("act.save"))
        self.assertEqual([], entries(self.api, "who=ida&kind=forbidden"))


class Exports(DevicePages):
    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(
            Broker("shards.count=2", "allow_anonymous=true", http=True))
        cls.api = cls.enterClassContext(log_in(cls.broker))
        cls.open_dashboard(cls.broker)
        cls.api.connection.close()
        for first in range(0, 21_384, 1_782):
            send_commands(cls.api, range(first, first + 1_782))
        eventually(lambda: int(
            cls.api.get("/audit?kind=command&limit=1")["meta"]["count"]) == 21_384)

    def intercept(self, script: str) -> None:
        """The script has `ask`, `to` and `how`, and handles the requests of an export."""
        self.browser.run(
            "{ const ask = window.fetch; window.fetch = async (to, how) => {"
            f" if (/limit=\\d{{3,}}/.test(to)) {{ {script} }} return ask(to, how); }};"
            " HTMLAnchorElement.prototype.click = function () { window.named = this.download } }")

    def test_the_whole_log_is_saved_once_while_it_grows(self) -> None:
        self.see("audit?kind=command", "audit.title")
        expected = [x["id"] for x in entries(self.api, "kind=command")]
        self.intercept("if (/cursor|page=(?!1&)/.test(to)) await ask('api/v5/publish', {...how,"
                       """ method: 'POST', body: '{"topic": "late", "payload": ""}'});""")
        rows = rows_of(self.saved_by("act.save"))
        self.assertEqual(len(expected), len(rows))
        self.assertEqual(expected, [x["id"] for x in rows])
        self.assertEqual("Publish to topic cmd/atm-0", rows[-1]["action"])
        self.read("main", self.texts["export.complete"].format(n=f"{len(rows):,}"))
        self.assertEqual("audit.csv", self.browser.run("window.named"))

    def test_an_export_with_a_gap_says_so(self) -> None:
        self.enterContext(Client(self.broker.port)).connect("atm-1", keep_alive=0)
        with_meta = ("const page = await (await ask(to, how)).json(); page.meta = {{{}}};"
                     " return new Response(JSON.stringify(page));")
        for language in TEXTS:
            for page, script, rows, why in (
                    ("audit", "if (to.includes('cursor')) throw new TypeError();", 400,
                     TEXTS[language]["error.unreachable"]),
                    ("audit", with_meta.format("partial: true"), 400,
                     TEXTS[language]["page.partial"]),
                    ("clients", with_meta.format("missing: [{node: 'n2'}]"), 1, "n2")):
                self.use_language(language)
                self.see(page, f"{page}.title")
                self.intercept(script)
                self.assertEqual(rows, len(rows_of(self.saved_by("act.save"))))
                self.read("main [role=alert]", self.texts["export.incomplete"].format(n=rows))
                self.read("main [role=alert]", why)
                self.assertEqual(f"{page}-incomplete.csv", self.browser.run("window.named"))

    def test_the_errors_of_an_import_beyond_the_report_are_not_claimed(self) -> None:
        self.see("device-import", "devices.title")
        self.choose_file("bad.csv", b"name,kind,group\n" + b"".join(
            b"atm-%d,unknown,east\n" % x for x in range(10_001)))
        self.run_import(dry_run=True)
        self.intercept("")
        self.assertEqual(10_000, len(rows_of(self.saved_by("act.save"))))
        self.assertEqual("import-errors-incomplete.csv", self.browser.run("window.named"))
        self.read("main", self.texts["import.errors_cut"].format(n="10,000"))


class EveryChange(DevicePages):
    requests: list[tuple[str, str]]

    @classmethod
    def setUpClass(cls) -> None:
        """A node takes over the entries in its files, so no change has to be carried out."""
        with Broker("shards.count=2", http=True) as broker, log_in(broker) as api:
            routes = [(method.upper(), re.sub(r"\{\w+\}", "x", path.replace("{enable}", "false")))
                      for path, methods in api.get("/openapi.json")["paths"].items()
                      for method, operation in methods.items()
                      if method != "get" or operation["x-access"] == "payloads"]
        data = pathlib.Path(cls.enterClassContext(
            tempfile.TemporaryDirectory(prefix="troupe-test-"))) / "data"
        with Broker("shards.count=2", data_dir=data) as broker:
            broker.end()
        cls.requests = routes + [("ctl", x) for x in changing_commands()]
        at = "2020-01-01T00:00:00.000Z"
        (data / "audit.jsonl").write_text("".join(json.dumps(
            {"id": f"{at}-{1_000_000_001 + i}-0123abcd", "at": at, "who": "user old", "from": "::1",
             "method": method, "path": path, "status": 200}) + "\n"
            for i, (method, path) in enumerate(cls.requests)))
        cls.broker = cls.enterClassContext(Broker("shards.count=2", http=True, data_dir=data))
        cls.api = cls.enterClassContext(log_in(cls.broker))
        eventually(lambda: len(entries(cls.api, "who=old")) == len(cls.requests))
        cls.open_dashboard(cls.broker)

    def test_each_route_and_command_has_words(self) -> None:
        self.assertGreater(len(self.requests), 200)
        self.see("audit?who=old", "audit.title")
        rows = rows_of(self.saved_by("act.save"))
        self.assertEqual(len(self.requests), len(rows))
        self.assertEqual([], [x["action"] for x in rows if x["action"].startswith(x["method"])])


if __name__ == "__main__":
    main()

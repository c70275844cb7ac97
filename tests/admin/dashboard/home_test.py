#!/usr/bin/env python3
"""The home page, the search, the menu, and problems and refusals in both languages."""

from __future__ import annotations

import json
import re

from tests.admin.dashboard.device_pages import DevicePages
from tests.admin.dashboard.pages import MESSAGES, main
from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.devices import Registry
from tests.support.waiting import eventually

ENGLISH_WORDS = re.compile(r"[a-z]{2,} [a-z]{2,} [a-z]{2,}")


def alarm(name: str, node: str, began: int = 0, ended: int | None = None) -> dict[str, object]:
    """The times are minutes."""
    def time(minute: int) -> str:
        return f"2026-01-01T10:{minute:02}:00Z"
    return {"name": name, "node": node, "message": "run troupe ctl something",
            "activate_at": time(began), "deactivate_at": None if ended is None else time(ended)}


class HomePage(DevicePages):
    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(
            Broker("shards.count=4", "devices.job_stall_timeout=1s", http=True))
        cls.api = cls.enterClassContext(Api(cls.broker, administrator(cls.broker)))
        registry = Registry(cls.api)
        registry.kind("atm", missing_after="1s")
        for n, group in enumerate(("east/dark", "east/dark", "west/lit", "west/lit")):
            registry.device(f"lobby-atm-{n}", group=f"bank/{group}")
            device = cls.enterClassContext(
                registry.connect(cls.broker.port, f"lobby-atm-{n}", keep_alive=0))
            if n < 3:
                device.socket.close()
        cls.api.post("/jobs", {"id": "atm-update", "target": {"kind": "atm"}, "document": {},
                               "stages": [{"groups": ["dark"]}, {"percent": 100}]}, 201)
        eventually(lambda: int(cls.api.get("/device_counts")["counts"]["missing"]) == 3)
        cls.open_dashboard(cls.broker)

    def panel(self, title: str) -> str:
        return f'.panel[aria-label="{self.texts[title]}"]'

    def test_the_home_page_leads_to_what_needs_attention(self) -> None:
        self.see("", "home.title")
        self.expect(".tiles b", ["4", "1", "3", "3", "0"])
        self.expect(f"{self.panel('home.branches')} tbody tr", ["east 0 / 2 2 1", "west 1 / 2 1 0"])
        self.expect_row("bank/east/dark", "2 of 2 left together")
        self.expect_row("lobby-atm-2", "connection lost")
        self.expect_row("atm-update", "0 / 4")
        self.read(".alarms", "lobby-atm-0 (missing)")
        self.assertNotIn(self.texts["move.title"], self.browser.text())
        self.browser.click("Open: Job")
        self.expect("h1 .name", ["atm-update"])

    def test_the_page_of_problems_leads_to_the_missing_devices(self) -> None:
        missing = self.texts["troubles.missing"].format(n=3)
        text = self.see("troubles", "troubles.title", missing)
        self.assertNotIn(self.texts["troubles.none"], text)
        self.browser.click(missing)
        self.expect("main tbody a.name", [f"lobby-atm-{n}" for n in range(3)])

    def test_the_search_finds_offline_devices_groups_and_jobs(self) -> None:
        self.see("", "home.title")
        self.browser.fill(".find input", "ATM-")
        self.browser.press("Enter")
        self.expect("tbody .name", [*(f"lobby-atm-{n}" for n in range(4)), "atm-update"])
        self.browser.fill("main input[name=text]", "dark")
        self.browser.click("bank/east/dark")
        self.expect(".split h2", ["bank/east/dark"])

    def test_a_problem_is_one_row_that_links_to_its_page(self) -> None:
        active = [alarm(name, node) for node in "ab"
                  for name in ("node_missing:c", "shards_under_replicated", "clock_differs:d")]
        active += [alarm("clock_differs:a", "d"), alarm("job_aborted:fw/north", "a")]
        past = [alarm("memory", "a", 0, 5), alarm("memory", "b", 4, 6), alarm("memory", "a", 9, 9)]
        pages = json.dumps([json.dumps({"data": x, "meta": {}}) for x in (past, active)])
        self.addCleanup(self.browser.open, self.address)
        self.see("jobs", "jobs.title")
        self.browser.run("const ask = window.fetch; window.fetch = (to, how) => "
                         "to.startsWith('api/v5/alarms?') ? Promise.resolve(new Response("
                         f"{pages}[+to.includes('=true')])) : ask(to, how)")
        self.assertNotIn("troupe ctl", self.see("alarms", "alarms.title", "node_missing:c"))
        self.expect("tbody .badge", ["node_missing:c", "clock_differs:d", "job_aborted:fw/north"])
        self.assertEqual({"#/node/c", "#/node/d", "#/job/fw?namespace=north"}, set(self.browser.run(
            "[...document.querySelectorAll('.remedy')].map(x => x.hash)")))
        self.browser.click(self.texts["alarms.past"])
        self.expect("tbody .minor", ["a, b", "a"])

    def test_the_menu_fits_a_laptop_with_any_group_open(self) -> None:
        self.addCleanup(self.browser.resize, 1280, 800)
        self.browser.resize(1366, 620)
        self.see("", "home.title")
        menu = "document.querySelector('nav#menu')"
        for n in range(self.browser.run(f"{menu}.querySelectorAll('h2 button').length")):
            button = f"{menu}.querySelectorAll('h2 button')[{n}]"
            self.browser.click_element(button)
            self.browser.wait_for(f"{button}.closest('section').querySelector('a').offsetParent"
                                  " !== null")
            self.assertEqual(0, self.browser.run(f"{menu}.scrollHeight - {menu}.clientHeight"))

    def test_reasons_refusals_and_help_are_chinese(self) -> None:
        self.addCleanup(self.use_language, "en")
        self.use_language("zh")
        self.see("", "home.title", "第 1 阶段还剩 2 台设备：")
        self.read(".alarms", "lobby-atm-1（失联）")
        self.expect_row("lobby-atm-2", "连接中断")
        self.assertNotRegex(self.browser.text(), ENGLISH_WORDS)
        self.see("devices", "devices.title")
        self.click("device.add")
        self.expect_refusal("不是有效的设备名称：必须由 1 至 128 个", name="a b", kind="atm")
        self.browser.press("Escape")
        self.go("devices?where=floor%3D1")
        self.read("[role=alert]", '条件：没有字段 "floor"；文本请加单引号')
        self.see("jobs", "jobs.title")
        self.click("job.add")
        self.send_form(id="a b", kind="atm", document="{}")
        self.click("act.start", "dialog button")
        self.read("dialog [role=alert]", "id 必须是由字母、数字和 : _ - 组成的")
        self.browser.press("Escape")
        self.see("validations", "validations.title", self.texts["schemas.none"])
        self.click("validation.add")
        self.expect_refusal("检查项 1：", name="air", topics="air/#", sql="SELECT * FROM t")
        self.assertNotRegex(self.browser.run(f"{self.element('dialog [role=alert]')}.innerText"),
                            ENGLISH_WORDS)

    def test_the_help_of_every_setting_in_a_form_has_a_translation(self) -> None:
        types = [self.api.get(x) for x in ("/connector_types", "/authentication/types",
                                           "/authorization/sources/types")]
        helps: set[str] = set()
        json.loads(json.dumps(types), object_hook=lambda x: helps.add(x.get("help") or ""))
        self.assertGreater(len(helps), 20)
        self.assertEqual({""}, helps - set(MESSAGES))


if __name__ == "__main__":
    main()

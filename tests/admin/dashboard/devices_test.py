#!/usr/bin/env python3
"""The pages of devices, kinds, imports, jobs and files."""

from __future__ import annotations

import hashlib
import json
from typing import Any

from tests.admin.dashboard.device_pages import DEVICE_LINKS, FILE_LISTENER, DevicePages
from tests.admin.dashboard.fleet import MARKUP
from tests.admin.dashboard.pages import main
from tests.support.api import log_in
from tests.support.broker import Broker
from tests.support.devices import Device, Registry
from tests.support.tenants import OPEN_HEAD_OFFICE, disconnect_reason
from tests.support.waiting import wait_until

NOT_AUTHORIZED = 0x87
PASSWORD = "a long password"
LONG_NAME = "atm-" + "7" * 120
#: It has more digits than a number of JavaScript.
SERIAL = 8986001234567890123

#: Each page, the key of its title, and something of the broker's on it.
PAGES = [
    ("devices", "devices.title", "华东"),
    ("devices?group=华东/outlet-1&status=never", "devices.title", LONG_NAME),
    ("device/atm-1", "devices.title", "onerror=\\"),
    ("device/atm-1?tab=commands", "devices.title", ""),
    ("device/atm-1?tab=timeline", "devices.title", "restart"),
    ("device/atm-1?tab=jobs", "devices.title", "restart"),
    ("device/atm-1?tab=credentials", "devices.title", MARKUP),
    (f"device/{LONG_NAME}", "devices.title", "华东/outlet-1"),
    ("device-kinds", "kinds.title", MARKUP),
    ("device-import", "devices.title", ""),
    ("jobs", "jobs.title", MARKUP),
    ("job/restart", "jobs.title", LONG_NAME),
    ("files", "files.title", "atm-1.0"),
]


class DeviceManagement(DevicePages):
    """Each test changes only devices and groups of its own."""

    registry: Registry

    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(Broker(*FILE_LISTENER, OPEN_HEAD_OFFICE, http=True))
        cls.api = cls.enterClassContext(log_in(cls.broker))
        registry = cls.registry = Registry(cls.api)
        registry.kind("atm", description=MARKUP)
        registry.kind("screen", missing_after="1s")
        registry.device("atm-1", group="华东/outlet-1", attributes={"note": MARKUP, "floor": "2"})
        registry.device("atm-2", group="华东/outlet-1", attributes={"floor": "3"})
        registry.device(LONG_NAME, group="华东/outlet-1")
        registry.device("screen-1", "screen", "华东/outlet-1")
        registry.device("atm-3", group="华东/outlet-2")
        online = cls.enterClassContext(registry.connect(cls.broker.port, "atm-1", keep_alive=0))
        online.accepted("shadow/update", {"state": {"reported": {"greeting": MARKUP}}})
        for name in ("atm-2", "screen-1", "atm-3"):
            registry.connect(cls.broker.port, name).socket.close()
        cls.api.put("/files/atm-1.0", b"firmware", 201)
        cls.api.post("/jobs", {"id": "restart", "description": MARKUP, "document": {"a": MARKUP},
                               "target": {"group": "华东/outlet-1", "kind": "atm"}}, 201)
        cls.open_dashboard(cls.broker)
        for name in ("atm-2", "atm-3"):
            registry.wait_for_status(name, "offline")
        wait_until(lambda: registry.show("screen-1")["missing"], "the screen is not missing")
        wait_until(lambda: cls.api.get("/jobs/restart")["counts"]["queued"] == 3, "none is queued")

    def connect(self, name: str) -> Device:
        device: Device = self.enterContext(self.registry.connect(self.broker.port, name))
        return device

    def log_in_with_role(self, name: str, role: str) -> None:
        self.api.post("/users", {"username": name, "password": PASSWORD, "role": role})
        self.addCleanup(self.log_in)
        self.addCleanup(self.browser.run, "localStorage.clear()")
        self.browser.run("localStorage.clear()")
        self.log_in(name, PASSWORD)
        self.browser.complaints.clear()

    def refusals(self) -> list[str]:
        return [x for x in self.browser.complaints if "status of 403" in x]


class DailyWork(DeviceManagement):
    def test_each_page_is_shown_in_english(self) -> None:
        for page, title, some in PAGES:
            self.see(page, title, some)
        self.see("device/nobody", "devices.title", self.texts["device.unknown"])
        self.browser.press("g")
        self.browser.send("Input.dispatchKeyEvent", type="keyDown", key="Shift")
        self.browser.press("J")
        self.expect("h1", [self.texts["jobs.title"]])

    def test_the_timeline_explains_why_a_device_is_away(self) -> None:
        self.see("device/screen-1", "devices.title")
        self.click("timeline.title")
        self.expect_row(self.texts["timeline.event.disconnected"],
                        self.texts["reason.tcp_closed"])
        self.expect_row(self.texts["timeline.event.missing"])
        self.choose("select[name=show]", "changes")
        self.expect("main tbody .badge", [self.texts["timeline.event.created"]])

    def test_the_tree_and_the_filters_find_the_offline_atms_of_an_outlet(self) -> None:
        self.see("devices", "devices.title")
        self.open_group("华东/outlet-1")
        self.read(".tree > ul > li > a", "1 / 5")
        self.expect(".tree li li a", ["outlet-1 1 / 4", "outlet-2 0 / 1"])
        self.expect(".summary button",
                    ["all 4", "online 1", "offline 2", "missing 1", "never connected 1"])
        self.expect_row("atm-1", "floor = 2")
        self.assertGreater(self.browser.run(f"{self.element('td.wide')}.offsetWidth"), 200,
                           "the other columns squeeze the names")
        self.filter_by_status("missing")
        self.expect_row("screen-1", self.texts["state.missing"])
        self.filter_by_status("offline")
        self.expect(DEVICE_LINKS, ["atm-2", "screen-1"])
        self.choose("select[name=kind]", "atm")
        self.expect(DEVICE_LINKS, ["atm-2"])
        _header, row = self.saved_by("act.save").splitlines()
        self.assertIn("atm-2", row)
        self.click("job.add")
        self.read("dialog", self.texts["job.keeps_filters"])
        self.count_target(1, id="restart", document="{}")
        # The form is taller than the window, and its error must come into sight.
        self.expect_refusal("restart")
        self.browser.wait_for(f"{self.element('dialog [role=alert]')}"
                              ".getBoundingClientRect().bottom < innerHeight")
        self.count_target(1, id="only-offline")
        self.api.get("/jobs/only-offline", 404)
        self.submit()
        self.addCleanup(self.api.delete, "/jobs/only-offline")
        self.addCleanup(self.api.post, "/jobs/only-offline/cancel")
        self.assertEqual({"devices": ["atm-2"]}, self.api.get("/jobs/only-offline")["target"])

    def test_the_page_of_a_client_leads_to_its_device(self) -> None:
        self.assertNotIn("tns =", self.see("client/atm-1", "clients.title", "floor = 2\n"))
        self.browser.click("Device registry (Secret)")
        self.expect_facts({"device.kind": "atm"})

    def test_a_device_shows_what_became_of_its_commands(self) -> None:
        self.registry.device("commanded", "screen", "commands")
        device = self.connect("commanded")
        for order in ("lock", "unlock"):
            self.api.post("/publish", {"topic": f"$aws/things/commanded/{order}", "payload": "",
                                       "qos": 1, "receipt_for": "commanded"})
        device.take(1)
        device.receive()  # The second command stays unacknowledged.
        device.socket.close()
        self.see("device/commanded?tab=commands", "devices.title")
        self.expect_row("commanded/lock", self.texts["state.acknowledged"])
        self.expect_row("commanded/unlock", self.texts["receipt_reason.session_ended"])

    def test_only_the_changed_keys_of_the_desired_state_are_sent(self) -> None:
        self.registry.device("shadowed", "screen", "shadows")
        device = self.connect("shadowed")
        device.accepted("shadow/update", {"state": {
            "desired": {"light": {"level": 3, "old": 1}, "constructor": 1},
            "reported": {"light": {"level": 3}, "sim": SERIAL}}})
        device.accepted("shadow/name/audio/update", {"state": {"reported": {"volume": 11}}})
        self.see("device/shadowed", "devices.title", str(SERIAL))
        self.expect("tr.warn td.wide", ["light.old", "constructor"])
        self.click("shadow.edit")
        self.expect_refusal(self.texts["shadow.no_object"], desired="[]")
        device.accepted("shadow/update", {"state": {"desired": {"meanwhile": True}}})
        self.submit(desired=json.dumps({"light": {"level": 7}, "sim": SERIAL}))
        self.expect("tr.warn td.wide", ["light.level", "meanwhile"])
        self.assertEqual({"light": {"level": 7}, "sim": SERIAL, "meanwhile": True},
                         device.accepted("shadow/get")["state"]["desired"])

        self.choose("main .beside select", "audio")
        self.expect_row("volume", "11")
        self.do("shadow.delete")
        self.browser.wait_for_text(self.texts["shadow.none"])
        self.assertEqual(404, device.rejected("shadow/name/audio/get")["code"])

    def test_a_file_that_is_not_utf_8_is_read_as_gb18030_when_asked(self) -> None:
        self.addCleanup(self.use_language, "en")
        for language in "zh", "en":
            self.use_language(language)
            self.see("device-import", "devices.title")
            name, table = f"gb-{language}", "name,kind,attr.city\r\n{},atm,南京\r\n"
            self.choose_file("设备.csv", table.format(name).encode("gb18030"))
            self.run_import(True, self.texts["encoding.not_utf8"].format(name="设备.csv", line=2))
            self.expect_facts({"import.encoding": "gb18030"})
            self.api.get(f"/devices/{name}", 404)
            self.run_import(dry_run=False)
            # The next file is UTF-8 again.
            self.choose_file("next.csv", table.format(name + "-2").encode())
            self.run_import(dry_run=False)
            for device in name, name + "-2":
                self.assertEqual({"city": "南京"}, self.api.get(f"/devices/{device}")["attributes"])
                self.api.delete(f"/devices/{device}")

    def test_an_import_is_tried_first_names_its_bad_lines_and_is_listed_in_pages(self) -> None:
        names = [f"bulk-{n:03}" for n in range(60)]
        rows = [f"{name},atm,bulk/outlet-{n}" for n, name in enumerate(names)]
        self.see("devices", "devices.title")
        self.click("import.start")
        self.choose_file("devices.csv", "\n".join(
            ["name,kind,group", "-A1,kettle,bulk", "bulk-x,toaster,bulk", *rows]).encode())
        self.run_import(dry_run=True)
        self.expect_facts({"import.created": "60", "import.failed": "2"})
        self.expect(".report td:first-child", ["2", "3"])
        self.expect_row("bulk-x", "toaster")
        self.assertIn('"\'-A1"', self.saved_by("act.save"))
        self.api.get("/devices/bulk-000", 404)
        self.run_import(dry_run=False)

        self.see("devices?group=bulk", "devices.title", "bulk-0")
        links = f"[...document.querySelectorAll('{DEVICE_LINKS}')].map(x => x.innerText)"
        first = self.browser.run(links)
        self.assertEqual(50, len(first))
        self.click("page.next")
        self.expect(DEVICE_LINKS, sorted(set(names) - set(first)))
        self.click("page.before")
        self.expect(DEVICE_LINKS, first)
        self.browser.fill(".tree input", "let-59")
        self.expect(".tree li li a", ["outlet-59 0 / 1"])

    def test_a_file_is_uploaded_checked_downloaded_and_deleted(self) -> None:
        content = "0123456789" * 60_000
        digest = hashlib.sha256(content.encode()).hexdigest()
        self.see("files", "files.title")
        self.click("file.upload")
        self.choose_file("screen 3.bin", content.encode())
        self.browser.wait_for(f"{self.element('dialog [name=name]')}.value === 'screen-3.bin'")
        self.expect_refusal(digest, sha256="0" * 64)
        self.submit(sha256=digest.upper())
        self.expect_row("screen-3.bin", "586 KB", digest)
        self.click("file.upload")
        self.choose_file("screen-3.bin", b"another file")
        self.expect_refusal(self.texts["file.exists"], name="screen-3.bin")
        self.browser.press("Escape")
        self.done()
        self.assertEqual(content, self.saved_by("file.download", "screen-3.bin"))
        self.do("act.delete", "screen-3.bin")
        self.gone("screen-3.bin")

    def test_a_job_is_started_paused_advanced_changed_canceled_and_deleted(self) -> None:
        def job() -> Any:
            return self.api.get("/jobs/update")

        self.registry.device("pilot", group="rollout/first")
        self.registry.device("later", group="rollout/second")
        self.registry.device("other-kind", "screen", "rollout/first")
        pilot = self.connect("pilot")
        self.see("devices?group=rollout&kind=atm", "devices.title", "pilot")
        self.click("job.add")
        self.choose("dialog select:not([name])", "atm-1.0")
        self.count_target(2, id="update", first_groups="rollout/first", percentages="100",
                          advance_percent="", per_minute=6000)
        self.submit()
        document = pilot.next_on("jobs/notify-next")["execution"]["jobDocument"]
        self.assertIn("/files/atm-1.0?", document["url"])
        pilot.accepted("jobs/update/update", {"status": "FAILED", "statusDetails": {"why": MARKUP}})
        self.read("[role=tab][aria-selected=true]", "failed 1")
        self.expect_row("pilot", f"why = {MARKUP}")
        self.expect_row("100%", self.texts["job.not_started"])

        self.do("act.pause")
        self.expect_state("paused")
        self.do("act.go_on")
        self.do("job.advance")
        wait_until(lambda: job()["counts"]["total"] == 2, job)
        self.click("act.edit")
        self.submit(per_minute="", failed_percent=80)
        self.assertEqual((None, 80, None), (job()["per_minute"], job()["abort"]["failed_percent"],
                                            job()["advance_percent"]))
        self.do("job.cancel")
        self.expect_state("canceled")
        self.do("act.delete")
        self.expect("h1", [self.texts["jobs.title"]])
        self.api.get("/jobs/update", 404)


class FormsAndRoles(DeviceManagement):
    def test_each_page_fits_a_phone_in_chinese(self) -> None:
        self.use_language("zh")
        self.addCleanup(self.browser.resize, 1280, 800)
        self.browser.resize(360, 740, phone=True)
        for page, title, some in PAGES:
            self.see(page, title, some)
            self.assertEqual(360, self.browser.run("document.documentElement.scrollWidth"), page)

    def test_devices_are_searched_by_name_and_by_a_condition(self) -> None:
        self.see("devices?group=华东", "devices.title", "atm-3")
        self.browser.fill("input[name=where]", "attributes.floor =")
        self.browser.press("Enter")
        self.browser.wait_for(f"!!{self.element('main [role=alert]')}")
        self.browser.fill("input[name=where]", "attributes.floor = '3'")
        self.browser.press("Enter")
        self.expect(DEVICE_LINKS, ["atm-2"])
        self.see("devices?group=华东", "devices.title", "atm-3")
        self.browser.fill("input[name=name]", "scr")
        self.expect(DEVICE_LINKS, ["screen-1"])

    def test_a_search_goes_on_after_an_empty_page(self) -> None:
        # The broker returns such a page only after searching for a second.
        empty = json.dumps({"data": [], "meta": {"hasnext": True, "cursor": "later"}})
        self.browser.run(
            "const ask = window.fetch; window.fetch = (to, how) =>"
            " to.startsWith('api/v5/devices?') && !to.includes('cursor=later')"
            f" ? Promise.resolve(new Response({json.dumps(empty)}))"
            " : ask(to.replace('cursor=later&', ''), how)")
        self.see("devices?name=screen-1", "devices.title", "screen-1")

    def test_a_kind_a_group_and_a_device_are_created_changed_and_deleted(self) -> None:
        self.see("device-kinds", "kinds.title", "atm")
        self.click("kind.add")
        self.expect_refusal("JSON", name="till", missing_after="15m", acl="[{")
        self.submit(acl='[{"permission": "allow", "action": "publish", "topic": "sales/#"}]')
        self.expect_row("till", "15 min")
        self.click("act.edit", row="till")
        self.submit(missing_after="", secret_hash="sm3")
        kind = self.api.get("/device_kinds/till")
        self.assertEqual(("sm3", None), (kind["secret_hash"], kind["enroll"]))
        self.assertEqual((None, "sales/#"), (kind["missing_after"], kind["acl"][0]["topic"]))

        self.see("devices", "devices.title")
        self.click("device_group.add")
        self.submit(path="west/outlet-9")
        self.open_group("west/outlet-9")
        self.click("device_group.change")
        self.submit(name="outlet-10", parent="")
        self.expect(".split h2", ["outlet-10"])
        self.click("device_group.change")
        self.submit(parent="west")
        self.expect(".split h2", ["west/outlet-10"])
        self.click("device.add")
        self.expect_refusal("no equals sign", name="till-1", kind="till", attributes="floor")
        self.submit(attributes="floor = 1\nurl=a=b")
        secret = self.browser.wait_for(f"{self.element('.secret')}?.innerText")
        till = self.enterContext(Device(self.broker.port, "till-1").log_in(secret))
        shown = self.registry.show("till-1")
        self.assertEqual(("west/outlet-10", {"floor": "1", "url": "a=b"}),
                         (shown["group"], shown["attributes"]))

        self.browser.click("till-1")
        self.expect_state("online")
        self.do("act.disable")
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(till))
        self.expect_state("disabled")
        self.do("act.delete")
        self.api.get("/devices/till-1", 404)
        self.open_group("west/outlet-10")
        self.do("act.delete")
        self.gone("outlet-10")
        self.see("device-kinds", "kinds.title", "till")
        self.do("act.delete", "till")
        self.gone("till")

    def test_an_edit_neither_overwrites_a_newer_change_nor_damages_attributes(self) -> None:
        attributes = {"address": "line 1\nline 2", "a=b": " c"}
        self.registry.device("edited", group="edits/a", attributes=attributes)
        self.registry.group("edits/b")
        self.see("device/edited", "devices.title", "edits/a")
        self.click("act.edit")
        self.fill_in(kind="screen")
        self.api.put("/devices/edited", {"group": "edits/b"})
        self.expect_facts({"device.group": "edits/b"})
        self.expect_refusal("version")
        self.browser.press("Escape")
        self.done()
        self.click("act.edit")
        self.submit(kind="screen")
        shown = self.registry.show("edited")
        self.assertEqual(("screen", "edits/b", attributes),
                         (shown["kind"], shown["group"], shown["attributes"]))

    def test_a_secret_is_replaced(self) -> None:
        self.registry.device("rekeyed", group="keys")
        self.see("device/rekeyed?tab=credentials", "devices.title", self.texts["credential.add"])
        self.do("credential.add")
        secret = self.browser.wait_for(f"{self.element('.secret')}?.innerText")
        self.gone(self.texts["credential.add"])
        self.do("act.remove")
        self.assertEqual(1, len(self.registry.show("rekeyed")["credentials"]))
        self.enterContext(Device(self.broker.port, "rekeyed").log_in(secret))

    def test_a_new_secret_suits_a_kind_with_signed_logins(self) -> None:
        self.registry.kind("meter", signed_login=True)
        self.see("devices", "devices.title")
        self.click("device.add")
        self.submit(name="meter-1", kind="meter")
        self.assertEqual(["signed"],
                         [x["type"] for x in self.registry.show("meter-1")["credentials"]])

    def test_a_viewer_sees_no_shadow_and_can_change_nothing(self) -> None:
        self.log_in_with_role("vera", "viewer")
        allowed = {self.texts[x] for x in ("act.save", "page.before", "page.next")}
        for page, title, some in PAGES:
            self.see(page, title, self.texts["shadow.hidden"] if page == "device/atm-1" else some)
            self.assertLessEqual(set(self.browser.run(
                "[...document.querySelectorAll('main button:not([role=tab], [aria-pressed])')]"
                ".map(x => x.innerText)")), allowed, page)
        self.assertEqual([], self.refusals())

    def test_a_tenant_sees_and_creates_only_its_own(self) -> None:
        self.api.post("/mt/ns/north", status=204)
        self.registry.group("north/outlet-5", namespace="north")
        self.registry.device("north-1", group="north/outlet-5")
        self.log_in_with_role("nora", "ns:north::administrator")
        self.see("devices", "devices.title")
        self.expect(".tree a", [f"{self.texts['devices.all']} 0 / 1", "north 0 / 1"])
        self.expect(DEVICE_LINKS, ["north-1"])
        self.see("device/atm-1", "devices.title", self.texts["device.unknown"])
        self.see("files", "files.title", self.texts["files.none"])
        self.see("jobs", "jobs.title", self.texts["jobs.none"])
        self.assertNotIn(self.texts["kind.add"], self.see("device-kinds", "kinds.title", "screen"))

        self.see("device-import", "devices.title")
        self.choose_file("north.csv", b"name,kind,group\nnorth-2,atm,north/outlet-6\n")
        self.run_import(dry_run=False)
        self.assertEqual("north", self.registry.show("north-2")["namespace"])
        self.see("device/north-2", "devices.title", self.texts["shadow.none"])
        self.change_desired('{"cash": "low"}')
        self.expect_row("cash", self.texts["shadow.pending"])
        self.click("job.add")
        self.count_target(1, id="audit", document='{"operation": "audit"}')
        self.submit()
        self.expect_facts({"tenant.name": "north"})
        self.assertEqual([], self.refusals())

    def test_a_desired_state_for_a_condition_waits_for_a_second_person(self) -> None:
        self.api.post("/mt/ns/careful", status=204)
        self.addCleanup(self.api.ask, "DELETE", "/mt/ns/careful")
        self.registry.group("careful", namespace="careful")
        for name, model in (("careful-1", "x7"), ("careful-2", "x8")):
            self.registry.device(name, group="careful", attributes={"model": model})
        self.log_in_with_role("carl", "ns:careful::administrator")
        self.see("jobs", "jobs.title", self.texts["approval.off"])
        self.click("approval.rule")
        self.submit(max_devices=0)
        self.read("main", self.texts["approval.on"].format(n=0))
        self.click("job.add_desired")
        self.count_target(1, id="loud", where="attributes.model = 'x7'", percentages="100",
                          desired='{"volume": 7}')
        self.read("dialog", "careful-1")
        self.submit()
        self.expect_state("awaiting_approval")
        self.read("main", self.texts["approval.not_yours"])

        self.log_in_with_role("cora", "ns:careful::administrator")
        self.see("job/loud", "jobs.title", self.texts["approval.waits"].format(n=1))
        self.do("approval.approve")
        self.expect_facts({"approval.approved_by": "user cora"})
        self.expect_row("careful-1", self.texts["state.in_progress"])


if __name__ == "__main__":
    main()

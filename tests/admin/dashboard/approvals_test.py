#!/usr/bin/env python3
"""What an approver sees of a changed job, and what a branch sees of the head office's work."""

from __future__ import annotations

import tempfile
import time

from tests.admin.dashboard.device_pages import DevicePages
from tests.admin.dashboard.pages import TEXTS, main
from tests.support.api import Api, log_in
from tests.support.broker import Broker
from tests.support.devices import Registry
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.waiting import eventually

PASSWORD = "a long password"


class SecondPersonAndBranch(DevicePages):
    """The user root writes the jobs through the API."""

    registry: Registry

    @classmethod
    def setUpClass(cls) -> None:
        keys = cls.enterClassContext(tempfile.NamedTemporaryFile(prefix="troupe-test-"))
        keys.write(b"ci:its-secret\n")  # Nobody is known to have created it.
        keys.flush()
        cls.broker = cls.enterClassContext(
            Broker("shards.count=2", f"api_key.bootstrap_file={keys.name}", OPEN_HEAD_OFFICE,
                   http=True))
        cls.api = cls.enterClassContext(log_in(cls.broker))
        cls.registry = Registry(cls.api)
        cls.api.post("/mt/ns/north", status=204)
        for name, role in (("amy", "administrator"), ("bob", "administrator"),
                           ("dan", "administrator"), ("nora", "ns:north::administrator")):
            cls.api.post("/users", {"username": name, "password": PASSWORD, "role": role})
        cls.api.put("/job_approval", {"max_devices": 1})
        cls.open_dashboard(cls.broker)

    def become(self, name: str) -> None:
        self.browser.run("localStorage.clear()")
        self.log_in(name, PASSWORD)
        self.reconnect_api()

    def test_each_loosening_needs_an_approval_that_shows_the_difference(self) -> None:
        for name, group in (("box-1", "east/pilot"), ("box-2", "east/rest"), ("vault", "west")):
            self.registry.device(name, group=group)
        hour = time.gmtime().tm_hour
        night = f"{(hour + 6) % 24:02}:00-{(hour + 9) % 24:02}:00+00:00"
        self.api.post("/jobs", {
            "id": "fw", "target": {"group": "east"}, "document": {}, "window": night,
            "stages": [{"groups": ["pilot"]}, {"percent": 100}],
            "abort": {"failed_percent": 5}}, 201)
        self.become("bob")
        self.see("job/fw", "jobs.title")
        self.click("approval.approve")
        self.read("dialog", night)
        self.browser.click(self.texts["approval.roster"], "dialog summary")
        self.expect("dialog details .name", ["box-1", "box-2"])
        self.submit()

        self.become("amy")
        self.see("job/fw", "jobs.title")
        self.click("act.edit")
        self.submit(window="", failed_percent=100)
        self.do("job.advance")
        self.expect_row(self.texts["job.stage"], "1", "2")
        self.read("main", self.texts["approval.change_waits"])
        self.expect_facts({"job.window": night, "job.failed_percent": "5",
                           "approval.earlier_by": "user bob"})
        self.read("main", self.texts["approval.not_yours"])
        self.assertNotIn(self.texts["approval.approve"], self.browser.run(
            "[...document.querySelectorAll('main button')].map(x => x.innerText)"))

        self.become("bob")
        for name, group in (("box-2", "west"), ("vault", "east/rest")):
            self.api.put(f"/devices/{name}", {"group": self.registry.group(group)})
        self.see("job/fw", "jobs.title")
        self.click("approval.approve")
        self.expect("dialog .difference tbody tr", [
            f"{self.texts['job.window']} {night} {self.texts['approval.unset']}",
            f"{self.texts['job.failed_percent']} 5 100", f"{self.texts['job.stage']} 1 2"])
        self.submit()
        self.expect_state("awaiting_approval")
        self.expect("main .difference .name", ["vault"])
        self.do("approval.reject")
        self.read("main", self.texts["approval.leaves_out"])
        self.expect("[role=tabpanel] a.name", ["box-1"])

    def test_the_first_of_two_approvals_is_not_called_the_approval(self) -> None:
        for name in ("till-1", "till-2"):
            self.registry.device(name, group="south")
        with Api(self.broker, "ci:its-secret") as key:
            key.post("/jobs", {"id": "two", "target": {"group": "south"}, "document": {}}, 201)
        self.become("amy")
        self.see("job/two", "jobs.title")
        self.do("approval.approve")
        self.read("main .facts", "user amy")
        self.assertNotIn(self.texts["approval.approved_by"], self.browser.text())
        self.expect_facts({"approval.first_by": "user amy", "job.succeeded": "0 / 2 "})
        self.become("bob")
        self.see("job/two", "jobs.title")
        self.do("approval.approve")
        self.expect_facts({"approval.approved_by": "user amy, user bob"})

    def test_the_dialog_shows_every_column(self) -> None:
        for name in ("safe-1", "safe-2"):
            self.registry.device(name, group="centre/the-outlets-of-the-pilot")
        self.api.post("/jobs", {
            "id": "wide", "target": {"group": "centre"}, "document": {},
            "stages": [{"groups": ["the-outlets-of-the-pilot"]}, {"percent": 100}]}, 201)
        self.become("bob")
        self.addCleanup(self.browser.resize, 1280, 800)
        for language in TEXTS:
            self.use_language(language)
            self.see("job/wide", "jobs.title")
            self.click("approval.approve")
            self.read("dialog table", "the-outlets-of-the-pilot")
            for width in (1280, 770, 360):
                self.browser.resize(width, 800)
                self.assertEqual([0, 0], self.browser.run(
                    "[...document.querySelectorAll('dialog, dialog .table')]"
                    ".map(x => x.scrollWidth - x.clientWidth)"), (language, width))

    def test_a_third_administrator_confirms_a_user_after_a_reset(self) -> None:
        self.api.put("/users/dan", {"password": "known to root"})
        login = self.api.post("/login", {"username": "dan", "password": "known to root"})
        with Api(self.broker, token=login["token"]) as dan:
            dan.post("/users/dan/change_pwd",
                     {"old_pwd": "known to root", "new_pwd": PASSWORD}, 204)
        self.become("dan")
        self.see("keys", "keys.title", self.texts["people.own_code"])
        code = self.browser.run(f"{self.element('main small code')}.innerText")
        self.become("bob")
        note = self.texts["people.counts_as"].format(name="user root")
        self.assertNotIn(code, self.see("keys", "keys.title", note))
        self.click("people.confirm")
        self.submit(code=code)
        self.gone(note)

    def test_a_branch_is_told_what_the_head_office_hides(self) -> None:
        self.registry.group("north", namespace="north")
        self.registry.device("atm", group="north")
        device = self.enterContext(
            self.registry.connect(self.broker.port, "atm", subscribe=False, keep_alive=0))
        device.subscribe("cmd/#", 1)
        self.api.post("/publish", {"topic": "north/cmd/seize", "payload": "now", "qos": 1,
                                   "receipt_for": "atm"})
        self.api.post("/streams", {"name": "south", "topic_filter": "south/#"})
        self.become("nora")
        readings = "device/atm?tab=readings"
        self.see(readings, "devices.title", self.texts["readings.no_stream"])
        self.api.post("/streams", {"name": "sensors", "topic_filter": "+/sensors/#"})
        self.go("device/atm?tab=commands")
        self.expect_row(self.texts["timeline.detail.hidden.true"], self.texts["state.waiting"])
        self.assertNotIn("seize", self.browser.text())
        self.assertNotIn(self.texts["readings.no_stream"],
                         self.see(readings, "devices.title", self.texts["readings.head_office"]))
        self.see("streams", "streams.title", self.texts["streams.hidden"])
        self.see("jobs", "jobs.title", self.texts["jobs.hidden"])
        self.see("job/fw", "jobs.title", self.texts["job.hidden"])


class JobCount(DevicePages):
    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(Broker("shards.count=2", http=True))
        cls.api = cls.enterClassContext(log_in(cls.broker))
        cls.open_dashboard(cls.broker)

    def test_a_job_counts_the_devices_of_its_later_stages(self) -> None:
        registry = Registry(self.api)
        for i in range(24):
            registry.device(f"atm-{i}", group="east/pilot" if i < 5 else "east/rest")
        self.api.post("/jobs", {"id": "fw", "target": {"group": "east"}, "document": {},
                                "stages": [{"groups": ["pilot"]}, {"percent": 100}]}, 201)
        eventually(lambda: int(self.api.get("/jobs/fw")["counts"]["total"]) == 5)
        for page in ("", "jobs", "job/fw"):
            self.go(page)
            self.read("main :is(td, dd):has(.bar)", "0 / 24")


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""What an approver sees of a changed job, and what a branch sees of the head office's work."""

from __future__ import annotations

import time

from tests.admin.dashboard.device_pages import DevicePages
from tests.admin.dashboard.pages import main
from tests.support.api import Api, log_in
from tests.support.broker import Broker
from tests.support.devices import Registry

PASSWORD = "a long password"


class SecondPersonAndBranch(DevicePages):
    """The user root writes the jobs through the API."""

    registry: Registry

    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(Broker("shards.count=2", http=True))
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
        self.expect_facts({"job.window": night, "job.failed_percent": "5"})
        self.click("approval.approve")
        self.expect_refusal("user amy has asked for its change")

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


if __name__ == "__main__":
    main()

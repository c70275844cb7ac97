#!/usr/bin/env python3
"""Jobs with a condition or a desired state, their previews, and their approval."""

import hashlib
import json
import time
import unittest
from typing import Any

from tests.support.api import Api, administrator, log_in
from tests.support.api_access import api_with_key
from tests.support.broker import Broker, troupe
from tests.support.cluster import TOLERATE_SLOW_DISKS, Cluster
from tests.support.devices import Document, Registry
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.tiers import long_tier
from tests.support.versions import PREVIOUS_PROGRAM, needs_old_data
from tests.support.waiting import eventually

SETTINGS = ("shards.count=2", OPEN_HEAD_OFFICE, "devices.request_rate=infinity",
            "devices.files.enable=true", "devices.files.bind=127.0.0.1:0")


def definition(job_id: str, target: Document, **fields: Any) -> Document:
    content = {} if "desired" in fields else {"document": {"operation": "install"}}
    return {"id": job_id, "target": target, **content, **fields}


class ChangeControl(unittest.TestCase):
    program: str | None = None
    settings: tuple[str, ...] = SETTINGS

    def setUp(self) -> None:
        self.broker = self.enterContext(Broker(*self.settings, http=True, program=self.program))
        self.key = administrator(self.broker)
        self.api = self.enterContext(Api(self.broker, self.key))
        self.registry = Registry(self.api)

    def user(self, name: str, role: str = "administrator") -> Api:
        return self.enterContext(log_in(self.broker, name, role))

    def register(self, group: str, *names: str) -> None:
        for name in names:
            self.registry.device(name, group=group)

    def wait_for(self, job_id: str, **expected: Any) -> Document:
        """Waits until the job's fields or counts have these values, and returns the job."""
        def matching() -> Document | None:
            job = self.api.get(f"/jobs/{job_id}")
            return job if expected.items() <= {**job, **job["counts"]}.items() else None
        return eventually(matching, lambda: self.api.get(f"/jobs/{job_id}"))

    def executions(self, job_id: str) -> dict[str, Document]:
        return {x["device"]: x for x in self.api.get(f"/jobs/{job_id}/executions")["data"]}

    def approve(self, by: Api, job_id: str, status: int = 200, **fields: Any) -> Document:
        code = self.wait_for(job_id, status="awaiting_approval")["approval"]["code"]
        return by.post(f"/jobs/{job_id}/approve", {"code": code, **fields}, status)


class Targets(ChangeControl):
    def test_a_condition_selects_the_previewed_devices_and_a_slip_selects_none(self) -> None:
        self.api.post("/mt/ns/north", status=204)
        self.registry.group("north", namespace="north")
        for name, group, firmware in (("old", "east", "2.3"), ("new", "east", "2.4"),
                                      ("north-old", "north", "2.3"), ("off", "east", "2.3")):
            self.registry.device(name, group=group, enabled=name != "off")
            self.api.post(f"/devices/{name}/shadow",
                          {"state": {"reported": {"firmware": firmware}}})
        self.registry.device("silent", group="east", attributes={"model": "x7"})
        north = self.enterContext(
            api_with_key(self.broker, "north", "--role", "ns:north::administrator"))

        def previewed(api: Api, stages: Any = None, **target: Any) -> list[str]:
            names, count, query = [], 0, ""
            while True:
                page = api.post(f"/job_preview{query}", {"target": target, "stages": stages})
                names += [x["name"] for x in page["data"]]
                count += page["count"]
                if not page["meta"]["hasnext"]:
                    self.assertEqual(len(names), count)
                    return sorted(names)
                query = f"?cursor={page['meta']['cursor']}"

        outdated = {"where": "reported.firmware != '2.4'"}
        self.assertEqual(["north-old", "old"], previewed(self.api, **outdated))
        self.assertEqual(["north-old"], previewed(north, **outdated))
        self.assertEqual(["north-old"], previewed(north, kind="atm"))
        self.assertEqual(["silent"], previewed(self.api, where="attributes.model = 'x7'"))
        self.assertEqual([], previewed(self.api, where="attributes.modle != 'x7'"))
        self.assertEqual(["new", "off", "old", "silent"],
                         previewed(self.api, group="east", devices=["off", "old"]))
        self.assertEqual(["new", "off", "old", "silent"], previewed(
            self.api, [{"groups": ["east"]}], kind="atm", devices=["off", "old", "north-old"]))
        self.assertEqual(["old"], previewed(self.api, [{"groups": ["east"]}], **outdated))
        north.post("/job_preview", {"target": {"group": "east"}}, 400)
        north.post("/job_preview", {"namespace": "other", "target": outdated}, 403)
        self.api.post("/job_preview?cursor=x", {"target": outdated}, 400)

        for where, words in (("", "not empty"), (None, "not empty"), (" ", "where:"),
                             ("'reported.firmware' != '2.4'", "reads no field"),
                             ("modle != 'x7'", "modle"),
                             ("name = 'old' AND modle != 'x7'", "modle"),
                             ("NOT attributes.modle = 'x7'", "lacks a key")):
            target = {"group": "east", "where": where}
            for route, body in (("/jobs", definition("bad", target)),
                                ("/job_preview", {"target": target})):
                self.assertIn(words, self.api.post(route, body, 400)["message"], where)
        self.api.post("/jobs", definition("bad", {**outdated, "devices": ["new"]}), 400)
        self.api.post("/jobs", definition("bad", outdated, namespace=""), 400)

        file = self.broker.directory / "job.json"
        file.write_text(json.dumps(definition("p", {"kind": "atm"}, stages=[{"groups": ["east"]}])))
        self.assertIn("devices: 3\nin no stage, and left out: 1\n",
                      self.broker.ctl("job", "preview", file).stdout)
        file.write_text(json.dumps(definition("all", outdated)))
        self.assertIn("devices: 2\n", self.broker.ctl("job", "preview", file).stdout)
        self.assertEqual(outdated, self.broker.ask("job", "create", file)["target"])
        north.post("/jobs", definition("branch", outdated), 201)
        self.assertIn("north-old", self.broker.ctl("job", "devices", "branch").stdout)
        for job_id, names in (("all", ["north-old", "old"]), ("branch", ["north-old"])):
            self.wait_for(job_id, queued=len(names))
            for name in names:
                with self.registry.connect(self.broker.port, name) as device:
                    device.accepted(f"jobs/{job_id}/update", {"status": "SUCCEEDED"})
            self.wait_for(job_id, status="completed", total=len(names))

    def test_a_desired_state_goes_on_when_the_pilot_has_reported_it(self) -> None:
        schema = {"properties": {"volume": {"maximum": 5}}}
        self.api.post("/schema_registry",
                      {"name": "quiet", "type": "json", "source": json.dumps(schema)}, 201)
        self.registry.kind("screen", schemas={"desired": "quiet"})
        self.registry.device("screen", "screen", "east/b")
        self.register("east/a", "pilot")
        self.register("east/b", "later")
        self.api.post("/devices/later/shadow", {"state": {"desired": {"kept": 1}}})
        pilot = self.enterContext(self.registry.connect(self.broker.port, "pilot"))
        east, loud = {"group": "east"}, {"volume": 7}
        for fields in ({"desired": {}}, {"desired": []}, {"desired": {"a": [None]}},
                       {"desired": loud, "document": {}}, {"desired": loud, "retries": 1},
                       {"desired": {"url": "${file:fw}"}}):
            self.assertIn("desired", self.api.post(
                "/jobs", definition("bad", east, **fields), 400)["message"], fields)
        for wrapped in ({"state": {"desired": loud}}, {"desired": loud}):
            self.assertIn('{"volume":7}', self.api.post(
                "/jobs", definition("bad", east, desired=wrapped), 400)["message"])

        self.api.post("/jobs", definition("loud", east, desired=loud,
                                          stages=[{"groups": ["a"]}, {"percent": 100}]), 201)
        self.assertEqual(loud, pilot.next_on("shadow/update/delta")["state"])
        self.assertNotIn("execution", pilot.accepted("jobs/$next/get"))
        pilot.rejected("jobs/loud/update", {"status": "SUCCEEDED"})
        self.wait_for("loud", stage=1, in_progress=1, total=1)
        pilot.accepted("shadow/update", {"state": {"reported": loud}})
        self.wait_for("loud", stage=2, succeeded=1, failed=1, in_progress=1)
        self.assertIn("schema", self.executions("loud")["screen"]["status_details"]["reason"])
        self.assertEqual({"kept": 1, **loud},
                         self.api.get("/devices/later/shadow")["state"]["desired"])
        soft = {"volume": 1, "state": {"led": "on"}}
        self.api.post("/jobs", definition("soft", {"devices": ["later"]}, desired=soft), 201)
        self.wait_for("loud", status="completed", canceled=1)

        viewer = self.enterContext(api_with_key(self.broker, "viewer", "--role", "viewer"))
        self.assertNotIn("volume", json.dumps(viewer.get("/jobs/loud")))
        self.assertIn(loud, [x["after"]["desired"]
                             for x in self.api.get("/audit?path=/jobs&status=201")["data"]])


class Approval(ChangeControl):
    def test_a_large_job_needs_a_second_person_also_in_parts_and_after_it_grew(self) -> None:
        self.register("east/a", "a-1", "a-2")
        self.register("east/b", "b-1")
        ann, bob = self.user("ann"), self.user("bob")
        ann.put("/job_approval", {"max_devices": 2})
        made = ann.post("/api_key", {"name": "anns"})
        anns_key = self.enterContext(Api(self.broker, f"{made['api_key']}:{made['api_secret']}"))
        eventually(lambda: anns_key.ask("GET", "/jobs")[0] == 200)
        login = {"username": "puppet", "password": "known to ann"}
        ann.post("/users", {**login, "role": "administrator"})
        puppet = self.enterContext(Api(self.broker, token=ann.post("/login", login)["token"]))

        anns_key.post("/jobs", definition("big", {"group": "east"}, advance_percent=None,
                                          stages=[{"groups": ["a"]}, {"percent": 100}]), 201)
        job = self.wait_for("big", status="awaiting_approval", total=0)
        self.assertEqual((3, ["user ann"]),
                         (job["approval"]["devices"], job["approval"]["requested_by"]))
        eventually(lambda: "job_waiting:big" in json.dumps(self.api.get("/alarms?activated=true")))
        ann.post("/jobs/big/resume", status=409)
        for by, status in ((ann, 403), (puppet, 403), (self.api, 401)):
            self.approve(by, "big", status)
        ann.put("/jobs/big", {"description": "changed after the review"})
        bob.post("/jobs/big/approve", {"code": job["approval"]["code"]}, 409)
        self.assertEqual("user bob", self.approve(bob, "big")["approval"]["approved_by"])
        self.wait_for("big", status="running", queued=2)

        self.register("east/b", "b-2", "b-3")
        proposed = ann.post("/jobs/big/advance", status=202)
        bob.post("/jobs/big/approve", {"code": proposed["approval"]["code"]})
        job = self.wait_for("big", status="awaiting_approval")
        self.assertEqual(5, job["approval"]["devices"])
        self.assertLessEqual(job["counts"]["total"], 3)
        self.broker.ask("job", "approve", "big", job["approval"]["code"])
        self.wait_for("big", status="running", queued=5)

        ann.post("/jobs", definition("part-1", {"group": "east/a"}), 201)
        self.wait_for("part-1", queued=2)
        ann.post("/jobs/part-1/cancel")
        self.assertIn("24 hours", ann.delete("/jobs/part-1", 409)["message"])
        anns_key.post("/jobs", definition("part-2", {"where": "name = 'b-1'"}), 201)
        job = self.wait_for("part-2", status="awaiting_approval", total=0)
        self.assertTrue(job["approval"]["due_to_other_jobs"])
        self.assertEqual(["part-2"],
                         [x["id"] for x in ann.get("/jobs?status=awaiting_approval")["data"]])

        anns_key.put("/job_approval", {"max_devices": None}, 403)
        for by in (ann, puppet):
            self.assertEqual(2, by.put("/job_approval", {"max_devices": None})["max_devices"])
        self.assertIsNone(self.broker.ask("job", "require-approval", "off")["max_devices"])

    def test_jobs_from_before_the_rule_count_whether_queued_ended_or_unfinished(self) -> None:
        self.register("east/a", "a")
        self.register("east/b", "b")
        self.register("west", "c")
        for job_id in ("queued", "ended"):
            self.api.post("/jobs", definition(job_id, {"group": "west"}), 201)
        self.api.post("/jobs", definition("unfinished", {"group": "east"}, advance_percent=None,
                                          stages=[{"groups": ["a"]}, {"percent": 100}]), 201)
        for job_id in ("queued", "ended", "unfinished"):
            self.wait_for(job_id, queued=1)
        self.api.post("/jobs/ended/cancel")

        self.api.put("/job_approval", {"max_devices": 4})
        self.api.post("/jobs", definition("fifth", {"group": "west"}), 201)
        self.wait_for("fifth", status="awaiting_approval", total=0)
        self.assertEqual("exempt", self.api.get("/jobs/unfinished")["approval"]["status"])
        self.assertIsNone(self.api.get("/jobs/queued")["approval"])
        self.api.delete("/jobs/ended", 409)

    def test_a_promoted_key_or_user_counts_as_whoever_has_promoted_it(self) -> None:
        self.register("east", "a")
        ann = self.user("ann")
        login = {"username": "eye", "password": "known to ann"}
        ann.post("/users", {**login, "role": "viewer"})
        key = self.enterContext(api_with_key(self.broker, "viewer", "--role", "viewer"))
        ann.put("/job_approval", {"max_devices": 0})
        for path in ("/users/eye", "/api_key/viewer"):
            ann.put(path, {"role": "administrator"})
        eventually(lambda: key.get("/whoami")["role"] == "administrator")
        key.post("/jobs", definition("big", {"group": "east"}), 201)
        eye = self.enterContext(Api(self.broker, token=ann.post("/login", login)["token"]))
        for by in (ann, eye):
            self.assertIn("user ann has created it", self.approve(by, "big", 403)["message"])

    def test_a_tenant_has_its_own_rule_and_approves_only_its_own_jobs(self) -> None:
        self.api.post("/mt/ns/north", status=204)
        self.registry.group("north", namespace="north")
        self.register("north", "north-1")
        self.register("east", "east-1", "east-2")
        nora = self.user("nora", "ns:north::administrator")
        self.broker.ask("job", "require-approval", "1")
        self.assertEqual({"namespace": "north", "max_devices": 5, "effective_max_devices": 1},
                         nora.put("/job_approval", {"max_devices": 5}))
        nora.put("/job_approval", {"max_devices": 0})
        nora.get("/job_approval?namespace=other", 404)
        self.assertEqual(1, self.api.get("/job_approval")["max_devices"])

        self.api.post("/jobs", definition("office", {"group": "east"}), 201)
        self.approve(nora, "office", 404)
        nora.get("/jobs/office/roster", 404)
        nora.post("/jobs/office/reject", status=404)
        # This key is from troupe ctl.
        refused = self.broker.ctl("job", "approve", "office",
                                  self.api.get("/jobs/office")["approval"]["code"])
        self.assertIn("a second person has to approve", refused.stderr)
        self.api.post("/jobs", definition("branch", {"kind": "atm"}, namespace="north"), 201)
        self.approve(nora, "branch")
        self.wait_for("branch", queued=1)


class ApprovedJob(ChangeControl):
    """Ann writes the job fw for the group east, and Bob approves it."""

    def start(self, max_devices: int | None = None, **fields: Any) -> None:
        """Leaves the job paused, and without executions."""
        self.ann, self.bob = self.user("ann"), self.user("bob")
        self.ann.put("/job_approval", {"max_devices": 0})
        self.ann.post("/jobs", {**definition("fw", {"group": "east"}), **fields}, 201)
        self.ann.post("/jobs/fw/pause")
        self.approve(self.bob, "fw", max_devices=max_devices)

    def move(self, group: str, *names: str) -> None:
        for name in names:
            self.api.put(f"/devices/{name}", {"group": self.registry.group(group)})

    def roster(self, query: str = "") -> dict[str, int]:
        return {x["name"]: x["stage"] for x in self.api.get(f"/jobs/fw/roster{query}")["data"]}

    def succeed(self, name: str) -> None:
        with self.registry.connect(self.broker.port, name) as device:
            device.accepted("jobs/fw/update", {"status": "SUCCEEDED"})

    def resume_until_stopped_by(self, *added: str) -> None:
        self.api.post("/jobs/fw/resume")
        job = self.wait_for("fw", status="awaiting_approval")
        self.assertEqual(len(added), job["approval"]["added_devices"])
        self.assertEqual(list(added), list(self.roster("?added=true")))
        self.assertFalse(set(added) & set(self.executions("fw")))


class SwappedDevices(ApprovedJob):
    def test_a_swapped_member_needs_an_approval_that_names_it(self) -> None:
        self.register("east", "kept", "seen")
        self.register("west", "unseen")
        self.start()
        self.move("west", "seen")
        self.move("east", "unseen")
        self.assertEqual({"kept": 1, "seen": 1}, self.roster())
        self.resume_until_stopped_by("unseen")
        self.assertIn("unseen", self.broker.ctl("job", "roster", "fw", "--added").stdout)
        self.approve(self.ann, "fw", 403)
        self.approve(self.bob, "fw")
        self.wait_for("fw", queued=2)
        self.assertEqual({"kept", "unseen"}, set(self.executions("fw")))


@long_tier
class Binding(ApprovedJob):
    PILOT = [{"groups": ["pilot"]}, {"percent": 100}]
    SHRUNK = "stage 1 has fewer devices than were approved; advance or cancel the job"

    def test_looser_safeguards_and_an_early_stage_wait_for_a_second_person(self) -> None:
        self.register("east/pilot", "first")
        self.register("east/rest", "second")
        self.api.put("/files/image", b"approved", 201)
        hour = time.gmtime().tm_hour
        night = f"{(hour + 6) % 24:02}:00-{(hour + 9) % 24:02}:00+00:00"
        self.start(stages=self.PILOT, window=night, abort={"failed_percent": 5},
                   document={"url": "${file:image}"})
        self.ann.post("/jobs/fw/resume")
        edited = self.ann.put("/jobs/fw", {"window": None, "per_minute": 600,
                                           "abort": {"failed_percent": 99.5}}, 202)
        job = self.ann.post("/jobs/fw/advance", status=202)
        self.assertEqual((night, 5, 1, 600), (job["window"], job["abort"]["failed_percent"],
                                              job["stage"], job["per_minute"]))
        self.assertEqual(
            [("window", night, None), ("failed_percent", "5", "99.5"), ("stage", "1", "2")],
            [(x["setting"], x["from"], x["to"]) for x in job["approval"]["proposal"]["changes"]])
        self.assertRegex(self.broker.ctl("job", "show", "fw").stdout, r"failed_percent +5 +99.5")
        self.assertEqual(1, len(self.api.get("/jobs?status=awaiting_approval")["data"]))
        eventually(lambda: "job_waiting:fw" in json.dumps(self.api.get("/alarms?activated=true")))

        self.assertEqual(hashlib.sha256(b"approved").hexdigest(), job["files"][0]["sha256"])
        self.ann.put("/jobs/fw", {"document": {}}, 400)
        self.ann.delete("/files/image", 409)
        with Api(self.broker, self.key) as uploader:
            uploader.put("/files/image?replace=true", b"other", 409)

        self.assertEqual("paused", self.ann.post("/jobs/fw/pause")["status"])
        self.ann.post("/jobs/fw/resume")
        self.bob.post("/jobs/fw/approve", {"code": edited["approval"]["code"]}, 409)
        self.ann.post("/jobs/fw/approve", {"code": job["approval"]["code"]}, 403)
        self.assertEqual({}, self.executions("fw"))
        self.bob.post("/jobs/fw/approve", {"code": job["approval"]["code"]})
        self.wait_for("fw", window=None, stage=2, queued=2)
        before = self.api.get("/audit?path=/jobs/fw/approve&status=200")["data"][0]["before"]
        self.assertEqual(night, before["window"])
        for key in ("proposal", "code"):
            self.assertEqual(job["approval"][key], before["approval"][key])
        self.assertEqual(600, self.broker.ask("job", "set", "fw", '{"per_minute":null}')[
            "per_minute"])
        self.assertEqual("canceled", self.ann.post("/jobs/fw/cancel")["status"])
        self.ann.delete("/jobs/fw")
        self.assertEqual(
            [("DELETE", "canceled"), ("POST", "running"), ("ctl", "running")],
            [(x["method"], x["before"]["status"])
             for x in self.api.get("/audit?kind=change&limit=3")["data"]])
        eventually(lambda: self.ann.ask(
            "POST", "/jobs", definition("fw", {"group": "east"}))[0] == 201)

    def test_the_reason_names_a_loosening_that_waits_with_added_devices(self) -> None:
        self.register("east", "seen")
        self.start(abort={"failed_percent": 5})
        self.ann.put("/jobs/fw", {"abort": {"failed_percent": 50}}, 202)
        self.register("east", "unseen")
        self.resume_until_stopped_by("unseen")
        self.assertIn("also loosens its safeguards", self.api.get("/jobs/fw")["reason"])
        self.assertEqual(50, self.approve(self.bob, "fw")["abort"]["failed_percent"])

    def test_a_rejection_keeps_the_approved_pilot_and_leaves_new_devices_out(self) -> None:
        self.register("east/pilot", "first")
        self.register("east/rest", "second")
        self.start(stages=self.PILOT, advance_percent=None)
        self.move("east/pilot", "second")
        self.register("east/rest", "unseen")
        self.resume_until_stopped_by("second", "unseen")
        self.assertEqual("user bob",
                         self.broker.ask("job", "reject", "fw")["approval"]["approved_by"])
        self.wait_for("fw", queued=1)
        self.succeed("first")
        # A shard without devices may not have finished the stage yet.
        eventually(lambda: self.ann.ask("POST", "/jobs/fw/advance")[0] == 200)
        self.wait_for("fw", stage=2, queued=1)
        self.succeed("second")
        self.wait_for("fw", status="completed", total=2)
        self.assertEqual(2, self.executions("fw")["second"]["stage"])

    def test_a_pilot_that_has_lost_devices_does_not_pass_without_a_second_person(self) -> None:
        self.register("east/pilot", "kept", "moved")
        self.register("east/rest", "last")
        self.start(stages=self.PILOT, advance_percent=90)
        self.move("east/rest", "moved")
        self.ann.post("/jobs/fw/resume")
        self.wait_for("fw", queued=1)
        self.succeed("kept")
        self.wait_for("fw", stage=1, succeeded=1, reason=self.SHRUNK)
        proposed = self.ann.post("/jobs/fw/advance", status=202)
        self.bob.post("/jobs/fw/approve", {"code": proposed["approval"]["code"]})
        self.wait_for("fw", stage=2, queued=2)

    def test_the_approval_of_an_added_device_does_not_shrink_the_pilot(self) -> None:
        self.register("east/pilot", "moved-1", "moved-2")
        self.start(stages=self.PILOT)
        self.move("east/rest", "moved-1", "moved-2")
        self.register("east/pilot", "added")
        self.resume_until_stopped_by("added")
        self.approve(self.bob, "fw")
        self.wait_for("fw", queued=1)
        self.succeed("added")
        self.wait_for("fw", stage=1, succeeded=1, reason=self.SHRUNK)

    def test_a_roster_of_several_pages_names_all_swapped_devices(self) -> None:
        def load(group: str, names: list[str]) -> None:
            rows = "".join(f"{x},atm,{group},secret-{x}\n" for x in names)
            self.registry.group(group)
            self.api.post("/devices/import", f"name,kind,group,secret\n{rows}".encode())

        seen, unseen = [f"a-{i:04}" for i in range(1200)], [f"b-{i:02}" for i in range(50)]
        self.registry.kind("atm")
        load("east", seen)
        self.start()
        load("west", seen[:50])
        load("east", unseen)
        self.resume_until_stopped_by(*unseen)
        self.bob.post("/jobs/fw/reject")
        self.wait_for("fw", status="running", total=1150)
        self.ann.post("/jobs/fw/cancel")
        self.ann.delete("/jobs/fw")
        eventually(lambda: self.ann.ask(
            "POST", "/jobs", definition("fw", {"group": "west"}))[0] == 201)

    def test_a_device_that_begins_to_meet_the_condition_is_not_approved(self) -> None:
        self.registry.device("seen", attributes={"model": "x7"})
        self.registry.device("unseen", attributes={"model": "x8"})
        self.start(target={"where": "attributes.model = 'x7'"})
        self.api.put("/devices/seen", {"attributes": {"model": "x8"}})
        self.api.put("/devices/unseen", {"attributes": {"model": "x7"}})
        self.resume_until_stopped_by("unseen")

    def test_max_devices_admits_only_its_surplus_even_if_others_leave(self) -> None:
        self.register("east/pilot", "first")
        self.register("east/rest", "leaving")
        self.start(max_devices=3, stages=self.PILOT)
        self.register("east/pilot", "admitted")
        self.ann.post("/jobs/fw/resume")
        self.wait_for("fw", status="running", queued=2)
        self.move("west", "leaving")
        self.register("east/rest", "unseen")
        for name in ("first", "admitted"):
            self.succeed(name)
        self.wait_for("fw", status="awaiting_approval", total=2)
        self.assertEqual({"unseen": 2}, self.roster("?added=true"))

    def test_a_third_person_confirms_an_approver_whose_password_the_author_has_reset(self) -> None:
        def bob_with(password: str) -> Api:
            token = ann.post("/login", {"username": "bob", "password": password})["token"]
            return self.enterContext(Api(self.broker, token=token))

        def row_of_bob(reader: Api) -> Document:
            return next(x for x in reader.get("/users") if x["username"] == "bob")

        def reset_and_change() -> tuple[Api, Document]:
            ann.put("/users/bob", {"password": "known to ann"})
            cy.post("/users/bob/confirm", {"code": "0" * 12}, 409)
            bob_with("known to ann").post(
                "/users/bob/change_pwd", {"old_pwd": "known to ann", "new_pwd": "only bob's"}, 204)
            own = bob_with("only bob's")
            return own, {"code": row_of_bob(own)["confirmation_code"]}

        self.register("east", "a")
        ann, _, cy = (self.user(name) for name in ("ann", "bob", "cy"))
        ann.put("/job_approval", {"max_devices": 0})
        ann.post("/jobs", definition("fw", {"group": "east"}), 201)
        _, outdated = reset_and_change()
        bob, code = reset_and_change()
        self.assertIn("confirm your user", self.approve(bob, "fw", 403)["message"])
        self.assertEqual(["user ann"], row_of_bob(cy)["counts_as"])
        self.assertNotIn(code["code"], json.dumps([ann.get("/users"), ann.get("/audit")]))
        for by, body, status in ((ann, code, 403), (bob, code, 403), (self.api, code, 401),
                                 (cy, outdated, 409), (cy, code, 200)):
            by.post("/users/bob/confirm", body, status)
        self.approve(bob, "fw")
        _, code = reset_and_change()
        self.assertNotIn("counts_as", self.broker.ask("user", "confirm", "bob", code["code"]))


@long_tier
class InCluster(ApprovedJob):
    def setUp(self) -> None:
        self.cluster = self.enterContext(
            Cluster("shards.count=4", TOLERATE_SLOW_DISKS, edges=1, http=True))
        self.broker, = self.cluster.edges
        self.api = self.user("root")
        self.registry = Registry(self.api)

    def test_the_roster_binds_after_the_node_that_wrote_it_was_killed(self) -> None:
        self.register("east", *(f"atm-{i}" for i in range(12)))
        self.start()
        self.move("west", "atm-0")
        self.register("east", "unseen")
        self.cluster.node(self.cluster.leaders()[0]).kill()
        eventually(lambda: self.api.ask("GET", "/jobs/fw/roster")[0] == 200)
        self.resume_until_stopped_by("unseen")
        self.api.post("/jobs/fw/reject")
        self.wait_for("fw", status="running", queued=11)


@long_tier
@needs_old_data
class Upgrade(ApprovedJob):
    settings = (*SETTINGS, "cluster.max_version=9")
    program = PREVIOUS_PROGRAM

    def test_an_earlier_approval_gets_a_roster_and_keeps_its_safeguards(self) -> None:
        self.register("east/pilot", "first")
        self.register("east/rest", "second")
        self.start(stages=Binding.PILOT, per_minute=600)
        self.assertEqual(0, self.broker.end())

        self.broker = self.enterContext(Broker(*SETTINGS, data_dir=self.broker.data_dir, http=True))
        self.api = self.registry.api = self.enterContext(Api(self.broker, self.key))
        self.api.post("/jobs/fw/resume")
        self.wait_for("fw", status="running", queued=1)
        self.assertEqual({"first": 1, "second": 2}, self.roster())
        self.assertEqual(600, self.api.put("/jobs/fw", {"per_minute": None}, 202)["per_minute"])
        self.move("west", "second")
        self.register("east/rest", "unseen")
        self.succeed("first")
        self.wait_for("fw", status="awaiting_approval", total=1)


@long_tier
class Restore(ChangeControl):
    def test_a_restore_keeps_the_rule_and_withdraws_approvals(self) -> None:
        self.register("east", "a", "b")
        self.api.put("/job_approval", {"max_devices": 1})
        for job_id in ("approved", "waiting"):
            self.api.post("/jobs", definition(job_id, {"group": "east"}), 201)
        self.approve(self.user("bob"), "approved")
        self.wait_for("approved", queued=2)
        backup, restored = self.broker.directory / "backup", self.broker.directory / "restored"
        self.broker.ask("backup", backup)
        done = troupe("restore", backup, "--data-dir", restored)
        self.assertEqual(0, done.returncode, done.stderr)

        self.broker = self.enterContext(Broker(*SETTINGS, data_dir=restored, http=True))
        self.api = self.enterContext(Api(self.broker, self.key))
        device = self.enterContext(self.registry.connect(self.broker.port, "a"))
        for job_id in ("approved", "waiting"):
            self.api.post(f"/jobs/{job_id}/resume", status=409)
        self.assertNotIn("execution", device.accepted("jobs/$next/get"))
        self.assertEqual("paused", self.approve(self.user("cy"), "approved")["status"])
        self.api.post("/jobs/approved/resume")
        self.assertEqual("approved", device.accepted("jobs/$next/get")["execution"]["jobId"])


if __name__ == "__main__":
    unittest.main()

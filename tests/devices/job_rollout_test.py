#!/usr/bin/env python3
"""Jobs on a running broker: the HTTP API, `troupe ctl`, and the topics of devices."""

import json
import os
import pathlib
import signal
import time
import unittest
import urllib.error
import urllib.request
from collections.abc import Callable
from typing import Any

from tests.support.api import Api, administrator
from tests.support.api_access import api_with_key
from tests.support.broker import Broker
from tests.support.devices import Device, Document, Registry, thing_topic
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.tiers import long_tier
from tests.support.versions import PREVIOUS_PROGRAM, needs_old_data
from tests.support.waiting import eventually

SETTINGS = ("shards.count=2", "devices.request_rate=infinity", OPEN_HEAD_OFFICE)
DOWNLOADS = ("devices.files.enable=true", "devices.files.bind=127.0.0.1:0")
FIRMWARE = {"url": "${file:fw}"}


def window_from(start_hours: int, end_hours: int) -> str:
    """A window whose ends are so many hours from now."""
    start, end = (time.strftime("%H:%M", time.gmtime(time.time() + 3_600 * hours))
                  for hours in (start_hours, end_hours))
    return f"{start}-{end}+00:00"


def cpu_seconds(pid: int) -> float:
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def download(execution: Document) -> bytes | int:
    """The file of an execution's document, or the status of the refusal."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(execution["jobDocument"]["url"]) as response:
            return bytes(response.read())
    except urllib.error.HTTPError as refusal:
        with refusal:
            return refusal.code


class Jobs(unittest.TestCase):
    settings: tuple[str, ...] = ()
    program: str | None = None

    def setUp(self) -> None:
        self.broker = self.enterContext(
            Broker(*SETTINGS, *self.settings, http=True, program=self.program))
        self.key = administrator(self.broker)
        self.api = self.enterContext(Api(self.broker, self.key))
        self.registry = Registry(self.api)

    def restart(self, *settings: str) -> None:
        self.broker.end(signal.SIGKILL)
        self.broker = self.enterContext(
            Broker(*SETTINGS, *settings, data_dir=self.broker.data_dir, http=True))
        self.api = self.enterContext(Api(self.broker, self.key))

    def device(self, name: str, **fields: Any) -> Device:
        self.registry.device(name, **fields)
        return self.enterContext(self.registry.connect(self.broker.port, name))

    def create(self, job_id: str = "fw", status: int = 201, **fields: Any) -> Document:
        return self.api.post("/jobs", {"id": job_id, "target": {"kind": "atm"},
                                       "document": {"operation": "install"}, **fields}, status)

    def wait_for(self, job_id: str = "fw", **expected: Any) -> Document:
        """Waits until the job's fields or counts have these values, and returns the job."""
        def matching() -> Document | None:
            job = self.api.get(f"/jobs/{job_id}")
            return job if expected.items() <= {**job, **job["counts"]}.items() else None
        return eventually(matching, lambda: self.api.get(f"/jobs/{job_id}"))

    def statuses(self, query: str = "") -> dict[str, str]:
        rows = self.api.get(f"/jobs/fw/executions{query}")["data"]
        return {row["device"]: row["status"] for row in rows}

    def branch(self, name: str) -> Api:
        """Creates a tenant with the device NAME-1 and the file fw, which has its name in it."""
        self.api.post(f"/mt/ns/{name}", status=204)
        self.registry.group(name, namespace=name)
        self.registry.device(f"{name}-1", group=name)
        self.api.put(f"/files/fw?namespace={name}", name.encode(), 201)
        return self.enterContext(
            api_with_key(self.broker, name, "--role", f"ns:{name}::administrator"))

    def next_execution(self, device: Device) -> Document:
        return eventually(lambda: device.accepted("jobs/$next/get").get("execution"))

    def wait_until_settled(self) -> None:
        """The job keeps its file until the last step of its cancellation is done."""
        eventually(lambda: self.api.ask("DELETE", "/files/fw")[0] == 204)

    def alarms(self) -> list[str]:
        return [alarm["name"] for alarm in self.api.get("/alarms?activated=true")["data"]]


class Rollout(Jobs):
    def test_a_job_goes_through_its_stages_and_reaches_only_its_target(self) -> None:
        pilot = self.device("pilot", group="east/city/outlet-17")
        self.registry.device("away", group="east/city/outlet-2")
        self.registry.device("deleted", group="east/city/outlet-2")
        self.registry.device("listed", group="west/outlet-17")
        self.registry.device("western", group="west/outlet-17")
        self.registry.device("screen", kind="screen", group="east/city/outlet-17")
        self.registry.device("disabled", group="east/city/outlet-17", enabled=False)
        document = {"operation": "install", "gain": 0.3, "serial": 2 ** 63 + 1, "none": None}
        job = self.create(target={"group": "east", "kind": "atm", "devices": ["listed", "away"]},
                          stages=[{"groups": ["outlet-17"]}, {"percent": 100}], document=document)
        self.assertEqual(("running", 1, document), (job["status"], job["stage"], job["document"]))
        self.assertEqual(["east/city/outlet-17"], job["stages"][0]["groups"])

        self.assertEqual(document, pilot.next_on("jobs/notify-next")["execution"]["jobDocument"])
        self.assertEqual("fw", pilot.next_on("jobs/notify")["jobs"]["QUEUED"][0]["jobId"])
        self.assertEqual("IN_PROGRESS", pilot.accepted("jobs/start-next")["execution"]["status"])
        self.assertEqual({"pilot": "IN_PROGRESS"}, self.statuses())
        pilot.accepted("jobs/fw/update", {"status": "SUCCEEDED", "expectedVersion": 2})
        self.assertEqual("InvalidStateTransition",
                         pilot.rejected("jobs/fw/update", {"status": "FAILED"})["code"])

        self.wait_for(stage=2, queued=3)
        self.api.delete("/devices/deleted")
        for name, status in (("away", "SUCCEEDED"), ("listed", "REJECTED")):
            with self.registry.connect(self.broker.port, name) as device:
                self.assertEqual("fw", device.accepted("jobs/$next/get")["execution"]["jobId"])
                device.accepted("jobs/fw/update", {"status": status})
        job = self.wait_for(status="completed", total=4, succeeded=2, rejected=1, removed=1)
        self.assertEqual([1, 3], [stage["counts"]["total"] for stage in job["stages"]])
        self.assertEqual({"listed": "REJECTED", "deleted": "REMOVED"},
                         self.statuses("?status=REJECTED&status=REMOVED"))
        first = self.api.get("/jobs/fw/executions?limit=3")
        rest = self.api.get(f"/jobs/fw/executions?cursor={first['meta']['cursor']}")
        self.assertEqual(["away", "pilot", "listed", "deleted"],
                         [row["device"] for row in first["data"] + rest["data"]])
        self.assertFalse(rest["meta"]["hasnext"])
        row, = self.api.get("/devices/away/jobs")["data"]
        self.assertEqual(("fw", 2, 1), (row["job_id"], row["stage"], row["execution_number"]))
        self.api.post("/jobs/fw/cancel", status=409)

    def test_failures_abort_a_job_and_raise_an_alarm(self) -> None:
        failing, working, waiting = (self.device(name) for name in ("a", "b", "c"))
        self.registry.device("later", group="east/outlet-2")
        self.create(stages=[{"groups": ["east/outlet-1"]}, {"percent": 100}],
                    abort={"failed_percent": 50, "min_ended": 1})
        for device in (failing, working, waiting):
            self.assertIn("execution", device.next_on("jobs/notify-next"))
        working.accepted("jobs/start-next")
        failing.accepted("jobs/fw/update", {"status": "FAILED", "statusDetails": {"why": "crc"}})

        self.assertNotIn("execution", waiting.next_on("jobs/notify-next"))
        job = self.wait_for(status="aborted", stage=1)
        self.assertEqual("1 of 1 ended executions have failed", job["reason"])
        self.assertEqual({"a": "FAILED", "b": "IN_PROGRESS", "c": "CANCELED"}, self.statuses())
        working.accepted("jobs/fw/update", {"status": "SUCCEEDED"})
        eventually(lambda: "job_aborted:fw" in self.alarms())
        self.assertEqual(1, self.broker.metric("troupe_devices_jobs_aborted(?:_total)?"))
        self.assertIn("crc", self.broker.ctl("job", "executions", "fw", "--status=FAILED").stdout)

        with api_with_key(self.broker, "viewer", "--role", "viewer") as viewer:
            self.assertNotIn("document", viewer.get("/jobs/fw"))
            for path in ("/jobs/fw/executions", "/devices/a/jobs"):
                self.assertNotIn("crc", json.dumps(viewer.get(path)))

        self.api.delete("/jobs/fw")
        self.api.get("/jobs/fw", 404)
        eventually(lambda: "job_aborted:fw" not in self.alarms())
        eventually(lambda: not self.api.get("/devices/a/jobs")["data"])

    def test_operators_pause_resume_advance_and_cancel_with_ctl(self) -> None:
        device = self.device("pilot")
        self.registry.device("later", group="east/outlet-2")
        path = self.broker.directory / "job.json"
        path.write_text(json.dumps({
            "id": "fw", "target": {"group": "east"}, "document": {}, "advance_percent": None,
            "stages": [{"groups": ["outlet-1"]}, {"percent": 100}]}))
        self.assertIn("advance: by hand", self.broker.ctl("job", "create", path).stdout)
        device.next_on("jobs/notify-next")
        self.assertEqual("paused", self.broker.ask("job", "pause", "fw")["status"])
        self.assertNotIn("execution", device.accepted("jobs/start-next"))
        paused, = self.broker.ask("job", "list", "--status=paused")
        self.assertEqual("fw", paused["id"])
        self.assertEqual([], self.api.get("/jobs?status=running")["data"])
        self.assertIn("cancel it", self.broker.ctl("job", "delete", "fw").stderr)

        self.broker.ask("job", "resume", "fw")
        self.assertEqual("fw", device.next_on("jobs/notify-next")["execution"]["jobId"])
        device.accepted("jobs/start-next")
        self.assertEqual(2, self.broker.ask("job", "advance", "fw", "--stage", "1")["stage"])
        self.api.post("/jobs/fw/advance?stage=1", status=409)
        self.wait_for(queued=1, in_progress=1)
        self.broker.ask("job", "cancel", "fw", "--force")
        self.assertNotIn("execution", device.next_on("jobs/notify-next"))
        self.wait_for(status="canceled", canceled=2)
        self.assertRegex(self.broker.ctl("job", "list").stdout, r"fw +canceled .* 2 of 2")

    def test_a_device_hears_of_its_next_job_when_the_first_one_is_hidden(self) -> None:
        device = self.device("atm-1")

        def next_job() -> str:
            return device.next_on("jobs/notify-next")["execution"]["jobId"]

        self.create()
        self.assertEqual("fw", next_job())
        self.create("second")
        self.wait_for("second", queued=1)
        self.api.post("/jobs/fw/pause")
        self.assertEqual("second", next_job())
        self.api.post("/jobs/fw/resume")
        self.assertEqual("fw", next_job())
        self.api.put("/jobs/fw", {"window": window_from(2, 3)})
        self.assertEqual("second", next_job())


class Branches(Jobs):
    settings = DOWNLOADS

    def test_two_branches_use_the_same_names_and_a_moved_device_loses_its_url(self) -> None:
        north, south = self.branch("north"), self.branch("south")
        job = {"id": "reboot", "target": {"kind": "atm"}, "document": FIRMWARE}
        executions = {}
        for name, api in (("north", north), ("south", south)):
            self.assertEqual("reboot", api.post("/jobs", job, 201)["id"])
            api.post("/jobs", job, 409)
            with self.registry.connect(self.broker.port, f"{name}-1") as device:
                executions[name] = self.next_execution(device)
            self.assertEqual("reboot", executions[name]["jobId"])
            self.assertEqual(name.encode(), download(executions[name]))
            self.assertEqual([f"{name}-1"],
                             [x["device"] for x in api.get("/jobs/reboot/executions")["data"]])

        for path in ("/jobs/reboot", "/files/fw"):
            self.assertIn("several tenants", self.api.get(path, 400)["message"])
            self.assertEqual("south", self.api.get(f"{path}?namespace=south")["namespace"])
            north.get(f"{path}?namespace=south", 404)
            north.get(f"{path}%2Fsouth", 404)
        self.assertIn("several tenants", self.create(status=400, document=FIRMWARE)["message"])
        self.assertIn("another namespace", self.create("reboot", 409)["message"])
        self.api.put("/files/fw", b"office", 409)

        self.api.put("/devices/north-1", {"group": self.registry.group("south")})
        self.assertEqual(403, download(executions["north"]))
        eventually(lambda: self.broker.ask("job", "show", "reboot", "--namespace", "north")
                   ["status"] == "completed")
        self.api.delete("/mt/ns/north")
        self.assertEqual(b"south", download(executions["south"]))
        with self.registry.connect(self.broker.port, "south-1") as device:
            device.accepted("jobs/reboot/update", {"status": "SUCCEEDED"})
            self.assertEqual("SUCCEEDED", device.accepted("jobs/reboot/get")["execution"]["status"])
        self.wait_for("reboot", status="completed", namespace="south", total=1)


@needs_old_data
class EarlierNames(Jobs):
    settings = (*DOWNLOADS, "cluster.max_version=8")
    program = PREVIOUS_PROGRAM

    def test_the_jobs_and_files_of_cluster_version_8_keep_working(self) -> None:
        self.branch("north")
        self.create("reboot", namespace="north", document=FIRMWARE)
        self.api.post("/mt/ns/west", status=204)
        self.create("reboot", 409, namespace="west")
        self.wait_for("reboot", queued=1)
        self.restart(*DOWNLOADS)
        self.registry.api = self.api
        self.branch("south")
        self.create("reboot", namespace="south", document=FIRMWARE)
        self.create("reboot", 409, namespace="north")
        self.api.put("/files/fw?namespace=north", b"again", 409)
        for name in ("north", "south"):
            with self.registry.connect(self.broker.port, f"{name}-1") as device:
                eventually(lambda: f":{self.broker.port_of('files')}/"
                           in self.next_execution(device)["jobDocument"]["url"])
                self.assertEqual(name.encode(), download(self.next_execution(device)))
                device.accepted("jobs/reboot/update", {"status": "SUCCEEDED"})
        eventually(lambda: self.api.ask("DELETE", "/files/fw?namespace=north")[0] == 204)
        self.assertEqual(["south"], [x["namespace"] for x in self.api.get("/files")["data"]])


class Withdrawal(Jobs):
    settings = DOWNLOADS

    def setUp(self) -> None:
        super().setUp()
        self.api.put("/files/fw", b"firmware", 201)

    def test_a_returning_session_is_offered_only_running_jobs_and_each_once(self) -> None:
        session = {"clean": False, "expiry": 3_600}
        jobs = ("paused", "canceled", "deleted", "replaced", "resumed", "running")
        for name in jobs:
            self.registry.device(name)
            with self.registry.connect(self.broker.port, name, **session) as device:
                self.create(name, target={"devices": [name]}, document=FIRMWARE)
                if name in ("canceled", "resumed"):
                    self.assertTrue(device.receive())  # It stays in flight.
                else:
                    device.socket.close()
        for name in jobs:
            self.wait_for(name, queued=1)
        for action in ("paused/pause", "canceled/cancel", "deleted/cancel", "replaced/cancel",
                       "resumed/pause", "resumed/resume"):
            self.api.post(f"/jobs/{action}")
        for name in ("deleted", "replaced"):
            self.api.delete(f"/jobs/{name}")
        self.registry.device("other")
        again = {"id": "replaced", "target": {"devices": ["other"]}, "document": {}}
        eventually(lambda: self.api.ask("POST", "/jobs", again)[0] == 201)

        for name in jobs:
            with self.registry.connect(self.broker.port, name, **session) as device:
                if name in ("resumed", "running"):
                    offered = device.next_on("jobs/notify-next")["execution"]
                    self.assertEqual(b"firmware", download(offered))
                    self.assertIn("QUEUED", device.next_on("jobs/notify")["jobs"])
                device.accepted("shadow/update", {"state": {"reported": {"marker": 1}}})
                self.assertEqual([], [x for x in device.inbox if b"jobId" in x[1]], name)

    def test_a_url_works_only_while_its_execution_may_run(self) -> None:
        idle, busy, unwilling = (self.device(name) for name in ("idle", "busy", "unwilling"))
        self.create(document=FIRMWARE, retries=1)
        executions = [self.next_execution(device) for device in (idle, busy, unwilling)]
        busy.accepted("jobs/start-next")
        unwilling.accepted("jobs/fw/update", {"status": "REJECTED"})
        self.wait_for(rejected=1, retrying=0)
        for action, expected in (("pause", [403, b"firmware", 403]),
                                 ("resume", [b"firmware", b"firmware", 403]),
                                 ("cancel", [403, b"firmware", 403])):
            self.api.post(f"/jobs/fw/{action}")
            self.assertEqual(expected, [download(x) for x in executions], action)
        self.api.delete("/jobs/fw")
        eventually(lambda: download(executions[1]) == 403)


class LargeCancellation(Jobs):
    """With so many devices, the executions of those that are offline are not rewritten."""

    settings = DOWNLOADS
    OFFLINE = [f"atm-{i:04}" for i in range(1_400)]

    def setUp(self) -> None:
        super().setUp()
        self.api.put("/files/fw", b"firmware", 201)
        self.registry.kind("atm")
        self.api.post("/devices/import",
                      ("name,kind\n" + "".join(f"{x},atm\n" for x in self.OFFLINE)).encode())

    def listed(self, query: str = "") -> list[tuple[str, str]]:
        rows, cursor = [], ""
        while True:
            page = self.api.get(f"/jobs/fw/executions?limit=300{query}{cursor}")
            rows += [(x["device"], x["status"]) for x in page["data"]]
            if not page["meta"]["hasnext"]:
                return rows
            cursor = f"&cursor={page['meta']['cursor']}"

    def events(self, name: str) -> list[Document]:
        return [x for x in self.api.get(f"/devices/{name}/events")["data"] if x["event"] == "job"]

    def test_the_answer_to_a_cancellation_has_the_counts_and_all_lists_agree(self) -> None:
        # Their rows are rewritten, and their names lie between the others.
        online, working, done = (self.device(f"atm-{x}a") for x in ("0300", "0700", "0900"))
        self.registry.device("atm-1100a")
        self.create(document=FIRMWARE)
        self.wait_for(queued=1_404)
        url = self.next_execution(working)
        working.accepted("jobs/start-next")
        done.accepted("jobs/fw/update", {"status": "SUCCEEDED"})

        self.assertLessEqual({"queued": 0, "in_progress": 1, "canceled": 1_402}.items(),
                             self.api.post("/jobs/fw/cancel")["counts"].items())
        self.assertIn("execution", online.next_on("jobs/notify-next"))
        self.assertNotIn("execution", online.next_on("jobs/notify-next"))
        self.api.delete("/devices/atm-0005")
        canceled = [(x, "CANCELED") for x in sorted([*self.OFFLINE, "atm-0300a", "atm-1100a"])]
        self.assertEqual([("atm-0700a", "IN_PROGRESS"), ("atm-0900a", "SUCCEEDED"), *canceled],
                         self.listed())
        self.assertEqual(canceled, self.listed("&status=CANCELED"))
        self.assertEqual([], self.listed("&status=QUEUED"))
        self.assertEqual(b"firmware", download(url))

        self.assertEqual(1_403, self.api.post("/jobs/fw/cancel?force=true")["counts"]["canceled"])
        self.assertEqual(403, download(url))
        self.assertIn("execution", working.next_on("jobs/notify-next"))
        self.assertNotIn("execution", working.next_on("jobs/notify-next"))
        self.wait_until_settled()

        # A device's history is the same before and after its rows are rewritten.
        def history() -> Any:
            return self.api.get("/devices/atm-1100a/jobs")["data"], self.events("atm-1100a")
        derived = history()
        self.assertEqual(["CANCELED"], [x["status"] for x in derived[0]])
        self.assertEqual(["CANCELED", "QUEUED"], [x["status"] for x in derived[1]])
        self.restart(*DOWNLOADS)
        with self.registry.connect(self.broker.port, "atm-1100a") as device:
            self.assertEqual("CANCELED", device.accepted("jobs/fw/get")["execution"]["status"])
        self.assertEqual(derived, history())

        self.api.delete("/jobs/fw")
        again = {"id": "fw", "target": {"devices": ["atm-0001"]}, "document": {}}
        eventually(lambda: self.api.ask("POST", "/jobs", again)[0] == 201)
        self.wait_for(total=1, queued=1)

    def test_gateways_and_returning_sessions_are_notified_and_retries_end(self) -> None:
        session = {"clean": False, "expiry": 3_600}
        for name in ("hub", "away", "failing"):
            self.registry.device(name)
        self.registry.device("early", gateway="hub")
        self.registry.device("late")
        self.create(document=FIRMWARE, retries=1)
        self.wait_for(queued=1_405)
        self.create("second", target={"devices": ["away"]})
        self.wait_for("second", queued=1)
        self.api.put("/devices/late", {"gateway": "hub"})
        hub = self.enterContext(self.registry.connect(self.broker.port, "hub"))
        for name in ("early", "late"):
            hub.subscribe(thing_topic(name, "jobs/notify-next"), 1)
        hub.accepted("jobs/start-next")
        with self.registry.connect(self.broker.port, "failing") as device:
            device.accepted("jobs/fw/update", {"status": "FAILED"})
        self.registry.connect(self.broker.port, "away", **session).socket.close()
        for name in ("away", "failing"):
            self.registry.wait_for_status(name, "offline")
        self.wait_for(retrying=1)

        self.api.post("/jobs/fw/cancel")
        for name in ("early", "late"):
            self.assertNotIn("execution", hub.next_on("jobs/notify-next", thing=name))
        self.wait_for(retrying=0, in_progress=1, canceled=1_404)
        hub.accepted("jobs/fw/update", {"status": "SUCCEEDED"})
        self.wait_until_settled()
        with self.registry.connect(self.broker.port, "away", **session) as device:
            self.assertEqual("second", device.next_on("jobs/notify-next")["execution"]["jobId"])

    def test_a_cancellation_reads_no_rows_of_devices_that_are_offline(self) -> None:
        def rows_read() -> float:
            return float(sum(
                self.broker.metric(f'troupe_storage_rows_examined_total{{path="{x}"}}')
                for x in ("log", "beside")))

        self.create(document=FIRMWARE)
        self.wait_for(queued=1_400)
        self.broker.end()  # The rows are on the disk afterwards.
        self.restart(*DOWNLOADS)
        before = rows_read()
        self.api.post("/jobs/fw/cancel")
        self.wait_until_settled()
        self.assertLess(rows_read() - before, len(self.OFFLINE) / 2)

    def test_a_forced_cancellation_ends_the_executions_of_a_desired_state(self) -> None:
        self.api.post("/jobs", {"id": "fw", "target": {"kind": "atm"}, "desired": {"n": 1}}, 201)
        self.wait_for(in_progress=1_400)
        self.assertEqual(1_400, self.api.post("/jobs/fw/cancel")["counts"]["in_progress"])
        self.assertEqual(1_400, self.api.post("/jobs/fw/cancel?force=true")["counts"]["canceled"])
        self.assertEqual([(x, "CANCELED") for x in self.OFFLINE], self.listed("&status=CANCELED"))


class Stall(Jobs):
    settings = ("devices.job_stall_timeout=1s",)

    def test_a_stage_names_the_device_that_it_waits_for_and_raises_an_alarm(self) -> None:
        def wait_for_reason(words: str) -> None:
            eventually(lambda: words in (self.api.get("/jobs/fw")["reason"] or ""),
                       lambda: self.api.get("/jobs/fw"))

        pilot = self.device("pilot")
        self.registry.device("away")
        self.registry.device("later", group="east/outlet-2")
        self.create(stages=[{"groups": ["outlet-1"]}, {"percent": 100}])
        pilot.next_on("jobs/notify-next")
        pilot.accepted("jobs/fw/update", {"status": "SUCCEEDED"})
        wait_for_reason("stage 1 has 1 device left: away (never connected)")
        eventually(lambda: "job_waiting:fw" in self.alarms())
        with self.registry.connect(self.broker.port, "away") as device:
            device.accepted("jobs/fw/update", {"status": "SUCCEEDED"})
        wait_for_reason("the job has 1 device left: later")
        eventually(lambda: "job_waiting:fw" not in self.alarms())


class Input(Jobs):
    settings = ("devices.max_open_jobs=1",)

    def test_an_invalid_job_is_refused_with_the_reason(self) -> None:
        self.registry.device("atm-1", group="east/outlet-1")
        self.registry.group("west/outlet-1")
        self.api.post("/mt/ns/branch", status=204)
        east = {"group": "east"}
        for fields, words in (
                ({"id": "a/b"}, "id has to be"),
                ({"target": {}}, "target has to be"),
                ({"target": {"group": "", "kind": "atm"}}, "target.group has to be a name"),
                ({"target": {"group": None, "kind": "atm"}}, "target.group has to be a name"),
                ({"target": {"group": "east", "kind": ""}}, "target.kind has to be a name"),
                ({"target": {"kind": "atm", "devices": []}}, "target.devices has to be"),
                ({"namespace": ""}, "namespace has to be a name"),
                ({"target": {"kind": "unknown"}}, "unknown"),
                ({"target": {"group": "north"}}, "north"),
                ({"target": {"devices": ["atm-1", "atm-2"]}}, '"atm-2"'),
                ({"target": {"devices": ["a b"]}}, '"a b"'),
                ({"namespace": "nobody"}, "no tenant"),
                ({"document": []}, "document has to be"),
                ({"document": {"a": "x" * 32_768}}, "at most 32768 bytes"),
                ({"document": {"url": "${file:missing}"}}, '"missing"'),
                ({"stages": [{}]}, "stages[0] has to be"),
                ({"stages": [{"percent": 50}, {"percent": 10}]}, "cumulative"),
                ({"stages": [{"percent": 101}]}, "stages[0].percent"),
                ({"stages": [{"groups": ["outlet-1"]}]}, "several groups"),
                ({"target": east, "stages": [{"groups": ["west"]}]}, "outside"),
                ({"window": "22:00-05:00"}, "offset from UTC"),
                ({"abort": {"failed_percent": 0}}, "abort.failed_percent"),
                ({"timeout": "soon"}, "timeout has to be")):
            self.assertIn(words, self.create(status=400, **fields)["message"], fields)
        path = self.broker.directory / "job.json"
        for text, words in (("{", "not valid JSON"), ('{"stage":1}', "there is no field stage"),
                            ("{}", "id is missing"), ('{"id":"j"}', "target is missing"),
                            ('{"id":"j","target":{"kind":"atm"}}', "document is missing")):
            path.write_text(text)
            refused = self.broker.ctl("job", "create", path)
            self.assertNotEqual(0, refused.returncode)
            self.assertIn(words, refused.stderr)
        self.assertEqual([], self.api.get("/jobs")["data"])

        self.registry.kind("screen")
        job = self.create(target={"kind": "screen", "group": "west", "devices": ["atm-1"]},
                          per_minute="60", timeout="30m", retries=1, advance_percent=90.5)
        self.assertEqual((60, "30m", 1, 1), tuple(
            job[key] for key in ("per_minute", "timeout", "retries", "version")))
        self.api.delete("/device_kinds/screen", 409)
        self.assertIn("devices.max_open_jobs", self.create("second", 400)["message"])
        self.create(status=409)
        job = self.api.put("/jobs/fw", {"version": 1, "per_minute": None, "description": "new"})
        self.assertEqual((None, "new", 90.5, 2), tuple(
            job[key] for key in ("per_minute", "description", "advance_percent", "version")))
        self.api.put("/jobs/fw", {"version": 1, "description": "stale"}, 409)
        audited = [x["after"] for x in self.api.get("/audit?kind=change&limit=1000")["data"]
                   if x["path"].startswith("/jobs") and x["status"] < 300]
        self.assertEqual([False, True], sorted("document" in x for x in audited))
        self.assertCountEqual([(["atm-1"], 1), (None, 1)], [
            (x["target"].get("devices"), x["target"]["device_count"]) for x in audited])
        self.assertEqual(5, self.broker.ask("job", "set", "fw", '{"per_minute":5}')["per_minute"])
        self.api.get("/jobs/fw/executions?cursor=x", 400)
        self.api.get("/devices/unknown/jobs", 404)


@long_tier
class Timing(Jobs):
    def test_a_timeout_is_retried_and_then_final(self) -> None:
        device = self.device("slow")
        self.create(timeout="1s", retries=1)
        for number in (1, 2):
            execution = device.next_on("jobs/notify-next")["execution"]
            self.assertEqual(number, execution["executionNumber"])
            device.accepted("jobs/start-next")
        self.wait_for(status="completed", total=1, timed_out=1, retrying=0)
        row, = self.api.get("/jobs/fw/executions")["data"]
        self.assertEqual(["TIMED_OUT"], [x["status"] for x in row["failed_attempts"]])

    def test_devices_that_never_return_from_a_timeout_abort_the_job(self) -> None:
        device = self.device("broken")
        self.create(timeout="1s", retries=1, abort={"failed_percent": 100})
        device.next_on("jobs/notify-next")
        device.accepted("jobs/start-next")
        self.wait_for(status="aborted", canceled=1)
        eventually(lambda: "job_aborted:fw" in self.alarms())
        self.assertEqual("aborted", self.api.post("/jobs/fw/cancel")["status"])
        eventually(lambda: "job_aborted:fw" not in self.alarms())

    def test_executions_are_queued_and_started_only_within_the_window(self) -> None:
        device = self.device("atm-1")
        self.create(window=window_from(2, 3))
        self.create("marker")  # The driver has seen the first job when it queues this one.
        self.assertEqual("marker", device.next_on("jobs/notify-next")["execution"]["jobId"])
        device.accepted("jobs/marker/update", {"status": "SUCCEEDED"})
        self.assertNotIn("execution", device.next_on("jobs/notify-next"))
        self.wait_for("marker", status="completed")
        self.assertEqual({}, self.statuses())
        for _ in range(2):  # It is first queued, and then announced again.
            self.api.put("/jobs/fw", {"window": window_from(-1, 1)})
            self.assertEqual("fw", device.next_on("jobs/notify-next")["execution"]["jobId"])
            self.api.put("/jobs/fw", {"window": window_from(2, 3)})
            self.assertNotIn("execution", device.accepted("jobs/start-next"))

    def test_a_stage_that_fails_without_an_abort_waits_and_says_why(self) -> None:
        device = self.device("pilot")
        self.registry.device("later", group="east/outlet-2")
        self.create(stages=[{"groups": ["outlet-1"]}, {"percent": 100}],
                    abort={"failed_percent": 5, "min_ended": 20})
        device.next_on("jobs/notify-next")
        device.accepted("jobs/fw/update", {"status": "FAILED"})
        self.assertIn("advance_percent", eventually(lambda: self.api.get("/jobs/fw")["reason"]))
        self.wait_for(status="running", stage=1, total=1)
        eventually(lambda: "job_waiting:fw" in self.alarms())
        self.api.put("/jobs/fw", {"advance_percent": 0})
        self.wait_for(stage=2, queued=1, reason=None)
        eventually(lambda: "job_waiting:fw" not in self.alarms())

    def test_the_rate_holds_and_a_restart_queues_nothing_twice(self) -> None:
        secret = self.registry.device("atm-0")
        rows = "".join(f"atm-{i},atm,east/outlet-{i % 7}\n" for i in range(1, 2_500))
        self.api.post("/devices/import", f"name,kind,group\n{rows}".encode())
        with self.registry.connect(self.broker.port, "atm-0", clean=False, expiry=3_600):
            pass
        self.registry.wait_for_status("atm-0", "offline")
        began = time.monotonic()
        self.create(per_minute=1_200, stages=[{"percent": 10}, {"percent": 100}],
                    advance_percent=0)
        eventually(lambda: self.api.get("/jobs/fw")["counts"]["total"] >= 60)
        total = self.api.get("/jobs/fw")["counts"]["total"]
        self.assertLessEqual(total, 20 * (time.monotonic() - began) + 41)

        self.restart()
        self.api.put("/jobs/fw", {"per_minute": None})
        job = self.wait_for(stage=2, total=2_500, queued=2_500)
        self.assertAlmostEqual(250, job["stages"][0]["counts"]["total"], delta=75)
        executions = self.api.get("/jobs/fw/executions?limit=10000")["data"]
        self.assertEqual(2_500, len({row["device"] for row in executions}))
        with Device(self.broker.port, "atm-0") as device:
            device.log_in(secret, clean=False, expiry=3_600).accepted("jobs/get")
            topics = [topic for topic, _ in device.inbox]
            self.assertEqual(1, topics.count(thing_topic("atm-0", "jobs/notify-next")))

        self.api.post("/jobs/fw/cancel")
        self.wait_for(canceled=2_500)
        self.api.delete("/jobs/fw")
        again = {"id": "fw", "target": {"devices": ["atm-1"]}, "document": {}}
        eventually(lambda: self.api.ask("POST", "/jobs", again)[0] == 201)
        self.wait_for(total=1, queued=1)


@long_tier
class ManyJobs(Jobs):
    settings = DOWNLOADS

    def commands_for(self, action: Callable[[], object], job_id: str, **counts: int) -> int:
        before = self.broker.metric("troupe_shard_commands")
        action()
        self.wait_for(job_id, **counts)
        return self.broker.metric("troupe_shard_commands") - before

    def add_devices(self, kind: str, count: int) -> None:
        self.registry.kind(kind)
        sheet = "name,kind\n" + "".join(f"{kind}-{i},{kind}\n" for i in range(count))
        self.api.post("/devices/import", sheet.encode())

    def add_waiting_jobs(self, count: int, devices: int) -> None:
        self.add_devices("screen", devices)
        for number in range(count):
            self.create(f"old-{number}", target={"kind": "screen"})
        for number in range(count):
            self.wait_for(f"old-{number}", queued=devices)

    def test_waiting_jobs_take_no_cpu_time_and_do_not_slow_other_jobs(self) -> None:
        def idle_cpu_share() -> float:
            before = cpu_seconds(self.broker.process.pid)
            time.sleep(2)
            return (cpu_seconds(self.broker.process.pid) - before) / 2

        self.broker = self.enterContext(Broker("shards.count=16", http=True))
        self.api = self.enterContext(Api(self.broker, administrator(self.broker)))
        self.registry = Registry(self.api)
        self.add_devices("atm", 3_200)
        without_jobs = idle_cpu_share()
        self.add_waiting_jobs(199, 1)
        eventually(lambda: idle_cpu_share() < without_jobs + 0.015, idle_cpu_share)
        # Each shard needs a plan and one command. With 10 devices in each, there would be 320.
        self.assertLess(self.commands_for(self.create, "fw", queued=3_200), 160)
        self.api.delete("/devices/screen-0")
        self.wait_for("old-198", status="completed")

    def test_devices_with_many_open_jobs_make_the_commands_smaller(self) -> None:
        """A command reads all open executions of its devices, and occupies a reactor meanwhile."""
        def cancel() -> None:
            self.api.post("/jobs/fw/cancel")
            self.wait_until_settled()

        self.add_waiting_jobs(63, 640)
        self.api.put("/files/fw", b"firmware", 201)
        # With 64 open jobs, a command has at most 32 devices.
        self.assertGreaterEqual(self.commands_for(
            lambda: self.create(target={"kind": "screen"}, document=FIRMWARE), "fw",
            queued=640), 20)
        self.assertGreaterEqual(self.commands_for(cancel, "fw", canceled=640), 20)


@long_tier
class Files(Jobs):
    settings = ("devices.files.public_url=http://old.invalid",)

    def test_an_open_job_follows_a_changed_public_url(self) -> None:
        self.registry.device("atm-1")
        self.api.put("/files/image", b"firmware", 201)
        self.create(document={"url": "${file:image}"})
        self.wait_for(queued=1)
        self.restart("devices.files.public_url=http://new.invalid")
        with self.registry.connect(self.broker.port, "atm-1") as device:
            def url() -> str:
                return str(device.accepted("jobs/fw/get")["execution"]["jobDocument"]["url"])
            eventually(lambda: url().startswith("http://new.invalid/files/image?"), url)


@long_tier
class Deletion(Jobs):
    settings = ("devices.job_retention=1s",)

    def test_ended_jobs_are_deleted_after_the_retention(self) -> None:
        self.registry.device("atm-1")
        self.create("open")
        self.create("ended")
        self.wait_for("ended", queued=1)
        self.api.post("/jobs/ended/cancel")
        eventually(lambda: self.api.ask("GET", "/jobs/ended")[0] == 404)
        eventually(lambda: ["open"] == [
            row["job_id"] for row in self.api.get("/devices/atm-1/jobs")["data"]])

    def test_a_tenants_job_reaches_only_its_devices_and_goes_with_the_tenant(self) -> None:
        self.api.post("/mt/ns/north", status=204)
        self.registry.group("north/outlet", namespace="north")
        self.registry.device("northern", group="north/outlet")
        self.registry.device("foreign")
        self.create(namespace="north")
        self.create("marker")
        self.wait_for("marker", queued=2)
        self.wait_for(queued=1)
        self.assertEqual({"northern": "QUEUED"}, self.statuses())
        self.api.delete("/mt/ns/north")
        self.assertEqual(["marker"], [job["id"] for job in self.api.get("/jobs")["data"]])


if __name__ == "__main__":
    unittest.main()

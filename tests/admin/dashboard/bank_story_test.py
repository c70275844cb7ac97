#!/usr/bin/env python3
"""A bank's first day with device management, on the dashboard of three nodes.

The operator imports 100,000 devices from a spreadsheet, finds the offline ATMs of an outlet,
changes the configuration of a screen that is away, and rolls out firmware that fails in its
first stage. A node is killed meanwhile. TROUPE_TEST_OUTLETS sets another number of outlets, which
must be a multiple of 4 and at least 24. The test prints how long each step took.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
import time
import urllib.parse
import urllib.request
from collections.abc import Iterator

from tests.admin.dashboard.device_pages import DEVICE_LINKS, FILE_LISTENER, DevicePages
from tests.admin.dashboard.pages import main
from tests.support.api import Api, administrator
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.devices import Device, Registry
from tests.support.waiting import PATIENCE, eventually

BRANCHES = ("华东", "华南", "华北", "西南")
OUTLETS = int(os.environ.get("TROUPE_TEST_OUTLETS", 1_000))
#: How many devices of each kind an outlet has.
KINDS = {"atm": 6, "screen": 4, "sensor": 90}
DEVICES = OUTLETS * sum(KINDS.values())
OUTLET = "华南/outlet-17"
ATMS = [f"atm-17-{n}" for n in range(KINDS["atm"])]
SCREEN = "screen-17-0"
FIRMWARE = os.urandom(700_000)


@contextlib.contextmanager
def timed(step: str) -> Iterator[None]:
    start = time.monotonic()
    yield
    print(f"{step}: {time.monotonic() - start:.1f} s", flush=True)


def secret_of(name: str) -> str:
    return hashlib.sha256(name.encode()).hexdigest()[:32]


def spreadsheet() -> bytes:
    """A file as a Chinese Excel saves it, with a mistake in line 4."""
    lines = ["设备清单;;;;", ";;;;", "name;kind;group;secret;attr.位置", "atm 0;atm;华东;;"]
    for outlet in range(OUTLETS):
        group = f"{BRANCHES[outlet % len(BRANCHES)]}/outlet-{outlet}"
        for kind, count in KINDS.items():
            names = (f"{kind}-{outlet}-{n}" for n in range(count))
            lines += (f"{name};{kind};{group};{secret_of(name)};大厅" for name in names)
    return "\r\n".join([*lines, ";;;;", ""]).encode("gb18030")


class FirstDay(DevicePages):
    clustered = True
    cluster: Cluster
    victim: Node
    survivors: list[Node]

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(
            Cluster(*FILE_LISTENER, TOLERATE_SLOW_DISKS, TOLERATE_STALLS, http=True))
        cls.cluster.wait_until_placed()
        # The leader of shard 0 runs the jobs.
        cls.victim = cls.cluster.node(eventually(lambda: cls.cluster.leaders().get(0, "")))
        cls.survivors = [x for x in cls.cluster.nodes if x is not cls.victim]
        cls.broker = cls.survivors[0]
        cls.api = cls.enterClassContext(Api(cls.broker, administrator(cls.broker)))
        cls.open_dashboard(cls.broker)

    def connect(self, name: str, number: int = 0) -> Device:
        node = self.survivors[number % len(self.survivors)]
        device: Device = self.enterContext(
            Device(node.mqtt_port, name).log_in(secret_of(name), keep_alive=0))
        return device

    def import_the_devices(self) -> None:
        self.see("devices", "devices.title")
        self.browser.click(self.texts["devices.no_kinds"])
        for kind in KINDS:
            self.click("kind.add")
            self.submit(name=kind)
        self.see("devices", "devices.title", self.texts["devices.none"])
        self.click("import.start")
        self.choose_file("设备.csv", spreadsheet())
        for dry_run in (True, False):
            with timed(f"{'dry run' if dry_run else 'import'} of {DEVICES:,} devices"):
                self.run_import(dry_run, offer="GB18030" if dry_run else "")
            self.expect_facts({"import.created": f"{DEVICES:,}", "import.failed": "1",
                               "import.groups": f"{OUTLETS + len(BRANCHES):,}"})
            self.expect(".report td:first-child", ["4"])
            self.assertEqual(0 if dry_run else DEVICES,
                             self.api.get("/device_counts?depth=1")["counts"]["total"])

    def find_the_offline_atms(self) -> list[Device]:
        """Returns the ATMs of the outlet that are online."""
        online = [self.connect(name, n) for n, name in enumerate(ATMS[:4])]
        # A screen of this outlet and an ATM of another one must not be found.
        away = [*ATMS[4:], SCREEN, "atm-21-0"]
        for name in away:
            self.connect(name).socket.close()
        registry = Registry(self.api)
        for name in [*ATMS[:4], *away]:
            registry.wait_for_status(name, "offline" if name in away else "online")
        with timed("from the tree to the offline ATMs"):
            self.see("devices", "devices.title")
            self.expect(".tree li a", [
                f"{x} {4 if x == '华南' else 0} / {DEVICES // len(BRANCHES):,}" for x in BRANCHES])
            self.open_group(OUTLET)
            self.filter_by_status("offline")
            self.choose("select[name=kind]", "atm")
            self.expect(DEVICE_LINKS, ATMS[4:])
        self.expect_row(ATMS[4], "位置 = 大厅")
        return online

    def configure_the_screen_that_is_away(self) -> None:
        self.choose("select[name=kind]", "screen")
        self.browser.click(SCREEN)
        self.expect_state("offline")
        self.change_desired('{"brightness": 40, "playlist": "春节"}')
        self.expect("tr.warn td.wide", ["brightness", "playlist"])

    def download_firmware(self, atm: Device) -> None:
        """Asks for the job until its URL leads to a running node."""
        def usable_url() -> str:
            url: str = atm.accepted("jobs/fw-2-4/get")["execution"]["jobDocument"]["url"]
            running = {f"127.0.0.1:{x.port_of('files')}" for x in self.cluster.nodes if x.runs()}
            return url if urllib.parse.urlsplit(url).netloc in running else ""

        with urllib.request.urlopen(eventually(usable_url), timeout=PATIENCE) as response:
            self.assertTrue(response.read() == FIRMWARE, "the firmware differs")

    def fail_to_install(self, atm: Device) -> None:
        self.download_firmware(atm)
        atm.accepted("jobs/fw-2-4/update",
                     {"status": "FAILED", "statusDetails": {"reason": "no card reader"}})

    def roll_out_faulty_firmware(self, atms: list[Device]) -> None:
        self.upload_file("atm-2.4", FIRMWARE)
        self.click("job.add", row="atm-2.4")
        self.count_target(len(self.api.get("/devices?kind=atm&enabled=true&limit=10000")["data"]),
                          id="fw-2-4", kind="atm", first_groups=OUTLET, percentages="10, 100",
                          failed_percent=50, min_ended=3)
        self.submit()
        for atm in atms:
            self.assertEqual("fw-2-4", atm.next_on("jobs/notify-next")["execution"]["jobId"])
            atm.accepted("jobs/start-next")
        for atm in atms[:2]:
            self.fail_to_install(atm)
        self.read("[role=tab]", f"{self.texts['state.failed']} 2")
        self.expect_state("running")

        with timed("from the kill to the third failure"):
            self.victim.kill()
            self.fail_to_install(atms[2])
        with timed("from the third failure to the abort on the page"):
            self.expect_state("aborted")
        # The abort cancels what is queued, and lets the running installation end.
        self.read("[role=tab]", f"{self.texts['state.canceled']} 2")
        atms[3].accepted("jobs/fw-2-4/update", {"status": "SUCCEEDED"})
        self.expect("[role=tab]", ["all 6", "succeeded 1", "failed 3", "canceled 2"])
        self.expect(DEVICE_LINKS, ATMS[:3])
        self.expect_row(ATMS[2], "reason = no card reader")
        for percent in ("10%", "100%"):
            self.expect_row(percent, self.texts["job.not_started"])
        self.reconnect_api()
        executions = self.api.get("/jobs/fw-2-4/executions")["data"]
        self.assertEqual([(name, 1) for name in ATMS],
                         sorted((x["device"], x["execution_number"]) for x in executions))
        self.see("alarms", "alarms.title", "job_aborted:fw-2-4")
        self.see("job/fw-2-4", "jobs.title", "3 of 3 ended executions have failed")
        self.do("job.clear_alarm")
        self.see("alarms", "alarms.title")
        self.gone("job_aborted")

    def let_the_screen_return(self) -> None:
        screen = self.connect(SCREEN, 1)
        shadow = screen.accepted("shadow/get")
        self.assertEqual(({"brightness": 40, "playlist": "春节"}, 1),
                         (shadow["state"]["delta"], shadow["version"]))
        screen.accepted("shadow/update", {"state": {"reported": shadow["state"]["delta"]}})
        self.see(f"device/{SCREEN}", "devices.title", "Version 2")
        self.expect_state("online")
        self.expect("tr.warn", [])

    def test_from_a_spreadsheet_to_an_aborted_rollout(self) -> None:
        self.import_the_devices()
        atms = self.find_the_offline_atms()
        with timed("change of the screen's configuration"):
            self.configure_the_screen_that_is_away()
        with timed("whole rollout"):
            self.roll_out_faulty_firmware(atms)
        self.let_the_screen_return()
        self.see("devices", "devices.title", f"5 / {DEVICES:,}")


if __name__ == "__main__":
    main()

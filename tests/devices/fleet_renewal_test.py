#!/usr/bin/env python3
"""With a shifted clock, 1,000 devices renew their certificates by a job while a node is killed."""

import collections
import concurrent.futures
import contextlib
import itertools
import pathlib
import re
import resource
import tempfile
import threading
import unittest
import urllib.parse

from tests.support.api import Api, administrator
from tests.support.broker import troupe
from tests.support.cluster import TOLERATE_SLOW_DISKS, Cluster
from tests.support.device_pki import (Ca, CaService, Identity, Order, TlsDevice, ask_ca, new_key,
                                      signing_request)
from tests.support.devices import Document, Registry, thing_topic
from tests.support.disk_faults import AGES_TLS, CLOCK_AHEAD_S, DiskFaults
from tests.support.waiting import PATIENCE, eventually

SIZE = 1_000
#: The test begins on this day of the certificates' 365.
FIRST_DAY = 300
EXPIRING = "certificate_days_left < 30"
LOCKED_OUT = re.compile("CONNACK 0x8[67]|ALERT_(CERTIFICATE|BAD_CERTIFICATE|UNKNOWN_CA)")


class Firmware:
    """It has room for one certificate, so it cannot go back to the old one."""

    def __init__(self, ca: Ca, number: int, ports: list[int], ended: threading.Event) -> None:
        self.ca, self.name, self.ended = ca, f"atm-{number}", ended
        self.ports = itertools.islice(itertools.cycle(ports), number % len(ports), None)
        self.identity = ca.issue(f"CN={self.name}", 365 - FIRST_DAY)
        self.has_renewed = False
        self.obstacle = ""

    def run(self) -> None:
        """Returns when it has logged in with a renewed certificate, and has no job left."""
        while not self.ended.is_set():
            try:
                with TlsDevice(next(self.ports), self.name, self.ca.context(self.identity)) as link:
                    link.connect(self.name).subscribe(thing_topic(self.name, "jobs/notify-next"), 1)
                    link.socket.settimeout(20)
                    if self.serve(link):
                        return
            except (OSError, AssertionError) as failure:
                if LOCKED_OUT.search(str(failure)):
                    raise
                self.obstacle = repr(failure)
                self.ended.wait(0.5)

    def serve(self, link: TlsDevice) -> bool:
        while not self.ended.is_set():
            execution = link.accepted("jobs/start-next").get("execution")
            if self.has_renewed:
                if execution:
                    link.accepted(f"jobs/{execution['jobId']}/update", {"status": "SUCCEEDED"})
                return True
            if not execution:
                self.obstacle = "it has no job"
                with contextlib.suppress(TimeoutError):
                    link.next_on("jobs/notify-next")
                continue
            assert execution["jobDocument"] == {"operation": "renew-certificate"}
            key = new_key()
            outcome, answer = ask_ca(link, signing_request(key, f"CN={self.name}"))
            if outcome == "accepted":
                self.identity = Identity(self.ca.folder, answer["certificatePem"], key)
                self.has_renewed = True
                break
            if answer["statusCode"] not in (429, 503):
                raise RuntimeError(f"{self.name}: {answer}")
            self.obstacle = answer["errorMessage"]
            self.ended.wait(5)
        return False


class FleetRenewal(unittest.TestCase):
    def setUp(self) -> None:
        _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ca = Ca(folder)
        self.service = self.enterContext(CaService(self.ca))
        self.clock = DiskFaults(folder / "clock")
        self.clock.set(AGES_TLS, 1)
        self.threads = self.enterContext(concurrent.futures.ThreadPoolExecutor(SIZE))
        self.cluster = self.enterContext(Cluster(
            "shards.count=4", TOLERATE_SLOW_DISKS, *self.ca.listener(), *self.service.settings,
            http=True, start=False))
        self.ended = threading.Event()
        self.addCleanup(self.ended.set)
        for node in self.cluster.nodes:
            node.start(env=self.clock.env)
        for node in self.cluster.nodes:
            node.wait_until_ready()
        self.key = administrator(self.cluster.nodes[0])

    def api(self) -> Api:
        return Api(self.cluster.running_member(), self.key)

    def get(self, path: str) -> Document:
        def answer() -> Document | None:
            with self.api() as api:
                status, body, _ = api.ask("GET", path)
            assert status in (200, 503), body
            return body if status == 200 else None
        return eventually(answer)

    def go_to_day(self, day: int) -> None:
        self.clock.set(CLOCK_AHEAD_S, (day - FIRST_DAY) * 86_400)

    def alarms(self) -> list[tuple[int, int]]:
        return [(int(x["details"]["devices"]), int(x["details"]["expired"]))
                for x in self.get("/alarms?activated=true")["data"]
                if x["name"] == "device_certificates"]

    def search(self, where: str) -> list[Document]:
        path = f"/devices?limit=10000&where={urllib.parse.quote(where)}"
        pages = [self.get(path)]
        while pages[-1]["meta"]["hasnext"]:
            pages.append(self.get(f"{path}&cursor={pages[-1]['meta']['cursor']}"))
        return [x for page in pages for x in page["data"]]

    def renew_and_kill_a_node(self) -> None:
        """The node that runs the job dies while the CA holds requests."""
        killed = threading.Event()

        def sign(order: Order) -> tuple[int, str]:
            if len(self.service.orders) > SIZE // 3:
                killed.wait(PATIENCE)
            return self.service.sign(order)
        self.service.answer = sign
        with self.api() as api:
            api.post("/jobs", {"id": "renew", "target": {"group": "east", "where": EXPIRING},
                               "document": {"operation": "renew-certificate"},
                               "per_minute": 6_000}, 201)
        eventually(lambda: len(self.service.orders) > SIZE // 3 + 16, self.cluster.log)
        self.cluster.node(eventually(lambda: self.cluster.leaders().get(0))).kill()
        killed.set()

    def test_no_device_is_locked_out(self) -> None:
        ports = [x.port_of("ssl:default") for x in self.cluster.nodes]
        # The spare device is switched off, and shows that the old certificates do expire.
        *fleet, spare = (Firmware(self.ca, i, ports, self.ended) for i in range(SIZE + 1))
        with self.api() as api:
            Registry(api).device(spare.name, group="store", credential={"type": "certificate"})
            rows = "".join(f"{x.name},atm,east,{x.identity.fingerprint}\n" for x in fleet)
            api.post("/devices/import", f"name,kind,group,certificate\n{rows}".encode())
        with TlsDevice(ports[0], spare.name, self.ca.context(spare.identity)) as link:
            link.connect(spare.name)
        runs = [self.threads.submit(x.run) for x in fleet]
        eventually(lambda: self.get("/device_counts")["counts"]["never"] == 0, self.cluster.log)
        self.assertEqual([], self.alarms())

        self.go_to_day(360)
        eventually(lambda: self.alarms() == [(SIZE + 1, 0)], self.alarms)
        self.renew_and_kill_a_node()
        done, late = concurrent.futures.wait(runs, 5 * PATIENCE, concurrent.futures.FIRST_EXCEPTION)
        for run in done:
            run.result()
        self.assertFalse(collections.Counter(x.obstacle for x, y in zip(fleet, runs) if y in late))
        eventually(lambda: self.get("/jobs/renew")["counts"]["succeeded"] == SIZE)

        self.go_to_day(366)
        list(self.threads.map(Firmware.run, fleet, timeout=3 * PATIENCE))
        with self.assertRaisesRegex(OSError, "CERTIFICATE_EXPIRED"):
            with TlsDevice(self.cluster.running_member().port_of("ssl:default"), spare.name,
                           self.ca.context(spare.identity)) as link:
                link.socket.recv(1)
        eventually(lambda: self.alarms() == [(1, 1)], self.alarms)
        event, = eventually(
            lambda: self.get(f"/devices/{spare.name}/events?event=login_refused")["data"])
        self.assertEqual("certificate_expired", event["reason"])
        self.assertEqual(
            {x.name: [x.identity.fingerprint] for x in fleet},
            {x["name"]: [y["fingerprint"] for y in x["credentials"] if not y["pending"]]
             for x in self.search("certificate_days_left >= 30")})

        survivor = self.cluster.running_member()
        survivor.ask("device", "disable", spare.name)
        eventually(lambda: not self.alarms())
        self.cluster.end()
        checked = troupe("data", "check", "--data-dir", survivor.data_dir)
        self.assertEqual(0, checked.returncode, checked.stdout + checked.stderr)


if __name__ == "__main__":
    unittest.main()

"""The simulated bank of `./dev bank` on three nodes, and an administrator's browser before it."""

from __future__ import annotations

import subprocess
import sys

from scripts.bank import fleet
from tests.admin.dashboard.device_pages import FILE_LISTENER, DevicePages
from tests.support.api import Api, administrator
from tests.support.cluster import TOLERATE_SLOW_DISKS, Cluster
from tests.support.devices import Registry
from tests.support.paths import ROOT
from tests.support.waiting import PATIENCE, eventually


class BankPages(DevicePages):
    """The dashboard and the API are those of node a."""

    clustered = True
    cluster: Cluster
    plans: list[fleet.Plan]

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(
            Cluster(*FILE_LISTENER, TOLERATE_SLOW_DISKS, http=True))
        cls.cluster.wait_until_placed()
        cls.broker = cls.cluster.nodes[0]
        cls.api = cls.enterClassContext(Api(cls.broker, administrator(cls.broker)))
        # The bank keeps kinds that exist. With its own, a device is missing after two minutes.
        for kind in fleet.KINDS:
            Registry(cls.api).kind(kind.name, description=kind.description, missing_after="5s")
        cls.open_dashboard(cls.broker)

    def start_bank(self, branches: int, outlets: int, faulty: int) -> None:
        """Returns when the devices begin to connect, each to any node."""
        self.plans = fleet.plan_bank(branches, outlets, faulty, str)
        bank = self.enterContext(subprocess.Popen(
            [sys.executable, "-m", "scripts.bank", f"--data-dir={self.broker.data_dir}",
             f"--branches={branches}", f"--outlets={outlets}", f"--faulty={faulty}",
             *(f"--mqtt=127.0.0.1:{x.mqtt_port}" for x in self.cluster.nodes)],
            cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        self.addCleanup(bank.kill)
        assert bank.stdout
        said = []
        for line in bank.stdout:
            if "are connecting" in line:
                return self.reconnect_api()
            said.append(line)
        self.fail("".join(said))

    def dark_outlets(self) -> set[str]:
        lit = {x.group for x in self.plans if x.fault is not fleet.Fault.GOES_MISSING}
        return {x.group for x in self.plans} - lit

    def missing_atm(self) -> fleet.Plan:
        """An ATM that has gone missing although its outlet works."""
        dark = self.dark_outlets()
        return next(x for x in self.plans if x.takes_commands and x.group not in dark
                    and x.fault is fleet.Fault.GOES_MISSING)

    def working(self, kind: str) -> fleet.Plan:
        return next(x for x in self.plans if x.kind.name == kind and x.fault is fleet.Fault.NONE)

    def wait_for_receipt(self, atm: fleet.Plan, state: str) -> None:
        """The session of an absent ATM expires after a minute."""
        def states() -> list[str]:
            status, page, _ = self.api.ask("GET", f"/receipts?clientid={atm.name}")
            return [x["state"] for x in page["data"]] if status == 200 else []

        self.reconnect_api()
        eventually(lambda: states() == [state], states, patience=60 + PATIENCE)

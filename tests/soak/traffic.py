"""The work of the bank: readings, commands with receipts, shadows and rollouts."""

import asyncio
import itertools
import json
import math
import random
import time
from collections.abc import Callable
from typing import Any

from tests.soak.clients import Device, Network
from tests.soak.office import FIRMWARE_JOB, ApiError, Office
from tests.soak.plan import OTHER_WORK_RATE_MAX
from tests.soak.record import RECEIPT

#: These happen once for so many readings.
READINGS_PER_COMMAND, READINGS_PER_REPORT, READINGS_PER_SETTING = 10, 10, 50
UNDER_WAY_MAX = 16  # messages of one device
CALLS_MAX = 2_000  # open commands, and open settings
RECEIPT_POLL_S = 2
PACE_S = 0.05
CATCH_UP = 1.5  # times the rate, so that a driver that was late does not flood the broker
EXECUTIONS_PER_MINUTE = 1_200
#: Seconds after which a message or a rollout is overdue. The longest fault takes a third of it.
OVERDUE_S = 240


class Traffic:
    def __init__(self, network: Network, office: Office, devices: list[Device]) -> None:
        self.network = network
        self.record = network.record
        self.journal = network.record.journal
        self.office = office
        self.devices = devices
        self.is_open = True

    def start(self) -> list[asyncio.Task[None]]:
        """@returns tasks that end after `is_open` has been cleared"""
        rate = min(self.record.plan.rate, OTHER_WORK_RATE_MAX)
        return [self.network.tasks.spawn(x) for x in (
            self.pace(self.record.plan.rate, Device.send_reading),
            self.pace(rate / READINGS_PER_REPORT, Device.send_report),
            self.pace(rate / READINGS_PER_COMMAND, self.begin_command, needs_connection=False),
            self.pace(rate / READINGS_PER_SETTING, self.begin_setting, needs_connection=False),
            self.roll_out())]

    async def pace(self, rate: float, act: Callable[[Device], None],
                   needs_connection: bool = True) -> None:
        """The devices take turns at a fixed rate, and the next one acts for one that cannot."""
        turns = itertools.cycle(random.sample(self.devices, len(self.devices)))
        began = last = time.monotonic()
        done = 0
        while self.is_open:
            elapsed, last = time.monotonic() - last, time.monotonic()
            due = min(rate * (last + PACE_S - began), done + CATCH_UP * rate * min(elapsed, 1))
            for _ in range(4 * math.ceil(due - done)):
                client = (device := next(turns)).client
                if not needs_connection or client.connected and client.under_way < UNDER_WAY_MAX:
                    act(device)
                    if (done := done + 1) >= due:
                        break
            await asyncio.sleep(PACE_S)
        if done < 0.95 * rate * (last - began):
            self.journal.doubt("The driver has left out over 5% of the load.")

    # ---- commands -----------------------------------------------------------

    def begin_command(self, device: Device) -> None:
        if len(self.record.commands.open) < CALLS_MAX:
            self.network.tasks.spawn(
                self.command(device, self.record.commands.send(device.name, time.monotonic())))

    async def command(self, device: Device, number: int) -> None:
        """The device's tenant sends it. At QoS 2, a call that is repeated must not repeat it."""
        commands, qos = self.record.commands, 1 + number % 2
        try:
            accepted = await self.office.call(
                "POST", "/publish",
                {"topic": f"cmd/{device.name}/run", "qos": qos, "receipt_for": device.name,
                 "payload": json.dumps({"n": number, "qos": qos})},
                tenant=device.tenant, good=(200, 202), headers={"Idempotency-Key": f"c{number}"})
            commands.acknowledge(number)
            state = "waiting"
            while state != "acknowledged":  # A late acknowledgement replaces any other state.
                await asyncio.sleep(RECEIPT_POLL_S)
                receipt = await self.office.call("GET", f"/receipts/{accepted['id']}",
                                                 tenant=device.tenant)
                if receipt["state"] not in (state, "acknowledged"):
                    self.journal.note(f"command {number} has the receipt {receipt}")
                state = receipt["state"]
            commands.arrive(RECEIPT, number, receipt["clientid"])
        except ApiError as error:
            commands.give_up(number, str(error))

    # ---- shadows ------------------------------------------------------------

    def begin_setting(self, device: Device) -> None:
        if len(self.record.settings.open) < CALLS_MAX:
            self.network.tasks.spawn(
                self.desire(device, self.record.settings.send(device.name, time.monotonic())))

    async def desire(self, device: Device, number: int) -> None:
        try:
            await self.office.call("POST", f"/devices/{device.name}/shadow",
                                   {"state": {"desired": {"setting": number}}})
            self.record.settings.acknowledge(number)
            await self.check_shadow(device)
        except ApiError as error:
            self.record.settings.give_up(number, str(error))

    async def check_shadow(self, device: Device) -> None:
        acknowledged = device.acknowledged_report
        shadow = await self.office.call("GET", f"/devices/{device.name}/shadow", good=(200, 404))
        found = shadow.get("state", {}).get("reported", {}).get("report", 0)
        self.record.counts["Shadows compared"] += 1
        if not acknowledged <= found <= device.reports:
            self.journal.violation("shadow", f"{device.name} has the report {found} in its shadow, "
                                             f"after {acknowledged} was acknowledged")

    async def check_all_shadows(self) -> None:
        devices = (x for x in self.devices if x.acknowledged_report)

        async def work() -> None:
            for device in devices:
                await self.check_shadow(device)

        await asyncio.wait([self.network.tasks.spawn(work()) for _ in range(8)])

    # ---- rollouts -----------------------------------------------------------

    async def roll_out(self) -> None:
        """One tenant after the other updates its devices, beginning with one outlet."""
        tenants = itertools.cycle(dict.fromkeys(x.tenant for x in self.devices))
        for version, tenant in enumerate(tenants, start=1):
            try:
                await self.update_branch([x for x in self.devices if x.tenant == tenant], version)
            except ApiError as error:
                self.journal.violation("rollout", str(error))
                return
            until = time.monotonic() + self.record.plan.pause_s / 2
            while self.is_open and time.monotonic() < until:
                await asyncio.sleep(0.5)
            if not self.is_open:
                return

    async def update_branch(self, devices: list[Device], version: int) -> None:
        name, tenant = f"firmware-{version}", devices[0].tenant
        document: dict[str, Any] = dict(FIRMWARE_JOB, version=version)
        await self.office.call("POST", "/jobs", {
            "id": name, "target": {"group": tenant}, "per_minute": EXECUTIONS_PER_MINUTE,
            "document": document,
            "stages": [{"groups": [devices[0].group]}, {"percent": 100}]},
            tenant=tenant, good=(201, 409))  # An attempt without an answer may have created it.
        job: dict[str, Any] = {}
        succeeded = idle_polls = 0
        while job.get("status") != "completed" or job.get("counts_incomplete"):
            if idle_polls > OVERDUE_S:
                raise ApiError(f"{name} of {tenant} makes no progress: {job}; the last problem of "
                               f"a device was: {self.network.last_problem}")
            await asyncio.sleep(1)
            job = await self.office.call("GET", f"/jobs/{name}", tenant=tenant, good=(200, 404))
            now = job.get("counts", {}).get("succeeded", 0)
            succeeded, idle_polls = max(succeeded, now), 0 if now > succeeded else idle_polls + 1
        installed = sum(x.firmware == version for x in devices)
        if {installed, job["counts"]["total"], job["counts"]["succeeded"]} != {len(devices)}:
            self.journal.violation("rollout", f"{installed} of {len(devices)} devices have "
                                              f"installed {name}, which counts {job['counts']}")
        self.record.counts["Rollouts completed"] += 1
        self.record.counts["Firmware installations"] += installed

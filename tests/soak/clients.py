"""The MQTT clients of the bank: its devices, and the consumers of the head office."""

import asyncio
import asyncio.sslproto
import contextlib
import json
import random
import ssl
import time
from collections.abc import Sequence
from typing import Any

from scripts.bank import fleet
from scripts.bank.device import SIGNED_URL, download_problem
from tests.soak.health import DriverClock
from tests.soak.installation import KEY_EXCHANGE
from tests.soak.office import READINGS_FILTER, tenant_of
from tests.soak.record import DEVICE, GROUP, Record
from tests.soak.tasks import Tasks, count_down
from tests.support import processes
from tests.support.devices import thing_topic
from tests.support.packets import Message
from tests.support.session_client import (SERVER_BUSY, SERVER_UNAVAILABLE, USE_ANOTHER_SERVER,
                                          Client, Observer, Refused)

SESSION_EXPIRY_S = 3_600
LOGINS_AT_ONCE = 50
TEMPORARY_REFUSALS = (SERVER_UNAVAILABLE, SERVER_BUSY, USE_ANOTHER_SERVER)
DEVICE_TOPICS = ("shadow/update/delta", "jobs/notify-next", "jobs/start-next/accepted")
GROUP_FILTER = f"$share/backend/{READINGS_FILTER}"
#: A hooked device sends this in place of its name, which the hook server fills in.
UNHOOKED = "nobody"


class Network:
    """What all clients share."""

    def __init__(self, record: Record, tasks: Tasks, authority: str) -> None:
        self.record = record
        self.tasks = tasks
        self.clock = DriverClock(time.monotonic())
        self.tls = ssl.create_default_context(cafile=authority)
        self.tls.set_ecdh_curve(KEY_EXCHANGE)
        # asyncio gives each TLS connection a buffer of 256 KB, which is 2.5 GB for this fleet.
        setattr(asyncio.sslproto.SSLProtocol, "max_size", 8 << 10)
        self.logins = asyncio.Semaphore(LOGINS_AT_ONCE)
        self.clients: list[BankClient] = []
        self.last_problem = ""  # of a login or a download, which is tried again

    async def until_connected(self, clients: Sequence["BankClient"] = ()) -> None:
        """@param clients  by default, all of them"""
        if left := await count_down(self.record.journal, "clients to connect",
                                    lambda: sum(not x.is_served for x in clients or self.clients)):
            raise processes.Failed(f"{left:,} clients cannot connect: {self.last_problem}")


class BankClient(Observer):
    """A durable session that leaves a node only when it is dropped, and then returns."""

    def __init__(self, network: Network, plan: fleet.Plan, filters: list[tuple[str, int]]) -> None:
        self.network = network
        self.record = network.record
        self.journal = network.record.journal
        self.name = plan.name
        self.filters = filters
        self.client = Client(plan.name, self, SESSION_EXPIRY_S)
        self.client.credentials = plan.name, plan.secret
        self.client.tls = network.tls
        self.node = ""  # while it is connected
        self.is_subscribed = False
        self.is_hooked = False
        network.clients.append(self)

    @property
    def is_served(self) -> bool:
        return self.client.connected and self.is_subscribed

    async def run(self, port: int) -> None:
        try:
            while True:
                async with self.network.logins:
                    await self.log_in(port)
                if self.client.connected:
                    await asyncio.shield(self.client.ended)
                await asyncio.sleep(random.uniform(0.1, 1))
        finally:
            self.client.abort()

    async def log_in(self, port: int) -> None:
        try:
            await self.client.connect("127.0.0.1", port)
            if not self.is_subscribed:
                granted = await self.client.subscribe(self.filters)
                self.is_subscribed = granted == [qos for _, qos in self.filters]
                if not self.is_subscribed:
                    self.journal.violation("refused", f"{self.name}: SUBACK {granted} for "
                                                      f"{self.filters}")
                    self.client.abort()
        except Refused as refusal:
            self.network.last_problem = f"{self.name}: {refusal}"
            self.record.counts[f"Logins refused with {refusal.reason:#04x}"] += 1
            if refusal.reason not in TEMPORARY_REFUSALS:
                self.journal.violation("refused", self.network.last_problem)
        except OSError as error:
            self.network.last_problem = f"{self.name}: {error!r}"
            self.record.counts["Logins without an answer"] += 1
            self.client.abort()

    def on_connected(self, session_present: bool) -> None:
        assert self.client.link is not None
        subject = self.client.link.transport.get_extra_info("peercert")["subject"]
        self.node = dict(x[0] for x in subject)["commonName"]
        self.record.health.clients[self.node] += 1
        self.record.counts["Logins"] += 1
        if self.is_subscribed and not session_present:
            self.journal.violation("lost", f"node {self.node} has no session of {self.name}")
            self.is_subscribed = False

    def on_closed(self) -> None:
        node, self.node = self.node, ""
        if not node:
            return
        self.record.health.clients[node] -= 1
        if self.client.closed_by_server:
            self.record.health.dropped(node, self.name, self.client.reason_of_end,
                                       self.network.clock.has_stalled(time.monotonic()))

    def on_waited(self, request: str, seconds: float) -> None:
        if request == "PUBLISH":
            lag_s = max(0.0, time.monotonic() - self.network.clock.due)
            self.record.progress.waited(self.name, self.node, seconds, lag_s, self.is_hooked)

    def on_violation(self, invariant: str, text: str) -> None:
        if invariant != "live":  # A login that times out is counted, and is tried again.
            self.journal.violation("protocol", f"{self.name} at {self.node}: {invariant}: {text}")


class Consumer(BankClient):
    """It reads the readings of all devices."""

    def __init__(self, network: Network, plan: fleet.Plan, destination: str,
                 topic_filter: str) -> None:
        super().__init__(network, plan, [(topic_filter, 1)])
        self.destination = destination

    def on_connected(self, session_present: bool) -> None:
        """With a device's buffer, it would get only 50 readings in each iteration of the loop."""
        super().on_connected(session_present)
        assert self.client.link is not None
        getattr(self.client.link.transport, "_ssl_protocol").max_size = 256 << 10

    def on_message(self, message: Message) -> None:
        reading, device = json.loads(message.payload), message.topic.rpartition("/")[2]
        if reading["text"] != device:
            self.journal.violation("hook", f"the {self.destination} got {reading} from {device}")
        self.record.readings.arrive(self.destination, reading["n"], device)


class Backend(Consumer):
    """A member of the shared group. A reading has arrived only if the member acknowledges it."""

    def __init__(self, network: Network, plan: fleet.Plan) -> None:
        super().__init__(network, plan, GROUP, GROUP_FILTER)
        self.is_hung = False

    def on_message(self, message: Message) -> None:
        self.client.skips_next = self.is_hung
        if self.is_hung:
            self.record.counts["Readings that a broken backend never acknowledged"] += 1
        else:
            super().on_message(message)

    async def leave(self) -> None:
        with contextlib.suppress(OSError):  # Its node may have a fault.
            await self.client.unsubscribe([GROUP_FILTER])
        self.client.hurry_away()


class Device(BankClient):
    """It never asks for what it may have missed, so a lost notification shows.

    The context of a PUBLISH is its kind and its number.
    """

    def __init__(self, network: Network, plan: fleet.Plan, qos: int, is_hooked: bool) -> None:
        super().__init__(network, plan, [
            (f"cmd/{plan.name}/#", 2), *((thing_topic(plan.name, x), 1) for x in DEVICE_TOPICS)])
        self.tenant = tenant_of(plan)
        self.group = plan.group
        self.qos = qos  # of its readings
        self.is_hooked = is_hooked
        self.reports = 0
        self.acknowledged_report = 0
        self.firmware = 0  # the number of the last rollout that it has begun to install

    def send_reading(self) -> None:
        number = self.record.readings.send(self.name, time.monotonic())
        text = UNHOOKED if self.is_hooked else self.name
        payload = f'{{"n": {number}, "text": "{text}"}}'.encode()
        self.client.publish(f"readings/{self.name}", payload, self.qos, ("reading", number))

    def send_report(self) -> None:
        self.reports += 1
        self.request("shadow/update", {"state": {"reported": {"report": self.reports}}},
                     ("report", self.reports))

    def request(self, suffix: str, document: dict[str, Any],
                context: tuple[str, int] = ("request", 0)) -> None:
        self.client.publish(thing_topic(self.name, suffix), json.dumps(document).encode(), 1,
                            context)

    def on_accepted(self, context: Any, reason: int) -> None:
        kind, number = context
        if reason >= 0x80 and kind == "reading":
            self.record.readings.give_up(number, f"node {self.node} answered {reason:#04x}")
        elif reason >= 0x80:
            self.journal.violation("refused", f"a {kind} of {self.name}: PUBACK {reason:#04x}")
        elif kind == "reading":
            self.record.readings.acknowledge(number)
            self.record.counts["Hooked readings acknowledged"] += self.is_hooked
        elif kind == "report":
            self.acknowledged_report = max(self.acknowledged_report, number)
            self.record.counts["Reported states acknowledged"] += 1

    def on_resent(self, context: Any) -> None:
        kind, number = context
        if kind == "reading" and self.qos == 1:
            self.record.readings.resend(number)
            self.record.counts["QoS 1 readings sent again"] += 1

    def on_message(self, message: Message) -> None:
        document = json.loads(message.payload)
        suffix = message.topic.removeprefix(thing_topic(self.name, ""))
        if message.topic == f"cmd/{self.name}/run":
            self.record.commands.arrive(DEVICE, document["n"], self.name,
                                        may_repeat=document["qos"] == 1)
        elif suffix == "shadow/update/delta":
            self.record.settings.arrive(DEVICE, document["state"]["setting"], self.name)
            self.request("shadow/update", {"state": {"reported": document["state"]}})
        elif suffix == "jobs/notify-next" and "execution" in document:
            self.request("jobs/start-next", {})
        elif suffix == "jobs/start-next/accepted" and "execution" in document:
            self.begin_installation(document["execution"])
        elif not suffix.startswith("jobs/"):
            self.journal.violation("foreign", f"{self.name} got a message on {message.topic}")

    def begin_installation(self, execution: dict[str, Any]) -> None:
        if execution["executionNumber"] != 1:
            self.journal.violation("rollout", f"{self.name} got another execution: {execution}")
        if (version := execution["jobDocument"]["version"]) > self.firmware:
            self.firmware = version
            self.network.tasks.spawn(self.install(execution["jobId"], execution["jobDocument"]))

    async def install(self, job: str, document: dict[str, Any]) -> None:
        if not SIGNED_URL.fullmatch(document["url"]):
            self.journal.violation("rollout", f"{job} has no signed URL for {self.name}")
        while problem := await asyncio.to_thread(download_problem, document):
            self.network.last_problem = f"{self.name}: {problem}"
            self.record.counts["Firmware downloads repeated"] += 1
            if "digest" in problem:
                self.journal.violation("rollout", self.network.last_problem)
            await asyncio.sleep(2)
        while not self.client.connected:
            await asyncio.sleep(0.5)
        self.request(f"jobs/{job}/update", {"status": "SUCCEEDED", "executionNumber": 1})

"""One simulated device, which speaks the shadow and jobs topics over MQTT 5."""

import asyncio
import contextlib
import dataclasses
import hashlib
import http.client
import json
import random
import re
import struct
from typing import Any

from scripts.bank.fleet import Fault, Plan
from scripts.bank.registration import OPENER
from tests.support import packets

Address = tuple[str, int]
Document = dict[str, Any]

MQTT_5 = 5
#: Each reading is acknowledged, so a healthy connection is never silent for this long.
KEEP_ALIVE_S = 90
READING_INTERVAL_S = (20, 40)
#: An ATM's session keeps its commands for a minute, so that the loss of one is soon visible.
SESSION_EXPIRY = struct.pack(">BI", 0x11, 60)
INSTALLATION_S = (1, 4)
SIGNED_URL = re.compile(r"https?://\S+/files/[\w.-]+\?device=[\w:-]+&expires=\d+&signature=\w+")
SUBSCRIPTIONS = ("shadow/get/accepted", "shadow/update/delta", "jobs/notify-next",
                 "jobs/start-next/accepted")


@dataclasses.dataclass
class Statistics:
    online: int = 0
    changes: int = 0
    succeeded: int = 0
    failed: int = 0
    problem: str = ""  # the last one since the previous summary

    def summary(self, devices: int) -> str:
        problem, self.problem = self.problem, ""
        return (f"{self.online:,} of {devices:,} online; {self.changes:,} desired changes applied; "
                f"{self.succeeded:,} executions succeeded and {self.failed:,} failed"
                + (f"; last problem: {problem}" if problem else ""))


def download_problem(document: Document) -> str:
    """Downloads the document's file, if its URL has the form that the broker gives it."""
    url = str(document.get("url"))
    if not SIGNED_URL.fullmatch(url):
        return ""
    digest = hashlib.sha256()
    try:
        with OPENER.open(url, timeout=60) as response:
            while part := response.read(1 << 16):
                digest.update(part)
            if response.length:
                return "the download was cut off"
    except (OSError, ValueError, http.client.HTTPException) as error:
        return f"the download failed: {error}"
    is_intact = document.get("sha256", digest.hexdigest()) == digest.hexdigest()
    return "" if is_intact else "the file has another SHA-256 digest"


class Connection:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader = reader
        self.writer = writer
        self.received = bytearray()
        self.identifier = 0

    def next_identifier(self) -> int:
        self.identifier = self.identifier % 65_535 + 1
        return self.identifier

    def publish(self, topic: str, document: Document) -> None:
        self.writer.write(packets.publish_packet(MQTT_5, topic, json.dumps(document).encode(), 1,
                                                 self.next_identifier()))

    async def log_in(self, plan: Plan) -> None:
        """Only commands need a session, because the shadow and the jobs keep what was missed."""
        self.writer.write(packets.connect_packet(
            MQTT_5, plan.name, clean=not plan.takes_commands, keep_alive=KEEP_ALIVE_S,
            properties=SESSION_EXPIRY if plan.takes_commands else b"", user=plan.name,
            password=plan.secret))
        if code := (await self.read_packet())[1][1]:
            raise ConnectionError(f"the login was refused with the Reason Code {code:#x}")

    async def subscribe(self, topics: list[str]) -> None:
        """Acknowledges the messages that arrive meanwhile, and drops them."""
        for topic in topics:
            self.writer.write(packets.subscribe_packet(MQTT_5, topic, 1, self.next_identifier()))
        waiting = len(topics)
        while waiting:
            first_byte, body = await self.read_packet()
            waiting -= first_byte >> 4 == packets.SUBACK
            self.take_message(first_byte, body)

    async def read_packet(self) -> tuple[int, bytes]:
        while not (packet := packets.read_packet(self.received)):
            async with asyncio.timeout(KEEP_ALIVE_S):
                data = await self.reader.read(1 << 16)
            if not data:
                raise ConnectionError("the broker has closed the connection")
            self.received += data
        del self.received[:packet[2]]
        return packet[0], packet[1]

    async def read_message(self) -> packets.Message:
        while True:
            if message := self.take_message(*await self.read_packet()):
                return message

    def take_message(self, first_byte: int, body: bytes) -> packets.Message | None:
        if first_byte >> 4 != packets.PUBLISH:
            return None
        message = packets.read_publish(MQTT_5, first_byte, body)
        if message.qos:
            self.writer.write(packets.acknowledgement(packets.PUBACK, message.identifier))
        return message


async def open_session(plan: Plan, listener: Address) -> None:
    """Subscribes to the device's commands, and then loses the connection."""
    connection = Connection(*await asyncio.open_connection(*listener))
    with contextlib.closing(connection.writer):
        await connection.log_in(plan)
        await connection.subscribe([plan.command_topic])


class SimulatedDevice:
    def __init__(self, plan: Plan, listeners: list[Address], statistics: Statistics) -> None:
        self.plan = plan
        self.listeners = listeners
        self.statistics = statistics
        self.prefix = f"$aws/things/{plan.name}/"
        self.installation: asyncio.Task[None] | None = None
        self.last_execution: tuple[str, int] | None = None
        self.last_delta: Document | None = None

    async def run(self, delay_s: float) -> None:
        await asyncio.sleep(delay_s)
        while self.plan.fault is not Fault.NEVER_CONNECTS:
            try:
                await self.connect(random.choice(self.listeners))
            except OSError as error:
                self.statistics.problem = f"{self.plan.name}: {str(error) or 'a timeout'}"
                await asyncio.sleep(random.uniform(1, 5))
                continue
            if self.plan.fault is Fault.GOES_MISSING:
                return
            await asyncio.sleep(random.uniform(10, 60))

    async def connect(self, listener: Address) -> None:
        """Returns when the device's fault cuts the connection."""
        connection = Connection(*await asyncio.open_connection(*listener))
        with contextlib.closing(connection.writer):
            await connection.log_in(self.plan)
            uptime_s = {Fault.GOES_MISSING: 2, Fault.FLAPS: random.uniform(10, 60)}
            lifetime = asyncio.timeout(uptime_s.get(self.plan.fault))
            try:
                async with lifetime:
                    await self.serve(connection)
            except TimeoutError:
                if not lifetime.expired():
                    raise

    async def serve(self, connection: Connection) -> None:
        topics = [self.prefix + suffix for suffix in SUBSCRIPTIONS]
        if self.plan.takes_commands:
            topics.append(self.plan.command_topic)
        await connection.subscribe(topics)  # The requests below fetch what this may drop.
        self.last_execution = None
        # The first update creates the shadow, so that the request for it is accepted.
        self.report(connection, {"model": self.plan.model})
        connection.publish(self.prefix + "shadow/get", {})
        connection.publish(self.prefix + "jobs/start-next", {})
        readings = asyncio.create_task(self.send_readings(connection))
        self.statistics.online += 1
        try:
            while True:
                message = await connection.read_message()
                self.handle(connection, message.topic.removeprefix(self.prefix),
                            json.loads(message.payload))
        finally:
            self.statistics.online -= 1
            readings.cancel()
            if self.installation:
                self.installation.cancel()

    def report(self, connection: Connection, state: Document) -> None:
        connection.publish(self.prefix + "shadow/update", {"state": {"reported": state}})

    async def send_readings(self, connection: Connection) -> None:
        name, least, most = self.plan.kind.reading
        while True:
            reading = {name: random.randint(least, most)}
            connection.publish(self.plan.readings_topic, reading)
            self.report(connection, reading)
            await asyncio.sleep(random.uniform(*READING_INTERVAL_S))

    def handle(self, connection: Connection, suffix: str, answer: Document) -> None:
        hangs = self.plan.fault is Fault.HANGS
        if suffix == "shadow/get/accepted":
            if "firmware" not in answer["state"].get("reported", {}):
                self.report(connection, {"firmware": "2.3", **self.plan.kind.state})
        elif suffix == "shadow/update/delta" and not hangs:
            # Each update that leaves a delta sends it, also the device's first one.
            self.report(connection, answer["state"])
            if answer["state"] != self.last_delta:
                self.last_delta = answer["state"]
                self.statistics.changes += 1
        elif suffix == "jobs/notify-next" and "execution" in answer:
            connection.publish(self.prefix + "jobs/start-next", {})
        elif suffix == "jobs/start-next/accepted" and "execution" in answer and not hangs:
            execution = answer["execution"]
            identity = execution["jobId"], execution["executionNumber"]
            if identity != self.last_execution:
                self.last_execution = identity
                if self.installation:  # Its execution was canceled or has timed out.
                    self.installation.cancel()
                self.installation = asyncio.create_task(self.carry_out(connection, execution))

    async def carry_out(self, connection: Connection, execution: Document) -> None:
        document = execution.get("jobDocument", {})
        problem = await asyncio.to_thread(download_problem, document)
        await asyncio.sleep(random.uniform(*INSTALLATION_S))
        if not problem and (self.plan.fault is Fault.FAILS_JOBS or document.get("fail")):
            problem = "the self-test after the installation failed"
        if problem:
            self.statistics.failed += 1
            outcome = {"status": "FAILED", "statusDetails": {"reason": problem}}
        else:
            self.statistics.succeeded += 1
            outcome = {"status": "SUCCEEDED"}
            if "version" in document:
                self.report(connection, {"firmware": str(document["version"])})
        connection.publish(f"{self.prefix}jobs/{execution['jobId']}/update", outcome)

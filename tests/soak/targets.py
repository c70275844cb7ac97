"""Reads the rows and records that the actions have written, and stops their servers."""

import abc
import asyncio
import json
import signal
import time

from tests.soak.installation import Installation
from tests.soak.office import READINGS, Office
from tests.soak.record import TABLE, TOPIC, Record
from tests.support.targets.daemon import START_PATIENCE, Daemon
from tests.support.targets.kafka_tool import KafkaError

READ_INTERVAL_S = 2
PARTS = 5  # of a read, between which the clients get the event loop
#: An action says this when Kafka does not show its cursor.
RESTART_ADVICE = "restart the Kafka broker that coordinates the group"
STALLED_S = 30


class Target(abc.ABC):
    def __init__(self, record: Record, destination: str, server: Daemon) -> None:
        self.record = record
        self.destination = destination
        self.server = server
        self.stopped_by: signal.Signals | None = None  # the last time
        self.lock = asyncio.Lock()  # A stop during a read could lose what was read.

    @abc.abstractmethod
    def take(self) -> list[tuple[int, str]]:
        """Blocks. @returns the number and the device of each new reading, in the order written"""

    async def read(self) -> None:
        async with self.lock:
            readings = await asyncio.to_thread(self.take)
            for i, (number, device) in enumerate(readings, start=1):
                self.record.readings.arrive(self.destination, number, device)
                if i % (len(readings) // PARTS + 1) == 0:
                    await asyncio.sleep(0)

    async def follow(self) -> None:
        while True:
            await asyncio.sleep(READ_INTERVAL_S)
            await self.read()

    async def stop(self, by: signal.Signals, seconds: float, begun: asyncio.Event) -> None:
        async with self.lock:
            self.stopped_by = by
            await asyncio.to_thread(self.server.end, by)
            begun.set()
            await asyncio.sleep(seconds)
            self.server.start()
            until = time.monotonic() + START_PATIENCE
            while not await asyncio.to_thread(self.server.is_ready):
                if time.monotonic() > until:
                    raise ChildProcessError(f"{self.server.name} does not start again:\n"
                                            + self.server.last_words())
                await asyncio.sleep(0.5)


class Table(Target):
    def __init__(self, record: Record, installation: Installation) -> None:
        super().__init__(record, TABLE, installation.postgres.server)
        self.postgres = installation.postgres

    def take(self) -> list[tuple[int, str]]:
        """Transactions commit out of the order of their IDs, so a cursor would skip rows."""
        rows = self.postgres.sql(f"WITH taken AS (DELETE FROM {READINGS} RETURNING *) "
                                 "SELECT COALESCE(n, 0), t FROM taken ORDER BY id")
        return [(int(number), device) for number, device in rows]


class Topic(Target):
    def __init__(self, record: Record, installation: Installation) -> None:
        super().__init__(record, TOPIC, installation.kafka.nodes[0])
        self.tool = installation.kafka.tool
        self.positions: dict[str, int] = {}
        self.failures = 0  # in a row
        self.repaired_at = float("-inf")

    async def repair(self, office: Office) -> None:
        """Restarts Kafka once after a kill if the action asks for it, as the manual says.

        After SIGKILL, Kafka 4.4.0 loads its groups twice. If the two loads overlap, it serves
        half of that state, and a cursor can stay unreadable until the next restart.
        """
        if self.stopped_by != signal.SIGKILL \
                or TOPIC not in self.record.readings.overdue(time.monotonic() - STALLED_S):
            return
        action = await office.call("GET", f"/actions/kafka_producer:{READINGS}")
        if RESTART_ADVICE in str(action):
            self.record.journal.note(f"Kafka is restarted, because the action says: {action}")
            self.record.counts["Restarts of a killed Kafka that hid a cursor"] += 1
            self.repaired_at = time.monotonic()
            await self.stop(signal.SIGTERM, 0, asyncio.Event())

    async def attend(self, office: Office) -> None:
        while True:
            await asyncio.sleep(READ_INTERVAL_S)
            await self.repair(office)

    def take(self) -> list[tuple[int, str]]:
        try:
            records = self.tool.read_on(READINGS, self.positions)
        except KafkaError as error:
            self.failures += 1
            if self.failures == 3:
                raise
            self.record.journal.note(f"Kafka cannot be read yet: {error}")
            return []
        self.failures = 0
        return [(x["n"], x["text"]) for x in (json.loads(one.value or b"") for one in records)]

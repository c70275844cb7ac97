#!/usr/bin/env python3
"""The checks of shadows and jobs find forged faults, and a broker that has lost its data."""

import asyncio
import itertools
import pathlib
import random
import shutil
import signal
import tempfile
import unittest

from tests.crash.device_history import KEYS, SCRATCH, UNASKED, DeviceHistory, Write
from tests.crash.device_load import SETTINGS, DeviceLoad
from tests.crash.history import History
from tests.crash.load import Faults
from tests.crash.node import Node
from tests.crash.world import World
from tests.support import processes
from tests.support.waiting import PATIENCE


def state(*numbers: int) -> dict[str, dict[str, int]]:
    return {"reported": {Write("reported", x).key: x for x in numbers}}


class ForgedHistories(unittest.TestCase):
    """Each case continues a correct history, whose clock ticks with each event."""

    def setUp(self) -> None:
        self.history = History(clock=itertools.count(1.0).__next__)
        self.now = self.history.now
        self.record = DeviceHistory(self.history)
        self.update(1, version=1)
        self.update(2, version=2)
        self.record.read("atm", "", self.now(), 2, state(1, 2))
        self.record.saw_execution("atm", "job", self.now(), 1, 2, queued_at=100)
        self.record.saw_execution("atm", "job", self.now(), 1, 3)

    def update(self, number: int, version: int, shadow: str = "") -> None:
        self.record.updated("atm", shadow, self.now(), Write("reported", number), version)

    def expect(self, *invariants: str) -> None:
        self.record.check()
        self.assertEqual(set(invariants), set(self.history.violations), self.history.report())

    def test_late_and_repeated_answers_are_right(self) -> None:
        self.record.read("atm", "", UNASKED, 1, state(1))
        self.record.saw_execution("atm", "job", UNASKED, 1, 1, queued_at=100)
        asked = self.now()
        for version in (3, 3, 4):  # The answer comes twice, and the request is applied twice.
            self.record.updated("atm", "", asked, Write("reported", 1 + KEYS), version)
        self.record.read("atm", "", self.now(), 4, state(1 + KEYS, 2))
        self.record.executions["atm", "job"].failed.add(1)
        self.record.saw_execution("atm", "job", self.now(), 2, 1, queued_at=105)
        self.expect()

    def test_an_empty_history_proves_nothing(self) -> None:
        self.record = DeviceHistory(self.history)
        self.expect("nothing judged")

    def test_a_later_version_lacks_an_accepted_change(self) -> None:
        self.record.read("atm", "", UNASKED, 3, state(1))
        self.expect("D1")

    def test_a_change_with_a_puback_is_lost(self) -> None:
        self.record.acknowledged("atm", "", Write("reported", 3))
        self.record.read("atm", "", self.now(), 2, state(1, 2))
        self.expect("D1")

    def test_a_read_returns_an_earlier_version(self) -> None:
        self.record.read("atm", "", self.now(), 1)
        self.expect("D1")

    def test_concurrent_changes_get_one_version(self) -> None:
        asked = self.now()
        for section in ("reported", "desired"):
            self.record.updated("atm", "", asked, Write(section, 3), 3)
        self.expect("D2")

    def test_one_version_has_two_states(self) -> None:
        self.record.read("atm", "", UNASKED, 2, state(1, 2, 3))
        self.expect("D2")

    def test_the_count_begins_again_after_a_deletion(self) -> None:
        self.update(1, version=1, shadow=SCRATCH)
        self.record.read("atm", SCRATCH, self.now(), 1)
        self.update(2, version=1, shadow=SCRATCH)
        self.expect("D2")

    def test_an_ended_execution_is_started_again(self) -> None:
        self.record.saw_execution("atm", "job", self.now(), 1, 2, queued_at=100)
        self.expect("D3")

    def test_an_execution_is_queued_at_two_times(self) -> None:
        self.record.saw_execution("atm", "job", UNASKED, 1, 1, queued_at=101)
        self.expect("D3")

    def test_an_execution_is_retried_without_a_failure(self) -> None:
        self.record.saw_execution("atm", "job", self.now(), 2, 1, queued_at=105)
        self.expect("D3")


class LostData(unittest.IsolatedAsyncioTestCase):
    async def test_a_broker_that_returns_to_older_data_breaks_all_three_promises(self) -> None:
        asyncio.get_running_loop().set_debug(False)
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        node = Node("a", ("a",), directory, [*SETTINGS, "shards.count=2", "storage.reserve=0"])
        self.addCleanup(node.end, signal.SIGKILL)
        history = History()
        world = World(history, random.Random(1))
        faults = Faults(world, [], world.random)
        load = DeviceLoad(world, [node], roaming=2, spares=0)
        device = load.roaming[1]

        async def serve_and_crash(works: bool) -> None:
            await processes.carry_out((), [node], faults)
            if not load.jobs:
                await load.register()
                await load.start_job()
                while not (await load.demand("GET", f"/devices/{device.name}/jobs"))["data"]:
                    await asyncio.sleep(0.05)
            if works:
                self.assertTrue(await device.come(world.addresses[0]))
                await device.read_shadow()
                await device.update_shadow()
                await device.run_next_job()
                device.client.abort()
            node.kill()

        device.roams = False
        await asyncio.wait_for(serve_and_crash(works=False), PATIENCE)
        shutil.copytree(node.data, directory / "older",
                        ignore=shutil.ignore_patterns("troupe.sock"))
        await serve_and_crash(works=True)
        load.record.check()
        self.assertEqual("", history.report())

        shutil.rmtree(node.data)
        (directory / "older").rename(node.data)
        await serve_and_crash(works=True)
        load.record.check()
        self.assertEqual({"D1", "D2", "D3"}, set(history.violations), history.report())


if __name__ == "__main__":
    unittest.main()

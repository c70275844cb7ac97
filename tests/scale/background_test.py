#!/usr/bin/env python3
"""The background work after an event is no greater in a fleet that is twenty times as large.

The same number of devices take part in both fleets. The work is the rows that are read, the bytes
that are logged, and the bytes of the fleet's files that compactions rewrite.
"""

import concurrent.futures
import dataclasses
import os
import unittest
from collections.abc import Callable

from tests.scale.multiplied_bank import MultipliedBank, Work
from tests.support.bank_fleet import command_topic, publish_each
from tests.support.broker import troupe
from tests.support.waiting import eventually

SMALL = int(os.environ.get("TROUPE_TEST_FLEET", "10000"))
SIZES = (SMALL, 20 * SMALL)
NODES = int(os.environ.get("TROUPE_TEST_NODES", "1"))
#: RocksDB compacts a file early once it has 4,096 deletions, so more devices than that return.
RETURNING, ADDRESSED = 5_000, 1_000
NEW_ADDRESS = "127.0.0.2"
SWEEPS = 3
#: A figure has grown if it exceeds this multiple of the small fleet's, plus this slack.
LIMITS = {"rows_read": (2, SIZES[1] // 10), "bytes_logged": (1.25, 20_000),
          "bytes_compacted": (3, 256 << 10)}
#: A slow machine can only add work, so an event fails if it has grown in each of its runs.
RUNS = 3

Event = Callable[[MultipliedBank], Work]


def idle_with_a_backlog(bank: MultipliedBank) -> Work:
    """A sweep has ended once it lists the device that has got the largest command."""
    names = bank.spread(ADDRESSED // 10)
    with bank.running("storage.sweep_interval=1s"):
        publish_each(bank.node.port, map(command_topic, names), b"reboot")
        with bank.measuring() as work:
            for name in names[:SWEEPS]:
                publish_each(bank.node.port, [command_topic(name)], bytes(100))
                eventually(lambda: name in (x["clientid"] for x in bank.node.ask("backlog")),
                           "no sweep finds the backlog")
    return work


def devices_return(bank: MultipliedBank) -> Work:
    with bank.running(), bank.measuring() as work:
        bank.devices.resume(bank.node.port, bank.spread(RETURNING), NEW_ADDRESS)
        bank.await_online(RETURNING)
    return work


def devices_disconnect(bank: MultipliedBank) -> Work:
    """The compactions include those for the return before it."""
    with bank.running():
        bank.devices.resume(bank.node.port, bank.spread(RETURNING))
        bank.await_online(RETURNING)
        with bank.measuring() as work:
            bank.devices.close()
            bank.await_online(0)
    return work


def devices_get_a_command(bank: MultipliedBank) -> Work:
    """Half of them are offline."""
    names = bank.spread(2 * ADDRESSED)
    with bank.running():
        bank.devices.resume(bank.node.port, names[::2])
        bank.await_online(ADDRESSED)
        with bank.measuring() as work:
            publish_each(bank.node.port, map(command_topic, names), b"reboot")
            for client in bank.devices.connections.values():
                client.take(1)
    return work


def devices_get_a_job(bank: MultipliedBank) -> Work:
    """It is queued, cancelled and deleted."""
    def await_all(status: str) -> None:
        eventually(lambda: bank.api.get("/jobs/reboot")["counts"][status] == ADDRESSED,
                   f"not all executions are {status}")

    with bank.running(), bank.measuring() as work:
        bank.api.post("/jobs", {"id": "reboot", "target": {"devices": bank.spread(ADDRESSED)},
                                "document": {}}, 201)
        await_all("queued")
        bank.api.post("/jobs/reboot/cancel")
        await_all("canceled")
        assert bank.api.ask("DELETE", "/jobs/reboot")[0] < 300
        eventually(lambda: not bank.api.get("/jobs")["data"], "the job is not deleted")
    return work


def growth(small: Work, large: Work) -> dict[str, str]:
    """Describes each figure that has grown."""
    before, after = dataclasses.asdict(small), dataclasses.asdict(large)
    return {name: f"{name}: {before[name]:,} -> {after[name]:,}"
            for name, (factor, slack) in LIMITS.items()
            if after[name] > factor * before[name] + slack}


class Background(unittest.TestCase):
    banks: list[MultipliedBank]

    @classmethod
    def setUpClass(cls) -> None:
        cls.banks = [cls.enterClassContext(MultipliedBank(size, NODES)) for size in SIZES]

    def check(self, event: Event, *counted: str) -> None:
        """@param counted  the figures that the event must raise, so that they are known to work"""
        grown: dict[str, str] = {}
        for run in range(RUNS):
            with concurrent.futures.ThreadPoolExecutor() as pool:
                small, large = pool.map(event, self.banks)
            if os.environ.get("TROUPE_TEST_VERBOSE"):
                print(f"{event.__name__}:\n  {small}\n  {large}", flush=True)
            for name in counted:
                self.assertGreater(getattr(small, name), 0, name)
            grown = {name: text for name, text in growth(small, large).items()
                     if run == 0 or name in grown}
            if not grown:
                return
        self.fail("\n  ".join([f"from {SIZES[0]:,} to {SIZES[1]:,} devices:", *grown.values()]))

    def test_the_multiplied_fleet_is_whole(self) -> None:
        bank = self.banks[0]
        for node in bank.nodes:
            checked = troupe("data", "check", "--data-dir", bank.fleet_of(node))
            self.assertEqual(0, checked.returncode, checked)
        with bank.running():
            self.assertEqual(bank.size, bank.api.get("/device_counts")["counts"]["offline"])
            if bank.cluster:
                eventually(lambda: bank.node.ctl("cluster", "verify").returncode == 0,
                           "the replicas differ")

    def test_sweeps_read_only_what_has_a_backlog(self) -> None:
        self.check(idle_with_a_backlog, "rows_read")

    def test_a_return_from_a_new_address_costs_the_same(self) -> None:
        self.check(devices_return, "rows_read", "bytes_logged")

    def test_a_disconnect_costs_the_same(self) -> None:
        self.check(devices_disconnect, "bytes_logged")

    def test_a_command_costs_the_same(self) -> None:
        self.check(devices_get_a_command, "rows_read", "bytes_logged")

    def test_a_job_costs_the_same(self) -> None:
        self.check(devices_get_a_job, "rows_read", "bytes_logged")


if __name__ == "__main__":
    unittest.main()

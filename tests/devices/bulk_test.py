#!/usr/bin/env python3
"""Work on many devices reaches a shard in small steps. These tests count, and do not time."""

import unittest
from collections.abc import Callable

from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.devices import Registry
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.waiting import eventually

ENTRIES = "troupe_shard_entries"


class Bulk(unittest.TestCase):
    def setUp(self) -> None:
        # Neither the time nor the size of the log causes a flush.
        self.broker = self.enterContext(
            Broker("storage.flush_interval=10m", "storage.flush_size=1GB", OPEN_HEAD_OFFICE,
                   http=True))
        self.api = self.enterContext(Api(self.broker, administrator(self.broker)))
        self.registry = Registry(self.api)
        self.registry.kind("atm")

    def import_devices(self, count: int, tenant: str = "", model: int = 0) -> None:
        rows = (f"atm{tenant}-{i},atm,{tenant or 'east'},m{model},{tenant}\n" for i in range(count))
        report = self.api.post("/devices/import",
                               f"name,kind,group,attr.model,namespace\n{''.join(rows)}".encode())
        self.assertEqual(count, report["created"] + report["updated"], report)

    def growth(self, metric: str, work: Callable[[], object]) -> float:
        def settled() -> float:
            """Another thread writes the rows, and counts a write only when it is done."""
            eventually(lambda: self.broker.metric("troupe_storage_state_writes_queued") == 0)
            return float(self.broker.metric(metric))

        before = settled()
        work()
        return settled() - before

    def test_a_log_entry_has_at_most_1024_devices_of_an_import(self) -> None:
        self.assertGreaterEqual(self.growth(ENTRIES, lambda: self.import_devices(16_384)), 16)

    def test_the_rows_of_a_job_are_written_and_freed_as_it_goes(self) -> None:
        count = 40_000
        self.import_devices(count)

        def counts_become(status: str) -> None:
            eventually(lambda: self.api.get("/jobs/fw")["counts"][status] == count,
                       lambda: self.api.get("/jobs/fw"), 120)

        def queue() -> None:
            self.api.post("/jobs", {"id": "fw", "target": {"kind": "atm"}, "document": {}}, 201)
            counts_become("queued")

        def cancel() -> None:
            self.api.post("/jobs/fw/cancel")
            counts_become("canceled")

        writes = "troupe_storage_state_writes_total"
        self.assertGreaterEqual(self.growth(writes, queue), 2, "a device has three rows or more")
        self.assertLessEqual(self.growth(writes, cancel), 1, "offline devices keep their rows")
        before = self.broker.metric(writes)
        self.api.delete("/jobs/fw")
        eventually(lambda: self.broker.metric(writes) >= before + 2, "the deleted rows pile up")

    def test_devices_with_long_timelines_are_deleted_in_more_entries(self) -> None:
        entries = {}
        for tenant, changes in (("young", 1), ("old", 64)):
            self.api.post(f"/mt/ns/{tenant}", status=204)
            self.registry.group(tenant, namespace=tenant)
            for model in range(changes):
                self.import_devices(500, tenant, model)
            entries[tenant] = self.growth(ENTRIES, lambda: self.api.delete(f"/mt/ns/{tenant}"))
        self.assertEqual([], self.api.get("/devices")["data"])
        self.assertGreaterEqual(entries["old"], entries["young"] + 3)


if __name__ == "__main__":
    unittest.main()

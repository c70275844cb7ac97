#!/usr/bin/env python3
"""Ten generations of devices come and go, and leave nothing behind in memory or on the disk.

Each cycle also has about as much traffic as a minute of the soak test.
"""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import unittest

from tests.scale.bank import ROWS_ON_LOG_PATH, Bank
from tests.support.api import Api
from tests.support.bank_fleet import batches, command_topic, publish_each, register, status_topic
from tests.support.broker import troupe
from tests.support.client import Client
from tests.support.streams import SMALL
from tests.support.waiting import eventually

CYCLES = 10
GENERATION = int(os.environ.get("TROUPE_TEST_FLEET", "5000"))
NODES = int(os.environ.get("TROUPE_TEST_NODES", "1"))
#: These devices stay, and their names lie among those of all generations.
RESIDENTS = [f"atm-{i:07}" for i in range(0, GENERATION, 20)]
READINGS, RECEIPTS = 30_000, 300
#: The caches are full after the first cycles, so their filling does not look like a leak.
SETTINGS = ("storage.cache=16MB", "storage.tail=1MB", "storage.sweep_interval=2s",
            "devices.receipt_retention=1s")
MB = 1 << 20
#: By how much each measure may end above its first level. RocksDB writes its memtables to sorted
#: files after 64 MB, and merges those once there are four.
SLACKS = {"own heap, MB": 2, "RocksDB's heap, MB": 64, "other resident memory, MB": 32,
          "sorted files, MB": 16, "state database, MB": 64, "rows of a connect": 4}
#: A level is taken from this many cycles, because most measures rise and fall.
WINDOW = 3
#: A full audit log has fewer rows. They are of the kind `applied`, as those of the registry are.
AUDIT_ROWS = 10_000


def disk_mb(folder: pathlib.Path, pattern: str) -> float:
    total = 0
    for file in folder.glob(pattern):
        with contextlib.suppress(FileNotFoundError):
            total += 512 * file.stat().st_blocks
    return total / MB


class Aging(unittest.TestCase):
    def setUp(self) -> None:
        self.bank = self.enterContext(Bank(*SETTINGS, nodes=NODES))
        self.api = self.bank.api
        self.bank.node.ask("audit", "set", "--max-size", "1MB", "--frequent-size", "1MB")
        self.api.post("/streams", {"name": "readings", "topic_filter": "reading/#", **SMALL})
        register(self.api, RESIDENTS)
        self.bank.devices.store(self.port, RESIDENTS)

    @property
    def port(self) -> int:
        return int(self.bank.node.port)

    def create(self, names: list[str]) -> None:
        register(self.api, names)
        for batch in batches(names):
            self.bank.devices.store(self.port, batch, expiry_s=3)
            publish_each(self.port, map(command_topic, batch), b"never received")

    def use(self, names: list[str], job: str) -> None:
        with Client(self.port).connect("backend", clean=False, expiry=1) as backend:
            backend.subscribe("$share/backends/reading/#", 1)
            for batch in batches(f"reading/{names[i % len(names)]}" for i in range(READINGS)):
                publish_each(self.port, batch, bytes(64))
                backend.take(len(batch))
            backend.flush()
        for name in names[:RECEIPTS]:
            self.api.post(f"/devices/{name}/shadow", {"state": {"desired": {"on": True}}})
        status, answer, _ = self.api.ask("POST", "/publish/bulk", [
            {"topic": command_topic(x), "payload": "", "qos": 1, "receipt_for": x,
             "properties": {"message_expiry_interval": 1}} for x in names[-RECEIPTS:]])
        self.assertIn(status, (200, 202), answer)
        self.api.post("/jobs", {"id": job, "target": {"devices": names[:500]}, "document": {}}, 201)
        eventually(lambda: self.api.get(f"/jobs/{job}")["counts"]["queued"] == 500)
        self.api.post(f"/jobs/{job}/cancel")
        eventually(lambda: self.api.ask("DELETE", f"/jobs/{job}")[0] == 204)

    def delete_devices(self, names: list[str]) -> None:
        with Api(self.bank.node) as api:
            api.headers = self.api.headers
            for name in names:
                api.delete(f"/devices/{name}")

    def expire_and_clear(self, names: list[str]) -> None:
        eventually(lambda: self.api.ask("GET", f"/clients/{names[-1]}")[0] == 404,
                   "the sessions do not expire")
        self.bank.retain(map(status_topic, names), b"")
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            list(pool.map(self.delete_devices, batches(names, 100)))
        self.assertEqual(len(RESIDENTS), self.api.get("/device_counts")["counts"]["total"])
        eventually(lambda: self.bank.metrics("troupe_storage_backlog_bytes") == [0],
                   "the commands of the expired sessions stay")
        self.bank.wait_until_written()

    def rows_of_a_connect(self) -> float:
        """The devices resume their sessions, subscribe again, and publish their status."""
        before, = self.bank.metrics(ROWS_ON_LOG_PATH)
        self.bank.devices.store(self.port, RESIDENTS)
        return (self.bank.metrics(ROWS_ON_LOG_PATH)[0] - before) / len(RESIDENTS)

    def measure(self) -> list[float]:
        """The measures of `SLACKS`, each of the node that has most."""
        of_nodes = [(heap.own() / MB, heap.rocksdb() / MB,
                     (node.resident() - heap.own() - heap.rocksdb()) / MB,
                     disk_mb(node.data_dir, "state.db/*.sst"), disk_mb(node.data_dir, "state.db/*"))
                    for node, heap in zip(self.bank.nodes, self.bank.heaps)]
        return [*map(max, zip(*of_nodes)), self.rows_of_a_connect()]

    def stored_rows(self) -> dict[str, int]:
        """The rows of each kind that are not deleted."""
        with self.bank.stopped():
            shown = troupe("data", "show", "--json", "--data-dir", self.bank.node.data_dir)
        shard, = json.loads(shown.stdout)["shards"]
        return {kind: count for kind, count in shard.items() if not kind.endswith("_entry")}

    def live_through(self, cycle: int) -> None:
        names = [f"atm-{i:07}-{cycle:02}" for i in range(GENERATION)]
        self.create(names)
        self.use(names, f"job-{cycle}")
        self.expire_and_clear(names)

    def test_memory_disk_and_connects_return_to_their_first_level(self) -> None:
        self.live_through(0)  # It fills the stream.
        first_rows = self.stored_rows()
        print("cycle", *SLACKS, sep=" | ")
        cycles = []
        for cycle in range(1, CYCLES + 1):
            self.live_through(cycle)
            cycles.append(self.measure())
            print(cycle, *(f"{x:.1f}" for x in cycles[-1]), sep=" | ", flush=True)
        for (title, slack), values in zip(SLACKS.items(), zip(*cycles)):
            with self.subTest(title):
                self.assertLessEqual(min(values[-WINDOW:]), max(values[:WINDOW]) + slack)
        last_rows = self.stored_rows()
        print(f"rows before: {first_rows}\nrows after: {last_rows}")
        for kind, count in last_rows.items():
            with self.subTest(kind):
                self.assertLessEqual(count, first_rows[kind] + GENERATION
                                     + (AUDIT_ROWS if kind == "applied" else 0))


if __name__ == "__main__":
    unittest.main()

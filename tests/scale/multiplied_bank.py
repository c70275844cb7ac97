"""A bank with a multiplied fleet, which counts all that an event costs in the background."""

import contextlib
import dataclasses
import os
import pathlib
import shutil
import signal
from collections.abc import Callable, Iterator

from tests.scale.bank import ROWS_ON_LOG_PATH, Bank
from tests.support.bank_fleet import REAL_DEVICES, device_name, multiply, register
from tests.support.broker import Broker
from tests.support.waiting import PATIENCE, eventually, wait_until

ROWS_BESIDE = 'troupe_storage_rows_examined_total{path="beside"}'
LOG_BYTES = "troupe_storage_log_bytes_total"
#: Background work has ended once it has not advanced for this long. A stall only hides a cost.
QUIET_S = 0.5
#: A cluster logs less than this in that time when it is idle.
QUIET_LOG_BYTES = 2_000
NO_DATA = shutil.ignore_patterns("reserve", "troupe.sock")


@dataclasses.dataclass
class Work:
    """Each figure is that of the node with the most."""
    rows_read: int = 0
    bytes_logged: int = 0
    bytes_compacted: int = 0  # of the sorted files that had the fleet before the event


def await_standstill(read: Callable[[], float], step_min: float, otherwise: str) -> None:
    readings: list[float] = []

    def stands_still() -> bool:
        readings.append(read())
        return len(readings) > 1 and readings[-1] - readings[-2] < step_min

    wait_until(stands_still, otherwise, 2 * PATIENCE, QUIET_S)


def compaction_progress(pid: int) -> int:
    """Rises while a thread of RocksDB runs or waits for a core."""
    total = 0
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):  # The thread has ended.
            if (task / "comm").read_text().startswith("rocksdb"):
                total += sum(map(int, (task / "schedstat").read_text().split()[:2]))
    return total


class MultipliedBank(Bank):
    def __init__(self, size: int, nodes: int) -> None:
        super().__init__("storage.sweep_interval=1d", nodes=nodes)
        self.size = size
        try:
            self.store_real_devices()
            self.stop()
            multiply(os.environ["TROUPE_MULTIPLY_FLEET"], size, (x.data_dir for x in self.nodes))
            for node in self.nodes:
                shutil.copytree(node.data_dir, self.fleet_of(node), ignore=NO_DATA)
        except BaseException:
            self.close()
            raise

    @staticmethod
    def fleet_of(node: Broker) -> pathlib.Path:
        """A copy of the node's data directory, from which each event begins."""
        return node.data_dir.with_name("fleet")

    def store_real_devices(self) -> None:
        names = [device_name(i) for i in range(REAL_DEVICES)]
        register(self.api, names)
        self.devices.store(self.node.port, names)
        self.await_online(0)
        if self.cluster:  # Each replica has then applied all of it.
            eventually(lambda: self.node.ctl("cluster", "verify").returncode == 0)

    def spread(self, count: int) -> list[str]:
        """The names of so many devices from all over the fleet."""
        return [device_name(i) for i in range(0, self.size, self.size // count)]

    def await_online(self, count: int) -> None:
        eventually(lambda: self.api.get("/device_counts")["counts"]["online"] == count,
                   f"not {count} devices are online")

    def settle(self) -> None:
        await_standstill(lambda: self.metrics(LOG_BYTES)[0], QUIET_LOG_BYTES, "the log still grows")
        self.wait_until_written()

    @contextlib.contextmanager
    def running(self, *settings: str) -> Iterator[None]:
        """Runs the nodes with the fleet as it was multiplied, in the last level of the database."""
        for node in self.nodes:
            shutil.rmtree(node.data_dir)
            shutil.copytree(self.fleet_of(node), node.data_dir)
        self.start(*settings)
        try:
            yield
        finally:
            self.kill()

    def kill(self) -> None:
        for node in self.nodes:
            node.end(signal.SIGKILL)
        self.devices.close()

    @contextlib.contextmanager
    def measuring(self) -> Iterator[Work]:
        """The work is known after the block, by which time the nodes have restarted."""
        work, names = Work(), (ROWS_ON_LOG_PATH, ROWS_BESIDE, LOG_BYTES)
        self.settle()
        before = self.metrics(*names)
        yield work
        self.settle()
        on_log_path, beside, logged = (round(a - b) for a, b in zip(self.metrics(*names), before))
        work.rows_read, work.bytes_logged = on_log_path + beside, logged
        self.flush_and_compact()
        work.bytes_compacted = max(
            sum(x.stat().st_size for x in self.fleet_of(node).glob("state.db/*.sst")
                if not (node.data_dir / "state.db" / x.name).exists()) for node in self.nodes)

    def flush_and_compact(self) -> None:
        """A start flushes the memtables, which otherwise takes 64 MB of rows."""
        self.kill()
        self.start()
        await_standstill(lambda: sum(compaction_progress(x.pid) for x in self.nodes), 1_000_000,
                         "the compactions do not end")

"""Measures the nodes and the driver, and prints the progress."""

import asyncio
import contextlib
import os
import pathlib
import time

from tests.soak.clients import Network
from tests.soak.generator import measure_latency
from tests.soak.installation import Installation
from tests.soak.trends import DISK, FILES, LATENCY, LOG, MEASURES, MEMORY, Measure, Sample, p99

MB = 1 << 20
TICK_S = 0.02
SAMPLES_PER_LINE = 3
SATURATED_LAG_MS = 100


def disk_bytes(folder: pathlib.Path) -> int:
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += 512 * os.lstat(os.path.join(parent, name)).st_blocks
    return total


class Sampler:
    def __init__(self, network: Network, installation: Installation) -> None:
        self.network = network
        self.record = network.record
        self.installation = installation
        self.began = time.monotonic()
        self.in_episode = False
        self.was_disturbed = False  # since the last sample
        self.lags_ms: dict[float, float] = {}  # the driver's p99, by the time of each sample

    def elapsed(self) -> float:
        return time.monotonic() - self.began

    def is_driver_saturated(self, last_s: float) -> bool:
        """Its consumers then acknowledge too slowly to keep up with the readings."""
        since = self.elapsed() - last_s
        lags = [lag for at_s, lag in self.lags_ms.items() if at_s > since]
        return 2 * sum(x > SATURATED_LAG_MS for x in lags) > len(lags)

    async def tick(self) -> None:
        clock = self.network.clock
        while True:
            clock.tick(time.monotonic(), TICK_S)
            self.record.progress.driver_lagged(clock.lags[-1])
            self.record.longest_lag_s = clock.longest
            self.was_disturbed |= self.in_episode
            await asyncio.sleep(TICK_S)

    async def watch_processes(self) -> None:
        """Also repeats why HAProxy has taken a node out, because its log has no times."""
        shown: dict[int, int] = {}
        while True:
            self.installation.check()
            for i, balancer in enumerate(self.installation.balancers):
                lines = balancer.log().split("\n")[:-1]
                for line in lines[shown.get(i, 0):]:
                    if " is DOWN" in line:
                        self.record.journal.note(f"HAProxy {i + 1}: {line.partition(' : ')[2]}")
                shown[i] = len(lines)
            await asyncio.sleep(1)

    def measure_nodes(self) -> dict[Measure, dict[str, float]]:
        values: dict[Measure, dict[str, float]] = {x: {} for x in MEASURES}
        for node in self.installation.nodes:
            values[DISK][node.name] = disk_bytes(node.data) / MB
            values[LOG][node.name] = disk_bytes(node.data / "log.db") / MB
            if node.serves:
                with contextlib.suppress(OSError):  # It was killed meanwhile.
                    values[MEMORY][node.name] = node.broker.resident() / MB
                    files = len(os.listdir(f"/proc/{node.broker.pid}/fd"))
                    values[FILES][node.name] = max(0, files - self.record.health.clients[node.name])
        return values

    async def sample(self) -> None:
        self.network.clock.lags.clear()
        while True:
            await asyncio.sleep(self.record.plan.sample_interval_s)
            values = await asyncio.to_thread(self.measure_nodes)
            self.record.load_s = self.elapsed()
            self.lags_ms[self.record.load_s] = 1_000 * p99(self.network.clock.lags or [0])
            self.network.clock.lags.clear()
            self.record.samples.append(Sample(self.record.load_s, not self.was_disturbed, values))
            self.was_disturbed = self.in_episode
            if len(self.lags_ms) % SAMPLES_PER_LINE == 0:
                self.record.journal.note(self.progress(values))

    async def sample_latency(self) -> None:
        """Takes as long as a calm period."""
        plan, journal = self.record.plan, self.record.journal
        for _ in range(round(plan.pause_s / plan.sample_interval_s)):
            found = await measure_latency(journal, self.installation.nodes, plan.sample_interval_s)
            self.record.samples.append(
                Sample(self.elapsed(), True, {x: found if x == LATENCY else {} for x in MEASURES}))
            journal.note("p99: " + ", ".join(f"{ms:.1f} ms {name}" for name, ms in found.items()))

    def progress(self, values: dict[Measure, dict[str, float]]) -> str:
        def of_nodes(measure: Measure) -> str:
            return "/".join(f"{values[measure].get(x.name, 0):.0f}"
                            for x in self.installation.nodes)

        record = self.record
        return (f"{sum(record.health.clients.values()):,} connected, "
                f"{record.readings.acknowledged:,} readings, "
                f"{'+'.join(str(len(x.open)) for x in record.ledgers)} open, "
                f"driver {self.lags_ms[record.load_s]:.0f} ms late after "
                f"{time.process_time():.0f} s of CPU, "
                f"memory {of_nodes(MEMORY)} MB, files "
                f"{of_nodes(FILES)}, disk {of_nodes(DISK)} MB, log {of_nodes(LOG)} MB, "
                f"{record.journal.violations.total()} violations")

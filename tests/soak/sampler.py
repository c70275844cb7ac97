"""Measures the nodes and the driver, and prints the progress."""

import asyncio
import contextlib
import os
import pathlib
import time

from tests.soak.clients import TO_CONSUMER, Network
from tests.soak.installation import Installation
from tests.soak.trends import (DISK, DRIVER_LAG, FILES, LATENCY, LOG, MEASURES, MEMORY, Measure,
                               Sample, p99)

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

    def elapsed(self) -> float:
        return time.monotonic() - self.began

    def is_driver_saturated(self, last_s: float) -> bool:
        """Its consumers then acknowledge too slowly to keep up with the readings."""
        since = self.elapsed() - last_s
        lags = [x.values[LATENCY].get(DRIVER_LAG, 0) for x in self.record.samples if x.at_s > since]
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
            self.record.order.read_logs(x.broker.err for x in self.installation.nodes)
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
            lags = self.network.clock.lags
            for series, seconds in (*self.network.latencies.items(), (DRIVER_LAG, lags)):
                if seconds:
                    values[LATENCY][series] = 1_000 * p99(seconds)
                    seconds.clear()
            self.record.load_s = self.elapsed()
            self.record.samples.append(Sample(self.record.load_s, not self.was_disturbed, values))
            self.was_disturbed = self.in_episode
            if len(self.record.samples) % SAMPLES_PER_LINE == 0:
                self.record.journal.note(self.progress(values))

    def progress(self, values: dict[Measure, dict[str, float]]) -> str:
        def of_nodes(measure: Measure) -> str:
            return "/".join(f"{values[measure].get(x.name, 0):.0f}"
                            for x in self.installation.nodes)

        record, latency = self.record, values[LATENCY]
        return (f"{sum(record.health.clients.values()):,} connected, "
                f"{record.readings.acknowledged:,} readings, "
                f"{'+'.join(str(len(x.open)) for x in record.ledgers)} open, "
                f"p99 {latency.get(TO_CONSUMER, 0):.0f} ms (driver "
                f"{latency.get(DRIVER_LAG, 0):.0f}, after {time.process_time():.0f} s of CPU), "
                f"memory {of_nodes(MEMORY)} MB, files "
                f"{of_nodes(FILES)}, disk {of_nodes(DISK)} MB, log {of_nodes(LOG)} MB, "
                f"{record.journal.violations.total()} violations")

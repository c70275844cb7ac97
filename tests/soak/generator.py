"""The loads of `troupe-bench`, which follows its own messages to a shared group of its own.

It measures the latency, because the driver's event loop lags by more than the broker takes.
"""

import asyncio
from collections.abc import Iterable
from typing import Any

from tests.crash import overload_troubles
from tests.crash.scene import RECOVERY
from tests.soak.installation import Server
from tests.soak.journal import Journal

LATENCY_RATE = 100  # messages per second
LATENCY_KEYS = {"to the acknowledgement": "puback_latency_us", "to the consumer": "latency_us"}
FAILURE_KEYS = ("lost", "unacknowledged", "foreign", "refused", "disconnects", "sessions_absent")


async def run_uplink(journal: Journal, check: str, nodes: Iterable[Server], options: str,
                     begun: asyncio.Event) -> dict[str, Any]:
    """The nodes have to be healthy. A lost message or connection is a violation of `check`."""
    load = f"uplink {options} --drain {RECOVERY}"
    async with overload_troubles.generator_at([x.mqtt_port for x in nodes], load) as child:
        await overload_troubles.until_said(child, b"measuring", load)
        begun.set()
        result = await overload_troubles.result_of(child, load)
    if not result["ok"]:
        found = {x: result[x] for x in FAILURE_KEYS}
        journal.violation(check, f"at the healthy nodes, troupe-bench found {found}")
    return result


async def measure_latency(journal: Journal, nodes: Iterable[Server],
                          seconds: float) -> dict[str, float]:
    """@returns the p99 in milliseconds, by the kind of latency"""
    result = await run_uplink(
        journal, "paced load", nodes,
        f"--devices 20 --members 4 --rate {LATENCY_RATE} --warmup 0.5 --duration {seconds}",
        asyncio.Event())
    return {series: result[key]["p99"] / 1_000 for series, key in LATENCY_KEYS.items()
            if result[key]["count"]}

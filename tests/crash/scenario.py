"""The frame of the tests that take a cluster through one planned sequence of events.

Clients run meanwhile, and the checker judges their history. Each test has a short form, and
its full size with --full.
"""

import abc
import argparse
import asyncio
import os
import pathlib
import random
import shutil
import tempfile

from tests.crash.cluster_nodes import ProxiedCluster, Shape, in_memory
from tests.crash.history import History
from tests.crash.load import Faults, Workload, run, tell
from tests.crash.scene import NotInjected, Scene, repairing
from tests.crash.steady import acknowledged_by_publisher
from tests.support import processes
from tests.support.cluster import TOLERATE_SLOW_DISKS

# Seconds that a client waits for an answer.
PATIENCE = 20.0
# Every role is present, and the nodes still have time on two cores.
WORKLOAD = Workload(publishers=8, publish_interval=0.5, subscribers=10, browsers=1,
                    transient_subscribers=3, group_members=2, wills=4, readers=1,
                    steady_streams=3, steady_interval=0.04)


class Scenario(abc.ABC):
    shape: Shape
    settings: tuple[str, ...] = ()
    workload = WORKLOAD

    def __init__(self, history: History, full: bool) -> None:
        self.history = history
        self.full = full
        self.figures: list[str] = []

    def prepare(self, cluster: ProxiedCluster) -> None:
        """Is called before any node is started."""

    @abc.abstractmethod
    async def play(self, scene: Scene) -> None:
        """Is called when all members serve."""

    def judge(self) -> None:
        """Is called after the checker, if `play` has come to its end."""

    def expect(self, holds: object, otherwise: str) -> None:
        if not holds:
            self.history.violated("scenario", otherwise)

    async def until_messages_flow(self, scene: Scene, count: int = 10) -> None:
        """Waits until each steady publisher has so many more acknowledgements."""
        before = acknowledged_by_publisher(self.history)

        async def flow() -> bool:
            now = acknowledged_by_publisher(self.history)
            return all(now[name] >= number + count for name, number in before.items())

        await scene.until("all steady publishers get acknowledgements", flow, interval=0.05)

    async def perform(self, cluster: ProxiedCluster) -> None:
        finished = False

        async def ordeal(faults: Faults) -> None:
            nonlocal finished
            scene = Scene(cluster, faults)
            await scene.start_cluster()
            await self.until_messages_flow(scene)
            try:
                await self.play(scene)
            except NotInjected as reason:
                raise processes.Failed(f"a fault was not injected: {reason}") from None
            await self.until_messages_flow(scene)
            finished = True

        await run(self.history, cluster.all, ordeal, PATIENCE, judges=False,
                  workload=self.workload, repair=repairing(cluster))
        if finished:
            self.judge()


async def perform_in(directory: pathlib.Path, scenario: Scenario) -> None:
    cluster = ProxiedCluster(scenario.shape, directory,
                             (TOLERATE_SLOW_DISKS, *scenario.settings))
    try:
        scenario.prepare(cluster)
        await scenario.perform(cluster)
    finally:
        cluster.close()


def main(kind: type[Scenario], description: str) -> int:
    """@returns the exit code, which is 1 if a promise was broken."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--full", action="store_true", help="run the full size")
    parser.add_argument("--seed", type=int, default=int(
        os.environ.get("TROUPE_TEST_SEED") or random.SystemRandom().getrandbits(32)))
    parser.add_argument("--keep", action="store_true",
                        help="leave the data directories and the logs")
    args = parser.parse_args()
    print(f"TROUPE_TEST_SEED={args.seed}", flush=True)
    scenario = kind(History(args.seed), args.full)
    directory = pathlib.Path(tempfile.mkdtemp(prefix="troupe-scenario-", dir=in_memory()))
    try:
        asyncio.run(perform_in(directory, scenario))
    finally:
        if args.keep:
            print(f"data and logs are in {directory}")
        else:
            shutil.rmtree(directory, ignore_errors=True)
    print("\n".join(scenario.figures))
    return 0 if tell(scenario.history) else 1

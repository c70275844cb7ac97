#!/usr/bin/env python3
"""Devices use shadows and jobs while nodes fail, and a job begins before each fault.

No accepted change is lost, no version or execution exists twice, and presence ends up right.
The full size has placed shards, and also partitions, lost disks, lost zones and moves.
"""

import dataclasses
import sys

from tests.crash import device_load
from tests.crash.catalog import FAULT_KINDS, settings_for
from tests.crash.cluster_nodes import Shape
from tests.crash.history import History
from tests.crash.scenario import WORKLOAD, Scenario, main
from tests.crash.scene import NotInjected, Scene

SHORT = ["kill", "edge_killed", "all_away"]
FULL = [*("kill", *SHORT) * 4, "restart", "short_pause", "pause", "short_cut", "cut", "empty_disk",
        "edge_cut", "zone_lost", "move_killed"]


class Devices(Scenario):
    workload = dataclasses.replace(WORKLOAD, thing_topics=True)

    def __init__(self, history: History, full: bool) -> None:
        super().__init__(history, full)
        self.plan = list(FULL if full else SHORT)
        self.shape = Shape(5, edges=2) if full else Shape(3, edges=1)
        self.settings = (*device_load.SETTINGS, *settings_for(self.plan))

    async def play(self, scene: Scene) -> None:
        load = device_load.DeviceLoad(scene.world, scene.cluster.all, roaming=12,
                                      spares=10_000 if self.full else 1_000)
        await load.register()
        scene.random.shuffle(self.plan)
        async with load.running():
            for name in self.plan:
                await load.start_job()
                await scene.sleep(scene.random.uniform(0.5, device_load.JOB_SECONDS - 0.5))
                print(f"{self.history.now():8.3f} {name}", flush=True)
                try:
                    await FAULT_KINDS[name].inject(scene)
                except NotInjected as reason:
                    scene.note(f"{name} was not injected: {reason}")
            await scene.until_all_serve()
            await load.finish()
        await scene.verify(scene.cluster.storing[0])


if __name__ == "__main__":
    sys.exit(main(Devices, __doc__))

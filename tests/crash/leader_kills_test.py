#!/usr/bin/env python3
"""Transient subscribers at QoS 1 and 2 miss nothing while leaders are killed again and again.

They and their publishers are on edge nodes, and must stay connected throughout.
"""

import collections
import dataclasses
import sys

from tests.crash import steady
from tests.crash.cluster_nodes import Member, Shape
from tests.crash.history import FOREVER
from tests.crash.scenario import WORKLOAD, Scenario, main
from tests.crash.scene import Scene
from tests.support import placement


class LeaderKills(Scenario):
    shape = Shape(3, edges=2)
    workload = dataclasses.replace(WORKLOAD, steady_homes=("d", "e"), steady_interval=0.02)

    async def choose_leader(self, scene: Scene) -> tuple[Member, int]:
        """@returns the leader of a random shard, and the number of shards that it leads."""
        leaders: list[str] = []

        async def are_known() -> bool:
            leaders[:] = placement.leaders(await scene.status()).values()
            return bool(leaders)

        await scene.until("a shard has a leader", are_known)
        name = scene.random.choice(leaders)
        return scene.cluster.named(name), collections.Counter(leaders)[name]

    async def play(self, scene: Scene) -> None:
        kills, leaderships = 50 if self.full else 5, 0
        for _ in range(kills):
            member, led = await self.choose_leader(scene)
            await scene.kill(member, scene.random.choice((0, 0, 0.5)))
            await scene.until_ready()
            await self.until_messages_flow(scene)
            leaderships += led
        unlogged = sum([await scene.metric(x, steady.UNLOGGED) for x in scene.cluster.edges])
        total = sum(steady.acknowledged_by_publisher(self.history).values())
        self.expect(unlogged > total / 2, f"only {unlogged} of {total} messages avoided the log")
        self.figures.append(f"{kills} kills ended {leaderships} leaderships; the edge nodes "
                            f"published {unlogged} messages without the log")

    def judge(self) -> None:
        owed = steady.check_uninterrupted(self.history)
        pause = max(steady.waits(self.history, 0, FOREVER))
        self.figures.append(f"steady subscribers were owed {owed[1]} messages at QoS 1 and "
                            f"{owed[2]} at QoS 2; the longest pause was {pause:.2f} s")


if __name__ == "__main__":
    sys.exit(main(LeaderKills, __doc__))

#!/usr/bin/env python3
"""The steps of rolling_upgrade_test.py on a cluster with one shard, which is the default."""

import sys

from tests.crash.cluster_nodes import Member
from tests.crash.rolling_upgrade_test import RollingUpgrade
from tests.crash.scenario import main
from tests.crash.scene import Scene
from tests.support import placement


class UpgradeOneShard(RollingUpgrade):
    founding_shards = shards = 1

    async def until_it_leads(self, scene: Scene, member: Member) -> None:
        others = [x for x in scene.cluster.members if x is not member]

        async def leads() -> bool:
            return member.name in placement.leaders(await scene.status()).values()

        async with self.step(scene, f"{member.name} leads the other program"):
            for other in others:
                await scene.ctl(other, "cluster", "transfer", other.name)
            await scene.until(f"{member.name} leads the shard", leads)
            await self.until_messages_flow(scene)
            for other in others:
                await scene.ctl(other, "cluster", "transfer", other.name, "--back")


if __name__ == "__main__":
    sys.exit(main(UpgradeOneShard, __doc__))

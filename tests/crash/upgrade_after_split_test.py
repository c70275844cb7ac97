#!/usr/bin/env python3
"""The old program splits its one shard under load. The steps of rolling_upgrade_test.py follow."""

import sys

from tests.crash.rolling_upgrade_test import RollingUpgrade
from tests.crash.scenario import main
from tests.crash.scene import Scene


class UpgradeAfterSplit(RollingUpgrade):
    founding_shards = 1

    async def play(self, scene: Scene) -> None:
        self.expect(await scene.shard_count() == 1, "the old cluster does not have one shard")
        self.history.sharded_since = self.history.now()
        await scene.ctl(scene.cluster.members[0], "cluster", "split", self.shards, "--yes")
        await scene.until_all_serve()
        await self.until_messages_flow(scene)
        await super().play(scene)


if __name__ == "__main__":
    sys.exit(main(UpgradeAfterSplit, __doc__))

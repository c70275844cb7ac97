#!/usr/bin/env python3
"""A cluster under load is upgraded, rolled back, upgraded again and finalized.

Nothing is lost, and the clients of the other nodes stay connected and wait for at most three
seconds. Both programs lead, follow, and send each other snapshots. TROUPE_PREVIOUS_PROGRAM names
the old program, which runs at its newest cluster version. Without it, the current program is held
one version back. The short form rolls back one node, and the full size all. After the
finalization, devices use shadows and jobs, while other clients keep their topics below
`$aws/things/`.
"""

import contextlib
import dataclasses
import sys
from collections.abc import AsyncIterator

from tests.crash import device_load, steady
from tests.crash.cluster_nodes import Member, ProxiedCluster, Shape
from tests.crash.scenario import WORKLOAD, Scenario, main
from tests.crash.scene import Scene
from tests.support import placement
from tests.support.versions import AS_OLD, PREVIOUS_PROGRAM

PAUSE_MAX = 3.0  # seconds
OLD_SHARDS = 16  # so that both programs lead


class RollingUpgrade(Scenario):
    shape = Shape(3)
    founding_shards = shards = OLD_SHARDS  # at the first start, and during the upgrade
    settings = ("cluster.drain_wait=0s", *device_load.SETTINGS)
    workload = dataclasses.replace(WORKLOAD, thing_topics=True)

    def prepare(self, cluster: ProxiedCluster) -> None:
        self.steps: list[tuple[str, float, float, str]] = []  # name, beginning, end, node
        for member in cluster.members:
            self.install(member, old=True)

    def install(self, member: Member, old: bool) -> None:
        member.program = PREVIOUS_PROGRAM if old else None
        held = () if PREVIOUS_PROGRAM else (AS_OLD,)
        member.own_settings = (*held, f"shards.count={self.founding_shards}") if old else ()

    @contextlib.asynccontextmanager
    async def step(self, scene: Scene, name: str, node: str = "") -> AsyncIterator[None]:
        began = self.history.now()
        print(f"{began:8.3f} {name}", flush=True)
        yield
        await self.until_messages_flow(scene)
        self.steps.append((name, began, self.history.now(), node))

    async def replace(self, scene: Scene, member: Member, old: bool, erase: bool = False) -> None:
        """@param erase  it then needs a snapshot of each shard from the other nodes"""
        name = (f"{'roll back' if old else 'upgrade'} {member.name}"
                + (" with an empty disk" if erase else ""))
        async with self.step(scene, name, member.name), scene.trouble("upgrade", member):
            await scene.ctl(member, "cluster", "drain", "--wait")
            self.install(member, old)
            await scene.restart(member, erase)

    async def until_it_leads(self, scene: Scene, member: Member) -> None:
        """The other program then follows it and reads its feed, and the other way round."""
        async def shares_the_lead() -> bool:
            leaders = set(placement.leaders(await scene.status()).values())
            return member.name in leaders and len(leaders) > 1

        async with self.step(scene, f"{member.name} leads beside the other program"):
            await scene.until(f"{member.name} leads a shard", shares_the_lead)

    async def play(self, scene: Scene) -> None:
        a, b, c = members = scene.cluster.members
        for member in members:
            await self.replace(scene, member, old=False, erase=member is a)
            if member is a:
                await self.until_it_leads(scene, a)
        returning = members if self.full else [a]
        for member in returning:
            await self.replace(scene, member, old=True, erase=member is a)
            if member is a:
                await self.until_it_leads(scene, a)
        for member in returning:
            await self.replace(scene, member, old=False)
        async with self.step(scene, "finalize"):
            await scene.ctl(b, "cluster", "finalize")
        self.expect(await scene.shard_count() == self.shards, "the number of shards has changed")
        await self.use_devices(scene)
        await scene.verify(c)

    async def use_devices(self, scene: Scene) -> None:
        load = device_load.DeviceLoad(scene.world, scene.cluster.all, roaming=6, spares=100)
        async with self.step(scene, "use devices"):
            await load.register()
            async with load.running():
                await load.start_job()
                await scene.sleep(device_load.JOB_SECONDS)
                await load.finish()

    def judge(self) -> None:
        for name, began, ended, node in self.steps:
            pause = max(steady.waits(self.history, began, ended, without=node))
            self.figures.append(f"{name}: {ended - began:.1f} s; clients of "
                                f"{'other' if node else 'all'} nodes waited up to {pause:.2f} s")
            self.expect(pause <= PAUSE_MAX, f"{name}: a client waited for {pause:.2f} s")
            gone = steady.disconnected(self.history, began, ended, without=node)
            self.expect(not gone, f"{name}: {gone} were disconnected")


if __name__ == "__main__":
    sys.exit(main(RollingUpgrade, __doc__))

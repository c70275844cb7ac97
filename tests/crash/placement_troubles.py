"""Faults of edge nodes, zones and moves. See troubles.py for the conventions."""

import asyncio
from collections.abc import Awaitable

from tests.crash.cluster_nodes import ZONES, Member
from tests.crash.load import end_all
from tests.crash.scene import Scene, require
from tests.crash.troubles import any_length, stop_for, swallow
from tests.support import placement


async def edge_killed(scene: Scene) -> None:
    """An edge node dies, and half of the time returns without its directory."""
    member = scene.random.choice(scene.cluster.edges)
    erases = scene.random.random() < 0.5
    await scene.kill(member, scene.briefly(0, 3), lambda: scene.erase(member) if erases else None)
    await scene.until_ready()


async def edge_paused(scene: Scene) -> None:
    await stop_for(scene, scene.random.choice(scene.cluster.edges), any_length(scene))


async def edge_cut(scene: Scene) -> None:
    member = scene.random.choice(scene.cluster.edges)
    await swallow(scene, "cut", member, scene.ways_of(member), any_length(scene))


def zone_of(scene: Scene, zone: str) -> list[Member]:
    return [x for x in scene.cluster.storing if x.zone == zone]


async def expect_service_without(scene: Scene, lost: list[Member]) -> None:
    async def all_store() -> bool:
        return all(await asyncio.gather(*(scene.serves(x, stores=True)
                                          for x in scene.cluster.members if x not in lost)))
    await scene.expect(f"all nodes outside the zone {lost[0].zone} acknowledge messages", all_store)


async def zone_lost(scene: Scene) -> None:
    """All storing nodes of one zone die at once. Every shard keeps a majority."""
    await scene.until_placed()
    lost = zone_of(scene, scene.random.choice(ZONES))
    scene.burst()
    scene.kill_now(*lost)
    await expect_service_without(scene, lost)
    await scene.sleep(any_length(scene))
    await scene.start_cluster()


async def kill_during(scene: Scene, change: Awaitable[object], spared: list[Member]) -> int:
    """Kills up to two nodes that take part in a move, one at a time, while the change goes on.

    @returns the number of kills.
    """
    task, kills = asyncio.ensure_future(change), 0
    try:
        while not task.done() and kills < 2:
            status = await scene.status()
            involved = [scene.cluster.named(name) for move in placement.moves(status)
                        for name in (move["to"], *move["from"],
                                     placement.leaders(status).get(move["shard"])) if name]
            if victims := [x for x in involved if x.serves and x not in spared]:
                await scene.kill(scene.random.choice(victims), scene.briefly(0, 3))
                await scene.until_ready()
                kills += 1
            await scene.sleep(scene.random.uniform(0.05, 0.5))
        await task
    finally:
        await end_all([task])
    return kills


async def move_killed(scene: Scene) -> None:
    """A node is removed and joins again. Targets, sources and leaders of the moves are killed."""
    await scene.until_placed()
    # Its zone keeps a node, so the shards stay in three zones.
    member = scene.random.choice([x for x in scene.cluster.storing
                                  if len(zone_of(scene, x.zone)) > 1])
    operator = next(x for x in scene.cluster.storing if x is not member)
    async with scene.trouble("remove", member):
        kills = await kill_during(scene, scene.remove(member, operator), [member, operator])
        await scene.join(member, operator)
        await scene.until_ready()
    kills += await kill_during(scene, scene.until_placed(), [])
    require(kills, "no move was seen")

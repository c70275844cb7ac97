"""Several faults at the same time. See troubles.py for the conventions."""

import asyncio
import signal
from collections.abc import Awaitable, Callable

from tests.crash.cluster_nodes import Member
from tests.crash.load import end_all
from tests.crash.scene import Scene
from tests.crash.troubles import any_length, starve

# A part lasts for the given seconds. It does not wait for the cluster, which another part may
# keep from serving, and it does not use `Scene.sleep`, which fails when another node exits.
FaultPart = Callable[[Scene, Member, float], Awaitable[None]]


async def pause(scene: Scene, member: Member, seconds: float) -> None:
    member.stop()
    await asyncio.sleep(seconds)
    member.go_on()


async def kill(scene: Scene, member: Member, seconds: float) -> None:
    scene.kill_now(member)
    await asyncio.sleep(seconds)
    member.start()


async def shut_down(scene: Scene, member: Member, seconds: float) -> None:
    scene.history.fault("shutdown", member.addresses)
    member.send(signal.SIGTERM)
    await scene.until_exit(member)
    await asyncio.sleep(seconds)
    member.start()


async def cut(scene: Scene, member: Member, seconds: float) -> None:
    for way in scene.ways_of(member):
        way.call("swallow")
    await asyncio.sleep(seconds)
    scene.heal()


async def delay(scene: Scene, member: Member, seconds: float) -> None:
    for way in scene.ways_of(member):
        way.call("set_delay", scene.random.uniform(0.02, 0.3))
    await asyncio.sleep(seconds)
    scene.heal()


async def together(scene: Scene, parts: list[tuple[FaultPart, Member, float]]) -> None:
    """The parts begin in a random order, and all of them before the first one ends."""
    shortest = min(seconds for _, _, seconds in parts)

    async def play(part: FaultPart, member: Member, seconds: float) -> None:
        await asyncio.sleep(scene.random.uniform(0, shortest / 2))
        scene.note(f"{part.__name__} {member.name} for {seconds:.1f} s")
        await part(scene, member, seconds)

    tasks = [asyncio.ensure_future(play(*x)) for x in parts]
    try:
        await asyncio.gather(*tasks)
    finally:
        await end_all(tasks)
    scene.heal()
    await scene.until_ready()
    for _, member, _ in parts:
        scene.history.healed(member.addresses, "shutdown")


async def overlap(scene: Scene) -> None:
    """One or two processes fail while the links of any node are cut or slow."""
    pick, members = scene.random, scene.cluster.members
    parts: list[tuple[FaultPart, Member, float]] = [
        (pick.choice((pause, starve, kill, shut_down)), member, any_length(scene))
        for member in pick.sample(members, pick.randint(1, 2))]
    parts.append((pick.choice((cut, delay)), pick.choice(members), any_length(scene)))
    affected = [x for x in members if any(x is member for _, member, _ in parts)]
    shape = scene.cluster.shape
    replicas = 3 if shape.is_placed else shape.storing
    keeps_majority = 2 * sum(not x.is_edge for x in affected) < replicas
    async with scene.trouble("overlap", *(affected if keeps_majority else members)):
        await together(scene, parts)


async def pause_at_restart(scene: Scene) -> None:
    """A node is paused while another one hands its shards over. It keeps its clients."""
    leaving = scene.next()
    paused = scene.random.choice(scene.cluster.others(leaving))
    affected = [paused, leaving] if paused.is_edge else scene.cluster.members
    seconds = scene.random.uniform(0.2, 0.4) * scene.timing.node_timeout
    async with scene.trouble("pause at restart", *affected, mild=True):
        await together(scene, [(pause, paused, seconds), (shut_down, leaving, seconds)])

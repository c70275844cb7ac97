"""Damage in rows that nobody reads, which the background pass finds. See troubles.py for the
conventions."""

import asyncio

from tests.crash.cluster_nodes import Member
from tests.crash.scene import Scene, require
from tests.support import damage
from tests.support.client import Client

DISKS = 3


def store_pictures(member: Member, pictures: list[bytes]) -> None:
    with Client(member.mqtt_port).connect("camera") as camera:
        for number, picture in enumerate(pictures):
            reason = camera.publish_acked(f"latent/{number}", picture, True)
            require(reason is not None and reason < 0x80, "a picture was not stored")


def flip_pictures(scene: Scene, members: list[Member], pictures: list[bytes]) -> None:
    """Each disk loses another picture. A second call undoes that."""
    scene.note("a byte changes in a picture of " + " ".join(x.name for x in members))
    for member, picture in zip(members, pictures):
        damage.flip_stored(member.data, picture)


async def until_repaired(scene: Scene, members: list[Member], restarts: list[int]) -> None:
    async def have_restarted() -> bool:
        lacking = [x.name for x in members if any(x.data.glob("set-aside-*/missing"))]
        # The second look excludes that one repair has ended and the next has begun meanwhile.
        if sum(any(x.data.glob("set-aside-*/missing")) for x in members if x.name in lacking) > 1:
            scene.history.violated("reaction", f"{lacking} are without their states at once")
        return all(x.own_restarts() > count for x, count in zip(members, restarts))

    await scene.until("the nodes have repaired themselves", have_restarted, 120 * len(members))


async def damage_disks(scene: Scene, count: int) -> None:
    members = scene.several(count)
    pictures = [damage.picture(scene.random.getrandbits(32)) for _ in members]
    await asyncio.to_thread(store_pictures, members[0], pictures)
    await scene.verify(members[0])  # Every replica has them now,
    for member in members:
        async with scene.trouble("restart", member):
            await scene.restart(member)  # and a start moves them into files.
    restarts = [x.own_restarts() for x in members]
    async with scene.trouble("damage", *members):
        flip_pictures(scene, members, pictures)
        if count == len(scene.cluster.storing):
            await expect_all_to_go_on(scene, members)
            flip_pictures(scene, members[:1], pictures)  # One disk reads correctly again.
        await until_repaired(scene, members, restarts)
    await scene.verify(members[0])


async def expect_all_to_go_on(scene: Scene, members: list[Member]) -> None:
    for member in members:
        async def waits_and_serves() -> bool:
            return "whole copy" in str(await scene.ask(member, "alarms")) \
                and await scene.serves(member, stores=True)

        await scene.until(f"{member.name} serves without a whole copy", waits_and_serves, 120)


async def latent_damage(scene: Scene) -> None:
    """One, two and three running nodes have a damaged picture each."""
    for count in range(1, DISKS + 1):
        await damage_disks(scene, count)

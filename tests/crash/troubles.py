"""What befalls a cluster, each trouble a function that can be run alone.

A trouble takes a `Scene`, brings something about while clients go on, and ends
when all nodes serve again. Names of functions are those of `--trouble`.
"""

import asyncio
import contextlib
import pathlib
import random
import shutil
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable

from tests.crash.cluster_nodes import CLOCKS, Member, ProxiedCluster
from tests.crash.load import Faults
from tests.support import processes
from tests.support.mesh_process import BACK, THERE, Part
from tests.support.session_client import Client, Observer, Refused

HOUR = 3_600
# Seconds within which every node serves after a trouble. One that was given up
# begins again and gets what it missed.
RECOVERY = 60.0
TORN = 12.0  # likewise, where a third node reaches both


class Scene:
    """A cluster, its clients, and whose turn it is."""

    def __init__(self, cluster: ProxiedCluster, faults: Faults) -> None:
        self.cluster = cluster
        self.faults = faults
        self.world = faults.world
        self.history = faults.history
        self.random: random.Random = faults.random
        self.turns: list[Member] = []

    def next(self) -> Member:
        """Each node has its turn."""
        members = self.cluster.members
        if not self.turns:
            self.turns = self.random.sample(members, len(members))
        return self.turns.pop()

    async def sleep(self, seconds: float) -> None:
        """Raises Failed when a node ends by itself."""
        await processes.sleep(self.cluster.members, seconds)

    async def until_ready(self) -> None:
        await processes.until_ready(self.cluster.members, self.faults)

    @contextlib.asynccontextmanager
    async def trouble(self, what: str,
                      *members: Member) -> AsyncIterator[None]:
        """Clients of these nodes may be left without an answer until all nodes
        serve again; the others have to go on."""
        names = tuple(x.name for x in members)
        self.world.silent(names)
        self.history.fault(what, names)
        yield
        await self.until_all_serve()
        self.history.healed(names)
        self.world.silent(names, False)

    async def until_all_serve(self) -> None:
        """Each node takes a client, which needs a majority."""
        began = self.history.now()
        for x in self.cluster.members:
            while not await self.serves(x):
                x.check()
                if self.history.now() > began + RECOVERY:
                    raise processes.Failed(
                        f"{x.name} does not serve {RECOVERY:.0f} s after a "
                        "fault\n" + x.last_words())
                await asyncio.sleep(0.05)

    async def serves(self, member: Member, who: str = "probe") -> bool:
        client = Client(f"{who}-{member.name}", Observer())
        try:
            await client.connect("127.0.0.1", member.mqtt_port, True, None, 5)
        except (OSError, asyncio.TimeoutError, Refused):
            return False
        client.hurry_away()
        return True

    async def kill(self, member: Member, away: float,
                   meanwhile: Callable[[], None] = lambda: None) -> None:
        """`kill -9`, and a new start on what is on its disk then."""
        fault = processes.Fault(member.name, processes.KILL, 0, away)
        await self.faults.before(fault)
        self.faults.begins(member, fault)
        member.kill()
        meanwhile()
        await self.sleep(away)
        member.start()
        self.faults.ended(member, fault)

    async def until_it_serves_or_refuses(self, member: Member) -> None:
        """A node that finds its disk in disorder may say so and end. Then it is
        given an empty one, as its owner would do."""
        try:
            await self.until_ready()
            await self.sleep(1)
        except processes.Failed:
            if member.child is None or member.child.poll() is None:
                raise
            self.history.counts["disks refused"] += 1
            member.end()
            shutil.rmtree(member.data)
            member.start()
            await self.until_ready()


Trouble = Callable[[Scene], Awaitable[None]]


# ---- processes --------------------------------------------------------------

async def kill(scene: Scene) -> None:
    """A moment without a node, again and again the most frequent trouble."""
    await scene.kill(scene.next(), scene.random.uniform(0, 3))
    await scene.until_ready()


async def pause(scene: Scene) -> None:
    """A process that hangs for longer than the others wait for it."""
    member = scene.next()
    async with scene.trouble("stop", member):
        member.stop()
        await scene.sleep(10)
        member.go_on()


async def minute_away(scene: Scene) -> None:
    """A node that has missed a minute of load."""
    await scene.kill(scene.next(), 60)
    await scene.until_ready()


async def two_away(scene: Scene) -> None:
    """Two nodes die at once, of five: three are a majority."""
    first, second = scene.next(), scene.next()
    await asyncio.gather(*(scene.kill(x, scene.random.uniform(1, 8))
                           for x in (first, second)))
    await scene.until_ready()


# ---- links ------------------------------------------------------------------

async def cut(scene: Scene) -> None:
    """A node that nobody reaches, and that reaches nobody."""
    member = scene.next()
    await break_ways(scene, "cut", member, ways_of(scene, member))


async def deaf(scene: Scene) -> None:
    """The others hear it, and it does not hear them."""
    member, mesh = scene.next(), scene.cluster.mesh
    await break_ways(scene, "deaf", member, [
        way for x in scene.cluster.others(member)
        for way in mesh.ways(x.name, member.name)])


async def mute(scene: Scene) -> None:
    """It hears the others, and they do not hear it."""
    member, mesh = scene.next(), scene.cluster.mesh
    await break_ways(scene, "mute", member, [
        way for x in scene.cluster.others(member)
        for way in mesh.ways(member.name, x.name)])


async def torn_pair(scene: Scene) -> None:
    """Two nodes that do not reach each other; a third one reaches both, and is
    to lead: after a moment all serve all clients."""
    one = other = scene.next()
    while other is one:  # the last of a round may be the first of the next
        other = scene.next()
    mesh = scene.cluster.mesh
    async with scene.trouble("torn", one, other):
        for way in (*mesh.ways(one.name, other.name),
                    *mesh.ways(other.name, one.name)):
            way.call("swallow")
        await scene.sleep(TORN)
        for member in (one, other):
            for i in range(20):  # of many shards
                if not await scene.serves(member, f"torn{i}"):
                    raise processes.Failed(
                        f"{member.name} does not serve {TORN:.0f} s after it "
                        "has lost one of two others\n" + member.last_words())
        heal(scene)


def ways_of(scene: Scene, member: Member) -> list[Part]:
    """All to and from that node."""
    mesh = scene.cluster.mesh
    return [way for x in scene.cluster.others(member)
            for way in (*mesh.ways(member.name, x.name),
                        *mesh.ways(x.name, member.name))]


async def break_ways(scene: Scene, what: str, member: Member,
                     ways: Iterable[Part], *more: Member) -> None:
    """For longer than a node is waited for, or for a moment."""
    async with scene.trouble(what, member, *more):
        for way in ways:
            way.call("swallow")
        await scene.sleep(scene.random.choice((2, 5, 15)))
        heal(scene)


async def half_open(scene: Scene) -> None:
    """A node dies, and nobody tells the others that its connections are gone:
    they have to find out."""
    member = scene.next()
    for x in scene.cluster.mesh.proxies_of(member.name):
        x.put("half_open", True)
    await scene.kill(member, scene.random.uniform(0, 5))
    await scene.until_ready()
    heal(scene)


async def slow(scene: Scene) -> None:
    """All links of a node take their time, and take little at once."""
    member = scene.next()
    async with scene.trouble("slow", member):
        for way in ways_of(scene, member):
            way.call("set_delay", scene.random.uniform(0.02, 0.1))
            way.call("set_rate", 2e6)
        await scene.sleep(10)
        heal(scene)


async def stalls(scene: Scene) -> None:
    """What lost packets look like: now this way stands still, now that one."""
    async with scene.trouble("stalls", *scene.cluster.members):
        mesh = scene.cluster.mesh
        ways = [Part(mesh, *x.path, side) for x in mesh.proxies()
                for side in (THERE, BACK)]
        until = scene.history.now() + 10
        while scene.history.now() < until:
            way = scene.random.choice(ways)
            way.call("stall")
            await scene.sleep(scene.random.uniform(0.2, 0.4))
            way.call("go_on")
        heal(scene)


async def resets(scene: Scene) -> None:
    """Connections between nodes break, and come back at once."""
    async with scene.trouble("resets", *scene.cluster.members):
        links = scene.cluster.mesh.proxies()
        for _ in range(20):
            scene.random.choice(links).call("reset")
            await scene.sleep(scene.random.uniform(0.05, 0.5))


def heal(scene: Scene) -> None:
    for x in scene.cluster.mesh.proxies():
        x.call("heal")


# ---- disks ------------------------------------------------------------------

async def empty_disk(scene: Scene) -> None:
    """A node whose disk was replaced."""
    member = scene.next()
    await scene.kill(member, 2, lambda: shutil.rmtree(member.data))
    await scene.until_ready()


async def old_disk(scene: Scene) -> None:
    """Somebody restores a copy of a node's data, which is not as new as what
    the node has confirmed to the others."""
    member = scene.next()
    copy = member.directory / "copy"
    await scene.kill(member, 1, lambda: ignored(
        shutil.copytree(member.data, copy,
                        ignore=shutil.ignore_patterns("*.sock"))))
    await scene.until_ready()
    await scene.sleep(8)

    def restore() -> None:
        shutil.rmtree(member.data)
        copy.rename(member.data)
    await scene.kill(member, 1, restore)
    await scene.until_it_serves_or_refuses(member)


async def damaged_disk(scene: Scene) -> None:
    """A byte of one file is another one."""
    member = scene.next()
    await scene.kill(member, 1, lambda: change_a_byte(scene, member.data))
    await scene.until_it_serves_or_refuses(member)
    # A part that is read later ends the node then: its owner does not wait.
    await scene.kill(member, 1, lambda: shutil.rmtree(member.data))
    await scene.until_ready()


def change_a_byte(scene: Scene, directory: pathlib.Path) -> None:
    """In a file that has data, wherever that is."""
    files = sorted(x for kind in ("*.sst", "*.log", "*.blob")
                   for x in directory.rglob(kind) if x.stat().st_size)
    file = scene.random.choice(files)
    at = scene.random.randrange(file.stat().st_size)
    with open(file, "r+b") as opened:
        opened.seek(at)
        old = opened.read(1)
        opened.seek(at)
        opened.write(bytes([old[0] ^ 0xFF]))
    print(f"byte {at} of {file.relative_to(directory)} is changed", flush=True)


def ignored(_: object) -> None:
    """For what gives an answer that nobody wants."""


# ---- clocks -----------------------------------------------------------------

async def clocks(scene: Scene) -> None:
    """Nodes whose clocks are an hour apart, and each of them leads for a
    while."""
    if not CLOCKS:
        raise processes.Failed("TROUPE_TEST_FAULTS_LIBRARY names no library")
    for i, member in enumerate(scene.cluster.members):
        member.set_clock((i - 1) * HOUR)
        # A process reads the wall clock when it starts.
        await scene.kill(member, 0)
        await scene.until_ready()
        await scene.sleep(scene.random.uniform(1, 3))


TROUBLES: dict[str, Trouble] = {x.__name__: x for x in (
    kill, pause, minute_away, cut, deaf, mute, torn_pair, half_open, slow,
    stalls, resets, empty_disk, old_disk, damaged_disk, clocks)}
OF_FIVE: dict[str, Trouble] = {"two_away": two_away}

"""Faults of processes, links and clocks.

Each function injects one fault while clients go on, and returns when all nodes serve again.
It raises `NotInjected` if it has no evidence that the fault took effect.
"""

import asyncio

from tests.crash.cluster_nodes import Member
from tests.crash.history import FROZEN_CLOCK, THIN_LINE
from tests.crash.load import end_all
from tests.crash.scene import REACTION, Probe, Scene, require
from tests.support import processes
from tests.support.frozen_clock import frozen
from tests.support.mesh_process import BACK, THERE, Part
from tests.support.viewer import THIN_LINE_BITS, overload_line

HOUR = 3_600


# ---- processes --------------------------------------------------------------

async def kill(scene: Scene) -> None:
    await scene.kill(scene.next(), scene.briefly(0, 3))
    await scene.until_ready()


async def kill_starting(scene: Scene) -> None:
    """A node is killed, and killed again before it is ready."""
    member = scene.next()
    await scene.kill(member, 0)
    await scene.sleep(scene.random.uniform(0.02, 0.2))
    was_ready = member.is_ready()
    scene.kill_now(member)
    member.start()
    await scene.until_ready()
    require(not was_ready, "the node was ready before the second kill")


async def restart(scene: Scene) -> None:
    """A node shuts down gracefully and starts again."""
    member = scene.next_of_any_role()
    async with scene.trouble("restart", member):
        await scene.restart(member)


async def short_pause(scene: Scene) -> None:
    await stop_for(scene, scene.next(), scene.within_timeout())


async def pause(scene: Scene) -> None:
    """A process hangs for longer than the others wait for it."""
    await stop_for(scene, scene.next(), scene.beyond_timeout())


async def stop_for(scene: Scene, member: Member, seconds: float) -> None:
    async with scene.trouble("stop", member, mild=scene.is_mild(seconds)):
        member.stop()
        await scene.sleep(seconds)
        member.go_on()


async def starved(scene: Scene) -> None:
    """A node gets only a small share of the time, as on an overloaded host."""
    member = scene.next_of_any_role()
    async with scene.trouble("starved", member):
        await starve(scene, member, scene.beyond_timeout())


async def starve(scene: Scene, member: Member, seconds: float) -> None:
    await processes.starve(member, seconds, scene.random, scene.note)


async def minute_away(scene: Scene) -> None:
    """A node misses a minute of load."""
    await scene.kill(scene.next(), 60)
    await scene.until_ready()


async def two_away(scene: Scene) -> None:
    """Two of five nodes die at once. The other three are a majority."""
    await asyncio.gather(*(scene.kill(x, scene.briefly(1, 8)) for x in scene.several(2)))
    await scene.until_ready()


async def majority_away(scene: Scene) -> None:
    await kill_together(scene, scene.several(len(scene.cluster.storing) // 2 + 1))


async def all_away(scene: Scene) -> None:
    await kill_together(scene, scene.cluster.members)


async def kill_together(scene: Scene, members: list[Member]) -> None:
    async with scene.trouble("no quorum", *scene.cluster.members):
        scene.kill_now(*members)
        await scene.sleep(scene.briefly(0, 3))
        for member in members:
            member.start()
        await scene.until_ready()


# ---- links ------------------------------------------------------------------

def total(ways: list[Part], counter: str) -> int:
    return sum(way.get(counter) for way in ways)


async def swallow(scene: Scene, what: str, member: Member, ways: list[Part],
                  seconds: float) -> None:
    async with scene.trouble(what, member, mild=scene.is_mild(seconds)):
        before = total(ways, "swallowed")
        for way in ways:
            way.call("swallow")
        await scene.sleep(seconds)
        require(total(ways, "swallowed") > before, "no byte was dropped")


async def short_cut(scene: Scene) -> None:
    member = scene.next_of_any_role()
    await swallow(scene, "cut", member, scene.ways_of(member), scene.within_timeout())


async def cut(scene: Scene) -> None:
    """A node is partitioned from all others until they declare it dead."""
    member = scene.next()
    await swallow(scene, "cut", member, scene.ways_of(member), scene.beyond_timeout())


def any_length(scene: Scene) -> float:
    return scene.beyond_timeout() if scene.random.random() < 0.25 else scene.within_timeout()


async def deaf(scene: Scene) -> None:
    """A node sends, but receives nothing."""
    member, mesh = scene.next(), scene.cluster.mesh
    ways = [way for x in scene.cluster.others(member) for way in mesh.ways(x.name, member.name)]
    await swallow(scene, "deaf", member, ways, any_length(scene))


async def mute(scene: Scene) -> None:
    """A node receives, but nothing that it sends arrives."""
    member, mesh = scene.next(), scene.cluster.mesh
    ways = [way for x in scene.cluster.others(member) for way in mesh.ways(member.name, x.name)]
    await swallow(scene, "mute", member, ways, any_length(scene))


async def torn_pair(scene: Scene) -> None:
    """Two nodes cannot reach each other. A third one reaches both and has to lead, so that
    all nodes serve all clients."""
    one, other = scene.several(2)
    mesh = scene.cluster.mesh
    ways = [*mesh.ways(one.name, other.name), *mesh.ways(other.name, one.name)]

    async def both_serve() -> bool:
        return all([await scene.serves(x, stores=True) for x in (one, other)])

    async with scene.trouble("torn", one, other):
        before = total(ways, "swallowed")
        for way in ways:
            way.call("swallow")
        await scene.sleep(scene.briefly(8, 12))
        await scene.expect(f"{one.name} and {other.name} serve without their link", both_serve)
        require(total(ways, "swallowed") > before, "no byte was dropped")


async def half_open(scene: Scene) -> None:
    """A node dies, and its connections stay open at the other nodes."""
    member = scene.next_of_any_role()
    for x in scene.cluster.mesh.proxies_of(member.name):
        x.put("half_open", True)
    await scene.kill(member, scene.briefly(0, 5))
    await scene.until_ready()
    scene.heal()


async def slow(scene: Scene) -> None:
    """All links of a node have a high latency and a low bandwidth."""
    member = scene.next()
    ways = scene.ways_of(member)
    async with scene.trouble("slow", member, mild=True):
        for way in ways:
            way.call("set_delay", scene.random.uniform(0.02, 0.1))
            way.call("set_rate", 2e6)
        before = total(ways, "passed")
        await scene.sleep(scene.briefly(5, 10))
        require(total(ways, "passed") > before, "no byte was delayed")


async def thin_line(scene: Scene) -> None:
    """A viewer on an edge node asks for three times what the line to that node carries."""
    edge = scene.random.choice(scene.cluster.edges)
    ways = scene.ways_of(edge)
    async with scene.trouble(THIN_LINE, edge):
        scene.cluster.mesh.set_line(edge.name, THIN_LINE_BITS / 8)
        before = total(ways, "passed")
        pictures = asyncio.ensure_future(overload_line(scene.next().mqtt_port, edge.mqtt_port))
        try:
            await scene.sleep(scene.beyond_timeout())
        finally:
            await end_all([pictures])
        require(total(ways, "passed") - before > THIN_LINE_BITS / 8, "the line was not busy")


async def stalls(scene: Scene) -> None:
    """Links stall in turn, which is how TCP shows packet loss."""
    mesh = scene.cluster.mesh
    ways = [Part(mesh, *x.path, side) for x in mesh.proxies() for side in (THERE, BACK)]
    async with scene.trouble("stalls", *scene.cluster.members, mild=True):
        held, until = 0, scene.history.now() + scene.briefly(5, 10)
        while scene.history.now() < until:
            chosen = scene.random.sample(ways, len(ways) // 3)
            for way in chosen:
                way.call("stall")
            await scene.sleep(scene.random.uniform(0.2, 0.4))
            held += total(chosen, "held")
            for way in chosen:
                way.call("go_on")
        require(held, "no byte was held back")


async def resets(scene: Scene) -> None:
    """Single connections between nodes break, and can be opened again at once."""
    async with scene.trouble("resets", *scene.cluster.members, mild=True):
        # Nobody dials an edge node.
        links = [x for member in scene.cluster.storing
                 for x in scene.cluster.mesh.proxies_to(member.name)]
        count = 0
        for _ in range(20):
            count += scene.random.choice(links).call("reset")
            await scene.sleep(scene.briefly(0.05, 0.5))
        require(count, "no connection was reset")


async def link_reset(scene: Scene) -> None:
    """A firewall resets all links of a node for half a second. The node keeps its clients."""
    member, probe = scene.next_of_any_role(), Probe("probe-kept")
    proxies = scene.cluster.mesh.proxies_of(member.name)
    served = await probe.connect(member, REACTION) and await probe.stores(REACTION)
    async with scene.trouble("link reset", member, mild=True):
        for proxy in proxies:
            proxy.call("refuse")
        count = sum(proxy.call("reset") for proxy in proxies)
        await scene.sleep(0.5)
        scene.heal()
        if served and not await probe.stores(REACTION):
            scene.history.violated("reaction", f"{member.name} stopped serving a client after "
                                               "its links were reset for 0.5 s")
        probe.client.hurry_away()
        require(count, "no connection was reset")


async def corrupt(scene: Scene) -> None:
    """Bytes change on the links of a node."""
    member = scene.next()
    ways = scene.ways_of(member)
    async with scene.trouble("corrupt", member, mild=True):
        for way in ways:
            way.call("change_byte")
        await scene.sleep(0.3)
        require(total(ways, "flips") < len(ways), "no byte was changed")


# ---- clocks -----------------------------------------------------------------

async def restart_with_clock(scene: Scene, member: Member, ahead_s: int) -> None:
    """A process reads the wall clock when it starts."""
    member.set_clock(ahead_s)
    await scene.kill(member, 0)
    await scene.until_ready()
    scene.disk_of(member)  # The same library moves the clock.
    await scene.sleep(scene.briefly(1, 3))


async def clock_jump(scene: Scene) -> None:
    """A node starts with a clock that is an hour off, and then the clock jumps back."""
    member = scene.next()
    await restart_with_clock(scene, member, scene.random.choice((-HOUR, HOUR)))
    member.set_clock(0)


async def frozen_clock(scene: Scene) -> None:
    """A virtual machine is paused, and its monotonic clock misses that time."""
    member = scene.next_of_any_role()
    faults = scene.disk_of(member)
    assert member.child is not None
    async with scene.trouble(FROZEN_CLOCK, member, mild=True):
        with frozen(member.child.pid, faults):
            await scene.sleep(scene.within_timeout())


async def clocks(scene: Scene) -> None:
    """The clocks of the nodes are an hour apart from now on."""
    for i, member in enumerate(scene.cluster.members):
        await restart_with_clock(scene, member, (i - 1) * HOUR)

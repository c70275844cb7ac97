"""A restore and `cluster recover`, which return a cluster to an earlier state.

Both may lose acknowledged messages, so they have their own clients and history, and run before
the other clients start. The history is rolled back to what the operation promises to keep, and
is then judged by the usual checker:

- A restored backup has every message and subscription that was acknowledged before it began.
- A recovered node has every message that it had delivered, and all earlier ones of the topic.
"""

import asyncio
import shutil
from collections.abc import Coroutine
from typing import Any

from tests.crash.checker import Checker, missing, missing_of_groups
from tests.crash.cluster_nodes import Member
from tests.crash.history import FOREVER
from tests.crash.load import STUCK, end_all
from tests.crash.roles import Filter, Publisher, Reader, Role
from tests.crash.scene import Scene, require
from tests.support import processes


class Witnesses:
    """Clients that store messages and subscriptions, and look for them after the rollback."""

    def __init__(self, scene: Scene, prefix: str, home: Member) -> None:
        """@param home  the node that is the whole cluster after the rollback"""
        self.scene = scene
        self.prefix = prefix
        self.home = home
        self.tasks: list[asyncio.Future[None]] = []
        self.topics = [(f"{prefix}/before/{i}", 1 + i % 2, False) for i in range(16)]
        self.retained = [(f"{prefix}/state/{i}", 1, True) for i in range(4)]
        # These stay offline, so their messages are stored.
        self.collectors = [
            self.role("wildcard", [(f"{prefix}/before/+", 2, ""), (f"{prefix}/after/+", 2, "")]),
            self.role("exact", [(topic, qos, "") for topic, qos, _ in self.topics]),
            self.role("group", [(f"{prefix}/before/#", 2, "crew")])]
        # These keep the outboxes between the shards busy with new subscriptions.
        self.subscribers = [self.role(f"subscriber{i}", []) for i in range(6)]
        self.listener = self.role("listener", [(f"{prefix}/#", 1, "")], durable=False)
        self.publishers: list[Publisher] = []

    def role(self, name: str, filters: list[Filter], durable: bool = True) -> Role:
        role = Role(self.scene.world, f"{self.prefix}-{name}", durable)
        role.filters = filters
        return role

    def place(self, role: Role, member: Member) -> None:
        role.address = next(x for x in self.scene.world.addresses if x.name == member.name)
        role.failed, role.wanders = False, 0

    async def connect(self, role: Role, member: Member) -> None:
        until = self.scene.history.now() + STUCK
        while True:
            self.place(role, member)
            if await role.come():
                return
            if self.scene.history.now() > until:
                raise processes.Failed(f"{member.name} does not serve {role.name}")
            await self.scene.sleep(0.1)

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        self.tasks.append(asyncio.ensure_future(work))

    async def subscribe_repeatedly(self, role: Role) -> None:
        while role.client.connected and len(role.filters) < 100:
            role.filters.append((f"{role.name}/{len(role.filters)}/+", 1, ""))
            await role.subscribe()
            await asyncio.sleep(0.01)

    async def until_acknowledged(self, count: int) -> None:
        history = self.scene.history
        wanted, until = history.counts["acknowledged"] + count, history.now() + STUCK
        while history.counts["acknowledged"] < wanted:
            if history.now() > until:
                raise processes.Failed(f"{count} messages are not acknowledged in {STUCK} s")
            await self.scene.sleep(0.02)

    async def start(self) -> float:
        """Starts the load. @returns a time by which `home` had the first subscriptions."""
        for role in (*self.collectors, *self.subscribers, self.listener):
            await self.connect(role, self.home)
        for role in self.collectors:
            await role.leave(politely=True)
        subscribed = self.scene.history.now()
        for i in range(4):
            self.publishers.append(Publisher(
                self.scene.world, f"{self.prefix}-publisher{i}", True,
                [*self.topics[i::4], self.retained[i]], window=30, interval=0.03))
            self.spawn(self.publishers[-1].run())
        await self.until_acknowledged(150)
        for role in self.subscribers:
            self.spawn(self.subscribe_repeatedly(role))
        await self.until_acknowledged(50)
        return subscribed

    async def stop(self) -> None:
        await end_all(self.tasks)
        self.tasks = []
        for role in (*self.publishers, *self.subscribers, *self.collectors, self.listener):
            role.client.abort()

    async def resume(self) -> None:
        """Every shard has to grant new subscriptions, and the kept ones have to match."""
        history = self.scene.history
        newcomers = [self.role(f"newcomer{i}", [(f"{self.prefix}/after/#", 1, "")])
                     for i in range(24)]
        await asyncio.gather(*(self.connect(x, self.home) for x in newcomers))
        for role in newcomers:
            await role.leave(politely=True)
        self.collectors += newcomers
        topics = [(f"{self.prefix}/after/{i}", 1 + i % 2, False) for i in range(16)]
        for role in self.subscribers:
            kept = [x.filter for x in history.members[role.name].subscriptions
                    if x.ended == FOREVER]
            topics += [(x.replace("+", "late"), 1, False) for x in kept[-2:]]
            role.filters = []
        publisher = Publisher(self.scene.world, f"{self.prefix}-successor", True, topics,
                              window=30, interval=0.02)
        self.publishers.append(publisher)
        await self.connect(publisher, self.home)
        for _ in range(3 * len(topics)):
            publisher.publish()
        await self.until_acknowledged(len(publisher.client.unacknowledged))

    async def judge(self) -> None:
        """Collects the messages at the nodes that have joined since the rollback."""
        scene, history = self.scene, self.scene.history
        joined = scene.cluster.others(self.home)
        await asyncio.gather(*(self.connect(x, scene.random.choice(joined))
                               for x in (*self.collectors, *self.subscribers)))
        until = history.now() + STUCK
        while history.now() < until and (any(missing(history)) or any(missing_of_groups(history))):
            await scene.sleep(0.2)
        reader = Reader(scene.world, f"{self.prefix}-reader", f"{self.prefix}/state/+",
                        [topic for topic, _, _ in self.retained])
        self.place(reader, joined[0])
        await reader.read()
        Checker(history).check(("publishes of QoS 1", "publishes of QoS 2", "group messages",
                                "retained reads", "Session Present"))


async def restore(scene: Scene) -> None:
    """A backup is taken under load, all disks are lost, and the restored node grows again."""
    founder = scene.cluster.members[0]
    witnesses = Witnesses(scene, "restore", founder)
    target = scene.cluster.directory / "backup"
    shutil.rmtree(target, ignore_errors=True)
    try:
        await witnesses.start()
        began = scene.history.now()
        await scene.ctl(scene.next(), "backup", target)
        scene.kill_now(*scene.cluster.members)
        await witnesses.stop()
        scene.history.roll_back(lambda _, message: message.accepted < began, began)
        for member in scene.cluster.members:
            scene.erase(member)
        await scene.command("restore", target, "--data-dir", founder.data)
        founder.start()
        await scene.until_ready()
        await witnesses.resume()
        await scene.start_cluster()
        await witnesses.judge()
    finally:
        await witnesses.stop()


async def recover(scene: Scene, prefix: str, lost_nodes_return: bool) -> None:
    survivor = scene.next()
    lost = scene.cluster.others(survivor)
    witnesses = Witnesses(scene, prefix, survivor)
    try:
        subscribed = await witnesses.start()
        # The survivor falls behind, and its shards stop at different moments.
        scene.world.silent(tuple(x.name for x in scene.cluster.members))
        for way in scene.ways_of(survivor):
            way.call("swallow")
        await scene.sleep(scene.random.uniform(0, 0.2))
        scene.kill_now(*scene.cluster.members)
        await witnesses.stop()
        for address in scene.world.addresses:
            address.silent_until = -FOREVER
        delivered = scene.history.members[witnesses.listener.name].deliveries
        newest = {topic: max(x.number for x in delivered[topic])
                  for topic in delivered if delivered[topic]}
        scene.history.roll_back(
            lambda topic, message: message.number <= newest.get(topic.name, 0), subscribed)
        await scene.ctl(survivor, "--config", survivor.configuration, "cluster", "recover",
                        "--accept-loss")
        survivor.start()
        await scene.until_ready()
        await witnesses.resume()
        if lost_nodes_return:
            await start_lost_nodes(scene, survivor, lost)
        for proxy in scene.cluster.mesh.proxies():
            proxy.call("heal")
        for member in lost:
            await scene.join(member, survivor)
        await scene.until_ready()
        await witnesses.judge()
    finally:
        await witnesses.stop()


async def start_lost_nodes(scene: Scene, survivor: Member, lost: list[Member]) -> None:
    """The lost nodes are a majority of the old cluster, and serve until they reach the
    survivor. Then they have to stop, and both sides have to raise an alarm."""
    for member in lost:
        member.start()
    await scene.until_ready()
    require(await scene.serves(lost[0]), "the lost nodes did not serve")
    scene.heal()
    await scene.expect_alarm(lost, "cluster_superseded")
    await scene.expect_alarm([survivor], f"superseded_node:{lost[0].name}")
    for member in lost:
        await scene.expect_refusal(member)
    scene.kill_now(*lost)


async def recovery(scene: Scene) -> None:
    """The majority is lost, and the last node becomes a cluster that grows again."""
    await recover(scene, "recovery", lost_nodes_return=False)


async def lost_nodes(scene: Scene) -> None:
    """After a recovery, the lost nodes return with their old data."""
    await recover(scene, "return", lost_nodes_return=True)

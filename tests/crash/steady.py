"""Clients that stay connected to one node for as long as that node lets them.

The other roles reconnect every few seconds, and a transient session is owed nothing after its
connection has ended. These clients are owed every message across the faults of other nodes.
"""

import asyncio
from collections.abc import Iterator, Sequence

from tests.crash.checker import LOST
from tests.crash.history import FOREVER, History, Member, matches
from tests.crash.roles import Filter, Publisher, Role, Subscriber
from tests.crash.world import Address, World

PREFIX = "steady"
TOPICS_PER_STREAM = 16  # They spread over most shards.
# The metric that counts a node's publications without the log.
UNLOGGED = "troupe_cluster_unlogged_sent"


class SteadyPublisher(Publisher):
    def __init__(self, world: World, name: str, home: Address,
                 topics: list[tuple[str, int, bool]], interval: float) -> None:
        super().__init__(world, name, False, topics, window=30, interval=interval)
        self.address = home

    def choose_address(self) -> None:
        """It waits for its node."""

    async def life(self) -> None:
        if await self.come():
            await self.publish_until(FOREVER)
        else:
            await asyncio.sleep(0.1)


class SteadySubscriber(Subscriber):
    def __init__(self, world: World, name: str, home: Address, filters: list[Filter]) -> None:
        super().__init__(world, name, filters, durable=False)
        self.address = home

    def choose_address(self) -> None:
        """It waits for its node."""

    async def life(self) -> None:
        if await self.come():
            await self.stay(1e6, 1e6)
        else:
            await self.leave(politely=False)
            await asyncio.sleep(0.1)


def make_streams(world: World, count: int, homes: Sequence[str], interval: float) -> list[Role]:
    """Each stream has a publisher and a subscriber on different nodes, with QoS 1 and 2.

    Of three streams, one has a wildcard filter, one has exact filters, and one changes between
    the paths with and without the log: its publisher sets RETAIN on some messages, and a durable
    subscription comes and goes.
    """
    addresses = [x for x in world.addresses if not homes or x.name in homes]
    roles: list[Role] = []
    for i in range(count):
        topics = [(f"{PREFIX}/{i}/{k}", 1 + k % 2, False) for k in range(TOPICS_PER_STREAM)]
        filters: list[Filter] = [(f"{PREFIX}/{i}/#", 2, "")]
        if i % 3 == 1:
            filters = [(topic, qos, "") for topic, qos, _ in topics]
        elif i % 3 == 2:
            roles.append(Subscriber(world, f"visitor{i}",
                                    [(topic, qos, "") for topic, qos, _ in topics[-2:]],
                                    fickle=True))
            topics += [(topic, qos, True) for topic, qos, _ in topics[:4]]
        here, there = (addresses[(i + k) % len(addresses)] for k in range(2))
        roles += [SteadySubscriber(world, f"{PREFIX}-subscriber{i}", there, filters),
                  SteadyPublisher(world, f"{PREFIX}-publisher{i}", here, topics, interval)]
    return roles


def steady_members(history: History) -> list[Member]:
    return [x for x in history.members.values() if x.name.startswith(f"{PREFIX}-")]


def acknowledged_by_publisher(history: History) -> dict[str, int]:
    counts: dict[str, int] = {}
    for topic in history.topics.values():
        if topic.name.startswith(f"{PREFIX}/"):
            counts[topic.publisher] = counts.get(topic.publisher, 0) + len(topic.accepted)
    return counts


def check_uninterrupted(history: History) -> dict[int, int]:
    """Each steady client kept its first connection, and missed nothing. No fault is an excuse.

    @returns the number of messages that were owed, by QoS.
    """
    owed = {1: 0, 2: 0}
    for member in steady_members(history):
        if len(member.lives) != 1 or member.lives[0].how != "disconnected":
            history.violated("steady", f"{member.name} did not stay connected"
                             + history.describe_lives(member))
            continue
        for x in member.subscriptions:
            for topic in history.topics.values():
                if not matches(x.filter, topic.name):
                    continue
                wanted = {p.number for p in topic.publications
                          if p.sent > x.granted and p.accepted != FOREVER}
                owed[topic.qos] += len(wanted)
                if missed := wanted - {d.number for d in member.deliveries[topic.name]}:
                    history.wrong[LOST] = max(history.wrong[LOST], len(missed))
                    history.violated("steady", f"{member.name} missed the numbers "
                                               f"{sorted(missed)[:10]} of {topic.name}")
    for qos, count in owed.items():
        if not count:
            history.violated("nothing judged", f"steady subscribers were owed no QoS {qos}")
    return owed


def waits(history: History, since: float, until: float, without: str = "") -> Iterator[float]:
    """Yields how long each steady message of that period took to be acknowledged, and to arrive.

    @param without  an address whose clients are left out
    """
    subscribers = steady_members(history)
    for topic in history.topics.values():
        if not topic.name.startswith(f"{PREFIX}/"):
            continue
        sent = {p.number: p for p in topic.publications
                if since <= p.sent < until and p.sent_to != without}
        yield from (p.accepted - p.sent for p in sent.values() if p.accepted != FOREVER)
        for member in subscribers:
            yield from (d.time - sent[d.number].sent for d in member.deliveries.get(topic.name, ())
                        if d.number in sent and d.address != without)


def disconnected(history: History, since: float, until: float, without: str = "") -> list[str]:
    """The steady clients that lost a connection in that period, at another address."""
    return [x.name for x in steady_members(history)
            if any(since <= life.ended < until and life.address != without for life in x.lives)]

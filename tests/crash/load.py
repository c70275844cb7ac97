"""The clients of a crash test together: their start, the faults meanwhile, and the end."""

import asyncio
import collections
import dataclasses
import random
import signal
from collections.abc import Awaitable, Callable, Collection, Sequence
from typing import Any

from tests.crash.checker import (DOUBLED, KINDS, KINDS_ELSEWHERE, LOST, OUT_OF_ORDER, OVERDUE,
                                 Checker, describe_wait, missing, missing_of_groups)
from tests.crash.doors import make_doors
from tests.crash.history import FOREVER, History, matches
from tests.crash.node import Node
from tests.crash.recall_watch import RecallWatch
from tests.crash.roles import (Asker, Browser, Filter, Publisher, Reader, Role, Subscriber, Twin,
                               Watcher, Wills, Worker)
from tests.crash.steady import make_streams
from tests.crash.world import World
from tests.support import processes

QUIET = 1.5  # seconds without a message at the end
STUCK = 10.0  # seconds without a message while some are missing
DRAIN_MAX = 120.0  # seconds

DROPS = ("queue_full", "qos0_msg", "expired", "too_large", "no_local",
         "session_ended", "refused", "share_member_gone", "not_allowed", "unsubscribed")


@dataclasses.dataclass(frozen=True)
class Workload:
    """The number of clients in each role."""
    publishers: int = 20
    publish_interval: float = 0.3  # seconds
    subscribers: int = 200  # with durable sessions
    browsers: int = 10
    transient_subscribers: int = 15
    group_members: int = 6  # in each of four groups
    wills: int = 12
    readers: int = 3
    qos0_subscribers: int = 4
    steady_streams: int = 3  # see steady.py
    steady_interval: float = 0.2
    steady_homes: tuple[str, ...] = ()  # the addresses of their clients; by default, all
    thing_topics: bool = False  # Clients use AWS IoT's topics with names that are not registered.


class Faults(processes.Observer):
    """Tells clients and history what befalls the nodes."""

    def __init__(self, world: World, everybody: list[Role],
                 pick: random.Random) -> None:
        self.world = world
        self.history = world.history
        self.everybody = everybody
        self.random = pick

    async def before(self, fault: processes.Fault) -> None:
        if fault.what == processes.KILL and self.random.random() < 0.7:
            await salvo(self.everybody, self.random)

    def begins(self, process: processes.Process,
               fault: processes.Fault) -> None:
        assert isinstance(process, Node)
        if fault.what == processes.KILL:
            self.world.gone(process.addresses)
        else:
            self.world.silent(process.addresses)
        self.history.fault(fault.what, process.addresses, mild=fault.what == processes.STOP)
        self.history.counts["killed while starting"] += fault.starting

    def ended(self, process: processes.Process,
              fault: processes.Fault) -> None:
        assert isinstance(process, Node)
        if fault.what == processes.STOP:
            self.world.silent(process.addresses, False)
            self.history.healed(process.addresses)

    def ready(self, process: processes.Process) -> None:
        assert isinstance(process, Node)
        self.history.healed(process.addresses, processes.KILL)
        self.world.opened(process.ports())

    async def restart_all(self, nodes: Sequence[Node]) -> None:
        """Starts new processes, whatever state a failure has left the old ones in."""
        for node in nodes:
            self.begins(node, processes.Fault(node.name, processes.KILL, 0, 0))
            node.end(signal.SIGKILL)
        await processes.carry_out((), nodes, self)
        for node in nodes:
            self.world.silent(node.addresses, False)
            self.history.healed(node.addresses)


Ordeal = Callable[[Faults], Awaitable[None]]


def make_thing_clients(world: World, interval: float) -> list[Role]:
    """An exact filter for an answer's topic has two shards."""
    topics = [(f"$aws/things/unregistered-{i}/{suffix}", 1 + i % 2, False)
              for i, suffix in enumerate(("shadow/update", "shadow/update/accepted",
                                          "shadow/update/delta", "jobs/notify", "jobs/get", "log"))]
    exact: list[Filter] = [(topic, qos, "") for topic, qos, _ in topics]
    return [Publisher(world, "things-publisher", True, topics, window=10, interval=interval / 2),
            Subscriber(world, "things-exact", exact),
            Subscriber(world, "things-fickle", exact, fickle=True),
            Subscriber(world, "things-transient", exact, durable=False, away=(0, 0.3)),
            Subscriber(world, "things-wildcard", [("$aws/things/+/shadow/#", 1, "")])]


def make_qos0_clients(world: World, subscribers: int, interval: float) -> list[Role]:
    """A dense stream, whose subscribers return at once. Half of them subscribe at QoS 0."""
    topics = [(f"ticks/{i}", 2 if i == 0 else 0, False) for i in range(8)]
    return [Publisher(world, "ticker", True, topics, window=30, interval=interval / 8),
            *(Subscriber(world, f"ticks{i}", [("ticks/#", i % 2, "")], durable=i % 4 != 2,
                         away=(0, 0.01), version=version_of(i)) for i in range(subscribers))]


def make_order_clients(world: World, interval: float) -> list[Role]:
    tasks = [(f"tasks/{i}", 1, False) for i in range(3)]
    return [Asker(world, "asker", [], away=(0, 0.3)),
            Twin(world, "twin", "twin"), Subscriber(world, "twin-reader", [("twin", 1, "")]),
            Publisher(world, "dispatcher", True, tasks, window=30, interval=interval / 2),
            *(Worker(world, f"worker{i}", [("tasks/+", 1, "workers")], away=(0, 0.1),
                     receive_maximum=2, ack_delay=0.05 * i) for i in range(2))]


def version_of(number: int) -> int:
    """Every third client speaks MQTT 3.1.1, unless its role needs MQTT 5."""
    return 4 if number % 3 == 1 else 5


def make_clients(world: World, workload: Workload) -> list[Role]:
    """Everybody; @returns the watcher first, then the others."""
    pick = world.random
    clients: list[Role] = []
    plain: list[tuple[str, int]] = []  # topic, QoS
    retained: list[str] = []
    for p in range(workload.publishers):
        area, durable, name = p % 5, p % 4 != 3, f"publisher{p}"
        topics = [(f"crash/{area}/{p}/{k}", 1 + (p // 5 + k) % 2, False)
                  for k in range(2)]
        plain += [(x[0], x[1]) for x in topics]
        # A group has all its messages from durable publishers, and others'.
        topics.append((f"jobs/{p % 4}/{p}", 1 + p % 2, False))
        if p % 4 == 0:
            topics += [(f"state/{p}/{k}", 1 + k % 2, True) for k in range(3)]
            retained += [x[0] for x in topics[-3:]]
        topics.append((f"live/{p}", 1 + p % 2, False))
        clients.append(Publisher(world, name, durable, topics,
                                 window=pick.choice((4, 10, 30)),
                                 interval=workload.publish_interval, version=version_of(p)))
    for s in range(workload.subscribers):
        kind, qos = s % 10, 1 + s % 2
        filters: list[Filter]
        if kind < 6:
            filters = [(x, qos, "") for x, _ in pick.sample(plain, 2)]
        elif kind < 9:
            filters = [(f"crash/{pick.randrange(5)}/+/{s % 2}", qos, ""),
                       (f"state/+/{s % 3}", qos, "")]
        else:
            filters = [(f"crash/{pick.randrange(5)}/#", qos, "")]
        more: dict[str, Any] = {}
        if s % 7 == 0:
            more = {"ack_delay": pick.choice((0.02, 0.3))}
        if s % 5 == 0:
            more["receive_maximum"] = pick.choice((3, 10))
        elif s % 4 != 0:
            more["version"] = version_of(s)
        clients.append(Subscriber(world, f"subscriber{s}", filters,
                                  fickle=s % 4 == 0, **more))
    for b in range(workload.browsers):
        clients.append(Browser(world, f"browser{b}", [
            (f"state/+/{b % 3}", 2, ""), (pick.choice(plain)[0], 2, "")],
            ack_delay=pick.choice((0, 0.05, 0.2))))
    for t in range(workload.transient_subscribers):
        filters = [(f"live/{pick.randrange(workload.publishers)}", 1 + t % 2, ""),
                   (f"crash/{t % 5}/+/{t % 2}", 1 + t % 2, "")]
        clients.append(Subscriber(world, f"transient{t}", filters,
                                  durable=False, away=(0, 0.3), version=version_of(t)))
    for g in range(4):  # QoS 1: 0 and 2, QoS 2: 1 and 3
        for m in range(workload.group_members):
            durable = g % 2 == 1 or 2 * m < workload.group_members
            clients.append(Subscriber(
                world, f"member{g}-{m}", [(f"jobs/{g}/+", 1 + g % 2, "crew")],
                durable=durable, away=(0, 2), version=version_of(g + m),
                ack_delay=pick.choice((0, 0, 0.1))))
    for w in range(workload.wills):
        clients.append(Wills(world, f"will{w}", w % 3 != 2, w % 2, 4 if w % 4 == 2 else 5))
    for r in range(workload.readers):
        clients.append(Reader(world, f"reader{r}", "state/#", retained))
    if workload.qos0_subscribers:
        clients += make_qos0_clients(world, workload.qos0_subscribers, workload.publish_interval)
    clients += make_order_clients(world, workload.publish_interval)
    clients += make_doors(world, workload.publish_interval)
    if workload.thing_topics:
        clients += make_thing_clients(world, workload.publish_interval)
    clients += make_streams(world, workload.steady_streams, workload.steady_homes,
                            workload.steady_interval)
    return [Watcher(world), *clients]


async def salvo(everybody: list[Role], pick: random.Random) -> None:
    """Has much under way in every state when the broker dies."""
    for x in everybody:
        if isinstance(x, Publisher) and x.client.connected:
            for _ in range(pick.randint(0, 4)):
                x.publish()
    await asyncio.sleep(pick.choice((0, 0.002, 0.005, 0.01, 0.02, 0.04)))


async def wait_for_live_clients(history: History, nodes: Sequence[Node]) -> None:
    """Until one that is still there is owed a message. On a slow machine the
    last life may be too short for that, and nothing of the kind is judged."""
    until = history.now() + STUCK
    while history.now() < until and not any(
            x.granted < p.sent and p.accepted < FOREVER
            for member in history.members.values() if not member.durable
            for x in member.subscriptions if x.ended == FOREVER and x.qos and not x.share
            for topic in history.topics.values() if matches(x.filter, topic.name)
            for p in topic.publications):
        await processes.sleep(nodes, 0.5)


def unsettled(everybody: list[Role]) -> list[str]:
    """The durable clients that still wait for a connection or an acknowledgement."""
    return [x.name for x in everybody if x.durable and (
        x.client.under_way or isinstance(x, (Subscriber, Watcher)) and not x.client.connected)]


async def drain(world: World, nodes: Sequence[Node],
                everybody: list[Role]) -> None:
    """Waits until all that is owed has come, or all clients are served and get nothing more.

    Raises Failed if neither happens.
    """
    history = world.history
    world.draining = True
    began = last_change = history.now()
    last_state = None
    while True:
        await processes.sleep(nodes, 0.25)
        now, waiting = history.now(), unsettled(everybody)
        if (state := (history.counts["received"], waiting)) != last_state:
            last_state, last_change = state, now
        is_stuck = now > last_change + STUCK + world.patience
        if now > began + DRAIN_MAX or is_stuck and waiting:
            raise processes.Failed(f"the drain is not complete after {now - began:.0f} s; "
                                   f"clients that wait: {', '.join(waiting) or 'none'}")
        # What was a will's to come has come by then.
        if now < began + 5 or now < last_change + QUIET or waiting:
            continue
        if is_stuck or not (any(missing(history)) or any(missing_of_groups(history))):
            break
    history.undrained = ""
    topics = next(x.topics for x in everybody if isinstance(x, Reader))
    served = {x for node in nodes for x in node.addresses}
    for address in (x for x in world.addresses if x.name in served):
        reader = Reader(world, f"last-reader-{address.name}", "state/#", topics)
        reader.address, reader.wanders = address, 0
        if not await reader.read():
            history.violated("I8", f"{reader.name} lost its connection")


def ledger(nodes: Sequence[Node]) -> str:
    """[I11] of all nodes together. @returns what does not balance, as text."""
    numbers: collections.Counter[str] = collections.Counter()
    for node in nodes:
        numbers.update({x["name"]: x["value"]
                        for x in node.broker.ask("metrics")
                        if not x.get("labels")})

    def n(*names: str) -> int:
        return sum(int(numbers["troupe_" + x]) for x in names)

    began = n("delivery_routed", "delivery_resumed")
    ended = (n("messages_acked", "messages_qos0_sent", "delivery_handed_over",
               "delivery_suspended", "messages_inflight_count",
               "messages_queued_count")
             + n(*("delivery_dropped_" + x for x in DROPS)))
    taken = n("messages_received")
    told = n("messages_qos2_duplicates", "messages_publish_routed",
             "messages_dropped_no_subscribers", "messages_publish_refused",
             "messages_dropped_taken_over")
    parts = []
    if began != ended:
        parts.append(f"{began} deliveries were begun, {ended} accounted for")
    if taken != told:
        parts.append(f"{taken} messages were taken, {told} accounted for")
    if parts:
        parts.append(", ".join(f"{k[7:]} {v}" for k, v in numbers.items()
                               if k.startswith(("troupe_messages",
                                                "troupe_delivery"))))
    return "; ".join(parts)


def killing(nodes: Sequence[Node], kills: int, seconds: float,
            down: float = 0.0, stopped: float = 0.5) -> Ordeal:
    """Nodes are killed and stopped in turns, one at a time.

    @param seconds  longest time under load between two kills
    @param down     longest time that a killed node stays away
    @param stopped  longest time that one is stopped
    """
    async def ordeal(faults: Faults) -> None:
        pick = faults.random
        plan = processes.make_plan(pick, [x.name for x in nodes], kills,
                                   seconds, down, stopped=stopped)
        last_life = pick.uniform(min(0.3, seconds), seconds)
        await processes.carry_out(plan, nodes, faults)
        await processes.sleep(nodes, last_life)
    return ordeal


async def end_all(tasks: Collection[asyncio.Future[Any]]) -> None:
    """Again and again: `asyncio.wait_for` forgets that it was cancelled if what
    it waits for comes in the same moment."""
    while tasks:
        for x in tasks:
            x.cancel()
        done, tasks = await asyncio.wait(tasks, timeout=1)
        await asyncio.gather(*done, return_exceptions=True)


async def run(history: History, nodes: Sequence[Node], ordeal: Ordeal,
              patience: float = 30.0, judges: bool = True,
              workload: Workload = Workload(), repair: Ordeal | None = None) -> None:
    """All that one set of clients sees of nodes that are one broker.

    @param ordeal    what befalls them meanwhile; it starts them
    @param patience  of the clients, see `World`
    @param judges    whether there has to be something of every kind
    @param repair    heals all faults after a failure; by default, the nodes are restarted
    """
    pick = random.Random(history.seed)
    names = tuple(x for node in nodes for x in node.addresses)
    world = World(history, random.Random(pick.random()), names, patience)
    everybody = make_clients(world, workload)
    tasks: list[asyncio.Future[None]] = []

    async def begin() -> None:
        await world.up.wait()
        for i, x in enumerate(everybody):
            if i == 1:  # from now on no will goes unseen
                while not everybody[0].granted:
                    await asyncio.sleep(0.01)
            tasks.append(asyncio.ensure_future(guarded(x)))

    async def guarded(role: Role) -> None:
        try:
            await role.run()
        except asyncio.CancelledError:
            raise
        except Exception as e:  # a bug of the test itself
            history.violated("test", f"{role.name}: {e!r}")
            raise

    async def measure() -> None:
        """How late the test itself is: then its clients are, too."""
        while True:
            before = history.now()
            await asyncio.sleep(0.1)
            history.own_delay = max(history.own_delay,
                                    history.now() - before - 0.1)

    tasks.append(asyncio.ensure_future(measure()))
    recalls = RecallWatch(history, nodes)
    tasks.append(reading := asyncio.ensure_future(recalls.run()))
    beginning = asyncio.ensure_future(begin())
    faults = Faults(world, everybody, pick)
    history.undrained = "the broker did not recover"

    def running() -> list[Node]:
        return [x for x in nodes if x.child is not None]  # Others have left the cluster.

    try:
        try:
            await ordeal(faults)
            await beginning
            if judges:
                await wait_for_live_clients(history, running())
            await drain(world, running(), everybody)
        except processes.Failed as e:
            if not beginning.done():  # No client has begun, so nothing is owed.
                raise
            history.violated("broker", str(e))
            judges = False
            await (repair(faults) if repair else faults.restart_all(nodes))
            await drain(world, running(), everybody)
        if reading.done():
            reading.result()  # Raises its exception.
        await end_all([reading])
        await recalls.read_all()
        nodes = running()
        for _ in range(20):
            if not (unbalanced := ledger(nodes)):
                break
            await processes.sleep(nodes, 0.25)
        if unbalanced:
            history.violated("I11", unbalanced)
        world.finished = True
        for role in everybody:
            role.client.end_all_waits()
        for node in nodes:  # all at once: the last ones have nobody to ask
            node.send(signal.SIGTERM)
        for node in nodes:
            code = node.end()
            if code != 0:
                history.violated("broker", f"{node.name}: exit code {code} in "
                                 "the end\n" + node.last_words())
    except processes.Failed as e:
        history.violated("broker", str(e))
    finally:
        world.finished = True
        for role in everybody:
            role.client.end_all_waits()
        beginning.cancel()
        await end_all(tasks)
        for node in nodes:
            node.end(signal.SIGKILL)
    kinds = KINDS + KINDS_ELSEWHERE * (len(names) > 1)
    Checker(history).check(kinds if judges else ())


def numbers(counts: dict[str, int]) -> str:
    return ", ".join(f"{v} {k}" for k, v in sorted(counts.items()) if v)


def tell(history: History) -> bool:
    """Prints what happened. @returns whether all promises were kept."""
    for x in history.faults:
        history.counts[f"times {x.what}"] += 1
    print(f"in {history.now():.1f} s: {numbers(history.counts)}")
    print(f"judged: {numbers(history.judged)}")
    print(", ".join(f"{x} {history.wrong[x]}"
                    for x in (LOST, OVERDUE, DOUBLED, OUT_OF_ORDER)))
    print(describe_wait(history))
    print(f"the test itself was late by {history.own_delay:.3f} s at most")
    report = history.report()
    print(report or "all promises were kept", flush=True)
    return not report

"""An application that consumes through a shared group, on its bad days.

Its instances join, leave, hang, throw and forget acknowledgements. The model and the crash tests
both use it.
"""

import asyncio
import contextlib
import enum
import random
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from typing import Any

from tests.crash.group_watch import GroupWatch, Seat
from tests.crash.load import end_all
from tests.support.packets import Message
from tests.support.session_client import Client, Observer, Refused

HOUR = 3_600
WINDOW = 32  # mqtt.max_inflight
TOPICS = 48
PIPELINE_MAX = 45
TICK = 0.05  # seconds between two looks, and before a reconnect


class State(enum.Enum):
    AWAY = enum.auto()
    WELL = enum.auto()
    HUNG = enum.auto()  # It reads, and acknowledges nothing.
    THROWING = enum.auto()  # It hangs up at each message, and returns.
    LEAVING = enum.auto()  # It unsubscribes, acknowledges everything and disconnects.


class Broken(Exception):
    """The broker has violated an invariant. The arguments are its name and a description."""


class Participant(Observer):
    def __init__(self, group: "Backends", name: str, is_durable: bool, window: int) -> None:
        self.group = group
        self.watch = group.watch
        self.name = name
        self.client = Client(group.prefix + name, self, HOUR * is_durable, window)
        self.port = 0

    async def connect(self) -> None:
        self.port = self.group.random.choice(self.group.ports())
        await self.client.connect("127.0.0.1", self.port, not self.client.expiry, None,
                                  self.group.patience)

    async def step(self) -> None:
        if not self.client.connected:
            await self.connect()

    async def run(self) -> None:
        while True:
            with contextlib.suppress(OSError, asyncio.TimeoutError, Refused):
                await self.step()
            await asyncio.sleep(TICK)

    def on_accepted(self, context: Any, reason: int) -> None:
        self.watch.answered(context, reason < 0x80)
        self.group.heard = time.monotonic()

    def on_violation(self, invariant: str, text: str) -> None:
        if invariant != "live":  # A node may have a fault, and the client tries another one.
            self.group.violations.append((invariant, f"{self.name}: {text}"))


class Instance(Participant):
    def __init__(self, group: "Backends", name: str, is_durable: bool, window: int) -> None:
        super().__init__(group, name, is_durable, window)
        self.state = State.AWAY
        self.seat: Seat | None = None
        self.forgets_next = False

    def set_state(self, state: State) -> None:
        self.state = state
        if state is State.WELL:
            self.acknowledge_all()
        elif state is State.AWAY or state is State.THROWING:
            self.client.abort()

    def acknowledge_all(self) -> None:
        self.forgets_next = False
        if self.seat:
            for number in list(self.seat.unacknowledged):
                self.watch.acknowledged(self.seat, number)
            self.client.acknowledge_skipped()

    def is_settled(self) -> bool:
        if self.state is State.AWAY:
            return self.client.link is None
        return self.state is not State.LEAVING and self.seat is not None and self.seat.is_subscribed

    async def step(self) -> None:
        text, seat = f"$share/books/{self.group.prefix}pay/#", self.seat
        if self.state is State.AWAY or self.state is State.LEAVING and seat is None:
            self.set_state(State.AWAY)
        elif seat is None:
            await self.connect()
        elif self.state is not State.LEAVING:
            if not seat.is_subscribed:
                codes = await self.client.subscribe([(text, 1)], timeout=self.group.patience)
                self.watch.subscribed(seat, codes == [1])
        elif seat.is_subscribed:
            self.watch.subscribed(seat, False)
            await self.client.unsubscribe([text], self.group.patience)
        else:
            self.acknowledge_all()
            await self.client.disconnect(timeout=self.group.patience)

    def on_connected(self, session_present: bool) -> None:
        self.seat = self.watch.connected(self.name, self.client.receive_maximum)

    def on_closed(self) -> None:
        if self.seat:
            self.watch.closed(self.seat)
        self.seat = None

    def on_message(self, message: Message) -> None:
        assert self.seat
        number = int(message.payload)
        self.watch.received(self.seat, number)
        # The client answers when this call returns.
        self.client.skips_next = self.forgets_next or self.state is not State.WELL
        self.forgets_next = False
        if not self.client.skips_next:
            self.watch.acknowledged(self.seat, number)
            self.group.heard = time.monotonic()
        elif self.state is State.THROWING:
            self.client.abort()
        elif self.state is State.HUNG:  # The timeout for its unsent messages begins later.
            self.group.heard = time.monotonic()


class Backends:
    """The first instance never leaves by itself, so the group is owed its messages.

    @param prefix      of topics and client IDs
    @param ports       returns the ports to which clients may connect
    @param patience    seconds without any progress, after which a wait has failed
    @param is_durable  Otherwise all instances have transient sessions.
    """

    def __init__(self, pick: random.Random, prefix: str, ports: Callable[[], Sequence[int]],
                 hashes_topics: bool, patience: float, is_durable: bool = True) -> None:
        self.random = pick
        self.prefix = prefix
        self.ports = ports
        self.patience = patience
        self.watch = GroupWatch(hashes_topics)
        self.violations: list[tuple[str, str]] = []
        self.heard = 0.0  # when a message was last acknowledged, by either side
        self.till = Participant(self, "till", True, WINDOW)
        self.instances = [Instance(self, f"instance{i}", is_durable and i % 2 == 0,
                                   pick.choice((WINDOW, WINDOW, 8))) for i in range(4)]
        self.first = self.instances[0]

    @contextlib.asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """A violation that ends the block early is added to `violations`."""
        everybody = [self.till, *self.instances]
        self.first.set_state(State.WELL)
        tasks = [asyncio.create_task(x.run()) for x in everybody]
        try:
            await self.settle()
            self.watch.is_owed = True
            yield
            await self.catch_up("the last step")
        except Broken as error:
            self.violations.append((error.args[0], error.args[1]))
        finally:
            ended = [x for x in tasks if x.done()]
            await end_all(tasks)
            for x in everybody:
                x.client.abort()
            for task in ended:
                task.result()
        self.violations += [("I14", x) for x in self.watch.reordered()[:3]]

    # ---- waiting ------------------------------------------------------------

    async def until(self, invariant: str, complaint: Callable[[], str]) -> None:
        self.heard = time.monotonic()
        while text := complaint():
            if time.monotonic() > self.heard + self.patience:
                raise Broken(invariant, text)
            await asyncio.sleep(TICK)

    async def settle(self) -> None:
        def complaint() -> str:
            late = [x.name for x in self.instances if not x.is_settled()]
            late += ["till"] * (not self.till.client.connected or self.till.client.under_way > 0)
            return f"not served: {', '.join(late)}" if late else ""

        await self.until("I12", complaint)

    async def rest(self, after: str) -> None:
        await self.settle()
        await self.until("I18", lambda: (text := self.watch.waits_beside_idle_member())
                         and f"after {after}: {text}")
        self.watch.judged["idle members beside a full one"] += \
            len({x.is_full for x in self.watch.seats}) == 2

    async def catch_up(self, after: str) -> None:
        """All instances that are there recover, and the group has to get its whole backlog."""
        for x in self.present():
            x.set_state(State.WELL)
        await self.settle()
        await self.until("I9", lambda: f"after {after}, no member gets {len(left)} messages, such "
                         f"as #{left[0]}" if (left := self.watch.backlog()) else "")

    # ---- steps --------------------------------------------------------------

    def present(self) -> list[Instance]:
        return [x for x in self.instances if x.state not in (State.AWAY, State.LEAVING)]

    def publish(self, count: int) -> int:
        """Sends as many as it can at once, and returns their number."""
        client = self.till.client
        count = min(count, PIPELINE_MAX - client.under_way) if client.connected else 0
        for _ in range(count):
            topic = f"pay/{len(self.watch.topics) % TOPICS}"
            number = self.watch.sent(topic)
            client.publish(self.prefix + topic, b"%d" % number, 1, number)
        return count

    async def burst(self, count: int) -> None:
        self.heard = time.monotonic()
        while count := count - self.publish(count):
            if time.monotonic() > self.heard + self.patience:
                raise Broken("I12", "the till gets no acknowledgement")
            await asyncio.sleep(0.005)

    def change(self) -> str:
        x, dice = self.random.choice(self.instances), self.random.random()
        if x.state is State.AWAY or dice < 0.15:
            x.set_state(State.WELL)
            return f"{x.name} joins or recovers"
        if dice < 0.25:
            x.forgets_next = True
            return f"{x.name} forgets a PUBACK"
        x.set_state(State.HUNG if dice < 0.6 or x is self.first
                    else State.LEAVING if dice < 0.8 else State.AWAY)
        return f"{x.name} is {x.state.name.lower()}"

    async def roam(self) -> None:
        """Goes on until it is cancelled, whatever faults the nodes have."""
        while True:
            if self.random.random() < 0.1:
                self.change()
            if len(self.watch.backlog()) < 1_000:
                self.publish(self.random.randint(1, 20))
            await asyncio.sleep(2 * TICK)

    async def work_shift(self, steps: int, burst_max: int) -> None:
        """Checks I18 after each step, so the nodes should be healthy."""
        for _ in range(steps):
            what = self.change()
            await self.burst(self.random.randint(1, burst_max))
            await self.rest(what)

    async def hang_one(self, count: int) -> None:
        """All instances are there and have shown which topics they get, before one hangs."""
        for x in self.instances:
            x.set_state(State.WELL)
        for _ in range(2):
            await self.settle()
            self.watch.steady_from = len(self.watch.topics)
            await self.burst(TOPICS)
            await self.catch_up("all have joined")
        # It does the most harm on a node that has other members.
        ports = [x.port for x in self.instances]
        hung = max(self.instances, key=lambda x: ports.count(x.port))
        hung.set_state(State.HUNG)
        await self.burst(count)
        await self.rest(f"{hung.name} hangs among steady members")

    async def lose_database(self, seconds: float) -> None:
        if self.random.random() < 0.7:
            await self.leave_first_alone()
        for x in self.present():
            x.set_state(State.THROWING)
        await self.burst(50)
        await asyncio.sleep(seconds)
        await self.catch_up("an outage of the database")
        self.watch.judged["outages"] += 1

    async def lose_node(self, end_node: Callable[[int], Awaitable[None]]) -> None:
        """@param end_node  drains or kills the node with this port, and starts it again"""
        await self.leave_first_alone()
        self.first.set_state(State.HUNG)
        await self.burst(300)
        await self.settle()
        await end_node(self.first.port)
        await self.catch_up("a drain or crash of the last member's node")
        self.watch.judged["lost nodes of a last member"] += 1

    async def leave_first_alone(self) -> None:
        for x in self.present()[1:]:
            x.set_state(State.LEAVING)
        await self.settle()

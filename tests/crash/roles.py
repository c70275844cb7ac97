"""What the clients of the crash test do, each in a task of its own."""

import asyncio
from typing import Any

from tests.crash.history import LATE, WillSet, payload_of
from tests.crash.world import World
from tests.support.packets import Message, Will, publish_packet
from tests.support.session_client import (SERVER_BUSY, SERVER_SHUTTING_DOWN, SERVER_UNAVAILABLE,
                                          USE_ANOTHER_SERVER, Client, Observer, Refused)

EXPIRY = 3600
# Some clients wait for this multiple of the deadline, to tell a late answer from a missing one.
PERSISTENCE = 6
WANDERS = 0.3  # how often a client goes to another address for no reason

# What a node says that the test keeps from the others.
NOT_NOW = (SERVER_UNAVAILABLE, SERVER_BUSY, SERVER_SHUTTING_DOWN)
QUOTA_EXCEEDED = 0x97
FAILURE = 0x80  # the only refusal in a SUBACK of MQTT 3.1.1

Filter = tuple[str, int, str]  # filter, QoS, share name


class Role(Observer):
    """A client that comes back, to any address.

    It begins where its world has it begin, and goes to another address when a
    connection fails or is refused, and now and then for no reason. Its old
    connection may still be there: then that is a takeover.
    """

    def __init__(self, world: World, name: str, durable: bool,
                 **more: Any) -> None:
        self.world = world
        self.history = world.history
        self.name = name
        self.durable = durable
        self.client = Client(name, self, EXPIRY if durable else 0, **more)
        self.address = world.home_of(type(self).__name__)
        self.failed = False  # there, and so it tries another one
        self.wanders = WANDERS
        # Half of the clients wait beyond the end of a fault, and so notice a forgotten request.
        self.timeout = world.patience * (1, PERSISTENCE)[len(self.history.members) % 2]
        self.last_refusal = "none"  # its claim may still be on its way
        self.heard = 0.0  # when the last answer came
        self.filters: list[Filter] = []  # it wants to have
        self.granted: set[Filter] = set()
        self.will_delay: int | None = None
        self.will: WillSet | None = None  # of the last CONNECT
        self.earlier_wills: list[WillSet] = []
        # How it ends its connection, if it does.
        self.leaving: str | None = None
        self.retain_handling = 2
        self.history.member(name, durable)

    # ---- from the client ----------------------------------------------------

    def on_connected(self, session_present: bool) -> None:
        self.heard = self.history.now()
        self.history.connected(self.name, session_present)
        if not session_present:
            self.granted.clear()
        if self.will:
            self.will.certain = True
        for x in self.earlier_wills:
            x.back_for_sure = min(x.back_for_sure, self.history.now())

    def on_message(self, message: Message) -> None:
        self.history.received(self.name, message)

    def on_accepted(self, context: Any, reason: int) -> None:
        self.heard = self.history.now()
        if reason < 0x80:
            self.history.accepted(*context)
        elif self.is_out_of_space(reason):
            self.history.refused(*context)
        else:
            self.history.violated("refused", f"{self.name}: {context[0]} "
                                  f"number {context[1]}: {reason:#04x}")

    def on_resent(self, context: Any) -> None:
        self.history.resent(*context)

    def on_closed(self) -> None:
        if not self.world.finished:  # The final shutdown disconnects all clients.
            self.note_end(self.client.reason_of_end)
        gone = self.address.port is None
        how = self.leaving or ("killed" if gone else "lost")
        self.failed = self.leaving is None
        if how == "lost" and not self.world.finished:
            self.history.counts["connections lost"] += 1
        self.history.closed(self.name, how)
        if self.will:
            self.will.ended = self.history.now()

    def on_answered(self, connection: int, within: float) -> None:
        self.history.answered(self.name, connection, within)

    def on_waited(self, request: str, seconds: float) -> None:
        self.history.waited(self.name, request, seconds)

    def on_violation(self, invariant: str, text: str) -> None:
        if invariant == "live":  # The checker judges the wait.
            self.history.counts["answers given up"] += 1
            return
        self.history.violated(invariant, f"{self.name}: {text}, at "
                                         f"{self.address.name}")

    # ---- what roles are made of ---------------------------------------------

    def note_end(self, reason: int | None) -> None:
        """Records it if the server has ended the connection of its own accord."""
        if reason in (*NOT_NOW, USE_ANOTHER_SERVER):
            self.history.rejected(self.name, f"DISCONNECT {reason:#04x}")
        elif reason is not None:
            self.history.violated(
                "protocol", f"{self.name}: DISCONNECT {reason:#04x} of the server "
                f"at {self.address.name}; its last refusal: {self.last_refusal}")
        elif self.client.closed_by_server and self.leaving is None:
            self.history.rejected(self.name, "the server closed the connection")

    def is_out_of_space(self, reason: int) -> bool:
        """Only the node whose disk is full may refuse with this reason."""
        return self.address.disk_full and reason == (
            QUOTA_EXCEEDED if self.client.version == 5 else FAILURE)

    def choose_address(self) -> None:
        # A takeover is worth most when it comes from another address.
        wanders = min(1, self.wanders * (2 if self.client.left_open else 1))
        if self.failed or self.world.random.random() < wanders:
            self.address = self.world.another(self.address)
        self.failed = False

    async def come(self, clean_start: bool = False) -> bool:
        """@returns whether it is connected, and has what it subscribes to."""
        world, history = self.world, self.history
        await world.up.wait()
        self.choose_address()
        address = self.address
        if address.port is None:
            # Not tried: by now the port may be somebody else's.
            self.failed = True
            return False
        clean_start |= not self.durable or self.client.unsure
        history.connecting(self.name, clean_start, address.name)
        if clean_start:
            self.granted.clear()
        will = None
        if self.will_delay is not None:
            will = self.next_will()
        self.leaving = None
        try:
            await self.client.connect(address.host, address.port, clean_start,
                                      will, self.timeout)
        except Refused as e:
            self.failed = True
            self.last_refusal = (f"{e.reason:#04x} at {address.name} "
                                 f"{history.now():.3f}")
            if e.reason in (*NOT_NOW, USE_ANOTHER_SERVER) or self.is_out_of_space(e.reason):
                if not world.finished:
                    # MQTT 3 has one code for both busy and unavailable.
                    history.not_admitted(self.name, f"CONNACK {e.reason:#04x}",
                                         e.reason == SERVER_BUSY or self.client.version != 5)
            else:
                history.violated("refused", f"{self.name}: CONNACK "
                                 f"{e.reason:#04x} at {address.name}")
            return False
        except (OSError, asyncio.TimeoutError) as e:
            self.failed = True
            if isinstance(e, ConnectionRefusedError) and not world.finished:
                history.not_admitted(self.name, "the port is closed")
            return False
        return await self.subscribe()

    def next_will(self) -> Will:
        """What the next CONNECT brings; the wills before it are told."""
        assert self.will_delay is not None
        number = self.client.connections + 1
        if self.will:
            self.will.back = self.history.now()
            self.earlier_wills.append(self.will)
        # It waits for its delay, or for the end of the session before that.
        delay = self.will_delay if self.durable else 0
        self.will = self.history.will_set(self.name, number, delay,
                                          self.address.name)
        return Will(f"will/{self.name}", f"{self.name} {number}", 2,
                    self.will_delay)

    async def subscribe(self) -> bool:
        wanted = [x for x in self.filters if x not in self.granted]
        if not wanted:
            return self.client.connected
        for topic_filter, _, _ in wanted:
            self.history.asks(self.name, topic_filter)
        try:
            codes = await self.client.subscribe(
                [(f"$share/{share}/{x}" if share else x, qos)
                 for x, qos, share in wanted], self.retain_handling,
                self.timeout)
        except (OSError, asyncio.TimeoutError):
            return False
        for (topic_filter, qos, share), code in zip(wanted, codes):
            if self.is_out_of_space(code):
                continue
            if code != qos:
                self.history.violated("refused", f"{self.name}: SUBACK "
                                      f"{code:#04x} for {topic_filter}")
                continue
            self.granted.add((topic_filter, qos, share))
            self.history.granted(self.name, topic_filter, qos, share)
        return self.client.connected

    async def unsubscribe(self, which: Filter) -> None:
        topic_filter, _, share = which
        self.granted.discard(which)
        self.history.withdraws(self.name, topic_filter, share)
        try:
            await self.client.unsubscribe(
                [f"$share/{share}/{topic_filter}" if share else topic_filter],
                self.timeout)
        except (OSError, asyncio.TimeoutError):
            return

    async def leave(self, politely: bool, reason: int = 0) -> None:
        if not self.client.connected:
            return
        # A broker that was killed a moment ago hears no goodbye.
        politely = politely and self.address.port is not None
        politely &= reason == 0 or self.client.version == 5
        self.leaving = "disconnected" if politely else "died"
        if politely:
            self.history.says_goodbye(self.name)
            if self.will and reason == 0:
                self.will.goodbye = self.history.now()
            await self.client.disconnect(reason, self.timeout)
        else:
            self.client.abort()

    def slip(self) -> None:
        """The next connection takes this one over."""
        self.leaving = "taken over"
        self.client.slip()

    async def stay(self, least: float, most: float) -> None:
        """Online for a while, or until the connection ends."""
        if self.client.connected:
            await asyncio.wait(
                [self.client.ended,
                 asyncio.ensure_future(self.world.pause(least, most))],
                return_when=asyncio.FIRST_COMPLETED)

    async def run(self) -> None:
        while not self.world.draining:
            await self.life()
        await self.drain()

    async def life(self) -> None:
        raise NotImplementedError

    async def drain(self) -> None:
        """Online until the end: what is missing comes now."""
        if not self.durable:
            await self.leave(politely=True)
            return
        while not self.world.finished:
            if not self.client.connected and not await self.come():
                await asyncio.sleep(0.05)
                continue
            await self.listen()
            await asyncio.sleep(0.1)

    async def listen(self) -> None:
        """Ends a connection at which nobody is any more."""
        if self.history.now() < self.heard + min(3, self.world.patience):
            return
        try:
            await self.client.ping(self.timeout)
            self.heard = self.history.now()
        except (OSError, asyncio.TimeoutError):
            self.failed = True


class Publisher(Role):
    """@param topics  (name, QoS, RETAIN) of what it publishes."""

    def __init__(self, world: World, name: str, durable: bool,
                 topics: list[tuple[str, int, bool]], window: int,
                 interval: float, version: int = 5) -> None:
        super().__init__(world, name, durable, version=version)
        self.topics = topics
        self.window = window
        self.interval = interval
        self.sizes: tuple[int, ...] = (0, 20, 100, 300)  # bytes that are added to a payload
        for topic, qos, _ in topics:
            self.history.topic(topic, name, qos)

    def publish(self) -> None:
        if not self.client.under_way:
            self.heard = self.history.now()
        topic, qos, retain = self.world.random.choice(self.topics)
        number = self.history.sent(topic)
        size = self.world.random.choice(self.sizes)
        self.client.publish(topic, payload_of(self.name, topic, number, size),
                            qos, (topic, number), retain)

    async def publish_until(self, until: float) -> None:
        """Returns earlier if the connection or the load ends."""
        world = self.world
        while self.client.connected and not world.draining \
                and self.history.now() < until:
            for _ in range(world.random.randint(1, 4)):
                if self.client.under_way < self.window:
                    self.publish()
            await asyncio.sleep(world.between(0.2, 1.8) * self.interval)
            if self.client.longest_wait() > self.timeout:
                self.history.counts["answers given up"] += 1
                self.client.abort()

    async def life(self) -> None:
        world = self.world
        if not await self.come():
            await asyncio.sleep(0.05)
            return
        await self.publish_until(self.history.now() + world.between(2, 12))
        if self.client.connected and not world.draining:
            if world.random.random() < 0.3:
                self.slip()
                return
            await self.leave(politely=world.random.random() < 0.5)
            await world.pause(0, 0.3)

    async def drain(self) -> None:
        while self.client.under_way:
            if not self.client.connected:
                if not self.durable:
                    break  # what was under way is lost with its session
                await self.come()
            else:
                await self.listen()
            await asyncio.sleep(0.05)
        await self.leave(politely=True)


class Subscriber(Role):
    """Comes and goes; half the time it is away.

    @param fickle  it unsubscribes, and begins anew, now and then.
    """

    def __init__(self, world: World, name: str, filters: list[Filter],
                 durable: bool = True, fickle: bool = False,
                 away: tuple[float, float] = (0.2, 4), **more: Any) -> None:
        super().__init__(world, name, durable, **more)
        self.filters = filters
        self.fickle = fickle
        self.away = away

    async def life(self) -> None:
        chance = self.world.random.random
        if not await self.come(clean_start=self.fickle and chance() < 0.3):
            await self.leave(politely=False)
            await asyncio.sleep(0.05)
            return
        await self.stay(0.2, 4)
        if self.world.draining:
            return
        if self.client.connected and self.fickle and chance() < 0.3:
            await self.unsubscribe(self.world.random.choice(self.filters))
            await self.subscribe()
        if self.client.connected:
            if chance() < 0.3:
                self.slip()
                return
            await self.leave(politely=chance() < 0.5)
            await self.world.pause(*self.away)

    async def drain(self) -> None:
        # What came last to a live client can be judged only if it stays.
        until = self.history.now() + LATE + 1
        while not self.durable and self.client.connected \
                and self.history.now() < until:
            await asyncio.sleep(0.1)
        await super().drain()


class Twin(Publisher):
    """Publishes on its old connection once its new one has done so (I15)."""

    def __init__(self, world: World, name: str, topic: str) -> None:
        super().__init__(world, name, False, [(topic, 1, False)], window=4, interval=0.2)

    async def life(self) -> None:
        old, topic = self.client.link, self.topics[0][0]
        if old is not None:
            number = self.history.sent(topic)  # It may arrive, but only before the next one.
            self.history.topics[topic].publications[-1].is_superseded = True
            self.slip()
        if not await self.come():
            await asyncio.sleep(0.05)
            return
        self.publish()
        if old is not None:
            old.transport.write(publish_packet(5, topic, payload_of(self.name, topic, number), 1,
                                               self.client.free_identifier()))
        await self.publish_until(self.history.now() + self.world.between(0.5, 3))


class Asker(Subscriber):
    """Subscribes to a new topic, and publishes to it without waiting for the SUBACK (I6)."""

    async def stay(self, least: float, most: float) -> None:
        history = self.history
        # It asks ever more seldom, because it keeps all its subscriptions.
        if self.world.random.random() * len(self.filters) < 4:
            topic, asked = f"echo/{self.name}/{len(self.filters)}", history.now()
            history.topic(topic, self.name, 1)
            self.filters.append((topic, 1, ""))
            asyncio.get_running_loop().call_soon(self.ask, topic)  # right behind the SUBSCRIBE
            await self.subscribe()
            for x in history.members[self.name].subscriptions:
                if x.filter == topic:
                    x.granted = asked
        await super().stay(least, most)

    def ask(self, topic: str) -> None:
        number = self.history.sent(topic)
        self.client.publish(topic, payload_of(self.name, topic, number), 1, (topic, number))


class Worker(Subscriber):
    """A member of a group that keeps its connection, so that the group seldom changes (I14)."""

    async def stay(self, least: float, most: float) -> None:
        await super().stay(10 * most, 20 * most)


class Browser(Subscriber):
    """Has what is retained sent to its durable session again and again."""

    def __init__(self, *words: Any, **more: Any) -> None:
        super().__init__(*words, **more)
        self.retain_handling = 0

    async def stay(self, least: float, most: float) -> None:
        until = self.history.now() + self.world.between(least, most)
        while self.client.connected and not self.world.draining \
                and self.history.now() < until:
            self.granted.discard(self.filters[0])
            await self.subscribe()
            await self.world.pause(0.05, 0.4)


class Wills(Role):
    """Has a will, and ends in every way there is."""

    def __init__(self, world: World, name: str, durable: bool,
                 delay: int, version: int = 5) -> None:
        super().__init__(world, name, durable, version=version)
        self.will_delay = delay

    async def life(self) -> None:
        world = self.world
        if not await self.come():
            await asyncio.sleep(0.05)
            return
        await self.stay(0.1, 2)
        if world.draining:
            return
        how = world.random.random()
        if how > 0.8:
            self.slip()
            return
        if how > 0.6 and self.client.connected and self.will \
                and self.address.port is not None:
            self.leaving = "disconnected"
            self.will.goodbye = self.history.now()
            self.client.hurry_away()
            return
        await self.leave(politely=how < 0.5, reason=0 if how < 0.4 else 4)
        await world.pause(0.1, 2)

    async def drain(self) -> None:
        await self.leave(politely=False)


class Watcher(Role):
    """Gets all wills."""

    def __init__(self, world: World) -> None:
        super().__init__(world, "watcher", True)
        self.filters = [("will/#", 2, "")]

    def on_message(self, message: Message) -> None:
        client, number = message.payload.decode().split(" ")
        if message.topic != f"will/{client}":
            self.history.violated("payload", f"{message.topic}: will of "
                                             f"{client}")
        self.history.will_came(client, int(number))

    async def life(self) -> None:
        if not await self.come():
            await asyncio.sleep(0.05)
            return
        await self.stay(1, 8)
        if self.client.connected and not self.world.draining:
            self.slip()


class Reader(Role):
    """Asks for what is retained, as one who never was here."""

    def __init__(self, world: World, name: str, topic_filter: str,
                 topics: list[str]) -> None:
        super().__init__(world, name, False)
        self.filters = [(topic_filter, 1, "")]
        self.retain_handling = 0
        self.topics = topics
        self.seen: dict[str, list[tuple[int, bool]]] = {}

    def on_message(self, message: Message) -> None:
        super().on_message(message)
        number = int(message.payload.split(b" ")[3])
        self.seen.setdefault(message.topic, []).append(
            (number, message.retain))

    async def read(self) -> bool:
        history = self.history
        self.seen = {}
        asked = history.now()
        expected = [x for x in self.topics
                    if any(t < asked for t, _ in
                           history.topics[x].accepted[:1])]
        if not await self.come():
            await asyncio.sleep(0.05)
            return False
        # A read waits for as long as its shard has no leader.
        granted = history.now()
        until = granted + PERSISTENCE * self.world.patience
        while self.client.connected and history.now() < until \
                and not all(x in self.seen for x in expected):
            await asyncio.sleep(0.05)
        self.on_waited("read of retained messages", history.now() - granted)
        # The test may keep the rest from coming.
        whole = self.client.connected and self.address.silent_until < asked
        await self.leave(politely=True)
        for x in expected:
            numbers = [n for n, retain in self.seen.get(x, []) if retain]
            live = len(self.seen.get(x, [])) > len(numbers)
            history.retained_read(self.name, x, asked, numbers,
                                  whole and not live)
        history.counts["retained reads"] += len(expected)
        return whole

    async def life(self) -> None:
        await self.read()
        await self.world.pause(0.1, 1)

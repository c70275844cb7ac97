"""A network between two parties that a test breaks while they talk.

A `FaultProxy` listens on loopback and passes what it gets to one target. Each
direction has its own faults (`Way`), for all its connections, now and later.
A `Mesh` has a proxy from each of several parties to each other one.

TCP hides the loss of packets, so this cannot lose them. To the parties a lost
packet looks like a stall of 200 to 400 ms.
"""

import asyncio
import collections
import contextlib
import socket
import struct
from collections.abc import Iterable

FULL = 1 << 20  # bytes of a connection on the way; more are not read


class Line:
    """Connections that share a rate take turns on it."""

    def __init__(self) -> None:
        self.free_at = 0.0

    def occupy(self, now: float, seconds: float) -> float:
        """@returns when the caller has its next turn."""
        self.free_at = max(now, self.free_at) + seconds
        return self.free_at


class Way:
    """One direction, and what is wrong with it."""

    def __init__(self) -> None:
        self.delay = 0.0  # seconds that every byte takes
        self.rate = 0.0  # bytes a second of each connection; 0: no limit
        self.line: Line | None = None  # If set, the rate is that of all its connections together.
        self.passed = 0  # bytes
        self.swallowed = 0
        self.stalled = False
        self.cut = False
        self.flips = 0  # bytes that are still to be changed
        self.flows: set["Flow"] = set()

    @property
    def held(self) -> int:
        """The number of bytes that are delayed or stalled."""
        return sum(x.size for x in self.flows)

    def set_delay(self, seconds: float) -> None:
        """For what comes from now on; the order is kept."""
        self.delay = seconds

    def set_rate(self, bytes_a_second: float, line: Line | None = None) -> None:
        self.rate = bytes_a_second
        self.line = line
        self.pump()

    def stall(self) -> None:
        """Nothing passes, and nothing is lost: it comes after `go_on`."""
        self.stalled = True

    def go_on(self) -> None:
        self.stalled = False
        self.pump()

    async def stall_for(self, seconds: float) -> None:
        self.stall()
        await asyncio.sleep(seconds)
        self.go_on()

    def swallow(self) -> None:
        """Cuts silently: takes everything, passes nothing, not even the end of
        a connection."""
        self.cut = True

    def mend(self) -> None:
        """New connections pass. One that has lost something never does again,
        since its bytes would be out of step."""
        self.cut = False

    def change_byte(self, count: int = 1) -> None:
        """Inverts a byte in each of the next so many pieces of data."""
        self.flips += count

    def pump(self) -> None:
        for x in list(self.flows):
            x.pump()


class Flow:
    """What one connection has under way in one direction."""

    def __init__(self, link: "Link", way: Way, source: asyncio.Transport,
                 sink: asyncio.Transport) -> None:
        self.link = link
        self.way = way
        self.source = source
        self.sink = sink
        # When it is due, and data; b"" is the end of the stream, None a reset.
        self.queue: collections.deque[tuple[float, bytes | None]] = \
            collections.deque()
        self.ended = False  # the sink was told the end
        self.size = 0
        self.lossy = False
        self.choked = False  # the sink takes no more
        self.paused = False  # the source is not read
        self.free_at = 0.0  # when the rate allows the next byte
        self.timer: asyncio.TimerHandle | None = None
        self.loop = asyncio.get_running_loop()
        way.flows.add(self)

    def feed(self, data: bytes | None) -> None:
        way = self.way
        if way.flips and data:
            way.flips -= 1
            at = len(data) // 2
            data = data[:at] + bytes([data[at] ^ 0xFF]) + data[at + 1:]
        if data and not (self.queue or way.delay or way.rate or way.stalled
                         or self.choked):
            self.pass_on(data)
            return
        self.queue.append((self.loop.time() + way.delay, data))
        self.size += len(data or b"")
        self.pump()

    def pass_on(self, data: bytes | None) -> None:
        way, sink = self.way, self.sink
        if way.cut or self.lossy:
            self.lossy = True
            way.swallowed += len(data or b"")
        elif sink.is_closing():
            pass
        elif data is None:
            reset(sink)
        elif data:
            way.passed += len(data)
            sink.write(data)
        else:
            self.ended = True
            with contextlib.suppress(OSError):  # that side is gone already
                sink.write_eof()
            self.link.close_if_done()

    def pump(self) -> None:
        """Passes what may pass now, and sets a timer for the rest."""
        way = self.way
        if self.timer is not None:
            self.timer.cancel()
            self.timer = None
        while self.queue and not (way.stalled or self.choked):
            due, data = self.queue[0]
            now = self.loop.time()
            if way.rate:
                due = max(due, self.free_at)
            if due > now:
                self.timer = self.loop.call_at(due, self.pump)
                break
            self.queue.popleft()
            if way.rate and data:
                # A hundredth of a second's worth at a time.
                most = max(1, int(way.rate / 100))
                if len(data) > most:
                    self.queue.appendleft((due, data[most:]))
                    data = data[:most]
                seconds = len(data) / way.rate
                self.free_at = way.line.occupy(now, seconds) if way.line else now + seconds
            self.size -= len(data or b"")
            self.pass_on(data)
        self.hold_back()

    def hold_back(self) -> None:
        full = self.choked or self.size > FULL
        if full != self.paused and not self.source.is_closing():
            self.paused = full
            if full:
                self.source.pause_reading()
            else:
                self.source.resume_reading()

    def choke(self, choked: bool) -> None:
        self.choked = choked
        if choked:
            self.hold_back()
        else:
            self.pump()

    def end(self) -> None:
        if self.timer is not None:
            self.timer.cancel()
        self.way.flows.discard(self)


class End(asyncio.Protocol):
    """The proxy's side of one of the two connections of a link."""

    def __init__(self, link: "Link") -> None:
        self.link = link
        self.transport: asyncio.Transport | None = None
        self.out: Flow | None = None  # what comes from here
        self.into: Flow | None = None  # what goes there

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport
        self.link.made(self)

    def data_received(self, data: bytes) -> None:
        request = self.link.proxy.unanswered
        if self is self.link.near and self.into and request is not None:
            self.into.lossy |= request in data
        if self.out is not None:
            self.out.feed(data)
        else:
            self.link.proxy.there.swallowed += len(data)

    def eof_received(self) -> bool:
        if self.out is not None:
            self.out.lossy |= self.link.proxy.half_open
            self.out.feed(b"")
        return True  # the other direction goes on

    def pause_writing(self) -> None:
        if self.into is not None:
            self.into.choke(True)

    def resume_writing(self) -> None:
        if self.into is not None:
            self.into.choke(False)

    def connection_lost(self, error: Exception | None) -> None:
        self.transport = None
        if error is not None and self.out is not None:
            self.out.lossy |= self.link.proxy.half_open
            self.out.feed(None)
        self.link.forget_if_gone()


class Link:
    """A connection through the proxy, which is two."""

    def __init__(self, proxy: "FaultProxy") -> None:
        self.proxy = proxy
        self.near = End(self)
        self.far = End(self)
        self.connecting: asyncio.Task[None] | None = None
        proxy.links.add(self)

    def made(self, end: End) -> None:
        near = self.near.transport
        if end is self.near:
            # Nobody hears a connection that begins while either way is cut.
            if not (self.proxy.there.cut or self.proxy.back.cut):
                self.connecting = asyncio.ensure_future(self.connect())
            return
        far = end.transport
        assert far is not None
        if near is None or near.is_closing():
            far.abort()
            return
        self.near.out = self.far.into = Flow(self, self.proxy.there, near, far)
        self.far.out = self.near.into = Flow(self, self.proxy.back, far, near)
        near.resume_reading()

    async def connect(self) -> None:
        # This runs before the first read. In `connection_made` it would have no
        # effect with Python before 3.11.4, and the first bytes would be lost.
        if self.near.transport is not None:
            self.near.transport.pause_reading()
        try:
            await asyncio.get_running_loop().create_connection(
                lambda: self.far, *self.proxy.next_target())
        except OSError:
            self.reset()

    def close_if_done(self) -> None:
        """Once both sides were told that the other one is done."""
        if all(x.out is not None and x.out.ended
               for x in (self.near, self.far)):
            for x in (self.near, self.far):
                if x.transport is not None:
                    x.transport.close()

    def forget_if_gone(self) -> None:
        if self.near.transport is None and self.far.transport is None:
            for x in (self.near.out, self.far.out):
                if x is not None:
                    x.end()
            self.proxy.links.discard(self)

    def is_broken(self) -> bool:
        """It lost something, or one side is gone."""
        if self.connecting is not None and not self.connecting.done():
            return False
        return any(x.transport is None or x.out is None or x.out.lossy
                   for x in (self.near, self.far))

    def reset(self) -> None:
        for x in (self.near, self.far):
            if x.transport is not None:
                reset(x.transport)


def reset(transport: asyncio.Transport) -> None:
    """Ends it with RST."""
    if not transport.is_closing():
        transport.get_extra_info("socket").setsockopt(
            socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    transport.abort()


class FaultProxy:
    """Passes connections to one target, with the faults that a test sets.

    Whoever connects while the target does not listen is accepted and reset;
    `refuse` has it refused, as it would be without a proxy.
    """

    def __init__(self, host: str = "127.0.0.1", port: int = 0) -> None:
        """@param host, port  the target; `target` may be changed later"""
        self.target = host, port
        self.there = Way()  # from those who connect to the target
        self.back = Way()
        self.half_open = False  # a side that ends is not noticed by the other
        self.unanswered: bytes | None = None
        self.links: set[Link] = set()
        self.server: asyncio.Server | None = None
        # Keeps the port while connections are refused: bound, not listening.
        self.keeper = self.bound(0)
        self.port: int = self.keeper.getsockname()[1]

    def next_target(self) -> tuple[str, int]:
        """For each new connection."""
        return self.target

    @staticmethod
    def bound(port: int) -> socket.socket:
        made = socket.socket()
        made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        made.bind(("127.0.0.1", port))
        return made

    async def start(self) -> "FaultProxy":
        """Accepts, from now on or again."""
        if self.server is None:
            self.server = await asyncio.get_running_loop().create_server(
                lambda: Link(self).near, sock=self.bound(self.port),
                backlog=1000)
        return self

    def swallow_answers_to(self, request: bytes) -> None:
        """A connection on which these bytes reach the target hears no more."""
        self.unanswered = request

    def refuse(self) -> None:
        """New connections are refused, until `start`; others go on."""
        if self.server is not None:
            self.server.close()
            self.server = None

    def reset(self) -> int:
        """Ends all connections with RST. @returns their number."""
        links = list(self.links)
        for x in links:
            x.reset()
        return len(links)

    async def heal(self) -> None:
        """Without faults from now on. Connections that lost something, or of
        which one side is gone, are reset."""
        self.half_open = False
        self.unanswered = None
        for way in (self.there, self.back):
            way.delay = way.rate = way.flips = 0
            way.cut = False
            way.go_on()
        for x in list(self.links):
            if x.is_broken():
                x.reset()
        await self.start()

    def close(self) -> None:
        self.refuse()
        self.reset()
        self.keeper.close()


class Mesh:
    """A proxy from each party to each other one.

    Its ports are there before the parties are, so that each can be told where
    it finds the others: `port(source, target)`.
    """

    def __init__(self, names: Iterable[str]) -> None:
        self.names = list(names)
        self.proxies = {(a, b): FaultProxy() for a in self.names
                        for b in self.names if a != b}

    async def start(self) -> "Mesh":
        for x in self.proxies.values():
            await x.start()
        return self

    def port(self, source: str, target: str) -> int:
        return self.proxies[source, target].port

    def listens(self, name: str, port: int, host: str = "127.0.0.1") -> None:
        """Where that party really is."""
        for x in self.proxies_to(name):
            x.target = host, port

    def proxies_to(self, name: str) -> list[FaultProxy]:
        return [x for (_, b), x in self.proxies.items() if b == name]

    def ways(self, source: str, target: str) -> list[Way]:
        """What the one says to the other, whoever has connected."""
        return [self.proxies[source, target].there,
                self.proxies[target, source].back]

    def ways_of(self, name: str) -> list[Way]:
        """All to and from that party."""
        return [way for x in self.names if x != name
                for way in self.ways(name, x) + self.ways(x, name)]

    def set_line(self, name: str, bytes_a_second: float, delay: float) -> None:
        """Puts that party behind one line, with this rate and delay in each direction."""
        inward, outward = Line(), Line()
        for other in set(self.names) - {name}:
            for line, ways in ((inward, self.ways(other, name)), (outward, self.ways(name, other))):
                for way in ways:
                    way.set_delay(delay)
                    way.set_rate(bytes_a_second, line)

    def close(self) -> None:
        for x in self.proxies.values():
            x.close()

"""Clients that time single steps, for `./dev bench cluster`: the generator counts
messages, these see what one client has to wait for."""

import contextlib
import heapq
import selectors
import socket
import time

from bench_brokers import RunFailed
from tests.support.packets import CONNACK, connect_packet, publish_packet, subscribe_packet

DEADLINE_S = 30
VERSION = 4  # MQTT 3.1.1, whose answers have a fixed size


def connect(port: int, name: str,
            clean: bool = True) -> tuple[socket.socket, float]:
    """@returns the connection, and the seconds from CONNECT to CONNACK."""
    client = socket.create_connection(("127.0.0.1", port), DEADLINE_S)
    client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    request = connect_packet(VERSION, name, clean)
    began = time.perf_counter()
    client.sendall(request)
    answer = client.recv(4, socket.MSG_WAITALL)
    passed = time.perf_counter() - began
    if len(answer) != 4 or answer[0] != CONNACK << 4 or answer[3]:
        client.close()
        raise RunFailed(f"the answer to CONNECT of {name} is {answer!r}")
    return client, passed


def subscribe(client: socket.socket, topic_filter: str, qos: int) -> None:
    client.sendall(subscribe_packet(VERSION, topic_filter, qos))
    answer = client.recv(5, socket.MSG_WAITALL)
    if answer != bytes((0x90, 3, 0, 1, qos)):
        raise RunFailed(f"the answer to SUBSCRIBE {topic_filter} is {answer!r}")


def keep_everything(port: int, topic_filter: str) -> None:
    """A durable session that is away, so that an acknowledgement promises
    something."""
    client, _ = connect(port, "bench-keeper", clean=False)
    with client:
        subscribe(client, topic_filter, 1)
        client.sendall(b"\xe0\0")


def takeovers(ports: list[int], count: int) -> list[float]:
    """Seconds to CONNACK of a client that comes again, at each port in turn,
    while its connection at the one before is open."""
    found = []
    before, _ = connect(ports[-1], "bench-mover", clean=False)
    for i in range(count):
        now, passed = connect(ports[i % len(ports)], "bench-mover", clean=False)
        found.append(passed)
        before.close()
        before = now
    before.close()
    return found


def hops(source: int, target: int, count: int) -> list[float]:
    """Seconds that messages of QoS 0 take from a client at one port to another
    client at the other port, one at a time."""
    receiver, _ = connect(target, "bench-receiver")
    sender, _ = connect(source, "bench-sender")
    found = []
    with receiver, sender:
        subscribe(receiver, "bench/hop", 0)
        message = publish_packet(VERSION, "bench/hop", bytes(64))
        for _ in range(count):
            began = time.perf_counter()
            sender.sendall(message)
            if len(receiver.recv(len(message), socket.MSG_WAITALL)) != len(message):
                raise RunFailed("the receiver was disconnected")
            found.append(time.perf_counter() - began)
            time.sleep(0.0005)  # each message is alone
    return found


class Publisher:
    """One message in flight, and a moment of rest after each PUBACK."""

    def __init__(self, number: int, port: int):
        self.number, self.port = number, port  # index of its port
        self.link: socket.socket | None = None
        self.acked_at = time.monotonic()
        self.pause = 0.0  # the longest between two PUBACKs


class Publishers:
    """They are served by nodes that may end: who loses its connection goes to
    the next port at once, and publishes what was in flight again."""

    REST_S, RETRY_S = 0.02, 0.05

    def __init__(self, ports: list[int], count: int):
        self.ports = ports
        self.selector = selectors.DefaultSelector()
        self.all = [Publisher(i, i % len(ports)) for i in range(count)]
        # When it is a publisher's turn to connect or publish.
        self.due = [(0.0, x.number) for x in self.all]

    def __enter__(self) -> "Publishers":
        return self

    def __exit__(self, *_) -> None:
        for x in self.all:
            if x.link:
                x.link.close()
        self.selector.close()

    def run(self, seconds: float) -> None:
        until = time.monotonic() + seconds
        while (now := time.monotonic()) < until:
            while self.due and self.due[0][0] <= now:
                self.act(self.all[heapq.heappop(self.due)[1]])
            wait = min(until, self.due[0][0] if self.due else until) - now
            for key, _ in self.selector.select(max(0.0, wait)):
                self.read(key.data)

    def longest_pauses(self, seconds: float) -> list[float]:
        """Of each one, from now on. Who is not served at the end has waited
        until then."""
        for x in self.all:
            x.pause = 0.0
        self.run(seconds)
        now = time.monotonic()
        return [max(x.pause, now - x.acked_at) for x in self.all]

    def later(self, x: Publisher, seconds: float) -> None:
        heapq.heappush(self.due, (time.monotonic() + seconds, x.number))

    def act(self, x: Publisher) -> None:
        try:
            if x.link:
                x.link.sendall(publish_packet(VERSION, f"bench/pause/{x.number}",
                                              bytes(64), qos=1))
                return
            x.link = socket.create_connection(
                ("127.0.0.1", self.ports[x.port]), 1)
            self.selector.register(x.link, selectors.EVENT_READ, x)
            x.link.sendall(connect_packet(VERSION, f"bench-publisher-{x.number}"))
        except OSError:
            self.lose(x)

    def read(self, x: Publisher) -> None:
        assert x.link
        answer = b""
        with contextlib.suppress(OSError):
            answer = x.link.recv(4, socket.MSG_WAITALL)
        if len(answer) != 4 or (answer[0] == CONNACK << 4 and answer[3]):
            self.lose(x)
        elif answer[0] == CONNACK << 4:
            self.later(x, 0)
        else:
            now = time.monotonic()
            x.pause = max(x.pause, now - x.acked_at)
            x.acked_at = now
            self.later(x, self.REST_S)

    def lose(self, x: Publisher) -> None:
        if x.link:
            with contextlib.suppress(KeyError):
                self.selector.unregister(x.link)
            x.link.close()
        x.link = None
        x.port = (x.port + 1) % len(self.ports)
        self.later(x, self.RETRY_S)

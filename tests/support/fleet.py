"""Many durable clients that exchange QoS 2 messages, and reconnect when they are disconnected."""

import asyncio
import collections
import contextlib
import itertools
import resource
import threading
from collections.abc import Coroutine, Sequence
from typing import Any

from tests.support.packets import Message
from tests.support.session_client import Client, Observer, Refused
from tests.support.waiting import wait_until

TOPICS = "fleet/#"


class Device(Observer):
    """One client. It receives on its own topic, and publishes on that of the next one."""

    def __init__(self, fleet: "Fleet", number: int) -> None:
        self.fleet = fleet
        self.number = number
        # Acknowledgements are delayed, so that a disconnect finds messages in flight.
        self.client = Client(f"device-{number}", self, expiry=3_600, ack_delay=0.2)
        self.subscribed = False
        self.latest = -1

    def on_message(self, message: Message) -> None:
        serial = int(message.payload)
        if serial in self.fleet.received:
            self.fleet.duplicates += 1
        elif serial < self.latest:
            self.on_violation("I3", f"message {serial} arrived after {self.latest}")
        self.latest = max(self.latest, serial)
        self.fleet.received.add(serial)

    def on_accepted(self, context: Any, reason: int) -> None:
        if reason >= 0x80:
            self.on_violation("I1", f"message {context} was refused with {reason:#x}")
        self.fleet.accepted.append(context)

    def on_connected(self, session_present: bool) -> None:
        if self.subscribed and not session_present:
            self.on_violation("I1", "the session is lost")

    def on_closed(self) -> None:
        self.fleet.disconnects[self.client.reason_of_end] += 1
        self.fleet.in_flight_at_disconnect += self.client.under_way + len(self.client.received)

    def on_violation(self, invariant: str, text: str) -> None:
        if "without DUP" in text:
            self.fleet.duplicates += 1
        self.fleet.violations.append(f"{self.client.client_id}: {invariant}: {text}")

    async def run(self, port: int, reconnect_port: int, first_logins: asyncio.Semaphore) -> None:
        async with first_logins:
            while not self.subscribed:
                await self.connect(port)
                with contextlib.suppress(OSError):
                    granted = await self.client.subscribe([(f"fleet/{self.number}", 2)],
                                                          timeout=120)
                    self.subscribed = granted == [2]
        while True:
            await asyncio.shield(self.client.ended)
            await self.connect(reconnect_port)

    async def connect(self, port: int) -> None:
        while self.client.link is None:
            try:
                await self.client.connect("127.0.0.1", port, timeout=120)
            except (OSError, Refused):
                await asyncio.sleep(0.2)


class Fleet:
    """Runs the clients on a thread of its own. The constructor waits until all have subscribed.

    @param ports            are shared evenly among the clients
    @param rate             messages per second, of all clients together
    @param reconnect_ports  replace `ports` after a disconnect; by default, a client keeps its port
    """

    def __init__(self, ports: Sequence[int], size: int, rate: int,
                 reconnect_ports: Sequence[int] = ()) -> None:
        _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
        self.sent = 0
        self.accepted: list[int] = []
        self.received: set[int] = set()
        self.duplicates = 0  # messages that arrived again as if they were new
        self.in_flight_at_disconnect = 0
        self.disconnects: collections.Counter[int | None] = collections.Counter()  # by reason
        self.violations: list[str] = []
        self.publishes = True
        self.devices = [Device(self, i) for i in range(size)]
        self.tasks: list[asyncio.Task[None]] = []
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever)
        self.thread.start()
        try:
            first_logins = asyncio.Semaphore(200)
            for device, port, reconnect_port in zip(self.devices, itertools.cycle(ports),
                                                    itertools.cycle(reconnect_ports or ports)):
                self.spawn(device.run(port, reconnect_port, first_logins))
            wait_until(lambda: all(x.subscribed for x in self.devices),
                       "not all clients have subscribed", patience=300, interval=0.1)
            self.spawn(self.publish(rate))
        except BaseException:
            self.close()
            raise

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        self.loop.call_soon_threadsafe(lambda: self.tasks.append(self.loop.create_task(work)))

    async def publish(self, rate: int) -> None:
        senders = itertools.cycle(self.devices)
        while self.publishes:
            for device in itertools.islice(senders, max(1, rate // 20)):
                if device.client.connected and device.client.under_way < 8:
                    receiver = (device.number + 1) % len(self.devices)
                    device.client.publish(f"fleet/{receiver}", b"%d" % self.sent, 2, self.sent)
                    self.sent += 1
            await asyncio.sleep(0.05)

    def wait_until_connected(self) -> None:
        wait_until(lambda: all(x.client.connected for x in self.devices),
                   "not all clients have reconnected", patience=120, interval=0.1)

    def finish(self) -> None:
        """Stops publishing, and checks that every message has arrived exactly once."""
        self.publishes = False
        wait_until(lambda: len(self.received) >= self.sent and len(self.accepted) >= self.sent,
                   lambda: f"of {self.sent} messages, {len(self.accepted)} were acknowledged and "
                           f"{len(self.received)} arrived; {self.violations[:5]}", patience=120)
        assert not self.violations, self.violations[:10]
        assert self.duplicates == 0, f"{self.duplicates} messages arrived twice"

    def close(self) -> None:
        async def end() -> None:
            for task in self.tasks:
                task.cancel()
            await asyncio.wait(self.tasks, timeout=5)
            for device in self.devices:
                device.client.abort()
            await asyncio.sleep(0)
        asyncio.run_coroutine_threadsafe(end(), self.loop).result()
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()

    def __enter__(self) -> "Fleet":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

"""What the clients of a crash test share: the addresses of the broker, and how
far the test has come."""

import asyncio
import collections
import dataclasses
import random

from tests.crash.history import FOREVER, History


@dataclasses.dataclass(eq=False)
class Address:
    """Where a broker can be reached; only the test knows whether it can."""
    name: str
    host: str = "127.0.0.1"
    port: int | None = None  # None: nothing listens there
    silent_until: float = -FOREVER  # the test keeps it from answering
    disk_full: bool = False  # it may refuse what needs to be stored


class World:
    """@param patience  seconds within which a node without a fault has to answer (I12)"""

    def __init__(self, history: History, pick: random.Random,
                 names: tuple[str, ...] = ("a",),
                 patience: float = 30.0) -> None:
        self.history = history
        self.random = pick
        self.addresses = [Address(x) for x in names]
        self.patience = history.patience = patience
        self.draining = False
        self.finished = False
        self.up = asyncio.Event()  # somewhere
        self.homes: collections.Counter[str] = collections.Counter()

    def opened(self, ports: dict[str, int]) -> None:
        """These addresses serve, for the first time or again."""
        for x in self.addresses:
            x.port = ports.get(x.name, x.port)
        self.up.set()

    def gone(self, names: tuple[str, ...]) -> None:
        """Nothing listens at these addresses."""
        for x in self.addresses:
            if x.name in names:
                x.port = None
        if all(x.port is None for x in self.addresses):
            self.up.clear()

    def silent(self, names: tuple[str, ...], silent: bool = True) -> None:
        """These addresses do not answer any more, or do so again."""
        for x in self.addresses:
            if x.name in names:
                x.silent_until = FOREVER if silent else self.history.now()

    def home_of(self, role: str) -> Address:
        """Where the next client of a role begins: each role is everywhere."""
        self.homes[role] += 1
        return self.addresses[(self.homes[role] - 1) % len(self.addresses)]

    def another(self, address: Address) -> Address:
        """Any but that one, if there is any. It may be down, too."""
        others = [x for x in self.addresses if x is not address]
        return self.random.choice(others or [address])

    def between(self, least: float, most: float) -> float:
        return self.random.uniform(least, most)

    async def pause(self, least: float, most: float) -> None:
        """A pause that the end of the load cuts short."""
        until = asyncio.get_running_loop().time() + self.between(least, most)
        while not self.draining:
            left = until - asyncio.get_running_loop().time()
            if left <= 0:
                return
            await asyncio.sleep(min(left, 0.2))

"""The bank's own programs, which are redeployed, scaled and broken: backends and hook servers."""

import abc
import asyncio
import collections
import signal
from typing import Generic, TypeVar

from scripts.bank import fleet
from tests.crash.load import end_all
from tests.soak.clients import Backend, Network
from tests.soak.installation import HOOK_CHECK_S, Installation
from tests.soak.plan import INSTANCES, INSTANCES_MAX
from tests.soak.progress import HOOK_SERVER
from tests.support import processes
from tests.support.targets.daemon import Daemon

#: Instances hang for so many seconds before a crash, so that they take messages with them.
HANG_BEFORE_CRASH_S = 1

Slot = TypeVar("Slot")


class Service(abc.ABC, Generic[Slot]):
    """A new instance gets the slot that has been free for longest, and not its predecessor's."""

    def __init__(self, slots: list[Slot]) -> None:
        self.free = collections.deque(slots)
        self.running: list[Slot] = []  # the oldest first

    @abc.abstractmethod
    async def start(self, slot: Slot) -> None:
        """Returns when the instance serves."""

    @abc.abstractmethod
    async def stop(self, slot: Slot, is_graceful: bool) -> None:
        """Returns when the instance has ended."""

    @abc.abstractmethod
    def freeze(self, slot: Slot) -> None:
        """The instance keeps its connections, and answers nothing until it is stopped."""

    async def resize(self, count: int, is_graceful: bool = True) -> None:
        while len(self.running) < count:
            self.running.append(self.free.popleft())
            await self.start(self.running[-1])
        while len(self.running) > count:
            self.free.append(self.running.pop(0))
            await self.stop(self.free[-1], is_graceful)

    async def redeploy(self, seconds: float) -> None:
        for _ in range(INSTANCES):
            await self.resize(INSTANCES + 1)
            await self.resize(INSTANCES)
            await asyncio.sleep(seconds / INSTANCES)

    async def scale(self, seconds: float) -> None:
        for count in (INSTANCES_MAX, 1):
            await self.resize(count)
            await asyncio.sleep(seconds / 2)
        await self.resize(INSTANCES)

    async def hang(self, seconds: float) -> None:
        """One instance hangs, until it is killed and replaced."""
        await self.replace_broken(1, seconds, 0)

    async def crash(self, seconds: float) -> None:
        """All instances are killed, and their successors come late."""
        await self.replace_broken(INSTANCES, HANG_BEFORE_CRASH_S, seconds)

    async def replace_broken(self, count: int, hung_s: float, away_s: float) -> None:
        for slot in self.running[:count]:
            self.freeze(slot)
        await asyncio.sleep(hung_s)
        await self.resize(INSTANCES - count, is_graceful=False)
        await asyncio.sleep(away_s)
        await self.resize(INSTANCES)


class Backends(Service[fleet.Plan]):
    """The members of the shared group. Their faults excuse no wait and no drop of any client."""

    def __init__(self, network: Network, installation: Installation,
                 plans: list[fleet.Plan]) -> None:
        super().__init__(plans)
        self.network = network
        self.installation = installation
        self.instances: dict[str, tuple[Backend, asyncio.Task[None]]] = {}

    async def start(self, slot: fleet.Plan) -> None:
        backend, port = Backend(self.network, slot), self.installation.balancers[0].port
        self.instances[slot.name] = backend, self.network.tasks.spawn(backend.run(port))
        await self.network.until_connected([backend])

    async def stop(self, slot: fleet.Plan, is_graceful: bool) -> None:
        backend, task = self.instances.pop(slot.name)
        if is_graceful:
            await backend.leave()
        await end_all([task])
        self.network.clients.remove(backend)

    def freeze(self, slot: fleet.Plan) -> None:
        self.instances[slot.name][0].is_hung = True


class HookServers(Service[Daemon]):
    """A hang or a crash excuses only the waits of hooked devices, and never a drop."""

    def __init__(self, network: Network, installation: Installation) -> None:
        super().__init__(installation.hook_servers)
        self.excuses = network.record.progress.excuses

    async def start(self, slot: Daemon) -> None:
        slot.start()
        try:
            await processes.until_ready([slot], processes.Observer())
        except processes.Failed as error:  # That would blame the broker.
            raise ChildProcessError(str(error)) from None
        await asyncio.sleep(2 * HOOK_CHECK_S)

    async def stop(self, slot: Daemon, is_graceful: bool) -> None:
        if is_graceful:
            await asyncio.to_thread(slot.end, signal.SIGTERM)
        else:
            slot.kill()

    def freeze(self, slot: Daemon) -> None:
        slot.stop()

    async def replace_broken(self, count: int, hung_s: float, away_s: float) -> None:
        self.excuses.fault("broken hook server", [HOOK_SERVER])
        await super().replace_broken(count, hung_s, away_s)
        self.excuses.healed([HOOK_SERVER])

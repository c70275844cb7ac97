"""A `FaultProxy` on a thread of its own, for tests that block."""

import asyncio
import contextlib
import socket
import threading
from collections.abc import Callable, Iterator

from tests.support.fault_proxy import FaultProxy
from tests.support.targets.threaded_server import Conversation, ThreadedServer
from tests.support.waiting import PATIENCE, wait_until


class PromptProxy(FaultProxy):
    """Without Nagle's algorithm, which holds up an answer of several pieces for 40 ms."""

    @staticmethod
    def bound(port: int) -> socket.socket:
        made = FaultProxy.bound(port)
        made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return made


class Network:
    """Between the broker and a target."""

    def __init__(self) -> None:
        self.proxy = PromptProxy()
        self.port = self.proxy.port
        self.address = f"127.0.0.1:{self.port}"
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()

    def lead_to(self, port: int) -> None:
        self.proxy.target = "127.0.0.1", port
        self.heal()

    def call(self, function: Callable[[], object]) -> None:
        """On the thread of the proxy."""
        async def run() -> None:
            function()
        asyncio.run_coroutine_threadsafe(run(), self.loop).result(PATIENCE)

    def heal(self) -> None:
        asyncio.run_coroutine_threadsafe(self.proxy.heal(), self.loop).result(PATIENCE)

    @contextlib.contextmanager
    def delayed(self, seconds: float) -> Iterator[None]:
        self.call(lambda: self.proxy.back.set_delay(seconds))
        try:
            yield
        finally:
            self.heal()

    @contextlib.contextmanager
    def silent(self, after: bytes = b"") -> Iterator[None]:
        """Loses the answers to requests with these bytes. Entered when one is lost."""
        before = self.proxy.back.swallowed
        self.call(lambda: self.proxy.swallow_answers_to(after))
        try:
            wait_until(lambda: self.proxy.back.swallowed > before, "the target gets no request")
            yield
        finally:
            self.heal()

    @contextlib.contextmanager
    def diverted(self, converse: Conversation) -> Iterator[None]:
        """Connections end, and new ones reach a stand-in."""
        usual = self.proxy.target
        with ThreadedServer(converse) as stand_in:
            self.lead_to(stand_in.port)
            self.call(self.proxy.reset)
            try:
                yield
            finally:
                self.proxy.target = usual
                self.call(self.proxy.reset)

    def lose_answer_to(self, request: bytes) -> None:
        with self.silent(request):
            pass

    def close(self) -> None:
        self.call(self.proxy.close)
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()

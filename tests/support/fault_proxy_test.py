#!/usr/bin/env python3
"""Each fault of the proxy, between a client and a server that echoes."""

import asyncio
import time
import unittest
from collections.abc import Callable

from tests.support.fault_proxy import FaultProxy, Mesh, reset

PATIENCE = 30.0


class Echo:
    """A server that says everything again."""

    def __init__(self) -> None:
        self.heard = b""
        self.began = self.ended = self.resets = 0  # connections

    async def start(self) -> int:
        self.server = await asyncio.start_server(self.serve, "127.0.0.1", 0)
        port: int = self.server.sockets[0].getsockname()[1]
        return port

    async def serve(self, reader: asyncio.StreamReader,
                    writer: asyncio.StreamWriter) -> None:
        self.began += 1
        try:
            while data := await reader.read(1 << 16):
                self.heard += data
                writer.write(data)
                await writer.drain()
        except ConnectionError:
            self.resets += 1
        self.ended += 1
        writer.close()


class Caller:
    def __init__(self, reader: asyncio.StreamReader,
                 writer: asyncio.StreamWriter) -> None:
        self.reader, self.writer = reader, writer

    async def hear(self, size: int) -> bytes:
        return await asyncio.wait_for(self.reader.readexactly(size), PATIENCE)

    async def say(self, data: bytes) -> bytes:
        """@returns the echo"""
        self.writer.write(data)
        return await self.hear(len(data))

    async def hears_nothing(self, seconds: float = 0.2) -> bool:
        try:
            await asyncio.wait_for(self.reader.read(1), seconds)
        except asyncio.TimeoutError:
            return True
        return False


class FaultProxyTest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        asyncio.get_running_loop().set_debug(False)  # unittest's is slow
        self.echo = Echo()
        self.proxy = await FaultProxy(port=await self.echo.start()).start()
        self.callers: list[Caller] = []

    async def asyncTearDown(self) -> None:
        for x in self.callers:
            x.writer.transport.abort()
        self.proxy.close()
        self.echo.server.close()
        await self.until(lambda: not self.proxy.links
                         and self.echo.ended == self.echo.began)

    async def until(self, condition: Callable[[], bool]) -> None:
        until = time.monotonic() + PATIENCE
        while not condition():
            self.assertLess(time.monotonic(), until)
            await asyncio.sleep(0.005)

    async def call(self) -> Caller:
        self.callers.append(Caller(*await asyncio.open_connection(
            "127.0.0.1", self.proxy.port)))
        return self.callers[-1]

    async def test_thousands_of_small_messages_a_second_pass(self) -> None:
        async def talk(caller: Caller) -> None:
            for i in range(500):
                self.assertEqual(b"%09d\n" % i, await caller.say(b"%09d\n" % i))

        callers = [await self.call() for _ in range(10)]
        began = time.process_time()  # others may use the machine, too
        await asyncio.gather(*map(talk, callers))
        rate = 2 * 500 * 10 / (time.process_time() - began)
        print(f"{rate:,.0f} messages a second of a core, which client and "
              "server have a part in")
        self.assertGreater(rate, 2000)

    async def test_large_data_passes_whole_also_to_slow_readers(self) -> None:
        caller = await self.call()
        data = bytes(range(256)) * 40_000  # 10 MB
        caller.writer.write(data)
        await asyncio.sleep(0.1)  # until all buffers between are full
        self.assertEqual(data, await caller.hear(len(data)))

    async def test_the_end_of_a_connection_passes(self) -> None:
        caller = await self.call()
        caller.writer.write(b"last words")
        caller.writer.write_eof()
        self.assertEqual(b"last words", await caller.reader.read())
        await self.until(lambda: self.echo.ended == 1 and not self.proxy.links)

    async def test_a_delay_holds_for_one_direction_and_keeps_the_order(
            self) -> None:
        caller = await self.call()
        await caller.say(b"x")
        self.proxy.there.set_delay(0.2)
        began = time.monotonic()
        for i in range(10):
            caller.writer.write(b"%d" % i)
            await asyncio.sleep(0.002)
        self.assertEqual(b"0123456789", await caller.hear(10))
        self.assertGreater(time.monotonic() - began, 0.2)
        self.proxy.there.set_delay(0)
        self.assertEqual(b"now", await caller.say(b"now"))

    async def test_a_rate_is_kept(self) -> None:
        caller = await self.call()
        self.proxy.back.set_rate(100_000)
        began = time.monotonic()
        await caller.say(b"x" * 30_000)
        self.assertGreater(time.monotonic() - began, 0.25)
        caller.writer.write(b"x" * 10_000_000)
        await self.until(lambda: len(self.echo.heard) > 100_000)
        self.proxy.back.set_rate(0)  # what waits passes at once
        await caller.hear(10_000_000)

    async def test_a_stall_loses_nothing(self) -> None:
        caller = await self.call()
        await caller.say(b"x")
        stall = asyncio.ensure_future(self.proxy.there.stall_for(0.3))
        await asyncio.sleep(0)
        caller.writer.write(b"later")
        self.assertTrue(await caller.hears_nothing())
        await stall
        self.assertEqual(b"later", await caller.hear(5))

    async def test_a_cut_is_silent_and_new_connections_pass_after_it(
            self) -> None:
        caller, idle = await self.call(), await self.call()
        await caller.say(b"x")
        await idle.say(b"y")
        self.proxy.there.swallow()
        caller.writer.write(b"lost")
        during = await self.call()  # accepted, and nobody is there
        during.writer.write(b"lost, too")
        self.assertTrue(await caller.hears_nothing())
        self.assertTrue(await during.hears_nothing(0.05))
        self.proxy.there.mend()
        caller.writer.write(b"out of step")
        self.assertTrue(await caller.hears_nothing())
        self.assertEqual(b"z", await idle.say(b"z"))
        self.assertEqual(b"new", await (await self.call()).say(b"new"))
        self.assertNotIn(b"lost", self.echo.heard)
        self.assertNotIn(b"step", self.echo.heard)

    async def test_a_reset_reaches_both_sides(self) -> None:
        caller = await self.call()
        await caller.say(b"x")
        self.proxy.reset()
        with self.assertRaises(ConnectionResetError):
            await caller.reader.read()
        await self.until(lambda: self.echo.ended == 1)

    async def test_a_reset_of_one_side_passes(self) -> None:
        caller = await self.call()
        await caller.say(b"x")
        transport = caller.writer.transport
        assert isinstance(transport, asyncio.Transport)
        reset(transport)
        await self.until(lambda: self.echo.resets == 1)

    async def test_one_byte_is_changed(self) -> None:
        caller = await self.call()
        self.proxy.there.change_byte()
        sent = b"a message"
        got = await caller.say(sent)
        self.assertEqual(1, sum(x != y for x, y in zip(sent, got)))
        self.assertEqual(sent, await caller.say(sent))

    async def test_half_open_connections_stay(self) -> None:
        caller = await self.call()
        await caller.say(b"x")
        self.proxy.half_open = True
        caller.writer.transport.abort()
        await asyncio.sleep(0.1)
        self.assertEqual(0, self.echo.ended)
        await self.proxy.heal()
        await self.until(lambda: self.echo.ended == 1)

    async def test_connections_are_refused_for_a_time(self) -> None:
        caller = await self.call()
        await caller.say(b"x")
        self.proxy.refuse()
        with self.assertRaises(ConnectionRefusedError):
            await self.call()
        self.assertEqual(b"old", await caller.say(b"old"))
        await self.proxy.start()
        self.assertEqual(b"new", await (await self.call()).say(b"new"))

    async def test_a_target_that_is_down_resets(self) -> None:
        self.echo.server.close()
        caller = await self.call()
        with self.assertRaises(ConnectionResetError):
            await caller.reader.read()

    async def test_a_mesh_cuts_one_direction_of_a_pair(self) -> None:
        mesh = await Mesh("abc").start()
        self.addCleanup(mesh.close)
        mesh.listens("b", self.proxy.target[1])
        self.assertEqual(6, len({x.port for x in mesh.proxies.values()}))
        caller = Caller(*await asyncio.open_connection(
            "127.0.0.1", mesh.port("a", "b")))
        self.callers.append(caller)
        await caller.say(b"x")
        for way in mesh.ways("b", "a"):
            way.swallow()
        caller.writer.write(b"heard")
        await self.until(lambda: b"heard" in self.echo.heard)
        self.assertTrue(await caller.hears_nothing())

    async def test_the_links_of_a_party_share_its_line(self) -> None:
        mesh = await Mesh("abc").start()
        self.addCleanup(mesh.close)
        mesh.listens("b", self.proxy.target[1])
        mesh.set_line("b", 100_000, 0)
        callers = [Caller(*await asyncio.open_connection("127.0.0.1", mesh.port(x, "b")))
                   for x in "ac"]
        self.callers += callers
        began = time.monotonic()
        await asyncio.gather(*(x.say(b"x" * 15_000) for x in callers))
        self.assertGreater(time.monotonic() - began, 0.25)


if __name__ == "__main__":
    unittest.main()

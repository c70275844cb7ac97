#!/usr/bin/env python3
"""A `fault_proxy.Mesh` in a process of its own: a test that is busy with its
clients would delay everything that the parties say to each other.

Run as a program, it is that process. It reads calls from its input, a JSON list
on each line, and answers each with a line when it is done.
"""

import asyncio
import inspect
import json
import subprocess
import sys
from collections.abc import Sequence

from tests.support.fault_proxy import Mesh

THERE, BACK = "there", "back"


class Part:
    """A proxy of the mesh, or one of its ways, by its name there."""

    def __init__(self, mesh: "MeshProcess", *path: str) -> None:
        self.mesh = mesh
        self.path = path

    def call(self, method: str, *values: float | str) -> int:
        """Has it done when this returns. @returns its result, if that is a number."""
        return self.mesh.ask([self.path, method, values])

    def get(self, counter: str) -> int:
        return self.mesh.ask([self.path, "", [counter]])

    def put(self, attribute: str, value: bool) -> None:
        self.mesh.ask([self.path, "", [attribute, value]])


class MeshProcess:
    """It accepts from the beginning."""

    def __init__(self, names: Sequence[str]) -> None:
        self.names = list(names)
        self.process = subprocess.Popen(
            [sys.executable, __file__, *names], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, text=True)
        self.ports: dict[str, int] = json.loads(self.read())

    def read(self) -> str:
        assert self.process.stdout is not None
        line = self.process.stdout.readline()
        if not line:
            raise RuntimeError("the process with the proxies has ended")
        return line

    def ask(self, what: object) -> int:
        assert self.process.stdin is not None
        self.process.stdin.write(json.dumps(what) + "\n")
        self.process.stdin.flush()
        return int(self.read())

    def port(self, source: str, target: str) -> int:
        return self.ports[source + target]

    def listens(self, name: str, port: int) -> None:
        Part(self).call("listens", name, port)

    def set_line(self, name: str, bytes_a_second: float = 0, delay: float = 0) -> None:
        """See `Mesh.set_line`. The defaults lift both limits."""
        Part(self).call("set_line", name, bytes_a_second, delay)

    def proxies(self) -> list[Part]:
        return [Part(self, a, b) for a in self.names for b in self.names
                if a != b]

    def proxies_to(self, name: str) -> list[Part]:
        return [x for x in self.proxies() if x.path[1] == name]

    def proxies_of(self, name: str) -> list[Part]:
        """All that begin or end there."""
        return [x for x in self.proxies() if name in x.path]

    def ways(self, source: str, target: str) -> list[Part]:
        """What the one says to the other, whoever has connected."""
        return [Part(self, source, target, THERE),
                Part(self, target, source, BACK)]

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()


async def carry_out(mesh: Mesh, line: str) -> object:
    path, method, values = json.loads(line)
    part: object = mesh.proxies[path[0], path[1]] if path else mesh
    if len(path) == 3:
        part = getattr(part, path[2])
    if not method:
        if len(values) == 2:
            setattr(part, *values)
        return getattr(part, values[0])
    done = getattr(part, method)(*values)
    return await done if inspect.isawaitable(done) else done


async def serve(names: list[str]) -> None:
    mesh = await Mesh(names).start()
    print(json.dumps({a + b: x.port for (a, b), x in mesh.proxies.items()}),
          flush=True)
    loop = asyncio.get_running_loop()
    reader = asyncio.StreamReader()
    await loop.connect_read_pipe(
        lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    while line := await reader.readline():
        result = await carry_out(mesh, line.decode())
        print(int(result) if isinstance(result, int) else 0, flush=True)
    mesh.close()


if __name__ == "__main__":
    asyncio.run(serve(sys.argv[1:]))

"""Faults that clients cause: floods and a reconnect storm. See troubles.py for the conventions.

The load comes from `troupe-bench`. No node has a fault, so none may refuse or disconnect a client.
"""

import asyncio
import contextlib
import json
import pathlib
import shutil
import signal
import subprocess
from collections.abc import AsyncIterator, Iterable
from typing import Any

from tests.crash.scene import RECOVERY, Scene, require
from tests.support import processes
from tests.support.broker import PROGRAM

GENERATOR = pathlib.Path(shutil.which(PROGRAM) or PROGRAM).with_name("troupe-bench")
# Seconds after a fault in which a node may still turn clients away.
AFTERMATH = 2.0
STORM_DEVICES = 600


@contextlib.asynccontextmanager
async def generator_at(ports: Iterable[int],
                       load: str) -> AsyncIterator[asyncio.subprocess.Process]:
    child = await asyncio.create_subprocess_exec(
        GENERATOR, *load.split(), "--json", "--ports", ",".join(map(str, ports)),
        "--timeout", str(RECOVERY),
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    try:
        yield child
    finally:
        if child.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                child.kill()
        await child.wait()


def generator(scene: Scene,
              load: str) -> contextlib.AbstractAsyncContextManager[asyncio.subprocess.Process]:
    scene.note(f"troupe-bench {load}")
    return generator_at((x.mqtt_port for x in scene.cluster.members), load)


async def until_said(child: asyncio.subprocess.Process, word: bytes, load: str) -> None:
    """Waits until the generator reports `measuring` or `measured`."""
    assert child.stderr is not None
    said = b""
    while not said.endswith(word + b"\n"):
        if not (line := await child.stderr.readline()):
            raise processes.Failed(f"troupe-bench {load}: {said.decode(errors='replace')}")
        said += line


async def result_of(child: asyncio.subprocess.Process, load: str) -> dict[str, Any]:
    output, errors = await child.communicate()
    if not output:
        raise processes.Failed(f"troupe-bench {load}: {errors.decode(errors='replace')}")
    result: dict[str, Any] = json.loads(output)
    return result


async def run_clean(scene: Scene, load: str) -> dict[str, Any]:
    """Records a violation if the load loses a message, a session or a connection."""
    scene.burst()
    async with generator(scene, load) as child:
        result = await result_of(child, load)
    if not result["ok"]:
        scene.history.violated("reaction", f"troupe-bench {load} found {result}")
    return result


async def await_calm(scene: Scene) -> None:
    await scene.until_all_serve()
    await scene.sleep(AFTERMATH)


async def flood(scene: Scene, devices: int, payload: int) -> None:
    await await_calm(scene)
    result = await run_clean(
        scene, f"uplink --devices {devices} --payload {payload} --idle 30 --warmup 0 "
        f"--duration {max(2.0, scene.briefly(5, 15)):.1f} --drain {RECOVERY}")
    count = result["whole_run"]["acknowledged"]
    scene.note(f"{count} messages were acknowledged")
    require(count > devices, "the devices hardly sent a message")


async def uplink_flood(scene: Scene) -> None:
    """Devices send small messages to a shared group as fast as they are acknowledged."""
    await flood(scene, devices=500, payload=256)


async def picture_flood(scene: Scene) -> None:
    """Devices send messages of 200 KB to a shared group as fast as they are acknowledged."""
    await flood(scene, devices=20, payload=200_000)


async def reconnect_storm(scene: Scene) -> None:
    """Devices lose their network, and all at once take their sessions over on other nodes."""
    await await_calm(scene)
    devices = (f"arrive --devices {STORM_DEVICES} "
               f"--client-prefix storm{scene.random.getrandbits(32):x}")
    async with generator(scene, f"{devices} --keep --settle 2") as before:
        await until_said(before, b"measured", devices)
        before.send_signal(signal.SIGSTOP)  # The old connections stay open and silent.
        result = await run_clean(
            scene, f"{devices} --returning --shift 1 --connecting {STORM_DEVICES} --settle 0")
    scene.note(f"all devices returned in {result['elapsed_s']:.1f} s")

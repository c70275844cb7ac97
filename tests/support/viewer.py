"""A viewer that subscribes to more pictures than the line to its node can carry."""

import asyncio
import contextlib
import itertools
import os

from tests.support.session_client import Client, Observer, Refused

THIN_LINE_BITS = 5e6  # a second
PICTURE_BYTES = 200_000
PICTURES_A_SECOND = 10
UNACKNOWLEDGED_MAX = 64


async def stay_connected(client: Client, port: int, topic_filter: str = "") -> None:
    try:
        while True:
            with contextlib.suppress(OSError, asyncio.TimeoutError, Refused):
                await client.connect("127.0.0.1", port, clean_start=True)
                if topic_filter:
                    await client.subscribe([(topic_filter, 1)])
                await client.ended
            await asyncio.sleep(0.1)
    finally:
        client.abort()


async def overload_line(camera_port: int, viewer_port: int) -> None:
    """Runs until it is cancelled."""
    camera = Client("camera", Observer())

    async def take_pictures() -> None:
        for i in itertools.count():
            if camera.connected and camera.under_way < UNACKNOWLEDGED_MAX:
                # A link would only refer to a picture that it has just carried.
                camera.publish(f"pictures/{i % 32}", os.urandom(PICTURE_BYTES), 1)
            await asyncio.sleep(1 / PICTURES_A_SECOND)

    await asyncio.gather(stay_connected(Client("viewer", Observer()), viewer_port, "pictures/#"),
                         stay_connected(camera, camera_port), take_pictures())

"""Asks the running nodes how many messages their groups have recalled."""

import asyncio
import concurrent.futures
import contextlib
import functools
import json
import subprocess
from collections.abc import Sequence

from tests.crash.history import History
from tests.crash.node import Node
from tests.support.broker import troupe

METRIC = "troupe_delivery_shared_recalled"
# In seconds:
INTERVAL = 2.0
TIMEOUT = 5.0


class RecallWatch:
    def __init__(self, history: History, nodes: Sequence[Node]) -> None:
        """@param nodes  may change meanwhile"""
        self.history = history
        self.nodes = nodes

    async def run(self) -> None:
        """Until it is cancelled."""
        while True:
            await asyncio.sleep(INTERVAL)
            await self.read_all()

    async def read_all(self) -> None:
        await asyncio.gather(*(self.read(x) for x in self.nodes if x.child is not None))

    async def read(self, node: Node) -> None:
        """A node that gives no answer is left out."""
        ask = functools.partial(troupe, "ctl", "--data-dir", node.data, "--json", "metrics",
                                timeout=TIMEOUT)
        asked = self.history.now()
        # A stopped node must not hold up the threads that carry out the test's own commands.
        thread = concurrent.futures.ThreadPoolExecutor(1)
        reading = asyncio.wrap_future(thread.submit(ask))
        thread.shutdown(wait=False)
        with contextlib.suppress(subprocess.TimeoutExpired):
            if (answer := await reading).returncode == 0:
                count, = (x["value"] for x in json.loads(answer.stdout)
                          if x["name"] == METRIC)
                self.history.recalls.note(node.name, asked, self.history.now(), int(count))

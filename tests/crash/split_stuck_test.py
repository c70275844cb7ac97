#!/usr/bin/env python3
"""The shard is split while a target fails, a member of a group hangs and a stream is full.

The split is refused while records are parked. Afterwards, the healthy member goes on, the target
gets all records in order, and the stream has its size and no hole.
"""

import asyncio
import collections
import contextlib
import sys
from typing import Any

from tests.crash import device_load
from tests.crash.cluster_nodes import Shape
from tests.crash.scenario import Scenario, main
from tests.crash.scene import Scene
from tests.crash.split_troubles import SHARDS
from tests.support.api import Api, administrator
from tests.support.branches import ACTION, BRANCHES, Branches
from tests.support.client import Client
from tests.support.streams import SMALL, publish_all, replay
from tests.support.targets.threaded_server import web_server
from tests.support.waiting import eventually

LIMIT = 1 << 20
TOPICS = [f"meters/{i}" for i in range(8)]


class SplitWhileStuck(Scenario):
    shape = Shape(3)
    settings = device_load.SETTINGS

    def fill_stream(self, count: int) -> None:
        batch = []
        for i in range(count):
            numbers = self.streamed[topic := TOPICS[i % len(TOPICS)]]
            numbers.append(len(numbers))
            batch.append((topic, b"%4000d" % numbers[-1]))
        publish_all(self.publisher, batch)

    def check_stream(self) -> None:
        eventually(lambda: int(self.api.get("/stream/meters")["bytes"]) <= LIMIT)
        size = self.api.get("/stream/meters")["bytes"]
        self.expect(size > 0.9 * LIMIT, f"the full stream has only {size} bytes")
        found = collections.defaultdict(list)
        for row in replay(self.api, "meters"):
            found[row["topic"]].append(int(row["payload"]))
        self.expect(all(y[-len(found[x]):] == found[x] for x, y in self.streamed.items()),
                    f"the stream has a hole: {dict(found)}")

    def get_stuck(self, stack: contextlib.ExitStack, node: Any, port: int) -> None:
        node.http_port = node.port_of("http")
        self.api = stack.enter_context(Api(node, administrator(node)))
        self.publisher, hung, self.healthy = (
            stack.enter_context(Client(port)).connect(f"stuck-{name}", clean=False, expiry=3_600)
            for name in ("publisher", "hung", "healthy"))
        self.streamed: dict[str, list[int]] = collections.defaultdict(list)
        self.api.post("/streams", {"name": "meters", "topic_filter": "meters/#",
                                   "limits": SMALL["limits"]})
        self.fill_stream(400)

        self.service = service = Branches()
        service.create(self.api, stack.enter_context(web_server(service.answer)).port)
        service.park_north(self.publisher)
        eventually(lambda: ACTION in node.ctl("cluster", "split", SHARDS).stderr,
                   "the split is not refused while records are parked")
        service.statuses["north"] = 200
        service.await_all(*BRANCHES)
        service.statuses = dict.fromkeys(BRANCHES, 503)
        for branch in BRANCHES:
            service.send(self.publisher, branch, 40)

        hung.subscribe("$share/stuck/orders/#", 1)
        publish_all(self.publisher, [(f"orders/{i}", b"old") for i in range(10)])
        self.healthy.subscribe("$share/stuck/orders/#", 1)

    def go_on(self) -> None:
        self.check_stream()
        for _ in range(10 if self.full else 2):
            self.fill_stream(100)
            self.check_stream()
        # The hung member keeps only the ten messages that it has received, and 22 more.
        publish_all(self.publisher, [(f"orders/{i}", b"new") for i in range(300)])
        self.healthy.take(300 - 22)
        for branch in BRANCHES:
            self.service.send(self.publisher, branch, 40)
        self.service.statuses = dict.fromkeys(BRANCHES, 200)
        self.service.await_all(*BRANCHES)

    async def play(self, scene: Scene) -> None:
        member = scene.next()
        with contextlib.ExitStack() as stack:
            await asyncio.to_thread(self.get_stuck, stack, member.broker, member.mqtt_port)
            scene.history.sharded_since = scene.history.now()
            await scene.ctl(member, "cluster", "split", SHARDS, "--yes")
            await scene.until_all_serve()
            await asyncio.to_thread(self.go_on)
        await scene.verify(member)


if __name__ == "__main__":
    sys.exit(main(SplitWhileStuck, __doc__))

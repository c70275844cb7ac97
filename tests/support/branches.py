"""A web service with a path for each of two branches, and the action that sends to it."""

import collections
import json
from typing import Any

from tests.support.api import Api
from tests.support.streams import publish_all
from tests.support.targets.threaded_server import Answer, Request
from tests.support.waiting import eventually

ACTION = "http:branches"
BRANCHES = ("north", "south")


class Branches:
    """Give `answer` to a `web_server`."""

    def __init__(self) -> None:
        self.statuses = dict.fromkeys(BRANCHES, 200)
        self.sent: dict[str, list[int]] = collections.defaultdict(list)  # by topic
        self.arrived: dict[str, list[int]] = collections.defaultdict(list)

    def answer(self, request: Request) -> Answer:
        status = self.statuses.get(request.target[1:], 200)
        if status == 200 and request.body:
            reading = json.loads(request.body)
            self.arrived[reading["topic"]].append(reading["n"])
        return status, ""

    def create(self, api: Api, port: int) -> None:
        named = {"type": "http", "name": "branches"}
        api.post("/connectors", {**named, "url": f"http://127.0.0.1:{port}"}, 201)
        api.post("/actions", {**named, "connector": "branches", "parameters": {
            "path": "/${payload.branch}", "body": "${payload}"}}, 201)
        api.post("/rules", {"id": "branches", "sql": 'SELECT payload FROM "readings/#"',
                            "actions": [ACTION]}, 201)

    def send(self, client: Any, branch: str, count: int) -> None:
        """Spreads the readings over twenty topics."""
        batch = []
        for i in range(count):
            topic = f"readings/{branch}/{i % 20}"
            self.sent[topic].append(n := len(self.sent[topic]))
            batch.append((topic, json.dumps({"branch": branch, "topic": topic, "n": n}).encode()))
        publish_all(client, batch)

    def await_all(self, *branches: str) -> None:
        """Each topic's readings arrive in order, but a reading may be repeated."""
        def late() -> list[str]:
            return [topic for topic, sent in self.sent.items() if topic.split("/")[1] in branches
                    and [*dict.fromkeys(self.arrived[topic])] != sent]

        eventually(lambda: not late(), lambda: f"incomplete or out of order: {late()}")

    def park_north(self, client: Any) -> None:
        """The later readings of the south show that those of the north are out of their way."""
        self.statuses["north"] = 404
        self.send(client, "north", 5)
        self.send(client, "south", 20)
        self.await_all("south")

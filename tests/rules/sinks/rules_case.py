"""What the tests of rules have in common: a broker, and rules whose outputs are read."""

import json
import signal
import unittest
from typing import Any

from tests.rules.sinks.sink import Operator
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.targets.target import Json
from tests.support.waiting import eventually


def republish(topic: str, **more: object) -> Json:
    return {"function": "republish", "args": {"topic": topic, "qos": 1, "payload": "", **more}}


class RulesCase(unittest.TestCase):
    maxDiff = None

    def start(self) -> Broker:
        return Broker(http=True)

    def setUp(self) -> None:
        self.operator = Operator(self.start())
        self.addCleanup(self.operator.close)
        self.expect = self.operator.expect

    @property
    def broker(self) -> Broker:
        return self.operator.broker

    def restart(self, how: signal.Signals = signal.SIGKILL, *settings: str, **more: object) -> None:
        self.assertEqual(self.broker.end(how), -how if how == signal.SIGKILL else 0)
        self.operator.broker = Broker(*settings, directory=self.broker.directory, http=True, **more)

    def client(self, name: str, **more: object) -> Client:
        made: Client = self.enterContext(Client(self.broker.port))
        made.connect(name, **more)
        return made

    def reader(self, topic: str = "out") -> Client:
        made = self.client(f"reader of {topic}", clean=False, expiry=3600)
        made.subscribe(topic, 1)
        return made

    def rule(self, sql: str, **more: object) -> Json:
        """Called `r`, with its outputs on the topic `out`, unless `more` says otherwise."""
        return dict(self.expect(201, "POST", "/rules", {
            "id": "r", "sql": sql, "actions": [republish("out")], **more}))

    def outputs(self, reader: Client, count: int) -> list[Any]:
        return [json.loads(payload) for _, payload in reader.take(count)]

    def counted(self, wanted: dict[str, int], of: str = "/rules/r") -> None:
        def now() -> Json:
            return dict(self.expect(200, "GET", f"{of}/metrics")["metrics"])
        eventually(lambda: wanted.items() <= now().items(), now)

    def alarms(self) -> set[str]:
        return {x["name"] for x in self.broker.ask("alarms")}

#!/usr/bin/env python3
"""The HTTP API with many callers, with slow requests, and with long lists."""

import contextlib
import json
import select
import socket
import unittest
import urllib.parse
from typing import Any

from tests.support.api import Api, administrator, get_at_once
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.waiting import PATIENCE

RETAINED = "/mqtt/retainer/messages"


class Cost(unittest.TestCase):
    def setUp(self) -> None:
        self.broker = self.enterContext(Broker(http=True))
        self.key = administrator(self.broker)
        self.api = self.enterContext(Api(self.broker, self.key))
        self.device = self.enterContext(Client(self.broker.port).connect("device"))

    def retain(self, topics: list[str]) -> None:
        for topic in topics:
            self.device.publish(topic, b"x", retain=True)
        self.device.flush()

    def pages(self, query: str) -> list[Any]:
        """Follows the cursor from the first page to the last."""
        pages = [self.api.get(f"{RETAINED}?{query}")]
        while pages[-1]["meta"]["hasnext"]:
            cursor = urllib.parse.quote(pages[-1]["meta"]["cursor"])
            pages.append(self.api.get(f"{RETAINED}?{query}&cursor={cursor}"))
        self.assertNotIn("cursor", pages[-1]["meta"])
        return pages

    def test_lookups_are_answered_while_connector_tests_hang(self) -> None:
        with contextlib.ExitStack() as stack:
            target = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
            target.settimeout(PATIENCE)
            body = json.dumps({"type": "mqtt", "name": "silent",
                               "server": f"127.0.0.1:{target.getsockname()[1]}"})
            probes = [stack.enter_context(Api(self.broker, self.key)) for _ in range(4)]
            for probe in probes:
                probe.connection.request("POST", "/api/v5/connectors_probe", body, probe.headers)
                stack.enter_context(target.accept()[0])
            self.assertEqual([200] * 100,
                             get_at_once(self.broker, self.key, "/clients/device", 100))
            self.assertEqual(1, len(self.api.get("/clients")["data"]))
            self.api.delete("/clients/device")
            answered = select.select([x.connection.sock for x in probes], [], [], 0)[0]
            self.assertEqual([], answered, "the lookups have waited for a connector test")

    def test_cursors_and_page_numbers_give_the_same_retained_messages(self) -> None:
        topics = [f"plant/{i % 7}/sensor {i}" for i in range(1000)] + ["plant", "/", "other/ü"]
        self.retain(topics)
        for query, count in (("limit=90", 1003), ("limit=11&topic=plant/3/%23", 143),
                             ("limit=1&topic=plant", 1)):
            pages = self.pages(query)
            seen = [row["topic"] for page in pages for row in page["data"]]
            self.assertEqual((count, count), (len(seen), len(set(seen))), query)
            for number, page in enumerate(pages, start=1):
                numbered = self.api.get(f"{RETAINED}?{query}&page={number}")
                self.assertEqual([row["topic"] for row in page["data"]],
                                 [row["topic"] for row in numbered["data"]])
            self.assertEqual(count, numbered["meta"]["count"])

    def test_a_cursor_does_not_depend_on_the_messages_before_it(self) -> None:
        self.retain([f"t/{i}" for i in range(60)])
        first, second, _ = self.pages("limit=20")
        for row in first["data"]:
            self.api.delete("/mqtt/retainer/message/" + urllib.parse.quote(row["topic"], safe=""))
        again = self.api.get(f"{RETAINED}?limit=20&cursor={first['meta']['cursor']}")
        self.assertEqual([row["topic"] for row in second["data"]],
                         [row["topic"] for row in again["data"]])

    def test_a_wrong_cursor_is_refused(self) -> None:
        self.assertIn("meta.cursor", self.api.get(f"{RETAINED}?cursor=!", 400)["message"])
        self.assertIn("page", self.api.get(f"{RETAINED}?cursor=YQ&page=2", 400)["message"])


if __name__ == "__main__":
    unittest.main()

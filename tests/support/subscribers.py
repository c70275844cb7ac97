"""Sessions with subscriptions, and what the lists of the HTTP API must show of them."""

import collections
import contextlib
import struct
import unittest
from typing import Any, NamedTuple

from tests.support.api import Api
from tests.support.client import Client
from tests.support.packets import SUBACK, SUBSCRIBE, string


class Subscription(NamedTuple):
    clientid: str
    topic: str
    qos: int
    connected: bool
    durable: bool


def pages(api: Api, path: str) -> list[Any]:
    """Follows the cursor from the first page to the last. The path has a query."""
    found = [api.get(path)]
    while found[-1]["meta"]["hasnext"]:
        found.append(api.get(f"{path}&cursor={found[-1]['meta']['cursor']}"))
    assert "cursor" not in found[-1]["meta"]
    return found


def rows(api: Api, path: str) -> list[Any]:
    return [row for page in pages(api, path) for row in page["data"]]


def subscriptions_in(found: list[Any]) -> list[Subscription]:
    return [Subscription(*(row.get(name, False) for name in Subscription._fields)) for row in found]


class Subscribers(contextlib.ExitStack):
    """Keeps the connected clients open, and knows all subscriptions."""

    def __init__(self) -> None:
        super().__init__()
        self.all: list[Subscription] = []

    def add(self, port: int, name: str, filters: dict[str, int], connected: bool = False,
            durable: bool = True) -> None:
        client = self.enter_context(Client(port))
        client.connect(name, expiry=3600 * durable)
        client.send(SUBSCRIBE << 4 | 2, struct.pack(">HB", 1, 0) + b"".join(
            string(topic) + bytes([qos]) for topic, qos in filters.items()))
        assert client.expect(SUBACK)[3:] == bytes(filters.values())
        if not connected:
            client.send(0xE0)
            assert client.receive() is None
            client.socket.close()
        self.all += [Subscription(name, topic, qos, connected, durable)
                     for topic, qos in filters.items()]

    def topics(self) -> dict[str, tuple[int, int]]:
        """The connected and the offline subscribers of each filter."""
        counts = collections.Counter((x.topic, x.connected) for x in self.all)
        return {topic: (counts[topic, True], counts[topic, False]) for topic, _ in counts}

    def check_subscriptions(self, case: unittest.TestCase, api: Api, limit: int,
                            query: str = "", **wanted: Any) -> None:
        expected = sorted(x for x in self.all
                          if all(getattr(x, name) == value for name, value in wanted.items()))
        path = f"/subscriptions?limit={limit}&{query}"
        case.assertEqual(expected, subscriptions_in(rows(api, path)), path)
        case.assertEqual(expected[limit:2 * limit],
                         subscriptions_in(api.get(path + "&page=2")["data"]), path)
        meta = api.get(path)["meta"]
        case.assertTrue(meta.get("count_estimated") or meta["count"] == len(expected), meta)

    def check_topics(self, case: unittest.TestCase, api: Api, limit: int) -> None:
        found = rows(api, f"/topics?limit={limit}")
        case.assertEqual(sorted(x["topic"] for x in found), [x["topic"] for x in found])
        case.assertEqual(len(found), len({(x["topic"], x["node"]) for x in found}))
        case.assertEqual(found[limit:2 * limit], api.get(f"/topics?limit={limit}&page=2")["data"])
        sums: dict[str, tuple[int, int]] = {}
        for row in found:
            case.assertNotEqual((0, 0), (row["subscribers"], row["subscribers_offline"]), row)
            connected, offline = sums.get(row["topic"], (0, 0))
            sums[row["topic"]] = (connected + row["subscribers"],
                                  offline + row["subscribers_offline"])
        case.assertEqual(self.topics(), sums)

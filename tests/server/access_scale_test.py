#!/usr/bin/env python3
"""One more ACL entry, user or ban costs about the same among 400,000 as among 1,000."""

import json
import os
import statistics
import time
import unittest
from collections.abc import Callable

from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.client import Client

FEW, MANY = 1_000, int(os.environ.get("TROUPE_TEST_ENTRIES", 400_000))
RULES = "/authorization/sources/built_in_database/rules/users"
DATABASE = "/authentication/password_based:built_in_database"


class Node:
    def __init__(self, case: unittest.TestCase) -> None:
        self.broker = Broker("api_key.rate_limit=infinity", http=True)
        case.addCleanup(self.broker.close)
        self.api = Api(self.broker, administrator(self.broker))
        case.addCleanup(self.api.connection.close)


def add_rules(node: Node, numbers: range) -> None:
    node.api.post(RULES, [{"username": f"u{i}", "rules": [
        {"topic": f"plant/{i}/#", "permission": "deny", "action": "all"}]} for i in numbers], 204)


def add_users(node: Node, numbers: range) -> None:
    node.api.post(DATABASE + "/import_users", ("user_id,password_hash,salt\n" + "".join(
        f"u{i},{i:064x},salt\n" for i in numbers)).encode(), 204)


def add_bans(node: Node, numbers: range) -> None:
    bans = [{"as": "clientid", "who": f"c{i}"} for i in numbers]
    if len(bans) == 1:
        node.api.post("/banned", bans[0])
        return
    file = node.broker.directory / "more-bans"
    file.write_text("".join(json.dumps(x) + "\n" for x in bans))
    answer = node.broker.ctl("ban", "import", file)
    assert answer.returncode == 0, answer.stderr


class AccessScale(unittest.TestCase):
    def compare(self, add: Callable[[Node, range], None]) -> Node:
        """@returns the node with many entries."""
        nodes = {count: Node(self) for count in (MANY, FEW)}
        for count, node in nodes.items():
            for first in range(0, count, 5_000):
                add(node, range(first, min(count, first + 5_000)))
        for node in nodes.values():
            node.api.connection.close()  # it may have been idle for too long
        seconds: dict[int, list[float]] = {FEW: [], MANY: []}
        for i in range(MANY, MANY + 101):
            for count, node in nodes.items():  # in turns, so that other load hits both alike
                start = time.perf_counter()
                add(node, range(i, i + 1))
                seconds[count].append(time.perf_counter() - start)
        few, many = (statistics.median(seconds[x]) for x in (FEW, MANY))
        print(f"{add.__name__}: {few * 1e3:.2f} ms at {FEW}, {many * 1e3:.2f} ms at {MANY}")
        self.assertLess(many, 2 * few)
        return nodes[MANY]

    def test_one_more_acl_entry(self) -> None:
        node = self.compare(add_rules)
        for i in (0, MANY // 2, MANY + 100):
            with Client(node.broker.port) as client:
                client.connect("c", user=f"u{i}").subscribe(f"plant/{i}/a", code=0x87)
                client.subscribe(f"plant/{i + 1}/a")

    def test_one_more_user(self) -> None:
        self.compare(add_users)

    def test_one_more_ban(self) -> None:
        self.compare(add_bans)


if __name__ == "__main__":
    unittest.main()

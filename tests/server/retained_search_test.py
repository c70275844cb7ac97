#!/usr/bin/env python3
"""Searches for retained messages: what they find, and how many stored rows they examine."""

import itertools
import os
import random
import signal
import threading
import unittest
import urllib.parse
from collections.abc import Callable, Iterable
from typing import Any

from tests.support.api import Api, administrator
from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.packets import PUBACK, publish_packet
from tests.support.tiers import long_tier
from tests.support.versions import PREVIOUS_PROGRAM, needs_old_data, previous_settings
from tests.support.waiting import eventually

FLEET = 10_000
STATES = [f"site/{i}/state" for i in range(FLEET)]
#: It follows all states in the order of the keys.
OWN = "site/z/cmd/own"
#: The rows that a subscription may examine if it matches little.
FEW = 150


def retain(broker: Any, topics: Iterable[str], payload: bytes = b"0") -> None:
    remaining = iter(topics)
    with Client(broker.port, version=4).connect("writer") as client:
        while part := list(itertools.islice(remaining, 500)):
            client.send_data(b"".join(publish_packet(4, x, payload, 1, i + 1, retain=True)
                                      for i, x in enumerate(part)))
            for _ in part:
                client.expect(PUBACK)


def examined(broker: Any, action: Callable[[], Any]) -> tuple[float, float]:
    """The rows that the log has waited for, and those beside it."""
    def counts() -> list[float]:
        return [broker.metric(f'troupe_storage_rows_examined_total{{path="{x}"}}')
                for x in ("log", "beside")]
    before = counts()
    action()
    after = counts()
    return after[0] - before[0], after[1] - before[1]


def first_match(broker: Any, wanted: str) -> str:
    with Client(broker.port).connect("screen") as client:
        client.subscribe(wanted)
        return str(client.take(1)[0][0])


def listed(broker: Any, wanted: str) -> list[str]:
    return sorted(x["topic"] for x in broker.ask("retained", "list", wanted, "--limit", "10000"))


def is_indexed(broker: Any) -> bool:
    return sum(examined(broker, lambda: listed(broker, "+/+/none"))) < FEW


def matches(wanted: str, topic: str) -> bool:
    if topic.startswith("$") and wanted[0] in "+#":
        return False
    for own, level in itertools.zip_longest(wanted.split("/"), topic.split("/")):
        if own == "#":
            return True
        if level is None or own not in ("+", level):
            return False
    return True


class Searches(unittest.TestCase):
    def restarted(self, broker: Broker, *settings: str, how: int = signal.SIGTERM) -> Broker:
        broker.end(how)
        self.check_data(broker)
        return self.enterContext(Broker(*settings, data_dir=broker.data_dir, http=True))

    def check_data(self, broker: Any) -> None:
        checked = troupe("data", "check", "--data-dir", broker.data_dir)
        self.assertEqual(0, checked.returncode, checked.stdout + checked.stderr)

    def assert_cheap(self, broker: Broker, wanted: str, topic: str) -> None:
        rows = examined(broker, lambda: self.assertEqual(topic, first_match(broker, wanted)))
        print(f"{wanted}: {rows}")
        self.assertLess(sum(rows), FEW, wanted)

    def test_a_rare_level_costs_what_it_matches_also_beside_cleared_topics(self) -> None:
        broker = self.enterContext(Broker())
        retain(broker, [*STATES, OWN, "site/0", "site/z/state"])
        broker = self.restarted(broker)
        api = self.enterContext(Api(broker, administrator(broker)))
        route = "/mqtt/retainer/messages?topic=" + urllib.parse.quote("site/+/none")
        for is_cleared in (False, True):
            if is_cleared:
                retain(broker, STATES, b"")
                broker = self.restarted(broker)
            else:
                self.assertLess(sum(examined(broker, lambda: api.get(route))), FEW)
            for wanted in ("site/+/cmd/own", "+/+/cmd/+", "+/+/+/own", "+/z/cmd/#", OWN):
                self.assert_cheap(broker, wanted, OWN)
            self.assert_cheap(broker, "+/z/state", "site/z/state")
            self.assert_cheap(broker, "site/0", "site/0")
            self.assert_cheap(broker, "site/0/#", "site/0")
        # These have to pass the deleted rows.
        for wanted in ("site/+/state", "+/+/+"):
            for_log, _ = examined(
                broker, lambda: self.assertEqual(["site/z/state"], listed(broker, wanted)))
            self.assertLess(for_log, FEW)

    @needs_old_data
    def test_older_data_gets_its_index(self) -> None:
        broker = self.enterContext(Broker("shards.count=1", *previous_settings(11),
                                          program=PREVIOUS_PROGRAM))
        retain(broker, [*STATES, OWN, "site/x/cmd/own", "site/y/cmd/own"])
        broker = self.restarted(broker)
        retain(broker, STATES[::7], b"")
        broker = self.restarted(broker, how=signal.SIGKILL)
        eventually(lambda: is_indexed(broker))
        self.assertEqual(["site/x/cmd/own", "site/y/cmd/own", OWN], listed(broker, "+/+/cmd/own"))
        self.assertEqual(sorted(set(STATES) - set(STATES[::7])), listed(broker, "+/+/state"))
        self.restarted(broker)

    def test_random_filters_find_what_matches_through_crashes_and_a_split(self) -> None:
        seed = int(os.environ.get("TROUPE_TEST_SEED", random.randrange(1 << 30)))
        print(f"TROUPE_TEST_SEED={seed}")
        choices = random.Random(seed)
        levels = ["", "a", "b", "a!", "ab", "0", "$a", "é"]

        def draw(among: list[str]) -> str:
            return "/".join(choices.choices(among, k=choices.randint(1, 5))) or "a"

        topics: set[str] = set()
        settings = ("shards.count=1", "storage.flush_interval=100ms")
        broker = self.enterContext(Broker(*settings))
        for step in range(4):
            added = [draw(levels) for _ in range(3_000)]
            retain(broker, added)
            topics.update(added)
            # Long runs of deleted rows make the cursors pause.
            start = choices.randrange(len(topics) // 2)
            cleared = sorted(topics)[start:start + 700] + choices.sample(sorted(topics), 200)
            retain(broker, cleared, b"")
            topics.difference_update(cleared)
            if step == 1:
                broker = self.restarted(broker, *settings, how=signal.SIGKILL)
            if step == 2:
                broker.ask("cluster", "split", "3", "--yes")
            for _ in range(15):
                wanted = draw(levels + ["+"] * 8) + choices.choice(["", "/#"])
                self.assertEqual(sorted(x for x in topics if matches(wanted, x)),
                                 listed(broker, wanted), wanted)
        eventually(lambda: is_indexed(broker))
        self.restarted(broker)

    def search_beside_updates(self, reader: Any, writer: Any, searches: int,
                              disturb: Callable[[], None] = lambda: None) -> None:
        """Each search gets an acknowledged value or a newer one, and never an older one later."""
        acknowledged = 0
        done = threading.Event()

        def update() -> None:
            nonlocal acknowledged
            with Client(writer.port).connect("till") as till:
                while not done.is_set():
                    value = b"%d" % (acknowledged + 1)
                    self.assertIn(till.publish_acked(OWN, value, retain=True), (0, 0x10))
                    acknowledged += 1

        retain(writer, [OWN])
        updates = threading.Thread(target=update)
        updates.start()
        try:
            for i in range(searches):
                with Client(reader.port).connect(f"screen-{i}") as client:
                    least = acknowledged
                    client.subscribe("site/+/cmd/own", 1)
                    if i == searches // 2:
                        disturb()
                    values = [int(payload) for _, payload in client.take(20)]
                    self.assertGreaterEqual(values[0], least)
                    self.assertEqual(sorted(set(values)), values)
        finally:
            done.set()
            updates.join()

    def test_no_old_value_follows_a_newer_one_during_long_searches(self) -> None:
        broker = self.enterContext(Broker("shards.count=1", "storage.flush_interval=100ms"))
        retain(broker, STATES)
        self.search_beside_updates(broker, broker, 10)

    @long_tier
    def test_an_edge_node_searches_through_a_leader_change_and_an_upgrade(self) -> None:
        cluster = self.enterContext(Cluster("shards.count=2", TOLERATE_STALLS, TOLERATE_SLOW_DISKS,
                                            edges=1, http=True, start=False))
        first, edge = cluster.storing[0], cluster.edges[0]
        for node in cluster.nodes:  # The edge node and one other node are not upgraded yet.
            if node in (first, edge):
                node.start(*previous_settings(), program=PREVIOUS_PROGRAM)
            else:
                node.start()
        for node in cluster.nodes:
            node.wait_until_ready()
        cluster.wait_until_placed()
        retain(edge, STATES)
        for node in cluster.storing:
            self.search_beside_updates(node, edge, 3)
        leader = cluster.node(cluster.leaders()[0])
        self.search_beside_updates(edge, edge, 6, leader.kill)
        for node in dict.fromkeys((leader, first, edge)):
            node.restart()
        eventually(lambda: first.ctl("cluster", "finalize").returncode == 0)
        eventually(lambda: sum(sum(examined(x, lambda: listed(edge, "+/+/none")))
                               for x in cluster.storing) < FEW)
        self.search_beside_updates(edge, first, 3)
        self.assertEqual(sorted(STATES), listed(edge, "+/+/state"))
        self.assertEqual(0, first.ctl_with_retries("cluster", "verify").returncode)
        cluster.end()
        for node in cluster.storing:
            self.check_data(node)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Streams in a cluster: an edge node, a killed node, a new disk, a backup and a recovery."""

import json
import shutil
import unittest
from typing import Any

from tests.support.api import Api, administrator
from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.streams import publish_all, receive, replay, starting_at
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

SETTINGS = ("shards.count=4", "storage.flush_interval=100ms", TOLERATE_SLOW_DISKS, TOLERATE_STALLS)
DURABLE = {"clean": False, "expiry": 3_600}


class Streams(unittest.TestCase):
    def start(self, edges: int = 0) -> list[Any]:
        self.cluster = self.enterContext(Cluster(*SETTINGS, edges=edges, http=True))
        self.cluster.wait_until_placed()
        self.key = administrator(self.cluster.nodes[0])
        self.cluster.nodes[-1].ask("stream", "create", "plant", "plant/#",
                                   "--max-shard-bytes", "1MB")
        return list(self.cluster.nodes)

    def publish(self, node: Any, numbers: range) -> None:
        with Client(node.port).connect(f"writer-{node.port}") as writer:
            publish_all(writer, [(f"plant/{i % 9}", b"%d" % i) for i in numbers])

    def stored(self, node: Any) -> list[int]:
        with Api(node, self.key) as api:
            eventually(lambda: api.ask("GET", "/stream/plant")[0] == 200)
            return sorted(int(x["payload"]) for x in replay(api, "plant"))

    def test_an_edge_node_replays_what_a_killed_node_has_acknowledged(self) -> None:
        a, b, _, edge = self.start(edges=1)
        self.publish(a, range(100))
        reader = self.enterContext(Client(edge.port)).connect("reader", keep_alive=0)
        reader.subscribe("$stream/plant", 1, starting_at("earliest"))
        numbers = [int(x.payload) for x in receive(reader, 100)]
        self.publish(edge, range(100, 200))
        a.kill()
        self.publish(b, range(200, 300))
        numbers += [int(x.payload) for x in receive(reader, 200)]
        self.assertEqual(list(range(300)), sorted(numbers))
        for topic in range(9):
            self.assertEqual(list(range(topic, 300, 9)), [x for x in numbers if x % 9 == topic])
        self.assertEqual(list(range(300)), self.stored(edge))

    @long_tier
    def test_a_durable_reader_continues_on_another_node(self) -> None:
        a, b, c = self.start()
        self.publish(c, range(500))
        reader = self.enterContext(Client(a.port)).connect("reader", **DURABLE)
        reader.subscribe("$stream/plant", 1, starting_at("earliest"))
        missing = set(range(500)) - {int(x.payload) for x in receive(reader, 300)}
        a.kill()
        reader = self.enterContext(Client(b.port)).connect("reader", **DURABLE)
        self.assertTrue(reader.session_present)
        while missing:
            missing -= {int(x.payload) for x in receive(reader, 1)}

    @long_tier
    def test_a_new_disk_a_backup_and_a_recovery_have_the_stream(self) -> None:
        a, b, c = self.start()
        a.ask("stream", "create", "ring", "ring/#", "--max-shard-bytes", "1MB")
        self.publish(a, range(200))
        with Client(b.port).connect("filler") as filler:
            publish_all(filler, [("ring/a", bytes(30_000))] * 100)
        c.kill()
        shutil.rmtree(c.data_dir)
        self.publish(b, range(200, 300))
        c.restart()

        def is_equal() -> bool:
            answer = a.ctl("cluster", "verify", "--json")
            last = json.loads(answer.stdout or "{}").get("last") or {}
            self.assertNotEqual("differs", last.get("result"), last)
            return last.get("result") == "equal"
        eventually(is_equal)

        backup, restored = self.cluster.directory / "backup", self.cluster.directory / "restored"
        eventually(lambda: b.ctl("backup", backup).returncode == 0)
        for node in (a, b, c):
            node.kill()
        done = troupe("restore", backup, "--data-dir", restored)
        self.assertEqual(0, done.returncode, done.stdout + done.stderr)
        with Broker("shards.count=4", data_dir=restored, http=True) as single:
            self.assertEqual(list(range(300)), self.stored(single))

        done = troupe("ctl", "--data-dir", c.data_dir, "--config", c.configuration, "cluster",
                      "recover", "--accept-loss", env={"TROUPE_SHARDS__COUNT": "4"})
        self.assertEqual(0, done.returncode, done.stderr)
        self.cluster.start(c)
        self.publish(c, range(300, 320))
        self.assertEqual(list(range(320)), self.stored(c))


if __name__ == "__main__":
    unittest.main()

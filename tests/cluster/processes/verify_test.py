#!/usr/bin/env python3
"""`troupe ctl cluster verify`, the regular verification, and the alarm replicas_differ."""

import json
import os
import shutil
import subprocess
import unittest
from typing import Any

from tests.support.api import Api, administrator
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, eventually

EXIT_CODES = {"equal": 0, "differs": 1, "incomplete": 4}


def has_alarm(node: Node) -> bool:
    return any(x["name"] == "replicas_differ" for x in node.ask("alarms"))


class Verification(unittest.TestCase):
    def start(self, *settings: str) -> None:
        self.cluster = self.enterContext(Cluster(
            "shards.count=4", TOLERATE_SLOW_DISKS, TOLERATE_STALLS, *settings, http=True))
        self.a, self.b, self.c = self.cluster.nodes
        with Client(self.a.port).connect("away", clean=False, expiry=3_600) as away:
            away.subscribe("plant/#", 1)
        with Client(self.c.port).connect("writer") as writer:
            for number in range(20):
                self.assertEqual(0, writer.publish_acked(f"plant/{number}", b"1", retain=True))

    def verify(self, node: Node, expected: str) -> Any:
        """Repeats a verification in which a replica was late, and returns the result."""
        def attempt() -> Any:
            answer = node.ctl("cluster", "verify", "--json")
            status = json.loads(answer.stdout) if answer.stdout else {}
            last = status.get("last")
            if not last or status["error"]:
                return None
            if last["result"] == "incomplete" and expected != "incomplete":
                return None
            self.assertEqual((expected, EXIT_CODES[expected]),
                             (last["result"], answer.returncode), last["text"])
            return last
        return eventually(attempt)

    def damage(self, node: Node) -> None:
        """Starts the node again without its retained messages."""
        self.assertEqual(0, node.end())
        erased = subprocess.run([os.environ["TROUPE_ERASE_RETAINED_ROWS"], node.data_dir],
                                capture_output=True, text=True, check=True, timeout=PATIENCE)
        self.assertGreaterEqual(int(erased.stdout), 20)
        node.restart()

    def test_a_replica_that_differs_is_named_until_it_is_replaced(self) -> None:
        self.start()
        self.assertIn("no verification", self.a.ctl("cluster", "verify", "--last").stdout)
        self.verify(self.a, "equal")
        self.damage(self.c)

        def blames_c() -> Any:
            findings = self.verify(self.a, "differs")["findings"]
            return all(x["kind"] == "differs" for x in findings) and findings
        for finding in eventually(blames_c):
            self.assertEqual(["c"], finding["nodes"])
            self.assertIn("retained", finding["families"])
        for node in self.cluster.nodes:
            eventually(lambda: has_alarm(node))
        eventually(lambda: "! the data of" in self.b.ctl("cluster", "status").stdout)
        self.assertGreater(self.b.metric("troupe_cluster_verify_differing_shards"), 0)

        self.c.end()
        shutil.rmtree(self.c.data_dir)
        self.c.restart()
        api = self.enterContext(Api(self.b, administrator(self.b)))

        def is_equal() -> bool:
            if api.get("/cluster/verify")["last"]["result"] == "equal":
                return True
            api.post("/cluster/verify", None, 202)
            return False
        eventually(is_equal)
        eventually(lambda: not any(has_alarm(x) for x in self.cluster.nodes))

    @long_tier
    def test_a_difference_is_found_without_a_request_and_outlasts_its_node(self) -> None:
        self.start("cluster.verify_interval=2s")
        eventually(lambda: self.b.ctl("cluster", "verify", "--last").returncode == 0)
        self.damage(self.c)
        eventually(lambda: has_alarm(self.a))
        self.c.kill()
        self.verify(self.a, "differs")
        self.b.restart()
        eventually(lambda: has_alarm(self.b))

    @long_tier
    def test_a_node_that_is_down_makes_the_result_incomplete(self) -> None:
        self.start()
        self.c.kill()
        eventually(lambda: "node c gave no checksum" in self.verify(self.a, "incomplete")["text"])
        self.assertFalse(has_alarm(self.a))


if __name__ == "__main__":
    unittest.main(verbosity=2)

#!/usr/bin/env python3
"""Deleting retained messages by a topic filter, over the API and with `troupe ctl`."""

import signal
import time
import unittest
import urllib.parse
from typing import Any

from tests.support.api import Api, administrator
from tests.support.api_access import api_with_key
from tests.support.audit import entries
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.packets import PUBACK, publish_packet
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.tiers import long_tier


def retain(broker: Any, topics: list[str]) -> None:
    with Client(broker.port, version=4) as client:
        client.connect("writer")
        for first in range(0, len(topics), 500):
            part = topics[first:first + 500]
            client.send_data(b"".join(publish_packet(4, x, b"state", 1, i + 1, retain=True)
                                      for i, x in enumerate(part)))
            for _ in part:
                client.expect(PUBACK)


def retained(broker: Any) -> list[str]:
    return sorted(x["topic"] for x in broker.ask("retained", "list"))


def route(topic_filter: str) -> str:
    return "/mqtt/retainer/message/" + urllib.parse.quote(topic_filter, safe="")


class Cleaning(unittest.TestCase):
    def test_roles_tenants_and_the_audit_log(self) -> None:
        broker = self.enterContext(Broker(OPEN_HEAD_OFFICE, http=True))
        for name in "ab":
            broker.ask("tenant", "create", name)
        retain(broker, ["a", "a/x/1", "a/x/2", "a/", "b/x/1", "x", "x/1", "z/1", "$own/1"])
        root = self.enterContext(Api(broker, administrator(broker)))
        tenant = self.enterContext(api_with_key(broker, "a", "--role", "ns:a::administrator"))
        for role in ("viewer", "publisher"):
            self.enterContext(api_with_key(broker, role, "--role", role)).delete(route("#"), 403)
        for wrong in ("x/#/1", "x+"):
            self.assertIn(f'"{wrong}" is not a valid', tenant.delete(route(wrong), 400)["message"])
        for wrong in ([], [""], ["x+"]):
            self.assertNotEqual(0, broker.ctl("retained", "clean", *wrong).returncode)
        self.assertIn("retained clean", broker.ctl("retained", "delete", "x/+").stderr)
        tenant.delete(route("x/+"))
        tenant.delete(route("x/+"), 404)
        self.assertEqual(["a", "a/", "b/x/1", "x", "x/1", "z/1"], retained(broker))
        tenant.delete(route("#"))
        root.delete(route("x/#"))
        self.assertEqual(["a", "b/x/1", "z/1"], retained(broker))
        self.assertEqual("retained messages deleted: 1\n",
                         broker.ctl("retained", "clean", "+/1").stdout)
        self.assertEqual(1, broker.ask("retained", "clean", "$own/#")["deleted"])
        self.assertEqual([(None, "x/#", 2), ("a", "#", 1), ("a", "x/+", 2)], [
            (x.get("namespace"), x["before"]["filter"], x["before"]["deleted"])
            for x in entries(root, "method=DELETE") if x["status"] == 204])
        self.assertEqual(["$own/#", "+/1"], [
            x["after"]["filter"] for x in entries(root)
            if x["path"] == "retained clean" and x["status"] == 200])

    def clean(self, broker: Any, count: int) -> None:
        kept = [f"atm/{i}/cash" for i in range(0, count, count // 50)]
        retain(broker, [f"atm/{i}/state" for i in range(count)] + kept)
        began = time.monotonic()
        self.assertEqual(count, broker.ask("retained", "clean", "atm/+/state")["deleted"])
        print(f"{count} messages in {time.monotonic() - began:.1f} s")
        self.assertEqual(sorted(kept), retained(broker))

    def clean_and_crash(self, count: int) -> None:
        for shards in (1, 16):
            with self.subTest(shards=shards), Broker(f"shards.count={shards}") as broker:
                self.clean(broker, count)
                broker.end(signal.SIGKILL)
                with Broker(data_dir=broker.data_dir) as again:
                    self.assertEqual(50, len(retained(again)))

    def test_several_pages_stay_deleted_after_a_crash(self) -> None:
        self.clean_and_crash(2_500)

    @long_tier
    def test_a_hundred_thousand_messages(self) -> None:
        self.clean_and_crash(100_000)

    @long_tier
    def test_an_edge_node_deletes_for_the_cluster(self) -> None:
        cluster = self.enterContext(Cluster("shards.count=4", TOLERATE_STALLS, TOLERATE_SLOW_DISKS,
                                            edges=1))
        cluster.wait_until_placed()
        self.clean(cluster.edges[0], 2_500)
        self.assertEqual(50, len(retained(cluster.storing[0])))


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Devices and consumers over HTTP, at any of three real nodes.

usage: consumers_test.py [TEST...]
"""

import unittest

from tests.cluster.processes.cluster_case import ClusterCase
from tests.support.answering_device import Device
from tests.support.waiting import eventually


class AnyNode(ClusterCase):
    def setUp(self):
        super().setUp()
        self.api = self.apis()

    def fetch(self, at, **more):
        return self.api[at].post("/groups/jobs/fetch",
                                 {"topic": "jobs/#", **more})["data"]

    def fetch_all(self, at, wanted):
        got = set()
        eventually(lambda: got.update(
            x["payload"] for x in self.fetch(at, wait=1)) or wanted <= got)
        return got

    def test_a_device_is_asked_wherever_it_is(self):
        for version in (5, 4):
            name = f"atm-{version}"
            with Device(self.ports[2], name, f"cmd/{name}", version,
                        questions=3):
                for api in self.api:
                    got = api.post(f"/clients/{name}/request",
                                   {"topic": f"cmd/{name}", "payload": "?"})
                    self.assertEqual("done", got["payload"])

    def test_what_one_node_lent_is_acknowledged_at_another(self):
        self.fetch(0)
        for i in range(20):
            self.api[i % 3].post("/publish", {"topic": f"jobs/{i}", "qos": 1,
                                              "payload": str(i)})
        mine = []
        eventually(lambda: mine.extend(self.fetch(0, wait=1))
                   or len(mine) == 20)
        ids = [x["id"] for x in mine]
        self.assertEqual(["nobody-1"], self.api[1].post(
            "/groups/jobs/ack", {"ids": [*ids[:10], "nobody-1"]})["unknown"])
        # The lending node proposes these after the acknowledgements, to the same shards.
        markers = {f"after {x['payload']}": x["topic"] for x in mine[:10]}
        for payload, topic in markers.items():
            self.api[0].post("/publish", {"topic": topic, "qos": 1, "payload": payload})
        self.assertEqual(set(markers), self.fetch_all(0, set(markers)))
        # The others go to whoever is left.
        self.nodes[0].kill()
        wanted = {x["payload"] for x in mine[10:]} | set(markers)
        self.assertEqual(wanted, self.fetch_all(2, wanted))


if __name__ == "__main__":
    unittest.main()

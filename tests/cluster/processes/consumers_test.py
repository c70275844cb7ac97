#!/usr/bin/env python3
"""Devices and consumers over HTTP, at any of three real nodes.

usage: consumers_test.py [TEST...]
"""

import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.cluster.processes.cluster_case import ClusterCase
from tests.support.answering_device import Device, EchoDevice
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

    def test_questions_on_different_nodes_get_their_own_answers(self) -> None:
        def ask(at: int, payload: str, status: int = 200, timeout: int = 30) -> str:
            return str(self.api[at].post("/clients/old/request", {
                "topic": "cmd/old", "payload": payload, "timeout": timeout}, status).get("payload"))

        with EchoDevice(self.ports[2], "old", "cmd/old") as device, \
                ThreadPoolExecutor(3) as callers:
            asked = [callers.submit(lambda at: [ask(at, f"{at}-{i}") for i in range(3)], at)
                     for at in range(3)]
            device.answer_latest_first(9)
            self.assertEqual([[f"{at}-{i}" for i in range(3)] for at in range(3)],
                             [x.result() for x in asked])
            ask(0, "late", 504, timeout=2)
            second = callers.submit(ask, 1, "second")
            ask(2, "never sent", 409, timeout=1)
            self.assertEqual([b"late", b"second"], [device.answer(), device.answer()])
            self.assertEqual("second", second.result())

    def test_deliveries_are_counted_across_nodes(self) -> None:
        for at in range(3):
            self.fetch(at)
        self.api[0].post("/publish", {"topic": "jobs/1", "qos": 1, "payload": "poison"})
        for count in range(1, 5):
            (message,) = eventually(
                lambda: [x for at in range(3) for x in self.fetch(at, max_deliveries=4)])
            self.assertEqual(count, message["delivery_count"])
            self.api[count % 3].post("/groups/jobs/return", {"ids": [message["id"]]})
        eventually(lambda: "group:jobs" in str(self.api[1].get("/dead_letters")))

    def test_clients_and_delayed_messages_of_all_nodes_are_listed(self) -> None:
        for at in range(3):
            self.enterContext(EchoDevice(self.ports[at], f"device-{at}", "t"))
        seen, meta = [], {"cursor": "", "hasnext": True}
        while meta["hasnext"]:
            page = self.api[len(seen) % 3].get(f"/clients_v2?limit=1&cursor={meta['cursor']}")
            seen += [x["clientid"] for x in page["data"]]
            meta = page["meta"]
        self.assertEqual(["device-0", "device-1", "device-2"], seen)
        self.assertEqual("c", self.api[0].get("/configs?node=c")["node"]["name"])
        messages = "/mqtt/delayed/messages"
        self.api[0].post("/publish", {"topic": "$delayed/600/t", "qos": 1, "payload": ""})
        (message,) = self.api[1].get(messages)["data"]
        self.api[2].delete(f"{messages}/{message['node']}/{message['msgid']}")
        for api in self.api:
            page = api.get(messages)
            self.assertEqual(([], 0), (page["data"], page["meta"]["count"]))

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

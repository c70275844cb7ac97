"""Traces over HTTP: of rules, at a later time, and read in parts."""

import json
import signal
import time
import unittest
from typing import Any

from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.tiers import long_tier
from tests.support.waiting import wait_until


class Traces(unittest.TestCase):
    def setUp(self) -> None:
        self.broker = self.enterContext(Broker(http=True))
        self.key = administrator(self.broker)
        self.api = self.enterContext(Api(self.broker, self.key))

    def start(self, name: str, status: int = 200, **more: Any) -> Any:
        return self.api.post("/trace", {"name": name, "type": "clientid", "clientid": "c", **more},
                             status)

    def lines(self, name: str) -> list[Any]:
        return [json.loads(x) for x in self.api.get(f"/trace/{name}/log")["items"].splitlines()]

    def states(self) -> dict[str, str]:
        return {x["name"]: x["status"] for x in self.api.get("/trace")}

    def test_a_rule_tells_what_it_makes_of_each_message(self) -> None:
        for rule in ("hot", "other"):
            self.api.post("/rules", {
                "id": rule, "sql": 'SELECT payload.to AS a FROM "air" WHERE payload.t > 30',
                "actions": [{"function": "republish", "args": {
                    "topic": "out/${a}", "payload": "${a}"}}]}, 201)
        self.start("shown", type="ruleid", ruleid="hot")
        self.start("hidden", type="ruleid", ruleid="hot", payload_encode="hidden")
        self.assertEqual(["hot", "hot"], [x["ruleid"] for x in self.api.get("/trace")])
        for payload in ('{"t":1}', "no JSON", '{"t":31,"to":"#"}', '{"t":31,"to":"x"}'):
            self.api.post("/publish", {"topic": "air", "qos": 1, "payload": payload})
        events = {"no result", "failed", "passed", "output", "given up", "sent"}
        for name in ("shown", "hidden"):
            wait_until(lambda: events <= {x["event"] for x in self.lines(name)}, "lines miss")
        shown = self.lines("shown")
        self.assertEqual({"hot"}, {x["rule"] for x in shown})
        self.assertEqual(['{"a":"#"}', '{"a":"x"}'],
                         [x["payload"] for x in shown if x["event"] == "output"])
        self.assertFalse(any("payload" in x for x in self.lines("hidden")))

    def test_a_trace_begins_at_its_time(self) -> None:
        self.start("soon", start_at=int(time.time()) + 3)
        self.start("later", start_at=int(time.time()) + 3600)
        wait_until(lambda: self.states() == {"soon": "running", "later": "waiting"}, "it waits")
        with Client(self.broker.port).connect("c"):
            wait_until(lambda: self.lines("soon"), "nothing is traced")
        self.assertEqual([], self.lines("later"))

    def test_a_trace_that_waits_outlives_a_kill_until_it_is_deleted(self) -> None:
        made = self.start("later", start_at="2100-01-01T08:00:00+08:00")
        self.assertEqual("2100-01-01T00:10:00Z", made["end_at"])
        self.broker.end(signal.SIGKILL)
        again = self.enterContext(Broker(http=True, data_dir=self.broker.data_dir))
        self.api = self.enterContext(Api(again, self.key))
        self.assertEqual([made], self.api.get("/trace"))
        self.start("later", 409)
        self.api.delete("/trace/later")
        self.assertEqual({}, self.states())

    def test_mistakes_are_refused_in_the_words_of_the_call(self) -> None:
        now = int(time.time())
        for end in (now - 1, now + 8 * 86400, 2 ** 62, "soon", True):
            self.assertIn("end_at", self.start("t", 400, end_at=end)["message"])
        self.start("t", 400, start_at="soon")
        self.start("../t", 400, start_at=now + 3600)
        for i in range(30):
            self.start(f"t{i}", end_at=(now + 3600) * 1000)
        self.assertEqual("EXCEED_LIMIT", self.start("t", 400)["code"])

    def test_a_log_is_read_in_parts_of_whole_lines(self) -> None:
        self.start("t")
        with Client(self.broker.port).connect("c"):
            wait_until(lambda: len(self.lines("t")) > 2, "nothing is traced")
        one, two, *_ = self.api.get("/trace/t/log")["items"].splitlines(keepends=True)
        for query, text in (("bytes=1", one), (f"bytes={len(one + two) + 9}", one + two),
                            (f"bytes=1&position={len(one)}", two)):
            self.assertEqual(text, self.api.get(f"/trace/t/log?{query}")["items"])


@long_tier
class ThreeNodes(unittest.TestCase):
    def test_ctl_follows_a_client_through_the_cluster(self) -> None:
        cluster = self.enterContext(Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS))
        a, b, c = cluster.nodes

        def trace(*words: str) -> Any:
            return a.ctl_with_retries("--all-nodes", "trace", *words)

        def payloads(text: str) -> list[str]:
            return [x["payload"] for x in map(json.loads, text.splitlines()) if "payload" in x]

        self.assertIn("--all-nodes", a.ctl("trace", "start", "one", "--client", "atm").stderr)
        self.assertEqual([], b.ask("trace", "list"))
        self.assertEqual(0, trace("start", "all", "--client", "atm").returncode)
        for number, node in enumerate((c, a, b, c, a)):
            with Client(node.port).connect("atm") as client:
                client.publish_acked("cash", str(number).encode())
        self.assertEqual(0, trace("stop", "all").returncode)
        wait_until(lambda: payloads(trace("show", "all").stdout) == list("01234"))
        self.assertEqual(list("14"), payloads(a.ctl("trace", "show", "all").stdout))
        self.assertEqual(1, trace("show", "none").returncode)
        c.kill()
        shown = trace("show", "all", "--follow")
        self.assertEqual((4, list("124")), (shown.returncode, payloads(shown.stdout)))
        self.assertIn("node c is missing", shown.stderr)
        trace("delete", "all")
        self.assertEqual([], b.ask("trace", "list"))


if __name__ == "__main__":
    unittest.main()

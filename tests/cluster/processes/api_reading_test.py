#!/usr/bin/env python3
"""The HTTP API of three nodes: each answers for all.

usage: api_reading_test.py [TEST...]
"""

import signal
import time
import unittest

from scripts.free_ports import free_port
from tests.cluster.processes.cluster_case import ClusterCase
from tests.support.waiting import eventually


class Http(ClusterCase):
    def test_each_node_answers_for_all(self):
        apis = self.apis()
        for i in range(9):
            self.client(i % 3, f"x{i}").subscribe(f"plant/{i}", 1)
        for api in apis:
            seen = []
            for page in (1, 2, 3):
                got = api.get(f"/clients?page={page}&limit=4")
                self.assertEqual((9, page < 3), (got["meta"]["count"],
                                                 got["meta"]["hasnext"]))
                seen += [(x["clientid"], x["node"]) for x in got["data"]]
            self.assertEqual({(f"x{i}", "abc"[i % 3]) for i in range(9)},
                             set(seen))
            self.assertEqual(9, len(seen))
            self.assertEqual("b", api.get("/clients/x1")["node"])
            self.assertEqual(9, api.get("/subscriptions")["meta"]["count"])
            self.assertEqual(9, api.get("/monitor_current")
                             ["live_connections"])
            self.assertEqual(["a", "b", "c"],
                             [x["node"] for x in api.get("/nodes")])
        self.assertEqual(3, len(apis[0].get("/clients?node=c")["data"]))

        subscriber = self.client(2, "far")
        made = apis[0].post("/clients/far/subscribe", {"topic": "to/far",
                                                       "qos": 1})
        self.assertEqual(("far", "c"), (made["clientid"], made["node"]))
        apis[1].post("/publish", {"topic": "to/far", "payload": "x", "qos": 1})
        self.assertEqual([("to/far", b"x")], subscriber.take(1))
        apis[1].delete("/clients/far")
        apis[0].get("/clients/far", 404)

        apis[2].post("/banned", {"as": "clientid", "who": "x0"})
        eventually(lambda: apis[0].get("/banned")["data"])

        self.nodes[1].process.send_signal(signal.SIGSTOP)
        code, got, _ = apis[0].ask("GET", "/clients")
        self.assertEqual(200, code)
        self.assertEqual(["b"], [x["node"] for x in got["meta"]["missing"]])
        self.assertTrue(got["data"])
        status = {x["node"]: x["node_status"] for x in apis[0].ask("GET", "/nodes")[1]}
        self.assertEqual({"a": "running", "b": "stopped", "c": "running"},
                         status)


class Together(ClusterCase):
    def test_settings_traces_and_sums_are_of_all_nodes(self):
        apis = self.apis()
        self.check_settings(*apis)
        self.check_traces(*apis)
        self.check_sums(apis[0])
        self.check_without_b(apis[0])

    def check_without_b(self, api):
        self.nodes[1].kill()
        eventually(lambda: api.get("/nodes")[1]["node_status"] == "stopped")
        said = api.post("/listeners/tcp:default/restart", status=503)
        self.assertEqual([("a", True), ("c", True)],
                         [(x["node"], x["status"]["running"])
                          for x in api.get("/listeners/tcp:default")["node_status"]])
        self.assertIn("on b:", said["message"])
        for path in ("/stats", "/monitor_current", "/listeners", "/trace"):
            self.assertEqual("b", api.ask("GET", path)[2]["Troupe-Missing-Nodes"])

    def check_settings(self, a, b, c):
        def running():
            return [x["node"] for x in a.get("/listeners/tcp:new")["node_status"]
                    if x["status"]["running"]]
        a.post("/listeners", {"type": "tcp", "name": "new", "bind": "127.0.0.1:0"})
        eventually(lambda: running() == ["a", "b", "c"])
        # On one machine only one of them can have a given port.
        taken = {"bind": f"127.0.0.1:{free_port()}"}
        eventually(lambda: "listener tcp:new cannot listen" in b.ask(
            "PUT", "/listeners/tcp:new", taken)[1].get("message", ""))
        eventually(lambda: running() == ["b"])
        c.delete("/listeners/tcp:new")
        eventually(lambda: a.ask("GET", "/listeners/tcp:new")[0] == 404)

    def check_traces(self, a, b, c):
        a.post("/trace", {"name": "t", "type": "clientid", "clientid": "far"})
        self.client(2, "far")
        eventually(lambda: "far" in b.get("/trace/t/log?node=c")["items"])
        trace, = b.get("/trace")
        self.assertEqual({"a", "b", "c"}, set(trace["log_size"]))
        a.post("/trace", {"name": "u", "type": "topic", "topic": "u",
                          "start_at": int(time.time()) + 3})
        eventually(lambda: [len(x.get("log_size", ())) for x in b.get("/trace")] == [3, 3])
        c.delete("/trace")
        self.assertEqual([], a.get("/trace"))

    def check_sums(self, api):
        def metrics(mode):
            return api.ask("GET", f"/prometheus/stats?mode=all_nodes_{mode}",
                           headers={"Accept": "application/json"})[1]
        self.client(1, "near")
        retained = {"topic": "r", "payload": "x", "qos": 1, "retain": True}
        self.assertIn(api.ask("POST", "/publish", retained)[0], (200, 202))
        eventually(lambda: [x["retained.count"] for x in api.get("/stats")] == [1] * 3)
        self.assertEqual(1, api.get("/stats?aggregate=true")["retained.count"])
        self.assertEqual(2, metrics("aggregated")["troupe_connections_count"])
        each = metrics("unaggregated")
        self.assertEqual(1, each['troupe_connections_count{node="c"}'])
        self.assertIn('troupe_cluster_replica_lag_entries{node="a",peer="b"}', each)


if __name__ == "__main__":
    unittest.main()

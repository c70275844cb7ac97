#!/usr/bin/env python3
"""The API and ctl report an object as missing only when they know that it is."""

import signal
import unittest

from tests.cluster.processes.cluster_case import ClusterCase
from tests.support.api import administrator, get_at_once
from tests.support.waiting import eventually


class Outage(ClusterCase):
    def test_all_nodes_answer_many_lookups_and_pass_on_refusals(self) -> None:
        api = self.apis()[0]
        self.client(1, "far")
        key = administrator(self.nodes[0], "many")
        for name, status in (("far", 200), ("nobody", 404)):
            self.assertEqual([status] * 100,
                             get_at_once(self.nodes[0], key, f"/clients/{name}", 100))
        api.post("/clients/far/unsubscribe", {"topic": "never"}, 400)
        api.post("/clients/far/subscribe", {"topic": "a/#/b"}, 400)

    def test_a_dead_node_has_no_clients_and_a_lone_node_knows_nothing(self) -> None:
        api = self.apis()[0]
        self.client(0, "sensor").publish_acked("kept", b"x", retain=True)
        self.client(2, "transient")
        self.client(2, "durable", clean=False, expiry=3600)

        self.nodes[2].kill()
        eventually(lambda: api.ask("GET", "/clients/nobody")[0] == 404)
        self.assertFalse(api.get("/clients/durable")["connected"])
        for path in ("/clients/transient", "/clients/nobody/subscriptions",
                     "/clients/nobody/mqueue_messages", "/topics/none", "/nodes/none"):
            api.get(path, 404)
        api.delete("/clients/nobody", 404)
        api.post("/clients/kickout/bulk", ["nobody"], 204)
        api.get("/nodes/c", 503)
        self.assertEqual(1, self.ctl(0, "clients", "show", "nobody").returncode)

        self.nodes[1].kill()
        eventually(lambda: self.page(0, "/status")[0] == 503)
        for path in ("/mqtt/retainer/message/kept", "/mqtt/retainer/messages", "/clients/nobody",
                     "/subscriptions?clientid=nobody", "/rules/none"):
            api.get(path, 503)
        for path in ("/mqtt/retainer/message/kept", "/banned/clientid/nobody",
                     "/cluster/c/force_leave"):
            api.delete(path, 503)
        api.post("/clients/kickout/bulk", ["nobody"], 503)
        for words in (("retained", "show", "kept"), ("clients", "show", "nobody"),
                      ("user", "delete", "nobody"), ("cluster", "remove", "c")):
            self.assertEqual(4, self.ctl(0, *words).returncode, words)


class Silence(ClusterCase):
    settings = ("cluster.node_timeout=5m",)  # The node is not declared dead during the test.

    def test_a_silent_node_may_have_what_the_others_lack(self) -> None:
        api = self.apis()[0]
        self.client(2, "far").subscribe("only/there")
        self.nodes[2].process.send_signal(signal.SIGSTOP)
        api.get("/topics/only%2Fthere", 503)
        api.get("/clients/far", 503)


if __name__ == "__main__":
    unittest.main()

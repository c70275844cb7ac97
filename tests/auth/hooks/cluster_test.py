#!/usr/bin/env python3
"""A hook server of a cluster with an edge node."""

import unittest

from tests.auth.hooks.provider import (DURABLE, PUBLISH_HOOK, HookCase, Provider, changed,
                                       wills_told)
from tests.support.api import Api, administrator
from tests.support.cluster import TOLERATE_SLOW_DISKS, Cluster
from tests.support.packets import DISCONNECT, Will, packet, publish_packet
from tests.support.waiting import eventually


class InACluster(HookCase):
    def test_each_message_is_changed_once_and_a_dead_nodes_clients_are_reported(self) -> None:
        nodes = self.enterContext(
            Cluster("shards.count=4", TOLERATE_SLOW_DISKS, edges=1, http=True)).nodes
        self.broker = nodes[0]
        self.api = self.enterContext(Api(self.broker, administrator(self.broker)))
        server = self.attach(Provider(PUBLISH_HOOK, "client.disconnected"), allow_lower_qos=True)
        eventually(lambda: 4 * ["connected"] == [
            x["status"] for x in self.api.get("/exhooks/main")["node_status"]])
        reader = self.subscriber("out/#", client_id="reader", **DURABLE)
        for qos in (0, 1, 2):
            server.answers[PUBLISH_HOOK] = lambda x, level=qos: changed(
                x, topic=f"out/{x.message.node}", payload=x.message.payload + b"!", qos=level)
            for node in nodes:
                client = self.client(f"{node.name}{qos}", port=node.port)
                self.assertEqual(0, client.publish_acked("in", b"a"))
                self.assertEqual([(f"out/{node.name}", b"a!")], reader.take(1))
        self.assertEqual(12, len(server.requests(PUBLISH_HOOK)))
        server.answers[PUBLISH_HOOK] = lambda x: changed(
            x, topic="out/state", payload=x.message.payload + b"!")
        for number, node in enumerate(2 * nodes):  # A takeover waits for the previous Will.
            self.client("moving", port=node.port, will=Will("in", str(number), 1))
        self.client("moving").publish_acked("in", b"end")
        self.assertEqual([*(b"%d!" % i for i in range(8)), b"end!"], [x for _, x in reader.take(9)])
        self.client("lost", port=nodes[2].port, will=Will("in", "lost", 1))
        nodes[2].kill()
        self.assertEqual(b"lost!", reader.take(1)[0][1])
        self.assertEqual([*8 * ["moving"], "lost"], wills_told(server))
        eventually(lambda: ("c1", "node_down") in [
            (x.clientinfo.clientid, x.reason) for x in server.requests("client.disconnected")])

    def test_a_new_node_is_not_ready_while_only_its_peers_can_do_without_the_server(self) -> None:
        cluster = self.enterContext(Cluster(TOLERATE_SLOW_DISKS, nodes=1, http=True))
        self.broker, = cluster.nodes
        self.api = self.enterContext(Api(self.broker, administrator(self.broker)))
        server = self.attach(Provider(PUBLISH_HOOK))
        server.stop()
        eventually(self.has_alarm)
        edge = cluster.add(edge=True)  # It does not know that logins need no hook.
        eventually(lambda: "lacks the back end exhook:main" in edge.readiness()[1], edge.readiness)
        self.assertEqual((503, 200), (edge.readiness()[0], self.broker.readiness()[0]))
        server.start()
        eventually(lambda: edge.readiness()[0] == 200, edge.readiness)
        self.client(port=edge.port)

    def test_a_takeover_finds_the_disconnect_behind_a_slow_hook(self) -> None:
        cluster = self.enterContext(Cluster("shards.count=1", TOLERATE_SLOW_DISKS, http=True))
        self.broker = cluster.nodes[0]
        self.api = self.enterContext(Api(self.broker, administrator(self.broker)))
        server = self.attach(Provider(PUBLISH_HOOK, topics=["in"]), request_timeout="2m")
        reader = self.subscriber("#")
        old = self.client("moving", will=Will("state", "gone", 1), **DURABLE)
        server.may_answer.clear()
        old.send_data(b"".join(publish_packet(5, "in", b"a", 1, i) for i in (1, 2))
                      + packet(DISCONNECT << 4, b""))
        server.first(PUBLISH_HOOK)
        self.client("moving", will=Will("state", "end", 1), **DURABLE).socket.close()
        server.may_answer.set()
        self.assertEqual([("state", b"end")], reader.take(1))
        self.assertIsNone(old.receive())


if __name__ == "__main__":
    unittest.main()

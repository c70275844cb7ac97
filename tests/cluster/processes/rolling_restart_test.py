#!/usr/bin/env python3
"""Each of three nodes behind HAProxy is drained, restarted and rebalanced under QoS 2 traffic.

A backup is taken during the second drain, and is then restored and checked.
TROUPE_TEST_CLIENTS changes the number of clients.
"""

import json
import os
import time
import unittest
from typing import Any

from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import Cluster, Node
from tests.support.fleet import TOPICS, Fleet
from tests.support.haproxy import Haproxy
from tests.support.session_client import USE_ANOTHER_SERVER
from tests.support.waiting import eventually

CLIENTS = int(os.environ.get("TROUPE_TEST_CLIENTS", "10000"))
# HAProxy needs two file descriptors for each client, and a process may be limited to 20,000.
CLIENTS_PER_BALANCER = 8_000
MESSAGES_PER_SECOND = min(400, CLIENTS)
DRAIN_SECONDS_MAX = 25  # for up to 10,000 clients at the default rate


class RollingRestart(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(
            "listeners.tcp.balancer.bind=127.0.0.1:0", "listeners.tcp.balancer.proxy_protocol=true",
            "allow_anonymous=true", http=True))
        for node in self.cluster.nodes:  # A restarted node needs the same port.
            node.settings.append(
                f"listeners.tcp.balancer.bind=127.0.0.1:{node.port_of('tcp:balancer')}")
        count = -(-CLIENTS // CLIENTS_PER_BALANCER)
        balancers = [self.enterContext(Haproxy(self.cluster, "tcp:balancer",
                                               CLIENTS // count + 500)) for _ in range(count)]
        with Client(self.cluster.nodes[0].port) as archive:
            archive.connect("archive", clean=False, expiry=3_600).subscribe(TOPICS, 1)
        self.fleet = self.enterContext(
            Fleet([x.port for x in balancers], CLIENTS, MESSAGES_PER_SECOND))

    def run_program(self, *words: object) -> str:
        answer = troupe(*words, timeout=300)
        self.assertEqual(0, answer.returncode, answer.stdout + answer.stderr)
        return answer.stdout

    def ctl(self, node: Node, *words: object) -> Any:
        return json.loads(self.run_program("ctl", "--data-dir", node.data_dir, "--json", *words))

    def clients(self) -> list[int]:
        self.fleet.wait_until_connected()
        status = self.ctl(self.cluster.nodes[0], "cluster", "progress")
        return [x["clients"] for x in status["nodes"]]

    def drain(self, node: Node) -> None:
        """Waits for a drain that was started."""
        status = self.ctl(node, "cluster", "drain", "--wait")
        print(f"drain of node {node.name}: {status['moved']} clients in {status['seconds']:.1f} s",
              flush=True)
        self.assertLessEqual(status["seconds"], DRAIN_SECONDS_MAX)
        self.assertGreaterEqual(status["seconds"], 5 + status["moved"] / status["rate"] - 0.1)

    def rebalance(self, node: Node) -> None:
        eventually(lambda: not self.ctl(node, "cluster", "progress")["unreachable"])
        self.ctl(node, "cluster", "rebalance", "--wait")
        eventually(lambda: sum(self.clients()) == CLIENTS)
        clients = self.clients()
        print(f"clients after the rebalance: {clients}", flush=True)
        self.assertLessEqual(max(clients), 1.1 * CLIENTS / 3)
        # HAProxy needs two good checks before it uses a node again.
        time.sleep(2)

    def check_backup(self, backup: object, acknowledged: set[int]) -> None:
        restored = self.cluster.directory / "restored"
        self.run_program("restore", backup, "--data-dir", restored)
        self.run_program("data", "check", "--data-dir", restored)
        with Broker(data_dir=restored) as broker, Client(broker.port) as archive:
            self.assertTrue(archive.connect("archive", clean=False, expiry=3_600).session_present)
            missing = set(acknowledged)
            while missing:
                missing -= {int(payload) for _, payload in archive.take(1)}
            with Client(broker.port) as device:
                self.assertTrue(device.connect("device-0", clean=False, expiry=60).session_present)
        print(f"the restored backup has all {len(acknowledged)} messages acknowledged before it")

    def test_each_node_is_drained_restarted_and_rebalanced(self) -> None:
        nodes = self.cluster.nodes
        backup = self.cluster.directory / "backup"
        for node in nodes:
            self.ctl(node, "cluster", "drain")
            if node is nodes[1]:
                eventually(lambda: self.ctl(node, "cluster", "progress")["nodes"][1]["moved"])
                before_backup = set(self.fleet.accepted[:])
                self.ctl(nodes[2], "backup", backup)
            self.drain(node)
            node.restart()
            self.rebalance(node)
        try:
            self.fleet.finish()
        finally:
            print(f"{CLIENTS} clients, {self.fleet.sent} QoS 2 messages, "
                  f"{self.fleet.in_flight_at_disconnect} in flight at a disconnect, "
                  f"{self.fleet.sent - len(self.fleet.received)} lost, "
                  f"{self.fleet.duplicates} duplicates without DUP; "
                  f"disconnects by reason code: {dict(self.fleet.disconnects)}", flush=True)
        self.assertGreater(self.fleet.in_flight_at_disconnect, 0)
        # A client that writes at the moment of the close may miss its DISCONNECT.
        self.assertGreater(self.fleet.disconnects[USE_ANOTHER_SERVER],
                           0.95 * self.fleet.disconnects.total())
        self.assertGreater(len(before_backup), 0)
        self.check_backup(backup, before_backup)


if __name__ == "__main__":
    unittest.main(verbosity=2)

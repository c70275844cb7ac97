#!/usr/bin/env python3
"""Drain and rebalance on three real nodes."""

import concurrent.futures
import time
import unittest

from tests.cluster.processes.cluster_case import ClusterCase
from tests.support.api import Api, administrator
from tests.support.api_access import api_with_key
from tests.support.broker import Broker
from tests.support.client import CLOSED, Client
from tests.support.cluster import TOLERATE_STALLS
from tests.support.packets import (CONNACK, DISCONNECT, PUBCOMP, PUBLISH, PUBREC, PUBREL,
                                   acknowledgement, connect_packet, publish_packet, read_publish,
                                   string)
from tests.support.waiting import PATIENCE, eventually

USE_ANOTHER_SERVER = 0x9C
SERVER_REFERENCE = b"\x1c" + string("other.example:1883")


def next_message(client: Client) -> tuple[bytes, int, bool, int]:
    """Payload, QoS, DUP and packet identifier."""
    _, first_byte, body = client.receive()
    message = read_publish(client.version, first_byte, body)
    return message.payload, message.qos, message.dup, message.identifier


class Drain(ClusterCase):
    settings = ("cluster.drain_wait=0s", TOLERATE_STALLS)

    def refused(self, at: int, code: int, reason: str, *words: str) -> None:
        answer = self.nodes[at].ctl_with_retries("cluster", *words)
        self.assertEqual(code, answer.returncode, answer.stdout + answer.stderr)
        self.assertIn(reason, answer.stderr)

    def test_sessions_move_with_their_messages_in_flight(self) -> None:
        receivers = {5: self.client(0, "v5", clean=False, expiry=600),
                     4: self.enterContext(Client(self.ports[0], 4)).connect("v4", clean=False)}
        for receiver in receivers.values():
            receiver.subscribe("t", 2)
        sender = self.client(0, "sender", clean=False, expiry=600)
        self.assertEqual(0, sender.publish_acked("t", b"one"))
        for identifier, payload in ((2, b"two"), (3, b"three")):
            sender.send_data(publish_packet(5, "t", payload, 2, identifier))
            sender.expect(PUBREC)
        in_flight = {}
        for version, receiver in receivers.items():
            in_flight[version] = [next_message(receiver) for _ in range(3)]
            receiver.send_data(acknowledgement(PUBREC, in_flight[version][1][3]))
            receiver.expect(PUBREL)
        watcher = self.client(1, "watcher")
        watcher.subscribe("gone")
        self.client(0, "mortal", will="gone")
        self.assertEqual(200, self.page(0, "/ready")[0])

        status = self.ask(1, "cluster", "drain", "a", "--wait",
                          "--server-reference", "other.example:1883")
        self.assertEqual(("drained", True, 4, 0, 0), tuple(
            status[x] for x in ("state", "safe_to_stop", "moved", "clients", "leaders")))
        disconnect = receivers[5].expect(DISCONNECT)
        self.assertEqual(USE_ANOTHER_SERVER, disconnect[0])
        self.assertIn(SERVER_REFERENCE, disconnect)
        self.assertIsNone(receivers[4].receive())
        self.assertEqual([("gone", b"")], watcher.take(1))
        self.assertEqual((404, 200), (self.page(0, "/ready")[0], self.page(0, "/status")[0]))
        with Client(self.ports[0]) as late:
            late.send_data(connect_packet(5, "late"))
            connack = late.expect(CONNACK)
            self.assertEqual(USE_ANOTHER_SERVER, connack[1])
            self.assertIn(SERVER_REFERENCE, connack)
        with Client(self.ports[0], 4) as late:
            late.connect("late", code=CLOSED)

        def metrics() -> list[float]:
            return [self.nodes[0].metric("troupe_drain_" + x)
                    for x in ("active", "disconnected", "refused")]

        eventually(lambda: metrics() == [1, 4, 2], metrics)

        self.nodes[0].kill()  # "Safe to stop" needs no graceful shutdown.
        sender = self.client(2, "sender", clean=False, expiry=600)
        sender.send_data(publish_packet(5, "t", b"three", 2, 3, dup=True))
        sender.expect(PUBREC)
        sender.send_data(acknowledgement(PUBREL, 3))
        sender.expect(PUBCOMP)
        self.assertEqual(0, sender.publish_acked("t", b"marker"))
        for version, (one, two, three) in in_flight.items():
            receiver = self.enterContext(Client(self.ports[1], version))
            self.assertTrue(receiver.connect(f"v{version}", clean=False, expiry=600)
                            .session_present)
            packets = [receiver.receive() for _ in range(4)]
            self.assertEqual([two[3]], [int.from_bytes(body[:2], "big")
                                        for kind, _, body in packets if kind == PUBREL])
            *again, marker = (read_publish(version, first_byte, body)
                              for kind, first_byte, body in packets if kind == PUBLISH)
            self.assertEqual([(b"one", True, one[3]), (b"three", True, three[3])],
                             [(x.payload, x.dup, x.identifier) for x in again])
            self.assertEqual(b"marker", marker.payload)

        self.nodes[0].restart()
        self.assertEqual(200, self.page(0, "/ready")[0])
        self.client(0, "back").ping()

    def test_one_of_several_simultaneous_drains_runs_and_bad_input_is_refused(self) -> None:
        self.refused(0, 2, "there is no node x", "drain", "x")
        for rate in ("0", "-5", "fast", "1000001"):
            self.refused(0, 2, "give 1 to 1000000", "drain", "b", f"--rate={rate}")
            self.refused(0, 2, "give 1 to 1000000", "rebalance", f"--rate={rate}")
        self.refused(0, 2, "Server Reference", "drain", "--server-reference", "a\nb")
        self.refused(0, 2, "--timeout needs --wait", "drain", "--timeout", "5")
        self.refused(0, 1, "node b is not draining", "drain", "b", "--cancel")
        self.refused(0, 1, "no rebalance is in progress", "rebalance", "--cancel")
        apis = self.apis()
        rounds: list[list[int]] = []
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            # A node that stalls can make the others refuse, but never lets two drains start.
            while rounds.count([200, 409, 409]) < 5:
                self.assertLess(len(rounds), 8, rounds)
                statuses = list(pool.map(
                    lambda api, name: api.ask("POST", f"/cluster/{name}/drain")[0], apis, "abc"))
                rounds.append(sorted(statuses))
                self.assertLessEqual(set(statuses), {200, 409, 503})
                self.assertLessEqual(statuses.count(200), 1)
                if 200 in statuses:
                    self.refused(0, 1, "is draining or drained", "rebalance")
                    apis[0].delete(f"/cluster/{'abc'[statuses.index(200)]}/drain", 200)

    def test_the_api_shows_progress_cancels_and_rebalances(self) -> None:
        api = self.apis()[1]
        viewer = self.enterContext(api_with_key(self.nodes[1], "viewer", "--role", "viewer"))
        anybody = self.enterContext(Api(self.nodes[0]))
        for i in range(90):
            self.client(0, f"c{i}", keep_alive=0)
        for path in ("/cluster/a/drain", "/cluster/rebalance", "/load_rebalance/a/start",
                     "/load_rebalance/a/evacuation/start"):
            viewer.post(path, {}, 403)
        api.post("/cluster/x/drain", {}, 404)
        api.post("/cluster/a/drain", {"rate": 0}, 400)
        api.post("/load_rebalance/x/evacuation/start", {}, 404)
        api.post("/load_rebalance/a/evacuation/start", {"wait_health_check": "soon"}, 400)
        api.post("/load_rebalance/a/start", {"rel_conn_threshold": 0.5}, 400)
        anybody.get("/load_rebalance/availability_check")
        self.assertEqual({"status": "disabled"}, viewer.get("/load_rebalance/status"))

        # While it waits for load balancers, the node still accepts clients.
        api.post("/load_rebalance/a/evacuation/start", {"wait_health_check": "5m"})
        anybody.get("/load_rebalance/availability_check", 503)
        self.client(0, "c90", keep_alive=0).ping()
        evacuation, = eventually(lambda: viewer.get("/load_rebalance/global_status")["evacuations"])
        self.assertEqual(("a", "wait_health_check", 91), (
            evacuation["node"], evacuation["state"], evacuation["stats"]["current_connected"]))
        api.post("/load_rebalance/b/evacuation/start", {}, 400)
        api.post("/load_rebalance/a/evacuation/stop")

        began = time.monotonic()
        api.post("/cluster/a/drain", {"rate": 1})
        eventually(lambda: viewer.get("/cluster/a/drain")["moved"] >= 1)
        status = api.delete("/cluster/a/drain", 200)
        self.assertEqual("cancelled", status["state"])
        self.assertLessEqual(status["moved"], time.monotonic() - began)
        self.assertEqual(200, self.page(0, "/ready")[0])
        self.client(0, "c91", keep_alive=0).ping()

        def drain_of_a(*fields: str) -> int:
            drain = viewer.get("/cluster/a/drain")
            return sum(drain[x] for x in fields)

        # The last clients of the cancelled drain may still be leaving.
        eventually(lambda: drain_of_a("clients", "moved") == 92)
        mean = (drain_of_a("clients") + 2) // 3

        api.post("/load_rebalance/c/start", {"wait_health_check": 300})
        self.assertEqual([404, 200, 200], [self.page(i, "/ready")[0] for i in range(3)])
        eventually(lambda: [(["a"], ["b", "c"])] == [
            (x["donors"], x["recipients"])
            for x in viewer.get("/load_rebalance/global_status")["rebalances"]])
        api.post("/cluster/rebalance", {}, 409)
        self.assertFalse(api.delete("/cluster/rebalance", 200)["active"])

        self.ask(2, "cluster", "rebalance", "--wait")
        eventually(lambda: viewer.get("/cluster/drain")["nodes"][0]["clients"] == mean,
                   lambda: (mean, drain_of_a("clients")))
        self.assertEqual(200, self.page(0, "/ready")[0])
        self.assertIn("rebalanced", self.ctl(0, "cluster", "progress").stdout)

        def audited(path: str) -> int:
            return sum(x["path"] == path and x["status"] == 200
                       for x in api.get("/audit")["data"])

        # The polls of --wait are not audited.
        eventually(lambda: (audited("/cluster/a/drain"), audited("cluster rebalance")) == (2, 1))

    def test_a_removed_node_drains_and_exits_for_good(self) -> None:
        client = self.client(2, "moves", clean=False, expiry=600)
        client.subscribe("t", 1)
        self.assertEqual(0, self.client(0, "sender").publish_acked("t", b"in flight"))
        *_, identifier = next_message(client)
        self.assertIn(self.ctl(0, "cluster", "remove", "c").returncode, (0, 4))
        self.assertEqual(USE_ANOTHER_SERVER, client.expect(DISCONNECT)[0])
        self.assertEqual(0, self.nodes[2].process.wait(PATIENCE))
        self.assertEqual((b"in flight", 1, True, identifier),
                         next_message(self.client(1, "moves", clean=False, expiry=600)))
        self.nodes[2].start()
        self.assertEqual(3, self.nodes[2].process.wait(PATIENCE))
        self.assertIn("was removed from cluster", self.nodes[2].log())


class SingleNode(unittest.TestCase):
    def test_a_single_node_is_ready_and_refuses_a_drain(self) -> None:
        with Broker(http=True) as broker, Api(broker, administrator(broker)) as api:
            for command in ("drain", "rebalance"):
                answer = broker.ctl("cluster", command, "--wait")
                self.assertEqual(1, answer.returncode)
                self.assertIn("not in a cluster", answer.stderr)
            self.assertIn("is ready", broker.get("/ready"))
            api.get("/cluster/drain", 409)
            self.assertEqual({"status": "disabled"}, api.get("/load_rebalance/status"))
            self.assertEqual([], api.get("/load_rebalance/global_status")["evacuations"])


if __name__ == "__main__":
    unittest.main(verbosity=2)

#!/usr/bin/env python3
"""What operators see of three real nodes, and of two after one was killed.

usage: operators_test.py [TEST...]
"""

import os
import signal
import time
import unittest

from tests.cluster.processes.cluster_case import SUMMARY, ClusterCase
from tests.support.broker import SIXTEEN_SHARDS, troupe
from tests.support.client import Client
from tests.support.tiers import check_time_limit, long_tier
from tests.support.waiting import eventually

BANNED = 0x8A


class Questions(ClusterCase):
    def test_clients_are_found_wherever_they_are(self):
        for i, name in enumerate(("x0", "x1", "x2")):
            self.client(i, name).subscribe("plant/#", 1)
        for at in range(3):
            got = self.ask(at, "clients", "list")
            self.assertEqual([("x0", "a"), ("x1", "b"), ("x2", "c")],
                             [(x["clientid"], x["node"]) for x in got["data"]])
            self.assertEqual(3, got["meta"]["count"])
            self.assertEqual("c", self.ask(at, "clients", "show", "x2")["node"])
            self.assertEqual(3, len(self.ask(at, "subscriptions")["data"]))
        self.assertEqual(["x1"], [x["clientid"] for x in self.ask(
            0, "clients", "list", "--node", "b")["data"]])
        kicked = self.ask(0, "clients", "kick", "x2")
        self.assertEqual(("c", True), (kicked["node"], kicked["kicked"]))
        eventually(lambda: ["x0", "x1"] == [
            x["clientid"] for x in self.ask(1, "clients", "list")["data"]])
        self.assertEqual(1, self.nodes[0].ctl_with_retries("clients", "kick", "x2").returncode)

    def test_each_node_answers_for_itself(self):
        got = self.ask(0, "status", "--all-nodes")
        self.assertEqual(["a", "b", "c"], [x["node"] for x in got["data"]])
        self.assertEqual([x.pid for x in self.nodes],
                         [x["pid"] for x in got["data"]])
        self.assertEqual(self.nodes[1].pid,
                         self.ask(2, "status", "--node", "b")["pid"])
        self.assertEqual("a", self.ask(0, "status")["node"])
        text = self.nodes[0].ctl_with_retries("listeners", "list", "--all-nodes").stdout
        self.assertIn("== node c ==", text)
        answer = self.ctl(0, "status", "--node", "z")
        self.assertEqual(2, answer.returncode)
        self.assertIn("there are: a, b, c", answer.stderr)
        self.assertEqual(2, self.ctl(0, "backup", "/x", "--all-nodes")
                         .returncode)

    def test_who_does_not_answer_is_said_in_time(self):
        self.client(0, "here")
        self.nodes[1].process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.nodes[1].pid, os.WSTOPPED | os.WNOWAIT)
        begin = time.monotonic()
        answer = self.ctl(0, "clients", "list")
        check_time_limit(begin, 2.5)  # with the time of two processes
        self.assertEqual(4, answer.returncode)
        self.assertIn("here", answer.stdout)
        self.assertIn("node b is missing from this result", answer.stderr)


class Status(ClusterCase):
    def test_a_killed_node_is_missed_by_all(self):
        def seen(at):
            return self.ask(at, "cluster", "status")

        def starts():
            return [x["starts"] for x in seen(1)["nodes"]]
        # The figures of the links are refreshed periodically, and may lag behind the summary.
        before = [seen(at)["nodes"][at]["starts"] for at in range(3)]
        self.nodes[2].kill()
        eventually(lambda: all(
            seen(at)["summary"] ==
            "2 of 3 nodes; every shard has a leader and a majority"
            for at in (0, 1)))
        text = self.ctl(0, "cluster", "status").stdout
        self.assertIn('! node 3 "c" is missing', text)
        eventually(lambda: "node_missing:c" in [
            x["name"] for x in self.ask(1, "alarms")])
        answer = self.ctl(0, "status", "--all-nodes")
        self.assertEqual(4, answer.returncode)
        self.assertIn("node c is missing from this result: it is not connected",
                      answer.stderr)
        self.assertEqual(200, self.page(0, "/status")[0])
        metrics = self.page(0, "/metrics")[1]
        self.assertIn("troupe_cluster_nodes_up 2\n", metrics)
        self.assertIn('troupe_cluster_link_up{node="c",lane="bulk"} 0\n',
                      metrics)
        self.nodes[2].restart()
        eventually(lambda: seen(1)["summary"] == SUMMARY)
        # A node that had no data counts its question for the cluster, too.
        eventually(lambda: [x - y for x, y in zip(starts(), before)] == [0, 0, 1])
        eventually(lambda: "node_missing:c" not in [
            x["name"] for x in self.ask(1, "alarms")])

    def test_a_node_without_a_majority_is_not_ready(self):
        for x in self.nodes[1:]:
            x.kill()
        eventually(lambda: self.page(0, "/status")[0] == 503)
        self.assertIn("no majority of the cluster's nodes", self.page(0, "/status")[1])
        status = self.ask(0, "cluster", "status")
        self.assertIn("1 of 3 nodes; 0 of", status["summary"])
        for x in self.nodes[1:]:
            x.restart()
        eventually(lambda: self.page(0, "/status")[0] == 200)


@long_tier
class Leaders(ClusterCase):
    settings = (SIXTEEN_SHARDS,)

    def test_leads_are_spread_again_after_restarts(self):
        for x in self.nodes[1:]:  # now the first one leads most, or all
            x.restart()

        def leads():
            shards = self.ask(0, "cluster", "status")["shards"]
            return sorted(sum(1 for x in shards if x["leader"] == y.name)
                          for y in self.nodes)
        print("leads after the restarts:", leads(), flush=True)
        eventually(lambda: leads() == [5, 5, 6], leads, 300)


class Refusals(ClusterCase):
    """Bans and locks, on all nodes."""

    def refused(self, at, name, **how):
        """@returns the reason code of the CONNACK."""
        with Client(self.ports[at]) as client:
            try:
                client.connect(name, **how)
            except AssertionError as e:
                return int(str(e).removeprefix("CONNACK "), 16)
        return 0

    def test_a_ban_holds_on_all_nodes_and_survives_restarts(self):
        self.client(2, "thief")
        answer = self.ctl(0, "ban", "add", "clientid", "thief", "--reason",
                          "stolen")
        self.assertEqual(0, answer.returncode, answer.stderr)
        begin = time.monotonic()
        eventually(lambda: all(self.refused(at, "thief") == BANNED
                               for at in range(3)))
        check_time_limit(begin, 1)
        eventually(lambda: "thief" not in [
            x["clientid"] for x in self.ask(0, "clients", "list")["data"]])
        for x in self.nodes:
            x.restart()
        for at in range(3):
            self.assertEqual(BANNED, self.refused(at, "thief"))
            self.assertEqual(["thief"], [
                x["who"] for x in self.ask(at, "ban", "list")["data"]])
        self.ask(1, "ban", "delete", "clientid", "thief")
        eventually(lambda: all(self.refused(at, "thief") == 0
                               for at in range(3)))

    def test_the_bans_of_a_file_become_everybody_s(self):
        self.cluster.end()
        file = self.nodes[1].data_dir / "bans.jsonl"
        file.write_text('{"as":"clientid","who":"old"}\n')
        self.cluster.start()
        eventually(lambda: all(self.refused(at, "old") == BANNED
                               for at in range(3)))
        self.assertFalse(file.exists())
        self.ask(0, "ban", "delete", "clientid", "old")
        self.nodes[1].restart()
        self.assertEqual(0, self.refused(1, "old"))

    def test_wrong_passwords_lock_on_all_nodes(self):
        self.cluster.end()
        users = self.cluster.directory / "users"
        word = self.cluster.directory / "word"
        word.write_text("right")
        made = troupe("passwd", "add", users, "alice", "--password-file", word)
        self.assertEqual(0, made.returncode, made.stderr)
        for x in self.nodes:
            with x.configuration.open("a") as to:
                to.write(f'\n[auth.users]\nfile = "{users}"\n'
                         "\n[auth.guard]\nmax_failures = 3\n")
        self.cluster.start()

        def code(at, password):
            return self.refused(at, "c", user="alice", password=password)
        for i in range(3):
            self.assertEqual(0x86, code(0, f"wrong {i}"))
        # Who logs in on a node before it hears of the lock is spared there. A
        # ban that comes after the lock tells when all have heard.
        self.ask(0, "ban", "add", "clientid", "marker")
        eventually(lambda: all(self.refused(at, "marker") == BANNED
                               for at in range(3)))
        self.assertEqual([BANNED] * 3, [code(at, "right") for at in range(3)])
        self.ask(2, "ban", "unlock", "127.0.0.1", "--user", "alice")
        eventually(lambda: all(code(at, "right") == 0 for at in range(3)))


if __name__ == "__main__":
    unittest.main(verbosity=2)

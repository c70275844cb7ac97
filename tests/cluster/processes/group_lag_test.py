#!/usr/bin/env python3
"""A shared group outlives the node of its last members, and an operator sees its lag."""

import pathlib
import re
import signal
import subprocess
import tempfile
import time
import unittest

from tests.support.api import log_in
from tests.support.api_access import api_with_key
from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.disk_faults import CLOCK_AHEAD_S, DiskFaults
from tests.support.packets import DISCONNECT, PUBACK, publish_packet
from tests.support.tenants import listeners_of
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

GROUP = "$share/books/up/#"
LABELS = 'namespace="",group="books",topic="up/#"'
ON_DISK = ("storage.flush_interval=100ms", "storage.tail=0MB")


def publish(port, numbers):
    with Client(port).connect("publisher") as publisher:
        for first in range(0, len(numbers), 25):
            batch = numbers[first:first + 25]
            publisher.send_data(b"".join(
                publish_packet(5, f"up/{i % 20}", b"%d" % i, 1, i % 25 + 1) for i in batch))
            for _ in batch:
                publisher.expect(PUBACK)


def series(node, name, headers=None):
    """The values of a metric by their labels."""
    return {labels: float(value) for labels, value in
            re.findall(rf"(?m)^troupe_group_{name}{{(.*)}} (\S+)$", node.get("/metrics", headers))}


def groups(node):
    return node.ask("groups", "list")


class Case(unittest.TestCase):
    def cluster(self, *settings):
        return self.enterContext(Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "shards.count=4",
                                         *settings, http=True)).nodes

    def join(self, port, name, **options):
        member = self.enterContext(Client(port)).connect(name, **options)
        member.subscribe(GROUP, 1)
        return member


class Grace(Case):
    def fall_behind(self, node):
        for name in ("first", "second"):
            self.join(node.port, name)
        publish(node.port, range(1_000))

    def check_return(self, node, count):
        member = self.join(node.port, "first")
        missing = set(range(count))
        while missing:
            try:
                missing.discard(int(member.take(1)[0][1]))
            except TimeoutError:
                self.fail(f"{len(missing)} of {count} messages have not arrived")
        return member

    def leave(self, node, member):
        member.send(DISCONNECT << 4)
        eventually(lambda: not groups(node), lambda: groups(node))

    def test_a_drain_and_a_crash_keep_the_messages_of_clean_sessions(self):
        a, b, c = self.cluster()
        self.fall_behind(a)
        drained = a.ctl("cluster", "drain", "--wait")
        self.assertEqual(0, drained.returncode, drained.stderr)
        a.restart()
        publish(b.port, range(1_000, 1_100))
        self.leave(b, self.check_return(b, 1_100))

        self.fall_behind(c)
        c.kill()
        c.restart()  # The cluster learns that the members are gone.
        publish(b.port, range(1_000, 1_100))
        self.leave(b, self.check_return(b, 1_100))

    @long_tier
    def test_a_member_returns_before_its_node_is_declared_dead(self):
        a, b, _ = self.cluster()
        self.join(a.port, "first")
        publish(b.port, range(1_000))
        a.kill()
        with Client(b.port).connect("first"):  # This fences the group's last member.
            publish(b.port, range(1_000, 1_100))
        a.restart()
        self.check_return(b, 1_100)

    def test_a_single_node_keeps_them_over_a_stop_and_then_over_a_crash(self):
        data = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))
        with Broker("node.reactors=2", data_dir=data) as node:
            self.fall_behind(node)
        with Broker(data_dir=data) as node:
            publish(node.port, range(1_000, 1_100))
            self.join(node.port, "first")
            publish(node.port, range(1_100, 1_200))
            node.end(signal.SIGKILL)
        with Broker(data_dir=data) as node:
            self.leave(node, self.check_return(node, 1_200))

    def test_a_restore_keeps_them(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))
        a, _, _ = self.cluster()
        self.fall_behind(a)
        eventually(lambda: a.ctl("backup", folder / "backup").returncode == 0)
        restored = troupe("restore", folder / "backup", "--data-dir", folder / "data")
        self.assertEqual(0, restored.returncode, restored.stderr)
        faults = DiskFaults(folder / "faults")
        self.addCleanup(faults.close)
        faults.set(CLOCK_AHEAD_S, 3_600)
        with Broker("shards.count=4", data_dir=folder / "data", env=faults.env) as node:
            publish(node.port, range(1_000, 1_100))
            self.leave(node, self.check_return(node, 1_100))

    def test_the_downtime_of_a_single_node_does_not_count(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))
        with Broker(data_dir=folder / "data") as node:
            self.fall_behind(node)
        faults = DiskFaults(folder / "faults")
        self.addCleanup(faults.close)
        faults.set(CLOCK_AHEAD_S, 3_600)
        with Broker(data_dir=folder / "data", env=faults.env) as node:
            self.assertEqual([1_000], [x["backlog"] for x in groups(node)])
            self.check_return(node, 1_000)

    def test_the_group_ends_after_the_time_of_the_setting_or_by_a_command(self):
        for grace in ("0s", "1s", "5m"):
            with self.subTest(grace), tempfile.TemporaryDirectory(prefix="troupe-test-") as folder:
                options = {"data_dir": pathlib.Path(folder)}
                with Broker(f"durable.group_grace={grace}", **options) as node:
                    self.fall_behind(node)
                with Broker(**options) as node:
                    if grace == "5m":
                        self.assertEqual([1_000], [x["backlog"] for x in groups(node)])
                        self.assertRegex(node.ctl("groups", "list").stdout, r"waits \dm \d+s for a")
                        node.ask("groups", "delete", "books", "up/#")
                    eventually(lambda: not groups(node), lambda: groups(node))


class Lag(Case):
    def test_every_node_shows_the_backlog_its_age_and_the_members(self):
        nodes = a, b, c = self.cluster("storage.sweep_interval=1h", *ON_DISK)
        api = self.enterContext(log_in(c))
        hung = self.join(a.port, "hung", receive_maximum=7)
        began = time.monotonic()
        publish(b.port, range(1))
        published = time.monotonic()
        publish(b.port, range(1, 2_000))
        for node in nodes:
            eventually(lambda: series(node, "backlog_messages") == {LABELS: 2_000},
                       lambda: series(node, "backlog_messages"))
        eventually(lambda: series(a, "member_unacknowledged") == {LABELS + ',clientid="hung"': 7})
        eventually(lambda: series(b, "lag_seconds").get(LABELS, 0) > 1)
        self.assertEqual({}, series(b, "member_unacknowledged"))

        least = time.monotonic() - published
        group, = api.get("/groups")["data"]
        most = time.monotonic() - began
        self.assertTrue(least - 0.5 <= group["lag_seconds"] <= most + 0.5, (least, most, group))
        self.assertEqual((2_000, 1), (group["backlog"], group["consumers"]))
        member, = eventually(lambda: api.get("/groups")["data"][0]["consumer_list"])
        self.assertEqual(("hung", "a", 7, 0), tuple(
            member[x] for x in ("clientid", "node", "unacknowledged", "rate")))
        eventually(lambda: re.search(r"hung +a +7 ", b.ctl("groups", "list").stdout))

        def has_rates():
            hung.take(1)
            taken.append(1)
            return (api.get("/groups")["data"][0]["rate"] > 0
                    and any(series(a, "member_rate").values()))

        taken = []
        eventually(has_rates)
        eventually(lambda: groups(b)[0]["backlog"] == 2_000 - len(taken), lambda: groups(b))
        hung.take(2_000 - len(taken))
        eventually(lambda: [(x["backlog"], x["lag_seconds"]) for x in groups(b)] == [(0, 0)])

    def test_a_tenant_sees_its_own_groups_and_cannot_crowd_out_the_others(self):
        node = self.enterContext(Broker(*listeners_of("north"), "shards.count=2", http=True))
        root = self.enterContext(log_in(node))
        root.post("/mt/ns/north", status=204)
        north = self.enterContext(Client(node.port_of("tcp:north"))).connect('say "\\hi"')
        for i in range(600):
            north.subscribe(f"$share/{i:03}/work", 1)
        self.join(node.port, "office", receive_maximum=3).subscribe(
            "$share/ns:north::000/north/work", 1)
        publish(node.port, range(10))

        eventually(lambda: series(node, "backlog_messages", root.headers).get(LABELS) == 10)
        self.assertEqual(200, len(series(node, "lag_seconds", root.headers)))
        members = series(node, "member_unacknowledged", root.headers)
        self.assertEqual((500, 3), (len(members), members[LABELS + ',clientid="office"']))
        self.assertEqual(601 - 200 + 602 - 500, node.metric("troupe_group_omitted"))
        page = "".join(re.findall(r"(?m)^(?:# \w+ )?troupe_group_.*\n",
                                  node.get("/metrics", root.headers)))
        checked = subprocess.run(["promtool", "check", "metrics"], input=page, text=True,
                                 capture_output=True, check=False)
        self.assertEqual(0, checked.returncode, checked.stderr)

        key = self.enterContext(api_with_key(node, "north", "--role", "ns:north::viewer"))
        seen = key.get("/groups?limit=1000")["data"]
        self.assertEqual([(f"{i:03}", "work") for i in range(600)],
                         [(x["group"], x["topic"]) for x in seen])
        self.assertEqual({'say "\\hi"'}, {y["clientid"] for x in seen for y in x["consumer_list"]})

    @long_tier
    def test_a_long_backlog_is_exact_at_once_after_a_crash(self):
        data = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))
        count = 2_000_000
        with Broker(data_dir=data) as node:
            node.ask("groups", "create", "books", "up/#")
            batch = b"".join(publish_packet(4, f"up/{i}", b"x" * 20, 1, i + 1)
                             for i in range(1_000))
            with Client(node.port, version=4).connect("publisher") as publisher:
                for _ in range(count // 1_000):
                    publisher.send_data(batch)
                    for _ in range(1_000):
                        publisher.expect(PUBACK)
            self.assertEqual(count, groups(node)[0]["backlog"])
            node.end(signal.SIGKILL)
        with Broker(data_dir=data, http=True) as node:
            self.assertEqual(count, groups(node)[0]["backlog"])
            eventually(lambda: series(node, "backlog_messages") == {LABELS: count})


if __name__ == "__main__":
    unittest.main()

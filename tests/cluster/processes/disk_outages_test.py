#!/usr/bin/env python3
"""Disk faults in a cluster that take long, need a tmpfs, or are judged by latency.

usage: disk_outages_test.py [TEST...]
"""

import contextlib
import itertools
import pathlib
import time
import unittest

from tests.cluster.processes.disk_case import MEGABYTE, QUOTA_EXCEEDED, TOPICS, DiskCase
from tests.support.api import Api, administrator
from tests.support.client import Client
from tests.support.small_disk import Disk, isolate_mounts


class SlowDisks(DiskCase):
    def p99(self, publisher: Client, listener: Client, seconds: float) -> float:
        """Measures messages from one client to the other, in seconds."""
        latencies = []
        end = time.monotonic() + seconds
        for topic in itertools.cycle(TOPICS):
            began = time.monotonic()
            if began >= end:
                break
            publisher.publish_acked("live/" + topic, b"x", retain=True)  # through the log
            listener.take(1)
            latencies.append(time.monotonic() - began)
            time.sleep(0.01)  # paces the load
        return sorted(latencies)[len(latencies) * 99 // 100]

    def slow_down(self, delay_ms: int) -> None:
        """Slows the disk of a under traffic, and checks that b and c do not wait for it."""
        a, b, c = self.cluster.nodes
        publisher, listener = self.client(b, "publisher"), self.client(c, "listener")
        listener.subscribe("live/#", 1)
        usual = self.p99(publisher, listener, 4)
        self.assertIn("a", self.leaders(b))
        self.disks[a].delay_syncs(delay_ms)
        began = time.monotonic()
        while {"a", None} & set(self.leaders(b)):
            self.assertLess(time.monotonic() - began, 15, "a still leads")
            self.p99(publisher, listener, 0.2)
        moved = time.monotonic() - began
        afterwards = self.p99(publisher, listener, 12)
        print(f"syncs {delay_ms} ms longer: leadership moved after {moved:.1f} s, "
              f"p99 {usual * 1e3:.1f} ms before and {afterwards * 1e3:.1f} ms after", flush=True)
        # The margin is for the noise of a shared machine, and is far below the delay.
        self.assertLess(afterwards, max(2 * usual, 0.15))
        self.assertNotIn("a", self.leaders(b))
        self.assertIn(str(a.data_dir), self.wait_for_alarm("node_disk_slow:a", a))
        self.assertNotRegex(a.log(), "no (majority|quorum)")
        self.publish(publisher)

    def test_a_slow_node_leads_again_only_when_its_disk_is_fast(self) -> None:
        self.start()
        own = self.client(self.a, "own")
        self.slow_down(300)
        self.disks[self.a].heal()
        self.wait_for(lambda: "a" in self.leaders(self.b))
        self.assertNotIn("node_disk_slow:a", self.alarms(self.b))
        self.publish(own)
        self.check_delivery(self.a)

    def check_stall(self, delay_ms: int) -> None:
        self.start()
        own = self.client(self.a, "own")
        self.slow_down(delay_ms)
        self.wait_for(lambda: self.disk_of(self.a, self.b).get("suspended"))
        self.publish(own)
        self.disks[self.a].heal()
        self.wait_until_resumed(self.a, self.b)
        self.publish(own)
        self.check_delivery(self.a)

    def test_a_node_whose_syncs_take_three_seconds_keeps_its_clients(self) -> None:
        self.check_stall(3000)

    def test_a_node_whose_disk_hangs_keeps_its_clients(self) -> None:
        self.check_stall(86_400_000)

    def test_a_backup_on_a_hanging_disk_is_refused_and_audited(self) -> None:
        self.start()
        api = self.enterContext(Api(self.c, administrator(self.c)))
        self.disks[self.c].hang()
        api.post("/backups", {"name": "../outside"}, 400)
        self.publish(self.client(self.a, "publisher"))  # c notices the fault when it writes
        self.wait_for(lambda: self.c.metric('troupe_cluster_node_disk_write_seconds{node="c"}') > 5)
        self.assertIn("has not finished", api.post("/backups", status=503)["message"])
        self.assertIn("has not finished", self.c.ctl("backups", "start").stderr)
        self.disks[self.c].heal()
        audit = self.c.data_dir / "audit.jsonl"
        self.wait_for(lambda: '"status":503' in audit.read_text())

    def test_leadership_stays_when_all_disks_are_slow(self) -> None:
        self.start()
        self.assertNotIn(None, self.leaders(self.c))  # also right after the start
        for disk in self.disks.values():
            disk.delay_syncs(300)
        for node in self.cluster.nodes:
            self.wait_for_alarm("node_disk_slow:" + node.name, node)
        publisher = self.client(self.b, "publisher")

        def transfers() -> float:
            return sum(x.metric("troupe_cluster_transfers_total") for x in self.cluster.nodes)
        before = transfers()
        self.publish(publisher)  # takes a quarter of a minute
        self.assertEqual(transfers(), before)

    def test_leaders_stay_while_all_syncs_take_900_ms(self) -> None:
        self.start()
        publisher = self.client(self.b, "publisher")
        self.publish(publisher)
        for disk in self.disks.values():
            disk.delay_syncs(900)

        def terms() -> float:
            return sum(x.metric("troupe_cluster_terms_total") for x in self.cluster.nodes)
        before = terms()
        for number in range(10):
            self.assertLess(publisher.publish_acked(f"slow/{number}", b"x", True), 0x80)
        self.assertEqual(terms(), before)


class FullDisks(DiskCase):
    def test_messages_are_refused_when_two_of_three_disks_are_full(self) -> None:
        self.start()
        clients = [self.client(x, x.name) for x in self.cluster.nodes]
        self.publish(clients[0])
        for node in (self.a, self.b):
            self.disks[node].report_free(MEGABYTE)
        for client in clients:
            self.wait_for(lambda: client.publish_acked("other", b"x", True) == QUOTA_EXCEEDED)
        self.check_delivery(self.a)
        self.disks[self.a].heal()
        self.wait_for(lambda: clients[2].publish_acked("other", b"x", True) < 0x80)

    def test_a_leader_whose_writes_fail_declares_no_other_node_dead(self) -> None:
        self.start()
        name = self.wait_for(lambda: self.leaders(self.a)[0])
        leader, other, _ = sorted(self.cluster.nodes, key=lambda x: x.name != name)
        self.disks[leader].fail_writes()
        self.publish(self.client(other, "publisher"))
        self.wait_for(lambda: self.disk_of(leader, other).get("suspended"))
        past_node_timeout = leader.metric("troupe_uptime_seconds") + 13
        self.wait_for(lambda: leader.metric("troupe_uptime_seconds") > past_node_timeout)
        self.assertNotRegex(leader.log(), r"node \d is declared dead")

    def test_the_logs_of_the_others_are_trimmed_without_the_full_node(self) -> None:
        self.start()
        self.disks[self.a].report_free(MEGABYTE)
        self.wait_for(lambda: self.disk_of(self.a, self.b).get("suspended"))
        publisher = self.client(self.b, "publisher")
        self.publish(publisher)
        for _ in range(1200):
            self.assertLess(publisher.publish_acked("bulk", bytes(MEGABYTE // 2), True), 0x80)

        def log_bytes(directory: pathlib.Path) -> int:
            total = 0
            for file in (directory / "log.db").iterdir():
                with contextlib.suppress(FileNotFoundError):
                    total += file.stat().st_size
            return total
        self.wait_for(lambda: max(log_bytes(x.data_dir) for x in (self.b, self.c))
                      < 300 * MEGABYTE)
        self.disks[self.a].heal()
        self.wait_until_resumed(self.a, self.b)
        self.check_delivery(self.a)

    def test_a_node_outlasts_a_file_system_that_is_really_full(self) -> None:
        a, b, _ = self.cluster.nodes
        disk = Disk(400)
        self.addCleanup(disk.close)
        a.data_dir = pathlib.Path(disk.at) / "data"
        self.start("storage.low_space=0MB", "storage.full_space=0MB", "storage.reserve=0MB")
        publisher = self.client(b, "publisher")
        self.publish(publisher)
        filler = pathlib.Path(disk.at) / "filler"
        with open(filler, "wb", buffering=0) as file, contextlib.suppress(OSError):
            while True:
                file.write(bytes(MEGABYTE))
        while self.disk_of(a, b).get("state") != "failed":  # RocksDB allocates ahead
            self.assertTrue(a.runs(), a.log())
            self.assertLess(publisher.publish_acked("bulk", bytes(MEGABYTE // 2), True), 0x80)
        self.publish(publisher)

        # A start on the full disk waits as well.
        a.kill()
        with open(filler, "ab", buffering=0) as file, contextlib.suppress(OSError):
            while True:
                file.write(bytes(MEGABYTE))
        a.start()
        self.wait_for(lambda: "restarts itself when" in a.log())
        filler.unlink()
        a.wait_until_ready()
        self.check_delivery(a)


def setUpModule() -> None:
    isolate_mounts()


if __name__ == "__main__":
    unittest.main(verbosity=2)

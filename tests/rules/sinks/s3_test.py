#!/usr/bin/env python3
"""The action for S3 with SeaweedFS: each record is in exactly one object, whatever fails."""

import base64
import collections
import copy
import itertools
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import tempfile
import textwrap
import time
import unittest
from typing import Any

from tests.rules.sinks.publisher import Publisher
from tests.rules.sinks.s3_archive import ArchiveCase, connector_for
from tests.rules.sinks.sink import Operator, Sink
from tests.support.broker import Broker, ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster, Node
from tests.support.paths import ROOT
from tests.support.targets.s3_stand_in import refusal
from tests.support.targets.seaweedfs import ACCESS_KEY, BUCKET, SECRET
from tests.support.versions import AS_OLD
from tests.support.waiting import eventually


def restart(sink: Sink) -> None:
    old = sink.operator.broker
    old.end(signal.SIGKILL)
    sink.operator.broker = Broker(directory=old.directory, http=True)


class Objects(ArchiveCase):
    def test_objects_have_the_chosen_size_and_are_named_by_date_and_range(self) -> None:
        sink = self.archive(max_records=100)
        self.publish(sink, range(300))
        self.expect_once(sink, range(300))
        self.assertEqual([list(range(n, n + 100)) for n in (0, 100, 200)],
                         [[x["n"] for x in records] for records in self.objects().values()])
        for key in self.keys():
            self.assertRegex(key, rf"^{self.place}/\d{{4}}-\d\d-\d\d/[0-9a-f]{{16}}-0"
                                  r"-\d{20}-\d{20}-\d{13}\.jsonl\.gz$")
        whole = b"".join(self.bucket.ask("GET", x) for x in self.keys())
        self.assertEqual(300, subprocess.check_output(["zcat"], input=whole).count(b"\n"))
        self.assertEqual(300, sink.metrics()["success"])
        self.assertIn(sink.id, sink.operator.broker.ctl("rules", "list").stdout)

    def test_the_guide_works(self) -> None:
        guide = (ROOT / "docs/operating/archive.md").read_text()
        sections = textwrap.dedent(guide.split("```toml\n")[1].split("```")[0])
        for given, here in (("s3.example.org", f"127.0.0.1:{self.bucket.port}"), ("1h", "1s"),
                            ("troupe", ACCESS_KEY), ("file:///etc/troupe/s3.secret", SECRET),
                            ("archive", BUCKET)):
            sections = sections.replace(f'"{given}"', f'"{here}"')
        self.place = "readings"
        with ConfiguredBroker("") as broker, Client(broker.port).connect("atm") as device:
            broker.reload(sections)
            eventually(lambda: re.search(r"s3:readings +connected",
                                         broker.ctl("rules", "list").stdout), broker.log)
            device.publish_acked("bank/7", b"42")
            eventually(self.keys, broker.log)
        (record,), = self.objects().values()
        self.assertEqual(["atm", "bank/7", "42"], list(record.values())[1:])

    def test_an_object_has_one_period_and_qos_0_messages_too(self) -> None:
        sink = self.archive(fields="SELECT payload.n AS n, timestamp", time_interval="1s")
        self.change(sink, key="${action}/${datetime.unix}-${datetime_until.unix}")
        self.assertFalse(sink.operator.expect(200, "GET", f"/rules/{self.place}").get("warnings"))
        with Client(sink.operator.broker.port).connect("sensor") as sensor:
            for count in itertools.count(1):
                sensor.publish(f"sinks/{self.place}/0", json.dumps({"n": count}).encode())
                if len(self.keys()) >= 2:
                    break
        self.expect_once(sink, range(1, count + 1))
        for key, records in self.objects().items():
            self.assertEqual({key.split("/")[1]},
                             {f"{(s := x['timestamp'] // 1000)}-{s + 1}" for x in records})

    def test_waiting_is_no_lag_and_a_removal_writes_the_waiting_messages(self) -> None:
        sink = self.archive()
        self.publish(sink, range(50))
        eventually(lambda: sink.metrics()["queuing"] == 50, sink.state)
        self.assertEqual((0, "", []), (sink.metrics()["lag_seconds"], sink.trouble(), self.keys()))
        sink.remove()
        self.assertEqual(list(range(50)), self.numbers())

    def test_new_sql_does_not_apply_to_the_messages_that_wait(self) -> None:
        sink = self.archive()
        self.publish(sink, range(10))
        sink.operator.expect(200, "PUT", f"/rules/{self.place}", {
            "sql": f'SELECT payload.n AS n FROM "sinks/{self.place}/#" WHERE n >= 15',
            "actions": [sink.id]})
        self.publish(sink, range(10, 20))
        sink.remove()
        self.assertEqual([*range(10), *range(15, 20)], self.numbers())

    def test_bytes_that_are_not_utf8_survive(self) -> None:
        sink = self.archive(fields="SELECT payload, [payload] AS list", max_records=2)
        sink.publish(b"\xff\x00\n", "\ufffd\n".encode())
        eventually(self.keys, sink.state)
        encoded = {"base64": base64.b64encode(b"\xff\x00\n").decode()}
        self.assertEqual([[{"payload": encoded, "list": [encoded]},
                           {"payload": "\ufffd\n", "list": ["\ufffd\n"]}]],
                         list(self.objects().values()))

    def test_a_range_without_records_has_no_object_and_dead_letters_are_replayed(self) -> None:
        sink = self.archive(fields="FOREACH payload.all AS x DO 12 div x AS n", max_records=2)
        sink.publish({"all": []}, {"all": []}, {"all": [1, 2]}, {"all": [0]})
        self.expect_once(sink, [6, 12])
        self.assertEqual(1, len(self.keys()))
        sink.operator.expect(200, "PUT", f"/rules/{self.place}", {
            "sql": f'FOREACH payload.all AS x DO x AS n FROM "sinks/{self.place}/#"',
            "actions": [sink.id]})
        sink.operator.expect(200, "POST", f"/dead_letters/sql:{sink.id}/replay")
        self.expect_once(sink, [0, 6, 12])

    def test_objects_leave_before_a_retention_limit_deletes_their_messages(self) -> None:
        broker = self.enterContext(Broker("durable.max_bytes=1MB", http=True))
        sink = self.archive(broker)
        for first in range(0, 100, 20):  # Each round has more than a quarter of the limit.
            self.publish(sink, range(first, first + 20), noise=True)
            eventually(lambda: sink.metrics()["success"] > first, sink.state)
        sink.remove()
        self.assertEqual(list(range(100)), self.numbers())

    def test_objects_leave_before_their_messages_are_too_old(self) -> None:
        sink = self.archive(self.enterContext(Broker("durable.max_age=1m", http=True)))
        self.publish(sink, range(5))
        eventually(self.keys, sink.state, patience=55)
        self.expect_once(sink, range(5))

    def test_wrong_settings_are_refused_with_their_names(self) -> None:
        sink = self.archive()
        for name, value in (("key", "${clientid}"), ("key", "/a"), ("key", "a/../b"),
                            ("bucket", "s3://a"), ("mode", "direct"), ("headers", {"Host": "a"}),
                            ("headers", {"x-amz-acl": "a\nb"}), ("container", {"type": "csv"}),
                            ("aggregation", {"time_interval": "2d"})):
            answer = sink.operator.expect(400, "POST", "/actions", {
                "type": "s3", "name": "wrong", "connector": self.place,
                "parameters": {"bucket": BUCKET, name: value}})
            self.assertIn(f"parameters.{name}", answer["message"])
        for name, text in (("host", "http://127.0.0.1"), ("region", "a b"),
                           ("access_method", "vhost"), ("access_key_id", "a\nb")):
            answer = sink.operator.expect(400, "POST", "/connectors", {
                "type": "s3", "name": "wrong", **connector_for(self.gateway.port), name: text})
            self.assertIn(f"{name}:", answer["message"])


class Faults(ArchiveCase):
    def test_a_wrong_bucket_secret_clock_or_folder_is_named_and_loses_nothing(self) -> None:
        def set_secret(secret: str) -> None:
            sink.operator.expect(200, "PUT", f"/connectors/{sink.id}", {
                **connector_for(self.gateway.port), "secret_access_key": secret})

        sink = self.archive(max_records=10)
        set_secret("a-wrong-secret")
        sink.wait_for_trouble("check access_key_id, secret_access_key")
        self.publish(sink, range(10))
        sink.wait_for_alarm("SignatureDoesNotMatch")
        self.assertNotIn("a-wrong-secret", sink.state())
        self.gateway.refusal = lambda step, key: refusal(403, "RequestTimeTooSkewed")
        set_secret(SECRET)
        sink.wait_for_alarm("set the clock of this machine")
        self.gateway.refusal = lambda step, key: (
            refusal(403, "AccessDenied") if key.startswith("closed/") else None)
        self.change(sink, key="closed", bucket="missing")
        sink.wait_for_alarm("s3://missing/")
        self.change(sink, bucket=BUCKET)
        sink.wait_for_alarm(f"s3://{BUCKET}/closed/")
        self.change(sink, key="${action}")
        self.expect_once(sink, range(10))
        eventually(lambda: not sink.trouble() and f"sink_stalled:{sink.id}" not in sink.alarms(),
                   sink.state)

    def test_a_crash_before_or_after_the_object_appears_repeats_nothing(self) -> None:
        sink = self.archive(max_records=10)
        moments = ("after part", "before finish", "after finish")
        for i, moment in enumerate(moments):
            with self.gateway.holding(moment,
                                      lambda: self.publish(sink, range(10 * i, 10 * i + 10))):
                restart(sink)
                eventually(lambda: len(self.keys()) == i + 1, sink.state)
            self.expect_once(sink, range(10 * i + 10))

    def test_a_changed_action_keeps_a_fixed_range_and_its_key(self) -> None:
        sink = self.archive(max_records=10)
        with self.gateway.holding("after part", lambda: self.publish(sink, range(14))):
            self.assertEqual([], self.keys())
            self.change(sink, key="${action}/new", aggregation={"max_records": 4})
        self.expect_once(sink, range(14))
        self.assertEqual([(False, 10), (True, 4)],
                         [("/new/" in key, len(x)) for key, x in self.objects().items()])

    def test_the_storage_restarts_between_two_parts(self) -> None:
        sink = self.archive(max_records=1_500)
        with self.gateway.holding("after part", lambda: self.publish(sink, range(1_500), True)):
            self.bucket.server.end(signal.SIGTERM)
        try:
            sink.wait_for_trouble()
        finally:
            self.bucket.server.serve()
        self.expect_once(sink, range(1_500))

    def test_a_split_leaves_a_fixed_range_and_the_waiting_messages_in_shard_0(self) -> None:
        sink = self.archive(max_records=64)
        with self.gateway.holding("after finish", lambda: self.publish(sink, range(100))):
            answer = sink.operator.broker.ctl("cluster", "split", "4", "--yes")
            self.assertEqual(0, answer.returncode, answer.stderr)
        self.publish(sink, range(100, 500))
        self.change(sink, aggregation={"time_interval": "1s"})
        self.expect_once(sink, range(500))
        self.assertEqual(set("0123"), {x.split("/")[-1].split("-")[1] for x in self.keys()})

    def restored(self, sink: Sink, backup: pathlib.Path) -> Sink:
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        done = troupe("restore", backup, "--data-dir", f"{folder}/data")
        self.assertEqual(0, done.returncode, done.stderr)
        operator = copy.copy(sink.operator)
        operator.broker = self.enterContext(Broker(directory=folder, http=True))
        return Sink(operator, "s3", self.place)

    def backup(self, sink: Sink) -> pathlib.Path:
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        sink.operator.broker.ask("backup", f"{folder}/backup")
        return pathlib.Path(folder) / "backup"

    def test_a_restored_broker_skips_what_the_original_has_archived(self) -> None:
        original = self.archive(max_records=10)
        original.enable("false")
        self.publish(original, range(25))
        backup = self.backup(original)
        # The original's third object has messages from before and after the backup.
        self.publish(original, range(25, 40))
        original.enable("true")
        self.expect_once(original, range(40))
        original.operator.broker.end()
        child = self.restored(original, backup)
        self.publish(child, range(100, 121))  # They have the sequences of 25 and later.
        second_backup = self.backup(child)
        self.change(child, aggregation={"max_records": 7})
        child.enable("true")
        self.expect_once(child, [*range(40), *range(100, 121)])
        child.operator.broker.end()
        grandchild = self.restored(child, second_backup)
        self.publish(grandchild, range(200, 210))
        grandchild.enable("true")
        self.expect_once(grandchild, [*range(40), *range(100, 121), *range(200, 210)])

    def test_a_restored_broker_writes_what_the_original_has_not_archived(self) -> None:
        original = self.archive(max_records=10)
        with self.gateway.holding("after finish", lambda: self.publish(original, range(30))):
            backup = self.backup(original)
            original.operator.broker.end(signal.SIGKILL)
        self.expect_once(self.restored(original, backup), range(30))


class ThreeNodes(ArchiveCase):
    def start(self, *settings: str, **aggregation: Any) -> Sink:
        self.cluster = self.enterContext(
            Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, *settings, http=True))
        self.cluster.wait_until_placed()
        return self.archive(self.cluster.nodes[0], **aggregation)

    def leave_leader(self, sink: Sink) -> Node:
        """The operator turns to another node. @returns the leader of shard 0"""
        leader = self.cluster.node(eventually(lambda: self.cluster.leaders().get(0, "")))
        sink.operator.broker = self.cluster.running_member(but=leader)
        return leader

    def test_a_leader_is_killed_in_the_middle_of_an_upload(self) -> None:
        sink = self.start(max_records=1_500)
        with self.gateway.holding("after part", lambda: self.publish(sink, range(1_500), True)):
            self.assertEqual([], self.keys())
            self.leave_leader(sink).kill()
        self.expect_once(sink, range(1_500))

    def test_a_deposed_leaders_late_request_makes_no_second_object(self) -> None:
        sink = self.start(max_records=10)
        with self.gateway.holding("before finish", lambda: self.publish(sink, range(10))):
            leader = self.leave_leader(sink)
            eventually(lambda: leader.ctl("cluster", "transfer", leader.name).returncode == 0)
            eventually(self.keys, sink.state)
            self.publish(sink, range(10, 20))
        eventually(lambda: ("finish", 404) in self.gateway.answered, self.gateway.answered)
        self.expect_once(sink, range(20))

    def test_a_paused_leader_finishes_no_object_whose_messages_are_gone(self) -> None:
        sink = self.start(max_records=1_500)
        with self.gateway.holding("after part", lambda: self.publish(sink, range(1_500), True)):
            leader = self.leave_leader(sink)
            leader.process.send_signal(signal.SIGSTOP)
        try:
            eventually(self.keys)
        finally:
            leader.process.send_signal(signal.SIGCONT)
        self.expect_once(sink, range(1_500))

    def test_each_node_is_killed_while_messages_flow_through_four_shards(self) -> None:
        sink = self.start("shards.count=4", time_interval="1s", max_records=50)
        with Publisher(self.cluster.nodes[0].port, self.place) as publisher:
            for node in self.cluster.nodes:
                with self.gateway.holding("after part", publisher.go_on):
                    sink.operator.broker = self.cluster.running_member(but=node)
                    publisher.port = sink.operator.broker.port
                    node.kill()
                publisher.go_on()
                self.cluster.start(node)
        eventually(lambda: set(publisher.acknowledged) <= set(self.numbers()), sink.state)
        self.assertEqual({1}, set(collections.Counter(self.numbers()).values()))
        self.assertEqual({1}, set(self.gateway.versions.values()))

    def test_a_cluster_with_older_nodes_refuses_the_connector(self) -> None:
        cluster = self.enterContext(Cluster(AS_OLD, nodes=1, http=True))
        answer = Operator(cluster.nodes[0]).expect(409, "POST", "/connectors", {
            "type": "s3", "name": "early", **connector_for(self.gateway.port)})
        self.assertIn("version 13", answer["message"])


class Load(ArchiveCase):
    def drain(self, sink: Sink, count: int) -> tuple[float, int]:
        """@returns the broker's CPU seconds until the records are archived, and its growth"""
        def cpu_seconds() -> float:
            fields = pathlib.Path(f"/proc/{broker.pid}/stat").read_text().rsplit(")")[-1].split()
            return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

        def is_done() -> bool:
            sizes.append(broker.resident())
            return sink.metrics()["success"] == count

        broker = sink.operator.broker
        sizes, before = [broker.resident()], cpu_seconds()
        sink.enable("true")
        eventually(is_done, sink.state, patience=600)
        return cpu_seconds() - before, max(sizes) - sizes[0]

    def test_one_core_archives_33000_records_a_second(self) -> None:
        count = 300_000
        sink = self.archive(fields="SELECT *")
        sink.enable("false")
        self.send(sink, (json.dumps({
            "n": n, "at": time.time_ns(), "id": random.randbytes(16).hex(),
            **{f"sensor_{i}": round(random.uniform(0, 100), 2) for i in range(7)}}).encode()
            for n in range(count)))
        seconds, _ = self.drain(sink, count)
        print(f"\n{count / seconds:.0f} records for each CPU second of the whole broker")
        self.assertEqual(list(range(count)), sorted(
            json.loads(x["payload"])["n"] for records in self.objects().values() for x in records))
        self.assertGreater(count / seconds, 33_000)

    def test_memory_does_not_grow_with_an_object(self) -> None:
        # Each message has 100 outputs, so the object is much larger than its messages.
        sink = self.archive(fields="FOREACH payload.all DO payload.noise", max_records=40)
        sink.enable("false")
        self.send(sink, (json.dumps({
            "all": [0] * 100, "noise": random.randbytes(50_000).hex()}).encode()
            for _ in range(40)))
        _, growth = self.drain(sink, 4_000)
        key, = self.keys()
        size = len(self.bucket.ask("GET", key))
        print(f"\nthe broker grew by {growth >> 20} MB for an object of {size >> 20} MB")
        self.assertGreater(size, 200 << 20)
        self.assertLess(growth, 100 << 20)


if __name__ == "__main__":
    unittest.main()

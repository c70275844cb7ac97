#!/usr/bin/env python3
"""`troupe data export` on the encrypted directory of a single node."""

import base64
import datetime
import json
import pathlib
import signal
import subprocess
import tempfile
import time
import unittest
from typing import Any

from tests.support.broker import PROGRAM, Broker, troupe
from tests.support.client import Client
from tests.support.packets import PUBACK, PUBLISH, publish_packet, string
from tests.support.streams import user_property
from tests.support.waiting import PATIENCE

EXIT_USAGE, EXIT_UNAVAILABLE, EXIT_STORAGE = 2, 4, 5
CONTENT_TYPE, CORRELATION_DATA = b"\x03", b"\x09"
BINARY = bytes(range(256))
DURABLE: dict[str, Any] = {"clean": False, "expiry": 3_600}
Row = dict[str, Any]


class Export(unittest.TestCase):
    def setUp(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))
        self.data, self.keys = folder / "data", folder / "keys"
        self.assertEqual(0, troupe("encryption", "create-key", self.keys).returncode)
        self.words = ["--data-dir", str(self.data), "--key-file", str(self.keys)]

    def start(self) -> Broker:
        """Its rows are written only when it shuts down."""
        return self.enterContext(Broker(
            "shards.count=2", "storage.flush_interval=10m",
            f"storage.encryption_key_file={self.keys}", data_dir=self.data))

    def export(self, *words: str) -> list[Row]:
        done = troupe("data", "export", *self.words, *words)
        self.assertEqual(0, done.returncode, done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def refused(self, code: int, reason: str, *words: object) -> None:
        done = troupe("data", "export", *words)
        self.assertEqual((code, ""), (done.returncode, done.stdout), done.stderr)
        self.assertIn(reason, done.stderr)

    def store_messages(self, broker: Broker) -> None:
        broker.ask("stream", "create", "plant", "plant/#", "--max-shard-bytes", "1MB")
        for client_id, topic_filter in (("one", "queue/#"), ("two", "queue/both")):
            with Client(broker.port).connect(client_id, **DURABLE) as away:
                away.subscribe(topic_filter, 1)
        with Client(broker.port).connect("writer") as writer, \
                Client(broker.port).connect("slow", **DURABLE) as slow:
            slow.subscribe("flight", 1)
            for topic in ("queue/old", "plant/old"):
                writer.publish_acked(topic, b"old")
            time.sleep(0.01)  # Times have milliseconds.
            properties = (CONTENT_TYPE + string("a/b") + CORRELATION_DATA + string(b"\xff")
                          + user_property("tag", 1) + user_property("tag", 2))
            writer.send_data(publish_packet(5, "queue/binary", BINARY, 1, properties=properties))
            writer.expect(PUBACK)
            for topic in ("queue/both", "plant/new", "$delayed/3600/later", "flight"):
                writer.publish_acked(topic, "现金\n".encode())
            writer.publish_acked("state", b"on", retain=True)
            slow.expect(PUBLISH)

    def test_each_kind_of_stored_message_is_exported(self) -> None:
        broker = self.start()
        self.store_messages(broker)
        self.refused(EXIT_UNAVAILABLE, f"is used by process {broker.pid}", *self.words)
        self.assertEqual(0, broker.end())

        rows = self.export()
        # The backlog may also still have the message that the session keeps.
        certain = [x for x in rows if (x["source"], x["topic"]) != ("backlog", "flight")]
        self.assertCountEqual(
            [("backlog", "queue/old"), ("stream", "plant/old"), ("backlog", "queue/binary"),
             ("backlog", "queue/both"), ("stream", "plant/new"), ("delayed", "later"),
             ("session", "flight"), ("retained", "state")],
            [(x["source"], x["topic"]) for x in certain])
        by_topic = {x["topic"]: x for x in certain}
        binary = by_topic["queue/binary"]
        self.assertEqual(("base64", BINARY),
                         (binary["payload_encoding"], base64.b64decode(binary["payload"])))
        self.assertEqual(
            {"content_type": "a/b", "correlation_data": "/w==",
             "correlation_data_encoding": "base64",
             "user_properties": [{"key": "tag", "value": "1"}, {"key": "tag", "value": "2"}]},
            binary["properties"])
        self.assertLessEqual(
            {"payload": "现金\n", "payload_encoding": "plain", "qos": 1, "owner": "plant",
             "clientid": "writer"}.items(), by_topic["plant/new"].items())
        self.assertEqual("slow", by_topic["flight"]["owner"])
        due_at = datetime.datetime.fromisoformat(by_topic["later"]["due_at"])
        self.assertAlmostEqual(time.time() + 3_600, due_at.timestamp(), delta=5 * PATIENCE)

        self.assertCountEqual([x for x in rows if x["payload"] != "old"],
                              self.export("--since", binary["received_at"]))
        self.assertEqual([], self.export("--since", "2200-01-01T00:00:00+08:00"))

        self.refused(EXIT_USAGE, "--since", *self.words, "--since", "yesterday")
        self.refused(EXIT_STORAGE, "encryption key", "--data-dir", self.data)
        self.refused(EXIT_UNAVAILABLE, "No such file", "--data-dir", self.data / "none")
        with open("/dev/full", "w") as full:
            done = subprocess.run([PROGRAM, "data", "export", *self.words], stdout=full,
                                  stderr=subprocess.PIPE, text=True, timeout=PATIENCE)
        self.assertEqual(EXIT_UNAVAILABLE, done.returncode, done.stderr)
        self.assertIn("the export is incomplete", done.stderr)

    def test_the_last_messages_of_a_killed_broker_come_from_its_log(self) -> None:
        broker = self.start()
        with Client(broker.port).connect("writer") as writer:
            writer.publish_acked("state", b"on", retain=True)
        broker.end(signal.SIGKILL)
        for _ in range(2):  # An export applies no log entry.
            self.assertEqual(
                [("log", True, "state", "on", True)],
                [(x["source"], x["committed"], x["topic"], x["payload"], x["retain"])
                 for x in self.export()])


if __name__ == "__main__":
    unittest.main()

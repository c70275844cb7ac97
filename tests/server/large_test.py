#!/usr/bin/env python3
"""The largest messages that the protocol has."""

import os
import pathlib
import struct
import unittest

from tests.server.limits_case import Limits, receive_answers, receive_messages, send_all
from tests.support.packets import DISCONNECT, PUBACK, packet, string
from tests.support.waiting import wait_until

MEGABYTE = 1 << 20
PACKET_TOO_LARGE = 0x95


class LargeTest(Limits):
    """The largest packet that may be allowed."""

    LARGEST = 256 * MEGABYTE
    HEADER = 5

    def start_large(self):
        self.start("mqtt.max_packet_size=256MB",
                   "retainer.max_payload_size=256MB",
                   "storage.flush_interval=500ms")

    def body(self, topic, size):
        """Of a PUBLISH of QoS 1, whose packet has `size` bytes."""
        head = string(topic) + b"\0\1\0"
        pattern = bytes(range(251)) * 1024  # no page is like another
        left = size - self.HEADER - len(head)
        return head + (pattern * (left // len(pattern) + 1))[:left]

    def memory_is_below(self, size):
        wait_until(lambda: self.broker.resident() < size,
                   "memory is not given back")

    def test_the_largest_message_is_kept_and_comes_whole(self):
        """For a session that is away, and retained."""
        self.start_large()
        with self.client("reader") as reader:
            reader.subscribe("large", 1)
        body = self.body("large", self.LARGEST)
        with self.client("writer") as writer:
            send_all(writer, packet(0x33, body))
            receive_answers(writer, PUBACK, 1)
        self.restart()
        for client_id, retain in (("reader", False), ("fresh", True)):
            with self.client(client_id) as reader:
                if retain:
                    reader.subscribe("large", 1)
                got, = receive_messages(reader, 1)
                self.assertEqual(retain, got.retain)
                self.assertEqual(len(body) - 10, len(got.payload))
                self.assertTrue(body.endswith(got.payload))
                reader.send(0x40, struct.pack(">H", got.identifier))
                self.silent(reader)
        with self.client("writer") as writer:
            writer.publish_acked("large", b"", retain=True)
        # The log's memory may have it until more has come.
        self.memory_is_below(2 * self.LARGEST)

    def test_a_start_reads_once_what_was_published_last(self):
        # The log alone has it when the broker is killed.
        self.start("mqtt.max_packet_size=256MB", "storage.flush_interval=10m",
                   "retainer.max_payload_size=256MB",
                   "storage.flush_size=4096MB")
        size = 64 * MEGABYTE
        with self.client("writer") as writer:
            send_all(writer, packet(0x33, self.body("large", size)))
            receive_answers(writer, PUBACK, 1)
        self.restart()
        read, written = self.transferred()
        self.assertLess(read, 1.5 * size)
        self.assertLess(written, size / 2)
        with self.client("reader") as reader:
            reader.subscribe("large", 1)
            got, = receive_messages(reader, 1)
            self.assertGreater(len(got.payload), size - 100)

    def publish_random(self, size):
        """What cannot be compressed, retained."""
        body = string("large") + b"\0\1\0" + os.urandom(size)
        with self.client("writer") as writer:
            send_all(writer, packet(0x33, body))
            receive_answers(writer, PUBACK, 1)

    def logged(self):
        """Bytes in the write-ahead logs of both databases."""
        total = 0
        for x in self.broker.data_dir.glob("*.db/*.log"):
            try:
                total += x.stat().st_size
            except FileNotFoundError:
                pass  # it was just deleted
        return total

    def transferred(self):
        """Bytes that the broker has read and written."""
        figures = pathlib.Path(f"/proc/{self.broker.pid}/io").read_text()
        figures = dict(x.split(": ") for x in figures.splitlines())
        return int(figures["rchar"]), int(figures["wchar"])

    def test_a_start_does_not_read_what_both_databases_are_done_with(self):
        self.start("mqtt.max_packet_size=256MB", "storage.flush_interval=500ms",
                   "retainer.max_payload_size=256MB")
        size = 80 * MEGABYTE
        self.publish_random(size)
        wait_until(lambda: self.logged() < size / 8, "the logs keep it")
        self.restart()
        read, written = self.transferred()
        self.assertLess(read, size / 4)
        self.assertLess(written, size / 4)

    def test_a_start_after_an_orderly_stop_does_not_read_it(self):
        self.start("mqtt.max_packet_size=256MB", "node.shutdown_timeout=5m",
                   "retainer.max_payload_size=256MB")
        size = 80 * MEGABYTE
        self.publish_random(size)
        self.assertEqual(0, self.broker.end())
        self.start(*self.settings, data_dir=self.broker.data_dir)
        read, written = self.transferred()
        self.assertLess(read, size / 4)
        self.assertLess(written, size / 4)
        with self.client("reader") as reader:
            reader.subscribe("large", 1)
            got, = receive_messages(reader, 1)
            self.assertEqual(size, len(got.payload))

    def test_a_larger_packet_is_refused(self):
        self.start_large()
        before = self.broker.resident()
        with self.client("reader") as reader:
            reader.subscribe("large", 1)
        for size in (self.LARGEST + 1, self.LARGEST + self.HEADER - 1):
            writer = self.client("writer")
            # Its beginning says how large it would be.
            left = size - self.HEADER
            writer.socket.sendall(bytes([0x32] + [
                left >> 7 * i & 127 | (128 if i < 3 else 0)
                for i in range(4)]))
            kind, _, body = writer.receive()
            self.assertEqual((DISCONNECT, PACKET_TOO_LARGE), (kind, body[0]))
            self.assertIsNone(writer.receive())
        with self.back("reader") as reader:
            self.silent(reader)
        self.memory_is_below(before + self.LARGEST // 2)


if __name__ == "__main__":
    unittest.main()

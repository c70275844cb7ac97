#!/usr/bin/env python3
"""Each kind of file in a data directory is emptied, shortened and deleted."""

import os
import pathlib
import re
import shutil
import unittest
from collections.abc import Callable

from tests.support import damage
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.waiting import eventually

EXIT_STORAGE = 5
MESSAGES = [("kept/large", damage.picture(0)), ("kept/small", b"small")]
FAULTS: dict[str, Callable[[pathlib.Path], None]] = {
    "emptied": lambda file: os.truncate(file, 0),
    "shortened": lambda file: os.truncate(file, len(file.read_bytes().rstrip(b"\0")) // 2),
    "missing": pathlib.Path.unlink}


def files_by_kind(data_dir: pathlib.Path) -> dict[str, pathlib.Path]:
    """Of the files whose names differ only in their numbers, the one with the most data."""
    files = [x for pattern in ("*", "*.db/*") for x in data_dir.glob(pattern) if x.is_file()]
    files.sort(key=lambda x: len(x.read_bytes().rstrip(b"\0")))
    return {re.sub(r"\d+", "N", str(x.relative_to(data_dir))): x for x in files}


def store(broker: Broker) -> None:
    with Client(broker.port).connect("writer") as writer:
        for topic, payload in MESSAGES:
            assert writer.publish_acked(topic, payload, True) == 0x10


class EveryFile(unittest.TestCase):
    def check_messages(self, broker: Broker) -> None:
        with Client(broker.port).connect("reader") as reader:
            reader.subscribe("kept/#", 1)
            self.assertTrue(MESSAGES == sorted(reader.take(len(MESSAGES))))

    def test_a_node_with_peers_comes_back_with_a_whole_copy(self) -> None:
        cluster = self.enterContext(Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS))
        a, _, c = cluster.nodes

        def check_replicas_are_equal() -> None:
            eventually(lambda: a.ctl("cluster", "verify").returncode == 0, cluster.log)

        def stop_with_files() -> dict[str, pathlib.Path]:
            c.kill()
            return files_by_kind(c.data_dir)

        store(a)
        check_replicas_are_equal()
        c.restart()
        kinds = set(files_by_kind(c.data_dir))
        self.assertLessEqual({"format", "log.db/N.segment", "state.db/N.blob"}, kinds)
        for kind in sorted(kinds):
            for name, spoil in FAULTS.items():
                with self.subTest(kind=kind, fault=name):
                    while kind not in (files := stop_with_files()):
                        cluster.start(c)  # A start moves the rows into files.
                        check_replicas_are_equal()
                    spoil(files[kind])
                    cluster.start(c)
                    check_replicas_are_equal()
                if not c.runs():
                    return
        self.check_messages(c)

    def test_a_single_node_has_everything_or_refuses_to_start(self) -> None:
        first = self.enterContext(Broker("shards.count=16"))
        store(first)
        first.end()
        Broker(directory=first.directory).end()
        whole = first.directory / "whole"
        first.data_dir.rename(whole)
        for kind, file in files_by_kind(whole).items():
            for name, spoil in FAULTS.items():
                with self.subTest(kind=kind, fault=name):
                    shutil.rmtree(first.data_dir, ignore_errors=True)
                    shutil.copytree(whole, first.data_dir)
                    spoil(first.data_dir / file.relative_to(whole))
                    self.check_single_node(Broker(directory=first.directory, wait=False))

    def check_single_node(self, broker: Broker) -> None:
        try:
            eventually(lambda: broker.process.poll() is not None
                       or "ready\n" in broker.out.read_text(), broker.log)
            if broker.process.poll() is None:
                broker.wait_until_ready()
                self.check_messages(broker)
            else:
                self.assertEqual(EXIT_STORAGE, broker.process.returncode, broker.log())
                self.assertRegex(broker.log(), "restore .*backup")
        finally:
            broker.end()


if __name__ == "__main__":
    unittest.main()

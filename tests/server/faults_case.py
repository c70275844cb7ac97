"""A broker whose wall clock and disk a test steers, through tests/support/faults.c."""

import mmap
import os
import pathlib
import signal
import struct
import tempfile
import unittest

from tests.support.broker import Broker
from tests.support.client import Client

LIBRARY = os.environ.get("TROUPE_TEST_FAULTS_LIBRARY", "")
YEAR = 365 * 86_400


class WithFaults(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="troupe-test-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        file = self.folder / "faults"
        file.write_bytes(bytes(24))
        with open(file, "r+b") as opened:
            self.faults = mmap.mmap(opened.fileno(), 24)
        self.addCleanup(self.faults.close)
        self.env = {"LD_PRELOAD": LIBRARY, "TROUPE_TEST_FAULTS": str(file),
                    # The library may come before the sanitizer's.
                    "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "")
                    + ":verify_asan_link_order=0"}

    def set_clock(self, ahead_s):
        struct.pack_into("q", self.faults, 0, ahead_s)

    def set_sync_delay(self, seconds):
        struct.pack_into("q", self.faults, 8, int(1000 * seconds))

    def slow_syncs(self):
        return struct.unpack_from("q", self.faults, 16)[0]

    def start(self, *settings):
        self.broker = Broker(*settings, data_dir=self.folder / "data",
                             http=True, env=self.env)
        self.addCleanup(self.broker.close)
        self.addCleanup(self.set_sync_delay, 0)
        self.settings = settings

    def restart(self, *settings, number=signal.SIGTERM):
        self.assertEqual(0 if number == signal.SIGTERM else -number,
                         self.broker.end(number))
        self.start(*(settings or self.settings))

    def client(self, client_id, version=5, **more):
        made = Client(self.broker.port, version)
        self.addCleanup(made.socket.close)
        return made.connect(client_id, clean=False, **more)

    def away(self, client_id, expiry):
        """A session with a subscription that is left alone."""
        with self.client(client_id, expiry=expiry) as client:
            client.subscribe("queue", 1)
            client.send(0xE0)
            self.assertIsNone(client.receive())

    def is_there(self, client_id):
        with self.client(client_id, expiry=YEAR) as client:
            return client.session_present

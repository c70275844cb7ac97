"""A broker with default settings, whose clock and free disk space a test sets."""

import pathlib
import tempfile
import unittest

from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.disk_faults import CLOCK_AHEAD_S, DiskFaults

PLENTY = 62 << 30


class RoomCase(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.disk = DiskFaults(self.folder / "faults")
        self.addCleanup(self.disk.close)
        self.disk.report_free(PLENTY)
        self.file = self.folder / "troupe.toml"
        self.file.write_text("\n")

    def start(self, *settings):
        self.settings = settings
        self.broker = self.enterContext(Broker(
            *settings, env=self.disk.env, http=True, data_dir=self.folder / "data",
            words=("--config", str(self.file))))
        self.port = self.broker.port

    def restart_at(self, ahead_s, *settings):
        """Stops the broker, and starts it with a clock that is so far ahead of the true one."""
        self.assertEqual(0, self.broker.end())
        self.disk.set(CLOCK_AHEAD_S, ahead_s)
        self.start(*(settings or self.settings))

    def client(self, name, version=5, port=None, **how):
        return self.enterContext(Client(port or self.port, version)).connect(name, **how)

    def add_rule(self, sql, topic):
        """Call it before the start. The rule republishes the payload."""
        self.file.write_text(f"""
            [rule_engine.rules.copy]
            sql = '{sql}'
            [[rule_engine.rules.copy.actions]]
            function = "republish"
            args = {{ topic = "{topic}", qos = 1, retain = false, payload = "${{payload}}" }}
            """)

#!/usr/bin/env python3
"""Follows docs/concepts/hooks.md, with the commands and settings of that page."""

import os
import re
import shutil
import signal
import subprocess
import textwrap
import unittest

from scripts.free_ports import free_port
from tests.auth.hooks.provider import NOT_AUTHORIZED, HookCase, await_status
from tests.support.broker import ConfiguredBroker
from tests.support.paths import ROOT
from tests.support.waiting import PATIENCE


class Example(HookCase):
    def test_a_rule_reads_the_decrypted_payload_and_plain_text_is_refused(self) -> None:
        self.broker = self.enterContext(ConfiguredBroker(""))
        page = (ROOT / "docs/concepts/hooks.md").read_text()
        page = page.replace(":9000", f":{free_port()}").replace("-p 1883", f"-p {self.broker.port}")
        start, settings, publish = map(textwrap.dedent, re.findall(r"(?s)```\w+\n(.*?)```", page))
        for name in ("exhook.proto", "sm4_hook.py"):
            shutil.copy(ROOT / "docs/getting-started/examples" / name, self.broker.directory)
        server = self.enterContext(subprocess.Popen(
            ["bash", "-ec", start], cwd=self.broker.directory, start_new_session=True))
        self.addCleanup(os.killpg, server.pid, signal.SIGKILL)
        self.broker.reload(settings)
        await_status(self.broker, name="sm4")
        reader = self.subscriber("refill")
        device = self.client()
        self.assertIn(device.publish_acked("atm/7", b"", retain=True), (0, 0x10))
        self.assertEqual(NOT_AUTHORIZED, device.publish_acked("atm/7", b'{"cash": 1}'))
        subprocess.run(["bash", "-ec", publish], check=True, timeout=PATIENCE)
        self.assertEqual([("refill", b"40")], reader.take(1))


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""A section that is filled in, but lacks `enable`, gets a warning."""

import pathlib
import tempfile
import unittest

from tests.support.broker import Broker, troupe

CLUSTER = """[cluster]
nodes = ["1 a 127.0.0.1:7883", "2 b 127.0.0.1:7884", "3 c 127.0.0.1:7885"]
"""


class ForgottenEnable(unittest.TestCase):
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        self.file = pathlib.Path(folder) / "troupe.toml"

    def check(self, text):
        self.file.write_text(text)
        answer = troupe("config", "check", "--config", self.file)
        self.assertEqual(0, answer.returncode, answer.stderr)
        return answer.stdout.splitlines()[:-1]

    def test_a_node_that_serves_alone_says_so_in_the_check_and_at_its_start(self):
        warning = (f"{self.file}:2: cluster.enable: is not set, so cluster.nodes has no effect and "
                   "this node serves alone: set it to true, or to false if you intend this")
        self.assertEqual([warning], self.check(CLUSTER))
        with Broker(words=("--config", str(self.file))) as broker:
            self.assertIn(warning, broker.log())

    def test_each_section_that_is_off_by_default_warns_unless_it_is_switched_off(self):
        for section, setting in (
                ("cluster", 'discovery = "troupe.example"'),
                ("https", 'bind = "127.0.0.1:18084"'),
                ("https", 'ssl_options.certfile = "server.pem"'),
                ("devices.files", 'bind = "127.0.0.1:18080"'),
                ("auth.certificate", "user_must_exist = true"),
                ("flapping_detect", "max_count = 5"),
                ("slow_subs", 'threshold = "1s"'),
                ("dashboard.sso.oidc", 'clientid = "troupe"'),
                ("dashboard.sso.ldap", 'server = "127.0.0.1:389"')):
            with self.subTest(f"{section} {setting}"):
                warning, = self.check(f"[{section}]\n{setting}\n")
                self.assertIn(f": {section}.enable: is not set", warning)
                self.assertEqual([], self.check(f"[{section}]\n{setting}\nenable = false\n"))

    def test_settings_that_work_without_enable_get_no_warning(self):
        self.assertEqual([], self.check(
            'cluster.max_version = 0\ndevices.files.public_url = "https://firmware.example"\n'))


if __name__ == "__main__":
    unittest.main()

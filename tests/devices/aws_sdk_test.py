#!/usr/bin/env python3
"""Runs the device SDKs of AWS IoT for Node.js and Python against a broker on loopback.

The scripts are in aws_sdk/, and `./dev test` installs the SDKs into build/aws-sdk.
"""

import hashlib
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import sys
import tempfile
import unittest

from tests.support.api import Api, administrator
from tests.support.authority import Authority
from tests.support.broker import Broker
from tests.support.devices import Registry
from tests.support.waiting import PATIENCE, wait_until

SCRIPTS = pathlib.Path(__file__).resolve().parent / "aws_sdk"
MODULES = SCRIPTS.parents[2] / "build" / "aws-sdk" / "node_modules"
PACKAGES = MODULES.with_name("python")
NODE = shutil.which("node")


class AwsSdks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.authority = Authority(cls.enterClassContext(tempfile.TemporaryDirectory()))
        certificate, key = cls.authority.sign("server", "/CN=localhost", "server")
        tls = {"certfile": certificate, "keyfile": key, "cacertfile": cls.authority.pem,
               "verify": "verify_peer"}
        cls.broker = cls.enterClassContext(Broker(
            "shards.count=4", "devices.request_rate=infinity",
            "devices.renewal.enable=true", f"devices.renewal.ca_certfile={cls.authority.pem}",
            f"devices.renewal.ca_keyfile={cls.authority.key}",
            "listeners.ssl.default.bind=127.0.0.1:0",
            *(f"listeners.ssl.default.ssl_options.{name}={value}" for name, value in tls.items()),
            http=True))
        cls.key = administrator(cls.broker)
        cls.registry = Registry(cls.enterClassContext(Api(cls.broker, cls.key)))

    def run_script(self, script, **options):
        options.update(api=f"http://127.0.0.1:{self.broker.http_port}/api/v5", key=self.key)
        # The script gets no proxy and no AWS credentials from the environment.
        program = [sys.executable, "-B"] if script.endswith(".py") else [NODE]
        run = subprocess.run([*program, SCRIPTS / script, json.dumps(options, default=str)],
                             env={"PATH": os.environ["PATH"], "NODE_PATH": str(MODULES),
                                  "PYTHONPATH": str(PACKAGES)},
                             capture_output=True, text=True, timeout=2 * PATIENCE)
        self.assertEqual((0, "passed\n"), (run.returncode, run.stdout),
                         run.stderr + self.broker.log())

    def test_the_first_sdk_with_a_certificate(self):
        self.registry.device("atm-1", credential={"type": "certificate"})
        certificate, key = self.authority.sign("device", "/CN=atm-1")
        self.run_script("v1.js", name="atm-1", port=self.broker.port_of("ssl:default"),
                        caPath=self.authority.pem, certPath=certificate, keyPath=key)

    def test_the_second_sdk_with_a_secret(self):
        secret = self.registry.device("atm-2")
        self.run_script("v2.js", name="atm-2", port=self.broker.port, secret=secret)

    def test_the_sdk_for_python_with_a_certificate(self):
        self.registry.device("atm-3", credential={"type": "certificate"})
        certificate, key = self.authority.sign("python", "/CN=atm-3")
        self.run_script("v2.py", name="atm-3", port=self.broker.port_of("ssl:default"),
                        caPath=self.authority.pem, certPath=certificate, keyPath=key)

    def test_the_sdk_for_python_renews_a_certificate(self) -> None:
        certificate, key = self.authority.sign("old", "/CN=atm-4")
        pinned = hashlib.sha256(ssl.PEM_cert_to_DER_cert(certificate.read_text())).hexdigest()
        self.registry.device("atm-4", credential={"fingerprint": pinned})
        _, new_key = self.authority.sign("new", "/CN=another-name")
        self.run_script("renewal.py", name="atm-4", port=self.broker.port_of("ssl:default"),
                        caPath=self.authority.pem, certPath=certificate, keyPath=key,
                        csrPath=self.authority.path("new.csr"), newKeyPath=new_key)
        wait_until(lambda: pinned not in json.dumps(self.registry.show("atm-4")))


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""`./dev bank` against a running broker."""

import collections
import signal
import subprocess
import sys
import tempfile
import unittest
from typing import Any

from scripts.bank import fleet
from scripts.bank.registration import ROLLOUT, STREAM
from tests.support.api import log_in
from tests.support.broker import Broker
from tests.support.paths import ROOT
from tests.support.waiting import PATIENCE, eventually

COMMAND = [sys.executable, "-m", "scripts.bank"]


class Bank(unittest.TestCase):
    def start_bank(self, broker: Any, *options: str) -> "subprocess.Popen[str]":
        bank = self.enterContext(subprocess.Popen(
            [*COMMAND, "--data-dir", str(broker.data_dir), "--branches", "2", "--outlets", "2",
             *options], cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(bank.kill)
        assert bank.stdout and bank.stderr
        if not any("are connecting" in line for line in bank.stdout):
            self.fail(bank.stderr.read())
        return bank

    def stop_bank(self, bank: "subprocess.Popen[str]") -> None:
        bank.send_signal(signal.SIGINT)
        self.assertEqual(("", 0), (bank.communicate(timeout=PATIENCE)[1], bank.returncode))

    def test_the_default_bank_has_every_kind_and_every_fault(self) -> None:
        plans = fleet.plan_bank(6, 20, 5, str)
        self.assertEqual(840, len({x.name for x in plans}))
        self.assertEqual({"atm", "cash-box", "screen", "sensor"}, {x.kind.name for x in plans})
        faults = collections.Counter(x.fault for x in plans)
        self.assertEqual((set(fleet.Fault), 784), (set(faults), faults[fleet.Fault.NONE]))

    def test_without_a_broker_it_says_what_to_do(self) -> None:
        with tempfile.TemporaryDirectory(prefix="troupe-test-") as folder:
            done = subprocess.run([*COMMAND, "--data-dir", folder], cwd=ROOT,
                                  capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(1, done.returncode)
        self.assertIn("./dev run", done.stderr)

    def test_the_devices_connect_follow_their_shadows_and_install_firmware(self) -> None:
        broker = self.enterContext(Broker(
            "shards.count=4", "devices.files.enable=true", "devices.files.bind=127.0.0.1:0",
            http=True))
        bank = self.start_bank(broker, "--faulty", "0")
        self.assertEqual([], broker.ask("api-key", "list"))
        api = self.enterContext(log_in(broker))

        def counts() -> tuple[int, ...]:
            found = api.get("/device_counts")["counts"]
            return found["online"], found["offline"], found["never"]

        def reported(name: str) -> Any:
            return api.get(f"/devices/demo-beijing-001-{name}/shadow")["state"].get("reported", {})

        eventually(lambda: counts() == (28, 0, 0), counts)
        eventually(lambda: [x["state"] for x in api.get(
            "/receipts?clientid=demo-beijing-001-atm-1")["data"]] == ["acknowledged"])
        eventually(lambda: api.get(f"/stream/{STREAM}")["messages"] >= 28)
        eventually(lambda: reported("screen-1").get("playlist") == "spring")
        eventually(lambda: api.get(f"/jobs/{ROLLOUT}")["counts"]["succeeded"] == 8,
                   lambda: api.get(f"/jobs/{ROLLOUT}"))
        self.assertEqual("2.4", reported("atm-1")["firmware"])
        self.assertEqual(8, broker.metric("troupe_devices_file_downloads"))
        api.post("/jobs", {"id": "broken", "target": {"kind": "sensor"},
                           "document": {"fail": True},
                           "abort": {"failed_percent": 50, "min_ended": 2}}, 201)
        eventually(lambda: api.get("/jobs/broken")["status"] == "aborted")
        self.stop_bank(bank)
        eventually(lambda: counts() == (0, 28, 0), counts)

        # A second run takes the same devices over. Two of its ten faulty ones never connect,
        # two go missing, and two may be away at any moment.
        bank = self.start_bank(broker, "--faulty", "35")
        eventually(lambda: 22 <= counts()[0] <= 24, counts)
        self.stop_bank(bank)


if __name__ == "__main__":
    unittest.main()

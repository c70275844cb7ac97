#!/usr/bin/env python3
"""The clocks of a process that was frozen."""

import os
import pathlib
import subprocess
import sys
import tempfile
import time
import unittest

from tests.support.broker import IS_SANITIZED
from tests.support.disk_faults import DiskFaults
from tests.support.frozen_clock import frozen

STOPWATCH = """
import time
wall, monotonic = time.time(), time.monotonic()
input("started\\n")
print(time.monotonic() - monotonic, time.time() - wall)
"""


class FrozenClockTest(unittest.TestCase):
    @unittest.skipIf(IS_SANITIZED, "Python cannot load a sanitized library")
    def test_only_the_monotonic_clock_misses_the_pause(self) -> None:
        with tempfile.TemporaryDirectory(prefix="troupe-test-") as folder:
            faults = DiskFaults(pathlib.Path(folder) / "faults")
            self.addCleanup(faults.close)
            with subprocess.Popen([sys.executable, "-c", STOPWATCH], env=os.environ | faults.env,
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
                assert child.stdout is not None
                child.stdout.readline()
                with frozen(child.pid, faults):
                    time.sleep(0.3)
                monotonic, wall = map(float, child.communicate(b"\n")[0].split())
        self.assertGreater(monotonic, 0)
        self.assertGreater(wall - monotonic, 0.29)


if __name__ == "__main__":
    unittest.main()

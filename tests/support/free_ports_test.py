#!/usr/bin/env python3
"""Tests that run at the same time do not get the same ports."""

import subprocess
import sys
import unittest

from scripts.free_ports import free_ports

# The same seed makes both processes try the same ports in the same order.
CHOOSE = """import random, sys
from scripts.free_ports import free_ports
random.seed(1)
print(*free_ports(5), flush=True)
sys.stdin.read()
"""


class FreePorts(unittest.TestCase):
    def choose_in_new_process(self) -> set[str]:
        process = self.enterContext(subprocess.Popen(
            [sys.executable, "-c", CHOOSE], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            text=True))
        assert process.stdout is not None
        return set(process.stdout.readline().split())

    def test_two_processes_get_different_ports_although_neither_listens(self) -> None:
        self.assertEqual(10, len(self.choose_in_new_process() | self.choose_in_new_process()))

    def test_one_process_gets_no_port_twice(self) -> None:
        self.assertEqual(100, len({port for _ in range(20) for port in free_ports(5)}))


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""The preloaded library counts what a process allocates, keeps and frees."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from tests.support.broker import IS_SANITIZED
from tests.support.heap import Heap

MB = 1 << 20
#: It runs each line of its input, and answers with an empty line.
INTERPRETER = "import sys\nfor line in sys.stdin: exec(line); print(flush=True)"


@unittest.skipIf(IS_SANITIZED, "the library is not preloaded")
class Counting(unittest.TestCase):
    def test_a_peak_stays_after_its_memory_is_freed_and_a_leak_raises_the_level(self) -> None:
        heap = Heap(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "heap")
        process = self.enterContext(subprocess.Popen(
            [sys.executable, "-c", INTERPRETER], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            bufsize=0, env={**os.environ, **heap.environment}))

        def run(line: str) -> tuple[int, int]:
            """@returns the peak and the lasting rise, in MB"""
            assert process.stdin and process.stdout
            heap.reset_peak()
            process.stdin.write(f"{line}\n".encode())
            process.stdout.readline()
            return round(heap.peak() / MB), round((heap.own() - heap.level) / MB)

        run("pass")
        self.assertEqual((8, 0), run("bytes(8 << 20)"))
        self.assertEqual((3, 3), run("kept = bytearray(3 << 20)"))
        self.assertEqual((0, -3), run("del kept"))


if __name__ == "__main__":
    unittest.main()

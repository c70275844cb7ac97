#!/usr/bin/env python3
"""A test fails for an exception in a thread, and for a need that it has not declared."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest


class Guards(unittest.TestCase):
    def setUp(self) -> None:
        self.build = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.build / "bin").mkdir()
        for name in ("postgres", "troupe-bench", "mariadbd"):
            (self.build / "bin" / name).symlink_to("/bin/true")

    def run_test(self, code: str, needs: str = "") -> "subprocess.CompletedProcess[str]":
        return subprocess.run(
            [sys.executable, "-c", "import subprocess, threading, tests.support\n" + code],
            capture_output=True, text=True,
            env={**os.environ, "TROUPE_TEST_NEEDS": needs, "TROUPE_TEST_WANTS": "",
                 "TROUPE_BUILD_DIR": str(self.build)})

    def start(self, program: str) -> str:
        return f"subprocess.run(['setpriv', '--pdeathsig=KILL', '{self.build}/bin/{program}'])"

    def test_an_exception_in_a_thread_fails_the_test(self) -> None:
        self.assertEqual(0, self.run_test("threading.Thread(target=int).start()").returncode)
        ended = self.run_test("threading.Thread(target=lambda: 1 / 0).start()")
        self.assertEqual(1, ended.returncode)
        self.assertIn("FAILED: a thread has ended with ZeroDivisionError", ended.stderr)

    def test_an_undeclared_program_fails_the_test_even_if_the_error_is_caught(self) -> None:
        for program, need in (("postgres", "postgresql"), ("troupe-bench", "troupe-bench")):
            code = f"try: {self.start(program)}\nexcept AssertionError: pass"
            self.assertEqual(0, self.run_test(code, need).returncode)
            ended = self.run_test(code, "redis")
            self.assertEqual(1, ended.returncode)
            self.assertIn(f"the test uses {need}: add that to its NEEDS", ended.stderr)

    def test_an_implied_need_counts_as_declared(self) -> None:
        self.assertEqual(0, self.run_test(self.start("mariadbd"), "mysql").returncode)


if __name__ == "__main__":
    unittest.main()

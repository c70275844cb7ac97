#!/usr/bin/env python3
"""The test of registration.py: it finds each way in which a test can get lost."""

import pathlib
import tempfile
import unittest

from tests.structure import registration


def entry(name, labels, *command):
    return {"name": name, "command": list(command),
            "properties": [{"name": "LABELS", "value": labels}]}


class Registration(unittest.TestCase):
    def test_a_test_needs_exactly_one_tier(self):
        found = registration.without_one_tier([
            entry("good", ["net", "quick"]), entry("none", ["net"]), {"name": "bare"},
            entry("two", ["quick", "long"])])
        self.assertEqual(["none", "bare", "two"], [line.split()[0] for line in found])

    def test_a_test_file_that_nothing_runs_is_named(self):
        with tempfile.TemporaryDirectory() as folder:
            root = pathlib.Path(folder)
            (root / "tests" / "net").mkdir(parents=True)
            for name in ("a_test.py", "b_test.py", "c_test.cpp", "d_test.cpp", "helper.py"):
                (root / "tests" / "net" / name).touch()
            found = registration.files_never_run(
                root, [entry("a", [], "python3", f"{root}/tests/net/a_test.py")],
                '#include "tests/net/c_test.cpp"\n')
        self.assertEqual(["tests/net/b_test.py", "tests/net/d_test.cpp"],
                         [line.split()[0] for line in found])

    def test_a_script_whose_long_cases_nothing_runs_is_named(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            root = pathlib.Path(folder)
            (root / "tests").mkdir()
            for name in "ab":
                (root / f"tests/{name}_test.py").write_text(
                    "from tests.support.tiers import long_tier\n")
            (root / "tests/c_test.py").touch()
            found = registration.long_cases_never_run(root, [
                entry(name, [], f"{root}/tests/{name[0]}_test.py") for name in ("a_long", "b")])
        self.assertEqual(["tests/b_test.py"], [line.split()[0] for line in found])

    def test_a_case_outside_the_suite_of_its_file_is_named(self):
        found = registration.cases_never_run(
            "bin/net_test", "tcp_test*\n    connects*\nstray_case*\n",
            [entry("tcp", [], "bin/net_test", "--run_test=tcp_test"),
             entry("other", [], "bin/auth_test", "--run_test=stray_case")])
        self.assertEqual(1, len(found))
        self.assertIn("net_test never runs stray_case", found[0])


if __name__ == "__main__":
    unittest.main()

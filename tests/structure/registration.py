#!/usr/bin/env python3
"""Fails when a test has no tier, or when ctest never runs a test file or a case.

usage: registration.py PATH/TO/repository PATH/TO/build
"""

import fnmatch
import json
import pathlib
import re
import subprocess
import sys
from typing import Any

from scripts.testing import catalog
from scripts.testing.needs import NEEDS
from scripts.testing.selection import BASIC_PATTERNS, is_basic

TIERS = ["quick", "standard", "long", "chaos"]
#: The basic tests need no other server, no root and no registry but Debian's.
BASIC_NEEDS = {"boost_test", "cluster", "cryptography", "curl", "mosquitto_clients", "openssl"}
Test = dict[str, Any]  # an element of `ctest --show-only=json-v1`


def without_one_tier(tests: list[Test]) -> list[str]:
    found = []
    for test in tests:
        labels = [label for each in test.get("properties", []) if each["name"] == "LABELS"
                  for label in each["value"]]
        if sum(label in TIERS for label in labels) != 1:
            found.append(f"{test['name']} needs exactly one TIER of {', '.join(TIERS)}")
    return found


def files_never_run(root: pathlib.Path, tests: list[Test], batches: str) -> list[str]:
    """`batches` is the text of all batch files of the build."""
    words = {word for test in tests for word in test.get("command", [])}
    return [f"{file.relative_to(root)} is in no test: add it to its CMakeLists.txt"
            for file in sorted(root.glob("tests/**/*_test.*"))
            if file.suffix in (".cpp", ".py", ".js") and str(file) not in words
            and f'"{file.relative_to(root)}"' not in batches]


def long_cases_never_run(root: pathlib.Path, tests: list[Test]) -> list[str]:
    words = {word for test in tests if test["name"].endswith("_long")
             for word in test.get("command", [])}
    return [f"{file.relative_to(root)} has cases of the tier long: add also_with_long_cases "
            "to its CMakeLists.txt"
            for file in sorted(root.glob("tests/**/*_test.py"))
            if re.search(r"^from tests\.support\.tiers ", file.read_text(), re.M)
            and str(file) not in words]


def cases_never_run(program: str, listing: str, tests: list[Test]) -> list[str]:
    """`listing` is what the program prints for --list_content."""
    selected = {word for test in tests if test.get("command", [""])[0] == program
                for word in test["command"]}
    return [f"{pathlib.Path(program).name} never runs {name}: the cases of X_test.cpp "
            "belong in BOOST_AUTO_TEST_SUITE(X_test)"
            for name in re.findall(r"^\w+", listing, re.M)
            if f"--run_test={name}" not in selected]


def unfit_as_basic(tests: list[catalog.Test]) -> list[str]:
    basic = {x.name: x for x in tests if is_basic(x)}
    return [f"{x} in tests/basic.txt matches no test" for x in BASIC_PATTERNS
            if not fnmatch.filter(basic, x)] + [
        f"{name} needs {need}, so it does not belong in tests/basic.txt"
        for name, test in basic.items() for need in (*test.needs, *test.wants)
        if need in NEEDS and need not in BASIC_NEEDS]


def unknown_needs(tests: list[catalog.Test], targets: str) -> list[str]:
    """`targets` is what `ninja -t targets all` prints."""
    known = {*NEEDS, *re.findall(r"^([\w-]+):", targets, re.M)}
    return [f"{test.name} needs {need}, which is no target and is not in scripts/testing/needs.py"
            for test in tests for need in (*test.needs, *test.wants) if need not in known]


def main() -> int:
    root, build = (pathlib.Path(word) for word in sys.argv[1:])
    # The top folder's log belongs to the ctest that runs this test.
    tests = json.loads(subprocess.check_output(
        ["ctest", "--test-dir", build / "tests", "-C", "chaos", "--show-only=json-v1"]))["tests"]
    batches = "".join(file.read_text() for file in build.glob("tests/**/*.batch.cpp"))
    found = without_one_tier(tests) + files_never_run(root, tests, batches)
    found += long_cases_never_run(root, tests)
    with_needs = [catalog.read_test(x, build) for x in tests]
    targets = subprocess.check_output(["ninja", "-C", build, "-t", "targets", "all"], text=True)
    found += unfit_as_basic(with_needs) + unknown_needs(with_needs, targets)
    for program in sorted({test["command"][0] for test in tests
                           if "--color_output=no" in test.get("command", [])}):
        listing = subprocess.check_output([program, "--list_content"], text=True,
                                          stderr=subprocess.STDOUT)
        found += cases_never_run(program, listing, tests)
    print("\n".join(found) or f"all {len(tests)} tests have a tier, and every case is run")
    return 1 if found or not tests else 0


if __name__ == "__main__":
    sys.exit(main())

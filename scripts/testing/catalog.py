"""The tests that CMake has registered in a build folder."""

import dataclasses
import json
import pathlib
import subprocess
from collections.abc import Sequence
from typing import Any

from scripts.testing.needs import names_in


@dataclasses.dataclass(frozen=True)
class Test:
    name: str
    folder: str  # relative to the repository, as in tests/shard
    labels: Sequence[str]
    needs: Sequence[str] = ()
    wants: Sequence[str] = ()
    command: Sequence[str] = ()  # is empty while the program is not built

    def is_standard(self) -> bool:
        return "quick" in self.labels or "standard" in self.labels


def read_test(entry: dict[str, Any], build: pathlib.Path) -> Test:
    properties = {x["name"]: x["value"] for x in entry["properties"]}
    environment = dict(x.split("=", 1) for x in properties["ENVIRONMENT"])
    folder = pathlib.Path(properties["WORKING_DIRECTORY"]).resolve().relative_to(build.resolve())
    return Test(entry["name"], str(folder), properties["LABELS"],
                names_in(environment["TROUPE_TEST_NEEDS"]),
                names_in(environment["TROUPE_TEST_WANTS"]), entry.get("command", []))


def list_tests(build: pathlib.Path, options: Sequence[str] = ()) -> list[Test]:
    """Returns the tests that the options of ctest select, in the order of their numbers."""
    shown = subprocess.run(["ctest", "--test-dir", str(build), "--show-only=json-v1", *options],
                           capture_output=True, text=True)
    try:
        entries = json.loads(shown.stdout)["tests"]
    except json.JSONDecodeError:
        raise SystemExit(f"dev: ctest cannot list the tests for '{' '.join(options)}':\n"
                         f"{shown.stdout.partition('{')[0]}{shown.stderr[-1000:]}") from None
    return [read_test(x, build) for x in entries]

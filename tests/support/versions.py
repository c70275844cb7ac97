"""The cluster versions of this source tree, and the program that plays a node's previous one."""

import os
import pathlib
import re
import subprocess
import tomllib
import unittest

from tests.support.broker import Broker
from tests.support.paths import ROOT

#: An earlier build. Without one, cluster.max_version holds the current program back.
PREVIOUS_PROGRAM = os.environ.get("TROUPE_PREVIOUS_PROGRAM")
#: For a test whose data PREVIOUS_PROGRAM writes, at a version that this program only reads.
needs_old_data = unittest.skipUnless(PREVIOUS_PROGRAM, "set TROUPE_PREVIOUS_PROGRAM to 0.11.0")


def declared_version(name: str) -> int:
    text = "".join(file.read_text() for file in (ROOT / "base").glob("cluster_version.*"))
    found = re.search(rf"{name}_cluster_version = (\d+);", text)
    assert found, name
    return int(found[1])


def program_version() -> str:
    found = re.search(r"project\(troupe VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())
    assert found
    return found[1]


PROGRAM_VERSION = program_version()
OLD, NEW = declared_version("oldest"), declared_version("newest")
AS_OLD = f"cluster.max_version={OLD}"


def previous_settings(version: int = OLD) -> tuple[str, ...]:
    """The settings that hold PREVIOUS_PROGRAM at that version, if it knows a later one."""
    held = (f"cluster.max_version={version}",)
    if PREVIOUS_PROGRAM is None:
        return held
    shown = subprocess.check_output([PREVIOUS_PROGRAM, "config", "show"], text=True)
    return held if "max_version" in tomllib.loads(shown)["cluster"] else ()


def format_of(data_dir: pathlib.Path) -> int:
    return int((data_dir / "format").read_text().split()[1])


def newest_version_of(program: str) -> int:
    """The version of a new data directory of that program. Version 5 is written as 1."""
    with Broker("shards.count=1", program=program) as broker:
        return max(declared_version("first"), format_of(broker.data_dir))

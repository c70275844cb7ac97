"""The cluster versions of this source tree, and the program that plays a node's previous one."""

import os
import re
import subprocess
import tomllib

from tests.support.paths import ROOT

#: An earlier build. Without one, cluster.max_version holds the current program back.
PREVIOUS_PROGRAM = os.environ.get("TROUPE_PREVIOUS_PROGRAM")


def declared_version(name: str) -> int:
    header = (ROOT / "base" / "cluster_version.hpp").read_text()
    found = re.search(rf"{name}_cluster_version = (\d+);", header)
    assert found, name
    return int(found[1])


OLD, NEW = declared_version("oldest"), declared_version("newest")
AS_OLD = f"cluster.max_version={OLD}"


def previous_settings() -> tuple[str, ...]:
    """The settings that hold PREVIOUS_PROGRAM at the old version, if it knows a later one."""
    if PREVIOUS_PROGRAM is None:
        return (AS_OLD,)
    shown = subprocess.check_output([PREVIOUS_PROGRAM, "config", "show"], text=True)
    return (AS_OLD,) if "max_version" in tomllib.loads(shown)["cluster"] else ()

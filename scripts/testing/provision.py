"""Installs needs, and finds out which of them cannot be had."""

import pathlib
from collections.abc import Iterable

from scripts.testing import fetchers
from scripts.testing.needs import NEEDS, Need, with_implied


def install_at_once(needs: Iterable[Need]) -> bool:
    packages = sorted({x for need in needs for x in need.packages})
    try:
        if packages:
            fetchers.from_debian(packages)
    except fetchers.Unavailable:
        return False
    return True


def provide(names: Iterable[str], build: pathlib.Path) -> dict[str, str]:
    """Returns the reason for each need that cannot be had. Targets of the build are ignored."""
    needs = {x: NEEDS[x] for x in with_implied(names) if x in NEEDS}
    has_packages = install_at_once(needs.values())
    missing: dict[str, str] = {}
    for name, need in needs.items():
        if missing.keys() & with_implied(need.implies):
            continue  # Whatever needs this one also needs the one that is missing.
        try:
            if not has_packages and need.packages:
                fetchers.from_debian(need.packages)
            if need.prepare:
                need.prepare(build)
        except fetchers.Unavailable as reason:
            missing[name] = str(reason)
    return missing

#!/usr/bin/env python3
"""scripts/install_packages.sh, with stand-ins for dpkg and apt."""

import os
import pathlib
import subprocess
import tempfile
import unittest

from tests.support.paths import ROOT

STAND_INS = {
    "sudo": 'exec "$@"',
    "apt-get": 'if [[ $1 == update ]]; then touch lists; else echo "${@:6}" >installing; fi',
    "apt-cache": """[[ -e lists ]] || exit 0
        if [[ $1 == pkgnames ]]; then printf '%s\\n' $OFFERED
        elif [[ " $OFFERED " == *" $2 "* ]]; then echo '  Candidate: 1.0'
        else echo '  Candidate: (none)'; fi""",
    "dpkg-query": """for name in $INSTALLED; do
        [[ $name != ${4:-*} ]] || echo "installed $name"; done""",
}
BOOSTS = "libboost1.74-dev libboost1.100-dev libboost1.83-dev libboost-url1.83-dev"


def install(packages, offered, installed=""):
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        for program, text in STAND_INS.items():
            (folder / program).write_text(f"#!/bin/bash\n{text}\n")
            (folder / program).chmod(0o755)
        (folder / "installing").touch()
        ended = subprocess.run(
            [ROOT / "scripts/install_packages.sh", *packages.split()], cwd=folder,
            env={"PATH": f"{folder}:{os.environ['PATH']}", "OFFERED": offered,
                 "INSTALLED": installed}, capture_output=True, text=True)
        return (ended.returncode, (folder / "installing").read_text().strip()), ended.stderr


class Packages(unittest.TestCase):
    def test_the_oldest_usable_boost_that_apt_offers_is_installed(self):
        result, _ = install("libboostVERSION-dev libboost-urlVERSION-dev mold", BOOSTS, "mold")
        self.assertEqual((0, "libboost1.83-dev libboost-url1.83-dev"), result)

    def test_an_installed_boost_is_kept(self):
        result, _ = install("libboostVERSION-dev libboost-urlVERSION-dev",
                            BOOSTS + " libboost-url1.100-dev", "libboost1.100-dev")
        self.assertEqual((0, "libboost-url1.100-dev"), result)

    def test_a_boost_that_is_too_old_is_not_removed(self):
        result, errors = install("libboostVERSION-dev", BOOSTS, "libboost1.74-dev")
        self.assertEqual((1, ""), result)
        self.assertIn("apt-get remove libboost1.74-dev", errors)

    def test_every_package_that_apt_lacks_is_named_before_any_is_installed(self):
        result, errors = install("cmake libboostVERSION-dev libcaf-dev", "cmake libboost1.74-dev")
        self.assertEqual((1, ""), result)
        self.assertIn("apt does not offer: libboost1.81-dev libcaf-dev", errors)
        self.assertIn("portable archive", errors)


if __name__ == "__main__":
    unittest.main()

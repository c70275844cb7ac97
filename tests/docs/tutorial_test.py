#!/usr/bin/env python3
"""Runs the tutorial as it is written, with free ports and a temporary PostgreSQL server."""

import pathlib
import tempfile
import unittest

from scripts.free_ports import free_ports
from tests.docs import runnable
from tests.support.paths import ROOT

PAGE = ROOT / "docs" / "getting-started" / "tutorial.md"


class Tutorial(unittest.TestCase):
    def test_every_step_prints_what_the_page_shows(self) -> None:
        page = PAGE.read_text()
        self.assertIn("\npg_virtualenv -t bash\n", page)
        examples = runnable.examples(page)
        # Only the block that builds and installs is not run.
        self.assertEqual(len(examples), page.count("```sh\n") - 1)
        database, *ports = free_ports(5)
        with tempfile.TemporaryDirectory(prefix="troupe-test-") as folder:
            pathlib.Path(folder).chmod(0o755)  # as root, PostgreSQL runs as another user
            runnable.run(examples, pathlib.Path(folder),
                         dict(zip((1883, 7883, 8883, 18083), ports)),
                         {"PGPORT": str(database)}, wrapper=("pg_virtualenv", "-t"))


if __name__ == "__main__":
    unittest.main()

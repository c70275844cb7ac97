#!/usr/bin/env python3
"""The guides and the hand-written reference stay short enough to be read."""

import unittest

from tests.support.paths import ROOT

LIMIT = 69_000
FOLDERS = ("getting-started", "concepts", "operating", "reference")
GENERATED = {f"reference/{name}.md" for name in (
    "api", "benchmarks", "configuration", "conformance", "fault-report", "metrics", "soak-report",
    "tuning")}


def word_counts():
    """The words of each hand-written English page, as `wc -w` counts them."""
    pages = {f"{folder}/{page.name}": page for folder in FOLDERS
             for page in (ROOT / "docs" / folder).glob("*.md") if "zh-CN" not in page.name}
    return {name: len(page.read_text("utf-8").split())
            for name, page in pages.items() if name not in GENERATED}


class Manual(unittest.TestCase):
    def test_it_stays_within_its_word_limit(self):
        counts = word_counts()
        self.assertEqual(set(FOLDERS), {name.split("/")[0] for name in counts})
        self.assertLessEqual(sum(counts.values()), LIMIT,
                             "Cut a fact that stands on two pages, or that a generated page has.")


if __name__ == "__main__":
    unittest.main()

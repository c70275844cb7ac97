#!/usr/bin/env python3
"""The manual's table of discarded messages has every reason that the code knows."""

import pathlib
import re
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]


def section(path, begin, end):
    return (SOURCE / path).read_text().split(begin, 1)[1].split(end, 1)[0]


class DropTable(unittest.TestCase):
    def setUp(self):
        text = section("docs/concepts/durability.md", "## Discarded messages", "\n## ")
        self.rows = [x.split("|")[1:-1] for x in text.splitlines() if x.startswith("| ")][1:]

    def test_it_has_exactly_the_drop_reasons_of_the_code(self):
        reasons = re.findall(r"^  (\w+),", section(
            "protocol/client_session.hpp", "enum class drop_reason", "};"), re.M)
        counters = dict(re.findall(r"drop_reason::(\w+):\s+return count\(into\.(\w+)",
                                   (SOURCE / "actors/observation/metrics.cpp").read_text()))
        names = dict(re.findall(r'X\((\w+),[\s\\]+"delivery\.dropped\.(\w+)"',
                                (SOURCE / "actors/observation/metrics.hpp").read_text()))
        self.assertIn("expired", reasons)
        self.assertEqual({names[counters[x]] for x in reasons if x != "none"}, set(names.values()))
        listed = {x for row in self.rows for x in re.findall(r"`(\w+)`", row[2])}
        self.assertEqual(set(names.values()), {x for x in listed if not x.startswith("troupe_")})

    def test_its_other_metrics_exist(self):
        reference = (SOURCE / "docs/reference/metrics.md").read_text()
        for row in self.rows:
            for name in re.findall(r"`troupe_\w+`", row[2]):
                self.assertTrue(name in reference, name)

    def test_each_row_names_the_standard_or_a_choice(self):
        for row in self.rows:
            self.assertRegex(row[1], r"MQTT|`|operator")


if __name__ == "__main__":
    unittest.main()

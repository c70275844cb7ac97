#!/usr/bin/env python3
"""Every setting has Chinese help that was written for its current English help."""

import json
import re
import subprocess
import unittest

from tests.support.broker import PROGRAM
from tests.support.paths import ROOT

PAGES = ROOT / "admin" / "dashboard"
#: By its English text, so a translation is lost when that text changes.
CHINESE = json.loads((PAGES / "texts" / "settings.zh.json").read_text())
REFERENCE = subprocess.run([PROGRAM, "config", "docs"], check=True, capture_output=True,
                           text=True).stdout
#: The cells of each setting: key, default, type, ..., help.
ROWS = [[cell.strip().replace("\\|", "|") for cell in re.split(r"(?<!\\)\|", line)[1:-1]]
        for line in REFERENCE.splitlines() if line.startswith("| `")]


def english_texts() -> set[str]:
    """The help of all settings and sections, and the units of ranges."""
    units = (re.match(r"\w+, \S+ to [^\s,]+ ([^,]+)", row[2]) for row in ROWS)
    return {*(row[-1].removesuffix(" File only.") for row in ROWS),
            *re.findall(r"^## .*\n\n(.*)", REFERENCE, re.M), *(unit[1] for unit in units if unit)}


class Help(unittest.TestCase):
    maxDiff = None

    def test_each_english_text_has_a_translation(self) -> None:
        self.assertGreater(len(ROWS), 500)
        self.assertEqual([], sorted(english_texts() - set(CHINESE)),
                         "add these to admin/dashboard/texts/settings.zh.json")

    def test_no_translation_is_of_a_text_that_has_changed(self) -> None:
        self.assertEqual([], sorted(set(CHINESE) - english_texts()))

    def test_a_translation_is_chinese_and_keeps_names_and_codes(self) -> None:
        names = r"`[^`]+`|\$\{\w+\}|0x[0-9A-F]{2}|\b[a-z]+(?:[._][a-z][a-z0-9]+)+\b"
        for english, chinese in CHINESE.items():
            self.assertRegex(chinese, "[\u4e00-\u9fff]", english)
            found = re.findall(names, re.sub(r"\]\(.*?\)", "", english))  # without links
            self.assertEqual([], [x for x in found if x not in chinese], english)

    def test_the_page_has_columns_for_each_list_of_tables(self) -> None:
        source = (PAGES / "src" / "system" / "SettingInput.tsx").read_text()
        self.assertCountEqual([row[0].strip("`") for row in ROWS if row[2] == "list of tables"],
                              re.findall(r'^  "\w+\.(\w+)": \{', source, re.M))


if __name__ == "__main__":
    unittest.main()

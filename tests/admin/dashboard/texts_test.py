#!/usr/bin/env python3
"""Whether the dashboard says everything in both languages.

usage: texts_test.py PATH/TO/repository
"""

from __future__ import annotations

import json
import pathlib
import re
import shutil
import sys
import tempfile
import unittest

from scripts import dashboard

ROOT = pathlib.Path(sys.argv.pop(1) if len(sys.argv) > 1 else ".") / "admin" / "dashboard"
#: A text with one of these beginnings is looked up by a word of the API.
BY_WORD = ("timeline.view.", "timeline.event.", "timeline.reason.", "timeline.detail.",
           "ban.", "role.", "rule.", "state.", "trouble.", "actions.", "connectors.", "sources.",
           "alarm.", "counter.", "health.", "setting.", "channel.", "drain.state.",
           "credential.type.", "trace.type.", "receipt_reason.", "error.status.", "reason.", "hop.",
           "home.job.", "authenticator.", "audit.do.", "audit.of.", "certificates.kind.",
           "impact.of.", "impact.is.",
           "settings.subject.", "settings.type.", "settings.origin.", "settings.locked.")


def texts(language: str) -> dict[str, str]:
    """Also fails if a key is there twice, of which JSON keeps the last."""
    def once(pairs: list[tuple[str, str]]) -> dict[str, str]:
        assert len(dict(pairs)) == len(pairs), f"{language}: a key is there twice"
        return dict(pairs)

    return json.loads((ROOT / f"texts/{language}.json").read_text(),  # type: ignore[no-any-return]
                      object_pairs_hook=once)


def places(text: str) -> list[str]:
    return sorted(re.findall(r"\{(\w+)\}", text))


class Texts(unittest.TestCase):
    en, zh = texts("en"), texts("zh")

    def test_both_languages_have_the_same_keys_in_the_same_order(self) -> None:
        self.assertEqual(list(self.en), list(self.zh))

    def test_both_languages_name_the_same_values(self) -> None:
        for key, text in self.en.items():
            self.assertEqual(places(text), places(self.zh[key]), key)

    def test_nothing_is_empty_or_left_in_english(self) -> None:
        same = {"client.tls", "client.keepalive", "message.qos"}  # as the standard has them
        for key, text in self.en.items():
            self.assertTrue(text.strip() and self.zh[key].strip(), key)
            self.assertEqual(text == self.zh[key], key in same, key)

    def test_a_counted_noun_has_its_singular(self) -> None:
        # These numbers are limits, or cannot be 1.
        several = {"search.more", "alarms.more", "message.first", "readings.cut", "split.several",
                   "import.errors_cut", "job.too_many"}
        plural = re.compile(r"\{(n|total|nodes|shards|days)\} (dead |listed )?[a-z]{2,}s\b")
        self.assertEqual(several, {key for key, text in self.en.items() if plural.search(text)})

    def test_every_text_is_used(self) -> None:
        source = "\n".join(x.read_text() for x in (ROOT / "src").rglob("*.ts*"))
        unused = [x for x in self.en if f'"{x}"' not in source and not x.startswith(BY_WORD)]
        self.assertEqual([], unused)

    def test_the_first_page_gets_its_own_texts_and_other_pages_the_rest(self) -> None:
        with tempfile.TemporaryDirectory(prefix="troupe-test-") as folder:
            pages = pathlib.Path(folder)
            for name in ("src", "texts"):
                shutil.copytree(ROOT / name, pages / name)
            dashboard.split_texts(pages)
            first, rest = (json.loads((pages / f"generated/zh.{x}.json").read_text())
                           for x in ("first", "rest"))
        self.assertEqual(self.zh, first | rest)
        self.assertLessEqual({"home.title", "alarm.one_zone", "state.down"}, set(first))
        self.assertIn("placement.help", rest)

    def test_the_first_page_looks_no_text_up_by_a_key_that_the_build_cannot_see(self) -> None:
        hidden = r'\b(?:t|known)\((?:`\$(?!\{\w+\}\.[\w.]+`)|"[^"]*" *\+).*'
        self.assertEqual([], re.findall(hidden, dashboard.first_sources(ROOT)))


class Messages(unittest.TestCase):
    """The patterns by which the dashboard translates what the broker says."""

    patterns, rewordings = texts("messages.zh"), texts("messages.en")

    def test_each_translation_uses_every_value_once(self) -> None:
        for english, replacement in [*self.patterns.items(), *self.rewordings.items()]:
            if replacement == self.rewordings.get(english) == "":
                continue  # The clause is left out.
            numbers = re.findall(r"\{(\d?)\+?\}", replacement)
            used = sorted(int(x or n) for n, x in enumerate(numbers, 1))
            self.assertEqual(list(range(1, english.count("{}") + 1)), used, english)

    def test_advice_for_the_api_is_reworded_in_both_languages(self) -> None:
        self.assertLessEqual(set(self.rewordings), set(self.patterns))
        for english, chinese in self.patterns.items():
            for shown in (chinese, self.rewordings.get(english, english)):
                self.assertNotRegex(shown, r"with (PUT|POST|DELETE)|GET /|\?\w+=|in the API")

    def test_the_broker_still_says_what_is_translated(self) -> None:
        folders = ("actors", "admin", "auth", "base", "cluster", "config", "devices", "net",
                   "rules", "server", "shard")
        source = "".join(x.read_text() for folder in folders
                         for x in (ROOT.parents[1] / folder).rglob("*.[ch]pp"))
        without_raw = re.sub(r'R"\((.*?)\)"', r'"\1"', source)
        joined = re.sub(r'"\s+"', "", without_raw).replace('\\"', '"')
        literals = "\n".join(x for x in joined.splitlines() if '"' in x)
        pieces = {piece.strip(" ,:") for x in self.patterns for piece in x.split("{}")}
        # The broker puts these together from several literals.
        pieces -= {"a whole number of at least", "left, such as",
                   "no execution makes progress, and", "must be a whole number from",
                   "an integer such as", "a number such as", "a duration such as",
                   "a size such as", "a rate such as", "a rate of bytes such as",
                   "an address such as", "there is no job",
                   "must be a duration such as 500ms, 15s or 2m",
                   "save the file as UTF-8, or name its encoding, as with ?encoding=gb18030"}
        # These are the C library's.
        pieces -= {"Address already in use", "Connection refused", "No such file or directory"}
        self.assertEqual([], sorted(x for x in pieces if x not in literals))


if __name__ == "__main__":
    unittest.main()

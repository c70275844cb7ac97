#!/usr/bin/env python3
"""Runs the runnable examples of each page against a fresh broker, and tests the runner itself."""

import pathlib
import re
import tempfile
import textwrap
import unittest

from tests.docs import runnable
from tests.support.broker import Broker
from tests.support.paths import ROOT

# These pages need their own brokers: see tutorial_test.py and recovery_test.py.
TESTED_ELSEWHERE = {*ROOT.glob("docs/getting-started/tutorial.*"),
                    *ROOT.glob("docs/operating/recovery.*")}
# The examples of these pages continue those of another page in their folder.
CONTINUATIONS = {ROOT / "docs/operating/devices.md":
                 ("import-devices.md", "find-devices.md", "shadows.md"),
                 ROOT / "docs/operating/devices.zh-CN.md":
                 ("import-devices.zh-CN.md", "find-devices.zh-CN.md", "shadows.zh-CN.md"),
                 ROOT / "docs/getting-started/http-api.md":
                 ("http-consume.md", "http-request.md", "http-settings.md")}
# The files that the reader of a page already has, by the page's name in any language.
GIVEN_FILES = {"emqx4": {
    "etc/emqx.conf": "allow_anonymous = false\nlistener.tcp.external = 127.0.0.1:1883\n",
    "data/loaded_plugins": "{emqx_management, true}.\n",
    "emqx-export.json": '{"version": "4.4", "apps": [], "blacklist": [], '
                        '"auth_mnesia": [], "acl_mnesia": []}'}}


class Pages(unittest.TestCase):
    def test_every_runnable_example_works(self) -> None:
        pages = {page: runnable.examples(page.read_text())
                 for page in sorted((*ROOT.glob("*.md"), *(ROOT / "docs").rglob("*.md")))
                 if page not in TESTED_ELSEWHERE}
        self.assertTrue(pages[ROOT / "README.md"])
        for page, names in CONTINUATIONS.items():
            for name in names:
                pages[page] += pages.pop(page.with_name(name))
        for page, examples in pages.items():
            if not examples:
                continue
            with self.subTest(str(page.relative_to(ROOT))), Broker(http=True) as broker:
                for name, text in GIVEN_FILES.get(page.name.split(".")[0], {}).items():
                    (broker.directory / name).parent.mkdir(exist_ok=True)
                    (broker.directory / name).write_text(text)
                runnable.run(examples, broker.directory,
                             {1883: broker.port, 18083: broker.http_port},
                             {"TROUPE_NODE__DATA_DIR": str(broker.data_dir)})


def shell_lines(page: str) -> list[str]:
    """The lines of all `sh` blocks, without indentation and comments."""
    blocks = "".join(re.findall(r"```sh\n(.*?)```", page, re.DOTALL))
    return [x.split(" # ")[0].strip() for x in blocks.splitlines() if x.strip()]


def both_languages(name: str) -> list[str]:
    return [(ROOT / "docs" / (name + end)).read_text() for end in (".md", ".zh-CN.md")]


class ChinesePages(unittest.TestCase):
    def test_the_tutorial_and_the_recovery_have_the_tested_commands_and_output(self) -> None:
        for name in ("getting-started/tutorial", "operating/recovery"):
            self.assertEqual(*map(runnable.examples, both_languages(name)))

    def test_the_first_rule_is_the_tested_one(self) -> None:
        """tests/rules/sinks/story_test.py runs the English block."""
        self.assertEqual(*(shell_lines(re.search(r"```sh\n.*?```", page, re.DOTALL)[0])
                           for page in both_languages("concepts/rules")))

    def test_each_command_that_is_not_run_is_also_in_the_english_manual(self) -> None:
        chinese = set(ROOT.glob("docs/**/*.zh-CN.md"))
        self.assertTrue(chinese)
        english = {line for page in set(ROOT.glob("docs/**/*.md")) - chinese
                   for line in shell_lines(page.read_text())}
        for page in chinese:
            with self.subTest(page.name):
                lines = shell_lines(runnable.EXAMPLE.sub("", page.read_text()))
                self.assertEqual([x for x in lines if x not in english], [])

    def test_both_languages_explain_the_same_alarms(self) -> None:
        def alarms(text: str) -> set[str]:
            return set(re.findall(r"`(.+?)`", "".join(re.findall(r"(?m)^\|[^|]+", text))))
        folder = ROOT / "docs" / "operating"
        english = (folder / "alarms.md").read_text()
        self.assertIn("disk_full", alarms(english))
        self.assertEqual(alarms(english), alarms((folder / "alarms.zh-CN.md").read_text()))


class Runner(unittest.TestCase):
    def run_page(self, commands: str, output: str = "", mark: str = "runnable") -> None:
        page = f"<!-- {mark} -->\n```sh\n{commands}\n```\n"
        if output:
            page += f"```text\n{output}\n```\n"
        with tempfile.TemporaryDirectory(prefix="troupe-test-") as folder:
            runnable.run(runnable.examples(page), pathlib.Path(folder), {1883: 4242}, {})

    def test_output_is_compared_after_ports_are_replaced(self) -> None:
        self.run_page("echo port 1883 of 18830; echo more", "port 4242 of 18830\n…")

    def test_different_or_additional_output_is_reported(self) -> None:
        for commands in ("echo two", "echo one; echo two"):
            with self.assertRaisesRegex(AssertionError, "but the page shows"):
                self.run_page(commands, "one")

    def test_a_failing_command_is_reported_even_if_it_is_not_the_last(self) -> None:
        with self.assertRaisesRegex(AssertionError, "exit code 1"):
            self.run_page("false | cat\ntrue")

    def test_an_example_that_is_marked_to_fail_must_fail(self) -> None:
        self.run_page("false", mark="runnable, fails")
        with self.assertRaisesRegex(AssertionError, "this should fail"):
            self.run_page("true", mark="runnable, fails")

    def test_an_example_in_a_list_loses_only_the_indentation_of_the_list(self) -> None:
        page = "<!-- runnable -->\n```sh\necho ' one'\n```\n```text\n one\n```\n"
        self.assertEqual(runnable.examples(textwrap.indent(page, "   ")),
                         [runnable.Example("echo ' one'\n", " one\n")])

    def test_a_misspelled_mark_is_reported(self) -> None:
        with self.assertRaisesRegex(AssertionError, "runnable mark"):
            self.run_page("true", mark="runnable, failing")


if __name__ == "__main__":
    unittest.main()

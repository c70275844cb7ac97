#!/usr/bin/env python3
"""Runs the runnable examples of each page against a fresh broker, and tests the runner itself."""

import pathlib
import tempfile
import textwrap
import unittest

from tests.docs import runnable
from tests.support.broker import Broker
from tests.support.paths import ROOT

# These pages need their own brokers: see tutorial_test.py and recovery_test.py.
TESTED_ELSEWHERE = {*ROOT.glob("docs/getting-started/tutorial.*"),
                    *ROOT.glob("docs/operating/recovery.*")}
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

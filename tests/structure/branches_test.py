#!/usr/bin/env python3
"""The code that every client passes has no function with over 25 branches, and reports its events
in one place."""

import re
import unittest

from tests.support.paths import ROOT

FOLDER = ROOT / "actors/clients"
BRANCHES_MAX = 25
NOT_CODE = re.compile(r'//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])\'', re.DOTALL)
# clang-format puts a space before the operator &&, and none before that of a reference.
BRANCH = re.compile(r"\b(?:if|for|while|catch)\b|\s&&|\|\||\?")
SCOPE = re.compile(r"\b(?:namespace|class|struct)\b[^()=]*$")
OBSERVER = re.compile(r"\b(?:tracing|rules_want|hooks_want)\(|\bnews\.|\bnotify_(?!one|all)\w+\(")
# These report the events or serve the whole reactor, so they are no step of a client.
NO_CLIENT = {"client_events", "events", "client_reactor", "delivery"}


def branches_by_function(text):
    """Returns the first line and the number of branches of each function, with its lambdas."""
    code = NOT_CODE.sub(lambda x: "\n" * x[0].count("\n"), text)
    found, depth, start, after_last = [], 0, 0, 0
    for mark in re.finditer(r"[{};]", code):
        if mark[0] == "{" and (depth or not SCOPE.search(code[after_last:mark.start()])):
            start = start if depth else mark.start()
            depth += 1
        elif mark[0] == "}" and depth:
            depth -= 1
            if not depth:
                found.append((code.count("\n", 0, start) + 1,
                              len(BRANCH.findall(code, start, mark.start()))))
        after_last = mark.end()
    return found


class BranchesTest(unittest.TestCase):
    def test_branches_are_counted_for_each_function(self):
        text = ('namespace a {\nclass b {\n  int c(d&& e) { return e ? "if" : 0; } // if\n};\n'
                "void f() {\n  for (;;)\n    if (g && [] { return h || i; }()) {}\n}\n}\n")
        self.assertEqual([(3, 1), (5, 4)], branches_by_function(text))

    def test_no_function_has_too_many_branches(self):
        counts = {f"{file.name}:{line}": count for file in FOLDER.rglob("*.[ch]pp")
                  for line, count in branches_by_function(file.read_text(encoding="utf-8"))}
        self.assertGreater(len(counts), 500)
        self.assertEqual({}, {place: n for place, n in counts.items() if n > BRANCHES_MAX})

    def test_at_most_ten_lines_call_observers_outside_client_events(self):
        lines = [f"{file.name}: {line.strip()}" for file in FOLDER.rglob("*.[ch]pp")
                 if not NO_CLIENT & {file.stem, file.parent.name}
                 for line in file.read_text(encoding="utf-8").splitlines() if OBSERVER.search(line)]
        self.assertLessEqual(len(lines), 10, lines)


if __name__ == "__main__":
    unittest.main()

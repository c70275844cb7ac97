#!/usr/bin/env python3
"""The records of passed checks (scripts/passed.sh), in a repository of the test's own."""

import os
import pathlib
import subprocess
import tempfile
import unittest

SOURCE = pathlib.Path(os.environ["TROUPE_SOURCE_DIR"])
CLEAN, SANITIZED = ".ci/clean", ".ci/sanitized"
# Without CI, and without the git configuration of the user.
ENVIRONMENT = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1",
               "GIT_AUTHOR_NAME": "a", "GIT_COMMITTER_NAME": "a", "EMAIL": "a@example.org"}


class Records(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="troupe-test-")
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)
        self.git("init")
        (self.root / ".ci").mkdir()
        self.passed = self.commit()
        self.call("note_passed", CLEAN, self.passed)
        self.commit()
        self.head = self.commit()

    def git(self, *words):
        return subprocess.run(["git", *words], cwd=self.root, env=ENVIRONMENT, check=True,
                              capture_output=True, text=True).stdout.strip()

    def commit(self):
        with (self.root / "a.cpp").open("a") as file:
            file.write("int a();\n")
        self.git("add", ".")
        self.git("commit", "-m", "change")
        return self.git("rev-parse", "HEAD")

    def call(self, *words, status=0, **variables):
        """Returns the output and the messages of a function of the script."""
        answer = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", 'say() { echo "$*" >&2; }; source "$0"; "$@"',
             SOURCE / "scripts" / "passed.sh", *words],
            cwd=self.root, env=ENVIRONMENT | variables, capture_output=True, text=True)
        self.assertEqual(status, answer.returncode, answer.stderr)
        return answer.stdout.strip(), answer.stderr

    def clone(self, depth):
        self.git("clone", f"--depth={depth}", self.root.as_uri(), "clone")
        self.root /= "clone"

    def test_a_passing_run_moves_the_record(self):
        self.assertEqual((self.passed, ""), self.call("last_passed", CLEAN))
        self.call("note_passed", CLEAN, self.head, self.passed)
        self.assertEqual((self.head, ""), self.call("last_passed", CLEAN))

    def test_an_edit_by_hand_skips_no_commit(self):
        file = self.root / CLEAN
        record = file.read_text()
        for edited in (self.head + "\n", record.replace(self.passed, self.head), "HEAD", "",
                       f"{self.head}\n{record}"):
            with self.subTest(edited):
                file.write_text(edited)
                since, messages = self.call("last_passed", CLEAN)
                self.assertEqual(self.passed, since)
                self.assertIn(f"ignoring {CLEAN}: it was not written by a run", messages)
                self.commit()
                self.assertEqual(self.passed, self.call("last_passed", CLEAN)[0])

    def test_a_deleted_record_gives_way_to_the_newest_one_in_the_history(self):
        self.call("note_passed", CLEAN, self.head, self.passed)
        self.commit()
        (self.root / CLEAN).unlink()
        self.commit()
        self.assertEqual(self.head, self.call("last_passed", CLEAN)[0])

    def test_the_record_of_one_check_is_not_valid_for_the_other(self):
        self.call("note_passed", SANITIZED, self.head)
        (self.root / SANITIZED).rename(self.root / CLEAN)
        self.assertEqual(self.passed, self.call("last_passed", CLEAN)[0])

    def test_a_commit_that_a_rebase_has_replaced_gives_way_to_an_earlier_record(self):
        self.call("note_passed", CLEAN, self.head, self.passed)
        self.git("commit", "--all", "--amend", "-m", "rewritten")
        self.clone(depth=10)
        since, messages = self.call("last_passed", CLEAN)
        self.assertEqual(self.passed, since)
        self.assertIn("not in this clone", messages)

    def test_without_a_record_the_last_commit_is_checked_and_nothing_is_recorded(self):
        self.clone(depth=2)
        since, _ = self.call("last_passed", CLEAN)
        self.assertEqual("HEAD~1", since)
        self.assertIn("only the last commit", self.call("note_passed", CLEAN, self.head, since)[1])
        self.assertEqual("", self.git("status", "--short"))

    def test_a_clone_without_history_is_refused(self):
        self.clone(depth=1)
        self.assertIn("--unshallow", self.call("last_passed", CLEAN, status=1)[1])

    def test_ci_a_partial_build_and_uncommitted_changes_record_nothing(self):
        self.call("note_passed", CLEAN, self.head, CI="1")
        self.call("note_passed", CLEAN, self.head, TROUPE_CMAKE_OPTIONS="-DTROUPE_RAFT=OFF")
        (self.root / "a.cpp").write_text("")
        self.call("note_passed", CLEAN, self.head)
        self.assertEqual((self.passed, ""), self.call("last_passed", CLEAN))


if __name__ == "__main__":
    unittest.main()

"""The commit that a generated report names."""

import pathlib
import shutil
import subprocess

from tests.support.paths import ROOT

#: Writing one report does not change the code that the next one measures.
REPORTS = ("benchmarks.md", "fault-report.md", "soak-*", "tuning.md")


def describe_commit(root: pathlib.Path = ROOT) -> str:
    """Returns the checked-out commit, with `-modified` if more than reports has changed."""
    def git(*words: str) -> str:
        return subprocess.run(["git", "-C", root, *words], capture_output=True, text=True,
                              check=False).stdout.strip() if shutil.which("git") else ""
    changed = git("status", "--porcelain", "--untracked-files=no", "--", ".",
                  *(f":!docs/reference/{name}" for name in REPORTS))
    return (git("rev-parse", "--short=8", "HEAD") or "unknown") + "-modified" * bool(changed)

"""Finds the runnable examples of a Markdown page, runs them, and checks their output.

An example is an `sh` block after the line `<!-- runnable -->`. Every command in it must succeed,
unless the line is `<!-- runnable, fails -->`: then the last command must fail. A `text` block
directly after it is the expected output, in which `…` stands for any text. In a list,
the line and its blocks have the same indentation.
"""

import contextlib
import dataclasses
import os
import pathlib
import re
import signal
import subprocess
from collections.abc import Mapping, Sequence

from tests.support.broker import PROGRAM

MARK = re.compile(r"<!--\s*runnable")
EXAMPLE = re.compile(r"^( *)<!-- runnable(, fails)? -->\n\1```sh\n(.*?)^\1```\n"
                     r"(?:\1```text\n(.*?)^\1```$)?", re.MULTILINE | re.DOTALL)
SEPARATOR = "=== end of example ==="
TIMEOUT_S = 240


@dataclasses.dataclass(frozen=True)
class Example:
    commands: str
    output: str | None = None
    fails: bool = False


def examples(page: str) -> list[Example]:
    found = []
    for match in EXAMPLE.finditer(page):
        indent, fails, *blocks = match.groups()
        commands, output = (x and re.sub(f"(?m)^{indent}", "", x) for x in blocks)
        found.append(Example(commands, output, bool(fails)))
    marks = sum(1 for line in page.splitlines() if MARK.match(line.lstrip()))
    assert marks == len(found), "a runnable mark is not followed by an equally indented sh block"
    return found


def output_matches(expected: str, actual: str) -> bool:
    """Compares the whole output, except for blank lines and spaces at the ends of lines."""
    def trimmed(text: str) -> str:
        return "\n".join(line.rstrip() for line in text.splitlines() if line.strip())
    pattern = ".*".join(map(re.escape, trimmed(expected).split("…")))
    return re.fullmatch(pattern, trimmed(actual), re.DOTALL) is not None


def script_of(chosen: Sequence[Example], ports: Mapping[int, int]) -> str:
    lines = ["set -euo pipefail"]
    for example in chosen:
        commands = re.sub(r"\b\d{4,5}\b", lambda x: str(ports.get(int(x[0]), x[0])),
                          example.commands)
        if example.fails:
            commands = f"if {{\n{commands}}}; then echo 'this should fail'; exit 1; fi\n"
        lines += [commands, f"echo; echo '{SEPARATOR}'"]
    return "\n".join(lines) + "\n"


def run(chosen: Sequence[Example], folder: pathlib.Path, ports: Mapping[int, int],
        environment: Mapping[str, str], wrapper: Sequence[str] = ()) -> None:
    """Runs the examples in order in one shell, and ends every process that they started.

    @param ports    replaces the port numbers of the page, which may be in use
    @param wrapper  a command that starts the shell
    """
    script, output = folder / "examples.sh", folder / "examples.out"
    script.write_text(f"exec > {output} 2>&1\n" + script_of(chosen, ports))
    output.touch()
    path = f"{pathlib.Path(PROGRAM).parent}:{os.environ['PATH']}"
    # `timeout` ends only the shell, so that the wrapper can still clean up.
    shell = subprocess.Popen(
        [*wrapper, "timeout", "--foreground", str(TIMEOUT_S), "bash", str(script)], cwd=folder,
        stdin=subprocess.DEVNULL, start_new_session=True,
        env={**os.environ, "PATH": path, **environment})
    try:
        code = shell.wait()
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
    # Bash reports a killed background job at whichever command runs next.
    text = re.sub(r"(?m)^.*examples\.sh: line \d+: +\d+ Killed .*\n", "", output.read_text())
    *finished, rest = text.split(SEPARATOR)
    for example, actual in zip(chosen, finished):
        assert example.output is None or output_matches(example.output, actual), (
            f"{example.commands}\nprinted:\n{actual}\nbut the page shows:\n{example.output}")
    assert len(finished) == len(chosen), (
        f"{chosen[len(finished)].commands}\nended with exit code {code}:\n{rest}")

"""Fails a test for an exception in one of its threads, or for a need that it has not declared.

Importing any module of tests.support installs both guards.
"""

import atexit
import os
import sys
import threading
from typing import Any

from scripts.testing.needs import NEEDS, names_in

NEED_OF_PROGRAM = {program: name for name, need in NEEDS.items() for program in need.programs}
#: Programs whose first argument that is not an option is another program.
LAUNCHERS = ("setpriv", "env")

#: These fail the process at its end, because a test may have caught or missed their exceptions.
failures: list[str] = []


def require(need: str) -> None:
    """Raises an AssertionError if ctest has started the test without that need."""
    if "TROUPE_TEST_NEEDS" not in os.environ:
        return
    declared = names_in(f"{os.environ['TROUPE_TEST_NEEDS']},{os.environ['TROUPE_TEST_WANTS']}")
    if need not in declared:
        failures.append(f"the test uses {need}: add that to its NEEDS in CMakeLists.txt")
        raise AssertionError(failures[-1])


def check_started_program(event: str, arguments: tuple[Any, ...]) -> None:
    if event != "subprocess.Popen":
        return
    words = (os.fsdecode(x) for x in arguments[1])
    program = next((x for x in words if x not in LAUNCHERS and not x.startswith("-")), "")
    folder, name = os.path.split(program)
    if name in NEED_OF_PROGRAM:
        require(NEED_OF_PROGRAM[name])
    elif folder == f"{os.environ.get('TROUPE_BUILD_DIR')}/bin":
        require(name)


def exit_on_failures() -> None:
    if failures:
        sys.stdout.flush()
        print(*(f"FAILED: {x}" for x in dict.fromkeys(failures)), sep="\n", file=sys.stderr,
              flush=True)
        os._exit(1)  # An exit handler has no other way to change the exit code.


def install() -> None:
    print_exception = threading.excepthook

    def note_exception(raised: threading.ExceptHookArgs) -> None:
        if raised.exc_type is not SystemExit:
            failures.append(f"a thread has ended with {raised.exc_value!r}")
        print_exception(raised)

    threading.excepthook = note_exception
    atexit.register(exit_on_failures)  # It is the first to be registered, so it runs last.
    if "TROUPE_TEST_NEEDS" in os.environ:
        sys.addaudithook(check_started_program)

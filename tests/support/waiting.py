"""Waits for a condition, never for a time that should be enough."""

import re
import time
from collections.abc import Callable
from typing import Any, TypeVar

T = TypeVar("T")

# Seconds until a test gives up: only a failure takes them, however slow the
# machine is.
PATIENCE = 60.0

# A node waits less than two seconds for the reply of another one, and a loaded machine can
# stall a process for longer. The error then has these words, and the request is repeated.
LATE_NODE = re.compile("did not answer in time|does not answer; try again")
LATE_NODE_ATTEMPTS = 4


def wait_until(condition: Callable[[], Any], otherwise: object = "the condition never holds",
               patience: float = PATIENCE, interval: float = 0.01) -> Any:
    """Polls the condition, and returns its first true value.

    @param otherwise  the message of the failure, or a function that returns it
    @param interval   seconds between two polls
    """
    deadline = time.monotonic() + patience
    while not (value := condition()):
        assert time.monotonic() < deadline, otherwise() if callable(otherwise) else otherwise
        time.sleep(interval)
    return value


def eventually(condition: Callable[[], T], otherwise: object = "the condition never holds",
               patience: float = 2 * PATIENCE) -> T:
    """`wait_until` for conditions that cost a request or a process each time."""
    value: T = wait_until(condition, otherwise, patience, interval=0.1)
    return value

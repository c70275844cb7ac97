"""Cases and time limits that only the tier `long` checks.

A script that uses them is registered with `also_with_long_cases` in its CMakeLists.txt.
"""

import os
import time
import unittest

IS_LONG = os.environ.get("TROUPE_TEST_LONG") == "1"

#: Decorates a case or a class that is slow, or that a loaded machine could fail.
long_tier = unittest.skipUnless(IS_LONG, "belongs to the tier long: set TROUPE_TEST_LONG=1")


def check_time_limit(began: float, seconds: float) -> None:
    """In the tier `long`, fails if more time has passed since the monotonic time `began`."""
    took = time.monotonic() - began
    assert not IS_LONG or took < seconds, f"it took {took:.3f} s, and the limit is {seconds} s"

#!/usr/bin/env python3
"""Filters ninja's output for a log: one line of progress at each interval.

usage: ninja ... | progress.py [SECONDS]

Errors, warnings and all other lines pass at once.
"""

import re
import sys
import threading
import time

STATUS = re.compile(r"\[(\d+)/(\d+)\] ")


def main() -> None:
    interval = float(sys.argv[1]) if len(sys.argv) > 1 else 30
    began = time.monotonic()
    steps = "no step is done yet"
    ended = threading.Event()

    def write(text: str) -> None:
        sys.stdout.write(text)
        sys.stdout.flush()

    def report() -> None:
        while not ended.wait(interval):
            minutes, seconds = divmod(round(time.monotonic() - began), 60)
            write(f"dev: building for {minutes}:{seconds:02}, {steps}\n")

    reporter = threading.Thread(target=report)
    reporter.start()
    try:
        for raw in sys.stdin.buffer:
            line = raw.decode(errors="replace")
            if status := STATUS.match(line):
                steps = f"{status[1]} of {status[2]} steps are done"
            elif not line.startswith(("ninja: Entering", "ninja: no work")):
                write(line)
    finally:
        ended.set()
        reporter.join()


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)

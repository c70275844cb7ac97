#!/usr/bin/env python3
"""Runs short, typical loads on a broker that records a profile for the compiler.

usage: train.py PATH/TO/bin

The folder has troupe and troupe-bench. A load that loses a message fails the training.
"""

import pathlib
import signal
import sys
import tempfile

sys.dont_write_bytecode = True
from bench_brokers import RunFailed, wait_for_port  # noqa: E402
from bench_rows import TROUPE, Row  # noqa: E402
from bench_start import Troupe  # noqa: E402

TIMES = "--warmup 0 --duration 0.4"
LOADS = (
    *(f"pairs --qos {qos} --version {version} {TIMES}"
      for qos in (0, 1) for version in ("3.1.1", "5")),
    f"pairs --qos 2 {TIMES}",
    f"pairs --payload 1024 {TIMES}",
    f"pairs --qos 1 --rate 5000 {TIMES}",
    f"fan-in --publishers 400 {TIMES}",
    *(f"fan-out --subscribers 400 --qos {qos} {TIMES}" for qos in (0, 1)),
    f"shared {TIMES}",
    f"filters --filters 20000 --clients 100 --settle 0 {TIMES}",
    "connect --connections 2000",
    # Durable filters stay in the broker, so each load has topics of its own.
    f"pairs --qos 1 --durable --topic-prefix online/ {TIMES}",
    f"durable --topic-prefix offline/ {TIMES}")


def train(programs: dict[str, pathlib.Path], reactors: int) -> None:
    row = Row("training", "", "", (), settings=(f"node.reactors={reactors}",
                                                "mqtt.max_mqueue_len=infinity",
                                                "mqtt.max_mqueue_bytes=infinity"))
    with tempfile.TemporaryDirectory(prefix="troupe-train-") as name, \
            Troupe(row, programs, pathlib.Path(name)) as broker:
        wait_for_port(broker.port, broker.process, broker.log)
        for load in LOADS:
            broker.run(programs, load)
        broker.end(signal.SIGTERM)  # The profile is written at the exit.


def main() -> int:
    if len(sys.argv) != 2:
        print(__doc__, file=sys.stderr)
        return 2
    folder = pathlib.Path(sys.argv[1]).resolve()
    try:
        for reactors in (1, 2):
            train({TROUPE: folder / "troupe", "bench": folder / "troupe-bench"}, reactors)
    except RunFailed as error:
        print(f"train: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())

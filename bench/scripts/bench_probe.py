"""A till that pays and a device that connects, again and again, in a process of their own."""

import concurrent.futures
import contextlib
import os
import select
import subprocess
import sys
import time
import typing

from bench_brokers import RunFailed
from tests.support.bank_fleet import lose_line
from tests.support.client import Client
from tests.support.paths import ROOT

PAYMENT_INTERVAL_S, CONNECT_INTERVAL_S = 0.01, 0.05
#: A probe without an answer for so long has failed.
DEADLINE_S = 180
DURABLE: dict[str, typing.Any] = {"clean": False, "expiry": 3_600, "keep_alive": 0}


class Probe:
    """Its waits include the refusals and broken connections that precede a success."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.till: Client | None = None
        self.ledger: Client | None = None

    def connect(self, name: str, **options: typing.Any) -> Client:
        with contextlib.ExitStack() as stack:
            client = stack.enter_context(Client(self.port))
            client.socket.settimeout(DEADLINE_S)
            client.connect(name, **options)
            stack.pop_all()
        return client

    def pay(self) -> None:
        """The payment is acknowledged, and reaches a durable subscriber."""
        till, ledger, self.till, self.ledger = self.till, self.ledger, None, None
        if not (till and ledger):
            ledger = self.connect("probe-ledger", **{**DURABLE, "clean": True})
            ledger.subscribe("probe/payments", 1)
            till = self.connect("probe-till", keep_alive=0)
        assert till.publish_acked("probe/payments", bytes(256)) == 0
        ledger.take(1)
        self.till, self.ledger = till, ledger

    def come_back(self) -> None:
        lose_line(self.connect("probe-device", **DURABLE))


def wait_for_success(attempt: typing.Callable[[], None]) -> float:
    began = time.monotonic()
    while True:
        try:
            attempt()
            return time.monotonic() - began
        except (AssertionError, OSError):
            if time.monotonic() - began > DEADLINE_S:
                raise
            time.sleep(0.01)


def run_probe(port: int) -> None:
    """Prints the longest waits when the standard input ends."""
    def longest_wait(attempt: typing.Callable[[], None], interval_s: float) -> float:
        longest = wait_for_success(attempt)
        while not select.select([sys.stdin], [], [], interval_s)[0]:
            longest = max(longest, wait_for_success(attempt))
        return longest

    probe = Probe(port)
    wait_for_success(probe.pay)
    print("ready", flush=True)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        print(*pool.map(longest_wait, (probe.pay, probe.come_back),
                        (PAYMENT_INTERVAL_S, CONNECT_INTERVAL_S)))


def longest_waits(port: int, operation: typing.Callable[[], None]) -> tuple[float, float]:
    """The longest waits for a payment and for a CONNACK beside the operation, in seconds."""
    with subprocess.Popen([sys.executable, "-B", __file__, str(port)], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          env={**os.environ, "PYTHONPATH": str(ROOT)}) as process:
        try:
            assert process.stdout
            if process.stdout.readline():
                operation()
            waits = process.communicate()[0].split()
        finally:
            process.kill()
    if process.returncode != 0:
        raise RunFailed(f"the probe has had no answer for {DEADLINE_S} s")
    return float(waits[0]), float(waits[1])


if __name__ == "__main__":
    run_probe(int(sys.argv[1]))

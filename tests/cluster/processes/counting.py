"""Numbered messages that flow while nodes come and go."""

import contextlib
import threading
import time

from tests.support.client import Client
from tests.support.waiting import PATIENCE, wait_until


class Publisher(threading.Thread):
    """Publishes numbers at QoS 1 and has each acknowledged, on some node."""

    def __init__(self, name, ports):
        super().__init__(name=name, daemon=True)
        self.ports = ports
        self.acked = []
        self.longest = 0.0  # seconds from one acknowledgement to the next
        self.stopping = threading.Event()

    def run(self):
        number, at, last = 0, 0, time.monotonic()
        while not self.stopping.is_set():
            with contextlib.suppress(OSError, AssertionError), \
                    Client(self.ports[at]) as client:
                client.connect(self.name)
                while not self.stopping.is_set():
                    payload = f"{self.name} {number}".encode()
                    # 0x10: nobody has subscribed, so nobody is owed it.
                    if client.publish_acked("count/" + self.name,
                                            payload) != 0:
                        break
                    now = time.monotonic()
                    self.longest = max(self.longest, now - last)
                    last = now
                    self.acked.append(payload)
                    number += 1
            at = (at + 1) % len(self.ports)
            time.sleep(0.01)

    def end(self):
        self.stopping.set()
        self.join(PATIENCE)
        assert not self.is_alive(), f"{self.name} has no answer"


def wait_for_acks(publishers, count, otherwise="nothing is published"):
    """Until each publisher has more than `count` further acknowledgements."""
    goals = [len(x.acked) + count for x in publishers]
    wait_until(lambda: all(len(x.acked) > n for x, n in zip(publishers, goals)), otherwise)

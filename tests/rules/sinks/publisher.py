"""Numbered messages that flow while a test does its worst."""

import contextlib
import json
import queue
import struct
import threading

from tests.support.client import Client
from tests.support.packets import PUBACK, publish_packet
from tests.support.waiting import wait_until

TOPICS = 32  # so that most shards have one, and each node of a cluster


def topic_of(place: str, n: int) -> str:
    return f"sinks/{place}/{n % TOPICS}"


class Publisher:
    """Sends rounds of one message for each topic, with QoS 1, while it is entered.

    What got no PUBACK is not sent again: for the broker that would be another message, and
    a double in the target would prove nothing.
    """

    def __init__(self, port: int | None, place: str) -> None:
        self.port = port  # None while there is no broker
        self.place = place
        self.texts: list[str] = []  # of all that were sent, by number
        self.acknowledged: list[int] = []
        self.wishes: queue.SimpleQueue[str] = queue.SimpleQueue()
        self.ending = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def go_on(self, rounds: int = 3) -> None:
        """Returns when so many more are acknowledged."""
        goal = len(self.acknowledged) + rounds * TOPICS
        wait_until(lambda: len(self.acknowledged) >= goal, "the broker acknowledges nothing")

    def say(self, text: str) -> int:
        """Among the others. @returns the number of its message, once it is acknowledged"""
        first = len(self.texts)
        self.wishes.put(text)
        wait_until(lambda: text in self.texts[first:], "the publisher stands still")
        n = self.texts.index(text, first)
        wait_until(lambda: n in self.acknowledged, "the broker does not take the message")
        return n

    def run(self) -> None:
        while not self.ending.wait(0.05):
            if port := self.port:
                # `Client` asserts that it gets the answers that it expects.
                with contextlib.suppress(OSError, AssertionError), Client(port) as client:
                    client.connect(f"publisher-{self.place}")
                    while not self.ending.wait(self.pause()):
                        self.send_round(client)

    def pause(self) -> float:
        """Longer in a long test: a slow machine must not pile up more than it works off."""
        return 0.03 if len(self.texts) < 50 * TOPICS else 0.3

    def send_round(self, client: Client) -> None:
        first = len(self.texts)
        client.socket.sendall(b"".join(self.next_packet() for _ in range(TOPICS)))
        for _ in range(TOPICS):
            answer = client.expect(PUBACK)
            if len(answer) == 2 or answer[2] < 0x80:
                self.acknowledged.append(first + struct.unpack_from(">H", answer)[0] - 1)

    def next_packet(self) -> bytes:
        n = len(self.texts)
        wished = n % TOPICS == TOPICS // 2 and not self.wishes.empty()
        self.texts.append(self.wishes.get() if wished else f"reading-{n}")
        payload = json.dumps({"n": n, "text": self.texts[n]}).encode()
        return publish_packet(5, topic_of(self.place, n), payload, 1, n % TOPICS + 1)

    def __enter__(self) -> "Publisher":
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.ending.set()
        self.thread.join()

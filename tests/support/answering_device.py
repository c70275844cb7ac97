"""A device that answers the requests which the HTTP API sends to it."""

import re
import select
import struct
import threading
from typing import Any

from tests.support.client import Client


def response_topic(body):
    """Of a PUBLISH at QoS 1, as a device of MQTT 5 reads it."""
    found = re.search(rb"\x08(..)(\$reply/)", body, re.DOTALL)
    size = struct.unpack(">H", found[1])[0]
    return body[found.start(2):found.start(2) + size].decode()


class Device:
    """Answers each question with `answer`, from a thread of its own."""

    def __init__(self, port, name, topic, version=5, answer=b"done",
                 questions=1, **how):
        self.client = Client(port, version).connect(name, **how)
        self.client.subscribe(topic, options=1)
        self.topic, self.answer, self.left = topic, answer, questions
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        for _ in range(self.left):
            body = self.client.expect(3)
            end = 2 + struct.unpack(">H", body[:2])[0]
            self.client.send(0x40, body[end:end + 2])
            to = (response_topic(body) if self.client.version == 5
                  else self.topic + "/response")
            self.client.publish(to, self.answer)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.thread.join()
        self.client.socket.close()


class EchoDevice:
    """An MQTT 3.1.1 device that repeats a question as its answer when the test says so."""

    def __init__(self, port: int, name: str, topic: str) -> None:
        self.client: Any = Client(port, 4).connect(name)
        self.client.subscribe(topic, options=1)
        self.answers = topic + "/response"

    def answer(self) -> bytes:
        """Waits for the next question, answers it and returns it."""
        question: bytes = self.client.take(1)[0][1]
        self.client.publish(self.answers, question)
        return question

    def answer_latest_first(self, count: int) -> None:
        """Answers questions that arrive together in reverse order."""
        while count:
            together = self.client.take(1)
            while self.client.input or select.select([self.client.socket], [], [], 0.05)[0]:
                together += self.client.take(1)
            for _, question in reversed(together):
                self.client.publish(self.answers, question)
            count -= len(together)

    def __enter__(self) -> "EchoDevice":
        return self

    def __exit__(self, *_: object) -> None:
        self.client.socket.close()

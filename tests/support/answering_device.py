"""A device that answers the requests which the HTTP API sends to it."""

import re
import struct
import threading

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

"""The program of `kafka_mock.cpp`, and what a real cluster has beyond it."""

import socket
import struct
import subprocess
from typing import BinaryIO, NamedTuple

from tests.support.packets import string
from tests.support.targets.target import PASSWORD

PRODUCE, METADATA, SASL_HANDSHAKE, API_VERSIONS, SASL_AUTHENTICATE = 0, 3, 17, 18, 36
SASL_AUTHENTICATION_FAILED, INVALID_RECORD = 58, 87
POISON = "poison"


class Message(NamedTuple):
    partition: int
    time: int
    key: bytes
    value: bytes
    headers: dict[bytes, bytes]


class KafkaMock:
    """Ends with its input, so also with the process that has started it."""

    def __init__(self, program: str, brokers: int = 1) -> None:
        self.process = subprocess.Popen([program, str(brokers)], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)
        self.address = self.next_line()
        self.port = int(self.address.split(":")[-1])
        self.read: dict[str, list[Message]] = {}

    def next_line(self) -> str:
        assert self.process.stdout
        line: str = self.process.stdout.readline()
        assert line, "the mock cluster has ended"
        return line.strip()

    def ask(self, *words: object) -> list[str]:
        print(*words, file=self.process.stdin, flush=True)
        return list(iter(self.next_line, "ok"))

    def messages(self, topic: str) -> list[Message]:
        """All so far, unless 5 MB have come to a partition since the last call."""
        known = self.read.setdefault(topic, [])
        for line in self.ask("read", topic):
            partition, time, *rest = line.split(",")
            key, value, *headers = map(bytes.fromhex, rest)
            known.append(Message(int(partition), int(time), key, value,
                                 dict(zip(headers[::2], headers[1::2]))))
        return known

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()


def read_frame(stream: BinaryIO) -> bytes:
    size = int.from_bytes(stream.read(4), "big")
    frame = stream.read(size)
    if not frame or len(frame) < size:
        raise ConnectionError("the connection has ended")
    return frame


def framed(frame: bytes) -> bytes:
    return struct.pack(">I", len(frame)) + frame


def past_string(frame: bytes, at: int) -> int:
    return at + 2 + max(0, int.from_bytes(frame[at:at + 2], "big", signed=True))


def refusal_of_produce(request: bytes) -> bytes:
    """Versions 5 to 7, with one partition of one topic."""
    topics = past_string(request, past_string(request, 8)) + 6
    partition_end = past_string(request, topics + 4) + 8
    return request[topics:partition_end] + struct.pack(">hqqqi", INVALID_RECORD, -1, -1, -1, 0)


def with_sasl(versions: bytes) -> bytes:
    error, count = struct.unpack_from(">hi", versions)
    more = struct.pack(">hi6h", 0, count + 2, SASL_HANDSHAKE, 0, 1, SASL_AUTHENTICATE, 0, 0)
    return versions if error else more + versions[6:]


def own_answer(kind: int, request: bytes) -> bytes | None:
    if kind == SASL_HANDSHAKE:
        return struct.pack(">hi", 0, 1) + bytes(string("PLAIN"))
    if kind == SASL_AUTHENTICATE:
        known = request.endswith(f"\0writer\0{PASSWORD}".encode())
        return struct.pack(">hhi", 0 if known else SASL_AUTHENTICATION_FAILED, -1, 0)
    if kind == PRODUCE and POISON.encode() in request:
        return refusal_of_produce(request)
    return None


def front(client: socket.socket, mock_port: int, advertised_port: int) -> None:
    """Relays a connection to the mock. It takes SASL PLAIN, refuses batches with POISON, and
    advertises another port, so that clients keep coming this way."""
    real, advertised = (b"127.0.0.1" + struct.pack(">i", x) for x in (mock_port, advertised_port))
    with (socket.create_connection(("127.0.0.1", mock_port)) as mock,
          client.makefile("rb") as requests, mock.makefile("rb") as answers):
        while request := read_frame(requests):
            kind, correlation_id = int.from_bytes(request[:2], "big"), request[4:8]
            answer = own_answer(kind, request)
            if answer is None:
                mock.sendall(framed(request))
                answer = read_frame(answers)[4:]
            if kind == API_VERSIONS:
                answer = with_sasl(answer)
            if kind == METADATA:
                answer = answer.replace(real, advertised)
            client.sendall(framed(correlation_id + answer))

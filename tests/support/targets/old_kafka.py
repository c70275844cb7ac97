"""A stand-in for a broker of Kafka 0.11, with one partition for each topic."""

import contextlib
import io
import re
import socketserver
import struct
import threading
from collections.abc import Callable, Iterator

PRODUCE, METADATA, OFFSET_FETCH, FIND_COORDINATOR, SASL_HANDSHAKE, VERSIONS = 0, 3, 9, 10, 17, 18
INIT_PRODUCER, ADD_PARTITIONS, ADD_OFFSETS, END_TRANSACTION, COMMIT_OFFSETS = 22, 24, 25, 26, 28
NEWEST = {PRODUCE: 3, METADATA: 4, OFFSET_FETCH: 3, FIND_COORDINATOR: 1, SASL_HANDSHAKE: 0,
          VERSIONS: 1, INIT_PRODUCER: 0, ADD_PARTITIONS: 0, ADD_OFFSETS: 0, END_TRANSACTION: 0,
          COMMIT_OFFSETS: 0}
DUPLICATE_SEQUENCE = 46
LOGIN = {"username": "troupe", "password": "open-sesame"}


def text(value: bytes) -> bytes:
    return len(value).to_bytes(2) + value


def array(*items: bytes) -> bytes:
    return len(items).to_bytes(4) + b"".join(items)


class Request(io.BytesIO):
    def number(self, size: int) -> int:
        return int.from_bytes(self.read(size), signed=True)

    def text(self, skip: int = 0) -> bytes:
        self.read(skip)
        return self.read(max(self.number(2), 0))


class Connection(socketserver.StreamRequestHandler):
    server: "OldKafka"

    def frame(self) -> bytes:
        return self.rfile.read(int.from_bytes(self.rfile.read(4)))

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):
            while frame := self.frame():
                request = Request(frame)
                key, version, number = request.number(2), request.number(2), request.read(4)
                request.text()
                if version > NEWEST[key]:
                    return
                with self.server.lock:
                    body = number + self.server.damage(key, self.server.answer(key, request))
                self.wfile.write(len(body).to_bytes(4) + body)
                if key == SASL_HANDSHAKE:
                    if self.frame().decode().split("\0") != ["", *LOGIN.values()]:
                        return
                    self.wfile.write(bytes(4))


class OldKafka(socketserver.ThreadingTCPServer):
    """Serves one producer. A committed cursor shows only when the producer has to wait for it."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Connection)
        self.port = self.server_address[1]
        self.lock = threading.Lock()
        self.damage: Callable[[int, bytes], bytes] = lambda key, body: body
        #: The field `n` of each stored record.
        self.numbers: list[int] = []
        self.uncommitted: list[int] = []
        self.producers = 0
        self.last_batch = b""
        # Cursors by group and topic:
        self.offered: dict[bytes, dict[bytes, bytes]] = {}
        self.committed = self.shown = self.offered

    @contextlib.contextmanager
    def running(self) -> Iterator["OldKafka"]:
        with self:
            threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
            try:
                yield self
            finally:
                self.shutdown()

    def answer(self, key: int, request: Request) -> bytes:
        if key == VERSIONS:
            return bytes(2) + array(*(struct.pack(">hhh", x, 0, n) for x, n in NEWEST.items()))
        if key == SASL_HANDSHAKE:
            return bytes(2) + array(text(b"PLAIN"))
        if key == PRODUCE:
            return self.produce(request) + bytes(4)
        node = bytes(4) + text(b"127.0.0.1") + self.port.to_bytes(4)
        if key == METADATA:
            return bytes(4) + array(node + text(b"")) + text(b"old") + bytes(4) + array(*(
                bytes(2) + text(request.text()) + bytes(1) + array(bytes(18))
                for _ in range(request.number(4))))
        if key == FIND_COORDINATOR:
            return bytes(8) + node
        return bytes(4) + self.coordinate(key, request.text(), request)

    def produce(self, request: Request) -> bytes:
        log = self.uncommitted if request.text() else self.numbers
        topic, batch = request.text(skip=10), request.read()
        error = DUPLICATE_SEQUENCE if batch == self.last_batch else 0
        self.last_batch = batch
        if not error:
            log.extend(int(x) for x in re.findall(rb'\{"n": (\d+)\}', batch))
        return array(text(topic) + array(struct.pack(">ihqq", 0, error, 0, -1)))

    def coordinate(self, key: int, name: bytes, request: Request) -> bytes:
        if key == OFFSET_FETCH:
            return array(*(text(topic) + array(bytes(12) + text(cursor) + bytes(2))
                           for topic, cursor in self.shown.get(name, {}).items())) + bytes(2)
        self.shown = self.committed
        if key == INIT_PRODUCER:
            self.producers += 1
            self.uncommitted = []
            return struct.pack(">hqh", 0, self.producers, 0)
        if key == ADD_PARTITIONS:
            return array(text(request.text(skip=14)) + array(bytes(6)))
        if key == COMMIT_OFFSETS:
            group, topic = request.text(), request.text(skip=14)
            self.offered = {group: {topic: request.text(skip=16)}}
            return array(text(topic) + array(bytes(6)))
        if key == END_TRANSACTION and request.read()[-1]:
            self.numbers += self.uncommitted
            self.committed, self.uncommitted = self.offered, []
        return bytes(2)

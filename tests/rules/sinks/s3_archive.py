"""An archive in SeaweedFS, behind a gateway that counts, holds and refuses requests."""

import collections
import contextlib
import gzip
import http.client
import http.server
import json
import random
import threading
import unittest
import urllib.parse
from collections.abc import Callable, Iterable, Iterator
from typing import Any
from xml.etree import ElementTree

from tests.rules.sinks.sink import Operator, Sink
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.packets import PUBACK, publish_packet
from tests.support.targets.s3_stand_in import Response
from tests.support.targets.seaweedfs import ACCESS_KEY, BUCKET, SECRET, Bucket, seaweedfs
from tests.support.targets.target import Json
from tests.support.waiting import PATIENCE, eventually

#: About 700 messages with `noise` fill the 5 MiB of one part.
NOISE_BYTES = 7_000


def step_of(method: str, query: dict[str, str]) -> str:
    if "uploadId" in query:
        return {"PUT": "part", "POST": "finish", "DELETE": "abort"}[method]
    return {"PUT": "put", "POST": "begin", "GET": "list"}[method]


class Gateway:
    """It keeps the header Host, so SeaweedFS still checks each signature."""

    def __init__(self, target_port: int) -> None:
        #: How often each key was written. A bucket with Object Lock would keep each version.
        self.versions: collections.Counter[str] = collections.Counter()
        #: Gets the step and the key. Its response takes the place of the storage's.
        self.refusal: Callable[[str, str], Response | None] = lambda step, key: None
        self.holds: dict[str, tuple[threading.Event, threading.Event]] = {}
        self.answered: list[tuple[str, int]] = []
        gateway = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def relay(self) -> None:
                url = urllib.parse.urlsplit(self.path)
                step = step_of(self.command,
                               dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True)))
                key = urllib.parse.unquote(url.path)[len(BUCKET) + 2:]
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                gateway.pause(f"before {step}")
                if refused := gateway.refusal(step, key):
                    return self.respond(refused.status, refused.body)
                storage = http.client.HTTPConnection("127.0.0.1", target_port, timeout=PATIENCE)
                with contextlib.closing(storage):
                    storage.request(self.command, self.path, body, dict(self.headers))
                    response = storage.getresponse()
                    content = response.read()
                if step in ("finish", "put") and response.status == 200:
                    gateway.versions[key] += 1
                gateway.answered.append((step, response.status))
                if response.status == 200:  # A stale request must not use up the next hold.
                    gateway.pause(f"after {step}")
                self.respond(response.status, content, response.getheader("ETag"))

            def respond(self, status: int, content: bytes, etag: str | None = None) -> None:
                self.send_response(status)
                self.send_header("Content-Length", str(len(content)))
                if etag:
                    self.send_header("ETag", etag)
                self.end_headers()
                self.wfile.write(content)

            def handle(self) -> None:
                with contextlib.suppress(OSError):  # The broker or the storage was killed.
                    super().handle()

            do_GET = do_PUT = do_POST = do_DELETE = relay

            def log_message(self, format: str, *args: object) -> None:
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.port = self.server.server_port
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()

    def pause(self, moment: str) -> None:
        if hold := self.holds.pop(moment, None):
            hold[0].set()
            hold[1].wait()

    @contextlib.contextmanager
    def holding(self, moment: str, trigger: Callable[[], object]) -> Iterator[None]:
        """Holds the first request that reaches a moment such as `after finish`."""
        reached, released = self.holds[moment] = threading.Event(), threading.Event()
        try:
            trigger()
            assert reached.wait(2 * PATIENCE), f"no request has reached {moment!r}"
            yield
        finally:
            released.set()

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()


def connector_for(port: int) -> Json:
    return {"host": "127.0.0.1", "port": port, "access_key_id": ACCESS_KEY,
            "secret_access_key": SECRET}


def publish_payloads(port: int, place: str, payloads: Iterable[bytes]) -> None:
    """Spreads them over 32 topics, and returns when all are acknowledged."""
    waiting = list(payloads)
    with Client(port).connect(f"publisher-{place}") as client:
        for first in range(0, len(waiting), 32):
            some = waiting[first:first + 32]
            client.send_data(b"".join(publish_packet(5, f"sinks/{place}/{i}", x, 1, i + 1)
                                      for i, x in enumerate(some)))
            for _ in some:
                answer = client.expect(PUBACK)
                assert len(answer) == 2 or answer[2] < 0x80, answer


class ArchiveCase(unittest.TestCase):
    maxDiff = None
    bucket: Bucket

    @classmethod
    def setUpClass(cls) -> None:
        cls.bucket = cls.enterClassContext(seaweedfs())

    def setUp(self) -> None:
        self.gateway = Gateway(self.bucket.port)
        self.addCleanup(self.gateway.close)
        self.place = f"a{random.getrandbits(32):x}"

    def archive(self, broker: Broker | None = None, fields: str = "SELECT payload.n AS n, payload",
                **aggregation: object) -> Sink:
        """Without `time_interval`, only the size ends an object, except at midnight."""
        operator = Operator(broker or Broker(http=True))
        if broker is None:
            self.addCleanup(operator.close)
        sink = Sink(operator, "s3", self.place)
        sink.create(connector_for(self.gateway.port), {"parameters": {
            "bucket": BUCKET, "aggregation": {"time_interval": "24h", **aggregation}}}, fields)
        return sink

    def change(self, sink: Sink, **parameters: object) -> None:
        action = sink.operator.expect(200, "GET", f"/actions/{sink.id}")
        action["parameters"] |= parameters
        sink.operator.expect(200, "PUT", f"/actions/{sink.id}", action)

    def send(self, sink: Sink, payloads: Iterable[bytes]) -> None:
        assert sink.operator.broker.port
        publish_payloads(sink.operator.broker.port, self.place, payloads)

    def publish(self, sink: Sink, numbers: Iterable[int], noise: bool = False) -> None:
        self.send(sink, (json.dumps({
            "n": n, "noise": random.randbytes(NOISE_BYTES if noise else 0).hex()}).encode()
            for n in numbers))

    def keys(self) -> list[str]:
        page = ElementTree.fromstring(
            self.bucket.ask("GET", parameters={"list-type": "2", "prefix": f"{self.place}/"}))
        self.assertEqual("false", page.findtext("{*}IsTruncated"))
        return sorted(x.text or "" for x in page.findall("./*/{*}Key"))

    def objects(self) -> dict[str, list[Any]]:
        """gzip checks the length and the checksum, so each object is whole."""
        return {key: [json.loads(x) for x in
                      gzip.decompress(self.bucket.ask("GET", key)).splitlines()]
                for key in self.keys()}

    def numbers(self) -> list[int]:
        return sorted(x["n"] for records in self.objects().values() for x in records)

    def expect_once(self, sink: Sink, numbers: Iterable[int]) -> None:
        """Waits for the numbers, and for an idle action, so that no repeat can follow."""
        def is_idle() -> bool:
            metrics = sink.metrics()
            return not metrics["inflight"] and not metrics["queuing"]

        wanted = sorted(numbers)
        eventually(lambda: is_idle() and set(wanted) <= set(self.numbers()), sink.state)
        self.assertTrue(wanted == (found := self.numbers()), f"{len(found)} of {len(wanted)}")
        self.assertEqual(dict.fromkeys(self.keys(), 1), self.gateway.versions)
        self.assertEqual(set(), self.bucket.unfinished_uploads(self.place))

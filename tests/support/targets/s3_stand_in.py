"""One bucket in memory, with the habits of other S3 servers and of gateways before them.

It checks no signature. The tests with SeaweedFS do that.
"""

import http.server
import threading
import urllib.parse
import uuid
from collections.abc import Callable
from dataclasses import dataclass

from tests.support.targets.seaweedfs import BUCKET

PAGE_SIZE = 3


@dataclass
class Request:
    method: str
    key: str
    query: dict[str, str]
    body: bytes
    range: str


@dataclass
class Response:
    body: bytes = b""
    status: int = 200
    has_etag: bool = True


def element(name: str, *children: str, **fields: object) -> str:
    inner = "".join(f"<{k}>{v}</{k}>" for k, v in fields.items())
    return f"<{name}>{inner}{''.join(children)}</{name}>"


def refusal(status: int, code: str, message: str = "") -> Response:
    return Response(element("Error", Code=code, Message=message).encode(), status)


class S3StandIn:
    def __init__(self) -> None:
        self.objects: dict[str, bytes] = {}
        self.uploads: dict[str, tuple[str, dict[int, bytes]]] = {}  # by ID: the key and the parts
        self.pages_by_marker = False
        #: Answers in place of the bucket, unless it returns None. It may change the request.
        self.gateway: Callable[[Request], Response | None] = lambda _: None
        self.lock = threading.Lock()
        bucket = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def respond(self) -> None:
                url = urllib.parse.urlsplit(self.path)
                request = Request(
                    self.command, urllib.parse.unquote(url.path)[len(BUCKET) + 2:],
                    dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True)),
                    self.rfile.read(int(self.headers.get("Content-Length", 0))),
                    self.headers.get("Range", ""))
                with bucket.lock:
                    response = bucket.gateway(request) or bucket.serve(request)
                self.send_response(response.status)
                self.send_header("Content-Length", str(len(response.body)))
                if response.has_etag:
                    self.send_header("ETag", '"1"')
                self.end_headers()
                self.wfile.write(response.body)

            do_GET = do_PUT = do_POST = do_DELETE = respond

            def log_message(self, format: str, *args: object) -> None:
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.port = self.server.server_port
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()

    def backups(self) -> set[str]:
        """The names of the backups of which any object exists."""
        with self.lock:
            return {x for key in self.objects for x in key.split("/") if x.startswith("scheduled-")}

    def serve(self, request: Request) -> Response:
        if "uploads" in request.query or "uploadId" in request.query:
            return Response(self.serve_upload(request).encode())
        if not request.key:
            return Response(self.page(request.query).encode())
        if request.method == "PUT":
            self.objects[request.key] = request.body
            return Response()
        if request.method == "DELETE":
            self.objects.pop(request.key, None)
            return Response(status=204)
        if request.key not in self.objects:
            return refusal(404, "NoSuchKey")
        first, last = map(int, request.range.removeprefix("bytes=").split("-"))
        return Response(self.objects[request.key][first:last + 1], 206)

    def page(self, query: dict[str, str]) -> str:
        after = query.get("marker" if self.pages_by_marker else "continuation-token", "")
        keys = sorted(x for x in self.objects if x.startswith(query["prefix"]) and x > after)
        rows = [element("Contents", Key=x) for x in keys[:PAGE_SIZE]]
        if keys[PAGE_SIZE:] and not self.pages_by_marker:
            rows.append(element("NextContinuationToken", keys[PAGE_SIZE - 1]))
        return element("ListBucketResult", *rows, IsTruncated=str(len(keys) > PAGE_SIZE).lower())

    def serve_upload(self, request: Request) -> str:
        if request.method == "GET":  # As in MinIO, the prefix has to be the whole key.
            rows = [element("Upload", Key=key, UploadId=name)
                    for name, (key, _) in self.uploads.items() if key == request.query["prefix"]]
            return element("ListMultipartUploadsResult", *rows[:1],
                           IsTruncated=str(len(rows) > 1).lower())
        if "uploads" in request.query:
            name = uuid.uuid4().hex
            self.uploads[name] = request.key, {}
            return element("InitiateMultipartUploadResult", UploadId=name)
        name = request.query["uploadId"]
        if request.method == "PUT":
            self.uploads[name][1][int(request.query["partNumber"])] = request.body
            return ""
        key, parts = self.uploads.pop(name)
        if request.method == "DELETE":
            return ""
        self.objects[key] = b"".join(parts[x] for x in sorted(parts))
        return element("CompleteMultipartUploadResult")

    def __enter__(self) -> "S3StandIn":
        return self

    def __exit__(self, *_: object) -> None:
        self.server.shutdown()
        self.server.server_close()

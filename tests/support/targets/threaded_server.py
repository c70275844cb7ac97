"""Servers within the test itself, with a thread for each connection."""

import contextlib
import dataclasses
import http.server
import socket
import socketserver
import ssl
import threading
from collections.abc import Callable

from tests.support.tls_files import TlsFiles

Conversation = Callable[[socket.socket], object]


class ThreadedServer(socketserver.ThreadingTCPServer):
    """Serves until it is left. With TLS it demands a certificate of its clients."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, converse: Conversation, tls: TlsFiles | None = None) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.port: int = self.socket.getsockname()[1]
        self.converse = converse
        self.context = None
        if tls:
            self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self.context.load_cert_chain(tls.certificate, tls.key)
            self.context.load_verify_locations(tls.ca)
            self.context.verify_mode = ssl.CERT_REQUIRED
        threading.Thread(target=self.serve_forever, args=(0.1,), daemon=True).start()

    def finish_request(self, request: object, client_address: object) -> None:
        assert isinstance(request, socket.socket)
        with contextlib.suppress(OSError):
            request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            line = self.context.wrap_socket(request, server_side=True) if self.context else request
            with line:
                self.converse(line)

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()


@dataclasses.dataclass
class Request:
    method: str
    target: str
    headers: dict[str, str]  # by names in lower case
    body: bytes
    connection: object


Answer = tuple[int, str]  # status and body


def web_server(answer: Callable[[Request], Answer], tls: TlsFiles | None = None) -> ThreadedServer:
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def respond(self) -> None:
            headers = {name.lower(): value for name, value in self.headers.items()}
            size = int(headers.get("content-length", 0))
            body = self.rfile.read(size)
            if len(body) < size:
                raise ConnectionError("the client has ended within its request")
            status, text = answer(Request(self.command, self.path, headers, body, self))
            self.send_response_only(status)
            self.send_header("Content-Length", str(len(text.encode())))
            if status // 100 == 3:
                self.send_header("Location", text)
            self.end_headers()
            self.wfile.write(text.encode())

        do_GET = do_POST = do_PUT = respond

    server: ThreadedServer = ThreadedServer(
        lambda line: Handler(line, line.getpeername(), server), tls)
    return server

"""A web service that a test scripts, and clients that log in through it."""

import http.server
import json
import socket
import threading
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from tests.support.client import Client
from tests.support.packets import CONNACK, connect_packet


@dataclass
class Request:
    method: str
    target: str
    headers: dict[str, str]
    body: bytes


def response(status: int, body: object = b"", content_type: str = "application/json") -> bytes:
    content = body if isinstance(body, bytes) else json.dumps(body).encode()
    return (f"HTTP/1.1 {status} Status\r\nContent-Type: {content_type}\r\n"
            f"Content-Length: {len(content)}\r\nConnection: close\r\n\r\n").encode() + content


class Service:
    """Answers each request with the bytes that `answer` returns, and closes the connection.

    Until `listen` is called, its port is reserved and refuses connections."""

    def __init__(self, answer: Callable[[Request], bytes], listen: bool = True) -> None:
        self.answer = answer
        self.requests: list[Request] = []
        self.released = threading.Event()
        self.released.set()
        self.thread: threading.Thread | None = None
        service = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                headers = {name.lower(): value for name, value in self.headers.items()}
                request = Request(self.command, self.path, headers, body)
                service.requests.append(request)
                service.released.wait()
                try:
                    self.wfile.write(service.answer(request))
                except OSError:
                    pass  # The broker has given up.

            do_POST = do_GET

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler, False)
        self.server.request_queue_size = socket.SOMAXCONN
        self.server.server_bind()
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        if listen:
            self.listen()

    def listen(self) -> None:
        self.server.server_activate()
        self.thread = threading.Thread(target=self.server.serve_forever, args=(0.02,))
        self.thread.start()

    def hang(self) -> None:
        """Holds all answers back until `release`."""
        self.released.clear()

    def release(self) -> None:
        self.released.set()

    def __enter__(self) -> "Service":
        return self

    def __exit__(self, *_: object) -> None:
        self.release()
        if self.thread:
            self.server.shutdown()
            self.thread.join()
        self.server.server_close()


def toml_value(value: Any) -> str:
    if isinstance(value, dict):
        members = (f"{json.dumps(name)} = {toml_value(x)}" for name, x in value.items())
        return "{ " + ", ".join(members) + " }"
    return json.dumps(value)


def table(name: str, **settings: Any) -> str:
    """One element of an array of tables in the configuration file."""
    return f"[[{name}]]\n" + "".join(f"{key} = {toml_value(x)}\n" for key, x in settings.items())


def begin_login(port: int, user: str | None, password: str | None, client_id: str = "",
                version: int = 5) -> Client:
    client = Client(port, version)
    client.send_data(connect_packet(version, client_id, user=user, password=password))
    return client


def code_of(client: Client) -> int:
    """Reads the code of CONNACK, and closes the connection."""
    with client:
        return int(client.expect(CONNACK)[1])


def login(port: int, user: str | None, password: str | None, client_id: str = "",
          version: int = 5) -> int:
    return code_of(begin_login(port, user, password, client_id, version))

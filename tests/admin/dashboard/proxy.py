"""A web server before the broker, which serves it below a path as nginx does."""

from __future__ import annotations

import http.client
import http.server
import threading


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Proxy

    def take(self) -> None:
        if not self.path.startswith(self.server.below):
            return self.send_error(404)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        behind = http.client.HTTPConnection("127.0.0.1", self.server.behind, timeout=60)
        try:
            behind.request(self.command, "/" + self.path.removeprefix(self.server.below),
                           body or None, {k: v for k, v in self.headers.items()
                                          if k not in ("Connection", "Host")})
            answer = behind.getresponse()
            self.send_response(answer.status)
            for name, value in answer.getheaders():
                if name not in ("Transfer-Encoding", "Connection"):
                    self.send_header(name, value)
            # Also what has no end is passed on as it comes.
            self.send_header("Connection", "close")
            self.close_connection = True
            self.end_headers()
            while part := answer.read1(65_536):
                self.wfile.write(part)
        except OSError:
            self.close_connection = True  # The browser or the broker has gone.
        finally:
            behind.close()

    do_GET = do_POST = do_PUT = do_DELETE = take

    def log_message(self, *_: object) -> None:
        pass


class Proxy(http.server.ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self, behind: int, below: str = "/ops/") -> None:
        self.behind, self.below = behind, below
        super().__init__(("127.0.0.1", 0), Handler)
        self.address = f"http://127.0.0.1:{self.server_address[1]}{below}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()

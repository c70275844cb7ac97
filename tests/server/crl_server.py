"""A web server for revocation lists."""

import http.server
import threading


class ListServer(http.server.ThreadingHTTPServer):
    """Serves `answer`, which is a list as text or bytes, or a status."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            if self.path in self.server.redirects:
                self.send_response_only(302)
                self.send_header("Location", self.server.redirects[self.path])
                return self.end_headers()
            answer = self.server.answer
            self.server.served.append(answer)
            body = answer.encode() if isinstance(answer, str) else answer
            try:
                self.send_response_only(answer if isinstance(answer, int) else 200)
                self.end_headers()
                self.wfile.write(b"" if isinstance(answer, int) else body)
            except ConnectionError:  # The broker is stopping.
                pass

    def __init__(self, answer):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.answer, self.served, self.redirects = answer, [], {}
        self.url = f"http://127.0.0.1:{self.server_port}/crl"
        threading.Thread(target=self.serve_forever, args=(0.05,)).start()

    def server_close(self):
        self.shutdown()
        super().server_close()

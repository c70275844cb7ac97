"""An OAuth2 token service for the grant "client credentials"."""

import base64
import json
import threading
import time
import urllib.parse
from typing import Any

from tests.support.targets.threaded_server import Answer, Request, web_server
from tests.support.tls_files import TlsFiles

#: Both change when they are encoded for a form.
CLIENT_ID, CLIENT_SECRET = "the broker:1", "s3cret of+the&client=%41"


class TokenService:
    """Issues the tokens `t0ken-1`, `t0ken-2` and so on, and knows which of them are valid."""

    def __init__(self, tls: TlsFiles | None = None) -> None:
        self.lifetime = 3_600
        self.fault: Answer | None = None
        self.is_answering = threading.Event()
        self.is_answering.set()
        self.requests: list[Request] = []
        self.expiries: dict[str, float] = {}
        self.server = web_server(self.answer, tls)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server.port}/token"

    def answer(self, request: Request) -> Answer:
        self.requests.append(request)
        self.is_answering.wait()
        if self.fault:
            return self.fault
        form = dict(urllib.parse.parse_qsl(request.body.decode()))
        given = [form.get("client_id"), form.get("client_secret")]
        if basic := request.headers.get("authorization"):
            pair = base64.b64decode(basic.removeprefix("Basic ")).decode()
            given = [urllib.parse.unquote_plus(x) for x in pair.split(":")]
        if given != [CLIENT_ID, CLIENT_SECRET] or form["grant_type"] != "client_credentials":
            return 401, json.dumps({"error": "invalid_client",
                                    "error_description": f"{given} {request.body!r} {basic}"})
        token = f"t0ken-{len(self.expiries) + 1}"
        self.expiries[token] = time.monotonic() + self.lifetime
        return 200, json.dumps({"access_token": token, "token_type": "bearer",
                                "expires_in": self.lifetime})

    def accepts(self, request: Request) -> bool:
        token = request.headers.get("authorization", "").removeprefix("Bearer ")
        return time.monotonic() < self.expiries.get(token, 0)

    def revoke(self) -> None:
        self.expiries = dict.fromkeys(self.expiries, 0)

    def settings(self, **more: object) -> dict[str, Any]:
        """The member `oauth2` of a definition."""
        return {"enable": True, "token_endpoint": self.url, "client_id": CLIENT_ID,
                "client_secret": CLIENT_SECRET, **more}

    def __enter__(self) -> "TokenService":
        return self

    def __exit__(self, *_: object) -> None:
        self.is_answering.set()
        self.server.__exit__()

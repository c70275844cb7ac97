"""A web service that authenticates and authorizes clients, and probes of its effect."""

import json
from typing import Any

from tests.support.client import Client
from tests.support.packets import CONNACK, connect_packet
from tests.support.targets.threaded_server import Answer, Request, web_server

ACCEPTED, WRONG_PASSWORD, NOT_AUTHORIZED, UNAVAILABLE = 0, 0x86, 0x87, 0x88
TOKEN = "Bearer t0ken-of-the-service"


class AccessService:
    """Knows the users in `passwords`, and allows each user the topics below its name."""

    def __init__(self) -> None:
        self.passwords = {"ann": "from the service"}
        self.denied_topics: set[str] = set()
        self.is_broken = False
        self.server = web_server(self.answer)
        self.url = f"http://127.0.0.1:{self.server.port}"

    def answer(self, request: Request) -> Answer:
        if self.is_broken or request.headers.get("authorization") != TOKEN:
            return 500, ""
        fields = json.loads(request.body)
        user, result = fields["username"], "ignore"
        if request.target == "/acl":
            if fields["topic"] in self.denied_topics:
                result = "deny"
            elif fields["topic"].startswith(f"{user}/"):
                result = "allow"
        elif user in self.passwords:
            result = "allow" if fields["password"] == self.passwords[user] else "deny"
        return 200, json.dumps({"result": result})

    def authenticator(self) -> dict[str, Any]:
        return {"mechanism": "password_based", "backend": "http", "method": "post",
                "url": self.url + "/login", "headers": {"authorization": TOKEN},
                "body": {"username": "${username}", "password": "${password}"}}

    def source(self) -> dict[str, Any]:
        return {"type": "http", "method": "post", "url": self.url + "/acl",
                "headers": {"authorization": TOKEN},
                "body": {"username": "${username}", "topic": "${topic}"}}

    def __enter__(self) -> "AccessService":
        return self

    def __exit__(self, *_: object) -> None:
        self.server.__exit__()


def login_code(port: int | None, user: str | None, password: str | None) -> int:
    """The Reason Code of the CONNACK."""
    with Client(port) as client:
        client.send_data(connect_packet(5, "", user=user, password=password))
        code: int = client.expect(CONNACK)[1]
        return code

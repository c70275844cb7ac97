#!/usr/bin/env python3
"""A WebSocket client has the address that a trusted HTTP proxy names. The test is that proxy."""

import json
import socket
import unittest

from tests.server.access_case import Access
from tests.server.websocket import WebSocket, request
from tests.support.broker import troupe
from tests.support.waiting import PATIENCE

LISTENER = """
[listeners.ws.web]
bind = "127.0.0.1:0"
websocket.trusted_proxies = ["127.0.0.1", "10.0.0.0/8"]
websocket.proxy_port_header = "x-forwarded-port"
"""
BAD_LOGIN, NOT_AUTHORIZED, BANNED = 0x86, 0x87, 0x8A


class Forwarded(Access):
    def upgrade(self, *values: str, source: str = "127.0.0.1", status: int = 101) -> WebSocket:
        """Each value is one line of X-Forwarded-For."""
        port = self.broker.port_of("ws:web")
        app: WebSocket = self.enterContext(WebSocket(
            port, on=socket.create_connection(("127.0.0.1", port), PATIENCE, (source, 0))))
        lines = "".join(f"X-Forwarded-For: {x}\r\n" for x in values) + "X-Forwarded-Port: 443\r\n"
        self.assertEqual(status, app.ask(request()[0][:-2] + lines.encode() + b"\r\n")[0], values)
        return app

    def app(self, *values: str, source: str = "127.0.0.1", password: str = "builder",
            code: int = 0) -> WebSocket:
        app = self.upgrade(*values, source=source)
        app.connect("app", user="bob", password=password, code=code)
        return app

    def shown(self, key: str = "ip_address") -> object:
        return self.broker.ask("clients", "show", "app")[key]

    def test_the_last_address_that_is_no_trusted_proxy_counts(self) -> None:
        self.start(LISTENER)
        for values, address in (((), "127.0.0.1"), (("192.0.2.7",), "192.0.2.7"),
                                (("127.0.0.1, 192.0.2.7, 10.1.1.1",), "192.0.2.7"),
                                (("192.0.2.1", "junk,192.0.2.7:4711", "10.1.1.1"), "192.0.2.7"),
                                (("::ffff:192.0.2.7",), "192.0.2.7"), (("10.1.1.1",), "10.1.1.1"),
                                (("[2001:db8::7]:4711",), "2001:db8::7")):
            self.app(*values)
            self.assertEqual(address, self.shown(), values)
        self.assertEqual(443, self.shown("port"))
        for value in ("", "unknown", "unix:", "192.0.2.7,", "nobody, 10.1.1.1"):
            self.upgrade(value, status=403)

    def test_the_header_of_another_peer_is_ignored_or_refused(self) -> None:
        self.start(LISTENER)
        self.app("127.0.0.1", source="127.0.0.2")
        self.assertEqual("127.0.0.2", self.shown())
        self.assertNotEqual(443, self.shown("port"))
        self.broker.reload(self.text.replace(
            LISTENER, LISTENER + "websocket.refuse_other_proxies = true\n"))
        self.upgrade("127.0.0.1", source="127.0.0.2", status=403)
        self.app(source="127.0.0.2")
        self.broker.reload(self.text.replace("websocket.trusted", "# websocket.trusted"))
        self.app("192.0.2.7")
        self.assertEqual("127.0.0.1", self.shown())

    def test_acl_events_lockouts_bans_and_the_log_use_the_address(self) -> None:
        self.rules.write_text('[[rule]]\npermission = "allow"\naddress = ["127.0.0.1"]\n'
                              'all_topics = true\n')
        self.start(LISTENER + '[auth.guard]\nmax_failures = 2\nlock = "1h"\n',
                   "sys_topics.sys_event_messages.client_connected=true")
        observer = self.client()
        observer.subscribe("$SYS/brokers/+/clients/app/connected")
        for i in range(2):
            self.app("192.0.2.6", password=f"wrong {i}", code=BAD_LOGIN)
        self.app("192.0.2.6", code=BANNED)
        app = self.app("192.0.2.7")
        app.subscribe("#", code=NOT_AUTHORIZED)
        self.assertEqual("192.0.2.7", json.loads(observer.take(1)[0][1])["ipaddress"])
        self.broker.ask("ban", "add", "peerhost", "192.0.2.7")
        while app.receive():
            pass
        self.app("192.0.2.7", code=BANNED)
        self.app("192.0.2.8")
        self.assertIn("192.0.2.6:443", self.broker.log())

    def test_wrong_settings_are_refused(self) -> None:
        file, anonymous = self.directory / "troupe.toml", "allow_anonymous = true\n" + LISTENER
        for text, reason in (
                (LISTENER, "has clients from other machines"),
                (anonymous.replace("/8", "/33"), "listeners.ws.web.websocket.trusted_proxies"),
                (anonymous + 'websocket.proxy_address_header = "X-Real-IP:"\n', "of a header")):
            file.write_text(text)
            answer = troupe("config", "check", "--config", file)
            self.assertNotEqual(0, answer.returncode)
            self.assertIn(reason, answer.stdout + answer.stderr)


if __name__ == "__main__":
    unittest.main()

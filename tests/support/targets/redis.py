"""Redis as the target of a sink."""

import contextlib
import json
import pathlib
from collections.abc import Iterator
from typing import Any

from scripts.free_ports import free_ports
from tests.support.targets.daemon import Daemon, run
from tests.support.targets.target import (PASSWORD, WRONG_PASSWORD, Arrival, Fault, Json, Target,
                                          trusting)

DATABASE = 3
# A list for each place, but the text `poison` leads to a key that is none.
KEYED = Target.fields + ", CASE WHEN payload.text = 'poison' THEN ':text' ELSE '' END AS suffix"


class Redis(Target):
    has_destinations = True
    type = "redis"
    fields = KEYED
    last_request = b"RPUSH"
    hostile_texts = [*Target.hostile_texts, "before\0after"]

    def start(self) -> None:
        self.port, self.tls_port = free_ports(2)
        command = ["redis-server", "--bind", "127.0.0.1", "--port", self.port, "--save", "",
                   "--appendonly", "yes", "--appendfsync", "no", "--requirepass", PASSWORD,
                   "--user", "sink", "on", ">s3cret", "~*", "+@write", "+@transaction", "+select",
                   "--tls-port", self.tls_port, "--tls-auth-clients", "no",
                   "--tls-cert-file", self.tls.certificate, "--tls-key-file", self.tls.key]
        self.server = self.cleanup.enter_context(
            Daemon(command, self.folder, lambda: self.call("DBSIZE") >= 0))
        self.network.lead_to(self.port)

    def call(self, *words: object) -> Any:
        return json.loads(run(
            ["redis-cli", "-h", "127.0.0.1", "-p", self.port, "-n", DATABASE, "-e", "--json",
             *words], self.folder, env={"REDISCLI_AUTH": PASSWORD}))

    def connector(self, **changed: str) -> Json:
        return {"parameters": {"redis_type": "single", "server": self.network.address,
                               "database": DATABASE, "username": "sink", "password": "s3cret",
                               **changed}}

    def tls_connector(self, ca: pathlib.Path) -> Json:
        return {**trusting(ca), **self.connector(
            server=f"127.0.0.1:{self.tls_port}", username="", password=PASSWORD)}

    def refused_connector(self) -> Json:
        return self.connector(password=WRONG_PASSWORD)

    def prepare(self, place: str) -> Json:
        return {"command_template": ["RPUSH", place + "${suffix}", "${n}", "${text}"]}

    def without_branch_b(self, place: str) -> Fault:
        return self.between(f"ACL SETUSER sink resetkeys ~{place}_a", "ACL SETUSER sink allkeys")

    def arrived(self, place: str) -> list[Arrival]:
        items = self.call("LRANGE", place, 0, -1)
        return [Arrival(int(n), text) for n, text in zip(items[::2], items[1::2])]

    def down(self, place: str) -> Fault:
        return self.server.down()

    def full(self, place: str) -> Fault:
        return self.between("CONFIG SET maxmemory 1", "CONFIG SET maxmemory 0")

    def wrong(self, place: str) -> Fault:
        return self.between("ACL SETUSER sink resetkeys", "ACL SETUSER sink allkeys")

    def rejecting(self, place: str) -> Fault:
        """The key holds a string in place of its list."""
        with_key = "EVAL redis.call('RENAME',KEYS[1],'aside');redis.call('SET',KEYS[1],'') 1 "
        return self.between(with_key + place, f"RENAME aside {place}")

    @contextlib.contextmanager
    def failing(self, place: str) -> Iterator[str]:
        """The user may not write the key that this text leads to."""
        with self.between(f"ACL SETUSER sink resetkeys ~{place}", "ACL SETUSER sink allkeys"):
            yield "poison"

    def rejected_text(self, place: str) -> str:
        self.call("SET", place + ":text", "no list")
        return "poison"

    @contextlib.contextmanager
    def between(self, breaking: str, mending: str) -> Iterator[None]:
        self.call(*breaking.split())
        try:
            yield
        finally:
            self.call(*mending.split())

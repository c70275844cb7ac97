"""Sinks into Redis."""

import contextlib
import json
import pathlib
import socket
import unittest
from collections.abc import Iterator
from typing import Any

from scripts.free_ports import free_ports
from tests.rules.sinks import suite
from tests.rules.sinks.publisher import Publisher
from tests.support.targets.daemon import Daemon, run
from tests.support.targets.target import (PASSWORD, WRONG_PASSWORD, Arrival, Fault, Json, Target,
                                          trusting)
from tests.support.waiting import eventually

DATABASE = 3
# A list for each place, but the text `poison` leads to a key that is none.
KEYED = Target.fields + ", CASE WHEN payload.text = 'poison' THEN ':text' ELSE '' END AS suffix"


class Redis(Target):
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


class Tests(suite.Suite):
    target_class = Redis
    target: Redis

    def test_a_map_becomes_the_fields_of_a_hash(self) -> None:
        fields = "SELECT payload.n AS n, map_to_redis_hset_args(json_decode(payload)) AS pairs"
        parameters = {"command_template": ["HSET", "hash:${n}", "${pairs}"]}
        with self.sink("hash", parameters, fields=fields) as sink:
            with Publisher(self.operator.broker.port, "hash") as publisher:
                n = publisher.say("two words")
            eventually(lambda: bool(self.target.call("EXISTS", f"hash:{n}")), sink.state)
        self.assertEqual(self.target.call("HGETALL", f"hash:{n}"),
                         {"n": str(n), "text": "two words"})

    def test_a_script_waits_while_the_server_is_a_read_only_replica(self) -> None:
        script = "return redis.call('RPUSH', KEYS[1], ARGV[1], ARGV[2])"
        parameters = {"command_template": ["EVAL", script, "1", "replica", "${n}", "${text}"]}
        with socket.socket() as primary:  # bound, so that it is ours, but never listening
            primary.bind(("127.0.0.1", 0))
            follow = f"REPLICAOF 127.0.0.1 {primary.getsockname()[1]}"
            self.loses_nothing_during(
                "replica", lambda _: self.target.between(follow, "REPLICAOF NO ONE"), parameters,
                self.target.connector(username="", password=PASSWORD))

    def test_commands_after_one_that_fails_are_not_repeated(self) -> None:
        poison = self.target.rejected_text("not_repeated")
        with self.flow("not_repeated") as (sink, publisher):
            with self.target.full(sink.place):  # so that others wait behind it
                sink.wait_for_trouble("OOM")
                publisher.acknowledged.remove(publisher.say(poison))
                publisher.go_on()
            sink.dead_letters(1)
        arrivals = self.target.arrived(sink.place)
        self.assertEqual(len(arrivals), len(set(arrivals)))


if __name__ == "__main__":
    unittest.main()

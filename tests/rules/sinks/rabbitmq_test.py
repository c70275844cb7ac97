"""Sinks into RabbitMQ."""

import base64
import collections
import contextlib
import http.client
import json
import pathlib
import unittest
from collections.abc import Iterator
from typing import Any

from scripts.free_ports import free_ports
from tests.rules.sinks import suite
from tests.rules.sinks.publisher import TOPICS, Publisher
from tests.support.targets.daemon import Daemon, listens, run
from tests.support.targets.target import WRONG_PASSWORD, Arrival, Fault, Json, Target, trusting
from tests.support.waiting import PATIENCE, eventually

PROGRAMS = pathlib.Path("/usr/lib/rabbitmq/bin")  # those in the PATH want to be root
MESSAGE_MAX = 200_000
CONFIGURATION = """
listeners.tcp.1 = 127.0.0.1:{port}
listeners.ssl.1 = 127.0.0.1:{target.tls_port}
ssl_options.certfile = {target.tls.certificate}
ssl_options.keyfile = {target.tls.key}
management.tcp.ip = 127.0.0.1
management.tcp.port = {target.http_port}
default_user = sink
default_pass = s3cret
max_message_size = {message_max}
log.console = true
"""
# One scheduler that does not spin: other tests run beside this one.
ERLANG = "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}"


class Rabbitmq(Target):
    """A place is an exchange with a queue of its name, read by the management API."""

    has_destinations = True
    type = "rabbitmq"
    last_request = b"reading-"
    hostile_texts = [*Target.hostile_texts, "before\0after", "several frames" * 10_000]

    def start(self) -> None:
        port, self.tls_port, self.http_port, mapper_port, node_port = free_ports(5)
        self.taken: dict[str, list[Json]] = collections.defaultdict(list)
        folder = self.folder
        (folder / "rabbitmq.conf").write_text(
            CONFIGURATION.format(port=port, target=self, message_max=MESSAGE_MAX))
        (folder / "plugins").write_text("[rabbitmq_management].\n")
        self.env = {
            "ERL_EPMD_ADDRESS": "127.0.0.1", "ERL_EPMD_PORT": str(mapper_port),
            "ERL_FLAGS": ERLANG,
            "RABBITMQ_NODENAME": "sinks@localhost", "RABBITMQ_DIST_PORT": str(node_port),
            "RABBITMQ_CONF_ENV_FILE": f"{folder}/none",
            "RABBITMQ_ADVANCED_CONFIG_FILE": f"{folder}/none.config",
            "RABBITMQ_CONFIG_FILE": f"{folder}/rabbitmq.conf",
            "RABBITMQ_ENABLED_PLUGINS_FILE": f"{folder}/plugins",
            "RABBITMQ_MNESIA_BASE": f"{folder}/data", "RABBITMQ_LOG_BASE": f"{folder}/log",
            "RABBITMQ_ALLOW_INPUT": "1"}  # the script then becomes the server, not its parent
        self.cleanup.enter_context(Daemon(["epmd"], folder, lambda: listens(mapper_port), self.env))
        self.server = self.cleanup.enter_context(Daemon(
            [PROGRAMS / "rabbitmq-server", "-noinput"], folder,
            lambda: all(map(listens, (self.http_port, port, self.tls_port))), self.env))
        self.network.lead_to(port)

    def manage(self, method: str, path: str, body: Json | None = None) -> Any:
        headers = {"Authorization": "Basic " + base64.b64encode(b"sink:s3cret").decode()}
        with contextlib.closing(
                http.client.HTTPConnection("127.0.0.1", self.http_port, PATIENCE)) as connection:
            connection.request(method, "/api" + path, json.dumps(body or {}), headers)
            answer = connection.getresponse()
            text = answer.read()
        assert answer.status < 300, f"{method} {path}: {answer.status} {text!r}"
        return json.loads(text or "null")

    def connector(self) -> Json:
        return {"server": "127.0.0.1", "port": self.network.port, "username": "sink",
                "password": "s3cret", "heartbeat": "30s"}

    def tls_connector(self, ca: pathlib.Path) -> Json:
        return {**self.connector(), "port": self.tls_port, **trusting(ca)}

    def refused_connector(self) -> Json:
        return {**self.connector(), "password": WRONG_PASSWORD}

    def prepare(self, place: str, arguments: Json | None = None) -> Json:
        self.manage("PUT", f"/exchanges/%2F/{place}", {"type": "fanout", "durable": True})
        self.manage("PUT", f"/queues/%2F/{place}", {"durable": True, "arguments": arguments or {}})
        self.manage("POST", f"/bindings/%2F/e/{place}/q/{place}")
        return {"exchange": place, "routing_key": "${n}", "payload_template": "${text}"}

    def prepare_branches(self, place: str) -> Json:
        return {**super().prepare_branches(place), "routing_key": "json",
                "payload_template": "${payload}"}

    @contextlib.contextmanager
    def without_branch_b(self, place: str) -> Iterator[None]:
        self.manage("DELETE", f"/queues/%2F/{place}_b")
        yield
        self.prepare(f"{place}_b")

    def arrived(self, place: str) -> list[Arrival]:
        self.taken[place] += self.manage("POST", f"/queues/%2F/{place}/get", {
            "count": 5000, "ackmode": "ack_requeue_false", "encoding": "base64"})
        bodies = [(x["routing_key"], base64.b64decode(x["payload"])) for x in self.taken[place]]
        return [Arrival(**json.loads(body)) if key == "json" else Arrival(int(key), body.decode())
                for key, body in bodies]

    def control(self, *words: object) -> None:
        run([PROGRAMS / "rabbitmqctl", *words], self.folder, env=self.env)

    def down(self, place: str) -> Fault:
        self.control("eval", "mnesia:sync_log().")  # the place is a moment old
        return self.server.down()

    @contextlib.contextmanager
    def full(self, place: str) -> Iterator[None]:
        self.control("set_disk_free_limit", 1 << 60)
        try:
            yield
        finally:
            self.control("set_disk_free_limit", 1)

    @contextlib.contextmanager
    def wrong(self, place: str) -> Iterator[None]:
        rights = {"configure": ".*", "write": ".*", "read": ".*"}
        self.manage("PUT", "/permissions/%2F/sink", {**rights, "write": "^$"})
        self.network.call(self.network.proxy.reset)  # a channel remembers what it may do
        try:
            yield
        finally:
            self.manage("PUT", "/permissions/%2F/sink", rights)

    def limit_messages_to(self, size: int) -> None:
        self.control("eval", f"application:set_env(rabbit, max_message_size, {size}).")
        self.network.call(self.network.proxy.reset)  # a channel remembers the limit

    @contextlib.contextmanager
    def rejecting(self, place: str) -> Iterator[None]:
        self.limit_messages_to(1)
        try:
            yield
        finally:
            self.limit_messages_to(MESSAGE_MAX)

    def rejected_text(self, place: str) -> str:
        return "x" * (MESSAGE_MAX + 1)


class Tests(suite.Suite):
    target_class = Rabbitmq
    target: Rabbitmq

    def published(self, place: str) -> set[int]:
        with Publisher(self.operator.broker.port, place) as publisher:
            publisher.go_on()
        return set(publisher.acknowledged)

    def has_all(self, place: str, numbers: set[int]) -> bool:
        return numbers <= {x.n for x in self.target.arrived(place)}

    def test_messages_wait_for_their_exchange_and_for_a_queue_behind_it(self) -> None:
        with self.sink("late", {"exchange": "late", "routing_key": "${n}"}) as sink:
            owed = self.published("late")
            sink.wait_for_trouble("no exchange 'late'")
            self.target.manage("PUT", "/exchanges/%2F/late", {"type": "fanout", "durable": True})
            sink.wait_for_trouble("no queue is bound")
            self.target.prepare("late")
            eventually(lambda: self.has_all("late", owed), sink.state)

    def test_messages_wait_for_room_in_their_queue(self) -> None:
        short = {"x-max-length": 2 * TOPICS, "x-overflow": "reject-publish"}
        with self.sink("short", self.target.prepare("short", short)) as sink:
            owed = self.published("short")
            sink.wait_for_trouble("full")
            eventually(lambda: self.has_all("short", owed), sink.state)

    def test_a_message_has_one_identifier_however_often_it_comes(self) -> None:
        with self.flow("identified") as (sink, _):
            self.target.cut(sink.place)
        pairs = {(x["routing_key"], x["properties"]["message_id"])
                 for x in self.target.taken[sink.place]}
        self.assertEqual([len(set(x)) for x in zip(*pairs)], [len(pairs)] * 2)


if __name__ == "__main__":
    unittest.main()

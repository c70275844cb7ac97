"""RocketMQ as the target of a sink, and as the queue of a source. See `isolate_for_rocketmq`."""

import contextlib
import json
import os
import pathlib
import secrets
from collections.abc import Iterator
from typing import Any

from tests.support.small_disk import MEGABYTE, Disk
from tests.support.targets.daemon import scratch_folder
from tests.support.targets.network import Network
from tests.support.targets.rocketmq_servers import (NAME_SERVER, JavaClient, NameServer,
                                                    RocketBroker)
from tests.support.targets.target import (PASSWORD, WRONG_PASSWORD, Arrival, Fault, Json, Target,
                                          trusting)
from tests.support.waiting import eventually

USER = "writer"
QUEUES = 4
DISK_MEGABYTES = 300


class RocketMq(Target):
    has_destinations = True
    type = "rocketmq"
    last_request = b"reading-"

    def start(self) -> None:
        self.name_server = NameServer(self.folder / "names", self.tls)
        self.cleanup.enter_context(self.name_server)
        self.client = self.cleanup.enter_context(JavaClient(self.folder / "client"))
        self.broker, self.disk = self.start_broker("a", self.network, self.cleanup)

    def start_broker(self, name: str, network: Network,
                     cleanup: contextlib.ExitStack) -> tuple[RocketBroker, Disk]:
        """@param name  one letter"""
        disk = cleanup.enter_context(contextlib.closing(Disk(DISK_MEGABYTES)))
        broker = RocketBroker(self.folder / name, self.tls, network.port, 9000 + ord(name), disk.at)
        cleanup.enter_context(broker)
        network.proxy.target = broker.HOST, network.port
        network.heal()
        self.client.ask("add_user", broker=broker.address, user=USER, secret=PASSWORD)
        for resource in ("Topic:*", "Group:*"):
            self.client.ask("grant", broker=broker.address, user=USER, resource=resource,
                            decision="Allow")
        return broker, disk

    @contextlib.contextmanager
    def other_broker(self, name: str) -> Iterator[tuple[RocketBroker, Network]]:
        """@param name  a letter that no broker of this target has had"""
        with contextlib.ExitStack() as cleanup:
            network = cleanup.enter_context(contextlib.closing(Network()))
            yield self.start_broker(name, network, cleanup)[0], network

    def ask(self, what: str, **fields: object) -> Any:
        """For requests that can be repeated, as they are while the client reconnects."""
        fields.setdefault("broker", self.broker.address)
        answers: list[Json] = []

        def is_answered() -> bool:
            answers[:] = [self.client.attempt(what, **fields)]
            return "result" in answers[0]
        eventually(is_answered, lambda: f"{what}: {answers}")
        return answers[0]["result"]

    def number(self, what: str, **fields: object) -> int:
        return int(self.ask(what, **fields))

    def connector(self, secret: str = PASSWORD) -> Json:
        return {"servers": NAME_SERVER, "access_key": USER, "secret_key": secret,
                "connect_timeout": "30s"}

    def refused_connector(self) -> Json:
        return self.connector(WRONG_PASSWORD)

    def tls_connector(self, ca: pathlib.Path) -> Json:
        return {**self.connector(), **trusting(ca)}

    def create(self, topic: str, queues: int = QUEUES, *others: RocketBroker) -> None:
        """Creates the topic, or changes its number of queues on each broker."""
        brokers = [self.broker, *others]
        for broker in brokers:
            self.ask("create", broker=broker.address, topic=topic, queues=queues)
        eventually(lambda: self.number("queues", topic=topic) == queues * len(brokers))

    def prepare(self, place: str) -> Json:
        self.create(place)
        return {"topic": place, "template": "${payload}"}

    def send(self, topic: str, *messages: Json, compression: str = "ZLIB") -> None:
        """@param messages  have `key` and `body`, and may have `tag` and `properties`"""
        self.client.ask("send", topic=topic, messages=messages, compression=compression)

    def messages(self, topic: str) -> list[Json]:
        """Each has `queue`, `body` and `properties`. They are in order within each queue."""
        return list(self.ask("read", topic=topic))

    def prepare_branches(self, place: str) -> Json:
        return {**self.prepare(f"{place}_a"), "topic": place + "_${branch}"}

    @contextlib.contextmanager
    def without_branch_b(self, place: str) -> Iterator[None]:
        yield
        self.create(f"{place}_b")

    def arrived(self, place: str) -> list[Arrival]:
        return [Arrival(**json.loads(x["body"])) for x in self.messages(place)]

    def down(self, place: str) -> Fault:
        return self.broker.down()

    @contextlib.contextmanager
    def full(self, place: str) -> Iterator[None]:
        """A broker first looks at its disk a minute after its start."""
        ballast = pathlib.Path(self.disk.at) / "ballast"
        with ballast.open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, self.disk.free() - DISK_MEGABYTES * MEGABYTE // 15)
        try:
            yield
        finally:
            ballast.unlink()

    @contextlib.contextmanager
    def denying(self, resource: str) -> Iterator[None]:
        self.ask("grant", user=USER, resource=resource, decision="Deny")
        try:
            yield
        finally:
            self.ask("grant", user=USER, resource=resource, decision="Allow")

    def wrong(self, place: str) -> Fault:
        return self.denying(f"Topic:{place}")

    @contextlib.contextmanager
    def configured(self, name: str, value: object, usual: object) -> Iterator[None]:
        self.ask("configure", settings={name: str(value)})
        try:
            yield
        finally:
            self.ask("configure", settings={name: str(usual)})

    def rejecting(self, place: str) -> Fault:
        return self.configured("maxMessageSize", 10, RocketBroker.MESSAGE_MAX)

    def rejected_text(self, place: str) -> str:
        return "x" * RocketBroker.MESSAGE_MAX

    def expire_all(self, topic: str, count: int) -> None:
        """Has retention delete the `count` messages of the topic's first queue, and all others."""
        self.create("filler", 1)
        # Only whole files of the log are deleted. Compression halves these bodies.
        size = RocketBroker.MESSAGE_MAX // 2
        self.send("filler", *({"key": "k", "body": secrets.token_hex(size // 2)}
                              for _ in range(3 * RocketBroker.LOG_FILE_SIZE // size)))
        with self.configured("fileReservedTime", 0, 72):
            eventually(lambda: bool(self.ask("expire"))
                       and self.number("first_offset", topic=topic) == count)


@contextlib.contextmanager
def running_rocketmq() -> Iterator[RocketMq]:
    with contextlib.ExitStack() as cleanup:
        target = RocketMq(pathlib.Path(cleanup.enter_context(scratch_folder())), cleanup)
        target.start()
        yield target

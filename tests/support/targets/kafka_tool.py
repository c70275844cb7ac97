"""Kafka's own Java clients, which write, read and administer for a test."""

import base64
import contextlib
import json
import pathlib
import subprocess
import threading
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from tests.support.java import SHORT_LIVED, JavaProject, tied
from tests.support.waiting import eventually

KAFKA = JavaProject("tests/support/kafka")


def jvm_options(folder: pathlib.Path, tuning: Sequence[str] = SHORT_LIVED) -> list[str]:
    return [*tuning, f"-Djava.io.tmpdir={folder}", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]


class Record(NamedTuple):
    value: bytes | None
    key: bytes | None = None
    headers: Sequence[tuple[str, bytes | None]] = ()
    partition: int | None = None
    time: int | None = None  # in milliseconds
    offset: int | None = None  # of a record that was read

    def header(self, name: str) -> bytes | None:
        return dict(self.headers).get(name)


class KafkaError(Exception):
    """A Java client has thrown this."""


def encoded(data: bytes) -> str:
    return base64.b64encode(data).decode()


def decoded(text: str | None) -> bytes | None:
    return None if text is None else base64.b64decode(text)


class KafkaTool:
    """Has all rights. Changes return when a broker shows them, because they spread later."""

    def __init__(self, servers: str, folder: pathlib.Path, replicas: int) -> None:
        self.replicas = replicas
        self.log = folder / "tool.out"
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                tied(KAFKA.command("KafkaTool", servers, heap="512m", options=jvm_options(folder))),
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, encoding="utf-8")
        self.lock = threading.Lock()
        self.known: dict[tuple[str, str], tuple[list[Record], dict[str, int]]] = {}
        self.counted: dict[str, tuple[int, dict[str, int]]] = {}

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()

    def ask(self, do: str, **fields: object) -> Any:
        assert self.process.stdout
        with self.lock:
            print(json.dumps({"do": do, **fields}, default=encoded), file=self.process.stdin,
                  flush=True)
            line = self.process.stdout.readline()
        assert line, f"the Kafka tool has ended:\n{self.log.read_text(errors='replace')[-4000:]}"
        reply = json.loads(line)
        if "error" in reply:
            raise KafkaError(f"{do}: {reply['error']}")
        return reply["result"]

    def create(self, topic: str, partitions: int = 4, settings: Mapping[str, str] | None = None,
               replicas: int | None = None) -> None:
        self.ask("create", topic=topic, partitions=partitions, settings=settings or {},
                 replicas=replicas or self.replicas)
        eventually(lambda: min(self.leaders(topic), default=-1) >= 0, f"{topic} has no leaders")

    def delete(self, topic: str) -> None:
        self.ask("delete", topic=topic)
        eventually(lambda: not self.leaders(topic), f"{topic} is still there")
        self.known = {key: x for key, x in self.known.items() if key[0] != topic}
        self.counted.pop(topic, None)

    def leaders(self, topic: str) -> list[int]:
        """The node of each partition, or -1. The list is empty if there is no such topic."""
        try:
            return list(self.ask("leaders", topic=topic))
        except KafkaError as error:
            if "UnknownTopic" not in str(error):
                raise
            return []

    def configure(self, topic: str, settings: Mapping[str, str | None]) -> None:
        """None restores the default of a setting."""
        def is_shown() -> bool:
            shown = self.ask("settings", topic=topic)
            return all(shown.get(name) == value for name, value in settings.items())
        self.ask("configure", topic=topic, settings=settings)
        eventually(is_shown, f"{topic} does not get {settings}")

    @contextlib.contextmanager
    def configured(self, topic: str, settings: Mapping[str, str]) -> Iterator[None]:
        self.configure(topic, settings)
        try:
            yield
        finally:
            self.configure(topic, dict.fromkeys(settings))

    @contextlib.contextmanager
    def forbidden(self, kind: str, name: str, pattern: str = "literal") -> Iterator[None]:
        """Denies everything to users who log in.

        @param kind     topic, group or transactional_id
        @param pattern  literal or prefixed
        """
        acl = {"kind": kind, "name": name, "pattern": pattern.upper()}
        self.ask("deny", **acl)
        try:
            eventually(lambda: bool(self.ask("is_denied", **acl)), f"{acl} has no effect")
            yield
        finally:
            self.ask("allow", **acl)
            eventually(lambda: not self.ask("is_denied", **acl), f"{acl} stays")

    def truncate(self, topic: str, partition: int, before: int) -> None:
        """Deletes the records before an offset, as retention does."""
        self.ask("truncate", topic=topic, partition=partition, offset=before)

    def groups(self) -> list[str]:
        return list(self.ask("groups"))

    def offsets(self, group: str) -> dict[tuple[str, int], tuple[int, str]]:
        """The committed offset and its metadata, by topic and partition."""
        return {(x[0], x[1]): (x[2], x[3]) for x in self.ask("offsets", group=group)}

    def commit(self, group: str, topic: str, partition: int, offset: int,
               metadata: str = "") -> None:
        """The group must have no members."""
        self.ask("commit", group=group, topic=topic, partition=partition, offset=offset,
                 metadata=metadata)

    @contextlib.contextmanager
    def unstable_offset(self, group: str, topic: str) -> Iterator[None]:
        """An open transaction has the group's offset for partition 0, and is then aborted."""
        self.ask("hold", group=group, topic=topic, partition=0)
        try:
            yield
        finally:
            self.ask("release")

    def produce(self, topic: str, *records: Record | bytes, times: int = 1,
                end: str = "none") -> list[int]:
        """Writes the records `times` times, and returns the offsets of the last time.

        @param end  with commit or abort, the records are a transaction that ends so
        """
        listed = [(x if isinstance(x, Record) else Record(x))._asdict() for x in records]
        return list(self.ask("produce", topic=topic, records=listed, times=times, end=end))

    def count(self, topic: str) -> int:
        """The number of `records`, for topics that are too large to keep."""
        count, positions = self.counted.get(topic, (0, {}))
        reply = self.ask("count", topic=topic, **{"from": positions})
        self.counted[topic] = count + reply["count"], reply["next"]
        return self.counted[topic][0]

    def records(self, topic: str, isolation: str = "read_committed") -> list[Record]:
        """All that a consumer has got so far, in order within each partition."""
        records, positions = self.known.setdefault((topic, isolation), ([], {}))
        records += self.read_on(topic, positions, isolation)
        return list(records)

    def read_on(self, topic: str, positions: dict[str, int],
                isolation: str = "read_committed") -> list[Record]:
        """Returns the records from these offsets by partition, and moves the offsets past them."""
        reply = self.ask("read", topic=topic, isolation=isolation, **{"from": positions})
        positions.update(reply["next"])
        return [Record(decoded(value), decoded(key), [(n, decoded(x)) for n, x in headers], *rest)
                for value, key, headers, *rest in reply["records"]]

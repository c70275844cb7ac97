#!/usr/bin/env python3
"""Makes a data directory with everything that a broker keeps, ended by kill -9,
and what its clients are owed: the file that `fixture_test.py` opens.

    PYTHONPATH=. TROUPE_PROGRAM=troupe TROUPE_TEST_FAULTS_LIBRARY=libserver_faults.so \\
        tests/formats/fixture.py tests/formats/data/NAME.tar.xz

Each release that writes another format than the one before it adds one. All is
done twice: once so that the state database has it, and once so that only the
log has. The clock of the broker shows the first of January 2025, so that it is
past wherever the test runs.
"""

import contextlib
import dataclasses
import json
import lzma
import os
import pathlib
import shutil
import signal
import struct
import sys
import tarfile
import tempfile
import time
from collections.abc import Iterator
from typing import Any

from tests.formats import failed_messages, waiting_rule
from tests.formats.device import (FOREVER, IDENTIFIER, USER_PROPERTY, Device, Message, Owed,
                                  Publication)
from tests.support.broker import Broker, troupe
from tests.support.flushing import wait_until_flushed
from tests.support.packets import PUBREC, PUBREL, Will, string
from tests.support.waiting import wait_until

BEGIN = 1_735_689_600  # 2025-01-01 00:00:00 UTC
SETTINGS = ("shards.count=4", "mqtt.exclusive_subscription=true")
MAKING = (*SETTINGS, "storage.reserve=0", "mqtt.session_expiry_interval=30d",
          "sys_topics.sys_msg_interval=disabled",
          "sys_topics.sys_heartbeat_interval=disabled")
# The test lets an hour pass: of these the one is over then, the other is not.
SOON, LATE = 1_800, 864_000


def expiry(seconds: int) -> bytes:
    return b"\x02" + struct.pack(">I", seconds)


class Story:
    """What happens below the topic `part`, and to clients named after it."""

    def __init__(self, broker: Broker, part: str) -> None:
        self.broker, self.part = broker, part
        self.owed: list[Owed] = []
        self.retained: list[Message] = []
        self.connected: list[Device] = []  # when the broker is killed

    def client(self, name: str, version: int = 5, seconds: int = FOREVER,
               will: Will | None = None, owed: bool = True) -> Device:
        made = Device(self.broker.port, version)
        made.enter(f"{self.part}-{name}", seconds, will)
        if owed:
            self.owed.append(made.owed)
        return made

    @contextlib.contextmanager
    def visit(self, name: str, version: int = 5,
              seconds: int = FOREVER) -> Iterator[Device]:
        """A client that is gone when the broker is killed."""
        with self.client(name, version, seconds) as made:
            yield made
            made.send(0xE0)
            made.receive()

    def topic(self, name: str) -> str:
        return f"{self.part}/{name}"

    def happen(self) -> None:
        self.subscribers()
        self.messages()
        self.groups()
        self.exclusive()
        self.wills()
        self.half_sent()
        for name in ("left", "stayed"):
            self.half_received(name)
        here = sorted(x.owed.client_id for x in self.connected)
        wait_until(lambda: here == sorted(
            x["clientid"] for x in self.broker.ask("clients", "list")),
            "the broker takes clients for connected that are gone")

    def subscribers(self) -> None:
        """Filters that are a topic, with wildcards, and that overlap."""
        with self.visit("plain") as self.plain:
            self.plain.subscribe(self.topic("plain"), 1,
                                 bytes([IDENTIFIER, 7]))
            self.plain.subscribe(self.topic("wild/+"), 2)
            self.plain.subscribe(self.topic("both/#"), 1)
        with self.visit("old", version=4) as self.old:
            self.old.subscribe(self.topic("both/+"), 1)
        with self.visit("short", seconds=SOON) as short:
            short.subscribe(self.topic("plain"), 1)
        self.owed.remove(short.owed)

    def messages(self) -> None:
        stored, retained = self.plain.owed.messages, self.retained
        named = bytes([IDENTIFIER, 7]).hex()
        with self.client("writer", seconds=0, owed=False) as writer:
            for i in range(3):
                writer.say(self.topic("plain"), f"p{i}")
                stored.append(Message(self.topic("plain"), f"p{i}", 1, False,
                                      named))
            writer.say(self.topic("plain"), "over", properties=expiry(SOON))
            writer.say(self.topic("plain"), "lasts", properties=expiry(LATE))
            stored.append(Message(self.topic("plain"), "lasts", 1, False,
                                  named))
            pair = bytes([USER_PROPERTY]) + string("unit") + string("°C")
            writer.say(self.topic("wild/1"), "w1", 2, properties=pair)
            stored.append(Message(self.topic("wild/1"), "w1", 2, False,
                                  pair.hex()))
            for i in range(2):
                writer.say(self.topic("both/1"), f"b{i}", 2)
                for x in (self.plain, self.old):
                    x.owed.messages.append(Message(self.topic("both/1"),
                                                   f"b{i}"))
            for qos in range(3):
                writer.say(self.topic(f"kept/{qos}"), f"k{qos}", qos, True,
                           pair)
                retained.append(Message(self.topic(f"kept/{qos}"), f"k{qos}",
                                        qos, True, pair.hex()))
            writer.say(self.topic("kept/over"), "x", 1, True, expiry(SOON))
            writer.say(self.topic("kept/gone"), "x", 1, True)
            writer.say(self.topic("kept/gone"), "", 1, True)
            for delay in (SOON, LATE):
                writer.say(f"$delayed/{delay}/{self.topic('wild/2')}",
                           f"after {delay} s", 2)
            stored.append(Message(self.topic("wild/2"), f"after {SOON} s", 2))

    def groups(self) -> None:
        """One that a session is a member of, and one that is declared."""
        group, bills = self.topic("group"), self.topic("bills")
        with self.client("writer", seconds=0, owed=False) as writer:
            with self.visit("member") as member:
                member.subscribe(f"$share/g/{group}", 1)
                writer.say(group, "done")
                member.take(1)
                member.ping()
            self.broker.ask("groups", "create", "billing", bills)
            for i in range(3):
                writer.say(group, f"g{i}")
                writer.say(bills, f"c{i}")
        member.owed.messages = [Message(group, f"g{i}") for i in range(3)]
        # The test subscribes it to the group.
        self.owed.append(Owed(f"{self.part}-clerk", 5,
                              [Message(bills, f"c{i}") for i in range(3)]))

    def exclusive(self) -> None:
        with self.visit("alone") as alone:
            alone.subscribe(f"$exclusive/{self.topic('door')}", 1)

    def wills(self) -> None:
        """Of clients that are gone without a word, or that are connected."""
        heard = self.plain.owed.messages
        for name, delay in (("mourned", SOON), ("away", LATE)):
            self.client(name, will=Will(self.topic("wild/will"), name, 1, delay)) \
                .socket.close()
        self.connected.append(self.client(
            "killed", will=Will(self.topic("wild/killed"), "killed", 1)))
        heard.append(Message(self.topic("wild/will"), "mourned"))
        heard.append(Message(self.topic("wild/killed"), "killed"))

    def half_sent(self) -> None:
        """QoS 2 to the broker, up to PUBREC."""
        for name in ("sent", "sends"):
            sender = self.client(name)
            text = Publication(11, self.topic("wild/once"), name)
            sender.say(text.topic, text.payload, 2, identifier=11,
                       complete=False)
            sender.owed.unfinished.append(text)
            self.plain.owed.messages.append(Message(text.topic, name, 2))
            if name == "sent":
                sender.socket.close()
            else:
                self.connected.append(sender)

    def half_received(self, name: str) -> None:
        """QoS 2 from the broker: one up to PUBREL, one up to PUBLISH."""
        reader, topic = self.client(name), self.topic(name)
        reader.subscribe(topic, 2)
        with self.client("writer", seconds=0, owed=False) as writer:
            for text in ("released", "sent"):
                writer.say(topic, text, 2)
        released, sent = (reader.next_message()[1] for _ in range(2))
        reader.answer(PUBREC, released)
        reader.expect(PUBREL)
        reader.owed.releases.append(released)
        reader.owed.messages.append(Message(topic, "sent", 2, sent_as=sent))
        if name == "left":
            reader.socket.close()
        else:
            self.connected.append(reader)


class Maker:
    """A data directory that brokers of another time work on."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder, self.data = folder, folder / "data"
        clock = folder / "clock"
        clock.write_bytes(struct.pack("qqq", BEGIN - int(time.time()), 0, 0))
        library = os.environ["TROUPE_TEST_FAULTS_LIBRARY"]
        assert os.path.exists(library), f"there is no {library}"
        self.env = {"LD_PRELOAD": library, "TROUPE_TEST_FAULTS": str(clock)}

    @contextlib.contextmanager
    def broker(self, *settings: str) -> Iterator[Broker]:
        """One that is killed in the end."""
        with Broker(*MAKING, *settings, data_dir=self.data, env=self.env,
                    http=True) as made:
            yield made
            made.end(signal.SIGKILL)

    def rows(self) -> dict[str, int]:
        """How many there are in the state database, by family; of a copy, as
        opening a database puts an end to its write-ahead log."""
        copy = self.folder / "copy"
        shutil.copytree(self.data, copy, ignore=shutil.ignore_patterns(
            "troupe.sock"))
        shown = troupe("data", "show", "--json", "--data-dir", copy)
        shutil.rmtree(copy)
        shards = json.loads(shown.stdout)["shards"]
        return {x: sum(shard[x] for shard in shards) for x in shards[0]}

    def subscribe_until_killed(self) -> list[str]:
        """Leaves commands that one shard has for another.
        @returns the filters of "restless" that were acknowledged."""
        held: list[str] = []
        for _ in range(20):
            with self.broker("storage.flush_interval=100ms") as broker:
                client = Device(broker.port).enter("restless")
                until = time.monotonic() + 0.7
                while time.monotonic() < until:
                    held.append(f"restless/{len(held)}/+")
                    client.subscribe(held[-1], 1)
            if self.rows()["outbox"] > 0:
                return held
        raise AssertionError("no command was between two shards")

    def make(self) -> dict[str, Any]:
        """@returns what the test has to know."""
        with self.broker("storage.flush_interval=100ms") as broker:
            early = Story(broker, "early")
            early.happen()
            waiting_rule.make(broker)
            ruled = waiting_rule.feed(broker, "early")
            failed_messages.make(broker, "early")
            broker.ask("ban", "add", "clientid", "thief", "--reason", "why")
            wait_until_flushed(broker)
        held = self.subscribe_until_killed()
        settled = self.rows()
        empty = [x for x, count in settled.items() if count == 0]
        assert not empty, f"there are no rows of {empty}"
        with self.broker("storage.flush_interval=10m") as broker:
            late = Story(broker, "late")
            late.happen()
            ruled += waiting_rule.feed(broker, "late")
            failed_messages.make(broker, "late")
        entries = self.rows()["last_entry"] - settled["last_entry"]
        assert entries > 100, f"the log has {entries} entries more"
        assert self.rows() == settled | {"last_entry": settled["last_entry"]
                                         + entries}, "the log has no tail"
        return {
            "settings": SETTINGS,
            "clients": [dataclasses.asdict(x) for x in early.owed + late.owed],
            "retained": [dataclasses.asdict(x)
                         for x in early.retained + late.retained],
            "ended": ["early-short", "late-short"],
            "delayed": 2,
            "banned": ["thief"],
            "restless": held,
            "ruled": ruled,
            "failed": ["early", "late"],
        }


def pack(folder: pathlib.Path, to: pathlib.Path) -> None:
    """What is the same whenever and by whomever it is made."""
    def plain(x: tarfile.TarInfo) -> tarfile.TarInfo | None:
        x.uid = x.gid = x.mtime = 0
        x.uname = x.gname = ""
        passing = ("troupe.lock", "troupe.sock", "LOG", "LOCK", "reserve")
        return None if pathlib.Path(x.name).name in passing else x
    with lzma.open(to, "wb", preset=9 | lzma.PRESET_EXTREME) as out:
        with tarfile.open(fileobj=out, mode="w") as archive:
            for name in ("owed.json", "data"):
                archive.add(folder / name, name, filter=plain)
            if keys := os.environ.get("TROUPE_STORAGE__ENCRYPTION_KEY_FILE"):
                archive.add(keys, "keys", filter=plain)


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="troupe-fixture-") as name:
        folder = pathlib.Path(name)
        owed = Maker(folder).make()
        (folder / "owed.json").write_text(json.dumps(owed, indent=1))
        pack(folder, pathlib.Path(sys.argv[1]))


if __name__ == "__main__":
    main()

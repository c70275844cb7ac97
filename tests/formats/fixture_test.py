#!/usr/bin/env python3
"""Data that released programs wrote, opened by the program of today: each
client is served what it is owed, once."""

import collections
import json
import pathlib
import signal
import tarfile
import tempfile
import time
import unittest
from typing import Any

from tests.formats import failed_messages, waiting_rule
from tests.formats.device import FOREVER, Device, Message, Owed, Publication
from tests.formats.fixture import BEGIN
from tests.support.broker import Broker, troupe
from tests.support.disk_faults import CLOCK_AHEAD_S, DiskFaults

DATA = pathlib.Path(__file__).parent / "data"
BANNED, QUOTA_EXCEEDED = 0x8A, 0x97


def owed_of(x: dict[str, Any]) -> Owed:
    return Owed(x["client_id"], x["version"],
                [Message(**one) for one in x["messages"]], x["releases"],
                [Publication(**one) for one in x["unfinished"]])


def by_topic(messages: list[Message]) -> dict[str, list[Message]]:
    """Order is that of a topic: topics may come in any."""
    found = collections.defaultdict(list)
    for x in messages:
        found[x.topic].append(x)
    return dict(found)


class Opened:
    """A data directory that was unpacked, and brokers on it."""

    def __init__(self, case: unittest.TestCase, archive: pathlib.Path) -> None:
        folder = tempfile.TemporaryDirectory(prefix="troupe-test-")
        case.addCleanup(folder.cleanup)
        self.case, self.folder = case, pathlib.Path(folder.name)
        with tarfile.open(archive) as packed:
            packed.extractall(self.folder)
        self.known = json.loads((self.folder / "owed.json").read_text())
        self.clients = [owed_of(x) for x in self.known["clients"]]
        self.data = self.folder / "data"
        keys = self.folder / "keys"  # Only an encrypted fixture has this file.
        self.env = {"TROUPE_STORAGE__ENCRYPTION_KEY_FILE": str(keys)} if keys.exists() else {}
        # With today's clock, the messages that expire after ten days would be withheld.
        self.clock = DiskFaults(self.folder / "faults")
        case.addCleanup(self.clock.close)
        self.clock.set(CLOCK_AHEAD_S, BEGIN + 2 * 86_400 - int(time.time()))

    def start(self) -> Broker:
        # An hour counts of all that has passed since the data was written.
        made = Broker(*self.known["settings"], "durability.max_clock_jump=1h",
                      data_dir=self.data, http=True, env={**self.env, **self.clock.env})
        self.case.addCleanup(made.close)
        return made

    def connect(self, broker: Broker, client_id: str, version: int = 5,
                expiry: int = FOREVER) -> Device:
        made = Device(broker.port, version)
        self.case.addCleanup(made.socket.close)
        return made.enter(client_id, expiry)

    def connect_all(self, broker: Broker) -> list[Device]:
        return [self.connect(broker, x.client_id, x.version)
                for x in self.clients]


class FixtureTest(unittest.TestCase):
    maxDiff = None

    def test_everybody_is_served_from_data_of_released_programs(self) -> None:
        archives = sorted(DATA.glob("*.tar.xz"))
        self.assertTrue(archives)
        for archive in archives:
            with self.subTest(archive.name):
                self.serve(Opened(self, archive))

    def serve(self, data: Opened) -> None:
        self.check(data)
        broker = data.start()
        self.compare_lists(data, broker)
        clients = data.connect_all(broker)
        for client, owed in zip(clients, data.clients):
            with self.subTest(owed.client_id):
                self.finish(client, owed)
        for client, owed in zip(clients, data.clients):
            with self.subTest(owed.client_id):
                self.take_all(client, owed)
        self.nothing_more(clients)
        self.exclusive(data, broker)
        if ruled := data.known.get("ruled"):
            self.assertCountEqual(ruled, waiting_rule.take(broker, len(ruled)))
        if parts := data.known.get("failed"):
            failed_messages.check(broker, parts)
        # Nobody is served a second time, whatever happens to the broker. For
        # QoS 1 that holds from the end of a connection on: these take over.
        data.connect_all(broker)
        broker.end(signal.SIGKILL)
        broker = data.start()
        self.nothing_more(data.connect_all(broker))
        self.assertEqual(0, broker.end())
        self.check(data)

    def check(self, data: Opened) -> None:
        answer = troupe("data", "check", "--data-dir", data.data, env=data.env)
        self.assertEqual(0, answer.returncode, answer.stdout + answer.stderr)

    def compare_lists(self, data: Opened, broker: Broker) -> None:
        """What is asked for, and who is there."""
        known = data.known
        reader = data.connect(broker, "reader", expiry=0)
        reader.subscribe("+/kept/#", 2)
        retained = [Message(**x) for x in known["retained"]]
        self.take_all(reader, Owed("reader", messages=retained))
        self.assertEqual(known["delayed"], broker.ask("status")["delayed"])
        for name in known["ended"]:
            self.assertFalse(data.connect(broker, name, expiry=0)
                             .session_present, name)
        for name in known["banned"]:
            with Device(broker.port) as banned:
                banned.connect(name, code=BANNED)
        held = {x["topic"] for x in broker.ask(
            "subscriptions", "--client", "restless", "--limit", "100000")}
        self.assertEqual(set(), set(known["restless"]) - held)

    def finish(self, client: Device, owed: Owed) -> None:
        """What the client had begun to publish is complete, and is not
        published again."""
        self.assertEqual(not owed.client_id.endswith("-clerk"),
                         client.session_present)
        for x in owed.unfinished:
            client.say(x.topic, x.payload, 2, identifier=x.identifier, dup=True)
        if owed.client_id.endswith("-clerk"):
            client.begin_to_subscribe(
                f"$share/billing/{owed.messages[0].topic}")

    def take_all(self, client: Device, owed: Owed) -> None:
        messages: list[Message] = []
        releases: list[int] = []
        try:
            while (len(messages) < len(owed.messages)
                   or len(releases) < len(owed.releases) or client.open):
                got = client.next_event()
                if isinstance(got, Message):
                    messages.append(got)
                elif got is not None:
                    releases.append(got)
        except TimeoutError:
            pass  # what is missing is seen below
        self.assertEqual(by_topic(owed.messages), by_topic(messages))
        self.assertEqual(owed.releases, releases)

    def nothing_more(self, clients: list[Device]) -> None:
        time.sleep(1)
        for x in clients:
            with self.subTest(x.owed.client_id):
                x.ping()

    def exclusive(self, data: Opened, broker: Broker) -> None:
        """Who held an exclusive filter holds it."""
        other = data.connect(broker, "other", expiry=0)
        for part in ("early", "late"):
            other.subscribe(f"$exclusive/{part}/door", 1, code=QUOTA_EXCEEDED)


if __name__ == "__main__":
    unittest.main()

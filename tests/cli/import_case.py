"""What the tests of `troupe import` share."""

import contextlib
import json
import pathlib
import struct
import tempfile
import tomllib
import unittest
from collections.abc import Iterator
from typing import Any

from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.packets import (CONNACK, PUBACK, SUBACK, connect_packet, publish_packet,
                                   subscribe_packet)

EXIT_FAILURE, EXIT_CONFIGURATION = 1, 3


def emqx4_export(**tables: Any) -> str:
    return json.dumps({"version": "4.4", "rules": [], "blacklist": [], "apps": [],
                       "auth_mnesia": [], "acl_mnesia": [], **tables})


class Probe(Client):
    """A client that finds out what it may do."""

    def logs_in(self, client_id: str, user: str | None, password: str | None) -> bool:
        self.send_data(connect_packet(5, client_id, user=user, password=password))
        return bool(self.expect(CONNACK)[1] == 0)

    def answer(self, kind: int) -> bytes:
        while (packet := self.receive()) and packet[0] != kind:
            pass
        assert packet, "the broker closed the connection"
        return bytes(packet[2])

    def may_publish(self, topic: str, retain: bool = False) -> bool:
        """With QoS 1."""
        self.send_data(publish_packet(5, topic, b"", 1, retain=retain))
        return bool(struct.unpack("B", (self.answer(PUBACK) + b"\0")[2:3])[0] < 0x80)

    def may_subscribe(self, topic_filter: str, qos: int = 0) -> bool:
        self.send_data(subscribe_packet(5, topic_filter, qos))
        return self.answer(SUBACK)[-1] < 0x80


class InFolder(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory(prefix="troupe-test-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.made = self.folder / "made"

    def write(self, name: str, text: str | bytes) -> pathlib.Path:
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text.encode() if isinstance(text, str) else text)
        return path

    def bring(self, broker: str, *files: pathlib.Path, code: int = 0,
              more: tuple[str, ...] = ()) -> str:
        answer = troupe("import", broker, *files, "--output", self.made, *more)
        said = str(answer.stdout + answer.stderr)
        self.assertEqual(code, answer.returncode, said)
        return said

    def settings(self) -> dict[str, Any]:
        """What was written, which the program takes."""
        file = self.made / "troupe.toml"
        checked = troupe("config", "check", "--config", file)
        self.assertEqual(0, checked.returncode, checked.stderr)
        rules = self.made / "imported-rules.toml"
        settings = tomllib.loads(file.read_text())
        if "imported_rules_file" in settings:
            settings |= tomllib.loads(rules.read_text())
        return settings

    def rules(self) -> dict[str, Any]:
        return tomllib.loads((self.made / "acl.toml").read_text())

    def imported_users(self, kind: str = "user") -> list[str]:
        """EMQX's users, as lines of a users file."""
        return [x.partition(" ")[2] for x in (self.made / "imported-users").read_text().splitlines()
                if x.startswith(kind + " ")]

    def open_listeners(self) -> dict[str, str]:
        """The address of each listener that the result opens, by names like `tcp:default`."""
        listeners = tomllib.loads((self.made / "troupe.toml").read_text()).get("listeners", {})
        listeners.setdefault("tcp", {}).setdefault("default", {})
        return {f"{kind}:{name}": listener.get("bind", "127.0.0.1:1883")
                for kind, named in listeners.items() for name, listener in named.items()
                if listener.get("enable", True)}

    @contextlib.contextmanager
    def serving(self, *settings: str, http: bool = False) -> Iterator[Broker]:
        """A broker with the result, whose listeners have free ports on loopback."""
        binds = [f"listeners.{x.replace(':', '.')}.bind=127.0.0.1:0" for x in self.open_listeners()]
        with Broker(*binds, *settings, http=http,
                    words=("--config", self.made / "troupe.toml")) as broker:
            yield broker

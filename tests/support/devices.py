"""Registers devices through the HTTP API, and connects them as MQTT clients."""

import itertools
import json
from typing import Any

from tests.support.api import Api
from tests.support.client import Client
from tests.support.packets import (PUBACK, PUBLISH, acknowledgement, publish_packet,
                                   read_publish)
from tests.support.waiting import wait_until

Document = dict[str, Any]


def thing_topic(name: str, suffix: str) -> str:
    return f"$aws/things/{name}/{suffix}"


class Registry:
    """Creates the kinds, groups and devices of one test.

    @param api  of an administrator
    """

    def __init__(self, api: Api) -> None:
        self.api = api
        self.kinds: set[str] = set()
        self.groups: dict[str, int] = {}  # the ID of each path
        self.secrets: dict[str, str] = {}

    def kind(self, name: str, **fields: Any) -> Document:
        kind: Document = self.api.post("/device_kinds", {"name": name, **fields}, 201)
        self.kinds.add(name)
        return kind

    def group(self, path: str, **fields: Any) -> int:
        """Creates the group and its missing ancestors, and returns its ID."""
        if path not in self.groups:
            status, group, _ = self.api.ask("POST", "/device_groups", {"path": path, **fields})
            if status == 409:  # It was created as an ancestor, or by another caller.
                group, = (x for x in self.api.get("/device_groups?limit=10000")["data"]
                          if x["path"] == path)
            assert status in (201, 409), f"the group {path}: {status} {group}"
            self.groups[path] = group["id"]
        return self.groups[path]

    def device(self, name: str, kind: str = "atm", group: str = "east/outlet-1",
               **fields: Any) -> str:
        """Creates the device, and its kind and group if they are missing.

        @returns its secret, which is empty if it has another credential
        """
        if kind not in self.kinds and self.api.ask("GET", f"/device_kinds/{kind}")[0] == 404:
            self.kind(kind)
        self.kinds.add(kind)
        body = {"name": name, "kind": kind, "group": self.group(group), **fields}
        self.secrets[name] = self.api.post("/devices", body, 201).get("secret", "")
        return self.secrets[name]

    def connect(self, port: int, name: str, version: int = 5, **options: Any) -> "Device":
        """Connects a device that `device` has created. The options are those of `Device.log_in`."""
        return Device(port, name, version).log_in(self.secrets[name], **options)

    def show(self, name: str) -> Document:
        device: Document = self.api.get(f"/devices/{name}")
        return device

    def wait_for_status(self, name: str, status: str) -> Document:
        """Returns the device once its presence has this status."""
        def with_status() -> Document | None:
            device = self.show(name)
            return device if device["status"] == status else None
        found: Document = wait_until(with_status, lambda: self.show(name), interval=0.05)
        return found


class Device(Client):
    """A blocking client that speaks the shadow and jobs topics.

    Topics are written without the prefix `$aws/things/NAME/`, as in `shadow/update`.
    """

    def __init__(self, port: int, name: str, version: int = 5) -> None:
        super().__init__(port, version)
        self.thing = name
        #: The messages that have arrived and were not taken yet, with their full topics.
        self.inbox: list[tuple[str, bytes]] = []
        self.tokens = itertools.count(1)

    def log_in(self, secret: str, subscribe: bool = True, **options: Any) -> "Device":
        """Sends CONNECT with the options of `Client.connect`, and subscribes to all own topics."""
        try:
            self.connect(self.thing, **{"user": self.thing, "password": secret, **options})
            # A resumed session has the subscription, and its messages would precede SUBACK.
            if subscribe and not options.get("code") and not self.session_present:
                self.subscribe(thing_topic(self.thing, "#"), 1)
        except BaseException:
            self.socket.close()
            raise
        return self

    def read_next(self) -> int | None:
        """Handles one packet. @returns the Reason Code if it is a PUBACK"""
        got = self.receive()
        assert got and got[0] in (PUBLISH, PUBACK), f"{self.thing} has received {got}"
        kind, first, body = got
        if kind == PUBACK:
            return int(body[2]) if len(body) > 2 else 0
        message = read_publish(self.version, first, body)
        if message.qos:
            self.send_data(acknowledgement(PUBACK, message.identifier))
        self.inbox.append((message.topic, message.payload))
        return None

    def send_request(self, suffix: str, document: Document | bytes = b"",
                     thing: str | None = None) -> int:
        """Publishes with QoS 1, and returns the Reason Code of the PUBACK.

        @param thing  the device that a gateway speaks for
        """
        payload = document if isinstance(document, bytes) else json.dumps(document).encode()
        self.send_data(publish_packet(self.version, thing_topic(thing or self.thing, suffix),
                                      payload, 1))
        while (code := self.read_next()) is None:
            pass
        return code

    def next_of(self, *suffixes: str, thing: str | None = None,
                token: str | None = None) -> tuple[str, Document]:
        """Takes the oldest message on one of these topics, and returns its suffix and document."""
        topics = {thing_topic(thing or self.thing, x): x for x in suffixes}
        for position in itertools.count():
            while position == len(self.inbox):
                self.read_next()
            topic, payload = self.inbox[position]
            if topic in topics and token in (None, json.loads(payload).get("clientToken")):
                break
        del self.inbox[position]
        return topics[topic], json.loads(payload)

    def next_on(self, suffix: str, thing: str | None = None) -> Document:
        """Waits for a notification, such as that on `shadow/update/delta`."""
        return self.next_of(suffix, thing=thing)[1]

    def request(self, suffix: str, document: Document | bytes | None = None,
                thing: str | None = None) -> tuple[str, Document]:
        """Returns `accepted` or `rejected`, and the answer.

        A document gets a `clientToken` unless it has one. Bytes are sent as they are.
        """
        token = None
        if not isinstance(document, bytes):
            document = dict(document or {})
            if "clientToken" not in document:
                token = document["clientToken"] = f"request-{next(self.tokens)}"
        code = self.send_request(suffix, document, thing)
        assert code < 0x80, f"PUBACK {code:#x} for {suffix}"
        topic, answer = self.next_of(f"{suffix}/accepted", f"{suffix}/rejected", thing=thing,
                                     token=token)
        return topic.rpartition("/")[2], answer

    def accepted(self, suffix: str, document: Document | bytes | None = None,
                 thing: str | None = None) -> Document:
        outcome, answer = self.request(suffix, document, thing)
        assert outcome == "accepted", f"{suffix}: {answer}"
        return answer

    def rejected(self, suffix: str, document: Document | bytes | None = None,
                 thing: str | None = None) -> Document:
        outcome, answer = self.request(suffix, document, thing)
        assert outcome == "rejected", f"{suffix}: {answer}"
        return answer

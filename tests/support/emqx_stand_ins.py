"""Stand in front of the second Troupe of `broker_pair`, and behave as EMQX 4 does where the two
brokers differ."""

import collections
import itertools
import json
import posixpath
import select
import socket
from typing import Any

from tests.support.broker_pair import OtherBroker
from tests.support.packets import (DISCONNECT, PUBACK, PUBLISH, acknowledgement, packet,
                                   publish_packet, read_packet, read_publish, string)
from tests.support.targets.threaded_server import Answer, Request


class EmqxApi:
    """Give `answer` to `web_server`."""

    def __init__(self, other: OtherBroker) -> None:
        self.other = other
        self.version = "4.4.19"
        self.mountpoints: dict[str, str] = {}  # by client ID; the test adds them to its topics
        self.logins: dict[str, str] = {}  # the `connected_at` of client IDs
        self.targets: list[str] = []

    def answer(self, request: Request) -> Answer:
        target = request.target.removeprefix("/api/v4")
        self.targets.append(target)
        with self.other.api() as api:
            status, body, _ = api.ask(request.method, target)
        for row in body["data"] if isinstance(body.get("data"), list) else []:
            self.change(target, row)
        return status, json.dumps(body)

    def change(self, target: str, row: dict[str, Any]) -> None:
        if target == "/nodes":
            row["version"] = self.version
        elif target == "/stats":
            with self.other.api() as api:
                row["stats"]["subscriptions.shared.count"] = sum(
                    x["topic"].startswith("$share/") for x in api.data("/subscriptions"))
        elif target.startswith("/clients") and "clientid" in row:
            own = row["username"] != "troupe" and self.mountpoints.get(row["clientid"])
            row["mountpoint"] = own or "undefined"
            row["connected_at"] = self.logins.get(row["clientid"], "2027-01-01 00:00:00")
        elif target.startswith("/subscriptions") and row["topic"].startswith("$share/"):
            # EMQX joins the three parts like the path of a file.
            row["topic"] = posixpath.normpath(posixpath.join(*row["topic"].split("/", 2)))


class PriorityQueue:
    """A proxy that keeps the queue of one client itself, with a window of 32 messages. As with
    `mqueue_priorities`, what the client publishes to itself passes all of `messages`. Give
    `converse` to `ThreadedServer`."""

    def __init__(self, port: int, client_id: str, messages: list[tuple[str, bytes]]) -> None:
        self.port, self.client_id = port, client_id
        self.queue = collections.deque(messages)
        self.in_flight: set[int] = set()
        self.identifiers = itertools.count(1)

    def converse(self, near: socket.socket) -> None:
        with socket.create_connection(("127.0.0.1", self.port)) as far:
            far.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            hello = near.recv(1 << 16)
            if string(self.client_id) in hello:
                return self.serve(near, far, bytearray(hello))
            far.sendall(hello)
            while data := (ready := select.select([near, far], [], [])[0][0]).recv(1 << 16):
                (far if ready is near else near).sendall(data)

    def serve(self, near: socket.socket, far: socket.socket, unread: bytearray) -> None:
        while True:
            while not (whole := read_packet(unread)):
                if not (data := near.recv(1 << 16)):
                    return
                unread += data
            first, body, end = whole
            del unread[:end]
            if first >> 4 == PUBACK:
                self.in_flight.remove(body[0] << 8 | body[1])
            elif first >> 4 == PUBLISH:
                message = read_publish(5, first, body)
                self.queue.appendleft((message.topic, message.payload))
                near.sendall(acknowledgement(PUBACK, message.identifier))
            else:
                far.sendall(packet(first, body))
                near.sendall(far.recv(1 << 16))
                if first >> 4 == DISCONNECT:
                    return
            while self.queue and len(self.in_flight) < 32:
                self.in_flight.add(identifier := next(self.identifiers))
                near.sendall(publish_packet(5, *self.queue.popleft(), 1, identifier))

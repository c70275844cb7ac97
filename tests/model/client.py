"""A client that writes all that it sends and receives into a history."""

import asyncio
import dataclasses
import struct
import time
from typing import Any

from tests.model.history import (NEVER, Connect, Delivery, History, Publish, Request, Session,
                                 Subscribe, Unsubscribe, Violation)
from tests.model.programs import Role
from tests.support.packets import (PUBACK, PUBREC, SUBACK, UNSUBACK, UNSUBSCRIBE, Message, packet,
                                   property_list, publish_packet, read_packet, string,
                                   subscribe_packet)
from tests.support.session_client import Client, Connection, Observer

HOUR = 3_600
#: A Message Expiry Interval of ten seconds, which only a wrong clock lets pass for a question.
SOON_EXPIRED = struct.pack(">BI", 0x02, 10)


@dataclasses.dataclass
class Recording:
    """What the clients of one program share."""
    prefix: str  # of topics and client IDs
    history: History = dataclasses.field(default_factory=History)
    violations: list[Violation] = dataclasses.field(default_factory=list)
    lost: list[Connect] = dataclasses.field(default_factory=list)  # ended by the broker
    changed: asyncio.Event = dataclasses.field(default_factory=asyncio.Event)


class OldConnection(asyncio.Protocol):
    """Notes the acknowledgements that still come on a connection that is being taken over."""

    def __init__(self, link: Connection) -> None:
        self.link = link
        self.unanswered: dict[int, Publish] = {
            identifier: x.context for identifier, x in link.client.unacknowledged.items()}
        link.transport.set_protocol(self)

    def data_received(self, data: bytes) -> None:
        self.link.input += data
        while whole := read_packet(self.link.input):
            first_byte, body, end = whole
            self.link.input = self.link.input[end:]
            if first_byte >> 4 in (PUBACK, PUBREC) and body[2:3] < b"\x80":
                self.unanswered.pop(body[0] << 8 | body[1]).answered = time.monotonic()

    def connection_lost(self, error: Exception | None) -> None:
        self.link.connection_lost(error)


class RecordingClient(Observer):
    def __init__(self, role: Role, recording: Recording) -> None:
        self.role = role
        self.recording = recording
        self.history = recording.history
        self.mqtt = Client(recording.prefix + role.name, self, HOUR * role.is_durable,
                           role.receive_maximum, role.ack_delay, role.version)
        self.connections: list[Connect] = []
        self.old: OldConnection | None = None
        self.transports: list[asyncio.Transport] = []
        self.session = Session(role.name, role.is_member)
        self.filters: set[str] = set()
        self.received: set[Publish] = set()
        self.unanswered: set[Request] = set()

    def origin(self, connection: Connect) -> dict[str, Any]:
        return {"client": self.role.name, "connection": connection.connection,
                "node": connection.node, "sent": time.monotonic()}

    def note(self, request: Request) -> None:
        self.history.requests.append(request)
        if not isinstance(request, Publish) or request.qos:
            self.unanswered.add(request)

    async def connect(self, node: str, port: int, clean_start: bool, patience: float) -> None:
        if self.mqtt.link is not None:
            self.old = OldConnection(self.mqtt.link)
            self.note_departure()
            self.mqtt.slip()
        clean_start |= not self.role.is_durable
        resumes = bool(self.connections) and not clean_start
        if not resumes:
            self.session, self.filters = Session(self.role.name, self.role.is_member), set()
            self.history.sessions.append(self.session)
        self.session.was_resumed = resumes
        self.connections.append(Connect(client=self.role.name, node=node, sent=time.monotonic(),
                                        connection=len(self.connections) + 1))
        self.note(self.connections[-1])
        if await self.mqtt.connect("127.0.0.1", port, clean_start, None, patience) != resumes:
            self.on_violation("session", f"Session Present is not {resumes:d}")

    def note_departure(self) -> None:
        self.connections[-1].closed = time.monotonic()
        if self.role.is_member:
            self.history.group_changed = min(self.history.group_changed, time.monotonic())

    def leave(self, is_polite: bool) -> None:
        self.note_departure()
        if is_polite:
            self.mqtt.hurry_away()
        else:
            self.mqtt.abort()

    def change(self, topic_filter: str, subscribes: bool) -> None:
        mqtt, identifier = self.mqtt, self.mqtt.free_identifier()
        text = "$share/crew/" * self.role.is_member + self.recording.prefix + topic_filter
        request: Subscribe | Unsubscribe
        if subscribes:
            request = Subscribe(topic_filter, **self.origin(self.connections[-1]))
            self.filters.add(topic_filter)
            mqtt.write(subscribe_packet(mqtt.version, text, self.role.qos, identifier))
        else:
            request = Unsubscribe(topic_filter, **self.origin(self.connections[-1]))
            self.filters.discard(topic_filter)
            mqtt.write(packet(UNSUBSCRIBE << 4 | 2, struct.pack(">H", identifier)
                              + property_list(mqtt.version) + string(text)))
        self.note(request)
        self.session.changes.append(request)

        def answered(codes: asyncio.Future[list[int]]) -> None:
            if not codes.exception():
                self.on_accepted(request, max(codes.result(), default=0))

        mqtt.expect(SUBACK if subscribes else UNSUBACK, identifier).add_done_callback(answered)

    def publish(self, topic: str, qos: int, size: int = 0, retain: bool = False) -> Publish:
        message = Publish(len(self.history.requests), topic, qos, retain,
                          **self.origin(self.connections[-1]))
        self.note(message)
        self.mqtt.publish(self.recording.prefix + topic, (b"%d" % message.number).ljust(size), qos,
                          message, message.retain, SOON_EXPIRED * topic.startswith("ask/"))
        return message

    def publish_on_old_connection(self, topic: str, qos: int) -> None:
        message = Publish(len(self.history.requests), topic, qos,
                          **self.origin(self.connections[-2]))
        self.history.requests.append(message)
        assert self.old is not None
        identifier = self.mqtt.free_identifier()
        self.old.unanswered[identifier] = message
        self.old.link.transport.write(publish_packet(
            self.mqtt.version, self.recording.prefix + topic, b"%d" % message.number, qos,
            identifier))

    def withhold(self, withholds: bool) -> None:
        self.mqtt.ack_delay = HOUR if withholds else self.role.ack_delay
        if not withholds:
            self.mqtt.acknowledge_skipped()

    def close(self) -> None:
        if self.mqtt.connected:
            self.leave(is_polite=True)
        for x in self.transports:
            x.close()

    # ---- from the connection ------------------------------------------------

    def on_connected(self, session_present: bool) -> None:
        assert self.mqtt.link is not None
        self.transports.append(self.mqtt.link.transport)
        self.on_accepted(self.connections[-1], 0)

    def on_accepted(self, context: Request, reason: int) -> None:
        context.answered, context.is_refused = time.monotonic(), reason >= 0x80
        self.unanswered.discard(context)
        self.recording.changed.set()

    def on_message(self, message: Message) -> None:
        sent = self.history.requests[int(message.payload)]
        if not isinstance(sent, Publish) or self.recording.prefix + sent.topic != message.topic:
            self.on_violation("payload", f"nobody has sent this message to {message.topic}")
            return
        self.session.deliveries.append(
            Delivery(sent, time.monotonic(), self.connections[-1], message.qos, message.retain,
                     message.dup))
        self.received.add(sent)
        if sent.topic.startswith("ask/"):
            self.publish(sent.topic.replace("ask/", "answer/"), 1)
        self.recording.changed.set()

    def on_closed(self) -> None:
        if self.connections[-1].closed == NEVER:
            self.note_departure()
            self.recording.lost.append(self.connections[-1])
        self.unanswered.clear()
        self.recording.changed.set()

    def on_violation(self, invariant: str, text: str) -> None:
        self.recording.violations.append(
            Violation(invariant, f"{self.role.name}: {text}", self.session))

"""An MQTT 5 or 3.1.1 client on asyncio that keeps its session as the standard asks.

What it has sent and what it has received but not finished survives its
connections, and is taken up again when the server says Session Present. It is
strict: whatever a server must not send is reported to its observer.
"""

import asyncio
import dataclasses
import select
import ssl
import struct
import time
from typing import Any

from tests.support.packets import (CONNACK, DISCONNECT, PINGREQ, PINGRESP, PUBACK, PUBCOMP, PUBLISH,
                                   PUBREC, PUBREL, RECEIVE_MAXIMUM, SESSION_EXPIRY, SUBACK,
                                   SUBSCRIBE, UNSUBACK, UNSUBSCRIBE, Message, Will, acknowledgement,
                                   connect_packet, numbers_of, packet, property_list,
                                   publish_packet, read_packet, read_publish, read_variable, string)

SERVER_UNAVAILABLE, SERVER_BUSY, SERVER_SHUTTING_DOWN = 0x88, 0x89, 0x8B
USE_ANOTHER_SERVER = 0x9C
SESSION_TAKEN_OVER = 0x8E
PACKET_IDENTIFIER_NOT_FOUND = 0x92
NO_MORE = 65_535
GIVES_WAY = 5.0  # seconds that a connection is watched which was taken over
#: Requests by the type of their answer. The server answers DISCONNECT by closing the connection.
REQUESTS = {CONNACK: "CONNECT", PUBACK: "PUBLISH", PUBREC: "PUBLISH", PUBREL: "PUBREC",
            PUBCOMP: "PUBREL", SUBACK: "SUBSCRIBE", UNSUBACK: "UNSUBSCRIBE", PINGRESP: "PINGREQ",
            DISCONNECT: "DISCONNECT"}


class Refused(Exception):
    """A CONNACK with a failure."""

    def __init__(self, reason: int) -> None:
        super().__init__(f"CONNACK {reason:#04x}")
        self.reason = reason


class Observer:
    """What a client tells; one for each client. All calls come in order."""

    def on_message(self, message: Message) -> None:
        """A message for the application: once for QoS 2."""

    def on_accepted(self, context: Any, reason: int) -> None:
        """PUBACK or PUBREC has come."""

    def on_connected(self, session_present: bool) -> None:
        """CONNACK has come; without a session what was under way is lost."""

    def on_resent(self, context: Any) -> None:
        """A PUBLISH goes out again."""

    def on_closed(self) -> None:
        """The connection is gone."""

    def on_answered(self, connection: int, within: float) -> None:
        """A connection that was taken over has got something in the last `within`
        seconds; they count from 1, those without a CONNACK left out."""

    def on_waited(self, request: str, seconds: float) -> None:
        """A request was answered, or its connection ended, so long after it was sent."""

    def on_violation(self, invariant: str, text: str) -> None:
        """The server did what it must not."""


@dataclasses.dataclass(slots=True)
class Outgoing:
    """A PUBLISH that has not run its course."""
    qos: int
    context: Any
    repetition: bytes  # the packet with DUP set


class Connection(asyncio.Protocol):
    """One TCP connection; the client that it belongs to has the state."""

    def __init__(self, client: "Client") -> None:
        self.client = client
        self.transport: asyncio.Transport
        self.input = b""
        self.number = 0  # of its CONNACK
        self.closed = False
        # Input came after this time. When it is read depends on how busy the test is.
        self.quiet_at = time.monotonic()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        if self.client.link is self:
            self.input = self.client.read(self.input + data)
        elif self.number:
            self.client.observer.on_answered(self.number, time.monotonic() - self.quiet_at)

    def connection_lost(self, _: Exception | None) -> None:
        self.closed = True
        if self.client.link is self:
            self.client.closed_by_server = True
            self.client.lost()

    def give_way(self, until: float) -> None:
        """Another connection has the session now. The server is to end this
        one; until then, or for so long, it is asked whether it lives."""
        loop = asyncio.get_running_loop()
        if self.closed or self.transport.is_closing():
            return
        if loop.time() >= until:
            self.transport.abort()
            return
        now, socket = time.monotonic(), select.poll()
        socket.register(self.transport.get_extra_info("socket"), select.POLLIN)
        if not socket.poll(0):
            self.quiet_at = now
        self.transport.resume_reading()
        self.transport.write(packet(PINGREQ << 4, b""))
        loop.call_later(0.1, self.give_way, until)


class Client:
    """A Client Identifier with its session; connected or not.

    @param expiry           Session Expiry Interval in seconds.
    @param receive_maximum  how many PUBLISH the server may have open.
    @param ack_delay        seconds that acknowledgements wait, in order.
    @param version          5, or 4 for MQTT 3.1.1, where Clean Start makes a transient session.
    """

    def __init__(self, client_id: str, observer: Observer, expiry: int = 0,
                 receive_maximum: int = NO_MORE,
                 ack_delay: float = 0.0, version: int = 5) -> None:
        self.version = version
        self.client_id = client_id
        self.observer = observer
        self.expiry = expiry
        self.receive_maximum = receive_maximum
        self.ack_delay = ack_delay
        self.credentials: tuple[str | None, str | None] = None, None  # user name and password
        self.tls: ssl.SSLContext | None = None
        self.link: Connection | None = None
        self.connected = False
        self.connections = 0
        self.acknowledged = 0  # of them
        self.reason_of_end: int | None = None  # of the server's DISCONNECT
        self.closed_by_server = False  # the last connection
        # When each open request was sent, by the type and identifier of its answer.
        self.asked: dict[tuple[int, int], float] = {}
        # By packet type and identifier.
        self.answers: dict[tuple[int, int], asyncio.Future[Any]] = {}
        self.output: list[bytes] = []
        self.delayed: list[tuple[int, int]] = []
        self.skips_next = False  # The next PUBACK waits for `acknowledge_skipped`.
        self.skipped: list[int] = []
        self.send_quota = NO_MORE
        self.next_identifier = 0
        self.ended: asyncio.Future[None]  # of the last connection
        # Connections that the next CONNECT takes over.
        self.left_open: list[Connection] = []
        # A Clean Start was not answered: this side has forgotten the session,
        # the server may have kept it. The next CONNECT has to be one, too.
        self.unsure = False
        self.forget()

    def forget(self) -> None:
        """Ends the session on this side."""
        # PUBLISH by identifier, in the order sent.
        self.unacknowledged: dict[int, Outgoing] = {}
        # PUBREL sent, no PUBCOMP yet; likewise.
        self.unreleased: dict[int, Outgoing] = {}
        # QoS 2, no PUBREL yet: payload by identifier.
        self.received: dict[int, bytes] = {}
        # Identifiers with a PUBREC in this session.
        self.recorded: set[int] = set()
        # Of this connection: PUBLISH that are not answered.
        self.open: dict[int, bytes] = {}

    @property
    def under_way(self) -> int:
        return len(self.unacknowledged) + len(self.unreleased)

    # ---- connecting ---------------------------------------------------------

    async def connect(self, host: str, port: int, clean_start: bool = False,
                      will: Will | None = None, timeout: float = 30) -> bool:
        """@returns Session Present. Raises OSError, Refused, TimeoutError."""
        assert self.link is None
        if clean_start:
            self.forget()
            self.unsure = True
        loop = asyncio.get_running_loop()
        link = Connection(self)
        await asyncio.wait_for(
            loop.create_connection(lambda: link, host, port, ssl=self.tls), timeout)
        if link.transport.is_closing():
            raise ConnectionResetError
        self.link = link
        self.connections += 1
        self.open = {}
        self.output = []
        self.delayed = []
        self.skipped = []
        self.reason_of_end = None
        self.closed_by_server = False
        self.ended = loop.create_future()
        before = self.acknowledged
        answer = self.expect(CONNACK, 0)
        properties = struct.pack(">BIBH", SESSION_EXPIRY, self.expiry,
                                 RECEIVE_MAXIMUM, self.receive_maximum)
        self.write(connect_packet(self.version, self.client_id, clean_start, 0, properties, will,
                                  *self.credentials))
        try:
            return bool(await asyncio.wait_for(answer, timeout))
        except asyncio.TimeoutError:
            self.violated("live", f"no CONNACK within {timeout} s")
            self.abort()
            raise
        except Refused:
            self.abort()
            raise
        finally:
            while self.left_open:
                old = self.left_open.pop()
                if self.acknowledged == before:
                    old.transport.abort()
                else:
                    old.give_way(loop.time() + GIVES_WAY)

    def on_connack(self, body: bytes) -> None:
        present, reason = body[0] & 1, body[1]
        if self.version == 4 and reason == 3:
            reason = SERVER_UNAVAILABLE
        self.end_wait(CONNACK, 0)
        answer = self.answers.pop((CONNACK, 0), None)
        if answer is None:
            self.violated("protocol", "a second CONNACK")
            return
        if answer.cancelled():  # The task that waited for it has been ended.
            return
        if reason != 0:
            answer.set_exception(Refused(reason))
            return
        if self.version == 5:
            self.send_quota = numbers_of(body, 2).get(RECEIVE_MAXIMUM, NO_MORE)
        self.connected = True
        self.unsure = False
        self.acknowledged += 1
        if self.link is not None:
            self.link.number = self.acknowledged
        self.observer.on_connected(bool(present))
        if present:
            self.resume()
        else:
            self.forget()
        answer.set_result(bool(present))

    def resume(self) -> None:
        """[MQTT-4.4.0-1]: with the original identifiers, in order."""
        for identifier in self.unreleased:
            self.output.append(acknowledgement(PUBREL, identifier))
            self.begin_wait(PUBCOMP, identifier)
        for identifier, x in self.unacknowledged.items():
            self.begin_wait(PUBACK if x.qos == 1 else PUBREC, identifier)
            self.observer.on_resent(x.context)
            self.output.append(x.repetition)

    async def disconnect(self, reason: int = 0, timeout: float = 10) -> None:
        """Says goodbye and waits until the server has closed."""
        if self.link is None:
            return
        self.flush_delayed()
        ended = self.ended
        self.begin_wait(DISCONNECT, 0)
        self.write(packet(DISCONNECT << 4, bytes([reason]) if reason else b""))
        try:
            await asyncio.wait_for(asyncio.shield(ended), timeout)
        except asyncio.TimeoutError:
            self.violated("live", f"not closed {timeout} s after DISCONNECT")
            self.abort()

    def hurry_away(self) -> None:
        """Says goodbye, closes, and waits for nothing."""
        if self.link is not None:
            self.flush_delayed()
            self.write(packet(DISCONNECT << 4, b""))
            self.link.transport.close()
            self.lost()

    def abort(self) -> None:
        """The connection dies without a word."""
        if self.link is not None:
            self.link.transport.abort()
            self.lost()

    def slip(self) -> None:
        """Leaves the connection open and unread: the next one takes it over."""
        if self.link is not None:
            self.link.transport.pause_reading()
            self.left_open.append(self.link)
            self.lost()

    def lost(self) -> None:
        self.link, self.connected = None, False
        for x in self.answers.values():
            if not x.done():
                x.set_exception(ConnectionResetError())
                x.exception()  # nobody may be waiting
        self.answers.clear()
        self.end_all_waits()
        if not self.ended.done():
            self.ended.set_result(None)
        self.observer.on_closed()

    # ---- requests -----------------------------------------------------------

    def begin_wait(self, answer: int, identifier: int) -> None:
        if self.link is not None:
            self.asked[answer, identifier] = time.monotonic()

    def end_wait(self, answer: int, identifier: int) -> None:
        if (sent := self.asked.pop((answer, identifier), None)) is not None:
            self.observer.on_waited(REQUESTS[answer], time.monotonic() - sent)

    def end_all_waits(self) -> None:
        for key in list(self.asked):
            self.end_wait(*key)

    def longest_wait(self) -> float:
        """The age of the oldest open request, in seconds."""
        return time.monotonic() - min(self.asked.values()) if self.asked else 0.0

    def expect(self, kind: int, identifier: int) -> asyncio.Future[Any]:
        self.begin_wait(kind, identifier)
        answer: asyncio.Future[Any] = \
            asyncio.get_running_loop().create_future()
        self.answers[kind, identifier] = answer
        return answer

    def free_identifier(self) -> int:
        while True:
            self.next_identifier = self.next_identifier % 65_535 + 1
            x = self.next_identifier
            if (x not in self.unacknowledged and x not in self.unreleased
                    and (SUBACK, x) not in self.answers
                    and (UNSUBACK, x) not in self.answers):
                return x

    async def request(self, kind: int, answer: int, rest: bytes,
                      timeout: float) -> list[int]:
        if self.link is None:
            raise ConnectionResetError
        identifier = self.free_identifier()
        waiting = self.expect(answer, identifier)
        self.write(packet(kind << 4 | 2,
                          struct.pack(">H", identifier) + property_list(self.version) + rest))
        try:
            return list(await asyncio.wait_for(waiting, timeout))
        except asyncio.TimeoutError:
            name = "SUBACK" if answer == SUBACK else "UNSUBACK"
            self.violated("live", f"no {name} within {timeout} s")
            self.abort()
            raise

    async def subscribe(self, filters: list[tuple[str, int]],
                        retain_handling: int = 2,
                        timeout: float = 30) -> list[int]:
        """@param filters  pairs of filter and QoS. @returns Reason Codes."""
        options = retain_handling << 4 if self.version == 5 else 0
        rest = b"".join(string(x) + bytes([qos | options]) for x, qos in filters)
        return await self.request(SUBSCRIBE, SUBACK, rest, timeout)

    async def unsubscribe(self, filters: list[str],
                          timeout: float = 30) -> list[int]:
        return await self.request(UNSUBSCRIBE, UNSUBACK,
                                  b"".join(map(string, filters)), timeout)

    async def ping(self, timeout: float = 30) -> None:
        """Finds out that a connection is dead which nobody has ended."""
        if self.link is None or (PINGRESP, 0) in self.answers:
            return
        waiting = self.expect(PINGRESP, 0)
        self.write(packet(PINGREQ << 4, b""))
        try:
            await asyncio.wait_for(waiting, timeout)
        except asyncio.TimeoutError:
            self.violated("live", f"no PINGRESP within {timeout} s")
            self.abort()
            raise

    def publish(self, topic: str, payload: bytes, qos: int,
                context: Any = None, retain: bool = False, properties: bytes = b"") -> None:
        """@param context  what the observer is told later."""
        identifier = self.free_identifier() if qos else 0
        data = publish_packet(self.version, topic, payload, qos, identifier, retain,
                              properties=properties)
        if qos:
            self.begin_wait(PUBACK if qos == 1 else PUBREC, identifier)
            self.unacknowledged[identifier] = Outgoing(
                qos, context, bytes([data[0] | 8]) + data[1:])
        self.write(data)

    # ---- what comes ---------------------------------------------------------

    def write(self, data: bytes) -> None:
        if self.link is not None:
            self.link.transport.write(data)

    def violated(self, invariant: str, text: str) -> None:
        self.observer.on_violation(
            invariant, f"{text} (connection {self.connections})")

    def read(self, data: bytes) -> bytes:
        """@returns the bytes of a packet that is not whole yet."""
        at = 0
        while self.link is not None and (whole := read_packet(data, at)):
            first_byte, body, at = whole
            self.take(first_byte, body)
        if self.output:
            self.write(b"".join(self.output))
            self.output.clear()
        return data[at:]

    def take(self, first_byte: int, body: bytes) -> None:
        kind = first_byte >> 4
        if kind == PUBLISH:
            self.on_publish(first_byte, body)
        elif kind in (PUBACK, PUBREC, PUBREL, PUBCOMP):
            identifier = body[0] << 8 | body[1]
            reason = body[2] if len(body) > 2 else 0
            self.end_wait(kind, identifier)
            (self.on_puback, self.on_pubrec, self.on_pubrel,
             self.on_pubcomp)[kind - PUBACK](identifier, reason)
        elif kind == CONNACK:
            self.on_connack(body)
        elif kind in (SUBACK, UNSUBACK):
            identifier = body[0] << 8 | body[1]
            self.end_wait(kind, identifier)
            answer = self.answers.pop((kind, identifier), None)
            if answer is None:
                self.violated("protocol", "SUBACK or UNSUBACK for nothing")
            elif not answer.done():
                length, at = read_variable(body, 2) if self.version == 5 else (0, 2)
                answer.set_result(list(body[at + length:]))
        elif kind == PINGRESP:
            self.end_wait(kind, 0)
            answer = self.answers.pop((kind, 0), None)
            if answer is None:
                self.violated("protocol", "PINGRESP for nothing")
            elif not answer.done():
                answer.set_result(None)
        elif kind == DISCONNECT and self.version == 5:
            self.reason_of_end = body[0] if body else 0
        else:
            self.violated("protocol", f"packet {first_byte:#04x}")

    def on_publish(self, first_byte: int, body: bytes) -> None:
        message = read_publish(self.version, first_byte, body)
        qos, identifier, payload = message.qos, message.identifier, message.payload
        if qos == 0:
            self.observer.on_message(message)
            return
        what = f"PUBLISH {identifier} {payload[:40]!r} of QoS {qos}"
        if identifier == 0:
            self.violated("protocol", f"{what}: Packet Identifier 0")
        if identifier in self.open:
            self.violated("I4", f"{what}: the identifier is in use in this "
                                f"connection for {self.open[identifier]!r}")
        self.open[identifier] = payload[:40]
        if len(self.open) > self.receive_maximum:
            self.violated("protocol", f"{what}: {len(self.open)} are open, "
                          f"Receive Maximum is {self.receive_maximum}")
        if qos == 1:
            if identifier in self.received:
                self.violated("I4", f"{what}: the identifier waits for PUBREL "
                              f"of {self.received[identifier][:40]!r}")
            self.observer.on_message(message)
            self.answer(PUBACK, identifier)
            return
        known = self.received.get(identifier)
        if known is None:
            self.received[identifier] = payload
            self.recorded.add(identifier)
            self.observer.on_message(message)
        elif known != payload:
            self.violated("I4", f"{what}: the identifier waits for PUBREL of "
                          f"{known[:40]!r}")
        elif not message.dup:
            self.violated("I4", f"{what}: sent again without DUP")
        self.answer(PUBREC, identifier)

    def answer(self, kind: int, identifier: int) -> None:
        """PUBACK and PUBREC, at once or later, in order [MQTT-4.6.0-2, -3]."""
        if kind == PUBACK and self.skips_next:
            self.skips_next = False
            self.skipped.append(identifier)
            return
        if not self.ack_delay:
            self.answer_now(kind, identifier)
            return
        if not self.delayed:
            asyncio.get_running_loop().call_later(
                self.ack_delay, self.flush_delayed, self.link)
        self.delayed.append((kind, identifier))

    def acknowledge_skipped(self) -> None:
        self.delayed += [(PUBACK, x) for x in self.skipped]
        self.skipped, self.skips_next = [], False
        self.flush_delayed()

    def flush_delayed(self, link: Connection | None = None) -> None:
        if self.link is None or (link is not None and link is not self.link):
            return  # of a connection that has ended
        for kind, identifier in self.delayed:
            self.answer_now(kind, identifier)
        self.delayed = []
        self.write(b"".join(self.output))
        self.output.clear()

    def answer_now(self, kind: int, identifier: int) -> None:
        if kind == PUBACK:
            self.open.pop(identifier, None)
        else:
            self.begin_wait(PUBREL, identifier)
        self.output.append(acknowledgement(kind, identifier))

    def on_pubrel(self, identifier: int, _: int) -> None:
        known = self.received.pop(identifier, None) is not None
        self.open.pop(identifier, None)
        if identifier not in self.recorded:
            self.violated("I4", f"PUBREL {identifier} without a PUBREC")
        if known or self.version == 4:
            self.output.append(acknowledgement(PUBCOMP, identifier))
        else:
            self.output.append(struct.pack(">BBHB", PUBCOMP << 4, 3, identifier,
                                           PACKET_IDENTIFIER_NOT_FOUND))

    def on_puback(self, identifier: int, reason: int) -> None:
        x = self.unacknowledged.get(identifier)
        if x is None or x.qos != 1:
            self.violated("protocol", f"PUBACK {identifier} for nothing")
            return
        del self.unacknowledged[identifier]
        self.observer.on_accepted(x.context, reason)

    def on_pubrec(self, identifier: int, reason: int) -> None:
        x = self.unacknowledged.get(identifier)
        if x is None or x.qos != 2:
            known = identifier in self.unreleased
            if not known:
                self.violated("protocol", f"PUBREC {identifier} for nothing")
            if self.version == 4:
                self.output.append(acknowledgement(PUBREL, identifier))
            elif reason < 0x80:
                self.output.append(struct.pack(
                    ">BBHB", PUBREL << 4 | 2, 3, identifier,
                    0 if known else PACKET_IDENTIFIER_NOT_FOUND))
            return
        del self.unacknowledged[identifier]
        if reason < 0x80:
            self.unreleased[identifier] = x
            self.begin_wait(PUBCOMP, identifier)
            self.output.append(acknowledgement(PUBREL, identifier))
        self.observer.on_accepted(x.context, reason)

    def on_pubcomp(self, identifier: int, _: int) -> None:
        if self.unreleased.pop(identifier, None) is None:
            self.violated("protocol", f"PUBCOMP {identifier} for nothing")

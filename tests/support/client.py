"""A blocking MQTT client, with which a test sends and expects one packet after the other."""

import socket
import ssl
import struct

from tests.support.packets import (CONNACK, PINGRESP, PUBACK, PUBCOMP, PUBLISH, PUBREL,
                                   RECEIVE_MAXIMUM, SESSION_EXPIRY, SUBACK, Will, acknowledgement,
                                   connect_packet, packet, property_list, publish_packet,
                                   read_packet, read_publish, subscribe_packet)
from tests.support.waiting import PATIENCE

#: As the `code` of `Client.connect`: the broker closes the connection without a CONNACK.
CLOSED = None


class Client:
    """One connection to a broker; blocking, with a deadline."""

    def __init__(self, port, version=5, host="127.0.0.1", source=""):
        """@param port    a number, or the path of a Unix socket
        @param source  the address that it comes from, such as 127.0.0.2"""
        self.version = version
        if isinstance(port, int):
            self.socket = socket.create_connection((host, port), PATIENCE,
                                                   (source, 0) if source else None)
            self.name = "%s:%s" % self.socket.getsockname()[:2]
        else:
            self.socket = socket.socket(socket.AF_UNIX)
            self.socket.settimeout(PATIENCE)
            self.socket.connect(str(port))
            self.name = ""
        self.input = bytearray()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def properties(self, text=b""):
        return property_list(self.version, text)

    def send_data(self, data):
        """All packets leave through this, so that WebSocket can frame them."""
        self.socket.sendall(data)

    def send(self, first_byte, body=b""):
        self.send_data(packet(first_byte, body))

    def receive(self):
        """@returns (type, first byte, body); None at the end."""
        while not (whole := read_packet(self.input)):
            try:
                more = self.socket.recv(1 << 20)
            except ConnectionResetError:
                more = b""
            if not more:
                return None
            self.input += more
        first, body, end = whole
        del self.input[:end]
        return first >> 4, first, body

    def expect(self, kind):
        got = self.receive()
        assert got and got[0] == kind, f"expected type {kind}, got {got}"
        return got[2]

    def connect(self, client_id, clean=True, keep_alive=600, code=0, expiry=0,
                receive_maximum=0, user=None, password=None, will=None,
                will_delay=0):
        """@param keep_alive       long by default, because this client sends no PINGREQ.
        @param expiry           of the session, in seconds; of MQTT 5 only.
        @param receive_maximum  likewise; 0: not said.
        @param will             a `Will`, or the topic of one with an empty payload.
        @param will_delay       in seconds; of MQTT 5 only."""
        lasting = struct.pack(">BI", SESSION_EXPIRY, expiry) if expiry else b""
        if receive_maximum:
            lasting += struct.pack(">BH", RECEIVE_MAXIMUM, receive_maximum)
        if isinstance(will, str):
            will = Will(will, "", delay=will_delay)
        self.send_data(connect_packet(self.version, client_id, clean, keep_alive, lasting,
                                      will, user, password))
        if code is CLOSED:
            assert (got := self.receive()) is None, f"expected the end, got {got}"
            return self
        answer = self.expect(CONNACK)
        assert answer[1] == code, f"CONNACK {answer[1]:#x}"
        self.session_present = bool(answer[0])
        return self

    def subscribe(self, topic, options=0, properties=b"", code=None):
        """@param code  that is right; None: any that is no refusal."""
        self.send_data(subscribe_packet(self.version, topic, options, 1, properties))
        # Live messages and a group's backlog may precede the SUBACK, and stay for `receive`.
        early = b""
        is_shared = topic[:7] in ("$share/", b"$share/")
        while (answer := self.receive()) and answer[0] == PUBLISH \
                and (is_shared or not read_publish(self.version, *answer[1:]).retain):
            early += packet(*answer[1:])
        self.input[:0] = early
        assert answer and answer[0] == SUBACK, f"expected type {SUBACK}, got {answer}"
        got = answer[2][-1]
        assert got < 0x80 if code is None else got == code, f"SUBACK {got:#x}"

    def publish(self, topic, payload=b"", retain=False):
        self.send_data(publish_packet(self.version, topic, payload, retain=retain))

    def publish_acked(self, topic, payload=b"", retain=False):
        """With QoS 1. @returns the Reason Code; None if none came."""
        try:
            self.send_data(publish_packet(self.version, topic, payload, 1, retain=retain))
        except OSError:
            return None
        answer = self.receive()
        while answer and answer[0] != PUBACK:
            answer = self.receive()
        return answer and (answer[2][2] if len(answer[2]) > 2 else 0)

    def take(self, count):
        """The next messages, acknowledged: topic and payload of each."""
        taken = []
        while len(taken) < count:
            kind, first, body = self.receive() or (None, 0, b"")
            assert kind in (PUBLISH, PUBACK, PINGRESP), \
                f"type {kind} after {len(taken)} of {count} messages"
            if kind != PUBLISH:
                continue
            message = read_publish(self.version, first, body)
            if message.qos:
                self.send_data(acknowledgement(PUBACK, message.identifier))
            taken.append((message.topic, message.payload))
        return taken

    def flush(self):
        """Waits until the broker has handled all earlier packets, which a ping may pass."""
        self.send_data(acknowledgement(PUBREL, 0xFFFF))
        self.expect(PUBCOMP)

    def ping(self):
        self.send(0xC0)
        self.expect(PINGRESP)


class TlsClient(Client):
    """A client through TLS; `ca` is what it trusts."""

    def __init__(self, port, ca, identity=None, version=5, host="127.0.0.1",
                 name="localhost", context=None):
        """@param identity  files of its certificate and of the key"""
        super().__init__(port, version, host)
        self.context = context or tls_context(ca, identity)
        try:
            self.socket = self.context.wrap_socket(self.socket,
                                                   server_hostname=name)
        except (OSError, ssl.SSLError):
            self.socket.close()
            raise


def tls_context(ca, identity=None):
    made = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    made.load_verify_locations(ca)
    if identity:
        made.load_cert_chain(*identity)
    return made

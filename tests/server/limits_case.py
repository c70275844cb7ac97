"""A broker without limits on sessions, and clients that move many packets at once."""

import select
import signal
import unittest

from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.packets import (PUBACK, PUBCOMP, PUBREC, PUBREL, acknowledgement, publish_packet,
                                   read_publish)
from tests.support.waiting import PATIENCE

DAY = 86_400
IDENTIFIERS = 65_535
NOBODY = 0x10
SETTINGS = ("mqtt.max_inflight=65535", "mqtt.max_awaiting_rel=infinity",
            "mqtt.max_mqueue_len=infinity", "mqtt.max_mqueue_bytes=infinity")


def send_all(client, data):
    """All of it, although the broker writes meanwhile.
    @returns what came, not looked at."""
    data, came = memoryview(data), []
    client.socket.setblocking(False)
    try:
        while data:
            readable, writable, _ = select.select([client.socket],
                                                  [client.socket], [], 10)
            assert readable or writable, "the broker takes nothing"
            if readable:
                came.append(client.socket.recv(1 << 20))
                assert came[-1], "the broker has closed"
            if writable:
                data = data[client.socket.send(data[:1 << 20]):]
    finally:
        client.socket.settimeout(PATIENCE)
    client.input += b"".join(came)


def publication(topic, identifier, payload, qos, dup=False):
    return publish_packet(5, topic, payload, qos, identifier, dup=dup)


def receive_packets(client, count):
    """Many, at once. @returns first byte and body of each."""
    found = []
    while len(found) < count:
        got = client.receive()
        assert got, f"the end after {len(found)} of {count} packets"
        found.append(got[1:])
    return found


def receive_messages(client, count):
    """PUBLISH packets of QoS 1 or 2."""
    messages = [read_publish(5, *x) for x in receive_packets(client, count)]
    assert all(x.qos for x in messages), "a message has QoS 0"
    return messages


def receive_answers(client, kind, count):
    """@returns identifiers in their order, all of success."""
    found = []
    for first, body in receive_packets(client, count):
        assert first >> 4 == kind, f"type {first >> 4} instead of {kind}"
        assert len(body) == 2 or body[2] < 0x80, f"Reason Code {body[2]:#x}"
        found.append(body[0] << 8 | body[1])
    return found


def publish_all(client, topic, payloads, qos):
    """As many as there are Packet Identifiers, at most."""
    identifiers = list(range(1, len(payloads) + 1))
    send_all(client, b"".join(publication(topic, i, x, qos)
                              for i, x in zip(identifiers, payloads)))
    if qos == 1:
        receive_answers(client, PUBACK, len(payloads))
        return
    receive_answers(client, PUBREC, len(payloads))
    send_all(client, b"".join(acknowledgement(PUBREL, x) for x in identifiers))
    receive_answers(client, PUBCOMP, len(payloads))


class Limits(unittest.TestCase):
    def start(self, *settings, **more):
        self.broker = Broker(*SETTINGS, *settings, **more)
        self.addCleanup(self.broker.close)
        self.settings = settings

    def restart(self):
        """After a kill."""
        self.broker.end(signal.SIGKILL)
        self.start(*self.settings, data_dir=self.broker.data_dir)

    def client(self, client_id, **more):
        made = Client(self.broker.port)
        self.addCleanup(made.socket.close)
        made.socket.settimeout(PATIENCE)
        return made.connect(client_id, clean=False, expiry=DAY, **more)

    def back(self, client_id, **more):
        made = self.client(client_id, **more)
        self.assertTrue(made.session_present)
        return made

    def silent(self, client):
        """Nothing comes but the answer."""
        client.ping()

"""Lets durable sessions subscribe amid a flow of numbered messages."""

import socket
import threading
from collections.abc import Callable

from tests.support.client import Client
from tests.support.packets import (PUBACK, PUBLISH, SUBACK, acknowledgement, read_publish,
                                   subscribe_packet)

NO_RETAINED = 0x20  # Retain Handling 2
Send = Callable[[Client, str, int], object]


def mixed_qos(backend: Client, topic: str, number: int) -> object:
    return (backend.publish_acked if number % 2 else backend.publish)(topic, b"%d" % number)


def some_retained(backend: Client, topic: str, number: int) -> object:
    return backend.publish_acked(topic, b"%d" % number, retain=number % 2 == 0)


def numbers_after_subscribe(backend: Client, device: Client, topic: str, send: Send,
                            options: int = 1) -> list[int]:
    """The live messages up to the fourth one after the SUBACK, in the order of their arrival."""
    # Otherwise each message behind one at QoS 0 waits 40 ms, which is longer than a commit.
    backend.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    flows, stops = threading.Event(), threading.Event()

    def publish() -> None:
        number = 0
        while not stops.is_set():
            send(backend, topic, number)
            number += 1
            flows.set()

    publisher = threading.Thread(target=publish)
    publisher.start()
    got: list[int] = []
    try:
        flows.wait()
        device.send_data(subscribe_packet(5, topic, options))
        before_suback = None
        while before_suback is None or len(got) < before_suback + 4:
            kind, first, body = device.receive()
            if kind == SUBACK:
                before_suback = len(got)
            elif kind == PUBLISH:
                message = read_publish(5, first, body)
                if message.qos:
                    device.send_data(acknowledgement(PUBACK, message.identifier))
                if not message.retain:
                    got.append(int(message.payload))
    finally:
        stops.set()
        publisher.join()
    return got


def has_gap(numbers: list[int]) -> bool:
    return numbers != list(range(numbers[0], numbers[0] + len(numbers)))

"""Ports for programs that are told where to listen."""

from __future__ import annotations

import atexit
import collections
import pathlib
import random
import socket
from collections.abc import Iterable

# Each reservation takes a file descriptor, so only the latest ones are kept.
RESERVATIONS_MAX = 128
reservations: collections.deque[socket.socket] = collections.deque()


def reserve(port: int) -> bool:
    """Keeps `free_ports` of all processes from choosing the port until this process ends.

    A port looks free before its program has started, and while that program restarts.
    The reservation is a name in Linux's abstract socket namespace, which leaves no file.
    """
    name = socket.socket(socket.AF_UNIX)
    try:
        name.bind(f"\0troupe-port-{port}")
    except OSError:
        name.close()
        return False
    reservations.append(name)
    if len(reservations) > RESERVATIONS_MAX:
        reservations.popleft().close()
    return True


@atexit.register
def release_reservations() -> None:
    while reservations:
        reservations.pop().close()


def are_free(ports: Iterable[int]) -> bool:
    taken = []
    try:
        for x in ports:
            taken.append(socket.create_server(("127.0.0.1", x)))
    except OSError:
        return False
    finally:
        for one in taken:
            one.close()
    return True


def free_ports(count: int) -> list[int]:
    """Below those that the system gives to clients: one of these could have the
    port of a node that was killed when it starts again."""
    try:
        text = pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range").read_text()
        end_of_range = int(text.split()[0])
    except OSError:
        end_of_range = 32768
    below = range(20000, end_of_range) if end_of_range > 21000 else \
        range(1024, 65536)
    ports = []
    for port in random.sample(below, len(below)):
        if reserve(port) and are_free([port]):
            ports.append(port)
        if len(ports) == count:
            return ports
    raise OSError("there are no free ports")


def free_port() -> int:
    return free_ports(1)[0]

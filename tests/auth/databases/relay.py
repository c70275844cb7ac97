"""A relay between the broker and a back end, which counts connections and spoils answers."""

import select
import socket
import threading
from collections.abc import Callable

from tests.support.targets.threaded_server import ThreadedServer

# Gets the broker's connection and the server's answer. The connection ends afterwards.
Spoiler = Callable[[socket.socket, bytes], object]


class Relay(ThreadedServer):
    def __init__(self, target_port: int) -> None:
        self.target_port = target_port
        self.spoilers: dict[bytes, Spoiler] = {}  # by bytes of the request
        self.delays: dict[bytes, Callable[[], object]] = {}  # run before the request is passed on
        self.accepted = 0
        self.lock = threading.Lock()
        super().__init__(self.pass_on)
        self.address = f"127.0.0.1:{self.port}"

    def pass_on(self, broker: socket.socket) -> None:
        with self.lock:
            self.accepted += 1
        spoiler = None
        with socket.create_connection(("127.0.0.1", self.target_port)) as server:
            server.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                source = select.select([broker, server], [], [])[0][0]
                if not (data := source.recv(1 << 16)):
                    return
                if source is broker:
                    spoiler = next((action for marker, action in list(self.spoilers.items())
                                    if marker in data), spoiler)
                    for marker, delay in list(self.delays.items()):
                        if marker in data:
                            delay()
                    server.sendall(data)
                elif spoiler:
                    spoiler(broker, data)
                    return
                else:
                    broker.sendall(data)

"""An MQTT 3.1.1 client for tests that compare what a subscriber receives."""

from tests.support.client import Client
from tests.support.packets import (DISCONNECT, PUBACK, PUBLISH, Message, acknowledgement,
                                   read_publish)


class Observer(Client):
    def __init__(self, port: int | None, name: str, clean: bool = True,
                 user: str | None = None) -> None:
        super().__init__(port, version=4)
        self.connect(name, clean, user=user)

    def message(self) -> Message:
        """The next message, which is not acknowledged."""
        got = self.receive()
        assert got and got[0] == PUBLISH, f"expected a message, got {got}"
        return read_publish(self.version, got[1], got[2])

    def accept(self) -> Message:
        """Acknowledges the next message without DUP. A slow test may cause repetitions."""
        while True:
            message = self.message()
            if message.qos:
                self.send_data(acknowledgement(PUBACK, message.identifier))
            if not message.dup:
                return message

    def until(self, last: str) -> list[str]:
        """The messages up to the payload `last`, as `PAYLOAD@QOS`."""
        seen: list[str] = []
        while not seen or not seen[-1].startswith(last + "@"):
            message = self.accept()
            seen.append(f"{message.payload.decode()}@{message.qos}")
        return seen

    def leave(self) -> None:
        """Returns when the broker has closed the connection."""
        self.send(DISCONNECT << 4)
        while self.receive():
            pass
        self.socket.close()


def subscribe_and_leave(port: int | None, name: str, topic_filter: str, qos: int) -> None:
    with Observer(port, name, clean=False) as client:
        client.subscribe(topic_filter, qos, code=qos)
        client.leave()

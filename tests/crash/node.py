"""A broker as the crash tests start it."""

import pathlib
import subprocess

from tests.support import broker as server, processes


class Node(processes.Process):
    """A broker with its data directory, and a listener for each address."""

    def __init__(self, name: str, addresses: tuple[str, ...],
                 directory: pathlib.Path, settings: list[str]) -> None:
        super().__init__(name)
        self.addresses = addresses
        self.directory = directory
        self.settings = settings
        self.environment: dict[str, str] = {}
        self.words: tuple[str, ...] = ()  # more arguments of `troupe serve`
        self.program: str | None = None  # another build than TROUPE_PROGRAM
        self.broker: server.Broker

    @property
    def data(self) -> pathlib.Path:
        return self.directory / f"{self.name}-data"

    def binds(self, address: str) -> str:
        """Where its listener for that address listens."""
        return "127.0.0.1:0"

    def launch(self) -> subprocess.Popen[bytes]:
        folder = self.directory / f"{self.name}-{self.life}"
        folder.mkdir()
        self.broker = server.Broker(
            "listeners.tcp.default.enable=false",
            *(f"listeners.tcp.{x}.bind={self.binds(x)}"
              for x in self.addresses),
            *self.settings, directory=folder, data_dir=self.data, wait=False,
            env=self.environment, words=self.words, program=self.program)
        child: subprocess.Popen[bytes] = self.broker.process
        return child

    def is_ready(self) -> bool:
        return "ready\n" in self.broker.out.read_text()

    def ports(self) -> dict[str, int]:
        return {x: self.broker.port_of(f"tcp:{x}") for x in self.addresses}

    def last_words(self) -> str:
        text: str = self.broker.last_words()
        return text[-6000:]

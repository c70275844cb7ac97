"""HAProxy in front of the nodes of a cluster, configured as in packaging/haproxy.cfg."""

import os
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Sequence
from typing import Protocol, Self

from scripts.free_ports import free_port
from tests.support.java import tied
from tests.support.paths import ROOT
from tests.support.waiting import wait_until

HAPROXY = shutil.which("haproxy", path=os.environ["PATH"] + ":/usr/sbin")
EXAMPLE = ROOT / "packaging" / "haproxy.cfg"


class Server(Protocol):
    @property
    def name(self) -> str: ...

    @property
    def http_port(self) -> int | None: ...

    def port_of(self, listener: str) -> int | None: ...


class Servers(Protocol):
    @property
    def nodes(self) -> Sequence[Server]: ...


class RunningHaproxy:
    """HAProxy with the configuration `text`, which listens on `port`."""

    def __init__(self, port: int, text: str) -> None:
        assert HAPROXY is not None, "haproxy is not installed"
        self.port = port
        self.scratch = tempfile.TemporaryDirectory(prefix="troupe-balancer-")
        self.folder = pathlib.Path(self.scratch.name)
        (self.folder / "haproxy.cfg").write_text(text)
        with open(self.folder / "haproxy.log", "wb") as log:
            self.process = subprocess.Popen(
                tied([HAPROXY, "-db", "-f", self.folder / "haproxy.cfg"]),
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            wait_until(self.listens, self.log)
        except BaseException:
            self.close()
            raise

    def listens(self) -> bool:
        assert self.process.poll() is None, self.log()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def log(self) -> str:
        return (self.folder / "haproxy.log").read_text()

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        self.scratch.cleanup()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Haproxy(RunningHaproxy):
    """A running load balancer for a listener that expects the PROXY protocol.

    @param clients  the most connections; each of them takes two file descriptors
    """

    def __init__(self, cluster: Servers, listener: str, clients: int = 100) -> None:
        port = free_port()
        text, found = re.subn(r"bind :8883", f"bind 127.0.0.1:{port}", EXAMPLE.read_text())
        assert found == 1
        text = text.replace("maxconn 100000", f"maxconn {clients}")
        servers = "".join(
            f"  server {x.name} 127.0.0.1:{x.port_of(listener)} port {x.http_port}\n"
            for x in cluster.nodes)
        text, found = re.subn(r"(?m)(^  server \w+ 192\.0\.2\.\d:8884 port 18083\n)+",
                              servers, text)
        assert found == 1
        super().__init__(port, text)

"""What the suite has to know of a system that sinks write to."""

import abc
import contextlib
import json
import pathlib
import unittest
from collections.abc import Iterator
from typing import Any, NamedTuple

from tests.support.targets.network import Network
from tests.support.tls_files import TlsFiles

Json = dict[str, Any]
# Begins when it is entered, and is mended when it is left.
Fault = contextlib.AbstractContextManager[None]

PASSWORD = "s3cret 'of\\ tests"
WRONG_PASSWORD = "n0t-the-s3cret"


class Arrival(NamedTuple):
    n: int
    text: str


class Target(abc.ABC):
    """A real server. Each test has its own *place* there: a table, a queue, a path.

    A place is a word of small letters, digits and `_`. Actions get the fields `n`, `text`,
    `topic`, `timestamp` and `payload`, which is `{"n": …, "text": …}`.
    A method that raises SkipTest says why this kind of server has no such thing.
    """

    type: str  # of connector and action
    fields = "SELECT topic, timestamp, payload, payload.n AS n, payload.text AS text"
    exactly_once = False
    keeps_order = True  # False: the server cannot tell in which order things came
    has_destinations = False  # whether a placeholder can choose the place
    resource_opts: Json = {}  # of the action
    # In the request whose answer acknowledges a batch; b"" is in any.
    last_request = b""
    # Have to arrive as they are.
    hostile_texts = [
        "'); DROP TABLE x; --", '"quoted" `too`', "back\\slash\\", "\\N", "\\.", "NULL", "",
        "a\tb,c=d e", "x\r\nFLUSHALL\r\n", "${topic} $1 ? %s %n", "温度 🌡"]

    def __init__(self, folder: pathlib.Path, cleanup: contextlib.ExitStack) -> None:
        """@param cleanup  takes what has to end with the tests"""
        self.folder = folder
        self.cleanup = cleanup
        self.tls = TlsFiles(folder / "tls")
        self.network = cleanup.enter_context(contextlib.closing(Network()))

    @abc.abstractmethod
    def start(self) -> None:
        """Once. Returns when it serves, with `network.lead_to` called."""

    @abc.abstractmethod
    def connector(self) -> Json:
        """The settings of its type, with `network.port` as the port."""

    @abc.abstractmethod
    def prepare(self, place: str) -> Json:
        """Makes the place. @returns the parameters of an action that writes there"""

    @abc.abstractmethod
    def arrived(self, place: str) -> list[Arrival]:
        """All so far, in the order of arrival, doubles too. Not asked during a fault."""

    @abc.abstractmethod
    def down(self, place: str) -> Fault:
        """The server ends, and comes back with its data."""

    @abc.abstractmethod
    def full(self, place: str) -> Fault:
        """It answers, and has no room."""

    @abc.abstractmethod
    def wrong(self, place: str) -> Fault:
        """The place is not there, or forbidden."""

    def prepare_branches(self, place: str) -> Json:
        """Makes the places PLACE_a and PLACE_b. @returns parameters in which `branch` chooses"""
        self.prepare(f"{place}_b")
        parameters = json.dumps(self.prepare(f"{place}_a"))
        return dict(json.loads(parameters.replace(f"{place}_a", place + "_${branch}")))

    def without_branch_b(self, place: str) -> Fault:
        """PLACE_b is not there, or forbidden, while PLACE_a works."""
        return self.wrong(f"{place}_b")

    @abc.abstractmethod
    def rejected_text(self, place: str) -> str:
        """The `text` of a message that the server never takes."""

    @abc.abstractmethod
    def rejecting(self, place: str) -> Fault:
        """The server answers every record with an error that seems to blame the record."""

    @contextlib.contextmanager
    def failing(self, place: str) -> Iterator[str]:
        """Yields the `text` of a message that always fails while other messages succeed.

        Where the server allows it, the error does not say that the record is at fault.
        """
        yield self.rejected_text(place)

    @contextlib.contextmanager
    def slow(self, place: str) -> Iterator[None]:
        with self.network.delayed(0.1):
            yield

    def cut(self, place: str) -> None:
        """Ends a connection after the server took a batch, before the sink knows it."""
        self.network.lose_answer_to(self.last_request)

    def silent(self, place: str) -> Fault:
        """Entered when a request waits that gets no answer."""
        return self.network.silent()

    def tls_connector(self, ca: pathlib.Path) -> Json:
        """Settings for TLS that trust `ca`. The server shows `tls.certificate`."""
        raise unittest.SkipTest("this server has no TLS")

    def mutual_tls(self, ca: pathlib.Path) -> Json:
        """As `trusting`, with a certificate to show: that of the server's authority."""
        return {"ssl": {**trusting(ca)["ssl"], "certfile": str(self.tls.ca),
                        "keyfile": str(self.tls.directory / "ca.key")}}

    def refused_connector(self) -> Json:
        """Settings with WRONG_PASSWORD."""
        raise unittest.SkipTest("this server asks for no credentials")


def trusting(ca: pathlib.Path) -> Json:
    return {"ssl": {"enable": True, "verify": "verify_peer", "cacertfile": str(ca)}}

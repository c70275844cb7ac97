"""What the targets PostgreSQL and MariaDB share."""

import abc
import contextlib
import pathlib
from collections.abc import Iterator

from tests.support.targets.daemon import Daemon
from tests.support.targets.target import (PASSWORD, WRONG_PASSWORD, Arrival, Fault, Json, Target,
                                          trusting)

CLIENT_HELLO = b"\x16\x03\x01"  # how TLS begins


class Database(Target):
    """It has the users `plain` and `secure`; the second gets in only through TLS."""

    exactly_once = True
    server: Daemon
    bytes_type: str

    @abc.abstractmethod
    def sql(self, statements: str) -> list[list[str]]:
        """As the administrator. @returns the rows"""

    @abc.abstractmethod
    def hex_of(self, column: str, is_text: bool = True) -> str:
        """An expression."""

    @abc.abstractmethod
    def trigger_that_fails_row_0(self, place: str) -> tuple[str, str]:
        """The statements that create and drop it. Its error does not blame the row."""

    def connector(self) -> Json:
        return {"server": self.network.address, "database": "plant", "username": "plain",
                "password": PASSWORD}

    def tls_connector(self, ca: pathlib.Path) -> Json:
        return {**self.connector(), "username": "secure", **trusting(ca)}

    def refused_connector(self) -> Json:
        return {**self.connector(), "password": WRONG_PASSWORD}

    def prepare(self, place: str) -> Json:
        # No key on `n`: it would hide doubles.
        self.sql(f"CREATE TABLE {place} (id SERIAL, n BIGINT, t TEXT CHECK (t <> 'poison'))")
        return {"sql": f"INSERT INTO {place} (n, t) VALUES (${{n}}, ${{text}})"}

    def arrived(self, place: str) -> list[Arrival]:
        rows = self.sql(f"SELECT n, {self.hex_of('t')} FROM {place} ORDER BY id")
        return [Arrival(int(n), bytes.fromhex(text).decode()) for n, text in rows]

    def down(self, place: str) -> Fault:
        return self.server.down()

    def wrong(self, place: str) -> Fault:
        return self.between(f"ALTER TABLE {place} RENAME TO elsewhere",
                            f"ALTER TABLE elsewhere RENAME TO {place}")

    def rejected_text(self, place: str) -> str:
        return "poison"

    @contextlib.contextmanager
    def between(self, breaking: str, mending: str) -> Iterator[None]:
        self.sql(breaking)
        try:
            yield
        finally:
            self.sql(mending)

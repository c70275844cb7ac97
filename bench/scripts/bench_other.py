"""The broker of `./dev bench --other`, which the user has built and configured."""

import dataclasses
import os
import pathlib
import shlex
import shutil
import socket

from bench_rows import MOSQUITTO, TROUPE, Row

OTHER = "other"


@dataclasses.dataclass(frozen=True)
class OtherBroker:
    command: tuple[str, ...]
    port: int
    broker_core: int
    generator_cores: tuple[int, ...]
    tls_port: int | None = None

    @property
    def name(self) -> str:
        return pathlib.Path(self.command[0]).name

    def pin_broker(self, command: list[str]) -> list[str]:
        return ["taskset", "--cpu-list", str(self.broker_core), *command]

    def pin_generator(self, command: list[str]) -> list[str]:
        return ["taskset", "--cpu-list", ",".join(map(str, self.generator_cores)), *command]

    def port_problem(self) -> str | None:
        """A server that already has the port would get the load in this broker's place."""
        for option, port in (("--other-port", self.port), ("--other-tls-port", self.tls_port)):
            # Binding would fail for a minute after a broker that does not set SO_REUSEADDR.
            with socket.socket() as probe:
                probe.settimeout(1)
                if port and probe.connect_ex(("127.0.0.1", port)) == 0:
                    return (f"port {port} of {option} is not free; "
                            "stop what uses it, or configure the broker for another port")
        return None


def other_broker(command_line: str | None, port: int | None,
                 tls_port: int | None = None) -> OtherBroker:
    """Checks the options. Raises ValueError with a message for the user."""
    if command_line is None or port is None:
        raise ValueError("--other and --other-port must be given together")
    for option, value in (("--other-port", port), ("--other-tls-port", tls_port)):
        if value is not None and not 1 <= value <= 65535:
            raise ValueError(f"{option} must be from 1 to 65535, not {value}")
    try:
        command = shlex.split(command_line)
    except ValueError as error:
        raise ValueError(f"--other is not a valid command line: {error}") from None
    if not command:
        raise ValueError("--other is empty; give the command line that starts the broker")
    if not shutil.which(command[0]):
        raise ValueError(f"--other names {command[0]}, which is not an executable program; "
                         "give its absolute path")
    if not shutil.which("taskset"):
        raise ValueError("--other needs taskset; install the package util-linux")
    cores = sorted(os.sched_getaffinity(0))
    other = OtherBroker(tuple(command), port, cores[-1], tuple(cores[:-1] or cores), tls_port)
    if problem := other.port_problem():
        raise ValueError(problem)
    return other


def rows_beside_other(rows: list[Row]) -> list[Row]:
    """The rows that any broker can run, with Troupe on one reactor."""
    return [dataclasses.replace(row, brokers=(TROUPE, OTHER), baseline=False,
                                settings=(*row.settings, "node.reactors=1"))
            for row in rows if MOSQUITTO in row.brokers and not row.guard and not row.meanwhile
            and set(row.doors) <= {"ssl"}]

"""Other people's servers as children of a test."""

import contextlib
import os
import pathlib
import pwd
import signal
import socket
import stat
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence

from tests.support.processes import Process

START_PATIENCE = 180.0
NOBODY = pwd.getpwnam("nobody")
PATH = os.environ["PATH"] + ":/usr/sbin"


def is_open_to_others(folder: pathlib.Path) -> bool:
    return all(x.stat().st_mode & stat.S_IXOTH for x in (folder, *folder.parents))


def scratch_folder() -> "tempfile.TemporaryDirectory[str]":
    """One that `hand_over` can give to another user."""
    reachable = is_open_to_others(pathlib.Path(tempfile.gettempdir()).resolve())
    return tempfile.TemporaryDirectory(prefix="troupe-test-", dir=None if reachable else "/tmp")


def hand_over(folder: pathlib.Path) -> None:
    """To the user that servers run as."""
    if os.geteuid() == 0:
        for x in (folder, *folder.rglob("*")):
            os.chown(x, NOBODY.pw_uid, NOBODY.pw_gid, follow_symlinks=False)


def unprivileged(command: Sequence[object]) -> list[str]:
    """Not as root, which some servers refuse; and it dies with the calling thread."""
    user = [f"--reuid={NOBODY.pw_uid}", f"--regid={NOBODY.pw_gid}", "--clear-groups"]
    return ["setpriv", *(user if os.geteuid() == 0 else []), "--pdeathsig=KILL",
            *map(str, command)]


def environment(folder: pathlib.Path, more: dict[str, str] | None = None) -> dict[str, str]:
    """Without what the caller has set for servers of its own."""
    return {"PATH": PATH, "HOME": str(folder), "LANG": "C.UTF-8", **(more or {})}


def run(command: Sequence[object], folder: pathlib.Path, given: str = "",
        env: dict[str, str] | None = None) -> str:
    """A server's tool, to its end. @returns what it printed"""
    done = subprocess.run(unprivileged(command), input=given, capture_output=True, cwd=folder,
                          encoding="utf-8", env=environment(folder, env), timeout=START_PATIENCE)
    if done.returncode != 0:
        raise ChildProcessError(f"{command[0]}: {done.stdout}{done.stderr}")
    return done.stdout


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Daemon(Process):
    """Serves while it is entered. All in its folder becomes its own."""

    start_patience = START_PATIENCE

    def __init__(self, command: Sequence[object], folder: pathlib.Path,
                 ready: Callable[[], object], env: dict[str, str] | None = None,
                 ended_by: signal.Signals = signal.SIGKILL) -> None:
        """@param ready  answers something true once it serves; may raise OSError before"""
        super().__init__(pathlib.Path(str(command[0])).name)
        self.command = command
        self.folder = folder
        self.ready = ready
        self.env = environment(folder, env)
        self.ended_by = ended_by
        self.log = folder / f"{self.name}.out"

    def command_line(self) -> list[str]:
        return unprivileged(self.command)

    def launch(self) -> subprocess.Popen[bytes]:
        with self.log.open("ab") as log:
            return subprocess.Popen(self.command_line(), stdin=subprocess.DEVNULL,
                                    stdout=log, stderr=log, cwd=self.folder, env=self.env)

    def is_ready(self) -> bool:
        try:
            return bool(self.ready())
        except OSError:
            return False

    def last_words(self) -> str:
        return self.log.read_text(errors="replace")[-4000:]

    def serve(self) -> None:
        self.start()
        self.wait_until_ready()

    def wait_until_ready(self) -> None:
        until = time.monotonic() + self.start_patience
        while not self.is_ready():
            self.check()
            assert time.monotonic() < until, f"{self.name} does not start:\n{self.last_words()}"
            time.sleep(0.1)

    @contextlib.contextmanager
    def down(self) -> Iterator[None]:
        self.end(self.ended_by)
        try:
            yield
        finally:
            self.serve()

    def __enter__(self) -> "Daemon":
        hand_over(self.folder)
        try:
            self.serve()
        except BaseException:
            self.end(self.ended_by)
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.end(self.ended_by)

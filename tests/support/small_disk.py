"""A small file system in memory, which a test can really fill."""

import ctypes
import os
import tempfile
from collections.abc import Callable

from tests.support.guards import require

MEGABYTE = 1 << 20
CLONE_NEWNS = 0x20000
MS_REMOUNT, MS_REC, MS_PRIVATE = 32, 0x4000, 1 << 18
libc = ctypes.CDLL(None, use_errno=True)


def call(function: Callable[..., int], *arguments: object) -> None:
    if function(*arguments) != 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))


def isolate_mounts() -> None:
    """Makes mounts private to this process and its children, so that they end with it.

    The test needs `root`. Call it before any thread starts.
    """
    require("root")
    call(libc.unshare, CLONE_NEWNS)
    call(libc.mount, b"none", b"/", None, MS_REC | MS_PRIVATE, None)


class Disk:
    """A tmpfs, mounted at the temporary directory `at`."""

    def __init__(self, megabytes: int) -> None:
        self.at = tempfile.mkdtemp(prefix="troupe-test-disk-")
        try:
            self.mount(megabytes, 0)
        except OSError:
            os.rmdir(self.at)
            raise

    def mount(self, megabytes: int, flags: int) -> None:
        call(libc.mount, b"none", self.at.encode(), b"tmpfs", flags,
             b"size=%d" % (megabytes * MEGABYTE))

    def resize(self, megabytes: int) -> None:
        self.mount(megabytes, MS_REMOUNT)

    def leave_free(self, free_bytes: int) -> None:
        x = os.statvfs(self.at)
        self.resize(((x.f_blocks - x.f_bavail) * x.f_frsize + free_bytes) // MEGABYTE)

    def free(self) -> int:
        x = os.statvfs(self.at)
        return x.f_bavail * x.f_frsize

    def close(self) -> None:
        try:
            call(libc.umount2, self.at.encode(), 2)  # MNT_DETACH
        finally:
            os.rmdir(self.at)

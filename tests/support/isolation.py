"""Keeps a test and its children away from every socket and file that is not their own."""

import fcntl
import os
import pathlib
import socket
import struct
import tempfile

from tests.support.guards import require
from tests.support.small_disk import MS_REC, MS_REMOUNT, call, isolate_mounts, libc

CLONE_NEWNET = 0x40000000
MS_RDONLY, MS_BIND = 1, 4096
SIOCSIFFLAGS, IFF_UP = 0x8914, 1
#: Where servers keep their Unix sockets, which a network namespace does not hide.
HIDDEN = ("/run", "/tmp", "/var/tmp")


def isolate_network() -> None:
    """Gives this process a network of its own that has only loopback.

    The test needs `root`. Call it before any thread starts.
    """
    require("root")
    call(libc.unshare, CLONE_NEWNET)
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, SIOCSIFFLAGS, struct.pack("16sh14x", b"lo", IFF_UP))


def isolate(*needed: str | os.PathLike[str]) -> None:
    """Gives this process a network of its own that has only loopback, a read-only root, and
    empty directories in place of HIDDEN. The directories `needed` stay visible.

    The test needs `root`. Call it before any thread starts.
    """
    isolate_mounts()
    paths = sorted({pathlib.Path(x).resolve() for x in needed})
    kept = {x: os.open(x, os.O_PATH) for x in paths
            if any(pathlib.Path(top) in x.parents for top in HIDDEN)}
    try:
        isolate_network()
        for top in HIDDEN:
            call(libc.mount, b"none", top.encode(), b"tmpfs", 0, None)
        for path, descriptor in kept.items():
            path.mkdir(parents=True, exist_ok=True)
            call(libc.mount, b"/proc/self/fd/%d" % descriptor, bytes(path), None,
                 MS_BIND | MS_REC, None)
        call(libc.mount, b"none", b"/", None, MS_REMOUNT | MS_BIND | MS_RDONLY, None)
    finally:
        for descriptor in kept.values():
            os.close(descriptor)
    tempfile.tempdir = os.environ["TMPDIR"] = "/tmp"
    os.chdir("/tmp")

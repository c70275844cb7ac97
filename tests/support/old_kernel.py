"""Takes away the system calls that Linux 4.19 does not have."""

import ctypes
import errno
import struct

#: The calls that were added after Linux 5.0 have these numbers on every architecture.
FIRST_NEWER_CALL, CLOSE_RANGE = 424, 436
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2
LOAD_WORD, JUMP_IF_AT_LEAST, RETURN = 0x20, 0x35, 0x06
ALLOW, FAIL_WITH = 0x7FFF0000, 0x00050000
libc = ctypes.CDLL(None, use_errno=True)


def refuse_newer_calls(error: int = errno.ENOSYS) -> None:
    """Applies for ever to the calling thread, and to the threads and processes that it starts."""
    steps = [(LOAD_WORD, 0, 0, 0),  # the number of the call
             (JUMP_IF_AT_LEAST, 0, 1, FIRST_NEWER_CALL),
             (RETURN, 0, 0, FAIL_WITH | error),
             (RETURN, 0, 0, ALLOW)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    libc.prctl(PR_SET_NO_NEW_PRIVS, *map(ctypes.c_ulong, (1, 0, 0, 0)))
    libc.prctl(PR_SET_SECCOMP, ctypes.c_ulong(SECCOMP_MODE_FILTER),
               struct.pack("HP", len(steps), ctypes.addressof(code)))
    # Without the filter, this empty range fails with EINVAL.
    libc.syscall(CLOSE_RANGE, 1, 0, 0)
    assert ctypes.get_errno() == error, "the seccomp filter is not in force"

"""Counts the live heap of a broker with the library of heap.c."""

import mmap
import os
import pathlib

from tests.support.broker import IS_SANITIZED, PROGRAM

LIBRARY = os.environ.get(
    "TROUPE_TEST_HEAP_LIBRARY",
    str(pathlib.Path(PROGRAM).parent.parent / "tests/support/libserver_heap.so"))
OWN, PEAK, ROCKSDB = range(3)


class Heap:
    """The counts of the process that starts with `environment`, in bytes.

    AddressSanitizer has its own allocator, so all counts of a sanitized broker stay 0.
    """

    def __init__(self, file: pathlib.Path) -> None:
        assert os.path.exists(LIBRARY), f"{LIBRARY} is missing: build the target server_heap"
        self.environment = {} if IS_SANITIZED else {"LD_PRELOAD": LIBRARY,
                                                    "TROUPE_TEST_HEAP": str(file)}
        file.write_bytes(bytes(3 * 8))
        with open(file, "r+b") as opened:
            self.counts = memoryview(mmap.mmap(opened.fileno(), 0)).cast("q")
        self.level = 0

    def own(self) -> int:
        """The bytes that are allocated now, without those of RocksDB."""
        return self.counts[OWN]

    def rocksdb(self) -> int:
        return self.counts[ROCKSDB]

    def reset_peak(self) -> None:
        self.level = self.counts[PEAK] = self.own()

    def peak(self) -> int:
        """The largest rise of `own` since `reset_peak`."""
        return self.counts[PEAK] - self.level

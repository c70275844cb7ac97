"""Changes bytes of a data directory, as a failing disk would."""

import pathlib
import random

BLOCK = 4096


def flip(file: pathlib.Path, at: int) -> None:
    with open(file, "r+b") as opened:
        opened.seek(at)
        old = opened.read(1)
        opened.seek(at)
        opened.write(bytes([old[0] ^ 0xFF]))


def segments_of(data_dir: pathlib.Path) -> list[pathlib.Path]:
    """The segment files that have records, if they are not encrypted. The newest is the last."""
    return sorted(x for x in (data_dir / "log.db").glob("*.segment") if written_bytes(x))


def written_bytes(segment: pathlib.Path) -> int:
    return len(segment.read_bytes().rstrip(b"\0"))


def flip_entry(data_dir: pathlib.Path, payload: bytes) -> None:
    """Damages the log entry with that payload."""
    found = [(x, at) for x in segments_of(data_dir) if (at := x.read_bytes().find(payload)) >= 0]
    assert found, f"no log entry has {payload!r}"
    flip(*found[0])


def zero_last_block(data_dir: pathlib.Path) -> None:
    segment = segments_of(data_dir)[-1]
    end = written_bytes(segment)
    with open(segment, "r+b") as opened:
        opened.seek(max(end - BLOCK, 0))
        opened.write(bytes(min(end, BLOCK)))


def flip_manifest(database: pathlib.Path) -> None:
    """Keeps log.db or state.db from opening."""
    flip(max(database.glob("MANIFEST-*")), 100)


def picture(number: int) -> bytes:
    """A payload that the state stores uncompressed, in a file of large values."""
    return random.Random(number).randbytes(100_000)


def flip_stored(data_dir: pathlib.Path, payload: bytes) -> None:
    """Damages the row with that payload, which a start has moved into a file. A second call
    undoes that."""
    middle = payload[len(payload) // 2:][:16]
    found = [(x, at) for x in (data_dir / "state.db").iterdir()
             if x.suffix in (".blob", ".sst") and (at := x.read_bytes().find(middle)) >= 0]
    assert found, "no file of the state has that payload"
    for file, at in found:
        flip(file, at + len(middle))


def set_aside(data_dir: pathlib.Path) -> list[pathlib.Path]:
    """The folders of the finished repairs."""
    return sorted(x.parent for x in data_dir.glob("set-aside-*/damage"))

"""Writes archives as `emqx ctl data export` does."""

import io
import itertools
import struct
import tarfile
from collections.abc import Iterable
from typing import Any

TOP = "emqx-export-2026-01-01-00-00-00.000/"
FIELDS = {"emqx_authn_mnesia": "user_id password_hash salt is_superuser", "emqx_acl": "who rules",
          "emqx_banned": "who by reason at until"}


def term(x: Any) -> bytes:
    """Erlang's external format. A `str` is an atom, and a `bytearray` is encoded already."""
    if isinstance(x, bytearray):
        return bytes(x)
    if isinstance(x, str):
        return struct.pack("BB", 119, len(x)) + x.encode()
    if isinstance(x, bytes):
        return struct.pack(">BI", 109, len(x)) + x
    if isinstance(x, int):
        return struct.pack(">Bi", 98, x)
    items = b"".join(map(term, x))
    if isinstance(x, tuple):
        return struct.pack("BB", 104, len(x)) + items
    return (struct.pack(">BI", 108, len(x)) + items if x else b"") + b"j"


def item(x: Any) -> bytes:
    body = b"\x83" + term(x)
    return struct.pack(">I", len(body)) + b"bWLA" + bytes(16 * (len(body) >= 65528)) + body


def backup(table: str, rows: Iterable[tuple[Any, ...]], fields: str = "") -> bytes:
    head = [("log_header", "backup_log"),
            ("schema", table, [("attributes", (fields or FIELDS[table]).split())])]
    terms = itertools.chain(head, ((table, *row) for row in rows))
    return b"\x01\x02\x03\x04cXM\x0b" + b"".join(map(item, terms))


def archive(settings: str, *more: tarfile.TarInfo, meta: bytes = b'version = "5.8.0"\n',
            **tables: bytes | None) -> bytes:
    """A table that is not given is empty, and one that is None is missing."""
    files = {"META.hocon": meta, "cluster.hocon": settings.encode()}
    for name, content in {**{x: backup(x, []) for x in FIELDS}, **tables}.items():
        if content is not None:
            files["mnesia/" + name] = content
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w:gz", compresslevel=1) as tar:
        for name, content in files.items():
            entry = tarfile.TarInfo(TOP + name)
            entry.size = len(content)
            tar.addfile(entry, io.BytesIO(content))
        for entry in more:
            tar.addfile(entry, io.BytesIO(bytes(entry.size)))
    return out.getvalue()

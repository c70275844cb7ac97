"""Reads and fills the audit log."""

import json
from typing import Any

from tests.support.api import Api
from tests.support.broker import troupe

Entry = dict[str, Any]


def entries(api: Api, query: str = "", limit: int = 1000) -> list[Entry]:
    """All matching entries, the newest first."""
    rows: list[Entry] = []
    cursor = ""
    while True:
        page = api.get(f"/audit?limit={limit}{cursor}" + (f"&{query}" if query else ""))
        rows += page["data"]
        if not page["meta"]["hasnext"]:
            return rows
        cursor = f"&cursor={page['meta']['cursor']}"


def send_commands(person: Api, numbers: range) -> None:
    """Each message of a dashboard user is an entry. Nobody may have subscribed to them."""
    person.post("/publish/bulk", [{"topic": f"cmd/atm-{x}", "payload": ""} for x in numbers], 202)


def export_changes(data_dir: object, *options: object) -> list[Entry]:
    done = troupe("data", "export", "--changes", "--data-dir", data_dir, *options)
    assert done.returncode == 0, done
    return [json.loads(x) for x in done.stdout.splitlines()]

"""Reads where the shards are from the JSON of `troupe ctl cluster status`.

The status is empty or incomplete while a node starts. It then describes no shard.
"""

from typing import Any

Status = dict[str, Any]


def voters(status: Status) -> dict[int, set[str]]:
    return {x["shard"]: {one["node"] for one in x["replicas"] if one["voter"]}
            for x in status.get("shards", ())}


def leaders(status: Status) -> dict[int, str]:
    """A shard without a leader is left out."""
    return {x["shard"]: x["leader"] for x in status.get("shards", ()) if x["leader"]}


def moves(status: Status) -> list[dict[str, Any]]:
    return list(status.get("placement", {}).get("moves", ()))


def members(status: Status) -> set[str]:
    return {x["node"] for x in status.get("nodes", ())}


def is_settled(status: Status) -> bool:
    """No move is running or due, and each shard has a leader and exactly the planned replicas."""
    return bool(status.get("placement", {}).get("settled")) and all(
        x["leader"] and all(one["voter"] for one in x["replicas"])
        and {one["node"] for one in x["replicas"]} == set(x["placed_on"])
        for x in status["shards"])

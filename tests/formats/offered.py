#!/usr/bin/env python3
"""Prints what a program offers to users, scripts and dashboards, as JSON.

    TROUPE_PROGRAM=troupe tests/formats/offered.py > tests/formats/offered.json

The committed list is that of a released program: `offered_test.py` says what
the program of today lacks of it. Write it anew from each release, never from a
build that is on its way to one.
"""

import contextlib
import json
import re
import sys
import threading
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

from tests.support.broker import Broker, ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.help import commands
from tests.support.waiting import wait_until

# The pages of HTTP are found by asking for them: a new one has to be added.
ROUTES = ("/status", "/status?format=json", "/metrics")
# What the configuration is, and what it becomes before a reload.
BEFORE = "mqtt.max_inflight = 31\nnode.worker_threads = 2\n"
AFTER = "mqtt.max_inflight = 30\nnode.worker_threads = 3\n"


def offered_commands() -> dict[str, dict[str, list[str]]]:
    """By path: names of options, and of places for arguments."""
    return {x.path: {"options": x.options, "places": x.places}
            for x in commands()}


def offered_settings() -> dict[str, dict[str, str]]:
    """By full name: default, and type with range, as the reference has them."""
    found: dict[str, dict[str, str]] = {}
    section = ""
    for line in troupe("config", "docs").stdout.splitlines():
        if title := re.match(r"## (?:`\[(.*)\]`|Outside sections)$", line):
            section = title[1] + "." if title[1] else ""
        elif row := re.match(r"\| `([^`]+)` \| `(.*?)` \| (.*?) \| (?:hot|cold)"
                             r" \|", line):
            found[section + row[1]] = {"default": row[2], "type": row[3]}
    return found


def offered_metrics() -> dict[str, dict[str, str]]:
    """By name: type and label."""
    rows = re.findall(r"^\| `([^`]+)` \| (\w+) \| (.*?) \|",
                      troupe("metrics", "docs").stdout, re.M)
    return {name: {"type": kind, "label": label} for name, kind, label in rows}


def keys_of(value: Any, path: str = "") -> Iterator[tuple[str, str]]:
    """Each place of an answer with the kind of its value, `[]` for any of a
    list."""
    if path and isinstance(value, (dict, list)):
        yield path, "list" if isinstance(value, list) else "object"
    if isinstance(value, dict):
        for key, x in value.items():
            yield from keys_of(x, f"{path}.{key}" if path else key)
    elif isinstance(value, list):
        for x in value:
            yield from keys_of(x, path + "[]")
    elif value is None:
        yield path, "null"
    else:
        kind = "number" if isinstance(value, (int, float)) else "string"
        yield path, "boolean" if isinstance(value, bool) else kind


def merged(*answers: Any) -> dict[str, str]:
    """The places of all answers; null only where nothing else was seen."""
    found: dict[str, str] = {}
    for answer in answers:
        for path, kind in keys_of(answer):
            if found.get(path, "null") == "null":
                found[path] = kind
    return dict(sorted(found.items()))


@contextlib.contextmanager
def traffic(port: int | None) -> Iterator[None]:
    """Messages without end while the context lasts."""
    ends = threading.Event()

    def publish() -> None:
        with Client(port).connect("busy") as client:
            while not ends.wait(0.02):
                client.publish_acked("t/busy", b"x")
    thread = threading.Thread(target=publish)
    thread.start()
    try:
        yield
    finally:
        ends.set()
        thread.join()


def full_top(broker: Broker) -> dict[str, Any] | None:
    """The answer of `ctl top`, if it shows a sender, a topic and a queue at this moment."""
    answer: dict[str, Any] = broker.ask_whole("top", "--once")
    lists = ("clients_by_bytes", "clients_by_messages", "topics", "longest_queues")
    return answer if all(answer[name] for name in lists) else None


def fill(broker: Broker) -> list[Client]:
    """Something for every answer. @returns clients that stay connected."""
    port = broker.port
    with Client(port).connect("away", expiry=3600) as away:
        away.subscribe("t/#", 1)
        away.subscribe("$share/g/t/+", 1)
    here = Client(port).connect("here", expiry=3600, user="somebody")
    here.subscribe("t/+", 1)
    broker.ask("trace", "start", "all", "--topic", "#")
    publisher = Client(port).connect("publisher")
    for i in range(3):
        publisher.publish_acked(f"t/{i}", b"x", retain=True)
    time.sleep(0.05)  # beyond slow_subs.threshold
    here.take(3)
    here.ping()
    return [here, publisher]


def answers_of(broker: ConfiguredBroker) -> dict[str, dict[str, str]]:
    """By command: the places of what `ctl --json` answers."""
    kept = fill(broker)
    try:
        until = time.monotonic() + 30
        while (not broker.ask("backlog") or not broker.ask("alarms")
               or not broker.ask("slow")) and time.monotonic() < until:
            time.sleep(0.05)
        broker.configuration.write_text(AFTER)
        asked: dict[str, list[tuple[str, ...]]] = {
            name: [tuple(name.split())] for name in (
                "status", "clients list", "subscriptions", "topics",
                "retained list", "listeners list", "hops", "slow",
                "alarms", "trace list", "backlog", "groups list", "log level")}
        asked |= {
            "clients show": [("clients", "show", x) for x in ("here", "away")],
            "retained show": [("retained", "show", "t/1")],
            "publish": [("publish", "t/1", "--qos", "1")],
            "ban add": [("ban", "add", "clientid", "x", "--for", "1h",
                         "--reason", "y")],
            "ban list": [("ban", "list")],
            "ban delete": [("ban", "delete", "clientid", "x")],
            "config diff": [("config", "diff", str(broker.configuration))],
            "groups create": [("groups", "create", "g", "u")],
            "groups delete": [("groups", "delete", "g", "u")],
            "trace start": [("trace", "start", "other", "--client", "x")],
            "trace stop": [("trace", "stop", "all")],
            "trace delete": [("trace", "delete", "all")],
            "retained delete": [("retained", "delete", "t/1")],
            "clients kick": [("clients", "kick", "publisher")],
            "clients disconnect": [("clients", "disconnect", "here",
                                    "--discard")],
            "listeners stop": [("listeners", "stop", "tcp:default")],
            "listeners start": [("listeners", "start", "tcp:default")],
            "reload": [("reload",)],
            "backup": [("backup", str(broker.directory / "backup"))],
        }
        with traffic(broker.port):
            found = {"ctl top": merged(wait_until(lambda: full_top(broker), "top stays empty"))}
        for name, questions in asked.items():
            found["ctl " + name] = merged(*(broker.ask_whole(*words)
                                            for words in questions))
        return found
    finally:
        for x in kept:
            x.socket.close()


def offered_routes(broker: Broker) -> dict[str, dict[str, Any]]:
    """By path: status, type of the content, and the places of JSON."""
    found = {}
    for route in ROUTES:
        url = f"http://127.0.0.1:{broker.http_port}{route}"
        with urllib.request.urlopen(url, timeout=10) as answer:
            kind = answer.headers["Content-Type"]
            text = answer.read().decode()
            found[route] = {"status": answer.status, "type": kind}
        if kind == "application/json":
            found[route]["keys"] = merged(json.loads(text))
    return found


def topics_of(broker: Broker) -> list[str]:
    """What the broker publishes about itself, below $SYS/."""
    with Client(broker.port).connect("watcher") as watcher:
        watcher.subscribe("$SYS/#")
        until = time.monotonic() + 2.5  # two of the intervals
        found = set()
        while time.monotonic() < until:
            found.add(watcher.take(1)[0][0])
    return sorted(found)


def offered() -> dict[str, Any]:
    made: dict[str, Any] = {
        "commands": offered_commands(), "settings": offered_settings(),
        "metrics": offered_metrics()}
    with ConfiguredBroker(
            BEFORE, "storage.low_space=1048576MB", "storage.full_space=0",
            "storage.flush_interval=100ms", "storage.sweep_interval=1s",
            "sys_topics.sys_msg_interval=1s",
            "sys_topics.sys_heartbeat_interval=1s", "slow_subs.enable=true",
            "slow_subs.threshold=1ms", "allow_anonymous=true",
            "shards.count=2", http=True) as broker:
        made["routes"] = offered_routes(broker)
        made["topics"] = topics_of(broker)
        made["answers"] = answers_of(broker)
        broker.end()
        shown = troupe("data", "show", "--json", "--data-dir", broker.data_dir)
        made["answers"]["data show"] = merged(json.loads(shown.stdout))
    return made


def as_text(all_of_it: dict[str, Any]) -> str:
    """JSON with a line for each name, so that a difference can be read."""
    parts = []
    for part, found in all_of_it.items():
        rows = ([json.dumps(x) for x in found] if isinstance(found, list) else
                [f"{json.dumps(k)}: {json.dumps(x)}" for k, x in found.items()])
        begin, end = ("[", "]") if isinstance(found, list) else ("{", "}")
        parts.append(f'"{part}": {begin}\n ' + ",\n ".join(rows) + f"\n{end}")
    return "{\n" + ",\n".join(parts) + "\n}\n"


if __name__ == "__main__":
    sys.stdout.write(as_text(offered()))

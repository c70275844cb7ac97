#!/usr/bin/env python3
"""Whether all that a released program offered is still there.

Additions are fine. What is missing or has become something else breaks a
script, a dashboard or a configuration that somebody has.
"""

import json
import pathlib
import re
import unittest
from typing import Any

from tests.formats import offered

RELEASED = pathlib.Path(__file__).parent / "offered.json"
# Differences that are meant, as the test words them, with the reason.
MEANT: dict[str, str] = {
    'settings: the default of mqtt.session_expiry_interval is "infinity", not "2h"':
        "A night offline lost the commands and the subscriptions.",
    'settings: the default of durable.dead_letter_max_bytes is "infinity", not "1024MB"':
        "It skipped dead letters although the disk had room.",
    'settings: the default of mqtt.max_mqueue_len is "auto", not 1000':
        "It dropped acknowledged messages.",
    'settings: the default of mqtt.max_mqueue_bytes is "auto", not "16MB"':
        "It dropped acknowledged messages.",
    'settings: the default of overload.node_bytes is "auto", not "512MB"':
        "One queue could fill the memory of a small machine.",
    'settings: the default of retainer.max_payload_size is "256MB", not "1MB"':
        "A larger message was acknowledged, and not retained.",
    "settings: auth.test_method is gone": "It had no effect.",
}

UNITS = {"": 1.0, "B": 1, "KB": 2**10, "MB": 2**20, "GB": 2**30, "ms": 1e-3,
         "s": 1, "m": 60, "h": 3600, "d": 86_400}


def read_type(text: str) -> tuple[str, set[str], tuple[float, float] | None]:
    """Of a setting, as the reference has it: the kind, words that are taken,
    and the range."""
    if text.startswith("one of "):
        return "word", set(text[7:].split(", ")), None
    words = set(re.findall(r"or `(\w+)`", text))
    number = r"(-?[\d.]+)(\w*)"
    bounds = re.search(rf", {number} to {number}", text)
    if not bounds:
        return text.split(",")[0], words, None
    low, low_unit, high, high_unit = bounds.groups()
    return text.split(",")[0], words, (float(low) * UNITS[low_unit],
                                       float(high) * UNITS[high_unit])


def narrower(before: str, now: str) -> bool:
    """Whether a value that was taken may be refused."""
    kind, words, bounds = read_type(before)
    kind_now, words_now, bounds_now = read_type(now)
    if kind != kind_now or not words <= words_now:
        return True
    if bounds_now is None:
        return False
    return (bounds is None or bounds_now[0] > bounds[0]
            or bounds_now[1] < bounds[1])


def lacks(before: dict[str, Any], now: dict[str, Any]) -> list[str]:
    """What was offered before and is not now, a line for each thing."""
    found = []

    def compare(part: str) -> list[tuple[str, Any, Any]]:
        for name in before[part].keys() - now[part].keys():
            found.append(f"{part}: {name} is gone")
        return [(name, x, now[part][name]) for name, x in before[part].items()
                if name in now[part]]

    for name, x, y in compare("commands"):
        found += [f"commands: {name} has no {option}"
                  for option in x["options"] if option not in y["options"]]
        if x["places"] != y["places"][:len(x["places"])]:
            found.append(f"commands: {name} takes {y['places']}, "
                         f"not {x['places']}")
    for name, x, y in compare("settings"):
        if x["default"] != y["default"]:
            found.append(f"settings: the default of {name} is {y['default']}, "
                         f"not {x['default']}")
        if narrower(x["type"], y["type"]):
            found.append(f"settings: {name} takes {y['type']}, not {x['type']}")
    for name, x, y in compare("metrics"):
        if x != y:
            found.append(f"metrics: {name} is {y}, not {x}")
    for name, x, y in compare("routes"):
        if (x["status"], x["type"]) != (y["status"], y["type"]):
            found.append(f"routes: {name} is {y}, not {x}")
        found += lost_keys(f"routes: {name}", x.get("keys", {}),
                           y.get("keys", {}))
    for name, x, y in compare("answers"):
        found += lost_keys(f"answers: {name}", x, y)
    found += [f"topics: {x} is gone"
              for x in sorted(set(before["topics"]) - set(now["topics"]))]
    return found


def lost_keys(where: str, before: dict[str, str],
              now: dict[str, str]) -> list[str]:
    """@param before  kinds of values by key; null: none was seen."""
    return ([f"{where} has no {key}" for key in before if key not in now]
            + [f"{where}: {key} is a {now[key]}, not a {kind}"
               for key, kind in before.items()
               if key in now and kind not in ("null", now[key])])


class OfferedTest(unittest.TestCase):
    def test_nothing_is_lacking_that_was_released(self) -> None:
        before = json.loads(RELEASED.read_text())
        missing = lacks(before, offered.offered())
        self.assertEqual("", "\n".join(x for x in missing if x not in MEANT))
        # A reason for what is no difference any more only misleads.
        self.assertEqual([], [x for x in MEANT if x not in missing])

    def test_what_is_taken_away_or_changed_is_noticed(self) -> None:
        before = json.loads(RELEASED.read_text())
        now = json.loads(RELEASED.read_text())
        self.assertEqual([], lacks(before, now))
        now["commands"]["troupe serve"]["options"].remove("--config")
        now["commands"]["troupe ctl publish"]["places"] = ["FILE", "TOPIC"]
        del now["commands"]["troupe ctl top"]
        now["settings"]["mqtt.max_inflight"]["default"] = "33"
        now["settings"]["mqtt.max_packet_size"]["type"] = "size, 32B to 255MB"
        now["settings"]["mqtt.server_keepalive"]["type"] = \
            "integer, 1 to 65535 seconds"
        now["settings"]["log.format"]["type"] = "one of text, xml"
        now["metrics"]["troupe_bytes_sent"]["type"] = "gauge"
        now["routes"]["/status?format=json"]["keys"].pop("node_name")
        now["answers"]["ctl status"]["uptime"] = "string"
        now["topics"].pop()
        found = "\n".join(lacks(before, now))
        for part in ("troupe serve has no --config", "publish takes",
                     "troupe ctl top is gone", "max_inflight is 33, not 32",
                     "max_packet_size takes", "server_keepalive takes",
                     "log.format takes", "troupe_bytes_sent is",
                     "has no node_name", "uptime is a string, not a number",
                     "topics: $SYS/"):
            self.assertIn(part, found)
        self.assertEqual(11, len(found.splitlines()), found)

    def test_additions_and_wider_ranges_are_none_of_it(self) -> None:
        before = json.loads(RELEASED.read_text())
        now = json.loads(RELEASED.read_text())
        now["commands"]["troupe new"] = {"options": [], "places": []}
        now["commands"]["troupe serve"]["options"].append("--new")
        now["settings"]["mqtt.max_inflight"]["type"] = \
            "integer, 0 to 1000000 messages, or `infinity`"
        now["settings"]["log.format"]["type"] = "one of text, json, xml"
        now["answers"]["ctl status"]["new"] = "string"
        now["answers"]["ctl clients list"]["data[].tls_version"] = "string"
        self.assertEqual([], lacks(before, now))


if __name__ == "__main__":
    unittest.main()

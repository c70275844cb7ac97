#!/usr/bin/env python3
"""The timeline of a device, the log of discarded messages, and the history of alarms."""

import json
import signal
import unittest
import urllib.parse
from typing import Any

from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.devices import Registry
from tests.support.packets import DISCONNECT
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

SETTINGS = ("allow_anonymous=true", "shards.count=4", "storage.flush_interval=1s",
            OPEN_HEAD_OFFICE)
BAD_PASSWORD = 0x86
#: The alarm `implicit_head_office` lasts while a tenant exists.
TENANT_ALARM = "implicit_head_office"


def events_of(api: Api, name: str, query: str = "") -> list[Any]:
    """The oldest first; empty during an election."""
    status, timeline, _ = api.ask("GET", f"/devices/{name}/events{query}")
    return list(reversed(timeline["data"])) if status == 200 else []


def wait_for_events(api: Api, name: str, *wanted: tuple[str, str | None]) -> None:
    """Waits for exactly these events with their reasons."""
    def seen() -> list[tuple[str, str | None]]:
        return [(x["event"], x["reason"]) for x in events_of(api, name)]
    eventually(lambda: seen() == list(wanted), seen)


def alarms_of(api: Api, active: bool) -> list[tuple[str, str]]:
    rows = api.get(f"/alarms?activated={str(active).lower()}")["data"]
    return sorted((x["node"], x["name"]) for x in rows if x["name"] == TENANT_ALARM)


def leave(client: Client) -> None:
    client.send(DISCONNECT << 4)
    assert client.receive() is None
    client.socket.close()


class OneNode(unittest.TestCase):
    def setUp(self) -> None:
        self.broker = self.enterContext(Broker(*SETTINGS, http=True))
        self.key = administrator(self.broker)
        self.api = self.enterContext(Api(self.broker, self.key))
        self.registry = Registry(self.api)

    def kill_and_restart(self) -> None:
        self.broker.end(signal.SIGKILL)
        self.broker = self.enterContext(
            Broker(*SETTINGS, directory=self.broker.directory, http=True))
        self.api = self.registry.api = self.enterContext(Api(self.broker, self.key))

    def client(self, name: str, **options: Any) -> Any:
        return self.enterContext(Client(self.broker.port)).connect(name, **options)

    def test_the_timeline_tells_why_a_command_did_not_arrive(self) -> None:
        self.registry.device("atm-1")
        port = self.broker.port
        device = self.enterContext(self.registry.connect(port, "atm-1", subscribe=False,
                                                         clean=False, expiry=3_600))
        device.subscribe("cmd/atm-1", 1)
        leave(device)
        self.assertEqual(0, self.client("backend").publish_acked("cmd/atm-1", b"reboot"))
        # This connection acknowledges nothing, and shortens the session.
        self.enterContext(self.registry.connect(port, "atm-1", subscribe=False, clean=False,
                                                expiry=1)).socket.close()
        story = [("created", None), ("connected", None), ("disconnected", "normal"),
                 ("connected", None), ("disconnected", "tcp_closed")]
        eventually(lambda: events_of(self.api, "atm-1", "?event=messages_discarded"),
                   lambda: events_of(self.api, "atm-1"))
        for _ in range(3):
            self.client("atm-1", user="atm-1", password="wrong", code=BAD_PASSWORD)
        eventually(lambda: events_of(self.api, "atm-1", "?event=login_refused"), "no refusal")

        self.kill_and_restart()
        events = events_of(self.api, "atm-1")
        self.assertEqual(story, [(x["event"], x["reason"]) for x in events[:5]])
        later = {x["event"]: x for x in events[5:]}
        self.assertCountEqual(["session_expired", "messages_discarded", "login_refused"],
                              [x["event"] for x in events[5:]])
        self.assertEqual(("session_ended", {"count": "1"}), (
            later["messages_discarded"]["reason"], later["messages_discarded"]["details"]))
        self.assertEqual(("bad_user_name_or_password", "127.0.0.1"), (
            later["login_refused"]["reason"], later["login_refused"]["address"]))
        printed = self.broker.ctl("device", "events", "atm-1", "--event", "login_refused").stdout
        self.assertIn("no credential of the device fits", printed)
        self.assertNotIn("tcp_closed", printed)

    def test_filters_rights_and_bad_input(self) -> None:
        self.registry.device("atm-1")
        self.api.put("/devices/atm-1", {"group": self.registry.group("west")})
        self.api.post("/devices/atm-1/shadow", {"state": {"desired": {"limit": 500}}})
        _, changed, desired = events_of(self.api, "atm-1")
        self.assertEqual(({"group": "west"}, {"keys": "limit"}),
                         (changed["details"], desired["details"]))
        moment = urllib.parse.quote(desired["time"])
        self.assertEqual([desired], events_of(
            self.api, "atm-1", f"?from={moment}&event=job&event=desired_changed"))
        self.assertEqual([changed, desired],
                         events_of(self.api, "atm-1", "?event=changed,desired_changed"))
        self.assertEqual(3, len(events_of(self.api, "atm-1", "?from=1h")))
        for query in (f"from={moment}&to={moment}", "to=2001-01-01T00:00:00+08:00"):
            self.assertEqual({"data": []}, self.api.get(f"/devices/atm-1/events?{query}"))

        key = self.broker.ctl("api-key", "create", "viewer", "--role", "viewer").stdout.strip()
        viewer = self.enterContext(Api(self.broker, key))
        eventually(lambda: events_of(viewer, "atm-1"), "the viewer sees no events")
        self.assertEqual({}, events_of(viewer, "atm-1")[-1]["details"])

        self.api.get("/devices/nobody/events", 404)
        for query, cause in (("from=yesterday", "from has to be a time"),
                             ("to=2026-13-01T00:00:00Z", "to has to be a time"),
                             (f"from={moment}&to=2001-01-01T00:00:00Z", "earlier"),
                             ("event=online", "connected"), ("event=job,online", "not online")):
            self.assertIn(cause, self.api.get(f"/devices/atm-1/events?{query}", 400)["message"])
        refused = self.broker.ctl("device", "events", "atm-1", "--event", "online")
        self.assertIn('there is no event "online"', refused.stderr)

    def test_each_client_that_loses_messages_is_counted_and_named(self) -> None:
        names = [f"till/{i}" for i in range(30)]  # more than log.rate_limit allows
        for name in names:
            till = self.client(name, clean=False, expiry=3_600)
            till.subscribe("prices/#", 1)
            leave(till)
        reader = self.client("reader", clean=False, expiry=3_600)
        reader.subscribe("prices/#", 1)
        backend = self.client("backend")
        for i in range(5):
            self.assertEqual(0, backend.publish_acked(f"prices/{i}", b"1"))
        reader.take(5)
        reader.ping()
        self.client("reader")  # It has acknowledged everything, so it loses nothing.
        self.assertEqual(0, self.broker.ctl("clients", "disconnect", names[0], "--discard")
                         .returncode)
        for name in names[1:]:
            self.client(name)

        def logged() -> dict[str, int]:
            counts: dict[str, int] = {}
            for line in self.broker.log().splitlines():
                if "messages.discarded: discarded " in line:
                    name = line.split(" client=")[1].split()[0]
                    count = int(line.split(": discarded ")[1].split()[0])
                    counts[name] = counts.get(name, 0) + count
            return counts
        eventually(lambda: logged() == dict.fromkeys(names, 5), logged)
        self.assertEqual(150, self.broker.metric("troupe_delivery_dropped_session_ended"))

    def test_the_history_of_alarms_survives_a_crash_until_it_is_cleared(self) -> None:
        self.assertEqual(0, self.broker.ctl("tenant", "create", "north").returncode)
        one = [("troupe", TENANT_ALARM)]

        def wait_until_raised_and_stored(marker: str) -> None:
            """The check that raises an alarm also proposes it, before the marker."""
            eventually(lambda: alarms_of(self.api, True) == one, "no alarm")
            self.assertEqual(0, self.broker.ctl("tenant", "create", marker).returncode)

        wait_until_raised_and_stored("south")
        self.api.post("/alarms/force_deactivate", {"name": TENANT_ALARM}, 204)
        self.assertEqual(one, alarms_of(self.api, False))
        wait_until_raised_and_stored("west")

        self.kill_and_restart()
        eventually(lambda: alarms_of(self.api, False) == 2 * one,
                   lambda: alarms_of(self.api, False))
        self.api.delete("/alarms")
        self.kill_and_restart()
        self.assertLessEqual(len(alarms_of(self.api, False)), 1)  # the one of the last crash


@long_tier
class InCluster(unittest.TestCase):
    def test_the_other_nodes_have_the_events_and_alarms_of_a_killed_node(self) -> None:
        cluster = self.enterContext(
            Cluster(*SETTINGS, TOLERATE_SLOW_DISKS, TOLERATE_STALLS, http=True))
        a, _, c = cluster.nodes
        api = self.enterContext(Api(a, administrator(a)))
        registry = Registry(api)
        registry.device("atm-1")
        device = self.enterContext(registry.connect(c.mqtt_port, "atm-1", subscribe=False,
                                                    clean=False, expiry=3_600))
        device.subscribe("cmd/atm-1", 1)
        wait_for_events(api, "atm-1", ("created", None), ("connected", None))
        self.assertEqual(0, a.ctl("tenant", "create", "north").returncode)
        everywhere = [(x, TENANT_ALARM) for x in "abc"]
        eventually(lambda: alarms_of(api, True) == everywhere, lambda: alarms_of(api, True))
        api.post("/alarms/force_deactivate", {"name": TENANT_ALARM}, 204)
        eventually(lambda: alarms_of(api, False) == everywhere, lambda: alarms_of(api, False))

        c.kill()
        story = [("created", None), ("connected", None), ("disconnected", "node_down")]
        wait_for_events(api, "atm-1", *story)
        self.assertEqual(everywhere, alarms_of(api, False))
        answer = a.ctl_with_retries("--json", "alarms", "--history", "--all-nodes")
        listed = json.loads(answer.stdout)["data"]  # The exit code says that c is missing.
        self.assertEqual(everywhere, sorted((x["node"], x["name"]) for x in listed
                                            if x["name"] == TENANT_ALARM))

        backend = self.enterContext(Client(a.mqtt_port)).connect("backend")
        self.assertEqual(0, backend.publish_acked("cmd/atm-1", b"reboot"))
        eventually(lambda: a.ctl("clients", "disconnect", "atm-1", "--discard").returncode == 0,
                   "the session cannot be deleted")
        wait_for_events(api, "atm-1", *story, ("messages_discarded", "session_ended"))


if __name__ == "__main__":
    unittest.main()

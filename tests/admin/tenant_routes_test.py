#!/usr/bin/env python3
"""Every route of the OpenAPI document with a tenant's key and dashboard user.

A closed route must answer 403. Each open route is called on the caller's own objects, and on
those of another tenant and of the head office, which it must neither show nor change.
"""

import base64
import json
import re
import unittest
import urllib.parse
from typing import Any

from tests.support.api import log_in
from tests.support.api_access import api_with_key, response_of
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.devices import Registry
from tests.support.streams import SMALL
from tests.support.tenants import ANY_CLAIMS, USERS, listeners_of
from tests.support.waiting import wait_until

#: The caller's tenant is `own`. All names and payloads of the others contain one of these.
FOREIGN = ("rival", "office")
OWNERS = ("own", *FOREIGN)
#: operator_tenants_test.py probes the routes for keys, dashboard users and their logins.
OPERATOR_ROUTES = re.compile(r"/(api_key|users|logout)(/|$)")

Call = tuple[str, Any]  # the target and the body


def quote(text: str) -> str:
    return urllib.parse.quote(text, safe="")


def calls_on(owner: str, delayed_id: str) -> dict[str, Call]:
    """For each open route that names an object, a call by the tenant `own` on one of `owner`."""
    client = f"/clients/{owner}-live"
    # From the caller's point of view, the full name is the only way to another's topic.
    topic = quote("t" if owner == "own" else f"{owner}/t")
    extra = {"topic": "extra", "qos": 1}
    return {
        "GET /clients/{clientid}": (client, None),
        "GET /clients/{clientid}/subscriptions": (f"{client}/subscriptions", None),
        "GET /clients/{clientid}/mqueue_messages": (f"/clients/{owner}-away/mqueue_messages", None),
        "GET /clients/{clientid}/inflight_messages": (f"{client}/inflight_messages", None),
        "POST /clients/{clientid}/subscribe": (f"{client}/subscribe", extra),
        "POST /clients/{clientid}/unsubscribe": (f"{client}/unsubscribe", {"topic": "extra"}),
        "POST /clients/{clientid}/subscribe/bulk": (f"{client}/subscribe/bulk", [extra]),
        "POST /clients/{clientid}/unsubscribe/bulk": (f"{client}/unsubscribe/bulk",
                                                      [{"topic": "t"}]),
        "GET /topics/{topic}": (f"/topics/{topic}", None),
        "GET /mqtt/retainer/message/{topic}": (f"/mqtt/retainer/message/{topic}", None),
        "DELETE /mqtt/retainer/message/{topic}": (f"/mqtt/retainer/message/{topic}", None),
        "GET /mqtt/delayed/messages/{node}/{msgid}": (f"/mqtt/delayed/messages/n/{delayed_id}",
                                                      None),
        "DELETE /mqtt/delayed/messages/{node}/{msgid}": (f"/mqtt/delayed/messages/n/{delayed_id}",
                                                         None),
        "DELETE /mqtt/delayed/messages/{topic}": (f"/mqtt/delayed/messages/{topic}", None),
        "GET /authentication/{id}/users/{user_id}": (f"{USERS}/{owner}-user", None),
        "PUT /authentication/{id}/users/{user_id}": (f"{USERS}/{owner}-user",
                                                     {"is_superuser": True}),
        "DELETE /authentication/{id}/users/{user_id}": (f"{USERS}/{owner}-user", None),
        "GET /files/{name}": (f"/files/{owner}-file", None),
        "GET /files/{name}/download": (f"/files/{owner}-file/download", None),
        "DELETE /files/{name}": (f"/files/{owner}-file", None),
        "GET /stream/{name}": (f"/stream/{owner}-stream", None),
        "GET /stream/{name}/messages": (f"/stream/{owner}-stream/messages", None),
        "PUT /stream/{name}": (f"/stream/{owner}-stream", {"data_retention_period": "1h"}),
        "DELETE /stream/{name}": (f"/stream/{owner}-stream", None),
        "GET /device_groups/{id}": (f"/device_groups/{owner}-group", None),
        "PUT /device_groups/{id}": (f"/device_groups/{owner}-empty", {"parent": None}),
        "DELETE /device_groups/{id}": (f"/device_groups/{owner}-empty", None),
        "GET /devices/{name}": (f"/devices/{owner}-device", None),
        "PUT /devices/{name}": (f"/devices/{owner}-spare", {"enabled": False}),
        "GET /devices/{name}/credentials": (f"/devices/{owner}-device/credentials", None),
        "POST /devices/{device}/shadow": (f"/devices/{owner}-device/shadow", {"state": {}}),
        "GET /devices/{device}/shadow": (f"/devices/{owner}-device/shadow", None),
        "GET /devices/{device}/shadows": (f"/devices/{owner}-device/shadows", None),
        "DELETE /devices/{device}/shadow": (f"/devices/{owner}-device/shadow", None),
        "DELETE /devices/{name}": (f"/devices/{owner}-spare", None),
        "GET /devices/{name}/events": (f"/devices/{owner}-device/events", None),
        "GET /devices/{name}/jobs": (f"/devices/{owner}-device/jobs", None),
        "GET /jobs/{id}": (f"/jobs/{owner}-job", None),
        "GET /jobs/{id}/executions": (f"/jobs/{owner}-job/executions", None),
        "GET /jobs/{id}/preview": (f"/jobs/{owner}-job/preview", None),
        "PUT /jobs/{id}": (f"/jobs/{owner}-job", {"per_minute": 60}),
        **{f"POST /jobs/{{id}}/{action}": (f"/jobs/{owner}-job/{action}", None)
           for action in ("advance", "pause", "resume", "cancel")},
        "DELETE /jobs/{id}": (f"/jobs/{owner}-job", None),
        "GET /mt/ns/{ns}/config": (f"/mt/ns/{owner}/config", None),
        "GET /mt/ns/{ns}/client_count": (f"/mt/ns/{owner}/client_count", None),
        "GET /mt/ns/{ns}/metrics": (f"/mt/ns/{owner}/metrics", None),
        "POST /clients/{clientid}/disconnect": (f"{client}/disconnect", None),
        "DELETE /clients/{clientid}": (f"/clients/{owner}-away", None),
    }


#: For each list: the field that names a row, and all rows that the tenant `own` sees.
LISTS = {
    "GET /clients": ("clientid", ["own-away", "own-live"]),
    "GET /clients_v2": ("clientid", ["own-away", "own-live"]),
    "GET /subscriptions": ("topic", ["$share/g/work", "t", "t"]),
    "GET /groups": ("topic", ["work"]),
    "GET /topics": ("topic", ["$share/g/work", "t"]),
    "GET /mqtt/retainer/messages": ("topic", ["t"]),
    "GET /files": ("name", ["own-file"]),
    "GET /streams": ("name", ["own-stream"]),
    "GET /jobs": ("id", ["own-job"]),
    "GET /device_kinds": ("name", ["atm"]),
    "GET /device_groups": ("path", ["own-empty", "own-group"]),
    "GET /mqtt/delayed/messages": ("topic", ["t", "t"]),
    "GET /authentication/{id}/users": ("user_id", ["own-user"]),
}
#: The routes that `test_other_open_routes_stay_within_the_tenant` calls.
OTHERS = {"POST /jobs", "GET /api_key_scopes", "GET /whoami", "GET /mt/managed_ns_list",
          "PUT /files/{name}",
          "GET /messages/stream", "POST /publish", "POST /publish/bulk",
          "POST /clients/kickout/bulk", "DELETE /mqtt/retainer/messages",
          "POST /authentication/{id}/users"}
#: The routes that `test_devices_and_groups_stay_within_the_tenant` calls.
OTHERS |= {"GET /device_kinds/{name}", "POST /device_groups", "POST /devices",
           "POST /devices/{name}/credentials", "DELETE /devices/{name}/credentials/{id}"}
#: The routes that `test_lists_and_imports_of_devices_stay_within_the_tenant` calls.
OTHERS |= {"GET /devices", "GET /device_counts", "GET /devices/export", "POST /devices/import",
           "GET /device_imports", "GET /device_imports/{id}", "DELETE /device_imports/{id}"}
#: The routes that tests/devices/change_control_test.py calls.
OTHERS |= {"POST /job_preview", "POST /jobs/{id}/approve", "GET /job_approval", "PUT /job_approval"}
OTHERS |= {"POST /jobs/{id}/reject", "GET /jobs/{id}/roster"}
#: The route that tests/admin/previews_test.py calls.
OTHERS |= {"POST /preview"}
#: The route that tests/server/streams_test.py calls.
OTHERS |= {"POST /streams"}
#: The routes that tests/devices/receipts_test.py calls.
OTHERS |= {"GET /receipts", "GET /receipts/{id}"}
#: The routes that tests/devices/inventory_test.py calls.
OTHERS |= {"GET /fleet/summary", "GET /fleet/search", "GET /fleet/backlogs"}
#: The routes that tests/devices/branch_keys_test.py calls.
OTHERS |= {"POST /clients/{clientid}/request",
           *(f"POST /groups/{{group}}/{x}" for x in ("fetch", "ack", "return", "extend"))}


class TenantRoutes(unittest.TestCase):
    def setUp(self) -> None:
        self.broker = self.enterContext(Broker(
            "allow_anonymous=true", "shards.count=4", "http.client_list_rate_limit=10000/s",
            *listeners_of("own", "rival"), http=True))
        self.root = self.enterContext(log_in(self.broker))
        for name in ("own", "rival"):
            self.root.post(f"/mt/ns/{name}", status=204)
        self.key = self.enterContext(
            api_with_key(self.broker, "own-key", "--role", "ns:own::administrator"))

    def create_devices(self) -> None:
        registry = Registry(self.root)
        for owner in OWNERS:
            for path in (f"{owner}-group", f"{owner}-empty"):
                registry.group(path, namespace="" if owner == "office" else owner)
            for name in (f"{owner}-device", f"{owner}-spare"):
                registry.device(name, "atm", f"{owner}-group")
            self.root.post(f"/devices/{owner}-device/shadow",
                           {"state": {"reported": {"owner": owner}}})
        self.root.put("/device_kinds/atm", {"enroll": {"group": "rival-group"}})

    def create_objects(self) -> None:
        self.create_devices()
        for owner in OWNERS:
            is_office = owner == "office"
            port = self.broker.port_of("tcp:default" if is_office else f"tcp:{owner}")
            topic = "office/t" if is_office else "t"
            self.root.post("/streams" if is_office else f"/streams?namespace={owner}",
                           {"name": f"{owner}-stream", "topic_filter": "#", **SMALL})
            with Client(port).connect(f"{owner}-away", clean=False, expiry=3_600) as away:
                away.subscribe(topic, 1)
            wait_until(lambda: not self.root.get(f"/clients/{owner}-away")["connected"])
            live = self.enterContext(Client(port)).connect(f"{owner}-live", keep_alive=0)
            live.subscribe(topic, 1)
            live.subscribe("$share/g/work")
            if is_office:  # A filter in the tenant's topics does not make the client the tenant's.
                live.subscribe("own/office")
                live.publish_acked("own", b"office", retain=True)
            live.publish_acked(topic, owner.encode(), retain=True)
            for _ in range(2):
                live.publish_acked(f"$delayed/3600/{topic}", owner.encode())
            self.root.put(f"/files/{owner}-file?namespace={'' if is_office else owner}",
                          json.dumps(owner).encode(), 201)
            self.root.post("/jobs", {
                "id": f"{owner}-job", "namespace": "" if is_office else owner, "document": {},
                "target": {"group": f"{owner}-group"}, "advance_percent": None,
                "stages": [{"percent": 50}, {"percent": 100}]}, 201)
            self.root.post(USERS, {"user_id": f"{owner}-user", "password": "secret",
                                   "namespace": "" if is_office else owner}, 201)
        self.delayed = {x["topic"].removesuffix("/t"): x["msgid"]
                        for x in self.root.get("/mqtt/delayed/messages")["data"]}

    def foreign_state(self) -> list[str]:
        """What the head office sees of itself and of the other tenant."""
        fields = {"/clients": ("clientid", "connected", "inflight_cnt"),
                  "/subscriptions": ("clientid", "topic"),
                  "/files": ("name", "namespace", "sha256"),
                  "/streams": ("name", "data_retention_period"),
                  "/device_groups": ("path", "version"),
                  "/devices": ("name", "version"),
                  "/jobs": ("id", "status", "stage", "version"),
                  "/mqtt/retainer/messages": ("topic", "payload_size"),
                  "/mqtt/delayed/messages": ("topic", "msgid"),
                  USERS: ("user_id", "is_superuser", "namespace")}
        rows = [json.dumps([row.get(x) for x in names]) for path, names in fields.items()
                for row in self.root.get(path)["data"]]
        # The subscription of the tenant's stream outlives its connection for a while.
        return sorted(x for x in rows if not x.startswith(('["own-', '["own/', '["$http/ns:own')))

    def assert_shows_nothing_foreign(self, answer: Any, route: str) -> None:
        for name in FOREIGN:
            for form in (name, base64.b64encode(name.encode()).decode()):
                self.assertNotIn(form, json.dumps(answer), route)

    def test_every_route_is_closed_or_has_a_probe(self) -> None:
        user = self.enterContext(log_in(self.broker, "own-admin", "ns:own::administrator"))
        probed = set(calls_on("own", "")) | set(LISTS) | OTHERS
        closed, opened = 0, set()
        for template, operations in self.root.get("/openapi.json")["paths"].items():
            for method, operation in operations.items():
                route = f"{method.upper()} {template}"
                if operation["x-access"] == "anybody":
                    continue
                if operation["x-tenants"] != "closed":
                    opened |= set() if OPERATOR_ROUTES.match(template) else {route}
                    continue
                closed += 1
                target = re.sub(r"\{\w+\}", "own", template)
                for api, status in ((user, 403),
                                    (self.key, 401 if operation["x-access"] == "people" else 403)):
                    with response_of(api, method.upper(), target) as response:
                        self.assertEqual(status, response.status, route)
        self.assertGreater(closed, 120)
        self.assertEqual(probed, opened)

    def test_lists_have_only_the_tenants_own_rows(self) -> None:
        self.create_objects()
        for route, (field, expected) in LISTS.items():
            path = USERS if "users" in route else route.removeprefix("GET ")
            answer = self.key.get(path)
            self.assertEqual(expected, sorted(x[field] for x in answer["data"]), route)
            self.assertEqual(len(expected), answer["meta"]["count"], route)
            self.assert_shows_nothing_foreign(answer, route)
        for owner in FOREIGN:
            for query in (f"/clients?clientid={owner}-live&clientid={owner}-away",
                          f"/clients?like_clientid={owner}", f"/clients_v2?clientid={owner}-away",
                          f"/subscriptions?clientid={owner}-live",
                          f"/subscriptions?clientid={owner}-away",
                          f"/subscriptions?match_topic={owner}/t", f"/topics?topic={owner}/t",
                          f"/mqtt/retainer/messages?topic={owner}/%23", f"{USERS}?ns={owner}"):
                self.assertEqual([], self.key.get(query)["data"], query)
            self.key.get(f"/clients?namespace={owner}", 404)
        self.assertEqual(1, self.key.get("/clients?conn_state=disconnected")["meta"]["count"])
        self.assertEqual(1, self.key.get("/subscriptions?topic=$share/g/work")["meta"]["count"])

    def test_objects_of_others_are_missing(self) -> None:
        self.create_objects()
        before = self.foreign_state()
        for owner in FOREIGN:
            for route, (target, body) in calls_on(owner, self.delayed[owner]).items():
                status, answer, _ = self.key.ask(route.split()[0], target, body)
                self.assertEqual(404, status, (route, answer))
            self.key.get(f"/clients/{owner}-away", 404)
            self.key.delete(f"/clients/{owner}-live", 404)
        # The same calls work on the tenant's own objects, so the 404 is no accident.
        for route, (target, body) in calls_on("own", self.delayed["own"]).items():
            status, answer, _ = self.key.ask(route.split()[0], target, body)
            self.assertIn(status, (200, 204), (route, answer))
            self.assert_shows_nothing_foreign(answer, route)
            self.assertNotIn('"topic": "own/', json.dumps(answer), route)
        self.assertEqual(before, self.foreign_state())

    def test_lists_and_imports_of_devices_stay_within_the_tenant(self) -> None:
        self.create_devices()
        foreign = [self.root.post(f"/devices/import{query}", b"name,kind\nrival,none")
                   for query in ("?namespace=rival", "")]
        before = self.foreign_state()
        rows = "".join(f"{x}-device,atm,own-group\nown-{x},atm,{x}-group\n" for x in FOREIGN)
        own = self.key.post("/devices/import", f"name,kind,group\n{rows}".encode())
        self.assertEqual((4, 4), (own["rows"], own["failed"]))
        self.assertEqual(before, self.foreign_state())
        for path in ("/devices", "/devices/export", "/device_counts", "/device_imports"):
            with response_of(self.key, "GET", path) as response:
                text = response.read().decode()
            self.assertIn("own", text, path)
            self.assert_shows_nothing_foreign(text, path)
        for method, status in (("GET", 200), ("DELETE", 204)):
            self.key.expect(status, method, f"/device_imports/{own['id']}")
            for report in foreign:
                self.key.expect(404, method, f"/device_imports/{report['id']}")

    def test_devices_and_groups_stay_within_the_tenant(self) -> None:
        self.create_devices()
        before = self.foreign_state()
        self.assert_shows_nothing_foreign(self.key.get("/device_kinds/atm"), "a kind")
        new = {"name": "own-new", "kind": "atm"}
        for owner in FOREIGN:
            path = f"/devices/{owner}-device"
            device = self.root.get(path)
            self.key.post(f"{path}/credentials", {}, 404)
            self.key.delete(f"{path}/credentials/{device['credentials'][0]['id']}", 404)
            self.key.get(f"/device_groups/{device['group_id']}", 404)
            self.key.get(f"/device_groups?parent={owner}-group", 404)
            self.key.post("/device_groups", {"path": f"{owner}-group/x"}, 409)
            self.key.post("/device_groups", {"name": "x", "parent": device["group_id"]}, 400)
            self.key.put("/device_groups/own-empty", {"parent": device["group_id"]}, 400)
            self.key.post("/devices", {**new, "group": device["group_id"]}, 400)
            self.key.post("/devices", {**new, "name": device["name"], "group": "own-group"}, 409)
            for change in ({"group": device["group_id"]}, {"gateway": device["name"]}):
                self.key.put("/devices/own-device", change, 400)
        self.key.post("/device_groups", {"name": "x", "namespace": "rival"}, 403)
        self.key.post("/devices", new, 400)  # Without a group, it would be the head office's.
        self.key.put("/devices/own-device", {"group": None}, 400)

        for path, body in (("/device_groups", {"name": "own-2"}),
                           ("/devices", {**new, "group": "own-2"})):
            self.assertEqual("own", self.key.post(path, body, 201)["namespace"])
        added = self.key.post("/devices/own-new/credentials", {}, 201)
        self.key.delete(f"/devices/own-new/credentials/{added['id']}")
        self.assertEqual(before, self.foreign_state())

    def test_other_open_routes_stay_within_the_tenant(self) -> None:
        new_user = {"user_id": "own-new", "password": "secret"}
        self.key.post(USERS, new_user, 409)  # The first user would make all clients log in.
        self.create_objects()
        before = self.foreign_state()
        self.assertEqual(["own"], self.key.get("/mt/managed_ns_list"))
        self.assertEqual("own", self.key.get("/whoami")["namespace"])
        self.assertEqual(self.root.get("/api_key_scopes"), self.key.get("/api_key_scopes"))

        self.assertEqual("own", self.key.put("/files/own-new", b"new", 201)["namespace"])
        self.key.put("/files/own-new?namespace=rival", b"new", 404)
        for owner in FOREIGN:  # Only the head office's names are taken for all tenants.
            self.key.put(f"/files/{owner}-file?replace=true", b"new",
                         409 if owner == "office" else 201)
        self.key.delete("/files/rival-file")

        job = {"id": "own-new", "target": {"kind": "atm"}, "document": {}}
        for owner in FOREIGN:
            for foreign in ({"target": {"group": f"{owner}-group"}},
                            {"target": {"devices": [f"{owner}-device"]}},
                            {"stages": [{"groups": [f"{owner}-group"]}]},
                            {"document": {"url": f"${{file:{owner}-file}}"}}):
                self.key.post("/jobs", {**job, **foreign}, 400)
        self.key.post("/jobs", {**job, "namespace": "rival"}, 403)
        self.assertEqual("own", self.key.post("/jobs", job, 201)["namespace"])

        for other in ("rival", ""):
            self.key.post(USERS, {**new_user, "namespace": other}, 403)
            self.key.put(f"{USERS}/own-user", {"namespace": other}, 403)
        self.key.post(USERS, {**new_user, "user_id": "rival-user"}, 409)
        self.root.post("/authentication", {"mechanism": "jwt", "algorithm": "hmac-based",
                                           **ANY_CLAIMS,
                                           "secret": "a secret that is long enough for HS256"})
        self.key.post(USERS, new_user, 409)  # It could hide a user of that back end.
        self.root.put("/authentication/jwt/position/front", status=204)
        self.assertEqual("own", self.key.post(USERS, new_user, 201)["namespace"])

        with response_of(self.key, "GET", "/messages/stream?topic=%23") as stream:
            def next_topic() -> str:
                while not (line := stream.readline().strip()):
                    self.assertFalse(stream.isclosed())
                return str(json.loads(line)["topic"])
            self.assertEqual("t", next_topic())
            self.root.ask("POST", "/publish", {"topic": "rival/live", "payload": "", "qos": 1})
            message = {"topic": "rival/t", "payload": "from own", "qos": 1, "retain": True}
            self.key.post("/publish", message)
            self.assertEqual("rival/t", next_topic())
            self.key.post("/publish/bulk", [{**message, "topic": "office/t"}])
            self.assertEqual("office/t", next_topic())
        self.key.ask("POST", "/publish", {**message, "topic": "$delayed/3600/rival/t"})
        self.key.post("/publish", {**message, "topic": "t" * 65_535}, 400)
        self.assertEqual(3, self.key.get("/mqtt/retainer/messages")["meta"]["count"])
        self.assertEqual(3, self.key.get("/mqtt/delayed/messages")["meta"]["count"])

        self.key.delete("/mqtt/retainer/messages")
        self.assertEqual([], self.key.get("/mqtt/retainer/messages")["data"])
        self.key.post("/clients/kickout/bulk",
                      [f"{x}-{state}" for x in OWNERS for state in ("live", "away")], 204)
        self.assertEqual([], self.key.get("/clients")["data"])
        self.assertEqual(before, self.foreign_state())


if __name__ == "__main__":
    unittest.main()

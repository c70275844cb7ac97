#!/usr/bin/env python3
"""Kinds, groups and devices over the HTTP API and `troupe ctl`."""

import concurrent.futures
import json
import unittest
import urllib.parse

from tests.support.api import Api, administrator
from tests.support.api_access import api_with_key
from tests.support.broker import Broker
from tests.support.devices import Registry
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.waiting import wait_until

RULE = {"topic": "atm/${clientid}/#", "permission": "allow", "action": "all"}


class Case(unittest.TestCase):
    """The cases of a class share one broker, so each uses names of its own."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(Broker("shards.count=4", OPEN_HEAD_OFFICE, http=True))
        cls.key = administrator(cls.broker)

    def setUp(self) -> None:
        self.api = self.enterContext(Api(self.broker, self.key))
        self.registry = Registry(self.api)


class Routes(Case):
    def test_a_kind_is_created_changed_and_deleted(self) -> None:
        kind = self.registry.kind("screen", acl=[RULE], missing_after="15m", description="大屏")
        self.assertEqual(("15m", "大屏", None, "sha256"), tuple(
            kind[x] for x in ("missing_after", "description", "enroll", "secret_hash")))
        self.assertEqual([{**RULE, "qos": [0, 1, 2], "retain": "all"}], kind["acl"])
        self.assertIn(kind, self.api.get("/device_kinds")["data"])
        self.api.post("/device_kinds", {"name": "screen"}, 409)
        self.assertEqual(kind, self.api.put("/device_kinds/screen", kind))

        changed = self.api.put("/device_kinds/screen",
                               {"missing_after": None, "version": kind["version"]})
        self.assertEqual({**kind, "missing_after": None, "version": changed["version"]}, changed)
        self.api.put("/device_kinds/screen", {"acl": [], "version": kind["version"]}, 409)
        self.api.delete(f"/device_kinds/screen?version={kind['version']}", 409)

        self.registry.device("screen-1", "screen")
        self.assertIn("has devices", self.api.delete("/device_kinds/screen", 409)["message"])
        self.api.delete("/devices/screen-1")
        self.api.delete("/device_kinds/screen")
        self.api.get("/device_kinds/screen", 404)

    def test_an_invalid_kind_is_refused_with_the_reason(self) -> None:
        for fields, reason in (({"name": "a b"}, "not a valid name"),
                               ({"acl": [{**RULE, "action": "read"}]}, "rule 1"),
                               ({"missing_after": "soon"}, "15m"),
                               ({"missing_after": "1500ms"}, "whole seconds"),
                               ({"schemas": {"desired": "absent"}}, "absent"),
                               ({"enroll": {"group": "absent"}}, "absent"),
                               ({"enroll": "yes"}, "enroll has to be")):
            refusal = self.api.post("/device_kinds", {"name": "wrong", **fields}, 400)
            self.assertIn(reason, refusal["message"])
        self.api.get("/device_kinds/wrong", 404)

    def test_a_schema_cannot_be_deleted_while_a_kind_uses_it(self) -> None:
        self.api.post("/schema_registry",
                      {"name": "state", "type": "json", "source": '{"type": "object"}'}, 201)
        kind = self.registry.kind("checked", schemas={"reported": "state"})
        self.assertEqual({"reported": "state", "desired": None}, kind["schemas"])
        self.assertIn("checked", self.api.delete("/schema_registry/state", 400)["message"])
        self.api.put("/schema_registry/state", {"type": "avro", "source": '"string"'}, 400)
        self.api.put("/device_kinds/checked", {"schemas": None})
        self.api.delete("/schema_registry/state")

    def test_a_group_keeps_its_id_and_devices_when_it_is_renamed_and_moved(self) -> None:
        outlet = self.api.post("/device_groups", {"path": "华东/city/outlet"}, 201)
        self.registry.device("moved-1", group="华东/city/outlet")
        west = self.api.post("/device_groups", {"name": "west"}, 201)
        self.assertIsNone(west["parent"])
        self.api.post("/device_groups", {"name": "city", "parent": "华东"}, 409)
        self.assertEqual(outlet, self.api.get(
            "/device_groups/" + urllib.parse.quote("华东/city/outlet", safe="")))

        city = f"/device_groups/{outlet['parent']}"
        before = self.api.get(city)
        self.api.put(city, {"name": "town", "parent": west["id"]})
        device = self.registry.show("moved-1")
        self.assertEqual(("west/town/outlet", outlet["id"]), (device["group"], device["group_id"]))
        self.assertEqual(["west/town"],
                         [x["path"] for x in self.api.get("/device_groups?parent=west")["data"]])
        self.api.put(city, {"name": "stale", "version": before["version"]}, 409)
        self.api.put(city, {"parent": outlet["id"]}, 400)

        self.api.delete(city, 409)
        self.api.delete(f"/device_groups/{outlet['id']}", 409)
        self.assertIsNone(self.api.put("/devices/moved-1", {"group": None})["group"])
        self.api.delete(f"/device_groups/{outlet['id']}")
        self.api.delete(city)
        self.api.get(city, 404)

    def test_groups_have_seven_levels_and_are_listed_by_page(self) -> None:
        self.registry.group("1/2/3/4/5/6/7")
        for wrong in ({"name": "8", "parent": "1/2/3/4/5/6/7"}, {"name": "a/b"}, {"path": "a//b"},
                      {}, {"name": "a", "parent": "absent"}, {"name": "a", "namespace": "absent"}):
            self.api.post("/device_groups", wrong, 400)
        page = self.api.get("/device_groups?limit=2&page=2")
        self.assertEqual(["1/2/3", "1/2/3/4"], [x["path"] for x in page["data"]])
        self.assertTrue(page["meta"]["hasnext"])

    def test_a_secret_is_shown_once_and_never_logged(self) -> None:
        secret = self.registry.device("secret-1", attributes={"model": "x7"})
        self.assertRegex(secret, "^[0-9a-f]{32}$")
        second = self.api.post("/devices/secret-1/credentials", status=201)["secret"]
        self.assertNotIn("secret", self.api.post("/devices", {
            "name": "secret-2", "kind": "atm", "credential": {"secret": "my own words"}}, 201))
        shown = json.dumps([self.api.get(x) for x in (
            "/devices/secret-1", "/devices/secret-1/credentials", "/audit?limit=1000")])
        self.assertIn("/devices/secret-1/credentials", shown)
        for hidden in (secret, second, "my own words", "$sha256$"):
            self.assertNotIn(hidden, shown + self.broker.log())
        self.api.post("/devices/secret-1/credentials", status=409)
        self.api.delete("/devices/secret-1/credentials/absent", 404)

    def test_a_change_touches_only_its_fields_and_checks_the_version(self) -> None:
        self.registry.device("gateway-1")
        self.registry.device("edited-1", attributes={"a": "1", "b": "2"})
        before = self.registry.show("edited-1")
        self.assertEqual(("never", 1, True), tuple(
            before[x] for x in ("status", "version", "enabled")))
        after = self.api.put("/devices/edited-1",
                             {"attributes": {"a": "3"}, "gateway": "gateway-1", "version": 1})
        self.assertEqual({**before, "attributes": {"a": "3"}, "gateway": "gateway-1", "version": 2,
                          "updated_at": after["updated_at"]}, after)
        self.api.put("/devices/edited-1", {"enabled": False, "version": 1}, 409)
        self.api.delete("/devices/edited-1?version=1", 409)
        self.api.post("/devices", {"name": "edited-1", "kind": "atm"}, 409)
        self.assertEqual(after, self.registry.show("edited-1"))
        self.api.delete("/devices/edited-1?version=2")
        for method in ("GET", "DELETE"):
            self.api.expect(404, method, "/devices/edited-1")

    def test_concurrent_changes_of_a_device_all_take_effect(self) -> None:
        self.registry.device("raced-1")

        def change(number: int) -> None:
            with Api(self.broker, self.key) as api:
                api.put("/devices/raced-1", {"attributes": {"n": str(number)}})
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            list(pool.map(change, range(9)))
        self.assertEqual(10, self.registry.show("raced-1")["version"])

    def test_concurrent_changes_of_groups_leave_no_cycle_and_no_duplicate_name(self) -> None:
        apis = [self.enterContext(Api(self.broker, self.key)) for _ in range(2)]
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(2))
        for number in range(40):
            root = f"moves-{number}"
            ids = [self.registry.group(f"{root}/{name}") for name in "ab"]
            changes = [{"name": "c"} if number % 2 else {"parent": x} for x in reversed(ids)]
            statuses = list(pool.map(
                lambda api, group, change: api.ask("PUT", f"/device_groups/{group}", change)[0],
                apis, ids, changes))
            self.assertIn(max(statuses), (400, 409))
            below = self.api.get(f"/device_counts?group={root}")["groups"]
            self.assertEqual(2, len({x["path"] for x in below}), below)

    def test_an_import_leaves_no_device_in_a_kind_that_is_deleted_meanwhile(self) -> None:
        size = 100
        self.registry.kind("doomed")
        # The import creates the groups after it has checked the kind, and before the devices.
        file = "name,kind,group\n" + "".join(
            f"doomed-{i},doomed,doomed/{i}/3/4/5/6/7\n" for i in range(size))
        started = self.api.post("/devices/import?wait=false", file.encode(), 202)
        wait_until(lambda: self.api.ask("GET", "/device_groups/doomed")[0] == 200, interval=0.001)
        status = self.api.ask("DELETE", "/device_kinds/doomed")[0]
        path = f"/device_imports/{started['id']}"
        wait_until(lambda: self.api.get(path)["state"] == "done", interval=0.05)
        report = self.api.get(path)
        devices = self.api.get(f"/devices?group=doomed&limit={size}")["data"]
        self.assertEqual((len(devices), size - len(devices)), (report["created"], report["failed"]))
        if status == 204:
            self.assertEqual([], devices)
            self.assertIn('no kind "doomed"', report["errors"][0]["message"])
        else:  # The import was faster.
            self.assertEqual(409, status)
            self.api.get("/device_kinds/doomed")

    def test_an_invalid_device_is_refused_with_the_reason(self) -> None:
        self.registry.device("valid-1")
        huge_hash = "$argon2id$v=19$m=1048576,t=1,p=1$" + "A" * 22 + "$" + "A" * 43
        for fields, reason in (({"name": "a/b"}, "not a valid name"),
                               ({"kind": "absent"}, "absent"),
                               ({"group": "absent"}, "absent"),
                               ({"gateway": "absent"}, "absent"),
                               ({"attributes": {"tns": "north"}}, "set by the broker"),
                               ({"attributes": {"a": "x" * 2048}}, "2048"),
                               ({"credential": {"type": "signed"}}, "signed_login"),
                               ({"credential": {"fingerprint": "abc"}}, "64 hexadecimal"),
                               ({"credential": {"secret": ""}}, "1 to 1024"),
                               ({"credential": {"secret": "$2b$10$cut"}}, "password hash"),
                               ({"credential": {"secret": "$2b$16$" + "a" * 53}}, "a second"),
                               ({"credential": {"secret": huge_hash}}, "256 MB")):
            refusal = self.api.post("/devices", {"name": "wrong-1", "kind": "atm", **fields}, 400)
            self.assertIn(reason, refusal["message"])
        self.api.get("/devices/wrong-1", 404)

    def test_a_key_needs_the_scope_devices(self) -> None:
        for scope, status in (("devices", 200), ("connections", 403)):
            with api_with_key(self.broker, scope, "--scopes", scope) as api:
                api.get("/device_kinds", status)

    def test_deleting_a_tenant_deletes_only_its_devices_and_groups(self) -> None:
        self.api.post("/mt/ns/north", status=204)
        self.registry.group("north/outlet", namespace="north")
        for number in range(8):
            self.registry.device(f"north-{number}", group="north/outlet")
        self.registry.device("office-1")
        self.assertEqual("north", self.registry.show("north-0")["namespace"])
        self.api.put("/devices/north-0", {"gateway": "office-1"}, 400)
        self.api.delete("/mt/ns/north")
        for number in range(8):
            self.api.get(f"/devices/north-{number}", 404)
        self.api.get("/device_groups/north", 404)
        self.registry.show("office-1")

    def test_ctl_manages_kinds_groups_devices_and_credentials(self) -> None:
        def printed(*words: str) -> str:
            answer = self.broker.ctl(*words)
            self.assertEqual(0, answer.returncode, answer.stderr)
            return str(answer.stdout)
        ask = self.broker.ask
        printed("device-kind", "create", "till", "--missing-after", "1h",
                "--acl", json.dumps([RULE]))
        self.assertRegex(printed("device-kind", "list"), r"till +1 +1h")
        self.assertIsNone(ask("device-kind", "set", "till", "--missing-after", "none")
                          ["missing_after"])
        self.assertIn("${clientid}", printed("device-kind", "show", "till"))
        printed("device-group", "create", "shops/7")
        printed("device-group", "set", "shops/7", "--name", "8")
        self.assertIn("shops/8", printed("device-group", "list", "--parent", "shops"))

        self.assertRegex(printed("device", "create", "till-1", "till", "shops/8"),
                         r"\nsecret: [0-9a-f]{32}\n")
        self.assertFalse(ask("device", "disable", "till-1")["enabled"])
        self.assertTrue(ask("device", "enable", "till-1")["enabled"])
        printed("device", "set", "till-1", "--attributes", '{"model": "t\\u001b"}')
        self.assertNotIn("\x1b", printed("device", "show", "till-1"))
        added = ask("device", "add-credential", "till-1", "--type", "certificate")
        printed("device", "delete-credential", "till-1", added["id"])
        self.assertEqual(["secret"],
                         [x["type"] for x in ask("device", "show", "till-1")["credentials"]])

        self.assertEqual(1, self.broker.ctl("device-kind", "delete", "till").returncode)
        self.assertEqual(2, self.broker.ctl("device", "create", "a b", "till").returncode)
        self.assertEqual("till-1 is deleted\n", printed("device", "delete", "till-1"))
        printed("device-group", "delete", "shops/8")
        printed("device-kind", "delete", "till")


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Imports, exports, lists, searches and counts of devices, over the API and with `troupe ctl`."""

import base64
import csv
import hashlib
import hmac
import io
import json
import socket
import unittest
import urllib.parse
from typing import Any

from tests.support.api import Api, administrator
from tests.support.api_access import api_with_key, response_of
from tests.support.broker import Broker
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.devices import Device, Registry
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, eventually, wait_until

OUTCOMES = ("created", "updated", "unchanged", "failed", "groups_created")
BAD_PASSWORD = 0x86


def fleet(size: int) -> str:
    """ATMs and screens in two branches with three outlets each."""
    return "name,kind,group,secret,attr.floor\n" + "".join(
        f"d{i:06},{'screen' if i % 5 == 0 else 'atm'},{'west' if i % 2 else 'east'}/o{i % 3},"
        f"secret-{i},{i % 10}\n" for i in range(size))


def wide(columns: int, rows: int = 1) -> str:
    """Empty attribute columns with the longest titles."""
    return "name,kind" + "".join(f",attr.{i:064}" for i in range(columns)) + "".join(
        f"\nd{i},atm" + "," * columns for i in range(rows))


def outcomes_of(report: dict[str, Any]) -> dict[str, int]:
    return {key: report[key] for key in OUTCOMES if report[key]}


class Inventory(unittest.TestCase):
    def start(self, node: Any) -> None:
        self.node = node
        self.key = administrator(node)
        self.api = self.enterContext(Api(node, self.key))
        self.registry = Registry(self.api)
        self.registry.kind("atm")
        self.registry.kind("screen")

    def start_broker(self, *settings: str) -> None:
        self.start(self.enterContext(
            Broker("shards.count=4", OPEN_HEAD_OFFICE, *settings, http=True)))

    def load(self, file: str | bytes, query: str = "", api: Any = None) -> Any:
        body = file.encode() if isinstance(file, str) else file
        report = (api or self.api).post(f"/devices/import?{query}", body)
        self.assertEqual(("done", 100), (report["state"], report["percent"]), report)
        return report

    def export(self, query: str = "", api: Any = None) -> bytes:
        with response_of(api or self.api, "GET", f"/devices/export?{query}") as response:
            self.assertEqual((200, "text/csv; charset=utf-8"),
                             (response.status, response.headers["Content-Type"]))
            return response.read()

    def exported_rows(self, query: str = "", api: Any = None) -> list[dict[str, str]]:
        text = self.export(query, api).decode("utf-8-sig")
        return list(csv.DictReader(io.StringIO(text, newline="")))

    def names(self, api: Any = None, **query: Any) -> list[str]:
        """Follows the cursors, and returns the sorted names of all pages."""
        found: list[str] = []
        while True:
            page = (api or self.api).get("/devices?" + urllib.parse.urlencode(query))
            self.assertLessEqual(len(page["data"]), query.get("limit", 100))
            found += [device["name"] for device in page["data"]]
            if not page["meta"]["hasnext"]:
                return sorted(found)
            query["cursor"] = page["meta"]["cursor"]

    def log_in(self, name: str, secret: str, code: int = 0) -> Any:
        return self.enterContext(
            Device(self.node.port, name).log_in(secret, subscribe=False, code=code))


class Import(Inventory):
    def test_a_file_from_a_spreadsheet_is_checked_imported_and_repeated(self) -> None:
        self.start_broker()
        salt = b"salt"
        hashed = "$sha256$prefix$" + "$".join(
            base64.b64encode(x).decode() for x in (salt, hashlib.sha256(salt + b"two").digest()))
        file = ("设备清单;;;;;;\r\n;;;;;;\r\n"
                "Name;Kind;Group;Secret;Gateway;attr.地址;备注\r\n"
                'atm-1;atm;华东/网点-17;one;hub;"南京路; 1 号";\r\n'
                ";;;;;;\r\n"
                f"atm-2;atm;华东/网点-17;{hashed};;;\r\n"
                "atm 3;atm;north;;;;\r\n"
                "atm-4;ATM;north;;;;\r\n"
                "atm-1;atm;north;;;;\r\n"
                "atm-5;atm;a/b/c/d/e/f/g/h;;;;\r\n"
                "atm-6;atm;north;;nobody;;\r\n"
                "hub;screen;华东;;;;\r\n").encode("gb18030")
        expected = {"created": 3, "failed": 5, "groups_created": 2}
        self.assertRegex(self.api.post("/devices/import", file, 400)["message"],
                         r"^line 1 is not valid UTF-8; .*\?encoding=gb18030$")
        trial = self.load(file, "dry_run=true&encoding=gb18030")
        self.assertEqual((expected, "gb18030", 8),
                         (outcomes_of(trial), trial["encoding"], trial["rows"]))
        self.assertEqual([7, 8, 9, 10, 11], [error["line"] for error in trial["errors"]])
        for error, cause in zip(trial["errors"], ("letters, digits", 'no kind "ATM"', "line 4 has",
                                                  "below level 7", 'no gateway "nobody"')):
            self.assertIn(cause, error["message"])
        self.assertIn("备注", trial["warnings"][0])
        self.assertIn("or a gateway: 1.", trial["warnings"][1])
        self.assertEqual(([], []), (self.names(), self.api.get("/device_groups")["data"]))

        report = self.load(file, "encoding=gb18030")
        self.assertEqual((expected, trial["errors"]), (outcomes_of(report), report["errors"]))
        device = self.registry.show("atm-1")
        self.assertEqual(("华东/网点-17", "hub", {"地址": "南京路; 1 号"}),
                         (device["group"], device["gateway"], device["attributes"]))
        connection = self.log_in("atm-1", "one")
        self.log_in("atm-2", "two")

        self.assertEqual({"unchanged": 3, "failed": 5},
                         outcomes_of(self.load(file, "encoding=gb18030")))
        self.assertEqual(1, self.registry.show("atm-1")["version"])
        connection.ping()
        changes = f"name,secret,attr.地址,certificate\natm-1,new,,\natm-2,,,{'ab' * 32}\n"
        self.assertEqual({"updated": 2}, outcomes_of(self.load(changes)))
        self.assertEqual({"unchanged": 2}, outcomes_of(self.load(changes)))
        self.assertEqual({}, self.registry.show("atm-1")["attributes"])
        self.assertEqual(["secret", "certificate"],
                         [x["type"] for x in self.registry.show("atm-2")["credentials"]])
        connection.ping()
        self.log_in("atm-1", "new")
        wait_until(lambda: len(self.registry.show("atm-1")["credentials"]) == 1)
        self.log_in("atm-1", "one", BAD_PASSWORD)
        report = self.load("name,kind,gateway\natm-7,atm,hub-2\nhub-2,none,\n")
        self.assertIn("Line 3 was skipped", report["warnings"][0])
        self.assertNotIn(hashed, json.dumps(self.api.get("/audit")) + self.node.log())

    def test_failed_formulas_are_refused_and_a_title_in_another_case_is_reported(self) -> None:
        self.start_broker()
        report = self.load("name,kind,group,secret,attr.floor\n"
                           "atm-1,atm,east,one,1\n"
                           "atm-2,atm,east,#N/A,2\n"
                           "atm-3,atm,#N/A,three,3\n"
                           "atm-4,atm,east,four,#REF!\n")
        self.assertEqual({"created": 1, "failed": 3, "groups_created": 1}, outcomes_of(report))
        self.assertIn("the secret is a spreadsheet error", report["errors"][0]["message"])
        warning, = self.load("NAME,ATTR.FLOOR\natm-1,1\n", "dry_run=true")["warnings"]
        self.assertIn('"FLOOR" to a device that has "floor"', warning)

    def test_cells_are_read_as_meant_and_a_list_of_aliyun_as_it_is(self) -> None:
        self.start_broker()
        real = self.registry.device("atm-1")
        report = self.load("name,kind,secret,status\natm-1,atm,******,\natm-2,atm,NULL,\n"
                           "atm-3,atm,'0012345678901234,online\natm-4,atm,four,disabled\n"
                           "..,atm,five,\n")
        self.assertEqual([2, 3, 6], [error["line"] for error in report["errors"]])
        self.assertEqual(["atm-4"], self.names(enabled="false"))
        self.log_in("atm-1", real)
        self.log_in("atm-3", "0012345678901234")

        big5 = "name,group\natm-1,香港分行\n".encode("big5")
        self.assertIn("line 2", self.api.post("/devices/import", big5, 400)["message"])
        self.load(big5, "encoding=big5")
        self.assertEqual("香港分行", self.registry.show("atm-1")["group"])

        name = "atm.6@east"
        self.registry.kind("a1B2", signed_login=True)
        report = self.load(f"DeviceName,DeviceSecret,ProductKey\r\n{name},7f3a,a1B2\r\n")
        self.assertEqual(({"created": 1}, []), (outcomes_of(report), report["warnings"]))
        signed = f"clientIdmacdeviceName{name}productKeya1B2".encode()
        device = self.enterContext(Device(self.node.port, name))
        device.connect("mac|securemode=3,signmethod=hmacsha256|", user=f"{name}&a1B2",
                       password=hmac.new(b"7f3a", signed, "sha256").hexdigest())
        self.registry.wait_for_status(name, "online")
        self.assertEqual([name], self.names(name="atm."))
        self.assertEqual({"unchanged": 4}, outcomes_of(self.load(self.export())))

    def test_a_file_that_cannot_be_read_is_refused_as_a_whole(self) -> None:
        self.start_broker("devices.import_max_size=1MB")
        western = "name,kind,group\natm-1,atm,Zürich\n".encode("cp1252")
        for body, cause in ((b"", "no header"), (b"atm-1,atm,east\n", "no header"),
                            (b"name,kind\n", "no rows"), (b"PK\3\4...", "workbook"),
                            (b"name,attr." + b"x" * 65 + b"\na,", "1 to 64 bytes"),
                            (wide(501).encode(), "more than 500 attribute columns"),
                            (western, "line 2 is not valid UTF-8"),
                            (fleet(40_000).encode(), "devices.import_max_size")):
            with Api(self.node, self.key) as api:  # A refusal may close the connection.
                self.assertIn(cause, api.post("/devices/import", body, 400)["message"])
        self.assertEqual([], self.api.get("/device_imports")["data"])
        self.load(western, "encoding=windows-1252")
        self.assertEqual("Zürich", self.registry.show("atm-1")["group"])

    def test_an_empty_or_misspelt_parameter_is_refused_and_changes_nothing(self) -> None:
        self.start_broker()
        refusal = self.api.post("/devices/import?namespace=", fleet(3).encode(), 400)
        self.assertIn("namespace is empty", refusal["message"])
        for method, path, words in (("DELETE", "/files/fw?namespace=", "namespace is empty"),
                                    ("DELETE", "/trace?node=", "node is empty"),
                                    ("DELETE", "/trace/", "ends with a slash"),
                                    ("DELETE", "/banned/", "ends with a slash"),
                                    ("PUT", "/trace/t/stop?nodes=a", "no parameter nodes"),
                                    ("POST", "/dead_letters/q/replay?up_to=1", "no parameter")):
            status, refusal, _ = self.api.ask(method, path)
            self.assertEqual(400, status, path)
            self.assertIn(words, refusal["message"])
        refusal = self.api.post("/load_rebalance/any/start", {"nodes": []}, 400)
        self.assertIn("nodes is empty", refusal["message"])
        refusal = self.api.post("/devices/import?dry-run=true", fleet(3).encode(), 400)
        self.assertIn("no parameter dry-run; there are: dry_run", refusal["message"])
        self.assertEqual([], self.names())
        for path in ("/devices", "/device_counts", "/jobs", "/files"):
            self.assertIn("no parameter state", self.api.get(f"{path}?state=x", 400)["message"])

    def test_an_empty_parameter_that_widens_nothing_is_the_default(self) -> None:
        self.start_broker()
        self.assertEqual("", self.api.put("/files/fw?namespace=&sha256=", b"x", 201)["namespace"])
        self.api.post("/devices/import", b"name,kind\nd,atm")
        self.api.post("/devices/d/shadow?name=", {"state": {"desired": {"on": True}}})
        self.assertEqual({"on": True}, self.api.get("/devices/d/shadow")["state"]["desired"])
        self.api.post("/mt/ns/branch", status=204)
        job = {"id": "j", "namespace": "", "document": {}}
        self.api.post("/jobs", {**job, "target": {"kind": "atm"}}, 400)
        self.api.post("/jobs", {**job, "target": {"devices": ["d"]}}, 201)

    def test_a_slash_is_ignored_where_no_name_could_follow(self) -> None:
        self.start_broker()
        for path in ("/authorization/cache/", "/alarms/", "/mqtt/retainer/messages/"):
            self.api.delete(path)

    def test_a_row_that_stray_quotes_swallow_is_reported_in_any_column(self) -> None:
        self.start_broker()
        rows = '\na,atm,"\nb,atm,"\n'
        for column in ("attr.note", "note", "status"):
            report = self.load(f"name,kind,{column}{rows}", "dry_run=true")
            self.assertIn("line 2 has several lines", " ".join(report["warnings"]))
        self.assertEqual({"failed": 1}, outcomes_of(self.load(f"name,kind,secret{rows}")))

    def test_an_import_that_converts_a_secret_keeps_the_second_secret(self) -> None:
        self.start_broker()
        file = "name,kind,secret\natm-1,atm,first\n"
        self.load(file)
        self.api.post("/devices/atm-1/credentials", {"secret": "second"}, 201)
        self.api.put("/device_kinds/atm", {"signed_login": True})
        self.assertEqual({"updated": 1}, outcomes_of(self.load(file)))
        self.assertEqual(["signed", "secret"],
                         [x["type"] for x in self.registry.show("atm-1")["credentials"]])
        self.log_in("atm-1", "second")

    def test_the_widest_file_is_imported_in_several_batches(self) -> None:
        self.start_broker()
        self.assertEqual({"created": 300}, outcomes_of(self.load(wide(500, 300))))

    def test_a_report_has_no_secret_of_a_row_with_a_wrong_separator(self) -> None:
        self.start_broker()
        report = self.load("name,kind,group,secret\na-1;atm;east;SECRET\na-2,atm;east;SECRET\n"
                           "a-3,atm,east\tSECRET\na-4,atm,east;SECRET\na-5,atm,east;west,\n")
        self.assertEqual(["a-1", "a-2", "a-3", "a-4"], [x["name"] for x in report["errors"]])
        self.assertNotIn("SECRET", json.dumps(report))

    def test_a_report_keeps_a_chinese_name_up_to_its_punctuation(self) -> None:
        self.start_broker()
        report = self.load("name,kind,group,secret\n柜员机-1,atm,east,\n柜员机-2，atm，east，SECRET\n")
        self.assertEqual(["柜员机-1", "柜员机-2"], [x["name"] for x in report["errors"]])

    def test_a_large_import_shows_its_progress_and_is_exported_whole(self) -> None:
        self.start_broker()
        size = 9_000  # This takes several batches, and several steps of the export.
        started = self.api.post("/devices/import?wait=false", fleet(size).encode(), 202)
        path = f"/device_imports/{started['id']}"
        wait_until(lambda: self.api.get(path)["state"] != "running", interval=0.05)
        self.assertEqual({"created": size, "groups_created": 8}, outcomes_of(self.api.get(path)))
        self.assertEqual([started["id"]],
                         [x["id"] for x in self.api.get("/device_imports")["data"]])
        self.api.get("/device_imports/unknown", 404)
        # The header has an attribute that only the last device has.
        self.api.put(f"/devices/d{size - 1:06}", {"attributes": {"late": "x"}})
        rows = self.exported_rows()
        self.assertEqual([f"d{i:06}" for i in range(size)], [row["name"] for row in rows])
        self.assertEqual(("", "x"), (rows[0]["attr.late"], rows[-1]["attr.late"]))

    def test_exported_cells_stay_text_and_come_back_unchanged(self) -> None:
        self.start_broker()
        attributes = {"formula": '=HYPERLINK("x")', "sim": "89860012345678901234", "code": "007",
                      "note": 'a, "b"\n上海', "plain": "X200", "error": "#N/A"}
        secret = self.registry.device("-atm", group="@east/01", attributes=attributes)
        self.registry.device("screen-1", "screen", enabled=False)
        file = self.export()
        self.assertTrue(file.startswith(b"\xef\xbb\xbfname,kind,group,secret,"), file)
        self.assertNotIn(secret.encode(), file)
        self.assertNotIn(b"$sha256$", file)
        row, = self.exported_rows("kind=atm")
        self.assertEqual(("'-atm", "'@east/01", ""), (row["name"], row["group"], row["secret"]))
        for key, value in attributes.items():
            self.assertEqual(value if key in ("note", "plain") else "'" + value, row[f"attr.{key}"])
        self.assertEqual({"unchanged": 2}, outcomes_of(self.load(file)))
        self.log_in("-atm", secret)
        self.api.delete("/devices/-atm")
        self.assertEqual({"created": 1, "unchanged": 1}, outcomes_of(self.load(file)))
        self.assertEqual(attributes, self.registry.show("-atm")["attributes"])
        self.api.get("/devices/export?group=nowhere", 400)

    def test_ctl_imports_lists_counts_and_exports(self) -> None:
        self.start_broker()
        file = self.node.directory / "devices.csv"
        file.write_bytes((fleet(30) + "bad name,atm,,,\n").encode("utf-16"))
        trial = self.node.ctl("device", "import", file, "--dry-run")
        self.assertEqual(1, trial.returncode, trial.stderr)
        self.assertIn("line 32: bad: the name has to have", trial.stdout)
        self.assertIn("31 rows in utf-16: 30 created, 0 updated", trial.stdout)
        self.assertEqual([], self.names())
        file.write_bytes("name,kind,group\natm-1,atm,华东\n".encode("gb18030"))
        self.assertRegex(self.node.ctl("device", "import", file).stderr,
                         "line 2 is not valid UTF-8; .*--encoding gb18030")
        trial = self.node.ctl("device", "import", file, "--dry-run", "--encoding", "gb18030")
        self.assertIn(" in gb18030: 1 created", trial.stdout)
        file.write_text(fleet(30))
        self.assertEqual(30, self.node.ask("device", "import", file)["created"])
        self.assertNotIn("secret-1", json.dumps(self.api.get("/audit")) + self.node.log())

        found = self.node.ask("device", "list", "--group", "east", "--where",
                              "attributes.floor = '4'")
        self.assertEqual(["d000004", "d000014", "d000024"], sorted(x["name"] for x in found))
        self.assertIn("--cursor", self.node.ctl("device", "list", "--limit", "5").stdout)
        self.assertRegex(self.node.ctl("device", "counts").stdout, r"group east +15 +0 +0 +0 +15")
        exported = self.node.ctl("device", "export", "--kind", "screen")
        self.assertEqual((0, 7), (exported.returncode, len(exported.stdout.splitlines())))
        self.assertEqual(2, self.node.ctl("device", "list", "--status", "away").returncode)


class ManyGroups(Inventory):
    def test_a_job_and_a_list_reach_each_device_of_more_groups_than_one_scan_takes(self) -> None:
        self.start_broker()
        names = [f"d{i:04}" for i in range(2_100)]
        self.load("name,kind,group\nother,atm,west\n" + "".join(
            f"{name},atm,east/{name}\n" for name in names))
        self.assertEqual(names, self.names(group="east", limit=700))
        self.api.post("/jobs", {"id": "j", "target": {"group": "east"}, "document": {}}, 201)
        wait_until(lambda: self.api.get("/jobs/j")["counts"]["total"] == len(names), interval=0.1)
        self.assertEqual([], self.api.get("/devices/other/jobs")["data"])


class Search(Inventory):
    SIZE = 1_200

    def setUp(self) -> None:
        self.start_broker()
        self.load(fleet(self.SIZE))

    def test_filters_find_each_device_once_at_any_page_size(self) -> None:
        self.log_in("d000006", "secret-6")
        self.log_in("d000012", "secret-12").socket.close()
        self.registry.wait_for_status("d000006", "online")
        self.registry.wait_for_status("d000012", "offline")
        self.api.put("/devices/d000007", {"enabled": False})
        everything = range(self.SIZE)
        for query, numbers in (
                ({}, everything),
                ({"group": "west"}, everything[1::2]),
                ({"group": self.registry.group("east/o0"), "limit": 7}, everything[::6]),
                ({"kind": "screen", "limit": 1_000}, everything[::5]),
                ({"group": "east", "kind": "screen", "limit": 11}, everything[::10]),
                ({"name": "d00011"}, everything[110:120]),
                ({"name": "d00011", "group": "west"}, everything[111:120:2]),
                ({"name": "d 1"}, []),
                ({"group": "east/o0", "kind": "atm", "status": "offline"}, [12]),
                ({"status": "online"}, [6]),
                ({"status": "missing"}, []),
                ({"enabled": "false"}, [7]),
                ({"where": "attributes.floor > 7 AND kind = 'atm' AND group = 'west/o0'",
                  "limit": 9}, everything[9::30])):
            self.assertEqual([f"d{i:06}" for i in numbers], self.names(**query), query)
        for query in ("group=north", "kind=box", "cursor=xyz", "status=away"):
            self.api.get(f"/devices?{query}", 400)
        for path in ("/devices", "/devices/export", "/device_counts", "/jobs", "/job_approval",
                     "/fleet/summary", "/streams", "/stream/s", "/stream/s/messages"):
            self.assertIn("no tenant", self.api.get(f"{path}?namespace=nobody", 404)["message"])
        self.api.get("/fleet/search?text=d&namespace=nobody", 404)

    def test_a_condition_reads_shadows_only_for_those_who_may(self) -> None:
        for name, version in (("d000001", "2.3"), ("d001100", "2.4"), ("d000003", [1])):
            self.api.post(f"/devices/{name}/shadow", {"state": {
                "reported": {"firmware": {"version": version}}, "desired": {"version": "2.4"}}})
        self.assertEqual(["d001100"],
                         self.names(where="reported.firmware.version = desired.version AND "
                                          "is_not_null(desired.version)"))
        # The function fails for an array and for a missing value, which is no match.
        self.assertEqual(["d000001", "d001100"],
                         self.names(where="regex_match(reported.firmware.version, '^2')"))
        viewer = self.enterContext(api_with_key(self.node, "viewer", "--role", "viewer"))
        self.assertEqual(["d000002"], self.names(viewer, where="name = 'd000002'"))
        for path in ("/devices", "/devices/export"):
            viewer.get(f"{path}?where=is_null(reported.firmware)", 403)
        hidden = urllib.parse.urlencode({"where": "kind = 'atm' AND desired.a = 1", "name": "x"})
        viewer.get(f"/devices?{hidden}", 403)
        self.assertEqual([], self.names(where="missing = true AND status = 'offline' AND "
                                              "connected_at > 0 AND group != ''"))
        for condition, cause in (("floor = '1'", 'no column "floor"'),
                                 ("kind = 'atm' AND floor = 1", 'no column "floor"'),
                                 ("NOT enabled OR upper(flor) = 1", 'no column "flor"'),
                                 ("status = 'missing'", "missing = true"),
                                 ("status IN ('online', 'Offline')", "'offline'"),
                                 ("'yes' = enabled", "true or false"),
                                 ("connected_at > '2026-01-01'", "milliseconds"),
                                 ("name.first = 'a'", "no members"),
                                 ("kind = 'box'", 'no device kind "box"'),
                                 ("namespace IN ('', 'nobody')", 'no tenant "nobody"'),
                                 ("group != 'o0'", "no device group"),
                                 (f"group = '{self.registry.group('west')}'", '"west"'),
                                 ("kind = ", "line 1, column"),
                                 ("kind = 'atm' FROM x", "join conditions"),
                                 ("jq('.', '1') = 1", "jq is only for rules")):
            query = urllib.parse.urlencode({"where": condition, "name": "nobody"})
            refusal = self.api.get(f"/devices?{query}", 400)
            self.assertIn(cause, refusal["message"])

    def test_a_search_but_no_job_may_name_a_deleted_kind_beside_an_existing_one(self) -> None:
        for where, same in (("kind IN ('gone', 'screen')", {"kind": "screen"}),
                            ("kind NOT IN ('atm', 'gone')", {"kind": "screen"}),
                            ("group = 'east/o0' OR group = 'gone'", {"group": "east/o0"})):
            self.assertEqual(self.names(**same), self.names(where=where))
            job = {"id": "j", "target": {"where": where}, "document": {}}
            self.assertIn('"gone"', self.api.post("/jobs", job, 400)["message"])
        query = urllib.parse.urlencode({"where": "kind = 'atm' AND group = 'gone'"})
        self.api.get(f"/devices?{query}", 400)

    def test_counts_add_up_along_the_tree(self) -> None:
        self.load("name,kind,group\nloose,atm,\nbranch-screen,screen,east\n")
        self.registry.group("north")
        self.log_in("d000000", "secret-0")
        self.registry.wait_for_status("d000000", "online")

        def totals(query: str) -> Any:
            tree = self.api.get(f"/device_counts?{query}")
            return [(row.get("path", row.get("name")), row["counts"]["total"],
                     row["counts"]["online"]) for row in (tree, *tree["kinds"], *tree["groups"])]

        self.assertEqual([(None, 1_202, 1), ("atm", 961, 0), ("screen", 241, 1), ("east", 601, 1),
                          ("north", 0, 0), ("west", 600, 0)], totals("depth=1"))
        self.assertEqual([(None, 121, 1), ("screen", 121, 1), ("east/o0", 40, 1),
                          ("east/o1", 40, 0), ("east/o2", 40, 0)], totals("group=east&kind=screen"))
        self.assertEqual([(None, 200, 0), ("atm", 160, 0), ("screen", 40, 0)],
                         totals("group=west/o1"))
        groups = self.api.get("/device_counts?kinds=false")["groups"]
        self.assertEqual((9, 3, groups[0]["id"]),
                         (len(groups), groups[0]["children"], groups[1]["parent"]))
        self.api.put("/devices/d000000", {"group": "north"})
        self.assertEqual([("east", 600), ("north", 1)], [x[:2] for x in totals("depth=1")[3:5]])


class Tenants(Inventory):
    def test_a_tenant_imports_and_finds_only_its_own_devices(self) -> None:
        self.start_broker()
        for name in ("own", "rival"):
            self.api.post(f"/mt/ns/{name}", status=204)
        own = self.enterContext(api_with_key(self.node, "key", "--role", "ns:own::administrator"))
        self.assertEqual(([], []), (self.names(own), self.exported_rows(api=own)))
        foreign = self.load("name,kind,group,namespace,attr.rival\n"
                            "rival-1,atm,rival/a,rival,x\noffice-1,atm,office,@head-office,\n")
        report = self.load("name,kind,group,namespace,gateway\n"
                           "own-1,atm,own/a,,\n"
                           "rival-1,atm,own/a,,\n"
                           "own-2,atm,rival/b,,\n"
                           "own-3,atm,office/b,,\n"
                           "own-4,atm,,,\n"
                           "own-5,atm,own/a,rival,\n"
                           "own-6,atm,own/a,,rival-1\n", api=own)
        self.assertEqual({"created": 1, "failed": 6, "groups_created": 2}, outcomes_of(report))
        self.assertEqual(["own", "rival", ""], [
            self.registry.show(f"{x}-1")["namespace"] for x in ("own", "rival", "office")])
        moved, = self.load("name,group\nown-1,rival/a\n")["errors"]
        self.assertIn("another tenant", moved["message"])

        for query in ({}, {"kind": "atm"}, {"where": "enabled"}, {"cursor": b"a".hex()}):
            self.assertEqual(["own-1"], self.names(own, **query), query)
        self.assertEqual(["rival-1"], self.names(namespace="rival"))
        self.assertEqual(["office-1", "rival-1"], self.names(where="namespace IN ('', 'rival')"))
        self.assertEqual(["own-1"], self.names(own, where="namespace = 'own'"))
        self.assertIn("no tenant", own.get("/devices?where=namespace%3D'rival'", 400)["message"])
        counts = own.get("/device_counts")
        self.assertEqual((1, 1), (counts["counts"]["total"], counts["kinds"][0]["counts"]["total"]))
        seen = json.dumps([counts, own.get("/device_imports"), self.exported_rows(api=own)])
        self.assertNotRegex(seen, f"rival|office|{foreign['id']}")
        for path in ("/devices", "/devices/export", "/device_counts"):
            own.get(f"{path}?group=rival", 400)
            own.get(f"{path}?namespace=rival", 404)
        own.get(f"/device_imports/{foreign['id']}", 404)
        own.delete(f"/device_imports/{foreign['id']}", 404)
        self.assertEqual(report, own.get(f"/device_imports/{report['id']}"))
        own.post("/devices/import?namespace=rival", b"name,kind,group\nx,atm,rival\n", 404)

    def tenant(self, name: str) -> Any:
        self.api.post(f"/mt/ns/{name}", status=204)
        return self.enterContext(
            api_with_key(self.node, name, "--role", f"ns:{name}::administrator"))

    def test_the_home_page_and_the_search_show_only_the_tenants_fleet(self) -> None:
        self.start_broker()
        keys = {name: self.tenant(name) for name in ("own", "rival")}
        self.registry.kind("till", missing_after="1s")
        for name, key in keys.items():
            self.load("name,kind,group,secret\n" + "".join(
                f"{name}-Till-{n},till,{name}/{group},secret\n"
                for n, group in enumerate(("east/dark", "east/dark", "west/lit", "west/lit"))),
                api=key)
            key.post("/jobs", {"id": f"{name}-job", "description": "Restart each till",
                               "target": {"kind": "till"}, "document": {}}, 201)
            key.post(f"/groups/{name}-group/fetch", {"topic": "work"})
            for n in range(4):
                device = self.enterContext(
                    Device(self.node.port, f"{name}-Till-{n}").log_in("secret"))
                if n < 3:
                    device.socket.close()
        own = keys["own"]
        eventually(lambda: self.api.get("/fleet/summary")["counts"]["missing"] == 6)
        self.assertEqual(["own", "rival"],
                         [x["path"] for x in self.api.get("/fleet/summary")["branches"]])

        summary = own.get("/fleet/summary")
        self.assertEqual(summary, self.api.get("/fleet/summary?namespace=own"))
        self.assertEqual([("own/east", 2, 1), ("own/west", 1, 0)], [
            (x["path"], x["counts"]["missing"], x["dark_outlets"]) for x in summary["branches"]])
        left = max(self.registry.show(f"own-Till-{n}")["disconnected_at"] for n in (0, 1))
        self.assertEqual([("own/east/dark", 2, left)], [
            (x["path"], x["together"], x["since"]) for x in summary["dark_outlets"]])
        self.assertEqual(["own-Till-2"], [x["name"] for x in summary["missing"]])

        def search(api: Any, query: str) -> list[str]:
            found = api.get(f"/fleet/search?{query}")
            return [x[field] for rows, field in (("devices", "name"), ("groups", "path"),
                                                 ("jobs", "id")) for x in found[rows]]

        self.assertEqual(["own-Till-2", "rival-Till-2"], search(self.api, "text=till-2"))
        self.assertEqual(["own-Till-2"], search(own, "text=till-2"))
        device, *others = search(own, "text=own&limit=1")  # The groups' IDs decide which one.
        self.assertEqual(("own-Till-", ["own", "own-job"]), (device[:-1], others))
        self.assertEqual(["own/west/lit"], search(own, "text=WEST/l"))
        self.assertEqual(["own-job"], search(own, "text=each%20till"))
        for text in ("rival", "rival-Till-2", "%27%25"):
            self.assertEqual([], search(own, f"text={text}"), text)
        own.get("/fleet/search", 400)
        for path in ("/fleet/summary?", "/fleet/search?text=a&"):
            own.get(f"{path}namespace=rival", 404)

        self.assertEqual({"groups": [{"group": "own-group", "topic": "work", "waiting": 0,
                                      "lag_seconds": 0}],
                          "actions": []}, own.get("/fleet/backlogs"))
        self.assertEqual(["ns:own::own-group", "ns:rival::rival-group"],
                         [x["group"] for x in self.api.get("/fleet/backlogs")["groups"]])

    def test_the_head_office_gives_a_tenant_new_devices_only_by_naming_it(self) -> None:
        self.start_broker()
        self.tenant("own").post("/device_groups", {"path": "east"}, 201)
        file = "name,kind,group,namespace\natm-1,atm,east/a,\natm-2,atm,east/a,own\n"
        refused, = self.load(file)["errors"]
        self.assertIn("belongs to the tenant own", refused["message"])
        self.assertEqual(["atm-2"], self.names())
        self.assertEqual(1, self.load(file, "namespace=own")["created"])
        self.assertEqual({"unchanged": 2}, outcomes_of(self.load(file)))
        self.api.put("/devices/atm-1", {"group": None}, 400)
        self.api.post("/device_groups", {"path": "east/b", "namespace": "@head-office"}, 409)
        refused, = self.load("name,namespace\natm-1,@head-office\n")["errors"]
        self.assertIn("belongs to the tenant own", refused["message"])

        report = self.load("name,kind,group,namespace\nx,atm,east/a,Own\ny,atm,,Own\n")
        self.assertEqual(['there is no tenant "Own"'] * 2, [x["message"] for x in report["errors"]])

        mixed = "name,kind,group,namespace\nn7,atm,new/o2,\nn8,atm,,\nn9,atm,east/a,own\n"
        for query in ("dry_run=true", ""):
            report = self.load(mixed, query)
            self.assertEqual({"created": 1, "failed": 2}, outcomes_of(report))
            self.assertIn("other rows have a namespace", report["errors"][0]["message"])
        self.api.get("/device_groups/new", 404)
        self.assertEqual(2, self.load(mixed, "namespace=%40head-office")["created"])
        self.assertEqual("", self.registry.show("n7")["namespace"])
        self.assertEqual({"unchanged": 3}, outcomes_of(self.load(mixed)))

    def start_with_tenant(self, *settings: str) -> Any:
        self.start_broker(*settings)
        return self.tenant("own")

    def test_an_export_imports_into_another_broker_as_it_is(self) -> None:
        self.start_with_tenant()
        self.load(fleet(5_000))  # The export takes several steps.
        self.load("name,kind,group,namespace\nown-1,atm,own/a,own\nloose,atm,,@head-office\n")
        file, of_office = self.export(), self.export("group=east")
        self.assertEqual({"unchanged": 5_002}, outcomes_of(self.load(file)))
        for explicit in ("false", "true"):
            self.start_with_tenant(f"auth.explicit_head_office={explicit}")
            self.assertEqual(5_002, self.load(file)["created"])
            self.assertEqual(file, self.export())
        granted = self.export("group=east")
        self.start_with_tenant("auth.explicit_head_office=true")
        self.assertEqual(2_500, self.load(granted)["created"])
        self.assertEqual(2_500, self.load(of_office, api=self.start_with_tenant())["created"])

    def test_an_export_of_0_7_imports_whole_or_not_at_all(self) -> None:
        header = ("\ufeffname,kind,group,secret,enabled,gateway,namespace,status,connected_at,"
                  "disconnected_at\r\n")
        office = '"None","atm","office",,true,,,"never",,\r\n'
        for explicit, group, tenant in (("false", "own/a", "own"), ("true", "", "")):
            self.start_with_tenant(f"auth.explicit_head_office={explicit}")
            file = header + "".join(f'"d{i}","atm",{group},,true,,{tenant},"never",,\r\n'
                                    for i in range(5_000)) + office
            for query in ("dry_run=true", ""):
                report = self.api.post(f"/devices/import?{query}", file.encode())
                self.assertEqual(("failed", {}), (report["state"], outcomes_of(report)))
                self.assertRegex(report["error"], "line 5002 .* --namespace @head-office")
            self.assertEqual(([], []), (self.names(), self.api.get("/device_groups")["data"]))
            self.assertEqual(5_001, self.load(file, "namespace=@head-office")["created"])
            self.assertEqual({"unchanged": 5_001}, outcomes_of(self.load(file)))

    def test_a_job_takes_null_wherever_a_value_could_not_select_less(self) -> None:
        self.start_broker()
        self.load("name,kind,group\natm-1,atm,east\natm-2,atm,east\nscreen-1,screen,east\n")
        unset = dict.fromkeys(("namespace", "description", "desired", "stages", "advance_percent",
                               "per_minute", "window", "abort", "timeout", "retries"))

        def check(api: Any, name: str, count: int | None, **target: Any) -> None:
            """@param count  None: the job is refused"""
            job = {**unset, "id": name, "document": {}, "target": target}
            preview = api.post("/job_preview", {**unset, "target": target}, 200 if count else 400)
            self.assertEqual(count, preview.get("count"), preview)
            api.post("/jobs", job, 201 if count else 400)

        check(self.api, "null", 1, group=None, kind=None, where=None, devices=["atm-1"])
        check(self.api, "empty", 1, group="", kind="", devices=["atm-1"])
        check(self.api, "both", 2, group="east", kind="screen", where=None, devices=["atm-1"])
        check(self.api, "no-tenants", 2, kind="atm", devices=None)
        own = self.tenant("own")
        self.load("name,kind,group\nown-1,atm,own\n", api=own)
        check(own, "own", 1, kind="atm")
        check(self.api, "all-tenants", None, kind="atm")
        check(self.api, "all-kinds", None, group="east", kind=None, devices=["atm-1"])
        check(self.api, "all-states", None, group="east", where=None)
        check(self.api, "nothing", None, group=None, kind=None, devices=None)

    def test_a_parameter_that_narrows_nothing_is_ignored(self) -> None:
        own = self.start_with_tenant()
        users = "/authentication/password_based:built_in_database/users"
        self.api.post(users, {"user_id": "u", "password": "secret", "namespace": "own"}, 201)
        message = {"topic": "t", "payload": ""}
        self.api.get(f"{users}/u?ns=")
        self.api.put(f"{users}/u?ns=", {"password": "other"}, 400)
        self.assertEqual("own", own.put(f"{users}/u?ns=", {"password": "other"})["namespace"])
        own.post("/publish?ns=", message, 202)
        for query, status in (("ns=", 400), ("dry_run=", 400), ("dry_run=True", 400),
                              ("dry_run=False", 202), ("dry_run=0", 202)):
            self.api.post(f"/publish?{query}", message, status)

    def test_each_tenant_runs_one_import_beside_those_of_the_head_office(self) -> None:
        self.start_broker()
        own, rival = self.tenant("own"), self.tenant("rival")

        def begin_upload(api: Any) -> bytes:
            """Returns the status, which is 100 once the import has its place."""
            connection = self.enterContext(
                socket.create_connection(("127.0.0.1", api.port), PATIENCE))
            connection.sendall(
                "POST /api/v5/devices/import HTTP/1.1\r\nHost: localhost\r\n"
                f"Authorization: {api.headers['Authorization']}\r\n"
                "Expect: 100-continue\r\nContent-Length: 5000000\r\n\r\n".encode())
            return connection.recv(12, socket.MSG_WAITALL)[-3:]

        self.assertEqual([b"100", b"503", b"100", b"100"],
                         [begin_upload(x) for x in (own, own, self.api, rival)])


@long_tier
class InCluster(Inventory):
    def test_an_import_outlasts_a_dead_node_and_any_node_can_cancel_it(self) -> None:
        size = 100_000
        cluster = self.enterContext(Cluster("shards.count=4", TOLERATE_SLOW_DISKS, TOLERATE_STALLS,
                                            nodes=3, edges=1, http=True))
        self.start(cluster.edges[0])
        other = self.enterContext(api_with_key(cluster.storing[0], "other"))
        file = fleet(size).encode()

        def report_of(started: Any, is_ready: Any) -> Any:
            def ready_report() -> Any:
                status, report, _ = other.ask("GET", f"/device_imports/{started['id']}")
                return report if status == 200 and is_ready(report) else None
            return eventually(ready_report)

        started = self.api.post("/devices/import?wait=false", file, 202)
        other.delete(f"/device_imports/{started['id']}")
        canceled = report_of(started, lambda x: x["state"] != "running")
        self.assertEqual("canceled", canceled["state"])

        started = self.api.post("/devices/import?wait=false", file, 202)
        report_of(started, lambda x: x["created"] > 0)
        cluster.storing[1].kill()
        report = report_of(started, lambda x: x["state"] != "running")
        self.assertEqual(("done", size - canceled["created"], canceled["created"]),
                         (report["state"], report["created"], report["unchanged"]), report)
        self.assertEqual(size, other.get("/device_counts")["counts"]["total"])


if __name__ == "__main__":
    unittest.main()

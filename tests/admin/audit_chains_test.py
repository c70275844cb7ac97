"""What the audit log keeps for months: quotas, commands, verification, forwarding and upgrades."""

import hashlib
import json
import socket
import unittest

from tests.support.api import Api, administrator, log_in
from tests.support.api_access import api_with_key
from tests.support.audit import entries, export_changes, send_commands
from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.devices import Registry
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.versions import PREVIOUS_PROGRAM, needs_old_data
from tests.support.waiting import PATIENCE, eventually

SETTINGS = ("allow_anonymous=true", "shards.count=2", OPEN_HEAD_OFFICE)


class Chains(unittest.TestCase):
    def start(self, *settings: str, data_dir: object = None, program: str | None = None) -> None:
        self.broker = self.enterContext(
            Broker(*SETTINGS, *settings, http=True, data_dir=data_dir, program=program))
        if data_dir is None:
            self.key = administrator(self.broker)
        self.api = self.enterContext(Api(self.broker, self.key))

    def ban(self, name: str) -> None:
        self.api.post("/banned", {"as": "clientid", "who": name})

    def test_a_flood_displaces_only_its_own_sort_in_its_own_tenant(self) -> None:
        self.start("devices.request_rate=infinity", "api_key.rate_limit=infinity")
        self.broker.ask("audit", "set", "--frequent-size", "1MB")
        registry, branches, programs = Registry(self.api), {}, {}
        for name in ("north", "south"):
            self.api.post(f"/mt/ns/{name}", status=204)
            branch = self.enterContext(log_in(self.broker, name, f"ns:{name}::administrator"))
            registry.group(name, namespace=name)
            registry.device(name, group=name)
            key = branch.post("/api_key", {"name": name})
            branches[name] = branch
            programs[name] = self.enterContext(
                Api(self.broker, f"{key['api_key']}:{key['api_secret']}"))
        branches["south"].post("/devices/south/shadow", {"state": {"desired": {"volume": 1}}})
        send_commands(branches["south"], range(3))
        branches["north"].post("/devices/north/shadow", {"state": {"desired": {"volume": 1}}})
        send_commands(branches["north"], range(3))
        self.broker.ask("publish", "cmd/north", "--qos", "1")
        kept = entries(self.api)
        for i in range(300):
            programs["north"].post("/devices/north/shadow",
                                   {"state": {"desired": {"text": f"{i:03}" * 1000}}})
        programs["north"].post("/publish/bulk", [
            {"topic": f"cmd/{x}", "payload": "", "qos": 1, "receipt_for": "north"}
            for x in range(3000)], 202)

        self.assertEqual(kept, entries(self.api)[-len(kept):])
        chains = {x["name"]: x for x in self.api.get("/audit/verify")["chains"]}
        for name, made in (("north/shadow", 300), ("north/command", 3000)):
            self.assertEqual(made, chains[name]["sequence"])
            self.assertTrue(100 < chains[name]["entries"] < made, chains[name])
        self.assertNotIn('"key north"',
                         (self.broker.data_dir / "audit-tenant_change.jsonl").read_text())
        self.assertEqual({"user south"}, {x["who"] for x in entries(self.api, "namespace=south")})
        self.assertEqual(["/devices/south/shadow", "/devices"], [
            x["path"] for x in entries(self.api, "device=south&kind=change&kind=tenant_change")])
        self.assertEqual([], self.broker.ask("stream", "list"))
        self.assertEqual(0, self.broker.end())
        exported = troupe("data", "export", "--data-dir", self.broker.data_dir)
        self.assertEqual((0, ""), (exported.returncode, exported.stdout))
        self.assertEqual(0, troupe("data", "check", "--data-dir", self.broker.data_dir).returncode)

    def test_the_log_and_the_receipt_name_the_sender_of_a_command(self) -> None:
        self.start()
        backend = self.enterContext(api_with_key(self.broker, "cash", "--role", "publisher"))
        self.enterContext(Client(self.broker.port)).connect("atm-1").subscribe("doors/#", 1)
        message = {"topic": "doors/front", "payload": "a secret PIN", "qos": 1}
        receipt = backend.post("/publish", {**message, "receipt_for": "atm-1"})["id"]
        backend.post("/clients/atm-1/request", {**message, "timeout": 1}, 504)
        for _ in range(5):
            backend.post("/publish", {**message, "topic": "doors/atm-1"})
        self.assertEqual("key cash", self.api.get(f"/receipts/{receipt}")["sender"])
        self.assertEqual(
            [("publish", "key cash", "doors/atm-1", None),
             ("command", "key cash", "doors/front", None),
             ("command", "key cash", "doors/front", receipt)],
            [(x["kind"], x["who"], x["detail"], x.get("receipt"))
             for x in entries(self.api, "device=atm-1&since=1h", limit=2)])
        self.assertEqual([], entries(self.api, "device=atm"))
        self.assertNotIn("secret PIN", json.dumps(entries(self.api)))
        self.assertIn("key cash", self.broker.ctl("audit", "list", "--device", "atm-1").stdout)

        sent = self.broker.ask("publish", "doors/back", "--qos", "1", "--receipt-for", "atm-1")
        row = self.broker.ask("audit", "list", "--kind", "command", "--device", "atm-1")[0]
        self.assertEqual(["ctl", "doors/back", "atm-1", sent["id"]],
                         [row.get(x) for x in ("method", "detail", "device", "receipt")])

    def test_a_bulk_request_is_found_for_each_of_its_devices(self) -> None:
        self.start()
        backend = self.enterContext(api_with_key(self.broker, "cash", "--role", "publisher"))
        for prefix, size in (("atm", 20), ("till", 5_000)):
            names = [f"{prefix}-{x}" for x in range(size)]
            backend.post("/publish/bulk",
                         [{"topic": f"cmd/{x}/open", "payload": ""} for x in names], 202)
            for name in names[::-size // 20] + names[:1]:
                found = entries(self.api, f"device={name}")
                self.assertEqual(["key cash"], [x["who"] for x in found], name)
                self.assertIn(f"cmd/{name}/open", found[0]["topics"])
        self.assertEqual(5_020, sum(len(x["topics"]) for x in entries(self.api, "kind=publish")))
        self.assertEqual([], entries(self.api, "device=atm-20"))

        names = [f"{x:036}" for x in range(1_000)]
        self.api.post("/clients/kickout/bulk", names, 204)
        for name in names[::111]:
            self.assertEqual(["/clients/kickout/bulk"],
                             [x["path"] for x in entries(self.api, f"device={name}")])
        # Names that no entry has room for must not cost the entry.
        self.api.post("/clients/kickout/bulk", [x * 7 for x in names], 204)
        self.assertEqual(2, len(entries(self.api, "path=kickout")))

        self.assertEqual(0, self.broker.end())
        self.assertEqual(0, troupe("data", "check", "--data-dir", self.broker.data_dir).returncode)
        self.start(data_dir=self.broker.data_dir)
        self.api.get("/audit/verify")
        self.assertEqual([1, 1], [len(entries(self.api, f"device={x}"))
                                  for x in ("till-4321", names[-1])])

    def test_an_auditor_does_not_see_the_payload_of_a_deleted_message(self) -> None:
        self.start()
        auditor = self.enterContext(api_with_key(self.broker, "siem", "--role", "auditor"))
        message = {"topic": "pin", "payload": "1234", "qos": 1, "retain": True}
        self.api.post("/publish", message, 202)
        self.api.delete("/mqtt/retainer/message/pin")
        self.assertEqual([("pin", "MTIzNA=="), ("pin", "******")], [
            (x["before"]["topic"], x["before"]["payload"])
            for reader in (self.api, auditor) for x in entries(reader, "method=DELETE")])

    def test_a_rule_forwards_each_entry(self) -> None:
        self.start()
        reader = self.enterContext(Client(self.broker.port)).connect("siem")
        reader.subscribe("siem", 1)
        self.api.post("/rules", {
            "id": "siem", "actions": [{"function": "republish", "args": {
                "topic": "siem", "payload": "", "qos": 1}}],
            "sql": """SELECT * FROM "$events/audit/recorded" WHERE path = '/banned'"""}, 201)
        for name in "abc":
            self.ban(name)
        fields = ("id", "who", "from", "after", "node", "sequence", "hash")
        forwarded = [json.loads(x) for _, x in reader.take(3)]
        self.assertEqual([[x[y] for y in fields] for x in entries(self.api, "path=/banned")[::-1]],
                         [[x[y] for y in fields] for x in forwarded])
        for row in forwarded:
            self.assertNotIn("undefined", row.values())
            hashed = row["entry"].rsplit('","hash":"', 1)[0]
            self.assertEqual(row["hash"], hashlib.sha256(hashed.encode()).hexdigest())
        self.api.delete("/rules/siem")
        deletion, = entries(self.api, "method=DELETE")
        chain, = (x for x in self.api.get("/audit/status")["chains"] if x["name"] == "change")
        self.assertEqual({forwarded[-1]["sequence"] + 1}, {deletion["sequence"], chain["sequence"]})
        self.api.post("/rule_test", {"sql": 'SELECT * FROM "$events/#"',
                                     "context": {"event_type": "audit_recorded"}}, 412)

    def test_a_backup_has_the_log_and_an_anchor_reveals_the_rollback(self) -> None:
        self.start()
        self.ban("early")
        backup, restored = (self.broker.data_dir / x for x in ("copy", "restored"))
        self.broker.ask("backup", backup)
        self.ban("late")
        late, early = entries(self.api, "path=/banned")
        hashed = json.dumps(early, separators=(",", ":")).rsplit('","hash":"', 1)[0]
        self.assertEqual(early["hash"], hashlib.sha256(hashed.encode()).hexdigest())
        self.api.get(f"/audit/verify?anchor={early['hash']},{late['hash']}")

        self.assertEqual(0, troupe("restore", backup, "--data-dir", restored).returncode)
        (restored / "audit.jsonl").unlink()
        self.assertIn(early, export_changes(restored))
        self.start(data_dir=restored)
        self.assertEqual([early], entries(self.api, "path=/banned"))
        self.broker.ask("audit", "verify", "--anchor", early["hash"])
        self.assertIn("rolled back",
                      self.api.get(f"/audit/verify?anchor={late['hash']}", 409)["message"])
        self.assertEqual(1, self.broker.ctl("audit", "verify", "--anchor", late["hash"]).returncode)

    def test_a_change_with_a_half_escaped_name_is_recorded(self) -> None:
        self.start()
        self.ban("中")
        with socket.create_connection(("127.0.0.1", self.api.port), PATIENCE) as raw:
            raw.sendall(b"DELETE /api/v5/banned/clientid/\xe4%B8%AD HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                        + f"Authorization: {self.api.headers['Authorization']}\r\n\r\n".encode())
            self.assertIn(b" 204 ", raw.recv(4096))
        self.assertEqual(["DELETE", "POST"],
                         [x["method"] for x in entries(self.api, "device=%E4%B8%AD")])

    def test_a_restore_is_recorded_once(self) -> None:
        self.start()
        backup, restored = (self.broker.data_dir / x for x in ("copy", "restored"))
        self.broker.ask("backup", backup)
        self.assertEqual(0, troupe("restore", backup, "--data-dir", restored).returncode)
        for _ in range(2):
            self.start(data_dir=restored)
            row, = eventually(lambda: entries(self.api, "path=restore"))
            self.assertEqual({"backup": str(backup), "drill": False}, row["after"])
            self.assertEqual(0, self.broker.end())

    def test_a_search_refuses_slips_and_names_what_was_changed(self) -> None:
        self.start()
        self.api.post("/mt/ns/north", status=204)
        self.enterContext(log_in(self.broker, "bob", "ns:north::administrator")).post(
            "/api_key", {"name": "branch"})
        self.assertEqual([x for x in entries(self.api) if "namespace" not in x],
                         self.broker.ask("audit", "list", "--namespace", "@head-office"))
        self.assertEqual([], entries(self.api, "namespace=north&kind=command"))
        self.assertIn("no tenant", self.broker.ctl("audit", "list", "--namespace", "nort").stderr)
        self.assertIn("who", self.api.get("/audit?user=bob", 400)["message"])
        self.assertRegex(self.broker.ctl("audit", "list").stdout, r"user create\W+bob")

    def test_a_start_takes_over_the_files_once(self) -> None:
        self.start()
        self.check_import()

    @needs_old_data
    def test_an_upgrade_takes_over_the_records_and_files_once(self) -> None:
        self.start("cluster.max_version=9", program=PREVIOUS_PROGRAM)
        self.check_import()

    def check_import(self) -> None:
        self.ban("thief")
        before = [x["id"] for x in entries(self.api)]
        self.assertEqual(0, self.broker.end())
        data = self.broker.data_dir
        # Only shard 0 has the first entry, and only a rotated file has the oldest ones.
        (data / "audit.jsonl").write_text((data / "audit.jsonl").read_text().split("\n", 1)[1])
        at = "2020-01-01T00:00:00.000Z"
        old = [f"{at}-{1_000_000_001 + i}-0123abcd" for i in range(12_000)]
        (data / "audit.jsonl.1").write_text("".join(json.dumps(
            {"id": x, "at": at, "who": "user old", "from": "192.0.2.1", "method": "POST",
             "path": "/jobs/fw/approve", "status": 200}) + "\r\n" for x in old))
        for _ in range(2):
            self.start(data_dir=data)
            eventually(lambda: self.api.get("/audit/verify")["entries"] >= len(before + old))
            self.assertEqual(before + old[::-1], [x["id"] for x in entries(self.api)])
            self.assertEqual(0, self.broker.end())

    def test_limits_are_checked_and_an_alarm_comes_before_changes_are_lost(self) -> None:
        self.start()
        self.assertEqual("180d", self.api.get("/audit/status")["retention"])
        for words in (("set",), ("set", "--retention", "6m"), ("set", "--max-size", "0"),
                      ("list", "--kind", "x"), ("list", "--cursor", "00"),
                      ("list", "--since", "soon"), ("verify", "--anchor", "x")):
            self.assertEqual(2, self.broker.ctl("audit", *words).returncode, words)
        self.broker.ask("audit", "set", "--retention", "400d", "--max-size", "1MB")
        newest = entries(self.api)[0]
        self.assertEqual(["180d", "400d"], [newest[x]["retention"] for x in ("before", "after")])
        while self.api.get("/audit/status")["chains"][0]["bytes"] < 900_000:
            self.api.delete("/clients/" + "x" * 2000, 404)
        eventually(lambda: "audit_log_full" in str(self.broker.ask("alarms")))
        self.assertIn(newest, entries(self.api))
        self.broker.ask("audit", "set", "--max-size", "1GB")
        eventually(lambda: "audit_log_full" not in str(self.broker.ask("alarms")))


if __name__ == "__main__":
    unittest.main()

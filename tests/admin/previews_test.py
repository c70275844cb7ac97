#!/usr/bin/env python3
"""A destructive action tells its size first: `troupe ctl --dry-run` and `POST /preview`."""

import json
import os
import pty
import re
import socket
import subprocess
import unittest
from typing import Any

from tests.support.api import log_in
from tests.support.api_access import api_with_key
from tests.support.audit import entries
from tests.support.broker import PROGRAM, Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.devices import Registry
from tests.support.help import commands
from tests.support.packets import PUBACK, publish_packet
from tests.support.paths import ROOT
from tests.support.targets.threaded_server import web_server
from tests.support.tenants import USERS, listeners_of
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

#: The last words of the commands that change nothing.
READING = """list show status counts export events jobs devices roster approval executions read
    shards progress version schedule subscriptions topics certificates metrics top hops slow alarms
    backlog diff preview verify check changes""".split()
#: The other commands without a preview, by the reason.
HARMLESS = {
    "It only adds, or lets something go on.": """
        api-key create, backup, backups start, ban delete, ban unlock, clients subscribe,
        cluster join, device add-credential, device create, device enable, device-group create,
        device-kind create, groups create, job advance, job resume, listeners start, move retained,
        publish, stream create, tenant assign, trace start, user confirm, user create, user unlock,
        validation enable""",
    "It changes a setting or a state that the same kind of command changes back.": """
        cluster leader-zones, cluster replicas, cluster transfer,
        device set, device-group set,
        device-kind set, job pause, job reject, job require-approval, job set, log level,
        log reopen, shadow update, tenant set, trace stop, user mfa, validation disable,
        validation set""",
    "It resets counters or a cache.": "backends reset-cache, rules reset",
    "The messages are kept or delivered.": """
        dead-letters add, dead-letters replay, groups settle, rules skip""",
    "It sets the data aside, and deletes none.": "site rejoin",
    "It tells its size itself, or another command does.": """
        cluster recover, job approve, job create, reload, site promote"""}
#: The dashboard's dangerous dialogs that have numbers of their own, or drop only a form's edits.
OWN_NUMBERS = ("approval.approve", "split.start", "sites.promote", "job.add_desired", "form.leave")


def numbers(reply: Any) -> dict[str, object]:
    return {x["kind"]: x["count"] if x["precision"] == "exact" else (x["precision"], x["count"])
            for x in reply["affected"]}


def retain(port: Any, topics: list[str]) -> None:
    with Client(port, version=4).connect("") as client:
        for first in range(0, len(topics), 500):
            part = topics[first:first + 500]
            client.send_data(b"".join(publish_packet(4, x, b"state", 1, i + 1, retain=True)
                                      for i, x in enumerate(part)))
            for _ in part:
                client.expect(PUBACK)


class EveryAction(unittest.TestCase):
    def test_a_command_has_a_dry_run_unless_it_destroys_nothing(self) -> None:
        found = {" ".join(x.words[1:]): "--dry-run" in x.options
                 for x in commands(("ctl",)) if not x.below}
        harmless = {" ".join(x.split()) for names in HARMLESS.values() for x in names.split(",")}
        self.assertEqual(
            harmless, {x for x in found if not found[x] and x.split()[-1] not in READING},
            "add a row to admin/operations/previews.cpp, or give a reason in HARMLESS")

    def test_a_dangerous_dialog_has_a_preview_that_exists(self) -> None:
        table = (ROOT / "admin/operations/previews.cpp").read_text()
        offered = set(re.findall(r'\{"([\w -]+)", (?:office|anyone),', table))
        checked = 0
        for file in (ROOT / "admin/dashboard/src").rglob("*.tsx"):
            for tag in re.findall(r"<(?:Act|Dialog) (?:=>| > |[^<>])*", file.read_text()):
                if re.search(r"\sdanger\b", tag) and not any(x in tag for x in OWN_NUMBERS):
                    checked += 1
                    self.assertIn("impact=", tag, file.name)
                self.assertLessEqual(set(re.findall(r'impact=\{[^[}]*\["([^"]+)"', tag)), offered)
        self.assertGreater(checked, 30)


class Case(unittest.TestCase):
    broker: Any

    def client(self, name: str, listener: str = "default", at: Any = None, **options: Any) -> Any:
        port = (at or self.broker).port_of(f"tcp:{listener}")
        return self.enterContext(Client(port)).connect(name, keep_alive=0, **options)

    def dry_run(self, line: str, *words: object) -> Any:
        return self.broker.ask(*line.split(), *words, "--dry-run")

    def check(self, line: str, expected: dict[str, object], *tenants: str) -> None:
        def complete_reply() -> Any:
            """A count gives up after a second, and then has only a lower bound."""
            reply = self.dry_run(line)
            return all(x["precision"] != "at_least" for x in reply["affected"]) and reply

        reply = eventually(complete_reply, f"the count is never complete: {line}")
        self.assertEqual((expected, list(tenants)), (numbers(reply), reply["tenants"]), line)


class OneNode(Case):
    def setUp(self) -> None:
        self.broker = self.enterContext(Broker(
            "allow_anonymous=true", "shards.count=2", *listeners_of("north", "south"), http=True))
        self.api = self.enterContext(log_in(self.broker))
        for name in ("north", "south"):
            self.broker.ask("tenant", "create", name)

    def changes(self) -> list[str]:
        return [x["path"] for x in entries(self.api, "kind=change")]

    def test_the_numbers_are_those_of_the_real_command_and_nothing_changes(self) -> None:
        retain(self.broker.port, ["north", "north/x", "south/x", "$own/x",
                                  *(f"atm/{i}" for i in range(2_100))])
        clients = [self.client("till-1"), self.client("till-2", "north"), self.client("atm")]
        with Client(self.broker.port).connect("away", clean=False, expiry=600) as away:
            away.subscribe("jobs", 1)
        eventually(lambda: not self.api.get("/clients/away")["connected"])
        self.broker.ask("stream", "create", "log", "jobs")
        self.broker.ask("groups", "create", "workers", "jobs")
        self.broker.ask("api-key", "create", "branch", "--role", "ns:south::viewer")
        self.broker.ask("trace", "start", "why", "--client", "nobody")
        for _ in range(3):
            clients[0].publish_acked("jobs", b"x")
        bans = self.broker.directory / "bans"
        bans.write_text('{"as":"clientid","who":"atm"}\n{"as":"clientid","who":"till-2"}\n')
        before = self.changes()
        self.check("retained clean #", {"retained_messages": 2_103}, "north", "south")
        self.check("retained clean atm/+", {"retained_messages": 2_100})
        self.check("retained delete north", {"retained_messages": 1})
        self.check("listeners stop tcp:default", {"connections": 2})
        self.check("listeners stop tcp:north", {"connections": 1}, "north")
        self.check("ban add clientid_re ^till", {"connections": 2}, "north")
        self.check("ban add peerhost_net 10.0.0.0/8", {"connections": 0})
        self.check(f"ban import {bans}", {"connections": 2}, "north")
        self.check("clients kick till-2", {"connections": 1}, "north")
        self.check("clients unsubscribe away jobs", {"subscriptions": 1})
        self.check("clients disconnect away --discard",
                   {"connections": 0, "sessions": 1, "subscriptions": 1, "waiting_messages": 3})
        self.check("groups delete workers jobs", {"waiting_messages": 3})
        self.check("api-key delete branch", {"api_keys": 1}, "south")
        self.check("user delete root", {"dashboard_users": 1})
        self.check("trace delete why", {"bytes": self.broker.ask("trace", "list")[0]["bytes"]})
        self.assertEqual(3, numbers(self.dry_run("stream delete log"))["stored_messages"])
        self.assertEqual(("at_most", 3), numbers(
            self.dry_run("stream set log --retention 1h"))["stored_messages"])
        self.assertEqual("at_most", self.dry_run("audit set --retention 1d")["affected"][0][
            "precision"])
        eventually(lambda: numbers(self.dry_run("tenant delete north")).items() >= {
            "connections": 1, "retained_messages": ("about", 1), "devices": 0}.items())
        self.assertEqual(
            "This command affects:\n- retained messages: 2\n"
            "It includes these tenants: north, south.\n"
            "This was a dry run, so nothing has changed.\n",
            self.broker.ctl("retained", "clean", "--dry-run", "+/x").stdout)
        self.assertEqual(before, self.changes())
        self.assertNotIn("retained clean", self.broker.log())
        for client in clients:
            client.ping()
        self.assertEqual({"filter": "#", "deleted": 2_103},
                         self.broker.ask("retained", "clean", "#"))

    def test_the_deletion_of_a_tenant_counts_only_its_users(self) -> None:
        for name, tenant in (("ann", "north"), ("bob", "north"), ("cy", "south")):
            self.api.post(USERS, {"user_id": name, "password": "p", "namespace": tenant}, 201)
        self.assertEqual(2, numbers(self.dry_run("tenant delete north"))["mqtt_users"])

    def test_a_reset_counts_the_clients_of_the_listeners_that_it_closes(self) -> None:
        clients = [self.client("stays")]
        for name in ("one", "two"):
            self.api.post("/listeners", {"type": "tcp", "name": name, "bind": "127.0.0.1:0"})
            address = next(x["address"] for x in self.broker.ask("listeners", "list")
                           if x["id"] == f"tcp:{name}")
            clients.append(self.enterContext(Client(int(address.split(":")[1]))).connect(name))
        self.api.put("/configs/listeners.tcp.default", {"max_connections": 9})
        self.check("config reset mqtt", {"settings": 0, "connections": 0})
        self.check("config reset listeners.tcp.default",
                   {"settings": 1, "connections": ("at_most", 3)})
        self.check("config reset listeners.tcp.one", {"settings": 1, "connections": 1})
        self.check("config reset all", {"settings": 3, "connections": ("at_most", 3)})
        self.check("config set listeners.tcp.one.enable false", {"settings": 1, "connections": 1})
        self.check("config set listeners.tcp.one.enable true", {"settings": 0, "connections": 0})
        self.check("config set slow_subs.threshold 7s", {"settings": 1, "connections": 0})
        self.assertIn("mqtt.max_inflight", self.broker.ctl(
            "config", "set", "mqtt.max_inflight", "many", "--dry-run").stderr)
        self.assertIn("did you mean", self.broker.ctl(
            "config", "reset", "mqtt.max_inflght", "--dry-run").stderr)
        for client in clients:
            client.ping()
        self.broker.ask("config", "reset", "all")
        eventually(lambda: [x["clientid"] for x in self.api.get("/clients")["data"]] == ["stays"])

    def test_a_setting_cuts_off_no_more_clients_than_its_dry_run_has_said(self) -> None:
        for i in range(3):
            self.client(f"atm-{i}").subscribe("commands")
        self.check("config set authorization.no_match deny",
                   {"settings": 1, "connections": ("at_most", 3)})
        self.broker.ask("config", "set", "authorization.no_match", "deny")
        self.broker.wait_until_empty()

    def test_devices_jobs_files_and_the_backlog_of_a_rule(self) -> None:
        registry = Registry(self.api)
        registry.group("east", namespace="north")
        for name in ("atm-1", "atm-2"):
            registry.device(name, group="east")
        self.enterContext(registry.connect(self.broker.port, "atm-1", subscribe=False))
        self.api.post("/devices/atm-1/shadow?name=cash", {"state": {"desired": {"a": 1}}})
        self.api.put("/files/image", b"12345", 201)
        self.api.post("/jobs", {"id": "go", "document": {}, "target": {"group": "east"}}, 201)
        eventually(lambda: self.api.get("/jobs/go")["counts"]["queued"] == 2)
        self.check("device delete atm-1", {
            "devices": 1, "named_shadows": 1, "connections": 1, "sessions": 1, "subscriptions": 0,
            "waiting_messages": 0}, "north")
        self.check("device disable atm-2", {"devices": 1, "connections": 0}, "north")
        self.check("shadow delete atm-1 --name cash", {"shadows": 1}, "north")
        self.check("file delete image", {"bytes": 5})
        self.assertEqual({"queued_executions": 2, "running_executions": 0},
                         numbers(self.dry_run("job cancel go --force")))
        self.assertEqual({"executions": 2}, numbers(self.dry_run("job delete go")))
        self.assertEqual(2, numbers(self.dry_run("tenant delete north"))["devices"])
        for words in (("device-group", "delete", "east"), ("device-kind", "delete", "atm")):
            self.assertIn("still has devices (2)", self.broker.ctl(*words, "--dry-run").stderr)
        file = self.broker.directory / "devices.csv"
        file.write_text("name,kind\natm-3,atm\n")
        self.broker.ask("device", "import", file, "--dry-run")
        self.assertNotIn("device import", self.changes())

        port = self.enterContext(web_server(lambda _: (500, ""))).port
        named = {"type": "http", "name": "web"}
        self.api.post("/connectors", {**named, "url": f"http://127.0.0.1:{port}"}, 201)
        self.api.post("/actions", {**named, "connector": "web", "parameters": {}}, 201)
        rule = {"sql": 'SELECT * FROM "paid"', "actions": ["http:web"]}
        self.api.post("/rules", {"id": "paid", **rule}, 201)
        for _ in range(5):
            self.api.post("/publish", {"topic": "paid", "payload": "x", "qos": 1})

        def backlog() -> object:
            return numbers(self.api.post("/preview", {
                "command": "rules delete", "arguments": {"id": "paid"}}))["waiting_messages"]

        eventually(lambda: backlog() == ("about", 5))
        self.api.post("/rules", {"id": "second", **rule}, 201)
        eventually(lambda: backlog() == ("at_most", 5))
        eventually(lambda: self.broker.ctl("rules", "skip", "http:web", "--count", 2).returncode
                   == 0)
        letters = eventually(lambda: (x := self.broker.ask("dead-letters", "show", "http:web"))[1:]
                             and x)
        self.check("dead-letters purge http:web", {"dead_letters": 2})
        self.check(f"dead-letters purge http:web --up-to {letters[0]['id']}", {"dead_letters": 1})

    def test_what_has_no_preview_is_refused_and_does_not_run(self) -> None:
        for words in (("tenant", "set", "north"), ("publish", "new", "--retain"),
                      ("cluster", "drain", "--cancel"), ("retained", "clean", "a+"),
                      ("ban", "add", "colour", "red"), ("ban", "add", "clientid_re", "("),
                      ("--node", "z", "listeners", "stop", "tcp:default"),
                      ("--node", "z", "retained", "clean", "#")):
            with self.subTest(words):
                self.assertEqual(2, self.broker.ctl(*words, "--dry-run").returncode)
        for line in ("clients kick", "listeners stop", "tenant delete", "stream delete",
                     "device delete", "job delete", "file delete", "user delete", "trace delete",
                     "backups delete", "validation delete", "api-key delete"):
            with self.subTest(line):
                self.assertEqual(1, self.broker.ctl(*line.split(), "none", "--dry-run").returncode)
        with socket.socket(socket.AF_UNIX) as raw:
            raw.connect(str(self.broker.data_dir / "troupe.sock"))
            raw.sendall(b'{"command":"tenant set --dry-run","with":{"name":"new"}}\n')
            self.assertIn("has no preview", json.loads(raw.makefile().readline())["error"]["text"])
        self.assertEqual(2, len(self.broker.ask("tenant", "list")))
        self.assertEqual([], self.broker.ask("retained", "list"))

    def test_a_person_sees_the_size_first_and_a_script_sees_nothing_new(self) -> None:
        retain(self.broker.port, ["a/1", "a/2", "b/1"])
        ended = self.broker.ctl("retained", "clean", "b/#")
        self.assertEqual(("retained messages deleted: 1\n", ""), (ended.stdout, ended.stderr))
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        output = subprocess.check_output(
            [PROGRAM, "ctl", "--data-dir", self.broker.data_dir, "retained", "clean", "#"],
            stdin=terminal, stderr=terminal, timeout=60)
        self.assertEqual(b"retained messages deleted: 2\n", output)
        self.assertIn(b"- retained messages: 2\r\nIt includes no tenant.", os.read(screen, 4_096))

    def test_a_tenant_sees_only_its_own_numbers(self) -> None:
        retain(self.broker.port, ["north", "north/x", "south/x", "south/y", "x"])
        for name in ("north", "south", "default"):
            self.client(f"of-{name}", name, user="ann")
        registry = Registry(self.api)
        registry.group("far", namespace="south")
        registry.device("far-1", group="far")
        self.api.post("/streams?namespace=south", {"name": "far", "topic_filter": "#"})
        self.api.put("/files/far?namespace=south", b"x", 201)
        self.api.post("/jobs", {"id": "far", "namespace": "south", "document": {},
                                "target": {"group": "far"}}, 201)
        own = self.enterContext(api_with_key(self.broker, "k", "--role", "ns:north::administrator"))

        def preview(command: str, status: int = 200, **arguments: str) -> Any:
            return own.post("/preview", {"command": command,
                                         "arguments": {**arguments, "tenant": "south"}}, status)

        self.assertEqual({"affected": [{"kind": "retained_messages", "count": 1,
                                        "precision": "exact"}],
                          "tenants": ["north"], "other_tenants_possible": False, "missing": []},
                         preview("retained clean", filter="#"))
        self.assertEqual({"connections": ("at_most", 1)},
                         numbers(preview("mqtt-user delete", name="ann")))
        preview("clients kick", id="of-north")
        for name in ("of-south", "of-default"):
            preview("clients disconnect", 404, id=name)
        for command in ("device delete", "device disable", "device delete-credential"):
            preview(command, 404, name="far-1")
        preview("shadow delete", 404, device="far-1")
        for command in ("stream delete", "stream set", "file delete", "job delete", "job cancel"):
            preview(command, 404, name="far", id="far")
        self.assertNotIn("still has", own.ask("POST", "/preview", {
            "command": "device-group delete", "arguments": {"group": "far"}})[1]["message"])
        for command in ("listeners stop", "ban add", "tenant delete", "cluster split"):
            preview(command, 403)
        for command in ("user delete", "api-key delete", "config set", "unknown"):
            preview(command, 400, name="root")
        with api_with_key(self.broker, "viewer", "--role", "viewer") as viewer:
            viewer.post("/preview", {"command": "site switch"}, 403)


@long_tier
class Larger(Case):
    def test_a_count_that_runs_out_of_time_gives_both_bounds(self) -> None:
        self.broker = self.enterContext(Broker())
        total = 0
        while total < 2_000_000:
            retain(self.broker.port, [f"atm/{i}" for i in range(total, total * 2 + 50_000)])
            total = total * 2 + 50_000
            if len(bounds := self.dry_run("retained clean #")["affected"]) == 2:
                break
        print(f"of {total} messages, {bounds[0]['count']} were counted")
        self.assertEqual(["at_least", "at_most"], [x["precision"] for x in bounds])
        self.assertTrue(0 < bounds[0]["count"] < bounds[1]["count"] == total)

    def test_all_nodes_count_and_a_dead_one_is_named(self) -> None:
        cluster = self.enterContext(Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, http=True))
        self.broker, _, lost = cluster.nodes
        api = self.enterContext(log_in(self.broker))
        for count, node in enumerate(cluster.nodes, 1):
            for i in range(count):
                self.client(f"atm-{count}-{i}", at=node)
        listener = {"command": "listeners stop", "arguments": {"id": "tcp:default"}}
        eventually(lambda: numbers(api.post("/preview", listener)) == {"connections": 6})
        self.check("listeners stop tcp:default", {"connections": 1})
        self.check("--node b listeners stop tcp:default", {"connections": 2})
        # Only the files of other nodes could differ from this value.
        self.check("config set mqtt.max_inflight 32",
                   {"settings": 0, "connections": ("at_most", 6)})
        self.check("cluster remove c", {"connections": 3})
        self.check("cluster drain b", {"connections": 2})
        self.check("cluster rebalance", {"connections": ("at_most", 6)})
        self.check("cluster finalize", {"nodes": 3})
        self.check("clients kick atm-3-0", {"connections": 1})
        # A split is refused until all replicas of the new cluster vote.
        eventually(lambda: self.broker.ctl("cluster", "split", "4", "--dry-run").returncode == 0)
        self.assertEqual(6, numbers(self.dry_run("cluster split 4 --yes"))["sessions"])
        self.assertIn("Note: the one shard becomes 4",
                      self.broker.ctl("cluster", "split", "4", "--dry-run").stdout)
        self.assertEqual("unsplit", self.broker.ask("cluster", "split")["state"])
        lost.kill()
        reply = api.post("/preview", listener)
        self.assertEqual({"connections": ("at_least", 3)}, numbers(reply))
        self.assertEqual(["c"], [x["node"] for x in reply["missing"]])
        ended = self.broker.ctl("ban", "add", "clientid_re", "atm", "--dry-run")
        self.assertEqual(4, ended.returncode)
        self.assertIn("- connections: at least 3\n", ended.stdout)
        self.assertIn("Node c is missing from these numbers", ended.stdout)


if __name__ == "__main__":
    unittest.main()

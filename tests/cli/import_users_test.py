#!/usr/bin/env python3
"""Imported users and ACL rows are ordinary built-in ones, and take little memory."""

import base64
import hashlib
import json
import os
import pathlib
import subprocess
import sys
import unittest
from typing import Any

from tests.auth.backends.service import login
from tests.cli.import_case import EXIT_CONFIGURATION, InFolder, Probe, emqx4_export
from tests.support.api import Api, administrator
from tests.support.broker import PROGRAM, Broker, troupe
from tests.support.cluster import Cluster
from tests.support.packets import DISCONNECT
from tests.support.tiers import long_tier
from tests.support.waiting import wait_until

USERS = "/authentication/password_based:built_in_database/users"
RULES = "/authorization/sources/built_in_database/rules/users"
BAD_LOGIN, NOT_AUTHORIZED = 0x86, 0x87
CONF = "allow_anonymous = false\nacl_nomatch = deny\nauth.mnesia.password_hash = %s\n"


def user(name: str, kind: str = "username", digest: str = "sha256") -> dict[str, Any]:
    salt = os.urandom(4)
    stored = salt + hashlib.new(digest, salt + b"right").hexdigest().encode()
    return {"type": kind, "login": name, "password": base64.b64encode(stored).decode(),
            "created_at": 1_700_000_000_000}


def row(name: str, topic: str, action: str = "pub", access: str = "allow",
        at: int = 1_700_000_000_000) -> dict[str, Any]:
    return {"type": "username", "type_value": name, "topic": topic, "action": action,
            "access": access, "created_at": at}


def fleet(count: int) -> str:
    """In the order of a hash table, as EMQX exports it."""
    names = sorted((f"atm-{i:07}" for i in range(count)), key=hash)
    return emqx4_export(auth_mnesia=[user(x) for x in names], acl_mnesia=[
        row(x, f"bank/{int(x[4:]) % 37}/{x}/{topic}", action)
        for x in names for topic, action in (("up/#", "pub"), ("cmd/#", "sub"))])


class Imported(InFolder):
    def import_export(self, export: str, algorithm: str = "sha256") -> str:
        return self.bring("emqx", self.write("emqx.conf", CONF % algorithm),
                          self.write("export.json", export), more=("--replace",))

    def start(self, data: str = "data", *settings: str, **more: Any) -> Broker:
        return Broker(*settings, words=("--config", self.made / "troupe.toml"), http=True,
                      data_dir=self.folder / data, **more)

    def may_publish(self, port: int | None, name: str, topic: str) -> bool:
        with Probe(port) as device:
            self.assertTrue(device.logs_in(name, name, "right"), name)
            return device.may_publish(topic)


class OneNode(Imported):
    def test_a_deleted_login_stays_deleted(self) -> None:
        names = ("stolen", "kept", "changed", "muted")
        tables = {"auth_mnesia": [user(x) for x in names] + [user("till", "clientid")],
                  "acl_mnesia": [row(x, "up/%u") for x in names]}
        self.import_export(emqx4_export(**tables))

        def check(broker: Broker) -> None:
            self.assertEqual([BAD_LOGIN, 0, BAD_LOGIN, 0],
                             [login(broker.port, x, "right") for x in names])
            self.assertEqual(0, login(broker.port, "changed", "new"))
            self.assertEqual(BAD_LOGIN, login(broker.port, "any", "right", "till"))
            self.assertEqual([True, False], [self.may_publish(broker.port, x, f"up/{x}")
                                             for x in ("kept", "muted")])
        with self.start() as broker, Api(broker, administrator(broker)) as api:
            thief = self.enterContext(Probe(broker.port))
            self.assertTrue(thief.logs_in("stolen", "stolen", "right"))
            self.assertEqual(0, login(broker.port, "any", "right", "till"))
            api.delete(f"{USERS}/stolen")
            self.assertEqual(NOT_AUTHORIZED, thief.expect(DISCONNECT)[0])
            api.delete(f"{USERS}/till?user_id_type=clientid")
            api.put(f"{USERS}/changed", {"password": "new"})
            api.delete(f"{RULES}/muted")
            for gone in (f"{USERS}/stolen", f"{RULES}/muted"):
                api.get(gone, 404)
            for path in (USERS, RULES):
                page = api.get(path)
                self.assertEqual((3, 3), (len(page["data"]), page["meta"]["count"]))
            broker.ask("reload")
            check(broker)
            broker.ask("backup", self.folder / "backup")
        restored = troupe("restore", self.folder / "backup", "-d", self.folder / "restored")
        self.assertEqual(0, restored.returncode, restored.stderr)
        # A later export still has the old users, and a new one.
        tables["auth_mnesia"].append(user("later"))
        self.import_export(emqx4_export(**tables))
        with self.start("restored") as broker:
            check(broker)
            self.assertEqual(0, login(broker.port, "later", "right"))
            self.assertIn("were ignored", broker.log())
        (self.made / "imported-users").unlink()
        with self.start() as broker, Api(broker, administrator(broker, "second")) as api:
            check(broker)
            api.post(USERS, {"user_id": "stolen", "password": "found"}, 201)
            self.assertEqual(0, login(broker.port, "stolen", "found"))

    def test_a_damaged_file_stops_the_start_and_adds_nothing(self) -> None:
        self.import_export(emqx4_export(auth_mnesia=[user("ann")], acl_mnesia=[row("ann", "a")]))
        file = self.made / "imported-users"
        good = file.read_text()
        for text, words in ((None, "cannot be read"), (good[:-4], "is incomplete"),
                            (good + "user bob:x\nend\n", ":4: "),
                            (good.replace("username", "user"), ":1: ")):
            file.unlink(missing_ok=True)
            if text is not None:
                file.write_text(text)
            with self.start(wait=False) as broker:
                self.assertEqual(EXIT_CONFIGURATION, broker.process.wait(60))
                self.assertIn(words, broker.log())
        file.write_text("\ufeff" + good.replace("ann", "cid").replace("\n", "\r\n"))
        with self.start() as broker:
            self.assertEqual(BAD_LOGIN, login(broker.port, "ann", "right"))
            self.assertTrue(self.may_publish(broker.port, "cid", "a"))

    def test_the_import_file_alone_lets_a_listener_open_to_other_machines(self) -> None:
        self.import_export(emqx4_export(auth_mnesia=[user("ann")]))
        checked = troupe("config", "check", "--config", self.write("alone.toml", f"""
auth.users.import_file = "{self.made / 'imported-users'}"
listeners.tcp.default.bind = "0.0.0.0:0"
"""))
        self.assertEqual(0, checked.returncode, checked.stderr)

    def test_the_hash_algorithm_is_carried_over(self) -> None:
        for algorithm, digest in (("md5", "md5"), ("sha", "sha1")):
            self.import_export(emqx4_export(auth_mnesia=[user("ann", digest=digest)]), algorithm)
            self.assertEqual(algorithm, self.settings()["auth"]["users"]["hash_algorithm"])
            with self.start(algorithm) as broker:
                self.assertEqual([0, BAD_LOGIN],
                                 [login(broker.port, "ann", x) for x in ("right", "wrong")])

    def test_a_large_export_is_read_like_a_small_one(self) -> None:
        odd = 'a"],{\\'
        tables = {"auth_mnesia": [user("ann"), user(odd)], "acl_mnesia": [
            row("ann", "a/#", at=1), row(odd, "],"), row("ann", "a/b", access="deny", at=2)]}
        results = []
        for padding in (0, 2_000_000):
            self.import_export(json.dumps(json.loads(emqx4_export(**tables)), indent=1)
                               + " " * padding)
            results.append((self.made / "imported-users").read_text())
        self.assertEqual(results[0], results[1])
        self.assertEqual(5, len(results[0].splitlines()))
        self.assertLess(results[0].index('"a/b"'), results[0].index('"a/#"'))

    def test_rows_that_do_not_fit_allow_nothing(self) -> None:
        said = self.import_export(emqx4_export(auth_mnesia=[user("ann")], acl_mnesia=[
            row("ann", f"t/{i}", access="deny" if i else "allow", at=-i + 5_000)
            for i in range(4_000)] + [{**row("", "#"), "type": "all"}]))
        self.assertIn("more than 256 KB", said)
        with self.start() as broker:
            self.assertEqual([True, False],
                             [self.may_publish(broker.port, "ann", f"t/{i}") for i in (0, 3_999)])


@long_tier
class Fleets(Imported):
    def test_all_nodes_add_the_file_and_a_new_node_undoes_nothing(self) -> None:
        self.import_export(fleet(3_000))
        file = self.made / "imported-users"
        with Cluster(f"auth.users.import_file={file}", "authorization.no_match=deny",
                     http=True) as cluster:
            first, second, _ = cluster.nodes
            with Api(first, administrator(first)) as api:
                self.assertEqual(3_000, api.get(USERS)["meta"]["count"])
                second.kill()
                api.delete(f"{USERS}/atm-0000007")
            file.write_text("user later:*\n" + file.read_text())
            second.restart()
            cluster.add(edge=True)
            for node in cluster.nodes:
                wait_until(lambda: login(node.port, "atm-0000007", "right") == BAD_LOGIN,
                           cluster.log)
                self.assertEqual([True, False], [
                    self.may_publish(node.port, "atm-0002999", f"bank/2/atm-000{x}/up/1")
                    for x in (2999, 2962)])

    def peak_of_import(self, export: pathlib.Path) -> int:
        """A small process starts it, because a child begins with the peak of its parent."""
        starter = ("import resource, subprocess, sys; subprocess.run(sys.argv[1:], check=True); "
                   "print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)")
        done = subprocess.run([sys.executable, "-c", starter, PROGRAM, "import", "emqx", export,
                               self.write("emqx.conf", CONF % "sha256"), "--output", self.made,
                               "--replace"], capture_output=True, text=True, check=True)
        return int(done.stdout.split()[-1]) * 1024

    def test_a_device_with_two_acl_rows_takes_500_bytes(self) -> None:
        count = int(os.environ.get("TROUPE_TEST_FLEET", 100_000))
        figures = []
        for size in (1, count):
            export = self.write("export.json", fleet(size))
            own = {"peak of the import": self.peak_of_import(export)}
            # RocksDB's caches have limits of their own, and a first start fills them.
            for is_first in (True, False):
                with self.start(str(size), "storage.cache=1MB", wait=False) as broker:
                    wait_until(broker.is_ready, broker.log, patience=600)
                    broker.wait_until_ready()
                    self.assertTrue(self.may_publish(broker.port, "atm-0000000",
                                                     "bank/0/atm-0000000/up"))
                    if is_first:
                        own["heap after the first start"] = (
                            broker.metric("process_heap_bytes")
                            - broker.metric("troupe_storage_cache_bytes"))
                    else:
                        own["resident after a restart"] = broker.resident()
            figures.append(own)
        costs = {name: (figures[1][name] - figures[0][name]) // count for name in figures[0]}
        print("bytes per device:", costs)
        self.assertLess(max(costs.values()), 500, costs)


if __name__ == "__main__":
    unittest.main()

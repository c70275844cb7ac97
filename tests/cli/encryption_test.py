#!/usr/bin/env python3
"""Encryption at rest, as an operator uses it on a single node and in a cluster."""

import base64
import gzip
import json
import os
import pathlib
import secrets
import shutil
import signal
import subprocess
import tempfile
import unittest
from typing import Any

from tests.support.api import Api, administrator, log_in
from tests.support.audit import export_changes
from tests.support.broker import PROGRAM, Broker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, Cluster
from tests.support.disk_faults import SLOW_SYNCS, DiskFaults
from tests.support.operators import PASSWORD, login
from tests.support.packets import Will
from tests.support.tenants import ANY_CLAIMS
from tests.support.tiers import long_tier
from tests.support.versions import PREVIOUS_PROGRAM, needs_old_data, newest_version_of
from tests.support.waiting import PATIENCE, wait_until

EXIT_FAILURE, EXIT_USAGE, EXIT_CONFIGURATION, EXIT_UNAVAILABLE, EXIT_STORAGE = 1, 2, 3, 4, 5
SMALL = ("shards.count=2", "storage.reserve=0", "allow_anonymous=true")
MARK = b"TroupeEncrypted1"


class EncryptionCase(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(
            self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))
        self.data = self.folder / "data"
        self.keys = self.folder / "keys"
        self.key_setting = f"storage.encryption_key_file={self.keys}"
        self.secrets = {x: secrets.token_urlsafe(30) for x in ("payload", "connector", "back end")}

    def run_troupe(self, *words: object, code: int = 0, says: str = "") -> str:
        answer = troupe(*words)
        text: str = answer.stdout + answer.stderr
        self.assertEqual(code, answer.returncode, text)
        self.assertIn(says, text)
        return text

    def encryption(self, *words: object, code: int = 0, says: str = "") -> str:
        return self.run_troupe("encryption", *words, "-d", self.data, "--key-file", self.keys,
                               code=code, says=says)

    def create_key(self, file: pathlib.Path, cipher: str = "aes-256-ctr") -> str:
        """Returns the ID of the new key."""
        text = self.run_troupe("encryption", "create-key", file, "--cipher", cipher)
        self.assertNotIn(file.read_text().splitlines()[-1].split()[1], text)
        return text.split()[3]

    def key_status(self) -> dict[str, Any]:
        return {x["id"]: x for x in json.loads(self.encryption("status", "--json"))["keys"]}

    def start(self, *settings: str, data: pathlib.Path | None = None,
              program: str | None = None) -> Broker:
        broker = Broker(*SMALL, *settings, data_dir=data or self.data, http=True, program=program)
        self.addCleanup(broker.close)
        return broker

    def assert_refused(self, *settings: str, code: int = EXIT_STORAGE, says: str) -> None:
        with Broker(*SMALL, *settings, data_dir=self.data, wait=False) as broker:
            self.assertEqual(code, broker.process.wait(PATIENCE), broker.log())
            self.assertIn(says, broker.log())

    def store_payload(self, broker: Broker) -> None:
        with Client(broker.port).connect("publisher") as client:
            self.assertIn(client.publish_acked("vault", self.secrets["payload"].encode(), True),
                          (0, 0x10))

    def store_secrets(self, broker: Broker) -> None:
        self.store_payload(broker)
        with Api(broker, administrator(broker)) as api:
            api.post("/connectors", {
                "type": "mqtt", "name": "own", "enable": False, "username": "bridge",
                "server": f"127.0.0.1:{broker.port}", "password": self.secrets["connector"]}, 201)
            status, answer, _ = api.ask("POST", "/authentication", {
                "mechanism": "jwt", "algorithm": "hmac-based", "enable": False, **ANY_CLAIMS,
                "secret": self.secrets["back end"]})
            self.assertIn(status, (200, 201), answer)

    def assert_serves_payload(self, broker: Broker) -> None:
        with Client(broker.port).connect("subscriber") as client:
            client.subscribe("vault")
            self.assertEqual(self.secrets["payload"].encode(), client.take(1)[0][1])

    def readable_in(self, directory: pathlib.Path) -> set[str]:
        """The names of the secrets that a search through all files finds."""
        found = set()
        for file in directory.rglob("*"):
            if file.is_file():
                content = file.read_bytes()
                if content.startswith(b"\x1f\x8b") and file.suffix == ".gz":
                    content = gzip.decompress(content)
                # Any piece counts, because compression may interrupt a secret in a plain file.
                found |= {name for name, text in self.secrets.items() if name not in found
                          and any(text[x:x + 8].encode() in content for x in range(0, 40, 8))}
        return found


class CopiedDirectoryTest(EncryptionCase):
    def new_secret(self, name: str) -> str:
        return self.secrets.setdefault(name, secrets.token_urlsafe(30))

    def store_everything(self, broker: Broker) -> None:
        """Stores a secret in each kind of row that has a payload or a credential."""
        self.store_secrets(broker)
        with Client(broker.port).connect(self.new_secret("client ID"), expiry=3600, will=Will(
                "will", self.new_secret("Will"), delay=3600)) as absent:
            absent.subscribe("queue/#", 1)
        with Api(broker, administrator(broker, "maker")) as api:
            api.post("/actions", {"type": "mqtt", "name": "own", "connector": "own",
                                  "parameters": {"topic": "out", "qos": 1}}, 201)
            api.post("/rules", {"sql": 'SELECT * FROM "ruled"', "actions": ["mqtt:own"]}, 201)
            api.post("/publish", {"topic": "queue/api", "qos": 1,
                                  "payload": self.new_secret("published over HTTP")})
        with log_in(broker) as root:
            root.post("/users", {"username": "ann", "password": PASSWORD, "role": "viewer"})
        broker.ask("user", "mfa", "ann", "require")
        totp = login(broker, "ann", 401)["secret"]
        self.secrets["TOTP"] = base64.b32decode(totp).hex()
        with Client(broker.port).connect("publisher") as client:
            for topic, payload in (
                    (f"queue/{self.new_secret('topic')}", self.new_secret("queued")),
                    ("queue/large", self.new_secret("large") + secrets.token_urlsafe(50_000)),
                    ("$delayed/3600/later", self.new_secret("delayed")),
                    ("ruled", self.new_secret("waiting for an action"))):
                self.assertIn(client.publish_acked(topic, payload.encode()), (0, 0x10))

    def test_a_copied_data_directory_has_no_payload_in_readable_form(self) -> None:
        # The plain directory shows that the search finds each secret.
        for cipher in ("", "aes-256-ctr", "sm4-ctr"):
            with self.subTest(cipher or "plain"):
                data, crashed, stopped = (self.folder / f"{x}-{cipher}" for x in "dcs")
                settings = [self.key_setting] if cipher else []
                if cipher:
                    self.create_key(self.keys, cipher)
                broker = self.start(*settings, data=data)
                self.store_everything(broker)
                broker.end(signal.SIGKILL)
                shutil.copytree(data, crashed, ignore=shutil.ignore_patterns("*.sock"))
                # Each start moves the write-ahead logs into tables and blob files.
                for _ in range(2):
                    self.assertEqual(0, self.start(*settings, data=data).end())
                shutil.copytree(data, stopped)
                self.assertTrue(list(stopped.glob("state.db/*.blob")))
                for copy in (crashed, stopped):
                    self.assertEqual(set() if cipher else set(self.secrets), self.readable_in(copy))
                    for file in copy.glob("*.db/*"):
                        if content := file.read_bytes():
                            self.assertEqual(bool(cipher), content.startswith(MARK), file)
                self.assert_serves_payload(self.start(*settings, data=crashed))

    def test_no_two_files_share_a_key_stream_and_no_stored_byte_changes(self) -> None:
        """Two copies of a directory go on separately, as after restoring a backup twice."""
        self.create_key(self.keys)
        contents: dict[bytes, bytes] = {}  # by the counter block and the wrapped key

        def run_and_compare(data: pathlib.Path, ending: signal.Signals) -> None:
            broker = self.start(self.key_setting, data=data)
            with Client(broker.port).connect("publisher") as client:
                client.publish_acked("vault", os.urandom(5_000), True)
            broker.end(ending)
            for file in data.glob("*.db/*"):
                if content := file.read_bytes():
                    # A file that was seen before has neither grown nor changed.
                    self.assertTrue(contents.setdefault(content[24:72], content) == content, file)

        run_and_compare(self.data, signal.SIGKILL)
        twin = shutil.copytree(self.data, self.folder / "twin",
                               ignore=shutil.ignore_patterns("*.sock"))
        first = len(contents)
        for data in (self.data, twin):
            run_and_compare(data, signal.SIGTERM)
        self.assertGreater(len(contents), first)


class SingleNodeTest(EncryptionCase):
    def test_a_backup_shows_secrets_only_without_a_key(self) -> None:
        for cipher in ("", "aes-256-ctr", "sm4-ctr"):
            with self.subTest(cipher or "plain"):
                data, backup, restored = (self.folder / f"{x}-{cipher}" for x in "dbr")
                settings, options = [], []
                if cipher:
                    self.create_key(self.keys, cipher)
                    settings, options = [self.key_setting], ["--key-file", str(self.keys)]
                broker = self.start(*settings, data=data)
                self.store_secrets(broker)
                self.run_troupe("ctl", "-d", data, "backup", backup)
                broker.end(signal.SIGKILL)
                expected = set() if cipher else set(self.secrets)
                self.assertEqual(expected, self.readable_in(backup))
                self.run_troupe("data", "check", "-d", data, *options, says="sound")
                if cipher:
                    self.run_troupe("restore", backup, "-d", restored, code=EXIT_STORAGE,
                                    says="missing encryption key")
                self.run_troupe("restore", backup, "-d", restored, *options, says="sound")
                self.assert_serves_payload(self.start(*settings, data=restored))

    def test_the_audit_log_and_the_bans_of_a_backup_are_encrypted_and_restored(self) -> None:
        self.create_key(self.keys)
        broker = self.start(self.key_setting)
        self.secrets = {x: secrets.token_hex(20) for x in ("job document", "banned client")}
        with Api(broker, administrator(broker)) as api:
            api.post("/device_kinds", {"name": "atm"}, 201)
            api.post("/devices", {"name": "atm", "kind": "atm"}, 201)
            api.post("/jobs", {"id": "unlock", "target": {"devices": ["atm"]},
                               "document": {"code": self.secrets["job document"]}}, 201)
        self.run_troupe("ctl", "-d", self.data, "ban", "add", "clientid",
                        self.secrets["banned client"])
        wait_until(lambda: self.readable_in(self.data) == {"banned client"},
                   lambda: str(self.readable_in(self.data)))
        backup, older = self.folder / "backup", self.folder / "format-2"
        self.run_troupe("ctl", "-d", self.data, "backup", backup)
        broker.end()
        self.assertEqual(set(), self.readable_in(backup))

        # Up to version 0.7, these files were plain in an encrypted backup.
        self.encryption("convert", "--decrypt")
        self.assertIn(self.secrets["job document"], (self.data / "audit.jsonl").read_text())
        shutil.copytree(backup, older)
        for file in older.glob("*.jsonl"):
            shutil.copy(self.data / file.name, file)
        manifest = json.loads((older / "backup.json").read_text())
        (older / "backup.json").write_text(json.dumps({**manifest, "troupe_backup": 2}))
        for source in (backup, older):
            with self.subTest(source.name):
                restored = source.with_suffix(".restored")
                self.run_troupe("restore", source, "-d", restored, "--key-file", self.keys)
                self.assertEqual({"banned client"}, self.readable_in(restored))
                self.assertIn(self.secrets["job document"],
                              str(export_changes(restored, "--key-file", self.keys)))
                bans = self.start(self.key_setting, data=restored).ask("ban", "list")
                self.assertEqual([self.secrets["banned client"]], [x["who"] for x in bans])

    def test_a_plain_audit_file_is_encrypted_and_stays_readable_with_the_key(self) -> None:
        old_key = self.create_key(self.keys)
        self.start(self.key_setting).end()
        file, pin = self.data / "audit.jsonl", self.secrets["payload"]
        line = json.dumps({"at": "2020-01-01T00:00:00.000Z", "who": "key old", "after": pin})
        file.write_text(line + '\n{"at":"20')
        broker = self.start(self.key_setting)
        self.assertEqual(set(), self.readable_in(self.data))
        administrator(broker)
        self.assertEqual(pin, broker.ask("audit", "list", "--who", "key old")[0]["after"])
        broker.end()
        self.encryption("convert", "--decrypt")
        self.assertEqual("api-key create", json.loads(file.read_text().splitlines()[2])["path"])

        # Only the file has this entry, as after a change without a quorum.
        file.write_text(line.replace("key old", "key unsent"))
        self.encryption("convert")
        self.create_key(self.keys)
        self.encryption("convert")
        self.encryption("remove-key", old_key)
        self.assertEqual(set(), self.readable_in(self.data))
        self.assertLess({"key old", "key unsent"},
                        {x["who"] for x in export_changes(self.data, "--key-file", self.keys)})

    @long_tier
    @needs_old_data
    def test_plain_audit_files_of_old_data_are_encrypted_at_its_first_start(self) -> None:
        self.create_key(self.keys)
        broker = self.start(self.key_setting, "cluster.max_version=9", program=PREVIOUS_PROGRAM)
        administrator(broker)
        backup, restored = self.folder / "backup", self.folder / "restored"
        broker.ask("backup", backup)
        self.assertEqual(0, broker.end())
        self.assertTrue((backup / "audit.jsonl").read_bytes().startswith(MARK))
        self.create_key(self.keys)
        self.encryption("convert")
        self.run_troupe("restore", backup, "-d", restored, "--key-file", self.keys)
        for directory in (self.data, restored):
            self.assertIn(b"api-key create", (directory / "audit.jsonl").read_bytes())
            broker = self.start(self.key_setting, data=directory)
            self.assertEqual(1, len(broker.ask("audit", "list", "--path", "api-key create")))
            self.assertTrue((directory / "audit.jsonl").read_bytes().startswith(MARK))

    def test_a_wrong_or_missing_key_is_named_and_changes_nothing(self) -> None:
        key = self.create_key(self.keys)
        self.assertEqual(0, self.keys.stat().st_mode & 0o077)
        broker = self.start(self.key_setting)
        self.store_secrets(broker)
        self.assertEqual(0, broker.end())
        other = self.folder / "other"
        self.create_key(other)
        self.assert_refused(says=f"missing encryption key: {self.data} is encrypted with the "
                            f"key {key}")
        self.assert_refused(f"storage.encryption_key_file={other}",
                            says=f"wrong encryption key: {self.data} needs the key {key}")
        self.run_troupe("data", "check", "-d", self.data, "--key-file", other,
                        code=EXIT_STORAGE, says="wrong encryption key")
        self.assert_refused(f"storage.encryption_key_file={self.folder}/none",
                            code=EXIT_CONFIGURATION, says="cannot be read")
        inside = shutil.copy(self.keys, self.data)
        self.assert_refused(f"storage.encryption_key_file={inside}",
                            code=EXIT_CONFIGURATION, says="is in the data directory")
        self.assert_serves_payload(self.start(self.key_setting))

    def test_a_key_file_that_every_user_may_read_gets_a_warning(self) -> None:
        self.create_key(self.keys)
        check = ("config", "check", "-d", self.data, "--set", self.key_setting)
        self.assertNotIn("chmod", self.run_troupe(*check))
        self.keys.chmod(0o644)
        self.run_troupe(*check, says="chmod o-r")

    def test_a_connector_cannot_take_the_key_file_for_its_password(self) -> None:
        self.create_key(self.keys)
        broker = self.start(self.key_setting)
        with Api(broker, administrator(broker)) as api:
            answer = api.post("/connectors", {
                "type": "mqtt", "name": "own", "username": "bridge",
                "server": f"127.0.0.1:{broker.port}", "password": f"file://{self.keys}"}, 400)
        self.assertIn("has encryption keys", answer["message"])

    def test_create_key_refuses_an_unknown_cipher_and_another_kind_of_file(self) -> None:
        self.run_troupe("encryption", "create-key", self.keys, "--cipher", "des",
                        code=EXIT_USAGE, says="sm4-ctr")
        self.assertFalse(self.keys.exists())
        self.keys.write_text("[node]\n")
        self.run_troupe("encryption", "create-key", self.keys, code=EXIT_CONFIGURATION,
                        says="line 1")
        self.assertEqual("[node]\n", self.keys.read_text())

    def test_a_directory_is_encrypted_gets_a_new_key_and_is_decrypted(self) -> None:
        old = self.create_key(self.keys)
        broker = self.start()
        self.store_secrets(broker)
        plain_backup, restored = self.folder / "plain", self.folder / "restored"
        self.run_troupe("ctl", "-d", self.data, "backup", plain_backup)
        self.encryption("convert", code=EXIT_UNAVAILABLE, says="stop that broker")
        broker.end(signal.SIGKILL)
        self.assert_refused(self.key_setting, says="troupe encryption convert")
        self.encryption("convert", says=f"is encrypted with the key {old}")
        self.assertEqual(set(), self.readable_in(self.data))
        # The backup shared files with the directory, and is as it was.
        self.run_troupe("restore", plain_backup, "-d", restored, "--key-file", self.keys,
                        says="sound")
        self.assertEqual(set(), self.readable_in(restored))
        self.assert_serves_payload(self.start(self.key_setting, data=restored))

        broker = self.start(self.key_setting)
        (self.data / "backups").mkdir()
        self.run_troupe("ctl", "-d", self.data, "backup", self.data / "backups" / "monday")
        self.assertEqual(0, broker.end())
        new = self.create_key(self.keys, "sm4-ctr")
        broker = self.start(self.key_setting)
        self.assert_serves_payload(broker)
        self.assertEqual(0, broker.end())
        self.assertEqual({old: "old", new: "active"},
                         {x["id"]: x["status"] for x in self.key_status().values()})
        self.encryption("remove-key", old, code=EXIT_FAILURE, says="still need the key")
        self.encryption("remove-key", new, code=EXIT_FAILURE, says="the active one")
        self.encryption("convert", says="monday")
        self.assertEqual(0, self.key_status()[old]["files"])
        self.encryption("remove-key", old, code=EXIT_FAILURE, says="monday")
        shutil.rmtree(self.data / "backups")
        self.assertEqual("unused", self.key_status()[old]["status"])
        self.encryption("remove-key", old)
        self.assertEqual([new], list(self.key_status()))

        # A full disk may leave a temporary file that ends inside its header.
        (self.data / "state.db" / "OPTIONS-000001.dbtmp").write_bytes(MARK + b"torn")
        self.encryption("convert", "--decrypt", says="is plain")
        self.assert_serves_payload(self.start())

    def test_a_node_starts_on_the_logs_that_a_power_failure_leaves(self) -> None:
        self.create_key(self.keys)
        broker = self.start(self.key_setting)
        self.store_payload(broker)
        broker.end(signal.SIGKILL)
        for database in self.data.glob("*.db"):
            log = max(database.glob("*.log"))
            (database / f"{int(log.stem) + 1000:06}.log").write_bytes(MARK + b"torn")
            for file in (log, *database.glob("MANIFEST-*")):
                os.truncate(file, file.stat().st_size + 40_000)
        self.assert_serves_payload(self.start(self.key_setting))

    @long_tier
    def test_a_conversion_survives_repeated_kills_in_both_directions(self) -> None:
        self.create_key(self.keys)
        broker = self.start()
        self.store_secrets(broker)
        self.assertEqual(0, broker.end())
        faults = DiskFaults(self.folder / "faults")
        self.addCleanup(faults.close)
        faults.delay_syncs(5)
        interrupted = set()
        # On a loaded machine, a kill may come too late to interrupt a conversion.
        for direction, settings in 5 * (([], [self.key_setting]), (["--decrypt"], [])):
            states: set[str] = set()
            limit, before = 4, None
            while True:
                faults.set(SLOW_SYNCS, 0)
                with subprocess.Popen(
                        [PROGRAM, "encryption", "convert", *direction, "-d", self.data,
                         "--key-file", self.keys], stdout=subprocess.DEVNULL,
                        env={**os.environ, **faults.env}) as process:
                    wait_until(lambda: faults.get(SLOW_SYNCS) >= limit
                               or process.poll() is not None, interval=0.001)
                    process.kill()
                self.assertIn(process.returncode, (0, -signal.SIGKILL))
                status = json.loads(self.encryption("status", "--json"))
                state = status["state"]
                if state == ("plain" if direction else "encrypted"):
                    break
                if state == "converting" and state not in states:
                    self.assert_refused(*settings, says="was interrupted")
                    limit = 0  # From now on, no run opens the databases.
                if sum(x["files"] > 0 for x in status["keys"]) == 2:
                    interrupted.add(bool(direction))
                # The kill comes later each time, until each run converts a few files.
                if state != "converting" or status == before:
                    limit += 4
                before = status
                states.add(state)
            self.assertEqual(bool(direction), bool(self.readable_in(self.data)))
            broker = self.start(*settings)
            self.assert_serves_payload(broker)
            self.assertEqual(0, broker.end())
            if len(interrupted) == 2:
                break
        self.assertEqual(2, len(interrupted))


@long_tier
@unittest.skipUnless(PREVIOUS_PROGRAM, "set TROUPE_PREVIOUS_PROGRAM to the previous release")
class PreviousProgramTest(EncryptionCase):
    def setUp(self) -> None:
        super().setUp()
        self.held_back = f"cluster.max_version={newest_version_of(str(PREVIOUS_PROGRAM))}"

    def restore_with(self, program: str | None, backup: pathlib.Path,
                     to: pathlib.Path) -> "subprocess.CompletedProcess[str]":
        return subprocess.run([program or PROGRAM, "restore", backup, "-d", to],
                              capture_output=True, text=True, timeout=PATIENCE)

    def back_up(self, name: str, program: str | None, *settings: str) -> list[pathlib.Path]:
        """Returns the backups of a single node and of a cluster."""
        with (Broker(*SMALL, self.held_back, *settings, program=program) as single,
              Cluster(*SMALL, self.held_back, *settings, nodes=1, start=False) as cluster):
            member, = cluster.nodes
            member.start(program=program)
            member.wait_until_ready()
            backups = [self.folder / f"{name}-{x}" for x in ("databases", "rows")]
            for node, backup in zip((single, member), backups):
                self.store_payload(node)
                with Client(node.port).connect("filler") as client:
                    for number in range(10):  # The gzip stream spans several buffers.
                        client.publish_acked(f"filler/{number}", os.urandom(200_000), True)
                self.run_troupe("ctl", "-d", node.data_dir, "backup", backup)
        self.assertTrue(list(backups[1].glob("*.rows.gz")))
        return backups

    def test_each_program_restores_the_plain_backups_of_the_other(self) -> None:
        for name, writer, reader in (("old", PREVIOUS_PROGRAM, None),
                                     ("new", None, PREVIOUS_PROGRAM)):
            for backup in self.back_up(name, writer):
                with self.subTest(backup.name):
                    restored = backup.with_suffix(".restored")
                    answer = self.restore_with(reader, backup, restored)
                    self.assertEqual(0, answer.returncode, answer.stderr)
                    self.assert_serves_payload(self.start(data=restored, program=reader))

    def test_an_older_program_refuses_encrypted_directories_and_backups(self) -> None:
        if subprocess.run([str(PREVIOUS_PROGRAM), "encryption", "status", "--json", "-d",
                           self.folder], capture_output=True).returncode != EXIT_USAGE:
            self.skipTest("the previous program has encryption")
        self.create_key(self.keys)
        self.assertEqual(0, self.start(self.key_setting, self.held_back).end())
        with Broker(*SMALL, data_dir=self.data, wait=False, program=PREVIOUS_PROGRAM) as older:
            self.assertEqual(EXIT_STORAGE, older.process.wait(PATIENCE))
            self.assertIn("use the version that wrote it", older.log())
        for backup in self.back_up("encrypted", None, self.key_setting):
            answer = self.restore_with(PREVIOUS_PROGRAM, backup, self.folder / "restored")
            self.assertEqual(EXIT_STORAGE, answer.returncode)
            self.assertRegex(answer.stderr, "the version that (wrote|made) it")


@unittest.skipUnless(os.environ.get("TROUPE_TEST_RAFT") == "1", "the build has no cluster")
class KeylessNodeTest(EncryptionCase):
    def test_a_readable_backup_of_an_encrypted_cluster_has_to_be_asked_for(self) -> None:
        self.create_key(self.keys)
        cluster = self.enterContext(
            Cluster(*SMALL, TOLERATE_SLOW_DISKS, nodes=1, edges=1, http=True, start=False))
        a, edge = cluster.nodes
        a.settings.append(self.key_setting)
        cluster.start()
        self.store_secrets(a)
        refusal = "node b has no storage.encryption_key_file, although node a encrypts"
        for words in (("backup", self.folder / "refused"), ("backups", "start")):
            self.run_troupe("ctl", "-d", edge.data_dir, *words, code=EXIT_FAILURE, says=refusal)
        with Api(edge, administrator(edge, "backups")) as api:
            self.assertIn(refusal, api.post("/backups", {}, 409)["message"])
            self.assertEqual([], api.get("/backups")["data"])

            def back_up(**body: object) -> pathlib.Path:
                path = api.post("/backups", body, 202)["backup"]
                wait_until(lambda: all(x["state"] == "done" for x in api.get("/backups")["data"]),
                           lambda: str(api.get("/backups")))
                return pathlib.Path(path)
            encrypted = back_up(node="a", allow_unencrypted=True)
            self.assertEqual(set(self.secrets), self.readable_in(back_up(allow_unencrypted=True)))
        self.assertEqual(set(), self.readable_in(encrypted))
        self.assertTrue((encrypted / "audit.jsonl").read_bytes().startswith(MARK))
        self.run_troupe("restore", encrypted, "-d", self.data, "--key-file", self.keys)
        self.encryption("convert", "--decrypt")
        self.assertIn("/connectors", (self.data / "audit.jsonl").read_text())

        # The backups of earlier releases have format 2.
        manifest = json.loads((encrypted / "backup.json").read_text())
        (encrypted / "backup.json").write_text(json.dumps({**manifest, "troupe_backup": 2}))
        shutil.copy(self.data / "audit.jsonl", encrypted)
        self.run_troupe("restore", encrypted, "-d", self.folder / "2", "--key-file", self.keys,
                        says="sound")

        cluster.end()
        self.run_troupe("encryption", "convert", "--decrypt", "-d", a.data_dir,
                        "--key-file", self.keys)
        a.settings.remove(self.key_setting)
        cluster.start()
        wait_until(lambda: edge.ctl("backups", "start").returncode == 0, "a is still encrypted")


@long_tier
@unittest.skipUnless(os.environ.get("TROUPE_TEST_RAFT") == "1", "the build has no cluster")
class ClusterTest(EncryptionCase):
    def test_nodes_are_converted_one_by_one_and_have_different_keys_or_none(self) -> None:
        one_shard = "shards.count=1"
        cluster = self.enterContext(
            Cluster(*SMALL, one_shard, TOLERATE_SLOW_DISKS, edges=1, http=True))
        a, b, c, edge = cluster.nodes
        self.store_secrets(a)
        for node, cipher in ((a, "aes-256-ctr"), (b, "sm4-ctr"), (edge, "aes-256-ctr")):
            keys = self.folder / f"{node.name}.keys"
            self.create_key(keys, cipher)
            self.assertEqual(0, node.end())
            self.run_troupe("encryption", "convert", "-d", node.data_dir, "--key-file", keys)
            node.settings.append(f"storage.encryption_key_file={keys}")
            cluster.start(node)
            self.assert_serves_payload(node)
        # A snapshot goes through files if its shard has more than 16 MB.
        with Client(a.port).connect("filler") as client:
            for number in range(90):
                client.publish_acked(f"filler/{number}", bytes(200_000), True)
        b.kill()
        shutil.rmtree(b.data_dir)
        cluster.start(b)
        cluster.wait_until_placed()
        self.assertTrue((b.data_dir / "state.new").exists())

        encrypted, plain = self.folder / "encrypted", self.folder / "plain"
        self.run_troupe("ctl", "-d", b.data_dir, "backup", encrypted)
        self.run_troupe("ctl", "-d", c.data_dir, "backup", plain, "--allow-unencrypted")
        cluster.end()
        for directory in (a.data_dir, b.data_dir, edge.data_dir, encrypted):
            self.assertEqual(set(), self.readable_in(directory), directory)
        self.assertEqual(set(self.secrets), self.readable_in(plain))
        self.assertEqual(3, json.loads((encrypted / "backup.json").read_text())["troupe_backup"])

        key_of_a, key_of_b = self.folder / "a.keys", self.folder / "b.keys"
        self.run_troupe("data", "check", "-d", b.data_dir, "--key-file", key_of_b, says="sound")
        self.run_troupe("data", "check", "-d", encrypted, "--key-file", key_of_b, says="sound")
        self.run_troupe("restore", encrypted, "-d", self.data, code=EXIT_STORAGE,
                        says="missing encryption key")
        self.run_troupe("restore", encrypted, "-d", self.data, "--key-file", key_of_a,
                        code=EXIT_STORAGE, says="wrong encryption key")
        self.run_troupe("restore", encrypted, "-d", self.data, "--key-file", key_of_b)
        self.assertEqual(set(), self.readable_in(self.data))
        self.assert_serves_payload(self.start(f"storage.encryption_key_file={key_of_b}", one_shard))

        # A recovery reads the directories of other nodes, whether they are plain or not.
        def recover() -> Any:
            return troupe("ctl", "-c", a.configuration, "-d", a.data_dir, "cluster", "recover",
                          "--accept-loss", "--from", b.data_dir, "--from", c.data_dir,
                          env={"TROUPE_STORAGE__ENCRYPTION_KEY_FILE": str(key_of_a),
                               "TROUPE_SHARDS__COUNT": "1"})
        self.assertIn("wrong encryption key", recover().stderr)
        key_of_a.write_text(key_of_b.read_text() + key_of_a.read_text())
        answer = recover()
        self.assertEqual(0, answer.returncode, answer.stderr)
        cluster.start(a)
        self.assert_serves_payload(a)


if __name__ == "__main__":
    unittest.main()

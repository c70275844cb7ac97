#!/usr/bin/env python3
"""A command wraps or supplies the encryption keys. The key store is a plain script."""

import base64
import json
import pathlib
import secrets
import signal
import unittest

from tests.support.api import Api, administrator
from tests.support.broker import troupe
from tests.support.cluster import TOLERATE_SLOW_DISKS, Cluster
from tests.support.disk_faults import DiskFaults
from tests.support.key_stores import (EXIT_CONFIGURATION, EXIT_FAILURE, EXIT_STORAGE,
                                      EXIT_UNAVAILABLE, PAYLOAD, KeyStoreCase)
from tests.support.notify import Manager
from tests.support.schedules import move_clock, schedule_section, wait_for_success
from tests.support.targets.seaweedfs import s3_section, seaweedfs
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, eventually, wait_until

# It wraps a key by adding 1 to each byte. The file `fault` runs first.
STORE = r"""#!/bin/bash
cd "${0%/*}"
{ echo "$@"; env; } >> calls
. ./fault
case $1 in
  wrap) tr '\000-\377' '\001-\377\000' ;;
  unwrap) tr '\001-\377\000' '\000-\377' ;;
  supply) cat supplied ;;
esac
"""
DOWN = "echo 'kms.example: connection refused' >&2; exit 2"
HUNG = "sleep 600 & echo $$ $! > hung.new; mv hung.new hung; wait"


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False


def forms_of(key):
    return [key, key.hex().encode(), base64.b64encode(key).rstrip(b"=")]


class ScriptCase(KeyStoreCase):
    def setUp(self):
        super().setUp()
        self.command.write_text(STORE)
        self.fault("")
        self.configure(f'encryption_key_file = "{self.keys}"\n')

    def configure(self, more=""):
        self.configuration.write_text(
            f'[storage]\nencryption_key_command = "{self.command}"\n{more}')

    def fault(self, text):
        (self.folder / "fault.new").write_text(text + "\n")
        (self.folder / "fault.new").rename(self.folder / "fault")

    def active_key(self):
        return bytes((x - 1) % 256 for x in base64.b64decode(self.keys.read_text().split()[-1]))

    def supply_new_key(self):
        with (self.folder / "supplied").open("a") as file:
            file.write(f"aes-256-ctr {secrets.token_hex(32)}\n")

    def hung_processes(self):
        wait_until((self.folder / "hung").exists)
        return (self.folder / "hung").read_text().split()


class Keys(ScriptCase):
    def test_every_command_unwraps_the_key_and_it_appears_nowhere(self):
        key_id = self.create_key()
        keys = [self.active_key()]
        broker = self.start("log.level=debug")
        self.store_payload(broker)
        with Api(broker, administrator(broker)) as api:
            shown = json.dumps(api.get("/configs"))
        self.assertIn(str(self.command), shown)
        shown += pathlib.Path(f"/proc/{broker.pid}/environ").read_text()
        self.assertEqual(0, broker.end())
        shown += broker.last_words() + self.offline("data", "check", says="sound")
        shown += self.offline("data", "show") + self.offline("data", "export", says='"safe"')
        self.run_troupe("data", "check", "-d", self.data, "--key-file", self.keys,
                        code=EXIT_CONFIGURATION, says="has wrapped keys")
        files = [x.read_bytes() for x in self.folder.rglob("*") if x.is_file()]
        self.rotate_and_restore(key_id)
        keys.append(self.active_key())
        self.assertEqual([32, 16], [len(x) for x in keys])
        files += [x.read_bytes() for x in self.folder.rglob("*") if x.is_file()]
        self.assertFalse(any(PAYLOAD in x for x in files))
        for secret in (*forms_of(keys[0]), *forms_of(keys[1])):
            self.assertNotIn(secret, shown.encode())
            self.assertFalse(any(secret in x for x in files), secret)

    def test_a_readable_key_is_named_until_a_rotation_has_replaced_it(self):
        old = self.run_troupe("encryption", "create-key", self.keys).split()[3]
        broker = self.start()
        self.store_payload(broker)
        self.assertEqual(0, broker.end())
        self.assertIn(f"the key {old} is not wrapped", broker.log())
        self.rotate_and_restore(old)
        self.assertNotIn("not wrapped", self.offline("config", "check", says="valid"))
        self.run_troupe("encryption", "create-key", self.keys, code=EXIT_CONFIGURATION,
                        says="has wrapped keys")

    def test_a_command_supplies_the_keys_without_a_file(self):
        self.configure()
        self.supply_new_key()
        broker = self.start()
        self.store_payload(broker)
        self.assertEqual(0, broker.end())
        old, = self.key_states()
        self.supply_new_key()
        self.offline("encryption", "convert")
        self.offline("encryption", "remove-key", old, says="remove it in the key store")
        supplied = self.folder / "supplied"
        first, second = supplied.read_text().splitlines()
        supplied.write_text(first)
        self.offline("data", "check", code=EXIT_STORAGE, says="wrong encryption key")
        supplied.write_text(second)
        self.assert_serves_payload(self.start())

    def test_a_key_that_is_not_safely_wrapped_is_not_created(self):
        for fault, code, says in (
                ("exec cat", EXIT_CONFIGURATION, "readable form"),
                ("exec base64", EXIT_CONFIGURATION, "readable form"),
                ("exec head -c 5000 /dev/zero", EXIT_CONFIGURATION, "more than 4096 bytes"),
                ("exec head -c 1100000 /dev/zero", EXIT_UNAVAILABLE, "more than 1 MB"),
                ("exec head -c 32 /dev/urandom", EXIT_UNAVAILABLE, "did not print the key"),
                ("exit 0", EXIT_UNAVAILABLE, "printed nothing"),
                ("kill -TERM $$", EXIT_UNAVAILABLE, "signal 15"),
                (DOWN, EXIT_UNAVAILABLE, "code 2: kms.example: connection refused")):
            with self.subTest(fault):
                self.fault(fault)
                self.create_key(code=code, says=says)
                self.assertFalse(self.keys.exists())

    def test_the_variable_alone_has_a_new_key_wrapped(self):
        troupe("encryption", "create-key", self.keys,
               env={"TROUPE_STORAGE__ENCRYPTION_KEY_COMMAND": str(self.command)})
        self.assertRegex(self.keys.read_text(), r"\Awrapped aes-256-ctr \w{16} \S+\n\Z")

    def test_the_error_output_says_why_and_hides_what_may_be_a_key(self):
        self.configure()
        reason = "AccessDeniedException: 10.0.0.7:8200/v1/transit CKR_TOKEN_NOT_PRESENT 密钥库不可用"
        key = bytes.fromhex("9f3c71e2a8054bd6c1f07e92b35d48aa")
        (self.folder / "key").write_bytes(key)
        for leak in ("base64 key", "od -An -tx1 key", "od -An -tu1 key", "od -An -b key",
                     f"echo key={key.hex().upper()}", f"echo {key.hex(':')}"):
            with self.subTest(leak):
                self.fault(f"{{ echo '{reason}'; {leak}; }} >&2; cat key; exit 1")
                text = self.offline("data", "check", code=EXIT_UNAVAILABLE)
                self.assertTrue(text.endswith(f"code 1: {reason} [a line is hidden]\n"), text)
        self.fault("cat key >&2; exit 1")
        self.offline("data", "check", code=EXIT_UNAVAILABLE, says=": [binary output is hidden]\n")

    def test_the_command_gets_no_variable_of_the_portable_archive(self):
        troupe("encryption", "create-key", self.keys, "--key-command", self.command, env={
            "TROUPE_LAUNCHER": "/opt/troupe/bin/troupe", "GCONV_PATH": "/opt/troupe/lib/gconv",
            "OPENSSL_CONF": "/dev/null", "VAULT_NAMESPACE": "bank"})
        calls = (self.folder / "calls").read_text()
        self.assertIn("VAULT_NAMESPACE=bank", calls)
        self.assertNotRegex(calls, "GCONV_PATH|OPENSSL_CONF")

    def test_a_script_that_was_saved_on_windows_is_explained(self):
        self.create_key()
        script = self.command.read_bytes()
        for saved in (script.replace(b"\n", b"\r\n"), b"\xef\xbb\xbf" + script):
            self.command.write_bytes(saved)
            self.offline("serve", code=EXIT_CONFIGURATION, says="Unix line ends")

    def test_a_wrong_configuration_is_refused_without_running_the_command(self):
        def refused(says, *words):
            return self.offline("config", "check", *words, code=EXIT_CONFIGURATION, says=says)

        self.keys.write_text("# keys\nwrapped aes-256-ctr 0123456789abcdef ???\n")
        refused("the wrapped key in line 2")
        for value, says in (("key-command", "absolute path"), ("/bin/tool s3cret", "arguments"),
                            (self.folder / "fault", "not a program"),
                            (self.folder, "not a program")):
            self.assertNotIn(
                "s3cret", refused(says, "--set", f"storage.encryption_key_command={value}"))
        self.command.chmod(0o757)
        refused("chmod o-w")
        self.assertFalse((self.folder / "calls").exists())


class OldKeys(ScriptCase):
    def retire_first_key(self):
        wrapped = self.keys.read_text().split()[3]
        self.fault(f"""given=$(base64); exec < <(base64 -d <<< "$given")
                       [ "$given" != {wrapped} ] || {{ echo too old >&2; exit 2; }}""")

    def test_a_key_that_the_store_refuses_stops_only_what_needs_it(self):
        old = self.create_key()
        broker = self.start()
        self.store_payload(broker)
        broker.ask("backup", self.folder / "backup")
        self.assertEqual(0, broker.end())
        self.retire_first_key()
        new = self.create_key()
        self.assertEqual({old: "unavailable", new: "active"}, self.key_states())
        self.offline("encryption", "remove-key", old, code=EXIT_FAILURE, says="still need")
        self.offline("encryption", "convert", code=EXIT_UNAVAILABLE, says="too old")
        broker = self.start_waiting("too old")
        self.fault("")
        broker.wait_until_ready()
        self.assertEqual(0, broker.end())
        self.offline("encryption", "convert")

        self.retire_first_key()
        broker = self.start()
        self.assert_serves_payload(broker)
        eventually(lambda: f"does not unwrap the key {old}" in broker.log(), broker.log)
        self.run_troupe("restore", self.folder / "backup", "-d", self.folder / "restored",
                        "-c", self.configuration, code=EXIT_UNAVAILABLE, says="too old")
        self.offline("encryption", "rewrap", code=EXIT_UNAVAILABLE, says=f"{old} stays as it was")
        self.offline("encryption", "remove-key", old)
        self.assertEqual({new: "active"}, self.key_states())

    def test_a_key_that_cannot_be_unwrapped_again_is_not_rewrapped(self):
        self.create_key()
        before = self.keys.read_text()
        self.fault('[ $1 = unwrap ] || exec head -c 32 /dev/urandom')
        self.offline("encryption", "rewrap", code=EXIT_UNAVAILABLE, says="did not print the key")
        self.assertEqual(before, self.keys.read_text())
        self.configure()
        self.offline("encryption", "rewrap", code=EXIT_CONFIGURATION, says="only wrapped keys")

    def test_a_refused_login_is_made_once_for_all_keys_and_then_waits(self):
        for _ in range(3):
            self.create_key()
        self.fault("echo 'invalid secret' >&2; exit 77")
        (self.folder / "calls").unlink()
        self.start_waiting("the next attempt is in 1 min")
        self.assertEqual(1, (self.folder / "calls").read_text().splitlines().count("unwrap"))


class Outage(ScriptCase):
    def test_a_running_node_goes_on_and_a_starting_one_waits_and_says_why(self):
        self.create_key()
        broker = self.start()
        self.fault(DOWN)
        calls = (self.folder / "calls").read_text()
        self.store_payload(broker)
        broker.ask("reload")
        broker.ask("backup", self.folder / "backup")
        with Api(broker, administrator(broker)) as api:
            change = {"encryption_key_command": "/bin/true"}
            for path, body, status in (("/configs/storage", change, 400),
                                       ("/configs", {"storage": change}, 405)):
                self.assertEqual(status, api.ask("PUT", path, body)[0])
        self.assertEqual(calls, (self.folder / "calls").read_text())
        self.assertEqual(0, broker.end())

        manager = self.enterContext(Manager())
        broker = self.start(wait=False, env=manager.environment())
        manager.expect("EXTEND_TIMEOUT_USEC", PATIENCE)
        for _ in range(2):
            self.assertIn("connection refused",
                          manager.expect("EXTEND_TIMEOUT_USEC", PATIENCE)["STATUS"])
        self.assertRegex(broker.ctl("status").stderr, "waiting for the encryption keys.*refused")
        wait_until(lambda: manager.drain() or "connection refused" in broker.log(), broker.log)
        self.fault("")
        broker.wait_until_ready()
        self.assert_serves_payload(broker)

    def test_a_hung_command_ends_with_its_children(self):
        self.create_key()
        self.fault(HUNG)
        for number, code in ((signal.SIGTERM, 0), (signal.SIGKILL, -signal.SIGKILL)):
            with self.subTest(number):
                broker = self.start("storage.encryption_key_timeout=5m", wait=False)
                hung = self.hung_processes()
                self.assertTrue(all(map(is_running, hung)))
                self.assertEqual(code, broker.end(number))
                wait_until(lambda: not any(map(is_running, hung)))
                (self.folder / "hung").unlink()
        broker = self.start("storage.encryption_key_timeout=1s", wait=False)
        hung = self.hung_processes()
        eventually(lambda: "did not finish within 1s" in broker.ctl("status").stderr, broker.log)
        wait_until(lambda: not any(map(is_running, hung)))

    def test_exit_code_78_ends_the_start_after_one_attempt(self):
        self.configure()
        self.fault("echo 'the PIN is wrong' >&2; exit 78")
        broker = self.start(wait=False)
        self.assertEqual(EXIT_CONFIGURATION, broker.process.wait(PATIENCE))
        self.assertIn("the PIN is wrong", broker.log())
        self.assertEqual(1, (self.folder / "calls").read_text().splitlines().count("supply"))

    @long_tier
    def test_a_scheduled_backup_reaches_s3_during_an_outage(self):
        bucket = self.enterContext(seaweedfs())
        self.configure(schedule_section(keep=1) + s3_section(bucket.port, "keys"))
        self.supply_new_key()
        faults = DiskFaults(self.folder / "faults")
        self.addCleanup(faults.close)
        broker = self.start(env=faults.env)
        first = wait_for_success(broker)
        self.fault(DOWN)
        self.store_payload(broker)
        move_clock(faults, 1)
        address = wait_for_success(broker, first)["backups"][0]["backup"]
        self.assertEqual(0, broker.end())
        self.data = self.folder / "restored"
        self.offline("restore", address, code=EXIT_UNAVAILABLE, says="connection refused")
        self.fault("")
        self.offline("restore", address, says="sound")
        self.assertEqual(["active"], list(self.key_states().values()))
        self.configure()
        self.assert_serves_payload(self.start())

    @long_tier
    def test_a_drain_warns_and_a_member_waits_and_a_recovery_uses_the_command(self):
        self.supply_new_key()
        cluster = self.enterContext(Cluster(f"storage.encryption_key_command={self.command}",
                                            TOLERATE_SLOW_DISKS, http=True))
        a, b, c = cluster.nodes
        self.store_payload(a)
        self.fault(DOWN)
        c.ask("cluster", "drain")
        wait_until(lambda: "could not start again: the key command" in c.log(), c.log)
        self.assertEqual(0, c.end())
        c.start()
        eventually(lambda: "connection refused" in c.ctl("status").stderr, c.log)
        self.assert_serves_payload(b)
        self.fault("")
        c.wait_until_ready()
        self.assert_serves_payload(c)
        cluster.end()
        answer = troupe("ctl", "-c", a.configuration, "-d", a.data_dir, "cluster", "recover",
                        "--accept-loss", "--from", b.data_dir,
                        env={"TROUPE_STORAGE__ENCRYPTION_KEY_COMMAND": str(self.command)})
        self.assertEqual(0, answer.returncode, answer.stderr)
        cluster.start(a)
        self.assert_serves_payload(a)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""The manual's recipes for Vault and SoftHSM, under the packaged unit's filter of system calls."""

import os
import pathlib
import re
import shutil
import subprocess
import textwrap
import time
import unittest
from unittest import mock

from scripts.free_ports import free_port
from scripts.testing.fetchers import VAULT
from tests.packaging import sandbox
from tests.packaging.unit_file import Unit
from tests.support.key_stores import EXIT_CONFIGURATION, EXIT_UNAVAILABLE, KeyStoreCase
from tests.support.paths import ROOT
from tests.support.targets.daemon import Daemon, is_open_to_others, listens, scratch_folder
from tests.support.waiting import PATIENCE, eventually


class Recipe(KeyStoreCase):
    def from_manual(self, heading, language):
        page = (ROOT / "docs/operating/key-store.md").read_text().split(f"## {heading}\n")[1]
        text = textwrap.dedent(re.search(rf"```{language}\n(.*?)```", page, re.DOTALL)[1])
        for old, new in {**self.places, "/etc/troupe": self.folder,
                         "-g troupe": f"-g {os.getgid()}",
                         "chown -R troupe": f"chown -R {os.getuid()}"}.items():
            text = text.replace(old, str(new))
        return text

    def shell(self, text, env=None):
        done = subprocess.run(["bash", "-e", "-o", "pipefail", "-c", text], capture_output=True,
                              text=True, env={**os.environ, **(env or {})}, timeout=4 * PATIENCE)
        self.assertEqual(0, done.returncode, done.stderr)
        return done.stdout

    def follow(self, heading, env=None):
        self.shell(self.from_manual(heading, "sh"), env)
        self.command.write_text(self.from_manual(heading, "bash"))
        self.configuration.write_text(self.from_manual("Turn it on", "toml"))

    def start(self, *settings, **more):
        return super().start(*settings, before=sandbox.of(Unit()), **more)

    def outlast_an_outage_and_rotate(self, break_store, mend_store, reason):
        key = self.create_key()
        broker = self.start()
        break_store()
        self.store_payload(broker)
        broker.ask("reload")
        broker.ask("backup", self.folder / "during the outage")
        self.assertEqual(0, broker.end())
        self.offline("data", "check", code=EXIT_UNAVAILABLE, says=reason)
        broker = self.start_waiting(reason)
        mend_store()
        broker.wait_until_ready()
        self.assert_serves_payload(broker)
        self.assertEqual(0, broker.end())
        self.rotate_and_restore(key)


class Vault(Recipe):
    def setUp(self):
        super().setUp()
        home = pathlib.Path(self.enterContext(scratch_folder()))
        program, port = VAULT.folder() / "bin" / "vault", free_port()
        if os.geteuid() == 0 and not is_open_to_others(program.parent):
            program = pathlib.Path(shutil.copy(program, home))
        server = self.enterContext(Daemon(
            [program, "server", "-dev-tls", f"-dev-tls-cert-dir={home}", "-dev-no-store-token",
             f"-dev-listen-address=127.0.0.1:{port}", "-dev-root-token-id=root"],
            home, lambda: listens(port)))
        self.unseal_key = eventually(
            lambda: re.search(r"Unseal Key: (\S+)\n", server.log.read_text()), server.last_words)[1]
        address = f"https://127.0.0.1:{port}"
        self.places = {"https://vault.example:8200": address}
        self.enterContext(mock.patch.dict(
            os.environ, PATH=f"{program.parent}:{os.environ['PATH']}", HOME=str(self.folder)))
        self.administrator = {"VAULT_ADDR": address, "VAULT_TOKEN": "root",
                              "VAULT_CACERT": shutil.copy(home / "vault-ca.pem", self.folder)}
        self.follow("Vault", self.administrator)

    def vault(self, words):
        return self.shell(f"vault {words}", self.administrator)

    def test_a_node_waits_for_a_sealed_vault_and_rotates_its_key(self):
        self.outlast_an_outage_and_rotate(
            lambda: self.vault("operator seal"),
            lambda: self.vault(f"operator unseal {self.unseal_key}"), "Vault is sealed")

    def test_a_stale_secret_does_not_lock_out_a_node_with_the_same_role(self):
        self.create_key()
        stale, logins = self.folder / "stale-command", self.folder / "logins"
        (self.folder / "stale-secret").write_text("an earlier secret")
        stale.write_text(self.command.read_text().replace("vault-secret", "stale-secret")
                         .replace("set -e", f"echo >> {logins}; set -e"))
        stale.chmod(0o755)
        waiting = self.start_waiting("invalid role or secret ID",
                                     f"storage.encryption_key_command={stale}",
                                     data_dir=self.folder / "stale")
        time.sleep(20)  # The retries for an outage would make five attempts in this time.
        self.assertLessEqual(len(logins.read_text()), 2)
        self.assertIn("has refused the login", waiting.ctl("status").stderr)
        self.store_payload(self.start())

    def test_the_manuals_routine_retires_a_version_of_vaults_key(self):
        self.create_key()
        broker = self.start()
        self.store_payload(broker)
        self.create_key()
        states = self.key_states()
        routine = (ROOT / "docs/operating/key-store.md").read_text().split("own key\n")[1]
        rotate, retire = re.findall("`vault (.*?)`", routine)[:2]
        self.vault(rotate)
        self.offline("encryption", "rewrap", says="anew")
        self.vault(retire)
        self.assertEqual(states, self.key_states())
        self.assertEqual(0, broker.end())
        self.assert_serves_payload(self.start())

    def test_an_unused_key_of_a_retired_version_stops_nothing(self):
        old = self.create_key()
        self.vault("write -f transit/keys/troupe/rotate")
        new = self.create_key()
        self.vault("write transit/keys/troupe/config min_decryption_version=2")
        self.assertEqual(0, self.start().end())
        self.assertEqual({old: "unavailable", new: "active"}, self.key_states())
        self.offline("encryption", "remove-key", old)
        self.assertEqual({new: "active"}, self.key_states())


class SoftHsm(Recipe):
    def setUp(self):
        super().setUp()
        self.tokens = self.folder / "tokens"
        self.places = {"/var/lib/troupe-hsm": self.tokens}
        self.follow("SoftHSM")

    def test_a_node_waits_for_a_missing_token_and_rotates_its_key(self):
        away = self.folder / "away"
        self.outlast_an_outage_and_rotate(lambda: self.tokens.rename(away),
                                          lambda: away.rename(self.tokens), "CKR_GENERAL_ERROR")

    def test_a_wrong_pin_ends_the_start(self):
        self.create_key()
        (self.folder / "hsm-pin").write_text("not the PIN\n")
        broker = self.start(wait=False)
        self.assertEqual(EXIT_CONFIGURATION, broker.process.wait(PATIENCE), broker.log())
        self.assertIn("CKR_PIN_INCORRECT", broker.log())


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Devices renew their certificates through Vault and cfssl, with the settings in the manual."""

import concurrent.futures
import hashlib
import json
import os
import pathlib
import re
import shutil
import ssl
import unittest
import urllib.request

from scripts.free_ports import free_ports
from scripts.testing.fetchers import VAULT
from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.device_pki import Ca, Identity, TlsDevice, ask_ca, new_key, signing_request
from tests.support.devices import Registry
from tests.support.paths import ROOT
from tests.support.targets.daemon import Daemon, is_open_to_others, listens, run, scratch_folder
from tests.support.tenants import disconnect_reason
from tests.support.waiting import PATIENCE, eventually

NOT_AUTHORIZED = 0x87


def from_manual(heading, language, places):
    """Returns a block of the manual, with the test's own addresses and folders."""
    page = (ROOT / "docs/reference/device-certificates.md").read_text()
    text = re.search(rf"```{language}\n(.*?)```", page.split(f"#### {heading}\n")[1], re.DOTALL)[1]
    for old, new in places.items():
        text = text.replace(old, str(new))
    return text


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(scratch_folder()))
        self.ca = Ca(self.folder)  # It signs the listener's own certificate.

    def start_broker(self, text, settings, env=None):
        file = self.folder / "troupe.toml"
        file.write_text(text)
        self.broker = self.enterContext(
            Broker(*settings, http=True, words=("--config", file), env=env))
        self.api = self.enterContext(Api(self.broker, administrator(self.broker)))

    def register(self, name, identity):
        Registry(self.api).device(name, credential={"fingerprint": identity.fingerprint})

    def log_in(self, name, identity):
        device = TlsDevice(self.broker.port_of("ssl:default"), name, self.ca.context(identity))
        return self.enterContext(device).connect(name)

    def renew(self, name, old):
        """Returns the new certificate, after the device has logged in with it."""
        key = new_key()
        outcome, answer = ask_ca(self.log_in(name, old), signing_request(key, "CN=firmware"))
        self.assertEqual("accepted", outcome, f"{answer}\n{self.broker.log()[-2000:]}")
        new = Identity(self.folder, answer["certificatePem"], key)
        self.log_in(name, new).ping()
        return new

    def alarms(self):
        return {x["name"]: x["message"] for x in self.broker.ask("alarms")}


class Vault(Case):
    def setUp(self):
        super().setUp()
        program = VAULT.folder() / "bin" / "vault"
        if os.geteuid() == 0 and not is_open_to_others(program.parent):
            program = pathlib.Path(shutil.copy(program, self.folder))
        port, = free_ports(1)
        self.address, self.trusted = f"https://127.0.0.1:{port}", self.folder / "vault-ca.pem"
        self.enterContext(Daemon(
            [program, "server", "-dev-tls", f"-dev-tls-cert-dir={self.folder}",
             f"-dev-listen-address=127.0.0.1:{port}", "-dev-root-token-id=root",
             "-dev-no-store-token"], self.folder, lambda: self.ask("sys/mounts")))
        self.ask("sys/mounts/pki", type="pki", config={"max_lease_ttl": "87600h"})
        self.ask("pki/root/generate/internal", common_name="Vault CA", ttl="87600h")
        places = {"https://vault.example:8200": self.address, "/etc/troupe": self.folder}
        run(["bash", "-e", "-c", from_manual("Vault", "sh", places)], self.folder, env={
            "PATH": f"{program.parent}:/usr/bin:/bin", "VAULT_ADDR": self.address,
            "VAULT_TOKEN": "root", "VAULT_CACERT": str(self.trusted)})
        own = [x for x in self.ca.listener() if not re.search(r"\.(cacertfile|verify)=", x)]
        self.start_broker(from_manual("Vault", "toml", places), own,
                          {"SSL_CERT_FILE": str(self.trusted)})
        eventually(self.lists, self.broker.log)

    def ask(self, path, **fields):
        request = urllib.request.Request(
            f"{self.address}/v1/{path}", json.dumps(fields).encode() if fields else None,
            {"X-Vault-Token": "root"})
        context = ssl.create_default_context(cafile=self.trusted)
        with urllib.request.urlopen(request, timeout=PATIENCE, context=context) as answer:
            return json.loads(answer.read() or "{}")

    def lists(self):
        return [x for x in self.broker.ask("certificates") if x["kind"] == "crl"]

    def enrol(self, name, unit="/"):
        role = "devices-" + hashlib.sha256(unit.encode()).hexdigest()[:16]
        key = new_key()
        issued = self.ask(f"pki/sign/{role}", csr=signing_request(key, f"CN={name}"),
                          common_name=name, ttl="240h")
        identity = Identity(self.folder, issued["data"]["certificate"], key)
        self.register(name, identity)
        return identity

    def test_100_devices_renew_with_the_manuals_settings_alone(self):
        names = [f"atm_{i}" for i in range(100)]
        old = [self.enrol(x) for x in names]
        with concurrent.futures.ThreadPoolExecutor(20) as threads:
            new = list(threads.map(self.renew, names, old))
        expected = {x: y.fingerprint for x, y in zip(names, new)}
        path = "/devices?limit=1000&where=certificate_days_left%20%3E%20360"
        eventually(lambda: expected == {x["name"]: x["certificate"]["fingerprint"]
                                        for x in self.api.get(path)["data"]})
        found, = self.lists()
        self.assertEqual(("CN=Vault CA", 2, False),
                         (found["subject"], found["days_left"], found["expires_soon"]))
        self.assertFalse([x for x in self.alarms() if x.startswith(("crl", "renewal"))])

        stolen, other = self.log_in(names[0], new[0]), self.log_in(names[1], new[1])
        self.ask("pki/revoke", certificate=new[0].pem)
        self.ask("pki/crl/rotate")
        self.broker.ask("reload")
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(stolen))
        other.ping()

    def test_a_device_keeps_its_o_and_ou_whatever_it_asks_for(self):
        for name, unit, subject in (
                ("atm", "Bank Co., Ltd./Branch 7", r"CN=atm,OU=Branch 7,O=Bank Co.\, Ltd."),
                ("plain", "/", "CN=plain")):
            new = self.renew(name, self.enrol(name, unit))
            self.assertEqual(subject, new.certificate.subject.rfc4514_string())

    def test_an_ended_token_raises_the_alarm_until_its_file_has_a_new_one(self):
        identity, file = self.enrol("atm"), self.folder / "vault-token"
        self.ask("auth/token/revoke", token=file.read_text())
        _, answer = ask_ca(self.log_in("atm", identity), signing_request(new_key(), "CN=atm"))
        self.assertEqual(502, answer["statusCode"])
        self.assertIn("permission denied", self.alarms()["renewal_ca"])
        file.write_text(self.ask("auth/token/create", policies=["troupe"])["auth"]["client_token"])
        self.renew("atm", identity)
        eventually(lambda: "renewal_ca" not in self.alarms())


class Cfssl(Case):
    def test_a_device_renews_with_the_manuals_settings(self):
        port, = free_ports(1)
        profile = self.folder / "cfssl.json"
        profile.write_text(json.dumps({"signing": {"default": {
            "expiry": "8760h", "usages": ["digital signature", "client auth"]}}}))
        self.enterContext(Daemon(
            ["cfssl", "serve", "-address", "127.0.0.1", "-port", port, "-config", profile,
             "-ca", self.ca.own.file, "-ca-key", self.ca.own.key_file],
            self.folder, lambda: listens(port)))
        self.start_broker(from_manual("cfssl", "toml", {":8888": f":{port}"}), self.ca.listener())
        old = self.ca.issue("CN=atm", 10)
        self.register("atm", old)
        self.assertEqual("CN=atm", self.renew("atm", old).certificate.subject.rfc4514_string())
        old = self.ca.issue("CN=till,OU=Branch 7,O=Bank", 10)
        self.register("till", old)
        self.assertEqual(old.certificate.subject, self.renew("till", old).certificate.subject)


if __name__ == "__main__":
    unittest.main()

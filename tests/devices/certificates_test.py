#!/usr/bin/env python3
"""The certificates of devices: their expiry, rotation, renewal and revocation."""

import base64
import contextlib
import json
import pathlib
import ssl
import tempfile
import threading
import time
import unittest
import urllib.parse
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import rsa

from tests.support.api import Api, administrator
from tests.support.broker import Broker, troupe
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.device_pki import (RENEWAL, Ca, CaService, Identity, Order, TlsDevice, ask_ca,
                                      new_key, signing_request)
from tests.support.devices import Device, Document, Registry
from tests.support.tenants import OPEN_HEAD_OFFICE, disconnect_reason
from tests.support.tiers import check_time_limit, long_tier
from tests.support.waiting import PATIENCE, eventually

WRONG_CREDENTIAL, NOT_AUTHORIZED = 0x86, 0x87


class Case(unittest.TestCase):
    """The cases of a class share a broker, and each has devices of its own."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.ca = Ca(cls.folder)
        cls.crl = cls.folder / "crl.pem"
        cls.crl.write_text(cls.ca.crl(age_days=9))
        cls.broker = cls.start()
        cls.key = administrator(cls.broker)

    @classmethod
    def settings(cls) -> list[str]:
        return []

    @classmethod
    def start(cls) -> Broker:
        return cls.enterClassContext(Broker(
            "shards.count=2", *cls.ca.listener(crlfile=cls.crl), *cls.settings(),
            OPEN_HEAD_OFFICE, http=True))

    def setUp(self) -> None:
        self.api = self.enterContext(Api(self.broker, self.key))
        self.registry = Registry(self.api)

    def register(self, name: str, days: float = 365, ca: Ca | None = None, **more: Any) -> Identity:
        identity = (ca or self.ca).issue(f"CN={name},O=Bank", days)
        self.registry.device(name, credential={"fingerprint": identity.fingerprint}, **more)
        return identity

    def open(self, name: str, shown: Identity | ssl.SSLContext, node: Broker | None = None,
             **more: Any) -> TlsDevice:
        context = self.ca.context(shown) if isinstance(shown, Identity) else shown
        port = (node or self.broker).port_of("ssl:default")
        return self.enterContext(TlsDevice(port, name, context, **more))

    def log_in(self, name: str, shown: Any, code: int = 0, **more: Any) -> TlsDevice:
        return self.open(name, shown, **more).connect(name, code=code)

    def fail_handshake(self, name: str, shown: Any, **more: Any) -> None:
        with self.assertRaises((ssl.SSLError, ConnectionError)):
            self.open(name, shown, **more).socket.recv(1)

    def wait_for_use(self, name: str, identity: Identity) -> Document:
        eventually(lambda: identity.serial in json.dumps(self.registry.show(name)["certificate"]))
        return self.registry.show(name)

    def events(self, name: str, kind: str) -> list[Document]:
        return self.api.get(f"/devices/{name}/events?event={kind}")["data"]

    def search(self, where: str, status: int = 200) -> list[str]:
        found = self.api.get("/devices?where=" + urllib.parse.quote(where), status)
        return sorted(x["name"] for x in found.get("data", []))

    def load(self, text: str, query: str = "") -> tuple[int, int]:
        report = self.api.post(f"/devices/import?{query}", text.encode())
        self.assertEqual([], report["errors"])
        return report["updated"], report["disconnected"]

    def reload(self, crl: str) -> None:
        self.crl.write_text(crl)
        self.broker.ask("reload")

    def renew(self, device: Device, subject: str = "CN=anybody", **more: Any) -> Identity:
        key = new_key()
        outcome, answer = ask_ca(device, signing_request(key, subject, **more))
        self.assertEqual("accepted", outcome, answer)
        renewed = Identity(self.folder, answer["certificatePem"], key)
        self.assertEqual(renewed.fingerprint, answer["certificateId"])
        return renewed

    def expect_rejection(self, device: Device, status: int, words: str,
                         request: str | bytes | None = None) -> None:
        if request is None:
            request = signing_request(new_key(), f"CN={device.thing}")
        outcome, answer = ask_ca(device, request)
        self.assertEqual(("rejected", status), (outcome, answer.get("statusCode")), answer)
        self.assertIn(words, answer["errorMessage"])


class Defaults(Case):
    def test_a_device_has_its_last_certificate_which_can_be_searched(self) -> None:
        identity = self.register("seen-1", days=40.5)
        self.register("seen-2", days=40.5)
        self.log_in("seen-1", identity)
        self.assertEqual({"issuer": "CN=Device CA", "serial": identity.serial,
                          "fingerprint": identity.fingerprint,
                          "expires_at": identity.certificate.not_valid_after.isoformat() + "Z"},
                         self.wait_for_use("seen-1", identity)["certificate"])
        for where in (f"certificate_serial = '{identity.serial}'",
                      "certificate_issuer = 'CN=Device CA' AND certificate_days_left = 40",
                      f"certificate_expires_at < {int(time.time() + 41 * 86_400) * 1_000}"):
            self.assertEqual(["seen-1"], self.search(where), where)
        for where in ("certificate_serial = '0a:3f'", "certificate_days_left < '30d'",
                      "certificate_issuer = 'CN = Device CA'", "certificate_issuer = 'O=B, CN=CA'",
                      f"certificate_expires_at < {int(time.time())}"):
            self.search(where, 400)
        self.assertIn(identity.certificate.not_valid_after.isoformat(),
                      self.broker.ctl("device", "list", "--name", "seen").stdout)

    def test_an_imported_certificate_overlaps_with_the_old_one_until_it_is_used(self) -> None:
        old, new = self.register("overlap"), self.ca.issue("CN=overlap")
        device = self.log_in("overlap", old)
        self.wait_for_use("overlap", old)
        file = f"name,certificate\noverlap,{new.fingerprint}\n"
        self.assertEqual((1, 1), self.load(file, "dry_run=true&replace_credentials=true"))
        self.assertEqual((1, 1), self.load("name,group\noverlap,new/group\n", "dry_run=true"))
        self.assertEqual((1, 0), self.load(file, "dry_run=true"))
        self.assertEqual((1, 0), self.load(file))
        self.assertEqual((0, 0), self.load(file))
        device.ping()
        self.log_in("overlap", old)
        device = self.log_in("overlap", new)
        left, = self.wait_for_use("overlap", new)["credentials"]
        self.assertEqual((new.fingerprint, False), (left["fingerprint"], left["pending"]))
        self.log_in("overlap", old, WRONG_CREDENTIAL)
        device.ping()

    def test_a_revocation_disconnects_and_neither_a_ticket_nor_an_early_handshake_helps(
            self) -> None:
        stolen = self.register("stolen")
        other = self.log_in("bystander", self.register("bystander"))
        context = self.ca.context(stolen)
        device = self.log_in("stolen", context, session=self.log_in("stolen", context).tls.session)
        self.assertTrue(device.tls.session_reused)
        ticket = device.tls.session
        early = self.open("stolen", context)
        self.reload(self.ca.crl(stolen))
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(device))
        early.connect("stolen", code=NOT_AUTHORIZED)
        self.fail_handshake("stolen", context, session=ticket)
        other.ping()

    def test_an_import_warns_while_an_old_credential_still_logs_in(self) -> None:
        def warnings(text: str, query: str = "") -> list[str]:
            return self.api.post(f"/devices/import?{query}", text.encode())["warnings"]
        leaked = self.registry.device("leaked")
        self.register("pinned")
        text = (f"name,kind,secret,certificate\nleaked,,new-secret,\npinned,,,{'ab' * 32}\n"
                f"fresh,{self.registry.show('leaked')['kind']},first-secret,\n")
        for query in ("dry_run=true", "", ""):  # The last import changes nothing.
            warning, = warnings(text, query)
            self.assertRegex(warning, "still logs in .*: 2. .*--replace-credentials")
        file = self.folder / "leaked.csv"
        file.write_text(text)
        self.assertIn(warning, self.broker.ctl("device", "import", file).stdout)
        self.enterContext(Device(self.broker.port, "leaked").log_in(leaked))
        self.assertEqual([], warnings(text, "replace_credentials=true"))
        self.enterContext(Device(self.broker.port, "leaked").log_in(leaked, code=WRONG_CREDENTIAL))
        self.assertEqual([], warnings(text))

    def test_renewals_are_off_so_their_topics_are_ordinary(self) -> None:
        device = self.log_in("ordinary", self.register("ordinary"))
        device.subscribe(RENEWAL + "/#")
        device.publish(RENEWAL, b"{}")
        self.assertEqual([(RENEWAL, b"{}")], device.take(1))

    @long_tier
    def test_a_revoked_intermediate_ca_ends_a_session_that_was_resumed_twice(self) -> None:
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            name = f"below-{version.value}"
            middle = Ca(self.folder, f"CN=Branch {version.value}", self.ca)
            self.reload(self.ca.crl() + middle.crl())
            context = self.ca.context(self.register(name, ca=middle))
            context.maximum_version = version
            device = self.log_in(name, context)
            for _ in range(2):
                device = self.log_in(name, context, session=device.tls.session)
                self.assertTrue(device.tls.session_reused)
            self.reload(self.ca.crl(middle.own) + middle.crl())
            self.assertEqual(NOT_AUTHORIZED, disconnect_reason(device))

    @long_tier
    def test_the_list_of_a_cas_new_key_does_not_hide_that_of_its_old_key(self) -> None:
        old, new = (Ca(self.folder, "CN=Rekeyed", self.ca) for _ in range(2))
        stolen, cleared = (self.register(x, ca=old) for x in ("rekeyed", "cleared"))
        others = self.ca.crl() + old.crl(cleared, age_days=4) + new.crl(age_days=1)
        self.reload(others + old.crl(age_days=3))
        device, other = self.log_in("rekeyed", stolen), self.log_in("cleared", cleared)
        self.reload(others + old.crl(stolen, age_days=2))
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(device))
        other.ping()

    @long_tier
    def test_only_a_handshake_with_a_trusted_certificate_is_in_the_timeline(self) -> None:
        expired, revoked = self.register("expired", days=-1), self.register("revoked")
        self.reload(self.ca.crl(revoked))
        # Each name gets one event a minute, so these would displace the real ones.
        namesake = Ca(self.folder)
        self.fail_handshake("expired", namesake.issue("CN=expired", -2))
        self.fail_handshake("revoked", namesake.issue(
            "CN=revoked", 7, serial=revoked.certificate.serial_number))
        for name, identity in (("expired", expired), ("revoked", revoked)):
            self.fail_handshake(name, identity)
            event, = eventually(lambda: self.events(name, "login_refused"))
            self.assertEqual(
                (f"certificate_{name}", identity.certificate.not_valid_after.isoformat() + "Z"),
                (event["reason"], event["details"]["expires_at"]))

    @long_tier
    def test_a_secret_is_rotated_or_replaced_at_once(self) -> None:
        def log_in(secret: str, code: int = 0) -> Device:
            return self.enterContext(Device(self.broker.port, "till").log_in(secret, code=code))
        first = self.registry.device("till")
        second = self.broker.ask("device", "add-credential", "till", "--rotate")["secret"]
        log_in(first)
        device = log_in(second)
        eventually(lambda: len(self.registry.show("till")["credentials"]) == 1)
        log_in(first, WRONG_CREDENTIAL)
        unused = self.api.post("/devices/till/credentials", {"rotate": True}, 201)
        self.api.delete(f"/devices/till/credentials/{unused['id']}")
        device.ping()
        file = self.folder / "till.csv"
        file.write_text("name,secret\ntill,third\n")
        words = ("device", "import", file, "--replace-credentials")
        self.assertIn("would be disconnected: 1.", self.broker.ctl(*words, "--dry-run").stdout)
        self.assertIn("were disconnected: 1.", self.broker.ctl(*words).stdout)
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(device))
        log_in(second, WRONG_CREDENTIAL)
        log_in("third")
        bcrypt = "$2b$04$abcdefghijklmnopqrstuuXtMfofFXHaxhQu6eX/hV4gALhwtezZm"
        self.assertEqual((1, 0), self.load(f"name,secret\ntill,{bcrypt}\n"))
        log_in("third")
        device = log_in("Pa55 wörd'\"")
        eventually(lambda: len(self.registry.show("till")["credentials"]) == 1)
        log_in("third", WRONG_CREDENTIAL)
        device.ping()


class HttpCa(Case):
    @classmethod
    def settings(cls) -> list[str]:
        cls.service = cls.enterClassContext(CaService(cls.ca))
        return [*cls.service.settings, "devices.renewal.token=ca-token",
                "devices.renewal.timeout=5s"]

    def tearDown(self) -> None:
        self.service.answer = self.service.sign

    def ca_alarm(self) -> str:
        return "".join(x["message"] for x in self.broker.ask("alarms") if x["name"] == "renewal_ca")

    def test_a_tenants_device_renews_without_an_acl_rule_and_it_is_audited(self) -> None:
        self.api.post("/mt/ns/north", status=204)
        self.registry.group("north", namespace="north")
        self.registry.kind("strict", acl=[{"permission": "allow", "action": "all", "topic": "a"}])
        old, neighbor = (self.register(x, kind="strict", group="north") for x in ("n-1", "n-2"))
        device, other = self.log_in("n-1", old, version=4), self.log_in("n-2", neighbor)
        for one in (device, other):
            one.subscribe(RENEWAL + "/accepted", 1)
        new = self.renew(device, "CN=n-2")
        self.renew(device)  # The device keeps the first of two answers.
        other.ping()  # A copy of an answer would precede PINGRESP.
        order = self.service.orders[-1]
        self.assertEqual(("Bearer ca-token", "n-1", "CN=n-1,O=Bank", "north"), (
            order.authorization, *map(order.fields.get, ("common_name", "subject", "namespace"))))
        self.log_in("n-1", old)
        self.log_in("n-1", new)
        self.wait_for_use("n-1", new)
        self.log_in("n-1", old, WRONG_CREDENTIAL)
        self.assertEqual(["used", "issued", "issued"],
                         [x["status"] for x in self.events("n-1", "certificate")])
        eventually(lambda: new.serial in json.dumps(self.api.get("/audit?who=n-1")))

    def test_the_original_inventory_does_not_undo_a_renewal(self) -> None:
        old = self.register("listed")
        file = f"name,certificate\nlisted,{old.fingerprint}\n"
        new = self.renew(self.log_in("listed", old))
        self.assertEqual((0, 0), self.load(file))
        self.log_in("listed", new)
        self.wait_for_use("listed", new)
        for query in ("?dry_run=true", ""):
            error, = self.api.post("/devices/import" + query, file.encode())["errors"]
            self.assertIn("has renewed its certificate", error["message"])
        self.log_in("listed", old, WRONG_CREDENTIAL)
        for harmless in ("", new.fingerprint):
            self.assertEqual((0, 0), self.load(file.replace(old.fingerprint, harmless)))
        self.log_in("listed", new)
        self.load(file, "replace_credentials=true")
        self.log_in("listed", old)

    def test_no_reactor_starts_a_thread_which_would_share_its_cpu_and_files(self) -> None:
        self.renew(self.log_in("threads", self.register("threads")))
        # A thread also inherits its name.
        names = []
        for task in pathlib.Path(f"/proc/{self.broker.pid}/task").iterdir():
            with contextlib.suppress(OSError):  # The thread has ended.
                names.append((task / "comm").read_text())
        self.assertEqual({1}, {names.count(x) for x in names if x.startswith("reactor-")})

    def test_a_bad_request_is_rejected_before_the_ca_is_asked(self) -> None:
        device = self.log_in("bad", self.register("bad"))
        asked = len(self.service.orders)
        first, *lines, last = signing_request(new_key(), "CN=bad-1").splitlines()
        changed = base64.b64decode("".join(lines)).replace(b"bad-1", b"bad-2")
        for request, words in (
                (b"", "JSON object"), (b'{"certificateSigningRequest": 7}', "JSON object"),
                ("x" * 20_000, "16384 bytes"), (self.ca.own.pem, "PKCS #10"),
                (f"{first}\n{base64.encodebytes(changed).decode()}{last}\n", "its own key"),
                (signing_request(rsa.generate_private_key(65_537, 1_024), "CN=bad"), "too weak")):
            self.expect_rejection(device, 400, words, request)
        self.assertEqual(NOT_AUTHORIZED, device.publish_acked(RENEWAL + "/accepted", b"{}"))
        self.registry.device("with-secret")
        with self.registry.connect(self.broker.port, "with-secret") as other:
            self.expect_rejection(other, 403, "its own certificate")
        with Device(self.broker.port, "backend").connect("backend") as other:
            self.expect_rejection(other, 403, "registered device")
        self.assertEqual(asked, len(self.service.orders))
        for _ in range(4):
            self.renew(device)
        self.expect_rejection(device, 429, "device_rate")

    def test_a_ca_that_copies_the_request_gives_no_other_identity(self) -> None:
        self.service.answer = lambda x: (200, self.ca.sign(
            x.csr.subject.rfc4514_string(), x.csr.public_key(),
            extensions=[one.value for one in x.csr.extensions]))
        device = self.log_in("copied", self.register("copied"))
        host = x509.SubjectAlternativeName([x509.DNSName("broker.example")])
        for subject, extensions, words in (
                ("CN=other", [], "common name"), ("CN=copied,CN=other", [], "request's CN"),
                ("CN=copied,OU=vault", [], "request's OU"), ("CN=copied", [host], "subjectAltName"),
                ("CN=copied", [x509.BasicConstraints(True, None)], "the device a CA")):
            self.expect_rejection(device, 502, words,
                                  signing_request(new_key(), subject, extensions))
        self.renew(device, "CN=copied,O=Bank")

    def test_other_names_are_compared_by_type_and_value(self) -> None:
        def named(oid: str, value: bytes) -> list[Any]:
            return [x509.SubjectAlternativeName([
                x509.OtherName(x509.ObjectIdentifier(oid), b"\x04\x01" + value)])]
        self.service.answer = lambda x: (200, self.ca.sign(
            "CN=module", x.csr.public_key(), extensions=[one.value for one in x.csr.extensions]))
        own = named("1.2.3.4", b"a")
        old = self.ca.issue("CN=module", extensions=own)
        self.registry.device("module", credential={"fingerprint": old.fingerprint})
        device = self.log_in("module", old)
        for foreign in (named("1.2.3.4", b"A"), named("1.2.3.5", b"a")):
            self.expect_rejection(device, 502, "subjectAltName",
                                  signing_request(new_key(), "CN=module", foreign))
        self.renew(device, "CN=module", extensions=own)

    def test_a_failing_ca_leaves_the_old_certificate_valid(self) -> None:
        old = self.register("patient")
        device, stranger = self.log_in("patient", old), Ca(self.folder, "CN=Unknown")
        for self.service.answer, status, words in (
                (lambda x: (0, ""), 503, "not available"),
                (lambda x: (500, "down"), 503, "not available"),
                (lambda x: (401, "wrong: ca-token"), 502, "has refused"),
                (lambda x: (200, "<html>"), 502, "no certificate"),
                (lambda x: (200, old.pem), 502, "another key"),
                (lambda x: (200, self.ca.sign("CN=patient", x.csr.public_key(), -1)), 502, "time"),
                (lambda x: (200, stranger.sign("CN=patient", x.csr.public_key())), 502, "refuse")):
            self.expect_rejection(device, status, words)
        self.assertEqual(1, self.registry.show("patient")["version"])
        self.log_in("patient", old).ping()
        eventually(lambda: "HTTP 401" in self.broker.log())
        self.assertNotIn("ca-token", self.broker.log())
        self.assertIn("patient: the listener would refuse", self.ca_alarm())
        eventually(lambda: {(x["kind"], x["status"]) for x in self.api.get(
            "/audit?who=patient")["data"]} == {("failed", 502), ("failed", 503)})

    def test_an_absent_ca_does_not_use_up_the_rate_of_a_device(self) -> None:
        device = self.log_in("repeats", self.register("repeats"))
        self.service.answer = lambda x: (503, "down")
        for _ in range(12):
            self.expect_rejection(device, 503, "not available")
        self.assertIn("HTTP 503: down", self.ca_alarm())
        self.service.answer = self.service.sign
        self.renew(device)

    @long_tier
    def test_the_alarm_ends_with_a_success_and_a_bad_request_raises_none(self) -> None:
        device = self.log_in("alarming", self.register("alarming"))
        self.service.answer = lambda x: (200, '{"data": {}}')
        self.expect_rejection(device, 502, "has refused")
        self.assertIn("devices.renewal.certificate_path", self.ca_alarm())
        self.service.answer = self.service.sign
        self.renew(device)
        eventually(lambda: not self.ca_alarm())
        self.expect_rejection(device, 400, "JSON object", b"")
        self.assertEqual("", self.ca_alarm())
        eventually(lambda: self.api.get("/audit?who=alarming&kind=forbidden")["data"])

    @long_tier
    def test_a_silent_ca_times_out(self) -> None:
        ended = threading.Event()
        self.addCleanup(ended.set)

        def stay_silent(_: Order) -> tuple[int, str]:
            ended.wait(2 * PATIENCE)
            return 0, ""
        self.service.answer = stay_silent
        self.expect_rejection(self.log_in("waits", self.register("waits")), 503, "not available")
        eventually(lambda: "not available" in json.dumps(self.api.get("/audit?who=waits")))


class OtherForm(Case):
    @classmethod
    def settings(cls) -> list[str]:
        cls.service = cls.enterClassContext(CaService(cls.ca))
        body = '{"csr": "${csr}", "for": {"dn": "${subject}"}, "ttl": ${validity_seconds}}'
        return [*cls.service.settings, *(f"devices.renewal.{x}" for x in (
            f"body={body}", "certificate_path=result.0.chain", "validity=2h", "token=ca-token",
            "headers=X-Key: ${token}"))]

    def test_the_request_and_the_place_of_the_answer_are_as_configured(self) -> None:
        self.service.answer = lambda x: (200, json.dumps({"result": [{"chain": [
            self.ca.sign("CN=odd", x.csr.public_key()).strip(), self.ca.own.pem]}]}))
        subject = r'CN=odd,O=\"${csr}\"'
        old = self.ca.issue(subject)
        self.registry.device("odd", credential={"fingerprint": old.fingerprint})
        self.assertEqual(2, self.renew(self.log_in("odd", old)).pem.count("BEGIN CERTIFICATE"))
        order, = self.service.orders
        self.assertEqual({"csr": order.fields["csr"], "for": {"dn": subject}, "ttl": 7_200},
                         order.fields)
        self.assertEqual((None, "ca-token"), (order.authorization, order.headers["X-Key"]))
        eventually(lambda: "lacks the O or OU" in self.broker.log(), self.broker.log)

    def test_a_wrong_form_is_named(self) -> None:
        for setting, words in (('body={"a": "b"}', "must contain ${csr}"),
                               ('body={"a": ${csr}}', "within quotes"),
                               ('body=["${csr}", "${cn}"]', "'${cn}' is not a placeholder"),
                               ("headers=no colon", "NAME: VALUE")):
            checked = troupe("config", "check", *(x for one in (
                *self.service.settings, f"devices.renewal.{setting}") for x in ("--set", one)))
            self.assertNotEqual(0, checked.returncode)
            self.assertIn(words, checked.stderr)


@long_tier
class HttpsCa(Case):
    @classmethod
    def settings(cls) -> list[str]:
        cls.services = Ca(cls.folder, "CN=Services")
        cls.tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=cls.services.own.file)
        cls.tls.verify_mode = ssl.CERT_REQUIRED
        cls.tls.verify_flags &= ~ssl.VERIFY_X509_STRICT  # `Ca` writes few extensions.
        own = cls.services.issue("CN=broker")
        files = {"cacertfile": cls.services.own.file, "certfile": own.file, "keyfile": own.key_file}
        return [*cls.enterClassContext(CaService(cls.ca, cls.tls)).settings,
                *(f"devices.renewal.ssl.{x}={y}" for x, y in files.items())]

    def serve_as(self, host: str, issuer: Ca) -> None:
        shown = issuer.issue(f"CN={host}",
                             extensions=[x509.SubjectAlternativeName([x509.DNSName(host)])])
        self.tls.load_cert_chain(shown.file, shown.key_file)

    def test_the_broker_and_the_ca_verify_each_other(self) -> None:
        device = self.log_in("mutual", self.register("mutual"))
        for host, issuer in (("localhost", self.ca), ("other.example", self.services)):
            self.serve_as(host, issuer)
            self.expect_rejection(device, 503, "not available")
        self.serve_as("localhost", self.services)
        self.log_in("mutual", self.renew(device))


@long_tier
class FileCa(Case):
    @classmethod
    def settings(cls) -> list[str]:
        return ["devices.renewal.enable=true", f"devices.renewal.ca_certfile={cls.ca.own.file}",
                f"devices.renewal.ca_keyfile={cls.ca.own.key_file}",
                "devices.renewal.validity=90d", "devices.renewal.node_rate=1/h"]

    def test_it_ignores_the_names_of_the_request_and_keeps_to_the_rate(self) -> None:
        old = self.register("trial")
        new = self.renew(self.log_in("trial", old), "CN=head-office,OU=vault", extensions=[
            x509.SubjectAlternativeName([x509.DNSName("broker.example")])])
        self.assertEqual(old.certificate.subject, new.certificate.subject)
        self.assertNotIn("broker.example", repr(new.certificate.extensions))
        device = self.log_in("trial", new)
        for _ in range(12):  # These do not use up the device's own rate.
            self.expect_rejection(device, 429, "too many")
        self.wait_for_use("trial", new)
        self.assertEqual(["trial"], self.search("certificate_days_left = 89"))

    def test_wrong_settings_are_named(self) -> None:
        leaf, file = self.ca.issue("CN=leaf"), self.folder / "troupe.toml"
        for text, words in (("", "exactly one CA"), ('url = "ftp://127.0.0.1"', "] url"),
                            (f'ca_certfile = "{leaf.file}"\nca_keyfile = "{leaf.key_file}"',
                             "not the certificate of a CA")):
            file.write_text(f"[devices.renewal]\nenable = true\n{text}\n")
            checked = troupe("config", "check", "--config", file)
            self.assertNotEqual(0, checked.returncode)
            self.assertIn(words, checked.stdout + checked.stderr)


@long_tier
class InACluster(Case):
    @classmethod
    def start(cls) -> Broker:
        cls.cluster = cls.enterClassContext(Cluster(
            "shards.count=2", TOLERATE_SLOW_DISKS, TOLERATE_STALLS,
            *cls.ca.listener(crlfile=cls.crl), edges=1, http=True))
        return cls.cluster.nodes[0]

    def test_a_reload_on_one_node_revokes_on_all_until_a_newer_list_comes(self) -> None:
        nodes = self.cluster.nodes
        identities = [self.register(x.name) for x in nodes]
        contexts = [self.ca.context(x) for x in identities]
        devices = [self.log_in(x.name, y, node=x) for x, y in zip(nodes, contexts)]
        tickets = [x.tls.session for x in devices]
        other = self.log_in("bystander", self.register("bystander"), node=nodes[1])
        began = time.monotonic()
        self.reload(self.ca.crl(*identities, age_days=5))
        self.assertEqual([NOT_AUTHORIZED] * 4, [disconnect_reason(x) for x in devices])
        check_time_limit(began, 10)
        for node, context, ticket in list(zip(nodes, contexts, tickets))[1:]:
            again = self.log_in(node.name, context, NOT_AUTHORIZED, node=node, session=ticket)
            self.assertTrue(again.tls.session_reused)
            event, = eventually(lambda: self.events(node.name, "login_refused"))
            self.assertEqual("certificate_revoked", event["reason"])
        other.ping()

        self.crl.write_text(self.ca.crl(age_days=9))
        edge = nodes[3]
        edge.restart()
        self.log_in(edge.name, contexts[3], NOT_AUTHORIZED, node=edge)

        def is_admitted() -> bool:
            try:
                return bool(self.log_in(edge.name, contexts[3], node=edge))
            except AssertionError:
                return False
        self.reload(self.ca.crl(age_days=2))
        eventually(is_admitted)

    def test_the_newer_list_of_one_key_leaves_what_another_node_revoked_for_the_other(self) -> None:
        old, new = (Ca(self.folder, "CN=Rekeyed", self.ca) for _ in range(2))
        first, second = self.register("key-1", ca=old), self.register("key-2", ca=new)
        other, root = self.cluster.nodes[1], self.ca.crl(age_days=9)
        self.crl.write_text(root + old.crl(age_days=5) + new.crl(age_days=5))
        other.ask("reload")
        device = self.log_in("key-1", first, node=other)
        self.reload(root + old.crl(first, age_days=3) + new.crl(age_days=5))
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(device))
        device = self.log_in("key-2", second)
        self.crl.write_text(root + old.crl(age_days=5) + new.crl(second, age_days=1))
        other.ask("reload")
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(device))
        self.log_in("key-1", first, NOT_AUTHORIZED, node=other)


if __name__ == "__main__":
    unittest.main()

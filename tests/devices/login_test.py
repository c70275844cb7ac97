#!/usr/bin/env python3
"""Devices log in through the registry, and a change of a device disconnects it."""

import base64
import concurrent.futures
import contextlib
import hashlib
import hmac
import json
import os
import pathlib
import signal
import ssl
import tempfile
import time
import unittest
from typing import Any

from tests.support.access_service import AccessService
from tests.support.api import Api, administrator
from tests.support.authority import Authority
from tests.support.broker import Broker
from tests.support.client import Client, TlsClient
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.devices import Registry
from tests.support.packets import CONNACK, connect_packet, string
from tests.support.tenants import NOT_AUTHORIZED, OPEN_HEAD_OFFICE, USERS, disconnect_reason
from tests.support.tiers import check_time_limit, long_tier
from tests.support.waiting import wait_until

WRONG_PASSWORD, BANNED, BAD_METHOD = 0x86, 0x8A, 0x8C


def rule(topic: str, permission: str = "allow") -> dict[str, str]:
    return {"topic": topic, "permission": permission, "action": "all"}


class Case(unittest.TestCase):
    """The cases of a class share one broker, so each uses names of its own."""

    @classmethod
    def settings(cls) -> tuple[str, ...]:
        return ()

    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(Broker(
            "shards.count=4", "log.rate_limit=infinity", OPEN_HEAD_OFFICE, *cls.settings(),
            http=True))
        cls.key = administrator(cls.broker)

    def setUp(self) -> None:
        self.api = self.enterContext(Api(self.broker, self.key))
        self.registry = Registry(self.api)

    def log_in(self, client_id: str, **options: Any) -> Any:
        return self.enterContext(Client(self.broker.port)).connect(client_id, **options)

    def connect(self, name: str, **options: Any) -> Any:
        return self.enterContext(self.registry.connect(self.broker.port, name, **options))


class Secrets(Case):
    @classmethod
    def settings(cls) -> tuple[str, ...]:
        return ("auth.guard.max_failures=4",)

    def test_a_login_sets_the_user_name_and_the_client_attributes(self) -> None:
        secret = self.registry.device("named-1", attributes={"model": "x7", "型号": "七"})
        self.log_in("named-1", user="anything", password=secret)
        client = self.api.get("/clients/named-1")
        self.assertEqual(("named-1", "device_registry"),
                         (client["username"], client["authenticator"]))
        self.assertEqual({"kind": "atm", "group": str(self.registry.group("east/outlet-1")),
                          "tns": "", "model": "x7"}, client["client_attrs"])

    def test_a_registered_name_is_never_anonymous_but_other_names_still_are(self) -> None:
        self.registry.device("closed-1")
        refused = self.broker.metric("troupe_devices_logins_refused")
        self.log_in("closed-1", code=WRONG_PASSWORD)
        self.log_in("closed-1", user="closed-1", password="wrong", code=WRONG_PASSWORD)
        self.log_in("unknown-1").ping()
        self.log_in("not a device's name", user="any").ping()
        self.assertEqual(refused + 2, self.broker.metric("troupe_devices_logins_refused"))

    def test_a_registered_name_cannot_use_enhanced_authentication(self) -> None:
        self.registry.device("scram-1")
        for name, expected in (("scram-1", b"registered device"), ("scram-2", b"unknown")):
            client = self.enterContext(Client(self.broker.port))
            client.send_data(connect_packet(5, name, properties=b"\x15" + string("SCRAM-SHA-256")))
            answer = client.expect(CONNACK)
            self.assertEqual(BAD_METHOD, answer[1])
            self.assertIn(expected, answer)

    def test_changing_the_user_name_does_not_avoid_a_lockout(self) -> None:
        secret = self.registry.device("guessed-1")
        for i, user in enumerate((None, "a", "b", None)):
            self.log_in("guessed-1", user=user, password=f"wrong {i}", code=WRONG_PASSWORD)
        self.log_in("guessed-1", user="c", password=secret, code=BANNED)
        self.broker.ask("ban", "unlock", "127.0.0.1", "--user", "guessed-1")
        self.log_in("guessed-1", password=secret)

    def test_an_old_secret_that_is_repeated_does_not_lock_its_device(self) -> None:
        secret = self.registry.device("stale-1")
        for _ in range(10):
            self.log_in("stale-1", password="the former one", code=WRONG_PASSWORD)
        self.log_in("stale-1", password=secret)

    def test_sm3_and_imported_hashes_work_but_are_no_passwords(self) -> None:
        self.registry.kind("national", secret_hash="sm3")
        self.registry.device("sm3-1", "national")
        self.connect("sm3-1").ping()
        digest = hashlib.pbkdf2_hmac("sha512", b"old secret", b"twelve bytes", 101)
        stored = "$7$101$" + "$".join(
            base64.b64encode(x).decode() for x in (b"twelve bytes", digest))
        self.registry.device("imported-1", credential={"secret": stored})
        self.log_in("imported-1", password=stored, code=WRONG_PASSWORD)
        for _ in range(2):  # The second login comes from the cache.
            self.log_in("imported-1", password="old secret").ping()
        self.log_in("imported-1", password="other secret", code=WRONG_PASSWORD)

    def test_a_signed_login_gets_the_session_of_the_device(self) -> None:
        self.registry.kind("meter", signed_login=True)
        secret = self.registry.device("meter-1", "meter")
        with self.registry.connect(self.broker.port, "meter-1", clean=False, expiry=60):
            pass
        text = b"clientIdmac-7deviceNamemeter-1productKeymetertimestamp789"
        client_id = "mac-7|securemode=3,signmethod=hmacsha256,timestamp=789|"
        options = {"user": "meter-1&meter", "clean": False, "expiry": 60}
        signature = hmac.new(secret.encode(), text, "sha256").hexdigest()
        self.log_in(client_id, password="0" * 64, code=WRONG_PASSWORD, **options)
        wait_until(lambda: self.api.get("/devices/meter-1/events?event=login_refused")["data"],
                   "the timeline lacks the refusal", interval=0.1)
        self.assertTrue(
            self.log_in(client_id, password=signature.upper(), **options).session_present)
        self.assertEqual("signature", self.api.get("/clients/meter-1")["authentication_reason"])
        self.api.put("/device_kinds/meter", {"signed_login": False})
        self.log_in(client_id, password=signature, code=WRONG_PASSWORD, **options)

    def test_a_device_resumes_the_session_from_before_its_registration(self) -> None:
        with Client(self.broker.port).connect("early-1", user="fleet", expiry=60):
            pass
        self.registry.device("early-1")
        self.assertTrue(self.connect("early-1", clean=False, expiry=60).session_present)

    def test_registering_a_name_disconnects_the_ordinary_client_that_uses_it(self) -> None:
        ordinary = self.log_in("taken-1")
        self.registry.device("taken-1")
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(ordinary))
        self.log_in("taken-1", code=WRONG_PASSWORD)

    def test_the_acl_rules_of_a_kind_apply_at_once_to_connected_devices(self) -> None:
        self.registry.kind("ruled", acl=[rule("up/${clientid}"),
                                         rule("down/${client_attrs.model}")])
        self.registry.device("ruled-1", "ruled", attributes={"model": "x7"})
        device = self.connect("ruled-1", subscribe=False)
        self.assertLess(device.publish_acked("up/ruled-1"), 0x80)
        self.assertEqual(NOT_AUTHORIZED, device.publish_acked("up/other"))
        device.subscribe("down/x7")
        self.api.put("/device_kinds/ruled", {"acl": [rule("down/#")]})
        wait_until(lambda: device.publish_acked("up/ruled-1") == NOT_AUTHORIZED)
        self.api.put("/device_kinds/ruled", {"acl": [rule("#", "deny")]})
        self.assertEqual(NOT_AUTHORIZED, disconnect_reason(device))

    def test_disabling_moving_rekeying_and_deleting_disconnect_a_device(self) -> None:
        self.registry.kind("other")
        other_group = self.registry.group("west")

        def rekey(path: str) -> None:
            old, = self.api.get(f"{path}/credentials")["data"]
            self.api.delete(f"{path}/credentials/{old['id']}")
        changes = (
            (lambda path: self.api.put(path, {"enabled": False}), NOT_AUTHORIZED),
            (lambda path: self.api.put(path, {"group": other_group}), 0),
            (lambda path: self.api.put(path, {"kind": "other"}), 0),
            (rekey, WRONG_PASSWORD),
            (self.api.delete, NOT_AUTHORIZED))  # Nobody can tell the tenant of its password.
        self.api.post("/mt/ns/west", status=204)
        for number, (change, code_afterwards) in enumerate(changes):
            name = f"changed-{number}"
            self.registry.device(name)
            device = self.connect(name)
            began = time.monotonic()
            change(f"/devices/{name}")
            self.assertEqual(NOT_AUTHORIZED, disconnect_reason(device), number)
            check_time_limit(began, 1)
            self.connect(name, subscribe=False, code=code_afterwards)

    def test_a_secret_is_replaced_without_locking_the_device_out(self) -> None:
        old = self.registry.device("rotated-1")
        old_id = self.registry.show("rotated-1")["credentials"][0]["id"]
        device = self.connect("rotated-1")
        new = self.api.post("/devices/rotated-1/credentials", status=201)["secret"]
        self.api.put("/devices/rotated-1", {"attributes": {"a": "b"}})
        device.accepted("shadow/update", {"state": {"reported": {"connected": True}}})
        for secret in (old, new):
            self.log_in("rotated-1", password=secret)
        self.api.delete(f"/devices/rotated-1/credentials/{old_id}")
        self.log_in("rotated-1", password=old, code=WRONG_PASSWORD)
        self.log_in("rotated-1", password=new).ping()

    def test_a_login_that_races_with_disabling_does_not_stay(self) -> None:
        clients = []
        for number in range(8):
            name = f"racing-{number}"
            secret = self.registry.device(name)
            clients.append(self.enterContext(Client(self.broker.port)))
            self.api.connection.request("PUT", f"/api/v5/devices/{name}", '{"enabled": false}',
                                        self.api.headers)
            clients[-1].send_data(connect_packet(5, name, password=secret))
            self.assertIn(b'"enabled":false', self.api.connection.getresponse().read())
        for client in clients:
            while client.receive():  # It fails after a timeout if the connection stays.
                pass

    def test_a_session_ends_with_its_device_and_does_not_follow_it_to_a_tenant(self) -> None:
        self.api.post("/mt/ns/north", status=204)
        north = self.registry.group("north", namespace="north")
        self.registry.device("owned-1")
        self.connect("owned-1", clean=False, expiry=3_600)
        self.api.put("/devices/owned-1", {"group": north})
        device = self.connect("owned-1", clean=False, expiry=3_600)
        self.assertFalse(device.session_present)
        watcher = self.log_in("watcher")
        watcher.subscribe("north/t")
        device.publish("t", b"mounted")
        self.assertEqual([("north/t", b"mounted")], watcher.take(1))
        self.api.delete("/devices/owned-1")
        self.assertFalse(self.log_in("owned-1", clean=False).session_present)

    def test_a_tenant_cannot_end_the_session_of_another_client_by_its_name(self) -> None:
        self.api.post("/mt/ns/south", status=204)
        self.registry.group("south", namespace="south")
        backend = self.log_in("backend", user="backend", expiry=3_600)
        self.registry.device("backend", group="south")
        self.api.delete("/devices/backend")
        backend.ping()


class Lockouts(Case):
    @classmethod
    def settings(cls) -> tuple[str, ...]:
        return ("auth.guard.max_failures=4",)

    def test_a_device_and_a_user_with_the_same_name_are_counted_apart(self) -> None:
        self.api.post(USERS, {"user_id": "alice", "password": "her secret"}, 201)
        secret = self.registry.device("alice")
        for i in range(4):
            self.log_in("app", user="alice", password=f"wrong {i}", code=WRONG_PASSWORD)
            self.log_in("alice", user="alice", password=secret)
        self.log_in("app", user="alice", password="her secret", code=BANNED)


class WithUsers(Case):
    def test_the_registry_precedes_the_users_and_the_sdk_suffix_is_ignored(self) -> None:
        suffix = "?SDK=JavaScript&Version=2.2"
        self.log_in("plain", user=suffix)
        self.assertFalse(self.api.get("/clients/plain")["username"])
        self.api.post(USERS, {"user_id": "app", "password": "app secret"}, 201)
        secret = self.registry.device("atm-1")
        self.log_in("app-1", user="app" + suffix, password="app secret").ping()
        self.log_in("atm-1", user="app", password="app secret", code=WRONG_PASSWORD)
        device = self.log_in("atm-1", user=suffix, password=secret)
        self.api.delete(f"{USERS}/app")  # All clients are checked again.
        self.api.put("/devices/atm-1", {"attributes": {"a": "b"}})
        device.ping()


class SlowBackEnd(unittest.TestCase):
    def check_a_registration_during_a_login(self, node: Any) -> None:
        api = self.enterContext(Api(node, administrator(node)))
        wait_until(lambda: api.ask("GET", "/device_kinds")[0] == 200)
        registry = Registry(api)

        class RegisteringService(AccessService):
            def answer(self, request: Any) -> Any:
                name = json.loads(request.body)["username"]
                if name != "app":
                    registry.device(name)
                return 200, '{"result": "allow"}'

        service = self.enterContext(RegisteringService())
        api.post("/authentication", {**service.authenticator(), "request_timeout": "30s"})
        # The first of these logins begins before there is a kind.
        for name, expiry in (("atm-1", 0), ("atm-2", 0), ("atm-3", 3_600)):
            with Client(node.port) as client:
                client.connect(name, user=name, password="any", expiry=expiry)
                self.assertEqual(NOT_AUTHORIZED, disconnect_reason(client))
        with Client(node.port) as client:
            client.connect("app", user="app", password="any")
            api.get("/devices/app", 404)  # This lookup follows that of the login.
            client.ping()

    def test_a_client_whose_name_is_registered_during_its_login_does_not_stay(self) -> None:
        self.check_a_registration_during_a_login(
            self.enterContext(Broker("shards.count=2", "auth.timeout=1m", http=True)))

    @long_tier
    @unittest.skipUnless(os.environ.get("TROUPE_TEST_RAFT", "1") == "1", "the build has no cluster")
    def test_a_client_of_a_cluster_does_not_stay_either(self) -> None:
        cluster = self.enterContext(Cluster("shards.count=2", "auth.timeout=1m",
                                            TOLERATE_SLOW_DISKS, TOLERATE_STALLS, http=True))
        self.check_a_registration_during_a_login(cluster.nodes[1])


class Certificates(Case):
    @classmethod
    def settings(cls) -> tuple[str, ...]:
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        cls.authority = Authority(pathlib.Path(folder))
        certificate, key = cls.authority.sign("server", "/CN=localhost", "server")
        options = {"certfile": certificate, "keyfile": key, "cacertfile": cls.authority.pem,
                   "verify": "verify_peer"}
        return ("auth.certificate.enable=true", "auth.certificate.user_must_exist=false",
                "listeners.ssl.default.bind=127.0.0.1:0",
                *(f"listeners.ssl.default.ssl_options.{x}={y}" for x, y in options.items()))

    def show(self, identity: Any, client_id: str, code: int = 0) -> Any:
        client = TlsClient(self.broker.port_of("ssl:default"), self.authority.pem, identity)
        return self.enterContext(client).connect(client_id, code=code)

    def test_a_certificate_needs_the_name_and_the_fingerprint_if_there_is_one(self) -> None:
        first, second = (self.authority.sign(x, "/CN=cert-1") for x in ("first", "second"))
        self.registry.device("cert-1", credential={"type": "certificate"})
        self.registry.device("cert-2", credential={"type": "certificate"})
        self.show(second, "cert-1").ping()
        self.show(first, "cert-2", WRONG_PASSWORD)

        unpinned, = self.registry.show("cert-1")["credentials"]
        fingerprint = hashlib.sha256(ssl.PEM_cert_to_DER_cert(first[0].read_text())).hexdigest()
        self.api.post("/devices/cert-1/credentials", {"fingerprint": fingerprint.upper()}, 201)
        self.api.delete(f"/devices/cert-1/credentials/{unpinned['id']}")
        self.show(first, "cert-1").ping()
        self.show(second, "cert-1", WRONG_PASSWORD)

        self.api.put("/devices/cert-1", {"enabled": False})
        for client_id in ("cert-1", "another-id"):  # auth.certificate would take the second.
            self.show(first, client_id, NOT_AUTHORIZED)

    def test_an_unknown_certificate_is_enrolled_as_a_disabled_device(self) -> None:
        self.registry.group("new")
        self.registry.kind("kiosk", enroll={"group": "new", "organizational_unit": "kiosk"})
        self.show(self.authority.sign("app", "/CN=app"), "app").ping()
        self.api.get("/devices/app", 404)

        # The authority's policy would drop the unit from the subject.
        with self.authority.config.open("a") as config:
            config.write("organizationalUnitName = optional\n")
        identity = self.authority.sign("kiosk", "/OU=kiosk/CN=kiosk-1")
        self.show(identity, "kiosk-1", NOT_AUTHORIZED)
        wait_until(lambda: self.api.ask("GET", "/devices/kiosk-1")[0] == 200)
        device = self.registry.show("kiosk-1")
        self.assertEqual(("kiosk", "new", False),
                         tuple(device[x] for x in ("kind", "group", "enabled")))
        self.show(identity, "kiosk-1", NOT_AUTHORIZED)
        self.api.put("/devices/kiosk-1", {"enabled": True})
        self.show(identity, "kiosk-1").ping()

        # Servers have dotted names too, so only a kind with a unit enrolls them.
        self.registry.kind("any-unit", enroll={"group": "new"})
        self.addCleanup(self.api.delete, "/device_kinds/any-unit")
        self.show(self.authority.sign("host", "/CN=app.bank.cn"), "app.bank.cn").ping()
        self.show(self.authority.sign("dot", "/OU=kiosk/CN=kiosk.2"), "kiosk.2", NOT_AUTHORIZED)
        wait_until(lambda: self.api.ask("GET", "/devices/kiosk.2")[0] == 200)


class Restart(unittest.TestCase):
    def test_the_registry_decides_from_the_first_login_after_a_crash(self) -> None:
        with Broker("shards.count=2", http=True) as first:
            with Api(first, administrator(first)) as api:
                registry = Registry(api)
                registry.kind("atm", acl=[rule("atm/#")])
                registry.device("atm-1")
            first.end(signal.SIGKILL)
            with Broker("shards.count=2", data_dir=first.data_dir) as second:
                with Client(second.port) as client:
                    client.connect("atm-1", code=WRONG_PASSWORD)
                with registry.connect(second.port, "atm-1") as device:
                    self.assertEqual(NOT_AUTHORIZED, device.publish_acked("other"))
                self.assertEqual("east/outlet-1", second.ask("device", "show", "atm-1")["group"])


@long_tier
@unittest.skipUnless(os.environ.get("TROUPE_TEST_RAFT", "1") == "1", "the build has no cluster")
class InACluster(unittest.TestCase):
    def check_a_new_kind_waits_for(self, lagging: Any, api: Api) -> None:
        """Until a node has the first kind, it would take devices for ordinary clients."""
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            lagging.process.send_signal(signal.SIGSTOP)
            try:
                creation = pool.submit(api.post, "/device_kinds", {"name": "first"}, 201)
                self.assertRaises(concurrent.futures.TimeoutError, creation.result, 0.5)
            finally:
                lagging.process.send_signal(signal.SIGCONT)
            creation.result()

    def test_the_lockout_of_a_device_is_shared_and_lifted_on_any_node(self) -> None:
        cluster = self.enterContext(Cluster("shards.count=2", "auth.guard.max_failures=2",
                                            TOLERATE_SLOW_DISKS, TOLERATE_STALLS, http=True))
        first, second, third = cluster.nodes
        api = self.enterContext(Api(first, administrator(first)))
        wait_until(lambda: api.ask("GET", "/device_kinds")[0] == 200)
        Registry(api).device("atm-1")

        def code_at(node: Any) -> Any:
            with Client(node.port) as client:
                client.send_data(connect_packet(5, "atm-1", password=os.urandom(8).hex()))
                return client.expect(CONNACK)[1]

        wait_until(lambda: code_at(first) == BANNED)
        Registry(api).kind("later")  # This waits until all nodes have the earlier records.
        self.assertEqual(BANNED, code_at(second))
        third.ask("ban", "unlock", "127.0.0.1", "--user", "atm-1")
        wait_until(lambda: code_at(first) == WRONG_PASSWORD)

    def test_each_node_follows_changes_that_another_node_has_made(self) -> None:
        with contextlib.ExitStack() as stack:
            cluster = stack.enter_context(Cluster(
                "shards.count=4", TOLERATE_SLOW_DISKS, TOLERATE_STALLS, edges=1, http=True))
            key = administrator(cluster.nodes[0])
            apis = [stack.enter_context(Api(x, key)) for x in cluster.nodes]
            for api in apis:
                wait_until(lambda: api.ask("GET", "/device_kinds")[0] == 200)
            self.check_a_new_kind_waits_for(cluster.nodes[-1], apis[0])
            for number, node in enumerate(cluster.nodes):
                name = f"atm-{number}"
                ordinary = stack.enter_context(Client(node.port)).connect(name, expiry=3_600)
                apis[number - 1].post("/device_kinds", {"name": name}, 201)
                apis[number - 2].post("/device_groups", {"path": f"east/{number}"}, 201)
                secret = apis[number].post(
                    "/devices", {"name": name, "kind": name, "group": f"east/{number}"},
                    201)["secret"]
                self.assertEqual(NOT_AUTHORIZED, disconnect_reason(ordinary))
                for change in ({"group": "east"}, None):
                    device = stack.enter_context(Client(node.port))
                    device.connect(name, password=secret, expiry=3_600)
                    apis[number - 1].expect(200 if change else 204, "PUT" if change else "DELETE",
                                            f"/devices/{name}", change)
                    began = time.monotonic()
                    self.assertEqual(NOT_AUTHORIZED, disconnect_reason(device))
                    check_time_limit(began, 1)
                apis[number].get(f"/clients/{name}", 404)

    def test_logins_wait_for_a_slow_election(self) -> None:
        cluster = self.enterContext(Cluster(
            "shards.count=1", "allow_anonymous=true", "cluster.election_timeout=6s",
            "cluster.node_timeout=1m", "auth.timeout=1m", TOLERATE_SLOW_DISKS, http=True))
        leader = cluster.node(cluster.leaders()[0])
        node = cluster.running_member(but=leader)
        registry = Registry(self.enterContext(Api(node, administrator(node))))
        registry.device("atm-1")
        leader.process.send_signal(signal.SIGSTOP)
        self.addCleanup(leader.kill)
        with concurrent.futures.ThreadPoolExecutor() as pool, Client(node.mqtt_port) as ordinary:
            login = pool.submit(ordinary.connect, "not-a-device")
            self.enterContext(registry.connect(node.mqtt_port, "atm-1"))
            login.result()


if __name__ == "__main__":
    unittest.main()

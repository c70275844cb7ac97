#!/usr/bin/env python3
"""Imported rules, keys and tenants are ordinary stored ones, and the folder works anywhere."""

import hashlib
import json
import shutil
import ssl
import unittest

from tests.auth.backends.service import Service, login, response
from tests.cli.import_case import InFolder, emqx4_export
from tests.support.api import Api, administrator, log_in
from tests.support.broker import Broker, troupe
from tests.support.client import Client, TlsClient
from tests.support.cluster import Cluster
from tests.support.tiers import long_tier
from tests.support.tls_files import TlsFiles
from tests.support.waiting import wait_until

OPEN = "allow_anonymous = true\nacl_nomatch = allow\n"
UPLOAD = "/authentication/password_based:built_in_database/import_users?type=hash"
BAD_LOGIN = 0x86


def rules(*names: str, url: str = "http://127.0.0.1:1", tls: str = "") -> str:
    """Settings of EMQX 5, with a rule of each name that posts `up/NAME`."""
    return (f'connectors.http.erp {{ url = "{url}", {tls} }}\n'
            'actions.http.erp { connector = erp, parameters { path = "/in" } }\n'
            + "".join(f'rule_engine.rules.{x} {{ sql = "SELECT * FROM \\"up/{x}\\"", '
                      'actions = ["http:erp"] }\n' for x in names))


class Imported(InFolder):
    def start(self, *settings: str) -> Broker:
        return Broker(*settings, words=("--config", self.made / "troupe.toml"), http=True,
                      data_dir=self.folder / "data")

    def import_emqx5(self, text: str) -> str:
        others = "".join(f"listeners.{x}.default.enable = false\n" for x in ("ssl", "ws", "wss"))
        conf = self.write("etc/emqx.conf",
                          "authorization { no_match = allow, sources = [] }\n" + others + text)
        return self.bring("emqx", conf, more=("--replace",))

    def import_emqx4(self, text: str, **tables: object) -> str:
        return self.bring("emqx", self.write("etc/emqx.conf", OPEN + text),
                          self.write("loaded_plugins", "emqx_management.\n"),
                          self.write("export.json", emqx4_export(**tables)), more=("--replace",))

    def rule_names(self, api: Api) -> list[str]:
        return sorted(x["id"] for x in api.get("/rules")["data"])


class Rules(Imported):
    def test_changes_and_deletions_survive_a_restart_and_a_later_import(self) -> None:
        self.import_emqx5(rules("changed", "deleted"))
        with self.start() as broker, Api(broker, key := administrator(broker)) as api:
            api.put("/rules/changed", {"enable": False})
            api.delete("/rules/deleted")
            api.put("/connectors/http:erp", {"url": "http://127.0.0.1:2"})
        self.import_emqx5(rules("changed", "deleted", "later"))
        with self.start() as broker, Api(broker, key) as api:
            self.assertEqual(["changed", "later"], self.rule_names(api))
            self.assertFalse(api.get("/rules/changed")["enable"])
            self.assertEqual("http://127.0.0.1:2", api.get("/connectors/http:erp")["url"])

    def test_a_new_import_takes_over_the_rules_of_the_configuration_file(self) -> None:
        self.import_emqx5(rules("old"))
        file = self.made / "troupe.toml"
        file.write_text(file.read_text().replace("imported_rules_file", "# ")
                        + (self.made / "imported-rules.toml").read_text())
        with self.start() as broker, Api(broker, key := administrator(broker)) as api:
            api.delete("/rules/old", 409)
            with Client(broker.port) as device:  # This message waits for the rule's action.
                self.assertEqual(0, device.connect("atm").publish_acked("up/old"))
        self.import_emqx5(rules("old"))
        service = self.enterContext(Service(lambda _: response(200)))
        with self.start() as broker, Api(broker, key) as api:
            api.put("/connectors/http:erp", {"url": service.url})
            wait_until(lambda: service.requests, broker.log)
            self.assertFalse(api.get("/rules/old")["from_file"])

    def test_a_rule_whose_schema_was_left_out_is_stored_disabled(self) -> None:
        self.import_emqx5('rule_engine.rules.r.sql = '
                          '"SELECT schema_decode(\'gone\', payload) AS x FROM \\"t\\""\n')
        with self.start() as broker, Api(broker, administrator(broker)) as api:
            self.assertFalse(api.get("/rules/r")["enable"])

    def test_a_missing_or_wrong_file_is_named(self) -> None:
        self.import_emqx5(rules("r"))
        file = self.made / "imported-rules.toml"
        for spoil, said in ((lambda: file.write_text("\n[rule_engine"), "imported-rules.toml:2: "),
                            (file.unlink, "or remove imported_rules_file")):
            spoil()
            self.assertIn(said, troupe("config", "check", "-c", self.made / "troupe.toml").stderr)

    @long_tier
    def test_all_nodes_store_the_file_and_a_new_node_undoes_nothing(self) -> None:
        self.import_emqx5(rules("kept", "deleted"))
        with Cluster(f"imported_rules_file={self.made / 'imported-rules.toml'}",
                     http=True) as cluster:
            first, second, _ = cluster.nodes
            with Api(first, key := administrator(first)) as api:
                second.kill()
                api.delete("/rules/deleted?discard=true")
            second.restart()
            cluster.add(edge=True)
            for node in cluster.nodes:
                with Api(node, key) as api:
                    self.assertEqual(["kept"], self.rule_names(api))


class Keys(Imported):
    def status(self, broker: Broker, key: str) -> int:
        with Api(broker, key) as api:
            return int(api.ask("GET", "/stats")[0])

    def test_a_leaked_key_stays_deleted_and_its_name_can_be_used_again(self) -> None:
        def bring(*names: str) -> None:
            self.import_emqx4("", apps=[{"id": x, "secret": "s3cret", "status": True,
                                         "expired": "undefined"} for x in names])
        bring("erp", "leaked", "paused")
        self.assertFalse([x for x in self.made.iterdir() if "s3cret" in x.read_text()])
        with self.start() as broker, log_in(broker) as api:
            self.assertEqual(200, self.status(broker, "leaked:s3cret"))
            api.delete("/api_key/leaked")
            api.put("/api_key/paused", {"enable": False})
            wait_until(lambda: self.status(broker, "leaked:s3cret") == 401)
        bring("erp", "leaked", "paused", "later")
        with self.start() as broker, log_in(broker, "second") as api:
            self.assertEqual([401, 401, 200], [self.status(broker, x + ":s3cret")
                                               for x in ("leaked", "paused", "later")])
            self.assertNotEqual(0, broker.ctl("api-key", "delete", "leaked").returncode)
            api.post("/api_key", {"name": "leaked"})

    def test_the_bootstrap_file_of_emqx_5_keeps_its_roles(self) -> None:
        self.write("etc/keys.conf", "shop:s3cret:viewer\n")
        self.import_emqx5('api_key.bootstrap_file = "etc/keys.conf"\n')
        shutil.rmtree(self.folder / "etc")
        with self.start() as broker:
            with Api(broker, "shop:s3cret") as api:
                api.get("/stats")
                api.post("/publish", {"topic": "t", "payload": ""}, 403)
            self.assertEqual(0, broker.ctl("api-key", "delete", "shop").returncode)


class Tenants(Imported):
    def test_a_mountpoint_of_one_level_becomes_a_tenant(self) -> None:
        said = self.import_emqx4(
            "listener.tcp.external = 1883\n"
            "listener.tcp.north = 1884\nlistener.tcp.north.zone = north\n"
            "zone.north.mountpoint = north/\n"
            "listener.tcp.own = 1885\nlistener.tcp.own.mountpoint = own/%c/\n")
        self.assertIn("--namespace north", said)
        with self.serving() as broker, Client(broker.port) as office:
            self.assertEqual(0, broker.ctl("tenant", "show", "north").returncode)
            office.connect("office").subscribe("#", 1)
            for name, topic in (("own", "own/own/up"), ("north", "north/up")):
                device = self.enterContext(Client(broker.port_of("tcp:" + name)))
                device.connect(name).subscribe("cmd", 1)
                self.assertEqual(0, device.publish_acked("up"))
                self.assertEqual([(topic, b"")], office.take(1))
            office.publish("north/cmd", b"open")
            self.assertEqual([("cmd", b"open")], device.take(1))


class Certificates(Imported):
    def bring_with(self, tls: TlsFiles, url: str, folder: object) -> None:
        self.import_emqx5(
            rules("r", url=url, tls=f'ssl {{ enable = true, verify = verify_peer, '
                                    f'cacertfile = "{folder}/{tls.ca.name}" }}')
            + f'listeners.ssl.atm {{ bind = "127.0.0.1:0", ssl_options {{ '
              f'certfile = "{folder}/server.pem", keyfile = "{folder}/server.key" }} }}\n')

    def test_a_folder_works_where_the_original_certificates_are_not(self) -> None:
        tls = TlsFiles(self.folder / "certs")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(tls.certificate, tls.key)
        service = self.enterContext(Service(lambda _: response(200), tls=context))
        shutil.copytree(tls.directory, self.folder / "etc/certs")
        self.bring_with(tls, service.url, "/opt/emqx/etc/certs")
        shutil.rmtree(self.folder / "etc")
        self.made = self.made.rename(self.folder / "elsewhere")
        self.assertEqual([0o600] * 3, [x.stat().st_mode & 0o777
                                       for x in (self.made / "certificates").iterdir()])
        with self.start() as broker, TlsClient(broker.port_of("ssl:atm"), tls.ca) as device:
            self.assertEqual(0, device.connect("atm").publish_acked("up/r"))
            wait_until(lambda: service.requests, broker.log)

    def test_a_certificate_stays_where_it_is_renewed_unless_the_folder_is_a_nodes(self) -> None:
        tls = TlsFiles(self.folder / "certs")
        for text, stays in (("", True), ('node.data_dir = "${config_dir}/data"\n', False)):
            self.write("made/troupe.toml", text)
            self.bring_with(tls, "https://127.0.0.1:1", tls.directory)
            self.assertEqual(stays, str(tls.directory) in json.dumps(self.settings()))


class Uploads(Imported):
    def upload(self, broker: Broker, hashed: str, status: int = 204) -> None:
        with Api(broker, administrator(broker)) as api:
            api.post(UPLOAD, f"user_id,password_hash,salt\natm,{hashed},5e1f\n".encode(), status)

    def check(self, broker: Broker, hashed: str) -> None:
        self.upload(broker, hashed)
        self.assertEqual([0, BAD_LOGIN],
                         [login(broker.port, "atm", x) for x in ("secret", "wrong")])

    def test_hashes_are_read_as_the_setting_says(self) -> None:
        for how, hashed in (
                ("sha256-prefix", hashlib.sha256(b"5e1fsecret").hexdigest()),
                ("sha512-disable", hashlib.sha512(b"secret").hexdigest()),
                ("pbkdf2-sha512:99", hashlib.pbkdf2_hmac("sha512", b"secret", b"5e1f", 99).hex()),
                ("plain-suffix", "secret5e1f")):
            with self.subTest(how), Broker("auth.users.hashed_with=" + how, http=True) as broker:
                self.check(broker, hashed)

    def test_the_import_keeps_the_whole_algorithm(self) -> None:
        for algorithm, hashed in (
                ("name = sha256", hashlib.sha256(b"5e1fsecret").hexdigest()),
                ("name = pbkdf2, mac_fun = sha512, iterations = 4096",
                 hashlib.pbkdf2_hmac("sha512", b"secret", b"5e1f", 4096).hex())):
            self.import_emqx5("authentication = [{ mechanism = password_based, backend = "
                              f"built_in_database, password_hash_algorithm {{ {algorithm} }} }}]")
            with self.subTest(algorithm), self.serving(http=True) as broker:
                self.check(broker, hashed)

    def test_hashes_of_an_unknown_algorithm_are_refused(self) -> None:
        with Broker("auth.users.hashed_with=", http=True) as broker:
            self.upload(broker, "ab" * 32, 400)
        file = self.write("troupe.toml", 'auth.users.hashed_with = "sha3"\n')
        self.assertIn("auth.users.hashed_with: ", troupe("config", "check", "-c", file).stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)

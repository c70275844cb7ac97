#!/usr/bin/env python3
"""Any TLS setting implies TLS, and only an explicit `enable = false` declines it."""

import pathlib
import queue
import tempfile
import unittest
from typing import Any

from tests.support.api import Api, administrator
from tests.support.broker import Broker, ConfiguredBroker, troupe
from tests.support.declarations import Planter, backend_ids
from tests.support.targets.threaded_server import ThreadedServer
from tests.support.tls_files import TlsFiles
from tests.support.waiting import PATIENCE

TLS_HANDSHAKE, MQTT_CONNECT, LDAP_MESSAGE = b"\x16", b"\x10", b"\x30"


class ImpliedTls(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ca = str(TlsFiles(self.folder).ca)
        self.listen()

    def listen(self) -> None:
        """Starts a server that notes the first byte of each connection."""
        seen: queue.Queue[bytes] = queue.Queue()
        server = self.enterContext(ThreadedServer(lambda line: seen.put(line.recv(1))))
        self.seen, self.address = seen, f"127.0.0.1:{server.port}"

    def first_byte(self) -> bytes:
        return self.seen.get(timeout=PATIENCE)

    def start(self, *settings: str) -> Any:
        broker = self.enterContext(Broker(*settings, http=True))
        return self.enterContext(Api(broker, administrator(broker)))

    def test_a_connector_begins_with_a_handshake_unless_that_is_declined(self) -> None:
        api = self.start()
        for number, (tls, expected) in enumerate((
                ({"cacertfile": self.ca}, TLS_HANDSHAKE),
                ({"verify": "verify_peer"}, TLS_HANDSHAKE),
                ({"versions": ["tlsv1.3"]}, TLS_HANDSHAKE),
                ({"cacertfile": self.ca, "enable": False}, MQTT_CONNECT),
                ({"cacertfile": ""}, MQTT_CONNECT), ({}, MQTT_CONNECT))):
            with self.subTest(tls):
                self.listen()
                api.post("/connectors", {"type": "mqtt", "name": f"c{number}", "ssl": tls,
                                         "server": self.address, "password": "hush"}, 201)
                self.assertEqual(expected, self.first_byte())

    def test_the_defaults_of_a_stored_definition_imply_nothing(self) -> None:
        api = self.start()
        shown = api.post("/connectors", {"type": "mqtt", "name": "c", "server": self.address}, 201)
        self.assertEqual("verify_peer", shown["ssl"]["verify"])
        self.listen()
        api.put("/connectors/mqtt:c", {**shown, "server": self.address})
        self.assertEqual(MQTT_CONNECT, self.first_byte())

    def test_every_type_with_tls_settings_takes_them_or_refuses_a_plain_url(self) -> None:
        api = self.start()
        planter = Planter(api, self.address, scheme="https")
        more = {"enable": False, "ssl": {"cacertfile": self.ca}}
        for kind in api.get("/connector_types"):
            made = planter.create("/connectors", {"type": kind["type"], "name": "c", **more},
                                  kind["connector_settings"])
            self.assertIs(True, made["ssl"]["enable"], made)
        for path, ids, fields in backend_ids(api):
            made = planter.create(path, {**ids, **more}, fields)
            self.assertIs(True, api.get(f"{path}/{planter.id_of(made)}")["ssl"]["enable"], made)
        plain = {"url": f"http://{self.address}", **more}
        for path, ids in (("/connectors", {"type": "http", "name": "plain"}),
                          ("/authorization/sources/test", {"type": "http"}),
                          ("/exhooks", {"name": "plain"})):
            self.assertIn("https://", api.post(path, {**ids, **plain}, 400)["message"])

    def test_the_directory_of_operators_gets_no_password_in_clear_text(self) -> None:
        for more, expected in (("", TLS_HANDSHAKE), ("ssl.enable = false", LDAP_MESSAGE)):
            self.listen()
            with ConfiguredBroker(f"""[dashboard.sso.ldap]
                    enable = true
                    server = "{self.address}"
                    base_dn = "dc=example"
                    roles = ["viewer=*"]
                    ssl.cacertfile = "{self.ca}"
                    {more}""", http=True) as broker, Api(broker) as api:
                api.ask("POST", "/sso/login/ldap", {"username": "ann", "password": "hush"})
                self.assertEqual(expected, self.first_byte())

    def test_the_link_to_another_broker_follows_its_tls_settings(self) -> None:
        for scheme, expected in (("", TLS_HANDSHAKE), ("mqtt://", MQTT_CONNECT)):
            self.listen()
            with ThreadedServer(lambda _: None) as api, ConfiguredBroker(f"""[move]
                    server = "{scheme}{self.address}"
                    username = "link"
                    password = "hush"
                    api = "http://127.0.0.1:{api.port}"
                    api_key = "id:hush"
                    topics = ["cmd/#"]
                    ssl.cacertfile = "{self.ca}"
                    """):
                self.assertEqual(expected, self.first_byte())

    def test_a_plain_url_with_tls_settings_stops_the_start(self) -> None:
        file = self.folder / "troupe.toml"
        for section in ("[devices.renewal]\nenable = true",
                        '[backup]\nschedule = "6h"\nallow_unencrypted = true\n[backup.s3]\n'
                        'bucket = "b"\naccess_key_id = "i"\nsecret_access_key = "hush"'):
            file.write_text(f'{section}\nurl = "http://{self.address}"\n'
                            f'ssl.cacertfile = "{self.ca}"\n')
            answer = troupe("config", "check", "--config", file)
            self.assertIn("must begin with https://", answer.stdout + answer.stderr)
            self.assertNotEqual(0, answer.returncode)


if __name__ == "__main__":
    unittest.main()

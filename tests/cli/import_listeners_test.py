#!/usr/bin/env python3
"""Imported listeners take the clients that Mosquitto 2.0.11 and EMQX 4.4.19 were seen to take."""

import http.client
import unittest

from tests.cli.import_case import InFolder
from tests.support.client import Client, TlsClient
from tests.support.packets import CONNACK, CONNECT, string
from tests.support.tls_files import TlsFiles, openssl

SUBJECT = "/C=CN/O=银行, a=b/CN=atm~1/emailAddress=a@b.c"
ESCAPED = r"O=\E9\93\B6\E8\A1\8C\, a=b,C=CN"


def upgrade(port: int | None, path: str, protocol: str = "mqtt") -> int:
    connection = http.client.HTTPConnection("127.0.0.1", port)
    try:
        connection.request("GET", path, headers={
            "Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13",
            "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==",
            **({"Sec-WebSocket-Protocol": protocol} if protocol else {})})
        return connection.getresponse().status
    finally:
        connection.close()


class Listeners(InFolder):
    def certificates(self) -> None:
        self.tls = TlsFiles(self.folder)
        openssl("req", "-x509", "-CA", "ca.pem", "-CAkey", "ca.key", "-key", "server.key", "-utf8",
                "-subj", SUBJECT, "-out", "atm.pem", directory=self.folder)

    def user_name(self) -> str:
        with self.serving() as broker, TlsClient(broker.port_of("ssl:default"), self.tls.ca,
                                                 (self.folder / "atm.pem", self.tls.key)) as device:
            device.connect("atm")
            return str(broker.ask("clients", "list")[0]["username"])

    def emqx4(self, text: str) -> str:
        return self.bring(
            "emqx", self.write("emqx.conf", "allow_anonymous = true\nacl_nomatch = allow\n" + text),
            self.write("loaded_plugins", "emqx_retainer.\n"))

    def mosquitto(self, text: str) -> str:
        return self.bring("mosquitto", self.write("m.conf", "allow_anonymous true\n" + text))

    def test_a_subject_is_spelled_as_in_mosquitto(self) -> None:
        self.certificates()
        self.mosquitto("listener 8883 127.0.0.1\ncertfile server.pem\nkeyfile server.key\n"
                       "cafile ca.pem\nrequire_certificate true\nuse_subject_as_username true\n")
        self.assertEqual("emailAddress=a@b.c,CN=atm~1," + ESCAPED, self.user_name())

    def test_a_subject_is_spelled_as_in_emqx(self) -> None:
        self.certificates()
        said = self.emqx4("listener.ssl.external = 8883\n" + "".join(
            f"listener.ssl.external.{x}\n" for x in (
                "certfile = server.pem", "keyfile = server.key", "cacertfile = ca.pem",
                "verify = verify_peer", "fail_if_no_peer_cert = true",
                "peer_cert_as_username = dn", "zone = z")) + "zone.z.bypass_auth_plugins = true\n")
        self.assertIn("refuses client certificates with SHA-1", said)
        self.assertEqual(r"EMAILADDRESS=a@b.c,CN=atm\7E1," + ESCAPED, self.user_name())

    def test_mosquitto_takes_any_path_long_ids_deep_topics_and_denied_wills(self) -> None:
        self.write("acl", "topic t/#\n")
        said = self.mosquitto("acl_file acl\nlistener 1883 127.0.0.1\n"
                              "listener 8083 127.0.0.1\nprotocol websockets\n")
        self.assertIn("no statistics below $SYS/broker/", said)
        with self.serving() as broker, Client(broker.port, 4) as device:
            # MQTT 3.1, with a clean session and a Will
            device.send(CONNECT << 4, string("MQIsdp") + b"\3\6\0\0" + string("x" * 40)
                        + string("denied") + string(""))
            self.assertEqual(0, device.expect(CONNACK)[1])
            self.assertEqual(0, device.publish_acked("t" + "/a" * 150))
            port = broker.port_of("ws:default")
            self.assertEqual([101, 101], [upgrade(port, "/"), upgrade(port, "/ws", "")])

    def test_emqx_takes_a_final_slash_and_the_import_names_what_differs(self) -> None:
        self.write("acl.conf", '{deny, all, subscribe, ["a/secret"]}.\n{allow, all}.\n')
        said = self.emqx4("listener.ws.external = 8083\nacl_file = acl.conf\n"
                          "broker.sys_interval = 1m\n")
        for text in ("with 426 instead of 400", "as stats/connections/count",
                     "acl.conf:1: a deny rule also refuses wider subscriptions"):
            self.assertIn(text, said)
        with self.serving() as broker:
            port = broker.port_of("ws:default")
            self.assertEqual([101, 404], [upgrade(port, "/mqtt/"), upgrade(port, "/")])


if __name__ == "__main__":
    unittest.main(verbosity=2)

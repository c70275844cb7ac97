#!/usr/bin/env python3
"""HAProxy ends TLS, and the name in a client's certificate counts as if the broker did."""

import unittest

from scripts.free_ports import free_port
from tests.cli.import_case import InFolder
from tests.support.api import Api, administrator
from tests.support.authority import Authority, together
from tests.support.broker import Broker, troupe
from tests.support.client import Client, TlsClient
from tests.support.haproxy import RunningHaproxy
from tests.support.tls_files import TlsFiles

WRONG_PASSWORD, NOT_AUTHORIZED = 0x86, 0x87
LISTENER = "listeners.tcp.default."
NAMES = (LISTENER + "proxy_protocol=true", LISTENER + "ssl_options.peer_cert_as_username=cn",
         LISTENER + "ssl_options.peer_cert_as_clientid=cn")
EMQX_4 = """
listener.tcp.external = 127.0.0.1:1883
listener.tcp.external.proxy_protocol = on
listener.tcp.external.peer_cert_as_username = cn
listener.tcp.external.peer_cert_as_clientid = cn
allow_anonymous = false
acl_nomatch = allow
"""
EMQX_5 = """
listeners.tcp.default { bind = "127.0.0.1:1883", proxy_protocol = true }
mqtt { peer_cert_as_username = %s, peer_cert_as_clientid = cn }
authentication = [{ mechanism = password_based, backend = built_in_database }]
authorization { no_match = allow, sources = [] }
"""


class BehindHaproxy(InFolder):
    def setUp(self) -> None:
        super().setUp()
        self.server = TlsFiles(self.folder / "server")
        self.devices = Authority(self.folder / "devices")
        self.atm = self.devices.sign("atm-7", "/CN=atm-7")

    def balance(self, broker: Broker, header: str = "send-proxy-v2-ssl-cn") -> None:
        """The load balancer passes every client on, also one with a bad certificate or none."""
        self.port = free_port()
        identity = self.folder / "balancer.pem"
        together(identity, self.server.certificate, self.server.key)
        self.enterContext(RunningHaproxy(self.port, f"""
            global
              maxconn 20
            listen mqtt
              timeout connect 1m
              timeout client 1m
              timeout server 1m
              bind 127.0.0.1:{self.port} ssl crt {identity} ca-file {self.devices.pem} \
verify optional ca-ignore-err all crt-ignore-err all
              server broker 127.0.0.1:{broker.port} {header}\n"""))

    def device(self, identity: object) -> Client:
        made: Client = self.enterContext(TlsClient(self.port, self.server.ca, identity))
        return made

    def check_import(self, *files: tuple[str, str]) -> None:
        said = self.bring("emqx", *(self.write(*x) for x in files), more=("--replace",))
        self.assertNotIn("auth.certificate", said)
        self.assertIn("tcp:default", self.open_listeners())
        with self.serving(http=True) as broker, Api(broker, administrator(broker)) as api:
            for name in ("atm-7", "boss"):
                api.post("/authentication/password_based:built_in_database/users",
                         {"user_id": name, "password": f"of {name}"}, 201)
            self.balance(broker)
            for password in ("of boss", "wrong"):
                self.device(self.atm).connect("chosen", user="boss", password=password,
                                              code=WRONG_PASSWORD)
            self.device(self.atm).connect("chosen", user="boss", password="of atm-7")
            self.device(None).connect("app", user="boss", password="of boss")
            self.assertEqual({"atm-7": "atm-7", "app": "boss"}, {
                x["clientid"]: x["username"] for x in broker.ask("clients", "list")})

    def test_an_import_of_emqx_5_keeps_the_names_and_the_password(self) -> None:
        for part in ("cn", "dn"):
            self.check_import(("emqx.conf", EMQX_5 % part))

    def test_an_import_of_emqx_4_keeps_the_names_and_the_password(self) -> None:
        self.check_import(("emqx.conf", EMQX_4), ("loaded_plugins", "{emqx_auth_mnesia, true}.\n"))

    def test_a_listener_can_demand_a_certificate_that_haproxy_has_verified(self) -> None:
        broker = self.enterContext(Broker(
            *NAMES, LISTENER + "ssl_options.fail_if_no_peer_cert=true", "allow_anonymous=true"))
        self.balance(broker)
        other = Authority(self.folder / "other", "Other")
        for identity in (None, other.sign("atm-7", "/CN=atm-7")):
            self.device(identity).connect("atm-7", user="atm-7", code=NOT_AUTHORIZED)
        self.device(self.atm).connect("chosen")
        self.assertEqual(["atm-7"], [x["clientid"] for x in broker.ask("clients", "list")])
        self.balance(broker, "send-proxy-v2")
        self.device(self.atm).connect("chosen", code=NOT_AUTHORIZED)
        self.assertIn("the PROXY header names no verified certificate", broker.log())

    def test_a_name_that_no_header_can_give_is_refused(self) -> None:
        for settings, reason in (
                (NAMES[1:], "proxy_protocol = true"),
                ((NAMES[0], LISTENER + "ssl_options.peer_cert_as_username=dn"), "has to be cn")):
            checked = troupe("config", "check", *(x for one in settings for x in ("--set", one)))
            self.assertEqual(3, checked.returncode)
            self.assertIn(reason, checked.stderr)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""After an import from EMQX, the same firmware works, and apps keep their own addresses."""

import json
import re
import socket
import unittest

from tests.cli.import_case import InFolder
from tests.server.websocket import WebSocket
from tests.support.broker import Broker
from tests.support.firmware import ACL_CONF, CASES, EXPECTED, play
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE

EMQX_4 = """
listener.tcp.external = 127.0.0.1:1883
listener.tcp.external.zone = external
listener.ws.external = 127.0.0.1:8083
allow_anonymous = true
acl_nomatch = deny
acl_file = acl.conf
"""
EMQX_5 = """
listeners.tcp.default { bind = "127.0.0.1:1883", zone = external }
listeners.ws.default.bind = "127.0.0.1:8083"
authorization { no_match = deny, sources = [{type = file, path = "acl.conf"}] }
"""
RESULTS = json.loads(EXPECTED.read_text())["cases"]


def counted(broker: Broker) -> dict[str, str]:
    return dict(re.findall(r"^troupe_lenient_(\w+) (\S+)$", broker.get("/metrics"), re.M))


class Imported(InFolder):
    def install(self, conf: str, acl: str = ACL_CONF) -> str:
        files = [self.write("emqx.conf", conf), self.write("acl.conf", acl)]
        if conf.startswith(EMQX_4):
            files.append(self.write("loaded_plugins", "{emqx_retainer, true}.\n"))
        return self.bring("emqx", *files, more=("--replace",))


class Firmware(Imported):
    def check_cases(self, conf: str) -> None:
        self.install(conf)
        self.assertEqual(list(CASES), list(RESULTS))
        with self.serving(http=True) as broker:
            before = counted(broker)
            self.assertEqual({x.deviation for x in CASES.values()}, {"", *before})
            for name, case in CASES.items():
                seen, after = play(case, broker.port), counted(broker)
                with self.subTest(name):
                    self.assertEqual(RESULTS[name], seen)
                    self.assertEqual(case.deviation,
                                     " ".join(x for x in after if after[x] != before[x]))
                before = after

    def test_devices_get_the_answers_of_emqx_4(self) -> None:
        self.check_cases(EMQX_4)

    @long_tier
    def test_the_files_of_emqx_5_give_the_same(self) -> None:
        self.check_cases(EMQX_5)

    @long_tier
    def test_the_default_listener_tolerates_no_deviation(self) -> None:
        with Broker(http=True) as broker:
            for name, case in CASES.items():
                if case.packets:
                    self.assertEqual("closed", play(case, broker.port)[-1], name)
            self.assertEqual({0}, {float(x) for x in counted(broker).values()})

    def test_strict_mode_counts_by_zone(self) -> None:
        for conf in (EMQX_4 + "zone.external.strict_mode = false\n",
                     EMQX_5 + "zones.external.mqtt.strict_mode = false\n"):
            self.assertIn("lenient = false", self.install(conf + "mqtt.strict_mode = true\n"))
            got = self.settings()
            self.assertEqual([True, False],
                             [got["listeners"][x]["default"]["lenient"] for x in ("tcp", "ws")])
            self.assertFalse(got["mqtt"]["strict_clientid_length_3_1"])


class Proxies(Imported):
    def check_rights(self, conf: str, header: str) -> None:
        said = self.install(conf, '{allow, {ipaddr, "127.0.0.1"}, subscribe, ["#"]}.\n'
                                  '{allow, {ipaddr, "192.0.2.7"}, subscribe, ["own"]}.\n')
        self.assertIn("websocket.trusted_proxies", said)
        with self.serving() as broker:
            port = broker.port_of("ws:default")
            with WebSocket(port).open(**{header: "127.0.0.1, 192.0.2.7"}) as app:
                app.connect("app").subscribe("#", code=0x87)
                app.subscribe("own")
            with WebSocket(port).open() as local:
                local.connect("local").subscribe("#")
            other = socket.create_connection(("127.0.0.1", port), PATIENCE, ("127.0.0.2", 0))
            with WebSocket(port, on=other) as app:
                self.assertEqual(403, app.ask(**{header: "127.0.0.1"})[0])

    def test_an_app_behind_a_proxy_gets_no_right_of_localhost(self) -> None:
        self.check_rights(EMQX_5, "X-Forwarded-For")

    @long_tier
    def test_emqx_4_and_other_headers_give_the_same(self) -> None:
        self.check_rights(EMQX_4, "X-Forwarded-For")
        for conf in (EMQX_4 + "listener.ws.external", EMQX_5 + "listeners.ws.default.websocket"):
            self.check_rights(conf + ".proxy_address_header = X-Real-IP\n", "x-real-ip")

    @long_tier
    def test_the_header_counts_only_where_emqx_has_read_it(self) -> None:
        for line, trusted in (("proxy_protocol = true", None),
                              ('websocket.proxy_address_header = ""', None),
                              ('websocket.proxy_address_allow = ["10.0.0.0/8"]', ["10.0.0.0/8"])):
            self.install(f"{EMQX_5}listeners.ws.default.{line}\n")
            got = self.settings()["listeners"]["ws"]["default"].get("websocket", {})
            self.assertEqual(trusted, got.get("trusted_proxies"), line)
            self.assertNotIn("refuse_other_proxies", got)
        self.install(EMQX_5 + 'listeners.ws.default.websocket.proxy_address_allow = ["nginx"]\n')
        self.assertEqual({"tcp:default"}, set(self.open_listeners()))


if __name__ == "__main__":
    unittest.main()

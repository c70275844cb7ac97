#!/usr/bin/env python3
"""After `troupe import emqx`, clients get what EMQX gave them, or a note names the difference."""

import json
import unittest

from tests.cli.emqx_deliveries import EXPECTED, run_cases, write_files
from tests.cli.import_case import InFolder, Probe
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.observer import Observer
from tests.support.packets import PUBACK, publish_packet
from tests.support.tiers import long_tier

OPEN_CONF = """allow_anonymous = true
acl_nomatch = allow
listener.tcp.external = 127.0.0.1:1883
listener.tcp.external.zone = external
module.subscription.1.topic = down/%c
"""


class Emqx4(InFolder):
    maxDiff = None

    def assert_delivers_like_emqx(self, port: int | None) -> None:
        assert port
        self.assertEqual(json.loads(EXPECTED.read_text())["results"], run_cases(port))

    def test_one_node_delivers_like_emqx(self) -> None:
        self.bring("emqx", write_files(self.folder))
        with self.serving() as broker:
            self.assert_delivers_like_emqx(broker.port)

    @long_tier
    def test_a_cluster_with_an_edge_node_delivers_like_emqx(self) -> None:
        self.bring("emqx", write_files(self.folder))
        section, settings = "", []
        for line in (self.made / "troupe.toml").read_text().splitlines():
            key, _, value = line.partition(" = ")
            if line.startswith("["):
                section = line.strip("[]")
            elif value and section in ("auth", "auto_subscribe", "delayed", "mqtt", "sys_topics"):
                value = value.strip('"').replace("${config_dir}", str(self.made))
                settings.append(f"{section}.{key}={value}")
        with Cluster(*settings, "shards.count=4", TOLERATE_SLOW_DISKS, TOLERATE_STALLS,
                     edges=1) as cluster:
            cluster.wait_until_placed()
            self.assert_delivers_like_emqx(cluster.port)

    @long_tier
    def test_no_delay_gets_around_a_rule_about_its_prefix(self) -> None:
        main = write_files(self.folder)
        self.write("etc/acl.conf",
                   '{deny, all, publish, ["$delayed/1/#", "locked"]}.\n{allow, all}.\n')
        self.bring("emqx", main)
        listener = "listeners.tcp.default."
        for mounted in ((), (listener + "mountpoint=site/",)):
            with self.serving(listener + "lenient=false", *mounted) as broker:
                for seconds, code in ((1, 0x87), (2, 0)):
                    with Probe(broker.port) as box:
                        box.connect("will", will=f"$delayed/{seconds}/t", code=code)
                with Probe(broker.port) as box:
                    box.connect("box")
                    for target in ("t", "$own/t"):
                        self.assertFalse(box.may_publish("$delayed/1/" + target))
                        self.assertTrue(box.may_publish("$delayed/2/" + target))
                    # One write, so that the later packets find the cached answers.
                    box.send_data(b"".join(publish_packet(5, "$delayed/2/locked", b"", 1, x)
                                           for x in range(1, 5)))
                    self.assertEqual([bool(mounted)] * 4,
                                     [box.answer(PUBACK)[2:3] == b"\x87" for _ in range(4)])

    def test_no_subscription_gets_around_the_acl_of_release_4_1(self) -> None:
        main = write_files(self.folder)
        main.write_text(main.read_text() + "rpc.tcp_client_port = 5369\n")
        self.assertRegex(self.bring("emqx", main), r"4\.1 ask the ACL.*down/\$\{clientid\}")
        self.assertNotIn("auto_subscribe", self.settings())

    def test_a_module_is_off_without_the_list_of_modules(self) -> None:
        main = write_files(self.folder)
        (self.folder / "data/loaded_modules").unlink()
        self.assertIn("loaded_modules was not found", self.bring("emqx", main))
        got = self.settings()
        self.assertNotIn("auto_subscribe", got)
        self.assertFalse(got["delayed"]["enable"])

    @long_tier
    def test_a_file_that_allows_everything_needs_no_lists(self) -> None:
        said = self.bring("emqx", self.write("emqx.conf", OPEN_CONF))
        for note in ("anybody can connect", "is an excerpt", "loaded_modules was not found"):
            self.assertIn(note, said)
        self.assertNotIn("sees_delayed_prefix", self.settings()["auth"]["acl"])
        with self.serving() as broker, Observer(broker.port, "box") as box:
            box.publish("$delayed/1/down/box", b"late")
            self.assertEqual(["late@0"], box.until("late"))

    @long_tier
    def test_nothing_is_assumed_beside_a_sign_of_a_restriction(self) -> None:
        def check(line: str, is_open: bool) -> None:
            self.bring("emqx", self.write("etc/emqx.conf", OPEN_CONF + line), more=("--replace",))
            got = self.settings()
            self.assertEqual(is_open, got["allow_anonymous"], line)
            self.assertFalse(got["delayed"]["enable"] or "auto_subscribe" in got, line)

        about_topics = ("acl_file = missing", "modules.loaded_file = missing",
                        "zone.external.acl_nomatch = deny")
        for line in ("plugins.loaded_file = missing", "auth.jwt.secret = own", *about_topics):
            check(line, is_open=False)
        self.write("data/loaded_plugins", "emqx_retainer.\n")
        for line in ("module.subscription = off", *about_topics):
            check(line, is_open=True)

    def test_what_was_off_stays_off(self) -> None:
        main = write_files(self.folder)
        main.write_text(main.read_text().replace("= 1s", "= 0s").replace("0 = true", "0 = false")
                        + "retainer.max_payload_size = 0\nretainer.expiry_interval = 1h\n"
                          "listener.tcp.external.send_timeout_close = off\n")
        self.write("data/loaded_modules", "{emqx_mod_acl_internal, true}.\n")
        said = self.bring("emqx", main)
        got = self.settings()
        self.assertEqual("infinity", got["mqtt"]["retry_interval"])
        self.assertEqual("256MB", got["retainer"]["max_payload_size"])
        self.assertEqual("1h", got["retainer"]["msg_expiry_interval"])
        self.assertEqual({"client_connected": False, "client_disconnected": False},
                         got["sys_topics"]["sys_event_messages"])
        self.assertFalse(got["delayed"]["enable"])
        self.assertNotIn("offline_qos0", got["mqtt"])
        self.assertNotIn("auto_subscribe", got)
        for note in ("their module is not loaded", "send_timeout_close has no effect"):
            self.assertIn(note, said)


class Emqx5(InFolder):
    CONF = """auto_subscribe.topics = [
  { topic = "c/${clientid}/${host}", qos = 1, rh = 0, rap = 0, nl = 0 }
  { topic = "p/${port}" }
]
mqtt { upgrade_qos = true, server_keepalive = disabled }
zones.a.flapping_detect.enable = true
listeners.ws.default.websocket.max_frame_size = 1024
authorization { no_match = allow, sources = [] }
"""

    def test_a_setting_with_another_effect_gets_a_note_with_its_line(self) -> None:
        said = self.bring("emqx", self.write("emqx.conf", self.CONF))
        for note in (r":3: .*unknown placeholder", r":5: mqtt.upgrade_qos does not raise",
                     r":6: zones.a.flapping_detect has no effect",
                     r":7: .*max_frame_size has no effect", "retry_interval is not set"):
            self.assertRegex(said, note)
        self.assertNotIn("server_keepalive", said)

    @long_tier
    def test_an_offline_device_gets_qos_0_without_ever_subscribing(self) -> None:
        self.bring("emqx", self.write("emqx.conf", self.CONF))
        with self.serving() as broker, Observer(broker.port, "backend") as backend:
            Observer(broker.port, "box", clean=False).leave()
            backend.publish("c/box/127.0.0.1", b"now")
            backend.publish_acked("$delayed/1/c/box/127.0.0.1", b"late")
            with Observer(broker.port, "box", clean=False) as box:
                self.assertEqual(["now@0", "late@1"], box.until("late"))


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""After `troupe import emqx`, clients get what EMQX gave them, or a note names the difference."""

import json
import unittest

from tests.cli.emqx_deliveries import EXPECTED, run_cases, write_files
from tests.cli.import_case import InFolder
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.observer import Observer
from tests.support.tiers import long_tier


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
                settings.append(f"{section}.{key}=" + value.strip('"'))
        with Cluster(*settings, "shards.count=4", TOLERATE_SLOW_DISKS, TOLERATE_STALLS,
                     edges=1) as cluster:
            cluster.wait_until_placed()
            self.assert_delivers_like_emqx(cluster.port)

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
        self.assertEqual({"client_connected": False, "client_disconnected": False},
                         got["sys_topics"]["sys_event_messages"])
        self.assertFalse(got["delayed"]["enable"])
        self.assertNotIn("offline_qos0", got["mqtt"])
        self.assertNotIn("auto_subscribe", got)
        for note in ("their module is not loaded", "retainer are left out: expiry_interval",
                     "send_timeout_close has no effect"):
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

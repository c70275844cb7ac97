"""Start scripts for EMQX 5 and 6 send whole sections, with most keys at EMQX's defaults."""

import unittest

from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.client import Client

NOT_AUTHORIZED = 0x87
MQTT_5_8 = {
    "idle_timeout": "15s", "max_packet_size": "1MB", "max_clientid_len": 65535,
    "max_topic_levels": 128, "max_topic_alias": 65535, "retain_available": True,
    "wildcard_subscription": True, "shared_subscription": True,
    "shared_subscription_strategy": "round_robin",
    "shared_subscription_initial_sticky_pick": "random", "exclusive_subscription": False,
    "ignore_loop_deliver": False, "strict_mode": False, "response_information": "",
    "server_keepalive": "disabled", "keepalive_backoff": 0.75, "keepalive_multiplier": 1.5,
    "keepalive_check_interval": "30s", "retry_interval": "infinity",
    "use_username_as_clientid": False, "peer_cert_as_username": "disabled",
    "peer_cert_as_clientid": "disabled", "client_attrs_init": [], "clientid_override": "disabled",
    "session_expiry_interval": "2h", "message_expiry_interval": "infinity", "max_awaiting_rel": 100,
    "max_qos_allowed": 2, "mqueue_priorities": "disabled", "mqueue_default_priority": "lowest",
    "mqueue_store_qos0": True, "max_mqueue_len": 1000, "max_inflight": 32,
    "max_subscriptions": "infinity", "upgrade_qos": False, "await_rel_timeout": "300s"}
MQTT_6_3 = {
    **MQTT_5_8, "strict_mode": True, "stats_emit_interval": "15s", "hibernate_after": "5s",
    "min_heap_size": 233, "minor_gc_every": 4, "minor_gc_after": "infinity",
    "max_connect_packet_size": "1MB", "max_connect_user_properties": 100,
    "subscription_message_filter": "disable", "namespace_as_mountpoint": False,
    "max_session_expiry_interval": "infinity", "limiter": {}}
ZONE = {"stats": {"enable": True}, "overload_protection": {"enable": False, "backoff_delay": 1},
        "force_shutdown": {"enable": True, "max_mailbox_size": 1000, "max_heap_size": "32MB"},
        "force_gc": {"enable": True, "count": 16000, "bytes": "16MB"},
        "conn_congestion": {"enable_alarm": True, "min_alarm_sustain_duration": "1m"},
        "durable_sessions": {"enable": False, "message_retention_period": "1d"}}
CACHE = {"enable": True, "max_size": 32, "ttl": "1m", "excludes": []}
LISTENER = {
    "type": "ws", "name": "web", "bind": "127.0.0.1:0", "enable": True, "acceptors": 16,
    "max_connections": "infinity", "mountpoint": "", "zone": "default", "enable_authn": True,
    "access_rules": ["allow all"], "proxy_protocol": False, "proxy_protocol_timeout": "3s",
    "tcp_options": {"active_n": 100, "backlog": 1024, "send_timeout": "15s", "buffer": "4KB",
                    "send_timeout_close": True, "high_watermark": "1MB", "nodelay": True,
                    "nolinger": False, "reuseaddr": True, "keepalive": "none"},
    "websocket": {"mqtt_path": "/mqtt", "mqtt_piggyback": "multiple", "compress": False,
                  "idle_timeout": "7200s", "max_frame_size": "infinity",
                  "fail_if_no_subprotocol": True, "validate_utf8": True,
                  "supported_subprotocols": "mqtt, mqtt-v3, mqtt-v3.1.1, mqtt-v5",
                  "check_origin_enable": False, "allow_origin_absence": True,
                  "check_origins": "http://localhost:18083, http://127.0.0.1:18083",
                  "proxy_address_header": "x-forwarded-for",
                  "proxy_port_header": "x-forwarded-port",
                  "deflate_opts": {"mem_level": 8, "strategy": "default"}}}


class StartScript(unittest.TestCase):
    def setUp(self):
        self.broker = self.enterContext(Broker(http=True))
        self.api = self.enterContext(Api(self.broker, administrator(self.broker)))

    def test_a_limit_in_a_whole_zone_holds(self):
        for mqtt, flapping, levels in (
                (MQTT_5_8, {"enable": True, "max_count": 9}, 3),
                (MQTT_6_3, {"by_clientid": {"max_count": 8}, "by_peerhost": "none"}, 4)):
            shown = self.api.put("/configs/global_zone", {
                **ZONE, "flapping_detect": flapping, "mqtt": {**mqtt, "max_topic_levels": levels}})
            self.assertEqual((True, 12 - levels), (shown["flapping_detect"]["enable"],
                                                   shown["flapping_detect"]["max_count"]))
            self.assertEqual(not mqtt["strict_mode"],
                             self.api.get("/listeners/tcp:default")["lenient"])
            with Client(self.broker.port).connect("c") as client:
                client.subscribe("/".join("a" * levels))
                client.subscribe("/".join("a" * (levels + 1)), code=0x8F)
        shown = self.api.put("/configs/global_zone", {"flapping_detect": {"by_clientid": "none"}})
        self.assertFalse(shown["flapping_detect"]["enable"])

    def test_no_match_holds_beside_the_other_keys(self):
        body = {"no_match": "deny", "deny_action": "ignore", "cache": CACHE,
                "include_mountpoint": False, "node_cache": {"enable": True, "cache_ttl": "1m"}}
        self.api.put("/authorization/settings", body)
        with Client(self.broker.port).connect("c") as client:
            self.assertEqual(NOT_AUTHORIZED, client.publish_acked("a"))
        shown = self.api.put("/authorization/settings", {
            **body, "deny_action": "disconnect", "cache": {**CACHE, "enable": False, "ttl": "5s"}})
        self.assertEqual(("disconnect", {"enable": False, "max_size": 0, "ttl": "5s"}),
                         (shown["deny_action"], shown["cache"]))

    def test_the_retainer_the_log_and_the_system_topics_take_their_keys(self):
        shown = self.api.put("/mqtt/retainer", {
            "enable": True, "msg_expiry_interval": "1h", "msg_clear_interval": "0s",
            "msg_expiry_interval_override": "disabled", "allow_never_expire": True,
            "max_payload_size": "1MB", "stop_publish_clear_msg": False, "delivery_rate": "1000/s",
            "backend": {"type": "built_in_database", "storage_type": "ram", "enable": True,
                        "max_retained_messages": 5, "index_specs": [[1, 2, 3], [1, 3]]}})
        self.assertEqual(5, shown["backend"]["max_retained_messages"])
        shown = self.api.put("/configs/log", {
            "console": {"enable": False, "level": "debug", "formatter": "text"},
            "file": {"default": {"enable": True, "level": "critical", "rotation_count": 10,
                                 "path": "${EMQX_LOG_DIR}/emqx.log", "time_offset": "system"}}})
        self.assertEqual("error", shown["level"])
        events = {"client_connected": False, "client_subscribed": False}
        shown = self.api.put("/configs/sys_topics",
                             {"sys_msg_interval": "0s", "sys_event_messages": events})
        self.assertEqual("disabled", shown["sys_msg_interval"])
        self.assertFalse(shown["sys_event_messages"]["client_connected"])

    def test_a_whole_listener_is_created_and_changed(self):
        self.assertEqual([], self.api.post("/listeners", LISTENER)["websocket"]["check_origins"])
        websocket = {**LISTENER["websocket"], "check_origin_enable": True,
                     "check_origins": "https://a"}
        shown = self.api.put("/listeners/ws:web", {**LISTENER, "websocket": websocket})
        self.assertEqual(["https://a"], shown["websocket"]["check_origins"])

    def test_a_value_that_cannot_be_honoured_is_refused_and_changes_nothing(self):
        def zone(**more):
            return "/configs/global_zone", {"mqtt": {**MQTT_5_8, **more}}

        for key, (path, body) in (
                ("use_username_as_clientid", zone(use_username_as_clientid=True)),
                ("mqueue_priorities", zone(mqueue_priorities={"alarm": 9})),
                ("await_rel_timeout", zone(await_rel_timeout="5s")),
                ("peer_cert_as_username", zone(peer_cert_as_username="cn")),
                ("max_topic_level", zone(max_topic_level=3)),
                ("excludes", ("/authorization/settings", {
                    "no_match": "deny", "cache": {**CACHE, "ttl": "5s", "excludes": ["a"]}})),
                ("stop_publish_clear_msg", ("/mqtt/retainer", {"stop_publish_clear_msg": True})),
                ("access_rules", ("/listeners/tcp:default", {
                    "max_connections": 5, "access_rules": ["deny 192.0.2.0/24", "allow all"]}))):
            self.assertIn(key, self.api.put(path, body, 400)["message"])
        self.assertEqual({}, self.api.get("/configs_changed")["sections"])
        self.assertEqual("allow", self.api.get("/authorization/settings")["no_match"])


if __name__ == "__main__":
    unittest.main()

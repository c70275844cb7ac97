#!/usr/bin/env python3
"""`troupe import emqx` with the bridges of EMQX 5, and the rules in an export of EMQX 4."""

import json
import unittest
from typing import Any

from tests.auth.backends.service import Service, response
from tests.cli.import_case import InFolder, Probe, emqx4_export
from tests.support.broker import Broker
from tests.support.packets import PUBLISH
from tests.support.tiers import long_tier
from tests.support.waiting import wait_until

OPEN = "authorization { no_match = allow, sources = [] }\n"
AT = "127.0.0.1:9"
LOGIN = {"username": "u", "password": "123456"}
INSERT = "INSERT INTO t VALUES (${timestamp}, ${payload})"
DATABASE = {"server": AT, "database": "d", "sql": INSERT, **LOGIN}
# By the type of the bridge: the action's ID, and the bridge's settings.
BRIDGES: dict[str, tuple[str, dict[str, Any]]] = {
    "webhook": ("http:b", {"url": f"http://{AT}/${{clientid}}", "direction": "egress"}),
    "kafka": ("kafka_producer:b", {"bootstrap_hosts": AT, "authentication": "none",
                                   "kafka": {"topic": "t", "buffer": {"mode": "memory"}}}),
    "mysql": ("mysql:b", DATABASE), "timescale": ("timescale:b", DATABASE),
    "matrix": ("pgsql:b", DATABASE), "tdengine": ("tdengine:b", DATABASE),
    "redis_single": ("redis:b", {"server": AT, "command_template": ["SET", "k", "1"]}),
    "redis_cluster": ("redis:b_2", {"servers": AT, "command_template": ["SET", "k", "1"]}),
    "influxdb_api_v1": ("influxdb:b", {"server": AT, "database": "d", "write_syntax": "m v=1"}),
    "iotdb": ("iotdb:b", {"base_url": f"http://{AT}", "authentication": LOGIN}),
    "rabbitmq": ("rabbitmq:b", {"server": "127.0.0.1", "port": 9, "exchange": "x", **LOGIN}),
    "rocketmq": ("rocketmq:b", {"servers": AT, "topic": "t", "auto_reconnect": True}),
}
# By the type here: the names of the resource and the action, and the settings of both.
RESOURCES: dict[str, tuple[str, str, dict[str, Any]]] = {
    "mqtt": ("bridge_mqtt", "mqtt_broker", {"address": AT, "mountpoint": "up/", "ssl": False}),
    "kafka_producer": ("bridge_kafka", "kafka", {"servers": AT, "topic": "t", "key": "username"}),
    "mysql": ("backend_mysql", "mysql", {**DATABASE, "username": "", "user": "u"}),
    "pgsql": ("backend_pgsql", "pgsql", DATABASE),
    "redis": ("backend_redis_single", "redis", {"server": AT, "database": 1, "cmd": "SET k ${v}"}),
    "rabbitmq": ("bridge_rabbit", "rabbit", {"server": AT, "exchange": "x", **LOGIN}),
    "rocketmq": ("bridge_rocket", "rocket", {"servers": AT, "topic": "t"}),
    "tdengine": ("backend_tdengine", "tdengine",
                 {"host": "127.0.0.1", "port": 9, "db_name": "d", "sql": INSERT}),
    "influxdb": ("backend_influxdb_http", "influxdb",
                 {"host": "127.0.0.1", "port": 9, "database": "d", "measurement": "m",
                  "tags": {"site": "a"}, "fields": {"v": "${v}"}, "timestamp": ""}),
}


def old_rule(name: str, sql: str, **actions: dict[str, Any]) -> dict[str, Any]:
    return {"id": name, "rawsql": sql, "enabled": True, "actions": [
        {"name": action, "fallbacks": [], "args": args} for action, args in actions.items()]}


class Bridges(InFolder):
    def convert(self, bridges: dict[str, Any], **rules: dict[str, Any]) -> str:
        return self.bring("emqx", self.write("cluster.hocon", OPEN + (
            f"bridges = {json.dumps(bridges)}\nrule_engine.rules = {json.dumps(rules)}\n")))

    def test_tls_settings_that_emqx_ignores_do_not_switch_tls_on(self) -> None:
        unused = {"verify": "verify_none"}
        connectors = {"mqtt": {"plain": {"server": AT, "ssl": unused},
                               "secure": {"server": AT, "ssl": {**unused, "enable": True}}}}
        self.bring("emqx", self.write("cluster.hocon",
                                      OPEN + f"connectors = {json.dumps(connectors)}\n"))
        got = self.settings()["connectors"]["mqtt"]
        self.assertEqual([False, True], [got[x]["ssl"]["enable"] for x in ("plain", "secure")])

    def test_each_type_becomes_a_connector_with_an_action_or_sources(self) -> None:
        tuning = {"resource_opts": {"auto_restart_interval": "60s"}, "pool_size": 2}
        bridges: dict[str, Any] = {kind: {"b": x[1] | tuning} for kind, x in BRIDGES.items()}
        bridges["webhook"]["off"] = {"url": f"http://{AT}", "enable": False}
        bridges["oracle"] = {"b": {"password": "hunter2"}}
        bridges["kafka_consumer"] = {"b": {"bootstrap_hosts": AT, "topic_mapping": [
            {"kafka_topic": "x", "mqtt_topic": "in/x", "qos": 1}, {"kafka_topic": "y"}]}}
        sql = 'SELECT * FROM "$bridges/kafka_consumer:b"'
        said = self.convert(
            bridges, lost={"sql": sql, "actions": ["oracle:b"]},
            every={"sql": sql, "actions": [f"{kind}:b" for kind in BRIDGES] + ["webhook:off"]})
        got = self.settings()
        rules = got["rule_engine"]["rules"]
        self.assertEqual({"sql": sql + ', "$bridges/kafka_consumer:b_2"',
                          "actions": [x[0] for x in BRIDGES.values()]}, rules["every"], said)
        self.assertFalse(rules["lost"]["enable"])
        self.assertNotIn("hunter2", said)
        self.assertEqual("in/x", rules["from_kafka_consumer_b"]["actions"][0]["args"]["topic"])
        self.assertEqual({"topic": "y", "group_id": "emqx-kafka-consumer-b"},
                         got["sources"]["kafka_consumer"]["b_2"]["parameters"])

    @long_tier
    def test_messages_cross_bridges_with_and_without_a_rule(self) -> None:
        service = self.enterContext(Service(lambda _: response(200)))
        centre = self.enterContext(Broker())
        far = self.enterContext(Probe(centre.port))
        far.connect("far")
        far.subscribe("north/#")
        bridges = {
            "webhook": {"books": {"url": service.url + "/cash", "body": "${payload}"}},
            "mqtt": {"centre": {
                "server": f"127.0.0.1:{centre.port}",
                "egress": {"local": {"topic": "cash/#"},
                           "remote": {"topic": "north/${topic}", "payload": "${payload}"}},
                "ingress": {"remote": {"topic": "orders/#", "qos": 1},
                            "local": {"topic": "in/${topic}", "payload": "<${payload}>"}}}}}
        self.convert(bridges, cash={"sql": 'SELECT * FROM "cash/#"', "actions": ["webhook:books"]})
        with self.serving() as broker, Probe(broker.port) as till:
            till.connect("till")
            till.publish_acked("cash/1", b"7")
            self.assertEqual([("north/cash/1", b"7")], far.take(1))
            wait_until(lambda: service.requests, broker.log)
            till.subscribe("#")
            # The code is 0x10 until the source has subscribed.
            wait_until(lambda: far.publish_acked("orders/1", b"go") == 0, broker.log)
            self.assertEqual([("in/orders/1", b"<go>")], till.take(1))
        self.assertEqual([("/cash", b"7")], [(x.target, x.body) for x in service.requests])


class OldRules(InFolder):
    def convert(self, **tables: Any) -> str:
        return self.bring("emqx", self.write("export.json", emqx4_export(**tables)),
                          self.write("loaded_plugins", "emqx_rule_engine.\n"),
                          self.write("emqx.conf", "allow_anonymous = true\nacl_nomatch = allow\n"
                                                  "listener.tcp.external = 127.0.0.1:1883\n"))

    def test_each_resource_becomes_a_connector(self) -> None:
        sql = 'SELECT payload.v AS v FROM "t"'
        said = self.convert(
            resources=[{"id": kind, "type": x[0], "config": x[2]} for kind, x in RESOURCES.items()],
            rules=[old_rule(kind, sql, **{"data_to_" + x[1]: {"$resource": kind}})
                   for kind, x in RESOURCES.items()]
            + [old_rule("lost", sql, data_to_mongo={}), old_rule("bad", "SELECT", inspect={})])
        got = self.settings()
        rules = got["rule_engine"]["rules"]
        self.assertEqual({**dict.fromkeys(RESOURCES, True), "lost": False},
                         {name: x["enable"] for name, x in rules.items()}, said)
        self.assertIn("rules.bad is left out", said)
        self.assertIn("SELECT flags, qos, topic, payload.v", rules["mqtt"]["sql"])
        for kind, key, value in (("mqtt", "topic", "up/${topic}"),
                                 ("influxdb", "write_syntax", "m,site=a v=${v}"),
                                 ("redis", "command_template", ["SET", "k", "${v}"])):
            self.assertEqual(value, got["actions"][kind][kind]["parameters"][key])

    def test_rules_call_their_service_and_republish_with_the_qos_of_the_message(self) -> None:
        service = self.enterContext(Service(lambda _: response(200)))
        sql = 'SELECT payload.v AS v FROM "cash/#"'
        self.convert(
            version="4.2", resources=[{"id": "resource:1", "type": "web_hook", "config": {
                "url": service.url + "/cash", "method": "POST", "headers": {"X-Site": "east"}}}],
            rules=[old_rule("rule:1", sql, data_to_webserver={"$resource": "resource:1"}),
                   old_rule("rule:2", sql, republish={"target_topic": "sum", "target_qos": -1,
                                                      "payload_tmpl": "=${v}"})])
        with self.serving() as broker, Probe(broker.port) as till, Probe(broker.port) as books:
            books.connect("books")
            books.subscribe("sum", 2)
            till.connect("till")
            till.publish_acked("cash/1", b'{"v": 7}')
            _, first, body = books.receive()
            self.assertEqual((PUBLISH << 4 | 2, b"=7"), (first, body[-2:]))
            wait_until(lambda: service.requests, broker.log)
        self.assertEqual([("/cash", "east", {"v": 7})], [
            (x.target, x.headers["x-site"], json.loads(x.body)) for x in service.requests])


if __name__ == "__main__":
    unittest.main()

"""The schema registry: over HTTP, in the file, over a restart, on three nodes, and outside."""

import json
import os
import re
import signal
import threading
import unittest
from typing import Any

from tests.rules.sinks.rules_case import RulesCase
from tests.support.api import Api, log_in
from tests.support.broker import Broker, ConfiguredBroker, troupe
from tests.support.cluster import Cluster
from tests.support.paths import ROOT
from tests.support.targets.threaded_server import Answer, Request, web_server
from tests.support.waiting import eventually

MANUAL = ROOT / "docs" / "concepts" / "rules.md"
AVRO = '{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}'
PROTO = "message M { required int32 n = 1; }"
DECODE = "SELECT schema_decode('s', payload, 'M') AS d FROM \"t/#\""
REGISTRY = "/schema_registry_external/registry/far"


class Case(RulesCase):
    def schema(self, kind: str, source: object, status: int = 201) -> Any:
        return self.expect(status, "POST", "/schema_registry", {
            "name": "s", "type": kind, "source": source})

    def tried(self, expression: str, payload: str = "", status: int = 200) -> Any:
        said = self.expect(status, "POST", "/rule_test", {
            "sql": f"SELECT {expression} AS x FROM t", "context": {"payload": payload}})
        return said["x" if status == 200 else "message"]


class OneNode(Case):
    def test_a_schema_stays_while_a_rule_uses_it_also_over_a_restart(self) -> None:
        self.assertIn("no schema s", self.expect(400, "POST", "/rules", {"sql": DECODE})["message"])
        self.schema("protobuf", PROTO)
        self.assertEqual(self.schema("avro", AVRO, 400)["code"], "ALREADY_EXISTS")
        self.expect(400, "POST", "/rules", {"sql": DECODE.replace("'M'", "'N'")})
        self.rule(DECODE)
        self.restart()
        shown, = self.expect(200, "GET", "/schema_registry")
        self.assertEqual((shown["name"], shown["source"], shown["rules"]), ("s", PROTO, ["r"]))
        self.expect(200, "PUT", "/schema_registry/s", shown)
        self.assertIn("rule r uses", self.expect(400, "DELETE", "/schema_registry/s")["message"])
        self.assertIn("has no message M", self.expect(
            400, "PUT", "/schema_registry/s", {"source": "message N {}"})["message"])
        reader, device = self.reader(), self.client("a")
        for payload in (b"\xff", b"\x08\x96\x01"):
            device.publish_acked("t", payload)
        self.assertEqual(self.outputs(reader, 1), [{"d": {"n": 150}}])
        self.counted({"passed": 1, "failed.exception": 1})
        self.expect(204, "DELETE", "/rules/r")
        self.expect(204, "DELETE", "/schema_registry/s")
        self.expect(404, "GET", "/schema_registry/s")

    def test_a_validation_decodes_the_message_that_it_names(self) -> None:
        self.schema("protobuf", PROTO)
        check = {"type": "protobuf", "schema": "s", "message_type": "M"}
        body = {"name": "v", "topics": ["t"], "checks": [{**check, "message_type": "N"}]}
        self.assertIn('has no message "N"',
                      self.expect(400, "POST", "/schema_validations", body)["message"])
        self.expect(201, "POST", "/schema_validations", {**body, "checks": [check]})
        device = self.client("a")
        self.assertEqual([device.publish_acked("t", x) for x in (b"\x08\x01", b"", b"\xff")],
                         [0x10, 0x99, 0x99])

    def test_mistakes_are_named_and_only_administrators_change(self) -> None:
        self.assertIn("source: line 2, column 8",
                      self.schema("json", '{\n"type" 1}', 400)["message"])
        self.schema("xml", "<a/>", 400)
        self.schema("json", {"required": ["a"]})
        self.assertIs(self.tried("schema_check('s', payload)", "{}"), False)
        self.assertIn("computed", self.rule(DECODE.replace("'s'", "topic"))["warnings"][0])
        key = self.broker.ctl("api-key", "create", "eye", "--role", "viewer").stdout.strip()
        with Api(self.broker, key) as viewer:
            viewer.get("/schema_registry/s")
            viewer.delete("/schema_registry/s", 403)
            viewer.post("/schema_registry_external", {}, 403)


class File(Case):
    text = re.findall(r"```toml\n(.*?)```", MANUAL.read_text(), re.S)[1]

    def start(self) -> Broker:
        self.configured = ConfiguredBroker(self.text, http=True)
        return self.configured

    def test_schema_and_rule_of_the_manual_change_together(self) -> None:
        reader, device = self.reader("refill/#"), self.client("a")
        self.expect(409, "DELETE", "/schema_registry/cash")
        self.configured.reload(self.text.replace("Box", "Tray"))
        device.publish_acked("cash/bj", b"\x08\x07")
        self.assertEqual(reader.take(1), [("refill/a", b"7")])
        self.configured.reload(self.text.replace("'Box'", "'Tray'") + (
            "[schema_registry.shemas.a]\n[schema_registry.external.b]\nurl = 'x'"), good=False)
        said = troupe("config", "check", "--config", self.configured.configuration).stderr
        for part in ("no message Tray", "schema_registry.shemas: write", "external.b: url"):
            self.assertEqual(said.count(part), 1, said)
        self.configured.reload("")
        eventually(lambda: not self.broker.ask("rules", "list"), self.broker.log)


class External(Case):
    def setUp(self) -> None:
        super().setUp()
        self.asked: list[str] = []
        self.trouble: Answer | None = None
        self.awake = threading.Event()
        self.awake.set()
        server = self.enterContext(web_server(self.confluent))
        self.addCleanup(self.awake.set)
        self.expect(201, "POST", "/schema_registry_external", {
            "name": "far", "type": "confluent", "url": f"http://127.0.0.1:{server.port}/sr/",
            "auth": {"mechanism": "basic", "username": "u", "password": "sesame"}})

    def confluent(self, request: Request) -> Answer:
        self.asked.append(request.target)
        self.awake.wait()
        if self.trouble:
            return self.trouble
        if request.headers.get("authorization") != "Basic dTpzZXNhbWU=":
            return 401, "{}"
        if request.method == "POST":
            return (200, '{"id":9}') if json.loads(request.body) == {"schema": AVRO} else (422, "")
        if request.target == "/sr/schemas/ids/9":
            return 200, json.dumps({"schema": AVRO})
        return 404, '{"error_code":40403,"message":"Schema not found"}'

    def decoding_rule(self) -> None:
        self.rule("SELECT schema_decode_tagged('far', payload).n AS n FROM t")

    def wait_for_reason(self, part: str) -> None:
        eventually(lambda: any(x["kind"] == "action" and part in x["reason"]
                               for x in self.broker.ask("rules", "list")), self.broker.log)

    def test_all_four_functions_ask_once_and_the_password_is_not_shown(self) -> None:
        shown = self.expect(200, "GET", "/schema_registry_external")["far"]
        self.assertEqual(shown["auth"]["password"], "******")
        self.expect(200, "PUT", REGISTRY, shown)
        self.schema("avro", AVRO)
        for expression, wanted in 2 * [
                ("bin2hexstr(avro_encode('far', json_decode(payload), 9))", "06"),
                ("avro_decode('far', hexstr2bin('06'), 9)", {"n": 3}),
                ("schema_decode_tagged('far', hexstr2bin('000000000906'))", {"n": 3}),
                ("bin2hexstr(schema_encode_and_tag('s', 'far', json_decode(payload), 'a/b'))",
                 "000000000906")]:
            self.assertEqual(self.tried(expression, '{"n":3}'), wanted)
        self.assertEqual(self.asked, ["/sr/schemas/ids/9", "/sr/subjects/a%2Fb/versions"])
        self.expect(200, "PUT", REGISTRY, {**shown, "auth": "none"})
        self.assertIn("HTTP 401", self.tried("avro_decode('far', '', 9)", status=400))
        with log_in(self.broker) as root:
            audit = json.dumps(root.get("/audit"))
        self.assertIn(REGISTRY, audit)
        self.assertNotIn("sesame", audit + self.broker.log())

    def test_messages_wait_for_the_registry_also_over_a_crash(self) -> None:
        self.trouble = 503, "busy"
        self.decoding_rule()
        self.expect(400, "DELETE", REGISTRY)
        device = self.client("a")
        for n in range(50):
            device.publish_acked("t", bytes([0, 0, 0, 0, 9, 2 * n]))
        self.wait_for_reason("registry far, schema 9: HTTP 503")
        self.trouble = 404, "no such page"
        self.restart()
        reader = self.reader()
        self.client("b").publish("t", bytes([0, 0, 0, 0, 9, 1]))
        eventually(lambda: "sink_stalled:republish" in self.alarms(), self.broker.log)
        self.trouble = None
        got = [x["n"] for x in self.outputs(reader, 51)]
        got.remove(-1)
        self.assertEqual(got, list(range(50)))
        self.counted({"matched": 51, "passed": 51})
        eventually(lambda: "sink_stalled:republish" not in self.alarms(), self.broker.log)

    def test_made_up_ids_fail_and_push_no_schema_out(self) -> None:
        self.decoding_rule()
        reader, device = self.reader(), self.client("a")
        for number in (9, *range(100, 1200), 9):
            device.publish_acked("t", number.to_bytes(5, "big") + b"\2")
        self.assertEqual(self.outputs(reader, 2), 2 * [{"n": 1}])
        self.counted({"failed.exception": 1100})
        self.assertEqual(self.asked.count("/sr/schemas/ids/9"), 1)

    def test_a_registry_that_hangs_holds_up_neither_other_rules_nor_the_end(self) -> None:
        self.awake.clear()
        self.decoding_rule()
        self.rule("SELECT qos FROM t", id="other")
        reader = self.reader()
        self.client("a").publish_acked("t", bytes([0, 0, 0, 0, 9, 2]))
        self.assertEqual(self.outputs(reader, 1), [{"qos": 1}])
        self.wait_for_reason("no answer yet")
        self.restart(signal.SIGTERM)
        self.awake.set()
        self.counted({"passed": 1})


@unittest.skipUnless(os.environ.get("TROUPE_TEST_RAFT") == "1", "built without the cluster")
class ThreeNodes(Case):
    def start(self) -> Broker:
        self.nodes = self.enterContext(Cluster(http=True)).nodes
        return self.nodes[0]

    def test_all_nodes_decode_by_the_newest_schema(self) -> None:
        self.schema("protobuf", PROTO)
        self.rule(DECODE)
        reader = self.reader()
        for name, node in zip("xyz", self.nodes[::-1]):
            self.expect(200, "PUT", "/schema_registry/s", {
                "source": PROTO.replace(" n ", f" {name} ")})
            self.operator.broker = node
            self.expect(400, "DELETE", "/schema_registry/s")
            self.assertEqual(self.tried("schema_decode('s', payload, 'M')", "\b\1"), {name: 1})
            device = self.client(name)
            for n in range(16):
                device.publish_acked(f"t/{n}", bytes([8, n]))
            owed = set(range(16))
            while owed:  # a new leader may send one again
                owed.discard(self.outputs(reader, 1)[0]["d"].get(name))


if __name__ == "__main__":
    unittest.main()

"""Schemas of several files and of further drafts: over HTTP, in the file, and from EMQX."""

import json
import re
import unittest
from typing import Any

from tests.cli.import_case import InFolder
from tests.rules.sinks.rules_case import RulesCase
from tests.support.broker import Broker, ConfiguredBroker
from tests.support.client import Client
from tests.support.paths import ROOT
from tests.support.waiting import eventually

MANUAL = ROOT / "docs" / "reference" / "schemas.md"
SOURCE = 'import "geo/point.proto"; message M { required geo.Point p = 1; }'
POINT = "package geo;\nmessage Point { required int32 x = 1; }"
PAYLOAD = b"\x0a\x02\x08\x07"


class Case(RulesCase):
    def create(self, status: int, source: object, **more: object) -> Any:
        return self.expect(status, "POST", "/schema_registry",
                           {"name": "s", "type": "protobuf", "source": source, **more})


class Files(Case):
    def start(self) -> Broker:
        return ConfiguredBroker(re.findall(r"```toml\n(.*?)```", MANUAL.read_text(), re.S)[0],
                                http=True)

    def test_a_rule_decodes_with_the_example_of_the_manual(self) -> None:
        eventually(lambda: bool(self.expect(200, "GET", "/schema_registry")))
        self.rule("SELECT schema_decode('reading', payload, 'Reading') AS d FROM t")
        reader = self.reader()
        self.client("a").publish_acked("t", PAYLOAD + b"\x12\x02\x10\x05")
        self.assertEqual([{"d": {"at": {"seconds": 7, "nanos": 0}, "place": {"x": 0, "y": 5}}}],
                         self.outputs(reader, 1))

    def test_files_are_checked_and_large_ones_are_stored_without_comments(self) -> None:
        wrong: list[tuple[object, str]] = [
            ({}, "lacks geo/point.proto"), ([POINT], "must be an object"),
            ({"point": POINT}, "'point': write"), ({"point.proto": 1}, "'point.proto': write"),
            ({"point.proto": "\nmessage {"}, "point.proto: line 2"),
            ({f"{i}.proto": "" for i in range(101)}, "at most 100"),
            ({"a.proto": ";" * 70_000}, "split it"),
            ({f"{i}.proto": ";" * 60_000 for i in range(4)}, "192 KB")]
        for imports, reason in wrong:
            self.assertIn(reason, self.create(400, SOURCE, imports=imports)["message"])
        self.create(400, "{}", type="json", imports={"point.proto": POINT})
        large = {f"{i}.proto": ";" * 60_000 for i in range(3)}
        shown = self.create(201, "\ufeff" + SOURCE, imports={
            "point.proto": f"\ufeff// {'坐标' * 50_000}\r\n  {POINT}", **large})
        self.assertEqual({"point.proto": "\n" + POINT, **large}, shown["imports"])
        self.expect(200, "PUT", "/schema_registry/s", shown)
        commented = self.create(201, f"// {'x' * 70_000}\n{POINT}", name="commented")
        self.assertEqual("\n" + POINT, commented["source"])


class Restart(Case):
    def test_validations_with_imports_and_new_keywords_outlast_a_restart(self) -> None:
        pair = {"prefixItems": [{"type": "number"}]}
        self.assertNotIn("imports", self.create(201, POINT, name="plain", imports={}))
        self.create(201, pair, type="json", name="pair")
        self.create(201, SOURCE, imports={"point.proto": POINT})
        for topic, check in (("a", {"type": "json", "schema": "pair"}),
                             ("b", {"type": "protobuf", "schema": "s", "message_type": "M"})):
            self.expect(201, "POST", "/schema_validations",
                        {"name": topic, "topics": [topic], "checks": [check]})
        self.restart()
        device = self.client("a")
        self.assertEqual([0x10, 0x99, 0x10, 0x99], [device.publish_acked(*x) for x in (
            ("a", b"[1]"), ("a", b"[null]"), ("b", PAYLOAD), ("b", b"\x0a\x00"))])


class FromEmqx(InFolder):
    def test_a_bundle_is_read_from_the_data_directory(self) -> None:
        conf = self.write("data/configs/cluster.hocon", json.dumps({
            "authorization": {"no_match": "allow", "sources": []},
            "schema_registry": {"schemas": {"s": {"type": "protobuf", "source": {
                "type": "bundle",
                "root_proto_path": f"{self.folder}/elsewhere/schemas/proto/s/app/m.proto"}}}},
            "schema_validation": {"validations": [{
                "name": "v", "topics": ["t"], "failure_action": "drop",
                "checks": [{"type": "protobuf", "schema": "s", "message_type": "M"}]}]}})[1:-1])
        self.assertIn("copy the folder schemas", self.bring("emqx", conf))
        self.assertEqual({}, self.open_listeners())
        self.write("data/schemas/proto/s/app/m.proto", 'import "geo/inner.proto";' + SOURCE)
        self.write("data/schemas/proto/s/geo/point.proto",
                   '// 坐标\r\nimport public "inner.proto";'.encode("gbk"))
        self.write("data/schemas/proto/s/geo/inner.proto", POINT)
        self.bring("emqx", conf, more=("--replace", "--encoding", "gb18030"))
        with self.serving() as broker, Client(broker.port) as device:
            device.connect("a")
            self.assertEqual([0x10, 0x99],
                             [device.publish_acked("t", x) for x in (PAYLOAD, b"\x0a\x00")])

    def test_the_schemas_of_emqx_4_come_from_its_export(self) -> None:
        source = ('import "google/protobuf/empty.proto";\n'
                  "message M { optional google.protobuf.Empty e = 1; }")
        export = self.write("export.json", json.dumps({
            "version": "4.4", "blacklist": [], "auth_mnesia": [], "acl_mnesia": [],
            "apps": [{"id": "app", "secret": "SALT", "status": True, "expired": "undefined"}],
            "schemas": [{"name": "s", "parser_type": "protobuf", "schema": source},
                        {"name": "far", "parser_type": "3rd-party"}],
            "rules": [{"id": "r", "enabled": True, "actions": [{"name": "inspect", "args": {}}],
                       "rawsql": "SELECT schema_decode('s', payload, 'M') AS m FROM t"}],
            "users": [{"password": "SALT"}]}).encode().replace(b"SALT", b"\xff"))
        conf = self.write("emqx.conf", "allow_anonymous = true\nlistener.tcp.external = 1883\n")
        said = self.bring("emqx", conf, export)
        self.assertIn("schemas.far is left out", said)
        self.assertIn("app is left out, because its ID or secret", said)
        settings = self.settings()
        self.assertEqual({"s": {"type": "protobuf", "source": source, "description": ""}},
                         settings["schema_registry"]["schemas"])
        self.assertIs(True, settings["rule_engine"]["rules"]["r"]["enable"])
        # The binary salt is not valid GB18030 either.
        self.bring("emqx", conf, export, more=("--replace", "--encoding", "gb18030"))


if __name__ == "__main__":
    unittest.main()

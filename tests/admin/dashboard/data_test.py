#!/usr/bin/env python3
"""Data rules, actions, sources and connectors, as a person makes and mends them."""

from __future__ import annotations

import json
import os
import pathlib
import tempfile
import unittest

from tests.admin.dashboard.data_pages import FRONT, DataPages
from tests.admin.dashboard.fleet import MARKUP
from tests.admin.dashboard.pages import WRONG, main
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.tiers import long_tier
from tests.support.waiting import wait_until


class InEnglish(DataPages):
    def test_the_editor_shows_mistakes_warnings_and_outputs(self) -> None:
        self.begin_rule("tried", 'SELECT\n \'🌡\' AS a, nope(1) FROM "t"')
        self.read(".notice.bad", self.either("line 2", "第 2 行"))
        self.read(".notice.bad", self.either("there is no function nope", "没有函数 nope"))
        self.click("sql.show")
        self.assertEqual("nope(1)", self.browser.run("getSelection().toString()"))
        self.browser.fill("textarea[name=sql]", 'SELECT qos FROM "t" WHERE qos != undefined')
        self.read(".notice:not(.bad)", "is_not_null")
        self.browser.fill("textarea[name=sql]", 'SELECT payload.t AS t FROM "air/+" WHERE t > 30')
        self.browser.wait_for(self.element(".trial [name=topic]") + "?.value === 'air/1'")
        for payload, said in (('{"t":31.5}', '"t": 31.5'),
                              ('{"t":1}', self.texts["test.no_match"])):
            self.browser.fill(".trial [name=payload]", payload)
            self.click("act.test")
            self.read(".trial [role=status]", said)

    def test_a_rule_that_is_opened_in_the_background_can_be_tested(self) -> None:
        self.browser.run("void Object.defineProperty(document, 'hidden',"
                         " {value: true, configurable: true})")
        self.go("data-rule")
        self.read("main", self.texts["data_rule.save"])
        self.browser.fill("textarea[name=sql]", "SELECT")
        # By now the page has asked what it will.
        self.read(".notice.bad", self.either("line 1", "第 1 行"))
        self.browser.run("delete document.hidden;"
                         "document.dispatchEvent(new Event('visibilitychange'))")
        self.read(".trial", self.texts["act.test"])

    @long_tier
    @unittest.skipUnless(os.environ.get("TROUPE_TEST_PROTOBUF") == "1", "built without Protobuf")
    def test_a_schema_keeps_its_uploaded_import_when_it_is_edited(self) -> None:
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "point.proto"
        file.write_text("message Point {}")
        self.see("validations", "validations.title", self.texts["schemas.none"])
        self.click("schema.add")
        self.choose("dialog select", "protobuf")
        self.enter({"name": "place",
                    "source": 'import "geo/point.proto"; message M { optional Point p = 1; }'})
        self.browser.choose_file("dialog [name=imports]", file)
        self.click("act.keep", "dialog button")
        self.done()
        self.addCleanup(self.api.delete, "/schema_registry/place")
        self.click("act.edit")
        self.read("dialog code", file.name)
        self.enter({"description": "edited"})
        self.click("act.keep", "dialog button")
        self.done()
        stored = self.api.get("/schema_registry/place")
        self.assertEqual(("edited", {file.name: file.read_text()}),
                         (stored["description"], stored["imports"]))

    @long_tier
    @unittest.skipUnless(os.environ.get("TROUPE_TEST_PROTOBUF") == "1", "built without Protobuf")
    def test_an_import_that_is_not_utf_8_is_read_as_gb18030_when_asked(self) -> None:
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "point.proto"
        text = "message Point {}\n// 坐标"
        for encoding in "gb18030", "utf-16":
            file.write_bytes(text.encode(encoding))
            self.see("validations", "validations.title")
            self.click("schema.add")
            self.choose("dialog select", "protobuf")
            self.enter({"name": "city",
                        "source": 'import "point.proto"; message M { optional Point p = 1; }'})
            self.browser.choose_file("dialog [name=imports]", file)
            self.click("act.keep", "dialog button")
            if encoding == "gb18030":
                self.read("dialog [role=alert]",
                          self.texts["encoding.not_utf8"].format(name=file.name, line=2))
                self.click("encoding.gb18030", "dialog button")
            self.done()
            stored = self.api.get("/schema_registry/city")
            self.api.delete("/schema_registry/city")
            self.assertEqual({file.name: text}, stored["imports"])

    def test_a_validation_is_made_with_its_schema_and_counts(self) -> None:
        self.see("validations", "validations.title", self.texts["schemas.none"])
        self.click("schema.add")
        self.enter({"name": "reading", "source": '{"required": ["t"]}', "description": MARKUP})
        self.click("act.keep", "dialog button")
        self.done()
        self.read("main", MARKUP)
        self.click("validation.add")
        self.click("validation.add_check", "dialog button")
        self.enter({"name": "air", "topics": "checked/#", "sql": "SELECT * FROM t"})
        self.choose("dialog [name=failure_action]", "drop")
        self.click("act.keep", "dialog button")
        self.read("dialog .notice.bad", self.either("check 2", "检查项 2"))
        self.enter({"sql": "SELECT * WHERE payload.t < 90"})
        self.click("act.keep", "dialog button")
        self.done()
        for payload, status in (('{"t":1}', 202), ('{"t":99}', 422), ("{}", 422)):
            self.api.post("/publish", {"topic": "checked/1", "payload": payload}, status)
        self.counted("failed", 2)
        self.read("main", self.either("data.t is missing", "缺少 data.t"))
        self.do("act.disable", "checked/#")
        self.assertFalse(self.api.get("/schema_validations/validation/air")["enable"])
        self.do("act.delete", "checked/#")
        self.gone("checked/#")
        self.do("act.delete", "reading")
        self.read("main", self.texts["schemas.none"])

    def test_each_event_is_recognised_and_its_sample_passes(self) -> None:
        self.begin_rule("events", "")
        for event in self.api.get("/rule_events")[::-1]:
            self.browser.fill("textarea[name=sql]", event["sql_example"])
            self.browser.wait_for(
                f"{self.element('.trial select')}?.value === {json.dumps(event['event'])}")
            self.click("act.test")
            self.read(".trial pre", "timestamp")

    def test_a_rule_republishes_counts_and_is_deleted(self) -> None:
        reader = self.fleet.join("reader")
        reader.subscribe("hot/#", 1)
        self.begin_rule("hot", 'SELECT payload.t AS t FROM "air/#" WHERE t > 30')
        self.browser.fill("input[name=description]", MARKUP)
        self.add_action("republish")
        self.enter({"topic": "hot/${t}"})
        self.click("act.take", "dialog button")
        self.done()
        self.save_rule()
        for payload in ({"t": 1}, MARKUP, {"t": 31}):
            self.publish("air/1", payload)
        self.assertEqual([("hot/31", b'{"t":31}')], reader.take(1))
        self.read(".tally", self.texts["data_rule.last_failure"])
        self.assertEqual({"purged": 1}, self.api.delete("/dead_letters/sql:republish", 200))
        self.add_action("console")
        self.browser.click_element(self.element("[name=store_qos0]"))
        self.save_rule()
        saved = self.api.get("/rules/hot")
        self.assertEqual((True, 2), (saved["store_qos0"], len(saved["actions"])))
        self.see("data-rules?like_id=hot", "data_rules.title", MARKUP)
        self.counted("matched", 3)
        self.browser.click("hot")
        self.do("act.delete")
        self.api.get("/rules/hot", 404)

    def test_waiting_messages_are_given_up_only_on_request(self) -> None:
        self.see("data-rule/to-branch", "data_rules.title", "$dead/mqtt:branch")
        self.publish("branch/1", "waits")
        self.counted("queuing", 1)
        # The backlog and its cause are above the rule's counters.
        self.read(".backlog", self.texts["data_rule.backlog"].format(n=1, id="mqtt:branch"))
        self.read(".backlog", "refused")
        self.browser.wait_for(f"!!{self.element('.backlog ~ .tally')}")
        self.click("act.remove", row="mqtt:branch")
        self.click("data_rule.save")
        self.click("act.cancel", "dialog button")
        self.read("[role=alert]", self.texts["data_rule.unchanged"])
        self.assertEqual(["mqtt:branch"], self.api.get("/rules/to-branch")["actions"])
        self.click("data_rule.save")
        self.click("data_rule.discard", "dialog button")
        self.gone(self.texts["data_rule.unsaved"])
        self.assertEqual([], self.api.get("/rules/to-branch")["actions"])
        self.add_action("mqtt:branch")
        self.save_rule()

    def test_dead_letters_are_listed_replayed_and_purged(self) -> None:
        self.api.expect(201, "POST", "/rules", {
            "id": "rejects", "sql": 'SELECT payload FROM "rejects"',
            "actions": [{"function": "republish", "args": {"topic": "out/${payload}", "qos": 1}}]})
        self.addCleanup(self.api.expect, 204, "DELETE", "/rules/rejects")
        self.publish("rejects", "#" + MARKUP)
        wait_until(lambda: self.api.get("/dead_letters")["data"], "there is no dead letter")
        translated = self.texts["alarm.dead_letters"].format(name="republish")
        self.see("alarms", "alarms.title", self.either("republish", translated))
        self.see("data-rule/rejects", "data_rules.title")
        self.browser.click(self.texts["dead.of_action"].format(id="republish", n=1))
        self.read("tbody", MARKUP)
        self.do("dead.replay")
        self.read(".said", self.texts["dead.replayed"].format(replayed=0, failed=1))
        self.see("dead-letters", "dead.title", "republish")
        self.do("dead.purge", "republish")
        self.read("main", self.texts["dead.none"])

    def test_each_type_has_a_form_that_names_its_settings(self) -> None:
        self.see("connectors", "connectors.title")
        self.click("connectors.add")
        for kind in self.api.get("/connector_types"):
            self.choose("dialog select", kind["type"])
            names = self.browser.run(
                "[...document.querySelectorAll('dialog [name]')].map(x => x.name)")
            self.assertLessEqual({x["name"] for x in kind["connector_settings"]}, set(names))
            text = self.browser.run(self.element("dialog") + ".textContent")
            self.assertEqual([], [x for x in WRONG if x in text])

    def offers_only_types_with(self, use: str) -> None:
        self.see(f"{use}s", f"{use}s.title")
        self.click(f"{use}s.add")
        self.click("connectors.add", "dialog button")
        offered = "[...document.querySelector('dialog + dialog select')?.options ?? []]"
        types = ",".join(self.api.get(f"/{use}_types"))
        self.browser.wait_for(f"{offered}.map(x => x.value).join() === {json.dumps(types)}")

    def test_a_new_action_offers_only_the_types_that_have_actions(self) -> None:
        self.offers_only_types_with("action")

    def test_a_new_source_offers_only_the_types_that_have_sources(self) -> None:
        self.offers_only_types_with("source")

    def test_a_failed_test_says_why(self) -> None:
        self.see("connectors", "connectors.title")
        self.click("act.edit", row="mqtt:branch")
        self.click("act.test", "dialog button")
        self.read(f"{FRONT} [role=alert]", "refused")

    def test_a_source_brings_messages_in(self) -> None:
        other = self.enterContext(Broker())
        reader = self.fleet.join("taker")
        reader.subscribe("far/#", 1)
        self.see("sources", "sources.title")
        self.click("sources.add")
        self.make_with_connector("mqtt", "far", {"server": f"127.0.0.1:{other.port}"},
                                 {"topic": "far/#"})
        wait_until(lambda: other.ask("subscriptions"), "it does not subscribe")
        with Client(other.port).connect("device") as device:
            device.publish_acked("far/1", b"x")
        self.assertEqual([("far/1", b"x")], reader.take(1))
        self.counted("received", 1)
        for page in ("sources", "connectors"):
            self.see(page, f"{page}.title")
            self.do("act.delete", "mqtt:far")
            self.gone("mqtt:far")

    def test_a_viewer_reads_a_rule(self) -> None:
        said = self.broker.ctl("user", "create", "eye", "--role", "viewer").stdout.strip()
        self.browser.run("delete localStorage['troupe.session/']")
        self.addCleanup(self.log_in)
        self.addCleanup(self.browser.run, "delete localStorage['troupe.session/']")
        self.log_in("eye", said.split(": ")[1])
        self.see("data-rule/to-branch", "data_rules.title", "$dead/mqtt:branch")
        self.assertFalse(self.browser.run("!!" + self.element("main button, textarea:read-write")))


@long_tier
class InChinese(InEnglish):
    language = "zh"


if __name__ == "__main__":
    main()

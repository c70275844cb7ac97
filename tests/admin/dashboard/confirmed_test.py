#!/usr/bin/env python3
"""An action does what its user has confirmed, and no more, also while a colleague works."""

from __future__ import annotations

import json
import socket
from typing import Any

from tests.admin.dashboard.device_pages import FILE_LISTENER, DevicePages
from tests.admin.dashboard.fleet import RULES, USERS
from tests.admin.dashboard.pages import main
from tests.support.api import log_in
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, Cluster
from tests.support.devices import Registry
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.waiting import eventually

SQL = 'SELECT * FROM "t"'


def deny(*topics: str) -> list[dict[str, str]]:
    return [{"topic": x, "permission": "deny", "action": "all"} for x in topics]


class Office(DevicePages):
    """The browser is ann's, and the API is her colleague's."""

    #: An address that refuses connections.
    deaf: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(
            Broker("allow_anonymous=true", OPEN_HEAD_OFFICE, *FILE_LISTENER, http=True))
        cls.api = cls.enterClassContext(log_in(cls.broker))
        cls.open_office()

    @classmethod
    def open_office(cls) -> None:
        held = cls.enterClassContext(socket.socket())
        held.bind(("127.0.0.1", 0))
        cls.deaf = f"127.0.0.1:{held.getsockname()[1]}"
        cls.open_dashboard(cls.broker)

    def begin_edit(self, page: str, title: str, row: str, **fields: Any) -> None:
        self.see(page, title, row)
        self.click("act.edit", row=row)
        self.enter(fields)

    def expect_stored(self, path: str, **fields: Any) -> None:
        stored = self.api.get(path)
        self.assertEqual(fields, {name: stored[name] for name in fields})

    def topics_at(self, path: str) -> list[str]:
        return [x["topic"] for x in self.api.get(path)["rules"]]

    def hide_page(self) -> None:
        """Stops the polls, so that the page stays as it is."""
        self.browser.run("void Object.defineProperty(document, 'hidden', {value: true})")


class Colleagues(Office):
    def test_a_saved_form_keeps_a_back_end_and_a_hook_server_as_a_colleague_left_them(self) -> None:
        url = f"http://{self.deaf}"
        for page, title, chain, name, body in (
                ("authentication", "authenticators.title", "/authentication", "password_based:http",
                 {"mechanism": "password_based", "backend": "http", "url": url}),
                ("authorization", "acl_sources.title", "/authorization/sources", "http",
                 {"type": "http", "url": url}),
                ("hooks", "hooks.title", "/exhooks", "guard",
                 {"name": "guard", "url": url, "failed_action": "ignore"})):
            at = f"{chain}/{name}"
            self.assertLess(self.api.ask("POST", chain, body)[0], 300)
            self.begin_edit(page, title, url, request_timeout="7s")
            self.api.ask("PUT", at, {**body, "enable": False})
            self.submit()
            self.expect_stored(at, enable=False, request_timeout="7s")
            self.click("act.enable", row=url)
            self.api.ask("PUT", at, {**self.api.get(at), "request_timeout": "9s"})
            self.submit()
            self.expect_stored(at, enable=True, request_timeout="9s")
            self.api.delete(at)

    def test_a_saved_form_keeps_a_validation_and_a_schema_as_a_colleague_left_them(self) -> None:
        body = {"name": "air", "topics": ["air/#"],
                "checks": [{"type": "sql", "sql": "SELECT * WHERE qos = 1"}]}
        self.api.post("/schema_validations", body, 201)
        self.api.post("/schema_registry", {"name": "reading", "type": "json", "source": "{}"}, 201)
        self.begin_edit("validations", "validations.title", "air/#", description="mine")
        self.api.put("/schema_validations", {**body, "enable": False, "topics": ["sea/#"]})
        self.submit()
        self.expect_stored("/schema_validations/validation/air",
                           enable=False, topics=["sea/#"], description="mine")
        self.begin_edit("validations", "validations.title", "reading", description="mine")
        self.api.put("/schema_registry/reading", {"type": "json", "source": '{"type":"object"}'})
        self.submit()
        self.expect_stored("/schema_registry/reading", source='{"type":"object"}',
                           description="mine")

    def test_limits_and_passwords_are_changed_alone(self) -> None:
        self.api.post(USERS, {"user_id": "root", "password": "x", "is_superuser": True}, 201)
        self.api.post("/streams", {"name": "plant", "topic_filter": "plant/#"})
        self.api.post("/mt/ns/north", status=204)
        self.see("streams/plant", "streams.title")
        self.click("act.edit")
        self.api.put("/stream/plant", {"data_retention_period": "30d"})
        self.submit(size="2MB")
        self.expect_stored("/stream/plant", data_retention_period="30d")

        self.see("tenants", "tenants.title", "north")
        self.click("tenant.limits")
        self.api.put("/mt/ns/north/config", {"session": {"max_sessions": 5}})
        self.submit(messages="10/s")
        self.expect_stored("/mt/ns/north/metrics", max_sessions=5, messages_rate="10/s")

        self.see("users", "users.title", "root")
        self.click("user.password")
        self.api.put(f"{USERS}/root", {"password": "x", "is_superuser": False})
        self.submit(password="another")
        self.expect_stored(f"{USERS}/root", is_superuser=False)

    def test_an_open_question_to_pause_does_not_turn_into_one_to_resume(self) -> None:
        self.api.post("/connectors", {"type": "mqtt", "name": "far", "server": self.deaf}, 201)
        self.see("connectors", "connectors.title", "mqtt:far")
        self.click("act.pause", row="mqtt:far")
        self.read("dialog", "mqtt:far")
        self.api.put("/connectors/mqtt:far/enable/false", status=204)
        self.expect_row("mqtt:far", self.texts["act.go_on"])
        self.expect("dialog", [])

    def test_a_change_of_acl_rules_keeps_those_that_a_colleague_has_added(self) -> None:
        for page, at, method, owner in (
                ("all", f"{RULES}/all", "POST", {}),
                ("users", f"{RULES}/users/eve", "PUT", {"username": "eve"}),
                ("clients", f"{RULES}/clients/atm", "PUT", {"clientid": "atm"})):
            def store(*topics: str) -> None:
                self.api.expect(204, method, at, {**owner, "rules": deny(*topics)})

            store("a/1", "a/2")
            self.browser.open(self.address)
            self.see(f"rules?of={page}", "rules.title", "a/2")
            self.hide_page()
            store("new/1", "a/1", "a/2")
            self.browser.click("↑")
            eventually(lambda: self.topics_at(at) == ["new/1", "a/2", "a/1"])
            self.do("act.delete")
            self.assertEqual(["new/1", "a/2"], self.topics_at(at))
            self.click("rule.add")
            self.submit(topic="mine", **{"name": x for x in owner.values()})
            self.assertEqual(["new/1", "a/2", "mine"], self.topics_at(at))

    def test_a_stale_list_is_saved_only_after_a_warning(self) -> None:
        console, other = {"function": "console"}, {"function": "republish", "args": {"topic": "u"}}
        self.api.post("/rules", {"id": "both", "sql": SQL, "actions": [console]}, 201)
        self.see("data-rule/both", "data_rules.title")
        self.click("act.remove")
        self.api.put("/rules/both", {"actions": [console, other]})
        self.click("data_rule.save")
        self.read(".saving [role=alert]", self.texts["form.stale"].format(names="Actions"))
        self.assertEqual(2, len(self.api.get("/rules/both")["actions"]))
        self.save_rule()
        self.assertEqual([], self.api.get("/rules/both")["actions"])

        key = "auto_subscribe.topics"
        self.see(f"settings?key={key}", "settings.title", key)
        self.click("settings.add_entry")
        self.browser.fill(f"[name='{key}.1.topic']", "mine")
        self.api.put("/configs/auto_subscribe", {"topics": [{"topic": "theirs"}]})
        self.addCleanup(self.api.post, f"/configs_reset/{key}")
        self.click("settings.save")
        self.read("[role=alert]", self.texts["form.stale"].format(names=key))
        self.click("act.cancel")
        self.browser.wait_for(f"{self.element('.entries input')}?.value === 'theirs'")

    def test_a_purge_spares_the_dead_letters_that_its_dialog_has_not_counted(self) -> None:
        def fail(total: int) -> None:
            self.publish("rejects", "#")
            eventually(lambda: [x["count"] for x in self.api.get("/dead_letters")["data"]]
                       == [total])

        self.api.post("/rules", {"id": "rejects", "sql": 'SELECT payload FROM "rejects"',
                                 "actions": [{"function": "republish",
                                              "args": {"topic": "${payload}", "qos": 1}}]}, 201)
        fail(1)
        for page in ("dead-letters", "dead-letters/republish"):
            self.see(page, "dead.title", "republish")
            self.click("dead.purge")
            self.read("dialog .impact li b", "1")
            fail(2)
            self.submit()
            self.assertEqual(1, self.api.get("/dead_letters/republish")["meta"]["count"])


class OwnEdits(Office):
    def test_a_double_click_publishes_once(self) -> None:
        reader = self.enterContext(Client(self.broker.port)).connect("reader")
        reader.subscribe("cash/#", 1)
        self.see("tool", "tool.title")
        self.browser.fill("form [name=topic]", "cash/open")
        self.browser.press_mouse("main form .main")
        self.read("main", self.texts["tool.published"])
        self.browser.press_mouse("main form .main", 2)
        self.browser.fill("form [name=topic]", "cash/end")
        self.browser.click_element(self.element("main form .main:enabled"))
        self.assertEqual(["cash/open", "cash/end"], [topic for topic, _ in reader.take(2)])

    def test_a_job_starts_only_with_the_document_and_the_count_that_its_user_has_seen(self) -> None:
        def document() -> Any:
            return json.loads(self.browser.run(f"{self.element('dialog [name=document]')}.value"))

        Registry(self.api).device("atm-1", group="east")
        for name in ("one", "two"):
            self.api.put(f"/files/{name}", b"firmware", 201)
        self.see("jobs", "jobs.title")
        self.click("job.add")
        self.fill_in(id="fw", group="east", percentages="100")
        self.assertEqual(["document"], self.browser.run(
            "[...document.querySelectorAll('dialog [name]:invalid')].map(x => x.name)"))
        self.fill_in(document='{"operation": "flash"}')
        for name in ("one", "two"):
            self.choose("dialog form > .field select", name)
            self.assertEqual({"operation": "flash", "url": f"${{file:{name}}}"}, document())
        self.expect_refusal("${file:two}", document='{"operation": "flash"}')
        self.fill_in(document='{"from": "${file:two}"}')
        self.browser.press_mouse("dialog [type=submit]")
        self.browser.wait_for(f"!!{self.element('dialog .danger:enabled')}")
        self.browser.press_mouse("dialog [type=submit]", 2)
        self.count_target(1, description="after the double click")
        self.submit()
        self.expect_stored("/jobs/fw", description="after the double click")

    def test_a_page_with_edits_asks_before_it_is_left(self) -> None:
        self.begin_rule("draft", SQL)
        for leave in ("location.hash = '#/clients'", "history.back()"):
            self.browser.run(leave)
            self.read("dialog", self.texts["form.leave_ask"])
            self.click("act.cancel", "dialog button")
            self.assertEqual(SQL, self.browser.run(f"{self.element('[name=sql]')}.value"))
        self.browser.run("location.hash = '#/bans'")
        self.click("form.leave", "dialog button")
        self.expect("h1", [self.texts["bans.title"]])

        self.begin_rule("draft", SQL)
        self.browser.press_mouse("h1 + *, .head")  # A browser asks only a user who has acted.
        before = self.browser.questions
        self.browser.open(self.address)
        self.assertEqual(before + 1, self.browser.questions)
        self.begin_rule("draft", SQL)
        self.save_rule()
        self.see("bans", "bans.title")

    def test_an_edited_setting_is_saved_although_the_search_has_changed(self) -> None:
        self.see("settings?key=mqtt.max_inflight", "settings.title", "mqtt.max_inflight")
        self.browser.fill("[name='mqtt.max_inflight']", "7")
        self.browser.fill("main [name=key]", "mqtt.max_topic_levels")
        self.browser.fill("[name='mqtt.max_topic_levels']", "9")
        self.browser.run("location.hash = '#/clients'")
        self.click("act.cancel", "dialog button")
        self.click("settings.save")
        self.expect(".saving", [])
        self.expect_stored("/configs/mqtt", max_inflight=7, max_topic_levels=9)


class ConnectorForms(Office):
    """Each type's connector, action and source is created and changed through its form."""

    def forms(self) -> dict[str, dict[str, dict[str, Any]]]:
        server, url, topic = {"server": self.deaf}, f"http://{self.deaf}", {"topic": "readings"}
        login = {"username": "ann", "password": "a secret"}
        database = {"connectors": {**server, **login, "database": "bank"},
                    "actions": {"sql": "INSERT INTO air VALUES (${temp})"}}
        kafka = {"bootstrap_hosts": self.deaf, "authentication": login}
        return {
            "mqtt": {"connectors": {**server, **login}, "actions": topic, "sources": topic},
            "http": {"connectors": {"url": url}, "actions": {"path": "/${topic}"}},
            "influxdb": {"connectors": {**server, "parameters": {
                "org": "bank", "bucket": "air", "token": "a secret"}},
                "actions": {"write_syntax": "air temp=${temp}"}},
            "tdengine": {"connectors": {**server, **login}, "actions": {
                "database": "bank", "sql": "INSERT INTO air VALUES (now, ${temp})"}},
            "iotdb": {"connectors": {"base_url": url, "authentication": login}, "actions": {
                "device_id": "root.bank.${clientid}",
                "data": [{"measurement": "temp", "data_type": "double", "value": "${temp}"}]}},
            "s3": {"connectors": {"host": self.deaf, "access_key_id": "ann",
                                  "secret_access_key": "a secret"},
                   "actions": {"bucket": "bank", "aggregation": {"time_interval": "1h"}}},
            "kafka_producer": {"connectors": kafka, "actions": topic},
            "kafka_consumer": {"connectors": kafka, "sources": topic},
            "pgsql": database, "timescale": database, "mysql": database,
            "redis": {"connectors": {"parameters": {**server, **login}},
                      "actions": {"command_template": ["SET", "air", "${temp}"]}},
            "rabbitmq": {"connectors": {**server, **login}, "actions": {"routing_key": "air"}},
            "rocketmq": {"connectors": {"servers": self.deaf}, "actions": topic, "sources": topic},
        }

    def type_in(self, settings: dict[str, Any]) -> None:
        def typed(name: str, value: Any) -> Any:
            if isinstance(value, dict):
                return {key: typed(key, x) for key, x in value.items()}
            if isinstance(value, list):
                return json.dumps(value) if name == "data" else "\n".join(value)
            return value

        self.enter(typed("", settings))

    def assert_has(self, stored: Any, entered: Any) -> None:
        if isinstance(entered, dict):
            for name, value in entered.items():
                self.assert_has(stored[name], value)
        else:
            self.assertEqual("******" if entered == "a secret" else entered, stored)

    def definition(self, at: str) -> dict[str, Any]:
        return {name: x for name, x in self.api.get(at).items()
                if "status" not in name and name != "last_modified_at"}

    def create_and_change(self, page: str, kind: str, entered: dict[str, Any]) -> None:
        name, at = f"{kind}:one", f"/{page}/{kind}:one"
        self.click(f"{page}.add")
        self.choose("dialog select", kind if page == "connectors" else name)
        self.type_in({"name": "one", **entered})
        self.submit()
        self.reconnect_api()
        self.assert_has(self.api.get(at), entered)
        self.click("act.edit", row=name)
        self.enter({"description": "edited"})
        self.api.put(f"{at}/enable/false", status=204)
        paused = self.definition(at)
        self.submit()
        self.assertEqual({**paused, "enable": False, "description": "edited"}, self.definition(at))

    def test_each_form_stores_its_entries_and_keeps_a_colleagues_pause(self) -> None:
        forms = self.forms()
        for page, language in (("connectors", "en"), ("actions", "zh"), ("sources", "en")):
            self.use_language(language)
            self.see(page, f"{page}.title")
            for kind in self.api.get("/connector_types"):
                if page == "connectors" or kind[f"{page[:-1]}_parameters"]:
                    entered = forms[kind["type"]][page]
                    self.create_and_change(page, kind["type"], entered if page == "connectors"
                                           else {"parameters": entered})


class LostNode(Office):
    """The colleague works on node b, and node c is lost while the forms are open."""

    clustered = True
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(TOLERATE_SLOW_DISKS, http=True))
        cls.cluster.wait_until_placed()
        cls.broker = cls.cluster.nodes[0]
        cls.api = cls.enterClassContext(log_in(cls.cluster.nodes[1]))
        cls.open_office()

    def test_a_colleagues_changes_outlast_forms_that_were_opened_before_the_loss(self) -> None:
        self.api.post("/connectors", {"type": "mqtt", "name": "far", "server": self.deaf}, 201)
        self.api.post(f"{RULES}/all", {"rules": deny("old")}, 204)
        self.begin_edit("connectors", "connectors.title", "mqtt:far", description="mine")
        self.cluster.nodes[2].kill()
        eventually(lambda: self.api.ask("PUT", "/connectors/mqtt:far/enable/false")[0] == 204)
        self.submit()
        eventually(lambda: self.api.ask("GET", "/connectors/mqtt:far")[1]["description"] == "mine")
        self.assertFalse(self.api.ask("GET", "/connectors/mqtt:far")[1]["enable"])

        self.see("rules?of=all", "rules.title", "old")
        self.hide_page()
        self.api.post(f"{RULES}/all", {"rules": deny("old", "new")}, 204)
        self.do("act.delete")
        eventually(lambda: self.topics_at(f"{RULES}/all") == ["new"])


if __name__ == "__main__":
    main()

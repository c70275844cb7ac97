#!/usr/bin/env python3
"""The pages say what is so, and the work that begins on them can be finished there."""

from __future__ import annotations

import base64
import json
from typing import Any

from scripts.free_ports import free_port
from tests.admin.dashboard.device_pages import DevicePages
from tests.admin.dashboard.fleet import RULES
from tests.admin.dashboard.pages import main
from tests.support.access_service import NOT_AUTHORIZED, UNAVAILABLE, AccessService
from tests.support.api import log_in
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.devices import Registry
from tests.support.packets import DISCONNECT
from tests.support.streams import publish_all
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.waiting import eventually

PASSWORD = "a long password"
USE_ANOTHER_SERVER = 0x9C


class Truth(DevicePages):
    registry: Registry

    @classmethod
    def start(cls, broker: Any) -> None:
        cls.broker = broker
        cls.api = cls.enterClassContext(log_in(broker))
        cls.registry = Registry(cls.api)
        cls.open_dashboard(broker)

    def text(self, key: str, **values: object) -> str:
        return str(self.texts[key].format(**values))

    def client(self, name: str, port: int | None = None, **options: Any) -> Client:
        client: Client = self.enterContext(Client(port or self.broker.port))
        client.connect(name, **options)
        return client

    def deny(self, client: str, topic: str, **conditions: object) -> None:
        self.api.put(f"{RULES}/clients/{client}", {"clientid": client, "rules": [
            {"topic": topic, "permission": "deny", "action": "all", **conditions}]}, 204)

    def start_trace(self, client: str) -> None:
        self.go(f"client/{client}?tab=trace")
        self.click("trace.start")
        eventually(lambda: self.api.get("/trace"))

    def stop_trace(self) -> None:
        self.go("clients")
        eventually(lambda: not self.api.get("/trace"))


class Messaging(Truth):
    @classmethod
    def setUpClass(cls) -> None:
        cls.start(cls.enterClassContext(Broker("allow_anonymous=true", http=True)))

    def test_a_denied_client_has_a_problem_that_names_the_topic_and_the_rule(self) -> None:
        self.deny("till", "vault/#")
        till = self.client("till")
        self.assertEqual(NOT_AUTHORIZED, till.publish_acked("vault/1"))
        self.start_trace("till")
        self.assertEqual(NOT_AUTHORIZED, till.publish_acked("vault/1"))  # from the cache
        self.read(".lines", "by=database rule=API, client till, rule 1")
        self.stop_trace()
        for language, rule in (("zh", "API，客户端 till，第 1 条规则"),
                               ("en", "API, client till, rule 1")):
            self.use_language(language)
            why = " ".join((self.text("denial.publish", topic="vault/1"),
                            self.text("denial.by_rule", rule=rule)))
            self.see("troubles", "troubles.title", why)
            self.see("client/till", "clients.title", why)

    def test_a_late_source_and_the_default_are_named_and_a_failure_blames_no_client(self) -> None:
        service = self.enterContext(AccessService())
        service.denied_topics.add("remote")
        self.api.post("/authorization/sources", service.source(), 204)
        try:
            late = self.client("late")
            for topic in ("remote", "fine", "remote"):
                late.publish_acked(topic)
            self.see("client/late", "clients.title", self.text("denial.by_source", source="http"))
        finally:
            self.api.delete("/authorization/sources/http")
        self.api.put(f"{RULES}/clients/own", {"clientid": "own", "rules": [
            {"topic": "own", "permission": "allow", "action": "all"}]}, 204)
        self.client("own").subscribe("other/#", code=NOT_AUTHORIZED)
        self.see("client/own", "clients.title", " ".join((
            self.text("denial.subscribe", topic="other/#"), self.texts["denial.by_default"])))

        self.api.post("/authentication", {**service.authenticator(),
                                          "url": f"http://127.0.0.1:{free_port()}/"})
        self.addCleanup(self.api.delete, "/authentication/password_based:http")
        self.client("unlucky", user="ann", password="from the service", code=UNAVAILABLE)
        self.see("troubles", "troubles.title", self.texts["trouble.login.advice_unavailable"])

    def test_an_acl_rule_shows_its_conditions_and_the_default(self) -> None:
        self.deny("strict", "a/#", qos=[0, 2], retain=True)
        self.see("rules?of=clients", "rules.title", self.texts["backend.no_match_own"])
        self.expect_row("strict", self.text("rule.only_qos", levels="0, 2"),
                        self.texts["rule.only_retained"])

    def test_a_client_is_disconnected_and_keeps_its_session(self) -> None:
        client = self.client("keeper", expiry=600)
        client.subscribe("kept/#", 1)
        self.see("client/keeper", "clients.title", "kept/#")
        self.do("client.disconnect")
        self.assertEqual(DISCONNECT, client.receive()[0])
        self.expect_state("disconnected")
        self.assertTrue(self.client("keeper", clean=False).session_present)

    def test_a_shared_group_is_declared_and_deleted(self) -> None:
        self.see("groups", "groups.title")
        self.click("group.declare")
        self.expect_refusal("must not contain", group="a/b", topic="cash/+")
        self.submit(group="billing")
        self.expect_row("billing", "cash/+")
        self.publish("cash/1", "kept")
        self.click("act.delete", row="billing")
        self.read("dialog .impact b", "1")
        self.submit()
        self.read("main", self.texts["groups.none"])

    def test_a_delayed_message_is_shown_and_deleted(self) -> None:
        self.client("planner").publish_acked("$delayed/3600/door/1", b"open")
        self.see("delayed", "delayed.title", "door/1")
        self.click("payload.show")
        self.expect_row("door/1", "open")
        self.do("act.delete", "door/1")
        self.read("main", self.texts["delayed.none"])

    def test_traces_are_listed_and_a_live_one_leaves_nothing_behind(self) -> None:
        self.see("traces", "traces.title", self.texts["traces.none"])
        self.click("trace.add")
        self.submit(name="live-page-crashed", type="topic", follows="door/#")
        self.expect_row("live-page-crashed", "door/#", self.texts["state.running"])
        self.do("act.stop", "live-page-crashed")
        self.expect_row("live-page-crashed", self.texts["state.stopped"])
        self.go("client/anyone?tab=trace")
        self.click("trace.start")
        eventually(lambda: [x["status"] for x in self.api.get("/trace")] == ["running"])
        self.browser.open(self.address)
        eventually(lambda: not self.api.get("/trace"))

    def test_payloads_are_exact_and_a_retained_one_follows_its_row(self) -> None:
        self.api.post("/publish", {"topic": "bytes", "payload": "old text", "retain": True}, 202)
        self.see("retained?topic=bytes", "retained.title")
        self.click("payload.show")
        self.expect("main .payload", ["old text"])
        self.client("bytes").publish_acked("bytes", b"\xe8", retain=True)
        self.expect("main .payload", ["e8"])

        self.see("tool", "tool.title")
        self.browser.fill("main section [name=topic]", "raw")
        self.click("tool.subscribe")
        eventually(lambda: self.api.get("/subscriptions?topic=raw")["data"])
        for payload in (b"A\xe2", b"\x08\x19\x10\x01", "温度".encode()):
            self.api.post("/publish", {"topic": "raw", "payload_encoding": "base64",
                                       "payload": base64.b64encode(payload).decode()})
        self.expect("main .payload", ["41 e2", "08 19 10 01", "温度"])

    def test_all_subscribers_of_a_filter_are_shown_in_pages(self) -> None:
        for n in range(130):
            self.client(f"many-{n:03}").subscribe("many")
        self.see("topics?topic=many", "topics.title", self.text("page.count", n=130))
        for last in ("many-099", "many-129"):
            self.click("page.next")
            self.read("main tbody", last)

    def test_a_setting_outside_the_sections_is_undone(self) -> None:
        self.api.put("/configs/allow_anonymous", False)
        self.see("settings?subject=changed", "settings.title")
        self.expect("main tbody .name", ["allow_anonymous"])
        self.do("settings.undo")
        self.read("main", self.texts["settings.unchanged"])
        self.assertIs(True, self.api.get("/configs/allow_anonymous"))

    def test_a_wrong_placeholder_stays_a_warning_and_long_numbers_stay_exact(self) -> None:
        named = {"type": "mqtt", "name": "up"}
        self.api.post("/connectors", {**named, "server": f"127.0.0.1:{self.broker.port}"}, 201)
        self.api.post("/actions", {**named, "connector": "up", "parameters": {
            "topic": "up", "payload": "${temperature}"}}, 201)
        self.api.post("/rules", {"id": "cold", "actions": ["mqtt:up"],
                                 "sql": 'SELECT payload.temp AS temp FROM "cold"'}, 201)
        self.see("actions", "actions.title", "uses ${temperature}")
        self.see("data-rule/cold", "data_rules.title")
        self.browser.fill("textarea[name=sql]", 'SELECT payload.n AS temperature FROM "cold"')
        self.gone("uses ${temperature}")
        self.browser.fill("textarea[name=sql]", 'SELECT payload.n AS temp FROM "cold"')
        self.read("main .notice", "uses ${temperature}")
        self.browser.fill(".trial [name=payload]", '{"n": 9007199254740993}')
        self.click("act.test")
        self.read(".trial pre", '"temp": 9007199254740993')
        self.save_rule()

    def test_a_rule_leads_to_its_failed_messages_which_have_the_present_reason(self) -> None:
        self.api.post("/rules", {
            "id": "sums", "sql": 'SELECT payload.n + 1 AS n FROM "sums"',
            "actions": [{"function": "republish", "args": {"topic": "out", "payload": "${n}"}}]},
            201)
        payload = json.dumps({"n": [], "rest": "x" * 500 + "the end"})
        self.client("adder").publish_acked("sums", payload.encode())
        eventually(lambda: self.api.get("/dead_letters")["data"])
        self.see("data-rule/sums", "data_rules.title")
        self.browser.click(self.text("dead.of_sql", id="republish", n=1))
        self.expect("main tbody a", ["adder", "sums"])
        self.click("payload.whole")
        self.read("main .payload", "the end")
        self.api.put("/rules/sums", {"enable": False})
        self.do("dead.replay")
        self.read("main tbody", "is deleted or disabled")


class Fleet(Truth):
    @classmethod
    def setUpClass(cls) -> None:
        cls.start(cls.enterClassContext(
            Broker("allow_anonymous=true", "shards.count=2", OPEN_HEAD_OFFICE, http=True)))
        cls.api.post("/mt/ns/north", status=204)
        cls.api.post("/users", {"username": "nora", "password": PASSWORD,
                                "role": "ns:north::administrator"})

    def stage_sizes(self) -> list[int]:
        cells = ("[...document.querySelectorAll('main table:has(.bar, .zero)')[0]?.tBodies[0]"
                 ".rows ?? []].map(x => Number(x.cells[2].innerText))")
        return list(self.browser.wait_for(f"(x => x.length && !x.includes(NaN) && x)({cells})"))

    def test_a_command_with_a_receipt_is_sent_from_both_pages(self) -> None:
        self.registry.device("door")
        device = self.enterContext(self.registry.connect(self.broker.port, "door", subscribe=False))
        self.api.put(f"{RULES}/clients/door", {"clientid": "door", "rules": [
            {"topic": "door/#", "permission": "allow", "action": "all"}]}, 204)
        device.subscribe("door/#", 1)
        self.see("device/door?tab=commands", "devices.title")
        self.click("receipt.send")
        self.submit(topic="door/open", payload="now", expiry=600)
        self.assertEqual([("door/open", b"now")], device.take(1))
        self.expect_row("door/open", self.texts["state.acknowledged"])
        self.see("tool", "tool.title")
        self.browser.fill("main [name=topic]", "door/close")
        self.browser.fill("main [name=receipt_for]", "door")
        self.click("tool.publish")
        self.read("main", self.texts["tool.published"])
        self.see("device/door?tab=commands", "devices.title", "door/close")

    def test_readings_are_the_devices_newest_ones_and_can_be_saved(self) -> None:
        self.api.post("/streams", {"name": "plant", "topic_filter": "plant/#"})
        self.registry.kind("meter", acl=[
            {"topic": "plant/#", "permission": "allow", "action": "publish"}])
        self.registry.device("meter", "meter")
        with self.registry.connect(self.broker.port, "meter", subscribe=False) as device:
            publish_all(device, [("plant/1", f"n{n}".encode()) for n in range(21_000)])
        self.client("other").publish_acked("plant/1", b"foreign")
        self.see("device/meter?tab=readings&topic=plant/1", "devices.title", "Only the newest")
        self.expect("main tbody tr:first-child .payload", ["n20999"])
        saved = [x.split(",")[4] for x in self.saved_by("act.save").splitlines()[1:]]
        self.assertEqual([f'"n{20_999 - n}"' for n in range(20_000)], saved)

    def test_a_jobs_total_keeps_the_devices_that_have_left_its_condition(self) -> None:
        names = [f"atm-{n}" for n in range(24)]
        for name in names:
            self.registry.device(name, group="first" if name in names[:16] else "rest",
                                 kind="cash")
            self.api.post(f"/devices/{name}/shadow", {"state": {"reported": {"firmware": "2.4"}}})
        self.api.post("/jobs", {
            "id": "fw", "target": {"kind": "cash", "where": "reported.firmware != '2.5'"},
            "stages": [{"groups": ["first"]}, {"percent": 100}], "advance_percent": None,
            "document": {"serial": 9007199254740993}}, 201)
        eventually(lambda: self.api.get("/jobs/fw")["counts"]["queued"] == 16)
        for name in names[:16]:
            with self.registry.connect(self.broker.port, name) as device:
                device.accepted("jobs/fw/update", {"status": "SUCCEEDED"})
                device.accepted("shadow/update", {"state": {"reported": {"firmware": "2.5"}}})
        self.see("jobs", "jobs.title", "16 / 24")
        self.see("job/fw", "jobs.title", "16 / 24")
        self.assertEqual([16, 8], self.stage_sizes())
        self.browser.click(self.texts["job.document"], "summary")
        self.read("main .payload", "9007199254740993")

    def test_a_small_job_gets_a_first_stage_with_a_device(self) -> None:
        for n in range(3):
            self.registry.device(f"few-{n}", group="few")

        def has_empty_pilot(name: str) -> bool:
            found = self.api.post("/job_preview?by_stage=true", {
                "id": name, "target": {"group": "few"},
                "stages": [{"percent": 10}, {"percent": 100}]})
            return bool(found["stage_sizes"] == [0, 3] and found["least_percent"] < 50)

        name = next(x for x in (f"small-{n}" for n in range(100)) if has_empty_pilot(x))
        self.see("jobs", "jobs.title")
        self.click("job.add")
        self.send_form(id=name, group="few", document='{"operation": "reboot"}')
        self.read("dialog", self.texts["job.first_raised"])
        self.read("dialog", self.text("job.stage_sizes", sizes="1 + 2"))
        self.submit()
        eventually(lambda: self.api.get(f"/jobs/{name}")["counts"]["queued"] == 1)
        self.assertEqual([1, 2], self.stage_sizes())

    def test_a_branch_sees_its_approval_rule_and_the_jobs_that_need_it(self) -> None:
        self.registry.group("north", namespace="north")
        for n in range(3):
            self.registry.device(f"north-{n}", group="north")
        self.api.put("/job_approval?namespace=north", {"max_devices": 2})
        self.see("jobs", "jobs.title", self.texts["approval.off"])
        self.click("approval.rule")
        self.choose("dialog select", "north")
        self.read("dialog", self.text("approval.on", n=2))
        self.assertEqual("2", self.browser.run(f"{self.element('dialog input')}.value"))

        with log_in(self.broker, "nick", "ns:north::administrator") as nick:
            nick.post("/jobs", {"id": "big", "target": {"group": "north"}, "document": {},
                                "abort": {"failed_percent": 1, "min_ended": 1}}, 201)
        self.addCleanup(self.become, "ann", self.password)
        self.become("nora", PASSWORD)
        self.browser.click(self.text("home.job.awaiting_approval", name="big"))
        self.assertEqual([3], self.stage_sizes())
        self.do("act.pause")
        self.expect_state("paused")
        self.read("main", self.texts["job.paused_waiting"])
        self.click("approval.approve")
        self.submit()
        self.see("", "home.title")
        self.browser.click(self.text("home.job.paused", name="big"))
        self.do("act.go_on")
        with self.registry.connect(self.broker.port, "north-0") as device:
            eventually(lambda: device.request("jobs/start-next")[1].get("execution"))
            device.accepted("jobs/big/update", {"status": "FAILED"})
        self.expect_state("aborted")
        self.see("", "home.title", self.text("home.job.aborted", name="big"))

    def become(self, name: str, password: str) -> None:
        self.browser.run("localStorage.clear()")
        self.log_in(name, password)


class ThreeNodes(Truth):
    nodes: Cluster
    clustered = True

    @classmethod
    def setUpClass(cls) -> None:
        cls.nodes = cls.enterClassContext(
            Cluster("allow_anonymous=true", TOLERATE_SLOW_DISKS, TOLERATE_STALLS, http=True))
        cls.start(cls.nodes.node("a"))

    def test_a_listener_that_one_node_cannot_open_fails_no_other_setting(self) -> None:
        """All nodes share this machine's addresses, so the first one takes the port."""
        self.api.post("/listeners", {"type": "tcp", "name": "one",
                                     "bind": f"127.0.0.1:{free_port()}"}, 500)
        self.see("listeners", "listeners.title", self.text("listener.partly", n=1, total=3))
        self.read("main tbody", self.text("listener.not_on", nodes="b, c"))
        self.api.put("/configs/mqtt", {"max_inflight": 33})
        self.nodes.node("b").ask("config", "set", "mqtt.max_inflight", "34")
        self.assertEqual(34, self.api.get("/configs/mqtt?node=c")["max_inflight"])
        self.do("act.delete", "tcp:one")
        self.gone("tcp:one")

    def test_a_trace_says_that_a_message_had_no_subscriber(self) -> None:
        client = self.client("lonely", self.nodes.node("b").port)
        self.start_trace("lonely")
        eventually(lambda: self.api.get("/trace?node=b"))
        unmatched = ("[...document.querySelectorAll('.lines li')]"
                     ".filter(x => x.innerText.includes('no subscriber matches')).length")
        client.publish("nowhere/0")
        self.browser.wait_for(f"{unmatched} === 1")
        client.publish_acked("nowhere/1")
        self.browser.wait_for(f"{unmatched} === 2")
        client.publish_acked("nowhere/2", b"kept", retain=True)
        self.browser.wait_for(f"{unmatched} === 3")
        self.stop_trace()

    def test_zz_a_drain_is_shown_and_the_pages_go_on_without_the_node(self) -> None:
        """The last one, as the node does not come back."""
        b, c = self.nodes.node("b"), self.nodes.node("c")
        self.deny("far", "vault/#")
        far = self.client("far", b.port)
        eventually(lambda: far.publish_acked("vault/1") == NOT_AUTHORIZED)
        self.api.post("/groups/billing", {"topic": "cash/+"}, 204)
        far.publish_acked("$delayed/3600/door/1", b"open")
        self.api.post("/cluster/c/drain", {"server_reference": "elsewhere:1883"})
        eventually(lambda: self.api.get("/cluster/c/drain")["state"] == "drained")
        self.client("turned-away", c.port, code=USE_ANOTHER_SERVER)
        self.see("", "home.title", f"c · {self.texts['state.drained']}")
        self.see("troubles", "troubles.title", "this node is drained")
        self.read("main", self.texts["trouble.login.advice_unavailable"])

        c.kill()
        self.see("", "home.title", f"c · {self.texts['state.down']}")
        self.see("client/far", "clients.title", self.text("denial.publish", topic="vault/1"))
        self.see("traces", "traces.title", self.texts["traces.none"])
        self.see("delayed", "delayed.title", "door/1")
        self.do("act.delete", "door/1")
        self.see("groups", "groups.title", "billing")
        self.do("act.delete", "billing")
        self.read("main", self.texts["groups.none"])


if __name__ == "__main__":
    main()

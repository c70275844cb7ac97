#!/usr/bin/env python3
"""An operator changes settings for three nodes, of which one is down, and resets them.

With TROUPE_TEST_PICTURES=FOLDER, the test saves screenshots there.
"""

from __future__ import annotations

import json
import os
import pathlib
import threading
from typing import Any

from tests.admin.dashboard.device_pages import DevicePages
from tests.admin.dashboard.pages import TEXTS, main
from tests.support.api import Api, administrator
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.packets import SUBACK, subscribe_packet
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.waiting import eventually

LIMIT, REWRITE, ACTOR = "mqtt.max_subscriptions", "rewrite.rules", "actors.flush"
RULE = {"action": "publish", "source_topic": "old/#", "re": "^old/(.+)$", "dest_topic": "new/$1"}
QUOTA_EXCEEDED = 0x97


def row(key: str) -> str:
    return f"li[data-key='{key}']"


class ThreeNodes(DevicePages):
    """Node a serves the pages."""

    cluster: Cluster
    key: str
    clustered = True

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(
            "allow_anonymous=true", "mqtt.max_subscriptions=50", TOLERATE_SLOW_DISKS,
            TOLERATE_STALLS, OPEN_HEAD_OFFICE, http=True))
        cls.broker = cls.cluster.nodes[0]
        cls.key = administrator(cls.broker)
        cls.api = cls.enterClassContext(Api(cls.broker, cls.key))
        cls.open_dashboard(cls.broker)

    def use_language(self, language: str) -> None:
        self.language = language
        super().use_language(language)

    def photograph(self, name: str, height: int = 800) -> None:
        if folder := os.environ.get("TROUPE_TEST_PICTURES"):
            self.browser.resize(1280, height)
            self.browser.picture(pathlib.Path(folder) / f"{name}.{self.language}.png")
            self.browser.resize(1280, 800)

    def send_messages(self) -> None:
        """Gives the charts something to show until the test ends."""
        client = self.enterContext(Client(self.broker.port)).connect("load")
        reader = self.enterContext(Client(self.broker.port)).connect("reader")
        reader.subscribe("load/#", 1)
        stop = threading.Event()

        def run() -> None:
            while not stop.wait(0.05):
                client.publish("load", b"reading")
                client.publish_acked("load/state", b"on", retain=True)
                reader.take(2)
        thread = threading.Thread(target=run)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(stop.set)

    def behaviour(self, node: Any) -> tuple[bool, str, str]:
        """Whether a third subscription is refused, where a message arrives, and actors.flush."""
        with Client(node.port) as client, Api(node, self.key) as api:
            client.connect("probe")
            client.subscribe("old/#")
            client.subscribe("new/#")
            client.send_data(subscribe_packet(5, "third", 0, 1, b""))
            refused = client.expect(SUBACK)[-1] == QUOTA_EXCEEDED
            client.publish("old/7")
            return refused, client.take(1)[0][0], api.get("/configs/actors")["flush"]

    def expect_behaviour(self, nodes: list[Any], *expected: object) -> None:
        for node in nodes:
            eventually(lambda: self.behaviour(node) == expected, lambda: self.behaviour(node))

    def open_subject(self, subject: str) -> None:
        self.click(f"settings.subject.{subject}", "[role=tab]")

    def search(self, words: str, key: str) -> None:
        self.browser.fill("main [name=key]", words)
        self.browser.wait_for("!document.querySelector('[role=tab][aria-selected=true]')")
        self.read(row(key), key)

    def save(self) -> None:
        self.click("settings.save", ".saving button")

    def expect_origin(self, key: str, origin: str) -> None:
        self.expect(f"{row(key)} .badge", [self.texts[f"settings.origin.{origin}"]])
        self.expect(".saving", [])

    def reset(self, key: str, origin: str) -> None:
        self.browser.click_element(self.element(f"{row(key)} small button"))
        self.expect_origin(key, origin)

    def change_the_limit(self) -> None:
        self.search(self.either("number of subscriptions", "订阅数上限"), LIMIT)
        self.read(row(LIMIT), self.either("1 to 1000000000 subscriptions, or infinity",
                                          "1 至 1000000000 个订阅，或 infinity"))
        self.expect_origin(LIMIT, "command_line")
        self.browser.fill(f"{row(LIMIT)} input", "0")
        self.save()
        self.read(f"{row(LIMIT)} [role=alert]", self.either(
            "the allowed range is 1 to 1000000000 subscriptions", "范围是 1 至 1000000000 个订阅"))
        self.photograph("refusal")
        self.browser.fill(f"{row(LIMIT)} input", "2")
        self.browser.press("Enter")
        self.expect_origin(LIMIT, "cluster")
        self.read(row(LIMIT), self.texts["settings.reset_to"].format(value=50))

    def add_the_rewrite(self) -> None:
        self.open_subject("topics")
        self.browser.click(self.texts["settings.add_entry"], f"{row(REWRITE)} button")
        for column, text in (("source_topic", "old/#"), ("re", "(?=x)"), ("dest_topic", "new/$1")):
            self.browser.fill(f"[name='{REWRITE}.1.{column}']", text)
        self.save()
        self.read(f"{row(REWRITE)} [role=alert]", self.either("entry 1: re is", "第 1 项：re 不"))
        self.photograph("rewrite-refusal")
        self.browser.fill(f"[name='{REWRITE}.1.re']", RULE["re"])
        self.save()
        self.expect_origin(REWRITE, "cluster")
        self.photograph("topics", 1_900)

    def expect_mark(self, text: str) -> None:
        """Waits until the latest change is listed, and marked in each of the four charts."""
        self.read("aside .lines li:first-child", text)
        self.browser.wait_for("[...document.querySelectorAll('figure .mark:last-of-type')]"
                              f".filter(x => x.title === {json.dumps(text)}).length === 4")

    def tune_the_actors(self) -> None:
        self.open_subject("actors")
        self.read(row("actors.read_buffer"), self.texts["settings.locked.restart"])
        self.expect(f"{row('actors.read_buffer')} input", [])
        self.choose(f"{row(ACTOR)} select", "message")
        self.save()
        self.expect_origin(ACTOR, "cluster")
        self.expect_mark(f"{ACTOR}: turn → message")
        for line in ("hop.acknowledged", "hop.replication", "figure.in", "node.cpu"):
            self.browser.wait_for(
                "[...document.querySelectorAll('.u-series')].some(x => x.innerText.startsWith("
                f"{json.dumps(self.texts[line])}) && /[1-9]/.test(x.lastChild.innerText))")
        self.photograph("actors", 1_600)

    def test_the_form_leaves_the_closing_of_a_listener_to_the_page_that_asks(self) -> None:
        key = "listeners.tcp.default.enable"
        self.assertEqual(0, self.broker.ctl("config", "set", key, "true").returncode)
        self.addCleanup(self.broker.ctl, "config", "reset", key)
        self.use_language("en")
        self.see("settings", "settings.title", "Maximum length")
        self.open_subject("listeners")
        self.read(row(key), self.texts["settings.on_listeners_page"])
        self.expect_origin(key, "cluster")
        self.expect(f"{row(key)} :is(input, select, button)", [])

    def test_an_unsaved_value_outlasts_a_look_at_another_subject(self) -> None:
        self.use_language("en")
        self.see("settings", "settings.title", "Maximum length")
        self.browser.fill(f"{row(LIMIT)} input", "7")
        self.open_subject("actors")
        self.read(row(ACTOR), ACTOR)
        self.open_subject("mqtt")
        self.read(".saving", self.texts["settings.unsaved"].format(keys="max_subscriptions"))
        self.assertEqual("7", self.browser.run(
            f"document.querySelector({json.dumps(row(LIMIT) + ' input')}).value"))
        self.click("act.cancel", ".saving button")
        self.expect(".saving", [])

    def test_an_operator_changes_and_resets_settings_while_a_node_is_down(self) -> None:
        a, b, c = self.cluster.nodes
        self.send_messages()
        for language in TEXTS:
            self.use_language(language)
            c.kill()
            self.see("settings", "settings.title", self.either("Maximum length", "最大长度"))
            self.read("[role=status]", self.texts["settings.node_down"].format(node="c"))
            self.photograph("mqtt")
            self.change_the_limit()
            self.add_the_rewrite()
            self.tune_the_actors()
            self.expect_behaviour([a, b], True, "new/7", "message")
            self.cluster.start(c)
            self.expect_behaviour([c], True, "new/7", "message")
            self.expect("main .notice[role=status]", [])

            self.open_subject("changed")
            self.expect_row("mqtt", "max_subscriptions = 2")
            self.photograph("changed")
            for subject, key, origin in (("mqtt", LIMIT, "command_line"),
                                         ("topics", REWRITE, "default"),
                                         ("actors", ACTOR, "default")):
                self.open_subject(subject)
                self.reset(key, origin)
            self.expect_mark(f"{ACTOR}: message → turn")
            self.photograph("actors-reset", 1_600)
            self.expect_behaviour([a, b, c], False, "old/7", "turn")
            self.search("auth.acl", "auth.acl.file")
            self.read(row("auth.acl.file"), self.texts["settings.locked.file"])
            self.photograph("search")

    def log_in_as(self, name: str, password: str) -> None:
        self.browser.run("localStorage.clear()")
        self.log_in(name, password)

    def statuses_of_changes(self) -> list[int]:
        """Sends the requests of the page with the token of the user who is logged in."""
        requests = [("PUT", "configs/mqtt", {"max_subscriptions": 3}),
                    ("PUT", "configs/rewrite", {"rules": [RULE]}),
                    ("PUT", "configs/actors", {"flush": "message"}),
                    *(("POST", f"configs_reset/{x}", {}) for x in (LIMIT, REWRITE, ACTOR))]
        proof = self.browser.run("JSON.parse(localStorage.getItem('troupe.session/')).proof")
        with Api(self.broker, token=proof.removeprefix("Bearer ")) as api:
            return [api.ask(method, f"/{path}", body)[0] for method, path, body in requests]

    def test_other_roles_change_nothing(self) -> None:
        self.api.post("/mt/ns/north", status=204)
        self.api.put("/configs/mqtt", {"max_subscriptions": 2})
        self.addCleanup(self.log_in_as, "ann", self.password)
        for name, role in (("vera", "viewer"), ("audrey", "auditor"),
                           ("nora", "ns:north::administrator")):
            made = self.broker.ctl("user", "create", name, "--role", role)
            self.log_in_as(name, made.stdout.strip().split(": ")[1])
            for language in TEXTS:
                self.use_language(language)
                if role == "viewer":
                    for subject, key in (("actors", ACTOR), ("topics", REWRITE), ("mqtt", LIMIT)):
                        self.see(f"settings?subject={subject}", "settings.title", key)
                        self.expect(".section :is(input, select, textarea, button)", [])
                    self.read("main", self.texts["settings.read_only"])
                    self.expect(f"{row(LIMIT)} .value > code", ["2"])
                else:
                    self.see("settings", "error.no_page")
                    self.expect("nav a[href='#/settings']", [])
                self.photograph(name)
            self.assertEqual([403] * 6, self.statuses_of_changes(), role)
        self.expect_behaviour(self.cluster.nodes, True, "old/7", "turn")
        self.reconnect_api()
        self.api.post(f"/configs_reset/{LIMIT}")


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""What an administrator changes on the pages, and what comes of it in the broker."""

from __future__ import annotations

import json

from tests.admin.dashboard.fleet import BAD_LOGIN, MARKUP, RULES
from tests.admin.dashboard.pages import Pages, main
from tests.support.api import Api
from tests.support.client import Client
from tests.support.waiting import wait_until

NOT_AUTHORIZED, BANNED = 0x87, 0x8A


class Access(Pages):
    """Users, rules, bans, keys and people."""

    def log_in_as(self, name: str, password: str, code: int = 0) -> None:
        with Client(self.broker.port) as client:
            client.connect("tester", user=name, password=password, code=code)

    def test_a_user_is_made_changed_and_deleted(self) -> None:
        self.see("users", "users.title", "outlet-17")
        self.browser.click(self.texts["user.add"])
        self.browser.fill("dialog input[name=user_id]", "a/b <i>")
        self.browser.fill("dialog input[name=password]", "first")
        self.browser.press("Enter")
        self.done()
        self.browser.wait_for_text("a/b <i>")
        self.log_in_as("a/b <i>", "first")

        self.browser.click(self.texts["user.password"], "main button", "a/b <i>")
        self.browser.fill("dialog input[name=password]", "second")
        self.browser.press("Enter")
        self.browser.wait_for_text(self.texts["user.changed"].replace("{name}", "a/b <i>"))
        self.log_in_as("a/b <i>", "first", BAD_LOGIN)
        self.log_in_as("a/b <i>", "second")

        self.do("act.delete", "a/b <i>")
        self.gone("a/b <i>")
        self.log_in_as("a/b <i>", "second", BAD_LOGIN)

    def test_a_user_that_is_there_is_told(self) -> None:
        self.see("users", "users.title", "outlet-17")
        self.browser.click(self.texts["user.add"])
        self.browser.fill("dialog input[name=user_id]", "outlet-17")
        self.browser.fill("dialog input[name=password]", "other")
        self.browser.press("Enter")
        self.browser.wait_for("!!document.querySelector('dialog [role=alert]')")
        self.browser.press("Escape")
        self.done()

    def add_rule(self, permission: str, topic: str, name: str = "") -> None:
        self.browser.click(self.texts["rule.add"])
        if name:
            self.browser.fill("dialog input[name=name]", name)
        self.browser.fill("dialog input[name=topic]", topic)
        self.browser.choose("dialog [name=permission]", permission)
        self.browser.press("Enter")
        self.done()
        self.browser.wait_for_text(topic)

    def test_rules_of_a_client_count_in_their_order(self) -> None:
        guard = self.fleet.join("guarded")
        self.see("rules?of=clients", "rules.title", self.texts["rules.none"])
        self.add_rule("deny", "vault/#", "guarded")
        self.add_rule("allow", "vault/7", "guarded")
        guard.subscribe("vault/7", code=NOT_AUTHORIZED)

        self.browser.click("↑")
        self.browser.wait_for("document.querySelector('.rules li')?.innerText.includes('vault/7')")
        guard.subscribe("vault/7")
        guard.subscribe("vault/8", code=NOT_AUTHORIZED)

        self.do("act.delete")
        self.browser.wait_for("document.querySelectorAll('.rules li').length === 1")
        self.assertIn(b"no longer allows", guard.receive()[2])
        self.do("act.delete")
        self.browser.wait_for_text(self.texts["rules.none"])
        self.fleet.join("guarded").subscribe("vault/8")

    def test_rules_of_everybody_are_added_to_those_there(self) -> None:
        before = self.api.get(f"{RULES}/all")
        self.addCleanup(self.api.post, f"{RULES}/all", before, 204)
        self.see("rules?of=all", "rules.title", "$SYS/#")
        self.add_rule("deny", "secret/#")
        self.assertEqual(["$SYS/#", "secret/#"],
                         [x["topic"] for x in self.api.get(f"{RULES}/all")["rules"]])

    def test_a_ban_with_the_keyboard_alone(self) -> None:
        self.go("")
        self.browser.press("g")
        self.browser.press("b")
        # The previous page can show the same name, so the heading is awaited first.
        self.browser.wait_for("document.querySelector('h1')?.innerText"
                              f".includes({json.dumps(self.texts['bans.title'])})")
        self.browser.wait_for_text("till-0666")
        self.browser.focus("main form button")
        self.browser.press("Enter")
        self.browser.fill("dialog input[name=who]", "till-0666")
        self.browser.press("Enter")
        # What the server refuses is told, and nothing that was entered is lost.
        self.browser.wait_for("!!document.querySelector('dialog [role=alert]')")
        self.browser.fill("dialog input[name=who]", "..")
        self.browser.press("Enter")
        self.done()
        self.assertEqual(self.texts["ban.add"],
                         self.browser.run("document.activeElement.innerText"))
        self.browser.wait_for("!!document.querySelector('tbody tr:nth-child(2)')")
        # Browsers take such a name in a path for a step up: all would be lifted.
        self.browser.click(self.texts["ban.lift"], "tbody tr:first-child button")
        self.browser.click(self.texts["ban.lift"], "dialog button")
        self.browser.wait_for("!!document.querySelector('dialog [role=alert]')")
        self.browser.press("Escape")
        self.done()
        self.assertEqual({"..", "till-0666"},
                         {x["who"] for x in self.api.get("/banned")["data"]})
        self.api.expect(204, "DELETE", "/banned/clientid/%2E%2E")

    def test_a_client_is_banned_and_comes_back(self) -> None:
        client = self.fleet.join("stolen")
        self.see("client/stolen", "clients.title", "127.0.0.1:")
        self.browser.click(self.texts["client.ban"])
        self.browser.fill("dialog input[name=reason]", "on Friday")
        self.browser.press("Enter")
        self.browser.wait_for_text("(on Friday)")
        self.assertIsNotNone(client.receive())
        with Client(self.broker.port) as again:
            again.connect("stolen", code=BANNED)
        self.browser.wait_for_text(self.texts["client.gone"])
        self.do("ban.lift")
        self.gone("(on Friday)")
        self.fleet.join("stolen")
        self.browser.wait_for_text("127.0.0.1:")

    def test_a_consumer_key_is_bound_to_topics_and_groups(self) -> None:
        self.see("keys", "keys.title", "ann")
        self.browser.click(self.texts["key.add"])
        self.browser.fill("dialog input[name=name]", "billing")
        self.browser.choose("dialog select", "consumer")
        self.browser.fill("dialog textarea[name=topics]", "cash/#\nfront desk/+")
        self.browser.fill("dialog textarea[name=groups]", "ledger")
        self.browser.click(self.texts["key.add"], "dialog button")
        self.browser.wait_for_text("cash/#, front desk/+, ledger")
        self.addCleanup(self.broker.ctl, "api-key", "delete", "billing")
        made, = [x for x in self.broker.ask("api-key", "list") if x["name"] == "billing"]
        self.assertEqual(("consumer", ["cash/#", "front desk/+"], ["ledger"]),
                         (made["role"], made["topics"], made["groups"]))
        self.browser.click(self.texts["act.close"])

    def test_a_key_is_made_disabled_and_deleted(self) -> None:
        self.see("keys", "keys.title", "ann")
        self.browser.click(self.texts["key.add"])
        self.browser.fill("dialog input[name=name]", "invoices")
        self.browser.press("Enter")
        key = self.browser.wait_for("document.querySelector('.secret')?.innerText")
        with Api(self.broker, key) as program:
            program.get("/clients/till-0001")
            self.do("act.disable", "invoices")
            self.browser.wait_for_text(self.texts["state.disabled"])
            program.get("/clients/till-0001", 401)
        self.do("act.delete", "invoices")
        self.browser.wait_for("!document.querySelector('tbody').innerText.includes('invoices')")

    def test_a_dialog_stays_with_its_row_when_others_come(self) -> None:
        for name in ("m-1", "m-2"):
            self.api.post("/banned", {"as": "clientid", "who": name})
        self.see("bans", "bans.title", "m-2")
        self.browser.click(self.texts["ban.lift"], "main button", "m-1")
        self.api.post("/banned", {"as": "clientid", "who": "a-1"})
        self.browser.wait_for_text("a-1")
        self.browser.click(self.texts["ban.lift"], "dialog button")
        self.done()
        left = {x["who"] for x in self.api.get("/banned")["data"]}
        self.assertEqual({"a-1", "m-2"}, left & {"a-1", "m-1", "m-2"})
        for name in ("a-1", "m-2"):
            self.api.delete(f"/banned/clientid/{name}")

    def test_a_dialog_stays_open_when_it_is_opened_again_at_once(self) -> None:
        self.see("bans", "bans.title")
        self.browser.click(self.texts["ban.add"])
        self.browser.focus("dialog input[name=who]")
        self.assertTrue(self.browser.run("""(async () => {
            const first = document.querySelector('dialog');
            const closed = new Promise(tell => first.addEventListener('close', tell));
            first.querySelector('footer button').click();
            await 0;
            document.querySelector('main form button').click();
            await closed;
            await new Promise(tell => setTimeout(tell));
            return !first.isConnected && !!document.querySelector('dialog[open]');
        })()"""))
        self.browser.press("Escape")
        self.done()

    def test_a_person_is_added_and_gets_another_password(self) -> None:
        self.see("keys", "keys.title", "ann")
        self.browser.click(self.texts["people.add"])
        self.browser.fill("dialog input[name=username]", "bob")
        self.browser.fill("dialog input[name=password]", "a long one")
        self.browser.press("Enter")
        self.done()
        self.browser.click(self.texts["user.password"], "main button", "bob")
        self.browser.fill("dialog input[name=password]", "another one")
        self.browser.press("Enter")
        self.done()
        with Api(self.broker) as bob:
            bob.post("/login", {"username": "bob", "password": "a long one"}, 401)
            bob.post("/login", {"username": "bob", "password": "another one"})
        self.do("act.delete", "bob")


class Traffic(Pages):
    """Clients, messages and listeners."""

    def test_a_client_is_subscribed_and_kicked(self) -> None:
        self.go("clients")
        self.browser.click(MARKUP)
        self.browser.click(self.texts["subscription.add"])
        self.browser.fill("dialog input[name=topic]", "news/#")
        self.browser.press("Enter")
        self.done()
        self.browser.wait_for_text("news/#")
        self.do("subscription.end", "news/#")
        self.gone("news/#")
        self.do("client.kick")
        self.browser.wait_for_text(self.texts["client.kicked"].replace("{id}", MARKUP))
        self.assertNotIn(MARKUP, [x["clientid"] for x in self.api.get("/clients")["data"]])

    def test_a_message_is_published_and_comes(self) -> None:
        self.go("tool")
        self.browser.fill("form input[name=topic]", "nobody/is/here")
        self.browser.press("Enter")
        self.browser.wait_for_text(self.texts["tool.nobody"])
        self.browser.fill("section input[name=topic]", "plant/#")
        self.browser.press("Enter")
        self.browser.wait_for_text("plant/0/state")  # it is retained
        self.browser.fill("form input[name=topic]", "plant/7/price")
        self.browser.fill("textarea", f"9.50 € {MARKUP}")
        self.browser.click(self.texts["tool.publish"], "form button")
        self.browser.wait_for_text(self.texts["tool.published"])
        self.browser.wait_for("document.querySelector('.messages')?.innerText.includes('9.50 €')")

    def test_a_trace_shows_what_the_client_does_and_ends_with_the_page(self) -> None:
        self.go("client/till-0001?tab=trace")
        self.browser.click(self.texts["trace.start"])
        wait_until(lambda: self.api.get("/trace"), "no trace begins")
        self.fleet.clients["till-0001"].publish("plant/7/name", b"hello")
        self.browser.wait_for_text("payload=hello")
        self.go("clients")
        wait_until(lambda: not self.api.get("/trace"), "the trace stays")

    def test_a_retained_message_is_shown_and_deleted(self) -> None:
        self.api.post("/publish", {"topic": MARKUP, "payload": "kept", "retain": True}, 202)
        self.see("retained", "retained.title", MARKUP)
        self.browser.click(self.texts["payload.show"], "main button", MARKUP)
        self.browser.wait_for_text("kept")
        self.do("act.delete", MARKUP)
        self.gone(MARKUP)
        for topic in ("lamp/1", "lamp/2", "lamp"):
            self.api.post("/publish", {"topic": topic, "payload": "on", "retain": True}, 202)
        self.see("retained?topic=lamp%2F%2B", "retained.title", "lamp/2")
        self.do("retained.clean")
        self.gone("lamp/2")
        self.api.delete("/mqtt/retainer/message/lamp%2F1", 404)
        self.api.delete("/mqtt/retainer/message/lamp")

    def test_a_listener_is_stopped_and_started(self) -> None:
        self.see("listeners", "listeners.title", "tcp:spare")
        for label, state in (("act.stop", "state.stopped"), ("act.start", "state.running")):
            self.do(label, "tcp:spare")
            self.browser.wait_for("[...document.querySelectorAll('tr')].map(x => x.innerText).some("
                                  f"x => x.includes('spare') && x.includes('{self.texts[state]}'))")

    def test_the_log_has_what_was_and_what_comes(self) -> None:
        self.see("log", "log.title", "till-0666")
        self.api.post("/banned", {"as": "clientid", "who": "newcomer"})
        self.browser.wait_for_text("newcomer")
        self.api.delete("/banned/clientid/newcomer")

    def test_each_change_is_in_the_audit(self) -> None:
        self.go("tool")
        self.browser.fill("form input[name=topic]", "who/did/this")
        self.browser.press("Enter")
        self.browser.wait_for_text(self.texts["tool.nobody"])
        self.go("bans")
        self.do("ban.lift")
        self.see("audit", "audit.title", "/banned/clientid/till-0666")
        self.assertIn("ann", self.browser.run("document.querySelector('tbody tr').innerText"))


if __name__ == "__main__":
    main()

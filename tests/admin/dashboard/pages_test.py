#!/usr/bin/env python3
"""Each page of the dashboard, before a broker with many clients."""

from __future__ import annotations

import json
import time

from tests.admin.dashboard.fleet import CHINESE, LONG, MARKUP
from tests.admin.dashboard.pages import MESSAGES, TEXTS, Pages, main
from tests.admin.dashboard.proxy import Proxy
from tests.support.broker import Broker

#: Each page, the key of its title, and something of the broker's on it.
PAGES = [
    ("", "home.title", "screen-0004"),
    ("search?text=till-001", "search.title", "till-0017"),
    ("troubles", "troubles.title", "screen-0004"),
    ("troubles", "troubles.title", "till-0666"),
    ("troubles", "troubles.title", "scale-0007"),
    ("troubles", "troubles.title", "nobody"),
    ("overview", "overview.title", ""),
    ("alarms", "alarms.title", "memory"),
    ("alarms?past=yes", "alarms.title", ""),
    ("log", "log.title", "flapping"),
    ("clients", "clients.title", "till-0001"),
    ("clients?conn_state=disconnected", "clients.title", "atm-0031"),
    ("client/" + LONG.replace("/", "%2F"), "clients.title", "127.0.0.1:"),
    ("client/" + CHINESE, "clients.title", "MQTT 5.0"),
    ("client/atm-0012?tab=queue", "clients.title", "21.5 °C"),
    ("client/atm-0012?tab=flight", "clients.title", "atm-0012/set"),
    ("client/atm-0012?tab=trace", "clients.title", "atm-0012"),
    ("client/atm-0031", "clients.title", "atm-0031/set"),
    ("client/atm-0031?tab=queue", "clients.title", "21.5 °C"),
    ("client/till-0666", "clients.title", "flapping is detected"),
    ("topics", "topics.title", "prices/#"),
    ("topics?match_topic=prices/1", "topics.title", MARKUP),
    ("retained", "retained.title", "plant/1/state"),
    ("delayed", "delayed.title", ""),
    ("traces", "traces.title", ""),
    ("groups", "groups.title", "archive"),
    ("streams", "streams.title", ""),
    ("tool", "tool.title", ""),
    ("data-rules", "data_rules.title", "branch/#"),
    ("data-rule", "data_rule.add", "clientid"),
    ("data-rule/to-branch", "data_rules.title", "$dead/mqtt:branch"),
    ("actions", "actions.title", MARKUP),
    ("sources", "sources.title", ""),
    ("validations", "validations.title", ""),
    ("dead-letters", "dead.title", ""),
    ("connectors", "connectors.title", "refused"),
    ("authentication", "authenticators.title", "password_based:built_in_database"),
    ("authorization", "acl_sources.title", "built_in_database"),
    ("hooks", "hooks.title", ""),
    ("users", "users.title", "outlet-17"),
    ("rules", "rules.title", "outlet/17/#"),
    ("rules?of=clients", "rules.title", ""),
    ("rules?of=all", "rules.title", "$SYS/#"),
    ("bans", "bans.title", "till-0666"),
    ("keys", "keys.title", "ann"),
    ("tenants", "tenants.title", ""),
    ("nodes", "nodes.title", "troupe"),
    ("node/troupe", "nodes.title", " GB"),
    ("listeners", "listeners.title", "tcp:default"),
    ("settings", "settings.title", "mqtt.max_packet_size"),
    ("certificates", "certificates.title", ""),
    ("audit", "audit.title", ""),
    ("audit?kind=change&path=api-key", "audit.title", "api-key create"),
]


class EachPage(Pages):
    def every_page(self) -> None:
        for page, title, some in PAGES:
            self.see(page, title, MESSAGES.get(some, some) if self.texts is TEXTS["zh"] else some)

    def test_in_english(self) -> None:
        self.every_page()

    def test_in_chinese_in_the_dark_below_the_path_of_a_proxy(self) -> None:
        proxy = Proxy(self.broker.http_port)
        self.addCleanup(proxy.close)
        self.addCleanup(self.browser.open, self.address)
        self.addCleanup(self.browser.prefer, "light")
        self.browser.prefer("dark")
        self.log_in(address=proxy.address)
        self.browser.click("中文")
        self.texts = TEXTS["zh"]
        self.every_page()
        self.assertTrue(self.browser.run("document.documentElement.matches('.dark:lang(zh)')"))

    def test_nothing_is_wider_than_a_phone(self) -> None:
        self.addCleanup(self.browser.resize, 1280, 800)
        self.browser.resize(360, 740, phone=True)
        for page, title, some in PAGES:
            self.see(page, title, some)
            self.assertEqual(360, self.browser.run("document.documentElement.scrollWidth"), page)

    def test_a_single_node_offers_a_backup_but_no_drain(self) -> None:
        text = self.see("nodes", "nodes.title", self.texts["cluster.single"])
        self.assertIn(self.texts["backup.start"], text)
        for key in ("drain.start", "rebalance.start", "replica.lag"):
            self.assertNotIn(self.texts[key], text)

    def test_a_group_that_nobody_serves_has_its_backlog(self) -> None:
        self.see("groups", "groups.title", "archive")
        self.browser.wait_for("[...document.querySelectorAll('tr')].some(x => x.innerText"
                              ".includes('archive') && x.querySelector('.bad')?.innerText === '3')")

    def test_a_group_shows_its_oldest_message_and_each_member(self) -> None:
        text = self.see("groups", "groups.title", "billing-1")
        self.assertRegex(text, r"billing-1\s+\d+ unacknowledged, [\d.]+ per second, on troupe")
        self.assertRegex(text, r"plant/#\s+3\s+\d+ ?(s|min)")

    def test_charts_show_what_the_broker_counted(self) -> None:
        # It would take an hour to have these.
        now = int(time.time()) * 1000
        sample = {"connections": 9, "live_connections": 7, "subscriptions": 5, "topics": 3,
                  "received": 120, "sent": 3330, "dropped": 0, "slowest_stage": "queue",
                  "cpu_ms": 250,
                  "acknowledged_us": 4500, "whole_us": 63_000, "gate_us": 1, "proposal_us": 1000,
                  "replication_us": 3000, "sync_us": 2000, "queue_us": 58_000, "written_us": 250}
        samples = [dict(sample, time_stamp=now - 10_000 * n) for n in range(360, -1, -1)]
        known = self.api.get("/monitor?latest=60")
        self.assertEqual([], [x for x in known if set(x) - set(samples[0])])
        self.browser.run("const ask = window.fetch; window.fetch = (to, how) => "
                         "to.startsWith('api/v5/monitor?') ? Promise.resolve(new Response("
                         f"{json.dumps(json.dumps(samples))})) : ask(to, how)")
        self.addCleanup(self.browser.open, self.address)
        self.go("overview")
        self.browser.wait_for("document.querySelectorAll('figure canvas').length === 6")
        told = self.browser.run("[...document.querySelectorAll('.u-value')].map(x => x.innerText)")
        # A second: in, out, dropped. Then clients, subscriptions and latencies.
        self.assertEqual(["12", "333", "0", "7", "5", "4.5", "63", "0.001", "1", "3", "2", "58",
                          "0.25"], [x for x in told if ":" not in x])
        self.assertRegex(self.browser.run("document.querySelector('.charts').innerText"),
                         "Slowest: Queue or backlog|最慢：队列或积压")


class LookingFor(Pages):
    """How operators find what they look for, and who may look."""

    def test_a_client_from_any_page(self) -> None:
        self.go("nodes")
        self.browser.press("/")
        self.browser.send("Input.insertText", text="till-0017")
        self.browser.press("Enter")
        self.browser.wait_for("[...document.querySelectorAll('tbody .name')]"
                              ".map(x => x.innerText).join() === 'till-0017'")

    def test_what_is_looked_for_is_in_the_address(self) -> None:
        self.go("clients")
        self.browser.fill("input[name=like_clientid]", "0017")
        self.browser.wait_for("document.querySelectorAll('tbody tr').length === 3")
        found = self.browser.run("location.href")
        self.browser.open("about:blank")
        self.browser.open(found)
        self.browser.wait_for("document.querySelectorAll('tbody tr').length === 3")

    def test_a_name_is_no_formula_in_a_saved_list(self) -> None:
        self.fleet.join('=cmd("x")')
        self.see("clients?like_clientid=cmd", "clients.title", "=cmd")
        self.browser.run("URL.createObjectURL = x => { window.saved = x; return '#'; }")
        self.browser.click(self.texts["act.save"])
        self.browser.wait_for("!!window.saved")
        self.assertIn('"\'=cmd(""x"")"', self.browser.run("window.saved.text()"))

    def test_a_wrong_password_is_told(self) -> None:
        self.browser.run("delete localStorage['troupe.session/']")
        self.log_in(password="wrong")
        self.assertIn("password", self.browser.run(
            "document.querySelector('[role=alert]').innerText"))
        self.log_in()

    def test_a_key_logs_in_and_its_secret_is_not_stored(self) -> None:
        self.browser.run("delete localStorage['troupe.session/']")
        made = self.broker.ctl("api-key", "create", "board", "--role", "viewer").stdout.strip()
        self.log_in(*made.split(":"))
        self.see("clients", "clients.title", "till-0001")
        self.assertIsNone(self.browser.run("localStorage['troupe.session/']"))
        self.assertNotIn(made.split(":")[1], self.browser.run("JSON.stringify(localStorage)"))
        self.log_in()

    def test_a_link_is_worth_nothing_without_logging_in(self) -> None:
        self.see("client/till-0001", "clients.title", "127.0.0.1:")
        link = self.browser.run("location.href")
        # What another person has who gets the link.
        self.browser.run("delete localStorage['troupe.session/']")
        self.browser.open("about:blank")
        self.browser.open(link)
        self.browser.wait_for("!!document.querySelector('input[name=password]')")
        self.assertNotIn("127.0.0.1", self.browser.text())
        self.log_in()

    def test_a_session_that_has_ended_asks_to_log_in(self) -> None:
        self.browser.run("fetch('api/v5/logout', {method: 'POST', body: '{}', headers: {"
                         "Authorization: JSON.parse(localStorage['troupe.session/']).proof}})")
        self.go("clients")
        self.browser.wait_for("!!document.querySelector('input[name=password]')")
        self.log_in()

    def test_without_administrators_this_machine_may_look(self) -> None:
        self.addCleanup(self.browser.open, self.address)
        with Broker(http=True) as new:
            self.browser.open(f"http://127.0.0.1:{new.http_port}/")
            self.browser.wait_for_text(self.texts["login.reading"])
            self.browser.wait_for_text(self.texts["home.no_devices"])
            self.browser.wait_for_text(self.texts["home.single"])
            self.go("bans")
            self.browser.wait_for_text(self.texts["bans.none"])
            self.assertNotIn(self.texts["ban.add"], self.browser.text())
            self.browser.open("about:blank")


if __name__ == "__main__":
    main()

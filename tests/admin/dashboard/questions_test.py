#!/usr/bin/env python3
"""An operator's two questions about the bank of `./dev bank`, after a node was killed.

Why did this ATM not get its command? What did this sensor report today?
"""

from __future__ import annotations

from scripts.bank.registration import STREAM
from tests.admin.dashboard.bank import BankPages
from tests.admin.dashboard.pages import main
from tests.support.waiting import eventually

CLICKS_MAX = 3


class TwoQuestions(BankPages):
    def begin_at_home(self) -> None:
        """Counts the clicks from now on, and waits for the home page."""
        self.browser.open("about:blank")
        self.browser.open(self.address)
        self.browser.run("window.clicks = 0; addEventListener('click', () => ++clicks, true)")
        self.see("", "home.title")

    def open_tab(self, title: str) -> None:
        self.click(title, "main [role=tab]")

    def expect_few_clicks(self) -> None:
        self.assertIn(self.browser.run("clicks"), range(1, CLICKS_MAX + 1))

    def test_both_are_answered_within_three_clicks_of_the_home_page(self) -> None:
        self.start_bank(branches=2, outlets=4, faulty=35)
        atm, sensor = self.missing_atm(), self.working("sensor")
        replay = f"/stream/{STREAM}/messages?clientid={sensor.name}"
        readings = eventually(lambda: list(self.api.get(replay)["data"]))
        self.cluster.node("b").kill()
        self.wait_for_receipt(atm, "discarded")

        for language in ("en", "zh"):
            self.use_language(language)
            self.begin_at_home()
            # Both survivors report the node.
            self.expect('.alarms li:has(a[href="#/node/b"]) > b',
                        [self.texts["alarm.node_missing"].format(name="b")])
            outlet, = self.dark_outlets()
            self.expect_row(outlet, self.texts["home.together"].format(n=7, total=7))

            self.browser.click(atm.name)
            self.expect_state("missing")
            self.open_tab("receipts.title")
            self.expect_row(atm.command_topic, self.texts["state.discarded"],
                            self.texts["receipt_reason.session_expired"])
            self.open_tab("timeline.title")
            self.expect_row(self.texts["timeline.event.disconnected"],
                            self.texts["reason.tcp_closed"])
            outcome = f"{self.texts['timeline.event.command']} · {self.texts['state.discarded']}"
            self.expect_row(outcome, atm.command_topic,
                            self.texts["receipt_reason.session_expired"])
            self.expect_few_clicks()

            self.begin_at_home()
            self.browser.click_element(self.element(".find input"))
            self.browser.fill(".find input", sensor.name.removeprefix("demo-"))
            self.browser.press("Enter")
            self.browser.click(sensor.name)
            self.open_tab("readings.title")
            for reading in readings:
                self.expect_row(sensor.readings_topic, reading["payload"])
            self.browser.wait_for(f"!!{self.element('[role=tabpanel] figure canvas')}")
            self.expect_few_clicks()


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""The sites on the page of the cluster: a switchover, and then a promotion of the old site."""

from __future__ import annotations

from tests.admin.dashboard.pages import Pages, main
from tests.support.cluster import TOLERATE_SLOW_DISKS
from tests.support.sites import Sites
from tests.support.waiting import eventually


class TwoSites(Pages):
    """Node a of the site east serves the pages."""

    sites: Sites
    clustered = True

    @classmethod
    def setUpClass(cls) -> None:
        cls.sites = Sites(TOLERATE_SLOW_DISKS, "shards.count=4", "cluster.drain_wait=0s")
        cls.addClassCleanup(cls.sites.close)
        cls.broker = cls.sites.east[0]
        cls.open_dashboard(cls.broker)

    def test_a_site_is_switched_to_and_the_other_one_is_promoted(self) -> None:
        self.see("nodes", "nodes.title", self.texts["sites.active"].format(site="east"))
        self.browser.wait_for_text(self.texts["sites.role.standby"])
        self.do("sites.switch")
        self.sites.wait_until_serving(self.sites.west)
        self.browser.wait_for_text(self.texts["sites.active"].format(site="west"))
        self.sites.wait_until_current(self.broker)

        for node in self.sites.west:
            node.kill()
        eventually(lambda: not self.broker.ctl("site", "promote").returncode, self.broker.log)
        self.browser.click(self.texts["sites.promote"], "main button")
        self.browser.click(self.texts["sites.promote"], "dialog button")
        self.browser.wait_for_text("accept_loss has to be true")
        self.browser.click_element("document.querySelector('dialog input[name=accept_loss]')")
        self.browser.click(self.texts["sites.promote"], "dialog button")
        self.done()
        self.browser.open("about:blank")  # The page would complain about the restart.
        eventually(lambda: self.sites.is_open(self.broker), self.broker.log)
        self.assertEqual("east", self.sites.status(self.broker)["active_site"])


if __name__ == "__main__":
    main()

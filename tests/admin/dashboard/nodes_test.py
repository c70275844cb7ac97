#!/usr/bin/env python3
"""The dashboard of three nodes: one serves the pages, all are on them."""

from __future__ import annotations

from typing import Any

from tests.admin.dashboard.fleet import SETTINGS
from tests.admin.dashboard.pages import Pages, main
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.packets import DISCONNECT
from tests.support.waiting import wait_until


class ThreeNodes(Pages):
    nodes: Any
    clustered = True

    @classmethod
    def setUpClass(cls) -> None:
        cls.nodes = Cluster(*SETTINGS, TOLERATE_SLOW_DISKS, TOLERATE_STALLS, http=True)
        cls.addClassCleanup(cls.nodes.close)
        cls.broker = cls.nodes.nodes[0]
        cls.look_at(cls.broker, [x.port for x in cls.nodes.nodes])

    def names(self, selector: str) -> list[str]:
        return list(self.browser.run(
            f"[...document.querySelectorAll('{selector}')].map(x => x.innerText)"))

    def test_clients_of_all_nodes_are_looked_at_and_kicked(self) -> None:
        where = {x["clientid"]: x.get("node") for x in self.api.get("/clients?limit=1000")["data"]}
        self.assertEqual({"a", "b", "c"}, {where[f"till-{n:04}"] for n in range(1, 4)})
        for node in "bc":
            name = next(x for x in where if x.startswith("till") and where[x] == node)
            self.see(f"client/{name}", "clients.title", "prices/#")
            self.assertIn(node, self.names(".facts dd"))
            self.browser.click(self.texts["trace.title"])
            self.browser.click(self.texts["trace.start"])
            wait_until(lambda: self.api.get(f"/trace?node={node}"), "no trace begins")
            self.fleet.clients[name].publish("plant/7/name", b"hello")
            self.browser.wait_for_text("payload=hello")
            self.do("client.kick")
            self.browser.wait_for_text(self.texts["client.kicked"].replace("{id}", name))
            self.assertEqual(DISCONNECT, self.fleet.clients[name].receive()[0])
            wait_until(lambda: self.api.ask("GET", f"/clients/{name}")[0] == 404, "it stays")

    def test_each_client_in_trouble_is_there_once(self) -> None:
        for name in ("screen-0004", "atm-0012", "atm-0031", "till-0666"):
            self.see("troubles", "troubles.title", name)
        names = self.names(".who a")
        self.assertEqual(sorted(set(names)), sorted(names))

    def test_what_is_made_here_counts_on_each_node(self) -> None:
        self.see("bans", "bans.title")
        self.browser.click(self.texts["ban.add"])
        self.browser.fill("dialog input[name=who]", "nowhere")
        self.browser.press("Enter")
        self.done()
        for node in self.nodes.nodes:
            wait_until(lambda: "nowhere" in [x["who"] for x in node.ask("ban", "list")],
                       "a node does not know of it")

    def test_zz_a_node_that_is_killed_is_named_and_the_page_goes_on(self) -> None:
        """The last one, as it does not come back."""
        self.see("nodes", "nodes.title", "3 of 3 nodes")
        self.nodes.nodes[2].process.kill()
        self.browser.wait_for_text("2 of 3 nodes")
        silent = self.texts["error.node"].split("{node}")[1].split("{reason}")[0]
        for page, title, some in (("clients", "clients.title", "till-0001"),
                                  ("troubles", "troubles.title", "atm-0012")):
            self.see(page, title, some)
            self.browser.wait_for_text(f"c{silent}")
        self.see("client/till-0001", "clients.title", "prices/#")


if __name__ == "__main__":
    main()

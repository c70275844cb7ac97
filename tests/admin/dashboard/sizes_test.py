#!/usr/bin/env python3
"""On three nodes: the size of a dangerous action, a trace that follows its client, the first
body of an HTTP back end, and a login page that leaves the audit log alone."""

from __future__ import annotations

import json
import os
import pathlib
from typing import Any

from tests.admin.dashboard.data_pages import FRONT
from tests.admin.dashboard.device_pages import DevicePages
from tests.admin.dashboard.pages import TEXTS, main
from tests.support.api import Api, log_in
from tests.support.audit import entries
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.targets.threaded_server import web_server
from tests.support.tenants import listeners_of
from tests.support.waiting import eventually


class Sizes(DevicePages):
    cluster: Any
    clustered = True

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(
            TOLERATE_SLOW_DISKS, TOLERATE_STALLS, *listeners_of("north"), http=True))
        cls.broker = cls.cluster.nodes[0]
        cls.api = cls.enterClassContext(log_in(cls.broker))
        cls.broker.ask("tenant", "create", "north")
        cls.open_dashboard(cls.broker)

    def client(self, name: str, node: str, listener: str = "default", **options: Any) -> Any:
        port = self.cluster.node(node).port_of(f"tcp:{listener}")
        return self.enterContext(Client(port)).connect(name, keep_alive=0, **options)

    def expect_size(self, kind: str, number: str, tenants: str) -> None:
        self.expect("dialog .impact li", [f"{self.texts[f'impact.of.{kind}']} {number}"])
        self.read("dialog .impact", tenants)

    def cancel(self, picture: str = "") -> None:
        if picture and (folder := os.environ.get("TROUPE_TEST_PICTURES")):
            self.browser.picture(pathlib.Path(folder) / f"{picture}.png")
        self.click("act.cancel", "dialog button")
        self.done()

    def test_a_dialog_counts_in_the_whole_cluster(self) -> None:
        for node in "abc":
            self.client(f"till-{node}", node).publish_acked(f"till/{node}", b"x", retain=True)
        self.client("till-north", "b", "north").publish_acked("x", b"x", retain=True)
        for language in TEXTS:
            self.use_language(language)
            north = self.texts["impact.tenants"].format(n=1, names="north")
            self.see("retained?topic=%23", "retained.title", "till/c")
            self.click("retained.clean")
            self.expect_size("retained_messages", "4", north)
            self.cancel(f"retained-{language}")
            self.see("listeners", "listeners.title", "tcp:default")
            self.click("act.delete", row="tcp:default")
            self.expect_size("connections", "3", self.texts["impact.no_tenants"])
            self.cancel()
            self.see("bans", "bans.title")
            self.click("ban.add")
            self.fill_in(who="till-a")
            self.expect_size("connections", "1", self.texts["impact.no_tenants"])
            self.fill_in(**{"as": "clientid_re", "who": "^till"})
            self.expect_size("connections", "4", north)
            self.cancel()
            self.see("tenants", "tenants.title", "north")
            self.click("act.delete", row="north")
            self.read("dialog .impact", north)
            self.assertNotIn("_", self.browser.run(f"{self.element('.impact')}.innerText"))
            self.cancel(f"tenant-{language}")
        self.reconnect_api()
        self.assertEqual([], [x for x in entries(self.api, "who=ann") if x["path"] != "/login"])

    def test_a_new_http_back_end_sends_who_asks(self) -> None:
        bodies = []

        def answer(request: Any) -> tuple[int, str]:
            bodies.append(json.loads(request.body))
            return 200, '{"result": "allow"}'

        port = self.enterContext(web_server(answer)).port
        for page, title, kind, path in (
                ("authentication", "authenticators.title", "password_based:http", ""),
                ("authorization", "acl_sources.title", "http", "/sources")):
            self.see(page, title)
            self.click("backend.add")
            self.choose(f"{FRONT} select", kind)
            self.submit(url=f"http://127.0.0.1:{port}/")
            self.addCleanup(self.api.delete, f"/{page}{path}/{kind}")
        self.addCleanup(self.reconnect_api)
        self.client("atm", "a", user="ann", password="secret").publish_acked("cash")
        self.assertIn({"username": "ann", "password": "secret"}, bodies)
        self.assertIn({"username": "ann", "clientid": "atm", "topic": "cash", "action": "publish"},
                      bodies)

    def test_opening_the_login_page_is_no_failed_request(self) -> None:
        self.addCleanup(self.log_in)
        # First with a token that has expired, and then with none.
        for script in ("const [key, text] = Object.entries(localStorage).find(([x]) =>"
                       " x.includes('session')), who = JSON.parse(text); localStorage[key] ="
                       " JSON.stringify({...who, proof: 'Bearer old',"
                       " expiresAt: who.expiresAt - 8 * 3600e3})", "localStorage.clear()"):
            self.browser.run(f"{{ {script} }}")
            self.browser.open("about:blank")
            self.browser.open(self.address)
            self.browser.wait_for(f"!!{self.element('main.login')}")
        with Api(self.broker, None) as stranger:
            self.assertEqual(401, stranger.ask("GET", "/whoami", None,
                                               {"Authorization": "Bearer forged"})[0])
        self.reconnect_api()
        found = eventually(lambda: entries(self.api, "kind=unauthorized"))
        self.assertEqual([("/whoami", "BAD_TOKEN")], [(x["path"], x["detail"]) for x in found])

    def test_z_a_trace_follows_its_client_past_a_dead_node(self) -> None:
        def traced(node: str) -> bool:
            return any(x["status"] == "running"
                       for x in self.cluster.node(node).ask("trace", "list"))

        def appears(node: str, payload: str) -> None:
            self.client("atm", node).publish_acked("cash", payload.encode())
            self.browser.wait_for_text(f"payload={payload}")

        self.client("atm", "c")
        self.see("client/atm?tab=trace", "clients.title", "atm")
        self.click("trace.start")
        eventually(lambda: all(map(traced, "abc")))
        appears("b", "first")
        self.cluster.node("b").kill()
        appears("c", "second")
        self.see("client/atm?tab=trace", "clients.title", "payload=first")
        self.cluster.start(self.cluster.node("b"))
        eventually(lambda: traced("b"))
        appears("b", "third")
        self.cluster.node("b").kill()
        self.see("listeners", "listeners.title", "tcp:default")
        eventually(lambda: not traced("a") and not traced("c"))
        self.client("till", "c")
        self.click("act.stop", row="tcp:default")
        self.read("dialog .impact", self.texts["impact.is.at_least"].format(n=1))
        self.read("dialog .impact", self.texts["error.node"].format(node="b", reason=""))
        self.cancel("dead-node")


if __name__ == "__main__":
    main()

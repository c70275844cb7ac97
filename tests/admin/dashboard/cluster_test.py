#!/usr/bin/env python3
"""The pages of the cluster and of a node, against three real nodes."""

from __future__ import annotations

import json
import pathlib
from typing import Any

from tests.admin.dashboard.pages import TEXTS, Pages, main
from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.disk_faults import DiskFaults
from tests.support.packets import DISCONNECT
from tests.support.waiting import eventually, wait_until

USE_ANOTHER_SERVER = 0x9C


class ClusterPages(Pages):
    """Node a serves the pages."""

    cluster: Cluster
    disks: dict[str, DiskFaults]
    clustered = True
    settings: tuple[str, ...] = ()

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = Cluster("allow_anonymous=true", "cluster.drain_wait=0s", *cls.settings,
                              zones="xyz", http=True, start=False)
        cls.addClassCleanup(cls.cluster.close)
        cls.disks = {}
        for node in cls.cluster.nodes:
            disk = cls.disks[node.name] = DiskFaults(cls.cluster.directory / f"{node.name}.faults")
            cls.addClassCleanup(disk.close)
            node.start(env=disk.env)
        for node in cls.cluster.nodes:
            node.wait_until_ready()
        cls.broker = cls.cluster.nodes[0]
        cls.api = Api(cls.broker, administrator(cls.broker))
        cls.addClassCleanup(cls.api.connection.close)
        cls.open_dashboard(cls.broker)

    def connect(self, node: str, count: int) -> list[Any]:
        port = next(x.port for x in self.cluster.nodes if x.name == node)
        clients = [self.enterContext(Client(port)) for _ in range(count)]
        for number, client in enumerate(clients):
            client.connect(f"{self._testMethodName}-{node}-{number}", keep_alive=0)
        return clients

    def open_cluster(self) -> None:
        """Opens the page, and waits until it shows a healthy cluster."""
        self.see("nodes", "nodes.title", self.texts["backups.title"])
        self.browser.wait_for("!!document.querySelector('.well')")

    @staticmethod
    def row(node: str) -> str:
        """Returns a JavaScript expression for the row that links to the node."""
        return f"document.querySelector('td a[href=\"#/node/{node}\"]')?.closest('tr')"

    def cell(self, node: str, column: str) -> str:
        selector = json.dumps(f'[data-title="{self.texts[column]}"]')
        return f"({self.row(node)}?.querySelector({selector})?.innerText ?? '')"

    def expect_cell(self, node: str, column: str, text: str) -> None:
        self.browser.wait_for(f"{self.cell(node, column)} === {json.dumps(text)}")

    def expect_state(self, node: str, state: str, tone: str) -> None:
        word = json.dumps(self.texts[f"state.{state}"])
        self.browser.wait_for(f"{self.cell(node, 'node.state')}.includes({word})"
                              f" && {self.row(node)}.className === {json.dumps(tone)}")

    def open_drain_dialog(self, node: str) -> None:
        self.browser.click_element(f"{self.row(node)}?.querySelector('button')")
        self.browser.wait_for_text(self.texts["drain.ask"].format(node=node))

    def submit(self, **fields: str) -> None:
        for name, value in fields.items():
            self.browser.fill(f"dialog input[name={name}]", value)
        self.browser.click_element("document.querySelector('dialog [type=submit]:enabled')")


class HealthyCluster(ClusterPages):
    settings = (TOLERATE_SLOW_DISKS, TOLERATE_STALLS)

    def test_each_node_is_shown_with_its_clients_leaders_and_links(self) -> None:
        self.connect("b", 2)
        self.open_cluster()
        for node, clients in (("a", "0"), ("b", "2"), ("c", "0")):
            self.expect_cell(node, "node.clients", clients)
            self.expect_cell(node, "node.links", "2 of 2")
            self.expect_cell(node, "replica.lag", self.texts["replica.in_sync"])
            self.browser.wait_for(f"/B free of [0-9]/.test({self.cell(node, 'node.disk')})")
        shards = len(self.api.get("/cluster")["status"]["shards"])
        leaders = " + ".join(f"Number({self.cell(x, 'node.leaders')})" for x in "abc")
        self.browser.wait_for(f"{leaders} === {shards}")

    def test_the_shards_are_shown_on_their_nodes_and_too_many_replicas_are_refused(self) -> None:
        self.open_cluster()
        shards = len(self.api.get("/cluster/placement")["shards"])
        self.browser.wait_for_text(f'{self.texts["replicas.title"]}: {shards}')
        role = json.dumps(self.texts["node.storage"])
        self.browser.wait_for(f"{self.cell('a', 'node.name')}.includes({role})")
        self.browser.wait_for_text(self.texts["placement.settled"])
        leaders = json.dumps(f'table[aria-label="{self.texts["placement.title"]}"] .badge.good')
        self.browser.wait_for(f"document.querySelectorAll({leaders}).length === {shards}")
        self.browser.click(self.texts["placement.change"])
        self.browser.choose("dialog select", "5")
        self.submit()
        self.browser.wait_for_text("5 replicas need 5 storing nodes")
        self.browser.click(self.texts["act.cancel"])

    def test_the_shard_is_split_after_a_preview(self) -> None:
        self.open_cluster()
        self.browser.wait_for_text(self.texts["split.one"])
        self.browser.click(self.texts["split.start"])
        self.browser.fill("dialog textarea", "cmd/#")
        self.submit(shards="2")
        self.browser.wait_for_text("the topic keys are not valid")
        self.browser.fill("dialog textarea", "<b>/+")
        self.submit()
        self.browser.wait_for_text(self.texts["split.loses_keys"].format(keys="<b>/+"))
        self.browser.wait_for_text("nodes ignore the settings shards.count")
        self.assertEqual("unsplit", self.api.get("/cluster/split")["state"])
        self.submit()
        self.browser.wait_for_text(self.texts["split.several"].format(n=2))
        self.assertEqual(["<b>/+"], self.api.get("/cluster/split")["topic_keys"])

    def test_the_zones_are_shown_and_leader_zones_are_set(self) -> None:
        self.addCleanup(self.api.put, "/cluster/leader_zones", {"zones": ""})
        self.open_cluster()
        good = json.dumps(f'table[aria-label="{self.texts["zones.title"]}"] .badge.good')
        self.browser.wait_for(f"document.querySelectorAll({good}).length === 3")
        self.browser.click(self.texts["zones.change"])
        self.submit(zones="x,w")
        self.browser.wait_for_text("no storing node is in the zone w")
        self.submit(zones="x, y, z")
        self.done()
        self.assertEqual("x,y,z", self.api.get("/cluster")["status"]["leader_zones"])

    def test_the_page_of_a_node_has_its_own_links_and_clients(self) -> None:
        self.connect("a", 1)
        self.connect("b", 2)
        self.see("node/b", "nodes.title", self.texts["link.round_trip"])
        self.browser.wait_for("[...document.querySelectorAll('td a.node')]"
                              ".map(x => x.innerText).join() === 'a,a,c,c'")
        self.browser.wait_for_text(self.texts["replica.in_sync"])
        self.browser.click("2", ".facts a")
        self.browser.wait_for_text("clients-b-1")
        self.assertNotIn("clients-a-0", self.browser.text())
        self.see("node/<img src=x>", "nodes.title", self.texts["node.unknown"])

    def test_the_version_is_shown_and_the_replicas_are_verified(self) -> None:
        self.open_cluster()
        version = self.api.get("/cluster/version")["version"]
        self.browser.wait_for_text(self.texts["upgrade.current"].format(version=version))
        self.assertNotIn(self.texts["upgrade.finalize"], self.browser.text())
        self.do("verify.start")
        self.browser.wait_for_text(self.texts["verify.equal"])

    def test_both_pages_fit_a_phone_in_chinese(self) -> None:
        self.addCleanup(self.browser.resize, 1280, 800)
        self.addCleanup(self.browser.click, "English")
        self.browser.click("中文")
        self.texts = TEXTS["zh"]
        self.browser.resize(360, 740, phone=True)
        for page, text in (("nodes", "backups.title"), ("node/c", "channel.consensus")):
            self.see(page, "nodes.title", self.texts[text])
            self.assertEqual(360, self.browser.run("document.documentElement.scrollWidth"), page)
        self.browser.resize(1280, 800)

    def test_a_drain_is_confirmed_shows_its_progress_and_can_be_stopped(self) -> None:
        self.connect("b", 100)
        self.open_cluster()
        self.open_drain_dialog("b")
        self.browser.press("Escape")
        self.done()
        self.assertEqual("idle", self.api.get("/cluster/b/drain")["state"])

        self.open_drain_dialog("b")
        self.submit(rate="1")
        self.expect_state("b", "draining", "warn")
        self.browser.wait_for("document.querySelector('.tasks progress')?.value > 0")
        # The broker's reason for refusing a second drain is shown in the dialog.
        self.open_drain_dialog("c")
        self.submit()
        self.browser.wait_for("document.querySelector('dialog [role=alert]')"
                              "?.innerText.includes('drain')")
        self.browser.press("Escape")
        self.done()

        self.do("drain.stop")
        self.expect_state("b", "running", "")
        status = self.api.get("/cluster/b/drain")
        self.assertEqual("cancelled", status["state"])
        self.assertGreater(status["clients"], 0)

    def test_a_drained_node_is_safe_to_stop_and_can_be_reopened(self) -> None:
        client, = self.connect("c", 1)
        self.see("node/c", "nodes.title", self.texts["drain.start"])
        self.browser.click(self.texts["drain.start"], "main button")
        self.submit(server_reference="elsewhere:1883")
        kind, _, body = client.receive()
        self.assertEqual((DISCONNECT, USE_ANOTHER_SERVER), (kind, body[0]))
        self.assertIn(b"elsewhere:1883", body)
        self.browser.wait_for_text(self.texts["drain.safe"].format(moved=1))
        self.do("drain.reopen")
        self.browser.wait_for_text(self.texts["drain.state.cancelled"].format(moved=1))
        self.connect("c", 1)

    def test_a_rebalance_can_be_stopped_and_runs_to_its_end(self) -> None:
        self.connect("a", 150)
        self.open_cluster()
        self.browser.click(self.texts["rebalance.start"], "main button")
        self.submit(rate="1")
        self.expect_state("a", "rebalancing", "warn")
        self.do("rebalance.stop")
        self.expect_state("a", "running", "")
        self.do("rebalance.start")
        self.browser.wait_for_text(self.texts["drain.state.rebalanced"].split("{")[0])
        eventually(lambda: int(self.api.get("/nodes/a")["live_connections"]) < 75)

    def test_a_backup_is_created_on_the_chosen_node_and_deleted(self) -> None:
        self.open_cluster()
        self.browser.click(self.texts["backup.start"], "main button")
        self.submit(name="../outside")
        self.browser.wait_for("!!document.querySelector('dialog [role=alert]')")
        # The list offers only the nodes that answered the last poll.
        self.browser.choose("dialog select", "b")
        self.submit(name="nightly")
        self.browser.wait_for_text(self.texts["state.done"])
        backup, = self.api.get("/backups")["data"]
        self.assertEqual(("b", "nightly"), (backup["node"], backup["name"]))
        self.browser.wait_for_text(backup["backup"])
        # A backup of the same name in another directory cannot be deleted by that name.
        elsewhere = str(self.cluster.directory / "nightly")
        self.assertEqual(0, self.cluster.nodes[1].ctl("backup", elsewhere).returncode)
        self.browser.wait_for_text(elsewhere)
        self.do("act.delete", "nightly")
        self.gone(backup["backup"])
        wait_until(lambda: not pathlib.Path(backup["backup"]).exists(), "the directory stays")
        self.browser.wait_for_text(elsewhere)
        self.gone(self.texts["act.delete"])

    def test_a_running_backup_shows_its_progress_and_can_be_stopped(self) -> None:
        """The backup is that of a separate broker, whose disk hangs to keep it running."""
        disk = DiskFaults(self.cluster.directory / "single.faults")
        self.addCleanup(disk.close)
        single = self.enterContext(Broker(http=True, env=disk.env))
        self.addCleanup(disk.heal)
        self.addCleanup(self.browser.open, self.address)
        key, secret = administrator(single).split(":")
        self.log_in(key, secret, f"http://127.0.0.1:{single.http_port}/")
        self.see("nodes", "nodes.title", self.texts["backups.none"])
        disk.hang()
        self.browser.click(self.texts["backup.start"], "main button")
        self.submit(name="stuck")
        self.browser.wait_for("!!document.querySelector('td progress')")
        # The dialog still waits for its response, because the audit log is on that disk too.
        self.browser.press("Escape")
        self.done()
        self.browser.click(self.texts["backup.stop"], "main button")
        self.submit()
        disk.heal()
        self.browser.wait_for_text(self.texts["backups.none"])
        wait_until(lambda: not (single.data_dir / "backups" / "stuck").exists(),
                   "the directory stays")

    def test_a_viewer_sees_a_drain_but_gets_no_button(self) -> None:
        key = self.broker.ctl("api-key", "create", "wall", "--role", "viewer").stdout.strip()
        self.api.post("/cluster/c/drain", {}, 200)
        self.addCleanup(self.api.delete, "/cluster/c/drain", 200)
        self.addCleanup(self.log_in)
        self.browser.run("delete localStorage['troupe.session/']")
        self.log_in(*key.split(":"))
        for page in ("nodes", "node/c"):
            self.see(page, "nodes.title", self.texts["drain.of"].format(node="c"))
            self.assertEqual(0, self.browser.run("document.querySelectorAll('main button').length"))


class FailingNode(ClusterPages):
    def test_a_node_that_is_slow_then_full_then_down_stands_out(self) -> None:
        self.open_cluster()
        self.disks["c"].delay_syncs(400)

        def is_slow() -> bool:
            # A disk is only measured while the node writes.
            self.api.ask("POST", "/publish", {"topic": "load", "payload": "x", "qos": 1})
            return self.texts["state.disk_slow"] in self.browser.run(self.cell("c", "node.state"))

        wait_until(is_slow, "the slow disk is not shown")
        self.browser.wait_for("!document.querySelector('.well')")

        self.disks["c"].heal()
        self.disks["c"].report_free(1 << 20)
        self.expect_state("c", "disk_full", "bad")
        self.browser.wait_for(f"{self.cell('c', 'node.disk')}.startsWith('1 MB free')")

        self.cluster.nodes[2].kill()
        self.expect_state("c", "down", "bad")
        self.expect_cell("a", "node.links", "1 of 2")
        self.browser.wait_for_text("2 of 3 nodes")
        self.browser.wait_for_text(self.texts["backups.missing"].format(node="c"))
        self.see("node/c", "nodes.title", self.texts["replicas.title"])
        self.browser.wait_for("!!document.querySelector('.problem')")
        self.see("node/b", "nodes.title", self.texts["link.round_trip"])
        self.browser.wait_for(f"{self.row('c')}?.className === 'bad'")


if __name__ == "__main__":
    main()

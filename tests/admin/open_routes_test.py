#!/usr/bin/env python3
"""Where tenants exist, no route shows a name that a user has chosen to a caller without a key."""

import base64
import pathlib
import re
import socket
import tempfile
import unittest
import urllib.error
import urllib.request
from typing import Any

from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.paths import ROOT
from tests.support.tenants import listeners_of
from tests.support.tls_files import TlsFiles
from tests.support.waiting import PATIENCE, eventually

#: Every name that the test chooses has this word.
PLANTED = "planted"
NORTH, SOUTH = "planted-north", "planted-south"
OPEN_TO_SCRAPERS = "http.prometheus_needs_key=false"
PAGES = ("/", "/index.html", "/manual/", "/status", "/status?format=json", "/api/v5/status",
         "/ready", "/metrics", "/metrics?x=1")
#: The labels that have no name of a user's choice. A new label needs a decision here.
UNNAMED_LABELS = {"cause", "hop", "kind", "lane", "le", "node", "path", "percentile", "reactor",
                  "result", "site", "version"}


def fetch(broker: Any, target: str, key: str = "", method: str = "GET",
          accept: str = "*/*", is_remote: bool = False) -> tuple[int, str]:
    request = urllib.request.Request(
        f"http://127.0.0.1:{broker.http_port}{target}", None if method == "GET" else b"{}",
        {"Accept": accept, "Content-Type": "application/json"}, method=method)
    if is_remote:
        request.add_header("X-Forwarded-For", "192.0.2.7")
    if key:
        request.add_header("Authorization", "Basic " + base64.b64encode(key.encode()).decode())
    try:
        answer = urllib.request.urlopen(request, timeout=PATIENCE)
    except urllib.error.HTTPError as refusal:
        answer = refusal
    with answer:
        return answer.status, str(answer.headers) + answer.read().decode(errors="replace")


def series_of(broker: Any, key: str = "", target: str = "/metrics") -> list[str]:
    status, page = fetch(broker, target, key)
    assert status == 200, page
    return re.findall(r"(?m)^((?:troupe|process|emqx)_.*) \S+$", page)


class OpenRoutes(unittest.TestCase):
    def plant(self, *settings: str, tenants: tuple[str, ...] = (NORTH, SOUTH)) -> Any:
        """Returns a broker that has a planted name for each kind of object."""
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        broker = self.enterContext(Broker(
            *listeners_of(*tenants), *TlsFiles(pathlib.Path(folder)).settings("ssl.planted-tls"),
            *settings, http=True))
        self.key = administrator(broker, "planted-key")
        api = self.enterContext(Api(broker, self.key))
        eventually(lambda: api.ask("GET", "/whoami")[0] == 200)
        for tenant in tenants:
            broker.ask("tenant", "create", tenant)
        # The second name pretends to have further labels.
        for listener in ("default", *tenants):
            for name in (f"planted-member-of-{listener}", f'x",namespace="{NORTH}"}} 1 {listener}'):
                member = self.enterContext(Client(broker.port_of("tcp:" + listener))).connect(name)
                member.subscribe(f"$share/planted-group/planted-topic-of-{listener}", 1)
        down = self.enterContext(socket.socket())
        down.bind(("127.0.0.1", 0))  # It does not listen.
        api.post("/connectors", {"type": "http", "name": "planted-connector",
                                 "url": f"http://127.0.0.1:{down.getsockname()[1]}"}, 201)
        api.post("/actions", {"type": "http", "name": "planted-action",
                              "connector": "planted-connector", "parameters": {}}, 201)
        for rule in "planted-rule-1", "planted-rule-2":
            api.post("/rules", {"id": rule, "sql": 'SELECT json_decode(payload) AS x FROM "in"',
                                "actions": ["http:planted-action"]}, 201)
        api.post("/schema_validations", {
            "name": "planted-validation", "topics": ["planted"], "strategy": "all_pass",
            "failure_action": "drop", "checks": [{"type": "sql", "sql": "SELECT * WHERE true"}]},
            201)
        member.publish_acked("planted-retained", b"planted", retain=True)
        with Client(broker.port).connect("planted-device", expiry=600) as device:
            device.publish_acked("in", b"planted, and no JSON")
        wanted = ("planted-member-of-default", "planted-validation", "planted-action",
                  'queue="', 'name="dead_letters:')
        eventually(lambda: all(x in fetch(broker, "/metrics", self.key)[1] for x in wanted),
                   lambda: fetch(broker, "/metrics", self.key)[1])
        return broker

    def key_with_role(self, broker: Any, role: str) -> str:
        made = broker.ctl("api-key", "create", re.sub(r"\W", "", role), "--role", role)
        key = str(made.stdout.strip())
        eventually(lambda: fetch(broker, "/api/v5/whoami", key)[0] == 200)
        return key

    def test_no_route_shows_a_planted_name_without_a_key(self) -> None:
        broker = self.plant(OPEN_TO_SCRAPERS)
        with Api(broker) as api:
            paths = api.get("/openapi.json")["paths"]
        old_paths = re.findall(r'"(/[^"]*)"', (ROOT / "admin/api/v4/routes.cpp").read_text())
        requests = [(method.upper(), "/api/v5" + path) for path in paths for method in paths[path]]
        requests += [("GET", x) for x in (*PAGES, *("/api/v4" + path for path in old_paths))]
        requests += [("GET", "/api/v4/emqx_prometheus?type=prometheus"),
                     ("GET", "/api/v5/prometheus/stats?mode=all_nodes_aggregated"),
                     ("GET", "/api/v5/prometheus/stats?mode=all_nodes_unaggregated")]
        answered = set()
        for method, target in requests:
            for accept in "*/*", "application/json":
                status, text = fetch(broker, re.sub(r"{\w+}", "x", target), "", method, accept)
                self.assertEqual([], [x[:200] for x in text.split("\n") if PLANTED in x], target)
                if status == 200:
                    answered.add(target)
        self.assertLessEqual({"/metrics", "/api/v4/emqx_prometheus", "/api/v5/sso/running",
                              "/api/v5/prometheus/data_integration"}, answered)

    def test_a_scraper_without_a_key_keeps_the_unnamed_series_and_the_kinds_of_alarms(self) -> None:
        broker = self.plant()
        everything, shown = series_of(broker, self.key), series_of(broker)
        self.assertEqual(1, shown.count('troupe_alarm_active{name="dead_letters:"}'))
        self.assertEqual(
            {x for x in everything if set(re.findall(r'[{,](\w+)="', x)) <= UNNAMED_LABELS
             and not x.startswith("troupe_hop_")},
            {x for x in shown if not x.startswith(("troupe_alarm_", "troupe_hop_"))})

    def test_a_tenant_gets_only_its_own_series_and_the_head_office_all(self) -> None:
        broker = self.plant(OPEN_TO_SCRAPERS)
        north = self.key_with_role(broker, f"ns:{NORTH}::viewer")
        eventually(lambda: any("planted-member-of-" + NORTH in x for x in series_of(broker, north)))
        own = series_of(broker, north)
        self.assertIn(f'troupe_namespace_sessions{{namespace="{NORTH}"}}', own)
        self.assertEqual([], [x for x in own if not re.match(rf'\w+{{namespace="{NORTH}"', x)])
        self.assertEqual(403, fetch(broker, "/api/v5/prometheus/stats", north)[0])
        viewer = self.key_with_role(broker, "viewer")
        for target in "/metrics", "/api/v5/prometheus/stats":
            self.assertIn(f'troupe_namespace_sessions{{namespace="{SOUTH}"}}',
                          series_of(broker, viewer, target))
            self.assertEqual(401, fetch(broker, target, viewer + "x")[0])
        self.assertEqual(403, fetch(broker, "/metrics", self.key_with_role(broker, "publisher"))[0])

    def test_without_tenants_a_local_program_gets_all_series(self) -> None:
        broker = self.plant(OPEN_TO_SCRAPERS, tenants=())
        for target in "/metrics", "/api/v5/prometheus/stats":
            for key in "", "no:key":
                shown = series_of(broker, key, target)
                self.assertIn('troupe_rule_matched{id="planted-rule-1"}', shown)
                self.assertTrue(any("planted-member-of-default" in x for x in shown))

    def test_without_tenants_a_remote_scraper_needs_a_key_for_names(self) -> None:
        broker = self.plant(OPEN_TO_SCRAPERS, tenants=())
        viewer = self.key_with_role(broker, "viewer")
        for target in ("/metrics", "/api/v5/prometheus/stats",
                       "/api/v4/emqx_prometheus?type=prometheus"):
            status, page = fetch(broker, target, is_remote=True)
            self.assertEqual((200, []), (status, re.findall(f".*{PLANTED}.*", page)))
        page = fetch(broker, "/metrics", is_remote=True)[1]
        self.assertRegex(page, r"(?m)^troupe_connections_count [1-9]")
        self.assertIn("\ntroupe_metrics_names_hidden 1\n", page)
        page = fetch(broker, "/metrics", viewer, is_remote=True)[1]
        self.assertIn('troupe_group_backlog_messages{namespace="",group="planted-group"', page)
        self.assertIn("\ntroupe_metrics_names_hidden 0\n", page)

    def test_a_remote_scraper_gets_all_series_while_no_key_exists(self) -> None:
        broker = self.enterContext(Broker(http=True))
        broker.ask("groups", "create", "planted-group", "cash/#")
        eventually(lambda: "planted-group" in fetch(broker, "/metrics", is_remote=True)[1])

    def test_a_setting_closes_all_pages_of_metrics_but_no_health_check(self) -> None:
        broker = self.enterContext(
            Broker("http.metrics_needs_key=true", OPEN_TO_SCRAPERS, http=True))
        targets = ("/metrics", "/api/v5/prometheus/stats", "/api/v4/emqx_prometheus")
        self.assertEqual({401}, {fetch(broker, x)[0] for x in targets})
        viewer = self.key_with_role(broker, "viewer")
        for key, status in ("", 401), ("no:key", 401), (viewer, 200):
            self.assertEqual({status}, {fetch(broker, x, key)[0] for x in targets})
        self.assertEqual({200}, {fetch(broker, x)[0] for x in ("/status", "/ready")})


if __name__ == "__main__":
    unittest.main()

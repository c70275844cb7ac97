#!/usr/bin/env python3
"""Scrape jobs, dashboards and emqx-exporter that were set up for EMQX."""

import contextlib
import json
import pathlib
import re
import socket
import subprocess
import tempfile
import time
import unittest
import urllib.parse
import urllib.request

from tests.cli.import_case import InFolder
from tests.support.access_service import NOT_AUTHORIZED, WRONG_PASSWORD, AccessService
from tests.support.api import Api, administrator, log_in
from tests.support.api_access import api_with_key
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import Cluster
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.tiers import long_tier
from tests.support.tls_files import TlsFiles
from tests.support.waiting import PATIENCE, eventually

PAGES = ("stats", "auth", "data_integration", "schema_validation")
OLD_PAGE = "/api/v4/emqx_prometheus?type=prometheus"
USERS = "/authentication/password_based:built_in_database"

#: What the panels of EMQX's dashboards for both versions read from the broker itself.
OF_DASHBOARDS = ["emqx_" + name for name in """
    bytes_received bytes_sent client_auth_anonymous client_authenticate client_authorize
    client_check_acl client_connected client_disconnected client_subscribe client_unsubscribe
    cluster_nodes_running cluster_nodes_stopped connections_count connections_max delivery_dropped
    delivery_dropped_expired delivery_dropped_no_local delivery_dropped_qos0_msg
    delivery_dropped_queue_full delivery_dropped_too_large live_connections_count messages_delayed
    messages_dropped messages_dropped_no_subscribers messages_qos0_received messages_qos0_sent
    messages_qos1_received messages_qos1_sent messages_qos2_received messages_qos2_sent
    messages_received messages_sent packets_auth_received packets_auth_sent
    packets_connack_auth_error packets_connack_error packets_connack_sent packets_connect
    packets_disconnect_received packets_disconnect_sent packets_pingreq_received
    packets_pingresp_sent packets_puback_received packets_puback_sent packets_pubcomp_received
    packets_pubcomp_sent packets_publish_auth_error packets_publish_dropped packets_publish_error
    packets_publish_received packets_publish_sent packets_pubrel_received packets_pubrel_sent
    packets_suback_sent packets_subscribe_auth_error packets_subscribe_error
    packets_subscribe_received packets_unsuback_sent packets_unsubscribe_received retained_count
    retained_max routes_count routes_max sessions_count sessions_max suboptions_count
    suboptions_max subscribers_count subscribers_max subscriptions_count subscriptions_max
    topics_count""".split()]


def fetch(api, target):
    """@returns the status and the text of an answer"""
    api.connection.request("GET", target, headers=api.headers)
    answer = api.connection.getresponse()
    return answer.status, answer.read().decode()


def text_of(api, page):
    status, text = fetch(api, page if page.startswith("/") else "/api/v5/prometheus/" + page)
    assert status == 200, (page, status, text)
    return text


def samples(api, page="stats"):
    """@returns the values of EMQX's series, without `emqx_`"""
    return {series: float(value)
            for series, value in re.findall(r"(?m)^emqx_(.+) (\S+)$", text_of(api, page))}


class Case(unittest.TestCase):
    def expect(self, wanted, api, page="stats"):
        def found():
            return {name: value for name, value in samples(api, page).items() if name in wanted}
        eventually(lambda: found() == wanted, lambda: f"{found()} instead of {wanted}")


class InUse(Case):
    """A broker with something of each kind, on which a few things have happened."""

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.broker = cls.enterClassContext(Broker(
            "node.name=here", *TlsFiles(cls.folder).settings("ssl.default"), OPEN_HEAD_OFFICE,
            http=True))
        cls.key = administrator(cls.broker)
        service = cls.enterClassContext(AccessService())
        service.denied_topics.add("secret")
        down = cls.enterClassContext(socket.socket())
        down.bind(("127.0.0.1", 0))  # It does not listen.
        with Api(cls.broker, cls.key) as api:
            eventually(lambda: api.ask("GET", "/whoami")[0] == 200)
            api.post("/authentication", service.authenticator())
            api.post("/authorization/sources", service.source(), 204)
            api.post("/connectors", {"type": "http", "name": "down",
                                     "url": f"http://127.0.0.1:{down.getsockname()[1]}"}, 201)
            api.post("/actions", {"type": "http", "name": "hook", "connector": "down",
                                  "parameters": {}}, 201)
            api.post("/rules", {"id": "on", "sql": 'SELECT * FROM "ann/t" WHERE payload = \'1\'',
                                "actions": [{"function": "console"}]}, 201)
            api.post("/rules", {"id": "off", "sql": 'SELECT * FROM "x"', "enable": False}, 201)
            api.post("/schema_validations", {
                "name": "v", "topics": ["ann/t"], "strategy": "all_pass", "failure_action": "drop",
                "checks": [{"type": "sql", "sql": "SELECT * WHERE true"}]}, 201)
        login = {"user": "ann", "password": service.passwords["ann"]}
        with Client(cls.broker.port) as stranger:
            stranger.connect("stranger", user="ann", password="wrong", code=WRONG_PASSWORD)
        with Client(cls.broker.port) as away:
            away.connect("away", expiry=3600, **login)
        client = cls.enterClassContext(Client(cls.broker.port)).connect("c", **login)
        client.subscribe("ann/t", 1)
        client.subscribe("secret", code=NOT_AUTHORIZED)
        for payload in (b"1", b"2", b"1"):
            client.publish("ann/t", payload)
            client.take(1)
        client.publish_acked("ann/nobody")
        client.publish_acked("secret")

    def setUp(self):
        self.api = self.enterContext(Api(self.broker, self.key))
        self.old = self.enterContext(Api(self.broker, self.key))
        self.old.base = "/api/v4"

    def test_the_names_have_emqxs_meaning_on_the_routes_of_both_versions(self):
        for page in ("stats", OLD_PAGE):
            self.expect({
                "connections_count": 2, "sessions_count": 2, "sessions_max": 2,
                "live_connections_count": 1, "suboptions_count": 1, "cluster_nodes_running": 1,
                "cluster_nodes_stopped": 0, "packets_connect": 3, "client_authenticate": 3,
                "client_connected": 2, "packets_connack_auth_error": 1, "messages_sent": 3,
                "messages_dropped": 1, "delivery_dropped": 0, "packets_publish_auth_error": 1,
                "packets_subscribe_auth_error": 1, "authorization_deny": 2}, self.api, page)
            self.assertLessEqual({x[5:] for x in OF_DASHBOARDS}, set(samples(self.api, page)))
        expiry = samples(self.api)['cert_expiry_at{listener_type="ssl",listener_name="default"}']
        self.assertAlmostEqual(time.time() + 2 * 86_400, expiry, delta=3600)
        grouped = self.old.get("/emqx_prometheus")["data"]
        self.assertEqual((3, 2), (grouped["messages"]["emqx_messages_sent"],
                                  grouped["stats"]["emqx_sessions_count"]))
        self.assertEqual(108, self.old.get("/emqx_prometheus?type=xml")["code"])
        self.assertNotIn("\nemqx_", self.broker.get("/metrics"))

    def test_the_other_pages_have_emqxs_labels(self):
        self.expect({
            'authn_success{id="password_based:http"}': 2,
            'authn_failed{id="password_based:http"}': 1,
            'authn_status{id="password_based:http"}': 1, 'authz_deny{type="http"}': 2,
            'authn_total{id="password_based:built_in_database"}': 3}, self.api, "auth")
        self.expect({
            'rule_matched{id="on"}': 3, 'rule_actions_success{id="on"}': 2,
            'rule_enable{id="on"}': 1, 'rule_enable{id="off"}': 0, "rules_count": 2,
            "connectors_count": 1, 'connector_status{id="http:down"}': 0},
            self.api, "data_integration")
        self.expect({'schema_validation_succeeded{node="here",validation_name="v"}': 3},
                    self.api, "schema_validation?mode=all_nodes_unaggregated")

    def test_each_name_has_a_figure_and_is_on_one_page(self):
        names = [name for page in PAGES
                 for name in re.findall(r"# TYPE emqx_(\w+)", text_of(self.api, page))]
        self.assertEqual(sorted(set(names)), sorted(names))
        self.assertEqual(set(names), {series.split("{")[0] for page in PAGES
                                      for series in samples(self.api, page)})
        for page in PAGES:  # A sum has all its terms.
            for terms in re.findall(r"EMQX's name for (\w+ \+ .*)", text_of(self.api, page)):
                for term in terms.split(" + "):
                    self.assertIn(f"\ntroupe_{term} ", self.broker.get("/metrics"))

    def test_the_exporter_finds_its_calls_of_emqx_4(self):
        self.expect({'rule_actions_success{id="on"}': 2}, self.api, "data_integration")
        rules = {x["id"]: x for x in self.old.get("/rules")["data"]}
        self.assertEqual((True, False), (rules["on"]["enabled"], rules["off"]["enabled"]))
        (counters,), (actions,) = rules["on"]["metrics"], rules["on"]["actions"]
        for rate in ("speed", "speed_max", "speed_last5m"):
            self.assertIsInstance(counters.pop(rate), (int, float))
        self.assertEqual({"node": "here", "matched": 3, "passed": 2, "failed": 1, "exception": 0,
                          "no_result": 1}, counters)
        self.assertEqual([{"node": "here", "taken": 2, "success": 2, "failed": 0}],
                         actions["metrics"])
        self.assertEqual([("down", "http", False)], [
            (x["id"], x["type"], x["status"]) for x in self.old.get("/resources")["data"]])
        rates = self.old.get("/monitor/current_metrics")["data"]
        self.assertEqual({"sent": int, "received": int}, {x: type(rates[x]) for x in rates})

    def test_strangers_and_tenants_get_no_page(self):
        with log_in(self.broker) as root:
            root.post("/mt/ns/own", status=204)
        tenant = self.enterContext(
            api_with_key(self.broker, "own", "--role", "ns:own::administrator"))
        stranger = self.enterContext(Api(self.broker))
        for target in (OLD_PAGE, *("/api/v5/prometheus/" + page for page in PAGES)):
            self.assertEqual((401, 403), (fetch(stranger, target)[0], fetch(tenant, target)[0]))

    @long_tier
    def test_logins_and_acl_checks_have_rates(self):
        for link in (USERS, "/authentication/password_based:http",
                     "/authorization/sources/built_in_database", "/authorization/sources/http"):
            status = eventually(
                lambda: (x := self.api.get(link + "/status"))["metrics"]["rate_max"] > 0 and x)
            (node,) = status["node_metrics"]
            self.assertEqual(status["metrics"], node["metrics"])
            self.assertLessEqual({"rate", "rate_last5m"}, set(node["metrics"]))
            self.assertLessEqual(node["metrics"]["rate_max"], node["metrics"]["total"])
        self.assertNotIn("rates", self.api.get("/nodes")[0])

    @contextlib.contextmanager
    def prometheus(self, jobs):
        """Yields a function that evaluates an expression."""
        config, log = self.folder / "prometheus.yml", self.folder / "prometheus.log"
        config.write_text(json.dumps({"global": {"scrape_interval": "5s"}, "scrape_configs": jobs}))
        with log.open("wb") as output, subprocess.Popen(
                ["prometheus", f"--config.file={config}", "--web.listen-address=127.0.0.1:0",
                 f"--storage.tsdb.path={self.folder / 'tsdb'}"], stderr=output) as process:
            try:
                eventually(lambda: "Server is ready" in log.read_text(), log.read_text)
                address = re.search(r'"Listening on" address=(\S+)', log.read_text())[1]
                opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

                def query(expression):
                    with opener.open(f"http://{address}/api/v1/query?query="
                                     + urllib.parse.quote(expression), timeout=PATIENCE) as answer:
                        return json.load(answer)["data"]["result"]
                yield query
            finally:
                process.kill()

    @long_tier
    def test_a_real_prometheus_has_every_name_of_the_dashboards(self):
        user, password = self.key.split(":")
        common = {"static_configs": [{"targets": [f"127.0.0.1:{self.broker.http_port}"]}],
                  "basic_auth": {"username": user, "password": password}}
        jobs = [{"job_name": page, "metrics_path": "/api/v5/prometheus/" + page, **common}
                for page in PAGES]
        jobs.append({"job_name": "old", "metrics_path": "/api/v4/emqx_prometheus",
                     "params": {"type": ["prometheus"]}, **common})
        with self.prometheus(jobs) as query:
            eventually(lambda: len(query("count_over_time((up == 1)[1m:5s]) > 2")) == len(jobs),
                       lambda: query("up"), patience=6 * PATIENCE)
            for name in OF_DASHBOARDS:
                self.assertEqual({"stats", "old"}, {
                    x["metric"]["job"] for x in query(f"sum by (job) (irate({name}[1m]))")}, name)
            self.assertEqual("3", query('sum(emqx_rule_matched{id="on"})')[0]["value"][1])


class AfterAnImport(InFolder):
    OPEN = "authorization { no_match = allow, sources = [] }\n"

    def statuses(self, *targets, key=None):
        with self.serving(http=True) as broker, Api(broker, key) as api:
            with api_with_key(broker, "first"):  # Until now, this machine needed no key.
                return [fetch(api, target)[0] for target in targets]

    def test_a_job_without_a_key_goes_on_and_opens_nothing_else(self):
        self.bring("emqx", self.write(
            "emqx.conf", "prometheus { enable_basic_auth = false }\n" + self.OPEN))
        # The exporter takes a broker that answers /api/v4/nodes for EMQX 4.
        self.assertEqual([200, 200, 401, 401, 404], self.statuses(
            "/api/v5/prometheus/stats", "/api/v5/prometheus/auth?mode=all_nodes_aggregated",
            "/api/v5/stats", "/api/v5/clients", "/api/v4/nodes"))

    def test_a_key_is_needed_as_in_emqx(self):
        for number, (line, needs_key) in enumerate((
                ("", False), ("prometheus.enable_basic_auth = true", True),
                ("prometheus.enable_basic_auth = perhaps", True))):
            self.made = self.folder / str(number)
            self.bring("emqx", self.write("emqx.conf", self.OPEN + line))
            self.assertEqual(needs_key, self.settings()["http"].get("prometheus_needs_key", True))

    def test_the_plugin_of_emqx_4_needs_no_key_and_ignores_an_old_password(self):
        conf = self.write("emqx.conf", "allow_anonymous = true\nacl_nomatch = allow\n"
                                       "listener.tcp.external = 127.0.0.1:1883\n")
        self.bring("emqx", conf, self.write("loaded_plugins", "{emqx_prometheus, true}.\n"))
        self.assertEqual([200, 401], self.statuses(OLD_PAGE, "/api/v4/stats", key="admin:public"))


@long_tier
class InACluster(Case):
    def test_a_sum_over_the_nodes_counts_everything_once(self):
        cluster = self.enterContext(Cluster("shards.count=4", edges=1, http=True))
        key = administrator(cluster.nodes[0])
        apis = [self.enterContext(Api(node, key)) for node in cluster.nodes]
        for api in apis:
            eventually(lambda: api.ask("GET", "/whoami")[0] == 200)
        for number in range(5):
            with Client(cluster.nodes[0].port) as away:
                away.connect(f"away-{number}", expiry=3600)
        client = self.enterContext(Client(cluster.edges[0].port)).connect("near")
        client.publish_acked("kept", b"x", retain=True)
        client.publish_acked("$delayed/3600/later")
        wanted = {"sessions_count": 6, "live_connections_count": 1, "delayed_count": 1}

        def sums():
            pages = [samples(api) for api in apis]
            return {name: sum(page[name] for page in pages) for name in wanted}
        eventually(lambda: sums() == wanted, sums)
        edge = apis[-1]
        self.expect({**wanted, "retained_count": 1}, edge, "stats?mode=all_nodes_aggregated")
        self.expect({'live_connections_count{node="d"}': 1, "retained_count": 1}, edge,
                    "stats?mode=all_nodes_unaggregated")
        self.expect({"cluster_nodes_running": 4, "retained_count": 1}, edge)
        cluster.nodes[0].kill()
        self.expect({"cluster_nodes_running": 3, "cluster_nodes_stopped": 1}, edge)
        del apis[0]
        eventually(lambda: sums() == wanted, sums)


if __name__ == "__main__":
    unittest.main()

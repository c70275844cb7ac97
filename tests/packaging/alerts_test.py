#!/usr/bin/env python3
"""The alert rules and the expressions of the Grafana dashboard, evaluated by promtool."""

import json
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest
import yaml

from tests.support.paths import ROOT

FOLDER = ROOT / "packaging" / "monitoring"
RULES = FOLDER / "alerts.yml"
ALERTS = {rule["alert"]: rule for group in yaml.safe_load(RULES.read_text())["groups"]
          for rule in group["rules"]}
NODE = {"job": "troupe", "instance": "a"}
# How many minutes a case goes on after its alert is due: longer than TroupeAlarm waits.
LATER = 6


def series(metric, **labels):
    return metric + "{%s}" % ",".join(f'{key}="{x}"' for key, x in (NODE | labels).items())


def alarm(name):
    return series("troupe_alarm_active", name=name)


def case(alert, minute, summary, labels, samples):
    """`samples` has two rows of values for each series, with a value per minute. The first row
    fires the alert at `minute`. The second one is as close as it can be, and fires nothing."""
    return alert, minute, summary, labels, samples


ACTIVE = ("1x90", "_")
ONE = ("1x90", "0x90")
RISING = ("0+1x90", "7x90")
ACTION, RULE, BACKEND = {"id": "http:a"}, {"id": "cash"}, {"kind": "authentication", "id": "jwt"}
GROUP = {"namespace": "north", "group": "billing", "topic": "cash/#"}
CASES = [
    case("TroupeDown", 1, "a does not answer", NODE, {series("up"): ("0x90", "1 0 1x90")}),
    case("TroupeRestarts", 5, "a has started 3 times within an hour", NODE,
         {series("troupe_uptime_seconds"): ("70 10 70 10 70 10", "70 10 70 10+60x90")}),
    case("TroupeNamesHidden", 5, "a is scraped without an API key", NODE,
         {series("troupe_metrics_names_hidden"): ONE}),
    case("TroupeAlarm", 5, "a: memory", NODE | {"name": "memory"},
         {alarm("memory"): ("1x90", "1x4 stale")}),
    case("TroupeCertificateEnds", 60, "a: certificate:a.pem expires soon",
         NODE | {"name": "certificate:a.pem"}, {alarm("certificate:a.pem"): ACTIVE}),
    case("TroupeOverload", 2, "a slows publishers down", NODE,
         {series("troupe_overload_level"): ("2x90", "1x90"), alarm("overload"): ACTIVE}),
    case("TroupeMessagesLate", 5, "Messages take 1m 3s on a", {"instance": "a"},
         {series("troupe_hop_recent_seconds", hop="whole", percentile="99"): ("63x90", "1x90"),
          series("troupe_hop_recent_seconds", hop="whole", percentile="100"): ("70x90", "70x90")}),
    case("TroupeMessagesDropped", 26, "a drops 3 messages a second", {"instance": "a"},
         {series(f"troupe_delivery_dropped_{reason}"): ("0x12 60+60x90", "0+18x90")
          for reason in ("queue_full", "qos0_msg", "over_share")}),
    case("TroupeGroupLags", 5, "The group billing on cash/# is 1m 1s behind", GROUP,
         {series("troupe_group_lag_seconds", **GROUP): ("61x90", "60x90"),
          series("troupe_group_lag_seconds", instance="b", **GROUP): ("59x90", "61x4 0x90")}),
    case("TroupeLoginsRefused", 23, "a refuses 20 logins a second", NODE,
         {series("troupe_authentication_failure"): ("0x12 1200+1200x90", "0+54x90")}),
    case("TroupeBackendFails", 1, "a: the authentication back end jwt fails", NODE | BACKEND,
         {series("troupe_backend_up", **BACKEND): ("0x90", "1x90"),
          alarm("backend_failing:authentication:jwt"): ACTIVE}),
    case("TroupeBackendQueueFull", 1, "a: too many clients wait for the back end jwt",
         NODE | BACKEND, {series("troupe_backend_queue_full", **BACKEND): RISING}),
    case("TroupeFilesRunOut", 5, "a has 95% of its files open", NODE,
         {series("process_open_fds"): ("950x90", "900x90"),
          series("process_max_fds"): ("1000x90", "1000x90")}),
    case("TroupeDiskLow", 5, "a has little space on its disk", NODE,
         {series("troupe_storage_disk_level"): ONE, alarm("disk_low"): ACTIVE}),
    case("TroupeDiskFull", 0, "The disk of a is full", NODE,
         {series("troupe_storage_disk_level"): ("2x90", "0x90"), alarm("disk_full"): ACTIVE}),
    case("TroupeDiskSlow", 11, "a waits 250ms for its disk", NODE,
         {series("troupe_storage_log_write_seconds_total"): ("0+25x90", "0+9x90"),
          series("troupe_storage_log_groups_total"): ("0+100x90", "0+100x90")}),
    case("TroupeClockJumped", 0, "The clock of a was wrong at its start", NODE,
         {series("troupe_storage_clock_jump_seconds"): ONE}),
    case("TroupeBackupFails", 30, "3 attempts at a scheduled backup have failed", {},
         {series("troupe_backup_schedule_failures"): ("3x90", "3x29 0x60"),
          series("troupe_backup_schedule_failures", instance="b"): ("3x90", "0x90"),
          alarm("backup_failed"): ACTIVE}),
    case("TroupeBackupOverdue", 5, "Two scheduled backups were missed", {},
         {alarm("backup_overdue"): ("1x90", "1x4 stale")}),
    case("TroupeActionStalled", 2, "a: sink_stalled:http:a", NODE | {"name": "sink_stalled:http:a"},
         {alarm("sink_stalled:http:a"): ACTIVE}),
    case("TroupeActionLags", 5, "The action http:a is 5m 1s behind", NODE | ACTION,
         {series("troupe_action_lag_seconds", **ACTION): ("301x90", "300x90")}),
    case("TroupeActionDrops", 1, "The action http:a drops QoS 0 messages or events", ACTION,
         {series("troupe_action_dropped", **ACTION): RISING}),
    case("TroupeRuleStopped", 1, "a: rule_stopped:cash", NODE | {"name": "rule_stopped:cash"},
         {alarm("rule_stopped:cash"): ACTIVE}),
    case("TroupeRuleFails", 11, "The SQL of the rule cash fails on some messages", RULE,
         {series("troupe_rule_failed_exception", **RULE): RISING}),
    case("TroupeSourceDown", 5, "The source mqtt:a receives no messages", {"id": "mqtt:a"},
         {series("troupe_source_status", id="mqtt:a"): ("0x90", "0x90"),
          series("troupe_source_status", id="mqtt:a", instance="b"): ("0x90", "1x90")}),
    case("TroupeDeadLetters", 1, "http:a has 7 dead letters", {"queue": "http:a"},
         {series("troupe_dead_letters", queue="http:a"): ("7x90", "7 stale"),
          series("troupe_dead_letters", queue="http:a", instance="b"): ("7x90", "7 stale"),
          alarm("dead_letters:http:a"): ACTIVE}),
    case("TroupeDeadLetterStoreFull", 0, "The dead-letter store is full", {},
         {alarm("dead_letters_full"): ACTIVE}),
    case("TroupeShardsWithoutLeader", 1, "3 shards have no leader", {},
         {series("troupe_cluster_shards_without_leader"): ("3x90", "3 0x90"),
          alarm("shard_without_leader"): ACTIVE}),
    case("TroupeNodeMissing", 2, "a hears of 2 nodes alone", NODE,
         {series("troupe_cluster_nodes_up"): ("2x90", "3x90"),
          series("troupe_cluster_nodes"): ("3x90", "3x90"), alarm("node_missing:c"): ACTIVE}),
    case("TroupeNodeDiskFull", 0, "The disk of node c is full", {"node": "c"},
         {series("troupe_cluster_node_disk_full", node="c"): ONE,
          alarm("node_disk_full:c"): ACTIVE}),
    case("TroupeNodeDiskSlow", 2, "The disk of node c is slow", {"node": "c"},
         {series("troupe_cluster_node_disk_slow", node="c"): ONE,
          alarm("node_disk_slow:c"): ACTIVE}),
    case("TroupeNodeSlow", 2, "Node c answers much later than the other nodes", {"node": "c"},
         {series("troupe_cluster_node_slow", node="c"): ONE, alarm("node_slow:c"): ACTIVE}),
    case("TroupeReplicaBehind", 5, "a is 11s behind c", NODE | {"node": "c"},
         {series("troupe_cluster_replica_lag_seconds", node="c"): ("11x90", "10x90")}),
    case("TroupeSiteLagging", 1, "The standby site lags", {},
         {alarm("site_lagging"): ("1x90", "1 stale"),
          series("troupe_site_active"): ("0x90", "0x90"),
          series("troupe_cluster_shards_without_leader"): ("3x90", "3x90")}),
    case("TroupeElections", 71, "a sees leaders change again and again", NODE,
         {series("troupe_cluster_terms_total"): ("0+4x90", "0+3x90"),
          series("troupe_uptime_seconds"): ("0+60x90", "0+60x90")}),
]


def firing(minute, *alerts):
    """The expectation that exactly these alerts fire, each given by its name and its instance."""
    return {"eval_time": f"{minute}m",
            "expr": 'count by (alertname, instance) (ALERTS{alertstate="firing"})',
            "exp_samples": [{"labels": f'{{alertname="{name}",instance="{node}"}}', "value": 1}
                            for name, node in alerts]}


def fired_until(minute, *names):
    """The expectation that exactly these alerts have fired until the minute."""
    return {"eval_time": f"{minute}m",
            "expr": 'group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[2h]))',
            "exp_samples": [{"labels": f'{{alertname="{x}"}}', "value": 1} for x in names]}


def notification(alert, minute, summary, labels):
    return {"alertname": alert, "eval_time": f"{minute}m", "exp_alerts": [{
        "exp_labels": labels | ALERTS[alert]["labels"],
        "exp_annotations": ALERTS[alert]["annotations"] | {"summary": summary}}]}


def scenario(name, samples, expressions, notifications=()):
    return {"name": name, "interval": "1m",
            "input_series": [{"series": x, "values": values} for x, values in samples.items()],
            "promql_expr_test": expressions, "alert_rule_test": list(notifications)}


class Promtool(unittest.TestCase):
    def promtool(self, *words, content):
        self.assertTrue(shutil.which("promtool"), "promtool is missing: install prometheus")
        with tempfile.TemporaryDirectory(prefix="troupe-test-") as folder:
            file = pathlib.Path(folder, "input.yml")
            file.write_text(json.dumps(content))
            answer = subprocess.run(["promtool", *words, file], capture_output=True, text=True,
                                    timeout=120)
        self.assertEqual(0, answer.returncode, answer.stdout + answer.stderr)

    def evaluate(self, *scenarios):
        self.promtool("test", "rules", content={
            "rule_files": [str(RULES)], "evaluation_interval": "1m", "tests": scenarios})

    def test_each_alert_has_a_case(self):
        self.assertCountEqual(ALERTS, [x[0] for x in CASES])

    def test_each_alert_fires_on_time_and_alone(self):
        self.evaluate(*(
            scenario(alert, {series("up"): "1x90"} | {x: rows[0] for x, rows in samples.items()},
                     [fired_until(minute + LATER, alert),
                      *([firing(minute - 1)] if minute else [])],
                     [notification(alert, minute, summary, labels)])
            for alert, minute, summary, labels, samples in CASES))

    def test_no_alert_fires_short_of_its_condition(self):
        self.evaluate(*(
            scenario(alert, {series("up"): "1x90"} | {x: rows[1] for x, rows in samples.items()},
                     [fired_until(minute + LATER)])
            for alert, minute, _, _, samples in CASES))

    def test_a_vanished_target_is_down_for_an_hour_or_until_it_returns(self):
        down = ("TroupeDown", "a")
        other = {series("up", instance="b"): "1x90"}
        self.evaluate(
            scenario("vanished", other | {series("up"): "1x4 stale"},
                     [firing(5), firing(63, down), firing(66)],
                     [notification("TroupeDown", 6, "a does not answer", NODE)]),
            scenario("down and then vanished", other | {series("up"): "0x4 stale"},
                     [firing(minute, down) for minute in (4, 5, 6)]),
            scenario("returned with other labels",
                     other | {series("up", revision="1"): "1x4 stale",
                              series("up", revision="2"): "_x8 1x80"},
                     [firing(7, down), firing(8)]))

    def test_a_job_without_targets_is_down(self):
        without_targets = ("Troupe does not answer", {"job": "troupe"})
        self.evaluate(
            scenario("never scraped", {series("up", job="other"): "1x90"}, [],
                     [notification("TroupeDown", 1, *without_targets)]),
            scenario("the only target has vanished", {series("up"): "1x4 stale"}, [],
                     [notification("TroupeDown", 6, "a does not answer", NODE),
                      notification("TroupeDown", 66, *without_targets)]))

    def test_the_scrape_configurations_in_the_first_lines_are_valid(self):
        static, key, kubernetes = (re.sub(r"(?m)^#   ", "", block) for block
                                   in re.findall(r"(?m)(?:^#   .*\n)+", RULES.read_text()))
        key = re.sub(r"/etc/[\w/-]+", str(RULES), key)  # The file has to exist.
        # Debian builds Prometheus without the discovery of Kubernetes.
        for text in (static, static + key,
                     static + re.sub(r" *kubernetes_sd_configs:.*\n", "", kubernetes)):
            self.promtool("check", "config",
                          content=yaml.safe_load(text) | {"rule_files": [str(RULES)]})

    def test_the_manuals_scaler_counts_a_backlog_once(self):
        page = (ROOT / "docs/operating/monitoring.md").read_text()
        trigger, = yaml.safe_load(re.search(r"(?s)```yaml\n(.*?)```", page)[1])["spec"]["triggers"]
        self.evaluate(scenario(
            "scaler",
            {series("troupe_group_backlog_messages", instance=node, group=group): values
             for node in "abc" for group, values in (("billing", "3000x5"), ("other", "9000x5"))},
            [{"eval_time": "1m", "expr": trigger["metadata"]["query"],
              "exp_samples": [{"labels": "{}", "value": 3000}]}]))

    def test_the_expressions_of_the_dashboard_are_valid(self):
        panels = json.loads((FOLDER / "grafana.json").read_text())["panels"]
        expressions = [target["expr"].replace("$__rate_interval", "5m")
                       for panel in panels for target in panel.get("targets", ())]
        self.promtool("check", "rules", content={"groups": [{"name": "dashboard", "rules": [
            {"record": f"panel:{i}", "expr": x} for i, x in enumerate(expressions)]}]})


if __name__ == "__main__":
    unittest.main()

"""The routes and commands for monitoring, settings, backups and the cluster."""

import socket

from tests.scale.caller import EVERY_CONNECTION, Caller
from tests.support.waiting import eventually


def monitoring(x: Caller) -> None:
    node = f"/nodes/{x.node_name}"
    x.get_each("/nodes", node, f"{node}/metrics", f"{node}/stats", f"{node}/links", "/metrics",
               "/stats", "/monitor", "/monitor_current", f"/monitor_current{node}", "/alarms",
               "/certificates", "/openapi.json", "/cluster", "/cluster/topology", "/move")
    x.get_each(*(f"/prometheus/{page}" for page in (
        "stats", "auth", "data_integration", "schema_validation", "message_transformation",
        "namespaced_stats", "topic_metrics")))
    for page in ("/status", "/ready", "/metrics"):
        x.http("GET", page)
    x.delete("/alarms")
    x.ctl_each("status", "metrics", "alarms", "hops", "certificates", "move status")


def settings(x: Caller) -> None:
    x.get_each("/configs", "/configs/mqtt", "/configs_changed", "/mqtt/topic_rewrite")
    for path, section in (("/mqtt/retainer", "retainer"), ("/mqtt/delayed", "delayed")):
        shown = x.get(path)
        with x.allowing(EVERY_CONNECTION):
            x.put(path, shown)
            x.post(f"/configs_reset/{section}")
    x.get("/configs_schema")
    with x.allowing(EVERY_CONNECTION):
        x.put("/configs/actors", {"credit": 65_535})
        x.put("/mqtt/topic_rewrite", x.get("/mqtt/topic_rewrite"))
        x.ctl_each("config set actors.credit 65534", "config reset actors --dry-run",
                   "config set actors.credit 9 --dry-run", "config reset actors")
    x.ctl_each("config changes", "log level", "log reopen")
    x.ctl("config diff", x.file("allow_anonymous = true\n"))
    with x.allowing(EVERY_CONNECTION):
        x.ctl("reload")


def listeners(x: Caller) -> None:
    path = "/listeners/tcp:extra"
    x.get_each("/listeners", "/listeners/tcp:default", "/listeners_status")
    x.ctl("listeners list")
    with x.allowing(EVERY_CONNECTION):
        x.post("/listeners", {"type": "tcp", "name": "extra", "bind": "127.0.0.1:0"})
        x.put(path, {"max_connections": 7})
        for action in ("stop", "start", "restart"):
            x.post(f"{path}/{action}")
        x.ctl_each("listeners stop tcp:extra", "listeners start tcp:extra")
        x.delete(path)


def traces(x: Caller) -> None:
    x.post("/trace", {"name": "t", "type": "topic", "topic": "site/+/traced"})
    x.api.ask("POST", "/publish", {"topic": "site/1/traced", "payload": "x"})
    x.put("/trace/t/stop")
    x.get_each("/trace", "/trace/t/log", "/trace/t/log_detail", "/trace/t/download")
    x.delete("/trace/t")
    x.ctl_each(f"trace start t --client {x.connected_device()}", "trace stop t", "trace list",
               "trace show t", "trace delete t")
    x.delete("/trace")


def backups(x: Caller) -> None:
    def is_done() -> bool:
        return all(row["state"] == "done" for row in x.api.get("/backups")["data"])

    x.post("/backups", {"name": "first"}, until=is_done)
    x.get_each("/backups", "/backup_schedule")
    x.delete("/backups/first")
    x.ctl("backups start --name second", until=is_done)
    x.ctl_each("backups list", "backups schedule", "backups delete second")
    x.ctl("backup", x.bank.directory / x.unique("backup"))


def cluster_status(x: Caller) -> None:
    x.get_each("/cluster/placement", "/cluster/split", "/cluster/version", "/cluster/drain",
               "/cluster/a/drain", "/sites", "/load_rebalance/status",
               "/load_rebalance/global_status", "/load_rebalance/availability_check")
    x.post("/cluster/split/preview", {"shards": 4})
    x.post("/cluster/finalize")
    x.put("/cluster/replicas", {"replicas": 3})
    x.put("/cluster/leader_zones", {"zones": ""})
    x.ctl_each("cluster status", "cluster shards", "cluster progress", "cluster version",
               "cluster finalize", "cluster replicas 3",
               "cluster leader-zones none", "site status")


def verification(x: Caller) -> None:
    x.post("/cluster/verify", until=lambda: not x.api.get("/cluster/verify")["running"])
    assert x.get("/cluster/verify")["last"]["result"] == "equal"
    x.ctl("cluster verify")


def drains(x: Caller) -> None:
    """Each drain is cancelled before it moves more than a few clients."""
    def is_idle() -> bool:
        return not any(x.api.get(f"/cluster/{node}/drain")["active"] for node in "abc")

    x.post("/cluster/a/drain", {"rate": 1})
    x.delete("/cluster/a/drain", until=is_idle)
    x.post("/cluster/rebalance", {"rate": 1})
    x.delete("/cluster/rebalance", until=is_idle)
    for process in ("/load_rebalance/a", "/load_rebalance/a/evacuation"):
        x.post(f"{process}/start", {"wait_health_check": "5m"})
        x.post(f"{process}/stop", until=is_idle)
    for process in ("drain", "rebalance"):
        x.ctl(f"cluster {process} --rate 1")
        x.ctl(f"cluster {process} --cancel", until=is_idle)


def membership(x: Caller) -> None:
    """The invited node is a socket of the test that never answers."""
    silent = x.cleanup.enter_context(socket.create_server(("127.0.0.1", 0)))
    address = f"127.0.0.1:{silent.getsockname()[1]}"

    def has_three_nodes() -> bool:
        return len(x.api.get("/cluster/topology")) == 3

    name = x.unique("d")
    x.put(f"/cluster/{name}/invite?address={address}&number={2 * x.runs + 10}")
    x.delete(f"/cluster/{name}/force_leave", until=has_three_nodes)
    name = x.unique("e")
    x.ctl(f"cluster join {2 * x.runs + 11} {name} {address}")
    x.ctl(f"cluster remove {name}", until=has_three_nodes)
    leader = x.bank.cluster.leaders()[0]
    x.ctl_each(f"cluster transfer {leader}", f"cluster transfer {leader} --back")
    eventually(lambda: x.bank.cluster.leaders().get(0))


CASES = (monitoring, settings, listeners, traces, backups)
CLUSTER_CASES = (cluster_status, verification, drains, membership)

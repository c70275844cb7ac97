"""Calculates the sizing table of docs/reference/benchmarks.md from measured costs."""

import dataclasses
import statistics

from bench_fleet import MESSAGE_INTERVAL_S, PAYLOAD_BYTES
from bench_report import rounded
from bench_rows import TROUPE, Result, bytes_per
from bench_scaling import THREE, median_of

HEADING = "Sizing"
REPLICAS = 3
DAY_S = 86_400

TEXT = f"""\
**This table is calculated, not measured.** It multiplies the costs per operation of the sections
above, and the fleet is the largest cluster that was run. Each device is connected with TLS, has a
durable session with one exact filter, and sends one stored message of {PAYLOAD_BYTES} bytes a \
minute.
Each shard has three replicas, so a storing node holds 3/N of the shards. Without edge nodes, the
storing nodes also carry the load of the edges."""

METHOD = """\
- Connections are spread over the nodes that take clients, with one of those nodes down.
- Memory is that of an idle node of the fleet, plus its bytes per connection. A node that takes
  clients adds the difference between an idle TLS and an idle TCP connection. Add memory for the
  kernel's socket buffers and for queued messages.
- Cores are the message rate times the CPU per message. The lower figure of a storing node is
  that of full load, where log entries are full. The higher one is that of the fleet, where most
  messages have an entry of their own.
- The backlog is a day of log bytes, which a node needs if no subscriber reads for a day.
- A reconnect costs the CPU of a TLS reconnect on an edge, with X25519, on both kinds of node."""


@dataclasses.dataclass(frozen=True)
class Plan:
    devices: int
    storing: int
    edges: int


PLANS = (Plan(100_000, 3, 0), Plan(2_000_000, 5, 0), Plan(20_000_000, 9, 20))


@dataclasses.dataclass(frozen=True)
class Costs:
    """CPU is that of all nodes of a role. Bytes are those of a node with all shards."""

    fleet: Result
    tls_bytes: float  # that a TLS connection takes more
    full_load_cpu_us: float
    reconnect_cpu_us: float


def measured_costs(whole: dict) -> Costs | None:
    """Reads the raw rounds of all sections. Returns None if a row has not been measured."""
    def rounds(section: str | None, row: str) -> list[Result]:
        stored = whole.get(section, {}) if section else whole
        return stored.get("rows", {}).get(row, {}).get("rounds", {}).get(TROUPE, [])

    found = (rounds("fleet", "fleet"), rounds(None, "idle"), rounds("doors", "tls-idle"),
             rounds("cluster", "cluster-scale-durable"), rounds("cluster", "cluster-scale-edges"))
    if not all(found):
        return None
    fleet, tcp, tls, durable, edges = found
    tcp_bytes, tls_bytes = (statistics.median(map(bytes_per("connection"), x)) for x in (tcp, tls))
    return Costs(fleet[0], tls_bytes - tcp_bytes, median_of(THREE, "cpu_us")(durable[0]),
                 sum(median_of("edges", key)(edges[0])
                     for key in ("storing_cpu_us", "edge_cpu_us")))


def column(plan: Plan, costs: Costs) -> dict[str, str]:
    storing, edge = costs.fleet["storing"], costs.fleet["edge"]
    share = REPLICAS / plan.storing
    rate = plan.devices / MESSAGE_INTERVAL_S
    client_nodes = (plan.edges or plan.storing) - 1
    connections = plan.devices / client_nodes
    client_bytes = connections * (edge["bytes_per_connection"] + costs.tls_bytes)
    client_cores = rate * edge["cpu_us_per_message"] / 1e6 / client_nodes
    memory = storing["idle_bytes"] + plan.devices * share * storing["bytes_per_connection"]
    # The figure of full load includes the work for clients.
    low = rate * costs.full_load_cpu_us / 1e6 / plan.storing
    high = rate * storing["cpu_us_per_message"] / 1e6 / plan.storing
    if not plan.edges:
        memory += client_bytes
        high += client_cores
    log_bytes_per_s = rate * share * storing["log_bytes_per_message"]
    session_bytes = plan.devices * share * storing["disk_bytes"] / costs.fleet["sessions"]

    def of_edge(value: float) -> str:
        return rounded(value if plan.edges else None, 2)
    return {"Storing nodes": str(plan.storing),
            "Edge nodes": str(plan.edges),
            "Messages per second": rounded(rate),
            "Connections per node that takes clients": rounded(connections),
            "Storing node: memory, GB": rounded(memory / 1e9, 2),
            "Storing node: cores": f"{rounded(low, 2)} to {rounded(high, 2)}",
            "Storing node: log writes, MB/s": rounded(log_bytes_per_s / 1e6, 2),
            "Storing node: disk for sessions, GB": rounded(session_bytes / 1e9, 2),
            "Storing node: disk for a day's backlog, GB": rounded(log_bytes_per_s * DAY_S / 1e9, 2),
            "Edge node: memory, GB": of_edge((edge["idle_bytes"] + client_bytes) / 1e9),
            "Edge node: cores": of_edge(client_cores),
            "All devices reconnect: core-seconds of all nodes":
                rounded(plan.devices * costs.reconnect_cpu_us / 1e6, 2)}


def render_sizing(costs: Costs) -> str:
    columns = [column(plan, costs) for plan in PLANS]
    table = [["Devices", *(f"{plan.devices:,}" for plan in PLANS)],
             *([title, *(x[title] for x in columns)] for title in columns[0])]
    head, *lines = ("| " + " | ".join(cells) + " |" for cells in table)
    return "\n".join([f"## {HEADING}", "", TEXT, "", head, "|---" * len(table[0]) + "|", *lines,
                      "", METHOD])

"""Calculates the sizing table of docs/reference/benchmarks.md from the figures of that page."""

import dataclasses

import bench_published as page
from bench_fleet import FULL, PAYLOAD_BYTES, STEP_FIGURES
from bench_report import rounded

HEADING = "Sizing"
REPLICAS = 3
DAY_S = 86_400
MESSAGE_INTERVAL_S = 60  # of each device
COMMAND_INTERVAL_S = 600  # of each device
NODE_CORES = 8
ARGON2ID_LOGIN_S = 0.045  # of CPU, with the default cost
USER_BYTES = 500  # the limit that tests/cli/import_users_test.py checks
USERS_MAX = 4_000_000  # of the built-in database; see ADR 84
UTILIZATION = 0.7  # of the cores, with one node down

TEXT = f"""\
**This table is calculated, not measured.** It multiplies the costs per operation of the sections
above, and the fleet is the largest cluster that was run. Each device is one of that fleet, and is
connected with TLS. It sends one stored message of {PAYLOAD_BYTES} \
bytes a minute,
and gets a command every ten minutes. More than three storing nodes need
[several shards](../concepts/shards.md) and the topic key `cmd/+`, and each then holds 3/N of the
data. Without edge nodes, the storing nodes also carry the load of the edges."""

METHOD = f"""\
- Connections are spread over the nodes that take clients, with one of those nodes down.
- Memory is that of a node of the fleet, adjusted by its bytes per connection and per further
  wildcard filter. A node that takes clients adds the difference between an idle TLS and an idle TCP
  connection. A machine has at least twice that, for socket buffers and queued messages.
- Cores follow from the fleet's CPU per delivered message, and a command counts as a message.
  Below the fleet's lower rate, the cores of that rate count. Between its rates they are
  interpolated, and above them they grow in proportion, although larger batches cost less.
- The cores include headroom: with one node of a kind down, the others are {UTILIZATION:.0%} busy.
- Devices need disk in proportion to the fleet. The backlog is a day of log bytes, which a node
  needs if no subscriber reads for a day.
- A reconnect costs the CPU of a return to another node, plus that of a TLS reconnect on an edge.
  The shorter time assumes that all cores of all nodes share this work.
- The reconnect times hold for certificates and for `sha256` passwords. With argon2id, the default
  [hash](../operating/passwords.md#choose-the-hash-for-a-fleet), a login adds \
{ARGON2ID_LOGIN_S * 1000:.0f} ms on one thread of each node."""


@dataclasses.dataclass(frozen=True)
class Plan:
    devices: int
    storing: int
    edges: int
    shards: int

    def with_one_shard(self) -> "Plan":
        """The other nodes become edge nodes, as in the measured fleet."""
        return Plan(self.devices, REPLICAS, self.storing + self.edges - REPLICAS, 1)


# Each of these applies only if one shard does not serve its devices.
PLANS = (Plan(100_000, 3, 0, 16), Plan(500_000, 3, 0, 16), Plan(2_000_000, 6, 0, 16),
         Plan(20_000_000, 9, 20, 64))

# The section, load and measure of each figure that the table needs.
SOURCES: dict[str, tuple[str | None, str, str]] = {
    "message_log_bytes": ("fleet", "Storing node", "log bytes per message"),
    "storing_disk_mb": ("fleet", "Storing node", "disk, MB"),
    "return_us": ("traffic", page.RETURN, page.DEVICE_CPU),
    "returns_per_s": ("traffic", page.RETURN, page.DEVICE_RATE),
    "tcp_bytes": (None, "10,000 idle connections", page.MEMORY),
    "tls_bytes": ("doors", "10,000 idle TLS connections", page.MEMORY),
    "filter_bytes": ("durable", "1,000,000 offline wildcard filters",
                     "memory per filter beyond caches, bytes"),
    "tls_us": ("cluster", "TLS reconnects on edge nodes", "CPU of the edge nodes per client, µs"),
    "storing_mb": ("fleet", "Storing node", "memory, MB"),
    "storing_connection_bytes": ("fleet", "Storing node",
                                 "memory per connection on an edge, bytes"),
    "edge_mb": ("fleet", "Edge node", "memory, MB"),
    "edge_connection_bytes": ("fleet", "Edge node", page.MEMORY),
    "peak_busiest_us": ("fleet", page.FLEET_PEAK, STEP_FIGURES["busiest_us"]),
    **{f"{step}_{key}": ("fleet", load, STEP_FIGURES[key])
       for step, load in zip(("lower", "higher"), page.FLEET_STEPS)
       for key in ("deliveries_per_s", "storing_us", "edge_us")}}

Costs = dict[str, float]  # by the keys of SOURCES


def measured_costs(texts: dict[str, str]) -> Costs | None:
    """Reads the page's sections, by heading. Returns None if a figure has not been measured."""
    costs = {}
    for key, (section, load, measure) in SOURCES.items():
        rest = texts.get(page.SECTIONS[section].heading, "").partition(f"| {load} | {measure} | ")
        figure = rest[2].partition(" ")[0]
        if figure not in ("", "-"):
            costs[key] = float(figure.replace(",", ""))
        elif not key.startswith("higher_"):
            return None
    return costs


def busy_cores(role: str, rate: float, costs: Costs) -> float:
    """Of all storing or all edge nodes, at `rate` messages a second."""
    low_rate, high_rate = costs["lower_deliveries_per_s"], costs.get("higher_deliveries_per_s", 0)
    low = low_rate * costs[f"lower_{role}_us"] / 1e6
    if rate <= low_rate or high_rate <= low_rate:
        return low * max(1, rate / low_rate)
    high = high_rate * costs[f"higher_{role}_us"] / 1e6
    if rate >= high_rate:
        return high * rate / high_rate
    return low + (high - low) * (rate - low_rate) / (high_rate - low_rate)


def one_shard_rate(costs: Costs) -> float:
    """The messages a second that make the leader's busiest thread as busy as is planned."""
    return UTILIZATION * 1e6 / costs["peak_busiest_us"]


def one_shard_devices(costs: Costs) -> float:
    """Rounded down. A fleet beyond the measured one is not promised."""
    per_device = 1 / MESSAGE_INTERVAL_S + 1 / COMMAND_INTERVAL_S
    return min(FULL.sessions, one_shard_rate(costs) / per_device // 100_000 * 100_000)


def machine(cores: float, memory_bytes: float) -> str:
    """The next usual size, with as much memory again for socket buffers, queues and file caches."""
    def doubled(least: int, needed: float) -> int:
        return least if least >= needed else doubled(2 * least, needed)
    count = doubled(4, cores)
    return f"{count} cores, {doubled(2 * count, 2 * memory_bytes / 1e9)} GB"


def column(plan: Plan, costs: Costs) -> dict[str, str]:
    share = REPLICAS / plan.storing
    rate, command_rate = plan.devices / MESSAGE_INTERVAL_S, plan.devices / COMMAND_INTERVAL_S
    client_nodes = (plan.edges or plan.storing) - 1
    connections = plan.devices / client_nodes
    client_bytes = connections * (costs["edge_connection_bytes"] + costs["tls_bytes"]
                                  - costs["tcp_bytes"])
    edge_idle_bytes = (costs["edge_mb"] * 1e6
                       - FULL.per_edge(FULL.connections) * costs["edge_connection_bytes"])
    edge_cores = busy_cores("edge", rate + command_rate, costs) / client_nodes / UTILIZATION
    memory = (costs["storing_mb"] * 1e6
              + max(0, plan.devices - FULL.sessions) * costs["filter_bytes"]
              + (plan.devices * share - FULL.connections) * costs["storing_connection_bytes"]
              + (0 if plan.edges else client_bytes))
    cores = (busy_cores("storing", rate + command_rate, costs) / (plan.storing - 1) / UTILIZATION
             + (0 if plan.edges else edge_cores))
    log_bytes_per_s = (rate + command_rate) * costs["message_log_bytes"] * share
    device_bytes = costs["storing_disk_mb"] * 1e6 * plan.devices / FULL.sessions * share
    reconnect_core_s = plan.devices * (costs["return_us"] + costs["tls_us"]) / 1e6
    user_bytes = plan.devices * USER_BYTES if plan.devices <= USERS_MAX else 0

    def of_edge(value: float) -> str:
        return rounded(value if plan.edges else None, 2)
    return {"Storing nodes": str(plan.storing),
            "Edge nodes": str(plan.edges),
            "Shards": str(plan.shards),
            "Storing node: machine": machine(cores, memory + user_bytes),
            "Edge node: machine": machine(edge_cores, edge_idle_bytes + client_bytes + user_bytes)
            if plan.edges else "-",
            "Messages per second": rounded(rate),
            "Commands per second": rounded(command_rate),
            "Connections per node that takes clients": rounded(connections),
            "Storing node: memory, GB": rounded(memory / 1e9, 2),
            "Storing node: cores": rounded(cores, 2),
            "Storing node: log writes, MB/s": rounded(log_bytes_per_s / 1e6, 2),
            "Storing node: disk for devices, GB": rounded(device_bytes / 1e9, 2),
            "Storing node: disk for a day's backlog, GB": rounded(log_bytes_per_s * DAY_S / 1e9, 2),
            "Edge node: memory, GB": of_edge((edge_idle_bytes + client_bytes) / 1e9),
            "Edge node: cores": of_edge(edge_cores),
            "All devices reconnect: core-seconds of all nodes": rounded(reconnect_core_s, 2),
            f"All devices reconnect: seconds with {NODE_CORES} cores per node":
                rounded(reconnect_core_s / NODE_CORES / (plan.storing + plan.edges), 2),
            "All devices reconnect: seconds at the measured rate, without TLS":
                rounded(plan.devices / costs["returns_per_s"], 2),
            "All devices log in with argon2id: further seconds":
                rounded(connections * ARGON2ID_LOGIN_S, 2),
            "Each node: further memory for built-in users with two ACL rules, GB":
                rounded(user_bytes / 1e9 or None, 2)}


def render_sizing(costs: Costs) -> str:
    devices_max = one_shard_devices(costs)
    columns = [column(plan.with_one_shard() if plan.devices <= devices_max else plan, costs)
               for plan in PLANS]
    one_shard = (f"- One shard serves {rounded(one_shard_rate(costs), 2)} messages a second, or "
                 f"{rounded(devices_max, 2)} of these devices. Its leader's busiest thread\n"
                 f"  is then {UTILIZATION:.0%} busy, at the cost of the fleet's peak, and with the "
                 "processor of that run.")
    table = [["Devices", *(f"{plan.devices:,}" for plan in PLANS)],
             *([title, *(x[title] for x in columns)] for title in columns[0])]
    head, *lines = ("| " + " | ".join(cells) + " |" for cells in table)
    return "\n".join([f"## {HEADING}", "", TEXT, "", head, "|---" * len(table[0]) + "|", *lines,
                      "", one_shard, METHOD])

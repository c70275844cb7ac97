"""The figures and texts of docs/reference/benchmarks.md.

The page shows only figures that help a user to choose a broker or to size a machine, and all of
them must be measured in about an hour on two cores.
"""

import dataclasses
from collections.abc import Callable

from bench_access_rows import access_rows
from bench_cluster_rows import cluster_rows
from bench_devices_rows import devices_rows
from bench_doors_rows import door_rows
from bench_durable_rows import durable_rows
from bench_fleet import PEAK_FIGURES, RETURN_FIGURES, SECONDS, STEP_FIGURES, fleet_rows
from bench_http_rows import http_rows
from bench_other import OTHER, rows_beside_other
from bench_rows import Row, rows
from bench_rules_rows import rules_rows
from bench_traffic_rows import disk_rows, traffic_rows


@dataclasses.dataclass(frozen=True)
class Line:
    row: str  # the name of a Row
    figure: int  # the index of one of its figures
    load: str
    measure: str
    chart_label: str = ""  # set for a headline row


@dataclasses.dataclass(frozen=True)
class Section:
    heading: str
    text: str
    peer: str  # empty if Troupe runs alone
    rows: Callable[[], list[Row]]
    lines: tuple[Line, ...]
    rounds: int = 3
    seconds: float = 5  # of a continuous load or a flood
    once: tuple[str, ...] = ()  # further rows that get one round, because it takes minutes

    def published(self, known: list[Row]) -> list[Row]:
        return [dataclasses.replace(row, once=row.once or row.name in self.once)
                for row in known if any(x.row == row.name for x in self.lines)]


INTRODUCTION = """\
# Benchmarks

These figures help you to compare Troupe with other brokers and to size a machine.
`./dev bench page` writes this page, so do not edit it. The command in each section measures its
rows and further ones, and [bench/README.md](../../bench/README.md) has the method.

The broker, the load generator and any database share one machine. Troupe and its peer run the same
load in turn, and the ratio is Troupe's result divided by the peer's. A result is the median of the
rounds. A *pair* is one publisher with one subscriber, and payloads have 64 bytes unless stated."""

METHOD = """\
Troupe has one shard, its default, unless a section names more. It is the program of `./dev run`
unless the next line names another build. Each section gives its rounds and the seconds of a
continuous load. Faults, the reconnect storm and the rows of memory per connection or filter get one
round."""

PER_CPU = "deliveries per CPU-second"
PAUSE = "longest wait for PUBACK, s"
MEMORY = "memory per connection, bytes"
BUSY = "100 publishers, 20 in flight each"
RATE = "messages per second"
FIRST_CONNECT = "First connect"
FLEET_STEPS = ("Lower rate", "Higher rate")
FLEET_PEAK = "Peak"
RETURN = "Return to another node"
DEVICE_CPU = "CPU of all nodes per device, µs"
DEVICE_LOG = "log bytes of all nodes per device"
DEVICE_RATE = "devices per second"
DELIVERY_RATE = "deliveries per second"
PEAK_MEMORY = "peak memory of a node, MB"


def paced_lines(row: str, load: str) -> tuple[Line, ...]:
    return (Line(row, 0, load, "CPU of all nodes per message, µs"),
            Line(row, 1, load, "median latency, ms"), Line(row, 2, load, "p99 latency, ms"))


def fleet_step_lines(step: int) -> list[Line]:
    return [Line("fleet", figure, FLEET_STEPS[step], measure) for figure, (key, measure)
            in enumerate(STEP_FIGURES.items(), 13 + step * len(STEP_FIGURES)) if key != "p99_ms"]


def fleet_return_lines() -> list[Line]:
    return [Line("fleet", figure, "Devices return", measure) for figure, measure
            in enumerate(RETURN_FIGURES.values(), 13 + 2 * len(STEP_FIGURES))]


def fleet_peak_lines() -> list[Line]:
    return [Line("fleet", figure, FLEET_PEAK, STEP_FIGURES[key]) for figure, key
            in enumerate(PEAK_FIGURES, 13 + 2 * len(STEP_FIGURES) + len(RETURN_FIGURES))]


SECTIONS: dict[str | None, Section] = {
    "traffic": Section(
        "The load of a fleet",
        """\
`./dev bench traffic` runs three nodes with default settings, MQTT 3.1.1, QoS 1 and 256 bytes.
Troupe syncs each message to disk before its PUBACK. Latency runs from publish to delivery.

- *Uplink* is 10,000 devices with a topic each, to a durable shared group of six members.
- *Pictures* are 200 KB each, from 500 devices to the same group.
- *Commands* go to devices that each have a durable session and the filter `cmd/{id}/#`.
  3,000 such devices with a Will connect and subscribe, and then return to another node.
- In a *flood*, each device has 20 messages in flight, beside nine *probes* that publish once a
  second.
- RabbitMQ also syncs before its PUBACK, with a quorum queue of three replicas for each session.
  It gets only the commands, because it has no shared subscriptions.""",
        "", traffic_rows, (
            *paced_lines("uplink-5000", "Uplink, 5,000 messages/s"),
            *paced_lines("few-paced", "Commands to 100 devices, 200 messages/s"),
            Line("few-steady", 5, "Commands to 100 devices, best steady rate", DELIVERY_RATE),
            Line("arrive-first", 0, FIRST_CONNECT, DEVICE_CPU),
            Line("arrive-first", 9, FIRST_CONNECT, DEVICE_LOG),
            Line("arrive-again", 0, RETURN, DEVICE_CPU),
            Line("arrive-again", 5, RETURN, DEVICE_RATE),
            Line("steady-uplink", 5, "Uplink, best steady rate", DELIVERY_RATE),
            Line("single-steady-uplink", 5, "Uplink, best steady rate, one node", DELIVERY_RATE),
            Line("flood-uplink", 5, "Uplink, flood", DELIVERY_RATE),
            Line("flood-uplink", 8, "Uplink, flood", "p99 PUBACK of a probe, ms"),
            Line("flood-uplink", 3, "Uplink, flood", PEAK_MEMORY),
            Line("flood-uplink", 9, "Uplink, flood", "messages lost"),
            Line("flood-pictures", 5, "Pictures, flood", DELIVERY_RATE),
            Line("flood-pictures", 3, "Pictures, flood", PEAK_MEMORY)),
        seconds=10),
    "disks": Section(
        "Slow disks",
        """\
`./dev bench disks` repeats loads of the fleet while each sync takes 4 ms or 1 ms longer, as on a
SAN or a cloud disk. A preloaded library adds that time, to RabbitMQ too. A message waits for the
rest of the sync that is under way, and then for its own.""",
        "", disk_rows, tuple(
            Line(row.name, 1, row.title[0].upper() + row.title[1:], "median latency, ms")
            for row in disk_rows())),
    None: Section(
        "Single node, in memory",
        "`./dev bench single` uses transient sessions. Mosquitto runs without its queue limit\n"
        "and log.",
        "Mosquitto", rows, (
            Line("pairs-64-q0", 0, "50 pairs, QoS 0", PER_CPU, chart_label="QoS 0"),
            Line("pairs-64-q1", 0, "50 pairs, QoS 1", PER_CPU, chart_label="QoS 1"),
            Line("fan-in", 0, "1,000 publishers to 1 subscriber, QoS 1", PER_CPU,
                 chart_label="Fan-in"),
            Line("fan-out-q1", 0, "1 publisher to 1,000 subscribers, QoS 1", PER_CPU,
                 chart_label="Fan-out"),
            Line("paced-q1", 0, "5,000 messages/s, QoS 1", "p99 latency, µs"),
            Line("paced-q1", 1, "5,000 messages/s, QoS 1", "CPU per delivery, µs"),
            Line("idle", 0, "10,000 idle connections", MEMORY),
            Line("filters", 0, "1,000,000 topic filters", "memory per filter, bytes"),
            Line("idle-200k", 1, "200,000 connections, 20,000 messages/s", MEMORY)),
        once=("filters",)),
    OTHER: Section(
        "Single node, on one core",
        "`./dev bench --other` pins Troupe and a broker that was built from its source to the\n"
        "same core. Each has one thread for its clients.",
        "Other broker", lambda: rows_beside_other(rows()), (
            Line("pairs-64-q0", 0, "50 pairs, QoS 0", PER_CPU),
            Line("pairs-64-q1", 0, "50 pairs, QoS 1", PER_CPU),
            Line("fan-in", 0, "1,000 publishers to 1 subscriber, QoS 1", PER_CPU),
            Line("idle", 0, "10,000 idle connections", MEMORY))),
    "durable": Section(
        "Single node, on disk",
        "`./dev bench durable` publishes to offline sessions with fsync. Mosquitto does not sync\n"
        "before it acknowledges, so there is no peer.",
        "", durable_rows, (
            Line("durable-acks", 0, BUSY, "PUBACKs per second"),
            Line("durable-latency", 1, "1 publisher, 1 in flight", "median PUBACK latency, µs"),
            Line("durable-wildcards", 0, "1,000,000 offline wildcard filters",
                 "memory per filter beyond caches, bytes"))),
    "doors": Section(
        "TLS, WebSocket and ACL",
        "`./dev bench doors` uses TLS 1.3 with ECDSA P-256 certificates and X25519. In a relative\n"
        "row, each broker is compared with itself. During the reconnect storm, 200 other clients\n"
        "publish.",
        "Mosquitto", door_rows, (
            Line("tls-idle", 0, "10,000 idle TLS connections", MEMORY),
            Line("tls-pairs", 0, "50 pairs over TLS, QoS 1", "throughput relative to TCP"),
            Line("ws-pairs", 0, "50 pairs over WebSocket, QoS 1", "throughput relative to TCP"),
            Line("tls-storm", 3, "15,000 TLS clients reconnect", "time until all are served, s"),
            Line("tls-storm", 5, "15,000 TLS clients reconnect", "CPU per client, µs"),
            Line("tls-storm", 1, "15,000 TLS clients reconnect", "p99 latency of others, ms"),
            Line("acl-pairs", 0, "50 pairs, 10,000 ACL rules", "throughput relative to no ACL")),
        once=("tls-storm",)),
    "cluster": Section(
        "Cluster",
        "`./dev bench cluster` runs three nodes that share one machine's cores and disk. Each\n"
        "fault hits every node in turn while 48 clients publish. Six nodes get twice the clients\n"
        "of three, and in that row both clusters have 16 shards.",
        "", cluster_rows, (
            Line("cluster-acks", 0, BUSY, "PUBACKs per second"),
            Line("cluster-acks", 1, BUSY, "throughput relative to one node"),
            Line("cluster-kill", 1, "A node is killed", PAUSE),
            Line("cluster-stop", 1, "A node hangs", PAUSE),
            Line("cluster-cut", 1, "A node is partitioned", PAUSE),
            Line("cluster-scale-durable", 2, "Stored messages, full load",
                 "busiest node's CPU per message, 6 nodes relative to 3"),
            Line("cluster-scale-edges", 2, "TLS reconnects on edge nodes",
                 "CPU of the edge nodes per client, µs"))),
    "fleet": Section(
        "Fleet",
        "`./dev bench fleet` runs three storing nodes and eleven edge nodes. Each device has a\n"
        "registry entry, a retained status, and a session with three subscriptions and a Will. A\n"
        "tenth of them return to the edges from new addresses without TLS, while a till pays\n"
        "every 10 ms. Once the compactions have ended, they send each other 256 bytes at QoS 1,\n"
        "at two rates in turn. Meanwhile, 1,000 commands wait for offline devices. Disk is read\n"
        "before the return, and memory after the lower rate. At the end, a peak of 20 seconds\n"
        "offers more messages than the machine can carry, up to 36,700 a second.",
        "", fleet_rows, (
            Line("fleet", 0, "Cluster", "stored sessions"),
            Line("fleet", 1, "Cluster", "connections"),
            Line("fleet", 3, "Cluster", "messages lost"),
            Line("fleet", 5, "Cluster", "time until all devices are connected, s"),
            Line("fleet", 6, "Storing node", "memory, MB"),
            Line("fleet", 7, "Storing node", "disk, MB"),
            Line("fleet", 8, "Storing node", "memory per connection on an edge, bytes"),
            Line("fleet", 9, "Storing node", "log bytes per message"),
            Line("fleet", 10, "Edge node", "memory, MB"),
            Line("fleet", 12, "Edge node", MEMORY),
            *fleet_return_lines(), *fleet_step_lines(0), *fleet_step_lines(1),
            *fleet_peak_lines()),
        rounds=1, seconds=SECONDS),
    "http": Section(
        "HTTP",
        "`./dev bench http` uses persistent connections.",
        "", http_rows, (
            Line("http-publish", 0, "`POST /publish`, QoS 1", "requests per CPU-second"),
            Line("http-consume", 0, "Fetch and acknowledge, 100 each", RATE)),
        seconds=8),
    "rules": Section(
        "Rules",
        "`./dev bench rules` publishes 1,000,000 JSON messages of 256 bytes at QoS 1, and\n"
        "measures until the target has acknowledged the last one.",
        "", rules_rows, (
            Line("rules-evaluate", 1, "`SELECT` with one comparison", "speed relative to jq"),
            Line("rules-validate", 0, "Validating 256 bytes with a JSON Schema",
                 "CPU per message, µs"),
            Line("rules-postgresql", 2, "PostgreSQL, exactly once", RATE),
            Line("rules-kafka", 0, "Kafka", RATE)),
        rounds=1),
    "access": Section(
        "Logins and encryption",
        "`./dev bench access` gives each login its own database row, so that none is cached.",
        "", access_rows, (
            Line("access-postgresql", 0, "15,000 logins through PostgreSQL", "time, s"),
            *(Line("access-encryption", figure, f"Encryption at rest with {cipher}",
                   "PUBACKs per CPU-second relative to plain")
              for figure, cipher in enumerate(("AES-256", "SM4"))))),
    "devices": Section(
        "Devices",
        "`./dev bench devices` updates shadows with 200 bytes.",
        "", devices_rows, (
            Line("devices-shadows", 0, "Shadows, one node", "updates per second"),
            Line("devices-job", 0, "A job for 100,000 devices", "time to queue, s"))),
}

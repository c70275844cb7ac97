"""The rows of `./dev bench traffic`: very many devices that each send rarely, and two floods."""

import dataclasses
import math
import re

from bench_rows import OLD, RUNNING, TROUPE, Figure, Result, Row
from bench_traffic import measure_arrivals, measure_flood, measure_messages, measure_returns

UPLINK = "uplink --devices 10000"
PICTURES = "uplink --devices 500 --payload 200000"
STEADY_UPLINK = f"{UPLINK} --undelivered 2000"
STEADY_PICTURES = f"{PICTURES} --undelivered 48"
BYSTANDERS = "--idle 300 --probes 9 --keep-alive 10 --drain 10"
ARRIVE = "arrive --devices 3000"

Targets = tuple[float | None, float | None]  # must and aim
NONE: Targets = (None, None)


def value(title: str, *path: str, targets: Targets = NONE, unit: float = 1, digits: int = 0,
          higher_is_better: bool = False) -> Figure:
    def read(result: Result) -> float:
        for key in path[:-1]:
            result = result[key]
        # A latency without a sample is unknown, and must not pass for a perfect one.
        return result[path[-1]] / unit if result.get("count", 1) else math.nan
    return Figure(title, read, *targets, ratio=False, higher_is_better=higher_is_better,
                  digits=digits)


def latency(title: str, group: str, key: str, must: float | None = None) -> Figure:
    return value(f"{key} {title}, ms", group, key, targets=(must, must), unit=1e3, digits=1)


def cost_figures(cpu_us: Targets = NONE, p50_ms: float | None = None, p99_ms: float | None = None,
                 entries: float | None = None, syncs: float | None = None) -> tuple[Figure, ...]:
    return (value("CPU of all nodes, us", "broker", "cpu_us_per_operation", targets=cpu_us),
            latency("latency", "latency_us", "p50", p50_ms),
            latency("latency", "latency_us", "p99", p99_ms),
            latency("PUBACK", "puback_latency_us", "p50"),
            latency("PUBACK", "puback_latency_us", "p99"),
            value("operations per second", "operations_per_s"),
            value("log entries", "each", "entries", targets=(entries, entries), digits=2),
            value("syncs", "each", "syncs", targets=(syncs, syncs), digits=2),
            value("bytes on the links", "each", "link_bytes"),
            value("bytes in the logs", "each", "log_bytes"))


def share_of(key: str, title: str, must: float) -> Figure:
    def read(result: Result) -> float:
        return result["operations_per_s"] / result[key] if result[key] else math.nan
    return Figure(title, read, must, must, ratio=False, digits=2)


FLOOD_FIGURES = (
    value("clients disconnected", "disconnects", targets=(0, 0)),
    value("elections", "elections", targets=(0, 0)),
    value("feed gaps", "feed_gaps", targets=(0, 0)),
    Figure("peak memory of a node, MB", lambda result: max(result["peak_resident_bytes"]) / 1e6,
           1000, 1000, ratio=False, higher_is_better=False),
    value("acknowledgements per second", "acknowledged_per_s"),
    value("deliveries per second", "operations_per_s"),
    share_of("acknowledged_per_s", "deliveries per acknowledgement", 0.8),
    share_of("steady_per_s", "deliveries relative to the steady rate", 0.6),
    value("p99 PUBACK of a probe, ms", "probe_latency_us", "p99", targets=(1000, 100), unit=1e3),
    value("messages lost", "lost", targets=(0, 0)))


def traffic_rows() -> list[Row]:
    """The CPU targets are for three nodes on two cores."""
    def row(name: str, title: str, command: str, figures: tuple[Figure, ...]) -> Row:
        quick = re.sub(r"--(devices|idle) (\d+)0\b", r"--\1 \2", command)  # a tenth of them
        return Row(name, title, command, figures, brokers=(TROUPE, OLD, RUNNING), quick=quick,
                   measure=measure_messages)

    def flood(name: str, title: str, command: str, steady: str) -> Row:
        return dataclasses.replace(row(name, title, f"{command} {BYSTANDERS}", FLOOD_FIGURES),
                                   measure=measure_flood, beside=steady)

    def arrival(name: str, title: str, command: str, cpu_us: Targets, returns: bool) -> Row:
        return dataclasses.replace(row(name, title, command, cost_figures(cpu_us)),
                                   measure=measure_returns if returns else measure_arrivals)

    costs = [
        row("uplink-1000", "uplink, 1,000 messages/s", f"{UPLINK} --rate 1000",
            cost_figures((829, 452), 6, 30, entries=3.5, syncs=1.5)),
        row("uplink-5000", "uplink, 5,000 messages/s", f"{UPLINK} --rate 5000",
            cost_figures((211, 120), 10, 40)),
        row("uplink-qos0", "uplink at QoS 0, 5,000 messages/s", f"{UPLINK} --rate 5000 --qos 0",
            cost_figures((143, 82))),
        # The 48 topics are in nearly all of the 16 shards, and so have leaders on every node.
        row("lone", "one message at a time", "uplink -n 48 --undelivered 1", cost_figures()),
        row("commands", "commands to 5,000 sessions, 2,000 a second",
            "commands --devices 5000 --rate 2000 --inflight 100", cost_figures((453, 264))),
        arrival("arrive-first", "first connect", ARRIVE, (1244, 622), returns=False),
        arrival("arrive-again", "return to another node", ARRIVE, (1097, 526), returns=True),
        arrival("arrive-exact", "return with an exact filter", f"{ARRIVE} --exact", (383, 240),
                returns=True)]
    steady = [
        row("steady-uplink", "uplink, best steady rate", STEADY_UPLINK, cost_figures()),
        row("steady-pictures", "pictures, best steady rate", STEADY_PICTURES, cost_figures())]
    floods = [
        flood("flood-uplink", "flood of the uplink", UPLINK, STEADY_UPLINK),
        flood("flood-pictures", "flood of pictures", PICTURES, STEADY_PICTURES)]
    offered = row("offered-33000", "uplink, 33,000 offered", f"{UPLINK} --rate 33000",
                  cost_figures())
    # Each of these needs nodes of its own. An older Troupe may not have topic keys.
    variants = [
        dataclasses.replace(
            row("round-trip", "uplink, 1,000 messages/s, round trip of 2 ms between the nodes",
                f"{UPLINK} --rate 1000", cost_figures()),
            nodes=3, round_trip_us=2000, brokers=(TROUPE, OLD)),
        dataclasses.replace(
            arrival("arrive-keys", "first connect with topic keys", ARRIVE, NONE, returns=False),
            settings=('shards.topic_keys=["cmd/+"]',), brokers=(TROUPE,))]
    tenfold = [
        flood("tenfold-uplink", "flood of the uplink, 200 in flight", f"{UPLINK} --inflight 200",
              STEADY_UPLINK),
        flood("tenfold-pictures", "flood of pictures, 5,000 devices",
              PICTURES.replace("500", "5000"), STEADY_PICTURES)]
    single = [dataclasses.replace(x, name=f"single-{x.name}", title=f"one node: {x.title}",
                                  nodes=1, brokers=(TROUPE, OLD)) for x in steady + floods]
    return [*costs, *steady, offered, *floods,
            *(dataclasses.replace(x, brokers=(TROUPE,)) for x in tenfold), *variants, *single]

"""The rows of `./dev bench traffic`: very many devices that each send rarely, and two floods.

`./dev bench disks` repeats some of them on slow disks.
"""

import dataclasses
import math
import re
import typing

from bench_rows import RABBITMQ, RUNNING, TROUPE, Figure, Result, Row
from bench_traffic import measure_arrivals, measure_flood, measure_messages, measure_returns

UPLINK = "uplink --devices 10000"
PICTURES = "uplink --devices 500 --payload 200000"
STEADY_UPLINK = f"{UPLINK} --undelivered 2000"
STEADY_PICTURES = f"{PICTURES} --undelivered 48"
BYSTANDERS = "--idle 300 --probes 9 --keep-alive 10 --drain 10"
ARRIVE = "arrive --devices 3000"
FEW = "commands --devices 100 --inflight 100"
# By the prefix of the rows: the ms that are added to a sync, and the µs of a round trip.
SLOW_DISKS = {"sync4": (4, 0), "sync1": (1, 0), "distant": (4, 2000)}
SLOW_DISK_LOADS = ("uplink-1000", "uplink-5000", "commands", "few-paced")


def value(title: str, *path: str, unit: float = 1, higher_is_better: bool = False,
          **more: typing.Any) -> Figure:
    def read(result: Result) -> float:
        for key in path[:-1]:
            result = result[key]
        # A latency without a sample is unknown, and must not pass for a perfect one.
        return result[path[-1]] / unit if result.get("count", 1) else math.nan
    return Figure(title, read, ratio=False, higher_is_better=higher_is_better, **more)


def latency(title: str, group: str, key: str) -> Figure:
    return value(f"{key} {title}, ms", group, key, unit=1e3, digits=1)


# The last four only explain the others: smaller batches cost more syncs, but save time.
COST_FIGURES = (
    value("CPU of all nodes, us", "broker", "cpu_us_per_operation"),
    latency("latency", "latency_us", "p50"),
    latency("latency", "latency_us", "p99"),
    latency("PUBACK", "puback_latency_us", "p50"),
    latency("PUBACK", "puback_latency_us", "p99"),
    value("operations per second", "operations_per_s", higher_is_better=True),
    value("log entries", "each", "entries", digits=2, compared=False),
    value("syncs", "each", "syncs", digits=2, compared=False),
    value("bytes on the links", "each", "link_bytes", compared=False),
    value("bytes in the logs", "each", "log_bytes", compared=False))


def share_of(key: str, title: str, limit: float, optional: bool = False) -> Figure:
    def read(result: Result) -> float:
        return result["operations_per_s"] / result[key] if result[key] else math.nan
    # A flood has no warm-up, so its first seconds fill the queues.
    return Figure(title, read, limit=limit, settles_s=3, optional=optional, ratio=False, digits=2)


FLOOD_FIGURES = (
    value("clients disconnected", "disconnects", limit=0),
    value("elections", "elections", limit=0),
    value("feed gaps", "feed_gaps", limit=0),
    Figure("peak memory of a node, MB", lambda result: max(result["peak_resident_bytes"]) / 1e6,
           limit=1000, ratio=False, higher_is_better=False),
    value("acknowledgements per second", "acknowledged_per_s", compared=False),
    value("deliveries per second", "operations_per_s", higher_is_better=True),
    share_of("acknowledged_per_s", "deliveries per acknowledgement", 0.8),
    share_of("steady_per_s", "deliveries relative to the steady rate", 0.6, optional=True),
    value("p99 PUBACK of a probe, ms", "probe_latency_us", "p99", limit=1000, unit=1e3),
    value("messages lost", "lost", limit=0))


def traffic_rows() -> list[Row]:
    def row(name: str, title: str, command: str, figures: tuple[Figure, ...] = COST_FIGURES) -> Row:
        quick = re.sub(r"--(devices|idle) (\d+)0\b", r"--\1 \2", command)  # a tenth of them
        return Row(name, title, command, figures, brokers=(TROUPE, RUNNING), quick=quick,
                   measure=measure_messages)

    def flood(name: str, title: str, command: str, steady: str) -> Row:
        return dataclasses.replace(row(name, title, f"{command} {BYSTANDERS}", FLOOD_FIGURES),
                                   measure=measure_flood, beside=steady, baseline_may_fail=True)

    def arrival(name: str, title: str, command: str, returns: bool) -> Row:
        return dataclasses.replace(row(name, title, command),
                                   measure=measure_returns if returns else measure_arrivals)

    def beside_rabbitmq(name: str, title: str, options: str) -> Row:
        return dataclasses.replace(row(name, title, f"{FEW} {options}"),
                                   brokers=(TROUPE, RUNNING, RABBITMQ))

    costs = [
        row("uplink-1000", "uplink, 1,000 messages/s", f"{UPLINK} --rate 1000"),
        row("uplink-5000", "uplink, 5,000 messages/s", f"{UPLINK} --rate 5000"),
        row("uplink-qos0", "uplink at QoS 0, 5,000 messages/s", f"{UPLINK} --rate 5000 --qos 0"),
        row("lone", "one message at a time", "uplink -n 48 --undelivered 1"),
        beside_rabbitmq("few-paced", "commands to 100 sessions, 200 a second", "--rate 200"),
        beside_rabbitmq("few-steady", "commands to 100 sessions, best steady rate",
                        "--undelivered 600"),
        row("commands", "commands to 5,000 sessions, 2,000 a second",
            "commands --devices 5000 --rate 2000 --inflight 100"),
        arrival("arrive-first", "first connect", ARRIVE, returns=False),
        arrival("arrive-again", "return to another node", ARRIVE, returns=True),
        arrival("arrive-exact", "return with an exact filter", f"{ARRIVE} --exact", returns=True)]
    steady = [
        row("steady-uplink", "uplink, best steady rate", STEADY_UPLINK),
        row("steady-pictures", "pictures, best steady rate", STEADY_PICTURES)]
    floods = [
        flood("flood-uplink", "flood of the uplink", UPLINK, STEADY_UPLINK),
        flood("flood-pictures", "flood of pictures", PICTURES, STEADY_PICTURES)]
    offered = row("offered-33000", "uplink, 33,000 offered", f"{UPLINK} --rate 33000")
    # Each of these needs nodes of its own.
    variants = [
        dataclasses.replace(
            row("round-trip", "uplink, 1,000 messages/s, round trip of 2 ms between the nodes",
                f"{UPLINK} --rate 1000"),
            nodes=3, round_trip_us=2000, brokers=(TROUPE,)),
        dataclasses.replace(
            arrival("arrive-keys", "first connect with topic keys", ARRIVE, returns=False),
            settings=("shards.count=16", 'shards.topic_keys=["cmd/+"]'), brokers=(TROUPE,),
            baseline_may_fail=True)]
    tenfold = [
        flood("tenfold-uplink", "flood of the uplink, 200 in flight", f"{UPLINK} --inflight 200",
              STEADY_UPLINK),
        flood("tenfold-pictures", "flood of pictures, 5,000 devices",
              PICTURES.replace("500", "5000"), STEADY_PICTURES)]
    single = [dataclasses.replace(x, name=f"single-{x.name}", title=f"one node: {x.title}",
                                  nodes=1, brokers=(TROUPE,)) for x in steady + floods]
    return [*costs, *steady, offered, *floods,
            *(dataclasses.replace(x, brokers=(TROUPE,), baseline=False, once=True)
              for x in tenfold), *variants, *single]


def disk_rows() -> list[Row]:
    """RabbitMQ's nodes find each other by themselves, so no delay line fits between them."""
    loads = {row.name: row for row in traffic_rows()}
    return [dataclasses.replace(
        row, name=f"{prefix}-{row.name}", nodes=3, sync_delay_ms=sync_ms, round_trip_us=trip_us,
        title=f"syncs {sync_ms} ms longer" + f", round trip of {trip_us // 1000} ms" * bool(trip_us)
        + f": {row.title}",
        brokers=(TROUPE, RABBITMQ) if RABBITMQ in row.brokers else (TROUPE,))
        for prefix, (sync_ms, trip_us) in SLOW_DISKS.items()
        for row in map(loads.__getitem__, SLOW_DISK_LOADS)
        if not (trip_us and RABBITMQ in row.brokers)]

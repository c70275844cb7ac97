"""The rows of `./dev bench cluster` that show whether more nodes carry more."""

import typing

from bench_durable_rows import absolute, multiple
from bench_rows import TROUPE, Figure, Result, Row
from bench_scaling import (PAYLOAD_BYTES, SIX, THREE, measure_edges, measure_paced,
                           measure_throughput, median_of, ratio_of)
from bench_upgrade import measure_upgrade

Read = typing.Callable[[Result], float]


def cost(title: str, read: Read, digits: int = 2, limit: float | None = None) -> Figure:
    return absolute(title, read, higher_is_better=False, digits=digits, limit=limit)


def part(title: str, read: Read) -> Figure:
    return multiple(title, read, higher_is_better=False)


def log_entries(result: Result) -> float:
    """Rounded, because the connects of the load's clients are logged."""
    return round(median_of(THREE, "log_entries")(result), 2)


def scaling_rows() -> list[Row]:
    def row(name: str, title: str, command: str, measure: typing.Any, *figures: Figure,
            **more: typing.Any) -> Row:
        return Row(f"cluster-scale-{name}", title, command, figures, brokers=(TROUPE,),
                   measure=measure, once=True, **more)

    pairs = f"pairs --payload {PAYLOAD_BYTES} --qos 0 --pairs"
    reconnect = "connect --durable --concurrency 334 --connections"
    return [
        row("transient", "QoS 0 to the next node, 17 pairs on each node", f"{pairs} 17",
            measure_throughput,
            cost("CPU per delivery, 3 nodes, us", median_of(THREE, "cpu_us")),
            part("busiest node's CPU, 6 nodes of 3",
                 ratio_of(SIX, THREE, "busiest_cpu_us")),
            cost("log entries per message", log_entries, limit=0),
            cost("link bytes per message, 3 nodes", median_of(THREE, "link_bytes"), digits=0),
            cost("link bytes per message, 6 nodes", median_of(SIX, "link_bytes"), digits=0),
            # Heartbeats and proofs of the term reach every node, but copies must not.
            cost("bytes per message to a node that neither leads nor subscribes",
                 lambda r: r["bystander"]["bytes"]),
            beside=f"{pairs} 1 --outstanding 2000 --warmup 0 --duration 2"),
        row("paced", "QoS 0 to the next node, 500 msg/s on each node", f"{pairs} 17 --rate 500",
            measure_paced,
            cost("CPU per delivery, 3 nodes, us", median_of(THREE, "cpu_us"), digits=0),
            cost("us that the hop to another node adds, p50",
                 median_of(THREE, "added_p50_us"), digits=0)),
        row("durable", "34 publishers on each node, 20 in flight, subscribers away",
            f"durable --publishers 34 --inflight 20 --payload {PAYLOAD_BYTES} --no-check",
            measure_throughput,
            cost("CPU per PUBACK, 3 nodes, us", median_of(THREE, "cpu_us"), digits=1),
            part("busiest node's log bytes, 6 nodes of 3",
                 ratio_of(SIX, THREE, "busiest_log_bytes")),
            part("busiest node's CPU, 6 nodes of 3",
                 ratio_of(SIX, THREE, "busiest_cpu_us"))),
        row("edges", "durable sessions reconnect with TLS, 1,002 at once", f"{reconnect} 1500",
            measure_edges,
            part("storing nodes' CPU with clients on edges, of that with clients on them",
                 ratio_of("edges", "storing", "storing_cpu_us")),
            cost("storing nodes' CPU per reconnect on edges, us",
                 median_of("edges", "storing_cpu_us"), digits=0),
            cost("edge nodes' CPU per reconnect, us", median_of("edges", "edge_cpu_us"), digits=0),
            quick=f"{reconnect} 400", doors=("ssl",)),
        row("upgrade", "rolling upgrade and roll-back under load", "", measure_upgrade,
            cost("messages lost", lambda r: r["lost"], digits=0, limit=0),
            cost("s to the next PUBACK on the other nodes, greatest", lambda r: r["pause_s"]),
            needs="previous", baseline=False)]

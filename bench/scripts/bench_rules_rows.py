"""The rows of `./dev bench rules`: the evaluator, what rules cost others, and sinks."""

from bench_durable_rows import NO_QUEUE_LIMIT, absolute, multiple
from bench_rows import TROUPE, Figure, Row
from bench_rules import (measure_evaluator, measure_latency, measure_outage, measure_sink,
                         measure_unmatched, measure_unvalidated)
from bench_rules_kafka import measure_kafka_backlog, measure_kafka_cpu, measure_kafka_outage

QUICK = 5_000, 20_000


def row(name: str, title: str, command: str, measure, *figures: Figure, **more) -> Row:
    return Row(name, title, command, figures, brokers=(TROUPE,), measure=measure, **more)


def sink_row(target: str, title: str, *figures: Figure) -> Row:
    return row(f"rules-{target}", title, target, measure_sink, *figures,
               absolute("messages per second of a backlog", lambda r: r["backlog"]),
               counts=(100_000, 1_000_000), quick_counts=QUICK)


def through() -> Figure:
    return absolute("messages per second from publishers", lambda r: r["through"])


def growth(title: str, when: str, what: str) -> Figure:
    return absolute(title, lambda r: max(0.0, r[when][what] - r["before"][what]), noise=20,
                    higher_is_better=False)


def cpu(title: str, name: str) -> Figure:
    return absolute(title, lambda r: r[name], higher_is_better=False)


def rules_rows() -> list[Row]:
    return [
        row("rules-evaluate", "`SELECT payload.temp AS t, clientid WHERE t > 30`",
            "^evaluate_(rule|jq)$", measure_evaluator,
            absolute("per CPU-second", lambda r: r["evaluate_rule"]),
            multiple("of the same filter in libjq",
                     lambda r: r["evaluate_rule"] / r["evaluate_jq"]), baseline=False),
        row("rules-unmatched", "50 pairs, QoS 0, 100 rules on other topics",
            "pairs --pairs 50 --payload 64 --qos 0", measure_unmatched,
            multiple("deliveries per second, of those without rules",
                     lambda r: r["ratio"])),
        row("rules-validate", "a JSON Schema over 256 bytes", "^validate_json$", measure_evaluator,
            absolute("µs", lambda r: 1e6 / r["validate_json"], higher_is_better=False),
            baseline=False),
        row("rules-unvalidated", "50 pairs, QoS 0, 100 validations on other topics",
            "pairs --pairs 50 --payload 64 --qos 0", measure_unvalidated,
            multiple("deliveries per second, of those without validations",
                     lambda r: r["ratio"])),
        row("rules-latency", "1 publisher, 1 in flight, durable, a sink on its topic",
            "durable --publishers 1 --inflight 1 --payload 256 --no-check", measure_latency,
            multiple("p50 of PUBACK, of that without the sink", lambda r: r["ratio"],
                     higher_is_better=False), settings=NO_QUEUE_LIMIT),
        sink_row("kafka", "into Kafka", through()),
        row("rules-kafka-cpu", "CPU for a message into Kafka", "", measure_kafka_cpu,
            cpu("µs", "plain"), cpu("µs with `exactly_once`", "once"),
            cpu("µs of the broker and a Java forwarder", "java"),
            multiple("with `exactly_once`, of that without", lambda r: r["once"] / r["plain"],
                     higher_is_better=False),
            multiple("of the broker and a Java forwarder", lambda r: r["plain"] / r["java"],
                     compared=False, higher_is_better=False),
            counts=(200_000, 1_000_000), quick_counts=QUICK,
            settings=(*NO_QUEUE_LIMIT, "mqtt.max_inflight=5000")),
        row("rules-kafka-outage", "3,000,000 messages wait for Kafka", "", measure_kafka_outage,
            growth("MB more at the peak, meanwhile", "away", "peak"),
            growth("MB more at the peak, until it has all", "back", "peak"),
            counts=(1_000_000, 3_000_000), quick_counts=QUICK, once=True),
        row("rules-kafka-backlog", "3,000,000 records wait in Kafka for a source", "",
            measure_kafka_backlog,
            growth("MB more at the peak, until it has all", "back", "peak"),
            counts=(1_000_000, 3_000_000), quick_counts=QUICK, once=True, settings=NO_QUEUE_LIMIT),
        sink_row("postgresql", "into PostgreSQL, exactly once",
                 multiple("from publishers, of `COPY` alone",
                          lambda r: r["through"] / r["alone"], compared=False),
                 multiple("a backlog, of `COPY` alone",
                          lambda r: r["backlog"] / r["alone"], compared=False), through()),
        sink_row("http", "into HTTP, batches of 100", through()),
        row("rules-outage", "3,000,000 messages wait for a target", "", measure_outage,
            growth("MB more at the peak, meanwhile", "away", "peak"),
            growth("MB more of heap beyond caches", "away", "own"),
            growth("MB more at the peak, until it has all", "back", "peak"),
            counts=(1_000_000, 3_000_000), quick_counts=QUICK, once=True)]

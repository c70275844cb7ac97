"""The rows of `./dev bench http`: the HTTP API, and MQTT while people look."""

import math

from bench_durable_rows import absolute, multiple
from bench_http import measure_browsers, measure_clients, measure_load, of_calm
from bench_rows import TROUPE, Figure, Result, Row


def per_cpu_second(result: Result) -> float:
    return result["messages_per_cpu_second"]


def of_rabbitmq(result: Result) -> float:
    """nan if that did not run."""
    other = result["rabbitmq"]
    return (math.nan if "trouble" in other
            else per_cpu_second(result) / per_cpu_second(other))


def http_rows() -> list[Row]:
    def row(name, title, command, measure, *figures: Figure, **more) -> Row:
        return Row(name, title, command, figures, brokers=(TROUPE,),
                   measure=measure, **more)
    p99 = absolute("p99 of an answer, ms", lambda r: r["p99_ms"],
                   higher_is_better=False, digits=1)
    return [
        row("http-publish", "POST /publish, QoS 1, 50 connections",
            "--connections 50", measure_load,
            absolute("requests per broker-CPU-second", per_cpu_second),
            multiple("of RabbitMQ's management API", of_rabbitmq, compared=False),
            p99,
            beside="--connections 50 --post "
            "/api/exchanges/%2F/amq.topic/publish --body "
            '{"properties":{},"routing_key":"load.1",'
            '"payload":"21.5","payload_encoding":"string"}'),
        row("http-bulk", "POST /publish/bulk, 100 each, QoS 1",
            "--connections 50 --bulk 100", measure_load,
            absolute("messages per broker-CPU-second", per_cpu_second), p99),
        row("http-consume", "fetched and acknowledged, 100 at a time",
            "--consume 4", measure_load,
            absolute("messages per second",
                     lambda r: r["messages_per_second"])),
        row("http-clients", "GET /clients, a page of 100, 100,000 connected",
            "idle --connections 100000 --threads 6 --own-file-tables "
            "--source 127.0.0.2-127.0.0.21", measure_clients,
            absolute("ms to the answer, p50", lambda r: r["page_ms"]["p50"],
                     higher_is_better=False, digits=1),
            settings=("node.own_file_tables=true", "node.reactors=6"),
            quick="idle --connections 10000", once=True),
        row("http-browsers", "5,000 msg/s over 50 pairs, QoS 1, while ten "
            "dashboards and a loop of GET /clients ask",
            "pairs --pairs 50 --payload 64 --qos 1 --rate 5000",
            measure_browsers,
            multiple("p99 latency, of that without them", of_calm,
                     higher_is_better=False),
            realtime=True)]

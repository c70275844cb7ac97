"""The loads of `./dev bench devices`: the registry, shadows and jobs."""

import functools
import typing

import bench_devices as devices
import bench_receipts as receipts
from bench_durable_rows import absolute, multiple, per_second
from bench_rows import TROUPE, Figure, Result, Row


def cost_of(title: str, key: str, digits: int = 1, **more: typing.Any) -> Figure:
    return absolute(title, lambda result: result[key], higher_is_better=False,
                    digits=digits, **more)


def of_large(title: str, key: str) -> Figure:
    return absolute(title, lambda result: result["large"][key],
                    higher_is_better=False, digits=1)


def growth(title: str, key: str) -> Figure:
    def read(result: Result) -> float:
        return result["large"][key] / max(result["small"][key], 1e-9)
    return multiple(f"{title}, of that of a tenth of the devices", read, compared=False,
                    higher_is_better=False)


def shadow_figures() -> tuple[Figure, ...]:
    return (absolute("accepted updates per second", per_second),
            absolute("broker CPU per update, us", lambda r: r["broker"]["cpu_us_per_delivery"],
                     higher_is_better=False, digits=1))


def receipt_figures() -> tuple[Figure, ...]:
    return (multiple("CPU per command, of that without a receipt",
                     lambda r: r["receipt_us"] / max(r["plain_us"], 1e-9),
                     higher_is_better=False),
            cost_of("CPU per command with a receipt, us", "receipt_us"))


def devices_rows() -> list[Row]:
    row = functools.partial(Row, command="", brokers=(TROUPE,))
    return [
        row("devices-scale", "2,000,000 devices with shadows, in 20,000 outlets", figures=(
            of_large("import, s", "import_s"),
            absolute("bytes of memory per device beyond caches",
                     lambda r: r["large"]["own_bytes"] / r["large"]["devices"], noise=4,
                     higher_is_better=False, digits=1),
            of_large("start after kill -9, s", "start_s"),
            of_large("page of an outlet, ms", "page_ms"),
            of_large("counts of the tree, ms", "tree_ms"),
            growth("import time", "import_s"), growth("memory", "own_bytes"),
            growth("start time", "start_s"), growth("time of the counts", "tree_ms"),
            of_large("summary of the home page, ms", "home_ms"),
            of_large("search without a match, ms", "search_ms")),
            once=True, measure=devices.measure_scale),
        row("devices-logins", "20,000 logins from the registry", figures=(
            multiple("logins per second, of anonymous ones",
                     lambda r: per_second(r) / per_second(r["beside"]), compared=False),
            absolute("logins per second", per_second)), measure=devices.measure_logins),
        row("devices-timeline", "20,000 registered devices connect and leave", figures=(
            cost_of("broker CPU per connection, us", "cpu_us"),
            absolute("bytes of memory per absent device",
                     lambda r: max(0.0, r["own_bytes"]), noise=4,
                     higher_is_better=False, digits=1)),
            measure=devices.measure_timeline),
        row("devices-shadows", "shadow updates of 200 bytes, one node",
            figures=shadow_figures(), measure=devices.measure_shadows),
        row("devices-cluster-shadows", "shadow updates of 200 bytes, three nodes",
            figures=shadow_figures(), measure=devices.measure_cluster_shadows),
        row("devices-receipts", "commands over HTTP with receipts, one node",
            figures=receipt_figures(), measure=receipts.measure_one_node),
        row("devices-cluster-receipts", "commands over HTTP with receipts, three nodes",
            figures=receipt_figures(), measure=receipts.measure_cluster),
        row("devices-absent-receipts", "a waiting receipt for each of 200,000 absent devices",
            figures=(cost_of("bytes of memory per receipt beyond caches", "bytes_each", noise=4),),
            once=True, measure=receipts.measure_absent),
        row("devices-job", "a job for 100,000 devices", figures=(
            cost_of("s until all are queued", "queue_s"),
            cost_of("s from the threshold to the abort", "abort_s"),
            cost_of("s from the threshold until all are canceled", "cancel_s")),
            measure=devices.measure_job),
        row("devices-control", "a desired state for a seventh of 2,000,000 devices", figures=(
            cost_of("s for the preview of its condition", "preview_s"),
            cost_of("s until it asks for approval", "count_s"),
            cost_of("s until all shadows have it", "write_s")),
            once=True, measure=devices.measure_control),
        row("devices-kill", "a node is killed under shadow updates and a job", figures=(
            cost_of("accepted updates lost", "lost", limit=0, digits=0),
            cost_of("versions repeated or skipped", "repeated_versions", limit=0, digits=0),
            cost_of("executions repeated", "repeated_executions", limit=0, digits=0)),
            once=True, measure=devices.measure_kill),
    ]

"""The loads of `./dev bench devices`: the registry, shadows and jobs."""

import functools

import bench_devices as devices
import bench_receipts as receipts
from bench_durable_rows import absolute, multiple, per_second
from bench_rows import TROUPE, Figure, Result, Row


def at_most(title: str, key: str, limit: float | None, digits: int = 1) -> Figure:
    return absolute(title, lambda result: result[key], limit, limit, higher_is_better=False,
                    digits=digits)


def of_large(title: str, key: str, limit: float) -> Figure:
    return absolute(title, lambda result: result["large"][key], limit, limit,
                    higher_is_better=False, digits=1)


def growth(title: str, key: str) -> Figure:
    """Ten times the devices may cost ten times as much."""
    def read(result: Result) -> float:
        return result["large"][key] / max(result["small"][key], 1e-9)
    return multiple(f"{title}, of that of a tenth of the devices", read, 10, 10,
                    higher_is_better=False)


def shadow_figures(floor: float) -> tuple[Figure, ...]:
    return (absolute("accepted updates per second", per_second, floor, floor),
            absolute("broker CPU per update, us", lambda r: r["broker"]["cpu_us_per_delivery"],
                     higher_is_better=False, digits=1))


def receipt_figures() -> tuple[Figure, ...]:
    return (multiple("CPU per command, of that without a receipt",
                     lambda r: r["receipt_us"] / max(r["plain_us"], 1e-9), 2, 2,
                     higher_is_better=False),
            at_most("CPU per command with a receipt, us", "receipt_us", None))


def devices_rows() -> list[Row]:
    row = functools.partial(Row, command="", brokers=(TROUPE,))
    return [
        row("devices-scale", "2,000,000 devices with shadows, in 20,000 outlets", figures=(
            of_large("import, s", "import_s", 300),
            absolute("bytes of memory per device beyond caches",
                     lambda r: r["large"]["own_bytes"] / r["large"]["devices"], 16, 16,
                     higher_is_better=False, digits=1),
            of_large("start after kill -9, s", "start_s", 5),
            of_large("page of an outlet, ms", "page_ms", 100),
            of_large("counts of the tree, ms", "tree_ms", 1_000),
            growth("import time", "import_s"), growth("memory", "own_bytes"),
            growth("start time", "start_s"), growth("time of the counts", "tree_ms"),
            of_large("summary of the home page, ms", "home_ms", 1_000),
            of_large("search without a match, ms", "search_ms", 1_000)),
            once=True, measure=devices.measure_scale),
        row("devices-logins", "20,000 logins from the registry", figures=(
            multiple("logins per second, of anonymous ones",
                     lambda r: per_second(r) / per_second(r["beside"]), 0.5, 0.5),
            absolute("logins per second", per_second)), measure=devices.measure_logins),
        row("devices-timeline", "20,000 registered devices connect and leave", figures=(
            multiple("broker CPU, of that without timelines",
                     lambda r: r["cpu_us"] / r["beside"]["cpu_us"], 1.1, 1.1,
                     higher_is_better=False),
            at_most("broker CPU per connection, us", "cpu_us", None),
            absolute("bytes of memory per absent device for its timeline",
                     lambda r: max(0.0, r["own_bytes"] - r["beside"]["own_bytes"]), 16, 16,
                     higher_is_better=False, digits=1)),
            measure=devices.measure_timeline),
        row("devices-shadows", "shadow updates of 200 bytes, one node",
            figures=shadow_figures(20_000), measure=devices.measure_shadows),
        row("devices-cluster-shadows", "shadow updates of 200 bytes, three nodes",
            figures=shadow_figures(5_000), measure=devices.measure_cluster_shadows),
        row("devices-receipts", "commands over HTTP with receipts, one node",
            figures=receipt_figures(), measure=receipts.measure_one_node),
        row("devices-cluster-receipts", "commands over HTTP with receipts, three nodes",
            figures=receipt_figures(), measure=receipts.measure_cluster),
        row("devices-absent-receipts", "a waiting receipt for each of 200,000 absent devices",
            figures=(at_most("bytes of memory per receipt beyond caches", "bytes_each", 16),),
            once=True, measure=receipts.measure_absent),
        row("devices-job", "a job for 100,000 devices", figures=(
            at_most("s until all are queued", "queue_s", 30),
            at_most("s from the threshold to the abort", "abort_s", 3),
            at_most("s from the threshold until all are canceled", "cancel_s", None)),
            measure=devices.measure_job),
        row("devices-control", "a desired state for a seventh of 2,000,000 devices", figures=(
            at_most("s for the preview of its condition", "preview_s", None),
            at_most("s until it asks for approval", "count_s", None),
            at_most("s until all shadows have it", "write_s", None)),
            once=True, measure=devices.measure_control),
        row("devices-kill", "a node is killed under shadow updates and a job", figures=(
            at_most("accepted updates lost", "lost", 0, digits=0),
            at_most("versions repeated or skipped", "repeated_versions", 0, digits=0),
            at_most("executions repeated", "repeated_executions", 0, digits=0)),
            once=True, measure=devices.measure_kill),
    ]

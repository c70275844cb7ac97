"""The loads of `./dev bench`, and their figures."""

import dataclasses
import pathlib
import typing

TROUPE, MOSQUITTO = "troupe", "mosquitto"
RUNNING = "running"  # the broker of --ports and --pids
OLD = "old"  # the baseline: the last release, or the Troupe of --old
RABBITMQ = "rabbitmq"

Result = dict[str, typing.Any]  # what troupe-bench prints


@dataclasses.dataclass(frozen=True)
class Figure:
    """A number of the table. A ratio is Troupe's median over Mosquitto's; what
    is not a ratio is Troupe's median."""
    title: str
    read: typing.Callable[[Result], float]
    _: dataclasses.KW_ONLY
    ratio: bool = True
    multiple: bool = False  # not of Mosquitto's, but shown as a ratio is
    higher_is_better: bool = True
    unit: str = ""
    digits: int = 0  # behind the point, where it is neither of the two
    limit: float | None = None  # of correctness, which takes the place of the baseline
    optional: bool = False  # An unknown value does not break the limit.
    settles_s: float = 0  # In a shorter load, the figure has no verdict.
    compared: bool = True  # with the baseline; not if a faster Troupe can make it look worse
    noise: float = 0  # a difference that means nothing, for figures near zero

    def measured(self, medians: dict[str, float]) -> float | None:
        if TROUPE not in medians:
            return None
        if not self.ratio:
            return medians[TROUPE]
        other = medians.get(MOSQUITTO)
        return medians[TROUPE] / other if other else None

    def is_within_limit(self, value: float) -> bool:
        """An unknown value, nan, is within no limit."""
        if self.limit is None:
            return True
        return value >= self.limit if self.higher_is_better else value <= self.limit

    def show(self, value: float | None) -> str:
        if value is None:
            return "-"
        if not self.ratio and not self.multiple:
            return f"{value:,.{self.digits}f}"
        return f"{value:.1f}x" if value >= 10 else f"{value:.2f}x"


@dataclasses.dataclass(frozen=True)
class Row:
    name: str  # for --only
    title: str
    command: str  # of troupe-bench
    figures: tuple[Figure, ...]
    realtime: bool = False
    timed: bool = True  # takes --duration and --warmup
    settings: tuple[str, ...] = ()  # of Troupe
    brokers: tuple[str, ...] = (TROUPE, MOSQUITTO)
    nodes: int = 0  # of Troupe, if --nodes does not decide
    round_trip_us: int = 0  # between those nodes
    sync_delay_ms: int = 0  # that each sync of their disks takes longer
    once: bool = False  # one round says enough
    baseline: bool = True  # The last release runs it too.
    baseline_may_fail: bool = False  # That release lacks a setting, or cannot bear the load.
    on_demand: bool = False  # so long that it runs only if --only names it
    needs: str = ""  # the option that names a program without which the row is left out
    quick: str = ""  # the command with --quick, if it is another
    beside: str = ""  # a load to compare with, run just before
    quick_beside: str = ""  # likewise, with --quick
    lasts: bool = False  # as long as --minutes says; all it writes is counted
    fill: tuple[str, ...] = ()  # of the data that a broker is started with
    quick_fill: tuple[str, ...] = ()  # likewise, with --quick
    counts: tuple[int, int] = (0, 0)  # behind the command: few, then many
    quick_counts: tuple[int, int] = (0, 0)  # likewise, with --quick
    bare: bool = False  # RocksDB alone to compare with, just after
    doors: tuple[str, ...] = ()  # beside TCP: ssl, ws, wss
    # More settings of a broker, with files in its folder; not for `beside`.
    guard: typing.Callable[[str, pathlib.Path],
                           tuple[str, ...]] | None = None
    meanwhile: str = ""  # a storm is the command, this is paced beside it
    # All that is done for it, with the programs and the options of a window.
    measure: typing.Callable[["Row", dict[str, typing.Any], list[str]],
                             Result] | None = None


def per_cpu(result: Result) -> float:
    return result["broker"]["deliveries_per_cpu_s"]


def cpu_each(result: Result) -> float:
    return result["broker"]["cpu_us_per_delivery"]


def p99(result: Result) -> float:
    return result["latency_us"]["p99"]


def bytes_per(what: str) -> typing.Callable[[Result], float]:
    return lambda result: result["broker"][f"bytes_per_{what}"]


def throughput() -> tuple[Figure, ...]:
    return (Figure("deliveries per broker-CPU-second", per_cpu),)


def rows() -> list[Row]:
    out = []
    for qos in (0, 1, 2):
        out.append(Row(f"pairs-64-q{qos}", f"50 pairs, 64 B, QoS {qos}",
                       f"pairs --pairs 50 --payload 64 --qos {qos} "
                       "--outstanding 100 --inflight 20",
                       throughput()))
    for qos in (0, 1):
        out.append(Row(f"pairs-1k-q{qos}", f"50 pairs, 1 KiB, QoS {qos}",
                       f"pairs --pairs 50 --payload 1024 --qos {qos} "
                       "--outstanding 100 --inflight 20",
                       throughput()))
    out.append(Row("fan-in", "fan-in, 1000 publishers to 1, QoS 1",
                   "fan-in --publishers 1000 --qos 1 --outstanding 1",
                   throughput()))
    for qos in (0, 1):
        out.append(Row(f"fan-out-q{qos}", f"fan-out, 1 to 1000, QoS {qos}",
                       f"fan-out --subscribers 1000 --qos {qos}",
                       throughput()))
    out.append(Row("shared", "shared subscription, 50 to 50, QoS 1",
                   "shared --publishers 50 --members 50 --qos 1",
                   throughput()))
    for qos in (0, 1):
        out.append(Row(f"paced-q{qos}",
                       f"5,000 msg/s over 50 pairs, QoS {qos}",
                       f"pairs --pairs 50 --payload 64 --qos {qos} --rate 5000",
                       (Figure("p99 latency", p99,
                               higher_is_better=False, unit="us"),
                        Figure("broker CPU per delivery", cpu_each,
                               higher_is_better=False, unit="us")),
                       realtime=True))
    out.append(Row("connect", "connect and disconnect",
                   "connect --connections 50000 --concurrency 50",
                   (Figure("broker CPU per connection", cpu_each,
                           higher_is_better=False, unit="us"),), timed=False))
    out.append(Row("idle", "10,000 idle connections, one subscription each",
                   "idle --connections 10000",
                   (Figure("resident bytes per connection",
                           bytes_per("connection"), ratio=False,
                           higher_is_better=False, unit="B"),), timed=False, once=True))
    out.append(Row("filters", "1,000,000 filters of 1,000 clients",
                   "filters --filters 1000000 --clients 1000",
                   (Figure("resident bytes per filter", bytes_per("filter"),
                           ratio=False, higher_is_better=False,
                           unit="B"),
                    Figure("deliveries per broker-CPU-second", per_cpu))))
    for thousands, threads, sources in ((100, 6, 20), (200, 12, 40)):
        out.append(Row(
            f"idle-{thousands}k",
            f"{thousands},000 idle connections, then 20,000 msg/s through them",
            f"idle --connections {thousands}000 --threads {threads} "
            f"--own-file-tables --source 127.0.0.2-127.0.0.{sources + 1} "
            "--rate 20000 --qos 0",
            (Figure("connections held without a loss",
                    lambda r: r["options"]["connections"] if r["ok"] else 0, ratio=False),
             Figure("resident bytes per connection", bytes_per("connection"),
                    ratio=False, higher_is_better=False,
                    unit="B")),
            settings=("node.own_file_tables=true", f"node.reactors={threads}"),
            brokers=(TROUPE,), once=True))
    return out

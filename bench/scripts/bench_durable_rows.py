"""The loads of `./dev bench durable`: what is kept on disk. Troupe alone runs
them; what they are compared with is measured beside each."""

from bench_rows import TROUPE, Figure, Result, Row, per_cpu
from bench_wildcards import measure_wildcards

NO_QUEUE_LIMIT = ("mqtt.max_mqueue_len=infinity",
                  "mqtt.max_mqueue_bytes=infinity")


BROADCAST_PAYLOAD = 1024


def absolute(title: str, read, **more) -> Figure:
    return Figure(title, read, ratio=False, **more)


def multiple(title: str, read, **more) -> Figure:
    return Figure(title, read, ratio=False, multiple=True, **more)


def per_second(result: Result) -> float:
    return result["deliveries_per_s"]


def of_bare(result: Result) -> float:
    """Of what RocksDB alone writes in batches as large as the broker's."""
    return per_second(result) / result["bare"]["messages_per_s"]


def of_one_write(result: Result) -> float:
    return result["latency_us"]["p50"] / result["bare"]["p50_us"]


def of_transient(result: Result) -> float:
    return per_cpu(result) / per_cpu(result["beside"])


def each_message(name: str):
    """What the broker counted for each message of the load."""
    return lambda result: (result["log"][f"troupe_storage_{name}_total"]
                           / result["whole_run"]["published"])


def at_rest(result: Result) -> float:
    # What is noise of the allocator may be below nothing.
    return max(0.0, result["at_rest"]["own_bytes_each"])


def written(result: Result) -> float:
    return result["disk"]["written_bytes_per_message"]


def of_beside(read):
    return lambda result: read(result) / read(result["beside"])


def started(how: str, what: str):
    return lambda result: result["start"][how][what]


def broadcast(sessions: int) -> str:
    return (f"broadcast --sessions {sessions} --publishers 50 --rate 10000 "
            f"--payload {BROADCAST_PAYLOAD} --readers 2")


def stored(sessions: int, retained: int, each: int) -> tuple[str, ...]:
    return (f"resume --sessions {sessions} --messages {each} --no-check "
            "--connecting 2000 --source 127.0.0.2-127.0.0.41",
            f"retained --messages {retained} --payload 64 --settle 0")


def durable_rows() -> list[Row]:
    def row(name, title, command, figures, **more) -> Row:
        return Row(name, title, command, figures, brokers=(TROUPE,), **more)
    pairs = "pairs --pairs 50 --payload 64 --qos 1 --outstanding 100 " \
            "--inflight 20"
    return [
        row("durable-acks", "100 publishers, 20 in flight, subscribers away",
            "durable --publishers 100 --inflight 20 --payload 64",
            (absolute("PUBACKs per second", per_second),
             multiple("of bare RocksDB in the same batches", of_bare, compared=False),
             absolute("messages per synced write",
                      lambda r: r["bare"]["messages_per_write"], compared=False)),
            settings=NO_QUEUE_LIMIT, bare=True),
        row("durable-latency", "1 publisher, 1 in flight, subscriber away",
            "durable --publishers 1 --inflight 1 --payload 64",
            (multiple("p50 of PUBACK over p50 of a synced RocksDB write",
                      of_one_write, compared=False, higher_is_better=False),
             absolute("p50 of PUBACK, us", lambda r: r["latency_us"]["p50"],
                      higher_is_better=False, unit="us")),
            settings=NO_QUEUE_LIMIT, bare=True),
        row("durable-pairs", "50 pairs, 64 B, QoS 1, durable sessions online",
            f"{pairs} --durable",
            (multiple("deliveries per broker-CPU-second, of the transient ones",
                      of_transient),), beside=pairs),
        row("durable-subscribe", "20,000 durable clients subscribe to x/{id}/#",
            "subscribe --clients 20000 --threads 2 --own-file-tables "
            "--source 127.0.0.2-127.0.0.5",
            (absolute("SUBACKs per second", per_second),),
            timed=False, quick="subscribe --clients 2000",
            settings=("node.own_file_tables=true", "node.reactors=2")),
        row("durable-resume",
            "10,000 sessions with 100 messages each return at once",
            "resume --sessions 10000 --messages 100",
            (absolute("messages per second", per_second),),
            timed=False, quick="resume --sessions 1000 --messages 100"),
        row("durable-retained", "1,000,000 retained messages of 64 B, one reader",
            "retained --messages 1000000 --payload 64",
            (absolute("written per second",
                      lambda r: r["set_up"]["acknowledged_per_s"]),
             absolute("read per second", per_second)),
            timed=False, quick="retained --messages 100000 --payload 64"),
        row("durable-retained-memory",
            "3,000,000 retained messages of 64 B more, at rest",
            "retained --payload 64 --messages",
            # None: less than one is noise.
            (absolute("bytes each, beyond caches", at_rest, noise=4,
                      higher_is_better=False, unit="B"),),
            timed=False, once=True, counts=(1_000_000, 4_000_000),
            quick_counts=(10_000, 100_000)),
        row("durable-sessions",
            "400,000 sessions more, away, an exact filter each",
            "sessions --settle 0 --connecting 2000 --sessions",
            (absolute("bytes each, beyond caches", at_rest, noise=4,
                      higher_is_better=False, unit="B"),
             absolute("sessions made per second",
                      lambda r: r["set_up"]["sessions_per_s"])),
            timed=False, once=True, counts=(100_000, 500_000),
            quick_counts=(10_000, 50_000)),
        row("durable-wildcards",
            "1,000,000 sessions away, a filter that ends with # each",
            "sessions --wildcard --settle 0 --connecting 2000 "
            "--source 127.0.0.2-127.0.0.41 --sessions",
            (absolute("bytes each, beyond caches", at_rest, noise=4,
                      higher_is_better=False, unit="B"),
             multiple("CPU per other message, of that without them",
                      lambda r: r["cpu_of_empty"],
                      higher_is_better=False)),
            # Without the cache, each message is looked up in the index.
            settings=("actors.match_cache_entries=0", "node.reactors=2"),
            measure=measure_wildcards, once=True,
            counts=(10_000, 1_010_000), quick_counts=(5_000, 35_000)),
        row("durable-broadcast",
            "1 KiB to 100,000 sessions away, one filter",
            broadcast(100_000),
            (absolute("synced bytes per message", each_message("log_bytes"),
                      higher_is_better=False, unit="B"),
             absolute("all bytes written per message", written,
                      higher_is_better=False, unit="B"),
             multiple("all bytes written, of those for 1,000 sessions",
                      of_beside(written), higher_is_better=False),
             absolute("rows per message", each_message("state_rows"), higher_is_better=False),
             multiple("rows, of those for 1,000 sessions",
                      of_beside(each_message("state_rows")),
                      higher_is_better=False)),
            timed=False, lasts=True, settings=NO_QUEUE_LIMIT, once=True,
            beside=broadcast(1_000),
            quick=broadcast(10_000), quick_beside=broadcast(1_000)),
        row("durable-start",
            "1,000,000 sessions away, as many retained messages, 10,000,000 "
            "stored ones", "",
            (absolute("ms to the first CONNACK after an ordered end",
                      started("ordered", "connack_ms"),
                      higher_is_better=False, unit="ms"),
             absolute("ms to the first CONNACK after kill -9",
                      started("killed", "connack_ms"),
                      higher_is_better=False, unit="ms"),
             absolute("resident MiB then", started("killed", "resident_mib"),
                      higher_is_better=False,
                      unit="MiB")),
            timed=False, settings=NO_QUEUE_LIMIT, once=True,
            fill=stored(1_000_000, 1_000_000, 10),
            quick_fill=stored(20_000, 20_000, 10)),
    ]

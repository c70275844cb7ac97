"""The loads of `./dev bench access`: back ends, tenants, encryption and SM TLS."""

import functools
from collections.abc import Callable

import bench_access as access
from bench_durable_rows import NO_QUEUE_LIMIT, absolute, multiple, of_beside
from bench_rows import TROUPE, Figure, Result, Row, cpu_each, p99, per_cpu

Reader = Callable[[Result], float]
LIBRARIES = {"system": "Debian's OpenSSL", "private": "OpenSSL 4", "national": "OpenSSL 4 with SM"}


def of_variant(name: str, read: Reader) -> Reader:
    return lambda result: read(result[name])


def of_plain(cipher: str) -> Reader:
    return lambda result: per_cpu(result[cipher]) / per_cpu(result["plain"])


def latency_figures() -> tuple[Figure, ...]:
    return (multiple("p99, of its usual value", of_beside(p99), higher_is_better=False),
            absolute("p99, us", p99, higher_is_better=False),
            absolute("usual p99, us", of_variant("beside", p99),
                     compared=False, higher_is_better=False))


def access_rows() -> list[Row]:
    row = functools.partial(Row, brokers=(TROUPE,))
    pairs = "pairs --pairs 50 --payload 64 --qos {} --outstanding 100 --inflight 20"
    connect = "connect --connections {} --concurrency {}"
    return [
        row("access-postgresql", "15,000 clients log in through PostgreSQL",
            connect.format(15_000, 1_000),
            (absolute("seconds", lambda r: r["elapsed_s"], higher_is_better=False, digits=1),
             absolute("database connections", lambda r: r["database_connections"],
                      limit=access.POOL_SIZE, higher_is_better=False),
             absolute("broker CPU per login, us", cpu_each, higher_is_better=False)),
            quick=connect.format(3_000, 1_000), measure=access.measure_database_logins),
        row("access-jwt", "logins with HS256 tokens", connect.format(20_000, 50),
            (multiple("broker CPU, of an anonymous login", of_beside(cpu_each),
                      higher_is_better=False),
             absolute("broker CPU per login, us", cpu_each, higher_is_better=False, digits=1)),
            quick=connect.format(5_000, 50), measure=access.measure_token_logins),
        row("access-acl", "50 pairs, QoS 0, with a cached ACL from PostgreSQL", pairs.format(0),
            (multiple("deliveries per CPU-second, of those without", of_beside(per_cpu)),),
            measure=access.measure_cached_acl),
        row("access-hanging", "200 clients while 5,000 logins wait for a hanging back end",
            access.PACED, latency_figures(), measure=access.measure_hanging_backend),
        row("access-tenants", "200 clients of a tenant while another one is at its limits",
            access.PACED,
            (*latency_figures(),
             absolute("messages per second of the other tenant, whose limit is 5,000",
                      lambda r: r["busy"]["deliveries_per_s"], compared=False)),
            meanwhile=pairs.format(1), measure=access.measure_tenants),
        row("access-encryption", "100 publishers, subscribers away, encryption at rest",
            "durable --publishers 100 --inflight 20 --payload 64 --no-check",
            (multiple("PUBACKs per CPU-second with AES, of plain", of_plain("aes-256-ctr")),
             multiple("PUBACKs per CPU-second with SM4, of plain", of_plain("sm4-ctr"))),
            settings=NO_QUEUE_LIMIT, measure=access.measure_encryption),
        row("access-tls-handshake", "TLS 1.3: full handshake, CONNECT",
            connect.format(1_000, 50) + " --tls",
            tuple(absolute(f"broker CPU per connection with {title}, us",
                           of_variant(name, cpu_each), higher_is_better=False)
                  for name, title in LIBRARIES.items()),
            timed=False, needs="sm", quick=connect.format(300, 50) + " --tls",
            measure=access.measure_tls),
        row("access-tls-pairs", "50 pairs, 64 B, QoS 1, over TLS", pairs.format(1) + " --tls",
            tuple(absolute(f"deliveries per CPU-second with {title}", of_variant(name, per_cpu))
                  for name, title in LIBRARIES.items()),
            needs="sm", measure=access.measure_tls),
    ]

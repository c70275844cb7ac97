#!/usr/bin/env python3
"""Compares the broker's CPU time for the uplink without hooks and with one on every message."""

import argparse
import contextlib
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import typing

from bench_brokers import RunFailed
from bench_traffic import Target, run_load
from tests.support.api import Api, administrator
from tests.support.broker import PROGRAM, Broker
from tests.support.cluster import TOLERATE_STALLS, Cluster
from tests.support.paths import ROOT
from tests.support.waiting import eventually

LOADS = {"1000": "--rate 1000", "5000": "--rate 5000", "steady": "--undelivered 2000"}
RATIO_MAX = 2


@contextlib.contextmanager
def echo_hook() -> typing.Iterator[str]:
    """Builds and starts the hook server, and yields its URL."""
    with tempfile.TemporaryDirectory(prefix="troupe-bench-") as folder:
        program = f"{folder}/echo_hook"
        subprocess.run(["go", "build", "-o", program, f"{ROOT}/bench/hooks/echo_hook.go"],
                       env={**os.environ, "GO111MODULE": "off", "GOPATH": "/usr/share/gocode",
                            "GOROOT": "", "GOFLAGS": ""}, check=True)
        with subprocess.Popen([program], stdout=subprocess.PIPE, text=True) as server:
            try:
                assert server.stdout
                yield f"http://{server.stdout.readline().strip()}"
            finally:
                server.kill()


def cpu_us(target: Target, load: list[str], api: Api, url: str | None) -> float:
    """Per message, with a hook server at `url` if there is one."""
    if url:
        api.post("/exhooks", {"name": "echo", "url": url})
        eventually(lambda: [x["status"] for x in api.get("/exhooks/echo")["node_status"]]
                   == len(target.pids) * ["connected"], "the hook server is not connected")
    result = run_load(pathlib.Path(PROGRAM).with_name("troupe-bench"), target, load)
    if url:
        calls = api.get("/exhooks/echo")["metrics"]
        api.delete("/exhooks/echo")
        if calls["failed"] or calls["allow"] < result["operations"]:
            raise RunFailed(f"the hook has not answered every message: {calls}")
    if not result["ok"]:
        raise RunFailed(f"the load has failed: {result}")
    cost = float(result["broker"]["cpu_us_per_operation"])
    print(f"  {'hook' if url else 'plain'}: {cost:.1f} us, {result['operations_per_s']:.0f} "
          f"messages/s, median latency {result['latency_us']['p50']:.0f} us", flush=True)
    return cost


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=3)
    parser.add_argument("--only", action="append", choices=LOADS)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=5)
    parser.add_argument("--devices", type=int, default=10_000)
    options = parser.parse_args()
    ratios = []
    with contextlib.ExitStack() as stack:
        url = stack.enter_context(echo_hook())
        nodes: list[typing.Any] = (
            [stack.enter_context(Broker(http=True))] if options.nodes == 1
            else stack.enter_context(Cluster(TOLERATE_STALLS, http=True)).nodes)
        target = Target(tuple(x.port for x in nodes), tuple(x.pid for x in nodes))
        key = administrator(nodes[0])
        for name in options.only or LOADS:
            load = (f"uplink --devices {options.devices} {LOADS[name]} --warmup 1 "
                    f"--duration {options.seconds}").split()
            rounds = []
            for _ in range(options.rounds):
                with Api(nodes[0], key) as api:
                    plain = cpu_us(target, load, api, None)
                    rounds.append(cpu_us(target, load, api, url) / plain)
            ratios.append(statistics.median(rounds))
            print(f"{name}: a hook multiplies the CPU time by {ratios[-1]:.2f}", flush=True)
    return 0 if max(ratios) <= RATIO_MAX else 1


if __name__ == "__main__":
    sys.exit(main())

"""Measures the device registry, shadows and jobs."""

import contextlib
import dataclasses
import json
import pathlib
import signal
import socket
import statistics
import tempfile
import time
import typing
import urllib.parse
from collections.abc import Callable, Iterable, Iterator

from bench_access import run
from bench_brokers import RunFailed
from bench_cluster import Programs, generators
from bench_memory import SOON, memory_at_rest
from bench_nodes import running
from bench_rows import TROUPE, Result, Row
from broker_metrics import read_metrics
from tests.support.api import Api, log_in
from tests.support.broker import Broker
from tests.support.packets import PUBACK, connect_packet, publish_packet, read_packet

SECRET = "0123456789abcdef0123456789abcdef"
LOGIN = f"--username atm --password {SECRET}"
# This device may speak for all others, so that one connection can fill their shadows.
GATEWAY = "gateway"
OUTLET_SIZE = 100
SHADOW = json.dumps({"state": {"reported": {
    "firmware": "2.3", "cassettes": [1250, 800, 2000, 40], "door": "closed",
    "display": "x" * 90}}}).encode()
FAILURES_TO_ABORT = 20
DEADLINE_S = 3_600
BATCH = 2_000


@dataclasses.dataclass(frozen=True)
class Sizes:
    registries: tuple[int, int]
    logins: int
    updating: int  # Each sends at most 16 updates a second, which limits the result.
    job: int


FULL = Sizes((200_000, 2_000_000), 20_000, 4_500, 100_000)
QUICK = Sizes((1_000, 10_000), 2_000, 300, 2_000)


def sizes_of(programs: Programs) -> Sizes:
    return QUICK if programs["quick"] else FULL


def names(count: int, generator: int = 0) -> Iterator[str]:
    """The Client Identifiers of that load generator."""
    return (f"atm{generator}-0-{i}" for i in range(count))


def outlet_path(number: int) -> str:
    return f"branch-{number % 20}/city-{number // 20 % 10}/outlet-{number}"


def seconds_of(action: Callable[[], object]) -> float:
    began = time.monotonic()
    action()
    return time.monotonic() - began


def await_condition(condition: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + 600
    while not condition():
        if time.monotonic() > deadline:
            raise RunFailed(f"{what} did not happen in ten minutes")
        time.sleep(0.05)


class Operator:
    """Calls the HTTP API of one node with a key of its own."""

    def __init__(self, programs: Programs, node: typing.Any) -> None:
        self.node = node
        self.folder = programs["folder"]
        self.key = run(programs[TROUPE], "ctl", "--data-dir", node.data_dir,
                       "api-key", "create", "bench").strip()
        await_condition(lambda: self.ask("GET", "/whoami")[0] == 200, "the key's activation")

    def ask(self, method: str, path: str, body: object = None) -> tuple[int, typing.Any]:
        with Api(self.node, self.key) as api:
            api.connection.timeout = DEADLINE_S
            return api.ask(method, path, body)[:2]

    def call(self, method: str, path: str, body: object = None) -> typing.Any:
        status, answer = self.ask(method, path, body)
        if status >= 300:
            raise RunFailed(f"{method} {path} answered {status}: {answer}")
        return answer

    def register(self, devices: Iterable[str]) -> float:
        """Imports the devices, with 100 in each outlet. @returns the seconds of the import"""
        for kind in ("atm", GATEWAY):
            self.call("POST", "/device_kinds", {"name": kind})
        self.call("POST", "/devices", {"name": GATEWAY, "kind": GATEWAY,
                                       "credential": {"type": "secret", "secret": SECRET}})
        sheet = bytearray(b"name,kind,group,secret,gateway,attr.model\n")
        count = 0
        for count, name in enumerate(devices, 1):
            outlet = outlet_path((count - 1) // OUTLET_SIZE)
            sheet += f"{name},atm,{outlet},{SECRET},{GATEWAY},m{count % 7}\n".encode()
        body = bytes(sheet)
        began = time.monotonic()
        report = self.call("POST", "/devices/import", body)
        seconds = time.monotonic() - began
        if report["created"] != count:
            raise RunFailed(f"the import created {report['created']} of {count} devices: "
                            f"{report['error'] or report['errors'][:3]}")
        return seconds

    def rows(self, path: str) -> list[typing.Any]:
        """Follows the cursor through all pages. The path has a query."""
        page = self.call("GET", path)
        found = list(page["data"])
        while page["meta"]["hasnext"]:
            page = self.call("GET", f"{path}&cursor={urllib.parse.quote(page['meta']['cursor'])}")
            found += page["data"]
        return found

    def start_job(self) -> None:
        self.call("POST", "/jobs", {
            "id": "bench", "target": {"kind": "atm"}, "document": {"operation": "install"},
            "abort": {"failed_percent": 5, "min_ended": FAILURES_TO_ABORT}})

    def job(self) -> Result:
        return dict(self.call("GET", "/jobs/bench"))


@contextlib.contextmanager
def data_folder(programs: Programs) -> Iterator[pathlib.Path]:
    with tempfile.TemporaryDirectory(prefix="troupe-bench-", dir=programs["folder"]) as name:
        yield pathlib.Path(name)


def serve(programs: Programs, folder: pathlib.Path, *settings: str) -> typing.Any:
    try:
        return Broker(*settings, data_dir=folder / "data", program=programs[TROUPE], http=True)
    except AssertionError as error:
        raise RunFailed(str(error)) from None


def await_pubacks(incoming: typing.BinaryIO, count: int) -> None:
    """Skips the answers to job requests, which come without a subscription."""
    while count:
        packet = incoming.read(4)
        while not read_packet(packet):
            if not (more := incoming.read(1)):
                raise RunFailed("the broker has not acknowledged the gateway's requests")
            packet += more
        count -= packet[0] >> 4 == PUBACK


def send_requests(port: int, devices: Iterable[str], suffix: str, document: bytes) -> None:
    """Sends the request for each device through the gateway, and waits for the PUBACKs."""
    with socket.create_connection(("127.0.0.1", port), DEADLINE_S) as connection, \
            connection.makefile("rb") as incoming:
        connection.sendall(connect_packet(4, GATEWAY, user=GATEWAY, password=SECRET))
        if incoming.read(4) != b"\x20\2\0\0":
            raise RunFailed("the broker has refused the gateway")
        remaining = iter(devices)
        while batch := [publish_packet(4, f"$aws/things/{name}/{suffix}", document, 1, number)
                        for number, name in zip(range(1, BATCH + 1), remaining)]:
            connection.sendall(b"".join(batch))
            await_pubacks(incoming, len(batch))


def measure_registry(programs: Programs, count: int) -> Result:
    result: Result = {"devices": count}
    outlets = count // OUTLET_SIZE
    with data_folder(programs) as folder:
        with serve(programs, folder, *SOON) as broker:
            operator = Operator(programs, broker)
            empty = memory_at_rest(programs, folder, broker)
            result["import_s"] = operator.register(names(count))
            result["shadows_s"] = seconds_of(
                lambda: send_requests(broker.port, names(count), "shadow/update", SHADOW))
            updates = read_metrics(broker.http_port)["troupe_devices_shadow_updates"]

            def read_outlet(number: int) -> None:
                page = operator.rows(f"/devices?group={outlet_path(number)}&limit={OUTLET_SIZE}")
                if len(page) != OUTLET_SIZE:
                    raise RunFailed(f"{outlet_path(number)} has {len(page)} devices")

            result["page_ms"] = 1_000 * statistics.median(
                seconds_of(lambda: read_outlet(i * outlets // 10)) for i in range(10))
            # The first call finds no counts that it could reuse.
            result["home_ms"] = 1_000 * seconds_of(lambda: operator.call("GET", "/fleet/summary"))
            result["search_ms"] = 1_000 * seconds_of(
                lambda: operator.call("GET", "/fleet/search?text=nowhere"))
            result["tree_ms"] = 1_000 * statistics.median(
                seconds_of(lambda: operator.call("GET", "/device_counts")) for _ in range(3))
            result["memory"] = memory_at_rest(programs, folder, broker)
            result["own_bytes"] = max(0.0, result["memory"]["own"] - empty["own"])
            # The next start has to replay these from the log.
            send_requests(broker.port, names(count // 100), "shadow/update", SHADOW)
            broker.end(signal.SIGKILL)
        began = time.monotonic()
        with serve(programs, folder) as broker:
            result["start_s"] = time.monotonic() - began
            operator.node = broker
            total = operator.call("GET", "/device_counts?kind=atm&depth=1")["counts"]["total"]
            version = operator.call("GET", f"/devices/{next(names(1))}/shadow")["version"]
    return {**result, "ok": (updates, total, version) == (count, count, 2)}


def measure_scale(_: Row, programs: Programs, __: list[str]) -> Result:
    small, large = (measure_registry(programs, count) for count in sizes_of(programs).registries)
    return {"small": small, "large": large, "ok": small["ok"] and large["ok"]}


def measure_control(_: Row, programs: Programs, __: list[str]) -> Result:
    """Sets a desired state for the seventh of the devices that meets a condition."""
    count = sizes_of(programs).registries[-1]
    target = {"where": "attributes.model = 'm0' AND reported.firmware != '2.4'"}
    with data_folder(programs) as folder, serve(programs, folder) as broker:
        operator = Operator(programs, broker)
        operator.register(names(count))
        send_requests(broker.port, names(count), "shadow/update", SHADOW)
        operator.call("PUT", "/job_approval", {"max_devices": 1})
        pages: list[typing.Any] = []

        def preview() -> None:
            while not pages or pages[-1]["meta"]["hasnext"]:
                query = f"?cursor={pages[-1]['meta']['cursor']}" if pages else ""
                pages.append(operator.call("POST", f"/job_preview{query}", {"target": target}))

        def job() -> typing.Any:
            return operator.call("GET", "/jobs/volume")

        def request() -> None:
            operator.call("POST", "/jobs",
                          {"id": "volume", "target": target, "desired": {"volume": 7}})
            await_condition(lambda: job()["status"] == "awaiting_approval", "the count")

        result: Result = {"preview_s": seconds_of(preview), "count_s": seconds_of(request)}
        approval = job()["approval"]
        with log_in(broker) as approver:
            approver.post("/jobs/volume/approve", {"code": approval["code"]})
        result["write_s"] = seconds_of(lambda: await_condition(
            lambda: job()["counts"]["in_progress"] == count // 7, "the last update"))
    return {**result, "ok": sum(x["count"] for x in pages) == approval["devices"] == count // 7}


def load_on(nodes: list[tuple[int, int]], programs: Programs, options: str, times: list[str],
            meanwhile: Callable[[], None] | None = None) -> Result:
    """Runs one generator for each MQTT port and process ID."""
    return generators(options, [port for port, _ in nodes], [pid for _, pid in nodes], programs,
                      times, topics="atm", meanwhile=meanwhile, same_clients=True)


def measure_logins(_: Row, programs: Programs, __: list[str]) -> Result:
    """The anonymous logins go to a broker without devices."""
    count = sizes_of(programs).logins
    load = f"connect --connections {count} --concurrency 50"
    with data_folder(programs) as folder, serve(programs, folder) as broker:
        anonymous = load_on([(broker.port, broker.pid)], programs, load, [])
    with data_folder(programs) as folder, serve(programs, folder) as broker:
        Operator(programs, broker).register(names(count))
        result = load_on([(broker.port, broker.pid)], programs, f"{load} {LOGIN}", [])
        accepted = read_metrics(broker.http_port)["troupe_devices_logins"]
    return {**result, "beside": anonymous,
            "ok": result["ok"] and anonymous["ok"] and accepted == count}


def measure_timeline(_: Row, programs: Programs, __: list[str]) -> Result:
    """Each device connects and leaves. The CPU time includes writing all that to the disk."""
    count = sizes_of(programs).logins
    load = f"connect --connections {count} --concurrency 50 {LOGIN}"
    with data_folder(programs) as folder, serve(programs, folder, *SOON) as broker:
        def metric(name: str) -> float:
            return float(read_metrics(broker.http_port)[name])

        operator = Operator(programs, broker)
        operator.register(names(count))
        before = memory_at_rest(programs, folder, broker)
        cpu_s = metric("process_cpu_seconds_total")
        result = load_on([(broker.port, broker.pid)], programs, load, [])
        await_condition(lambda: metric("troupe_devices_presence_changes") >= 2 * count,
                        "the end of all connections")
        await_condition(lambda: metric("troupe_storage_resident_rows") <= before["rows"],
                        "the eviction of all rows")
        cpu_s = metric("process_cpu_seconds_total") - cpu_s
        after = memory_at_rest(programs, folder, broker)
        status, timeline = operator.ask("GET", f"/devices/{next(names(1))}/events")
    return {"ok": result["ok"] and status == 200 and len(timeline["data"]) >= 3,
            "cpu_us": 1e6 * cpu_s / count, "own_bytes": (after["own"] - before["own"]) / count}


def shadow_load(count: int) -> str:
    return f"shadows --devices {count} --payload 200 --drain 30 {LOGIN}"


def measure_shadows(_: Row, programs: Programs, times: list[str]) -> Result:
    count = sizes_of(programs).updating
    with data_folder(programs) as folder, serve(programs, folder) as broker:
        Operator(programs, broker).register(names(count))
        return load_on([(broker.port, broker.pid)], programs, shadow_load(count), times)


def measure_cluster_shadows(_: Row, programs: Programs, times: list[str]) -> Result:
    count = sizes_of(programs).updating // 3
    with running(programs) as nodes:
        Operator(programs, nodes.all[0]).register(x for i in range(3) for x in names(count, i))
        return load_on(list(zip(nodes.ports, nodes.pids)), programs, shadow_load(count), times)


def measure_job(_: Row, programs: Programs, __: list[str]) -> Result:
    count = sizes_of(programs).job
    with data_folder(programs) as folder, serve(programs, folder) as broker:
        operator = Operator(programs, broker)
        operator.register(names(count))
        began = time.monotonic()
        operator.start_job()
        await_condition(lambda: operator.job()["counts"]["queued"] == count, "the queueing")
        result = {"queue_s": time.monotonic() - began}
        send_requests(broker.port, names(FAILURES_TO_ABORT), "jobs/bench/update",
                      b'{"status":"FAILED"}')
        began = time.monotonic()
        await_condition(lambda: operator.job()["status"] == "aborted", "the abort")
        result["abort_s"] = time.monotonic() - began
        await_condition(lambda: operator.job()["counts"]["queued"] == 0, "the cancellation")
        result["cancel_s"] = time.monotonic() - began
        canceled = operator.job()["counts"]["canceled"]
    return {**result, "ok": canceled == count - FAILURES_TO_ABORT}


def measure_kill(_: Row, programs: Programs, __: list[str]) -> Result:
    """Kills the leader of shard 0 while it queues a job and the other nodes' devices update."""
    sizes = sizes_of(programs)
    count = sizes.updating // 9
    updating = [x for i in range(2) for x in names(count, i)]
    total = len(updating) + sizes.job
    with running(programs) as nodes:
        status = json.loads(run(programs[TROUPE], "ctl", "--data-dir", nodes.all[0].data_dir,
                                "--json", "cluster", "status"))
        victim, = (x for x in nodes.all if x.name == status["shards"][0]["leader"])
        others = [x for x in nodes.all if x is not victim]
        operator = Operator(programs, others[0])
        operator.register([*updating, *names(sizes.job, 2)])

        def kill() -> None:
            await_condition(lambda: all(operator.ask("GET", f"/devices/{x}/shadow")[0] == 200
                                        for x in (updating[0], updating[-1])), "the first update")
            operator.start_job()
            await_condition(lambda: operator.job()["counts"]["total"], "the first execution")
            victim.signal(signal.SIGKILL)

        result = load_on([(x.mqtt_port, x.pid) for x in others], programs, shadow_load(count),
                         ["--warmup", "0", "--duration", "8" if programs["quick"] else "20"], kill)
        await_condition(lambda: operator.job()["counts"]["queued"] >= total, "the queueing")
        stored = sum(operator.call("GET", f"/devices/{x}/shadow")["version"] for x in updating)
        executions = operator.rows("/jobs/bench/executions?limit=500")
    accepted = sum(x["whole_run"]["delivered"] for x in result["parts"])
    once = {x["device"] for x in executions if x["execution_number"] == 1}
    faults = {"lost": max(0, accepted - stored),
              "repeated_versions": sum(x["out_of_order"] for x in result["parts"]),
              "repeated_executions": len(executions) - len(once)}
    return {**result, **faults,
            "ok": result["ok"] and len(once) == total and not any(faults.values())}

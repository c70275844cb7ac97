"""The measurements of `./dev bench http`. Each returns what a row of
`bench_http_rows.py` reads its figures from."""

import base64
import concurrent.futures
import contextlib
import http.client
import json
import pathlib
import statistics
import subprocess
import tempfile
import threading
import time
import typing

from bench_brokers import REALTIME, RunFailed, broker
from bench_rabbitmq import MANAGER, rabbitmq
from bench_rows import TROUPE, Result, Row
from bench_storm import IN_THE_BACKGROUND, Generator
from scripts.free_ports import free_port

Programs = dict[str, typing.Any]

LOAD_DEADLINE_S = 120
CONNECT_DEADLINE_S = 180
BROWSERS = 10
TURNS = 25
# What a page asks again and again, and how often: the frame around all pages,
# and the one with the clients.
ASKED = (("monitor_current", 5.0), ("alarms?activated=true&limit=100", 10.0),
         ("clients?page=1&limit=50", 5.0))


class Door:
    """The HTTP API of a broker that runs, with a key for everything."""

    def __init__(self, programs: Programs, port: int, pid: int) -> None:
        self.port, self.pid = port, pid
        self.program = programs[TROUPE]
        self.key = self.create_key("bench")

    def create_key(self, name: str) -> str:
        # The broker runs in the folder that has its data.
        data = pathlib.Path(f"/proc/{self.pid}/cwd").resolve() / "data"
        done = subprocess.run(
            [self.program, "ctl", "--data-dir", data, "api-key", "create",
             name, "--role", "administrator"], capture_output=True, text=True)
        if done.returncode != 0:
            raise RunFailed(f"no key for the HTTP API: {done.stderr}")
        return done.stdout.strip()

    def get(self, path: str,
            through: http.client.HTTPConnection | None = None) -> typing.Any:
        return self.ask("GET", path, None, through)

    def ask(self, method: str, path: str, body: object = None,
            through: http.client.HTTPConnection | None = None) -> typing.Any:
        way = through or http.client.HTTPConnection("127.0.0.1", self.port,
                                                    timeout=LOAD_DEADLINE_S)
        sent = None if body is None else json.dumps(body)
        way.request(method, f"/api/v5/{path}", sent, headers={
            "Content-Type": "application/json",
            "Authorization":
                f"Basic {base64.b64encode(self.key.encode()).decode()}"})
        answer = way.getresponse()
        text = answer.read()
        if answer.status // 100 != 2:
            raise RunFailed(f"{method} {path} was answered {answer.status}: "
                            f"{text[:200]!r}")
        return json.loads(text or "null")


@contextlib.contextmanager
def open_door(row: Row, programs: Programs) \
        -> typing.Iterator[tuple[Door, int]]:
    """A fresh broker: its API, and its port for MQTT."""
    port = free_port()
    with broker(TROUPE, row, programs, port) as (ports, pid):
        yield Door(programs, port, pid), ports["tcp"]


def load(programs: Programs, port: int, pid: int, key: str,
         *words: str) -> Result:
    """What http_load has found."""
    command = [str(programs["http_load"]), "--http", str(port), "--pid",
               str(pid), "--key", key, "--seconds",
               "2" if programs["quick"] else "8", *words]
    done = subprocess.run(command, capture_output=True, text=True,
                          timeout=LOAD_DEADLINE_S)
    if done.returncode != 0:
        raise RunFailed(f"{' '.join(command)} ended with {done.returncode}:\n"
                        + done.stderr)
    found: Result = json.loads(done.stdout)
    found["ok"] = set(found.get("statuses", ("200",))) == {"200"}
    return found


def measure_load(row: Row, programs: Programs, _: list[str]) -> Result:
    """As the row's command has it, with a subscriber."""
    with open_door(row, programs) as (door, mqtt):
        found = load(programs, door.port, door.pid, door.key, "--mqtt",
                     str(mqtt), *row.command.split())
    if row.beside:
        found["rabbitmq"] = of_rabbitmq(row, programs)
    return found


def of_rabbitmq(row: Row, programs: Programs) -> Result:
    """The same load on its management API."""
    if not programs["rabbitmq"]:
        return {"trouble": "it is not installed"}
    with tempfile.TemporaryDirectory(prefix="troupe-bench-",
                                     dir=programs["folder"]) as name:
        try:
            with rabbitmq(pathlib.Path(name), 1, managed=True) as nodes:
                return load(programs, nodes[0].http_port, nodes[0].pid, MANAGER,
                            "--mqtt", str(nodes[0].mqtt_port),
                            *row.beside.split())
        except RunFailed as error:
            return {"trouble": str(error)}


def measure_clients(row: Row, programs: Programs, _: list[str]) -> Result:
    """How long one page of clients takes while very many are connected."""
    command = (programs["quick"] and row.quick) or row.command
    many = int(command.split()[2])
    with open_door(row, programs) as (door, mqtt):
        with Generator([str(programs["bench"]), *command.split(), "--port",
                        str(mqtt), "--hold", "600", "--json"]):
            until = time.monotonic() + CONNECT_DEADLINE_S
            while door.get("monitor_current")["live_connections"] < many:
                if time.monotonic() > until:
                    raise RunFailed(f"{many} clients did not all connect")
                time.sleep(0.5)
            way = http.client.HTTPConnection("127.0.0.1", door.port)
            took = []
            for page in range(1, 102):
                began = time.perf_counter()
                rows = door.get(f"clients?page={page}&limit=100", way)["data"]
                took.append(1e3 * (time.perf_counter() - began))
                if len(rows) != 100:
                    raise RunFailed(f"page {page} has {len(rows)} clients")
    return {"ok": True, "page_ms": {"p50": statistics.median(took),
                                    "max": max(took)}}


def look(door: Door, stop: threading.Event, looked_s: float) -> None:
    """What one browser with the list of clients asks, from so many seconds
    after it was opened."""
    way = http.client.HTTPConnection("127.0.0.1", door.port)
    due = [(time.monotonic() + -looked_s % every, path, every)
           for path, every in ASKED]
    while not stop.is_set():
        at, path, every = min(due)
        if stop.wait(max(0.0, at - time.monotonic())):
            return
        door.get(path, way)
        due[due.index((at, path, every))] = (at + every, path, every)


@contextlib.contextmanager
def looked_at(door: Door, programs: Programs, loop_key: str,
              turn: int) -> typing.Iterator[None]:
    """Browsers that were opened a second after each other, and the loop."""
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(BROWSERS) as threads, Generator(
            [*IN_THE_BACKGROUND, str(programs["http_load"]), "--http",
             str(door.port), "--pid", str(door.pid), "--key", loop_key,
             "--seconds", "600", "--connections", "1", "--get",
             "/api/v5/clients"]) as loop:
        # Half a second: they ask while latency is measured, not before.
        browsers = [threads.submit(look, door, stop, turn + i + 0.5)
                    for i in range(BROWSERS)]
        try:
            yield
        finally:
            stop.set()
        if loop.process.poll() is not None:
            raise RunFailed("GET /clients did not go on")
        for each in browsers:
            each.result()


def measure_browsers(row: Row, programs: Programs, _: list[str]) -> Result:
    """MQTT at a steady rate, calm and while people look, a second each by
    turns: the machine drifts by more than they differ. The result is the pair
    with the median ratio."""
    realtime = REALTIME if programs["realtime"] else []
    with open_door(row, programs) as (door, mqtt):
        def paced() -> Result:
            with Generator([*realtime, str(programs["bench"]), *row.command.split(),
                            "--port", str(mqtt), "--pid", str(door.pid), "--json",
                            "--warmup", "0.2", "--duration", "1"]) as run:
                return run.finish()
        # The loop exceeds the rate limit, so the browsers must not share its key.
        loop_key = door.create_key("loop")
        pairs = []
        for turn in range(3 if programs["quick"] else TURNS):
            calm = paced()
            with looked_at(door, programs, loop_key, turn):
                pairs.append({**paced(), "calm": calm})
    return {**sorted(pairs, key=of_calm)[len(pairs) // 2],
            "turns_p99_us": [[x["calm"]["latency_us"]["p99"], x["latency_us"]["p99"]]
                             for x in pairs],
            "ok": all(x["ok"] and x["calm"]["ok"] for x in pairs)}


def of_calm(result: Result) -> float:
    return result["latency_us"]["p99"] / result["calm"]["latency_us"]["p99"]

"""The measurements of `./dev bench http`. Each returns what a row of
`bench_http_rows.py` reads its figures from."""

import base64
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
from free_ports import free_port

Programs = dict[str, typing.Any]

LOAD_DEADLINE_S = 120
CONNECT_DEADLINE_S = 180
BROWSERS = 10
# What a page asks again and again, and how often: the frame around all pages,
# and the one with the clients.
ASKED = (("monitor_current", 5.0), ("alarms?activated=true&limit=100", 10.0),
         ("clients?page=1&limit=50", 5.0))


class Door:
    """The HTTP API of a broker that runs, with a key for everything."""

    def __init__(self, programs: Programs, port: int, pid: int) -> None:
        self.port, self.pid = port, pid
        # The broker runs in the folder that has its data.
        data = pathlib.Path(f"/proc/{pid}/cwd").resolve() / "data"
        done = subprocess.run(
            [programs[TROUPE], "ctl", "--data-dir", data, "api-key", "create",
             "bench", "--role", "administrator"], capture_output=True, text=True)
        if done.returncode != 0:
            raise RunFailed(f"no key for the HTTP API: {done.stderr}")
        self.key = done.stdout.strip()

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


def look(door: Door, stop: threading.Event) -> None:
    """What one browser with the list of clients asks."""
    way = http.client.HTTPConnection("127.0.0.1", door.port)
    due = [(time.monotonic(), path, every) for path, every in ASKED]
    while not stop.is_set():
        at, path, every = min(due)
        if stop.wait(max(0.0, at - time.monotonic())):
            return
        door.get(path, way)
        due[due.index((at, path, every))] = (at + every, path, every)


def measure_browsers(row: Row, programs: Programs, _: list[str]) -> Result:
    """MQTT at a steady rate, calm and then while people look."""
    realtime = REALTIME if programs["realtime"] else []
    seconds = "3" if programs["quick"] else "15"
    with open_door(row, programs) as (door, mqtt):
        def paced() -> Result:
            done = subprocess.run(
                [*realtime, str(programs["bench"]), *row.command.split(),
                 "--port", str(mqtt), "--pid", str(door.pid), "--json",
                 "--warmup", "1", "--duration", seconds],
                capture_output=True, text=True, timeout=LOAD_DEADLINE_S)
            if done.returncode not in (0, 1):
                raise RunFailed(done.stderr)
            return json.loads(done.stdout)
        calm = paced()
        stop = threading.Event()
        browsers = [threading.Thread(target=look, args=(door, stop))
                    for _ in range(BROWSERS)]
        for each in browsers:
            each.start()
        loop = subprocess.Popen(
            [*IN_THE_BACKGROUND, str(programs["http_load"]), "--http",
             str(door.port), "--pid", str(door.pid), "--key", door.key,
             "--seconds", "600", "--connections", "1", "--get",
             "/api/v5/clients"], stdout=subprocess.DEVNULL)
        try:
            busy = paced()
            if loop.poll() is not None:
                raise RunFailed("GET /clients did not go on")
        finally:
            loop.kill()
            loop.wait()
            stop.set()
            for each in browsers:
                each.join()
    return {**busy, "calm": calm, "ok": busy["ok"] and calm["ok"]}

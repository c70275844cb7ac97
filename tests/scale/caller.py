"""Makes calls to a bank's broker, and records what each one costs."""

import contextlib
import dataclasses
import json
import re
from collections.abc import Callable, Iterator
from typing import Any

from tests.scale.bank import ROWS_ON_LOG_PATH, Bank
from tests.support.api import Api
from tests.support.bank_fleet import register, status_topic
from tests.support.client import Client
from tests.support.waiting import eventually

ENTRIES = "troupe_storage_log_entries_total"
#: One of this many devices is connected.
CONNECTED_SHARE = 10

Condition = Callable[[], object]


@dataclasses.dataclass(frozen=True)
class Allowance:
    """What a call may cost beyond the usual slack."""
    reason: str
    memory: int = 0
    memory_per_connection: int = 0
    counts_rows_per_entry: bool = False


NOTHING = Allowance("")
WHOLE_FLEET = Allowance("The call concerns every device, in many entries of the log. Changed rows "
                        "stay in memory until they are written.", 32 << 20,
                        counts_rows_per_entry=True)
REGISTRY_SCAN = Allowance("A step of the scan has more devices than the small fleet.", 6 << 20)
EVERY_CONNECTION = Allowance("Each connected client gets a message.", memory_per_connection=1024)


@dataclasses.dataclass
class Cost:
    call: str  # such as `GET /api/v5/clients/atm-1`, `ctl clients list` or `SUBSCRIBE a/#`
    rows: int  # examined on the log's path
    entries: int  # of the log
    memory: int  # the peak of the heap above its level before the call, in bytes
    allowance: Allowance


class Caller:
    """The calls of the cases. Those made through `api` and `node` only prepare or check."""

    def __init__(self, bank: Bank, size: int) -> None:
        self.bank = bank
        self.size = size
        self.names = [f"atm-{i:07}" for i in range(size)]
        self.costs: list[Cost] = []
        #: Releases what the running case has opened.
        self.cleanup = contextlib.ExitStack()
        self.runs = 0
        self.allowance = NOTHING
        register(bank.api, self.names)
        bank.devices.store(bank.node.port, self.names)
        with bank.stopped():
            pass
        bank.lead_on_first_node()
        self.api: Any = bank.api
        self.node = bank.node
        self.online = self.names[::CONNECTED_SHARE]
        bank.devices.resume(bank.node.port, self.online)
        # Cases take devices from the middle, so that a scan from either end has far to go.
        self.unused_online = self.online[len(self.online) // 4:]
        self.unused_offline = [x for x in self.names[size // 2:]
                               if x not in bank.devices.connections]
        self.marker = bank.enter_context(Client(self.node.port)).connect("marker", keep_alive=0)
        self.node_name: str = self.api.get("/nodes")[0]["node"]
        eventually(lambda: self.api.get("/device_counts")["counts"]["online"] == len(self.online))
        bank.wait_until_written()

    def run(self, case: Callable[["Caller"], None]) -> list[Cost]:
        self.costs = []
        self.runs += 1
        # The broker closes an idle connection, and the other fleet may have taken that long.
        self.api.connection.close()
        with self.cleanup:
            case(self)
        return self.costs

    def unique(self, name: str) -> str:
        """A name that no earlier run of a case has used."""
        return f"{name}{self.runs}"

    def stored_device(self) -> str:
        """An offline device that no call has touched."""
        return self.unused_offline.pop(0)

    def connected_device(self) -> str:
        return self.unused_online.pop(0)

    def client(self, name: str = "", version: int = 5, **options: Any) -> Any:
        return self.cleanup.enter_context(Client(self.node.port, version)).connect(name, **options)

    def file(self, content: object) -> str:
        path = self.bank.directory / "argument"
        path.write_text(content if isinstance(content, str) else json.dumps(content))
        return str(path)

    def restore_statuses(self) -> None:
        self.bank.retain(map(status_topic, self.names), b"in service")
        self.bank.wait_until_written()

    @contextlib.contextmanager
    def allowing(self, allowance: Allowance) -> Iterator[None]:
        self.allowance = allowance
        try:
            yield
        finally:
            self.allowance = NOTHING

    @contextlib.contextmanager
    def measure(self, call: str) -> Iterator[None]:
        before = self.bank.metrics(ROWS_ON_LOG_PATH, ENTRIES)
        for heap in self.bank.heaps:
            heap.reset_peak()
        yield
        # The marker follows whatever the call has proposed without waiting for it.
        assert self.marker.publish_acked("marker", b"x", retain=True) in (0, 0x10)
        memory = max(heap.peak() for heap in self.bank.heaps)
        after = self.bank.metrics(ROWS_ON_LOG_PATH, ENTRIES)
        rows, entries = (round(a - b) for a, b in zip(after, before))
        self.costs.append(Cost(call, rows, entries, memory, self.allowance))

    def http(self, method: str, target: str, body: Any = None, *, by: Any = None,
             until: Condition | None = None) -> Any:
        """Sends a request that has to succeed, and returns its JSON or its bytes.

        @param by     another `Api` than the administrator's
        @param until  holds when the work that the request has started is done
        """
        api = by or self.api
        if body is not None and not isinstance(body, bytes):
            body = json.dumps(body).encode()
        with self.measure(f"{method} {target}"):
            api.connection.request(method, target, body, api.headers)
            response = api.connection.getresponse()
            content = response.read()
            assert response.status // 100 == 2, f"{method} {target}: {response.status} {content!r}"
            if until:
                eventually(until, f"the work of {method} {target} does not end")
        is_json = content and "json" in response.headers.get("Content-Type", "")
        return json.loads(content) if is_json else content

    def get(self, path: str, **options: Any) -> Any:
        return self.http("GET", Api.base + path, **options)

    def post(self, path: str, body: Any = None, **options: Any) -> Any:
        return self.http("POST", Api.base + path, body, **options)

    def put(self, path: str, body: Any = None, **options: Any) -> Any:
        return self.http("PUT", Api.base + path, body, **options)

    def delete(self, path: str, **options: Any) -> Any:
        return self.http("DELETE", Api.base + path, **options)

    def get_each(self, *paths: str) -> None:
        for path in paths:
            self.get(path)

    def page(self, path: str, rows: int) -> Any:
        """Gets a page that has to have this many rows."""
        page = self.get(path)
        assert len(page["data"]) == rows, f"GET {path} has not {rows} rows: {page}"
        return page

    def v4(self, method: str, path: str, body: Any = None, *, by: Any) -> Any:
        answer = self.http(method, "/api/v4" + path, body, by=by)
        assert not isinstance(answer, dict) or answer.get("code", 0) == 0, f"{path}: {answer}"
        return answer

    def ctl(self, line: str, *words: object, until: Condition | None = None) -> str:
        """Runs `troupe ctl` with the words of `line` and further words, and returns its output."""
        with self.measure(" ".join(["ctl", line, *map(str, words)])):
            ended = self.node.ctl_with_retries(*line.split(), *words)
            assert ended.returncode == 0, f"ctl {line} {words}: {ended.stderr}{ended.stdout}"
            if until:
                eventually(until, f"the work of ctl {line} does not end")
        return str(ended.stdout)

    def ctl_each(self, *lines: str) -> None:
        for line in lines:
            self.ctl(line)


def subject_of(call: str, subjects: set[str]) -> str | None:
    """The route, command or kind of packet that a call exercises. Literal segments win."""
    def matches(subject: str) -> bool:
        pattern = "[^/?]+".join(map(re.escape, re.split(r"\{\w+\}", subject)))
        return bool(re.match(pattern + "([ ?]|$)", call))

    candidates = (x for x in subjects if x[:3] == call[:3] and matches(x))
    return min(candidates, key=lambda x: (x.count("{"), -len(x)), default=None)

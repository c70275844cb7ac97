"""A broker for a bank's fleet, whose heap is counted."""

import contextlib
import pathlib
import re
import tempfile
from collections.abc import Iterable, Iterator
from typing import Any

from tests.support.api import log_in
from tests.support.bank_fleet import Devices, publish_each
from tests.support.broker import Broker
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.heap import Heap
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.waiting import PATIENCE, eventually

ROWS_ON_LOG_PATH = 'troupe_storage_rows_examined_total{path="log"}'
#: The background pass that verifies checksums holds up to 16 MB at times.
SETTINGS = ("allow_anonymous=true", "storage.flush_interval=200ms", "storage.verify_rate=0",
            OPEN_HEAD_OFFICE,
            "http.client_list_rate_limit=infinity", "devices.request_rate=infinity")
CLUSTER_SETTINGS = (TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "cluster.election_timeout=5s")


class Bank(contextlib.ExitStack):
    """One node or a cluster. Devices and callers use the first node."""

    def __init__(self, *settings: str, nodes: int = 1) -> None:
        super().__init__()
        self.settings = (*SETTINGS, *settings)
        self.devices = Devices()
        self.nodes: list[Any] = []
        self.api: Any = None
        try:
            self.directory = pathlib.Path(
                self.enter_context(tempfile.TemporaryDirectory(prefix="troupe-test-")))
            self.heaps = [Heap(self.directory / f"heap-{i}") for i in range(nodes)]
            self.cluster = None if nodes == 1 else self.enter_context(
                Cluster(*self.settings, *CLUSTER_SETTINGS, nodes=nodes, http=True, start=False))
            self.callback(self.stop)
            self.start()
            self.api = self.enter_context(log_in(self.node))
        except BaseException:
            self.close()
            raise

    @property
    def node(self) -> Any:
        return self.nodes[0]

    def start(self, *settings: str) -> None:
        if self.cluster:
            self.nodes = self.cluster.nodes
            for node, heap in zip(self.nodes, self.heaps):
                node.start(*settings, env=heap.environment)
        else:
            self.nodes = [Broker(*self.settings, *settings, directory=self.directory, http=True,
                                 wait=False, env=self.heaps[0].environment)]
        for node in self.nodes:
            node.wait_until_ready()
        if self.api:
            self.api.connection.close()
            self.api.port = self.api.connection.port = self.node.http_port

    def stop(self) -> None:
        self.devices.close()
        if self.cluster:
            self.cluster.end()
        elif self.nodes:
            self.node.end()

    @contextlib.contextmanager
    def stopped(self) -> Iterator[None]:
        """Afterwards, the rows of the fleet are on disk and not in memory."""
        self.stop()
        yield
        self.start()

    def lead_on_first_node(self) -> None:
        """Answers from another node would also cost the bounded buffers of its link."""
        if cluster := self.cluster:
            others = [x.name for x in self.nodes[1:]]
            for name in others:
                eventually(lambda: self.node.ctl("cluster", "transfer", name).returncode == 0)
            eventually(lambda: cluster.leaders().get(0) == self.node.name)
            for name in others:
                self.node.ask("cluster", "transfer", name, "--back")

    def retain(self, topics: Iterable[str], payload: bytes) -> None:
        """An empty payload clears the topics."""
        publish_each(self.node.port, topics, payload, retain=True)

    def metrics(self, *names: str) -> list[float]:
        """The largest value of each metric among the nodes."""
        pages = [node.get("/metrics") for node in self.nodes]
        return [max(value_in(page, name) for page in pages) for name in names]

    def wait_until_written(self) -> None:
        """Waits until the state database has all changes, which it does with any new one."""
        writes = "troupe_storage_state_writes_total"
        for _ in range(2):
            before, = self.metrics(writes)
            self.retain(["written"], b"x")
            eventually(lambda: self.metrics(writes)[0] > before, "no rows are written", PATIENCE)


def value_in(page: str, name: str) -> float:
    found = re.search(rf"\n{re.escape(name)} (\S+)\n", page)
    assert found, f"the broker has no metric {name}"
    return float(found[1])

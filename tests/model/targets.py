"""The brokers against which programs run, and their faults."""

import asyncio
import contextlib
import dataclasses
import itertools
import pathlib
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable, Collection, Coroutine, Iterator, Sequence
from typing import Any

from tests.crash.cluster_nodes import listens
from tests.model.checker import Promises
from tests.model.history import NEVER
from tests.support.broker import Broker
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS
from tests.support.disk_faults import BARELY_FREE_BYTES, DiskFaults
from tests.support.fault_proxy import FaultProxy
from tests.support.faulty_cluster import FaultyCluster
from tests.support.frozen_clock import frozen
from tests.support.viewer import THIN_LINE_BITS, overload_line
from tests.support.waiting import wait_until

NODE_FAULTS = ("disk", "clock", "split")
FAULTS = (*NODE_FAULTS, "delay", "thin")
HASH_TOPIC = "mqtt.shared_subscription_strategy=hash_topic"
KEY_PATTERN = "model/+/cmd/+"
TOPIC_KEYS = f"shards.topic_keys={KEY_PATTERN}"
SHARDS = 16
SEVERAL_SHARDS = f"shards.count={SHARDS}"
# In seconds:
LINE_DELAY = 0.01
FREEZE = 2.0
SPLIT_AFTER = 4.0
HEARS_FROM_PEER = 0.5  # after a freeze
ANSWER_WITHIN = 3.0  # beside a thin line (I16)


@dataclasses.dataclass
class Target:
    ports: dict[str, int]  # of the nodes that programs use
    promises: Promises
    #: These run beside the programs, until they are cancelled.
    faults: list[Callable[[], Coroutine[None, None, None]]] = \
        dataclasses.field(default_factory=list)
    impaired: Collection[str] = ()  # These nodes may end a connection.
    is_mosquitto: bool = False


class Shards:
    """Knows since when there are several. With the fault `split`, that sets the topic keys."""

    def __init__(self, faults: Collection[str], settings: Sequence[str]) -> None:
        self.will_split = "split" in faults
        self.keys = ("--topic-key", KEY_PATTERN) if TOPIC_KEYS in settings else ()
        self.settings = [x for x in settings if x != TOPIC_KEYS or not self.will_split]
        has_several = any(re.fullmatch(r"shards\.count=(?!1$).*", x) for x in settings)
        self.several_since = 0.0 if has_several else NEVER
        self.is_split = False

    async def split(self, node: Broker) -> None:
        await asyncio.sleep(SPLIT_AFTER)
        self.several_since = time.monotonic()
        command = ("cluster", "split", SHARDS, *self.keys, "--yes")
        # A backend hangs in one of the programs, and the split is refused for that long.
        while "$share/" in (answer := await asyncio.to_thread(node.ctl, *command)).stderr:
            print(answer.stderr, end="")
        assert answer.returncode == 0, answer.stderr
        self.is_split = True
        await asyncio.Event().wait()

    @contextlib.contextmanager
    def splitting(self, target: Target, node: Broker) -> Iterator[Target]:
        if self.will_split:
            target.faults.append(lambda: self.split(node))
        yield target
        assert self.is_split == self.will_split, "the programs ended before the split; add seeds"


def promises_of(settings: Sequence[str], shards: Shards, **more: Any) -> Promises:
    def key_of(topic: str) -> str:
        has_key = TOPIC_KEYS in settings and topic.startswith("cmd/")
        return topic.rpartition("/")[0] if has_key else topic

    return Promises(HASH_TOPIC in settings, key_of, lambda: shards.several_since, **more)


async def freeze_repeatedly(nodes: Sequence[tuple[int, DiskFaults]],
                            stale_clocks: list[tuple[float, float]]) -> None:
    for pid, faults in itertools.cycle(nodes):
        await asyncio.sleep(FREEZE)
        with frozen(pid, faults):
            await asyncio.sleep(FREEZE)
            stale_clocks.append((time.monotonic(), time.monotonic() + HEARS_FROM_PEER))


@contextlib.contextmanager
def one_node(faults: Collection[str] = (), settings: Sequence[str] = ()) -> Iterator[Target]:
    with tempfile.TemporaryDirectory(prefix="troupe-test-") as folder, \
            contextlib.closing(DiskFaults(pathlib.Path(folder) / "faults")) as disk:
        if "disk" in faults:
            disk.report_free(BARELY_FREE_BYTES)
        shards = Shards(faults, settings)
        with Broker("node.reactors=3", *shards.settings, env=disk.env) as broker:
            def has_recalled() -> bool:
                return any(
                    x["name"] == "troupe_delivery_shared_recalled" and x["value"]
                    for x in broker.ask("metrics"))

            target = Target({"a": broker.port}, promises_of(
                settings, shards, may_refuse="disk" in faults, has_recalled=has_recalled))
            if "clock" in faults:
                target.faults.append(lambda: freeze_repeatedly([(broker.pid, disk)], []))
            with shards.splitting(target, broker):
                yield target


@contextlib.contextmanager
def cluster(faults: Collection[str] = (), settings: Sequence[str] = ()) -> Iterator[Target]:
    """Three storing nodes and an edge node."""
    is_thin, is_delayed, freezes = (x in faults for x in ("thin", "delay", "clock"))
    shards = Shards(faults, settings)
    with FaultyCluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, *shards.settings, edges=1, http=True,
                       proxied="d" * (is_thin or is_delayed)) as nodes:
        a, b, c, edge = nodes.nodes
        stale_clocks: list[tuple[float, float]] = []
        counted: set[str] = set()

        def has_counted(names: str) -> bool:
            # A freeze outlasts the timeouts behind these, and a frozen node could not be asked.
            if names not in counted and (freezes or any(
                    re.search(rf"(?m)^troupe_({names}) [1-9]", x.get("/metrics"))
                    for x in nodes.nodes)):
                counted.add(names)
            return names in counted

        target = Target(
            {x.name: x.mqtt_port for x in (nodes.storing if is_thin else nodes.nodes)},
            promises_of(settings, shards, stale_clocks=stale_clocks,
                        has_waived_order=lambda: has_counted("cluster_feed_(order_waivers|gaps)"),
                        has_recalled=lambda: has_counted("delivery_shared_recalled"),
                        answer_within=ANSWER_WITHIN if is_thin and not freezes else NEVER))
        if "disk" in faults:
            nodes.nearly_fill_disk(b, BARELY_FREE_BYTES)
        if is_thin or is_delayed:
            nodes.set_line(edge, THIN_LINE_BITS * is_thin, LINE_DELAY * is_delayed)
        if is_thin:
            target.faults.append(lambda: overload_line(a.mqtt_port, edge.mqtt_port))
        if freezes:
            target.impaired = c.name, edge.name
            target.faults.append(lambda: freeze_repeatedly(
                [(x.pid, nodes.faults[x.name]) for x in (c, edge)], stale_clocks))
        with shards.splitting(target, a):
            yield target


@contextlib.contextmanager
def mosquitto() -> Iterator[Target]:
    with tempfile.NamedTemporaryFile("w", prefix="troupe-test-") as file, \
            FaultProxy.bound(0) as keeper:
        port = keeper.getsockname()[1]
        file.write(f"listener {port} 127.0.0.1\nallow_anonymous true\nset_tcp_nodelay true\n"
                   "max_queued_messages 10000\nlog_dest none\n")
        file.flush()
        program = shutil.which("mosquitto") or "/usr/sbin/mosquitto"
        with subprocess.Popen([program, "-c", file.name]) as process:
            try:
                wait_until(lambda: listens(port), "Mosquitto does not listen")
                # It orders all messages of a publisher, as if they had one key.
                yield Target({"a": port}, Promises(key_of=lambda _: ""), is_mosquitto=True)
            finally:
                process.kill()

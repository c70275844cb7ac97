"""`./dev bench fleet --only threads`: the CPU time of each thread for devices that are on disk.

The busiest thread of the leader limits a shard, however many cores its machine has. The clients use
a follower, so that the leader's threads do only the shard's work.
"""

import collections
import contextlib
import pathlib
import random
import time
import typing

from bench_bank import as_run_failure, device_names, leader_and_followers, store_fleet
from bench_cluster import Programs
from bench_durable_rows import absolute
from bench_nodes import prepared
from bench_rows import TROUPE, Figure, Result, Row
from tests.support.bank_fleet import Devices, batches, command_topic, publish_each

OPERATIONS_MAX = 20_000
#: Longer than storage.flush_interval, so that writing the changed rows counts.
FLUSH_S = 6
LOADS = {"command": "a command to an offline device", "return": "a device that returns and leaves"}

Thread = tuple[str, str]  # its ID and its name


def thread_seconds(pid: int) -> dict[Thread, float]:
    found = {}
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):  # The thread has ended.
            name = (task / "comm").read_text().strip()
            found[task.name, name] = int((task / "schedstat").read_text().split()[0]) / 1e9
    return found


def cost_of(load: typing.Callable[[], None], count: int, pid: int) -> Result:
    """The microseconds per operation of the busiest thread, and of all threads by name."""
    before = thread_seconds(pid)
    load()
    time.sleep(FLUSH_S)
    used = {thread: 1e6 * (seconds - before.get(thread, 0)) / count
            for thread, seconds in thread_seconds(pid).items()}
    by_name: dict[str, float] = collections.defaultdict(float)
    for (_, name), us in sorted(used.items(), key=lambda x: -x[1]):
        by_name[name] += us
    return {"busiest_us": max(used.values()), "all_us": sum(used.values()), "by_name": by_name}


def measure_threads(_: Row, programs: Programs, times: list[str]) -> Result:
    names = device_names(programs)
    count = min(OPERATIONS_MAX, len(names) // 2)
    chosen = random.Random(1).sample(names, 2 * count)
    with prepared(programs) as nodes, contextlib.ExitStack() as stack, as_run_failure():
        store_fleet(nodes, programs, len(names), alone=programs["nodes"] == 1)
        if programs["nodes"] == 1:
            leader = entry = stack.enter_context(nodes.first_alone())
        else:
            nodes.start()
            leader, entry = leader_and_followers(nodes)[:2]
        time.sleep(FLUSH_S)
        devices = stack.enter_context(contextlib.closing(Devices()))

        def send_commands() -> None:
            publish_each(entry.mqtt_port, map(command_topic, chosen[:count]), bytes(256))

        def let_devices_return() -> None:
            for batch in batches(chosen[count:]):
                devices.resume(entry.mqtt_port, batch)
                devices.disconnect(batch)

        result: Result = {"ok": True}
        for key, load in zip(LOADS, (send_commands, let_devices_return)):
            result[key] = cost_of(load, count, leader.pid)
            threads = (f"{name} {us:.1f}" for name, us in result[key]["by_name"].items()
                       if us >= 0.1)
            print(f"  threads: {nodes.program}: {key}, µs: {', '.join(threads)}", flush=True)
    return result


def threads_row() -> Row:
    def figure(load: str, key: str, title: str) -> Figure:
        return absolute(f"{LOADS[load]}: {title}, µs", lambda result: result[load][key],
                        higher_is_better=False, digits=1)

    figures = tuple(figure(load, key, title) for load in LOADS for key, title in (
        ("busiest_us", "busiest thread"), ("all_us", "all threads")))
    return Row("threads", "CPU time of the shard's leader", "", figures, brokers=(TROUPE,),
               measure=measure_threads, on_demand=True)

"""One round of the fault report: one cluster, one seed, and every chosen kind of fault.

fault_report.py runs it as a process. It reads its plan from RESULT, prints the schedule and
all violations, and replaces RESULT at the end.

usage: python3 -m tests.crash.report_round RESULT DATA_DIRECTORY SECONDS
"""

import asyncio
import collections
import datetime
import pathlib
import random
import signal
import sys
import time

from tests.crash.catalog import FAULT_KINDS, FaultKind
from tests.crash.checker import DOUBLED, KINDS, LOST, OUT_OF_ORDER, OVERDUE, TURNED_AWAY
from tests.crash.cluster_nodes import ProxiedCluster
from tests.crash.history import History
from tests.crash.load import Faults, Workload, run, tell
from tests.crash.round_result import Plan, RoundResult
from tests.crash.scene import NotInjected, Scene, Timing, repairing
from tests.crash.volume_client import Stream, VolumeClient
from tests.crash.world import World
from tests.support import processes

# Seconds that the clients of the history wait for an answer.
PATIENCE = 10.0
# Every role is present, but several clusters have to fit on two cores.
WORKLOAD = Workload(publishers=8, publish_interval=0.8, subscribers=10, browsers=1,
                    transient_subscribers=3, group_members=2, wills=4, readers=1,
                    steady_interval=0.1)
# A node exits instead of restarting itself for the sixth time in ten minutes.
OWN_RESTARTS_MAX = 3
REPAIRS_MAX = 3


def make_schedule(plan: Plan) -> list[FaultKind]:
    """The seed decides the order. Rollbacks come first."""
    schedule = [kind for kind in map(FAULT_KINDS.__getitem__, plan.kinds)
                if kind.fits(plan.shape) for _ in range(max(1, kind.per_round))]
    random.Random(plan.seed).shuffle(schedule)
    return sorted(schedule, key=lambda kind: not kind.rolls_back)


def node_timeout_of(settings: list[str]) -> float:
    """The last value counts. fault_report.py has checked that it ends with s or ms."""
    value = dict(x.split("=", 1) for x in settings).get("cluster.node_timeout")
    if value is None:
        return Timing.node_timeout
    return float(value[:-2]) / 1000 if value.endswith("ms") else float(value[:-1])


class Round:
    def __init__(self, plan: Plan, directory: pathlib.Path, seconds: float) -> None:
        self.plan = plan
        self.result = RoundResult(plan)
        self.history = History(plan.seed)
        self.began = time.monotonic() - self.history.now()
        self.seconds = seconds
        self.timing = Timing(node_timeout_of(plan.settings), brevity=0.1)
        self.schedule = collections.deque(make_schedule(plan))
        self.cluster = ProxiedCluster(plan.shape, directory, plan.settings)
        self.periods: list[tuple[str, float, float]] = []  # kind, beginning and end
        self.shards = ""  # their number, once it is known

    async def play(self) -> None:
        print(f"time 0 is {datetime.datetime.now(datetime.timezone.utc).isoformat()}", flush=True)
        try:
            while self.schedule and self.schedule[0].rolls_back and self.has_time():
                await self.roll_back(self.schedule.popleft())
            self.forget_readiness()
            await run(self.history, self.cluster.members, self.inject_all, PATIENCE,
                      judges=False, workload=WORKLOAD, repair=repairing(self.cluster))
        except processes.Failed as failure:
            self.history.violated("broker", str(failure))
        finally:
            for member in self.cluster.members:
                member.end(signal.SIGKILL)
            self.cluster.close()
        if not self.history.judged["deliveries of QoS 2"]:
            self.history.violated("nothing judged", "there were no deliveries of QoS 2")
        self.add_history(self.history)
        self.result.seconds = self.history.now()

    def has_time(self) -> bool:
        return self.history.now() < self.seconds

    def forget_readiness(self) -> None:
        """Makes the next wait announce the running nodes to a new set of clients."""
        for member in self.cluster.members:
            member.serves = False

    async def inject(self, kind: FaultKind, scene: Scene) -> bool:
        """@returns false if a node failed or did not recover."""
        began, counts = self.history.now(), self.result.injected
        print(f"{began:8.3f} {kind.name}", flush=True)
        try:
            # Asking before every fault would give the cluster time to recover.
            if not self.shards or self.periods[-1][0] == "split":
                self.shards = str(await scene.shard_count())
            await kind.inject(scene)
            self.result.by_shards[self.shards] = self.result.by_shards.get(self.shards, 0) + 1
        except NotInjected as reason:
            scene.note(f"not counted: {reason}")
            counts = self.result.not_injected
        except processes.Failed as failure:
            # The fault is not counted, because it may have failed before it took effect.
            scene.history.violated(kind.name, str(failure))
            return False
        finally:
            self.periods.append((kind.name, began, self.history.now()))
        counts[kind.name] = counts.get(kind.name, 0) + 1
        return counts is self.result.injected or not kind.rolls_back

    async def roll_back(self, kind: FaultKind) -> None:
        history = History(self.plan.seed, self.history.now)
        pick = random.Random(f"{self.plan.seed} {kind.name}")
        world = World(history, pick, tuple(x.name for x in self.cluster.members), PATIENCE)
        scene = Scene(self.cluster, Faults(world, [], pick), self.timing)
        self.forget_readiness()
        await scene.start_cluster()
        succeeded = await self.inject(kind, scene)
        self.add_history(history)
        if not succeeded:
            await scene.repair(erase=True)

    async def inject_all(self, faults: Faults) -> None:
        members = self.cluster.members
        await Scene(self.cluster, faults).start_cluster()
        volume = VolumeClient([x.mqtt_port for x in members], self.plan.seed, self.plan.rate)
        try:
            scene = Scene(self.cluster, faults, self.timing, volume.burst)
            await scene.sleep(1)
            repairs = 0
            while self.schedule and self.has_time() and repairs < REPAIRS_MAX:
                for member in members:
                    if member.own_restarts() >= OWN_RESTARTS_MAX:
                        await scene.kill(member, 0)
                        await scene.until_ready()
                if not await self.inject(self.schedule.popleft(), scene):
                    repairs += 1
                    await scene.repair()
                await asyncio.sleep(scene.random.uniform(0.1, 0.4))
            await scene.sleep(1)
            self.add_streams(await asyncio.to_thread(volume.finish))
        finally:
            volume.close()

    def add_history(self, history: History) -> None:
        tell(history)
        result, judged = self.result, history.judged
        result.acknowledged += judged["publishes of QoS 1"] + judged["publishes of QoS 2"]
        result.judged += sum(judged[kind] for kind in KINDS)
        result.live_deliveries += judged["deliveries to live clients"]
        result.lost += history.wrong[LOST]
        result.doubled += history.wrong[DOUBLED]
        result.out_of_order += history.wrong[OUT_OF_ORDER]
        result.turned_away += history.wrong[TURNED_AWAY]
        result.overdue += history.wrong[OVERDUE]
        for invariant, texts in history.violations.items():
            result.failures[invariant] = result.failures.get(invariant, 0) + len(texts)

    def add_streams(self, streams: list[Stream]) -> None:
        result = self.result
        result.longest_pauses = {x: 0.0 for x in result.injected if not FAULT_KINDS[x].rolls_back}
        for index, stream in enumerate(streams):
            print(f"stream {index}:", {key: value for key, value in stream.items()
                                       if isinstance(value, int)})
            result.acknowledged += stream["acknowledged"]
            result.judged += stream["acknowledged"]
            result.lost += stream["lost"]
            result.doubled += stream["doubled"]
            result.out_of_order += stream["out_of_order"]
            for text in stream["violations"]:
                self.history.violated("volume", f"stream {index}: {text}")
            if not stream["acknowledged"]:
                self.history.violated("nothing judged", f"stream {index} has no message")
            for began, length in stream["pauses"]:
                self.add_pause(began - self.began, length)

    def add_pause(self, began: float, length: float) -> None:
        """A pause belongs to the last fault that began before it or early in it, because a
        fault also delays the messages that were already in flight."""
        kind = next((name for name, since, _ in reversed(self.periods)
                     if since <= began + min(length / 2, 0.5)
                     and not FAULT_KINDS[name].rolls_back), "")
        if length > self.timing.node_timeout:
            print(f"{began:8.3f} a publisher waited for {length:.3f} s ({kind})")
        pauses = self.result.longest_pauses
        pauses[kind] = max(pauses.get(kind, 0.0), length)


def main(result_file: str, directory: str, seconds: str) -> None:
    file = pathlib.Path(result_file)
    played = Round(RoundResult.load(file).plan, pathlib.Path(directory), float(seconds))
    asyncio.run(played.play())
    played.result.save(file)


if __name__ == "__main__":
    main(*sys.argv[1:])

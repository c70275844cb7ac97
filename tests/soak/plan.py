"""The size of a run, and the order of its faults."""

import dataclasses
import itertools
import random

TENANTS = 37
#: The readings of so many tenants pass the hook server, and the others must not notice its faults.
HOOKED_TENANTS = 4
#: Of the backend, and of the hook server.
INSTANCES, INSTANCES_MAX = 3, 6
#: One node has such a fault at a time, so the others keep a quorum.
NODE_FAULTS = ("kill", "starve", "drain", "full_disk")
#: One of these happens at the same time. They excuse no node.
SIDE_FAULTS = ("flood", "stop_postgres", "kill_kafka", "stop_kafka", "backup")
#: So does one of each of these. A name has a method of `Service`, and the service.
BACKEND_FAULTS = ("redeploy_backends", "scale_backends", "hang_backends", "crash_backends")
HOOK_FAULTS = ("redeploy_hooks", "scale_hooks", "hang_hooks", "crash_hooks")
FAULTS = (*NODE_FAULTS, *SIDE_FAULTS, *BACKEND_FAULTS, *HOOK_FAULTS)
USUAL_FAULTS = tuple(x for x in FAULTS if x != "stop_kafka")
#: Commands and shadow updates grow with the readings up to this rate.
OTHER_WORK_RATE_MAX = 50
#: A shorter run fills its caches, logs and stream in the second half too.
TRENDS_MINUTES_MIN = 40


@dataclasses.dataclass(frozen=True)
class Episode:
    """Faults that happen together. An empty name means no fault."""
    node_fault: str
    node: str
    side_fault: str
    service_faults: tuple[str, ...]


@dataclasses.dataclass(frozen=True)
class Plan:
    minutes: float = 120
    devices: int = 10_000
    rate: int = 500  # readings per second
    seed: int = 1
    faults: tuple[str, ...] = USUAL_FAULTS

    @property
    def seconds(self) -> float:
        return 60 * self.minutes

    @property
    def judges_trends(self) -> bool:
        return self.minutes >= TRENDS_MINUTES_MIN

    @property
    def pause_s(self) -> float:
        """The calm time before each episode."""
        return min(40.0, max(2.0, self.seconds / 40))

    @property
    def sample_interval_s(self) -> float:
        return max(2.0, self.pause_s / 4)

    def command(self) -> str:
        faults = () if self.faults == USUAL_FAULTS else self.faults
        return (f"./dev soak {self.minutes:g} --devices {self.devices} --rate {self.rate} "
                f"--seed {self.seed}" + "".join(f" --fault {x}" for x in faults))


class Schedule:
    """Deals the faults out in rounds, each of which has every chosen fault once.

    A restart hides a leak. One storing node therefore never has a fault, and the edge node has
    faults only in the rounds that begin in the first quarter. A node with a full disk gives up its
    log, which then grows again as a leak would. A run that judges trends fills a disk only once.
    """

    def __init__(self, plan: Plan, storing: list[str], edge: str) -> None:
        self.plan = plan
        self.pick = random.Random(plan.seed)
        self.spared: str = self.pick.choice(storing)
        self.victims = [x for x in storing if x != self.spared]
        self.edge = edge
        self.faults = set(plan.faults)

    def shuffled(self, names: list[str]) -> list[str]:
        return self.pick.sample(names, len(names))

    def next_round(self, elapsed_s: float) -> list[Episode]:
        is_early = elapsed_s < self.plan.seconds / 4
        nodes = itertools.cycle(self.shuffled(self.victims + [self.edge] * is_early))
        node_faults, *others = (
            self.shuffled([x for x in kinds if x in self.faults])
            for kinds in (NODE_FAULTS, SIDE_FAULTS, BACKEND_FAULTS, HOOK_FAULTS))
        if self.plan.judges_trends:
            self.faults.discard("full_disk")

        def node_for(fault: str) -> str:
            return self.pick.choice(self.victims) if fault == "full_disk" else next(nodes)

        return [Episode(fault, node_for(fault) if fault else "", side_fault,
                        tuple(filter(None, service_faults)))
                for fault, side_fault, *service_faults
                in itertools.zip_longest(node_faults or [""], *others, fillvalue="")]

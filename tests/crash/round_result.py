"""What one round of the fault report found, as it is stored in result.json."""

import dataclasses
import json
import pathlib

from tests.crash.cluster_nodes import Shape


@dataclasses.dataclass
class Plan:
    """Everything that is needed to repeat a round."""
    commit: str
    machine: str
    date: str
    seed: int
    nodes: int  # storing nodes
    rate: int  # messages per second of the fast client
    settings: list[str]
    kinds: list[str]
    run: str  # identifies the run, so that a round is never counted twice
    edges: int = 0

    @property
    def shape(self) -> Shape:
        return Shape(self.nodes, self.edges)


@dataclasses.dataclass
class RoundResult:
    plan: Plan
    seconds: float = 0.0
    injected: dict[str, int] = dataclasses.field(default_factory=dict)  # by kind
    not_injected: dict[str, int] = dataclasses.field(default_factory=dict)
    # The injected faults, by the number of shards that the cluster had when they began.
    by_shards: dict[str, int] = dataclasses.field(default_factory=dict)
    longest_pauses: dict[str, float] = dataclasses.field(default_factory=dict)
    acknowledged: int = 0  # messages that a durable subscriber was owed
    judged: int = 0  # operations
    live_deliveries: int = 0  # to transient subscribers
    lost: int = 0
    doubled: int = 0
    out_of_order: int = 0
    turned_away: int = 0  # refusals and disconnections that no fault justifies
    overdue: int = 0  # deliveries that may be late or lost
    # The number of violations of each invariant. The round's log has the details.
    failures: dict[str, int] = dataclasses.field(default_factory=dict)

    def save(self, file: pathlib.Path) -> None:
        fresh = file.with_suffix(".new")
        fresh.write_text(json.dumps(dataclasses.asdict(self), indent=1) + "\n")
        fresh.replace(file)

    @staticmethod
    def load(file: pathlib.Path) -> "RoundResult":
        fields = json.loads(file.read_text())
        return RoundResult(Plan(**fields.pop("plan")), **fields)

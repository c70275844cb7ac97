"""Compares what arrived with what the broker acknowledged: invariant I10."""

import dataclasses

from tests.rules.sinks.publisher import TOPICS
from tests.support.targets.target import Arrival


@dataclasses.dataclass
class Tally:
    texts: list[str]  # of all that were sent, by number
    owed: set[int]  # acknowledged; the others may arrive or not
    arrivals: list[Arrival]
    replayed: set[int] = dataclasses.field(default_factory=set)  # were dead letters

    def missing(self) -> list[int]:
        return sorted(self.owed - {x.n for x in self.arrivals})

    def doubled(self) -> int:
        return len(self.arrivals) - len({x.n for x in self.arrivals})

    def never_sent(self) -> list[Arrival]:
        sent = set(enumerate(self.texts))
        return [x for x in self.arrivals if x not in sent]

    def overtaken(self) -> list[int]:
        """Those that came first after a later one of their topic."""
        latest = [-1] * TOPICS
        late = []
        ordered = self.owed - self.replayed
        for n in dict.fromkeys(x.n for x in self.arrivals if x.n in ordered):
            if n < latest[n % TOPICS]:
                late.append(n)
            latest[n % TOPICS] = max(n, latest[n % TOPICS])
        return late

    def violations(self, exactly_once: bool, in_order: bool) -> list[str]:
        found = {"missing": self.missing()[:20],
                 "never sent": self.never_sent()[:5],
                 "overtaken": in_order and self.overtaken()[:20],
                 "doubled": exactly_once and self.doubled()}
        return [f"{what}: {which}" for what, which in found.items() if which]

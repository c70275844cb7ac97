"""Evidence that a group has taken messages back from members, which may reorder them (I14)."""

import bisect
import collections
import dataclasses


@dataclasses.dataclass(slots=True)
class Recall:
    """The node's counter has risen by `count` at some time in this period."""
    node: str
    began: float
    ended: float
    count: int


class Recalls:
    """The readings of each node's `troupe_delivery_shared_recalled`."""

    def __init__(self) -> None:
        self.found: list[Recall] = []
        self.asked: dict[str, list[float]] = collections.defaultdict(lambda: [0.0])
        self.counts: collections.Counter[str] = collections.Counter()

    def note(self, node: str, asked: float, answered: float, count: int) -> None:
        # A restart resets the counter.
        rise = count - self.counts[node] if count >= self.counts[node] else count
        if rise:
            self.found.append(Recall(node, self.asked[node][-1], answered, rise))
        self.asked[node].append(asked)
        self.counts[node] = count

    def next_reading(self, node: str, after: float) -> float:
        """When the node was first asked about a recall before that time, and has answered."""
        times = self.asked[node]
        at = bisect.bisect_left(times, after)
        return times[at] if at < len(times) else float("inf")

"""Decides for each node whether it was allowed to drop a client."""

import collections

from tests.soak.journal import Journal
from tests.support.session_client import USE_ANOTHER_SERVER

FAULTY, REBALANCED, DRIVER_STALLED, HEALTHY = (
    "during its own fault", "by a rebalance", "after a stall of the driver", "while healthy")
CAUSES = (FAULTY, REBALANCED, DRIVER_STALLED, HEALTHY)
#: The clients have no Keep Alive, so only the send timeout of 15 s can notice a slow driver.
STALL_S = 10.0
STALL_AFTERMATH_S = 30.0


class DriverClock:
    """Measures how late the driver's event loop is. All clients share that loop."""

    def __init__(self, now: float) -> None:
        self.due = now  # when the loop should tick next
        self.lags: list[float] = []
        self.longest = 0.0
        self.stall_ended_at = float("-inf")

    def tick(self, now: float, interval: float) -> None:
        lag = max(0.0, now - self.due)
        self.lags.append(lag)
        self.longest = max(self.longest, lag)
        if lag >= STALL_S:
            self.stall_ended_at = now
        self.due = now + interval

    def has_stalled(self, now: float) -> bool:
        """After a stall, the loop reads its sockets before it ticks."""
        return now - self.due >= STALL_S or now - self.stall_ended_at < STALL_AFTERMATH_S


class Health:
    """A fault excuses only its own node. Floods, backups and stopped targets excuse none."""

    def __init__(self, journal: Journal) -> None:
        self.journal = journal
        self.faulty: set[str] = set()
        self.clients: collections.Counter[str] = collections.Counter()  # by node
        self.drops: collections.Counter[tuple[str, str]] = collections.Counter()  # node and cause
        # The drops of the running rebalance, by node and Reason Code.
        self.moves: collections.Counter[tuple[str, int | None]] | None = None

    def dropped(self, node: str, client: str, reason: int | None,
                driver_has_stalled: bool = False) -> None:
        """@param reason  of the DISCONNECT, if one has arrived"""
        if node in self.faulty:
            self.drops[node, FAULTY] += 1
        elif self.moves is not None and reason in (USE_ANOTHER_SERVER, None):
            self.moves[node, reason] += 1
        elif driver_has_stalled:
            self.drops[node, DRIVER_STALLED] += 1
            self.journal.doubt(f"Node {node} dropped clients after the driver had stood still for "
                               f"{STALL_S:.0f} s or more.")
        else:
            how = "without a DISCONNECT" if reason is None else f"with {reason:#04x}"
            self.blame(node, f"{client} {how}", 1)

    def blame(self, node: str, what: str, count: int) -> None:
        self.drops[node, HEALTHY] += count
        self.journal.violation("dropped", f"the healthy node {node} dropped {what}", count)

    def begin_rebalance(self) -> None:
        self.moves = collections.Counter()

    def end_rebalance(self, moved: dict[str, int]) -> None:
        """A TCP reset can overtake a DISCONNECT, so each node's own count limits the silent drops.

        @param moved  the clients that each node says it has moved
        """
        moves, self.moves = self.moves, None
        assert moves is not None
        for node in sorted({name for name, _ in moves}):
            told, silent = moves[node, USE_ANOTHER_SERVER], moves[node, None]
            excused = min(silent, max(0, moved.get(node, 0) - told))
            self.drops[node, REBALANCED] += told + excused
            if silent > excused:
                self.blame(node, f"{silent - excused} clients more than the rebalance moved, "
                                 "without a DISCONNECT", silent - excused)

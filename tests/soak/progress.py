"""Checks that a client whose node and shards are healthy is answered within seconds (I16)."""

from tests.crash.history import PROMPT, Fault, History
from tests.crash.report_round import PATIENCE
from tests.soak.journal import Journal

#: The driver reads no answers during a lag, so one of this length does not count as a wait.
LAG_S_MIN = 0.25
#: The address of a fault that stops the clock of the hooked devices.
HOOK_SERVER = "hook server"


class Progress:
    """The limits are those of the crash tests. Only the faults in `excuses` stop the clock."""

    def __init__(self, journal: Journal) -> None:
        self.journal = journal
        self.excuses = History(clock=journal.now)
        self.calm_since = 0.0  # infinite during an episode
        self.judged = 0
        self.longest = {PROMPT: 0.0, PATIENCE: 0.0}  # by the limit

    def driver_lagged(self, seconds: float) -> None:
        if seconds >= LAG_S_MIN:
            now = self.excuses.now()
            self.excuses.faults.append(Fault("lag", frozenset(), now - seconds, now))

    def healthy_time(self, addresses: list[str], since: float, until: float) -> float:
        seconds = 0.0
        for began, ended in sorted((x.began, x.ended) for x in self.excuses.faults
                                   if any(x.meets(one, since, until) for one in addresses)):
            seconds += max(0.0, began - since)
            since = max(since, ended)
        return seconds + max(0.0, until - since)

    def waited(self, client: str, node: str, seconds: float, lag_s: float = 0,
               is_hooked: bool = False) -> None:
        """A PUBLISH was answered, or its connection has ended.

        @param lag_s  how late the driver is at this moment
        """
        self.judged += 1
        now = self.excuses.now()
        limit = PROMPT if now - seconds >= self.calm_since else PATIENCE
        if seconds < min(limit, self.longest[limit]):
            return
        healthy = self.healthy_time([node] + [HOOK_SERVER] * is_hooked, now - seconds, now - lag_s)
        self.longest[limit] = max(self.longest[limit], healthy)
        if healthy >= limit:
            self.journal.violation("I16", f"a PUBLISH of {client} had no answer from the healthy "
                                   f"node {node} for {healthy:.1f} s, and may wait {limit:g} s")

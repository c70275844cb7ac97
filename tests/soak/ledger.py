"""Follows numbered messages to their destinations, and forgets those that have arrived."""

import collections
import dataclasses

from tests.soak.journal import Journal

ACKNOWLEDGEMENT = "acknowledgement"


@dataclasses.dataclass(frozen=True)
class Destination:
    name: str
    exactly_once: bool = False
    ordered: bool = False  # for each device
    after: str = ""  # a destination that must have the message first


@dataclasses.dataclass(slots=True)
class Entry:
    device: str
    sent_at: float
    missing: set[str]  # destinations, and ACKNOWLEDGEMENT


class Ledger:
    """Its memory grows with the devices, the open messages and the resends, and not with time.

    A number that was issued and is no longer open has arrived everywhere, so a duplicate is
    recognized however late it comes.
    """

    def __init__(self, name: str, journal: Journal, *destinations: Destination) -> None:
        self.name = name
        self.journal = journal
        self.destinations = {x.name: x for x in destinations}
        self.sent = 0
        self.open: dict[int, Entry] = {}  # the oldest first
        # These two count by destination.
        self.arrived: collections.Counter[str] = collections.Counter()
        self.repeated: collections.Counter[str] = collections.Counter()
        self.lost: collections.Counter[str] | None = None  # until `close`
        self.excused_copies: collections.Counter[tuple[str, int]] = collections.Counter()
        self.latest: dict[tuple[str, str], int] = {}  # by destination and device

    @property
    def acknowledged(self) -> int:
        return self.arrived[ACKNOWLEDGEMENT]

    def send(self, device: str, now: float) -> int:
        """@returns the number of the new message"""
        self.sent += 1
        self.open[self.sent] = Entry(device, now, {ACKNOWLEDGEMENT, *self.destinations})
        return self.sent

    def resend(self, number: int) -> None:
        """A QoS 1 PUBLISH is sent again, which the broker takes for one more message."""
        self.excused_copies.update((x.name, number) for x in self.destinations.values()
                                   if x.exactly_once)

    def give_up(self, number: int, reason: str) -> None:
        self.journal.violation("refused", f"{self.name} {number}: {reason}")
        self.open.pop(number, None)

    def acknowledge(self, number: int) -> None:
        self.tick_off(ACKNOWLEDGEMENT, number)

    def arrive(self, where: str, number: int, device: str, may_repeat: bool = False) -> None:
        """@param may_repeat  this delivery has QoS 1, although others there have QoS 2"""
        destination, entry = self.destinations[where], self.open.get(number)
        what = f"{self.name} {number} of {device} at the {where}"
        if not 0 < number <= self.sent or entry and entry.device != device:
            self.journal.violation("foreign", f"{what} was never sent for this device")
            return
        if entry is None or where not in entry.missing:
            self.repeated[where] += 1
            if self.excused_copies[where, number]:
                self.excused_copies[where, number] -= 1
            elif destination.exactly_once and not may_repeat:
                self.journal.violation("duplicated", f"{what} has arrived again")
            return
        if destination.after in entry.missing:
            self.journal.violation("premature", f"{what} has not reached the {destination.after}")
        if destination.ordered:
            latest = self.latest.get((where, device), 0)
            if number < latest:
                self.journal.violation("reordered", f"{what} has arrived after {latest}")
            self.latest[where, device] = max(number, latest)
        self.tick_off(where, number)

    def tick_off(self, where: str, number: int) -> None:
        entry = self.open.get(number)
        if entry is None or where not in entry.missing:
            return
        entry.missing.remove(where)
        self.arrived[where] += 1
        if not entry.missing:
            del self.open[number]

    def outstanding(self) -> int:
        return sum(len(x.missing) for x in self.open.values())

    def overdue(self, sent_before: float, but: str = "") -> str:
        """Describes the oldest open message, if it is as old as that.

        @param but  a destination that may lack it
        """
        for number, entry in self.open.items():
            if entry.sent_at >= sent_before:
                break
            if missing := entry.missing - {but}:
                return f"{self.name} {number} of {entry.device} lacks: {', '.join(sorted(missing))}"
        return ""

    def close(self) -> None:
        """Judges the open messages. Call it when nothing arrives any more."""
        self.lost = collections.Counter()
        for where in (ACKNOWLEDGEMENT, *self.destinations):
            is_answer = where == ACKNOWLEDGEMENT
            missing = [f"{number} of {x.device}" for number, x in self.open.items()
                       if where in x.missing and (is_answer or ACKNOWLEDGEMENT not in x.missing)]
            if missing:
                self.lost[where] = len(missing)
                self.journal.violation(
                    "unanswered" if is_answer else "lost",
                    f"the {where} is missing for {len(missing):,} of the {self.name}s, such as "
                    + ", ".join(missing[:5]), len(missing))
        if not self.acknowledged:
            self.journal.doubt(f"No {self.name} was acknowledged.")

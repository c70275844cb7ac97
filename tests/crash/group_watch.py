"""Judges what the members of one shared group receive at QoS 1 from one publisher."""

import collections
import dataclasses
import math


@dataclasses.dataclass(eq=False)
class Seat:
    """One connection of a member."""
    name: str
    window: int
    is_subscribed: bool = False
    unacknowledged: list[int] = dataclasses.field(default_factory=list)

    @property
    def is_full(self) -> bool:
        return len(self.unacknowledged) >= self.window


class GroupWatch:
    """Messages are numbered from 0, in the order of sending."""

    def __init__(self, hashes_topics: bool) -> None:
        self.hashes_topics = hashes_topics
        self.is_owed = False  # whether the group has to keep the messages that are sent now
        self.seats: list[Seat] = []
        self.topics: list[str] = []  # of each message
        self.accepted: set[int] = set()
        #: By topic, the owed messages that no member has acknowledged, in order.
        self.unfinished: dict[str, dict[int, None]] = collections.defaultdict(dict)
        self.judged: collections.Counter[str] = collections.Counter()
        self.receivers: dict[str, tuple[Seat, int]] = {}  # the last message of each topic
        #: The first message that was sent when the broker knew the present members for sure.
        self.steady_from = math.inf
        self.overtaken: dict[int, str] = {}

    # ---- events -------------------------------------------------------------

    def sent(self, topic: str) -> int:
        number = len(self.topics)
        self.topics.append(topic)
        if self.is_owed:
            self.unfinished[topic][number] = None
        return number

    def answered(self, number: int, is_accepted: bool) -> None:
        if is_accepted:
            self.accepted.add(number)
        else:
            self.finish(number)

    def finish(self, number: int) -> None:
        self.unfinished[self.topics[number]].pop(number, None)

    def connected(self, name: str, window: int) -> Seat:
        self.steady_from = math.inf
        self.seats.append(Seat(name, window))
        return self.seats[-1]

    def subscribed(self, seat: Seat, is_subscribed: bool) -> None:
        self.steady_from = math.inf
        seat.is_subscribed = is_subscribed

    def closed(self, seat: Seat) -> None:
        self.subscribed(seat, False)
        self.seats.remove(seat)

    def received(self, seat: Seat, number: int) -> None:
        topic = self.topics[number]
        if self.hashes_topics and number in self.unfinished[topic]:
            self.judged["moved topics"] += self.receivers.get(topic, (seat,))[0] is not seat
            older = next((x for x in self.unfinished[topic] if x not in seat.unacknowledged),
                         number)
            if older < number:
                self.overtaken.setdefault(
                    older, f"{seat.name} receives #{number} of {topic} before a member has "
                    f"finished #{older}")
        self.receivers[topic] = seat, number
        seat.unacknowledged.append(number)

    def acknowledged(self, seat: Seat, number: int) -> None:
        seat.unacknowledged.remove(number)
        self.finish(number)

    # ---- checks -------------------------------------------------------------

    def backlog(self) -> list[int]:
        """[I9] It has to become empty when all members are well."""
        return sorted(x for numbers in self.unfinished.values() for x in numbers
                      if x in self.accepted)

    def reordered(self) -> list[str]:
        """[I14] A hashed topic moves only when its messages are finished or returned."""
        return [text for number, text in self.overtaken.items() if number in self.accepted]

    def waits_beside_idle_member(self) -> str:
        """[I18] Describes a state that must not last, or returns an empty text."""
        idle = [x for x in self.seats if x.is_subscribed and not x.is_full]
        held = {number for x in self.seats for number in x.unacknowledged}
        waiting = [x for x in self.backlog() if x not in held]
        if self.hashes_topics and held:
            owners = {topic: seat.name for topic, (seat, last) in self.receivers.items()
                      if seat in idle and last >= self.steady_from}
            return next((f"{owners[topic]} has {topic} and is idle, and #{x} waits"
                         for x in waiting if (topic := self.topics[x]) in owners), "")
        if idle and waiting:
            return f"{idle[-1].name} is idle, and {len(waiting)} messages wait"
        return ""

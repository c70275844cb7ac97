"""Decides whether a history is a possible result of the model."""

import collections
import dataclasses
from collections.abc import Callable, Iterator, Sequence

from tests.crash.history import matches
from tests.model.history import (NEVER, Connect, Delivery, History, Publish, Request, Session,
                                 Violation)
from tests.model.search import find_mismatch


@dataclasses.dataclass(frozen=True)
class Promises:
    """What depends on the settings of the broker, and on its faults."""
    hashes_topics: bool = False  # The strategy of shared groups is `hash_topic`.
    key_of: Callable[[str], str] = str  # A topic without a topic key is its own.
    #: Until this time there is one shard, so all topics share their order.
    sharded_since: Callable[[], float] = float
    may_refuse: bool = False  # A quorum is short of space.
    answer_within: float = NEVER  # seconds
    #: Whether a leader has stopped waiting for a late node, or a feed has had a gap (I13).
    has_waived_order: Callable[[], bool] = bool
    #: Whether a node has counted a recall of a group's messages (I14).
    has_recalled: Callable[[], bool] = bool
    #: The periods in which a node's clock may have been behind (I13).
    stale_clocks: Sequence[tuple[float, float]] = ()


class Checker:
    def __init__(self, history: History, promises: Promises = Promises()) -> None:
        self.history = history
        self.promises = promises
        self.messages = history.messages()
        self.judged: collections.Counter[str] = collections.Counter()
        self.effective_by = self.find_effective_times()

    def violations(self) -> Iterator[Violation]:
        for session in self.history.sessions:
            yield from self.check_repeats(session)
            yield from self.check_order(session)
            if not session.is_member:
                yield from self.check_topics(session)
        yield from self.check_group([x for x in self.history.sessions if x.is_member])
        yield from self.check_answers()

    def find_effective_times(self) -> dict[Request, float]:
        """[I6] A change of filters is in effect once a later PUBLISH of its client is."""
        noticed = {x: x.answered for x in self.messages}
        for session in self.history.sessions:
            for x in session.deliveries:
                noticed[x.message] = min(noticed[x.message], x.time)
        times: dict[Request, float] = {}
        earliest: dict[tuple[str, int], float] = collections.defaultdict(lambda: NEVER)
        for request in reversed(self.history.requests):
            sender = request.client, request.connection
            if isinstance(request, Publish):
                times[request] = request.answered
                earliest[sender] = min(earliest[sender], noticed[request])
            else:
                times[request] = min(request.answered, earliest[sender])
        return times

    def precedes(self, first: Request, second: Request) -> bool:
        return self.effective_by[first] < second.sent or (
            first.client == second.client and first.sent < second.sent
            and not isinstance(first, Publish))

    def check_topics(self, session: Session) -> Iterator[Violation]:
        """[I1, I6, I8] The session has received of each topic what the model can deliver."""
        # QoS 0 is judged too, unless the session may have missed it or read a backlog beside it.
        found = list(self.find_mismatches(session, least_qos=int(session.was_resumed)))
        if found and self.promises.has_waived_order():
            found = list(self.find_mismatches(session, least_qos=1))
        yield from found

    def find_mismatches(self, session: Session, least_qos: int) -> Iterator[Violation]:
        arrived = [x.message for x in session.first_deliveries() if x.message.qos >= least_qos]
        self.judged["deliveries of QoS 0"] += sum(x.qos == 0 for x in arrived)
        for topic in sorted({x.topic for x in self.messages}):
            changes = [x for x in session.changes if matches(x.filter, topic)]
            received = [x for x in arrived if x.topic == topic]
            if not changes and not received:
                continue
            sent = sorted((x for x in self.messages if x.topic == topic and x.qos >= least_qos),
                          key=lambda x: x.connection)
            self.judged["deliveries"] += len(received)
            count = find_mismatch([*changes, *sent], self.precedes, received, session.is_drained)
            if count is None:
                continue
            last, wrong = received[:count][-1:], received[count:count + 2]
            since = last[0].sent if last else changes[0].sent if changes else NEVER
            missing = [x for x in sent if x.is_accepted and x.sent > since and x not in received]
            retained = [x for x in sent if x.retain and x.sent < since]
            yield Violation(
                "model", f"after {count} messages of {topic}, {session.client} receives "
                f"{wrong[0] if wrong else 'nothing'}, which no sequential broker would do",
                session, (*changes, *last, *wrong, *missing[:3], *retained[-2:]))

    def check_repeats(self, session: Session) -> Iterator[Violation]:
        """[I2] Each matching filter may bring a copy. Only a reconnect repeats one, at QoS 1."""
        copies = collections.Counter((x.message, x.connection if x.qos == 1 else None)
                                     for x in session.deliveries if not x.retain)
        filters = {x.filter for x in session.changes}
        for (message, _), count in copies.items():
            if count > 1 and count > sum(matches(x, message.topic) for x in filters):
                yield Violation("I2", f"{session.client} receives {message} {count} times",
                                session, (*session.changes, message))

    def check_order(self, session: Session) -> Iterator[Violation]:
        until = self.history.group_changed if session.is_member else NEVER
        # A hashed topic keeps its order when members change. QoS 2 stays with its session.
        arrived = [x for x in session.first_deliveries() if not x.retain and (
            x.time < until or self.promises.hashes_topics and x.message.qos == 1)]
        newest: dict[tuple[str, str, bool], Delivery] = {}  # by publisher, topic and QoS 0
        for late in arrived:
            self.judged["deliveries from a backlog"] += late.message.answered < late.connection.sent
            for early in newest.values():
                if invariant := self.forbids_overtaking(session, late, early):
                    yield Violation(
                        invariant,
                        f"{session.client} receives {early.message} before {late.message}",
                        session, (*session.changes, late.message, early.message))
                    return
            newest[late.message.client, late.message.topic, late.message.qos == 0] = late

    def was_live(self, first: Publish, early: Delivery) -> bool:
        """Whether `first` was a live message for the connection on which `early` was first sent."""
        # A late node also learns late that the previous connection has ended.
        return first.answered > early.connection.sent or early.dup and any(
            isinstance(x, Connect) and x.client == early.connection.client
            and x.sent < first.answered
            and (x.closed > early.message.sent or x.connection + 1 == early.connection.connection)
            for x in self.history.requests)

    def may_be_recalled(self, late: Delivery) -> bool:
        """Without a hash, a group may take back the messages that wait for another member."""
        return not self.promises.hashes_topics and any(
            x.is_member and x.client != late.connection.client
            for x in self.history.sessions) and self.promises.has_recalled()

    def forbids_overtaking(self, session: Session, late: Delivery, early: Delivery) -> str:
        """Returns the invariant by which `late` had to arrive before `early`, if there is one."""
        first, second, promises = late.message, early.message, self.promises
        is_sequence = first.client == second.client \
            and (first.connection, first.sent) < (second.connection, second.sent)
        is_superseded = is_sequence and first.connection != second.connection
        if session.is_member:
            is_reordered = is_sequence and first.topic == second.topic
            return "I14" if is_reordered and not self.may_be_recalled(late) else ""
        if 0 in (first.qos, second.qos):
            is_reordered = is_sequence and (first.topic, first.qos) == (second.topic, second.qos)
            return "I3" if is_reordered else ""
        has_one_key = late.time < promises.sharded_since() \
            or promises.key_of(first.topic) == promises.key_of(second.topic)
        if is_sequence and has_one_key:
            return "I15" if is_superseded else "I3"
        if first.answered > second.sent and not (is_superseded and first.is_accepted):
            return ""
        if not has_one_key and (
                any(second.sent < end and second.answered > begin
                    for begin, end in promises.stale_clocks)
                or self.was_live(first, early) and promises.has_waived_order()):
            self.judged["exceptions to I13"] += 1
            return ""
        return "I13" if first.answered < second.sent else "I15"

    def check_group(self, members: list[Session]) -> Iterator[Violation]:
        """[I9, I14] The members have subscribed before the first message, and never unsubscribe."""
        filters = {x.filter for member in members for x in member.changes}
        copies = collections.defaultdict(list)
        for member in members:
            for delivery in member.first_deliveries():
                copies[delivery.message].append(delivery)
        owners: dict[str, Delivery] = {}
        for message in self.messages:
            if message.is_refused or not any(matches(x, message.topic) for x in filters):
                if copies[message]:
                    yield Violation("I9", f"the group is not owed {message}", None, (message,))
                continue
            self.judged["group messages"] += 1
            if not copies[message] and message.is_accepted and all(x.is_drained for x in members):
                yield Violation("I9", f"no member receives {message}", None, (message,))
            steady = [x for x in copies[message] if x.time < self.history.group_changed]
            if len(steady) > 1 or sum(x.qos == 2 for x in copies[message]) > 1:
                yield Violation("I9", f"two members receive {message}", None, (message,))
            for x in steady if self.promises.hashes_topics else ():
                owner = owners.setdefault(message.topic, x)
                if owner.connection is not x.connection:
                    yield Violation("I14", f"{owner.connection.client} receives {owner.message}, "
                                    f"and {x.connection.client} receives {message}",
                                    None, (owner.message, message))

    def check_answers(self) -> Iterator[Violation]:
        connacks = {(x.client, x.connection): x.answered
                    for x in self.history.requests if isinstance(x, Connect)}
        for x in self.history.requests:
            if x.is_accepted and x.sent > connacks.get((x.client, x.connection + 1), NEVER):
                yield Violation("I15", f"a superseded connection gets {x} accepted", None, (x,))
            self.judged["refusals" if x.is_refused else "requests"] += 1
            if x.is_refused and not self.promises.may_refuse:
                yield Violation("refused", f"{x} of {x.client} is refused", None, (x,))
            if self.promises.answer_within < x.answered - x.sent < NEVER:
                yield Violation("I16", f"{x.client} waits {x.answered - x.sent:.1f} s", None, (x,))

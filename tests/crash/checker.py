"""Whether what the clients of a crash test saw may have been so.

It reads their history alone and asks no broker. All addresses are one: what was
promised at one of them is owed at every other. It counts what it has judged,
as a check that had nothing to look at finds nothing.
"""

import collections
from collections.abc import Iterable, Iterator

from tests.crash.history import (FOREVER, LATE, PROMPT, THIN_LINE, Delivery, History, LongWait,
                                 Member, Publication, Rejection, RetainedRead, Subscription, Topic,
                                 WillSet, at, matches)
from tests.crash.order_checker import ACROSS_TOPICS, OrderChecker

# A QoS 2 message of a shared group is given to one member only, crash or not.
SHARED_QOS2_ONCE = True
# A will is published once; the watcher subscribes with QoS 2.
WILLS_ONCE = True

# Seconds within which a server ends a connection that was taken over.
TAKEOVER = 1.9  # The limit of 2 s, less the interval at which the client looks at the socket.

# Seconds that a takeover waits for the node of a connection with a Will.
OWNER_TIMEOUT = 3.0
# With this fault, a node looks to its peers exactly like one whose process has ended.
REFUSES_PEERS = "link reset"
# Seconds within which a cluster without a fault commits a command.
COMMIT = 1.0
# A fault ends when one probe is served. Other shards may need so many seconds more.
AFTERMATH = 2.0

# What a run with one address is to have of everything; with several, also:
KINDS = ("publishes of QoS 1", "publishes of QoS 2", "deliveries of QoS 1",
         "deliveries of QoS 2", "deliveries to live clients", "group messages",
         "retained reads", "wills that were due", "wills that were not",
         "Session Present", "takeovers", "deliveries of QoS 0", "requests", ACROSS_TOPICS)
KINDS_ELSEWHERE = (
    "takeovers from another address", "reconnects to another address",
    "sessions found again at another address",
    "retained reads at another address than the publisher's")

LOST, DOUBLED, OUT_OF_ORDER = "lost", "doubled at QoS 2", "out of order"
# A message that has not arrived is overdue as long as nothing shows that it never will.
OVERDUE = "overdue"
TURNED_AWAY = "turned away"

GroupDeliveries = dict[int, list[tuple[str, Delivery]]]


def owed_to(member: Member, x: Subscription, topic: Topic) -> list[Publication]:
    """The acknowledged messages that follow the SUBACK, or the first live message."""
    first: float = FOREVER
    if sum(matches(f, topic.name) for f in member.asked) == 1:  # No other filter has brought it.
        for d in member.deliveries[topic.name]:
            p = topic.publications[d.number - 1]
            if x.asked < p.sent <= x.granted and d.time <= x.ended \
                    and not (d.retain or p.resent or p.is_superseded):
                first = min(first, d.number)
    return [p for p in topic.publications if p.accepted != FOREVER
            and (p.sent > x.granted or p.number > first and not p.is_superseded)]


def owed(history: History) -> Iterator[
        tuple[Member, Topic, Subscription, list[Publication]]]:
    """What durable sessions are to get, or have got."""
    for member in history.members.values():
        if not member.durable:
            continue
        for x in member.subscriptions:
            if x.ended != FOREVER or x.share or x.qos == 0:
                continue
            for topic in history.topics.values():
                if matches(x.filter, topic.name):
                    yield member, topic, x, owed_to(member, x, topic)


def missing(history: History) -> Iterator[
        tuple[Member, Topic, Publication, Subscription]]:
    """What durable sessions are still to get."""
    for member, topic, x, publications in owed(history):
        got = {d.number for d in member.deliveries[topic.name]}
        for p in publications:
            if p.number not in got:
                yield member, topic, p, x


def groups(history: History) -> Iterator[
        tuple[str, Topic, GroupDeliveries, float]]:
    """Yields share name, topic, deliveries by number, and since when it is in
    force for sure."""
    members = collections.defaultdict(list)
    for member in history.members.values():
        for x in member.subscriptions:
            if x.share:
                members[x.share, x.filter].append((member, x))
    for (share, topic_filter), all_of in members.items():
        # While a durable member holds it.
        since = min((x.granted for m, x in all_of
                     if m.durable and x.ended == FOREVER), default=FOREVER)
        for topic in history.topics.values():
            if not matches(topic_filter, topic.name):
                continue
            got: GroupDeliveries = collections.defaultdict(list)
            for name in {m.name for m, _ in all_of}:
                for d in history.members[name].deliveries[topic.name]:
                    got[d.number].append((name, d))
            yield share, topic, got, since


def missing_of_groups(history: History) -> Iterator[
        tuple[str, Topic, Publication]]:
    for share, topic, got, since in groups(history):
        for p in topic.publications:
            if p.accepted != FOREVER and p.sent > since \
                    and p.number not in got:
                yield share, topic, p


def longest_wait(history: History) -> tuple[float, Topic, Publication] | None:
    """The publication whose acknowledgement took longest. One that a publisher
    with a durable session still waits for counts until now."""
    now, found = history.now(), None
    for topic in history.topics.values():
        member = history.members.get(topic.publisher)
        for p in topic.publications:
            if topic.qos == 0 or p.refused \
                    or p.accepted == FOREVER and not (member and member.durable):
                continue  # it needs no answer, was answered, or went with its session
            took = min(p.accepted, now) - p.sent
            if found is None or took > found[0]:
                found = took, topic, p
    return found


def describe_wait(history: History) -> str:
    found = longest_wait(history)
    if found is None:
        return "no publisher waited for an acknowledgement"
    took, topic, p = found
    return (f"{topic.publisher} waited longest for an acknowledgement: "
            f"{took:.3f} s for {topic.name} number {p.number}, {p}; "
            + history.describe_faults(p.sent, p.accepted))


class Checker:
    def __init__(self, history: History) -> None:
        self.history = history
        self.judged = history.judged

    def check(self, kinds: Iterable[str] = ()) -> dict[str, list[str]]:
        """Once, at the end.

        @param kinds  of which the history is to have something.
        @returns the violations, by invariant.
        """
        history = self.history
        self.check_lost()
        self.check_live()
        for member in history.members.values():
            for name, all_of in member.deliveries.items():
                if any(x.share and matches(x.filter, name)
                       for x in member.subscriptions):
                    continue
                self.check_repeats(member, history.topics[name], all_of)
                self.check_order(member, history.topics[name], all_of)
            self.check_connections(member)
        self.check_groups()
        history.wrong[OUT_OF_ORDER] += OrderChecker(history).check()
        for read in history.retained_reads:
            self.check_retained(read)
        for will in history.wills.values():
            self.check_will(will)
        for wait in history.long_waits:
            self.check_wait(wait)
            self.check_progress(wait)
        for rejection in history.rejections:
            self.check_rejection(rejection)
        if history.undrained:
            history.violated("undrained", f"{history.undrained}; {history.wrong[OVERDUE]} "
                             "deliveries are overdue, and may be late or lost")
        for kind in kinds:
            if not self.judged[kind]:
                history.violated("nothing judged", f"there were no {kind}")
        return history.violations

    def check_lost(self) -> None:
        """[I1]"""
        history = self.history
        seen: set[tuple[str, int]] = set()
        for _, topic, _, publications in owed(history):
            seen.update((topic.name, p.number) for p in publications)
        for name, _ in seen:
            self.judged[f"publishes of QoS {history.topics[name].qos}"] += 1
        for member, topic, p, x in missing(history):
            if history.undrained and not any(d.number > p.number and not d.retain
                                             for d in member.deliveries[topic.name]):
                history.wrong[OVERDUE] += 1
                continue
            near = [f"{d.number} at {d}" for d in member.deliveries[topic.name]
                    if abs(d.number - p.number) <= 2]
            history.wrong[LOST] += 1
            history.violated(
                "I1", f"{member.name}: {topic.name} number {p.number} of "
                f"{topic.publisher}, QoS {topic.qos}, never came: {p}; "
                f"{x.filter} of QoS {x.qos} granted {x.granted:.3f}; it got "
                + (", ".join(near) or "none of the numbers beside it")
                + history.describe_lives(member))

    def check_live(self) -> None:
        """[I6] for sessions that end with their connection: what is
        acknowledged well before that has come."""
        for member in self.history.members.values():
            if member.durable:
                continue
            for x in member.subscriptions:
                if x.share or x.qos == 0:
                    continue
                until = min(x.ended, self.history.now())
                for topic in self.history.topics.values():
                    if matches(x.filter, topic.name):
                        self.check_live_topic(member, x, topic, until)

    def check_live_topic(self, member: Member, x: Subscription, topic: Topic,
                         until: float) -> None:
        history = self.history
        got = {d.number for d in member.deliveries[topic.name]}
        # No fault excuses a gap before a message that this subscription received.
        newest = max((d.number for d in member.deliveries[topic.name]
                      if x.granted < d.time <= until and not d.retain), default=0)
        for p in owed_to(member, x, topic):
            if p.number > newest and p.accepted + LATE >= until:
                continue
            if p.number in got:
                self.judged["deliveries to live clients"] += 1
                continue
            # A fault may delay the message until the connection has ended. It excuses
            # nothing else, not even at the node that acknowledged the message.
            if p.number > newest and history.due(p.accepted) >= until:
                continue
            history.wrong[OVERDUE if p.number > newest else LOST] += 1
            history.violated(
                "I6", f"{member.name}: {topic.name} number {p.number} never "
                f"came: {p}; {x.filter} granted {x.granted:.3f}"
                + history.describe_lives(member, until))

    def check_repeats(self, member: Member, topic: Topic,
                      all_of: list[Delivery]) -> None:
        """[I2] and the repeats that QoS 1 allows."""
        history = self.history
        seen: dict[int, list[Delivery]] = {}
        for d in all_of:
            if d.retain:
                continue
            self.judged[f"deliveries of QoS {d.qos}"] += 1
            before = seen.setdefault(d.number, [])
            if before:
                p = topic.publications[d.number - 1]
                first = before[0]
                text = (f"{member.name}: {topic.name} number {d.number} of "
                        f"{topic.publisher} came again with QoS {d.qos} at "
                        f"{d}, first at {first}; {p}")
                if d.qos == 2 or first.qos == 2:
                    history.wrong[DOUBLED] += 1
                    history.violated("I2", text
                                     + history.describe_lives(member))
                elif d.qos == 0 and (topic.qos != 1 or len(before) > p.resent):
                    history.violated("I2", text + history.describe_lives(member))
                elif first.connection == d.connection \
                        and not any(x.dup for x in [*before, d]) \
                        and (topic.qos == 2 or len(before) > p.resent):
                    history.violated("I2", text + ": no reconnect, no DUP"
                                     + history.describe_lives(member))
                else:
                    history.counts["received again with QoS 1"] += 1
            before.append(d)

    def check_order(self, member: Member, topic: Topic,
                    all_of: list[Delivery]) -> None:
        """[I3, I15]"""
        seen: set[int] = set()
        last: Delivery | None = None
        for d in all_of:
            if d.retain or d.number in seen:
                continue
            p = topic.publications[d.number - 1]
            if last is not None and d.number < last.number \
                    and not self.came_before(member, topic, p, d):
                self.history.wrong[OUT_OF_ORDER] += 1
                self.history.violated(
                    "I15" if p.is_superseded else "I3",
                    f"{member.name}: {topic.name} number {d.number} of "
                    f"{topic.publisher}, QoS {d.qos}, came first at {d}, "
                    f"behind {last.number} at {last}; {p}"
                    + self.history.describe_lives(member))
            seen.add(d.number)
            if last is None or d.number > last.number:
                last = d

    def came_before(self, member: Member, topic: Topic, p: Publication,
                    d: Delivery) -> bool:
        """Whether it may have been published before this client subscribed, and
        at QoS 1 once more when its publisher sent it again."""
        return topic.qos == 1 and p.resent > 0 and all(
            x.granted > p.sent for x in member.subscriptions
            if x.ended > d.time and matches(x.filter, topic.name))

    def check_connections(self, member: Member) -> None:
        """[I5] A connection ends when another one takes its session over."""
        for old, new in zip(member.lives, member.lives[1:]):
            elsewhere = old.address != new.address
            if elsewhere:
                self.judged["reconnects to another address"] += 1
            if old.how == "taken over":
                self.judged["takeovers"] += 1
                self.judged["takeovers from another address"] += elsewhere
            if elsewhere and new.session_present:
                self.judged["sessions found again at another address"] += 1
            if old.answered > self.history.due(new.began, TAKEOVER):
                self.history.violated(
                    "I5", f"{member.name}: connection {old.number}"
                    f"{at(old.address)} was still served at {old.answered:.3f},"
                    f" but connection {new.number}{at(new.address)} had taken "
                    f"it over at {new.began:.3f}"
                    + self.history.describe_lives(member))

    def check_groups(self) -> None:
        """[I9]"""
        history = self.history
        for share, topic, p in missing_of_groups(history):
            if history.undrained:
                history.wrong[OVERDUE] += 1
                continue
            history.wrong[LOST] += 1
            history.violated("I9", f"group {share}: {topic.name} number "
                             f"{p.number} of {topic.publisher}, QoS "
                             f"{topic.qos}, reached no member: {p}; "
                             + history.describe_faults(p.sent))
        for share, topic, got, since in groups(history):
            self.judged["group messages"] += sum(
                p.accepted != FOREVER and p.sent > since
                for p in topic.publications)
            for number, all_of in got.items():
                if not SHARED_QOS2_ONCE or len(all_of) < 2 \
                        or all(d.qos != 2 for _, d in all_of):
                    continue
                history.wrong[DOUBLED] += 1
                who = ", ".join(f"{name} at {d}" for name, d in all_of)
                history.violated(
                    "I9", f"group {share}: {topic.name} number {number} with "
                    f"QoS 2 came more than once: {who}; "
                    f"{topic.publications[number - 1]}"
                    + "".join(f"\n      {name}:" + history.describe_lives(
                        history.members[name])
                        for name in sorted({n for n, _ in all_of})))

    def check_retained(self, x: RetainedRead) -> None:
        """[I8]"""
        topic = self.history.topics[x.topic]
        # What was acknowledged last has the greatest number: the server
        # acknowledges messages of one topic in their order.
        least = max((n for t, n in topic.accepted if t < x.asked), default=0)
        if least and (x.numbers or x.whole):
            self.judged["retained reads"] += 1
            self.judged["retained reads at another address than the "
                        "publisher's"] += (
                x.address != topic.publications[least - 1].accepted_by)
        if any(n < least for n in x.numbers) \
                or (x.whole and not x.numbers and least):
            self.history.violated(
                "I8", f"{x.reader}{at(x.address)}: {x.topic} of "
                f"{topic.publisher}: retained is {x.numbers or 'nothing'}, but "
                f"{least} was acknowledged before SUBSCRIBE at {x.asked:.3f}: "
                f"{topic.publications[least - 1]}; "
                + self.history.describe_faults(
                    topic.publications[least - 1].sent, x.asked))

    def check_wait(self, x: LongWait) -> None:
        """[I12] A fault of the client's node stops the clock, and cancels no request."""
        history = self.history
        if history.healthy_time(x.address, x.began, x.ended) >= history.patience:
            history.violated(
                "I12", f"{x.client}{at(x.address)}: the {x.request} of {x.began:.3f} had no "
                f"answer until {x.ended:.3f}, and the connection was open; "
                + history.describe_faults(x.began, x.ended))

    def check_progress(self, x: LongWait) -> None:
        """[I16] The thin line of an edge node holds up no publisher of another node."""
        faults = [f for f in self.history.faults
                  if f.began < x.ended and x.began < f.ended + AFTERMATH]
        if x.request == "PUBLISH" and x.ended - x.began >= PROMPT and faults \
                and all(f.what == THIN_LINE and x.address not in f.addresses for f in faults):
            self.history.violated(
                "I16", f"{x.client}{at(x.address)}: the PUBLISH of {x.began:.3f} had no answer "
                f"until {x.ended:.3f}; " + self.history.describe_faults(x.began, x.ended))

    def check_rejection(self, x: Rejection) -> None:
        """Only a node with a fault may refuse or disconnect a client. After a mild fault, it
        may disconnect only transient QoS 1 and 2 subscribers, which may have missed a message."""
        history, member = self.history, self.history.members[x.client]
        must_stay = x.was_connected and (
            member.durable or not member.asked
            or {s.qos for s in member.subscriptions} == {0})
        if any(f.meets(x.address, x.time - AFTERMATH, x.time) and not (f.is_mild and must_stay)
               for f in history.faults):
            history.counts["turned away by a node with a fault"] += 1
            return
        history.wrong[TURNED_AWAY] += 1
        history.violated("disconnected" if x.was_connected else "refused",
                         f"{x.client}{at(x.address)}: {x.how} at {x.time:.3f}; "
                         + history.describe_faults(x.time - history.patience, x.time))

    def may_have_lost_disconnect(self, x: WillSet) -> bool:
        """The exception that I7 states: the client's own node failed before the commit."""
        committed = min(x.came[0], self.history.due(x.ended, COMMIT))
        return any(f.meets(x.address, x.goodbye, committed)
                   and (not f.is_mild or f.what == REFUSES_PEERS
                        or min(x.came[0], f.ended + AFTERMATH) >= x.goodbye + OWNER_TIMEOUT)
                   for f in self.history.faults)

    def earliest_end(self, x: WillSet) -> float:
        """A connection ends with its node's lease, which a client of a paused node cannot see."""
        return min((max(f.began, x.began) for f in self.history.faults
                    if not f.is_mild and x.address in f.addresses and f.began < x.ended < f.ended),
                   default=x.ended)

    def check_will(self, x: WillSet) -> None:
        """[I7]"""
        history = self.history
        faults = history.faults

        def violated(text: str) -> None:
            history.violated(
                "I7", f"the will of {x.client}, connection {x.number}"
                f"{at(x.address)} from {x.began:.3f} to {x.ended:.3f}, delay "
                f"{x.delay} s, next CONNECT {x.back:.3f}; it came at "
                f"{', '.join(f'{t:.3f}' for t in x.came) or 'no time'}; "
                f"{history.describe_faults(x.began)}: {text}")

        if WILLS_ONCE and len(x.came) > 1:
            violated("published more than once")
        if not x.certain:
            return
        if x.goodbye != FOREVER:
            self.judged["wills that were not"] += 1
            if x.came and not self.may_have_lost_disconnect(x):
                violated("after DISCONNECT 0x00")
            return
        if x.ended == FOREVER:
            if x.came:
                violated("the client is connected")
            return
        due = x.ended + x.delay
        if x.delay and x.back_for_sure < self.earliest_end(x) + x.delay - 0.5:
            self.judged["wills that were not"] += 1
            if x.came:
                violated("the client was back in time")
            return
        # A broker that was down may count the delay from its start on.
        by = due + LATE
        for f in faults:
            if f.ended > x.ended and f.began < by:
                by = max(by, f.ended + x.delay + LATE)
        if x.came:
            self.judged["wills that were due"] += 1
        elif not history.undrained and by < history.now() and (x.delay == 0 or x.back > by):
            violated("never published")

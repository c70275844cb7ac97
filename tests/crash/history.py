"""What the clients of a crash test saw, at which address, and when.

Times are those of one monotonic clock, in seconds since the beginning. Each
topic has one publisher, which numbers its messages 1, 2, 3, ... in the order
in which it sends them. An address is a name, such as `a`, at which the broker
can be reached; a broker may have several, of one process or of several.
`checker.py` judges what is written down here.
"""

import collections
import dataclasses
import time
import zlib
from collections.abc import Callable, Iterable

from tests.crash.recalls import Recalls
from tests.support.packets import Message

FOREVER = float("inf")
# Seconds within which a live client has a message, or the watcher a will.
LATE = 3.0
SHOWN = 12  # violations of one invariant that are shown
# Seconds within which a PUBLISH is answered beside another node's thin line (I16).
PROMPT = 3.0
# The faults that the checkers know by name.
THIN_LINE, FROZEN_CLOCK = "thin line", "frozen clock"


def payload_of(publisher: str, topic: str, number: int, size: int = 0) -> bytes:
    text = f"{publisher} {topic} {number} ".encode() + b"." * size
    return b"%08x " % zlib.crc32(text) + text


def parse_payload(payload: bytes) -> tuple[str, str, int]:
    """@returns publisher, topic and number. Raises ValueError."""
    checksum, text = payload[:8], bytes(payload[9:])
    if int(checksum, 16) != zlib.crc32(text):
        raise ValueError("the checksum is wrong")
    publisher, topic, number, _ = text.split(b" ", 3)
    return publisher.decode(), topic.decode(), int(number)


def matches(topic_filter: str, topic: str) -> bool:
    filters, levels = topic_filter.split("/"), topic.split("/")
    for i, x in enumerate(filters):
        if x == "#":
            return True
        if i >= len(levels) or x not in ("+", levels[i]):
            return False
    return len(filters) == len(levels)


@dataclasses.dataclass(slots=True)
class Publication:
    number: int
    sent: float
    life: int  # of the broker, when it was sent first
    sent_to: str  # the address
    accepted: float = FOREVER
    accepted_by: str = ""  # the address
    resent: int = 0
    refused: bool = False
    is_superseded: bool = False  # It left on a connection that had been taken over.

    def __str__(self) -> str:
        text = f"sent {self.sent:.3f}{at(self.sent_to)} in life {self.life}"
        if self.resent:
            text += f", again {self.resent} times"
        if self.accepted != FOREVER:
            text += f", acknowledged {self.accepted:.3f}{at(self.accepted_by)}"
        return text


def at(address: str) -> str:
    return f" at {address}" if address else ""


class Topic:
    def __init__(self, name: str, publisher: str, qos: int) -> None:
        self.name = name
        self.publisher = publisher
        self.qos = qos
        self.publications: list[Publication] = []
        # (time, number) in the order of acknowledgement
        self.accepted: list[tuple[float, int]] = []


@dataclasses.dataclass(slots=True)
class Subscription:
    """Of one session, from its SUBACK or its first live message on."""
    filter: str
    share: str
    qos: int
    granted: float
    ended: float = FOREVER
    asked: float = FOREVER  # when the SUBSCRIBE was sent


@dataclasses.dataclass(slots=True)
class Delivery:
    number: int
    qos: int
    dup: bool
    retain: bool
    connection: int
    address: str
    time: float

    def __str__(self) -> str:
        return (f"{self.time:.3f} in connection {self.connection}"
                f"{at(self.address)}")


@dataclasses.dataclass(slots=True)
class Life:
    """A connection of a client, from its CONNACK on."""
    number: int
    address: str
    session_present: bool
    began: float
    ended: float = FOREVER
    how: str = "still open"
    # The client had left it to be taken over, and the server still answered.
    answered: float = 0.0
    dialed: float = 0.0  # when its CONNECT was sent
    goodbye: float = FOREVER  # when its DISCONNECT was sent

    def __str__(self) -> str:
        ended = "" if self.ended == FOREVER else f"{self.ended:.3f}"
        return (f"{self.number}{at(self.address)}: {self.began:.3f} to {ended} "
                f"({self.how})")


class Member:
    """A Client Identifier."""

    def __init__(self, name: str, durable: bool) -> None:
        self.name = name
        self.durable = durable
        # The server has one; None: nobody knows.
        self.session: bool | None = False
        self.session_before: bool | None = False  # before the last CONNECT
        self.clean_start = False  # of the last CONNECT
        self.address = ""  # of the last CONNECT
        self.dialed = 0.0  # when the last CONNECT was sent
        # The addresses of the CONNECTs without an answer, since the last accepted one.
        self.open_connects: list[str] = []
        self.subscriptions: list[Subscription] = []
        self.asked: dict[str, float] = {}  # when it last asked for each filter
        self.deliveries: dict[str, list[Delivery]] = \
            collections.defaultdict(list)  # by topic
        self.lives: list[Life] = []


@dataclasses.dataclass(slots=True)
class WillSet:
    client: str
    number: int  # of the connection
    delay: float
    address: str
    began: float
    certain: bool = False  # a CONNACK has come
    goodbye: float = FOREVER  # DISCONNECT 0x00 was sent
    ended: float = FOREVER
    back: float = FOREVER  # the next CONNECT of the same session was sent
    back_for_sure: float = FOREVER  # and answered
    came: list[float] = dataclasses.field(default_factory=list)


@dataclasses.dataclass(slots=True)
class RetainedRead:
    """What a new subscription got of one topic.

    @param whole  the reader waited for what was to come.
    """
    reader: str
    address: str
    topic: str
    asked: float
    numbers: list[int]
    whole: bool


@dataclasses.dataclass(slots=True)
class LongWait:
    """A request that stayed without an answer on an open connection for this period."""
    client: str
    address: str
    request: str
    began: float
    ended: float


@dataclasses.dataclass(slots=True)
class Rejection:
    """A node refused a client that did nothing wrong, or closed its connection."""
    client: str
    address: str
    time: float
    how: str
    was_connected: bool


@dataclasses.dataclass(slots=True)
class Fault:
    """What the test did to the broker behind some addresses; none: to all."""
    what: str
    addresses: frozenset[str]
    began: float
    ended: float = FOREVER
    # It ends no process and costs no node its lease, so the nodes keep their clients.
    is_mild: bool = False

    def meets(self, address: str, since: float, until: float) -> bool:
        return (self.began < until and self.ended > since
                and (not self.addresses or address in self.addresses))


class History:
    def __init__(self, seed: int = 0,
                 clock: Callable[[], float] | None = None) -> None:
        self.seed = seed
        began = time.monotonic()
        self.now = clock or (lambda: time.monotonic() - began)
        self.life = 0  # of the broker: how often it was killed
        self.topics: dict[str, Topic] = {}
        self.members: dict[str, Member] = {}
        self.faults: list[Fault] = []
        self.wills: dict[tuple[str, int], WillSet] = {}  # client, connection
        self.retained_reads: list[RetainedRead] = []
        self.patience = 30.0  # seconds within which a node without a fault answers
        self.is_cluster = False
        # One shard has no exception to I13. None: the number of shards is not known.
        self.sharded_since: float | None = None
        self.recalls = Recalls()
        self.long_waits: list[LongWait] = []
        self.rejections: list[Rejection] = []
        # Why messages may still have been on their way at the end; empty if none can be.
        self.undrained = ""
        self.violations: dict[str, list[str]] = collections.defaultdict(list)
        self.counts: collections.Counter[str] = collections.Counter()
        # Operations that a check has looked at, by kind.
        self.judged: collections.Counter[str] = collections.Counter()
        self.own_delay = 0.0  # longest time for which the test did nothing
        # Messages that were lost, doubled at QoS 2 and out of order.
        self.wrong: collections.Counter[str] = collections.Counter()

    def violated(self, invariant: str, text: str) -> None:
        self.violations[invariant].append(f"{self.now():8.3f} life {self.life}"
                                          f": {text}")

    # ---- what the test does -------------------------------------------------

    def fault(self, what: str, addresses: Iterable[str] = (), mild: bool = False) -> None:
        """It begins; what was killed is down, what was stopped is silent."""
        self.faults.append(Fault(what, frozenset(addresses), self.now(), is_mild=mild))
        self.life += what == "kill"

    def healed(self, addresses: Iterable[str] = (), what: str = "") -> None:
        """The faults of these addresses are over: all of them, or those of one kind."""
        which = frozenset(addresses)
        for x in self.faults:
            if x.addresses == which and x.ended == FOREVER and what in ("", x.what):
                x.ended = self.now()

    def roll_back(self, kept: Callable[[Topic, Publication], bool],
                  subscribed_by: float) -> None:
        """The broker returns to an earlier state, by a restore or a recovery. It still owes
        the `kept` publications, and the subscriptions that it granted by that time."""
        for topic in self.topics.values():
            for p in topic.publications:
                if p.accepted != FOREVER and not kept(topic, p):
                    p.accepted = FOREVER
                    self.counts["acknowledged and rolled back"] += 1
            topic.accepted = [(time, number) for time, number in topic.accepted
                              if topic.publications[number - 1].accepted != FOREVER]
        for member in self.members.values():
            for x in member.subscriptions:
                if x.granted > subscribed_by:
                    x.ended = min(x.ended, self.now())

    def due(self, since: float, late: float = LATE) -> float:
        """When something has to have happened that could begin at `since`. It
        may wait for the end of a fault, at whatever address that is."""
        by = since + late
        for x in self.faults:
            if x.ended > since and x.began < by:
                by = max(by, x.ended + late)
        return by

    def healthy_time(self, address: str, since: float, until: float) -> float:
        """The seconds of that period in which the address had no fault."""
        seconds = 0.0
        for x in self.faults:
            if x.meets(address, since, until):
                seconds += max(0.0, x.began - since)
                since = x.ended
        return seconds + max(0.0, until - since)

    # ---- what clients see ---------------------------------------------------

    def address_of(self, name: str) -> str:
        """Where that client is, or was last."""
        return self.members[name].address if name in self.members else ""

    def topic(self, name: str, publisher: str, qos: int) -> Topic:
        return self.topics.setdefault(name, Topic(name, publisher, qos))

    def sent(self, name: str) -> int:
        """@returns the number that the message is to carry."""
        topic = self.topics[name]
        x = Publication(len(topic.publications) + 1, self.now(), self.life,
                        self.address_of(topic.publisher))
        topic.publications.append(x)
        self.counts["sent"] += 1
        return x.number

    def resent(self, name: str, number: int) -> None:
        self.topics[name].publications[number - 1].resent += 1
        self.counts["sent again"] += 1

    def accepted(self, name: str, number: int) -> None:
        topic = self.topics[name]
        x = topic.publications[number - 1]
        x.accepted = self.now()
        x.accepted_by = self.address_of(topic.publisher)
        topic.accepted.append((x.accepted, number))
        self.counts["acknowledged"] += 1

    def refused(self, name: str, number: int) -> None:
        self.topics[name].publications[number - 1].refused = True
        self.counts["refused by a full node"] += 1

    def member(self, name: str, durable: bool) -> Member:
        return self.members.setdefault(name, Member(name, durable))

    def connecting(self, name: str, clean_start: bool,
                   address: str = "") -> None:
        """CONNECT is about to be sent."""
        x = self.members[name]
        x.address, x.dialed = address, self.now()
        x.clean_start, x.session_before = clean_start, x.session
        x.open_connects.append(address)
        if clean_start:
            self.end_session(x)
        if x.session is not True or clean_start:
            x.session = None

    def connected(self, name: str, session_present: bool) -> None:
        """CONNACK has come."""
        x = self.members[name]
        x.lives.append(Life(len(x.lives) + 1, x.address, session_present,
                            self.now(), dialed=x.dialed))
        x.open_connects.clear()
        self.counts["connections"] += 1
        wrong = ""
        if x.clean_start and session_present:
            wrong = "is 1 after Clean Start"
        elif not x.clean_start and x.session_before is True \
                and not session_present:
            wrong = "is 0, but a durable session was acknowledged to it before"
        elif not x.clean_start and x.session_before is False \
                and session_present:
            wrong = "is 1, but it never had a session"
        if wrong:
            self.violated("session", f"{name}: Session Present{at(x.address)} "
                          f"{wrong}" + self.describe_lives(x))
        if x.clean_start or x.session_before is not None:
            self.judged["Session Present"] += 1
        if not session_present:
            self.end_session(x)
        x.session = True if x.durable else None

    def says_goodbye(self, name: str) -> None:
        """DISCONNECT is about to be sent. A slow node closes the connection much later."""
        self.members[name].lives[-1].goodbye = self.now()

    def closed(self, name: str, how: str) -> None:
        x = self.members[name]
        if x.lives and x.lives[-1].ended == FOREVER:
            x.lives[-1].ended = self.now()
            x.lives[-1].how = how
        if not x.durable:
            self.end_session(x)

    def answered(self, name: str, connection: int, within: float = 0.0) -> None:
        """The server still serves one that a later one has taken over."""
        self.members[name].lives[connection - 1].answered = self.now() - within

    def waited(self, name: str, request: str, seconds: float) -> None:
        """A request was answered, or its connection has ended."""
        self.judged["requests"] += 1
        if seconds >= min(PROMPT, self.patience):
            now = self.now()
            self.long_waits.append(
                LongWait(name, self.address_of(name), request, now - seconds, now))

    def not_admitted(self, name: str, how: str, is_busy: bool = False) -> None:
        """[I5] Each unanswered CONNECT may be granted after a later one has arrived at another
        node, which then gets Server busy."""
        x = self.members[name]
        del x.open_connects[-1:]
        elsewhere = [address for address in x.open_connects if address != x.address]
        if is_busy and elsewhere:
            x.open_connects.remove(elsewhere[0])
            self.counts["refused for an unanswered CONNECT of its own"] += 1
        else:
            self.rejected(name, how)

    def rejected(self, name: str, how: str) -> None:
        """Is called before `closed`."""
        x = self.members[name]
        self.rejections.append(Rejection(name, x.address, self.now(), how,
                                         bool(x.lives) and x.lives[-1].ended == FOREVER))

    def end_session(self, member: Member) -> None:
        for x in member.subscriptions:
            x.ended = min(x.ended, self.now())

    def asks(self, name: str, topic_filter: str) -> None:
        """SUBSCRIBE is about to be sent."""
        self.members[name].asked[topic_filter] = self.now()

    def granted(self, name: str, topic_filter: str, qos: int,
                share: str = "") -> None:
        """SUBACK has come."""
        x = self.members[name]
        for old in x.subscriptions:
            if (old.filter, old.share) == (topic_filter, share) \
                    and old.ended == FOREVER:
                return  # it was in force all the time
        x.subscriptions.append(Subscription(topic_filter, share, qos, self.now(),
                                            asked=x.asked.get(topic_filter, FOREVER)))

    def withdraws(self, name: str, topic_filter: str, share: str = "") -> None:
        """UNSUBSCRIBE is about to be sent."""
        for x in self.members[name].subscriptions:
            if (x.filter, x.share) == (topic_filter, share):
                x.ended = min(x.ended, self.now())

    def received(self, name: str, message: Message) -> None:
        x = self.members[name]
        self.counts["received"] += 1
        try:
            publisher, topic, number = parse_payload(message.payload)
        except (ValueError, UnicodeDecodeError) as e:
            self.violated("payload", f"{name}: {message.topic}: {e}: "
                                     f"{message.payload[:60]!r}")
            return
        known = self.topics.get(topic)
        if topic != message.topic or known is None \
                or publisher != known.publisher \
                or number > len(known.publications):
            self.violated("payload", f"{name}: {message.topic} brought number "
                                     f"{number} of {publisher} to {topic}, "
                                     "which was never sent")
            return
        if not any(matches(f, topic) for f in x.asked):
            self.violated("I6", f"{name}: {topic} number {number}, which it "
                                "never subscribed to")
        x.deliveries[topic].append(
            Delivery(number, message.qos, message.dup, message.retain,
                     len(x.lives), x.address, self.now()))

    def retained_read(self, reader: str, topic: str, asked: float,
                      numbers: list[int], whole: bool) -> None:
        """@param numbers  replayed to a new subscription asked for at `asked`.
        @param whole  the reader waited for what was to come.
        """
        self.retained_reads.append(RetainedRead(
            reader, self.address_of(reader), topic, asked, numbers, whole))

    def will_set(self, client: str, number: int, delay: float,
                 address: str = "") -> WillSet:
        """CONNECT with a will is about to be sent. @returns its record."""
        x = WillSet(client, number, delay, address, self.now())
        self.wills[client, number] = x
        return x

    def will_came(self, client: str, number: int) -> None:
        x = self.wills.get((client, number))
        if x is None:
            self.violated("I7", f"the will of {client}, connection {number}, "
                                "was never set")
        else:
            x.came.append(self.now())

    # ---- as text ------------------------------------------------------------

    def describe_faults(self, since: float, until: float = FOREVER) -> str:
        """Those from a little before to a little after these times."""
        return "faults: " + (", ".join(
            f"{x.what}{at(' '.join(sorted(x.addresses)))} {x.began:.3f}"
            for x in self.faults
            if x.ended > since - 2 and x.began < until + 2) or "none")

    def describe_lives(self, member: Member, until: float = FOREVER) -> str:
        """The last connections that began before that time."""
        lives = [x for x in member.lives if x.began < until][-6:]
        return ("\n      its connections: " + "; ".join(map(str, lives))
                + "\n      "
                + self.describe_faults(lives[0].began if lives else 0, until))

    def report(self) -> str:
        """@returns all violations; empty if there is none."""
        parts = []
        for invariant, texts in sorted(self.violations.items()):
            parts.append(f"{invariant}: violated {len(texts)} times "
                         f"(TROUPE_TEST_SEED={self.seed})")
            parts += [f"    {x}" for x in texts[:SHOWN]]
            if len(texts) > SHOWN:
                parts.append(f"    ... and {len(texts) - SHOWN} more")
        return "\n".join(parts)

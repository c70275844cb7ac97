"""What the clients of one program sent and received. Times are those of one monotonic clock."""

import dataclasses

NEVER = float("inf")


@dataclasses.dataclass(eq=False, kw_only=True)
class Request:
    client: str
    connection: int = 1  # counts the connections of that client
    node: str = "a"
    sent: float
    answered: float = NEVER
    is_refused: bool = False

    @property
    def is_accepted(self) -> bool:
        return self.answered != NEVER and not self.is_refused


@dataclasses.dataclass(eq=False)
class Publish(Request):
    number: int  # The payload begins with it.
    topic: str
    qos: int = 1
    retain: bool = False

    def __str__(self) -> str:
        return f"#{self.number} ({self.topic}, QoS {self.qos})"


@dataclasses.dataclass(eq=False)
class Subscribe(Request):
    filter: str

    def __str__(self) -> str:
        return f"SUBSCRIBE {self.filter}"


@dataclasses.dataclass(eq=False)
class Unsubscribe(Request):
    filter: str

    def __str__(self) -> str:
        return f"UNSUBSCRIBE {self.filter}"


@dataclasses.dataclass(eq=False)
class Connect(Request):
    closed: float = NEVER

    def __str__(self) -> str:
        return "CONNECT"


@dataclasses.dataclass(frozen=True)
class Delivery:
    message: Publish
    time: float
    connection: Connect
    qos: int = 1
    retain: bool = False
    dup: bool = False


@dataclasses.dataclass(eq=False)
class Session:
    client: str
    is_member: bool = False  # of the program's shared group
    changes: list[Subscribe | Unsubscribe] = dataclasses.field(default_factory=list)
    deliveries: list[Delivery] = dataclasses.field(default_factory=list)
    #: The client waited for all its messages in the end, so none can be in its queue.
    is_drained: bool = False
    #: It has had a backlog, which QoS 0 messages pass, and has missed those in between.
    was_resumed: bool = False

    def first_deliveries(self) -> list[Delivery]:
        first: dict[Publish, Delivery] = {}
        for x in self.deliveries:
            first.setdefault(x.message, x)
        return list(first.values())


@dataclasses.dataclass(frozen=True)
class Violation:
    invariant: str
    text: str
    session: Session | None = None
    requests: tuple[Request, ...] = ()


@dataclasses.dataclass
class History:
    requests: list[Request] = dataclasses.field(default_factory=list)  # in the order of sending
    sessions: list[Session] = dataclasses.field(default_factory=list)
    group_changed: float = NEVER  # when a member first left

    def messages(self) -> list[Publish]:
        return [x for x in self.requests if isinstance(x, Publish)]

    def describe(self, violation: Violation) -> str:
        """Tells the violation, and the events that concern it."""
        shown = list(dict.fromkeys(violation.requests))
        events: list[tuple[float, str]] = []
        if session := violation.session:
            events += [(x.time, f"{session.client} receives {x.message}" + ", retained" * x.retain
                        + ", with DUP" * x.dup)
                       for x in session.deliveries if x.message in shown]
            shown += [x for x in self.requests
                      if isinstance(x, Connect) and x.client == session.client]
        for x in shown:
            events += [(x.sent, f"{x.client} sends {x} on connection {x.connection} to {x.node}"),
                       (x.answered, f"{x} is {'refused' if x.is_refused else 'acknowledged'}")]
            if isinstance(x, Connect):
                events.append((x.closed, f"{x.client} leaves connection {x.connection}"))
        lines = [f"{1000 * (time - self.requests[0].sent):10.1f} ms  {text}"
                 for time, text in sorted(events) if time != NEVER]
        return "\n".join([f"{violation.invariant}: {violation.text}", *lines])

"""Turns a seed into clients and steps. The same seed always gives the same program."""

import dataclasses
import random

DEVICE_TOPICS = [f"cmd/{device}/{name}" for device in "01" for name in ("lock", "unlock", "pay")]
DEVICE_FILTERS = ["cmd/#", "cmd/0/#", "cmd/1/+", "cmd/+/pay", "cmd/0/lock", "cmd/0/unlock"]
RETAINED_TOPICS = ["state/0", "state/1"]
GROUP_TOPICS = ["jobs/0", "jobs/1", "jobs/2"]
GROUP_FILTER = "jobs/+"
QUESTIONS = "ask/+"  # A client answers a message to ask/N on answer/N.
BACKENDS = ("backend0", "backend1")
#: The seeds with these last two digits have large programs, which take some seconds.
LONG_ABSENCE, FULL_GROUP, FULL_QUEUE = 0, 1, 2
BEYOND_QUEUE = 1_050  # more messages than fill a queue


@dataclasses.dataclass(frozen=True)
class Role:
    name: str
    is_durable: bool = False
    version: int = 5
    qos: int = 1  # of its subscriptions
    receive_maximum: int = 65_535
    ack_delay: float = 0.0
    is_member: bool = False


@dataclasses.dataclass(frozen=True)
class Step:
    client: str


@dataclasses.dataclass(frozen=True)
class Come(Step):
    """Connects, which takes over the connection that the client may have."""
    node: int  # modulo the number of nodes
    clean_start: bool = False


@dataclasses.dataclass(frozen=True)
class Leave(Step):
    is_polite: bool = True


@dataclasses.dataclass(frozen=True)
class Change(Step):
    """Sends SUBSCRIBE or UNSUBSCRIBE, and does not wait."""
    filter: str
    subscribes: bool = True


@dataclasses.dataclass(frozen=True)
class Send(Step):
    """Publishes, and does not wait."""
    topic: str
    size: int = 0
    on_old_connection: bool = False
    qos: int | None = None  # None: `Program.next_qos` decides.
    retain: bool = False


@dataclasses.dataclass(frozen=True)
class Settle(Step):
    """Waits until the client's requests are acknowledged."""
    pause: float = 0.0  # seconds that it is idle afterwards


@dataclasses.dataclass(frozen=True)
class Expect(Step):
    """Waits for a message."""
    topic: str


@dataclasses.dataclass(frozen=True)
class Withhold(Step):
    """Stops acknowledging messages, or goes on with it."""
    withholds: bool


@dataclasses.dataclass(frozen=True)
class Skip(Step):
    """Withholds only its next PUBACK."""


class Program:
    def __init__(self, seed: int) -> None:
        self.seed = seed
        self.random = pick = random.Random(seed)
        self.roles: dict[str, Role] = {}
        self.steps: list[Step] = []
        self.online: set[str] = set()
        # A group orders only the messages of one QoS, so each of its topics has one.
        levels = pick.choice(((1,), (1,), (1, 2), (2,)))
        self.qos = {x: pick.choice(levels) for x in DEVICE_TOPICS + RETAINED_TOPICS + GROUP_TOPICS}
        self.mixes_qos = len(levels) > 1
        self.qos0_share = 0.0  # of the messages to devices
        for name in BACKENDS:
            self.add(Role(name))
        self.devices: list[str] = []
        {LONG_ABSENCE: self.long_absence, FULL_GROUP: self.full_group,
         FULL_QUEUE: self.full_queue}.get(seed % 100, self.mixture)()

    def adapt_to_mosquitto(self) -> None:
        """Version 2.0.11 exceeds a Receive Maximum, and routes QoS 2 only at the PUBREL."""
        self.qos, self.mixes_qos, self.qos0_share = dict.fromkeys(self.qos, 1), False, 0.0
        self.roles = {name: dataclasses.replace(role, receive_maximum=65_535)
                      for name, role in self.roles.items()}

    def next_qos(self, topic: str) -> int:
        if topic in DEVICE_TOPICS and self.chance(self.qos0_share):
            return 0
        if self.mixes_qos and topic in DEVICE_TOPICS:
            return self.random.choice((1, 2))
        return self.qos.get(topic, 1)

    def mixture(self) -> None:
        pick = self.random
        self.qos0_share = pick.choice((0.0, 0.3))
        self.devices = [f"device{i}" for i in range(pick.randint(1, 3))]
        for name in self.devices:
            self.add(self.draw_role(name), *pick.sample(DEVICE_FILTERS, pick.randint(1, 2)))
        # A program with few kinds of action gets further with each of them.
        actions = [self.command, *pick.sample(
            [self.pipeline, self.come_or_go, self.come_or_go, self.change_filter, self.ask,
             self.read_slowly, self.feed_group, self.supersede, self.read_retained,
             self.join_readings], 4)]
        for _ in range(pick.randint(8, 20)):
            pick.choice(actions)()

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def draw_role(self, name: str) -> Role:
        pick, version = self.random, self.random.choice((4, 5, 5))
        return Role(name, self.chance(0.7), version, pick.choice((1, 2)),
                    pick.choice((1, 3, 65_535)) if version == 5 else 65_535,
                    pick.choice((0, 0, 0.002)))

    def add(self, role: Role, *filters: str) -> None:
        self.roles[role.name] = role
        self.come(role.name)
        self.steps += [*(Change(role.name, x) for x in filters), Settle(role.name)]

    def come(self, name: str, clean_start: bool = False) -> None:
        self.online.add(name)
        self.steps.append(Come(name, self.random.randrange(60), clean_start))

    def online_device(self) -> str:
        name = self.random.choice(self.devices)
        if name not in self.online:
            self.come(name)
        return name

    def burst(self, name: str, topics: list[str], most: int) -> None:
        self.steps += [Send(name, self.random.choice(topics))
                       for _ in range(self.random.randint(1, most))]

    # ---- actions ------------------------------------------------------------

    def command(self) -> None:
        """Each message is acknowledged before the next one is sent."""
        for name in self.random.choices(BACKENDS, k=self.random.randint(2, 5)):
            self.steps += [Send(name, self.random.choice(DEVICE_TOPICS)), Settle(name)]

    def pipeline(self) -> None:
        name = self.online_device() if self.chance(0.3) else self.random.choice(BACKENDS)
        self.burst(name, DEVICE_TOPICS, 12)

    def come_or_go(self) -> None:
        role = self.roles[self.random.choice(self.devices)]
        self.steps.append(Settle(role.name))
        if role.name in self.online and self.chance(0.7):
            self.online.remove(role.name)
            self.steps.append(Leave(role.name, self.chance(0.5)))
            return
        clean_start = not role.is_durable or role.version == 5 and self.chance(0.15)
        self.come(role.name, clean_start)
        if clean_start or self.chance(0.3):
            self.steps.append(Change(role.name, self.random.choice(DEVICE_FILTERS)))

    def change_filter(self) -> None:
        name, topic_filter = self.online_device(), self.random.choice(DEVICE_FILTERS)
        for _ in range(self.random.randint(1, 3)):
            self.steps.append(Change(name, topic_filter, self.chance(0.6)))
            if self.chance(0.4):
                self.burst(name, DEVICE_TOPICS, 3)

    def ask(self) -> None:
        if "service" not in self.roles:
            self.add(Role("service", self.chance(0.5)), QUESTIONS)
        name, number = self.online_device(), len(self.steps)
        self.steps += [Withhold(name, False),
                       Change(name, f"answer/{number}" + self.random.choice(("", "/#"))),
                       Send(name, f"ask/{number}"), Expect(name, f"answer/{number}")]

    def read_slowly(self) -> None:
        name = self.online_device()
        self.steps.append(Skip(name) if self.chance(0.3) else Withhold(name, self.chance(0.6)))

    def feed_group(self) -> None:
        if "member0" not in self.roles:
            for i in range(self.random.randint(1, 3)):
                role = self.draw_role(f"member{i}")
                self.add(dataclasses.replace(role, is_member=True), GROUP_FILTER)
        member = self.random.choice([x for x in self.roles.values() if x.is_member])
        self.steps.append(Withhold(member.name, self.chance(0.4)))
        self.burst(self.random.choice(BACKENDS), GROUP_TOPICS, 50)
        if member.is_durable and self.chance(0.1):
            self.steps.append(Leave(member.name, self.chance(0.5)))
            self.come(member.name)

    def supersede(self) -> None:
        """A publisher connects again, and goes on using its old connection too."""
        name, topics = self.random.choice(BACKENDS), self.random.sample(DEVICE_TOPICS, 2)
        self.burst(name, topics, 4)
        self.come(name)
        self.burst(name, topics, 2)
        self.steps.append(Send(name, topics[0], on_old_connection=True))

    def read_retained(self) -> None:
        """A new client subscribes while the retained messages change."""
        name, backend = f"reader{len(self.steps)}", self.random.choice(BACKENDS)
        self.add(self.draw_role(name))
        self.burst(backend, RETAINED_TOPICS, 3)
        self.steps.append(Change(name, self.random.choice(("state/+", "state/0"))))
        if self.chance(0.5):
            self.burst(backend, RETAINED_TOPICS, 3)

    def join_readings(self) -> None:
        """A new client subscribes amid messages of which only some need the log."""
        name, topic = f"reader{len(self.steps)}", f"readings/{len(self.steps)}"
        backend, joins_at = self.random.choice(BACKENDS), self.random.randrange(4)
        self.qos[topic] = 1
        self.add(self.draw_role(name))
        kinds = self.random.sample(((0, False), (1, False), (1, True)), self.random.randint(2, 3))
        for i in range(16):
            if i == joins_at:
                self.steps.append(Change(name, self.random.choice((topic, f"{topic}/#"))))
            qos, retain = self.random.choice(kinds)
            self.steps += [Send(backend, topic, qos=qos, retain=retain), Settle(backend)]

    # ---- large programs -----------------------------------------------------

    def full_group(self) -> None:
        members = [f"member{i}" for i in range(self.random.randint(1, 2))]
        for name in members:
            self.add(Role(name, is_durable=True, is_member=True), GROUP_FILTER)
        self.overflow(members, GROUP_TOPICS)

    def full_queue(self) -> None:
        self.add(Role("device0", is_durable=True), "cmd/#")
        self.add(Role("device1"), "cmd/#")
        self.overflow(["device0", "device1"], DEVICE_TOPICS)

    def overflow(self, readers: list[str], topics: list[str]) -> None:
        """Fills the readers' queues. Then they acknowledge now and then, while more comes."""
        self.steps += [Withhold(x, True) for x in readers]
        self.steps += [Send(BACKENDS[0], x)
                       for x in self.random.choices(topics, k=len(readers) * BEYOND_QUEUE)]
        for name in self.random.choices(readers, k=30):
            self.burst(BACKENDS[0], topics, 60)
            self.steps += [Withhold(name, False), Withhold(name, True)]

    def long_absence(self) -> None:
        """A backlog of megabytes grows for long enough to be flushed and to meet the quotas."""
        self.add(Role("ledger", is_durable=True), "cmd/#")
        self.add(Role("auditor", is_durable=True), "cmd/+/+")
        self.steps.append(Leave("ledger"))
        for i in range(160):
            name = self.random.choice(BACKENDS)
            if i % 10 == 0:
                self.come(name)
            self.steps += [Send(name, self.random.choice(DEVICE_TOPICS), 150_000 * (i < 40)),
                           Settle(name, pause=0.06 * (i >= 40))]
        self.come("ledger")
        self.command()

"""Checks the order across topics, in a group and at a takeover (I13 to I15).

A device's readings are many seconds apart, and could hardly overtake each other. A few clients of
the crash tests therefore send dense streams beside them, and those tests' checkers judge these.
"""

import random

from tests.crash.checker import Checker
from tests.crash.history import FOREVER, History
from tests.crash.load import make_order_clients
from tests.crash.order_checker import ACROSS_TOPICS, IN_GROUPS, OrderChecker
from tests.crash.roles import Asker, Role, Subscriber
from tests.crash.world import World
from tests.soak.journal import Journal

SUPERSEDED = "messages of superseded connections"
JUDGED = {"I13": ACROSS_TOPICS, "I14": IN_GROUPS, "I15": SUPERSEDED}


class Order:
    def __init__(self, journal: Journal, seed: int) -> None:
        self.journal = journal
        self.history = History(seed, journal.now)
        self.history.is_cluster = True
        self.history.sharded_since = FOREVER  # One shard has no exception to I13.

    def make_clients(self, ports: dict[str, int]) -> list[Role]:
        """An Asker is left out, because its session grows for as long as it runs."""
        world = World(self.history, random.Random(self.history.seed), tuple(ports))
        world.opened(ports)
        return [*(x for x in make_order_clients(world, interval=1) if not isinstance(x, Asker)),
                Subscriber(world, "live-auditor", [("tasks/+", 1, "")], away=(0, 0.1)),
                Subscriber(world, "late-auditor", [("tasks/+", 1, "")], away=(2, 10))]

    def judge(self) -> None:
        """Call it once, after the clients have ended."""
        history = self.history
        OrderChecker(history).check()
        for member in history.members.values():
            if member.subscriptions and not any(x.share for x in member.subscriptions):
                for name, deliveries in member.deliveries.items():
                    topic = history.topics[name]
                    Checker(history).check_order(member, topic, deliveries)
                    history.judged[SUPERSEDED] += sum(
                        x.is_superseded for x in topic.publications[:deliveries[-1].number])
        for check, texts in history.violations.items():
            for text in texts:
                self.journal.violation(check, text)
        for invariant, kind in JUDGED.items():
            if not history.judged[kind]:
                self.journal.doubt(f"{invariant} was not checked, because there were no {kind}.")

"""Checks the order across topics, in a group and at a takeover (I13 to I15).

A device's readings are many seconds apart, and could hardly overtake each other. A few clients of
the crash tests therefore send dense streams beside them, and those tests' checkers judge these.
"""

import collections
import pathlib
import random
import re
from collections.abc import Iterable

from tests.crash.checker import Checker
from tests.crash.history import History, Member, Publication
from tests.crash.load import make_order_clients
from tests.crash.order_checker import IN_GROUPS, ORDER_WAIT, WAIVER, Arrival, OrderChecker
from tests.crash.roles import Asker, Role, Subscriber
from tests.crash.world import World
from tests.soak.journal import Journal

SUPERSEDED = "messages of superseded connections"
UNWAIVED, WAIVED = "live deliveries across topics outside waivers", "deliveries under a waiver"
JUDGED = {"I13": UNWAIVED, "I14": IN_GROUPS, "I15": SUPERSEDED}
LATE_NODE = re.compile(rb"node (\S+) takes its messages late")
LOG_DELAY_S = 1.0  # from a leader's verdict to its line

Periods = dict[str, list[tuple[float, float]]]  # by node


class LoggedOrderChecker(OrderChecker):
    """Takes a node for late only after a leader has logged that.

    No line marks the end, so slow acknowledgements and the node's faults prolong a waiver.
    """

    def __init__(self, history: History, found_late: Periods) -> None:
        super().__init__(history)
        self.waivers: Periods = collections.defaultdict(list)
        for node, periods in found_late.items():
            waivers = self.waivers[node]
            events = [(since, until, True) for since, until in periods]
            events += [(x.sent, x.accepted, False) for x in self.slow]
            events += [(x.began, x.ended, False) for x in history.faults if node in x.addresses]
            horizon = 0.0
            for since, until, is_logged in sorted(events):
                horizon = max(horizon, until + WAIVER)
                if waivers and since < waivers[-1][1]:
                    waivers[-1] = waivers[-1][0], horizon
                elif is_logged:
                    waivers.append((since, horizon))

    def may_be_late(self, node: str, at: float) -> bool:
        return any(since < at < until for since, until in self.waivers[node])

    def count_in_order(self, member: Member, first: Arrival, second: Arrival) -> None:
        """Backlogs have no waivers, so counting them would hide that all else was waived."""
        if self.is_exception(member, first, second):
            self.history.counts[WAIVED] += 1
        elif any(x.began < first.publication.accepted < x.ended for x in member.lives):
            self.history.judged[UNWAIVED] += 1


class Order:
    def __init__(self, journal: Journal, seed: int) -> None:
        self.journal = journal
        self.history = History(seed, journal.now)
        self.history.is_cluster = True
        self.found_late: Periods = collections.defaultdict(list)
        self.log_offsets: dict[pathlib.Path, int] = {}
        self.logs_read_at = self.history.now()
        # Slow acknowledgements prolong a waiver, so the checker gets the bank's too.
        self.slow = self.history.topic("bank", "", 1).publications

    def make_clients(self, ports: dict[str, int]) -> list[Role]:
        """An Asker is left out, because its session grows for as long as it runs."""
        world = World(self.history, random.Random(self.history.seed), tuple(ports))
        world.opened(ports)
        return [*(x for x in make_order_clients(world, interval=1) if not isinstance(x, Asker)),
                Subscriber(world, "live-auditor", [("tasks/+", 1, "")], away=(0, 0.1)),
                Subscriber(world, "late-auditor", [("tasks/+", 1, "")], away=(2, 10))]

    def read_logs(self, logs: Iterable[pathlib.Path]) -> None:
        """Reads the new lines of these logs, and of those of earlier incarnations."""
        since, self.logs_read_at = self.logs_read_at - LOG_DELAY_S, self.history.now()
        for path in {*logs, *self.log_offsets}:
            with path.open("rb") as file:
                file.seek(self.log_offsets.setdefault(path, 0))
                lines = file.read().rpartition(b"\n")[0]
            self.log_offsets[path] += len(lines)
            for node in LATE_NODE.findall(lines):
                self.found_late[node.decode()].append((since, self.history.now()))

    def bank_waited(self, seconds: float) -> None:
        if seconds > ORDER_WAIT:
            now = self.history.now()
            sent = now - seconds
            while self.slow and self.slow[-1].accepted >= sent:  # Overlapping waits become one.
                sent = min(sent, self.slow.pop().sent)
            self.slow.append(Publication(0, sent, 0, "", now))

    def judge(self) -> None:
        """Call it once, after the clients have ended."""
        history = self.history
        self.read_logs([])
        LoggedOrderChecker(history, self.found_late).check()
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

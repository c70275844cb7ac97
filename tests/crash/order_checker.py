"""Checks the order of messages across topics (I13), and at the members of a group (I14)."""

import collections
import dataclasses
from typing import NamedTuple

from tests.crash.history import (FOREVER, FROZEN_CLOCK, LATE, Delivery, History, Member,
                                 Publication, Topic, matches)

ACROSS_TOPICS, IN_GROUPS = "deliveries in order across topics", "deliveries to unchanged groups"

# Clients cannot see that a leader has stopped waiting for a node. They see its cause: a fault
# of that node, or an acknowledgement that took at least so many seconds.
ORDER_WAIT = 0.25
# Seconds after that cause in which the leader may still not wait.
WAIVER = 15.0


class Arrival(NamedTuple):
    topic: Topic
    publication: Publication
    delivery: Delivery

    def __str__(self) -> str:
        return (f"{self.topic.name} number {self.publication.number} ({self.publication}) "
                f"at {self.delivery}")


class OrderChecker:
    def __init__(self, history: History) -> None:
        self.history = history
        self.reordered = 0
        self.unused_recalls = [dataclasses.replace(x) for x in history.recalls.found]
        self.slow = [p for topic in history.topics.values() for p in topic.publications
                     if p.sent + ORDER_WAIT < p.accepted < FOREVER]

    def check(self) -> int:
        """@returns the number of messages that came out of order."""
        groups = collections.defaultdict(list)
        for member in self.history.members.values():
            shares = {(x.share, x.filter) for x in member.subscriptions if x.share}
            for share in shares:
                groups[share].append(member)
            if member.subscriptions and not shares:
                self.check_across_topics(member)
        for (_, topic_filter), members in groups.items():
            for member in members:
                self.check_member(member, topic_filter, members)
        return self.reordered

    def first_arrivals(self, member: Member) -> list[Arrival]:
        found = []
        for name, deliveries in member.deliveries.items():
            topic = self.history.topics[name]
            first = {x.number: x for x in reversed(deliveries)}
            found += [Arrival(topic, topic.publications[x.number - 1], x)
                      for x in first.values() if x.qos and not x.retain]
        return sorted(found, key=lambda x: x.delivery.time)

    def violated(self, invariant: str, member: Member, late: Arrival, early: Arrival) -> None:
        self.reordered += 1
        self.history.violated(invariant, f"{member.name}: {late} came behind {early}"
                              + self.history.describe_lives(member, late.delivery.time))

    def check_across_topics(self, member: Member) -> None:
        newest: Arrival | None = None
        for x in self.first_arrivals(member):
            if newest is not None and newest.topic is not x.topic:  # I3 covers one topic.
                if x.publication.accepted > newest.publication.sent:
                    self.count_in_order(member, newest, x)
                elif self.is_exception(member, x, newest):
                    self.history.counts["exceptions to I13"] += 1
                else:
                    self.violated("I13", member, x, newest)
            if newest is None or newest.publication.sent < x.publication.sent:
                newest = x

    def count_in_order(self, member: Member, first: Arrival, second: Arrival) -> None:
        self.history.judged[ACROSS_TOPICS] += 1

    def is_exception(self, member: Member, late: Arrival, first: Arrival) -> bool:
        history, accepted, early = self.history, late.publication.accepted, first.publication
        if not history.is_cluster or late.delivery.time < (history.sharded_since or 0):
            return False
        if any(x.what == FROZEN_CLOCK and x.began < early.accepted and early.sent < x.ended
               for x in history.faults):
            return True
        # Only a message that was live, for a connection of that moment, has an excuse.
        lives = [x for x in member.lives if x.dialed < accepted < x.ended]
        if first.delivery.dup:  # A node may go on sending to a connection that its client has left.
            lives += [x for x in member.lives if x.dialed < accepted][-1:]
        return any(
            any(x.meets(life.address, accepted - WAIVER, accepted) for x in history.faults)
            or self.may_be_late(life.address, accepted) for life in lives)

    def may_be_late(self, node: str, at: float) -> bool:
        return any(x.sent < at < x.accepted + WAIVER for x in self.slow)

    def was_recalled(self, late: Arrival, group: list[Member]) -> bool:
        """Whether a member's node has counted a recall meanwhile. Each excuses one message."""
        history, sent, until = self.history, late.publication.sent, late.delivery.time
        nodes = {life.address for one in group for life in one.lives
                 if life.began < until and sent < life.ended}
        if len(group) < 2:  # No other member could have taken the message.
            return False
        for x in self.unused_recalls:
            is_near = x.node in nodes or not history.is_cluster  # One node has many addresses.
            if x.count and is_near and x.began < until and sent < x.ended:
                x.count -= 1
                return True
        # A process that ends takes with it what it has counted since the last reading.
        return any(not fault.is_mild
                   and fault.meets(node, until, history.recalls.next_reading(node, until))
                   for fault in history.faults for node in nodes)

    def check_member(self, member: Member, topic_filter: str, group: list[Member]) -> None:
        newest: dict[Topic, Arrival] = {}
        for x in self.first_arrivals(member):
            sent, until = x.publication.sent, x.delivery.time
            if x.publication.resent or not matches(topic_filter, x.topic.name) \
                    or not all(stays(one, sent, until) for one in group):
                continue
            # The cluster may drop a member on a failed node before that member notices it. It also
            # counts one that has left a failed or silent node, until that is back or declared dead.
            if any(fault.meets(life.address, sent, until)
                   and (not fault.is_mild or fault.began - LATE < life.ended < until)
                   for fault in self.history.faults for one in group for life in one.lives
                   if life.began < until):
                continue
            self.history.judged[IN_GROUPS] += 1
            if newest.get(x.topic, x).publication.number <= x.publication.number:
                newest[x.topic] = x
            elif self.was_recalled(x, group):
                self.history.counts["recalled and reordered"] += 1
            else:
                self.violated("I14", member, x, newest[x.topic])


def stays(member: Member, since: float, until: float) -> bool:
    return any(x.began < since and until < min(x.goodbye, x.ended) for x in member.lives) \
        and any(x.granted < since and until < x.ended for x in member.subscriptions)

"""Searches for an order of requests in which the model delivers what a session has received."""

import collections
from collections.abc import Callable, Sequence
from typing import NamedTuple

from tests.model.broker import SequentialBroker
from tests.model.history import NEVER, Publish, Request


class Position(NamedTuple):
    taken: tuple[int, ...]  # the number of requests of each sequence
    received: int
    broker: SequentialBroker


def surely_read(requests: Sequence[Request]) -> set[Request]:
    """The answer to a later message of its connection stands in for that to a QoS 0 message."""
    read: set[Request] = set()
    answered: set[tuple[str, int]] = set()
    for x in reversed(requests):
        if x.answered != NEVER and isinstance(x, Publish):
            answered.add((x.client, x.connection))
        if x.answered != NEVER or (isinstance(x, Publish) and x.qos == 0
                                   and (x.client, x.connection) in answered):
            read.add(x)
    return read


def find_mismatch(requests: Sequence[Request], precedes: Callable[[Request, Request], bool],
                  received: list[Publish], is_drained: bool) -> int | None:
    """Returns None if there is such an order, or else how many messages the best one explains.

    @param requests  the messages of one topic, and the session's changes of matching filters
    @param precedes  whether the first request must take effect before the second
    """
    by_sender = collections.defaultdict(list)
    for x in requests:
        by_sender[x.client, isinstance(x, Publish)].append(x)
    sequences = list(by_sender.values())  # Each keeps its order.
    read = surely_read(requests)
    stack = [Position((0,) * len(sequences), 0, SequentialBroker())]
    seen = set(stack)
    while stack:
        taken, count, broker = stack.pop()
        heads = {i: x[taken[i]] for i, x in enumerate(sequences) if taken[i] < len(x)}
        if not heads and count == len(received) and not (is_drained and broker.owes_messages):
            return None
        for i, request in heads.items():
            if any(precedes(x, request) for x in heads.values() if x is not request):
                continue
            outcomes = list(broker.take(request))
            if request not in read:
                outcomes.append((broker, []))
            for after, sent in reversed(outcomes):
                if received[count:count + len(sent)] != sent:
                    continue
                if not sent and request in received[count:] and request not in after.retained:
                    continue  # Nothing could deliver it any more.
                following = Position((*taken[:i], taken[i] + 1, *taken[i + 1:]),
                                     count + len(sent), after)
                if following not in seen:
                    seen.add(following)
                    stack.append(following)
    return max(x.received for x in seen)

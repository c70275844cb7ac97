"""The reference model: a broker that takes one request at a time, as one session sees it."""

from collections.abc import Iterator
from typing import NamedTuple

from tests.crash.history import matches
from tests.model.history import Publish, Request, Subscribe, Unsubscribe


class SequentialBroker(NamedTuple):
    filters: frozenset[str] = frozenset()
    retained: tuple[Publish, ...] = ()
    #: The messages of these filters stay in the session's queue, until an UNSUBSCRIBE
    #: or the end of the session discards them.
    stalled: frozenset[str] = frozenset()
    #: A subscription has not got the retained message of these topics. A newer one has to
    #: take its place (I8).
    unread: frozenset[str] = frozenset()

    @property
    def owes_messages(self) -> bool:
        return bool(self.stalled or self.unread)

    def take(self, request: Request) -> Iterator[tuple["SequentialBroker", list[Publish]]]:
        """Yields each possible next state, with the messages that the session receives."""
        if request.is_refused:
            yield self, []
        elif isinstance(request, Subscribe):
            after = self._replace(filters=self.filters | {request.filter})
            found = [x for x in self.retained if matches(request.filter, x.topic)]
            yield after, found
            yield after._replace(unread=self.unread | {x.topic for x in found}), []
        elif isinstance(request, Unsubscribe):
            yield self._replace(filters=self.filters - {request.filter},
                                stalled=self.stalled - {request.filter}), []
        else:
            assert isinstance(request, Publish)
            after = self.retaining(request) if request.retain else self
            matching = {x for x in self.filters if matches(x, request.topic)}
            if matching - self.stalled:
                yield after, [request]
            yield after._replace(stalled=self.stalled | matching), []

    def retaining(self, message: Publish) -> "SequentialBroker":
        others = (x for x in self.retained if x.topic != message.topic)
        return self._replace(retained=(*others, message), unread=self.unread - {message.topic})

"""What the targets share that are web servers within the test."""

import abc
import base64
import collections
import contextlib
import pathlib
from collections.abc import Iterator

from tests.support.targets.target import PASSWORD, WRONG_PASSWORD, Arrival, Fault, Json, Target
from tests.support.targets.threaded_server import Answer, Request, web_server


def basic(user: str, password: str = PASSWORD) -> str:
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


class WebTarget(Target):
    has_destinations = True
    last_request = b"reading-"
    when_taken: Answer
    when_full: Answer
    when_wrong: Answer
    when_rejected: Answer
    when_rejecting: Answer  # to every record
    when_failing: Answer  # to one record, with an error that does not blame it

    @abc.abstractmethod
    def settings(self, url: str, password: str) -> Json:
        """Of a connector."""

    @abc.abstractmethod
    def answer(self, request: Request) -> Answer:
        """Gives what is written to `take`."""

    def start(self) -> None:
        self.arrivals: dict[str, list[Arrival]] = collections.defaultdict(list)
        self.faults: dict[str, Answer] = {}
        self.failing_places: set[str] = set()
        self.secure = self.cleanup.enter_context(web_server(self.answer, self.tls))
        self.network.lead_to(self.cleanup.enter_context(web_server(self.answer)).port)

    def take(self, place: str, arrivals: list[Arrival]) -> Answer:
        if fault := self.faults.get(place):
            return fault
        if any(x.text == self.rejected_text(place) for x in arrivals):
            return self.when_rejected
        if place in self.failing_places and any(x.text == "indigestible" for x in arrivals):
            return self.when_failing
        self.arrivals[place].extend(arrivals)
        return self.when_taken

    def take_rows(self, rows: list[tuple[str, Arrival]]) -> Answer:
        """Each row names its place. A fault of any place refuses them all."""
        answer = self.when_taken
        for place in sorted({x for x, _ in rows}, key=lambda x: x not in self.faults):
            if answer == self.when_taken:
                answer = self.take(place, [arrival for x, arrival in rows if x == place])
        return answer

    def connector(self) -> Json:
        return self.settings(f"http://{self.network.address}", PASSWORD)

    def refused_connector(self) -> Json:
        return self.settings(f"http://{self.network.address}", WRONG_PASSWORD)

    def tls_connector(self, ca: pathlib.Path) -> Json:
        return {**self.settings(f"https://127.0.0.1:{self.secure.port}", PASSWORD),
                **self.mutual_tls(ca)}

    def arrived(self, place: str) -> list[Arrival]:
        return list(self.arrivals[place])

    @contextlib.contextmanager
    def answering(self, place: str, answer: Answer) -> Iterator[None]:
        self.faults[place] = answer
        try:
            yield
        finally:
            del self.faults[place]

    def down(self, place: str) -> Fault:
        return self.network.diverted(lambda line: line.close())

    def full(self, place: str) -> Fault:
        return self.answering(place, self.when_full)

    def wrong(self, place: str) -> Fault:
        return self.answering(place, self.when_wrong)

    def rejecting(self, place: str) -> Fault:
        return self.answering(place, self.when_rejecting)

    @contextlib.contextmanager
    def failing(self, place: str) -> Iterator[str]:
        self.failing_places.add(place)
        try:
            yield "indigestible"
        finally:
            self.failing_places.remove(place)

    def rejected_text(self, place: str) -> str:
        return "poison"

"""Registered devices that use their shadows, run jobs and move between nodes."""

import asyncio
import collections
import dataclasses
import itertools
import json
from collections.abc import Callable
from typing import Any

from tests.crash.device_history import SCRATCH, UNASKED, DeviceHistory, Document, Write
from tests.crash.roles import EXPIRY, NOT_NOW
from tests.crash.world import Address, World
from tests.support.devices import thing_topic
from tests.support.packets import Message
from tests.support.session_client import USE_ANOTHER_SERVER, Client, Observer, Refused

SHADOW_TOPICS = {"": "shadow", SCRATCH: f"shadow/name/{SCRATCH}"}
WILDCARD_FILTERS = ("#",)
# Most of these topics belong to another shard than the device.
EXACT_FILTERS = (
    "shadow/update/documents", "jobs/notify-next", "jobs/+/update/+",
    *(f"{request}/{outcome}" for outcome in ("accepted", "rejected") for request in (
        "shadow/update", "shadow/get", f"shadow/name/{SCRATCH}/update",
        f"shadow/name/{SCRATCH}/delete", "jobs/start-next")))


def secret_of(name: str) -> str:
    return f"the-secret-of-the-device-{name}"


@dataclasses.dataclass
class Request:
    asked: float
    #: Is called for each answer, since a request that was sent again can have several.
    on_answer: Callable[[bool, Document], None]
    on_puback: Callable[[], None]
    answer: "asyncio.Future[Document | None]"  # None: it was rejected
    is_acknowledged: bool = False


class Device(Observer):
    """It sends one request at a time, and stays below the broker's rate limit.

    @param fails  it fails the first execution of each job
    """

    def __init__(self, world: World, record: DeviceHistory, name: str, durable: bool = False,
                 filters: tuple[str, ...] = WILDCARD_FILTERS, fails: bool = False) -> None:
        self.world = world
        self.history = world.history
        self.record = record
        self.name = name
        self.durable = durable
        self.filters = filters
        self.fails = fails
        self.client = Client(name, self, EXPIRY if durable else 0)
        self.client.credentials = name, secret_of(name)
        self.is_subscribed = False
        self.requests: dict[str, Request] = {}
        self.numbers: collections.Counter[str] = collections.Counter()  # of writes, by shadow
        self.tokens = itertools.count(1)
        self.documents: set[int] = set()  # the versions that `update/documents` has brought
        self.roams = True

    # ---- from the client ----------------------------------------------------

    def on_connected(self, session_present: bool) -> None:
        self.is_subscribed &= session_present

    def on_violation(self, invariant: str, text: str) -> None:
        if invariant != "live":  # The other roles judge whether the nodes answer.
            self.history.violated(invariant, f"{self.name}: {text}")

    def on_accepted(self, context: Any, reason: int) -> None:
        if reason >= 0x80:
            self.history.violated("refused", f"{self.name}: PUBACK {reason:#04x}")
            return
        context.is_acknowledged = True
        context.on_puback()

    def on_message(self, message: Message) -> None:
        document = json.loads(message.payload)
        outcome = message.topic.rpartition("/")[2]
        if message.topic.endswith("/shadow/update/documents"):
            current = document["current"]
            self.documents.add(current["version"])
            self.record.read(self.name, "", UNASKED, current["version"], current["state"])
        elif outcome == "notify-next":
            self.saw_execution(UNASKED, document)
        elif outcome in ("accepted", "rejected") and "clientToken" in document:
            request = self.requests[document["clientToken"]]
            request.on_answer(outcome == "accepted", document)
            if not request.answer.done():
                request.answer.set_result(document if outcome == "accepted" else None)

    def saw_execution(self, asked: float, document: Document) -> None:
        if x := document.get("execution"):
            self.record.saw_execution(self.name, x["jobId"], asked, x["executionNumber"],
                                      x["versionNumber"], x["queuedAt"])

    def expect_code(self, refusal: Document, *codes: object) -> None:
        if refusal["code"] not in codes:
            self.history.violated("refused", f"{self.name}: {refusal}")

    # ---- requests -----------------------------------------------------------

    async def ask(self, suffix: str, document: Document,
                  on_answer: Callable[[bool, Document], None],
                  on_puback: Callable[[], None] = lambda: None) -> Document | None:
        """Returns the answer if the request is accepted in this connection."""
        await asyncio.sleep(self.world.between(0.1, 0.15))
        if not self.client.connected:
            return None
        token = str(next(self.tokens))
        request = self.requests[token] = Request(
            self.history.now(), on_answer, on_puback, asyncio.get_running_loop().create_future())
        self.client.publish(thing_topic(self.name, suffix),
                            json.dumps({**document, "clientToken": token}).encode(), 1, request)
        self.history.counts["device requests"] += 1
        if self.roams and self.world.random.random() < 0.05:
            self.client.slip()  # The next connection overtakes the request.
        waited: list[asyncio.Future[Any]] = [request.answer, self.client.ended]
        await asyncio.wait(waited, timeout=self.world.patience,
                           return_when=asyncio.FIRST_COMPLETED)
        if request.answer.done():
            return request.answer.result()
        self.client.abort()
        return None

    async def update_shadow(self, shadow: str = "") -> None:
        self.numbers[shadow] += 1
        asked, write = self.history.now(), Write("reported", self.numbers[shadow])

        def on_answer(accepted: bool, answer: Document) -> None:
            if accepted:
                self.record.updated(self.name, shadow, asked, write, answer["version"])
            else:
                self.expect_code(answer)

        await self.ask(f"{SHADOW_TOPICS[shadow]}/update", write.request(), on_answer,
                       lambda: self.record.acknowledged(self.name, shadow, write))

    async def read_shadow(self) -> None:
        asked = self.history.now()

        def on_answer(accepted: bool, answer: Document) -> None:
            if not accepted:
                self.expect_code(answer, 404)
            self.record.read(self.name, "", asked, answer.get("version", 0),
                             answer.get("state", {}))

        await self.ask("shadow/get", {}, on_answer)

    async def renew_scratch_shadow(self) -> None:
        await self.update_shadow(SCRATCH)
        asked = self.history.now()

        def on_answer(accepted: bool, answer: Document) -> None:
            if accepted:
                self.record.read(self.name, SCRATCH, asked, answer["version"])
            else:
                self.expect_code(answer, 404)

        await self.ask(f"{SHADOW_TOPICS[SCRATCH]}/delete", {}, on_answer)

    async def run_next_job(self) -> None:
        asked = self.history.now()

        def on_started(accepted: bool, answer: Document) -> None:
            if not accepted:
                self.expect_code(answer)
            self.saw_execution(asked, answer)

        answer = await self.ask("jobs/start-next", {}, on_started)
        if answer and "execution" in answer:
            await self.end_execution(answer["execution"])

    async def end_execution(self, execution: Document) -> None:
        asked = self.history.now()
        job, number, version = (execution[x] for x in ("jobId", "executionNumber", "versionNumber"))
        fails = self.fails and number == 1
        if fails:
            self.record.executions[self.name, job].failed.add(number)

        def on_answer(accepted: bool, answer: Document) -> None:
            if accepted:
                self.record.saw_execution(self.name, job, asked, number, version + 1)
            else:  # The request was sent again, after it had been applied.
                self.expect_code(answer, "VersionMismatch", "InvalidStateTransition")

        await self.ask(f"jobs/{job}/update", {"status": "FAILED" if fails else "SUCCEEDED",
                                              "expectedVersion": version}, on_answer)

    # ---- its life -----------------------------------------------------------

    async def come(self, address: Address) -> bool:
        """Returns whether it is connected and has its subscriptions."""
        if address.port is None:
            return False
        try:
            await self.client.connect(address.host, address.port, not self.durable, None,
                                      self.world.patience)
            if not self.is_subscribed:
                codes = await self.client.subscribe(
                    [(thing_topic(self.name, x), 1) for x in self.filters],
                    timeout=self.world.patience)
                if set(codes) != {1}:
                    self.history.violated("refused", f"{self.name}: SUBACK {codes}")
                self.is_subscribed = True
        except Refused as refusal:
            if refusal.reason not in (*NOT_NOW, USE_ANOTHER_SERVER):
                self.history.violated("refused", f"{self.name}: {refusal} at {address.name}")
        except (OSError, asyncio.TimeoutError):
            self.client.abort()
        return self.client.connected

    async def run(self) -> None:
        """It moves between the nodes while it `roams`, and afterwards only runs jobs."""
        pick = self.world.random
        while True:
            if not self.client.connected:
                if not await self.come(pick.choice(self.world.addresses)):
                    await asyncio.sleep(0.05)
            elif not self.roams or pick.random() < 0.3:
                await self.run_next_job()
            elif pick.random() < 0.05:
                self.client.abort()
            elif pick.random() < 0.5:
                await self.update_shadow()
            elif pick.random() < 0.6:
                await self.read_shadow()
            else:
                await self.renew_scratch_shadow()

    def missing_answers(self) -> list[str]:
        """Describes the answers that its durable session still has to get."""
        if not self.durable:
            return []
        last = max((x.version for x in self.record.shadows[self.name, ""].answers), default=0)
        # The newest request may just be under way.
        requests = list(self.requests.items())[:-1]
        return [*(f"{self.name} lacks the answer to its request {token} of {x.asked:.3f}"
                  for token, x in requests if x.is_acknowledged and not x.answer.done()),
                *(f"{self.name} lacks the document of version {x}"
                  for x in range(1, last + 1) if x not in self.documents)]

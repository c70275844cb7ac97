"""Carries out one program against a running broker."""

import asyncio
import contextlib
from collections.abc import Callable

from tests.crash.history import matches
from tests.model import programs
from tests.model.client import Recording, RecordingClient
from tests.model.history import Violation
from tests.support.session_client import Refused

PIPELINE_MAX = 45  # As many may await PUBCOMP, and mqtt.max_awaiting_rel is 100.


class Stopped(Exception):
    """The program cannot go on, and its recording says why."""


class Player:
    """@param ports     of the nodes that clients may use, by name
    @param patience  seconds without any packet, after which a wait has failed
    """

    def __init__(self, program: programs.Program, prefix: str, ports: dict[str, int],
                 patience: float) -> None:
        self.program = program
        self.ports = list(ports.items())
        self.patience = patience
        self.recording = Recording(prefix)
        self.clients = {name: RecordingClient(role, self.recording)
                        for name, role in program.roles.items()}

    async def play(self) -> Recording:
        with contextlib.ExitStack() as stack, contextlib.suppress(Stopped):
            for client in self.clients.values():
                stack.callback(client.close)
            for step in self.program.steps:
                await self.take(step)
            await self.drain()
        return self.recording

    async def take(self, step: programs.Step) -> None:
        client = self.clients[step.client]
        match step:
            case programs.Come(_, node, clean_start):
                try:
                    await client.connect(*self.ports[node % len(self.ports)], clean_start,
                                         self.patience)
                except (OSError, asyncio.TimeoutError, Refused):
                    self.recording.lost.append(client.connections[-1])
                    raise Stopped from None
            case programs.Leave(_, is_polite):
                client.leave(is_polite)
            case programs.Change(_, topic_filter, subscribes):
                client.change(topic_filter, subscribes)
            case programs.Send(_, topic, on_old_connection=True):
                client.publish_on_old_connection(topic, self.program.next_qos(topic) or 1)
            case programs.Send(_, topic, size, qos=qos, retain=retain):
                await self.until(client, "an acknowledgement",
                                 lambda: len(client.unanswered) < PIPELINE_MAX)
                client.publish(topic, self.program.next_qos(topic) if qos is None else qos, size,
                               retain=retain or topic in programs.RETAINED_TOPICS)
            case programs.Settle(_, pause):
                await self.until(client, "an acknowledgement", lambda: not client.unanswered)
                if pause:
                    await asyncio.sleep(pause)
            case programs.Expect(_, topic):
                await self.until_received(
                    client, topic, lambda: any(x.topic == topic for x in client.received))
            case programs.Skip():
                client.mqtt.skips_next = True
            case programs.Withhold(_, withholds):
                client.withhold(withholds)

    async def until(self, client: RecordingClient, what: str, holds: Callable[[], bool]) -> None:
        recording = self.recording
        while not recording.lost and not holds():
            recording.changed.clear()
            try:
                await asyncio.wait_for(recording.changed.wait(), self.patience)
            except asyncio.TimeoutError:
                recording.violations.append(Violation(
                    "I12", f"{client.role.name} waits in vain for {what}", client.session,
                    tuple(client.unanswered)[:3]))
                raise Stopped from None
        if recording.lost:
            raise Stopped

    async def until_received(self, client: RecordingClient, what: str,
                             holds: Callable[[], bool]) -> None:
        try:
            await self.until(client, what, holds)
        except Stopped:
            client.session.is_drained = not self.recording.lost
            raise

    async def drain(self) -> None:
        """All sessions return, and read up to a last message on each topic."""
        for name, client in self.clients.items():
            client.withhold(False)
            if not client.mqtt.connected:
                await self.take(programs.Come(name, self.program.seed))
        for name in self.clients:
            await self.take(programs.Settle(name))
        messages, backend = self.recording.history.messages(), programs.BACKENDS[0]
        used = {x.topic for x in messages} - set(programs.GROUP_TOPICS)
        markers = [self.clients[backend].publish(topic, qos)
                   for topic, qos in self.program.qos.items() if topic in used]
        await self.take(programs.Settle(backend))
        # The last accepted message of a topic stands in for a marker that was refused.
        last = {x.topic: x for x in messages + markers if x.is_accepted}
        members = [x for x in self.clients.values() if x.role.is_member]
        for client in self.clients.values():
            readers = members if client in members else [client]
            owed = {x for x in (messages if client in members else last.values())
                    if x.is_accepted and any(matches(f, x.topic) for f in client.filters)}
            await self.until_received(client, "its last messages",
                                      lambda: not owed.difference(*(x.received for x in readers)))
            client.session.is_drained = True

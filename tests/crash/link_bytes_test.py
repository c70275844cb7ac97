#!/usr/bin/env python3
"""Counts the bytes on each link: a message goes only to the nodes that need it.

The publisher is on edge node d, and the subscriber on e. The client of f subscribes to other
topics, so f has to get next to nothing.
"""

import random
import signal
import sys

from tests.crash.checker import Checker
from tests.crash.cluster_nodes import ProxiedCluster, Shape
from tests.crash.load import Faults
from tests.crash.roles import Publisher, Role
from tests.crash.scenario import PATIENCE, Scenario, main
from tests.crash.scene import Scene
from tests.crash.troubles import total
from tests.crash.world import World
from tests.support import processes

PAYLOAD_BYTES = 4_000
IN_FLIGHT = 30
# A node that needs no message may get this share of the payloads, as positions in the logs
# and proofs of the term.
TOLERANCE = 0.08

Links = dict[tuple[str, str], float]  # bytes by sender and receiver


class LinkBytes(Scenario):
    shape = Shape(3, edges=3)
    settings = ("mqtt.max_inflight=250",)

    def count(self, scene: Scene) -> Links:
        mesh = scene.cluster.mesh
        return {(a, b): total(mesh.ways(a, b), "passed")
                for a in mesh.names for b in mesh.names if a != b}

    async def connect(self, scene: Scene, role: Role, node: str) -> None:
        async def is_connected() -> bool:
            role.address = next(x for x in scene.world.addresses if x.name == node)
            role.failed, role.wanders = False, 0
            return await role.come()

        await scene.until(f"{role.name} connects to {node}", is_connected)

    async def send(self, scene: Scene, name: str, durable: bool, idle: Links) -> dict[str, float]:
        """@returns the bytes per message that each node has received beyond the idle rate."""
        subscriber = Role(scene.world, f"{name}-subscriber", durable)
        subscriber.filters = [(f"{name}/#", 1, "")]
        publisher = Publisher(scene.world, f"{name}-publisher", False,
                              [(f"{name}/{i}", 1, False) for i in range(32)], IN_FLIGHT, 0)
        publisher.sizes = (PAYLOAD_BYTES,)
        await self.connect(scene, subscriber, "e")
        await self.connect(scene, publisher, "d")
        messages = 15_000 if self.full else 1_500
        wanted = self.history.counts["received"] + messages

        async def has_room() -> bool:
            return publisher.client.under_way < IN_FLIGHT

        async def have_arrived() -> bool:
            return self.history.counts["received"] >= wanted and not publisher.client.under_way

        before, began = self.count(scene), self.history.now()
        for _ in range(messages):
            await scene.until("messages are acknowledged", has_room, interval=0.002)
            publisher.publish()
        await scene.until("all messages arrive", have_arrived, interval=0.02)
        seconds = self.history.now() - began
        links = {link: max(0, now - before[link] - idle[link] * seconds) / messages
                 for link, now in self.count(scene).items()}
        received = {x: sum(size for (_, to), size in links.items() if to == x)
                    for x in scene.cluster.mesh.names}
        self.figures += [
            f"{messages} {name} messages of {PAYLOAD_BYTES} bytes; bytes per message",
            "  to each node: " + ", ".join(f"{x} {size:.0f}" for x, size in received.items()),
            "  on each link: " + ", ".join(f"{a}>{b} {size:.0f}" for (a, b), size in links.items()
                                           if size >= 0.5)]
        self.expect(received["e"] > PAYLOAD_BYTES, "the subscriber's bytes were not counted")
        self.expect(received["f"] < TOLERANCE * PAYLOAD_BYTES,
                    f"the edge node without a subscriber gets {name} messages")
        return received

    async def play(self, scene: Scene) -> None:
        bystander = Role(scene.world, "bystander", False)
        bystander.filters = [("other/#", 1, ""), ("transient/other", 1, ""), ("+/+/other", 1, "")]
        await self.connect(scene, bystander, "f")
        counts = [self.count(scene)]
        for _ in range(3):
            await scene.sleep(0.5)
            counts.append(self.count(scene))
        # The quietest period, because too high an idle rate would hide traffic.
        idle = {link: 2 * min(new[link] - old[link] for old, new in zip(counts, counts[1:]))
                for link in counts[0]}
        self.figures.append(f"idle: f gets {sum(idle[x, 'f'] for x in 'abcde'):.0f} bytes a second")
        transient = await self.send(scene, "transient", False, idle)
        self.expect(sum(transient[x] for x in "abc") < 1.6 * PAYLOAD_BYTES,
                    "a transient message reaches more storing nodes than its shard's leader")
        stored = await self.send(scene, "stored", True, idle)
        self.expect(sum(stored[x] for x in "abc") > 2 * PAYLOAD_BYTES,
                    "a stored message does not reach a majority")

    async def perform(self, cluster: ProxiedCluster) -> None:
        """The usual clients would cause traffic on all nodes."""
        pick = random.Random(self.history.seed)
        world = World(self.history, pick, tuple(x.name for x in cluster.members), PATIENCE)
        scene = Scene(cluster, Faults(world, [], pick))
        try:
            await scene.start_cluster()
            await self.play(scene)
            Checker(self.history).check(("publishes of QoS 1", "deliveries to live clients"))
        except processes.Failed as failure:
            self.history.violated("broker", str(failure))
        finally:
            world.finished = True
            for member in cluster.members:
                member.end(signal.SIGKILL)


if __name__ == "__main__":
    sys.exit(main(LinkBytes, __doc__))

"""Injects the faults of an episode, and returns when the bank has recovered."""

import asyncio
import random
import shutil
import signal
import time
from typing import Any

from tests.crash.scene import REACTION, RECOVERY, Probe, Timing
from tests.soak.clients import Network
from tests.soak.generator import run_uplink
from tests.soak.installation import Server
from tests.soak.office import Office
from tests.soak.plan import Episode
from tests.soak.services import Service
from tests.soak.targets import Target
from tests.support import processes
from tests.support.session_client import Refused

#: Seconds in which the drops of a fault may still arrive. HAProxy's last check takes up to two.
AFTERMATH_S = 3
FLOOD_DEVICES = 500


class Faults:
    def __init__(self, network: Network, office: Office, table: Target, topic: Target,
                 services: dict[str, Service[Any]]) -> None:
        self.network = network
        self.record = network.record
        self.journal = network.record.journal
        self.health = network.record.health
        self.office = office
        self.installation = office.installation
        self.services = services
        self.targets = {"stop_postgres": (table, table.server.ended_by),
                        "kill_kafka": (topic, signal.SIGKILL),
                        "stop_kafka": (topic, signal.SIGTERM)}
        self.pick = random.Random(self.record.plan.seed)

    def beyond_timeout(self) -> float:
        return self.pick.uniform(1.2, 1.5) * Timing().node_timeout

    def one_of(self, *seconds: float) -> float:
        """A short run takes the first length."""
        return self.pick.choice(seconds) if self.record.plan.minutes >= 10 else seconds[0]

    async def play(self, episode: Episode) -> None:
        """The node's fault begins while the other faults are under way."""
        others = [x for x in self.installation.nodes if x.name != episode.node]
        starts = [x.starts() for x in others]
        begun = asyncio.Event()
        side = self.network.tasks.spawn(self.side_fault(episode.side_fault, others, begun))
        await begun.wait()
        more = [self.network.tasks.spawn(self.service_fault(x)) for x in episode.service_faults]
        if episode.node_fault:
            await asyncio.sleep(self.pick.uniform(0, 1))
            await self.node_fault(episode.node_fault, self.installation.node(episode.node))
        await asyncio.gather(side, *more)
        await self.network.until_connected()
        if episode.node_fault:
            await self.rebalance()
        for node, before in zip(others, starts):
            if node.starts() != before:
                self.journal.violation("restarted", f"the healthy node {node.name} has restarted")

    # ---- nodes --------------------------------------------------------------

    async def node_fault(self, fault: str, node: Server) -> None:
        self.journal.note(f"{fault} node {node.name}, which has "
                          f"{self.health.clients[node.name]:,} clients")
        histories = self.record.order.history, self.record.progress.excuses
        for x in histories:
            x.fault(fault, [node.name])
        if fault == "full_disk":
            await self.use_space_up(node)
        self.health.faulty.add(node.name)
        inject = {"kill": self.kill, "starve": self.starve, "drain": self.drain,
                  "full_disk": self.fail_writes}[fault]
        await inject(node)
        await processes.until_ready([node], processes.Observer())
        await self.until_it_serves(node)
        self.journal.note(f"node {node.name} serves again")
        await asyncio.sleep(AFTERMATH_S)
        self.health.faulty.remove(node.name)
        for x in histories:
            x.healed([node.name])
        self.record.injected[fault] += 1

    async def kill(self, node: Server) -> None:
        node.kill()
        await asyncio.sleep(self.one_of(2, 0, self.beyond_timeout()))
        node.start()

    async def starve(self, node: Server) -> None:
        excuses = self.record.progress.excuses
        if not node.is_edge:  # The shards that it leads are not healthy, and all nodes use them.
            excuses.fault("starved leader")
        await processes.starve(node, self.beyond_timeout(), self.pick, self.journal.note)
        excuses.healed()

    async def use_space_up(self, node: Server) -> None:
        """Below storage.full_space, a node suspends its replicas and has to keep its clients."""
        self.installation.disks[node.name].report_free(1 << 20)
        await self.expect_disk_alarm(node, True, REACTION)
        await asyncio.sleep(self.one_of(5, 30))

    async def fail_writes(self, node: Server) -> None:
        disk = self.installation.disks[node.name]
        await asyncio.sleep(AFTERMATH_S)  # The office's calls to this node end meanwhile.
        self.journal.note(f"the writes of node {node.name} fail with ENOSPC")
        disk.fail_writes()
        await asyncio.sleep(self.beyond_timeout())
        disk.heal()
        await self.expect_disk_alarm(node, False, RECOVERY)

    async def expect_disk_alarm(self, node: Server, is_raised: bool, seconds: float) -> None:
        alarm, until = f"node_disk_full:{node.name}", time.monotonic() + seconds
        while is_raised != any(x["name"] == alarm for x in
                               await self.office.ask(self.installation.spared, "alarms")):
            if time.monotonic() > until:
                self.journal.violation("reaction", f"after {seconds:.0f} s, the alarm {alarm} is "
                                                   f"{'not' if is_raised else 'still'} raised")
                return
            await asyncio.sleep(1)

    async def drain(self, node: Server) -> None:
        await self.office.ctl(node, "cluster", "drain", node.name, "--wait")
        if code := await asyncio.to_thread(node.end, signal.SIGTERM):
            self.journal.violation("shutdown", f"the drained node {node.name} exits with {code}:\n"
                                   + node.last_words()[-1000:])
        node.start()

    async def until_it_serves(self, node: Server) -> None:
        until = time.monotonic() + RECOVERY
        while True:
            probe = Probe(f"probe-{node.name}")
            try:
                await probe.client.connect("127.0.0.1", node.mqtt_port, True, None, 5)
                if await probe.stores(5):
                    return
            except (OSError, Refused):
                pass
            finally:
                probe.client.hurry_away()
            if time.monotonic() > until:
                raise processes.Failed(f"node {node.name} does not serve {RECOVERY:.0f} s after "
                                       f"its fault:\n{node.last_words()}")
            await asyncio.sleep(0.2)

    async def rebalance(self) -> None:
        """Gives the node its share of the clients back, as an operator would."""
        self.health.begin_rebalance()
        status = await self.office.ask(self.installation.spared, "cluster", "rebalance", "--wait")
        await asyncio.sleep(AFTERMATH_S)
        self.health.end_rebalance({x["node"]: x["moved"] for x in status["nodes"]})
        await self.network.until_connected()
        self.record.counts["Rebalances"] += 1
        self.journal.note(f"rebalanced: {dict(sorted(self.health.clients.items()))}")

    # ---- side faults --------------------------------------------------------

    async def side_fault(self, fault: str, nodes: list[Server], begun: asyncio.Event) -> None:
        """@param nodes  those that stay healthy"""
        if not fault:
            begun.set()
            return
        self.journal.note(f"{fault} begins")
        if fault == "flood":
            await self.flood(nodes, begun)
        elif fault == "backup":
            begun.set()
            await self.backup(self.pick.choice(nodes))
        else:
            # The longest outage exceeds an action's dead_letter_after.
            target, by = self.targets[fault]
            await target.stop(by, self.one_of(5, 15, 45), begun)
        self.journal.note(f"{fault} is over")
        self.record.injected[fault] += 1

    async def service_fault(self, fault: str) -> None:
        action, _, name = fault.partition("_")
        self.journal.note(f"{fault} begins")
        await getattr(self.services[name], action)(self.one_of(6, 15, 45))
        self.journal.note(f"{fault} is over")
        self.record.injected[fault] += 1

    async def flood(self, nodes: list[Server], begun: asyncio.Event) -> None:
        result = await run_uplink(
            self.journal, "flood", nodes, f"--devices {FLOOD_DEVICES} --payload 256 --idle 30 "
            f"--warmup 0 --duration {self.one_of(4, 10)}", begun)
        acknowledged = result["whole_run"]["acknowledged"]
        self.record.counts["Flood messages acknowledged"] += acknowledged
        if acknowledged <= FLOOD_DEVICES:
            self.journal.doubt("A flood hardly sent a message.")

    async def backup(self, node: Server) -> None:
        target = self.installation.scratch / "backup"
        await self.office.ctl(node, "backup", target)
        answer = await self.office.run("data", "check", "--data-dir", target,
                                       "--key-file", self.installation.key_file)
        if answer.returncode != 0:
            self.journal.violation("backup", f"data check of node {node.name}'s backup: "
                                             f"{answer.stdout}{answer.stderr}")
        await asyncio.to_thread(shutil.rmtree, target)

"""The course of a run: the setup, the load with its faults, and the final checks."""

import asyncio
import concurrent.futures
import gc
import math
import time
from typing import Any

from scripts.cluster import EXIT_NOT_YET
from tests.crash.recall_watch import RecallWatch
from tests.crash.scene import RECOVERY
from tests.soak.clients import Consumer, Device, Network
from tests.soak.faults import Faults
from tests.soak.installation import Installation
from tests.soak.office import READINGS, Office, plan_backend, plan_devices, tenant_of
from tests.soak.plan import HOOKED_TENANTS, INSTANCES, INSTANCES_MAX
from tests.soak.record import STREAM, TOPIC, Record
from tests.soak.sampler import Sampler
from tests.soak.services import Backends, HookServers, Service
from tests.soak.targets import Table, Topic
from tests.soak.tasks import Tasks, count_down
from tests.soak.traffic import OVERDUE_S, Traffic
from tests.soak.trends import find_trends, judge_log, judge_trends
from tests.support import processes

VERIFY_ATTEMPTS = 6
DEVICES_PER_QOS_2 = 4  # One of so many devices sends its readings at QoS 2.


class Day:
    def __init__(self, installation: Installation, record: Record) -> None:
        self.installation = installation
        self.record = record
        self.plan = record.plan
        self.journal = record.journal
        self.tasks = Tasks(self.journal)
        self.office = Office(installation, record)
        self.network = Network(record, self.tasks, str(installation.authority.pem))
        self.sampler = Sampler(self.network, installation)
        self.table, self.topic = Table(record, installation), Topic(record, installation)
        self.services: dict[str, Service[Any]] = {}
        self.last_fault_s: dict[str, float] = {}  # by node

    async def run(self) -> None:
        # Downloads and commands wait in these threads, and must leave some to the measurements.
        asyncio.get_running_loop().set_default_executor(concurrent.futures.ThreadPoolExecutor(64))
        try:
            self.tasks.spawn(self.sampler.tick())
            self.tasks.spawn(self.sampler.watch_processes())
            self.tasks.spawn(self.work())
            await self.tasks.outcome
        finally:
            await self.tasks.close()
            self.office.close()
            if self.record.load_s:
                self.journal.note("checking the order")
                self.record.order.judge()

    async def work(self) -> None:
        traffic = Traffic(self.network, self.office, await self.open_bank())
        self.sampler.began = time.monotonic()
        sampling = self.tasks.spawn(self.sampler.sample())
        self.tasks.spawn(self.table.follow())
        self.tasks.spawn(self.topic.follow())
        self.tasks.spawn(self.topic.attend(self.office))
        roles = self.record.order.make_clients({x.name: x.mqtt_port
                                                for x in self.installation.nodes})
        for role in roles:
            self.tasks.spawn(role.run())
        self.tasks.spawn(RecallWatch(self.record.order.history, self.installation.nodes).run())
        working = traffic.start()
        await self.inject_faults()
        roles[0].world.draining = True
        traffic.is_open = False
        sampling.cancel()
        self.record.load_s = self.sampler.elapsed()
        self.judge_trends()
        self.journal.note("the load has ended")
        await self.drain()
        self.journal.note("waiting for the last rollout")
        await asyncio.wait(working)
        self.journal.note("comparing shadows, presence, dead letters and replicas")
        await traffic.check_all_shadows()
        await self.check_presence()
        await self.check_dead_letters()
        await self.check_replicas()
        await self.table.read()  # A duplicate may follow the last reading.
        await self.topic.read()
        self.tasks.succeed()

    async def open_bank(self) -> list[Device]:
        await processes.until_ready(self.installation.nodes, processes.Observer())
        self.journal.note("the nodes are ready")
        plans = plan_devices(self.plan.devices)
        reader, *members = backends = [plan_backend(f"backend-{i}")
                                       for i in range(1 + INSTANCES_MAX)]
        await self.office.register(plans, backends)
        status = await self.office.ask(self.installation.spared, "cluster", "status")
        if len(status["shards"]) != 1:
            raise processes.Failed(f"a new cluster has {len(status['shards'])} shards, and not one")
        hooked = [tenant_of(x) for x in plans[:HOOKED_TENANTS]]
        url = self.installation.start_hook_proxy([f"{x}/readings/+" for x in hooked])
        Consumer(self.network, reader, STREAM, f"$stream/{READINGS}")
        devices = [Device(self.network, x, 1 if i % DEVICES_PER_QOS_2 else 2,
                          tenant_of(x) in hooked) for i, x in enumerate(plans)]
        self.installation.start_balancers(len(plans) + len(backends))
        balancers = self.installation.balancers
        self.journal.note(f"the clients connect through {len(balancers)} HAProxy")
        for i, client in enumerate(self.network.clients):
            self.tasks.spawn(client.run(balancers[i % len(balancers)].port))
        await self.network.until_connected()
        self.services = {"backends": Backends(self.network, self.installation, members),
                         "hooks": HookServers(self.network, self.installation)}
        await asyncio.gather(*(x.resize(INSTANCES) for x in self.services.values()))
        await self.office.create_hook(url)
        gc.freeze()  # Otherwise each full collection stops the driver to visit all clients.
        self.journal.note(f"all are connected: {dict(sorted(self.record.health.clients.items()))}")
        return devices

    async def inject_faults(self) -> None:
        """The first round is played to its end, however short the run is."""
        faults = Faults(self.network, self.office, self.table, self.topic, self.services)
        schedule, elapsed = self.installation.schedule, self.sampler.elapsed
        episodes = schedule.next_round(0)
        owed = len(episodes)
        while not self.is_overdue():
            await self.sampler.sample_latency()
            if len(self.record.episodes) >= owed and elapsed() >= self.plan.seconds:
                return
            episode, *episodes = episodes or schedule.next_round(elapsed())
            began, self.sampler.in_episode = elapsed(), True
            self.record.progress.calm_since = math.inf
            try:
                await faults.play(episode)
                await self.catch_up()
            finally:
                self.record.episodes.append((began, elapsed()))
            self.sampler.in_episode = False
            self.record.progress.calm_since = self.journal.now()
            self.last_fault_s[episode.node] = elapsed()

    async def catch_up(self) -> None:
        """A period is calm only once the backlog of the fault before it has been delivered."""
        ended = time.monotonic()
        while self.record.readings.overdue(ended) and not self.find_overdue():
            await asyncio.sleep(1)
        self.journal.note(f"the backlog took {time.monotonic() - ended:.0f} s")

    def find_overdue(self) -> str:
        """Kafka's time begins again when it had to be repaired."""
        sent_before = time.monotonic() - OVERDUE_S
        but = TOPIC if self.topic.repaired_at > sent_before else ""
        return "; ".join(filter(None, (x.overdue(sent_before, but) for x in self.record.ledgers)))

    def is_overdue(self) -> bool:
        """Ends the load early, so that the drain tells at once whether a message is lost."""
        sent_before = time.monotonic() - OVERDUE_S
        found = self.find_overdue()
        if found and (self.network.clock.stall_ended_at > sent_before
                      or self.sampler.is_driver_saturated(OVERDUE_S)):
            self.journal.doubt(f"The driver was too slow, and ended the load because {found}.")
        elif found:
            self.journal.violation("overdue", f"after {OVERDUE_S} s, {found}")
        return bool(found)

    def judge_trends(self) -> None:
        record, is_judged = self.record, self.plan.judges_trends
        restarted = [x for x, at_s in self.last_fault_s.items() if at_s > record.load_s / 2]
        record.trends = find_trends([x for x in record.samples if x.is_calm or not is_judged],
                                    record.load_s, restarted)
        if is_judged and record.load_s >= self.plan.seconds:
            judge_trends(record.trends, self.journal)
        judge_log(record.samples, self.journal)

    async def drain(self) -> None:
        await count_down(self.journal, "acknowledgements and arrivals",
                         lambda: sum(x.outstanding() for x in self.record.ledgers))
        for ledger in self.record.ledgers:
            ledger.close()

    async def check_presence(self) -> None:
        clients, spare = len(self.network.clients), len(self.services["backends"].free)
        for _ in range(int(RECOVERY)):
            counts = (await self.office.call("GET", "/device_counts"))["counts"]
            if counts["total"] - spare == counts["online"] == clients:
                return
            await asyncio.sleep(1)
        self.journal.violation("presence", f"the registry counts {counts}, and "
                               f"{self.record.health.clients.total():,} of {clients:,} are online")

    async def check_dead_letters(self) -> None:
        for queue in (await self.office.call("GET", "/dead_letters"))["data"]:
            letters = (await self.office.call("GET", f"/dead_letters/{queue['queue']}"))["data"]
            self.journal.violation("dead letters", f"{queue['queue']} has {queue['count']:,}, "
                                                   f"such as {letters[:1]}", queue["count"])

    async def check_replicas(self) -> None:
        for _ in range(VERIFY_ATTEMPTS):
            answer = await self.office.run("ctl", "--data-dir", self.installation.spared.data,
                                           "cluster", "verify")
            if answer.returncode != EXIT_NOT_YET:
                break
            await asyncio.sleep(5)
        if answer.returncode != 0:
            self.journal.violation("verify", answer.stdout + answer.stderr)
